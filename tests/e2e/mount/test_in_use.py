"""Files, links and directories stay valid for the processes that use them, although another host replaces or removes them.

No test waits for the 30 seconds that an unused file lingers. They remove a large, sparse file instead: the nodes then free it
within seconds, together with all unused files that were removed before it."""

import contextlib
import ctypes
import mmap
import os
import threading

from file_calls import called, get, opened, outcome, put
from harness import LIBC, Mount, check, equal, errno_of, limit, wait_for
from inotify_events import settle
from metrics import freed, observed_cluster

MS_BIND, MNT_DETACH = 4096, 2
LARGE = 100 << 20  # more than STORE_LINGER_BYTES_MAX
CHUNK = b"x" * 16384


@contextlib.contextmanager
def bind_mounted(source, target):
    put(target, b"")
    called(LIBC.mount(os.fsencode(source), os.fsencode(target), None, ctypes.c_ulong(MS_BIND), None))
    try:
        yield target
    finally:
        LIBC.umount2(os.fsencode(target), MNT_DETACH)


def put_large(path):
    """Create a large file with one chunk of data."""
    put(path, CHUNK)
    os.truncate(path, LARGE)


def replace(path, content):
    put(f"{path}.new", content)
    os.rename(f"{path}.new", path)


def wait_chunks_freed(ports, n, what):
    wait_for(lambda: min(freed(ports).values()) >= n, 25, what, every=0.1)
    equal(set(freed(ports).values()), {n}, f"freed chunks after waiting for {what}")


@limit(90)
def test_a_replaced_file_is_kept_while_any_mount_uses_it_and_then_freed(env):
    cluster, ports = observed_cluster(env)
    with cluster, contextlib.ExitStack() as uses:
        a, b, local = cluster.mount("a"), cluster.mount("b"), cluster.mount("local", "ro,read=local")
        names = ("open", "mapped", "bound", "bound-here", "path")
        for name in names:
            put(b / name, name.encode())
        os.symlink("target", b / "link")
        os.mkfifo(b / "fifo")
        put_large(b / "large")
        put_large(b / "cached")

        wait_for((local / "cached").exists, 5, "the nearest node to have all files")
        fd = uses.enter_context(opened(local / "open", os.O_RDONLY))
        with opened(a / "mapped", os.O_RDONLY) as mapped_fd:
            mapped = uses.enter_context(mmap.mmap(mapped_fd, 0, mmap.MAP_PRIVATE, mmap.PROT_READ))
        bound = uses.enter_context(bind_mounted(a / "bound", env.dir / "bound"))
        bound_here = uses.enter_context(bind_mounted(b / "bound-here", env.dir / "bound-here"))
        path = uses.enter_context(opened(a / "path", os.O_PATH))
        link = uses.enter_context(opened(a / "link", os.O_PATH | os.O_NOFOLLOW))
        fifo = uses.enter_context(opened(a / "fifo", os.O_RDWR))
        large = uses.enter_context(open(a / "large", "rb", buffering=0))
        os.stat(a / "cached")  # the name stays in the kernel's cache, but that is no use

        for name in (*names, "link", "fifo", "large", "cached"):
            replace(b / name, b"new")
        wait_chunks_freed(ports, 1, "the unused file to be freed")
        equal(large.read(len(CHUNK)), CHUNK, "the large file")
        large.close()
        wait_chunks_freed(ports, 2, "the large file to be freed after its last use")

        old_leader = cluster.wait_leader()
        cluster.ctl("transfer", next(id for id in cluster.ids if id != old_leader))
        put_large(b / "later")
        os.unlink(b / "later")
        wait_chunks_freed(ports, 3, "a new leader to free an unused file")

        equal((os.read(fd, 99), mapped[:], get(bound), get(bound_here), get(f"/proc/self/fd/{path}")),
              tuple(name.encode() for name in names), "the contents of the replaced files")
        equal((os.readlink("", dir_fd=link), os.fstat(fifo).st_nlink), ("target", 0), "the replaced link and FIFO")
        equal(get(a / "bound"), b"new", "the file by its name")
        cluster.wait_agreed()


def use_removed_directory(here, there):
    """Remove a process's working directory through the path `there`, and yield what the process sees."""
    os.makedirs(here / "top" / "gone", 0o750)
    os.setxattr(here / "top", "user.a", b"1")
    with opened(here / "top" / "gone", os.O_RDONLY | os.O_DIRECTORY) as fd, opened(".", os.O_PATH) as back:
        os.chdir(fd)
        os.rmdir(there / "top" / "gone")
        os.rmdir(there / "top")
        try:
            yield os.fstat(fd).st_nlink, oct(os.stat(".").st_mode), os.stat("..").st_nlink, os.listdir(fd), os.listdir("..")
            yield outcome(put, "f", b""), outcome(os.mkdir, "d"), outcome(os.stat, "f"), outcome(os.symlink, "a", "b")
            yield os.access(".", os.X_OK), os.listxattr("."), errno_of(os.getxattr, ".", "user.a"), errno_of(os.chdir, ".")
            os.chmod(".", 0o700)
            os.utime(".", (5, 7))
            yield oct(os.fstat(fd).st_mode), os.fstat(fd).st_mtime, errno_of(os.fsync, fd)
        finally:
            os.chdir(back)


def test_a_directory_that_another_host_removed_behaves_as_on_a_local_disk(env, shared):
    equal(list(use_removed_directory(*shared.fresh())), list(use_removed_directory(env.dir, env.dir)), "the results")


def test_a_directory_in_a_large_removed_tree_is_empty(shared):
    a, _ = shared.fresh()
    shared.cluster.ctl("txn", data="".join(f"set {a.name}/tree/sub/{i} x\n" for i in range(200)).encode())
    with opened(a / "tree" / "sub", os.O_RDONLY | os.O_DIRECTORY) as fd:
        shared.cluster.ctl("delete", "--recursive", f"{a.name}/tree")
        equal((os.fstat(fd).st_nlink, os.listdir(fd)), (0, []), "links and names")


@limit(90)
def test_paths_never_give_estale_while_another_host_replaces_their_parts(shared):
    a, b = shared.fresh()
    calls = [(get, a / "link" / "f"), (os.readlink, a / "link"), (os.lstat, a / "link"), (os.stat, a / "empty"),
             (os.listdir, a / "empty"), (os.chmod, a / "empty", 0o755), (os.listxattr, a / "empty"), (os.rmdir, a / "empty" / "x")]
    os.mkdir(b / "dir")
    os.mkdir(b / "empty")
    put(b / "dir" / "f", b"x")
    os.symlink("dir", b / "link")
    done, results = threading.Event(), set()

    def use_paths():
        while not done.is_set():
            results.update((call[0].__name__, errno_of(*call)) for call in calls)

    user = threading.Thread(target=use_paths)
    user.start()
    try:
        for _ in range(100):
            os.symlink("dir", b / "new")
            os.rename(b / "new", b / "link")
            os.mkdir(b / "new")
            os.rename(b / "new", b / "empty")
    finally:
        done.set()
        user.join()
    check(results, "no path was used")
    equal(results, {(call[0].__name__, "ENOENT" if call[0] is os.rmdir else "ok") for call in calls}, "the results of the calls")


@limit(90)
def test_another_user_can_open_with_o_creat_while_another_host_creates_and_removes_the_file(env, shared):
    b = shared.fresh()[1]
    os.chmod(b, 0o777)
    mount = Mount(env.dir, "users", ["--cluster", shared.cluster.toml], "allow_other")
    done, results = threading.Event(), set()

    def open_as_another_user(top):
        LIBC.setfsuid(1234)  # only for this thread
        while not done.is_set():
            results.add(errno_of(lambda: os.close(os.open("f", os.O_RDONLY | os.O_CREAT, 0o644, dir_fd=top))))

    with opened(mount / b.name, os.O_PATH) as top:
        user = threading.Thread(target=open_as_another_user, args=(top,))
        user.start()
        try:
            for _ in range(300):
                errno_of(os.mknod, b / "f", 0o644)
                errno_of(os.unlink, b / "f")
        finally:
            done.set()
            user.join()
    mount.stop()
    equal(results, {"ok"}, "the results of open(2)")


def test_with_notify_the_working_directory_follows_a_move_by_another_host(env, shared):
    b = shared.fresh()[1]
    os.makedirs(b / "old" / "here")
    os.mkdir(b / "new")
    mount = Mount(env.dir, "notified", ["--cluster", shared.cluster.toml], "notify")
    a = mount / b.name
    settle(shared.cluster, mount)
    with opened(".", os.O_PATH) as back:
        os.chdir(a / "old" / "here")
        try:
            os.rename(b / "old" / "here", b / "new" / "there")
            wait_for(lambda: os.getcwd() == str(a / "new" / "there"), 10, "getcwd to return the new path")
            equal(os.listdir(".."), ["there"], "the names in the directory above")
            os.rmdir(b / "new" / "there")
            wait_for(lambda: errno_of(os.getcwd) == "ENOENT", 10, "getcwd to fail")
        finally:
            os.chdir(back)
    mount.stop()
