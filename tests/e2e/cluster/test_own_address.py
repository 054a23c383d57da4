"""How a host chooses its own address. See docs/guide/hosts.md."""

import json
import re

from harness import check, equal, limit, wait_for
from hosts import command
from managed import ManagedCluster


def switch_on(host, *settings):
    command([*host.inside, "sh", "-e"], "".join(f"echo 1 > /proc/sys/net/{name}\n" for name in settings))


def address_of(host):
    return json.loads((host.data / "host.json").read_text())["address"]


@limit(90)
def test_an_address_that_can_be_bound_is_not_yet_the_hosts_own(env):
    with ManagedCluster(env.dir, namespaces="a", quick_end=True) as cluster:
        a = cluster.host("a")
        switch_on(a, "ipv4/ip_nonlocal_bind", "ipv6/ip_nonlocal_bind")
        a.init().stop()
        for other in ("10.77.0.9", "fd00:77::9", "::ffff:10.78.0.9"):
            a.ctl("move", other)
            equal(address_of(a), a.address, f"the address after 'move {other}'")
        cluster.network.ip("a", "route add local 10.76.0.0/24 dev lo", "addr add fd00:77::1/64 dev eth0 nodad")
        for own in ("10.76.0.5:7001", "[fd00:77::1]:7001"):
            a.ctl("move", own)
            equal(address_of(a), own, f"the address after 'move {own}'")

        check("does not have the address" in a.ctl("move", "--listen", "10.77.0.50"), "no warning about a floating address")
        a.launch().wait_said("listens on 10.77.0.50")
        a.wait_said("does not have the node's address")
        wait_for(lambda: "no longer has the address" in a.ctl("doctor", code=None), 30, "doctor to miss the address")
        cluster.network.ip("a", "addr add 10.77.0.50/24 dev eth0")
        a.ctl("set", "key", "value", "--timeout", 30)


@limit(60)
def test_a_bridge_for_containers_and_a_deprecated_address_come_last(env):
    with ManagedCluster(env.dir, namespaces="a", quick_end=True) as cluster:
        a = cluster.host("a")
        cluster.network.ip("a", "addr flush dev eth0", "addr add fd00:77::1/64 dev eth0 nodad",
                           "addr add fd00:66::1/64 dev eth0 nodad preferred_lft 0",
                           "link add docker0 up type bridge", "addr add 172.17.0.1/16 dev docker0")
        a.init().stop()
        equal(address_of(a), "[fd00:77::1]:7001", "the address without a default route")
        check("is deprecated" in a.ctl("move", "--listen", "fd00:66::1"), "no warning about a deprecated address")
        cluster.network.ip("a", "route add 0.0.0.0/0 dev eth0", "route add ::/0 dev eth0")  # the IPv4 source address is docker0's
        a.ctl("move")
        equal(address_of(a), "[fd00:77::1]:7001", "the address with default routes")


@limit(60)
def test_all_addresses_include_ipv4_in_spite_of_bindv6only(env):
    with ManagedCluster(env.dir, namespaces="a", quick_end=True) as cluster:
        a = cluster.host("a")
        switch_on(a, "ipv6/bindv6only")
        a.init("--advertise", "fd00:79::1")
        a.ctl("--endpoint", a.address, "status")


@limit(120)
def test_the_address_of_a_running_node_is_refused(env):
    with ManagedCluster(env.dir, namespaces="abc", quick_end=True) as cluster:
        a, b, c = map(cluster.host, "abc")
        cluster.network.ip("a", "addr add 10.77.0.11/24 dev eth0")
        b.join(a.init("--listen", "0.0.0.0", "--advertise", a.address).invitation)
        for address in (a.address, "10.77.0.11"):
            check("node 1 answers at" in b.ctl("move", "--advertise", address, code=1), "move does not name the node")
            said = c.fail("join", *b.invitation, "--advertise", address, code=1)
            check("node 1 answers at" in said and "--replace" not in said, said)
        equal(address_of(b), b.address, "the address after the refusals")
        b.kill()
        for path in [*b.data.glob("cluster.toml*"), *b.data.glob("host.json*")]:
            path.unlink()
        check("node 1 answers at" in b.ctl("reconfigure", "--advertise", a.address, code=1), "reconfigure does not name the node")


@limit(120)
def test_doctor_advises_move_if_another_member_answers_at_an_address(env):
    with ManagedCluster(env.dir, namespaces="ab", quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        a.kill()
        b.kill()
        check("was the address of node 1" in b.ctl("move", "--advertise", a.address), "move does not warn")
        a.launch()
        b.launch()
        for host in (a, b):
            said = wait_for(lambda: re.search("(?s).*node 2 is configured with the address .* but node 1 responds.*",
                                              host.ctl("doctor", code=None)),
                            40, f"doctor on {host.name} to name the address")[0]
            check("raftctl move --advertise off" in said and "recover" not in said and "leave" not in said, said)
        b.ctl("move", "--advertise", "off")
        wait_for(lambda: "0 problems" in a.ctl("doctor", code=None), 40, "the advice to work")


@limit(90)
def test_a_join_that_undoes_itself_logs_no_revocation(env):
    with ManagedCluster(env.dir, namespaces="ab", quick_end=True) as cluster:
        a, b = cluster.host("a").init(), cluster.host("b")
        said = b.fail("join", *a.invitation, "--advertise", "10.77.0.99", "--timeout", 5, code=3)
        a.wait_said("host b has undone its join")
        check("revoked" not in said + a.said(), said + a.said())
