"""A removal that is too large for the history loses only its own contents, and raftctl says so."""

import json
import os

from harness import check, run, text_of, wait_for


def test_a_large_removal_leaves_the_past_of_other_directories(env):
    with env.cluster(1, name=f"doctor{os.getpid()}") as cluster:  # doctor checks all mounts of a cluster with this name
        m = cluster.mount()
        cluster.ctl("history", "set", "--bytes", "256K")
        cluster.ctl("set", "app/conf", "old")
        cluster.ctl("set", "app/conf", "new")
        os.mkdir(m / "data")
        for i in range(150):  # small files enter the history at once
            (m / "data" / str(i)).write_bytes(os.urandom(4000))
        check(run(["setsid", "--wait", "rm", "-r", m / "data"], env.dir).returncode == 0, "rm has failed")

        def is_trimmed():
            history = json.loads(cluster.ctl("history", "--json").stdout)
            return "not_kept" in history and history["bytes"] <= history["bytes_max"]

        wait_for(is_trimmed, 20, "the history to get below its limit")
        check("-old" in text_of(cluster.ctl("log", "app", "-p")), "the old app/conf is gone")
        log = text_of(cluster.ctl("log", "data"))
        check("removed" in log, f"the log lacks the removal: {log}")
        for command in "status", "history", "doctor":
            said = " ".join(text_of(cluster.ctl(command, code=None)).split())
            check("too much for the history" in said and "raftctl history set --bytes 2M" in said, f"{command}: {said}")


def test_a_removal_beyond_the_share_of_its_directory_is_reported(env):
    with env.cluster(1) as cluster:
        m = cluster.mount()

        def read_history():
            return json.loads(cluster.ctl("history", "--json").stdout)

        cluster.ctl("history", "set", "--bytes", "1M")
        for name, n in ("a", 95), ("b", 95), ("c", 105):  # each is less than half of the history
            os.mkdir(m / name)
            for i in range(n):
                (m / name / str(i)).write_bytes(os.urandom(4000))
        for name in "abc":
            check("not_kept" not in read_history(), "a loss is reported too early")
            check(run(["setsid", "--wait", "find", m / name, "-type", "f", "-delete"], env.dir).returncode == 0, "find has failed")
        wait_for(lambda: "not_kept" in read_history(), 20, "the report of the loss")
        said = " ".join(text_of(cluster.ctl("status", code=None)).split())
        check("share of it" in said, said)
