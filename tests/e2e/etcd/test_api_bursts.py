"""Bursts of requests to etcd's API beside slow readers: clients wait, as with Debian's etcd, and the node's memory is bounded.

E2E_FULL=1 uses larger values and more connections, and sends the same bursts to etcd."""

import collections
import contextlib
import http.client
import os
import resource
import select
import socket
import struct
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from etcd_api import Api, api_cluster, http_request, prefix
from etcd_calls import METHODS, put_all
from etcd_grpc import Grpc, encode, messages_of
from etcdctl import real_etcd
from harness import SLOW, Skipped, check, equal, limit, slow
from memory_use import memory_mib

FULL = bool(os.environ.get("E2E_FULL"))
BURST = 1000
VALUE = os.urandom(200_000)
PUT_VALUE = VALUE if FULL else VALUE[:70_000]
HUGE = {b"/huge/%d" % i: os.urandom(1 << 20) for i in range(8)}
LIST = {b"/list/%d" % i: os.urandom(1000) for i in range(1000 if FULL else 300)}
# (path, request, the least size of the answer)
REQUESTS = {
    "gets": ("kv/range", {"key": b"/value"}, len(VALUE)),
    "lists": ("kv/range", prefix(b"/list/"), 1000 * len(LIST)),
    "puts": ("kv/put", {"key": b"/put", "value": PUT_VALUE}, 1),
    "transactions": ("kv/txn", {"success": [{"request_put": {"key": b"/txn"}}, {"request_range": {"key": b"/value"}}]}, len(VALUE)),
}
GROWTH_MIB = 240  # docs/internals/api-design.md
WAIT_S = 150


def fill(port):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Grpc(f"127.0.0.1:{port}") as etcd:
        put_all(etcd, {b"/value": VALUE, **HUGE})
        put_all(etcd, LIST, 100)


def frame(kind, flags, stream, body):
    return struct.pack(">I", len(body))[1:] + struct.pack(">BBI", kind, flags, stream) + body


def request_huge_lists(port, count):
    return send_unread(port, count, "KV/Range", prefix(b"/huge/"))


def send_unread(port, count, method, request):
    """Opens a connection of gRPC with `count` requests, and reads nothing."""
    fields = {":method": "POST", ":scheme": "http", ":path": f"/etcdserverpb.{method}", ":authority": "test",
              "content-type": "application/grpc", "te": "trailers"}
    head = b"".join(b"\0" + bytes([len(k)]) + k.encode() + bytes([len(v)]) + v.encode() for k, v in fields.items())
    message = encode(messages_of(method)[0], request)
    calls = (frame(1, 4, 2 * i + 1, head) + frame(0, 1, 2 * i + 1, struct.pack(">BI", 0, len(message)) + message) for i in range(count))
    return Api(port).connect(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, struct.pack(">HI", 4, 1 << 30)) +
                             frame(8, 0, 0, struct.pack(">I", 1 << 30)) + b"".join(calls))


def read_lists(sock, count, hurry):
    """Reads 300 KB a second until `hurry` is set. Returns the number of complete answers."""
    frames, sizes, ended = sock.makefile("rb"), collections.Counter(), set()
    while len(ended) < count and len(head := frames.read(9)) == 9:
        kind, flags, stream = struct.unpack(">BBI", head[3:])
        body = frames.read(int.from_bytes(head[:3], "big"))
        sizes[stream] += len(body) if kind == 0 else 0
        if kind == 3 or kind == 1 and flags & 1:
            ended.add(stream)
        hurry.wait(len(body) / 300_000)
    return sum(size > len(HUGE) << 20 for size in sizes.values())


def read_until_reset(socks):
    """Reads all connections, because the node chooses which one it evicts. Returns the body of the first RST_STREAM."""
    unread = {sock: bytearray() for sock in socks}
    while True:
        ready = select.select(socks, [], [], slow(15))[0]
        check(ready, "no stream was reset")
        for sock in ready:
            data, more = unread[sock], sock.recv(1 << 18)
            check(more, "the node has closed a connection")
            data += more
            while len(data) >= (end := 9 + int.from_bytes(data[:3], "big")):
                if data[3] == 3:
                    return data[9:end]
                del data[:end]


@contextlib.contextmanager
def slow_reader(port, count=20):
    hurry = threading.Event()
    with request_huge_lists(port, count) as sock, ThreadPoolExecutor() as pool:
        sock.settimeout(slow(WAIT_S))
        complete = pool.submit(read_lists, sock, count, hurry)
        try:
            yield
        finally:
            hurry.set()
        equal(complete.result(), count, "complete answers of the slow reader")


def burst_of_grpc(port, path, request, size):
    """Returns the errors of requests that share one connection."""
    def finish(call):
        outcomes.append(call.exception().details() if call.exception() else len(call.result()) < size and "too short")
        done.release()

    outcomes, done, data = [], threading.Semaphore(0), encode(messages_of(METHODS[path])[0], request)
    with Grpc(f"127.0.0.1:{port}") as etcd:
        method = etcd.channel.unary_unary(f"/etcdserverpb.{METHODS[path]}", response_deserializer=lambda answer: range(len(answer)))
        calls = [method.future(data, slow(WAIT_S)) for _ in range(BURST)]
        for call in calls:
            call.add_done_callback(finish)
        for _ in calls:
            done.acquire()
    return collections.Counter(filter(None, outcomes))


def burst_of_json(port, path, request, size):
    """Returns the errors of requests that each have a connection."""
    def send(sock):
        start.wait()
        try:
            with sock:
                sock.settimeout(slow(WAIT_S))
                sock.sendall(data)
                answer = http.client.HTTPResponse(sock)
                answer.begin()
                received = sum(map(len, iter(lambda: answer.read(1 << 16), b"")))
                return f"status {answer.status}" if answer.status != 200 else received < size and "too short"
        except (OSError, http.client.HTTPException) as error:
            return type(error).__name__

    count, data = BURST if FULL else 200, http_request(path, request)
    start, sockets = threading.Barrier(count), [Api(port).connect() for _ in range(count)]
    with ThreadPoolExecutor(count) as pool:
        return collections.Counter(filter(None, pool.map(send, sockets)))


def send_bursts(env, name, port):
    errors = {}
    with slow_reader(port):
        for burst in burst_of_grpc, burst_of_json:
            for kind, request in REQUESTS.items():
                began = time.monotonic()
                if found := burst(port, *request):
                    errors[burst.__name__, kind] = found
                env.note(f"{name}, {burst.__name__}, {kind}: {time.monotonic() - began:.1f} s {dict(found) or ''}")
    return errors


@contextlib.contextmanager
def filled_node(env):
    """Yields the port of a node, and checks its peak memory afterwards. Few past values are kept for watches."""
    def peak_mib():
        return max(memory_mib([cluster.nodes[1]]).values())

    with api_cluster(env, 1, f"[api]\nevents_bytes = {8 << 20}\n") as cluster:
        fill(cluster.api_ports[1])
        before = peak_mib()
        yield cluster.api_ports[1]
        env.note(f"peak memory of the node: {before} MiB before, {peak_mib()} MiB after")
        check(peak_mib() - before < GROWTH_MIB or SLOW > 1, f"the node's memory grew by {peak_mib() - before} MiB")


@limit(900 if FULL else 180)
def test_bursts_beside_a_slow_reader_wait_and_do_not_fail(env):
    if FULL:
        with real_etcd(env.dir) as port:
            fill(port)
            send_bursts(env, "etcd", port)
    with filled_node(env) as port:
        equal(send_bursts(env, "raftfs", port), {}, "failed requests")


@limit(120)
def test_a_sudden_burst_of_changes_with_large_results_loses_no_answer(env):
    """The node has seen no large result before, so it cannot know how much memory these changes need."""
    with filled_node(env) as port:
        request = {"success": [{"request_put": {"key": b"/txn"}}, {"request_range": {"key": b"/huge/0", "range_end": b"/huge/2"}}]}
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Grpc(f"127.0.0.1:{port}")) for _ in range(4)]
            for etcd in clients:
                etcd.get(key=b"/txn")
            data = encode(messages_of("KV/Txn")[0], request)
            methods = [etcd.channel.unary_unary("/etcdserverpb.KV/Txn", response_deserializer=len) for etcd in clients]
            calls = [method.future(data, slow(100)) for method in methods for _ in range(50)]
            errors = [call.exception().details() if call.exception() else call.result() < 2 << 20 and "too short" for call in calls]
            equal(collections.Counter(filter(None, errors)), {}, "failed requests")
            equal(clients[0].call("KV/Range", key=b"/txn")["kvs"][0]["version"], len(calls), "the number of executed puts")


@limit(120)
def test_stalled_connections_lose_their_places_with_a_code_that_clients_retry(env):
    with filled_node(env) as port, Grpc(f"127.0.0.1:{port}") as etcd:
        stalled = [request_huge_lists(port, 20) for _ in range(300)]
        equal(etcd.get(key=b"/value"), [(b"/value", VALUE)], "a value beside stalled connections")
        with Grpc(f"127.0.0.1:{port}") as late:
            for _ in range(10):
                equal(dict(late.get(**prefix(b"/list/"))), LIST, "a list beside stalled connections")
        equal(read_until_reset(stalled), struct.pack(">I", 7), "the code of RST_STREAM, which must be REFUSED_STREAM")


@limit(120)
def test_etcdctl_repeats_a_read_whose_answer_the_node_has_ended(env):
    def forward(source, target, pause_at):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(data)
                if 0 < pause_at <= len(data):
                    paused.set()
                    resumed.wait(slow(60))
                pause_at -= len(data)
                passed[source] += len(data)

    if not FULL:
        raise Skipped("E2E_FULL=1 runs it")
    paused, resumed, passed = threading.Event(), threading.Event(), collections.Counter()
    with filled_node(env) as port, socket.create_server(("127.0.0.1", 0)) as proxy, ThreadPoolExecutor() as pool:
        proxy.settimeout(slow(20))
        command = ["etcdctl", f"--endpoints=127.0.0.1:{proxy.getsockname()[1]}", "--command-timeout=60s", "get", "--prefix", "/huge/"]
        etcdctl = pool.submit(subprocess.run, command, capture_output=True)
        with proxy.accept()[0] as client, Api(port).connect() as node, Grpc(f"127.0.0.1:{port}") as late:
            node.settimeout(slow(60))
            for job in (client, node, 0), (node, client, 100_000):
                threading.Thread(target=forward, args=job, daemon=True).start()
            check(paused.wait(slow(20)), "etcdctl got no answer")
            stalled = [request_huge_lists(port, 1) for _ in range(45)]
            check(all(len(sock.makefile("rb").read(1000)) == 1000 for sock in stalled), "a list has not begun")
            late.get(**prefix(b"/list/"))
            stalled.clear()
            resumed.set()
            result = etcdctl.result()
        check(b"REFUSED_STREAM" in result.stderr or passed[node] > (len(HUGE) << 20) + 100_000, "the node has not ended the first answer")
        check(result.returncode == 0 and all(value in result.stdout for value in HUGE.values()), f"etcdctl failed: {result.stderr}")


def test_a_connection_with_many_unread_watches_leaves_room_for_the_events_of_others(env):
    with api_cluster(env, 1) as cluster:
        api, port = cluster.api(1), cluster.api_ports[1]
        watch = api.watch(key=b"other")
        with send_unread(port, 1000, "Watch/Watch", {"create_request": {"key": b"k", "start_revision": api.put(b"k", bytes(1 << 20))}}):
            for _ in range(20):
                api.put(b"other", VALUE)
                equal(len(watch.events(1)), 1, "events of the watch that is read")


@limit(180)
def test_a_json_watcher_may_stop_reading_for_more_than_a_minute(env):
    if not FULL:
        raise Skipped("takes 100 seconds; E2E_FULL=1 runs it")
    with api_cluster(env, 1) as cluster:
        api = cluster.api(1)
        watch = api.watch(key=b"k")
        for _ in range(50):
            api.put(b"k", VALUE)
        time.sleep(100)  # the pause is what is tested
        equal(len(watch.events(50)), 50, "events after the pause")
