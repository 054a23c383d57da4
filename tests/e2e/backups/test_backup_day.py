"""What must hold on the day when a backup is needed: it exists, it is the right one, and its failures were reported."""

import json
import os
import re
import shutil
import signal

from backup_tools import back_up, new_key, on_terminal, unfinished_files
from commands import says
from harness import Proc, check, equal, errno_of, limit, program, run, wait_for
from make_trees import fill
from managed import ManagedCluster
from rclone import SECRET, define_remote, fake_rclone
from saved_copies import wait_stale
from trees import tree


def warnings(host):
    return " ".join(json.loads(host.ctl("status", "--json"))["warnings"])


def copy_to(host, config, *options):
    return host.ctl("backups", "on", "--copy-to", "far:", "--rclone-config", config, "--copy-unencrypted", "--backup-keep", 1, *options)


def lose(host):
    host.kill()
    shutil.rmtree(host.data)


@limit(120)
def test_a_new_cluster_with_the_same_names_keeps_the_copies_of_the_lost_one(env):
    far = env.dir / "far"
    config = define_remote(env, type="alias", remote=far)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--cluster-name", "prod")
        copy_to(a, config)
        a.ctl("set", "color", "blue")
        lost = back_up(a).name
        of_0_3 = "20010101T000000Z-prod@a.backup"
        shutil.copy(far / lost, far / of_0_3)
        lose(a)

        a.init("--cluster-name", "prod")
        copy_to(a, config)
        first = back_up(a).name
        older = (far / first).rename(far / ("2002" + first[4:]))
        says(a.ctl("backups", "now"), "warning: far: contains 2 backups from other clusters")
        check(not older.exists() and {lost, of_0_3} < set(os.listdir(far)), f"the copies: {os.listdir(far)}")
        wait_for(lambda: "2 backups of other clusters" in warnings(a), 10, "the warning in status")
        says(a.ctl("doctor", code=None), "of other clusters")

        b = cluster.host("b")
        (far / of_0_3).unlink()
        (far / lost).rename(far / (lost := "2003" + lost[4:]))
        said = b.fail("init", "--restore", "far:", "--rclone-config", config, code=2)
        says(said, rf"cluster 2: 1 backup since 2003-\d\d-\d\d; latest \([\d.]+ \w+\): far:{re.escape(lost)}")
        equal(run([program("raftctl"), "restore", far, "--cluster", a.toml, "--id", 1], env.dir, 30).returncode, 2, "the exit code")
        code, said = on_terminal(env, b"cluster 1?", b"n\ny", "restore", far, "--cluster", a.toml, "--id", 1, "--data-dir", env.dir / "new")
        check(code == 0 and f"reading {far / lost}" in said, said)
        b.env = {"RCLONE_PROGRESS": "true"}
        b.init("--restore", f"far:{lost}", "--rclone-config", config)
        equal((b / "color").read_text(), "blue", "the restored file")


@limit(120)
def test_a_remote_that_forbids_deleting_gets_each_copy_once(env):
    far = env.dir / "far"
    config = define_remote(env, type="alias", remote=far)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        a.env = fake_rclone(env, 'deletefile "*|*" moveto', f"echo >>{env.dir}/refused; echo AccessDenied >&2; exit 1")
        a.init()
        says(copy_to(a, config), "does not allow deletion")
        first = back_up(a).name
        older = (far / first).rename(far / ("2002" + first[4:]))
        equal({file.name for file in far.glob("2*")} | {back_up(a).name}, {file.name for file in far.glob("2*")}, "the copies")
        check(older.exists(), "an old copy was deleted")
        equal((env.dir / "refused").read_text(), "\n", "the refused calls: only that of the probe")


@limit(120)
def test_failures_are_warnings_and_name_their_reason(env):
    config = define_remote(env, type="alias", remote=env.dir / "far", password="swordfish")
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        a.env = fake_rclone(env, "touch", '[ -n "$SSH_AUTH_SOCK$IS_OPEN" ] || exit 1; exec $RCLONE "$@"') | {"SSH_AUTH_SOCK": ""}
        a.init()
        a.env = a.env | {"IS_OPEN": "1"}
        says(a.ctl("backups", "on", "--copy-to", "far:", "--rclone-config", config, "--copy-unencrypted", code=2),
             "would not be able to upload its copy")
        fake_rclone(env, "copyto", f"echo 2026/01/01 Failed to copy: 507 QuotaExceeded for swordfish at https://{SECRET}@x >&2; exit 1")
        copy_to(a, config)
        back_up(a, code=1)
        says(warnings(a), r"backup copy: node 1: .*Failed to copy: 507 QuotaExceeded for \.\.\. at \.\.\.$")
        (env.dir / "gone").mkdir()
        a.ctl("backups", "on", "--no-copy", "--backup-dir", env.dir / "gone")
        (env.dir / "gone").rmdir()
        a.ctl("backups", "now", code=1)
        says(warnings(a), "^backup: node 1: the last attempt failed")


@limit(120)
def test_keys_for_the_cluster_need_age_on_every_host(env):
    (_, public), path = new_key(env, "key"), env.dir / "path"
    path.mkdir()
    for name in filter(None, map(shutil.which, ("fusermount3", "mount", "umount"))):
        (path / os.path.basename(name)).symlink_to(name)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.host("a").init(), cluster.host("b")
        b.env = {"PATH": str(path)}
        b.join(a.invitation)
        says(a.ctl("backups", "on", "--for-cluster", "--encrypt-to", public, code=2), r"node 2.*where age is not installed")
        says(a.ctl("backups"), "not encrypted")
        a.ctl("backups", "on", "--for-cluster", "--encrypt-to", public, "--yes")


@limit(120)
def test_a_host_reads_its_saved_copy_until_it_joins_the_restored_cluster(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        a.ctl("set", "color", "blue")
        web = cluster.host("web").join(a.invite("--role", "client"), "--mount-only")
        copy = web.add_copy()
        a.ctl("backup", env.dir / "backup")
        wait_for(lambda: b"blue" in web.saved_bytes(), 30, "the copy")
        lose(a)
        a.init("--restore", env.dir / "backup")
        a.ctl("set", "color", "green")
        web.wait_said("rejects this program, or is rejected by it")
        wait_stale(copy)
        equal((copy / "color").read_text(), "blue", "the file after the restore")
        web.stop()

        invitation = a.invite("--role", "client")
        a.ctl("token", "revoke", json.loads(a.ctl("token", "list", "--json"))["tokens"][-1]["id"])
        web.fail("join", *invitation, "--mount-only", code=4)
        web.start()
        equal((copy / "color").read_text(), "blue", "the file after a refused token and a restart")
        web.stop()
        web.join(a.invite("--role", "client"), "--mount-only")
        equal((web / "color").read_text(), "green", "the file after the join")
        wait_for(lambda: errno_of((copy / "color").read_text) == "ok" and (copy / "color").read_text() == "green", 20, "the new copy")


@limit(120)
def test_a_backup_has_nothing_of_files_without_a_name(env):
    old, kept = b"an old password", env.dir / "backup"
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        fill(a.mount)
        (a / "tree").mkdir()
        for name, copies in {"small": 1, "large": 10_000, "open": 1, "cut": 200_000, **{f"tree/{i}": 1 for i in range(100)}}.items():
            (a / name).write_bytes(old * copies)
        os.setxattr(a / "small", "user.note", old)
        os.link(a / "hard", a / "tree" / "still-named")
        os.symlink(old, a / "link")
        with open(a / "open", "rb") as reader:
            for name in "small", "large", "open", "link":
                (a / name).unlink()
            os.truncate(a / "cut", 0)
            a.ctl("delete", "-r", "tree")
            a.ctl("backup", kept)
            equal(reader.read(), old, "the open file")
        check(old not in kept.read_bytes(), "the backup has the removed contents")
        b = cluster.host("b").init("--restore", kept)
        equal(tree(b.mount), wait_for(lambda: (found := tree(a.mount))["hard"][4] == 2 and found, 20, "the removal"), "the restored files")
        b.ctl("check", back_up(b))

        says(a.ctl("backups", "on", "--with-history"), "destroy")
        a.ctl("snapshot", "create", "before")
        c = cluster.host("c").init("--restore", back_up(a))
        says(c.ctl("snapshot", "list"), "before")


@limit(60)
def test_an_interrupted_backup_leaves_no_file(env):
    age = env.dir / "slow" / "age"
    age.parent.mkdir()
    age.write_text(f'#!/bin/sh\nls -l /proc/$PPID/fd | grep -qF "{env.dir}/#" && read -r _ <{env.dir}/gate\n'
                   f'exec {shutil.which("age")} "$@"\n')
    age.chmod(0o755)
    os.mkfifo(env.dir / "gate")
    gate = os.open(env.dir / "gate", os.O_RDWR)
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "--file", program("raftctl"), "large")
        job = Proc("backup", [program("raftctl"), "--cluster", cluster.toml, "backup", env.dir / "backup", "--encrypt-to",
                              new_key(env, "key")[1]], env.dir / "job.log", {"PATH": f"{age.parent}:{os.environ['PATH']}"})
        wait_for(lambda: unfinished_files(job, env.dir), 20, "the unfinished file")
        job.popen.send_signal(signal.SIGINT)
        os.write(gate, b"\n\n\n")
        check(job.wait(20) != 0, "the interrupted backup has succeeded")
        equal(list(env.dir.glob("backup*")), [], "the files after Ctrl-C")
    os.close(gate)
