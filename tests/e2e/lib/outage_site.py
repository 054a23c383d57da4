"""A small cluster with a mount that a test can cut off, and the calls that the tests in outages/ make on it.

    with OutageSite(env) as site:
        app = site.caller()                 # callers.py
        site.begin_outage()                 # site.here has no network now, and its calls wait
        app.begin(append, site.here / "log", "x")
        (site.there / "other").touch()      # this mount still reaches the cluster
        site.end_outage()
"""

import ctypes
import fcntl
import os
import re

from callers import Caller
from harness import LIBC, equal, errno_of, wait_for
from hosts import HostCluster
from saved_copies import IMPATIENT, status, wait_saved

SHORT_SESSION_MS = 2000


def waiting_seconds(mount):
    """{process id: how long its call has waited}, as .raft/status shows them."""
    lines = re.findall(r"(?m)^waiting_call: .*?\(process (\d+)\) has waited (\d+) s", (mount / ".raft/status").read_text())
    return {int(pid): int(seconds) for pid, seconds in lines}


def wait_waiting(mount):
    """Wait until some call has waited for a second. The mount then knows of the outage."""
    wait_for(lambda: any(waiting_seconds(mount).values()), 15, f"a call to wait in the mount {mount.name}", every=0.05)


def wait_outage(mount):
    """Wait until a mount without a majority no longer answers from its cache, and knows of the outage."""
    wait_for(lambda: not status(mount).get("lease", "").startswith("valid"), 15, "the cache lease to expire", every=0.05)
    probe = Caller().begin(os.stat, mount / "probe")
    wait_for(lambda: probe.has_answer() or waiting_seconds(mount).get(probe.pid), 15, "a lookup to wait", every=0.05)
    if probe.has_answer():
        equal(probe.result("the lookup"), "ETIMEDOUT", "a lookup without a majority")
    probe.end()


class OutageSite(HostCluster):
    def __init__(self, env, options="", files=None, session_ms=10000, nodes=1, host="client"):
        """`here` runs on `host`, with `options`. `files` is {path: text}."""
        super().__init__(env.dir / "cluster", nodes, more=f"\n[client]\nsession_timeout_ms = {session_ms}\n")
        self.cut_host, self.callers = host, []
        self.there = self.mount("there", host="control")
        for path, text in (files or {}).items():
            (self.there / path).parent.mkdir(parents=True, exist_ok=True)
            (self.there / path).write_text(text)
        self.here = self.mount("here", options, host=host)

    def mount_copy(self, options=""):
        """A mount with ro,read=available beside `here`. On a host without a node, it has a saved copy."""
        if self.cut_host in self.ids:
            return self.mount("copy", f"{IMPATIENT},{options}".rstrip(","), host=self.cut_host)
        copy = self.mount("copy", f"{IMPATIENT},saved={self.directory}/data-saved,{options}".rstrip(","), host=self.cut_host)
        wait_saved(self, copy)
        return copy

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
        wait_outage(self.here)

    def end_outage(self):
        self.hosts.heal()
        wait_for(lambda: errno_of(os.listdir, self.here.path) == "ok", 15, "the mount to answer again")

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


def become(uid):
    """For a Caller. The user must be able to reach the mount: see let_in() in users.py."""
    os.setgroups([])
    os.setresgid(uid, uid, uid)
    os.setresuid(uid, uid, uid)


def read_text(path):
    return path.read_text()
