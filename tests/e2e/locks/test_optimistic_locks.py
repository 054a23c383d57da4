"""Shared locks that the mount grants itself: on a reader's host, in an outage, and in the past."""

import os
import signal
import sqlite3
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager

from handovers import hand_over
from harness import FULL, Proc, check, equal, limit, slow, wait_for
from limited_rights import check_last_error, mount_as, restricted
from locker import Locker
from saved_copies import IMPATIENT, is_stale, status, wait_normal, wait_saved

TRANSFERS = """
import random, sqlite3, sys, time
db = sqlite3.connect(sys.argv[1], timeout=60)
while True:
    began = time.monotonic()
    with db:
        for change in (1, -1):
            db.execute("update t set n = n + ? where rowid = ?", (change, random.randint(1, 12)))
    time.sleep(random.choice((0, 0, 3)) * (time.monotonic() - began))
"""


@contextmanager
def opened(path, flags=os.O_RDONLY):
    with Locker() as locker:
        equal(locker("open", str(path), "f", flags), None, f"opening {path}")
        yield locker


def create_database(path):
    with closing(sqlite3.connect(path)) as db, db:
        db.execute("create table t(n, filling)")
        db.executemany("insert into t values (100, zeroblob(3000))", [()] * 12)


def query(path, sql="select sum(n) from t"):
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as db:
        return db.execute(sql).fetchall()


def cat_under_lock(path):
    return subprocess.run(["flock", "-s", path, "cat", path], capture_output=True, text=True, timeout=slow(20)).stdout


def lock_tests(mount):
    return int(dict(word.split("=") for word in status(mount)["asked"].split()).get("lock-test", 0))


def begin_waiting(mount, locker, *command):
    before = lock_tests(mount)
    locker.begin(*command)
    wait_for(lambda: lock_tests(mount) > before + 2, 10, "the mount to test the lock again")
    check(not locker.has_answer(), "the lock was granted beside an exclusive one")


@limit(90)
def test_a_reader_keeps_its_version_and_delays_no_writer(env):
    with restricted(env) as cluster:
        admin = cluster.mount("admin")
        for role in ("reader", "client"):
            web = mount_as(cluster, role, role=role)
            (admin / "web/index").write_text("old")
            with opened(web / "web/index") as reader, opened(admin / "web/index", os.O_RDWR) as writer:
                job = subprocess.Popen(["flock", "-s", "index", "sh", "-c", "echo; read go; stat -c %s index; cat index"],
                                       cwd=web / "web", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                job.stdout.readline()
                equal([reader("flock", "SH"), writer("flock", "EX NB"), writer("write", "half")], [None, None, 4], "both locks")
                equal((web / ".raft/last_error").read_text(), "", "the last error")
                hand_over(web)
                equal([reader("read"), job.communicate(b"\n")[0]], ["old", b"3\nold"], "what the holders read")
                equal((web / "web/index").read_text(), "half", "what another process reads")
                equal([reader("flock", how) for how in ("UN", "SH NB", "EX")], [None, "EAGAIN", "EACCES"], "beside the writer")
                begin_waiting(web, reader, "flock", "SH")
                reader.signal(signal.SIGUSR1)
                equal(reader.answer(), "interrupted", "the wait after a signal")
                begin_waiting(web, reader, "flock", "SH")
                writer("write", "whole")
                writer("flock", "UN")
                equal([reader.answer(), reader("read")], [None, "whole"], "after the writer")


@limit(60)
def test_a_lock_of_bytes_gives_errors_after_a_change_until_all_of_it_is_released(env):
    with restricted(env) as cluster:
        web = mount_as(cluster, "web")
        with opened(web / "web/index") as reader:
            equal([reader("range", "R", 0, 30), reader("read")], [None, "text"], "before the change")
            cluster.ctl("set", "web/index", "new")
            equal(reader("range", "R", 40, 1), "EAGAIN", "a further lock")
            for first in (10, 0, 25, 5, 20, 15):
                equal(reader("read"), "ESTALE", f"reading before the bytes from {first} on are unlocked")
                reader("range", "U", first, 5)
            equal(reader("read"), "new", "reading without a lock")
            check_last_error(web, "index", "lock it again")


@limit(60)
def test_a_reader_gets_its_turn_between_two_writers(env):
    with restricted(env) as cluster:
        admin, web = cluster.mount("admin"), mount_as(cluster, "web")
        with opened(web / "web/index") as reader, opened(admin / "web/index") as first, opened(admin / "web/index") as second:
            first("flock", "EX")
            second.begin("flock", "EX")
            wait_for(lambda: b"wait" in cluster.ctl("lock", "list").stdout, 10, "the second writer to wait")
            begin_waiting(web, reader, "flock", "SH")
            first("flock", "UN")
            equal([second.answer(), reader.answer()], [None, None], "both locks")


@limit(900 if FULL else 150)
def test_sqlite_beside_a_busy_writer_is_never_wrong(env):
    """Each new answer needs a commit of the writer, whose speed depends on the disk. So only progress has a deadline."""
    with restricted(env) as cluster:
        admin, web = cluster.mount("admin"), mount_as(cluster, "web", role="reader")
        create_database(admin / "web/db")
        writer = Proc("writer", [sys.executable, "-c", TRANSFERS, admin / "web/db"], env.dir / "writer.txt")
        states, errors = set(), []

        def has_seen(count):
            try:
                rows = query(web / "web/db", "select n from t")
                equal(sum(n for n, in rows), 1200, "the sum")
                states.add(tuple(rows))
            except sqlite3.OperationalError as error:
                errors.append(str(error))
            return len(states) >= count
        for wanted in range(25, 1 + (2000 if FULL else 25), 25):
            wait_for(lambda: has_seen(wanted), 120, f"{wanted} different answers", every=0)
        check(writer.running(), f"the writer has failed: {writer.said()}")
        writer.kill()
        env.note(f"{len(states)} different answers, {len(errors)} errors: {set(errors)}")


@limit(120)
def test_in_an_outage_readers_get_locks_but_no_unfinished_work(env):
    with env.cluster(2) as cluster, ExitStack() as stack:
        a = cluster.mount("a")
        (a / "conf").write_text("blue")
        create_database(a / "db")
        mounts = [cluster.mount("node", IMPATIENT), cluster.mount("copy", f"{IMPATIENT},saved={env.dir}/saved")]
        writers = [stack.enter_context(opened(a / name, os.O_RDWR | os.O_CREAT)) for name in ("half", "done")]
        for writer in writers:
            equal([writer("flock", "EX"), writer("write", "text")], [None, 4], "writing under a lock")
        wait_saved(cluster, mounts[1])
        writers[1]("flock", "UN")
        wait_normal(mounts[0])
        early = stack.enter_context(opened(mounts[0] / "conf"))
        equal(early("range", "R", 0, 1), None, "a lock before the outage")
        first = stack.enter_context(opened(mounts[1] / "conf"))
        wait_saved(cluster, mounts[1])
        cluster.wait_agreed()
        cluster.kill(2)
        equal([first("flock", "SH"), first("read")], [None, "blue"], "a lock at the start of the outage")
        for mount in mounts:
            wait_for(lambda: is_stale(mount.path), 15, "stale reads")
            equal([cat_under_lock(mount / "conf"), cat_under_lock(mount / "done"), query(mount / "db")],
                  ["blue", "text", [(1200,)]], f"reading from the {mount.name}")
            with opened(mount / "half") as reader:
                equal(reader("flock", "SH NB"), "EAGAIN", f"locking unfinished work in the {mount.name}")
        equal([early("range", "U", 0, 0), early("range", "R", 0, 1), early("read")], [None, None, "blue"], "locking again")
        cluster.start(2)
        cluster.wait_ready()
        wait_normal(mounts[0])
        equal([early("read"), early("range", "U", 0, 0)], ["blue", None], "reading and unlocking after the outage")
        equal(first("flock", "UN"), None, "unlocking")
        wait_for(lambda: b"conf" not in cluster.ctl("lock", "list").stdout, 20, "the cluster to have no lock of the readers")


@limit(90)
def test_broken_bytes_stay_fenced_when_their_owner_locks_some_of_them_in_an_outage(env):
    with env.cluster(2) as cluster:
        here, there = cluster.mount("here", IMPATIENT), cluster.mount("there")
        (there / "conf").write_text("0123456789")
        with opened(here / "conf") as reader, opened(there / "conf", os.O_RDWR) as writer:
            equal(reader("range", "R", 0, 10), None, "a lock of all bytes")
            wait_for(lambda: b"conf" in cluster.ctl("lock", "list").stdout, 20, "the cluster to have the reader's lock")
            cluster.ctl("lock", "break", "conf")
            cluster.wait_agreed()
            cluster.kill(2)
            wait_for(lambda: is_stale(here.path), 15, "stale reads")
            equal(reader("range", "R", 0, 5), None, "a lock of the first half in the outage")
            cluster.start(2)
            cluster.wait_ready()
            wait_normal(here)
            equal([writer("range", "WW", 5, 5), writer("write", "xxxxx", 5)], [None, 5], "changing the second half")
            equal(reader("read"), "ESTALE", "a read of the broken bytes")
            equal([reader("range", "U", 0, 0), reader("read")], [None, "01234xxxxx"], "a read without a lock")


@limit(90)
def test_the_saved_copy_shows_the_holder_of_a_broken_lock_no_later_change(env):
    with env.cluster(1) as cluster:
        here, there = cluster.mount("here", f"{IMPATIENT},saved={env.dir}/saved"), cluster.mount("there")
        (there / "conf").write_text("old")
        with opened(here / "conf") as reader, opened(there / "conf", os.O_RDWR) as writer:
            equal([reader("range", "R", 0, 3), reader("read")], [None, "old"], "reading under a lock")
            wait_for(lambda: b"conf" in cluster.ctl("lock", "list").stdout, 20, "the cluster to have the reader's lock")
            cluster.ctl("lock", "break", "conf")
            equal([writer("range", "WW", 0, 3), writer("write", "new")], [None, 3], "the next holder's change")
            wait_saved(cluster, here)
            cluster.kill(1)
            wait_for(lambda: is_stale(here.path), 15, "stale reads")
            equal((here / "conf").read_text(), "new", "a read without the lock")
            equal(reader("read"), "ETIMEDOUT", "the old holder's read in the outage")
            cluster.start(1)
            wait_normal(here)
            equal(reader("read"), "ESTALE", "the old holder's read after the outage")


def test_the_past_can_be_read_under_a_shared_lock(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a")
        (a / "conf").write_text("old")
        create_database(a / "db")
        cluster.ctl("snapshot", "create", "s")
        with opened(a / "conf", os.O_RDWR) as writer:
            equal([writer("range", "W", 0, 0), writer("flock", "EX"), writer("write", "new")], [None, None, 3], "the present")
            for top in (a / ".raft/history/s", cluster.mount("old", "at=s").path):
                equal([cat_under_lock(top / "conf"), query(top / "db")], ["old", [(1200,)]], f"reading in {top}")
                with opened(top / "conf") as reader:
                    equal(reader("test", "W", 0, 0)[0], "U", "F_GETLK")
