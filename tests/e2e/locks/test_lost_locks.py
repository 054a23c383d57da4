"""A program whose lock is lost cannot change the locked file or read the changes of others, and the mount names it.
test_fence.py has the other files."""

import fcntl
import json
import os
import signal
import subprocess

from doctor import Doctor
from handovers import hand_over
from harness import check, equal, errno_of, free_ports, limit, slow, wait_for
from metrics import get
from saved_copies import status
from users import as_user

CHANGES = ("echo x > f", "echo x >> f", ": > f", "truncate -s 1 f", "chmod 600 f", "touch f", "rm f", "mv f g",
           "echo x > new; mv new f", "sed -i s/old/x/ f")


def start_under_lock(place, script):
    job = subprocess.Popen(["flock", "f", "sh", "-c", f"echo ready; read go; {script}"], cwd=place,
                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    job.stdout.readline()
    wait_for(lambda: is_locked(place / "f"), 10, "the lock")
    return job


def take_lock_from_stopped_mount(cluster, mount):
    mount.proc.signal(signal.SIGSTOP)
    cluster.ctl("lock", "run", "--wait", "30s", "f", "--", "true")
    mount.proc.signal(signal.SIGCONT)


def is_locked(path):
    with open(path) as f:
        return errno_of(fcntl.flock, f, fcntl.LOCK_EX | fcntl.LOCK_NB) == "EAGAIN"


def state_of(path):
    st = os.stat(path)
    return path.read_text(), st.st_ino, st.st_mode, st.st_mtime_ns


def test_a_command_under_a_broken_lock_changes_nothing(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    before = state_of(b / "f")
    for script in CHANGES:
        job = start_under_lock(a, script)
        shared.cluster.ctl("lock", "break", f"{a.name}/f")
        job.communicate(b"go\n", timeout=slow(20))
        equal(state_of(b / "f"), before, f"the file after {script}")


def test_a_truncation_under_a_broken_lock_does_not_outlive_the_lock(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    with open(a / "f", "r+") as locked:
        fcntl.lockf(locked, fcntl.LOCK_EX)
        shared.cluster.ctl("lock", "break", f"{a.name}/f")
        fd = os.open(a / "f", os.O_WRONLY | os.O_TRUNC)
    equal([errno_of(os.close, fd), (b / "f").read_text()], ["ESTALE", "old\n"], "closing, and the file")


def test_a_reader_under_a_broken_lock_does_not_see_the_next_writer(shared):
    a, b = shared.fresh()
    for lock in fcntl.flock, fcntl.lockf:
        for how in fcntl.LOCK_SH, fcntl.LOCK_EX:
            (a / "f").write_text("old")
            with open(a / "f", "r+") as f:
                lock(f, how)
                (b / "f").write_text("one")
                equal(os.pread(f.fileno(), 9, 0), b"one", "a change that ignores the held lock")
                shared.cluster.ctl("lock", "break", f"{a.name}/f")
                (b / "f").write_text("two")
                equal(errno_of(os.pread, f.fileno(), 9, 0), "ESTALE", "reading the changed file")
                check("has lost a lock" in (a.parent / ".raft/last_error").read_text(), "last_error does not give the reason")
                lock(f, fcntl.LOCK_UN)
                equal(os.pread(f.fileno(), 9, 0), b"two", "the file after the unlock")


def test_a_copy_of_a_file_under_a_broken_lock_fails(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old")
    with open(a / "f") as source, open(a / "copy", "w") as target:
        def copy():
            return os.copy_file_range(source.fileno(), target.fileno(), 9, 0, 0)

        fcntl.flock(source, fcntl.LOCK_SH)
        (b / "f").write_text("one")
        equal((copy(), (b / "copy").read_text()), (3, "one"), "a copy under the held lock")
        shared.cluster.ctl("lock", "break", f"{a.name}/f")
        (b / "f").write_text("two")
        equal(errno_of(copy), "ESTALE", "a copy of the changed file")


def test_a_command_under_a_held_lock_changes_the_file(shared):
    a, b = shared.fresh()
    for script in CHANGES:
        (a / "f").write_text("old\n")
        job = start_under_lock(a, script)
        said = job.communicate(b"go\n", timeout=slow(20))[0]
        equal((job.returncode, said), (0, b""), script)


def test_the_broken_lock_of_one_program_does_not_stop_another(shared):
    a, b = shared.fresh()
    (a / "f").write_text("old\n")
    job = start_under_lock(a, "true")
    shared.cluster.ctl("lock", "break", f"{a.name}/f")
    (a / "f").write_text("new\n")
    job.communicate(b"go\n", timeout=slow(20))
    equal((b / "f").read_text(), "new\n", "the file")


@limit(60)
def test_a_process_whose_session_has_ended_must_unlock_first(env):
    with env.cluster(1, more="\n[client]\nsession_timeout_ms = 1000\n") as cluster:
        a, b = cluster.mount("a"), cluster.mount("b")
        (a / "f").write_text("old\n")
        with open(a / "f") as lost:
            fcntl.flock(lost, fcntl.LOCK_EX)
            with open(b / "f") as other:
                a.proc.signal(signal.SIGSTOP)
                try:
                    fcntl.flock(other, fcntl.LOCK_EX)
                finally:
                    a.proc.signal(signal.SIGCONT)
            wait_for(lambda: "has lost its lock" in a.proc.said(), 10, "the mount to learn of the loss")
            equal(errno_of(os.truncate, a / "f", 1), "ESTALE", "truncate(2)")
            equal(errno_of(os.setxattr, a / "f", "user.x", b"1"), "ESTALE", "setxattr(2)")
            equal(errno_of((a / "f").write_text, "x"), "ESTALE", "a write through another descriptor")
            equal((b / "f").read_text(), "old\n", "the file")
            fcntl.flock(lost, fcntl.LOCK_UN)
            fcntl.flock(lost, fcntl.LOCK_EX)
            (a / "f").write_text("new\n")
        equal((b / "f").read_text(), "new\n", "the file after a new lock")


@limit(60)
def test_a_mount_names_the_program_that_has_lost_its_lock(env):
    with env.cluster(1, more="[client]\nsession_timeout_ms = 3000\n") as cluster:
        mount = cluster.mount()
        broken = start_under_lock(mount.path, "echo x >> f")
        cluster.ctl("lock", "break", "f")
        broken.communicate(b"go\n", timeout=slow(20))
        expired = start_under_lock(mount.path, "true")
        take_lock_from_stopped_mount(cluster, mount)
        wait_for(lambda: "lost_locks: 2\n" in (mount / ".raft/status").read_text(), 20, "the status to count both locks")
        expired.communicate(b"go\n", timeout=slow(20))
        for text in (mount.proc.said(), (mount / ".raft/status").read_text()):
            equal([text.count(f'flock (process {job.pid}) has lost its lock of "/f"') for job in (broken, expired)], [1, 1], text)
        cut_off = start_under_lock(mount.path, "true")
        cluster.kill(1)
        wait_for(lambda: int(status(mount)["leader_seen_ms"]) > 3000, 30, "a session timeout without a leader", every=0.3)
        cut_off.communicate(b"go\n", timeout=slow(20))
        wait_for(lambda: f"flock (process {cut_off.pid}) may have lost" in mount.proc.said(), 10, "the report after the job's end")


@limit(90)
def test_an_idle_program_with_a_lost_lock_is_named_until_it_closes_the_file(env):
    (port,) = free_ports(1)
    is_root = os.geteuid() == 0
    settings = f"metrics_port = {port}\n[client]\nsession_timeout_ms = 3000\n"
    with env.cluster(1, name=f"lost{os.getpid()}", more=settings) as cluster:
        mount, doctor = cluster.mount("a", "allow_other" if is_root else ""), Doctor(env, cluster.toml)

        def wait_for_metric(n):
            wait_for(lambda: f"\nraftfs_open_lost_locks {n}\n" in get(port, "/metrics")[2], 20, f"{n} in the metric", every=0.2)

        for lose_lock in (lambda: take_lock_from_stopped_mount(cluster, mount), lambda: cluster.ctl("lock", "break", "f")):
            job = start_under_lock(mount.path, "true")
            advice = f'flock (process {job.pid}) has lost its lock of "/f", and still has the file open; restart the program'
            lose_lock()
            wait_for_metric(1)
            hand_over(mount)
            equal(status(mount)["open_lost_lock"], advice, "the line in .raft/status")
            wait_for(lambda: advice in cluster.ctl("status").stdout.decode(), 20, "the warning of raftctl status", every=0.3)
            equal(sum(m["open_lost_locks"] for m in json.loads(cluster.ctl("status", "--json").stdout)["mounts"]), 1, "the JSON")
            doctor.finds(f'problem .*process {job.pid}.*"/f".*restart')
            if is_root:
                seen = as_user(mount.path, (1234, 1234, []), lambda: [line for line in open(".raft/status") if "lost_lock" in line])
                check("restart" in seen and "/f" not in seen and "flock" not in seen, f"another user sees {seen}")
            job.communicate(b"go\n", timeout=slow(20))
            wait_for_metric(0)
            equal(status(mount).get("open_lost_locks"), None, "the count after the program's end")
            check("lost its lock" not in doctor.healthy() + cluster.ctl("status").stdout.decode(), "the report has stayed")


def test_doctor_leads_to_a_child_that_has_inherited_a_lost_lock(env):
    with env.cluster(1, name=f"heir{os.getpid()}") as cluster:
        mount, doctor = cluster.mount(), Doctor(env, cluster.toml)
        parent = subprocess.Popen(["sh", "-c", "exec 9> f 8<&0; flock 9; cat <&8 &"], cwd=mount.path, stdin=subprocess.PIPE)
        with parent.stdin:
            equal(parent.wait(slow(20)), 0, "the parent's exit code")
            cluster.ctl("lock", "break", "f")
            wait_for(lambda: "open_lost_lock" in status(mount), 20, "the report", every=0.2)
            doctor.finds(f"problem .*lost its lock.*fuser -vm {mount.path}")
        wait_for(lambda: "open_lost_lock" not in status(mount), 20, "the child's end", every=0.2)
