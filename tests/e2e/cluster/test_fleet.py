"""Many hosts that join with one token, without a person, and leave by themselves: docs/guide/hosts.md."""

import json
import re
import signal

from certificates import listed
from harness import alone, check, equal, limit, need_fuse, slow
from hosts import Hosts
from managed import ManagedCluster
from manual_examples import Host, block_of, token_in

PAGE = "docs/guide/hosts.md"


def invite(node, *options):
    made = json.loads(node.ctl("token", "create", "--json", *options))
    return made["address"], made["token"]


def uses_left(node):
    """Of the newest token."""
    return json.loads(node.ctl("token", "list", "--json"))["tokens"][-1]["uses_left"]


@alone
@limit(120)
def test_50_hosts_join_with_one_token_at_once_and_the_51st_is_refused(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        nodes = a, _, _ = cluster.grow("a", "b", "c")
        a.ctl("set", "color", "blue")
        a.ctl("access", "grant", "web", "write", "/")
        _, token = invite(a, "--uses", 50, "--group", "web")
        hosts = [cluster.host(f"h{i}").launch("join", nodes[i % 3].address, token, "--mount-only", "--name", "web",
                                              "--wait", f"{slow(60):.0f}s")
                 for i in range(51)]
        joined = [host for host in hosts if host.wait_said("ready: |no uses left", 90)[0] == "ready: "]
        equal([host.proc.wait(10) for host in hosts if host not in joined], [4], "the exit codes of the refused hosts")
        equal([(host / "color").read_text() for host in joined], ["blue"] * 50, "what the hosts read")
        web = {name: cert for name, cert in listed(a).items() if (cert["role"], cert["groups"]) == ("client", ["web"])}
        equal(set(web), {"web", *(f"web-{i}" for i in range(2, 51))}, "the clients in the group")
        equal((len({cert["public_key"] for cert in web.values()}), uses_left(a)), (50, 0), "different keys, and uses left")


@limit(40)
def test_wrong_options_and_nodes_are_refused_and_use_nothing(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, new = cluster.host("a").init(), cluster.host("new")
        address, token = invite(a, "--uses", 3)
        for options in ("--uses 0", "--uses x", "--uses 4294967297", "--ephemeral 9s", "--uses 2 --role node", "--uses 2 --like a",
                        "--ephemeral 1h --role admin"):
            check(options.split()[0] in a.ctl("token", "create", *options.split(), code=2), f"the error for {options} names no option")
        for args, code, reason in (([token], 4, "does not allow a node"), ([token, "--wait", "soon"], 2, "--wait soon"),
                                   (["--token-file", "missing"], 2, "missing: No such file"), (["--token-file", "."], 2, "Is a directory"),
                                   (["--token-file", "/dev/null"], 2, "contains no token")):
            said = new.fail("join", address, *args, code=code)
            check(reason in said and token not in said, f"wanted '{reason}' and no token: {said}")
        for encoding in "utf-8", "utf-16-le", "utf-16-be":  # only a token that was understood has this error
            text = f"\ufeff{token}\r\n".encode(encoding)
            (env.dir / "token").write_bytes(text)
            for args in ["--token-file", env.dir / "token"], ["-"]:
                check("does not allow a node" in new.fail("join", address, *args, code=4, data=text), f"{args} in {encoding}")
        check("not both" in new.ctl("join", address, token, "--token-file", "x", "--foreground", code=2), "join accepts two tokens")
        equal(a.ctl("token", "list").split()[-2:], ["3", "-"], "the columns 'uses left' and 'ephemeral'")


@limit(60)
def test_join_waits_for_the_cluster_and_a_repeat_takes_no_second_use(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, web, impatient = cluster.host("a").init(), cluster.host("web"), cluster.host("impatient")
        file = env.dir / "token"
        file.write_text("\ufeff\r\n" + a.ctl("token", "create", "--uses", 2), encoding="utf-8")
        join = "join", a.address, "--token-file", file, "--mount-only"
        a.kill()
        for option in ("--timeout", "--wait"):
            check("within 0.2 s" in web.fail(*join, option, "200ms", code=3), f"{option} does not limit the waiting")
        for host in [web.launch(*join), impatient.launch(*join)]:
            host.wait_said("waiting up to 600 s")
        impatient.proc.signal(signal.SIGTERM)
        check(impatient.proc.wait(10) != 0 and not impatient.data.exists(), f"the interrupted join: {impatient.said()}")
        before_the_answer = {path: path.read_bytes() for path in web.data.rglob("*") if path.is_file()}
        a.start()
        web.wait_ready().kill()

        web.data.rename(env.dir / "data-forgotten")
        web.tls.mkdir(parents=True)
        for path, data in before_the_answer.items():
            path.touch(0o600)
            path.write_bytes(data)
        web.launch().wait_ready().stop()
        file.write_text("")
        web.start()
        web.stop()
        file.unlink()
        web.start()
        equal((list(listed(a)), uses_left(a)), (["a", "web"], 1), "the hosts and the uses left")


@limit(90)
def test_only_an_ephemeral_host_that_reaches_no_node_is_removed(env):
    with ManagedCluster(env.dir, namespaces=["a", "b", "far", "off", "gone"], quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        cluster.host("off").join(invite(a, "--uses", 1), "--mount-only").kill()
        invitation = invite(a, "--uses", 3, "--ephemeral", "10s")
        cluster.host("far").join(invitation, "--mount-only")
        cluster.network.cut("far", "a")  # the leader
        gone = cluster.host("gone").join(invitation, "--mount-only")
        a.ctl("group", "add", "db", "gone")
        equal([name for name, cert in listed(a).items() if cert["ephemeral"]], ["far", "gone"], "the ephemeral hosts")
        gone.kill()
        b.wait_said("host gone .* is revoked", 60)
        equal(list(listed(a)), ["a", "b", "off", "far"], "the hosts")

        gone.launch().wait_said("was revoked")
        gone.ctl("leave", "--yes")
        gone.proc.wait(10)
        gone.join(invitation, "--mount-only")
        equal((listed(a)["gone"]["groups"], uses_left(a)), ([], 0), "the groups of the new host with the old name, and the uses left")


@limit(60)
def test_the_commands_of_the_recipe_for_cloud_init_mount_the_directory(env):
    need_fuse()
    network, hosts = Hosts(env.dir, ["a", "web"]), []
    try:
        for number, name in enumerate(network.names, 1):
            network.renumber(name, f"10.0.0.{number}")
            hosts.append(Host(env.dir, name, network.inside(name)))
        a, web = hosts
        a.set_up("raftctl init --listen 10.0.0.1:7001")
        a.type("raftctl set web/color blue")
        create, grant = block_of(PAGE, "raftctl token create")
        token = token_in(a.type(create, "raftctl join 10.0.0.1:7001"))
        a.type(grant)
        recipe = "\n".join(block_of(PAGE, "#cloud-config")).replace("TOKEN", token)
        path, mode, content, command = re.fullmatch(
            r'#cloud-config\nwrite_files:\n- path: (.*)\npermissions: "(.*)"\ncontent: (.*)\nruncmd:\n- (.*)', recipe).groups()
        web.type(f"printf %s {content} > {path} && chmod {mode} {path}")
        check(token not in web.set_up(command), "the log shows the token")
        web.type("cat /mnt/raft/web/color", "blue")

        web.procs[-1].terminate(30)
        web.type(f"rm {path}")
        web.set_up(command, "is mounted at")
        a.type("raftctl token list", "web 49 1 hour")
    finally:
        for host in hosts:
            host.close()
        network.close()
