"""A flock(2) lock that stays with a mount has one holder, even if this mount does not answer (docs/internals/leases.md, rule 13)."""

import signal
from contextlib import contextmanager

from caches import freeze, stopped_by_signal, wait_cached
from harness import check, equal, limit, slow, wait_for
from hosts import HostCluster
from locker import Locker

LONG_SESSIONS = "[client]\nsession_timeout_ms = 600000\n"


@contextmanager
def process_with(path):
    with Locker() as process:
        equal(process("open", str(path)), None, "open")
        yield process


def let_lock_stay(mount, process):
    def lock_and_unlock():
        equal((process("flock", "EX"), process("flock", "UN")), (None, None), "lock and unlock")
    wait_cached(mount, lock_and_unlock)


@contextmanager
def lock_without_claim(cluster, mount, process):
    """Take the lock while the only node is paused, so that its log lacks the claim. Freeze the mount, and restart the node."""
    def took_lock():
        let_lock_stay(mount, process)
        cluster.pause(1)
        process.begin("flock", "EX")
        is_local = process.has_answer(slow(2))
        if not is_local:  # on a slow machine, the lease has ended first
            cluster.resume(1)
        equal(process.answer(), None, "the lock")
        return is_local
    wait_for(took_lock, 30, "the mount to give out the lock by itself")
    freeze(mount)
    try:
        cluster.kill(1)
        cluster.start()
        yield
    finally:
        mount.proc.signal(signal.SIGCONT)


def hand_over(holder, waiter):
    equal(holder("write", "still mine"), 10, "a write of the holder")
    check(not waiter.has_answer(), "the second process has got a lock that is held")
    equal(holder("flock", "UN"), None, "unlock")
    equal(waiter.answer(), None, "the lock after its release")
    equal(waiter("read"), "still mine", "what the first holder wrote")


@limit(90)
def test_a_new_leader_keeps_a_lock_for_a_silent_mount_that_has_not_claimed_it(env):
    with env.cluster(n=1, more=LONG_SESSIONS) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        with process_with(a / "lock") as holder, process_with(b / "lock") as waiter, process_with(b / "other") as other:
            let_lock_stay(b, other)
            with lock_without_claim(cluster, a, holder):
                equal(other("flock", "EX NB"), None, "a lock that the silent mount has never used")
                equal(waiter("flock", "EX NB"), "EAGAIN", "the lock that a process on the silent mount holds")
                waiter.begin("flock", "EX")
                wait_for(lambda: b"waiting" in cluster.ctl("lock", "list").stdout, 10, "the request to enter the queue")
            hand_over(holder, waiter)


@limit(90)
def test_a_mount_ends_its_reservation_through_a_follower(env):
    with HostCluster(env.dir / "cluster", more=LONG_SESSIONS) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b", host="control")
        with process_with(a / "lock") as keeper, process_with(b / "lock") as waiter:
            let_lock_stay(a, keeper)
            with stopped_by_signal(a):
                equal(waiter("flock", "EX NB"), "EAGAIN", "a lock that the frozen mount may have given out")
                cluster.hosts.cut("client", cluster.wait_leader())
            waiter.begin("flock", "EX")
            equal(waiter.answer(slow(20)), None, "the lock, after its mount has reported that no process holds it")
            cluster.hosts.heal()


@limit(90)
def test_the_lock_of_a_dead_mount_ends_with_lock_break_or_with_its_session(env):
    with env.cluster(n=1, more=f"[client]\nsession_timeout_ms = {int(slow(5) * 1000)}\n") as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        with process_with(a / "one") as one, process_with(a / "two") as two, process_with(b / "two") as waiter:
            let_lock_stay(a, one)
            let_lock_stay(a, two)
            (a / "heard").write_bytes(b"the timeout of the session begins again")
            a.kill()
            waiter.begin("flock", "EX")
            equal(cluster.ctl("lock", "break", "one").stdout, b"1 locks removed\n", "what lock break prints")
            with process_with(b / "one") as other:
                equal(other("flock", "EX NB"), None, "the broken lock")
            equal(waiter.answer(slow(20)), None, "the other lock, after the end of the session")
