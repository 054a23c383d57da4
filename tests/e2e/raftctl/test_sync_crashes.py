"""After a kill, a power cut or a full disk at any step, `sync --prepare` leaves the last good version."""

import contextlib
import os
import shutil

from disks import SmallDisk
from harness import check, equal, limit
from make_trees import make, make_tree
from sync_crashes import all_files, list_steps, run_with_fault
from synced import SyncedHost, deploy, mounted

OLD = {"conf": "old", "same": "same", "gone": "g" * 9000, "was-dir/file": "x", "was-file": "x", "link": "->same"}
NEW = {"conf": "new", "same": "same", "added": "a" * 9000, "was-dir": "y", "was-file/file": "y", "link": "->conf", "shared/new": "z"}
MINE = {"added": "mine", "shared/mine": "mine"}
FAULTS = "kill", "power", "power after the journal", "full"


class Site:
    def __init__(self, cluster, disk, layout):
        self.cluster, self.disk, self.is_shared = cluster, disk, layout != "exchanged"
        self.dir = disk.path if layout == "volume" else disk.path / "site"
        self.args = ["sync", "app", self.dir, "--force", "--quiet-time", "0", "--health-for", "0", *["--in-place"] * self.is_shared]

    def deploy(self, files):
        self.cluster.ctl("deploy", make(self.cluster.directory / "source", files), "app")

    def reset(self, is_first):
        """Restore the state before the update, and deploy the new version. Returns the files in DIR."""
        for path in self.disk.path.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        if not is_first:
            self.deploy(OLD)
            self.cluster.ctl(*self.args, "--once")
        if is_first or self.is_shared:
            make_tree(self.dir, MINE)
        self.deploy(NEW)
        self.disk.sync()
        return all_files(self.dir)

    def prepare(self):
        self.cluster.ctl(*self.args, "--prepare", "--service", "none")
        return all_files(self.dir)


def sweep(env, layout, stride, is_first=False):
    with env.cluster(1) as cluster, SmallDisk(env.dir / "disk", 8 << 20) as disk:
        site = Site(cluster, disk, layout)
        new = {**NEW, **({"shared/mine": "mine"} if site.is_shared else {})}
        for passes in False, True:
            args = [*site.args, "--once", "--exec", "true" if passes else f"! grep -q new {site.dir}/conf"]
            site.reset(is_first)
            for step, fault in [(step, fault) for step in list_steps(cluster, args) for fault in FAULTS][::stride]:
                old, what = site.reset(is_first), f"after '{fault}' at {step} of a test that {'passes' if passes else 'fails'}"
                run_with_fault(cluster, args, step, disk, fault)
                files = site.prepare()
                equal(files, new if passes and files.get("conf") == "new" else old, f"the files {what}")
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(disk.filler)
                cluster.ctl(*site.args, "--once")
                equal(all_files(site.dir), new, f"the files of the next run {what}")
                check("added" not in old or any(disk.path.rglob("*before-*")), f"the user's file is lost {what}")


def test_the_rescuer_rolls_back_on_a_full_disk(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host, mounted("tmpfs", host.dir, "size=1m"):
        deploy(cluster, {"conf": "good", "list": "x" * 100_000})
        host.start().wait_said("has passed")
        deploy(cluster, {"conf": "hang-exec", "list": ""})
        host.wait_step("exec hang-exec")
        with contextlib.suppress(OSError):
            (host.dir / "filler").write_bytes(bytes(1 << 20))
        host.proc.kill()
        host.wait_said("sync was killed")
        check((host.dir / "list").read_text() == "x" * 100_000, "the file is not restored")


@limit(120)
def test_some_steps_of_an_exchange(env):
    sweep(env, "exchanged", 17)


@limit(120)
def test_some_steps_in_a_volume(env):
    sweep(env, "volume", 17)


@limit(900)
def test_each_step_of_an_exchange(env):
    sweep(env, "exchanged", 1)


@limit(900)
def test_each_step_of_the_first_exchange(env):
    sweep(env, "exchanged", 1, is_first=True)


@limit(900)
def test_each_step_in_place(env):
    sweep(env, "in place", 1)


@limit(900)
def test_each_step_in_a_volume(env):
    sweep(env, "volume", 3)
