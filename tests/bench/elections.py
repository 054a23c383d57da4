#!/usr/bin/env python3
"""How often leaders change on a busy machine, and how long a failover takes, for several election timeouts side by side.

usage: tests/bench/elections.py [--seconds 300] [--busy 20] [--failovers 5] [MIN-MAX/HEARTBEAT]...

Starts one cluster of three nodes for each timeout, all at the same time, and `--busy` processes that only use up the
processor. Counts the leaders that each cluster elects after its first one. Then it ends the busy processes, kills the
leader of each cluster in turn, and measures the time until the log of another node says that it leads.
Needs the programs in bin/ (or RAFTFS_BIN). Prints a table for docs/reference/performance.md."""

import argparse
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/lib"))
from harness import Cluster, cluster_toml, wait_for  # noqa: E402

ELECTED = re.compile(r"candidate -> leader, term (\d+)")
SETTINGS = ["150-300/50", "300-600/50", "500-1000/100", "1000-2000/100"]


def start_cluster(directory, setting):
    low, high, heartbeat = map(int, re.fullmatch(r"(\d+)-(\d+)/(\d+)", setting).groups())
    cluster = Cluster(directory, name="bench", start=False)
    cluster.toml.write_text(cluster_toml("bench", cluster.ports, raft=[
        f"election_timeout_ms = {{ min = {low}, max = {high} }}", f"heartbeat_interval_ms = {heartbeat}"]))
    cluster.start()
    return cluster


def elections(cluster):
    """The term and the winner of every election so far."""
    return sorted((int(term), id) for id in cluster.ids for term in ELECTED.findall(cluster.log(id).read_text(errors="replace")))


def count(cluster, words):
    return sum(cluster.log(id).read_text(errors="replace").count(words) for id in cluster.ids)


def failover_ms(cluster):
    """Kill the leader, wait for another one, and bring the killed node back."""
    before = elections(cluster)
    leader = before[-1][1]
    begun = time.monotonic()
    cluster.kill(leader)
    wait_for(lambda: len(elections(cluster)) > len(before), 60, "another leader", every=0.002)
    took = (time.monotonic() - begun) * 1000
    cluster.start(leader)
    time.sleep(2)
    return took


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=300)
    parser.add_argument("--busy", type=int, default=20)
    parser.add_argument("--failovers", type=int, default=5)
    parser.add_argument("settings", nargs="*", default=SETTINGS)
    args = parser.parse_args()
    clusters, busy = {}, []
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
        try:
            for i, setting in enumerate(args.settings):
                clusters[setting] = start_cluster(Path(directory) / str(i), setting)
            for cluster in clusters.values():
                wait_for(lambda c=cluster: elections(c), 60, "a first leader")
            busy = [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(args.busy)]
            time.sleep(1)
            first = {s: len(elections(c)) for s, c in clusters.items()}
            lost = {s: count(c, "majority lost") for s, c in clusters.items()}
            time.sleep(args.seconds)
            changes = {s: len(elections(c)) - first[s] for s, c in clusters.items()}
            lost = {s: count(c, "majority lost") - lost[s] for s, c in clusters.items()}
            load = os.getloadavg()[0]
            for process in busy:
                process.kill()
            time.sleep(2)
            print(f"{args.busy} busy processes, {os.cpu_count()} cores, load {load:.0f}, {args.seconds:.0f} s\n")
            print("| election timeout / heartbeat, ms | leader changes | a leader stepped down | failover, ms (median, longest) |")
            print("|---|---|---|---|")
            for setting, cluster in clusters.items():
                took = [failover_ms(cluster) for _ in range(args.failovers)]
                times = f"{statistics.median(took):.0f}, {max(took):.0f}" if took else "–"
                print(f"| {setting.replace('/', ' / ')} | {changes[setting]} | {lost[setting]} | {times} |", flush=True)
        finally:
            for process in busy:
                process.kill()
                process.wait()
            for cluster in clusters.values():
                cluster.kill(*cluster.running())


if __name__ == "__main__":
    main()
