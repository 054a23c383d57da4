"""Standbys at another site: following, switchover, takeover, the return of the old site, drills and preferred leaders."""

import fcntl
import json
import os
import re
import shlex
import signal
import sys
import time

from doctor import Doctor
from harness import Proc, check, equal, is_mounted, limit, program, run, slow, text_of, wait_for
from load import Load
from managed import ManagedCluster
from metrics import get, samples
from sites import (advice_of, block_reports, join_standbys, merge_as_advised, raftctl_argv, reads, standbys_of, status_of,
                   voters_of, wait_applied, writes)
from terminals import on_terminal

CONFIRM = "--yes-i-may-lose-data"


def says(text, *parts):
    for part in parts:
        check(re.search(part, text), f"{part!r} is not in {text!r}")


def cut_sites(cluster, one, other):
    for host in one:
        cluster.network.cut(host.name, *(h.name for h in other))


@limit(120)
def test_a_standby_shows_its_age_and_serves_its_host_without_the_link(env):
    with ManagedCluster(env.dir, namespaces="ad", quick_end=True) as cluster:
        a = cluster.host("a").init()
        (a / "color").write_text("blue")
        d, = join_standbys(cluster, a, "d")
        copy = d.add_copy()
        equal((voters_of(a), (copy / "color").read_text()), ([a.id], "blue"), "the voters, and the file on the standby's host")
        wait_for(lambda: (standbys_of(a)[d.id] or 99) < 3, 10, "a small age")
        says(a.ctl("status"), r"standby: node 2 \(d\) is [\d.]+ s behind")
        # `status` asked the standby directly. Once the link is cut, it depends on the standby's last report to the main site.
        fetch = "import urllib.request; print(urllib.request.urlopen('http://127.0.0.1:17001/api/status?overview=1').read().decode())"
        wait_for(lambda: re.search(r'"standby": ?"[\d.]+ s behind"', text_of(run([*a.inside, sys.executable, "-c", fetch], env.dir))), 15,
                 "the main site to know the age")

        cluster.network.cut("a", "d")
        cut_at = time.monotonic()
        (a / "color").write_text("green")  # the standby's mount has read this file, but must not delay the write
        check(time.monotonic() - cut_at < slow(1), f"the write has taken {time.monotonic() - cut_at:.1f} s")
        wait_for(lambda: reads(copy / "color", "blue"), 20, "the old value on the standby's host")
        d.kill()
        d.start_without_majority()
        d.wait_said("listens on")
        for host in a, d:
            least = time.monotonic() - cut_at
            check(standbys_of(host)[d.id] >= least, f"the age on {host.name} is less than {least:.1f} s")
        d.ctl("backup", env.dir / "without-link", "--without-majority")

        cluster.network.heal()
        wait_for(lambda: reads(copy / "color", "green") and standbys_of(a)[d.id] < 3, 30, "the standby to catch up")


@limit(90)
def test_the_page_the_metric_and_other_commands_know_a_standby(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        port = int(re.search(r"http://127.0.0.1:(\d+)", a.said())[1])
        wait_for(lambda: 0 < samples(get(port, "/metrics")[2])['raftfs_standby_behind_seconds{standby="2"}'] < 5, 10, "the metric")
        wait_for(lambda: re.search(r'"standby": ?"[\d.]+ s behind"', get(port, "/api/status?overview=1")[2]), 10, "the page")
        equal(json.loads(a.ctl("token", "create", "--like", "d", "--json"))["role"], "standby", "the role of a token like d")
        says(a.ctl("token", "create", "--role", "standby", "--ephemeral", "1h", code=2), "only the roles")
        says(a.ctl("transfer", "d", code=1), "voter")
        Doctor(env, d.toml).healthy()
        d.ctl("upgrade")
        d.ctl("rebuild")
        equal(list(standbys_of(a)), [d.id], "the standbys after a rebuild")

        a.ctl("set", "secret", "x")
        wait_applied(d, a)
        d.stop()
        says(a.ctl("destroy", "secret", "--yes", "--timeout", slow(2), code=1), "a standby, still has the values")
        d.start()
        code, said = on_terminal(d, raftctl_argv(d, "leave"), b"y")
        equal(code, 0, f"exit code of leave: {said}")
        says(said, "loses its only standby", "tokens become invalid")
        equal(a.members(), {a.id: "voter"}, "the members")


@limit(180)
def test_a_switchover_and_the_way_back_lose_no_write_and_no_lock(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        d, e, f = join_standbys(cluster, a, "d", "e", "f")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        load = Load(env.dir, [a.mount, d.mount, web.mount], workers=3)
        load.start()
        with open(web / "lock", "w") as held, open(e / "lock", "w") as other:
            fcntl.flock(held, fcntl.LOCK_EX)
            for target, voters in (d, [d, e, f]), (d, [d, e, f]), (a, [a, b, c]):
                result = json.loads(b.ctl("switchover", target.name, "--json", "--timeout", slow(10), "--yes").split("\nraftctl:")[0])
                equal(result["voters"], [host.id for host in voters], f"the voters after a switchover to {target.name}")
                check(result["leader"] in result["voters"] and len(result["standbys"]) == 3, f"the result is {result}")
                before = load.done()
                wait_for(lambda: load.done() > before + 30, 20, "more writes")  # noqa: B023
                try:
                    fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    check(False, "the lock was lost")
                except BlockingIOError:
                    pass
        load.stop()
        equal(load.failures(), [], "failed operations")
        load.verify(f.mount)

        f.kill()
        wait_for(lambda: standbys_of(a)[f.id] > 5, 20, "the dead standby to fall behind")
        says(a.ctl("switchover", "d", "--timeout", "1", "--yes", code=1), "node 6", "--without")
        equal(voters_of(a), [a.id, b.id, c.id], "the voters after a refusal")
        a.ctl("switchover", "d", "--without", "f", "--yes")
        equal(voters_of(a), [d.id, e.id], "the voters without f")


@limit(240)
def test_a_takeover_the_return_of_the_old_site_and_the_way_back(env):
    with ManagedCluster(env.dir, namespaces=["a", "b", "d", "e", "f", "web"], quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        d, e, f = join_standbys(cluster, a, "d", "e", "f")
        (a / "web").mkdir()
        a.ctl("access", "grant", "group:web", "write", "web", "--yes")
        a.ctl("access", "grant", "everyone", "read", "/", "--yes")
        web = cluster.host("web").join(a.invite("--group", "web"), "--mount-only")
        says(d.ctl("takeover", CONFIRM, code=1), "a majority of the voters is running", "switchover")

        cut_sites(cluster, [a, b], [d, f])
        (a / "both").write_text("only the standby e has this")
        wait_applied(e, a)
        says(d.ctl("takeover", CONFIRM, code=1), "nothing was changed")  # e reports to d that the main site still works
        cut_sites(cluster, [a, b], [e, web])
        (a / "left").write_text("only the old site has this")
        version = int(re.search(r"\d+", a.ctl("get", "left", "--json").split('"version"')[1])[0])
        Doctor(env, d.toml, d.inside).finds(r"problem quorum: .*raftctl takeover", others=".")
        says(d.ctl("monitor", "--once"), re.escape(a.address) + " +unreachable: ")
        says(d.ctl("takeover", code=1), r"node 1 .*\(", r"most up-to-date standby is node 4 \(e\)\. It is [\d.]+ s behind", CONFIRM)
        equal(on_terminal(d, raftctl_argv(d, "takeover"), b"n")[0], 1, "exit code after no")
        code, said = on_terminal(d, raftctl_argv(d, "takeover"), b"y")
        equal(code, 0, f"exit code after yes: {said}")
        equal(voters_of(d), [d.id, e.id, f.id], "the voters")
        says(f.ctl("takeover", CONFIRM), "already at the main site")

        wait_for(lambda: writes(web / "web" / "new", "followed"), 60, "the host that only mounts to follow")
        check(not writes(web / "forbidden", "x"), "the host has more rights than before")
        wait_for(lambda: reads(d / "both", "only the standby e has this"), 20, "the newest data on d")
        check(json.loads(d.ctl("get", "web/new", "--json"))["version"] > version, "the versions have not risen")

        cluster.network.heal()
        wait_for(lambda: not writes(a / "left", "only the old site has this"), 30, "the old site to give up")
        Doctor(env, a.toml, a.inside).finds(r"problem .*took over.*raftctl rejoin", others=".")
        says(a.ctl("leave", "--dry-run"), r"\d of this node's changes will not be carried over")
        invitation = d.invite("--role", "standby", "--uses", 2)
        says(a.ctl("rejoin", invitation[0], invitation[1][:-4] + "aaaa", code=4), "token")
        said = a.ctl("rejoin", *invitation)
        says(said, r"copy +left\n", "this host is a standby")
        for host in a, b:
            host.ctl("rejoin", *invitation)
        equal((sorted(standbys_of(d)), (b / "web" / "new").read_text()), ([a.id, b.id], "followed"), "the old site")
        check(not (d / "left").exists(), "the change of the old site has arrived by itself")
        merge = shlex.split(re.search(r"^ *raftctl (merge .*)$", said, re.M)[1])
        equal(run([*a.inside, program("raftctl"), *merge, "--yes"], env.dir).returncode, 0, f"exit code of {merge}")
        equal((d / "left").read_text(), "only the old site has this", "the file that was carried over")

        d.ctl("switchover", "a", "--yes")
        equal(voters_of(a), [a.id, b.id], "the voters after the way back")
        (web / "web" / "new").write_text("back")


@limit(180)
def test_doctor_leads_a_stopped_host_of_the_old_site_to_rejoin(env):
    with ManagedCluster(env.dir, "ad", quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        a.stop()
        d.ctl("takeover", CONFIRM)
        said = a.ctl("doctor", code=1)
        says(said, "the other nodes reject this host", "next: raftctl init .*--foreground")
        check("raftctl leave" not in said, said)
        a.launch()
        wait_for(lambda: "raftctl rejoin" in a.ctl("doctor", code=None), 60, "doctor to advise rejoin")
        os.kill(a.processes()["raftd"], signal.SIGSTOP)
        says(a.ctl("doctor", "--timeout", slow(2), code=1), "took over", "raftctl rejoin")
        a.kill()
        says(a.ctl("doctor", code=1), "next: raftctl init .*--foreground", "raftctl rejoin")


def take_over_from_a_paused_node(cluster):
    """Returns the old host and the new one. Only the old one has the file `left`."""
    a = cluster.host("a").init()
    d, = join_standbys(cluster, a, "d")
    cut_sites(cluster, [a], [d])
    a.ctl("set", "left", "only the old site has this")
    os.kill(a.processes()["raftd"], signal.SIGSTOP)
    d.ctl("takeover", CONFIRM)
    cluster.network.heal()
    return a, d


@limit(180)
def test_rejoin_saves_the_changes_of_a_paused_node(env):
    with ManagedCluster(env.dir, namespaces="ad", quick_end=True) as cluster:
        a, d = take_over_from_a_paused_node(cluster)
        Doctor(env, a.toml, a.inside).finds(r"problem membership: a signal has stopped .* -> kill -CONT")
        invitation = d.invite("--role", "standby")
        for _ in range(2):
            says(a.ctl("rejoin", *invitation), r"\d change(s were| was) made only at the old site", r"copy +left\n")
        (a.data / ".rejoin").mkdir()  # as if the command had been killed at its very end
        d.ctl("switchover", "a", "--yes")
        says(a.ctl("rejoin", *invitation), "is a voter of cluster", r"copy +left\n")
        says(a.ctl("rejoin", *invitation, code=1), "nothing was changed")


@limit(180)
def test_rejoin_needs_force_if_the_node_cannot_find_its_changes(env):
    with ManagedCluster(env.dir, namespaces="ad", quick_end=True) as cluster:
        a, d = take_over_from_a_paused_node(cluster)
        block_reports(a)
        os.kill(a.processes()["raftd"], signal.SIGCONT)
        says(a.ctl("rejoin", *d.invite("--role", "standby"), "--timeout", slow(4), code=3), "has not found out", "--force")
        says(a.ctl("doctor", code=1), "'raftctl rejoin' has not finished")
        said = a.ctl("rejoin", *d.invite("--role", "standby"), "--timeout", slow(4), "--force")
        backup = shlex.split(re.search(r"^ *raftctl (backup .*)$", said, re.M)[1])
        for command in backup, ["extract", backup[1], "left"]:
            done = run([program("raftctl"), *command], env.dir)
            equal(done.returncode, 0, f"exit code of {command}: {text_of(done)}")
        equal(done.stdout, b"only the old site has this", "the file in the backup")
        check("has not finished" not in a.ctl("doctor", code=None), "doctor still advises rejoin")


@limit(180)
def test_of_two_takeovers_the_side_with_more_standbys_wins(env):
    with ManagedCluster(env.dir, namespaces="adef", quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, e, f = join_standbys(cluster, a, "d", "e", "f")
        cut_sites(cluster, [d], [e, f])
        a.kill()
        for host in e, d:
            says(host.ctl("takeover", CONFIRM), "does not respond. It becomes a voter when it returns")
            host.ctl("set", "side", host.name)
        cluster.network.heal()
        wait_for(lambda: reads(d / "side", "e"), 60, "d to follow the other side")
        Doctor(env, d.toml, d.inside).finds(r"problem membership: .*raftctl rebuild", others=".")
        d.ctl("rebuild")
        wait_for(lambda: voters_of(f) == [d.id, e.id, f.id] and status_of(f)["survives_failures"] == 1, 60, "three voters", every=0.5)
        check(list((d.data / "nodes").glob(f"{d.id}.*")), "d has not kept its data")
        says(d.ctl("split", code=1), r"^node 1 \(a\) has not been heard from\n")
        d.ctl(*advice_of(d, "split close"), "--yes")
        says(merge_as_advised(d, code=1), r"conflict +side")
        says(d.ctl("split"), "no split is open")
        (d / "side").write_text("both")


@limit(120)
def test_a_single_host_is_replaced_by_its_standby_and_returns(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        a.ctl("set", "color", "blue")
        wait_applied(d, a)
        a.kill()
        result = json.loads(d.ctl("takeover", CONFIRM, "--json").split("raftctl:")[0])
        equal((result["done"], result["voters"], result["others"][0]["seen"]), (True, [d.id], "port closed"), "the result")
        says(d.ctl("split", code=1), r"node 1 \(a\) has not been heard from")
        a.launch().wait_said("already belongs to cluster")
        says(a.ctl("rejoin", *d.invite("--role", "standby")), "no changes that the cluster is missing")
        says(d.ctl("split"), "no split is open")
        check(status_of(a)["nodes"][0]["backup"]["enabled"], "the node no longer reports the daily backups of its host")
        a.ctl("switchover", "a", "--yes")
        equal((voters_of(a), (a / "color").read_text()), ([a.id], "blue"), "the voters and the file")


@limit(120)
def test_a_drill_changes_nothing_and_leaves_nothing(env):
    with ManagedCluster(env.dir, namespaces=["a", "d", "web"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        says(a.ctl("drill", code=1), "has no standby")
        d, = join_standbys(cluster, a, "d")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        (a / "color").write_text("blue")
        wait_applied(d, a)
        copy, temporary = env.dir / "copy", env.dir / "tmp"
        temporary.mkdir()
        d.env = {"TMPDIR": str(temporary)}

        def drill():
            proc = Proc("drill", raftctl_argv(d, "drill", copy), env.dir / f"drill-{time.monotonic()}.txt", d.env)
            wait_for(lambda: "until you press Ctrl-C" in proc.said() or not proc.running(), 30, "the copy")
            says(proc.said(), "a takeover would work")
            return proc

        def is_clean():
            return not is_mounted(copy) and not list(temporary.iterdir())

        wait_for(lambda: "1 of 1 running mount-only hosts" in d.ctl("drill", code=None), 20, "the mount of web to report")
        proc = drill()
        equal((copy / "color").read_text(), "blue", "the file in the copy")
        (copy / "color").write_text("red")
        (a / "later").write_text("x")
        wait_applied(d, a)
        equal(((d / "color").read_text(), os.listdir(copy).count("later")), ("blue", 0), "the two clusters")
        proc.signal(signal.SIGINT)
        equal((proc.wait(30), is_clean(), copy.exists()), (0, True, False), "exit code and leftovers")

        drill().kill()
        wait_for(is_clean, 30, "the copy of a killed drill to disappear")
        script = f"{program('raftctl')} set color pink && grep -q pink {copy}/color"
        d.ctl("drill", copy, "--", "sh", "-c", script)
        says(d.ctl("drill", copy, "--", "false", code=1), "false failed")
        says(d.ctl("drill", d.mount, code=2), "not an empty directory")
        equal(((web / "color").read_text(), voters_of(a), is_clean()), ("blue", [a.id], True), "the real cluster")

        cluster.network.cut("web", "d")
        wait_for(lambda: "would lose access to the cluster after a takeover: web" in d.ctl("drill", code=None), 60,
                 "the drill to miss the host web")
        (d.tls / "ca.key").unlink()
        cluster.network.cut("a", "d")
        done = run(raftctl_argv(d, "drill"), env.dir, 40, d.env)
        equal(done.returncode, 1, "exit code")
        says(text_of(done), "PROBLEM +this host does not have the CA key", "ok +a copy of node 2")


@limit(120)
def test_the_leadership_returns_to_a_preferred_node(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        a.ctl("prefer", "c")
        wait_for(lambda: status_of(a)["leader"] == c.id, 30, "c to lead", every=0.3)
        c.kill()
        wait_for(lambda: status_of(a)["leader"] in (a.id, b.id), 20, "another leader", every=0.3)
        started = time.monotonic()
        c.start()
        wait_for(lambda: status_of(a)["leader"] == c.id, 60, "c to lead again", every=0.3)
        check(time.monotonic() - started > 10, "c leads again before it has been healthy for a while")


def test_only_members_with_data_can_be_preferred(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        says(a.ctl("prefer", "nobody", code=2), "The members are")
        a.ctl("prefer", "a", "1")
        equal(json.loads(a.ctl("prefer", "--json")), {"preferred": [a.id]}, "the preferred nodes")
        says(a.ctl("status"), r"preferred as the leader: node 1 \(a\)")
        says(a.ctl("prefer", "--none"), "no node is preferred")
        check(not any(n["preferred"] for n in status_of(a)["nodes"]), "a node is still preferred")
