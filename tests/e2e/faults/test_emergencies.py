"""Causes each emergency of docs/reference/alerts.md, types what `raftctl doctor` prints, and checks that the cluster is healthy again.

A function with @emergency is one row of the table. The tests at the end run several rows on one cluster.
"""

import glob
import importlib
import json
import os
import re
import shlex
import shutil
import signal
import sys
from pathlib import Path

import emergencies_hosts
from disks import MIB, SmallDisk
from harness import FULL, TREE, Proc, check, detach, equal, errno_of, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from night import EMERGENCIES, Night, change_routes_to, emergency, ip_of, node_dir, nothing, restart, switch_off
from on_call import Machine, read_table
from sites import advice_of

NOBODY = 65534


# ---- joining ----

def block_port(night, host):
    night.cluster.network.nft(host.name, "add table ip wall", "add chain ip wall input { type filter hook input priority 0; }",
                              "add rule ip wall input iifname eth0 tcp dport 7001 drop")


def open_port(night, host):
    night.cluster.network.nft(host.name, "delete table ip wall")


def begin_join(night, name):
    """The join waits, because the leader cannot reach the new node."""
    host = night.cluster.host(name)
    block_port(night, host)
    host.launch("join", *night.places[0].invite()).wait_said("added node")
    night.places.append(host)
    return host


@emergency("running join")
def running_join(night):
    host = begin_join(night, "b")
    finding = night.find(host)
    open_port(night, host)
    host.wait_ready()
    night.follow(host, finding)
    night.warnings = "two voters"


@emergency("interrupted join")
def interrupted_join(night):
    host = begin_join(night, "c")
    host.kill()
    open_port(night, host)
    night.solve(host)
    night.warnings = "$^"


# ---- one host of three ----

@emergency("host stopped")
def host_stopped(night):
    host = night.places[2]
    host.kill()
    remote = night.find(night.places[0], "cannot reach node.* refused")
    ip = ip_of(host)
    equal(remote.steps, [(None, f"raftctl doctor  # on {ip}; if that host is off, start it"),
                         (f"only if the node on {ip} is already running:",  # a firewall can refuse connections, too
                          f"nft list ruleset  # on {ip}; every firewall on the path must allow TCP port 7001")],
          "advice while the host is up")
    night.solve(host)


@emergency("port in use")
def port_in_use(night):
    host = night.places[2]
    host.kill()
    listen = f"import socket, signal; s = socket.create_server(('{ip_of(host)}', 7001)); print('ready', flush=True); signal.pause()"
    squatter = Proc("squatter", [*host.inside, sys.executable, "-c", listen], night.directory / "squatter.log")
    wait_for(squatter.said, 10, "the other program to listen")
    restart(host)

    def stop_program(output):
        check(f"pid={squatter.pid}," in output, f"ss does not show the program: {output}")
        squatter.kill()
    night.solve(host, hands={"^ss ": stop_program})


def flip_bytes(path, offset):
    with open(path, "r+b") as f:
        f.seek(offset)
        old = f.read(8)
        f.seek(offset)
        f.write(bytes(b ^ 0xff for b in old))


@emergency("damaged log")
def damaged_log(night):
    host = night.places[2]
    host.kill()
    flip_bytes(min((node_dir(host) / "wal").glob("log-*")), 8)
    restart(host)
    night.solve(host)


@emergency("damaged store")
def damaged_store(night):
    host = night.places[2]
    host.stop()
    for table in (node_dir(host) / "store").glob("*.sst"):
        flip_bytes(table, 10)
    restart(host)
    host.wait_said("replaced the damaged store")
    night.follow(host, night.find(host, result="warning"))


@emergency("bad cluster file")
def bad_cluster_file(night):
    host = night.places[2]
    good = host.toml.read_text()
    host.kill()
    host.toml.write_text(good + "[raft]\nheartbeat = 5\n")
    restart(host)
    night.solve(host, hands={"^editor": lambda step: open(shlex.split(step)[1], "w").write(good)})


def lose_node_data(host):
    host.kill()
    shutil.rmtree(node_dir(host))
    restart(host)


@emergency("node's data lost")
def node_data_lost(night):
    lose_node_data(night.places[2])
    night.solve(night.places[2])


@emergency("data directory lost")
def data_directory_lost(night):
    """With systemd, the cluster file and the record are in /etc, and so survive."""
    host = night.places[2]
    host.kill()
    for name in ("nodes", "tls"):
        shutil.rmtree(host.data / name)
    night.solve(host, true="the other hosts have a leader", working=night.places[0])
    equal(len(host.members()), 3, "number of members")


@emergency("blocked port")
def blocked_port(night):
    host = night.places[2]
    host.kill()
    block_port(night, host)
    restart(host)

    def remove_rule(step):
        check(f"on {ip_of(host)};" in step and "7001 drop" in night.type(host, step), f"{step} does not show the rule")
        open_port(night, host)
    night.solve(host, hands={"^nft": remove_rule})


def join_new_host(night, name, command):
    host = night.cluster.host(name)
    night.places.append(host.launch(*shlex.split(command, comments=True)[1:], "--yes").wait_ready())


@emergency("host permanently lost")
def host_lost(night):
    first = night.places[0]
    night.lost = night.places[1]
    switch_off(night, night.lost)
    night.solve(first, true="permanently lost", working=first,
                hands={"^raftctl doctor": nothing, "on the new host": lambda step: join_new_host(night, "d", step)})
    equal(len(first.members()), 3, "number of members")


@emergency("replaced host returns")
def replaced_host_returns(night):
    host = night.lost
    night.cluster.network.heal()
    change_routes_to(night, host, "del")
    stopped = night.find(host, "reject this host")
    check("recover" not in str(stopped), f"doctor advises a recovery: {stopped}")
    restart(host)
    night.solve(host, working=night.places[0])
    night.places.append(host)


@emergency("revoked certificate")
def revoked_certificate(night):
    first = night.places[0]
    web = night.cluster.host("web").join(first.invite(), "--mount-only")
    first.ctl("cert", "revoke", "web")
    night.follow(web, night.find(web, at_once=False), working=first)
    night.places.append(web)


# ---- addresses ----

def renumber(night, host, address):
    night.cluster.network.ip(host.name, "addr flush dev eth0", f"addr add {address}/24 dev eth0")
    host.address = f"{address}:7001"


@emergency("one new address")
def one_new_address(night):
    host = night.places[2]
    renumber(night, host, "10.77.0.100")
    night.solve(host, true="the other hosts have kept theirs")


@emergency("all addresses new")
def all_addresses_new(night):
    for number, host in enumerate(night.places, 1):
        renumber(night, host, f"10.88.0.{number}")
    for host in night.places:
        night.solve(host, true="all hosts have new", words={"ADDRESS": "10.88.0.1"})


# ---- the majority ----

@emergency("majority down")
def majority_down(night):
    first, *others = night.places
    for host in others:
        host.kill()

    def go_to_host(step):
        host = next(host for host in others if f"on {ip_of(host)};" in step)
        night.follow(host, night.find(host, "is not running"))
    night.solve(first, hands={"^raftctl doctor": go_to_host})


def add_two_hosts(night, names):
    night.places.append(night.cluster.host(names[0]).join(night.invitation))
    night.places.append(night.cluster.host(names[1]).join(night.places[-1].invitation))


@emergency("majority lost, one node survives")
def majority_lost(night):
    first, *others = night.places
    first.ctl("transfer", first.id)  # a follower might lack the last file
    for host in others:
        switch_off(night, host)
    night.solve(first, true="permanently lost", hands={"^raftctl doctor": nothing, "^# stop": lambda _: first.stop()})
    night.typed.append(" ".join(["raftctl", *advice_of(first, "split close")]))
    night.type(first, night.typed[-1])
    add_two_hosts(night, "de")


@emergency("all data lost")
def all_data_lost(night):
    first, *others = night.places
    first.ctl("backup", night.directory / "backup")
    for host in others:
        switch_off(night, host)
    lose_node_data(first)
    night.solve(first, true="all nodes is permanently lost", hands={"^raftctl doctor": nothing},
                words={"BACKUP": night.directory / "backup"})
    add_two_hosts(night, "fg")


# ---- disks and backups ----

def make_room(night):
    def delete_filler(output):
        check(str(night.disk.path) in output, f"df does not name the disk: {output}")
        night.disk.empty()
    return {"^df ": delete_filler}


@emergency("full disks")
def full_disks(night):
    night.disk.fill()
    night.solve(night.places[0], hands=make_room(night))


@emergency("full quota")
def full_quota(night):
    host = night.places[0]
    (host / "ballast").write_bytes(bytes(100000))
    host.ctl("quota", "set", "/", "--bytes", 1 << 30)
    host.ctl("quota", "set", "/", "--bytes", json.loads(host.ctl("quota", "get", "/", "--json"))["bytes"])
    equal(errno_of((host / "more").write_text, "x"), "ENOSPC", "a write")
    night.solve(host)
    (host / "more").write_text("x")
    host.ctl("quota", "remove", "/")
    for name in ("ballast", "more"):
        (host / name).unlink()


@emergency("saved copy not stored")
def saved_copy_not_stored(night):
    night.disk = night.web_disk
    night.disk.fill()
    (night.places[0] / "large").write_bytes(bytes(100000))
    night.follow(night.places[1], night.find(night.places[1], at_once=False), hands=make_room(night))


@emergency("no backup")
def no_backup(night):
    host = night.places[0]
    host.ctl("backups", "off")
    night.follow(host, night.find(host, at_once=False, result="warning"))
    equal(night.shell(host, f"raftctl extract latest file0 --data-dir {host.data}").stdout.decode(), night.files["file0"],
          "a file in the backup")


@emergency("old backup")
def old_backup(night):
    host, folder = night.places[0], night.directory / "backups"
    host.ctl("backups", "on", "--backup-dir", folder)
    shutil.rmtree(folder, ignore_errors=True)
    folder.touch()
    host.ctl("backups", "now", code=1)
    finding = night.find(host, at_once=False)
    check(str(folder) in finding.text, f"doctor does not name the cause: {finding}")
    folder.unlink()
    folder.mkdir(0o700)
    night.follow(host, finding)


# ---- a cluster that was set up by hand ----

class NightByHand(Night):
    """One node, which the user nobody runs, a mount, and a read-only mount with a saved copy."""

    def __init__(self, env, cluster):
        self.machine = Machine(cluster)
        super().__init__(env, cluster, [self.machine])
        env.dir.parent.chmod(0o755)
        env.dir.chmod(0o1777)  # AddressSanitizer ends a node that cannot write its reports there
        (env.dir / "bin").mkdir()
        shutil.copy(program("raftd"), env.dir / "bin")
        self.path = f"{env.dir / 'bin'}:{self.path}"
        cluster.certify()
        cluster.data(1).mkdir(parents=True)
        for path in (cluster.tls, cluster.data(1).parent):
            self.type(self.machine, f"chown -R {NOBODY} {path}")
        self.type(self.machine, f"runuser -u nobody -- raftd --cluster {cluster.toml} --id 1")
        self.mount = cluster.mount("a").path
        self.copy = cluster.mount("copy", f"ro,read=available,saved={env.dir / 'saved'},saved_max=1").path

    def mounts(self):
        return [self.mount, self.copy]

    def kill_node(self):
        os.kill(int((self.cluster.data(1) / "LOCK").read_text().split()[0]), signal.SIGKILL)
        self.machine.daemons.pop().wait(10)

    def mount_pid(self):
        return int(re.search(r"^pid: (\d+)", (self.mount / ".raft" / "status").read_text(), re.M)[1])


@emergency("node stopped")
def node_stopped(night):
    night.kill_node()
    night.solve(night.machine)


@emergency("wrong owner")
def wrong_owner(night):
    night.kill_node()
    night.type(night.machine, f"chown -R 0 {night.cluster.data(1)}/wal")
    night.solve(night.machine)


def issue_at_other_date(night, offset):
    tls = night.cluster.tls
    night.kill_node()
    for name in ("node-1.pem", "node-1.key"):
        (tls / name).unlink()
    done = run(["faketime", "-f", offset, program("raftctl"), "--cluster", night.cluster.toml, "cert", "node", tls, 1, "--days", 10],
               night.directory, env={"ASAN_OPTIONS": "verify_asan_link_order=0"})
    equal(done.returncode, 0, f"exit code of cert node: {text_of(done)}")
    night.type(night.machine, f"chown {NOBODY} {tls}/node-1.*")


@emergency("expired certificate")
def expired_certificate(night):
    issue_at_other_date(night, "-20d")
    night.solve(night.machine, words={"DIR": night.cluster.tls})


@emergency("certificate from the future")
def future_certificate(night):
    issue_at_other_date(night, "+365d")
    night.solve(night.machine, true="the system time is correct", words={"DIR": night.cluster.tls})


@emergency("saved copy too small")
def saved_copy_too_small(night):
    (night.mount / "large").write_bytes(bytes(MIB))
    night.follow(night.machine, night.find(night.machine, at_once=False))


@emergency("dead mount")
def dead_mount(night):
    os.kill(night.mount_pid(), signal.SIGKILL)
    night.solve(night.machine)


@emergency("hung mount")
def hung_mount(night):
    os.kill(night.mount_pid(), signal.SIGSTOP)
    night.solve(night.machine)


# ---- the tests; without E2E_FULL, they omit the rows of ONLY_FULL ----

ONE_HOST = ["running join", "interrupted join", "host stopped", "port in use", "damaged log", "damaged store", "bad cluster file",
            "node's data lost", "blocked port", "host permanently lost", "data directory lost", "replaced host returns",
            "revoked certificate"]
WHOLE_CLUSTER = ["majority down", "majority lost, one node survives", "all data lost", "one new address", "all addresses new"]
DISKS = ["full disks", "full quota", "saved copy not stored", "old backup", "no backup"]
BY_HAND = ["node stopped", "wrong owner", "expired certificate", "certificate from the future", "saved copy too small", "dead mount",
           "hung mount"]
ONLY_FULL = {"host stopped", "damaged store", "bad cluster file", "node's data lost", "data directory lost", "blocked port",
             "revoked certificate", "majority down", "all data lost", "all addresses new", "expired certificate",
             "certificate from the future",
             "settings and their copies lost", "lost host with access rules", "paused node", "left-out host returns"}


def chosen(causes):
    return [cause for cause in causes if FULL or cause not in ONLY_FULL]


def test_each_row_of_the_table_has_a_test(env):
    """Each file emergencies_*.py lists in CAUSES the rows that its own tests go through."""
    files = Path(emergencies_hosts.__file__).parent.glob("emergencies_*.py")
    others = [cause for path in files for cause in importlib.import_module(path.stem).CAUSES]
    equal(sorted(ONE_HOST + WHOLE_CLUSTER + DISKS + BY_HAND + others), sorted(read_table()), "the emergencies of the tests")
    equal(sorted(EMERGENCIES), sorted(read_table()), "the emergencies with a function")


@limit(300)
def test_faults_of_one_host(env):
    with ManagedCluster(env.dir, namespaces=[*"abcd", "web"], quick_end=True) as cluster:
        Night(env, cluster, cluster.grow("a")).go_through(chosen(ONE_HOST))


@limit(300)
def test_faults_of_the_whole_cluster(env):
    with ManagedCluster(env.dir, namespaces="abcdefg" if FULL else "abcde", quick_end=True) as cluster:
        Night(env, cluster, cluster.grow(*"abc")).go_through(chosen(WHOLE_CLUSTER))


@limit(120)
def test_full_disks_and_missing_backups(env):
    with SmallDisk(env.dir / "data-a", 32 * MIB) as disk, SmallDisk(env.dir / "data-web", 4 * MIB) as web_disk, \
            ManagedCluster(env.dir, quick_end=True) as cluster:
        first = cluster.host("a").init()
        night = Night(env, cluster, [first, cluster.host("web").join(first.invitation, "--mount-only")])
        night.places[1].add_copy()
        night.disk, night.web_disk = disk, web_disk
        night.go_through(chosen(DISKS))


@limit(180)
def test_a_cluster_that_was_set_up_by_hand(env):
    night = NightByHand(env, env.cluster(1, name=f"night{os.getpid()}", start=False))
    night.go_through(chosen(BY_HAND))
    os.kill(night.mount_pid(), signal.SIGKILL)
    detach(night.mount)
    night.kill_node()


class NightWithoutEtc(Night):
    def environment(self, place):
        """On a real host, raftctl finds the data directory by itself."""
        return {"PATH": self.path, "RAFTFS_CLUSTER": str(place.toml)}


@limit(120)
def test_lost_settings(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        first = cluster.host("a").init("--backup-keep", 30, "--metrics", "off")
        web = cluster.host("web").join(first.invite(), "--mount-only")
        NightWithoutEtc(env, cluster, [first, web]).go_through(chosen(emergencies_hosts.LOST_SETTINGS))


@limit(120)
def test_hosts_with_limited_rights(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        Night(env, cluster, cluster.grow("a")).go_through(chosen(emergencies_hosts.RIGHTS))


@limit(200)
def test_nodes_that_are_stuck_or_left_out(env):
    with ManagedCluster(env.dir, namespaces="abc", quick_end=True) as cluster:
        Night(env, cluster, cluster.grow(*"abc")).go_through(chosen(emergencies_hosts.STUCK))


@limit(120)
def test_two_hosts_that_were_recovered_apart(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        Night(env, cluster, cluster.grow(*"ab")).go_through(emergencies_hosts.SPLIT)


@limit(120)
def test_a_node_that_was_left_out_by_hand(env):
    cluster = env.cluster(3, name=f"left{os.getpid()}")
    machine, mount = Machine(cluster), cluster.mount("a").path
    night = Night(env, cluster, [machine])
    night.mounts = lambda: [mount]
    night.go_through(emergencies_hosts.BY_HAND)
    for daemon in machine.daemons:
        daemon.kill()


@limit(90)
def test_the_cluster_replaces_certificates_from_the_future(env):
    """The clock was a year ahead during `init`, so the authority is from that time, too."""
    offset = env.dir / "offset"
    offset.write_text("+365d\n")
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        host = cluster.host("a")
        host.env = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], "FAKETIME_TIMESTAMP_FILE": str(offset),
                    "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1",
                    "ASAN_OPTIONS": "verify_asan_link_order=0"}
        host.init("--no-backups")

        def is_valid():
            return run(["openssl", "verify", "-CAfile", host.tls / "ca.pem", host.tls / "host.pem"], env.dir).returncode == 0
        check(not is_valid(), "the certificate is not from the future")
        (env.dir / "new").write_text("+0\n")
        (env.dir / "new").rename(offset)
        wait_for(is_valid, 20, "a valid certificate")
        night = Night(env, cluster, [host])
        night.begin(read_table()["certificate from the future"])
        night.wait_healthy(host, "no host has daily backups enabled")


def test_no_finding_advises_status(env):
    """`raftctl status` advises doctor. tests/unit/test_diagnose.c checks the reports; this also covers findings that no test causes."""
    equal([path.name for path in (TREE / "src/doctor").rglob("*.c") if '"raftctl status' in path.read_text()], [], "files")
