"""Nodes on different machines may use the same api_port and metrics_port."""

import json

from harness import equal, program, run, text_of
from hosts import OPEN_TOML, bootstrap

A, B = 'host = "192.0.2.1"\nport = 7001', 'host = "192.0.2.2"\nport = 7001'


def behind_nat(host, port, announced):
    return f'host = "{host}"\nport = {port}\nadvertise = "{announced}"'


# Each case has two nodes, the address on which both listen, and whether that is a conflict.
PAIRS = (
    (A, B, "127.0.0.1", False),
    (A, B, "0.0.0.0", False),
    (A, B, "::1", False),
    (A, B, "192.0.2.1", True),
    (A, 'host = "192.0.2.1"\nport = 7002', "127.0.0.1", True),
    ('host = "127.0.0.1"\nport = 7001', 'host = "127.0.0.2"\nport = 7001', "0.0.0.0", True),
    (behind_nat("10.0.0.1", 7001, "192.0.2.1"), behind_nat("10.0.0.1", 7001, "192.0.2.2"), "10.0.0.1", False),
    (behind_nat("0.0.0.0", 7001, "192.0.2.1:1"), behind_nat("0.0.0.0", 7001, "192.0.2.1:2"), "127.0.0.1", False),
    (behind_nat("10.0.0.1", 7001, "192.0.2.1"), behind_nat("10.0.0.2", 7002, "192.0.2.1"), "127.0.0.1", False),
    (behind_nat("10.0.0.1", 7001, "192.0.2.1"), behind_nat("10.0.0.1", 7002, "192.0.2.1"), "127.0.0.1", True),
    (behind_nat("10.0.0.1", 7001, "192.0.2.1"), behind_nat("10.0.0.2", 7001, "192.0.2.1"), "127.0.0.1", True),
)


def test_a_port_conflicts_only_on_one_machine(env):
    file = env.dir / "cluster.toml"
    for kind in "api", "metrics":
        for *nodes, host, conflicts in PAIRS:
            file.write_text('[cluster]\nname = "two"\n' + "".join(
                f'[[node]]\nid = {id}\n{node}\n{kind}_host = "{host}"\n{kind}_port = 9001\n' for id, node in enumerate(nodes, 1)))
            done = run(["unshare", "--net", program("raftctl"), "config", "check", file], env.dir)
            equal((done.returncode != 0, "is already the" in text_of(done)), (conflicts, conflicts), file.read_text() + text_of(done))


def test_the_page_does_not_look_for_another_node_at_its_own_address(env):
    """The node runs in a network namespace, in which the other node cannot be reached."""
    file = env.dir / "cluster.toml"
    file.write_text('[cluster]\nname = "two"\ndata_directory = "data"\n' + "".join(
        f"[[node]]\nid = {id}\n{node}\nmetrics_port = 9001\n" for id, node in enumerate((A, B), 1)) + OPEN_TOML)
    bootstrap(file, 1)
    script = """ip link set lo up; ip address add 192.0.2.1/32 dev lo
                "$0" --cluster "$1" --id 1 >&2 &
                until curl -fs --noproxy '*' http://127.0.0.1:9001/api/status; do kill -0 $!; sleep 0.1; done"""
    done = run(["unshare", "-npf", "--mount-proc", "--kill-child", "sh", "-ec", script, program("raftd"), file], env.dir)
    equal(done.returncode, 0, text_of(done))
    equal([m["metrics"] for m in json.loads(done.stdout)["members"]], ["127.0.0.1:9001", ""], "the addresses of the pages")
