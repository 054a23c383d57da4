"""After a takeover, a split stays open until each node and each write is accounted for."""

import contextlib
import json
import re

from harness import check, equal, limit, wait_for
from managed import ManagedCluster
from sites import advice_of, join_standbys, merge_as_advised, reads, status_of, wait_applied, writes

CONFIRM = "--yes-i-may-lose-data"


def wait_says(host, command, pattern):
    wait_for(lambda: re.search(pattern, host.ctl(command, code=None)), 60, f"{command} on {host.name} to say {pattern!r}", every=0.3)


def check_one_cluster(leader, web):
    wait_says(leader, "split", "no split is open")
    wait_for(lambda: writes(web / "last", "of web") and reads(leader / "last", "of web"), 60, "the client to follow", every=0.2)
    equal([leader.ctl("get", key).strip() for key in ("of-a", "of-d")], ["a", "d"], "the writes of both sides")


@contextlib.contextmanager
def two_sides(env):
    """Split brain: standby d has taken over, and client web follows it. Both are cut off from host a, which still accepts writes."""
    with ManagedCluster(env.dir, namespaces=["a", "d", "web"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        wait_applied(d, a)
        roster = (web.data / "tls/roster").read_bytes()
        cluster.network.isolate("a")
        d.ctl("takeover", CONFIRM)
        for host in a, d:
            host.ctl("set", f"of-{host.name}", host.name)
        wait_for(lambda: reads(web / "of-d", "d") and (web.data / "tls/roster").read_bytes() != roster, 60, "the client to follow")
        yield cluster.network, a, d, web


@limit(180)
def test_a_client_carries_the_news_and_follows_back(env):
    with two_sides(env) as (network, a, d, web):
        for name in "a", "web":
            network.nft(name, "flush set ip e2e silent")
        network.cut("a", "d")
        wait_says(d, "split", r"node 1 \(a\) has \d+ change")
        wait_says(a, "status", "the cluster is split")
        recover = advice_of(a, "recover")
        d.kill()
        a.stop()
        a.ctl(*recover, CONFIRM)
        a.start()
        wait_for(lambda: reads(web / "of-a", "a"), 60, "the client to follow back")
        network.heal()
        d.launch()
        wait_says(a, "split", r"node 2 \(d\) has .*not merged")
        d.ctl("rejoin", *a.invite("--role", "standby"))
        merge_as_advised(d)
        check_one_cluster(a, web)


def end_a_split_brain(env, keeps_old_site):
    with two_sides(env) as (network, a, d, web):
        a.ctl("member", "remove", "d", "--yes")
        network.heal()
        for host in a, d:
            wait_says(host, "doctor", r"(?s)problem +agreement +split brain.*raftctl rejoin")
            host.ctl("set", f"of-{host.name}", host.name)
            check(any(n["split"] == {"open": True, "serving_nodes": 1} for n in status_of(host)["nodes"]), "status lacks the split")
        winner, loser = (a, d) if keeps_old_site else (d, a)
        check("is not lost" in winner.ctl("split", "close", "--yes", code=1), "a node that runs is declared lost")
        loser.ctl("rejoin", *winner.invite("--role", "standby"))
        merge_as_advised(loser)
        check_one_cluster(winner, web)


@limit(180)
def test_a_removed_standby_stops_nothing_and_gives_way(env):
    end_a_split_brain(env, keeps_old_site=True)


@limit(180)
def test_the_old_site_gives_way_to_its_removed_standby(env):
    end_a_split_brain(env, keeps_old_site=False)


@limit(180)
def test_a_client_of_the_old_site_finds_its_removed_standby(env):
    with ManagedCluster(env.dir, namespaces=["a", "d", "web"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        wait_applied(d, a)
        cluster.network.isolate("d")
        d.ctl("takeover", CONFIRM)
        d.ctl("split", "close", "--yes")
        roster = (web.data / "tls/roster").read_bytes()
        a.ctl("member", "remove", "d", "--yes")
        equal(a.ctl("split"), "no split is open\n", "the record after a mere removal")
        wait_for(lambda: (web.data / "tls/roster").read_bytes() != roster, 30, "the client to learn of the removal")
        cluster.network.nft("web", "flush set ip e2e silent")
        cluster.network.nft("d", "flush set ip e2e silent")  # host a still drops the packets of d
        for host in a, d:
            wait_says(host, "doctor", "split brain")


@limit(180)
def test_doctor_finds_the_data_of_a_host_that_left_unaware(env):
    with two_sides(env) as (network, a, d, web):
        a.ctl("leave", "--force")
        a.stop()
        network.heal()
        a.join(d.invite(), "--mount-only")
        check(not re.search(r"rm -r \S*/nodes", a.ctl("doctor", code=None)), "doctor advises deleting the changes")
        a.ctl(*advice_of(a, "backup"))
        for command in "merge", "split close":
            d.ctl(*advice_of(a, command), "--yes")
        check_one_cluster(d, web)


@limit(180)
def test_rejoin_continues_after_a_power_cut_behind_the_move(env):
    with two_sides(env) as (network, a, d, web):
        network.heal()
        wait_says(d, "split", r"(?m)^node \d+ .*not merged")
        check("second cluster" not in d.ctl("doctor", code=None), "a node that has stopped counts as a second cluster")
        a.stop()
        (a.data / ".rejoin").mkdir()
        (a.data / "nodes").rename(a.data / "nodes.left-20270101T000000Z")
        a.launch()
        wait_for(lambda: (a.data / "nodes/1/store").exists(), 30, "an empty node")
        check(re.search(r"copy +of-a", a.ctl("rejoin", *d.invite("--role", "standby"))), "rejoin does not list the changes")
        merge_as_advised(a)
        check_one_cluster(d, web)


@limit(120)
def test_a_returning_standby_keeps_its_newer_writes(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, e = join_standbys(cluster, a, "d", "e")
        a.ctl("access", "grant", "everyone", "read", "/", "--yes")
        wait_applied(d, a)
        d.stop()
        a.ctl("set", "precious", "acknowledged")
        wait_applied(e, a)
        for host in a, e:
            host.kill()
        d.launch()
        wait_for(lambda: "already at the main site" in d.ctl("takeover", CONFIRM, code=None), 40, "the takeover")
        d.ctl("access", "grant", "everyone", "write", "/", "--yes")
        d.ctl("split", "close", "--yes")
        e.launch()
        wait_says(d, "status", r"node 3 \(e\) has 1 change that is not merged")
        check("--discard" in d.ctl("split", "close", "--yes", code=1), "changes are given up without --discard")
        check("restrict" not in merge_as_advised(e), "the merge revokes a later grant")
        equal((d.ctl("get", "precious").strip(), d.ctl("split")), ("acknowledged", "no split is open\n"), "the write and the split")


@limit(90)
def test_recover_by_hand_waits_for_each_node(env):
    def states():
        return {node["id"]: node["state"] for node in json.loads(cluster.ctl("split", "--json", code=None).stdout)["nodes"]}

    with env.cluster() as cluster:
        cluster.wait_agreed()
        cluster.stop(1)
        cluster.ctl("set", "late", "x")
        cluster.stop(2, 3)
        cluster.ctl("recover", cluster.data(1), CONFIRM)
        cluster.start(1)
        cluster.wait_leader()
        check(b"has split the cluster" in cluster.ctl("status").stdout, "status does not warn")
        equal(states(), {2: "silent", 3: "silent"}, "the nodes")
        cluster.start(2)
        wait_for(lambda: states() == {2: "unmerged", 3: "silent"}, 30, "the report of node 2")
        cluster.ctl("split", "close", 7, "--yes", code=1)
        cluster.ctl("split", "close", "--discard", "--yes")
        cluster.start(3)
        wait_for(lambda: states() == {3: "unmerged"}, 30, "the lost node to open the split again")
        wait_for(lambda: len(list(cluster.data(1).parent.glob("*/left-out-*.backup"))) == 2, 20, "both backups")
