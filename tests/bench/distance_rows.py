"""The rows of the table that measure single requests between distant hosts, on a fast link without loss. They need root."""

import ctypes
import os
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext
from functools import partial
from pathlib import Path

from key_rows import SAME_PRIORITY
from kit import HERE, compiled, harness, new_cluster
from distance import Distance
from hosts import Hosts
from report import Row, Target
from slices import Effort, Result, Slice, in_turn, load
from systems import Etcd, Systems, scratch, with_version

WRITTEN_BYTES = {"100 B": 100, "10 KB": 10_000, "100 KB": 100_000, "1 MB": 1_000_000}
READ_BYTES = {"100 B": 100, "100 KB": 100_000}  # with 1 MB, two equal clusters can differ by a quarter
ROUNDS = 7
PAUSE_S = 1.2  # between two requests to one system; longer than TCP's retransmission timeout, after which it restarts slow start
SETTLE_S = 0.2  # after a request to the other system, whose followers may still be busy
MTU = 1500  # TCP counts its initial window in packets, so jumbo frames would hide round trips
PREFIX = [*SAME_PRIORITY, "env", "NO_PROXY=*"]  # etcd and its client would send requests for other hosts to the user's proxy


class Link:
    """The link between any two hosts. The options of compare.py change this."""
    round_trip_ms: float = 30
    congestion = "cubic"


def enter_namespace(fd: int) -> None:
    harness.check(harness.LIBC.setns(fd, 0) == 0, f"setns: {os.strerror(ctypes.get_errno())}")


@contextmanager
def distant_hosts(round_trip_ms: float | None = None) -> Iterator[Hosts]:
    """Hosts 1 to 3 and "client" are far from each other. Meanwhile this thread runs on "control", which is near to all."""
    distant = [1, 2, 3, "client"]
    with scratch() as directory, closing(Hosts(directory, [*distant, "control"])) as hosts, ExitStack() as stack:
        stack.enter_context(Distance(hosts, distant, MTU, Link.congestion)).set((round_trip_ms or Link.round_trip_ms) / 1000)
        home, control = (stack.enter_context(open(f"/proc/{pid}/ns/net")) for pid in (os.getpid(), hosts.holders["control"].pid))
        enter_namespace(control.fileno())
        stack.callback(enter_namespace, home.fileno())
        yield hosts


def after_pause(request: Slice) -> Slice:
    idle_since = time.monotonic()

    def measure() -> Result:
        nonlocal idle_since
        time.sleep(Effort.scale * max(SETTLE_S, idle_since + PAUSE_S - time.monotonic()))
        ms = request()["p50_us"] / 1000
        idle_since = time.monotonic()
        harness.check(ms >= Link.round_trip_ms, f"a request took only {ms:.1f} ms, so it did not cross the link")
        return {"ms": ms}
    return measure


def measure_row(name: str, ours: Slice, theirs: Slice | None, other: str, target: Target | None = None) -> Row:
    a, b = in_turn(after_pause(ours), after_pause(theirs) if theirs else dict, rounds=ROUNDS)
    return Row(f"{Link.round_trip_ms:g} ms apart, {Link.congestion}: {name}", "ms", a["ms"], other, b.get("ms"), target=target)


def single_requests(inside: list[str], endpoint: str, size: int, *options: str) -> AbstractContextManager[Slice]:
    """A client of etcd's API that stays connected, and makes one request in each slice."""
    return load(*inside, *PREFIX, compiled(HERE / "etcdload.go"), "-endpoints", endpoint, "-slice", 0, "-vsize", size, *options)


def puts_at_etcd_leader(hosts: Hosts, etcd: Etcd, size: int) -> AbstractContextManager[Slice]:
    url = etcd.leader()
    return single_requests(hosts.inside(list(etcd.urls).index(url) + 1), url, size, "-mode=put-fresh")


def distant_writes(systems: Systems) -> Iterator[Row]:
    with distant_hosts() as hosts, new_cluster(api=True, prefix=PREFIX, hosts=hosts) as cluster, systems.etcd(PREFIX, hosts=hosts) as etcd:
        for name, size in WRITTEN_BYTES.items():
            leader, etcd_leader = cluster.wait_leader(), etcd and etcd.leader()
            with single_requests(hosts.inside(leader), f"127.0.0.1:{cluster.api_ports[leader]}", size, "-mode=put-fresh") as ours, \
                    puts_at_etcd_leader(hosts, etcd, size) if etcd else nullcontext() as theirs:
                row = measure_row(f"put {name} after a pause", ours, theirs, with_version("etcd"), Target(most=1.1))
            harness.equal((cluster.wait_leader(), etcd and etcd.leader()), (leader, etcd_leader), f"the leaders after the puts of {name}")
            yield row


def read_next_file(files: Iterator[Path], contents: bytes) -> Result:
    file, begin = next(files), time.monotonic()
    harness.check(file.read_bytes() == contents, f"{file} has the wrong contents")
    return {"p50_us": 1e6 * (time.monotonic() - begin)}


def distant_reads(systems: Systems) -> Iterator[Row]:
    """The reader's host has no node, so the contents cross the link in both systems."""
    with distant_hosts() as hosts, new_cluster(prefix=PREFIX, hosts=hosts) as cluster, systems.etcd(PREFIX, hosts=hosts) as etcd:
        mount = cluster.mount()
        for name, size in READ_BYTES.items():
            contents, files = os.urandom(size), [mount / f"{size}-{i}" for i in range(len(Effort.range(ROUNDS)) + 1)]
            for file in files:
                cluster.ctl("set", file.name, "-", data=contents)
            ours = partial(read_next_file, iter(files), contents)
            ours()  # warm up; the first request of etcd's client is not measured either
            gets = "-mode=get-linearizable", "-keys=1", "-preload"
            with single_requests(hosts.inside("client"), etcd.leader(), size, *gets) if etcd else nullcontext() as theirs:
                yield measure_row(f"cold read of {name} in a mount", ours, theirs, f"a get of {with_version('etcd')}")


PARTS = distant_writes, distant_reads
