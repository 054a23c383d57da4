"""Nodes whose small disks become full. Reads still work, writes fail at once with ENOSPC, no data is lost, and files can be
removed. As soon as there is space again, writes work again."""

import errno
import fcntl
import os
import shutil
import time

from disks import IS_EMULATED, MIB, cluster_on_small_disks, small_disk
from etcdctl import on_socket
from harness import check, equal, errno_of, limit, wait_for

PROMPT_SECONDS = 1.0
SCALE = 3 if IS_EMULATED else 1  # fewer and larger files
BLOCK = os.urandom(256 << 10) # random, so that compression does not save space


def content(i, size):
    at = i * (4093 + size * IS_EMULATED) % (len(BLOCK) - size)  # ZFS compresses neighbouring files together
    return b"%d:" % i + BLOCK[at:at + size]


def fill(m, size, most=120 * MIB):
    """Write files until ENOSPC, which must come quickly. Returns the number of files."""
    for i in range(most // size):
        began = time.monotonic()
        try:
            (m / f"f{i}").write_bytes(content(i, size))
        except OSError as e:
            took = time.monotonic() - began
            equal(errno.errorcode[e.errno], "ENOSPC", f"the error of file {i}")
            check(took < PROMPT_SECONDS, f"ENOSPC after {took:.1f} s only")
            return i
    raise AssertionError(f"{most >> 20} MiB went into less than 64 MiB")


def all_there(m, first, end, size):
    for i in range(first, end):
        equal((m / f"f{i}").read_bytes(), content(i, size), f"file {i}")


def writes_again(m, name, seconds=20):
    wait_for(lambda: errno_of((m / name).write_bytes, b"again") == "ok", seconds, "writes to work again")
    equal((m / name).read_bytes(), b"again", "the file written then")


def lock_and_unlock(m):
    """Locks must work even when the disks are full."""
    with open(m / "f0", "rb") as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        fcntl.flock(f, fcntl.LOCK_UN)


def keep_full(cluster, disks):
    """The first ENOSPC often comes while a flush or a compaction needs space for a moment. Take the space that comes back,
    so that only removing files makes room."""
    for disk in disks:
        reserve = disk.size // 8
        disk.wait_settled()
        disk.leave_free(reserve * 3 // 4)
    wait_for(lambda: all(node["disk_full"] for node in cluster.status().values()), 10, "all disks to be full")


def full_cycle(env, cluster, disks, size, at_least):
    m = cluster.mount()
    for disk in disks:
        if disk.size > 100 * MIB:  # its file system cannot be smaller
            disk.wait_settled()
            disk.leave_free(disk.size // 8 + 56 * MIB)
        elif IS_EMULATED and len(disks) > 1:
            disk.leave_free(disk.size // 8 + at_least * 3 // 2)
    n = fill(m, size)
    env.note(f"{n} files of {size >> 10} KiB, {n * size / MIB:.1f} MiB in all, before there was no room")
    check(n * size >= at_least, f"only {n * size / MIB:.1f} MiB fit")
    keep_full(cluster, disks)
    for name in ("new", "another"):
        began = time.monotonic()
        equal(errno_of((m / name).write_bytes, content(0, size)), "ENOSPC", "writing a file")
        check(time.monotonic() - began < PROMPT_SECONDS, "ENOSPC was not prompt")
    equal(errno_of(os.mkdir, m / "d"), "ENOSPC", "mkdir")
    all_there(m, 0, n, size)
    lock_and_unlock(m)
    os.truncate(m / "f0", 0)
    (m / "f1").rename(m / "f0")

    # all nodes are killed and start again with full disks
    cluster.kill(*cluster.ids)
    cluster.start()
    cluster.wait_ready()
    all_there(m, 2, n, size)
    equal((m / "f0").read_bytes(), content(1, size), "the file renamed")
    for i in range(2, n // 2):
        os.unlink(m / f"f{i}")
    began = time.monotonic()
    writes_again(m, "again")
    env.note(f"writing worked again {time.monotonic() - began:.1f} s after half of them were removed")
    all_there(m, n // 2, n, size)
    left_over = {f"f{n}", "new", "another"} # these files were created, but are empty, because there was no space for their contents
    equal(set(os.listdir(m.path)) - left_over, {"f0", "again"} | {f"f{i}" for i in range(n // 2, n)}, "names")
    cluster.wait_agreed()


@limit(120)
def test_three_nodes_on_one_full_disk(env):
    with small_disk(env.dir / "cluster" / "data") as disk, env.cluster() as cluster:
        full_cycle(env, cluster, [disk], SCALE * 8 << 10, 10 * MIB)


@limit(120)
def test_each_node_on_a_full_disk_of_its_own(env):
    with cluster_on_small_disks(env) as (cluster, disks):
        full_cycle(env, cluster, disks.values(), SCALE * 64 << 10, 20 * MIB)


def write_and_check(m, name, count, size=20 << 10):
    for i in range(count):
        (m / f"{name}{i}").write_bytes(content(i, size))
    for i in range(count):
        equal((m / f"{name}{i}").read_bytes(), content(i, size), f"{name}{i}")


def check_alarm_until_empty(etcdctl, id, disk):
    alarm = f"memberID:{id} alarm:NOSPACE"
    wait_for(lambda: etcdctl("alarm", "list").split() == alarm.split(), 10, f"the alarm of node {id}")
    equal([e["Status"]["errors"] for e in etcdctl.json("endpoint", "status")], [[alarm + " "]], "the errors in the status")
    etcdctl.fails("still full", "alarm", "disarm")
    disk.empty()
    wait_for(lambda: etcdctl("alarm", "list") == "", 20, "the end of the alarm", every=0.1)


@limit(60)
def test_a_follower_with_a_full_disk_does_not_stop_the_cluster(env):
    with cluster_on_small_disks(env) as (cluster, disks):
        m = cluster.mount()
        write_and_check(m, "before", 20)
        full = next(id for id in cluster.ids if id != cluster.wait_leader())
        disks[full].fill()
        write_and_check(m, "meanwhile", 150)
        check("disk full" in cluster.nodes[full].said(), f"node {full} does not report its full disk")
        equal({id: n["disk_full"] for id, n in cluster.status().items()}, {id: id == full for id in cluster.ids},
              "which disks are full")
        if cluster.tls: # then a node has no Unix socket
            disks[full].empty()
        else:
            check_alarm_until_empty(on_socket(cluster, cluster.wait_leader()), full, disks[full])
        cluster.wait_agreed(seconds=30)


@limit(60)
def test_a_leader_with_a_full_disk_transfers_to_a_node_with_space(env):
    with cluster_on_small_disks(env) as (cluster, disks):
        m = cluster.mount()
        write_and_check(m, "before", 20)
        full = cluster.wait_leader()
        disks[full].fill()
        wait_for(lambda: cluster.leader_now() not in (None, full), 10, "another leader")
        write_and_check(m, "meanwhile", 150)
        check(cluster.leader_now() != full, "the node with the full disk leads again")
        disks[full].empty()
        cluster.wait_agreed(seconds=30)


@limit(90)
def test_nodes_survive_when_other_programs_fill_their_disks_completely(env):
    with cluster_on_small_disks(env) as (cluster, disks):
        m = cluster.mount()
        write_and_check(m, "f", 60)
        for disk in disks.values():
            disk.fill()
        equal(wait_for(lambda: errno_of((m / "new").write_bytes, b"x" * 5000) == "ENOSPC", 5, "ENOSPC"), True, "ENOSPC")
        for i in range(60):
            equal((m / f"f{i}").read_bytes(), content(i, 20 << 10), f"file {i}")
        lock_and_unlock(m)
        for i in range(30):
            os.unlink(m / f"f{i}")
        (m / "f30").rename(m / "renamed")
        for disk in disks.values():
            disk.empty()
        writes_again(m, "again")
        equal((m / "renamed").read_bytes(), content(30, 20 << 10), "the file renamed")
        equal(set(os.listdir(m.path)) - {"new"}, {"renamed", "again"} | {f"f{i}" for i in range(31, 60)}, "names")
        cluster.wait_agreed()


@limit(60)
def test_a_full_node_resumes_with_little_more_than_its_reserve(env):
    with cluster_on_small_disks(env, n=1) as (cluster, disks):
        keep_full(cluster, disks.values())
        reserve = disks[1].size // 8
        disks[1].give_back(reserve + reserve // 12)
        wait_for(lambda: cluster.ctl("set", "key", "value", code=None).returncode == 0, 20, "writes to work again", every=0.5)


@limit(90)
def test_a_node_that_has_used_up_its_reserve_gets_a_copy_in_place_of_its_store(env):
    """The steps of docs/guide/disks.md."""
    with cluster_on_small_disks(env) as (cluster, disks):
        full = cluster.wait_leader() % 3 + 1
        disks[full].wait_settled()
        disks[full].leave_free(disks[full].size // 4)
        keys = []
        while "The log is waiting for free space" not in cluster.log(full).read_text():
            keys.append(f"key{len(keys)}")
            cluster.ctl("set", keys[-1], "-", data=os.urandom(MIB // 4))
        for key in keys[1:]:
            cluster.ctl("delete", key)
        cluster.ctl("destroy", keys[1], "--wait", "1", "--yes", code=None)  # frees the deleted files at once
        cluster.stop(full)
        shutil.rmtree(cluster.data(full) / "store")
        disks[full].sync()  # ZFS frees the space some seconds later
        cluster.start(full)
        cluster.wait_agreed(seconds=40)
        wait_for(lambda: not cluster.status()[full]["disk_full"], 20, f"node {full} to have space again")
