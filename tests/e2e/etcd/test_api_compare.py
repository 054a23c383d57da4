"""Sends the same requests to Debian's etcd and to raftfs, and compares the answers, once as JSON and once over gRPC.

etcd counts only changes of keys, and raftfs counts all log entries. So each revision is replaced by its rank: the number
of changes of keys up to it."""

import bisect
import itertools
import re

from etcd_api import Api, api_cluster, prefix
from etcd_calls import METHODS
from etcd_grpc import Grpc, GrpcError, encode, messages_of
from etcdctl import real_etcd
from harness import check, equal, limit, run, text_of

ALL = prefix(b"/")
EVERY_KEY = {"key": b"\0", "range_end": b"\0"}
IDS = {"cluster_id", "member_id", "raft_term"}
REVISIONS = {"revision", "create_revision", "mod_revision"}
STATUS_FIELDS_OF_3_6 = {"storageVersion", "dbSizeQuota"}
# raftfs answers as etcd 3.4 does. These requests are not sent to a later etcd.
CHANGED_AFTER_3_4 = [
    ("watch", "{"), ("lease/keepalive", "{"), # etcd 3.5 can hang on a stream that is cut off
    *((f"kv/{method}", {"key": "YQ"}) for method in ("put", "range", "deleterange")), # it accepts base64 without padding
    ("kv/range", {**ALL, "sort_order": "UP"}), # it ignores an unknown value
    ("kv/nothing", {}), ("kv/range", "", "GET"), ("/health", "", "GET"), # it answers with other JSON
    {"progress_request": {}}, # its answer overtakes earlier ones
]


class GrpcWatch:
    def __init__(self, etcd, requests):
        stream = etcd.stream("Watch/Watch")
        for request in requests:
            stream.send(**request)
        self.next = stream.receive

    def events(self, _):
        return self.next()["events"]


class GrpcApi:
    """Sends the requests of the JSON API over gRPC."""

    def __init__(self, etcd):
        self.etcd = etcd

    def send(self, path, request, verb="POST"):
        """Returns (code, answer), or (None, None) if only JSON can express the request."""
        try:
            method = METHODS[re.sub(r"^/v3\w*/|\?.*", "", path).replace("kv/lease", "lease")]
            # Like all encoders of protobuf, omit empty bytes. etcd takes an empty range_end for "no end".
            fields = {re.sub("(?<=[a-z])[A-Z]", lambda m: "_" + m[0].lower(), name): value
                      for name, value in request.items() if name != "unknown" and value not in (None, b"")}
            encode(messages_of(method)[0], fields)
        except (KeyError, ValueError, AttributeError):
            return None, None
        try:
            if method != "Lease/LeaseKeepAlive":
                return "OK", self.etcd.call(method, **fields)
            stream = self.etcd.stream(method)
            stream.send(**fields)
            return "OK", stream.receive()
        except GrpcError as error: # the two parsers of protobuf have other words
            return error.code, "" if error.code == "INTERNAL" else error.text

    def stream(self, requests):
        return GrpcWatch(self.etcd, requests)

    def watch(self, **fields):
        stream = self.stream([{"create_request": fields}])
        equal(stream.next().get("created"), True, "created, in the first message of a watch")
        return stream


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


def ask_odd_keys(ask):
    """Keys that are no valid or free paths."""
    odd = [b"/o/app", b"/o/app/db", b"/o/app/", b"/o//", b"/o/.", b"/o/../x", b"/o/nul\0", b"/o/\0", b"/o/dir/x", b"/o/dir", b"/o/%41",
           b"/o/" + b"n" * 300, b"/o/" + b"n" * 5000 + b"/x", b"/", b"//o", b"/.raft", b"/.raft/keys/x"]
    for key in odd + odd[::2]:
        ask("kv/put", {"key": key, "value": key[:9], "prev_kv": True})
    for key in odd:
        ask("kv/range", {"key": key, "range_end": b"0", "limit": 2})
    ask("kv/put", {"key": b"/o/large", "value": bytes(1500000)})
    for keys in [{"key": b"/o/app"}, prefix(b"/o/dir/"), {"key": b"/"}, {"key": b"/o/large"}]:
        ask("kv/deleterange", {**keys, "prev_kv": keys["key"] != b"/o/large"})
        ask("kv/range", {**ALL, "keys_only": True})


def ask_first_slashes(ask):
    """Only over gRPC are `/s` and `s` two keys."""
    for key in [b"s", b"/s", b"/s2/x", b"s2/x", b"s3/x", b"!", b"\0"]:
        ask("kv/put", {"key": key, "value": key, "prev_kv": True})
    for keys in [{"key": b"/s3/x"}, prefix(b"s2"), {"key": b"/s"}]:
        ask("kv/deleterange", {**keys, "prev_kv": True})
        ask("kv/range", {**EVERY_KEY, "keys_only": True})


def ask_past(ask):
    changes = [[put(b"/p/a", b"1"), put(b"/p/b", b"2"), put(b"/p/c/", b"3")], [put(b"/p/a", b"4")], [delete(b"/p/b"), put(b"/p/a/x")],
               [put(b"/p/b", b"5")], [delete(**prefix(b"/p/"))], [put(b"/p/d")]]
    for revision in [ask("kv/txn", {"success": ops})["header"]["revision"] for ops in changes]:
        for option in [{}, {"limit": 1}, {"count_only": True}, {"keys_only": True, "serializable": True}, {"key": b"/p/a\0", "limit": 1},
                       {"range_end": b"", "key": b"/p/b"}, {"sort_target": "MOD", "sort_order": "DESCEND"}, {"min_mod_revision": revision}]:
            ask("kv/range", {**prefix(b"/p/"), "revision": revision, **option})
        ask("kv/txn", {"success": [get(b"/p/a", revision=revision), get(b"/p/a")]})


def ask_compaction(ask, old, new):
    for revision in [new, new, old, 1 << 60]:
        ask("kv/compaction", {"revision": revision})
    ask("kv/range", {"key": b"/end", "revision": new})


def past_events(api, last, **options):
    """All events up to the revision `last`."""
    keys = EVERY_KEY if isinstance(api, GrpcApi) else ALL
    stream, events = api.watch(**keys, start_revision=1, **options), []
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
    if "leases" in value: # their order is not defined
        value = {**value, "leases": sorted(int(lease["ID"]) for lease in value["leases"])}
    return {name: bisect.bisect(changes, int(item)) if name in REVISIONS else ranked(item, changes)
            for name, item in value.items() if name not in IDS}


def conversation(api, left_out):
    """[(request, answer with ranks)]"""
    said = []

    def ask(*request):
        if request in left_out:
            return None
        status, answer = api.send(*request)
        if status is not None:
            said.append((request, [status, answer]))
        return answer

    for part in ask_puts, ask_ranges, ask_transactions, ask_leases, ask_errors, ask_odd_keys, ask_past:
        part(ask)
    if isinstance(api, GrpcApi):
        ask_first_slashes(ask)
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
        said.append((path, sorted(set(api.send(path, {}, verb)[1] or []) - STATUS_FIELDS_OF_3_6)))
    changes = sorted({int(event["kv"]["mod_revision"]) for event in past_events(api, last)})
    ask_compaction(ask, changes[-2], last)
    return [(request, ranked(answer, changes)) for request, answer in said]


def as_in_3_5(got, wanted):
    """raftfs's answer `got`, with the changes that etcd 3.5 has made to errors. `wanted` is etcd's answer."""
    if not (isinstance(got, list) and got and isinstance(got[-1], dict) and "code" in got[-1]):
        return got
    status, error = got
    message = wanted[1].get("message", "")
    is_from_parser = message.startswith("proto:") # another JSON parser, with other words
    return [400 if status == 412 else status, {"code": error["code"], "message": message if is_from_parser else error["message"]}]


def compare(env, talk):
    """talk(port, left_out) returns a conversation."""
    is_3_4 = "etcd Version: 3.4." in text_of(run(["etcd", "--version"], env.dir))
    left_out = [] if is_3_4 else CHANGED_AFTER_3_4
    with api_cluster(env) as cluster:
        ours = talk(cluster.api_ports[cluster.follower()], left_out)
    with real_etcd(env.dir) as port:
        theirs = talk(port, left_out)
    differences = [f"{request!s:.400}\n  raftfs {got!s:.700}\n  etcd   {wanted!s:.700}"
                   for (request, got), (_, wanted) in zip(ours, theirs) if (got if is_3_4 else as_in_3_5(got, wanted)) != wanted]
    check(not differences, "\n".join([f"{len(differences)} answers differ:", *differences[:8]]))
    equal(len(ours), len(theirs), "number of answers and events")
    env.note(f"{sum(request[0] != 'event' for request, _ in ours)} requests had equal answers")


@limit(60)
def test_etcd_and_raftfs_give_the_same_answers(env):
    compare(env, lambda port, left_out: conversation(Api(port), left_out))


@limit(60)
def test_etcd_and_raftfs_give_the_same_answers_over_grpc(env):
    def talk(port, left_out):
        with Grpc(f"127.0.0.1:{port}") as etcd:
            return conversation(GrpcApi(etcd), left_out)
    compare(env, talk)
