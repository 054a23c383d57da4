"""Creates files of every kind, for the stored samples and for the tests of upgrades."""

import fcntl
import os
import stat

from harness import LIBC, equal
from samples import BLOCK, command

MIB = 1 << 20
YEAR_S = 365 * 86400


def pattern(name, size):
    """Bytes that compress well, and in which each block differs from all others."""
    blocks = (f"{name} {i} ".encode().ljust(BLOCK, b"%c" % (97 + i % 26)) for i in range(size // BLOCK + 1))
    return b"".join(blocks)[:size]


def write_at(path, offset, data, flags=0):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o644)
    equal(os.pwrite(fd, data, offset), len(data), f"bytes written to {path}")
    os.close(fd)


def create_contents(d):
    for size in (0, 1, 4096, 4097, 16384, 16385, 300_000):
        (d / f"size-{size}").write_bytes(pattern(f"{d.name} {size}", size))
    (d / "binary").write_bytes(bytes(range(256)))
    (d / "zeros").write_bytes(bytes(40_000))
    write_at(d / "sparse", 100_000, b"middle")
    os.truncate(d / "sparse", 250_000)
    for name in ("patched", "punched", "shrunk", "regrown", "replaced", "appended"):
        (d / name).write_bytes(pattern(name, 70_000))
    write_at(d / "patched", 16380, b"across two chunks")
    os.truncate(d / "shrunk", 100)
    os.truncate(d / "regrown", 20_000)
    os.truncate(d / "regrown", 60_000)
    (d / "replaced").write_text("short")
    write_at(d / "appended", 0, b"the end", os.O_APPEND)


def create_with_special_calls(d):
    for offset in (0, 5 << 30, (1 << 40) - 3):
        write_at(d / "huge", offset, b"far")
    command("fallocate", "--punch-hole", "--offset", 10_000, "--length", 40_000, d / "punched")
    command("fallocate", "--length", 50_000, d / "allocated")
    fd = os.open(d, os.O_TMPFILE | os.O_WRONLY, 0o640)
    os.write(fd, b"had no name")
    os.link(f"/proc/self/fd/{fd}", d / "tmpfile", src_dir_fd=fd, follow_symlinks=True)
    os.close(fd)
    with open(d / "size-300000", "rb") as source, open(d / "copied", "wb") as target:
        equal(os.copy_file_range(source.fileno(), target.fileno(), 50_000, 123, 456), 50_000, "bytes copied")


def create_names(d):
    for name in (b"with space", b"new\nline", b"\xff\xfe", "grün ☃".encode(), b"-", b"...", b"\\\"'", b"n" * 255):
        (d / os.fsdecode(name)).write_bytes(name)
    (d / "a/b/c").mkdir(parents=True)
    (d / "empty").mkdir()
    (d / "a/b/c/linked").write_text("three names")
    for name in ("a/second", "third", "fourth"):
        os.link(d / "a/b/c/linked", d / name)
    (d / "fourth").unlink()
    os.symlink("a/b/c/linked", d / "symlink")
    os.symlink("x" * 4095, d / "longest-symlink")
    os.mknod(d / "char", stat.S_IFCHR | 0o600, os.makedev(240, 3))
    os.mknod(d / "block", stat.S_IFBLK | 0o660, os.makedev(241, 70_000))
    os.mknod(d / "socket", stat.S_IFSOCK | 0o755)
    os.mkfifo(d / "fifo")
    for name in ("old", "overwritten", "left", "right", "removed"):
        (d / name).write_text(name)
    (d / "old").rename(d / "overwritten")
    (d / "a/b").rename(d / "moved")
    exchange = 2
    equal(LIBC.renameat2(0, bytes(d / "left"), 0, bytes(d / "right"), exchange), 0, "result of renameat2")
    (d / "removed").unlink()
    (d / "removed").mkdir()
    (d / "removed").rmdir()


def create_attributes(d):
    for name in ("owned", "times", "xattrs"):
        (d / name).write_text(name)
    os.chown(d / "owned", 1234, 4_000_000_000)
    os.chmod(d / "owned", 0o6751)
    os.chown(d / "symlink", 12, 34, follow_symlinks=False)
    os.chmod(d / "empty", 0o1777)
    os.chown(d / "moved", 0, 77)
    os.chmod(d / "moved", 0o2775)
    (d / "moved/inherits-group").mkdir()
    os.utime(d / "times", ns=(-1_000_000_001, 4_102_444_800_123_456_789))


def create_xattrs(d):
    for name, value in (("user.text", b"old"), ("user.empty", b""), ("user.gone", b"x"), ("trusted.binary", b"\0\xff"),
                        ("user.large", pattern("xattr", 65536)), ("user.text", b"new")):
        os.setxattr(d / "xattrs", name, value)
    os.removexattr(d / "xattrs", "user.gone")
    os.setxattr(d / "a", "user.directory", b"yes")
    os.setxattr(d / "symlink", "trusted.symlink", b"yes", follow_symlinks=False)


def create_acls(d):
    (d / "acl").mkdir()
    command("setfacl", "-m", "u:1234:rwx,d:u:1234:rw,d:g:77:r", d / "acl")
    (d / "acl/inherited").write_text("inherited")
    (d / "acl/changed").write_text("changed")
    os.chmod(d / "acl/changed", 0o640)


def create_keys(key, ctl):
    for name in ("keys/color", "keys/doomed", "tree/a/b", "tree/c", "limited/file"):
        ctl("set", f"{key}/{name}", name)
    ctl("txn", data=f"compare {key}/keys/color exists\nset {key}/keys/color blue\nset {key}/keys/new/key 1\n"
                    f"delete {key}/keys/doomed\n".encode())
    ctl("delete", "--recursive", f"{key}/tree")
    ctl("quota", "set", f"{key}/limited", "--bytes", "100K", "--inodes", "10")
    ctl("set", f"{key}/limited/later", "counts, too")


def create_files(d, ctl, acls=True):
    """Create the directory `d` at the root of a mount, with files of every kind. `ctl` runs raftctl."""
    d.mkdir()
    create_contents(d)
    create_names(d)
    create_attributes(d)
    create_with_special_calls(d)
    create_xattrs(d)
    if acls:
        create_acls(d)
    create_keys(d.name, ctl)


def hold_files(d):
    """Lock files, and remove an open one. Returns the open files."""
    files = [open(d / name, "w+b", buffering=0) for name in ("flock", "shared-flock", "ranges", "unlinked")]
    fcntl.flock(files[0], fcntl.LOCK_EX)
    fcntl.flock(files[1], fcntl.LOCK_SH)
    fcntl.lockf(files[2], fcntl.LOCK_EX, 100, 10)
    fcntl.lockf(files[2], fcntl.LOCK_UN, 10, 50)
    files[3].write(pattern("unlinked", 40_000))
    (d / "unlinked").unlink()
    files[3].write(b"written without a name")
    return files


def create_vanishing(d, api):
    """Files with an owner or a time to live, and etcd's keys and leases. Returns the open file that has an owner."""
    owned = open(d / "owner", "wb", buffering=0)
    os.setxattr(owned.fileno(), "user.raft.owner", b"open")
    owned.write(b"10.0.0.5:80")
    (d / "ttl").write_text("alive")
    os.setxattr(d / "ttl", "user.raft.ttl", b"%d" % (60 * YEAR_S))
    if api:
        prefix = f"/etcd/{d.name}".encode()
        lease, revoked = (api.call("lease/grant", TTL=60 * YEAR_S)["ID"] for _ in range(2))
        for name, fields in ((b"/plain", {}), (b"/plain", {}), (b"/leased", {"lease": lease}), (b"/odd \xff/key", {}),
                             (b"/revoked", {"lease": revoked}), (b"/deleted", {})):
            api.put(prefix + name, b"value of " + name, **fields)
        api.call("lease/revoke", ID=revoked)
        api.call("kv/deleterange", key=prefix + b"/deleted")
    return owned
