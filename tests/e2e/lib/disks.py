"""Disks for the end-to-end tests: a file system in a file. E2E_FILE_SYSTEM chooses ext4, xfs, btrfs or zfs for small_disk()."""

import contextlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness import check, wait_for

MIB = 1 << 20
RECORD_BYTES = 128 << 10  # of ZFS
IS_EMULATED = os.environ.get("E2E_FILE_SYSTEM") == "zfs"  # ZFS runs in a guest that is ten times slower
NOISE = os.urandom(MIB)  # compression does not shrink it


def mount_memory_disk(path):
    """Cover the directory `path` with an ext4 in memory, whose syncs do not wait for other users of the machine's disk.
    Without root or loop devices, the directory stays as it is. The caller unmounts it, which frees the memory."""
    with open(os.memfd_create("disk"), "wb") as image:
        image.truncate(32 << 30)
        script = '''mkfs.ext4 -q -i 65536 -J size=32 -E lazy_itable_init "$1" && device=$(losetup -f --show "$1") || exit
                    mount -o discard,noinit_itable "$device" "$2"; losetup -d "$device"; chmod 700 "$2"'''
        subprocess.run(["sh", "-c", script, "sh", f"/proc/{os.getpid()}/fd/{image.fileno()}", path], capture_output=True)


class SmallDisk:
    """An ext4 of `size` bytes, mounted at `path`, which must not exist yet. Its image is PATH.img. If the test fails,
    the runner unmounts it, which also frees the loop device."""

    def __init__(self, path, size=64 * MIB):
        check(os.geteuid() == 0, "mounting a loop device needs root")
        self.path = Path(path)
        self.image = self.path.with_name(self.path.name + ".img")
        self.filler = self.path / "filler"
        self.path.mkdir(parents=True)
        with open(self.image, "wb") as f:
            f.truncate(size)
        self.make()
        self.mounted, self.frozen, self.snapshots = True, False, []
        self.size = shutil.disk_usage(self.path).total

    def make(self):
        self.command("mkfs.ext4", "-q", "-F", self.image)
        self.command("mount", "-o", "loop", self.image, self.path)

    @staticmethod
    def command(*argv):
        done = subprocess.run([str(a) for a in argv], capture_output=True, text=True)
        check(done.returncode == 0, f"{' '.join(map(str, argv))}: {done.stderr.strip()}")

    def free(self):
        st = os.statvfs(self.path)
        return st.f_bavail * st.f_frsize

    def fill(self):
        """Fill the disk with a file named `filler`, including the blocks that are reserved for root."""
        self.leave_free(2 * MIB)
        with open(self.filler, "ab", buffering=0) as f:
            for size in (MIB, 4096, 512):
                with contextlib.suppress(OSError):
                    while True:
                        f.write(NOISE[:size])
                self.sync()

    def sync(self):
        """Make the file system count all space that was taken or freed."""
        self.command("sync", "-f", self.path)

    def leave_free(self, free_bytes):
        """Make `filler` so large that at most `free_bytes` are free."""
        self.filler.write_bytes(b"")  # after an unlink, XFS would free the space only later
        self.sync()
        size = self.free() - free_bytes
        with open(self.filler, "wb") as f, contextlib.suppress(OSError):  # a node may take some of the space first
            for at in range(0, size, MIB):
                os.posix_fallocate(f.fileno(), at, min(MIB, size - at))
        self.sync()

    def give_back(self, free_bytes):
        """Shrink the filler of a full disk until `free_bytes` are free. Unlike leave_free(), this never frees more."""
        os.truncate(self.filler, self.filler.stat().st_size + self.free() - free_bytes)
        self.sync()

    def wait_settled(self):
        """Wait until the nodes on this disk have flushed, and have deleted their old logs."""
        seen = []
        wait_for(lambda: seen.append(self.free()) or seen[-14:] == [seen[-1]] * 14, 20, "the free space to stay the same", every=0.1)

    def empty(self):
        self.filler.unlink()
        self.sync()

    def freeze(self):
        """Every write to this disk now hangs until thaw()."""
        self.command("fsfreeze", "-f", self.path)
        self.frozen = True

    def thaw(self):
        if self.frozen:
            self.command("fsfreeze", "-u", self.path)
        self.frozen = False

    def close(self):
        """Unmount. No process may use the disk any more."""
        self.thaw()
        if self.mounted:
            wait_for(lambda: subprocess.run(["umount", self.path], capture_output=True).returncode == 0, 5,
                     f"{self.path} to be unmounted")
        self.mounted = False

    def __enter__(self):
        return self

    def __exit__(self, kind, value, tb):
        self.thaw()
        if kind is None:
            self.close()
        return False


class XfsDisk(SmallDisk):
    """XFS has no snapshots, but a copy that shares its blocks has the same effect."""

    def make(self):
        self.command("mkfs.xfs", "-q", self.image)
        self.command("mount", "-o", "loop", self.image, self.path)

    def snapshot(self):
        """Try to make a snapshot, which a full disk may refuse. The filler is not in it."""
        self.snapshots.append(self.path / f"snapshot{len(self.snapshots)}")
        subprocess.run(["mkdir", self.snapshots[-1]], capture_output=True)
        subprocess.run(["cp", "-r", "--reflink=always", self.path / "wal", self.path / "store", *self.path.glob("ballast-*"), self.snapshots[-1]],
                       capture_output=True)

    def drop_snapshots(self):
        while self.snapshots:
            shutil.rmtree(self.snapshots.pop(), ignore_errors=True)


class BtrfsDisk(SmallDisk):
    def make(self):
        self.command("mkfs.btrfs", "-q", self.image)
        self.command("mount", "-o", "loop,compress=zstd:1", self.image, self.path)
        self.command("btrfs", "subvolume", "create", self.path / "neighbour")
        self.command("btrfs", "property", "set", self.path / "neighbour", "compression", "no")
        self.filler = self.path / "neighbour" / "filler"

    def snapshot(self):
        name = self.path / "neighbour" / f"snapshot{len(self.snapshots)}"
        if subprocess.run(["btrfs", "subvolume", "snapshot", "-r", self.path, name], capture_output=True).returncode == 0:
            self.snapshots.append(name)

    def drop_snapshots(self):
        while self.snapshots:
            self.command("btrfs", "subvolume", "delete", self.snapshots.pop())
        for step in ("filesystem", "subvolume", "filesystem"):
            self.command("btrfs", step, "sync", self.path)


class ZfsDisk(SmallDisk):
    """A dataset in a pool of its own. The filler is in another dataset, so that it shrinks this one."""

    def make(self):
        self.pool = f"raftfs-test-{os.urandom(4).hex()}"
        self.filler = self.image.with_suffix(".pool") / "filler"
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as image:  # an emulated guest would spend its time in the file system below
            image.truncate(self.image.stat().st_size)
            self.command("zpool", "create", "-o", "cachefile=none", "-O", "compression=off", "-m", self.filler.parent, self.pool, image.name)
        # These tests cut no power. The blocks of the intent log would take most of a tiny pool, because ZFS frees them late.
        self.command("zfs", "create", "-o", f"mountpoint={self.path}", "-o", "compression=lz4", "-o", "sync=disabled", f"{self.pool}/data")
        self.command("zfs", "create", "-o", "mountpoint=none", f"{self.pool}/idle")

    def sync(self):
        self.command("zpool", "sync", self.pool)

    def reserve(self, size):
        """A reservation takes space like a file, but at once."""
        return subprocess.run(["zfs", "set", f"reservation={size}", f"{self.pool}/idle"], capture_output=True).returncode == 0

    def leave_free(self, free_bytes):
        if self.filler.exists():
            self.empty()
        else:
            self.sync()  # until then, freed blocks count as free, but cannot be used
        self.filler.touch()
        wait_for(lambda: self.reserve(max(0, self.free() - free_bytes)), 10, "the reservation")

    def give_back(self, free_bytes):
        reserved = int(subprocess.check_output(["zfs", "get", "-Hpo", "value", "reservation", f"{self.pool}/idle"]))
        check(self.reserve(reserved + self.free() - free_bytes), "the reservation does not shrink")
        self.sync()

    def fill(self):
        self.leave_free(RECORD_BYTES)
        with open(self.filler, "ab", buffering=0) as f, contextlib.suppress(OSError):
            while True:
                f.write(NOISE[:RECORD_BYTES])

    def empty(self):
        check(self.reserve(0), "the reservation remains")
        super().empty()

    def snapshot(self):
        name = f"{self.pool}/data@{len(self.snapshots)}"
        if subprocess.run(["zfs", "snapshot", name], capture_output=True).returncode == 0:
            self.snapshots.append(name)

    def drop_snapshots(self):
        if self.snapshots:
            self.command("zfs", "destroy", f"{self.pool}/data@%")
        self.snapshots = []
        self.sync()

    def close(self):
        super().close()
        self.command("zpool", "destroy", self.pool)


def small_disk(path, default="ext4"):
    """A disk that is about as small as its file system allows."""
    kind, mib = {"ext4": (SmallDisk, 64), "xfs": (XfsDisk, 320), "btrfs": (BtrfsDisk, 320),
                 "zfs": (ZfsDisk, 144)}[os.environ.get("E2E_FILE_SYSTEM", default)]
    return kind(path, mib * MIB)


@contextlib.contextmanager
def cluster_on_small_disks(env, default="ext4", n=3):
    with contextlib.ExitStack() as stack:
        disks = {id: stack.enter_context(small_disk(env.dir / "cluster" / "data" / str(id), default)) for id in range(1, n + 1)}
        with env.cluster(n) as cluster:
            yield cluster, disks
