"""The sample "split": node 1 was recovered. Node 2 has stopped serving and saved its changes, and node 3 has not started since."""

import json
import re

from harness import check, equal, wait_for
from sample_sites import CONFIRM
from samples import known_fields

LATE = b"only nodes 2 and 3 have this"


def split_of(ctl):
    """What `raftctl split --json` prints. `ctl` runs raftctl and returns its output."""
    return json.loads(ctl("split", "--json", code=None) or "{}")


def states_of(ctl):
    """{id: state}, or None while the cluster does not respond."""
    split = split_of(ctl)
    return {node["id"]: node["state"] for node in split["nodes"]} if "nodes" in split else None


def wait_states(ctl, wanted):
    wait_for(lambda: states_of(ctl) == wanted, 30, f"the split to list {wanted}", every=0.2)


def wait_split(ctl, wanted):
    wait_for(lambda: known_fields(split_of(ctl), wanted) == wanted, 30, f"the split to be {json.dumps(wanted)}", every=0.2)


def recover_without_the_last_change(cluster):
    """Recovers and starts node 1 of three running nodes. The others are stopped, and have the key `late`, which node 1 lacks."""
    cluster.ctl("set", "early", "all nodes have this")
    cluster.wait_agreed()
    cluster.stop(1)
    cluster.ctl("set", "late", "-", data=LATE)
    cluster.stop(2, 3)
    cluster.ctl("recover", cluster.data(1), CONFIRM)
    cluster.start(1)
    cluster.wait_leader()


def create(cluster):
    """Returns the manifest."""
    recover_without_the_last_change(cluster)
    cluster.start(2)
    wait_states(cluster.output, {2: "unmerged", 3: "silent"})
    wait_for(lambda: any(cluster.data(2).glob("left-out-*.backup")), 30, "node 2 to save its changes")
    return {"split": split_of(cluster.output)}


def node_in(split, id):
    return next(node for node in split["nodes"] if node["id"] == id)


def check_report(ctl, node):
    """No node runs, so only the file split-report can tell doctor how many changes `node` has, and after which entry."""
    findings = json.loads(ctl("doctor", "--json", "--timeout", 1, code=1))["findings"]
    said = " ".join(finding["text"] for finding in findings if finding["check"] == "membership")
    check({node["changes"], node["after"]} <= set(map(int, re.findall(r"\d+", said))), f"doctor does not describe {node}: {said}")


def use(cluster, manifest):
    """Node 1 first runs alone, so it knows of the split only from its own files."""
    unmerged = node_in(manifest["split"], 2)
    check_report(cluster.output, unmerged)
    cluster.start(1)
    wait_split(cluster.output, manifest["split"])
    cluster.ctl("get", "late", code=1)
    cluster.ctl("split", "close", "--yes", code=1)

    cluster.ctl("merge", cluster.data(2) / unmerged["backup"], "--after", unmerged["after"], "--yes")
    equal(cluster.ctl("get", "late").stdout, LATE, "a merged key")
    wait_states(cluster.output, {3: "silent"})
    cluster.start(3)  # its log has no more than the merged backup
    wait_states(cluster.output, {})
