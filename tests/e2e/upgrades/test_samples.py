"""Today's programs open the stored samples of each release (tests/samples/), and show what that release showed."""

import json
import os
from contextlib import contextmanager

import sample_backups
import sample_sites
import sample_splits
import sample_sync
from harness import check, equal, errno_of, limit, wait_for
from releases import is_since
from sample_features import (CLIENTS, describe_embedded, describe_sample, describe_saved, features_of_embedded, features_of_host,
                             features_of_sample)
from sample_files import pattern
from samples import HOME, Embedded, SampleCluster, compare, describe, managed_hosts, own_home, own_network, unpack
from saved_copies import is_stale, wait_normal, wait_saved
from sites import standbys_of, status_of, voters_of, wait_applied
from witnesses import files_with, wait_settled


def check_offline(ctl, *paths):
    """`raftctl check` passes, and changes nothing."""
    def files():
        return {file: file.read_bytes() for path in paths for file in [path, *path.rglob("*")] if file.is_file()}
    before = files()
    for path in paths:
        ctl("check", path)
    after = files()
    equal([str(file) for file in {**before, **after} if before.get(file) != after.get(file)], [], "files that raftctl check changed")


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


def use_features(features, sample, manifest, *names):
    """Undo old changes, meet old rules, and change old keys. Only the samples since 0.2.0 have these."""
    for name in names if "history" in manifest else ():
        features().use(name, release_of(sample), has_history=bool(manifest["history"]["snapshots"]))


def open_cluster(env, sample, variant):
    """Only node 1 has the last entry, and node 3 is far behind. So the first two nodes decide whether that entry counts."""
    own_network()
    manifest = unpack(sample, env.dir)[variant]
    with SampleCluster(env.dir) as cluster:
        check_offline(cluster.ctl, *map(cluster.data, cluster.ids))
        cluster.start(1 if variant == "with node 1" else 2, 3)
        cluster.wait_ready()
        compare(describe_sample(cluster), manifest, "two nodes")
        cluster.start()
        cluster.wait_ready()
        cluster.wait_agreed()
        equal({id: kind for id, (kind, _) in cluster.members().items()}, dict.fromkeys((1, 2, 3), "voter"), "members")
        change_files(cluster.mounts["sample"].path, manifest)
        use_features(lambda: features_of_sample(cluster), sample, manifest, "flushed", "logged")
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
        use_features(lambda: features_of_sample(cluster), sample, manifest, "flushed", "logged")
    cluster.ctl("check", cluster.data(1))


def open_embedded(env, sample):
    own_network()
    manifest, store = unpack(sample, env.dir), Embedded(env.dir)
    check_offline(store.output, store.node_data)
    mount = store.mount()
    compare(describe_embedded(store, mount, "history" in manifest), manifest, "the embedded store")
    change_files(mount.path, manifest)
    use_features(lambda: features_of_embedded(store, mount), sample, manifest, "flushed", "logged")
    changed = describe_embedded(store, mount, "history" in manifest)
    mount.kill()
    store.output("check", store.node_data)
    mount.start()
    compare(describe_embedded(store, mount, "history" in manifest), changed, "after the next kill -9")
    mount.stop()


def open_saved(env, sample):
    own_network()
    manifest = unpack(sample, env.dir)
    with SampleCluster(env.dir, 1) as cluster:
        mount = cluster.mount("saver", f"acl,read=available,patience=2,saved={env.dir}/saved")
        compare(describe_saved(mount, "table" in manifest), manifest, "the saved copy without a node")
        check(is_stale(mount.path), "the saved copy is not marked as stale")
        cluster.start()
        wait_normal(mount)
        change_files(mount.path, manifest)
        use_features(lambda: features_of_sample(cluster, "saver"), sample, manifest, "first", "appended")
        changed = describe_saved(mount, "table" in manifest)
        wait_saved(cluster, mount)
        mount.stop()
        cluster.stop()
        mount.start()
        compare(describe_saved(mount, "table" in manifest), changed, "the saved copy after changes")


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
        host.launch()
    web.launch()
    for host in hosts:
        host.wait_said("is mounted at")
        host.wait_said("renewed the certificate")
        wait_for(lambda: errno_of(os.getxattr, host.mount, "user.raft.stale") == "ENODATA", 30, f"host {host.name} to reach the nodes")
    features, shown = features_of_host(a, has_keys=False), {}
    if "rights" in manifest["state"]:
        for name in CLIENTS:
            a.ctl("cert", "renew", a.directory / f"cert-{name}")
        shown = features.describe()
    for host in (a, web):
        compare({**describe(host.mount, a.ctl), **shown}, manifest["state"], f"the mount of host {host.name}")
    equal(a.members(), dict.fromkeys((1, 2, 3), "voter"), "members")
    change_files(web.mount, manifest["state"])
    use_features(lambda: features, sample, manifest["state"], "files")
    if is_since(release_of(sample), "0.3.0"):
        sample_backups.use(a, b, c)

    def digests():
        nodes = json.loads(b.ctl("status", "--json"))["nodes"]
        return len({n["applied"] for n in nodes}) == 1 and [n["digest"] for n in nodes]
    found = wait_for(digests, 15, "all nodes to have applied the same entries")
    equal(found, found[:1] * 3, "digests")
    for host in reversed(hosts):
        host.kill()
    for host in (a, b, c):
        host.ctl("check", host.data / "nodes" / str(host.id))


def open_witness(env, sample):
    """Server a has committed the last changes with the witness alone. All certificates have expired."""
    own_network()
    own_home(env.dir)
    manifest = unpack(sample, env.dir)
    a, b, w = hosts = managed_hosts(("a", "b", "w"))
    for host in hosts:
        host.args = manifest["commands"][host.name]
        check_offline(host.ctl, host.data / "nodes" / str(host.id))
    a.mount.mkdir()
    b.mount.mkdir()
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
        wait_for(lambda: errno_of(os.getxattr, host.mount, "user.raft.stale") == "ENODATA", 30, f"host {host.name} to reach the nodes")
        compare(describe(host.mount, host.ctl), manifest["state"], f"the mount of host {host.name}")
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


def start_hosts(*hosts):
    for host in hosts:
        host.launch()
    for host in hosts:
        host.wait_said("is mounted at")
        host.wait_said("renewed the certificate")


def compare_mount(host, state):
    wait_for(lambda: errno_of(os.getxattr, host.mount, "user.raft.stale") == "ENODATA", 30, f"host {host.name} to reach the nodes")
    compare(describe(host.mount, host.ctl), state, f"the mount of host {host.name}")


def switch_to_standby(env, sample):
    with two_sites(env, sample) as (manifest, a, b, d):
        start_hosts(a, b, d)
        compare_mount(a, manifest["state"])
        equal((voters_of(a), list(standbys_of(a))), ([a.id, b.id], [d.id]), "the voters and the standbys")
        equal([n["id"] for n in status_of(a)["nodes"] if n["preferred"]], [b.id], "the preferred leaders")
        wait_applied(d, a)
        d.ctl("switchover", "d")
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


def merge_saved_changes(env, sample):
    """Host a has rejoined with the release, which saved its changes and printed the command that merges them."""
    with two_sites(env, sample) as (manifest, a, _, d):
        start_hosts(d, a)
        for host in (d, a):
            compare_mount(host, manifest["state"])
        equal((voters_of(d), list(standbys_of(d))), ([d.id], [a.id]), "the voters and the standbys")
        sample_sites.merge(manifest["merge"], d)
        d.ctl("switchover", "a")
        equal(voters_of(a), [a.id], "the voters after the switch back")
        change_files(a.mount, manifest["state"])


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


def open_sync(env, sample, use):
    own_network()
    own_home(env.dir)
    manifest = unpack(sample, env.dir)
    with SampleCluster(HOME, 1) as cluster:
        check_offline(cluster.ctl, cluster.data(1))
        use(cluster, manifest)


@limit(90)
def test_5a7681b_cluster_commits_its_last_entry(env):
    open_cluster(env, "5a7681b/cluster", "with node 1")


@limit(90)
def test_5a7681b_cluster_drops_its_last_entry(env):
    open_cluster(env, "5a7681b/cluster", "without node 1")


@limit(90)
def test_5a7681b_cluster_held_at_protocol_1(env):
    open_cluster(env, "5a7681b/cluster-protocol-1", "with node 1")


@limit(60)
def test_5a7681b_backup(env):
    open_backup(env, "5a7681b/backup")


@limit(60)
def test_5a7681b_embedded_store(env):
    open_embedded(env, "5a7681b/embedded")


@limit(90)
def test_908e144_cluster_commits_its_last_entry(env):
    open_cluster(env, "908e144/cluster", "with node 1")


@limit(90)
def test_908e144_cluster_drops_its_last_entry(env):
    open_cluster(env, "908e144/cluster", "without node 1")


@limit(60)
def test_908e144_backup(env):
    open_backup(env, "908e144/backup")


@limit(60)
def test_908e144_embedded_store(env):
    open_embedded(env, "908e144/embedded")


@limit(60)
def test_908e144_saved_copy(env):
    open_saved(env, "908e144/saved")


@limit(120)
def test_908e144_hosts_of_raftctl_init(env):
    open_hosts(env, "908e144/init")


@limit(240)
def test_0_2_0_cluster_commits_its_last_entry(env):
    open_cluster(env, "0.2.0/cluster", "with node 1")


@limit(240)
def test_0_2_0_cluster_drops_its_last_entry(env):
    open_cluster(env, "0.2.0/cluster", "without node 1")


@limit(60)
def test_0_2_0_backup(env):
    open_backup(env, "0.2.0/backup")


@limit(120)
def test_0_2_0_backup_with_history(env):
    open_backup(env, "0.2.0/backup-with-history")


@limit(120)
def test_0_2_0_embedded_store(env):
    open_embedded(env, "0.2.0/embedded")


@limit(60)
def test_0_2_0_saved_copy(env):
    open_saved(env, "0.2.0/saved")


@limit(120)
def test_0_2_0_hosts_of_raftctl_init(env):
    open_hosts(env, "0.2.0/init")


@limit(240)
def test_0_3_0_cluster_commits_its_last_entry(env):
    open_cluster(env, "0.3.0/cluster", "with node 1")


@limit(240)
def test_0_3_0_cluster_drops_its_last_entry(env):
    open_cluster(env, "0.3.0/cluster", "without node 1")


@limit(60)
def test_0_3_0_backup(env):
    open_backup(env, "0.3.0/backup")


@limit(120)
def test_0_3_0_backup_with_history(env):
    open_backup(env, "0.3.0/backup-with-history")


@limit(120)
def test_0_3_0_embedded_store(env):
    open_embedded(env, "0.3.0/embedded")


@limit(60)
def test_0_3_0_saved_copy(env):
    open_saved(env, "0.3.0/saved")


@limit(120)
def test_0_3_0_hosts_of_raftctl_init(env):
    open_hosts(env, "0.3.0/init")


@limit(240)
def test_0_4_0_cluster_commits_its_last_entry(env):
    open_cluster(env, "0.4.0/cluster", "with node 1")


@limit(240)
def test_0_4_0_cluster_drops_its_last_entry(env):
    open_cluster(env, "0.4.0/cluster", "without node 1")


@limit(60)
def test_0_4_0_backup(env):
    open_backup(env, "0.4.0/backup")


@limit(120)
def test_0_4_0_backup_with_history(env):
    open_backup(env, "0.4.0/backup-with-history")


@limit(120)
def test_0_4_0_embedded_store(env):
    open_embedded(env, "0.4.0/embedded")


@limit(60)
def test_0_4_0_saved_copy(env):
    open_saved(env, "0.4.0/saved")


@limit(120)
def test_0_4_0_hosts_of_raftctl_init(env):
    open_hosts(env, "0.4.0/init")


@limit(180)
def test_0_4_0_two_servers_and_a_witness(env):
    open_witness(env, "0.4.0/witness")


@limit(240)
def test_1_0_0_cluster_commits_its_last_entry(env):
    open_cluster(env, "1.0.0/cluster", "with node 1")


@limit(240)
def test_1_0_0_cluster_drops_its_last_entry(env):
    open_cluster(env, "1.0.0/cluster", "without node 1")


@limit(60)
def test_1_0_0_backup(env):
    open_backup(env, "1.0.0/backup")


@limit(120)
def test_1_0_0_backup_with_history(env):
    open_backup(env, "1.0.0/backup-with-history")


@limit(120)
def test_1_0_0_embedded_store(env):
    open_embedded(env, "1.0.0/embedded")


@limit(60)
def test_1_0_0_saved_copy(env):
    open_saved(env, "1.0.0/saved")


@limit(120)
def test_1_0_0_hosts_of_raftctl_init(env):
    open_hosts(env, "1.0.0/init")


@limit(180)
def test_1_0_0_two_servers_and_a_witness(env):
    open_witness(env, "1.0.0/witness")


@limit(240)
def test_1_1_0_cluster_commits_its_last_entry(env):
    open_cluster(env, "1.1.0/cluster", "with node 1")


@limit(240)
def test_1_1_0_cluster_drops_its_last_entry(env):
    open_cluster(env, "1.1.0/cluster", "without node 1")


@limit(60)
def test_1_1_0_backup(env):
    open_backup(env, "1.1.0/backup")


@limit(120)
def test_1_1_0_backup_with_history(env):
    open_backup(env, "1.1.0/backup-with-history")


@limit(120)
def test_1_1_0_embedded_store(env):
    open_embedded(env, "1.1.0/embedded")


@limit(60)
def test_1_1_0_saved_copy(env):
    open_saved(env, "1.1.0/saved")


@limit(120)
def test_1_1_0_hosts_of_raftctl_init(env):
    open_hosts(env, "1.1.0/init")


@limit(180)
def test_1_1_0_two_servers_and_a_witness(env):
    open_witness(env, "1.1.0/witness")


@limit(120)
def test_1_1_0_standby_catches_up_and_leads_after_a_switchover(env):
    switch_to_standby(env, "1.1.0/standby")


@limit(120)
def test_1_1_0_standby_takes_over(env):
    take_over_on_standby(env, "1.1.0/standby")


@limit(120)
def test_1_1_0_takeover_has_saved_changes_that_are_merged(env):
    merge_saved_changes(env, "1.1.0/takeover")


@limit(120)
def test_1_1_0_takeover_has_left_out_a_host_that_rejoins(env):
    rejoin_and_merge(env, "1.1.0/takeover")


@limit(120)
def test_1_1_0_sync_continues_without_a_reload_and_keeps_a_version_rejected(env):
    open_sync(env, "1.1.0/sync", sample_sync.use)


@limit(120)
def test_1_1_0_sync_rolls_back_in_both_kinds_of_directories(env):
    open_sync(env, "1.1.0/sync", sample_sync.roll_back)


@limit(240)
def test_1_2_0_cluster_commits_its_last_entry(env):
    open_cluster(env, "1.2.0/cluster", "with node 1")


@limit(240)
def test_1_2_0_cluster_drops_its_last_entry(env):
    open_cluster(env, "1.2.0/cluster", "without node 1")


@limit(60)
def test_1_2_0_backup(env):
    open_backup(env, "1.2.0/backup")


@limit(120)
def test_1_2_0_backup_with_history(env):
    open_backup(env, "1.2.0/backup-with-history")


@limit(120)
def test_1_2_0_embedded_store(env):
    open_embedded(env, "1.2.0/embedded")


@limit(60)
def test_1_2_0_saved_copy(env):
    open_saved(env, "1.2.0/saved")


@limit(120)
def test_1_2_0_hosts_of_raftctl_init(env):
    open_hosts(env, "1.2.0/init")


@limit(180)
def test_1_2_0_two_servers_and_a_witness(env):
    open_witness(env, "1.2.0/witness")


@limit(120)
def test_1_2_0_standby_catches_up_and_leads_after_a_switchover(env):
    switch_to_standby(env, "1.2.0/standby")


@limit(120)
def test_1_2_0_standby_takes_over(env):
    take_over_on_standby(env, "1.2.0/standby")


@limit(120)
def test_1_2_0_takeover_has_saved_changes_that_are_merged(env):
    merge_saved_changes(env, "1.2.0/takeover")


@limit(120)
def test_1_2_0_takeover_has_left_out_a_host_that_rejoins(env):
    rejoin_and_merge(env, "1.2.0/takeover")


@limit(120)
def test_1_2_0_sync_continues_without_a_reload_and_keeps_a_version_rejected(env):
    open_sync(env, "1.2.0/sync", sample_sync.use)


@limit(120)
def test_1_2_0_sync_rolls_back_in_both_kinds_of_directories(env):
    open_sync(env, "1.2.0/sync", sample_sync.roll_back)


@limit(60)
def test_1_2_0_sync_restores_all_files_from_its_state_without_the_cluster(env):
    open_sync(env, "1.2.0/sync", sample_sync.repair)


@limit(120)
def test_1_2_0_sync_keeps_the_slot_of_a_broken_host(env):
    open_sync(env, "1.2.0/sync-broken", sample_sync.heal_broken)


@limit(120)
def test_1_2_0_split_of_a_takeover_is_open_until_the_changes_are_merged(env):
    close_split_of_takeover(env, "1.2.0/takeover")


@limit(120)
def test_1_2_0_split_of_a_recovery_is_open_until_each_node_is_accounted_for(env):
    close_split_of_recovery(env, "1.2.0/split")
