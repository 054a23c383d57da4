"""Debian's Prometheus with the settings of docs/guide/monitoring.md, the rules, and every query of the dashboard.
Part of `make test-platforms`. Each test has its own network, which needs root."""

import json
import math
import re
import shutil
import textwrap
import urllib.parse
from contextlib import contextmanager

import yaml

import harness
from harness import TREE, Proc, check, equal, limit, run, wait_for
from metrics import get, observed_cluster

CLONE_NEWNET = 0x40000000
PORT = 9090
RULES = TREE / "contrib/prometheus/raftfs.rules.yml"
DASHBOARD = json.loads((TREE / "contrib/grafana.json").read_text())


def ask(path, **arguments):
    status, _, text = get(PORT, f"/api/v1/{path}?{urllib.parse.urlencode(arguments)}")
    equal(status, 200, f"the status of {path} {arguments}: {text}")
    return json.loads(text)["data"]


def values_of(query):
    return [float(row["value"][1]) for row in ask("query", query=query)["result"]]


def settings_of_manual(ports):
    page = (TREE / "docs/guide/monitoring.md").read_text()
    settings = yaml.safe_load(textwrap.dedent(re.search(r"(?m)^    rule_files:\n(?:    .*\n)+", page)[0]))
    settings["rule_files"] = [path.replace("/usr/share/raftfs", str(TREE / "contrib")) for path in settings["rule_files"]]
    settings["scrape_configs"][0]["static_configs"][0]["targets"] = [f"127.0.0.1:{port}" for port in ports.values()]
    return settings


@contextmanager
def scraped_cluster(env, has_default_interval):
    check(shutil.which("prometheus"), "the package prometheus is missing")
    check(harness.LIBC.unshare(CLONE_NEWNET) == 0, "cannot create a network namespace: the test needs root")
    equal(run(["ip", "link", "set", "lo", "up"], env.dir).returncode, 0, "the exit code of ip")
    cluster, ports = observed_cluster(env)
    with cluster:
        settings = settings_of_manual(ports)
        if has_default_interval:
            del settings["scrape_configs"][0]["scrape_interval"]
        (env.dir / "prometheus.yml").write_text(yaml.safe_dump(settings))
        server = Proc("prometheus", ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
                                     f"--web.listen-address=127.0.0.1:{PORT}"], env.dir / "prometheus.log", cwd=env.dir)
        try:
            wait_for(lambda: "Server is ready" in server.said(), 60, "Prometheus to start", every=0.2)
            yield cluster
        finally:
            server.kill()


def work_until_scraped_twice(cluster):
    mount = cluster.mount()

    def is_scraped():
        (mount / "color").write_text("blue")
        equal(cluster.ctl("get", "color").stdout.strip(), b"blue", "the value")  # the mount would read from its cache
        return len(values_of("count_over_time(raftfs_build_info[10m]) >= 2")) == 3
    wait_for(is_scraped, 150, "two samples of each node", every=0.5)


# The dashboard's rates and latencies cover the last five minutes. They do not use $__rate_interval, because Grafana
# computes that from its own settings, and assumes a scrape interval of 15 seconds.
def check_dashboard():
    variable = next(v for v in DASHBOARD["templating"]["list"] if v["name"] == "cluster")
    metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", variable["query"]["query"]).groups()
    equal(ask(f"label/{label}/values", **{"match[]": metric}), ["e2e"], "the clusters that the dashboard offers")
    for choice in (variable["allValue"], "e2e"):
        empty = [(panel["title"], target["refId"]) for panel in DASHBOARD["panels"] for target in panel["targets"]
                 if not any(map(math.isfinite, values_of(target["expr"].replace("$cluster", choice))))]
        equal(empty, [], f"the queries without data for the cluster {choice}")


def check_rules():
    def evaluated():
        rules = ask("rules")["groups"][0]["rules"]
        return all(rule["health"] != "unknown" for rule in rules) and rules
    rules = wait_for(evaluated, 90, "Prometheus to evaluate the rules", every=1)
    equal({rule["name"]: rule["health"] for rule in rules},
          {rule["alert"]: "ok" for rule in yaml.safe_load(RULES.read_text())["groups"][0]["rules"]}, "the health of the rules")
    equal([rule["name"] for rule in rules if rule["state"] == "firing"], [], "the alarms of a healthy cluster")
    for metric, span in re.findall(r"(raftfs_\w+)(\[\w+\])", RULES.read_text()):
        equal(len(values_of(f"count_over_time({metric}{span}) >= 2")), len(values_of(f"count_over_time({metric}[1h]) >= 2")),
              f"the series with two samples in {metric}{span}")


@limit(400)
def test_the_settings_of_the_manual_fill_the_dashboard_and_report_a_dead_node(env):
    with scraped_cluster(env, has_default_interval=False) as cluster:
        work_until_scraped_twice(cluster)
        check_dashboard()
        check_rules()
        cluster.kill(3)
        wait_for(lambda: values_of('ALERTS{alertname="RaftfsNodeDown", alertstate="firing"}') == [1], 210, "RaftfsNodeDown", every=1)


@limit(300)
def test_the_default_interval_fills_the_dashboard(env):
    with scraped_cluster(env, has_default_interval=True) as cluster:
        work_until_scraped_twice(cluster)
        check_dashboard()
        check_rules()
