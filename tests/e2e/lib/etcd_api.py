"""A small client for etcd's JSON API, and clusters that serve it.

    with api_cluster(env) as cluster:
        api = cluster.api(1)
        api.call("kv/put", key=b"/a", value=b"1")    # bytes are sent as base64
        api.watch(**prefix(b"/")).events(1)
"""

import base64
import http.client
import json
import re
import socket
import ssl
import tomllib

from harness import Cluster, equal, free_ports, slow


def encode(request):
    """The body for a request. Text stays as it is, and a list is a series of messages."""
    if isinstance(request, list):
        return b"".join(map(encode, request))
    if isinstance(request, str):
        return request.encode()
    return json.dumps(request, default=lambda data: base64.b64encode(data).decode()).encode()


def prefix(key):
    return {"key": key, "range_end": key[:-1] + bytes([key[-1] + 1])}


def pair(kv):
    return base64.b64decode(kv["key"]), base64.b64decode(kv.get("value", ""))


def revision(answer):
    return int(answer["header"]["revision"])


def http_request(path, request):
    body = encode(request)
    return f"POST /v3/{path} HTTP/1.1\r\nHost: test\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


class Stream:
    """The answer to /watch. Each HTTP chunk must be exactly one message."""

    def __init__(self, sock):
        self.file = sock.makefile("rb")
        self.status = int(self.file.readline().split()[1])
        http.client.parse_headers(self.file)

    def next(self):
        """The next message, or None at the end of the answer."""
        size = int(self.file.readline(), 16)
        message = json.loads(self.file.read(size + 2)) if size else None
        return message and message.get("result", message)

    def events(self, count):
        found = []
        while len(found) < count:
            found += self.next()["events"]
        return found


class Api:
    """One connection for calls, and one more for each watch."""

    def __init__(self, port, tls=None, host="127.0.0.1"):
        self.host, self.port, self.tls = host, port, tls
        self.http = http.client.HTTPConnection(host, port)

    def connect(self, data=b""):
        sock = socket.create_connection((self.host, self.port), slow(15))
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.tls:
            sock = self.tls.wrap_socket(sock, server_hostname=self.host)
        sock.sendall(data)
        return sock

    def send(self, path, request="", verb="POST", headers=None):
        """Returns the HTTP status, and the answer as JSON or else as bytes."""
        self.http.sock = self.http.sock or self.connect()
        self.http.request(verb, path if path[0] == "/" else f"/v3/{path}", encode(request), headers or {})
        response = self.http.getresponse()
        body = response.read()
        return response.status, json.loads(body) if body.startswith(b"{") else body

    def call(self, path, **fields):
        status, answer = self.send(path, fields)
        equal((status, answer.get("error")), (200, None), f"status and error of {path}")
        return answer

    def put(self, key, value=b"", **fields):
        return revision(self.call("kv/put", key=key, value=value, **fields))

    def get(self, **fields):
        return [pair(kv) for kv in self.call("kv/range", **fields).get("kvs", [])]

    def stream(self, requests):
        return Stream(self.connect(http_request("watch", requests)))

    def watch(self, **fields):
        stream = self.stream({"create_request": fields})
        equal(stream.status, 200, "status of a watch")
        equal(stream.next().get("created"), True, "created, in the first message of a watch")
        return stream


class ApiCluster(Cluster):
    """A cluster without TLS whose nodes have an api_port."""

    def __init__(self, directory, n, more, start=True):
        super().__init__(directory, n, start=False, more=more)
        self.api_ports = dict(zip(self.ids, free_ports(n)))
        self.tls, text = None, self.toml.read_text().split("\n[tls]\n")[0]
        self.toml.write_text(re.sub(r"(?m)^id = (\d+)$", lambda m: f"{m[0]}\napi_port = {self.api_ports[int(m[1])]}", text))
        if start:
            self.start()
            self.wait_ready()

    def api(self, id):
        return Api(self.api_ports[id])

    def follower(self):
        return self.wait_leader() % len(self.ids) + 1

    def api_hosts(self):
        return [f"127.0.0.1:{port}" for port in self.api_ports.values()]


def api_cluster(env, n=3, more="", start=True):
    return ApiCluster(env.dir / "cluster", n, more, start)


def api_address(host):
    """(address, port) of the API of a host from managed.py that has a node."""
    [node] = (node for node in tomllib.loads(host.toml.read_text())["node"] if node["id"] == host.id)
    return node["api_host"], node["api_port"]


def tls_of(directory):
    """TLS with the certificate in a host's directory tls/, or in one from `raftctl cert create --out`."""
    tls = ssl.create_default_context(cafile=directory / "ca.pem")
    tls.load_cert_chain(directory / "host.pem", directory / "host.key")
    return tls


def restrict_to_patroni(host, directory, *options):
    """Set up the rights as in docs/reference/etcd-api.md. Returns Patroni's settings for its certificate."""
    host.ctl("cert", "create", "patroni", "--group", "db", "--out", directory, *options)
    host.ctl("access", "grant", "db", "write", "service/pg")
    host.ctl("access", "revoke", "everyone", "/")
    return {"protocol": "https", "cacert": f"{directory}/ca.pem", "cert": f"{directory}/host.pem", "key": f"{directory}/host.key"}
