"""raftctl watch --exec and --state: a command runs after changes, and a restarted watch misses no change."""

import json
import os
import signal

from harness import Proc, check, equal, program, text_of, wait_for


class Runner:
    """A watch whose command records its input, and then runs the shell text `then` in the test's directory."""

    def __init__(self, env, cluster, prefix, then=":"):
        self.state, self.record = env.dir / "state", env.dir / "runs"
        self.record.write_text("")
        command = f"cat >> runs; echo END >> runs; {then}"
        self.proc = Proc("watch", [program("raftctl"), "--cluster", cluster.toml, "watch", prefix, "--exec", command,
                                   "--state", self.state], env.dir / "watch.log", cwd=env.dir)
        wait_for(self.state.exists, 10, "the state file")

    def runs(self):
        return [run.splitlines() for run in self.record.read_text().split("END\n")[:-1]]

    def wait_runs(self, n):
        wait_for(lambda: len(self.runs()) >= n, 10, f"run {n} of the command")
        return self.runs()

    def wait_saved(self, index):
        wait_for(lambda: json.loads(self.state.read_text())["index"] > index, 10, "the position to be saved")

    def stop(self):
        self.proc.signal(signal.SIGTERM)
        equal(self.proc.wait(10), -signal.SIGTERM, "the end of watch")


def set_together(cluster, *keys):
    """Change the keys in one log entry, and return its index."""
    steps = "".join(f"set {key} x\n" for key in keys)
    return json.loads(cluster.ctl("txn", "--json", data=steps.encode()).stdout)["index"]


def test_changes_during_a_run_become_one_more_run(env, shared):
    a = shared.fresh()[0]
    d = a.name
    os.mkfifo(env.dir / "go")
    r = Runner(env, shared.cluster, f"{d}/", "mkdir busy || touch overlap; cat go; rmdir busy")
    set_together(shared.cluster, f"{d}/one", f"{d}/sub/two", f"{d}-other")
    equal(r.wait_runs(1), [[f"{d}/one", f"{d}/sub/two"]], "the first run")
    for _ in range(20):
        (a / "one").write_text("again")
    os.rename(a / "sub" / "two", os.fsencode(a) + b"/line\nend \xff")
    (env.dir / "go").write_text("")
    equal(r.wait_runs(2)[1:], [[f"{d}/one", f"{d}/sub/two", f"{d}/line\\nend \\xff"]], "the second run")
    r.stop() # the command still waits, so the signal must reach it
    check(not (env.dir / "overlap").exists(), "two commands ran at the same time")


def test_endless_changes_do_not_prevent_a_run(env, shared):
    a = shared.fresh()[0]
    r = Runner(env, shared.cluster, f"{a.name}/")
    wait_for(lambda: (a / "busy").write_text("x") and r.runs(), 10, "a run during the burst")
    r.stop()


def test_the_initial_run_comes_first_and_misses_no_change(env, shared):
    c, d = shared.cluster, shared.fresh()[0].name
    change = f"{program('raftctl')} --cluster {c.toml} set {d}/key x > /dev/null"
    done = c.ctl("watch", f"{d}/", "--initial", "--count", 1, "--exec", f"if grep -x /; then {change}; else echo later; fi")
    equal(done.stdout, b"/\nlater\n", "output")
    check("needs --exec" in text_of(c.ctl("watch", "--initial", code=2)), "the message without --exec")


def test_a_command_need_not_read_its_input(env, shared):
    d = shared.fresh()[0].name
    index = set_together(shared.cluster, *(f"{d}/{i:0200}" for i in range(1000)))
    done = shared.cluster.ctl("watch", f"{d}/", "--from", index, "--count", 1000, "--exec", "echo ran")
    equal(done.stdout, b"ran\n", "output")


def test_keys_are_repeated_until_a_run_succeeds(env, shared):
    c, d = shared.cluster, shared.fresh()[0].name
    r = Runner(env, c, f"{d}/", "exit 7")
    set_together(c, f"{d}/failed")
    equal(r.wait_runs(2)[:2], [[f"{d}/failed"]] * 2, "runs of a command that fails")
    r.proc.kill()
    check("exit code 7" in r.proc.said(), r.proc.said())
    for key, wanted in (("missed", ["failed", "missed"]), ("later", ["later"])):
        index = set_together(c, f"{d}/{key}")
        r = Runner(env, c, f"{d}/")
        r.wait_saved(index)
        r.stop()
        equal(r.runs(), [[f"{d}/{name}" for name in wanted]], "runs after a restart")


def test_a_state_continues_within_a_transaction(env, shared):
    c, d = shared.cluster, shared.fresh()[0].name
    index = set_together(c, f"{d}/a", f"{d}/b")
    for name in "ab":
        done = c.ctl("watch", f"{d}/", "--from", index, "--count", 1, "--state", env.dir / "state", "--json")
        equal(json.loads(done.stdout)["key"], f"{d}/{name}", "the next change")
    done = c.ctl("watch", "other/", "--state", env.dir / "state", code=1)
    check("another prefix" in text_of(done), text_of(done))


def test_an_unusable_state_file_is_refused_and_kept(env, shared):
    state = env.dir / "state"
    for text in ('{"index": 1', '{"index": -1, "sub": 0, "nodes": {}}'):
        state.write_text(text)
        done = shared.cluster.ctl("watch", "--state", state, code=2)
        check(str(state) in text_of(done), text_of(done))
        equal(state.read_text(), text, "the file")
    shared.cluster.ctl("watch", "--state", env.dir, code=2)
    shared.cluster.ctl("watch", "--state", env.dir / "missing" / "state", code=1)


def test_unknown_changes_run_the_command(env):
    with env.cluster(1) as c:
        c.ctl("backup", env.dir / "backup")
        set_together(c, "undone")
        Runner(env, c, "/").stop()
        c.stop()
        c.data(1).rename(env.dir / "data-old")
        c.ctl("restore", env.dir / "backup", "--id", 1)
        c.start()
        for _ in range(2): # the new log grows beyond the saved position
            set_together(c, "new")
        r = Runner(env, c, "/")
        equal(r.wait_runs(1), [["/"]], "runs with a state from before the restore")
        r.stop()
        done = c.ctl("watch", "--from", 1, "--count", 1, "--exec", "cat")
        equal(done.stdout, b"/\nnew\n", "input after changes that the node no longer has")


def test_state_files_in_the_watched_directory_trigger_nothing(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/first", "x")
        top, watches = cluster.mount() / "app", []
        for name, more in ("runs", ["--exec", "cat"]), ("prints", []):
            argv = [program("raftctl"), "--cluster", cluster.toml, "watch", "app/", "--count", "3", "--state", top / name, *more]
            watches.append(Proc(name, argv, env.dir / f"{name}.log"))
            wait_for((top / name).exists, 10, "the state file")
        keys = ["app/one", "app/runs.backup", "app/three"]
        for key in keys:
            index = set_together(cluster, key)
            wait_for(lambda: all(json.loads(cluster.ctl("get", f"app/{name}").stdout)["index"] >= index + (key != keys[-1])
                                 for name in ("runs", "prints")), 10, "the positions to be saved")
        for name, watch in zip(("runs", "prints"), watches):
            equal(watch.wait(10), 0, "the exit code")
            equal([word for word in (env.dir / f"{name}.log").read_text().split() if word.startswith("app")], keys, f"what {name}")
