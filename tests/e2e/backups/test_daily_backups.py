"""Daily backups with --foreground, encryption, `raftctl extract`, and backups without a majority. `make test-deb` tests the timer."""

import json
import os
import re
import signal
import subprocess
import time
from contextlib import suppress
from pathlib import Path

from backup_tools import backdate, ctl, fake_age, metrics, new_key, report, status
from commands import says
from harness import Cluster, Proc, check, equal, free_ports, limit, program, text_of, wait_for
from make_trees import fill
from managed import ManagedCluster
from releases import RELEASES
from sample_files import pattern
from samples import unpack
from trees import tree


def check_extracting(env, host, newest, key):
    equal(host.ctl("extract", "latest", "color", "--identity", key), f"blueraftctl: reading {newest}\n", "last night's file")
    equal(ctl(env, "extract", newest.parent, "dir/below/large", "--identity", key), (host / "dir/below/large").read_bytes(), "a large file")
    listed = json.loads(ctl(env, "extract", newest, "--list", "--json", "--identity", key))
    equal(sorted(file["name"] for file in listed), sorted(tree(host.mount)), "the listed keys")
    says(ctl(env, "extract", newest, "--list", "--identity", key).decode(), r"(?m)^-.* evil\\x1b\[2J\\n$")
    ctl(env, "extract", newest, "--to", "all", "--privileges", "--identity", key)
    equal(tree(env.dir / "all"), tree(host.mount), "the extracted tree")
    ctl(env, "extract", newest, "dir/file", "--to", "all", "--identity", key)
    equal((env.dir / "all" / "file").stat().st_mode, 0o100751, "the mode of a single file, without set-user-ID")
    says(ctl(env, "extract", newest, "color", "--to", "all", "--identity", key, code=1), "exists")
    says(ctl(env, "extract", newest, "absent", "--identity", key, code=1), "no such key in the backup")
    says(ctl(env, "extract", newest, "dir", "--identity", key, code=1), "is a directory")


def check_decrypting(env, newest, key):
    wrong, _ = new_key(env, "wrong")
    plain = subprocess.run(["age", "-d", "-i", key, newest], check=True, capture_output=True).stdout
    says(ctl(env, "check", "/dev/stdin", data=plain).decode(), "a good backup")
    says(ctl(env, "check", newest.parent, "--identity", "-", data=key.read_bytes()).decode(), "a good backup")
    says(ctl(env, "check", newest, code=2), "is encrypted.*--identity")
    says(ctl(env, "check", newest, "--identity", wrong, code=4), "the backup is not encrypted to the key")
    says(ctl(env, "check", newest, "--identity", "recipients", code=2), "no private key")
    says(ctl(env, "check", newest, "--identity", key, code=2, more={"PATH": "/nowhere"}), "apt install age")
    for size in (100, 1_000_000, -1):
        (env.dir / "cut").write_bytes(newest.read_bytes()[:size])
        says(ctl(env, "extract", "cut", "color", "--identity", key, code=1), "^raftctl: cut: .*truncated or damaged")


def check_killed_extract(env, newest, key):
    scratch = env.dir / "tmp"
    scratch.mkdir()
    stalls = {**fake_age(env, '$AGE "$@" | head -c 1000000; sleep 60'), "TMPDIR": str(scratch)}
    proc = Proc("extract", [program("raftctl"), "extract", newest, "color", "--identity", key], env.dir / "extract.log", stalls)
    wait_for(lambda: list(scratch.glob("*/store*/*")), 20, "the temporary store")
    os.killpg(proc.pid, signal.SIGKILL)
    proc.wait(10)
    wait_for(lambda: not os.listdir(scratch), 10, "the plain text to be removed")


def read_unnamed(pid, directory):
    for fd in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            if os.readlink(fd).startswith(f"{directory}/#") and fd.stat().st_size > 100_000:
                return fd.read_bytes()
    return None


def check_failures(env, a, b, directory, port):
    """Failed backups delete nothing, leave nothing, and are reported."""
    before = sorted(os.listdir(directory))
    a.env = fake_age(env, 'case $1 in --encrypt) $AGE "$@" | tr x y;; *) exec $AGE "$@";; esac')
    says(a.ctl("backups", "now", code=None), "verification failed")
    a.env = None
    equal(sorted(os.listdir(directory)), before, "the files after a damaged backup")
    says(b.ctl("status"), "backup: node 1: the last attempt failed less than 1 min ago: verification failed")
    equal(metrics(port)["failing"], 1, "the metric")

    stalls = fake_age(env, '(head -c 500000; sleep 60) | $AGE "$@"')
    proc = Proc("backup", [program("raftctl"), "backups", "now", "--data-dir", a.data], env.dir / "job.log", stalls)
    text = wait_for(lambda: read_unnamed(proc.pid, directory), 20, "a part of the file")
    equal(report(b, 1)["error"], None, "the error of a running backup")
    os.killpg(proc.pid, signal.SIGKILL)
    proc.wait(10)
    says(report(b, 1)["error"], "killed")
    check(b"RFSC" not in text, "the unfinished backup has plain text")
    equal(sorted(os.listdir(directory)), before, "the files after a killed backup")
    (directory / (max(before) + ".partial.123456")).write_bytes(text)  # as on a file system without O_TMPFILE
    check(".partial." not in a.ctl("check", "latest", "--identity", env.dir / "key"), "the unfinished backup counts as the latest")


def check_retention(a, directory):
    maker = re.search(r"Z-(.*@a)\.backup", min(os.listdir(directory))).group(1)
    foreign = ["20010101T000000Z-other@a.backup", f"20010101T000000Z-{maker}b.backup", f"20010101T000000Z-{maker}.backup.keep", "notes"]
    for name in foreign + [f"20020101T00000{i}Z-{maker}.backup" for i in range(3)]:
        (directory / name).write_text("old")
    for name in directory.glob("*.age"):
        name.unlink()
    made = re.search(r"wrote and verified (\S+)", a.ctl("backups", "now")).group(1)
    equal(sorted(os.listdir(directory)), sorted([*foreign, f"20020101T000002Z-{maker}.backup", Path(made).name]), "the kept files")


def check_full_disk(env, a):
    small = env.dir / "small"
    small.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=3600k", "tmpfs", small], check=True)
    try:
        a.ctl("backups", "on", "--backup-dir", small / "below")
        says(a.ctl("backups", "now", code=1), "would leave less than 900.* KiB free on its disk")
        equal(os.listdir(small / "below"), [], "the files on the full disk")
    finally:
        subprocess.run(["umount", small], check=True)
    says(a.ctl("backups", "now", code=1), "small is not mounted, so backups to .*below would go to the wrong disk")


@limit(120)
def test_a_file_is_extracted_from_last_nights_encrypted_backup(env):
    (key, public), (second_key, second) = new_key(env, "key"), new_key(env, "second")
    (env.dir / "recipients").write_text(f"# the safe\n\n{second}\n")
    directory, (port,) = env.dir / "kept", free_ports(1)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        for wrong, why in ((["--encrypt-to", key], "line 3 is not a public key"), (["--encrypt-to", "age1typo"], "malformed recipient"),
                           (["--backup-keep", 0], "from 1"), (["--backup-dir", a.mount / "in"], "must be outside")):
            said = a.fail("init", *wrong, code=2)
            check(why in said and "SECRET" not in said and not a.data.exists(), f"init {wrong}: {said}")
        a.init("--backup-dir", directory, "--backup-keep", 2, "--encrypt-to", public, "--encrypt-to", env.dir / "recipients",
               "--metrics", f"127.0.0.1:{port}")
        b = cluster.host("b").join(a.invitation, "--no-backups")
        fill(a.mount)
        (a / "color").write_text("blue")
        (a / "evil\x1b[2J\n").write_text("")
        says(b.ctl("status"), "(?m)^backup: none yet$")
        equal((status(b)["backup"], metrics(port)["last_success_seconds"]), (None, 0), "the newest backup of a new cluster")

        backdate(a, 2)
        last = wait_for(lambda: status(b)["backup"], 30, "the supervisor to make the backup that it has missed", every=0.1)
        newest = Path(last["file"])
        equal((last["node"], last["encrypted"], last["without_majority"]), (1, True, False), "the backup")
        equal(list(directory.iterdir()), [newest], "the files")
        equal((directory.stat().st_mode & 0o777, newest.stat().st_mode & 0o777), (0o700, 0o600), "the modes")
        says(b.ctl("status"), f"(?m)^backup: less than 1 min ago, on node 1: {newest}$")
        check(abs(metrics(port)["last_success_seconds"] - time.time()) < 600, "the metric has another date")

        check_extracting(env, a, newest, key)
        check_decrypting(env, newest, second_key)
        check_killed_extract(env, newest, key)
        check_failures(env, a, b, directory, port)
        check_retention(a, directory)
        equal((report(b, 1)["error"], metrics(port)["failing"]), (None, 0), "the error after a good backup")
        check_full_disk(env, a)
        says(a.ctl("backups", "on", "--backup-dir", directory), r"encrypted; the newest 2 are kept\nwarning: 1 older backup ")

        says(b.ctl("destroy", "hard", "--yes"), f"the daily backups on node 1, such as {directory}/")

        b.ctl("upgrade")
        says(b.ctl("backups"), "daily backups: off")
        (b.data / "backups.json").unlink()  # as on a host of an older release
        says(b.ctl("upgrade"), f"daily backups go to {b.data}/backups, not encrypted; the newest 7")
        backdate(b, 2)
        wait_for(lambda: report(a, 2)["last"], 30, "the backup of b", every=0.1)
        says(b.ctl("leave", "--yes"), "kept the backups")
        b.proc.wait(30)
        equal([path.suffix for path in b.data.rglob("*")], ["", ".backup"], "the files of a host that has left")

        equal(b.ctl("extract", "latest", "color")[:4], "blue", "a file on the host that has left")

        c = cluster.host("c")
        (directory / "20010101T000000Z-other@a.backup").unlink()
        says(c.fail("init", "--restore", directory, code=2), "is encrypted")
        equal((c.init("--restore", directory, "--identity", key) / "color").read_text(), "blue", "the restored file")
        says(c.said(), "warning: the new backups are not encrypted")


@limit(90)
def test_a_node_is_backed_up_without_a_majority(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        a.ctl("backups", "on", "--backup-keep", 1)
        a.ctl("set", "color", "blue")
        confirmed = Path(re.search(r"verified (\S+)", a.ctl("backups", "now")).group(1))
        a.ctl("set", "color", "green")
        b.kill()
        wait_for(lambda: status(a)["leader"] is None, 20, "the leader to step down", every=0.1)
        says(a.ctl("backup", env.dir / "none", "--timeout", 0.2, code=3), "--without-majority")
        says(a.ctl("backup", env.dir / "running", "--without-majority"), "not confirmed by a majority.* from node 1,")
        equal(ctl(env, "extract", "running", "color"), b"green", "the file of the running node")
        says(a.ctl("backups", "now", "--timeout", 1), r"no-majority\.backup ")
        says(a.ctl("status"), "backup: less than 1 min ago, on node 1: .*made without a majority.*according to the nodes that respond")
        says(ctl(env, "backup", "none", "--from-data", a.data / "nodes" / "1", code=1), "in use|uses|running")

        a.kill()  # the last changes are only in the log
        before = tree(a.data / "nodes" / "1")
        ctl(env, "backup", "list", "--from-data", a.data / "nodes" / "1")
        says(a.ctl("backups", "now", "--timeout", 0.2), "(?s)no-majority.*never acknowledged")
        equal(tree(a.data / "nodes" / "1"), before, "the directory of the stopped node")
        equal(a.ctl("extract", "latest", "color")[:5], "green", "the file of the stopped node")
        check(confirmed.exists() and len(os.listdir(confirmed.parent)) == 2, "not only the newest and the confirmed backup are kept")
        says(ctl(env, "backup", "none", "--from-data", env.dir, code=1), "not the data directory")
        equal(list(env.dir.glob("none*")), [], "files of failed backups")

    with Cluster(env.dir / "new", 1, start=False) as new:
        new.ctl("restore", env.dir / "list", "--id", 1)
        new.start(1)
        equal(new.ctl("get", "color").stdout.strip(), b"green", "the restored file")


@limit(60)
def test_without_a_majority_the_node_with_the_most_changes_sends_the_backup(env):
    with env.cluster(4) as cluster:
        cluster.stop(1)
        cluster.ctl("set", "color", "blue")
        cluster.wait_agreed()
        cluster.kill(2, 3)
        wait_for(lambda: cluster.leader_now() is None, 20, "the cluster to have no leader")
        cluster.start(1)
        wait_for(lambda: 1 in cluster.status(), 10, "node 1")
        says(text_of(cluster.ctl("backup", env.dir / "backup", "--without-majority")), "from node 4,")
        equal(ctl(env, "extract", "backup", "color"), b"blue", "the newest value")


@limit(60)
def test_backups_and_stopped_nodes_of_the_old_releases_are_extracted(env):
    key, contents = "flushed/size-300000", pattern("flushed 300000", 300_000)
    name = "n" * 248  # leaves no room for ".partial"
    for release in RELEASES:
        manifest = unpack(f"{release}/backup", env.dir / release)
        files = list(manifest["tree"])
        if "keys" in manifest:
            files += [".raft/keys", *manifest["keys"]["table"]]
        listed = json.loads(ctl(env, "extract", f"{release}/backup", "--list", "--json"))
        equal(len(listed), len(files) - 1, f"the number of keys of {release}, without the top directory")
        equal(ctl(env, "extract", f"{release}/backup", key), contents, f"a file of {release}")
        unpack(f"{release}/cluster", env.dir / release)
        ctl(env, "backup", name, "--from-data", f"{release}/data/1")
        equal(ctl(env, "extract", name, key), contents, f"a file of a node of {release}")
