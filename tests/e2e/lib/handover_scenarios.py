"""Handovers that run twice: from today's raftfs, and in upgrade_clusters.py from the raftfs of the last release."""

import fcntl
import mmap
import os
import subprocess
import threading
import time

from handovers import Call, hand_over, status_of
from harness import LIBC, check, equal, wait_for
from inotify_events import Watch
from lock_checks import has_waiter, try_flock, try_lockf

CLONE_FILES = 0x400


def is_stale(m):
    return "\nstale: " in (m / ".raft/status").read_text()


def outlast_two_handovers(env, first_programs):
    """The first process of the mount starts in the context `first_programs`."""
    with env.cluster(1) as c:
        with first_programs:
            a = c.mount("a")
        b = c.mount("b")
        for name in "flock", "lockf", "wanted", "removed", "elsewhere", "truncated", "owned":
            (a / name).write_text("old text")
        (a / "mapped-shm").write_bytes(b"." * 4096)
        (a / "versioned").write_text("first version")
        (a / "dir").mkdir()
        (a / "gone").mkdir()
        names = sorted(f"{i:03}" + "x" * 240 for i in range(140))  # more than one getdents(2)
        for name in names:
            (a / "dir" / name).touch()
        c.ctl("snapshot", "create", "before")
        bound = env.dir / "mnt-bound"
        bound.mkdir()
        subprocess.run(["mount", "--bind", a / "dir", bound], check=True)

        def opened(name, mode="r+b"):
            return open(a / name, mode, buffering=0)
        f = {name: opened(name) for name in ("flock", "lockf", "wanted", "removed", "elsewhere", "owned", "mapped-shm")}
        f.update(truncated=opened("truncated", "wb"), versioned=opened("versioned", "rb"), version=opened(".raft/version", "rb"),
                 past=opened(".raft/history/before/removed", "rb"))
        fcntl.flock(f["flock"], fcntl.LOCK_EX)
        fcntl.lockf(f["lockf"], fcntl.LOCK_EX)
        os.setxattr(f["owned"].fileno(), "user.raft.owner", b"open")
        os.unlink(a / "removed")
        os.unlink(b / "elsewhere")
        gone = os.open(a / "gone", os.O_RDONLY)
        os.rmdir(b / "gone")
        equal(f["versioned"].read(6), b"first ", "the start of a file")
        (b / "versioned").write_text("other contents")
        mapping = mmap.mmap(f["mapped-shm"].fileno(), 4096)
        equal(mapping[0:2], b"..", "the mapping")
        listing = os.scandir(a / "dir")
        listed = [next(listing).name]
        holder = open(b / "wanted")
        fcntl.flock(holder, fcntl.LOCK_EX)
        waiter = Call(fcntl.flock, f["wanted"], fcntl.LOCK_EX).wait_until_blocked()
        wait_for(lambda: has_waiter(c), 10, "the request for the lock to be queued")
        session, version = status_of(a, "session"), (a / ".raft/version").read_bytes()

        hand_over(a)
        hand_over(a, "--cluster", c.toml, "-o", "timeout=20")

        equal(status_of(a, "session"), session, "the session")
        equal((try_flock(b / "flock"), try_lockf(b / "lockf")), ("EAGAIN", "EAGAIN"), "taking the held locks on another mount")
        equal(f["flock"].write(b"new"), 3, "a write under the lock")
        check(waiter.is_alive(), f"the wait for a held lock has ended with {waiter.outcome}")
        holder.close()
        waiter.result()
        equal(try_flock(b / "wanted"), "EAGAIN", "taking the lock that the waiter has got")
        equal([f[name].read() for name in ("removed", "elsewhere", "past")], [b"old text"] * 3, "removed and past files")
        equal(f["versioned"].read(), b"version", "the rest of a file that was replaced while it was read")
        equal(f["version"].read(), version, "an open file in .raft/")
        equal(os.fstat(gone).st_nlink, 0, "the links of a removed directory")
        f["truncated"].write(b"new")
        equal((b / "truncated").read_text(), "new", "a file that was opened with O_TRUNC, after the first write")
        mapping[0:1] = b"a"
        with open(b / "mapped-shm", "r+b") as other:
            os.pwrite(other.fileno(), b"b", 1)
        wait_for(lambda: mapping[0:2] == b"ab", 10, "the mapping to show its own change and that of another mount")
        equal(sorted(listed + [e.name for e in listing]), names, "a listing that began before the handover")
        equal(sorted(os.listdir(bound)), names, "a bind mount")
        check((b / "owned").exists(), "the owned file is gone while it is open")

        subprocess.run(["umount", bound], check=True)
        mapping.close()
        os.close(gone)
        for file in f.values():
            file.close()
        wait_for(lambda: not (b / "owned").exists(), 10, "the owned file to vanish after its close")
        wait_for(lambda: (try_flock(b / "flock"), try_lockf(b / "lockf")) == ("ok", "ok"), 10, "the locks to end with their files")


def move_without_a_quorum(env, first_programs):
    with env.cluster(1) as c:
        with first_programs:
            a, b = c.mount("a", "timeout=60"), c.mount("b", f"ro,read=available,patience=0.2,saved={env.dir}/data-saved")
            watched = c.mount("watched", "notify")
        copy = env.dir / "data-saved/copy"
        (a / "log").write_text("first\n")
        wait_for(lambda: "saved_lacks" not in (b / ".raft/status").read_text() and
                 copy.exists() and b"first" in copy.read_bytes(), 10, "the saved copy")
        is_paused = threading.Event()

        def append_without_a_quorum():
            # Children must not inherit the file. With older kernels, their close(2) would wait for the write.
            equal(LIBC.unshare(CLONE_FILES), 0, "unshare(2)")
            with open(a / "log", "ab", buffering=0) as log:
                c.pause(1)  # the node applies the append later, and then gets it a second time
                is_paused.set()
                return log.write(b"once\n")
        append = Call(append_without_a_quorum)
        wait_for(is_paused.is_set, 10, "the file to be open")
        append.wait_until_blocked()
        wait_for(lambda: is_stale(b), 20, "mount b to be stale")
        hand_over(b)
        check(is_stale(b), "the successor does not know that the mount is stale")
        equal((b / "log").read_text(), "first\n", "a stale read")
        hand_over(a)
        hand_over(watched)
        c.resume(1)
        equal(append.result(), 5, "the result of the write")
        equal((a / "log").read_text(), "first\nonce\n", "the file")

        wait_for(lambda: not is_stale(b), 20, "mount b to have a quorum")
        watch = Watch(watched.path)
        is_done = False

        def create_files():
            n = 0
            while not is_done or n == 0:
                (a / f"new{n}").touch()
                n += 1
                time.sleep(0.003)
            return {("CREATE", f"new{i}") for i in range(n)}
        (a / "seen").touch()
        wait_for(lambda: ("CREATE", "seen") in watch.read(), 10, "the first notification")
        creator = Call(create_files)
        hand_over(watched)
        is_done = True
        created = creator.result()
        wait_for(lambda: created <= set(watch.read()), 10, "a notification of each file that was created meanwhile")
        wait_for(lambda: b"seen" in copy.read_bytes(), 10, "the successor to save the copy")


def facts(path):
    try:
        st = os.stat(path)
    except FileNotFoundError:
        return None
    return st.st_ino, st.st_mode, st.st_size
