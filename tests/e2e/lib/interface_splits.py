"""Takes clusters through the states of a split, and describes what a script then sees, such as

    nodes 2 and 3 are down: split: state of node 2 is 'silent'

As in interfaces.py, add states and lines, but never change or remove one."""

import json

from interfaces import fields_of
from managed import ManagedCluster
from metrics import get, observed_cluster
from sample_sites import CONFIRM
from sample_splits import recover_without_the_last_change, wait_states
from sites import join_standbys, status_of, wait_applied


def lines_of_split(shown):
    yield from (f"split: {field}" for field in fields_of(shown))
    yield f"split: open is {shown['open']}"
    yield from (f"split: state of node {node['id']} is {node['state']!r}" for node in shown["nodes"])


def after_recovery(env):
    """On a cluster that was set up by hand."""
    def lines(state, wanted, *rows):
        wait_states(lambda *args, **more: cluster.ctl(*args, **more).stdout, wanted)
        for row in ("split", *rows):
            done = cluster.ctl(*row.split(), "--json", code=None)
            yield f"{state}: exit {row}: {done.returncode}"
            if row == "split":
                yield from (f"{state}: {line}" for line in lines_of_split(json.loads(done.stdout)))
                metrics = get(ports[1], "/metrics")[2].splitlines()
                yield from (f"{state}: metric {line}" for line in metrics if line.startswith("raftfs_split_"))
            elif done.stdout.startswith(b"{"):
                yield from (f"{state}: json {row}: {field}" for field in fields_of(json.loads(done.stdout)))
    cluster, ports = observed_cluster(env)
    with cluster:
        recover_without_the_last_change(cluster)
        yield from lines("nodes 2 and 3 are down", {2: "silent", 3: "silent"}, "split close absent")
        cluster.start(2)
        yield from lines("node 2 has returned", {2: "unmerged", 3: "silent"}, "split close 2 --yes", "split close 3 --yes",
                         "split close --discard --yes")
        yield from lines("the split is closed", {})


def in_split_brain(env):
    """The old site has removed its standby, so the standby's takeover does not stop it."""
    with ManagedCluster(env.dir / "hosts", namespaces=["a", "d"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        wait_applied(d, a)
        cluster.network.isolate("a")
        d.ctl("takeover", CONFIRM)
        a.ctl("member", "remove", "d", "--yes")
        cluster.network.heal()
        wait_states(d.ctl, {a.id: "serving"})
        yield from (f"both sites serve: {line}" for line in lines_of_split(json.loads(d.ctl("split", "--json", code=1))))
        own, = (node["split"] for node in status_of(d)["nodes"] if node["id"] == d.id)
        yield from (f"both sites serve: status: split.{name} is {value}" for name, value in own.items())
