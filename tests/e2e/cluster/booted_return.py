"""Hosts with real systemd return to their cluster, with the commands that raftctl prints."""

import re

from harness import check, equal, limit, wait_for
from recipe_site import booted_site

SETTINGS = ("cd /etc; grep -r '' raftfs systemd/system/raft*.d | sort; ls systemd/system/*.wants | grep raft; "
            "raftctl backups | grep -v '\\.backup'; ls /var/backups/raftfs; systemctl is-active raftfs-sync@app")


def customize(host):
    host.must("sed -i 's/^api_port.*/api_port = 2400/' /etc/raftfs/cluster.toml; mkdir -p /etc/raftfs/sync; "
              "printf 'key = app\\ndir = /srv/app\\n' >/etc/raftfs/sync/app.conf; systemctl enable --now raftfs-sync@app; "
              "printf '[Service]\\nNice=1\\n' >$(echo /etc/systemd/system/raftd@*.d)/own.conf; "
              "raftctl backups on --backup-keep 30 --with-history; raftctl backups now", 90)


def steps_of(host, wanted):
    """Wait until doctor's steps without a condition match `wanted`, and return them."""
    def attempt():
        said = re.sub(r"(?m)^ +only if.*\n( .*\n)*", "", host.run("raftctl doctor", 60).stdout)
        steps = re.findall(r"(?:next|then): (.*)", said)
        return re.search(wanted, "\n".join(steps)) and steps
    return wait_for(attempt, 90, f"doctor on {host.name} to advise {wanted}", every=0.5)


def rejoin(host, working, token_command):
    address, token = working.must(token_command).split()[2:]
    return host.must(f"raftctl rejoin {address} {token}", 120)


@limit(600)
def test_two_of_three_hosts_return_after_a_recovery(env):
    with booted_site(env, nodes=["a", "b", "c"]) as site:
        a, b, c = site.nodes
        a.must("mkdir /mnt/raft/app; echo old >/mnt/raft/app/conf")
        site.each(customize, [b, c])
        before = site.each(lambda host: host.must(SETTINGS), [b, c])
        a.must("systemctl stop raftd@1")
        b.eventually("raftctl set app/conf new")
        site.each(lambda host: host.power_off(), [b, c])
        a.must("raftctl recover /var/lib/raftfs/nodes/1 --yes-i-may-lose-data; systemctl start raftd@1", 90)
        site.each(lambda host: host.boot(), [b, c])

        steps = steps_of(a, "(?s)rejoin.*rejoin")
        equal(steps[:4], ["raftctl token", "raftctl rejoin ADDRESS TOKEN"] * 2, "the advice on the recovered host")
        for host in b, c:
            token, *commands = steps_of(host, "rejoin")
            equal(commands, ["raftctl rejoin ADDRESS TOKEN"], f"the commands for {host.name}")
            rejoin(host, a, token)
        named = re.search(r"\((\w+)\) has \d+ change", a.must("raftctl doctor"))[1]
        steps = steps_of(site[named], "merge")
        env.note(f"doctor advises {steps}")
        merge, = (step for step in steps if step.startswith("raftctl merge"))
        site[named].must(f"{merge} --yes", 90)

        for host in site.nodes:
            host.eventually("raftctl doctor >/tmp/said; ! grep -E 'left out|merge' /tmp/said", 60)
        check("3 of 3 voters" in a.must("raftctl status"), "the hosts are not voters")
        for host, settings in zip((b, c), before):
            host.eventually("grep new /srv/app/conf")
            equal(host.must(SETTINGS), settings, f"the settings of {host.name}")


@limit(600)
def test_the_first_host_returns_after_a_restore(env):
    with booted_site(env, nodes=["a"], others=["b"]) as site:
        a, b = site.hosts
        a.must("mkdir /mnt/raft/app; echo old >/mnt/raft/app/conf")
        customize(a)
        a.must("raftctl set app/conf new")
        a.power_off()
        backup, = (a.root / "var/backups/raftfs").glob("*.backup")
        (b.root / "root/old.backup").write_bytes(backup.read_bytes())
        b.must("raftctl init --restore /root/old.backup", 90)
        a.boot()
        a.must(re.search(r"(?m)^ *(raftctl merge .*)$", rejoin(a, b, "raftctl token"))[1] + " --yes", 90)
        a.power_off()
        a.boot()
        a.eventually("grep new /srv/app/conf; raftctl doctor", 60)
        equal(a.must("systemctl show --value -p Nice raftd@2; systemctl is-active raftd@1 || true").split(), ["1", "inactive"], "the units")
