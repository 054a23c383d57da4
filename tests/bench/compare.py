#!/usr/bin/env python3
"""Compares raftfs with etcd, and a mount with local FUSE. This is `make bench`.

usage: tests/bench/compare.py [DIR]      writes README.md and latency.svg to DIR (default: docs/bench)

Each measurement is repeated, for both systems in turn, and the table shows the medians. The machine should be idle."""

import os
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from statistics import median

import plot
from kit import HERE, bare_commit, caching_clients, compiled, fsbench, harness, local_fuse, new_cluster, result_of, seconds_of

ROUNDS, SECONDS = 3, 2
CLIENTS = (1, 16, 32, 64, 256)
FAILURES = (OSError, subprocess.CalledProcessError, harness.Failure)
rows, problems, curves = [], [], {}


def connections(clients):
    return max(1, min(16, clients // 4))


def usage_of(processes):
    """Processor time in µs and resident memory in MiB, of all processes together."""
    stats = [Path(f"/proc/{p.pid}/stat").read_text().split() for p in processes]
    return (sum(int(s[13]) + int(s[14]) for s in stats) * 1e6 / os.sysconf("SC_CLK_TCK"),
            sum(int(s[23]) for s in stats) * os.sysconf("SC_PAGE_SIZE") / 2 ** 20)


def measure(servers, *argv):
    before, _ = usage_of(servers)
    result = result_of(*argv)
    after, mib = usage_of(servers)
    return {"cpu_us": (after - before) / result["ops"], "mib": mib, **result}


# Each of the two systems gives a function load(workload, size, clients, keys).

@contextmanager
def raftfs(seconds=SECONDS):
    with new_cluster() as cluster:
        yield lambda workload, size, clients, keys: measure(
            cluster.nodes.values(), harness.program("raftctl"), "--cluster", cluster.toml, "bench", workload, "--json", "--size", size,
            "--concurrency", clients, "--connections", connections(clients), "--keys", keys, "--seconds", seconds)


def etcd_leads(url):
    try:
        return b"\netcd_server_is_leader 1" in urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + "/metrics", timeout=2).read()
    except OSError:
        return False


@contextmanager
def etcd():
    generator, urls = compiled(HERE / "etcdload.go"), [f"http://127.0.0.1:{port}" for port in harness.free_ports(6)]
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as top, ExitStack() as stack:
        servers = []
        for i, (client, peer) in enumerate(zip(urls[:3], urls[3:])):
            servers.append(harness.Proc("etcd", [
                "etcd", "--name", f"n{i}", "--data-dir", f"{top}/{i}", "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--quota-backend-bytes", 8 << 30, "--logger=zap",
                "--log-level=error", "--initial-cluster", ",".join(f"n{k}={urls[3 + k]}" for k in range(3))], f"{top}/{i}.log"))
            stack.callback(servers[-1].kill)

        def leader():
            return harness.wait_for(lambda: next(filter(etcd_leads, urls[:3]), None), 20, "a leader of etcd", 0.1)
        yield lambda workload, size, clients, keys: measure(
            servers, generator, "-endpoints", leader(), "-mode", "put" if workload == "put" else "get-linearizable", "-vsize", size,
            "-concurrency", clients, "-clients", connections(clients), "-keys", keys, "-maxsec", SECONDS, "-total", 10 ** 9)


@contextmanager
def if_possible(system):
    with ExitStack() as stack:
        try:
            started = stack.enter_context(system())
        except FAILURES as error:
            started = lambda *_: {}  # noqa: E731
            problems.append(f"{system.__name__}: {error}")
        yield started


def in_turn(*measurements, rounds=ROUNDS):
    """For each measurement, the medians of the numbers in its results."""
    runs = [[call() for call in measurements] for _ in range(rounds)]
    return [{key: median(r[key] for r in results) for key, value in results[0].items() if not isinstance(value, str)}
            for results in zip(*runs)]


def add_row(name, unit, ours, other="", theirs=None, least=None, most=None):
    """The goal, `least` or `most`, is for the ratio. Without `other`, it is for `ours` itself."""
    value = ours if not other else theirs and ours / theirs
    goal = f"≥ {least}" if least else f"≤ {most}" if most else ""
    if goal and value:
        goal += ": reached" if (value >= least if least else value <= most) else ": **missed**"
    compared = f"{other}: {theirs:,.0f} {unit} | {value:.2f}" if theirs else f"{other and 'not measured'} |"
    rows.append(f"| {name} | {ours:,.0f} {unit} | {compared} | {goal} |")
    print(rows[-1], flush=True)


def small_puts():
    with raftfs() as ours, if_possible(etcd) as theirs:
        for clients in CLIENTS:
            a, b = in_turn(*(partial(load, "put", 16, clients, 1000) for load in (ours, theirs)))
            add_row(f"put 16 B, clients: {clients}", "/s", a["ops_s"], "etcd", b.get("ops_s"), least=4 if clients >= 64 else None)
            for system, result in (("raftfs", a), ("etcd", b)):
                if result:
                    curves.setdefault(system, {})[clients] = result
    add_row("processor time of all servers for a put, clients: 256", "µs", a["cpu_us"], "etcd", b.get("cpu_us"), most=0.2)


def slow_puts():
    """A percentile needs longer runs than a rate. These also include flushes and the deletion of old log files."""
    curve = curves.get("raftfs", {})
    harness.check(CLIENTS[-1] in curve, "the highest rate is not known")
    highest = curve[CLIENTS[-1]]["ops_s"]
    clients = min(curve, key=lambda n: abs(curve[n]["ops_s"] - highest / 2))
    with raftfs(8) as load:
        half, = in_turn(partial(load, "put", 16, clients, 1000))
    add_row(f"99th percentile at {half['ops_s'] / highest:.0%} of the highest rate", "µs", half["p99_us"], "median", half["p50_us"], most=3)


def other_requests():
    for name, goal, *args in (("linearizable get 16 B, clients: 256", 12, "get", 16, 256, 1000),
                              ("put 1 KiB, clients: 64", 4, "put", 1024, 64, 1000),
                              ("put 64 KiB, clients: 16, 200 keys", 2.5, "put", 65536, 16, 200)):
        with raftfs() as ours, if_possible(etcd) as theirs:
            a, b = in_turn(partial(ours, *args), partial(theirs, *args))
        add_row(name, "/s", a["ops_s"], "etcd", b.get("ops_s"), least=goal)


def many_keys():
    def put(keys, seconds):
        with raftfs(seconds) as load:
            return load("put", 16, 256, keys)
    many, few, many_long, few_long = in_turn(*(partial(put, keys, seconds) for seconds in (SECONDS, 12) for keys in (300000, 1000)))
    add_row("put with 300,000 keys", "/s", many["ops_s"], "1,000 keys", few["ops_s"], least=0.85)
    add_row("the same for 12 s, which includes compactions", "/s", many_long["ops_s"], "1,000 keys", few_long["ops_s"], least=0.85)
    add_row("memory of three nodes with 300,000 keys", "MiB", max(many["mib"], many_long["mib"]), most=300)


def mount_and_disk():
    with new_cluster() as cluster:
        mount, disk = cluster.mount().path, cluster.directory
        floor, *changes = in_turn(partial(bare_commit, disk), partial(fsbench, mount, "overwrite"), partial(fsbench, mount, "create"), rounds=7)
        for name, result, goal in zip(("overwrite", "create"), changes, (2, 3.3)):
            add_row(f"mount: {name} 100 B", "µs", result["p50_us"], "bare commit", floor["p50_us"], most=goal)
        add_row("mount: flock and unlock", "/s", in_turn(partial(fsbench, mount, "flock"))[0]["ops_s"], least=10000)
        a, b = in_turn(partial(fsbench, mount, "seq"), partial(bare_commit, disk, 128 << 10, 512))
        add_row("mount: write 64 MiB in pieces of 128 KiB, then fsync", "MB/s", a["MB_s"], least=150)
        add_row("the same", "MB/s", a["MB_s"], "bare commits of 128 KiB", b["rounds_s"] * (128 << 10) / 1e6)


def many_holders():
    with new_cluster() as cluster:
        popular, other = (cluster.mount(name) / name for name in ("popular", "other"))
        popular.touch()
        other.touch()
        with caching_clients(cluster, 200, popular) as cache:
            def write(file):
                cache()
                return {"us": 1e6 * seconds_of(lambda: file.write_text("x"))}
            a, b = in_turn(partial(write, popular), partial(write, other), rounds=7)
        add_row("mount: extra time to write a file that 200 clients in one process have cached", "µs", a["us"] - b["us"], most=5000)


def mount_and_local_fuse():
    with new_cluster() as cluster, local_fuse() as local:
        both = cluster.mount().path, local
        for workload in ("stat", "read"):
            a, b = in_turn(*(partial(fsbench, where, workload) for where in both))
            add_row(f"mount: {workload}, one thread", "µs", a["p50_us"], "local FUSE", b["p50_us"], most=1.2)
            a, b = in_turn(*(partial(fsbench, where, workload, 16) for where in both), rounds=7)
            add_row(f"mount: {workload}, 16 threads", "/s", a["ops_s"], "local FUSE", b["ops_s"], least=1.5)


def main():
    out = Path(sys.argv[1]) if sys.argv[1:] else harness.TREE / "docs/bench"
    for part in (mount_and_local_fuse, small_puts, slow_puts, other_requests, many_keys, mount_and_disk, many_holders):
        try:
            part()
        except FAILURES as error:
            problems.append(f"{part.__name__.replace('_', ' ')}: {error}")
    commit = subprocess.getoutput(f"git -C '{HERE}' rev-parse --short HEAD 2>/dev/null") or "unknown"
    missing = "".join(f"\nNot measured: {problem}\n" for problem in sorted(set(problems)))
    out.mkdir(parents=True, exist_ok=True)
    (out / "latency.svg").write_text(plot.svg(curves))
    (out / "README.md").write_text(
        f"# raftfs beside etcd and local FUSE\n\n`make bench` wrote this page on {time.strftime('%F')}, at commit {commit}, on {os.cpu_count()} cores.\n"
        f"Each number is the median of at least {ROUNDS} runs. [performance.md](../performance.md) explains the results.\n\n"
        "| | raftfs | compared with | ratio | goal |\n|---|---|---|---|---|\n" + "\n".join(rows) +
        "\n\n![latency against throughput](latency.svg)\n" + missing)
    print(f"{missing}\nThe table and the plot are in {out}")
    return 0 if rows else 1


if __name__ == "__main__":
    sys.exit(main())
