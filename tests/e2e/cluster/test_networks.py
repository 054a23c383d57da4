"""NAT, IPv6 and names with several addresses: docs/guide/hosts.md."""

import json
import re
import shlex

from certificates import openssl, shorten_certificate
from harness import Cluster, Proc, check, equal, limit, program, run, slow, text_of, wait_for
from hosts import OPEN_TOML, bootstrap, command
from managed import ManagedCluster
from nat import NatHosts
from witnesses import wait_settled


def behind_nat(directory, names):
    cluster = ManagedCluster(directory, quick_end=True)
    cluster.network = NatHosts(directory, names)
    return cluster


def wait_for_clean_doctor(host):
    wait_for(lambda: host.ctl("doctor", code=None).endswith("0 problems, 0 warnings\n"), 40, f"doctor on {host.name} to find nothing",
             every=0.2)


def write_and_read(host, text):
    host.ctl("set", "turn", text, "--timeout", slow(30))
    equal((host / "turn").read_text(), text, f"the write in the mount of {host.name}")


def check_two_servers_and_a_witness(a, b, w):
    wait_settled(a.ctl)
    for host in (a, b, w):
        shorten_certificate(host, a)
    for dead, alive in ((a, b), (b, a)):
        dead.kill()
        write_and_read(alive, f"without {dead.name}")
        dead.start()
        wait_settled(alive.ctl)
        write_and_read(dead, f"with {dead.name}")
    for host in (a, b, w):
        wait_for(lambda: openssl(host, "x509", "-in", host.tls / "host.pem", "-checkend", 89 * 86400, code=None).returncode == 0, 90,
                 f"a new certificate on {host.name}", every=0.2)
        wait_for_clean_doctor(host)


def addresses_in(host):
    return {m["id"]: m["address"] for m in json.loads(host.ctl("member", "list", "--json"))["members"]}


def last_command(said):
    return shlex.split(re.findall(r"^    raftctl (.*)", said, re.M)[-1])


def etcdctl(host, server, *args):
    tls = host.tls
    done = run([*host.inside, "etcdctl", "--endpoints", server, "--cacert", tls / "ca.pem", "--cert", tls / "host.pem",
                "--key", tls / "host.key", "--command-timeout", "15s", "--dial-timeout", "15s", *args], host.directory, 40)
    equal(done.returncode, 0, f"exit code of etcdctl: {text_of(done)}")
    return text_of(done)


@limit(240)
def test_two_servers_and_a_witness_behind_nat(env):
    with behind_nat(env.dir, "abw") as cluster:
        a, b, w = map(cluster.host, "abw")
        public = cluster.network.address
        a.init("--advertise", public("a"))
        equal(a.invitation[0], a.address, "the address in the command for the next host")
        b.join(a.invitation, "--advertise", public("b"), "--listen", cluster.network.private("b"))
        cluster.network.publish("w", public("w"), 7005)
        w.launch("join", *a.invite("--role", "witness"), "--advertise", f"{public('w')}:7005", "--listen", "0.0.0.0").wait_said("ready: ")
        equal(addresses_in(w), {1: a.address, 2: b.address, 3: f"{public('w')}:7005"}, "the members")
        check_two_servers_and_a_witness(a, b, w)
        names = text_of(openssl(b, "x509", "-in", b.tls / "host.pem", "-noout", "-ext", "subjectAltName"))
        check(public("b") in names and "10.78." not in names, f"the certificate's names: {names}")
        members = etcdctl(a, f"https://{public('b')}:2379", "member", "list")
        equal(re.findall(r"https://(\S+):2379", members), [public("a"), public("b")], "the addresses in etcd's list of members")
        etcdctl(a, re.search(r"ETCDCTL_ENDPOINTS='(\S+)'", a.said())[1], "put", "key", "value")


@limit(240)
def test_each_failure_behind_nat_prints_the_command_that_works(env):
    with behind_nat(env.dir, "ab") as cluster:
        a, b = map(cluster.host, "ab")
        public, private = cluster.network.address, cluster.network.private
        said = a.fail("init", "--listen", public("a"), code=1)
        equal(last_command(said)[:3], ["init", "--advertise", a.address], f"the advice in {said}")
        token = a.init().invitation[1]

        def fail_to_join(*options):
            """The steps before the expected failure can also time out on a busy machine."""
            return wait_for(lambda: re.search(r"(?s).*behind NAT.*", b.fail("join", a.address, token, "--timeout", 2, *options, code=3)),
                            60, "join to name NAT")[0]
        move = last_command(fail_to_join("--mount-only"))
        equal(move, ["move", "--advertise", a.address], "the advice if the first host is behind NAT")
        a.ctl(*move)
        b.ctl("leave", "--force", "--yes", code=None)

        token = a.invite()[1]
        said = fail_to_join()
        check(f"a different address, {public('b')}" in said and private("b") in said and token not in said, said)
        join = [token if word == "TOKEN" else word for word in last_command(said)]
        equal(join[:5], ["join", a.address, token, "--advertise", b.address], "the advice if this host is behind NAT")
        b.launch(*join).wait_ready()
        write_and_read(b, "joined")

        cluster.network.publish("b", "10.79.1.2")
        check("keeps its address" in b.ctl("move"), "move without an option has changed the announced address")
        check("move --advertise" in b.ctl("move", "--listen", "10.79.0.2", code=1), "the advice for the public address in --listen")
        check("on another host" in b.ctl("move", "--advertise", "10.79.9.9"), "move does not say that it has not checked the address")
        wait_for(lambda: "move --advertise ADDRESS" in a.ctl("doctor", code=None), 40, "doctor to find the mistyped address")
        b.ctl("move", "--advertise", "10.79.1.2")
        wait_for(lambda: addresses_in(a) == {1: a.address, b.id: "10.79.1.2:7001"}, 30, "the new public address")
        b.ctl("transfer", b.id)
        write_and_read(b, "moved")
        b.stop()
        check("raftctl move --advertise" in b.fail(*join, code=2), "join with the old address does not name move")


@limit(60)
def test_advertise_can_be_switched_on_and_off(env):
    with ManagedCluster(env.dir, namespaces="a", quick_end=True) as cluster:
        a = cluster.host("a").init()
        before = a.toml.read_text()
        for wrong in ("0.0.0.0", "a b", "10.0.0.1:0", "10.0.0.1:99999"):
            check("--advertise" in a.ctl("move", "--advertise", wrong, code=2), f"the error for {wrong}")
        check("--advertise" in a.ctl("move", "--listen", "0.0.0.0", code=2), "the error for all addresses")
        a.ctl("move", "--advertise", "10.79.0.1:7005")
        wait_for(lambda: addresses_in(a) == {1: "10.79.0.1:7005"}, 20, "the announced address")
        check("listens on 0.0.0.0:7001" in a.ctl("config", "check"), "config check does not show the listener")
        write_and_read(a, "on")
        a.ctl("cert", "create", "service", "--out", env.dir / "service")
        done = run([*a.inside, program("raftctl"), "--cluster", env.dir / "service/cluster.toml", "get", "turn"], env.dir)
        equal(text_of(done).strip(), "on", "what a service on the node's host reads")
        a.ctl("cert", "renew", env.dir / "service")
        a.ctl("move", "--advertise", "off")
        wait_for(lambda: addresses_in(a) == {1: a.address}, 20, "the host's own address")
        equal(a.toml.read_text(), before, "the cluster file")
        write_and_read(a, "off")


@limit(90)
def test_a_host_behind_nat_gets_its_lost_settings_back(env):
    with ManagedCluster(env.dir, namespaces="a", quick_end=True) as cluster:
        a = cluster.host("a").init("--advertise", "10.79.0.1")

        def lose_settings():
            a.stop()
            for path in [*a.data.glob("cluster.toml*"), *a.data.glob("host.json*")]:
                path.unlink()
        lose_settings()
        advice = re.search(r"add (--advertise \S+)\. ", a.ctl("reconfigure", code=1))[1]
        a.ctl("reconfigure", "--mount", a.mount, *advice.split())
        a.start()
        write_and_read(a, "with the option")

        lose_settings()
        a.ctl("reconfigure", "--mount", a.mount, "--api-port", 0)
        a.launch("init").wait_said("does not have the node's address")
        a.ctl("move", "--advertise", "10.79.0.1")
        write_and_read(a, "after move")


@limit(90)
def test_a_cluster_file_and_raftd_name_announced_addresses(env):
    hosts = NatHosts(env.dir, [1, 2, 3])
    try:
        for id in (1, 2):
            (env.dir / str(id)).mkdir()
            (env.dir / f"{id}/cluster.toml").write_text('[cluster]\nname = "nat"\n' + "".join(
                f'[[node]]\nid = {n}\nhost = "0.0.0.0"\nport = 7001\nadvertise = "{hosts.address(n)}"\n' for n in (1, 2)) + OPEN_TOML)
            bootstrap(env.dir / f"{id}/cluster.toml", id)
            Proc(f"raftd {id}", [*hosts.inside(id), program("raftd"), "--cluster", env.dir / f"{id}/cluster.toml", "--id", id],
                 env.dir / f"node{id}.log")

        def ctl(id, *args):
            return text_of(run([*hosts.inside(id), program("raftctl"), "--cluster", env.dir / f"{id}/cluster.toml", *args], env.dir, 40))
        for id in (1, 2):
            wait_for(lambda: "2 of 2 voters work" in ctl(id, "status"), 30, f"host {id} to reach both nodes")
        third = Proc("raftd 3", [*hosts.inside(3), program("raftd"), "--join", f"{hosts.address(1)}:7001", "--id", 3, "--data-dir",
                                 env.dir / "data3", "--advertise", f"{hosts.address(3)}:7001"], env.dir / "node3.log")
        ctl(1, *wait_for(lambda: re.search(r"run: raftctl (member add 3 10\.79\.0\.3:7001)\n", third.said()), 20, "the advice")[1].split())
        wait_for(lambda: "survives 1 more failure" in ctl(2, "status"), 30, "the third node to vote")
    finally:
        hosts.close()


# ---- IPv6 ----

def use_only_ipv6(network, name):
    """The kernel prefers a temporary address for outgoing connections, as on a desktop. Returns the stable and the temporary one."""
    stable = f"fd00:77::{network.names.index(name) + 1}"
    command([*network.inside(name), "sh", "-e"], "cd /proc/sys/net/ipv6/conf/eth0; echo 2 > use_tempaddr; echo 0 > accept_dad")
    network.ip(name, "addr flush dev eth0 scope global", f"addr add {stable}/64 dev eth0 mngtmpaddr", "route add ::/0 dev eth0")
    network.moved[name] = f"[{stable}]"
    show = [*network.inside(name), "ip", "-6", "addr", "show", "temporary", "-tentative"]
    return stable, wait_for(lambda: re.search(r"inet6 (\S+)/", text_of(run(show, "/"))), 10, "a temporary address")[1]


@limit(240)
def test_two_servers_and_a_witness_with_only_ipv6_take_stable_addresses(env):
    with ManagedCluster(env.dir, namespaces="abw", quick_end=True) as cluster:
        temporary = {name: use_only_ipv6(cluster.network, name)[1] for name in "abw"}
        a, b, w = map(cluster.host, "abw")
        equal(a.init().invitation[0], f"'{a.address}'", "the address in the printed command")
        b.join(a.invitation)  # with the quotes, as from a script that only splits the line
        w.launch("join", *shlex.split(a.ctl("token", "create", "--role", "witness"))[2:]).wait_said("ready: ")
        stable = {1: a.address, 2: b.address, 3: w.address}
        equal(addresses_in(a), stable, "the members")
        check_two_servers_and_a_witness(a, b, w)

        check("temporary" in b.ctl("move", "--listen", temporary["b"]), "move does not warn")
        check(re.search(r"temporary IPv6 address(?s:.*)raftctl move", b.ctl("doctor", code=None)), "doctor does not warn")
        b.ctl("move")
        wait_for(lambda: addresses_in(a) == stable, 30, "the stable address")


@limit(60)
def test_a_name_is_served_on_all_its_addresses_also_on_a_late_one(env):
    addresses = ["10.77.0.1", "fd00:77::1", "10.77.0.2"]
    (env.dir / "hosts").write_text("".join(f"{address} both.test\n" for address in addresses))
    with ManagedCluster(env.dir, namespaces="a", quick_end=True) as cluster:
        a = cluster.host("a")
        cluster.network.ip("a", "addr add fd00:77::1/64 dev eth0 nodad")
        with Cluster(env.dir / "cluster", n=1, start=False) as plain:
            plain.toml.write_text('[cluster]\nname = "both"\n[[node]]\nid = 1\nhost = "both.test"\nport = 7001\n'
                                  'api_host = "both.test"\napi_port = 2379\nmetrics_host = "both.test"\nmetrics_port = 9001\n' + OPEN_TOML)
            bootstrap(plain.toml, 1)
            plain.inside = lambda _: [*a.inside, "unshare", "-m", "sh", "-c", f'mount --bind {env.dir}/hosts /etc/hosts; exec "$@"', "sh"]
            plain.start()
            wait_for(lambda: "leader of term" in plain.nodes[1].said(), 20, "the node to lead")
            cluster.network.ip("a", "addr add 10.77.0.2/24 dev eth0")
            for host in (f"[{address}]" if ":" in address else address for address in addresses):
                for argv in ([program("raftctl"), "--endpoint", f"{host}:7001", "set", "key", host],
                             ["curl", "-gsSf", "--noproxy", "*", f"http://{host}:2379/version"],
                             ["curl", "-gsSf", "--noproxy", "*", f"http://{host}:9001/metrics"]):
                    done = run([*plain.inside(1), *argv], env.dir)
                    equal(done.returncode, 0, f"exit code of {argv}: {text_of(done)[-300:]}")
