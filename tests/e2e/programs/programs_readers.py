"""CoreDNS and Traefik read their settings from raftfs, as in docs/guide/etcd.md. Part of `make test-programs`."""

import http.server
import json
import socket
import struct
import threading

from harness import equal, limit, slow
from programs_site import PROGRAMS, http_to, new_site, request, wait_until


def addresses_of(name):
    """The sorted A records that the server on 127.0.0.1 has for the name; None if it fails."""
    question = b"".join(bytes([len(label)]) + label for label in f"{name}.".encode().split(b".")) + struct.pack("!HH", 1, 1)
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        s.settimeout(slow(10))
        try:
            s.connect(("127.0.0.1", 53))
            s.send(struct.pack("!6H", 1, 0, 1, 0, 0, 0) + question)
            answer = s.recv(4096)
        except OSError:
            return None
    _, flags, _, count = struct.unpack_from("!4H", answer)
    if flags & 15 not in (0, 3):  # 3: no such name
        return None
    records = answer[12 + len(question):].split(struct.pack("!HH", 1, 1))[1:count + 1]  # each begins with TTL and length
    return sorted(socket.inet_ntoa(record[6:10]) for record in records)


@limit(300)
def test_coredns_answers_from_files_and_keys(env):
    with new_site(env) as site:
        (env.dir / "Corefile").write_text(f"example.test {{\nbind 127.0.0.1\nerrors\n{site.admit('CoreDNS')}}}\n")
        site.shell(site.examples("CoreDNS")[2])
        coredns = site.start(PROGRAMS / "coredns", "-conf", "Corefile")
        equal(wait_until(coredns, lambda: addresses_of("web.example.test"), "an answer"), ["10.0.0.5"], "the record from a file")

        for key, address in ("db", "10.0.1.1"), ("db/replica", "10.0.1.2"), ("mail/", "10.0.1.3"):
            site.etcdctl()("put", f"/skydns/test/example/{key}", json.dumps({"host": address}))
        equal([addresses_of(f"{name}.example.test") for name in ("replica.db", "mail", "nothing")], [["10.0.1.2"], ["10.0.1.3"], []],
              "a record below a record, a key with a slash at its end, and a missing name")
        site.etcdctl()("del", "/skydns/test/example/db/replica")
        equal(addresses_of("db.example.test"), ["10.0.1.1"], "the record that had another one below it")
        equal(site.shell(f"cd {site / 'skydns'}; grep -rl 10.0.0.5"), "test/example/web\n", "the result of grep")

        for victim in site.hosts:
            with site.leader_killed(victim):
                address = f"10.0.2.{victim.id}"
                (site / "skydns/test/example/web").write_text(json.dumps({"host": address}))
                equal(wait_until(coredns, lambda: addresses_of("web.example.test"), "an answer"), [address], "the first answer")
        (site / "skydns/test/example/web").unlink()
        equal(addresses_of("web.example.test"), [], "a removed record")


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204)
        self.end_headers()


@limit(300)
def test_traefik_follows_files_and_keys(env):
    with new_site(env) as site, http.server.HTTPServer(("10.0.0.5", 8080), Backend) as backend:
        threading.Thread(target=backend.serve_forever, daemon=True).start()
        traefik = site.start(PROGRAMS / "traefik", *site.admit("Traefik").split(), "--entrypoints.web.address=127.0.0.1:80",
                             "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--log.level=INFO")

        def wait_status(name, status):
            wait_until(traefik, lambda: request(http_to(80), "GET", "/", headers={"Host": name})[0] == status, f"{status} for {name}", 60)
        wait_status("web.example.test", 404)
        site.shell(site.examples("Traefik")[2])
        wait_status("web.example.test", 204)
        site.etcdctl()("put", "traefik/http/routers/web/rule", "Host(`key.example.test`)")
        wait_status("key.example.test", 204)
        wait_status("web.example.test", 404)

        for victim in site.hosts:
            with site.leader_killed(victim):
                name = f"{victim.name}.example.test"
                (site / "traefik/http/routers/web/rule").write_text(f"Host(`{name}`)")
                wait_status(name, 204)
        site.shell(f"rm -r {site / 'traefik/http/routers/web'}")
        wait_status(name, 404)
