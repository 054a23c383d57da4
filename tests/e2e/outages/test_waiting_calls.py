"""A call waits through an outage, and gets its real answer. Administration goes on meanwhile."""

import ctypes
import mmap
import os
import re
import struct
import time

from caches import wait_cached
from callers import Caller, Console, all_wait, results_of
from file_calls import AT_FDCWD
from handovers import hand_over
from harness import KERNEL, LIBC, Proc, check, equal, errno_of, is_mounted, limit, program, run, slow, text_of, wait_for
from lock_checks import try_flock, try_lockf
from outage_site import (SHORT_SESSION_MS, OutageSite, append, checked, overwrite, read_text, wait_outage, wait_waiting, waiting_seconds,
                         write_by_path, write_once)
from saved_copies import describe, status
from users import NOBODY, let_in

SYS_OPENAT2, SYS_FCHMODAT2 = 437, 452  # the same on all architectures
APPEND = os.O_WRONLY | os.O_APPEND

# Each change has its own directory, because the kernel runs one change of a directory at a time. The directory has the file f.
# name: (the function, its arguments in that directory, the directory's files afterwards)
CHANGES = {
    "append": (append, lambda d: (d / "f", "+new"), {"f": b"old+new"}),
    "overwrite": (overwrite, lambda d: (d / "f", "new"), {"f": b"new"}),
    "create": (write_by_path, lambda d: (d / "g", "new", os.O_EXCL), {"f": b"old", "g": b"new"}),
    "truncate": (os.truncate, lambda d: (d / "f", 1), {"f": b"o"}),
    "mkdir": (os.mkdir, lambda d: (d / "g",), {"f": b"old", "g": {}}),
    "rename": (os.rename, lambda d: (d / "f", d / "g"), {"g": b"old"}),
    "unlink": (os.unlink, lambda d: (d / "f",), {}),
}
FILES_OF_CHANGES = {f"{name}/f": "old" for name in CHANGES}


def begin_changes(site):
    return {name: site.caller().begin(function, *arguments(site.here / name)) for name, (function, arguments, _) in CHANGES.items()}


def cache_names(site):
    """Afterwards, the first request of a change is the change itself, and not a lookup."""
    wait_cached(site.here, lambda: [os.path.exists(site.here / name / file) for name in CHANGES for file in "fg"])


def check_changes(site):
    found = {name: {file: facts[-1] for file, facts in describe(site.there / name)[-1].items()} for name in CHANGES}
    equal(found, {name: files for name, (_, _, files) in CHANGES.items()}, "the files on the other host")


# How long a call waits

def check_changes_locks_and_reads_wait(env, options):
    with OutageSite(env, options, {**FILES_OF_CHANGES, "etc/conf": "old", "flock": "", "lockf": ""}) as site:
        wait_cached(site.here, (site.here / "etc/conf").read_text)
        site.begin_outage()
        calls = begin_changes(site)
        calls["flock"] = site.caller().begin(try_flock, site.here / "flock")
        calls["lockf"] = site.caller().begin(try_lockf, site.here / "lockf")
        calls["read"] = site.caller().begin(read_text, site.here / "etc/conf")
        calls["listing"] = site.caller().begin(os.listdir, site.here / "etc")
        all_wait(calls, 1)
        site.end_outage()
        equal(results_of(calls), {**dict.fromkeys(CHANGES), "flock": "ok", "lockf": "ok", "read": "old", "listing": ["conf"]},
              "the results")
        check_changes(site)


@limit(60)
def test_changes_locks_and_reads_wait(env):
    check_changes_locks_and_reads_wait(env, "")


@limit(60)
def test_changes_locks_and_reads_wait_in_a_mount_for_all_users(env):
    check_changes_locks_and_reads_wait(env, "allow_other")


def create_with_openat2(path):
    how = struct.pack("QQQ", os.O_WRONLY | os.O_CREAT, 0o644, 0)
    os.close(checked(LIBC.syscall(SYS_OPENAT2, AT_FDCWD, bytes(path), how, ctypes.c_size_t(len(how)))))


def close_to_others(path):
    if KERNEL < (6, 6):
        os.chmod(path, 0o600)
    else:
        checked(LIBC.syscall(SYS_FCHMODAT2, AT_FDCWD, bytes(path), 0o600, 0))


MAPPINGS = []  # of a Caller


def map_file(path):
    with open(path, "r+b") as f:
        MAPPINGS.append(mmap.mmap(f.fileno(), 0))


def store_in_an_unread_page():
    """If the mount fails the read of that page, the process gets SIGBUS."""
    MAPPINGS[0][-3:] = b"new"
    MAPPINGS[0].flush()


def check_nothing_times_out(env, seconds):
    """A shell takes each error for a missing file, and a program with a mapping cannot handle an error at all."""
    files = {"maintenance": "", "conf.d/deny": "", "modes/f": "", "log": "old", "journal.map": "old".ljust(64 * mmap.PAGESIZE)}
    with OutageSite(env, "allow_other,mmap=*.map", files) as site:
        mapper, writer = site.caller(), site.caller()
        equal(mapper(map_file, site.here / "journal.map"), None, "mapping a file")
        fd = writer(os.open, site.here / "log", APPEND)
        site.begin_outage()
        shells = {"test -e": f"test -e {site.here / 'maintenance'} && echo found", "glob": f"basename {site.here / 'conf.d'}/*"}
        calls = {"page fault": mapper.begin(store_in_an_unread_page), "write": writer.begin(write_once, fd, b"+new")}
        calls["openat2"] = site.caller().begin(create_with_openat2, site.here / "modes/new")
        calls["fchmodat2"] = site.caller().begin(close_to_others, site.here / "modes/f")
        calls.update({name: Console(["bash"], "echo {}").begin(command) for name, command in shells.items()})
        all_wait(calls, seconds)
        site.end_outage()
        equal(results_of(calls), {"test -e": "found", "glob": "deny", "page fault": None, "write": 4, "openat2": None, "fchmodat2": None},
              "the results")
        equal([read_text(site.there / name).split() for name in ("journal.map", "log", "modes/new")], [["old", "new"], ["old+new"], []],
              "the files")
        equal((site.there / "modes/f").stat().st_mode & 0o777, 0o600, "the mode")
        equal([calls[name].end() for name in shells], ["", ""], "the last output of the shells")


@limit(60)
def test_no_call_times_out_with_the_clients_own_limit_of_10_seconds(env):
    check_nothing_times_out(env, 11)


@limit(120)
def test_no_call_times_out_in_a_minute(env):
    check_nothing_times_out(env, 60)


@limit(60)
def test_with_a_timeout_each_call_waits_that_long_and_then_fails(env):
    timeout = slow(2)
    with OutageSite(env, f"timeout={timeout}", {"log": "old"}) as site:
        app = site.caller()
        fd = app(os.open, site.here / "log", APPEND)
        site.kill(1)  # the mount then has no connection, so it cannot have sent the write
        wait_outage(site.here)
        for wanted, caller, *call in ("EROFS", app, write_once, fd, b"+new"), ("ETIMEDOUT", site.caller(), read_text, site.here / "log"):
            began = time.monotonic()
            equal(caller(*call), wanted, call[0].__name__)
            took = time.monotonic() - began
            check(timeout - 0.1 < took < 2 * timeout, f"with timeout={timeout}, {call[0].__name__} failed after {took:.1f} s")
        site.start(1)
        site.end_outage()
        equal((app(write_once, fd, b"+late"), read_text(site.there / "log")), (5, "old+late"), "a write after the outage, and the file")


@limit(60)
def test_a_hard_mount_waits_beyond_its_timeout(env):
    with OutageSite(env, "hard,timeout=1", {"log": "old", "conf": "old"}) as site:
        site.begin_outage()
        calls = {"write": site.caller().begin(append, site.here / "log", "+new"),
                 "read": site.caller().begin(read_text, site.here / "conf")}
        all_wait(calls, 2)
        site.end_outage()
        equal((results_of(calls), read_text(site.there / "log")), ({"write": None, "read": "old"}, "old+new"), "the results, and the file")


# The answer of a change that was sent

def test_a_change_that_was_sent_does_not_time_out_with_erofs(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount("a", "timeout=2")
        with open(mount / "color", "wb", buffering=0) as f:
            cluster.pause(1)
            wait_for(lambda: "(stopped)" in open(f"/proc/{cluster.nodes[1].pid}/status").read(), 5, "the node to stop")
            equal(errno_of(f.write, b"blue"), "ETIMEDOUT", "a write that the node may still apply")
            cluster.resume(1)
            wait_for(lambda: errno_of(os.listdir, mount.path) == "ok", 15, "the mount to answer again")


def check_changes_in_flight(env, loses_reply, outlasts_session):
    session_ms = SHORT_SESSION_MS if outlasts_session else 60000
    with OutageSite(env, files={**FILES_OF_CHANGES, "log": "old"}, session_ms=session_ms) as site:
        wait_expired, writer = site.watch_session(), site.caller()
        fd = writer(os.open, site.here / "log", APPEND)
        cache_names(site)
        if loses_reply:
            site.hosts.deafen("client", 1)
        else:
            site.cut()
        writer.begin(write_once, fd, b"+new")
        calls = {"write": writer, **begin_changes(site)}
        wait_waiting(site.here)
        site.cut()
        if outlasts_session:
            wait_expired()
        all_wait(calls)
        site.end_outage()
        equal(results_of(calls), {"write": 4, **dict.fromkeys(CHANGES)}, "the results")
        equal((site.there / "log").read_text(), "old+new", "the file")
        check_changes(site)


@limit(90)
def test_a_change_whose_reply_is_lost_succeeds_once(env):
    check_changes_in_flight(env, loses_reply=True, outlasts_session=False)


@limit(90)
def test_a_change_whose_reply_is_lost_succeeds_once_after_its_session_has_expired(env):
    check_changes_in_flight(env, loses_reply=True, outlasts_session=True)


@limit(90)
def test_a_change_whose_request_is_lost_succeeds_once_after_its_session_has_expired(env):
    check_changes_in_flight(env, loses_reply=False, outlasts_session=True)


# Administration while calls wait. The cluster's only node is down, and the mount is in the test's network namespace.

def mount_with_files(cluster, *names, options=""):
    mount = cluster.mount("here", options)
    for name in names:
        (mount / name).write_text("old")
    return mount


@limit(60)
def test_status_df_and_stat_of_the_mount_point_answer_all_users_while_calls_wait(env):
    with env.cluster(1) as cluster:
        let_in(env, cluster)
        mount = mount_with_files(cluster, "conf", options="allow_other")
        mount.path.chmod(0o751)
        (mount / "d").exists()
        blocks = os.statvfs(mount.path).f_blocks
        cluster.pause(1)
        # This mkdir probably keeps the top directory locked. No program has looked up .raft so far.
        calls = {"mkdir": Caller().begin(os.mkdir, mount / "d")}
        wait_waiting(mount)
        calls["first lookup"] = Caller().begin(os.stat, mount / "absent")
        calls["create"] = Caller().begin(append, mount / "log", "new")
        all_wait(calls)
        for user in 0, NOBODY:
            def output_of(*argv):
                done = run(["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *argv], env.dir, 5, cwd="/")
                equal(done.returncode, 0, f"exit code of {argv[0]} for user {user}: {text_of(done)}")
                return done.stdout.decode().strip()
            check("\nwaiting_calls: " in output_of("cat", mount / ".raft/status"), f".raft/status shows no waiting call to user {user}")
            check(str(mount.path) in output_of("df", mount.path), "df does not show the mount")
            equal(output_of("stat", "-fc", "%b", mount.path), str(blocks), "the size of the file system")
            equal(output_of("stat", "-c", "%a", mount.path), "751", "the mode of the mount point")
            check("drwxr-x--x" in output_of("ls", "-l", mount.path.parent), "the listing of the parent directory lacks the mount point")
        all_wait(calls, 0)
        cluster.resume(1)
        equal(results_of(calls), {"mkdir": None, "first lookup": "ENOENT", "create": None}, "the results")
        for call in calls.values():
            call.end()


@limit(60)
def test_df_umount_and_sigterm_do_not_wait_for_a_waiting_call(env):
    with env.cluster(1) as cluster:
        mount = mount_with_files(cluster, "log")
        cluster.kill(1)
        wait_outage(mount)
        app = Caller().begin(append, mount / "log", "+new")
        all_wait({"the write": app})
        done = run(["df", mount.path], env.dir, 10)
        equal(done.returncode, 0, f"exit code of df: {text_of(done)}")
        done = run(["umount", mount.path], env.dir, 10)
        check(done.returncode != 0 and is_mounted(mount.path), f"umount of a busy mount: {text_of(done)}")
        all_wait({"the write": app}, 0)
        mount.stop()
        check(app.result("the write after the mount's end") is not None, "the write succeeded without a cluster")
        app.end()


@limit(90)
def test_a_call_still_waits_after_a_take_over_and_then_succeeds_once(env):
    with env.cluster(1) as cluster:
        mount, calls = mount_with_files(cluster, "sent", "unsent", "conf", options="allow_other"), {"sent": Caller()}
        fd = calls["sent"](os.open, mount / "sent", APPEND)
        cluster.pause(1)
        calls["sent"].begin(write_once, fd, b"+new")
        wait_waiting(mount)
        calls["unsent"] = Caller().begin(append, mount / "unsent", "+new")
        calls["mkdir"] = Caller().begin(os.mkdir, mount / "d")
        calls["read"] = Caller().begin(read_text, mount / "conf")
        all_wait(calls)
        hand_over(mount)
        all_wait(calls, 1)
        cluster.resume(1)
        equal(results_of(calls), {"sent": 4, "unsent": None, "mkdir": None, "read": "old"}, "the results")
        equal([cluster.ctl("get", name).stdout.strip() for name in ("sent", "unsent")], [b"old+new"] * 2, "the files")
        for call in calls.values():
            call.end()


@limit(90)
def test_status_and_doctor_name_the_waiting_programs(env):
    with env.cluster(1, name=f"waiting{os.getpid()}") as cluster:
        mount = mount_with_files(cluster, "conf", options="allow_other")
        cluster.kill(1)
        wait_outage(mount)
        programs = [Proc(name, [name, mount / file], env.dir / f"{name}.log") for name, file in (("mkdir", "d"), ("cat", "conf"))]

        def names_all(text):
            for p in programs:
                check(p.running(), f"{p.name} did not wait: {p.said()}")
            return all(re.search(rf"{p.name} \(process {p.pid}\) has waited \d+ s to \w", text) for p in programs)

        def doctor():
            return text_of(run([program("raftctl"), "--cluster", cluster.toml, "doctor", "--json", "--timeout", slow(1)], env.dir))

        wait_for(lambda: names_all((mount / ".raft/status").read_text()), 10, "the lines in .raft/status", every=0.1)
        equal(status(mount)["waiting_calls"], "2", "the number of waiting calls")
        wait_for(lambda: names_all(doctor()), 20, "doctor to name the programs")
        cluster.start(1)
        for p in programs:
            equal(p.wait(20), 0, f"exit code of {p.name}: {p.said()}")
        equal((status(mount).get("waiting_calls", "0"), waiting_seconds(mount)), ("0", {}), "the lines afterwards")
        check("has waited" not in doctor(), "doctor still reports a waiting program")


def test_doctor_does_not_take_a_waiting_change_in_the_top_directory_for_a_hanging_mount(env):
    with env.cluster(1, name=f"top{os.getpid()}") as cluster:
        mount = cluster.mount("a")
        cluster.pause(1)
        mkdir = Proc("mkdir", ["mkdir", mount / "d"], env.dir / "mkdir.log")
        wait_for(lambda: "request_wait_answer" in open(f"/proc/{mkdir.pid}/wchan").read(), 10, "mkdir to wait")
        report = text_of(run([program("raftctl"), "--cluster", cluster.toml, "doctor", "--timeout", slow(1)], env.dir))
        cluster.resume(1)
        equal(mkdir.wait(20), 0, f"exit code of mkdir: {mkdir.said()}")
        check("kill -KILL" not in report and re.search("top directory waits|has waited", report), report)
