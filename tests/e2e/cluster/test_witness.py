"""Two servers and a witness."""

import json
import os
import ssl
import sys
import time

import rawpeer
from commands import says
from harness import Cluster, Proc, check, equal, limit, slow, wait_for
from hosts import HostCluster
from load import Load
from managed import ManagedCluster
from rawpeer import fields, frame, message
from witnesses import MARKER, add_witness, files_with, start_with_witness, wait_settled

SNAPSHOT, APPEND = 12, 5
SNIFFER = """import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
s.setsockopt(socket.SOL_SOCKET, 33, 1 << 26)
out = open(sys.argv[1], "wb", 0)
print("listens", flush=True)
while True:
    out.write(s.recv(1 << 17))
"""


@limit(300)
def test_each_server_fails_in_turn_under_load(env):
    with Cluster(env.dir, start=False) as cluster:
        start_with_witness(cluster)
        mount = cluster.mount()
        load = Load(env.dir, [mount.path], workers=4)
        load.start()
        for turn in range(20 if os.environ.get("E2E_FULL") else 4):
            server = cluster.wait_leader([1, 2]) if turn % 4 < 2 else 3 - cluster.wait_leader([1, 2])
            cluster.pause(server)  # as after a power cut, no connection is closed
            began = time.monotonic()
            (mount / "turn").write_text(str(turn))
            check(time.monotonic() - began < slow(3), f"the write has taken {time.monotonic() - began:.1f} s")
            cluster.kill(server)
            cluster.start(server)
            wait_settled(cluster.ctl)
        cluster.kill(3)
        (mount / "turn").write_text("without the witness")
        load.stop()
        equal(load.failures(), [], "failed operations")
        load.verify(mount.path)
        env.note(f"{load.acknowledged()} writes; the slowest took {load.slowest:.1f} s")


def test_status_does_not_wait_for_the_mounts_of_a_witness(env):
    with Cluster(env.dir, start=False) as cluster:
        start_with_witness(cluster)
        cluster.kill(1, 2)
        said = cluster.ctl("status", code=None).stdout
        check(b"witness" in said and b"no node sent its list" not in said, said)


@limit(120)
def test_a_witness_gets_no_name_content_or_attribute(env):
    with HostCluster(env.dir, start=False) as cluster:
        sniffers = [Proc("sniffer", [*cluster.inside(id), sys.executable, "-c", SNIFFER, env.dir / f"seen-{id}"],
                         env.dir / f"sniffer-{id}.txt") for id in (2, 3)]
        wait_for(lambda: all("listens" in sniffer.said() for sniffer in sniffers), 10, "the sniffers")
        start_with_witness(cluster)
        mount = cluster.mount()

        def write_markers(number):
            name = f"{MARKER.decode()}{number}"
            (mount / name).mkdir()
            (mount / name / "file").write_bytes(MARKER * 50)
            os.setxattr(mount / name, f"user.{name}", MARKER)

        write_markers(1)
        cluster.kill(2)
        write_markers(2)  # the witness gets these entries before they are committed
        cluster.start(2)
        wait_settled(cluster.ctl)
        cluster.ctl("member", "remove", 3, "--yes")
        cluster.stop(3)
        os.rename(cluster.data(3), env.dir / "old-3")
        write_markers(3)

        def are_logs_cut():
            (mount / "large").write_bytes(MARKER * 100000)
            return not any((cluster.data(id) / "wal/log-0000000000000001").exists() for id in (1, 2))

        wait_for(are_logs_cut, 80, "both servers to delete the beginning of their logs")
        cluster.ports[4], cluster.host = cluster.ports[3], lambda id, host=cluster.host: host(min(id, 3))
        cluster.inside = lambda name, inside=cluster.inside: inside(3 if name == 4 else name)
        cluster.join(4, 1, "--witness")
        cluster.ctl("member", "add", 4, cluster.address(4), "--witness", "--wait")
        says(cluster.log(1).read_text() + cluster.log(2).read_text(), "snapshot of entry \\d+ for node 4")
        cluster.kill(1)
        write_markers(4)
        for sniffer in sniffers:
            sniffer.kill()
        check(files_with(cluster.data(2), MARKER) and MARKER in (env.dir / "seen-2").read_bytes(), "a server lacks the marker")
        seen = (env.dir / "seen-3").read_bytes()
        check(b"e2e" in seen and MARKER not in seen, "the witness has received the marker")
        equal(files_with(cluster.data(4), MARKER) + files_with(env.dir / "old-3", MARKER), [], "files with the marker")


def test_the_certificate_of_a_witness_can_read_and_change_nothing(env):
    with Cluster(env.dir, start=False) as cluster:
        start_with_witness(cluster, tls=True)
        cluster.ctl("set", "color", "blue")
        own = ["--cert", cluster.tls / "node-3.pem", "--key", cluster.tls / "node-3.key"]
        for command in (("get", "color"), ("set", "color", "red"), ("ls",), ("backup", env.dir / "copy"), ("transfer", 1),
                        ("member", "remove", 1, "--yes")):
            cluster.ctl(*own, *command, code=4)
        context = ssl.create_default_context(cafile=cluster.tls / "ca.pem")
        context.check_hostname = False
        context.load_cert_chain(*own[1::2])

        def greet(id, hello):
            peer = rawpeer.Peer(cluster.address(id))
            peer.socket = context.wrap_socket(peer.socket)
            peer.send(hello)
            return peer, fields(peer.receive()[1])

        peer, reply = greet(3, rawpeer.hello(cluster.name.encode()))
        peer.close()
        cluster.kill(3)
        for kind, payload in ((rawpeer.RAFT, message(f1=APPEND, f2=3, f3=1, f4=99)), (SNAPSHOT, message(f1=3, f2=1, f3=99, f4=99, f5=99))):
            peer, answer = greet(1, rawpeer.hello(cluster.name.encode(), 3, reply[4], 1))
            equal(answer.get(5, 0), 0, "the error in the answer to the hello")
            peer.send(frame(kind, payload))
            check(peer.closed(), f"the node has accepted a frame of type {kind}")
            peer.close()
        equal(cluster.ctl("get", "color").stdout, b"blue", "the value")
        check(cluster.status()[1]["term"] < 99, "the witness has raised the term")


@limit(120)
def test_the_cluster_waits_for_the_only_copy(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        says(a.ctl("token", "create", "--role", "witness", code=1), "Add a second such node")
        b = cluster.host("b").join(a.invitation)
        says(a.ctl("status"), "--role witness")
        w = add_witness(cluster, a)
        equal(files_with(w.data, b"PRIVATE KEY"), [w.tls / "host.key"], "private keys of the witness")
        check(not w.mount.exists(), "the witness has a mount point")
        says(w.ctl("get", "color", code=4), "witness")
        says(w.ctl("backups", "on", code=2), "witness")
        says(a.ctl("transfer", w.id, code=1), "cannot lead")
        w.ctl("watch", code=4)
        w.ctl("monitor", "--once", code=4)
        w.ctl("doctor")
        equal(sorted(mount["host"] for mount in json.loads(a.ctl("status", "--json"))["mounts"]), ["a", "b"], "the mounts")
        equal(json.loads(w.ctl("status", "--json"))["nodes"][0]["disk_free"], None, "what the witness sees of a disk")
        says(b.ctl("leave", "--dry-run"), "only one voter has the data")
        (a / "color").write_text("blue")
        b.kill()
        (a / "color").write_text("green")
        says(str(json.loads(a.ctl("status", "--json"))["warnings"]), f"only on the disk of node {a.id}")
        says(a.ctl("doctor", code=None), "only on the disk")
        (a / MARKER.decode()).mkdir()
        a.ctl("access", "grant", "everyone", "read", MARKER.decode())
        a.invite("--group", MARKER[1:].decode())
        equal(files_with(w.data, MARKER[1:]), [], "files with the name of a rule or a group")
        a.kill()
        b.launch()
        wait_for(lambda: f"is waiting for node {a.id}" in b.ctl("doctor", code=None), 30, "doctor to name the server")
        b.ctl("get", "color", "--timeout", 1, code=3)
        w.stop()
        says(w.ctl("recover", w.data / "nodes" / str(w.id), "--yes-i-may-lose-data", code=2), "witness")
        w.launch()
        a.start()
        wait_settled(b.ctl)
        equal(b.ctl("get", "color"), "green", "the value")


@limit(120)
def test_a_third_node_is_replaced_by_a_witness_and_back(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        load = Load(env.dir, [a.mount], workers=1)
        load.start()
        w = add_witness(cluster, a)
        says(cluster.host("second").fail("join", *a.invite("--role", "witness"), code=1), "only one")
        c.ctl("leave", "--yes")
        equal(sorted(a.members().values()), ["voter", "voter", "witness"], "the members")
        w.ctl("rebuild")
        wait_settled(a.ctl)
        cluster.host("d").join(b.invite())
        w.ctl("leave", "--yes")
        equal(list(a.members().values()), ["voter"] * 3, "the members")
        load.stop()
        equal(load.failures(), [], "failed operations")
        load.verify(b.mount)


@limit(120)
def test_the_server_that_is_behind_is_recovered_and_gets_a_new_witness(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        w = add_witness(cluster, a)
        a.ctl("set", "color", "blue")
        equal(b.ctl("get", "color"), "blue", "the value")
        b.kill()
        a.ctl("set", "color", "green")
        a.kill()
        b.ctl("recover", b.data / "nodes" / str(b.id), "--yes-i-may-lose-data")
        b.start()
        wait_for(lambda: b.ctl("get", "color", code=None) == "blue", 20, "the recovered server")
        said = wait_for(lambda: "(w) was left out" in (text := b.ctl("doctor", code=None)) and text, 30, "doctor to name the witness")
        check("leave" not in said and "second cluster" not in said, said)
        says(w.ctl("doctor", code=1), "first add the second")
        cluster.host("c").join(b.invite())
        w.ctl("rejoin", *b.invite("--role", "witness"))
        b.kill()
        cluster.host("c").ctl("set", "color", "red")


@limit(60)
def test_four_nodes_and_a_witness_survive_the_loss_of_a_site(env):
    with Cluster(env.dir, n=5, start=False) as cluster:
        start_with_witness(cluster)
        for site in (1, 2), (4, 5):
            cluster.ctl("set", "before", site[0])
            cluster.kill(*site)
            cluster.ctl("set", "after", site[0])
            equal(cluster.ctl("get", "before").stdout, str(site[0]).encode(), "the value")
            cluster.start(*site)
            wait_settled(cluster.ctl, "2 more failures")


@limit(90)
def test_a_join_with_a_mount_point_warns_of_the_token_of_a_witness(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        invitation = cluster.grow("a", "b")[0].invite("--role", "witness")
        w = cluster.host("w")
        w.launch("join", *invitation).wait_said("(?s)ignores --mount.*ready: this host is the witness")


@limit(90)
def test_the_second_join_invites_a_witness_and_the_commands_know_it(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        check("to add a witness" not in a.said(), "a single node invites a witness")
        says(b.said(), "as a full node, which gets all data")
        says(b.said(), "raftctl token create --role witness")
        equal(b.said().count("raftctl join "), 1, "the number of join commands")
        w = cluster.host("w").launch("join", *b.invite("--role", "witness"))
        w.wait_said("ready: this host is the witness")
        equal(json.loads(w.ctl("whoami", "--json")),
              {"name": "w", "role": "witness", "groups": [], "rights": [{"right": "none", "directory": "/"}]}, "whoami")
        says(w.ctl("config", "check"), "\nwitness 3\n")
        wait_for(lambda: json.loads(a.ctl("config", "check", "--json"))["witness"] == 3, 10, "a server to list the witness")
        w.kill()
        wait_for(lambda: f"\nwitness: 3 {w.address}\n" in (a / ".raft/status").read_text(), 10, "the mount to name the witness")
        a.ctl("cert", "create", "service", "--out", env.dir / "service")
        said = a.ctl("member", "remove", "w", "--yes")
        check("locks out" in said and not any(word in said for word in ("invalid", "authority", "mounts")), f"member remove says: {said}")
        cluster.host("c").join(b.invitation)
