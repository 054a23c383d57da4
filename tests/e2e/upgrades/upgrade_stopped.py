"""Data that one release has written and the other opens. `make test-upgrade` runs this file.

The last release with a pin stands in for the releases before it."""

import os

from etcd_api import ApiCluster, prefix
from harness import Cluster, check, equal, limit, program, run, text_of, wait_for
from load import Load
from releases import LAST_PROTOCOL, LAST_RELEASE, programs_of, release
from sample_files import MIB, create_files
from samples import Embedded, compare, describe, own_network, remove_pin
from upgrading import (TODAY, featured_cluster, features, output_of, pin, protocols, replace_node, same_features, same_trees,
                       wait_newest_protocol)

KEYS = 20000


@limit(300)
def test_old_nodes_read_all_that_pinned_new_ones_have_stored(env):
    cluster, mount = featured_cluster(env, f"protocol_version_max = {LAST_PROTOCOL}\n")
    with cluster:
        old = programs_of(LAST_RELEASE)
        for id in cluster.ids:
            replace_node(cluster, id)
        new = cluster.mount("new", "acl")
        features(cluster, new, TODAY, 1).create("flushed", destroy=True)
        for id in cluster.ids:  # so the old programs must read stores that the new ones have written
            replace_node(cluster, id)
        features(cluster, new, TODAY, 1).create("logged")
        equal(protocols(cluster), {LAST_PROTOCOL}, "protocol versions of the new nodes")
        shown = features(cluster, mount, old, 1).describe()
        cluster.ctl("backup", env.dir / "backup", "--with-history")
        output_of(cluster, old)("check", env.dir / "backup")
        for id in cluster.ids:
            replace_node(cluster, id, old, kill=id != 1)
        same_features(features(cluster, mount, old, 1), shown, "what the old nodes show")
        for name in ("before", "flushed", "logged"):
            features(cluster, new, TODAY, 2).use(name, LAST_RELEASE)
        same_trees(mount, new)
        cluster.wait_agreed()


@limit(120)
def test_an_embedded_store_is_upgraded(env):
    own_network()
    store = Embedded(env.dir)
    with release(LAST_RELEASE):
        mount = store.mount()
        create_files(mount / "files", store.output)
        shown = describe(mount.path, store.output)
        mount.stop()
    mount.start()
    compare(describe(mount.path, store.output), shown, "the upgraded store")
    create_files(mount / "more", store.output)
    shown = describe(mount.path, store.output)
    mount.stop()
    with release(LAST_RELEASE):  # the old program must refuse the new data, and leave it alone
        done = run([program("raftfs"), mount.path, "-f"], env.dir, env=store.env, cwd=env.dir)
    check(done.returncode > 0, f"exit code {done.returncode} of the old raftfs: {text_of(done)}")
    mount.start()
    compare(describe(mount.path, store.output), shown, "the store after a start of the old raftfs")
    mount.stop()


@limit(300)
def test_nodes_with_the_first_protocol_are_killed_under_load_and_upgraded(env):
    with release(LAST_RELEASE):
        cluster = Cluster(env.dir / "cluster", start=False)
        pin(cluster.toml, 1)
        cluster.start()
        cluster.wait_ready()
        ctl, mount = output_of(cluster, programs_of(LAST_RELEASE)), cluster.mount("old", "acl")
        (mount / "flushed").write_bytes(os.urandom(70 * MIB))  # more than a node keeps without a flush
        (mount / "logged").write_text("only the logs have this")
        ctl("quota", "set", "/", "--inodes", 100_000)
        (mount / "load").mkdir()
        shown = describe(mount.path, ctl)
        load = Load(env.dir, [mount / "load"], 3)
        load.start()
        wait_for(lambda: load.done() > 300, 30, "operations")
        cluster.kill(*cluster.ids)
        load.words[0] = 1
        cluster.mounts.pop("old").kill()
        load.stop()

    with cluster:
        remove_pin(cluster.toml)
        for id in cluster.ids:
            cluster.ctl("check", cluster.data(id), seconds=60)
        cluster.start()
        cluster.wait_ready(60)
        mount = cluster.mount("new", "acl")
        load.verify(mount / "load")
        for name in ("w0", "w1", "w2", "appended"):
            cluster.ctl("delete", "--recursive", f"load/{name}")
        found = describe(mount.path, output_of(cluster))
        compare({**found, "tree": {**found["tree"], "/load": shown["tree"]["/load"]}}, shown, "the upgraded cluster")
        cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())


def key_of(number):
    return b"filer/d%04d\0f%d" % (number // 10, number)


@limit(120)
def test_the_table_of_keys_of_an_upgraded_cluster_is_sorted_while_its_leader_dies(env):
    # Each step searches the whole table unless that is sorted, and together they exceed the limit of a change.
    many_ranges = [{"request_range": {**prefix(b"filer/d%04d\0" % i), "count_only": True}} for i in range(100)]
    change = {"success": [{"request_put": {"key": b"mark"}}, *many_ranges]}
    with release(LAST_RELEASE):
        cluster = ApiCluster(env.dir / "cluster", 3, "", start=False)
        pin(cluster.toml, 3)  # the version of 0.2.0
        cluster.start()
        cluster.wait_ready()
        etcd = cluster.api(cluster.wait_leader())
        for first in range(0, KEYS, 125):
            etcd.call("kv/txn", success=[{"request_put": {"key": key_of(i)}} for i in range(first, first + 125)])
        status, answer = etcd.send("kv/txn", change)[:2]
        check(status != 200 and answer["code"] == 8, f"the change before the upgrade: {status} {answer}")
        cluster.stop(*cluster.ids)

    with cluster:
        remove_pin(cluster.toml)
        cluster.start()
        first = cluster.wait_leader(seconds=20)
        wait_for(lambda: cluster.status()[first]["protocol_version"] >= LAST_PROTOCOL, 20, "the new protocol version")
        cluster.kill(first)
        etcd = cluster.api(cluster.wait_leader(cluster.running(), seconds=20))
        equal(etcd.call("kv/deleterange", **prefix(b"filer/d0001\0"))["deleted"], "10", "deleted keys")
        counts = [int(r["response_range"].get("count", 0)) for r in etcd.call("kv/txn", **change)["responses"][1:]]
        equal(counts, [10, 0] + [10] * 98, "the counts after the upgrade")
        cluster.start(first)
        cluster.wait_agreed()
        cluster.stop(*cluster.ids)
        for id in cluster.ids:
            cluster.ctl("check", cluster.data(id))
