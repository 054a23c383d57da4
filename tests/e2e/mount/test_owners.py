"""Files in a mount that vanish: with their last descriptor, with their host, or after their time to live."""

import json
import os
import resource
import stat
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from harness import check, equal, errno_of, limit, text_of, wait_for
from inotify_events import Watch, settle

OWNER, TTL = "user.raft.owner", "user.raft.ttl"


def register(path, value=b"value", flags=os.O_TRUNC):
    """Write a file, and tie it to the descriptor that is returned."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o644)
    os.write(fd, value)
    os.setxattr(fd, OWNER, b"open")
    return fd


def wait_gone(path):
    wait_for(lambda: not path.exists(), 10, f"{path.name} to vanish")


def test_a_file_vanishes_with_its_last_descriptor_on_the_mount(env, shared):
    a, b = shared.fresh()
    fd = register(a / "key")
    with open(a / "key") as reader:
        child = subprocess.Popen(["sleep", "100"], stdin=reader)
    os.close(fd)
    for d in (a, b):
        equal(stat.filemode(os.stat(d / "key").st_mode), "-rw-r--r-T", "the mode in ls -l")
        check(os.getxattr(d / "key", OWNER).startswith(b"session "), "the attribute names the session")
    with open(b / "key"):
        child.kill()
        child.wait()
        wait_gone(b / "key")
    equal(os.listdir(a), [], "files on the owner's mount")


def test_only_an_open_file_gets_an_owner_and_can_lose_it(env, shared):
    a, b = shared.fresh()
    fd = register(a / "key")
    equal(errno_of(os.setxattr, b / "key", OWNER, b"open"), "EBADF", "a file that is open on another mount")
    equal(errno_of(os.setxattr, fd, OWNER, b"other"), "EINVAL", "another value")
    os.removexattr(b / "key", OWNER)
    os.close(fd)
    equal(stat.filemode(os.stat(a / "key").st_mode), "-rw-r--r--", "the mode without an owner")


def test_a_service_that_restarts_at_once_keeps_its_new_file(env, shared):
    a, b = shared.fresh()
    for i in range(30):
        fd = register(a / "new")
        os.rename(a / "new", a / "key") # so the mount does not know the name of the file
        for flags in (os.O_TRUNC, os.O_TRUNC, os.O_EXCL):
            os.close(fd)
            fd = register(a / "key", b"%d" % i, flags)
            equal((b / "key").read_text(), str(i), "the new value")
        os.close(fd)
    wait_gone(b / "key")


def test_a_close_during_setxattr_leaves_no_owned_file(env, shared):
    a = shared.fresh()[0]
    with ThreadPoolExecutor(1) as pool:
        for i in range(50):
            path = a / str(i)
            with open(path, "w"):
                outcome = pool.submit(errno_of, os.setxattr, path, OWNER, b"open")
                for _ in range(i):
                    path.stat()
            if outcome.result() != "EBADF":
                wait_gone(path)


def test_another_mount_takes_over_by_setxattr_or_by_rename(env, shared):
    a, b = shared.fresh()
    for name in ("key", "temporary"):
        old, new = register(a / "key", b"old"), register(b / name, b"new")
        os.rename(b / name, b / "key")
        os.close(old)
        equal((a / "key").read_text(), "new", "the value after the old owner has closed the file")
        os.close(new)
        wait_gone(a / "key")


def test_a_close_during_an_outage_and_an_unmount_remove_files(env):
    with env.cluster(1) as c:
        a = c.mount("a", "notify,timeout=1")
        closed, _ = register(a / "closed"), register(a / "open")
        settle(c, a)
        with Watch(a.path) as watch:
            c.kill(1)
            os.close(closed)
            equal(errno_of(os.stat, a / "closed"), "ETIMEDOUT", "stat during the outage")
            c.start()
            watch.gets(("CLOSE_WRITE", "closed"), ("DELETE", "closed"))
        equal(c.ctl("ls").stdout, b"open\n", "keys after the outage")
        a.stop()
        equal(c.ctl("ls").stdout, b"", "keys after the unmount")


def test_stale_reads_show_owners_and_a_close_does_not_wait_for_the_removal(env):
    with env.cluster(1) as c:
        a, stale = c.mount("a"), c.mount("stale", f"ro,read=available,saved={env.dir}/saved")
        fd = register(a / "key")
        owner, copy = os.getxattr(fd, OWNER), env.dir / "saved" / "copy"
        wait_for(lambda: copy.exists() and owner in copy.read_bytes(), 10, "the saved copy")
        c.kill(1)
        os.close(fd)
        equal((os.getxattr(stale / "key", OWNER), os.listxattr(stale / "key")), (owner, []), "attributes without a quorum")
        c.start()
        wait_gone(a / "key")


@limit(90)
def test_all_files_of_a_dead_host_vanish_in_one_step(env):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    names = [f"{i:04}" for i in range(1000)]
    with env.cluster(more="\n[client]\nsession_timeout_ms = 2000\n") as c:
        host, watching, other = c.mount("host"), c.mount("watching", "notify"), c.mount("other")
        os.mkdir(host / "svc")
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda name: register(host / "svc" / name, b""), names))
        owner = int(os.getxattr(other / "svc" / names[-1], OWNER).split()[1])
        settle(c, watching)
        start = c.last() + 1
        with Watch(watching / "svc") as watch:
            host.kill()
            equal(sorted(os.listdir(other / "svc")), names, "files before the timeout")
            wait_gone(other / "svc" / names[0])
            equal([os.listdir(m / "svc") for m in (other, watching)], [[], []], "files when the first one has vanished")
            wait_for(lambda: len(watch.read()) >= len(names), 20, "the events of inotify")
            equal(sorted(watch.seen), [("DELETE", name) for name in names], "events")
        events = [json.loads(line) for line in c.ctl("watch", "--from", start, "--count", 1000, "--json").stdout.splitlines()]
        equal({(e["index"], e["kind"], e["owner"]) for e in events}, {(events[0]["index"], "remove", owner)}, "changes")


def test_writes_keep_a_file_with_a_time_to_live(env, shared):
    a, b = shared.fresh()
    with open(a / "written", "wb", 0) as f:
        (a / "silent").touch()
        for name in ("written", "silent"):
            os.setxattr(a / name, TTL, b"2")
        begin = time.monotonic()
        check(text_of(shared.cluster.ctl("ls", "-l", a.name)).endswith(" written  ttl=2\n"), "ls -l shows the time to live")
        wait_for(lambda: f.write(b".") and not (b / "silent").exists(), 10, "the silent file to vanish", every=0.1)
    check(time.monotonic() - begin > 1.5, "the silent file vanished too early")
    equal(os.listdir(b), ["written"], "files")


@limit(60)
def test_a_restarted_leader_removes_files_that_it_got_in_a_snapshot(env):
    with env.cluster(more="\n[log]\nkeep_bytes = 1048576\n") as c:
        a = c.mount("a")
        late = next(id for id in c.ids if id != c.wait_leader())
        c.kill(late)
        register(a / "owned")
        with open(a / "timed", "wb", 0) as f:
            os.setxattr(f.fileno(), TTL, b"3")

            def log_is_cut():
                for _ in range(4):
                    os.pwrite(f.fileno(), bytes(1 << 20), 0)
                return all(n["log_first"] > index for n in c.status().values())
            index = c.last()
            wait_for(log_is_cut, 30, "the nodes to delete the old entries")
            c.start(late)
            wait_for(lambda: f.write(b".") and c.agreed(), 15, "the snapshot")
            c.kill(*c.ids)
        c.start()
        wait_for(lambda: c.ctl("transfer", late, code=None).returncode == 0, 10, "the new leader")
        wait_gone(a / "timed")
        equal(os.listdir(a.path), ["owned"], "files after the time to live")
        a.stop()
        equal(c.ctl("ls").stdout, b"", "keys after the end of the session")
