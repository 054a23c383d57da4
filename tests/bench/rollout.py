#!/usr/bin/env python3
"""Measures the duration of one successful rollout to many `raftctl sync` hosts, and the load that it puts on the leader.

All hosts and three nodes run on this machine, with the default settings. `raftctl rollout wait` follows the rollout. The measurement
ends when the last host has dropped the old version. The load that idle hosts cause in the same time is shown separately."""

import argparse
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/lib"))
from harness import Env, Proc, check, program, wait_for  # noqa: E402
from metrics import get, observed_cluster, samples  # noqa: E402

SIZES, TURNS, IDLE_SECONDS = [50, 500], 10, 10
GROWTH_MAX = 1.5  # factor by which the cost per host may grow from the smallest fleet to the largest


def start_host(cluster, name, turns):
    argv = [program("raftctl"), "--cluster", cluster.toml, "sync", "app", cluster.directory / name, "--name", name,
            "--at-a-time", turns, "--exec", "true"]
    return Proc(name, argv, cluster.directory / f"{name}.log")


def wait_settled(cluster, hosts, text):
    def is_settled(name):
        if not (cluster.directory / name / "conf").exists() or (cluster.directory / name / "conf").read_text() != text:
            return False
        state = (cluster.directory / f".{name}.raftctl-sync/state").read_bytes()  # see src/sync/directory/pack.h
        slot = max(state[:12288], state[12288:24576], key=lambda slot: int.from_bytes(slot[16:24], "little"))
        report = slot.partition(b"\nend\n")[0].decode(errors="replace")
        lines = dict(line.partition(" ")[::2] for line in report.splitlines())
        return lines.get("testing") == "0 0 0" and lines["good"] == lines["settled"]
    for host in hosts:
        wait_for(lambda: is_settled(host.name), 900, f"the end of the rollout on {host.name}", 0.2)


def cost_of(cluster, ports, call):
    """The duration of the call in seconds, and the leader's CPU seconds and megabytes during it."""
    def read():
        now = samples(get(ports[leader], "/metrics")[2])
        return (time.monotonic(), time.clock_gettime(~cluster.nodes[leader].pid << 3 | 2),  # as clock_getcpuclockid(3)
                (now["raftfs_received_bytes_total"] + now["raftfs_sent_bytes_total"]) / 1e6)
    leader = cluster.wait_leader()
    before = read()
    call()
    after = read()
    check(cluster.wait_leader() == leader, "the leader has changed; use an idle machine")
    return [b - a for a, b in zip(before, after)]


def measure(directory, size, turns):
    cluster, ports = observed_cluster(Env(directory), 3)
    hosts, ends = [], []

    def roll_out():
        begin = time.monotonic()
        cluster.ctl("set", "app/conf", "new")
        cluster.ctl("rollout", "wait", "app", seconds=900)
        ends.append(time.monotonic() - begin)
        wait_settled(cluster, hosts, "new")

    with cluster:
        cluster.ctl("set", "app/conf", "old")
        try:
            for i in range(size):
                hosts.append(start_host(cluster, f"web{i}", turns))
            wait_settled(cluster, hosts, "old")
            idle = cost_of(cluster, ports, lambda: time.sleep(IDLE_SECONDS))
            seconds, cpu, megabytes = cost_of(cluster, ports, roll_out)
        finally:
            for host in hosts:
                host.kill()
    return {"seconds until all hosts run the version": ends[0],
            "the leader's processor seconds": cpu, "the leader's megabytes": megabytes,
            "processor seconds beyond idling": cpu - idle[1] * seconds / idle[0],
            "megabytes beyond idling": megabytes - idle[2] * seconds / idle[0]}


def compare(directory, sizes, turns=TURNS):
    columns = []
    for size in sizes:
        (directory / str(size)).mkdir()
        columns.append(measure(directory / str(size), size, turns))
    print("|  | " + " | ".join(f"{size} hosts" for size in sizes) + " | factor |")
    ratios = {name: columns[-1][name] / columns[0][name] for name in columns[0]}
    for name, ratio in ratios.items():
        print(f"| {name} | " + " | ".join(f"{column[name]:.2f}" for column in columns) + f" | {ratio:.1f} |", flush=True)
    worst = max(ratios["processor seconds beyond idling"], ratios["megabytes beyond idling"])
    check(worst <= GROWTH_MAX * sizes[-1] / sizes[0], "the leader's cost grows faster than the number of hosts")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=lambda text: [int(n) for n in text.split(",")], default=SIZES)
    parser.add_argument("--at-a-time", type=int, default=TURNS)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        compare(Path(directory), args.hosts, args.at_a_time)


if __name__ == "__main__":
    main()
