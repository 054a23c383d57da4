"""A small client for etcd's gRPC API. It encodes protobuf itself, so tests can also send odd bytes.

    with Grpc("127.0.0.1:2379") as etcd:
        etcd.call("KV/Put", key=b"/a", value=b"1")
        etcd.call("KV/Range", key=b"/a")["kvs"][0]["value"]
        watch = etcd.stream("Watch/Watch")
        watch.send(create_request={"key": b"/a"})
        watch.receive()

A message is a dict with the names of etcd's rpc.proto. Answers leave out fields that are 0 or empty.
"""

import queue
import threading

import grpc

from harness import slow

# The fields of each message, numbered from 1 unless "number=" says otherwise. The default type is int.
# A type in brackets is repeated. "a|b" is an enum.
MESSAGES = {
    "Empty": "",
    "Header": "cluster_id member_id revision raft_term",
    "HeaderOnly": "header:Header",
    "KeyValue": "key:bytes create_revision mod_revision version value:bytes lease",
    "Range": "key:bytes range_end:bytes limit revision sort_order:NONE|ASCEND|DESCEND "
             "sort_target:KEY|VERSION|CREATE|MOD|VALUE serializable:bool keys_only:bool count_only:bool "
             "min_mod_revision max_mod_revision min_create_revision max_create_revision",
    "RangeResponse": "header:Header kvs:[KeyValue] more:bool count",
    "Put": "key:bytes value:bytes lease prev_kv:bool ignore_value:bool ignore_lease:bool",
    "PutResponse": "header:Header prev_kv:KeyValue",
    "DeleteRange": "key:bytes range_end:bytes prev_kv:bool",
    "DeleteRangeResponse": "header:Header deleted prev_kvs:[KeyValue]",
    "Compare": "result:EQUAL|GREATER|LESS|NOT_EQUAL target:VERSION|CREATE|MOD|VALUE|LEASE key:bytes "
               "version create_revision mod_revision value:bytes lease 64=range_end:bytes",
    "RequestOp": "request_range:Range request_put:Put request_delete_range:DeleteRange request_txn:Txn",
    "ResponseOp": "response_range:RangeResponse response_put:PutResponse "
                  "response_delete_range:DeleteRangeResponse response_txn:TxnResponse",
    "Txn": "compare:[Compare] success:[RequestOp] failure:[RequestOp]",
    "TxnResponse": "header:Header succeeded:bool responses:[ResponseOp]",
    "Compact": "revision physical:bool",
    "WatchCreate": "key:bytes range_end:bytes start_revision progress_notify:bool filters:[NOPUT|NODELETE] "
                   "prev_kv:bool watch_id fragment:bool",
    "WatchCancel": "watch_id",
    "Watch": "create_request:WatchCreate cancel_request:WatchCancel progress_request:Empty",
    "Event": "type:PUT|DELETE kv:KeyValue prev_kv:KeyValue",
    "WatchResponse": "header:Header watch_id created:bool canceled:bool compact_revision cancel_reason:str "
                     "fragment:bool 11=events:[Event]",
    "Lease": "ID",
    "LeaseGrant": "TTL ID",
    "LeaseGrantResponse": "header:Header ID TTL error:str",
    "LeaseRevoke": "ID",
    "LeaseKeepAlive": "ID",
    "LeaseKeepAliveResponse": "header:Header ID TTL",
    "LeaseTimeToLive": "ID keys:bool",
    "LeaseTimeToLiveResponse": "header:Header ID TTL grantedTTL keys:[bytes]",
    "LeaseLeasesResponse": "header:Header leases:[Lease]",
    "StatusResponse": "header:Header version:str dbSize leader raftIndex raftTerm raftAppliedIndex errors:[str] "
                      "dbSizeInUse isLearner:bool storageVersion:str dbSizeQuota",
    "Member": "ID name:str peerURLs:[str] clientURLs:[str] isLearner:bool",
    "MemberList": "linearizable:bool",
    "MemberListResponse": "header:Header members:[Member]",
    "Alarm": "action:GET|ACTIVATE|DEACTIVATE memberID alarm:NONE|NOSPACE|CORRUPT",
    "AlarmMember": "memberID alarm:NONE|NOSPACE|CORRUPT",
    "AlarmResponse": "header:Header alarms:[AlarmMember]",
    "HashResponse": "header:Header hash",
    "HashKV": "revision",
    "HashKVResponse": "header:Header hash compact_revision",
    "SnapshotResponse": "header:Header remaining_bytes blob:bytes",
    "Authenticate": "name:str password:str",
    "Lock": "name:bytes lease",
    "LockResponse": "header:Header key:bytes",
    "Unlock": "key:bytes",
    "LeaderKey": "name:bytes key:bytes rev lease",
    "Campaign": "name:bytes lease value:bytes",
    "CampaignResponse": "header:Header leader:LeaderKey",
    "Proclaim": "leader:LeaderKey value:bytes",
    "Resign": "leader:LeaderKey",
    "Leader": "name:bytes",
    "LeaderResponse": "header:Header kv:KeyValue",
    "Observe": "name:bytes",
    "ObserveResponse": "header:Header kv:KeyValue",
    "Check": "service:str",
    "CheckResponse": "status:UNKNOWN|SERVING|NOT_SERVING|SERVICE_UNKNOWN",
}
PACKAGES = {"Lock": "v3lockpb", "Election": "v3electionpb", "Health": "grpc.health.v1"}


def fields_of(message):
    """{name: (number, type, is repeated)}"""
    fields = {}
    for number, field in enumerate(MESSAGES[message].split(), 1):
        given, _, field = field.rpartition("=")
        name, _, kind = field.partition(":")
        fields[name] = int(given or number), kind.strip("[]") or "int", kind.startswith("[")
    return fields


FIELDS = {message: fields_of(message) for message in MESSAGES}
NUMBERED = {message: {n: (name, kind, repeated) for name, (n, kind, repeated) in fields.items()}
            for message, fields in FIELDS.items()}


def varint(n):
    n &= 2**64 - 1
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def field(number, value):
    """The protobuf of one field: an int, or bytes."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def encode_value(kind, value):
    if isinstance(value, dict):
        return encode(kind, value)
    if isinstance(value, str):
        return kind.split("|").index(value) if "|" in kind else value.encode() if kind == "str" else int(value)
    return value


def encode(message, values):
    """Writes all given fields in the given order, also those that are 0."""
    parts = []
    for name, value in values.items():
        number, kind, repeated = FIELDS[message][name]
        parts += [field(number, encode_value(kind, item)) for item in (value if repeated else [value])]
    return b"".join(parts)


def read_varint(data, at):
    n = shift = 0
    while data[at] >= 128:
        n, shift, at = n | (data[at] & 127) << shift, shift + 7, at + 1
    return n | data[at] << shift, at + 1


def decode_value(kind, value):
    if kind in MESSAGES:
        return decode(kind, value)
    if kind == "int":
        return value - 2**64 if value >= 2**63 else value
    if "|" in kind:
        return kind.split("|")[value]
    return bool(value) if kind == "bool" else value.decode() if kind == "str" else value


def decode(message, data):
    values, at = {}, 0
    while at < len(data):
        tag, at = read_varint(data, at)
        value, at = read_varint(data, at)
        if tag & 7 == 2:
            value, at = data[at:at + value], at + value
        name, kind, repeated = NUMBERED[message][tag >> 3]
        if repeated:
            values.setdefault(name, []).append(decode_value(kind, value))
        else:
            values[name] = decode_value(kind, value)
    if at != len(data):
        raise ValueError(f"a field reaches beyond the end of {message}")
    return values


def path_of(method):
    return f"/{PACKAGES.get(method.split('/')[0], 'etcdserverpb')}.{method}"


def messages_of(method):
    """The names of a method's request and answer."""
    name = "Check" if method == "Health/Watch" else method.split("/")[1]
    return name if name in MESSAGES else "Empty", f"{name}Response" if f"{name}Response" in MESSAGES else "HeaderOnly"


class GrpcError(Exception):
    """`code` is a name such as "NOT_FOUND", and `number` is its number."""

    def __init__(self, error):
        self.code, self.number, self.text = error.code().name, error.code().value[0], error.details()
        self.metadata = dict(error.trailing_metadata() or ())
        super().__init__(self.code, self.text)


class Stream:
    def __init__(self, etcd, method):
        self.request, self.answer = messages_of(method)
        self.outgoing, self.incoming = queue.SimpleQueue(), queue.SimpleQueue()
        self.rpc = etcd.channel.stream_stream(path_of(method))(iter(self.outgoing.get, None), metadata=etcd.metadata)

    def send(self, **fields):
        self.send_bytes(encode(self.request, fields))

    def send_bytes(self, data):
        self.outgoing.put(data)

    def read_one(self):
        try:
            self.incoming.put(next(self.rpc, None))
        except grpc.RpcError as error:
            self.incoming.put(GrpcError(error))

    def receive(self, timeout=15):
        """The next message, or None at the end. Nothing is read between two calls."""
        threading.Thread(target=self.read_one, daemon=True).start()
        data = self.incoming.get(timeout=slow(timeout))
        if isinstance(data, GrpcError):
            raise data
        return data if data is None else decode(self.answer, data)

    def close_send(self):
        self.outgoing.put(None)

    def cancel(self):
        self.close_send()
        self.rpc.cancel()


class Grpc:
    """One connection. `address`: "host:port" or "unix:PATH". `tls`: a directory with ca.pem, host.pem and host.key."""

    def __init__(self, address, tls=None, needs_leader=False):
        options = [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1),
                   ("grpc.enable_http_proxy", 0), ("grpc.initial_reconnect_backoff_ms", 100)]
        self.metadata = [("hasleader", "true")] if needs_leader else []
        self.streams = []
        if tls:
            files = ((tls / name).read_bytes() for name in ("ca.pem", "host.key", "host.pem"))
            self.channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), options)
        else:
            self.channel = grpc.insecure_channel(address, options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        for stream in self.streams:
            stream.cancel()
        self.channel.close()

    def call_bytes(self, method, data, timeout=None):
        try:
            return self.channel.unary_unary(path_of(method))(data, timeout or slow(30), self.metadata)
        except grpc.RpcError as error:
            raise GrpcError(error) from None

    def call(self, method, **fields):
        request, answer = messages_of(method)
        return decode(answer, self.call_bytes(method, encode(request, fields)))

    def error(self, method, data=None, timeout=None, **fields):
        """(code, text) of a request that must fail."""
        try:
            self.call_bytes(method, encode(messages_of(method)[0], fields) if data is None else data, timeout)
        except GrpcError as error:
            return error.code, error.text
        raise AssertionError(f"{method} did not fail")

    def put(self, key, value=b"", **fields):
        return self.call("KV/Put", key=key, value=value, **fields)["header"]["revision"]

    def get(self, **fields):
        return [(kv["key"], kv.get("value", b"")) for kv in self.call("KV/Range", **fields).get("kvs", [])]

    def stream(self, method):
        self.streams.append(Stream(self, method))
        return self.streams[-1]
