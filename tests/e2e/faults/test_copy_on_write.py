"""Disks that copy on write, and disks that change their size. platforms/platform_file_systems.py has the longer tests."""

import json
import os
import subprocess

from disks import cluster_on_small_disks
from harness import equal, limit, wait_for
from no_room import check_restart_without_room


@limit(120)
def test_a_node_starts_on_a_full_btrfs_and_continues_by_itself(env):
    with cluster_on_small_disks(env, "btrfs", 1) as (cluster, disks):
        check_restart_without_room(cluster, disks.values())


def test_the_limit_of_the_history_and_the_reserve_do_not_shrink_with_the_disk(env):
    data = env.dir / "cluster" / "data"
    os.makedirs(data)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256M", "pool", data], check=True)
    with env.cluster(1) as cluster:
        wait_for((cluster.data(1) / "disk-size").exists, 10, "the node to remember the size")
        subprocess.run(["mount", "-o", "remount,size=30M", data], check=True)
        for when in ("while the node runs", "after a restart"):
            wait_for(lambda: cluster.status()[1]["disk_full"], 10, f"a reserve of 32 MiB {when}")
            equal(json.loads(cluster.ctl("status", "--json").stdout)["history"]["bytes_max"], 16 << 20, f"the limit {when}")
            cluster.kill(1)
            cluster.start()
            cluster.wait_ready()
    subprocess.run(["umount", data], check=True)
