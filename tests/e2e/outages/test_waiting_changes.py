"""A change waits through the beginning of an outage, and gets its real answer. Reads and administration go on meanwhile."""

import os
import re
import signal
import time

from caches import wait_cached
from callers import Caller, all_wait, results_of
from handovers import hand_over
from harness import Proc, check, equal, is_mounted, limit, program, run, slow, text_of, wait_for
from lock_checks import try_flock, try_lockf
from outage_site import SHORT_SESSION_MS, OutageSite, append, available, overwrite, read_text, wait_stale, write_by_path, write_once
from saved_copies import describe, status, wait_normal, wait_saved

DEFAULT_WAIT_SECONDS = 45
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


def handle(number):
    signal.signal(number, lambda *_: None)


# How long a change waits

@limit(90)
def test_changes_and_exclusive_locks_wait_while_reads_are_stale(env):
    with OutageSite(env, files={**FILES_OF_CHANGES, "etc/conf": "old", "flock": "", "lockf": ""}) as site:
        reader = site.caller()
        equal(reader(read_text, site.here / "mkdir/f"), "old", "a read before the outage")
        site.begin_outage()
        calls = begin_changes(site)
        calls["flock"] = site.caller().begin(try_flock, site.here / "flock")
        calls["lockf"] = site.caller().begin(try_lockf, site.here / "lockf")
        all_wait(calls, 1)
        for path in "etc/conf", "append/f", "mkdir/f":
            equal(reader(read_text, site.here / path), "old", f"{path} while changes wait")
        all_wait(calls, 0)
        site.end_outage()
        equal(results_of(calls), {**dict.fromkeys(CHANGES), "flock": "ok", "lockf": "ok"}, "the results")
        check_changes(site)


@limit(90)
def test_the_timeout_counts_for_the_outage_and_not_for_each_change(env):
    timeout = slow(4)
    with OutageSite(env, f"timeout={timeout}", {"conf": "old"}) as site:
        app = site.caller()
        began = time.monotonic()
        (site.here / "before").touch()
        site.begin_outage()
        equal(app.begin(os.mkdir, site.here / "first").result("the first change"), "EROFS", "the first change")
        ended = time.monotonic()
        check(ended - began > timeout - 1, f"with timeout={timeout}, the first change failed after {ended - began:.1f} s")
        for number in range(5):
            equal(app(append, site.here / f"later{number}", "x"), "EROFS", "a later change")
        check(time.monotonic() - ended < timeout, f"five later changes took {time.monotonic() - ended:.1f} s")
        equal(app(read_text, site.here / "conf"), "old", "a read")
        site.end_outage()
        equal(app(os.mkdir, site.here / "between"), None, "a change after the outage")

        site.begin_outage()
        all_wait({"a change in the next outage": app.begin(os.mkdir, site.here / "next")}, 0.3)
        site.end_outage()
        app.result("the change in the next outage")  # on a busy machine, the time may have run out again
        equal(set(os.listdir(site.there.path)) - {".raft", "next"}, {"conf", "before", "between"}, "the files")


@limit(60)
def test_a_hard_mount_waits_beyond_its_timeout(env):
    with OutageSite(env, "hard,timeout=1", {"log": "old", "conf": "old"}) as site:
        site.begin_outage()
        app = site.caller().begin(append, site.here / "log", "+new")
        all_wait({"the write": app}, 2.5)
        equal(site.caller()(read_text, site.here / "conf"), "old", "a read")
        site.end_outage()
        equal((app.result("the write"), (site.there / "log").read_text()), (None, "old+new"), "the result, and the file")


@limit(150)
def test_by_default_every_mount_waits_for_45_seconds_and_a_hard_one_for_ever(env):
    with OutageSite(env, files={"hard": "old"}) as site:
        mounts = {"available": site.here, "linearizable": site.mount("linearizable"), "local": site.mount("local", "read=local")}
        hard = site.mount("hard", f"{available(site.directory, 'hard')},hard")
        wait_saved(site, hard)
        apps = {name: site.caller() for name in mounts}
        fds = {name: apps[name](os.open, mount / name, APPEND | os.O_CREAT) for name, mount in mounts.items()}
        began = time.monotonic()
        site.begin_outage()
        for name, app in apps.items():
            app.begin(write_once, fds[name], b"x")
        patient = site.caller().begin(append, hard / "hard", "+new")
        all_wait({**apps, "hard": patient}, began + DEFAULT_WAIT_SECONDS - 5 - time.monotonic())
        equal(results_of(apps), {"available": "EROFS", "linearizable": "ETIMEDOUT", "local": "ETIMEDOUT"}, "the results")
        equal(site.caller()(os.mkdir, site.here / "late"), "EROFS", "a later change")
        all_wait({"hard": patient}, 5)
        site.end_outage()
        equal((patient.result("the hard mount"), (site.there / "hard").read_text()), (None, "old+new"), "the result, and the file")


@limit(60)
def test_a_mount_that_starts_without_a_majority_refuses_changes_until_it_has_had_one(env):
    with OutageSite(env, files={"conf": "old"}) as site:
        app = site.caller()
        site.here.stop()
        site.cut()
        site.here.start()
        equal(app(read_text, site.here / "conf"), "old", "a read")
        equal((app(os.mkdir, site.here / "d"), app(append, site.here / "conf", "x")), ("EROFS", "EROFS"), "two changes")
        reason = (site.here / ".raft/last_error").read_text()
        check('open of "conf"' in reason and "not reachable" in reason, f"last_error does not explain the refused open(2): {reason}")
        site.end_outage()
        site.begin_outage()
        all_wait({"a change in the next outage": app.begin(append, site.here / "conf", "+new")})
        site.end_outage()
        equal((app.result("the write"), (site.there / "conf").read_text()), (None, "old+new"), "the result, and the file")


# The answer of a change that was sent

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
        wait_stale(site.here)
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


# Signals

def begin_signalled_writes(site, numbers, is_handled):
    """Begin an outage, and two waiting writes for each signal: one in flight, and one that began during the outage.
    Returns {file name: Caller}. The attribute `number` of a Caller is its signal."""
    apps = {}
    for number in numbers:
        for when in "sent", "unsent":
            name = f"{number.name}-{when}"
            app = apps[name] = site.caller()
            app.number, app.fd = number, app(os.open, site.here / name, APPEND | os.O_CREAT)
            if is_handled:
                app(handle, number)
    site.cut()
    for when in "-sent", "-unsent":
        for name, app in apps.items():
            if name.endswith(when):
                app.begin(write_once, app.fd, b"new")
        wait_stale(site.here)
    all_wait(apps)
    return apps


@limit(90)
def test_a_signal_that_ends_the_program_ends_its_wait(env):
    with OutageSite(env, "timeout=600") as site:
        apps = begin_signalled_writes(site, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL), is_handled=False)
        for app in apps.values():
            app.signal(app.number)
        for name, app in apps.items():
            equal(app.exit_code(name), -app.number, f"the exit code after {name}")
        site.end_outage()
        for name in apps:
            (site.here / name).open("a").close()
            check((site.there / name).read_text() in ("", "new" if name.endswith("-sent") else ""), f"{name} was written afterwards")


@limit(90)
def test_ctrl_c_ends_the_wait_of_a_program_that_handles_it(env):
    with OutageSite(env, "timeout=600") as site:
        apps = begin_signalled_writes(site, (signal.SIGINT,), is_handled=True)
        for app in apps.values():
            app.signal(app.number)
        results = results_of(apps)
        site.end_outage()
        equal(results["SIGINT-unsent"], "EINTR", "a write that was not sent")
        # A program repeats a call after EINTR. On a busy machine, the first write may not have been sent either.
        is_undone = results["SIGINT-sent"] == "EINTR" and (site.there / "SIGINT-sent").read_text() == ""
        check(results["SIGINT-sent"] == "ETIMEDOUT" or is_undone, f"a write that was sent: {results['SIGINT-sent']}")


@limit(90)
def test_a_handled_sighup_or_sigterm_does_not_fail_a_write(env):
    with OutageSite(env, "timeout=600") as site:
        apps = begin_signalled_writes(site, (signal.SIGHUP, signal.SIGTERM), is_handled=True)
        for app in apps.values():
            app.signal(app.number)
        all_wait(apps, 1)
        site.end_outage()
        equal(results_of(apps), dict.fromkeys(apps, 3), "the results")
        equal({name: (site.there / name).read_text() for name in apps}, dict.fromkeys(apps, "new"), "the files")


@limit(90)
def test_sigkill_ends_a_wait_that_has_outlasted_a_handled_signal(env):
    """The kernel reports only the first signal of a call to the mount. systemd sends SIGTERM, and later SIGKILL."""
    with OutageSite(env, "timeout=600") as site:
        apps = begin_signalled_writes(site, (signal.SIGTERM,), is_handled=True)
        for app in apps.values():
            app.signal(signal.SIGTERM)
        all_wait(apps)
        for app in apps.values():
            app.end()
        site.end_outage()


# Administration while a change waits. The cluster's only node is down, and the mount is in the test's network namespace.

def mount_with_files(cluster, *names):
    mount = cluster.mount("here", available(cluster.directory))
    for name in names:
        (mount / name).write_text("old")
    wait_saved(cluster, mount)
    return mount


@limit(60)
def test_df_umount_and_sigterm_do_not_wait_for_a_waiting_change(env):
    with env.cluster(1) as cluster:
        mount = mount_with_files(cluster, "log")
        cluster.kill(1)
        wait_stale(mount)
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
def test_a_change_still_waits_after_a_take_over_and_then_succeeds_once(env):
    with env.cluster(1) as cluster:
        mount, calls = mount_with_files(cluster, "sent", "unsent"), {"sent": Caller()}
        fd = calls["sent"](os.open, mount / "sent", APPEND)
        cluster.pause(1)
        calls["sent"].begin(write_once, fd, b"+new")
        wait_stale(mount)
        calls["unsent"] = Caller().begin(append, mount / "unsent", "+new")
        calls["mkdir"] = Caller().begin(os.mkdir, mount / "d")
        all_wait(calls)
        hand_over(mount)
        all_wait(calls, 1)
        cluster.resume(1)
        equal(results_of(calls), {"sent": 4, "unsent": None, "mkdir": None}, "the results")
        equal([cluster.ctl("get", name).stdout.strip() for name in ("sent", "unsent")], [b"old+new"] * 2, "the files")
        for call in calls.values():
            call.end()


@limit(90)
def test_status_and_doctor_name_a_waiting_program(env):
    with env.cluster(1, name=f"waiting{os.getpid()}") as cluster:
        mount = mount_with_files(cluster)
        cluster.kill(1)
        wait_stale(mount)
        mkdir = Proc("mkdir", ["mkdir", mount / "d"], env.dir / "mkdir.log")
        sentence = re.compile(rf"mkdir \(process {mkdir.pid}\) has waited \d+ s to \w.*")

        def names_mkdir(text):
            check(mkdir.running(), f"mkdir did not wait: {mkdir.said()}")
            return sentence.search(text)

        def doctor():
            return text_of(run([program("raftctl"), "--cluster", cluster.toml, "doctor", "--json", "--timeout", slow(1)], env.dir))

        wait_for(lambda: names_mkdir(status(mount).get("waiting_call", "")), 10, "the line in .raft/status", every=0.1)
        equal(status(mount)["waiting_calls"], "1", "the number of waiting calls")
        wait_for(lambda: names_mkdir(doctor()), 20, "doctor to name mkdir")
        cluster.start(1)
        equal(mkdir.wait(20), 0, f"exit code of mkdir: {mkdir.said()}")
        wait_normal(mount)
        equal((status(mount).get("waiting_calls", "0"), status(mount).get("waiting_call")), ("0", None), "the lines afterwards")
        check("has waited" not in doctor(), "doctor still reports a waiting program")


def test_doctor_does_not_take_a_waiting_change_in_the_top_directory_for_a_hanging_mount(env):
    with env.cluster(1, name=f"top{os.getpid()}") as cluster:
        mount = cluster.mount("a", "hard")
        cluster.pause(1)
        mkdir = Proc("mkdir", ["mkdir", mount / "d"], env.dir / "mkdir.log")
        wait_for(lambda: "request_wait_answer" in open(f"/proc/{mkdir.pid}/wchan").read(), 10, "mkdir to wait")
        report = text_of(run([program("raftctl"), "--cluster", cluster.toml, "doctor", "--timeout", slow(1)], env.dir))
        cluster.resume(1)
        equal(mkdir.wait(20), 0, f"exit code of mkdir: {mkdir.said()}")
        check("kill -KILL" not in report and re.search("top directory waits|has waited", report), report)
