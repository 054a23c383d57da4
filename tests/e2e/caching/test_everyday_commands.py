"""Everyday commands have a budget of round trips (docs/guide/mount.md, "What a command costs")."""

import os
import random

from caches import Counter, status, wait_cached
from everyday import Everyday
from harness import check, equal, limit, wait_for

COPY = "cp -a $LOCAL/tree t"
IMPORTS = "import importlib; [importlib.import_module(f'd{n % 10}.f{n}') for n in range(250)]"


@limit(180)
def test_commands_that_change_files_send_little_but_their_changes(env):
    with env.cluster(n=1) as cluster:
        day = Everyday(env, cluster)
        day.check("sed -i s/red/blue/ f", 5, "echo red >f")
        day.check("cp $LOCAL/large f", 25)
        day.check("chmod -R u+w t", 25, COPY)
        day.check("chown -R 0:0 t", 25, COPY)
        day.check("rsync -a $LOCAL/tree/ t", 1320)
        day.check("git clone -q file://$LOCAL/repo t", 750)


@limit(180)
def test_commands_that_read_need_few_round_trips_in_a_new_mount(env):
    with env.cluster(n=1) as cluster:
        day = Everyday(env, cluster)
        tree = day.prepare(f"{COPY}; cp $LOCAL/large f")
        clone = day.prepare("git clone -q $LOCAL/repo t; sleep 1; git -C t status")
        day.check_cold("ls -lR t", 12, tree)
        day.check_cold("grep -rc value t", 25, tree)
        day.check_cold(f'cd t; $PYTHON -B -c "{IMPORTS}"', 45, tree)
        day.check_cold("git -C t status", 35, clone)
        day.check_cold("cat f | cmp - $LOCAL/large", 25, tree)


@limit(120)
def test_random_reads_of_a_large_file_fetch_no_more_than_their_buffer(env):
    contents = random.Random(1).randbytes(12_000_000)
    with env.cluster(n=1) as cluster:
        writer, reader = cluster.mount("writer"), cluster.mount("reader")
        with open(writer / "f", "wb") as f:
            equal(os.fstat(f.fileno()).st_blksize, 1 << 20, "st_blksize for a writer")
            for mode in "rb", "r+b", "ab":
                with open(writer / "f", mode) as other:
                    equal(os.fstat(other.fileno()).st_blksize, 65536, f"st_blksize with the mode {mode}")
            f.write(contents)
        wait_cached(reader, (reader / "f").stat)
        with open(reader / "f", "rb") as f:
            def read_at_random():
                for offset in random.Random(2).sample(range(0, len(contents), 1_000_000), 12):
                    f.seek(offset)
                    equal(f.read(65_000) + f.read(1000), contents[offset:offset + 66_000], "the bytes")

            equal(Counter(reader).during(read_at_random).get("read"), 24, "requests")
        check(int(status(reader)["cache_bytes"]) < 25 * 65536, status(reader))


@limit(120)
def test_a_sequential_reader_sees_a_change_of_bytes_that_were_read_ahead(env):
    with env.cluster(n=1) as cluster:
        writer, reader = cluster.mount("writer"), cluster.mount("reader")
        (writer / "f").write_bytes(bytes(4 << 20))
        wait_cached(reader, (reader / "f").stat)
        with open(reader / "f", "rb", buffering=0) as f, open(writer / "f", "r+b", buffering=0) as changed:
            for _ in range(3):
                f.read(128 << 10)
            os.pwrite(changed.fileno(), b"new", f.tell())
            equal(f.read(3), b"new", "the next bytes")


@limit(120)
def test_an_import_of_the_tree_needs_five_entries(env):
    with env.cluster(n=1) as cluster:
        day = Everyday(env, cluster)
        for n in range(4):
            (day.mount / f"t{n}").mkdir()
        day.mount.stop()
        entries = []
        for n in range(4):  # the leader sometimes adds an entry of its own
            before = cluster.status()[1]["last"]
            cluster.ctl("import", day.local / "tree", f"t{n}")
            wait_for(lambda: cluster.status()[1]["sessions"] == 0, 10, "the session to end")
            entries.append(cluster.status()[1]["last"] - before)
        env.note(f"entries: {entries}")
        check(min(entries) <= 5, f"entries of each import: {entries}")
