"""raftctl init, join, leave, rebuild and upgrade with --foreground. scripts/test-deb-hosts.sh tests them with systemd."""

import fcntl
import json
import os
import shutil
import signal
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from callers import Caller, all_wait
from harness import check, equal, errno_of, limit, program, run, slow, wait_for
from managed import ManagedCluster
from saved_copies import is_stale, wait_normal


def color(host):
    try:
        return (host / "color").read_text()
    except OSError:
        return None


def paint(host, value):
    """Write the color as soon as the host has a quorum."""
    wait_for(lambda: errno_of((host / "color").write_text, value) == "ok", 20, f"a write on {host.name}")


def wait_color(host, value, seconds=10):
    wait_for(lambda: color(host) == value, seconds, f"{value} on {host.name}")


def check_voters(host, *ids):
    equal(host.members(), dict.fromkeys(ids, "voter"), "members")


def check_nothing_is_left(host):
    equal([path for path in (host.data, host.mount) if os.path.lexists(path)], [], "directories that are left")


@contextmanager
def within(seconds, what):
    began = time.monotonic()
    yield
    took = time.monotonic() - began
    check(took < slow(seconds), f"{what} took {took:.1f} s")


@contextmanager
def writers(host, count):
    """Write during the `with` block; no write may fail. Yields {file name: last value}."""
    stop, written = threading.Event(), {}

    def write(name):
        while not stop.is_set():
            value = str(time.monotonic_ns())
            (host / name).write_text(value)
            written[name] = value

    with ThreadPoolExecutor(count) as pool:
        jobs = [pool.submit(write, f"writer{i}") for i in range(count)]
        try:
            wait_for(lambda: len(written) == count, 10, "all writers")
            yield written
        finally:
            stop.set()
        for job in jobs:
            job.result()


@limit(90)
def test_hosts_join_with_one_command_and_a_dead_one_is_replaced(env):
    with ManagedCluster(env.dir, namespaces="abcd", quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        paint(a, "blue")
        equal((color(b), color(c)), ("blue", "blue"), "the color on the other hosts")
        with writers(a, 16) as written:
            d = cluster.host("d").join(("10.77.0.3", c.invitation[1]))
        check_voters(d, 1, 2, 3, 4)
        check("has been removed" not in c.said() + d.said(), "a joining node reports that it was removed")
        equal({name: (d / name).read_text() for name in written}, written, "the files on the new host")

        c.kill()
        shutil.rmtree(c.data) # the new host has the address of the dead one
        check("still runs" in c.fail("join", *d.invitation, "--replace", 2, "--yes", code=1), "a running node was replaced")
        c.join(a.invite(), "--replace", 3, "--yes")
        check_voters(a, 1, 2, 4, c.id)
        equal(color(c), "blue", "the color on the replacement")


@limit(90)
def test_rebuild_upgrade_and_a_restart_without_a_quorum(env):
    with ManagedCluster(env.dir, namespaces="abc", quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        paint(a, "blue")
        a.ctl("rebuild")
        equal(len(list(a.data.glob("nodes/1.damaged-*"))), 1, "copies of the old data")
        check_voters(b, 1, 2, 3)
        before = b.processes()
        said = b.ctl("upgrade")
        check("this host runs the installed version" in said and "still need" not in said, f"upgrade printed: {said}")
        equal({name for name, pid in b.processes().items() if pid != before[name]}, {"raftd", "raftfs"}, "restarted programs")
        copy = b.add_copy()

        wait_for(lambda: len({n["applied"] for n in json.loads(a.ctl("status", "--json"))["nodes"]}) == 1, 10, "all nodes to apply the write")
        b.stop()
        a.kill()
        c.kill()
        b.start_without_majority()
        b.wait_said("listens on")
        with within(2, "the read"):
            equal(color(copy), "blue", "the color in the read-only mount")
        check(is_stale(copy / "color"), "the file is not marked as stale")
        lister = Caller().begin(os.listdir, b.mount)
        all_wait({"a listing of the main mount": lister})
        a.start() # the quorum needs the rebuilt node
        equal(lister.result("the listing"), ["color"], "the listing")
        lister.end()
        paint(b, "green")
        wait_normal(copy)


@limit(60)
def test_a_killed_mount_or_node_is_started_again(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, = cluster.grow("a")
        paint(a, "blue")
        a.ctl("shell", data=f"connect {a.address.replace(':', ' ')}\nget color\n".encode())
        check("already runs" in a.fail("init", code=1), "the host runs twice")
        os.kill(a.processes()["raftfs"], signal.SIGKILL)
        wait_for(lambda: errno_of(os.mkdir, a / "new") in ("ok", "EEXIST"), 3, "the directory to be back", every=0.001)
        equal(a.ctl("ls"), "color\nnew/\n", "the cluster's files; nothing may be written under the mount")
        os.kill(a.processes()["raftd"], signal.SIGKILL)
        paint(a, "green")

        a.proc.kill() # only raftctl
        wait_for(lambda: not a.processes(), 10, "the node and the mount to die with raftctl")
        check("--listen" in a.fail("init", "--listen", "127.0.0.1:1", code=2), "another address is accepted")
        check("already belongs" in a.fail("join", "127.0.0.1:1", "token", code=2), "the host joins a second cluster")
        a.start()
        wait_color(a, "green")

        (env.dir / "bad.pem").write_text("no certificate")
        for cert, code in ((a.tls / "host.pem", 0), (env.dir / "bad.pem", 2)):
            argv = [program("raftfs"), a.mount, "--check", "--cluster", a.toml, "-o", f"cert={cert},key={a.tls}/host.key"]
            equal(run(argv, env.dir).returncode, code, f"exit code of raftfs --check with {cert.name}")
        a.stop()


@limit(90)
def test_a_failed_interrupted_or_killed_join_can_be_repeated(env):
    with ManagedCluster(env.dir, namespaces="ab", quick_end=True) as cluster:
        a, b = cluster.host("a").init(), cluster.host("b")
        address, token = a.invitation
        b.fail("join", address, "-", code=4, data=b"nonsense\n")
        check_nothing_is_left(b)
        b.fail("join", address, "-", "--id", 1, code=1, data=f"{token}\n".encode())
        check_nothing_is_left(b)

        # The leader cannot connect to the new node, so the join waits.
        cluster.network.nft("b", "add rule ip e2e input ip saddr 10.77.0.1 tcp dport 7001 reject with tcp reset")
        b.launch("join", address, token).wait_said("now receives the data")
        check("another raftctl" in b.ctl("leave", "--yes", code=1), "two commands change the host at once")
        os.killpg(b.proc.pid, signal.SIGINT)
        equal(b.proc.wait(30), 1, "exit code after Ctrl-C")
        check_nothing_is_left(b)
        wait_for(lambda: a.members() == {1: "voter"}, 10, "the learner to be removed")

        b.launch().wait_said("now receives the data")
        b.kill()
        cluster.network.nft("b", "flush chain ip e2e input")
        b.launch().wait_ready()
        check_voters(a, 1, b.id)


def test_a_command_waits_while_doctor_looks_at_the_lock(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, = cluster.grow("a")
        a.stop()
        directory = os.open(a.data, os.O_RDONLY)
        fcntl.flock(directory, fcntl.LOCK_SH)  # as doctor does for a moment
        a.launch()
        process = Path(f"/proc/{a.proc.pid}")

        def is_waiting():
            """After the command has opened the directory, its first sleep is the one between two attempts to lock it."""
            has_opened = any(os.path.realpath(fd) == os.path.realpath(a.data) for fd in process.glob("fd/*"))
            return has_opened and ") S " in (process / "stat").read_text()
        wait_for(lambda: not a.proc.running() or is_waiting(), 10, "the command to wait for the lock")
        os.close(directory)
        a.wait_said("is mounted at")


@limit(60)
def test_bad_input_is_refused_and_changes_nothing(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster, socket.create_server(("127.0.0.1", 0)) as used:
        a, full = cluster.host("a"), env.dir / "full"
        (full / "nodes").mkdir(parents=True)
        (env.dir / "backup").write_text("no backup")
        for option, value, code, words in (
                ("--mount", env.dir / "two words", 2, "may only contain"),
                ("--data-dir", env.dir / 'a"b', 2, "may only contain"),
                ("--data-dir", a.mount / "x/../data", 2, "must not contain each other"),
                ("--data-dir", full, 1, "already exists"),
                ("--mount", full, 1, "not an empty directory"),
                ("--listen", "0.0.0.0", 2, "not an address"),
                ("--listen", "127.0.0.1:70000", 2, "not an address"),
                ("--listen", f"127.0.0.1:{used.getsockname()[1]}", 1, "in use"),
                ("--name", "a/b", 2, "--name"),
                ("--cluster-name", 'a"', 2, "--cluster-name"),
                ("--restore", env.dir / "backup", 1, "undid all steps")):
            said = a.fail("init", option, value, code=code)
            check(words in said, f"init {option} {value} printed: {said}")
            check_nothing_is_left(a)
        equal(os.listdir(full), ["nodes"], "the directory that was in use")
        a.ctl("leave", code=2)


@limit(60)
def test_the_default_route_chooses_the_address(env):
    with ManagedCluster(env.dir, namespaces="ab", quick_end=True) as cluster:
        a, b = cluster.host("a"), cluster.host("b")
        cluster.network.ip("a", "addr add 10.77.1.1/24 dev eth0")
        check("several network addresses" in a.fail("init", code=2), "init has guessed an address")
        cluster.network.ip("a", "addr add fd00::1/64 dev eth0 nodad", "route add default via fd00::ff")
        cluster.network.ip("b", "addr add fd00::2/64 dev eth0 nodad")
        equal(a.init().invitation[0], "'[fd00::1]:7001'", "the address of the first node")
        check("[fd00::2]:7001 voter" in b.join(("fd00::1", a.invitation[1])).ctl("member", "list"), "the second node has another address")


@limit(90)
def test_leave_never_deletes_the_last_copy(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        web = cluster.host("web").join(c.invitation, "--mount-only")
        paint(web, "blue")
        equal(set(web.processes()), {"raftctl", "raftfs"}, "the processes of a host without a node")
        web.ctl("leave", "--yes")
        check_nothing_is_left(web)

        c.stop()
        for command in ("leave", "rebuild", "upgrade"): # the cluster needs node 2
            b.ctl(command, code=3)
        a.ctl("member", "remove", 3, "--yes")
        check("kept the data" in c.ctl("leave", "--yes"), "a host that was removed earlier has deleted its data")
        a.ctl("leave", "--yes")
        equal(a.proc.wait(10), 0, "exit code of init after leave")
        check_nothing_is_left(a)

        check("last node" in b.ctl("leave", "--yes", code=1), "leave does not say why it refuses")
        b.ctl("backup", env.dir / "backup")
        b.ctl("leave", "--force")
        kept, = b.data.glob("nodes.left-*/2")
        b.ctl("check", kept)
        b.init("--restore", env.dir / "backup")
        equal(color(a.join(b.invitation)), "blue", "the color in the restored cluster")


@limit(60)
def test_a_host_that_has_joined_refuses_the_token_of_another_cluster_but_not_an_old_one_of_its_own(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        other = cluster.host("other").init()
        first_command = b.args
        a.ctl("member", "remove", c.id, "--yes")  # this replaces the authority that the first token names
        wait_for(lambda: (b.tls / "ca.key").read_text() == (a.tls / "ca.key").read_text() != (c.tls / "ca.key").read_text(), 10,
                 "the new authority")
        b.stop()
        check("another cluster" in b.fail("join", *other.invitation, code=2), "the cause is not named")
        b.launch(*first_command).wait_said("is mounted at")
