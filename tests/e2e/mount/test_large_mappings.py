"""Mappings that exceed the mount's memory for clean copies never overwrite another host's bytes."""

import mmap
import os
import signal

from handovers import hand_over
from harness import check, equal, errno_of, limit

PAGE = mmap.PAGESIZE
SIZE = 260 << 20
NAME = "large-shm"  # kernels before Linux 6.6 can map it too


def stored(mount, offset):
    with open(mount / NAME, "rb", 0) as f:
        return os.pread(f.fileno(), 8, offset)


def map_all(f):
    """The first pages are left without a clean copy, and the last ones have one."""
    f.truncate(SIZE)
    pages = mmap.mmap(f.fileno(), SIZE)
    check(not any(pages[::PAGE]), "a page begins with a byte that nobody wrote")
    return pages


@limit(120)
def test_a_large_mapping_merges_its_changes_or_fails(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        first, unshared, last = 0, 2 * PAGE, SIZE - PAGE
        with open(a / NAME, "w+b", 0) as f, open(b / NAME, "r+b", 0) as other, map_all(f) as pages:
            hand_over(a)
            for offset in (first, unshared, last):
                pages[offset:offset + 4] = b"mine"
            a.proc.signal(signal.SIGSTOP)  # or it could write the pages back first
            try:
                for offset in (first, last):
                    os.pwrite(other.fileno(), b"your", offset + 4)
            finally:
                a.proc.signal(signal.SIGCONT)
            result = errno_of(pages.flush)
            pages.close()
            closed = errno_of(f.close)
            equal(stored(b, last), b"mineyour", "the page with a clean copy")
            equal(stored(b, unshared), b"mine\0\0\0\0", "the page that only this host has changed")
            equal((result, stored(b, first)), ("EIO", b"\0\0\0\0your"), "the page that cannot be merged")
            equal(closed, "EIO", "the result of close(2)")
            check(f"{NAME}\": another host has written to the same page" in a.proc.said(), a.proc.said())


@limit(120)
def test_a_large_mapping_can_be_changed_and_truncated_by_one_host(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a")
        with open(a / NAME, "w+b", 0) as f:
            os.pwrite(f.fileno(), b"old", 4 * PAGE + 100)
            with map_all(f) as pages:
                for data in (b"one", b"two"):
                    pages[0:3] = data
                    pages.flush()
                    equal(os.pread(f.fileno(), 3, 0), data, "the first page")
                pages[4 * PAGE:4 * PAGE + 3] = b"end"
                f.truncate(4 * PAGE + 8)
            os.fsync(f.fileno())
        equal(stored(a, 4 * PAGE), b"end\0\0\0\0\0", "the truncated page")
