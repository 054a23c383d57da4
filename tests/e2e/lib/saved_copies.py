"""Mounts with -o ro,read=available: their options, their state, and waiting for their saved copy."""

import os
import stat

from harness import check, errno_of, wait_for

# With this timeout, a request that waits for the cluster by mistake exceeds the time limit of its test.
AVAILABLE = "ro,read=available,timeout=600"
IMPATIENT = AVAILABLE + ",patience=0.4"


def status(mount):
    return dict(line.partition(": ")[::2] for line in (mount / ".raft/status").read_text().splitlines())


def is_stale(path):
    result = errno_of(os.getxattr, path, "user.raft.stale")
    check(result in ("ok", "ENODATA"), f"reading user.raft.stale of {path}: {result}")
    return result == "ok"


def wait_stale(mount):
    wait_for(lambda: is_stale(mount.path), 15, "stale reads", every=0.05)


def wait_normal(mount):
    wait_for(lambda: not is_stale(mount.path), 15, "the end of the stale reads")


def wait_saved(cluster, mount):
    cluster.wait_leader()
    last = cluster.last()
    wait_for(lambda: int(status(mount)["saved_index"]) >= last, 15, "the saved copy to be current")


def wait_remembered(cluster):
    last = cluster.wait_agreed()[1]["last"]
    wait_for(lambda: all(remembered(cluster, id) >= last for id in cluster.ids), 5, "every node to store its commit index")


def describe(path):
    """Everything that can be read at and below `path`."""
    st = path.lstat()
    if stat.S_ISDIR(st.st_mode):
        content = {child.name: describe(child) for child in path.iterdir()}
    else:
        content = os.readlink(path) if stat.S_ISLNK(st.st_mode) else path.read_bytes()
    xattrs = {name: os.getxattr(path, name) for name in os.listxattr(path, follow_symlinks=False)}
    return st.st_ino, st.st_mode, st.st_nlink, st.st_size, st.st_mtime_ns, xattrs, content


def remembered(cluster, id):
    """The last log index that a node knows to be committed after a restart (docs/internals/wal-format.md, "state")."""
    with open(cluster.data(id) / "wal" / "state", "rb") as f:
        return int.from_bytes(f.read(88)[80:], "little")
