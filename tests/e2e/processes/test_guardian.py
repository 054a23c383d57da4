"""The guardian process recovers a mount without the service manager (fuse/start/guardian.h). The tests simulate a systemd that does
nothing. booted_services.py uses the real one."""

import ctypes
import fcntl
import os
import signal
import socket
import time
from contextlib import contextmanager, suppress
from pathlib import Path

from bystanders import CRASH_ERRORS, Container, flag_reader, mounts_at
from handovers import raftfs_of
from harness import FULL, LIBC, Mount, Proc, Skipped, check, detach, equal, errno_of, limit, program, slow, wait_for
from inotify_events import Watch, settle
from lock_checks import is_locked


def state_of(pid):
    """(name, letter of the state), or None."""
    with suppress(OSError):
        name, rest = Path(f"/proc/{pid}/stat").read_text().split("(", 1)[1].rsplit(") ", 1)
        return name, rest[0]


def has_ended(pid):
    state = state_of(pid)
    return state is None or state[1] == "Z"


def children_of(pid):
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def guardian_of(pid):
    return wait_for(lambda: next((c for c in children_of(pid) if state_of(c) == ("raft-standby", "S")), None), 10, "a guardian")


@contextmanager
def service(env, options="", **variables):
    """A mount with the environment of raftfs@.service, and with the file `flag`."""
    with env.cluster(1) as cluster:
        m = Mount(env.dir, "a", ["--cluster", cluster.toml], options, {"RAFTFS_STANDBY": "1", "RAFTFS_SIGTERM_RESTARTS": "1", **variables})
        cluster.ctl("set", "flag", "on")
        yield m
        pid = raftfs_of(m)
        guardian = guardian_of(pid)
        os.kill(pid, signal.SIGINT)
        wait_for(lambda: has_ended(pid) and has_ended(guardian), 10, "a stop to end raftfs and its guardian")
        equal(mounts_at(m.path), 0, "mounts after a stop")


def test_restarts_keep_locks_with_and_without_an_interim_raftfs(env):
    with service(env) as m, open(m / "flag") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        reader = flag_reader(m.path)
        for needs_interim in (False, True):
            guardian = guardian_of(m.proc.pid)
            os.kill(guardian, signal.SIGTERM)  # `systemctl kill` sends it to both
            m.proc.terminate()
            if needs_interim:
                interim = raftfs_of(m)
            m.start()
            equal((raftfs_of(m), is_locked(m / "flag"), mounts_at(m.path)), (m.proc.pid, True, 1), "server, lock and mounts")
        wait_for(lambda: has_ended(interim), 5, "the interim raftfs to end")
        equal((held.read(), reader.finish()), ("on", set()), "the open file, and what the reader has seen")


def test_an_interim_raftfs_follows_a_crash_and_a_hang_while_the_manager_reads_no_message(env):
    name = f"raftfs-e2e-{os.getpid()}"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + name)
        has_room = True
        while has_room:  # a socket's own buffer may be full before the manager's queue is
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as sender:
                has_room = errno_of(sender.sendto, b"FULL=1", "\0" + name) == "ok"
        with service(env, NOTIFY_SOCKET="@" + name, WATCHDOG_USEC=str(int(slow(2) * 1e6))) as m:
            manager.settimeout(slow(10))
            while (message := manager.recv(100)) != b"READY=1":
                status = message
            equal(status, b"STATUS=new mount", "the message before READY=1")

            container = Container(env.dir, m.path)
            readers = [flag_reader(path) for path in (m.path, container.mount, container.cwd)]
            for number in (signal.SIGSTOP, signal.SIGKILL):
                pid = raftfs_of(m)
                guardian_of(pid)
                os.kill(pid, number)
                wait_for(lambda: has_ended(pid), 10, "raftfs to be killed")
            check(raftfs_of(m) != pid, "no interim raftfs serves the mount")
            m.start()
            equal(([r.finish() - CRASH_ERRORS for r in readers], mounts_at(m.path)), ([set()] * 3, 1), "what readers have seen, and mounts")
            equal(m.proc.said().count("died;"), 2, "crashes, which an interim raftfs would otherwise hide")
            container.proc.kill()


def test_a_lost_standby_is_replaced_and_a_pause_of_both_processes_ends_none(env):
    with service(env, WATCHDOG_USEC=str(int(slow(2) * 1e6))) as m:
        os.kill(guardian_of(m.proc.pid), signal.SIGKILL)
        wait_for(lambda: "starting another one" in m.proc.said(), 5, "raftfs to notice")
        guardian = guardian_of(m.proc.pid)
        os.kill(guardian, signal.SIGSTOP)
        wait_for(lambda: has_ended(guardian), 10, "raftfs to kill its stopped guardian")
        with (m / "flag").open() as held:
            both = (m.proc.pid, guardian_of(m.proc.pid))
            for number, seconds in (signal.SIGSTOP, slow(2) + 2), (signal.SIGCONT, 1):
                for pid in both:
                    os.kill(pid, number)
                time.sleep(seconds)
            equal((held.read(), has_ended(m.proc.pid)), ("on", False), "the open file, and whether raftfs has ended")


def test_calls_fail_if_a_thread_of_a_killed_raftfs_does_not_end(env):
    """A tracer holds the thread here. In real life it waits for a page that raftfs was to read."""
    seize, resume, trace_exit, wait_all = 0x4206, 7, 0x40, 0x40000000
    with service(env, f"ro,read=available,saved={env.dir}/data-saved", WATCHDOG_USEC=str(int(slow(2) * 1e6))) as m:
        pid = m.proc.pid
        guardian = guardian_of(pid)
        thread = wait_for(lambda: next((int(t) for t in os.listdir(f"/proc/{pid}/task") if int(t) != pid), None), 10, "a second thread")
        if LIBC.ptrace(seize, thread, None, ctypes.c_void_p(trace_exit)) != 0:
            raise Skipped("ptrace(2) is not permitted")
        os.kill(pid, signal.SIGKILL)
        try:
            wait_for(lambda: has_ended(guardian), 10, "the guardian to give up")
            equal((errno_of(os.listdir, m.path), mounts_at(m.path)), ("ENOTCONN", 1), "a call, and the mounts")
        finally:
            while os.WIFSTOPPED(os.waitpid(thread, wait_all)[1]):
                LIBC.ptrace(resume, thread, None, None)
        m.proc.wait(10)
        m.start()


def test_a_reload_replaces_the_standby_and_keeps_the_watchdog(env):
    with service(env, WATCHDOG_USEC=str(int(slow(2) * 1e6))) as m:
        guardian = guardian_of(m.proc.pid)
        reload = Proc("reload", [program("raftfs"), m.path, "--take-over", *m.args[1:]], env.dir / "reload.log", {"RAFTFS_STANDBY": "1"})
        equal((reload.wait(20), m.proc.wait(10), has_ended(guardian)), (0, 0, True), "exit codes, and whether the old guardian has ended")
        pid = raftfs_of(m)
        os.kill(pid, signal.SIGSTOP)
        wait_for(lambda: has_ended(pid), 10, "raftfs to be killed")
        check(raftfs_of(m) != pid, "no interim raftfs serves the mount")


def test_the_notifier_dies_with_raftfs(env):
    with service(env, "notify") as m:
        notifier = wait_for(lambda: next((c for c in children_of(m.proc.pid) if b"notif" in Path(f"/proc/{c}/cmdline").read_bytes()[:20]
                                          and state_of(c)[1] == "S"), None), 10, "the notifier")
        os.kill(notifier, signal.SIGSTOP)
        m.proc.kill()
        wait_for(lambda: has_ended(notifier), 5, "the notifier to be killed")
        m.start()


@limit(60)
def test_watchers_learn_of_the_changes_during_a_crash(env):
    with env.cluster(1) as cluster:
        m = Mount(env.dir, "a", ["--cluster", cluster.toml], "notify", {"RAFTFS_STANDBY": "1"})
        with Watch(m.path) as watch:
            cluster.ctl("set", "before", "x")
            settle(cluster, m)
            m.proc.signal(signal.SIGSTOP)
            cluster.ctl("set", "meanwhile", "x")
            m.proc.kill()
            m.start()
            wait_for(lambda: {("CREATE", "meanwhile"), ("CLOSE_WRITE", "meanwhile")} <= set(watch.read()), 10, "the events")


def test_an_interim_raftfs_never_mounts(env):
    with service(env) as m:
        guardian = guardian_of(m.proc.pid)
        m.proc.signal(signal.SIGSTOP)
        detach(m.path)
        m.proc.kill()
        wait_for(lambda: has_ended(guardian), 10, "the interim raftfs to end")
        equal(mounts_at(m.path), 0, "mounts")
        m.start()


@limit(90)
def test_an_interim_raftfs_gives_up(env):
    if not FULL:
        raise Skipped("it waits for 30 s; set E2E_FULL=1")
    with service(env) as m:
        m.proc.kill()
        check(raftfs_of(m) != m.proc.pid, "no interim raftfs serves the mount")
        wait_for(lambda: errno_of(os.listdir, m.path) == "ENOTCONN", 40, "calls to fail", every=0.2)
        m.start()
