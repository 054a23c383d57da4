"""The releases, and the programs of the last one, which scripts/build-release.sh builds.

    with release(LAST_RELEASE):
        cluster.start(1)        # the raftd of that release
    cluster.start(2)            # today's raftd
"""

import os
import re
from contextlib import contextmanager
from pathlib import Path

import harness

# Each has stored samples. Two releases had the number 0.1.0, so these two are named by their commits.
RELEASES = ("5a7681b", "908e144", "0.2.0", "0.3.0", "0.4.0", "1.0.0", "1.1.0", "1.2.0", "1.3.0")
LAST_RELEASE = RELEASES[-1]
LAST_PROTOCOL = 9  # the newest protocol version of LAST_RELEASE, and the oldest one that today's programs use


def protocol_of_today():
    """The newest protocol version of today's programs: FS_VERSION_MAX in their sources."""
    versions = dict(re.findall(r"^#define (FS_VERSION_\w+) +(\w+)", (harness.TREE / "src/model/op.h").read_text(), re.M))
    return int(versions[versions["FS_VERSION_MAX"]].removesuffix("u"))


def number_of_today():
    """The version number of today's programs. Just after a release, it is still that of the release."""
    return re.search(r"^## *([0-9][0-9.]*)", (harness.TREE / "CHANGELOG.md").read_text(), re.M)[1]


def is_since(version, first):
    """Whether `version` is the release `first` or a later one."""
    return RELEASES.index(version) >= RELEASES.index(first)


def programs_of(version):
    path = harness.TREE / Path(os.environ.get("RAFTFS_RELEASES") or "build/releases") / version / "bin"
    harness.check((path / "raftd").exists(), f"{path} has no programs: run scripts/build-release.sh {version}")
    return path


@contextmanager
def programs_in(folder):
    """Inside the `with` block, the harness starts the programs of this folder."""
    before, harness.BIN = harness.BIN, folder
    try:
        yield
    finally:
        harness.BIN = before


def release(version):
    return programs_in(programs_of(version))
