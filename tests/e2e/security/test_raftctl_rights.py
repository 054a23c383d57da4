"""Rights for directories as an administrator sets them with raftctl, and what the other commands of raftctl say when a right is
missing."""

import json
import os
import re
import tarfile

from clusters import certified
from commands import contains
from harness import Proc, check, equal, errno_of, limit, program, run, text_of, wait_for
from hosts import HostCluster
from limited_rights import User, lacks
from managed import ManagedCluster


def rules(listing):
    return [(r["directory"], r["who"], r["right"]) for r in listing["rules"]]


# ---- a cluster from raftctl init ----

def check_web_host(web):
    equal(os.listdir(web.mount), ["web"], "names in the mount of the web host")
    equal((web / "web/index").read_text(), "hello", "a file of the web host")
    equal(errno_of((web / "service/pg/password").read_text), "EACCES", "reading the password")
    equal(errno_of((web / "web/index").write_text, "x"), "EACCES", "writing with the right read")
    equal(web.ctl("whoami").split(), f"name {web.name} role client groups web none / read /web".split(), "whoami")


@limit(90)
def test_the_example_of_the_manual_and_its_rights_survive_restart_rebuild_and_restore(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        a.ctl("set", "web/index", "hello")
        a.ctl("set", "service/pg/password", "secret")
        invitation = a.invite("--group", "web")
        a.ctl("cert", "create", "patroni", "--group", "db", "--out", env.dir / "patroni")
        said = a.ctl(*"access grant web read web".split())
        check("no effect" not in said, f"the group gets nothing from everyone, but grant says: {said}")
        check("no members" not in said, f"the token names the group, but grant says: {said}")
        a.ctl(*"access grant db write service/pg".split())
        patroni = [program("raftctl"), "--cluster", env.dir / "patroni/cluster.toml"]
        equal(a.ctl(*"access revoke everyone web".split()).splitlines()[0], "everyone does not have access to /web", "output of revoke")
        equal([run([*patroni, "set", key, "x"], env.dir).returncode for key in ("service/pg/x", "service/x", "web/index")], [0, 4, 4],
              "exit codes of set while everyone may write /")
        a.ctl("delete", "service/pg/x")
        a.ctl(*"access reset web --yes".split())
        a.ctl(*"access grant web read web".split())
        equal(a.ctl(*"access revoke everyone /".split()), "everyone does not have access to /\n", "output of revoke")
        web = cluster.host("web1").join(invitation, "--mount-only")

        check_web_host(web)
        shown = web.ctl("show")
        contains(shown, "web/index: hello\n", "skipping /, except the readable directories")
        check("service" not in shown and "secret" not in shown, f"show on the web host: {shown}")
        equal([run([*patroni, "set", key, "x"], env.dir).returncode for key in ("service/pg/leader", "web/index")], [0, 4],
              "exit codes of set")
        contains(a.ctl(*"access check patroni service/pg/leader write".split()), "the rule for db in /service/pg says write")
        equal(a.ctl("group", "list").split(), "group members db patroni web web1".split(), "the groups")
        contains(web.ctl(*"access check patroni web".split(), code=4), "needs an admin certificate")
        contains(a.ctl(*"group add web nobody".split(), code=1), "there is no certificate nobody")
        contains(a.ctl(*"access check nobody web".split(), code=1), "there is no group or certificate nobody")

        # A host chooses its name, so that name must not get it the rules of a group.
        impostor = cluster.host("db").join(a.invite("--role", "reader"), "--mount-only")
        contains(a.ctl(*"access grant db write other".split()), "db refers to the group")
        contains(impostor.ctl("ls", "other", code=4), lacks("db", "read", "other"))
        contains(a.ctl(*"access grant cert:db write other".split()), "cert:db may read /other\n", "has the role reader")
        impostor.ctl("ls", "other")
        contains(a.ctl(*"access revoke b other".split(), code=1), "cert:b may read and write /other\n",
                 "the role node, to which access rules do not apply")
        contains(a.ctl(*"access grant web1 read new".split()), "cert:web1 may read /new\n",
                 "the directory /new did not exist, and was created")
        contains(a.ctl(*"access grant cache read new".split()), "the group cache has no members yet")
        a.ctl(*"access reset new".split())
        watch = Proc("watch", [program("raftctl"), "--data-dir", impostor.data, "watch"], env.dir / "watch.log")
        wait_for(lambda: "skipping /" in watch.said(), 10, "the watch to begin")
        a.ctl("cert", "revoke", "db", "--yes")
        equal(watch.wait(10), 4, "exit code of a watch whose certificate is revoked")
        contains(watch.said(), "revoked")
        impostor.kill()

        listed = a.ctl("access", "list")
        a.ctl("backup", env.dir / "backup")
        c.ctl("rebuild")
        for host in (a, b, c):
            host.kill()
        for host in (a, c):
            host.launch()
        c.wait_said("is mounted at")
        c.ctl("--timeout", "30", "transfer", str(c.id))
        equal(c.ctl("access", "list"), listed, "the rules on the rebuilt node, after a restart")
        check_web_host(web)

        for host in (a, c, web):
            host.kill()
        restored = cluster.host("restored").init("--restore", env.dir / "backup")
        check_web_host(cluster.host("web2").join(restored.invite("--group", "web"), "--mount-only"))
        equal(restored.ctl("group", "list").split(), "group members db - web web2".split(), "the groups after the restore")
        equal(rules(json.loads(restored.ctl("access", "list", "--json"))),
              [("other", "db", "write"), ("service/pg", "db", "write"), ("web", "web", "read")], "the rules after the restore")


# ---- clusters that are set up by hand ----

def check_changes_of_rules(admin):
    admin("group add web web1 viewer", "web1")
    admin("access grant web write app", "web may read and write /app\n", "no effect while everyone may write /app")
    admin("access revoke web app", "web still has write access through the rule for everyone in /\n", code=1)
    admin("access revoke everyone /")
    admin("access grant web write app")
    admin("access grant web write app", "nothing changed")
    admin("access grant web read app/conf")
    admin("access revoke web1 app", "web1 may read and write /app\n", "web1 still has write access through the rule for web in /app\n",
          code=1)
    admin("access grant web1 write app")
    admin("access revoke web app", "web does not have access to /app\n", "web1 still has write access through the rule for web1 in /app\n",
          "remains in a subdirectory: read in /app/conf")
    admin("access revoke everyone app/sub", "web1 still has write access through the rule for web1 in /app\n")
    admin("access revoke --recursive web app")
    equal(rules(admin.json("access list")), [("app", "web1", "write")], "the rules after a recursive revocation")
    equal(admin.json("access revoke web1 app"),
          {"who": "web1", "kind": "group", "right": "none", "directory": "app", "changed": True, "warnings": []}, "JSON of revoke")
    admin("access grant old read app")
    admin("group add old web1")
    admin("group remove old nobody", "has no member nobody", code=1)
    admin("group remove old --yes", "no longer has any members or rules")
    equal(admin.json("group list"), {"groups": [{"name": "web", "members": ["viewer", "web1"]}]}, "the groups")
    equal(rules(admin.json("access list")), [], "the rules after the group is removed")
    admin("access grant web read top", "top: this path or one of its parents is a file", code=1)
    contains(text_of(admin.cluster.ctl("access", "revoke", "web", "", code=2)), "argument 3 is empty")


def check_refusals(env, admin, web, viewer):
    (env.dir / "tree").mkdir()
    (env.dir / "tree/file").write_text("x")
    (env.dir / "large").write_bytes(b"x" * (2 << 20))
    for line, right, path in (
            ("get db/password", "read", "db/password"), ("getval db/absent", "read", "db/absent"), ("ls db", "read", "db"),
            ("ls app/private", "read", "app/private"), ("show db/", "read", "db/"), ("show app/private", "read", "app/private"),
            ("watch db/password", "read", "db/password"), ("watch app/private/", "read", "app/private/"), ("lock list db", "read", "db"),
            ("quota get db", "read", "db"), (f"export {env.dir}/none db", "read", "db/"), ("set app/conf/a x", "write", "app/conf/a"),
            (f"set db/large --file {env.dir}/large", "write", "db/large"), ("delete app/conf/port", "write", "app/conf/port"),
            ("hold db/me x", "write", "db/me"), (f"import {env.dir}/tree db", "write", "db")):
        web(line, lacks("web1", right, path), code=4)
        equal(web.out, "", f"standard output of {line}")
    check(not (env.dir / "none").exists(), "a refused export has created its directory")
    web("txn", "step 2", lacks("web1", "read", "top"), code=4, data=b"set app/a 1\ncompare top exists\n")
    web("shell", "line 2: ", lacks("web1", "read", "top"), code=4, data=b"get app/name\nget top\n")
    equal(web("bench put --seconds 1", "does not have write access to /bench-", code=4).count("raftctl: "), 1, "messages of bench")
    for line in ("quota set app --inodes 9", "lock break app/name", "access grant web1 write db", "group add db web1",
                 "access check db top"):
        web(line, "needs an admin certificate", code=4)
    viewer("set app/a x", "needs a client or admin certificate", code=4)
    web("delete --recursive app", "has access rules", code=1)
    web("monitor --once", "1 of 1 nodes respond")


def check_partial_rights(env, web, viewer):
    web("show app/", "skipping /app/private: the certificate web1 does not have read access")
    equal(web.out, "app/conf/port: 80\napp/name: shop\n", "what show prints")
    web(f"export {env.dir}/app.tar app", "skipping /app/private", "the copy is incomplete", code=4)
    with tarfile.open(env.dir / "app.tar") as tar:
        equal(sorted(set(tar.getnames()) - {"."}), ["conf", "conf/port", "name"], "the exported files")
    web(f"export {env.dir}/conf.tar app/conf")
    own = [("/", "none"), ("app", "write"), ("app/conf", "read"), ("app/private", "none")]
    equal(web.json("whoami"),
          {"name": "web1", "role": "client", "groups": ["web"], "rights": [{"directory": d, "right": r} for d, r in own]}, "whoami")
    equal(viewer("whoami").split(), "name viewer role reader groups web none / read /app none /app/private".split(), "whoami of a reader")
    equal(rules(web.json("access list")), [(d, "web", r) for d, r in own[1:]], "the rules that a client sees")
    equal(web.json("group list")["groups"], [{"name": "web", "members": ["web1"]}], "the groups that a client sees")
    web("access check web1 app/conf/port", "web1 may read /app/conf/port: the rule for web in /app/conf says read\n")
    web("access check web1 app/conf/port write", code=1)
    viewer("access check viewer app/name write", "the role reader can only read", code=1)


def check_watches(env, admin, web):
    keys = env.dir / "keys"
    keys.touch()
    printing, running = web.start("printing", "watch", "app/"), web.start("running", "watch", "app/", "--exec", f"cat >>{keys}")
    for watch in (printing, running):
        wait_for(lambda: "skipping /app/private" in watch.said(), 10, "the watch to begin")
    admin("set app/private/key changed")
    admin("access reset app/private --yes")
    wait_for(lambda: keys.read_text() == "/\n", 10, "the command to learn that other keys are readable")
    admin("set app/private/new x")
    admin("access revoke --recursive web app")
    for watch in (printing, running):
        equal(watch.wait(10), 4, "exit code of a watch that has lost its right")
        contains(watch.said(), lacks("web1", "read", "app/"))
    equal(set(re.findall(r"^\d+ \w+ (\S+)", printing.said(), re.M)) - {"app/private"}, {"app/private/new"},
          "the changes that watch has printed")


@limit(60)
def test_rules_groups_and_refusals_in_a_cluster_that_is_set_up_by_hand(env):
    with certified(env.cluster(1, start=False)) as cluster:
        admin, web, viewer = User(cluster), User(cluster, "client", "web1"), User(cluster, "reader", "viewer")
        admin("txn", data=b"set top 1\nset app/name shop\nset app/conf/port 80\nset app/private/key k\nset db/password secret\n")
        check(not admin.json("status")["restricted"], "a new cluster is restricted")
        check_changes_of_rules(admin)
        for line in ("grant web write app", "grant web read app/conf", "revoke web app/private", "grant db write db"):
            admin(f"access {line}")
        equal(rules(admin.json("access list app/conf/port")), [("app/conf", "web", "read")], "the rules that count for a key")
        web("status", "the cluster is restricted")
        check_refusals(env, admin, web, viewer)
        check_partial_rights(env, web, viewer)
        check_watches(env, admin, web)


def test_a_cluster_without_tls_cannot_be_restricted(env):
    with env.cluster(1, start=False) as cluster:
        cluster.toml.write_text(cluster.toml.read_text().split("\n[tls]\n")[0])  # E2E_TLS adds this section
        cluster.start()
        admin = User(cluster)
        admin("access revoke everyone /", "node 1 at 127.0.0.1", "accepts connections without TLS", code=4)
        equal(rules(admin.json("access list")), [("/", "everyone", "write")], "the rules after the refusal")


@limit(60)
def test_a_follower_with_optional_tls_prevents_rules_or_causes_warnings(env):
    with env.cluster(3, start=False) as cluster:
        admin = User(cluster)
        cluster.certify("required")
        cluster.start(1, 2)
        cluster.wait_ready()
        cluster.certify("optional")
        cluster.start(3)
        cluster.wait_ready()
        admin("access revoke everyone /", f"node 3 at {cluster.address(3)} accepts connections without TLS", code=4)
        cluster.stop(3)
        admin("access revoke everyone /", f"the node at {cluster.address(3)} does not respond")
        cluster.start(3)
        wait_for(lambda: "the cluster is restricted, but this node accepts" in cluster.nodes[3].said(), 10, "the node's warning")
        findings = [f for f in admin.json("doctor", code=None)["findings"] if f["check"] == "rights"]
        equal([f["result"] for f in findings], ["warning"], "findings of doctor")
        contains(json.dumps(findings), "node 3 accepts connections without TLS")
        admin("access reset / --yes", "everyone")


@limit(60)
def test_a_forwarded_client_has_its_own_rights(env):
    with certified(HostCluster(env.dir / "cluster", start=False)) as cluster:
        admin, web = User(cluster), User(cluster, "client", "web")
        admin("txn", data=b"set web/a 1\nset db/a 2\n")
        admin("access grant web write web")
        admin("access revoke everyone /")
        mount = cluster.mount(options=f"cert={web.options[1]},key={web.options[3]}")
        cluster.hosts.cut("client", cluster.wait_leader())
        (mount / "web/a").write_text("forwarded")
        check(re.search(r"^leader_through: \d+$", (mount / ".raft/status").read_text(), re.M), "no follower forwards the requests")
        equal([errno_of((mount / "db/a").read_text), errno_of((mount / "new").mkdir)], ["EACCES"] * 2,
              "a read and a change without the right")
        admin("get web/a", "forwarded")
        cluster.hosts.heal()
