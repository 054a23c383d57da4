#!/usr/bin/env python3
"""Compares raftfs with etcd, and a mount with local FUSE. This is `make bench`.

Each measurement is repeated, for both systems in turn, and the table shows the medians. The machine should be idle.
Without arguments, this program writes the table into docs/performance.md and README.md, and draws docs/latency.svg.
With arguments, or if a measurement fails, it only prints."""

import argparse
import os
import subprocess
import sys
import tempfile
import urllib.request
from contextlib import ExitStack, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from statistics import median

import plot
import report
from kit import HERE, bare_commit, caching_clients, compiled, fsbench, harness, local_fuse, new_cluster, result_of, seconds_of
from report import Row

ROUNDS, SECONDS = 3, 2
CLIENTS = (1, 16, 32, 64, 256)
FAILURES = (OSError, subprocess.CalledProcessError, harness.Failure)
problems, curves = [], {}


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


def nothing(*_):
    return {}


@contextmanager
def if_possible(system):
    with ExitStack() as stack:
        try:
            started = stack.enter_context(system())
        except FAILURES as error:
            started = nothing
            problems.append(f"{system.__name__}: {error}")
        yield started


def in_turn(*measurements, rounds=ROUNDS):
    """For each measurement, the medians of the numbers in its results."""
    runs = [[call() for call in measurements] for _ in range(rounds)]
    return [{key: median(r[key] for r in results) for key, value in results[0].items() if not isinstance(value, str)}
            for results in zip(*runs)]


# Each part yields rows of the table. rival() starts the system that raftfs is compared with.

def small_puts(rival):
    with raftfs() as ours, rival() as theirs:
        for clients in CLIENTS:
            a, b = in_turn(*(partial(load, "put", 16, clients, 1000) for load in (ours, theirs)))
            yield Row(f"put 16 B, {clients} {'client' if clients == 1 else 'clients'}", "/s", a["ops_s"], "etcd", b.get("ops_s"),
                      headline=clients == CLIENTS[-1])
            for system, result in (("raftfs", a), ("etcd", b)):
                if result:
                    curves.setdefault(system, {})[clients] = result
    yield Row("put 16 B, 256 clients: processor time of all nodes for one put", "µs", a["cpu_us"], "etcd", b.get("cpu_us"))


def slow_puts(_):
    """A percentile needs longer runs than a rate. These also include flushes and the deletion of old log files."""
    with raftfs(8) as load:
        result, = in_turn(partial(load, "put", 16, 32, 1000))
    yield Row("put 16 B, 32 clients: 99th percentile", "µs", result["p99_us"], "median", result["p50_us"])


def other_requests(rival):
    for name, workload, *args in (("put 1 KiB, 64 clients", "put", 1024, 64, 1000),
                                  ("put 64 KiB, 16 clients, 200 keys", "put", 65536, 16, 200),
                                  ("linearizable get 16 B, 256 clients", "get", 16, 256, 1000)):
        with raftfs() as ours, rival() as theirs:
            a, b = in_turn(partial(ours, workload, *args), partial(theirs, workload, *args))
        yield Row(name, "/s", a["ops_s"], "etcd", b.get("ops_s"), headline=workload == "get")


def many_keys(_):
    def put(keys, seconds):
        with raftfs(seconds) as load:
            return load("put", 16, 256, keys)
    many, few, many_long, few_long = in_turn(*(partial(put, keys, seconds) for seconds in (SECONDS, 12) for keys in (300000, 1000)))
    for how_long, a, b in ((f"{SECONDS} s", many, few), ("12 s, which includes compactions", many_long, few_long)):
        yield Row(f"300,000 keys: rate of puts for {how_long}", "/s", a["ops_s"], "1,000 keys", b["ops_s"], ratio_only=True)
    yield Row("300,000 keys: memory of all three nodes", "MiB", max(many["mib"], many_long["mib"]))


def mount_and_disk(_):
    with new_cluster() as cluster:
        mount, disk = cluster.mount().path, cluster.directory
        floor, *changes = in_turn(partial(bare_commit, disk), partial(fsbench, mount, "overwrite"), partial(fsbench, mount, "create"), rounds=7)
        for name, result in zip(("overwrite", "create"), changes):
            yield Row(f"mount: {name} a file of 100 B", "µs", result["p50_us"], "bare commit", floor["p50_us"], headline=name == "overwrite")
        yield Row("mount: flock and unlock, repeated on one host", "/s", in_turn(partial(fsbench, mount, "flock"))[0]["ops_s"])
        a, b = in_turn(partial(fsbench, mount, "seq"), partial(bare_commit, disk, 128 << 10, 512))
        yield Row("mount: write 64 MiB in pieces of 128 KiB", "MB/s", a["MB_s"], "bare commits", b["rounds_s"] * (128 << 10) / 1e6)


def many_holders(_):
    with new_cluster() as cluster:
        popular, other = (cluster.mount(name) / name for name in ("popular", "other"))
        popular.touch()
        other.touch()
        with caching_clients(cluster, 200, popular) as cache:
            def write(file):
                cache()
                return {"us": 1e6 * seconds_of(lambda: file.write_text("x"))}
            a, b = in_turn(partial(write, popular), partial(write, other), rounds=7)
        yield Row("mount: extra time to write a file that 200 clients in one process have cached", "µs", a["us"] - b["us"])


def mount_and_local_fuse(_):
    with new_cluster() as cluster, local_fuse() as local:
        both = cluster.mount().path, local
        for workload in ("stat", "read"):
            a, b = in_turn(*(partial(fsbench, where, workload) for where in both))
            yield Row(f"mount: {workload} a file, 1 thread", "µs", a["p50_us"], "local FUSE", b["p50_us"], headline=workload == "read")
            a, b = in_turn(*(partial(fsbench, where, workload, 16) for where in both), rounds=7)
            yield Row(f"mount: {workload} a file, 16 threads", "/s", a["ops_s"], "local FUSE", b["ops_s"])


PARTS = {part.__name__: part for part in (mount_and_local_fuse, mount_and_disk, many_holders, small_puts, slow_puts, other_requests, many_keys)}


def measure_parts(names):
    """Print the rows of these parts, and return them. A part that fails is added to `problems`."""
    rows = []
    for name in names:
        try:
            for row in PARTS[name](partial(if_possible, etcd)):
                rows.append(row)
                print(row.markdown(), flush=True)
        except FAILURES as error:
            problems.append(f"{name}: {error}")
    return rows


def compare_builds(names, old, repeats):
    """Run each part with the programs in `old` and with today's, without etcd. The two builds take turns to go first."""
    builds = old, harness.BIN
    print(report.line("", *map(str, builds), "the second is") + "\n|---|---|---|---|")
    for name in names:
        runs = [], []
        for repeat in range(repeats):
            for i in (1, 0) if repeat % 2 else (0, 1):
                harness.BIN = builds[i]
                runs[i].append(list(PARTS[name](partial(nullcontext, nothing))))
        for old_runs, new_runs in zip(zip(*runs[0]), zip(*runs[1])):
            print(report.change(old_runs, new_runs), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", metavar="PART", nargs="*", help="measure only these: " + ", ".join(PARTS))
    parser.add_argument("--against", metavar="DIR", type=Path, help="compare the programs in bin/ (or RAFTFS_BIN) with those in DIR")
    parser.add_argument("--repeats", metavar="N", type=int, default=2, help="with --against: how often each build runs each part (2)")
    args = parser.parse_args()
    if unknown := set(args.parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    if args.against:
        compare_builds(args.parts or PARTS, args.against.resolve(), args.repeats)
        return 0
    rows = measure_parts(args.parts or PARTS)
    if problems:
        print("".join(f"Not measured: {problem}\n" for problem in sorted(set(problems))) + "The documentation was not changed.")
    elif not args.parts:
        report.write_pages(harness.TREE, rows)
        (harness.TREE / "docs/latency.svg").write_text(plot.svg(curves))
        print("The table is in docs/performance.md")
    return 0 if rows else 1


if __name__ == "__main__":
    sys.exit(main())
