"""Upgrades the hosts of a release one at a time, while programs write through their mounts."""

import fcntl
import json
import os
import signal
from contextlib import contextmanager

import harness
import sample_backups
from bystanders import flag_reader, install, mounts_at
from handovers import status_of
from harness import check, equal, errno_of, wait_for
from load import Load
from lock_checks import try_flock
from managed import ManagedCluster
from releases import PROTOCOLS, is_since, number_of_today, programs_in, programs_of, protocol_of_today, release
from sample_features import features_of_host
from samples import known_fields

FIRST, ROLLING = "5a7681b", "908e144"  # from ROLLING on, nodes are upgraded one at a time
OLD_PROTOCOL = PROTOCOLS[ROLLING]
WITH_JOBS = "0.3.0"  # also has jobs, deployments, sorted directories, and the cluster's settings for backups
TODAY = harness.BIN


def wait_newest_protocol(status):
    def switched():
        return all(n.get("protocol_version", 0) == n.get("protocol_version_max") == protocol_of_today() for n in status())
    wait_for(switched, 15, "all nodes to use the newest protocol version")


class Writers:
    """Processes that write through a mount all the time. No operation may fail, and none may be lost."""

    def __init__(self, env, root):
        self.root = root / "load"
        self.root.mkdir()
        self.load = Load(env.dir, [self.root], 3)
        self.load.start()
        self.progress()

    def progress(self):
        before = self.load.done()
        wait_for(lambda: self.load.done() > before + 60, 30, "more operations")

    @contextmanager
    def paused(self):
        for pid in self.load.pids:
            os.kill(pid, signal.SIGSTOP)
        yield
        for pid in self.load.pids:
            os.kill(pid, signal.SIGCONT)

    def finish(self):
        self.progress()
        self.load.stop()
        equal(self.load.failures(), [], "operations that failed")
        self.load.verify(self.root)


def upgrade_hosts_with_their_mounts(env, version):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c, web = hosts = [cluster.host(name) for name in ("a", "b", "c", "web")]
        for host in hosts:
            install(programs_of(version), env.dir / f"bin-{host.name}")
            with programs_in(env.dir / f"bin-{host.name}"):
                if host is web:
                    host.join(a.invite("--role", "client", "--group", "hosts"), "--mount-only")
                else:
                    host.init() if host is a else host.join(a.invite())
        with release(version):
            features_of_host(a).prepare()
            a.ctl("access", "grant", "hosts", "write", "shared")
            a.ctl("set", "shared/flag", "on")
            features_of_host(a).create("before", version, destroy=True)
            if is_since(version, WITH_JOBS):
                sample_backups.create(a, b, c)
            shown = features_of_host(a).describe()
        held = {host: open(host / f"shared/held-{host.name}", "w+b", buffering=0) for host in hosts}
        for file in held.values():
            fcntl.flock(file, fcntl.LOCK_EX)
        readers, writers = [flag_reader(host / "shared") for host in hosts], Writers(env, web / "shared")

        def nodes():
            return json.loads(a.ctl("status", "--json"))["nodes"]

        for host in (a, web, b, c):
            installed, before = env.dir / f"bin-{host.name}", (status_of(host, "session"), mounts_at(host.mount))
            install(TODAY, installed)
            with programs_in(installed):
                said = host.ctl("upgrade")
            equal("still need the upgrade" in said, host is not c and version != number_of_today(),
                  f"whether upgrade names other hosts in {said}")
            programs = {name: pid for name, pid in host.processes().items() if name in ("raftd", "raftfs")}
            equal(len(programs), 1 if host is web else 2, f"the number of programs on host {host.name}")
            for name, pid in programs.items():
                check(os.path.samefile(f"/proc/{pid}/exe", installed / name), f"host {host.name} runs the old {name}")
            equal((status_of(host, "session"), mounts_at(host.mount)), before, f"the session and the mounts of host {host.name}")
            equal((held[host].write(b"x"), try_flock(c / f"shared/held-{host.name}")), (1, "EAGAIN"), "a write under an old lock")
            writers.progress()
        wait_newest_protocol(nodes)
        writers.finish()
        equal([reader.finish() for reader in readers], [set()] * 4, "the errors of the readers")
        for file in held.values():
            file.close()
        equal(known_fields(features_of_host(b).describe(), shown), shown, "what the features show")
        equal(sorted(os.listdir(web.mount)), ["before", "shared"], "what the host with limited rights sees")
        equal(errno_of((web / "before/rights/db/password").read_text), "EACCES", "reading a closed file on that host")
        features_of_host(c).use("before", version)
        if is_since(version, WITH_JOBS):
            sample_backups.use(a, b, c)
        wait_for(lambda: len({(n["applied"], n["digest"]) for n in nodes()}) == 1, 15, "all nodes to have the same digest")
