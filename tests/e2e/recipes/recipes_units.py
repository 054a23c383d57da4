"""raftfs-sync@.service under real systemd, set up as in docs/guide/deploy.md. Part of `make test-recipes`."""

from contextlib import contextmanager

from harness import TREE, check, equal, limit
from recipe_site import blocks_in, booted_site

SET_UP, DEPLOY, _ = blocks_in("Reload a service after a change", (TREE / "docs/guide/deploy.md").read_text())
LOAD = "sh -c 'cp /etc/app/shared/word /run/loaded; cat /run/loaded >>/srv/loads; ! grep -q crash /run/loaded'"
APP = f"[Service]\nExecStartPre={LOAD}\nExecStart=sleep infinity\nExecReload={LOAD}\n[Install]\nWantedBy=multi-user.target\n"
CURL = "#!/bin/sh\nwhile [ -e /run/wait ] && grep -q bad /run/loaded; do sleep 0.1; done; systemctl -q is-active app\n"
RESTART = "systemctl reset-failed app; systemctl restart app"
AGENT = "systemctl show -P MainPID raftfs-sync@app"
NONE_FAILED = "! systemctl --failed | grep -e raftfs -e app"


def change(host, word, then="raftctl deploy conf app --wait"):
    return host.run(f"cd /root; mkdir -p conf; echo {word} >conf/word\n{then}", 60)


def roll_out(host, word, code=0):
    done = change(host, word, DEPLOY)
    equal(done.returncode, code, f"the exit code after: {done.stdout}{done.stderr}")


@contextmanager
def hosts_with_app(env, command="systemctl reload app"):
    with booted_site(env, clients={"web": None}) as site:
        change(site["n1"], "one", "raftctl deploy conf app")
        for host in site.hosts:
            (host.root / "etc/systemd/system/app.service").write_text(APP)
            (host.root / "usr-local/bin/curl").write_text(CURL)
            host.must(f"chmod +x /usr/local/bin/curl\n{SET_UP.replace(RESTART, command)}systemctl enable --now app")
            host.eventually(f"raftctl rollout status app | grep {host.name}; raftctl rollout wait app")
        yield site.hosts


@limit(150)
def test_a_stopped_service_rejects_nothing(env):
    with hosts_with_app(env) as (n1, web):
        web.must("systemctl stop app")
        roll_out(n1, "two")
        web.must("[ $(systemctl is-active app) = inactive ]; grep two /etc/app/shared/word")
        n1.must("systemctl stop app")
        change(n1, "three", "raftctl deploy conf app")
        n1.eventually("[ $(raftctl rollout status app | grep -c 'not run') -ge 2 ]")
        web.must("grep two /etc/app/shared/word; systemctl start app")
        n1.eventually("raftctl rollout wait app; grep three /etc/app/shared/word")

        # The service starts slowly at boot, and there is a new version that no host has tested.
        web.must(r"sed -i 's/^ExecStart=/ExecStartPre=sleep 3\n&/' /etc/systemd/system/app.service")
        web.power_off()
        change(n1, "four", "raftctl deploy conf app")
        web.boot()
        web.eventually("grep four /run/loaded; raftctl rollout wait app")

        # sync has not ended this unit either, so the version waits until somebody starts it.
        web.must("systemctl kill -s KILL app")
        change(n1, "five", "raftctl deploy conf app")
        n1.eventually("raftctl rollout status app | grep 'did not work with that version either'")
        web.must("systemctl is-failed app; systemctl start app")
        web.eventually("grep five /run/loaded; systemctl is-active app")


@limit(150)
def test_restarts_crashes_and_a_shutdown_in_a_test(env):
    with hosts_with_app(env, RESTART) as (n1, web):
        n1.must(f"systemctl stop raftfs-sync@app; raftctl rollout forget app n1; {NONE_FAILED}")
        agent = web.must(AGENT)
        roll_out(n1, "two")
        roll_out(n1, "crash", 1)
        web.eventually("systemctl is-active app; grep two /run/loaded")
        equal(web.must(AGENT), agent, "the agent's process")

        # If a version fails its test while sync is stopping, sync must still restart the service.
        web.must("touch /run/wait")
        change(n1, "bad", "raftctl deploy conf app")
        web.eventually("grep bad /run/loaded; pgrep -x curl")
        web.must("systemctl --no-block restart raftfs-sync@app; systemctl kill -s KILL app; rm /run/wait")
        web.eventually(f"{AGENT} | grep -vx -e 0 -e {agent}; grep two /run/loaded; {NONE_FAILED}")

        change(n1, "three", "raftctl deploy conf app")
        web.eventually("grep three /run/loaded")
        web.run("systemctl --no-block start poweroff.target --job-mode=replace-irreversibly")
        web.proc.wait(40)
        web.power_off()
        web.boot()
        n1.must("raftctl rollout retry app")
        web.eventually(f"grep three /run/loaded; raftctl rollout wait app; {NONE_FAILED}")


@limit(150)
def test_wrong_settings_other_names_upgrade_and_leave(env):
    with hosts_with_app(env) as (n1, web):
        good = r"printf 'key = app\ndir = /srv/copy\nexec = cp /srv/copy/word /run/seen\n' >other.conf"
        for mistake in ("true", f"{good}; echo 'helth = true' >>other.conf", f"{good}; chmod 666 other.conf",
                        f"{good}; sed -i s,/srv/copy,/etc/nginx, other.conf"):
            web.must(f"cd /etc/raftfs/sync; rm -f other.conf; {mistake}")
            check(web.run("systemctl start raftfs-sync@other").returncode != 0, f"the unit starts after: {mistake}")
            web.must("systemctl is-failed raftfs-sync@other")
        web.must(f"cd /etc/raftfs/sync; {good}; echo 'name = other' >>other.conf; systemctl start raftfs-sync@other")
        web.eventually("grep one /run/seen")
        web.must("systemctl stop raftfs-sync@other; raftctl rollout forget app web:other")

        agent, loads = web.must(AGENT), web.must("cat /srv/loads")
        web.must("raftctl upgrade; ! systemctl is-active raftfs-sync@other")
        check(web.must(AGENT) not in (agent, "0"), "raftctl upgrade has not restarted the agent")
        roll_out(n1, "two")
        equal(web.must("cat /srv/loads"), loads + "\ntwo", "the loaded versions")

        equal(web.must(f"raftctl leave --yes >&2; {AGENT}"), "0", "the agent after raftctl leave")
        web.power_off()
        web.boot()
        web.must(f"grep two /run/loaded; {NONE_FAILED}")
        change(n1, "three")
        web.site.join(web, "--role client")
        web.eventually("grep three /run/loaded")
