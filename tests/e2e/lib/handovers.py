"""Replaces the process of a mount with `raftfs --take-over`, while calls wait."""

import re
import threading
import time

from harness import Proc, check, equal, program, run, slow, wait_for


def start_successor(m, *args):
    log = m.directory / f"mnt-{m.name}-{time.monotonic_ns():x}.log"
    return Proc(f"successor of {m.name}", [*m.inside, program("raftfs"), m.path, "--take-over", "-f", *args], log, m.env)


def hand_over(m, *args):
    """Replace the process of the mount. On a busy machine, the old process may find a successor too slow."""
    for _ in range(5):
        new = start_successor(m, *args)
        wait_for(lambda: not new.running() or "is mounted at" in new.said(), 20, "the successor to serve")
        if new.running():
            equal(m.proc.wait(5), 0, "exit code of the old process")
            m.proc = new
            return
        check(re.search("too slow|stopped waiting|in time", new.said()), f"the successor has ended: {new.said()}")
    check(False, f"five successors were too slow: {new.said()}")


def take_over(m, *args):
    return run([program("raftfs"), m.path, "--take-over", *args], m.directory)


def status_of(m, key):
    return re.search(rf"^{key}: (.*)$", (m / ".raft/status").read_text(), re.M).group(1)


class Call(threading.Thread):
    """A call that may block."""

    def __init__(self, function, *args):
        super().__init__(daemon=True)
        self.function, self.args, self.outcome = function, args, None
        self.start()

    def run(self):
        try:
            self.outcome = self.function(*self.args)
        except Exception as e:
            self.outcome = e

    def wait_until_blocked(self):
        def waits_for_the_mount():
            with open(f"/proc/self/task/{self.native_id}/wchan") as f:
                return re.match("request_wait_answer|fuse", f.read())
        wait_for(waits_for_the_mount, 10, "a call to wait for the mount")
        return self

    def result(self):
        self.join(slow(20))
        check(not self.is_alive(), "a call has not returned")
        if isinstance(self.outcome, Exception):
            raise self.outcome
        return self.outcome


def raftfs_of(host):
    return int((host / ".raft/status").read_text().split("\npid: ")[1].split()[0])
