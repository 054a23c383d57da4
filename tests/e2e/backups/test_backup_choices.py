"""Backups with wrong clocks and wrong keys, the names of archives, and what commands say before they replace data."""

import json
import os
import re
import shutil
import signal
import subprocess
import tarfile
import time
from pathlib import Path

from backup_tools import DAY, backdate, ctl, fake_age, metrics, new_key, on_terminal
from commands import says
from harness import TREE, Skipped, check, equal, free_ports, limit, program, run, slow, text_of, wait_for
from managed import ManagedCluster

BOM = b"\xef\xbb\xbf"


def dated(days, rest):
    return time.strftime("%Y%m%dT%H%M%SZ-", time.gmtime(time.time() + days * DAY)) + rest


def nightly(host, value, days):
    """Make a daily backup with this value, as if the clock were wrong by `days`. Returns its path."""
    host.ctl("set", "conf", value)
    path = Path(re.search(r"verified (\S+)", host.ctl("backups", "now")).group(1))
    return path.rename(path.with_name(dated(days, path.name.split("Z-", 1)[1])))


@limit(60)
def test_the_newest_data_counts_whatever_the_clock_said(env):
    key, public = new_key(env, "key")
    with env.cluster(1) as cluster:
        for name in ("plain", "encrypted"):
            (env.dir / name).mkdir()
        for value, days in (("ahead", 365), ("right", 0), ("behind", -365)):
            cluster.ctl("set", "conf", value)
            cluster.ctl("backup", env.dir / "plain" / dated(days, "c@h.backup"))
            cluster.ctl("backup", env.dir / "encrypted" / dated(days, "c@h.backup.age"), "--encrypt-to", public)
    done = run([program("raftctl"), "extract", env.dir / "plain", "conf"], env.dir)
    says(text_of(done), "(?s)behind.*has a later timestamp, but its data is not newer")
    equal(ctl(env, "extract", "encrypted", "conf", "--identity", "-", data=key.read_bytes()), b"behind", "the encrypted value")
    (env.dir / "plain" / dated(0.01, "c@h.backup")).write_text("damaged" * 9)
    says(ctl(env, "check", "plain", code=1), "not a backup, or it is damaged")


@limit(90)
def test_daily_backups_with_the_oldest_data_are_deleted(env):
    key, public = new_key(env, "key")
    directory = env.dir / "kept"
    options = ("--cluster-name", "same", "--backup-dir", directory, "--backup-keep", 3, "--encrypt-to", public)
    with ManagedCluster(env.dir / "first", quick_end=True) as cluster:
        a = cluster.host("a").init(*options)
        try:
            os.setxattr(directory, "user.test", b"")
        except OSError as e:
            raise Skipped("no extended attributes here") from e
        for i in range(30):
            (a / f"file{i}").write_text("raises the log index")
        made = [nightly(a, value, days) for value, days in (("1", 365), ("2", -2), ("3", -400), ("4", -500), ("5", -1))]
        equal(sorted(directory.iterdir()), sorted(made[2:]), "the kept backups")
    with ManagedCluster(env.dir / "second", quick_end=True) as cluster:
        a = cluster.host("a").init(*options)
        nightly(a, "new cluster", 0)
        ctl(env, "extract", directory, "conf", "--identity", key, code=2)
        equal(ctl(env, "--data-dir", a.data, "extract", directory, "conf", "--identity", key), b"new cluster", "its value")


@limit(60)
def test_a_backup_from_the_future_is_not_called_recent(env):
    if shutil.which("faketime") is None or slow(1) != 1:
        raise Skipped("this needs faketime, and a build without sanitizers")
    (port,) = free_ports(1)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--metrics", port, "--no-backups")
        a.ctl("backups", "on")
        a.proc.signal(signal.SIGSTOP)  # the supervisor would at once make a backup with the right date
        try:
            done = run(["faketime", "--exclude-monotonic", "-f", "+30d", program("raftctl"), "--data-dir", a.data, "backups", "now"],
                       env.dir)
            equal(done.returncode, 0, f"exit code after {text_of(done)}")
            says(a.ctl("status"), "backup: of unknown age, because its timestamp is in the future, on node 1")
            says(a.ctl("doctor", code=None), "the last backup has a timestamp in the future")
            equal(metrics(port)["last_success_seconds"], 0, "the metric")
            backdate(a, -30)
        finally:
            a.proc.signal(signal.SIGCONT)
        wait_for(lambda: metrics(port)["last_success_seconds"], 30, "a backup with the right date", every=0.1)
        a.kill()


def test_the_timer_runs_each_night_when_summer_time_begins_or_ends(env):
    if shutil.which("systemd-analyze") is None:
        raise Skipped("no systemd-analyze here")
    (calendar,) = re.findall(r"(?m)^OnCalendar=(.*)", (TREE / "contrib/systemd/raftfs-backup.timer").read_text())
    for zone in ("Europe/Helsinki", "Europe/Berlin", "Europe/London", "America/New_York", "America/Santiago", "Pacific/Chatham"):
        done = run(["systemd-analyze", "calendar", "--base-time=2026-12-31 12:00", "--iterations=365", calendar], env.dir, env={"TZ": zone})
        days = re.findall(r"(?:elapse|#\d+): \w+ (\S+)", text_of(done))
        equal((len(set(days)), days[-1]), (365, "2027-12-31"), f"the number of nights in {zone}, and the last one")


@limit(60)
def test_a_problem_with_a_key_is_named_and_is_no_damage(env):
    key, public = new_key(env, "key")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-a", "1", "-N", "right", "-f", env.dir / "ssh"], check=True)
    (env.dir / "recipients").write_bytes(BOM + f"{public} \r\n\r\n  # a comment\r\n".encode() + BOM + (env.dir / "ssh.pub").read_bytes())
    (env.dir / "windows").write_bytes(BOM + key.read_bytes().replace(b"\n", b"\r\n"))
    with env.cluster(1) as cluster:
        cluster.ctl("backup", env.dir / "backup", "--encrypt-to", env.dir / "recipients")
        says(ctl(env, "check", "backup", "--identity", "windows").decode(), "a good backup")
        for encoding in ("utf-16", "utf-16-be"):
            (env.dir / "wide").write_text(key.read_text(), encoding)
            says(ctl(env, "check", "backup", "--identity", "wide", code=2), "--identity wide: the file is in UTF-16")
            says(ctl(env, "backup", "none", "--encrypt-to", "wide", code=2), "--encrypt-to wide: the file is in UTF-16")
        restore = ["restore", "--cluster", cluster.toml, "--data-dir", "new"]
        for command, answer, code, words in ((["check"], b"right", 0, "a good backup"), (["check"], b"wrong", 4, "wrong passphrase"),
                                             (["extract", "--list"], b"", 4, "wrong passphrase"),
                                             (restore, b"wrong", 4, "wrong passphrase")):
            got, said = on_terminal(env, b"Enter passphrase", answer, *command, "backup", "--identity", "ssh")
            check(got == code and words in said and "damaged" not in said, f"{command} with {answer}: exit code {got}, {said}")
    done = run(["setsid", "--wait", program("raftctl"), "check", "backup", "--identity", "ssh"], env.dir, cwd=env.dir)
    check(done.returncode == 2 and "has a passphrase" in text_of(done), f"without a terminal: {text_of(done)}")


def test_a_backup_is_encrypted_to_a_post_quantum_key(env):
    if subprocess.run(["age-keygen", "-pq", "-o", env.dir / "key"], capture_output=True, check=False).returncode != 0:
        raise Skipped("this needs age 1.3")
    (env.dir / "public").write_bytes(subprocess.run(["age-keygen", "-y", env.dir / "key"], capture_output=True, check=True).stdout)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--encrypt-to", env.dir / "public")
        a.ctl("backups", "now")
        says(a.ctl("check", "latest", "--identity", env.dir / "key"), "a good backup")


@limit(60)
def test_backups_on_refuses_what_fails_at_night_and_says_what_it_drops(env):
    (_, first), (_, second) = new_key(env, "first"), new_key(env, "second")
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        a.env = fake_age(env, f'case "$*" in *{second}*) echo "age: error: no plugin" >&2; exit 1;; esac; exec $AGE "$@"')
        a.init("--encrypt-to", first)
        a.env = None
        before = (a.data / "backups.json").read_text()
        says(a.ctl("backups", "on", "--encrypt-to", second, code=2),
             "nightly backup would not be able to encrypt: .*no plugin.*only in .*fake")
        for days in (-1, -2, -3):
            nightly(a, "value", days)
        code, said = on_terminal(env, b"[y/N]", b"n", "--data-dir", a.data, "backups", "on", "--backup-keep", 2)
        check(code == 1 and "delete the oldest 2 of this host's 3 backups" in said, f"exit code {code}: {said}")
        equal((a.data / "backups.json").read_text(), before, "the settings")
        check("will " not in a.ctl("backups", "on", "--backup-keep", 3, "--encrypt-to", first), "a notice although nothing is dropped")
        says(a.ctl("backups", "on", "--encrypt-to", new_key(env, "third")[1], "--yes"),
             f"the key {first} will not be able to decrypt new backups")
        code, said = on_terminal(env, b"[y/N]", b"n", "--data-dir", a.data, "backups", "on", "--backup-keep", 1, "--yes")
        equal(code, 0, f"exit code after {said}")
        equal(json.loads((a.data / "backups.json").read_text())["keep"], 1, "the setting")


@limit(60)
def test_a_read_only_directory_is_refused_but_does_not_prevent_a_restart(env):
    if os.geteuid() != 0:
        raise Skipped("only root can mount a tmpfs")
    disk = env.dir / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", disk], check=True)
    try:
        with ManagedCluster(env.dir, quick_end=True) as cluster:
            a = cluster.host("a").init("--backup-dir", disk)
            subprocess.run(["mount", "-o", "remount,ro", disk], check=True)
            says(a.ctl("backups", "on", "--backup-dir", disk, code=2), "cannot create files there: Read-only")
            a.kill()
            a.start()
            says(a.said(), "warning: cannot set up the daily backups")
    finally:
        subprocess.run(["umount", disk], check=True)


@limit(60)
def test_the_ending_of_a_name_chooses_the_archive(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "blue")
        for name, magic in (("x.txz", b"\xfd7zXZ"), ("X.TAR", b""), ("x.Tar.GZ", b"\x1f\x8b"), ("x.tbz2", b"BZh"), ("x.tzst", b"\x28\xb5"),
                            ("x.tar.lz", b"LZIP"), ("x.tar.lz4", b"\x04\x22"), ("x.tlz", b"\x5d")):
            cluster.ctl("export", env.dir / name, "app")
            check((env.dir / name).read_bytes().startswith(magic), f"{name} has another compression")
            cluster.ctl("import", env.dir / name, name)
            equal(cluster.ctl("get", f"{name}/conf").stdout.strip(), b"blue", f"the value from {name}")
        check(tarfile.is_tarfile(env.dir / "X.TAR"), "X.TAR is no tar file")
        cluster.ctl("backup", env.dir / "backup")
        for name in ("x.zip", "x.7Z", "x.gz", "x.tar.age"):
            says(text_of(cluster.ctl("export", env.dir / name, code=2)), "is not supported")
            says(ctl(env, "extract", "backup", "--to", name, code=2), "is not supported")
            check(not (env.dir / name).exists(), f"{name} was created")
        cluster.ctl("export", f"{env.dir}/x.zip/", "app")
        cluster.ctl("import", env.dir / "x.zip", "again")
        says(ctl(env, "extract", "backup", "--to", "X.TAR", code=1), "does not overwrite files")


@limit(60)
def test_import_says_what_it_replaces(env):
    (env.dir / "new" / "dir").mkdir(parents=True)
    for name in ("a", "dir/b"):
        (env.dir / "new" / name).write_text("new")
        os.utime(env.dir / "new" / name, ns=(0, 1_500_000_000))
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/other", "stays")
        equal(cluster.ctl("import", env.dir / "new", "app").stderr, b"", "the notice if nothing is replaced")
        equal(cluster.ctl("import", env.dir / "new", "app").stderr, b"", "the notice if the same files are imported again")
        for name in ("a", "dir/b"):
            cluster.ctl("set", f"app/{name}", "old")
        (env.dir / "new" / "dir").chmod(0o711)
        (env.dir / "new" / "added").mkdir()
        (env.dir / "new" / "added" / "c").write_text("new")
        subprocess.run(["tar", "-cf", env.dir / "new.tar", "-C", env.dir / "new", "."], check=True)
        for source in ("new", "new.tar"):
            code, said = on_terminal(env, b"[y/N]", b"n", "--cluster", cluster.toml, "import", source, "app")
            equal(code, 1, f"exit code after {said}")
            says(said, r"replaces 2 existing files \(.*app/dir/b.*\), and changes the mode or owner of 1 existing directory \(app/dir\)")
        equal(cluster.ctl("get", "app/a").stdout.strip(), b"old", "the value after a refusal")
        cluster.ctl("ls", "app/added", code=1)
        says(text_of(cluster.ctl("import", env.dir / "new.tar", "app", "--yes")), "replaces 2 existing files")
        equal(on_terminal(env, b"[y/N]", b"y", "--cluster", cluster.toml, "import", "new", "app")[0], 0, "exit code after yes")
        equal(cluster.ctl("get", "app/a").stdout.strip(), b"new", "the imported value")
