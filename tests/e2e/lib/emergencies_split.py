"""Emergencies in which a host is recovered although the majority still works. backups/test_split.py runs them."""

import json
import re

from harness import check, equal, errno_of, wait_for
from night import emergency, node_dir
from sites import advice_of, merge_as_advised

YES, SPLIT = "--yes-i-may-lose-data", "--even-if-a-majority-runs"
STALL, CARRY_OVER, THIS_SIDE = CAUSES = ["MTU black hole", "left-out changes, keep the recovered cluster",
                                         "left-out changes, keep this side"]


@emergency(STALL)
def large_packets_dropped(night):
    host, network = night.places[-1], night.cluster.network
    host.stop()
    network.nft(host.name, "add table ip hole", "add chain ip hole input { type filter hook input priority 0; }",
                "add rule ip hole input iifname != lo ip length gt 600 drop")
    told = host.ctl("recover", node_dir(host), YES, code=1)
    check(told.count("accepts the connection, and then does not answer") == 2 and "nothing was changed" in told, told)
    told = night.shell(host, f"raftctl recover {node_dir(host)} {SPLIT} --json").stdout
    equal([other["seen"] for other in json.loads(told)["others"]], ["stalls"] * 2, "what recover has seen")
    host.launch()

    def judge(findings):
        check(not any("raftctl recover" in line for f in findings for _, line in f.steps), f"doctor offers recover: {findings}")
        return next((f for f in findings if re.search(night.row.says, f.text)), None)
    night.typed += [line for _, line in night.wait_for_report(host, judge, "that the nodes stall").steps]
    network.nft(host.name, "delete table ip hole")
    night.warnings += "|dropped large packets until"  # if the host detected the fault, doctor reports it for 15 more minutes
    host.wait_said("is mounted at")


def are_logs_equal(night):
    ends = {node["last"] for node in json.loads(night.shell(night.places[0], "raftctl status --json").stdout)["nodes"]}
    return len(ends) == 1 and None not in ends


def split(night):
    """Recover the first host alone, and change files on both sides. Returns doctor's finding on the second host."""
    recovered, *others = night.places
    for name in ("of-majority", "of-recovered", "removed"):
        recovered.ctl("set", name, "old")
    wait_for(lambda: are_logs_equal(night), 20, "equal logs")
    recovered.ctl("transfer", others[0].id)
    recovered.stop()
    for words in (["set", "of-majority", "new"], ["set", "added", "new"], ["delete", "removed"]):
        others[0].ctl(*words)
    recovered.ctl("recover", node_dir(recovered), YES, SPLIT)
    recovered.start()
    night.files.update(dict.fromkeys(["of-majority", "of-recovered", "added"], "new"))
    for host in others:
        host.wait_said("is missing 3 of this node's changes")
    recovered.ctl("set", "of-recovered", "new")  # an earlier request could still reach the old leader
    for host in others:
        advice_of(host, "rejoin")
    finding = night.find(others[0])
    check("is missing 3 of" in finding.text and "removed" not in finding.text, finding.text)
    return finding


def merge(night, host):
    merge_as_advised(host)
    night.typed.append("raftctl merge")


def stopping(host):
    return {"^# stop the raftctl command that runs with --foreground": lambda _: host.stop()}


@emergency(CARRY_OVER)
def carry_changes_over(night):
    recovered, first, second = night.places
    night.follow(first, split(night), working=recovered)
    night.solve(second, working=recovered)
    merge(night, first)
    equal(errno_of((recovered / "removed").stat), "ENOENT", "the file that the majority has removed")


@emergency(THIS_SIDE)
def keep_this_side(night):
    recovered, first, _ = night.places
    finding = split(night)
    finding.steps[:] = [step for step in finding.steps if step[0]]
    night.follow(first, finding, true="keep this side instead", hands=stopping(first))
    advice_of(recovered, "rejoin")
    night.solve(recovered, working=first)
    merge(night, recovered)
    equal(errno_of((recovered / "removed").stat), "ENOENT", "the file that the majority has removed")
