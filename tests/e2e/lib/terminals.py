"""Runs raftctl on a pseudo-terminal, as a person does."""

import errno
import os
import pty
import re
import shlex
import subprocess
import time
from contextlib import contextmanager

from harness import Failure, program, sanitizer_env, slow, wait_for


class Terminal:
    """A shell on a terminal, as an interactive user sees it."""

    def __init__(self, directory, *args, env=None, command=None):
        self.master, slave = pty.openpty()
        env = {"TERM": "xterm", "HOME": str(directory), "LC_ALL": "C.UTF-8", **(env or {})}
        self.popen = subprocess.Popen([command or program("raftctl"), *map(str, args)], stdin=slave, stdout=slave, stderr=slave,
                                      start_new_session=True, env=sanitizer_env(directory, env),
                                      preexec_fn=lambda: __import__("fcntl").ioctl(0, __import__("termios").TIOCSCTTY, 0))
        os.close(slave)
        os.set_blocking(self.master, False)
        self.said = ""
        self.seen = 0

    def pump(self):
        try:
            while True:
                piece = os.read(self.master, 65536)
                if not piece:
                    return
                self.said += piece.decode(errors="replace")
        except BlockingIOError:
            pass
        except OSError as e:  # EIO: raftctl has closed the terminal
            if e.errno != errno.EIO:
                raise

    def expect(self, pattern, seconds=10):
        """Wait until the output after the previous match contains `pattern`; return the match."""
        end = time.monotonic() + slow(seconds)
        while True:
            self.pump()
            found = re.compile(pattern).search(self.said, self.seen)
            if found:
                self.seen = found.end()
                return found
            if time.monotonic() > end:
                raise Failure(f"the terminal did not show {pattern!r}, only {self.said[self.seen:]!r}")
            time.sleep(0.01)

    def type(self, text):
        os.write(self.master, text.encode())

    def end(self, seconds=10):
        def ended():
            self.pump()
            return self.popen.poll() is not None
        wait_for(ended, seconds, "the shell to end")
        self.pump()
        os.close(self.master)
        return self.popen.returncode


@contextmanager
def showing(pattern, terminal):
    try:
        terminal.expect(pattern)
        yield terminal
    finally:
        terminal.popen.kill()
        terminal.popen.wait()


def type_into_shell(master, argv):
    """Type `argv`, or a line of the shell, on a terminal. Returns the arguments of an interactive shell that runs it there, and exits
    with its status."""
    os.write(master, b'eval "$LINE"; exit\n')  # the terminal's echo must not contain the arguments
    line = argv if isinstance(argv, str) else shlex.join(map(str, argv))
    return ["env", f"LINE={line}", "PS1=", "dash", "-i", "+m"]


def on_terminal(host, argv, answer, inside=(), env=None):
    """Type a command into a shell, and `answer` to its question. Returns the exit code and the output."""
    ours, theirs = pty.openpty()
    shell = [*map(str, inside), *type_into_shell(ours, argv)]
    os.write(ours, answer + b"\n")
    code = subprocess.run(shell, stdin=theirs, stdout=theirs, stderr=theirs, timeout=slow(60),
                          env=sanitizer_env(host.directory, env)).returncode
    os.write(theirs, b"\0")
    said = b""
    while not said.endswith(b"\0"):
        said += os.read(ours, 4096)
    os.close(theirs)
    os.close(ours)
    return code, said.decode()
