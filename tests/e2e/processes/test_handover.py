"""Handovers (raftfs --take-over): a new process continues a mount, and programs only wait for a moment."""

import fcntl
import multiprocessing
import os
import random
import re
import signal
import socket
import time
from contextlib import nullcontext
from pathlib import Path

from handover_scenarios import move_without_a_quorum, outlast_two_handovers
from handovers import Call, hand_over, start_successor, take_over
from harness import FULL, Mount, Proc, check, equal, errno_of, limit, program, run, sanitizer_reports, slow, text_of, wait_for
from lock_checks import try_flock

NOT_TAKEN, NO_PREDECESSOR = 5, 6


class Users:
    """Threads that read, append and lock without a pause. No call may fail, and no append may be lost or repeated."""

    def __init__(self, m):
        self.m, self.is_done = m, False
        (m / "flag").write_text("on")
        self.calls = [Call(self.read), Call(self.lock), *(Call(self.append, f"log{i}") for i in range(2))]

    def read(self):
        while not self.is_done:
            equal((self.m / "flag").read_text(), "on", "the flag")
            check("flag" in os.listdir(self.m.path), "the listing lacks the flag")
            time.sleep(0.001)

    def lock(self):
        while not self.is_done:
            with open(self.m / "flag") as f:
                fcntl.flock(f, fcntl.LOCK_EX)
            time.sleep(0.001)

    def append(self, name):
        n = 0
        with open(self.m / name, "ab", buffering=0) as f:
            while not self.is_done:
                f.write(b"%d\n" % n)
                n += 1
        equal((self.m / name).read_text().split(), [str(i) for i in range(n)], f"the lines of {name}")

    def finish(self):
        self.is_done = True
        for call in self.calls:
            call.result()


@limit(90)
def test_open_files_directories_and_locks_outlast_two_handovers(env):
    outlast_two_handovers(env, nullcontext())


def test_a_successor_does_not_wait_for_its_own_files_in_the_mount(env):
    with env.cluster(1) as c:
        m = c.mount()
        done = run(["sh", "-c", 'exec "$0" "$1" --take-over >>"$1/log" 2>&1', program("raftfs"), m.path], env.dir)
        equal(done.returncode, NOT_TAKEN, "exit code of a successor that prints into the mount")
        check("goes to a file in that mount" in (m / "log").read_text(), "the refusal does not name the cause")

        script = 'exec 5>>"$1/log" && exec "$0" "$1" --take-over -f'
        new = Proc("successor", ["sh", "-c", script, program("raftfs"), m.path], env.dir / "successor.log")
        wait_for(lambda: "is mounted at" in new.said(), 20, "the successor to serve")
        equal(m.proc.wait(5), 0, "exit code of the old process")
        m.proc = new
        held = [os.readlink(fd) for fd in Path(f"/proc/{new.pid}/fd").glob("5")]
        check(str(m / "log") not in held, "the successor still has the file open, and would wait for itself to close it")


class FalseSuccessor:
    """Performs the first steps of a handover (fuse/start/handover_socket.h)."""

    def __init__(self, m):
        device = os.stat(m.path).st_dev
        with open("/proc/net/unix", errors="replace") as f:
            name = re.search(rf"@(raftfs/{os.major(device)}:{os.minor(device)}/\w+)", f.read()).group(1)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.socket.settimeout(slow(20))
        self.socket.connect("\0" + name)
        self.first = self.socket.recv(300)

    def ask(self, message):
        self.socket.send(message)
        return self.socket.recv(300)


@limit(120)
def test_the_old_process_continues_unless_the_new_one_has_taken_the_mount(env):
    with env.cluster(1) as c:
        m = c.mount("a")
        (m / "held").touch()
        held = open(m / "held", "r+b", buffering=0)
        fcntl.flock(held, fcntl.LOCK_EX)
        users = Users(m)

        for option, name in ("ro", "such as ro"), ("allow_other", "allow_other"), ("subdir=x", "subdir="), ("cache=off", "cache"):
            done = take_over(m, "--cluster", c.toml, "-o", option)
            equal((done.returncode, name in text_of(done)), (NOT_TAKEN, True), f"a handover with -o {option}: {text_of(done)}")
        equal(take_over(m, "--check").returncode, 0, "exit code of --take-over --check")
        equal(run([program("raftfs"), env.dir, "--take-over"], env.dir).returncode, NO_PREDECESSOR, "exit code without a mount")

        for steps in [], [b"P"], [b"P", b"S"], [b"?"]:  # the successor ends after these
            successor = FalseSuccessor(m)
            equal([successor.ask(step)[:1] for step in steps], [{b"P": b"p", b"S": b"s", b"?": b"R"}[s] for s in steps], "the answers")
            successor.socket.close()
            equal((m / "flag").read_text(), "on", f"the flag after the steps {steps}")
        successor = FalseSuccessor(m)  # it hangs with the state
        equal((successor.ask(b"P"), successor.ask(b"S")), (b"p", b"s"), "the answers")
        equal((m / "flag").read_text(), "on", "the flag while a successor hangs")
        equal(errno_of(successor.socket.send, b"T"), "EPIPE", "taking the mount too late")
        check(m.proc.running(), "the old process has ended")

        c.pause(1)  # the successor waits for the leader, and the user kills the command meanwhile
        command = Proc("successor", [program("raftfs"), m.path, "--take-over"], m.directory / "killed.log")
        wait_for(lambda: Path(f"/proc/{command.pid}/task/{command.pid}/children").read_text(), 10, "it to fork", every=0.001)
        command.kill()
        c.resume(1)
        wait_for(lambda: "the command was interrupted" in command.said(), 10, "the child of a killed command to give up")

        for _ in range(200 if FULL else 12):  # stop a real successor at any moment
            new = start_successor(m)
            time.sleep(random.uniform(0, 0.08))
            new.signal(signal.SIGSTOP)
            wait_for(lambda: not new.running() or open(f"/proc/{new.pid}/stat").read().split()[2] == "T", 10, "it to stop")
            probe = Call(os.stat, m / "flag")
            wait_for(lambda: not probe.is_alive() or not m.proc.running(), 10, "the old process to serve or to end")
            if m.proc.running():
                new.kill()
            else:
                m.proc = new
                new.signal(signal.SIGCONT)
            probe.result()
        hand_over(m)
        users.finish()
        equal((try_flock(m / "held"), held.write(b"x")), ("EAGAIN", 1), "taking the held lock, and a write under it")
        held.close()


@limit(90)
def test_changes_and_stale_reads_move_without_a_quorum(env):
    move_without_a_quorum(env, nullcontext())


def stop_node_and_exit(m):
    """This needs a process of its own, because the mount kills a successor that may have its node."""
    child = multiprocessing.Process(target=lambda: equal(FalseSuccessor(m).ask(b"P"), b"p", "the answer"))
    child.start()
    child.join()
    check(child.exitcode in (0, -signal.SIGKILL), f"the false successor has ended with {child.exitcode}")


@limit(90)
def test_a_node_in_the_same_process_moves_too(env):
    home = {"HOME": str(env.dir), "XDG_DATA_HOME": str(env.dir / "data")}
    with env.cluster(1, start=False) as c:
        for m in Mount(env.dir, "embedded", [], env=home, cwd=env.dir), Mount(env.dir, "node", ["--cluster", c.toml, "--id", 1]):
            (m / "held").touch()
            with open(m / "held", "r+b", buffering=0) as held:
                fcntl.flock(held, fcntl.LOCK_EX)
                stop_node_and_exit(m)
                users = Users(m)  # they write, so the old process has started its node again
                hand_over(m)
                users.finish()
                equal((try_flock(m / "held"), held.write(b"x")), ("EAGAIN", 1), "taking the held lock, and a write under it")
            m.stop()
    equal(sanitizer_reports(env.dir), [], "reports in the logs")


def test_a_certificate_with_another_name_is_refused_and_the_locks_stay(env):
    cluster = env.cluster(n=1, start=False)
    cluster.certify()
    cluster.certificate("client", "web")
    cluster.start()
    cluster.wait_ready()
    options = f"cert={cluster.tls}/client-web.pem,key={cluster.tls}/client-web.key"
    m = cluster.mount("a", options)
    with open(m / "file", "wb", buffering=0) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        done = take_over(m, "--cluster", cluster.toml)
        equal(done.returncode, NOT_TAKEN, f"exit code without cert=: {text_of(done)}")
        check("uses the certificate of web" in text_of(done), text_of(done))
        hand_over(m, "--cluster", cluster.toml, "-o", options)
        file.write(b"still locked")


def test_a_process_that_has_unmounted_takes_no_successor(env):
    """Its socket is named after a device number, which the next mount can get."""
    with env.cluster(1) as cluster:
        m = cluster.mount()
        (m / "file").write_text("opens the session")
        own = run(["ls", "-l", f"/proc/{m.proc.pid}/fd"], env.dir).stdout.decode()
        rows = [line.split() for line in Path("/proc/net/unix").read_text(errors="replace").splitlines()]
        (row,) = (row for row in rows if len(row) > 7 and re.search(r"^@.*/\d+:\d+/", row[7]) and f"socket:[{row[6]}]" in own)

        def is_refused():
            with socket.socket(socket.AF_UNIX, int(row[4], 16)) as s:
                return errno_of(s.connect, "\0" + row[7][1:]) == "ECONNREFUSED"
        cluster.nodes[1].signal(signal.SIGSTOP)  # the process now needs a second to end
        m.proc.ask_to_end()
        wait_for(is_refused, 10, "the socket to refuse")
        still_exists = any(row[7] in Path("/proc/net/unix").read_text(errors="replace") for _ in range(3))
        cluster.nodes[1].signal(signal.SIGCONT)
        m.proc.wait(10)
        check(still_exists, "the socket has accepted successors until its process ended")
