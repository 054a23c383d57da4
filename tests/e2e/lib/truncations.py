"""Helpers for tests of a truncation that open(O_TRUNC) has left pending (fuse/core/locks/truncation.h).

The mount commits it by itself after DELAY. If a check needs it to be still pending, a busy machine may be too slow:

    for attempt in attempts():
        (a / "f").write_text("old")
        with attempt, opened(a / "f", TRUNCATE):
            equal((b / "f").read_text(), "old", "the file on another mount")
"""

import os
import time

from harness import Failure, Mount, slow

TRUNCATE = os.O_WRONLY | os.O_TRUNC
DELAY = 0.4  # TRUNCATION_DELAY_MS
DELAY_IF_IDLE = 0.02  # if the opener sleeps, and another change on its mount waits


class Attempt:
    """Ignores a Failure of its block if the block has taken so long that the truncation was due."""

    def __init__(self, is_last):
        self.is_last, self.was_too_slow, self.took = is_last, False, None

    def __enter__(self):
        self.began = time.monotonic()
        return self

    def stop_clock(self):
        """The rest of the block may take any time."""
        if self.took is None:
            self.took = time.monotonic() - self.began

    def __exit__(self, kind, value, traceback):
        self.stop_clock()
        self.was_too_slow = kind is Failure and self.took >= DELAY and not self.is_last
        return self.was_too_slow


def attempts(seconds=10):
    """Yields Attempts until one has passed or was fast enough. After slow(seconds), each Failure counts."""
    end = time.monotonic() + slow(seconds)
    while True:
        attempt = Attempt(is_last=time.monotonic() > end)
        yield attempt
        if not attempt.was_too_slow:
            return


def blind_mount(env, shared):
    """Another mount of the shared cluster. It runs in its own PID namespace, so /proc hides all its callers."""
    return Mount(env.dir, "blind", ["--cluster", shared.cluster.toml], inside=["unshare", "--pid", "--fork", "--kill-child"])
