"""The rows of the table that copy whole trees with raftctl: deploy, import, export and extract."""

import itertools
import os
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from kit import harness, seconds_of
from mount_rows import archive, timed
from report import Row, Target, file_system
from slices import Effort, Result, in_turn
from systems import Host, Systems, scratch

SYNC: list[str | Path] = ["sync", "--file-system", tempfile.gettempdir()]
NUMBERS = itertools.count()


def raftctl(host: Host, *args: str | Path) -> list[str | Path]:
    return [harness.program("raftctl"), "--data-dir", host.data, *args]


def after_sync(commands: Callable[[str], list[list[str | Path]]]) -> Result:
    """Measures the commands for a new name. They do not have to write what earlier ones have left in the page cache."""
    subprocess.run(SYNC, check=True)
    return timed(*commands(f"tree{next(NUMBERS)}"))


def copy_tree(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        source, backup = disk / "source", disk / "backup"
        timed(["tar", "xf", archive(), f"--one-top-level={source}"], raftctl(host, "import", source, "app"),
              raftctl(host, "backup", backup))
        runs = {"tar": lambda name: [["tar", "xf", archive(), f"--one-top-level={disk / name}"], SYNC],
                "deploy": lambda name: [raftctl(host, "deploy", source, name)],
                "import": lambda name: [raftctl(host, "import", source, name)],
                "export": lambda name: [raftctl(host, "export", disk / name, "app")],
                "extract": lambda name: [[harness.program("raftctl"), "extract", backup, "app", "--to", disk / name]]}
        tar, *results = in_turn(*(partial(after_sync, commands) for commands in runs.values()), rounds=5)
        for command, result in zip(list(runs)[1:], results):
            yield Row(f"`raftctl {command}` of this repository", "ms", result["ms"], f"`tar x` and `sync` on {file_system()}", tar["ms"],
                      target=Target(most=3))

        def after_edit(argv: list[str | Path]) -> Result:
            (source / "README.md").write_text(str(next(NUMBERS)))
            return timed(argv)
        rsync: list[str | Path] = ["rsync", "-ac", f"{source}/", disk / "copy"]
        timed(rsync, SYNC)
        a, b = in_turn(partial(after_edit, raftctl(host, "deploy", source, "app")), partial(after_edit, rsync), rounds=9)
        yield Row("`raftctl deploy` that changes one file of it", "ms", a["ms"], "local `rsync -ac`", b["ms"], target=Target(most=2))


def longest_write(file: Path, stop: threading.Event) -> Result:
    """The mount refuses writes while the nodes are slower than its patience. Such a write lasts until a repetition succeeds."""
    longest, refused = 0.0, 0

    def write() -> None:
        nonlocal refused
        if harness.errno_of(file.write_text, "x") != "ok":
            refused += 1
            harness.wait_for(lambda: harness.errno_of(file.write_text, "x") == "ok", 30, "a write to succeed")
    while not stop.wait(0.005):
        longest = max(longest, seconds_of(write))
    return {"waited": 1000 * longest, "refused": refused}


def replace_all(host: Host, source: Path, files: int, size: int) -> Result:
    """Deploys new contents for every file, while another client writes."""
    for n in range(files):
        (source / str(n // 100)).mkdir(parents=True, exist_ok=True)
        (source / str(n // 100) / f"file-{n}.conf").write_bytes(os.urandom(size))
    subprocess.run(SYNC, check=True)
    stop, memory = threading.Event(), source.parent / "memory"
    with ThreadPoolExecutor(1) as pool:
        waited = pool.submit(longest_write, host.mount / "other", stop)
        try:
            result = timed(["time", "-f", "%M", "-o", memory, *raftctl(host, "deploy", source, source.name, "--yes")])
            stop.wait(0.5)  # the followers apply the entry later
        finally:
            stop.set()
    return {**result, "mib": int(memory.read_text()) / 1024, **waited.result()}


def unpack_copy(source: Path) -> Result:
    """What the local disk needs for the same files."""
    with scratch() as disk:
        subprocess.run(["tar", "cf", disk / "copy.tar", "-C", source, "."], check=True)
        subprocess.run(SYNC, check=True)
        return timed(["tar", "xf", disk / "copy.tar", "-C", disk], SYNC)


def large_tree(systems: Systems) -> Iterator[Row]:
    files = int(10000 * Effort.scale)
    for size, name in (1 << 10, "1 KiB"), (26 << 10, "26 KiB"):
        with systems.host() as host, scratch() as disk:
            runs = [partial(replace_all, host, disk / f"tree{n}", n, size) for n in (files // 10, files)]
            for create in runs:
                create()
            few, many, local = in_turn(*runs, partial(unpack_copy, disk / f"tree{files}"), rounds=3)
        what = f"`raftctl deploy` that replaces {files:,} files of {name}"
        yield Row(what, "ms", many["ms"], f"{files // 10:,} files", few["ms"], target=Target(most=12), compares_speed=False)
        yield Row(f"{what}, beside the local disk", "ms", many["ms"], f"`tar x` and `sync` on {file_system()}", local["ms"],
                  target=Target(most=3))
        yield Row(f"{what}: peak memory of `raftctl`", "MiB", many["mib"], f"{files // 10:,} files", few["mib"], target=Target(most=12),
                  compares_speed=False)
        yield Row(f"{what}: longest write of another client", "ms", many["waited"])
        if refused := sum(many["refused"].slices + few["refused"].slices):
            yield Row(f"{what}: failed writes of that client in all runs", "writes", refused)


PARTS = copy_tree, large_tree
