#!/usr/bin/python3
"""Run the linters on the files that were added after commit 908e144. Older files are exempt, also after they have moved."""

import argparse
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

from new_files import NoHistory, new_files  # noqa: E402
from tidy_cache import TidyCache  # noqa: E402

LANGUAGE_OF_SUFFIX = {
    ".c": "c", ".h": "c",
    ".cc": "c++", ".cpp": "c++", ".cxx": "c++", ".hh": "c++", ".hpp": "c++",
    ".py": "python",
    ".sh": "shell", ".bash": "shell",
}
CLANG_FORMAT = "clang-format-22"
CLANG_TIDY = "clang-tidy-22"
COMPILER_FLAGS = {"c": ["-xc", "-std=c23"], "c++": ["-xc++", "-std=c++23"]}
# These linters take longer to start than to check a file. So they first get all files at once.
TAKE_MANY_FILES = (CLANG_FORMAT, "flake8")
DEFINES = ["-D_GNU_SOURCE", '-DRAFTFS_VERSION="0"']


def language_of(path: str) -> str | None:
    if Path(path).suffix in LANGUAGE_OF_SUFFIX:
        return LANGUAGE_OF_SUFFIX[Path(path).suffix]
    with open(path, "rb") as file:
        first_line = file.readline(200)
    if re.match(rb"#!.*\b(ba|da|k)?sh\b|# shellcheck shell=", first_line):
        return "shell"
    return "python" if re.match(rb"#!.*\bpython", first_line) else None


def commands_for(path: str, with_analyzer: bool) -> list[list[str]]:
    language = language_of(path)
    argument = f"./{path}" if path.startswith(("-", "@")) else path
    if language in COMPILER_FLAGS:
        checks = [] if with_analyzer else ["--checks=-clang-analyzer-*"]
        return [[CLANG_FORMAT, "--dry-run", "--Werror", argument],
                [CLANG_TIDY, "--quiet", "--config-file=.clang-tidy", *checks, "--header-filter=.*", argument,
                 "--", *COMPILER_FLAGS[language], *DEFINES]]
    if language == "python":
        mypy = ["mypy", "--strict", "--follow-imports=silent", "--cache-dir=build/mypy", argument]
        return [["flake8", argument]] + ([] if path.startswith("tests/") else [mypy])
    if language == "shell":
        return [["shellcheck", "--external-sources", "--source-path=SCRIPTDIR", argument]]
    return []


def warnings_in(files: list[str], output: str) -> str:
    """The warnings of clang-tidy that are located in one of the files, with their notes.

    --header-filter is not enough: the analyzer also reports a line of an old header if a new file leads there.
    """
    kept, keep = [], False
    for line in output.splitlines(keepends=True):
        if match := re.match(r"(.+?):\d+:\d+: warning: ", line):
            keep = os.path.relpath(os.path.realpath(match[1])) in files
        if keep:
            kept.append(line)
    return "".join(kept)


def run_linter(command: list[str], path: str, files: list[str], cache: TidyCache) -> str:
    """What the linter complains about; empty if the file passes."""
    try:
        if command[0] == CLANG_TIDY:
            done = cache.run(command, path)
        else:
            done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
    except OSError as error:
        return f"cannot run {command[0]}: {error.strerror}. `make lint` installs it.\n"
    if done.returncode != 0:
        return done.stdout + done.stderr or f"ended with status {done.returncode}\n"
    return warnings_in(files, done.stdout) if command[0] == CLANG_TIDY else ""


def accepts_all(linter: str, jobs: list[tuple[str, list[str]]]) -> bool:
    """Whether one run of a linter accepts all its files. The last word of each of its commands is the file."""
    commands = [command for _, command in jobs if command[0] == linter]
    if not commands or not shutil.which(linter):
        return False
    return subprocess.run(commands[0][:-1] + [command[-1] for command in commands], capture_output=True).returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--since", metavar="COMMIT", default="908e1442972a9248ba0d1cd17affe3739ecb6281",
                        help="the commit whose files are exempt")
    parser.add_argument("--list", action="store_true", help="print the files that the linters check, and exit")
    parser.add_argument("--format", action="store_true", help="run clang-format on those files, and exit")
    parser.add_argument("--analyzer", action="store_true", help="also run clang-tidy's static analyzer, which takes ten times as long")
    arguments = parser.parse_args()
    os.chdir(Path(__file__).resolve().parent.parent)
    try:
        files = [path for path in new_files(arguments.since) if language_of(path)]
    except (NoHistory, OSError) as error:
        print(f"lint: cannot tell which files were added after commit {arguments.since[:7]}: {error}\n"
              "lint: this needs a git clone with its history. In a shallow clone, run: git fetch --unshallow", file=sys.stderr)
        return 2
    if arguments.list:
        print("".join(f"{path}\n" for path in files), end="")
        return 0
    if arguments.format:
        sources = [f"./{path}" for path in files if language_of(path) in COMPILER_FLAGS]
        return subprocess.run([CLANG_FORMAT, "-i", *sources], stdin=subprocess.DEVNULL).returncode if sources else 0

    jobs = [(path, command) for path in files for command in commands_for(path, arguments.analyzer)]
    cache = TidyCache(Path(subprocess.check_output(["scripts/cache.sh", "clang-tidy"], text=True).removesuffix("\n")), CLANG_TIDY)
    faulty = set()
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        is_done = dict(zip(TAKE_MANY_FILES, pool.map(lambda linter: accepts_all(linter, jobs), TAKE_MANY_FILES)))
        jobs = [(path, command) for path, command in jobs if not is_done.get(command[0])]
        for (path, command), complaint in zip(jobs, pool.map(lambda job: run_linter(job[1], job[0], files, cache), jobs)):
            if complaint:
                faulty.add(path)
                print(f"lint: {command[0]} rejects {path}:\n{complaint}", flush=True)
    print(f"lint: {len(files)} new files, {len(faulty)} with faults")
    return 1 if faulty else 0


if __name__ == "__main__":
    sys.exit(main())
