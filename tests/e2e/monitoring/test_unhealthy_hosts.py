"""Sick and broken hosts and rejected versions, in `doctor`, in the metrics and on the status page."""

import json
import shutil
from pathlib import Path

from harness import Skipped, check, equal, limit, run, text_of, wait_for
from watched_rollouts import contains, watched_cluster

PAGE_RUNNER = Path(__file__).parent.parent / "lib/page_without_browser.js"


@limit(120)
def test_doctor_and_the_metrics_show_sick_and_broken_hosts(env):
    with watched_cluster(env) as w:
        w.start("a")
        w.start("b")
        w.wait_results(a="ok", b="ok")
        w.ctl("set", "app/conf", "kill")
        w.wait_metrics(directories=1, rejected=1, hosts_unhealthy=1, blocked=1)
        broken, other = "ab" if (w.dir / "a/dead").exists() else "ba"
        (w.dir / other / "dead").touch()
        w.wait_metrics(hosts_unhealthy=2)
        contains(w.warnings(), "2 hosts are unhealthy")
        findings = w.findings()
        contains(findings[1], f"(broken by a change): {broken}: ", "deploy corrected files")
        contains(findings[2], f"not because of a change): {other}: sick", "fix the service")
        check("retry" not in str(findings[1:3]), f"a retry does not repair a service: {findings}")


@limit(120)
def test_the_page_is_not_green_beside_a_failed_or_unread_rollout(env):
    def page_shows(level, advice, *failing_path):
        done = run(["node", PAGE_RUNNER, f"http://127.0.0.1:{w.port}", *failing_path], env.dir, 30)
        equal(done.returncode, 0, text_of(done))
        page = json.loads(done.stdout)
        return page["level"] == level and advice in page["advice"] and page["tile"][1:]

    def tile_with(*verdict):
        return wait_for(lambda: page_shows(*verdict), 30, f"the page to show {verdict}", 0.2)

    if shutil.which("node") is None:
        raise Skipped("Node.js is not installed")
    with watched_cluster(env, 3) as w:
        w.start("a")
        w.wait_results(a="ok")
        equal(tile_with("good", ""), ["1", "synced directory", ""], "the tile")
        equal(tile_with("warn", "cannot read the state of the mounts", "/metrics"), ["1", "synced directory", ""], "the tile")
        w.ctl("set", "app/conf", "bad")
        equal(tile_with("warn", "has a rejected version"), ["1", "rejected", "warn"], "the tile")
        w.ctl("set", "app/conf", "kill")
        tile_with("warn", "1 syncing host is unhealthy")
        w.cluster.kill(2, 3)
        wait_for(lambda: page_shows("bad", "does not accept writes") == ["unknown", ""], 30, "the rollouts to be unknown", 0.2)
