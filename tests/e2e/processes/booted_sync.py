"""raftfs-sync@.service with real units, and at a boot with late volumes. `make test-systemd` runs this; see booted_services.py."""

import os
import shutil
from contextlib import contextmanager

import harness
from booted_machine import Machine
from harness import Skipped, equal, limit, wait_for
from synced import deploy, results_of, rollout_of

EARLY = "DefaultDependencies=no\nWants=local-fs-pre.target\nBefore=local-fs-pre.target"
LATE = "x-systemd.requires=unlock.service"
# This unit takes longer to start than the timeout of --prepare.
UNLOCK = "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sleep 6\n"


@contextmanager
def booted_with(env, services, fstab, units=None, bindir="/opt/bin"):
    """`services` is {name: (DIR, lines for [Unit])}. At its start, each service copies its file to /run/NAME.seen."""
    if os.geteuid() != 0 or not shutil.which("systemd-nspawn") or harness.TLS:
        raise Skipped("it needs root, systemd-nspawn, and a cluster without TLS")
    with env.cluster(1) as cluster:
        machine = Machine(env.dir, cluster)
        etc, units = machine.root / "etc", {"unlock.service": UNLOCK, **(units or {})}
        (etc / "raftfs/sync").mkdir()
        (etc / "fstab").write_text(fstab)
        for unit in (harness.TREE / "contrib/systemd").glob("raftfs-sync*"):
            units[unit.name] = unit.read_text().replace("@bindir@", bindir).replace("--timeout 30", "--timeout 3")
        units["test.target"] = (etc / "systemd/system/test.target").read_text()
        for name, (path, lines) in services.items():
            cluster.ctl("set", f"{name}/conf", "good")
            (etc / f"raftfs/sync/{name}.conf").write_text(f"key = {name}\ndir = {path}\n")
            units[f"{name}.service"] = (f"[Unit]\n{lines}\n[Service]\nExecStartPre=-cp {path}/conf /run/{name}.seen\n"
                                        "ExecStart=sleep infinity\n")
            units["test.target"] += f"Wants={name}.service raftfs-sync@{name}.service\n"
        for name, text in units.items():
            (etc / "systemd/system" / name).write_text(text)
        try:
            machine.install()
            machine.boot()
            for name in services:
                machine.eventually(f"systemctl is-active {name}; systemctl is-active raftfs-sync@{name}")
            equal("rdering cycle" in machine.proc.said() + machine.must("journalctl"), False, "whether the boot had a cycle")
            yield machine
        finally:
            machine.close()
        equal([*machine.root.glob("srv/*/*")], [], "the files below the mount points")


@limit(120)
def test_late_and_missing_volumes(env):
    services = {"vault": ("/srv/vault/app", "RequiresMountsFor=/srv/vault"), "unit": ("/srv/a-b/app", "RequiresMountsFor=/srv/a-b"),
                "auto": ("/srv/auto/app", ""), "lost": ("/srv/lost/app", "")}
    fstab = (f"tmpfs /srv/vault tmpfs nofail,{LATE}\ntmpfs /srv/auto tmpfs noauto,nofail,x-systemd.automount\n"
             "tmpfs /srv/lost tmpfs nofail,x-systemd.requires=never.service\n")
    units = {"never.service": UNLOCK.replace("sleep 6", "sleep infinity"),
             r"srv-a\x2db.mount": "[Unit]\nAfter=unlock.service\n[Mount]\nWhat=tmpfs\nWhere=/srv/a-b\nType=tmpfs\nOptions=nofail\n"}
    with booted_with(env, services, fstab, units) as machine:
        machine.must("grep good /run/vault.seen; grep good /run/unit.seen")
        machine.eventually("journalctl -u raftfs-sync@lost | grep 'waiting until /srv/lost is mounted'")
        machine.must("mkdir -p /srv/lost; mount -t tmpfs tmpfs /srv/lost; systemctl start srv-auto.mount")
        machine.eventually("grep good /srv/lost/app/conf; grep good /srv/auto/app/conf")


@limit(120)
def test_early_services_form_no_cycle(env):
    services = {"early": ("/etc/early", EARLY), "hasty": ("/srv/data/hasty", EARLY), "usual": ("/etc/usual", "")}
    # A bind mount stands in for the root file system, which is read-only at first.
    units = {"systemd-remount-fs.service": UNLOCK.replace("sleep 6", "sh -c 'mount -o bind,ro /etc /etc; sleep 1.5; umount -l /etc'")}
    with booted_with(env, services, f"tmpfs /srv/data tmpfs {LATE},x-systemd.requires=systemd-remount-fs.service\n", units) as machine:
        machine.must("grep good /run/early.seen; grep good /run/usual.seen")
        machine.must("journalctl | grep 'the service starts before /srv/data is mounted'")
        machine.eventually("grep good /srv/data/hasty/conf")


@limit(120)
def test_raftctl_itself_is_on_a_late_volume(env):
    with booted_with(env, {"usual": ("/etc/usual", "")}, f"/opt/bin /srv/bin none bind,{LATE}\n", bindir="/srv/bin") as machine:
        machine.must("grep good /run/usual.seen")


RESTART = "exec = systemctl restart web\nat-a-time = 1\nquiet-time = 20ms\nhealth-wait = 0\n"
DAEMON = "[Service]\nExecStart=sleep infinity\n"


@contextmanager
def syncing_for(env, units, settings, first="true"):
    """Runs raftfs-sync@web for the key app, until the first version has passed."""
    with booted_with(env, {}, "", units) as machine:
        deploy(machine.cluster, {"conf": "first"})
        (machine.root / "etc/raftfs/sync/web.conf").write_text(f"key = app\ndir = /etc/app\nname = h\n{settings}")
        machine.must(f"{first}; systemctl start raftfs-sync@web")
        wait_result(machine, "ok")
        yield machine


def wait_result(machine, result):
    wait_for(lambda: results_of(machine.cluster) == {"h": result}, 30, f"the result {result}", 0.1)


@limit(120)
def test_a_failed_job_is_not_run_and_gets_its_fix(env):
    units = {"web.service": "[Service]\nExecStart=sh -c 'echo >>/run/runs; false'\n", "web.timer": "[Timer]\nOnActiveSec=12h\n"}
    with syncing_for(env, units, "", "systemctl start web.timer web") as machine:
        deploy(machine.cluster, {"conf": "fix"}, "--wait")
        machine.must("[ $(wc -l </run/runs) = 1 ]; journalctl -u raftfs-sync@web | grep 'web.service is a job'")


@limit(120)
def test_a_part_of_a_wrapper_that_somebody_ended_stays_down(env):
    units = {"web.service": "[Unit]\nWants=web@1.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
             "web@.service": "[Unit]\nPartOf=web.service\n[Service]\n"
                             "ExecStart=sh -c 'trap \"exit 143\" TERM; trap \"exit 0\" USR1; sleep infinity & wait'\n"}
    with syncing_for(env, units, "exec = systemctl restart web\n", "systemctl start web") as machine:
        for result, command in ("stopped", "stop"), ("sick", "kill --kill-who=main -s USR1"):
            machine.must(f"systemctl start web@1; sleep 0.5; systemctl {command} web@1")
            wait_result(machine, result)
            deploy(machine.cluster, {"conf": result})
            machine.eventually(f"journalctl -u raftfs-sync@web | grep 'is in place'; grep {result} /etc/app/conf")
            wait_result(machine, result)
            machine.must("! systemctl is-active web@1")


@limit(120)
def test_the_running_parts_of_a_wrapper_get_their_reload(env):
    units = {"web.service": "[Unit]\nWants=web@1.service web@2.service\nBefore=web@idle.service\n"
                            "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
             "web@.service": f"[Unit]\nPartOf=web.service\n{DAEMON}"}
    with syncing_for(env, units, "exec = cp /etc/app/conf /run/loaded\n", "systemctl start web") as machine:
        machine.must("systemctl show -p ConsistsOf web | grep idle; systemctl stop web@2")
        wait_result(machine, "stopped")
        deploy(machine.cluster, {"conf": "second"})
        machine.eventually("journalctl -u raftfs-sync@web | grep 'is in place'")
        machine.must("grep first /run/loaded; systemctl start web@2")
        machine.eventually("grep second /run/loaded")


@limit(120)
def test_a_wrapper_with_a_new_or_masked_part_is_stopped(env):
    units = {"web.service": "[Unit]\nWants=web@1.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
             "web@.service": f"[Unit]\nPartOf=web.service\n{DAEMON}[Install]\nWantedBy=web.service\n"}
    with syncing_for(env, units, RESTART, "systemctl start web") as machine:
        for command, undo in ("enable web@2", "disable web@2"), ("mask --now web@1", "unmask web@1; systemctl start web@1"):
            machine.must(f"systemctl {command}")
            wait_result(machine, "stopped")
            machine.must(f"systemctl {undo}")
            wait_result(machine, "ok")


@limit(120)
def test_a_local_edit_starts_no_unit_however_it_has_ended(env):
    units = {"web.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=test ! -e /run/broken\nExecStop=false\n"}
    with syncing_for(env, units, RESTART, "systemctl start web") as machine:
        for result, command in ("stopped", "systemctl stop web"), ("sick", "touch /run/broken; ! systemctl start web; rm /run/broken"):
            machine.must(command)
            wait_result(machine, result)
            machine.must("echo edit >/etc/app/conf")
            machine.eventually("grep first /etc/app/conf")
            wait_for(lambda: b"is_edited" not in machine.cluster.ctl("get", ".raftfs-sync/app/h.report").stdout, 30, "the repair", 0.1)
            machine.must("systemctl is-failed web")


@limit(120)
def test_a_unit_that_is_masked_for_maintenance_is_stopped(env):
    with syncing_for(env, {"web.service": DAEMON}, RESTART, "systemctl start web") as machine:
        machine.must("systemctl stop web; ln -sf /dev/null /etc/systemd/system/web.service; systemctl daemon-reload")
        wait_result(machine, "stopped")


@limit(120)
def test_a_listening_socket_counts_as_running(env):
    units = {"web.service": DAEMON, "web.socket": "[Socket]\nListenStream=/run/web.sock\n"}
    with syncing_for(env, units, "at-a-time = 1\n", "systemctl start web.socket") as machine:
        deploy(machine.cluster, {"conf": "second"}, "--wait")
        machine.must("! systemctl is-active web")


@limit(120)
def test_a_canary_that_shuts_down_has_not_failed(env):
    with syncing_for(env, {"web.service": DAEMON}, RESTART, "systemctl start web") as machine:
        machine.must("echo canary-time = 1h >>/etc/raftfs/sync/web.conf; systemctl restart raftfs-sync@web")
        deploy(machine.cluster, {"conf": "second"})
        machine.eventually("journalctl -u raftfs-sync@web | grep 'is the canary'")
        machine.must("systemctl stop web raftfs-sync@web; grep first /etc/app/conf; ! systemctl is-active web")
        wait_result(machine, "down")
        equal(rollout_of(machine.cluster)["waits_for"], None, "the host that holds the slot")


@limit(120)
def test_a_poweroff_during_the_reload_rejects_nothing(env):
    units = {"web.service": f"[Unit]\nAfter=raftfs-sync@web.service\n{DAEMON}ExecStopPost=sleep 1\n"
                            "ExecStartPre=sh -c '! grep -qs second /etc/app/conf || { touch /run/slow; exec sleep 60; }'\n"}
    with syncing_for(env, units, RESTART, "systemctl start web") as machine:
        deploy(machine.cluster, {"conf": "second"})
        machine.eventually("test -e /run/slow")
        machine.must("systemd-run --on-active=0.1 --timer-property=AccuracySec=1ms systemctl poweroff")
        machine.proc.wait(60)
        wait_result(machine, "down")
        equal(rollout_of(machine.cluster)["waits_for"], None, "the host that holds the slot")


@limit(120)
def test_two_syncs_of_one_unit_take_turns(env):
    health = "health = ! grep -qs bad /etc/other/conf\n"
    with syncing_for(env, {"web.service": DAEMON}, RESTART + health + "health-for = 3s\n", "systemctl start web") as machine:
        machine.cluster.ctl("set", "other/conf", "good")
        (machine.root / "etc/raftfs/sync/other.conf").write_text(f"key = other\ndir = /etc/other\nservice = web\n{RESTART}{health}")
        machine.must("systemctl start raftfs-sync@other")
        machine.eventually("journalctl -u raftfs-sync@other | grep 'has passed'")
        deploy(machine.cluster, {"conf": "second"})
        machine.eventually("grep second /etc/app/conf")
        machine.cluster.ctl("set", "other/conf", "bad")
        machine.cluster.ctl("rollout", "wait", "other", code=1)
        machine.cluster.ctl("rollout", "wait", "app")


@limit(120)
def test_a_unit_that_is_stopped_during_its_test_stays_down(env):
    settings = RESTART + "health = cp /etc/app/conf /run/checked\nhealth-for = 4s\n"
    with syncing_for(env, {"web.service": DAEMON, "keep.target": "[Unit]\nWants=web.service\n"}, settings,
                     "systemctl start keep.target") as machine:
        deploy(machine.cluster, {"conf": "second"})
        machine.eventually("grep second /run/checked")
        machine.must("systemctl stop web")
        wait_result(machine, "broken")
        machine.must("grep first /etc/app/conf; ! systemctl is-active web")
        machine.must("systemctl start web")
        machine.eventually("grep second /etc/app/conf")
        wait_result(machine, "ok")
