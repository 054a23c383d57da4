#!/usr/bin/python3
"""Runs the end-to-end tests: run.py [-k PATTERN] [--suite SUITE] [--list] [-v] [-j N] [FILES...]

A FILE is the name or the path of a file with tests, or of a topic's folder. README.md lists the folders.

A test is a function test_* in a file test_*.py. The names of its parameters say what the runner passes to it:
`env` (harness.Env), `shared` (harness.Shared), or both. A test that cannot run here raises harness.Skipped.

Each test runs in its own process and has a time limit. After each test, the runner unmounts everything below the test's
directory and kills every process that the test has left. Even a daemon stays a descendant of the runner, because the
runner is a subreaper (PR_SET_CHILD_SUBREAPER, see prctl(2)). So it can kill all of them, and no other process.

With -j, several runners take their tests from one queue. Each has its own shared cluster. It also has its own mount namespace:
otherwise a test that creates a namespace would copy the mounts of the other tests, and keep them alive.

Build the programs first. lib/harness.py lists the environment variables.
"""

import argparse
import contextlib
import faulthandler
import fcntl
import importlib
import inspect
import multiprocessing
import multiprocessing.connection
import os
import re
import select
import shlex
import shutil
import signal
import sys
import tempfile
import termios
import time
import traceback
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOPICS = {path.parent.name: path.parent for path in sorted(HERE.glob("*/*.py")) if path.parent.name != "lib"}
sys.path[:0] = map(str, [HERE / "lib", *TOPICS.values(), HERE, HERE.parent])
sys.dont_write_bytecode = True

import disks  # noqa: E402
import harness  # noqa: E402
import long  # noqa: E402
import quick  # noqa: E402
from results import Result, print_failures  # noqa: E402

PR_SET_CHILD_SUBREAPER = 36
CLONE_NEWNS, MS_REC, MS_SLAVE = 0x20000, 0x4000, 0x80000
LIMIT_SECONDS = 30
TAIL_LINES = 40
IDLE_SAMPLE_SECONDS = 0.3
KEEP = os.environ.get("E2E_KEEP") == "1"


def modules_in(folders):
    return sorted(path.stem for folder in folders for path in folder.glob("test_*.py"))


def modules_of(argument):
    """The names of the modules that a FILE of the command line means. A folder without any test_*.py means all its files."""
    folder = TOPICS.get(Path(argument).name)
    if folder is None:
        return [Path(argument).stem]
    return modules_in([folder]) or sorted(path.stem for path in folder.glob("*.py"))


def collect(files, pattern):
    """[(name, function)], sorted by file, then in the order of their definitions."""
    tests = []
    stems = [stem for argument in files for stem in modules_of(argument)] or modules_in(TOPICS.values())
    for module in map(importlib.import_module, dict.fromkeys(stems)):
        for name, function in vars(module).items():
            if name.startswith("test_") and inspect.isfunction(function) and function.__module__ == module.__name__:
                full = f"{module.__name__}.{name}"
                if re.search(pattern, full):
                    tests.append((full, function))
    return tests


def limit_of(function):
    return harness.slow(getattr(function, "limit", LIMIT_SECONDS))


def wants_shared(function):
    return "shared" in inspect.signature(function).parameters


def command_for(name):
    """The command that repeats a test."""
    settings = {key: value for key, value in os.environ.items() if re.fullmatch(r"E2E_\w+|RAFTFS_(BIN|RELEASES)|MODE|B", key)}
    defaults = {"RAFTFS_BIN": str(harness.TREE / "bin"), "MODE": "release", "B": "build/release"}
    words = [f"{key}={shlex.quote(value)}" for key, value in sorted(settings.items()) if value not in ("", defaults.get(key))]
    module, function = name.split(".")
    return " ".join([*words, "tests/e2e/run.py", "-k", shlex.quote(f"{function}$"), f"{module}.py"])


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


def mounts_below(directory, kind=b""):
    prefix = os.fsencode(str(directory)) + b"/"
    return [os.fsdecode(point) for point in harness.mount_points(kind) if point.startswith(prefix)]


def end_waits_below(directory):
    """Without a majority, a path through a mount waits for ever, also that of umount(2). So outer mounts come first."""
    for point in sorted(mounts_below(directory, b"fuse"), key=len):
        harness.detach(point)


def detach_below(directory):
    end_waits_below(directory)
    for point in reversed(mounts_below(directory)):
        harness.detach(point)


def tails(directory):
    text = ""
    for log in harness.logs_of(directory):
        lines = log.read_text(errors="replace").splitlines()
        text += "\n".join([f"--- {log} (last {min(len(lines), TAIL_LINES)} of {len(lines)} lines)", *lines[-TAIL_LINES:], ""])
    return text


# Running

class Runner:
    def __init__(self, send):
        """`send` gets each Result."""
        self.base = Path(tempfile.mkdtemp(prefix="raftfs-e2e-"))
        if os.environ.get("E2E_DISK") == "memory" and not KEEP:
            disks.mount_memory_disk(self.base)
        self.send = send
        self.shared = None
        self.shared_count = 0
        self.shared_users = []
        self.has_failed = False

    def shared_cluster(self):
        if self.shared is not None and not self.shared.healthy():
            self.drop_shared()
        if self.shared is None:
            self.shared_count += 1
            self.shared = harness.Shared(self.shared_directory())
            self.shared_users = []
        return self.shared

    def shared_directory(self):
        return self.base / f"shared{self.shared_count}"

    def drop_shared(self):
        self.shared = None
        detach_below(self.base)
        end_leftovers([])

    def keep(self):
        return [p.pid for p in self.shared.cluster.processes()] if self.shared else []

    def report(self, result):
        self.has_failed |= result.verdict == "FAIL"
        self.send(result)

    def run(self, name, function):
        directory = self.base / name
        directory.mkdir()
        begin, cpu_before = time.monotonic(), read_cpu_seconds()
        result = Result(name, "ok", repeat=command_for(name))
        arguments = {}
        try:
            if wants_shared(function):
                arguments["shared"] = self.shared_cluster()
                self.shared_users.append(name)
        except harness.Failure as e:
            result.verdict, result.message = "FAIL", f"the shared cluster did not start: {e}"
        else:
            child = os.fork()
            if child == 0:
                run_child(function, directory, arguments, limit_of(function))
            ok, why = self.wait_child(child, limit_of(function), directory)
            if not ok:
                result.verdict, result.message = "FAIL", (directory / "output").read_text(errors="replace") + why
            elif (directory / "skipped").exists():
                result.verdict, result.message = "skip", (directory / "skipped").read_text()
        result.seconds = time.monotonic() - begin
        if result.verdict == "FAIL":
            end_waits_below(directory)
            result.logs = tails(directory)
            if wants_shared(function):
                result.logs += tails(self.shared_directory())
                self.drop_shared()
        detach_below(directory)
        end_leftovers(self.keep())
        result.cpu_seconds = read_cpu_seconds() - cpu_before
        if (directory / "notes").exists():
            result.notes = (directory / "notes").read_text()
        self.report(result)
        if result.verdict != "FAIL" or not KEEP:
            shutil.rmtree(directory, ignore_errors=True)

    def wait_child(self, child, limit, directory):
        with open(os.pidfd_open(child), "rb", buffering=0) as process:
            if select.select([process], [], [], limit)[0]:
                code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
                return code == 0, "" if code in (0, 1) else f"the test's process ended with {code}"
        os.kill(child, signal.SIGKILL)
        # Unmount first: a process that waits for a mount cannot be killed before that wait has ended.
        detach_below(self.base if self.shared is None else directory)
        end_leftovers(self.keep())
        return False, f"time limit of {limit:.0f} s"

    def finish(self):
        """Stop the shared cluster with SIGTERM. If it does not stop cleanly, that counts as a failed test."""
        if self.shared is None:
            return
        try:
            self.shared.cluster.close()
        except harness.Failure as e:
            users = shlex.quote("|".join(f"{name}$" for name in self.shared_users))
            self.report(Result("the shared cluster ends cleanly", "FAIL", message=str(e), logs=tails(self.shared_directory()),
                               repeat=re.sub(r"-k .*", "-k ", command_for(self.shared_users[0])) + users))

    def clean(self):
        self.shared = None
        detach_below(self.base)
        end_leftovers([])
        if KEEP and self.has_failed:
            print(f"kept: {self.base}", file=sys.stderr)
        else:
            if os.path.ismount(self.base):
                harness.detach(self.base)
            shutil.rmtree(self.base, ignore_errors=True)


def false_alarms(function, directory):
    """The lines in which a node reports a difference or a rollback, for tests that replace or rewrite data in regular ways."""
    if not re.fullmatch(r"upgrade_\w+|test_(migration|samples|versions|snapshot|backup\w*|daily_backups|recover|epochs|damaged_store|destroy|member)",
                        function.__module__):
        return []
    alarms = "differ at log entry|has diverged|was rolled back(, for example| to an older state, so)|because it was rolled back"
    return [f"{path.name}: {line}" for path in harness.logs_of(directory) for line in path.read_text(errors="replace").splitlines()
            if re.search(alarms, line)]


def run_child(function, directory, arguments, limit):
    """Run the test in the forked child process, and exit. Never returns."""
    code = 1
    try:
        os.setsid()
        set_stop_signals(signal.SIG_DFL)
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


def set_stop_signals(handler):
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, handler)


def interrupt_once(*_):
    """After Ctrl-C, the parent's SIGTERM follows at once. It must not interrupt the cleanup."""
    set_stop_signals(lambda *_: None)
    raise KeyboardInterrupt


def read_cpu_seconds():
    """Of all descendants that have ended."""
    return os.times().children_user + os.times().children_system


def read_idle_seconds():
    """Of all processors that this process may use. A third of the time of background jobs with a lower priority counts too:
    they yield to a further test, but not completely."""
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    lines = [line.split() for line in Path("/proc/stat").read_text().splitlines()]
    nice, idle, iowait = (sum(int(words[column]) for words in lines if words[0] in ours) for column in (2, 4, 5))
    return (idle + iowait + (nice / 3 if os.nice(0) <= 0 else 0)) / os.sysconf("SC_CLK_TCK")


def await_idle_processor(queue):
    """On a busy machine, a further test would gain no time, and would make the others miss their deadlines."""
    while any(fcntl.ioctl(queue, termios.FIONREAD, bytes(4))):
        before = read_idle_seconds()
        time.sleep(IDLE_SAMPLE_SECONDS)
        if read_idle_seconds() - before > IDLE_SAMPLE_SECONDS / 4:
            return


def work(tests, queue, results, is_alone, needs_idle):
    """The process of a runner. `queue` is a pipe with the numbers of the tests, and `results` a connection to the parent."""
    harness.LIBC.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    if not is_alone and harness.LIBC.unshare(CLONE_NEWNS) == 0:
        harness.LIBC.mount(None, b"/", None, MS_REC | MS_SLAVE, None)
    runner = Runner(results.send)
    try:
        set_stop_signals(interrupt_once)
        while True:
            if needs_idle:
                await_idle_processor(queue)
            if not (number := os.read(queue, 2)):
                break
            runner.run(*tests[int.from_bytes(number, "little")])
        runner.finish()
    except KeyboardInterrupt:
        pass
    finally:
        set_stop_signals(signal.SIG_IGN)
        runner.clean()


def run_all(tests, jobs, busy_jobs):
    """Yield a Result for each test, as soon as it has ended."""
    queue, filler = os.pipe()
    os.write(filler, b"".join(number.to_bytes(2, "little") for number in range(len(tests))))
    os.close(filler)
    runners = {}
    try:
        for number in range(min(jobs, len(tests))):
            receiver, sender = multiprocessing.Pipe(duplex=False)
            arguments = (tests, queue, sender, jobs == 1, number >= busy_jobs)
            runners[receiver] = multiprocessing.get_context("fork").Process(target=work, args=arguments)
            runners[receiver].start()
            sender.close()
        missing = dict(tests)
        while runners:
            # The processes of a test inherit the connection, so it can stay open after its runner has died.
            multiprocessing.connection.wait(list(runners), 1)
            for receiver, runner in list(runners.items()):
                is_alive = runner.is_alive()
                for result in receive_all(receiver):
                    missing.pop(result.name, None)
                    yield result
                if not is_alive and runners.pop(receiver).exitcode != 0:
                    yield Result("a runner", "FAIL", message=f"it ended with {runner.exitcode}", repeat=shlex.join(sys.argv))
        for name in missing:
            yield Result(name, "FAIL", message="no runner has reported this test", repeat=command_for(name))
    finally:
        for runner in runners.values():
            runner.terminate()
        for runner in runners.values():
            runner.join()


def run_in_two_groups(tests, jobs, busy_jobs):
    """Like run_all(), but the tests with harness.alone come last, one at a time."""
    last = [test for test in tests if hasattr(test[1], "runs_alone")]
    yield from run_all([test for test in tests if test not in last], jobs, busy_jobs)
    yield from run_all(last, 1, 1)


def receive_all(connection):
    try:
        while connection.poll():
            yield connection.recv()
    except EOFError:
        time.sleep(0.01)  # the runner is about to end


def print_result(result, verbose):
    if result.verdict == "FAIL":
        print(result.message.rstrip(), result.logs, sep="\n", end="")
    print(f"{result.verdict:4} {result.seconds:6.1f} s  {result.name}{f': {result.message}' if result.verdict == 'skip' else ''}")
    if verbose or result.verdict == "FAIL":
        print("".join(f"          {line}\n" for line in result.notes.splitlines()), end="")


def avoid_the_nightly_backup():
    """Hosts make their daily backup between 04:00 and 05:00 local time, and no test expects that.
    So if that hour is near, the tests run in a time zone in which it is already over."""
    now = time.localtime()
    if 2 <= now.tm_hour <= 4:
        os.environ["TZ"] = f"TEST{-(now.tm_gmtoff // 3600 + 4):+}"  # TZ counts the hours west of UTC
        time.tzset()


def main():
    parser = argparse.ArgumentParser(description="The end-to-end tests of raftfs.")
    parser.add_argument("-k", metavar="PATTERN", default="", help="run only tests whose name matches this regular expression")
    parser.add_argument("--suite", choices=("quick", "rest", "all"), default="all",
                        help="quick: only the tests that quick.py names; rest: only the others")
    parser.add_argument("--long", choices=("skip", "only"), help="what to do with the tests that long.py names")
    parser.add_argument("--list", action="store_true", help="print the names of the tests and exit")
    parser.add_argument("-v", action="store_true", help="also print the measurements of tests that pass")
    parser.add_argument("-j", type=int, metavar="N", default=1, help="run N tests at the same time (default 1)")
    parser.add_argument("--busy-jobs", type=int, metavar="N", help="begin more than N tests only while a processor is idle")
    parser.add_argument("--json", action="store_true", help="print the number of tests, and then a line of JSON for each result")
    parser.add_argument("files", nargs="*", metavar="FILE", help="a file with tests, or the folder of a topic")
    args = parser.parse_args()
    avoid_the_nightly_backup()
    if args.j < 1:
        parser.error("-j must be at least 1")
    try:
        tests = collect(args.files, args.k)
    except (re.error, ModuleNotFoundError) as error:
        parser.error(f"wrong pattern or file: {error}")
    if args.suite != "all":
        chosen = quick.choose([name for name, _ in collect([], "")])
        tests = [test for test in tests if (test[0] in chosen) == (args.suite == "quick")]
    if args.long:
        chosen = quick.choose([name for name, _ in collect([], "")], long.TESTS)
        tests = [test for test in tests if (test[0] in chosen) == (args.long == "only")]
    if not tests:
        parser.error(f"no test matches '{args.k}'")
    if args.list:
        print("\n".join(name for name, _ in tests))
        return 0
    if args.j > 1:  # Long tests have high limits, and begin first. A shared cluster then starts late, and is rarely idle.
        tests.sort(key=lambda test: (wants_shared(test[1]), -limit_of(test[1])))
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))
    sys.stdout.reconfigure(line_buffering=True)
    if args.json:
        print(len(tests))
    results = []
    with contextlib.closing(run_in_two_groups(tests, args.j, max(args.busy_jobs or args.j, 1))) as ended:
        for result in ended:
            results.append(result)
            if args.json:
                print(result.to_json())
            else:
                print_result(result, args.v)
    passed, failed, skipped = (sum(result.verdict == verdict for result in results) for verdict in ("ok", "FAIL", "skip"))
    if not args.json:
        print_failures(results)
        print(f"e2e: {passed} passed, {failed} failed{f', {skipped} skipped' if skipped else ''}")
    return 0 if failed == 0 and passed > 0 else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
