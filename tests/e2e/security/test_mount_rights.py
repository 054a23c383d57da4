"""Mounts whose certificate has limited rights: which calls fail and what the mount reports, and that nothing outlives a revocation."""

import contextlib
import fcntl
import mmap
import os
import signal
from pathlib import Path

from file_calls import opens, page_fault
from harness import READ_MAPPING, check, equal, errno_of, limit, run, text_of, wait_for
from inotify_events import Watch
from limited_rights import check_last_error, mount_as, restricted
from truncations import TRUNCATE, attempts
from users import ANN, BEN, as_user


@limit(60)
def test_refusals_come_at_open_and_are_explained(env):
    with restricted(env) as cluster:
        mounts = [mount_as(cluster, "plain"), mount_as(cluster, "modes", "allow_other,acl"), mount_as(cluster, "uncached", "cache=off"),
                  mount_as(cluster, "reader", role="reader")]
        for m in mounts:
            for flags in (os.O_WRONLY, os.O_RDWR, os.O_RDONLY | os.O_TRUNC, os.O_WRONLY | os.O_CREAT | os.O_APPEND):
                equal(opens(m / "web/sub/page", flags), "EACCES", f"open with the flags {flags:o} on {m.name}")
            check_last_error(m, 'open of "page"', 'lacks the right write for "/web/sub/page"')
            check("lacks the right write" in m.proc.said(), f"the log of {m.name}")
            equal([os.access(m / "web/index", mode) for mode in (os.R_OK, os.W_OK)], [True, False], f"access(2) on {m.name}")
            equal(os.access(m / "apps/web/state", os.W_OK), m.name != "reader", f"access(2) of a writable file on {m.name}")
            equal(opens(m / "web/private", os.O_RDONLY), "EACCES", "opening a closed directory")
            equal({errno_of(os.stat, m / name) for name in ("db", "absent", "web/private/key")}, {"EACCES"}, "closed and absent names")
            check_last_error(m, 'lacks the right read for "/web/private')
        m, modes, _, reader = mounts
        equal([os.access(m / name, os.W_OK) for name in (".", "web", "spool")], [False, False, True], "access(2) of directories")
        equal(errno_of(os.mkdir, m / "web/new"), "EACCES", "mkdir")
        check_last_error(m, 'lacks the right write for "/web/new"')
        equal(errno_of(os.mkdir, reader / "spool/new"), "EACCES", "mkdir with the role reader")
        check_last_error(reader, "the role of the mount's certificate")

        equal(as_user(modes.path, (ANN, ANN, []), lambda: os.stat("anns-name")), "'EACCES'", "a user's lookup")
        for uid, sees in ((ANN, "True"), (BEN, "False"), (0, "True")):
            equal(as_user(modes.path, (uid, uid, []), lambda: "anns-name" in Path(".raft/last_error").read_text()), sees, f"user {uid}")

        def shell(script, code=0):
            done = run(["sh", "-ec", script], env.dir, cwd=modes.path, env={"LC_ALL": "C", "OUT": str(env.dir / "copy")})
            equal(done.returncode, code, f"exit code of {script}: {text_of(done)}")
            return text_of(done).splitlines()

        equal(shell("ls -l . apps web >/dev/null; df . web/private >/dev/null; ls . apps"),
              [".:", "apps", "spool", "web", "", "apps:", "web"], "ls")
        equal(shell("find . -type f 2>&1 | sort"),
              ["./apps/web/state", "./web/index", "./web/sub/page", "find: './web/private': Permission denied"], "find")
        equal(shell('cp -r . "$OUT"', 1), ["cp: cannot access './web/private': Permission denied"], "cp")
        equal((env.dir / "copy/web/sub/page").read_text(), "text", "a copied file")
        equal(errno_of(os.rename, m / "apps/web/state", m / "spool/state"), "EXDEV", "rename to another zone")
        equal(shell("mkdir -p apps/web/a/b; mv apps/web/a apps/web/state spool; flock spool/state flock apps ls spool apps/web"),
              ["apps/web:", "", "spool:", "a", "state"], "mkdir, mv and flock")
        with open(m / "web/index") as f:
            equal(errno_of(fcntl.flock, f, fcntl.LOCK_EX), "EACCES", "flock without the right write")
            cluster.ctl("access", "grant", "web", "write", "web")
            equal([opens(f"/proc/self/fd/{f.fileno()}", os.O_WRONLY), opens(mounts[2] / "web/index", os.O_WRONLY)],
                  ["ok", "ok"], "open after a grant")


@limit(60)
def test_nothing_outlives_a_revocation(env):
    with restricted(env) as cluster, contextlib.ExitStack() as stack:
        admin, mounts = cluster.mount("admin"), [mount_as(cluster, "client"), mount_as(cluster, "reader", role="reader")]
        sizes = {"small": 100, "large": 2 << 20, "removed": 100, "rewritten": 100}
        for name, size in sizes.items():
            (admin / "spool" / name).write_bytes(b"s" * size)
            os.setxattr(admin / "spool" / name, "user.note", b"secret")

        def keep_open(path, flags=os.O_RDONLY):
            fd = os.open(path, flags)
            stack.callback(os.close, fd)
            return fd

        files = {(m.name, name): keep_open(m / "spool" / name) for m in mounts for name in sizes}
        directories = [keep_open(m / "spool") for m in mounts]
        mapped = {key: stack.enter_context(mmap.mmap(fd, 100, **READ_MAPPING)) for key, fd in files.items()}
        for fd in files.values():
            os.read(fd, 10)
        os.unlink(admin / "spool/removed")
        (admin / "spool/rewritten").write_bytes(b"t" * 100)
        for key, fd in files.items():
            equal((os.read(fd, 10), os.getxattr(fd, "user.note"), page_fault(mapped[key])), (b"s" * 10, b"secret", "data"), f"{key} before")
        client = mounts[0]
        locked, ranged, closed = (os.open(client / "spool" / name, os.O_RDWR | os.O_CREAT) for name in ("flock", "fcntl", "closed"))
        for fd in (locked, closed):
            fcntl.flock(fd, fcntl.LOCK_EX)
        fcntl.lockf(ranged, fcntl.LOCK_EX)

        cluster.ctl("access", "revoke", "web", "spool")

        equal({page_fault(pages) for (mount, _), pages in mapped.items() if mount == "client"}, {"SIGBUS"}, "page faults")
        for key, fd in files.items():
            equal({errno_of(os.read, fd, 10), errno_of(os.pread, fd, 10, 0), errno_of(os.fstat, fd), errno_of(os.getxattr, fd, "user.note"),
                   errno_of(os.listxattr, fd)}, {"EACCES"}, f"reads of {key}")
        equal({errno_of(os.listdir, fd) for fd in directories}, {"EACCES"}, "listings")
        wait_for(lambda: {page_fault(pages) for pages in mapped.values()} == {"SIGBUS"}, 5, "the mount without a lease to remove its pages")
        equal([errno_of(fcntl.flock, locked, fcntl.LOCK_UN), errno_of(fcntl.lockf, ranged, fcntl.LOCK_UN)], ["ok", "ok"], "unlocking")
        equal([errno_of(os.close, fd) for fd in (locked, ranged, closed)], ["ok", "ok", "ok"], "closing")
        for name in ("flock", "closed"):
            free = keep_open(admin / "spool" / name)
            wait_for(lambda: errno_of(fcntl.flock, free, fcntl.LOCK_EX | fcntl.LOCK_NB) == "ok", 5, f"the lock of {name} to be free")


@limit(60)
def test_a_revocation_refuses_a_pending_truncation_but_not_the_unlock(env):
    with restricted(env) as cluster:
        client, admin = mount_as(cluster, "web"), cluster.mount("admin")
        (admin / "spool").mkdir(exist_ok=True)
        for attempt in attempts(30):
            cluster.ctl("access", "grant", "web", "write", "spool")
            (admin / "spool/f").write_text("old")
            with open(client / "spool/f") as locked:
                fcntl.flock(locked, fcntl.LOCK_EX)
                with attempt:
                    truncating = os.open(client / "spool/f", TRUNCATE)
                    cluster.ctl("access", "revoke", "web", "spool")
                    attempt.stop_clock()
                    results = errno_of(fcntl.flock, locked, fcntl.LOCK_UN), errno_of(os.close, truncating)
                    equal((*results, (admin / "spool/f").read_text()), ("ok", "EACCES", "old"), "unlocking, closing, and the file")


@limit(60)
def test_a_page_that_is_read_during_a_revocation_does_not_stay(env):
    """A frozen mount delays the revocation until its lease ends."""
    with restricted(env) as cluster:
        m, frozen = mount_as(cluster, "web"), cluster.mount("frozen")
        with open(m / "web/index", "rb") as f, mmap.mmap(f.fileno(), 4, **READ_MAPPING) as pages:
            equal((page_fault(pages), (frozen / "web/index").read_text()), ("data", "text"), "reads before")
            frozen.proc.signal(signal.SIGSTOP)
            pid = os.fork()
            if pid == 0:
                signal.signal(signal.SIGBUS, signal.SIG_DFL)
                while pages[0]:
                    os.sched_yield()
                os._exit(0)
            try:
                cluster.ctl("access", "revoke", "web", "web")
                equal(page_fault(pages), "SIGBUS", "a page fault after the revocation")
            finally:
                frozen.proc.signal(signal.SIGCONT)
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)


@limit(60)
def test_a_subdirectory_with_notifications_survives_changes_of_rights(env):
    with restricted(env) as cluster:
        m = mount_as(cluster, "web", "subdir=web,notify,allow_other")
        written = [("CREATE", "new"), ("CLOSE_WRITE", "new")]
        cluster.ctl("access", "grant", "web", "read", "web/private")
        with Watch(m.path, m / "private") as watch:
            cluster.ctl("access", "revoke", "web", "web/private")
            cluster.ctl("set", "web/private/closed-name", "x")
            cluster.ctl("set", "web/index", "x")
            watch.gets(("MODIFY", "index"), ("CLOSE_WRITE", "index"))
            cluster.ctl("access", "revoke", "web", "web")
            cluster.ctl("set", "web/closed-name", "x")
            equal(errno_of(os.listdir, m.path), "EACCES", "listing the closed top")
            check_last_error(m, 'lacks the right read for "/web"')
            check("closed-name" not in (m / ".raft/events").read_text(), ".raft/events has a closed name")
            cluster.ctl("access", "grant", "web", "read", "web")
            cluster.ctl("set", "web/new", "x")
            watch.gets(*written)
            cluster.ctl("access", "grant", "web", "read", "web/private")
            cluster.ctl("set", "web/private/new", "x")
            watch.gets(*written)
