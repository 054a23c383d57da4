"""Rollouts forget a host that is no longer in the cluster, unless the host rejected the version or holds an update slot."""

import json

from harness import check, equal, limit, text_of
from managed import ManagedCluster
from status_page import printed_port
from watched_rollouts import WatchedRollouts, contains


def watch(env, host):
    return WatchedRollouts(env.dir, ["--data-dir", host.data], printed_port(host))


def stop(sync):
    sync.ask_to_end()
    sync.wait(20)


@limit(180)
def test_hosts_that_left_or_were_removed_are_forgotten(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster, watch(env, a := cluster.host("a").init()) as w:
        node = cluster.host("node").join(a.invite())
        left, revoked = (cluster.host(name).join(a.invite(), "--mount-only") for name in ("left", "revoked"))
        w.ctl("set", "app/conf", "1")
        syncs = [w.start(host.name, ["--data-dir", host.data]) for host in (a, node, left, revoked)]
        w.wait_results(a="ok", node="ok", left="ok", revoked="ok")
        for sync in syncs[1:]:
            stop(sync)
        w.ctl("set", "app/conf", "2")
        w.wait_results(a="ok", node="down", left="down", revoked="down")
        left.ctl("leave", "--yes")
        w.ctl("cert", "revoke", "revoked")
        revoked.kill()
        w.wait_results(a="ok", node="down")
        w.wait_metrics(hosts_behind=1)
        w.ctl("member", "remove", str(node.id), "--yes")
        w.wait_results(a="ok")
        w.check_green()
        said = text_of(w.ctl("rollout", "wait", "app"))
        check("1 of 1 host" in said and "down" not in said, said)
        w.ctl("rollout", "forget", "app", "left:left")


@limit(180)
def test_a_removal_lifts_no_rejection_and_frees_no_turn(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster, watch(env, a := cluster.host("a").init()) as w:
        def fail_and_remove(name, conf, unhealthy):
            host = cluster.host(name).join(a.invite(), "--mount-only")
            w.ctl("set", "app/conf", "good")
            sync = w.start(name, ["--data-dir", host.data])
            w.wait_results(**{name: "ok"})
            w.ctl("set", "app/conf", conf)
            w.wait_results(**{name: "failed"})
            w.wait_metrics(rejected=1, hosts_unhealthy=unhealthy)
            stop(sync)
            host.kill()
            w.ctl("cert", "revoke", name)
            w.wait_metrics(rejected=1, hosts_unhealthy=unhealthy)
            equal(w.results(), {name: "failed"}, "the results after the removal")
            contains(w.warnings(), f"is rejected: {name}")

        fail_and_remove("intact", "bad", 0)
        fail_and_remove("damaged", "kill", 1)
        w.ctl("set", "app/conf", "corrected")
        w.start("a")
        w.wait_metrics(rejected=0, blocked=1, hosts_unhealthy=1)
        equal(json.loads(w.ctl("rollout", "--json").stdout)["directories"][0]["waits_for"], "damaged:damaged", "the obstacle")
        contains(w.findings()[0], "(lost during a rollout): damaged", "start each lost host", "rollout forget app damaged:damaged")
        w.ctl("rollout", "forget", "app", "damaged:damaged")
        w.wait_results(a="ok")
        w.check_green()
