"""A small cluster with a mount that a test can cut off, and the calls that the tests in outages/ make on it.

    with OutageSite(env, "timeout=4") as site:
        app = site.caller()                 # callers.py
        site.begin_outage()                 # site.here has no network now, and its reads are stale
        app.begin(append, site.here / "log", "x")
        (site.there / "other").touch()      # this mount still reaches the cluster
        site.end_outage()
"""

import ctypes
import fcntl
import os

from callers import Caller
from harness import LIBC, equal, wait_for
from hosts import HostCluster
from saved_copies import is_stale, wait_normal, wait_saved

SHORT_SESSION_MS = 2000


def available(directory, name="here"):
    """The options that `raftctl join` gives a mount on a host without a node, with a shorter patience."""
    return f"read=available,patience=0.4,saved={directory}/data-saved-{name}"


def wait_stale(mount):
    wait_for(lambda: is_stale(mount.path), 15, "stale reads", every=0.05)


class OutageSite(HostCluster):
    def __init__(self, env, options="", files=None, session_ms=10000, nodes=1, host="client"):
        """`here` runs on `host`, with read=available and `options`. `files` is {path: text}; `here` can read them in an outage."""
        super().__init__(env.dir / "cluster", nodes, more=f"\n[client]\nsession_timeout_ms = {session_ms}\n")
        self.cut_host, self.callers = host, []
        self.there = self.mount("there", host="control")
        for path, text in (files or {}).items():
            (self.there / path).parent.mkdir(parents=True, exist_ok=True)
            (self.there / path).write_text(text)
        reading = available(self.directory) if host == "client" else "read=available,patience=0.4"
        self.here = self.mount("here", ",".join(filter(None, [reading, options])), host=host)
        if host == "client":
            wait_saved(self, self.here)

    def caller(self):
        self.callers.append(Caller())
        return self.callers[-1]

    def holder(self, path, lock=fcntl.flock, how=fcntl.LOCK_EX):
        """A process that has locked the file. Its attribute `fd` is the descriptor."""
        app = self.caller()
        app.fd = app(os.open, path, os.O_RDWR)
        equal(app(lock, app.fd, how), None, f"locking {path}")
        return app

    def cut(self):
        self.hosts.isolate(self.cut_host)

    def begin_outage(self):
        self.cut()
        wait_stale(self.here)

    def end_outage(self):
        self.hosts.heal()
        wait_normal(self.here)

    def watch_session(self, name="alive"):
        """Create an ephemeral file through `here`. Returns a function that waits until the file has vanished with its session."""
        owner = self.caller()
        fd = owner(os.open, self.here / name, os.O_WRONLY | os.O_CREAT)
        equal(owner(os.setxattr, fd, "user.raft.owner", b"open"), None, "making a file ephemeral")
        return lambda: wait_for(lambda: not (self.there / name).exists(), 15, "the session to expire", every=0.1)

    def close(self):
        for caller in self.callers:
            caller.end()
        super().close()


def checked(result):
    """The result of a function of LIBC."""
    if result == -1:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def write_once(fd, data):
    """Unlike os.write(), this does not repeat the call after EINTR."""
    return checked(LIBC.write(fd, data, len(data)))


def write_by_path(path, text, flags):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o644)
    try:
        write_once(fd, text.encode())
    finally:
        os.close(fd)


def append(path, text):
    """As the shell's >>."""
    write_by_path(path, text, os.O_APPEND)


def overwrite(path, text):
    """As the shell's >."""
    write_by_path(path, text, os.O_TRUNC)


def read_text(path):
    return path.read_text()
