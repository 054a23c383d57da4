"""A program loses its lock before each system call of a transaction in turn. A new holder on another host then commits, pauses
halfway or dies halfway, and the old holder continues. No acknowledged commit is lost, the files stay consistent, and the new holder
gets no error. lib/transactions.py has the programs."""

import shutil
from collections import Counter
from itertools import cycle

from harness import check, limit
from outage_site import SHORT_SESSION_MS, OutageSite
from stepper import Call, Stepper
from transactions import COMMITTED, WRONG_READ, LevelDb, Script, Sqlite

FATES = ("commits", "pauses", "dies")  # of the new holder
BEGINS = ("deferred", "immediate", "exclusive")


class Point:
    """One run: the old holder stops before its call `number`, from 1."""

    def __init__(self, sweep, number, fate):
        self.program, self.fate = sweep.program, fate
        self.name = f"{self.program.name}-{number}-{fate}"
        self.here, self.there = sweep.here / self.name, sweep.there / self.name
        shutil.copytree(sweep.template, self.there, copy_function=shutil.copyfile)
        self.old = self.start(self.here, "old")
        check(self.old.run_until(lambda calls: len(calls) == number), f"{self.name}: the old holder has ended early")
        self.reports = {}

    def start(self, directory, who):
        return Stepper(directory, lambda report: self.program.transact(directory, who, report))

    def break_locks(self, cluster):
        for file in self.program.lock_files:
            cluster.ctl("lock", "break", f"{self.name}/{file}", code=None)  # fails if the program has no lock at this point

    def run_new_holder(self):
        self.new = self.start(self.there, "new")
        if self.fate == "commits" or not self.new.run_until(self.program.is_halfway):
            self.reports["new"] = self.new.finish()
            check(self.fate == "commits" or self.reports["new"] != [COMMITTED], f"{self.name}: the new holder was never halfway")
        elif self.fate == "dies":
            self.reports["new"] = self.new.kill()

    def finish(self):
        self.reports["old"] = self.old.finish()
        if "new" not in self.reports:
            self.reports["new"] = self.new.finish()

    def faults(self):
        if self.reports["new"] != ([] if self.fate == "dies" else [COMMITTED]):
            yield f"the new holder reports: {', '.join(self.reports['new'])}"
        if WRONG_READ in self.reports["old"]:
            yield f"the old holder {WRONG_READ}"
        acknowledged = {"first", *(who for who, reports in self.reports.items() if COMMITTED in reports)}
        ledgers = [Stepper(d, lambda report: [*map(report, self.program.ledger(d))]).finish() for d in (self.there, self.here)]
        if not acknowledged <= set(ledgers[0]) or len(set(ledgers[0])) < len(ledgers[0]) or ledgers[0] != ledgers[1]:
            yield f"{sorted(acknowledged)} were acknowledged, and the two hosts read: {' / '.join(map(' '.join, ledgers))}"


class Sweep:
    def __init__(self, env, program, here, there):
        self.env, self.program, self.here, self.there = env, program, here, there
        self.template = env.dir / f"data-{program.name}"
        self.template.mkdir()
        check(not Stepper(self.template, lambda report: program.create(self.template)).finish(), f"cannot set up {program.name}")
        self.calls = self.undisturbed_calls()
        self.counts, self.failures = Counter(), []

    def undisturbed_calls(self):
        directory = shutil.copytree(self.template, self.here / self.program.name)
        job = Stepper(directory, lambda report: self.program.transact(directory, "old", report))
        job.run_until(lambda calls: False)
        check(job.finish() == [COMMITTED], f"{self.program.name} fails although nothing disturbs it")
        return job.calls

    def points(self, with_each_fate):
        """[(number, fate)]. Without `with_each_fate`, the fates alternate.
        A lost lock acts like a crash. So a database that does not survive one is not stopped between its writes."""
        numbers, fates = range(1, len(self.calls) + 1), FATES
        if not self.program.survives_crash:
            writes = [n for n in numbers if self.calls[n - 1] == Call("pwrite64", "db")]
            numbers = [n for n in numbers if n not in writes[1:]]
            fates = [fate for fate in fates if fate != "dies"]
        if with_each_fate:
            return [(number, fate) for number in numbers for fate in fates]
        return list(zip(numbers, cycle(fates)))

    def judge(self, point):
        faults = list(point.faults())
        self.counts.update(points=1, refused=COMMITTED not in point.reports["old"], wrong=bool(faults))
        if faults:
            call = point.old.calls[-1]
            faults.append(f"the old holder reports: {', '.join(point.reports['old'])}")
            self.failures.append(f"{point.name}, before {call.name} of ./{call.file}: {'; '.join(faults)}")


def conclude(env, sweeps):
    for sweep in sweeps:
        env.note(f"{sweep.program.name}: {len(sweep.calls)} calls, {dict(sweep.counts)}")
    failures = [line for sweep in sweeps for line in sweep.failures[:8]]
    check(not failures, "\n  ".join(["the first wrong points:", *failures]))
    check(all(sweep.counts["refused"] for sweep in sweeps), "the old holder has always committed, so it has lost no lock")


def sweep_with_lock_break(env, programs, with_each_fate=True):
    """One point at a time, because a mount that learns of one loss may learn of all others too."""
    with env.cluster(1) as cluster:
        here, there = cluster.mount("here"), cluster.mount("there")
        sweeps = [Sweep(env, program, here, there) for program in programs]
        for sweep in sweeps:
            for number, fate in sweep.points(with_each_fate):
                point = Point(sweep, number, fate)
                point.break_locks(cluster)
                point.run_new_holder()
                point.finish()
                sweep.judge(point)
        conclude(env, sweeps)


def sweep_with_cuts(env, programs, every=1):
    """All points of a program share one cut. With `every`, only each such point runs."""
    with OutageSite(env, session_ms=SHORT_SESSION_MS) as site:
        sweeps = [Sweep(env, program, site.here, site.there) for program in programs]
        for sweep in sweeps:
            points = [Point(sweep, number, fate) for number, fate in sweep.points(with_each_fate=False)[::every]]
            wait_expired = site.watch_session(f"alive-{sweep.program.name}")
            site.cut()
            wait_expired()
            for point in points:
                point.run_new_holder()
            site.hosts.heal()
            for point in points:
                point.finish()
                sweep.judge(point)
        conclude(env, sweeps)


def sweep_sqlite(env, journal_mode):
    sweep_with_lock_break(env, [Sqlite(journal_mode, begin) for begin in BEGINS])


@limit(120)
def test_sqlite_with_default_settings(env):
    sweep_with_lock_break(env, [Sqlite("delete", "deferred")], with_each_fate=False)


@limit(120)
def test_leveldb_and_scripts_under_flock(env):
    sweep_with_lock_break(env, [LevelDb(), *map(Script, Script.WAYS)], with_each_fate=False)


@limit(120)
def test_some_points_in_a_cut(env):
    sweep_with_cuts(env, [Sqlite("delete", "exclusive")], every=4)


@limit(1200)
def test_all_points_of_sqlite_with_journal_mode_delete(env):
    sweep_sqlite(env, "delete")


@limit(1200)
def test_all_points_of_sqlite_with_journal_mode_truncate(env):
    sweep_sqlite(env, "truncate")


@limit(1200)
def test_all_points_of_sqlite_with_journal_mode_persist(env):
    sweep_sqlite(env, "persist")


@limit(1200)
def test_all_points_of_sqlite_with_journal_mode_memory(env):
    sweep_sqlite(env, "memory")


@limit(1200)
def test_all_points_of_sqlite_with_journal_mode_off(env):
    sweep_sqlite(env, "off")


@limit(1200)
def test_all_points_of_sqlite_with_journal_mode_wal(env):
    sweep_sqlite(env, "wal")


@limit(1200)
def test_all_points_of_leveldb_and_scripts(env):
    sweep_with_lock_break(env, [LevelDb(), *map(Script, Script.WAYS)])


@limit(1200)
def test_all_points_in_cuts(env):
    databases = [Sqlite(mode, begin) for mode, begin in zip(("delete", "truncate", "persist", "memory", "off", "wal"), cycle(BEGINS))]
    sweep_with_cuts(env, [*databases, LevelDb(), *map(Script, Script.WAYS)])
