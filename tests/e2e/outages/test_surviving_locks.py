"""A holder loses its lock in an outage only to another client."""

import fcntl
import os
import time

from callers import all_wait, results_of, sqlite
from harness import Skipped, check, equal, limit, wait_for
from lock_checks import try_flock, try_lockf
from outage_site import SHORT_SESSION_MS, OutageSite
from saved_copies import status

# name of the file: (the function that locks it, its argument, the function that tries an exclusive lock)
LOCKS = {
    "flock": (fcntl.flock, fcntl.LOCK_EX, try_flock),
    "shared-flock": (fcntl.flock, fcntl.LOCK_SH, try_flock),
    "lockf": (fcntl.lockf, fcntl.LOCK_EX, try_lockf),
    "shared-lockf": (fcntl.lockf, fcntl.LOCK_SH, try_lockf),
}
FILES = dict.fromkeys(LOCKS, "old")


def hold_all(site):
    return {name: site.holder(site.here / name, lock, how) for name, (lock, how, _) in LOCKS.items()}


def write_all(holders):
    return {name: app(os.pwrite, app.fd, b"own", 0) for name, app in holders.items()}


def unlock_all(holders):
    return {name: app.begin(LOCKS[name][0], app.fd, fcntl.LOCK_UN) for name, app in holders.items()}


def try_all(mount):
    return {name: attempt(mount / name) for name, (_, _, attempt) in LOCKS.items()}


def read_all(mount):
    return {name: (mount / name).read_text() for name in LOCKS}


def begin_rival(site, name, lock=fcntl.flock):
    """A process on the other host that waits for an exclusive lock."""
    rival = site.caller()
    rival.fd = rival(os.open, site.there / name, os.O_RDWR)
    return rival.begin(lock, rival.fd, fcntl.LOCK_EX)


def locked_files(site):
    return {line.split()[0] for line in site.ctl("lock", "list").stdout.decode().splitlines()}


@limit(90)
def test_a_lock_that_nobody_wants_survives_the_session_timeout(env):
    with OutageSite(env, files=FILES, session_ms=SHORT_SESSION_MS) as site:
        holders, wait_expired = hold_all(site), site.watch_session()
        site.begin_outage()
        wait_expired()
        equal(read_all(site.there), FILES, "the files on the other host")  # a reader does not take the lock away
        site.end_outage()
        wait_for(lambda: locked_files(site) == set(LOCKS), 10, "the idle holders to have their locks", every=0.1)
        equal(try_all(site.there), dict.fromkeys(LOCKS, "EAGAIN"), "locking on the other host")
        equal(write_all(holders), dict.fromkeys(LOCKS, 3), "the writes of the holders")
        equal(read_all(site.there), dict.fromkeys(LOCKS, "own"), "the files")
        equal(status(site.here).get("lost_locks", "0"), "0", "the number of lost locks")
        equal(results_of(unlock_all(holders)), dict.fromkeys(LOCKS), "unlocking")
        wait_for(lambda: not locked_files(site), 10, "the locks to be free", every=0.1)


@limit(90)
def test_a_wanted_lock_passes_after_the_session_timeout_and_its_holder_is_fenced(env):
    with OutageSite(env, files=FILES, session_ms=SHORT_SESSION_MS) as site:
        holders = hold_all(site)
        rivals = {name: begin_rival(site, name, lock) for name, (lock, _, _) in LOCKS.items()}
        all_wait(rivals, 0.3)
        began = time.monotonic()
        site.cut()
        holders["flock"].begin(os.pwrite, holders["flock"].fd, b"own", 0)
        equal(results_of(rivals), dict.fromkeys(LOCKS), "the locks of the other host")
        check(time.monotonic() - began > SHORT_SESSION_MS / 2000, f"the locks passed after only {time.monotonic() - began:.1f} s")
        rivals["lockf"].end()  # a lock that the other host has released again does not return either
        site.end_outage()
        equal(holders["flock"].result("the write in flight"), "ESTALE", "a write that was sent during the outage")
        equal(write_all(holders), dict.fromkeys(LOCKS, "ESTALE"), "the writes of the old holders")
        equal(read_all(site.there), FILES, "the files")


@limit(90)
def test_a_holder_does_not_read_what_the_next_holder_writes(env):
    with OutageSite(env, files=FILES, session_ms=SHORT_SESSION_MS) as site:
        holders = hold_all(site)

        def begin_reads():
            return {name: app.begin(os.pread, app.fd, 9, 0) for name, app in holders.items()}

        site.begin_outage()
        equal(results_of({name: begin_rival(site, name, lock) for name, (lock, _, _) in LOCKS.items()}), dict.fromkeys(LOCKS), "locking")
        for name in LOCKS:
            (site.there / name).write_text("new")
        all_wait(begin_reads())
        site.end_outage()
        equal(results_of(holders), dict.fromkeys(LOCKS, "ESTALE"), "the reads that have waited")
        equal(results_of(begin_reads()), dict.fromkeys(LOCKS, "ESTALE"), "the reads after the outage")
        equal(read_all(site.here), dict.fromkeys(LOCKS, "new"), "the reads of a program without a lock")


@limit(90)
def test_a_holder_is_not_fenced_if_another_host_has_only_changed_the_file_after_the_session_timeout(env):
    with OutageSite(env, files={"f": "old"}, session_ms=SHORT_SESSION_MS) as site:
        holder, wait_expired = site.holder(site.here / "f"), site.watch_session()
        site.begin_outage()
        wait_expired()
        (site.there / "f").write_text("new")
        site.end_outage()
        equal(holder(os.pread, holder.fd, 9, 0), b"new", "a read of the holder")
        equal([holder(os.pwrite, holder.fd, b"own", 0), holder(os.mkdir, site.here / "d")], [3, None], "the changes of the holder")
        equal([(site.there / "f").read_text(), try_flock(site.there / "f")], ["own", "EAGAIN"], "the file, and locking on the other host")


@limit(120)
def test_an_idle_holder_keeps_a_wanted_lock_through_a_cut_just_below_the_session_timeout(env):
    session_seconds, cut_seconds = 10, 8.5
    names = [f"idle{number}" for number in range(6)]
    with OutageSite(env, files=dict.fromkeys(names, "old"), session_ms=session_seconds * 1000) as site:
        holders = {}
        for name in names:  # each mount renews its session at other moments
            holders[name] = site.holder(site.mount(name) / name)
            time.sleep(0.5)
        rivals = {name: begin_rival(site, name) for name in names}
        all_wait(rivals, 4)
        began = time.monotonic()
        site.cut()
        all_wait(rivals, began + cut_seconds - time.monotonic())
        site.hosts.nft("client", "flush set ip e2e silent")
        site.hosts.nft(1, "flush set ip e2e silent")
        lasted = time.monotonic() - began
        site.end_outage()
        if lasted > cut_seconds + 0.5:
            raise Skipped(f"the machine is too busy: the cut lasted {lasted:.1f} s")
        all_wait(rivals, began + session_seconds + 3 - time.monotonic())
        equal(write_all(holders), dict.fromkeys(names, 3), "the writes of the holders")


@limit(90)
def test_an_unlock_during_an_outage_succeeds_and_frees_the_lock_afterwards(env):
    with OutageSite(env, "timeout=2", FILES, session_ms=600000) as site:
        holders = hold_all(site)
        site.begin_outage()
        equal(results_of(unlock_all(holders)), dict.fromkeys(LOCKS), "unlocking")
        site.end_outage()
        wait_for(lambda: not locked_files(site), 10, "the locks to be free", every=0.1)
        equal(write_all(holders), dict.fromkeys(LOCKS, 3), "writes after the unlock")


@limit(90)
def test_the_unlock_of_a_lost_lock_succeeds_and_makes_the_file_usable(env):
    with OutageSite(env, files=FILES, session_ms=SHORT_SESSION_MS) as site:
        holders = hold_all(site)
        site.begin_outage()
        for name, rival in {name: begin_rival(site, name, lock) for name, (lock, _, _) in LOCKS.items()}.items():
            equal((rival.result(name), rival(os.pwrite, rival.fd, b"new", 0)), (None, 3), f"the other host's lock and write of {name}")
            rival.end()
        site.end_outage()
        equal(write_all(holders), dict.fromkeys(LOCKS, "ESTALE"), "writes under the lost locks")
        equal(results_of(unlock_all(holders)), dict.fromkeys(LOCKS), "unlocking")
        equal({name: app(os.pread, app.fd, 9, 0) for name, app in holders.items()}, dict.fromkeys(LOCKS, b"new"), "reads after the unlock")
        equal(write_all(holders), dict.fromkeys(LOCKS, 3), "writes after the unlock")
        equal({name: app(LOCKS[name][0], app.fd, fcntl.LOCK_EX) for name, app in holders.items()}, dict.fromkeys(LOCKS), "new locks")


@limit(90)
def test_sqlite_continues_without_reopening_after_it_has_lost_a_lock(env):
    transactions = {"reader": "begin; select x from t where x = 0;", "writer": "begin; insert into t values ('lost');"}
    with OutageSite(env, session_ms=SHORT_SESSION_MS) as site:
        dbs = {name: sqlite(site.here / name) for name in transactions}
        for name, db in dbs.items():
            equal(db(f"create table t(x); insert into t values (1); {transactions[name]}"), "", f"the transaction of the {name}")
        site.begin_outage()
        others = {name: sqlite(site.there / name) for name in transactions}
        for name, other in others.items():
            equal(other(".timeout 60000\ninsert into t values (2);"), "", f"the other host's insert beside the {name}")
        site.end_outage()
        dbs["reader"]("commit;")
        check(dbs["writer"]("commit;"), "the transaction that had lost its lock was committed")
        dbs["writer"]("rollback;")  # fails if SQLite has already rolled back
        for name, db in dbs.items():
            equal(db("insert into t values (3);"), "", f"the next insert of the {name}")
            equal(others[name]("select x from t; pragma integrity_check;").split(), ["1", "2", "3", "ok"], f"the database of the {name}")
            equal((db.end(), others[name].end()), ("", ""), "the last output of sqlite3")


@limit(90)
def test_an_ephemeral_file_vanishes_after_the_session_timeout_although_locks_survive(env):
    with OutageSite(env, files={"f": "old"}, session_ms=SHORT_SESSION_MS) as site:
        wait_expired = site.watch_session("ephemeral")
        holder = site.holder(site.here / "f")
        site.holder(site.here / "ephemeral")
        site.begin_outage()
        wait_expired()
        site.end_outage()
        equal(holder(os.pwrite, holder.fd, b"own", 0), 3, "a write under the lock of another file")
        equal([(mount / "ephemeral").exists() for mount in (site.here, site.there)], [False, False], "whether the file is back")


def test_a_change_that_the_kernel_has_queued_does_not_outlive_the_lock_of_its_program(env):
    with OutageSite(env, files={"lock": "", "counter": "1", "next": "2"}, session_ms=SHORT_SESSION_MS) as site:
        holder = site.holder(site.here / "lock")
        site.begin_outage()
        blocker = site.caller().begin(os.mkdir, site.here / "d")
        all_wait({"mkdir": blocker})
        holder.begin(os.rename, site.here / "next", site.here / "counter")
        with open(site.there / "lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            (site.there / "counter").write_text("100")
        site.end_outage()
        equal([blocker.result("mkdir"), holder.result("rename")], [None, "ESTALE"], "the calls")
        equal((site.there / "counter").read_text(), "100", "the counter")
