"""Starts and stops the real processes that the end-to-end tests use: clusters of raftd and mounts of raftfs.

Tests do not sleep for a fixed time: wait_for() polls a condition until a deadline. Each process runs in its own
session and writes to a log in the test's directory. When a test fails, the runner (run.py) prints the last lines of
each log. After each test it kills the processes that are still running.

Environment:
  RAFTFS_BIN  folder of the programs (default bin/ of the tree)
  E2E_SLOW    every deadline is multiplied by this number (default 1, or 3 if MODE names a build with sanitizers)
  E2E_FULL    1: run the heavy tests in full size
  E2E_KEEP    1: keep the directories of failed tests, in TMPDIR
  E2E_DISK    memory: the tests' files are on an ext4 in memory, as in `make test`; otherwise in TMPDIR
  E2E_TLS     1: every cluster uses TLS
"""

import ctypes
import errno
import json
import mmap
import os
import random
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

TREE = Path(__file__).resolve().parents[3]
BIN = Path(os.environ.get("RAFTFS_BIN") or TREE / "bin").resolve()
SLOW = float(os.environ.get("E2E_SLOW") or (1 if os.environ.get("MODE", "release") in ("release", "debug") else 3))
FULL = os.environ.get("E2E_FULL") == "1"
TLS = os.environ.get("E2E_TLS") == "1"

SANITIZER = re.compile(r"AddressSanitizer|LeakSanitizer|ThreadSanitizer|runtime error:|Assertion|check failed")
LIBC = ctypes.CDLL(None, use_errno=True)
KERNEL = tuple(int(n) for n in re.findall(r"\d+", os.uname().release)[:2])
# Before Linux 6.6, only files with certain names, such as *-shm, can be mapped shared. A private mapping that is only read behaves alike.
READ_MAPPING = {"prot": mmap.PROT_READ, "flags": mmap.MAP_SHARED if KERNEL >= (6, 6) else mmap.MAP_PRIVATE}


class Failure(AssertionError):
    """A test failed; the message says in one sentence what was wrong."""


class Skipped(Exception):
    """A test cannot run on this machine; the message says why."""


def check(condition, sentence):
    if not condition:
        raise Failure(sentence)


def equal(got, wanted, what):
    if got == wanted:
        return
    if isinstance(got, dict) and isinstance(wanted, dict): # print only the keys that differ
        keys = [k for k in {**got, **wanted} if k not in got or k not in wanted or got[k] != wanted[k]]
        got, wanted = ({k: d[k] for k in keys[:5] if k in d} for d in (got, wanted))
        what += f" ({len(keys)} keys differ)"
    raise Failure(f"{what}: got {shortened(got)}, wanted {shortened(wanted)}")


def shortened(value, most=1500):
    text = repr(value)
    return text if len(text) <= most else f"{text[:most]}… ({len(text)} characters)"


def slow(seconds):
    """`seconds`, multiplied by E2E_SLOW."""
    return seconds * SLOW


def wait_for(condition, seconds, what, every=0.01):
    """Call condition() until its result is true, and return that result. Raises Failure after slow(seconds); `what` says
    what the test was waiting for."""
    end = time.monotonic() + slow(seconds)
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise Failure(f"timed out after {slow(seconds):.1f} s of waiting for {what}")
        time.sleep(every)


def limit(seconds):
    """Decorator: sets a test's time limit to slow(seconds). Without it, the limit is slow(30)."""
    def mark(function):
        function.limit = seconds
        return function
    return mark


def alone(function):
    """Decorator for a test of something that needs a free processor. It runs after the others, and beside none."""
    function.runs_alone = True
    return function


def errno_of(call, *args):
    """The name of the errno that call(*args) fails with, or "ok"."""
    try:
        call(*args)
    except OSError as e:
        return errno.errorcode.get(e.errno, str(e.errno))
    return "ok"


LEAKS = Path(__file__).resolve().with_name("leaks.supp") # of libraries


def sanitizer_env(directory, extra=None):
    """The environment for a program under test. Sanitizers write their reports into `directory`, and a program that leaks
    memory exits with an error."""
    env = dict(os.environ)
    for name in ("RAFTFS_CLUSTER", "JOURNAL_STREAM"):
        env.pop(name, None)
    env["PAGER"] = ""
    report = f"log_path={directory}/sanitizer" if directory else "log_path=stderr"
    # AddressSanitizer keeps freed memory in a quarantine, by default 256 MiB. Tests that measure memory would see a leak.
    env["ASAN_OPTIONS"] = ":".join(filter(None, [env.get("ASAN_OPTIONS"), "detect_leaks=1", "exitcode=99", "quarantine_size_mb=16", report]))
    env["LSAN_OPTIONS"] = f"suppressions={LEAKS}:print_suppressions=0"
    env["UBSAN_OPTIONS"] = ":".join(filter(None, [env.get("UBSAN_OPTIONS"), "print_stacktrace=1", "halt_on_error=1", report]))
    env.update(extra or {})
    return env


def reports_on_stderr():
    """The `env` for a program whose user may not write to the test's directory. A sanitizer ends a program if it cannot
    create its report, and AddressSanitizer writes a warning about swapcontext(3) in every node."""
    return {name: value for name, value in sanitizer_env(None).items() if name in ("ASAN_OPTIONS", "UBSAN_OPTIONS")}


def logs_of(directory):
    """Logs and sanitizer reports below `directory`. Skips data directories, and mounts, because a mount may hang."""
    for folder, dirs, files in os.walk(directory):
        dirs[:] = sorted(d for d in dirs if not d.startswith(("mnt", "data")))
        for name in sorted(files):
            if name.endswith(".log") or name.startswith("sanitizer"):
                yield Path(folder) / name


def sanitizer_reports(directory):
    """All lines in the logs and reports below `directory` that a sanitizer or a failed assertion wrote."""
    found = []
    for path in logs_of(directory):
        for line in path.read_text(errors="replace").splitlines():
            if SANITIZER.search(line):
                found.append(f"{path.name}: {line}")
    return found


def program(name):
    path = BIN / name
    check(path.exists(), f"{path} is missing: run make first, or set RAFTFS_BIN")
    return str(path)


def run(argv, directory, seconds=20, env=None, cwd=None, data=None):
    """Run a program, wait until it ends, and return the CompletedProcess; its output is bytes. Raises Failure if the
    program still runs after slow(seconds). `data` becomes its standard input."""
    try:
        return subprocess.run([str(a) if not isinstance(a, bytes) else a for a in argv], input=data,
                              stdin=None if data is not None else subprocess.DEVNULL, capture_output=True,
                              timeout=slow(seconds), cwd=cwd, env=sanitizer_env(directory, env))
    except subprocess.TimeoutExpired as e:
        printed = ((e.stdout or b"") + (e.stderr or b"")).decode(errors="replace")[-2000:]
        raise Failure(f"{' '.join(map(str, argv))} did not end within {slow(seconds):.0f} s; it printed: {printed}")


def text_of(done):
    """The standard output and standard error of a program that has ended."""
    return (done.stdout + done.stderr).decode(errors="replace")


_port_claims = []


def free_ports(count):
    """Unused ports, outside the range from which the kernel takes the ports of outgoing connections. Inside that range,
    a connection to a stopped node could get that node's port as its own source port, and so connect to itself.

    Until this process ends, no other test gets these ports, even while nothing listens there: a socket with an abstract name
    claims each. `raftctl init` also uses a node's port plus 100 and plus 10000, so those are never returned."""
    ports = []
    while len(ports) < count:
        port = random.SystemRandom().randrange(10000, 20000, 200) + random.SystemRandom().randrange(100)
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0raftfs-e2e-port-{port}")
            for distance in (0, 100, 10000):
                with socket.socket() as s:
                    s.bind(("127.0.0.1", port + distance))
        except OSError as error:
            claim.close()
            if error.errno != errno.EADDRINUSE:
                raise
            continue
        _port_claims.append(claim)
        ports.append(port)
    return ports


class Proc:
    """A process that the test started. It runs in its own session, and its output goes to a log."""

    def __init__(self, name, argv, log, env=None, cwd=None):
        self.name, self.log = name, Path(log)
        with open(self.log, "ab") as out:
            self.popen = subprocess.Popen([str(a) for a in argv], stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                          start_new_session=True, cwd=cwd, env=sanitizer_env(self.log.parent, env))
        self.pid, self.parent = self.popen.pid, os.getpid()

    def running(self):
        if os.getpid() == self.parent:
            return self.popen.poll() is None
        try: # poll() works only in the parent, but the shared cluster's parent is the runner, not the test's process
            with open(f"/proc/{self.pid}/stat") as f:
                return f.read().rsplit(")", 1)[1].split()[0] not in "ZX"
        except OSError:
            return False

    def signal(self, number):
        if self.running():
            os.kill(self.pid, number)

    def wait(self, seconds, what="its end"):
        try:
            return self.popen.wait(slow(seconds))
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} (pid {self.pid}) is still running; waited {slow(seconds):.1f} s for {what}")

    def kill(self):
        self.signal(signal.SIGKILL)
        return self.wait(5, "its end after SIGKILL")

    def ask_to_end(self):
        """Send SIGTERM. A process that has just started first gets the time to install its handler."""
        def handles_it():
            caught = Path(f"/proc/{self.popen.pid}/status").read_text().split("SigCgt:")[1].split()[0]
            return int(caught, 16) >> (signal.SIGTERM - 1) & 1
        deadline = time.monotonic() + slow(2)
        while self.running() and not handles_it() and time.monotonic() < deadline:
            time.sleep(0.005)
        self.signal(signal.SIGTERM)

    def terminate(self, seconds=10, again=True):
        """Send SIGTERM; the process must exit with 0. `again` false: only wait, because the signal was already sent."""
        if again:
            self.ask_to_end()
        code = self.wait(seconds, "its end after SIGTERM")
        equal(code, 0, f"exit code of {self.name} after SIGTERM")

    def said(self):
        """Everything that the process has printed so far."""
        return self.log.read_text(errors="replace")


def mount_points(kind=b""):
    """The paths of all mounts in this mount namespace whose type begins with `kind`, as bytes."""
    points = []
    with open("/proc/self/mountinfo", "rb") as f:
        for line in f:
            if line.partition(b" - ")[2].startswith(kind):
                points.append(re.sub(rb"\\([0-7]{3})", lambda m: bytes([int(m.group(1), 8)]), line.split()[4]))
    return points


def is_mounted(path):
    return os.fsencode(str(path)) in mount_points()


def detach(path):
    """Unmount with MNT_FORCE and MNT_DETACH. This also works when raftfs is dead or hangs; system calls that were waiting
    for the mount then fail."""
    mnt_force, mnt_detach = 1, 2
    LIBC.umount2(os.fsencode(str(path)), mnt_force | mnt_detach)


def need_mappings_with_direct_io():
    if KERNEL < (6, 6):
        raise Skipped("before Linux 6.6, a file cannot have both shared mappings and direct I/O")


def need_fuse():
    check(os.path.exists("/dev/fuse"), "/dev/fuse is missing: the mount cannot be tested here (modprobe fuse, or run "
          "the container with --device /dev/fuse --cap-add SYS_ADMIN)")


class Mount:
    """A raftfs process and its mount point. It runs in the foreground (-f), so that it stays a child of the test."""

    def __init__(self, directory, name, args, options="", env=None, cwd=None, wait=True, inside=()):
        need_fuse()
        self.name, self.directory = name, Path(directory)
        self.path = self.directory / f"mnt-{name}"
        self.path.mkdir(exist_ok=True)
        self.args = ["-f", *args] + (["-o", options] if options else [])
        self.env, self.cwd, self.proc, self.inside = env, cwd, None, inside
        self.start(wait)

    def start(self, wait=True):
        log = self.directory / f"mnt-{self.name}.log"
        self.said_before = len(log.read_text(errors="replace")) if log.exists() else 0
        self.proc = Proc(f"raftfs {self.name}", [*self.inside, program("raftfs"), self.path, *self.args], log, self.env, self.cwd)
        if wait:
            self.wait_answer()

    def wait_answer(self, seconds=10):
        def answers():
            check(self.proc.running(), f"raftfs {self.name} ended with {self.proc.popen.poll()}: {self.proc.said()[-1500:]}")
            return is_mounted(self.path) and "is mounted at" in self.proc.said()[self.said_before:]
        wait_for(answers, seconds, f"mount {self.name} to answer")

    def __truediv__(self, name):
        return self.path / name

    def stop(self):
        """Send SIGTERM. The process must exit with 0 and must have unmounted."""
        self.proc.terminate()
        check(not is_mounted(self.path), f"{self.path} is still mounted after raftfs ended")

    def kill(self):
        self.proc.signal(signal.SIGKILL)
        detach(self.path)
        self.proc.wait(5, "its end after SIGKILL")


class Cluster:
    """A cluster whose nodes listen on 127.0.0.1. Its cluster.toml, logs and data are below `directory`."""

    def __init__(self, directory, n=3, name="e2e", start=True, more=""):
        self.directory = Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.name, self.ids = name, list(range(1, n + 1))
        self.ports = dict(zip(self.ids, free_ports(n)))
        self.toml = self.directory / "cluster.toml"
        self.toml.write_text(cluster_toml(name, self.ports, host=self.host) + more)
        self.nodes, self.mounts, self.joined = {}, {}, set()
        self.tls = None
        if TLS:
            self.certify()
        if start:
            self.start()
            self.wait_ready()

    def certify(self, mode="required", client="admin-main"):
        """Turn TLS on in the cluster file; nodes use it after their next start. Returns the folder of the certificates."""
        if self.tls is None:
            self.tls = self.directory / "tls"
            done = run([program("raftctl"), "--cluster", self.toml, "cert", "init", "--all", self.tls], self.directory)
            equal(done.returncode, 0, f"exit code of raftctl cert init: {text_of(done)}")
        text = self.toml.read_text().split("\n[tls]\n")[0]
        self.toml.write_text(text + tls_toml(mode, client))
        return self.tls

    def certificate(self, role, name, *more):
        """Issue a certificate, and return the options with which raftctl uses it."""
        self.ctl("cert", role, self.tls, name, *more)
        return ["--cert", self.tls / f"{role}-{name}.pem", "--key", self.tls / f"{role}-{name}.key"]

    # nodes

    def data(self, id):
        return self.directory / "data" / str(id)

    def host(self, id):
        return "127.0.0.1"

    def inside(self, name):
        """The command prefix that runs a program on the host `name`. Empty here; HostCluster (hosts.py) has several hosts."""
        return []

    def address(self, id):
        return f"{self.host(id)}:{self.ports[id]}"

    def log(self, id):
        return self.directory / f"node{id}.log"

    def start(self, *ids):
        for id in ids or self.ids:
            if id in self.joined:
                if not self.nodes[id].running():
                    self.join(id)
            elif id not in self.nodes or not self.nodes[id].running():
                self.nodes[id] = Proc(f"raftd {id}", [*self.inside(id), program("raftd"), "--cluster", self.toml, "--id", id], self.log(id))

    def join(self, id, via=None, *more):
        """Start a node that is not in the cluster file and that waits until `raftctl member add` adds it. Later, start(id)
        starts it again."""
        if id not in self.ports:
            self.ports[id] = free_ports(1)[0]
        self.joined.add(id)
        if id not in self.ids:
            self.ids.append(id)
        via = via or next(i for i in self.ids if i != id and self.nodes.get(i) and self.nodes[i].running())
        if self.tls:
            if not (self.tls / f"node-{id}.pem").exists():
                self.certificate("node", id)
            more = [*more, "--ca", self.tls / "ca.pem", "--cert", self.tls / f"node-{id}.pem", "--key", self.tls / f"node-{id}.key"]
        self.nodes[id] = Proc(f"raftd {id}", [*self.inside(id), program("raftd"), "--join", self.address(via), "--id", id, "--listen",
                                              self.address(id), "--data-dir", self.data(id), *more], self.log(id))

    def members(self):
        """{id: (kind, role)}, as `raftctl member list` prints them."""
        lines = self.ctl("member", "list").stdout.decode().splitlines()
        return {int(id): (kind, role) for id, address, kind, role in (line.split() for line in lines)}

    def running(self):
        return [id for id in self.ids if id in self.nodes and self.nodes[id].running()]

    def kill(self, *ids):
        """Send SIGKILL to all these nodes, then wait until they have ended."""
        for id in ids:
            self.nodes[id].signal(signal.SIGKILL)
        for id in ids:
            self.nodes[id].wait(5, "its end after SIGKILL")

    def stop(self, *ids):
        ids = ids or self.running()
        for id in ids:
            self.nodes[id].ask_to_end()
        for id in ids:
            self.nodes[id].terminate(again=False)

    def pause(self, id):
        self.nodes[id].signal(signal.SIGSTOP)

    def resume(self, id):
        self.nodes[id].signal(signal.SIGCONT)

    # facts

    def ctl(self, *args, data=None, code=0, seconds=20, alone=False):
        """Run raftctl on this cluster and return the CompletedProcess. Its exit code must be `code`; None allows any.
        `alone`: True runs raftctl without --cluster; "bare" also omits the certificate that E2E_TLS would add."""
        which = [] if alone else ["--cluster", self.toml]
        if TLS and alone is True and self.tls: # without a cluster file, raftctl does not know which certificate to use
            which = ["--ca", self.tls / "ca.pem", "--cert", self.tls / "admin-main.pem", "--key", self.tls / "admin-main.key"]
        done = run([*self.inside("control"), program("raftctl"), *which, *args], self.directory, seconds, data=data)
        if code is not None and done.returncode != code:
            raise Failure(f"raftctl {' '.join(map(str, args))}: exit code {done.returncode}, wanted {code}: {text_of(done)}")
        return done

    def status(self):
        """{id: the node's object from `raftctl status --json`}, for the nodes that answer."""
        done = self.ctl("status", "--json", code=None)
        try:
            nodes = json.loads(done.stdout)["nodes"]
        except (ValueError, KeyError):
            raise Failure(f"raftctl status --json gave no nodes: {text_of(done)!r}")
        return {n["id"]: n for n in nodes if n.get("reachable")}

    def leader_now(self, among=None):
        """The id of the node that says it is the leader, or None. If several say so, the one with the highest term.
        `among`: consider only these nodes."""
        claims = [(n["term"], id) for id, n in self.status().items() if n["role"] == "leader" and id in (among or self.ids)]
        return max(claims)[1] if claims else None

    def wait_leader(self, among=None, seconds=5):
        return wait_for(lambda: self.leader_now(among), seconds, f"a leader among {among or self.ids}")

    def wait_ready(self, seconds=10):
        """Wait until every running node answers, and all are in the same term with one leader."""
        def ready():
            for id, node in self.nodes.items():
                code = node.popen.poll()
                check(code is None or code < 0, f"raftd {id} ended with {code}: {node.said()[-1500:]}")
            st = self.status()
            leads = [n for n in st.values() if n["role"] == "leader"]
            return set(st) >= set(self.running()) and len(leads) == 1 and len({n["term"] for n in st.values()}) == 1
        wait_for(ready, seconds, "the cluster to be ready")

    def agreed(self):
        """None until all running nodes have applied their whole log and are at the same index. Then their digests must be
        equal, and the result is that of status()."""
        st = self.status()
        if set(st) != set(self.running()) or len({n["applied"] for n in st.values()}) != 1:
            return None
        if any(n["applied"] != n["last"] for n in st.values()):
            return None
        digests = {id: n["digest"] for id, n in st.items()}
        check(len(set(digests.values())) == 1, f"digests differ at applied {next(iter(st.values()))['applied']}: {digests}")
        return st

    def wait_agreed(self, seconds=15):
        return wait_for(self.agreed, seconds, "all nodes to have applied the same entries")

    def last(self):
        """The last log index of the leader."""
        st = self.status()
        return max((n["term"], n["last"]) for n in st.values() if n["role"] == "leader")[1]

    # mounts

    def mount(self, name="a", options="", wait=True, host="client"):
        self.mounts[name] = Mount(self.directory, name, ["--cluster", self.toml], options, wait=wait, inside=self.inside(host))
        return self.mounts[name]

    def processes(self):
        return [m.proc for m in self.mounts.values() if m.proc] + list(self.nodes.values())

    def close(self):
        """Stop all mounts and nodes with SIGTERM. Each must exit with 0, unmount, and leave no sanitizer report."""
        for m in self.mounts.values():
            if m.proc.running():
                m.stop()
        self.stop()
        reports = sanitizer_reports(self.directory)
        check(not reports, "\n  ".join(["reports in the logs:", *reports[:20]]))

    def __enter__(self):
        return self

    def __exit__(self, kind, value, tb):
        if kind is None:
            self.close()
        return False


def cluster_toml(name, ports, data="./data", raft=None, host=lambda id: "127.0.0.1"):
    """The text of a cluster file; `ports` is {id: port}."""
    lines = ["[cluster]", f'name = "{name}"', f'data_directory = "{data}"']
    lines += ["", "[raft]"]
    lines += raft or ["election_timeout_ms = { min = 150, max = 300 }", "heartbeat_interval_ms = 50"]
    for id, port in ports.items():
        lines += ["", "[[node]]", f"id = {id}", f'host = "{host(id)}"', f"port = {port}"]
    return "\n".join(lines) + "\n"


def tls_toml(mode="required", client="admin-main"):
    """The table [tls] of a cluster file, for the certificates of Cluster.certify()."""
    return f"""
[tls]
mode = "{mode}"
ca = "tls/ca.pem"
cert = "tls/node-{{id}}.pem"
key = "tls/node-{{id}}.key"
client_cert = "tls/{client}.pem"
client_key = "tls/{client}.key"
"""


class Shared:
    """One cluster with two mounts, a and b, that many small tests use one after the other. Each test works in its own
    directories. Tests that kill, stop or damage something start their own cluster instead."""

    def __init__(self, directory):
        self.cluster = Cluster(directory, name="shared")
        self.a = self.cluster.mount("a")
        self.b = self.cluster.mount("b")

    def fresh(self):
        """Create a directory, and return its path on each mount: (path on a, path on b)."""
        name = f"d{time.monotonic_ns():x}" # process ids can repeat while the cluster runs
        os.mkdir(self.a / name)
        return self.a / name, self.b / name

    def healthy(self):
        return all(p.running() for p in self.cluster.processes())


class Env:
    """The `env` parameter of a test: its directory, and the notes that the runner prints."""

    def __init__(self, directory):
        self.dir = Path(directory)
        self.notes = self.dir / "notes"

    def cluster(self, n=3, **more):
        """A cluster for this test alone. Use it in a `with` statement, which calls close() at the end."""
        return Cluster(self.dir / "cluster", n, **more)

    def note(self, sentence):
        """Record a measurement. The runner prints it below the test's result, with -v or if the test failed."""
        with open(self.notes, "a") as f:
            f.write(sentence + "\n")
