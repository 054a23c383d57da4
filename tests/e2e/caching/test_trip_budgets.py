"""Common operations have a budget of round trips, of bytes on the network, and of the leader's calls of fsync.

A busy machine and periodic traffic can only raise these counts, so the lowest of a few attempts counts.

A new connection starts with a window as small as that of TCP. So the 100 KB of a tree add one round trip to a download,
and two to an upload. On a real link, the slow start of TCP takes these round trips anyway."""

import os
import re
import time
from collections import namedtuple
from contextlib import ExitStack, contextmanager, suppress

from caches import wait_cached
from clusters import certified, with_history
from flights import FlightCounter
from harness import Failure, Mount, Proc, alone, check, equal, limit, wait_for

ATTEMPTS = 8
Cost = namedtuple("Cost", "trips bytes log_syncs other_syncs", defaults=[0])


class Meter:
    """Measures the cost of the operations of clients that use the cluster file `toml`."""

    def __init__(self, cluster, relay, tracer):
        self.cluster, self.relay, self.tracer = cluster, relay, tracer
        self.toml, text = cluster.toml.with_name("relayed.toml"), cluster.toml.read_text()
        for id, port in cluster.ports.items():
            text = text.replace(f"port = {port}\n", f"port = {relay.ports[id]}\n")
        self.toml.write_text(text)
        self.certificate = []

    def syncs(self):
        calls = re.findall(r"sync\w*\((.*)", self.tracer.said())
        of_log = sum("/wal/log-" in call for call in calls)
        return of_log, len(calls) - of_log

    def check(self, what, budget, call, prepare=lambda n: None):
        """call() and prepare() get the number of the attempt."""
        # Two syncs of wal/state follow each sync of the log. Those of the previous operation may be late.
        budget, costs = budget._replace(other_syncs=2 * budget.log_syncs + 2), []
        for n in range(ATTEMPTS):
            prepare(n)
            self.cluster.wait_agreed()
            before = self.syncs()
            traffic = self.relay.during(lambda: call(n))
            self.cluster.wait_agreed()
            costs.append(Cost(*traffic, *(now - then for now, then in zip(self.syncs(), before))))
            least = Cost(*map(min, zip(*costs)))
            if all(got <= most for got, most in zip(least, budget)):
                break
        else:
            check(False, f"{what} exceeds {budget}: {costs}")
        check(all(got > 0 for got, most in zip(least, budget[:3]) if most > 0), f"{what} was not counted: {costs}")

    def command(self, words, budget, prepare=lambda n: None):
        """{} in `words` is the number of the attempt."""
        if self.cluster.tls:  # the handshake adds no round trip if the client knows where to send its first requests
            nodes = len(self.cluster.ids)
            budget = budget._replace(trips=budget.trips + (nodes > 1 and words != "status"), bytes=budget.bytes + 7000 * nodes)
        self.check(f"raftctl {words}", budget, lambda n: self.cluster.ctl(
            "--cluster", self.toml, *self.certificate, *words.format(n).split(), alone="bare"), prepare)


@contextmanager
def metered(env, cluster):
    with_history(cluster)
    leader = cluster.nodes[cluster.wait_leader()]
    tracer = Proc("strace", ["strace", "-f", "-y", "-e", "trace=fsync,fdatasync,syncfs", "-p", leader.popen.pid], env.dir / "strace.log")
    wait_for(lambda: "attached" in tracer.said(), 10, "strace to begin")
    with FlightCounter(cluster.ports) as relay:
        yield Meter(cluster, relay, tracer)
    tracer.kill()


def make_tree(top):
    """50 files of 2 KB in five directories."""
    for n in range(50):
        (top / f"d{n % 5}").mkdir(parents=True, exist_ok=True)
        (top / f"d{n % 5}/f{n}").write_text(os.urandom(1000).hex())
    return top


def check_mount(cluster, meter, name):
    with ExitStack() as stack:
        mount = Mount(cluster.directory, name, ["--cluster", meter.toml])
        stack.callback(mount.stop)
        file = mount / "file"

        def cache_file(n):
            file.write_text("old")
            wait_cached(mount, file.read_text)

        def append(n):
            with open(file, "a") as f:
                f.write("line\n")

        def pause(n):
            cache_file(n)
            time.sleep(1)  # an idle sender may lose its estimate of the link's capacity

        meter.check("a cold read", Cost(2, 1000, 0), lambda n: equal((mount / f"{name}{n}").read_text(), "red", "the file"),
                    lambda n: cluster.ctl("set", f"{name}{n}", "red"))
        meter.check("a warm read", Cost(0, 0, 0), lambda n: file.read_text(), cache_file)
        meter.check("a write", Cost(1, 600, 1), lambda n: file.write_text("blue"), cache_file)
        meter.check("an append", Cost(1, 600, 1), append, cache_file)
        meter.check("a write of 100 KB", Cost(1, 103_000, 1), lambda n: file.write_bytes(os.urandom(100_000)), pause)
        meter.check("a write of 1 MB", Cost(1, 1_020_000, 1), lambda n: file.write_bytes(os.urandom(1_000_000)), pause)


@alone
@limit(180)
def test_reads_and_writes_of_a_mount(env):
    """The relay counts each pause of the sender as a round trip. On a busy machine, every attempt to write 1 MB can pause.
    After a long pause, a mount takes its link for a slow one in all further attempts. So only a new mount can try again."""
    with env.cluster(n=1) as cluster, metered(env, cluster) as meter:
        for name in "first", "second":
            with suppress(Failure):
                return check_mount(cluster, meter, name)
        check_mount(cluster, meter, "third")


def check_commands_for_keys(meter):
    nodes = len(meter.cluster.ids)
    meter.command("set color blue", Cost(3, 1000 + 1500 * nodes, 3))
    meter.command("get color", Cost(2, 500 + 1500 * nodes, 0))
    meter.command("status", Cost(3, 500 + 3000 * nodes, 0))
    meter.command("lock run job{} -- true", Cost(7, 3000 + 1500 * nodes, 5))


@limit(90)
def test_commands_for_keys_on_one_node(env):
    with env.cluster(n=1) as cluster, metered(env, cluster) as meter:
        check_commands_for_keys(meter)


@limit(90)
def test_commands_for_keys_on_one_node_with_tls(env):
    with env.cluster(n=1, start=False) as cluster, metered(env, certified(cluster)) as meter:
        check_commands_for_keys(meter)


@limit(90)
def test_commands_for_keys_on_three_nodes_with_tls(env):
    with env.cluster(start=False) as cluster, metered(env, certified(cluster)) as meter:
        meter.certificate = cluster.certificate("client", "far")
        check_commands_for_keys(meter)


@limit(90)
def test_commands_that_read_a_tree(env):
    with env.cluster(n=1) as cluster, metered(env, cluster) as meter:
        cluster.ctl("deploy", make_tree(env.dir / "conf"), "app")
        meter.command("show app", Cost(7, 125_000, 0))
        meter.command(f"export {env.dir}/exported{{}} app", Cost(8, 135_000, 0))  # it first finds its moment
        meter.command(f"sync app {env.dir}/copy{{}} --once", Cost(11, 140_000, 0))


@limit(90)
def test_commands_that_change_a_tree_or_read_its_history(env):
    with env.cluster(n=1) as cluster, metered(env, cluster) as meter:
        conf = make_tree(env.dir / "conf")

        def edit(n):
            (conf / "d1/f1").write_text(os.urandom(8).hex())

        def deploy_edit(n):
            cluster.ctl("deploy", conf, f"undone{n}")
            edit(n)
            cluster.ctl("deploy", conf, f"undone{n}")

        meter.command(f"deploy {conf} app{{}}", Cost(8, 115_000, 4))
        meter.command(f"deploy {conf} app0", Cost(9, 17_000, 4), edit)
        for n in range(10):
            cluster.ctl("set", f"app0/d{n % 5}/f{n}", "new")
        meter.command("log app0", Cost(7, 18_000, 0))
        meter.command("undo undone{}", Cost(16, 15_000, 3), deploy_edit)


def test_a_command_that_does_not_wait_for_the_end_of_its_session_still_ends_it(env):
    with env.cluster(n=1) as cluster, metered(env, cluster) as meter:
        meter.command("set color blue", Cost(3, 2500, 3))
        wait_for(lambda: cluster.status()[1]["sessions"] == 0, 5, "the session to end before it expires")
