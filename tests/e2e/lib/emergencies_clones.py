"""The row of docs/reference/alerts.md about clones. test_clones.py runs it."""

from clones import Clone
from harness import check, equal
from night import emergency, ip_of

CAUSES = ["cloned host"]


@emergency("cloned host")
def cloned_host(night):
    first, original, _ = night.places
    members = first.members()
    with Clone(night.cluster, original, "copy") as clone:
        for command in ["leave", "--yes"], ["leave", "--force"], ["move"]:
            check("raftctl leave --clone" in clone.ctl(*command, code=1), f"{command} on a stopped clone does not name the way out")

        # Doctor cannot reach the original now, so it asks the other nodes again.
        night.cluster.network.ip("copy", f"route add unreachable {ip_of(original)}")
        report = clone.ctl("doctor", "--timeout", "3", code=1)
        check("problem" in report, f"doctor prints no report: {report}")
        night.cluster.network.ip("copy", f"route del unreachable {ip_of(original)}")

        clone.launch().wait_said("this node is a clone.*raftctl leave --clone")
        check("raftctl move" not in clone.said(), clone.said())
        clone.wait_said("is mounted at")
        for command in ["rebuild"], ["move"], ["backups", "now"]:
            check("is a clone" in clone.ctl(*command, code=1), f"{command} does not recognize the clone")
        check("is not a clone" in original.ctl("leave", "--clone", "--yes", code=1), "the original leaves as a clone")
        warning = night.find(original, f"a clone of node {original.id} is running on {clone.ip}", at_once=False, result="warning")
        where = f"# on {clone.ip}, and not on the original; renames the data and the keys of the host, and deletes nothing"
        equal(warning.steps, [(None, f"raftctl leave --clone --data-dir {clone.data}  {where}")], "the advice on the original")
        warning = night.find(first, f"a clone of node {original.id}", at_once=False, result="warning")
        equal(warning.steps, [(None, f"raftctl leave --clone  {where}. Add --data-dir if the original uses that option")],
              "the advice elsewhere")

        night.solve(clone, true="should join the cluster", working=first, words={"NAME": "copy"})
        equal(first.members(), {**members, 4: "voter"}, "the members after the clone has joined")
        equal((clone / "file0").read_text(), night.files["file0"], "a file on the new host")
        equal(len(list(clone.copy.glob(f"nodes.left-*/{original.id}/wal"))), 1, "copies of the clone's data")
        clone.ctl("leave", "--yes")
    equal(first.members(), members, "the members at the end")
