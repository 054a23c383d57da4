"""How doctor, destroy and the daily backup assess the file system that holds a node's data."""

import json
import os
import shutil
from contextlib import contextmanager
from pathlib import Path

from doctor import Doctor
from harness import Skipped, check, detach, equal, limit, run, text_of
from managed import ManagedCluster


def shell(env, script):
    done = run(["sh", "-ec", script], env.dir, 60, cwd=env.dir)
    equal(done.returncode, 0, f"the exit code of '{script}', which printed {text_of(done)!r}")


@contextmanager
def mounted(env, kind, path, options):
    if kind not in Path("/proc/filesystems").read_text().split() or (kind != "tmpfs" and not shutil.which(f"mkfs.{kind}")):
        raise Skipped(f"this machine cannot make or mount {kind}")
    path.mkdir(parents=True)
    if kind != "tmpfs":
        shell(env, f"truncate -s 320M image; mkfs.{kind} -q image")
    shell(env, f"mount -t {kind} -o {options} image {path}")
    try:
        yield path
    finally:
        detach(path)


@limit(60)
def test_doctor_names_a_file_system_without_barriers(env):
    with env.cluster(1, name=f"barrier{os.getpid()}", start=False) as cluster, mounted(env, "ext4", cluster.data(1).parent, "barrier=0"):
        cluster.start()
        doctor = Doctor(env, cluster.toml)
        doctor.solves("warning disk: .* is configured with nobarrier, so a power failure can lose")
        check("nobarrier" not in doctor.healthy(), "the warning stays after its advice")
        node, = json.loads(cluster.ctl("destroy", "secret", "--yes", "--force", "--json").stdout)["nodes"]
        equal((node["file_system"], node["can_have_snapshots"]), ("ext4", False), "the node's file system")


@limit(90)
def test_destroy_and_doctor_name_the_snapshots_of_btrfs(env):
    with env.cluster(2, name=f"btrfs{os.getpid()}", start=False) as cluster, mounted(env, "btrfs", cluster.data(1).parent, "loop") as top:
        shell(env, f"btrfs subvolume create {top}/.snapshots; btrfs subvolume create {cluster.data(2)}")
        cluster.start()
        cluster.wait_ready()
        cluster.ctl("set", "secret", "blue")
        said = text_of(cluster.ctl("destroy", "secret", "--yes", "--force"))
        check(all(f"Node {id} keeps its data on btrfs. Earlier snapshots" in said for id in cluster.ids), said)
        nodes = json.loads(cluster.ctl("destroy", "secret", "--yes", "--force", "--json").stdout)["nodes"]
        equal([(n["file_system"], n["can_have_snapshots"]) for n in nodes], [("btrfs", True)] * 2, "the nodes' file systems")
        warnings = [line for line in Doctor(env, cluster.toml).findings(10) if f"is included in the snapshots in {top}/.snapshots" in line]
        check(len(warnings) == 1 and "/1 is included" in warnings[0], f"only node 1 lacks a subvolume of its own: {warnings}")


@limit(60)
def test_a_disk_that_shrinks_is_judged_by_the_reserve_of_its_node(env):
    with mounted(env, "tmpfs", env.dir / "pool", "size=800M") as pool, ManagedCluster(pool, quick_end=True) as cluster:
        host = cluster.host("a").init()
        host.ctl("backups", "now")
        shell(env, f"mount -o remount,size=180M {pool}")  # a ZFS dataset can shrink like this; nearly all of it is still free
        check("the disk is almost full" in host.ctl("doctor", code=None), "doctor misses that less than two reserves are free")
        check("would leave less than 200" in host.ctl("backups", "now", code=1), "a backup may use the node's reserve")
