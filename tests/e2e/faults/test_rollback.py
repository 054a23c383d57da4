"""Machines go back to a snapshot: the nodes notice it, serve no second truth, and doctor's advice leads to a healthy cluster."""

import json
import os
import re
import time
import urllib.error
import urllib.request

import emergencies_rollback
from emergencies_rollback import roll_back, take_snapshot, wait_for_stored_commit
from etcd_api import ApiCluster
from harness import check, equal, errno_of, free_ports, limit, text_of, wait_for
from managed import ManagedCluster
from night import Night
from on_call import Machine, OnCall, read_table


class Machines(ApiCluster):
    """Three nodes that were set up by hand, each with etcd's API and a page."""

    def __init__(self, env, more=""):
        super().__init__(env.dir / "cluster", 3, more, start=False)
        self.pages = dict(zip(self.ids, free_ports(3)))
        text = re.sub(r"(?m)^id = (\d+)$", lambda m: f"{m[0]}\nmetrics_port = {self.pages[int(m[1])]}", self.toml.read_text())
        self.toml.write_text(text.replace('name = "e2e"', f'name = "rollback{os.getpid()}"'))
        self.start()
        self.wait_ready()
        self.ctl("set", "conf", "yesterday")
        self.wait_agreed()

    def get(self, id, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.pages[id]}{path}", timeout=10) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metric(self, id, name):
        return int(re.search(rf"^raftfs_{name} (\d+)$", self.get(id, "/metrics")[1], re.M)[1])

    def take_snapshots(self, *ids):
        self.stop(*ids)
        for id in ids:
            take_snapshot(self.data(id))
        self.start(*ids)
        self.wait_ready()

    def roll_back_majority(self):
        """Nodes 2 and 3 lose the key `today`, and then get the key `new`. Node 1 stays down."""
        self.take_snapshots(2, 3)
        self.ctl("set", "today", "only on node 1")
        wait_for_stored_commit(self.data(1), self.wait_agreed()[1]["last"])
        self.kill(1, 2, 3)
        for id in (2, 3):
            roll_back(self.data(id))
        self.start(2, 3)
        self.ctl("set", "new", "after the rollback")

    def wait_diverged(self, *ids):
        wait_for(lambda: {id for id, n in self.status().items() if n["health"] == "diverged"} == set(ids), 20, f"{ids} to be diverged")


class Admin(OnCall):
    """Types doctor's advice on the machine that runs all nodes."""

    def __init__(self, env, cluster, cause):
        super().__init__(env.dir)
        self.cluster, self.machine = cluster, Machine(cluster)
        self.begin(read_table()[cause])

    def type(self, place, command):
        if not (found := re.match(r"raftd .* --id (\d+)$", command)):
            return super().type(place, command)
        self.cluster.start(int(found[1]))
        wait_for(lambda: int(found[1]) in self.cluster.status(), 10, "the node to answer")

    def stop_or_start(self, step):
        verb, id = re.search(r"(stop|start) .*node (\d+)", step).groups()
        getattr(self.cluster, verb)(int(id))

    def choose(self, side):
        self.follow(self.machine, self.find(self.machine, true=side), true=side, hands={"^#": self.stop_or_start})
        self.check_typed()


@limit(60)
def test_a_follower_that_went_back_catches_up_by_itself(env):
    with Machines(env) as c:
        node = c.follower()
        c.take_snapshots(node)
        for i in range(20):
            c.ctl("set", "conf", f"today {i}")
        c.wait_agreed()
        c.kill(node)
        roll_back(c.data(node))
        c.start(node)
        wait_for(lambda: (st := c.agreed()) and st[node]["health"] == "ok", 20, "the node to catch up")
        equal([c.metric(node, name) for name in ("rollbacks_total", "rolled_back", "diverged")], [1, 0, 0], "the metrics")
        c.stop(next(id for id in c.ids if id not in (node, c.wait_leader())))
        c.ctl("set", "conf", "with two nodes")


@limit(60)
def test_a_change_that_only_a_learner_has_is_kept_by_recovering_the_learner(env):
    with Machines(env) as c:
        c.join(4)
        c.ctl("member", "add", 4, c.address(4), "--learner")
        c.wait_agreed()
        c.take_snapshots(1, 2, 3)
        c.ctl("set", "today", "only on node 4")
        wait_for_stored_commit(c.data(4), c.wait_agreed()[4]["last"])
        time.sleep(1)  # the voters report their progress to the learner every 250 ms
        c.kill(1, 2, 3)
        for id in (1, 2, 3):
            roll_back(c.data(id))
        c.start(1, 2, 3)
        wait_for(lambda: "Recovering node 4 keeps" in text_of(c.ctl("doctor", code=None)), 20, "doctor to name the learner")
        c.stop(1, 2, 3, 4)
        c.ctl("recover", c.data(4), "--yes-i-may-lose-data")
        c.start(1, 2, 3, 4)
        equal(c.ctl("--endpoint", c.address(4), "get", "today", alone=True).stdout, b"only on node 4", "the learner's change")


def check_serves_nothing(env, c, mount):
    c.wait_diverged(1)
    c.ctl("--timeout", 0.3, "get", "today", code=3)
    for key in ("conf", "today"):
        check(errno_of((mount / key).read_bytes) not in ("ok", "ENOENT"), "the diverged node answers a local read")
    try:
        answer = c.api(1).send("kv/range", {"key": b"conf", "serializable": True})
        check(answer[0] != 200, f"the diverged node answers etcd's API: {answer}")
    except ConnectionError:
        pass
    check("diverged" in text_of(c.ctl("backup", env.dir / "backup", "--without-majority", code=3)), "backup does not name the cause")
    equal([c.get(1, path)[0] for path in ("/health", "/ready")], [503, 503], "the status of /health and /ready")


@limit(90)
def test_the_third_node_differs_and_serves_nothing_also_after_a_restart(env):
    with Machines(env) as c:
        mount = c.mount(options="ro,read=local,cache=off,timeout=1")
        c.roll_back_majority()
        c.start(1)
        c.wait_diverged(1)
        status = text_of(c.ctl("status", code=1))
        check("has diverged" in status and "survives no more failures: 2 of 3" in status, f"status has printed: {status}")
        wait_for(lambda: c.metric(2, "differing_peers") == 1, 10, "node 2 to know of the difference")
        equal((c.metric(1, "diverged"), c.metric(2, "diverged"), c.get(2, "/health")[0]), (1, 0, 200), "metrics and /health")
        equal([c.status()[id]["agreement"]["last_change"]["path"] for id in (1, 2)], ["today", "new"], "the last changes")
        for id in (1, 2):
            page = wait_for(lambda: json.loads(c.get(id, "/api/status")[1]).get("overview"), 10, "the overview of the page")
            equal((page["level"], [n["id"] for n in page["nodes"] if n["health"] == "diverged"]), ("bad", [1]), f"the page of node {id}")
        for _ in range(3):  # each backup may begin with another node
            c.ctl("backup", env.dir / "majority")
            c.ctl("extract", env.dir / "majority", "new")

        c.kill(1, 2, 3)
        c.start(1)
        check_serves_nothing(env, c, mount)
        c.start(2, 3)
        c.wait_leader()
        Admin(env, c, "nodes differ, keep the single node").choose("of node 1")
        wait_for(lambda: {n["health"] for n in (c.agreed() or {}).values()} == {"ok"}, 20, "all nodes to work")
        equal((mount / "today").read_text(), "only on node 1", "the change of node 1")
        equal(errno_of((mount / "new").read_text), "ENOENT", "the change of the majority")


@limit(90)
def test_the_third_node_returns_after_the_majority_has_cut_its_log(env):
    with Machines(env, "\n[log]\nkeep_entries = 10\n") as c:
        last = c.last()
        c.roll_back_majority()
        for i in range(30):
            c.ctl("set", "secret", i)
        c.ctl("destroy", "--yes", "secret", code=None)  # it cuts the logs
        wait_for(lambda: all(n["log_first"] > last + 20 for n in c.status().values()), 20, "the logs to be cut")
        c.start(1)
        c.wait_diverged(1)
        admin = Admin(env, c, "nodes differ, keep the majority")
        admin.row.commands[-1] = "--rebuild"
        admin.choose("of the majority")
        c.nodes[1] = admin.machine.daemons.pop()
        wait_for(lambda: [n["health"] for n in (c.agreed() or {}).values()] == ["ok"] * 3, 20, "all nodes to work")
        [copy] = c.data(1).parent.glob("1.sides-*/node1/today")
        equal(copy.read_text(), "only on node 1", "the saved change of node 1")
        c.ctl("get", "today", code=1)


@limit(60)
def test_two_nodes_that_differ_wait_for_the_third(env):
    with Machines(env) as c:
        c.roll_back_majority()
        c.stop(3)
        c.start(1)
        c.wait_diverged(1, 2)
        check("no majority: 0 of 3" in text_of(c.ctl("status", code=1)), "status counts a diverged node")
        report = text_of(c.ctl("doctor", "--timeout", 0.5, code=1))
        check("no majority agrees" in report and "--rebuild" not in report, f"doctor has printed: {report}")
        c.start(3)
        c.wait_diverged(1)
        equal(c.ctl("get", "new").stdout.strip(), b"after the rollback", "the change of the majority")


@limit(240)
def test_the_emergencies_of_the_table(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        hosts = cluster.grow(*"abc")
        hosts.append(cluster.host("web").join(hosts[0].invite(), "--mount-only"))
        Night(env, cluster, hosts).go_through(emergencies_rollback.CAUSES[1:])


@limit(120)
def test_the_first_host_goes_back_to_when_it_was_alone(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        Night(env, cluster, list(cluster.grow("a"))).go_through(emergencies_rollback.CAUSES[:1])


@limit(120)
def test_the_first_host_of_a_restored_cluster_goes_back_to_when_it_was_alone(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        lost = cluster.host("lost").init()
        lost.ctl("backup", env.dir / "backup")
        lost.kill()
        a = cluster.host("a").init("--restore", env.dir / "backup")
        Night(env, cluster, [a]).go_through(emergencies_rollback.CAUSES[:1])


def test_the_first_node_goes_back_to_when_it_was_alone(env):
    with env.cluster(1) as cluster:
        cluster.stop(1)
        take_snapshot(cluster.data(1))
        cluster.start(1)
        cluster.join(2)
        cluster.ctl("member", "add", "2", cluster.address(2))
        wait_for(lambda: "2 of 2 voters" in text_of(cluster.ctl("status", code=None)), 20, "node 2 to vote")
        cluster.ctl("set", "conf", "today")
        cluster.kill(1)
        roll_back(cluster.data(1))
        cluster.pause(2)
        cluster.start(1)
        cluster.ctl("set", "conf", "other", "--endpoint", cluster.address(1))  # without a change, it might just catch up
        cluster.resume(2)
        wait_for(lambda: "this node has diverged" in cluster.log(1).read_text(), 20, "node 1 to stop serving")


@limit(120)
def test_a_host_that_leaves_keeps_the_side_that_was_given_up(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, _ = hosts = cluster.grow(*"abc")
        Night(env, cluster, hosts).go_through(["nodes differ, keep the majority"])
        a.ctl("leave", "--yes")
        [kept] = a.data.glob("nodes.left-*/1.sides-*/node1.backup")
        equal(b.ctl("extract", kept, "newer-1"), "newer", "the change that only host a had")


@limit(120)
def test_a_diverged_host_makes_no_daily_backup_of_its_data_and_keeps_it_when_it_leaves(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = hosts = cluster.grow(*"abc")
        emergencies_rollback.make_nodes_differ(Night(env, cluster, hosts), 1)
        wait_for(lambda: "has diverged" in a.ctl("status", code=None), 20, "host a to be diverged")
        a.ctl("backups", "now")
        check("other-1" in a.ctl("extract", "latest", "--list"), "the daily backup lacks the change of the majority")
        check("no majority" in b.ctl("rebuild", code=3), "rebuild counts on the diverged node")
        for host in hosts:
            host.kill()
        check("diverged" in a.ctl("backups", "now", "--timeout", 0.5, code=3), "the daily backup does not name the cause")
        b.start_without_majority()
        for host in (c, a):
            host.start()
        a.ctl("leave", "--yes")
        [kept] = a.data.glob("nodes.left-*/1")
        b.ctl("backup", env.dir / "kept", "--from-data", kept)
        equal(b.ctl("extract", env.dir / "kept", "newer-1"), "newer", "the change that only host a had")
