"""`echo x > file` is one log entry, and programs that read the file meanwhile get a whole value.

The mount commits a truncation alone if its writer stalls, and a reader then gets an empty value by design. So the writers time
each overwrite, and the mount counts those truncations. A race is repeated only if slow overwrites explain all of them.
"""

import os
import shutil
import signal
import sys
from itertools import product

from caches import Counter
from harness import FULL, Proc, Skipped, check, equal, limit, run, wait_for
from releases import LAST_PROTOCOL
from truncations import DELAY, DELAY_IF_IDLE, attempts
from upgrading import pin

CHANGES = 1000 if FULL else 30  # that each reader must see

# The arguments are the file, the writer's number, and a file that stops the writer. It prints the microseconds of each overwrite.
WRITER = """
padding=xxxxxxxxxxxxxxxxxxxxxxxx
for ((i = 1; ; i++)); do
    [ -e "$3" ] && exit 0
    began=${EPOCHREALTIME//[.,]}
    echo "$i $2 ${padding:0:i % 5 * 6} $i" > "$1" || exit 1
    echo $((${EPOCHREALTIME//[.,]} - began))
done
"""


def value_of(i, writer):
    return f"{i} {writer} {'x' * (i % 5 * 6)} {i}"


# A reader reads its files in turn. It prints each value that differs from the previous one, without the final newline.
SHELL_READER = 'last=none; while :; do for f; do {}; [ "$value" = "$last" ] || echo "$value"; last=$value; done; done'
PYTHON_READER = r"""
import itertools, os, sys
def values():
    for path in itertools.cycle(sys.argv[1:]):
        with open(path) as f:
            yield f.read()
for value, _ in itertools.groupby(values()):
    print(value[:-1] if value.endswith("\n") else value and repr(value), flush=True)
"""
NODE_READER = r"""
(async () => {
    for (let last; ; ) {
        for (const path of process.argv.slice(1)) {
            for (const value of [await fs.promises.readFile(path, "utf8"), fs.readFileSync(path).toString()]) {
                if (value !== last)
                    fs.writeSync(1, (value.endsWith("\n") ? value.slice(0, -1) : value && JSON.stringify(value)) + "\n");
                last = value;
            }
        }
    }
})();
"""
GO_READER = r"""
package main

import ("fmt"; "log"; "os"; "strings")

func main() {
    for last := "none"; ; {
        for _, path := range os.Args[1:] {
            data, err := os.ReadFile(path)
            if err != nil {
                log.Fatal(err)
            }
            if value := string(data); value != last {
                if value == "" || strings.HasSuffix(value, "\n") {
                    fmt.Println(strings.TrimSuffix(value, "\n"))
                } else {
                    fmt.Printf("%q\n", value)
                }
                last = value
            }
        }
    }
}
"""
READERS = {"sh": ["sh", "-c", SHELL_READER.format('IFS= read -r value < "$f"'), "-"],
           "cat": ["sh", "-c", SHELL_READER.format('value=$(cat "$f")'), "-"],
           "fstat": [sys.executable, "-c", PYTHON_READER.replace("f.read()", "os.read(f.fileno(), os.fstat(f.fileno()).st_size).decode()")],
           "python": [sys.executable, "-c", PYTHON_READER]}


def lines_of(process):
    return process.said().split("\n")[:-1]


def check_values(name, values):
    """Each value must be whole, and not older than an earlier one of the same writer."""
    latest = {}
    for value in values:
        words = value.split(" ")
        check(len(words) == 4 and words[0].isdigit() and value == value_of(int(words[0]), words[1]), f"{name} has read {value!r}")
        i, writer = int(words[0]), words[1]
        check(i >= latest.get(writer, 0), f"{name} has read {value!r} after the value {latest.get(writer)}")
        latest[writer] = i


def race_once(env, shared, readers, files):
    """`files` names the file of each writer. All write on mount a. Returns whether no writer has stalled."""
    a, b = shared.fresh()
    logs, counter = env.dir / a.name, Counter(shared.a)
    logs.mkdir()
    for name in files:
        (a / name).write_text(value_of(0, 0) + "\n")
    places = {"here": [a / files[0]], "there": [b / files[0]], "in turn": [a / files[0], b / files[0]]}
    reading = [Proc(f"{name} {place}", [*readers[name], *places[place]], logs / f"{name} {place}.log")
               for name, place in product(readers, places) if place != "in turn" or name == "python"]
    wait_for(lambda: all(map(lines_of, reading)), 20, "the readers to start")
    before = counter.now().get("setattr", 0)
    writing = [Proc(f"writer {i}", ["bash", "-c", WRITER, "-", a / name, i, logs / "stop"], logs / f"writer{i}.log")
               for i, name in enumerate(files)]

    def have_seen_enough():
        check(all(process.running() for process in reading + writing), "a reader or a writer has ended")
        return all(len(lines_of(reader)) > CHANGES for reader in reading)
    wait_for(have_seen_enough, 200 if FULL else 40, f"each reader to see {CHANGES} changes", 0.1)
    (logs / "stop").touch()
    equal([writer.wait(20) for writer in writing], [0] * len(files), "the exit codes of the writers")
    values = {reader.name: lines_of(reader) for reader in reading}
    for reader in reading:
        os.killpg(reader.pid, signal.SIGKILL)
        reader.wait(5)

    alone = counter.now().get("setattr", 0) - before
    times = [int(line) / 1e6 for writer in writing for line in lines_of(writer)]
    stalls = sum(seconds >= (DELAY if len(files) == 1 else DELAY_IF_IDLE) for seconds in times)
    env.note(f"{len(times)} overwrites of {files}: {stalls} were slow, and {alone} truncations were committed alone")
    check(alone <= stalls, f"{alone} truncations were committed alone, but only {stalls} of {len(times)} overwrites were slow")
    for name, seen in values.items():
        check_values(name, [value for value in seen if value or not alone])
    return not alone


def race(env, shared, readers, files):
    check(any(race_once(env, shared, readers, files) for _ in range(5)), "in each of five races, the mount has committed an empty file")


@limit(240)
def test_readers_get_whole_values_from_one_writer(env, shared):
    race(env, shared, READERS, ["f"])


@limit(240)
def test_readers_get_whole_values_from_several_writers_of_the_file(env, shared):
    race(env, shared, READERS, ["f", "f", "f"])


@limit(240)
def test_readers_get_whole_values_while_other_files_are_overwritten_too(env, shared):
    race(env, shared, READERS, ["f", "g", "h"])


@limit(240)
def test_node_js_gets_whole_values(env, shared):
    if shutil.which("node") is None:
        raise Skipped("Node.js is not installed")
    for files in ["f"], ["f", "f", "g"]:
        race(env, shared, {"node": ["node", "-e", NODE_READER]}, files)


@limit(240)
def test_go_gets_whole_values(env, shared):
    if shutil.which("go") is None:
        raise Skipped("Go is not installed")
    (env.dir / "reader.go").write_text(GO_READER)
    built = run(["env", f"GOCACHE={env.dir}/cache", "go", "build", "reader.go"], env.dir, 120, cwd=env.dir)
    equal(built.returncode, 0, f"the exit code of go build ({built.stderr})")
    for files in ["f"], ["f", "f", "g"]:
        race(env, shared, {"go": [env.dir / "reader"]}, files)


def check_one_entry_each(env, cluster):
    path = cluster.mount() / "f"
    path.write_text("old and long\n")
    for script in 'echo x > "$1"', '/bin/echo x > "$1"', 'echo x | cat > "$1"':
        for attempt in attempts():
            before = cluster.last()
            with attempt:
                equal(run(["sh", "-c", script, "-", path], env.dir).returncode, 0, f"the exit code of {script}")
                attempt.stop_clock()
                equal((cluster.last() - before, path.read_text()), (1, "x\n"), f"the log entries of {script}, and the file")


def test_an_overwrite_is_one_log_entry(env):
    with env.cluster(1) as cluster:
        check_one_entry_each(env, cluster)


def test_an_overwrite_is_one_log_entry_with_the_protocol_of_the_last_release(env):
    with env.cluster(1, start=False) as cluster:
        pin(cluster.toml, LAST_PROTOCOL)
        cluster.start()
        cluster.wait_ready()
        check_one_entry_each(env, cluster)
