"""Today's programs refuse a cluster that uses an older protocol than that of the last release, and name the cause.

The last release with a pin stands in for the releases before it. `make test-last-upgrade` runs this file."""

import re

from harness import Cluster, Proc, check, equal, is_mounted, limit, program, run, text_of, wait_for
from releases import LAST_PROTOCOL, LAST_RELEASE, RELEASES, programs_of, release
from samples import managed_hosts, own_home, own_network, remove_pin, unchanged, unpack
from sites import reads, writes
from upgrading import TODAY, installed_on, nodes_of, pin, protocols, running_programs, wait_newest_protocol, wait_one_digest
from witnesses import wait_settled

TOO_OLD = LAST_PROTOCOL - 1
NAMES_PIN = rf"cluster.protocol_version_max: .* protocol version {TOO_OLD}\. Remove"
NAMES_VERSION = rf"(?=.*protocol_version_max)(?=.*raftfs {LAST_RELEASE}).*protocol versions? (1 to )?{TOO_OLD}\b"


def old_cluster(env, *pinned):
    """Three nodes of the last release, and the cluster file with a pin, which the nodes `pinned` use. cluster.toml has none."""
    with release(LAST_RELEASE):
        cluster = Cluster(env.dir / "cluster", start=False)
        toml = cluster.toml.with_name("pinned.toml")
        toml.write_text(cluster.toml.read_text())
        pin(toml, TOO_OLD)
        for id in pinned:
            cluster.nodes[id] = Proc(f"raftd {id}", [program("raftd"), "--cluster", toml, "--id", id], cluster.log(id))
        cluster.start()
        cluster.wait_ready()
        cluster.ctl("set", "color", "blue")
        wait_for(lambda: protocols(cluster) == {TOO_OLD}, 10, f"protocol version {TOO_OLD}")
    return cluster, toml


def check_refused(env, argv, pattern):
    done = run([program(argv[0]), *argv[1:]], env.dir)
    check(done.returncode > 0 and re.search(pattern, text_of(done)), f"{argv} exited with {done.returncode}: {text_of(done)}")


def check_clients_are_refused(env, toml, pattern):
    (env.dir / "mnt").mkdir(exist_ok=True)
    for words in ["get", "color"], ["set", "color", "red"]:
        check_refused(env, ["raftctl", "--cluster", toml, "--timeout", 3, *words], pattern)
    check_refused(env, ["raftfs", env.dir / "mnt", "--cluster", toml, "-f", "-o", "timeout=3"], pattern)
    check(not is_mounted(env.dir / "mnt"), "a refused raftfs has left a mount")


def refuse_and_then_upgrade_all_at_once(env, *pinned):
    cluster, with_pin = old_cluster(env, *pinned)
    with cluster:
        check_clients_are_refused(env, with_pin, NAMES_PIN)
        check_clients_are_refused(env, cluster.toml, NAMES_VERSION)

        check_refused(env, ["raftctl", "--cluster", cluster.toml, "doctor"], NAMES_VERSION)
        with release(LAST_RELEASE):
            old_mount = cluster.mount("old")
        check_refused(env, ["raftfs", old_mount.path, "--take-over"], NAMES_VERSION)
        equal((old_mount / "color").read_text(), "blue", "the key in the mount that was not taken over")
        old_mount.stop()

        cluster.stop(3)
        with unchanged([cluster.data(3)], "a refused raftd"):
            check_refused(env, ["raftd", "--cluster", with_pin, "--id", 3], NAMES_PIN)
        cluster.log(3).write_text("")
        cluster.start(3)
        wait_for(lambda: re.search(NAMES_VERSION, cluster.nodes[3].said()), 20, "the new raftd to name the old protocol version")
        with release(LAST_RELEASE):
            equal(cluster.ctl("get", "color").stdout, b"blue", "the key after the refusals")
            cluster.ctl("set", "color", "green")

        cluster.stop()
        cluster.start()
        cluster.wait_ready(30)
        equal((cluster.mount() / "color").read_text(), "green", "the key after the upgrade")
        cluster.ctl("set", "color", "white")
        wait_newest_protocol(lambda: cluster.status().values())
        cluster.wait_agreed()


@limit(120)
def test_pinned_nodes_are_refused_until_all_have_stopped(env):
    refuse_and_then_upgrade_all_at_once(env, 1, 2, 3)


@limit(120)
def test_nodes_of_which_one_is_pinned_are_refused_until_all_have_stopped(env):
    refuse_and_then_upgrade_all_at_once(env, 1)


@limit(60)
def test_a_node_that_was_left_behind_learns_why_it_is_refused(env):
    cluster, _ = old_cluster(env, 1, 2, 3)
    with cluster:
        cluster.stop(1, 2)
        for id in cluster.ids:
            cluster.log(id).write_text("")
        cluster.start(1, 2)
        cluster.wait_leader([1, 2], 20)
        for number in range(20):  # some of these clients ask the old node first
            cluster.ctl("set", "number", number)
        wait_for(lambda: re.search(NAMES_VERSION, cluster.nodes[1].said() + cluster.nodes[2].said()), 20, "a new node to log the refusal")
        wait_for(lambda: "protocol version" in cluster.nodes[3].said(), 20, "the old node to log the refusal")
        said = text_of(run([program("raftctl"), "--cluster", cluster.toml, "doctor"], env.dir))
        check(re.search(NAMES_VERSION, said) and "kill" not in said and "upgrade --help" not in said, f"doctor says: {said}")
        cluster.stop(3)
        cluster.start(3)
        cluster.wait_ready(30)
        cluster.wait_agreed()


def upgrade_pinned_hosts(env, pinned):
    """`raftctl init` takes no pin. So these hosts come from the release before the last, and were upgraded with a pin."""
    own_network()
    own_home(env.dir)
    manifest = unpack(f"{RELEASES[-2]}/init", env.dir)
    a, _, c, web = hosts = managed_hosts()
    for host in hosts:
        host.mount.mkdir()
        host.args = manifest["commands"][host.name]
        if host.name in pinned:
            pin(host.toml, TOO_OLD)
        with installed_on(host, programs_of(LAST_RELEASE)):
            host.launch()
    for host in hosts:
        host.wait_said("is mounted at")
    wait_for(lambda: writes(web / "color", "blue"), 60, "a write through the old mount")
    with release(LAST_RELEASE):
        wait_settled(a.ctl)
        equal({node["protocol_version"] for node in nodes_of(a)}, {TOO_OLD}, "the protocol versions")

    for host in (a, c, web):
        before = running_programs(host)
        with installed_on(host, TODAY):
            for options in [], ["--force"]:
                said = host.ctl("upgrade", *options, code=1)
                check(re.search(NAMES_PIN if host.name in pinned else NAMES_VERSION, said), f"upgrade on host {host.name} says: {said}")
                equal(running_programs(host), before, f"the programs after upgrade has said: {said}")
        (host / "color").write_text(host.name)

    for host in hosts:
        host.proc.ask_to_end()
    for host in hosts:
        host.proc.terminate(30, again=False)
        remove_pin(host.toml)
    for host in hosts:
        host.launch()
    for host in hosts:
        host.wait_said("is mounted at")
    wait_for(lambda: reads(c / "color", web.name), 60, "the last write before the upgrade")
    wait_for(lambda: writes(web / "color", "white"), 60, "a write after the upgrade")
    wait_newest_protocol(lambda: nodes_of(a))
    wait_one_digest(a)
    for host in hosts:
        host.kill()


@limit(180)
def test_upgrade_stops_nothing_on_pinned_hosts(env):
    upgrade_pinned_hosts(env, ("a", "b", "c", "web"))


@limit(180)
def test_upgrade_stops_nothing_if_one_host_is_pinned(env):
    upgrade_pinned_hosts(env, ("c",))
