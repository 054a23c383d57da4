"""Every way of reading gets one whole, current version; mappings of two hosts lose nothing."""

import contextlib
import fcntl
import mmap
import os
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import READ_MAPPING, check, equal, errno_of, limit, need_mappings_with_direct_io, slow, wait_for
from truncations import attempts, blind_mount

MIB = 1 << 20


def read_rest(f, size):
    return b"".join(iter(lambda: f.read(size), b""))


def sent(f, size=200):
    ours, theirs = socket.socketpair()
    with ours, theirs:
        n = os.sendfile(ours.fileno(), f.fileno(), 0, size)
        return theirs.recv(size) if n else b""


def test_a_reader_from_start_to_end_gets_one_version(shared):
    a, b = shared.fresh()
    for writer in (a, b):
        for old_size, new_size, buffer in ((8, 13, 4096), (13, 8, 3), (70000, 10, 4096), (MIB, MIB, 65536)):
            (writer / "f").write_bytes(b"o" * old_size)
            with open(a / "f", "rb", 0) as f:
                first = f.read(buffer)
                (writer / "f").write_bytes(b"n" * new_size)
                check(first + read_rest(f, buffer) == b"o" * old_size, f"a mixture of {old_size} and {new_size} bytes")
                f.seek(0)
                check(read_rest(f, buffer) == b"n" * new_size, "the next reading is not current")


def test_the_mount_warns_if_it_cannot_keep_a_version_for_a_reader(shared):
    a = shared.fresh()[0]
    (a / "f").write_bytes(b"o" * MIB)
    with contextlib.ExitStack() as files:
        for _ in range(257):
            files.enter_context(open(a / "f", "rb", 0)).read(1)
        check("already keeps 256 MiB" in shared.a.proc.said(), "the mount has not warned")


def test_the_read_command_of_a_shell_gets_one_version(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old 1\nold 2\n")
    script = f"while read line; do echo $line; printf 'new 1\\nnew 2\\nnew 3\\n' > {b}/f; done < {a}/f"
    equal(subprocess.check_output(["bash", "-c", script], timeout=slow(20)), b"old 1\nold 2\n", "the lines")


def test_appends_pread_and_reads_under_a_lock_are_current(shared):
    a, b = shared.fresh()
    (a / "lock").touch()

    def after_overwrite(read, mode="rb"):
        (b / "f").write_bytes(b"aaaa")
        with open(a / "f", mode, 0) as f:
            f.read(2)
            (b / "f").write_bytes(b"bbbb")
            return read(f)

    def under_lock(f):
        with open(a / "lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return f.read(2)

    equal(after_overwrite(lambda f: os.pread(f.fileno(), 2, 2)), b"bb", "pread")
    equal(after_overwrite(under_lock), b"bb", "a read under a lock")
    equal(after_overwrite(lambda f: f.read(2), "r+b"), b"bb", "a read through a descriptor that can write")
    equal(after_overwrite(lambda f: os.pwrite(f.fileno(), b"c", 3) and f.read(2), "r+b"), b"bc", "a read after a write")
    with open(a / "f", "rb", 0) as f, open(b / "f", "ab", 0) as log:
        f.read(100)
        for line in (b"1\n", b"2" * MIB, b"3\n"):
            log.write(line)
            check(f.read(MIB) == line, "an appended line is missing")


def test_a_reader_that_seeks_back_or_skips_gets_the_new_version(shared):
    a, b = shared.fresh()
    for writer in a, b:
        for offset, wanted in (2, b"n"), (4, b"n"), (5, b"o"), (8, b"o"), (9, b"n"):  # the last read was of the bytes 4 to 7
            (writer / "f").write_bytes(b"o" * 12)
            with open(a / "f", "rb", 0) as f:
                equal(f.read(4) + f.read(4), b"o" * 8, "the first two records")
                (writer / "f").write_bytes(b"n" * 12)
                f.seek(offset)
                equal(f.read(1), wanted, f"the byte at offset {offset}")


def test_a_reader_that_polls_one_record_sees_each_change(shared):
    a, b = shared.fresh()
    (a / "f").write_bytes(b"header\n0\nend\n")
    with open(a / "f", "rb", 0) as f:
        equal(f.read(7) + f.read(2), b"header\n0\n", "the first two records")
        for i in range(1, 5):
            (b / "f").write_bytes(b"HEADER\n%d\nend\n" % i)
            f.seek(7)
            equal(f.read(2), b"%d\n" % i, "the record")


SHORT, LONG = b'{"port":80}\n', b'{"port":8080,"host":"db"}\n'


def read_after_fstat(reader, writer, new, read):
    """Returns read(file, size) for a file that had the contents SHORT at its fstat(2), and has the contents `new` now."""
    (writer / "f").write_bytes(SHORT)
    with open(reader / "f", "rb", 0) as f:
        size = os.fstat(f.fileno()).st_size
        (writer / "f").write_bytes(new)
        return read(f, size)


def test_a_read_of_the_size_that_fstat_has_returned_gets_a_whole_value(env, shared):
    """Node.js reads a file in this way."""
    a, b = shared.fresh()
    for reader, writer in (a, a), (a, b), (blind_mount(env, shared) / a.name, b):
        for attempt in attempts():  # the mount keeps the contents for a second
            with attempt:
                equal(read_after_fstat(reader, writer, LONG, lambda f, size: f.read(size)), SHORT, "a value that has grown")
        check(read_after_fstat(reader, writer, b"1\n", lambda f, size: f.read(size)) in (SHORT, b"1\n"), "a value that has shrunk")


def test_other_reads_after_fstat_are_current(shared):
    a, b = shared.fresh()
    equal(read_after_fstat(a, b, LONG, lambda f, size: f.read(size + 1)), LONG[:len(SHORT) + 1], "a read of another size")
    equal(read_after_fstat(a, b, LONG, lambda f, size: os.pread(f.fileno(), size, 0)), LONG[:len(SHORT)], "pread")
    equal(read_after_fstat(a, b, SHORT + LONG, read_rest), SHORT + LONG, "a file that was appended to")
    with open(a / "lock", "w") as lock:
        equal(read_after_fstat(a, b, LONG, lambda f, size: fcntl.flock(lock, fcntl.LOCK_EX) or read_rest(f, size)), LONG, "under a lock")


def test_programs_that_prefer_sendfile_get_the_text_of_the_files_in_dot_raft(env, shared):
    for name in "status", "leader", "members", "version":
        path = shared.a / ".raft" / name
        with open(path, "rb", 0) as f:
            equal(errno_of(sent, f), "EINVAL", f"sendfile of {name}")
            first_word = f.read().split()[0]
        copy = shutil.copyfile(path, env.dir / name).read_bytes()
        check(copy.startswith(first_word) and copy.endswith(b"\n") and 0 not in copy, f"the copy of {name} is {copy}")


def test_sendfile_and_mappings_follow_each_change_at_once(shared):
    a, b = shared.fresh()
    (a / "f").write_bytes(b"old")
    with open(a / "f", "rb", 0) as f, mmap.mmap(f.fileno(), 1, **READ_MAPPING) as mapping:
        equal(sent(f), b"old", "the first version")
        for i, size in enumerate((3, 90, 5, 5, 150, 1)):
            value = bytes([65 + i]) * size
            (b / "f").write_bytes(value)
            wait_for(lambda: mapping[0] == value[0], 10, "the mapping to change")
            equal(sent(f), value, "what sendfile sends")


def test_sendfile_follows_a_change_without_a_lease(shared):
    a, b = shared.fresh()
    (a / "f").write_bytes(b"old")
    with open(a / "f", "rb", 0) as f, open(b / "f", "r+b", 0) as writer:
        os.unlink(b / "f")  # the leader grants no file without a name
        equal(sent(f), b"old", "the first version")
        writer.write(b"new and longer")
        wait_for(lambda: sent(f) == b"new and longer", 10, "sendfile to send the new version")


def test_sendfile_follows_a_file_that_was_empty(shared):
    a, b = shared.fresh()
    (a / "f").touch()
    with open(a / "f", "rb", 0) as f:
        equal(sent(f), b"", "the first version")
        (b / "f").write_bytes(b"new")
        wait_for(lambda: sent(f) == b"new", 10, "sendfile to send the new version")


def test_msync_writes_only_the_bytes_that_were_changed(shared):
    need_mappings_with_direct_io()
    a, b = shared.fresh()
    (a / "f").write_bytes(b"." * 2 * MIB)
    with open(a / "f", "r+b", 0) as f, open(b / "f", "r+b", 0) as other, mmap.mmap(f.fileno(), 0) as mapping:
        wanted = bytearray(mapping)
        for at in range(3, 2 * MIB, 4096):
            mapping[at] = wanted[at] = ord("a")
        os.pwrite(other.fileno(), b"b", 4)
        wanted[4] = ord("b")
        mapping.flush()
        check((b / "f").read_bytes() == wanted, "a write was lost")


def test_writev_of_many_buffers_is_one_change(shared):
    a, _ = shared.fresh()
    buffers = 1024 if os.path.exists("/proc/sys/fs/fuse/max_pages_limit") else 128  # before Linux 6.13: 256 pages
    with open(a / "f", "wb", 0) as f:
        def writes():
            return (a.parent / ".raft/status").read_text().split(" write=")[1].split()[0]

        f.write(b"x")
        before = int(writes())
        equal(os.writev(f.fileno(), [bytearray(1000) for _ in range(buffers)]), 1000 * buffers, "bytes written")
        equal(int(writes()) - before, 1, "requests")


WRITER = """
import sqlite3, sys
db = sqlite3.connect(sys.argv[1], timeout=0.3, isolation_level=None)
for line in sys.stdin:
    try:
        db.execute("insert into t values (?)", (line.strip(),))
        print("ok", flush=True)
    except sqlite3.Error as e:
        print(e, flush=True)
"""


def insert_in_turn(first, second):
    """Returns the rows whose commits have succeeded."""
    with contextlib.closing(sqlite3.connect(first, isolation_level=None)) as db:
        db.execute("pragma journal_mode=wal")
        db.execute("create table t (v text)")
    writers = [subprocess.Popen([sys.executable, "-c", WRITER, path], text=True, bufsize=1, stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE) for path in (first, second)]
    committed = set()
    for i in range(12):
        writers[i % 2].stdin.write(f"{i}\n")
        if writers[i % 2].stdout.readline() == "ok\n":
            committed.add(i)
    for writer in writers:
        writer.communicate(timeout=slow(20))
    with contextlib.closing(sqlite3.connect(second)) as db:
        equal({int(v) for v, in db.execute("select v from t")}, committed, "the rows")
    return committed


@limit(60)
def test_sqlite_in_wal_mode_works_on_one_host_at_a_time(shared):
    a, b = shared.fresh()
    equal(insert_in_turn(a / "one.db", a / "one.db"), set(range(12)), "commits of two processes on one host")
    equal(insert_in_turn(a / "two.db", b / "two.db"), set(range(0, 12, 2)), "commits of two hosts")


def test_copy_file_range_copies_one_version(shared):
    """As cp(1) does, with another host's writes before the first call and after it."""
    def copy(size=1 << 30):
        return os.copy_file_range(source.fileno(), target.fileno(), size)
    short, long = b"a" * 200, b"b" * 3000
    here, there = shared.fresh()
    for old, new in (short, long), (long, short):
        (there / "f").write_bytes(old)
        with open(here / "f", "rb") as source, open(here / "copy", "wb") as target:
            (there / "f").write_bytes(new)
            first = copy()
            equal((there / "copy").read_bytes(), new, "the copy after the first call")
            (there / "f").write_bytes(old)
            equal(first + sum(iter(copy, 0)), len(new), "the bytes that the calls report")
        equal((there / "copy").read_bytes(), new, "the copy after the last call")
    (there / "f").write_bytes(short)
    with open(here / "f", "rb") as source, open(here / "copy", "wb") as target:
        (there / "f").write_bytes(long)
        equal((copy(len(short)), (there / "copy").read_bytes()), (len(short), long[:len(short)]), "a call with an exact length")


def test_copy_file_range_reaches_the_end_of_a_large_file_that_has_grown(shared):
    here, there = shared.fresh()
    for old_size in 100, 2 * MIB:
        (there / "f").write_bytes(bytes(old_size))
        with open(here / "f", "rb") as source, open(here / "copy", "wb") as target:
            os.truncate(there / "f", 3 * MIB)
            copied = sum(iter(lambda: os.copy_file_range(source.fileno(), target.fileno(), 1 << 30), 0))
        equal((copied, os.stat(there / "copy").st_size), (3 * MIB, 3 * MIB), f"the copy of a file that had {old_size} bytes")


@contextlib.contextmanager
def profiler_signals():
    """Interrupt this thread all the time with a signal that it handles."""
    signal.signal(signal.SIGPROF, lambda *_: None)
    target, done = threading.get_ident(), threading.Event()

    def send():
        while not done.wait(0.0002):
            signal.pthread_kill(target, signal.SIGPROF)

    with ThreadPoolExecutor() as pool:
        pool.submit(send)
        try:
            yield
        finally:
            done.set()


@limit(90)
def test_the_kernel_learns_of_growth_although_it_has_ignored_the_reply_to_fstat(shared):
    """It ignores a reply if the mount removes pages meanwhile. For a file without a name, the mount does so at any time."""
    a, b = shared.fresh()
    (a / "f").write_bytes(b"x")
    with open(a / "f", "rb", 0) as reader, open(b / "f", "ab", 0) as writer, open(os.memfd_create("copy"), "wb") as copy:
        os.unlink(b / "f")
        for end in range(1, 200):
            os.sendfile(copy.fileno(), reader.fileno(), 0, 1)
            writer.write(b"x")
            with profiler_signals() if end % 2 else contextlib.nullcontext():
                os.fstat(reader.fileno())
            equal(os.sendfile(copy.fileno(), reader.fileno(), end, 1), 1, f"bytes at offset {end}")
        equal(os.pread(copy.fileno(), 1000, 0), b"x" * 398, "the bytes that were read")
