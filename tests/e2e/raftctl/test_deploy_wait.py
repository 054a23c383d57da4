"""How a rollout is shown to users: `deploy --wait`, `rollout`, `status`, `doctor` and the metrics."""

import json
import os
import re
import shutil
import signal
import stat

from clusters import certified, with_history
from harness import Proc, check, equal, limit, program, text_of, wait_for
from metrics import get, observed_cluster, samples

# If a version contains the word "slow", this check waits until the file `go` exists. If it contains "bad", the check fails,
# unless the file `forgive` exists.
CHECK = ('while grep -rqs slow "$RAFTFS_SYNC_DIR/" && [ ! -e go ]; do sleep 0.05; done; '
         '[ -e forgive ] || { [ -e "$RAFTFS_SYNC_DIR/conf" ] && ! grep -rqs bad "$RAFTFS_SYNC_DIR/"; }')


def says(done, *words):
    for word in words:
        check(word in text_of(done), f"{word!r} is missing in: {text_of(done)}")


class Site:
    """Hosts that sync web/app, and a local directory to deploy there."""

    def __init__(self, cluster):
        self.cluster, self.dir, self.procs = cluster, cluster.directory, {}
        self.source = self.dir / "source"
        with_history(cluster)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        (self.dir / "go").touch()
        for proc in self.procs.values():
            proc.kill()

    def spawn(self, name, *args):
        self.procs[name] = Proc(name, [program("raftctl"), "--cluster", self.cluster.toml, *args], self.dir / f"{name}.log", cwd=self.dir)
        return self.procs[name]

    def start(self, name, *more):
        self.spawn(name, "sync", "web/app", self.dir / name, "--check", CHECK, "--quiet-time", "20ms", *more)

    def start_all(self, n, *more):
        self.deploy({"conf": "1"})
        for i in range(n):
            self.start(f"h{i}", "--name", f"h{i}", *more)
        self.reaches(*["ok"] * n)

    def fill(self, files):
        shutil.rmtree(self.source, ignore_errors=True)
        for name, text in files.items():
            (self.source / name).parent.mkdir(parents=True, exist_ok=True)
            (self.source / name).write_text(text)
        return self.source

    def deploy(self, files, *more, key="web/app", code=0):
        return self.cluster.ctl("deploy", self.fill(files), key, *more, code=code, seconds=40)

    def deploy_slowly(self, name, text):
        (self.dir / "go").unlink(missing_ok=True)
        proc = self.spawn(name, "deploy", self.fill({"conf": f"slow {text}"}), "web/app", "--wait")
        wait_for(lambda: "changed" in proc.said() and "testing" in self.results(), 20, "the test to begin", 0.05)
        return proc

    def hosts(self):
        return [h for d in json.loads(self.cluster.ctl("rollout", "--json").stdout)["directories"] for h in d["hosts"]]

    def results(self):
        return sorted(h["result"] for h in self.hosts())

    def reaches(self, *results):
        wait_for(lambda: self.results() == sorted(results), 20, f"the results {results}", 0.05)

    def conf(self):
        return self.cluster.ctl("get", "web/app/conf").stdout.decode().strip()

    def findings(self):
        return [f for f in json.loads(self.cluster.ctl("doctor", "--json", code=None).stdout)["findings"] if f["check"] == "sync"]


def state_of(top):
    def contents(p):
        return os.readlink(p) if p.is_symlink() else (p.is_file() and p.read_bytes(), {x: os.getxattr(p, x) for x in os.listxattr(p)})
    return {p: (stat.filemode(p.lstat().st_mode), p.lstat().st_uid, contents(p)) for p in top.rglob("*")}


@limit(90)
def test_a_rejected_deployment_is_undone_without_the_history(env):
    with env.cluster(1) as c, Site(c) as site:
        says(site.deploy({"conf": "1"}, "--wait", code=1), "no running host", "nothing was deployed")
        site.start_all(3, "--one-at-a-time")
        c.ctl("history", "off", "--yes")
        good = {"conf": "2", "sub/large": "x" * 2500000, "sub/empty": "", "mode": "m", "kind": "k", "run/a.pid": "1", "run/b": "b"}
        says(site.deploy(good, "--wait", "--owner", "12:13"), "h0: ok", "h2: ok", "runs on 3 of 3 hosts")
        top = c.mount() / "web/app"
        (top / "link").symlink_to("conf")
        (top / "mode").chmod(0o600)
        for name in ("conf", "sub"):
            os.setxattr(top / name, "user.note", b"kept")
        c.ctl("rollout", "wait", "web")
        before = state_of(top)
        bad = {"conf": "bad", "mode": "m", "kind/new": "n"}
        site.deploy(bad, "--wait", "--dry-run", "--names-only", code=5)
        done = site.deploy(bad, "--wait", "--exclude", "*.pid", "--yes", code=1)
        says(done, ": failed: ")
        check(re.search(r"h\d, \S*h\d: did not load the rejected version\nthe deployment was undone", text_of(done)), text_of(done))
        equal(site.results(), ["ok"] * 3, "the results after the undo")
        for files, key in (({"x": "bad"}, "web/app/new/deep"), ({"app/conf": "bad"}, "web"), ({"web/app/conf": "bad"}, "/")):
            equal(state_of(top), before, "the files after the undo")
            result = json.loads(site.deploy(files, "--wait", "--json", "--force", key=key, code=1).stdout)["rollout"]
            equal((result["state"], result["undone"]), ("rejected", True), f"the result for {key}")
        equal(state_of(top), before, "the files after the last undo")


@limit(90)
def test_a_rejected_version_and_a_host_that_stays_behind_are_shown(env):
    c, ports = observed_cluster(env, 1)

    def counts_become(*wanted):
        def counts():
            now = samples(get(ports[1], "/metrics")[2])
            return now["raftfs_sync_rejected"], now["raftfs_sync_hosts_behind"]
        wait_for(lambda: counts() == wanted, 20, f"the metrics {wanted}", 0.1)

    with c, Site(c) as site:
        site.start_all(2, "--one-at-a-time")
        c.ctl("set", "web/app/conf", "bad")
        says(c.ctl("rollout", "wait", "web/app", code=1), "is rejected")
        says(c.ctl("status"), "warning: web/app: version", "is rejected")
        equal([f["result"] for f in site.findings()], ["warning"], "findings of doctor")
        counts_become(1, 0)
        says(site.deploy({"conf": "bad"}, "--wait", code=1), "nothing to change", "rejected")
        says(site.deploy({"conf": "bad too"}, "--wait", code=6), "the previous version was rejected")

        failed = next(h["name"] for h in site.hosts() if h["result"] == "failed")
        says(c.ctl("rollout", "forget", "web/app", failed, code=1), "is still syncing")
        site.procs[failed[-2:]].signal(signal.SIGTERM)
        wait_for(lambda: not all(h["up"] for h in site.hosts()), 20, "the host to stop", 0.05)
        says(c.ctl("rollout", "forget", "web/app", failed, "--yes"), "no longer rejected")
        site.reaches("failed")
        (site.dir / "forgive").touch()
        c.ctl("rollout", "retry", "web/app")
        c.ctl("rollout", "wait", "web/app")

        site.start("h9", "--name", "h9", "--one-at-a-time")
        site.reaches("ok", "ok")
        site.procs["h9"].signal(signal.SIGTERM)
        site.reaches("ok", "down")
        counts_become(0, 0)
        says(site.deploy({"conf": "3"}, "--urgent"), "h9: is down")
        says(c.ctl("status"), "1 host stays behind")
        counts_become(0, 1)


@limit(90)
def test_the_wait_outlasts_an_outage_and_spares_the_work_of_others(env):
    with env.cluster(1) as c, Site(c) as site:
        site.start_all(1, "--one-at-a-time")
        deploy = site.deploy_slowly("outage", "bad")
        c.ctl("set", "web/app/.conf.swp", "an open editor")
        c.kill(1)
        c.start(1)
        (site.dir / "go").touch()
        equal((deploy.wait(40), site.conf()), (1, "1"), f"the result of: {deploy.said()}")
        c.ctl("get", "web/app/.conf.swp")

        deploy = site.deploy_slowly("superseded", "bad again")
        c.ctl("set", "web/app/conf", "theirs")
        (site.dir / "go").touch()
        equal((deploy.wait(20), site.conf()), (6, "theirs"), f"the result of: {deploy.said()}")
        site.reaches("ok")

        deploy = site.deploy_slowly("interrupted", "2")
        deploy.signal(signal.SIGINT)
        equal((deploy.wait(20), site.conf()), (6, "slow 2"), f"the result of: {deploy.said()}")
        says(site.deploy({"conf": "slow 2"}, "--wait-timeout", "0.1", code=6), "is still testing", "timed out waiting for the hosts")


@limit(90)
def test_hosts_without_turns_and_a_repeated_version(env):
    with env.cluster(1) as c, Site(c) as site:
        site.start_all(2)
        site.deploy({"conf": "1", "other": "o"}, "--wait")
        says(site.deploy({"other": "o"}, "--wait", code=1), "h0: failed", "h1: failed", "undone")
        (site.dir / "forgive").touch()
        site.deploy({"other": "o"}, "--wait")
        site.deploy({"conf": "2"}, "--wait", "--yes")
        (site.dir / "forgive").unlink()
        site.start("h2", "--name", "h2", "--exec", "false")
        site.reaches("ok", "ok", "failed")
        says(site.deploy({"conf": "bad"}, "--wait", code=1), "with the restored files: h2: failed",
             "the files that the undo restored also failed")


@limit(90)
def test_rights_and_forged_reports(env):
    with certified(env.cluster(1, start=False)) as c, Site(c) as site:
        web1, web2, ci = (c.certificate("client", name) for name in ("web1", "web2", "ci"))
        site.deploy({"conf": "1"})
        for rule in ("web1 read web/app", "web1 write .raftfs-sync/web/app", "web2 write .raftfs-sync/web/app", "ci write web/app"):
            c.ctl("access", "grant", *rule.split())
        c.ctl("access", "revoke", "everyone", "/", "--yes")
        site.start("web1", "--one-at-a-time", *web1)
        site.reaches("ok")
        says(site.deploy({"conf": "2"}, "--wait", *ci, code=4), ".raftfs-sync/web/app", "nothing was deployed")
        c.ctl("status", *ci)
        c.ctl("status", *web2)
        check("refused" not in c.nodes[1].said(), "the node has refused a request, which raises an alarm")
        c.ctl("access", "grant", "ci", "read", ".raftfs-sync/web/app")
        says(site.deploy({"conf": "bad"}, "--wait", *ci, code=1), "web1: failed", "undone")
        c.ctl("rollout", "urgent", "web/app", *web1, code=4)
        equal([f["result"] for f in site.findings()], ["ok"], "findings of doctor")
        c.ctl("access", "grant", "web1", "write", "web/app")
        check("lets that host change" in str(site.findings()), "doctor accepts a host that may write")

        report = c.ctl("get", ".raftfs-sync/web/app/web1.report").stdout
        c.ctl("set", ".raftfs-sync/web/app/web3.report", "-", *web2, data=report)
        c.ctl("set", ".raftfs-sync/web/app/web2.report", "-", *web2, data=report.replace(b"problem ", b"problem \x1b[2J\t\xff"))
        equal(site.results(), ["down", "forged", "ok"], "the results")
        says(c.ctl("rollout"), "its report was written by web2", r"\x1b[2J\t\xff")


@limit(90)
def test_reports_and_orders_are_not_in_the_way(env):
    with env.cluster(1) as c, Site(c) as site:
        first = json.loads(site.deploy({"conf": "1"}, "--json").stdout)["index"]
        c.ctl("rollout", "retry", "web/app")
        c.ctl("undo", first, "--dry-run")
        c.ctl("snapshot", "create", "start")
        site.start_all(1, "--one-at-a-time")
        site.deploy({"conf": "2"}, "--urgent")
        c.ctl("rollout", "retry", "web/app")
        for command in (["log"], ["diff", "--from", "start"], ["revert", "/", "--to", "start", "--dry-run"], ["undo", "/"]):
            text = text_of(c.ctl(*command, code=None))
            check(".raftfs-sync" not in text and "web/app/conf" in text, f"{command} prints: {text}")
        equal(site.conf(), "1", "the file after the undo")
        says(c.ctl("log", ".raftfs-sync", "--all"), "h0.report")


@limit(90)
def test_an_undo_restores_an_empty_directory_but_no_untested_files(env):
    with env.cluster(1) as c, Site(c) as site:
        (c.mount() / "web/app").mkdir(parents=True)
        site.start("h0", "--name", "h0", "--one-at-a-time")
        site.reaches("failed")
        says(site.deploy({"conf": "bad"}, "--wait", code=1), "the deployment was undone", "the sync log on h0")
        site.deploy({"conf": "1"}, "--wait")
        first = site.deploy_slowly("first", "2")
        wait_for(lambda: "still waiting for h0" in first.said(), 30, "the host to be named")
        site.deploy({"conf": "bad and untested"})
        last = site.deploy_slowly("last", "bad")
        (site.dir / "go").touch()
        equal((last.wait(20), site.conf()), (6, "slow bad"), f"the result of: {last.said()}")
        check("never passed on any host" in last.said(), last.said())


@limit(90)
def test_remarks_about_turns_retries_and_destroyed_files(env):
    with env.cluster(1) as c, Site(c) as site:
        site.start_all(1, "--one-at-a-time")
        site.start("h1", "--name", "h1")
        site.reaches("ok", "ok")
        says(c.ctl("rollout"), "at-a-time is not set on h1.")
        check("is not set on h1." in str(site.findings()), "doctor accepts a host without turns")
        says(c.ctl("rollout", "retry", "web/app"), "only verify")
        says(c.ctl("history", "forget", "web/app/conf", "--yes"), "hosts that sync web/app")
        check("hosts that sync" not in text_of(c.ctl("destroy", "other", "-y", "--force")), "destroy names hosts that lack the key")
        says(c.ctl("destroy", "-r", "web", "--yes"), "hosts that sync web/app")
        says(c.ctl("rollout"), "the directory is missing, so")
