"""Clusters that manage their own certificates: who is refused, revocation, renewal, and a new authority."""

import base64
import json
import socket
import ssl
import threading

import rawpeer
from certificates import connect, connect_as, openssl, shorten_certificate
from harness import Skipped, check, equal, limit, slow, wait_for
from load import Load
from managed import ManagedCluster

RENEWAL, ROSTER = 20, 21 # frame types


def is_signed_by(host, other):
    return openssl(host, "verify", "-CAfile", other.tls / "ca.pem", host.tls / "host.pem", code=None).returncode == 0


def with_other_letter(token, at):
    return token[:at] + ("0" if token[at] != "0" else "1") + token[at + 1:]


def contents_below(*paths):
    found = b""
    for path in paths:
        for file in [path, *path.rglob("*")]:
            try:
                found += file.read_bytes()
            except OSError: # a directory, a socket, or a file that was just deleted
                pass
    return found


@limit(90)
def test_wrong_tokens_are_refused_and_logged_without_their_secret(env):
    with ManagedCluster(env.dir) as cluster:
        a, other, new = cluster.host("a").init(), cluster.host("other").init(), cluster.host("new")
        address, good = a.invitation
        expired, revoked, used, for_mounts = (a.invite(*more)[1] for more in (["--ttl", "2s"], [], [], ["--role", "client"]))
        a.ctl("token", "revoke", revoked)
        a.ctl("token", "revoke", revoked, code=1)
        cluster.host("web").join((address, used), "--mount-only")
        wait_for(lambda: len(json.loads(a.ctl("token", "list", "--json"))["tokens"]) == 3, 10, "the token to expire")
        for token, reason in [(expired, "has expired"), (revoked, "is unknown"), (with_other_letter(good, 100), "is unknown"),
                              (used, "was already used"), (for_mounts, "does not allow a node")]:
            check(reason in new.fail("join", address, token, code=4), f"join does not say that the token {reason}")
            a.wait_said(f"refused host new at .*: cannot join with token [0-9a-f]{{8}}: the token {reason}")
        for token in (other.invitation[1], with_other_letter(good, 20)):
            check("The token was not sent" in new.fail("join", address, token, code=4), "join accepts another authority")
        new.fail("join", address, good[:-1], code=4)
        equal([c["name"] for c in json.loads(a.ctl("cert", "list", "--json"))["certificates"]], ["a", "web"], "hosts")
        stored = contents_below(a.data, a.log)
        for token in (expired, revoked, used, for_mounts):
            check(token[-64:].encode() not in stored, "the secret of a token is in the node's files or in its log")
        new.join((address, good))


@limit(60)
def test_a_machine_in_the_middle_does_not_get_the_secret(env):
    with ManagedCluster(env.dir) as cluster:
        a = cluster.host("a").init()
        web = cluster.host("web").join(a.invite(), "--mount-only")
        name = json.loads(a.ctl("cert", "show", a.tls / "host.pem", "--json"))["cluster"]
        a.ctl("cert", "init", "--name", name, env.dir / "forged")
        a.ctl("cert", "node", env.dir / "forged", "1")
        # The attacker has a node's certificate from its own authority, or a real certificate of a client.
        for stem in (env.dir / "forged" / "node-1", web.tls / "host"):
            (env.dir / "chain.pem").write_bytes(contents_below(stem.with_suffix(".pem"), a.tls / "ca.pem"))
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(env.dir / "chain.pem", stem.with_suffix(".key"))
            received = []

            def serve():
                connection = server.accept()[0]
                try:
                    received.append(context.wrap_socket(connection, server_side=True).recv(4096))
                except OSError:
                    received.append(b"")
            with socket.create_server(("127.0.0.1", 0)) as server:
                thread = threading.Thread(target=serve, daemon=True)
                thread.start()
                said = cluster.host("new").fail("join", f"127.0.0.1:{server.getsockname()[1]}", a.invitation[1], code=4)
                thread.join(slow(10))
            equal(received, [b""], "what the attacker has received")
            check(f"of cluster {name}" in said, f"join does not name the attacker's certificate: {said}")


@limit(90)
def test_a_revoked_client_loses_its_connections_and_never_sees_the_key_of_the_authority(env):
    with ManagedCluster(env.dir) as cluster:
        a, b = cluster.grow("a", "b")
        web = cluster.host("web").join(a.invite("--role", "client"), "--mount-only")
        for command in (["token", "create"], ["token", "list"], ["cert", "revoke", "web"]):
            web.ctl(*command, code=4)
        peers = [connect_as(web, host) for host in (a, b)]
        equal([p.refusal for p in peers], ["", ""], "refusals before the revocation")
        peers[0].send(rawpeer.frame(RENEWAL, rawpeer.message(f3=1)))
        kind, answer = peers[0].receive()
        equal(kind, ROSTER, "type of the answer to a renewal")
        a.ctl("backup", env.dir / "backup")
        visible = answer + contents_below(env.dir / "backup", web.data, a.log, *a.data.glob("**/wal"), *a.data.glob("**/store"))
        key = (a.tls / "ca.key").read_bytes().splitlines()[2]
        check(key not in visible and base64.b64decode(key)[:16] not in visible, "the authority's key has leaked")

        check("member remove 2" in a.ctl("cert", "revoke", "b", code=1), "cert revoke accepts a member")
        b.ctl("cert", "revoke", "web")
        check(all(p.closed() for p in peers), "a connection of the revoked client stays open")
        web.ctl("set", "color", "red", code=4)
        a.wait_said("client web of cluster .* was revoked")
        a.ctl("cert", "revoke", "web", code=1)


@limit(120)
def test_a_removed_member_is_refused_and_hosts_that_were_down_get_the_new_authority(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c, sleeper = cluster.grow("a", "b", "c", "sleeper")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        web.stop()
        sleeper.stop()
        peer = connect_as(c, b)
        a.ctl("member", "remove", c.id, "--yes")
        check(peer.closed(), "a connection of the removed member stays open")
        check("was revoked" in connect_as(c, b).refusal, "the removed member can connect")
        b.wait_said("the certificate of host c .* is revoked")

        # The removed member knows the old key, but that does not help it.
        c.ctl("cert", "node", c.tls, "1")
        check(connect(b, c.tls / "node-1.pem", c.tls / "node-1.key").refusal, "a forged certificate is accepted")
        d = cluster.host("d").join(a.invite())
        check(not is_signed_by(d, c), "the cluster still uses the authority that the removed member knows")
        cluster.host("late").fail("join", a.address, sleeper.invitation[1], code=4)

        # These two hosts know neither the new authority nor the new leader.
        a.ctl("transfer", d.id)
        a.ctl("set", "color", "blue")
        for host in (sleeper, web):
            host.start()
            wait_for(lambda: is_signed_by(host, d), 20, f"a new certificate on host {host.name}", 0.1)
            equal(host.ctl("get", "color").strip(), "blue", f"the value on host {host.name}")
        wait_for(lambda: (sleeper.tls / "ca.key").read_text() == (a.tls / "ca.key").read_text(), 10, "the new key on a voter")
        wait_for(lambda: len({n["applied"] for n in json.loads(a.ctl("status", "--json"))["nodes"]}) == 1, 20, "all to catch up")


@limit(120)
def test_a_voter_that_was_off_forms_a_majority_with_voters_that_it_does_not_know(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        c.stop()
        d, e = (cluster.host(name).join(a.invite()) for name in "de")
        d.ctl("set", "color", "blue")
        a.stop()
        b.stop()
        c.start()
        d.ctl("--timeout", slow(15), "set", "color", "green")
        equal(c.ctl("get", "color").strip(), "green", "the value on the host that was off")


@limit(120)
def test_new_voters_that_lost_the_key_form_a_majority_with_a_voter_that_was_off(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        c.stop()
        d, e = (cluster.host(name).join(a.invite()) for name in "de")
        for host in (a, b, d, e):
            host.stop()
            (host.tls / "ca.key").unlink()
        for host in (d, e):
            host.launch()
        c.start()
        c.ctl("--timeout", slow(15), "set", "color", "green")


@limit(120)
def test_a_voter_whose_peers_were_all_replaced_follows_the_new_ones_and_refuses_the_removed_ones(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        c.stop()
        d, e, f = (cluster.host(name).join(a.invite()) for name in "def")
        d.ctl("transfer", d.id)
        for host in (f, a, b):  # c never knew f, which has the key of the authority that c trusts
            d.ctl("member", "remove", host.id, "--yes")
            host.kill()
        e.stop()
        c.start()
        d.ctl("--timeout", slow(15), "set", "color", "green")
        wait_for(lambda: (c.tls / "ca.key").read_text() == (d.tls / "ca.key").read_text(), 10, "the new key on the host that was off")
        for host in (a, f):
            check("was revoked" in greet_as_voter(host, host, c).refusal, f"the removed voter {host.name} is accepted")


def greet_as_voter(node, signer, host, **how):
    """Connect as `node`, with a proof that the key tls/ca.key of `signer` has signed."""
    key = base64.b64encode(openssl(node, "pkey", "-in", node.tls / "host.key", "-pubout", "-outform", "DER").stdout)
    (node.directory / "claim").write_bytes(b"raftfs voter " + key)
    proof = openssl(node, "dgst", "-sha256", "-sign", signer.tls / "ca.key", node.directory / "claim").stdout.hex()
    return connect(host, node.tls / "host.pem", node.tls / "host.key", node_id=node.id, high=99, f16=proof.encode(), **how)


@limit(90)
def test_only_a_proof_of_the_authority_admits_a_node_that_the_roster_lacks(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        c.stop()
        d = cluster.host("d").join(a.invite())
        for host in (d, a, b):
            host.stop()
        c.launch().wait_said("listens on")
        check("was revoked" in connect(c, d.tls / "host.pem", d.tls / "host.key", node_id=d.id, high=99).refusal, "no proof is needed")
        equal(greet_as_voter(d, a, c).refusal, "", "the refusal of a valid proof")
        (b.tls / "ca.key").write_bytes((b.tls / "host.key").read_bytes())
        check("was revoked" in greet_as_voter(d, b, c).refusal, "the signature of another key is accepted")
        c.kill()


@limit(90)
def test_a_voter_that_is_removed_between_its_handshake_and_its_hello_is_refused(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        c.stop()

        def remove():
            a.ctl("member", "remove", c.id, "--yes")
            wait_for(lambda: (a.tls / "ca.key").read_text() != (c.tls / "ca.key").read_text(), 10, "the new authority")
        refusal = greet_as_voter(c, c, a, before_hello=remove).refusal
        if refusal is None:
            raise Skipped("the removal has taken longer than a node waits for a hello")
        check("was revoked" in refusal, "the old proof is accepted")


@limit(120)
def test_certificates_that_expire_in_ten_minutes_are_replaced_under_load(env):
    with ManagedCluster(env.dir) as cluster:
        hosts = cluster.grow("a", "b", "c")
        hosts.append(cluster.host("web").join(hosts[0].invite(), "--mount-only"))
        load = Load(env.dir, [host.mount for host in hosts], 4)
        load.start()
        for host in hosts:
            shorten_certificate(host, hosts[0])
        for host in hosts:
            host.wait_said("renewed the certificate")
            openssl(host, "x509", "-in", host.tls / "host.pem", "-checkend", 89 * 86400)
        before = load.done()
        wait_for(lambda: load.done() > before + 50, 20, "more operations")
        load.stop()
        equal(load.failures(), [], "operations that failed")
        load.verify(hosts[0].mount)


@limit(60)
def test_a_leader_without_the_key_of_the_authority_creates_a_new_authority(env):
    with ManagedCluster(env.dir) as cluster:
        a = cluster.host("a").init()
        a.stop()
        (a.tls / "ca.key").unlink()
        a.start()
        a.wait_said("creating a new certificate authority")
        cluster.host("b").join(a.invite())
