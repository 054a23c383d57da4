#!/usr/bin/env python3
"""How long other clients wait for the largest requests of etcd's API, and for many files that vanish.

usage: tests/bench/api_waiting.py

Measures in the same way as waiting.py. Needs the programs in bin/ and an idle machine. Prints rows for docs/reference/performance.md."""

import tempfile
from pathlib import Path

import waiting
from etcd_api import ApiCluster, prefix

STEPS = 128


def put_many(api, directory, count, lease=0):
    for first in range(0, count, STEPS):
        api.call("kv/txn", success=[{"request_put": {"key": b"%s%d" % (directory, i), "value": b"x" * 16, "lease": lease}}
                                    for i in range(first, min(first + STEPS, count))])


def run(cluster):
    api, mount = cluster.api(cluster.wait_leader()), cluster.mount()
    (mount / "small").write_text("x")

    def measure(name, path, **request):
        waiting.measure(name, mount, lambda: api.call(path, **request))
    for count in (1000, 16384):
        api.call("lease/grant", ID=count, TTL=600)
        put_many(api, b"/owned/", count, count)
        measure(f"revoke a lease with {count:,} keys", "kv/lease/revoke", ID=count)
    for count in (16384, 200000):
        put_many(api, b"/many/", count)
        measure(f"read {count:,} keys", "kv/range", **prefix(b"/many/"))
        measure(f"delete {count:,} keys", "kv/deleterange", **prefix(b"/many/"))


def main():
    waiting.AFTER_S = 1
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
        cluster = ApiCluster(Path(directory), 3, "")
        try:
            run(cluster)
        finally:
            for mount in cluster.mounts.values():
                mount.kill()
            cluster.kill(*cluster.running())


if __name__ == "__main__":
    main()
