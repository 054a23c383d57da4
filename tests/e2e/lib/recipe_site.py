"""Hosts for the tests of examples/recipes/. Each boots real systemd, and is set up by `raftctl init` or `join`.

    with booted_site(env, nodes=["n1", "n2", "n3"], clients={"web1": "web"}) as site:  # web1 only mounts, in the group web
        n1, web1 = site["n1"], site["web1"]
        n1.must("raftctl set color blue")                    # runs bash -e as root, and returns the output
        web1.eventually("grep blue /mnt/raft/color")
        site.each(lambda host: host.must("cd /recipes/NAME; cp *.service /etc/systemd/system"), site.nodes)  # in parallel
        job = web1.start("curl http://n1/")                  # a harness.Proc
        n1.power_off(); n1.boot(); n1.freeze(); n1.thaw(); n1.cut_off(); n1.reconnect()

A host is a container with this machine's /usr, read-only. Its /etc, /var and /usr/local are its own, and survive a reboot.
raftfs is installed in /usr/local, and examples/recipes/ is at /recipes. nginx and HAProxy have Debian's settings, and are not enabled.
The hosts know each other by name, and have no route to anywhere else. This needs root and the package systemd-container.
"""

import os
import re
import shutil
import signal
import subprocess
import textwrap
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import harness
from harness import Failure, Proc, Skipped, check, slow, wait_for
from hosts import Hosts, command

RECIPES = harness.TREE / "examples/recipes"
CGROUPS = [Path(top) for top in ("/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified")
           if os.path.exists(f"{top}/cgroup.procs")]
COPIED = ["alternatives", "default/haproxy", "default/nginx", "group", "haproxy", "ld.so.cache", "login.defs", "mime.types", "nginx",
          "nsswitch.conf", "pam.d", "passwd", "protocols", "security", "services", "ssl/openssl.cnf"]
FOLDERS = ["etc/default", "etc/ssl", "etc/systemd/system", "home", "mnt", "opt", "recipes", "root", "srv", "usr", "var/lib/haproxy/dev",
           "var/lib/nginx", "var/log/journal", "var/log/nginx", "var/www/html"]
MASKED = ["systemd-firstboot.service", "ldconfig.service", "systemd-journal-catalog-update.service", "systemd-sysctl.service",
          "systemd-binfmt.service", "systemd-logind.service", "getty.target", "apt-daily.timer", "systemd-tmpfiles-clean.timer"]
ENVIRONMENT = ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "LANG=C.UTF-8"]


def blocks_in(title, page=None):
    """The examples in a section of the text `page`, by default of examples/recipes/README.md. The hosts have their packages already."""
    section = (page or (harness.TREE / "examples/recipes/README.md").read_text()).split(f"## {title}\n")[1].split("\n## ")[0]
    return [re.sub(r"apt-get .*\n", "", textwrap.dedent(block)) for block in re.findall(r"(?m)(?:^    .*\n)+", section)]


class Host:
    """`address` is its IP address. `root` is its disk as the test sees it, without /mnt/raft, /run, /tmp and /usr."""

    def __init__(self, site, name):
        self.site, self.name, self.address = site, name, site.network.address(name)
        self.root, self.init, self.proc = site.dir / f"data-{name}", None, None
        self.groups = [top / f"raftfs-e2e-{os.getpid()}-{name}" for top in CGROUPS]

    def install(self, usr_local):
        for name in FOLDERS:
            (self.root / name).mkdir(parents=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        for name in MASKED:
            (self.root / "etc/systemd/system" / name).symlink_to("/dev/null")
        command(["cp", "-a", "--parents", *(f"/etc/{name}" for name in COPIED if os.path.exists(f"/etc/{name}")), self.root], "")
        command(["cp", "-al", usr_local, self.root / "usr-local"], "")
        known = "".join(f"{host.address} {host.name}\n" for host in self.site.hosts)
        files = {"hostname": self.name, "machine-id": os.urandom(16).hex(), "hosts": f"{known}127.0.0.1 localhost",
                 "os-release": "ID=debian"}
        for name, text in files.items():
            (self.root / "etc" / name).write_text(text + "\n")

    def in_cgroup(self, name):
        """The command prefix that moves a program into a control group of this host."""
        script = "".join(f"mkdir -p {group}/{name}; echo 0 >{group}/{name}/cgroup.procs; " for group in self.groups)
        return ["sh", "-ec", script + 'exec "$@"', "-"]

    def boot(self, connected=True):
        """Returns when all enabled units have started or failed."""
        self.plug(connected)
        nspawn = ["systemd-nspawn", "-qbD", self.root, "-M", self.name, "--register=no", "--keep-unit", "--link-journal=no",
                  "--capability=CAP_NET_ADMIN",  # for the firewall of its own network namespace
                  "--resolv-conf=off", "--timezone=off", "--console=read-only", "--bind=/dev/fuse", "--bind-ro=/usr",
                  f"--bind={self.root}/usr-local:/usr/local", f"--bind-ro={RECIPES}:/recipes", "systemd.unit=multi-user.target",
                  "systemd.show_status=no"]
        own_run = ["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs tmpfs /run; exec "$@"', "-"]
        proc = self.proc = Proc(self.name, [*self.in_cgroup("machine"), *self.site.network.inside(self.name), *own_run, *nspawn],
                                self.site.dir / f"console-{self.name}.log", {"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"})

        def find_init():
            check(proc.running(), f"systemd-nspawn has ended: {proc.said()}")
            children = Path(f"/proc/{proc.pid}/task/{proc.pid}/children").read_text().split()
            return next((int(pid) for pid in children if os.path.exists(f"/proc/{pid}/root/run/systemd/private")
                         and not os.path.samefile(f"/proc/{pid}/root", "/")), None)
        self.init = wait_for(find_init, 60, f"systemd on {self.name}", every=0.05)
        self.eventually("systemctl -q is-active multi-user.target", 60)

    def shell(self, script, *prefix):
        check(self.init is not None, f"{self.name} is off")
        return [*self.in_cgroup("scripts"), "nsenter", "-t", str(self.init), "-m", "-u", "-i", "-n", "-p", "-r", "-w",
                "env", "-i", *ENVIRONMENT, *prefix, "bash", "-ec", script]

    def run(self, script, seconds=30):
        """Returns a subprocess.CompletedProcess. On a frozen host, the call waits until the host is thawed."""
        return subprocess.run(self.shell(script, "timeout", "-s", "KILL", str(slow(seconds))), stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, errors="replace")

    def must(self, script, seconds=30):
        done = self.run(script, seconds)
        check(done.returncode == 0, f"{self.name}: '{script}' has ended with {done.returncode} (-9: no answer): {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def eventually(self, script, seconds=30):
        try:
            wait_for(lambda: self.run(script).returncode == 0, seconds, f"'{script}'", every=0.2)
        except Failure:
            self.must(script)  # fails with the script's output

    def start(self, script):
        """Run a script in the background. It ends with the host. Signals to the Proc do not reach the script."""
        return Proc(f"'{script}' on {self.name}", self.shell(script), self.site.dir / f"script-{self.name}-{os.urandom(3).hex()}.log")

    def plug(self, connected):
        port = f"port{self.site.network.names.index(self.name)}"
        self.site.network.ip("bridge", f"link set {port} {'master br0' if connected else 'nomaster'}")

    def cut_off(self):
        """Drop all packets from and to this host."""
        self.plug(False)

    def reconnect(self):
        self.plug(True)

    def set_frozen(self, value):
        group = next(group for group in self.groups if (group / "cgroup.freeze").exists())
        (group / "cgroup.freeze").write_text(value)

    def freeze(self):
        """Stop all processes. The kernel still accepts connections."""
        self.set_frozen("1")

    def thaw(self):
        self.set_frozen("0")

    def power_off(self):
        """Kill all processes. The other hosts get no packet about it. Unlike in a real power cut, unsynced files survive."""
        if self.proc is None:
            return
        self.cut_off()
        self.freeze()
        # Killing init is not enough: it may be waiting for the mount.
        for procs in (path for group in self.groups for path in group.glob("machine/payload/**/cgroup.procs")):
            for pid in procs.read_text().split():
                with suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
        self.thaw()
        if self.init is None:
            self.proc.signal(signal.SIGKILL)
        self.proc.wait(30)
        self.init = self.proc = None
        wait_for(self.remove_cgroups, 10, f"the last processes of {self.name}")

    def remove_cgroups(self):
        for group in self.groups:
            for folder, _, _ in os.walk(group, topdown=False):
                with suppress(OSError):
                    os.rmdir(folder)
        return not any(group.exists() for group in self.groups)

    def journal(self, *options):
        """The output of journalctl for all boots. This also works while the host is off."""
        return subprocess.run(["journalctl", "-D", self.root / "var/log/journal", "-o", "short-precise", *options],
                              capture_output=True, text=True, errors="replace").stdout

    def close(self):
        self.power_off()
        subprocess.run(["chattr", "-f", "-i", self.root / "mnt/raft"])  # init and join make the mount point immutable


class Site:
    """`hosts`, `nodes` and `clients` are lists of Host. `network` is a hosts.Hosts, which can cut single links."""

    def __init__(self, directory, nodes, clients, others):
        self.dir, self.network = directory, Hosts(directory, [*nodes, *clients, *others])
        self.hosts = [Host(self, name) for name in self.network.names]
        self.nodes, self.clients = [self[name] for name in nodes], [self[name] for name in clients]

    def __getitem__(self, name):
        return next(host for host in self.hosts if host.name == name)

    def each(self, function, hosts=None):
        """Call function(host) for these hosts, or for all, in parallel. Returns the results."""
        with ThreadPoolExecutor(len(self.hosts)) as pool:
            return list(pool.map(function, self.hosts if hosts is None else hosts))

    def install(self):
        staged = self.dir / "data-installed"
        command(["env", "-u", "MAKEFLAGS", "make", "-sC", harness.TREE, "install-files", f"BIN={harness.BIN}", f"DESTDIR={staged}",
                 "PREFIX=/usr/local", "HELPERDIR=/usr/local/sbin", "UNITDIR=/usr/local/lib/systemd/system",
                 "USERSDIR=/usr/local/lib/sysusers.d", "TMPDIR_D=/usr/local/lib/tmpfiles.d"], "")
        self.each(lambda host: host.install(staged / "usr/local"))

    def join(self, host, token_options=""):
        printed = self.nodes[0].must(f"raftctl token create {token_options}")
        host.must(re.findall(r"raftctl join .*", printed)[0] + " --timeout 60", 90)


@contextmanager
def booted_site(env, nodes=("n1",), clients=None, others=()):
    """`clients` maps the name of each host that only mounts to its group, or to None. `others` are booted, but do not join.
    After a failure, the journals are among the test's logs."""
    if os.geteuid() != 0 or not shutil.which("systemd-nspawn"):
        raise Skipped("it needs root and systemd-nspawn")
    groups = clients or {}
    site = Site(env.dir, nodes, groups, others)
    with ExitStack() as cleanup:
        cleanup.callback(site.network.close)
        cleanup.callback(site.each, Host.close)
        try:
            site.install()
            site.each(Host.boot)
            site.nodes[0].must("raftctl init --timeout 60", 90)
            for host in site.nodes[1:]:
                site.join(host)
            site.each(lambda host: site.join(host, f"--group {groups[host.name]}" if groups[host.name] else "--role client"), site.clients)
            yield site
        except BaseException:
            for host in site.hosts:
                (env.dir / f"journal-{host.name}.log").write_text(host.journal())
            raise
