"""Handovers between today's raftfs and that of the last release, and the refusal of older ones."""

import fcntl
import os
import signal
import subprocess

import harness
from bystanders import mounts_at
from doctor import Doctor
from handover_scenarios import move_without_a_quorum, outlast_two_handovers
from handovers import hand_over, raftfs_of, status_of, take_over
from harness import Mount, check, equal, limit, text_of, wait_for
from lock_checks import try_flock, try_lockf
from managed import ManagedCluster
from releases import LAST_RELEASE, RELEASES, number_of_today, programs_in, programs_of, release
from upgrading import TODAY, installed_on, programs_on, switch_host

LAST, OLDER = LAST_RELEASE, RELEASES[-2]
NOT_TAKEN = 5


def version_of(m):
    return (m / ".raft/version").read_text().strip()


@limit(90)
def test_a_mount_is_upgraded_and_rolled_back_with_open_files_and_locks(env):
    last, today = programs_of(LAST), harness.BIN
    with programs_in(last), env.cluster(1) as c:
        a, b = c.mount("a", "allow_other"), c.mount("b")
        session = status_of(a, "session")
        with open(a / "whole", "wb", buffering=0) as whole, open(a / "range", "wb", buffering=0) as part:
            fcntl.flock(whole, fcntl.LOCK_EX)
            fcntl.lockf(part, fcntl.LOCK_EX, 10, 5)
            for programs, version in [(today, number_of_today()), (last, LAST)] * 2:
                with programs_in(programs):
                    hand_over(a)
                equal((version_of(a), status_of(a, "session")), (version, session), "the release and the session")
                equal((try_flock(b / "whole"), try_lockf(b / "range")), ("EAGAIN", "EAGAIN"), "taking the held locks")
                whole.write(b"x")
            fcntl.lockf(part, fcntl.LOCK_UN, 10, 5)
            equal(try_lockf(b / "range"), "ok", "taking the released range")
        equal((b / "whole").read_text(), "xxxx", "the file")


@limit(90)
def test_a_restart_changes_the_release_and_keeps_a_lock(env):
    last, today = programs_of(LAST), harness.BIN
    with programs_in(last), env.cluster(1) as c:
        m = Mount(env.dir, "a", ["--cluster", c.toml], env={"RAFTFS_STANDBY": "1"})
        with open(m / "file", "wb", buffering=0) as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            for programs, version in (today, number_of_today()), (last, LAST):
                m.proc.signal(signal.SIGUSR1)
                equal(m.proc.wait(10), 0, "exit code of the old process")
                with programs_in(programs):
                    m.start()
                wait_for(lambda: raftfs_of(m) == m.proc.pid, 20, "the new raftfs to serve, and not an interim one")
                equal((f.write(b"x"), try_flock(m / "file"), version_of(m)), (1, "EAGAIN", version), "a write, the lock and the release")
        m.proc.signal(signal.SIGINT)
        equal(m.proc.wait(10), 0, "exit code of the last process")


@limit(90)
def test_all_kinds_of_open_files_outlast_a_rollback(env):
    today = programs_in(harness.BIN)
    with release(LAST):
        outlast_two_handovers(env, today)


@limit(90)
def test_a_rollback_needs_no_quorum(env):
    today = programs_in(harness.BIN)
    with release(LAST):
        move_without_a_quorum(env, today)


@limit(90)
def test_an_upgrade_needs_no_quorum_if_the_kernel_checks_modes(env):
    """The new process reads .raft/version, for which the kernel asks for the attributes of the root."""
    with env.cluster(1) as c:
        with release(LAST):
            m = c.mount("a", "allow_other,default_permissions,timeout=600")
        c.pause(1)
        hand_over(m)
        c.resume(1)
        equal(version_of(m), number_of_today(), "the release")


@limit(180)
def test_a_host_of_the_last_release_gets_the_new_default_without_unmounting(env):
    with ManagedCluster(env.dir) as cluster:
        a, web, site = cluster.host("a"), cluster.host("web"), env.dir / "site"
        with release(LAST):
            a.init()
            a.ctl("set", "key", "old")
            invitation = a.invite("--role", "client")
        with installed_on(web, programs_of(LAST)):
            web.join(invitation, "--mount-only")
        wait_for((web.data / "saved/copy").exists, 15, "the saved copy of the last release")
        before = status_of(web, "session"), mounts_at(web.mount)
        with open(web / "held", "wb", buffering=0) as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            said = switch_host(web, TODAY)
            equal((held.write(b"x"), try_flock(a / "held")), (1, "EAGAIN"), "a write, and the lock")
        equal((status_of(web, "session"), mounts_at(web.mount)), before, "the session and the mounts")
        for words in "the default has changed", "raftctl mount add PATH -o ro,read=available", "deleted the saved copy":
            check(words in said, f"upgrade does not print '{words}': {said}")
        equal((status_of(web, "reads"), (web.data / "saved").exists()), ("linearizable", False), "the read mode, and the saved copy")

        a.stop()
        reader = subprocess.Popen(["cat", web / "key"], stdout=subprocess.PIPE)
        try:
            wait_for(lambda: "cat" in (web / ".raft/status").read_text().partition("waiting_call:")[2], 30, "the read to wait")
            a.start()
            equal(reader.communicate(timeout=30)[0], b"old", "what the program reads after the outage")
        finally:
            reader.kill()
            reader.wait()

        doctor = Doctor(env, web.toml)
        doctor.finds("warning mount: .* ignores its stored option read=available.* -> # restart .*--foreground")
        check("Restart it first" in web.ctl("mount", "add", site, code=1), "mount add does not name the old raftctl")
        web.stop()
        with programs_in(programs_on(web)):
            web.start()
        web.ctl("mount", "add", site, "-o", "ro,read=available")
        equal((site / "key").read_text(), "old", "a read in the new mount")
        check("ignores" not in doctor.healthy(), "doctor still warns of the option")


@limit(90)
def test_a_restart_with_the_new_release_deletes_the_old_saved_copy(env):
    """That is how a container is upgraded."""
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        with release(LAST):
            a = cluster.host("a").init()
            web = cluster.host("web").join(a.invite("--role", "client"), "--mount-only")
        wait_for((web.data / "saved/copy").exists, 15, "the saved copy of the last release")
        web.stop()
        web.start()
        equal((status_of(web, "reads"), (web.data / "saved").exists()), ("linearizable", False), "the read mode, and the saved copy")


def renumbered(env):
    """A folder with the last release's raftfs, which calls itself OLDER. The offers of the two releases are the same."""
    path = env.dir / "renumbered/raftfs"
    path.parent.mkdir()
    path.write_bytes((programs_of(LAST) / "raftfs").read_bytes().replace(f"{LAST}\0".encode(), f"{OLDER}\0".encode()))
    path.chmod(0o755)
    return path.parent


def test_an_older_mount_is_refused_by_name_and_keeps_running(env):
    with env.cluster(1) as c:
        with programs_in(renumbered(env)):
            m = Mount(env.dir, "older", ["--cluster", c.toml])
        with open(m / "file", "wb", buffering=0) as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            for options in [], ["--check"]:
                done = take_over(m, *options)
                equal(done.returncode, NOT_TAKEN, f"exit code with {options}: {text_of(done)}")
                for words in f"belongs to raftfs {OLDER},", f"Upgrade it to {LAST} first, or unmount", "nothing has changed":
                    check(words in text_of(done), f"the refusal lacks '{words}': {text_of(done)}")
            equal((f.write(b"x"), try_flock(m / "file"), version_of(m)), (1, "EAGAIN", OLDER), "a write, the lock and the release")
        check("handover" not in m.proc.said(), f"the old process has begun a handover: {m.proc.said()}")
        m.stop()


def contents_of(root):
    return {str(path.relative_to(root)): (path.read_text(), os.getxattr(path, "user.kind")) for path in root.glob("*/*")}


@limit(60)
def test_mounts_of_both_releases_walk_the_present_and_the_past_on_nodes_of_both(env):
    """Walks prefetch, and a node refuses a request with a field that it does not know."""
    last, today, source = programs_of(LAST), harness.BIN, env.dir / "source"
    for i in range(120):
        path = source / f"dir-{i // 4}" / f"file-{i}"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(str(i))
        os.setxattr(path, "user.kind", b"%d" % i)
    subprocess.run(["tar", "--xattrs", "-cf", env.dir / "tree.tar", "-C", source, "."], check=True)

    def walk_on_new_mounts(c, nodes):
        for programs, name in (today, "today"), (last, "last"):
            with programs_in(programs):
                m = c.mount(f"{name}-on-{nodes}")
            for tree in "tree", ".raft/history/before/tree":
                subprocess.run(["find", m / tree, "-name", "none"], check=True)
                equal(contents_of(m / tree), contents_of(source), f"{tree} in the mount {name}, with the nodes {nodes}")
            equal(status_of(m, "reconnects"), "0", f"the reconnects of the mount {name}, with the nodes {nodes}")

    with programs_in(last), env.cluster(1) as c:
        with programs_in(today):
            c.ctl("import", env.dir / "tree.tar", "tree")
            c.ctl("snapshot", "create", "before")
        walk_on_new_mounts(c, "last")
        c.stop(1)
        with programs_in(today):
            c.start(1)
            c.wait_ready()
        walk_on_new_mounts(c, "today")
