"""A change that takes seconds to apply delays other clients, but harms none of them."""

import json
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.request import urlopen

from etcd_api import api_cluster, http_request
from harness import Proc, check, equal, free_ports, limit, program, run, text_of, wait_for

FILES = 48000  # each one makes the quota's entry at least 0.4 ms longer
LONG_S = 6.5  # longer than the lease, the mount's timeout, and the patience of the holder and of read=available
LEASE_S = 5


def make_slow_cluster(env):
    """A cluster with a large directory that no node has in memory. Its nodes are slow while the returned file exists."""
    library, switch = env.dir / "slow_records.so", env.dir / "slow"
    done = run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("slow_records.c")], env.dir)
    equal(done.returncode, 0, f"exit code of cc: {text_of(done)}")
    cluster = api_cluster(env, start=False)
    cluster.toml.write_text(cluster.toml.read_text().replace("min = 150, max = 300", "min = 1000, max = 1200"))
    cluster.start()
    cluster.wait_ready()
    for first in range(0, FILES, 1000):
        cluster.ctl("txn", "-", data="".join(f"set large/{first}/{i} x\n" for i in range(1000)).encode())
    cluster.wait_agreed()
    cluster.stop()
    slowed = {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0", "SLOW_WHILE": str(switch)}
    pages = [f"127.0.0.1:{port}" for port in free_ports(len(cluster.ids))]
    for id, page in zip(cluster.ids, pages):
        command = [program("raftd"), "--cluster", cluster.toml, "--id", id, "--metrics", page]
        cluster.nodes[id] = Proc(f"raftd {id}", command, cluster.log(id), slowed)
    cluster.wait_ready()
    return cluster, switch, pages


def start_holder(cluster):
    """`raftctl lock run`, which ends its command if the leader does not answer for 6 s."""
    holder = Proc("holder", [program("raftctl"), "--cluster", cluster.toml, "lock", "run", "job.lock", "--", "sleep", "1000"],
                  cluster.directory / "holder.log")
    wait_for(lambda: b"job.lock" in cluster.ctl("lock", "list").stdout, 10, "the holder to get its lock")
    return holder


def ask_for_everything(cluster, pages):
    """Read what each node answers in the middle of an entry. Also send requests that must wait, and give them up."""
    for id, page in zip(cluster.ids, pages):
        waiting = [cluster.api(id).connect(http_request(path, {})) for path in ("kv/range", "watch", "maintenance/status")]
        for path in ("", "api/status", "metrics", "health"):
            with urlopen(f"http://{page}/{path}", timeout=10) as answer:
                check(answer.read(), f"node {id} has sent an empty /{path}")
        for connection in waiting:
            connection.close()


def renew(api):
    equal(api.call("lease/keepalive", ID=7)["result"].get("TTL"), str(LEASE_S), "TTL after a renewal")


@limit(120)
def test_a_long_entry_causes_no_election_no_lost_lock_and_no_failed_write(env):
    cluster, switch, pages = make_slow_cluster(env)
    with cluster, ThreadPoolExecutor(3) as pool:
        mount, copy = cluster.mount(options="timeout=3"), cluster.mount("copy", "ro,read=available")
        holder, api = start_holder(cluster), cluster.api(cluster.follower())
        leader = cluster.wait_leader()
        term = cluster.status()[leader]["term"]
        file = os.open(mount / "other", os.O_CREAT | os.O_WRONLY)
        api.call("lease/grant", ID=7, TTL=LEASE_S)
        api.put(b"/leased", b"1", lease=7)

        switch.touch()
        quota = pool.submit(cluster.ctl, "--timeout", "60", "quota", "set", "large", "--bytes", "1G", seconds=60)
        seen = {}

        def is_applying():
            """Whether the leader has stayed before the same committed entry for half a second."""
            renew(api)
            node = cluster.status().get(leader)
            return node and node["commit"] > node["applied"] and seen.setdefault(node["applied"], time.monotonic()) < time.monotonic() - 0.5
        wait_for(is_applying, 20, "the leader to answer in the middle of the entry")
        began = time.monotonic()
        write = pool.submit(os.write, file, b"during")
        asked = pool.submit(ask_for_everything, cluster, pages)
        while time.monotonic() < began + LONG_S:
            renew(api)
            equal({id: node["term"] for id, node in cluster.status().items()}, dict.fromkeys(cluster.ids, term), "terms of the nodes")
            time.sleep(0.2)
        if quota.done():
            quota.result()  # raises the command's own error, if it has failed
        check(not quota.done(), "the entry was too short for this test")
        equal([line for line in (copy / ".raft/status").read_text().splitlines() if line.startswith("stale: since")], [], "stale reads")
        switch.unlink()

        quota.result()
        asked.result()
        equal(write.result(), 6, "result of the write that had to wait")
        os.close(file)
        equal(api.get(key=b"/leased"), [(b"/leased", b"1")], "the key of the lease")
        check(holder.running(), f"the holder has lost its lock: {holder.said()}")
        equal({node["term"] for node in cluster.wait_agreed().values()}, {term}, "terms after the entry")
        holder.ask_to_end()
        holder.wait(10)


@limit(120)
def test_nodes_that_stop_or_die_in_the_middle_of_an_entry_apply_it_whole(env):
    cluster, switch, _ = make_slow_cluster(env)
    with cluster, ThreadPoolExecutor(1) as pool:
        leader = cluster.wait_leader()
        killed, stopped = (id for id in cluster.ids if id != leader)
        before = cluster.wait_agreed()[leader]["applied"]
        switch.touch()
        quota = pool.submit(cluster.ctl, "--timeout", "60", "quota", "set", "large", "--bytes", "1G", seconds=60)
        seen = set()

        def have_all_committed():
            nodes = cluster.status().values()
            waiting = tuple(node["applied"] for node in nodes if node["commit"] > node["applied"] >= before)
            return len(waiting) == 3 and (waiting in seen or seen.add(waiting))
        wait_for(have_all_committed, 30, "all nodes to be in the middle of the entry", every=0.3)
        cluster.kill(killed)
        cluster.nodes[stopped].ask_to_end()
        switch.unlink()
        cluster.nodes[stopped].terminate(again=False)
        cluster.start(killed, stopped)
        quota.result()
        cluster.wait_ready()
        cluster.wait_agreed()
        equal(json.loads(cluster.ctl("quota", "get", "large", "--json").stdout)["bytes"], FILES, "bytes that the quota counts")
