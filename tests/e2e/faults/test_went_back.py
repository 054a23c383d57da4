"""Mounts and watches that have seen changes which the cluster has lost, because nodes were restored from snapshots."""

import fcntl
import mmap
import os
import shutil

from harness import Proc, check, equal, errno_of, limit, program, text_of, wait_for
from inotify_events import Watch
from saved_copies import is_stale, wait_normal, wait_remembered, wait_saved

WENT_BACK = "the cluster was rolled back"


def take_snapshot(cluster, *ids):
    cluster.wait_agreed()
    cluster.stop()
    for id in ids:
        shutil.copytree(cluster.data(id), cluster.directory / f"snapshot{id}")
    cluster.start()
    cluster.wait_ready()


def restore(cluster, *ids):
    """Stop all nodes, and start these from their snapshots."""
    cluster.kill(*cluster.running())
    for id in ids:
        shutil.rmtree(cluster.data(id))
        shutil.copytree(cluster.directory / f"snapshot{id}", cluster.data(id))
    cluster.start(*ids)
    cluster.wait_leader(ids, 15)


def reads(path, text):
    def has_text():
        return errno_of(path.read_text) == "ok" and path.read_text() == text
    wait_for(has_text, 10, f"{path} to contain {text!r}")


def alarms(mount):
    return mount.proc.said().count(WENT_BACK)


def prepare_other_past(cluster, write):
    """Make a snapshot of the only node that has the changes of `write`, and continue without them. A mount cannot tell its
    restore from a rollback that it has slept through."""
    take_snapshot(cluster, 1)
    write()
    cluster.stop()
    other = cluster.data(1).rename(cluster.directory / "other")
    (cluster.directory / "snapshot1").rename(cluster.data(1))
    other.rename(cluster.directory / "snapshot1")
    cluster.start()
    cluster.wait_ready()


@limit(90)
def test_old_handles_never_reach_the_files_that_have_their_numbers_now(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "etc/app/conf", "yesterday")
        prepare_other_past(cluster, lambda: [cluster.ctl("set", "new/other", "other") for _ in range(30)])  # its log is longer
        modes = {"lease": "notify", "local": "ro,read=local", "saved": f"ro,read=available,saved={env.dir}/saved"}
        mounts = [cluster.mount(name, options) for name, options in modes.items()]
        cluster.ctl("set", "lost/file", "today")
        cluster.ctl("set", "etc/app/conf", "today")
        held = []
        for m in mounts:
            reads(m / "lost/file", "today")
            fd = os.open(m / "lost/file", os.O_RDWR if m is mounts[0] else os.O_RDONLY)
            fcntl.flock(fd, fcntl.LOCK_SH)
            mapped = mmap.mmap(fd, 5, mmap.MAP_PRIVATE, mmap.PROT_READ)
            equal(mapped[:], b"today", "the mapping")
            held.append((fd, mapped, os.open(m / "lost", os.O_RDONLY), os.open(m / "etc/app", os.O_RDONLY)))
        ino = os.fstat(held[0][0]).st_ino
        watch = Watch(mounts[0] / "etc/app")
        truncating = os.open(mounts[0] / "lost/file", os.O_WRONLY | os.O_TRUNC)

        restore(cluster, 1)
        check(errno_of(os.pwrite, held[0][0], b"wrong", 0) in ("ESTALE", "ETIMEDOUT"), "a write to an old file did not fail")
        for m, (fd, mapped, lost_dir, kept_dir) in zip(mounts, held):
            reads(m / "etc/app/conf", "yesterday")
            reads(m / "new/other", "other")
            equal(("was given up" in m.proc.said(), "ended by the cluster" in m.proc.said()), (True, False), "the log about the session")
            equal(os.stat(m / "new/other").st_ino, ino, "the inode number of the other file")
            equal(sorted(set(os.listdir(m.path)) - {".raft"}), ["etc", "new"], "the names")
            changes = [(os.pwrite, b"wrong", 0), (os.fchmod, 0), (os.ftruncate, 0)] if m is mounts[0] else []
            for call, *args in (os.pread, 5, 0), *changes, (os.fstat,):
                equal(errno_of(call, fd, *args), "ESTALE", f"{call.__name__} of an old file through {m.name}")
            equal(errno_of(lambda: os.stat("other", dir_fd=lost_dir)), "ESTALE", "a lookup in an old directory")
            equal(os.listdir(kept_dir), ["conf"], "a directory that has stayed")
            with open(m / "new/other") as other:
                fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
                equal(mmap.mmap(other.fileno(), 5, mmap.MAP_PRIVATE, mmap.PROT_READ)[:], b"other", "a new mapping")
            mapped.close()
            for old in (fd, lost_dir, kept_dir):
                errno_of(os.close, old)
            equal(alarms(m), 1, f"log lines of {m.name}")
        errno_of(os.close, truncating)
        equal(cluster.ctl("get", "new/other").stdout.strip(), b"other", "the other file")
        cluster.ctl("set", "etc/app/conf", "tomorrow")
        with watch:
            wait_for(lambda: any(name == "conf" for _, name in watch.read()), 10, "a notification in the directory that has stayed")
        (mounts[0] / "new/other").write_text("written")
        for m in mounts:
            reads(m / "etc/app/conf", "tomorrow")
            reads(m / "new/other", "written")


@limit(90)
def test_a_saved_copy_a_subtree_and_a_watch_follow_a_shorter_log(env):
    with env.cluster(1) as cluster:
        take_snapshot(cluster, 1)
        for i in range(30):
            cluster.ctl("set", "app/conf", "today")
        saved = cluster.mount("saved", f"ro,read=available,patience=0.4,saved={env.dir}/saved")
        subtrees = [cluster.mount("local", "ro,read=local,subdir=app"), cluster.mount("node", "ro,read=available,subdir=app")]
        watch = Proc("watch", [program("raftctl"), "--cluster", cluster.toml, "watch", "--allow-loss"], env.dir / "watch.log")
        try:
            wait_for(lambda: cluster.ctl("set", "app/conf", "today") and "app/conf" in watch.said(), 10, "the watch to start")
            wait_saved(cluster, saved)
            for m in subtrees:
                reads(m / "conf", "today")
            saved.stop()
            cluster.stop()
            saved.start()
            fd = os.open(saved / "app/conf", os.O_RDONLY)

            restore(cluster, 1)
            cluster.ctl("set", "private/conf", "secret")
            wait_normal(saved)
            equal(errno_of(os.pread, fd, 9, 0), "ESTALE", "a read of a file from the saved copy")
            os.close(fd)
            for m in subtrees:
                wait_for(lambda: alarms(m), 10, f"{m.name} to notice")
                equal(errno_of((m / "conf").read_text), "ESTALE", "a read in a subtree that does not exist")
            wait_for(lambda: WENT_BACK in watch.said(), 10, "the watch to notice")
            cluster.ctl("set", "app/conf", "again")
            cluster.ctl("set", "last", "1")
            wait_for(lambda: " last " in watch.said(), 10, "the watch to continue")
        finally:
            watch.kill()
        for m in subtrees:
            reads(m / "conf", "again")
        wait_saved(cluster, saved)
        saved.stop()
        cluster.stop()
        saved.start()
        check(is_stale(saved.path), "the mount has a quorum")
        reads(saved / "app/conf", "again")


@limit(90)
def test_a_mount_leaves_a_diverged_node_and_hands_its_lost_files_over(env):
    with env.cluster(3) as cluster:
        cluster.ctl("set", "conf", "yesterday")
        take_snapshot(cluster, 2, 3)
        mounts = [cluster.mount("local", "ro,read=local,timeout=2"), cluster.mount("node", "ro,read=available,patience=0.4,timeout=2")]
        cluster.ctl("set", "conf", "today")
        cluster.ctl("set", "lost", "today")
        wait_remembered(cluster)
        for m in mounts:
            reads(m / "lost", "today")
        fd = os.open(mounts[0] / "lost", os.O_RDONLY)
        restore(cluster, 2, 3)
        cluster.ctl("set", "new", "other")
        cluster.start(1)
        wait_for(lambda: "diverged" in text_of(cluster.ctl("status", code=None)) + cluster.nodes[1].said(), 15, "node 1 to be diverged")
        for m in mounts:
            reads(m / "conf", "yesterday")
            reads(m / "new", "other")
            equal(alarms(m), 1, f"log lines of {m.name}")

        successor = Proc("successor", [program("raftfs"), mounts[0].path, "--take-over", "-f"], env.dir / "successor.log")
        equal(mounts[0].proc.wait(15), 0, "the exit code of the old process")
        mounts[0].proc = successor
        equal(errno_of(os.pread, fd, 9, 0), "ESTALE", "a read of a lost file after a handover")
        os.close(fd)
        reads(mounts[0] / "new", "other")

        cluster.kill(2, 3)
        wait_for(lambda: is_stale(mounts[1].path), 15, "stale reads")
        for m in mounts:
            if errno_of((m / "conf").read_text) != "ETIMEDOUT":
                equal((m / "conf").read_text(), "yesterday", f"conf in {m.name}")
            check(errno_of((m / "lost").read_text) in ("ETIMEDOUT", "ENOENT"), f"{m.name} reads from the diverged node")
