"""undo and revert treat an SQLite database and its -journal, -wal and -shm files as a unit."""

import fcntl
import os
import shlex
import sqlite3
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

from commands import in_own_job
from harness import equal, wait_for
from make_trees import make_tree
from questions import says

RUN_SQL = "import sqlite3, sys; db = sqlite3.connect('db'); db.executescript(sys.argv[1]); db.close()"
WRITE, READ = "begin immediate; insert into t values (2)", "select * from t"


def make_database(directory, mode):
    make_tree(directory, {"conf": ""})
    for sql in f"pragma journal_mode={mode}; create table t(a)", "insert into t values (1)":
        in_own_job(shlex.join([sys.executable, "-c", RUN_SQL, sql]), directory)
    return directory / "db"


def test_no_file_of_a_database_in_use_is_written_removed_or_created(env):
    # For each key to undo: the journal mode, a shell command that runs first, and the SQL that an open connection then runs.
    cases = {"writing/db": ("wal", "true", WRITE), "idle/db": ("wal", "true", READ), "companions": ("wal", "true", READ),
             "journal": ("delete", "true", WRITE), "creation": ("delete", "touch db-journal; setsid -w rm db-journal", "begin immediate")}
    with env.cluster(n=1) as cluster, ExitStack() as stack, ThreadPoolExecutor(len(cases)) as pool:
        mount, refusals = cluster.mount(), []
        for key, (mode, command, sql) in cases.items():
            path = make_database(mount / key.split("/")[0], mode)
            in_own_job(command, path.parent)
            stack.enter_context(closing(sqlite3.connect(path))).executescript(sql)
            says(cluster.ctl("undo", key, "--dry-run"), "will refuse")
            refusals.append(pool.submit(cluster.ctl, "undo", key, "--yes", code=1))
        for refusal in refusals:
            says(refusal.result(), "does not change this database")
        stack.close()
        cluster.ctl("undo", "idle/db")
        with closing(sqlite3.connect(mount / "idle/db")) as db:
            equal(db.execute(READ).fetchall(), [], "the rows of a database that was closed")


def test_a_reader_gets_a_warning_and_other_files_are_free(env):
    with env.cluster(n=1) as cluster:
        path = make_database(cluster.mount() / "app", "delete")
        with closing(sqlite3.connect(path)) as db:
            db.executescript(f"begin; {READ}")
            wait_for(lambda: b"app/db" in cluster.ctl("lock", "list").stdout, 10, "the mount to put its lock into the log")
            says(cluster.ctl("undo", "app/db", "--yes"), "app/db is locked. The program")
            db.rollback()
            db.executescript(WRITE)
            in_own_job("rm conf", path.parent)
            cluster.ctl("undo", "app/conf")
        equal(sorted(os.listdir(path.parent)), ["conf", "db"], "the files")


def test_the_log_of_a_killed_program_protects_its_database(env):
    with env.cluster(n=1) as cluster:
        path = make_database(cluster.mount() / "app", "wal")
        crash = RUN_SQL.replace("db.close()", "import os; os._exit(0)")
        in_own_job(shlex.join([sys.executable, "-c", crash, "insert into t values (2)"]), path.parent)
        says(cluster.ctl("undo", "app/db", code=1), "app/db-wal contains transactions")
        with closing(sqlite3.connect(path)) as db:
            equal(db.execute(READ).fetchall(), [(1,), (2,)], "the rows")
        cluster.ctl("undo", "app/db")


def test_a_text_file_is_no_database_whatever_its_name(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        for text in "old", "new":
            in_own_job(f"echo {text} | tee x x-wal", mount / ".")
        with open(mount / "x") as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            cluster.ctl("undo", "x-wal")
        equal((mount / "x-wal").read_text(), "old\n", "the restored file")
