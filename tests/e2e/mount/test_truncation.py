"""open(O_TRUNC): a change that fails destroys nothing, and a truncation never undoes what came after it.
test_truncation_order.py has what other programs see meanwhile."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from caches import Counter
from file_calls import opened
from harness import check, equal, errno_of, slow, wait_for
from truncations import TRUNCATE, attempts, blind_mount


def sh(script, cwd):
    return subprocess.run(["sh", "-c", script], cwd=cwd, capture_output=True, timeout=slow(20)).returncode


def test_a_change_that_the_quota_refuses_leaves_the_old_contents(shared):
    a, b = shared.fresh()
    (a / "source").write_bytes(b"x" * 100)
    (a / "q").mkdir()
    shared.cluster.ctl("quota", "set", f"{a.name}/q", "--bytes", "10")
    for script in ("cat source > q/f", "cp source q/f", "echo a value that is too long > q/f",
                   "exec 3>> q/f; echo a value that is too long > q/f"):
        for attempt in attempts():
            (a / "q/f").write_text("old\n")
            with attempt:
                equal(sh(script, a) != 0, True, f"failure of {script}")
                equal((b / "q/f").read_text(), "old\n", f"the file after {script}")
    for call, *args in ((os.posix_fallocate, 0, 100), (os.ftruncate, 100), (os.write, b"x" * 100)):
        for attempt in attempts():
            (a / "q/f").write_text("old\n")
            with attempt:
                with opened(a / "q/f", TRUNCATE) as fd:
                    equal(errno_of(call, fd, *args), "EDQUOT", call.__name__)
                    attempt.stop_clock()
                    os.fsync(fd)
                equal((b / "q/f").read_text(), "old\n", f"the file after {call.__name__}")


def test_a_write_after_a_refused_one_still_replaces_the_file(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old and long\n")
    fd = os.open(a / "f", TRUNCATE)
    equal(errno_of(os.pwrite, fd, b"x", 1 << 41), "EFBIG", "a write beyond the largest size")
    os.write(fd, b"new\n")
    os.close(fd)
    equal((b / "f").read_text(), "new\n", "the file")


def test_close_spares_what_another_host_has_written_since_open(shared):
    a, b = shared.fresh()
    for mode, wanted in (("w", "new\n"), ("r+", "new\n"), ("a", "new\n")):
        (a / "f").write_text("old\n")
        fd = os.open(a / "f", TRUNCATE)
        with open(b / "f", mode) as f:
            f.write("new\n")
        os.close(fd)
        equal((b / "f").read_text(), wanted, f"the file after a write with mode {mode}")


def test_close_keeps_the_times_and_the_mode_that_were_set_since_open(shared):
    a, b = shared.fresh()
    for place, old_mtime in ((a, 1), (b, 1), (a, 2)):
        (a / "f").write_text("old\n")
        os.utime(a / "f", (1, old_mtime))
        fd = os.open(a / "f", TRUNCATE)
        os.utime(place / "f", (1, 2))
        os.chmod(place / "f", 0o4755)
        os.close(fd)
        st = os.stat(b / "f")
        equal((st.st_size, st.st_mtime, st.st_mode & 0o7777), (0, 2, 0o4755), "size, mtime and mode")


def test_fstat_of_an_emptied_file_shows_the_time_that_it_has_after_close(shared):
    a, b = shared.fresh()
    for waits_for_commit in False, True:
        (a / "f").write_text("old\n")
        os.utime(a / "f", (1000, 1000))
        with opened(a / "f", TRUNCATE) as fd:
            shown = os.fstat(fd)
            if waits_for_commit:
                wait_for(lambda: os.stat(b / "f").st_size == 0, 10, "the truncation to be committed")
        check(shown.st_mtime > 1000, "fstat shows the old time")
        after = {(st.st_mtime_ns, st.st_ctime_ns) for st in map(os.stat, (a / "f", b / "f"))}
        equal(after, {(shown.st_mtime_ns, shown.st_ctime_ns)}, "the times after close")


def check_one_change(mount, directory, script):
    """The script must replace the file f with the line "x", and send no truncation of its own."""
    for attempt in attempts():
        (directory / "f").write_text("old and long\n")
        with attempt:
            sent = Counter(mount).during(lambda: equal(sh(script, directory), 0, f"the exit code of {script}"))
            equal((sent.get("write"), sent.get("setattr")), (1, None), f"the writes and truncations of {script}")
        equal((directory / "f").read_text(), "x\n", f"the file after {script}")


def test_a_redirection_stays_one_change_although_other_processes_close_the_file(shared):
    a, _ = shared.fresh()
    for script in "/bin/echo x > f", "{ /bin/true; echo x; } > f", "{ x=$(echo x); echo $x; } > f", "echo x | cat > f":
        check_one_change(shared.a, a, script)


def test_a_redirection_of_a_hidden_caller_is_one_change(env, shared):
    mount = blind_mount(env, shared)
    for script in "echo x > f", "/bin/echo x > f":
        check_one_change(mount, mount / shared.fresh()[0].name, script)


def test_a_child_that_closes_the_file_in_execve_does_not_empty_it(shared):
    a, b = shared.fresh()
    for attempt in attempts():
        (a / "f").write_text("old\n")
        with attempt, open(a / "f", "w"):
            subprocess.run(["/bin/true"], close_fds=False, check=True, timeout=slow(20))
            equal((b / "f").read_text(), "old\n", "the file while it is open")
        equal((b / "f").read_text(), "", "the file after close")


def test_echo_through_a_bind_mount_is_one_change(shared):
    a, _ = shared.fresh()
    (a / "bound").mkdir()
    check_one_change(shared.a, a, "unshare -m sh -ec 'mount --bind . bound; exec > bound/f; /bin/true; echo x'")


def test_close_truncates_although_the_file_is_open_a_second_time(shared):
    a, b = shared.fresh()
    for is_earlier in True, False:
        (a / "f").write_text("old\n")
        first = os.open(a / "f", os.O_WRONLY if is_earlier else TRUNCATE)
        second = os.open(a / "f", TRUNCATE if is_earlier else os.O_WRONLY)
        other, truncating = (first, second) if is_earlier else (second, first)
        other_copy = os.dup(other)
        os.close(truncating)
        equal(os.fstat(other).st_size, 0, "the size after close(2)")
        wait_for(lambda: os.stat(b / "f").st_size == 0, 10, "the truncation to reach another mount")
        os.close(other)
        os.close(other_copy)


def test_a_redirection_stays_atomic_while_the_file_is_open_a_second_time(shared):
    a, _ = shared.fresh()
    check_one_change(shared.a, a, "exec 3<> f; echo x > f")


def test_a_redirection_stays_atomic_if_it_replaces_a_descriptor_of_the_same_file(shared):
    a, _ = shared.fresh()
    check_one_change(shared.a, a, "exec >> f; (/bin/true; echo x) > f; true")


def test_stat_shows_what_another_host_has_written_since_open(shared):
    a, b = shared.fresh()
    for mode in "wb", "ab":
        (a / "f").write_text("old and long\n")
        with ThreadPoolExecutor(1) as other, opened(a / "f", TRUNCATE):
            with open(b / "f", mode) as there:
                there.write(b"hello\n")
            equal(other.submit(os.stat, a / "f").result().st_size, 6, f"the size after a write with the mode {mode}")
        equal((a / "f").read_text(), "hello\n", "the file")
