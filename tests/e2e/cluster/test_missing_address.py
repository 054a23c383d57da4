"""A host that lacks its node's address still reads its own data. test_move.py has hosts whose address changes."""

from file_calls import write
from harness import check, equal, errno_of, limit, wait_for
from managed import ManagedCluster


def check_reads_alone(copy):
    wait_for(lambda: errno_of((copy / "color").read_text) == "ok", 20, f"a read in {copy.name}")
    equal((copy / "color").read_text(), "blue", "the file")


@limit(120)
def test_a_host_reads_without_its_address_and_joins_when_it_appears(env):
    with ManagedCluster(env.dir, namespaces=["a", "b"], quick_end=True) as cluster:
        a, = cluster.grow("a")
        write(a, "blue")
        b = cluster.host("b").join(a.invite())
        address, copy = cluster.network.address("a"), a.add_copy()

        # The address disappears while the host runs.
        cluster.network.ip("a", "addr flush dev eth0")
        a.wait_said("can read at 127.82")
        check_reads_alone(copy)

        # The host boots with another address, from which it could reach the other node.
        a.stop()
        cluster.network.renumber("a", "10.77.0.99")
        a.start_without_majority()
        check_reads_alone(copy)
        check("connected to node" not in a.said(), f"a node without its address takes part: {a.said()}")

        processes = a.processes()
        cluster.network.renumber("a", address)
        write(a, "green")  # needs both nodes
        equal(((b / "color").read_text(), a.processes()["raftd"]), ("green", processes["raftd"]), "the file, and the node's process")
