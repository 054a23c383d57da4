"""Programs use busy names while another mount changes them. No call may return a result from before a finished change."""

import multiprocessing
import os
import stat
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

from caches import status, stopped_by_signal
from handovers import hand_over
from harness import FULL, alone, check, equal, limit, slow

LANES = 60  # directories; the leader grants nothing that was changed within a second, so the writer goes round
LISTED = 20
CALLS = 5_000_000 if FULL else 1_000_000
SECONDS_MAX = 240 if FULL else 40

# change(directory, n) makes the nth change. After it, observe(directory) must return expect(n).
Kind = namedtuple("Kind", "change observe expect")


def replace(d, n):
    with open(f"{d}/new", "w") as f:
        f.write("x" * n)
    os.rename(f"{d}/new", f"{d}/f")


def read_length(path):
    try:
        fd = os.open(path, os.O_RDONLY)
    except FileNotFoundError:
        return None
    try:
        return len(os.read(fd, 4096))
    finally:
        os.close(fd)


def size_in_listing(d):
    return {e.name: e.stat().st_size for e in os.scandir(d) if e.name != "new"}["f"]


def toggle(d, n):
    if n % 2:
        os.unlink(f"{d}/f")
    else:
        os.mknod(f"{d}/f")


def move(d, n):
    os.rename(*(f"{d}/{name}" for name in (("f", "g") if n % 2 else ("g", "f"))))


KINDS = [
    Kind(replace, lambda d: os.stat(f"{d}/f").st_size, lambda n: n),
    Kind(replace, lambda d: read_length(f"{d}/f"), lambda n: n),
    Kind(replace, size_in_listing, lambda n: n),
    Kind(toggle, lambda d: os.path.exists(f"{d}/f"), lambda n: n % 2 == 0),
    Kind(move, lambda d: read_length(f"{d}/f"), lambda n: None if n % 2 else 0),
    Kind(lambda d, n: os.chmod(f"{d}/f", 0o644 + n % 4), lambda d: stat.S_IMODE(os.stat(f"{d}/f").st_mode), lambda n: 0o644 + n % 4),
]


class Race:
    """Is shared with the readers, which always use the directory that the writer changes next."""

    def __init__(self):
        context = multiprocessing.get_context("fork")
        self.begun, self.done = (context.RawArray("q", LANES) for _ in range(2))
        self.calls = context.RawArray("q", 2)
        self.lane = context.RawValue("q", 0)  # -1: the end
        self.faults, self.context = context.SimpleQueue(), context

    def read(self, top, me):
        while (lane := self.lane.value) >= 0:
            kind, least = KINDS[lane % len(KINDS)], self.done[lane]
            try:
                found = kind.observe(f"{top}/{lane}")
            except (OSError, KeyError) as error:
                found = error
            if found not in map(kind.expect, range(least, self.begun[lane] + 1)):
                return self.faults.put(f"directory {lane} showed {found!r} after change {least}")
            self.calls[me] += LISTED + 1 if kind.observe is size_in_listing else 1

    def change(self, top, lane):
        self.lane.value = lane
        time.sleep(0.01)  # the names become busy
        self.begun[lane] += 1
        KINDS[lane % len(KINDS)].change(f"{top}/{lane}", self.begun[lane])
        self.done[lane] += 1
        time.sleep(0.003)


def create_files(directory, race):
    while race.lane.value >= 0:
        (directory / "busy").touch()
        (directory / "busy").unlink()
        time.sleep(0.002)


def disturb(mount, race, seconds):
    """Stops the mount within its lease and beyond it, and replaces its process."""
    while race.lane.value >= 0:
        for pause in 0.03, 0.3, 0.03, 1.3:
            time.sleep(seconds)
            with stopped_by_signal(mount):
                time.sleep(pause)
        hand_over(mount)


@alone
@limit(SECONDS_MAX + 120)
def test_no_stat_open_or_listing_is_stale(env):
    with env.cluster(n=1) as cluster, ThreadPoolExecutor() as pool:
        writer, race = cluster.mount("writer", "cache=off"), Race()
        names = "f", *(f"other{i}" for i in range(LISTED))
        cluster.ctl("set", "own/file", "x")
        for lane in range(LANES):
            cluster.ctl("txn", data="".join(f"set {lane}/{name} x\n" for name in names).encode())
            os.truncate(writer / f"{lane}/f", 0)
            os.chmod(writer / f"{lane}/f", 0o644)
        mount = cluster.mount("reader", "allow_other")
        readers = [race.context.Process(target=race.read, args=(mount.path, me)) for me in range(len(race.calls))]
        for reader in readers:
            reader.start()
        others, end = [], time.monotonic() + SECONDS_MAX
        try:
            for turn in range(1 << 30):
                race.change(writer.path, turn % LANES)
                if turn == 2 * LANES:
                    check(int(status(mount)["cache_hits"]) < sum(race.calls), "the kernel has answered too few calls itself")
                    others = [pool.submit(create_files, mount / "own", race), pool.submit(disturb, mount, race, 0.7)]
                is_enough = turn > 6 * LANES and sum(race.calls) > CALLS
                if not race.faults.empty() or is_enough or (turn > 3 * LANES and time.monotonic() > end):
                    break
        finally:
            race.lane.value = -1
            for reader in readers:
                reader.join(slow(20))
                reader.kill()
        equal(None if race.faults.empty() else race.faults.get(), None, "the first stale result")
        equal([reader.exitcode for reader in readers], [0, 0], "the exit codes of the readers")
        for other in others:
            other.result()
        env.note(f"{sum(race.calls):,} calls beside {sum(race.done)} changes")
