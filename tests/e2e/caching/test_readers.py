"""Mounts with the role reader have a cache, and a broken one delays changes by at most one lease (docs/internals/leases.md)."""

import collections
import contextlib
import errno
import fcntl
import itertools
import os
import ssl
import time
from concurrent.futures import ThreadPoolExecutor

import rawpeer
from caches import status, stopped_by_signal, wait_cached
from harness import FULL, check, equal, errno_of, limit, slow, wait_for
from limited_rights import mount_as
from rawpeer import fields, frame, message

SESSION_OPEN, SESSION_CLOSE, PUT, LOCK, GETATTR, RENEW = 1, 2, 12, 14, 65, 79  # src/model/op.h
LEASED = 1 << 19
KEEP_ALIVE_REPLY, LEASE, REVOKE = 7, 22, 23  # src/wire/frame.h
ERROR, VALUE, SERIAL, LEASE_MS, NEXT_AFTER, PAUSE_MS = 2, 4, 22, 24, 32, 33  # fields of a reply
UNKNOWN_SESSION = 1007  # src/base/err.h


def error_of(reply):
    return (reply.get(ERROR, 0) + 1) // 2  # protobuf's zigzag encoding


class RawClient(rawpeer.Peer):
    """Speaks the protocol with the certificate `name`, and confirms a revocation only when a test says so."""

    def __init__(self, cluster, name):
        super().__init__(cluster.address(1))
        context = ssl.create_default_context(cafile=cluster.tls / "ca.pem")
        context.check_hostname = False
        context.load_cert_chain(cluster.tls / f"{name}.pem", cluster.tls / f"{name}.key")
        self.socket = context.wrap_socket(self.socket)
        self.ids, self.revocations, self.session, self.seen = itertools.count(1), collections.deque(), 0, 0
        self.send(rawpeer.hello(cluster.name.encode()))
        self.next_frame(rawpeer.HELLO_REPLY)
        wait_for(lambda: self.ask_status().get(6), 10, "a leader")
        self.term = self.ask_status()[5]

    def next_frame(self, wanted):
        while True:
            kind, payload = self.receive()
            if kind == wanted:
                return fields(payload)
            if kind == REVOKE:
                self.revocations.append((time.monotonic(), fields(payload)[2]))

    def ask_status(self):
        self.send(frame(rawpeer.STATUS_REQUEST, message(f1=1)))
        return self.next_frame(rawpeer.STATUS)

    def send_change(self, op, session=0):
        number = next(self.ids)
        self.send(frame(rawpeer.REQUEST, message(f1=number, f2=session, f3=number if session else 0, f7=op)))

    def change(self, op, session=0):
        self.send_change(op, session)
        return self.next_frame(rawpeer.REPLY)

    def open_session(self):
        reply = self.change(message(f1=SESSION_OPEN, f2=LEASED, f8=60000))
        equal(error_of(reply), 0, "the error of opening a session")
        self.session, self.seen = reply[VALUE], 0
        return self.session

    def send_read(self, op, **more):
        self.send(frame(rawpeer.REQUEST, message(f1=next(self.ids), f7=op, f8=self.session, f9=self.term, f10=1, f11=self.seen, **more)))

    def read(self, op):
        self.send_read(op)
        return self.next_frame(rawpeer.REPLY)

    def renew(self):
        return self.read(message(f1=RENEW))

    def hold(self, ino):
        """Ask for an inode, even if others have changed it lately. Returns whether it was granted."""
        return SERIAL in self.read(message(f1=GETATTR, f2=LEASED, f3=ino))

    def confirm_older_than(self, seconds):
        while self.revocations and self.revocations[0][0] + seconds <= time.monotonic():
            self.seen = self.revocations.popleft()[1]
            self.send(frame(LEASE, message(f1=self.session, f2=self.term, f3=1, f4=self.seen)))


@contextlib.contextmanager
def cluster_with_readers(env, *names):
    with env.cluster(n=1, start=False) as cluster:
        cluster.certify()
        for name in names:
            cluster.certificate("reader", name)
        cluster.start()
        cluster.wait_ready()
        wait_for(lambda: cluster.ctl("access", "list", code=None).returncode == 0, 10, "the newest protocol version")
        yield cluster


@limit(60)
def test_a_readers_mount_caches_until_it_delays_a_change(env):
    with cluster_with_readers(env) as cluster:
        writer, reader = cluster.mount("writer"), mount_as(cluster, "reader", role="reader")
        (writer / "color").write_text("blue")
        wait_cached(reader, (reader / "color").read_text)
        with open(reader / "color") as f:
            equal([errno_of(fcntl.flock, f, fcntl.LOCK_EX), errno_of(os.open, reader / "color", os.O_WRONLY),
                   errno_of(os.mkdir, reader / "new")], ["EACCES"] * 3, "a lock, open(2) for writing, and mkdir(2)")

        def is_paused_after_a_stall():
            """On a slow machine, the lease can end before the change."""
            color = f"red {time.monotonic()}"
            (reader / "color").read_text()
            with stopped_by_signal(reader):
                (writer / "color").write_text(color)
            equal((reader / "color").read_text(), color, "what the reader reads after it was stopped")
            with contextlib.suppress(AssertionError):
                return wait_for(lambda: "lease_paused_ms" in status(reader), 2, "the pause")
        wait_for(is_paused_after_a_stall, 20, "the leader to pause the reader's lease")
        check("the read-only client web delayed changes" in cluster.log(1).read_text(), "the leader's log does not name the reader")


def count_delayed_writes(cluster, name, path, late_s, reconnects):
    """Write to `path` again and again, each time after the reader has tried to hold it. Returns how many writes had to wait."""
    ino, delayed, pauses, clients = path.stat().st_ino, 0, 0, []
    deadline = time.monotonic() + slow(20)
    with ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as stack:
        while pauses < 5:
            check(time.monotonic() < deadline, f"the reader {name} still gets leases after it has delayed {delayed} writes")
            if reconnects or not clients:
                clients.append(stack.enter_context(contextlib.closing(RawClient(cluster, f"reader-{name}"))))
                clients[-1].open_session()
            reader = clients[-1]
            asked_at, renewal, holds = time.monotonic(), reader.renew(), reader.hold(ino)
            pauses += PAUSE_MS in renewal and not holds
            delayed += holds
            write = pool.submit(path.write_text, "x")
            while not write.done():
                reader.renew()
                reader.confirm_older_than(late_s)
                time.sleep(0.01)
            write.result()
            if holds and LEASE_MS in renewal:
                equal(renewal[LEASE_MS], 750, "the lease of a reader")
                check(time.monotonic() >= asked_at + min(late_s, 0.75), f"a write has not waited for the reader {name}")
    return delayed


@limit(60)
def test_a_broken_reader_delays_a_series_of_writes_by_one_lease(env):
    # name: how late it confirms, whether it takes a new connection and session for each write, most writes that may wait
    kinds = {"never": (99, False, 3), "late": (0.3, False, 5), "slow": (0.05, False, 25), "returning": (99, True, 3)}
    with cluster_with_readers(env, *kinds) as cluster, ThreadPoolExecutor(len(kinds)) as pool:
        writer = cluster.mount("writer", "cache=off")
        for name in kinds:
            (writer / name).touch()
        counts = {name: pool.submit(count_delayed_writes, cluster, name, writer / name, late_s, reconnects)
                  for name, (late_s, reconnects, _) in kinds.items()}
        for name, (_, _, most) in kinds.items():
            check(1 <= counts[name].result() <= most, f"the reader {name} has delayed {counts[name].result()} writes")
        env.note(", ".join(f"{name}: {count.result()} writes" for name, count in counts.items()))


@limit(60)
def test_a_reader_can_only_open_and_close_a_limited_number_of_its_own_sessions(env):
    with cluster_with_readers(env, "web") as cluster, contextlib.ExitStack() as stack:
        cluster.certificate("client", "web")
        reader, namesake = (stack.enter_context(contextlib.closing(RawClient(cluster, f"{role}-web"))) for role in ("reader", "client"))
        own, foreign = reader.open_session(), namesake.open_session()
        for what, op, session, wanted in (
                ("a put", message(f1=PUT, f41=b"key"), own, errno.EACCES),
                ("a lock", message(f1=LOCK, f3=1), own, errno.EACCES),
                ("the claim of a lock", message(f1=LOCK, f2=LEASED, f3=1), own, errno.EACCES),
                ("a session without a lease", message(f1=SESSION_OPEN, f8=1000), 0, errno.EACCES),
                ("a long session", message(f1=SESSION_OPEN, f2=LEASED, f8=60001), 0, errno.EINVAL),
                ("closing the session of a client with the same name", message(f1=SESSION_CLOSE), foreign, UNKNOWN_SESSION),
                ("closing its own session", message(f1=SESSION_CLOSE), own, 0)):
            equal(error_of(reader.change(op, session)), wanted, f"the error of {what}")
        reader.session = foreign
        check(LEASE_MS not in reader.renew(), "the reader has got a lease for the session of a client")
        reader.send(frame(rawpeer.KEEP_ALIVE, message(f1=foreign)))
        equal(reader.next_frame(KEEP_ALIVE_REPLY).get(2), 1, "`expired` in the answer to a keep-alive for that session")

        def open_many(n):
            for _ in range(n):
                reader.send_change(message(f1=SESSION_OPEN, f2=LEASED, f8=60000))
            return collections.Counter(error_of(reader.next_frame(rawpeer.REPLY)) for _ in range(n))
        errors = open_many(800)
        check(set(errors) == {0, errno.EUSERS} and errors[0] >= 250, f"the errors of many new sessions: {errors}")
        if FULL:
            wait_for(lambda: open_many(10) and "has too many sessions" in cluster.log(1).read_text(), 50, "the limit", every=0.5)


@limit(60)
def test_a_change_that_waits_for_the_old_lease_of_a_reader_does_not_wait_for_a_new_one(env):
    with cluster_with_readers(env, "web") as cluster:
        with contextlib.closing(RawClient(cluster, "reader-web")) as reader:
            reader.open_session()  # this one will not report to the new leader
            session = reader.open_session()
        with contextlib.closing(RawClient(cluster, "admin-main")) as admin:
            writers_session = admin.change(message(f1=SESSION_OPEN, f8=60000))[VALUE]
        cluster.kill(1)
        cluster.start()
        wait_for(lambda: errno_of(lambda: rawpeer.Peer(cluster.address(1)).close()) == "ok", 10, "the node to listen")
        with contextlib.closing(RawClient(cluster, "admin-main")) as admin, contextlib.closing(RawClient(cluster, "reader-web")) as reader:
            admin.send_change(message(f1=PUT, f41=b"key"), writers_session)
            admin.ask_status()
            reader.session = session
            wait_for(lambda: LEASE_MS in reader.renew() and reader.hold(1), 10, "a lease and the root directory")
            while admin.ask_status()[19] < 2:  # inodes
                reader.renew()
                reader.hold(1)
                equal(list(reader.revocations), [], "revocations")


if FULL:
    @limit(120)
    def test_a_reader_that_fills_the_leaders_table_displaces_no_object_of_other_mounts(env):
        with cluster_with_readers(env, "web") as cluster, contextlib.closing(RawClient(cluster, "reader-web")) as reader:
            for first in range(0, 8000, 500):
                cluster.ctl("txn", data="".join(f"set {i} x\n" for i in range(first, first + 500)).encode())
            writer = cluster.mount("writer")
            wait_cached(writer, (writer / "0").stat)  # so these objects are the oldest
            sessions = [reader.open_session() for _ in range(14)]
            cookies = collections.Counter()

            def has_filled_the_table():
                for reader.session in sessions:
                    reader.renew()
                    reader.send_read(message(f1=GETATTR, f3=1), f22=1, f23=cookies[reader.session], f24=256, f25=1, f27=1)
                    cookies[reader.session] = reader.next_frame(rawpeer.REPLY).get(NEXT_AFTER, 0)
                return reader.revocations
            wait_for(has_filled_the_table, 40, "the leader to make room")
            equal(status(writer)["revocations"], "0", "revocations of the writer's mount")
