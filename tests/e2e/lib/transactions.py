"""Programs that change their files in one transaction under a lock. locks/test_lock_sweep.py interrupts them.

Each program keeps a ledger with the names of those who have committed. Each has:

    lock_files                          the files that it locks
    survives_crash                      whether its files stay consistent on a local disk if it is killed at any moment
    create(directory)                   commits "first"
    transact(directory, who, report)    reports COMMITTED when the commit is acknowledged; only "new" waits for the lock
    is_halfway(calls)                   for Stepper.run_until(): whether it has begun to write a commit, and not finished
    ledger(directory)                   the list of names; raises an exception if the files are inconsistent
"""

import ctypes
import os
import sqlite3
import subprocess
from contextlib import closing

import plyvel

from harness import check, equal, slow
from stepper import Call

COMMITTED, WRONG_READ = "committed", "has read inconsistent data"
# Each transaction moves an amount from account 0 to another account.
TRANSFERS = {"first": (1, 1), "old": (1, 5), "new": (2, 30)}


def balances_after(ledger):
    balances = [100, 100, 100]
    for account, amount in map(TRANSFERS.get, ledger):
        balances[0] -= amount
        balances[account] += amount
    return balances


def changed_balances(ledger, balances, who, report):
    """{account: balance} after the transfer of `who`."""
    if balances != balances_after(ledger):
        report(WRONG_READ)
    account, amount = TRANSFERS[who]
    return {0: balances[0] - amount, account: balances[account] + amount}


def patience_seconds(who):
    return slow(20) if who == "new" else 0


class SqliteVfs(ctypes.Structure):
    """The beginning of struct sqlite3_vfs."""

    _fields_ = [("numbers", ctypes.c_int * 3), ("pointers", ctypes.c_void_p * 12), ("xSleep", ctypes.c_void_p)]


NO_SLEEP = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_int)(lambda vfs, microseconds: microseconds)


def skip_sleeps_of_sqlite():
    """In WAL mode, SQLite tries a refused lock 100 times, whatever its busy timeout. It sleeps for 10 seconds in all."""
    find = ctypes.CDLL("libsqlite3.so.0").sqlite3_vfs_find
    find.restype = ctypes.POINTER(SqliteVfs)
    find(None).contents.xSleep = ctypes.cast(NO_SLEEP, ctypes.c_void_p)


class Sqlite:
    def __init__(self, journal_mode, begin):
        self.name, self.journal_mode, self.begin = f"sqlite-{journal_mode}-{begin}", journal_mode, begin
        self.lock_files = ["db", "db-shm"] if journal_mode == "wal" else ["db"]
        self.survives_crash = journal_mode not in ("memory", "off")

    @staticmethod
    def connect(directory, who):
        return closing(sqlite3.connect(directory / "db", timeout=patience_seconds(who), isolation_level=None))

    @staticmethod
    def read(db):
        return [who for who, in db.execute("select who from ledger")], [n for n, in db.execute("select balance from account order by id")]

    def create(self, directory):
        with self.connect(directory, "first") as db:
            db.executescript("create table ledger(who); create table account(id integer primary key, balance, padding)")
            db.executemany("insert into account values(?, 100, zeroblob(3000))", [[0], [1], [2]])  # one page for each account
        self.transact(directory, "first", lambda text: None)

    def transact(self, directory, who, report):
        if who == "old":
            skip_sleeps_of_sqlite()
        with self.connect(directory, who) as db:
            db.execute(f"pragma journal_mode = {self.journal_mode}")
            db.execute(f"begin {self.begin}")
            for account, balance in changed_balances(*self.read(db), who, report).items():
                db.execute("update account set balance = ? where id = ?", (balance, account))
            db.execute("insert into ledger values(?)", [who])
            db.execute("commit")
            report(COMMITTED)

    def is_halfway(self, calls):
        if self.journal_mode == "wal":  # the header and one frame of three take three writes
            return calls.count(Call("pwrite64", "db-wal")) == 4
        return calls.count(Call("pwrite64", "db")) == 4  # of five pages

    def ledger(self, directory):
        with self.connect(directory, "new") as db:
            equal(db.execute("pragma integrity_check").fetchall(), [("ok",)], "integrity_check")
            ledger, balances = self.read(db)
        equal(balances, balances_after(ledger), f"the balances after {ledger}")
        return ledger


class LevelDb:
    """It holds its lock while the database is open. Opening turns the log into a table, and replaces the manifest."""

    name, lock_files, survives_crash = "leveldb", ["LOCK"], True

    @staticmethod
    def connect(directory, **options):
        return closing(plyvel.DB(str(directory), paranoid_checks=True, **options))

    @staticmethod
    def read(db):
        return db.get(b"ledger", b"").decode().split(), [int(db.get(b"%d" % account, b"100")) for account in range(3)]

    def create(self, directory):
        with self.connect(directory, create_if_missing=True):
            pass
        self.transact(directory, "first", lambda text: None)

    def transact(self, directory, who, report):
        with self.connect(directory) as db:
            ledger, balances = self.read(db)
            with db.write_batch(transaction=True, sync=True) as batch:
                for account, balance in changed_balances(ledger, balances, who, report).items():
                    batch.put(b"%d" % account, b"%d" % balance)
                batch.put(b"ledger", " ".join([*ledger, who]).encode())
            report(COMMITTED)

    def is_halfway(self, calls):
        return calls[-1].name.startswith("rename") and calls[-1].file.endswith(".dbtmp")

    def ledger(self, directory):
        with self.connect(directory) as db:
            ledger, balances = self.read(db)
        equal(balances, balances_after(ledger), f"the balances after {ledger}")
        return ledger


class Script:
    """A shell script under flock(1). Its data is not in the locked file."""

    lock_files, survives_crash = ["lock"], True
    WAYS = {"rename": 'cp "$1" "$1.new"; echo $2 >>"$1.new"; mv "$1.new" "$1"',
            "overwrite": 'names=$(cat "$1"); echo $names $2 >"$1"'}

    def __init__(self, way):
        self.name, self.way = f"flock-{way}", way
        self.survives_crash = way == "rename"

    def create(self, directory):
        (directory / "lock").touch()
        (directory / "ledger").write_text("first\n")

    def transact(self, directory, who, report):
        done = subprocess.run(["flock", "-w", str(patience_seconds(who)), directory / "lock",
                               "sh", "-ec", self.WAYS[self.way], "sh", directory / "ledger", who],
                              capture_output=True, text=True, env={"PATH": os.environ["PATH"]})
        check(done.returncode == 0, f"exit code {done.returncode}: {done.stderr}")
        report(COMMITTED)

    def is_halfway(self, calls):
        return calls[-1].name == "write"

    def ledger(self, directory):
        return (directory / "ledger").read_text().split()
