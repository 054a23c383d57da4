"""The rows of the table that measure the nodes without a mount, through etcd's API."""

import os
import subprocess
from contextlib import contextmanager, nullcontext

from kit import HERE, compiled, harness, new_cluster, result_of
from report import Row, Target
from slices import Effort, Figure, figures, load, loads_in_turn, one_round
from systems import with_version

SLICE_SECONDS, LISTED_KEYS, MANY_KEYS = 0.2, 50000, 300000
CLIENTS = (1, 16, 32, 64, 256)
# raftd raises its priority unless the user has chosen one, and etcd does not. So both, and their client, start with this one.
SAME_PRIORITY = ["nice", "-n", "1"]
curves = {}


def connections(clients):
    return max(1, min(16, clients // 4))


class Servers:
    """Three servers of etcd's API: raftfs or etcd. The same Go programs measure both. `leader()` gives the leader's address."""

    def __init__(self, processes, leader):
        self.processes, self.leader = processes, leader
        wanted = int(subprocess.check_output([*SAME_PRIORITY, "nice"]))
        harness.equal({os.getpriority(os.PRIO_PROCESS, p.pid) for p in processes}, {wanted}, "the priorities of the servers")

    def command(self, source, *args):
        return *SAME_PRIORITY, compiled(HERE / source), "-pids", ",".join(str(p.pid) for p in self.processes), *args

    def load(self, mode, size, clients, keys, links=None, preload=False):
        """A load for loads_in_turn()."""
        return load(*self.command("etcdload.go", "-endpoints", self.leader(), "-mode", mode, "-vsize", size, "-concurrency", clients,
                                  "-clients", links or connections(clients), "-keys", keys, "-slice", SLICE_SECONDS, f"-preload={preload}"))

    def lister(self, keys):
        """Puts the keys, and returns a function that lists them."""
        command = self.command("etcdlist.go", "-endpoint", self.leader(), "-keys", keys)
        result_of(*command, "-rounds", 0)
        return lambda: {name: only for name, [only] in result_of(*command, "-preload=false", "-rounds", 1).items()}


class NoServers:
    def load(self, *_, **__):
        return None

    def lister(self, _):
        return dict


@contextmanager
def raftfs(has_history=True):
    with new_cluster(api=True, prefix=SAME_PRIORITY) as cluster:
        if not has_history:
            cluster.ctl("history", "off", "--yes")
        yield Servers(cluster.nodes.values(), lambda: f"127.0.0.1:{cluster.api_ports[cluster.wait_leader()]}")


@contextmanager
def etcd(systems):
    with systems.etcd(SAME_PRIORITY) as started:
        yield Servers(started.processes, started.leader) if started else NoServers()


def processor_time(result):
    """For one request, in the whole run. A slice would not show the flushes and compactions that it causes later."""
    return Figure([result["total_srv_cpu_us_op"]]) if result else None


def rate_beside_etcd(name, a, b, headline=False):
    return Row(name, "/s", a["ops_s"], with_version("etcd"), b.get("ops_s"), headline=headline)


def small_puts(systems):
    with raftfs() as ours, etcd(systems) as theirs:
        for clients in CLIENTS:
            a, b = loads_in_turn(*(servers.load("put", 16, clients, 1000) for servers in (ours, theirs)), rounds=10)
            yield rate_beside_etcd(f"put 16 B, {clients} {'client' if clients == 1 else 'clients'}", a, b, headline=clients == CLIENTS[-1])
            for system, result in (("raftfs", a), (with_version("etcd"), b)):
                if result:
                    curves.setdefault(system, {})[clients] = {key: result[f"total_{key}"] for key in ("ops_s", "p50_us", "p99_us")}


def beside_etcd(systems, *args, **options):
    with raftfs() as ours, etcd(systems) as theirs:
        return loads_in_turn(ours.load(*args, **options), theirs.load(*args, **options), rounds=10)


def large_puts(systems):
    yield rate_beside_etcd("put 1 KiB, 64 clients", *beside_etcd(systems, "put", 1024, 64, 1000))


def puts_with_history(systems):
    """Each row has new clusters, so it includes the first points of the history, and the flushes of new records."""
    for name, most, *args in (("16 B, 1,000 keys, 256 clients", 0.25, "put", 16, 256, 1000),
                              ("16 B to new keys, 256 clients", 0.33, "put-fresh", 16, 256, 1),
                              ("4 KiB, 5,000 keys, 64 clients", 0.33, "put", 4096, 64, 5000),
                              ("64 KiB, 200 keys, 16 clients", 0.45, "put", 65536, 16, 200)):
        with raftfs() as ours, raftfs(has_history=False) if systems.rivals else nullcontext(NoServers()) as plain, etcd(systems) as theirs:
            a, off, b = loads_in_turn(*(servers.load(*args, links=16) for servers in (ours, plain, theirs)), rounds=30)
        time = processor_time(a)
        yield Row(f"put {name}: processor time", "µs", time, with_version("etcd"), processor_time(b),
                  target=Target(most=most))
        if off:
            yield Row(f"put {name}: cost of the history", "µs", time, "without", processor_time(off), compares_speed=False)
    yield Row("put 64 KiB: what a node writes to its disk for each", "KiB", a["total_srv_written_op"] / 3 / 1024, "the value", 64,
              target=Target(most=2.5), compares_speed=False)


def gets(systems):
    name = "linearizable get 16 B, 256 clients"
    a, b = beside_etcd(systems, "get-linearizable", 16, 256, 1000, preload=True)
    yield rate_beside_etcd(name, a, b)
    yield Row(f"{name}: processor time", "µs", processor_time(a), with_version("etcd"), processor_time(b))


def paged_list(systems):
    """Only the first list of a cluster counts, because raftfs keeps the sorted names for later ones."""
    keys, rounds = int(LISTED_KEYS * Effort.scale), []
    for _ in Effort.range(3):
        with raftfs() as ours, etcd(systems) as theirs:
            rounds.append(one_round(ours.lister(keys), theirs.lister(keys)))
    a, b = map(figures, zip(*rounds))
    yield Row(f"list {keys:,} keys of 256 B in pages of 500", "ms", a["ms"], with_version("etcd"), b.get("ms"))


def slow_puts(_):
    """The percentile is that of all slices together, so it includes flushes and the deletion of old log files."""
    with raftfs() as ours:
        a, = loads_in_turn(ours.load("put", 16, 32, 1000), rounds=40)
    yield Row("put 16 B, 32 clients: 99th percentile", "µs", a["total_p99_us"], "median", a["total_p50_us"], compares_speed=False)


def many_keys(_):
    keys = int(MANY_KEYS * Effort.scale)
    with raftfs() as large, raftfs(has_history=False) as plain, raftfs() as small:
        many, off, few = loads_in_turn(*(servers.load("put", 16, 256, n, preload=True)
                                         for servers, n in ((large, keys), (plain, keys), (small, 1000))), rounds=30)
    time = processor_time(many)
    yield Row(f"{keys:,} keys: processor time for a put", "µs", time, "1,000 keys", processor_time(few), compares_speed=False)
    yield Row(f"{keys:,} keys: cost of the history", "µs", time, "without", processor_time(off), compares_speed=False)
    yield Row(f"{keys:,} keys: memory of all three nodes", "MiB", max(many["srv_rss_kib"].slices) / 1024)


WITH_ETCD = small_puts, large_puts, puts_with_history, gets, paged_list
PARTS = *WITH_ETCD, slow_puts, many_keys
