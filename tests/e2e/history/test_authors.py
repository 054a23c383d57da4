"""Each change has an author: the name of a certificate, or without TLS the name that a host reports."""

import json
import os
import socket
import sys

from etcd_api import Api, api_address, api_cluster, tls_of
from harness import Proc, equal, errno_of, limit, program, run, text_of, wait_for
from hosts import OPEN_TOML, HostCluster
from managed import ManagedCluster

AUTHOR = "user.raft.author"
UID = os.getuid()
HOST = socket.gethostname()[:63]


def author_of(path):
    return os.getxattr(path, AUTHOR).decode()


def on_host_named(name):
    """The command prefix that runs a program with this host name."""
    script = "import os, socket, sys; socket.sethostname(sys.argv[1]); os.execvp(sys.argv[2], sys.argv[2:])"
    return ["unshare", "--uts", sys.executable, "-c", script, name]


def succeed(argv, directory):
    done = run(argv, directory)
    equal(done.returncode, 0, f"exit code of {argv}, which printed {text_of(done)}")


def authors_in(text):
    """{key: (author, uid)} of the last events in the output of `raftctl watch --json`."""
    events = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
    return {e["key"]: (e.get("author"), e.get("uid")) for e in events}


def test_without_tls_the_author_is_the_name_that_the_host_reports(env):
    with api_cluster(env, 1) as cluster:
        raftctl, m = [program("raftctl"), "--cluster", cluster.toml], cluster.mount()
        os.mkdir(m / "first")
        equal(author_of(m / "first"), f"{HOST} (uid {UID})", "the author of the first change of a cluster")
        for name, shown in ("web1", "web1"), ("a\x1b[2J\n(uid 7) é", "a?[2J?(uid?7)???"), ("x" * 64, "x" * 63):
            succeed([*on_host_named(name), *raftctl, "set", "color", "blue"], env.dir)
            for _ in range(2):  # the second answer is from the cache
                equal(author_of(m / "color"), f"{shown} (uid {UID})", "the author")
        cluster.api(1).put(b"api")
        equal(author_of(m / "api"), "127.0.0.1", "the author for etcd's API")

        equal(os.listxattr(m / "color"), [], "the listed attributes")
        equal(errno_of(os.setxattr, m / "color", AUTHOR, b"other"), "EPERM", "setting the author")
        equal(errno_of(os.removexattr, m / "color", AUTHOR), "EPERM", "removing the author")
        os.chmod(m / "color", 0o600)
        equal(author_of(m / "color"), f"{HOST} (uid {UID})", "the author after a change in this mount")

        succeed([*on_host_named("web2"), *raftctl, "delete", "color"], env.dir)
        equal(authors_in(cluster.ctl("watch", "--json", "--from", 1, "--count", 7).stdout.decode()),
              {"first": (HOST, UID), "color": ("web2", UID), "api": ("127.0.0.1", None)}, "the authors of the events")

        seen = env.dir / "seen"
        watch = Proc("watch", [*raftctl, "watch", "--from", 1, "--exec", f'echo "$RAFTFS_AUTHORS" >{seen}.new; mv {seen}.new {seen}'],
                     env.dir / "watch.log")
        wait_for(seen.exists, 10, "the command to run")
        equal(seen.read_text().splitlines(),
              [f"{name} (uid {UID})" for name in ("web1", "a?[2J?(uid?7)???", "x" * 63)]
              + ["127.0.0.1", f"{HOST} (uid {UID})", f"web2 (uid {UID})"],
              "the authors for the command")
        succeed([*on_host_named("web1"), *raftctl, "set", "color", "red"], env.dir)
        wait_for(lambda: seen.read_text() == f"web1 (uid {UID})\n", 10, "the next run to get only the new author")
        watch.kill()


@limit(60)
def test_a_follower_forwards_the_name_and_a_client_without_tls_cannot_take_that_of_a_certificate(env):
    with HostCluster(env.dir / "cluster", start=False) as cluster:
        plain = cluster.toml.with_name("plain.toml")
        plain.write_text(cluster.toml.read_text().split("\n[tls]\n")[0] + OPEN_TOML)
        cluster.certify("optional")
        cluster.start()
        cluster.wait_ready()
        alice, start = cluster.certificate("client", "alice"), cluster.last() + 1
        node = ["--cert", cluster.tls / "node-2.pem", "--key", cluster.tls / "node-2.key"]
        clients = {"alice": [cluster.toml, *alice], "plain:alice": [plain], "node/2": [cluster.toml, *node]}
        wanted = {}
        for way in ("direct", "forwarded"):
            if way == "forwarded":
                cluster.hosts.cut("client", cluster.wait_leader())
            setters = []
            for i, (author, options) in enumerate(clients.items()):
                argv = [*cluster.inside("client"), *on_host_named("alice"), program("raftctl"), "--cluster", *options,
                        "set", f"{way}{i}", "x"]
                setters.append(Proc(f"set as {author}", argv, env.dir / "set.log"))
                wanted[f"{way}{i}"] = (author, UID)
            for setter in setters:
                equal(setter.wait(20), 0, f"exit code of {setter.name}, after {setter.said()}")
        equal(authors_in(cluster.ctl("watch", "--json", "--from", start, "--count", len(wanted)).stdout.decode()), wanted, "the authors")


@limit(60)
def test_with_a_roster_the_author_is_the_name_of_the_host_or_service(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        a.ctl("cert", "create", "billing", "--out", env.dir / "billing")
        a.ctl("access", "grant", "billing", "write", "/")
        (b / "mount").write_text("x")
        a.ctl("set", "ctl", "x")
        for host in (a, b):
            address, port = api_address(host)
            Api(port, tls_of(env.dir / "billing"), address).put(f"api-{host.name}".encode())
        equal({name: author_of(a / name) for name in ("mount", "ctl", "api-a", "api-b")},
              {"mount": f"b (uid {UID})", "ctl": f"a (uid {UID})", "api-a": "billing", "api-b": "billing"}, "the authors")
        a.ctl("snapshot", "create", "first")  # init has turned the history on

        os.mkdir(a / "closed")
        a.ctl("access", "revoke", "billing", "closed")
        start = max(n["last"] for n in json.loads(a.ctl("status", "--json"))["nodes"]) + 1
        os.chmod(a / "closed", 0o700)
        a.ctl("set", "ctl", "y")
        billing = ["--cert", env.dir / "billing" / "host.pem", "--key", env.dir / "billing" / "host.key"]
        equal(authors_in(a.ctl("watch", *billing, "--json", "--from", start, "--count", 2)), {"closed": (None, None), "ctl": ("a", UID)},
              "the authors that a limited certificate sees")
