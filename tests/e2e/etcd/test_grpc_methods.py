"""The services KV and Lease over gRPC: their fields, errors and rights, and what they answer without a leader."""

import os

from etcd_api import api_address, api_cluster, prefix
from etcd_grpc import Grpc, GrpcError, field
from harness import check, equal, limit, wait_for
from managed import ManagedCluster

REQUEST_BYTES_MAX = 1572864
DENIED = "PERMISSION_DENIED", "etcdserver: permission denied"
NO_LEADER = "UNAVAILABLE", "etcdserver: no leader"


def end_of(stream):
    """(code, text) of the error with which a stream ends."""
    try:
        return stream.receive()
    except GrpcError as error:
        return error.code, error.text


def without_header(answer):
    return {name: value for name, value in answer.items() if name != "header"}


def check_keys(etcd, api):
    first = etcd.put(b"/k/a", b"1")
    answer = etcd.call("KV/Put", key=b"/k/a", value=b"2", prev_kv=True)
    equal(answer["prev_kv"], {"key": b"/k/a", "create_revision": first, "mod_revision": first, "version": 1, "value": b"1"}, "prev_kv")
    api.put(b"/k/b", b"json")
    equal(etcd.get(**prefix(b"/k/"), serializable=True), [(b"/k/a", b"2"), (b"/k/b", b"json")], "the keys of both protocols")
    equal(api.get(key=b"/k/a"), [(b"/k/a", b"2")], "a key from gRPC in JSON")
    answer = etcd.call("KV/Range", **prefix(b"/k/"), limit=1, sort_order="DESCEND", keys_only=True)
    equal(([kv["key"] for kv in answer["kvs"]], answer["more"], answer["count"]), ([b"/k/b"], True, 2), "a page")

    answer = etcd.call("KV/Txn", compare=[{"target": "VERSION", "result": "GREATER", "version": -1, **prefix(b"/k/")},
                                          {"target": "VALUE", "key": b"/k/a", "value": b"2"}],
                       success=[{"request_txn": {"success": [{"request_delete_range": {"key": b"/k/b", "prev_kv": True}}]}},
                                {"request_put": {"key": b"/k/c"}}])
    deleted = answer["responses"][0]["response_txn"]["responses"][0]["response_delete_range"]
    equal((answer["succeeded"], deleted["deleted"], deleted["prev_kvs"][0]["value"], answer["responses"][1]),
          (True, 1, b"json", {"response_put": {"header": {"revision": answer["header"]["revision"]}}}), "a nested transaction")
    equal(etcd.call("KV/DeleteRange", **prefix(b"/k/"))["deleted"], 2, "deleted")


def check_old_revisions_in_transactions(etcd):
    old = etcd.put(b"/past", b"old")
    etcd.put(b"/past", b"new")
    read, put = {"request_range": {"key": b"/past", "revision": old}}, {"request_put": {"key": b"/past", "value": b"wrong"}}
    delete = {"request_delete_range": {"key": b"/past"}}
    for value, branches in ((b"new", {"success": [read], "failure": [put]}),
                            (b"other", {"success": [{"request_txn": {"success": [delete]}}], "failure": [read]})):
        answer = etcd.call("KV/Txn", compare=[{"target": "VALUE", "key": b"/past", "value": value}], **branches)
        equal((answer.get("succeeded", False), [r["response_range"]["kvs"][0]["value"] for r in answer["responses"]]),
              (value == b"new", [b"old"]), "a read of an old revision, with a change in the other branch")
    equal(etcd.error("KV/Txn", success=[put, read]), ("OUT_OF_RANGE", "etcdserver: mvcc: required revision has been compacted"),
          "a read of an old revision, with a change in the same branch")
    equal(etcd.get(key=b"/past"), [(b"/past", b"new")], "the key")
    etcd.call("KV/Txn", success=[delete], failure=[read])
    equal(etcd.get(key=b"/past"), [], "the key after a delete, with a read of an old revision in the other branch")


def check_large_values(etcd):
    large = os.urandom(REQUEST_BYTES_MAX - 32)
    etcd.put(b"big", large)
    answer = etcd.call("KV/Txn", success=[{"request_range": {"key": b"big"}}] * 2)
    check([r["response_range"]["kvs"][0]["value"] for r in answer["responses"]] == [large] * 2, "the large value has changed")
    equal(etcd.error("KV/Put", key=b"big", value=bytes(REQUEST_BYTES_MAX)), ("INVALID_ARGUMENT", "etcdserver: request is too large"),
          "the error of a value that is too large")


def check_errors(etcd):
    put = {"request_put": {"key": b"a"}}
    for method, request, code, text in [
        ("KV/Put", {}, "INVALID_ARGUMENT", "key is not provided"),
        ("KV/Put", {"key": b"none", "ignore_value": True}, "INVALID_ARGUMENT", "key not found"),
        ("KV/Put", {"key": b"a", "lease": 99}, "NOT_FOUND", "requested lease not found"),
        ("KV/Range", {"key": b"a", "revision": 1 << 40}, "OUT_OF_RANGE", "mvcc: required revision is a future revision"),
        ("KV/Txn", {"success": [put, put]}, "INVALID_ARGUMENT", "duplicate key given in txn request"),
        ("KV/Txn", {"failure": [put] * 129}, "INVALID_ARGUMENT", "too many operations in txn request"),
        ("Lease/LeaseGrant", {"TTL": 1 << 40}, "OUT_OF_RANGE", "too large lease TTL"),
        ("Lease/LeaseRevoke", {"ID": 99}, "NOT_FOUND", "requested lease not found"),
    ]:
        equal(etcd.error(method, **request), (code, f"etcdserver: {text}"), f"the error of {method}")
    equal(etcd.error("KV/Put", field(1, b"key")[:-1]), ("INTERNAL", "raftfs: the request is not valid protobuf"), "a cut request")
    for method, advice in (("Nothing", "raftfs serves the methods of etcd 3.5"),
                           ("RangeStream", "use Range, with a limit for a large range")):
        equal(etcd.error(f"KV/{method}"), ("UNIMPLEMENTED", f"raftfs: this method is not implemented; {advice}"), f"the error of {method}")
    etcd.call("KV/Txn", success=[put, {"request_put": {"key": b"/a"}}])  # these are two keys


def check_leases(etcd):
    equal(without_header(etcd.call("Lease/LeaseGrant", ID=-5, TTL=600)), {"ID": -5, "TTL": 600}, "a lease with a negative ID")
    equal(etcd.error("Lease/LeaseGrant", ID=-5, TTL=1), ("FAILED_PRECONDITION", "etcdserver: lease already exists"), "the same ID")
    etcd.put(b"/owned", lease=-5)
    answer = etcd.call("Lease/LeaseTimeToLive", ID=-5, keys=True)
    equal((answer["grantedTTL"], answer["keys"]), (600, [b"/owned"]), "the lease's TTL and keys")
    equal(etcd.call("Lease/LeaseLeases")["leases"], [{"ID": -5}], "the leases")

    stream = etcd.stream("Lease/LeaseKeepAlive")
    stream.send(ID=-5)
    equal(without_header(stream.receive()), {"ID": -5, "TTL": 600}, "an answer while the stream is open")
    etcd.call("Lease/LeaseRevoke", ID=-5)
    equal((etcd.get(key=b"/owned"), etcd.call("Lease/LeaseTimeToLive", ID=-5)["TTL"]), ([], -1), "the key and TTL of a revoked lease")
    for lease in range(-5, -55, -1):
        stream.send(ID=lease)
    stream.close_send()
    equal(list(map(without_header, iter(stream.receive, None))), [{"ID": lease} for lease in range(-5, -55, -1)], "all answers, in order")

    stream = etcd.stream("Lease/LeaseKeepAlive")
    stream.send_bytes(b"\x08")
    equal(end_of(stream)[0], "INTERNAL", "the end of a stream after a bad message")


def check_without_leader(cluster, survivor, etcd, impatient):
    lease = etcd.call("Lease/LeaseGrant", TTL=600)["ID"]
    streams = [client.stream("Lease/LeaseKeepAlive") for client in (impatient, etcd)]
    for stream in streams:
        stream.send(ID=lease)
        stream.receive()
    others = [id for id in cluster.ids if id != survivor]
    for id in others:
        cluster.kill(id)
    equal(end_of(streams[0]), NO_LEADER, "the end of a stream that needs a leader")
    equal(impatient.error("KV/Put", key=b"refused"), NO_LEADER, "a put that needs a leader")
    equal(etcd.error("KV/Put", key=b"late", timeout=0.1)[0], "DEADLINE_EXCEEDED", "a put with a deadline")
    equal(etcd.get(key=b"a", serializable=True), [(b"a", b"")], "a serializable read")

    cluster.start(others[0])
    wait_for(lambda: "leader" in etcd.call("Maintenance/Status"), 20, "a leader")
    streams[1].send(ID=lease)
    equal(streams[1].receive()["TTL"], 600, "the TTL on a stream that has waited")
    equal(etcd.get(key=b"refused") + etcd.get(key=b"late"), [], "the keys of the failed puts")


@limit(90)
def test_keys_and_leases_through_a_follower(env):
    with api_cluster(env) as cluster:
        follower = cluster.follower()
        address = f"127.0.0.1:{cluster.api_ports[follower]}"
        with Grpc(address) as etcd, Grpc(address, needs_leader=True) as impatient:
            check_keys(etcd, cluster.api(follower))
            check_large_values(etcd)
            check_errors(etcd)
            check_leases(etcd)
            check_without_leader(cluster, follower, etcd, impatient)


def test_a_transaction_reads_an_old_revision_unless_the_same_branch_changes_keys(env):
    with api_cluster(env, 1) as cluster, Grpc(f"127.0.0.1:{cluster.api_ports[1]}") as etcd:
        check_old_revisions_in_transactions(etcd)


def test_leases_are_listed_by_their_expiry(env):
    with api_cluster(env, 1) as cluster, Grpc(f"127.0.0.1:{cluster.api_ports[1]}") as etcd:
        def listed():
            return [lease["ID"] for lease in etcd.call("Lease/LeaseLeases")["leases"]]

        for id, ttl in (1, 9000), (4, 600), (3, 600), (2, 300):
            etcd.call("Lease/LeaseGrant", ID=id, TTL=ttl)
        equal(listed(), [2, 4, 3, 1], "the leases")
        wait_for(lambda: cluster.api(1).call("lease/keepalive", ID=4) and listed() == [2, 3, 4, 1], 10, "a renewed lease to move back")


def test_status_has_a_quota_and_a_storage_version(env):
    with api_cluster(env, 1) as cluster, Grpc(f"127.0.0.1:{cluster.api_ports[1]}") as etcd:
        disk = os.statvfs(env.dir)
        for status in etcd.call("Maintenance/Status"), cluster.api(1).call("maintenance/status"):
            equal(status.get("storageVersion"), "3.5.0", "the storage version")
            check(0 < int(status["dbSizeQuota"]) - int(status["dbSize"]) < disk.f_blocks * disk.f_frsize, f"the quota in {status}")


def check_rights(app, viewer, admin):
    foreign = admin.call("Lease/LeaseGrant", TTL=600)["ID"]
    for key in b"/secret/pw", b"secret/pw", b"/secret/pw/", b"//secret/pw", b"/secret/\0":
        admin.put(key, b"secret")
        equal(app.error("KV/Range", key=key), DENIED, f"a read of {key}")
        equal(app.error("KV/Put", key=key + b"x"), DENIED, f"a put beside {key}")
        equal(app.error("KV/DeleteRange", key=key), DENIED, f"a delete of {key}")
        equal(app.error("KV/Txn", compare=[{"key": key, "target": "VALUE", "value": b"secret"}]), DENIED, f"a comparison with {key}")
    app.put(b"/app/a", b"open")
    equal(viewer.get(key=b"/app/", range_end=b"\0"), [(b"/app/a", b"open")], "a range that includes closed keys")
    equal(viewer.error("KV/Put", key=b"/app/a"), DENIED, "a put of a reader")
    equal(app.error("Lease/LeaseRevoke", ID=foreign), DENIED, "a revocation of another's lease")
    stream = app.stream("Lease/LeaseKeepAlive")
    stream.send(ID=foreign)
    equal(end_of(stream), DENIED, "a renewal of another's lease")


@limit(90)
def test_rights_and_authors_are_those_of_the_certificate(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        [host] = cluster.grow("a")
        host.ctl("cert", "create", "app1", "--group", "app", "--out", env.dir / "app")
        host.ctl("cert", "create", "viewer1", "--group", "app", "--role", "reader", "--out", env.dir / "viewer")
        address = "%s:%d" % api_address(host)
        with Grpc(address, env.dir / "app") as app, Grpc(address, env.dir / "viewer") as viewer, Grpc(address, host.tls) as admin:
            host.ctl("access", "grant", "app", "write", "app")
            host.ctl("access", "revoke", "everyone", "/")
            check_rights(app, viewer, admin)
            check("app1" in host.ctl("log", "app/a"), "the history does not name the client")
            host.wait_said("client app1 of .*: the certificate lacks the right 'read' for the key '/secret/pw'", 5)
