"""The sequences of `make exercise`: their notation, the generator, and the shrinker. A sequence has one step in each line:

    main@0 open fd1 a O_WRONLY|O_TRUNC      # the main thread opens the file "a" on mount 0, and calls the descriptor fd1
    main@0 fork                             # starts the child, which replaces an earlier one; `exit` ends it
    child@0 pwrite fd1 B100 5               # writes 100 bytes of pattern B at offset 5
    thread@2 stat a                         # a second thread of the main process, on mount 2

exercise_calls.py lists the calls. A step is skipped if its caller or its descriptor does not exist, so any step can be removed.
"""

import random
from typing import NamedTuple

from exercise_calls import CALLS

MOUNTS = 3
NAMES = ["a", "b", "c-shm"]  # before Linux 6.6, only the last one allows shared mappings
# A sequence takes its sizes and offsets from one of these lists. The large ones lie around a page, a block of the store, and st_blksize.
SIZES = [[3, 10, 25], [1, 10, 100], [10, 4096, 5000], [100, 16384, 70_000]]
LARGE_OFFSET = 1_100_000  # readers keep no version of such a file
COMMON_CALLS = ["open"] * 2 + ["write"] * 3 + ["read"] * 2 + ["lseek", "close", "fstat", "stat"]
CHOICES = {
    "name": ["a"] * 6 + NAMES,
    "directory": ["."],
    "whence": ["SEEK_SET", "SEEK_SET", "SEEK_SET", "SEEK_CUR", "SEEK_END"],
    "mode": ["0o600", "0o644", "0o755"],
    "map_flags": ["MAP_SHARED", "MAP_SHARED", "MAP_PRIVATE"],
    "rename_flags": ["0", "0", "RENAME_NOREPLACE", "RENAME_EXCHANGE"],
    "fallocate_mode": ["0", "KEEP_SIZE", "PUNCH_HOLE|KEEP_SIZE", "ZERO_RANGE", "ZERO_RANGE|KEEP_SIZE"],
}
RARE_FLAGS = ["O_EXCL", "O_SYNC", "O_DSYNC", "O_DIRECT", "O_NOFOLLOW", "O_NONBLOCK", "O_NOATIME", "O_PATH"]


class Step(NamedTuple):
    caller: str
    mount: int
    call: str
    words: tuple = ()

    def __str__(self):
        return " ".join([f"{self.caller}@{self.mount}", self.call, *self.words])


def parse(text):
    steps = []
    for line in text.splitlines():
        if words := line.partition("#")[0].split():
            caller, mount = words[0].split("@")
            steps.append(Step(caller, int(mount), words[1], tuple(words[2:])))
    return steps


class Generator:
    """Makes the `steps` of a seed. Each sequence uses only a few kinds of call, so that these meet often."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.steps = []
        self.handles = {"main": []}  # for each process: (name, mount, the kinds of argument that it fits)
        self.mount = self.random.randrange(MOUNTS)
        self.sizes = self.random.choice(SIZES)
        changes_mounts, forks, has_reader = self.chance(0.35), self.chance(0.4), self.chance(0.4)
        calls = COMMON_CALLS + self.random.sample([call for call in CALLS if call != "pause"], 9)

        self.overwrite("main")
        if has_reader:
            self.steps.append(Step("main", self.mount, "open", ("reader", "a", "O_RDONLY")))
            self.handles["main"].append(("reader", self.mount, ["reader"]))
        for _ in range(self.random.randint(8, 24)):
            if changes_mounts and self.chance(0.25):
                self.mount = self.random.randrange(MOUNTS)
            if forks and self.chance(0.07 if "child" in self.handles else 0.3):
                self.fork_or_exit()
            caller = self.random.choice(["thread", *self.handles])
            if self.chance(0.15):
                self.overwrite(caller)
            elif has_reader and self.chance(0.4):
                self.read_piece(caller)
            else:
                self.add(caller, "pause" if self.chance(0.003) else self.random.choice(calls))

    def chance(self, probability):
        return self.random.random() < probability

    def fork_or_exit(self):
        if self.handles.pop("child", None) is None:
            self.handles["child"] = list(self.handles["main"])
        self.steps.append(Step("main", self.mount, "fork" if "child" in self.handles else "exit"))

    def overwrite(self, caller):
        """`echo x > file`"""
        fd = f"fd{len(self.steps)}"
        self.steps += [Step(caller, self.mount, "open", (fd, self.choose("name", []), "O_WRONLY|O_CREAT|O_TRUNC")),
                       Step(caller, self.mount, "write", (fd, self.choose("data", []))),
                       Step(caller, self.mount, "close", (fd,))]

    def read_piece(self, caller):
        """Continue with the sequence's reader, in pieces so small that exception 1 often applies."""
        if self.chance(0.3):
            self.steps.append(Step(caller, self.mount, "lseek", ("reader", str(self.random.choice([0, *self.sizes[:2]])), "SEEK_SET")))
        self.steps.append(Step(caller, self.mount, self.random.choice(["read", "readv"]), ("reader", self.choose("count", []))))

    def add(self, caller, call):
        """Add the call. If the caller has no handle that fits, first open or map files."""
        handles = self.handles["child" if caller == "child" else "main"]
        kinds = CALLS[call][1].split()
        while None in (words := [self.choose(kind, handles) for kind in kinds]):
            self.add(caller, "mmap" if "map" in kinds else "open")
        self.steps.append(Step(caller, self.mount, call, tuple(words)))
        if call in ("close", "munmap"):
            handles[:] = [handle for handle in handles if handle[0] != words[0]]
        elif call == "mmap":
            handles.append((words[0], self.mount, ["map"]))
        elif call in ("open", "tmpfile", "dup"):
            uses = {"O_RDONLY": ["reader"], "O_WRONLY": ["writer"]}.get(words[-1].split("|")[0], ["reader", "writer"])
            handles.append((words[0], self.mount, ["fd", *uses]))

    def choose(self, kind, handles):
        if kind in CHOICES:
            return self.random.choice(CHOICES[kind])
        if kind == "offset":
            return str(LARGE_OFFSET if self.chance(0.005) else self.random.choice([0, 0, *self.sizes]))
        if kind == "count":
            return str(self.random.choices(self.sizes, weights=[3, 2, 1])[0])
        if kind == "data":
            return f"{self.random.choice('ABCDE')}{self.random.choices(self.sizes, weights=[1, 2, 3])[0]}"
        if kind == "open_flags":
            access = self.random.choice(["O_RDONLY", "O_WRONLY", "O_RDWR"])
            chances = {"O_CREAT": 0.6, "O_TRUNC": 0.03 if access == "O_RDONLY" else 0.5, "O_APPEND": 0.2} | dict.fromkeys(RARE_FLAGS, 0.02)
            return "|".join([access, *(flag for flag, probability in chances.items() if self.chance(probability))])
        if kind.startswith("new_"):
            return f"{kind.removeprefix('new_')}{len(self.steps)}"
        return self.random.choice([name for name, mount, kinds in handles if mount == self.mount and kind in kinds] or [None])


def simpler_sequences(steps):
    """Each sequence that differs from `steps` by one simplification, the largest ones first."""
    for length in (16, 8, 4, 2, 1):
        for start in reversed(range(0, len(steps), length)):
            yield steps[:start] + steps[start + length:]
    yield [step._replace(mount=0) for step in steps]
    for caller in ("child", "thread"):
        yield [step._replace(caller="main") if step.caller == caller else step for step in steps]
    for i, step in enumerate(steps):
        if step.call == "open":
            fd, name, flags = step.words
            for flag in flags.split("|")[1:]:
                yield [*steps[:i], step._replace(words=(fd, name, flags.replace(f"|{flag}", ""))), *steps[i + 1:]]


def shrink(steps, fails):
    """Simplify the sequence for as long as fails() stays true."""
    position = misses = 0
    while misses < len(candidates := [other for other in simpler_sequences(steps) if other != steps]):
        candidate = candidates[position % len(candidates)]
        if fails(candidate):
            steps, misses = candidate, 0
        else:
            position, misses = position + 1, misses + 1
    return steps
