"""gRPC's connections to a real node. tests/unit/test_api_http2.c checks the limits one by one."""

import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

from etcd_api import Api, api_address, api_cluster, tls_of
from etcd_grpc import Grpc, GrpcError
from harness import equal, free_ports, limit
from managed import ManagedCluster

MIB = 1 << 20


def code_at_the_end(stream):
    try:
        return stream.receive()
    except GrpcError as error:
        return error.code


def renewing_stream(etcd):
    stream = etcd.stream("Lease/LeaseKeepAlive")
    stream.send(ID=etcd.call("Lease/LeaseGrant", TTL=60)["ID"])
    equal(stream.receive()["TTL"], 60, "the renewed time to live")
    return stream


@limit(60)
def test_tls_chooses_the_protocol_and_a_revocation_closes_connections(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        node = cluster.host("a").init("--listen", f"127.0.0.2:{free_ports(1)[0]}")
        node.ctl("cert", "create", "app", "--out", env.dir / "app")
        node.ctl("access", "grant", "app", "write", "/")
        host, port = api_address(node)
        for offered, chosen in (["h2"], "h2"), (["h2", "http/1.1"], "http/1.1"), (["other"], None):
            tls = tls_of(node.tls)
            tls.set_alpn_protocols(offered)
            with Api(port, tls, host).connect() as sock:
                equal(sock.selected_alpn_protocol(), chosen, f"the choice among {offered}")
        with Grpc(f"{host}:{port}", env.dir / "app") as app, Grpc(f"{host}:{port}", node.tls) as admin:
            value = os.urandom(MIB)
            app.put(b"k", value)
            stream = renewing_stream(app)
            node.ctl("cert", "revoke", "app", "--yes")
            equal(code_at_the_end(stream), "UNAVAILABLE", "the end of a revoked client's stream")
            equal(app.error("KV/Range", key=b"k")[0], "UNAVAILABLE", "a revoked client's next request")
            equal(admin.get(key=b"k") == [(b"k", value)], True, "another client reads the value")


@limit(90)
def test_many_connections_and_large_requests_share_a_node_until_it_stops(env):
    with api_cluster(env, 1) as cluster, contextlib.ExitStack() as stack:
        addresses = [cluster.api_hosts()[0], "unix:api.sock"]
        stack.enter_context(contextlib.chdir(cluster.directory / "data/1"))  # the whole path may be too long
        clients = [stack.enter_context(Grpc(addresses[i % 2])) for i in range(70)]
        streams = [renewing_stream(client) for client in clients]
        etcd, value = clients[0], os.urandom(MIB)
        with ThreadPoolExecutor(56) as pool:  # more than the node's memory for requests
            revisions = list(pool.map(lambda _: etcd.put(b"large", value), range(56)))
        equal(len(set(revisions)), 56, "the number of puts")
        equal(etcd.error("KV/Put", key=b"large", value=value * 3)[0], "RESOURCE_EXHAUSTED", "a request of 3 MiB")
        equal(etcd.get(key=b"large") == [(b"large", value)], True, "the value is unchanged")
        cluster.stop()
        equal({code_at_the_end(stream) for stream in streams}, {"UNAVAILABLE"}, "the end of the streams")
