"""Starts the systems that compare.py measures: hosts as `raftctl init` sets them up, and etcd."""

import re
import signal
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple, TypeVar

from kit import FAILURES, harness
from hosts import Hosts
from managed import ManagedCluster, ManagedHost

T = TypeVar("T")
HOSTS, MEASURED = "abc", "b"  # two of three hosts have a follower, so the measured host is not the first one


class Host(NamedTuple):
    """The measured host of a cluster."""
    data: Path
    toml: Path
    mount: Path
    local: Path  # a second mount, with ro,read=local

    @classmethod
    def below(cls, directory: Path) -> "Host":
        host = ManagedHost(directory, MEASURED, None)
        return cls(host.data, host.toml, host.mount, directory / "mnt-local")


class Etcd(NamedTuple):
    processes: list[harness.Proc]
    urls: dict[str, str]  # for each URL of clients, the URL of the metrics

    def leader(self) -> str:
        def leads(url: str) -> bool:
            try:
                direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                return b"\netcd_server_is_leader 1" in direct.open(self.urls[url] + "/metrics", timeout=2).read()
            except OSError:
                return False
        return harness.wait_for(lambda: next(filter(leads, self.urls), None), 20, "a leader of etcd", 0.1)


@cache
def with_version(program: str) -> str:
    """For "etcd" or "etcdctl": "etcd" and the version of the first such program in PATH."""
    try:
        said = subprocess.check_output([program, "--version" if program == "etcd" else "version"], text=True)
    except FAILURES:
        return "etcd"
    return " ".join(["etcd", *re.findall(r"\d+\.\d+\.\d+", said)[:1]])


@contextmanager
def scratch() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
        yield Path(directory)


def kill(host: ManagedHost) -> None:
    with suppress(ProcessLookupError):  # its setup has failed, and that error says more
        host.kill()


@contextmanager
def three_hosts(directory: Path) -> Iterator[dict[str, int]]:
    """Runs `raftctl init` and `raftctl join`. Gives the id of each process."""
    cluster, measured = ManagedCluster(directory), Host.below(directory)
    with ExitStack() as stack:
        invitation = None
        for host in map(cluster.host, HOSTS):
            host.launch(*(["join", *invitation] if invitation else ["init"]), "--api-port", "0")
            stack.callback(kill, host)
            invitation = host.wait_ready().invitation
        harness.wait_for(lambda: list(host.members().values()) == ["voter"] * len(HOSTS), 30, "three voters", 0.1)
        command = Path(f"/proc/{cluster.host(MEASURED).processes()['raftfs']}/cmdline").read_text().split("\0")
        options = command[command.index("-o") + 1] + ",ro,read=local"
        local = harness.Mount(directory, "local", ["--cluster", measured.toml], options, wait=False)
        stack.callback(local.kill)
        local.wait_answer()
        yield {"raftfs with read=local": local.proc.pid,
               **{f"{name} of host {host.name}": pid for host in cluster.hosts.values() for name, pid in host.processes().items()}}


@contextmanager
def three_etcds(prefix: Sequence[str], tls: Path | None, hosts: Hosts | None) -> Iterator[Etcd]:
    """`tls` is a folder of `raftctl cert init`. With it, members and clients need certificates.
    With `hosts`, the members run on hosts 1 to 3."""
    scheme = "https" if tls else "http"
    addresses = [hosts.address(i + 1) if hosts else "127.0.0.1" for i in range(3)]
    clients, peers, metrics = ([f"{kind}://{address}:{port}" for address, port in zip(addresses, harness.free_ports(3))]
                               for kind in (scheme, scheme, "http"))
    with scratch() as top, ExitStack() as stack:
        etcd = Etcd([], dict(zip(clients, metrics)))
        for i in range(3):
            node = f"{tls}/node-{i + 1}"
            options = "client-cert-auth", f"trusted-ca-file={tls}/ca.pem", f"cert-file={node}.pem", f"key-file={node}.key"
            secure = [f"--{side}{option}" for side in ("", "peer-") for option in options] if tls else []
            etcd.processes.append(harness.Proc("etcd", [
                *(hosts.inside(i + 1) if hosts else ()),
                *prefix, "etcd", "--name", f"n{i}", "--data-dir", f"{top}/{i}", *secure, "--listen-metrics-urls", metrics[i],
                "--listen-client-urls", clients[i], "--advertise-client-urls", clients[i],
                "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i], "--quota-backend-bytes", 8 << 30, "--logger=zap",
                "--log-level=error", "--initial-cluster", ",".join(f"n{k}={peers[k]}" for k in range(3))], f"{top}/{i}.log"))
            stack.callback(etcd.processes[-1].kill)
        etcd.leader()
        yield etcd


class Systems:
    """Gives new systems to each part of the benchmark. A system that raftfs is compared with is None if it is not available.

    `served`: use the hosts that serve() keeps running in this directory.
    Without `rivals`, etcd, GlusterFS and the local disk are absent."""

    def __init__(self, served: Path | None = None, rivals: bool = True):
        self.served, self.rivals = served, rivals
        self.problems: list[str] = []

    @contextmanager
    def host(self) -> Iterator[Host]:
        with ExitStack() as stack:
            directory = self.served or stack.enter_context(scratch())
            if not self.served:
                stack.enter_context(three_hosts(directory))
            host = Host.below(directory)
            harness.check(harness.is_mounted(host.mount), f"{host.mount} is not mounted")
            yield host

    @contextmanager
    def disk(self) -> Iterator[Path | None]:
        with scratch() as directory:
            yield directory if self.rivals else None

    @contextmanager
    def etcd(self, prefix: Sequence[str] = (), tls: Path | None = None, hosts: Hosts | None = None) -> Iterator[Etcd | None]:
        with self.rival("etcd", three_etcds(prefix, tls, hosts)) as started:
            yield started

    @contextmanager
    def rival(self, name: str, system: AbstractContextManager[T]) -> Iterator[T | None]:
        with ExitStack() as stack:
            started = None
            try:
                started = stack.enter_context(system) if self.rivals else None
            except FAILURES as error:
                self.problems.append(f"{name}: {error}")
            yield started

    def serve(self, directory: Path) -> None:
        """Keeps the hosts running in this new directory, until a signal ends this program."""
        with three_hosts(directory) as processes:
            host = Host.below(directory)
            print(f"The mounts are {host.mount} and {host.local}")
            print("".join(f"  {pid} {process}\n" for process, pid in processes.items()), end="")
            print("ready", flush=True)
            signal.pause()
