"""open(O_TRUNC): a change that fails destroys nothing, and a truncation never undoes what came after it."""

import os
import subprocess
import sys

from harness import check, equal, errno_of, program, run, slow, text_of

TRUNCATE = os.O_WRONLY | os.O_TRUNC


def sh(script, cwd):
    return subprocess.run(["sh", "-c", script], cwd=cwd, capture_output=True, timeout=slow(20)).returncode


def test_a_change_that_the_quota_refuses_leaves_the_old_contents(shared):
    a, b = shared.fresh()
    (a / "source").write_bytes(b"x" * 100)
    (a / "q").mkdir()
    (a / "q/f").write_text("old\n")
    shared.cluster.ctl("quota", "set", f"{a.name}/q", "--bytes", "10")
    for script in ("cat source > q/f", "cp source q/f", "echo a value that is too long > q/f",
                   "exec 3>> q/f; echo a value that is too long > q/f"):
        equal(sh(script, a) != 0, True, f"failure of {script}")
        equal((b / "q/f").read_text(), "old\n", f"the file after {script}")
    for call, *args in ((os.posix_fallocate, 0, 100), (os.ftruncate, 100), (os.write, b"x" * 100)):
        fd = os.open(a / "q/f", TRUNCATE)
        equal(errno_of(call, fd, *args), "EDQUOT", call.__name__)
        os.fsync(fd)
        os.close(fd)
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
        equal((b / "f").read_text(), "old\n", "the file before close")
        os.close(fd)
        st = os.stat(b / "f")
        equal((st.st_size, st.st_mtime, st.st_mode & 0o7777), (0, 2, 0o4755), "size, mtime and mode")


def test_fstat_of_an_emptied_file_shows_the_time_that_it_has_after_close(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    os.utime(a / "f", (1000, 1000))
    fd = os.open(a / "f", TRUNCATE)
    shown = os.fstat(fd).st_mtime_ns
    equal(os.stat(b / "f").st_mtime, 1000, "the time that others see before close")
    os.close(fd)
    check(shown > 1000e9, "fstat shows the old time")
    equal([os.stat(place / "f").st_mtime_ns for place in (a, b)], [shown, shown], "the time after close")


def test_only_the_last_process_that_closes_the_file_empties_it(shared):
    a, b = shared.fresh()
    wait = "echo ready >&2; read go"
    for script in (f"/bin/true; {wait}", f"x=$(echo x); {wait}",
                   f"exec 3<&0; (while kill -0 $$ 2>&-; do sleep 0.01; done; {wait}) <&3 & exit"):
        (a / "f").write_text("old\n")
        with open(a / "f", "w") as f:
            p = subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE, stdout=f, stderr=subprocess.PIPE)
        if script.endswith("exit"):
            os.waitpid(p.pid, 0)
        p.stderr.readline()
        equal((b / "f").read_text(), "old\n", f"the file during {script}")
        p.communicate(b"go\n", timeout=slow(20))
        if not script.endswith("exit"):
            equal((b / "f").read_text(), "", f"the file after {script}")


def test_a_child_that_closes_the_file_in_execve_does_not_empty_it(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    with open(a / "f", "w"):
        subprocess.run([sys.executable, "-c", ""], close_fds=False, check=True, timeout=slow(20))
        equal((b / "f").read_text(), "old\n", "the file while it is open")
    equal((b / "f").read_text(), "", "the file after close")


def test_echo_through_a_bind_mount_is_one_change(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    (a / "bound").mkdir()
    script = f"mount --bind . bound; exec > bound/f; /bin/true; grep -q old {b}/f"
    equal(subprocess.run(["unshare", "-m", "sh", "-ec", script], cwd=a).returncode, 0, "the old contents are seen")
    equal((b / "f").read_text(), "", "the file at the end")


def test_a_child_is_found_after_process_ids_have_wrapped_or_jumped(env, shared):
    """The parent closes the file, but its child still has it. A PID namespace lets the test choose the child's id."""
    a, _ = shared.fresh()
    script = """mkdir m; "$1" m --cluster "$2"
for id in 400 9000; do
    echo old > "m/$3/f"
    echo 5000 > /proc/sys/kernel/ns_last_pid
    exec 3> "m/$3/f"
    echo $id > /proc/sys/kernel/ns_last_pid
    sleep 60 &
    exec 3>&-
    echo "$id $(cat "$4/f")"
    kill $!; wait
done"""
    done = run(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", script, "sh",
                program("raftfs"), shared.cluster.toml, a.name, a], env.dir, cwd=env.dir)
    equal(done.stdout, b"400 old\n9000 old\n", f"the contents on another mount ({text_of(done)})")


def test_close_truncates_although_the_file_is_open_a_second_time(shared):
    a, b = shared.fresh()
    for is_earlier in (True, False) * 10:
        (a / "f").write_text("old\n")
        first = os.open(a / "f", os.O_WRONLY if is_earlier else TRUNCATE)
        second = os.open(a / "f", TRUNCATE if is_earlier else os.O_WRONLY)
        other, truncating = (first, second) if is_earlier else (second, first)
        other_copy = os.dup(other)
        os.close(truncating)
        size = os.stat(b / "f").st_size
        os.close(other)
        os.close(other_copy)
        equal(size, 0, "the size on another mount after close(2)")


def test_a_redirection_stays_atomic_while_the_file_is_open_a_second_time(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    other = os.open(a / "f", os.O_WRONLY)
    fd = os.open(a / "f", TRUNCATE)
    copy = os.dup(fd)
    os.close(fd)
    equal((b / "f").read_text(), "old\n", "the file before the write")
    os.write(copy, b"x")
    os.close(copy)
    os.close(other)
    equal((b / "f").read_text(), "x", "the file")


def test_a_redirection_stays_atomic_if_it_replaces_a_descriptor_of_the_same_file(shared):
    a, b = shared.fresh()
    equal(sh(f"exec > f; echo old; (cp {b}/f seen; echo x) > f; true", a), 0, "the exit code")
    equal((a / "seen").read_text(), "old\n", "the file before the write")
    equal((b / "f").read_text(), "x\n", "the file")


def test_close_truncates_after_a_copy_of_another_descriptor_was_closed(shared):
    a, b = shared.fresh()
    for _ in range(10):
        with open(a / "f", "wb", buffering=0) as other:
            other.write(b"old\n")
            fd = os.open(a / "f", TRUNCATE)
            os.close(os.dup(other.fileno()))
            os.close(fd)
            equal(os.stat(b / "f").st_size, 0, "the size on another mount after close(2)")
