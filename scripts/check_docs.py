#!/usr/bin/python3
"""Check that what the documentation names exists. `make lint` calls this at the top of the tree.

In Markdown pages: links with their anchors, paths in the tree, and functions such as `raft_step()`.
In all other files, such as sources and manual pages: the paths of pages in docs/."""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)")
TREE_PATH = re.compile(r"(?<![\w/.-])(?:src|fuse|tests|scripts|docs|contrib|examples|vendor|debian)/[\w./*-]*[\w/*]")
PAGE_PATH = re.compile(r"(?<![\w/.-])docs/[\w./-]*\.md\b")
FUNCTION = re.compile(r"`(\w+_\w+)\(\)`")
NOT_CHECKED = ("tests/lint/", "tests/fuzz/corpus/")  # these contain made-up paths


def read_tree() -> dict[Path, str]:
    """The text of each file that git tracks or would track."""
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True).split("\0")
    return {Path(name): Path(name).read_text(errors="replace") for name in names
            if Path(name).is_file() and not name.startswith(NOT_CHECKED)}


def anchors_of(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", page.read_text(), flags=re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def missing_paths(pattern: re.Pattern[str], line: str) -> Iterator[str]:
    for path in pattern.findall(line):
        if not any(Path().glob(path)):
            yield f"{path} does not exist"


def faults_in_page(page: Path, line: str, functions: set[str]) -> Iterator[str]:
    for name, anchor in LINK.findall(line):
        target = page.parent / name if name else page
        if not target.exists():
            yield f"the link to {name} leads nowhere"
        elif anchor and anchor not in anchors_of(target):
            yield f"{name or page.name} has no heading for #{anchor}"
    yield from missing_paths(TREE_PATH, LINK.sub("]", line))
    for function in FUNCTION.findall(line):
        if function not in functions:
            yield f"the code has no function {function}()"


def main() -> int:
    texts = read_tree()
    code = "\n".join(text for path, text in texts.items() if path.suffix in (".c", ".h"))
    functions = set(re.findall(r"\b(\w+)\(", re.sub(r"/\*.*?\*/", "", code, flags=re.S)))
    count = 0
    for path, text in texts.items():
        for number, line in enumerate(text.split("\n"), 1):
            for fault in faults_in_page(path, line, functions) if path.suffix == ".md" else missing_paths(PAGE_PATH, line):
                print(f"{path}:{number}: {fault}")
                count += 1
    print(f"docs: {sum(path.suffix == '.md' for path in texts)} pages, {count} faults")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
