"""Today's `raftctl sync` takes over the directories of the releases 1.1.0 and 1.2.0."""

import os
import shutil
import signal
import threading
from pathlib import Path

from disks import SmallDisk
from harness import check, equal, limit
from make_trees import make, make_tree
from releases import release
from sync_crashes import all_files, list_steps, run_with_fault
from synced import SyncedHost

FILES = {"conf": "good", "sub/deep/file": "deep", "link": "->conf"}


def make_old_directory(cluster, top):
    make_tree(top, {"displaced": "before"})
    with release("1.1.0"):
        cluster.ctl("sync", "app", top, "--once", "--in-place", "--force")
    (top / "local").write_text("mine")
    check((top / "conf").is_symlink(), "the release has made no links")


def test_the_service_reads_on_during_the_conversion(env):
    with env.cluster(1) as cluster:
        top, seen, is_over = env.dir / "site", set(), threading.Event()
        make(cluster.mount("a") / "app", FILES).chmod(0o700)
        make_old_directory(cluster, top)
        inodes = [(top / name).stat().st_ino for name in ("conf", "sub")]

        def read():
            while not is_over.is_set():
                seen.update(os.path.exists(top / name) for name in FILES)

        threading.Thread(target=read, daemon=True).start()
        done = cluster.ctl("sync", "app", top, "--once", "--exec", "echo reloaded")
        is_over.set()
        equal((seen, done.stdout), ({True}, b""), "whether the files were there, and the reloads")
        equal((sorted(os.listdir(top)), all_files(top)), (["conf", "link", "local", "sub"], {**FILES, "local": "mine"}), "the files")
        equal([(top / name).stat().st_ino for name in ("conf", "sub")], inodes, "the inodes")
        equal((top / "conf").stat().st_mode & 0o777, 0o600, "the mode of a file whose directory is closed in the cluster")
        equal([path.read_text() for path in env.dir.glob(".site*-before-*/displaced")], ["before"], "what the release had set aside")


def test_files_that_1_2_0_had_packed_come_back_after_a_power_cut(env):
    with env.cluster(1) as cluster, SmallDisk(env.dir / "disk", 8 << 20) as disk:
        top = disk.path
        make_tree(top, {"conf": "mine"})
        cluster.ctl("set", "app/conf", "untested")
        with release("1.2.0"), SyncedHost(cluster, "h") as host:
            host.args = ["sync", "app", top, "--in-place", "--force", "--exec", "echo reloading; sleep 5"]
            host.start().wait_said("reloading")
            os.kill(next(p for p in host.children() if Path(f"/proc/{p}/comm").read_text() == "sync-rescuer\n"), signal.SIGKILL)
            host.proc.kill()
        check((top / ".raftctl-sync/original.tar.gz").exists(), "the release has packed nothing")
        cluster.ctl("sync", "app", top, "--prepare", "--in-place", "--service", "none")
        equal((top / "conf").read_text(), "mine", "the user's file")


@limit(600)
def test_a_crash_at_each_step_of_the_conversion(env):
    with env.cluster(1) as cluster, SmallDisk(env.dir / "disk", 8 << 20) as disk:
        cluster.ctl("deploy", make(env.dir / "source", FILES), "app")

        def reset(top):
            for path in disk.path.iterdir():
                path.unlink() if path.is_symlink() or path.is_file() else shutil.rmtree(path)
            make_old_directory(cluster, top)
            disk.sync()

        for top in disk.path, disk.path / "site":
            args = ["sync", "app", top, "--prepare", "--service", "none"]
            reset(top)
            for step in list_steps(cluster, args):
                for fault in "power", "power after the journal":
                    reset(top)
                    run_with_fault(cluster, args, step, disk, fault)
                    cluster.ctl(*args)
                    equal(all_files(top), {**FILES, "local": "mine"}, f"the files after '{fault}' at {step}")
                    check(any(disk.path.rglob("*before-*")), f"the user's file is lost after '{fault}' at {step}")
