#!/usr/bin/env python3
"""Measures how long a good version needs to reach many hosts of `raftctl sync`, as a multiple of the time of their tests.

All hosts and three nodes run on this machine, with the default settings. The health test only sleeps."""

import argparse
import math
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/lib"))
from harness import Cluster, Proc, program, wait_for  # noqa: E402


def start_host(cluster, name, turns):
    argv = [program("raftctl"), "--cluster", cluster.toml, "sync", "app", cluster.directory / name, "--name", name,
            "--at-a-time", turns, "--check", "true", "--exec", "true", "--health", 'sleep $(cat "$RAFTFS_SYNC_DIR/seconds")']
    return Proc(name, argv, cluster.directory / f"{name}.log")


def wait_passed(hosts, versions):
    for host in hosts:
        wait_for(lambda: host.said().count("has passed") >= versions, 600, f"the test of {host.name}", 0.05)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=int, default=100)
    parser.add_argument("--at-a-time", type=int, default=10)
    parser.add_argument("--seconds", type=float, default=3, help="the duration of one health test")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, Cluster(directory) as cluster:
        cluster.ctl("set", "app/seconds", "0.75")
        hosts = []
        try:
            for i in range(args.hosts):
                hosts.append(start_host(cluster, f"web{i}", args.at_a_time))
            wait_passed(hosts, 1)
            begin = time.monotonic()
            cluster.ctl("set", "app/seconds", str(args.seconds))
            wait_passed(hosts, 2)
            taken = time.monotonic() - begin
        finally:
            for host in hosts:
                host.kill()
    tests = math.ceil(args.hosts / args.at_a_time) * args.seconds
    print(f"{args.hosts} hosts, {args.at_a_time} at a time: {taken:.1f} s, which is {taken / tests:.2f} times their tests' {tests:g} s")


if __name__ == "__main__":
    main()
