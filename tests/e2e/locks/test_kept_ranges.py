"""fcntl(2) locks stay with the mount that uses them, and other hosts cannot tell (docs/internals/leases.md, "Kept byte-range locks")."""

import fcntl
import os
import sqlite3
import time

from caches import Counter, wait_cached
from callers import Caller
from harness import check, equal, limit, slow, wait_for
from hosts import HostCluster
from locker import Locker

LONG_SESSIONS = "[client]\nsession_timeout_ms = 600000\n"
ACCOUNTS = 20


def let_right_stay(mount, process, mode):
    """Afterwards, the mount can grant locks of this mode ("R" or "W") itself."""
    def lock_and_unlock():
        equal((process("range", mode, 0, 10), process("range", "U", 0, 0)), (None, None), "lock and unlock")
    wait_cached(mount, lock_and_unlock)


def opened(path):
    process = Locker()
    equal(process("open", str(path)), None, "open")
    return process


def create_bank(path):
    db = sqlite3.connect(path, isolation_level=None)
    db.executescript("begin; create table accounts(id integer primary key, balance, filler); create table transfers(writer, n)")
    db.executemany("insert into accounts values(?, 0, zeroblob(2000))", [(n,) for n in range(ACCOUNTS)])
    db.execute("commit")
    db.close()


def test_readers_on_two_hosts_query_without_log_entries(env):
    with env.cluster(n=1) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        create_bank(a / "db")
        readers = [sqlite3.connect(f"file:{mount / 'db'}?mode=ro", uri=True) for mount in (a, b)]

        def queries_add_few_entries():
            before = cluster.last()
            for n in range(300):
                for db in readers:
                    equal(db.execute("select balance from accounts where id = ?", (n % ACCOUNTS,)).fetchall(), [(0,)], "a query")
            return cluster.last() - before <= 10
        # A lock enters the log if a busy machine stops its holder for a moment.
        wait_for(queries_add_few_entries, 30, "600 queries that add at most 10 entries")
        writer = sqlite3.connect(a / "db", timeout=0, isolation_level=None)
        writer.execute("update accounts set balance = 7")
        equal([db.execute("select min(balance) from accounts").fetchall() for db in readers], [[(7,)]] * 2, "queries after the update")
        for db in (writer, *readers):
            db.close()


@limit(90)
def test_100_inserts_need_1250_requests(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount("a")
        db = sqlite3.connect(mount / "db", isolation_level=None)
        db.execute("create table t(n)")

        def insert():
            for n in range(100):
                db.execute("insert into t values(?)", (n,))
        wait_for(lambda: sum(Counter(mount).during(insert).values()) <= 1250, 60, "100 inserts with at most 1,250 requests")
        db.close()


def test_another_host_finds_exactly_the_locks_that_a_mount_has_granted(env):
    with env.cluster(n=1, more=LONG_SESSIONS) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        with opened(a / "f") as holder, opened(b / "f") as other:
            for mode in "RW":
                let_right_stay(a, holder, mode)
                equal(other("range", "W", 0, 0), None, "a lock of a file whose right is idle")
                equal(other("range", "U", 0, 0), None, "unlock")
                let_right_stay(a, holder, mode)
                equal(holder("range", mode, 10, 10), None, "a lock")
                equal(other("test", "W", 0, 0)[:3], [mode, 10, 10], "what F_GETLK finds on the other host")
                equal(holder("range", "U", 0, 0), None, "unlock")
                let_right_stay(a, holder, mode)
                equal(holder("range", mode, 10, 10), None, "a lock")
                equal((other("range", "W", 15, 1), other("range", "W", 20, 1)), ("EAGAIN", None), "locks in and after that range")
                equal((holder("range", "U", 0, 0), other("range", "U", 0, 0)), (None, None), "unlocks")
            let_right_stay(a, holder, "W")
            equal(holder("range", "W", 10, 10), None, "a lock")
            listed = cluster.ctl("lock", "list").stdout.decode()
            check(len(listed.splitlines()) == 1 and "10" in listed and f"pid {holder.pid}" in listed, f"lock list prints {listed!r}")


def test_a_dead_host_with_idle_rights_does_not_block_writers(env):
    with env.cluster(n=1, more=LONG_SESSIONS) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        with opened(a / "f") as reader, opened(b / "f") as writer:
            let_right_stay(a, reader, "R")
            a.kill()
            equal(writer("range", "W", 0, 0), None, "an exclusive lock, long before the session ends")


def lock_shared(fd):
    fcntl.lockf(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)


def unlock(fd):
    fcntl.lockf(fd, fcntl.LOCK_UN)


@limit(120)
def test_a_shared_lock_from_the_start_of_an_outage_never_shows_new_contents(env):
    with HostCluster(env.dir / "cluster", 1, more=LONG_SESSIONS) as cluster:
        here, there = cluster.mount("here"), cluster.mount("there", host="control")
        (there / "f").write_text("old")
        reader = Caller()
        fd = reader(os.open, here / "f", os.O_RDWR)

        def locks_in_outage():
            wait_cached(here, lambda: (reader(lock_shared, fd), reader(unlock, fd)))
            cluster.hosts.isolate("client")
            if reader.begin(lock_shared, fd).has_answer(1):
                return reader.result("the lock") is None
            cluster.hosts.heal()  # on a slow machine, the cache lease has ended first
            reader.result("the lock")
            return reader(unlock, fd)
        wait_for(locks_in_outage, 60, "the mount to grant the lock by itself")
        with open(there / "f", "r+") as f:
            fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
            f.write("new")
        reader.begin(os.pread, fd, 10, 0)
        cluster.hosts.heal()
        equal(reader.result("the read"), "ESTALE", "a read under the lock")
        equal(reader(fcntl.lockf, fd, fcntl.LOCK_EX | fcntl.LOCK_NB), "EAGAIN", "a conversion, which SQLite repeats after this error")
        equal((reader(unlock, fd), reader(lock_shared, fd), reader(os.pread, fd, 10, 0)), (None, None, b"new"), "under a new lock")
        reader.end()


def work_on_bank(path, stop, writer):
    """Make transfers, or check the balance if `writer` is None. Returns the number of transactions, or what was wrong."""
    db, done = sqlite3.connect(path, timeout=60, isolation_level=None), 0
    try:
        while not stop.exists():
            if writer is None:
                found = db.execute("select sum(balance), sum(max(balance, 0)) - (select count(*) from transfers) from accounts").fetchone()
                if found != (0, 0):
                    return f"a query has found {found}"
            else:
                db.executescript(f"""begin immediate; insert into transfers values({writer}, {done});
                                     update accounts set balance = balance + 1 where id = {done % 10};
                                     update accounts set balance = balance - 1 where id = {10 + done % 10}; commit""")
            done += 1
            if done % 40 == 0:  # so that the others have the file for themselves for a while
                time.sleep(1.5)
        return done
    except sqlite3.Error as error:
        return repr(error)
    finally:
        db.close()


@limit(180)
def test_sqlite_stays_correct_with_two_writers_and_two_readers_while_leaders_are_killed(env):
    with env.cluster(n=3) as cluster:
        mounts = [cluster.mount(name) for name in "abcd"]
        create_bank(mounts[0] / "db")
        stop, programs = env.dir / "stop", [Caller() for _ in mounts]
        for program, mount, writer in zip(programs, mounts, [0, 1, None, None]):
            program.begin(work_on_bank, mount / "db", stop, writer)
        for _ in range(4):
            goal = cluster.last() + 600
            wait_for(lambda: cluster.last() >= goal or any(p.has_answer() for p in programs), 60, "more transactions", every=0.1)
            leader = cluster.wait_leader()
            cluster.kill(leader)
            cluster.wait_leader(seconds=slow(10))
            cluster.start(leader)
        stop.touch()
        counts = [program.result("the transactions", 60) for program in programs]
        check(all(isinstance(n, int) and n > 0 for n in counts), f"the programs return {counts}")
        db = sqlite3.connect(mounts[2] / "db")
        equal(db.execute("pragma integrity_check").fetchall(), [("ok",)], "the check of the database")
        equal(db.execute("select count(*), count(distinct n) from transfers group by writer order by writer").fetchall(),
              [(n, n) for n in counts[:2]], "the transfers of each writer")
        db.close()
        for program in programs:
            program.end()
