#!/usr/bin/python3
"""Reject C code that builds a shell command for the user from strings. It must use a list of words: see src/base/shell_line.h.

Also rejects a newline in the message of a struct rfs_err, and an apostrophe in the explanation of a command.
Checks the given files, or all in src/ and fuse/.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
STRING = r'"(?:\\.|[^"\\\n])*"'
MACRO = r"\b(?:PRI\w+|[A-Z][A-Z0-9_]+)\b(?!\()"
# Comments and characters are matched only to skip them. The group has adjacent strings and macros, which the compiler joins.
TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])+'|((?:{STRING}|{MACRO})(?:(?:\s|\\\n)*(?:{STRING}|{MACRO}))*)", re.S)
DEFINITION = re.compile(rf"^#define (\w+)((?:(?:[ \t]|\\\n)+(?:{STRING}|{MACRO}))+)", re.M)
ONE_LINE_FORMAT = re.compile(rf'\brfs_err_(?:set|prefix)\([^";]*({STRING}(?:\s*(?:{STRING}|{MACRO}))*)')
# A call of a function that escapes its text with shell_put_explanation().
EXPLAINING_CALL = re.compile(rf'\b(?:report_(?:explained|elsewhere|task|remark)|advise_\w+|ctl_offer\w*|offer_print|offer_show|'
                             rf'failure_offer\w*)\((?:{STRING}|[^";{{])*;'
                             rf'|^CONDITION\((?:{STRING}|[^"])*?\)$', re.M)

# These names are not English words, so they always begin a command.
TOOLS = ("apt|chattr|chgrp|chmod|chown|cp|curl|df|du|etcdctl|findmnt|fuser|fusermount3?|iconv|journalctl|ln|ls|mkdir|modprobe|mv|nft|"
         "restorecon|rm|rmdir|runuser|scp|setfacl|ss|ssh|sudo|systemctl|umount|zfs")
# These also occur in sentences. They begin a command if an option follows, or after words such as "run:" (INTRODUCTION).
WORDS = "age|cat|cd|docker|editor|find|kill|mount|openssl|ping|raftd|raftfs|rclone|tar|touch"
INTRODUCTION = r"(?:\b(?:[Tt]ype|[Rr]un|[Uu]se|with):? '|\b(?:[Tt]ype|[Rr]un|[Uu]se|with|it|them|first): |\n  +)"
END = re.compile(r"(?<![ =])'|\n|[.,:;](?: |$)")


def text_of(source: str, macros: dict[str, str]) -> str:
    parts = re.findall(f"{STRING}|{MACRO}", source)
    return "".join(part[1:-1].replace("\\\\", "/").replace("\\n", "\n") if part[0] == '"' else macros.get(part, "u") for part in parts)


def macros_in(source: str) -> dict[str, str]:
    return {name: text_of(value, {}) for name, value in DEFINITION.findall(source)}


def command_start(sources: list[str]) -> re.Pattern[str]:
    """Matches the beginning of a command. `sources` define the commands of raftctl."""
    names = "|".join(name for source in sources for name in re.findall(r'struct ctl_command \w+ = \{\s*\.name = "([\w-]+)"', source))
    return re.compile(rf"(?:(?<![\w/.-])|(?<=%s))(?<!usage: )(?<!cannot )"
                      rf"(?:raftctl(?= (?:(?:{names})\b|[-%]|$)|(?:%s)+ )|(?:{TOOLS})(?= )|(?:{WORDS})(?= -))"
                      rf"|{INTRODUCTION}(?:{WORDS})(?= )|\b[Tt]ype: [a-z][\w-]*(?= )")


def fault_in(text: str, start: re.Pattern[str]) -> str | None:
    if re.search(r"\S  +# |^  # (?!.*\n)", text):
        return "a comment follows a command, but an interactive zsh takes it for arguments. Put it on the line before"
    for match in start.finditer(text):
        rest = text[match.end():]
        words = END.split(rest, maxsplit=1)[0]
        if "%" in re.sub(r"%%|%$|date \+\S+", "", words):
            return "a format string builds a command. Use SHELL_LINE()"
        if words == rest and words.endswith((" ", "=")):
            return "a string ends in the middle of a command. Use SHELL_LINE()"
    if re.match(r"(?:%s)* --[a-z-]+[ =](?:%[^ ]*)?(?:$| --)", text):
        return "a string adds an option to a command. Use SHELL_ADD()"
    return None


def faults_in(source: str, macros: dict[str, str], start: re.Pattern[str]) -> Iterator[tuple[int, str]]:
    macros = macros | macros_in(source)
    for token in TOKEN.finditer(source):
        if token[1] and '"' in token[1] and (fault := fault_in(text_of(token[1], macros), start)):
            yield source.count("\n", 0, token.start()) + 1, fault
    for call in ONE_LINE_FORMAT.finditer(source):
        if "\n" in text_of(call[1], macros):
            yield source.count("\n", 0, call.start()) + 1, "the message of an error is one line: users would see this newline as \\n"
    for call in EXPLAINING_CALL.finditer(source):
        if re.search(r"[a-z]'[st]\b", text_of(call[0], macros)):
            yield source.count("\n", 0, call.start()) + 1, "an explanation is escaped for a shell: users would see this apostrophe as \\'"


def main() -> int:
    tree = {path: path.read_text() for folder in ("src", "fuse") for path in sorted((ROOT / folder).rglob("*"))
            if path.suffix in (".c", ".h") or path.name == "conditions.def"}
    macros = macros_in("".join(source for path, source in tree.items() if path.suffix == ".h"))
    start = command_start(list(tree.values()))
    chosen = {Path(name): Path(name).read_text() for name in sys.argv[1:]} or {path.relative_to(ROOT): tree[path] for path in tree}
    faults = [f"{path}:{line}: {fault}" for path, source in chosen.items() for line, fault in faults_in(source, macros, start)]
    print(*faults, f"commands: {len(chosen)} files, {len(faults)} faults", sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
