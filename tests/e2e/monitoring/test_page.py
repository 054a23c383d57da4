"""The status page, metrics and alarms of a cluster from `raftctl init`, and the completion of its names."""

import re
import socket
from pathlib import Path

import yaml

from completion import complete
from harness import TREE, check, equal, free_ports, limit, wait_for
from managed import ManagedCluster
from metrics import get, samples
from status_page import NAMES, PICTURES, StatusPage, default_port, overview, picture, printed_port
from witnesses import add_witness

RULES = yaml.safe_load((TREE / "contrib/prometheus/raftfs.rules.yml").read_text())["groups"][0]["rules"]


def wait_states(port, *states):
    """Wait until the overview has these (role, health) for NAMES, and return it."""
    def found():
        o = overview(port)
        return o and [(n["name"], n.get("role"), n["health"]) for n in o["nodes"]] == [(n, *s) for n, s in zip(NAMES, states)] and o
    return wait_for(found, 20, f"the states {states}")


def verdict_of_status(host):
    return host.ctl("status").splitlines()[-1]


def check_verdict(host, port, words):
    def agree():
        verdict = (overview(port) or {}).get("verdict", "")
        return words in verdict and verdict == verdict_of_status(host)
    wait_for(agree, 20, f"the page and `raftctl status` to say: {words}")


def check_nothing_secret_is_served(host, port):
    host.ctl("cert", "create", "secret-service", "--role", "reader", "--out", host.directory / "service")
    host.ctl("set", "secret-key", "secret-value")
    host.ctl("--cluster", host.directory / "service/cluster.toml", "set", "secret-key", "secret-value", code=4)
    host.wait_said("secret-service.* refused")
    served = get(port, "/api/status")[2] + get(port, "/metrics")[2]
    check("leader of term" in served, "the page has no events")
    equal(re.findall(".{0,60}secret.{0,60}", served), [], "secrets on the page")
    for name, status in (("localhost", 200), ("localhost:9", 200), ("[::1]:9", 200), ("site.example", 403),
                         ("127.0.0.1.site.example:9", 403)):
        equal([get(port, path, Host=name)[0] for path in ("/", "/api/status", "/metrics")], [status, status, 200], f"answers for {name}")


def check_names_are_completed(host, is_up):
    nodes = {"1", "2", "3", *NAMES}
    for line in ("member remove ", "transfer ", "join a b --replace "):
        equal(complete(host.directory, f"raftctl --data-dir {host.data} {line}"), nodes, f"words for {line}")
    for line, words in (("cert revoke ", {*NAMES, "secret-service"}), ("group add web alpha s", {"secret-service"}),
                        ("access grant ", {*NAMES, "secret-service", "everyone"}), ("get s", {"secret-key"} if is_up else set())):
        equal(complete(host.directory, f"raftctl --data-dir {host.data} {line}"), words, f"words for {line}")


@limit(120)
def test_a_follower_shows_all_nodes_and_the_verdict_of_status(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow(*NAMES)
        a.ctl("transfer", 1)
        port = printed_port(b)
        seen = wait_states(port, ("leader", "ok"), ("follower", "ok"), ("follower", "ok"))
        equal((seen["leader"], seen["level"]), (1, "good"), "leader and level")
        check_verdict(b, port, "survives 1 more failure")
        check_nothing_secret_is_served(a, printed_port(a))
        check_names_are_completed(b, True)

        metrics = {name.split("{")[0] for name in samples(get(printed_port(a), "/metrics")[2])}
        equal({m for rule in RULES for m in re.findall(r"raftfs_\w+", rule["expr"])} - metrics, {"raftfs_standby_behind_seconds"},
              "metrics of the alarms that a leader without standbys lacks")

        c.kill()
        equal(wait_states(port, ("leader", "ok"), ("follower", "ok"), (None, "down"))["level"], "warn", "the level with a dead node")
        a.kill()
        check_verdict(b, port, "no majority, as far as this host can see: 1 of 3")
        seen = overview(port)
        equal((seen["leader"], seen["level"], [n["name"] for n in seen["nodes"] if n["health"] == "down"]), (0, "bad", ["alpha", "gamma"]),
              "leader, level and dead nodes without a quorum")
        b.kill()
        check_names_are_completed(b, False)


@limit(90)
def test_a_port_in_use_stops_neither_init_nor_a_node(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            wait_for(lambda: is_bound(other, a), 5, "a node port whose default page port is free")
            other.listen()
            taken = default_port(a)
            for wrong, code in ((taken, 1), (a.address, 1), ("70000", 2), ("a b", 2), ("", 2)):
                check(f"--metrics {wrong}:" in a.fail("init", "--metrics", wrong, code=code), f"the error for --metrics {wrong}")
            a.init()
            check(printed_port(a) > taken, "init has chosen a port that is in use")
            equal(get(printed_port(a), "/ready")[0], 200, "/ready at the printed address")
            a.kill()
            a.toml.write_text(re.sub(r"metrics_.*\n", "", a.toml.read_text()))  # as earlier releases have written it
            a.start()
            a.wait_said(f"{taken}.*runs without metrics")
            a.ctl("set", "color", "blue")
        a.wait_said(f"web page at http://127.0.0.1:{taken}/")
        equal(get(taken, "/health")[0], 200, "/health once the port is free")

        port = free_ports(1)[0]
        b = cluster.host("b").join(a.invite(), "--metrics", f"127.0.0.2:{port}")
        check(f"http://127.0.0.2:{port}/" in b.said(), f"join has printed: {b.said()}")
        equal(get(port, "/health", "127.0.0.2")[0], 200, "/health at the address of --metrics")
        c = cluster.host("c").join(a.invite(), "--metrics", "off")
        check("http://" not in c.said(), f"a host without a page has printed: {c.said()}")


def is_bound(sock, host):
    """Bind the default port of the host's page, or else give the host another address."""
    try:
        sock.bind(("127.0.0.1", default_port(host)))
    except OSError:
        host.address = f"127.0.0.1:{free_ports(1)[0]}"
        return False
    return True


def test_the_manual_lists_the_alarms_of_the_rules_file():
    rows = [line for line in (TREE / "docs/reference/alerts.md").read_text().splitlines() if line.startswith("| **")]
    equal(rows, [f"| **{r['alert']}**, {r['labels']['severity']} | "
                 f"{r['annotations']['summary']} | {r['annotations']['description']} |" for r in RULES], "rows of alerts.md")
    tested = set(re.findall(r'alertname="(\w+)"', (TREE / "tests/alarms/rules_test.yml").read_text()))
    equal({r["alert"] for r in RULES} - tested, set(), "alarms that no test makes fire")


@limit(180)
def test_the_page_of_a_follower_in_a_browser(env):
    with StatusPage(env.dir) as page, ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow(*NAMES)

        def shows_changes():
            (b / "color").write_text("blue")
            return page.figure("changes") not in ("", "– ", "0 / s")

        a.ctl("transfer", 1)
        page.open(b)
        page.wait_texts("#hosts td.name", *NAMES)
        page.wait_texts("#hosts td.state", "leader", "follower", "follower")
        page.wait_texts(".at small", "up to date", "up to date", "up to date")
        page.wait_texts("#verdict.good p", "The cluster is working", verdict_of_status(b))
        tops = page.value("['verdict', 'tiles', 'hosts', 'term', 'logs', 'latency'].map(id => $(id).getBoundingClientRect().top)")
        equal(tops, sorted(tops), "the positions of the parts")
        page.wait_figure("mounts", "3 of 3working")
        page.wait_figure("last change", r"nonesince [\d:]+|([3-9]|\d\d)s ago")
        wait_for(shows_changes, 20, "the page to show the changes, which only the leader counts")
        page.wait_figure("last change", "[0-2]s ago")
        page.wait_figure("size of all files", "4 B")
        equal((page.figure("files and directories"), page.figure("last backup")), ("2", "none yet"), "figures")
        c.ctl("backups", "now")
        page.wait_figure("last backup, on gamma", "0min ago")
        if PICTURES:
            picture(page, "follower")
        c.kill()
        page.wait_texts("#hosts td.state", "leader", "follower", "down")
        page.wait_headline("warn", "gamma is down")
        check(page.value("document.title").endswith(" · gamma is down"), "the title does not name the problem")
        page.wait_advice("Run raftctl doctor on gamma")
        page.wait_advice("1 mount is lost")
        page.wait_figure("mounts", "2 of 3working")
        if PICTURES:
            picture(page, "node-down")
        a.kill()
        page.wait_texts("#verdict.bad > #headline, #leader", "The cluster does not accept writes", "no leader")
        basis = "no majority, as far as this host can see: 1 of 3 voters works, but a majority needs 2. This rests on the member list"
        wait_for(lambda: page.texts("#tolerance")[0].startswith(basis), 30, "the page to say what its verdict rests on", every=0.1)
        page.wait_figure("mounts", "unknown")
        if PICTURES:
            picture(page, "no-quorum")
        b.kill()
        page.wait_texts(".outdated #headline", "No connection to beta")
        if PICTURES:
            page.screenshot(Path(PICTURES) / "page-no-connection.png")
        equal(page.errors, [], "errors in the page")


@limit(180)
def test_the_pages_of_two_servers_and_a_witness_in_a_browser(env):
    one_copy = "New writes are only on the disk of node 1"
    with StatusPage(env.dir) as page, ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow(*NAMES[:2])
        witness = add_witness(cluster, a, NAMES[2])
        a.ctl("transfer", 1)
        page.open(witness)
        page.wait_texts("#hosts td.state", "leader", "follower", "witness")
        page.wait_texts("#verdict.good p", "The cluster is working", verdict_of_status(a))
        equal(page.texts(".tile, .plot, #figures"), [], "numbers that a witness cannot know")
        equal((page.texts("#hosts td.disk")[:2], len(page.texts("#witness"))), (["–", "–"], 1), "the servers' disks, and the explanation")
        b.kill()
        (a / "color").write_text("blue")
        page.wait_advice(one_copy)
        if PICTURES:
            picture(page, "witness")

        page.open(a)
        page.wait_texts("#hosts td.state", "leader", "down", "witness")
        page.wait_advice(one_copy)
        page.wait_texts("#verdict.warn #headline, #witness", "beta is down")
        if PICTURES:
            picture(page, "one-copy")
        b.start()
        page.wait_texts("#verdict.good #advice", "")
        page.wait_figure("mounts", "2 of 2working")
        witness.kill()
        page.wait_texts("#hosts td.state", "leader", "follower", "witness, down")
        equal(page.figure("last backup"), "none yet", "the last backup, which cannot be on the witness")
        equal(page.errors, [], "errors in the page")
