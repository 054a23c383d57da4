"""On a link that is slow, loses packets or has an MTU black hole, raftfs slows down but never gets stuck."""

import json
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness import FULL, Mount, Proc, check, equal, errno_of, limit, program, run, slow, text_of, wait_for
from managed import ManagedCluster, ManagedHost
from poor_links import PoorLink
from saved_copies import status

MB = 1000000
WORST = {"kbit_s": 256, "delay_ms": 200, "loss": 0.03, "queue_ms": 400}
# The longest default timeout is 30 s, for a step of a join. On the worst link, 1 MB takes at least 33 s, and usually 50 to 80.
BULK_BYTES = 5 * MB if FULL else MB
BULK_S = 240 * BULK_BYTES // MB


@contextmanager
def far_client(env):
    """Yields a cluster, the host of its only node, a mount-only host, and the link of that host."""
    with ManagedCluster(env.dir, ["a", "far"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        far = cluster.host("far").join(a.invite("--role", "admin"), "--mount-only")
        with PoorLink(cluster.network, "far") as link:
            try:
                yield cluster, a, far, link
            finally:
                env.note(f"{link.carried_bytes() / MB:.1f} MB have crossed the link")


@contextmanager
def three_nodes(env, probes_mtu=False):
    """Yields the link of the leader's host, and the two other hosts."""
    with ManagedCluster(env.dir, "abc", quick_end=True) as cluster:
        for name in "abc":
            run([*cluster.network.inside(name), "tee", "/proc/sys/net/ipv4/tcp_mtu_probing"], env.dir,
                data=b"%d" % probes_mtu).check_returncode()
        a, b, c = cluster.grow("a", "b", "c")
        with PoorLink(cluster.network, "a") as link:
            a.ctl("transfer", a.id)
            wait_for(lambda: "survives 1 more" in a.ctl("status", code=None), 30, "a healthy cluster", every=0.3)
            yield link, b, c


@contextmanager
def surviving_lock(host, other):
    """A program on `host` holds a lock. At the end, the lock must still exclude a program on `other`."""
    holder = Proc("flock", ["flock", "--no-fork", host / "lock", "sh", "-c", "echo locked; exec sleep infinity"],
                  host.directory / "flock.log")
    try:
        wait_for(lambda: "locked" in holder.said(), 20, "the lock")
        yield
        equal(status(host).get("lost_lock"), None, "the lost lock")
        equal(run(["flock", "-n", "-E", 42, other / "lock", "true"], host.directory).returncode, 42, "the exit code of a second flock")
    finally:
        holder.ask_to_end()


def ctl_argv(host, *args):
    return [*host.inside, program("raftctl"), "--data-dir", host.data, *args]


def finish(env, argv, seconds, data=None):
    """Run a program that must succeed, and return its output."""
    began = time.monotonic()
    done = run(argv, env.dir, seconds, data=data)
    env.note(f"the command took {time.monotonic() - began:.1f} s")
    check(done.returncode == 0, f"exit code {done.returncode}: {done.stderr.decode(errors='replace')}")
    return done.stdout


def has_saved(copy, size):
    facts = status(copy)
    return int(facts["saved_bytes"].split()[0]) >= size and "saved_filling" not in facts and "saved_lacks" not in facts


def store(host, size):
    """Returns the contents of the new file."""
    data = os.urandom(size)
    (host / "large").write_bytes(data)
    return data


def check_writes_resume(env, host, began, pause_s, seconds):
    """Write one byte again and again, until `seconds` after `began`. Writes must never stop for `pause_s`."""
    last, longest = began, 0
    while last < began + seconds:
        result = errno_of((host / "small").write_text, "x")
        longest = max(longest, time.monotonic() - last)
        check(longest < slow(pause_s), f"no write has succeeded for {longest:.1f} s; the last result: {result}")
        if result == "ok":
            last = time.monotonic()
        time.sleep(0.2)
    env.note(f"writes stopped for {longest:.1f} s")


def wait_for_cause(host, cause):
    """Wait until status and doctor report the fault of node 1's link, and status says that the cluster survives no failure."""
    def is_named():
        answer = json.loads(host.ctl("status", "--json"))
        check(all(1 in link["nodes"] for link in answer["poor_links"]), f"status accuses a good link: {answer['warnings']}")
        if not any(link["cause"] == cause and link["unreliable"] for link in answer["poor_links"]):
            return False
        check(not answer["survives_failures"], answer["verdict"])
        return re.search(f"links +the link between node 1 and node . {cause}", host.ctl("doctor", code=None))

    wait_for(is_named, 90, f"the cause '{cause}'", every=1)


# ---- links that drop some packets ----

@limit(120)
def test_a_majority_works_while_the_link_of_the_leader_drops_large_packets(env):
    with three_nodes(env) as (link, b, c), surviving_lock(b, c):
        link.set(packet_bytes_max=1420)
        began, data = time.monotonic(), os.urandom(5000)
        env.note(f"the first large write: {errno_of((b / 'certificate').write_bytes, data)}")
        check_writes_resume(env, b, began, pause_s=10, seconds=40 if FULL else 15)
        (b / "certificate").write_bytes(data)
        check((c / "certificate").read_bytes() == data, "the file differs on the third host")
        wait_for_cause(b, "drops large packets")
        link.set()
        wait_for(lambda: "survives 1 more" in b.ctl("status"), 30, "a healthy cluster", every=0.5)
        check("dropped large packets until" in b.ctl("status"), "status has forgotten the fault")


@limit(150)
def test_the_kernel_gets_time_to_find_a_smaller_mtu(env):
    with three_nodes(env, probes_mtu=True) as (link, b, c), PoorLink(link.hosts, "b") as second_link:
        link.set(packet_bytes_max=1420)
        second_link.set(packet_bytes_max=1420)
        data = os.urandom(5000)
        wait_for(lambda: errno_of((b / "certificate").write_bytes, data) == "ok", 60, "a large write", every=0.3)
        wait_for(lambda: c.ctl("status", code=None).count("  yes") == 3, 60, "answers over new connections", every=0.5)


@limit(150)
def test_a_link_that_keeps_breaking_is_named(env):
    with three_nodes(env) as (link, b, _):
        link.set(down_s=3, up_s=3)
        wait_for_cause(b, "keeps breaking")


@limit(150)
def test_a_leader_that_loses_packets_is_named_and_replaced(env):
    with three_nodes(env) as (link, b, _):
        link.set(loss=0.2)
        wait_for_cause(b, "loses packets")
        wait_for(lambda: b.ctl("leader", code=None).startswith(("2 ", "3 ")), 30, "another leader", every=0.5)


@limit(150)
def test_a_mount_avoids_its_link_to_the_leader_while_that_loses_packets(env):
    def takes_detour():
        errno_of((far / "small").write_text, "x")
        return "leader_through" in status(far)

    with ManagedCluster(env.dir, ["a", "b", "far"], quick_end=True) as cluster:
        a, _ = cluster.grow("a", "b")
        far = cluster.host("far").join(a.invite("--role", "client"), "--mount-only")
        a.ctl("transfer", a.id)
        cluster.network.nft("a", "add chain ip e2e lossy { type filter hook input priority 0; }",
                            "add rule ip e2e lossy ip saddr 10.77.0.3 meta length gt 60 numgen inc mod 4 == 0 drop")
        wait_for(lambda: takes_detour() and status(far).get("poor_link_cause") == "loses packets", 60, "the detour", every=0.2)
        cluster.network.nft("a", "flush chain ip e2e lossy")
        wait_for(lambda: not takes_detour(), 60, "the direct way", every=0.5)


@limit(120)
def test_writes_resume_soon_after_firewalls_drop_all_open_connections(env):
    with three_nodes(env) as (link, b, c), PoorLink(link.hosts, "b") as second_link, surviving_lock(b, c):
        link.drop_connections()
        second_link.drop_connections()
        check_writes_resume(env, b, time.monotonic(), pause_s=6, seconds=15)


# ---- slow links ----

@limit(120)
def test_a_leader_with_a_slow_uplink_hands_over_in_the_middle_of_an_entry(env):
    with three_nodes(env) as (link, b, c):
        link.set(kbit_s=512, queue_ms=5000, only_uplink=True)
        data = os.urandom(MB)
        finish(env, ctl_argv(b, "set", "large", "-"), 90, data)
        check(link.uplink_bytes() < MB, f"the leader has sent {link.uplink_bytes()} bytes")
        check(b.ctl("leader").startswith(("2 ", "3 ")), "node 1 still leads")
        check((c / "large").read_bytes() == data, "the value differs")


@limit(120)
def test_small_writes_work_while_a_mount_saves_a_large_file_at_2_mbit(env):
    def write_until_saved():
        equal(errno_of((far / "small").write_text, "x"), "ok", "a small write")
        return has_saved(copy, 3 * MB)

    with far_client(env) as (_, a, far, link):
        copy = far.add_copy()
        link.set(kbit_s=2000, queue_ms=50)
        (a / "large").write_bytes(os.urandom(3 * MB))
        wait_for(write_until_saved, 45, "the saved copy", every=0.5)
        check(link.carried_bytes() < 6 * MB, "the file has crossed the link twice")
        check("no majority answers" not in far.said(), "the mount has reported an outage")
        check("too slow" in far.ctl("doctor", code=None), "doctor does not name the slow link")
        check("the mount of far and node 1" in a.ctl("status"), "status does not name the slow link")


@limit(150)
def test_a_lock_and_small_writes_survive_when_a_fast_link_turns_slow(env):
    with far_client(env) as (_, a, far, link), surviving_lock(far, a):
        link.set(delay_ms=30)
        for _ in range(4):
            (far / "large").write_bytes(bytes(MB))
        check_writes_resume(env, far, time.monotonic(), pause_s=10, seconds=2)  # only small writes before the link slows down
        link.set(delay_ms=30, kbit_s=256, queue_ms=2000)
        with ThreadPoolExecutor() as pool:
            large = pool.submit((far / "other").write_bytes, bytes(MB))
            check_writes_resume(env, far, time.monotonic(), pause_s=7, seconds=15)
            equal(large.result(), MB, "the written bytes")


@limit(120)
def test_cp_finishes_at_512_kbit(env):
    with far_client(env) as (_, a, far, link):
        data = os.urandom(MB)
        (env.dir / "source").write_bytes(data)
        link.set(kbit_s=512)
        finish(env, ["cp", env.dir / "source", far / "large"], 60)
        check((a / "large").read_bytes() == data, "the copy differs")


@limit(120)
def test_set_finishes_at_512_kbit(env):
    with far_client(env) as (_, a, far, link):
        data = os.urandom(MB)
        link.set(kbit_s=512)
        finish(env, ctl_argv(far, "set", "large", "-"), 60, data)
        check((a / "large").read_bytes() == data, "the value differs")


@limit(120)
def test_get_finishes_at_512_kbit(env):
    with far_client(env) as (_, a, far, link):
        data = store(a, MB)
        link.set(kbit_s=512)
        check(finish(env, ctl_argv(far, "get", "large"), 60) == data, "the value differs")


def test_a_large_file_crosses_the_link_once_for_the_saved_copy_and_once_for_a_reader(env):
    with far_client(env) as (_, a, far, link):
        copy = far.add_copy()
        link.set(delay_ms=20)
        data = store(a, MB)
        wait_for(lambda: has_saved(copy, MB), 30, "the saved copy", every=0.2)
        with open(copy / "large", "rb", buffering=0) as file:
            check(b"".join(iter(lambda: file.read(131072), b"")) == data, "the file differs")
        check(link.carried_bytes() < 2.8 * MB, "the file has crossed the link a third time")


@limit(150)
def test_a_join_waits_while_one_large_entry_crosses_the_link(env):
    with far_client(env) as (cluster, a, far, link):
        store(a, MB)
        node = cluster.hosts["node"] = ManagedHost(env.dir, "node", None)
        node.inside = far.inside
        link.set(kbit_s=400)  # the entry takes 20 s, and a step of the join may be idle for three timeouts
        node.launch("join", *a.invite(), "--timeout", 5)
        node.wait_said("is catching up", 60)
        said = a.ctl("doctor", code=None)
        check("no progress" not in said, said)
        node.wait_said("ready: ", 90)


@limit(120)
def test_a_given_timeout_limits_the_whole_call_although_bytes_move(env):
    with far_client(env) as (_, a, far, link):
        data = store(a, MB)
        mount = Mount(env.dir, "impatient", ["--cluster", far.toml], "timeout=3", inside=far.inside)
        link.set(kbit_s=512)  # 1 MB takes 16 s
        for words in ("get", "large"), ("set", "other", "-"):
            done = run(ctl_argv(far, *words, "--timeout", 3), env.dir, 8, data=data)
            equal(done.returncode, 3, f"the exit code of {words[0]}, which printed {done.stderr}")
            check(b"slow link" in done.stderr, done.stderr)
        done = run(["dd", f"if={a / 'large'}", f"of={mount / 'copy'}", f"bs={MB}"], env.dir, 10)
        check(done.returncode != 0 and "error writing" in text_of(done), text_of(done))
        mount.kill()


# ---- bulk data on the worst link ----

@limit(BULK_S + 90)
def test_a_join_with_a_snapshot_finishes_on_the_worst_link(env):
    with far_client(env) as (cluster, a, far, link), surviving_lock(far, a):
        store(a, BULK_BYTES)
        a.ctl("set", "secret", "old")
        a.ctl("set", "secret", "new")
        a.ctl("destroy", "secret", "--yes")  # truncates the log
        node = cluster.hosts["node"] = ManagedHost(env.dir, "node", None)
        node.inside = far.inside  # shares the link with the mount that holds the lock
        link.set(**WORST)
        node.launch("join", *a.invite())
        node.wait_said("ready: ", BULK_S)
        check("snapshot installed" in node.said(), "the node is ready without a snapshot")
        equal(node.said().count("receiving it"), 1, "how often the snapshot has begun")


@limit(BULK_S + 90)
def test_a_saved_copy_fills_on_the_worst_link(env):
    with far_client(env) as (_, a, far, link), surviving_lock(far, a):
        copy = far.add_copy()
        link.set(**WORST)
        store(a, BULK_BYTES)
        wait_for(lambda: has_saved(copy, BULK_BYTES), BULK_S, "the saved copy", every=1)


@limit(BULK_S + 90)
def test_a_deployment_finishes_on_the_worst_link(env):
    files = {"large": os.urandom(BULK_BYTES * 8 // 10), **{f"small{n}": os.urandom(BULK_BYTES // 100) for n in range(20)}}
    (env.dir / "source").mkdir()
    for name, data in files.items():
        (env.dir / "source" / name).write_bytes(data)
    with far_client(env) as (_, a, far, link), surviving_lock(far, a):
        link.set(**WORST)
        finish(env, ctl_argv(far, "deploy", env.dir / "source", "app"), BULK_S)
        check({path.name: path.read_bytes() for path in (a / "app").iterdir()} == files, "the deployed files differ")


@limit(BULK_S + 90)
def test_a_backup_finishes_on_the_worst_link(env):
    with far_client(env) as (_, a, far, link), surviving_lock(far, a):
        store(a, BULK_BYTES)
        link.set(**WORST)
        finish(env, ctl_argv(far, "backup", env.dir / "backup"), BULK_S)
        check((env.dir / "backup").stat().st_size > BULK_BYTES, "the backup lacks the file")
        a.ctl("check", env.dir / "backup")
