"""The rows of the table that time everyday commands in a mount and in one of GlusterFS, with 1 ms between the hosts. They need root."""

import itertools
import os
import random
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from distance_rows import distant_hosts
from gluster_rows import same_priority, three_replicas
from kit import new_cluster
from report import Row
from slices import Effort, Result, Slice, in_turn
from systems import Systems, scratch

ROUND_TRIP_MS = 1
FILES, LARGE_MB, WRITES, QUERIES = 250, 20, 500, 300


class Command(NamedTuple):
    """Shell commands. Each slice has an empty directory in the mount, and $LOCAL is a directory outside."""
    name: str
    timed: str
    check: str
    prepare: str = ""
    rounds: int = 5


def scaled(count: int) -> int:
    return max(1, round(count * Effort.scale))


def commands() -> list[Command]:
    files, writes, queries = scaled(FILES), scaled(WRITES), scaled(QUERIES)
    has_all_files = f"[ $(find . -name '*.py' | wc -l) = {files} ]"
    return [
        Command(f"{writes} writes of 100 B", f"dd if=/dev/zero of=f bs=100 count={writes} status=none",
                f"[ $(stat -c %s f) = {writes}00 ]"),
        Command(f"`cp` of {scaled(LARGE_MB)} MB", 'cp "$LOCAL/large" f', f"[ $(stat -c %s f) = {scaled(LARGE_MB)}000000 ]"),
        Command(f"`tar x` of {files} files", 'tar xf "$LOCAL/tree.tar"', has_all_files, rounds=3),
        Command(f"`git clone` of {files} files", 'git clone -q "file://$LOCAL/tree" t', has_all_files, rounds=3),
        Command(f"{queries} SQLite queries", 'sqlite3 db <"$LOCAL/queries" >"$LOCAL/answers"',
                f'[ $(wc -l <"$LOCAL/answers") = {queries} ]', prepare='cp "$LOCAL/db" db; sync db', rounds=3)]


def shell(script: str, directory: Path, local: Path, inside: Sequence[str] = ()) -> str:
    variables = {"PATH": os.environ["PATH"], "LOCAL": str(local), "HOME": str(local), "GIT_CONFIG_NOSYSTEM": "1", "LC_ALL": "C"}
    return subprocess.check_output([*inside, "bash", "-ec", f'mkdir -p "$0"; cd "$0"\n{script}', directory], env=variables, text=True)


def make_inputs(local: Path) -> None:
    """The tree has files of 0.2 to 8 KB in ten directories."""
    rng = random.Random(1)
    for n in range(scaled(FILES)):
        file = local / f"tree/d{n % 10}/f{n}.py"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("".join(f"value{k} = '{rng.getrandbits(96):024x}'\n" for k in range(int(5 * 40 ** rng.random()))))
    (local / "large").write_bytes(rng.randbytes(scaled(LARGE_MB) * 1_000_000))
    (local / "queries").write_text("".join(f"select v from t where k = {n + 1};\n" for n in range(scaled(QUERIES))))
    shell(f"""tar cf tree.tar tree
              sqlite3 db 'create table t(k integer primary key, v); insert into t select value, value from generate_series(1, {QUERIES})'
              cd tree; git init -qb main; git add .; git -c user.name=a -c user.email=a@example.org commit -qm first; git gc -q""",
          local, local)


def timed_in(mount: Path, command: Command, local: Path, numbers: Iterator[int], inside: Sequence[str] = ()) -> Slice:
    """The shell reads the clock, so that entering the namespaces of GlusterFS does not count."""
    script = "\n".join([command.prepare, "begin=$EPOCHREALTIME", command.timed, "echo $begin $EPOCHREALTIME", command.check])

    def measure() -> Result:
        begin, end = map(float, shell(script, mount / str(next(numbers)), local, inside).split())
        return {"ms": 1000 * (end - begin)}
    return measure


def everyday_commands(systems: Systems) -> Iterator[Row]:
    # GlusterFS starts first, because its mount namespace would keep a copy of raftfs's mount.
    with same_priority(), scratch() as local, distant_hosts(ROUND_TRIP_MS) as hosts, \
            systems.rival("GlusterFS", three_replicas(hosts)) as gluster, new_cluster(hosts=hosts) as cluster:
        make_inputs(local)
        mount, numbers = cluster.mount(), itertools.count()
        for command in commands():
            theirs = timed_in(gluster.mount, command, local, numbers, gluster.inside) if gluster else dict
            a, b = in_turn(timed_in(mount.path, command, local, numbers), theirs, rounds=command.rounds)
            yield Row(f"everyday, {ROUND_TRIP_MS} ms apart: {command.name}", "ms", a["ms"],
                      gluster.name if gluster else "GlusterFS", b.get("ms"))


PARTS = (everyday_commands,)
