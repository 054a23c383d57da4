"""`raftctl mount` under real systemd. Not part of `make test`; `make test-systemd` runs this file.

processes/booted_services.py says what the machine needs.
"""

import json

import harness
from booted_machine import UNIT, booted
from harness import check, equal, limit
from managed import ManagedCluster
from releases import LAST_RELEASE, release

CTL = "/opt/bin/raftctl"
SITE, SITE_UNIT = "/srv/my-site", r"'raftfs@srv-my\x2dsite'"
READ_AS_NOBODY = f"setpriv --reuid=65534 --regid=65534 --clear-groups cat {SITE}/page"


def join(machine, host):
    """Make the machine a host without a node, with its main mount at /srv/main."""
    machine.must(f"systemctl stop app.path {UNIT}; rm -r /etc/raftfs /etc/systemd/system/raftfs@.service.d; systemctl daemon-reload")
    machine.must(f"{CTL} join {' '.join(host.invite('--role', 'client'))} --mount-only --mount /srv/main")


def listed(machine):
    return {m["path"]: m["state"] for m in json.loads(machine.must(f"{CTL} mount list --json"))["mounts"]}


@limit(300)
def test_a_further_mount_is_a_service_that_all_commands_know(env):
    with ManagedCluster(env.dir / "hosts") as cluster, booted(env) as (_, machine):
        a = cluster.host("a").init()
        a.ctl("set", "nginx/page", "blue")
        join(machine, a)
        units = machine.must("find /etc/systemd/system /srv -xdev | sort")
        for options, code in ("read=available", 2), ("subdir=absent", 1), ("at=no-such-snapshot", 1):
            done = machine.run(f"{CTL} mount add {SITE} -o {options}")
            equal(done.returncode, code, f"exit code with {options}: {done.stderr}")
            equal(machine.must("find /etc/systemd/system /srv -xdev | sort"), units, f"the units and directories after {options}")

        machine.must(f"{CTL} mount add {SITE} -o ro,read=available,subdir=nginx")
        machine.must(f"{CTL} mount add /srv/work -o 'mmap=100% *.db,x-note=\"a b\"'")
        equal(machine.must(READ_AS_NOBODY), "blue", "what another user reads")
        machine.must(f"! touch {SITE}/new && touch /srv/work/new && systemctl is-enabled {SITE_UNIT} raftfs@srv-work")
        machine.must("grep -qF 'mmap=100% *.db,x-note=\"a b\"' /proc/$(systemctl show -P MainPID raftfs@srv-work)/cmdline")
        machine.eventually("grep -rq blue /var/lib/raftfs/saved")

        before = machine.main_pid(SITE_UNIT)
        said = machine.must(f"exec 3<{SITE}/page; {CTL} upgrade; cat <&3")
        check(said.endswith("blue") and machine.main_pid(SITE_UNIT) != before, f"the mount was not handed over: {said}")
        machine.must(f"systemctl disable {SITE_UNIT}")
        check("is not enabled to start at boot" in machine.run(f"{CTL} doctor").stdout, "doctor misses the disabled unit")

        machine.must(f"rm -r /etc/raftfs /var/lib/raftfs/*.copy; {CTL} reconfigure")
        equal(listed(machine), {"/srv/main": "ok", SITE: "ok", "/srv/work": "ok"}, "the mounts after the settings were lost")
        machine.must(f"{CTL} doctor")

        a.stop()
        machine.must(f"systemctl stop {SITE_UNIT} && ! test -e {SITE}/page && ! touch {SITE}/local && systemctl start {SITE_UNIT}")
        equal(machine.must(READ_AS_NOBODY), "blue", "what another user reads after a start without a majority")
        machine.must(f"{CTL} mount remove {SITE}; ! systemctl is-enabled {SITE_UNIT}")
        machine.must(f"! grep -F {SITE} /proc/mounts && ! test -e /var/lib/raftfs/saved")
        a.start()
        machine.eventually("cat /srv/work/nginx/page")
        machine.must(f"{CTL} leave --yes")
        equal(machine.run("grep fuse.raftfs /proc/mounts || true; find /etc/systemd/system -name 'raftfs@?*.service*'").stdout, "",
              "the mounts and units after leave")


@limit(180)
def test_upgrade_removes_the_old_default_from_the_service(env):
    with ManagedCluster(env.dir / "hosts") as cluster, booted(env, LAST_RELEASE) as (_, machine):
        with release(LAST_RELEASE):
            join(machine, cluster.host("a").init())
        machine.eventually("test -e /var/lib/raftfs/saved/copy")
        mounts = machine.must("grep fuse.raftfs /proc/self/mountinfo")
        machine.install()
        postinst = (harness.TREE / "debian/raftfs.postinst").read_text()
        (machine.root / "opt/postinst").write_text(postinst)
        machine.must("sh /opt/postinst configure 1.3.0; test -e /var/lib/raftfs/saved/copy")

        machine.must("systemctl reload raftfs@srv-main")
        said = machine.run(f"{CTL} doctor").stdout
        for words in "ignores its stored option read=available", "which no mount uses", "next: raftctl upgrade":
            check(words in said, f"doctor does not print '{words}': {said}")
        machine.must("sh /opt/postinst configure 1.3.0; ! test -e /var/lib/raftfs/saved/copy")
        check("the default has changed" in machine.must(f"{CTL} upgrade"), "the first upgrade does not print the change")
        check("the default has changed" not in machine.must(f"{CTL} upgrade"), "the second upgrade prints the change")
        equal(machine.must("grep fuse.raftfs /proc/self/mountinfo"), mounts, "the mounts")
        check("read=available" not in machine.run(f"{CTL} doctor || true; cat /srv/main/.raft/status").stdout, "the option is still stored")
