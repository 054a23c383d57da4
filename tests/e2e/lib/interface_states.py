"""Takes a cluster through the states that monitors look for, and describes the values that each interface then shows, such as

    node 3 is silent: status: health of node 3 is 'down'

As in interfaces.py, add states and lines, but never change or remove one. tests/unit/test_released_values.c has the rarer states."""

import json
import os
import re

from harness import errno_of, free_ports, run, slow, wait_for
from hosts import HostCluster

MOUNTS = {"strict": "timeout=1", "available": "ro,timeout=1,read=available,patience=0.5,cache=off,saved={directory}/saved"}


class FailingCluster(HostCluster):
    """Three nodes and two mounts. Node 1 keeps running. No failed node returns, so no value depends on how long faults are remembered."""

    def __init__(self, directory):
        super().__init__(directory, start=False)
        self.metrics_port = free_ports(1)[0]
        text = self.toml.read_text().replace("min = 150, max = 300", "min = 1000, max = 2000")
        self.toml.write_text(text.replace(f"port = {self.ports[1]}\n", f"port = {self.ports[1]}\nmetrics_port = {self.metrics_port}\n"))
        self.start()
        self.wait_ready(30)
        for name, options in MOUNTS.items():
            self.mount(name, options.format(directory=directory))

    def states(self):
        """Causes one state after the other. Yields its name, and a function that returns the lines that are true at the moment."""
        def seen_by(*views):
            return lambda: [line for view in views for line in view()]
        yield "all nodes work", seen_by(self.mount_files, self.health, self.roles, self.routes, self.doctor)
        self.hosts.cut(3, 1, 2)
        yield "node 3 reaches no other node", seen_by(self.health, self.routes, self.doctor)
        self.hosts.isolate(3)
        yield "node 3 is silent", seen_by(self.health, self.roles, self.routes)
        self.hosts.isolate(2)
        yield "nodes 2 and 3 are silent", seen_by(self.mount_files, self.health, self.routes)
        self.kill(2, 3)
        self.hosts.heal()
        self.mounts.pop("strict").kill()
        yield "nodes 2 and 3 and a mount are killed", seen_by(self.health, self.routes, self.doctor)

    def ask(self, *command):
        done = self.ctl(*command, "--json", "--timeout", slow(0.5), code=None)
        return done.returncode, json.loads(done.stdout or "{}")

    def health(self):
        code, status = self.ask("status")
        yield f"status: exit code {code}"
        yield from (f"status: {name} is {status.get(name, 'absent')}" for name in ("survives_failures", "partial_view"))
        for node in status.get("nodes", []):
            yield from (f"status: {name} of node {node['id']} is {node.get(name)!r}" for name in ("health", "reachable"))
        for mount in status.get("mounts", []):
            yield from (f"status: {name} of {os.path.basename(mount['mount_point'])} is {mount[name]!r}"
                        for name in ("state", "fallback") if name in mount)

    def roles(self):
        """Sorted, because any node may lead."""
        yield f"member list: {sorted((member['kind'], member['role']) for member in self.ask('member', 'list')[1].get('members', []))}"
        members = (self.mounts["strict"] / ".raft/members").read_text().splitlines()
        yield f".raft/members: {sorted(line.split(maxsplit=2)[2] for line in members)}"

    def doctor(self):
        """Records only the quorum check, because the results of most other checks depend on the machine."""
        for finding in self.ask("doctor")[1].get("findings", []):
            if finding["check"] == "quorum":
                yield f"doctor: quorum is {finding['result']!r}"

    def routes(self):
        def get(path):
            curl = ["curl", "-s", "--noproxy", "*", "-w", "%{stderr}%{http_code}", f"http://127.0.0.1:{self.metrics_port}{path}"]
            return run([*self.inside(1), *curl], self.directory)
        yield from (f"route {path}: {get(path).stderr.decode()}" for path in ("/health", "/ready"))
        # A node surveys the others only while its page is in use.
        overview = wait_for(lambda: json.loads(get("/api/status").stdout).get("overview"), 20, "the survey of node 1", every=0.2)
        yield f"route /api/status: level is {overview.get('level')!r}"
        yield from (f"route /api/status: health of node {node['id']} is {node['health']!r}" for node in overview.get("nodes", []))
        for line in get("/metrics").stdout.decode().splitlines():
            if re.match(r"raftfs_(mounts|has_leader|takes_writes|survives_failures|partial_view)\b", line):
                yield f"metric {line}"

    def mount_files(self):
        for mount in self.mounts.values():
            errno_of(os.listdir, mount.path)  # makes the mount get a lease, or detect the outage
            status = (mount / ".raft/status").read_text()
            for line in re.findall(r"(?m)^(?:(?:reads|reads_without_quorum|lease): .*|stale: since|leader: none)", status):
                yield f".raft/status of {mount.path.name}: {line}"
