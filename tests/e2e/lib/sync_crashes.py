"""Stops `raftctl sync` after each of its changes to the disk, and injects a fault at that point."""

import collections
import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path

from harness import LIBC, check, program, wait_for

PR_SET_CHILD_SUBREAPER = 36
CALLS = "pwrite64,fallocate,fchmod,fsync,fdatasync,?rename,renameat2,?renameat,linkat,symlinkat,mkdirat,unlinkat"


def start_traced(cluster, args, *options):
    trace = cluster.directory / "trace"
    trace.write_text("")
    argv = ["strace", "-o", trace, "-e", f"trace={CALLS}", *options, program("raftctl"), "--cluster", cluster.toml, *args]
    env = {**os.environ, "ASAN_OPTIONS": "detect_leaks=0"}  # LeakSanitizer cannot run under strace
    return subprocess.Popen(argv, env=env, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL), trace


def list_steps(cluster, args):
    """Runs the command. Returns (system call, its count so far) for each successful call in CALLS."""
    process, trace = start_traced(cluster, args)
    process.wait(30)
    counts, steps = collections.Counter(), []
    for name, result in re.findall(r"^(\w+)\(.* = (-?)\d", trace.read_text(), re.M):
        counts[name] += 1
        steps += [] if result else [(name, counts[name])]
    check(len(steps) > 20, f"the command has only the steps {steps}")
    return steps


def family_of(pid):
    """The descendants of a process, the youngest first."""
    with contextlib.suppress(OSError):
        return [p for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split() for p in (*family_of(child), int(child))]
    return []


def send_signal(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def kill_and_reap(process):
    """Kill the descendants of `process`, and leave no zombie. Hundreds of them would slow down sync's search of /proc."""
    LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    family = family_of(process.pid)
    send_signal(family, signal.SIGKILL)
    process.wait(30)
    for pid in reversed(family):
        with contextlib.suppress(ChildProcessError):
            os.waitpid(pid, 0)


def image_after_power_cut(disk, has_journal):
    """Returns the disk image as it is now. With `has_journal`, the directory entries in it are newer than the file contents."""
    if has_journal:
        disk.command("sync", disk.path)  # fsync of a directory commits ext4's journal, but writes no file's contents
    return disk.image.read_bytes()


def run_with_fault(cluster, args, step, disk, fault):
    """`fault` is "kill", "power", "power after the journal" or "full". "kill" also kills the rescue process of sync."""
    process, trace = start_traced(cluster, args, "-e", "inject={}:signal=STOP:when={}".format(*step))
    wait_for(lambda: "stopped by SIGSTOP" in trace.read_text() or process.poll() is not None, 30, f"the step {step}", 0.005)
    if fault == "full":
        disk.fill()
        send_signal(family_of(process.pid), signal.SIGCONT)
        process.wait(30)
    elif fault == "kill":
        kill_and_reap(process)
    else:
        image = image_after_power_cut(disk, fault != "power")
        kill_and_reap(process)
        wait_for(lambda: subprocess.run(["umount", disk.path], capture_output=True).returncode == 0, 20, "the unmount")
        disk.image.unlink()
        disk.image.write_bytes(image)
        disk.command("mount", "-o", "loop", disk.image, disk.path)


def all_files(top):
    """{path: contents} of all files below `top`, except the state directory and the filler that fills the disk."""
    found = {str(p.relative_to(top)): p for p in top.rglob("*") if p.is_symlink() or not p.is_dir()}
    return {name: f"->{p.readlink()}" if p.is_symlink() else p.read_text() for name, p in found.items()
            if not name.startswith((".raftctl-sync/", "filler"))}
