"""undo and revert while other programs lock files, let files expire, or keep scratch files."""

import fcntl
import json
import os
import shlex
import struct
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from commands import in_own_job
from harness import check, equal, program, slow, text_of
from make_trees import make_tree

SQLITE_BYTE = 0x40000001
LOCKS = {"flock": lambda f: fcntl.flock(f, fcntl.LOCK_EX),
         "posix": lambda f: fcntl.lockf(f, fcntl.LOCK_EX, 1, SQLITE_BYTE),
         "ofd": lambda f: fcntl.fcntl(f, fcntl.F_OFD_SETLK, struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, SQLITE_BYTE, 1, 0))}


def overwrite(cluster, key):
    cluster.ctl("set", key, "old")
    return json.loads(cluster.ctl("set", key, "new", "--json").stdout)["index"]


def test_an_exclusive_lock_stops_undo_and_revert(env):
    with env.cluster(n=1) as cluster, ExitStack() as stack, ThreadPoolExecutor(6) as pool:
        mount, refusals = cluster.mount().path, []
        for key, lock in LOCKS.items():
            index = overwrite(cluster, key)
            lock(stack.enter_context(open(mount / key, "r+")))
            for args in ["undo", key, "--yes"], ["revert", key, "--before", index]:
                refusals.append(pool.submit(cluster.ctl, *args, code=1))
        for refusal in refusals:
            check("is locked by another program" in text_of(refusal.result()), text_of(refusal.result()))
        for key in LOCKS:
            for option, value in ("--dry-run", b"new"), ("--force", b"old"):
                equal(json.loads(cluster.ctl("undo", key, option, "--json").stdout)["locked"], [{"key": key}], "the locked files")
                equal(cluster.ctl("get", key).stdout, value, f"{key} after {option}")
        in_own_job("touch flock", mount)
        cluster.ctl("undo", "flock")  # this undo writes no contents, so the lock does not block it


def test_undo_warns_of_a_shared_lock_and_waits_for_a_short_one(env):
    with env.cluster(n=1) as cluster:
        overwrite(cluster, "db")
        with open(cluster.mount() / "db", "r+") as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            LOCKS["posix"](file)
            with subprocess.Popen([program("raftctl"), "--cluster", cluster.toml, "undo", "db", "--yes"],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as undo:
                check(any(b"db is locked. " in line for line in undo.stderr), "undo does not warn")
                equal(file.read(), "new", "the file under the lock")
                fcntl.lockf(file, fcntl.LOCK_UN)
                equal(undo.wait(slow(20)), 0, "the exit code")
        equal(cluster.ctl("get", "db").stdout, b"old", "the file")


def test_the_lock_of_the_caller_is_no_obstacle(env):
    with env.cluster(n=1) as cluster:
        mount, ctl = cluster.mount().path, shlex.join([str(program("raftctl")), "--cluster", str(cluster.toml)])

        def undo_under(wrapper, fds=()):
            overwrite(cluster, "db")
            done = subprocess.run(f"{wrapper} {ctl} undo /db", shell=True, cwd=mount, pass_fds=fds, capture_output=True, timeout=slow(30))
            check(done.returncode == 0 and b"locked" not in done.stderr, f"{wrapper}: {text_of(done)}")
            equal(cluster.ctl("get", "db").stdout, b"old", f"the file after {wrapper}")

        for wrapper in ("flock db", "flock -o db", "flock -s db", "exec 9<db; flock 9;", f"{ctl} lock run /db --",
                        f"{ctl} lock run /db -- {ctl} lock run /other --"):
            undo_under(wrapper)
        with open(mount / "db", "r+") as file:
            LOCKS["ofd"](file)
            undo_under("", [file.fileno()])


# The history keeps a version for each of a command's first changes. The loop uses these up, so that the file expires later.
EXPIRING = """import os, shutil, time
for i in range(20):
    open('new', 'w').close()
    os.rename('new', f'f{i}')
%s
os.setxattr(alive, 'user.raft.ttl', b'1')
while os.path.exists(alive):
    time.sleep(0.05)
%s"""


def test_a_file_that_expires_during_a_command_does_not_block_its_undo(env):
    files = {f"f{i}": "old" for i in range(20)}
    commands = {"replace": ("alive = 'sub/alive'; os.rename('f0', 'sub/f')", "os.remove('f1')"),
                "remove": ("alive = 'sub/alive'; os.remove('sub/f')", "shutil.rmtree('sub')"),
                "chmod": ("alive = 'sub/alive'; os.chmod('sub', 0o700)", "os.remove('f1')"),
                "times": ("alive = 'sub/alive'; os.remove('sub/f')", "os.utime('sub'); os.remove('f1')"),
                "mkdir": ("alive = 'made/alive'; os.mkdir('made'); open(alive, 'w').close()", "os.remove('f1')")}
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        for name, parts in commands.items():
            top = make_tree(mount / name, {**files, "sub/f": "old", "sub/alive": ""})
            mode = (top / "sub").stat().st_mode
            os.setxattr(top / "sub/alive", "user.raft.ttl", b"1000")
            in_own_job(shlex.join([sys.executable, "-c", EXPIRING % parts]), top)
            cluster.ctl("undo", name)
            equal({key: (top / key).read_text() for key in [*files, "sub/f"]}, {**files, "sub/f": "old"}, f"the files of {name}")
            check((top / "sub").stat().st_mode == mode and not (top / "made").exists(), f"the directories of {name}")


def test_removed_scratch_files_come_back_or_are_named(env):
    with env.cluster(n=1) as cluster:
        top = make_tree(cluster.mount() / "app", {"dir/.a.swp": "unsaved", "dir/4913": "", ".b.swp": "x", "b": "1"})
        (top / "dir/.#a").symlink_to("me@host")
        in_own_job("rm -r dir .b.swp b", top)
        done = cluster.ctl("undo", "app", "--json")
        equal(sorted(os.listdir(top / "dir")), [".#a", ".a.swp", "4913"], "the files in the directory")
        equal(json.loads(done.stdout)["skipped"], [{"reason": "scratch", "key": "app/.b.swp"}], "the skipped files")
        check(b"skipping app/.b.swp" in done.stderr, text_of(done))
        cluster.ctl("undo", "app/.b.swp")
        equal((top / ".b.swp").read_text(), "x", "the named file")


def test_a_rename_to_or_from_a_scratch_name_is_undone(env):
    with env.cluster(n=1) as cluster:
        top = make_tree(cluster.mount() / "app", {"a": "1", "b": "2", ".b.swp": "3"})
        for line, key in ("mv a .a.swp", "app"), ("mv a .a.swp", "app/a"), ("mv .b.swp b", "app"), ("mv a .b.swp", "app"):
            in_own_job(line, top)
            cluster.ctl("undo", key)
            equal({p.name: p.read_text() for p in top.iterdir()}, {"a": "1", "b": "2", ".b.swp": "3"}, f"the undo of {line}")
        in_own_job("echo 4 | tee a .b.swp .new.swp", top)
        skipped = json.loads(cluster.ctl("undo", "app", "--json").stdout)["skipped"]
        equal([s["key"] for s in skipped], ["app/.b.swp", "app/.new.swp"], "the skipped files")


def test_undo_restores_no_directory_for_a_file_that_it_skips(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        cluster.ctl("set", "dir/brief", "1")
        os.setxattr(mount / "dir/brief", "user.raft.ttl", b"1000")
        number = json.loads(cluster.ctl("delete", "dir/brief", "--json").stdout)["index"]
        cluster.ctl("delete", "--recursive", "dir")
        done = json.loads(cluster.ctl("undo", number, "--json").stdout)
        equal((done["steps"], done["skipped"]), ([], [{"reason": "vanishes", "key": "dir/brief"}]), "the undo")
