"""Runs a function in a child process, and stops it before a chosen system call. It uses ptrace(2), so timing plays no part.

    job = Stepper(directory, function)                  # function(report) has not started yet
    job.run_until(lambda calls: len(calls) == 7)        # the seventh call in the directory has not begun
    job.finish()                                        # what the function has passed to report()

The calls of the process's threads and descendants count too. Paths must be absolute.
"""

import ctypes
import functools
import os
import re
import signal
import struct
from typing import NamedTuple

from harness import LIBC

TRACEME, CONT, SYSCALL, SETOPTIONS, GET_SYSCALL_INFO = 0, 7, 24, 0x4200, 0x420e
OPTIONS = 0x10001f  # TRACESYSGOOD, TRACEFORK, TRACEVFORK, TRACECLONE, TRACEEXEC and EXITKILL
WAIT_FOR_THREADS = 0x40000000  # __WALL
SYSCALL_STOP = signal.SIGTRAP | 0x80
SYSCALL_INFO, SYSCALL_ENTRY = struct.Struct("B3xI16xQ6Q"), 1

# The names of system calls, and the argument that has their descriptor or path
DESCRIPTOR_ARGUMENT = {r"p?(read|write)(v|v2|64)?|close|fcntl|flock|f(data)?sync|ftruncate|fallocate|fch(own|mod)|getdents64|lseek": 0,
                       r"fstat|newfstatat|statx|copy_file_range|sendfile": 0, r"mmap": 4}
PATH_ARGUMENT = {r"open|l?stat|access|unlink|rename|mkdir|rmdir|truncate|chmod": 0, r"\w+at2?|statx": 1}


class Call(NamedTuple):
    name: str
    file: str  # relative to the directory


def ptrace(request, pid, address=0, data=0):
    return LIBC.ptrace(request, pid, ctypes.c_void_p(address), ctypes.c_void_p(data))


@functools.cache
def describe_syscall(architecture, number):
    """(its name, the index of its descriptor or None, the index of its path or None)"""
    resolve = ctypes.CDLL("libseccomp.so.2").seccomp_syscall_resolve_num_arch
    resolve.restype = ctypes.c_char_p
    name = (resolve(ctypes.c_uint32(architecture), number) or b"").decode()
    return name, *(next((index for names, index in table.items() if re.fullmatch(names, name)), None)
                   for table in (DESCRIPTOR_ARGUMENT, PATH_ARGUMENT))


def read_string(pid, address):
    with open(f"/proc/{pid}/mem", "rb", 0) as memory:
        return os.fsdecode(os.pread(memory.fileno(), 512, address).partition(b"\0")[0])


def beginning_call(pid):
    """(name, path) of the call that a stopped process is about to make. The path is empty if the call has none."""
    info = ctypes.create_string_buffer(SYSCALL_INFO.size)
    ptrace(GET_SYSCALL_INFO, pid, SYSCALL_INFO.size, ctypes.addressof(info))
    stage, architecture, number, *args = SYSCALL_INFO.unpack(info.raw)
    if stage != SYSCALL_ENTRY:
        return "", ""
    name, descriptor, path = describe_syscall(architecture, number)
    try:
        found = "" if path is None else read_string(pid, args[path])
        if not found and descriptor is not None:
            found = os.readlink(f"/proc/{pid}/fd/{args[descriptor]}")
    except OSError:  # a null pointer, or no valid descriptor
        found = ""
    return name, found


class Stepper:
    def __init__(self, directory, function):
        self.directory, self.calls = str(directory), []
        self.reports, to_parent = os.pipe()
        self.pid = os.fork()
        if self.pid == 0:
            self.run_child(function, lambda text: os.write(to_parent, f"{text}\n".encode()))
        os.close(to_parent)
        os.waitpid(self.pid, WAIT_FOR_THREADS)
        ptrace(SETOPTIONS, self.pid, 0, OPTIONS)
        self.stopped = self.pid

    @staticmethod
    def run_child(function, report):
        try:
            os.setpgid(0, 0)
            signal.signal(signal.SIGBUS, signal.SIG_DFL)  # the runner's handler would print a traceback
            ptrace(TRACEME, 0)
            signal.raise_signal(signal.SIGSTOP)
            function(report)
        except Exception as error:
            report(f"failed: {error}")
        finally:
            os._exit(0)

    def syscall_stops(self, request):
        """Resume with `request`, and yield each process that stops at a system call. Ends when all processes have exited."""
        if self.stopped:
            ptrace(request, self.stopped)
        while True:
            self.stopped = None
            try:
                pid, status = os.waitpid(-self.pid, WAIT_FOR_THREADS)
            except ChildProcessError:
                return
            if not os.WIFSTOPPED(status):
                continue
            number = os.WSTOPSIG(status)
            if number == SYSCALL_STOP:
                self.stopped = pid
                yield pid
            ptrace(request, pid, 0, 0 if number in (SYSCALL_STOP, signal.SIGTRAP, signal.SIGSTOP) else number)

    def run_until(self, is_due):
        """Stop before the first call for which is_due(self.calls) is true. That call is then the last of the list.
        Returns false if the function has ended first."""
        for pid in self.syscall_stops(SYSCALL):
            name, path = beginning_call(pid)
            if f"{path}/".startswith(f"{self.directory}/"):
                self.calls.append(Call(name, path[len(self.directory) + 1:]))
                if is_due(self.calls):
                    return True
        return False

    def finish(self):
        """Let all processes run to their end. Returns the list of reports. An exception is reported as "failed: ..."."""
        for _ in self.syscall_stops(CONT):
            pass
        with open(self.reports) as reports:
            return reports.read().splitlines()

    def kill(self):
        os.killpg(self.pid, signal.SIGKILL)
        return self.finish()
