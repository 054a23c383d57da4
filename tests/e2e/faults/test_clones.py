"""Clones of hosts with a node, and of hosts that only mount (docs/guide/hosts.md)."""

import contextlib
import json
import os
import shutil

import emergencies_clones
from clones import Clone
from harness import FULL, Proc, check, equal, errno_of, limit, program, run, text_of, wait_for
from hosts import HostCluster
from managed import ManagedCluster
from night import Night
from sites import wait_applied, writes


@limit(150)
def test_a_clone_of_a_node_becomes_a_new_host(env):
    with ManagedCluster(env.dir, namespaces=["a", "b", "c", "copy"], quick_end=True) as cluster:
        night = Night(env, cluster, cluster.grow("a", "b", "c"))
        night.warnings = "a clone of node"  # for some more seconds
        night.go_through(emergencies_clones.CAUSES)


@limit(120)
def test_clones_of_a_host_that_only_mounts_work_together(env):
    def mounts_of_web():
        return [m["state"] for m in json.loads(a.ctl("status", "--json"))["mounts"] if m["host"] == "web"]

    with ManagedCluster(env.dir, namespaces=["a", "web", "one", "two"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        web = cluster.host("web").join(a.invite(), "--mount-only")
        web.stop()
        with Clone(cluster, web, "one") as one, Clone(cluster, web, "two") as two:
            one.start()
            two.start()
            (one / "color").write_text("blue")
            (two / "size").write_text("large")
            equal([(two / "color").read_text(), (one / "size").read_text()], ["blue", "large"], "what the other clone has written")
            wait_for(lambda: mounts_of_web() == ["ok", "ok"], 15, "both mounts in the status")

            check("raftctl leave --clone" in one.ctl("leave", "--force", code=1), "leave does not name the way out")
            one.ctl("leave", "--clone", "--yes")
            wait_for(lambda: mounts_of_web() == ["ok"], 15, "one mount in the status")
            two.ctl("set", "color", "red")
            check("also affects its templates and clones" in two.ctl("leave", "--yes"),
                  "the last clone revokes the template's certificate silently")


@limit(90)
def test_a_revoked_host_takes_no_local_writes_and_keeps_its_data(env):
    with ManagedCluster(env.dir, namespaces=["a", "web"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        check("is not a clone" in a.ctl("leave", "--clone", "--yes", code=1), "the original leaves as a clone")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        a.ctl("cert", "revoke", "web")
        web.wait_said("now fail with EACCES")
        web.stop()
        web.start()
        check("Use 'raftctl rejoin'" in web.said(), web.said())
        equal(errno_of((web.mount / "file").write_text, "local"), "EACCES", "a write after the restart")
        check("kept the data and the keys" in web.ctl("leave", "--yes"), "leave deletes what doctor says that it keeps")


@limit(90)
def test_a_clone_of_the_only_node_does_not_move(env):
    with ManagedCluster(env.dir, namespaces=["a", "copy"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        with Clone(cluster, a, "copy") as clone:
            check("is a clone" in clone.ctl("move", "--listen", clone.ip, code=1), "the clone becomes a second cluster")
            a.stop()
            check("changed the address" in clone.ctl("move", "--listen", clone.ip), "the copy cannot replace a stopped original")


class CloneByHand:
    """A second raftd with a copy of the data of node 2. It runs on the host "copy", whose cluster file has that host's address."""

    def __init__(self, cluster):
        self.cluster, self.directory, self.proc = cluster, cluster.directory / "copy", None
        cluster.stop(2)
        shutil.copytree(cluster.data(2), self.directory / "data" / "2")
        if cluster.tls:
            shutil.copytree(cluster.tls, self.directory / "tls")
        cluster.start(2)
        cluster.wait_ready()
        self.toml = self.directory / "cluster.toml"
        self.toml.write_text(cluster.toml.read_text().replace(cluster.host(2), cluster.host("copy")))
        self.argv = [*cluster.inside("copy"), program("raftd"), "--cluster", self.toml, "--id", 2]

    def start(self):
        self.proc = Proc("clone", self.argv, self.directory / "clone.log")

    def ctl(self, *args):
        return run([*self.cluster.inside("copy"), program("raftctl"), "--cluster", self.toml, *args], self.directory, 40)


def wait_for_verdict(proc):
    wait_for(lambda: "this node is a clone" in proc.said(), 20, "the process to log that it is a clone")


def check_original_is_member(cluster):
    cluster.ctl("set", "color", "blue")
    cluster.wait_agreed()
    check(cluster.address(2) in text_of(cluster.ctl("member", "list")), "the original has lost its address")
    equal([id for id in cluster.ids if "has moved" in cluster.nodes[id].said()], [], "leaders that have recorded a new address")


@limit(120)
def test_the_other_nodes_refuse_a_clone_that_cannot_reach_its_original(env):
    with HostCluster(env.dir / "cluster", clients=("control", "copy"), name=f"clones{os.getpid()}") as cluster:
        clone = CloneByHand(cluster)
        cluster.hosts.cut("copy", 2)
        clone.start()
        wait_for_verdict(clone.proc)
        check_original_is_member(cluster)
        local = clone.ctl("--endpoint", f"{cluster.host('copy')}:{cluster.ports[2]}", "status")
        check("is a clone" in text_of(local), f"the clone answers clients: {text_of(local)}")
        if FULL:
            check("this host is a clone" in text_of(clone.ctl("doctor", "--timeout", "2")), "doctor does not name the clone")

            # A copy that starts while the original is silent takes its place. Then the original counts as the clone.
            clone.proc.terminate()
            cluster.pause(2)
            wait_for(lambda: cluster.ctl("set", "color", "red", code=None).returncode == 0, 30, "a write without node 2")
            clone.launch()
            wait_says(clone, "status", "leader")
            wait_for(lambda: cluster.host("copy") in text_of(cluster.ctl("member", "list", code=None)), 30, "the address of the copy")
            cluster.resume(2)
            wait_for_verdict(cluster.nodes[2])
        clone.proc.terminate()


@limit(120)
def test_a_clone_does_not_replace_an_original_that_restarts(env):
    with HostCluster(env.dir / "cluster", clients=("control", "copy")) as cluster:
        clone = CloneByHand(cluster)
        clone.start()
        wait_for_verdict(clone.proc)
        cluster.stop(2)
        for number in range(20):
            cluster.ctl("set", "number", number)
        cluster.start(2)
        check_original_is_member(cluster)
        clone.proc.terminate()
        done = run([*clone.argv, "--rebuild"], clone.directory, 30)
        check(done.returncode != 0 and "another process runs as node 2" in text_of(done), text_of(done))
        check_original_is_member(cluster)


if not FULL:
    del test_a_clone_does_not_replace_an_original_that_restarts


@contextlib.contextmanager
def recovered_clone(env):
    """Three hosts, and a copy of the third that was recovered behind a firewall, which is still closed."""
    with ManagedCluster(env.dir, namespaces=["a", "b", "c", "copy"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        b, c = (cluster.host(name).join(a.invite()) for name in "bc")
        cluster.network.isolate("copy")
        with Clone(cluster, c, "copy") as clone:
            (clone.copy / "control").unlink()
            said = clone.ctl("recover", c.data / "nodes/3", "--cluster", c.data / "cluster.toml", "--yes-i-may-lose-data")
            check("init --restore" in said, f"recover does not say how to make a test copy: {said}")
            clone.launch()
            wait_for((clone.copy / "control").exists, 30, "the copy to start")
            wait_for(lambda: "changed the address" in clone.ctl("move", "--listen", clone.ip, code=None), 40, "the copy to move")
            clone.ctl("set", "color", "test")
            # A process that still looks for its old address would find the original, and stop as any clone does.
            clone.proc.terminate()
            clone.launch()
            wait_says(clone, "status", "leader")
            a.ctl("set", "color", "production")
            wait_applied(c, a)
            yield cluster.network, (a, b, c), clone


def wait_says(host, command, text):
    wait_for(lambda: text in host.ctl(command, code=None), 40, f"{command} on {host.name} to say {text!r}", every=0.3)


def check_production_works(hosts, value):
    for host in hosts:
        wait_for(lambda: writes(host / host.name, value), 40, f"the mount of {host.name} to take a write", every=0.2)
        equal((host / "color").read_text(), "production", f"the file on {host.name}")


@limit(150)
def test_a_recovered_clone_does_not_stop_its_original(env):
    with recovered_clone(env) as (network, hosts, clone):
        a, b, c = hosts
        network.heal()
        for command in "status", "doctor", "split":
            wait_says(a, command, "a copy of this cluster runs at")
            wait_says(clone, command, "this cluster is a copy")
        wait_for(lambda: all("ignores that copy" in host.log.read_text() for host in hosts), 40, "all nodes to know the copy")
        c.kill()
        b.stop()
        b.start()
        wait_says(b, "status", "a copy of this cluster runs at")
        check_production_works([a, b], "without c")
        equal([host.name for host in hosts if "stops serving" in host.log.read_text()], [], "the nodes that have stopped")


@limit(150)
def test_a_cluster_that_has_stopped_for_a_clone_serves_again_when_the_original_returns(env):
    with recovered_clone(env) as (network, hosts, clone):
        a, b, c = hosts
        c.kill()
        network.heal()
        wait_for(lambda: all("stops serving" in host.log.read_text() for host in (a, b)), 40, "the other nodes to stop")
        wait_says(a, "doctor", f"start the original at {c.address}")
        c.launch()
        check_production_works(hosts, "with c")
        equal(clone.ctl("get", "color").strip(), "test", "the file of the copy")
