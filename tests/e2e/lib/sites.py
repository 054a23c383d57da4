"""A main site and standbys, on the hosts of managed.py."""

import json
import re
import shlex

from harness import program, wait_for


def join_standbys(cluster, inviter, *names):
    """Join hosts as standbys, all with the same token."""
    invitation = inviter.invite("--role", "standby", "--uses", len(names))
    hosts = [cluster.host(name) for name in names]
    for host in hosts:
        host.launch("join", *invitation).wait_said("this host is a standby")
    return hosts


def status_of(host):
    return json.loads(host.ctl("status", "--json"))


def standbys_of(host):
    """{id: seconds behind, or None}"""
    return {n["id"]: n["behind_seconds"] for n in status_of(host)["nodes"] if n["standby"]}


def voters_of(host):
    return sorted(id for id, kind in host.members().items() if kind == "voter")


def wait_applied(standby, leader):
    """Wait until the standby has applied every entry that is committed now."""
    goal = max(n["commit"] or 0 for n in status_of(leader)["nodes"])
    wait_for(lambda: any(n["id"] == standby.id and (n["applied"] or 0) >= goal for n in status_of(standby)["nodes"]), 20,
             f"the standby {standby.name} to catch up")


def block_reports(host):
    """Prevent the host's node from writing its split report."""
    report, = (path / "split-report" for path in (host.data / "nodes").iterdir() if path.name.isdigit())
    report.unlink(missing_ok=True)
    report.mkdir()


def advice_of(host, command):
    """Wait until doctor advises this command of raftctl. Returns its words, without the option --cluster."""
    found = wait_for(lambda: re.search(rf"(?m)(?:next|then): raftctl ({command}.*)$", host.ctl("doctor", code=None)), 60,
                     f"doctor on {host.name} to advise {command}", every=0.3)
    return shlex.split(re.sub(r" --(cluster|data-dir) \S+", "", found[1]))


def merge_as_advised(host, code=0):
    return host.ctl(*advice_of(host, "merge"), "--yes", code=code)


def raftctl_argv(host, *args):
    return [*host.inside, program("raftctl"), "--data-dir", host.data, *args]


def reads(path, text):
    try:
        return path.read_text() == text
    except OSError:
        return False


def writes(path, text):
    try:
        return path.write_text(text) == len(text)
    except OSError:
        return False
