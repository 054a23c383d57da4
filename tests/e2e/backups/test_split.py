"""raftctl recover beside a working majority: it refuses, and if it is forced, the commands of doctor save the changes of both sides."""

from emergencies_split import CARRY_OVER, SPLIT, STALL, THIS_SIDE, YES
from harness import equal, limit, wait_for
from managed import ManagedCluster
from night import Night, nothing
from on_call import Machine, OnCall, read_table


def go_through(env, cause, **how):
    with ManagedCluster(env.dir, quick_end=True, **how) as cluster:
        Night(env, cluster, cluster.grow(*"abc")).go_through([cause])


@limit(200)
def test_nodes_behind_a_link_that_drops_large_packets_are_not_lost(env):
    go_through(env, STALL, namespaces="abc")


@limit(200)
def test_left_out_hosts_carry_their_changes_over(env):
    go_through(env, CARRY_OVER)


@limit(200)
def test_left_out_hosts_continue_with_their_side(env):
    go_through(env, THIS_SIDE)


@limit(200)
def test_both_ways_in_a_cluster_that_was_set_up_by_hand(env):
    with env.cluster() as cluster:
        admin, machine = OnCall(env.dir), Machine(cluster)
        admin.begin(read_table()[CARRY_OVER])

        def split(name):
            cluster.wait_agreed(30)
            cluster.stop(1)
            cluster.ctl("set", f"{name}/majority", "1")
            cluster.ctl("recover", cluster.data(1), YES, SPLIT)
            cluster.start(1)
            wait_for(lambda: all((cluster.data(id) / "split").exists() for id in (2, 3)), 20, "the majority to give up")
            cluster.ctl("set", f"{name}/recovered", "2")
            return admin.find(machine, "node 2 has given up.* of its changes")

        def rebuild(*ids):
            cluster.wait_leader(among=[2], seconds=30)
            for id in ids:
                admin.type(machine, f"raftd --cluster {cluster.toml} --id {id} --rebuild")
                wait_for(lambda id=id: cluster.members().get(id) == ("voter", "follower"), 30, f"node {id} to vote")

        def end_daemons():
            while machine.daemons:
                machine.daemons.pop().kill()

        hands = {"^# stop the raftd": lambda _: cluster.kill(2), "^# stop the other nodes": lambda _: cluster.kill(3),
                 "^# stop all": lambda _: cluster.kill(1, 3), "^# stop the programs": nothing, "^# start each": lambda _: rebuild(1, 3),
                 "~/recovered": lambda line: admin.type(machine, f"HOME={env.dir}; {line}")}
        admin.follow(machine, split("a"), true="with this side", hands=hands)
        end_daemons()
        cluster.start(1, 2, 3)
        admin.follow(machine, split("b"), true="with the recovered cluster", hands=hands)
        equal(cluster.ctl("show").stdout, b"a/majority: 1\na/recovered: 2\nb/majority: 1\nb/recovered: 2\n", "the files")
        end_daemons()
