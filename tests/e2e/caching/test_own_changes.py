"""What a mount knows after its own changes, so that the next system calls need no request."""

import ctypes
import fcntl
import os
import struct

from caches import Counter, wait_cached
from harness import equal, errno_of, wait_for

LIBC = ctypes.CDLL(None)
AT_FDCWD, RENAME_EXCHANGE = -100, 2
CAPABILITY = struct.pack("<5I", 0x02000001, 1, 0, 0, 0)


def inodes(directory, names):
    return [os.lstat(directory / name).st_ino if os.path.lexists(directory / name) else None for name in names]


def test_changed_names_stay_cached_until_another_mount_changes_them(env, shared):
    count = Counter(shared.a)

    def change_names():
        here, there = shared.fresh()
        # The mount does not cache exchanged names. So it cannot conclude from the number of names that others are absent.
        os.symlink("x", here / "x")
        os.symlink("y", here / "y")
        equal(LIBC.renameat2(AT_FDCWD, bytes(here / "x"), AT_FDCWD, bytes(here / "y"), RENAME_EXCHANGE), 0, "the exchange")
        for name in ("renamed", "removed"):
            (here / name).write_text("")
        (here / "directory").mkdir()
        os.link(here / "renamed", here / "link")
        os.rename(here / "renamed", here / "new")
        os.unlink(here / "removed")
        os.rmdir(here / "directory")
        return (here, there) if "lookup" not in count.during(lambda: inodes(here, names)) else None

    names = ("link", "new", "renamed", "removed", "directory")
    here, there = wait_for(change_names, 20, "lookups without requests")
    equal([os.readlink(here / name) for name in ("x", "y")], ["y", "x"], "the exchanged names")
    equal(inodes(here, names), [os.stat(there / "link").st_ino] * 2 + [None] * 3, "the inodes of the names")
    os.rename(there / "link", there / "removed")
    os.rename(there / "new", there / "renamed")
    (there / "directory").mkdir()
    equal(inodes(here, names), inodes(there, names), "the inodes after changes by another mount")


def test_a_mount_reads_what_it_has_written_without_a_request(env, shared):
    count = Counter(shared.a)

    def edit():
        here, there = shared.fresh()
        with open(here / "new", "w+b", buffering=0) as f:
            f.write(b"0123456789")
            os.pwrite(f.fileno(), b"abc", 2)
            f.truncate(8)
        os.rename(here / "new", here / "f")
        sent = count.during(lambda: equal((here / "f").read_bytes(), b"01abc567", "the contents"))
        return (here, there) if sent == {} else None

    here, there = wait_for(edit, 20, "a read without a request")
    with open(here / "f", "r+b", buffering=0) as own, open(there / "f", "r+b", buffering=0) as other:
        os.pwrite(other.fileno(), b"X", 0)
        os.pwrite(own.fileno(), b"Y", 7)
    equal((here / "f").read_bytes(), b"X1abc56Y", "the contents after writes of two mounts")


def test_a_chown_or_chmod_needs_no_entry_only_if_it_changes_nothing(env, shared):
    here, there = shared.fresh()
    count = Counter(shared.a)

    def entries(call):
        wait_cached(shared.a, (here / "f").stat)
        return count.during(call).get("setattr", 0)

    def chown():
        os.chown(here / "f", os.getuid(), os.getgid())

    def keeps_ctime(path):
        before = path.stat()
        sent = count.during(lambda: (os.chown(path, before.st_uid, before.st_gid), path.chmod(before.st_mode)))
        return sent == {} and path.stat().st_ctime_ns == before.st_ctime_ns

    (here / "f").touch(0o700)
    os.setxattr(here / "f", "user.color", b"red")
    (here / "d").mkdir()
    (here / "d").chmod(0o2775)
    for name in "f", "d":
        wait_for(lambda: keeps_ctime(here / name), 20, f"calls for {name} without a log entry")
    for call in (lambda: os.chown(here / "f", 1, -1), lambda: os.chown(here / "f", -1, 1), chown,
                 lambda: os.chmod(here / "f", 0o4755), chown):
        equal(entries(call), 1, "entries of a real change")
    equal(oct(os.stat(there / "f").st_mode), "0o100755", "the mode after chown")
    os.setxattr(here / "f", "security.capability", CAPABILITY)
    entries(chown)
    equal(errno_of(os.getxattr, there / "f", "security.capability"), "ENODATA", "capabilities after chown")
    entries(lambda: (os.chmod(there / "f", 0o600), os.chmod(here / "f", 0o755)))
    equal(oct(os.stat(there / "f").st_mode), "0o100755", "the mode after a chmod that follows one by another mount")
    with open(here / "f", "w") as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        equal(entries(chown), 1, "entries under a lock")
