"""A host of `raftctl sync` whose service can fail after a test, and stay down after a rollback."""

import os

from harness import wait_for
from synced import SyncedHost

RUNNING = "NRestarts=0"
STOPPED = "ActiveState=inactive RemainAfterExit=no TriggeredBy= ActiveExitTimestampMonotonic=5 ExecMainExitTimestampMonotonic=6"


class FragileHost(SyncedHost):
    """The health check fails while the file `dead` exists. A reload creates it if conf is "kill", and removes it if conf is "cure"."""

    def __init__(self, cluster, name, *options, env=None):
        super().__init__(cluster, name, "--name", name, "--one-at-a-time", *options, env=env)
        self.dead = self.home / "dead"
        self.args[self.args.index("--exec") + 1] += "; case $c in kill) touch dead;; cure) rm -f dead;; esac"
        self.args[self.args.index("--health") + 1] += "; test ! -e dead"

    def wait_rollback(self, tested, good):
        wait_for(lambda: self.steps()[-2:] == [f"health {tested}", f"exec {good}"], 20, f"{self.name} to roll back from '{tested}'")


class HostWithUnit(FragileHost):
    """The service also has a unit. A script replaces systemctl, and prints the properties that set_unit() chose."""

    def __init__(self, cluster, name):
        super().__init__(cluster, name, "--service", "web", env={"PATH": f"{cluster.directory / name}:{os.environ['PATH']}"})
        (self.home / "systemctl").write_text(f"#!/bin/sh\ncat {self.home}/unit\n")
        (self.home / "systemctl").chmod(0o755)
        self.set_unit(RUNNING)

    def set_unit(self, properties):
        (self.home / "unit.new").write_text(properties.replace(" ", "\n") + "\n")
        (self.home / "unit.new").rename(self.home / "unit")
