"""After open(O_TRUNC), the file is empty for every program on that host, and the truncation keeps its place among other changes."""

import fcntl
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from itertools import permutations, product

from caches import stopped_by_signal
from callers import Caller, Console
from file_calls import get, opened, put
from handovers import hand_over
from harness import Mount, equal, limit, slow, wait_for
from lock_holders import LOCK_CALLS, Holder
from releases import LAST_PROTOCOL
from truncations import TRUNCATE, attempts, blind_mount
from upgrading import pin

OLD = b"the contents of yesterday\n"


def wait_empty(path):
    wait_for(lambda: get(path) == b"", 10, f"the truncation of {path.name} to reach another mount")


def output_of(*argv, **how):
    return subprocess.check_output(argv, timeout=slow(20), **how)


# What other programs see

def check_that_all_see_an_empty_file(a):
    path, stranger = a / "f", Caller()
    with ThreadPoolExecutor(1) as pool:
        questions = {
            "fstat in another thread": lambda fd: pool.submit(os.fstat, fd).result().st_size,
            "lseek in another thread": lambda fd: pool.submit(os.lseek, fd, 0, os.SEEK_END).result(),
            "a read in another thread": lambda fd: len(pool.submit(get, path).result()),
            "fstat in a child": lambda fd: int(output_of("stat", "-c", "%s", "-", stdin=fd)),
            "a read in a child": lambda fd: len(output_of("cat", path, pass_fds=[fd])),
            "stat in another program": lambda fd: stranger(os.path.getsize, path),
            "a read in another program": lambda fd: len(stranger(get, path)),
        }
        for name, ask in questions.items():
            put(path, OLD)
            equal(stranger(os.path.getsize, path), len(OLD), "the old size, which the kernel may keep")
            with opened(path, TRUNCATE) as fd:
                equal(ask(fd), 0, f"the size for {name}")


def test_threads_children_and_other_programs_see_an_empty_file(shared):
    check_that_all_see_an_empty_file(shared.fresh()[0])


def test_callers_that_proc_hides_see_an_empty_file(env, shared):
    check_that_all_see_an_empty_file(blind_mount(env, shared) / shared.fresh()[0].name)


def test_a_stat_neither_waits_nor_commits_the_truncation(shared):
    a, b = shared.fresh()
    stranger = Caller()
    for attempt in attempts():
        put(a / "f", OLD)
        with attempt, opened(a / "f", TRUNCATE):
            equal((stranger(os.path.getsize, a / "f"), get(b / "f")), (0, OLD), "the size on this host, and the file on another")


def check_a_redirected_job(a, b):
    put(a / "log", b"ready\n")
    job = Console(["sh"], "echo {} >&2", cwd=a)
    job("exec > log")
    equal(get(a / "log"), b"", "the log of a job that has printed nothing")
    for place in a, b, b:
        put(place / "log", b"- note\n", os.O_WRONLY | os.O_APPEND)
    job("printf S")
    job.end()
    equal(get(b / "log"), b"S note\n- note\n- note\n", "the log after the job's first byte")


def test_a_redirected_job_shows_no_old_log_and_erases_no_appends(shared):
    check_a_redirected_job(*shared.fresh())


def test_another_host_sees_the_truncation_although_nothing_follows_it(shared):
    a, b = shared.fresh()
    put(a / "f", OLD)
    with opened(a / "f", TRUNCATE):
        wait_empty(b / "f")


def test_the_first_write_keeps_what_another_host_has_appended_since_open(shared):
    a, b = shared.fresh()
    put(a / "log", OLD)
    with opened(a / "log", TRUNCATE) as fd:
        put(b / "log", b"- note\n", os.O_WRONLY | os.O_APPEND)
        os.write(fd, b"S")
    equal(get(b / "log"), b"S note\n", "the log")


# Several writers of one file

def check_workers(directories):
    """All workers open the file, and then each writes its own part."""
    for exists, openers, order in product((True, False), ((0, 1, 2), (2, 1, 0)), permutations(range(3))):
        put(directories[0] / "result", OLD)
        if not exists:
            os.unlink(directories[0] / "result")
        with ExitStack() as files:
            workers = {i: files.enter_context(opened(directories[i] / "result", TRUNCATE | os.O_CREAT)) for i in openers}
            for i in order:
                os.pwrite(workers[i], b"abc"[i:i + 1] * 4, 4 * i)
        equal(get(directories[0] / "result"), b"aaaabbbbcccc", f"the file after writes in the order {order}, with {exists=} and {openers=}")


def test_workers_on_one_mount_keep_the_parts_of_the_others(shared):
    check_workers([shared.fresh()[0]] * 3)


def test_workers_on_three_mounts_keep_the_parts_of_the_others(env, shared):
    a, b = shared.fresh()
    check_workers([a, b, Mount(env.dir, "c", ["--cluster", shared.cluster.toml]) / a.name])


def check_overlapping_overwrites(one, other, exists=True, before_writes=lambda: None):
    for first_opener_wins in True, False:
        put(one, OLD)
        if not exists:
            one.unlink()
        with opened(one, TRUNCATE | os.O_CREAT) as first, opened(other, TRUNCATE | os.O_CREAT) as second:
            before_writes()
            os.write(second if first_opener_wins else first, b"the earlier and longer value\n")
            os.write(first if first_opener_wins else second, b"later\n")
        equal((get(one), get(other)), (b"later\n", b"later\n"), f"the file, with {exists=} and {first_opener_wins=}")


def test_the_later_of_two_overlapping_overwrites_replaces_the_whole_file(shared):
    a, b = shared.fresh()
    for other, exists in product((a, b), (True, False)):
        check_overlapping_overwrites(a / "f", other / "f", exists)


def test_the_later_overwrite_also_wins_if_the_truncations_were_committed_before(shared):
    a, b = shared.fresh()
    for other in a, b:
        check_overlapping_overwrites(a / "f", other / "f", before_writes=lambda: (wait_empty(b / "f"), wait_empty(a / "f")))


# Later changes and unlocks

def check_chmod(a, b):
    for chmod in os.chmod, partial(Caller(), os.chmod):
        put(a / "secret", OLD)
        os.chmod(a / "secret", 0o600)
        with opened(a / "secret", TRUNCATE):
            chmod(a / "secret", 0o644)
            equal((os.stat(b / "secret").st_mode & 0o777, get(b / "secret")), (0o644, b""), "the mode and the contents on another host")


def test_a_chmod_does_not_open_the_old_contents_to_others(shared):
    check_chmod(*shared.fresh())


def check_later_changes(a, b):
    stranger = Caller()
    for who, call in ("the opener", lambda function, *args: function(*args)), ("another program", stranger):
        put(a / "other", OLD)
        for function, *args in ((put, a / "other", b"new"), (put, a / "other", b"more", os.O_WRONLY | os.O_APPEND),
                                (os.truncate, a / "other", 1), (os.utime, a / "other"), (os.setxattr, a / "other", "user.done", b"1"),
                                (os.rename, a / "other", a / "moved"), (os.unlink, a / "moved"), (os.mknod, a / "other"),
                                (os.mkdir, a / "done"), (os.rmdir, a / "done")):
            put(a / "f", OLD)
            with opened(a / "f", TRUNCATE):
                call(function, *args)
                equal(get(b / "f"), b"", f"the file on another host after {function.__name__}{args} by {who}")


def test_the_truncation_is_committed_before_any_later_change_on_that_host(shared):
    check_later_changes(*shared.fresh())


def check_unlocks(a, b):
    put(a / "lock", b"x")
    for kind, name, holder_opens in product(LOCK_CALLS, ("f", "lock"), (True, False)):
        put(a / "f", OLD)
        with Holder(a / name, kind) as holder, ExitStack() as files:
            if holder_opens:
                holder(os.open, a / "f", TRUNCATE)
            else:
                files.enter_context(opened(a / "f", TRUNCATE))
            holder.lock(fcntl.LOCK_UN)
            equal(get(b / "f"), b"", f"the file on another host after the end of a {kind} of {name}, with {holder_opens=}")


def test_the_truncation_is_committed_before_an_unlock_of_any_file(shared):
    check_unlocks(*shared.fresh())


def test_the_next_holder_finds_the_truncation_after_a_close_has_ended_the_lock(shared):
    a, b = shared.fresh()
    put(a / "lock", b"x")
    for kind in LOCK_CALLS:
        put(a / "f", OLD)
        with Holder(a / "lock", kind) as holder, Holder(b / "lock", kind, how=None) as next_holder:
            holder(os.open, a / "f", TRUNCATE)
            holder(os.close, holder.fd)
            equal(next_holder.lock(fcntl.LOCK_EX), None, "locking on another host")
            equal(get(b / "f"), b"", f"the file for the next holder of a {kind}")


def test_a_truncation_is_never_committed_after_its_lock_was_lost(env, shared):
    """The lock is on another file. The mount is stopped meanwhile, so that it cannot commit the truncation first."""
    b, mount = shared.fresh()[1], Mount(env.dir, "stopped", ["--cluster", shared.cluster.toml])
    a = mount / b.name
    put(a / "lock", b"x")
    for cause in "the delay", "an unlock", "a close":
        for attempt in attempts():
            put(a / "f", OLD)
            with attempt, Holder(a / "lock") as holder:
                fd = holder(os.open, a / "f", TRUNCATE)
                with stopped_by_signal(mount):
                    attempt.stop_clock()
                    shared.cluster.ctl("lock", "break", f"{a.name}/lock")
                if cause == "the delay":
                    equal(get(a / "f"), OLD, "a read that has waited for the truncation")
                elif cause == "an unlock":
                    holder.lock(fcntl.LOCK_UN)
                equal((holder(os.close, fd), get(b / "f")), ("ESTALE", OLD), f"closing, and the file, after {cause}")


@limit(60)
def test_a_pending_truncation_outlasts_a_handover(env):
    with env.cluster(1) as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        for has_quorum in True, False:
            put(a / "f", OLD)
            put(a / "written", OLD)
            app = Caller()
            idle, written = (app(os.open, a / name, TRUNCATE) for name in ("f", "written"))
            if not has_quorum:
                cluster.pause(1)  # so the old process cannot commit them, however long the handover takes
            hand_over(a)
            cluster.resume(1)
            equal((os.stat(a / "f").st_size, app(os.write, written, b"new")), (0, 3), "the size, and a write to the other file")
            wait_empty(b / "f")
            equal(get(b / "written"), b"new", "the file that was written after the handover")
            equal([app(os.close, fd) for fd in (idle, written)], [None, None], "closing")
            app.end()


@limit(60)
def test_the_rules_hold_on_one_host_with_the_protocol_of_the_last_release(env):
    """These nodes cannot decide what is left to empty, so a write at offset 0 may erase the parts of workers on other hosts."""
    with env.cluster(1, start=False) as cluster:
        pin(cluster.toml, LAST_PROTOCOL)
        cluster.start()
        cluster.wait_ready()
        a, b = cluster.mount("a").path, cluster.mount("b").path
        equal(cluster.status()[1]["protocol_version"], LAST_PROTOCOL, "the protocol version")
        check_that_all_see_an_empty_file(a)
        check_workers([a] * 3)
        for scenario in check_a_redirected_job, check_chmod, check_later_changes, check_unlocks:
            scenario(a, b)
        for other in a, b:
            for attempt in attempts():
                with attempt:
                    check_overlapping_overwrites(a / "f", other / "f")
