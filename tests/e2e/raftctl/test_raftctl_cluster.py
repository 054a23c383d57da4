"""raftctl cluster: it runs the nodes as child processes, and works together with make up and make down."""

import json
import os
import re
import signal

from harness import TREE, Proc, check, cluster_toml, equal, free_ports, limit, program, run, text_of, wait_for
from hosts import bootstrap
from terminals import Terminal
from updown import processes_of, script


class Own:
    """A cluster file for this test alone, and raftctl with that file."""

    def __init__(self, env, n=3, name="own"):
        self.env, self.dir = env, env.dir / name
        self.dir.mkdir()
        self.toml = self.dir / "cluster.toml"
        self.ids = list(range(1, n + 1))
        self.ports = dict(zip(self.ids, free_ports(n)))
        self.toml.write_text(cluster_toml(name, self.ports))

    def ctl(self, *args, code=0, seconds=30):
        done = run([program("raftctl"), "--cluster", self.toml, *args], self.env.dir, seconds)
        equal(done.returncode, code, f"exit code of raftctl {' '.join(map(str, args))}: {text_of(done)}")
        return done.stdout.decode() + done.stderr.decode()

    def nodes(self):
        done = run([program("raftctl"), "--cluster", self.toml, "cluster", "status", "--json"], self.env.dir)
        return {n["id"]: n for n in json.loads(done.stdout)["nodes"]}

    def pid(self, id):
        return self.nodes()[id]["pid"]


@limit(60)
def test_a_cluster_in_the_foreground_shows_restarts_and_ends_its_nodes(env):
    own = Own(env)
    p = Proc("cluster start", [program("raftctl"), "cluster", "start", "--cluster", own.toml], env.dir / "start.log")
    wait_for(lambda: all(n["reachable"] for n in own.nodes().values()), 15, "the nodes to answer")
    check("starting 3 nodes" in p.said(), f"first output: {p.said()[:300]}")
    for id in own.ids:
        check(re.search(rf"^{id} \| .*raftd {id}: node {id} of cluster own listens", p.said(), re.M), f"node {id}'s lines: {p.said()}")
    check("\033" not in p.said(), "colours in a file")
    old = own.pid(2)
    os.kill(old, signal.SIGKILL)
    wait_for(lambda: own.pid(2) not in (None, old) and own.nodes()[2]["reachable"], 15, "node 2 to be started again")
    check("node 2: ended by signal 9" in p.said() and "started again in 0.25 s" in p.said(), f"the output does not report the killed node: {p.said()[-800:]}")
    check("pid" in own.ctl("cluster", "start", code=1), "a second start")
    own.ctl("set", "color", "blue")
    before = own.pid(3)
    check("node 3 restarted" in own.ctl("cluster", "restart", "3"), "cluster restart")
    check(own.pid(3) not in (None, before), "node 3 is the same process")
    os.kill(own.pid(1), signal.SIGTERM) # a node that ends after SIGTERM is not restarted
    wait_for(lambda: "node 1: stopped" in p.said(), 10, "node 1 to stop")
    equal(own.pid(1), None, "pid of a node that was stopped")
    own.ctl("cluster", "restart", "1")
    wait_for(lambda: own.nodes()[1]["reachable"], 10, "node 1 to come back")
    p.signal(signal.SIGINT)
    equal(p.wait(15), 0, f"exit code after Ctrl-C: {p.said()[-500:]}")
    equal(processes_of(own.toml), [], "processes left")
    equal(sorted(f for f in os.listdir(own.dir / "data") if f.endswith((".pid", ".restart"))), [], "files left")


@limit(60)
def test_a_cluster_as_a_daemon_and_its_status(env):
    own = Own(env)
    said = own.ctl("cluster", "start", "-d")
    check("is up: 3 nodes" in said and "leads" in said, f"start -d said {said}")
    equal(own.ctl("get", "none", code=1).strip(), "raftctl: none: no such key", "get, right after start -d")
    said = own.ctl("cluster", "status")
    for id in own.ids:
        check(re.search(rf"^{id} +127.0.0.1:{own.ports[id]} +{own.pid(id)} +(leader|follower)$", said, re.M), f"status of node {id}: {said}")
    check("supervised by" in said, f"status does not name the supervisor: {said}")
    os.kill(own.pid(1), signal.SIGKILL)
    wait_for(lambda: own.nodes()[1]["reachable"], 15, "the daemon to start node 1 again")
    check("ended by signal 9" in (own.dir / "data" / "supervisor.log").read_text(), "supervisor.log")
    check("listens on" in (own.dir / "data" / "raftd-1.log").read_text(), "raftd-1.log")
    check("stopped 3 nodes" in own.ctl("cluster", "stop"), "cluster stop")
    equal(processes_of(own.toml), [], "processes left")
    check("no node" in own.ctl("cluster", "stop"), "a second stop")
    said = own.ctl("cluster", "status", code=1)
    check("not running here" in said, f"status of a stopped cluster: {said}")
    facts = json.loads(own.ctl("cluster", "start", "-d", "--json"))
    equal((facts["cluster"], facts["nodes"], facts["leader"] in own.ids), ("own", 3, True), "cluster start -d --json")
    facts = json.loads(own.ctl("cluster", "restart", "2", "--json"))
    equal((facts["id"], facts["pid"]), (2, own.pid(2)), "cluster restart --json")
    equal(json.loads(own.ctl("cluster", "stop", "--json"))["stopped"], 3, "cluster stop --json")


@limit(90)
def test_a_cluster_of_five_works_with_two_nodes_killed(env):
    own = Own(env, n=5)
    own.ctl("cluster", "start", "-d", "--nodes", "1,2,3", "--no-auto-restart")
    own.ctl("set", "color", "blue")
    own.ctl("cluster", "restart", "4")
    own.ctl("cluster", "restart", "5")
    wait_for(lambda: all(n["reachable"] for n in own.nodes().values()), 15, "five nodes")
    for id in (1, 2):
        os.kill(own.pid(id), signal.SIGKILL)
    equal(own.ctl("get", "color"), "blue", "value with two of five killed")
    own.ctl("set", "color", "green")
    equal([own.pid(1), own.pid(2)], [None, None], "pids of the killed")
    said = own.ctl("cluster", "start", "-d", "--no-auto-restart")
    check("is up: 5 nodes" in said, f"start of the two killed nodes: {said}")
    own.ctl("cluster", "stop")
    equal(processes_of(own.toml), [], "processes left")


@limit(90)
def test_make_down_and_cluster_stop_understand_each_other(env):
    own = Own(env)
    own.ctl("cluster", "start", "-d")
    script(env, "down.sh", own.toml, own.dir / "mnt")
    equal(processes_of(own.toml), [], "processes after start -d and down.sh")
    check("supervisor.pid" not in os.listdir(own.dir / "data"), "supervisor.pid is left")
    script(env, "up.sh", own.toml, own.dir / "mnt")
    said = own.ctl("cluster", "start", "-d")
    equal(said.count("already runs"), 3, f"start after up.sh: {said}")
    own.ctl("cluster", "restart", "2")
    wait_for(lambda: own.nodes()[2]["reachable"], 10, "node 2 to answer")
    check("stopped 3 nodes" in own.ctl("cluster", "stop"), "cluster stop after up.sh")
    script(env, "down.sh", own.toml, own.dir / "mnt") # the mount
    equal(processes_of(own.toml), [], "processes left")


@limit(60)
def test_a_node_that_cannot_start_is_not_restarted_forever(env):
    own = Own(env, n=1)
    own.ctl("cluster", "start", "-d")
    own.ctl("cluster", "stop")
    own.toml.write_text(own.toml.read_text().replace('name = "own"', 'name = "other"'))
    p = Proc("cluster start", [program("raftctl"), "cluster", "start", "--cluster", own.toml], env.dir / "start.log")
    equal(p.wait(10), 1, f"exit code: {p.said()}")
    check("exited with status 4" in p.said() and "is not started again" in p.said(), f"output: {p.said()}")
    said = own.ctl("cluster", "start", "-d", code=3)
    check("supervisor.log" in said, f"start -d said {said}")


@limit(60)
def test_on_a_terminal_prefixes_have_colours_and_ctrl_c_ends_everything(env):
    own = Own(env)
    t = Terminal(env.dir, "cluster", "start", "--cluster", own.toml)
    t.expect(r"\033\[\d+m1 \|\033\[0m .*listens on")
    t.expect("candidate -> leader", 15)
    t.type("\x03")
    t.expect("stopping the nodes")
    equal(t.end(15), 0, "exit code after Ctrl-C")
    equal(processes_of(own.toml), [], "processes left")


@limit(60)
def test_a_changed_file_is_noticed_at_the_next_start(env):
    own = Own(env)
    start = ("cluster", "start", "-d", "--no-auto-restart")
    own.ctl(*start)
    text, pids = own.toml.read_text(), [own.pid(id) for id in own.ids]
    equal(own.ctl(*start).count("already runs"), 3, "nodes left alone by a start without a change")
    own.toml.write_text(text.replace("heartbeat_interval_ms = 50", 'heartbeat_interval_ms = "0.05s"'))
    equal(own.ctl(*start).count("already runs"), 3, "nodes left alone after a value got a unit")
    own.toml.write_text(text.replace("heartbeat_interval_ms = 50", "heartbeat_interval_ms = 40"))
    said = own.ctl(*start)
    equal(said.count("raft.heartbeat_interval_ms = 40"), 3, f"nodes restarted for a new heartbeat: {said}")
    check(not set(pids) & {own.pid(id) for id in own.ids}, "a node still runs with the old settings")
    port, = free_ports(1)
    for change, why in ((text.replace(str(own.ports[2]), str(port)), f"node.address = 127.0.0.1 port {port}"),
                        (text.replace('"./data"', '"./other"'), "data_directory"),
                        (text.replace('name = "own"', 'name = "other"'), "cluster.name = other")):
        own.toml.write_text(change)
        said = own.ctl(*start, code=1)
        check(why in said, f"start with a changed file does not say {why}: {said}")
    own.toml.write_text(text + f'\n[[node]]\nid = 4\nhost = "127.0.0.1"\nport = {port}\n')
    said = own.ctl(*start, code=1)
    check("node 4 is new" in said and "--rebuild" in said, f"start with a fourth node: {said}")
    own.toml.write_text(text)
    own.ctl("cluster", "stop")
    equal(processes_of(own.toml), [], "processes left")


def test_two_starts_at_once_start_each_node_once(env):
    own = Own(env)
    starts = [Proc(f"start {i}", [program("raftctl"), "--cluster", own.toml, "cluster", "start", "-d"], env.dir / f"start{i}.log") for i in range(2)]
    equal(sorted(p.wait(25) for p in starts), [0, 1], f"exit codes: {[p.said() for p in starts]}")
    check(any("already runs for this cluster" in p.said() for p in starts), f"output of the second start: {[p.said() for p in starts]}")
    equal(len(processes_of(own.toml)), 3, "nodes that run")
    own.ctl("cluster", "stop")
    equal(processes_of(own.toml), [], "processes left")


def test_a_stop_during_a_start_stops_the_nodes(env):
    own = Own(env)
    start = Proc("start", [program("raftctl"), "--cluster", own.toml, "cluster", "start", "-d"], env.dir / "start.log")
    wait_for(lambda: (own.dir / "data" / "supervisor.log").exists(), 15, "the start to begin")
    own.ctl("cluster", "stop")
    equal(processes_of(own.toml), [], f"processes after stop; start said {start.said()}")
    start.wait(25)
    equal(processes_of(own.toml), [], "processes after start and stop have ended")


def test_only_nodes_of_this_machine_are_started(env):
    own = Own(env)
    own.toml.write_text(own.toml.read_text().replace("127.0.0.1", "192.0.2.7").replace("192.0.2.7", "127.0.0.1", 1))
    bootstrap(own.toml, 1)
    said = own.ctl("cluster", "start", "-d")
    check("node 2 is not started here: its host 192.0.2.7 is another machine" in said, f"start: {said}")
    check("is up: 1 nodes" in said, f"start: {said}")
    equal(len(processes_of(own.toml)), 1, "nodes that run")
    check("another machine" in own.ctl("cluster", "restart", "2", code=2), "restart of a distant node")
    own.ctl("cluster", "stop")
    check("cannot run here" in own.ctl("cluster", "start", "--nodes", "1,2", code=2), "start of a distant node by its id")
    equal(processes_of(own.toml), [], "processes left")


def test_wrong_use_of_cluster_is_refused_with_2(env):
    own = Own(env)
    for args, why in ((["frob"], "start, stop, restart ID or status"), ([], "too few"), (["start", "x"], "unexpected argument"),
                      (["start", "--nodes", "4"], "no node '4'"), (["start", "--nodes", "1,1"], "twice"),
                      (["start", "--nodes", ""], "no node ''"), (["start", "--nodes", "1,x"], "no node 'x'"),
                      (["restart"], "ID of the node"), (["restart", "9"], "no node '9'"), (["stop", "--frob"], "unknown option")):
        said = own.ctl("cluster", *args, code=2)
        check(why in said, f"cluster {' '.join(args)}: {said}")
    said = text_of(run([program("raftctl"), "--endpoint", "127.0.0.1:1", "cluster", "stop"], env.dir))
    check("cluster file" in said, f"with an endpoint: {said}")


def test_the_example_files_work(env):
    for path in (TREE / "cluster.toml", TREE / "examples" / "five-nodes.toml"):
        done = run([program("raftctl"), "config", "check", path, "--json"], env.dir)
        equal(done.returncode, 0, f"{path.name}: {text_of(done)}")
        check(len(json.loads(done.stdout)["nodes"]) in (3, 5), f"nodes of {path.name}")


@limit(60)
def test_doctor_shows_how_to_start_a_stopped_cluster(env):
    own = Own(env)
    try:
        own.ctl("cluster", "start", "-d")
        own.ctl("cluster", "stop")
        said = own.ctl("doctor", "--timeout", "1", code=1)
        advice = re.search(r"next: raftctl (cluster start .*) --cluster", said)
        check(advice, said)
        own.ctl(*advice[1].split())
        own.ctl("set", "color", "blue")
    finally:
        own.ctl("cluster", "stop")
