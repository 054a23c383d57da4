"""Upgrades clusters of the last release to today's programs, while programs write through their mounts."""

import json
import os
import signal
from contextlib import contextmanager

import harness
from bystanders import install
from etcd_api import ApiCluster
from harness import check, equal, wait_for
from load import Load
from releases import LAST_PROTOCOL, LAST_RELEASE, programs_in, programs_of, protocol_of_today, release
from sample_features import features_by_hand
from samples import compare, describe_tree, known_fields

TODAY = harness.BIN


def wait_newest_protocol(status):
    def switched():
        return all(n.get("protocol_version", 0) == n.get("protocol_version_max") == protocol_of_today() for n in status())
    wait_for(switched, 15, "all nodes to use the newest protocol version")


class Writers:
    """Processes that write through a mount all the time. No operation may fail, and none may be lost."""

    def __init__(self, env, root):
        self.root = root / "load"
        self.root.mkdir()
        self.load = Load(env.dir, [self.root], 3)
        self.load.start()
        self.progress()

    def progress(self):
        before = self.load.done()
        wait_for(lambda: self.load.done() > before + 60, 30, "more operations")

    @contextmanager
    def paused(self):
        for pid in self.load.pids:
            os.kill(pid, signal.SIGSTOP)
        yield
        for pid in self.load.pids:
            os.kill(pid, signal.SIGCONT)

    def finish(self):
        self.progress()
        self.load.stop()
        equal(self.load.failures(), [], "operations that failed")
        self.load.verify(self.root)


# Clusters that are set up by hand

def output_of(cluster, folder=TODAY):
    """A function that runs the raftctl of `folder` on the cluster, and returns its output."""
    def ctl(*args, **more):
        with programs_in(folder):
            return cluster.ctl(*args, **more).stdout.decode()
    return ctl


def protocols(cluster):
    return {n["protocol_version"] for n in cluster.status().values()}


def lead(cluster, id):
    def leads():
        if cluster.leader_now() != id:
            cluster.ctl("transfer", id, code=None)
        return cluster.leader_now() == id
    wait_for(leads, 20, f"node {id} to lead")


def replace_node(cluster, id, folder=TODAY, kill=False):
    """Restart a node with the raftd of `folder`, and wait until it has caught up."""
    cluster.kill(id) if kill else cluster.stop(id)
    with programs_in(folder):
        cluster.start(id)
    wait_caught_up(cluster, id)
    equal(os.readlink(f"/proc/{cluster.nodes[id].pid}/exe"), str((folder / "raftd").resolve()), f"program of node {id}")


def wait_caught_up(cluster, id):
    cluster.wait_ready(30)
    last = max(n["last"] for n in cluster.status().values())
    wait_for(lambda: cluster.status()[id]["applied"] >= last, 60, f"node {id} to catch up")


def same_trees(*mounts):
    first, *others = ({"tree": describe_tree(mount.path)} for mount in mounts)
    for other in others:
        compare(other, first, "mounts of two releases")


def featured_cluster(env, settings="", more=""):
    """Three nodes of the last release with TLS and etcd's API, and a mount of that release. The directory "before" has all features."""
    with release(LAST_RELEASE):
        cluster = ApiCluster(env.dir / "cluster", 3, more, start=False)
        cluster.toml.write_text(cluster.toml.read_text().replace("[cluster]\n", f"[cluster]\n{settings}"))
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        wait_for(lambda: protocols(cluster) == {LAST_PROTOCOL}, 10, "the protocol version of the release")
        mount = cluster.mount("old", "acl")
        old = features(cluster, mount, programs_of(LAST_RELEASE), 1)
        old.prepare()
        old.create("before", destroy=True)
    return cluster, mount


def features(cluster, mount, folder, node):
    """Uses the raftctl of `folder`, and etcd's API of `node`."""
    return features_by_hand(cluster, mount.path, output_of(cluster, folder), f"127.0.0.1:{cluster.api_ports[node]}")


def same_features(found, shown, what):
    equal(known_fields(found.describe(), shown), shown, what)


# Hosts of `raftctl init`

def programs_on(host):
    """The folder in which the programs of a host are installed."""
    return host.directory / f"bin-{host.name}"


@contextmanager
def installed_on(host, folder):
    """Installs the programs of `folder` on the host. Inside the `with` block, the harness starts these copies."""
    install(folder, programs_on(host))
    with programs_in(programs_on(host)):
        yield


def running_programs(host):
    """{name: pid} of the host's node and mount."""
    return {name: pid for name, pid in host.processes().items() if name in ("raftd", "raftfs")}


def switch_host(host, folder):
    """Installs the programs of `folder`, and runs `raftctl upgrade`. Returns its output."""
    before = running_programs(host)
    with installed_on(host, folder):
        said = host.ctl("upgrade")
    equal(running_programs(host).keys(), before.keys(), f"the programs on host {host.name}")
    for name, pid in running_programs(host).items():
        check(os.path.samefile(f"/proc/{pid}/exe", programs_on(host) / name), f"host {host.name} still runs its former {name}")
    return said


def nodes_of(host):
    return json.loads(host.ctl("status", "--json"))["nodes"]


def wait_one_digest(host):
    def states():
        return {(node["applied"], node["digest"]) for node in nodes_of(host) if node["role"] != "witness"}
    wait_for(lambda: len(states()) == 1, 15, "all nodes to have the same digest")


def pin(toml, version):
    toml.write_text(toml.read_text().replace("[cluster]\n", f"[cluster]\nprotocol_version_max = {version}\n"))
