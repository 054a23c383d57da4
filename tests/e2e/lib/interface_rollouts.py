"""Takes hosts with `raftctl sync` through the states of a rollout, and describes what a script then sees, such as

    a tests a version: rollout: result of b is 'waiting'

As in interfaces.py, add states and lines, but never change or remove one."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from clusters import with_history
from harness import wait_for
from interfaces import fields_of
from metrics import get, observed_cluster
from sync_services import RUNNING, STOPPED, HostWithUnit
from synced import SyncedHost, deploy, results_of, rollout_of


class Rollouts(ExitStack):
    """One node, and the hosts a, b and c, which test each version one host at a time."""

    def __init__(self, env):
        super().__init__()
        self.cluster, self.metrics_ports = observed_cluster(env, 1)
        with_history(self.enter_context(self.cluster))
        self.hosts = [self.enter_context(SyncedHost(self.cluster, name, "--name", name, "--one-at-a-time")) for name in "abc"]

    def wait_results(self, **wanted):
        wait_for(lambda: results_of(self.cluster) == wanted, 30, f"the results {wanted}", every=0.1)

    def states(self):
        """Causes one state after the other. Yields its name, and a function that returns the lines that are true at the moment."""
        a, b, c = self.hosts
        deploy(self.cluster, {"conf": "hang-check"})
        for host in (a, b):
            (host.home / "go").touch()
            host.start()
        yield "all hosts have the version", self.observe
        (c.home / "fail").touch()
        c.start()
        yield "the version fails on a new host", self.observe
        for host in (b, c):
            host.stop()
        for file in (a.home / "go", b.home / "go", c.home / "fail"):
            file.unlink()
        deploy(self.cluster, {"conf": "hang-health"})
        a.wait_step("health hang-health")
        b.start()
        yield "a tests a version", self.observe
        (a.home / "go").touch()
        b.wait_step("health hang-health")
        (a.home / "go").unlink()  # makes host a wait in the check of the previous version
        (b.home / "fail").touch()
        yield "the version passes on a and fails on b", self.observe
        (a.home / "go").touch()
        yield "a has rolled back", self.observe
        self.cluster.ctl("delete", "--recursive", "app")
        yield "the directory is removed", self.observe
        for host in (a, b):
            host.stop()
        deploy(self.cluster, {"conf": "good"})
        yield "all hosts are stopped", self.observe

    def states_of_services(self):
        """Like states(), for the results that describe a service. Uses two other hosts."""
        d, e = hosts = [self.enter_context(HostWithUnit(self.cluster, name)) for name in "de"]
        deploy(self.cluster, {"conf": "first"})
        for host in hosts:
            host.start()
        self.wait_results(d="ok", e="ok")
        d.dead.touch()
        e.set_unit(STOPPED)
        yield "the service fails on d, and is stopped on e", self.observe_with_slots
        d.dead.unlink()
        e.set_unit(RUNNING)
        self.wait_results(d="ok", e="ok")
        e.stop()
        deploy(self.cluster, {"conf": "kill"})
        self.wait_results(d="failed", e="down")
        deploy(self.cluster, {"conf": "second"})
        d.wait_rollback("second", "first")
        e.start()
        yield "an earlier version has broken d", self.observe_with_slots

    def observe_with_slots(self):
        yield from self.observe()
        yield f"rollout: waits_for is {rollout_of(self.cluster)['waits_for']!r}"

    def observe(self):
        done = self.cluster.ctl("rollout", "--json", code=None)
        shown = json.loads(done.stdout)
        yield f"rollout: exit code {done.returncode}"
        yield from (f"rollout: {field}" for field in fields_of(shown))
        for host in (host for directory in shown["directories"] for host in directory["hosts"]):
            yield from (f"rollout: {name} of {host['name'].split(':')[-1]} is {host[name]!r}" for name in ("result", "up", "at_a_time"))
        yield from (f"metric {line}" for line in get(self.metrics_ports[1], "/metrics")[2].splitlines() if line.startswith("raftfs_sync_"))

    def command_results(self):
        """The exit codes and the JSON of the commands that act on a rollout."""
        def lines(name, done):
            yield f"exit {name}: {done.returncode}"
            if done.stdout.startswith(b"{"):
                yield from (f"json {name}: {field}" for field in fields_of(json.loads(done.stdout)))

        def deploy_and_wait(conf):
            return deploy(self.cluster, {"conf": conf}, "--wait", "--json", code=None)

        def commands(state, *rows):
            for row in rows:
                yield from lines(f"{row}, {state}", self.cluster.ctl(*row.split(), "--json", code=None))
            findings = json.loads(self.cluster.ctl("doctor", "--json", code=None).stdout)["findings"]
            yield from (f"doctor, {state}: sync is {finding['result']!r}" for finding in findings if finding["check"] == "sync")
        a, once = self.hosts[0], SyncedHost(self.cluster, "once")
        yield from lines("deploy --wait, without hosts", deploy_and_wait("first"))
        for conf in ("bad-check", "first"):
            deploy(self.cluster, {"conf": conf})
            yield from lines(f"sync --once, of {conf}", once.once(code=None))
        a.start()
        self.wait_results(a="ok")
        for conf in ("bad-health", "good"):
            yield from lines(f"deploy --wait, of {conf}", deploy_and_wait(conf))
        yield from commands("after a good version", "rollout wait app")
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(deploy_and_wait, "hang-check")
            a.wait_step("check hang-check")
            deploy(self.cluster, {"conf": "bad-exec"})
            yield from lines("deploy --wait, before another deployment", waiting.result())
        (a.home / "go").touch()
        yield from commands("after a bad version", "rollout wait app")
        a.stop()
        yield from commands("without hosts", "rollout retry app", "rollout urgent app", "rollout forget app absent")
