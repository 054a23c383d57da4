"""A snapshot has files of any size. It stores only what changes, and gives that space back."""

import json
import os
import random

from commands import contains
from harness import check, equal, limit, text_of, wait_for

MIB = 1 << 20
CHUNK = 16 << 10


def noise(seed, size):
    return random.Random(seed).randbytes(size)


def kept_bytes(cluster):
    return json.loads(cluster.ctl("history", "--json").stdout)["large_file_bytes"]


def write_at(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def contents_at(cluster, key, point):
    return cluster.ctl("get", key, "--at", point).stdout


@limit(60)
def test_revert_diff_and_the_mount_read_large_files_of_a_snapshot(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        app = mount / "app"
        app.mkdir()
        before = {name: noise(name, size) for name, size in
                  dict(written=5 * MIB, cut=6 * MIB, emptied=2 * MIB, grown=2 * MIB, removed=3 * MIB, replaced=MIB + 1).items()}
        before["text"] = b"a line\n" * 300000
        before["sparse"] = bytes(8 * MIB)
        for name, data in before.items():
            (app / name).write_bytes(data)
        cluster.ctl("snapshot", "create", "s")
        write_at(app / "written", 3 * MIB, b"page")
        write_at(app / "sparse", 7 * MIB, b"no hole")
        write_at(app / "grown", 4 * MIB, b"end")
        write_at(app / "text", 7 * 299999, b"b")
        os.truncate(app / "cut", 5 * MIB - 1)
        os.truncate(app / "emptied", 0)
        (app / "removed").unlink()
        (app / "new").write_bytes(b"x")
        (app / "new").rename(app / "replaced")
        cluster.stop(1)
        cluster.start(1)
        for name, data in before.items():
            check((mount / ".raft/history/s/app" / name).read_bytes() == data, f"the snapshot has other contents for {name}")
        contains(text_of(cluster.ctl("diff", "app", "--from", "s")), "-a line\n+b line\n", "the contents are binary")
        with open(app / "written", "rb") as stays_open:
            cluster.ctl("revert", "app", "--to", "s", "--yes")
            check(stays_open.read() == before["written"], "an open descriptor does not show the restored file")
        for name, data in before.items():
            check((app / name).read_bytes() == data, f"revert has not restored {name}")
        equal((app / "sparse").stat().st_blocks, 0, "the blocks of the restored holes")
        contains(text_of(cluster.ctl("revert", "app", "--to", "s")), "nothing to change")
        cluster.stop(1)
        cluster.ctl("check", cluster.data(1))


@limit(60)
def test_a_snapshot_costs_what_changes_and_spares_the_history(env):
    with env.cluster(1) as cluster:
        big = cluster.mount() / "big"
        first = noise(1, 8 * MIB)
        big.write_bytes(first)
        cluster.ctl("history", "set", "--bytes", "4M")
        cluster.ctl("snapshot", "create", "one")
        for _ in range(3):
            write_at(big, 6 * MIB, os.urandom(4096))
        check(CHUNK <= kept_bytes(cluster) < 2 * CHUNK, f"one page costs {kept_bytes(cluster)} bytes")
        cluster.ctl("snapshot", "create", "two")
        for value in "old", "new":
            cluster.ctl("set", "small", value)
        write_at(big, 0, noise(2, 8 * MIB))
        cluster.ctl("snapshot", "delete", "two")
        wait_for(lambda: kept_bytes(cluster) < 6.5 * MIB + 2 * CHUNK and "being deleted" not in text_of(cluster.ctl("history")), 20,
                 "the older snapshot inherits the chunks")
        check(contents_at(cluster, "big", "one") == first, "the older snapshot has changed")
        cluster.ctl("undo", "small")
        cluster.ctl("snapshot", "delete", "one")
        wait_for(lambda: kept_bytes(cluster) == 0, 20, "the space is free")


@limit(60)
def test_undo_and_destroy_reach_the_large_files_of_a_snapshot(env):
    with env.cluster(1) as cluster:
        big = cluster.mount() / "big"
        secret = b"SECRET-OF-A-LATE-CHUNK" + noise(1, 64)
        data = noise(2, 3 * MIB) + secret
        big.write_bytes(data)
        cluster.ctl("history", "off", "cache", "--create")
        contains(text_of(cluster.ctl("snapshot", "create", "s")), "lacks the files of cache")
        cluster.ctl("set", "other", "value")
        cluster.ctl("delete", "big")
        cluster.ctl("undo", "big")
        check(big.read_bytes() == data, "undo has not restored the file")
        cluster.ctl("destroy", "big", "--yes", seconds=40)
        cluster.ctl("get", "big", "--at", "s", code=1)
        check(kept_bytes(cluster) < 2 * CHUNK, "the destroyed chunks still take space")
        cluster.stop(1)
        equal([path for path in cluster.data(1).rglob("*") if path.is_file() and secret in path.read_bytes()], [], "files with the secret")
