"""raftctl undo and raftctl revert. UNDO_SEEDS=FIRST:END chooses other random trees."""

import errno
import os
import pty
import random
import re
import shutil
import struct
import subprocess

from clusters import certified, set_many, with_history
from harness import check, equal, limit, program, wait_for
from limited_rights import User, lacks
from terminals import type_into_shell
from trees import describe

# user::rw- user:7:r-- group::r-- mask::r-- other::---
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 6, -1, 2, 4, 7, 4, 4, -1, 0x10, 4, -1, 0x20, 0, -1)


def write(path, data, mode="wb"):
    with open(path, mode) as f:
        f.write(data)


# ---- random trees ----

def entries_below(top):
    for entry in sorted(os.scandir(top), key=lambda e: e.name):
        yield entry
        if entry.is_dir(follow_symlinks=False):
            yield from entries_below(entry.path)


def without_times_of_dirs(tree):
    return {path: file._replace(mtime_ns=0) if file.mode.startswith("d") else file for path, file in tree.items()}


def change_at_random(rng, top):
    entries = list(entries_below(top))
    paths = [e.path for e in entries]
    dirs = [top, *(e.path for e in entries if e.is_dir(follow_symlinks=False))]
    files = [e.path for e in entries if e.is_file(follow_symlinks=False)]
    new = top / rng.choice(dirs) / rng.choice("abcd")
    old, other, file = (top / rng.choice(names) if names else None for names in (paths, paths, files))
    data = rng.randbytes(rng.choice([0, 3, 3, 5000, 40000]))

    def swap():
        if old not in other.parents and other not in old.parents and old != other:
            for source, target in ((old, top / "swap"), (other, old), (top / "swap", other)):
                os.rename(source, target)

    def replace():
        write(top / "saved", data)
        os.rename(top / "saved", file)

    changes = [new.mkdir, new.mkdir, lambda: write(new, data, "xb"), lambda: write(new, data, "xb"),
               lambda: new.symlink_to(rng.choice("xy")), lambda: os.mkfifo(new)]
    if old:
        changes += [lambda: os.rename(old, new), lambda: os.rename(old, new), swap, swap,
                    lambda: shutil.rmtree(old) if old.is_dir() and not old.is_symlink() else old.unlink(),
                    lambda: os.utime(old, (1, rng.randrange(1 << 30)), follow_symlinks=False),
                    lambda: os.chmod(top / rng.choice(dirs), rng.choice([0o700, 0o2755])),
                    lambda: os.setxattr(top / rng.choice(dirs), rng.choice(["system.posix_acl_default", "user.a"]), ACL)]
    if file:
        changes += [lambda: os.link(file, new), lambda: os.link(file, new), replace, lambda: write(file, data),
                    lambda: write(file, data, "ab"), lambda: os.chmod(file, rng.choice([0o600, 0o755])),
                    lambda: os.setxattr(file, rng.choice(["system.posix_acl_access", "user.a", "user.b"]), ACL),
                    lambda: os.removexattr(file, "user.a")]
    try:
        rng.choice(changes)()
    except OSError as e:
        if e.errno not in (errno.EEXIST, errno.ENOTEMPTY, errno.EISDIR, errno.ENOTDIR, errno.EINVAL, errno.ENODATA):
            raise


@limit(600)
def test_random_trees_are_reverted_exactly(env):
    with env.cluster(1) as cluster:
        ctl, mount = with_history(cluster), cluster.mount(options="acl")
        for seed in range(*map(int, os.environ.get("UNDO_SEEDS", "0:1").split(":"))):
            rng, top, copies = random.Random(seed), mount / str(seed), []
            top.mkdir()
            for i in range(8):
                for _ in range(rng.choice([3, 12, 25])):
                    change_at_random(rng, top)
                copies.append(describe(top))
                point = ctl.json(f"snapshot create s{i}")["point"]
                to, afterwards = rng.randrange(max(i, 1)), rng.choice(["undo", "undo", "revert", "nothing"])
                done = ctl.json(f"revert {seed} --to s{to} --yes")
                equal(describe(top), copies[to], f"seed {seed}: the tree after revert {i}")
                ctl(f"revert {seed} --to s{to}", "nothing to change")
                # The log may join the revert with the changes just before it, which have the same host and user.
                if (afterwards == "undo" and any(step["action"] != "mtime" for step in done["steps"])
                        and ctl.json(f"undo {done['index']} --dry-run")["point"] == point):
                    ctl(f"undo {done['index']} --yes")
                    equal(without_times_of_dirs(describe(top)), without_times_of_dirs(copies[i]),
                          f"seed {seed}: the tree after the undo of revert {i}")
                elif afterwards != "nothing":
                    ctl(f"revert {seed} --to s{i} --yes")
                    equal(describe(top), copies[i], f"seed {seed}: the tree after taking back revert {i}")
            for i in range(8):
                ctl(f"snapshot delete s{i}")
        mount.stop()
        cluster.stop(1)
        cluster.ctl("check", cluster.data(1), alone=True)


# ---- undo ----

def check_changes_of_one_file(ctl, mount):
    first, second, third = (ctl.json(f"set app/conf {value}")["index"] for value in ("one", "two", "six"))
    with open(mount / "app/conf", "rb", buffering=0) as opened:
        equal(opened.read(), b"six", "the file before the undo")
        ctl(f"undo {second}", "app/conf has changed since", "Nothing was changed", code=1)
        plan = ctl.json("undo app/conf --dry-run")
        check(plan.pop("by").endswith(" raftctl"), "the plan does not name the command's program")
        equal(plan, {"done": False, "point": second, "atomic": True, "skipped": [], "lost": [], "locked": [], "warnings": [],
                     "steps": [{"action": "restore", "key": "app/conf"}]}, "the dry run")
        ctl("undo app/conf", "restore  app/conf")
        equal(os.pread(opened.fileno(), 9, 0), b"two", "the open file after the undo")
    ctl(f"undo {third}", "nothing to change")
    ctl(f"undo {second}")
    equal(ctl("get app/conf"), "one", "the value after two undos")
    ctl("set app/later x")
    ctl(f"undo {first}", "app/later has changed since", code=1)
    edit = ctl.json("set app/later y")["index"]
    ctl("delete app/later")
    ctl(f"undo {edit}", "app/later has changed since", code=1)
    ctl(f"undo {first}", "remove   app/")
    equal(os.listdir(mount.path), [], "the tree after all undos")
    ctl("set 7 x")
    ctl("undo /7", "remove   7")
    ctl("undo 999999", "no change with this number", code=1)
    ctl("undo never", "no changes for this key", code=1)


def check_renames_and_removals(ctl, mount):
    set_many(ctl, ["a/conf", "a/sub/x", "b/conf"])
    os.link(mount / "a/conf", mount / "b/link")
    inode = (mount / "a/sub/x").stat().st_ino
    os.rename(mount / "a", mount / "moved")
    ctl("undo moved/conf", "ancestor directory moved was renamed", code=1)
    ctl("set moved/sub/x later")
    ctl("undo a", "rename   moved -> a/")
    equal(((mount / "a/sub/x").stat().st_ino, (mount / "a/sub/x").read_text()), (inode, "later"), "a file that was moved back")
    ctl("undo a/sub/x", "ancestor directory a was renamed", code=1)
    ctl("set a/sub/x a/sub/x")
    before = describe(mount / "a")
    shutil.rmtree(mount / "a")
    ctl("undo a --yes")
    equal(describe(mount / "a"), before, "the tree after rm -r and undo")
    check(os.path.samefile(mount / "a/conf", mount / "b/link"), "the hard link is a link again")
    ctl("delete --recursive a")
    ctl("undo a/sub/x")
    equal(sorted(describe(mount / "a")), ["", "sub", "sub/x"], "one file of a removed tree")

    before = describe(mount / "b")
    subprocess.run(["sed", "-i", "s/conf/edited/", mount / "b/conf"], check=True)
    ctl("undo b/conf")
    equal(describe(mount / "b")["conf"], before["conf"], "the file after sed -i and undo")


def point_before(ctl, command):
    """Run `command`, and return a point just before it that is no snapshot."""
    ctl("snapshot create brief")
    point, = [s["point"] for s in ctl.json("snapshot list")["snapshots"] if s["name"] == "brief"]
    ctl("snapshot delete brief")
    ctl(command)
    return point


def check_files_that_cannot_come_back(ctl, mount):
    set_many(ctl, ["c/small", "c/brief"])
    write(mount / "c/large", bytes(2 << 20))
    os.setxattr(mount / "c/brief", "user.raft.ttl", b"1000")
    full = point_before(ctl, "delete --recursive c")
    ctl(f"revert c --to {full}", "cannot restore c/large: its old contents were not kept", "--skip-missing", code=1)
    check(not (mount / "c").exists(), "nothing was changed")
    equal(ctl.json(f"revert c --to {full} --skip-missing")["skipped"],
          [{"key": "c/large", "reason": "not_kept"}, {"key": "c/brief", "reason": "vanishes"}], "the skipped files")
    equal(os.listdir(mount / "c"), ["small"], "the restored files")

    ctl("snapshot create small")
    set_many(ctl, ["c/new/alive", "c/new/plain"])
    os.setxattr(mount / "c/new/alive", "user.raft.ttl", b"1000")
    write(mount / "c/large", bytes(2 << 20))
    ctl("revert c --to small", "c/large will be permanently lost", "--yes", code=1)
    ctl("revert c --to small --force", "skipping c/new/alive")
    equal(sorted(describe(mount / "c")), ["", "new", "new/alive", "small"], "a file with a time to live stays")


def check_secrets(ctl, mount):
    set_many(ctl, ["s/password", "s/plain", "s/off/old"])
    ctl("history off s/off --yes")
    ctl("snapshot create secrets")
    set_many(ctl, ["s/plain2", "s/off/new"])
    ctl("destroy s/password --yes")
    ctl("revert s --to secrets", "s/password: its old contents were destroyed", "s/off: its old contents were not kept", code=1)
    ctl("revert s --to secrets --skip-missing")
    equal(sorted(describe(mount / "s")), ["", "off", "off/new", "off/old", "plain"], "the files beside a destroyed one")


def check_new_quota(ctl, mount):
    set_many(ctl, ["q/from/dir/file", "q/to/other"])
    before = describe(mount / "q")
    ctl("snapshot create unlimited")
    os.rename(mount / "q/from/dir", mount / "q/to/dir")
    ctl("quota set q/to --bytes 1M")
    ctl("revert q --to unlimited")
    equal(describe(mount / "q"), before, "the tree after a move across the border of a quota")
    ctl("snapshot create limited")
    os.rename(mount / "q/to", mount / "q/renamed")
    equal(ctl.json("revert q --to limited")["steps"][0], {"action": "rename", "key": "q/to", "from": "q/renamed"}, "the first step")


def test_undo_takes_back_one_command_and_overwrites_nothing(env):
    with env.cluster(1) as cluster:
        ctl, mount = with_history(cluster), cluster.mount()
        check_changes_of_one_file(ctl, mount)
        check_renames_and_removals(ctl, mount)
        check_files_that_cannot_come_back(ctl, mount)
        check_new_quota(ctl, mount)
        check_secrets(ctl, mount)


# ---- more than one transaction ----

def answer_yes_after(cluster, action, *args):
    """Run raftctl on a terminal, and call `action` while it asks. Returns its exit code and output."""
    ours, theirs = pty.openpty()
    shell = type_into_shell(ours, [program("raftctl"), "--cluster", cluster.toml, *args])
    with subprocess.Popen(shell, stdin=theirs, stdout=theirs, stderr=theirs) as p:
        os.close(theirs)
        said = b""
        try:
            while b"[y/N]" not in said:
                said += os.read(ours, 4096)
            action()
            os.write(ours, b"y\n")
            while True:
                said += os.read(ours, 4096)
        except OSError:  # the terminal has no process any more
            p.wait(10)
        finally:
            p.kill()
    os.close(ours)
    return p.returncode, said.decode()


@limit(60)
def test_a_large_change_asks_first_and_can_be_continued(env):
    with env.cluster(1) as cluster:
        ctl, mount = with_history(cluster), cluster.mount()
        ctl("set big/keep x")
        for i in range(65):  # one atomic step cannot restore so many hard links
            os.link(mount / "big/keep", mount / f"big/link{i}")
        empty = ctl.json("snapshot create empty")["point"]
        for part in "ab":
            set_many(ctl, [f"big/{part}/{i}" for i in range(520)])
        for i in range(65):
            os.rename(mount / f"big/link{i}", mount / f"big/moved{i}")
        before = describe(mount / "big")
        removal = ctl.json("delete --recursive big")["index"]
        ctl("undo big", "not atomic", "add --yes", code=1)
        ctl("quota set / --inodes 800")
        wait_for(lambda: ctl.json("quota get /")["inodes"] < 5, 10, "the removed tree is freed")
        said = ctl("undo big --force", f"To continue:\n  raftctl undo {removal}", code=1)
        snapshot = re.search(r"the snapshot (before-undo-\S+) preserves", said)[1]
        equal(ctl(f"ls --at {snapshot}"), "", "the tree of the snapshot")
        ctl("quota remove /")
        ctl(f"undo {removal} --force")
        equal(describe(mount / "big"), before, "the tree after the continued undo")

        code, said = answer_yes_after(cluster, lambda: ctl("set big/a/0 mine"), "revert", "big", "--to", "empty")
        check(code == 1 and "big/a/0 changed while" in said and "Nothing was changed" in said, said)
        code, said = answer_yes_after(cluster, lambda: ctl("set big/b/new mine"), "revert", "big", "--to", "empty")
        check(code == 1 and "big/b/new changed while" in said and f"raftctl revert big --to {empty}" in said, said)
        check("revert [" in said, f"a progress bar is missing in {said!r}")
        equal(ctl("get big/b/new"), "mine", "the new file")
        ctl("delete --recursive big")
        code, said = answer_yes_after(cluster, lambda: (ctl("history off --yes"), ctl("history on")),
                                      "revert", "big", "--to", str(removal - 1))
        check(code == 1 and "no longer in the history" in said, said)


# ---- rights ----

def test_a_user_undoes_changes_in_the_own_directory_only(env):
    with certified(env.cluster(1, start=False)) as cluster:
        admin, web = with_history(cluster), User(cluster, "client", "web1")
        set_many(admin, ["web/conf", "db/password"])
        admin("snapshot create start")
        admin("access grant web1 write web")
        admin("access grant web1 read web/new/fixed")
        admin("access revoke everyone /")
        secret = admin.json("set db/password new")["index"]
        mine = web.json("delete web/conf")["index"]
        web(f"undo {mine}")
        web("set web/conf wrong")
        web("undo web/conf")
        equal(web("get web/conf"), "web/conf", "the value after the undos")
        web(f"undo {secret}", "no change with this number", code=1)
        web("undo db/password", "the certificate web1 does not have", code=4)
        web("revert --to start --force", lacks("web1", "read", ""), code=4)
        admin("revert web --to start", "has access rules", "Nothing was changed", code=1)
        admin("access reset web/new/fixed --yes")
        web("revert web --to start", "remove   web/new/")
