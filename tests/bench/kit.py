"""What the benchmarks in this folder share: clusters, local FUSE, and the programs that generate load."""

import json
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e"))
import harness  # noqa: E402

PASSTHROUGH = Path("/usr/share/doc/libfuse3-dev/examples/passthrough_ll.c")
BUILD = harness.TREE / "build/bench"


def result_of(*argv):
    """Run a program, and return the first JSON object that it prints."""
    return json.JSONDecoder().raw_decode(subprocess.check_output(list(map(str, argv)), text=True))[0]


def compiled(source):
    program = BUILD / source.stem
    BUILD.mkdir(parents=True, exist_ok=True)
    if not program.exists() or program.stat().st_mtime < source.stat().st_mtime:
        go = ["env", "GO111MODULE=off", "GOPATH=/usr/share/gocode", "go", "build", "-o", program, source]
        c = ["cc", "-O2", "-pthread", "-I/usr/include/fuse3", "-o", program, source, "-lfuse3"]
        subprocess.run(go if source.suffix == ".go" else c, check=True)
    return program


def fsbench(directory, workload, threads=1):
    return result_of(compiled(HERE / "fsbench.c"), "-d", directory, "-w", workload, "-t", threads, "-s", 0.7, "-n", 200000, "-m", 64)


def bare_commit(directory):
    """Three small programs send 128 bytes to each other, and sync them to a majority of the disks."""
    return result_of(compiled(HERE / "tcpbench.c"), "raft", directory, 128, 1, 2000, "append")


@contextmanager
def new_cluster():
    """Three nodes with the default settings."""
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as directory:
        cluster = harness.Cluster(directory, name="bench", start=False)
        cluster.toml.write_text(harness.cluster_toml("bench", cluster.ports, raft=[""]))
        try:
            cluster.start()
            cluster.wait_ready()
            yield cluster
        finally:
            for mount in cluster.mounts.values():
                mount.kill()
            cluster.kill(*cluster.running())


@contextmanager
def local_fuse(cache="never"):
    """A local directory, mounted by an example of libfuse."""
    with tempfile.TemporaryDirectory(prefix="raftfs-bench-") as source, tempfile.TemporaryDirectory() as mount:
        subprocess.run([compiled(PASSTHROUGH), "-o", f"source={source},cache={cache},flock", mount], check=True)
        try:
            yield mount
        finally:
            harness.detach(mount)
