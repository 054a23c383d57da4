"""Upgrades real clusters of the released commits to today's programs. `make test-upgrade` builds them and runs this file."""

import json
import os
from contextlib import ExitStack, closing

from bystanders import install
from clusters import with_history
from etcd_api import ApiCluster
from etcd_grpc import Grpc
from handover_scenarios import move_without_a_quorum, outlast_cached_names, outlast_two_handovers
from handovers import hand_over, status_of
from harness import Cluster, Mount, check, equal, limit, program, run, text_of, wait_for
from host_upgrades import FIRST, OLD_PROTOCOL, ROLLING, TODAY, WITH_JOBS, Writers, upgrade_hosts_with_their_mounts, wait_newest_protocol
from inotify_events import Watch, settle
from load import Load
from lock_checks import try_flock
from managed import ManagedCluster
from nat import NatHosts
from releases import PROTOCOLS, programs_in, programs_of, release
from sample_features import features_by_hand
from sample_files import MIB, commit_at_close, create_files, create_vanishing, hold_files, pattern
from sample_locks import PassedWriter
from samples import Embedded, compare, describe, describe_tree, known_fields, own_network
from status_page import default_port, overview
from synced import SyncedHost, deploy, files_in, results_of, rollout_of, steps_of_test
from witnesses import MARKER, add_witness, files_with, wait_settled

FEATURED = "0.2.0"  # has the history, rights, all keys of etcd's API, and the handover
WITH_WITNESS = "0.4.0"  # also has the witness
WITH_PASSING_LOCKS = "1.0.0"  # a request for a lock waits only for held locks
WITH_SYNC = "1.1.0"  # also has `raftctl sync` and standbys
WITH_SPLITS = "1.2.0"  # also records splits, and its sync watches the service
SHORT_LOG = "\n[log]\nkeep_entries = 20\n"


def output_of(cluster, folder=TODAY):
    """A function that runs the raftctl of `folder` on the cluster, and returns its output."""
    def ctl(*args, **more):
        with programs_in(folder):
            return cluster.ctl(*args, **more).stdout.decode()
    return ctl


def words(env, text):
    """A message in lower case. It loses the test's directory, whose name could contain the word that the test expects."""
    return text.replace(str(env.dir), "").lower()


def protocols(cluster):
    return {n["protocol_version"] for n in cluster.status().values()}


def check_history_is_off_until_turned_on(ctl):
    """`ctl` runs today's raftctl on a cluster that has the newest protocol version."""
    ctl("set", "kept", "1")
    ctl("snapshot", "create", "too-early", code=1)
    ctl("history", "on")
    ctl("snapshot", "create", "first")
    ctl("delete", "kept")
    equal(ctl("get", "kept", "--at", "first"), "1", "a removed key in a snapshot")


def lead(cluster, id):
    def leads():
        if cluster.leader_now() != id:
            cluster.ctl("transfer", id, code=None)
        return cluster.leader_now() == id
    wait_for(leads, 20, f"node {id} to lead")


def replace_node(cluster, id, folder=TODAY, kill=False):
    """Restart a node with the raftd of `folder`, and wait until it has caught up."""
    cluster.kill(id) if kill else cluster.stop(id)
    with programs_in(folder):
        cluster.start(id)
    wait_caught_up(cluster, id)
    equal(os.readlink(f"/proc/{cluster.nodes[id].pid}/exe"), str((folder / "raftd").resolve()), f"program of node {id}")


def wait_caught_up(cluster, id):
    cluster.wait_ready(30)
    last = max(n["last"] for n in cluster.status().values())
    wait_for(lambda: cluster.status()[id]["applied"] >= last, 60, f"node {id} to catch up")


def old_cluster(env, settings="", more=""):
    """Three nodes of ROLLING with etcd's API, and a mount of that release. `settings` are lines of [cluster]."""
    with release(ROLLING):
        cluster = ApiCluster(env.dir / "cluster", 3, more)
        cluster.toml.write_text(cluster.toml.read_text().replace("[cluster]\n", f"[cluster]\n{settings}"))
        return cluster, cluster.mount("old", "acl")


def use_everything(cluster, mount, name, folder):
    """Create files of every kind through the mount, and with the raftctl of `folder`."""
    create_files(mount / name, output_of(cluster, folder))
    for file in [create_vanishing(mount / name, cluster.api(cluster.follower())), *hold_files(mount / name)]:
        file.close()
    wait_for(lambda: not (mount / name / "owner").exists(), 10, "the owned file to vanish")


def same_trees(*mounts):
    first, *others = ({"tree": describe_tree(mount.path)} for mount in mounts)
    for other in others:
        compare(other, first, "mounts of two releases")


# All nodes at once

def upgrade_after_kill(env, version):
    with release(version):
        cluster = Cluster(env.dir / "cluster")
        if version == FIRST:
            wait_for(lambda: protocols(cluster) == {2}, 10, "protocol version 2")
        ctl, mount = output_of(cluster, programs_of(version)), cluster.mount("old", "acl")
        create_files(mount / "flushed", ctl)
        (mount / "random").write_bytes(os.urandom(70 * MIB))  # more than a node keeps without a flush
        create_files(mount / "logged", ctl)
        if version == FIRST:
            commit_at_close(cluster.mount("closing", "commit=close") / "logged")
        ctl("quota", "set", "/", "--inodes", 100_000)
        shown = describe(mount.path, ctl)
        ctl("backup", env.dir / "backup", seconds=60)
        load = Load(env.dir, [mount.path], 3)
        load.start()
        wait_for(lambda: load.done() > 300, 30, "operations")
        cluster.kill(*cluster.ids)
        load.words[0] = 1
        for old in cluster.mounts.values():
            old.kill()
        load.stop()

    with cluster:
        for id in cluster.ids:
            cluster.ctl("check", cluster.data(id), seconds=60)
        cluster.start()
        cluster.wait_ready(60)
        mount = cluster.mount("new", "acl")
        load.verify(mount.path)
        for name in ("w0", "w1", "w2"):
            cluster.ctl("delete", "--recursive", name)
        (mount / "appended").unlink()
        found = describe(mount.path, output_of(cluster))
        compare({**found, "tree": {**found["tree"], "/": shown["tree"]["/"]}}, shown, "the upgraded cluster")  # the load changed /
        cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())
        check_history_is_off_until_turned_on(output_of(cluster))

    with Cluster(env.dir / "restored", 1, start=False) as restored:
        restored.ctl("check", env.dir / "backup", seconds=60)
        restored.ctl("restore", env.dir / "backup", "--id", 1, seconds=60)
        restored.start()
        restored.wait_ready()
        compare(describe(restored.mount("new", "acl").path, output_of(restored)), shown, "the restored backup")
        check_history_is_off_until_turned_on(output_of(restored))


@limit(300)
def test_nodes_of_5a7681b_are_killed_under_load_and_upgraded(env):
    upgrade_after_kill(env, FIRST)


@limit(300)
def test_nodes_of_908e144_are_killed_under_load_and_upgraded(env):
    upgrade_after_kill(env, ROLLING)


@limit(120)
def test_a_tls_cluster_of_5a7681b_with_a_joined_node_is_stopped_and_upgraded(env):
    with release(FIRST):
        cluster = Cluster(env.dir / "cluster", 2, start=False)
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        wait_for(lambda: protocols(cluster) == {2}, 10, "protocol version 2")
        ctl, mount = output_of(cluster, programs_of(FIRST)), cluster.mount("old", "acl")
        cluster.join(3)
        ctl("member", "add", 3, cluster.address(3))
        wait_for(lambda: cluster.members()[3][0] == "voter", 20, "node 3 to vote")
        create_files(mount / "files", ctl)
        shown = describe(mount.path, ctl)
        cluster.close()
    with cluster:
        cluster.start()
        cluster.wait_ready(30)
        lead(cluster, 3)
        compare(describe(cluster.mount("new", "acl").path, output_of(cluster)), shown, "the upgraded cluster")
        cluster.ctl("set", "color", "blue")
        cluster.wait_agreed()


@limit(120)
def test_programs_of_5a7681b_are_told_to_upgrade(env):
    with release(FIRST):
        cluster = Cluster(env.dir / "cluster")
        cluster.ctl("set", "color", "blue")
        cluster.stop()
    with cluster:
        del cluster.nodes[3]
        cluster.start(1, 2)
        cluster.wait_ready(30)
        with release(FIRST):
            cluster.log(3).write_text("")
            cluster.start(3)
        wait_for(lambda: "upgrade" in words(env, cluster.nodes[3].said()), 10, "the old raftd to log that it needs an upgrade")
        cluster.ctl("set", "color", "green")
        cluster.kill(3)
        cluster.start(3)
        cluster.wait_ready(30)
        cluster.wait_agreed()
        equal(cluster.ctl("get", "color").stdout, b"green", "the key")

        # All nodes must run now, because an old client prints only the error of the node that it tried last.
        (env.dir / "mnt").mkdir()
        with release(FIRST):
            for argv in ([program("raftctl"), "--cluster", cluster.toml, "--timeout", 2, "get", "color"],
                         [program("raftfs"), env.dir / "mnt", "--cluster", cluster.toml, "-f", "-o", "timeout=2"]):
                done = run(argv, env.dir)
                check(done.returncode != 0, f"{argv[0]} has succeeded")
                check("upgrade" in words(env, text_of(done)), f"{argv[0]} does not ask for an upgrade: {text_of(done)}")


def upgrade_embedded(env, version):
    own_network()
    store = Embedded(env.dir)
    with release(version):
        mount = store.mount()
        create_files(mount / "files", store.output)
        shown = describe(mount.path, store.output)
        mount.stop()
    mount.start()
    compare(describe(mount.path, store.output), shown, "the upgraded store")
    create_files(mount / "more", store.output)
    shown = describe(mount.path, store.output)
    mount.stop()
    with release(version):  # the old program must refuse the new data, and leave it alone
        done = run([program("raftfs"), mount.path, "-f"], env.dir, env=store.env, cwd=env.dir)
    check(done.returncode > 0, f"exit code {done.returncode} of the old raftfs: {text_of(done)}")
    mount.start()
    compare(describe(mount.path, store.output), shown, "the store after a start of the old raftfs")
    mount.stop()


@limit(120)
def test_an_embedded_store_of_5a7681b_is_upgraded(env):
    upgrade_embedded(env, FIRST)


@limit(120)
def test_an_embedded_store_of_908e144_is_upgraded(env):
    upgrade_embedded(env, ROLLING)


# One node at a time

@limit(120)
def test_the_history_stays_off_if_an_unused_cluster_of_908e144_is_upgraded(env):
    with release(ROLLING):
        cluster = Cluster(env.dir / "cluster")
    with cluster:
        for id in cluster.ids:
            replace_node(cluster, id)
        wait_newest_protocol(lambda: cluster.status().values())
        cluster.join(4)
        cluster.ctl("member", "add", 4, cluster.address(4))
        wait_for(lambda: cluster.members()[4][0] == "voter", 20, "node 4 to vote")
        lead(cluster, 4)
        check_history_is_off_until_turned_on(output_of(cluster))


@limit(120)
def test_the_history_stays_off_if_a_founder_first_starts_after_the_upgrade(env):
    with release(ROLLING):
        cluster = Cluster(env.dir / "cluster", start=False)
        cluster.start(1, 2)
        cluster.ctl("set", "color", "blue")
    with cluster:
        cluster.start(3)
        for id in (1, 2):
            replace_node(cluster, id)
        wait_newest_protocol(lambda: cluster.status().values())
        lead(cluster, 3)
        check_history_is_off_until_turned_on(output_of(cluster))


@limit(300)
def test_nodes_of_908e144_are_upgraded_one_by_one_while_an_old_mount_writes(env):
    cluster, mount = old_cluster(env)
    with cluster:
        old = programs_of(ROLLING)
        (mount / "held").mkdir()
        held = hold_files(mount / "held")
        locks = output_of(cluster, old)("lock", "list", "--json")
        writers = Writers(env, mount.path)
        for id in cluster.ids:
            equal(protocols(cluster), {OLD_PROTOCOL}, "protocol versions while an old node is a member")
            lead(cluster, id)
            replace_node(cluster, id, kill=id == 2)
            for leader in sorted({id, 3}):  # a new leader, and an old one while there is one
                lead(cluster, leader)
                use_everything(cluster, mount, f"node-{id}-leader-{leader}", old)
                writers.progress()
            with writers.paused():
                cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())
        use_everything(cluster, mount, "switched", old)
        writers.finish()
        equal(output_of(cluster, old)("lock", "list", "--json"), locks, "locks from before the upgrade")
        equal(os.pread(held[3].fileno(), 40_000, 0), pattern("unlinked", 40_000), "a file that was removed before the upgrade")
        for file in held:
            file.close()
        for args in (["status"], ["member", "list"], ["ls", "-l"], ["monitor", "--once"], ["backup", env.dir / "backup"]):
            output_of(cluster, old)(*args)
        cluster.ctl("check", env.dir / "backup")
        same_trees(mount, cluster.mount("new", "acl"))
        check_history_is_off_until_turned_on(output_of(cluster))
        (mount / "by-old-mount").write_text("x")
        equal(os.getxattr(cluster.mounts["new"] / "by-old-mount", "user.raft.author"), b"127.0.0.1",
              "the author for a mount of the old release")
        cluster.wait_agreed()


@limit(120)
def test_grpc_reads_beside_nodes_of_908e144_and_says_why_it_cannot_put(env):
    with release(ROLLING):
        cluster = ApiCluster(env.dir / "cluster", 3, "")
    with cluster:
        replace_node(cluster, 1)
        cluster.api(1).put(b"/a", b"json")
        with Grpc(cluster.api_hosts()[0]) as etcd:
            for leader in 2, 1:
                lead(cluster, leader)
                for code, text in etcd.error("KV/Put", key=b"/a"), etcd.error("KV/Compact", revision=1):
                    check(code == "FAILED_PRECONDITION" and "upgrade" in text, f"the error of a change: {code} {text}")
                equal(etcd.get(key=b"/a"), [(b"/a", b"json")], "the key")
                equal(etcd.call("Lease/LeaseGrant", TTL=60)["TTL"], 60, "the TTL of a lease")


@limit(300)
def test_nodes_of_both_releases_send_each_other_snapshots(env):
    cluster, mount = old_cluster(env, f"memory_bytes = {8 * MIB}\n", SHORT_LOG)
    with cluster:
        old = programs_of(ROLLING)
        for id, folder in ((1, TODAY), (2, old), (3, old)):
            replace_node(cluster, id, folder)
        for sender, receiver, folder in ((2, 1, TODAY), (1, 3, old)):
            lead(cluster, sender)
            cluster.stop(receiver)
            use_everything(cluster, mount, f"from-{sender}", old)
            (mount / f"large-{sender}").write_bytes(os.urandom(40 * MIB))  # the nodes flush, and cut their logs
            lead(cluster, sender)
            cluster.log(receiver).write_text("")
            with programs_in(folder):
                cluster.start(receiver)
            wait_caught_up(cluster, receiver)
            check(f"from node {sender} is complete" in cluster.nodes[receiver].said(), f"node {receiver} has received no snapshot")
            equal(cluster.wait_leader(), sender, "the leader")
            cluster.wait_agreed()
            shown = {"tree": describe_tree(mount.path)}
            lead(cluster, receiver)
            fresh = cluster.mount(f"after-{receiver}", "acl")
            compare({"tree": describe_tree(fresh.path)}, shown, f"the files of node {receiver}")


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_908e144(env):
    cluster, mount = old_cluster(env, f"protocol_version_max = {OLD_PROTOCOL}\n")
    with cluster:
        old, writers = programs_of(ROLLING), Writers(env, mount.path)
        for id in cluster.ids:
            replace_node(cluster, id)
        new = cluster.mount("new", "acl")
        use_everything(cluster, new, "flushed", TODAY)
        for id in cluster.ids:  # so the old programs must read stores that the new ones have written
            replace_node(cluster, id)
        use_everything(cluster, new, "logged", TODAY)
        equal(protocols(cluster), {OLD_PROTOCOL}, "protocol versions of the new nodes")
        cluster.ctl("backup", env.dir / "backup")
        output_of(cluster, old)("check", env.dir / "backup")
        for id in cluster.ids:
            replace_node(cluster, id, old, kill=id != 1)
            writers.progress()
        writers.finish()
        same_trees(mount, new)
        cluster.wait_agreed()


@limit(120)
def test_a_node_of_908e144_refuses_the_data_of_a_newer_protocol_and_leaves_it_alone(env):
    cluster, mount = old_cluster(env)
    with cluster:
        (mount / "color").write_text("blue")
        for id in cluster.ids:
            replace_node(cluster, id)
        wait_newest_protocol(lambda: cluster.status().values())
        cluster.stop(3)
        with release(ROLLING):
            done = run([program("raftd"), "--cluster", cluster.toml, "--id", 3], env.dir)
        check(done.returncode > 0 and "version" in words(env, text_of(done)), f"the old raftd: {done.returncode}: {text_of(done)}")
        check("damaged" not in text_of(done), f"the old raftd calls newer data damaged: {text_of(done)}")
        cluster.start(3)
        (mount / "color").write_text("green")
        cluster.wait_agreed()


@limit(180)
def test_a_new_mount_and_a_new_raftctl_work_with_nodes_of_908e144(env):
    cluster, mount = old_cluster(env)
    with cluster:
        new = cluster.mount("new", "acl")
        writers = Writers(env, new.path)
        use_everything(cluster, new, "files", TODAY)
        replace_node(cluster, cluster.wait_leader(), programs_of(ROLLING), kill=True)
        writers.finish()
        same_trees(mount, new)
        for args in (["status"], ["member", "list"], ["ls", "-l"], ["monitor", "--once"], ["quota", "list"],
                     ["backup", env.dir / "backup"], ["check", env.dir / "backup"], ["export", env.dir / "keys.tar", "files/keys"]):
            cluster.ctl(*args)
        cluster.wait_agreed()


# From 0.2.0 and later releases. Today's protocol version may be the same as that of the release, or a later one.

def featured_cluster(env, version, settings="", more=""):
    """Three nodes of a release with TLS and etcd's API, and a mount of that release. The directory "before" has all features."""
    with release(version):
        cluster = ApiCluster(env.dir / "cluster", 3, more, start=False)
        cluster.toml.write_text(cluster.toml.read_text().replace("[cluster]\n", f"[cluster]\n{settings}"))
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        wait_for(lambda: protocols(cluster) == {PROTOCOLS[version]}, 10, "the protocol version of the release")
        mount = cluster.mount("old", "acl")
        old = features(cluster, mount, programs_of(version), 1)
        old.prepare()
        old.create("before", version, destroy=True)
    return cluster, mount


def features(cluster, mount, folder, node):
    """Uses the raftctl of `folder`, and etcd's API of `node`."""
    return features_by_hand(cluster, mount.path, output_of(cluster, folder), f"127.0.0.1:{cluster.api_ports[node]}")


def same_features(found, shown, what):
    equal(known_fields(found.describe(), shown), shown, what)


def upgrade_nodes_and_then_the_mount(env, version):
    cluster, mount = featured_cluster(env, version)
    with cluster:
        old, names = programs_of(version), ["before"]
        (mount / "held").mkdir()
        held, owned = hold_files(mount / "held"), create_vanishing(mount / "held", None)
        locks, session = json.loads(output_of(cluster, old)("lock", "list", "--json")), status_of(mount, "session")
        writers = Writers(env, mount.path)
        for id in cluster.ids:
            equal(protocols(cluster), {PROTOCOLS[version]}, "protocol versions while an old node is a member")
            with writers.paused():
                shown = features(cluster, mount, old, id).describe()
            lead(cluster, id)
            replace_node(cluster, id, kill=id == 2)
            lead(cluster, id)
            with writers.paused():
                same_features(features(cluster, mount, TODAY, id), shown, f"what the upgraded node {id} shows")
            lead(cluster, 3 if id == 2 else id)  # an old leader with new followers, and new leaders with old ones
            names.append(f"after-{id}")
            features(cluster, mount, old, id).create(names[-1], version)
            writers.progress()
            with writers.paused():
                cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())
        features(cluster, mount, old, 1).use(names.pop(), version)
        with writers.paused():
            shown = features(cluster, mount, old, 1).describe()

        hand_over(mount)
        equal(os.readlink(f"/proc/{mount.proc.pid}/exe"), str(TODAY / "raftfs"), "the program of the mount")
        writers.finish()
        equal(status_of(mount, "session"), session, "the session of the mount")
        equal(known_fields(json.loads(output_of(cluster)("lock", "list", "--json")), locks), locks, "locks from before the upgrade")
        equal(os.pread(held[3].fileno(), 40_000, 0), pattern("unlinked", 40_000), "a file that was removed before the upgrade")
        new = cluster.mount("new", "acl")
        equal((try_flock(new / "held/flock"), (new / "held/owner").exists()), ("EAGAIN", True), "an old lock, and an old owned file")
        for file in (*held, owned):
            file.close()
        wait_for(lambda: not (new / "held/owner").exists(), 10, "the owned file to vanish")
        same_features(features(cluster, mount, TODAY, 2), shown, "what the mount shows after the handover")
        for name in names:
            features(cluster, mount, TODAY, 3).use(name, version)
        same_trees(mount, new)
        cluster.wait_agreed()
    for id in cluster.ids:
        cluster.ctl("check", cluster.data(id), seconds=60)


def exchange_snapshots(env, version):
    cluster, mount = featured_cluster(env, version, f"memory_bytes = {8 * MIB}\n", SHORT_LOG)
    with cluster:
        old = programs_of(version)
        replace_node(cluster, 1)
        for sender, receiver, folder in ((2, 1, TODAY), (1, 3, old)):
            lead(cluster, sender)
            cluster.stop(receiver)
            features(cluster, mount, old, sender).create(f"from-{sender}", version)
            (mount / f"large-{sender}").write_bytes(os.urandom(40 * MIB))  # the nodes flush, and cut their logs
            shown = features(cluster, mount, old, sender).describe()
            lead(cluster, sender)
            cluster.log(receiver).write_text("")
            with programs_in(folder):
                cluster.start(receiver)
            wait_caught_up(cluster, receiver)
            check(f"from node {sender} is complete" in cluster.nodes[receiver].said(), f"node {receiver} has received no snapshot")
            cluster.wait_agreed()
            lead(cluster, receiver)
            same_features(features(cluster, mount, folder, receiver), shown, f"what node {receiver} shows")
            features(cluster, mount, folder, receiver).use(f"from-{sender}", version)
        cluster.wait_agreed()


def upgrade_and_go_back(env, version):
    cluster, mount = featured_cluster(env, version, f"protocol_version_max = {PROTOCOLS[version]}\n")
    with cluster:
        old = programs_of(version)
        for id in cluster.ids:
            replace_node(cluster, id)
        new = cluster.mount("new", "acl")
        features(cluster, new, TODAY, 1).create("flushed", version, destroy=True)
        for id in cluster.ids:  # so the old programs must read stores that the new ones have written
            replace_node(cluster, id)
        features(cluster, new, TODAY, 1).create("logged", version)
        equal(protocols(cluster), {PROTOCOLS[version]}, "protocol versions of the new nodes")
        shown = features(cluster, mount, old, 1).describe()
        cluster.ctl("backup", env.dir / "backup", "--with-history")
        output_of(cluster, old)("check", env.dir / "backup")
        for id in cluster.ids:
            replace_node(cluster, id, old, kill=id != 1)
        same_features(features(cluster, mount, old, 1), shown, "what the old nodes show")
        for name in ("before", "flushed", "logged"):
            features(cluster, new, TODAY, 2).use(name, version)
        same_trees(mount, new)
        cluster.wait_agreed()


@limit(400)
def test_nodes_of_0_2_0_with_history_rights_and_keys_are_upgraded_one_by_one_and_then_the_mount(env):
    upgrade_nodes_and_then_the_mount(env, FEATURED)


@limit(400)
def test_nodes_of_0_3_0_with_jobs_deployments_and_sorted_keys_are_upgraded_one_by_one_and_then_the_mount(env):
    upgrade_nodes_and_then_the_mount(env, WITH_JOBS)


@limit(400)
def test_nodes_of_0_4_0_with_jobs_deployments_and_sorted_keys_are_upgraded_one_by_one_and_then_the_mount(env):
    upgrade_nodes_and_then_the_mount(env, WITH_WITNESS)


@limit(400)
def test_nodes_of_1_0_0_with_jobs_deployments_and_sorted_keys_are_upgraded_one_by_one_and_then_the_mount(env):
    upgrade_nodes_and_then_the_mount(env, WITH_PASSING_LOCKS)


@limit(400)
def test_nodes_of_1_1_0_with_jobs_deployments_and_sorted_keys_are_upgraded_one_by_one_and_then_the_mount(env):
    upgrade_nodes_and_then_the_mount(env, WITH_SYNC)


@limit(400)
def test_nodes_of_1_2_0_with_jobs_deployments_and_sorted_keys_are_upgraded_one_by_one_and_then_the_mount(env):
    upgrade_nodes_and_then_the_mount(env, WITH_SPLITS)


@limit(300)
def test_nodes_of_0_2_0_and_of_today_send_each_other_snapshots_with_history_rights_and_keys(env):
    exchange_snapshots(env, FEATURED)


@limit(300)
def test_nodes_of_0_3_0_and_of_today_send_each_other_snapshots_with_jobs_deployments_and_sorted_keys(env):
    exchange_snapshots(env, WITH_JOBS)


@limit(300)
def test_nodes_of_0_4_0_and_of_today_send_each_other_snapshots_with_jobs_deployments_and_sorted_keys(env):
    exchange_snapshots(env, WITH_WITNESS)


@limit(300)
def test_nodes_of_1_0_0_and_of_today_send_each_other_snapshots_with_jobs_deployments_and_sorted_keys(env):
    exchange_snapshots(env, WITH_PASSING_LOCKS)


@limit(300)
def test_nodes_of_1_1_0_and_of_today_send_each_other_snapshots_with_jobs_deployments_and_sorted_keys(env):
    exchange_snapshots(env, WITH_SYNC)


@limit(300)
def test_nodes_of_1_2_0_and_of_today_send_each_other_snapshots_with_jobs_deployments_and_sorted_keys(env):
    exchange_snapshots(env, WITH_SPLITS)


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_0_2_0(env):
    upgrade_and_go_back(env, FEATURED)


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_0_3_0(env):
    upgrade_and_go_back(env, WITH_JOBS)


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_0_4_0(env):
    upgrade_and_go_back(env, WITH_WITNESS)


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_1_0_0(env):
    upgrade_and_go_back(env, WITH_PASSING_LOCKS)


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_1_1_0(env):
    upgrade_and_go_back(env, WITH_SYNC)


@limit(300)
def test_protocol_version_max_allows_the_way_back_to_1_2_0(env):
    upgrade_and_go_back(env, WITH_SPLITS)


@limit(120)
def test_close_write_waits_for_the_writer_unless_the_leader_or_a_mount_is_of_0_2_0(env):
    with release(FEATURED):
        cluster = Cluster(env.dir / "cluster", 3)
        old = cluster.mount("old", "notify")
    with cluster:
        replace_node(cluster, 1)
        new, watching = cluster.mount("new"), cluster.mount("watching", "notify")
        (new / "f").write_text("")
        for leader, writer, watcher in ((2, new, watching), (1, old, watching), (1, new, old), (1, new, watching)):
            lead(cluster, leader)
            settle(cluster, watcher)
            with Watch(watcher.path) as w, open(writer / "f", "ab", 0) as file:
                file.write(b"x")
                if (leader, writer, watcher) == (1, new, watching):
                    w.gets(("MODIFY", "f"))
                    hand_over(watching)
                    equal([e for e in w.read() if e[0] != "MODIFY"], [], "events while the file is open")
                    file.close()
                wait_for(lambda: ("CLOSE_WRITE", "f") in w.read(), 10, f"the event on {watcher.name} with leader {leader}")


@limit(90)
def test_a_mount_of_0_2_0_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(FEATURED))


@limit(90)
def test_a_mount_of_0_2_0_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(FEATURED))


@limit(90)
def test_a_mount_of_0_2_0_with_read_local_leaves_no_old_name_in_the_kernel(env):
    outlast_cached_names(env, release(FEATURED))


@limit(90)
def test_a_mount_of_0_3_0_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(WITH_JOBS))


@limit(90)
def test_a_mount_of_0_4_0_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(WITH_WITNESS))


@limit(90)
def test_a_mount_of_1_0_0_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(WITH_PASSING_LOCKS))


@limit(90)
def test_a_mount_of_1_1_0_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(WITH_SYNC))


@limit(90)
def test_a_mount_of_1_2_0_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(WITH_SPLITS))


@limit(90)
def test_a_mount_of_0_3_0_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(WITH_JOBS))


@limit(90)
def test_a_mount_of_0_4_0_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(WITH_WITNESS))


@limit(90)
def test_a_mount_of_1_0_0_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(WITH_PASSING_LOCKS))


@limit(90)
def test_a_mount_of_1_1_0_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(WITH_SYNC))


@limit(90)
def test_a_mount_of_1_2_0_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(WITH_SPLITS))


@limit(120)
def test_nodes_of_1_0_0_with_a_waiting_writer_are_upgraded_and_grant_its_lock(env):
    with release(WITH_PASSING_LOCKS):
        cluster = Cluster(env.dir / "cluster")
        wait_for(lambda: protocols(cluster) == {PROTOCOLS[WITH_PASSING_LOCKS]}, 10, "the protocol version of the release")
        mount = cluster.mount("old", "timeout=30")
    with cluster, closing(PassedWriter(mount / "passed", output_of(cluster))) as locks:
        for id in cluster.ids:
            replace_node(cluster, id, kill=id == 2)
            locks.add_reader()
            cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())
        locks.grant_to_writer()


def test_prefer_names_the_nodes_of_1_0_0_that_need_an_upgrade(env):
    with release(WITH_PASSING_LOCKS):
        cluster = Cluster(env.dir / "cluster")
    with cluster:
        for args in ["1"], ["--none"]:
            said = text_of(cluster.ctl("prefer", *args, code=1))
            check("Node 1 runs the older release 1.0.0: upgrade it" in said, f"prefer {args}: {said}")


# raftctl sync


class MixedAgents(ExitStack):
    """Two hosts with the `raftctl sync` of a release, and two with today's. They test one at a time."""

    def __init__(self, cluster, version):
        super().__init__()
        self.cluster, self.programs = cluster, {}
        self.old, self.new = self.add_hosts(programs_of(version), "old1", "old2"), self.add_hosts(TODAY, "new1", "new2")
        self.hosts = self.old + self.new

    def add_hosts(self, folder, *names):
        hosts = [self.enter_context(SyncedHost(self.cluster, name, "--name", name, "--one-at-a-time")) for name in names]
        self.programs.update(dict.fromkeys(hosts, folder))
        return hosts

    def start(self, *hosts):
        for host in hosts:
            with programs_in(self.programs[host]):
                host.start()

    def wait_results(self, state, results):
        """Waits until the raftctl of both releases shows this state, and these {host: result}."""
        wanted = state, {host.name: result for host, result in results.items()}
        for folder in set(self.programs.values()):
            with programs_in(folder):
                wait_for(lambda: (rollout_of(self.cluster).get("state"), results_of(self.cluster)) == wanted, 30,
                         f"the raftctl in {folder} to show {wanted}", every=0.1)

    def reject_on(self, canary, good):
        """The other hosts start while the canary tests a version, which then fails. `good` is the present contents of conf."""
        others = [host for host in self.hosts if host is not canary]
        for host in others:
            host.stop()
        for host in self.hosts:
            (host.home / "steps").unlink()
            (host.home / "go").unlink(missing_ok=True)
        deploy(self.cluster, {"conf": "hang-health"})
        canary.wait_step("health hang-health")
        self.start(*others)
        self.wait_results("running", {**dict.fromkeys(others, "waiting"), canary: "testing"})
        (canary.home / "fail").touch()
        self.wait_results("rejected", {**dict.fromkeys(others, "not loaded"), canary: "failed"})
        canary.wait_step(f"exec {good}")
        (canary.home / "fail").unlink()
        equal([files_in(host.dir) for host in self.hosts], [{"conf": good}] * 4, "the files after the rejection")

    def pass_in_turns(self, step):
        """Deploys a good version. Each test waits in `step` until all other hosts are seen to be done or waiting."""
        conf, results = f"hang-{step}", dict.fromkeys(self.hosts, "waiting")
        deploy(self.cluster, {"conf": conf})

        def testing():
            return [host for host in self.hosts if results[host] == "waiting" and f"check {conf}" in host.steps()]
        for _ in self.hosts:
            host = wait_for(testing, 30, "the next host to take its turn")[0]
            self.wait_results("running", {**results, host: "testing"})
            equal([other.name for other in testing()], [host.name], "the hosts that test at once")
            (host.home / "go").touch()
            results[host] = "ok"
        self.wait_results("done", results)
        equal([files_in(host.dir) for host in self.hosts], [{"conf": conf}] * 4, "the files after the rollout")
        return conf


def roll_out_with_mixed_agents(env, version):
    with release(version):
        cluster = Cluster(env.dir / "cluster", 1)
        with_history(cluster)
        deploy(cluster, {"conf": "first"})
    with cluster, MixedAgents(cluster, version) as agents:
        agents.start(*agents.hosts)
        good = "first"
        for upgrades_node in (False, True):
            if upgrades_node:
                replace_node(cluster, 1)
                wait_newest_protocol(lambda: cluster.status().values())
            agents.wait_results("done", dict.fromkeys(agents.hosts, "ok"))
            for canary, step in ((agents.old[0], "check"), (agents.new[0], "exec")):
                agents.reject_on(canary, good)
                good = agents.pass_in_turns(step)
                for host in set(agents.hosts) - {canary}:
                    equal(host.steps(), steps_of_test(good), f"the commands that {host.name} ran since the bad version was deployed")


@limit(180)
def test_old_and_new_sync_agents_take_turns_on_nodes_of_1_1_0_and_of_today_and_a_bad_version_reaches_one(env):
    roll_out_with_mixed_agents(env, WITH_SYNC)


@limit(180)
def test_old_and_new_sync_agents_take_turns_on_nodes_of_1_2_0_and_of_today_and_a_bad_version_reaches_one(env):
    roll_out_with_mixed_agents(env, WITH_SPLITS)


# Hosts of `raftctl init`


@limit(300)
def test_nodes_of_0_3_0_with_backup_settings_are_upgraded_host_by_host_and_keep_their_mounts(env):
    upgrade_hosts_with_their_mounts(env, WITH_JOBS)


@limit(300)
def test_nodes_of_0_4_0_with_backup_settings_are_upgraded_host_by_host_and_keep_their_mounts(env):
    upgrade_hosts_with_their_mounts(env, WITH_WITNESS)


@limit(300)
def test_nodes_of_1_0_0_with_backup_settings_are_upgraded_host_by_host_and_keep_their_mounts(env):
    upgrade_hosts_with_their_mounts(env, WITH_PASSING_LOCKS)


@limit(300)
def test_nodes_of_1_1_0_with_backup_settings_are_upgraded_host_by_host_and_keep_their_mounts(env):
    upgrade_hosts_with_their_mounts(env, WITH_SYNC)


@limit(300)
def test_nodes_of_1_2_0_with_backup_settings_are_upgraded_host_by_host_and_keep_their_mounts(env):
    upgrade_hosts_with_their_mounts(env, WITH_SPLITS)


def upgrade_servers_and_witness(env, version, order):
    """Upgrades the servers "a" and "b" and the witness "w" in this order. After each host, each server fails once."""
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        def installed(name):
            return env.dir / f"bin-{name}"

        def nodes():
            return json.loads(a.ctl("status", "--json"))["nodes"]

        for name in order:
            install(programs_of(version), installed(name))
        with programs_in(installed("a")):
            a = cluster.host("a").init()
        with programs_in(installed("b")):
            b = cluster.host("b").join(a.invite())
        with programs_in(installed("w")):
            w = add_witness(cluster, a)
        with release(version):  # unlike a host's own mount, this one waits for a slow failover beyond `patience`
            mount = Mount(env.dir, "old", ["--cluster", b.toml], "timeout=30")
        writers = Writers(env, mount.path)
        for host in map(cluster.host, order):
            equal({n["protocol_version"] for n in nodes()}, {PROTOCOLS[version]}, "protocol versions while an old node is a member")
            install(TODAY, installed(host.name))
            with programs_in(installed(host.name)):
                host.ctl("upgrade")
            check(os.path.samefile(f"/proc/{host.processes()['raftd']}/exe", installed(host.name) / "raftd"),
                  f"host {host.name} runs the old raftd")
            wait_settled(a.ctl)
            for server in (a, b):
                server.kill()
                (mount / f"{MARKER.decode()}-{host.name}-{server.name}").write_bytes(MARKER)
                writers.progress()
                with programs_in(installed(server.name)):
                    server.start()
                wait_settled(a.ctl)
        wait_newest_protocol(nodes)
        writers.finish()
        equal([path.read_bytes() for path in mount.path.glob(f"{MARKER.decode()}-*")], [MARKER] * 6, "what was written without a server")
        mount.stop()
        equal(a.members(), {a.id: "voter", b.id: "voter", w.id: "witness"}, "members")
        wait_for(lambda: len({(n["applied"], n["digest"]) for n in nodes() if n["id"] != w.id}) == 1, 15,
                 "both servers to have the same digest")
        w.stop()
        equal(files_with(w.data, MARKER), [], "files of the witness with names or contents")


@limit(300)
def test_nodes_of_0_4_0_with_a_witness_fail_over_in_an_upgrade_that_begins_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_WITNESS, "wab")


@limit(300)
def test_nodes_of_1_0_0_with_a_witness_fail_over_in_an_upgrade_that_begins_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_PASSING_LOCKS, "wab")


@limit(300)
def test_nodes_of_1_1_0_with_a_witness_fail_over_in_an_upgrade_that_begins_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_SYNC, "wab")


@limit(300)
def test_nodes_of_1_2_0_with_a_witness_fail_over_in_an_upgrade_that_begins_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_SPLITS, "wab")


@limit(300)
def test_nodes_of_0_4_0_with_a_witness_fail_over_in_an_upgrade_that_ends_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_WITNESS, "abw")


@limit(300)
def test_nodes_of_1_0_0_with_a_witness_fail_over_in_an_upgrade_that_ends_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_PASSING_LOCKS, "abw")


@limit(300)
def test_nodes_of_1_1_0_with_a_witness_fail_over_in_an_upgrade_that_ends_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_SYNC, "abw")


@limit(300)
def test_nodes_of_1_2_0_with_a_witness_fail_over_in_an_upgrade_that_ends_with_the_witness(env):
    upgrade_servers_and_witness(env, WITH_SPLITS, "abw")


@limit(120)
def test_nodes_of_0_4_0_with_a_newer_cluster_behind_nat_are_told_to_upgrade_and_their_hosts_can_mount(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        cluster.network = NatHosts(env.dir, ["a", "old"])
        a, old = cluster.host("a").init("--advertise", cluster.network.address("a")), cluster.host("old")
        a.ctl("set", "color", "blue")
        with release(WITH_WITNESS):
            said = old.fail("join", *a.invitation, code=4)
            check("Upgrade this host" in said, said)
            old.join(a.invitation, "--mount-only")
        equal(((old / "color").read_text(), a.members()), ("blue", {1: "voter"}), "what the old host reads, and the members")


@limit(300)
def test_hosts_of_raftctl_init_are_upgraded_one_by_one(env):
    with ManagedCluster(env.dir) as cluster:
        a, b, c, web = hosts = [cluster.host(name) for name in ("a", "b", "c", "web")]
        installed = {host: env.dir / f"bin-{host.name}" for host in hosts}
        for host in hosts:
            install(programs_of(ROLLING), installed[host])
            with programs_in(installed[host]):
                host.init() if host is a else host.join(a.invite(), *(["--mount-only"] if host is web else []))

        def nodes():
            return json.loads(a.ctl("status", "--json"))["nodes"]

        def upgrade(host):
            install(TODAY, installed[host])
            with programs_in(installed[host]):
                host.ctl("upgrade")
            for name, pid in host.processes().items():
                if name in ("raftd", "raftfs"):
                    check(os.path.samefile(f"/proc/{pid}/exe", installed[host] / name), f"host {host.name} runs the old {name}")

        with release(ROLLING):
            create_files(web / "files", a.ctl, acls=False)
            invitation = a.invite()
        shown = {"tree": describe_tree(web / "files")}
        writers = Writers(env, web.mount)
        for host in (a, b, c):
            upgrade(host)
            writers.progress()
            compare({"tree": describe_tree(host / "files")}, shown, f"the mount of host {host.name}")
            wait_for(lambda: [(n["name"], n["health"]) for n in (overview(default_port(host)) or {"nodes": []})["nodes"]] ==
                     [(name, "ok") for name in "abc"], 20, f"the page of host {host.name} to show all nodes")
        wait_newest_protocol(nodes)
        writers.finish()
        upgrade(web)
        d = cluster.host("d").join(invitation)  # with a token of the old release
        for host in (web, d):
            compare({"tree": describe_tree(host / "files")}, shown, f"the mount of host {host.name}")
        equal(a.members(), dict.fromkeys((1, 2, 3, 4), "voter"), "members")
        wait_for(lambda: len({(n["applied"], n["digest"]) for n in nodes()}) == 1, 15, "all nodes to have the same digest")


@limit(60)
def test_old_and_new_mounts_work_with_and_without_the_table_of_keys(env):
    with release(ROLLING):
        cluster = ApiCluster(env.dir / "cluster", 1, "")
    with cluster:
        with release(ROLLING):
            old = cluster.mount("old", "notify")
        new = cluster.mount("new")
        cluster.ctl("set", "color", "blue")
        equal((os.listdir(new / ".raft/keys"), output_of(cluster)("ls"), output_of(cluster)("show"), output_of(cluster)("getval", "a")),
              ([], "color\n", "color: blue\n", "None\n"), "today's programs with an old node")
        cluster.stop(1)
        cluster.start(1)
        wait_newest_protocol(lambda: cluster.status().values() or [{}])
        with Grpc(cluster.api_hosts()[0]) as etcd:
            etcd.put(b"/app", b"file")
            equal((old / "app").read_bytes(), b"file", "a key in the old mount")
            for key in b"/app/db", b"/app/", b"\0" * 300:
                etcd.put(key, b"more")
        equal((sorted(os.listdir(old.path)), os.listdir(old / "app"), (old / "app/db").read_bytes()), (["app", "color"], ["db"], b"more"),
              "the old mount after the key has become a directory")
        check("app/db" in (old / ".raft/events").read_text(), "the old mount lacks an event")
        equal(len(os.listdir(new / ".raft/keys")), 3, "keys of the table in the new mount")
