"""Settings for the backups of all hosts, and copies through Debian's rclone. programs_s3.py has a real S3 server."""

import json
import os
import shutil
import socket

from backup_tools import back_up, backdate, ctl, metrics, new_key, report
from commands import says
from harness import Proc, check, equal, free_ports, limit, program, slow
from managed import ManagedCluster
from rclone import SECRET, check_no_secret, define_remote, fake_rclone


@limit(120)
def test_hosts_follow_the_settings_of_the_cluster(env):
    (key, public), (own_key, own) = new_key(env, "key"), new_key(env, "own")
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        says(a.ctl("backups", "on", "--for-cluster", code=2), "needs --encrypt-to")
        a.ctl("backups", "on", "--for-cluster", "--encrypt-to", public)
        b = cluster.host("b").join(a.invitation)
        says(b.said(), ", encrypted; the newest 7")
        made = back_up(b)
        says(ctl(env, "check", made, code=2), "is encrypted")
        made.rename(made.with_name("2001" + made.name[4:]))
        a.ctl("backups", "on", "--for-cluster", "--backup-keep", 1)
        equal([back_up(b)], list(made.parent.glob("*.age")), "the backups after another host has changed the number")
        b.ctl("check", "latest", "--identity", key)

        released = {"enabled_since": 0, "directory": str(made.parent), "keep": 3, "encrypt_to": [own]}
        (b.data / "backups.json").write_text(json.dumps(released))
        says(b.ctl("backups"), "(?s)keep: 3.*the cluster encrypts backups; this host has its own setting")
        ctl(env, "check", back_up(b), "--identity", own_key)
        b.ctl("backups", "on", "--no-encryption", "--backup-keep", 7)
        says(b.ctl("backups"), "keep: 7\nnot encrypted")
        says(b.ctl("backups", "on", "--follow-cluster", "--yes"), ", encrypted; the newest 1")

        a.kill()
        b.kill()
        says(back_up(b, "--timeout", 0.2).name, r"no-majority\.backup\.age$")
        (b.data / "backups-of-cluster.json").unlink()
        says(b.ctl("backups", "now", "--timeout", 0.2, code=3), "does not know whether the cluster encrypts")
        equal(list(made.parent.glob("*.backup")), [], "the backups without encryption")
        says(a.ctl("check", a.data / "nodes" / "1"), "digest")


def check_refusals(a, config, public):
    on = ["backups", "on", "--rclone-config", config, "--copy-to"]
    says(a.ctl(*on, "far:x", code=2), "unencrypted backups are not copied off")
    a.ctl("backups", "on", "--for-cluster", "--encrypt-to", public, "--backup-keep", 2)
    for remote in (f":local,pass={SECRET}:x", f"far,pass=a/{SECRET}:x", f"far://me:{SECRET}@127.0.0.1"):
        for said in (a.ctl(*on, remote, code=2), a.ctl("extract", remote, "color", code=2), a.fail("init", "--restore", remote, code=2)):
            check("NAME:PATH" in said and SECRET not in said, said)
    says(a.ctl(*on, "typo:x", code=2), "didn't find section")
    config.write_text(config.read_text() + "[near]\ntype = local\n")
    for path in a / "copies", a.data / "backups":
        says(a.ctl(*on, f"near:{path}", code=2), "is on this host")
    config.chmod(0o644)
    says(a.ctl(*on, "far:x", code=2), "other users have access")
    config.chmod(0o600)
    equal(report(a, 1)["copy"], None, "the copy after refused settings")


@limit(120)
def test_a_cluster_is_restored_from_the_copy(env):
    (key, public), far, (port,) = new_key(env, "key"), env.dir / "far" / "my site", free_ports(1)
    config = define_remote(env, type="alias", remote=far.parent)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--metrics", f"127.0.0.1:{port}")
        check_refusals(a, config, public)
        a.env = {"RCLONE_CONFIG": str(config)}
        a.ctl("backups", "on", "--copy-to", "far:my site")
        a.env = None
        says(a.ctl("status"), "backup copy: none yet")
        says(a.ctl("backups", "on", "--no-encryption", code=2), "unencrypted backups are not copied off")

        c = json.loads(a.ctl("status", "--json"))["cluster"]  # a random name needs no id, so the copies are named as in 0.3
        kept = ["notes", *(f"20030101T000000Z-{c}@{rest}" for rest in ("a.backup.age", "a.backup.keep", "b.backup.partial.upload")),
                f"20010101T000000Z-{c}@ab.backup", "20010101T000000Z-other@a.backup"]
        for name in [*kept, f"20020101T000000Z-{c}@a.backup.age", f"20040101T000000Z-{c}@a.backup.age.partial.upload",
                     f"20050101T000000Z-{c}@a.backup.age.partial.upload.1f2e3d4c.partial"]:
            (far / name).write_text("old")
        a.ctl("set", "color", "blue")
        made = back_up(a)
        equal(sorted(os.listdir(far)), sorted([*kept, made.name]), "the files at the target")
        says(a.ctl("status"), r"backup copy: (less than 1|\d) min ago, from node 1 to far:my site")
        says(a.ctl("doctor", code=None), r"last off-site copy: (less than 1|\d) min ago")
        equal(metrics(port)["copy_last_success_seconds"], metrics(port)["last_success_seconds"], "the metric")
        says(a.ctl("extract", f"far:my site/{made.name}", "color", "--identity", key), "^blue")
        says(a.ctl("check", "far:absent", code=1), "no such file or directory")

        a.kill()
        shutil.rmtree(a.data)
        (far / kept[-1]).unlink()
        b = cluster.host("b").init("--restore", "far:my site", "--identity", key, "--rclone-config", config)
        equal((b / "color").read_text(), "blue", "the restored file")
        says(b.said(), ", encrypted; the newest 2")


@limit(120)
def test_a_restore_keeps_the_settings_of_its_host_and_the_old_copies(env):
    (key, public), far, near = new_key(env, "key"), env.dir / "far", env.dir / "near"
    config = define_remote(env, type="alias", remote=far)

    def leave():
        a.ctl("leave", "--force", "--yes")
        a.proc.wait(30)

    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--cluster-name", "prod", "--backup-dir", near, "--backup-keep", 1, "--encrypt-to", public)
        a.ctl("backups", "on", "--copy-to", "far:", "--rclone-config", config)
        old = back_up(a)
        contents = old.read_bytes()
        backdate(a, 9)
        leave()
        a.init("--restore", old, "--identity", key, "--cluster-name", "prod")
        says(a.said(), "this host copies each backup to far:")
        says(a.ctl("status"), "backup copy: none yet")
        equal(report(a, 1)["overdue"], False, "whether the first backup of the new cluster is overdue")
        back_up(a)
        new = back_up(a)
        for place in near, far:
            equal(sorted(os.listdir(place)), sorted([old.name, new.name]), f"the files in {place}")
            equal((place / old.name).read_bytes(), contents, "the restored backup")
        says(new.name, r"\.age$")

        a.ctl("backups", "off")
        leave()
        says(a.init("--restore", new, "--identity", key).said(), "daily backups are off")
        leave()
        says(a.init().said(), "not encrypted; the newest 7")  # another cluster starts with the defaults
        leave()
        says(a.init("--restore", new, "--identity", key).said(), "does not copy its backups off-site")


def check_hanging_target(env, a):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        define_remote(env, type="webdav", url=f"http://127.0.0.1:{silent.getsockname()[1]}/{SECRET}", bearer_token=SECRET)
        first = Proc("backup", [program("raftctl"), "backups", "now", "--data-dir", a.data, "--timeout", 600], env.dir / "job.log")
        silent.settimeout(slow(30))
        with silent.accept()[0]:
            a.env = fake_rclone(env, "lsf", "exec sleep 600")
            says(a.ctl("backups", "now", "--timeout", slow(0.5), code=1), "(?s)wrote and verified.*timed out after")
            a.env = None
            first.popen.terminate()
            equal(first.wait(10), 1, "the exit code of the interrupted copy")
    said = a.ctl("backups", "now", code=1)
    check("connection refused" in said and SECRET not in said, said)


@limit(120)
def test_a_failed_copy_is_reported_and_does_not_stop_the_backup(env):
    far, (port,) = env.dir / "far", free_ports(1)
    config = define_remote(env, type="alias", remote=far)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--metrics", f"127.0.0.1:{port}")
        a.ctl("backups", "on", "--copy-to", "far:", "--rclone-config", config, "--copy-unencrypted")
        for damage, why in (("tr R r", "differs from"), ("head -c -1", "is shorter than")):
            a.env = fake_rclone(env, "cat", f'$RCLONE "$@" | {damage}')
            check(back_up(a, code=1).exists(), "the local backup is missing")
            says(a.ctl("status"), f"backup copy: node 1: .*the copy {why} the backup")
            equal([file.suffix for file in far.iterdir()], [".upload"], "the files at the target")
        check_hanging_target(env, a)
        says(a.ctl("doctor", code=1), "copying the backup to far: failed")
        equal([metrics(port)[name] for name in ("failing", "copy_failing", "copy_last_success_seconds")], [0, 1, 0], "the metrics")
        check_no_secret(a)

        define_remote(env, type="alias", remote=far)
        equal([back_up(a).name], os.listdir(far), "the files after a good copy")
        equal(report(a, 1)["copy"]["error"], None, "the error after a good copy")
        settings = a.data / "backups.json"  # as if another host had ended the cluster's encryption
        settings.write_text(json.dumps({**json.loads(settings.read_text()), "copy_unencrypted": False}))
        says(a.ctl("backups", "now", code=1), "unencrypted backups are not copied off")
        a.ctl("backups", "on", "--no-copy")
        equal(report(a, 1)["copy"], None, "the copy after --no-copy")
