"""A command under lock run, hold or watch --exec behaves as it would without raftctl."""

import os
import pty
import shlex
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

from harness import Proc, check, equal, limit, program, run, text_of, wait_for

FOREGROUND = ("lock", "hold")
KINDS = (*FOREGROUND, "watch")
# Prints a letter for each signal, and exits after SIGTERM.
COUNTER = [sys.executable, "-S", "-c", """
import os, signal
letters = {signal.SIGHUP: b"h", signal.SIGINT: b"i", signal.SIGUSR1: b"x", signal.SIGUSR2: b".", signal.SIGTERM: b""}
signal.pthread_sigmask(signal.SIG_BLOCK, letters)
os.write(1, b"ready")
while os.write(1, letters[signal.sigwait(letters)]):
    pass
"""]
SLEEPER = ["sh", "-c", "echo ready; exec sleep 1000"]


def raftctl(shared):
    return [str(program("raftctl")), "--cluster", str(shared.cluster.toml)]


def wrap(shared, kind, command, key=None):
    key = key or f"{shared.fresh()[0].name}/key"
    return raftctl(shared) + {"lock": ["lock", "run", key, "--session-timeout", "60", "--", *command],
                              "hold": ["hold", key, "value", "--", *command],
                              "watch": ["watch", key, "--initial", "--exec", "exec " + shlex.join(command)]}[kind]


def start(env, argv):
    name = f"run{len(list(env.dir.glob('run*.log')))}"
    proc = Proc(name, ["env", "--default-signal", *argv], env.dir / f"{name}.log", cwd=env.dir)
    wait_for(lambda: "ready" in proc.said(), 30, f"the start of {argv}")
    return proc


def status_of(pid):
    """Returns the state and the parent of a process."""
    with suppress(OSError):
        state, parent = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[:2]
        return state, int(parent)
    return "Z", 0


def tree_of(root):
    parents = {int(name): status_of(name)[1] for name in os.listdir("/proc") if name.isdigit()}
    tree = [root]
    for pid in tree:
        tree += [child for child, parent in parents.items() if parent == pid]
    return tree


def ways_to_signal(pid):
    tree = tree_of(pid)
    return {"kill": [pid], "kill %1": [-pid], "timeout": [pid, -pid], "systemctl stop": tree, "children first": tree[::-1],
            "pidof": [p for p in tree if os.path.samefile(f"/proc/{p}/exe", program("raftctl"))], "kill $PPID": [tree[1]]}


@limit(120)
def test_each_signal_arrives_once(env, shared):
    procs = {kind: start(env, wrap(shared, kind, COUNTER)) for kind in KINDS}
    procs["another group"] = start(env, wrap(shared, "lock", ["setsid", *COUNTER]))
    procs["nested"] = start(env, wrap(shared, "lock", wrap(shared, "hold", COUNTER)))
    ways = {kind: ways_to_signal(proc.pid) for kind, proc in procs.items()}
    ways["nested"]["pidof"] = ways["nested"]["kill"]
    for n, way in enumerate(ways["lock"], 1):
        for kind in procs:
            for pid in ways[kind][way]:
                os.kill(pid, signal.SIGUSR1)
        for kind, proc in procs.items():
            wait_for(lambda: proc.said().endswith("x"), 30, f"{kind}: the signal of {way}")
            proc.signal(signal.SIGUSR2)  # raftctl forwards signals in order, so a duplicate SIGUSR1 would arrive before this one
        for kind, proc in procs.items():
            wait_for(lambda: proc.said().count(".") >= n, 30, f"{kind}: the signal after {way}")
            equal(proc.said(), "ready" + "x." * n, f"{kind}: the signals after {way}")
    for proc in procs.values():
        proc.signal(signal.SIGTERM)
    for kind, proc in procs.items():
        equal(proc.wait(30), -signal.SIGTERM if kind == "watch" else 0, f"the end of {kind}")


@limit(120)
def test_raftctl_releases_and_dies_of_the_signal(env, shared):
    c, d = shared.cluster, shared.fresh()[0].name
    for kind in KINDS:
        for send, number in ((os.kill, signal.SIGTERM), (os.killpg, signal.SIGQUIT)):
            proc = start(env, ["prlimit", "--core=0", *wrap(shared, kind, SLEEPER, f"{d}/{kind}")])
            send(proc.pid, number)
            equal(proc.wait(30), -number, f"the end of {kind}")
            c.ctl("lock", "run", f"{d}/lock", "--no-wait", "--", "true")
            c.ctl("get", f"{d}/hold", code=1)
    for kind in FOREGROUND:
        equal(start(env, wrap(shared, kind, ["sh", "-c", "echo ready; kill $$"])).wait(30), 143, "a signal only to the command")
        proc = start(env, ["unshare", "--pid", "--kill-child", "--mount-proc", *wrap(shared, kind, SLEEPER)])
        os.kill(tree_of(proc.pid)[1], signal.SIGTERM)
        equal(proc.wait(30), 143, f"the end of {kind} as process 1")


@limit(120)
def test_a_killed_raftctl_ends_a_command_of_another_user(env, shared):
    command = ["setpriv", "--reuid=65534", "sh", "-c", "setsid sleep 1000 & echo ready; wait"]
    for kind in KINDS:
        proc = start(env, wrap(shared, kind, command))
        tree = tree_of(proc.pid)
        equal([p for p in tree if b"--cluster" in Path(f"/proc/{p}/cmdline").read_bytes()], [proc.pid], "what pkill -f finds")
        proc.kill()
        wait_for(lambda: all(status_of(p)[0] == "Z" for p in tree), 30, f"the end of all processes of {kind}")


def test_a_daemon_outlives_a_command_that_has_ended(env, shared):
    pid = int(run(wrap(shared, "hold", ["sh", "-c", "sleep 1000 >&- 2>&- & echo $!"]), env.dir).stdout)
    check(status_of(pid)[0] != "Z", "the daemon has ended")
    os.kill(pid, signal.SIGKILL)


@limit(120)
def test_the_command_inherits_signals_and_limits(env, shared):
    # AddressSanitizer would set the limit for core files to 1, unless the hard limit is 0.
    caller = ["prlimit", "--nofile=100:", "--core=0", "env", "--ignore-signal=HUP,INT,PIPE,CHLD", "--block-signal=USR1,ALRM"]
    command = ["grep", "-hE", "^(SigIgn|SigBlk|Max)", "/proc/self/status", "/proc/self/limits"]
    for kind in FOREGROUND:
        equal(text_of(run(caller + wrap(shared, kind, command), env.dir)), text_of(run(caller + command, env.dir)), kind)
    for kind, wanted in (("hold", "readyh."), ("watch", "ready.")):
        proc = start(env, ["nohup", *wrap(shared, kind, COUNTER)])
        proc.signal(signal.SIGHUP)
        proc.signal(signal.SIGUSR2)
        wait_for(lambda: proc.said() == wanted, 30, f"{kind} under nohup to say {wanted}")
        proc.kill()


@contextmanager
def terminal(env, argv):
    """Yields press(keys, text), which types `keys`, waits for `text`, and returns the output that precedes it."""
    master, slave = pty.openpty()
    os.set_blocking(master, False)
    proc = subprocess.Popen(["env", "--default-signal", f"HOME={env.dir}", "TERM=dumb", "PS1=prompt>", "setsid", "--ctty", *argv],
                            stdin=slave, stdout=slave, stderr=slave, cwd=env.dir)
    unread = ""

    def has_printed(text):
        nonlocal unread
        with suppress(BlockingIOError):
            unread += os.read(master, 65536).decode()
        return text in unread

    def press(keys, text):
        nonlocal unread
        os.write(master, keys.encode())
        wait_for(lambda: has_printed(text), 30, f"{text!r} after {keys!r}")
        before, _, unread = unread.partition(text)
        return before
    try:
        yield press
    finally:
        os.close(master)
        os.close(slave)
        proc.kill()
        proc.wait()


@limit(120)
def test_ctrl_z_pauses_and_ctrl_c_ends_the_calling_script(env, shared):
    with terminal(env, ["bash", "--norc", "--noediting"]) as press:
        press("", "prompt>")
        for kind in FOREGROUND:
            line = shlex.join(wrap(shared, kind, ["sh", "-c", "echo $$ >pid; exec sed -u 's/^/got /'"]))
            (env.dir / "script").write_text(f"{line}\ntouch continued\n")
            press("bash script\none\n", "got one")
            check("Stopped" in press("\x1a", "prompt>"), "the job has not stopped")
            wait_for(lambda: status_of(int((env.dir / "pid").read_text()))[0] == "T", 30, "the command to stop")
            press("fg\n", "bash script")
            press("two\n", "got two")
            press("\x03", "prompt>")
            check("code 130" in press("echo code $?\n", "prompt>"), "the exit code is not 130")
            check(not (env.dir / "continued").exists(), f"the script has continued after {kind}")


@limit(120)
def test_ctrl_c_does_not_end_the_interactive_shell(env, shared):
    d = shared.fresh()[0].name
    (env.dir / "script").write_text(SLEEPER[-1])
    with terminal(env, raftctl(shared)) as press:
        press("", "> ")
        for line in (f"lock run {d}/lock -- sh script", f"hold {d}/key v -- sh script", f"watch {d}/ --initial --exec 'exec sh script'"):
            press(line + "\n", "ready")
            press("\x03", "> ")
