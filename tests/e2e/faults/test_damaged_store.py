"""Records vanish from the database of a node. The node must notice that, answer nothing from its store, and get a copy."""

import contextlib
import http.client
import json
import os
import re
import socket
import urllib.request
from pathlib import Path

from etcd_api import Api
from harness import Cluster, check, equal, errno_of, free_ports, limit, run, text_of, wait_for
from load import Load

FILES = {f"conf/f{i}": f"value {i}".encode() for i in range(10)}
FOUND = "this node has a damaged store"
REPLACED = "replaced the damaged store"


class Fragile(Cluster):
    """A cluster with flushed files, whose nodes can lose records: see lose_record.c. With `cut`, the logs have lost their beginning."""

    def __init__(self, env, n=3, check_interval_s=86400, cut=True):
        super().__init__(env.dir, n, start=False)
        self.library = env.dir / "lose_record.so"
        done = run(["cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", self.library, Path(__file__).with_name("lose_record.c")], env.dir)
        equal(done.returncode, 0, f"exit code of the compiler: {text_of(done)}")
        os.environ["ASAN_OPTIONS"] = "verify_asan_link_order=0"
        self.metrics = dict(zip(self.ids, free_ports(n)))
        self.edit(r"\nid = (\d+)\n", lambda m: f"{m[0]}metrics_port = {self.metrics[int(m[1])]}\n")
        self.edit(r"\[cluster\]\n", f"[cluster]\ncheck_interval_s = {check_interval_s}\n")
        self.start()
        self.wait_ready()
        for key in FILES:
            self.ctl("set", key, "first")
        self.ctl("snapshot", "create", "old")
        for key, value in FILES.items():
            self.ctl("set", key, "-", data=value)
        if cut:
            self.cut_logs()
        self.wait_agreed()
        self.stop()
        self.start()
        self.wait_ready()

    def cut_logs(self):
        self.ctl("set", "secret", "x")
        self.ctl("destroy", "--yes", "secret")

    def change_members(self):
        """Afterwards only the stores have the list of members."""
        self.join(4)
        self.ctl("member", "add", 4, self.address(4))
        self.ctl("member", "remove", 4)
        self.stop(4)
        self.ids.remove(4)
        self.cut_logs()

    def edit(self, pattern, replacement):
        self.toml.write_text(re.sub(pattern, replacement, self.toml.read_text()))

    def inside(self, name):
        return ["env", f"LD_PRELOAD={self.library}"] if isinstance(name, int) else []

    def lose(self, id, kind):
        """Remove a record of this kind now, or at the next start of a stopped node. With "+", give it an impossible value."""
        request = self.data(id) / "lose"
        request.with_suffix(".new").write_text(kind)
        request.with_suffix(".new").rename(request)
        if id in self.running():
            wait_for(lambda: not request.exists(), 10, f"node {id} to lose a record")

    def wait_said(self, id, text, times=1):
        wait_for(lambda: self.log(id).read_text().count(text) >= times, 20, f"node {id} to log {text!r}")

    def metric(self, id, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics[id]}/metrics", timeout=10) as answer:
            return int(re.search(rf"^{name} (\d+)$", answer.read().decode(), re.M)[1])

    def check_healed(self, id, times=1):
        """The node must have all files again, and each damaged store beside its new one."""
        self.wait_said(id, REPLACED, times)
        wait_for(lambda: self.status()[id]["store_check"]["last_good"], 10, "a good check of the new store")
        self.wait_agreed()
        self.lead(id)
        equal({key: self.ctl("get", key).stdout for key in FILES}, FILES, f"the files while node {id} leads")
        equal(len(list(self.data(id).glob("store.damaged-*"))), times, "the number of stores that were kept aside")

    def lead(self, id):
        wait_for(lambda: self.ctl("transfer", id, code=None).returncode == 0, 20, f"node {id} to become leader")


@limit(90)
def test_the_next_check_heals_a_leader_and_a_follower_without_losing_a_write(env):
    with Fragile(env, check_interval_s=1) as c:
        mount = c.mount()
        (mount / "load").mkdir()
        load = Load(env.dir, [mount / "load"], workers=2)
        load.start()
        leader = c.wait_leader()
        c.lose(leader, "D")
        c.wait_said(leader, REPLACED)
        check(c.wait_leader() != leader, "the damaged node has not handed the leadership over")
        follower = next(id for id in c.ids if id not in (leader, c.wait_leader()))
        c.lose(follower, "D")
        c.wait_said(follower, REPLACED)
        load.stop()
        for id in leader, follower:
            c.check_healed(id)
            equal(c.metric(id, "raftfs_store_repairs_total"), 1, "the number of repairs")
            check(c.metric(id, "raftfs_store_checked_seconds") > 0, "the metric has no good check")
        load.verify(mount / "load")

        check(re.search(f"node {leader} .*has replaced its damaged store", text_of(c.ctl("status"))), "status omits the repair")
        findings = json.loads(c.ctl("doctor", "--json", code=None).stdout)["findings"]
        steps = [s["command"] for f in findings if f["check"] == "stores" for s in f["steps"] if s["command"].startswith("rm ")]
        equal(len(steps), 2, f"the number of doctor's commands that delete an old store, in {findings}")
        for step in steps:
            equal(run(["sh", "-c", step], env.dir).returncode, 0, f"exit code of {step}")
        check("damaged store" not in text_of(c.ctl("status")), "status still warns after the old stores were deleted")


@limit(90)
def test_a_node_that_starts_without_a_record_gets_a_copy(env):
    """The kinds: a name, an inode of the history, and two records without which the store does not open or has no members."""
    with Fragile(env) as c:
        c.change_members()
        for times, kind in enumerate("DiMG", 1):
            c.stop(1)
            c.lose(1, kind)
            c.start(1)
            c.check_healed(1, times)
        equal(sorted(c.members()), [1, 2, 3], "the members")


@limit(60)
def test_a_node_that_loses_its_members_at_a_new_address_gets_a_copy(env):
    with Fragile(env) as c:
        c.change_members()
        c.stop(1)
        c.lose(1, "M")
        old, c.ports[1] = c.ports[1], free_ports(1)[0]
        c.edit(rf"\nport = {old}\n", f"\nport = {c.ports[1]}\n")
        c.start(1)
        c.check_healed(1)


@limit(60)
def test_a_backup_that_meets_damage_heals_its_node_and_comes_from_another(env):
    with Fragile(env) as c:
        for times, kind in enumerate("Ii", 1):
            c.lead(1)
            c.lose(1, kind)
            c.ctl("backup", "--with-history", env.dir / f"backup-{times}")
            c.ctl("check", env.dir / f"backup-{times}")
            c.check_healed(1, times)


@limit(60)
def test_after_a_large_range_has_met_damage_the_repaired_node_answers_large_ranges(env):
    with Fragile(env) as c:
        keys = [f"many/{i:04}" for i in range(3000)]  # so many that a background job reads them
        for first in range(0, len(keys), 1000):
            c.ctl("txn", "-", data="".join(f"set {key} x\n" for key in keys[first:first + 1000]).encode())
        c.ctl("set", keys[-1], "x" * 5000)
        c.wait_agreed()
        c.stop(1)
        port, = free_ports(1)
        c.edit(r"\nid = 1\n", f"\nid = 1\napi_port = {port}\n")
        c.start(1)
        wait_for(lambda: c.status().get(1, {}).get("store_check", {}).get("last_good"), 10, "the check of the store at the start")
        c.lead(1)
        c.lose(1, "C+")  # the value of the last key
        whole_range = {"key": b"/many/", "range_end": b"/many0", "serializable": True}
        with contextlib.suppress(OSError, http.client.HTTPException):  # a damaged node closes its connections
            Api(port).send("kv/range", whole_range)
        c.check_healed(1)
        for _ in range(2):
            equal(len(Api(port).get(**whole_range)), len(keys), "keys in the range")
        equal(c.log(1).read_text().count(FOUND), 1, "times that the node has reported damage")


@limit(90)
def test_deleted_and_overwritten_files_of_a_store_are_found(env):
    def newest(pattern):
        return max((c.data(1) / "store").glob(pattern))

    def overwrite_cached_table():
        c.lead(1)
        c.ctl("export", env.dir / "export", "conf")
        with open(newest("*.sst"), "r+b") as table:
            table.write(bytes(64))

    def delete_manifest_while_stopped():
        c.stop(1)
        newest("MANIFEST-*").unlink()
        c.start(1)
    with Fragile(env, check_interval_s=1) as c:
        for times, damage in enumerate([overwrite_cached_table, lambda: newest("*.sst").unlink(), lambda: newest("CURRENT").unlink(),
                                        delete_manifest_while_stopped], 1):
            damage()
            c.check_healed(1, times)


def is_api_refused(c, id):
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(10)
        os.chdir(c.data(id))  # the whole path is too long for an address
        s.connect("api.sock")
        body = b'{"key": "Y29uZi9mMA==", "serializable": true}'
        try:
            s.sendall(b"POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
            return s.recv(100) == b""
        except ConnectionError:
            return True


def check_probes_name_the_damage(c, id):
    probes = [[f"http://127.0.0.1:{c.metrics[id]}/ready"]]
    if not c.tls:
        probes += [["--unix-socket", "api.sock", f"http://localhost/{path}"] for path in ("health", "readyz?verbose", "livez")]
    for probe in probes:
        said = text_of(run(["curl", "-s", "--noproxy", "*", "-w", "%{http_code}", *probe], c.directory, cwd=c.data(id)))
        check("damaged: " in said and said.endswith("503"), f"the answer of {probe[-1]}: {said}")


@limit(60)
def test_a_damaged_node_without_a_leader_answers_nothing_until_it_has_its_copy(env):
    with Fragile(env, check_interval_s=1) as c:
        c.change_members()  # so that node 1 can win the election if it has the longest log
        mount = c.mount(options="ro,read=local,cache=off,timeout=1")
        c.stop(2, 3)
        wait_for(lambda: errno_of((mount / "conf/f0").read_bytes) == "ok", 10, "a local read from node 1")
        check(c.tls or not is_api_refused(c, 1), "the intact node refuses a request of etcd's API")
        c.lose(1, "D")
        c.wait_said(1, FOUND)
        for _ in "before", "after a restart":
            check(errno_of((mount / "conf/f0").read_bytes) not in ("ok", "ENOENT"), "the damaged node answers a local read")
            check(c.tls or is_api_refused(c, 1), "the damaged node answers a request of etcd's API")
            check_probes_name_the_damage(c, 1)
            c.ctl("--timeout", 1, "backup", env.dir / "backup", code=3)
            equal((c.status()[1]["store_check"]["damaged"], c.metric(1, "raftfs_store_damaged")), (True, 1), "status and metric")
            c.kill(1)
            c.start(1)
            wait_for(lambda: 1 in c.status(), 10, "node 1 to run again")
        c.start(2)  # it needs the vote of the damaged node
        c.check_healed(1)
        equal((mount / "conf/f0").read_bytes(), FILES["conf/f0"], "a local read after the repair")


@limit(60)
def test_two_damaged_nodes_get_their_copies_from_the_third(env):
    with Fragile(env) as c:
        c.change_members()
        c.stop(3)
        c.ctl("set", "late", "node 3 lacks this")  # so only a damaged node can win the next election
        c.stop()
        c.lose(1, "D")
        c.lose(2, "I")
        c.start()
        c.check_healed(1)
        c.check_healed(2)
        equal(c.ctl("get", "late").stdout, b"node 3 lacks this", "the last write")


@limit(90)
def test_nodes_without_a_healthy_peer_stop_and_name_the_way_out(env):
    c = Fragile(env, n=2)
    c.stop()
    c.lose(1, "D")
    c.lose(2, "D")
    c.start()
    for id in c.ids:
        equal(c.nodes[id].wait(60), 1, f"exit code of node {id}")
        check("no healthy node leads" in c.nodes[id].said(), f"node {id} names no way out")


@limit(90)
def test_the_last_server_is_repaired_before_the_other_one_is_removed(env):
    with Fragile(env, n=2) as c:
        c.lead(1)
        c.lose(1, "D")
        c.ctl("member", "remove", 2, "--timeout", "30", seconds=60)
        check(REPLACED in c.log(1).read_text(), "node 2 was removed before node 1 had its copy")
        equal({key: c.ctl("get", key).stdout for key in FILES}, FILES, "the files on the last server")


@limit(60)
def test_the_only_node_stops_and_its_log_rebuilds_the_store(env):
    with Fragile(env, n=1, check_interval_s=1, cut=False) as c:
        c.lose(1, "D")
        equal(c.nodes[1].wait(10), 1, "exit code of the damaged node")
        c.start()
        equal(c.nodes[1].wait(10), 1, "exit code after a restart")
        step = next(f["next"] for f in json.loads(c.ctl("doctor", "--json", code=1).stdout)["findings"] if f["result"] == "problem")
        check(step.startswith("mv "), f"doctor's first step is: {step}")
        equal(run(["sh", "-c", step], env.dir).returncode, 0, f"exit code of {step}")
        c.start()
        c.wait_ready()
        equal({key: c.ctl("get", key).stdout for key in FILES}, FILES, "the files")


@limit(60)
def test_the_only_node_without_its_checks_gives_out_what_is_left(env):
    with Fragile(env, n=1) as c:
        c.stop()
        c.lose(1, "D")
        c.start()
        equal(c.nodes[1].wait(10), 1, "exit code of the damaged node")
        check("restore a backup" in c.nodes[1].said(), "the node does not name the way out")
        c.edit(r"check_interval_s = \d+", "check_interval_s = 0")
        c.start()
        c.wait_ready()
        equal(sum(c.ctl("get", key, code=None).stdout == value for key, value in FILES.items()), len(FILES) - 1, "files that are left")


def list_files(directory):
    return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in directory.rglob("*")}


@limit(90)
def test_a_large_store_is_checked_in_the_background_without_a_write(env):
    with Fragile(env, check_interval_s=1) as c:
        for i in range(40):
            c.ctl("set", f"large{i}", "-", data=os.urandom(1 << 20))
        c.wait_agreed()
        c.stop(1)
        c.lose(1, "D")
        c.start(1)
        c.check_healed(1)
        c.stop(1)
        c.start(1)

        def is_quiet_during_two_checks():
            before, checks = list_files(c.data(1)), c.log(1).read_text().count("it is intact")
            c.wait_said(1, "it is intact", checks + 3)
            return list_files(c.data(1)) == before
        c.wait_agreed()
        wait_for(is_quiet_during_two_checks, 20, "two checks during which the node writes nothing")
