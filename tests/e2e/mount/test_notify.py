"""-o notify: programs that watch a mount with inotify(7) also get events for changes made on other mounts. Producing these events
must not change any file."""

import contextlib
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from handovers import hand_over, take_over
from harness import check, equal, errno_of, limit, need_mappings_with_direct_io, wait_for
from inotify_events import Watch, applied, settle, status_of, two_mounts


@limit(60)
def test_changes_on_another_mount_give_the_same_events_as_on_a_local_disk(env):
    with two_mounts(env) as (cluster, a, b):
        os.mkdir(a / "d")
        os.mkdir(a / "d/e")
        (a / "d/kept").write_text("1")
        settle(cluster, b)
        with Watch(b / "d", b / "d/e") as w:
            (a / "d/f").write_text("hello")
            w.gets(("CREATE", "f"), ("MODIFY", "f"), ("CLOSE_WRITE", "f"), what="a new file")
            (a / "d/f").write_text("again")
            w.gets(("MODIFY", "f"), ("CLOSE_WRITE", "f"), what="contents")
            os.chmod(a / "d/f", 0o600)
            w.gets(("MODIFY", "f"), ("CLOSE_WRITE", "f"), what="a mode")
            os.rename(a / "d/f", a / "d/g")
            w.gets(("MOVED_FROM", "f"), ("MOVED_TO", "g"), what="a rename")
            equal(list(w.cookies.values()), [["f", "g"]], "the two halves of a rename have one cookie")
            os.rename(a / "d/g", a / "d/kept")
            w.gets(("MOVED_FROM", "g"), ("MOVED_TO", "kept"), what="a rename over a file")
            os.rename(a / "d/kept", a / "d/e/moved")
            w.gets(("MOVED_FROM", "kept"), ("MOVED_TO", "moved"), what="a rename to another directory")
            os.link(a / "d/e/moved", a / "d/link")
            w.gets(("CREATE", "link"), ("CLOSE_WRITE", "link"), what="a hard link")
            os.unlink(a / "d/link")
            w.gets(("DELETE", "link"), what="one name less")
            os.unlink(a / "d/e/moved")
            w.gets(("DELETE", "moved"), what="a file that goes")
            os.symlink("x", a / "d/s")
            w.gets(("CREATE", "s"), what="a symbolic link")
            os.mkfifo(a / "d/p")
            w.gets(("CREATE", "p"), what="a fifo")
            os.mkdir(a / "d/new")
            w.gets(("CREATE/", "new"), what="a directory")
            os.utime(a / "d/new", (1, 1))
            w.gets(("ATTRIB/", "new"), what="a directory's times")
            os.rmdir(a / "d/new")
            w.gets(("DELETE/", "new"), what="a directory that goes")
            os.rename(a / "d/e", a / "away")
            w.gets(("MOVED_FROM/", "e"), ("MOVE_SELF", ""), what="a watched directory that moves")
        equal(sorted(os.listdir(b / "d")), ["p", "s"], "files in the end")
        equal(sorted(os.listdir(a / "d")), ["p", "s"], "files in the end, on the other mount")


@limit(60)
def test_replacing_a_watched_file_gives_an_event(env):
    with two_mounts(env) as (cluster, a, b):
        (a / "config").write_text("old")
        settle(cluster, b)
        with Watch(b / "config") as w:
            (a / "config.new").write_text("new")
            os.rename(a / "config.new", a / "config")
            wait_for(lambda: ("DELETE_SELF", "") in w.read(), 10, "the end of the watched file")
        equal((b / "config").read_text(), "new", "content")
        settle(cluster, b)
        with Watch(b / "config") as w: # as editors and raftctl do it
            cluster.ctl("set", "config", "newer")
            w.gets(("MODIFY", ""), ("CLOSE_WRITE", ""), what="raftctl set")


@limit(60)
def test_events_cause_no_changes_and_local_changes_give_each_event_once(env):
    with two_mounts(env) as (cluster, a, b):
        os.mkdir(a / "d")
        (a / "d/f").write_bytes(b"x" * 100_000)
        settle(cluster, b)
        with Watch(b / "d") as w:
            for i in range(20):
                (a / f"d/n{i}").write_text("x")
                os.rename(a / f"d/n{i}", a / f"d/m{i}")
                os.unlink(a / f"d/m{i}")
            wait_for(lambda: w.read().count(("DELETE", "m19")) == 1, 10, "the last of them")
            check(all(w.seen.count((e, f"{n}{i}")) == 1 for i in range(20)
                      for e, n in (("CREATE", "n"), ("MOVED_FROM", "n"), ("MOVED_TO", "m"), ("DELETE", "m"))),
                  f"not each once: {w.seen}")
            settle(cluster, b)
            w.read()
            w.seen = []
            before = os.stat(a / "d/f"), applied(cluster)
            fd = os.open(a / "d/f", os.O_WRONLY)
            os.pwrite(fd, b"y", 0)
            w.gets(("MODIFY", "f"), what="a write elsewhere")
            os.close(fd)
            w.gets(("CLOSE_WRITE", "f"), what="its end")
            after = os.stat(a / "d/f")
            equal(after.st_size, before[0].st_size, "size")
            equal((b / "d/f").read_bytes(), b"y" + b"x" * 99_999, "content")
            cluster.wait_agreed()
            entries = applied(cluster) - before[1]
            check(entries <= 3, f"{entries} log entries for one write")
            (b / "d/own").write_text("1")
            w.gets(("CREATE", "own"), ("MODIFY", "own"), ("CLOSE_WRITE", "own"), what="what this mount does itself")
            (a / "d/end").write_text("")
            w.gets(("CREATE", "end"), ("CLOSE_WRITE", "end"), what="the next thing")
        check("dropped 0" in status_of(b), status_of(b))


@limit(60)
def test_writes_to_a_mapped_file_are_kept(env):
    need_mappings_with_direct_io()
    import mmap
    with two_mounts(env) as (cluster, a, b):
        (a / "m").write_bytes(b"-" * 65536)
        fd = os.open(b / "m", os.O_RDWR)
        m = mmap.mmap(fd, 65536)
        settle(cluster, b)
        with Watch(b.path) as w:
            m[65000:65005] = b"dirty"
            for i in range(5):
                os.chmod(a / "m", 0o600 + i % 2 * 4)
                w.gets(("MODIFY", "m"), ("CLOSE_WRITE", "m"), what="a change of the mapped file")
            os.rename(a / "m", a / "moved")
            w.gets(("MOVED_FROM", "m"), ("MOVED_TO", "moved"), what="a rename of the mapped file")
            m.flush()
        equal((a / "moved").read_bytes()[65000:65005], b"dirty", "the bytes written to the mapping")
        m.close()
        os.close(fd)


@limit(90)
def test_faults_on_the_way(env):
    with two_mounts(env) as (cluster, a, b):
        with Watch(b.path) as w:
            (a / "one").write_text("")
            w.gets(("CREATE", "one"), ("CLOSE_WRITE", "one"), what="before")
            leader = cluster.wait_leader()
            cluster.kill(leader)
            (a / "two").write_text("")
            w.gets(("CREATE", "two"), ("CLOSE_WRITE", "two"), what="with another leader")
            cluster.start(leader)
            pid = notifier_of(b)
            os.kill(pid, signal.SIGKILL)
            wait_for(lambda: notifier_of(b) not in (None, pid), 10, "another notifier")
            (a / "three").write_text("")
            w.gets(("CREATE", "three"), ("CLOSE_WRITE", "three"), what="with another notifier")
        pid = notifier_of(b)
        b.stop()
        wait_for(lambda: not Path(f"/proc/{pid}").exists(), 5, "the notifier's end with its mount")


def notifier_of(mount):
    """The pid of the mount's notifier process, or None if there is none."""
    for p in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            words = p.read_bytes().split(b"\0")
            if words[0] == b"raftfs-notifier" and words[1] == os.fsencode(mount.path):
                return int(p.parent.name)
    return None


@limit(60)
def test_a_mount_with_a_notifier_can_be_unmounted_as_any_other(env):
    with two_mounts(env) as (cluster, a, b):
        with Watch(b.path) as w:
            (a / "f").write_text("")
            w.gets(("CREATE", "f"), ("CLOSE_WRITE", "f"), what="a file")
        subprocess.run(["umount", b.path], check=True)
        equal(b.proc.wait(10, "umount"), 0, "the exit code of raftfs")


@limit(60)
def test_a_subtree_gets_only_events_of_its_own_files(env):
    with env.cluster(3) as cluster:
        a = cluster.mount("a")
        os.makedirs(a / "app/db")
        b = cluster.mount("b", "notify,subdir=app")
        with Watch(b.path, b / "db") as w:
            (a / "outside").write_text("")
            (a / "app/db/x").write_text("")
            w.gets(("CREATE", "x"), ("CLOSE_WRITE", "x"), what="inside")
            os.rename(a / "outside", a / "app/in")
            w.gets(("CREATE", "in"), ("CLOSE_WRITE", "in"), what="it comes in")
            os.rename(a / "app/in", a / "out")
            w.gets(("DELETE", "in"), what="it goes out")


@limit(60)
def test_compat32_gets_events_although_it_shows_other_inode_numbers(env):
    with env.cluster(1) as cluster:
        cluster.ctl("backup", env.dir / "backup")  # a restored cluster has large inode numbers
        cluster.stop()
        shutil.rmtree(cluster.data(1))
        cluster.ctl("restore", env.dir / "backup", "--id", 1)
        cluster.start()
        cluster.wait_ready()
        a, b = cluster.mount("a"), cluster.mount("b", "notify,compat32")
        os.mkdir(a / "d")
        settle(cluster, b)
        check(os.stat(a / "d").st_ino != os.stat(b / "d").st_ino, "the inode number has only 32 bits")
        with Watch(b / "d") as w:
            (a / "d/f").write_text("x")
            w.gets(("CREATE", "f"), ("MODIFY", "f"), ("CLOSE_WRITE", "f"))


@limit(60)
def test_the_notifiers_control_attribute_is_hidden_from_other_programs(env):
    with two_mounts(env) as (cluster, a, b):
        equal(errno_of(os.getxattr, b.path, "user.raft.notify.1"), "ENODATA", "the attribute that arms")
        equal(errno_of(os.getxattr, a.path, "user.raft.notify.1"), "ENODATA", "without -o notify")


@limit(60)
def test_many_changes_give_each_event_once_and_in_order(env):
    files = 1000
    with two_mounts(env) as (cluster, a, b):
        os.mkdir(a / "d")
        settle(cluster, b)
        with Watch(b / "d") as w:
            begin = time.monotonic()
            for i in range(files):
                os.mknod(a / f"d/{i}")
            made = time.monotonic() - begin
            wait_for(lambda: len([e for e, _ in w.read() if e == "CREATE"]) >= files, 30, "all of them")
            env.note(f"{files} files made in {made:.2f} s, the last one told {time.monotonic() - begin - made:.2f} s later")
        equal([name for e, name in w.seen if e == "CREATE"], [str(i) for i in range(files)], "names, in order")


def test_removals_are_reported_if_their_directory_vanishes_in_the_same_entry(env):
    names = [f"{i:0250}" for i in range(1000)] # the events do not fit into one message
    with env.cluster(1) as cluster:
        b = cluster.mount("b", "notify,default_permissions")
        cluster.ctl("txn", data="".join(f"set svc/web/{name} x\n" for name in names).encode())
        settle(cluster, b)
        with Watch(b / "svc" / "web") as watch:
            keys = [*(f"svc/web/{name}" for name in names), "svc/web", "svc"]
            cluster.ctl("txn", data="".join(f"delete {key}\n" for key in keys).encode())
            watch.gets(*(("DELETE", name) for name in names), ("DELETE_SELF", ""))


@limit(60)
def test_a_read_only_mount_reports_changes_and_refuses_its_own(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b", f"ro,notify,read=available,saved={env.dir}/data-saved")
        os.mkdir(a / "d")
        settle(cluster, b)
        with Watch(b.path) as w:
            (a / "new").write_text("hello")
            w.gets(("CREATE", "new"), ("MODIFY", "new"), ("CLOSE_WRITE", "new"), what="a new file")
            os.rename(a / "new", a / "f")
            w.gets(("MOVED_FROM", "new"), ("MOVED_TO", "f"), what="a rename")
        f, new = b / "f", b / "new"
        hand_over(b)
        for call, *args in ((os.open, f, os.O_WRONLY), (os.open, f, os.O_RDWR), (os.open, f, os.O_TRUNC), (os.open, new, os.O_CREAT),
                            (os.open, b.path, os.O_TMPFILE | os.O_RDWR), (os.mkdir, new), (os.mkfifo, new), (os.symlink, "x", new),
                            (os.link, f, new), (os.rename, f, new), (os.unlink, f), (os.rmdir, b / "d"), (os.chmod, f, 0o600),
                            (os.truncate, f, 0), (os.utime, f), (os.setxattr, f, "user.a", b"x"), (os.removexattr, f, "user.a")):
            equal(errno_of(call, *args), "EROFS", f"{call.__name__}{args}")
        equal((f.read_text(), os.access(f, os.W_OK)), ("hello", False), "the file, and whether it is writable")
        equal(take_over(b, "--cluster", cluster.toml, "-o", "ro").returncode, 5, "exit code of a handover that drops notify")
