#!/usr/bin/env python3
"""Writes the manual's table of mount options from `raftfs --help`, which prints the table in fuse/option_list.c.

usage: scripts/mount_options_page.py RAFTFS PAGE
"""

import re
import subprocess
import sys
from pathlib import Path

HEAD = """\
# Mount options

    raftfs /srv/app -o ro,subdir=app

Give options after `-o`, or in fstab. `man raftfs` has the details.

The last column says whether you must unmount and mount again to change an option.
If it says "no", [`raftfs --take-over`](../use/mount.md#replacing-the-process) can change the option while the directory stays mounted.
"Sometimes" means that you must mount again only if the change gives the mount a [cache lease](caches.md#cached-reads), or takes it away.
A mount with `read=local` or `cache=off` has none.
The exception is `ro` and `rw`: [`mount -o remount`](mount.md#remounting) switches between them, and changes no other option.

<!-- `make man` writes this page from fuse/option_list.c. -->

| option | default | meaning | new mount |
|---|---|---|---|
"""
ENTRY = re.compile(r"((?:^  -o .*\n)+)((?: {8}.*\n)+) {8}\(default: (.*); new mount: (\w+)\)$", re.M)


def format_row(options: str, text: str, default: str, new_mount: str) -> str:
    names = ", ".join(f"`{word.rstrip(',')}`" for word in options.split() if word != "-o")
    first_sentence = re.split(r"(?<=\.) ", " ".join(text.split()))[0]
    return f"| {names} | {default} | {first_sentence} | {new_mount} |\n"


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    help_text = subprocess.run([sys.argv[1], "--help"], check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout
    Path(sys.argv[2]).write_text(HEAD + "".join(format_row(*entry) for entry in ENTRY.findall(help_text)), encoding="utf-8")


if __name__ == "__main__":
    main()
