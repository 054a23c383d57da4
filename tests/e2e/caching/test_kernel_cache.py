"""The kernel keeps attributes and busy names for a moment, and never answers with old ones
(docs/internals/leases.md, "What the kernel caches")."""

import os
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager

from caches import status, stopped_by_signal
from commands import tool
from harness import alone, check, equal, errno_of, limit, wait_for
from limited_rights import mount_as, restricted
from users import ANN, as_user

CALLS = 200
ROUNDS = 5  # a change needs about as long as a timeout lasts, so one round may miss a fault


def repeat(call):
    for _ in range(CALLS):
        call()


def requests_per_call(mount, call):
    """How many requests of the kernel the mount answers or sends on for one call."""
    def count():
        now = status(mount)
        return int(now["cache_hits"]) + int(now["cache_misses"])
    before = count()
    repeat(call)
    return (count() - before) / CALLS


def wait_kept(mount, path, requests=0.1):
    """Wait until the kernel keeps the names of the path, and return while it still does."""
    wait_for(lambda: requests_per_call(mount, lambda: os.stat(path)) < requests, 30, f"the kernel to cache {path}")
    repeat(lambda: os.stat(path))


def new_file(path):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("old")
    return path


@contextmanager
def opened(path, flags):
    fd = os.open(path, flags)
    try:
        yield fd
    finally:
        os.close(fd)


@alone
@limit(120)
def test_a_stat_sees_renamed_parents_and_changed_permissions(env):
    with env.cluster(n=1) as cluster:
        other = cluster.mount("other", "allow_other,cache=off")
        for mount in (cluster.mount("a", "allow_other"), cluster.mount("b")):
            deep = new_file(mount / mount.name / "/".join("d" * 12) / "f")
            wait_kept(mount, deep)
            for i in range(ROUNDS):
                name = f"{mount.name}{i}"
                file = new_file(mount / name / "dir/f")
                with opened(file, os.O_RDONLY) as fd:
                    wait_kept(mount, file, 1.5)
                    os.truncate(other / name / "dir/f", 1)
                    equal(os.fstat(fd).st_size, 1, "the size after another host's change")
                wait_kept(mount, new_file(mount / name / "dir/g"))
                os.rename(other / name / "dir", other / name / "moved")
                equal(errno_of(os.stat, mount / name / "dir/g"), "ENOENT", "stat below a renamed directory")

        def after_chmod(top):
            repeat(lambda: os.stat("dir/f"))
            os.chmod("dir", 0o600, dir_fd=top)
            return errno_of(os.stat, "dir/f")
        mount = cluster.mounts["a"]
        for name in (f"closed{i}" for i in range(ROUNDS)):
            file = new_file(mount / name / "dir/f")
            os.chown(file.parent, ANN, ANN)
            wait_kept(mount, file)
            with opened(other / name, os.O_RDONLY) as top:
                result = as_user(mount / name, (ANN, ANN, []), lambda: after_chmod(top))
            equal(result, repr("EACCES"), "stat below a closed directory")


@alone
@limit(60)
def test_the_kernel_answers_nothing_after_the_lease_of_a_stopped_mount(env):
    with env.cluster(n=1) as cluster, ThreadPoolExecutor() as pool:
        stopped, other = cluster.mount("a", "allow_other"), cluster.mount("b", "cache=off")
        directory = new_file(stopped / "top/dir/f").parent
        with opened(directory / "f", os.O_RDONLY) as fd:
            wait_kept(stopped, directory)
            wait_kept(stopped, directory / "f", 1.5)
            with stopped_by_signal(stopped):
                os.truncate(other / "top/dir/f", 1)
                os.rename(other / "top/dir", other / "top/moved")
                name, size = pool.submit(errno_of, os.stat, directory), pool.submit(os.fstat, fd)
                check(not wait([name, size], timeout=0.2).done, "the kernel has answered for a stopped mount")
            equal((name.result(), size.result().st_size), ("ENOENT", 1), "the old name, and the size")


@alone
@limit(90)
def test_what_the_kernel_must_not_keep_reaches_the_mount_each_time(env):
    with restricted(env) as cluster:
        web = mount_as(cluster, "web", "allow_other")
        wait_kept(web, web / "apps/web/state")
        wait_kept(web, web / "web/sub/page", 2.5)
        check(not os.access(web / "web/sub/page", os.W_OK), "access(2) must find the missing right")
        repeat((web / "web/private").stat)
        equal(errno_of(os.open, web / "web/private", os.O_RDONLY), "EACCES", "opening a closed directory")
        with opened(web / "apps/web/state", os.O_WRONLY | os.O_TRUNC) as fd, ThreadPoolExecutor() as pool:
            equal(pool.submit(os.stat, web / "apps/web/state").result().st_size, 0, "the size for another thread")
            equal(os.fstat(fd).st_size, 0, "the size for the thread that truncates")
            check(requests_per_call(web, lambda: os.fstat(fd)) >= 1, "fstat of a written file must reach the mount")
        for option, least in (("acl", 5), ("notify", 3)):
            mount = mount_as(cluster, option, f"allow_other,{option}")
            wait_for(lambda: status(mount)["lease"] != "none", 10, "a lease")
            for _ in range(ROUNDS):
                requests = requests_per_call(mount, (mount / "apps/web/state").stat)
                check(requests >= least, f"with -o {option}, a stat needed only {requests} requests")


def read_once(path):
    with opened(path, os.O_RDONLY) as fd:
        os.read(fd, 100)


@alone
@limit(90)
def test_the_kernel_answers_for_busy_names_and_for_a_walk(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("txn", data="".join(f"set tree/{d}/{f} x\n" for d in range(20) for f in range(20)).encode())
        mount = cluster.mount("a", "allow_other")
        file = mount / "tree/0/0"

        def wait_below(requests, call, what):
            wait_for(lambda: requests_per_call(mount, call) <= requests, 20, f"{what} to need at most {requests} requests")
        wait_below(0.1, file.stat, "stat")
        wait_below(0.1, file.with_name("absent").exists, "stat of an absent name")
        traced = cluster.mount("traced", "allow_other,debug")

        def replies_for_a_read():
            before = traced.proc.said().count("outsize:")
            repeat(lambda: read_once(traced / "tree/0/0"))
            return (traced.proc.said().count("outsize:") - before) / CALLS
        wait_for(lambda: 0 < replies_for_a_read() <= 3.3, 20, "open, read and close to need at most 3.3 requests")

        def requests_of_du():
            before = int(status(mount)["cache_hits"])
            tool("du", "-s", mount / "tree")
            return int(status(mount)["cache_hits"]) - before
        wait_for(lambda: requests_of_du() < 250, 20, "du to need fewer requests than it has files")


@alone
@limit(90)
def test_a_file_that_had_a_busy_name_can_be_opened_and_changed_without_it(env):
    with env.cluster(n=1) as cluster:
        mount, other = cluster.mount("a", "allow_other"), cluster.mount("other", "cache=off")
        file = new_file(mount / "dir/f")
        wait_kept(mount, file)
        with opened(file, os.O_PATH) as fd:
            os.rename(other / "dir/f", other / "dir/g")
            os.chmod(f"/proc/self/fd/{fd}", 0o600)
            with opened(f"/proc/self/fd/{fd}", os.O_RDONLY) as again:
                os.fchmod(again, 0o640)
                equal((os.read(again, 9), (other / "dir/g").stat().st_mode & 0o777), (b"old", 0o640), "the renamed file")
