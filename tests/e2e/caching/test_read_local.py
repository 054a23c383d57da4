"""-o ro,read=local: the mount never answers with something older than what it has already read (docs/guide/read-only.md)."""

import fcntl
import itertools
import os
import shutil
import subprocess
import time

from caches import Counter, ask_node, needs_no_request, stopped_by_signal
from file_calls import opens
from handover_scenarios import facts
from handovers import Call, hand_over, status_of
from harness import FULL, Mount, check, equal, errno_of, limit, wait_for
from inotify_events import Watch
from limited_rights import mount_as, restricted
from users import as_user

AGE_MAX_S = 1
CACHE_FRESH_S = 0.001  # LOCAL_CACHE_FRESH_US
STRANGER = (4711, 4711, [])


def warm(call):
    """Repeat call(), and check that the kernel does not cache its answer."""
    check(not any(needs_no_request(call) for _ in range(3)), "the kernel answers without the mount")


def replace(path, text):
    path.with_name("temporary").write_text(text)
    path.with_name("temporary").rename(path)


class Site:
    """A mount with read=local, and another one that makes changes. The only node of the cluster never lags."""

    def __init__(self, cluster, name, options):
        self.writer = cluster.mounts.get("writer") or cluster.mount("writer", "cache=off")
        self.local = cluster.mount(name, f"ro,read=local,{options}".rstrip(","))
        self.numbers = itertools.count()

    def fresh(self, name="dir/file"):
        """A new directory as the writer and the local mount see it. The second has already read `name`."""
        top = f"{self.local.name}{next(self.numbers)}"
        here, there = self.writer / top, self.local / top
        (here / "dir").mkdir(parents=True)
        for path in ("dir/file", "other", "unread"):
            (here / path).write_text("old")
        ask_node(self.local.path)
        warm(lambda: facts(there / name))
        return here, there


CHANGES = {
    "replaced": ("dir/file", lambda top: replace(top / "dir/file", "newer")),
    "removed": ("dir/file", lambda top: (top / "dir/file").unlink()),
    "created": ("dir/absent", lambda top: (top / "dir/absent").touch()),
    "overwritten": ("dir/file", lambda top: (top / "dir/file").write_text("newer")),
    "with another mode": ("dir/file", lambda top: (top / "dir/file").chmod(0o600)),
    "in a renamed directory": ("dir/file", lambda top: (top / "dir").rename(top / "moved")),
}


def by_reading(here, there, fd):
    (here / "marker").touch()
    check((there / "marker").exists(), "a name that was never read is missing")


def by_locking(here, there, fd):
    fcntl.flock(fd, fcntl.LOCK_EX)


def check_nothing_is_older(site):
    ways = (by_reading, by_locking)
    for (what, (name, change)), way in itertools.product(CHANGES.items(), ways) if FULL else zip(CHANGES.items(), 3 * ways):
        here, there = site.fresh(name)
        with open(there / "other") as f:
            warm(lambda: facts(there / name))
            held = os.open(there / "dir/file", os.O_PATH), os.open(here / "dir/file", os.O_PATH)
            change(here)
            way(here, there, f.fileno())
            equal(*map(facts, held), f"fstat(2) of a file {what} on {site.local.name}, after {way.__name__}")
            for fd in held:
                os.close(fd)
            equal(facts(there / name), facts(here / name), f"a file {what} on {site.local.name}, after {way.__name__}")


def check_changed_modes(site):
    here, there = site.fresh()
    equal(as_user(there, STRANGER, lambda: facts("dir/file") is not None), "True", "stat(2) of another user")
    warm(lambda: facts(there / "dir/file"))
    (here / "dir").chmod(0o700)
    by_reading(here, there, None)
    check("EACCES" in as_user(there, STRANGER, lambda: os.stat("dir/file")), "another user can enter a directory that was closed")


def check_stopped_mount(site):
    here, there = site.fresh()
    with open(there / "dir/file") as f:
        with stopped_by_signal(site.local):
            (here / "dir/file").write_text("newer")
            time.sleep(AGE_MAX_S)
            stat = Call(facts, f.fileno()).wait_until_blocked()
        equal(stat.result(), facts(here / "dir/file"), "a file after the mount was stopped")
    check("\nlongest_revocation_wait_ms: 0.0\n" in (site.local / ".raft/status").read_text(), "a change has waited")


def check_replaced_directories(site):
    """A link to a new directory replaces the old link, and the old directory is removed at once."""
    for use in (lambda top: (top / "unread").read_text(), lambda top: (top / "seen").read_text()):
        here, there = site.fresh()
        for directory in ("dir", "next"):
            (here / directory).mkdir(exist_ok=True)
            for name in ("unread", "seen"):
                (here / directory / name).touch()
        (here / "link").symlink_to("dir")
        (here / "new").symlink_to("next")
        ask_node(there)
        facts(there / "link/seen")
        warm(lambda: (os.lstat(there / "link"), facts(there / "dir")))
        (here / "new").rename(here / "link")
        shutil.rmtree(here / "dir")
        use(there / "link")


def check_mounts_below(site):
    here, there = site.fresh()
    (here / "dir/below").mkdir()
    ask_node(there)
    subprocess.run(["mount", "-t", "tmpfs", "none", there / "dir/below"], check=True)
    try:
        os.chdir(there / "dir")
        warm(lambda: facts(there / "dir/below"))
        equal(errno_of(os.mkdir, here / "dir"), "EEXIST", "creating the directory again")
        (here / "dir").chmod(0o711)
        by_reading(here, there, None)
        equal((os.getcwd(), os.path.ismount("below")), (str(there / "dir"), True), "the working directory and the mount in it")
    finally:
        os.chdir("/")
        subprocess.run(["umount", there / "dir/below"], check=True)


@limit(120)
def test_no_answer_is_older_than_what_the_mount_has_seen(env):
    with env.cluster(n=1) as cluster:
        plain, shared = Site(cluster, "plain", ""), Site(cluster, "shared", "allow_other")
        for site in (plain, shared):
            check_nothing_is_older(site)
            check_replaced_directories(site)
        check_changed_modes(shared)
        check_mounts_below(shared)
        check_stopped_mount(plain)


@limit(60)
def test_other_options_and_a_handover(env):
    with env.cluster(n=1) as cluster:
        site = Site(cluster, "local", "")
        here, there = site.fresh()
        notified = cluster.mount("notified", "ro,read=local,notify") / here.name
        with Watch(notified / "dir") as watch:
            wait_for(lambda: replace(here / "dir/file", "old") or watch.read(), 10, "the first notification", every=0.05)
            for text in ("a", "bb", "ccc"):
                for _ in range(20):
                    facts(notified / "dir/file")
                    (notified / "dir/file").read_text()
                replace(here / "dir/file", text)
                (here / "dir" / text).touch()
                wait_for(lambda: ("CREATE", text) in watch.read(), 10, "the notification", every=0.001)
                equal((facts(notified / "dir/file"), (notified / "dir/file").read_text()), (facts(here / "dir/file"), text),
                      "a file after its notification")

        here, there = site.fresh()
        with open(there / "other") as f:
            call = Call(hand_over, site.local, "--cluster", cluster.toml, "-o", "ro,read=local,cache=off")
            old = site.local.proc
            while call.is_alive() and old.running():
                facts(there / "dir/file")
            replace(here / "dir/file", "newer")
            by_locking(here, there, f.fileno())
            equal(facts(there / "dir/file"), facts(here / "dir/file"), "a file that was replaced after the handover")
        call.result()
        for _ in range(20):
            check(Counter(site.local).during(lambda: facts(there / "dir/file"))["lookup"] >= 3, "cache=off answers from a cache")


def requests_and_budget(mount, call):
    """How many requests the mount sends during call(), and how often its cache can have expired meanwhile."""
    seconds = []

    def timed():
        begin = time.monotonic()
        call()
        seconds.append(time.monotonic() - begin)
    return sum(Counter(mount).during(timed).values()), 1 + int(seconds[0] / CACHE_FRESH_S)


@limit(60)
def test_reads_send_one_request_each_time_the_cache_expires(env):
    """The budget grows with the time, so a slow machine cannot exceed it."""
    with env.cluster(n=1) as cluster:
        for site in (Site(cluster, "plain", ""), Site(cluster, "shared", "allow_other")):
            here, there = site.fresh()

            def read():
                for _ in range(200):
                    facts(there / "dir/file")
                    (there / "dir/file").read_bytes()
            read()
            for what, change in (("no change", lambda: None), ("a change of another file", (here / "other").touch)):
                change()
                requests, budget = requests_and_budget(site.local, read)
                check(requests <= budget, f"{site.local.name} has sent {requests} requests after {what}, instead of {budget}")
            (here / "other").write_text("new")
            ask_node(there)
            check(int(status_of(site.local, "cache_bytes")) > 0, "a change of another file has emptied the cache")


@limit(60)
def test_answers_follow_the_rights(env):
    with restricted(env) as cluster:
        m = mount_as(cluster, "local", "ro,read=local,allow_other")
        warm(lambda: facts(m / "apps/web/state"))
        for _ in range(20):
            facts(m / "web/private")
            equal(opens(m / "web/private", os.O_RDONLY), "EACCES", "opening a closed directory")
        with open(m / "apps/web/state", "rb", buffering=0) as f:
            cluster.ctl("access", "revoke", "web", "apps/web")
            revoked = time.monotonic()
            while True:
                is_late = time.monotonic() - revoked > AGE_MAX_S
                if [errno_of(os.stat, m / "apps/web/state"), errno_of(os.pread, f.fileno(), 1, 0)] == ["EACCES"] * 2:
                    break
                check(not is_late, "a revoked right still works")


@limit(120)
def test_sizes_never_go_back_while_another_mount_writes(env, shared):
    top, _ = shared.fresh()
    for name in "xy":
        (top / name).touch()
    mount = Mount(env.dir, "local", ["--cluster", shared.cluster.toml], "ro,read=local")
    rounds, there = 2000 if FULL else 100, mount / top.name

    def append():
        with open(top / "x", "ab", buffering=0) as x, open(top / "y", "ab", buffering=0) as y:
            for _ in range(rounds):
                x.write(b".")
                y.write(b".")
                time.sleep(0.002)
    try:
        wait_for((there / "y").exists, 10, "the files")
        writer, seen = Call(append), 0
        while seen < rounds:
            size = (there / "x").stat().st_size
            check(size >= seen, f"x has {size} bytes, after y had {seen}")
            ask_node(there)
            seen = len((there / "y").read_bytes())
        writer.result()
    finally:
        mount.stop()


@limit(120)
def test_no_call_fails_while_another_mount_replaces_the_parts_of_its_path(env, shared):
    top, _ = shared.fresh()
    (top / "dir").mkdir()
    (top / "link").symlink_to("dir")
    replace(top / "dir/file", "00")
    mount = Mount(env.dir, "local", ["--cluster", shared.cluster.toml], "ro,read=local,allow_other")
    path, results = mount / top.name / "link/file", set()

    def change():
        for i in range(1000 if FULL else 60):
            replace(top / "dir/file", str(i % 10) * 2)
            (top / "new").symlink_to("dir")
            (top / "new").rename(top / "link")

    def use(call):
        while writer.is_alive():
            results.add(errno_of(call))
    try:
        wait_for(lambda: ask_node(mount.path) or path.exists(), 10, "the file")
        warm(lambda: os.lstat(path.parent))
        writer = Call(change)
        calls = (path.stat, lambda: equal(len(set(path.read_text())), 1, "versions in one read"))
        for user in [Call(use, call) for call in calls] + [writer]:
            user.join()
            user.result()
        equal(results, {"ok"}, "the results of the calls")
    finally:
        mount.stop()


@limit(60)
def test_a_mount_that_only_reads_leaves_a_node_that_was_removed_in_its_absence(env):
    with env.cluster(3) as cluster:
        cluster.ctl("set", "file", "old")
        cluster.wait_agreed()
        mount = cluster.mount("local", "ro,read=local")
        wait_for((mount / "file").exists, 10, "the file")
        cluster.kill(2, 3)
        equal((mount / "file").read_text(), "old", "what node 1 has")
        wait_for(lambda: (mount / "file").read_text() and "reads return old data" in mount.proc.said(), 15, "a warning", every=0.1)
        cluster.pause(1)
        cluster.start(2, 3)
        cluster.ctl("--endpoint", cluster.address(2), "member", "remove", "1", alone=True)
        cluster.ctl("--endpoint", cluster.address(2), "set", "file", "new", alone=True)
        cluster.resume(1)
        wait_for(lambda: (mount / "file").read_text() == "new", 10, "a current read", every=0.1)


def test_a_reader_under_a_broken_lock_gets_an_error_for_a_changed_file(env):
    with env.cluster(1) as cluster:
        site = Site(cluster, "local", "")
        for lock, how in (fcntl.flock, fcntl.LOCK_EX), (fcntl.lockf, fcntl.LOCK_SH):
            here, there = site.fresh()
            with open(there / "other") as f:
                lock(f, how)
                wait_for(lambda: f"{here.name}/other".encode() in cluster.ctl("lock", "list").stdout, 20, "the cluster to have the lock")
                cluster.ctl("lock", "break", f"{here.name}/other")
                (here / "other").write_text("new")
                ask_node(site.local.path)
                equal(errno_of(os.pread, f.fileno(), 9, 0), "ESTALE", "reading the changed file")


def test_contents_that_the_history_lacks_give_an_error(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "secret", "old")
        cluster.ctl("snapshot", "create", "s")
        cluster.ctl("destroy", "--yes", "secret")
        history = cluster.mount("local", "ro,read=local") / ".raft/history"
        equal([opens(history / "s/secret", os.O_RDONLY), errno_of(os.listdir, history / "yesterday")], ["ENODATA"] * 2,
              "destroyed contents, and a time before the history")
