"""Times each feature beside its plainest neighbour, at a usual size and at ten times that. A large ratio shows a slow path."""

import itertools
import os
import random
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from kit import harness, new_cluster
from mount_rows import timed
from report import Row
from slices import Effort, Result, in_turn
from systems import Systems, scratch

Command = list[str | Path]
NUMBERS = itertools.count()


def make_tree(top: Path, files: int, decorate: Callable[[Path], object] = lambda _: None) -> None:
    """The directories have different sizes and depths, and the files up to 3 KB."""
    rng, directories = random.Random(files), [top]
    top.mkdir(parents=True)
    for n in range(files):
        if rng.random() < 0.06:
            directories.append(rng.choice(directories) / f"d{n}")
            directories[-1].mkdir()
        file = rng.choice(directories[-3:]) / f"f{n}"
        file.write_text(rng.randbytes(rng.randrange(1500)).hex())
        decorate(file)


def pairs(ctl: Command, etcdctl: Command, mount: Path, disk: Path) -> dict[tuple[str, str], tuple[Command, Command]]:
    """A feature and its neighbour. In a command, NEW stands for an unused name."""
    past, out = mount / ".raft/history/s/plain", disk / "NEW"
    imports, exports, shows = [*ctl, "import", disk / "plain", "NEW"], [*ctl, "export", out, "plain"], [*ctl, "show", "plain"]
    return {
        ("`cp -a` from a snapshot", "from the present"): (["cp", "-a", past, out], ["cp", "-a", mount / "plain", out]),
        ("`du` of a snapshot", "of the present"): (["du", "-s", past], ["du", "-s", mount / "plain"]),
        ("`rsync -aX` with extended attributes", "without"): tuple(["rsync", "-aX", mount / name, out] for name in ("xattrs", "plain")),
        **{(f"`import` with {what}", "plain files"): ([*ctl, "import", disk / name, "NEW"], imports)
           for name, what in (("xattrs", "extended attributes"), ("links", "hard links"))},
        ("`export` with extended attributes", "without"): ([*ctl, "export", out, "xattrs"], exports),
        ("`export` of a snapshot", "of the present"): ([*exports, "--at", "s"], exports),
        ("`show` of a snapshot", "of the present"): ([*shows, "--at", "s"], shows),
        ("`diff --stat` of all files", "`show`"): ([*ctl, "diff", "plain", "--from", "empty", "--stat"], shows),
        ("`etcdctl get --prefix`", "`show`"): ([*etcdctl, "get", "--prefix", "plain/"], shows),
    }


def run_with_new_name(command: Command) -> Result:
    name = f"new{next(NUMBERS)}"
    return timed([str(word).replace("NEW", name) for word in command])


def neighbours(_: Systems) -> Iterator[Row]:
    for files in int(300 * Effort.scale), int(3000 * Effort.scale):
        with new_cluster(api=True) as cluster, scratch() as disk:
            make_tree(disk / "plain", files)
            make_tree(disk / "xattrs", files, lambda file: os.setxattr(file, "user.origin", file.name.encode()))
            make_tree(disk / "links", files // 2, lambda file: os.link(file, f"{file}.link"))
            ctl: Command = [harness.program("raftctl"), "--cluster", cluster.toml]
            timed([*ctl, "snapshot", "create", "empty"], *([*ctl, "import", disk / name, name] for name in ("plain", "xattrs")),
                  [*ctl, "snapshot", "create", "s"])
            etcdctl: Command = ["etcdctl", "--endpoints", f"127.0.0.1:{cluster.api_ports[cluster.wait_leader()]}"]
            for (name, other), commands in pairs(ctl, etcdctl, cluster.mount("a", "allow_other").path, disk).items():
                a, b = in_turn(*(partial(run_with_new_name, command) for command in commands), rounds=3)
                yield Row(f"{files:,} files: {name}", "ms", a["ms"], other, b["ms"])


PARTS = neighbours,
