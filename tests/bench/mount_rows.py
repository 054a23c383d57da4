"""The rows of the table that measure what a host offers after `raftctl init`: its mount, and raftctl."""

import subprocess
import tempfile
from collections.abc import Callable, Iterator
from functools import cache, partial
from pathlib import Path

from kit import BUILD, bare_commit, caching_clients, fsbench, harness, in_turn, new_cluster, seconds_of
from report import Row, Target, file_system
from systems import Systems, scratch

Result = dict[str, float]
Places = tuple[Path, ...]
# The settings of the user must not change what git does.
GIT = ["env", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1", "git", "-c", "user.name=bench", "-c", "user.email=bench@example.org"]


def in_each(places: Places, measure: Callable[[Path], Result], rounds: int = 3) -> list[Result]:
    """Measures in each directory in turn."""
    return in_turn(*(partial(measure, place) for place in places), rounds=rounds)


def timed(*commands: list[str | Path], cwd: Path | None = None) -> Result:
    return {"ms": 1000 * sum(seconds_of(partial(subprocess.run, argv, cwd=cwd, stdout=subprocess.PIPE, check=True)) for argv in commands)}


# Single system calls

def beside_disk(name: str, mount: Path, disk: Path, measure: Callable[[Path], Result]) -> Row:
    a, b = in_each((mount, disk), measure)
    return Row(f"mount: {name}", "/s", a["ops_s"], file_system(), b["ops_s"])


def stat(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        for depth in 1, 3, 8:
            yield beside_disk(f"stat at depth {depth}", host.mount, disk, partial(fsbench, workload="stat", depth=depth))


def read(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        yield beside_disk("open, read, close", host.mount, disk, partial(fsbench, workload="read"))._replace(headline=True)
        yield beside_disk("open, read, close, 16 threads", host.mount, disk, partial(fsbench, workload="read", threads=16))


def local(systems: Systems) -> Iterator[Row]:
    """The runs are long enough to include the expiry of what the mount has cached."""
    with systems.host() as host, scratch() as disk:
        for name, workload in ("stat", "stat"), ("open, read, close", "read"):
            a, b = in_each((host.local, disk), partial(fsbench, workload=workload, seconds=2))
            yield Row(f"mount with `read=local`: {name}", "/s", a["ops_s"], file_system(), b["ops_s"])


def overwrite(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        a, b = in_turn(partial(fsbench, host.mount, "overwrite", 64, seconds=2), partial(fsbench, disk, "overwrite_fsync", 64, seconds=2))
    yield Row("mount: overwrite, 64 threads", "/s", a["ops_s"], f"{file_system()} with fsync", b["ops_s"], headline=True,
              target=Target(least=1.2))


def one_writer(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        floor, *changes = in_turn(partial(bare_commit, disk), *(partial(fsbench, host.mount, w) for w in ("overwrite", "create")), rounds=5)
        for name, result in zip(("overwrite", "create"), changes):
            yield Row(f"mount: {name}", "µs", result["p50_us"], "bare commit", floor["p50_us"], headline=name == "overwrite")
        yield Row("mount: flock and unlock, repeated on one host", "/s", in_turn(partial(fsbench, host.mount, "flock"))[0]["ops_s"])
        a, b = in_turn(partial(fsbench, host.mount, "seq"), partial(bare_commit, disk, 128 << 10, 512))
        yield Row("mount: write 64 MiB in pieces of 128 KiB", "MB/s", a["MB_s"], "bare commits", b["rounds_s"] * (128 << 10) / 1e6)


def many_holders(systems: Systems) -> Iterator[Row]:
    with systems.host() as host:
        popular, other = host.mount / "popular", host.mount / "other"
        popular.touch()
        other.touch()
        with caching_clients(host, 200, popular) as fill_caches:
            def write(file: Path) -> Result:
                fill_caches()
                return {"us": 1e6 * seconds_of(lambda: file.write_text("x"))}
            a, b = in_each((popular, other), write, rounds=7)
    yield Row("mount: extra time to write a file that 200 clients in one process have cached", "µs", a["us"] - b["us"])


# Programs on the files of this repository

@cache
def archive() -> Path:
    """The files of the last commit. Without git, all files outside of the folders that .gitignore names."""
    path = BUILD / "tree.tar"
    BUILD.mkdir(parents=True, exist_ok=True)
    if (harness.TREE / ".git").exists():
        subprocess.run(["git", "archive", "--output", path, "HEAD"], cwd=harness.TREE, check=True)
    else:
        ignored = [f"--exclude=.{line.rstrip('/')}" for line in (harness.TREE / ".gitignore").read_text().split() if line.startswith("/")]
        subprocess.run(["tar", "cf", path, *ignored, "."], cwd=harness.TREE, check=True)
    return path


def unpack_and_commit(tree: Path) -> Result:
    # Otherwise the syncs of the nodes would also write what the previous run has left in the page cache.
    subprocess.run(["sync", "--file-system", tempfile.gettempdir()], check=True)
    unpacked = timed(["tar", "xf", archive()], cwd=tree)
    timed([*GIT, "init", "--quiet"], cwd=tree)
    return {"tar": unpacked["ms"], "git": timed([*GIT, "add", "."], [*GIT, "commit", "--quiet", "-m", "all"], cwd=tree)["ms"]}


def unpack(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        a, b = in_each((host.mount, disk), lambda place: unpack_and_commit(Path(tempfile.mkdtemp(dir=place))))
    for name, key in ("`tar x` of this repository", "tar"), ("`git add` and `git commit` of it", "git"):
        yield Row(f"mount: {name}", "ms", a[key], file_system(), b[key])


def warm(argv: list[str | Path], tree: Path) -> Result:
    timed(argv, cwd=tree)
    return timed(argv, cwd=tree)


def walk(systems: Systems) -> Iterator[Row]:
    commands: dict[str, list[str | Path]] = {"`grep -r` over this repository": ["grep", "-r", "--exclude-dir=.git", "linearizable", "."],
                                             "`git status` in it": [*GIT, "status", "--porcelain"]}
    with systems.host() as host, scratch() as disk:
        trees = host.mount / "repository", disk / "repository"
        for tree in trees:
            if not tree.exists():  # with --use, it is there from the second run on
                unfinished = Path(tempfile.mkdtemp(dir=tree.parent))
                unpack_and_commit(unfinished)
                unfinished.rename(tree)
        for name, argv in commands.items():
            a, b = in_each(trees, partial(warm, argv), rounds=9)
            yield Row(f"mount: {name}, warm", "ms", a["ms"], file_system(), b["ms"], target=Target(most=4))


# One command

def set_beside_etcdctl(systems: Systems, name: str, cluster: list[str | Path], tls: Path | None) -> Row:
    """raftctl has to find the leader. etcdctl gets only the leader's address, which is its fastest case."""
    ours = partial(timed, [harness.program("raftctl"), *cluster, "set", "color", "blue"])
    secure = [f"--cacert={tls}/ca.pem", f"--cert={tls}/client-main.pem", f"--key={tls}/client-main.key"] if tls else []
    with systems.etcd(tls=tls) as etcd:
        theirs = partial(timed, ["etcdctl", "--endpoints", etcd.leader(), *secure, "put", "color", "blue"]) if etcd else dict
        a, b = in_turn(ours, theirs, rounds=21)
    return Row(name, "ms", a["ms"], "`etcdctl put`", b.get("ms"), target=Target(most=1))


def command(systems: Systems) -> Iterator[Row]:
    with new_cluster() as plain, systems.host() as host:
        yield set_beside_etcdctl(systems, "one `raftctl set` without TLS", ["--cluster", plain.toml], None)
        certificates = plain.directory / "for-etcd"
        plain.ctl("cert", "init", "--all", certificates)
        yield set_beside_etcdctl(systems, "one `raftctl set` with TLS", ["--data-dir", host.data], certificates)


PARTS = stat, read, local, overwrite, one_writer, many_holders, unpack, walk, command
