#!/usr/bin/env python3
"""Measures the network traffic of an idle cluster: IP bytes in both directions, scaled to 30 days. Needs root.

`raftctl init` and `join` set up three hosts with a node and a mount, and one host that only mounts.
Each host has its own network namespace."""

import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e/lib"))

from harness import equal  # noqa: E402
from managed import ManagedCluster  # noqa: E402
from traffic import ip_bytes  # noqa: E402

SETTLE_S, MEASURE_S, MONTH_S = 10, 30, 30 * 86400


def main(directory: Path) -> None:
    with ManagedCluster(directory, namespaces="abcm", quick_end=True) as cluster:
        nodes = cluster.grow("a", "b", "c")
        cluster.host("m").join(nodes[0].invite(), "--mount-only")
        time.sleep(SETTLE_S)
        leader = nodes[0].ctl("leader")
        roles = {host.name: "the leader's host" if host.id == int(leader.split()[0]) else "a follower's host" for host in nodes}
        roles["m"] = "a host that only mounts"
        before, began = {name: ip_bytes(cluster.network, name) for name in roles}, time.monotonic()
        time.sleep(MEASURE_S)
        rates = {name: (ip_bytes(cluster.network, name) - before[name]) / (time.monotonic() - began) for name in roles}
        equal(nodes[0].ctl("leader"), leader, "the leader after the measurement")
    for name, rate in rates.items():
        print(f"{roles[name]}: {rate / 1000:.1f} kB/s, {rate * MONTH_S / 1e9:.1f} GB a month")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))
