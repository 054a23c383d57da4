"""The samples "sync-links" and "sync-packed": images of small disks, with a local directory that `raftctl sync` must convert.

Unlike a tar file, an image keeps the inode numbers by which sync recognizes its directory."""

import os
import shutil
import threading

from disks import SmallDisk
from harness import check, equal
from samples import HOME
from sync_crashes import all_files, list_steps, run_with_fault

FILES = {"conf": "good", "sub/deep/file": "deep", "link": "->conf", "local": "mine"}  # sync did not write the last one
DIRECTORIES = {"whole": HOME / "whole", "part": HOME / "part/site"}  # the local directory on each disk


class StoredDisk(SmallDisk):
    """A copy of the sample's image NAME.img, mounted where the release had it."""

    def __init__(self, name):
        self.path, self.image, self.frozen, self.mounted = HOME / name, HOME / f"{name}-copy.img", False, True
        self.path.mkdir(exist_ok=True)
        shutil.copy(HOME / f"{name}.img", self.image)
        self.command("mount", "-o", "loop", self.image, self.path)


def convert_links(cluster, _):
    """A service reads the files during the conversion, and is not reloaded."""
    cluster.start()
    cluster.wait_ready()
    top, seen, is_over = DIRECTORIES["part"], set(), threading.Event()

    def read():
        while not is_over.is_set():
            seen.update(os.path.exists(top / name) for name in FILES)

    with StoredDisk("part") as disk:
        check((top / "conf").is_symlink(), "the sample has no links")
        inodes, reader = [(top / name).stat().st_ino for name in ("conf", "sub")], threading.Thread(target=read, daemon=True)
        reader.start()
        done = cluster.ctl("sync", "app", top, "--once", "--exec", "echo reloaded")
        is_over.set()
        reader.join()
        equal((seen, done.stdout), ({True}, b""), "whether the files were there, and the reloads")
        equal((sorted(os.listdir(top)), all_files(top)), (["conf", "link", "local", "sub"], FILES), "the files")
        equal([(top / name).stat().st_ino for name in ("conf", "sub")], inodes, "the inodes")
        equal((top / "conf").stat().st_mode & 0o777, 0o600, "the mode of a file whose directory is closed in the cluster")
        equal([path.read_text() for path in disk.path.glob(".site*-before-*/displaced")], ["before"], "what the release had set aside")


def crash_at_each_step(cluster, _):
    for name, top in DIRECTORIES.items():
        args = ["sync", "app", top, "--prepare", "--service", "none"]
        with StoredDisk(name):
            steps = list_steps(cluster, args)
        for step in steps:
            for fault in "power", "power after the journal":
                with StoredDisk(name) as disk:
                    run_with_fault(cluster, args, step, disk, fault)
                    cluster.ctl(*args)
                    equal(all_files(top), FILES, f"the files after '{fault}' at {step}")
                    check(any(disk.path.rglob("*before-*")), f"the user's file is lost after '{fault}' at {step}")


def restore_packed(cluster, _):
    """The release was killed during its first test, after it had packed the user's file."""
    top = DIRECTORIES["whole"]
    with StoredDisk("whole"):
        equal((top / "conf").read_text(), "untested", "the file in the sample")
        cluster.ctl("sync", "app", top, "--prepare", "--in-place", "--service", "none")
        equal((top / "conf").read_text(), "mine", "the user's file")
