"""The samples "sync" and "sync-broken": hosts that run `raftctl sync`, and their reports in the cluster.

use() checks only what a user sees, so the reports and the state directories may change their layout."""

import json
import os
from contextlib import ExitStack

from clusters import with_history
from harness import check, equal, wait_for
from samples import known_fields
from sync_services import FragileHost
from synced import SyncedHost, deploy, files_in, results_of, rollout_of, steps_of_test

HOSTS = {"canary": [], "exchanged": [], "in-place": ["--in-place"], "late": []}
FIRST = {"conf": "first", "removed": "only in the first version", "sub/kept": "in all versions"}
GOOD = {"conf": "good", "added": "since the second version", "sub/kept": "in all versions"}
REJECTED = {**GOOD, "conf": "bad-health"}
NEXT = {"conf": "next", "sub/kept": "in all versions", "sub/new": "deployed after the upgrade"}
LOCAL = {"local": "another program wrote this"}  # only in the directory of the host "in-place"


def start_host(host):
    return host.start(*host.cluster.certificate("client", host.name))


def wait_results(cluster, wanted):
    wait_for(lambda: results_of(cluster) == wanted, 30, f"the results {wanted}", every=0.1)


def keep_history(cluster):
    with_history(cluster)
    cluster.ctl("history", "set", "--keep", "36500d", "--bytes", "1G")  # history points must not expire while the sample is in use


def create(cluster):
    """In the sample, the newest version failed on the canary, and the host "late" also missed the previous one. Returns the manifest."""
    keep_history(cluster)
    deploy(cluster, FIRST)
    hosts = [SyncedHost(cluster, name, "--one-at-a-time", *options) for name, options in HOSTS.items()]
    canary, exchanged, in_place, late = hosts
    certificates = {host: cluster.certificate("client", host.name) for host in hosts}
    for host in hosts:
        host.start(*certificates[host])
    wait_results(cluster, dict.fromkeys(HOSTS, "ok"))
    (in_place.dir / "local").write_text(LOCAL["local"])
    late.stop()
    deploy(cluster, GOOD, "--wait")
    for host in (exchanged, in_place):  # so that the canary is the first to test the next version
        host.stop()
    deploy(cluster, REJECTED)
    cluster.ctl("rollout", "wait", "app", code=1)
    for host in (exchanged, in_place):
        host.start(*certificates[host])
    wait_results(cluster, {"canary": "failed", "exchanged": "not loaded", "in-place": "not loaded", "late": "down"})
    running = rollout_of(cluster)
    for host in (canary, exchanged, in_place):
        host.stop()
    for host in hosts:
        (host.home / "steps").unlink()
    return {"commands": {host.name: list(map(str, host.args)) for host in hosts}, "running": running, "stopped": rollout_of(cluster)}


def hosts_of(cluster, manifest):
    """The hosts keep their recorded commands, because a host repeats a failed test if its commands change."""
    hosts = [SyncedHost(cluster, name) for name in HOSTS]
    for host in hosts:
        host.args = manifest["commands"][host.name]
    return hosts


def check_files(hosts, files, when):
    for host in hosts:
        equal(files_in(host.dir), {**files, **(LOCAL if host.name == "in-place" else {})}, f"the files of {host.name} {when}")


def use(cluster, manifest):
    """Starts the node and the hosts, and rolls out another version."""
    *current, late = canary, _, in_place, _ = hosts = hosts_of(cluster, manifest)
    dates = [(host.dir / "sub/kept").stat().st_mtime_ns for host in hosts]
    with ExitStack() as stack:
        mounted = os.open(in_place.dir, os.O_RDONLY)  # like a container that has mounted the directory
        stack.callback(os.close, mounted)
        for host in hosts:
            cluster.ctl(*host.args, "--prepare")
        check_files(current, GOOD, "without the cluster")
        check_files([late], FIRST, "without the cluster")
        cluster.start()
        cluster.wait_ready()
        equal(known_fields(rollout_of(cluster), manifest["stopped"]), manifest["stopped"], "the rollout while no host runs")

        for host in current:
            stack.enter_context(start_host(host))
        wait_for(lambda: known_fields(rollout_of(cluster), manifest["running"]) == manifest["running"], 30,
                 f"the rollout to be {json.dumps(manifest['running'])}", every=0.1)
        stack.enter_context(start_host(late)).wait_step("health good")
        wait_results(cluster, {**dict.fromkeys(HOSTS, "not loaded"), canary.name: "failed"})
        cluster.ctl("rollout", "wait", "app", code=1)
        check_files(hosts, GOOD, "while the newest version is rejected")

        deploy(cluster, NEXT, "--wait")
        check_files(hosts, NEXT, "after a deployment")
        equal((rollout_of(cluster)["state"], results_of(cluster)), ("done", dict.fromkeys(HOSTS, "ok")), "the rollout after a deployment")
        for host in hosts:
            missed = steps_of_test("good") if host is late else []
            equal(host.steps(), missed + steps_of_test("next"), f"all commands that {host.name} ran")
        equal([(host.dir / "sub/kept").stat().st_mtime_ns for host in hosts], dates, "the dates of an unchanged file")
        check(os.path.samestat(os.fstat(mounted), in_place.dir.stat()), "the directory of --in-place was replaced")


def roll_back(cluster, manifest):
    """The first test after the upgrade fails, so each kind of directory must roll back to the version that the old release installed."""
    cluster.start()
    cluster.wait_ready()
    for host, step in zip(hosts_of(cluster, manifest)[1:3], ("exec", "health")):
        deploy(cluster, {"conf": f"bad-{step}"}, "--yes")
        with start_host(host):
            host.wait_step("exec good")
            wait_for(lambda name=host.name: results_of(cluster)[name] == "failed", 30, f"{host.name} to report its failure", every=0.1)
            check_files([host], GOOD, "after a failed test")
            host.stop()
        tested = steps_of_test(f"bad-{step}")
        equal(host.steps(), [*tested[:tested.index(f"{step} bad-{step}") + 1], "exec good"], f"all commands that {host.name} ran")


def repair(cluster, manifest):
    """The node never starts, so the contents of each file can only come from the host's state. Since 1.2.0, that is one file."""
    *current, late = hosts = hosts_of(cluster, manifest)
    for host in hosts:
        for name in FIRST if host is late else GOOD:
            (host.dir / name).unlink()
        cluster.ctl(*host.args, "--prepare")
    check_files(current, GOOD, "after a repair")
    check_files([late], FIRST, "after a repair")


def create_broken(cluster):
    """In the sample, a version has killed the service of the host "broken", and a newer one waits for its slot. Returns the manifest."""
    keep_history(cluster)
    deploy(cluster, GOOD)
    broken, spared = hosts = [FragileHost(cluster, name) for name in ("broken", "spared")]
    for host in hosts:
        host.start()
    wait_results(cluster, {"broken": "ok", "spared": "ok"})
    spared.stop()
    deploy(cluster, {**GOOD, "conf": "kill"})
    wait_results(cluster, {"broken": "failed", "spared": "down"})
    deploy(cluster, NEXT)
    broken.wait_rollback("next", "good")
    spared.start()
    wait_results(cluster, {"broken": "broken", "spared": "waiting"})
    running = rollout_of(cluster)
    for host in hosts:
        host.stop()
        (host.home / "steps").unlink()
    return {"commands": {host.name: list(map(str, host.args)) for host in hosts}, "running": running, "stopped": rollout_of(cluster)}


def heal_broken(cluster, manifest):
    """The broken host keeps its slot, also while it is down. So the other host loads nothing until a version has healed it."""
    broken, spared = hosts = [SyncedHost(cluster, name) for name in ("broken", "spared")]
    for host in hosts:
        host.args = manifest["commands"][host.name]
    cluster.start()
    cluster.wait_ready()
    equal(known_fields(rollout_of(cluster), manifest["stopped"]), manifest["stopped"], "the rollout while no host runs")
    with spared.start():
        wait_for(lambda: results_of(cluster)["spared"] == "waiting", 30, "the other host to wait", every=0.1)
        with broken.start():
            wait_for(lambda: known_fields(rollout_of(cluster), manifest["running"]) == manifest["running"], 30,
                     f"the rollout to be {json.dumps(manifest['running'])}", every=0.1)
            deploy(cluster, {"conf": "cure"}, "--wait", "--yes")
            check_files(hosts, {"conf": "cure"}, "after a version has healed the service")
            equal(spared.steps(), steps_of_test("cure"), "all commands that the other host ran")
