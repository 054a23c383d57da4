"""A mount caches and prefetches the history, until it is destroyed, dropped or closed."""

import os
from pathlib import Path

from caches import Counter, wait_cached
from commands import tool
from harness import check, equal, errno_of, limit
from limited_rights import mount_as, restricted

FILES = 60


def fill(cluster, value):
    cluster.ctl("txn", data="".join(f"set app/{d}/{i} {value}{i}\n" for d in "ab" for i in range(FILES // 2)).encode())


@limit(90)
def test_a_copy_of_the_past_needs_few_round_trips_and_shows_that_point(env):
    with env.cluster(n=1) as cluster:
        for value in "one", "two":
            fill(cluster, value)
            cluster.ctl("snapshot", "create", value)
        fill(cluster, "three")
        mount = cluster.mount("a", "allow_other")
        wait_cached(mount, mount.path.stat)
        for value in "one", "two":
            sent = Counter(mount).during(lambda: tool("cp", "-a", mount / f".raft/history/{value}/app", env.dir / value))
            check(sum(sent.values()) <= FILES, f"the requests of cp -a: {sent}")
        for value, top in (("one", env.dir / "one"), ("two", env.dir / "two"), ("one", mount / ".raft/history/one/app"),
                           ("three", mount / "app")):
            equal([(top / f"b/{i}").read_text() for i in range(FILES // 2)], [f"{value}{i}" for i in range(FILES // 2)], f"{top}")


@limit(90)
def test_the_cached_past_ends_with_its_snapshot_and_its_files(env):
    with env.cluster(n=1) as cluster:
        fill(cluster, "old")
        cluster.ctl("snapshot", "create", "s")
        fill(cluster, "new")
        mount = cluster.mount()
        file = mount / ".raft/history/s/app/a/1"

        def after(*commands):
            wait_cached(mount, file.read_text)
            for command in commands:
                cluster.ctl(*command.split())
            return errno_of(file.read_text)
        equal(after("snapshot delete s"), "ENOENT", "a file of a deleted snapshot")
        cluster.ctl("snapshot", "create", "s")
        equal(file.read_text(), "new1", "a file of the new snapshot with that name")
        cluster.ctl("set", "app/a/1", "newer")
        equal(after("history forget app/a/1 --yes"), "ENODATA", "a destroyed version")
        file = file.with_name("2")
        equal(after("history off --yes"), "ENOENT", "a file after the history has ended")


@limit(90)
def test_the_cached_past_is_closed_with_its_directory(env):
    with restricted(env) as cluster:
        cluster.ctl("snapshot", "create", "s")
        mount = mount_as(cluster, "web")
        file = Path(mount / ".raft/history/s/web/sub/page")
        wait_cached(mount, file.read_text)
        cluster.ctl("access", "revoke", "web", "web/sub")
        equal(errno_of(os.open, file, os.O_RDONLY), "EACCES", "an old file in a closed directory")
