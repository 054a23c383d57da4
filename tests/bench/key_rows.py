"""The rows of the table that measure the nodes without a mount: through etcd's API beside etcd, and through raftfs's own protocol."""

import os
import subprocess
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import history
from kit import HERE, Effort, compiled, harness, in_turn, new_cluster, result_of, usage_of
from report import Row, Target

SECONDS, NEW_CLUSTER_SECONDS, LISTED_KEYS = 2, 8, 50000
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

    def run(self, source, *args):
        return result_of(*SAME_PRIORITY, compiled(HERE / source), "-pids", ",".join(str(p.pid) for p in self.processes), *args)

    def load(self, mode, size, clients, keys, seconds=SECONDS, links=None):
        """`written` is what a node has written to its disk for each byte of the values."""
        before = self.written_bytes()
        result = self.run("etcdload.go", "-endpoints", self.leader(), "-mode", mode, "-vsize", size, "-concurrency", clients,
                          "-clients", links or connections(clients), "-keys", keys, "-maxsec", seconds * Effort.scale, "-total", 10 ** 9)
        return {**result, "written": (self.written_bytes() - before) / (result["ops_s"] * seconds * Effort.scale * size)}

    def written_bytes(self):
        return max(int(Path(f"/proc/{p.pid}/io").read_text().split("\nwrite_bytes:")[1].split()[0]) for p in self.processes)

    def first_list(self, keys):
        """Only the first list counts, because raftfs keeps the sorted names for later ones."""
        return {name: first for name, [first] in self.run("etcdlist.go", "-endpoint", self.leader(), "-keys", keys, "-rounds", 1).items()}


class NoServers:
    def load(self, *_):
        return {}

    first_list = load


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


@contextmanager
def own_protocol(seconds):
    """Gives a function put(clients, keys), which measures with `raftctl bench`. Only rows that compare raftfs with itself use it."""
    with new_cluster() as cluster:
        def put(clients, keys):
            result = result_of(harness.program("raftctl"), "--cluster", cluster.toml, "bench", "put", "--json", "--size", 16,
                               "--concurrency", clients, "--connections", connections(clients), "--keys", keys, "--seconds", seconds)
            return {"mib": usage_of(cluster.nodes.values())[1], **result}
        yield put


def small_puts(systems):
    with raftfs() as ours, etcd(systems) as theirs:
        for clients in CLIENTS:
            a, b = in_turn(*(partial(servers.load, "put", 16, clients, 1000) for servers in (ours, theirs)))
            yield Row(f"put 16 B, {clients} {'client' if clients == 1 else 'clients'}", "/s", a["ops_s"], "etcd", b.get("ops_s"),
                      headline=clients == CLIENTS[-1])
            for system, result in (("raftfs", a), ("etcd", b)):
                if result:
                    curves.setdefault(system, {})[clients] = result
    yield Row("put 16 B, 256 clients: processor time of all nodes for one put", "µs", a["srv_cpu_us_op"], "etcd", b.get("srv_cpu_us_op"),
              headline=True)


def load_in_turn(systems, *args):
    with raftfs() as ours, etcd(systems) as theirs:
        return in_turn(partial(ours.load, *args), partial(theirs.load, *args))


def large_puts(systems):
    a, b = load_in_turn(systems, "put", 1024, 64, 1000)
    yield Row("put 1 KiB, 64 clients", "/s", a["ops_s"], "etcd", b.get("ops_s"))


def load_new(system, *args):
    with system() as servers:
        return servers.load(*args)


def puts_with_history(systems):
    """Each run has a new cluster, so it includes the first points of the history, and the flushes of new records."""
    for name, least, *args in (("16 B, 1,000 keys, 256 clients", 3.0, "put", 16, 256, 1000),
                               ("16 B to new keys, 256 clients", 2.5, "put-fresh", 16, 256, 1),
                               ("4 KiB, 5,000 keys, 64 clients", 2.5, "put", 4096, 64, 5000),
                               ("64 KiB, 200 keys, 16 clients", 2.0, "put", 65536, 16, 200)):
        a, off, b = in_turn(*(partial(load_new, system, *args, NEW_CLUSTER_SECONDS, 16)
                              for system in (raftfs, partial(raftfs, has_history=False), partial(etcd, systems))))
        yield Row(f"put {name}, new cluster", "/s", a["ops_s"], "etcd", b.get("ops_s"), target=Target(least=least))
        yield Row(f"put {name}, with the history", "/s", a["ops_s"], "without", off["ops_s"], ratio_only=True, target=Target(least=0.9))
    yield Row("put 64 KiB: what a node writes to its disk for each", "KiB", 64 * a["written"], "the value", 64, target=Target(most=2.5))


def gets(systems):
    name = "linearizable get 16 B, 256 clients"
    a, b = load_in_turn(systems, "get-linearizable", 16, 256, 1000)
    yield Row(name, "/s", a["ops_s"], "etcd", b.get("ops_s"), headline=True)
    yield Row(f"{name}: processor time of all nodes for one get", "µs", a["srv_cpu_us_op"], "etcd", b.get("srv_cpu_us_op"))


def paged_list(systems):
    keys = int(LISTED_KEYS * Effort.scale)

    def first_list(system):
        with system() as servers:
            return servers.first_list(keys)
    a, b = in_turn(partial(first_list, raftfs), partial(first_list, partial(etcd, systems)))
    yield Row(f"list {keys:,} keys of 256 B in pages of 500", "ms", a["ms"], "etcd", b.get("ms"), headline=True)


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


def fresh_keys(_):
    yield from history.fresh()


WITH_ETCD = small_puts, large_puts, puts_with_history, gets, paged_list
PARTS = *WITH_ETCD, slow_puts, many_keys, fresh_keys
