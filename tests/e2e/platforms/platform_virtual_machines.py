"""A virtual machine with a node and a mount is paused, restored and cloned during writes (docs/guide/hosts.md)."""

import shlex
import subprocess

from guest_clusters import cluster_with
from guests import Guest
from harness import alone, check, equal, limit, wait_for


def is_locked(cluster):
    return subprocess.run(["flock", "-n", cluster.a / "lock", "true"]).returncode != 0


def lock_in_guest(cluster):
    cluster.guest.must("exec 9>>/mnt/raft/lock; flock 9; sleep infinity &>/dev/null & echo $! >/run/holder")
    check(is_locked(cluster), "the guest's lock does not keep another host out")


def wait_session_ended(cluster):
    wait_for(lambda: not is_locked(cluster), 60, "the guest to lose its lock", every=0.3)


def pause_the_leader(cluster, guest):
    lock_in_guest(cluster)
    cluster.let_lead(cluster.GUEST_ID)
    guest.pause()
    cluster.host_writer.wait_writes()
    wait_session_ended(cluster)
    guest.resume()
    cluster.wait_writes()
    guest.eventually("raftctl doctor | grep '^problem *mount .* has lost its lock'")
    guest.must("kill $(cat /run/holder)")


def restore_a_follower_with_its_memory(cluster, guest):
    cluster.let_lead(cluster.a.id)
    snapshot = guest.save()
    cluster.wait_writes()
    lock_in_guest(cluster)
    guest.power_off()
    wait_session_ended(cluster)  # as docs/guide/recovery.md requires
    guest.restore(snapshot)
    cluster.wait_writes()


def make_a_host_of_the_clone(cluster, clone):
    clone.must("raftctl leave --clone --yes; rm -r /var/lib/raftfs/*.left-*")
    equal(cluster.a.members(), dict.fromkeys([1, 2, 3], "voter"), "the members after the clone has left")
    # The clone only mounts. As a fourth voter, it would make each write wait for an emulated CPU.
    clone.must(f"raftctl join --mount-only --timeout 60 {shlex.join(cluster.a.invite())}; echo blue >/mnt/raft/color", 240)
    equal((cluster.b / "color").read_text(), "blue\n", "the clone's file on another host")


@alone
@limit(1200)
def test_a_machine_that_is_paused_restored_and_cloned_loses_no_write(env):
    """This is one test, because a guest needs half a minute to join."""
    with Guest(env.dir) as guest, cluster_with(guest) as cluster:
        cluster.start_writers()
        for fault in pause_the_leader, restore_a_follower_with_its_memory:
            fault(cluster, guest)
            cluster.check_files()
        with Guest(env.dir, 2, origin=guest.save()) as clone:
            guest.set_clock()
            clone.eventually("journalctl -u raftd@3 | grep 'this node is a clone.*raftctl leave --clone'")
            cluster.wait_writes()
            cluster.stop_writers()
            make_a_host_of_the_clone(cluster, clone)
            cluster.check_files()
            cluster.check_health()
