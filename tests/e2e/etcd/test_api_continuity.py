"""What clients of etcd's API keep when nodes restart: their watches, and their own changes."""

from etcd_api import api_cluster, prefix
from etcd_calls import connect
from etcd_watches import Watches, summary
from harness import check, equal, limit, wait_for


def write_other_keys(api):
    for i in range(24):
        api.put(b"/other/%d" % i, bytes(1 << 20))


def check_resumed_watches(cluster, id, start):
    with connect(cluster, id) as etcd:
        w = Watches(etcd)
        for missed in {"key": b"/changed"}, {"key": b"/deleted"}, prefix(b"/brief/"):
            watch = w.create(**missed, start_revision=start)
            message = w.next()
            check(message.get("watch_id", 0) == watch and "compact_revision" in message, f"node {id} hides events of {missed}: {message}")
        w.create(key=b"/quiet/a", start_revision=start)
        w.create(**prefix(b"/quiet/"), start_revision=start)
        w.create(key=b"/never", start_revision=start)
        equal(w.until_progress(), {}, f"the messages of quiet watches on node {id}")
        own = w.create(key=b"/own", start_revision=start)
        equal([e["kv"]["value"] for e in w.until_progress()[own]], [b"value"], "the put at the start of a watch")


@limit(120)
def test_a_watch_ends_only_if_it_has_missed_an_event(env):
    with api_cluster(env, 3, "\n[log]\nkeep_bytes = 1048576\nkeep_entries = 10\n") as cluster:
        cluster.stop(3)
        api = cluster.api(1)
        for key in b"/quiet/a", b"/changed", b"/deleted":
            api.put(key)
        start = api.put(b"/own", b"value")
        api.put(b"/changed")
        api.put(b"/brief/a")
        for key in b"/deleted", b"/brief/a":
            api.call("kv/deleterange", key=key)
        wait_for(lambda: write_other_keys(api) or all(cluster.status()[id]["log_first"] > start + 10 for id in (1, 2)),
                 60, "the logs to be compacted")
        cluster.start(3)
        cluster.wait_agreed()
        check_resumed_watches(cluster, 3, start)  # it has received a snapshot
        for id, end in (1, cluster.stop), (2, cluster.kill):
            end(id)
            cluster.start(id)
            cluster.wait_ready()
            check_resumed_watches(cluster, id, start)


def test_progress_is_never_below_the_start_of_a_watch(env):
    with api_cluster(env, 1) as cluster, connect(cluster, 1) as etcd:
        w = Watches(etcd)
        now = etcd.put(b"k")
        w.create(key=b"k", start_revision=now + 5, progress_notify=True)
        present = w.create(key=b"other", progress_notify=True)
        equal(w.ask(progress_request={}), {"watch_id": present}, "the answer to a progress request")
        equal(w.next(), {"watch_id": present}, "the periodic progress")
        revisions = [etcd.put(b"k") for _ in range(6)]
        equal(len(summary(w.until_progress()[0])), sum(r >= now + 5 for r in revisions), "the events since the start")


@limit(90)
def test_a_serializable_read_during_an_election_has_the_changes_of_its_node(env):
    with api_cluster(env) as cluster:
        for change in "put", "delete", "revoke":
            leader = cluster.wait_leader()
            api = cluster.api(leader % 3 + 1)
            lease = api.call("lease/grant", TTL=600)["ID"]
            api.put(b"k", b"old", lease=lease)
            api.get(key=b"k")
            path, request = {"put": ("kv/put", {"key": b"k", "value": b"new"}), "delete": ("kv/deleterange", {"key": b"k"}),
                             "revoke": ("lease/revoke", {"ID": lease})}[change]
            api.call(path, **request)
            cluster.kill(leader)
            equal(api.get(key=b"k", serializable=True), [(b"k", b"new")] if change == "put" else [], f"the key after a {change}")
            cluster.start(leader)
            cluster.wait_ready()


def stop_others_before_the_follower_applies_a_put(cluster, id, etcd):
    """Returns whether the others have stopped before the follower learned that the put is committed."""
    leader = cluster.wait_leader()
    etcd.put(b"k", b"old")
    etcd.get(key=b"k")
    revision = etcd.put(b"k", b"new")
    for other in sorted(set(cluster.ids) - {id}, key=lambda other: other != leader):
        cluster.pause(other)
    if etcd.call("KV/Range", key=b"k", serializable=True)["header"]["revision"] < revision:
        return True
    for other in cluster.ids:
        cluster.resume(other)
    return False


@limit(90)
def test_a_node_that_loses_its_majority_just_after_a_put_answers_from_its_own_copy(env):
    with api_cluster(env) as cluster, connect(cluster, id := cluster.follower()) as etcd:
        w = Watches(etcd)
        w.create(key=b"other")
        wait_for(lambda: stop_others_before_the_follower_applies_a_put(cluster, id, etcd), 60, "the follower to miss a put")
        equal(etcd.get(key=b"k", serializable=True), [(b"k", b"old")], "a serializable read")
        for method in "Maintenance/Status", "Maintenance/Alarm", "Maintenance/HashKV", "Cluster/MemberList":
            etcd.call(method)
        equal(w.until_progress(), {}, "the messages before the answer to a progress request")
        for other in cluster.ids:
            cluster.resume(other)
        wait_for(lambda: etcd.get(key=b"k", serializable=True) == [(b"k", b"new")], 30, "the follower to catch up")
