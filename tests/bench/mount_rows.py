"""The rows of the table that measure what a host offers after `raftctl init`: its mount, and raftctl."""

import subprocess
import tarfile
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache, partial
from pathlib import Path

from kit import BUILD, bare_commit, caching_clients, fsbench, harness, new_cluster, seconds_of, write_large_file
from report import Row, Target, file_system
from slices import Figure, Result, in_turn, loads_in_turn
from systems import Systems, scratch, with_version

Places = tuple[Path, ...]
SOURCE_FILES = 250
# The settings of the user must not change what git does.
GIT = ["env", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1", "git", "-c", "user.name=bench", "-c", "user.email=bench@example.org"]


def in_each(places: Places, measure: Callable[[Path], Result], rounds: int) -> list[Result]:
    """Measures in each directory in turn."""
    return in_turn(*(partial(measure, place) for place in places), rounds=rounds)


def timed(*commands: list[str | Path], cwd: Path | None = None) -> Result:
    return {"ms": 1000 * sum(seconds_of(partial(subprocess.run, argv, cwd=cwd, stdout=subprocess.PIPE, check=True)) for argv in commands)}


# Single system calls

def beside_disk(name: str, mount: Path, disk: Path | None, workload: str, **options: int) -> Row:
    a, b = loads_in_turn(fsbench(mount, workload, **options), disk and fsbench(disk, workload, **options), rounds=20)
    return Row(name, "/s", a["ops_s"], file_system(), b.get("ops_s"))


def noise(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, Systems().host() as twin:
        a, b = loads_in_turn(fsbench(host.mount, "overwrite"), fsbench(twin.mount, "overwrite"), rounds=40)
    yield Row("mount: the noise, as overwrites in two equal clusters", "/s", a["ops_s"], "the same build", b["ops_s"])


def stat(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, systems.disk() as disk:
        for depth in 1, 3, 8:
            yield beside_disk(f"mount: stat at depth {depth}", host.mount, disk, "stat", depth=depth)._replace(target=Target(least=0.4))


def read(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, systems.disk() as disk:
        yield beside_disk("mount: open, read, close", host.mount, disk, "read")._replace(headline=True)
        yield beside_disk("mount: open, read, close, 16 threads", host.mount, disk, "read", threads=16)


def local(systems: Systems) -> Iterator[Row]:
    with systems.host() as host:
        for name, workload in ("stat", "stat"), ("open, read, close", "read"):
            a, b = loads_in_turn(fsbench(host.mount, workload, read_only=host.local), fsbench(host.mount, workload), rounds=20)
            yield Row(f"mount with `ro,read=local`: {name}", "/s", a["ops_s"], "the default mount", b["ops_s"])


def overwrite(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, systems.disk() as disk:
        a, b = loads_in_turn(fsbench(host.mount, "overwrite", 64), disk and fsbench(disk, "overwrite_fsync", 64), rounds=20)
    yield Row("mount: overwrite, 64 threads", "/s", a["ops_s"], f"{file_system()} with fsync", b.get("ops_s"), headline=True,
              target=Target(least=0.75))


def one_writer(systems: Systems) -> Iterator[Row]:
    workloads = "overwrite", "create", "replace"
    with systems.host() as host, systems.disk() as disk, ExitStack() as stack:
        loads = [stack.enter_context(fsbench(host.mount, workload)) for workload in workloads]
        floor, *changes = in_turn(partial(bare_commit, disk) if disk else dict, *loads, rounds=40)
        for name, result in zip(workloads, changes):
            yield Row(f"mount: {name}", "µs", result["p50_us"], "bare commit", floor.get("p50_us"))
        for load in loads:
            load.finish()
        locks, = loads_in_turn(fsbench(host.mount, "flock"), rounds=20)
        yield Row("mount: flock and unlock, repeated on one host", "/s", locks["ops_s"])

        def bare_commits() -> Result:
            return {"MB_s": bare_commit(disk, 128 << 10, 64)["rounds_s"] * (128 << 10) / 1e6} if disk else {}
        a, b = in_turn(partial(write_large_file, host.mount, 8), bare_commits, rounds=11)
        yield Row("mount: write 8 MiB in pieces of 128 KiB", "MB/s", a["MB_s"], "bare commits", b.get("MB_s"))


def tls(systems: Systems) -> Iterator[Row]:
    with new_cluster(tls=True) as secure, new_cluster() as plain:
        mounts = secure.mount().path, plain.mount().path
        for threads, name in (1, "1 thread"), (64, "64 threads"):
            a, b = loads_in_turn(*(fsbench(mount, "overwrite", threads) for mount in mounts), rounds=20)
            yield Row(f"mount: overwrite with TLS, {name}", "/s", a["ops_s"], "without", b["ops_s"])


def many_holders(systems: Systems) -> Iterator[Row]:
    with systems.host() as host:
        popular, other = host.mount / "popular", host.mount / "other"
        popular.touch()
        other.touch()
        with caching_clients(host, 200, popular) as fill_caches:
            def write(file: Path) -> Result:
                fill_caches()
                return {"us": 1e6 * seconds_of(lambda: file.write_text("x"))}
            a, b = in_each((popular, other), write, rounds=15)
    extra = Figure([cached - plain for cached, plain in zip(a["us"].slices, b["us"].slices)])
    yield Row("mount: extra time to write a file that 200 clients in one process have cached", "µs", extra)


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


@cache
def small_archive() -> Path:
    """A part of the repository that takes less than a second in a mount."""
    path = BUILD / "part.tar"
    with tarfile.open(archive()) as whole, tarfile.open(path, "w") as part:
        for member in [m for m in whole if m.isfile() and m.name.removeprefix("./").startswith("src/")][:SOURCE_FILES]:
            part.addfile(member, whole.extractfile(member))
    return path


def unpack_and_commit(files: Path, tree: Path) -> Result:
    # Otherwise the syncs of the nodes would also write what the previous run has left in the page cache.
    subprocess.run(["sync", "--file-system", tempfile.gettempdir()], check=True)
    unpacked = timed(["tar", "xf", files], cwd=tree)
    timed([*GIT, "init", "--quiet"], cwd=tree)
    return {"tar": unpacked["ms"], "git": timed([*GIT, "add", "."], [*GIT, "commit", "--quiet", "-m", "all"], cwd=tree)["ms"]}


def unpack(systems: Systems) -> Iterator[Row]:
    with systems.host() as host, scratch() as disk:
        a, b = in_each((host.mount, disk), lambda place: unpack_and_commit(small_archive(), Path(tempfile.mkdtemp(dir=place))), rounds=7)
    for name, key in (f"`tar x` of {SOURCE_FILES} source files", "tar"), ("`git add` and `git commit` of them", "git"):
        yield Row(f"mount: {name}", "ms", a[key], file_system(), b[key], headline=key == "tar")


def warm(argv: list[str | Path], tree: Path) -> Result:
    timed(argv, cwd=tree)
    return timed(argv, cwd=tree)


def walk(systems: Systems) -> Iterator[Row]:
    commands: dict[str, list[str | Path]] = {"`grep -r` over this repository": ["grep", "-r", "--exclude-dir=.git", "linearizable", "."],
                                             "`git status` in it": [*GIT, "status", "--porcelain"], "`du` of it": ["du", "-s"]}
    with systems.host() as host, scratch() as disk:
        trees = host.mount / "repository", disk / "repository"
        trees[1].mkdir()
        unpack_and_commit(archive(), trees[1])
        if not trees[0].exists():  # with --use, it is there from the second run on
            timed([harness.program("raftctl"), "--data-dir", host.data, "import", trees[1], "repository"])
        for name, argv in commands.items():
            a, b = in_each(trees, partial(warm, argv), rounds=9)
            yield Row(f"mount: {name}, warm", "ms", a["ms"], file_system(), b["ms"], target=Target(most=6 if argv[0] == "du" else 4))


# One command

def set_beside_etcdctl(systems: Systems, name: str, cluster: list[str | Path], tls: Path | None) -> Row:
    """raftctl has to find the leader. etcdctl gets only the leader's address, which is its fastest case."""
    ours = partial(timed, [harness.program("raftctl"), *cluster, "set", "color", "blue"])
    secure = [f"--cacert={tls}/ca.pem", f"--cert={tls}/client-main.pem", f"--key={tls}/client-main.key"] if tls else []
    with systems.etcd(tls=tls) as etcd:
        theirs = partial(timed, ["etcdctl", "--endpoints", etcd.leader(), *secure, "put", "color", "blue"]) if etcd else dict
        a, b = in_turn(ours, theirs, rounds=21)
    return Row(name, "ms", a["ms"], f"`etcdctl put` of {with_version('etcdctl')}", b.get("ms"), target=Target(most=1))


def command(systems: Systems) -> Iterator[Row]:
    with new_cluster() as plain, systems.host() as host:
        yield set_beside_etcdctl(systems, "one `raftctl set` without TLS", ["--cluster", plain.toml], None)
        certificates = plain.directory / "for-etcd"
        plain.ctl("cert", "init", "--all", certificates)
        yield set_beside_etcdctl(systems, "one `raftctl set` with TLS", ["--data-dir", host.data], certificates)


PARTS = noise, stat, read, local, overwrite, one_writer, tls, many_holders, unpack, walk, command
