"""What keeps one run of raftctl short: few libraries and one TLS handshake. test_trip_budgets.py counts the round trips.
No test measures time."""

import os
import re
import shutil
import subprocess
import urllib.request
from pathlib import Path

from harness import check, equal, limit, program, run, sanitizer_env, slow, text_of, wait_for
from managed import ManagedCluster

LIBRARIES = {"c", "crypto", "edit", "isal", "jansson", "ncursesw", "ssl", "tinfo", "uv", "xxhash"}
LIBRARIES_OF_OTHER_MODES = {"asan", "gcc_s", "m", "stdc++", "tsan", "ubsan"}


def test_raftctl_has_only_small_libraries(env):
    listed = text_of(run(["readelf", "--dynamic", program("raftctl")], env.dir))
    found = set(re.findall(r"\[lib(\S+)\.so", listed))
    check("ssl" in found, f"readelf lists no libraries: {listed}")
    is_release = os.environ.get("MODE", "release") == "release"
    equal(found - LIBRARIES - (set() if is_release else LIBRARIES_OF_OTHER_MODES), set(), "further libraries of raftctl")


def test_raftctl_finds_raftfs_or_says_that_it_is_missing(env, shared):
    key = f"{shared.fresh()[0].name}/color"
    alone, linked = env.dir / "alone", env.dir / "linked"
    alone.mkdir()
    linked.mkdir()
    shutil.copy(program("raftctl"), alone)
    (linked / "tool").symlink_to(program("raftctl"))

    def ctl(path, *args, search="/nonexistent", data=None):
        done = run([path, "--cluster", shared.cluster.toml, *args], env.dir, env={"PATH": search}, cwd=env.dir, data=data)
        return done.returncode, text_of(done)

    equal(ctl(linked / "tool", "backup", "saved")[0], 0, "backup through a symbolic link")
    equal(ctl(linked / "tool", data=b"check saved\n")[0], 0, "check in the shell")
    equal(ctl(alone / "raftctl", "check", "saved", search=str(Path(program("raftfs")).parent))[0], 0, "check with raftfs in $PATH")

    missing = "needs the program raftfs, in the directory of raftctl or in $PATH: cannot start raftfs: No such file or directory\n"
    equal(ctl(alone / "raftctl", "check", "saved"), (2, f"raftctl: check {missing}"), "check without raftfs")
    equal(ctl(alone / "raftctl", "init", "--restore", "saved"), (2, f"raftctl: init {missing}"), "init --restore without raftfs")
    code, said = ctl(alone / "raftctl", data=f"set {key} blue\ncheck saved\n".encode())
    equal((code, said), (2, f"raftctl: line 2: check {missing}"), "the shell without raftfs")
    equal(ctl(alone / "raftctl", "check", "--help"), ctl(program("raftctl"), "check", "--help"), "--help without raftfs")


def test_a_delegated_command_keeps_the_name_and_the_open_files_of_raftctl(env, shared):
    copy = shared.fresh()[0] / "copy"
    argv = [program("raftctl"), "--cluster", shared.cluster.toml]
    with open(shared.cluster.toml) as file:
        with subprocess.Popen(argv, stdin=subprocess.PIPE, pass_fds=[file.fileno()], env=sanitizer_env(env.dir)) as shell:
            process = Path(f"/proc/{shell.pid}")
            wait_for(lambda: (process / "exe").resolve().name == "raftfs" and (process / "comm").read_text() == "raftctl\n",
                     10, "raftfs to run under the name raftctl")
            shell.communicate(f"set {copy.parent.name}/copy --file /dev/fd/{file.fileno()}\n".encode(), timeout=slow(20))
    equal((shell.returncode, copy.read_text()), (0, shared.cluster.toml.read_text()), "the exit code and the value")


def count_connections(host):
    port = re.search(r"metrics_port = (\d+)", host.toml.read_text())[1]
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=slow(5)) as answer:
        return int(re.search(r"^raftfs_connections_accepted_total (\d+)$", answer.read().decode(), re.M)[1])


@limit(90)
def test_one_command_needs_one_handshake(env):
    """A run that the machine delays asks for the leader again, and connects to all nodes. So each count may be repeated."""
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        b = cluster.host("b").join(a.invitation)

        def count_handshakes():
            before = count_connections(a), count_connections(b)
            b.ctl("set", "color", "green")
            return count_connections(a) - before[0], count_connections(b) - before[1]

        wait_for(lambda: count_handshakes() == (1, 0), 15, "set to connect only to the leader")
        wait_for(lambda: a.members()[b.id] == "voter", 15, "host b to vote")
        a.ctl("transfer", str(b.id))
        wait_for(lambda: count_handshakes() == (0, 1), 15, "set to connect only to the new leader")
