"""`raftctl mount` on hosts with --foreground. booted_mounts.py tests it under systemd."""

import fcntl
import json
import os
import re
import signal
import subprocess

from doctor import Doctor
from handovers import status_of
from harness import check, equal, errno_of, is_mounted, limit, wait_for
from lock_checks import try_flock
from managed import ManagedCluster

AVAILABLE = "ro,read=available,patience=0.4"
NOBODY = 65534


def listed(host):
    """{path: state} of the further mounts."""
    main, *others = json.loads(host.ctl("mount", "list", "--json"))["mounts"]
    equal((main["path"], main["kind"]), (str(host.mount), "main"), "the first mount in the list")
    return {m["path"]: m["state"] for m in others}


def files_with(directory, secret):
    return [path for path in directory.rglob("*") if path.is_file() and secret.encode() in path.read_bytes()]


def read_as_nobody(directory, name):
    """The program starts in the mount, because the directories of the test above it are private."""
    done = subprocess.run(["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "cat", name], cwd=directory,
                          capture_output=True, text=True, timeout=20)
    return done.stdout + done.stderr


def wait_mounted(*paths):
    wait_for(lambda: all(errno_of(os.stat, path / ".raft") == "ok" for path in paths), 30, f"the mounts at {paths}")


@limit(120)
def test_a_mount_lasts_across_restarts_until_it_is_removed(env):
    with ManagedCluster(env.dir) as cluster:
        a, site, work = cluster.host("a").init(), env.dir / "srv/www/site", env.dir / "work"
        a.ctl("set", "nginx/page", "blue")
        a.ctl("mount", "add", site, "-o", AVAILABLE, "-o", "subdir=nginx")
        equal((read_as_nobody(site, "page"), errno_of(os.mkdir, site / "new")), ("blue", "EROFS"), "a read by another user, and a change")
        work.mkdir()
        a.ctl("mount", "add", work)
        (work / "nginx/page").write_text("red")
        equal(listed(a), {str(site): "ok", str(work): "ok"}, "the further mounts")
        check(re.search(rf"^{site} +added +ok +{AVAILABLE},subdir=nginx$", a.ctl("mount"), re.M), "the table lacks the mount")
        check(not (a.data / "saved").exists(), "a host with a node keeps a saved copy")
        wait_for(lambda: all(str(path) in a.ctl("status") for path in (a.mount, site, work)), 15, "status to show all mounts")

        crashed = status_of(site, "pid")
        os.kill(int(crashed), signal.SIGKILL)
        a.wait_said(f"the raftfs of {site} was ended by signal 9")
        equal((site / "page").read_text(), "red", "the page after a crash")
        a.stop()
        equal(listed(a), {str(site): "unmounted", str(work): "unmounted"}, "the mounts of the stopped host")
        check("raftfs is stopped" in a.ctl("mount", "add", env.dir / "late", code=1), "add does not say that the host is stopped")
        a.ctl("mount", "remove", work)
        a.start()
        wait_mounted(a.mount, site)
        equal(((site / "page").read_text(), os.listdir(work)), ("red", []), "the kept and the removed mount after a restart")

        with open(site / "page"):
            a.ctl("mount", "remove", f"{site}/")
        equal((listed(a), is_mounted(site), (env.dir / "srv").exists()), ({}, False, False), "what is left of the mount")
        a.ctl("mount", "add", site, "-o", "subdir=nginx")
        (site / "page").write_text("green")
        equal(a.ctl("get", "nginx/page"), "green", "a write through the mount with its new options")


@limit(120)
def test_a_refused_mount_leaves_nothing_behind(env):
    with ManagedCluster(env.dir) as cluster:
        a = cluster.host("a").init()
        a.ctl("set", "app/file", "x")
        web = cluster.host("web").join(a.invite("--role", "client"), "--mount-only")
        used, new, full = env.dir / "used", env.dir / "parent/new", env.dir / "full"
        web.ctl("mount", "add", used)
        (full / "file").mkdir(parents=True)
        (env.dir / "link").symlink_to(web / "app")
        record = (web.data / "host.json").read_text()
        for path, options, code, words in [
                (new, "colour=blue", 2, "colour=blue: unknown option"),
                (new, "read=available", 2, "ro"),
                (new, "read=local", 2, "ro"),
                (new, "ro\nExecStart=x", 2, "control characters"),
                (new, "logfile=relative", 2, "absolute path"),
                (new, "id=1", 2, "cannot run a node"),
                (new, f"{AVAILABLE},saved={web.data}/saved", 2, "Omit saved="),
                (new, f"{AVAILABLE},subdir=absent", 1, "subdir=absent: the cluster has no such directory"),
                (new, "subdir=app/file", 1, "no such directory"),
                (new, "at=no-such-snapshot", 1, "cannot mount"),
                (new, f"{AVAILABLE},saved={full}", 1, "cannot mount"),
                (used, "", 1, "already has a mount"),
                (used, "ro", 1, "raftctl mount remove"),
                (web.mount, "", 1, "main mount"),
                (a.mount, "", 1, "another raftfs is mounted"),
                (web / "app/below", "", 2, "inside the raftfs mount"),
                (a / "app", "", 2, "inside the raftfs mount"),
                (env.dir / "link/below", "", 2, "inside the raftfs mount"),
                (env.dir, "", 2, "must not contain each other"),
                (web.data / "tls/below", "", 2, "overlaps"),
                (full, "", 1, "not an empty directory"),
                (env.dir / "a b", "", 2, "may only contain")]:
            said = web.ctl("mount", "add", path, "-o", options, code=code)
            check(re.search(rf"\b{re.escape(words)}", said), f"the error for {path} with '{options}' lacks '{words}': {said}")
            equal(((web.data / "host.json").read_text(), new.parent.exists(), (web.data / "saved").exists()), (record, False, False),
                  f"what {path} with '{options}' has left")
        check("raftctl leave" in web.ctl("mount", "remove", web.mount, code=2), "the refusal to remove the main mount")
        check("mount list" in web.ctl("mount", "remove", new, code=1), "the refusal to remove an unknown mount")
        equal((sorted(os.listdir(web / "app")), listed(web)), (["file"], {str(used): "ok"}), "the cluster's directory, and the mounts")


@limit(180)
def test_only_a_read_only_mount_has_a_saved_copy_and_serves_it_in_an_outage(env):
    with ManagedCluster(env.dir) as cluster:
        a = cluster.host("a").init()
        for key in ("one", "two", "other"):
            a.ctl("set", f"{key}/key", f"secret-of-{key}")
        web = cluster.host("web").join(a.invite("--role", "client"), "--mount-only")
        one, two, work = env.dir / "one", env.dir / "two", env.dir / "work"
        web.ctl("mount", "add", work)
        check(not (web.data / "saved").exists(), "a host without a read-only mount keeps a saved copy")
        for path in (one, two):
            web.ctl("mount", "add", path, "-o", f"{AVAILABLE},subdir={path.name}")
            wait_for(lambda: files_with(web.data, f"secret-of-{path.name}"), 15, f"the saved copy of {path}")
        equal(files_with(web.data, "secret-of-other"), [], "copies of a file outside the mounted directories")

        web.stop()
        a.stop()
        web.launch()
        wait_mounted(web.mount, one, two, work)
        equal((one / "key").read_text(), "secret-of-one", "a read after a start without a majority")
        readers = [subprocess.Popen(["cat", path / "other/key"], stdout=subprocess.PIPE) for path in (web.mount, work)]
        try:
            Doctor(env, web.toml).finds(*(f"warning mount: {path}: .*cat" for path in (web.mount, work)), others="ports|quorum")
            equal((listed(web)[str(one)], listed(web)[str(work)]), ("stale", "no leader"), "the states in the outage")
            check("is unmounted" in web.ctl("leave", "--dry-run", "--timeout", "1"), "leave does not list its effects")
            web.ctl("upgrade", "--force", "--timeout", "3")
            web.ctl("mount", "add", env.dir / "new", "-o", "subdir=one", "--timeout", "1", code=3)
            web.ctl("mount", "add", work / "below", code=2)
            web.ctl("mount", "remove", one)
            equal((files_with(web.data, "secret-of-one"), (two / "key").read_text()), ([], "secret-of-two"), "the copies after a removal")
            a.start()
            equal([reader.communicate(timeout=30)[0] for reader in readers], [b"secret-of-other"] * 2, "what the waiting programs read")
        finally:
            for reader in readers:
                reader.kill()
                reader.wait()

        with open(two / "key"):
            said = web.ctl("leave", "--dry-run")
        check(re.search(rf"- {two} is unmounted\n- these programs lose .*pid {os.getpid()}", said),
              f"leave does not name the program: {said}")
        web.ctl("leave", "--yes")
        equal(web.proc.wait(30), 0, "exit code of the host")
        equal([path for path in (web.data, web.mount, two, work) if path.exists()], [], "what is left after leave")


@limit(120)
def test_upgrade_replaces_every_mount_and_doctor_checks_each(env):
    with ManagedCluster(env.dir) as cluster:
        a, work, gone = cluster.host("a").init(), env.dir / "work", env.dir / "gone"
        (a / "app").mkdir()
        a.ctl("mount", "add", work, "-o", "acl,timeout=20")
        a.ctl("mount", "add", gone, "-o", "subdir=app")
        before = {path: status_of(path, "pid") for path in (a.mount, work, gone)}
        with open(work / "held", "wb", buffering=0) as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            said = a.ctl("upgrade")
            equal((held.write(b"x"), try_flock(a / "held")), (1, "EAGAIN"), "a write, and the lock")
        equal([path for path, pid in before.items() if status_of(path, "pid") == pid], [], "mounts that still run the old process")
        check("default has changed" not in said, f"upgrade announces a change that does not concern this host: {said}")
        equal(status_of(work, "timeout_ms"), "20000", "an option after the handover")

        doctor = Doctor(env, a.toml)
        doctor.finds(f"ok mount: {work} is responding", f"ok mount: {gone} is responding")
        (a / "app").rmdir()
        doctor.finds(f"problem mount: {gone} shows no files.* -> raftctl mount remove {gone}")
        a.stop()
        gone.rmdir()
        gone.write_text("a file instead of the mount point")
        a.start()
        wait_mounted(a.mount, work)
        doctor.finds(f"problem mount: {gone} is not mounted.*raftctl mount remove")
        check(f"warning: {gone} is still not mounted" in a.ctl("upgrade"), "upgrade does not name the broken mount")
        a.ctl("mount", "remove", gone)
        doctor.healthy()


@limit(120)
def test_all_mounts_follow_a_host_that_rejoins_a_restored_cluster(env):
    with ManagedCluster(env.dir) as cluster:
        a, site, work = cluster.host("a").init(), env.dir / "site", env.dir / "work"
        a.ctl("set", "nginx/page", "blue")
        web = cluster.host("web").join(a.invite("--role", "client"), "--mount-only")
        web.ctl("mount", "add", site, "-o", f"{AVAILABLE},subdir=nginx")
        web.ctl("mount", "add", work)
        a.ctl("backup", env.dir / "backup")
        a.stop()
        new = cluster.host("new").init("--restore", env.dir / "backup")
        new.ctl("set", "nginx/page", "red")
        said = web.ctl("rejoin", *new.invite("--role", "client"))
        check(f"mounted {site}" in said and f"mounted {work}" in said, f"rejoin does not name the mounts: {said}")
        equal((work / "nginx/page").read_text(), "red", "the page in the default mount")
        wait_for(lambda: (site / "page").read_text() == "red", 15, "the new page in the read-only mount")
