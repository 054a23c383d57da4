"""The part "fleets" of scale.py: what many mounts cost the leader. One program (holders.c) simulates all of them.

Each client has TLS, a cache lease and a saved copy. One process could not fetch thousands of copies of all files,
so the copies are of a small directory. Their watches still get all changes."""

import os
import select
import subprocess
import tempfile
import time
from contextlib import contextmanager
from itertools import zip_longest
from statistics import median

import kit  # noqa: F401  (finds the modules of tests/e2e/lib)
import report
from harness import TREE, check, wait_for
from managed import ManagedCluster
from probes import QUIET_S, Node, leader_among, ms_of, nodes_of

SIZES = [1000, 3000]  # with 5,000, the clients and the nodes together would need more than two cores
CACHED = 5000  # files in each cache, in the smallest fleet; larger fleets cache far fewer, so that one thread can simulate them
FILES_PER_DIRECTORY = 1000
POWER_CUT_MAX = 1000  # one thread cannot make the handshakes of more clients in time
SETTLE_S = 12  # until each client has noticed that the leader has many clients, and has switched to a follower


class Holders:
    """Many clients in one process (holders.c)."""

    def __init__(self, process):
        self.process = process
        self.lost_sessions = self.misses = 0

    def run(self, command=""):
        self.process.stdin.write(command.encode() + b"\n")
        line = select.select([self.process.stdout], [], [], 900)[0] and self.process.stdout.readline()
        check(line, "the clients do not finish")
        self.lost_sessions, self.misses = map(int, line.split())

    def cache(self):
        self.run()

    def walk(self, sizes):
        """Read all files of these directories. Returns the number of reads that the caches could not serve."""
        before = self.misses
        for path, size in sizes.items():
            self.run(f"walk {path.stat().st_ino} {size}")
        return self.misses - before


@contextmanager
def holders_of(host, count, file):
    certificate = host.directory / "holders"
    host.ctl("cert", "create", "holders", "--out", certificate)
    with open(host.directory / "holders.log", "w") as log, tempfile.TemporaryDirectory(dir="/dev/shm") as saved:  # as if on many disks
        argv = ["nice", "-n", -10, TREE / os.environ.get("B", "build/release") / "holders",  # the priority of the nodes
                certificate / "cluster.toml", count, file.stat().st_ino, saved]
        with subprocess.Popen(list(map(str, argv)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0) as process:
            try:
                yield Holders(process)
            finally:
                process.kill()


def create_files(host, count):
    """Returns the number of files in each new directory."""
    sizes = {host / f"conf/{first}": min(FILES_PER_DIRECTORY, count - first) for first in range(0, count, FILES_PER_DIRECTORY)}
    for directory, size in sizes.items():
        host.ctl("txn", "-", data="".join(f"set conf/{directory.name}/{i} {i:0100}\n" for i in range(size)).encode())
    return sizes


def idle_percent(nodes):
    """The share of one core that each node uses, as the median of nine seconds."""
    def one_second():
        before = [node.processor_ms() for node in nodes]
        took_ms = ms_of(time.sleep, 1)
        return [100 * (node.processor_ms() - ms) / took_ms for node, ms in zip(nodes, before)]
    return [median(shares) for shares in zip(*(one_second() for _ in range(9)))]


def write_ms(file, holders):
    time.sleep(QUIET_S)
    holders.cache()
    return ms_of(file.write_text, "x")


def term_of(host):
    return wait_for(lambda: nodes_of(host)[host.id].get("term"), 300, "a status", every=1)


def measure_election(hosts, holders):
    term, lost, begin = term_of(hosts[1]), holders.lost_sessions, time.monotonic()
    hosts[0].kill()
    wait_for(lambda: kit.harness.errno_of((hosts[1] / "saved/popular").write_text, "y") == "ok", 60, "a write")
    yield "the leader's host dies: time until the next write", time.monotonic() - begin, "s"
    holders.cache()
    yield "the same: further elections", term_of(hosts[1]) - term - 1, ""
    yield "the same: lost sessions", holders.lost_sessions - lost, ""


def measure_power_cut(hosts, holders):
    """The clients keep running, and all connect at once."""
    term, lost = term_of(hosts[1]), holders.lost_sessions
    for host in hosts[1:]:
        host.kill()
    for host in hosts:
        host.launch(*host.args)
    yield "all nodes lose power: time until all clients are back", ms_of(holders.cache) / 1000, "s"
    yield "the same: elections after the first", term_of(hosts[1]) - term - 1, ""
    yield "the same: sessions that are lost", holders.lost_sessions - lost, ""


def measure_fleet(directory, count, cached):
    """Yields the name, the value and the unit of each row."""
    with ManagedCluster(directory, quick_end=True) as cluster:
        hosts = cluster.grow("a", "b", "c")
        (hosts[0] / "saved").mkdir()
        file, nodes = hosts[0] / "saved/popular", [Node(host) for host in hosts]
        file.write_text("x")
        sizes, memory = create_files(hosts[0], cached), nodes[0].memory_mib()
        with holders_of(hosts[0], count, file) as holders:
            holders.cache()
            holders.run("connect")
            time.sleep(SETTLE_S)
            leader, *followers = idle_percent(nodes)
            yield "processor load of the idle leader (100 % is one core)", leader, "%"
            yield "the same of a follower", max(followers), "%"
            holders.walk(sizes)
            yield "files that each mount reads", cached, ""
            yield "those that it finds in its cache the next time", 100 - 100 * holders.walk(sizes) / (count * cached), "%"
            check(leader_among(hosts) is hosts[0], "the leader has changed")
            yield "additional memory of the leader", nodes[0].memory_mib() - memory, "MiB"
            yield "time to write a file that all have cached", median(write_ms(file, holders) for _ in range(5)), "ms"
            yield from measure_election(hosts, holders)
            if count <= POWER_CUT_MAX:
                yield from measure_power_cut(hosts, holders)


def cell(value, unit):
    return f"{value:,.{1 if unit == 's' and value < 10 else 0}f} {unit}".strip()


def measure(directory, sizes, cached):
    columns = []
    for count in sizes:
        (directory / str(count)).mkdir()
        columns.append([])
        for name, value, unit in measure_fleet(directory / str(count), count, cached if count == sizes[0] else cached // 25):
            print(f"{count:,} mounts, {name}: {cell(value, unit)}", flush=True)
            columns[-1].append((name, value, unit))
    lines = [["", *(f"{count:,} mounts" for count in sizes), "factor"], ["---"] * (len(sizes) + 2)]
    for rows in zip_longest(*columns):
        name, first, unit = rows[0]
        lines.append([name, *(cell(*row[1:]) if row else "not measured" for row in rows),
                      f"{rows[-1][1] / first:.1f}" if rows[-1] and unit and first else ""])
    table = "\n".join(report.line(*line) for line in lines)
    print(table)
    if (sizes, cached) == (SIZES, CACHED):
        report.write_fleet(TREE, table)
