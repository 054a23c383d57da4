"""`raftctl rejoin` brings back each kind of host, after a recovery and after a restore."""

import json
import re

from harness import check, equal, limit, wait_for
from managed import ManagedCluster
from night import node_dir
from sites import advice_of, join_standbys, merge_as_advised, reads, standbys_of, voters_of, wait_applied
from witnesses import add_witness

CONFIRM = "--yes-i-may-lose-data"


def says(text, *patterns):
    for pattern in patterns:
        check(re.search(pattern, text), f"{pattern!r} is missing in: {text}")


def recover(host):
    host.ctl("recover", node_dir(host), CONFIRM)
    host.start()


def rejoin_as_advised(host, working):
    """Returns the output, and the token's ADDRESS and TOKEN."""
    invitation = working.invite(*advice_of(host, "token")[1:])
    check("raftctl leave" not in host.ctl("doctor", code=1), "doctor advises leave")
    return host.ctl("rejoin", *invitation), invitation


def awaited_by(host):
    return sorted(re.findall(r"\((\w+)\) was left out", host.ctl("status", code=None)))


@limit(240)
def test_each_host_is_named_until_it_is_back_in_its_role(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        w = add_witness(cluster, a)
        d, e = join_standbys(cluster, a, "d", "e")
        a.ctl("set", "color", "blue")
        wait_applied(a, a)
        for host in a, b, w, d, e:
            host.kill()
        recover(a)
        for host in b, w, d, e:
            host.launch()
        wait_for(lambda: awaited_by(a) == ["b", "d", "e", "w"], 60, "status to name the hosts", every=0.5)
        equal(a.ctl("split"), "no split is open\n", "the split")
        says(a.ctl("doctor"), r"\(d\) was left out.*\n.*\n.*raftctl token --role standby.*\n(.*#.*\n)*.*raftctl rejoin")
        says(a.ctl("token", "create"), "raftctl rejoin ")
        a.ctl("split", "close", "e", "-y")
        says(w.ctl("rejoin", *a.invite(), code=2), "--role witness")
        says(d.ctl("rejoin", b.address, a.invite("--role", "standby")[1], code=1), "was left out too", re.escape(a.address))
        for host, role in (b, "a voter"), (d, "a standby"), (w, "the witness"):
            said, invitation = rejoin_as_advised(host, a)
            for text in said, host.ctl("rejoin", *invitation):
                says(text, f"this host is {role}")
            check("a third host" not in a.ctl("status") + a.ctl("doctor"), "a new host is advised while the witness is awaited")
        equal((voters_of(a), list(standbys_of(a))), ([a.id, b.id], [d.id]), "the voters and the standbys")
        wait_for(lambda: not awaited_by(a), 20, "status to name no host")
        invitation = a.invite()
        wait_for(lambda: f"member promote {d.id}" in d.ctl("rejoin", *invitation, code=None), 20, "rejoin to refuse another role")
        a.ctl("member", "promote", d.id)
        wait_for(lambda: d.id in voters_of(a), 20, "the standby to vote")


@limit(180)
def test_the_merge_waits_for_a_host_that_may_have_newer_changes(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, e = join_standbys(cluster, a, "d", "e")
        for standby, key in (d, "both"), (e, "older"), (a, "newer"):
            a.ctl("set", key, "x")
            wait_applied(standby, a)
            standby.kill()
        recover(d)
        e.launch()
        said, _ = rejoin_as_advised(e, d)
        check("raftctl doctor" in said and "raftctl merge" not in said + e.ctl("doctor"), f"the merge is advised too early: {said}")
        a.launch()
        says(rejoin_as_advised(a, d)[0], "this host is a voter", r"(?m)^ *raftctl merge")
        check("raftctl merge" not in e.ctl("doctor", code=None), "doctor advises merging the older backup")
        merge_as_advised(a)
        equal([d.ctl("get", key) for key in ("older", "newer")] + [d.ctl("split")], ["x", "x", "no split is open\n"], "the result")


@limit(240)
def test_an_old_host_rejoins_a_restored_cluster_with_its_newer_data(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--backup-keep", 30)
        web = cluster.host("web").join(a.invite(), "--mount-only")
        a.ctl("set", "color", "blue")
        a.ctl("backups", "now")
        a.ctl("set", "color", "green")
        backup, = (a.data / "backups").glob("*.backup")
        other = cluster.host("other").init()
        says(a.ctl("rejoin", *other.invite(), code=4), "nothing was changed")
        other.kill()

        a.kill()
        says(a.ctl("leave", "--force", "--dry-run"), "restored from a backup.*newer data.*raftctl rejoin")
        new = cluster.host("new").init("--restore", backup)
        a.launch().wait_said("is mounted at")
        said = a.ctl("rejoin", *new.invite())
        says(said, "now runs node 2", "this host is a voter", r"copy +color")
        a.ctl(*re.search(r"(?m)^ *raftctl (merge .*) --data-dir", said)[1].split(), "--yes")
        says(web.ctl("rejoin", *new.invite("--role", "client")), "this host is a client")
        a.kill()
        a.start()
        wait_for(lambda: all(reads(host / "color", "green") for host in (new, a, web)), 30, "the newer data on all hosts")
        equal((json.loads((a.data / "host.json").read_text())["name"], backup.exists()), ("a", True), "the name and the backup")
        says(a.ctl("backups"), "keep: 30")
        new.kill()
        check(not re.search(r"rm -r \S*/nodes", a.ctl("leave", "--force", "--timeout", 1)), "leave suggests deleting the data")


@limit(240)
def test_the_old_cluster_is_named_after_a_restore_until_its_hosts_and_data_are_back(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        a.ctl("set", "color", "blue")
        a.ctl("backup", env.dir / "old.backup")
        a.ctl("set", "color", "green")
        wait_applied(c, a)
        new = cluster.host("new").init("--restore", env.dir / "old.backup")

        said = c.ctl("rejoin", *new.invite())
        says(said, *(rf"old host {name} .*still runs.*accept writes.*\n(.*\n){{3}} *raftctl rejoin" for name in "ab"))
        check("raftctl split" not in said, f"rejoin relies on a split: {said}")
        says(c.ctl("doctor"), "old host a ", "old host b ", "not merged", "raftctl merge")
        advice = b.ctl("doctor", code=1)
        check("raftctl rejoin" in advice and not re.search("raftctl leave|--replace", advice), f"wrong advice: {advice}")

        wait_for(lambda: b.ctl("set", "color", "red", code=None) == "", 30, "a write in the old cluster")
        said = b.ctl("rejoin", *new.invite())
        equal(re.findall(r"old host (\w+)", said), ["a"], "the hosts that have not rejoined")
        check("old host a" not in a.ctl("rejoin", *new.invite()), "a host names itself")
        b.ctl("merge", *advice_of(b, "merge")[1:], "--dry-run")
        merge_as_advised(b)
        check(not re.search("old host|raftctl merge", b.ctl("doctor")), "doctor still warns")
        merge_as_advised(c)
        check("raftctl merge" not in c.ctl("doctor"), "doctor still advises the older backup")
        equal(new.ctl("get", "color"), "red", "the newest value")

        backup, = a.data.glob("nodes.left-*/changes.backup")
        backup.rename(env.dir / "moved.backup")
        check("raftctl merge" not in a.ctl("doctor"), "doctor advises a backup that was moved away")
        (env.dir / "moved.backup").rename(backup)
        said = a.ctl("leave", "--yes")
        check("Keep it" in said and not re.search(r"rm -r \S*/nodes", said), f"leave suggests deleting the data: {said}")


@limit(120)
def test_rejoin_names_a_running_release_that_is_too_old(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        b, = join_standbys(cluster, a, "b")
        a.ctl("member", "remove", b.id, "--yes")
        settings, invitation = b.toml.read_text(), a.invite()
        b.toml.write_text(settings.replace("[cluster]\n", "[cluster]\nprotocol_version_max = 9\n"))  # raftctl stays newer than the node
        said = b.ctl("rejoin", *invitation, "--force", "--timeout", 2, code=3)
        says(said, rf"protocol version \d+, but the running node {b.id} supports only 9. Upgrade this host")
        b.stop()
        b.toml.write_text(settings)
        b.launch().wait_said("already belongs")
        says(b.ctl("rejoin", *invitation), "this host is a voter")
