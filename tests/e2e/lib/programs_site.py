"""The place where the tests of `make test-programs` run: the three nodes that docs/guide/etcd.md assumes, and the examples of that page.

The test's process moves into a network namespace that has only the loopback device, so no program can reach another machine.
ETCD_PROGRAMS names the directory whose bin/ has the programs.
"""

import contextlib
import http.client
import json
import os
import re
import shlex
import textwrap
import threading
from pathlib import Path

from etcdctl import Etcdctl
from harness import LIBC, TREE, Proc, check, equal, program, run, slow, text_of, wait_for
from hosts import command
from managed import ManagedCluster

PROGRAMS = Path(os.environ.get("ETCD_PROGRAMS") or TREE / "build/etcd-programs") / "bin"
CLONE_NEWNET = 0x40000000
ETCD = "10.0.0.9:2379"
NETWORK_ERRORS = (OSError, http.client.HTTPException)


def request(connection, method, path, body=None, headers=None):
    """Send one request, and close the connection. Returns (status, body); the status is 0 if the server does not answer."""
    with contextlib.closing(connection):
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers or {})
            answer = connection.getresponse()
            data = answer.read()
        except NETWORK_ERRORS as error:
            return 0, str(error)
    return answer.status, json.loads(data) if data and "json" in answer.getheader("Content-Type", "") else data.decode()


def http_to(port):
    return http.client.HTTPConnection("127.0.0.1", port, timeout=slow(60))


class Site:
    def __init__(self, directory, hosts):
        self.dir, self.hosts, self.procs = directory, hosts, []
        self.host = hosts[0]

    def __truediv__(self, name):
        return self.host / name

    def examples(self, heading):
        """The code blocks of a section of docs/guide/etcd.md, with the paths of this test."""
        section = (TREE / "docs/guide/etcd.md").read_text().split(f"## {heading}\n")[1].split("\n##")[0]
        section = section.replace("/etc/", f"{self.dir}/etc/").replace("/mnt/raft", str(self.host.mount))
        return [textwrap.dedent(block) for block in re.findall(r"(?m)(?<=\n\n)(?:^    .*\n)+", "\n" + section)]

    def admit(self, heading):
        """Run the raftctl commands with which the section begins. Returns the program's settings, which follow them."""
        commands, settings, *_ = self.examples(heading)
        for line in commands.splitlines():
            self.host.ctl(*shlex.split(line)[1:])
        self.etcdctl(Path(re.search(r"--out (\S+)", commands)[1])).fails("permission denied", "get", "/other/key")
        return settings

    def shell(self, script, code=0):
        """Run a script in which raftctl uses `host`. Returns its standard output."""
        raftctl = f'raftctl() {{ {program("raftctl")} --data-dir {self.host.data} "$@"; }}\n'
        done = run(["sh", "-ec", raftctl + script], self.dir, 300, {"PATH": f"{TREE}/contrib:{os.environ['PATH']}"})
        equal(done.returncode, code, f"the exit code of {script}, which printed {text_of(done)}")
        return done.stdout.decode()

    def start(self, *argv):
        name = f"{Path(argv[0]).name}-{len(self.procs)}"
        self.procs.append(Proc(name, argv, self.dir / f"{name}.log", {"HOME": str(self.dir)}, self.dir))
        return self.procs[-1]

    def etcdctl(self, tls=None):
        return Etcdctl(self.dir, f"https://{self.host.address.replace('7001', '2379')}", tls or self.host.tls)

    def start_etcd(self):
        """Start a real etcd that requires TLS. Its client's files are those that the page names."""
        tls = self.dir / "etc/etcd"
        tls.mkdir(parents=True)
        new = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
        self.shell(f"cd {tls}; {new} -subj /CN=ca -keyout ca.key -out ca.pem; {new} -subj /CN=etcd -keyout client.key -out client.pem "
                   "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:10.0.0.9 -addext basicConstraints=CA:FALSE")
        etcd = self.start("etcd", "--data-dir", "data-etcd", "--listen-client-urls", f"https://{ETCD}", "--advertise-client-urls",
                          f"https://{ETCD}", "--client-cert-auth", "--trusted-ca-file", tls / "ca.pem", "--cert-file", tls / "client.pem",
                          "--key-file", tls / "client.key")
        wait_until(etcd, lambda: "serving client" in etcd.said(), "etcd to start")

    def on_etcd(self, settings):
        """A program's settings with the address and the certificate of the real etcd instead of those of raftfs."""
        settings = re.sub(r"10\.0\.0\.[123]:2379", ETCD, settings)
        return re.sub(r"/etc/[^/]+/raftfs/", "/etc/etcd/", settings).replace("etcd/host.", "etcd/client.")

    @contextlib.contextmanager
    def leader_killed(self, victim):
        """Make this host the leader, kill it, and start it again afterwards. `host` is another one from now on."""
        self.host = next(host for host in self.hosts if host is not victim)

        def leads():
            self.host.ctl("transfer", victim.id, code=None)
            return self.host.ctl("leader", code=None).startswith(f"{victim.id} ")
        wait_for(leads, 30, f"node {victim.id} to become the leader")
        victim.kill()
        yield
        victim.start()

    def write_while_leaders_die(self, write):
        return self.write_during(self.leader_killed, write)

    def write_during(self, outage, write):
        """Call write(0), write(1) and so on without a pause, while each host goes through the context `outage(host)`. So each
        connection of the program breaks, whichever node it uses. Returns the number of calls."""
        done, errors, stop = [], [], threading.Event()

        def keep_writing():
            try:
                while not stop.is_set():
                    done.append(write(len(done)))
            except Exception as error:
                errors.append(error)

        def wait_for_writes():
            goal = len(done) + 20
            wait_for(lambda: errors or len(done) >= goal, 90, "further writes")
            equal(errors, [], "the errors of the writer")
        writer = threading.Thread(target=keep_writing, daemon=True)
        writer.start()
        for victim in self.hosts:
            wait_for_writes()
            with outage(victim):
                wait_for_writes()
        stop.set()
        writer.join()
        equal(errors, [], "the errors of the writer")
        return len(done)

    def check_private(self, path):
        """The user nobody finds the mount, but cannot read the file."""
        check(path.is_file(), f"{path} is missing")
        done = run(["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
                    "sh", "-c", f"ls {self.host.mount} && echo found && cat {path}"], self.dir, env={"LC_ALL": "C"})
        check(b"found" in done.stdout and b"Permission denied" in done.stderr, f"another user who reads {path} gets: {text_of(done)}")

    def check_author(self, path, name):
        log = self.host.ctl("log", path)
        check(name in log.replace(path, "").split(), f"raftctl log {path} does not name {name}: {log}")


def wait_until(proc, condition, what, seconds=60):
    """Like wait_for(), but fails at once if the program ends."""
    def holds():
        check(proc.running(), f"{proc.name} has ended while the test waited for {what}")
        return condition()
    return wait_for(holds, seconds, what, every=0.2)


@contextlib.contextmanager
def new_site(env):
    check(LIBC.unshare(CLONE_NEWNET) == 0, "cannot create a network namespace: this test needs root")
    command(["ip", "-batch", "-"], "link set lo up\n" + "".join(f"addr add 10.0.0.{n}/32 dev lo\n" for n in (1, 2, 3, 5, 9)))
    for directory in env.dir, env.dir.parent:
        directory.chmod(directory.stat().st_mode | 0o055)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        for n, name in enumerate("abc", 1):
            cluster.host(name).address = f"10.0.0.{n}:7001"
        site = Site(env.dir, cluster.grow(*"abc"))
        wait_for(lambda: list(site.host.members().values()) == ["voter"] * 3, 30, "three voters")
        site.host.ctl("access", "revoke", "everyone", "/")
        try:
            yield site
            equal([proc.name for proc in site.procs if "permission denied" in proc.said()], [], "the programs that lacked a right")
        finally:
            for proc in site.procs:
                proc.kill()
