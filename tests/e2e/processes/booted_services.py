"""The shipped units under real systemd, which itself reads the mount. Not part of `make test`:

    scripts/build-release.sh 1.3.0
    /usr/bin/python3 tests/e2e/run.py -v booted_services.py

Each test boots a container with this machine's /usr. That needs root and the package systemd-container.
ROUNDS sets the number of restarts, kills and freezes (default 100).
"""

import fcntl
import os
import time
import urllib.request

import harness
from booted_machine import UNIT, booted
from harness import check, equal, limit, slow, wait_for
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


WAITER = """import signal, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped by SIGTERM"))
print("waits", flush=True)
open(sys.argv[1], sys.argv[2]).close()
print("continued", flush=True)
signal.pause()
"""


def install_web_host(machine, port):
    """A web server on a read-only mount, and daemons on the main mount that handle SIGTERM."""
    def waiter(order, arguments):
        return f"[Unit]\n{order}\n[Service]\nExecStart=/usr/bin/python3 /srv/waiter.py {arguments}\nStandardOutput=append:/srv/%N.log\n"
    units = {
        "test.target.d/web.conf": "[Unit]\nWants=web.service remote-fs.target\n",
        "raftfs@srv-www.service.d/www.conf": "[Service]\nEnvironment=OPTIONS=allow_other,ro,read=available,subdir=www,saved=/var/saved\n",
        "web.service": "[Unit]\nRequires=raftfs@srv-www.service\nAfter=raftfs@srv-www.service\n"
                       f"[Service]\nExecStart=/usr/bin/python3 -m http.server -b 127.0.0.1 -d /srv/www {port}\n",
        "reader.service": waiter("After=remote-fs.target", "/mnt/raft/app.env r"),
        "writer.service": waiter("After=remote-fs.target", "/mnt/raft/written w"),
        "unordered.service": waiter("", "/mnt/raft/app.env r"),
    }
    for name, text in units.items():
        (machine.root / "etc/systemd/system" / name).parent.mkdir(exist_ok=True)
        (machine.root / "etc/systemd/system" / name).write_text(text)
    (machine.root / "srv/www").mkdir()
    (machine.root / "srv/waiter.py").write_text(WAITER)
    machine.must("systemctl daemon-reload; systemctl start web")


def shut_down(machine):
    """Returns the seconds that the shutdown took."""
    begin = time.monotonic()
    machine.run("systemctl --no-block poweroff")
    machine.proc.wait(60, "the shutdown")
    machine.init = None
    machine.close()
    return time.monotonic() - begin


def seconds_after_boot(machine, unit, event):
    return int(machine.must(f"systemctl show -P {event}TimestampMonotonic {unit}")) / 1e6


def start_waiters(machine):
    machine.must("rm -f /srv/*.log; systemctl start reader writer unordered")
    machine.eventually("grep -qx 'waiting_calls: 3' /mnt/raft/.raft/status")


def check_responsive(machine, *commands):
    for command in commands:
        begin = time.monotonic()
        machine.must(command)
        check(time.monotonic() - begin < slow(8), f"'{command}' took {time.monotonic() - begin:.1f} s")


@limit(300)
def test_a_host_boots_serves_its_page_and_shuts_down_without_a_majority(env):
    port = harness.free_ports(1)[0]

    def fetch_page():
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/", timeout=slow(5)) as reply:
            return reply.read()

    def check_page():
        machine.eventually(f"python3 -c 'import socket; socket.socket().connect((\"127.0.0.1\", {port}))'")
        equal(fetch_page(), b"hello", "the page")

    def said(unit):
        return (machine.root / f"srv/{unit}.log").read_text().split("\n")[:-1]

    with booted(env) as (cluster, machine):
        cluster.ctl("set", "www/index.html", "hello")
        install_web_host(machine, port)
        check_page()
        machine.eventually("grep -q hello /var/saved/copy")
        shut_down(machine)
        cluster.kill(1)

        machine.boot()
        ready = seconds_after_boot(machine, UNIT, "ActiveEnter")
        waited = ready - seconds_after_boot(machine, UNIT, "ExecMainStart")
        check(20 <= waited < 20 + slow(8), f"the service waited {waited:.1f} s for a majority")
        check(seconds_after_boot(machine, "web", "ActiveEnter") < ready - 5, "the web server waited for the main mount")
        check_page()
        start_waiters(machine)
        check_responsive(machine, "! systemctl start app", "df", "stat /mnt/raft", "systemctl kill --kill-whom=main reader",
                         f"systemctl reload {UNIT}", f"systemctl restart {UNIT}")
        time.sleep(2)  # the host is not shutting down, so the reader must keep waiting in spite of SIGTERM
        machine.eventually("grep -qx 'waiting_calls: 3' /mnt/raft/.raft/status")
        cluster.start(1)
        wait_for(lambda: said("writer") == said("unordered") == ["waits", "continued"], 30, "the programs to continue")
        machine.eventually("! systemctl is-active reader")
        machine.eventually("[ $(journalctl -b -u app.path | grep -c Started) = 2 ]")
        check_path_unit(cluster, machine, "red")

        machine.must("systemctl stop writer unordered")
        cluster.kill(1)
        time.sleep(slow(1))  # the cache lease ends
        start_waiters(machine)
        check_responsive(machine, "systemctl daemon-reload")
        took = shut_down(machine)
        env.note(f"the shutdown took {took:.1f} s")
        check(took < slow(15), f"the shutdown took {took:.1f} s")
        equal([said("reader"), said("writer")], [["waits", "stopped by SIGTERM"]] * 2, "what the daemons have printed")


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
