#!/usr/bin/env python3
"""Compares raftfs with etcd, and a mount with local FUSE. This is `make bench`.

Each measurement is repeated, for both systems in turn, and the table shows the medians. The machine should be idle.
Without arguments, this program writes the table into docs/performance.md and README.md, and draws docs/latency.svg.
With the single argument "etcd", it measures and replaces only the rows that compare with etcd.
With other arguments, or if a measurement fails, it only prints."""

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

ROUNDS, SECONDS, LISTED_KEYS = 3, 2, 50000
CLIENTS = (1, 16, 32, 64, 256)
# raftd raises its priority unless the user has chosen one, and etcd does not. So both, and their client, start with this one.
SAME_PRIORITY = ["nice", "-n", "1"]
FAILURES = (OSError, subprocess.CalledProcessError, harness.Failure)
problems, curves = [], {}


def connections(clients):
    return max(1, min(16, clients // 4))


def usage_of(processes):
    """Processor time in µs and resident memory in MiB, of all processes together."""
    stats = [Path(f"/proc/{p.pid}/stat").read_text().split() for p in processes]
    return (sum(int(s[13]) + int(s[14]) for s in stats) * 1e6 / os.sysconf("SC_CLK_TCK"),
            sum(int(s[23]) for s in stats) * os.sysconf("SC_PAGE_SIZE") / 2 ** 20)


class Servers:
    """Three servers of etcd's API: raftfs or etcd. The same Go programs measure both. `leader()` gives the leader's address."""

    def __init__(self, processes, leader):
        self.processes, self.leader = processes, leader
        wanted = int(subprocess.check_output([*SAME_PRIORITY, "nice"]))
        harness.equal({os.getpriority(os.PRIO_PROCESS, p.pid) for p in processes}, {wanted}, "the priorities of the servers")

    def run(self, source, *args):
        return result_of(*SAME_PRIORITY, compiled(HERE / source), "-pids", ",".join(str(p.pid) for p in self.processes), *args)

    def load(self, mode, size, clients, keys):
        return self.run("etcdload.go", "-endpoints", self.leader(), "-mode", mode, "-vsize", size, "-concurrency", clients,
                        "-clients", connections(clients), "-keys", keys, "-maxsec", SECONDS, "-total", 10 ** 9)

    def first_list(self, keys):
        """Only the first list counts, because raftfs keeps the sorted names for later ones."""
        return {name: first for name, [first] in self.run("etcdlist.go", "-endpoint", self.leader(), "-keys", keys, "-rounds", 1).items()}


class NoServers:
    def load(self, *_):
        return {}

    first_list = load


@contextmanager
def raftfs():
    with new_cluster(api=True, prefix=SAME_PRIORITY) as cluster:
        yield Servers(cluster.nodes.values(), lambda: f"127.0.0.1:{cluster.api_ports[cluster.wait_leader()]}")


@contextmanager
def own_protocol(seconds):
    """Gives a function put(clients, keys), which measures with `raftctl bench`. Only rows that compare raftfs with itself use it."""
    with new_cluster() as cluster:
        def put(clients, keys):
            result = result_of(harness.program("raftctl"), "--cluster", cluster.toml, "bench", "put", "--json", "--size", 16,
                               "--concurrency", clients, "--connections", connections(clients), "--keys", keys, "--seconds", seconds)
            return {"mib": usage_of(cluster.nodes.values())[1], **result}
        yield put


def etcd_leads(url):
    try:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return b"\netcd_server_is_leader 1" in direct.open(url + "/metrics", timeout=2).read()
    except OSError:
        return False


@contextmanager
def etcd():
    urls = [f"http://127.0.0.1:{port}" for port in harness.free_ports(6)]
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as top, ExitStack() as stack:
        servers = []
        for i, (client, peer) in enumerate(zip(urls[:3], urls[3:])):
            servers.append(harness.Proc("etcd", [
                *SAME_PRIORITY, "etcd", "--name", f"n{i}", "--data-dir", f"{top}/{i}",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--quota-backend-bytes", 8 << 30, "--logger=zap",
                "--log-level=error", "--initial-cluster", ",".join(f"n{k}={urls[3 + k]}" for k in range(3))], f"{top}/{i}.log"))
            stack.callback(servers[-1].kill)

        def leader():
            return harness.wait_for(lambda: next(filter(etcd_leads, urls[:3]), None), 20, "a leader of etcd", 0.1)
        leader()
        yield Servers(servers, leader)


@contextmanager
def if_possible(system):
    with ExitStack() as stack:
        try:
            started = stack.enter_context(system())
        except FAILURES as error:
            started = NoServers()
            problems.append(f"{system.__name__}: {error}")
        yield started


def in_turn(*measurements, rounds=None):
    """For each measurement, the medians of the numbers in its results."""
    runs = [[call() for call in measurements] for _ in range(rounds or ROUNDS)]
    return [{key: median(r[key] for r in results) for key, value in results[0].items() if not isinstance(value, str)}
            for results in zip(*runs)]


# Each part yields rows of the table. rival() starts the system that raftfs is compared with.

def small_puts(rival):
    with raftfs() as ours, rival() as theirs:
        for clients in CLIENTS:
            a, b = in_turn(*(partial(servers.load, "put", 16, clients, 1000) for servers in (ours, theirs)))
            yield Row(f"put 16 B, {clients} {'client' if clients == 1 else 'clients'}", "/s", a["ops_s"], "etcd", b.get("ops_s"),
                      headline=clients == CLIENTS[-1])
            for system, result in (("raftfs", a), ("etcd", b)):
                if result:
                    curves.setdefault(system, {})[clients] = result
    yield Row("put 16 B, 256 clients: processor time of all nodes for one put", "µs", a["srv_cpu_us_op"], "etcd", b.get("srv_cpu_us_op"),
              headline=True)


def load_in_turn(rival, *args):
    with raftfs() as ours, rival() as theirs:
        return in_turn(partial(ours.load, *args), partial(theirs.load, *args))


def large_puts(rival):
    for name, *args in ("put 1 KiB, 64 clients", 1024, 64, 1000), ("put 64 KiB, 16 clients, 200 keys", 65536, 16, 200):
        a, b = load_in_turn(rival, "put", *args)
        yield Row(name, "/s", a["ops_s"], "etcd", b.get("ops_s"))


def gets(rival):
    name = "linearizable get 16 B, 256 clients"
    a, b = load_in_turn(rival, "get-linearizable", 16, 256, 1000)
    yield Row(name, "/s", a["ops_s"], "etcd", b.get("ops_s"), headline=True)
    yield Row(f"{name}: processor time of all nodes for one get", "µs", a["srv_cpu_us_op"], "etcd", b.get("srv_cpu_us_op"))


def paged_list(rival):
    def first_list(system):
        with system() as servers:
            return servers.first_list(LISTED_KEYS)
    a, b = in_turn(partial(first_list, raftfs), partial(first_list, rival))
    yield Row(f"list {LISTED_KEYS:,} keys of 256 B in pages of 500", "ms", a["ms"], "etcd", b.get("ms"), headline=True)


def slow_puts(_):
    """A percentile needs longer runs than a rate. These also include flushes and the deletion of old log files."""
    with own_protocol(8) as put:
        result, = in_turn(partial(put, 32, 1000))
    yield Row("put 16 B, 32 clients: 99th percentile", "µs", result["p99_us"], "median", result["p50_us"])


def many_keys(_):
    def put(keys, seconds):
        with own_protocol(seconds) as load:
            return load(256, keys)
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


WITH_ETCD = small_puts, large_puts, gets, paged_list
PARTS = {part.__name__: part for part in (mount_and_local_fuse, mount_and_disk, many_holders, *WITH_ETCD, slow_puts, many_keys)}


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
                runs[i].append(list(PARTS[name](partial(nullcontext, NoServers()))))
        for old_runs, new_runs in zip(zip(*runs[0]), zip(*runs[1])):
            print(report.change(old_runs, new_runs), flush=True)


def main():
    global ROUNDS, SECONDS, LISTED_KEYS
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", metavar="PART", nargs="*", help="measure only these: etcd, " + ", ".join(PARTS))
    parser.add_argument("--quick", action="store_true", help="very short runs, which show only that the measurements work")
    parser.add_argument("--against", metavar="DIR", type=Path, help="compare the programs in bin/ (or RAFTFS_BIN) with those in DIR")
    parser.add_argument("--repeats", metavar="N", type=int, default=2, help="with --against: how often each build runs each part (2)")
    args = parser.parse_args()
    names = [part.__name__ for part in WITH_ETCD] if args.parts == ["etcd"] else args.parts or PARTS
    if args.quick:
        ROUNDS, SECONDS, LISTED_KEYS = 1, 0.2, 2000
    if unknown := set(names) - set(PARTS):
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    if args.against:
        compare_builds(names, args.against.resolve(), args.repeats)
        return 0
    rows = measure_parts(names)
    if problems:
        print("".join(f"Not measured: {problem}\n" for problem in sorted(set(problems))) + "The documentation was not changed.")
    elif args.parts in ([], ["etcd"]) and not args.quick:
        report.write_pages(harness.TREE, rows, only_etcd=bool(args.parts))
        (harness.TREE / "docs/latency.svg").write_text(plot.svg(curves))
        print("The table is in docs/performance.md")
    return 0 if rows else 1


if __name__ == "__main__":
    sys.exit(main())
