"""Common writes have a budget of work, which does not depend on the machine's speed. tests/unit/test_store_work.c counts the records."""

import json
import re
import signal
import subprocess
from pathlib import Path

from harness import Proc, check, equal, limit, slow, wait_for
from managed import ManagedCluster


def written_by(proc):
    """The bytes that a process has written to files and connections."""
    return int(Path(f"/proc/{proc.popen.pid}/io").read_text().split("wchar:")[1].split()[0])


def calls_per_overwrite(env, mount, overwrite_500_times):
    """{name: calls} of the mount. The calls with which it polls do not count, because their number depends on timing."""
    table = env.dir / "calls"
    (mount / "file").write_text("first")
    tracer = Proc("strace", ["strace", "-f", "-c", "-U", "calls", "-o", table, "-e", "trace=!read,readv,/poll", "-p", mount.proc.popen.pid],
                  env.dir / "strace.log")
    wait_for(lambda: "attached" in tracer.said(), 10, "strace to begin")
    overwrite_500_times(mount / "file")
    tracer.signal(signal.SIGINT)
    tracer.wait(10, "its table")
    return {name: int(n) / 500 for n, name in re.findall(r"^ *(\d+) (\w+)$", table.read_text(), re.M)}


def check_budgets(calls, messages, others):
    """Messages go to the kernel and to the leader. The other calls mostly ask about the writing process."""
    sent = calls.get("write", 0) + calls.get("writev", 0)
    check(5 <= sent <= messages, f"one overwrite takes {sent:.1f} messages: {calls}")
    check(calls["total"] - sent <= others, f"one overwrite takes {calls['total'] - sent:.1f} other calls: {calls}")


def test_a_mount_makes_few_system_calls_for_one_overwrite(env):
    with env.cluster(n=1) as cluster:
        calls = calls_per_overwrite(env, cluster.mount(), lambda file: [file.write_text(str(n)) for n in range(500)])
        check_budgets(calls, messages=12, others=4.5)


def test_a_mount_makes_few_system_calls_for_a_redirection_of_a_shell(env):
    """With allow_other, the mount must also find the user. The shell closes the file once before it writes."""
    with env.cluster(n=1) as cluster:
        calls = calls_per_overwrite(env, cluster.mount(options="allow_other"), lambda file: subprocess.run(
            ["bash", "-c", 'for ((n = 0; n < 500; n++)); do echo $n > "$0"; done', file], check=True, timeout=slow(25)))
        check_budgets(calls, messages=13, others=10.5)


@limit(60)
def test_the_mount_of_a_healthy_host_opens_no_new_connections(env):
    """Each would cost a TLS handshake. A mount with read=available also tries the spare address of its node, where nothing listens."""
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        b.ctl("mount", "add", env.dir / "copy", "-o", "ro,read=available")
        status = env.dir / "copy/.raft/status"
        wait_for(lambda: "reachable: 2 of 2" in status.read_text(), 20, "the mount to reach both nodes")
        pid = re.search(r"^pid: (\d+)", status.read_text(), re.M)[1]
        sources = [m["fallback"] for m in json.loads(b.ctl("status", "--mounts", "--json"))["mounts"]]
        equal(sources.count("local node"), 1, "the mounts that read from a node in an outage")
        tracer = Proc("strace", ["strace", "-e", "trace=connect", "-p", pid], env.dir / "strace.log")
        wait_for(lambda: tracer.said().count('"127.82.') >= 12, 20, "three seconds of attempts at the spare address")
        tracer.signal(signal.SIGINT)
        tracer.wait(10, "its end")
        dials = tracer.said().count(f"htons({a.address.split(':')[1]})")
        check(dials <= 1, f"the mount has connected to the other node {dials} times:\n{tracer.said()}")  # a slow answer can cause one


@limit(120)
def test_busy_connections_write_each_byte_few_times_and_leave_the_past_of_others(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("history", "set", "--bytes", "4M", "--yes")
        port = cluster.mount() / "port"
        port.write_text("5432")
        port.write_text("wrong")
        before, puts = written_by(cluster.nodes[1]), 0
        while puts < 4000:
            puts += json.loads(cluster.ctl("bench", "put", "--size", "65536", "--keys", "50", "--connections", "16", "--concurrency", "16",
                                           "--seconds", "2", "--json", seconds=60).stdout)["ops"]
        times = (written_by(cluster.nodes[1]) - before) / puts / 65536
        check(times <= 1.8, f"the node has written {times:.1f} bytes for each byte")
        cluster.ctl("undo", "port")
        equal(port.read_text(), "5432", "the file after the undo")
