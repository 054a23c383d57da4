#!/usr/bin/python3
"""Check that the simulator's table of excuses agrees with its code and with the manual. `make lint` calls this at the top of the tree."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

TABLE = Path("tests/sim/excuses.def")
PAGE = Path("docs/reference/guarantees.md")
KNOWN_PROBLEMS = "\n## Known problems\n"  # the last section of PAGE
MARK = "†"  # ends each known problem that a row quotes
ROW = re.compile(r'^(\w+)\((\w+),\s+".*",\s+(?:"(.*)",\s+)?\d+,', re.M)


def plain_text(markdown: str) -> str:
    return " ".join(re.sub(r"\]\([^)]*\)|[\[*`\\]", "", markdown).split())


def section_of(kind: str) -> str:
    """The part of the page that a row of this kind must quote."""
    promises, _, problems = PAGE.read_text().partition(KNOWN_PROBLEMS)
    return problems if kind == "KNOWN_FAULT" else promises


def find_faults(table: str, code: str) -> Iterator[str]:
    rows = ROW.findall(table)
    for name in set(re.findall(r"^\w+\((\w+)", table, re.M)) - {name for _, name, _ in rows}:
        yield f"{name}: the reason and the quote must each be one string on its own line"
    for kind, name, quote in rows:
        if not re.search(rf"(EXCUSED\(\s*|&excuse_){name}\b", code):
            yield f"{name}: the simulator does not use this row"
        if kind != "MODEL_LIMIT" and (not quote or plain_text(quote) not in plain_text(section_of(kind))):
            yield f"{name}: {PAGE} does not say '{quote}'"
    known = [plain_text(quote) for kind, _, quote in rows if kind == "KNOWN_FAULT"]
    for problem in section_of("KNOWN_FAULT").split("\n* ")[1:]:
        text = plain_text(problem)
        has_row = any(quote in text for quote in known)
        if MARK in text and not has_row:
            yield f"no row shows the known problem '{text[:60]}'"
        elif has_row and MARK not in text:
            yield f"the known problem '{text[:60]}' has a row, but no {MARK}"


def main() -> int:
    table = TABLE.read_text()
    faults = list(find_faults(table, "".join(path.read_text() for path in TABLE.parent.glob("*.[ch]"))))
    for fault in faults:
        print(f"{TABLE}: {fault}")
    print(f"excuses: {len(ROW.findall(table))} rows, {len(faults)} faults")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
