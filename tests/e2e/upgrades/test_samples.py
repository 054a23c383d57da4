"""Today's programs open the stored samples of each release (tests/samples/), and show what that release showed.

Each cluster also takes writes while one of its nodes has not started, and an empty node that joins then reaches the same digest.
The table TESTS at the end gives each sample its tests."""

import json
import os
import re
from contextlib import contextmanager

import sample_backups
import sample_disks
import sample_sites
import sample_splits
import sample_sync
from harness import check, equal, errno_of, limit, program, run, text_of, wait_for
from managed import ManagedHost
from releases import LAST_PROTOCOL, RELEASES, is_since, protocol_of_today
from sample_features import (CLIENTS, describe_embedded, describe_sample, describe_saved, features_of_embedded, features_of_host,
                             features_of_sample)
from sample_files import pattern
from samples import (HOME, SAMPLES, Embedded, SampleCluster, compare, describe, managed_hosts, own_home, own_network, remove_pin, unchanged,
                     unpack)
from saved_copies import is_stale, wait_normal, wait_saved
from sites import standbys_of, status_of, voters_of, wait_applied
from witnesses import files_with, wait_settled

EMPTY = 5  # the id of the node that joins; no sample has used it


def check_offline(ctl, *paths):
    """`raftctl check` passes, and changes nothing."""
    with unchanged(paths, "raftctl check"):
        for path in paths:
            ctl("check", path)


def join_empty_node(cluster):
    """An empty node joins a cluster that was set up by hand, and reaches the digest of the running nodes."""
    cluster.join(EMPTY)
    cluster.ctl("member", "add", EMPTY, cluster.address(EMPTY), "--learner")
    cluster.ctl("set", "after-the-join", "written")
    nodes = cluster.wait_agreed(30)
    check(nodes[EMPTY]["protocol_version"] >= LAST_PROTOCOL, f"the cluster still uses protocol version {nodes[EMPTY]['protocol_version']}")


def join_empty_host(inviter, *others):
    """An empty host joins, and reaches the digest of these hosts. Returns it."""
    empty = ManagedHost(HOME, "empty", None)
    empty.launch("join", *inviter.invite("--role", "standby")).wait_said("this host is a standby")
    inviter.ctl("set", "after-the-join", "written")
    wait_same_digest(inviter, *others, empty)
    return empty


def wait_same_digest(*hosts):
    def digests():
        nodes = json.JSONDecoder().raw_decode(hosts[0].ctl("status", "--json", code=None))[0]["nodes"]
        nodes = [node for node in nodes if node["id"] in [host.id for host in hosts] and node["reachable"]]
        return len(nodes) == len(hosts) and len({node["applied"] for node in nodes}) == 1 and [node["digest"] for node in nodes]
    found = wait_for(digests, 30, "the nodes to have applied the same entries")
    equal(found, found[:1] * len(hosts), "digests")


def change_files(root, manifest):
    """Change old files and create new ones. New files must not get the inode number or the content of an old file."""
    tree = manifest["tree"]
    old = root / min(key for key in tree if key.endswith("/size-300000"))[1:]
    new, before = old.with_name("new"), old.read_bytes()
    new.write_bytes(pattern("new", 100_000))
    check(new.stat().st_ino > max(facts["ino"] for facts in tree.values()), "a new file has the number of an older inode")
    version = int(os.getxattr(new, "user.raft.version"))
    check(version > max(int(facts.get("version", 0)) for facts in tree.values()), "a new file has the version of an older change")
    with open(old, "ab") as f:
        f.write(b"appended")
    equal(old.read_bytes(), before + b"appended", "an old file after an append")
    old.rename(old.with_name("third"))  # replaces one name of a hard link
    equal(old.with_name("third").read_bytes(), before + b"appended", "an old file after a rename")
    equal(new.read_bytes(), pattern("new", 100_000), "a new file")
    if tree.get("/freed", {}).get("size") == 3:
        kept = (root / "freed").read_bytes()
        os.truncate(root / "freed", 1 << 20)
        equal((root / "freed").read_bytes(), kept.ljust(1 << 20, b"\0"), "a file that grew over the part that was being freed")
    for quota in manifest.get("quotas", []):
        if quota["key"] != "/":
            equal(errno_of((root / quota["key"] / "more").write_bytes, bytes(200_000)), "EDQUOT", "a write beyond an old quota")


def release_of(sample):
    return sample.split("/")[0]


def check_history_is_off(ctl):
    """The history of a new cluster is on, but 0.1.0 had none, and an upgrade must not begin to keep its users' old files."""
    equal(json.JSONDecoder().raw_decode(ctl("history", "--json"))[0]["mode"], "off", "the history after the upgrade")
    ctl("set", "kept", "1")
    ctl("history", "on")
    ctl("snapshot", "create", "first")
    ctl("delete", "kept")
    equal(ctl("get", "kept", "--at", "first"), "1", "a removed key in a snapshot")


def use_features(ctl, features, sample, manifest, *names):
    """Undo old changes, meet old rules, and change old keys. Only the samples since 0.2.0 have these."""
    if not is_since(release_of(sample), "0.2.0"):
        check_history_is_off(ctl)
        return
    for name in names:
        features().use(name, release_of(sample), has_history=bool(manifest["history"]["snapshots"]))


def open_cluster(env, sample, variant):
    """Only node 1 has the last entry, and node 3 is far behind. So the first two nodes decide whether that entry counts."""
    own_network()
    manifest = unpack(sample, env.dir)[variant]
    remove_pin(env.dir / "cluster.toml")
    with SampleCluster(env.dir) as cluster:
        check_offline(cluster.ctl, *map(cluster.data, cluster.ids))
        cluster.start(1 if variant == "with node 1" else 2, 3)
        cluster.wait_ready()
        compare(describe_sample(cluster), manifest, "two nodes")
        equal({id: kind for id, (kind, _) in cluster.members().items()}, dict.fromkeys((1, 2, 3), "voter"), "members")
        change_files(cluster.mounts["sample"].path, manifest)
        use_features(cluster.output, lambda: features_of_sample(cluster), sample, manifest, "flushed", "logged")
        join_empty_node(cluster)
        cluster.start()
        cluster.wait_ready()
        wait_for(lambda: {n["protocol_version"] for n in cluster.status().values()} == {protocol_of_today()}, 15, "the newest protocol")
        changed = describe_sample(cluster)
        cluster.wait_agreed()
        cluster.mounts.pop("sample").stop()
        cluster.kill(*cluster.ids)
        for id in cluster.ids:
            cluster.ctl("check", cluster.data(id))
        cluster.start()
        cluster.wait_ready()
        compare(describe_sample(cluster), changed, "after the next kill -9")
        cluster.wait_agreed()


def refuse_pin(env, sample):
    own_network()
    unpack(sample, env.dir)
    cause = rf"cluster.protocol_version_max: .* protocol version {sample.rsplit('-', 1)[1]}\. Remove"
    toml = env.dir / "cluster.toml"
    with unchanged([env.dir / "data"], "a refused raftd"):
        for id in (1, 2, 3):
            done = run([program("raftd"), "--cluster", toml, "--id", id], env.dir)
            said = text_of(done)
            check(done.returncode == 2 and re.search(cause, said), f"raftd {id} exited with {done.returncode}: {said}")


def open_backup(env, sample):
    own_network()
    manifest = unpack(sample, env.dir)
    with SampleCluster(env.dir, 1) as cluster:
        check_offline(cluster.ctl, env.dir / "backup")
        cluster.ctl("restore", env.dir / "backup", "--id", 1)
        cluster.ctl("check", cluster.data(1))
        cluster.start()
        cluster.wait_ready()
        compare(describe_sample(cluster), manifest, "the restored backup")
        change_files(cluster.mounts["sample"].path, manifest)
        use_features(cluster.output, lambda: features_of_sample(cluster), sample, manifest, "flushed", "logged")
        join_empty_node(cluster)
    cluster.ctl("check", cluster.data(1))


def lead_on_new_node(env, sample):
    """A node that has never run 0.1.0 leaves the history off too."""
    own_network()
    unpack(sample, env.dir)
    with SampleCluster(env.dir, 1) as cluster:
        cluster.ctl("restore", env.dir / "backup", "--id", 1)
        cluster.start()
        cluster.join(EMPTY)
        cluster.ctl("member", "add", EMPTY, cluster.address(EMPTY))
        wait_for(lambda: cluster.members()[EMPTY][0] == "voter", 20, "the new node to vote")
        cluster.ctl("transfer", EMPTY)
        check_history_is_off(cluster.output)


def open_embedded(env, sample):
    own_network()
    manifest, store = unpack(sample, env.dir), Embedded(env.dir)
    check_offline(store.output, store.node_data)
    mount = store.mount()
    compare(describe_embedded(store, mount, "history" in manifest), manifest, "the embedded store")
    change_files(mount.path, manifest)
    use_features(store.output, lambda: features_of_embedded(store, mount), sample, manifest, "flushed", "logged")
    changed = describe_embedded(store, mount, "history" in manifest)
    mount.kill()
    store.output("check", store.node_data)
    mount.start()
    compare(describe_embedded(store, mount, "history" in manifest), changed, "after the next kill -9")
    mount.stop()
    name = json.loads(store.output("check", "--json", store.node_data))["cluster"]
    with env.cluster(1, name=name, start=False) as cluster:  # no node can join an embedded one, so raftd takes over its data
        cluster.data(1).parent.mkdir()
        store.node_data.rename(cluster.data(1))
        cluster.start()
        cluster.wait_ready()
        join_empty_node(cluster)


def open_saved(env, sample):
    own_network()
    manifest = unpack(sample, env.dir)
    with SampleCluster(env.dir, 1) as cluster:
        mount = cluster.mount("saver", f"ro,acl,read=available,patience=2,saved={env.dir}/saved")
        compare(describe_saved(mount, "table" in manifest), manifest, "the saved copy without a node")
        check(is_stale(mount.path), "the saved copy is not marked as stale")
        cluster.start()
        wait_normal(mount)
        writer = cluster.mount("writer", "acl")
        change_files(writer.path, manifest)
        writer.stop()
        if not is_since(release_of(sample), "0.2.0"):
            check_history_is_off(cluster.output)
        join_empty_node(cluster)
        changed = describe_saved(mount, "table" in manifest)
        wait_saved(cluster, mount)
        mount.stop()
        cluster.stop()
        mount.start()
        compare(describe_saved(mount, "table" in manifest), changed, "the saved copy after changes")


def start_hosts(*hosts):
    for host in hosts:
        host.launch()
    for host in hosts:
        host.wait_said("is mounted at")
        host.wait_said("renewed the certificate")


def wait_current(host):
    wait_for(lambda: errno_of(os.getxattr, host.mount, "user.raft.stale") == "ENODATA", 30, f"host {host.name} to reach the nodes")


def compare_mount(host, state):
    wait_current(host)
    compare(describe(host.mount, host.ctl), state, f"the mount of host {host.name}")


def open_hosts(env, sample):
    """The certificates of the hosts have expired, so the hosts must also get new ones."""
    own_network()
    own_home(env.dir)
    manifest = unpack(sample, env.dir)
    a, b, c, web = hosts = managed_hosts()
    for host in hosts:
        host.mount.mkdir()
        host.args = manifest["commands"][host.name]
    for host in (a, b, c):
        check_offline(host.ctl, host.data / "nodes" / str(host.id))
    start_hosts(a, b, web)
    for host in (a, b, web):
        wait_current(host)
    features, shown = features_of_host(a, has_keys=False), {}
    if "rights" in manifest["state"]:
        for name in CLIENTS:
            a.ctl("cert", "renew", a.directory / f"cert-{name}")
        shown = features.describe()
    for host in (a, web):
        compare({**describe(host.mount, a.ctl), **shown}, manifest["state"], f"the mount of host {host.name}")
    equal(a.members(), dict.fromkeys((1, 2, 3), "voter"), "members")
    change_files(web.mount, manifest["state"])
    use_features(a.ctl, lambda: features, sample, manifest["state"], "files")
    empty = join_empty_host(a, b)
    start_hosts(c)
    wait_current(c)
    if is_since(release_of(sample), "0.3.0"):
        sample_backups.use(a, b, c)
    wait_same_digest(b, a, c, empty)
    for host in (empty, *reversed(hosts)):
        host.kill()
    for host in (a, b, c):
        host.ctl("check", host.data / "nodes" / str(host.id))


def unpack_witness(env, sample):
    """Server a has committed the last changes with the witness alone. All certificates have expired."""
    own_network()
    own_home(env.dir)
    manifest = unpack(sample, env.dir)
    a, b, _ = hosts = managed_hosts(("a", "b", "w"))
    for host in hosts:
        host.args = manifest["commands"][host.name]
        check_offline(host.ctl, host.data / "nodes" / str(host.id))
    a.mount.mkdir()
    b.mount.mkdir()
    return manifest, hosts


def open_witness_with_one_server(env, sample):
    manifest, (a, _, w) = unpack_witness(env, sample)
    w.launch()
    start_hosts(a)
    compare_mount(a, manifest["state"])
    change_files(a.mount, manifest["state"])
    for host in (join_empty_host(a), a, w):
        host.kill()


def open_witness(env, sample):
    manifest, hosts = unpack_witness(env, sample)
    a, b, w = hosts
    for host in (b, w):
        host.launch().wait_said("renewed the certificate")

    def witness_is_ahead():
        nodes = json.JSONDecoder().raw_decode(b.ctl("status", "--json", code=None))[0]["nodes"]
        last = {node["id"]: node.get("last") or 0 for node in nodes}
        return last[w.id] > last[b.id] > 0
    wait_for(witness_is_ahead, 30, "the witness to report the entries that server b lacks")
    b.ctl("ls", "--timeout", 3, code=3)
    a.start()
    wait_settled(a.ctl)
    equal(a.members(), {a.id: "voter", b.id: "voter", w.id: "witness"}, "members")
    b.wait_said("is mounted at")
    for host in (a, b):
        compare_mount(host, manifest["state"])
    sample_backups.use_write_once(a)
    wait_settled(a.ctl)
    a.kill()
    b.ctl("set", "only-on-b", "committed with the witness")
    change_files(b.mount, manifest["state"])
    w.ctl("get", "only-on-b", code=4)
    b.kill()
    w.kill()
    equal([bool(files_with(host.data, b"only-on-")) for host in hosts], [True, True, False], "which hosts have names of files")
    for host in hosts:
        host.ctl("check", host.data / "nodes" / str(host.id))


@contextmanager
def two_sites(env, sample):
    """Yields the manifest, the hosts a and b of the first site, and the host d of the second one. All certificates have expired."""
    own_network()
    own_home(env.dir)
    manifest, hosts = unpack(sample, env.dir), managed_hosts(("a", "b", "d"))
    for host in hosts:
        host.mount.mkdir()
        host.args = manifest["commands"][host.name]
        check_offline(host.ctl, host.data / "nodes" / str(host.id))
    yield manifest, *hosts
    for host in hosts:
        if host.proc:
            host.kill()
            host.ctl("check", host.data / "nodes" / str(host.id))


def switch_to_standby(env, sample):
    with two_sites(env, sample) as (manifest, a, b, d):
        start_hosts(a, b, d)
        compare_mount(a, manifest["state"])
        equal((voters_of(a), list(standbys_of(a))), ([a.id, b.id], [d.id]), "the voters and the standbys")
        equal([n["id"] for n in status_of(a)["nodes"] if n["preferred"]], [b.id], "the preferred leaders")
        wait_applied(d, a)
        d.ctl("switchover", "d", "--yes")
        equal((voters_of(d), sorted(standbys_of(d))), ([d.id], [a.id, b.id]), "the voters and the standbys after a switchover")
        compare_mount(d, manifest["state"])
        change_files(d.mount, manifest["state"])


def take_over_on_standby(env, sample):
    """The main site never starts."""
    with two_sites(env, sample) as (manifest, _, _, d):
        start_hosts(d)
        d.ctl("takeover", sample_sites.CONFIRM)
        equal(voters_of(d), [d.id], "the voters")
        compare_mount(d, manifest["on the standby"])
        # New files must not get the numbers of the lost ones either.
        change_files(d.mount, {**manifest["on the standby"], "tree": manifest["state"]["tree"]})
        join_empty_host(d).kill()


def merge_saved_changes(env, sample):
    """Host a has rejoined with the release, which saved its changes and printed the command that merges them."""
    with two_sites(env, sample) as (manifest, a, _, d):
        start_hosts(d, a)
        for host in (d, a):
            compare_mount(host, manifest["state"])
        equal((voters_of(d), list(standbys_of(d))), ([d.id], [a.id]), "the voters and the standbys")
        sample_sites.merge(manifest["merge"], d)
        d.ctl("switchover", "a", "--yes")
        equal(voters_of(a), [a.id], "the voters after the switch back")
        change_files(a.mount, manifest["state"])
        join_empty_host(a, d).kill()


def rejoin_and_merge(env, sample):
    """The node of host b has learned of the takeover with the release, and still has the old site's data."""
    with two_sites(env, sample) as (manifest, a, b, d):
        start_hosts(d, a)
        compare_mount(d, manifest["state"])
        sample_sites.start_old_site(b)
        sample_sites.merge(sample_sites.rejoin(b, d), d)
        equal(set(standbys_of(d)), {a.id, b.id}, "the standbys")


def close_split_of_takeover(env, sample):
    """Host d first runs alone, so it knows of the split only from its own files. Hosts a and b have the same changes."""
    with two_sites(env, sample) as (manifest, a, b, d):
        sample_splits.check_report(b.ctl, sample_splits.node_in(manifest["split"], b.id))
        start_hosts(d)
        sample_splits.wait_split(d.ctl, manifest["split"])
        start_hosts(a)
        sample_sites.merge(manifest["merge"], d)
        sample_splits.wait_states(d.ctl, {})


def close_split_of_recovery(env, sample):
    own_network()
    manifest = unpack(sample, env.dir)
    with SampleCluster(env.dir) as cluster:
        check_offline(cluster.ctl, *map(cluster.data, cluster.ids))
        sample_splits.use(cluster, manifest)
        cluster.stop(3)  # it is no member
        join_empty_node(cluster)


def open_sync(env, sample, use):
    own_network()
    own_home(env.dir)
    manifest = unpack(sample, env.dir)
    with SampleCluster(HOME, 1) as cluster:
        check_offline(cluster.ctl, cluster.data(1))
        use(cluster, manifest)
        cluster.start()
        cluster.wait_ready()
        join_empty_node(cluster)


# For each kind of sample, its tests: the end of the name, the time limit, the function, and its further arguments.
PINNED_TESTS = [("is_refused_with_its_pin", 30, refuse_pin), ("opens_without_its_pin", 240, open_cluster, "with node 1")]
TESTS = {
    "cluster": [("commits_its_last_entry", 240, open_cluster, "with node 1"),
                ("drops_its_last_entry", 240, open_cluster, "without node 1")],
    "cluster-protocol-1": PINNED_TESTS,
    "cluster-protocol-8": PINNED_TESTS,
    "backup": [("is_restored", 60, open_backup)],
    "backup-with-history": [("is_restored", 120, open_backup)],
    "embedded": [("store", 120, open_embedded)],
    "saved": [("copy", 60, open_saved)],
    "init": [("hosts", 120, open_hosts)],
    "witness": [("and_two_servers", 180, open_witness), ("and_one_server", 120, open_witness_with_one_server)],
    "standby": [("catches_up_and_leads_after_a_switchover", 120, switch_to_standby), ("takes_over", 120, take_over_on_standby)],
    "takeover": [("has_saved_changes_that_are_merged", 120, merge_saved_changes),
                 ("has_left_out_a_host_that_rejoins", 120, rejoin_and_merge)],
    "split": [("is_open_until_each_node_is_accounted_for", 120, close_split_of_recovery)],
    "sync": [("continues_without_a_reload_and_keeps_a_version_rejected", 120, open_sync, sample_sync.use),
             ("rolls_back_in_both_kinds_of_directories", 120, open_sync, sample_sync.roll_back)],
    "sync-broken": [("keeps_the_slot_of_its_host", 120, open_sync, sample_sync.heal_broken)],
    "sync-links": [("are_converted_while_the_service_reads", 60, open_sync, sample_disks.convert_links),
                   ("survive_a_crash_at_each_step_of_the_conversion", 600, open_sync, sample_disks.crash_at_each_step)],
    "sync-packed": [("files_come_back_after_a_power_cut", 60, open_sync, sample_disks.restore_packed)],
}
TESTS_SINCE_1_2 = {
    "takeover": [("leaves_a_split_open_until_the_changes_are_merged", 120, close_split_of_takeover)],
    "sync": [("restores_all_files_from_its_state_without_the_cluster", 60, open_sync, sample_sync.repair)],
}


def add_test(sample, ending, seconds, function, *args):
    """Defines a test such as test_1_3_0_backup_is_restored."""
    globals()[re.sub(r"\W", "_", f"test_{sample}_{ending}")] = limit(seconds)(lambda env: function(env, sample, *args))


def add_all_tests():
    for release in RELEASES:
        kinds = sorted(path.name.removesuffix(".tar.xz") for path in (SAMPLES / release).glob("*.tar.xz"))
        check("cluster" in kinds, f"{release} has no samples: see tests/samples/README.md")
        for kind in kinds:
            later = TESTS_SINCE_1_2.get(kind, []) if is_since(release, "1.2.0") else []
            for test in TESTS[kind] + later:
                add_test(f"{release}/{kind}", *test)
    add_test("908e144/backup", "keeps_the_history_off_on_a_new_leader", 60, lead_on_new_node)


add_all_tests()
