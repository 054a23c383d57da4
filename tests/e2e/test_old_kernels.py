"""Faults that depend on the kernel, or on what /proc shows."""

import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import TREE, Mount, check, equal, errno_of, limit, run, slow, wait_for

DAEMON = """
import fcntl, os, sys
pidfile = open(sys.argv[1], "a")
fcntl.lockf(pidfile, fcntl.LOCK_EX)
print("locked", flush=True)
sys.stdin.readline()
os.execv("/bin/true", ["true"])
"""


def test_the_mount_opens_no_file_in_proc_that_execve_locks():
    """Only the tests in Debian's kernels would notice such a file. See fuse/caller.h; the notifier is a process of its own."""
    code = "".join(re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.S)
                   for path in (TREE / "fuse").rglob("*.c") if "notify" not in path.parent.name)
    used = set(re.findall(r'"/proc/%[.\w]+/(\w+)', code) + re.findall(r'proc_read_file\(\w+, "(\w+)', code))
    equal(used, {"status", "statm", "schedstat", "mountinfo", "fdinfo", "syscall", "environ"}, "the files of other processes")


@limit(60)
def test_execve_with_a_lock_and_without_a_majority_leaves_the_mount_answering(env):
    with env.cluster(1) as c:
        mount = c.mount(options="timeout=2,cache=off")
        with subprocess.Popen([sys.executable, "-c", DAEMON, mount / "pid"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as daemon:
            daemon.stdout.readline()
            c.pause(1)
            with subprocess.Popen(["stat", mount / "missing"], stderr=subprocess.DEVNULL) as lookup:
                time.sleep(1)  # so that the lookup times out during execve; the mount then searches all processes for inner mounts
                daemon.stdin.close()
                wait_for(lambda: lookup.poll() is not None, 20, "the lookup to time out")
            equal(run(["cat", mount / ".raft/status"], env.dir).returncode, 0, "exit code of cat .raft/status")
            c.resume(1)
            wait_for(lambda: daemon.poll() is not None, 20, "execve to end")


@limit(60)
def test_lookups_in_one_directory_each_have_their_own_timeout(env):
    def seconds_for_stat(name):
        begin = time.monotonic()
        check(not os.path.exists(mount / name), f"{name} exists")
        return time.monotonic() - begin
    with env.cluster(1) as c:
        mount = c.mount(options=f"timeout={slow(1):.0f},cache=off")
        c.pause(1)
        with ThreadPoolExecutor(12) as pool:
            longest = max(pool.map(seconds_for_stat, "abcdefghijkl"))
        c.resume(1)
        check(longest < slow(6), f"the slowest of 12 calls has waited {longest:.1f} s, so the timeouts add up")


@limit(60)
def test_a_timeout_leaves_working_directories_their_path(env):
    with env.cluster(1) as c:
        mount = c.mount(options=f"timeout={slow(1):.0f},cache=off")
        inner = mount / "app/inner"
        inner.mkdir(parents=True)
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=inner) as service:
            c.pause(1)
            equal(errno_of(os.stat, inner), "ETIMEDOUT", "stat(2) without a majority")
            equal(os.access(mount / "app", os.F_OK), False, "access(2) without a majority")
            c.resume(1)
            c.wait_leader()
            equal(os.readlink(f"/proc/{service.pid}/cwd"), str(inner), "the working directory")


def test_pread_is_current_if_proc_hides_the_caller(env, shared):
    hidden = Mount(env.dir, "hidden", ["--cluster", shared.cluster.toml], inside=["unshare", "--pid", "--fork", "--kill-child"])
    here, _ = shared.fresh()
    (here / "records").write_bytes(b"old1old2")
    with open(hidden / here.name / "records", "rb") as f:
        equal(os.pread(f.fileno(), 4, 0), b"old1", "the first record")
        (here / "records").write_bytes(b"new1new2")
        equal(os.pread(f.fileno(), 4, 4), b"new2", "the second record after the change")


def test_df_keeps_its_figures_without_a_majority(env):
    with env.cluster(1) as c:
        c.ctl("set", "color", "blue")
        mount = c.mount(options=f"allow_other,read=available,saved={env.dir}/saved")
        wait_for(lambda: any((env.dir / "saved").glob("*")), 10, "the saved copy")
        before = os.statvfs(mount.path)
        c.kill(1)
        wait_for(lambda: errno_of(os.getxattr, mount.path, "user.raft.stale") == "ok", 20, "the mount to notice the loss")
        after = os.statvfs(mount.path)
        check(after.f_blocks == before.f_blocks and after.f_bavail > 0, f"statvfs gave {before}, and now gives {after}")
