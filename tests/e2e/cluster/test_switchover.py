"""Switchovers that are refused or interrupted, and what drill, doctor and leave report before and after a takeover."""

import json
import re
import shlex
import time
from pathlib import Path

from harness import Proc, check, equal, limit, program, run, slow, text_of, wait_for
from managed import ManagedCluster
from sites import block_reports, join_standbys, raftctl_argv, reads, standbys_of, status_of, voters_of, wait_applied

CONFIRM = "--yes-i-may-lose-data"


def says(text, *parts):
    for part in parts:
        check(re.search(part, text), f"{part!r} is not in {text!r}")


def doctor_says(host, pattern):
    """Wait until the report matches. Returns the match."""
    def search():
        said = host.ctl("doctor", "--timeout", slow(1), code=None)
        (host.directory / "doctor.log").write_text(said)
        return re.search(pattern, said)
    return wait_for(search, 30, f"doctor on {host.name} to print {pattern}")


@limit(90)
def test_status_drill_and_switchover_agree_on_unconnected_standbys(env):
    with ManagedCluster(env.dir, namespaces="ade", quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, _ = join_standbys(cluster, a, "d", "e")
        wait_for(lambda: "not ready" not in a.ctl("status"), 10, "the standbys to connect")
        cluster.network.cut("d", "e")
        reason = "cannot exchange messages with node 3"
        wait_for(lambda: reason in a.ctl("status"), 15, "a warning")
        says(d.ctl("drill", code=1), reason)
        says(a.ctl("switchover", "d", "--timeout", slow(1), "--yes", code=1), reason)
        a.ctl("switchover", "d", "--without", "e", "--yes")


def break_switchover(env, cluster):
    """Leaves the voters a and b and the standby d in the joint configuration, without a link between the sites."""
    a, b = cluster.grow("a", "b")
    library, hold = env.dir / "held_syncs.so", env.dir / "hold"
    done = run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("held_syncs.c")], env.dir)
    equal(done.returncode, 0, f"exit code of cc: {text_of(done)}")
    cluster.host("d").env = {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0", "HOLD_WHILE": str(hold)}
    d, = join_standbys(cluster, a, "d")
    a.ctl("set", "color", "blue")
    wait_applied(d, a)
    wait_for(lambda: (standbys_of(a)[d.id] or 99) < 1, 10, "a small age")
    hold.touch()
    command = Proc("switchover", raftctl_argv(a, "switchover", "d", "--yes"), env.dir / "switchover.txt")
    wait_for(lambda: "the voters are being changed" in a.ctl("status", code=None), 10, "the joint configuration")
    cluster.network.cut("d", "a", "b")
    command.kill()
    hold.unlink()
    return a, b, d


@limit(120)
def test_the_old_site_recovers_from_a_broken_switchover(env):
    with ManagedCluster(env.dir, namespaces="abd", quick_end=True) as cluster:
        a, b, _ = break_switchover(env, cluster)
        recover = shlex.split(doctor_says(a, r"(?s)unfinished switchover.*raftctl (recover [^\n#]*--keep 2)")[1])
        a.kill()
        b.kill()
        done = run([*a.inside, program("raftctl"), *recover, CONFIRM], env.dir, 40)
        equal(done.returncode, 0, f"exit code of {recover}: {text_of(done)}")
        a.launch()
        b.start()
        b.ctl("set", "after", "x", "--timeout", slow(20))
        equal((voters_of(a), a.ctl("get", "color").strip()), ([a.id, b.id], "blue"), "the voters and the file")


@limit(120)
def test_the_new_site_takes_over_after_a_broken_switchover(env):
    with ManagedCluster(env.dir, namespaces="abd", quick_end=True) as cluster:
        a, _, d = break_switchover(env, cluster)
        doctor_says(d, r"(?s)unfinished switchover.*raftctl takeover")
        says(d.ctl("takeover", CONFIRM), r"It is [\d.]+ s behind", r"locked out: +node 1 \(a\)\D+2 \(b\)\n")
        equal((voters_of(d), d.ctl("get", "color").strip()), ([d.id], "blue"), "the voters and the file")
        cluster.network.heal()
        doctor_says(a, "raftctl rejoin")


@limit(90)
def test_a_takeover_is_advised_on_the_standby_and_succeeds_on_a_voter(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        d, = join_standbys(cluster, a, "d")
        b.kill()
        a.ctl("set", "color", "blue", "--timeout", slow(20))
        wait_applied(d, a)
        a.kill()
        c.kill()
        b.launch()
        doctor_says(d, "raftctl takeover")
        check("raftctl takeover" not in doctor_says(b, r"(?s).*this standby can take over.*")[0], "doctor advises a takeover on a voter")
        says(b.ctl("takeover", CONFIRM), f"node {d.id} has taken over")
        d.ctl("set", "after", "x")


@limit(90)
def test_takeover_succeeds_if_the_switchover_has_finished(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        a.ctl("switchover", "d", "--yes")
        a.kill()
        says(d.ctl("takeover", CONFIRM), "already at the main site")


@limit(90)
def test_a_switchover_does_not_begin_just_after_the_link_has_failed(env):
    with ManagedCluster(env.dir, namespaces="ad", quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        wait_for(lambda: (standbys_of(a)[d.id] or 99) < 1, 10, "a small age")
        says(a.ctl("leave", "--dry-run", code=1), "first run 'raftctl switchover'")
        cluster.network.cut("a", "d")
        says(a.ctl("switchover", "d", "--timeout", slow(3), "--yes", code=1), "nothing was changed")
        a.ctl("set", "color", "blue")
        says(a.ctl("leave", "--dry-run", "--timeout", slow(1), code=1), "no standby can be reached from here")


@limit(120)
def test_a_service_and_a_client_from_before_the_standby_find_it(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        a.ctl("cert", "create", "early", "--out", env.dir / "early")
        created = time.time()
        a.ctl("access", "grant", "early", "read", "/")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        web.stop()
        d, = join_standbys(cluster, a, "d")
        a.ctl("cert", "create", "late", "--out", env.dir / "late")
        a.ctl("set", "color", "blue")
        says(d.ctl("drill"), r"warning .*services are early\. For each service, run 'raftctl cert renew", "a takeover would work")
        wait_for(lambda: time.time() > created + 1, 5, "a later date for the new certificate")
        a.ctl("cert", "renew", env.dir / "early")
        wait_for(lambda: "services are early" not in d.ctl("drill"), 20, "the warning to end")

        a.kill()
        d.ctl("takeover", CONFIRM)
        done = run([program("raftctl"), "--cluster", env.dir / "early" / "cluster.toml", "get", "color"], env.dir)
        equal(text_of(done).strip(), "blue", "what the service reads")
        web.launch()
        doctor_says(web, "raftctl move ADDRESS")
        web.ctl("move", d.address)
        wait_for(lambda: reads(web / "color", "blue"), 30, "the client to follow")


@limit(90)
def test_the_age_survives_a_step_of_the_date_and_is_an_estimate_after_a_reboot(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        saved = d.data / "nodes" / str(d.id) / "current-at"
        wait_for(lambda: saved.exists() and saved.read_text(), 10, "the saved age")
        a.kill()
        date, boot, mono = map(int, saved.read_text().split())

        def restart_with(*numbers):
            d.kill()
            saved.write_text("".join(f"{n:020}\n" for n in numbers))
            d.start_without_majority()
            d.wait_said("listens on")
            return next((n["behind_seconds"], n["behind_is_estimate"]) for n in status_of(d)["nodes"] if n["standby"])

        age, is_estimate = restart_with(date + 3600000, boot, mono - 5000)
        check(5 < age < 100 and not is_estimate, f"after the date was set back: {age}, {is_estimate}")
        for rest in [boot ^ 1, mono], []:  # a different boot id, and the file format of 1.1.0
            age, is_estimate = restart_with(date - 500000, *rest)
            check(500 < age < 600 and is_estimate, f"with {rest}: {age}, {is_estimate}")
        says(d.ctl("takeover", code=1), r"It is an estimated 5\d\d s", "host has rebooted, so this estimate")
        check(json.loads(d.ctl("takeover", CONFIRM, "--json").split("raftctl:")[0])["behind_is_estimate"], "no estimate in the JSON")


@limit(120)
def test_an_old_host_waits_quietly_and_leaves_no_certificate_behind(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        a.kill()
        d.ctl("takeover", CONFIRM)
        a.launch()
        doctor_says(a, "raftctl rejoin")
        a.kill()
        a.launch().wait_said("already belongs to cluster")
        doctor_says(a, "raftctl rejoin")
        block_reports(a)  # makes rejoin fail after it has the new certificate
        a.ctl("rejoin", *d.invite("--role", "standby"), "--timeout", slow(4), code=3)
        check(len(re.findall("raftfs .*starting it again", a.said())) < 2, f"raftfs keeps restarting: {a.said()}")
        says(d.ctl("cert", "list"), r"(?m)^a\b")
        says(a.ctl("leave", "--yes"), "revoked the certificate of the unfinished rejoin")
        check(not re.search(r"(?m)^a\b", d.ctl("cert", "list")), "the certificate is still listed")


@limit(90)
def test_leave_on_a_cut_off_voter_does_not_blame_the_others(env):
    with ManagedCluster(env.dir, namespaces="abc", quick_end=True) as cluster:
        *_, c = cluster.grow("a", "b", "c")
        cluster.network.cut("c", "a", "b")
        wait_for(lambda: "no majority" in c.ctl("status", "--timeout", slow(1), code=None), 20, "c to notice the cut")
        says(c.ctl("leave", "--dry-run", "--timeout", slow(1), code=3), "effect on the cluster is unknown", "cannot reach a leader")
