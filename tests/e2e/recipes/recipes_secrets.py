"""The recipe examples/recipes/secrets, with the commands of examples/recipes/README.md. Part of `make test-recipes`."""

from contextlib import contextmanager

from harness import check, equal, limit
from recipe_site import blocks_in, booted_site
from synced import grep_for

ON_A_NODE, ON_EACH_HOST = blocks_in("Secrets for a service")
PID = "$(systemctl show -P MainPID demo)"
PASSWORD = "/run/credentials/demo.service/secret_password"
COPY = "/var/lib/raftfs-secrets/demo"
IN_MEMORY = "echo 'tmpfs /var/lib/raftfs-secrets tmpfs mode=700 0 0' >>/etc/fstab; mount --mkdir /var/lib/raftfs-secrets"


@contextmanager
def site_with_demo(env, nodes, **more_clients):
    """The service runs on app1, which only mounts, and on n1, which has a node."""
    with booted_site(env, nodes, {"app1": None, **more_clients}) as site:
        site["n1"].must(ON_A_NODE.replace(" app2", ""))
        for host in (site["app1"], site["n1"]):
            host.must(f"cd /recipes/secrets\n{ON_EACH_HOST}")
        site["n1"].eventually("[ $(raftctl ls .raftfs-sync/secrets/demo | grep -c report) = 2 ] && raftctl rollout wait secrets/demo")
        for host in (site["app1"], site["n1"]):
            wait_for_secrets(host, "first-password")
        yield site


def wait_for_secrets(host, password, token="first-token"):
    """The service becomes `sleep` only after it has read the password as its own user."""
    host.eventually(f"pid={PID}; grep -x sleep /proc/$pid/comm; grep -zx TOKEN={token} /proc/$pid/environ; "
                    f"grep -x {password} /proc/$pid/root{PASSWORD}", 20)


def set_password(host, password):
    host.must(f"printf %s '{password}' | raftctl set secrets/demo/password -")


def deploy_invalid(site, change):
    count = "journalctl -u raftfs-sync@demo | grep 'the check exited' | wc -l"
    before = site["app1"].must(count)
    site["n1"].must(f"cd $(mktemp -d); cp /tmp/new/* .; {change}; raftctl deploy --yes . secrets/demo")
    site["app1"].eventually(f"[ $({count}) -gt {before} ]")


@limit(90)
def test_only_the_service_and_its_hosts_can_read_the_secrets(env):
    with site_with_demo(env, ["n1"], web1="web") as site:
        for host in (site["app1"], site["n1"]):
            host.eventually("journalctl -u demo | grep 'the password has 14 characters, and TOKEN has 11'")
            check(host.must(f"stat -c %u /proc/{PID}") != "0", "the service runs as root")
            host.must("raftctl get secrets/demo/password")
            for reader in ("cat /mnt/raft/secrets/demo/password", f"cat {COPY}/password", f"cat {PASSWORD}", f"cat /proc/{PID}/environ",
                           "raftctl get secrets/demo/password", "grep -ra first- /var/lib /run/secrets-env", "systemctl show demo"):
                said = host.run(f"setpriv --reuid nobody --regid nogroup --clear-groups {reader}")
                check("first-" not in said.stdout and "setpriv" not in said.stderr, f"nobody on {host.name}, with {reader}: {said}")
            lines = host.journal().replace("first-boot-complete", "").splitlines()  # a target of systemd
            equal([line for line in lines if "first-" in line], [], "the lines of the journal with a secret")
        equal(site["web1"].run("raftctl get secrets/demo/password").returncode, 4, "exit code of a read by another group")
        equal(site["app1"].run("raftctl set secrets/demo/password x").returncode, 4, "exit code of a write by the service's host")


@limit(120)
def test_the_service_restarts_for_a_change_and_for_nothing_else(env):
    with site_with_demo(env, ["n1"]) as site:
        n1, app = site["n1"], site["app1"]
        n1.must("echo TOKEN=second-token | raftctl set secrets/demo/env -")
        wait_for_secrets(app, "first-password", "second-token")
        set_password(n1, "")
        app.eventually("systemctl is-failed demo")
        n1.must("umask 077; mkdir /tmp/new; cd /tmp/new; echo third >password; echo TOKEN=third >env; echo odd >'-an odd name'; "
                "raftctl deploy . secrets/demo --yes")
        wait_for_secrets(app, "third", "third")

        pid = app.must(f"echo {PID}")
        for odd in ("echo x >pä", "echo x >a:b", "echo x >.hidden", "mkdir sub", "head -c 1100000 /dev/zero >big"):
            deploy_invalid(site, odd)
        n1.must("raftctl deploy --yes /tmp/new secrets/demo")
        app.must("systemctl stop raftfs@mnt-raft; systemctl restart raftfs-sync@demo")
        n1.must("raftctl rollout wait secrets/demo")
        equal(app.must(f"grep -q third {COPY}/password; echo {PID}"), pid, "the service's process")

        app.must("systemctl stop demo")
        set_password(n1, "fourth")
        n1.must("raftctl rollout wait secrets/demo")
        equal(app.must(f"cat {COPY}/password; echo; systemctl show -P ActiveState demo"), "fourth\ninactive", "copy and state")
        app.must("[ ! -e /run/secrets-env/demo ]")


@limit(120)
def test_no_form_of_env_puts_a_secret_into_the_journal(env):
    with site_with_demo(env, ["n1"]) as site:
        n1 = site["n1"]
        n1.must("cp -r /mnt/raft/secrets/demo /tmp/new")
        for number, form in enumerate([r"\xef\xbb\xbfTOKEN=%s\r\n", "export TOKEN=%s", r'KEY="a\nb.c=value-inner"\nTOKEN = "%s"']):
            n1.must(f"printf '{form}' value-{number} | raftctl set secrets/demo/env -")
            wait_for_secrets(site["app1"], "first-password", f"value-{number}")
        for text in ("db.password=value-dot", r"TOKEN=value-K\xf6ln", "value-alone=="):
            deploy_invalid(site, f"printf '{text}' >env")
        for host in site.hosts:
            host.must("systemctl restart demo")
            wait_for_secrets(host, "first-password", "value-2")
            equal([line for line in host.journal("-a").splitlines() if "value-" in line], [], "secrets in the journal")


@limit(150)
def test_a_copy_in_memory_returns_after_a_reboot(env):
    with booted_site(env, clients={"app1": None}) as site:
        app = site["app1"]
        site["n1"].must(ON_A_NODE.replace(" app2", ""))
        app.must(f"{IN_MEMORY}; cd /recipes/secrets\n{ON_EACH_HOST}")
        for connected in (True, False):
            wait_for_secrets(app, "first-password")
            app.power_off()
            equal(list((app.root / "var/lib/raftfs-secrets").iterdir()), [], "the files on the disk")
            app.boot(connected)
        app.eventually("systemctl is-failed demo")
        app.reconnect()
        wait_for_secrets(app, "first-password")


@limit(150)
def test_the_service_starts_in_an_outage_and_catches_up(env):
    with site_with_demo(env, ["n1", "n2", "n3"]) as site:
        hosts = [site["app1"], site["n1"]]
        for host in hosts:
            host.power_off()
        site["n2"].eventually("printf %s missed | raftctl set secrets/demo/password -")
        site.each(lambda host: host.boot(connected=False), hosts)
        for host in hosts:
            wait_for_secrets(host, "first-password")
        for host in hosts:
            host.reconnect()
        for host in hosts:
            wait_for_secrets(host, "missed")


@limit(120)
def test_a_leaked_secret_is_replaced_and_erased_on_every_host(env):
    leaked = "Zq8vK1xW5nT0bJ7m"  # nothing in it repeats, so compression does not hide it
    search = f"{grep_for(leaked)} /var /etc /run/secrets-env /run/credentials /proc/{PID}/root/run/credentials | grep ."
    with site_with_demo(env, ["n1", "n2", "n3"]) as site:
        n1, app = site["n1"], site["app1"]
        set_password(n1, leaked)
        site.each(lambda host: wait_for_secrets(host, leaked), [n1, app])
        site.each(lambda host: host.eventually(f"grep -rq {leaked} /var/lib/raftfs"))
        point = n1.must("raftctl log secrets/demo/password").split()[0]
        equal(app.must(f"raftctl get secrets/demo/password --at {point}"), leaked, "the value in the history")

        set_password(n1, "second-password")
        n1.must("raftctl history forget secrets/demo/password --yes", 60)
        site.each(lambda host: wait_for_secrets(host, "second-password"), [n1, app])
        check(leaked not in app.run(f"raftctl get secrets/demo/password --at {point}").stdout, "the history has the old value")
        site.each(lambda host: host.eventually(f"! {search}", 15))
