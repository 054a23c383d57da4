"""A bad configuration breaks at most one host: real sshd and nftables on five hosts, with the settings of examples/recipes/rollout.

An observer outside the hosts connects to their ports, and compares that with `raftctl rollout`. Part of `make test-recipes`.
"""

import ctypes
import json
import os
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness import Skipped, check, equal, limit, slow, wait_for
from recipe_site import booted_site

DIRS = {"ssh": "/etc/ssh/sshd_config.d", "nftables": "/etc/nftables.d"}
SET_UP = """
mkdir -p /etc/ssh /etc/raftfs/sync
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
echo 'Include /etc/ssh/sshd_config.d/*.conf' >/etc/ssh/sshd_config
printf 'flush ruleset\\ninclude "/etc/nftables.d/*.conf"\\n' >/etc/nftables.conf
systemctl start ssh nftables
"""
WRONG_ADDRESS = "ListenAddress 10.77.0.99\n"
# sshd begins to crash five seconds after it has loaded a version with the word "late".
CRASH_LATE = """
late() { grep -qs late /etc/ssh/sshd_config.d/site.conf; }
until late; do sleep 0.3; done; sleep 5
while late; do systemctl kill -s KILL ssh || true; sleep 0.1; done
"""
FALSE_OK_S = 12


def firewall(*accepted):
    rules = "".join(f"{match} accept; " for match in ("iif lo", *accepted))
    return f"table inet site {{ chain input {{ type filter hook input priority 0; policy drop; {rules}}}; }}\n"


class Observer:
    """A host is down if a new connection to sshd or to its node fails. `sick` lists the hosts that the test broke on purpose."""

    def __init__(self, site):
        self.site, self.ended = site, threading.Event()
        self.down_since, self.results, self.sick = {}, {}, set()
        self.most_broken, self.false_ok_s = set(), 0
        site.network.ip("bridge", "addr add 10.77.0.200/24 dev br0")

    def is_down(self, host):
        try:
            for port in (22, 7001) if host in self.site.nodes else (22,):
                socket.create_connection((host.address, port), 0.3).close()
        except OSError:
            return True
        return False

    def watch_ports(self):
        with open(f"/proc/{self.site.network.holders['bridge'].pid}/ns/net") as namespace:
            equal(ctypes.CDLL(None).setns(namespace.fileno(), 0), 0, "the result of setns() for this thread")
        while not self.ended.wait(0.7):
            down = {host.name for host in self.site.hosts if self.is_down(host)}
            # Even a good reload closes the port for a moment, so a host must be down twice in a row.
            self.most_broken = max(self.most_broken, (down & set(self.down_since)) - self.sick, key=len)
            self.down_since = {name: self.down_since.get(name, time.monotonic()) for name in down}

    def healthy_node(self):
        return min(self.site.nodes, key=lambda host: host.name in self.down_since)

    def watch_results(self):
        while not self.ended.wait(1):
            asked = time.monotonic()
            answer = json.loads(self.healthy_node().run("raftctl rollout --json --timeout 2").stdout or "{}")
            self.results = {host["name"]: host["result"] for d in answer.get("directories", []) for host in d["hosts"]}
            for name, since in self.down_since.items():
                if self.results.get(name) == "ok":
                    self.false_ok_s = max(self.false_ok_s, asked - since)

    def wait_shown(self, result, count=1):
        wait_for(lambda: list(self.results.values()).count(result) == count, 90, f"{count} of the hosts to be {result}", every=0.2)

    def check(self):
        check(len(self.most_broken) <= 1, f"these hosts were broken at once: {self.most_broken}")
        check(self.false_ok_s <= slow(FALSE_OK_S), f"a broken host was shown as ok for {self.false_ok_s:.0f} s")


class Fleet:
    def __init__(self, site, key):
        self.site, self.key, self.observer = site, key, Observer(site)

    def write(self, text, name="site.conf"):
        self.observer.healthy_node().must(f"printf %s '{text}' | raftctl set {self.key}/{name} -")

    def expect_end(self, code):
        done = self.observer.healthy_node().run(f"raftctl rollout wait {self.key}", 120)
        self.observer.check()
        equal(done.returncode, code, f"the exit code after: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def expect_all_up(self):
        wait_for(lambda: not any(self.observer.down_since.keys() - self.observer.sick), 40, "all hosts to work", every=0.2)

    def expect_rollback(self, why=""):
        said = self.expect_end(1)
        check(why in said, f"'{why}' is not in: {said}")
        self.observer.wait_shown("testing", 0)
        self.expect_all_up()

    def expect_everywhere(self, text):
        for host in self.site.hosts:
            if host.name not in self.observer.sick:
                wait_for(lambda: host.run(f"cat {DIRS[self.key]}/site.conf").stdout == text, 90, f"the version on {host.name}", every=0.5)
        self.observer.wait_shown("ok", len(self.site.hosts) - len(self.observer.sick))
        self.expect_all_up()

    def roll_out(self, text):
        self.write(text)
        self.expect_everywhere(text)


@contextmanager
def fleet(env, key, first):
    if not os.path.exists("/usr/sbin/sshd"):
        raise Skipped("it needs openssh-server")
    with booted_site(env, ["n1", "n2", "n3"], dict.fromkeys(["web1", "web2"])) as site, ThreadPoolExecutor(2) as pool:
        f = Fleet(site, key)
        f.write(first)
        site.each(lambda host: host.must(f"{SET_UP}install -m 644 /recipes/rollout/{key}.conf /etc/raftfs/sync\n"
                                         f"systemctl enable --now raftfs-sync@{key}", 60))
        watches = [pool.submit(f.observer.watch_ports), pool.submit(f.observer.watch_results)]
        try:
            f.expect_everywhere(first)
            yield f
        finally:
            f.observer.ended.set()
            env.note(f"the last results: {f.observer.results}; the longest false ok: {f.observer.false_ok_s:.1f} s")
            for watch in watches:
                watch.result()
            f.observer.check()
        check(f.observer.most_broken, "the observer has not noticed any failure")


@limit(400)
def test_a_wrong_listen_address_costs_one_sshd_whatever_follows(env):
    with fleet(env, "ssh", "MaxAuthTries 3\n") as f:
        f.write(WRONG_ADDRESS)
        f.expect_rollback()
        for command in "rollout retry ssh", "set ssh/a.conf 'PrintMotd no'", "set ssh/b.conf 'UseDNS no'", "undo ssh --yes":
            f.site["n1"].must(f"raftctl {command}")
            f.expect_rollback()
        f.roll_out("ListenAddress 0.0.0.0\n")
        f.expect_end(0)


@limit(400)
def test_an_sshd_that_stays_dead_keeps_its_turn_until_a_version_heals_it(env):
    with fleet(env, "ssh", "MaxAuthTries 3\n") as f:
        f.site.each(lambda host: host.must(f"echo '{WRONG_ADDRESS}' >>/etc/ssh/sshd_config"))  # no rollback removes this line
        for tries, code in (4, 1), (5, 6):  # the first is rejected; the second stalls, as only the broken host may test it
            f.write(f"MaxAuthTries {tries}\n")
            f.expect_end(code)
        f.write("MaxAuthTries 3\n")
        f.observer.wait_shown("broken")
        f.roll_out("ListenAddress 0.0.0.0\n")


@limit(400)
def test_a_late_failure_costs_the_canary_and_a_sick_host_vetoes_nothing(env):
    with fleet(env, "ssh", "MaxAuthTries 3\n") as f:
        crashes = [host.start(CRASH_LATE) for host in f.site.hosts]
        f.write("# late\n")
        f.expect_rollback()

        # The canary may still be checking its rollback, and would count a failure now as caused by the change.
        wait_for(lambda: not all(crash.running() for crash in crashes), 20, "the end of the canary's crashes")
        sick = next(host for host, crash in zip(f.site.hosts, crashes) if host in f.site.nodes and crash.running())
        f.observer.sick.add(sick.name)
        sick.must("echo 'Port 2222' >>/etc/ssh/sshd_config; systemctl reset-failed ssh; systemctl restart ssh")
        f.observer.wait_shown("sick")
        f.roll_out("MaxAuthTries 4\n")
        equal(sum(not crash.running() for crash in crashes), 1, "the number of hosts that have loaded the crashing version")
        f.write(WRONG_ADDRESS)
        f.expect_rollback()

        sick.must("sed -i /Port/d /etc/ssh/sshd_config; systemctl restart ssh")
        wait_for(lambda: not f.observer.down_since, 20, "the repaired sshd")
        f.observer.sick.clear()
        f.roll_out("MaxAuthTries 5\n")


@limit(400)
def test_rules_that_cut_a_host_off_cost_one_host_for_a_moment(env):
    established = "ct state established,related"
    with fleet(env, "nftables", firewall(established, "tcp dport { 22, 7001 }")) as f:
        f.write(firewall(established, "tcp dport 22"))
        f.expect_rollback("the other nodes can no longer reach")
        f.write(firewall())
        f.expect_rollback()  # the host's session can end before the host reports the reason
        f.roll_out(firewall(established, "tcp dport { 22, 80, 7001 }"))
        f.expect_end(0)
