"""In a rolling update, a bad version breaks at most one host.

The tests cover services that die, fail late or are already unhealthy, deleted reports, cloned hosts, and very many reports.
"""

import shutil
import signal

from harness import Proc, check, equal, limit, program, text_of, wait_for
from synced import deploy, files_in, results_of, rollout_of

# The service works unless the file `dead` or `sick` exists. The version "kill" stops it, and only the version "cure" or
# an administrator repairs it. The version "late" starts to fail once the file ../trigger exists.
RELOAD = ("c=$(cat site/conf); echo $c >>loads; while [ -e ../hang ]; do sleep 0.05; done; "
          "case $c in cure) rm -f dead sick;; kill) test ! -e dead && touch dead;; *) test ! -e dead;; esac")
HEALTH = "test ! -e dead -a ! -e sick && case $(cat site/conf 2>&-) in bad) false;; late) test ! -e ../trigger;; esac"
CHECK = "while [ -e slow ]; do sleep 0.05; done; test ! -e lacks-module"


def says(done, *parts):
    check(all(part in text_of(done) for part in parts), f"{parts} is not in {text_of(done)!r}")


class Fleet:
    def __init__(self, cluster, names, *options):
        self.cluster, self.dir, self.names, self.options, self.procs = cluster, cluster.directory, list(names), options, {}

    def __enter__(self):
        deploy(self.cluster, {"conf": "first"})
        for name in self.names:
            self.start(name)
        self.wait_settled()
        return self

    def __exit__(self, *_):
        for proc in self.procs.values():
            proc.kill()

    def start(self, home, name=None):
        (self.dir / home).mkdir(exist_ok=True)
        argv = [program("raftctl"), "--cluster", self.cluster.toml, "sync", "app", "site", "--name", name or home, "--one-at-a-time",
                "--check", CHECK, "--exec", RELOAD, "--health", HEALTH, "--quiet-time", "20ms", "--health-wait", "0", "--health-for", "0"]
        self.procs[home] = Proc(home, [*argv, *self.options], self.dir / f"{home}.log", cwd=self.dir / home)

    def stop(self, name):
        self.procs[name].signal(signal.SIGTERM)
        self.procs[name].wait(20)

    def wait_settled(self):
        def is_settled(name):
            lines = dict(line.partition(" ")[::2] for line in self.report(name).splitlines())
            return lines["settled"] == lines["good"]
        self.wait_results(*["ok"] * len(self.names))
        wait_for(lambda: all(map(is_settled, self.names)), 60, "the end of the rollout", 0.1)

    def report(self, name):
        return self.cluster.ctl("get", f".raftfs-sync/app/{name}.report").stdout.decode()

    def wait_results(self, *results):
        wait_for(lambda: sorted(results_of(self.cluster).values()) == sorted(results), 60, f"the results {results}", 0.1)

    def loaders(self, conf):
        return [name for name in self.procs if conf in (self.dir / name / "loads").read_text().split()]

    def confs(self):
        return [(files_in(self.dir / name / "site") or {}).get("conf") for name in self.procs]

    def set(self, conf, code):
        self.cluster.ctl("set", "app/conf", conf)
        return self.wait(code)

    def leave_behind(self, name):
        """The host misses the version "second", and its check fails afterwards."""
        self.stop(name)
        self.set("second", 0)
        (self.dir / name / "lacks-module").touch()
        self.start(name)
        self.wait_results("ok", "failed")

    def wait(self, code):
        return self.cluster.ctl("rollout", "wait", "app", code=code, seconds=90)


@limit(120)
def test_a_broken_host_keeps_its_turn_until_a_version_heals_it(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        says(deploy(c, {"conf": "kill"}, "--wait", code=1), "the deployment was undone")
        fleet.wait_results("ok", "ok", "broken")
        (victim,) = fleet.loaders("kill")
        says(c.ctl("status"), "1 host is unhealthy")
        says(fleet.set("kill", 6), f"waiting for {victim}, whose service is broken", "rollout forget")
        c.ctl("set", "app/motd", "hello")
        fleet.wait(6)
        c.ctl("rollout", "retry", "app")
        fleet.wait(6)
        equal((fleet.loaders("kill"), rollout_of(c)["waits_for"]), ([victim], victim), "the hosts that have loaded it, and the awaited one")
        fleet.set("cure", 0)
        equal(fleet.confs(), ["cure"] * 3, "the files")


@limit(120)
def test_a_host_that_is_lost_in_its_test_keeps_its_turn_until_it_is_forgotten(env):
    with env.cluster(1) as c, Fleet(c, "ab") as fleet:
        fleet.stop("b")
        (fleet.dir / "a/slow").touch()
        c.ctl("set", "app/conf", "second")
        fleet.wait_results("testing", "down")
        fleet.procs["a"].kill()
        fleet.start("b")
        fleet.wait_results("failed", "not loaded")
        says(fleet.set("third", 6), "waiting for a, which went down during its test")
        c.ctl("rollout", "forget", "app", "a")
        fleet.wait(0)


@limit(120)
def test_a_host_without_a_unit_that_shuts_down_in_its_test_frees_its_turn(env):
    with env.cluster(1) as c, Fleet(c, "ab") as fleet:
        fleet.stop("b")
        (fleet.dir / "hang").touch()
        c.ctl("set", "app/conf", "second")
        wait_for(lambda: fleet.loaders("second") == ["a"], 30, "the reload", 0.05)
        (fleet.dir / "a/dead").touch()
        fleet.procs["a"].signal(signal.SIGTERM)
        (fleet.dir / "hang").unlink()
        fleet.procs["a"].wait(20)
        fleet.start("b")
        fleet.wait_results("down", "ok")


@limit(120)
def test_a_late_failure_stops_the_rollout_and_rolls_back(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        fleet.procs["c"].signal(signal.SIGSTOP)  # so that the rollout cannot finish
        c.ctl("set", "app/conf", "late")
        fleet.wait_results("ok", "ok", "waiting")
        (fleet.dir / "trigger").touch()
        says(fleet.wait(1), "passed its test, but the service then failed")
        fleet.procs["c"].signal(signal.SIGCONT)
        wait_for(lambda: fleet.confs() == ["first"] * 3 and "is rejected" in fleet.procs["c"].said(), 30, "the rollback", 0.05)
        equal(fleet.loaders("late"), ["a", "b"], "the hosts that have loaded it")


@limit(120)
def test_only_the_canary_runs_a_version_at_first_and_only_it_pays_the_time(env):
    with env.cluster(1) as c, Fleet(c, "abc", "--canary-time", "1s") as fleet:
        def canaries():
            return sum(proc.said().count("is the canary for") for proc in fleet.procs.values())

        def begin(conf):
            before = canaries()
            c.ctl("set", "app/conf", conf)
            wait_for(lambda: canaries() > before, 30, "the canary", 0.05)

        equal(canaries(), 1, "the number of canaries")
        fleet.options = "--canary-time", "1h"
        for name in "abc":
            fleet.stop(name)
            fleet.start(name)
        fleet.wait_settled()
        begin("late")
        says(c.ctl("rollout"), "the canary", "rollout urgent")
        (fleet.dir / "trigger").touch()
        fleet.wait(1)
        equal(len(fleet.loaders("late")), 1, "the hosts that have loaded it")
        begin("second")
        fleet.set("first", 0)  # restoring the previous version cuts --canary-time short
        equal(fleet.confs(), ["first"] * 3, "the files")
        begin("third")
        c.ctl("rollout", "urgent", "app")
        fleet.wait(0)


@limit(120)
def test_the_same_host_goes_first_after_an_undo(env):
    with env.cluster(1) as c, Fleet(c, "abcd") as fleet:
        for _ in range(4):
            deploy(c, {"conf": "bad"}, "--wait", code=1)
            fleet.wait_settled()
        equal(len(fleet.loaders("bad")), 1, "the hosts that have loaded it")


@limit(120)
def test_a_version_that_ends_a_sick_service_reaches_no_other(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        for name in "abc":
            (fleet.dir / name / "sick").touch()
        fleet.wait_results("sick", "sick", "sick")
        c.ctl("set", "app/conf", "kill")
        fleet.wait_results("failed", "sick", "sick")
        equal((len(fleet.loaders("kill")), rollout_of(c)["state"]), (1, "rejected"), "the hosts that have loaded it, and the state")


@limit(120)
def test_a_sick_host_has_no_vote_and_a_fix_reaches_a_sick_fleet(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        (fleet.dir / "a/sick").touch()
        fleet.wait_results("sick", "ok", "ok")
        fleet.set("bad", 1)
        check("a" not in fleet.loaders("bad"), "the sick host has gone first")
        says(fleet.set("second", 0), "a: sick")
        equal(fleet.confs(), ["second"] * 3, "the files")
        (fleet.dir / "a/sick").unlink()
        fleet.wait_settled()
        for name in "abc":
            (fleet.dir / name / "sick").touch()
        c.ctl("set", "app/conf", "cure")
        wait_for(lambda: fleet.confs() == ["cure"] * 3, 60, "the fix", 0.1)
        fleet.wait_results("ok", "ok", "ok")


@limit(120)
def test_one_sick_host_tries_a_version_and_keeps_its_turn(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        for name in "abc":
            (fleet.dir / name / "sick").touch()
        fleet.wait_results("sick", "sick", "sick")
        says(fleet.set("second", 6), "whose service is broken")
        equal(len(fleet.loaders("second")), 1, "the hosts that have loaded it")
        for name in "abc":
            (fleet.dir / name / "sick").unlink()
        fleet.wait_settled()


@limit(120)
def test_of_the_hosts_that_an_outage_has_broken_only_one_tries_a_version(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        fleet.procs["c"].signal(signal.SIGSTOP)  # so that the rollout cannot finish
        c.ctl("set", "app/conf", "second")
        fleet.wait_results("ok", "ok", "waiting")
        for name in "ab":
            fleet.procs[name].signal(signal.SIGSTOP)
            (fleet.dir / name / "sick").touch()
        for name in "ab":
            fleet.procs[name].signal(signal.SIGCONT)
        wait_for(lambda: all("\nhealth 2\n" in fleet.report(name) for name in "ab"), 30, "two broken hosts", 0.1)
        fleet.procs["c"].signal(signal.SIGCONT)
        says(fleet.set("third", 6), "waiting for a, whose service is broken")
        equal(fleet.loaders("third"), ["a"], "the hosts that have loaded it")
        c.ctl("set", "app/conf", "cure")
        fleet.wait_results("ok", "ok", "ok")


@limit(120)
def test_a_new_host_whose_service_is_sick_tries_again(env):
    with env.cluster(1) as c, Fleet(c, "a") as fleet:
        (fleet.dir / "b").mkdir()
        for name in "sick", "lacks-module":
            (fleet.dir / "b" / name).touch()
        fleet.start("b")
        wait_for(lambda: "is not loaded" in fleet.procs["b"].said(), 30, "the failed check", 0.05)
        (fleet.dir / "b/lacks-module").unlink()
        wait_for(lambda: fleet.confs() == ["first"] * 2, 60, "the second attempt", 0.1)


@limit(120)
def test_a_host_that_is_behind_tests_an_urgent_version_once(env):
    with env.cluster(1) as c, Fleet(c, "ab") as fleet:
        fleet.leave_behind("b")
        fleet.set("bad", 1)
        c.ctl("rollout", "urgent", "app")
        fleet.wait_results("failed", "failed")


@limit(120)
def test_local_edits_are_reverted_at_once_but_reloaded_in_turns(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        def reloads():
            return sorted((fleet.dir / name / "loads").read_text().count("first") for name in "abc")

        (fleet.dir / "hang").touch()
        fleet.stop("c")
        for name in "abc":
            (fleet.dir / name / "site/conf").write_text("edit")
        fleet.start("c")
        fleet.wait_results("testing", "problem", "problem")
        wait_for(lambda: reloads()[-1] == 2, 20, "the first reload")
        equal((fleet.confs(), reloads()), (["first"] * 3, [1, 1, 2]), "the files and the reloads")
        (fleet.dir / "hang").unlink()
        fleet.wait_results("ok", "ok", "ok")
        equal(reloads(), [2, 2, 2], "the reloads")


@limit(120)
def test_a_host_that_is_behind_vetoes_nothing_and_tries_again(env):
    with env.cluster(1) as c, Fleet(c, "ab") as fleet:
        fleet.leave_behind("b")
        fleet.set("third", 6)
        equal(fleet.confs(), ["third", "first"], "the files")
        (fleet.dir / "b/lacks-module").unlink()
        fleet.wait_results("ok", "ok")


@limit(120)
def test_deleted_reports_do_not_spread_a_rejected_version(env):
    with env.cluster(1) as c, Fleet(c, "abc") as fleet:
        fleet.set("bad", 1)
        wait_for(lambda: all("is rejected" in proc.said() for proc in fleet.procs.values()), 30, "the rejection", 0.05)
        (tester,) = fleet.loaders("bad")
        fleet.stop(tester)
        c.ctl("delete", "-r", ".raftfs-sync")
        fleet.wait_results("down", "waiting", "waiting")
        says(fleet.wait(6), f"waiting for {tester}, whose status report is missing")
        fleet.start(tester)
        fleet.wait_results("failed", "not loaded", "not loaded")
        equal(fleet.loaders("bad"), [tester], "the hosts that have loaded it")


@limit(120)
def test_clones_take_turns_and_keep_their_names(env):
    with env.cluster(1) as c, Fleet(c, "a") as fleet:
        for home in "bc":
            shutil.copytree(fleet.dir / "a", fleet.dir / home, symlinks=True)
            fleet.start(home, "a")
        fleet.wait_results("ok", "ok", "ok")
        names = sorted(results_of(c))
        fleet.set("bad", 1)
        fleet.stop("b")
        fleet.start("b", "a")
        c.ctl("set", "app/conf", "second")
        fleet.wait_results("ok", "ok", "ok")
        equal((len(fleet.loaders("bad")), sorted(results_of(c))), (1, names), "the loads of the bad version, and the names")


@limit(180)
def test_a_large_board_with_many_old_reports(env):
    with env.cluster(1) as c, Fleet(c, [f"h{i}" for i in range(18)]) as fleet:
        fleet.set("bad", 1)
        fleet.set("second", 0)
        equal((len(fleet.loaders("bad")), fleet.confs()), (1, ["second"] * 18), "the loads of the bad version, and the files")
        for name in fleet.names[1:]:
            fleet.stop(name)
        report = fleet.report("h1")
        (env.dir / "old").mkdir()
        for i in range(1100):
            (env.dir / f"old/gone{i}.report").write_text(report)
        c.ctl("import", shutil.make_archive(env.dir / "old", "tar", env.dir / "old"), ".raftfs-sync/app")
        fleet.set("third", 0)
        wait_for(lambda: len(results_of(c)) == 1025, 90, "fewer reports", 0.5)
