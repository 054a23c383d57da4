#!/usr/bin/env python3
"""What leases gain and cost: a mount beside local FUSE, a bare replicated commit, and mounts without a cache.

usage: tests/bench/leases.py [PART…]      parts: speed contention holders frozen

Needs the programs in bin/, fsbench.c and tcpbench.c in $BENCH_SRC, and an idle machine. Prints rows for docs/results.md."""

import json
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from harness import TREE, Cluster, detach  # noqa: E402
from test_leases import freeze, wait_cached  # noqa: E402

SOURCES = Path(os.environ.get("BENCH_SRC", TREE / "../shared/bench"))
ROUNDS = 5


def row(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def compare(name, ours, theirs, unit):
    """Call both functions in turn, and print their medians."""
    a, b = (median(column) for column in zip(*((ours(), theirs()) for _ in range(ROUNDS))))
    row(name, f"{a:,.0f} {unit}", f"{b:,.0f} {unit}", f"{a / b:.2f}")


def seconds_of(call):
    begin = time.monotonic()
    call()
    return time.monotonic() - begin


def speed(cluster):
    top, mount = cluster.directory, cluster.mount("speed").path
    for source in (SOURCES / "fsbench.c", SOURCES / "tcpbench.c", Path("/usr/share/doc/libfuse3-dev/examples/passthrough_ll.c")):
        subprocess.run(["cc", "-O2", "-pthread", "-I/usr/include/fuse3", "-o", top / source.stem, source, "-lfuse3"], check=True)

    def result(field, *argv):
        return lambda: json.loads(subprocess.check_output(list(map(str, argv))).splitlines()[-1])[field]

    def bench(field, where, workload, threads=1):
        return result(field, top / "fsbench", "-d", where, "-w", workload, "-t", threads, "-s", 0.7, "-n", 200000)
    (top / "disk").mkdir()
    try:
        for mode in ("never", "always"):
            (top / mode).mkdir()
            subprocess.run([top / "passthrough_ll", "-o", f"source={top / 'disk'},cache={mode},flock", top / mode], check=True)
        local, commit = top / "never", result("p50_us", top / "tcpbench", "raft", top / "disk", 128, 1, 2000, "append")
        for w in ("stat", "read"):
            compare(f"{w}, one thread; local FUSE", bench("p50_us", mount, w), bench("p50_us", local, w), "µs")
            compare(f"{w}, 16 threads; local FUSE", bench("ops_s", mount, w, 16), bench("ops_s", local, w, 16), "/s")
        for w in ("overwrite", "create"):
            compare(f"{w}; a bare replicated commit", bench("p50_us", mount, w), commit, "µs")
        compare("flock and unlock; local FUSE", bench("ops_s", mount, "flock"), bench("ops_s", local, "flock"), "/s")
        compare("stat; the kernel's cache", bench("p50_us", mount, "stat"), bench("p50_us", top / "always", "stat"), "µs")
    finally:
        detach(top / "never")
        detach(top / "always")


def read_and_overwrite(directory):
    end, done = time.monotonic() + 1, 0
    while time.monotonic() < end:
        path = directory / f"hot{random.randrange(4)}"
        path.write_bytes(b"x" * 100) if random.randrange(2) else path.read_bytes()
        done += 1
    return done


def contention(cluster):
    on, off = ([cluster.mount(f"{size}{i}", f"cache={size}").path for i in range(2)] for size in ("64M", "off"))
    for i in range(4):
        (off[0] / f"hot{i}").touch()
    with multiprocessing.Pool(16) as pool:
        compare("16 processes on two mounts share 4 files; `cache=off`", lambda: sum(pool.map(read_and_overwrite, on * 8, 1)),
                lambda: sum(pool.map(read_and_overwrite, off * 8, 1)), "/s")


def holders(cluster):
    writer, readers = cluster.mount("writer"), [cluster.mount(f"reader{i}") for i in range(200)]

    def write(name, cached_by):
        for mount in cached_by[:1]:
            wait_cached(mount, (mount / name).read_bytes)
        for mount in cached_by:
            (mount / name).read_bytes()
        return 1e6 * seconds_of(lambda: (writer / name).write_text("x"))
    write("popular", [])
    compare("a write that 200 mounts have cached; that none has", lambda: write("popular", readers), lambda: write("other", []), "µs")
    for mount in readers:
        mount.proc.signal(signal.SIGTERM)


def frozen(cluster):
    victim, writer = cluster.mount("victim"), cluster.mount("other")
    waits = []
    for _ in range(ROUNDS):
        (victim / "cached").write_text("x")
        (writer / "uncached").write_text("x")
        wait_cached(victim, (victim / "cached").read_bytes)
        freeze(victim)
        waits.append([seconds_of(lambda: (writer / name).write_text("y")) for name in ("uncached", "cached", "cached")])
        victim.proc.signal(signal.SIGCONT)
    row("longest write beside a frozen mount: another file, its cached file, that file again",
        *(f"{max(column) * 1000:.0f} ms" for column in zip(*waits)))


def main():
    for part in sys.argv[1:] or ("speed", "contention", "holders", "frozen"):
        with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
            cluster = Cluster(Path(directory), name="bench")
            try:
                globals()[part](cluster)
            finally:
                for mount in cluster.mounts.values():
                    mount.kill()
                cluster.kill(*cluster.running())


if __name__ == "__main__":
    main()
