"""A mount with ro,read=available never waits, and never answers with something older than it has already read."""

import fcntl
import json
import os
import shutil
from pathlib import Path

from caches import wait_cached
from callers import all_wait, sqlite
from harness import check, equal, limit, wait_for
from lock_checks import try_flock
from outage_site import OutageSite, read_text
from saved_copies import wait_normal, wait_saved, wait_stale


def test_cached_files_stay_readable_while_the_node_of_the_host_is_down_too(env):
    with OutageSite(env, files={"etc/conf": "old"}, host=1) as site:
        copy = site.mount_copy()
        wait_cached(copy, lambda: read_text(copy / "etc/conf"))
        site.kill(1)
        wait_stale(copy)
        equal(site.caller()(read_text, copy / "etc/conf"), "old", "a read without any node")


def check_not_older(site, copy, reads, newest):
    """`reads` is {name: (function, argument, ...)}. Other files must stay readable."""
    app = site.caller()
    for name, read in reads.items():
        got = app(*read)
        check(got in (newest, "ETIMEDOUT"), f"{name} gave {got!r} after {newest!r}")
    equal(app(read_text, copy / "conf"), "old", "another file")
    site.end_outage()
    wait_normal(copy)
    equal({name: app(*read) for name, read in reads.items()}, dict.fromkeys(reads, newest), "the reads after the outage")


def read_open_file(fd):
    return os.pread(fd, 9, 0).decode()


@limit(90)
def test_a_lagging_node_serves_nothing_older_than_the_mount_has_read(env):
    with OutageSite(env, files={"conf": "old", "written": "old", "replaced": "old"}, nodes=3, host=3) as site:
        copy = site.mount_copy("cache=off")
        site.wait_agreed()
        site.stop(3)
        site.wait_leader()
        for name in "written", "temporary":
            (site.there / name).write_text("new")
        os.rename(site.there / "temporary", site.there / "replaced")
        wait_normal(copy)
        with open(copy / "written") as f:
            equal([f.read(), read_text(copy / "replaced")], ["new", "new"], "the reads before the outage")
            site.cut()
            site.start(3)
            wait_stale(copy)
            wait_for(lambda: site.caller()(read_text, copy / "conf") == "old", 15, "the node to answer", every=0.1)
            reads = {name: (read_text, copy / name) for name in ("written", "replaced")}
            check_not_older(site, copy, {**reads, "open file": (read_open_file, f.fileno())}, "new")


@limit(90)
def test_a_saved_copy_serves_nothing_older_than_the_mount_has_read(env):
    """The copy follows a busy file with a delay."""
    with OutageSite(env, files={"conf": "old", "counter": "000"}) as site:
        copy = site.mount_copy("cache=off")
        with open(site.there / "counter", "r+b") as writer, open(copy / "counter") as reader:
            for number in range(101):
                os.pwrite(writer.fileno(), b"%03d" % number, 0)
            equal(read_open_file(reader.fileno()), "100", "a read before the outage")
            site.hosts.deafen("client", 1)
            site.cut()
            wait_stale(copy)
            check_not_older(site, copy, {"open file": (read_open_file, reader.fileno()), "new open": (read_text, copy / "counter")}, "100")


@limit(90)
def test_sqlite_queries_the_copy_while_it_waits_in_the_mount_beside_it(env):
    with OutageSite(env, files={"lock": ""}) as site:
        copy, locker, other = site.mount_copy(), site.caller(), sqlite(site.there / "db")
        equal(other("create table t(x); insert into t values (1);"), "", "creating the database")
        # The other mount unlocks in the background. A saved copy with its lock may show half of a transaction.
        wait_for(lambda: json.loads(site.ctl("lock", "list", "--json").stdout) == [], 10, "the release of the locks")
        wait_saved(site, copy)
        site.begin_outage()
        wait_stale(copy)
        current, stale = sqlite(site.here / "db").begin("select x from t;"), sqlite(copy / "db")
        equal(stale("select x from t;", 10), "1", "a query of the copy")
        with open(copy / "lock") as f:
            fcntl.flock(f, fcntl.LOCK_SH | fcntl.LOCK_NB)
        equal(locker(try_flock, copy / "lock"), "EROFS", "an exclusive lock in the copy")
        all_wait({"the query in the other mount": current})
        site.end_outage()
        equal(current.result("the query"), "1", "the query that has waited")
        equal((current.end(), stale.end(), other.end()), ("", "", ""), "the last output of sqlite3")


def test_a_file_that_was_replaced_and_read_just_before_the_outage_stays_readable(env):
    with OutageSite(env, files={"app/conf": "old", "app/other": ""}) as site:
        copy = site.mount_copy()
        for number in range(5):
            (site.there / "app/next").write_text(str(number))
            os.rename(site.there / "app/next", site.there / "app/conf")
            equal(read_text(copy / "app/conf"), str(number), "a read before the outage")
        site.hosts.deafen("client", 1)
        site.cut()
        wait_stale(copy)
        equal(site.caller()(read_text, copy / "app/conf"), "4", "a read in the outage")
        check("other" in site.caller()(os.listdir, copy / "app"), "the directory cannot be listed")


def test_the_saved_copy_forgets_a_mounted_directory_that_was_removed(env):
    with OutageSite(env, files={"app/key": "revoked"}) as site:
        copy = site.mount_copy("subdir=app")
        site.caller()(shutil.rmtree, site.there / "app")
        saved = Path(site.directory) / "data-saved"
        wait_for(lambda: not any(saved.glob("copy*")), 10, "the saved copy to be deleted")
        site.cut()
        check(site.caller()(read_text, copy / "key") != "revoked", "a removed file is readable in the outage")
