#!/usr/bin/python3
"""Runs the end-to-end tests: run.py [-k PATTERN] [--list] [-v] [-j N] [FILES...]

A test is a function test_* in a file test_*.py. The names of its parameters say what the runner passes to it:
`env` (harness.Env), `shared` (harness.Shared), or both. A test that cannot run here raises harness.Skipped.

Each test runs in its own process and has a time limit. After each test, the runner unmounts everything below the test's
directory and kills every process that the test has left. Even a daemon stays a descendant of the runner, because the
runner is a subreaper (PR_SET_CHILD_SUBREAPER, see prctl(2)). So it can kill all of them, and no other process.

Build the programs first. harness.py lists the environment variables.
"""

import argparse
import faulthandler
import importlib
import inspect
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))
sys.dont_write_bytecode = True

import disks  # noqa: E402
import harness  # noqa: E402

PR_SET_CHILD_SUBREAPER = 36
LIMIT_SECONDS = 30
TAIL_LINES = 40


def collect(files, pattern):
    """[(name, function)], sorted by file, then in the order of their definitions."""
    tests = []
    for path in files or sorted(HERE.glob("test_*.py")):
        module = importlib.import_module(Path(path).stem)
        for name, function in vars(module).items():
            if name.startswith("test_") and inspect.isfunction(function) and function.__module__ == module.__name__:
                full = f"{module.__name__}.{name}"
                if re.search(pattern, full):
                    tests.append((full, function))
    return tests


# Cleaning up

def descendants(pid):
    children = {}
    for entry in os.listdir("/proc"):
        if not entry.isdigit():
            continue
        try:
            with open(f"/proc/{entry}/stat", "rb") as f:
                parent = int(f.read().rsplit(b")", 1)[1].split()[1])
        except (OSError, IndexError):
            continue
        children.setdefault(parent, []).append(int(entry))
    found, queue = [], list(children.get(pid, []))
    while queue:
        p = queue.pop()
        found.append(p)
        queue += children.get(p, [])
    return found


def end_leftovers(keep):
    """Kill all descendants of the runner except `keep` and their descendants; return how many were killed."""
    spared = set(keep)
    for p in keep:
        spared.update(descendants(p))
    ended = 0
    for _ in range(20): # repeated, because processes can start new ones while they are being killed
        left = [p for p in descendants(os.getpid()) if p not in spared]
        if not left:
            break
        for p in left:
            ended += 1
            try:
                os.kill(p, signal.SIGKILL)
            except ProcessLookupError:
                pass
        for p in left:
            reap(p, 2.0)
    return ended


def reap(pid, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            done, _ = os.waitpid(pid, os.WNOHANG)
        except ChildProcessError: # not our child: its parent reaps it, or we do in the next round
            return
        if done:
            return
        time.sleep(0.005)


def detach_below(directory):
    prefix = os.fsencode(str(directory)) + b"/"
    for point in reversed(harness.mount_points()):
        if point.startswith(prefix):
            harness.detach(os.fsdecode(point))


def print_tails(directory):
    for log in harness.logs_of(directory):
        lines = log.read_text(errors="replace").splitlines()
        print(f"--- {log} (last {min(len(lines), TAIL_LINES)} of {len(lines)} lines)")
        print("\n".join(lines[-TAIL_LINES:]))


# Running

class Runner:
    def __init__(self, verbose):
        self.base = Path(tempfile.mkdtemp(prefix="raftfs-e2e-"))
        if os.environ.get("E2E_DISK") == "memory":
            disks.mount_memory_disk(self.base)
        self.verbose = verbose
        self.shared = None
        self.shared_count = 0
        self.passed = self.failed = self.skipped = 0

    def shared_cluster(self):
        if self.shared is not None and not self.shared.healthy():
            self.drop_shared()
        if self.shared is None:
            self.shared_count += 1
            directory = self.base / f"shared{self.shared_count}"
            try:
                self.shared = harness.Shared(directory)
            except BaseException:
                detach_tails(directory)
                raise
        return self.shared

    def drop_shared(self):
        self.shared = None
        detach_below(self.base)
        end_leftovers([])

    def keep(self):
        return [p.pid for p in self.shared.cluster.processes()] if self.shared else []

    def report(self, ok, name, seconds, notes=""):
        self.passed += ok
        self.failed += not ok
        print(f"{'ok  ' if ok else 'FAIL'} {seconds:6.1f} s  {name}{notes}", flush=True)

    def run(self, name, function):
        directory = self.base / name
        directory.mkdir()
        wants_shared = "shared" in inspect.signature(function).parameters
        begin = time.monotonic()
        arguments = {}
        try:
            if wants_shared:
                arguments["shared"] = self.shared_cluster()
        except harness.Failure as e:
            print(f"the shared cluster did not start: {e}")
            detach_below(self.base)
            end_leftovers([])
            self.report(False, name, time.monotonic() - begin)
            return
        limit = harness.slow(getattr(function, "limit", LIMIT_SECONDS))
        child = os.fork()
        if child == 0:
            run_child(function, directory, arguments, limit)
        ok, why = self.wait_child(child, limit, directory)
        seconds = time.monotonic() - begin
        if not ok:
            print((directory / "output").read_text(errors="replace"), end="")
            if why:
                print(why)
            print_tails(directory)
            if wants_shared:
                print_tails(self.shared.cluster.directory)
                self.drop_shared()
        detach_below(directory)
        end_leftovers(self.keep())
        notes = ""
        if (directory / "notes").exists():
            notes = "".join(f"\n          {line}" for line in (directory / "notes").read_text().splitlines())
        if ok and (directory / "skipped").exists():
            self.skipped += 1
            print(f"skip {seconds:6.1f} s  {name}: {(directory / 'skipped').read_text()}", flush=True)
        else:
            self.report(ok, name, seconds, notes if self.verbose or not ok else "")
        if ok or os.environ.get("E2E_KEEP") != "1":
            shutil.rmtree(directory, ignore_errors=True)

    def wait_child(self, child, limit, directory):
        end = time.monotonic() + limit
        while time.monotonic() < end:
            done, status = os.waitpid(child, os.WNOHANG)
            if done:
                code = os.waitstatus_to_exitcode(status)
                return code == 0, "" if code in (0, 1) else f"the test's process ended with {code}"
            time.sleep(0.005)
        os.kill(child, signal.SIGKILL)
        # Unmount first: a process that waits for a mount cannot be killed before that wait has ended.
        detach_below(self.base if self.shared is None else directory)
        end_leftovers(self.keep())
        return False, f"time limit of {limit:.0f} s"

    def finish(self):
        """Stop the shared cluster with SIGTERM. That it stops cleanly counts as a test."""
        if self.shared is not None:
            begin = time.monotonic()
            try:
                self.shared.cluster.close()
                self.report(True, "shared cluster ends cleanly", time.monotonic() - begin)
            except harness.Failure as e:
                print(e)
                print_tails(self.shared.cluster.directory)
                self.report(False, "shared cluster ends cleanly", time.monotonic() - begin)
        self.clean()

    def clean(self):
        self.shared = None
        detach_below(self.base)
        end_leftovers([])
        if os.environ.get("E2E_KEEP") == "1" and self.failed:
            print(f"kept: {self.base}")
        else:
            if os.path.ismount(self.base):
                harness.detach(self.base)
            shutil.rmtree(self.base, ignore_errors=True)


def detach_tails(directory):
    print_tails(directory)
    detach_below(directory)


def false_alarms(function, directory):
    """The lines in which a node reports a difference or a rollback, for tests that replace or rewrite data in regular ways."""
    if not re.fullmatch(r"upgrade_\w+|test_(migration|samples|versions|snapshot|backup\w*|daily_backups|recover|epochs|damaged_store|destroy|member)",
                        function.__module__):
        return []
    return [f"{path.name}: {line}" for path in harness.logs_of(directory) for line in path.read_text(errors="replace").splitlines()
            if re.search("differ after entry|has diverged|has gone back in time", line)]


def run_child(function, directory, arguments, limit):
    """Run the test in the forked child process, and exit. Never returns."""
    code = 1
    try:
        os.setsid()
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.signal(signal.SIGINT, signal.default_int_handler)
        out = os.open(directory / "output", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        os.dup2(out, 1)
        os.dup2(out, 2)
        # Just before the time limit, print where the test hangs. This works even during a system call.
        faulthandler.dump_traceback_later(max(limit - 1, 0.5), file=out)
        if "env" in inspect.signature(function).parameters:
            arguments["env"] = harness.Env(directory)
        function(**arguments)
        reports = harness.sanitizer_reports(directory) + false_alarms(function, directory)
        harness.check(not reports, "\n  ".join(["reports in the logs:", *reports[:20]]))
        code = 0
    except harness.Skipped as reason:
        (directory / "skipped").write_text(str(reason))
        code = 0
    except BaseException:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def claim(claims, name):
    """Whether this runner is the first one that asks for the test. `claims`: a directory that the runners share."""
    try:
        os.mkdir(Path(claims) / name)
    except FileExistsError:
        return False
    return True


def run_parallel(jobs, claims):
    """Start `jobs` runners, each with its own shared cluster. Each takes the next test that no other runner has claimed."""
    counts = [0, 0, 0]
    workers = [subprocess.Popen([sys.executable, __file__, "--claims", claims, *sys.argv[1:]],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for _ in range(jobs)]
    for w in workers:
        has_result = False
        for line in w.stdout:
            m = re.fullmatch(r"e2e: (\d+) passed, (\d+) failed(?:, (\d+) skipped)?\n", line)
            if m:
                counts = [count + int(more or 0) for count, more in zip(counts, m.groups())]
                has_result = True
            else:
                print(line, end="", flush=True)
        if w.wait() not in (0, 1) or not has_result:
            counts[1] += 1
    return counts


def main():
    parser = argparse.ArgumentParser(description="The end-to-end tests of raftfs.")
    parser.add_argument("-k", metavar="PATTERN", default="", help="run only tests whose name matches this regular expression")
    parser.add_argument("--list", action="store_true", help="print the names of the tests and exit")
    parser.add_argument("-v", action="store_true", help="also print the measurements of tests that pass")
    parser.add_argument("-j", type=int, metavar="N", default=1, help="run N tests at the same time (default 1)")
    parser.add_argument("--claims", help=argparse.SUPPRESS)
    parser.add_argument("files", nargs="*", metavar="FILE")
    args = parser.parse_args()
    tests = collect(args.files, args.k)
    if args.list:
        print("\n".join(name for name, _ in tests))
        return 0
    if args.j > 1 and not args.claims:
        with tempfile.TemporaryDirectory(prefix="raftfs-e2e-") as claims:
            passed, failed, skipped = run_parallel(args.j, claims)
    else:
        harness.LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda *_: sys.exit(130))
        runner = Runner(args.v)
        try:
            for name, function in tests:
                if not args.claims or claim(args.claims, name):
                    runner.run(name, function)
            runner.finish()
        finally:
            runner.clean()
        passed, failed, skipped = runner.passed, runner.failed, runner.skipped
    print(f"e2e: {passed} passed, {failed} failed{f', {skipped} skipped' if skipped else ''}")
    return 0 if failed == 0 and passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
