"""Finds the examples in the manual, and runs them on hosts with private system directories."""

import os
import re
import signal

from harness import BIN, TREE, Proc, check, equal, run, text_of, wait_for
from terminals import on_terminal

PRIVATE_DIRECTORIES = """
hostname "$1"
mkdir -p "$2/etc" "$2/bin"
for name in passwd group nsswitch.conf hosts ld.so.cache alternatives; do [ ! -e /etc/$name ] || cp -a /etc/$name "$2/etc"; done
mount --bind "$2/etc" /etc
for dir in /mnt /run /srv /var/lib /var/backups; do [ ! -d $dir ] || mount -t tmpfs -o mode=755 tmpfs $dir; done
echo ready
exec sleep infinity
"""
WITHOUT_SYSTEMD = 'raftctl() { exec raftctl "$@" --foreground; }\n'


def blocks_of(page):
    """The indented and the fenced blocks, each as a list of lines."""
    text = (TREE / page).read_text()
    indented = re.findall(r"(?<=\n\n)(?:    .*\n)+", text)
    fenced = re.findall(r"^```.*\n((?:.*\n)*?)```", text, re.M)
    return [[line.strip() for line in block.splitlines()] for block in indented + fenced]


def block_of(page, start):
    found = [block for block in blocks_of(page) if block[0].startswith(start)]
    equal(len(found), 1, f"the number of examples in {page} that begin with {start}")
    return found[0]


class Host:
    def __init__(self, directory, name, inside=()):
        self.name, self.directory, self.procs = name, directory / f"data-{name}", []
        self.env = {"PATH": f"{BIN}:{self.directory}/bin:{os.environ['PATH']}:/usr/sbin"}
        holder = Proc(name, [*inside, "unshare", "--mount", "--uts", "sh", "-ec", PRIVATE_DIRECTORIES, "-", name, self.directory],
                      directory / f"{name}-namespaces.log")
        self.procs.append(holder)
        wait_for(lambda: holder.said() == "ready\n" or check(holder.running(), holder.said()), 10, f"the namespaces of {name}")
        self.shell = ["nsenter", "--target", holder.pid, "--mount", "--uts", "--net", "bash", "-c"]

    def type(self, line, *parts, code=0):
        """Run a line of the shell. Its output must contain all `parts`."""
        done = run([*self.shell, line], self.directory.parent, 40, self.env)
        said = text_of(done)
        check(done.returncode == code and all(part in " ".join(said.split()) for part in parts),
              f"{line} on {self.name}: wanted exit code {code} and {parts}, got {done.returncode}: {said}")
        return said

    def confirm(self, line, *parts):
        """Type a line on a terminal, and answer its question with yes."""
        code, said = on_terminal(self, line, b"y", self.shell[:-2], self.env)
        check(code == 0 and all(part in " ".join(said.split()) for part in (*parts, "[y/N]")),
              f"{line} on {self.name}: wanted a question and {parts}, got exit code {code}: {said}")

    def start(self, line):
        self.procs.append(Proc(line, [*self.shell, line], self.directory.parent / f"{self.name}-{len(self.procs)}.log", self.env))
        return self.procs[-1]

    def set_up(self, line, until="ready: "):
        proc = self.start(WITHOUT_SYSTEMD + line)
        wait_for(lambda: re.search(until, proc.said()) or check(proc.running(), proc.said()), 30, f"{line} on {self.name}")
        return proc.said()

    def add_program(self, name, script):
        (self.directory / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.directory / "bin" / name).chmod(0o755)

    def close(self):
        for proc in reversed(self.procs):
            if proc.running():
                os.killpg(proc.pid, signal.SIGKILL)
                proc.wait(10)


def token_in(said):
    return re.search(r"^raftctl join \S+ (\S+)", said, re.M)[1]
