#!/usr/bin/python3
"""Write the reference of the commands in docs/man/raftctl.1, from what `raftctl COMMAND --help` prints.

usage: scripts/raftctl_man.py RAFTCTL PAGE

Replaces the lines of PAGE between BEGIN and END. `make man` calls this.
"""

import re
import subprocess
import sys
from pathlib import Path

BEGIN = '.\\" BEGIN: `make man` writes these lines from the table of commands in src/raftctl/.\n'
END = '.\\" END\n'

# roff would interpret these characters, or print a typographic form that a shell does not understand.
ESCAPES = str.maketrans({"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", '"': r"\(dq", "~": r"\(ti", "^": r"\(ha"})


def read_help(raftctl: str, *command: str) -> str:
    return subprocess.run([raftctl, *command, "--help"], check=True, stdout=subprocess.PIPE, text=True).stdout


def read_commands_and_options(raftctl: str) -> list[str]:
    return read_help(raftctl).split(" commands:\n\n")[1].split("\n\noptions")


def escape(text: str) -> str:
    return re.sub(r"^\.", r"\\&.", text.translate(ESCAPES), flags=re.M)


def format_usage(usage: str) -> str:
    """Bold text, in which placeholders such as KEY are italic."""
    return r"\fB" + re.sub(r"[A-Z]+(\\-[A-Z]+)*", r"\\fI\g<0>\\fB", escape(usage)) + r"\fR"


def format_paragraph(text: str) -> str:
    if text.startswith(" "):  # an example or a table
        return f".PP\n.nf\n{escape(text)}\n.fi\n"
    return f".PP\n{escape(text)}\n"


def format_option(line: str) -> str:
    option = re.fullmatch(r"  (\S+(?: [A-Z]\S*| -[a-z])?) +(.+)", line)
    if option is None:
        sys.exit(f"raftctl_man.py: the help of an option must be one line: {line!r}")
    return f".TP\n{format_usage(option[1])}\n{escape(option[2])}\n"


def format_command(text: str, common_options: list[str]) -> str:
    """`text` is the help of a command: its usage, a summary, any number of paragraphs, and its options."""
    usage, summary, *paragraphs, options = text.replace(".\nExit codes:", ".\n\nExit codes:").split("\n\n")
    heading = f".SS {format_usage(usage.removeprefix('usage: raftctl [OPTION]... '))}\n{escape(summary)}\n"
    if summary.startswith("The same as "):
        return heading
    own_options = [line for line in options.splitlines()[1:] if line not in common_options]
    return heading + "".join(map(format_paragraph, paragraphs)) + "".join(map(format_option, own_options))


def format_reference(raftctl: str) -> str:
    commands, options = read_commands_and_options(raftctl)
    common_options = options.split("\n\n")[0].splitlines()
    reference = ""
    for group in commands.split("\n\n"):
        title = group.partition(":\n")[0]
        reference += f'.SH "COMMANDS: {escape(title.upper())}"\n'
        for name in re.findall(r"^  ([a-z][a-z-]*)", group, flags=re.M):
            reference += format_command(read_help(raftctl, name), common_options)
    return reference


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    page = Path(sys.argv[2])
    before, _, rest = page.read_text().partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end:
        sys.exit(f"raftctl_man.py: {page} needs these two lines:\n{BEGIN}{END}")
    page.write_text(before + BEGIN + format_reference(sys.argv[1]) + END + after)


if __name__ == "__main__":
    main()
