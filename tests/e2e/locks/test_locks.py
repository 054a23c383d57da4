"""File locks, flock(2) and fcntl(2), through two mounts: waiting for a lock, interrupting the wait, and locks whose mount is killed
or frozen."""

import errno
import fcntl
import json
import mmap
import multiprocessing
import os
import signal
import sqlite3
import struct
import subprocess
import threading
import time

import rawpeer
from harness import FULL, check, equal, errno_of, limit, slow, wait_for
from lock_checks import waits
from locker import FLOCK, Locker

LOCK_AWAIT = 73
SHORT_SESSION = "\n[client]\nsession_timeout_ms = 2000\n"


def wait_until_queued(shared, locker):
    def is_queued():
        locks = json.loads(shared.cluster.ctl("lock", "list", "--json").stdout)
        return any(lock["state"] == "waiting" and lock["pid"] == locker.pid for lock in locks)
    wait_for(is_queued, 10, "the request to wait")


def pair(shared, n=2):
    """`n` processes that have the same file open, alternately on the first and on the second mount."""
    lockers = [Locker() for _ in range(n)]
    dirs = shared.fresh()
    for i, one in enumerate(lockers):
        equal(one("open", str(dirs[i % 2] / "f")), None, "open")
    return lockers


# flock(2)

def test_an_exclusive_lock_has_one_holder_on_all_mounts(shared):
    one, two = pair(shared)
    with one, two:
        equal(one("flock", "EX NB"), None, "the first lock")
        equal(two("flock", "EX NB"), "EAGAIN", "a second one on another mount")
        equal(two("flock", "SH NB"), "EAGAIN", "a shared one")
        equal(one("flock", "UN"), None, "unlock")
        equal(two("flock", "SH NB"), None, "shared, once it is free")
        equal(one("flock", "SH NB"), None, "two shared ones")
        equal(one("flock", "EX NB"), "EAGAIN", "an upgrade while another one reads")
        # as on Linux, the failed conversion gave up the shared lock
        equal(two("flock", "EX NB"), None, "an upgrade while no other process has a lock")


def test_waiting_processes_get_a_lock_in_the_order_of_their_requests(shared):
    lockers = pair(shared, 6)
    order = []
    first, rest = lockers[0], lockers[1:]
    equal(first("flock", "EX"), None, "the first lock")
    for one in rest:
        one.begin("flock", "EX")
        waits(one, "a lock that another one has", 0.1) # so that they queue in this order
    for i, holder in enumerate(lockers[:-1]):
        equal(holder("flock", "UN"), None, "unlock")
        equal(lockers[i + 1].answer(), None, f"lock number {i + 1}")
        order.append(i + 1)
        for later in lockers[i + 2:]:
            check(not later.has_answer(), "a process got the lock before its turn")
    for one in lockers:
        one.end()


def test_a_later_reader_passes_a_waiting_writer(shared):
    """The first reader may be a job that waits for the later one."""
    reader, late, writer = pair(shared, 3)
    with reader, late, writer:
        equal(reader("flock", "SH"), None, "a reader")
        writer.begin("flock", "EX")
        wait_until_queued(shared, writer)
        equal(late("flock", "SH"), None, "a reader on another mount")
        equal(reader("flock", "UN"), None, "unlock")
        waits(writer, "the writer")
        equal(late("flock", "UN"), None, "unlock")
        equal(writer.answer(), None, "the writer's turn")


def test_converting_an_exclusive_lock_to_a_shared_one_admits_readers(shared):
    one, two = pair(shared)
    with one, two:
        equal(one("flock", "EX"), None, "exclusive")
        two.begin("flock", "SH")
        waits(two, "a reader behind a writer")
        equal(one("flock", "SH"), None, "the downgrade")
        equal(two.answer(), None, "the reader")


def test_a_signal_ends_the_waiting_and_leaves_nothing_behind(shared):
    one, two, three = pair(shared, 3)
    with one, two, three:
        equal(one("flock", "EX"), None, "the lock")
        two.begin("flock", "EX")
        waits(two, "the second")
        three.begin("flock", "EX")
        waits(three, "the third")
        begin = time.monotonic()
        two.signal(signal.SIGUSR1)
        equal(two.answer(), "interrupted", "a signal")
        check(time.monotonic() - begin < slow(1), "a signal took too long to end the waiting")
        equal(one("flock", "UN"), None, "unlock")
        equal(three.answer(), None, "the third, which need not wait for the one that was interrupted")
        three.signal(signal.SIGKILL)
        wait_for(lambda: two("flock", "EX NB") is None, 5, "the lock of a process that was killed")


def test_a_waiting_process_can_be_killed(shared):
    one, two, three = pair(shared, 3)
    with one, two, three:
        equal(one("flock", "EX"), None, "the lock")
        two.begin("flock", "EX")
        waits(two, "the second")
        two.signal(signal.SIGKILL)
        two.popen.wait(slow(2))
        equal(one("flock", "UN"), None, "unlock")
        equal(three("flock", "EX NB"), None, "a lock for which no other process waits any more")


def test_a_flock_belongs_to_the_open_file_and_ends_with_its_last_descriptor(shared):
    one, two = pair(shared)
    with one, two:
        equal(one("flock", "EX"), None, "the lock")
        one("fork_that_keeps_it", 1)
        equal(one("close"), None, "close")
        equal(two("flock", "EX NB"), "EAGAIN", "a lock that a child still has open")
        two.begin("flock", "EX")
        equal(two.answer(5), None, "once the child has ended")


def test_the_flock_tool_works_across_mounts(shared):
    a, b = shared.fresh()
    (a / "lock").touch()
    script = "flock {0}/lock sh -c 'n=$(cat {0}/n 2>/dev/null || echo 0); sleep 0.01; echo $((n + 1)) > {0}/n'"
    running = [subprocess.Popen(["sh", "-c", script.format((a, b)[i % 2])]) for i in range(12)]
    for one in running:
        equal(one.wait(30), 0, "flock's exit code")
    equal((b / "n").read_text(), "12\n", "increments under flock(1)")
    with subprocess.Popen(["flock", a / "lock", "sleep", "5"]) as holder:
        wait_for(lambda: subprocess.run(["flock", "-n", b / "lock", "true"]).returncode == 1, 5, "flock -n to be refused")
        equal(subprocess.run(["flock", "-w", "0.3", b / "lock", "true"]).returncode, 1, "flock -w that runs out")
        holder.kill()
    equal(subprocess.run(["flock", "-w", "5", b / "lock", "true"]).returncode, 0, "flock -w once it is free")


def test_sixteen_processes_for_one_lock_do_not_hang_the_mounts(shared):
    a, b = shared.fresh()
    (a / "f").write_text("0")

    def count(path, rounds=10):
        fd = os.open(path, os.O_RDWR)
        for _ in range(rounds):
            fcntl.flock(fd, fcntl.LOCK_EX)
            n = int(os.pread(fd, 20, 0))
            os.pwrite(fd, b"%d" % (n + 1), 0)
            fcntl.flock(fd, fcntl.LOCK_UN)
        os._exit(0)
    pids = []
    for i in range(16):
        pids.append(os.fork())
        if pids[-1] == 0:
            try:
                count((a, b)[i % 2] / "f")
            finally:
                os._exit(1)
    (b / "meanwhile").write_text("the mount goes on")
    equal((a / "meanwhile").read_text(), "the mount goes on", "a write by another process")
    for pid in pids:
        equal(os.waitpid(pid, 0)[1], 0, "status of a process")
    equal((b / "f").read_text(), "160", "increments under the lock")


def test_a_client_that_asks_about_a_lock_does_not_take_the_place_of_the_waiting_one(shared):
    c = shared.cluster
    one, two = pair(shared)
    with one, two:
        equal(one("flock", "EX"), None, "the lock")
        two.begin("flock", "EX")
        waits(two, "the second")
        asked = next(l for l in json.loads(c.ctl("lock", "list", "--json").stdout) if l["state"] == "waiting")
        peer = rawpeer.Peer(c.address(c.wait_leader()), rawpeer.hello(c.name.encode()))
        op = rawpeer.message(f1=LOCK_AWAIT, f3=asked["inode"], f5=int(asked["owner"], 16), f6=asked["asked"], f7=asked["session"])
        peer.send(rawpeer.frame(rawpeer.REQUEST, rawpeer.message(f1=1, f7=op)))
        equal(peer.receive()[0], rawpeer.REPLY, "type of the answer, which says that the lock waits")
        equal(one("flock", "UN"), None, "unlock")
        equal(two.answer(), None, "the second")
        equal(peer.receive()[0], rawpeer.REPLY, "type of the answer with the outcome")
        peer.close()


# fcntl(2)

def test_byte_ranges_exclude_each_other_where_they_overlap(shared):
    one, two = pair(shared)
    with one, two:
        equal(one("range", "W", 0, 100), None, "0-99")
        equal(two("range", "W", 100, 0), None, "100 to any end")
        equal(two("range", "R", 99, 1), "EAGAIN", "a byte that is locked")
        equal(one("range", "U", 50, 10), None, "a hole")
        equal(two("range", "W", 50, 10), None, "the hole")
        equal(two("test", "W", 0, 10)[:3], ["W", 0, 50], "the conflicting lock")
        equal(two("test", "W", 50, 10)[0], "U", "a range without a lock")
        equal(one("range", "R", 0, 50), None, "a downgrade")
        equal(two("range", "R", 10, 10), None, "two readers")
        equal(one("range", "W", 0, 50), "EAGAIN", "an upgrade beside a reader")


def test_the_process_that_has_a_lock_is_told_on_its_own_mount(shared):
    one, two, three = pair(shared, 3)
    with one, two, three:
        equal(one("range", "W", 10, 5), None, "the lock")
        equal(three("test", "W", 0, 0), ["W", 10, 5, one.pid], "the conflicting lock as seen on the same mount")
        equal(two("test", "W", 0, 0), ["W", 10, 5, 0], "the conflicting lock as seen on another mount")


def test_closing_any_descriptor_of_a_file_releases_the_fcntl_locks_of_the_process(shared):
    one, two = pair(shared)
    a, b = shared.fresh()
    with one, two:
        for locker, path in (one, a), (two, b):
            equal(locker("open", str(path / "g"), "g"), None, "open")
        equal(one("open", str(a / "g"), "again"), None, "the same file once more")
        equal(one("range", "W", 0, 0, "g"), None, "a lock")
        equal(two("range", "W", 0, 0, "g"), "EAGAIN", "a lock that another one has")
        equal(one("close", "again"), None, "close of the other descriptor")
        equal(two("range", "W", 0, 0, "g"), None, "a lock once it is free")


def test_open_file_description_locks_end_only_with_the_last_descriptor(shared):
    one, two = pair(shared)
    a, b = shared.fresh()
    with one, two:
        one("open", str(a / "g"), "g")
        one("open", str(a / "g"), "again")
        two("open", str(b / "g"), "g")
        equal(one("ofd", "W", 0, 10, "g"), None, "a lock")
        equal(one("ofd", "W", 0, 10, "again"), "EAGAIN", "one through another open file of the process")
        equal(two("ofd", "R", 5, 1, "g"), "EAGAIN", "one on another mount")
        equal(one("close", "again"), None, "close of the other descriptor")
        equal(two("ofd", "R", 5, 1, "g"), "EAGAIN", "a lock that is still held")
        equal(two("test", "W", 0, 0, "g")[:3], ["W", 0, 10], "the conflicting lock")
        equal(one("close", "g"), None, "close")
        wait_for(lambda: two("ofd", "W", 0, 0, "g") is None, 5, "the lock to go with its open file")


def test_a_range_waits_only_for_held_locks(shared):
    for kind in "range", "ofd":
        holder, narrow, wide = pair(shared, 3)
        with holder, narrow, wide:
            equal(holder(kind, "W", 0, 10), None, "the lock")
            wide.begin(kind, "WW", 0, 100)
            wait_until_queued(shared, wide)
            equal(narrow(kind, "WW", 50, 1), None, "a free byte of the awaited range")
            equal(narrow(kind, "U", 0, 0), None, "unlock")
            narrow.begin(kind, "WW", 5, 1)
            wait_until_queued(shared, narrow)
            equal(holder(kind, "U", 5, 5), None, "half of the lock")
            equal(narrow.answer(), None, "a byte that has become free")
            for one in holder, narrow:
                equal(one(kind, "U", 0, 0), None, "unlock")
            equal(wide.answer(), None, "the wide range")


def test_waiting_for_a_range_can_be_interrupted(shared):
    one, two, three = pair(shared, 3)
    with one, two, three:
        equal(one("range", "W", 0, 10), None, "the lock")
        two.begin("range", "WW", 5, 10)
        waits(two, "the second")
        three.begin("range", "WW", 0, 2)
        waits(three, "the third")
        two.signal(signal.SIGUSR1)
        equal(two.answer(), "interrupted", "a signal")
        equal(one("range", "U", 0, 5), None, "half of it")
        equal(three.answer(), None, "a range that is free")
        equal(two("range", "W", 5, 5), "EAGAIN", "the half that is not")


def test_two_processes_that_wait_for_each_other_get_edeadlk(shared):
    one, two = pair(shared)
    with one, two:
        equal(one("range", "W", 0, 1), None, "one's first")
        equal(two("range", "W", 1, 1), None, "two's first")
        one.begin("range", "WW", 1, 1)
        waits(one, "one")
        equal(two("range", "WW", 0, 1), "EDEADLK", "what would close the circle")
        equal(two("range", "U", 1, 1), None, "unlock")
        equal(one.answer(), None, "one's second")


# Writes while other threads and child processes lock and unlock the same open file

def lock_range(fd, kind, first=0, length=0):
    fcntl.lockf(fd, kind, length, first)


def lock_and_unlock(fd, path):
    fcntl.flock(fd, fcntl.LOCK_EX)
    fcntl.flock(fd, fcntl.LOCK_UN)


def convert(fd, path):
    fcntl.flock(fd, fcntl.LOCK_EX)
    fcntl.flock(fd, fcntl.LOCK_SH)


def lock_and_unlock_ranges(fd, path):
    lock_range(fd, fcntl.LOCK_EX, 0, 100)
    lock_range(fd, fcntl.LOCK_UN, 50, 10)
    lock_range(fd, fcntl.LOCK_UN)


def lock_and_close(fd, path):
    lock_range(fd, fcntl.LOCK_EX)
    os.close(os.open(path, os.O_RDWR))


def test_no_write_is_lost_while_other_threads_lock_and_unlock_the_same_open_file(shared):
    a, _ = shared.fresh()
    lines = 300 if FULL else 100
    for change_locks in lock_and_unlock, convert, lock_and_unlock_ranges, lock_and_close:
        for by_child in False, True:
            path = a / f"{change_locks.__name__}-{by_child}"
            fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND)

            def write():
                for i in range(lines):
                    os.write(fd, b"%d\n" % i)
            writer = (multiprocessing.Process if by_child else threading.Thread)(target=write)
            writer.start()
            while writer.is_alive():
                change_locks(fd, path)
            writer.join()
            os.close(fd)
            equal(path.read_text().splitlines(), [str(i) for i in range(lines)], f"lines written beside {change_locks.__name__}")


def test_a_lock_is_gone_when_its_last_descriptor_is_closed(shared):
    a, _ = shared.fresh()
    fd = os.open(a / "f", os.O_RDWR | os.O_CREAT)
    ask = FLOCK.pack(fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0)
    for i in range(50):
        other = os.open(a / "f", os.O_RDWR)
        fcntl.fcntl(other, fcntl.F_OFD_SETLK, ask)
        fcntl.flock(other, fcntl.LOCK_EX)
        os.close(other)
        for command in fcntl.F_GETLK, fcntl.F_OFD_GETLK:
            equal(FLOCK.unpack(fcntl.fcntl(fd, command, ask))[0], fcntl.F_UNLCK, f"the conflicting lock, round {i}")
        fcntl.fcntl(fd, fcntl.F_OFD_SETLK, ask)
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        fcntl.flock(fd, fcntl.LOCK_UN)
        fcntl.fcntl(fd, fcntl.F_OFD_SETLK, FLOCK.pack(fcntl.F_UNLCK, os.SEEK_SET, 0, 0, 0))
    os.close(fd)


# raftctl

def test_raftctl_lists_locks_by_key(shared):
    c = shared.cluster
    one, two = Locker(), Locker()
    a, b = shared.fresh()
    os.mkdir(a / "deep")
    with one, two:
        one("open", str(a / "deep" / "whole"))
        two("open", str(b / "deep" / "whole"))
        two("open", str(b / "ranges"), "r")
        equal(one("flock", "EX"), None, "a lock")
        equal(two("range", "R", 10, 5, "r"), None, "a range")
        two.begin("flock", "SH")
        waits(two, "the second")
        said = json.loads(c.ctl("lock", "list", a.name, "--json").stdout)
        held, range, waiting = (next(l for l in said if pick(l)) for pick in (
            lambda l: l["key"].endswith("whole") and l["state"] == "held",
            lambda l: l["key"].endswith("ranges"),
            lambda l: l["state"] == "waiting"))
        equal(len(said), 3, "number of locks listed")
        equal((held["key"], held["kind"], held["mode"], held["pid"]), (f"{a.name}/deep/whole", "flock", "exclusive", one.pid),
              "the one held")
        equal((range["kind"], range["mode"], range["first"], range["last"]), ("fcntl", "shared", 10, 14), "the range")
        equal((waiting["key"], waiting["mode"]), (held["key"], "shared"), "the one that waits")
        check(waiting["asked"] > held["token"] and waiting["session"] != held["session"], f"{waiting} after {held}")
        text = c.ctl("lock", "list", f"{a.name}/deep").stdout.decode()
        equal(len(text.splitlines()), 2, f"lines of lock list below a folder: {text!r}")
        equal(c.ctl("lock", "list", f"{a.name}/none", code=1).stdout, b"", "of a key that does not exist")
        equal(one("flock", "UN"), None, "unlock")
        equal(two.answer(), None, "the second")
    wait_for(lambda: c.ctl("lock", "list", a.name, "--json").stdout == b"[]\n", 5, "the locks to go with their processes")


def test_raftctl_breaks_a_lock_and_its_old_owner_can_no_longer_write(shared):
    c = shared.cluster
    one, two = Locker(), Locker()
    a, b = shared.fresh()
    with one, two:
        one("open", str(a / "f"))
        two("open", str(b / "f"))
        key = f"{a.name}/f"
        done = c.ctl("lock", "break", key, code=1)
        check(b"not locked" in done.stderr, f"breaking a lock of an unlocked file: {done.stderr!r}")
        equal(one("flock", "EX"), None, "a lock")
        equal(one("write", "one"), 3, "a write with it")
        two.begin("flock", "EX")
        waits(two, "the second")
        equal(json.loads(c.ctl("lock", "break", key, "--json").stdout)["broken"], 1, "locks broken")
        equal(two.answer(), None, "the process that waited for the lock")
        equal(one("write", "xxx"), "ESTALE", "a write with a lock that was broken")
        equal(two("write", "two"), 3, "a write with the new one")
        equal(two("read"), "two", "the file")
        equal(two("flock", "UN"), None, "unlock")
        equal([one("flock", "UN"), one("flock", "EX")], [None, None], "a new lock through the same handle")
        equal(one("write", "one"), 3, "a write with that")
        c.ctl("lock", "break", f"{a.name}/none", code=1)
        c.ctl("lock", "brake", key, code=2)
        c.ctl("lock", "break", code=2)


def test_broken_bytes_stay_fenced_when_their_owner_locks_or_unlocks_others(shared):
    a, _ = shared.fresh()
    with Locker() as one:
        one("open", str(a / "f"))
        for other_call, result in (("U", 5, 5), None), (("W", 20, 5), "ESTALE"):
            equal(one("range", "W", 0, 10), None, "a lock")
            equal(one("write", "one"), 3, "a write with it")
            shared.cluster.ctl("lock", "break", f"{a.name}/f")
            equal(one("range", *other_call), result, "the call for other bytes")
            equal(one("write", "xxx"), "ESTALE", f"a write of the broken bytes after {other_call}")
            equal(one("range", "U", 0, 0), None, "unlock")


def test_of_several_conditional_changes_only_one_succeeds(env, shared):
    c = shared.cluster
    a, b = shared.fresh()
    key, large = f"{a.name}/dir/k", os.urandom(3 << 20)

    def version():
        return json.loads(c.ctl("get", key, "--json").stdout)["version"]
    c.ctl("set", "--if-version", "5", key, "x", code=1)
    check(not (a / "dir").exists(), "a change that was refused made directories")
    index = json.loads(c.ctl("set", "--create", key, "first", "--json").stdout)["index"]
    equal(version(), index, "the version of a new key, and the index that set gave")
    equal(os.getxattr(b / "dir/k", "user.raft.version"), b"%d" % index, "user.raft.version")
    done = c.ctl("set", "--create", key, "again", code=1)
    check(b"already exists" in done.stderr and str(index).encode() in done.stderr, f"message: {done.stderr!r}")
    c.ctl("set", "--if-version", str(index), key, "second")
    done = c.ctl("set", "--if-version", str(index), key, "third", code=1)
    check(str(version()).encode() in done.stderr, f"the current version is not in the message: {done.stderr!r}")
    equal((b / "dir/k").read_text(), "second", "value")
    c.ctl("set", "--if-version", str(index), key, "-", data=large, code=1)
    equal(os.listdir(a / "dir"), ["k"], "files left by a refused large value")
    c.ctl("set", "--if-version", str(version()), key, "-", data=large)
    check((b / "dir/k").read_bytes() == large, "a large value")
    (b / "dir/k").write_text("by the mount")
    before = version()
    c.ctl("delete", "--if-version", str(before + 1), key, code=1)
    c.ctl("delete", "--if-version", str(before), key)
    c.ctl("delete", "--if-version", str(before), key, code=1)
    c.ctl("set", "--if-version", "x", key, "v", code=2)
    c.ctl("set", "--create", "--if-version", "1", key, "v", code=2)
    for name in "user.raft.version", :
        (a / "f").touch()
        equal(errno_of(os.setxattr, a / "f", name, b"1"), "EPERM", "setting the version")
        equal(os.listxattr(a / "f"), [], "names of attributes")


def sqlite_writer(path, rounds):
    db = sqlite3.connect(path, timeout=60, isolation_level=None)
    for _ in range(rounds):
        db.execute("BEGIN IMMEDIATE")
        (n,) = db.execute("SELECT n FROM counter").fetchone()
        db.execute("UPDATE counter SET n = ?", (n + 1,))
        db.execute("INSERT INTO log VALUES (?, ?)", (os.getpid(), n))
        db.execute("COMMIT")
    db.close()


def sqlite_with_writers(env, paths, mode):
    """Several processes write to one database, which they open alternately through each of `paths`."""
    db = sqlite3.connect(paths[0], isolation_level=None)
    equal(db.execute(f"PRAGMA journal_mode={mode}").fetchone(), (mode,), "the journal's mode")
    db.executescript("CREATE TABLE counter(n INTEGER); INSERT INTO counter VALUES(0); CREATE TABLE log(pid, n)")
    db.close()
    writers, rounds = (8, 25) if FULL else (4, 6)
    begin, pids = time.monotonic(), []
    for i in range(writers):
        pids.append(os.fork())
        if pids[-1] == 0:
            try:
                sqlite_writer(paths[i % len(paths)], rounds)
                os._exit(0)
            finally:
                os._exit(1)
    for pid in pids:
        equal(os.waitpid(pid, 0)[1], 0, "status of a writer")
    env.note(f"{writers * rounds} transactions of {writers} writers with journal_mode={mode} in {time.monotonic() - begin:.1f} s")
    db = sqlite3.connect(paths[-1])
    equal(db.execute("SELECT n FROM counter").fetchone(), (writers * rounds,), "the counter")
    equal(db.execute("SELECT count(*), count(DISTINCT n) FROM log").fetchone(), (writers * rounds,) * 2, "the log")
    equal(db.execute("PRAGMA integrity_check").fetchone(), ("ok",), "the integrity check")
    db.close()


@limit(120)
def test_sqlite_has_writers_on_two_mounts(env, shared):
    a, b = shared.fresh()
    sqlite_with_writers(env, [a / "db", b / "db"], "delete")


@limit(120)
def test_sqlite_has_writers_on_one_mount_with_a_write_ahead_log(env, shared):
    """Only one mount, because in this mode SQLite needs memory that all processes share, so they must be on one host."""
    a, b = shared.fresh()
    sqlite_with_writers(env, [a / "db"], "wal")
    db = sqlite3.connect(b / "db") # the last process has merged the write-ahead log when it closed the database
    equal(db.execute("PRAGMA integrity_check").fetchone(), ("ok",), "the integrity check through the other mount")
    db.close()


# Mounts and nodes that die

@limit(60)
def test_locks_of_a_killed_mount_end_with_its_session(env):
    with env.cluster(more=SHORT_SESSION) as cluster, Locker() as one, Locker() as two, Locker() as three:
        a, b = cluster.mount("a"), cluster.mount("b")
        one("open", str(a / "f"))
        two("open", str(b / "f"))
        three("open", str(b / "f"))
        equal(one("flock", "EX"), None, "the lock")
        equal(one("range", "W", 0, 10), None, "the range")
        two.begin("flock", "EX")
        three.begin("range", "WW", 0, 0)
        waits(two, "the second mount")
        begin = time.monotonic()
        a.kill()
        equal(two.answer(slow(10)), None, "the lock of a dead mount")
        took = time.monotonic() - begin
        equal(three.answer(slow(5)), None, "the range of a dead mount")
        env.note(f"the lock of a killed mount went on after {took:.2f} s; its session's timeout is 2 s")
        check(took > 1, f"the lock was given away after {took:.2f} s, before the session could have ended")


@limit(60)
def test_a_mount_whose_session_ended_while_it_was_frozen_cannot_write_under_its_lock(env):
    with env.cluster(more=SHORT_SESSION) as cluster, Locker() as one, Locker() as two, Locker() as three:
        a, b = cluster.mount("a"), cluster.mount("b")
        for locker, mount in (one, a), (two, b), (three, a):
            locker("open", str(mount / "f"))
        equal(three("open", str(a / "g"), "g"), None, "open")
        equal(one("flock", "EX"), None, "the lock")
        equal(one("write", "one's"), 5, "a write under the lock")
        equal(three("range", "W", 100, 10), None, "a range")
        two.begin("flock", "EX")
        waits(two, "the second mount")
        a.proc.signal(signal.SIGSTOP)
        try:
            one.begin("write", "frozen")
            equal(two.answer(slow(15)), None, "the lock of a frozen mount, once its session has ended")
            equal(two("write", "two's"), 5, "a write under the new lock")
            equal(two("range", "W", 100, 10), None, "the range of the frozen mount")
        finally:
            a.proc.signal(signal.SIGCONT)
        equal(one.answer(slow(15)), "ESTALE", "the write that was under way when the mount froze")
        equal(one("write", "after!"), "ESTALE", "a later write")
        equal(one("truncate", 0), "ESTALE", "a truncation")
        equal(one("flock", "EX NB"), "ESTALE", "another try to lock, through the same handle")
        equal(three("write", "range"), "ESTALE", "a write of a process that had a range")
        equal(three("write", "other", 0, "g"), "ESTALE", "a write to a file of which it had no lock")
        equal(two("read"), "two's", "the file")
        equal(one("read"), "ESTALE", "reading through the handle that lost its lock")
        equal(two("flock", "UN"), None, "unlock")
        for locker in one, three:
            equal(locker("close"), None, "close")
            equal(locker("open", str(a / "f")), None, "open again")
        equal(one("flock", "EX"), None, "a new lock")
        equal(one("write", "fresh"), 5, "a write with it")
        equal(three("write", "range", 100), 5, "a write of the other process through a new handle")


@limit(60)
def test_waiting_survives_the_leaders_death_and_can_be_interrupted_without_a_quorum(env):
    with env.cluster() as cluster, Locker() as one, Locker() as two, Locker() as three:
        a, b = cluster.mount("a", "timeout=2"), cluster.mount("b", "timeout=2")
        for locker, mount in (one, a), (two, b), (three, b):
            locker("open", str(mount / "f"))
        equal(one("flock", "EX"), None, "the lock")
        two.begin("flock", "EX")
        waits(two, "the second mount")
        leader = cluster.wait_leader()
        cluster.kill(leader)
        others = [id for id in cluster.ids if id != leader]
        cluster.wait_leader(others)
        equal(one("flock", "UN"), None, "unlock, at another leader")
        equal(two.answer(), None, "a lock that was asked for at the leader that died")
        three.begin("flock", "EX")
        waits(three, "the third")
        cluster.kill(*others)
        waits(three, "without any node, longer than timeout=", 2.5)
        begin = time.monotonic()
        three.signal(signal.SIGUSR1)
        equal(three.answer(), "interrupted", "a signal, without any node")
        check(time.monotonic() - begin < slow(1), "a signal took too long to end the waiting")
        cluster.start()
        cluster.wait_ready()
        equal(two("flock", "UN"), None, "unlock")
        equal(one("flock", "EX"), None, "the lock is not with the one that was interrupted")


@limit(60)
def test_a_mount_can_be_unmounted_while_processes_wait_for_locks_and_releases_its_own(env):
    with env.cluster() as cluster, Locker() as one, Locker() as two, Locker() as three, Locker() as four:
        a, b = cluster.mount("a"), cluster.mount("b")
        for locker, mount in (one, a), (two, b), (three, b), (four, a):
            locker("open", str(mount / "f"))
        equal(one("flock", "EX"), None, "the lock")
        equal(two("range", "W", 0, 0), None, "the range")
        three.begin("flock", "EX")
        four.begin("range", "WW", 0, 0)
        waits(three, "a lock")
        begin = time.monotonic()
        b.stop()
        env.note(f"a mount with a waiter stopped within {time.monotonic() - begin:.2f} s")
        equal(three.answer(), "ENOTCONN", "the result of the waiting process when the mount was stopped")
        equal(four.answer(), None, "the range that its session had")


# Processes increment a counter under a lock, while nodes and mounts are killed. The file has the total, followed by the number of
# increments of each process. Both are written at once, so in the end the test can find a lost increment.

class Counters:
    """Processes that increment the counter until end(), and each at least `rounds` times."""

    def __init__(self, mounts, processes, rounds):
        self.mounts, self.rounds = mounts, rounds
        self.row = struct.Struct(f"<{processes + 1}Q")
        cells = memoryview(mmap.mmap(-1, 16 * processes + 8)).cast("Q")
        self.done = cells[:2 * processes] # for each process: successful increments, increments with an unknown outcome
        self.told_to_end = cells[2 * processes:]
        self.processes, self.pids = processes, []
        fd = os.open(mounts[0] / "counter", os.O_WRONLY | os.O_CREAT, 0o644)
        os.write(fd, self.row.pack(*[0] * (processes + 1)))
        os.close(fd)

    def start(self):
        for i in range(self.processes):
            self.pids.append(os.fork())
            if self.pids[-1] == 0:
                try:
                    self._work(i)
                    os._exit(0)
                except BaseException as e: # this process must not continue as a second test runner
                    print(f"process {i}: {e!r}", flush=True)
                finally:
                    os._exit(1)

    def acknowledged(self):
        return sum(self.done[::2])

    def end(self, seconds):
        self.told_to_end[0] = 1
        deadline = time.monotonic() + seconds
        for pid in self.pids:
            wait_for(lambda: os.waitpid(pid, os.WNOHANG)[0] == pid, max(0.1, deadline - time.monotonic()), "a process to end")

    def _is_done(self, i):
        return self.told_to_end[0] and self.done[2 * i] >= self.rounds

    def _work(self, i):
        while not self._is_done(i):
            try:
                fd = os.open(self.mounts[i % len(self.mounts)] / "counter", os.O_RDWR)
            except OSError:
                time.sleep(0.05) # the mount was killed and is not back yet
                continue
            try:
                while not self._is_done(i):
                    self._increment(fd, i)
            except OSError:
                pass
            finally:
                try:
                    os.close(fd)
                except OSError:
                    pass

    def _increment(self, fd, i):
        fcntl.flock(fd, fcntl.LOCK_EX)
        row = list(self.row.unpack(os.pread(fd, self.row.size, 0)))
        known = self.done[2 * i] + self.done[2 * i + 1]
        if row[i + 1] == known - 1: # the file shows that the last unknown increment did not happen
            self.done[2 * i + 1] -= 1
        row[0] += 1
        row[i + 1] += 1
        self.done[2 * i + 1] += 1
        try:
            os.pwrite(fd, self.row.pack(*row), 0)
        except OSError as e:
            if e.errno in (errno.ESTALE, errno.EROFS):
                self.done[2 * i + 1] -= 1 # these errors mean that the write did not happen
            raise
        self.done[2 * i + 1] -= 1
        self.done[2 * i] += 1
        fcntl.flock(fd, fcntl.LOCK_UN)

    def verify(self, path):
        total, *by_process = self.row.unpack(path.read_bytes())
        equal(total, sum(by_process), "the total and the sum of what each process has added")
        for i, n in enumerate(by_process):
            low, high = self.done[2 * i], self.done[2 * i] + self.done[2 * i + 1]
            check(low <= n <= high, f"process {i}: {low} to {high} increments, but the file has {n}")
        return total


@limit(240 if FULL else 120)
def test_no_increment_under_a_lock_is_lost_while_leaders_and_mounts_are_killed(env):
    processes, rounds, kills = (100, 40, 6) if FULL else (24, 8, 2)
    with env.cluster(more=SHORT_SESSION) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        counters = Counters([a, b], processes, rounds)
        begin = time.monotonic()
        counters.start()
        for kill in range(kills):
            before = counters.acknowledged()
            step = processes * rounds // (2 * kills + 1)
            wait_for(lambda: counters.acknowledged() >= before + step, 60, "increments before the next kill")
            leader = cluster.wait_leader()
            cluster.kill(leader)
            cluster.wait_leader([id for id in cluster.ids if id != leader])
            cluster.start(leader)
            wait_for(lambda: counters.acknowledged() >= before + 2 * step, 60, "increments after a leader's death")
            mount = (a, b)[kill % 2]
            mount.proc.signal(signal.SIGKILL)
            mount.proc.wait(5, "SIGKILL")
            mount.start()
        counters.end(120 if FULL else 60)
        total = counters.verify(b.path / "counter")
        env.note(f"{total} increments by {processes} processes in {time.monotonic() - begin:.1f} s, {kills} leaders and "
                 f"{kills} mounts killed")
        check(total >= processes * rounds, "fewer increments than were acknowledged")
        cluster.wait_agreed()
