#!/usr/bin/python3
"""Check that the simulator's table of excuses agrees with its code and with the manual. `make lint` calls this at the top of the tree."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

TABLE = Path("tests/sim/excuses.def")
PAGE = Path("docs/reference/guarantees.md")
KNOWN_PROBLEMS = "\n## Known problems\n"  # the last section of PAGE
COMMENT = re.compile(r"Known fault: (.*?)\*/", re.S)
ROW = re.compile(r'^(\w+)\((\w+),\s+".*",\s+(?:"(.*)",\s+)?\d+,', re.M)


def plain_text(markdown: str) -> str:
    return " ".join(re.sub(r"\]\([^)]*\)|[\[*`\\]", "", markdown).split())


def known_faults_in_code() -> str:
    sources = (path.read_text() for top in ("src", "fuse") for path in Path(top).rglob("*.c"))
    return " ".join(fault for source in sources for fault in COMMENT.findall(source))


def find_faults(table: str, code: str) -> Iterator[str]:
    rows = ROW.findall(table)
    promises, _, problems = PAGE.read_text().partition(KNOWN_PROBLEMS)
    quotable = {"NO_PROMISE": plain_text(promises), "KNOWN_FAULT": plain_text(problems + known_faults_in_code())}
    for name in set(re.findall(r"^\w+\((\w+)", table, re.M)) - {name for _, name, _ in rows}:
        yield f"{name}: the reason and the quote must each be one string on its own line"
    for kind, name, quote in rows:
        if not re.search(rf"(EXCUSED\(\s*|&excuse_){name}\b", code):
            yield f"{name}: the simulator does not use this row"
        if kind != "MODEL_LIMIT" and (not quote or plain_text(quote) not in quotable[kind]):
            yield f"{name}: neither {PAGE} nor a known fault in the code says '{quote}'"


def main() -> int:
    table = TABLE.read_text()
    faults = list(find_faults(table, "".join(path.read_text() for path in TABLE.parent.glob("*.[ch]"))))
    for fault in faults:
        print(f"{TABLE}: {fault}")
    print(f"excuses: {len(ROW.findall(table))} rows, {len(faults)} faults")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
