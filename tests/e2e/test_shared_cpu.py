"""A mount answers a stream of cached requests on the caller's processor, with SCHED_IDLE (fuse/shared_cpu.h)."""

import os
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path

from harness import Mount, check, equal, slow, wait_for

ALL_CPUS = os.sched_getaffinity(0)
REQUESTS = 2000  # enough for several attempts to share


@contextmanager
def own_mount(env, shared, inside=()):
    """Yields the mount's process id, and a file in the mount."""
    top, _ = shared.fresh()
    (top / "f").write_text("x")
    mount = Mount(env.dir, "sharing", ["--cluster", shared.cluster.toml], f"subdir={top.name}", inside=inside)
    try:
        yield mount.proc.pid, mount / "f"
        mount.stop()
    finally:
        os.sched_setaffinity(0, ALL_CPUS)
        mount.kill()


def policies_after_requests(pid, path, n=REQUESTS):
    seen = set()
    for _ in range(n):
        os.stat(path)
        seen.add(os.sched_getscheduler(pid))
    return seen


def stat_until_shared(pid, path):
    wait_for(lambda: os.SCHED_IDLE in policies_after_requests(pid, path, 1), 15, "SCHED_IDLE", every=0)


def guard_status(pid):
    return [(task / "status").read_text() for task in Path(f"/proc/{pid}/task").iterdir() if (task / "comm").read_text() == "guard\n"]


def guard_wakeups(pid):
    (status,) = guard_status(pid)
    return status.split("\nvoluntary_ctxt_switches:")[1].split()[0]


def stays_asleep(pid):
    before = guard_wakeups(pid)
    time.sleep(0.05)
    return guard_wakeups(pid) == before


def test_the_mount_gets_its_priority_back(env, shared):
    with own_mount(env, shared) as (pid, path):
        os.setpriority(os.PRIO_PROCESS, pid, 3)
        stat_until_shared(pid, path)
        wait_for(lambda: os.sched_getscheduler(pid) == os.SCHED_OTHER, 5, "the old policy")
        wait_for(lambda: stays_asleep(pid), 5, "a guard that sleeps")
        equal(os.getpriority(os.PRIO_PROCESS, pid), 3, "the nice value")
        equal(os.sched_getaffinity(pid), ALL_CPUS, "the affinity")


def test_reads_of_an_open_file_are_a_streak_too(env, shared):
    with own_mount(env, shared) as (pid, path), open(path, "rb") as f:
        wait_for(lambda: os.pread(f.fileno(), 1, 0) == b"x" and os.sched_getscheduler(pid) == os.SCHED_IDLE, 15, "SCHED_IDLE", every=0)


def test_the_guard_rescues_a_mount_that_cannot_run(env, shared):
    """A caller with a real-time policy keeps the mount from running on their only processor."""
    cpu = min(ALL_CPUS)
    with own_mount(env, shared) as (pid, path):
        stat_until_shared(pid, path)  # starts the guard, which keeps all processors
        for process in 0, pid:
            os.sched_setaffinity(process, {cpu})
        guard = int(guard_status(pid)[0].split("\nPid:")[1].split()[0])
        os.sched_setscheduler(guard, os.SCHED_FIFO, os.sched_param(2))
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        try:
            stat_until_shared(pid, path)
            deadline = time.monotonic() + slow(0.5)  # Linux interrupts a real-time thread only after 0.9 s
            while os.sched_getscheduler(pid) == os.SCHED_IDLE:
                check(time.monotonic() < deadline, "the mount keeps SCHED_IDLE")
        finally:
            os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


def test_the_mount_keeps_what_the_user_has_set(env, shared):
    with own_mount(env, shared) as (pid, path):
        stat_until_shared(pid, path)
        wait_for(lambda: stays_asleep(pid), 5, "the end of the streak")
        os.sched_setscheduler(pid, os.SCHED_BATCH, os.sched_param(0))
        equal(policies_after_requests(pid, path), {os.SCHED_BATCH}, "policies after chrt")
        if len(ALL_CPUS) > 1:
            os.sched_setaffinity(0, {min(ALL_CPUS)})
            os.sched_setaffinity(pid, {max(ALL_CPUS)})
            os.sched_setscheduler(pid, os.SCHED_OTHER, os.sched_param(0))
            equal(policies_after_requests(pid, path), {os.SCHED_OTHER}, "policies with a caller on an excluded processor")
            equal(os.sched_getaffinity(pid), {max(ALL_CPUS)}, "the affinity")


def test_a_mount_that_could_not_get_its_priority_back_keeps_it(env, shared):
    with own_mount(env, shared, ["prlimit", "--nice=0", "setpriv", "--bounding-set=-sys_nice"]) as (pid, path):
        def has_tried():
            policies_after_requests(pid, path, 100)
            return "[timerfd]" in subprocess.run(["ls", "-l", f"/proc/{pid}/fd"], capture_output=True, text=True).stdout
        wait_for(has_tried, 15, "the timer of the guard")
        equal(policies_after_requests(pid, path), {os.SCHED_OTHER}, "policies without CAP_SYS_NICE")
