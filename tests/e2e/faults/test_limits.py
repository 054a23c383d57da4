"""Clients and followers that read too slowly, and too many clients: the memory of the nodes stays bounded, and other clients are
served as usual."""

import os
import queue
import socket
import threading
import time

from harness import Cluster, Failure, check, equal, errno_of, limit, slow, wait_for
from rawpeer import REPLY, REQUEST, Peer, fields, frame, hello, message

MIB = 1 << 20
READ, GETATTR = 66, 65


def resident_mib(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS")) // 1024


def client_of(cluster, id):
    """A socket to a node, after the hello of a client."""
    return Peer(cluster.address(id), hello(cluster.name.encode())).socket


def request(number, **op):
    return frame(REQUEST, message(f1=number, f7=message(**op)))


def push(sock, data, seconds):
    """Send `data` until the other side stops reading; return the number of bytes sent."""
    sock.setblocking(False)
    sent, end, last = 0, time.monotonic() + slow(seconds), time.monotonic()
    while sent < len(data) and time.monotonic() < end:
        try:
            sent += sock.send(data[sent:sent + 65536])
            last = time.monotonic()
        except BlockingIOError:
            if time.monotonic() - last > 1.0:
                break
            time.sleep(0.01)
    return sent


@limit(90)
def test_a_client_that_reads_no_answers_costs_the_node_little_memory(env):
    with env.cluster() as cluster:
        mount = cluster.mount()
        (mount / "big").write_bytes(b"x" * MIB)
        ino = os.stat(mount / "big").st_ino
        leader = cluster.leader_now()
        before = resident_mib(cluster.nodes[leader].pid)
        with client_of(cluster, leader) as sock:
            asked = b"".join(request(i, f1=READ, f3=ino, f37=MIB) for i in range(1, 200001))
            took = push(sock, asked, 20)
            (mount / "other").write_bytes(b"still served")
            equal((mount / "other").read_bytes(), b"still served", "what another client reads meanwhile")
            after = resident_mib(cluster.nodes[leader].pid)
            env.note(f"{took} of {len(asked)} bytes of requests taken; leader's memory {before} -> {after} MiB")
            check(after - before < 100, f"the leader grew by {after - before} MiB")
            check(took < len(asked), "the node read all requests, although the client read no answer")
            # the answers arrive as soon as the client reads them
            sock.setblocking(True)
            sock.settimeout(slow(20))
            got = 0
            while got < 50 * MIB:
                piece = sock.recv(1 << 20)
                check(piece, "the connection was ended")
                got += len(piece)


@limit(60)
def test_a_client_gets_all_answers_to_many_small_requests(env):
    with env.cluster(n=1) as cluster:
        peer, unsent = Peer(cluster.address(1), hello(cluster.name.encode())), queue.Queue()
        with peer.socket as sock:
            n = 30000
            asked = b"".join(request(i, f1=GETATTR, f3=1) for i in range(1, n + 1))
            unsent.put(asked[push(sock, asked, 20):])
            sock.settimeout(slow(20))
            peer.send = unsent.put  # so the receipts follow the last request, and sending them never blocks
            sender = threading.Thread(target=lambda: [sock.sendall(data) for data in iter(unsent.get, None)], daemon=True)
            sender.start()
            equal({peer.receive()[0] for _ in range(n)}, {REPLY}, "the types of the answers")
            unsent.put(None)
            sender.join()
        check(resident_mib(cluster.nodes[1].pid) < 300, "the node grew")


@limit(90)
def test_a_frozen_follower_neither_stops_writes_nor_costs_much_memory(env):
    with env.cluster() as cluster:
        mount = cluster.mount()
        leader = cluster.leader_now()
        frozen = next(id for id in cluster.ids if id != leader)
        fd = os.open(mount / "f", os.O_CREAT | os.O_WRONLY)
        os.pwrite(fd, b"y" * MIB, 0)
        cluster.pause(frozen)
        before = resident_mib(cluster.nodes[leader].pid)
        for i in range(150):
            os.pwrite(fd, b"%d" % (i % 10) * MIB, 0)
        os.close(fd)
        after = resident_mib(cluster.nodes[leader].pid)
        env.note(f"leader's memory {before} -> {after} MiB while 150 MiB went past a frozen follower")
        check(after - before < 150, f"the leader grew by {after - before} MiB")
        equal(cluster.leader_now([leader]), leader, "leader")
        cluster.resume(frozen)
        cluster.wait_agreed(30)


class Tight(Cluster):
    """A cluster whose nodes may open only a few files."""

    FILES = 256

    def inside(self, name):
        return ["prlimit", f"--nofile={self.FILES}:{self.FILES}"] if name in self.ids else []


def fill(cluster, id):
    """Connect clients to a node until it refuses one. Returns the accepted clients, and the reason of the refusal."""
    clients = []
    while len(clients) < Tight.FILES:
        peer = Peer(cluster.address(id), hello(cluster.name.encode()))
        answer = fields(peer.reply[1])
        if answer.get(5, 0) != 0:
            return clients, answer[6].decode()
        clients.append(peer)
    raise Failure("no client was refused")


@limit(60)
def test_too_many_clients_neither_stop_writes_nor_keep_a_node_from_rejoining(env):
    with Tight(env.dir / "tight", n=3) as cluster:
        mount = cluster.mount()
        leader = cluster.leader_now()
        (mount / "f").write_bytes(b"before")
        clients, told = fill(cluster, leader)
        check("this node already has" in told, f"reason of the refusal: {told}")
        silent = [socket.create_connection(("127.0.0.1", cluster.ports[leader]), slow(5)) for _ in range(200)]
        follower = next(id for id in cluster.ids if id != leader)
        cluster.kill(follower)
        for i in range(40): # enough for several segments of the log
            (mount / "f").write_bytes(b"%d" % (i % 10) * MIB)
        for peer in clients[-8:]: # raftctl needs some connections below
            peer.close()
        cluster.start(follower)
        cluster.wait_agreed()
        equal(cluster.leader_now(), leader, "leader")
        for sock in silent:
            sock.close()


@limit(20)
def test_a_node_that_may_open_too_few_files_says_how_many_it_needs(env):
    cluster = Tight(env.dir / "few", n=1, start=False)
    cluster.FILES = 100
    cluster.start()
    equal(cluster.nodes[1].wait(10), 1, "exit code")
    check("may open at most 100 files, and a node needs 224" in cluster.log(1).read_text(), cluster.log(1).read_text())


@limit(40)
def test_files_that_are_closed_during_an_outage_are_freed_after_it(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount(options="timeout=1")

        def count_inodes():
            counts = os.statvfs(mount.path)
            return counts.f_files - counts.f_ffree

        held, before = [], count_inodes()
        for i in range(200):
            held.append(os.open(mount / f"f{i}", os.O_CREAT | os.O_RDWR))
            os.unlink(mount / f"f{i}")
        equal(count_inodes(), before + 200, "the inodes of the open files")
        cluster.pause(1)
        for fd in held:
            os.close(fd)
        check(errno_of(os.mkdir, mount / "d") in ("ETIMEDOUT", "EROFS"), "the outage has not outlasted the timeout")
        cluster.resume(1)
        wait_for(lambda: count_inodes() <= before + 1, 15, "the files to be freed")
        check(mount.proc.said().count("release of inode") <= 2, f"200 lines about releases: {mount.proc.said()}")
