"""The rows of the table for `raftctl sync`: the first copy of a large directory, and one change in it."""

import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from kit import harness, seconds_of
from mount_rows import timed
from report import Row, Target
from slices import Effort, Result, Slice, in_turn
from systems import Host, Systems, scratch
from tree_rows import NUMBERS, SYNC, after_sync, raftctl

MODES = {"`raftctl sync`": [], "`raftctl sync --in-place`": ["--in-place"]}
FEW, MANY = 100, 10000
CHANGED = "0/file-0.conf"
SHORT_WAIT = "--quiet-time", "1ms"  # the default wait would dominate the measured time
DEADLINE_S = 600


def deployed_tree(host: Host, disk: Path, files: int) -> Path:
    """A new local tree with files of 1 KiB. Its name is also its key in the cluster."""
    source = disk / f"{disk.name}-{files}"
    for n in range(files):
        (source / str(n // 100)).mkdir(parents=True, exist_ok=True)
        (source / str(n // 100) / f"file-{n}.conf").write_bytes(os.urandom(1024))
    timed(raftctl(host, "deploy", source, source.name))
    return source


def is_idle(process: harness.Proc) -> bool:
    """True if the process sleeps, and has used less than 1 ms of processor time in 0.1 s."""
    def used_ns() -> int:
        return int(Path(f"/proc/{process.pid}/schedstat").read_text().split()[0])
    before = used_ns()
    time.sleep(0.1)
    return used_ns() - before < 1e6 and Path(f"/proc/{process.pid}/stat").read_text().split()[2] == "S"


@contextmanager
def running_sync(host: Host, key: str, *options: str) -> Iterator[Slice]:
    """Provides a function that measures the time from the start of `raftctl set` until the local directory has the new contents.

    Writing through a mount would distort the result, because sync pauses if it finds the file still open."""
    with scratch() as disk:
        sync = harness.Proc("sync", raftctl(host, "sync", key, disk / "dir", *options), disk / "log")

        def has_arrived(contents: bytes) -> bool:
            if not sync.running():
                raise harness.Failure(f"sync exited: {sync.said()}")
            with suppress(FileNotFoundError):
                return (disk / "dir" / CHANGED).read_bytes().startswith(contents)
            return False

        def change_file() -> None:
            contents = os.urandom(512).hex()
            timed(raftctl(host, "set", f"{key}/{CHANGED}", contents))
            harness.wait_for(partial(has_arrived, contents.encode()), DEADLINE_S, "the change in the local directory", every=0.0005)

        def measure() -> Result:
            subprocess.run(SYNC, check=True)
            seconds = seconds_of(change_file)
            harness.wait_for(partial(is_idle, sync), DEADLINE_S, "sync to become idle")  # its cleanup must not slow the next slice
            return {"ms": 1000 * seconds}
        try:
            measure()  # includes the first copy
            yield measure
        finally:
            sync.ask_to_end()
            sync.wait(DEADLINE_S)


def rsync_one_change(source: Path, copy: Path) -> Result:
    (source / CHANGED).write_bytes(os.urandom(1024 + next(NUMBERS)))  # with the same size and second, rsync would skip the file
    subprocess.run(SYNC, check=True)
    return timed(["rsync", "-a", f"{source}/", copy])


def sync_change(systems: Systems) -> Iterator[Row]:
    files = int(MANY * Effort.scale)
    what = f"one changed file among {files:,}"
    with systems.host() as host, scratch() as disk:
        small, large = (deployed_tree(host, disk, n) for n in (FEW, files))
        rsync = partial(rsync_one_change, large, disk / "copy")
        rsync()
        for command, mode in MODES.items():
            with running_sync(host, large.name, *mode, *SHORT_WAIT) as a, running_sync(host, small.name, *mode, *SHORT_WAIT) as b:
                many, few, local = (result["ms"] for result in in_turn(a, b, rsync, rounds=9))
            # The target applies to the slower of the two comparisons.
            yield Row(f"{command}: {what}, with `{' '.join(SHORT_WAIT)}`", "ms", many, f"among {FEW}", few,
                      target=Target(most=3) if few >= local else None, compares_speed=False)
            yield Row(f"{command}: the same change, beside the local disk", "ms", many, "local `rsync -a`", local,
                      target=Target(most=3) if few < local else None)
        with running_sync(host, large.name) as a, running_sync(host, small.name) as b:
            many, few = (result["ms"] for result in in_turn(a, b, rounds=5))
        yield Row(f"`raftctl sync`: {what}, with the default quiet time", "ms", many, f"among {FEW}", few, compares_speed=False)


def sync_first(systems: Systems) -> Iterator[Row]:
    files = int(MANY * Effort.scale)
    with systems.host() as host, scratch() as disk:
        key = deployed_tree(host, disk, files).name

        def first_sync(mode: list[str]) -> Result:
            argv = raftctl(host, "sync", key, disk / f"first{next(NUMBERS)}", "--once", *mode)
            subprocess.run(SYNC, check=True)
            return {"ms": 1000 * seconds_of(partial(subprocess.run, argv, capture_output=True, check=True))}
        export, *results = in_turn(partial(after_sync, lambda name: [raftctl(host, "export", disk / name, key), SYNC]),
                                   *(partial(first_sync, mode) for mode in MODES.values()), rounds=5)
    for command, result in zip(MODES, results):
        yield Row(f"{command}: the first copy of {files:,} files", "ms", result["ms"], "`raftctl export` and sync(1)", export["ms"],
                  target=Target(most=2))


PARTS = sync_change, sync_first
