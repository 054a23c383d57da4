#!/usr/bin/python3
"""Runs the tests that `make test` has built, and shows their progress. Ends with the failed tests, and "N passed, N failed".

Environment:
  B, MODE, RAFTFS_BIN  the build directory, its mode, and the folder of the programs; the Makefile sets them
  E2E_JOBS             how many end-to-end tests run at the same time (default: one more than there are cores;
                       while a core is idle, up to 3 for each core, or 2 with sanitizers; at most 12)
  E2E_ONLY             a regular expression for the names of the end-to-end tests to run, instead of those of the suite
  E2E_LONG             skip or only: what to do with the tests that tests/e2e/long.py names
  SIM_SEEDS            a..b: the seeds to run, instead of those of the suite
  EMULATOR             a program that runs the unit tests and the simulator of another architecture
  UNIT_EXCEPT          the programs with unit tests to leave out
"""

import argparse
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

from results import Result, print_failures  # noqa: E402

B = os.environ.get("B") or "build/release"
EMULATOR = shlex.split(os.environ.get("EMULATOR", ""))
CORES = len(os.sched_getaffinity(0))
SLOWEST_UNIT = "test_net_tls"  # it begins first, so that the others need not wait for its end
PROGRESS_SECONDS = 20  # between two lines, if the output is no terminal


class Stopped(Exception):
    """The user has ended the run."""


class Processes:
    """Starts the programs of a run, and ends them if the run is interrupted."""

    def __init__(self):
        self.lock, self.started, self.is_stopped = threading.Lock(), [], False

    def start(self, argv, stderr=subprocess.STDOUT, **settings):
        with self.lock:
            if self.is_stopped:
                raise Stopped
            self.started.append(subprocess.Popen(argv, env={**os.environ, **settings}, stdin=subprocess.DEVNULL,
                                                 stdout=subprocess.PIPE, stderr=stderr, text=True, errors="replace"))
            return self.started[-1]

    def run(self, argv, **settings):
        """(exit status, output)"""
        process = self.start(argv, **settings)
        output = process.communicate()[0]
        return process.returncode, output

    def stop(self):
        with self.lock:
            self.is_stopped = True
        for process in self.started:
            process.terminate()


PROCESSES = Processes()
PRINTING = threading.Lock()
CLEAR_LINE = "\r\033[K" if sys.stdout.isatty() else ""


class Tier:
    """One kind of tests. Its progress is `done` of `steps`."""

    def __init__(self, name, suite):
        self.name, self.suite = name, suite
        self.results, self.done, self.steps, self.seconds, self.remark = [], 0, None, 0, ""

    def add(self, results):
        """Record the results of one step."""
        with PRINTING:
            self.results += results
            self.done += 1
            for result in results:
                if result.verdict == "FAIL" and not PROCESSES.is_stopped:
                    print(f"{CLEAR_LINE}FAIL {result.name}\n{result.message.rstrip()}\n{result.notes}{result.logs}", flush=True)

    def run_steps(self, step, items, jobs):
        self.steps = len(items)
        with ThreadPoolExecutor(jobs) as pool:
            list(pool.map(lambda item: self.add(step(item)), items))

    def run(self):
        began = time.monotonic()
        try:
            TIERS[self.name](self)
        except Stopped:
            return
        except Exception:
            self.add([Result(self.name, "FAIL", message=traceback.format_exc(), repeat=shlex.join(sys.argv))])
        self.seconds = time.monotonic() - began

    def count(self, verdict):
        return sum(result.verdict == verdict for result in self.results)


def with_end(results, name, status, output, repeat):
    """Add a failure if a program has run no test, or has failed without a failed test."""
    if any(result.verdict == "FAIL" for result in results) or (results and status == 0):
        return results
    why = f"ended with status {status}" if status != 0 else "ran no test"
    return [*results, Result(name, "FAIL", message=f"{output}{name} {why}", repeat=repeat)]


# ---- the tiers ----

def run_unit_program(name):
    """A test that runs in a loop counts once. A program that cannot run exits with 77, and says why."""
    argv, began = [*EMULATOR, f"{B}/tests/{name}"], time.monotonic()
    with tempfile.NamedTemporaryFile("r", errors="replace") as log:
        status, output = PROCESSES.run(argv, CK_LOG_FILE_NAME=log.name)
        lines = re.findall(r"^([^:\n]+:\d+):([PFE]):([^:\n]+):(\w+):(\d+): (.*)", log.read(), re.M)
    if status == 77:
        return [Result(name, "skip", message=output.strip())]
    results = {}
    for place, verdict, case, test, iteration, message in lines:
        result = results.setdefault(test, Result(f"{name}: {test}", "ok", 0 if results else time.monotonic() - began))
        if verdict != "P" and result.verdict == "ok":
            result.verdict, result.message = "FAIL", f"{place}: {f'iteration {iteration}: ' if iteration != '0' else ''}{message}"
            result.repeat, result.logs = f"CK_RUN_CASE={shlex.quote(case)} {shlex.join(argv)}", "\n".join(output.splitlines()[-40:])
    return with_end(list(results.values()), name, status, output, shlex.join(argv))


def run_unit(tier):
    names = {path.stem for path in Path("tests/unit").glob("test_*.c")} - set(os.environ.get("UNIT_EXCEPT", "").split())
    tier.run_steps(run_unit_program, sorted(names, key=lambda name: (name != SLOWEST_UNIT, name)), 2 * CORES)


def run_golden_script(path):
    status, output = PROCESSES.run([f"{B}/golden", path])
    return [Result(path, "FAIL" if status else "ok", message=output, repeat=f"{B}/golden --verbose {path}")]


def run_golden(tier):
    tier.run_steps(run_golden_script, sorted(map(str, Path("tests/golden").glob("*.txt"))), CORES)
    argv = ["tests/mutants/known-bugs.sh", "--check"]
    status, output = PROCESSES.run(argv)
    tier.results.append(Result("the table of known bugs", "FAIL" if status else "ok", message=output, repeat=shlex.join(argv)))


def run_sim(tier):
    """All seeds together count as one test that passes, but each seed that fails is one failure."""
    simulator, seeds = [*EMULATOR, f"{B}/simulator"], os.environ.get("SIM_SEEDS")

    def run_seeds(choice):
        argv = [*simulator, *choice, "--jobs", str(CORES)]
        status, output = PROCESSES.run(["nice", "-n", "5", *argv])
        passed = sum(map(int, re.findall(r"^sim: (\d+) passed", output, re.M)))
        pairs = "".join(re.findall(r"^pairs:( \d+ of \d+ pairs of load and fault have met)", output, re.M))
        tier.remark = f"({passed} seeds passed{';' if pairs else ''}{pairs})"
        results = [Result(f"seed {seed}", "FAIL", message=message, repeat=f"{shlex.join(simulator)} {options}") for seed, message, options
                   in re.findall(r"^seed (\d+) FAILED (.*?)\n  replay: simulator ([^\n]*)", output, re.M | re.S)]
        results += [Result("the simulator's coverage", "FAIL", message=message, repeat=shlex.join(argv))
                    for message in re.findall(r"^coverage FAILED: (.*)", output, re.M)]
        if passed and status == 0:
            results.append(Result("the simulator", "ok"))
        return with_end(results, "the simulator", status, output, shlex.join(argv))

    tier.run_steps(run_seeds, [["--seeds", seeds] if seeds else ["--suite", tier.suite]], 1)


def run_e2e(tier):
    for_each_core = 2 if os.environ.get("MODE") in ("asan", "tsan") else 3
    jobs = os.environ.get("E2E_JOBS") or str(min(for_each_core * CORES, 12))
    only = os.environ.get("E2E_ONLY", "")
    argv = ["/usr/bin/python3", "tests/e2e/run.py", "--suite", "all" if only else tier.suite, "-j", jobs, "-k", only]
    if not os.environ.get("E2E_JOBS"):
        argv += ["--busy-jobs", str(CORES + 1)]
    if os.environ.get("E2E_LONG"):
        argv += ["--long", os.environ["E2E_LONG"]]
    process = PROCESSES.start([*argv, "--json"])
    other_lines = ""
    for line in process.stdout:
        if line.startswith('{"name": '):
            tier.add([Result(**json.loads(line))])
        elif tier.steps is None and line.strip().isdigit():
            tier.steps = int(line)
        else:
            other_lines += line
    tier.results = with_end(tier.results, "tests/e2e/run.py", process.wait(), other_lines, shlex.join(argv))
    tier.remark = other_lines.strip()


TIERS = {"unit": run_unit, "golden": run_golden, "sim": run_sim, "e2e": run_e2e}
TIERS_OF_SUITE = {"quick": list(TIERS), "all": list(TIERS), "rest": ["sim", "e2e"]}


# ---- the whole run ----

def minutes(seconds):
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def show_progress(tiers, threads):
    """Returns when the threads have ended."""
    began = shown = time.monotonic()
    for thread in threads:
        while thread.is_alive():
            thread.join(0.5)
            if not CLEAR_LINE and time.monotonic() < shown + PROGRESS_SECONDS:
                continue
            shown = time.monotonic()
            with PRINTING:
                parts = [f"{tier.name} {tier.done}/{tier.steps}" if tier.steps else f"{tier.name} waits" for tier in tiers]
                print(f"{CLEAR_LINE}{minutes(shown - began)}  {', '.join(parts)}; {sum(tier.count('FAIL') for tier in tiers)} failed",
                      end="" if CLEAR_LINE else "\n", flush=True)
    print(CLEAR_LINE, end="")


def print_end(tiers, seconds):
    results = [result for tier in tiers for result in tier.results]
    for result in results:
        if result.verdict == "skip":
            print(f"skip {result.name}: {result.message}")
    print_failures(results)
    print()
    for tier in tiers:
        print(f"{tier.name:7} {minutes(tier.seconds):>5}  {tier.count('ok')} passed, {tier.count('FAIL')} failed {tier.remark}".rstrip())
    print(f"in all  {minutes(seconds):>5}")
    print(f"{sum(tier.count('ok') for tier in tiers)} passed, {sum(tier.count('FAIL') for tier in tiers)} failed")


def save_times(tiers, suite):
    """The slowest test comes first. The time of a program with unit tests stands beside its first test."""
    results = sorted((result for tier in tiers for result in tier.results if result.seconds), key=lambda result: -result.seconds)
    lines = [f"{result.seconds:.1f}\t{result.cpu_seconds:.1f}\t{result.name}\n" for result in results]
    if Path(B).is_dir():
        Path(B, f"times-{suite}.tsv").write_text("seconds\tcpu\ttest\n" + "".join(lines))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--suite", choices=TIERS_OF_SUITE, default="all", help="quick is `make test`, and rest is what all adds to it")
    parser.add_argument("tiers", nargs="*", metavar="TIER", help=f"{', '.join(TIERS)}; the default is all of them")
    args = parser.parse_args()
    for name in set(args.tiers) - set(TIERS):
        parser.error(f"there are no tests of the kind '{name}'; choose from {', '.join(TIERS)}")
    if (seeds := os.environ.get("SIM_SEEDS")) and not ((m := re.fullmatch(r"(\d+)\.\.(\d+)", seeds)) and 0 < int(m[2]) >= int(m[1])):
        parser.error(f"SIM_SEEDS must be a range such as 1..100, not '{seeds}'")
    os.chdir(Path(__file__).resolve().parent.parent)
    os.environ.setdefault("E2E_DISK", "memory")
    os.environ.setdefault("CK_DEFAULT_TIMEOUT", "120")
    os.environ.setdefault("CK_TIMEOUT_MULTIPLIER", {"asan": "3", "tsan": "10"}.get(os.environ.get("MODE"), "1"))
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: PROCESSES.stop())

    # The simulator only computes and has no deadlines. So it runs beside the other tests, with a lower priority.
    # With the lowest one, it would never end on a busy machine.
    began = time.monotonic()
    tiers = [Tier(name, args.suite) for name in dict.fromkeys(args.tiers or TIERS_OF_SUITE[args.suite])]
    threads = [threading.Thread(target=lambda is_sim=is_sim: [tier.run() for tier in tiers if (tier.name == "sim") == is_sim])
               for is_sim in (False, True)]
    for thread in threads:
        thread.start()
    show_progress(tiers, threads)
    if PROCESSES.is_stopped:
        print("interrupted")
        return 130
    save_times(tiers, args.suite)
    print_end(tiers, time.monotonic() - began)
    return 1 if any(tier.count("FAIL") for tier in tiers) else 0


if __name__ == "__main__":
    sys.exit(main())
