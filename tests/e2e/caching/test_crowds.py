"""A leader with many clients: mounts reduce their load on it, and keep their caches and locks (docs/internals/leases.md)."""

import contextlib
import socket
import ssl
import threading
import time

import rawpeer
from caches import Counter, stopped_by_signal, wait_cached
from harness import Cluster, check, equal, limit, slow, wait_for
from locker import Locker
from rawpeer import fields, frame, message
from saved_copies import AVAILABLE, IMPATIENT, is_stale, wait_saved

CROWD = 100  # WIRE_CROWD_MIN
READS = 32  # the number of the status field that counts reads


def without_tls(env):
    cluster = Cluster(env.dir / "cluster", start=False)
    cluster.toml.write_text(cluster.toml.read_text().split("\n[tls]\n")[0])
    cluster.tls = None
    cluster.start()
    cluster.wait_ready()
    return cluster


@contextlib.contextmanager
def crowd_at(cluster):
    """Connect CROWD clients to each node. Yields a function that returns how many reads a node has served."""
    peers = {id: [rawpeer.Peer(cluster.address(id), rawpeer.hello(cluster.name.encode())) for _ in range(CROWD)] for id in cluster.ids}

    def reads_of(id):
        peers[id][0].send(frame(rawpeer.STATUS_REQUEST, message(f1=7)))
        while True:
            kind, payload = peers[id][0].receive()
            if kind == rawpeer.STATUS and fields(payload).get(1) == 7:
                return fields(payload).get(READS, 0)
    try:
        yield reads_of
    finally:
        for peer in sum(peers.values(), []):
            peer.close()


def find_follower(cluster, mount, reads_of):
    """Wait until a follower serves the reads of the mount's saved copy, and return its id."""
    def fetch_files():
        before = {id: reads_of(id) for id in cluster.ids}
        cluster.ctl("txn", data="".join(f"set d/{i} {time.time()}\n" for i in range(40)).encode())
        wait_saved(cluster, mount)
        return next((id for id in cluster.ids if id != cluster.wait_leader() and reads_of(id) - before[id] >= 40), None)
    return wait_for(fetch_files, 30, "a follower to serve the saved copy")


@limit(120)
def test_a_follower_serves_the_saved_copy_until_it_fails(env):
    with without_tls(env) as cluster, crowd_at(cluster) as reads_of:
        mount = cluster.mount("a", f"{AVAILABLE},saved={env.dir}/saved")
        follower = find_follower(cluster, mount, reads_of)
        cluster.pause(follower)
        cluster.ctl("set", "color", "blue")
        wait_for(lambda: b"blue" in (env.dir / "saved/copy").read_bytes(), 20, "the copy to have the new file")
        cluster.kill(follower)


@limit(90)
def test_an_idle_mount_asks_little_and_still_notices_an_outage(env):
    with without_tls(env) as cluster, crowd_at(cluster) as reads_of:
        cluster.ctl("set", "color", "blue")
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")
        wait_saved(cluster, mount)

        def is_quiet():  # with few clients, the mount would read five times a second
            leader = cluster.wait_leader()
            before = reads_of(leader)
            time.sleep(2)
            return reads_of(leader) - before <= 2
        wait_for(is_quiet, 30, "the mount to stop probing the leader")
        for id in cluster.ids:
            cluster.pause(id)
        wait_for(lambda: "no majority answers" in mount.proc.log.read_text(), 15, "the mount to notice the outage by itself")
        check(is_stale(mount.path), "the mount does not say that it is stale")
        equal((mount / "color").read_text(), "blue", "the file in the saved copy")
        cluster.kill(*cluster.ids)


def test_a_mount_that_renews_late_keeps_its_cache_but_no_changed_file(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        for name in "kept", "changed", "other":
            (a / name).write_text("old")
        for name in "kept", "changed", "other":
            wait_cached(b, (b / name).read_text)
        with stopped_by_signal(b):
            (a / "other").write_text("new")  # returns when the lease has expired
            (a / "changed").write_text("new")
        equal((b / "changed").read_text(), "new", "the file that has changed during the lapse")
        wait_cached(b, (b / "changed").read_text)
        equal(Counter(b).during((b / "kept").read_text), {}, "requests for the file that has not changed")


@contextlib.contextmanager
def many_handshakes(address):
    """Keep more TLS handshakes waiting than the node can begin."""
    host, port = address.rsplit(":", 1)
    out, stop = ssl.MemoryBIO(), threading.Event()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), out, server_hostname="node").do_handshake()
    hello = out.read()

    def connect_often():
        while not stop.is_set():
            with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
                callers = [stack.enter_context(socket.create_connection((host, int(port)), 2)) for _ in range(300)]
                for caller in callers:
                    caller.sendall(hello)
                for caller in callers:
                    caller.recv(1)
    threads = [threading.Thread(target=connect_often) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


@limit(90)
def test_a_new_leader_ends_no_session_while_clients_wait_to_connect(env):
    with env.cluster(1, start=False, more="\n[client]\nsession_timeout_ms = 3000\n") as cluster, Locker() as one, Locker() as two:
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        a, b = cluster.mount("a"), cluster.mount("b")
        one("open", str(a / "f"))
        two("open", str(b / "f"))
        equal(one("range", "W", 0, 10), None, "the lock")
        two.begin("range", "WW", 0, 10)
        with stopped_by_signal(a):
            with many_handshakes(cluster.address(1)):
                time.sleep(6)
                check("silent for too long" not in cluster.log(1).read_text(), "a session has ended while clients could not connect")
            equal(two.answer(slow(20)), None, "the lock, once the silent mount could have connected")
