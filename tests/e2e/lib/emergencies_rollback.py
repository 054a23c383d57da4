"""The emergencies of machines that go back to a snapshot. test_rollback.py runs them."""

import os
import re
import shutil

from harness import check, equal, errno_of, wait_for
from night import emergency, ip_of, node_dir, restart

CAUSES = ["first host rolled back", "follower rolled back", "nodes differ, keep the majority", "nodes differ, keep the single node"]


def take_snapshot(directory):
    shutil.copytree(directory, f"{directory}.snapshot", symlinks=True, ignore=shutil.ignore_patterns("*.sock", "control"))


def roll_back(directory):
    shutil.rmtree(directory)
    shutil.move(f"{directory}.snapshot", directory)


def wait_for_stored_commit(directory, index):
    """Before that, a node that crashes takes its last changes for unfinished (docs/guide/hosts.md)."""
    state = directory / "wal" / "state"
    wait_for(lambda: int.from_bytes(state.read_bytes()[80:88], "little") >= index, 10, "the node to store its commit index")


def write(path, text):
    wait_for(lambda: errno_of(path.write_text, text) == "ok", 30, f"a write to {path}")


def wait_for_copies(night, name):
    for host in night.places:
        wait_for(lambda: errno_of((host / name).read_text) == "ok", 30, f"{name} on {host.name}")


@emergency("follower rolled back")
def follower_rolled_back(night):
    """Without host b there is no leader, so the node cannot catch up."""
    a, b, c = night.places[:3]
    c.kill()
    take_snapshot(node_dir(c))
    c.start()
    night.wait_healthy(c)
    b.kill()
    night.add_file()  # so host a knows that host c has this change
    c.kill()
    wait_for(lambda: '"leader":null' in a.ctl("status", "--json").replace(" ", ""), 10, "host a to have no leader")
    roll_back(node_dir(c))
    restart(c)
    finding = night.find(a)
    check("was rolled back to an older state" in a.ctl("status"), "status does not warn")

    def go_to_host(step):
        check(f"on {ip_of(b)};" in step, f"the wrong host in: {step}")
        night.follow(b, night.find(b, "is not running"))
    night.follow(a, finding, hands={"^raftctl doctor": go_to_host})


@emergency("first host rolled back")
def first_host_rolled_back(night):
    """Begins with a cluster of one host."""
    [a] = night.places
    a.stop()
    take_snapshot(a.data)
    a.start()
    night.places += [night.cluster.host(name).join(a.invite()) for name in "bc"]
    night.add_file()
    a.kill()
    roll_back(a.data)
    restart(a)
    night.follow(a, night.find(a, true="joined later", at_once=False), true="joined later", working=night.places[1],
                 hands={"^# stop": lambda _: a.stop()})


def make_nodes_differ(night, tag):
    """Only host a has the file newer-TAG, and only the others have other-TAG."""
    a, b, c = night.places[:3]
    for host in (b, c):
        host.kill()
        take_snapshot(host.data)
    for host in (b, c):
        restart(host)
    write(a / f"newer-{tag}", "newer")
    wait_for_copies(night, f"newer-{tag}")
    wait_for_stored_commit(node_dir(a), int(os.getxattr(a / f"newer-{tag}", "user.raft.version")))
    for host in (a, b, c):
        host.kill()
    for host in (b, c):
        roll_back(host.data)
        restart(host)
    b.wait_said("is mounted at")
    write(b / f"other-{tag}", "other")
    restart(a)


def choose_side(night, tag, side, hands=None):
    """Follow the advice on host a. Returns the directory with the copies."""
    a, *others = night.places
    night.find(a, "which is in the majority: [0-9]", at_once=False)  # the nodes notice the difference one after the other
    finding = night.find(a, true=side)
    check(re.search(f"node {a.id}: [-0-9: ]+, newer-{tag}, by a.* in the majority: [-0-9: ]+, other-{tag}, by b", finding.text),
          f"wrong last changes in: {finding.text}")
    for host in others:
        remote = night.find(host, "differs from that of the majority.*, which is in the majority: ")  # both sides have responded
        equal(remote.steps, [(None, f"raftctl doctor  # on {ip_of(a)}")], f"advice on {host.name}")
        equal(f"newer-{tag}" in remote.text, "--mount-only" not in host.args, f"whether {host.name} sees names in: {remote.text}")

    def compare(output):
        check(re.search(f"node{a.id}: newer-{tag}", output) and f"majority: other-{tag}" in output, f"diff has printed: {output}")
        write(others[0] / f"late-{tag}", "late")
    night.follow(a, finding, true=side, hands={"^# stop": lambda _: a.stop(), "^diff": compare, **(hands or {})})
    return re.search(r"mkdir .* (\S+)", finding.steps[0][1])[1]


def expect_files(night, present, absent):
    for host in night.places:
        wait_for(lambda: errno_of((host / present).read_text) == "ok" and errno_of((host / absent).read_text) == "ENOENT", 30,
                 f"{present} instead of {absent} on {host.name}")


@emergency("nodes differ, keep the majority")
def keep_majority(night):
    make_nodes_differ(night, 1)
    copies = choose_side(night, 1, "of the majority")
    expect_files(night, "late-1", "newer-1")
    a = night.places[0]
    equal(a.ctl("extract", f"{copies}/node{a.id}.backup", "newer-1"), "newer", "the change that was given up")


@emergency("nodes differ, keep the single node")
def keep_single_node(night):
    def on_other_host(step):
        verb, id = re.search(r"(stop|start) node (\d+)", step).groups()
        getattr(next(host for host in night.places if host.id == int(id)), verb)()
    a = night.places[0]
    make_nodes_differ(night, 2)
    copies = choose_side(night, 2, f"of node {a.id}", {"^# on ": on_other_host})
    expect_files(night, "newer-2", "other-2")
    equal(a.ctl("extract", f"{copies}/majority-last.backup", "late-2"), "late", "the last change that was given up")
    equal(list(a.members().values()), ["voter"] * 3, "the members")
    wait_for(lambda: a.ctl("split", code=1).count("not merged\n") == 2, 30, "both other nodes to report their changes")
    a.ctl("split", "close", "--discard", "--yes")
