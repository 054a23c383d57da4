"""The directory never goes away: not in an upgrade, a restart or a crash. scripts/test-deb-hosts.sh tests the same with systemd."""

import fcntl
import os
import signal
import socket
from contextlib import contextmanager

import harness
from bystanders import CRASH_ERRORS, Container, Loop, flag_reader, install, mounts_at
from handovers import raftfs_of
from harness import FULL, check, detach, equal, errno_of, limit, program, run, wait_for
from lock_checks import is_locked
from managed import ManagedCluster
from releases import programs_in


@contextmanager
def installed_cluster(env):
    """A ManagedCluster that runs copies of the programs, so that the test can replace them."""
    install(harness.BIN, env.dir / "bin")
    with programs_in(env.dir / "bin"), ManagedCluster(env.dir, quick_end=True) as cluster:
        yield cluster


@contextmanager
def raftfs_replaced_by(script):
    """Install a shell script as raftfs. $REAL is the real program."""
    path = harness.BIN / "raftfs"
    real = path.rename(path.with_suffix(".real"))
    path.write_text(f"#!/bin/sh\nREAL={real}\n{script}\n")
    path.chmod(0o755)
    try:
        yield
    finally:
        real.rename(path)


def signal_raftfs(host, number):
    """Returns when another raftfs serves the mount."""
    pid, said = raftfs_of(host), len(host.said())
    os.kill(pid, number)
    wait_for(lambda: "is mounted at" in host.said()[said:], 30, "the next raftfs")
    check(raftfs_of(host) != pid, "the old raftfs still serves the mount")


def test_upgrade_stops_nothing_for_a_program_that_cannot_start(env):
    def check_refused(path, contents, words, *options):
        real = path.rename(path.with_suffix(".real"))
        path.write_bytes(contents)
        path.chmod(0o755)
        said = a.ctl("upgrade", *options, code=1)
        real.rename(path)
        check("nothing was changed" in said and words in said, said)
        equal(a.processes(), before, "the processes")

    with installed_cluster(env) as cluster:
        a = cluster.host("a").init()
        before, raftd = a.processes(), harness.BIN / "raftd"
        check_refused(raftd, raftd.read_bytes()[:300000], "raftd cannot start")
        check_refused(raftd, b"", "raftd cannot start", "--force")
        check_refused(harness.BIN / "raftfs", b"#!/bin/sh\n", "raftfs cannot start", "--force")
        check_refused(a.toml, a.toml.read_bytes() + b"[broken", "cluster.toml")
        pinned = a.toml.read_bytes().replace(b"[cluster]\n", b"[cluster]\nprotocol_version_max = 9\n")
        check_refused(a.toml, pinned, "has protocol_version_max = 9")
        check_refused(a.toml, pinned, "has protocol_version_max = 9", "--force")


@limit(120)
def test_programs_notice_nothing_of_upgrades_and_restarts(env):
    with installed_cluster(env) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        (a / "flag").write_text("on")
        container = Container(env.dir, a.mount)
        with open(a / "lock", "w") as lock, open(a / "owned", "w") as owned, open(a / "lines", "ab", buffering=0) as lines:
            fcntl.flock(lock, fcntl.LOCK_EX)
            os.setxattr(owned.fileno(), "user.raft.owner", b"open")
            loops = {"cat": flag_reader(a.mount), "bind mount": flag_reader(container.mount), "cwd": flag_reader(container.cwd),
                     "open file": Loop(lambda: lines.write(b"x")),
                     "other host": Loop(lambda: check(is_locked(b / "lock") and (b / "owned").exists(), "lock or owned file is lost"))}

            for leader in (a, b):
                a.ctl("transfer", leader.id)
                before = a.processes()
                check("handed" in a.ctl("upgrade"), "upgrade does not report a handover")
                equal({name for name, pid in a.processes().items() if pid != before.get(name)}, {"raftd", "raftfs"}, "new processes")
            signal_raftfs(a, signal.SIGUSR1)  # as in `systemctl restart`

            before = a.processes()
            for script, words in [("echo no library; exit 127", "nothing was changed"),
                                  ('case "$*" in *--check*|--version) exec $REAL "$@";; esac; kill -KILL $$', "the old raftfs continues")]:
                with raftfs_replaced_by(script):
                    said = a.ctl("upgrade", code=1)
                check(words in said, f"a failed upgrade does not say '{words}': {said}")
            said = run([program("raftfs"), a.mount, "--take-over"], env.dir)
            check(said.returncode == 5 and b"raftctl upgrade" in said.stderr, f"a raftfs has left its supervisor: {said}")
            equal(a.processes(), before, "processes after the failures")

            equal({name: loop.finish() for name, loop in loops.items()}, dict.fromkeys(loops, set()), "what programs have noticed")
            equal((b / "lines").stat().st_size, loops["open file"].results["ok"], "bytes in the file")
            env.note(f"longest pause: {max(loop.longest for loop in loops.values()):.2f} s")
        wait_for(lambda: not is_locked(b / "lock") and not (b / "owned").exists(), 5, "close(2) to end the lock and the owned file")
        container.proc.kill()


@limit(120)
def test_after_a_crash_calls_wait_or_fail_and_the_directory_never_looks_empty(env):
    with installed_cluster(env) as cluster:
        a, = cluster.grow("a")
        a.wait_said("is mounted at")
        (a / "flag").write_text("on")
        container = Container(env.dir, a.mount)
        reader, inside = flag_reader(a.mount), [flag_reader(container.mount), flag_reader(container.cwd)]

        # The next raftfs resumes the connection. A request that the dead one had read fails.
        with open(a / "flag") as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            waiter = harness.Proc("flock", ["flock", a / "flag", "true"], env.dir / "flock.log")
            wait_for(lambda: "waiting" in a.ctl("lock", "list"), 10, "flock to wait")
            signal_raftfs(a, signal.SIGKILL)
            check(waiter.wait(10) != 0, "flock has got a lock that is held")
            equal(errno_of(os.read, held.fileno(), 1), "ENOTCONN", "a read through a file whose lock is lost")
        if FULL:
            signal_raftfs(a, signal.SIGSTOP)  # the watchdog
        equal((mounts_at(a.mount), [loop.finish() - CRASH_ERRORS for loop in inside]), (1, [set(), set()]), "mounts, and container")
        container.proc.kill()

        # A raftfs that cannot start lets calls fail. A later one covers the dead mount.
        with raftfs_replaced_by("exit 1"):
            os.kill(raftfs_of(a), signal.SIGKILL)
            wait_for(lambda: errno_of(os.stat, a.mount) == "ENOTCONN", 10, "calls to fail")
        wait_for(lambda: a.said().count("is mounted at") == 3 + FULL, 20, "a new mount")
        reader.wait_success()

        # A mount that cannot hand over is mounted again, but not while it has locks.
        with raftfs_replaced_by('exec $REAL "$@" -o noexec'):
            held, pid = os.open(a / "job", os.O_RDONLY | os.O_CREAT), raftfs_of(a)
            fcntl.flock(held, fcntl.LOCK_EX)
            said = a.ctl("upgrade", "--timeout", "2", code=1)
            check(f"{a / 'job'}, locked by process {os.getpid()} (" in said, f"upgrade does not name the lock: {said}")
            equal(raftfs_of(a), pid, "raftfs after the refusal")
            a.ctl("upgrade", "--force")
            check(os.statvfs(a.mount).f_flag & os.ST_NOEXEC, "the new option has no effect")
        equal((reader.finish() - CRASH_ERRORS, mounts_at(a.mount)), (set(), 2), "what the reader has seen, and the mounts")
        a.stop()


def test_a_mount_by_hand_covers_a_dead_one(env):
    with env.cluster(1) as cluster:
        m = cluster.mount("a")
        (m / "flag").write_text("on")
        reader = flag_reader(m.path)
        for _ in range(3):
            m.proc.kill()
            failed = run([program("raftfs"), m.path, "--cluster", cluster.toml, "-o", "subdir=missing"], env.dir)
            equal((failed.returncode, errno_of(os.listdir, m.path)), (32, "ENOTCONN"), "a mount that fails, and the directory")
            m.start()
            reader.wait_success()
            equal(mounts_at(m.path), 2, "mounts")
        equal(reader.finish() - CRASH_ERRORS, set(), "what the reader has seen")
        detach(m.path)
        equal((m.proc.wait(10), mounts_at(m.path)), (0, 0), "exit code and mounts after umount")


def test_a_reload_hands_the_mount_to_an_orphan_that_keeps_the_journal(env):
    """systemd adopts that process. ExecReload= runs without -f."""
    with env.cluster(1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        m = cluster.mount("a")
        name = f"raftfs-e2e-{os.getpid()}"  # abstract, because the test's path is too long for a socket
        manager.bind("\0" + name)
        reload = harness.Proc("reload", [program("raftfs"), m.path, "--take-over", "--log-level", "info"], env.dir / "reload.log",
                              {"NOTIFY_SOCKET": "@" + name, "FDSTORE": "2"})
        equal((reload.wait(20), m.proc.wait(10)), (0, 0), "exit codes of the command and of the old raftfs")
        os.kill(raftfs_of(m), signal.SIGINT)
        wait_for(lambda: "received SIGINT" in reload.said() and mounts_at(m.path) == 0, 10, "the new raftfs to log its end, and to unmount")
