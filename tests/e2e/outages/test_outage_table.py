"""Real programs run through outages, on the mounts that `raftctl init` and `join` set up. For them, an outage is only a pause:
they get no error, do not restart, and neither lose nor double a record.

The hosts a, b and c have nodes, and web has none. All programs run at the same time on b and on web. After each event, they
end, and host a reads their records; it starts the databases again for that.
"""

import os
import re
import shutil
import signal
import time
from contextlib import contextmanager

from harness import Failure, check, equal, errno_of, limit, slow, wait_for
from managed import ManagedCluster
from outage_programs import PROGRAMS, Echo, FlockHolder, Postgres, Redis, Sqlite, SqliteWal, signal_all, with_descendants
from outage_site import waiting_seconds

BEYOND_SESSION_SECONDS = 15
RECORDS_BEFORE = 3


class Site:
    def __init__(self, cluster):
        self.network = cluster.network
        self.a, self.b, self.c = self.nodes = cluster.grow("a", "b", "c")
        self.web = cluster.host("web").join(self.a.invite("--role", "client"), "--mount-only")
        self.programs = []

    def wait_for_mounts(self):
        for host in self.a, self.b, self.web:
            wait_for(lambda: errno_of((host / "probe").write_text, "") == "ok", 60, f"the mount of {host.name} to work", every=0.1)

    def make_leader(self, host):
        def leads():
            self.a.ctl("transfer", host.id, code=None)
            return self.a.ctl("leader", code=None).split()[:1] == [str(host.id)]
        wait_for(leads, 30, f"{host.name} to lead", every=0.2)


# The events. Host a leads when one begins.

@contextmanager
def stopped(pids):
    pids = signal_all(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        signal_all(reversed(pids), signal.SIGCONT)


def elect(site):
    os.kill(site.a.processes()["raftd"], signal.SIGKILL)  # raftctl starts the node again


def cut(seconds):
    def cut_off_both_hosts(site):
        site.network.cut("b", "a", "c", "web")
        site.network.cut("web", "a", "c")
        time.sleep(seconds)
        site.network.heal()
    return cut_off_both_hosts


def cut_off_the_leader(site):
    site.make_leader(site.b)
    cut(8)(site)


def stall_the_majority(site):
    with stopped([host.processes()["raftd"] for host in (site.a, site.c)]):
        time.sleep(BEYOND_SESSION_SECONDS)


def restart_all_nodes(site):
    with stopped([host.proc.pid for host in site.nodes]):  # or raftctl would start its node again at once
        signal_all([host.processes()["raftd"] for host in site.nodes], signal.SIGTERM)
        wait_for(lambda: not any("raftd" in host.processes() for host in site.nodes), 20, "the nodes to exit", every=0.1)
        time.sleep(3)


def freeze_both_hosts(site):
    programs = [pid for program in site.programs for pid in program.pids()]
    with stopped(with_descendants([site.b.proc.pid, site.web.proc.pid, *programs])):
        time.sleep(BEYOND_SESSION_SECONDS)


EVENTS = {
    "election": elect,
    "cut 1 s": cut(1),
    "cut 3 s": cut(3),
    "cut 8 s": cut(8),
    "cut 40 s": cut(40),
    "cut 120 s": cut(120),
    "leader cut 8 s": cut_off_the_leader,
    "majority stalls": stall_the_majority,
    "nodes restart": restart_all_nodes,
    "host frozen": freeze_both_hosts,
}


# The table

def run_through(event, site, kinds, scratch):
    """Returns {title of the row: the first error, or None}."""
    wait_for(lambda: "survives 1 more" in site.a.ctl("status", code=None), 60, "a healthy cluster", every=0.2)
    site.make_leader(site.a)
    site.wait_for_mounts()
    rows = {}
    for kind in kinds:
        for host, where in (site.b, "with a node"), (site.web, "without a node"):
            name = f"{kind.__name__}-{host.name}"
            (scratch / name).mkdir()
            rows[f"{kind.TITLE}, {where}"] = kind(host, site.a, name, scratch / name)
    site.programs = list(rows.values())
    for program in site.programs:
        program.start()
    # Copying a database takes much longer beside programs that already store records.
    wait_for(lambda: all(p.console or p.error for p in site.programs), 180, "the programs to start", every=0.1)
    for program in site.programs:
        program.may_store.set()
    wait_for(lambda: all(p.count >= RECORDS_BEFORE or p.error for p in site.programs), 180, "the first records", every=0.1)
    early = {title: program.error for title, program in rows.items() if program.error}
    check(not early, f"programs failed before the event: {early}")

    event(site)
    site.wait_for_mounts()

    for program in site.programs:
        program.end_soon()
    deadline = time.monotonic() + slow(120)
    for program in site.programs:
        program.join(max(deadline - time.monotonic(), 0))
    errors = {title: f"hangs after record {p.count}" if p.is_alive() else p.error for title, p in rows.items()}
    for program in site.programs:
        program.kill()
    details = rf"{re.escape(str(scratch))}/mnt-[^/]+/[^/]+/|( near|:) line \d+"  # without them, equal errors share a line
    return {title: error and re.sub(details, "", error) for title, error in errors.items()}


def render(table):
    """`table` is {event: {row: error}}. The errors are too long for their cells, so a cell has the number of a line below."""
    numbers = {}
    lines = [["", *table]]
    for row in next(iter(table.values())):
        errors = [column[row] for column in table.values()]
        lines.append([row, *(f"[{numbers.setdefault(error, len(numbers) + 1)}]" if error else "ok" for error in errors)])
    widths = [max(map(len, column)) for column in zip(*lines)]
    text = ["  ".join(cell.ljust(width) for cell, width in zip(line, widths)).rstrip() for line in lines]
    return "\n".join(text + [f"[{number}] {error}" for error, number in numbers.items()])


def prepare(env, kinds):
    for folder in env.dir.parent, env.dir:  # PostgreSQL does not run as root
        os.chmod(folder, 0o755)
    for kind in kinds:
        kind.prepare(env.dir)


def check_table(env, events, kinds=PROGRAMS):
    prepare(env, kinds)
    table = {}
    try:
        for event in events:  # each has a new cluster, because nodes treat a link that keeps breaking as degraded
            directory = env.dir / event.replace(" ", "-")
            with ManagedCluster(directory, namespaces=["a", "b", "c", "web"], quick_end=True) as cluster:
                table[event] = run_through(EVENTS[event], Site(cluster), kinds, directory)
            if not any(table[event].values()):  # a failure then prints only the logs that matter
                shutil.rmtree(directory, ignore_errors=True)
    except Failure as failure:
        raise Failure(f"{event}: {failure}\n{render(table) if table else ''}") from failure
    cells = [error for column in table.values() for error in column.values()]
    check(not any(cells), f"{sum(map(bool, cells))} of {len(cells)} cells have an error:\n{render(table)}")
    env.note(render(table))


@limit(300)
def test_all_programs_run_through_a_short_cut(env):
    check_table(env, ["cut 3 s"])


@limit(300)
def test_programs_with_locks_and_mappings_run_through_a_cut_and_a_freeze(env):
    """The part that depends most on the kernel, for `make test-kernels`."""
    check_table(env, ["cut 8 s", "host frozen"], (Redis, Sqlite, SqliteWal, Echo, FlockHolder))


@limit(1800)
def test_the_whole_table(env):
    check_table(env, [event for event in EVENTS if event != "cut 3 s"])


@limit(180)
def test_postgresql_survives_a_query_that_is_cancelled_in_an_outage(env):
    prepare(env, [Postgres])
    with ManagedCluster(env.dir, namespaces=["a"], quick_end=True) as cluster:
        host = cluster.host("a").init()
        db = Postgres(host, host, "db", env.dir)
        db.dir.mkdir()
        db.console = db.open()
        backend = int(db.console("begin; insert into records values (1); select pg_backend_pid();", 60))
        with stopped([host.processes()["raftd"]]):
            db.console.begin("commit;")
            wait_for(lambda: backend in waiting_seconds(host), 15, "the commit to wait", every=0.1)
            os.kill(backend, signal.SIGINT)  # as the server does for a cancel request
            db.console.has_answer(2)
        equal(db.console.result("the commit"), "", "the output of the commit")
        db.store(2)
        equal(db.console("select n from records order by n;").split(), ["1", "2"], "the records")
        db.close()
        equal(db.logged_error(), None, "the error in the log")
