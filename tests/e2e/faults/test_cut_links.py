"""What raftctl says and refuses on each of three hosts while links between them are cut."""

import itertools
import json
from concurrent.futures import ThreadPoolExecutor

from harness import check, equal, limit, run, wait_for
from managed import ManagedCluster

NAMES = "abc"
LINKS = ("ab", "ac", "bc")


def start_hosts(cluster, has_witness):
    a, b = cluster.grow("a", "b")
    c = cluster.host("c").launch("join", *a.invite(*(("--role", "witness") if has_witness else ())))
    c.wait_said("ready:")
    cut_only(cluster, ())
    return a, b, c


def status_of(host):
    text = host.ctl("status", "--json", code=None)
    return json.JSONDecoder().raw_decode(text, text.index("{"))[0]


def cut_only(cluster, links):
    """Heals the network, lets host a lead, and cuts the links."""
    a = cluster.host("a")
    cluster.network.heal()
    wait_for(lambda: status_of(a)["survives_failures"] == 1, 60, "a healthy cluster", every=0.5)
    a.ctl("transfer", a.id)
    wait_for(lambda: status_of(a)["survives_failures"] == 1, 30, "a healthy cluster", every=0.5)
    for one, other in links:
        cluster.network.cut(one, other)


def metrics_of(host):
    lines = run([*host.inside, "curl", "-s", "http://127.0.0.1:17001/metrics"], host.directory, 20).stdout.decode().splitlines()
    values = dict(line.rsplit(" ", 1) for line in lines)
    return [values.get(f"raftfs_{name}") for name in ("takes_writes", "survives_failures", "partial_view")]


def find_untruth(host, cuts):
    """Returns the status of the host if it is not the one that the cuts must cause."""
    status = status_of(host)
    is_alone = sum(host.name in link for link in cuts) == 2
    warnings = " ".join(status["warnings"])
    check("is down" not in warnings and "recover" not in warnings, f"{host.name} with the cuts {cuts}: {warnings}")
    failures = None if is_alone else 0 if cuts else 1
    is_true = (status["takes_writes"], status["survives_failures"], status["partial_view"]) == (not is_alone, failures, is_alone)
    # A follower hears nothing of a node that the leader still reaches, or nothing of the leader.
    has_gaps = is_alone or (len(cuts) == 1 and host.name in cuts[0] and status["leader"] != NAMES.index(host.name) + 1)
    is_true &= metrics_of(host) == ([None, None, "1"] if has_gaps else ["1", str(failures), "0"])
    if is_alone:
        is_true &= [node["health"] for node in status["nodes"]].count("unreachable") == 2 and "may have a majority" in status["verdict"]
    elif len(cuts) == 1:
        is_true &= "the link is broken between node {} and node {}".format(*(NAMES.index(name) + 1 for name in cuts[0])) in warnings
    return None if is_true else (host.name, status["verdict"], warnings, metrics_of(host))


def check_all_patterns(env, has_witness):
    with ManagedCluster(env.dir, NAMES, quick_end=True) as cluster, ThreadPoolExecutor(3) as pool:
        hosts = start_hosts(cluster, has_witness)
        for cuts in (cuts for count in range(4) for cuts in itertools.combinations(LINKS, count)):
            untruths = []

            def are_all_true():
                untruths[:] = filter(None, pool.map(lambda host: find_untruth(host, cuts), hosts))
                return not untruths

            cut_only(cluster, cuts)
            try:
                wait_for(are_all_true, 30, f"a true status with the cuts {cuts}", every=0.5)
            finally:
                equal(untruths, [], f"the statuses that do not fit the cuts {cuts}")
            servers = hosts[:2] if has_witness else hosts
            writers = [host for host, status in zip(servers, pool.map(status_of, servers)) if status["reaches_leader"]]
            equal(bool(writers), len(cuts) < 3, f"whether a host can write with the cuts {cuts}")
            for host in writers:
                host.ctl("set", "cuts", len(cuts), "--timeout", 30)


@limit(400)
def test_each_pattern_of_cuts_among_three_nodes_gets_a_true_status(env):
    check_all_patterns(env, False)


@limit(400)
def test_each_pattern_of_cuts_with_a_witness_gets_a_true_status(env):
    check_all_patterns(env, True)


def wait_for_broken_link(host):
    wait_for(lambda: "the link is broken" in str(status_of(host)["warnings"]), 30, "the warning about the link", every=0.5)


@limit(180)
def test_no_command_ends_the_side_that_works(env):
    with ManagedCluster(env.dir, NAMES, quick_end=True) as cluster:
        a, b, w = start_hosts(cluster, True)
        cut_only(cluster, ["bc"])
        wait_for_broken_link(a)
        for command in ("upgrade",), ("rebuild",), ("leave", "--yes"), ("member", "remove", a.id, "--yes"):
            said = a.ctl(*command, "--timeout", 3, code=3)
            check(f"the link is broken between node {b.id} and node {w.id}" in said, said)
        cut_only(cluster, ["ab"])
        wait_for_broken_link(w)
        leader, other = (a, b) if wait_for(lambda: status_of(w)["leader"], 30, "a leader") == a.id else (b, a)
        leader.ctl("set", "color", "blue")
        said = other.ctl("doctor", "--timeout", 2, code=1)
        check("although it is running" in said and "recover" not in said and "--replace" not in said, said)
        other.kill()
        said = other.ctl("recover", other.data / "nodes" / str(other.id), "--yes-i-may-lose-data", code=1)
        check("nothing was changed" in said, said)
        cluster.network.heal()
        other.start()
        equal(other.ctl("get", "color"), "blue", "the value")
