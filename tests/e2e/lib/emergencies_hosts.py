"""Emergencies of one host: lost settings, lost rights, a node that is stuck or was left out, a firewall. test_emergencies.py runs them."""

import json
import os
import signal

from emergencies_split import merge
from harness import check, equal, errno_of, wait_for
from night import emergency, ip_of, nothing, restart
from sites import advice_of

SETTINGS = ("cluster.toml", "host.json", "backups.json")
LOST_SETTINGS = ["settings lost", "settings and their copies lost"]
RIGHTS = ["no access", "revoked host with access rules", "lost host with access rules"]
STUCK = ["paused node", "outgoing connections blocked", "left-out host returns"]
BY_HAND = ["left-out node returns"]
SPLIT = ["two hosts recovered"]
CAUSES = LOST_SETTINGS + RIGHTS + STUCK + SPLIT + BY_HAND


# ---- settings ----

def read_settings(host):
    return {name: (host.data / name).read_text() for name in SETTINGS if (host.data / name).exists()}


def lose_settings(host, pattern=""):
    for path in [path for name in SETTINGS for path in host.data.glob(name + pattern)]:
        path.unlink()


@emergency("settings lost")
def settings_lost(night):
    for host in night.places:
        key, before = (host.tls / "host.key").read_text(), read_settings(host)
        host.kill()
        lose_settings(host)
        for mistake in (["init"], ["join", *night.places[0].invitation]):
            check("raftctl reconfigure" in host.fail(*mistake, code=1), f"{mistake[0]} does not name the way back")
        night.solve(host)
        equal((read_settings(host), (host.tls / "host.key").read_text()), (before, key), f"the settings and the key of {host.name}")


@emergency("settings and their copies lost")
def copies_lost(night):
    """As on a host of an earlier release. The programs still run."""
    for host in night.places:
        before = json.loads(read_settings(host)["host.json"])
        lose_settings(host, "*")
        finding = night.find(host)
        finding.steps = [(condition, line.replace("  # ", f" --mount {host.mount}  # ")) for condition, line in finding.steps]
        night.follow(host, finding)
        after = json.loads(read_settings(host)["host.json"])
        for name in ("id", "name", "cluster", "address", "mount", "origin", "foreground"):
            equal(after[name], before[name], f"{name} of {host.name}")
    night.places[0].ctl("backups", "on")


# ---- rights; night.web has the role reader, and is not in night.places ----

def identity_of(host):
    return json.loads(host.ctl("whoami", "--json"))


def wait_readable(night):
    for name in ("web/index", "own/index"):
        wait_for(lambda: errno_of((night.web / name).read_text) == "ok", 20, f"the host to read {name}")
    night.wait_healthy(night.web)


@emergency("no access")
def no_right(night):
    first = night.places[0]
    for words in ("set web/index 1", "set own/index 2", "access grant group:www read web", "access revoke everyone /"):
        first.ctl(*words.split())
    night.web = night.cluster.host("web").join(first.invite("--role", "reader"), "--mount-only")
    night.solve(night.web, true="a group has", words={"GROUP": "www"}, working=first)
    first.ctl("access", "grant", "cert:web", "read", "own")
    wait_readable(night)


@emergency("revoked host with access rules")
def revoked_with_rights(night):
    first, before = night.places[0], identity_of(night.web)
    wait_for(lambda: b"own" in (night.web.tls / "rights").read_bytes(), 20, "the mount to note its rights")
    first.ctl("cert", "revoke", "web", "--yes")
    night.follow(night.web, night.find(night.web, at_once=False), working=first)
    equal(identity_of(night.web), before, "name, role, groups and rights")
    wait_readable(night)


@emergency("lost host with access rules")
def lost_with_rights(night):
    first, web = night.places[0], night.web
    first.ctl("access", "revoke", "cert:web", "own")
    before = identity_of(web)
    web.kill()
    for path in web.tls.iterdir():
        path.unlink()
    night.solve(web, true="the other hosts have a leader", working=first)
    equal(identity_of(web), before, "name, role, groups and rights")
    night.wait_healthy(web)


# ---- three hosts with namespaces ----

@emergency("paused node")
def paused_node(night):
    host = night.places[2]
    os.kill(host.processes()["raftd"], signal.SIGSTOP)
    night.find(night.places[0], "cannot reach node 3")
    night.solve(host)


@emergency("outgoing connections blocked")
def outgoing_blocked(night):
    host, network = night.places[2], night.cluster.network
    host.kill()
    network.nft(host.name, "add table ip wall", "add chain ip wall output { type filter hook output priority 0; }",
                "add rule ip wall output oifname eth0 tcp dport 7001 drop")
    restart(host)

    def remove_rule(step):
        check(f"on {ip_of(host)};" in step and "7001 drop" in night.type(host, step), f"{step} does not show the rule")
        network.nft(host.name, "delete table ip wall")
    for place in night.places:
        finding = night.find(place)
        check(ip_of(host) in finding.text, f"doctor on {place.name} names another host: {finding}")
    night.follow(host, finding, hands={"^nft": remove_rule})


@emergency("left-out host returns")
def left_out_hosts_return(night):
    """Two hosts return together, with a file that the survivor lacks. As in release 1.0.0, the recovery has left no note of its log."""
    first, *others = night.places
    first.stop()
    wait_for(lambda: errno_of((others[0] / "newer").write_text, "only here") == "ok", 20, "a write without the first host")
    for host in others:
        host.kill()
    first.ctl("recover", first.data / "nodes" / str(first.id), "--yes-i-may-lose-data")
    (first.data / "nodes" / str(first.id) / "recovered").unlink()
    first.start()
    for host in others:
        restart(host)
    for host in others:
        host.wait_said("was revoked")
    wait_for(lambda: "changes that are not merged" in first.ctl("doctor", code=None), 30, "doctor to name the changes")
    for host in others:
        night.solve(host, working=first)
    merge(night, others[0])
    night.files["newer"] = "only here"


@emergency("two hosts recovered")
def two_hosts_recovered(night):
    first, second = night.places
    night.warnings = "two voters"
    for host in night.places:
        host.stop()
        host.ctl("recover", host.data / "nodes" / str(host.id), "--yes-i-may-lose-data")
    for host in night.places:  # each makes its own roster before it can meet the other one
        host.start()
        host.wait_said("renewed the certificate")
        host.ctl("set", f"of-{host.name}", "x")
        night.files[f"of-{host.name}"] = "x"
        host.stop()
    for host in night.places:
        host.start()
    advice_of(first, "rejoin")
    night.solve(first, working=second)
    merge(night, first)


# ---- by hand: three nodes on this machine, so doctor examines them all ----

@emergency("left-out node returns")
def left_out_node_returns(night):
    cluster = night.cluster
    cluster.wait_agreed()  # recover keeps only what node 1 has, and a majority does not need this node
    for id in (1, 2, 3):
        cluster.kill(id)
    cluster.ctl("recover", cluster.data(1), "--keep", 2, "--yes-i-may-lose-data")
    for id in (1, 2):
        cluster.start(id)
    cluster.wait_leader()
    cluster.start(3)
    wait_for(lambda: cluster.log(3).read_text().count("listens on") == 2, 20, "node 3 to run again")
    night.solve(night.places[0], hands={"^ *# stop the raftd": lambda _: cluster.kill(3), "will then contain the old data": nothing})
    wait_for(lambda: list(cluster.data(3).parent.glob("3.*/wal")), 20, "the old data to be kept")
    wait_for(lambda: "3 of 3 voters" in night.shell(night.places[0], "raftctl status").stdout.decode(), 30, "node 3 to vote")
