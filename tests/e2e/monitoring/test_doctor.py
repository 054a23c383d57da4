"""`raftctl doctor` finds each fault of a host, and `raftctl status` says how many more failures the cluster survives."""

import json
import os
import re
import shutil
import signal
from pathlib import Path

from clusters import make_leader
from disks import SmallDisk
from distance import Distance
from doctor import Doctor
from harness import check, detach, equal, errno_of, limit, program, run, slow, text_of, wait_for
from hosts import HostCluster
from managed import ManagedCluster
from wrong_dates import faked_date, set_offset, start_with_date

NOBODY = 65534


def own_cluster(env, n=1, **more):
    """Doctor recognizes mounts by the name of their cluster, so the name must differ from those of other tests."""
    return env.cluster(n, name=f"doctor{os.getpid()}", **more)


def wait_survives(cluster, failures):
    wait_for(lambda: json.loads(cluster.ctl("status", "--json").stdout)["survives_failures"] == failures, 15,
             f"survives_failures to be {failures}")


@limit(90)
def test_nodes_fail_one_after_the_other(env):
    with own_cluster(env, 3) as cluster:
        doctor = Doctor(env, cluster.toml)
        cluster.mount()
        passed = set(re.findall(r"^ok +(\w+)", doctor.healthy(), re.M)) - {"certificates"}
        equal(passed, {"config", "membership", "disk", "services", "stores", "agreement", "ports", "links", "progress", "quorum", "mount",
                       "clock", "versions"},
          "checks that passed")
        wait_survives(cluster, 1)
        cluster.ctl("set", "color", "blue")
        cluster.wait_agreed()
        cluster.kill(3)
        wait_survives(cluster, 0)
        doctor.finds("problem services: node 3 is not running -> raftd --cluster .* --id 3", "skipped ports",
                     "warning quorum: .* no more failures: 2 of 3")
        shutil.rmtree(cluster.data(3))
        cluster.start(3)
        doctor.finds("problem services: node 3 .* has no data -> .* log of the leader => .* --rebuild", "warning quorum: .* 2 of 3")
        cluster.kill(2, 3)
        wait_survives(cluster, None)
        doctor.finds("warning quorum: no majority, as far as this host can see: 1 of 3", "warning mount: .* cannot reach a leader", "ok clock",
                     others="services: node [23] is not running")
        cluster.mounts["a"].kill()


@limit(90)
def test_a_port_that_is_closed_in_one_direction_and_a_silent_host(env):
    with HostCluster(env.dir / "cluster", clients=["control"], name="ports", start=False) as cluster:
        cluster.hosts.nft(3, f"add rule ip e2e input ip saddr {cluster.host(2)} tcp dport {cluster.ports[3]} drop")
        cluster.start()
        doctor = Doctor(env, cluster.toml, cluster.inside(1))
        doctor.finds(f"problem ports: node 2 cannot reach node 3 .* # on {cluster.host(3)};.* port {cluster.ports[3]}")
        cluster.hosts.isolate(3)
        doctor.finds(f"problem nodes: this host cannot reach node 3: .* -> raftctl doctor +# on {cluster.host(3)}")
        cluster.kill(1, 2, 3)


@limit(90)
def test_a_new_node_that_cannot_connect_to_the_leader(env):
    with HostCluster(env.dir / "cluster", clients=["control"], name="ports", start=False) as cluster:
        cluster.hosts.nft(3, f"add rule ip e2e input ip saddr {cluster.host(2)} tcp dport {cluster.ports[3]} drop")
        cluster.start(1, 3)
        transfer = [*cluster.inside(1), program("raftctl"), "--cluster", cluster.toml, "transfer", 3]
        wait_for(lambda: run(transfer, env.dir).returncode == 0, 30, "node 3 to lead")
        cluster.start(2)
        doctor = Doctor(env, cluster.toml, cluster.inside(1))
        doctor.finds(f"problem ports: node 2 cannot reach node 3 .* # on {cluster.host(3)};.* port {cluster.ports[3]}")
        cluster.kill(1, 2, 3)


@limit(90)
def test_a_mount_that_hangs_or_is_dead(env):
    with own_cluster(env) as cluster:
        doctor, mount = Doctor(env, cluster.toml), cluster.mount("with space")
        cluster.mount("local", "ro,read=local")
        mount.proc.signal(signal.SIGSTOP)
        doctor.finds("problem mount: .*with space is not responding", "ok mount: .*local")
        mount.proc.kill()
        command = doctor.finds("problem mount: .*with space is dead")
        check(command.startswith("raftfs ") and r"with\ space" in command, f"the next command is {command}")
        detach(mount.path)


@limit(90)
def test_broken_certificates_and_a_broken_cluster_file(env):
    with own_cluster(env, start=False) as cluster:
        tls, doctor = cluster.certify(), Doctor(env, cluster.toml)
        cluster.start()
        doctor.healthy()
        (tls / "admin-main.key").chmod(0o644)
        doctor.solves("problem certificates: .*admin-main.key.* -> chmod", "skipped ports", "ok services")
        os.chown(tls / "node-1.key", NOBODY, NOBODY)
        doctor.solves("problem certificates: .*node-1.key.* -> chown")
        (tls / "ca.pem").chmod(0o666)
        doctor.solves("problem certificates: .*ca.pem.* -> chmod")
        for name in ("node-1.pem", "node-1.key"):
            (tls / name).unlink()
        doctor.finds("problem certificates: .*node-1.pem: No such file.* -> raftctl cert node")
        cluster.certificate("node", 1, "--days", 20)
        doctor.finds("warning certificates: .*node-1.pem expires in (19|20) days")
        cluster.toml.write_text("[cluster\n")
        doctor.finds("problem config: .*cluster.toml:1", "skipped quorum")


@limit(90)
def test_a_disk_that_hangs_or_is_full(env):
    with SmallDisk(env.dir / "cluster" / "data", 16 << 20) as disk:
        cluster = own_cluster(env, start=False)
        cluster.data(1).mkdir()
        doctor, no_node = Doctor(env, cluster.toml), "problem (services|ports|quorum)"
        disk.freeze()
        doctor.finds("problem disk: .* the disk is hung", others=no_node)
        disk.thaw()
        disk.fill()
        doctor.finds("problem disk: .* the disk is full", others=no_node)
        equal(os.listdir(cluster.data(1)), [], "files that doctor has left")


@limit(90)
def test_a_wrong_clock_a_slow_disk_and_another_version(env):
    library, other = env.dir / "bad_host.so", env.dir / "raftctl"
    done = run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("bad_host.c")], env.dir)
    equal(done.returncode, 0, f"exit code of cc: {text_of(done)}")
    with own_cluster(env) as cluster:
        def on_bad_host(*settings):
            return Doctor(env, cluster.toml, ["env", f"LD_PRELOAD={library}", "ASAN_OPTIONS=verify_asan_link_order=0", *settings])
        on_bad_host("CLOCK_AHEAD_S=60", "SYNC_MS=100").finds("problem clock: .* 60 s ahead of", "warning disk: .* slow")
        on_bad_host("CLOCK_AHEAD_S=-60", "SYNC_MS=900").finds("problem clock: .* 60 s behind", "problem disk: .* slow")
        version = cluster.ctl("--version").stdout.split()[1] + b"\0"
        other.write_bytes(Path(program("raftctl")).read_bytes().replace(version, b"9" + version[1:]))
        other.chmod(0o755)
        Doctor(env, cluster.toml, raftctl=other).finds("warning versions: node 1 is running .* -> systemctl restart raftd@1")


@limit(120)
def test_a_small_clock_offset_of_a_possible_leader_is_a_warning(env):
    offset = env.dir / "offset"
    with own_cluster(env, 3) as cluster:
        doctor = Doctor(env, cluster.toml)
        set_offset(offset, 0.05)
        cluster.stop(3)
        start_with_date(cluster, 3, offset)
        cluster.wait_ready()
        make_leader(cluster, 1)
        doctor.finds(r"warning clock: file times after a change of leader .*: node 3 is (4\d|50) to 5\d ms ahead -> timedatectl set-ntp")
        make_leader(cluster, 3)
        doctor.finds(r"warning clock: file times do not match .*: node 3, the leader, is (4\d|50) to 5\d ms ahead")
        set_offset(offset, -1.9)
        doctor.finds(r"warning clock: .*: node 3.* is 1\d\d\d to 19\d\d ms behind")
        set_offset(offset, 0)
        doctor.finds(r"ok clock: .*: node 1.* is within \d ms; node 2.* is within \d ms; node 3.* is within \d ms")


@limit(120)
def test_a_slow_link_neither_fakes_a_clock_offset_nor_hides_a_large_one(env):
    def clock_findings(*prefix):
        doctor = Doctor(env, cluster.toml, [*cluster.inside("client"), *prefix])
        return [line for line in doctor.findings(slow(5)) if " clock: " in line]

    with HostCluster(env.dir / "cluster", name="far", start=False) as cluster, Distance(cluster.hosts, [1, 2, 3, "client"]) as distance:
        distance.set(0.1)
        cluster.start()
        cluster.wait_leader(seconds=20)
        finding, = clock_findings()
        check(re.match(r"ok clock: .* is within \d{2,} ms", finding), f"with equal clocks: {finding}")
        # Each offset is less than the round trips of a new connection, so the first reply cannot prove both.
        for offset, words in ("+0.15", "behind"), ("-0.15", "ahead"):
            wanted = f"warning clock: .*the leader, is [0-9 to]+ ms {words}"
            wait_for(lambda: re.match(wanted, clock_findings("env", *faked_date(env.dir, offset))[0]), 40, wanted)


@limit(120)
def test_hosts_that_init_and_join_have_set_up(env):
    with ManagedCluster(env.dir) as cluster:
        a = cluster.host("a").init()
        web = cluster.host("web").join(a.invite(), "--mount-only")
        site = env.dir / "site"
        web.ctl("mount", "add", site, "-o", "ro,read=available")
        on_a, on_web = Doctor(env, a.toml), Doctor(env, web.toml)
        check("node 1 is running" in a.ctl("doctor", "--timeout", slow(10)), "doctor does not check the node of its host")
        check("node 1 is running" not in on_web.healthy(), "doctor checks the node of another host")
        (a.tls / "ca.key").chmod(0o644)
        on_a.solves("problem certificates: .*ca.key.* -> chmod")
        a.stop()
        on_a.finds("problem services: .*--foreground' is not running -> raftctl init --foreground", "skipped mount")
        wait_for(lambda: errno_of(os.getxattr, site, "user.raft.stale") == "ok", 15, "the mount to be stale")
        on_web.finds("problem quorum: .* node 1", f"warning mount: {site} has been stale since 2",
                     f"warning mount: {web.mount} cannot reach a leader")
        web.stop()


# Prints the property from the environment variable with its name.
SYSTEMCTL = """#!/bin/sh
for word; do case $word in --property=*) echo "${word#*=}=$(printenv "${word#*=}")" ;; esac; done
"""


@limit(90)
def test_the_states_of_systemd_units(env):
    (env.dir / "systemctl").write_text(SYSTEMCTL)
    (env.dir / "systemctl").chmod(0o755)
    with ManagedCluster(env.dir) as cluster:
        host = cluster.host("a").init()
        record = host.data / "host.json"
        record.write_text(json.dumps({**json.loads(record.read_text()), "foreground": False}))

        def with_units(*properties):
            return Doctor(env, host.toml, ["env", f"PATH={env.dir}:{os.environ['PATH']}", "User=root", "SubState=running",
                                           "UnitFileState=enabled", *properties])
        with_units().healthy()
        for unit_property, finding in (("SubState=dead", "is running, but not as this service -> systemctl enable"),
                                       ("UnitFileState=disabled", "is not enabled to start at boot -> systemctl enable")):
            with_units(unit_property).finds(f"problem services: .*raftd@1.service {finding}", f"problem services: .*raftfs@.* {finding}")
        with_units("NRestarts=7").finds("warning services: node 1 failed.* 7 -> journalctl")
        with_units("User=nobody").finds(f"problem services: .* -> .*chown -R {NOBODY} .*/nodes .*/tls", "skipped certificates")


def test_advice_fits_a_cluster_file_that_was_written_by_hand(env):
    with own_cluster(env, 2) as cluster:
        Doctor(env, cluster.toml).finds("warning quorum: the cluster has two voters.*Add a third host -> raftctl member --help")
        mistyped = Path(cluster.toml).with_name("mistyped.toml")  # the data directory is relative to the file
        mistyped.write_text(re.sub(r'(?m)^name = "', 'name = "x', Path(cluster.toml).read_text()))
        said = text_of(run([program("raftctl"), "--cluster", mistyped, "doctor"], env.dir, 60))
        check("compare the cluster files" in said and not re.search("nft |is off|recover", said), f"wrong advice: {said}")
