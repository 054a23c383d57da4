"""Compares systems on a machine whose speed changes within seconds.

All systems run at once, but only one has work. They take turns after each short slice, so neighbouring slices see the same machine."""

import json
import multiprocessing
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from multiprocessing.connection import Connection
from statistics import median
from typing import TypeVar

Result = dict[str, float]
Slice = Callable[[], Result]
T = TypeVar("T")


class Effort:
    """How long the measurements take. The options of compare.py change this."""
    rounds: int | None = None  # replaces the number of rounds of each measurement
    longer = 1.0  # multiplies that number
    scale = 1.0  # multiplies the numbers of files and keys

    @classmethod
    def range(cls, rounds: int) -> range:
        return range(cls.rounds or max(1, round(rounds * cls.longer)))


class Figure(float):
    """The median of one number in the slices of one system."""

    def __new__(cls, slices: Sequence[float]) -> "Figure":
        figure = super().__new__(cls, median(slices))
        figure.slices = list(slices)
        return figure

    def __reduce__(self):
        return Figure, (self.slices,)


def ratio(a: float, b: float) -> float:
    """For two figures that took turns, the median of the ratios between each slice of `a` and its two neighbours of `b`."""
    if not (isinstance(a, Figure) and isinstance(b, Figure)):
        return a / b
    return median(x / y for x, y in (*zip(a.slices, b.slices), *zip(a.slices[1:], b.slices)))


def figures(results: Sequence[Result]) -> Result:
    return {key: Figure([r[key] for r in results]) for key, value in results[0].items() if not isinstance(value, str)}


# Two builds

other_build: Connection | None = None


def let_other_build_run() -> None:
    """Returns when the other build has run one round, or has ended."""
    if other_build:
        with suppress(EOFError, ConnectionError):
            other_build.send_bytes(b"")
            other_build.recv_bytes()


def side_by_side(first: Callable[[], T], second: Callable[[], T]) -> tuple[T, T]:
    """Runs `second` in a child process. Only one of the functions runs at a time: they take turns after each round of slices."""
    global other_build
    context = multiprocessing.get_context("fork")
    (ours, theirs), (results, result) = context.Pipe(), context.Pipe(duplex=False)

    def child() -> None:
        global other_build
        ours.close()
        with theirs as other_build:
            theirs.recv_bytes()
            value = second()
        result.send(value)
    process = context.Process(target=child)
    process.start()
    theirs.close()
    result.close()
    try:
        with ours as other_build:
            value = first()
        return value, results.recv()
    except BaseException:
        process.terminate()
        raise
    finally:
        other_build = None
        process.join()


# Rounds

def one_round(*measurements: Slice) -> list[Result]:
    let_other_build_run()
    return [call() for call in measurements]


def in_turn(*measurements: Slice, rounds: int = 30) -> list[Result]:
    """Each call of a measurement is a slice. Returns for each measurement the figures of its results."""
    return [figures(results) for results in zip(*[one_round(*measurements) for _ in Effort.range(rounds)])]


class Load:
    """A program that works for one slice after each line of its input, and then prints a line of JSON."""

    def __init__(self, process: subprocess.Popen[bytes]):
        self.process = process

    def answer(self) -> Result:
        line = self.process.stdout.readline()
        if not line or (result := json.loads(line)).get("fail"):
            raise subprocess.CalledProcessError(self.process.wait(), self.process.args)
        return result

    def __call__(self) -> Result:
        self.process.stdin.write(b"\n")
        return self.answer()

    def finish(self) -> Result:
        """The result of all slices together. The program then checks what it has written."""
        self.process.stdin.close()
        total = self.answer()
        if self.process.wait():
            raise subprocess.CalledProcessError(self.process.returncode, self.process.args)
        return total


@contextmanager
def load(*argv: object) -> Iterator[Load]:
    """Gives the program after its first slice, which only fills the caches."""
    with subprocess.Popen(list(map(str, argv)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            started = Load(process)
            started()
            yield started
        finally:
            process.kill()


def loads_in_turn(*loads, rounds: int = 30) -> list[Result]:
    """Like in_turn(), for results of load(). None is a system that is absent, and has no figures.

    The numbers of all slices together are added with the prefix "total_"."""
    with ExitStack() as stack:
        started = [stack.enter_context(each) if each else None for each in loads]
        results = in_turn(*(each or dict for each in started), rounds=rounds)
        let_other_build_run()  # its last round must not wait for the cleanup
        for each, result in zip(started, results):
            result.update({f"total_{key}": value for key, value in each.finish().items()} if each else {})
    return results
