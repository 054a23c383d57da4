"""A running cluster switches to a newer protocol version. With RAFTFS_TEST_NEXT_VERSION in their environment, nodes also support a
version NEXT, which adds only a flag that does nothing. A pin at the protocol version of the last release makes a node
behave like a program of that release."""

import errno
import fcntl
import json
import os

from harness import Proc, check, equal, limit, program, text_of, wait_for
from managed import ManagedCluster
from rawpeer import REPLY, REQUEST, Peer, fields, frame, hello, message
from releases import LAST_PROTOCOL, protocol_of_today

OLD, NEXT = LAST_PROTOCOL, protocol_of_today() + 1
SESSION_OPEN, PUT = 1, 12 # src/model/op.h
FLAG_OF_NEXT = 1 << 30


def two_versions(env, **options):
    """A cluster whose programs support versions OLD to NEXT. The environment variable affects only this test's process."""
    os.environ["RAFTFS_TEST_NEXT_VERSION"] = "1"
    return env.cluster(**options)


def hold(cluster):
    """Write a second cluster file, with which a node supports only versions up to OLD. Returns its path."""
    held = cluster.directory / "held.toml"
    held.write_text(cluster.toml.read_text().replace("[raft]", f"protocol_version_max = {OLD}\n\n[raft]"))
    return held


def start_held(cluster, id, held):
    args = [program("raftd"), "--cluster", held, "--id", id]
    cluster.nodes[id] = Proc(f"raftd {id}", args, cluster.log(id))


def protocols(cluster):
    return {id: (n["protocol_version"], n["protocol_version_max"]) for id, n in cluster.status().items()}


def wait_protocols(cluster, wanted):
    wait_for(lambda: protocols(cluster) == wanted, 10, f"protocol versions {wanted}")


def mixed(env):
    """Three nodes, of which node 3 supports only version OLD."""
    cluster = two_versions(env, start=False)
    held = hold(cluster)
    start_held(cluster, 3, held)
    cluster.start(1, 2)
    cluster.wait_ready()
    return cluster, held


def lead(cluster, id):
    """Make `id` the leader, by pausing any other leader until a new one is elected."""
    while cluster.wait_leader() != id:
        other = cluster.wait_leader()
        if other == id:
            break
        cluster.pause(other)
        cluster.wait_leader([i for i in cluster.ids if i != other])
        cluster.resume(other)
        cluster.wait_ready()


def use(m, text):
    """Make changes of every kind."""
    directory = m / f"dir-{text}"
    directory.mkdir()
    (directory / "a").write_text(text)
    with open(directory / "a", "a") as f:
        f.write(text)
    equal((directory / "a").read_text(), text * 2, "a file that was appended to")
    (directory / "a").chmod(0o600)
    equal(os.listdir(directory), ["a"], "names listed")
    (directory / "b").hardlink_to(directory / "a")
    (directory / "a").rename(directory / "c")
    (directory / "s").symlink_to("c")
    (directory / "c").unlink()
    equal((directory / "b").read_text(), text * 2, "its other name")
    (directory / "s").unlink()
    (directory / "b").unlink()
    directory.rmdir()
    (m / "kept").write_text(text)


def put_with_flag(cluster, flag):
    """The error in the leader's reply to a change with this flag."""
    peer = Peer(cluster.address(cluster.wait_leader()), hello(cluster.name.encode(), high=NEXT))

    def ask(session, seq, op):
        peer.send(frame(REQUEST, message(f1=1 + seq, f2=session, f3=seq, f4=seq, f7=op)))
        kind, payload = peer.receive()
        equal(kind, REPLY, "type of the answer")
        reply = fields(payload)
        equal(reply[29], cluster.status()[cluster.wait_leader()]["protocol_version"], "protocol version in a reply")
        zigzag = reply.get(2, 0)
        return zigzag >> 1 ^ -(zigzag & 1), reply.get(4, 0)

    err, session = ask(0, 0, message(f1=SESSION_OPEN, f8=10000))
    equal(err, 0, "error of opening a session")
    return ask(session, 1, message(f1=PUT, f2=flag, f41=b"new", f42=b"one"))[0]


@limit(90)
def test_a_mixed_cluster_works_and_switches_when_its_last_node_is_newer(env):
    cluster, held = mixed(env)
    with cluster:
        m = cluster.mount()
        wait_protocols(cluster, {1: (OLD, NEXT), 2: (OLD, NEXT), 3: (OLD, OLD)})
        check(f"{OLD} of {NEXT}" in cluster.ctl("status").stdout.decode(), "raftctl status does not show that two nodes are held back")
        lead(cluster, 3)
        use(m, "old")
        lead(cluster, 1)
        use(m, "new")
        equal(put_with_flag(cluster, FLAG_OF_NEXT), -errno.EOPNOTSUPP, "a change that one member does not know")
        cluster.wait_agreed()
        equal(protocols(cluster), {1: (OLD, NEXT), 2: (OLD, NEXT), 3: (OLD, OLD)}, "protocol versions")

        cluster.kill(3) # the cluster must not switch while a member is down
        (m / "alone").write_text("two of three")
        equal(protocols(cluster), {1: (OLD, NEXT), 2: (OLD, NEXT)}, "protocol versions while a member is down")
        cluster.start(3)
        wait_protocols(cluster, {1: (NEXT, NEXT), 2: (NEXT, NEXT), 3: (NEXT, NEXT)})
        use(m, "all")
        equal(put_with_flag(cluster, 1 << 31), -errno.EOPNOTSUPP, "a change that these programs do not know")
        check(not (m / "new").exists(), "a refused change was made")
        equal(put_with_flag(cluster, FLAG_OF_NEXT), 0, "a change that all members know")
        cluster.wait_agreed()
        equal((m / "alone").read_text(), "two of three", "a file from before")


@limit(60)
def test_an_older_node_is_refused_after_the_switch_with_both_versions_named(env):
    with two_versions(env) as cluster:
        m = cluster.mount()
        wait_protocols(cluster, {1: (NEXT, NEXT), 2: (NEXT, NEXT), 3: (NEXT, NEXT)})
        m3 = (m / "before")
        m3.write_text("all")
        cluster.wait_agreed()
        cluster.stop(3)
        start_held(cluster, 3, hold(cluster))
        code = cluster.nodes[3].wait(10, "its refusal to start")
        said = cluster.nodes[3].said()
        check(0 < code < 99, f"exit code {code}")
        check(f"protocol version {NEXT}, but this node supports at most {OLD}" in said, f"versions are not named: {said[-1500:]}")
        (m / "after").write_text("works")
        cluster.start(3)
        cluster.wait_agreed()


@limit(60)
def test_a_member_that_never_started_neither_delays_the_switch_nor_joins_with_an_older_version(env):
    cluster = two_versions(env, start=False)
    with cluster:
        cluster.start(1, 2)
        cluster.wait_ready()
        wait_protocols(cluster, {1: (NEXT, NEXT), 2: (NEXT, NEXT)})
        start_held(cluster, 3, hold(cluster))
        wait_for(lambda: f"the connecting program {NEXT} to {NEXT}" in cluster.nodes[3].said(), 10, "node 3 to log why it cannot connect")
        refusal = f"the cluster uses protocol version {NEXT}, the connecting program supports {OLD} to {OLD}"
        wait_for(lambda: any(refusal in cluster.nodes[id].said() for id in (1, 2)), 10, "another node to log why it is refused")
        m = cluster.mount()
        (m / "a").write_text("two of three")
        equal(cluster.status()[3]["last"], 0, "entries that the refused node has got")
        cluster.stop(3)
        cluster.start(3)
        cluster.wait_agreed()


@limit(90)
def test_backups_of_a_newer_cluster_are_kept_with_a_warning(env):
    warning = f"newer protocol version {NEXT}, but this raftctl supports at most {NEXT - 1}"
    with two_versions(env, n=1) as cluster:
        wait_protocols(cluster, {1: (NEXT, NEXT)})
        cluster.ctl("set", "color", "blue")
        for options in [], ["--with-history"]:
            done = cluster.ctl("backup", env.dir / "kept", "--json", *options)
            said = json.loads(done.stdout)
            equal((said["records_checked"], said["bytes"]), (False, (env.dir / "kept").stat().st_size), "the result of the backup")
            check(warning in done.stderr.decode() and "were not verified" in done.stderr.decode(), f"no warning: {done.stderr}")
        check(warning in text_of(cluster.ctl("check", env.dir / "kept", code=1)), "check does not name the versions")

    with ManagedCluster(env.dir / "managed", quick_end=True) as cluster:
        host = cluster.host("a").init()
        wait_for(lambda: json.loads(host.ctl("status", "--json"))["nodes"][0]["protocol_version"] == NEXT, 10, f"protocol version {NEXT}")
        said = host.ctl("backups", "now")
        check(warning in said and "and verified" not in said, f"the daily backup printed: {said}")
        check(list(host.data.glob("backups/*.backup")), "the daily backup was not kept")


def test_lock_break_needs_confirmation_while_the_nodes_cannot_fence_the_holder(env):
    with env.cluster(1, start=False) as cluster:
        start_held(cluster, 1, hold(cluster))
        cluster.wait_ready()
        with open(cluster.mount("a") / "lock", "w") as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            refused = cluster.ctl("lock", "break", "lock", code=1)
            check("Stop that program first" in text_of(refused), f"the refusal: {text_of(refused)}")
            equal(cluster.ctl("lock", "break", "lock", "--yes").stdout, b"1 locks removed\n", "the output with --yes")
