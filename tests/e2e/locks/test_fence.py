"""A lost lock fences its holder: until it releases that lock, the process and its children can change nothing in the mount.
Other programs are not harmed. test_fenced_pages.py has the mappings."""

import fcntl
import os
from itertools import product

from callers import Caller
from handovers import hand_over
from harness import Mount, check, equal, errno_of, limit, wait_for
from limited_rights import mount_as, restricted
from lock_holders import LOCK_CALLS, MODES, Holder, continue_in_child, continue_in_orphan, lock_in_child
from outage_site import append, overwrite
from saved_copies import status
from trees import describe

# Each change has its own file, and a descriptor of it from before the loss.
CHANGES = {
    "write": lambda path, fd: os.pwrite(fd, b"x", 0),
    "ftruncate": lambda path, fd: os.ftruncate(fd, 1),
    "fallocate": lambda path, fd: os.posix_fallocate(fd, 0, 100),
    "copy_file_range": lambda path, fd: os.copy_file_range(fd, fd, 1, 0, 2),
    "append": lambda path, fd: append(path, "x"),
    "open-O_TRUNC": lambda path, fd: os.close(os.open(path, os.O_WRONLY | os.O_TRUNC)),  # the mount truncates at close(2)
    "truncate": lambda path, fd: os.truncate(path, 1),
    "create": lambda path, fd: os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT),
    "mknod": lambda path, fd: os.mknod(f"{path}.new"),
    "mkdir": lambda path, fd: os.mkdir(f"{path}.new"),
    "symlink": lambda path, fd: os.symlink("target", f"{path}.new"),
    "link": lambda path, fd: os.link(path, f"{path}.new"),
    "rename": lambda path, fd: os.rename(path, f"{path}.new"),
    "unlink": lambda path, fd: os.unlink(path),
    "rmdir": lambda path, fd: os.rmdir(f"{path}.dir"),
    "chmod": lambda path, fd: os.chmod(path, 0o600),
    "chown": lambda path, fd: os.chown(path, 1, 1),
    "utime": lambda path, fd: os.utime(path, (1, 1)),
    "setxattr": lambda path, fd: os.setxattr(path, "user.new", b"x"),
    "removexattr": lambda path, fd: os.removexattr(fd, "user.old"),
}
ALL_REFUSED, ALL_DONE = dict.fromkeys(CHANGES, "ESTALE"), dict.fromkeys(CHANGES, "ok")


def create_files(directory):
    for name in "lock", *CHANGES:
        (directory / name).write_text("old")
    (directory / "rmdir.dir").mkdir()
    os.setxattr(directory / "removexattr", "user.old", b"x")


def open_files(directory):
    return {name: os.open(directory / name, os.O_RDWR) for name in CHANGES}


def try_changes(directory, descriptors):
    return {name: errno_of(CHANGES[name], directory / name, fd) for name, fd in descriptors.items()}


def break_lock(shared, directory):
    shared.cluster.ctl("lock", "break", f"{directory.name}/lock")


def fresh_lock(shared):
    a, b = shared.fresh()
    (b / "lock").write_text("old")
    return a, b


def test_each_kind_of_change_fails_right_after_the_loss(shared):
    """The mount does not know of the loss yet."""
    a, b = shared.fresh()
    create_files(b)
    before, results = describe(b), {}
    for name in CHANGES:
        with Holder(a / "lock") as app:
            descriptors = {name: app(os.open, a / name, os.O_RDWR)}
            break_lock(shared, a)
            results |= app(try_changes, a, descriptors)
    equal(results, ALL_REFUSED, "the results")
    equal(describe(b), before, "the files")


@limit(60)
def test_each_kind_of_lock_fences_until_the_unlock_or_the_close(shared):
    for kind, (mode, how) in product(LOCK_CALLS, MODES.items()):
        a, b = shared.fresh()
        create_files(b)
        before = describe(b)
        with Holder(a / "lock", kind, how) as app:
            descriptors = app(open_files, a)
            break_lock(shared, a)
            equal(app(try_changes, a, descriptors), ALL_REFUSED, f"under a lost {mode} {kind}")
            equal(app(os.open, a / "write", os.O_WRONLY | os.O_TRUNC), "ESTALE", "open(2) with O_TRUNC, once the mount knows of the loss")
            equal(app(os.pread, descriptors["write"], 9, 0), b"old", "reading another file")
            equal(describe(b), before, "the files")
            equal(app.lock(fcntl.LOCK_UN) if mode == "shared" else app(os.close, app.fd), None, "releasing the lock")
            equal(app(try_changes, a, descriptors), ALL_DONE, f"after the end of a lost {mode} {kind}")


@limit(60)
def test_the_relatives_of_a_holder_are_fenced(shared):
    def lock(app):
        app.lock(fcntl.LOCK_EX)

    def fork(app):
        app(continue_in_child)

    def lose(app):
        break_lock(shared, a)

    histories = {
        "a child from before the loss": [lock, fork, lose],
        "a grandchild from after the loss": [lock, lose, fork, fork],
        "a child that has closed the descriptor": [lock, fork, lambda app: app(os.close, app.fd), lose],
        "an orphan": [lock, lambda app: app(continue_in_orphan), lose],
        "an orphan from after the loss": [lock, lose, lambda app: app(continue_in_orphan)],
        "a script after `flock 9`": [lambda app: app(lock_in_child, app.call, app.fd, fcntl.LOCK_EX), lose],
        "a command of that script": [lambda app: app(lock_in_child, app.call, app.fd, fcntl.LOCK_EX), fork, lose],
    }
    a, b = shared.fresh()
    create_files(b)
    before = describe(b)
    for kind, (who, steps) in product(LOCK_CALLS, histories.items()):
        if kind == "lockf" and "child" not in who:  # this lock ends with its process
            continue
        with Holder(a / "lock", kind, None) as app:
            descriptors = app(open_files, a)
            for step in steps:
                step(app)
            equal(app(try_changes, a, descriptors), ALL_REFUSED, f"{who}, with {kind}")
    equal(describe(b), before, "the files")


def continue_in_orphaned_grandchild(fd):
    """As a background job of a command that has ended. It does not have the locked file. The holder waits until it exits."""
    alive, kept_by_orphan = os.pipe()
    if os.fork():
        os.close(kept_by_orphan)
        os.read(alive, 1)
        os._exit(0)
    os.close(fd)
    continue_in_orphan()


def test_an_orphan_without_the_file_is_fenced_in_the_session_or_the_group_of_the_holder(shared):
    a, b = fresh_lock(shared)
    for kind, lead in product(LOCK_CALLS, (os.setsid, os.setpgrp)):
        with Holder(a / "lock", kind) as app, Holder(a / "lock", how=None) as next_in_pipeline:
            app(lead)
            if lead == os.setpgrp:
                os.setpgid(next_in_pipeline.pid, app.pid)
            app(continue_in_orphaned_grandchild, app.fd)
            break_lock(shared, a)
            equal(app(append, a / "data", "orphan"), "ESTALE", f"the orphan, with {kind} and {lead.__name__}")
            equal(next_in_pipeline(append, a / "data", "."), None, f"another program, with {kind} and {lead.__name__}")
    equal((b / "data").read_text(), "......", "the file")


def test_converting_or_retaking_a_lost_lock_does_not_lift_the_fence(shared):
    a, b = fresh_lock(shared)
    for kind, first, second, mount_knows in product(LOCK_CALLS, MODES, MODES, (False, True)):
        case = f"{kind}, {first} and then {second}, {'after' if mount_knows else 'before'} the first refusal"
        with Holder(a / "lock", kind, MODES[first]) as app:
            break_lock(shared, a)
            if mount_knows:
                equal(app(os.mkdir, a / "d"), "ESTALE", case)
            equal([app.lock(MODES[second]), app(os.mkdir, a / "d")], ["ESTALE"] * 2, f"the lock call and a change: {case}")
            equal([app.lock(fcntl.LOCK_UN), app.lock(MODES[second]), app(append, a / "log", "x")], [None] * 3, f"a new lock: {case}")


def test_other_locks_of_a_holder_do_not_lift_the_fence(shared):
    a, b = fresh_lock(shared)
    (b / "other").touch()
    with Holder(a / "lock") as app:
        again, other = (app(os.open, a / name, os.O_RDWR) for name in ("lock", "other"))
        equal(app(fcntl.flock, other, fcntl.LOCK_EX), None, "the lock of another file")
        break_lock(shared, a)
        for step in (fcntl.flock, again, fcntl.LOCK_EX), (fcntl.flock, again, fcntl.LOCK_UN), (os.close, again), (os.close, other):
            app(*step)
            equal(app(os.mkdir, a / "d"), "ESTALE", f"a change after {step}")


def work_until_stopped(directory, name, stop):
    """Returns the number of rounds. Each has changes that would fail or show if the mount repeated them wrongly."""
    rounds = 0
    with open(directory / f"{name}.lock", "w") as lock:
        while not stop.exists():
            fcntl.flock(lock, fcntl.LOCK_EX)
            append(directory / name, f"{rounds}\n")
            fcntl.flock(lock, fcntl.LOCK_UN)
            os.mkdir(directory / f"{name}.dir")
            overwrite(directory / f"{name}.dir/new", str(rounds))
            os.rename(directory / f"{name}.dir/new", directory / f"{name}.last")
            os.rmdir(directory / f"{name}.dir")
            rounds += 1
    return rounds


@limit(60)
def test_other_programs_of_the_host_work_while_locks_are_broken(env, shared):
    a, b = fresh_lock(shared)
    workers = {name: Caller().begin(work_until_stopped, a, name, env.dir / "stop") for name in ("one", "two")}
    wait_for(lambda: all((b / f"{name}.last").exists() for name in workers), 10, "the first round")
    for number in range(15):
        with Holder(a / "lock") as app:
            break_lock(shared, a)
            (a / "lock").write_text(f"the holder's parent, {number}")
            equal((a / "lock").read_text(), f"the holder's parent, {number}", "the locked file")
            equal(app(os.mkdir, a / "d"), "ESTALE", "a change by the holder")
    (env.dir / "stop").touch()
    for name, worker in workers.items():
        rounds = worker.result(name)
        check(isinstance(rounds, int), f"a call of another program failed with {rounds}")
        equal((b / name).read_text().split(), [str(n) for n in range(rounds)], "the appended lines")
        equal((b / f"{name}.last").read_text(), str(rounds - 1), "the renamed file")
        worker.end()


@limit(60)
def test_an_optimistic_lock_fences_nobody(env):
    with restricted(env) as cluster:
        web = mount_as(cluster, "web")
        for kind in LOCK_CALLS:
            with Holder(web / "web/index", kind, fcntl.LOCK_SH, os.O_RDONLY) as app:
                cluster.ctl("lock", "run", "web/index", "--", "true")
                cluster.ctl("set", "web/index", kind)
                check(app(os.pread, app.fd, 9, 0) != kind.encode(), "the holder has read the new contents")
                equal(app(overwrite, web / "apps/web/state", kind), None, f"a change under an outdated {kind}")


def test_callers_that_proc_hides_are_fenced_only_while_one_of_them_has_lost_a_lock(env, shared):
    mount = Mount(env.dir, "hidden", ["--cluster", shared.cluster.toml], inside=["unshare", "--pid", "--fork", "--kill-child"])
    a, b = shared.fresh()
    hidden = mount / a.name
    create_files(b)
    with Holder(hidden / "lock") as app:
        descriptors = app(open_files, hidden)
        equal(errno_of(append, hidden / "log", "x"), "ok", "a change by another hidden program before the loss")
        break_lock(shared, a)
        equal(app(try_changes, hidden, descriptors), ALL_REFUSED, "the changes of the holder")
        equal(errno_of(append, hidden / "log", "x"), "ESTALE", "a change by another hidden program")
        app.lock(fcntl.LOCK_UN)
        equal(app(try_changes, hidden, descriptors), ALL_DONE, "the changes after the unlock")


@limit(60)
def test_the_fence_outlasts_a_handover(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        for kind, mount_knows in product(("flock", "lockf"), (False, True)):
            directory = mount / f"{kind}-{mount_knows}"
            directory.mkdir()
            create_files(directory)
            with Holder(directory / "lock", kind) as app:
                descriptors = app(open_files, directory)
                cluster.ctl("lock", "break", f"{directory.name}/lock")
                if mount_knows:
                    equal(app(os.mkdir, directory / "d"), "ESTALE", "a change before the handover")
                hand_over(mount)
                equal(errno_of(os.mkdir, directory / "other"), "ok", "a change by another program")
                equal(app(try_changes, directory, descriptors), ALL_REFUSED, f"the changes in {directory.name}")
                equal(status(mount).get("open_lost_locks"), "1", "the number of lost locks")
                app.lock(fcntl.LOCK_UN)
                equal(app(try_changes, directory, descriptors), ALL_DONE, "the changes after the unlock")
