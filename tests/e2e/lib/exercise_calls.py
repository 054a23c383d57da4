"""The system calls of `make exercise`, and the threads and processes that make them."""

import ctypes
import fcntl
import mmap
import multiprocessing
import os
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from file_calls import called, fallocate, get, name_file, outcome, renameat2

MAPPING_BYTES = 2 << 20
PIPE_BYTES = 1 << 20
MS_SYNC = 4
LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_ssize_t
LIBC.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]


@contextmanager
def new_pipe():
    source, sink = os.pipe()
    with open(source, "rb", 0), open(sink, "wb", 0):
        fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        yield source, sink


def stat(file):
    status = os.stat(file)
    return f"size {status.st_size}, mode {status.st_mode:o}, {status.st_nlink} links"


def readv(fd, count):
    buffers = [bytearray(count // 2), bytearray(count - count // 2)]
    received = os.readv(fd, buffers)
    return b"".join(buffers)[:received]


def splice_from(fd, count, offset):
    with new_pipe() as (source, sink):
        return os.read(source, os.splice(fd, sink, count, offset))


def splice_to(fd, data):
    with new_pipe() as (source, sink):
        return os.splice(source, fd, os.write(sink, data))


def sendfile_from(fd, count):
    with new_pipe() as (source, sink):
        return os.read(source, os.sendfile(sink, fd, None, count))


def toggle_append(fd):
    fcntl.fcntl(fd, fcntl.F_SETFL, fcntl.fcntl(fd, fcntl.F_GETFL) ^ os.O_APPEND)


def lock_and_unlock(fd):
    fcntl.flock(fd, fcntl.LOCK_EX)
    fcntl.flock(fd, fcntl.LOCK_UN)


def map_file(fd, flags):
    is_writable = flags == mmap.MAP_SHARED and fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_RDWR
    return called(LIBC.mmap(None, MAPPING_BYTES, mmap.PROT_READ | (mmap.PROT_WRITE if is_writable else 0), flags, fd, 0))


def unmap(address):
    called(LIBC.munmap(ctypes.c_void_p(address), MAPPING_BYTES))


# load() and store() let the kernel access the mapping. So a missing page gives EFAULT instead of SIGBUS.

def load(address, count, offset):
    with new_pipe() as (source, sink):
        return os.read(source, os.write(sink, (ctypes.c_char * count).from_address(address + offset)))


def store(address, data, offset):
    with new_pipe() as (source, sink):
        os.write(sink, data)
        stored = os.readv(source, [(ctypes.c_char * len(data)).from_address(address + offset)])
    called(LIBC.msync(ctypes.c_void_p(address), MAPPING_BYTES, MS_SYNC))
    return stored


# Each call's function, and the kinds of its arguments, from which exercise_sequences.py chooses values.
# `new_fd` and `new_map` name the result, and are not passed to the function.
CALLS = {
    "open": (lambda path, flags: os.open(path, flags, 0o644), "new_fd name open_flags"),
    "tmpfile": (lambda path: os.open(path, os.O_TMPFILE | os.O_RDWR, 0o644), "new_fd directory"),
    "dup": (os.dup, "new_fd fd"),
    "close": (os.close, "fd"),
    "toggle_append": (toggle_append, "writer"),
    "flock": (lock_and_unlock, "fd"),

    "read": (os.read, "reader count"),
    "readv": (readv, "reader count"),
    "pread": (os.pread, "reader count offset"),
    "sendfile_from": (sendfile_from, "reader count"),
    "splice_from": (splice_from, "reader count offset"),
    "cat": (get, "name"),

    "write": (os.write, "writer data"),
    "writev": (lambda fd, data: os.writev(fd, [data[:3], data[3:]]), "writer data"),
    "pwrite": (os.pwrite, "writer data offset"),
    "pwritev2_append": (lambda fd, data: os.pwritev(fd, [data], 0, os.RWF_APPEND), "writer data"),
    "splice_to": (splice_to, "writer data"),
    "sendfile": (lambda to, source, count: os.sendfile(to, source, None, count), "writer reader count"),
    "copy_file_range": (lambda to, source, count, offset: os.copy_file_range(source, to, count, offset), "writer reader count offset"),
    "fsync": (os.fsync, "fd"),
    "fdatasync": (os.fdatasync, "fd"),

    "lseek": (os.lseek, "fd offset whence"),
    "stat": (stat, "name"),
    "fstat": (stat, "fd"),
    "truncate": (os.truncate, "name offset"),
    "ftruncate": (os.ftruncate, "writer offset"),
    "fallocate": (fallocate, "writer fallocate_mode offset count"),

    "mmap": (map_file, "new_map reader map_flags"),
    "load": (load, "map count offset"),
    "store": (store, "map data offset"),
    "munmap": (unmap, "map"),

    "rename": (renameat2, "name name rename_flags"),
    "link": (os.link, "name name"),
    "linkat": (name_file, "fd name"),
    "symlink": (lambda target, path: os.symlink(os.path.basename(target), path), "name name"),
    "mknod": (os.mknod, "name"),
    "unlink": (os.unlink, "name"),
    "listdir": (lambda path: sorted(os.listdir(path)), "directory"),
    "chmod": (os.chmod, "name mode"),
    "fchmod": (os.chmod, "fd mode"),
    "futimens": (os.utime, "fd"),
    "pause": (lambda: time.sleep(0.55), ""),  # until each truncation is committed
}


def make_call(name, *arguments):
    """The call's result, or the name of its errno. `name` is a key of CALLS, or "set_lock" for flock(2) with an operation."""
    return outcome(fcntl.flock if name == "set_lock" else CALLS[name][0], *arguments)


class Thread:
    """A second thread of this process."""

    def __init__(self):
        self.pool = ThreadPoolExecutor(1)

    def make_call(self, *call):
        return self.pool.submit(make_call, *call).result()


class Child:
    """A child process, which inherits all descriptors and mappings."""

    def __init__(self):
        self.connection, other_end = multiprocessing.Pipe()
        self.pid = os.fork()
        if self.pid == 0:
            try:
                self.connection.close()
                while True:  # until recv() raises EOFError
                    other_end.send(make_call(*other_end.recv()))
            finally:
                os._exit(0)
        other_end.close()

    def make_call(self, *call):
        self.connection.send(call)
        return self.connection.recv()

    def exit(self):
        self.connection.close()
        os.waitpid(self.pid, 0)
