"""The rows of the table that compare a mount with one of GlusterFS. They need root."""

import os
import select
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from kit import HERE, fsbench, harness
from hosts import Hosts
from report import Row, file_system
from slices import loads_in_turn
from systems import Systems, scratch

SLICE_SECONDS = 0.2
LOADS = (("overwrite and fsync", "overwrite_fsync", 1), ("overwrite and fsync, 16 threads", "overwrite_fsync", 16),
         ("create and fsync", "create_fsync", 1), ("replace", "replace", 1), ("open, read, close", "read", 1), ("stat", "stat", 1))


class Gluster(NamedTuple):
    name: str  # with the version
    mount: Path
    inside: list[str]  # the command prefix that lets a program see the mount


@contextmanager
def three_replicas(hosts: Hosts | None = None) -> Iterator[Gluster]:
    """With `hosts`, the bricks run on host 1, and the mount on the host "client"."""
    script = ["unshare", "--pid", "--kill-child", "--mount-proc", "--propagation=slave", HERE / "gluster.sh"]
    with ExitStack() as stack:
        directory = stack.enter_context(scratch())
        argv, networks = ["unshare", "--net", *script, directory], []
        if hosts:
            networks = [stack.enter_context(open(f"/proc/{hosts.holders['client'].pid}/ns/net")).fileno()]
            argv = [*hosts.inside(1), *script, directory, hosts.address(1), f"/proc/self/fd/{networks[0]}"]
        process = stack.enter_context(subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, pass_fds=networks))
        try:
            name = process.stdout.readline().strip() if select.select([process.stdout], [], [], harness.slow(60))[0] else ""
            harness.check(name, "the volume was not mounted; `scripts/deps.sh bench` installs GlusterFS")
            namespaces = f"/proc/{process.pid}/ns"
            yield Gluster(name, directory / "mnt", ["nsenter", f"--mount={namespaces}/mnt", f"--pid={namespaces}/pid_for_children"])
        finally:
            with suppress(subprocess.TimeoutExpired):
                process.communicate(timeout=10)
            process.kill()


@contextmanager
def same_priority() -> Iterator[None]:
    """Run both systems at nice 1. With a nice value of 0, raftd would raise its own priority, which GlusterFS does not do."""
    os.nice(1)
    try:
        yield
    finally:
        os.nice(-1)


def beside_gluster(systems: Systems) -> Iterator[Row]:
    # GlusterFS starts first, because its mount namespace would keep a copy of raftfs's mounts.
    with same_priority(), systems.rival("GlusterFS", three_replicas()) as gluster, systems.host() as host, systems.disk() as disk:
        for name, workload, threads in LOADS:
            theirs = gluster and fsbench(gluster.mount, workload, threads, seconds=SLICE_SECONDS, prefix=gluster.inside)
            local = fsbench(disk, workload, seconds=SLICE_SECONDS) if disk and workload == "stat" else None
            a, b, c = loads_in_turn(fsbench(host.mount, workload, threads, seconds=SLICE_SECONDS), theirs, local, rounds=15)
            yield Row(f"beside GlusterFS: {name}", "/s", a["ops_s"], gluster.name if gluster else "GlusterFS", b.get("ops_s"),
                      headline=name in ("overwrite and fsync", "stat"))
            if c:
                yield Row(f"beside GlusterFS: {name}, and the local disk in that run", "/s", a["ops_s"], file_system(), c["ops_s"])


PARTS = (beside_gluster,)
