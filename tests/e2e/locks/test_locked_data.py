"""A lock carries the data with it: an unlock writes changed pages back, and the next holder sees the current size and pages."""

import fcntl
import os
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import product

import lmdb

from caches import Counter
from harness import equal, limit, need_mappings_with_direct_io, wait_for
from lock_holders import LOCK_CALLS, Holder
from mappings import MAPPABLE, SIZE, load, map_shared, store


def increment(address):
    store(address, b"%03d" % (int(load(address)) + 1))


@limit(60)
def test_two_hosts_count_in_a_mapped_file(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a", MAPPABLE), cluster.mount("b", MAPPABLE)
        for kind in LOCK_CALLS:
            name = f"{kind}.map"
            (a / name).write_text("000".ljust(SIZE))
            with Holder(a / name, kind, None) as one, Holder(b / name, kind, None) as two:
                addresses = {app: app(map_shared, app.fd) for app in (one, two)}
                for number, app in enumerate([one, two] * 5, 1):
                    equal([app.lock(fcntl.LOCK_EX), app(increment, addresses[app]), app.lock(fcntl.LOCK_UN)], [None] * 3, kind)
                    equal(cluster.ctl("get", name).stdout[:3], b"%03d" % number, f"the counter after the unlock of {kind}")


def test_an_unlock_writes_back_the_other_mapped_files_of_its_holder(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a", MAPPABLE), cluster.mount("b")
        (a / "lock").touch()
        for kind, release in product(LOCK_CALLS, ("unlock", "close")):
            name = f"{kind}-{release}.map"
            (a / name).write_text("old".ljust(SIZE))
            with Holder(a / "lock", kind) as app, Holder(b / "lock", kind, None) as successor:
                app(store, app(map_shared, app(os.open, a / name, os.O_RDWR)), b"new")
                equal(app.lock(fcntl.LOCK_UN) if release == "unlock" else app(os.close, app.fd), None, release)
                equal([successor.lock(fcntl.LOCK_EX), (b / name).read_text()[:3]], [None, "new"], f"the next holder of {name}")


def map_and_close(path):
    fd = os.open(path, os.O_RDWR)
    address = map_shared(fd)
    os.close(fd)
    return address


def map_in_another_thread(path):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(map_and_close, path).result()


def test_an_unlock_writes_back_a_mapping_whose_opener_has_ended(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a", MAPPABLE)
        (a / "lock").touch()
        for kind in LOCK_CALLS:
            (a / f"{kind}.map").write_text("old".ljust(SIZE))
            with Holder(a / "lock", kind) as app:
                app(store, app(map_in_another_thread, a / f"{kind}.map"), b"new")
                equal(app.lock(fcntl.LOCK_UN), None, "the unlock")
                equal(cluster.ctl("get", f"{kind}.map").stdout[:3], b"new", f"the file after the unlock of {kind}")


def test_a_conversion_or_a_partial_unlock_carries_the_data(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a", MAPPABLE)
        (a / "lock").touch()
        for how, truncates in product((fcntl.LOCK_SH, fcntl.LOCK_UN), (False, True)):
            name = f"{how}-{truncates}.map"
            (a / name).write_text("old".ljust(SIZE))
            with Holder(a / "lock", how=None) as app:
                app(fcntl.lockf, app.fd, fcntl.LOCK_EX, 10)
                fd = app(os.open, a / name, os.O_RDWR | (os.O_TRUNC if truncates else 0))
                if not truncates:
                    app(store, app(map_shared, fd), b"new")
                equal(app(fcntl.lockf, app.fd, how, 1, 5), None, "the change of one byte's lock")
                equal(cluster.ctl("get", name).stdout[:3], b"" if truncates else b"new", f"the file {name}")


def test_the_position_after_an_append_follows_the_size_on_the_other_host(shared):
    a, b = shared.fresh()
    for kind in LOCK_CALLS:
        (a / kind).touch()
        with Holder(a / kind, kind, None, os.O_WRONLY | os.O_APPEND) as app, Holder(b / kind, kind, None) as other:
            for size in 100, 5000, 7, 0, 70000, 69000:
                equal([other.lock(fcntl.LOCK_EX), other(os.ftruncate, other.fd, size), other.lock(fcntl.LOCK_UN)], [None] * 3, kind)
                equal([app.lock(fcntl.LOCK_EX), app(os.write, app.fd, b"record")], [None, 6], kind)
                equal(app(os.lseek, app.fd, 0, os.SEEK_CUR), size + 6, f"the position under {kind}")
                app.lock(fcntl.LOCK_UN)
                equal((b / kind).read_bytes()[size:], b"record", "the end of the file")


def check_requests(env, mount, transaction, budget, ignored=()):
    """The cache lease can lapse on a busy machine, so the best attempt counts."""
    def is_within_budget():
        requests = Counter(mount).during(lambda: [transaction() for _ in range(100)])
        env.note(f"100 transactions: {requests}")
        return sum(n for kind, n in requests.items() if kind not in ignored) <= budget
    wait_for(is_within_budget, 20, f"100 transactions with at most {budget} requests")


@limit(60)
def test_sqlite_in_wal_mode_pays_no_write_back(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        with closing(sqlite3.connect(mount / "db", isolation_level=None)) as db:
            db.executescript("pragma journal_mode = wal; create table t(n)")
            check_requests(env, mount, lambda: db.execute("insert into t values(1)"), 810)
            check_requests(env, mount, lambda: db.execute("select count(*) from t").fetchall(), 210)


@limit(60)
def test_lmdb_pays_no_write_back(env):
    def put():
        with db.begin(write=True) as transaction:
            transaction.put(b"key", b"value")

    def get():
        with db.begin() as transaction:
            transaction.get(b"key")

    need_mappings_with_direct_io()
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        with lmdb.open(str(mount / "db")) as db:
            check_requests(env, mount, put, 250, ignored=["getattr"])  # the mount polls a changed mapping by the clock
            check_requests(env, mount, get, 0)
