"""Hosts get new addresses: `raftctl move`, and clusters that were set up by hand."""

import json
import re
import tomllib
from concurrent.futures import ThreadPoolExecutor

from etcd_api import api_address
from etcdctl import Etcdctl
from file_calls import write
from handovers import raftfs_of
from harness import FULL, Cluster, Proc, check, equal, free_ports, limit, program, run, slow, text_of, wait_for
from hosts import OPEN_TOML, Hosts, bootstrap
from managed import ManagedCluster


def listed(host):
    """{name: address} of the nodes in the roster, which follows the log."""
    return {h["name"]: h["address"] for h in json.loads(host.ctl("cert", "list", "--json"))["certificates"] if h.get("address")}


def names_in_certificate(host):
    return text_of(run(["openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", host.tls / "host.pem"], host.directory))


def check_client_urls(host, nodes):
    def healthy():
        done = etcdctl.run("endpoint", "health", "--cluster", "--write-out", "json")
        return done.returncode == 0 and {e["endpoint"] for e in json.loads(done.stdout)}
    urls = {node: "https://%s:%d" % api_address(node) for node in nodes}
    etcdctl = Etcdctl(host.directory, urls[host], host.tls, host.inside)
    wait_for(lambda: healthy() == set(urls.values()), 30, f"etcdctl to reach all nodes at the addresses that {host.name} lists")


def check_moved(cluster, nodes, others=()):
    """All mounts write, and the log, the rosters and the certificates have the present addresses."""
    wanted = {host.name: host.address for host in nodes}
    for host in [*nodes, *others]:
        write(host, host.name)
    wait_for(lambda: listed(nodes[0]) == wanted, 15, f"the roster to list {wanted}")
    for host in nodes:
        ip = cluster.network.address(host.name)
        wait_for(lambda: f"IP Address:{ip}," in names_in_certificate(host), 15, f"{ip} in the certificate of {host.name}")
        equal(tomllib.loads(host.toml.read_text())["node"][0]["api_host"], ip, "the address of etcd's API")
        equal(list((host.data / "nodes").glob("*.damaged-*")), [], "data that was set aside")
    for host in nodes:
        check_client_urls(host, nodes)
    equal((nodes[0] / "kept").read_text(), "from before", "an old file")


def renumber(cluster, **addresses):
    for name, ip in addresses.items():
        cluster.network.renumber(name, ip)
        cluster.host(name).address = f"{ip}:7001"


def move_all(*commands):
    with ThreadPoolExecutor(len(commands)) as pool:
        return list(pool.map(lambda command: command[0].ctl("move", *command[1:]), commands))


@limit(150)
def test_one_host_and_then_all_hosts_of_a_cluster_from_init_move(env):
    with ManagedCluster(env.dir, namespaces=["a", "b", "c", "web"], quick_end=True) as cluster:
        nodes = a, b, c = cluster.grow("a", "b", "c")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        (a / "kept").write_text("from before")
        copy_of_c, copy_of_web = c.add_copy(), web.add_copy()
        mounts = [raftfs_of(mount) for mount in (a, b, web, copy_of_web)]

        # One host boots with a new address. Its node waits, and no tool harms its data.
        c.kill()
        renumber(cluster, c="10.77.0.33")
        c.launch().wait_said("does not have the node's address 10.77.0.3.*raftctl move")
        check("raftctl move" in c.ctl("rebuild", code=1), "rebuild does not name the right command")
        check("rebuild" not in c.said() and "starting it again" not in c.said(), c.said())
        check("does not have that address" in c.ctl("move", "--listen", "10.77.0.3", code=1), "a missing address is accepted")
        check("from 10.77.0.3:7001 to 10.77.0.33:7001" in c.ctl("move"), "the address is not detected")
        check_moved(cluster, nodes, [web])
        node = c.processes()["raftd"]
        check("keeps its address" in c.ctl("move"), "a repeated command moves the node")
        equal(c.processes()["raftd"], node, "the node's process after a repeated command")

        # All hosts move while they run. a and b swap their addresses, and c and web only learn where one node is.
        renumber(cluster, a="10.77.0.2", b="10.77.0.1", c="10.77.0.43", web="10.77.0.44")
        if FULL:
            a.wait_said("does not have the node's address 10.77.0.1")
        said, _ = move_all((c, "10.77.0.2", "--timeout", "2"), (web, "10.77.0.2", "--timeout", "1"))
        check("no other node responds yet" in said, said)
        move_all((a, "10.77.0.2"), (b, "10.77.0.2"))
        check_moved(cluster, nodes, [web])
        equal([raftfs_of(mount) for mount in (a, b, web, copy_of_web)], mounts, "the processes of the mounts")
        check("come from the node on this host" in c.wait_said("no majority answers.*")[0], f"{copy_of_c.name} ignores its node")
        check(a.invite()[0] in [host.address for host in nodes], "a token names an old address")
        wait_for(lambda: not any((host.tls / "contacts").exists() for host in (a, b, c, web)), 15, "the contacts to be deleted")

        # The saved copy of a mount is still valid, although it has no address in common with the cluster.
        wait_for(lambda: b"from before" in web.saved_bytes(), 15, "a saved copy")
        for host in a, b, c, web:
            host.kill()
        web.start_without_majority()
        equal((copy_of_web / "kept").read_text(), "from before", "a file of the saved copy")
        if FULL:
            for host in nodes:
                host.start()
            check_moved(cluster, nodes, [web])


@limit(150)
def test_five_stopped_hosts_find_each_other_if_each_one_knows_only_the_next(env):
    """Each host takes the address of the one before it, and boots before the next one has moved."""
    names = "abcde"
    with ManagedCluster(env.dir, namespaces=names, quick_end=True) as cluster:
        nodes = cluster.grow(*names)
        (nodes[0] / "kept").write_text("from before")
        for host in nodes:
            host.kill()
        renumber(cluster, **{name: f"10.77.0.{i or 9}" for i, name in enumerate(names)})
        for host, other in zip(nodes, [*nodes[1:], None]):
            host.ctl("move", *([other.address] if other else []))
            host.launch()
        for host in nodes:
            host.wait_said("is mounted at")
        check_moved(cluster, nodes)


@limit(150)
def test_a_node_that_missed_joins_and_a_new_authority_needs_only_the_address_of_one_new_voter(env):
    """No chain of certificates leads to the new voters, and they do not know the node's new address."""
    with ManagedCluster(env.dir, namespaces="abcde", quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        c.kill()
        for host in (a, b):
            host.kill()
            (host.tls / "ca.key").unlink()
        for host in (a, b):
            host.launch()
        wait_for(lambda: all((host.tls / "ca.key").exists() for host in (a, b)), 30, "a new authority")
        d, e = (cluster.host(name).join(a.invite()) for name in "de")
        for host in (a, b):
            host.kill()
        renumber(cluster, c="10.77.0.9")
        c.ctl("move", d.address)
        c.launch()
        d.ctl("--timeout", slow(30), "set", "color", "green")


@limit(120)
def test_doctor_asks_for_a_new_address_although_the_old_ones_refuse_connections(env):
    with ManagedCluster(env.dir, namespaces="abc", quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        for host in (a, b):
            host.kill()
        said = c.ctl("doctor", code=None)
        check("Connection refused" in said and "have new addresses" in said and "raftctl move ADDRESS" in said, said)


if not FULL:
    del test_five_stopped_hosts_find_each_other_if_each_one_knows_only_the_next


@limit(60)
def test_a_single_node_moves_while_it_runs_and_while_it_is_stopped(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        a.toml.write_text(re.sub(r"(?m)^port = (\d+)", r"port   = \1 # chosen", a.toml.read_text()) + "\n[log]\nkeep_entries = 5000\n")
        old_text, old_port, port = a.toml.read_text(), a.address.split(":")[1], free_ports(1)[0]
        a.address = f"127.0.0.1:{port}"
        check("has recorded the addresses" in a.ctl("move", "--listen", a.address), "the move is not complete")
        equal(a.toml.read_text(), old_text.replace(f"{old_port} # chosen", f"{port} # chosen"), "the cluster file")
        write(a, "blue")
        a.stop()
        old, a.address = a.address, f"127.0.0.3:{free_ports(1)[0]}"
        check("raftctl move --listen" in a.fail("init", code=2), "init does not name the command")
        check(f"from {old} to {a.address}" in a.ctl("move", "--listen", a.address), "a stopped host does not move")
        a.start()
        wait_for(lambda: listed(a) == {"a": a.address}, 15, "the new address in the roster")
        equal((a / "color").read_text(), "blue", "the color")


def moves(cluster):
    return sum(len(re.findall("has moved from", cluster.log(id).read_text())) for id in cluster.ids)


@limit(90)
def test_editing_the_cluster_file_moves_all_nodes_and_an_old_file_moves_none_back(env):
    with Cluster(env.dir / "cluster") as cluster:
        cluster.join(4)
        cluster.ctl("member", "add", 4, cluster.address(4))
        cluster.ctl("member", "remove", 4)  # now the log has the addresses
        cluster.stop(4)
        cluster.ids.remove(4)
        del cluster.nodes[4]
        mount = cluster.mount()
        write(mount, "blue")
        cluster.kill(1, 2, 3)

        def edit(**ports):
            for id, port in ports.items():
                cluster.ports[int(id[1:])] = port
            text = cluster.toml.read_text()
            cluster.toml.write_text(re.sub(r"(id = (\d)\nhost = .*\nport = )\d+", lambda m: f"{m[1]}{cluster.ports[int(m[2])]}", text))

        # No node keeps its port, and the old ports lead to the wrong nodes.
        edit(n1=cluster.ports[2], n2=cluster.ports[3], n3=cluster.ports[1])
        cluster.start()
        write(mount, "red")
        wait_for(lambda: moves(cluster) >= 3, 15, "the leader to record three addresses")
        cluster.wait_agreed()

        # Nodes 1 and 2 keep a file in which node 3 has its old port. Each of them leads once.
        before = moves(cluster)
        cluster.stop(3)
        edit(n3=free_ports(1)[0])
        cluster.start(3)
        wait_for(lambda: moves(cluster) > before, 15, "the leader to record the address")
        cluster.wait_agreed()
        before = moves(cluster)
        for id in 1, 2, 3:
            cluster.ctl("transfer", id)
            write(mount, str(id))
            check(f"3 {cluster.address(3)} voter" in text_of(cluster.ctl("member", "list")), "node 3 is not at its new address")
        equal(moves(cluster), before, "the number of recorded moves")


@limit(60)
def test_a_node_waits_for_a_late_address_and_refuses_a_name_for_loopback(env):
    hosts = Hosts(env.dir, ["a"])
    try:
        (env.dir / "hosts").write_text("127.0.0.1 localhost\n127.0.1.1 debian\n")
        inside = [*hosts.inside("a"), "unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', env.dir / "hosts"]
        toml = env.dir / "cluster.toml"
        raftd = [*inside, program("raftd"), "--cluster", toml, "--id", 1]

        def describe(*nodes):
            tables = (f'[[node]]\nid = {i + 1}\nhost = "{host}"\nport = 7001\n' for i, host in enumerate(nodes))
            toml.write_text('[cluster]\nname = "e2e"\n' + "".join(tables) + OPEN_TOML)

        def check_refused(argv, why):
            done = run(argv, env.dir)
            check(done.returncode == 2 and why in text_of(done), f"{argv}: exit code {done.returncode}: {text_of(done)}")

        describe("10.77.0.9")
        bootstrap(toml, 1)
        node = Proc("raftd", raftd, env.dir / "late.log")
        wait_for(lambda: "does not have the node's address 10.77.0.9" in node.said(), 10, "the reason")
        hosts.ip("a", "addr add 10.77.0.9/24 dev eth0")
        wait_for(lambda: "listens on 10.77.0.9:7001" in node.said(), 10, "the node to start")
        node.terminate()

        describe("10.77.0.8", "10.77.0.2")
        check_refused([*raftd, "--rebuild"], "needs no rebuild")
        node = Proc("raftd", raftd, env.dir / "waits.log")
        wait_for(lambda: "joins the cluster as soon as" in node.said(), 10, "the node to wait")
        node.terminate()

        why = "the name debian means only a loopback address"
        describe("debian", "10.77.0.2")
        check_refused(raftd, why)
        data = ["--data-dir", env.dir / "new"]
        check_refused([*inside, program("raftd"), "--join", "10.77.0.2:7001", "--id", 4, "--listen", "debian:7001", *data], why)
        for command in ["init"], ["join", "10.77.0.2", "TOKEN"]:
            check_refused([*inside, program("raftctl"), *command, "--foreground", "--listen", "debian", *data,
                           "--mount", env.dir / "m"], why)

        describe("debian", "127.0.0.2")
        node = Proc("raftd", raftd, env.dir / "local.log")
        wait_for(lambda: "listens on debian:7001" in node.said(), 10, "a node of a local cluster to start")
        node.terminate()
    finally:
        hosts.close()
