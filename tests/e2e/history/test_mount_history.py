"""The past in a mount: .raft/history, and -o at=."""

import fcntl
import mmap
import os
import shutil
import stat
import struct
import time

from acls import ACCESS, acl
from file_calls import opens, page_fault
from harness import READ_MAPPING, check, equal, errno_of, is_mounted, limit, program, run, text_of, wait_for
from limited_rights import check_last_error, mount_as, restricted
from trees import tree
from users import ANN, BEN, as_user

CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)  # cap_net_raw=ep
MEDIUM = bytes(range(256)) * 1000  # several chunks


def history(mount):
    return mount / ".raft/history"


def shell(env, script, *args):
    done = run(["sh", "-ec", script, "sh", *args], env.dir, cwd=env.dir)
    equal((done.returncode, done.stderr), (0, b""), f"exit code and errors of `{script}`")
    return done.stdout.decode()


def fill(app):
    (app / "sub/deep").mkdir(parents=True)
    (app / "conf").write_text("old")
    (app / "sub/medium").write_bytes(MEDIUM)
    (app / "sub/empty").touch()
    os.link(app / "conf", app / "sub/hard")
    os.symlink("../conf", app / "sub/soft")
    os.setxattr(app / "conf", "user.color", b"blue")
    os.setxattr(app / "conf", ACCESS, acl(f"u::rw-,u:{ANN}:r--,g::---,m::r--,o::---"))
    os.chown(app / "sub/medium", 12, 34)
    for n, name in enumerate(tree(app)):  # rsync does not set a time that differs by less than a second
        os.utime(app / name, ns=(0, 10**18 + n), follow_symlinks=False)


def test_ordinary_tools_read_a_removed_tree(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount(options="acl")
        app, copy, past = mount / "app", env.dir / "copy", history(mount) / "good/app"
        fill(app)
        wanted, present_inos = tree(app), {os.lstat(app / name).st_ino for name in tree(app)}
        shell(env, 'cp -a "$1" "$2"', app, copy)
        cluster.ctl("snapshot", "create", "good")
        (app / "conf").write_text("new")
        cluster.ctl("snapshot", "create", "changed")
        check("conf" in shell(env, '! diff -r "$1" "$2"', past, app), "diff -r does not see the change")
        shell(env, 'rm -r "$1"', app)

        equal(tree(past), wanted, "the tree of the snapshot")
        shell(env, """diff -r "$1" copy; cp -a "$1" by-cp; rsync -aHAX "$1/" by-rsync; cp -a "$1" "$2"
                      mkdir by-tar; tar -C "$1" --acls --xattrs --format=posix -c . | tar -C by-tar --acls --xattrs -x""", past, app)
        for restored in (env.dir / "by-cp", env.dir / "by-rsync", env.dir / "by-tar", app):
            equal(tree(restored), wanted, f"the tree in {restored.name}")
            equal(os.getxattr(restored / "conf", "user.color"), b"blue", f"an attribute in {restored.name}")
            equal(os.getxattr(restored / "conf", ACCESS), os.getxattr(copy / "conf", ACCESS), f"a list in {restored.name}")
        equal(shell(env, 'cd "$1/sub/deep"; /bin/pwd -P; cd ../..; grep -rlx old . | sort', past).split(),
              [f"{past}/sub/deep", "./conf", "./sub/hard"], "getcwd, and grep -r")
        with open(past / "sub/medium", "rb") as f, open(mount / "copied", "wb") as to:
            with mmap.mmap(f.fileno(), 0, **READ_MAPPING) as pages:
                check(pages[:] == MEDIUM, "a mapping has other contents")
            equal(os.lseek(f.fileno(), 0, os.SEEK_HOLE), len(MEDIUM), "SEEK_HOLE")
            equal(os.copy_file_range(f.fileno(), to.fileno(), 5000, 0), 5000, "copy_file_range out of the past")
        equal((mount / "copied").read_bytes(), MEDIUM[:5000], "what copy_file_range has copied")

        inos = [{os.lstat(history(mount) / name / "app" / path).st_ino for path in wanted} for name in ("good", "changed")]
        equal(len(inos[0]), len(wanted) - 1, "different inode numbers in a tree with one hard link")
        equal(len(inos[0] | inos[1] | present_inos), 3 * len(inos[0]), "different inode numbers in three trees")
        for folder in (past / "sub", history(mount)):
            equal({e.name: e.inode() for e in os.scandir(folder)}, {n: os.lstat(folder / n).st_ino for n in os.listdir(folder)},
                  "inode numbers in a listing")
        check("history" not in shell(env, 'find "$1" "$1/.raft"', mount.path).replace(str(mount.path), ""), "find enters the history")


def test_the_past_is_read_only_and_gives_no_privileges(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount(options="dev,suid")
        (mount / "dir").mkdir()
        for name in ("file", "present"):
            (mount / name).write_text("text")
        os.chmod(mount / "file", 0o6755)
        os.setxattr(mount / "file", "security.capability", CAPABILITY)
        os.mknod(mount / "null", stat.S_IFCHR | 0o666, os.makedev(1, 3))
        cluster.ctl("snapshot", "create", "s")
        before = tree(mount.path)
        for top in (history(mount) / "s", cluster.mount("old", "at=s,dev,suid").path):
            file = top / "file"
            with open(file) as f:
                calls = {"truncate": (os.truncate, file, 0), "chmod": (os.chmod, file, 0), "utime": (os.utime, top),
                         "unlink": (os.unlink, file), "rmdir": (os.rmdir, top / "dir"), "mkdir": (os.mkdir, top / "new"),
                         "symlink": (os.symlink, "x", top / "new"), "rename": (os.rename, file, top / "new"),
                         "setxattr": (os.setxattr, file, "user.a", b""), "removexattr": (os.removexattr, file, "user.a"),
                         "create": (os.open, top / "new", os.O_CREAT), "write": (os.open, file, os.O_WRONLY),
                         "O_TRUNC": (os.open, file, os.O_TRUNC), "O_TMPFILE": (os.open, top, os.O_TMPFILE | os.O_WRONLY),
                         "flock": (fcntl.flock, f, fcntl.LOCK_EX)}
                if top.name == "s":
                    calls.update({"link out": (os.link, file, mount / "new"), "rename out": (os.rename, file, mount / "new"),
                                  "link in": (os.link, mount / "present", top / "new"), "rename in": (os.rename, mount / "present", file),
                                  "rmdir of a point": (os.rmdir, top), "mkdir of a point": (os.mkdir, top.parent / "new")})
                equal({name: errno_of(*call) for name, call in calls.items()}, dict.fromkeys(calls, "EROFS"), f"changes in {top.name}")
            check(not os.access(file, os.W_OK), "access(2) allows writing")
            equal((oct(os.stat(file).st_mode), os.listxattr(file), errno_of(os.getxattr, file, "security.capability")),
                  ("0o100755", [], "ENODATA"), "set-id bits and capabilities")
            check(opens(top / "null", os.O_RDONLY) in ("ENXIO", "EACCES"), "a device of the past can be opened")
        equal(tree(mount.path), before, "the present tree after all these calls")
        equal(opens(mount / "null", os.O_RDONLY), "ok", "opening the device of the present")


def test_indexes_times_and_the_listing(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        past = history(mount)
        (mount / "dir").mkdir()
        for n in range(55):
            cluster.ctl("set", f"dir/{n}/key", "first") if n < 2 else (mount / f"dir/{n}").mkdir()
        first = os.getxattr(mount / "dir/0/key", "user.raft.version").decode()
        cluster.ctl("set", "dir/0/key", "second")
        cluster.ctl("snapshot", "create", "named")
        names = os.listdir(past)
        check(names[0] == "named" and first in names and all(n.isdigit() for n in names[1:]), f"the listing is {names}")
        equal(len({os.stat(past / n).st_ino for n in names}), len(names), "different inode numbers of the listed points")
        equal((past / first / "dir/0/key").read_text(), "first", "a file at an index")
        equal(os.listdir(past / first / "dir"), ["0"], "a directory at an index")

        newest = os.readlink(past / "now")
        tomorrow = time.strftime("%Y-%m-%dT%H:%M", time.localtime(time.time() + 86400))
        equal((os.readlink(past / tomorrow), (past / "0s-ago/dir/0/key").read_text()), (newest, "second"), "times")

        # A thread that walks through a tree keeps its point, until it begins again.
        check("later" not in os.listdir(past / "now"), "a directory exists too early")
        cluster.ctl("set", "later", "x")
        equal(os.readlink(past / "now"), newest, "the time during a walk")
        check(shell(env, 'readlink "$1"', past / "now").strip() != newest, "another process gets the point of the walk")
        check("later" in os.listdir(past / "now"), "a second walk gets the old point")

        for n in range(200):
            (mount / "busy").write_text(str(n))
            if n == 190:
                skipped = os.getxattr(mount / "busy", "user.raft.version").decode()
        equal(errno_of(os.stat, past / skipped / "busy"), "ENODATA", "stat of a version that was not kept")
        check_last_error(mount, '"busy"', f"at point {skipped}", "not kept")
        equal((past / skipped / "later").read_text(), "x", "another file at that index")
        for name, error, reason in (("yesterday", "ENODATA", "the history begins later, with point"),
                                    ("99999999", "ENOENT", "has not reached this index"),
                                    ("2026-13-01", "ENOENT", "not the name of a snapshot, an index, or a time")):
            equal(errno_of(os.stat, past / name), error, f"stat of {name}")
            check_last_error(mount, f'"{name}"', reason)
        equal([errno_of(os.stat, past / name) for name in ("HEAD", ".git")], ["ENOENT"] * 2, "names that are no snapshots")
        check_last_error(mount, "2026-13-01")
        check(len(os.listdir(past)) <= 101, "the listing has more than 100 points")


def test_lost_contents_give_errors_also_in_open_files(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        for name, text in (("large", b"x" * (2 << 20)), ("same", b"y" * (2 << 20)), ("small", b"small")):
            (mount / name).write_bytes(text)
        cluster.ctl("history", "metadata", "dir", "--create")
        (mount / "dir/bare").write_text("old")
        cluster.ctl("snapshot", "create", "s")
        (mount / "large").write_text("new")
        (mount / "dir/bare").write_text("newer")
        old = cluster.mount("old", "at=s,default_permissions")
        for m, top in ((mount, history(mount) / "s"), (old, old.path)):
            equal((os.stat(top / "dir/bare").st_size, opens(top / "dir/bare", os.O_RDONLY)), (3, "ENODATA"), "a file without contents")
            check_last_error(m, '"bare"', "not kept in the history")
            check((top / "large").read_bytes() == b"x" * (2 << 20), "a large file that has changed differs")
            check((top / "same").read_bytes() == b"y" * (2 << 20), "a large file that has not changed differs")

        for m, top in ((mount, history(mount) / "s"), (old, old.path)):
            folder = os.open(top, os.O_RDONLY)
            with open(top / "small", "rb", 0) as f, mmap.mmap(f.fileno(), 0, **READ_MAPPING) as pages:
                equal((f.read(2), page_fault(pages)), (b"sm", "data"), "an open file")
                cluster.ctl("history", "off", "--yes")
                equal([errno_of(f.read, 2), errno_of(os.fstat, f.fileno()), errno_of(os.listdir, folder)], ["ESTALE"] * 3,
                      "calls after the point was dropped")
                wait_for(lambda: page_fault(pages) == "SIGBUS", 5, "the kernel to lose the pages")
            os.close(folder)
            check_last_error(m, "does not have this point any more")
            if m is mount:
                for path in (history(mount), history(mount) / "now"):
                    equal(errno_of(os.listdir, path), "ENODATA", f"{path.name} while the history is off")
                    check_last_error(mount, "the history is off")
                cluster.ctl("history", "on")
                cluster.ctl("snapshot", "create", "s")
                equal(errno_of(os.stat, old / "small"), "ESTALE", "a mount whose snapshot has been made again")
                old.stop()
                old.start()


def test_destroyed_contents_end_also_in_open_files(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        (mount / "secret").write_bytes(MEDIUM)
        cluster.ctl("snapshot", "create", "s")
        path = history(mount) / "s/secret"
        with open(path, "rb", 0) as f, mmap.mmap(f.fileno(), 0, **READ_MAPPING) as pages:
            equal((f.read(2), page_fault(pages)), (MEDIUM[:2], "data"), "an open file")
            cluster.ctl("destroy", "--yes", "secret")
            equal((errno_of(f.read, 2), opens(path, os.O_RDONLY), os.stat(path).st_size), ("ENODATA", "ENODATA", len(MEDIUM)),
                  "read(2), open(2) and the size")
            wait_for(lambda: page_fault(pages) == "SIGBUS", 5, "the kernel to lose the pages")
        check_last_error(mount, '"secret"', "were destroyed")


def test_a_list_that_was_not_kept_admits_no_other_user(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount(options="allow_other,acl,history=all")
        (mount / "meta/dir").mkdir(parents=True)
        cluster.ctl("history", "metadata", "meta")
        os.chown(mount / "meta/dir", 0, BEN)
        os.setxattr(mount / "meta/dir", ACCESS, acl(f"u::rwx,u:{ANN}:r-x,g::---,m::r-x,o::---"))
        cluster.ctl("snapshot", "create", "s")
        os.removexattr(mount / "meta/dir", ACCESS)
        path = ".raft/history/s/meta/dir"
        equal((os.listdir(mount / path), as_user(mount.path, (BEN, BEN, []), lambda: errno_of(os.listdir, path))), ([], "'EACCES'"),
              "listings by root, and by the group that the list has excluded")


def test_a_restore_ends_the_points_of_a_running_mount(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "key", "saved")
        cluster.ctl("backup", env.dir / "backup")
        cluster.ctl("set", "key", "lost")
        mount = cluster.mount()
        with open(history(mount) / "now/key", "rb", 0) as f:
            cluster.stop()
            shutil.rmtree(cluster.data(1))
            cluster.ctl("restore", env.dir / "backup", "--id", 1)
            cluster.start()
            cluster.wait_ready()
            for n in range(5):
                cluster.ctl("set", "key", n)
            equal((errno_of(f.read), (history(mount) / "now/key").read_text()), ("ESTALE", "4"), "an old descriptor, and a new point")


def test_only_the_owner_of_the_mount_sees_the_past(env):
    with env.cluster(n=1) as cluster:
        private, public = cluster.mount("private", "allow_other,acl"), cluster.mount("public", "allow_other,acl,history=all")
        fill(private / "app")
        cluster.ctl("snapshot", "create", "s")
        os.chmod(private / "app/sub/medium", 0o600)

        def attempt(mount, uid, call, *args):
            return as_user(mount.path, (uid, uid, []), lambda: errno_of(call, *args)).strip("'")

        for path in ("", "s", "now/app", "s/app/sub"):
            equal(attempt(private, ANN, os.listdir, f".raft/history/{path}"), "EACCES", f"another user's listing of '{path}'")
            equal(attempt(public, ANN, os.listdir, f".raft/history/{path}"), "ok", f"a listing of '{path}' with history=all")
        equal([attempt(public, uid, os.open, f".raft/history/s/app/{name}", os.O_RDONLY)
               for uid, name in ((ANN, "conf"), (BEN, "conf"), (BEN, "sub/medium"))], ["ok", "EACCES", "ok"], "the old modes and lists")

        # Descriptors that root has opened do not help another user, and that user's attempts do not disturb root.
        sub = history(private) / "s/app/sub"
        file, folder, points = (os.open(path, os.O_RDONLY) for path in (sub / "medium", sub, history(private)))
        calls = ((os.read, file, 1), (os.fstat, file), (os.listxattr, file), (os.listdir, folder), (os.listdir, points),
                 (lambda: os.stat("medium", dir_fd=folder),))
        equal([attempt(private, ANN, *call) for call in calls], ["EACCES"] * len(calls), "another user's calls with descriptors")
        equal(os.readlink(f"/proc/self/fd/{folder}"), str(sub), "the path of root's descriptor")
        for fd in (file, folder, points):
            os.close(fd)
        equal(errno_of(os.stat, history(cluster.mount("off", "history=off"))), "ENOENT", "the directory with history=off")


def test_a_mount_shows_only_its_directory_and_follows_the_present_rights(env):
    with restricted(env) as cluster:
        cluster.ctl("snapshot", "create", "s")
        cluster.ctl("set", "web/index", "new")
        cluster.ctl("set", "young/key", "x")
        mount, young = mount_as(cluster, "web", "subdir=web"), cluster.mount("young", "subdir=young")
        top = history(mount) / "s"
        equal((sorted(os.listdir(top)), (top / "index").read_text()), (["index", "private", "sub"], "text"), "the past of subdir=")
        equal(errno_of(os.listdir, top / "private"), "EACCES", "a closed directory")
        equal(errno_of(os.stat, history(young) / "s"), "ENOENT", "a point before the mounted directory was made")
        check_last_error(young, "the mounted directory did not exist")
        with open(top / "sub/page", "rb", 0) as f, mmap.mmap(f.fileno(), 0, **READ_MAPPING) as pages:
            equal((f.read(1), page_fault(pages)), (b"t", "data"), "an open file")
            cluster.ctl("access", "revoke", "web", "web/sub")
            equal(errno_of(f.read, 1), "EACCES", "a read after a revocation")
            wait_for(lambda: page_fault(pages) == "SIGBUS", 5, "the kernel to lose the pages")


def refused_mount(env, cluster, options, code, reason):
    path = env.dir / "mnt-refused"
    path.mkdir(exist_ok=True)
    done = run([program("raftfs"), path, "--cluster", cluster.toml, "-o", options], env.dir)
    check(done.returncode == code and reason in text_of(done) and not is_mounted(path),
          f"-o {options}: {done.returncode}, {text_of(done)}")


def test_at_mounts_one_point(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "app/conf", "old")
        cluster.ctl("snapshot", "create", "s")
        now = cluster.mount("now", "at=now")
        cluster.ctl("delete", "--recursive", "app")
        cluster.ctl("set", "young/key", "x")
        equal((os.listdir(now.path), (now / "app/conf").read_text()), (["app"], "old"), "a time is resolved once")
        check("\nat: " in (now / ".raft/status").read_text() and not history(now).exists(), ".raft of a mount with at=")

        path = env.dir / "mnt-helper"  # mount(8) adds "rw" to the options in fstab
        path.mkdir()
        done = run([program("mount.raftfs"), cluster.toml, path, "-o", "rw,_netdev,at=s,subdir=app"], env.dir)
        equal(done.returncode, 0, f"exit code of mount.raftfs: {text_of(done)}")
        equal(shell(env, 'cat "$1/conf"; findmnt -no VFS-OPTIONS "$1"; umount "$1"', path), "oldro,nosuid,nodev,relatime\n",
              "a removed subdir=")

        for options, code, reason in (("at=other", 32, "no snapshot has this name"), ("at=yesterday", 32, "the history begins later"),
                                      ("at=s,subdir=young", 32, "subdir=young: No such file or directory in cluster e2e at s"),
                                      ("at=2h", 2, "such as yesterday"), ("at=s,rw", 2, "read-only"), ("at=s,notify", 2, "at= and notify"),
                                      ("at=s,ro,read=available", 2, "read=local"), ("at=s,history=all", 2, "one point"),
                                      ("history=on", 2, "owner, all or off")):
            refused_mount(env, cluster, options, code, reason)


@limit(60)
def test_only_local_reads_of_the_past_work_without_a_majority(env):
    with env.cluster(n=2) as cluster:
        cluster.ctl("set", "key", "old")
        cluster.ctl("snapshot", "create", "s")
        cluster.ctl("set", "key", "new")
        cluster.wait_agreed()
        local = cluster.mount("local", "ro,read=local")
        others = [cluster.mount("node", "ro,read=available,patience=0.2"),
                  cluster.mount("saved", f"ro,read=available,patience=0.2,saved={env.dir}/saved")]
        files = [open(history(m) / "s/key", "rb", 0) for m in others]
        wait_for(lambda: b"new" in b"".join(p.read_bytes() for p in (env.dir / "saved").iterdir()), 10, "the saved copy")
        cluster.kill(2)
        for m, f in zip(others, files):
            wait_for(lambda: "stale: since" in (m / ".raft/status").read_text(), 15, "the mount to become stale")
            equal([errno_of(f.read), errno_of(os.stat, history(m) / "s"), errno_of(os.listdir, history(m)), (m / "key").read_text()],
                  ["ETIMEDOUT"] * 3 + ["new"], f"the past and the present on the mount '{m.name}'")
            f.close()
        equal((history(local) / "s/key").read_text(), "old", "the past with read=local")
        refused_mount(env, cluster, "at=s,timeout=0.2", 3, "no majority")
