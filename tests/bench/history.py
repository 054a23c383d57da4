#!/usr/bin/env python3
"""Measures what the history costs. The machine should be idle.

puts   two clusters, with and without history, take turns for 130 s, so that the run includes two samples of all keys
mount  operations in a mount, with and without history
busy   one key is overwritten at full speed for five minutes, after a person has changed another one
space  the disk space of a node whose history is full, while 32 MiB of files are replaced again and again
search `log`, `diff` and `undo` of a small change, in a full history with 10,000 other commands and in an empty one; the two take turns"""

import argparse
import json
import os
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from kit import fsbench, harness, new_cluster, usage_of
from report import Row, Target
from slices import loads_in_turn

TURN_S = 0.1  # after a longer pause, the next changes of a key would count as those of a person


@contextmanager
def with_and_without() -> Iterator[tuple[harness.Cluster, harness.Cluster]]:
    with new_cluster() as keeping, new_cluster() as plain:
        plain.ctl("history", "off", "--yes")
        yield keeping, plain


@contextmanager
def putting(cluster: harness.Cluster, keys: int, seconds: int) -> Iterator[subprocess.Popen[bytes]]:
    argv = [harness.program("raftctl"), "--cluster", cluster.toml, "bench", "put", "--json", "--concurrency", 256, "--connections", 16,
            "--keys", keys, "--seconds", seconds]
    with subprocess.Popen(list(map(str, argv)), stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def rate_of(process: subprocess.Popen[bytes]) -> float:
    return float(json.loads(process.communicate()[0])["ops_s"])


def puts(seconds: int = 130) -> Iterator[Row]:
    """Each load is stopped for half of the time, so its rate counts twice."""
    with with_and_without() as clusters, ExitStack() as stack:
        loads = [stack.enter_context(putting(cluster, 1000, seconds)) for cluster in clusters]
        for turn in range(int(seconds / TURN_S)):
            loads[turn % 2].send_signal(signal.SIGSTOP)
            loads[1 - turn % 2].send_signal(signal.SIGCONT)
            time.sleep(TURN_S)
        for load in loads:
            load.send_signal(signal.SIGCONT)
        yield Row("put 16 B to 1,000 keys, 256 clients", "/s", 2 * rate_of(loads[0]), "without history", 2 * rate_of(loads[1]))


def mount() -> Iterator[Row]:
    with with_and_without() as clusters:
        mounts = [cluster.mount().path for cluster in clusters]
        for workload in ("stat", "read", "overwrite", "create"):
            a, b = loads_in_turn(*(fsbench(where, workload) for where in mounts))
            yield Row(f"mount: {workload} a file", "µs", a["p50_us"], "without history", b["p50_us"])


def disk_mib(cluster: harness.Cluster) -> float:
    """du(1) fails if a file vanishes, but still prints the sum."""
    return float(subprocess.run(["du", "-sk", cluster.data(1)], capture_output=True, check=False).stdout.split()[0]) / 1024


def busy(seconds: int = 300) -> Iterator[Row]:
    with new_cluster() as cluster:
        cluster.ctl("set", "conf", "before")
        cluster.ctl("set", "conf", "after")
        samples = []
        with putting(cluster, 1, seconds) as load:
            for _ in range(seconds):
                time.sleep(1)
                samples.append((disk_mib(cluster), usage_of([cluster.nodes[1]])[1]))
            yield Row("put 16 B to one key", "/s", rate_of(load))
        cluster.ctl("undo", "conf")
        harness.equal(cluster.ctl("get", "conf").stdout, b"before", "the value after the undo")
        for i, what in enumerate(("disk", "memory")):
            first, last = (max(sample[i] for sample in part) for part in (samples[:60], samples[-60:]))
            yield Row(f"a node's most {what} in the last minute", "MiB", last, "in the first minute", first, compares_speed=False)
        yield Row("the history afterwards", "B", json.loads(cluster.ctl("history", "--json").stdout)["bytes"])


def space(rounds: int = 40, files: int = 512, size: int = 64 << 10, settle_s: int = 60) -> Iterator[Row]:
    with new_cluster() as cluster, tempfile.TemporaryDirectory() as source:
        peak = 0.0
        for _ in range(rounds):
            for i in range(files):
                Path(source, str(i)).write_bytes(os.urandom(size))
            cluster.ctl("deploy", source, "app", "--force")
            peak = max(peak, disk_mib(cluster))
        yield Row("the history", "MiB", json.loads(cluster.ctl("history", "--json").stdout)["bytes"] / 2 ** 20)
        yield Row("a node's peak disk space", "MiB", peak)
        time.sleep(settle_s)
        yield Row(f"a node's disk space {settle_s} s after the last change", "MiB", disk_mib(cluster))


def fill_history(cluster: harness.Cluster, commands: int) -> None:
    """Scripts of 20 commands each change files in their own directories. The limit then makes the history full."""
    top = cluster.mount().path
    for job in range(commands // 20):
        script = f"mkdir -p other/{job}; cd other/{job}; for i in $(seq 19); do echo $i > file; done"
        subprocess.run(["sh", "-ec", script], cwd=top, check=True, start_new_session=True)
    cluster.ctl("history", "set", "--yes", "--bytes", json.loads(cluster.ctl("history", "--json").stdout)["bytes"])


def ms_of(cluster: harness.Cluster, line: str) -> float:
    argv = [harness.program("raftctl"), "--cluster", cluster.toml, *line.split()]
    began = time.perf_counter()
    subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, check=True)
    return (time.perf_counter() - began) * 1000


def search(commands: int = 10000, turns: int = 15) -> Iterator[Row]:
    with new_cluster() as full, new_cluster() as empty:
        for key in "older", "newer":
            for cluster in full, empty:
                cluster.ctl("set", f"{key}/conf", "good")
                cluster.ctl("snapshot", "create", key)
                cluster.ctl("set", f"{key}/conf", "bad")
            if key == "older":
                fill_history(full, commands)
        forms = "log KEY", "log KEY/conf", "diff KEY", "diff KEY --from KEY", "undo KEY --dry-run", "undo KEY/conf --dry-run"
        for line in [form.replace("KEY", key) for key in ("older", "newer") for form in forms] + ["log -n1", "undo older"]:
            ours, theirs = map(statistics.median, zip(*((ms_of(full, line), ms_of(empty, line)) for _ in range(turns))))
            yield Row(f"`raftctl {line}`", "ms", ours, "empty history", theirs, target=Target(most=3), compares_speed=False)


def main() -> None:
    parts: dict[str, Callable[[], Iterator[Row]]] = {"puts": puts, "mount": mount, "busy": busy, "space": space, "search": search}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=parts)
    for row in parts[parser.parse_args().part]():
        print(row.markdown(), row.verdict().split()[0] if row.target else "", flush=True)


if __name__ == "__main__":
    main()
