"""The headline of the status page names the worst problem, and the page lists the rollouts without private names."""

import json
import re

from harness import TREE, check, equal, limit
from managed import ManagedCluster
from metrics import get
from sites import join_standbys, wait_applied
from status_page import NAMES, PICTURES, StatusPage, picture, printed_port
from watched_rollouts import SERVICE, WatchedRollouts, watched_cluster

# Returns the headline and the advice for a healthy cluster with these changes to its overview and to the health of its nodes.
VERDICT_WITH = """((changes, healths) => {
    const real = combine(), overview = { ...real.overview, level: "good", problems: [], ...changes };
    const nodes = real.nodes.map((n, i) => ({ ...n, health: healths[i] ?? "ok", warning: undefined }));
    drawState({ ...real, overview, nodes, mounts: {}, rollouts: {} });
    return [$("verdict").className, $("headline").textContent, ...[...$("advice").children].map(p => p.textContent)];
})(%s, %s)"""
TOO_WIDE = "[...document.querySelectorAll('#verdict, .card, .at')].filter(e => e.scrollWidth > e.clientWidth).map(e => e.id)"


def kinds_in(path, pattern):
    """The quoted words in the matches of `pattern` in a source file."""
    return set(re.findall(r'"([a-z ]+)"', " ".join(re.findall(pattern, (TREE / path).read_text()))))


def check_fits(page):
    for width in 1280, 700, 320:
        page.call("Emulation.setDeviceMetricsOverride", width=width, height=1700, deviceScaleFactor=1, mobile=False)
        equal(page.value(TOO_WIDE), [], f"what is too wide at {width} pixels")


def test_each_kind_of_problem_has_a_headline():
    sent = (kinds_in("src/status/verdict.c", r"(?:add_fault|classify_warning)\(v, [^;]*;|return [^;]*split[^;]*;") |
            kinds_in("src/client/health/warnings.c", r'\{"[a-z ]+", \w+\}') |
            kinds_in("src/client/health/view.c", r'case NODE_\w+: return "[a-z ]+"'))
    check({"clone", "moved", "no route", "down"} <= sent, f"the search has missed kinds: {sent}")
    equal(sent - kinds_in("src/metrics/page.html", r'(?m)^\t\["[a-z ]+",'), set(), "kinds without a headline")


@limit(120)
def test_the_worst_problem_is_the_headline(env):
    def verdict(*healths, **changes):
        return page.value(VERDICT_WITH % (json.dumps(changes), json.dumps(healths)))

    def problem(kind, text="text", node=0):
        return {"kind": kind, "text": text, "node": node}

    with StatusPage(env.dir) as page, ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host(NAMES[0]).init()
        page.open(a)
        page.wait_headline("warn", "The cluster is working, but has only one voter")
        for name in NAMES[1:]:
            cluster.host(name).join(a.invite())
        page.wait_headline("good", "The cluster is working")
        equal(verdict("catching up", "down", "down")[:2], ["warn", "beta and gamma are down"], "two dead nodes")
        equal(verdict("ok", "disk full", level="bad")[:2], ["bad", "The cluster does not accept writes"], "no writes")
        equal(verdict("diverged", level="bad")[1], "The data of the nodes differs", "diverged data")
        equal(verdict("down", problems=[problem("split brain")])[:2], ["bad", "Split brain: the cluster runs on two sides"], "a split")
        equal(verdict(problems=[problem("slow disk", "slow", 1), problem("clone", "<b>clone</b>", 2)]),
              ["warn", "beta has a running clone", "<b>clone</b>. Run raftctl doctor on beta to find the cause.",
               "Slow. Run raftctl doctor on alpha to find the cause."], "two problems")
        for of_other_release in {"problems": None, "warnings": ["text"]}, {"problems": [problem("new kind")]}:
            equal(verdict(**of_other_release), ["warn", "The cluster needs attention", "Text. "], f"the verdict for {of_other_release}")
        equal(page.errors, [], "errors in the page")


@limit(180)
def test_the_page_names_a_split_and_a_left_out_host(env):
    with StatusPage(env.dir) as page, ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("alpha").init()
        d, = join_standbys(cluster, a, "delta")
        wait_applied(d, a)
        a.kill()
        d.ctl("takeover", "--yes-i-may-lose-data")
        page.open(d)
        page.wait_headline("warn", "A split of the cluster is still open")
        page.wait_advice("node 1 (alpha) has not been heard from")
        check_fits(page)
        if PICTURES:
            picture(page, "split")
        a.launch()
        page.wait_headline("warn", "A left-out host has not rejoined")
        page.wait_advice("raftctl rejoin")
        if PICTURES:
            picture(page, "left-out")
        page.open(a)
        page.wait_headline("bad", "The cluster has moved to other nodes")
        if PICTURES:
            picture(page, "moved")
        equal(page.errors, [], "errors in the page")


@limit(180)
def test_a_rollout_names_only_the_hosts_of_nodes(env):
    with StatusPage(env.dir) as page, ManagedCluster(env.dir, quick_end=True) as cluster, WatchedRollouts(env.dir, [], 0) as w:
        def sync(key, name, *access):
            w.spawn(name, "sync", key, env.dir / name / "site", "--name", name, *SERVICE, access=access)

        a, b, c = cluster.grow(*NAMES)
        a.ctl("cert", "create", "secret-service", "--role", "client", "--out", env.dir / "service")
        for key in "secret-app", "secret-web":
            a.ctl("set", f"{key}/conf", "1")
        sync("secret-app", "secret-1", "--data-dir", a.data)
        sync("secret-web", "secret-2", "--data-dir", b.data)
        for name in "secret-3", "secret-4":
            sync("secret-app", name, "--cluster", env.dir / "service/cluster.toml")
        page.open(c)
        page.wait_texts(".rollout strong, .rollout .pill", "directory 1", "alpha: ok", "2 other hosts: ok", "directory 2", "beta: ok")
        page.wait_headline("good", "The cluster is working")
        if PICTURES:
            picture(page, "rollouts")

        a.ctl("set", "secret-web/conf", "bad")
        page.wait_headline("warn", "1 synced directory has a rejected version")
        page.wait_texts(".rollout strong, .rollout .pill", "directory 2", "beta: failed", "directory 1", "alpha: ok", "2 other hosts: ok")
        rejected = json.loads(a.ctl("rollout", "--json", code=None))["directories"][1]
        equal(page.texts(".rollout .state.warn"), [f"version {rejected['version']}, rejected"], "the state")
        equal(re.findall(".{0,60}secret.{0,60}", get(printed_port(c), "/api/status")[2]), [], "private names on the page")
        check_fits(page)
        if PICTURES:
            picture(page, "rejected")
        equal(page.errors, [], "errors in the page")


@limit(180)
def test_a_long_list_of_rollouts_keeps_the_worst(env):
    with StatusPage(env.dir) as page, watched_cluster(env) as w:
        for i in range(1, 23):
            w.ctl("set", f"app{i:02}/conf", "bad" if i == 22 else "1")
            w.spawn(f"h{i}", "sync", f"app{i:02}", env.dir / f"h{i}/site", *SERVICE)
        page.call("Page.navigate", url=f"http://127.0.0.1:{w.port}/")
        page.wait_texts(".rollout strong", *(f"directory {i}" for i in (22, *range(1, 20))))
        page.wait_texts("#rollouts h2 span", "20 of 22 synced directories, the worst first")
        page.wait_texts(".rollout .pill", "1 host: failed", *["1 host: ok"] * 19)


@limit(120)
def test_the_rollouts_stay_when_the_node_of_the_page_fails(env):
    with StatusPage(env.dir) as page, watched_cluster(env, 3) as w:
        w.start("a")
        page.call("Page.navigate", url=f"http://127.0.0.1:{w.port}/")
        page.wait_texts(".rollout .pill", "1 host: ok")
        w.cluster.kill(1)
        page.wait_headline("warn", "node 1 is down")
        w.ctl("set", "app/conf", "bad")
        page.wait_texts(".rollout .pill", "1 host: failed")
        page.wait_advice("1 synced directory has a rejected version")
        page.wait_headline("warn", "node 1 is down")
