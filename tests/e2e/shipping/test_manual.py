"""Runs the examples of README.md, docs/guide/access.md and docs/guide/security.md word for word, and checks what these pages promise.

Each host has its own network, host name, /etc, /mnt, /run, /srv, /var/lib and /var/backups. These hosts have no systemd, so `raftctl` is a
shell function that adds --foreground to init and join. tests/deb/lifecycle.sh runs the same two commands with systemd.
"""

import os
import re
import signal
from pathlib import Path

from etcd_calls import served
from harness import BIN, TREE, Skipped, check, equal, limit, need_fuse, run, text_of, wait_for
from hosts import Hosts
from manual_examples import Host, block_of, blocks_of, token_in
from trees import rights

PAGES = README, RIGHTS, SECURITY = "README.md", "docs/guide/access.md", "docs/guide/security.md"
JOIN = "raftctl join 10.0.0.1:7001 TOKEN"
GENERATORS = [Path(f"/lib/systemd/system-generators/systemd-{name}-generator") for name in ("cryptsetup", "fstab")]

# The blocks that the test of the commands does not run: (page, first words) -> the test that does.
OTHER_TESTS = {
    (README, "make up"): "scripts/test-readme.sh",
    (README, "make test"): ".ci/run",
    (SECURITY, "[api]"): "test_the_settings_for_keys_let_a_group_read",
    **{(SECURITY, start): "test_the_units_for_an_encrypted_disk_start_in_the_described_order"
       for start in ("cryptsetup luksFormat", "# /etc/crypttab", "# /etc/fstab", "systemd-cryptsetup@", "[Unit]")},
}


# ---- the pages ----


def spans_of(page):
    """The code that fills a cell of a table, and the whole commands in sentences. Shorter code there only names a command."""
    text = (TREE / page).read_text()
    cells = re.findall(r"(?<=\| )`raftctl [^`]*`(?: · `[^`]*`)*(?= \|)", text)
    return re.findall(r"`([^`]*)`", "".join(cells)) + re.findall(r"`(flock [^`]*|raftctl(?: [^` \n]+){4,})`", text)


def without_comment(line):
    return re.sub(r"\s+#.*", "", line)


class Manual:
    """Knows which examples have not been run."""

    def __init__(self):
        self.examples = {(page, span) for page in PAGES for span in spans_of(page)}
        for page in PAGES:
            for block in blocks_of(page):
                test = next((test for (where, start), test in OTHER_TESTS.items() if where == page and block[0].startswith(start)), None)
                if test is None:
                    self.examples |= {(page, without_comment(line)) for line in block}
                else:
                    check(test in globals() or (TREE / test).exists(), f"there is no test {test}")
        self.left = set(self.examples)

    def take(self, page, line):
        check((page, line) in self.examples, f"{page} no longer has the example: {line}")
        self.left.discard((page, line))
        return line

    def block(self, page, start):
        return [self.take(page, without_comment(line)) for line in block_of(page, start)]


# ---- the examples ----

def check_first_example(manual, host):
    """/run/demo stands for a checkout after the block with `make up`."""
    make_directory, mount, read, unmount = manual.block(README, "mkdir -p /mnt/raft")
    host.type(f"mkdir /run/demo && cp {TREE}/cluster.toml /run/demo && ln -s {BIN} /run/demo/bin")
    nodes = host.start("cd /run/demo && exec raftctl cluster start")
    host.type("cd /run/demo && until raftctl leader; do sleep 0.05; done && raftctl set color blue")
    try:
        host.type(f"cd /run/demo && {make_directory} && {mount}")
        host.type(read, "blue")
        host.type(unmount)
    finally:
        host.type("! mountpoint -q /mnt/raft || umount /mnt/raft")
    nodes.signal(signal.SIGTERM)
    nodes.wait(10)


def start_three_hosts(manual, nodes):
    init, join = manual.block(README, "raftctl init")
    said = nodes[0].set_up(init, r"\nraftctl join .*\n")
    for host in nodes[1:]:
        said = host.set_up(join.replace("TOKEN", token_in(said)), r"\nraftctl join .*\n")
    nodes[2].type("cd /mnt/raft && mkdir -p web service/pg && echo hello > web/index && echo secret > service/pg/password")
    for host in nodes:
        host.type("cat /mnt/raft/service/pg/password", "secret")
    nodes[0].type("raftctl status", "3 of 3 voters work")


def check_lock_run(manual, a, b):
    backup = manual.take(README, "raftctl lock run nightly.lock -- backup.sh")
    a.add_program("backup.sh", "echo began; until [ -e /run/end ]; do sleep 0.02; done")
    first = a.start(backup)
    wait_for(lambda: "began" in first.said(), 10, "the backup to begin")
    b.type("flock --nonblock /mnt/raft/nightly.lock true", code=1)
    a.type("touch /run/end")
    equal(first.wait(10), 0, "exit code of lock run")


def check_rollout(manual, a):
    a.add_program("nginx", "test -s /etc/nginx/site/port")
    a.add_program("reload-and-wait", (TREE / "examples/recipes/reload-and-wait").read_text())
    a.add_program("systemctl", '[ "$1" != reload ] || { cp /etc/nginx/site/port /run/loaded; echo $$ >/run/worker; }')
    a.add_program("pgrep", "cat /run/worker")
    a.add_program("curl", "grep -q 5432 /run/loaded || exit 22")
    a.type("mkdir /run/conf && echo 5432 > /run/conf/port && raftctl deploy /run/conf nginx")
    agent = a.start("exec " + "\n".join(manual.block(README, "raftctl sync")) + " --health-wait 0.2 --health-for 0")
    a.type("until [ -e /run/loaded ]; do sleep 0.05; done; raftctl rollout wait nginx")
    a.type("echo 0 > /run/conf/port && raftctl deploy /run/conf nginx --wait",  # recipes_rollout.py has several hosts
           "the health check exited with status 22", "the deployment was undone", code=1)
    agent.signal(signal.SIGTERM)
    agent.wait(10)
    a.type("cat /run/loaded && rm -r /mnt/raft/nginx /mnt/raft/.raftfs-sync", "5432")


def check_web_host(web):
    web.type("cat /mnt/raft/web/index", "hello")
    equal(web.type("ls /mnt/raft"), "web\n", "names in the mount of the web host")
    web.type("cat /mnt/raft/service/pg/password", "Permission denied", code=1)
    web.type("raftctl get service/pg/password", "does not have read access", code=4)
    web.type("echo x > /mnt/raft/web/index", "Permission denied", code=1)
    web.type("raftctl token create", code=4)
    web.type("test -s /var/lib/raftfs/tls/host.key && test ! -e /var/lib/raftfs/tls/ca.key && test ! -e /var/lib/raftfs/nodes")
    web.type("grep -rq secret /var/lib/raftfs", code=1)
    web.type("grep ' /mnt/raft ' /proc/mounts", "nosuid", "nodev")


def check_token_with_group(manual, a, web):
    token, _, grant, _ = manual.block(RIGHTS, "raftctl token create")
    invitation = a.type(token)
    a.type(grant)
    web.set_up(JOIN.replace("TOKEN", token_in(invitation)))  # the token alone must limit the host
    check_web_host(web)
    a.type("test -s /var/lib/raftfs/tls/ca.key && raftctl status", "3 of 3 voters work")


def check_recipe_of_rights(manual, a, web):
    a.type("raftctl access reset web --yes && raftctl access reset / --yes")
    invitation, *_ = [a.type(line) for line in manual.block(RIGHTS, "raftctl token create")]
    web.set_up(invitation.strip())
    check_web_host(web)
    patroni = "raftctl --cluster /etc/patroni/raftfs/cluster.toml"
    a.type(f"{patroni} set service/pg/leader me && {patroni} get service/pg/password", "secret")
    a.type(f"{patroni} get web/index", code=4)


def check_table_of_rights(manual, a, web7):
    def example(line, *parts, host=a):
        return host.type(manual.take(RIGHTS, line), *parts)

    equal(example("raftctl access list").splitlines(), manual.block(RIGHTS, "directory"), "the list of rules")
    check("db" not in example("raftctl access list web", "/web web read"), "the rules for web include those of db")
    example("raftctl access check patroni service/pg/leader", "the rule for db in /service/pg says write")
    example("raftctl access check patroni service/pg/leader write")
    example("raftctl whoami", "name web7 role client groups web none / read /web", host=web7)
    example("raftctl group remove web web7")
    web7.type("cat /mnt/raft/web/index", "Permission denied", code=1)
    example("raftctl group add web web7")
    web7.type("cat /mnt/raft/web/index", "hello")
    example("raftctl group list", "db patroni web web1 web7")
    example("raftctl access revoke --recursive web /")
    web7.type("cat /mnt/raft/web/index", "Permission denied", code=1)
    a.type("raftctl access grant web read web")
    a.confirm(manual.take(RIGHTS, "raftctl group remove web"), "deletes its rules: read in /web")
    example("raftctl access reset service/pg")
    a.type("raftctl access check patroni service/pg/leader write", code=1)
    equal(a.type("raftctl access list").split(), ["directory", "who", "right", "/", "everyone", "write"], "the remaining rules")


def check_secret_with_mode(manual, a):
    [store] = manual.block(RIGHTS, "raftctl set")
    a.type(f"cd /run && echo hidden > password && {store}")
    a.type("stat -c '%a %U:%G' /mnt/raft/db/password && cat /mnt/raft/db/password", "640 root:www-data hidden")


def check_service_certificate(manual, a):
    [create, grant], [renew] = manual.block(SECURITY, "raftctl cert create"), manual.block(SECURITY, "raftctl cert renew")
    a.type(create)
    a.type(grant)
    first = a.type("cat /etc/reports/raftfs/host.pem")
    a.type(renew)
    check(a.type("cat /etc/reports/raftfs/host.pem") != first, "the certificate was not renewed")
    a.type("raftctl --cluster /etc/reports/raftfs/cluster.toml whoami", "name reports role reader", "read /reports")


def check_security(manual, a, web1, viewer):
    a.type("raftctl access grant everyone write web && raftctl group add www web1 && raftctl access grant www write web")
    web1.type("cat /mnt/raft/web/index", "hello")
    certificates, invitation, rules, _ = [a.type(line) for line in manual.block(SECURITY, "raftctl cert list")]
    check(re.search(r"^a +node .*^web1 +client ", certificates, re.M | re.S), f"the hosts and their roles: {certificates}")
    check(re.search(r"^/web +everyone +write$", rules, re.M), f"the rules: {rules}")
    web1.type("raftctl get web/index", code=4)
    web1.type("until ! cat /mnt/raft/web/index; do sleep 0.02; done", "Permission denied")
    viewer.set_up(JOIN.replace("TOKEN", token_in(invitation)))
    viewer.type("cat /mnt/raft/web/index", "hello")
    viewer.type("echo x > /mnt/raft/web/index", code=1)
    a.type(f"raftctl set secrets/key x && {manual.take(RIGHTS, 'raftctl access revoke everyone secrets')}")
    viewer.type("cat /mnt/raft/secrets/key", "Permission denied", code=1)
    a.type(manual.take(SECURITY, "raftctl quota set web --bytes 1G"))
    a.type("raftctl quota get web --json", str(1 << 30))


@limit(120)
def test_every_example_does_what_its_page_promises(env):
    need_fuse()
    manual, names, hosts = Manual(), ["a", "b", "c", "web1", "web7", "viewer"], []
    network = Hosts(env.dir, names)
    try:
        for number, name in enumerate(names, 1):
            network.renumber(name, f"10.0.0.{number}")
            hosts.append(Host(env.dir, name, network.inside(name)))
        a, b, c, web1, web7, viewer = hosts
        check_first_example(manual, viewer)
        start_three_hosts(manual, [a, b, c])
        check_lock_run(manual, a, b)
        check_rollout(manual, a)
        check_token_with_group(manual, a, web1)
        check_recipe_of_rights(manual, a, web7)
        check_table_of_rights(manual, a, web7)
        check_secret_with_mode(manual, a)
        check_service_certificate(manual, a)
        check_security(manual, a, web1, viewer)
    finally:
        for host in hosts:
            host.close()
        network.close()
    equal(sorted(manual.left), [], "examples that no test runs")


def check_output(host, page, command):
    """Run a command of an example, until it prints the lines that follow it there. Numbers may differ."""
    (block,) = [block for block in blocks_of(page) if f"$ {command}" in block]
    shown = "".join(line + "\n" for line in block[block.index(f"$ {command}") + 1:])
    wanted = re.sub(r"\d+", r"\\d+", re.escape(shown))
    wait_for(lambda: re.fullmatch(wanted, host.type(f"{command} || true")), 20, f"{command} to print {shown}", every=0.2)


@limit(120)
def test_the_examples_of_an_outage(env):
    need_fuse()
    outages, read_only, hosts = "docs/guide/outages.md", "docs/guide/read-only.md", []
    network = Hosts(env.dir, ["a", "web"])
    try:
        for number, name in enumerate(["a", "web"], 1):
            network.renumber(name, f"10.0.0.{number}")
            hosts.append(Host(env.dir, name, network.inside(name)))
        a, web = hosts
        said = a.set_up("raftctl init", r"\nraftctl join .*\n")
        node = a.procs[-1]
        web.set_up(JOIN.replace("TOKEN", token_in(said)) + " --mount-only")
        web.type("cd /mnt/raft && echo blue > color && mkdir nginx && echo 8080 > nginx/port")
        [add] = block_of(outages, "raftctl mount add")
        equal(block_of(read_only, "raftctl mount add"), [add], "the command for the read-only mount")
        web.type(add)
        web.type("cat /srv/nginx/port && until grep -rq 8080 /var/lib/raftfs/saved; do sleep 0.05; done", "8080")

        node.terminate(30)
        check_output(web, read_only, "grep stale /srv/nginx/.raft/status")
        web.type("cat /srv/nginx/port", "8080")
        reader = web.start(block_of(outages, "$ cat")[0].removeprefix("$ ") + " wait $!")
        check_output(web, outages, "grep waiting_call /mnt/raft/.raft/status")
        web.type("df /mnt/raft && stat /mnt/raft")

        a.start("exec raftctl init --foreground")
        equal((reader.wait(30), reader.said()), (0, "blue\n"), "the result of the waiting read")
    finally:
        for host in hosts:
            host.close()
        network.close()


def test_the_settings_for_keys_let_a_group_read(env):
    with served(env, "\n".join(["", *block_of(SECURITY, "[api]"), ""])) as (cluster, etcd):
        mount = cluster.mount()
        etcd.put(b"dir/key")
        equal([rights(mount / path)[::2] for path in ("dir", "dir/key")], [(0o750, 1200), (0o640, 1200)], "modes and groups")


def test_the_units_for_an_encrypted_disk_start_in_the_described_order(env):
    """No namespace contains the device mapper. So cryptsetup and mkfs.ext4 are scripts that only print their arguments."""
    need_fuse()
    if not all(generator.exists() for generator in GENERATORS):
        raise Skipped("systemd's generators for crypttab and fstab are not installed")
    host = Host(env.dir, "a", ["unshare", "--net"])
    try:
        for name in ("cryptsetup", "mkfs.ext4"):
            host.add_program(name, f'echo {name} "$@"')
        tables = {name: block_of(SECURITY, f"# /etc/{name}") for name in ("crypttab", "fstab")}
        for name, lines in tables.items():
            (host.directory / "etc" / name).write_text("\n".join(lines) + "\n")
        (name, partition, *_), (device, _, kind, *_) = (lines[1].split() for lines in tables.values())
        equal([host.type(line).strip() for line in block_of(SECURITY, "cryptsetup luksFormat")],
              [f"cryptsetup luksFormat {partition}", f"cryptsetup open {partition} {name}", f"mkfs.{kind} {device}"], "the commands")

        host.type("mkdir /run/units /run/systemd && : > /run/systemd/container")  # the generators skip devices in a container
        for generator in GENERATORS:
            host.type(f"{generator} /run/units /run/units /run/units")
        unlock, mount, target, services = block_of(SECURITY, "systemd-cryptsetup@")[0].split(" → ")
        host.type(f"cat /run/units/dev-mapper-{name}.device.requires/{unlock}", partition)
        host.type(f"cat /run/units/{target}.requires/{mount}", f"Before={target}", f"What={device}", "Where=/var/lib/raftfs")
        for service in services.split(", "):
            unit = (TREE / "contrib/systemd" / re.sub(r"@.*\.", "@.", service)).read_text()
            check("DefaultDependencies=no" not in unit or re.search(r"^After=.*sysinit.target", unit, re.M),
                  f"{service} may precede {target}")
        equal(block_of(SECURITY, "[Unit]"), ["[Unit]", "RequiresMountsFor=/var/lib/raftfs"], "the lines that wait for the mount")
    finally:
        host.close()


@limit(90)
def test_the_check_for_nagios_begins_with_the_verdict(env):
    script = "\n".join(block_of("docs/guide/monitoring.md", "#!/bin/sh"))
    with env.cluster(3) as cluster:
        def ask():
            variables = {"PATH": f"{BIN}:{os.environ['PATH']}", "RAFTFS_CLUSTER": str(cluster.toml)}
            done = run(["sh", "-c", script], env.dir, 30, variables)
            return done.returncode, text_of(done).splitlines()[0]

        wait_for(lambda: ask()[0] == 0, 30, "status 0 for a healthy cluster")
        check(ask()[1].startswith("0 problems"), ask())
        cluster.kill(2)
        cluster.kill(3)
        status, first_line = ask()
        check(status == 2 and first_line.startswith("problem "), (status, first_line))
