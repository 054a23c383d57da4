"""Processes that hold a lock of any kind, and their relatives.

    with Holder(path, "lockf", fcntl.LOCK_SH) as app:      # a Caller; app.fd is the locked descriptor
        app(continue_in_child)                             # from now on, a child of the holder makes the calls
        app.lock(fcntl.LOCK_UN)
"""

import contextlib
import fcntl
import os
import select

from callers import Caller
from harness import equal
from locker import FLOCK


def ofd_lock(fd, how):
    kind = {fcntl.LOCK_SH: fcntl.F_RDLCK, fcntl.LOCK_EX: fcntl.F_WRLCK, fcntl.LOCK_UN: fcntl.F_UNLCK}[how]
    fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, FLOCK.pack(kind, os.SEEK_SET, 0, 0, 0))


LOCK_CALLS = {"flock": fcntl.flock, "lockf": fcntl.lockf, "ofd": ofd_lock}
MODES = {"exclusive": fcntl.LOCK_EX, "shared": fcntl.LOCK_SH}


def continue_in_child():
    if child := os.fork():
        os.waitpid(child, 0)
        os._exit(0)


def continue_in_orphan():
    """The child keeps the descriptors, and its parent exits."""
    parent = os.pidfd_open(os.getpid())
    if os.fork():
        os._exit(0)
    select.select([parent], [], [])


def lock_in_child(call, fd, how):
    """As `flock 9` in a script: the process that takes the lock exits, and its parent keeps the descriptor."""
    if child := os.fork():
        equal(os.waitpid(child, 0)[1], 0, "the status of the child that locks")
        return
    call(fd, how)
    os._exit(0)


class Holder(Caller):
    def __init__(self, path, kind="flock", how=fcntl.LOCK_EX, flags=os.O_RDWR):
        """With how=None, it only opens the file."""
        super().__init__()
        self.call, self.fd = LOCK_CALLS[kind], self(os.open, path, flags)
        if how:
            equal(self.lock(how), None, f"locking {path}")

    def lock(self, how):
        return self(self.call, self.fd, how)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        with contextlib.suppress(BrokenPipeError):
            self.begin(os._exit, 0)  # reaches a child or an orphan too
        if not exception[0]:
            self.exit_code("its last call")
