"""Other programs watch, mount, share and edit the directory of `raftctl sync`."""

import contextlib
import os
import re
import subprocess
import tarfile

from disks import SmallDisk
from harness import check, equal, limit, program, wait_for
from inotify_events import Watch
from make_trees import make, make_tree
from questions import says
from synced import SyncedHost, deploy, files_in, mounted, results_of


def version(text):
    return {"conf": text, "sub/conf": text, "same": "same"}


@contextlib.contextmanager
def program_that(script):
    with subprocess.Popen(["unshare", "-m", "sh", "-ec", f"{script}; echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as p:
        equal(p.stdout.readline(), b"\n", f"the start of '{script}'")
        yield


def test_dir_is_exchanged_unless_a_program_would_lose_it(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h")
        deploy(cluster, version("first"))
        host.once()
        holders = {"is watching it": lambda: Watch(host.dir / "sub"), "is running in it": lambda: program_that(f"cd {host.dir}"),
                   "has it open": lambda: program_that(f"exec 3<{host.dir}"), "": lambda: open(host.dir / "conf"),
                   ") is running in it": lambda: program_that(f"mount --bind {host.home} /mnt; cd /mnt/site"),
                   "has mounted it": lambda: program_that(f"mount --bind {host.dir} {make(env.dir / 'volume', {})}")}
        for reason, hold in holders.items():
            deploy(cluster, version(reason))
            before = [path.stat().st_ino for path in (host.dir, host.dir / "same")]
            with hold():
                says(host.once(), reason)
            equal((files_in(host.dir), host.dir.stat().st_ino == before[0], (host.dir / "same").stat().st_ino),
                  (version(reason), bool(reason), before[1]), f"the files and inodes if a program {reason or 'reads a file'}")
        (host.dir / "sub/stranger").write_text("")
        says(host.once(), f"removing {host.dir}/sub/stranger")


def test_a_watcher_gets_one_rename_for_each_checked_file(env):
    with env.cluster(1) as cluster, mounted("tmpfs", cluster.directory / "h/site", "size=1m") as top:
        host = SyncedHost(cluster, "h")
        make_tree(top, {"conf": "old value of the user", "key": "mine"})
        host.args[host.args.index("--check") + 1] += "; test -e site/key"
        host.args[host.args.index("--exec") + 1] += "; grep -rl 'old value' site >stale || true"
        deploy(cluster, {"conf": "old value", "gone": "", "same": ""})
        host.once("--force")
        with Watch(top) as watch:
            for conf, code in ("bad-check", 1), ("good", 0):
                deploy(cluster, {"conf": conf, "new": "", "same": ""})
                host.once(code=code)
            equal([event for event in watch.read() if event[1][:1].isalpha()],
                  [("MOVED_TO", "new"), ("MOVED_TO", "conf"), ("DELETE", "gone")], "the events")
        equal((host.home / "stale").read_text(), "", "the files with an old value at the reload")
        equal(sorted(os.listdir(top)), [".raftctl-sync", "conf", "key", "new", "same"], "the names")
        with tarfile.open(*top.glob(".raftctl-sync/before-*")) as kept:
            equal(kept.extractfile("./conf").read(), b"old value of the user", "the file that was set aside")


def test_the_directories_of_the_user_keep_their_modes(env):
    with env.cluster(1) as cluster:
        host, app = SyncedHost(cluster, "h", "--in-place"), make(cluster.mount("a") / "app", {"open/secret": "", "closed/file": ""})
        make(host.dir, {"open": None, "closed": None})
        for path in app / "open", host.dir / "closed":
            path.chmod(0o700)
        host.once()
        equal([(host.dir / p).stat().st_mode & 0o777 for p in ("open", "open/secret", "closed")], [0o755, 0o600, 0o700], "the modes")
        deploy(cluster, {"conf": ""}, "--yes")
        host.once()
        equal(sorted(p.name for p in host.dir.rglob("*")), ["closed", "conf", "open"], "the names")


@limit(60)
def test_local_edits_are_reverted_or_reported(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h", "--name", "h") as host:
        host.args[host.args.index("--exec") + 1] += "; sed -i s/HOST/h/ site/name"
        deploy(cluster, {"conf": "good", "name": "HOST"})
        host.start().wait_said("has passed")
        (host.dir / "pid").write_text("1")
        for reloads, edit in enumerate(["echo edit >conf", "rm conf", "chmod 666 conf"], 2):
            subprocess.run(edit, shell=True, cwd=host.dir, check=True)
            wait_for(lambda n=reloads: host.steps().count("exec good") == n, 20, f"the reload after {edit}")
            checks = (host.home / "steps").read_text()
            wait_for(lambda old=checks: (host.home / "steps").read_text() != old, 20, "the next health check")
            equal(files_in(host.dir), {"conf": "good", "name": "h", "pid": "1"}, f"the files after {edit}")
        (host.dir / "conf").write_text("edit")
        wait_for(lambda: results_of(cluster) == {"h": "problem"}, 20, "the report of a repeated edit", 0.1)
        deploy(cluster, {"conf": "next", "name": ""}, "--wait")
        equal(results_of(cluster), {"h": "ok"}, "the result after the next version")


def test_what_the_reload_has_made_survives_a_reboot(env):
    with env.cluster(1) as cluster:
        top, made = env.dir / "site", {"map": "h", "map.db": "h"}
        args = ["sync", "app", top, "--exec", f"cd {top}; sed -i s/HOST/h/ map; cp map map.db"]
        deploy(cluster, {"map": "HOST"})
        for mode in "--once", "--prepare", "--once":
            cluster.ctl(*args, mode)
            equal(files_in(top), made, f"the files after {mode}")
        (top / "map").write_text("edit")
        for mode in "--prepare", "--once":
            cluster.ctl(*args, mode)
        equal(files_in(top), made, "the files after an edit and a reboot")


def test_an_immutable_file_blocks_no_rollback(env):
    with env.cluster(1) as cluster, SmallDisk(env.dir / "disk", 8 << 20) as disk:
        top = disk.path / "site"
        args = ["sync", "app", top, "--once", "--exec", f"! grep bad {top}/conf"]
        deploy(cluster, version("good"))
        cluster.ctl(*args)
        disk.command("chattr", "+i", top / "conf")
        deploy(cluster, version("bad"))
        says(cluster.ctl(*args, code=1), "cannot remove all previous files")
        equal(files_in(top), version("good"), "the files")
        equal([p.name for p in disk.path.glob("*before-*/*")], ["conf"], "what is left of the earlier files")


def test_a_dir_from_a_backup_is_set_aside(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h")
        deploy(cluster, version("present"))
        host.once()
        host.dir.rename(host.home / "broken")
        make(host.dir, version("restored"))
        host.once()
        equal([files_in(top) for top in (host.dir, *host.home.glob("*before-*"))], [version("present"), version("restored")], "the files")


def test_systemd_removes_dir_or_gives_it_away(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h")
        deploy(cluster, version("1"))
        host.once()
        deploy(cluster, version("2"))
        restart = f"rm -r {host.dir}; mkdir {host.dir}; echo -n 7 >{host.dir}/pid"
        says(cluster.ctl("sync", "app", host.dir, "--once", "--exec", restart, code=1), "RuntimeDirectoryPreserve")
        equal(files_in(host.dir), {**version("1"), "pid": "7"}, "the files")
        subprocess.run(["chown", "-R", "1234", host.state], check=True)
        says(host.once(code=2), "belongs to another user")
        subprocess.run(["chown", "-R", "1234", host.home], check=True)
        host.once()
        equal((files_in(host.dir), (host.state / "state").stat().st_uid), (version("2"), 0), "the files, and the owner of the state")


def test_a_new_mount_erases_nothing(env):
    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host:
        deploy(cluster, version("1"))
        host.start().wait_said("has passed")
        with mounted("tmpfs", host.dir, "size=1m"):
            host.wait_files(**version("1"))
            host.stop()
        equal(files_in(host.dir), version("1"), "the files below the mount")
        host.start().wait_said("up to date")
        with mounted("overlay", host.home, f"ro,lowerdir={make(env.dir / 'extension', {})}:{host.home}"):
            equal((host.proc.wait(20), files_in(host.dir)), (1, version("1")), "the exit code and the files in a read-only overlay")
        layers = make(env.dir / "layers", {"upper": None, "work": None})
        with mounted("overlay", host.home, f"lowerdir={host.home},upperdir={layers}/upper,workdir={layers}/work"):
            for text, code in ("2", 0), ("bad-exec", 1):
                deploy(cluster, version(text))
                host.once(code=code)
                equal((files_in(host.dir), [*host.home.glob("*before-*")]), (version("2"), []), "the files and backups in an overlay")


def test_work_follows_the_change(env):
    with env.cluster(1) as cluster:
        deploy(cluster, {f"f{i}": f"{i:2000}" for i in range(500)})
        for options in [], ["--in-place"]:
            args = ["sync", "app", env.dir / f"site{len(options)}", "--once", *options]
            cluster.ctl(*args)
            for changed, flushes_max, bytes_max in (0, 0, 0), (1, 12, 100_000), (2, 16, 100_000):
                for i in range(changed):
                    cluster.ctl("set", f"app/f{i}", f"{options} {changed}")
                strace = ["strace", "-fy", "-E", "ASAN_OPTIONS=detect_leaks=0", "-e", "fsync,fdatasync,syncfs,write,pwrite64"]
                trace = subprocess.run([*strace, program("raftctl"), "--cluster", cluster.toml, *args],
                                       capture_output=True, text=True, check=True).stderr
                work = trace.count("sync("), sum(map(int, re.findall(r"write\d*\(\d+</.* = (\d+)$", trace, re.M)))
                check("syncfs" not in trace and changed <= work[0] <= flushes_max and changed <= work[1] <= bytes_max,
                      f"{changed} changed files with {options} cost the flushes and bytes {work}")
