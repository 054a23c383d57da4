"""What doctor and destroy say about OpenZFS, in a guest. Part of `make test-platforms`."""

import json
import re

from guests import Guest
from harness import TREE, check, cluster_toml, equal, limit


def advice_about_syncs(guest):
    findings = json.loads(guest.run("raftctl doctor --json --timeout 60").stdout)["findings"]
    return [(f["result"], f["next"]) for f in findings if "sync=disabled" in f["text"]]


@limit(600)
def test_doctor_names_a_dataset_that_ignores_syncs_and_destroy_names_zfs(env):
    create = re.search(r"zfs create .*", (TREE / "docs/guide/disks.md").read_text())[0]
    with Guest(env.dir) as guest:
        guest.must(f"modprobe zfs; truncate -s 6G /pool; zpool create -O sync=disabled rpool /pool; {create}")
        guest.install_raftfs()
        guest.write("/etc/raftfs/cluster.toml", cluster_toml("zfs", {1: 7001}, "/var/lib/raftfs"))
        guest.must("systemctl start raftd@1; zfs inherit sync rpool/raftfs")
        cure = "zfs set sync=standard rpool/raftfs"
        equal(advice_about_syncs(guest), [("warning", cure)], "the advice")
        guest.must(cure)
        equal(advice_about_syncs(guest), [], "the advice after the cure")
        said = guest.must("raftctl set secret blue --timeout 60; raftctl destroy secret --yes --timeout 60")
        check("Node 1 keeps its data on zfs" in said, said)
