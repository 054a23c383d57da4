"""How `raftctl sync` tests a version: failures, signals, rolling updates and outages."""

import os
import signal
import socket
import subprocess
import time
from pathlib import Path

from clusters import with_history
from harness import check, equal, slow, wait_for
from limited_rights import restricted
from questions import says
from sync_services import RUNNING, HostWithUnit
from synced import SyncedHost, files_in, has_text, results_of

STEPS = "check", "exec", "health"


def test_a_failed_or_killed_step_brings_the_good_version_back(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host:
        cluster.ctl("set", "app/conf", "good")
        host.once()
        for step in STEPS:
            cluster.ctl("set", "app/conf", f"bad-{step}")
            says(host.once(code=1), "exited with status 22")
            wanted = ["health good", "check bad-check"] if step == "check" else [f"{step} bad-{step}", "exec good"]
            equal(host.steps()[-2:], wanted, "the last steps")
        for step in STEPS:
            cluster.ctl("set", "app/conf", f"hang-{step}")
            host.start().wait_step(f"{step} hang-{step}")
            cluster.ctl(*host.args, "--prepare")
            equal(files_in(host.dir), {"conf": "good" if step == "check" else f"hang-{step}"}, "what the service sees")
            os.killpg(host.proc.pid, signal.SIGKILL)
            host.proc.wait(10)
            if step != "check":
                host.wait_said("restored the previous files")
                equal(host.steps()[-1], "exec good", "the last step")
            equal(files_in(host.dir), {"conf": "good"}, "the files")


def test_a_host_starts_after_a_power_cut_during_an_outage(env):
    with env.cluster(1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("")
        manager.settimeout(slow(20))
        with SyncedHost(cluster, "h") as host:
            cluster.ctl("set", "app/conf", "good")
            cluster.ctl(*host.args, "--prepare", "--service", "none")
            equal(files_in(host.dir), {}, "the files for no service")
            cluster.ctl(*host.args, "--prepare")
            equal(host.steps(), ["check good"], "the steps of --prepare")
            cluster.ctl("set", "app/conf", "hang-health")
            host.start().wait_step("health hang-health")
            os.kill(next(p for p in host.children() if Path(f"/proc/{p}/comm").read_text() == "sync-rescuer\n"), signal.SIGKILL)
            host.proc.kill()
            cluster.kill(1)
            cluster.ctl(*host.args, "--prepare")
            equal(files_in(host.dir), {"conf": "good"}, "the files")
            host.once("--timeout", "0.1", code=3)
            host.env = {"NOTIFY_SOCKET": "@" + manager.getsockname()[1:].decode()}
            host.start()
            equal(manager.recv(100), b"READY=1", "the message to systemd")
            cluster.start(1)
            cluster.ctl("set", "app/conf", "new")
            host.wait_step("health new")


def test_sigterm_lets_a_test_finish_and_ctrl_c_ends_it(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h", "--one-at-a-time") as host:
        cluster.ctl("set", "app/conf", "hang-health")
        host.start().wait_step("health hang-health")
        host.proc.signal(signal.SIGTERM)
        host.wait_said("stopping after the current test")
        (host.home / "go").touch()
        equal(host.proc.wait(20), -signal.SIGTERM, "the end of sync")
        cluster.ctl("set", "app/conf", "good")
        host.once()
        (host.home / "go").unlink()
        cluster.ctl("set", "app/conf", "hang-exec")
        host.start().wait_step("exec hang-exec")
        host.proc.signal(signal.SIGINT)
        host.proc.wait(20)
        equal(host.steps()[-1], "exec good", "the last step")


def test_the_health_test_must_begin_to_pass_and_keep_passing(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "good")

        def sync(name, health, *options, code):
            count = f"echo >>{env.dir}/{name}.runs; n=$(wc -l <{env.dir}/{name}.runs); "
            return cluster.ctl("sync", "app", env.dir / name, "--once", "--health", count + health, *options, code=code)
        sync("restart", "[ $n -gt 1 ]", "--health-wait", "1m", "--health-for", "0", code=0)
        says(sync("reload", "echo why; [ $n = 1 ]", "--health-for", "1m", "--report-output", code=1), "exited with status 1: why")
        says(sync("hang", "sleep 100", "--test-timeout", "0.1", "--health-wait", "0", code=1), "timed out after 0.1 s")


def test_a_stopped_service_is_not_reloaded(env):
    (env.dir / "systemctl").write_text("#!/bin/sh\nprintf 'LoadState=loaded\\nActiveState=inactive\\nSubState=dead\\nJob=\\n'\n")
    (env.dir / "systemctl").chmod(0o755)
    path = {"PATH": f"{env.dir}:{os.environ['PATH']}"}
    with env.cluster(1) as cluster, SyncedHost(cluster, "h", "--service", "web", env=path) as host:
        cluster.ctl("set", "app/conf", "good")
        equal(host.start("--once", "--one-at-a-time").proc.wait(20), 1, "the exit code of a host that would go first")
        equal(host.start("--once").proc.wait(20), 0, "the exit code without turns")
        equal(host.steps(), ["check good"], "the steps")


def test_a_unit_that_exits_or_is_restarted_is_sick_but_a_stopped_one_is_not(env):
    (env.dir / "systemctl").write_text(f"#!/bin/sh\ncat {env.dir}/unit\n")
    (env.dir / "systemctl").chmod(0o755)
    path = {"PATH": f"{env.dir}:{os.environ['PATH']}"}
    ended = "ActiveState=inactive RemainAfterExit=no TriggeredBy= ActiveExitTimestampMonotonic=5 ExecMainExitTimestampMonotonic="
    with env.cluster(1) as cluster, SyncedHost(cluster, "h", "--service", "web", "--name", "h", env=path) as host:
        cluster.ctl("set", "app/conf", "good")
        for unit, result in (("NRestarts=0", "ok"), (ended + "6", "stopped"), (ended + "4", "sick"), ("NRestarts=0", "ok"),
                             ("NRestarts=1", "sick")):
            (env.dir / "next").write_text(unit.replace(" ", "\n") + "\n")
            (env.dir / "next").rename(env.dir / "unit")
            if host.proc is None:
                host.start()
            wait_for(lambda: results_of(cluster) == {"h": result}, 20, f"the result {result} for {unit}", 0.1)


def test_a_bad_edit_reaches_one_host_with_limited_rights(env):
    with restricted(env) as cluster:
        cluster.ctl("set", "app/conf", "good")
        web = cluster.certificate("client", "web")
        node = ["--cert", cluster.tls / "node-1.pem", "--key", cluster.tls / "node-1.key"]
        SyncedHost(cluster, "reader", *web).once(code=4)
        cluster.ctl("access", "grant", "web", "read", "app")
        SyncedHost(cluster, "reader", *web).once()
        says(SyncedHost(cluster, "reader", *web).once("--one-at-a-time", code=4), ".raftfs-sync/app")
        cluster.ctl("access", "grant", "web", "write", ".raftfs-sync/app")
        app = cluster.mount("m") / "app"
        with SyncedHost(cluster, "a", *web) as a, SyncedHost(cluster, "b", *web, "--name", "b") as b, SyncedHost(cluster, "c", *node) as c:
            for host in a, b, c:
                host.start("--one-at-a-time").wait_said("has passed")
            (app / ".conf.swp").write_text("swap")
            (app / "conf~").write_text("bad-health")
            (app / "conf~").rename(app / "conf")
            for host in a, b, c:
                host.wait_said("is rejected")
                host.wait_files(conf="good")
            (tester,) = (host for host in (a, b, c) if "exec bad-health" in host.steps())
            for times in 2, 3, 4:
                (app / "conf").touch()
                wait_for(lambda: all(host.proc.said().count("is rejected") == times for host in (a, b, c)), 20, "the next rejection")
            equal(tester.steps().count("exec bad-health"), 4, "the loads on the host that has failed first")
            (app / ".git").mkdir()
            (app / ".git/index").write_text("git")
            (app / "conf.new~").write_text("better")
            (app / "conf.new~").rename(app / "conf")
            for host in a, b, c:
                host.wait_step("health better")
                equal(files_in(host.dir), {"conf": "better"}, "the files")
            equal(sum(host.steps().count("exec bad-health") for host in (a, b, c)), 4, "the loads of the bad version")


def test_a_destroyed_secret_leaves_no_copy(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host:
        with_history(cluster)
        cluster.ctl("txn", data=b"set app/conf good\nset app/one secret-one\nset app/two secret-two\n")
        host.start().wait_said("has passed")
        for name, conf in ("one", "good"), ("two", "bad-check"):
            check(has_text(host.state, f"secret-{name}"), "the test cannot find a secret in the state")
            cluster.ctl("set", "app/conf", conf)
            cluster.ctl("delete", f"app/{name}")
            cluster.ctl("destroy", f"app/{name}", "--yes")
            wait_for(lambda: not has_text(host.home, f"secret-{name}"), 20, "the erasure", 0.05)
        check(host.proc.running(), "sync has ended")
        host.wait_files(conf="good")


def test_a_host_without_turns_repeats_a_failed_test_if_asked_to(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host:
        cluster.ctl("set", "app/conf", "bad-exec")
        says(host.once("--retry-every", "1s", "--one-at-a-time", code=2), "cannot be combined")
        host.start("--retry-every", "100ms")
        wait_for(lambda: host.steps().count("exec bad-exec") >= 3, 20, "the third test")


def test_once_with_turns_fails_only_on_the_host_that_has_tested(env):
    with env.cluster(1) as cluster:
        hosts = [SyncedHost(cluster, name, "--name", name, "--one-at-a-time") for name in ("a", "b")]
        for conf, codes in ("good", (0, 0)), ("bad-health", (1, 0)):
            cluster.ctl("set", "app/conf", conf)
            for host, code in zip(hosts, codes):
                host.once(code=code)
                equal(files_in(host.dir), {"conf": "good"}, "the files")
        equal(hosts[1].steps(), [f"{step} good" for step in STEPS], "the steps of the second host")


def test_a_version_can_revive_a_failed_service(env):
    (env.dir / "systemctl").write_text(f"#!/bin/sh\ncd {env.dir}; [ $1 != start ] || [ -e dead ] || touch runs\n"
                                       "[ -e runs ] && echo ActiveState=active || echo ActiveState=failed\n")
    (env.dir / "systemctl").chmod(0o755)
    path = {"PATH": f"{env.dir}:{os.environ['PATH']}"}
    with env.cluster(1) as cluster, SyncedHost(cluster, "h", "--service", "web", "--one-at-a-time", env=path) as host:
        cluster.ctl("set", "app/conf", "good")
        host.start().wait_said("has passed")
        cluster.ctl("rollout", "wait", "app")
        (env.dir / "runs").rename(env.dir / "dead")
        cluster.ctl("set", "app/conf", "bad-health")
        host.wait_said("must first pass on another host")
        equal(files_in(host.dir), {"conf": "good"}, "the files")
        cluster.ctl("rollout", "urgent", "app")
        host.wait_said("is in place, but the service was already failing")
        wait_for(lambda: b"still fails" in cluster.ctl("rollout", "wait", "app", code=6).stdout, 20, "the host's remark")


def test_a_failed_reload_is_repeated_when_the_sick_service_recovers(env):
    sick, refuses, loaded = (env.dir / name for name in ("sick", "refuses", "loaded"))
    with env.cluster(1) as cluster, SyncedHost(cluster, "h", "--name", "h", "--one-at-a-time") as host:
        host.args[host.args.index("--health") + 1] = f"[ ! -e {sick} ]"
        host.args[host.args.index("--exec") + 1] = f"[ ! -e {refuses} ] && cat {host.dir}/conf >{loaded}"
        cluster.ctl("set", "app/conf", "old")
        host.start().wait_said("has passed")
        cluster.ctl("rollout", "wait", "app")
        sick.touch()
        refuses.touch()
        host.wait_said("is sick")
        cluster.ctl("set", "app/conf", "new")
        cluster.ctl("rollout", "urgent", "app")
        host.wait_said("is in place, but")
        sick.unlink()
        wait_for(lambda: results_of(cluster) == {"h": "problem"}, 20, "the report of the failed reload")
        host.stop()
        refuses.unlink()
        host.start()
        wait_for(lambda: results_of(cluster) == {"h": "ok"}, 20, "the repeated reload")
        equal(loaded.read_text(), "new", "the configuration of the service")


def test_a_destroyed_directory_with_rights_leaves_no_copy(env):
    with restricted(env) as cluster, SyncedHost(cluster, "h", *cluster.certificate("client", "web")) as host:
        with_history(cluster)
        cluster.ctl("set", "app/conf", "good")
        cluster.ctl("access", "grant", "web", "read", "app")
        cluster.ctl("access", "revoke", "web", "app/closed")
        says(host.once(code=4), "does not have read access to /app/closed")
        cluster.ctl("delete", "-r", "app/closed", "--yes")
        host.start().wait_said("has passed")
        cluster.ctl("set", "app/password", "secret-one")
        host.wait_files(conf="good", password="secret-one")
        cluster.ctl("access", "revoke", "web", "app")
        host.wait_said("does not have read access")
        cluster.ctl("destroy", "other", "--yes", "--force")
        cluster.ctl("access", "grant", "web", "read", "app")
        cluster.ctl("set", "app/conf", "better")
        host.wait_step("health better")
        check("erasing" not in host.proc.said(), "the destruction of another key has erased the copy")
        cluster.ctl("destroy", "-r", "app", "--yes")
        wait_for(lambda: not has_text(host.home, "secret-one"), 20, "the erasure", 0.05)


def test_a_file_is_not_loaded_while_its_writer_has_it_open(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host:
        host.args[host.args.index("20ms")] = "500ms"
        cluster.ctl("set", "app/conf", "good")
        host.start().wait_said("has passed")
        with open(cluster.mount("m") / "app/conf", "ab", buffering=0) as file:
            time.sleep(1)  # a slow writer
            file.write(b"-half")
            time.sleep(1.5)
            file.write(b"-whole")
        host.wait_step("health good-half-whole")
        check("check good-half" not in host.steps(), "the unfinished file was loaded")


def test_a_host_that_loses_its_right_to_report_counts_as_down(env):
    with restricted(env) as cluster, SyncedHost(cluster, "h", "--one-at-a-time", *cluster.certificate("client", "web")) as host:
        cluster.ctl("set", "app/conf", "good")
        cluster.ctl("access", "grant", "web", "read", "app")
        cluster.ctl("access", "grant", "web", "write", ".raftfs-sync/app")
        host.start().wait_said("has passed")
        cluster.ctl("access", "revoke", "web", ".raftfs-sync/app")
        wait_for(lambda: b"all hosts are down" in cluster.ctl("rollout").stdout, 30, "the end of its session")
        cluster.ctl("access", "grant", "web", "write", ".raftfs-sync/app")
        cluster.ctl("set", "app/conf", "better")
        host.wait_step("health better")


def test_a_new_empty_directory_and_an_acl_do_no_harm(env):
    with env.cluster(1) as cluster:
        host, app = SyncedHost(cluster, "h"), cluster.mount("m", options="acl") / "app"
        cluster.ctl("set", "app/conf", "good")
        subprocess.run(["setfacl", "--set", "u::rw,u:1:rw,g::-,o::-", app / "conf"], check=True)
        host.once()
        equal((host.dir / "conf").stat().st_mode & 0o777, 0o600, "the mode")
        cluster.ctl("delete", "-r", "app")
        app.mkdir()
        says(host.once(code=1), "new and empty")
        equal(files_in(host.dir), {"conf": "good"}, "the files")
        (app / "conf").touch()
        (app / "conf").unlink()
        host.once()
        equal(files_in(host.dir), {}, "the files of an emptied directory")


def test_a_unit_that_is_stopped_during_the_test_does_not_reject_the_version(env):
    with env.cluster(1) as cluster, HostWithUnit(cluster, "h") as host:
        def stop_during_test(value, properties):
            cluster.ctl("set", "app/conf", value)
            wait_for(lambda: f"health {value}" in host.steps(), 20, f"the test of '{value}'")
            now_us = time.monotonic_ns() // 1000 + 2000
            host.set_unit(f"ActiveState=inactive RemainAfterExit=no ActiveExitTimestampMonotonic={now_us} {properties(now_us)}")
            host.wait_said("is broken")

        cluster.ctl("set", "app/conf", "good")
        host.args[host.args.index("--health-for") + 1] = "3s"
        host.start()
        wait_for(lambda: results_of(cluster) == {"h": "ok"}, 20, "the first version", 0.1)
        stop_during_test("second", lambda now_us: f"ExecMainExitTimestampMonotonic={now_us + 1}")
        wait_for(lambda: results_of(cluster) == {"h": "broken"}, 20, "the end of the test", 0.1)
        host.set_unit(RUNNING)
        wait_for(lambda: results_of(cluster) == {"h": "ok"} and host.steps()[-1] == "health second", 30, "the second test", 0.1)
        check("starting the service" not in host.proc.said() and "has failed" not in host.proc.said(), host.proc.said())
        stop_during_test("third", lambda _: "")  # a daemon without a main process has died
        host.wait_said("starting the service")
