"""Upgrades running clusters of the last release to today's programs, one node at a time. `make test-last-upgrade` runs this file."""

import fcntl
import json
import os
from contextlib import ExitStack, closing

import sample_backups
from bystanders import flag_reader, mounts_at
from clusters import with_history
from handover_scenarios import move_without_a_quorum, outlast_two_handovers
from handovers import hand_over, status_of
from harness import Cluster, Mount, check, equal, errno_of, limit, program, run, text_of, wait_for
from lock_checks import try_flock
from managed import ManagedCluster
from releases import LAST_PROTOCOL, LAST_RELEASE, number_of_today, programs_in, programs_of, protocol_of_today, release
from sample_features import features_of_host
from sample_files import MIB, create_vanishing, hold_files, pattern
from sample_locks import PassedWriter
from samples import known_fields, remove_pin
from synced import SyncedHost, deploy, files_in, results_of, rollout_of, steps_of_test
from upgrading import (TODAY, Writers, featured_cluster, features, installed_on, lead, nodes_of, output_of, pin, programs_on, protocols,
                       replace_node, same_features, same_trees, switch_host, wait_caught_up, wait_newest_protocol, wait_one_digest)
from witnesses import MARKER, add_witness, files_with, wait_settled

SHORT_LOG = "\n[log]\nkeep_entries = 20\n"


# Clusters that are set up by hand

@limit(400)
def test_nodes_are_upgraded_one_by_one_under_load_and_then_the_mount(env):
    cluster, mount = featured_cluster(env)
    with cluster:
        old, names = programs_of(LAST_RELEASE), ["before"]
        (mount / "held").mkdir()
        held, owned = hold_files(mount / "held"), create_vanishing(mount / "held", None)
        locks, session = json.loads(output_of(cluster, old)("lock", "list", "--json")), status_of(mount, "session")
        writers = Writers(env, mount.path)
        for id in cluster.ids:
            equal(protocols(cluster), {LAST_PROTOCOL}, "protocol versions while an old node is a member")
            with writers.paused():
                shown = features(cluster, mount, old, id).describe()
            lead(cluster, id)
            replace_node(cluster, id, kill=id == 2)
            lead(cluster, id)
            with writers.paused():
                same_features(features(cluster, mount, TODAY, id), shown, f"what the upgraded node {id} shows")
            lead(cluster, 3 if id == 2 else id)  # an old leader with new followers, and new leaders with old ones
            names.append(f"after-{id}")
            features(cluster, mount, old, id).create(names[-1])
            writers.progress()
            with writers.paused():
                cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())
        features(cluster, mount, old, 1).use(names.pop(), LAST_RELEASE)
        with writers.paused():
            shown = features(cluster, mount, old, 1).describe()

        hand_over(mount)
        equal(os.readlink(f"/proc/{mount.proc.pid}/exe"), str(TODAY / "raftfs"), "the program of the mount")
        writers.finish()
        equal(status_of(mount, "session"), session, "the session of the mount")
        equal(known_fields(json.loads(output_of(cluster)("lock", "list", "--json")), locks), locks, "locks from before the upgrade")
        equal(os.pread(held[3].fileno(), 40_000, 0), pattern("unlinked", 40_000), "a file that was removed before the upgrade")
        new = cluster.mount("new", "acl")
        equal((try_flock(new / "held/flock"), (new / "held/owner").exists()), ("EAGAIN", True), "an old lock, and an old owned file")
        for file in (*held, owned):
            file.close()
        wait_for(lambda: not (new / "held/owner").exists(), 10, "the owned file to vanish")
        same_features(features(cluster, mount, TODAY, 2), shown, "what the mount shows after the handover")
        for name in names:
            features(cluster, mount, TODAY, 3).use(name, LAST_RELEASE)
        same_trees(mount, new)
        cluster.wait_agreed()
    for id in cluster.ids:
        cluster.ctl("check", cluster.data(id), seconds=60)


@limit(300)
def test_nodes_of_both_releases_send_each_other_snapshots(env):
    cluster, mount = featured_cluster(env, f"memory_bytes = {8 * MIB}\n", SHORT_LOG)
    with cluster:
        old = programs_of(LAST_RELEASE)
        replace_node(cluster, 1)
        for sender, receiver, folder in ((2, 1, TODAY), (1, 3, old)):
            lead(cluster, sender)
            cluster.stop(receiver)
            features(cluster, mount, old, sender).create(f"from-{sender}")
            (mount / f"large-{sender}").write_bytes(os.urandom(40 * MIB))  # the nodes flush, and cut their logs
            shown = features(cluster, mount, old, sender).describe()
            lead(cluster, sender)
            cluster.log(receiver).write_text("")
            with programs_in(folder):
                cluster.start(receiver)
            wait_caught_up(cluster, receiver)
            check(f"from node {sender} is complete" in cluster.nodes[receiver].said(), f"node {receiver} has received no snapshot")
            cluster.wait_agreed()
            lead(cluster, receiver)
            same_features(features(cluster, mount, folder, receiver), shown, f"what node {receiver} shows")
            features(cluster, mount, folder, receiver).use(f"from-{sender}", LAST_RELEASE)
        cluster.wait_agreed()


@limit(120)
def test_a_waiting_writer_gets_its_lock_after_the_upgrade_and_an_old_node_then_refuses_the_data(env):
    with release(LAST_RELEASE):
        cluster = Cluster(env.dir / "cluster")
        wait_for(lambda: protocols(cluster) == {LAST_PROTOCOL}, 10, "the protocol version of the release")
        mount = cluster.mount("old", "timeout=30")
    with cluster, closing(PassedWriter(mount / "passed", output_of(cluster))) as locks:
        for id in cluster.ids:
            replace_node(cluster, id, kill=id == 2)
            locks.add_reader()
            cluster.wait_agreed()
        wait_newest_protocol(lambda: cluster.status().values())
        locks.grant_to_writer()

        cluster.stop(3)
        with release(LAST_RELEASE):
            done = run([program("raftd"), "--cluster", cluster.toml, "--id", 3], env.dir)
        said = text_of(done)
        check(done.returncode > 0 and f"protocol version {protocol_of_today()}" in said and "damaged" not in said,
              f"the old raftd exited with {done.returncode}: {said}")
        cluster.start(3)
        (mount / "color").write_text("green")
        cluster.wait_agreed()


@limit(90)
def test_an_old_mount_hands_over_its_open_files_directories_and_locks(env):
    outlast_two_handovers(env, release(LAST_RELEASE))


@limit(90)
def test_an_old_mount_hands_over_its_changes_and_stale_reads_without_a_quorum(env):
    move_without_a_quorum(env, release(LAST_RELEASE))


# raftctl sync

class MixedAgents(ExitStack):
    """Two hosts with the `raftctl sync` of the last release, and two with today's. They test one at a time."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster, self.programs = cluster, {}
        self.old, self.new = self.add_hosts(programs_of(LAST_RELEASE), "old1", "old2"), self.add_hosts(TODAY, "new1", "new2")
        self.hosts = self.old + self.new

    def add_hosts(self, folder, *names):
        hosts = [self.enter_context(SyncedHost(self.cluster, name, "--name", name, "--one-at-a-time")) for name in names]
        self.programs.update(dict.fromkeys(hosts, folder))
        return hosts

    def start(self, *hosts):
        for host in hosts:
            with programs_in(self.programs[host]):
                host.start()

    def wait_results(self, state, results):
        """Waits until the raftctl of both releases shows this state, and these {host: result}."""
        wanted = state, {host.name: result for host, result in results.items()}
        for folder in set(self.programs.values()):
            with programs_in(folder):
                wait_for(lambda: (rollout_of(self.cluster).get("state"), results_of(self.cluster)) == wanted, 30,
                         f"the raftctl in {folder} to show {wanted}", every=0.1)

    def reject_on(self, canary, good):
        """The other hosts start while the canary tests a version, which then fails. `good` is the present contents of conf."""
        others = [host for host in self.hosts if host is not canary]
        for host in others:
            host.stop()
        for host in self.hosts:
            (host.home / "steps").unlink()
            (host.home / "go").unlink(missing_ok=True)
        deploy(self.cluster, {"conf": "hang-health"})
        canary.wait_step("health hang-health")
        self.start(*others)
        self.wait_results("running", {**dict.fromkeys(others, "waiting"), canary: "testing"})
        (canary.home / "fail").touch()
        self.wait_results("rejected", {**dict.fromkeys(others, "not loaded"), canary: "failed"})
        canary.wait_step(f"exec {good}")
        (canary.home / "fail").unlink()
        equal([files_in(host.dir) for host in self.hosts], [{"conf": good}] * 4, "the files after the rejection")

    def pass_in_turns(self, step):
        """Deploys a good version. Each test waits in `step` until all other hosts are seen to be done or waiting."""
        conf, results = f"hang-{step}", dict.fromkeys(self.hosts, "waiting")
        deploy(self.cluster, {"conf": conf})

        def testing():
            return [host for host in self.hosts if results[host] == "waiting" and f"check {conf}" in host.steps()]
        for _ in self.hosts:
            host = wait_for(testing, 30, "the next host to take its turn")[0]
            self.wait_results("running", {**results, host: "testing"})
            equal([other.name for other in testing()], [host.name], "the hosts that test at once")
            (host.home / "go").touch()
            results[host] = "ok"
        self.wait_results("done", results)
        equal([files_in(host.dir) for host in self.hosts], [{"conf": conf}] * 4, "the files after the rollout")
        return conf


@limit(180)
def test_old_and_new_sync_agents_take_turns_and_a_bad_version_reaches_one(env):
    with release(LAST_RELEASE):
        cluster = Cluster(env.dir / "cluster", 1)
        with_history(cluster)
        deploy(cluster, {"conf": "first"})
    with cluster, MixedAgents(cluster) as agents:
        agents.start(*agents.hosts)
        good = "first"
        for upgrades_node in (False, True):
            if upgrades_node:
                replace_node(cluster, 1)
                wait_newest_protocol(lambda: cluster.status().values())
            agents.wait_results("done", dict.fromkeys(agents.hosts, "ok"))
            for canary, step in ((agents.old[0], "check"), (agents.new[0], "exec")):
                agents.reject_on(canary, good)
                good = agents.pass_in_turns(step)
                for host in set(agents.hosts) - {canary}:
                    equal(host.steps(), steps_of_test(good), f"the commands that {host.name} ran since the bad version was deployed")


# Hosts of `raftctl init`

@limit(300)
def test_hosts_are_upgraded_one_by_one_and_keep_their_mounts(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c, web = hosts = [cluster.host(name) for name in ("a", "b", "c", "web")]
        for host in hosts:
            with installed_on(host, programs_of(LAST_RELEASE)):
                if host is web:
                    host.join(a.invite("--role", "client", "--group", "hosts"), "--mount-only")
                else:
                    host.init() if host is a else host.join(a.invite())
        with release(LAST_RELEASE):
            features_of_host(a).prepare()
            a.ctl("access", "grant", "hosts", "write", "shared")
            a.ctl("set", "shared/flag", "on")
            features_of_host(a).create("before", destroy=True)
            sample_backups.create(a, b, c)
            shown = features_of_host(a).describe()
            invitation = a.invite()
        held = {host: open(host / f"shared/held-{host.name}", "w+b", buffering=0) for host in hosts}
        for file in held.values():
            fcntl.flock(file, fcntl.LOCK_EX)
        readers, writers = [flag_reader(host / "shared") for host in hosts], Writers(env, web / "shared")
        for host in (a, web, b, c):
            before = status_of(host, "session"), mounts_at(host.mount)
            said = switch_host(host, TODAY)
            equal("still need the upgrade" in said, host is not c and LAST_RELEASE != number_of_today(),
                  f"whether upgrade names other hosts in {said}")
            equal((status_of(host, "session"), mounts_at(host.mount)), before, f"the session and the mounts of host {host.name}")
            equal((held[host].write(b"x"), try_flock(c / f"shared/held-{host.name}")), (1, "EAGAIN"), "a write under an old lock")
            writers.progress()
        wait_newest_protocol(lambda: nodes_of(a))
        writers.finish()
        equal([reader.finish() for reader in readers], [set()] * 4, "the errors of the readers")
        for file in held.values():
            file.close()
        equal(known_fields(features_of_host(b).describe(), shown), shown, "what the features show")
        equal(sorted(os.listdir(web.mount)), ["before", "shared"], "what the host with limited rights sees")
        equal(errno_of((web / "before/rights/db/password").read_text), "EACCES", "reading a closed file on that host")
        features_of_host(c).use("before", LAST_RELEASE)
        sample_backups.use(a, b, c)
        cluster.host("d").join(invitation)  # with a token of the old release
        wait_one_digest(a)


@limit(300)
def test_a_pin_keeps_the_way_back_until_it_is_removed(env):
    """The hosts are upgraded, rolled back, and upgraded for good. Meanwhile they keep their mounts, and no write fails."""
    old = programs_of(LAST_RELEASE)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, _ = hosts = [cluster.host(name) for name in "abc"]
        for host in hosts:
            with installed_on(host, old):
                host.init() if host is a else host.join(a.invite())
            pin(host.toml, LAST_PROTOCOL)
        writers = Writers(env, b.mount)
        mounts = [(status_of(host, "session"), mounts_at(host.mount)) for host in hosts]
        with open(a / "held", "wb", buffering=0) as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            for folder, is_final in ((TODAY, False), (old, False), (TODAY, True)):
                for host in hosts:
                    equal({node["protocol_version"] for node in nodes_of(a)}, {LAST_PROTOCOL}, "protocol versions while a node is pinned")
                    if is_final:
                        remove_pin(host.toml)
                    switch_host(host, folder)
                    writers.progress()
                equal((held.write(b"x"), try_flock(b / "held")), (1, "EAGAIN"), "a write under the first lock")
        wait_newest_protocol(lambda: nodes_of(a))
        writers.finish()
        equal([(status_of(host, "session"), mounts_at(host.mount)) for host in hosts], mounts, "the sessions and the mounts")
        wait_one_digest(a)


def upgrade_servers_and_witness(env, order):
    """Upgrades the servers "a" and "b" and the witness "w" in this order. After each host, each server fails once."""
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, w = map(cluster.host, "abw")
        with installed_on(a, programs_of(LAST_RELEASE)):
            a.init()
        with installed_on(b, programs_of(LAST_RELEASE)):
            b.join(a.invite())
        with installed_on(w, programs_of(LAST_RELEASE)):
            add_witness(cluster, a)
        with release(LAST_RELEASE):  # unlike a host's own mount, this one waits for a slow failover beyond `patience`
            mount = Mount(env.dir, "old", ["--cluster", b.toml], "timeout=30")
        writers = Writers(env, mount.path)
        for host in map(cluster.host, order):
            equal({n["protocol_version"] for n in nodes_of(a)}, {LAST_PROTOCOL}, "protocol versions while an old node is a member")
            switch_host(host, TODAY)
            wait_settled(a.ctl)
            for server in (a, b):
                server.kill()
                (mount / f"{MARKER.decode()}-{host.name}-{server.name}").write_bytes(MARKER)
                writers.progress()
                with programs_in(programs_on(server)):
                    server.start()
                wait_settled(a.ctl)
        wait_newest_protocol(lambda: nodes_of(a))
        writers.finish()
        equal([path.read_bytes() for path in mount.path.glob(f"{MARKER.decode()}-*")], [MARKER] * 6, "what was written without a server")
        mount.stop()
        equal(a.members(), {a.id: "voter", b.id: "voter", w.id: "witness"}, "members")
        wait_one_digest(a)
        w.stop()
        equal(files_with(w.data, MARKER), [], "files of the witness with names or contents")


@limit(300)
def test_servers_fail_over_in_an_upgrade_that_begins_with_the_witness(env):
    upgrade_servers_and_witness(env, "wab")


@limit(300)
def test_servers_fail_over_in_an_upgrade_that_ends_with_the_witness(env):
    upgrade_servers_and_witness(env, "abw")
