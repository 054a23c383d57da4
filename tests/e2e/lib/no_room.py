"""Copy-on-write disks with no free space at all. A snapshot shares the blocks of the nodes' files, so even an overwrite fails."""

import time

from harness import check, equal, wait_for


def take_all_room(disks):
    for disk in disks:
        disk.snapshot()
        disk.fill()


def give_room(disks):
    for disk in disks:
        disk.empty()
        disk.drop_snapshots()


def wait_for_writes(cluster):
    wait_for(lambda: cluster.ctl("--timeout", 2, "set", "again", time.time(), code=None).returncode == 0, 40,
             "writes to work again", every=0.2)


def check_all_answer(cluster):
    equal([id for id in cluster.ids if not cluster.nodes[id].running()], [], "the nodes that have ended")
    wait_for(lambda: sum(node["disk_full"] for node in cluster.status().values()) == len(cluster.ids), 20,
             "each node to report its full disk", every=0.1)


def check_restart_without_room(cluster, disks):
    """Check that the nodes start on full disks, serve local reads, and accept writes again once there is free space."""
    m = cluster.mount(options="ro,read=local")
    cluster.ctl("set", "color", "blue")
    cluster.wait_agreed()
    cluster.stop(*cluster.ids)
    take_all_room(disks)
    cluster.start()
    check_all_answer(cluster)
    equal((m / "color").read_bytes().strip(), b"blue", "a local read")
    check(cluster.ctl("--timeout", 1, "set", "size", "large", code=None).returncode != 0, "a write has worked without room")
    give_room(disks)
    wait_for_writes(cluster)
    wait_for(lambda: not any(node["disk_full"] for node in cluster.status().values()), 20, "all nodes to have room", every=0.1)
    equal(cluster.ctl("get", "color").stdout.strip(), b"blue", "the file afterwards")
    cluster.wait_agreed()
