"""The shipped units under real systemd, which itself reads the mount. Not part of `make test`:

    scripts/build-release.sh 1.3.0
    /usr/bin/python3 tests/e2e/run.py -v booted_services.py

Each test boots a container with this machine's /usr. That needs root and the package systemd-container.
ROUNDS sets the number of restarts, kills and freezes (default 100).
"""

import fcntl
import os

import harness
from booted_machine import UNIT, booted
from harness import check, equal, limit
from releases import LAST_RELEASE

ROUNDS = int(os.environ.get("ROUNDS") or 100)


def check_path_unit(cluster, machine, color):
    machine.eventually("! systemctl list-jobs | grep app.path")
    cluster.ctl("set", "app.env", f"COLOR={color}")
    machine.eventually(f"grep -qx {color} /srv/color")


@limit(120)
def test_a_path_unit_works_after_each_new_mount(env):
    with booted(env) as (cluster, machine):
        check_path_unit(cluster, machine, "red")
        machine.must(f"systemctl stop {UNIT}; ! grep raftfs /proc/mounts && ! grep -x raft-standby /proc/*/comm && systemctl start {UNIT}")
        check_path_unit(cluster, machine, "green")
        machine.replace_raftfs(f"systemctl kill -s KILL {UNIT} || true")  # also kills the guardian
        check_path_unit(cluster, machine, "white")


@limit(60 + 10 * ROUNDS)
def test_restarts_kills_and_freezes_leave_systemd_and_the_mount_answering(env):
    ways = [f"systemctl restart {UNIT}", f"systemctl reload {UNIT}", f"systemctl kill {UNIT}", "kill -KILL $pid", "kill -STOP $pid"]
    with booted(env) as (cluster, machine):
        machine.start_users()
        machine.must("systemctl start busy")
        for n in range(ROUNDS):
            way = ways[n % len(ways)]
            machine.replace_raftfs(way)
            machine.check_users(has_lock=n < 3)
        machine.must("systemctl stop busy")
        check_path_unit(cluster, machine, "red")
        interims = machine.must(f"journalctl -u {UNIT}").count("starting an interim raftfs")
        env.note(f"{ROUNDS} rounds, {interims} of them with an interim raftfs")
        check(interims > 0, "systemd has never waited for the mount, so this test shows nothing")


def upgrade_with(env, way):
    with booted(env, LAST_RELEASE) as (cluster, machine):
        machine.start_users()
        machine.install()
        machine.must("systemctl daemon-reload")
        for script in (way, f"systemctl restart {UNIT}"):
            machine.replace_raftfs(script)
            machine.check_users(has_lock="KILL" not in way)
            equal(machine.must(f"systemctl show -P NFileDescriptorStore {UNIT}"), "0", "descriptors that systemd keeps")


@limit(180)
def test_the_service_continues_a_mount_of_the_last_release(env):
    for n, way in enumerate([f"systemctl reload {UNIT}", f"systemctl restart {UNIT}", "kill -KILL $pid"]):
        (env.dir / str(n)).mkdir()
        upgrade_with(harness.Env(env.dir / str(n)), way)


def prepare_for_init(machine):
    for unit in ("raftd@.service", "raftfs-backup.service", "raftfs-backup.timer"):
        text = (harness.TREE / "contrib/systemd" / unit).read_text()
        (machine.root / "etc/systemd/system" / unit).write_text(text.replace("@bindir@", "/opt/bin"))
    machine.must(f"systemctl stop app.path {UNIT}; rm -r /etc/raftfs; systemctl daemon-reload; "
                 "echo raftfs:x:990:990::/:/bin/false >>/etc/passwd; echo raftfs:x:990: >>/etc/group")


@limit(120)
def test_upgrade_tries_the_raftd_of_the_unit_as_its_user(env):
    pid = "systemctl show -P MainPID raftd@1"
    with booted(env) as (cluster, machine):
        prepare_for_init(machine)
        machine.must(f"/opt/bin/raftctl init --listen 127.0.0.1:{harness.free_ports(1)[0]} --api-port 0 --metrics off --mount /srv/m")
        machine.must("install -m 700 /opt/bin/raftd /srv; sed -i s,/opt/bin/raftd,/srv/raftd, /etc/systemd/system/raftd@.service")
        before, said = machine.must(pid), machine.run("/opt/bin/raftctl upgrade").stderr
        check("/srv/raftd: Permission denied" in said, said)
        equal(machine.must(pid), before, "the process of the node")
        machine.must("chmod 755 /srv/raftd; /opt/bin/raftctl upgrade")
        check(machine.must(pid) != before, "the node was not restarted")


@limit(180)
def test_doctor_brings_back_a_host_that_has_lost_etc_raftfs(env):
    """First with the copies while the services run, then without copies while they are stopped."""
    ctl = "export PATH=/opt/bin:$PATH; "
    with booted(env) as (cluster, machine):
        prepare_for_init(machine)
        node, api = harness.free_ports(2)
        machine.must(f"{ctl} raftctl init --listen 127.0.0.1:{node} --api-port {api} --metrics off --data-dir /srv/data --mount /srv/a-b "
                     "--backup-keep 30; echo blue >/srv/a-b/color")
        settings = machine.must("cat /etc/raftfs/*")
        for has_copies in (True, False):
            machine.must("rm -r /etc/raftfs" + ("" if has_copies else " /srv/data/*.copy; systemctl stop 'raftfs@srv*' raftd@1"))
            check("raftctl reconfigure" in machine.run(f"{ctl} raftctl init").stderr, "init does not name the way back")
            step = machine.run(f"{ctl} raftctl doctor").stdout.split("next: ")[1].splitlines()[0]
            machine.must(f"{ctl} {step}" + ("" if has_copies else f" --api-port {api} --metrics off"))
            machine.eventually(f"{ctl} raftctl doctor && grep blue /srv/a-b/color && echo x >/srv/a-b/new")
            check(not has_copies or machine.must("cat /etc/raftfs/*") == settings, "the settings have changed")


def install_node(machine):
    """Install raftd@.service without any drop-in, for a new cluster with one node."""
    unit = (harness.TREE / "contrib/systemd/raftd@.service").read_text()
    (machine.root / "etc/systemd/system/raftd@.service").write_text(unit.replace("@bindir@", "/opt/bin"))
    (machine.root / "etc/raftfs/cluster.toml").write_text(harness.cluster_toml("own", {1: harness.free_ports(1)[0]}, "/var/lib/raftfs"))
    machine.must("echo raftfs:x:900:900::/:/bin/false >>/etc/passwd; echo raftfs:x:900: >>/etc/group; systemctl daemon-reload")


@limit(120)
def test_a_node_starts_when_a_long_backup_has_released_its_directory(env):
    with booted(env) as (_, machine):
        install_node(machine)
        machine.must("systemctl start raftd@1; systemctl stop raftd@1")
        with open(machine.root / "var/lib/raftfs/1/LOCK") as lock:
            fcntl.flock(lock, fcntl.LOCK_SH)
            machine.must("systemctl start --no-block raftd@1")
            machine.eventually("[ $(systemctl show -P NRestarts raftd@1) -gt 6 ]")
        machine.eventually("systemctl is-active raftd@1")


@limit(120)
def test_the_sandbox_of_a_node_keeps_the_meminfo_of_lxcfs(env):
    with booted(env) as (_, machine):
        install_node(machine)
        machine.must("echo 'MemTotal: 524288 kB' >/srv/meminfo; mount --bind /srv/meminfo /proc/meminfo; systemctl start raftd@1")
        equal(machine.must(f"head -n1 /proc/{machine.main_pid('raftd@1')}/root/proc/meminfo"), "MemTotal: 524288 kB", "the node's view")
