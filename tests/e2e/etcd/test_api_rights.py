"""etcd's API obeys the rights of the client's certificate, also on the side paths where etcd had holes.

The certificate `app` may write app/, except app/private/, and may read conf/ and zoo/. Everything else is closed. Names and
values in closed directories contain MARKER."""

import base64
import os

from etcd_api import Api, api_address, pair, prefix, revision, tls_of
from etcd_rights import DENIED, MARKER, Limited, detail_of, keys_of
from harness import check, equal, limit
from managed import ManagedCluster

CLOSED = [b"secret/pw", b"secret/" + MARKER, b"app/private/pw", b"app/private/" + MARKER, b"top" + MARKER]
OPEN = [b"app/a", b"app/z", b"conf/c", b"zoo/z"]
FROM_APP = {"key": b"app/", "range_end": b"\0"}
FOREIGN_LEASE = "the lease does not belong to this certificate"


def lacks(right, key):
    return f"the certificate lacks the right '{right}' for the key '{key.decode()}'"


def lacks_range(right, key):
    return f"the certificate lacks the right '{right}' for all or part of the range that begins at '{key.decode()}'"


def put_all(api, keys, value=b""):
    for first in range(0, len(keys), 128):
        api.call("kv/txn", success=[{"request_put": {"key": key, "value": value}} for key in keys[first:first + 128]])


def check_denied(message, key):
    equal((message.get("canceled"), message.get("cancel_reason"), detail_of(message)),
          (True, f"rpc error: code = PermissionDenied desc = {DENIED}", lacks("read", key)), f"the end of a watch of {key}")


# ---- checks for each node ----

def check_open_cluster(app, other):
    """`app` has the access of everyone."""
    lease = other.call("lease/grant", TTL=600)["ID"]
    app.put(b"shared", lease=lease)
    equal(app.call("lease/keepalive", ID=lease)["result"]["TTL"], "600", "TTL of another's lease")
    equal(app.call("lease/timetolive", ID=lease, keys=True)["keys"], [base64.b64encode(b"shared").decode()], "keys of another's lease")
    equal(app.call("lease/leases")["leases"], [{"ID": lease}], "the leases")
    app.call("lease/revoke", ID=lease)
    equal(app.get(key=b"\0", range_end=b"\0"), [], "the keys after the revocation")


def check_ranges(app):
    for serializable in False, True:  # after the first round, the node knows the present rights
        for key in b"secret/pw", b"/secret/pw", b"//secret//pw", b"secret/missing", b"app/private/pw", b"app//private/pw", "grün".encode():
            app.refuses(lacks("read", key), "kv/range", key=key, serializable=serializable)
        for key in b"/", b"secret/", b"app/private/":
            app.refuses(lacks("read", key), "kv/range", **prefix(key), count_only=True, serializable=serializable)
        app.refuses(lacks("read", rb"\x00"), "kv/range", key=b"\0", range_end=b"\0", serializable=serializable)
        for more in {}, {"keys_only": True}, {"sort_target": "VALUE"}, {"sort_target": "MOD", "sort_order": "DESCEND"}, {"limit": 4}:
            answer = app.call("kv/range", **FROM_APP, **more, serializable=serializable)
            equal((sorted(keys_of(answer["kvs"])), answer["count"], answer.get("more")), (OPEN, "4", None), f"an open range with {more}")
        equal(app.call("kv/range", **prefix(b"/app/"), count_only=True, serializable=serializable)["count"], "2", "count_only")
    for key in b"app/../secret/pw", b"app/link/pw", b"app/./private/pw":
        equal(app.get(key=key) + app.get(**prefix(key[:-2])), [], f"the keys at {key}")
    equal(app.get(key=b"//app/", range_end=b"\0"), [(b"/" + key, b"open") for key in OPEN], "a range from a doubled slash")
    app.refuses(lacks("read", b"x" * 200 + b"..."), "kv/range", key=b"x" * 100000)
    for path in "maintenance/status", "cluster/member/list":
        app.call(path)
    equal(app.send("/health", verb="GET"), (200, {"health": "true"}), "health")


def check_changes(app):
    for key in b"secret/pw", b"/app/private/pw", b"conf/c", b"new":
        for more in {}, {"prev_kv": True}, {"ignore_value": True, "prev_kv": True}:
            app.refuses(lacks("write", key), "kv/put", key=key, **more)
        app.refuses(lacks("write", key), "kv/deleterange", key=key, prev_kv=True)
    for bounds in prefix(b"app/"), prefix(b"/app/p"), FROM_APP, {"key": b"app/z", "range_end": b"conf/d"}, prefix(b"/"):
        app.refuses(lacks_range("write", bounds["key"]), "kv/deleterange", **bounds, prev_kv=True)
    for key in b"app/link/pw", b"app/../secret/pw":  # new keys: they must not lead to secret/pw
        equal(app.call("kv/put", key=key, value=b"own", prev_kv=True).get("prev_kv"), None, f"the earlier value of {key}")
        equal(list(map(pair, app.call("kv/deleterange", key=key, prev_kv=True)["prev_kvs"])), [(key, b"own")], f"the deleted {key}")
    app.refuses(lacks("write", b"app"), "kv/put", key=b"app", prev_kv=True)
    app.put(b"/app/new/key", b"1")
    equal(pair(app.call("kv/put", key=b"app/new/key", prev_kv=True)["prev_kv"]), (b"app/new/key", b"1"), "prev_kv")
    equal(app.call("kv/deleterange", key=b"app/b", range_end=b"app/p")["deleted"], "1", "keys deleted beside a closed directory")


def check_transactions(app):
    allowed = {"request_put": {"key": b"app/a", "value": b"changed"}}
    for why, step in [(lacks("read", b"secret/pw"), {"request_range": {"key": b"secret/pw"}}),
                      (lacks("write", b"secret/pw"), {"request_put": {"key": b"secret/pw", "prev_kv": True}}),
                      (lacks_range("write", b"conf/"), {"request_delete_range": prefix(b"conf/")}),
                      (lacks("read", b"secret/pw"), {"request_txn": {"compare": [{"key": b"secret/pw", "target": "VALUE"}]}}),
                      (lacks_range("read", b"app/"), {"request_txn": {"compare": [{**prefix(b"app/"), "result": "GREATER"}]}})]:
        nested = {"request_txn": {"success": [{"request_txn": {"failure": [step]}}]}}
        for txn in {"success": [step]}, {"success": [allowed, nested]}, {"success": [allowed], "failure": [step]}:
            app.refuses(why, "kv/txn", **txn)
    answer = app.call("kv/txn", compare=[{"key": b"conf/c", "target": "VALUE", "value": b"open"}],
                      success=[{"request_delete_range": {"key": b"app/none"}},
                               {"request_txn": {"success": [{"request_range": FROM_APP}]}}])
    equal(keys_of(answer["responses"][1]["response_txn"]["responses"][0]["response_range"]["kvs"]), OPEN, "a range in a change")


def check_leases(app, admin):
    own, foreign = (api.call("lease/grant", TTL=600)["ID"] for api in (app, admin))
    admin.put(b"secret/foreign" + MARKER, lease=foreign)
    admin.put(b"secret/own" + MARKER, lease=own)
    app.put(b"app/leased", lease=own)
    app.refuses(FOREIGN_LEASE, "kv/put", key=b"app/a", lease=foreign)
    app.refuses(FOREIGN_LEASE, "kv/txn", failure=[{"request_txn": {"success": [{"request_put": {"key": b"app/a", "lease": foreign}}]}}])
    app.refuses(lacks("write", b"secret/pw"), "kv/put", key=b"secret/pw", lease=own, ignore_value=True)
    for path in "lease/keepalive", "lease/revoke", "kv/lease/revoke", "lease/timetolive", "kv/lease/timetolive":
        app.refuses(FOREIGN_LEASE, path, ID=foreign, keys=True)
    equal(app.call("lease/leases")["leases"], [{"ID": own}], "the leases of a limited certificate")
    equal(list(map(base64.b64decode, app.call("lease/timetolive", ID=own, keys=True)["keys"])), [b"app/leased"], "the keys of a lease")
    equal(app.call("lease/keepalive", ID=own)["result"]["TTL"], "600", "TTL of the own lease")
    app.call("lease/revoke", ID=own)
    admin.call("lease/revoke", ID=foreign)


def check_watches(app, admin, start):
    for bounds in {"key": b"secret/pw"}, prefix(b"//secret/"), prefix(b"/"), prefix(b"app/private/"), {"key": b"b", "range_end": b"\0"}:
        stream = app.stream({"create_request": {**bounds, "start_revision": start}})
        first = stream.next()
        check_denied(first, bounds["key"])
        equal((first["created"], first["watch_id"], stream.next()), (True, "-1", None), "a refused watch")
    past, live = app.watch(**FROM_APP, prev_kv=True, start_revision=start), app.watch(**FROM_APP, prev_kv=True)
    equal(keys_of(past.events(len(OPEN)))[:len(OPEN)], OPEN, "the first events of the past")
    put_all(admin, CLOSED + [b"conf/c"], b"open")
    put_all(admin, CLOSED, MARKER)
    admin.put(b"secret/gone", MARKER)
    admin.call("kv/deleterange", key=b"secret/gone")
    last = admin.put(b"zoo/z", b"open")
    equal(keys_of(live.events(2)), [b"conf/c", b"zoo/z"], "the events of an open range")
    while int(past.events(1)[-1]["kv"]["mod_revision"]) < last:
        pass


# ---- checks for all nodes at once ----

def check_large_changes(apps, admin, host):
    """A background job reads large ranges. Large changes leave gaps in the history."""
    many = sorted(b"zoo/many/%d" % i for i in range(4000))
    put_all(admin, many)
    watches = [app.watch(**FROM_APP, prev_kv=True) for app in apps]
    put_all(admin, [b"secret/many/%s%d" % (MARKER, i) for i in range(4200)])
    for app in apps:
        equal([key for key, _ in app.get(**FROM_APP)], sorted(OPEN + many), "a large range")
    os.rename(host / "secret/many", host / "secret/moved")
    (host / "secret/large").write_bytes(MARKER * 300000)
    for i in range(17):
        os.link(host / "secret/pw", host / f"secret/link{i}")
    admin.put(b"secret/pw", MARKER)
    admin.put(b"zoo/z")
    for watch in watches:
        equal(keys_of(watch.next().get("events", [])), [b"zoo/z"], "the message after gaps in a closed directory")


def check_readable_gaps(apps, viewer, admin, host):
    for i in range(17):
        os.link(host / "app/a", host / f"app/link{i}")
    watches = [app.watch(**prefix(b"app/")) for app in apps]
    gap = admin.put(b"app/a")
    check(revision(viewer.call("kv/range", key=b"app/a")) > gap, "a reader's range has a revision at which no watch can start")
    for watch in watches:
        check("compact_revision" in watch.next(), "a gap in a readable directory did not cancel the watch")

    gap = revision(admin.call("kv/range", key=b"x")) + 1
    os.rename(host / "secret/moved", host / "secret/many")
    host.ctl("access", "grant", "app", "read", "secret/many/public")
    for app in apps:
        watch = app.watch(**prefix(b"secret/many/public/"), start_revision=gap)
        check("compact_revision" in watch.next(), "a gap above a younger zone did not cancel the watch")


def check_revocation(apps, admin, host):
    requests = [{"create_request": {**prefix(b"conf/"), "watch_id": 7}}, {"create_request": {**FROM_APP, "watch_id": 8}}]
    streams, singles = [app.stream(requests) for app in apps], [app.watch(key=b"conf/c") for app in apps]
    host.ctl("access", "revoke", "app", "conf")
    for single in singles:
        check_denied(single.next(), b"conf/c")
        equal(single.next(), None, "the message after the last watch of a stream")
    admin.put(b"conf/c", MARKER)
    admin.put(b"zoo/z")
    for app, stream in zip(apps, streams):
        messages = [stream.next() for _ in range(4)]
        equal([m["watch_id"] for m in messages], ["7", "8", "7", "8"], "the watches of the messages")
        check_denied(messages[2], b"conf/")
        equal(keys_of(messages[3]["events"]), [b"zoo/z"], "the events after a revocation")
        app.refuses(lacks("read", b"conf/c"), "kv/range", key=b"conf/c", serializable=True)


@limit(120)
def test_a_limited_certificate_gets_nothing_from_closed_directories(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        hosts = a, _ = cluster.grow("a", "b")  # the leader, and a follower
        for name, *options in ("app", "--group", "app"), ("other",), ("viewer", "--group", "app", "--role", "reader"):
            a.ctl("cert", "create", f"{name}1", *options, "--out", env.dir / name)

        def connect(kind, host, directory):
            address, port = api_address(host)
            return kind(port, tls_of(directory), address)
        admin, apps = connect(Api, a, a.tls), [connect(Limited, host, env.dir / "app") for host in hosts]
        plain = cluster.host("plain").join(a.invite("--role", "client"), "--mount-only")
        for host in hosts:
            check_open_cluster(connect(Limited, host, plain.tls), connect(Api, a, env.dir / "other"))

        for rule in "write app", "read conf", "read zoo":
            a.ctl("access", "grant", "app", *rule.split())
        start = admin.put(b"secret/pw", MARKER)
        put_all(admin, CLOSED, MARKER)
        put_all(admin, OPEN, b"open")
        os.symlink("../secret", a / "app/link")
        for rule in "revoke app app/private", "revoke everyone /":
            a.ctl("access", *rule.split())
        for app in apps:
            check_ranges(app)
            check_changes(app)
            check_transactions(app)
            check_leases(app, admin)
            equal(dict(admin.get(key=b"\0", range_end=b"\0")),
                  {**dict.fromkeys(CLOSED, MARKER), **dict.fromkeys(OPEN, b"open")}, "all keys")
            check_watches(app, admin, start)
        a.wait_said(f"client app1 of .*: {lacks('read', b'secret/pw')}", 5)
        viewer = connect(Limited, a, env.dir / "viewer")
        viewer.refuses("the certificate has the role 'reader', which allows no changes", "kv/put", key=b"app/a")
        viewer.refuses(lacks("read", b"secret/pw"), "kv/range", key=b"secret/pw")
        check_large_changes(apps, admin, a)
        check_readable_gaps(apps, viewer, admin, a)
        check_revocation(apps, admin, a)
