"""An undo gives back the state before its command, or fails and prints a command that works."""

import json
import os
import re
import shlex
import time

from commands import in_own_job
from harness import check, equal, text_of
from make_trees import make_tree
from questions import on_terminal


def printed(done, verb):
    found = re.search(rf":\s+raftctl ({verb} .*)", text_of(done))
    check(found, f"no {verb} is printed: {text_of(done)}")
    return shlex.split(found[1])


def test_undo_fails_without_the_version_before(env):
    with env.cluster(n=1) as cluster:
        top = make_tree(cluster.mount() / "app", {"busy": "0"})
        in_own_job("for i in $(seq 1000); do echo $i > busy; done", top)
        line = json.loads(cluster.ctl("log", "app", "-n", "1", "--json").stdout)[0]
        check(line["sampled"], f"the log does not mark the gap: {line}")
        for what in "app", line["index"] - 20, line["index"]:
            done = cluster.ctl("undo", what, code=1)
            check(f"point {line['from']}" in text_of(done), f"undo {what} names no version: {text_of(done)}")
            equal((top / "busy").read_text(), "1000\n", "the file after a failed undo")
        cluster.ctl(*printed(done, "revert"))
        equal((top / "busy").read_bytes().strip(), cluster.ctl("get", "app/busy", "--at", line["from"]).stdout.strip(), "the file")


def test_the_printed_commands_take_back_deployments_with_new_mtimes(env):
    with env.cluster(n=1) as cluster:
        file = cluster.mount() / "app/main.py"
        undos = [printed(cluster.ctl("deploy", make_tree(env.dir / "src", {"main.py": text}), "app"), "undo") for text in "123"]
        for text in "21":
            mtime = file.stat().st_mtime_ns
            cluster.ctl(*undos.pop())
            equal(file.read_text(), text, "the file after an undo")
            check(file.stat().st_mtime_ns > mtime, "the mtime has not risen")

        in_own_job("mkdir __pycache__; echo 1 > __pycache__/main.pyc", file.parent)
        undo = printed(cluster.ctl("deploy", env.dir / "src", "app"), "undo")
        in_own_job("mkdir __pycache__; echo 3 > __pycache__/main.pyc", file.parent)
        mtime = file.stat().st_mtime_ns
        cluster.ctl("set", "app/service.log", "x")
        refusal = cluster.ctl(*undo, code=1)
        check("other programs wrote, such as app/service.log." in text_of(refusal), text_of(refusal))
        revert = printed(refusal, "revert")
        equal(revert, ["revert", "app", "--before", undo[1], "--touch", "--cluster", str(cluster.toml)], "the advice")
        cluster.ctl(*revert)
        check(file.read_text() == "1" and file.stat().st_mtime_ns > mtime, "the revert has not restored and touched the file")

        cluster.ctl("history", "off", "app")
        said = text_of(cluster.ctl("deploy", env.dir / "src", "app/new"))
        check("cannot be undone" in said and "undo with" not in said, said)


def test_revert_asks_before_it_removes_most_files(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "app/old", "1")
        cluster.ctl("snapshot", "create", "start")
        cluster.ctl("txn", data=b"set app/a 1\nset app/web/b 2\n")
        code, said = on_terminal(cluster, b"n", "revert app --to start")
        check(code == 1 and "removes 2 of the 3 files in app/" in said, said)
        cluster.ctl("get", "app/a")
        for line, code in ("revert app --to start --yes", 1), ("undo / --yes", 0):
            equal(on_terminal(cluster, b"n", line)[0], 0, f"the exit code of {line}")
            cluster.ctl("get", "app/a", code=code)


def test_undo_of_a_partly_expired_command_needs_skip_missing(env):
    with env.cluster(n=1) as cluster:
        path = cluster.mount() / "log"
        cluster.ctl("history", "set", "--keep", "1s", "--yes")
        with open(path, "wb", buffering=0) as file:
            file.write(b"expired\n")
            os.fsync(file.fileno())
            time.sleep(4)
            cluster.ctl("history", "set", "--keep", "1d")
            file.write(b"kept\n")
        check("--skip-missing" in text_of(cluster.ctl("undo", "log", code=1)), "undo does not name the option")
        check("may be incomplete" in text_of(cluster.ctl("undo", "log", "--skip-missing", "--yes")), "undo does not warn")
        equal(path.read_text(), "expired\n", "the file")


def test_undo_with_touch_does_not_block_an_earlier_undo(env):
    with env.cluster(1) as cluster:
        mount, numbers = cluster.mount(), []
        for value in "1", "2", "3":
            cluster.ctl("set", "conf", value)
            numbers.append(json.loads(cluster.ctl("log", "conf", "--json").stdout)[0]["index"])
        cluster.ctl("undo", numbers[2], "--touch")
        cluster.ctl("undo", numbers[1])
        equal((mount / "conf").read_text(), "1", "the file after both undos")
        os.utime(mount / "conf")
        check("has changed since" in text_of(cluster.ctl("undo", numbers[0], code=1)), "undo ignores the mtime of another program")
