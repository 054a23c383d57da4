"""System calls that wait for the cluster because it has no quorum. SIGINT and SIGKILL must end each of them at once, and so must the
end of raftfs. Afterwards, `.raft/last_error` describes the last failure."""

import errno
import fcntl
import mmap
import os
import signal
import struct
import time
from pathlib import Path

from file_calls import PUNCH, fallocate, get
from harness import READ_MAPPING, check, equal, errno_of, limit, slow, wait_for
from truncations import TRUNCATE, attempts

SLEEPER = "sleep with a dirty mapping"
LOCK_1 = struct.pack("hhqqi", fcntl.F_WRLCK, os.SEEK_SET, 0, 1, 0) # a flock of the first byte


def calls(top):
    """{name: a function that makes a call which needs an answer of the cluster}. The files are opened now, while there is a quorum."""
    f, g = os.open(top / "f", os.O_RDWR), os.open(top / "g", os.O_RDWR)
    here = os.open(top, os.O_RDONLY | os.O_DIRECTORY)
    locked = [os.open(top / "locked", os.O_RDWR) for _ in range(5)]
    return {
        "open": lambda: os.open(top / "f", os.O_RDONLY),
        "create": lambda: os.open("new", os.O_WRONLY | os.O_CREAT, dir_fd=here),
        "stat": lambda: os.stat(top / "f"),
        "fstat": lambda: os.fstat(f),
        "access": lambda: os.access(top / "f", os.R_OK) or os.stat(top / "f"), # os.access() hides the errno, os.stat() shows it
        "chdir": lambda: os.chdir(top / "folder"),
        "execve": lambda: os.execv(top / "program", ["program"]),
        "read": lambda: os.pread(f, 10, 0),
        "write": lambda: os.pwrite(f, b"x", 0),
        "truncate": lambda: os.truncate(top / "f", 1),
        "ftruncate": lambda: os.ftruncate(f, 1),
        "fallocate": lambda: fallocate(f, PUNCH, 0, 1),
        "seek": lambda: os.lseek(f, 0, os.SEEK_DATA),
        "copy": lambda: os.copy_file_range(f, g, 3, 0, 0),
        "list": lambda: os.listdir(here),
        "mkdir": lambda: os.mkdir("d", dir_fd=here),
        "rmdir": lambda: os.rmdir("folder", dir_fd=here),
        "unlink": lambda: os.unlink("g", dir_fd=here),
        "rename": lambda: os.rename("f", "h", src_dir_fd=here, dst_dir_fd=here),
        "link": lambda: os.link("f", "f2", src_dir_fd=here, dst_dir_fd=here),
        "symlink": lambda: os.symlink("x", "l", dir_fd=here),
        "readlink": lambda: os.readlink("link", dir_fd=here),
        "mkfifo": lambda: os.mkfifo("p", dir_fd=here),
        "fchmod": lambda: os.fchmod(f, 0o600),
        "utime": lambda: os.utime(f, (1, 1)),
        "setxattr": lambda: os.setxattr(f, "user.x", b"1"),
        "getxattr": lambda: os.getxattr(f, "user.x"),
        "listxattr": lambda: os.listxattr(f),
        "open with O_TMPFILE": lambda: os.open(top, os.O_TMPFILE | os.O_RDWR),
        "flock": lambda: fcntl.flock(locked[0], fcntl.LOCK_SH),
        "flock that does not wait": lambda: fcntl.flock(locked[1], fcntl.LOCK_SH | fcntl.LOCK_NB),
        "fcntl": lambda: fcntl.lockf(locked[2], fcntl.LOCK_EX, 1, 1),
        "fcntl that does not wait": lambda: fcntl.lockf(locked[3], fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 2),
        "F_GETLK": lambda: fcntl.fcntl(locked[4], fcntl.F_GETLK, LOCK_1),
    }


def prepare(top):
    for name in ("f", "g", "locked"):
        (top / name).write_text("content")
    for name in ("m1", "m2-shm", "m3-shm"):
        (top / name).write_bytes(b"m" * 65536)
    (top / "program").write_text("#!/bin/sh\n")
    os.chmod(top / "program", 0o755)
    os.mkdir(top / "folder")
    os.symlink("f", top / "link")
    return calls(top)


def begin(call, gate=None):
    """Start a child process that makes the call and exits with its errno. With a pipe as `gate`, the call is a generator with two
    steps, and the child begins the second step when it can read a byte from the pipe. Returns the pid."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT]) # an early SIGINT must wait until the child no longer ignores it
    pid = os.fork()
    if pid == 0:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGINT])
    if pid == 0:
        code = 0
        try:
            steps = call()
            if gate:
                next(steps)
                os.read(gate[0], 1)
                next(steps, None)
        except OSError as e:
            code = e.errno
        finally:
            os._exit(code)
    return pid


def ends_of_handles(top):
    """{name: a generator with two steps}. The first step opens, locks or maps a file. The second needs the cluster: it closes,
    unlocks or syncs the file, or reads or writes the mapping."""
    def locked(end):
        fd = os.open(top / "locked", os.O_RDWR)
        fcntl.lockf(fd, fcntl.LOCK_SH, 1, 9)
        yield
        end(fd)

    def map_and_read():
        m = mmap.mmap(os.open(top / "m1", os.O_RDONLY), 65536, **READ_MAPPING)
        yield
        m[0]

    def map_and_write(name, end):
        m = mmap.mmap(os.open(top / name, os.O_RDWR), 65536)
        m[0] # loads the page, so that writing to it needs no request
        yield
        m[:5] = b"dirty"
        end(m)
    return {
        "mapped read": map_and_read,
        "msync": lambda: map_and_write("m2-shm", lambda m: m.flush()),
        SLEEPER: lambda: map_and_write("m3-shm", lambda m: time.sleep(1000)),
        "close that unlocks": lambda: locked(os.close),
        "fcntl that unlocks": lambda: locked(lambda fd: fcntl.lockf(fd, fcntl.LOCK_UN)),
    }


def open_early(calls, gate):
    """Start children that do the first step of each of the calls, such as those of ends_of_handles(). Returns {name: pid}."""
    children = {name: begin(call, gate) for name, call in calls.items()}
    for name, pid in children.items():
        wait_for(lambda: stands_at_gate(pid), 10, f"the first step of {name}")
    return children


def stands_at_gate(pid):
    return "pipe_read" in Path(f"/proc/{pid}/wchan").read_text()


def under_way(waiting, early=None, gate=None):
    """Start children that make the calls, and let those of open_early() begin their second step. Returns {name: pid} once all of
    them wait for the cluster."""
    children = {name: begin(call) for name, call in waiting.items()}
    if gate:
        os.write(gate[1], b"." * len(early))
        children.update(early)
        wait_for(lambda: not any(map(stands_at_gate, early.values())), 10, "the children to begin their second step")
    settled = time.monotonic() + slow(0.5)
    wait_for(lambda: time.monotonic() > settled, 2, "the calls to start")
    for name, pid in children.items():
        check(state_of(pid) != "Z", f"{name} did not wait for the cluster")
    return children


def end_of(name, pid, why):
    """Wait until the child has ended; return its status as waitpid(2) does."""
    status = []

    def ended():
        done, code = os.waitpid(pid, os.WNOHANG)
        status.append(code)
        return done == pid
    wait_for(ended, 5, f"{name} to end by {why}")
    return status[-1]


def lose_quorum(cluster, mount):
    leader = cluster.wait_leader()
    cluster.kill(*[id for id in cluster.ids if id != leader])
    wait_for(lambda: cluster.leader_now() is None, 10, "the last node to stop being the leader")
    wait_for(lambda: b"lease: valid" not in get(mount / ".raft/status"), 10, "the mount to stop answering from its cache")


def state_of(pid):
    with open(f"/proc/{pid}/stat") as f:
        return f.read().rsplit(")", 1)[1].split()[0]


def close_files_in(top):
    """A node that starts would inherit these descriptors and close them. If the kernel gives it the lock owner of a killed child,
    this close(2) waits for the quorum that the node is to restore."""
    for fd in map(int, os.listdir("/proc/self/fd")):
        link = f"/proc/self/fd/{fd}"
        if os.path.islink(link) and Path(os.readlink(link)).is_relative_to(top):
            os.close(fd)


def goes_on(call, what):
    """Check that the call gets an answer. That may be an error such as EEXIST, because the same call was made before."""
    name = errno_of(call)
    check(name in ("ok", "EEXIST", "ENOENT", "ENOTEMPTY", "ENODATA", "EAGAIN"), f"{what} gave {name} with a quorum")


@limit(120)
def test_each_waiting_call_ends_with_a_signal_or_succeeds_when_the_quorum_returns(env):
    with env.cluster(3) as cluster:
        a = cluster.mount("a")
        waiting, gates = prepare(a.path), {number: os.pipe() for number in (signal.SIGINT, signal.SIGKILL)}
        early = {number: open_early(ends_of_handles(a.path), gate) for number, gate in gates.items()}
        lose_quorum(cluster, a)
        for number, gate in gates.items():
            children = under_way(waiting, early[number], gate)
            for pid in children.values():
                os.kill(pid, number)
            sent = time.monotonic()
            for name, pid in children.items():
                end_of(name, pid, signal.Signals(number).name)
            env.note(f"{len(children)} calls ended {time.monotonic() - sent:.2f} s after {signal.Signals(number).name}")
        children = under_way(waiting)
        close_files_in(a.path)
        cluster.start()
        cluster.wait_ready()
        for name, pid in children.items():
            goes_on(lambda: give(end_of(name, pid, "the quorum's return")), name)
        cluster.wait_agreed()


def calls_that_truncate(top):
    """Like ends_of_handles(). The second step must follow before the mount commits the truncation by itself."""
    def truncated(name, end):
        fd = os.open(top / name, TRUNCATE)
        yield
        end(fd)
    return {"close": lambda: truncated("close", os.close), "fsync": lambda: truncated("fsync", os.fsync),
            "exit": lambda: truncated("exit", lambda fd: os._exit(0))}


@limit(90)
def test_calls_that_wait_for_a_truncation_end_with_a_signal_or_with_raftfs(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a")
        calls = calls_that_truncate(a.path)
        for number, hits_raftfs in (signal.SIGINT, False), (signal.SIGKILL, False), (signal.SIGKILL, True):
            for attempt in attempts():
                cluster.resume(1)
                for name in calls:
                    (a / name).write_text("old")
                with attempt:
                    gate = os.pipe()
                    early = open_early(calls, gate)
                    cluster.pause(1)
                    attempt.stop_clock()
                    children = under_way({}, early, gate)
            for pid in [a.proc.pid] if hits_raftfs else children.values():
                os.kill(pid, number)
            ends = {name: end_of(name, pid, number.name) for name, pid in children.items()}
        cluster.resume(1)
        a.kill()
        check(ends.pop("exit") == 0 and set(ends.values()) <= {errno.ENOTCONN << 8, errno.ECONNABORTED << 8}, f"the statuses: {ends}")


def give(status):
    """Raise an OSError if the child's call failed with an errno."""
    check(os.WIFEXITED(status), f"a child ended with status {status}")
    if os.WEXITSTATUS(status) != 0:
        raise OSError(os.WEXITSTATUS(status), "")


@limit(120)
def test_every_call_works_while_each_node_is_killed_in_turn(env):
    with env.cluster(3) as cluster:
        a = cluster.mount("a")
        for id in cluster.ids:
            os.mkdir(a / str(id))
            waiting = prepare(a / str(id))
            cluster.kill(id)
            for name, call in waiting.items():
                goes_on(lambda: give(end_of(name, begin(call), "its own")), name)
            cluster.start(id)
            cluster.wait_ready()


@limit(60)
def test_processes_that_wait_for_a_directory_lock_in_the_kernel_end_after_ctrl_c(env):
    """To create a file, the kernel locks the directory. Processes that wait for this lock cannot be interrupted until the first
    process has ended its call. But then SIGINT must end them at once."""
    timeout_s = 3
    with env.cluster(3) as cluster:
        a = cluster.mount("a", f"timeout={timeout_s}")
        here = os.open(a.path, os.O_RDONLY | os.O_DIRECTORY)
        lose_quorum(cluster, a)

        def create(name):
            return begin(lambda: os.open(name, os.O_WRONLY | os.O_CREAT, dir_fd=here))
        first = create("first")
        wait_for(lambda: state_of(first) == "S", 2, "the first one to wait for the cluster")
        began = time.monotonic()
        behind = [create(f"behind-{i}") for i in range(4)]
        for pid in behind:
            wait_for(lambda: state_of(pid) == "D", 2, "the others to wait in the kernel")
            os.kill(pid, signal.SIGINT)
        for pid in behind:
            equal(end_of("a process that waits in the kernel", pid, "SIGINT"), signal.SIGINT, "the signal that ended it")
        env.note(f"{len(behind)} ended {time.monotonic() - began:.2f} s after SIGINT, after one that was not interrupted")
        check(time.monotonic() - began < slow(timeout_s + 1), "the processes also waited for each other")
        equal(end_of("the first", first, "itself"), errno.ETIMEDOUT << 8, "the status of the process that got no signal")


@limit(60)
def test_when_raftfs_dies_all_waiting_calls_end_and_a_new_raftfs_can_mount(env):
    with env.cluster(3) as cluster:
        a = cluster.mount("a")
        waiting, gate = prepare(a.path), os.pipe()
        early = open_early(ends_of_handles(a.path), gate)
        lose_quorum(cluster, a)
        children = under_way(waiting, early, gate)
        a.proc.signal(signal.SIGKILL)
        os.kill(children[SLEEPER], signal.SIGKILL)
        ends = {name: end_of(name, pid, "the death of raftfs") for name, pid in children.items()}
        a.proc.wait(5, "SIGKILL")
        others = {"mapped read": signal.SIGBUS, "msync": errno.EIO << 8, SLEEPER: signal.SIGKILL}
        for name, status in ends.items():
            has_faulted = name == "msync" and status == signal.SIGBUS  # its page was gone, so the store itself waited
            check(status in (errno.ENOTCONN << 8, errno.ECONNABORTED << 8) or status == others.get(name) or has_faulted,
                  f"{name} ended with status {status}")
        equal(errno_of(os.stat, a.path), "ENOTCONN", "stat of the dead mount")
        cluster.start()
        cluster.wait_ready()
        a.start()
        equal(get(a / "m1"), b"m" * 65536, "content after the restart")


@limit(60)
def test_last_error_describes_the_last_failure(env):
    with env.cluster(3) as cluster:
        a = cluster.mount("a", "timeout=1")
        (a / "color").write_text("blue")
        equal(get(a / ".raft/last_error"), b"", "last_error before anything failed")
        fd = os.open(a / "color", os.O_RDWR)
        leader = cluster.wait_leader()
        others = [id for id in cluster.ids if id != leader]
        cluster.kill(*others)
        wait_for(lambda: errno_of(os.pwrite, fd, b"x", 0) == "EROFS", 20, "a write that is certainly not made")
        said = get(a / ".raft/last_error").decode()
        for part in ('write of "color" (inode ', f"for process {os.getpid()}", "within 1000 ms", "certainly not made",
                     *(f"{cluster.address(id)} (not reachable" for id in others)):
            check(part in said, f"last_error lacks {part!r}: {said}")
        equal(errno_of(os.listdir, a.path), "ETIMEDOUT", "a listing")
        said = get(a / ".raft/last_error").decode()
        check("readdir of inode 1" in said or "getattr of inode 1" in said and "nothing was read" in said, f"last_error: {said}")
        cluster.start()
        cluster.wait_ready()
        os.close(fd)
