"""Locks that overtake a waiting lock, and locks of a suspended session, for the stored samples and for the tests of upgrades."""

import json
import os

from harness import Mount, check, equal, errno_of, wait_for
from locker import Locker
from sample_files import hold_files


class PassedWriter:
    """A reader holds a lock on `path`, a writer waits for it, and a later reader has overtaken the writer. `ctl` runs raftctl."""

    def __init__(self, path, ctl):
        self.path, self.readers, self.writer = path, [], Locker()
        self.add_reader()
        self.writer("open", str(path))
        self.writer.begin("range", "WW", 0, 10)
        wait_for(lambda: self.writer.pid in [lock["pid"] for lock in json.loads(ctl("lock", "list", "--json"))], 10, "the writer to wait")
        self.add_reader()

    def add_reader(self):
        self.readers.append(reader := Locker())
        reader("open", str(self.path))
        equal(reader("range", "R", 0, 10), None, "the error of a reader's lock")

    def grant_to_writer(self):
        for reader in self.readers:
            check(not self.writer.has_answer(), "the writer has stopped waiting while a reader holds the lock")
            reader("close")
        equal(self.writer.answer(), None, "the error of the writer's lock")

    def close(self):
        for locker in (self.writer, *self.readers):
            locker.end()


def leave_silent_session(cluster, name):
    """Kills a mount that holds locks in NAME/silent, and waits for its session to time out. From protocol version 9 on,
    the cluster then suspends the session, and keeps its locks."""
    toml = cluster.toml.with_name("silent.toml")
    toml.write_text(cluster.toml.read_text().replace("session_timeout_ms = 3600000", "session_timeout_ms = 5000"))
    mount, seen = Mount(cluster.directory, "silent", ["--cluster", toml]), cluster.mounts["sample"] / name / "silent"
    (mount / name / "silent").mkdir()
    *locked, unlinked = hold_files(mount / name / "silent")
    unlinked.close()  # the cluster would free this file while a test compares the quotas
    os.setxattr(locked[1].fileno(), "user.raft.owner", b"open")
    mount.kill()
    for file in locked:
        errno_of(file.close)
    wait_for(lambda: not (seen / "shared-flock").exists(), 30, "the session of the killed mount to time out")
