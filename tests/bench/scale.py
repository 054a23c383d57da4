#!/usr/bin/env python3
"""Measures the figures of the section "Sizing" in docs/reference/performance.md, in clusters from `raftctl init`.

usage: tests/bench/scale.py [fleets] [files] [distance] [rollouts] [--clients 1000,3000] [--cached 5000] [--files 1000000] [--keep DIR]

  fleets     many caching clients with saved copies; with the default numbers, this writes its table into the manual
  files      memory, disk, restarts and a rebuild with many files; --keep DIR keeps them for the next run
  distance   three hosts, with 1 ms and with 30 ms for a round trip
  rollouts   one version for 50 and for 500 hosts of `raftctl sync`

Needs root, the programs that `make bench-scale` builds, and an idle machine."""

import argparse
import json
import os
import signal
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

import fleet
import kit  # noqa: F401  (finds the modules of tests/e2e/lib)
import rollout
from distance import Distance
from harness import check, wait_for
from managed import ManagedCluster
from probes import QUIET_S, Node, leader_among, ms_of, nodes_of, row

FILES_PER_DIRECTORY = 1000  # one transaction creates them


# ---- many files ----

def create_files(host, count):
    for first in range(0, count, FILES_PER_DIRECTORY):
        steps = "".join(f"set tree/{first}/file-{i} {i:0100}\n" for i in range(first, min(first + FILES_PER_DIRECTORY, count)))
        host.ctl("txn", "-", data=steps.encode())


def wait_caught_up(host, other):
    index = nodes_of(other)[other.id]["applied"]
    wait_for(lambda: (nodes_of(other)[host.id].get("applied") or 0) >= index, 600, f"node {host.id} to catch up", every=0.05)


def measure_start(name, host, other):
    def start():
        host.start()
        wait_caught_up(host, other)
    row(f"{name}; processor time", f"{ms_of(start) / 1000:.1f} s; {Node(host).processor_ms() / 1000:.2f} s")


def disk_mib(host):
    return sum(path.stat().st_blocks for path in (host.data / "nodes" / str(host.id)).rglob("*")) >> 11


def restart_kept(cluster):
    hosts = [cluster.host(name) for name in "abc"]
    for host, args in zip(hosts, json.loads((cluster.directory / "commands.json").read_text())):
        host.launch(*args)
    for host in hosts:
        host.wait_said("is mounted at")
    return hosts


def puts_per_second(host):
    def run(seconds):
        return json.loads(host.ctl("bench", "put", "--json", "--seconds", seconds))["ops_s"]
    run(1)  # fills the caches
    return run(4)


def measure_checks(hosts):
    """A restart makes all nodes check their stores."""
    def checked():
        return [bool(node.get("store_check", {}).get("last_good")) for node in nodes_of(hosts[0]).values()]

    def restart():
        for host in hosts:
            host.stop()
            host.start()
        wait_for(lambda: leader_among(hosts), 60, "a leader")

    def wait_checked():
        wait_for(lambda: all(checked()), 600, "the checks to end", every=0.2)
    ratios = []
    for _ in range(5):
        restart()
        during = puts_per_second(hosts[0])
        check(not any(checked()), "a check has ended before the puts; use more files")
        wait_checked()
        ratios.append(during / puts_per_second(hosts[0]))
    row("puts while all nodes check their stores, against afterwards", f"{median(ratios):.2f}, from {min(ratios):.2f} to {max(ratios):.2f}")
    restart()
    row("check the stores of an idle cluster", f"{ms_of(wait_checked) / 1000:.0f} s")


def files(directory, args):
    print(f"\n| {args.files:,} files of 100 B | |\n|---|---|")
    for log in (args.keep or directory).glob("host-*.log"):  # Hosts expects new ones
        log.unlink()
    with ManagedCluster(args.keep or directory, namespaces="abc", quick_end=True) as cluster:
        commands = cluster.directory / "commands.json"
        if commands.exists():
            hosts = restart_kept(cluster)
        else:
            hosts = cluster.grow("a", "b", "c")
            took_ms = ms_of(create_files, hosts[0], args.files)
            row("create them; processor time of the leader", f"{took_ms / 1000:.0f} s; {Node(hosts[0]).processor_ms() / 1000:.1f} s")
            row("most memory of a node", f"{max(Node(host).memory_mib('VmHWM') for host in hosts)} MiB")
            commands.write_text(json.dumps([host.args for host in hosts]))
        leader = wait_for(lambda: leader_among(hosts), 60, "a leader")
        follower = next(host for host in hosts if host is not leader)
        wait_caught_up(follower, leader)
        row("disk of a node", f"{disk_mib(follower)} MiB")
        follower.kill()
        measure_start("start a host after kill -9", follower, leader)
        follower.stop()
        measure_start("start a host after a clean stop", follower, leader)
        took_ms = ms_of(follower.ctl, "rebuild")
        row("rebuild a node; its processor time; its most memory",
            f"{took_ms / 1000:.1f} s; {Node(follower).processor_ms() / 1000:.1f} s; {Node(follower).memory_mib('VmHWM')} MiB")
        measure_checks(hosts)


# ---- hosts that are far apart ----

def write_like_echo(file):
    """The system calls of `echo x > file`."""
    fd = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    copy = os.dup(fd)
    os.close(fd)
    os.write(copy, b"x\n")
    os.close(copy)


def times_ms(call, host, readers):
    """Make the call for several files that the host and the `readers` have cached."""
    names = [f"file-{i}" for i in range(15)]
    for name in names:
        (host / name).write_text("x")
    time.sleep(QUIET_S)
    for reader in (host, *readers):
        for name in names:
            (reader / name).read_bytes()
    times = []
    for name in names:
        times.append(ms_of(call, host / name))
        time.sleep(0.02)
    return times


def distance(directory, args):
    print("\n| round trip between the hosts | 0 ms | 1 ms | 30 ms | round trips |\n|---|---|---|---|---|")
    with ManagedCluster(directory, namespaces="abc", quick_end=True) as cluster, Distance(cluster.network, "abc") as network:
        network.set(0.030)
        a, b, c = cluster.grow("a", "b", "c")
        cases = {"read a cached file on a follower's host": (Path.read_bytes, b, []),
                 "`echo x > file` on the leader's host": (write_like_echo, a, []),
                 "the same, if the other hosts have cached the file": (write_like_echo, a, [b, c]),
                 "`echo x > file` on a follower's host": (write_like_echo, b, []),
                 "the same, if the other hosts have it cached": (write_like_echo, b, [a, c])}
        times = {name: [] for name in cases}
        for round_trip_ms in (30, 1, 0):  # the leader notices a shorter round trip at once
            network.set(round_trip_ms / 1000)
            for name, case in cases.items():
                times[name].insert(0, times_ms(*case))
        check(leader_among([a, b, c]) is a, "the leader has changed")
        for name, cells in times.items():
            row(name, " | ".join(f"{median(cell):.1f} ms" for cell in cells) + f" | {sorted(cells[-1])[2] // 30:.0f}")


def fleets(directory, args):
    fleet.measure(directory, args.clients, args.cached)


def rollouts(directory, _):
    rollout.compare(directory, rollout.SIZES)


def main():
    parts = {part.__name__: part for part in (fleets, files, distance, rollouts)}
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1])
    parser.add_argument("parts", nargs="*", choices=[[], *parts], help=argparse.SUPPRESS)
    parser.add_argument("--clients", type=lambda text: [int(n) for n in text.split(",")], default=fleet.SIZES)
    parser.add_argument("--cached", type=int, default=fleet.CACHED)
    parser.add_argument("--files", type=int, default=1000000)
    parser.add_argument("--keep", metavar="DIR", type=Path)
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # unwind, so that no node and no mount is left
    for name in args.parts or parts:
        with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
            parts[name](Path(directory), args)


if __name__ == "__main__":
    main()
