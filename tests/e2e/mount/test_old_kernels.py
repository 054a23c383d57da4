"""Faults that depend on the kernel, or on what /proc shows."""

import contextlib
import ctypes
import mmap
import os
import re
import signal
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import KERNEL, LIBC, TREE, Mount, Skipped, check, equal, errno_of, limit, program, run, slow, wait_for
from truncations import blind_mount

DAEMON = """
import fcntl, os, sys
pidfile = open(sys.argv[1], "a")
fcntl.lockf(pidfile, fcntl.LOCK_EX)
print("locked", flush=True)
sys.stdin.readline()
os.execv("/bin/true", ["true"])
"""


def test_the_mount_opens_no_file_in_proc_that_execve_locks():
    """Only the tests in Debian's kernels would notice such a file. See fuse/proc/files.h; watched.c runs in the notifier."""
    code = "".join(re.sub(r"/\*.*?\*/", "", path.read_text(), flags=re.S)
                   for path in (TREE / "fuse").rglob("*.c") if path.name != "watched.c")
    # Two functions run only for a single thread that waits in another call: see find_thread() in fuse/core/open_files/commands.c.
    # is_in_foreground() first makes sure that the process is not in that part of execve(2).
    code, n = re.subn(r"^static bool (may_be_shell|is_worker|is_in_foreground)\(.*?^}", "", code, flags=re.S | re.M)
    equal(n, 3, "the functions that may read more")
    used = set(re.findall(r'"/proc/%[.\w]+/(\w+)', code) + re.findall(r'proc_(?!number)\w+\(\w+, "(\w+)', code))
    used |= set(re.search(r'THREAD_STATUS \? "(\w+)" : "(\w+)"', code).groups())
    equal(used, {"comm", "status", "statm", "schedstat", "mountinfo", "fdinfo", "syscall", "environ"}, "the files of other processes")


def test_the_reply_to_init_has_each_wanted_feature_and_no_other(env, shared):
    """The bits are those of linux/fuse.h. libfuse drops some features that raftfs asks it for."""
    always = {"ASYNC_READ": 0, "POSIX_LOCKS": 1, "ATOMIC_O_TRUNC": 3, "EXPORT_SUPPORT": 4, "BIG_WRITES": 5, "FLOCK_LOCKS": 10,
              "AUTO_INVAL_DATA": 12, "DO_READDIRPLUS": 13, "READDIRPLUS_AUTO": 14, "PARALLEL_DIROPS": 18, "MAX_PAGES": 22}
    newer = {"DIRECT_IO_ALLOW_MMAP": 36} if KERNEL >= (6, 6) else {}
    idmap = {"ALLOW_IDMAP": 40} if KERNEL >= (6, 12) else {}
    init_ext = 1 << 30  # only says that the reply has 64 bits
    for options, more in ("rw", {}), ("acl", {"DONT_MASK": 6, "POSIX_ACL": 20, "SETXATTR_EXT": 29}), ("idmap", idmap):
        mount = Mount(env.dir, options, ["--cluster", shared.cluster.toml], options=f"debug,{options}")
        reply = int(re.search(r"INIT: .* the reply has (0x\w+)", mount.proc.said())[1], 16) & ~init_ext
        equal([bit for bit in range(64) if reply >> bit & 1], sorted({**always, **newer, **more}.values()), f"the features with {options}")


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
        home = mount / "app"
        (home / "inner").mkdir(parents=True)
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=home) as service:
            c.pause(1)
            equal(errno_of(os.stat, home / "inner"), "ETIMEDOUT", "stat(2) without a majority")
            equal(os.access(home, os.F_OK), False, "access(2) without a majority")
            c.resume(1)
            c.wait_leader()
            equal(os.readlink(f"/proc/{service.pid}/cwd"), str(home), "the working directory")


@limit(90)
def test_a_crash_during_lookups_leaves_inner_mounts_and_working_directories(env):
    def served_by():
        with contextlib.suppress(OSError):
            return int(re.search(r"^pid: (\d+)", (mount / ".raft/status").read_text(), re.M)[1])

    def sent_lookups():
        return mount.proc.said().count("opcode: LOOKUP")
    with env.cluster(1) as c, ThreadPoolExecutor(2) as pool:
        mount = Mount(env.dir, "a", ["--cluster", c.toml], "cache=off,debug,timeout=60", {"RAFTFS_STANDBY": "1"})
        inner, home = mount / "app/cache", mount / "home"
        inner.mkdir(parents=True)
        home.mkdir()
        equal(run(["mount", "-t", "tmpfs", "volume", inner], env.dir).returncode, 0, "exit code of mount")
        (inner / "data").touch()
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE, cwd=home) as service:
            before = sent_lookups()
            c.pause(1)
            calls = [pool.submit(errno_of, os.stat, path) for path in (inner / "data", home)]
            wait_for(lambda: sent_lookups() >= before + 2, 20, "both lookups to reach raftfs")
            mount.proc.signal(signal.SIGKILL)
            c.resume(1)
            interim = wait_for(served_by, 30, "the next raftfs")
            try:
                equal([call.result(slow(20)) for call in calls], ["ok", "ok"], "the calls that were looking up their paths")
                equal((os.listdir(inner), os.readlink(f"/proc/{service.pid}/cwd")), (["data"], str(home)), "the inner mount, and the cwd")
            finally:
                os.kill(interim, signal.SIGINT)


def test_a_caller_that_proc_hides_reads_one_version(env, shared):
    hidden = blind_mount(env, shared)
    here, _ = shared.fresh()
    (here / "records").write_bytes(b"old1old2")
    with open(hidden / here.name / "records", "rb", 0) as f, open(hidden / here.name / "records", "r+b", 0) as writable:
        equal((f.read(4), writable.read(4)), (b"old1", b"old1"), "the first record")
        (here / "records").write_bytes(b"new1new2")
        equal(f.read(4), b"old2", "the second record after the change")
        equal(os.pread(writable.fileno(), 4, 4), b"new2", "that record through a descriptor that can write")
        equal(os.pread(f.fileno(), 8, 0), b"new1new2", "the file from its start")
    equal(hidden.proc.said().count("cannot see a program"), 1, "the number of warnings")
    (here / "conf").write_text("host=1\nport=1\n")
    script = """{ read host; printf 'host=2\\nport=2\\n' > "$1"; read port; } < "$2"; echo $host $port"""
    done = run(["bash", "-c", script, "-", here / "conf", hidden / here.name / "conf"], env.dir)
    equal(done.stdout + done.stderr, b"host=1 port=1\n", "the lines that a shell has read")


def test_df_keeps_its_figures_without_a_majority(env):
    with env.cluster(1) as c:
        c.ctl("set", "color", "blue")
        mount = c.mount(options=f"allow_other,ro,read=available,saved={env.dir}/saved")
        wait_for(lambda: any((env.dir / "saved").glob("*")), 10, "the saved copy")
        before = os.statvfs(mount.path)
        c.kill(1)
        wait_for(lambda: errno_of(os.getxattr, mount.path, "user.raft.stale") == "ok", 20, "the mount to notice the loss")
        after = os.statvfs(mount.path)
        check(after.f_blocks == before.f_blocks and after.f_bavail > 0, f"statvfs gave {before}, and now gives {after}")


def test_files_that_are_named_for_it_can_be_mapped_shared_and_stay_current(env, shared):
    mapping = Mount(env.dir, "mapping", ["--cluster", shared.cluster.toml], options="mmap=*.idx,mmap=tab?e")
    there, _ = shared.fresh()
    for name in "table", "a.idx", "city.mmdb":
        (there / name).write_bytes(b"old")
        with open(mapping / there.name / name, "rb", 0) as f, mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_READ) as view:
            equal(view[:], b"old", f"the mapping of {name}")
            (there / name).write_bytes(b"new")
            equal(os.pread(f.fileno(), 9, 0), b"new", f"pread(2) of {name} after a change")
            wait_for(lambda: view[:] == b"new", 10, f"the mapping of {name} to follow the change")
    with open(mapping / there.name / "new.idx", "w+b", 0) as f:
        f.truncate(mmap.PAGESIZE)
        with mmap.mmap(f.fileno(), 0) as view:
            f.write(b"1" * mmap.PAGESIZE)
            equal(view[:1], b"1", "the mapping of a page that was written")
            (there / "new.idx").write_bytes(b"2" * mmap.PAGESIZE)
            wait_for(lambda: view[:1] == b"2", 10, "that mapping to follow a change")
            view[:1] = b"3"
            view.flush()
    equal((there / "new.idx").read_bytes()[:2], b"32", "the file after a change through the mapping")


def read_entries(fd, size):
    """One getdents64(2): the name, the inode number and the next offset of each entry."""
    buffer, entries, at = ctypes.create_string_buffer(size), [], 0
    end = LIBC.getdents64(fd, buffer, size)
    check(end >= 0, f"getdents64: {os.strerror(ctypes.get_errno())}")
    while at < end:
        ino, offset, length = struct.unpack_from("QqH", buffer, at)
        entries.append((buffer.raw[at + 19:at + length].split(b"\0")[0].decode(), ino, offset))
        at += length
    return entries


def test_compat32_shows_only_numbers_of_32_bits(env, shared):
    small = Mount(env.dir, "small", ["--cluster", shared.cluster.toml], options="compat32")
    there, _ = shared.fresh()
    names = [f"file{i}" for i in range(40)]
    for name in names:
        (there / name).touch()
    for directory, wanted in (small / there.name, names), (small / ".raft", os.listdir(shared.a / ".raft")):
        fd = os.open(directory, os.O_RDONLY)
        entries = [e for part in iter(lambda: read_entries(fd, 200), []) for e in part]
        equal(sorted(name for name, _, _ in entries), sorted([".", "..", *wanted]), f"the names in {directory}")
        check(all(0 < ino < 1 << 32 and offset < 1 << 31 for _, ino, offset in entries), f"large numbers in {entries}")
        equal([os.stat(directory / name).st_ino for name, _, _ in entries[2:]], [ino for _, ino, _ in entries[2:]], "stat(2)")
        os.lseek(fd, entries[4][2], os.SEEK_SET)
        equal(read_entries(fd, 200)[0][0], entries[5][0], "the name after seekdir(3)")
        os.close(fd)


@contextlib.contextmanager
def idmapped(directory):
    """A descriptor of a detached mount of `directory`, in which the stored user 0 is the host's user 100000."""
    open_tree, mount_setattr, at_fdcwd, at_empty_path, clone, idmap = 428, 442, -100, 0x1000, 1, 0x100000
    with subprocess.Popen(["unshare", "-U", "cat"], stdin=subprocess.PIPE) as holder:
        wait_for(lambda: os.readlink(f"/proc/{holder.pid}/ns/user") != os.readlink("/proc/self/ns/user"), 10, "the namespace")
        for name in "uid_map", "gid_map":
            Path(f"/proc/{holder.pid}/{name}").write_text("0 100000 65536")
        with open(f"/proc/{holder.pid}/ns/user") as namespace:
            tree = LIBC.syscall(open_tree, at_fdcwd, bytes(directory), clone)
            rc = LIBC.syscall(mount_setattr, tree, b"", at_empty_path, struct.pack("4Q", idmap, 0, 0, namespace.fileno()), 32)
    try:
        yield tree if rc == 0 else None
    finally:
        os.close(tree)


def test_an_idmapped_mount_maps_owners_and_gives_its_root_no_privileges(env, shared):
    if KERNEL < (6, 12):
        raise Skipped("FUSE allows idmapped mounts from Linux 6.12 on")
    there, _ = shared.fresh()
    with idmapped(Mount(env.dir, "plain", ["--cluster", shared.cluster.toml], options="allow_other,noidmap").path) as tree:
        equal(tree, None, "an idmapped mount with noidmap")
    mount = Mount(env.dir, "mapped", ["--cluster", shared.cluster.toml], options="allow_other,idmap")
    with idmapped(mount.path) as tree:
        equal(os.stat(there.name, dir_fd=tree).st_uid, 100000, "the mapped owner")

        def as_mapped_root(script):
            return subprocess.run(["sh", "-c", f"cd /proc/self/fd/{tree} && {script}"], user=100000, group=100000, pass_fds=[tree],
                                  capture_output=True).returncode
        equal(as_mapped_root(f"echo x > {there.name}/new"), 0, "exit code of echo")
        equal(os.stat(there / "new").st_uid, 0, "the stored owner of a new file")
        check(as_mapped_root("ls .raft/keys") != 0, "the root of the mapping lists .raft/keys")
    for options, code in ("allow_other,noidmap", 6), ("allow_other", 0), ("allow_other,idmap", 0):
        done = run([program("raftfs"), mount.path, "--take-over", "--check", "--cluster", shared.cluster.toml, "-o", options], env.dir)
        equal(done.returncode, code, f"exit code of a check with {options}")
    equal(errno_of(os.listdir, mount / ".raft/keys"), "ok", "the host's root lists .raft/keys")
