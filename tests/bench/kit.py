"""What the benchmarks in this folder share: clusters, and the programs that generate load."""

import json
import os
import select
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

from slices import load

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e/lib"))
import harness  # noqa: E402
from hosts import OPEN_TOML, bootstrap  # noqa: E402

BUILD = harness.TREE / "build/bench"
FAILURES = (OSError, subprocess.CalledProcessError, harness.Failure)


def usage_of(processes):
    """Processor time in µs and resident memory in MiB, of all processes together."""
    stats = [Path(f"/proc/{p.pid}/stat").read_text().split() for p in processes]
    return (sum(int(s[13]) + int(s[14]) for s in stats) * 1e6 / os.sysconf("SC_CLK_TCK"),
            sum(int(s[23]) for s in stats) * os.sysconf("SC_PAGE_SIZE") / 2 ** 20)


def result_of(*argv, cwd=None):
    """Run a program, and return the first JSON object that it prints."""
    return json.JSONDecoder().raw_decode(subprocess.check_output(list(map(str, argv)), text=True, cwd=cwd))[0]


def compiled(source):
    program = BUILD / source.stem
    BUILD.mkdir(parents=True, exist_ok=True)
    if not program.exists() or program.stat().st_mtime < source.stat().st_mtime:
        go = ["env", "GO111MODULE=off", "GOPATH=/usr/share/gocode", "go", "build", "-o", program, source]
        c = ["cc", "-O2", "-pthread", "-o", program, source]
        subprocess.run(go if source.suffix == ".go" else c, check=True)
    return program


def fsbench(directory, workload, threads=1, depth=3, seconds=None, prefix=(), read_only=None):
    """A load for loads_in_turn(). Each path is relative to `directory` and has `depth` parts.

    A slice is much longer than one operation, which takes 10 ms with 64 writers. `prefix`: the command that starts the program.
    `read_only`: another mount of `directory`, through which the load reads."""
    return load(*prefix, "env", "-C", directory, compiled(HERE / "fsbench.c"), "-T", "-d", ".", "-D", depth, "-w", workload, "-t", threads,
                "-s", seconds or (0.05 if threads <= 16 else 0.2), "-n", 5000000, *(["-r", read_only] if read_only else []))


def write_large_file(directory, mib):
    return result_of(compiled(HERE / "fsbench.c"), "-d", directory, "-w", "seq", "-m", mib)


def bare_commit(directory, size=128, count=150):
    """Three small programs send `size` bytes to each other, and sync them to a majority of the disks."""
    return result_of(compiled(HERE / "tcpbench.c"), "raft", directory, size, 1, count, "append")


def bare_fanout(processes):
    """A small program sends a message to each of many sleeping processes, and waits for their answers."""
    return result_of(compiled(HERE / "tcpbench.c"), "fanout", processes, 21)


def seconds_of(call):
    begin = time.monotonic()
    call()
    return time.monotonic() - begin


@contextmanager
def caching_clients(cluster, count, file):
    """Gives a function that lets `count` clients in one process cache the file (holders.c)."""
    program = harness.TREE / os.environ.get("B", "build/release") / "holders"
    with subprocess.Popen([program, cluster.toml, str(count), str(file.stat().st_ino)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as p:
        def cache():
            p.stdin.write(b"\n")
            harness.check(select.select([p.stdout], [], [], 30)[0] and p.stdout.readline(), "the clients have not cached the file")
        yield cache


@contextmanager
def new_cluster(api=False, prefix=(), tls=False, hosts=None):
    """Three nodes with the default settings. `api`: with `api_ports` for etcd's API. `prefix`: the command that starts each node.

    With `hosts` (hosts.py), each program runs on its own host, as in a HostCluster."""
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
        cluster = harness.Cluster(directory, name="bench", start=False)
        if hosts:
            cluster.host = hosts.address
        text = harness.cluster_toml("bench", cluster.ports, raft=[""], host=cluster.host)
        cluster.api_ports = dict(zip(cluster.ids, harness.free_ports(3))) if api else {}
        for id, port in cluster.api_ports.items():
            text = text.replace(f"\nid = {id}\n", f"\nid = {id}\napi_port = {port}\n")
        cluster.toml.write_text(text)
        if tls:
            cluster.certify()
        # --against can name a build of 1.x, which needs neither of these steps and knows neither.
        if hosts and "--bootstrap" in subprocess.check_output([harness.program("raftd"), "--help"], text=True):
            cluster.toml.write_text(text + OPEN_TOML)
            for id in cluster.ids:
                bootstrap(cluster.toml, id)
        cluster.inside = lambda name: [*(hosts.inside(name) if hosts else ()), *prefix]
        try:
            cluster.start()
            cluster.wait_ready()
            yield cluster
        finally:
            for mount in cluster.mounts.values():
                mount.kill()
            cluster.kill(*cluster.running())
