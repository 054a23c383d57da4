"""Makes each call of a sequence in a mount and in a local directory, and compares the results."""

import contextlib
import fcntl
import functools
import itertools
import mmap
import os
import shutil
from collections import Counter
from typing import NamedTuple

import file_calls
from exercise_calls import CALLS, Child, Thread, make_call, unmap
from exercise_model import OpenFile
from exercise_sequences import MOUNTS, NAMES, Step
from harness import KERNEL, Mount, equal

HIDDEN_MOUNT = 2  # this raftfs has its own PID namespace, so it finds no caller in /proc
CONSTANTS = vars(os) | vars(mmap) | vars(file_calls) | {"RENAME_NOREPLACE": 1, "RENAME_EXCHANGE": 2}
READS = ("read", "readv", "pread")
SPLICES = ("sendfile_from", "splice_from")  # with O_DIRECT, the kernel makes these a read(2)
WRITES = ("write", "writev", "pwrite", "pwritev2_append", "splice_to", "sendfile", "copy_file_range")


class Difference(Exception):
    """A call had another result in the mount than in the local directory."""


class Handle(NamedTuple):
    """A descriptor or the address of a mapping, on both sides."""
    mount: int
    remote: int
    local: int
    file: OpenFile


@functools.cache
def pattern(letter):
    """Text in which each part shows its offset."""
    return "".join(f"{letter}{offset:<7}" for offset in range(0, 80_000, 8)).encode()


def value_of(kind, word):
    if kind == "data":
        return pattern(word[0])[:int(word[1:])]
    return functools.reduce(int.__or__, (CONSTANTS[part] if part in CONSTANTS else int(part, 0) for part in word.split("|")))


def describe(got, wanted):
    if not (isinstance(got, bytes) and isinstance(wanted, bytes)):
        return f"the mount gave {got!r:.80}, and the local disk {wanted!r:.80}"
    at = len(os.path.commonprefix([got, wanted]))
    return f"the mount gave {len(got)} bytes, and the local disk {len(wanted)}; from byte {at}: {got[at:at + 20]} and {wanted[at:at + 20]}"


class Site:
    """Three mounts and a local directory, in which one sequence runs at a time."""

    def __init__(self, directory, cluster, name):
        self.name, self.local = name, directory / name
        self.mounts = [Mount(directory, f"{name}-{i}", ["--cluster", cluster.toml],
                             inside=["unshare", "--pid", "--fork", "--kill-child"] if i == HIDDEN_MOUNT else []) for i in range(MOUNTS)]
        self.locks = [os.open(mount / f"{name}.lock", os.O_RDWR | os.O_CREAT) for mount in self.mounts]
        self.thread = Thread()
        self.numbers = itertools.count()

    def find_difference(self, steps):
        """Run the steps in a new directory. Returns the first Difference, or None."""
        run = Run(self, f"{self.name}-{next(self.numbers)}", steps[0].mount if steps else 0)
        try:
            run.play(steps)
        except Difference as difference:
            return difference
        finally:
            run.clean_up()

    def close(self):
        for fd in self.locks:
            os.close(fd)
        self.mounts.pop(HIDDEN_MOUNT).kill()  # unshare(1) does not forward SIGTERM
        for mount in self.mounts:
            mount.stop()


class Run:
    """One run of a sequence. Local descriptors and mappings stay open until its end, because closing them changes nothing."""

    def __init__(self, site, name, mount):
        self.site, self.mount, self.is_locked = site, mount, False
        self.remote = [m / name for m in site.mounts]
        self.handles = {"main": {}}  # for each process, by name
        self.child = None
        self.files, self.local_mappings, self.overwrites = [], [], Counter()
        site.local.mkdir()
        self.remote[mount].mkdir()

    def play(self, steps):
        uses_locks = len({step.mount for step in steps}) > 1
        for step in steps:
            if step.caller == "child" and not self.child:
                continue
            if uses_locks and not (self.is_locked and step.mount == self.mount):
                self.pass_lock(step.caller, step.mount)
            self.take_step(step)
        self.close_all()
        self.compare_files()
        if not self.is_locked:
            self.pass_lock("main", self.mount)
        self.pass_lock("main", (self.mount + 1) % MOUNTS)
        self.compare_files()

    def compare_files(self):
        self.take_step(Step("main", self.mount, "listdir", (".",)))
        for name, call in itertools.product(NAMES, ["stat", "cat"]):
            if os.path.lexists(self.site.local / name):
                self.take_step(Step("main", self.mount, call, (name,)))

    def call_remote(self, caller, *call):
        return {"main": make_call, "thread": self.site.thread.make_call, "child": self.child and self.child.make_call}[caller](*call)

    def pass_lock(self, caller, mount):
        self.unlock()
        equal(self.call_remote(caller, "set_lock", self.site.locks[mount], fcntl.LOCK_EX), None, "the result of flock(2)")
        self.mount, self.is_locked = mount, True
        for handle in self.handles_of(caller).values():
            if handle.mount == mount:
                handle.file.lockers.add(caller)

    def unlock(self):
        if self.is_locked:
            fcntl.flock(self.site.locks[self.mount], fcntl.LOCK_UN)

    def handles_of(self, caller):
        return self.handles["child" if caller == "child" else "main"]

    def end_child(self):
        if self.child:
            self.child.exit()
        self.child = None

    def take_step(self, step):
        if step.call in ("fork", "exit"):
            self.end_child()
            if step.call == "fork":
                self.child, self.handles["child"] = Child(), dict(self.handles["main"])
            return
        handles = self.handles_of(step.caller)
        remote, local, files = [], [], []
        for kind, word in zip(CALLS[step.call][1].split(), step.words, strict=True):
            if kind in ("fd", "reader", "writer", "map"):
                if word not in handles or handles[word].mount != step.mount:
                    return
                files.append(handles[word].file)
                pair = handles[word].remote, handles[word].local
            elif kind in ("name", "directory"):
                pair = f"{self.remote[step.mount]}/{word}", f"{self.site.local}/{word}"
            elif kind.startswith("new_"):
                continue
            else:
                pair = [value_of(kind, word)] * 2
            remote.append(pair[0])
            local.append(pair[1])
        if is_comparable(step.call, local, files):
            got = self.call_remote(step.caller, step.call, *remote)
            got, wanted = self.follow(step, local, files[0] if files else None, got)
            if got != wanted:
                raise Difference(f"`{step}`: {describe(got, wanted)}")

    def follow(self, step, arguments, file, got):
        """Make the call locally, and apply the exceptions. `got` is the mount's result. Returns the two results to compare."""
        call = step.call
        if call in ("open", "tmpfile", "dup", "mmap"):
            return self.add_handle(step, arguments, file, got)
        if call in ("close", "munmap"):
            del self.handles_of(step.caller)[step.words[0]]
            return got, None
        if call == "pause":
            return got, None

        offset = arguments[-1] if call in ("pread", "pwrite", "splice_from") else file and file_calls.outcome(file.position)
        if call == "pwritev2_append":
            offset = file.size()
        wanted = make_call(call, *arguments)
        is_read = call in READS or (call in SPLICES and file.is_direct)
        if is_read and isinstance(got, bytes) and isinstance(wanted, bytes):
            if file.accept_read(step.caller, offset, arguments[1], got, call == "pread" and step.mount != HIDDEN_MOUNT):
                wanted = got
                if call not in ("pread", "splice_from"):
                    os.lseek(file.fd, offset + len(got), os.SEEK_SET)
        elif call in WRITES and isinstance(wanted, int) and wanted > 0:
            if call == "copy_file_range" and os.path.sameopenfile(*arguments[:2]):
                file.on_resize()  # a copy within a file is no overwrite
            file.on_write(offset, wanted)
        elif call in ("ftruncate", "fallocate") and not wanted:
            file.on_resize()
        elif call == "flock" and not wanted:
            file.lockers.add(step.caller)
        elif call in ("stat", "fstat") and wanted.startswith("size"):
            self.note_stat(os.stat(arguments[0]).st_ino)
        return got, wanted

    def note_stat(self, inode):
        for file in self.files:
            if file.inode == inode:
                file.on_stat()

    def add_handle(self, step, arguments, file, got):
        if step.call == "mmap" and got == "ENODEV" and KERNEL < (6, 6):
            return got, got
        flags = arguments[1] if step.call == "open" else os.O_RDWR
        if step.call == "open":
            arguments[1] &= ~os.O_DIRECT  # each file system has its own rules for alignment
        wanted = file.fd if step.call == "dup" else make_call(step.call, *arguments)
        if isinstance(wanted, int) and step.call == "mmap":
            self.local_mappings.append(wanted)
        elif isinstance(wanted, int) and step.call != "dup":
            file = OpenFile(wanted, flags, self.overwrites)
            self.files.append(file)
            self.note_stat(file.inode)  # the mount cannot see an fstat(2) that follows
        if isinstance(got, int):
            self.handles_of(step.caller)[step.words[0]] = Handle(step.mount, got, wanted, file)
        return ["success" if isinstance(result, int) else result for result in (got, wanted)]

    def close_all(self):
        self.end_child()
        handles = self.handles["main"]
        while handles:
            name, handle = handles.popitem()
            if error := make_call("munmap" if name.startswith("map") else "close", handle.remote):
                raise Difference(f"closing {name} failed with {error}")

    def clean_up(self):
        while self.child or self.handles["main"]:
            with contextlib.suppress(Difference):
                self.close_all()
        self.unlock()
        for address in self.local_mappings:
            unmap(address)
        for file in self.files:
            os.close(file.fd)
        shutil.rmtree(self.site.local)
        shutil.rmtree(self.remote[self.mount])


def is_comparable(call, arguments, files):
    """False for a call whose result is undefined on a local disk, or that an old kernel does not support."""
    if call == "store":
        return arguments[2] + len(arguments[1]) <= files[0].size()
    if call == "sendfile":
        # Within one file, the result depends on when the kernel copies each page. With O_DIRECT, exception 1 allows two results.
        return files[0].inode != files[1].inode and not (files[1].is_direct and files[1].is_read_only)
    if call == "open" and arguments[1] & os.O_PATH:
        return KERNEL >= (6, 18)
    return True
