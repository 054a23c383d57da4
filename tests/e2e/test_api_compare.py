"""Sends the same requests to Debian's etcd and to raftfs, and compares the answers.

etcd counts only changes of keys, and raftfs counts all log entries. So each revision is replaced by its rank: the number
of changes of keys up to it."""

import bisect
import itertools
import re

from etcd_api import Api, api_cluster, prefix
from harness import Proc, check, equal, free_ports, limit, run, text_of, wait_for

ALL = prefix(b"/")
IDS = {"cluster_id", "member_id", "raft_term"}
REVISIONS = {"revision", "create_revision", "mod_revision"}
# raftfs answers as etcd 3.4 does. These requests are not sent to a later etcd.
CHANGED_AFTER_3_4 = [
    ("watch", "{"), ("lease/keepalive", "{"), # etcd 3.5 can hang on a stream that is cut off
    *((f"kv/{method}", {"key": "YQ"}) for method in ("put", "range", "deleterange")), # it accepts base64 without padding
    ("kv/range", {**ALL, "sort_order": "UP"}), # it ignores an unknown value
    ("kv/nothing", {}), ("kv/range", "", "GET"), ("/health", "", "GET"), # it answers with other JSON
    {"progress_request": {}}, # its answer overtakes earlier ones
]


def put(key, value=b"v", **more):
    return {"request_put": {"key": key, "value": value, **more}}


def get(key, **more):
    return {"request_range": {"key": key, **more}}


def delete(key, **more):
    return {"request_delete_range": {"key": key, **more}}


def txn(**fields):
    return {"request_txn": fields}


def ask_puts(ask):
    for key in b"/d/b /d/a/x /d/a-b /d/a.b /d/a0 /d/\xff /d0 /d.x /e".split():
        ask("kv/put", {"key": key, "value": key[::-1]})
    ask("/v3beta/kv/put", {"key": b"/d/b", "value": bytes(range(256)) * 300, "prev_kv": True})
    ask("/v3/kv/put?pretty=no", {"key": b"/d/b", "value": b"third", "prevKv": True, "unknown": [1], "lease": None})
    ask("kv/put", {"key": b"/empty", "prev_kv": True})
    ask("kv/put", {"key": b"/e", "ignore_value": True, "prev_kv": True})
    ask("kv/put", '{"key": "L2Y=", "value": "YW\\nJj"} trailing text')


def ask_ranges(ask):
    for key, end in itertools.product([b"/", b"/d", b"/d/", b"/d/a", b"/d/a/x", b"/d/a\0", b"/d//", b"/z"],
                                      [b"", b"\0", b"/d/a0", b"/d0", b"0", b"!"]):
        ask("kv/range", {"key": key, "range_end": end})
    for target, order, most in itertools.product(["KEY", "CREATE", 3, "VALUE"], ["ASCEND", 2], [0, "3"]):
        ask("kv/range", {**ALL, "sort_target": target, "sortOrder": order, "limit": most})
    middle = ask("kv/range", {"key": b"/d0"})["kvs"][0]["mod_revision"]
    for option in [{"keys_only": True}, {"count_only": True}, {"count_only": True, "limit": 1}, {"serializable": True},
                   {"limit": -1}, {"limit": 11}, {"limit": 10}, {"sort_target": "MOD"}, {"revision": -1}, {"revision": 1 << 60},
                   {"sort_target": "VERSION", "sort_order": "DESCEND", "limit": 2}, {"sort_target": "VALUE", "keys_only": True},
                   *({f"{side}_{kind}_revision": middle, "limit": 4} for side in ("min", "max") for kind in ("mod", "create"))]:
        ask("kv/range", {**ALL, **option})


def ask_transactions(ask):
    kv = {**ask("kv/range", {"key": b"/d/b"})["kvs"][0], "lease": 0}
    fields = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision", "VALUE": "value", "LEASE": "lease"}
    for target, result, keys in itertools.product(fields, ["EQUAL", "GREATER", "LESS", 3], [{"key": b"/d/b"}, {"key": b"/no"}, ALL]):
        ask("kv/txn", {"compare": [{**keys, "target": target, "result": result, fields[target]: kv[fields[target]]}],
                       "success": [get(b"/e")], "failure": [get(b"/d0"), get(b"/no")]})
    absent = [{"key": b"/t/a", "target": "CREATE"}]
    for _ in range(2):
        ask("kv/txn", {"compare": absent, "success": [put(b"/t/a"), get(b"/t/a")], "failure": [put(b"/t/a", prev_kv=True)]})
    for ops in [[], [txn()], [put(b"/t/b"), delete(b"/t/a", prev_kv=True), get(**prefix(b"/t/"))],
                [put(b"/t/a"), txn(compare=absent, success=[txn(success=[put(b"/t/c")]), get(b"/t/c")], failure=[put(b"/t/c")]), get(b"/e")],
                [txn(compare=absent, success=[txn(failure=[get(b"/e")])], failure=[get(b"/t/a")]), get(b"/t/b")],
                [delete(b"/t/b"), delete(b"/t/b")], [put(b"/t/x"), put(b"/t/x")], [put(b"/t/x"), delete(**ALL)],
                [delete(b"/t/x"), txn(failure=[put(b"/t/x")])], [put(b"/t/x"), put(b"/t/y", lease=404)], [{}], [get(b"")],
                [get(b"/e")] * 128, [get(b"/e")] * 129, [txn(success=[get(b"/e")] * 128)], [get(b"/e", revision=1 << 60)]]:
        ask("kv/txn", {"success": ops})
    for keys in [{"key": b"/t"}, {"key": b"/t/a"}, prefix(b"/t/"), prefix(b"/t/"), {"key": b"/f", "range_end": b"\0"}]:
        ask("kv/deleterange", {**keys, "prev_kv": True})
    ask("kv/put", {"key": b"/t"})


def ask_leases(ask):
    for id in [7, "-7", (1 << 63) - 1]:
        ask("lease/grant", {"ID": id, "TTL": 600})
        ask("lease/grant", {"ID": id, "TTL": "600"})
        ask("lease/leases", {})
        for key, more in [(b"/l/a", {"lease": id}), (b"/l/b", {"lease": id}), (b"/l/a", {"ignore_lease": True}), (b"/l/b", {})]:
            ask("kv/put", {"key": key, "prev_kv": True, **more})
        for path in ["lease/keepalive", "kv/lease/timetolive", "kv/lease/revoke", "lease/revoke", "lease/timetolive", "lease/keepalive"]:
            ask(path, {"ID": id, "keys": True})
        ask("kv/range", prefix(b"/l/"))
    for path in ["kv/lease/leases", "lease/revoke", "lease/timetolive", "lease/keepalive"]:
        ask(path, {})
    for id, ttl in enumerate([0, -5, 1, 9000000000, 9000000001], 100):
        ask("lease/grant", {"ID": id, "TTL": ttl})


def ask_errors(ask):
    for path, body in itertools.product(["kv/put", "kv/range", "kv/deleterange"],
                                        ["", "null", "{", '{"key": "L2', "[]", {"key": 5}, {"key": "YQ"}, {"key": "Y!=="}, {"key": "YQ="}]):
        ask(path, body)
    for more in [{"lease": 404}, {"lease": True}, {"prev_kv": "true"}, {"ignore_value": True}, {"ignore_lease": True},
                 {"ignore_value": True, "value": b"v"}, {"ignore_lease": True, "lease": 1}, {"value": bytes(1600000)}]:
        ask("kv/put", {"key": b"/no", **more})
    ask("kv/range", {**ALL, "sort_order": "UP"})
    ask("kv/txn", {"compare": [{}]})
    ask("kv/txn", {"success": {}})
    ask("watch", "{")
    ask("lease/keepalive", "{")
    ask("auth/authenticate", {"name": "root", "password": "secret"})
    ask("kv/nothing", {})
    ask("/version", {})
    ask("kv/range", "", "GET")
    ask("/health", "", "GET")


def past_events(api, last, **options):
    """All events up to the revision `last`."""
    stream, events = api.watch(**ALL, start_revision=1, **options), []
    while not events or int(events[-1]["kv"]["mod_revision"]) < last:
        events += stream.events(1)
    return events


def ranked(value, changes):
    if isinstance(value, (list, tuple)):
        return [ranked(item, changes) for item in value]
    if not isinstance(value, dict):
        return value
    if "grantedTTL" in value: # time passes
        value = {**value, "TTL": 570 < int(value["TTL"]) < 600}
    return {name: bisect.bisect(changes, int(item)) if name in REVISIONS else ranked(item, changes)
            for name, item in value.items() if name not in IDS}


def conversation(api, left_out):
    """[(request, answer with ranks)]"""
    said = []

    def ask(*request):
        if request in left_out:
            return None
        status, answer = api.send(*request)
        said.append((request, [status, answer]))
        return answer

    for part in ask_puts, ask_ranges, ask_transactions, ask_leases, ask_errors:
        part(ask)
    last = int(ask("kv/txn", {"success": [put(b"/end"), delete(b"/e")]})["header"]["revision"])
    for options in [{"prev_kv": True}, {"filters": ["NOPUT"]}, {"filters": [1]}]:
        said += [(("event", options), event) for event in past_events(api, last, **options)]
    requests = [{"create_request": fields} for fields in [{}, {**ALL, "watch_id": 1}, ALL, {**ALL, "watch_id": 2}, {"key": b"b", "range_end": b"a"}]]
    requests += [{"cancel_request": {"watch_id": 1}}, {"progress_request": {}}]
    requests = [request for request in requests if request not in left_out]
    for count in range(1, len(requests) + 1):
        stream = api.stream(requests[:count])
        said.append((requests[:count], [stream.next() for _ in range(count)]))
    for path, verb in ("maintenance/status", "POST"), ("cluster/member/list", "POST"), ("/version", "GET"):
        said.append((path, sorted(api.send(path, "", verb)[1])))
    changes = sorted({int(event["kv"]["mod_revision"]) for event in past_events(api, last)})
    return [(request, ranked(answer, changes)) for request, answer in said]


def as_in_3_5(got, wanted):
    """raftfs's answer `got`, with the changes that etcd 3.5 has made to errors. `wanted` is etcd's answer."""
    if not (isinstance(got, list) and isinstance(got[-1], dict) and "code" in got[-1]):
        return got
    status, error = got
    message = wanted[1].get("message", "")
    is_from_parser = message.startswith("proto:") # another JSON parser, with other words
    return [400 if status == 412 else status, {"code": error["code"], "message": message if is_from_parser else error["message"]}]


@limit(60)
def test_etcd_and_raftfs_give_the_same_answers(env):
    port, peer_port = free_ports(2)
    url = f"http://127.0.0.1:{port}"
    etcd = Proc("etcd", ["etcd", "--data-dir", env.dir / "data-etcd", "--listen-client-urls", url, "--advertise-client-urls", url,
                         "--listen-peer-urls", f"http://127.0.0.1:{peer_port}"], env.dir / "etcd.log")
    is_3_4 = "etcd Version: 3.4." in text_of(run(["etcd", "--version"], env.dir))
    left_out = [] if is_3_4 else CHANGED_AFTER_3_4
    with api_cluster(env) as cluster:
        ours = conversation(cluster.api(cluster.follower()), left_out)
    wait_for(lambda: re.search("serving (insecure client requests|client traffic insecurely)", etcd.said()), 20, "etcd to start")
    theirs = conversation(Api(port), left_out)
    etcd.kill()
    differences = [f"{request!s:.400}\n  raftfs {got!s:.700}\n  etcd   {wanted!s:.700}"
                   for (request, got), (_, wanted) in zip(ours, theirs) if (got if is_3_4 else as_in_3_5(got, wanted)) != wanted]
    check(not differences, "\n".join([f"{len(differences)} answers differ:", *differences[:8]]))
    equal(len(ours), len(theirs), "number of answers and events")
    env.note(f"{sum(request[0] != 'event' for request, _ in ours)} requests had equal answers")
