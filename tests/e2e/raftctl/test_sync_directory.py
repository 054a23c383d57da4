"""What `raftctl sync` does to the local disk, and its settings."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness import Skipped, check, equal, program, run, text_of, wait_for
from inotify_events import Watch
from make_trees import make
from questions import asks, on_terminal, says
from synced import SyncedHost, deploy, files_in, mounted

LAYOUTS = {"replaced": [], "in-place": ["--in-place"]}


def attributes(path):
    st = path.stat()
    return st.st_mode & 0o7777, st.st_uid, st.st_gid


def xattrs(path):
    return {name: os.getxattr(path, name) for name in os.listxattr(path)}


def mark(*paths):
    subprocess.run(["setfacl", "-m", "u:1234:rx", *paths], check=True)
    for path in paths:
        os.setxattr(path, "trusted.label", b"mine")


def test_an_exchange_keeps_the_acls_of_directories(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h")
        host.dir.mkdir(0o700)
        subprocess.run(["setfacl", "-m", "d:u:99:rx", host.home], check=True)  # DIR must not inherit this one
        deploy(cluster, {"conf": "1", "sub/conf": "1"})
        host.once()
        mark(host.dir, host.dir / "sub")
        inode, before = host.dir.stat().st_ino, [xattrs(host.dir), xattrs(host.dir / "sub")]
        deploy(cluster, {"conf": "2", "sub/conf": "2"})
        host.once()
        equal([xattrs(host.dir), xattrs(host.dir / "sub")], before, "the extended attributes")
        check(host.dir.stat().st_ino != inode and "system.posix_acl_default" not in before[0], "no exchange, or an inherited ACL")


def test_files_keep_their_modes_owners_links_and_dates(env):
    with env.cluster(1) as cluster:
        app = cluster.mount("a") / "app"
        for name, options in LAYOUTS.items():
            make(app, {"conf": "1", "closed/key": "k" * 1_200_000, "closed/up": "->../../own", "tool": "", "gone/x": "x"})
            os.chown(app / "closed/key", 12, 34)
            for path, mode in ("closed/key", 0o640), ("closed", 0o550), ("tool", 0o6755):
                os.chmod(app / path, mode)
            host = SyncedHost(cluster, name, *options)
            (host.home / "own").write_text("own")
            equal([json.loads(host.once("--json").stdout)["changed"] for _ in range(2)], [True, False], "changed")
            equal([attributes(host.dir / p) for p in ("closed/key", "closed", "tool")], [(0o640, 12, 34), (0o550, 0, 0), (0o755, 0, 0)],
                  "the attributes")
            dates, tool = [int((host.dir / "conf").stat().st_mtime)], (host.dir / "tool").stat().st_mtime_ns
            shutil.rmtree(app / "gone")
            for conf, code in ("2", 0), ("bad-health", 1):
                (app / "conf").write_text(conf)
                host.once(code=code)
                dates.append(int((host.dir / "conf").stat().st_mtime))
            check(dates[0] < dates[1] < dates[2], f"the dates of conf are {dates}")
            equal((host.dir / "tool").stat().st_mtime_ns, tool, "the date of an unchanged file")
            equal(files_in(host.dir), {"conf": "2", "closed/key": "k" * 1_200_000, "closed/up": "own", "tool": ""}, "the files")
            check(not os.path.lexists(host.dir / "gone"), "a removed name is left")
        (env.dir / "secret").mkdir(0o700)
        cluster.ctl("sync", app, env.dir / "secret", "--once", "--owner", "7:8")
        equal([attributes(env.dir / p) for p in ("secret", ".secret.raftctl-sync")], [(0o700, 7, 8), (0o700, 0, 0)], "a closed DIR")
        says(cluster.ctl("sync", "app", env.dir / "secret/closed", "--once", code=2), "which another sync manages")
        says(cluster.ctl("sync", "app", app / "new/dir", "--once", code=2), "inside a raftfs mount")
        check(not (app / "new").exists(), "sync has created a directory in the mount")


def test_the_files_of_the_user_are_never_lost(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "other/conf", "other")
        mine = {"conf": "mine", "sub/file": "mine"}
        for name, options in LAYOUTS.items():
            host = SyncedHost(cluster, name, *options)
            make(host.dir, mine)
            cluster.ctl("set", "app/conf", "bad-health")
            says(host.once(code=2), "did not create", "--force")
            command = " ".join([f"sync app {host.dir} --once", *options])
            asks(cluster, command, "did not create")
            equal(list(host.home.rglob(".*")), [], "what a refusal leaves behind")
            host.once("--force", code=1)
            equal((files_in(host.dir), host.steps()[-1]), (mine, "exec mine"), "the state after a failure")
            cluster.ctl("set", "app/conf", "good")
            kept = on_terminal(cluster, b"y", command)[1].split("are saved in ")[1].split()[0]
            moved, left = ({"conf": "mine"}, {"sub/file": "mine"}) if options else (mine, {})
            equal((files_in(Path(kept)), files_in(host.dir)), (moved, {"conf": "good", **left}), "the old and the new files")
            says(cluster.ctl("sync", "other", host.dir, "--once", code=2), "a KEY other than 'other'")
            cluster.ctl("sync", "other", host.dir, "--once", "--force")
            equal(files_in(host.dir), {"conf": "other", **left}, "the files of another key")
            subprocess.run(["cp", "-a", host.home, env.dir / f"restored-{name}"], check=True)
            cluster.ctl("sync", "other", env.dir / f"restored-{name}/site", "--once")
        host = SyncedHost(cluster, "replaced")
        make(host.dir, {"key": "mine"})
        says(cluster.ctl("sync", "other", host.dir, "--once", code=2), "did not create", "To leave them there, add --in-place")
        cluster.ctl("sync", "other", host.dir, "--once", "--in-place")
        equal(files_in(host.dir), {"conf": "other", "key": "mine"}, "the files after following the advice")


def test_a_later_version_spares_what_the_user_has_added_in_place(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h", "--in-place")
        cluster.ctl("set", "app/conf", "good")
        host.once()
        mine = {"file": "mine", "sub/file": "mine"}
        (host.dir / "sub").mkdir()
        for name, text in mine.items():
            (host.dir / name).write_text(text)
        for name in "file", "sub":
            cluster.ctl("set", f"app/{name}", "theirs")
        says(host.once(code=1), "did not create", "Move it away")
        equal((files_in(host.dir), len(host.steps())), ({"conf": "good", **mine}, 3), "the files and the number of commands")
        says(host.once("--force"), "are saved in")
        equal({k: v for kept in host.home.glob(".*-before-*") for k, v in files_in(kept).items()}, mine, "the kept files")
        equal(files_in(host.dir), {"conf": "good", "file": "theirs", "sub": "theirs"}, "the files")


def test_a_wrong_key_leaves_no_directories(env):
    with env.cluster(1) as cluster:
        top = make(env.dir / "top", {"old": None})
        for options in LAYOUTS.values():
            for name in "old", "old/new/site":
                cluster.ctl("sync", "missing", top / name, "--once", *options, code=1)
                equal(list(top.rglob("*")), [top / "old"], "the directories")


def test_damage_heals(env):
    with env.cluster(1) as cluster:
        for name, options in LAYOUTS.items():
            cluster.ctl("set", "app/conf", "good")
            with SyncedHost(cluster, name, "--name", name, *options) as host:
                state = host.state / "state"
                spoil = ("echo x | dd of=$s conv=notrunc status=none bs=1 "
                         "seek=$(LC_ALL=C grep -obaP '\\x98\\x90\\x90\\x9b' $s | cut -d: -f1)")
                host.once()
                for damage in ("echo x >$d/conf", "rm $d/conf", "rm -r $d", spoil, f"{spoil}; rm $d/conf",
                               "touch ${s%state}lock", "truncate -s 24k $s", "echo x >$s"):  # 1.1.0 leaves `lock` when it refuses DIR
                    subprocess.run(["sh", "-ec", f"d={host.dir} s={state}; {damage}"], check=True)
                    host.once()
                    equal(files_in(host.dir), {"conf": "good"}, f"the files after {damage}")
                state.write_text("x")
                cluster.ctl("set", "app/conf", "bad-exec")
                host.once(code=1)
                equal(files_in(host.dir), {"conf": "good"}, "the files after a failure without a report")
                cluster.ctl("set", "app/conf", "new")
                host.start().wait_said("has passed")
                says(host.once(code=1), "another sync")
                host.dir.rename(host.home / "away")
                host.wait_files(conf="new")
                shutil.rmtree(host.state)
                cluster.ctl("set", "app/conf", "newer")
                host.wait_files(conf="newer")
                wait_for(state.exists, 20, "a new state")


def test_an_unknown_owner_is_retried_by_the_unit_and_blocks_no_repair(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h")
        cluster.ctl("set", "app/conf", "good")
        host.once()
        for mode, code in (["--prepare"], 0), ([], 1):  # systemd restarts the unit unless the exit code is 2
            (host.dir / "conf").unlink()
            done = run([program("raftctl"), "--cluster", cluster.toml, *host.args, "--owner", "no-such", "--service", "none", *mode],
                       env.dir, env={"RAFTFS_SYNC_SERVICE": "app.service"})
            equal((done.returncode, files_in(host.dir)), (code, {"conf": "good"}), text_of(done))


def test_a_full_tmpfs_loses_nothing(env):
    with env.cluster(1) as cluster, mounted("tmpfs", cluster.directory / "h/site", "size=256k") as top:
        host = SyncedHost(cluster, "h")
        (top / "conf").write_text("mine")
        mark(top / "conf")
        os.link(top / "conf", top / "link")
        cluster.ctl("set", "app/conf", "bad-exec")
        host.once("--force", code=1)
        check((top / "conf").samefile(top / "link") and len(xattrs(top / "conf")) == 2, "the user's file has not come back whole")
        (top / "link").unlink()
        cluster.ctl("set", "app/conf", "good")
        host.once("--force")
        steps = host.steps()
        equal(sorted(os.listdir(host.home)), ["site", "steps"], "the names outside of the tmpfs")
        says(cluster.ctl("sync", "app", host.home, "--once", "--force", code=2), "is mounted")
        for size in 300_000, 150_000:
            cluster.ctl("set", "app/conf", "-", data=b"x" * size)
            says(host.once(code=1), "o space left")
        equal((files_in(top), host.steps()), ({"conf": "good"}, steps), "the files and the commands")
        cluster.ctl("set", "app/conf", "new")
        says(cluster.ctl("sync", "app", top, "--once", "--exec", f"cat /dev/zero >>{top}/filler", code=1), "exited with status 1")
        equal((top / "conf").read_text(), "good", "the file after the disk has filled up in a test")
        cluster.ctl("sync", "app", top, "--prepare")
        (top / "filler").unlink()
        host.once()
        equal(files_in(top), {"conf": "new"}, "the files")


def test_a_directory_of_a_container_image(env):
    if "overlay" not in Path("/proc/filesystems").read_text():
        raise Skipped("the kernel has no overlayfs")
    with env.cluster(1) as cluster, mounted("tmpfs", env.dir / "layers", "size=4m") as layers:
        image = make(layers / "image", {"lower/site/sub/file": "old", "upper": None, "work": None})
        mark(image / "lower/site/sub", image / "lower/site/sub/file")
        with mounted("overlay", env.dir / "root", f"lowerdir={image}/lower,upperdir={image}/upper,workdir={image}/work") as root:
            deploy(cluster, {"conf": "good", "sub": "file"})
            cluster.ctl("sync", "app", root / "site", "--once", "--force", "--exec", "false", code=1)
            equal(files_in(root / "site"), {"sub/file": "old"}, "the files after a failure")
            equal([len(xattrs(root / "site" / name)) for name in ("sub", "sub/file")], [2, 2], "the number of extended attributes")
            for name in "site", "new":
                cluster.ctl("sync", "app", root / name, "--once", "--force")
                equal(files_in(root / name), {"conf": "good", "sub": "file"}, "the files")


def test_an_ordinary_user(env):
    with env.cluster(1, start=False) as cluster, tempfile.TemporaryDirectory(dir="/tmp") as public:
        top = Path(public)
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        for file in program("raftctl"), *cluster.certificate("reader", "r")[1::2], cluster.tls / "ca.pem":
            os.chown(shutil.copy(file, top), 1234, 1234)
        top.chmod(0o755)
        app = make(cluster.mount("a") / "app", {"sub/key": "0"})
        for path, mode in ("sub/key", 0o640), ("sub", 0o555), ("", 0o555):
            os.chmod(app / path, mode)
        for own, target in ("home", "home/site"), ("volume", "volume"):
            os.chown(make(top / own, {}), 1234, 1234)
            inodes = []
            for value, code, result in ("1", 0, "1"), ("2", 0, "2"), ("bad", 1, "2"):
                for name in "key", "other":
                    (app / "sub" / name).write_text(value)
                done = run(["setpriv", "--reuid=1234", "--regid=1234", "--clear-groups", "./raftctl", "--endpoint", cluster.address(1),
                            *"--ca ca.pem --cert reader-r.pem --key reader-r.key sync app --once".split(), target,
                            "--check", '! grep -q bad "$RAFTFS_SYNC_DIR/sub/key"'], env.dir, cwd=top)
                equal((done.returncode, files_in(top / target)), (code, {"sub/key": result, "sub/other": result}), text_of(done))
                inodes.append((top / target).stat().st_ino)
            equal(inodes[0] != inodes[1], own == "home", "whether DIR was exchanged")
            equal(attributes(top / target / "sub/key"), (0o600, 1234, 1234), "a file whose group cannot be kept")
            equal(sum(path.endswith("/sub") for path, _, _ in os.walk(top / own)), 1, "the number of trees")
        if subprocess.run([*done.args[:4], "unshare", "-rm", "true"], capture_output=True).returncode == 0:
            (app / "sub/key").write_text("bad again")
            with Watch(top / "volume/sub") as watch:
                equal((run(done.args, env.dir, cwd=top).returncode, watch.read()), (1, []), "the exit code and events for a bad file")
