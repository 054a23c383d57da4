"""Shared mappings, for a Caller. Python's mmap would duplicate the descriptor, and closing that copy ends locks of fcntl(2)."""

import ctypes
import mmap
import os

from harness import LIBC
from outage_site import checked

MS_SYNC = 4
SIZE = 4 * mmap.PAGESIZE
MAPPABLE = "mmap=*.map"  # for kernels before Linux 6.6


def map_without_reading(fd, size=SIZE):
    """Returns the address."""
    LIBC.mmap.restype = ctypes.c_ssize_t
    address = checked(LIBC.mmap(None, ctypes.c_size_t(size), mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, fd, ctypes.c_long(0)))
    checked(LIBC.madvise(ctypes.c_void_p(address), ctypes.c_size_t(size), mmap.MADV_RANDOM))
    return address


def map_shared(fd):
    """Reads all pages, and returns the address."""
    LIBC.mmap.restype = ctypes.c_ssize_t
    address = checked(LIBC.mmap(None, ctypes.c_size_t(SIZE), mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, fd, ctypes.c_long(0)))
    ctypes.string_at(address, SIZE)
    return address


def load(address):
    return ctypes.string_at(address, 3)


def store(address, data):
    ctypes.memmove(address, data, len(data))


def msync(address):
    checked(LIBC.msync(ctypes.c_void_p(address), ctypes.c_size_t(SIZE), MS_SYNC))


def unmap(address):
    checked(LIBC.munmap(ctypes.c_void_p(address), ctypes.c_size_t(SIZE)))


def send_page(fd, offset):
    """Read through the page cache."""
    source, target = os.pipe()
    os.sendfile(target, fd, offset, 3)
    return os.read(source, 3)
