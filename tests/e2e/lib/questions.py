"""Checks the notices that raftctl prints, and the questions that it asks on a terminal."""

import os
import pty
import subprocess

from harness import check, equal, program, sanitizer_env, slow, text_of
from terminals import type_into_shell


def says(done, *parts):
    check(all(part in done.stderr.decode() for part in parts), f"{parts} is not in {text_of(done)!r}")


def on_terminal(cluster, answer, line, typed=True):
    """Sends `answer` in advance. Without `typed`, the command runs as in a script. Returns the exit code, and what the terminal shows."""
    ours, theirs = pty.openpty()
    try:
        argv = [*cluster.inside("control"), program("raftctl"), "--cluster", cluster.toml, *line.split()]
        argv = type_into_shell(ours, argv) if typed else argv
        os.write(ours, answer + b"\n")
        done = subprocess.run(argv, stdin=theirs, stdout=theirs, stderr=theirs, timeout=slow(20),
                              env=sanitizer_env(cluster.directory), check=False)
        os.write(theirs, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(ours, 65536)
        return done.returncode, shown.decode()
    finally:
        os.close(ours)
        os.close(theirs)


def asks(cluster, line, *parts):
    """A person is asked, and can refuse. A script fails, and learns of --yes."""
    code, shown = on_terminal(cluster, b"n", line)
    check(code == 1 and all(part in shown for part in (*parts, "[y/N]")), f"{line}: exit code {code}: {shown}")
    refused = cluster.ctl(*line.split(), code=None)
    check(refused.returncode in (1, 2) and b"--yes" in refused.stderr, f"{line} in a script: {refused.returncode}: {text_of(refused)}")


def is_silent(cluster, *lines):
    for line in lines:
        equal(cluster.ctl(*line.split()).stderr, b"", f"the notice of {line}")
