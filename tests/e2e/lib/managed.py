"""Clusters that `raftctl init --foreground` and `raftctl join --foreground` set up.

    with ManagedCluster(env.dir) as cluster:    # on 127.0.0.1 with free ports
        a, b, c = cluster.grow("a", "b", "c")   # init on the first host, join on the others
        web = cluster.host("web").join(a.invite(), "--mount-only")
        (a / "color").write_text("blue")        # in the mount of host a
        b.ctl("get", "color")
        copy = web.add_copy()                   # a further mount, with ro,read=available

ManagedCluster(env.dir, namespaces=["a", "b", "c"]) gives each host a network namespace (hosts.py) and the default port instead.
"""

import json
import os
import re
import signal
import subprocess
from pathlib import Path

from harness import SLOW, Proc, check, detach, equal, free_ports, is_mounted, need_fuse, program, run, sanitizer_reports, text_of, wait_for
from hosts import Hosts

JOIN_COMMAND = re.compile(r"^ *raftctl join (\S+) (\S+)(?: --mount-only)?\n", re.M)


class AddedMount:
    def __init__(self, name, path):
        self.name, self.path = name, path

    def __truediv__(self, name):
        return self.path / name


class ManagedHost:
    """One host. An *invitation* is the pair (ADDRESS, TOKEN)."""

    def __init__(self, directory, name, network):
        self.directory, self.name = directory, name
        self.data, self.mount, self.log = directory / f"data-{name}", directory / f"mnt-{name}", directory / f"{name}.log"
        self.toml, self.tls = self.data / "cluster.toml", self.data / "tls"
        self.inside = network.inside(name) if network else []
        self.address = f"{network.address(name)}:7001" if network else f"127.0.0.1:{free_ports(1)[0]}"
        self.proc, self.args, self.env, self.said_before = None, None, None, 0
        self.added = []

    def __truediv__(self, name):
        return self.mount / name

    # setting up

    def argv(self, *args):
        """The command line of init or join. Options in `args` replace those of this host."""
        listen = [] if self.inside or "--mount-only" in args else ["--listen", self.address]
        return [*self.inside, program("raftctl"), args[0], "--foreground", "--data-dir", self.data, "--mount", self.mount,
                "--name", self.name, *listen, *args[1:]]

    def launch(self, *args):
        """Start init or join, and do not wait. Without `args`, repeat the last command."""
        self.args = args or self.args
        self.said_before = len(self.proc.said()) if self.proc else 0
        self.proc = Proc(f"host {self.name}", self.argv(*self.args), self.log, self.env)
        return self

    def said(self):
        """What raftctl, the node and the mount have printed since the last launch()."""
        return self.proc.said()[self.said_before:]

    def wait_said(self, pattern, seconds=30):
        def found():
            running, match = self.proc.running(), re.search(pattern, self.said())
            check(match or running, f"host {self.name} has ended: {self.said()[-1500:]}")
            return match
        return wait_for(found, seconds, f"host {self.name} to print {pattern}")

    def wait_ready(self):
        if "--mount-only" in self.args:
            self.wait_said("ready: ")
        else:
            self.invitation = self.wait_said(JOIN_COMMAND).groups()
        return self

    def init(self, *options):
        return self.launch("init", *options).wait_ready()

    def join(self, invitation, *options):
        return self.launch("join", *invitation, *options).wait_ready()

    def add_copy(self):
        """Add a mount that answers without a majority. On a host without a node, its saved copy is below `data / "saved"`."""
        self.added.append(AddedMount(f"the copy of {self.name}", self.directory / f"mnt-copy-{self.name}"))
        self.ctl("mount", "add", self.added[-1].path, "-o", "ro,read=available")
        return self.added[-1]

    def mount_points(self):
        return [self.mount, *(mount.path for mount in self.added)]

    def saved_bytes(self):
        """The contents of all saved copies."""
        return b"".join(file.read_bytes() for file in (self.data / "saved").rglob("copy"))

    def fail(self, *args, code, data=None):
        """Run an init or join that must end with this exit code. Returns its output."""
        done = run(self.argv(*args), self.directory, 40, self.env, data=data)
        equal((done.returncode, done.stderr), (code, b""), f"exit code and stderr of {args}, which printed {text_of(done)}")
        return text_of(done)

    # running

    def start(self):
        """Repeat the command that has set up the host, and wait for the mounts."""
        self.launch().wait_said("is mounted at")
        if self.added:
            for path in self.mount_points():
                self.wait_said(f"is mounted at {re.escape(str(path))}")

    def start_without_majority(self):
        """Unlike start(), this does not wait for the 20 s after which a mount reports that it is ready."""
        self.launch()
        wait_for(lambda: all(map(is_mounted, self.mount_points())), 30, f"the mounts of host {self.name}")

    def stop(self):
        self.proc.terminate(30)
        check(not is_mounted(self.mount), f"{self.mount} is still mounted")

    def kill(self):
        """Kill raftctl, the node and the mount, as a power failure does."""
        os.killpg(self.proc.pid, signal.SIGKILL)
        self.proc.wait(5)
        wait_for(lambda: not self.processes(), 10, f"the processes of host {self.name} to end")
        for path in self.mount_points():
            for _ in range(2):  # a dead mount may be below
                detach(path)
            subprocess.run(["chattr", "-i", path], capture_output=True)  # set while raftfs cannot start

    def processes(self):
        """{name: pid} of the processes in the host's process group."""
        found = {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                name, rest = Path(f"/proc/{pid}/stat").read_text().split("(", 1)[1].rsplit(")", 1)
            except (OSError, IndexError):
                continue
            state, _, group, *more = rest.split()
            if int(group) == self.proc.pid and (state not in "ZX" or int(more[14]) > 1): # a zombie may still have threads
                found[name] = int(pid)
        return found

    # facts

    @property
    def id(self):
        return json.loads((self.data / "host.json").read_text())["id"]

    def ctl(self, *args, code=0, data=None):
        """Run raftctl on this host, and return its output. Its exit code must be `code`; None allows any."""
        done = run([*self.inside, program("raftctl"), "--data-dir", self.data, *args], self.directory, 40, self.env, data=data)
        check(code in (None, done.returncode), f"raftctl {args} on {self.name}: exit code {done.returncode}, wanted {code}: {text_of(done)}")
        return text_of(done)

    def invite(self, *options):
        return JOIN_COMMAND.search(self.ctl("token", "create", *options)).groups()

    def members(self):
        """{id: "voter" or "learner"}"""
        return {m["id"]: m["kind"] for m in json.loads(self.ctl("member", "list", "--json"))["members"]}


class ManagedCluster:
    def __init__(self, directory, namespaces=(), quick_end=False):
        """`quick_end`: kill the hosts at the end, because a leader whose followers have stopped needs seconds to stop.
        Builds with sanitizers always stop cleanly, so that leaks are found."""
        need_fuse()
        self.kills = quick_end and SLOW == 1
        self.directory, self.hosts = Path(directory), {}
        self.directory.mkdir(parents=True, exist_ok=True)
        self.network = Hosts(self.directory, namespaces) if namespaces else None

    def host(self, name):
        """The host with this name. At first nothing runs on it."""
        if name not in self.hosts:
            self.hosts[name] = ManagedHost(self.directory, name, self.network)
        return self.hosts[name]

    def grow(self, first, *others):
        """Run init on the first host. On each other host, run the command that the host before it has printed."""
        hosts = [self.host(first).init()]
        for name in others:
            hosts.append(self.host(name).join(hosts[-1].invitation))
        return hosts

    def __enter__(self):
        return self

    def __exit__(self, kind, value, tb):
        running = [host for host in self.hosts.values() if host.proc and host.proc.running()]
        while self.kills and kind is None and running:
            running.pop().kill()
        for host in running:
            host.proc.signal(signal.SIGTERM)
        for host in running:
            host.stop() if kind is None else host.proc.wait(30)
        if self.network:
            self.network.close()
        if kind is None:
            equal(sanitizer_reports(self.directory), [], "reports in the logs")
        return False
