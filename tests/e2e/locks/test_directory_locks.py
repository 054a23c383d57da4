"""An exclusive flock(2) lock of a directory keeps the holders on other hosts out of that directory."""

import os
import resource
import signal
import subprocess
from contextlib import contextmanager

from caches import stopped_by_signal
from handovers import hand_over, status_of
from harness import check, equal, limit, run, slow, text_of, wait_for
from locker import Locker


@contextmanager
def two_hosts(env, options="timeout=1", more=""):
    """Yields the cluster and two mounts with the directory db. A holder waits for the other host for `timeout`."""
    with env.cluster(1, more=more) as cluster:
        a, b = cluster.mount("a", options), cluster.mount("b", options)
        (a / "db").mkdir()
        yield cluster, a, b


def lock(locker, mount, how="EX NB"):
    equal(locker("open", str(mount / "db"), "dir", os.O_RDONLY), None, "opening the directory")
    equal(locker("flock", how, "dir"), None, "the kernel's lock of the directory")


def create(locker, mount, name):
    return locker("open", str(mount / "db" / name))


@contextmanager
def holder(mount, name="first"):
    """A process that has locked db, and has created a file there, as a database does."""
    with Locker() as locker:
        lock(locker, mount)
        equal(create(locker, mount, name), None, "the holder's first file")
        yield locker


def locks_of(cluster):
    return [line for line in cluster.ctl("lock", "list").stdout.splitlines() if b"flock" in line]


def await_locks(cluster, count):
    wait_for(lambda: len(locks_of(cluster)) == count, 10, f"{count} locks and waiters in the cluster")


def under_flock(mount, script):
    return subprocess.Popen(["flock", mount / "db", "sh", "-ec", script], cwd=mount / "db")


def test_a_second_host_is_refused_before_it_reads_or_changes_anything(env):
    with two_hosts(env) as (cluster, a, b), holder(a) as first, Locker() as second:
        lock(second, b)
        equal(create(second, b, "second"), "ENOLCK", "creating a file")
        equal(second("open", str(b / "db/first"), "f", os.O_RDONLY), "ENOLCK", "opening a file")
        equal(second("unlink", str(b / "db/first")), "ENOLCK", "removing a file")
        check("another host holds that lock" in (b / ".raft/last_error").read_text(), "last_error does not give the reason")
        (b / "db/bystander").write_text("a program without the lock")
        equal(first("write", "x"), 1, "the first holder's write")
        equal(sorted(os.listdir(a / "db")), ["bystander", "first"], "the files")
        equal(second("close", "dir"), None, "closing the directory")
        await_locks(cluster, 1)


def test_the_lock_ends_when_its_holder_closes_unlocks_or_dies(env):
    with two_hosts(env, "timeout=20") as (cluster, a, b):
        for end in (lambda p: p("close", "dir"), lambda p: p("flock", "UN", "dir"), lambda p: p("flock", "SH", "dir"),
                    lambda p: p.signal(signal.SIGKILL)):
            with holder(a) as first, Locker() as second:
                lock(second, b)
                second.begin("open", str(b / "db/second"))
                await_locks(cluster, 2)
                check(not second.has_answer(), "the second host has not waited")
                end(first)
                equal(second.answer(slow(10)), None, "the second host's first file")
            await_locks(cluster, 0)


def test_a_busy_process_is_refused_at_its_first_write(env):
    with two_hosts(env) as (cluster, a, b), holder(a), Locker() as second:
        (b / "other").mkdir()
        for n in range(300):
            equal(second("open", "/dev/null", f"fd{n}"), None, "another descriptor")
        equal(second("open", str(b / "other"), "unlocked", os.O_RDONLY), None, "opening a directory without a lock")
        equal(second("open", str(b / "db/first")), None, "opening a file before the lock")
        equal(second("open", str(b / "other/f"), "g"), None, "a call that makes the mount search in vain")
        lock(second, b)
        equal(second("write", "x"), "ENOLCK", "a write")


def test_the_mount_warns_of_a_lock_that_it_finds_late(env):
    def is_found_late():
        """The search before the lock is in vain, so the mount pauses searching. A busy machine can miss that pause."""
        await_locks(cluster, 0)
        with Locker() as busy:
            for n in range(900):
                equal(busy("open", "/dev/null", f"fd{n}"), None, "another descriptor")
            equal(busy("open", str(a / "db"), "dir", os.O_RDONLY), None, "opening the directory")
            equal((create(busy, a, "f"), busy("write", "x"), busy("flock", "EX", "dir")), (None, 1, None), "a change, and the lock")
            wait_for(lambda: busy("write", "x") == 1 and locks_of(cluster), 20, "the lock in the cluster")
        return "before its lock excluded other hosts" in a.proc.said()

    with two_hosts(env) as (cluster, a, b):
        wait_for(is_found_late, 20, "the warning")


def test_the_mount_warns_of_a_holder_with_too_many_descriptors(env):
    with two_hosts(env) as (cluster, a, b), Locker() as busy:
        resource.prlimit(busy.pid, resource.RLIMIT_NOFILE, (4200, 4200))
        for n in range(4100):
            equal(busy("open", "/dev/null", f"fd{n}"), None, "another descriptor")
        lock(busy, a)
        equal(create(busy, a, "f"), None, "creating a file")
        check("has more than 4096 descriptors" in a.proc.said(), "the mount has not warned")


def test_the_lock_passes_to_the_next_holder_of_the_same_host_without_a_gap(env):
    with two_hosts(env, "timeout=20") as (cluster, a, b), holder(a) as first, Locker() as successor, Locker() as other:
        lock(other, b)
        other.begin("open", str(b / "db/other"))
        await_locks(cluster, 2)
        equal(successor("open", str(a / "db"), "dir", os.O_RDONLY), None, "opening the directory")
        successor.begin("flock", "EX", "dir")
        with stopped_by_signal(a):  # so that the mount sees no moment without a holder
            equal((first("flock", "UN", "dir"), successor.answer()), (None, None), "passing the kernel's lock on")
        equal((first("close", "dir"), create(successor, a, "next")), (None, None), "the first holder's end, and the next one's file")
        check(not other.has_answer(), "the other host has got the lock in between")
        equal((successor("close", "dir"), other.answer()), (None, None), "the other host's turn")


def test_the_lock_lasts_while_any_descriptor_of_it_is_open(env):
    with two_hosts(env) as (cluster, a, b), Locker() as first, Locker() as second:
        first("open", str(a / "db"), "older", os.O_RDONLY)
        lock(first, a)
        equal(create(first, a, "first"), None, "the holder's first file")
        lock(second, b)
        equal(create(second, b, "second"), "ENOLCK", "the second host's first file")
        first("close", "older")
        equal(create(first, a, "more"), None, "the holder's next file")
        equal(create(second, b, "second"), "ENOLCK", "after the holder has closed another descriptor")
        script = 'exec 9<db; flock 9; : >db/shell; exec 8<&0; cat <&8 >/dev/null &'
        first.end()
        second("close", "dir")
        await_locks(cluster, 0)
        with subprocess.Popen(["sh", "-ec", script], cwd=a.path, stdin=subprocess.PIPE) as shell:
            equal(shell.wait(slow(10)), 0, "exit code of the script")
            lock(second, b)
            equal(create(second, b, "second"), "ENOLCK", "while only a child of the holder has the descriptor")
        wait_for(lambda: create(second, b, "second") is None, 10, "the lock to end with the child")


def test_handovers_keep_the_lock_and_the_wait_for_it(env):
    with two_hosts(env, "timeout=20") as (cluster, a, b), holder(a) as first, Locker() as second:
        lock(second, b)
        hand_over(b)
        hand_over(a)
        second.begin("open", str(b / "db/second"))
        await_locks(cluster, 2)
        hand_over(b)
        equal(first("write", "x"), 1, "the first holder's write")
        check(not second.has_answer(), "the second host has not waited")
        first("flock", "UN", "dir")
        equal(second.answer(slow(10)), None, "the second host's first file")
        second("close", "dir")
        await_locks(cluster, 0)


def test_commands_under_flock_take_turns(env):
    with two_hosts(env, "timeout=20") as (_, a, b):
        (a / "db/count").write_text("0\n")
        loop = "for i in $(seq 15); do flock . sh -ec 'read n <count; echo $((n + 1)) >count'; done"
        jobs = [subprocess.Popen(["sh", "-ec", loop], cwd=mount / "db") for mount in (a, b, a, b)]
        equal([job.wait(slow(25)) for job in jobs], [0] * 4, "exit codes")
        equal((a / "db/count").read_text(), "60\n", "the count")


def test_the_children_of_a_holder_are_refused_after_the_timeout(env):
    scripts = ("flock db sh -c 'echo x >db/late'", "flock db sh -c 'cat db/first || exit'", "exec 9<db; flock 9; echo x >db/late",
               "exec 9<db; flock 9; rm db/first || exit")
    with two_hosts(env) as (_, a, b), holder(a):
        for script in scripts:
            done = run(["sh", "-c", script], env.dir, cwd=b.path)
            check(done.returncode != 0 and "No locks available" in text_of(done), f"{script}: {done.returncode}, {text_of(done)}")
        equal(os.listdir(a / "db"), ["first"], "the files")


def test_a_signal_ends_the_wait(env):
    with two_hosts(env, "timeout=60") as (cluster, a, b), holder(a), Locker() as second:
        lock(second, b)
        second.begin("open", str(b / "db/second"))
        await_locks(cluster, 2)
        second.signal(signal.SIGTERM)
        equal(second.popen.wait(slow(5)), -signal.SIGTERM, "how the waiting process ended")
        await_locks(cluster, 1)


def test_shared_locks_and_cleaners_work_on_all_hosts(env):
    with two_hosts(env) as (cluster, a, b):
        with Locker() as one, Locker() as two:
            for locker, mount in (one, a), (two, b):
                lock(locker, mount, "SH")
                equal(create(locker, mount, mount.name), None, "a change under a shared lock")
            equal(locks_of(cluster), [], "locks in the cluster")
        with holder(a), Locker() as cleaner:  # as systemd-tmpfiles does
            lock(cleaner, b)
            equal(cleaner("listing", "dir"), ["a", "b", "first"], "the listing")
            equal(cleaner("unlink", str(b / "db/a")), None, "removing a file")
            equal(create(cleaner, b, "new"), "ENOLCK", "creating a file")


def test_a_holder_removes_and_renames_its_directory(env):
    with two_hosts(env) as (cluster, a, _):
        script = "echo x >f; chmod 700 .; cd ..; mv db moved; rm -r moved"
        equal(under_flock(a, script).wait(slow(10)), 0, "exit code of flock")
        equal(os.listdir(a.path), [], "the files")
        await_locks(cluster, 0)


@limit(60)
def test_a_holder_that_has_lost_its_lock_changes_nothing(env):
    with two_hosts(env, "timeout=20", "\n[client]\nsession_timeout_ms = 1000\n") as (_, a, b), holder(a) as first, Locker() as second:
        lock(second, b)
        a.proc.signal(signal.SIGSTOP)
        try:
            second.begin("open", str(b / "db/second"))
            equal(second.answer(slow(30)), None, "the second host's first file")
        finally:
            a.proc.signal(signal.SIGCONT)
        wait_for(lambda: "has lost its lock" in a.proc.said(), 10, "the mount to learn of the loss")
        equal(first("write", "x"), "ESTALE", "a write to an open file")
        equal(create(first, a, "more"), "ESTALE", "creating a file")
        equal(first("open", str(a / "outside"), "g"), "ESTALE", "creating a file in another directory")
        check('lost its lock of "/db"' in status_of(a, "open_lost_lock"), ".raft/status does not name the directory")
        first("close", "dir")
        second("close", "dir")
        lock(first, a)
        equal(create(first, a, "more"), None, "creating a file under a new lock")


def test_lock_break_fences_the_holder_at_once(env):
    with two_hosts(env) as (cluster, a, _), holder(a) as first:
        cluster.ctl("lock", "break", "db")
        equal([first("write", "x"), create(first, a, "more"), first("open", str(a / "outside"), "g")], ["ESTALE"] * 3, "the changes")


@limit(60)
def test_a_holder_reads_during_an_outage_and_on_a_host_that_only_reads(env):
    with env.cluster(3, start=False) as cluster:
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        cluster.ctl("set", "db/f", "x")
        cluster.certificate("reader", "web")
        reader = cluster.mount("r", f"cert={cluster.tls}/reader-web.pem,key={cluster.tls}/reader-web.key")
        equal(under_flock(reader, "test -s f").wait(slow(10)), 0, "exit code of flock on a reader")
        mounts = cluster.mount("local", "ro,read=local,timeout=3"), cluster.mount("available", "ro,read=available")
        cluster.wait_agreed()
        leader = cluster.wait_leader()
        cluster.kill(*(id for id in cluster.ids if id != leader))  # only the leader surely has all that the mounts have seen
        for mount in mounts:
            equal(under_flock(mount, "test -s f").wait(slow(20)), 0, f"exit code of flock with read={mount.name}")
