"""What a program reads during an outage never makes it write something wrong afterwards."""

import fcntl
import json
import os
import socket

from caches import wait_cached
from callers import all_wait, results_of, sqlite
from handovers import hand_over
from harness import check, equal, errno_of, limit, wait_for
from outage_site import OutageSite, append, overwrite, read_text, wait_stale, write_once
from saved_copies import wait_saved


def count_to(path, last):
    """Returns the open file."""
    fd = os.open(path, os.O_RDWR)
    for number in range(last + 1):
        os.pwrite(fd, b"%03d" % number, 0)
    return fd


def check_reads_after_outage(site, reads, wanted):
    """Each of the reads may wait for the end of the outage. Other files must be readable meanwhile."""
    equal(site.caller()(read_text, site.here / "conf"), "old", "another file")
    for read in reads.values():
        read.has_answer(0.7)
    site.end_outage()
    equal(results_of(reads), wanted, "the reads")


def test_cached_files_stay_readable_while_the_node_of_the_host_is_down_too(env):
    with OutageSite(env, "timeout=600", files={"etc/conf": "old"}, host=1) as site:
        wait_cached(site.here, lambda: read_text(site.here / "etc/conf"))
        site.kill(1)
        wait_stale(site.here)
        equal(site.caller()(read_text, site.here / "etc/conf"), "old", "a read without any node")


@limit(90)
def test_a_lagging_node_serves_nothing_older_than_the_mount_has_written_or_read(env):
    files = {"conf": "old", "written": "000", "read": "old", "replaced": "old"}
    with OutageSite(env, files=files, nodes=3, host=3) as site:
        site.wait_agreed()
        site.stop(3)
        site.wait_leader()
        writer = site.caller()
        fd = writer(count_to, site.here / "written", 3)
        (site.there / "read").write_text("new")
        equal((site.here / "read").read_text(), "new", "a read before the outage")
        (site.here / "temporary").write_text("new")
        os.rename(site.here / "temporary", site.here / "replaced")
        site.cut()
        site.start(3)
        wait_stale(site.here)
        reads = {name: site.caller().begin(read_text, site.here / name) for name in ("written", "read", "replaced")}
        reads["open file"] = writer.begin(os.pread, fd, 9, 0)
        check_reads_after_outage(site, reads, {"written": "003", "read": "new", "replaced": "new", "open file": b"003"})


@limit(90)
def test_a_saved_copy_serves_nothing_older_than_the_mount_has_written(env):
    """The copy follows a busy file with a delay."""
    with OutageSite(env, files={"conf": "old", "counter": "000"}) as site:
        writer = site.caller()
        fd = writer.begin(count_to, site.here / "counter", 300).result("300 writes")
        site.hosts.deafen("client", 1)
        site.begin_outage()
        reads = {"open file": writer.begin(os.pread, fd, 9, 0), "new open": site.caller().begin(read_text, site.here / "counter")}
        check_reads_after_outage(site, reads, {"open file": b"300", "new open": "300"})


@limit(90)
def test_a_read_waits_if_neither_the_cache_nor_the_copy_has_what_the_mount_has_written(env):
    with OutageSite(env, "cache=off,saved_max=1", {"conf": "old", "large": "old"}) as site:
        (site.here / "large").write_bytes(b"n" * (2 << 20))
        reader = site.caller()
        fd = reader(os.open, site.here / "large", os.O_RDONLY)
        site.begin_outage()
        reads = {"large": reader.begin(os.pread, fd, 3, 0)}
        all_wait(reads, 1.5)
        check_reads_after_outage(site, reads, {"large": b"nnn"})


@limit(90)
def test_a_read_under_a_lock_from_before_the_outage_does_not_fail(env):
    locks = {"flock": (fcntl.flock, fcntl.LOCK_EX), "shared": (fcntl.flock, fcntl.LOCK_SH), "lockf": (fcntl.lockf, fcntl.LOCK_EX)}
    with OutageSite(env, files={"conf": "old", **dict.fromkeys(locks, "old")}) as site:
        holders = {name: site.holder(site.here / name, *lock) for name, lock in locks.items()}
        site.begin_outage()
        reads = {name: app.begin(os.pread, app.fd, 9, 0) for name, app in holders.items()}
        check_reads_after_outage(site, reads, dict.fromkeys(locks, b"old"))


@limit(90)
def test_a_write_that_has_waited_does_not_change_a_file_that_has_lost_its_name(env):
    names = [f"{call}-{fate}" for call in ("append", "overwrite", "descriptor") for fate in ("removed", "replaced")]
    with OutageSite(env, files={f"{name}/f": "old" for name in names}) as site:
        calls, witness = {name: site.caller() for name in names}, site.caller()
        nameless = {name: witness(os.open, site.there / name / "f", os.O_RDONLY) for name in names}
        fds = {name: calls[name](os.open, site.here / name / "f", os.O_WRONLY | os.O_APPEND) for name in names if "descriptor" in name}
        site.begin_outage()
        for name, app in calls.items():
            if name in fds:
                app.begin(write_once, fds[name], b"+late")
            else:
                app.begin(append if "append" in name else overwrite, site.here / name / "f", "+late")
        all_wait(calls)
        for name in names:
            if "removed" in name:
                os.unlink(site.there / name / "f")
            else:
                (site.there / name / "g").write_text("new")
                os.rename(site.there / name / "g", site.there / name / "f")
        site.end_outage()
        for name, result in results_of(calls).items():
            equal(witness(os.pread, nameless[name], 99, 0), b"old", f"the file without a name, after {name}")
            failed = isinstance(result, str)
            check(failed or name not in fds, f"{name} succeeded")
            before = "new" if "replaced" in name else ""
            wanted = before if failed else "+late" if "overwrite" in name else before + "+late"
            path = site.there / name / "f"
            equal(path.read_text() if path.exists() else "", wanted, f"the file with the name, after {name} gave {result}")


def read_under_shared_lock(path):
    """Returns the open file, and its contents."""
    fd = os.open(path, os.O_RDWR)
    fcntl.lockf(fd, fcntl.LOCK_SH)
    return fd, os.pread(fd, 99, 0)


def write_under_exclusive_lock(fd, data):
    fcntl.lockf(fd, fcntl.LOCK_EX)
    os.pwrite(fd, data, 0)


@limit(90)
def test_a_write_after_a_stale_read_under_a_lock_succeeds_only_if_the_file_has_not_changed(env):
    with OutageSite(env, files={"same": "old", "changed": "old"}) as site:
        calls = {"same": site.caller(), "changed": site.caller()}
        site.begin_outage()
        for name, app in calls.items():
            opened = app(read_under_shared_lock, site.here / name)
            equal(opened[1:], (b"old",), f"open(O_RDWR), a shared lock and a read, which gave {opened}")
            app.begin(write_under_exclusive_lock, opened[0], b"old+1")
        all_wait(calls)
        (site.there / "changed").write_text("new")
        site.end_outage()
        results = results_of(calls)
        equal((results["same"], (site.there / "same").read_text()), (None, "old+1"), "the write to the unchanged file, and that file")
        check(results["changed"] is not None, "the write to the changed file succeeded")
        equal((site.there / "changed").read_text(), "new", "the changed file")


@limit(90)
def test_sqlite_answers_a_query_during_an_outage_and_its_next_write_waits(env):
    with OutageSite(env) as site:
        other = sqlite(site.there / "db")
        equal(other("create table t(x); insert into t values (1);"), "", "creating the database")
        # The other mount unlocks in the background. A saved copy with its lock may show half of a transaction.
        wait_for(lambda: json.loads(site.ctl("lock", "list", "--json").stdout) == [], 10, "the release of the locks")
        wait_saved(site, site.here)
        site.begin_outage()
        db = sqlite(site.here / "db")
        equal(db("select x from t;", 10), "1", "a query during the outage")
        all_wait({"the insert": db.begin("insert into t select max(x) + 1 from t;")})
        site.end_outage()
        equal(db.result("the insert"), "", "the output of the insert")
        equal(other("select x from t; pragma integrity_check;").split(), ["1", "2", "ok"], "the database on the other host")
        equal((db.end(), other.end()), ("", ""), "the last output of sqlite3")


def check_paths_are_walked_after_the_outage(env, options):
    files = {"log": "old", "a/f": "old", "b/f": "old"}
    with OutageSite(env, options, files=files) as site:
        site.begin_outage()
        for name in ("log", "a", "b"):
            os.rename(site.there / name, site.there / f"{name}.1")
        for path in files:
            (site.there / path).parent.mkdir(exist_ok=True)
            (site.there / path).write_text("new")
        calls = {"truncate": site.caller().begin(os.truncate, site.here / "log", 1),
                 "unlink": site.caller().begin(os.unlink, site.here / "a/f"),
                 "mkdir": site.caller().begin(os.mkdir, site.here / "b/d")}
        all_wait(calls)
        equal(site.caller()(os.listdir, site.here / "b"), ["f"], "a listing beside the waiting mkdir")
        site.end_outage()
        equal(results_of(calls), dict.fromkeys(calls), "the calls")
        equal([read_text(site.there / path) for path in ("log", "log.1", "a.1/f")], ["n", "old", "old"], "the files")
        equal([sorted(os.listdir(site.there / d)) for d in ("a", "b", "b.1")], [[], ["d", "f"], ["f"]], "the directories")


def test_a_change_walks_its_path_after_the_outage(env):
    check_paths_are_walked_after_the_outage(env, "")


def test_with_checked_permissions_a_change_walks_its_path_after_the_outage(env):
    check_paths_are_walked_after_the_outage(env, "default_permissions")


def create(path):
    os.close(os.open(path, os.O_RDWR | os.O_CREAT))


def bind_socket(directory):
    os.chdir(directory)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("socket")


def test_only_real_changes_wait_and_none_shows_its_repetition(env):
    with OutageSite(env, "default_permissions", files={"d/f": "old", "e/f": "old"}) as site:
        os.symlink(env.dir, site.there / "local")
        wait_saved(site, site.here)
        site.begin_outage()
        equal(site.caller()(errno_of, os.mkdir, site.here / "d"), "EEXIST", "making a directory that exists")
        equal(site.caller()(create, site.here / "local/log"), None, "making a local file through a link")
        calls = {name: site.caller().begin(create, site.here / "d" / name) for name in "ab"}
        calls["bind"] = site.caller().begin(bind_socket, site.here / "e")
        all_wait(calls)
        equal(site.caller()(os.listdir, site.here / "d"), ["f"], "a listing beside the waiting calls")
        hand_over(site.here)
        site.end_outage()
        equal(results_of(calls), dict.fromkeys(calls), "the calls")
        equal([sorted(os.listdir(site.there / d)) for d in "de"], [["a", "b", "f"], ["f", "socket"]], "the directories")


def test_a_stale_read_does_not_feed_a_removal_a_truncation_or_a_default(env):
    with OutageSite(env, files={"a/f": "old", "b/f": "old", "c/other": ""}) as site:
        site.begin_outage()
        for directory in "abc.":
            (site.there / directory / "f").write_text("new")
        # All reads come first, because a waiting creation at the top holds back the first lookups there.
        reads = [site.caller()(read_text, site.here / directory / "f") for directory in "abc."]
        equal(reads, ["old", "old", "ENOENT", "ENOENT"], "the reads")
        calls = {"default at the top": site.caller().begin(overwrite, site.here / "f", "default"),
                 "unlink": site.caller().begin(os.unlink, site.here / "a/f"),
                 "truncate": site.caller().begin(os.open, site.here / "b/f", os.O_WRONLY | os.O_TRUNC),
                 "default": site.caller().begin(overwrite, site.here / "c/f", "default")}
        all_wait(calls)
        site.end_outage()
        equal(results_of(calls), dict.fromkeys(calls, "ESTALE"), "the calls")
        equal([read_text(site.there / directory / "f") for directory in "abc."], ["new"] * 4, "the files")
