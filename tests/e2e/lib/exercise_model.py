"""The exceptions to the rule that calls which take turns get the results of a local disk.

1. A read-only descriptor that reads a small file from its start may keep that version.
2. Of two overlapping overwrites, each an O_TRUNC with a first write at offset 0, the later one replaces the whole file.
3. Other hosts see a truncation late. This needs no model: the mounts take turns under a lock, and an unlock commits truncations.
"""

import fcntl
import os

from file_calls import get

SMALL_FILE_BYTES = 1 << 20


class OpenFile:
    """An open file description in the local directory, with what the exceptions need to know of it."""

    def __init__(self, fd, flags, overwrites):
        """`overwrites` is a Counter of the first writes of exception 2 by inode, which all descriptions of a sequence share."""
        self.fd, self.inode = fd, os.fstat(fd).st_ino
        self.is_read_only = flags & (os.O_ACCMODE | os.O_PATH) == os.O_RDONLY
        self.is_direct = bool(flags & os.O_DIRECT)
        self.last_read = None  # (start, end)
        self.versions = []  # the contents that the mount may have kept; before the first read, those whose size the reader may know
        self.is_outdated = False  # the reader has met other contents, so it gets its version up to the end
        self.lockers = set()  # the callers that have taken a lock since the last read
        self.may_overwrite = bool(flags & os.O_TRUNC) and not flags & os.O_APPEND
        self.overwrites, self.overwrites_at_open = overwrites, overwrites[self.inode]

    def size(self):
        return os.fstat(self.fd).st_size

    def position(self):
        return os.lseek(self.fd, 0, os.SEEK_CUR)

    def contents(self):
        return get(f"/proc/self/fd/{self.fd}")

    # Exception 1

    def on_stat(self):
        if self.is_read_only and self.last_read is None:
            self.versions.append(self.contents())

    def older_versions(self, current, offset, count):
        """The versions besides the current one from which this read may come."""
        if self.last_read is None:
            return [old for old in self.versions if offset == 0 and count == len(old) < len(current)]
        start, end = self.last_read
        return [old for old in self.versions if start < offset <= end and (self.is_outdated or not current.startswith(old[:offset]))]

    def accept_read(self, caller, offset, count, data, must_be_current):
        """Record that the mount has returned `data`. Returns whether exception 1 allows that."""
        if not self.is_read_only:
            return False
        current = self.contents()
        continues = self.last_read is not None and self.versions and self.last_read[0] < offset <= self.last_read[1]
        allowed = [current] if offset == 0 or continues else []
        if not must_be_current and caller not in self.lockers:
            allowed += self.older_versions(current, offset, count)
        matching = [version for version in allowed if version[offset:offset + count] == data and len(version) <= SMALL_FILE_BYTES]
        self.versions = matching if data else []
        self.is_outdated = offset > 0 and (self.is_outdated or any(not current.startswith(old[:offset]) for old in self.versions))
        self.last_read = offset, offset + len(data)
        self.lockers.clear()
        return bool(matching)

    # Exception 2

    def on_write(self, offset, count):
        """The local file has just got `count` bytes through this description, which has asked for `offset`."""
        if fcntl.fcntl(self.fd, fcntl.F_GETFL) & os.O_APPEND:
            self.may_overwrite = False
        if self.may_overwrite and offset == 0:
            if self.overwrites[self.inode] > self.overwrites_at_open:
                os.ftruncate(self.fd, count)
            self.overwrites[self.inode] += 1
        self.may_overwrite = False

    def on_resize(self):
        self.may_overwrite = False
