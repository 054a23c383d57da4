"""Threads and processes make calls in turn, and must get the results of a local disk. lib/exercise_model.py has the exceptions.

E2E_SEQUENCES is the number of random sequences, and E2E_SEED is the seed of the first one. `make exercise` runs 10,000.
"""

import multiprocessing
import os
import time
from pathlib import Path

from exercise_runner import Site
from exercise_sequences import Generator, parse, shrink
from harness import check, limit, slow

SEQUENCES = int(os.environ.get("E2E_SEQUENCES") or 60)
SEED = int(os.environ.get("E2E_SEED") or 1)
KEPT = Path(__file__).with_name("exercise_kept.txt")
SHRINK_SECONDS = 60
# Sequences mostly wait, so several run at once. Each worker has its own mounts, because a pending truncation delays its whole mount.
WORKERS = 4 if SEQUENCES < 1000 else 8


def run_in_workers(env, cases, check_case):
    """Call check_case(site, case) for each case. It returns None or a message. A worker stops at its first message."""
    def work(cluster, number):
        site = Site(env.dir, cluster, f"worker{number}")
        for case in cases[number::WORKERS]:
            if message := check_case(site, case):
                raise SystemExit(message)
        site.close()

    with env.cluster(1) as cluster:
        workers = [multiprocessing.get_context("fork").Process(target=work, args=(cluster, n)) for n in range(min(WORKERS, len(cases)))]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
        check(not any(worker.exitcode for worker in workers), "a sequence failed; see above")


def report(title, steps, difference):
    return "\n    ".join([f"{title}: {difference}", *map(str, steps)])


def check_seed(site, seed):
    steps = Generator(seed).steps
    differences = [site.find_difference(steps)]
    if not differences[0]:
        return None
    deadline = time.monotonic() + slow(SHRINK_SECONDS)

    def fails(candidate):
        difference = time.monotonic() < deadline and site.find_difference(candidate)
        if difference:
            differences.append(difference)
        return difference

    steps = shrink(steps, fails)
    return (f"{report(f'seed {seed}', steps, differences[-1])}\n"
            f"Add these steps to {KEPT.name}. To repeat: E2E_SEED={seed} E2E_SEQUENCES=1 tests/e2e/run.py -k random test_exercise.py\n")


def check_kept(site, text):
    steps = parse(text)
    difference = site.find_difference(steps)
    return difference and report(text.splitlines()[0], steps, difference)


@limit(60 + SHRINK_SECONDS + SEQUENCES)
def test_random_calls_get_the_results_of_a_local_disk(env):
    run_in_workers(env, range(SEED, SEED + SEQUENCES), check_seed)
    env.note(f"{SEQUENCES} sequences from seed {SEED}")


@limit(60)
def test_sequences_that_have_failed_get_the_results_of_a_local_disk(env):
    run_in_workers(env, [text for text in KEPT.read_text().split("\n\n") if parse(text)], check_kept)
