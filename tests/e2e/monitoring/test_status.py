"""`raftctl status`, `join` and `leave` tell the truth about nodes and mounts, and normal changes log no warnings."""

import fcntl
import json
import os
import re
import socket
import subprocess
from contextlib import ExitStack

from disks import SmallDisk
from harness import FULL, SLOW, check, equal, errno_of, limit, program, text_of, wait_for
from managed import ManagedCluster
from terminals import on_terminal

TWO_VOTERS = "the cluster has two voters"


def expect(text, *patterns):
    for pattern in patterns:
        check(re.search(pattern, text, re.M), f"{pattern!r} is missing in:\n{text}")


def mounts(host):
    return {m["host"]: m["state"] for m in json.loads(host.ctl("status", "--json"))["mounts"]}


def states_of_mounts(host):
    return {os.path.basename(m["mount_point"]): m["state"] for m in json.loads(host.ctl("status", "--json"))["mounts"]}


def wait_mounts(host, **states):
    wait_for(lambda: mounts(host) == states, 20, f"the mounts {states}", every=0.1)


def check_no_warnings(*hosts):
    """With a sanitizer, a program on a busy machine can really need more time for a TLS handshake than a node allows."""
    slowness = "slow disk" if SLOW == 1 else "slow disk|too busy to begin the TLS handshake|while waiting for the TLS handshake"
    for host in hosts:
        equal(re.findall(rf"^\S+ \S+ [WE] (?!.*(?:{slowness})).*", host.said(), re.M), [], f"warnings of host {host.name}")


def check_names(a, b, web):
    wait_mounts(a, a="ok", b="ok", c="ok", web="ok")
    text = a.ctl("status")
    expect(text, rf"^b +2 +{b.mount} +\d\S+ +ok$", rf"^web +- +{web.mount} ", r"survives 1 more failure.*\n\Z")
    check("doctor" not in text and "warning" not in text, f"a healthy cluster causes warnings: {text}")
    equal(mounts(web), {"web": "ok"}, "the mounts that the role client sees")
    equal([n["name"] for n in json.loads(web.ctl("status", "--json"))["nodes"]], ["a", "b", "c"], "names of the nodes")
    expect(a.ctl("transfer", "nobody", code=2), r"not nobody.*node 3 \(c\)")
    expect(a.ctl("member", "remove", "127.0.0.1", code=2), "several nodes")
    a.ctl("transfer", "b")
    equal(a.ctl("leader"), f"2 {b.address}\n", "the leader")


def check_leave_names_what_it_breaks(host):
    api_port = int(re.search(r"API on port (\d+)", host.said())[1])
    with open(host / "job", "w") as job, socket.create_connection(("127.0.0.1", api_port)):
        fcntl.flock(job, fcntl.LOCK_EX)
        os.setxattr(job.fileno(), "user.raft.owner", b"open")
        expect(host.ctl("leave", "--dry-run"), "survives no more failures: 2 of 2", TWO_VOTERS, "has 1 connection$",
               rf"programs .*\(pid {os.getpid()}\)", f"locks .*: {host / 'job'}", f"mount owns, .*: {host / 'job'}")
        code, _ = on_terminal(host, [program("raftctl"), "--data-dir", host.data, "leave"], b"n")
        equal(code, 1, "exit code of a leave that was not confirmed")
        os.fstat(job.fileno())
    equal(host.members(), {1: "voter", 2: "voter", 3: "voter"}, "members")


@limit(120)
def test_the_life_of_a_cluster_with_names_and_mounts(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        web = cluster.host("web").join(c.invitation, "--mount-only")
        equal([TWO_VOTERS in host.said() for host in (a, b, c)], [False, True, False], "warnings of init and join")
        check_names(a, b, web)
        b.ctl("upgrade")
        check_leave_names_what_it_breaks(c)
        check_no_warnings(a, b, c, web)

        c.kill()
        wait_mounts(a, a="ok", b="ok", c="lost", web="ok")
        expect(a.ctl("status"), r"^c +3 .* lost: last seen \d+ s ago", r"warning: node 3 \(c\) is down", "raftctl doctor$")
        if FULL:  # a node that may only be restarting causes no warning for ten seconds
            a.wait_said("W raftd 1: node 3 is not reachable")
        new, invitation = cluster.host("new"), a.invite()
        for unknown in ("9", "web"):
            expect(new.fail("join", *invitation, "--replace", unknown, "--yes", code=1), f"there is no node {unknown}")
        new.join(invitation, "--replace", "c", "--name", "c", "--yes")
        equal(a.members(), {1: "voter", 2: "voter", 4: "voter"}, "members; the failed attempts must not use up an id")
        wait_mounts(a, a="ok", b="ok", c="ok", web="ok")

        (new / "note").write_text("new")
        equal(os.getxattr(a / "note", "user.raft.author"), b"c (uid %d)" % os.getuid(), "the author")
        expect(new.ctl("leave", "--yes"), TWO_VOTERS)
        check_no_warnings(new)
        expect(a.ctl("status"), "^warning: " + TWO_VOTERS)
        expect(a.ctl("member", "list"), TWO_VOTERS)

        web.add_copy()
        wait_for(lambda: web.saved_bytes() and len(states_of_mounts(a)) == 4, 20, "the further mount", every=0.1)
        b.kill()
        wanted = {"mnt-a": "no leader", "mnt-b": "lost", "mnt-web": "no leader", "mnt-copy-web": "stale"}
        wait_for(lambda: states_of_mounts(a) == wanted, 20, f"the mounts {wanted}", every=0.1)
        expect(a.ctl("status"), "^web .* stale: reads come from its saved copy$", "4 of 4 mounts are not ok", "^no majority")
        expect(a.ctl("leave", "--dry-run", code=3), "would have no working majority: node 2 is down")


@limit(60)
def test_hosts_leave_without_warnings(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        web = cluster.host("web").join(b.invitation, "--mount-only")
        web.ctl("leave", "--yes")
        a.ctl("leave", "--yes")  # the leader
        equal(mounts(b), {"b": "ok"}, "the mounts")
        check_no_warnings(a, b, web)


def wait_verdict(cluster, failures, *health):
    def is_reached():
        st = json.loads(cluster.ctl("status", "--json").stdout)
        return (st["survives_failures"], tuple(n["health"] for n in st["nodes"])) == (failures, health)
    wait_for(is_reached, 20, f"nodes that are {health}, and survives_failures {failures}", every=0.1)


@limit(120)
def test_the_verdict_counts_only_nodes_that_take_writes(env):
    with ExitStack() as stack:
        disks = {id: stack.enter_context(SmallDisk(env.dir / f"disk{id}")) for id in (2, 3)}
        cluster = stack.enter_context(env.cluster(start=False))
        (cluster.directory / "data").mkdir()
        for id, disk in disks.items():
            os.symlink(disk.path, cluster.data(id))
        cluster.start()
        cluster.wait_ready()
        mount = cluster.mount()
        wait_for(lambda: cluster.ctl("transfer", 1, code=None).returncode == 0, 10, "node 1 to lead")
        wait_verdict(cluster, 1, "ok", "ok", "ok")

        disks[3].freeze()
        try:
            (mount / "key").write_text("1")
            wait_verdict(cluster, 0, "ok", "ok", "disk hangs")
        finally:
            disks[3].thaw()

        disks[3].fill()
        wait_verdict(cluster, 0, "ok", "ok", "disk full")
        disks[2].fill()
        wait_verdict(cluster, None, "ok", "disk full", "disk full")
        for command in (["status"], ["monitor", "--once"]):
            expect(text_of(cluster.ctl(*command)), "node 3 .*has a full disk", "raftctl doctor$", "^the cluster refuses writes")
        equal(errno_of((mount / "more").write_text, "2"), "ENOSPC", "a write")
        for disk in disks.values():
            disk.empty()
        wait_verdict(cluster, 1, "ok", "ok", "ok")


@limit(60)
def test_catching_up_shows_progress(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "key", "value")
        cluster.join(2)
        wait_for(lambda: "waits to be added" in cluster.log(2).read_text(), 10, "node 2 to start")
        cluster.pause(2)
        argv = [program("raftctl"), "--cluster", cluster.toml, "member", "add", "2", cluster.address(2), "--wait", "--timeout", "40"]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as add:
            try:
                expect(add.stdout.readline() + add.stdout.readline(), r"^node 2 is catching up: applied 0 of \d+ log entries$")
                said = cluster.ctl("status").stdout.decode()
                check("once the joining node becomes a voter" in said and TWO_VOTERS not in said, said)
            finally:
                cluster.resume(2)
            expect(add.stdout.read(), "^node 2 has caught up$", TWO_VOTERS)
        equal((add.returncode, cluster.members()[2][0]), (0, "voter"), "exit code, and kind of node 2")


def test_a_mount_without_a_session_reports_that_it_is_unmounted(env):
    def states():
        return [m["state"] for m in json.loads(cluster.ctl("status", "--json").stdout)["mounts"]]

    with env.cluster(n=1) as cluster:
        mount = cluster.mount(options="cache=off")
        wait_for(lambda: states() == ["ok"], 10, "the mount to be listed", every=0.1)
        mount.stop()
        wait_for(lambda: states() != ["ok"], 10, "the end of the mount", every=0.1)
        check("lost" not in states(), "the unmounted mount counts as lost")
