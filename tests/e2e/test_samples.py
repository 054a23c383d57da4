"""Today's programs open the stored samples of each release (tests/samples/), and show what that release showed."""

import json
import os

from harness import check, equal, errno_of, limit, wait_for
from sample_files import pattern
from samples import Embedded, SampleCluster, compare, describe, describe_tree, managed_hosts, own_home, own_network, unpack
from test_available import is_stale, wait_normal, wait_saved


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


def open_cluster(env, sample, variant):
    """Only node 1 has the last entry, and node 3 is far behind. So the first two nodes decide whether that entry counts."""
    own_network()
    manifest = unpack(sample, env.dir)[variant]
    with SampleCluster(env.dir) as cluster:
        check_offline(cluster.ctl, *map(cluster.data, cluster.ids))
        cluster.start(1 if variant == "with node 1" else 2, 3)
        cluster.wait_ready()
        compare(cluster.describe(), manifest, "two nodes")
        cluster.start()
        cluster.wait_ready()
        cluster.wait_agreed()
        equal({id: kind for id, (kind, _) in cluster.members().items()}, dict.fromkeys((1, 2, 3), "voter"), "members")
        change_files(cluster.mounts["sample"].path, manifest)
        changed = cluster.describe()
        cluster.wait_agreed()
        cluster.mounts.pop("sample").stop()
        cluster.kill(*cluster.ids)
        for id in cluster.ids:
            cluster.ctl("check", cluster.data(id))
        cluster.start()
        cluster.wait_ready()
        compare(cluster.describe(), changed, "after the next kill -9")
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
        compare(cluster.describe(), manifest, "the restored backup")
        change_files(cluster.mounts["sample"].path, manifest)
    cluster.ctl("check", cluster.data(1))


def open_embedded(env, sample):
    own_network()
    manifest, store = unpack(sample, env.dir), Embedded(env.dir)
    check_offline(store.output, store.node_data)
    mount = store.mount()
    compare(describe(mount.path, store.output), manifest, "the embedded store")
    change_files(mount.path, manifest)
    changed = describe(mount.path, store.output)
    mount.kill()
    store.output("check", store.node_data)
    mount.start()
    compare(describe(mount.path, store.output), changed, "after the next kill -9")
    mount.stop()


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
    own_network()
    manifest = unpack("908e144/saved", env.dir)
    with SampleCluster(env.dir, 1) as cluster:
        mount = cluster.mount("saver", f"acl,read=available,patience=0.1,saved={env.dir}/saved")
        compare({"tree": describe_tree(mount.path)}, manifest, "the saved copy without a node")
        check(is_stale(mount.path), "the saved copy is not marked as stale")
        cluster.start()
        wait_normal(mount)
        change_files(mount.path, manifest)
        changed = {"tree": describe_tree(mount.path)}
        wait_saved(cluster, mount)
        mount.stop()
        cluster.stop()
        mount.start()
        compare({"tree": describe_tree(mount.path)}, changed, "the saved copy after changes")


@limit(120)
def test_908e144_hosts_of_raftctl_init(env):
    """The certificates of the hosts have expired, so the hosts must also get new ones."""
    own_network()
    own_home(env.dir)
    manifest = unpack("908e144/init", env.dir)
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
    for host in (a, web):
        compare(describe(host.mount, a.ctl), manifest["state"], f"the mount of host {host.name}")
    equal(a.members(), dict.fromkeys((1, 2, 3), "voter"), "members")
    change_files(web.mount, manifest["state"])

    def digests():
        nodes = json.loads(b.ctl("status", "--json"))["nodes"]
        return len({n["applied"] for n in nodes}) == 1 and [n["digest"] for n in nodes]
    found = wait_for(digests, 15, "all nodes to have applied the same entries")
    equal(found, found[:1] * 3, "digests")
    for host in reversed(hosts):
        host.kill()
    for host in (a, b, c):
        host.ctl("check", host.data / "nodes" / str(host.id))
