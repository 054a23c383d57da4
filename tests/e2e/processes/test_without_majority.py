"""A mount starts, restarts and ends without a majority, and its directory is never empty by mistake. booted_services.py has a real boot."""

import os
import signal
import socket
import time
from contextlib import contextmanager

from callers import Caller, all_wait, results_of
from handovers import hand_over, status_of
from harness import Mount, check, equal, errno_of, is_mounted, limit, program, run, slow, text_of, wait_for
from managed import ManagedCluster

SERVICE = {"RAFTFS_STANDBY": "1", "RAFTFS_SIGTERM_RESTARTS": "1"}


def read_text(path):
    return path.read_text()


def start_service(env, cluster, name, options="", **variables):
    """Returns as soon as something is mounted, which is before the service is ready."""
    m = Mount(env.dir, name, ["--cluster", cluster.toml], options, {**SERVICE, **variables}, wait=False)
    wait_for(lambda: is_mounted(m.path), 10, f"mount {name}")
    return m


def stop_service(m):
    m.proc.signal(signal.SIGINT)
    equal((m.proc.wait(5), is_mounted(m.path)), (0, False), f"the exit code of service {m.name}, and whether it is mounted")


def mount_from_fstab(env, cluster, options):
    path = env.dir / "mnt-fstab"
    path.mkdir(exist_ok=True)
    return path, run([program("mount.raftfs"), cluster.toml, path, "-o", options], env.dir)


def unmount(env, path):
    equal(run(["umount", path], env.dir, 5).returncode, 0, f"exit code of umount {path}")


@contextmanager
def service_manager():
    """Yields the value for $NOTIFY_SOCKET, and a function that says whether READY=1 has arrived since its last call."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as manager:
        manager.bind(f"\0raftfs-e2e-{os.getpid()}")

        def is_ready():
            messages = []
            while errno_of(lambda: messages.append(manager.recv(100))) == "ok":
                pass
            return b"READY=1" in messages
        yield f"@raftfs-e2e-{os.getpid()}", is_ready


@limit(90)
def test_the_service_and_fstab_mount_without_a_majority_and_calls_wait(env):
    with env.cluster(1) as cluster, service_manager() as (address, is_ready):
        cluster.ctl("set", "d/flag", "old")
        cluster.ctl("snapshot", "create", "before")
        cluster.ctl("set", "d/flag", "new")
        cluster.kill(1)
        whole = start_service(env, cluster, "whole", "allow_other", NOTIFY_SOCKET=address)
        subtree, past = start_service(env, cluster, "subtree", "subdir=d"), start_service(env, cluster, "past", "at=before")
        both = start_service(env, cluster, "both", "allow_other,at=before,subdir=d")
        fstab, done = mount_from_fstab(env, cluster, "allow_other,subdir=d,timeout=0.5,hard")
        check(done.returncode == 0 and "wait for one" in text_of(done), f"mount.raftfs exits with {done.returncode}: {text_of(done)}")
        files = [whole / "d/flag", subtree / "flag", fstab / "flag", past / "d/flag", both / "flag"]
        calls = {file: Caller().begin(read_text, file) for file in files}
        listing = Caller().begin(os.listdir, whole.path)
        all_wait({**calls, "a listing": listing}, 1.5)
        equal((is_ready(), status_of(whole, "connected")), (False, "no"), "whether the service is ready, and connected")
        for m in subtree, both:  # the successors must still find the directory and the point
            hand_over(m)
        all_wait(calls)

        cluster.start(1)
        equal(list(results_of(calls).values()), ["new", "new", "new", "old", "old"], "what the waiting programs have read")
        equal(listing.result("the listing"), ["d"], "the listing")
        wait_for(is_ready, 10, "the service to be ready")
        for m in whole, subtree, past, both:
            stop_service(m)
        unmount(env, fstab)


@limit(60)
def test_the_service_stays_mounted_without_its_directory_or_point(env):
    with env.cluster(1) as cluster:
        for options in "subdir=d", "at=missing":
            path, done = mount_from_fstab(env, cluster, options)
            equal((done.returncode, is_mounted(path)), (32, False), f"mount.raftfs -o {options}, which printed {text_of(done)}")
        mounts = [start_service(env, cluster, name, options) for name, options in (
            ("subtree", "subdir=d"), ("copy", f"subdir=d,ro,read=available,saved={env.dir}/data-saved"), ("past", "at=missing"))]
        for m in mounts:
            m.wait_answer()
            check("cannot mount" in m.proc.said(), f"the log of {m.name} lacks the reason: {m.proc.said()}")
            equal(Caller()(os.listdir, m.path), "EIO", f"a listing of {m.name}")
            equal(status_of(m, "pid"), str(m.proc.pid), f"the process of {m.name}")
        cluster.ctl("set", "d/flag", "on")
        for m in mounts[:2]:
            wait_for(lambda: errno_of(read_text, m / "flag") == "ok", 10, f"the new directory in {m.name}")
        for m in mounts:
            stop_service(m)


@limit(60)
def test_a_host_that_the_nodes_refuse_mounts_from_fstab_but_not_by_hand(env):
    with env.cluster(1) as cluster:
        cluster.toml = env.dir / "other.toml"
        cluster.toml.write_text((cluster.directory / "cluster.toml").read_text().replace(f'"{cluster.name}"', '"other"', 1))
        path, done = mount_from_fstab(env, cluster, "allow_other")
        check(done.returncode == 0 and "the mount stays" in text_of(done), f"mount.raftfs exits with {done.returncode}: {text_of(done)}")
        equal([Caller()(os.listdir, path), Caller()(os.stat, path / "flag")], ["EACCES"] * 2, "a listing and a lookup")
        unmount(env, path)
        done = run([program("raftfs"), path, "--cluster", cluster.toml], env.dir)
        equal((done.returncode, is_mounted(path)), (4, False), f"raftfs by hand, which printed {text_of(done)}")


@limit(90)
def test_a_revoked_host_mounts_after_a_restart_and_refuses_each_call(env):
    with ManagedCluster(env.dir, namespaces=["a", "web"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        web = cluster.host("web").join(a.invite(), "--mount-only")
        a.ctl("set", "d/flag", "on")
        web.ctl("mount", "add", env.dir / "mnt-copy", "-o", "ro,read=available,subdir=d")
        a.ctl("cert", "revoke", "web")
        web.wait_said("now fail with EACCES")
        web.stop()
        web.launch()
        for path in web.mount, env.dir / "mnt-copy":
            web.wait_said(f"is mounted at {path}")
            equal([Caller()(os.listdir, path), Caller()(os.stat, path / "flag")], ["EACCES"] * 2, f"a listing and a lookup in {path}")
            check("revoked" in (path / ".raft/status").read_text(), f"the status of {path} lacks the reason")
        web.stop()


@limit(90)
def test_the_status_is_readable_while_a_change_locks_the_top_directory(env):
    """Without default_permissions, mkdir(2) waits under the kernel's lock."""
    def count_lookups(m):
        return sum(log.read_text().count("opcode: LOOKUP") for log in m.directory.glob(f"mnt-{m.name}*.log"))

    with env.cluster(1) as cluster:
        mounts = {name: cluster.mount(name, "debug") for name in ("new", "evicted", "moved")}
        for m in mounts["evicted"], mounts["moved"]:  # a remount evicts all unused names, as memory pressure does
            equal(run(["mount", "-i", "-o", "remount,nosuid,nodev", m.path], env.dir).returncode, 0, "exit code of the remount")
        hand_over(mounts["moved"])
        for m in mounts["evicted"], mounts["moved"]:
            wait_for(lambda: count_lookups(m) >= 4, 10, f"mount {m.name} to look up .raft and its status again")
        cluster.kill(1)
        changes = {name: Caller().begin(os.mkdir, m / name) for name, m in mounts.items()}
        all_wait(changes)
        for name, m in mounts.items():
            reader = Caller()
            wait_for(lambda: "waiting_calls: 1" in reader(read_text, m / ".raft/status"), 10, f"the waiting call in the status of {name}")
        cluster.start(1)
        equal(set(results_of(changes).values()), {None}, "the results of the changes")


@limit(90)
def test_a_restart_and_a_handover_keep_programs_waiting_and_a_stop_ends_their_wait(env):
    def takes_no_time(what, action):
        begin = time.monotonic()
        result = action()
        check(time.monotonic() - begin < slow(5), f"{what} took {time.monotonic() - begin:.1f} s")
        return result

    def restart(m):
        m.proc.terminate()
        m.start()

    def begin_calls(m):
        return {"a read": Caller().begin(read_text, m / "flag"), "a lookup": Caller().begin(os.path.exists, m / "d/new"),
                "a change": Caller().begin(os.mkdir, m / f"d/by-{m.name}")}

    with env.cluster(1) as cluster:
        cluster.ctl("set", "flag", "on")
        cluster.ctl("set", "d/new", "x")
        kept, stopped, idle = (start_service(env, cluster, name, "allow_other") for name in ("kept", "stopped", "idle"))
        for m in kept, stopped, idle:
            m.wait_answer()
        cluster.pause(1)
        time.sleep(slow(1))  # the cache lease ends
        calls, failing = begin_calls(kept), begin_calls(stopped)
        all_wait({**calls, **{f"{name} in {stopped.name}": call for name, call in failing.items()}}, 2)
        for command in ["umount"], ["fusermount3", "-u"]:
            done = takes_no_time(command[0], lambda: run([*command, kept.path], env.dir))
            check(done.returncode != 0 and "busy" in text_of(done), f"{command} with waiting programs: {text_of(done)}")
        takes_no_time("a handover", lambda: hand_over(kept))
        takes_no_time("a restart", lambda: restart(kept))
        takes_no_time("umount", lambda: (unmount(env, idle.path), equal(idle.proc.wait(5), 0, "exit code after umount")))
        takes_no_time("a stop", lambda: stop_service(stopped))
        equal([failing[name].result(name, 2) for name in ("a read", "a change")], ["ENOTCONN"] * 2, "the calls that a stop has ended")
        all_wait(calls)
        cluster.resume(1)
        equal(results_of(calls), {"a read": "on", "a lookup": True, "a change": None}, "the calls that have kept waiting")
        stop_service(kept)
