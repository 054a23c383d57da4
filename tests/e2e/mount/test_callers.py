"""The guarantees hold for callers and hosts that /proc describes in an unusual way, or not at all."""

import ctypes
import errno
import fcntl
import mmap
import os
import platform
import re
import subprocess
import sys

from harness import LIBC, Skipped, check, equal, errno_of, limit, program, run, slow, text_of, wait_for
from truncations import attempts

READ_TWICE = r"""
static long call(long n, long a, long b, long c, long d)
{ __asm__ volatile("int $0x80" : "+a"(n) : "b"(a), "c"(b), "d"(c), "S"(d), "D"(0) : "memory"); return n; }
void _start(void)
{
    char b[4];
    for (long at = 0; at < 8; at += 4) { call(3, 0, (long)b, 1, 0); call(READ, 3, (long)b, 4, at); call(4, 1, (long)b, 4, 0); }
    call(1, 0, 0, 0, 0);
}"""


def test_pread_of_32_bits_is_current_and_read_keeps_its_version(env):
    if platform.machine() != "x86_64":
        raise Skipped("the program is for i386")
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        for number, wanted in (180, b"new2"), (3, b"old2"):
            subprocess.run(["gcc", "-m32", "-nostdlib", "-static", "-fno-pie", "-fno-stack-protector", f"-DREAD={number}", "-xc", "-o",
                            env.dir / "reader", "-"], input=READ_TWICE, text=True, check=True)
            if errno_of(lambda: subprocess.run([env.dir / "reader"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)) == "ENOEXEC":
                raise Skipped("this kernel runs no programs of 32 bits")
            cluster.ctl("set", "records", "old1old2")
            with subprocess.Popen(["sh", "-c", 'exec "$0" 3<"$1"', env.dir / "reader", mount / "records"], bufsize=0,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
                reader.stdin.write(b"x")
                equal(reader.stdout.read(4), b"old1", "the first record")
                cluster.ctl("set", "records", "new1new2")
                equal(reader.communicate(b"x", timeout=slow(10))[0], wanted, f"the second record with system call {number}")


def test_asynchronous_reads_are_current(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        for engine in "libaio", "io_uring":
            cluster.ctl("set", "records", "old1old2")
            with (mount / "records").open("rb", buffering=0) as file:
                equal(file.read(4), b"old1", "the first record")
                cluster.ctl("set", "records", "new1new2")
                equal({"libaio": read_with_aio, "io_uring": read_with_ring}[engine](file.fileno(), 4), b"new2", f"the second with {engine}")


def words(*numbers):
    return (ctypes.c_uint64 * len(numbers))(*numbers)


def read_with_aio(fd, offset):
    setup, destroy, submit, get_events = (206, 207, 209, 208) if platform.machine() == "x86_64" else (0, 1, 2, 4)
    context, data = ctypes.c_ulong(), ctypes.create_string_buffer(4)
    request = words(0, 0, fd << 32, ctypes.addressof(data), 4, offset, 0, 0)
    if LIBC.syscall(setup, 1, ctypes.byref(context)) != 0:
        raise Skipped("this kernel has no AIO")
    LIBC.syscall(submit, context, ctypes.c_long(1), words(ctypes.addressof(request)))
    LIBC.syscall(get_events, context, ctypes.c_long(1), ctypes.c_long(1), words(0, 0, 0, 0), None)
    LIBC.syscall(destroy, context)
    return data.raw


def read_with_ring(fd, offset):
    """See struct io_uring_params and struct io_uring_sqe in linux/io_uring.h."""
    params, data = (ctypes.c_uint32 * 30)(), ctypes.create_string_buffer(4)
    ring = LIBC.syscall(425, 1, params)
    if ring < 0:
        raise Skipped("io_uring is not permitted")
    with mmap.mmap(ring, params[16] + 4) as queue, mmap.mmap(ring, 64, offset=0x10000000) as entry:
        entry[:32] = bytes(words(22 | fd << 32, offset, ctypes.addressof(data), 4))
        queue[params[11]] = 1
        LIBC.syscall(426, ring, 1, 1, 1, None, ctypes.c_size_t(0))
    os.close(ring)
    return data.raw


APPEND_WITH_SIGNALS = """
import os, signal, sys
signal.signal(signal.SIGALRM, lambda *_: None)
os.setgroups(range(1500000000, 1500000000 + 2000))
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
print("open", flush=True)
sys.stdin.readline()
signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
os.write(fd, b"x")
signal.setitimer(signal.ITIMER_REAL, 0)
"""


def test_a_harmless_signal_does_not_fail_the_write_of_a_user_with_many_groups(env):
    if os.geteuid() != 0:
        raise Skipped("setgroups(2) needs root")
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        with subprocess.Popen([sys.executable, "-c", APPEND_WITH_SIGNALS, mount / "log"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0) as writer:
            writer.stdout.readline()
            cluster.pause(1)
            writer.stdin.write(b"\n")
            ended_early = errno_of(wait_unless_late, writer) == "ok"
            cluster.resume(1)
            equal((ended_early, writer.wait(slow(10)), (mount / "log").read_text()), (False, 0, "x"), "the end, exit code and contents")


def wait_unless_late(process):
    try:
        process.wait(1)
    except subprocess.TimeoutExpired:
        raise OSError(errno.ETIMEDOUT, "still running") from None


OVERWRITE = """
"$2" "$1/inner" --cluster "$3"
trap 'umount "$1/inner"' EXIT
echo old > "$1/inner/file"
{ /bin/true; echo new; } > "$1/inner/file"
grep ^asked: "$1/inner/.raft/status"
"""


@limit(60)
def test_no_reader_sees_an_empty_file_in_containers(env):
    if run(["unshare", "-mpf", "--mount-proc", "true"], env.dir).returncode != 0:
        raise Skipped("namespaces are not permitted")
    (env.dir / "inner").mkdir()
    kinds = {"its own /proc": (["--mount-proc"], {}),
             "the /proc of the host": ([], {"LSAN_OPTIONS": "detect_leaks=0"})}  # LeakSanitizer looks for its threads in /proc
    with env.cluster(1) as cluster:
        for name, (options, variables) in kinds.items():
            for attempt in attempts():
                with attempt:
                    asked = text_of(run(["unshare", "-mpf", *options, "sh", "-ec", OVERWRITE, "-", env.dir, program("raftfs"),
                                         cluster.toml], env.dir, env=variables))
                    check(" write=2" in asked and not re.search(" setattr=[1-9]", asked), f"a mount with {name} has sent {asked}")


def test_a_mapped_file_is_locked_by_one_host_in_any_order(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        (a / "lock.mdb").write_bytes(bytes(4096))
        with (a / "lock.mdb").open("r+b") as first, (b / "lock.mdb").open("r+b") as second:
            fcntl.lockf(first, fcntl.LOCK_EX, 1)
            wait = "import fcntl, sys; fcntl.lockf(open(sys.argv[1], 'r+'), fcntl.LOCK_SH, 1)"
            with subprocess.Popen([sys.executable, "-c", wait, b / "lock.mdb"], stderr=subprocess.PIPE) as waiter:
                wait_for(lambda: b"wait" in cluster.ctl("lock", "list").stdout, 10, "the second host to wait")
                with mmap.mmap(first.fileno(), 4096) as table:
                    table[0] = 1
                    fcntl.lockf(first, fcntl.LOCK_SH, 1)
                    check(b"No locks available" in waiter.communicate(timeout=slow(10))[1], "the waiting host has got the lock")
            fcntl.lockf(first, fcntl.LOCK_UN, 1)
            fcntl.lockf(second, fcntl.LOCK_SH, 1)
            with mmap.mmap(second.fileno(), 4096) as table:
                table[0] = 2
                equal(errno_of(fcntl.lockf, first, fcntl.LOCK_SH, 1), "ENOLCK", "a lock beside a mapping that followed its own lock")
