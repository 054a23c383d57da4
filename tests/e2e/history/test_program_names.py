"""`watch` and `lock list` name the host, the user and the program."""

import json
import os
import pwd
import re
import socket

from harness import Proc, check, equal, run, wait_for
from questions import on_terminal

HOST, USER = socket.gethostname()[:63], pwd.getpwuid(os.getuid()).pw_name


def who(o):
    return o.get("author"), o.get("uid"), o.get("user"), o.get("program")


def shown(cluster, *args):
    return on_terminal(cluster, b"", " ".join(map(str, args)), typed=False)[1].rstrip("\0").replace("\r", "").lstrip("\n")


def test_watch_and_lock_list_name_the_host_the_user_and_the_program(env):
    with env.cluster(1) as cluster:
        m = cluster.mount()
        start = json.loads(cluster.ctl("set", "first", "1", "--json").stdout)["index"] + 1
        equal(run(["mkdir", m / "dir"], env.dir).returncode, 0, "exit code of mkdir")
        watch = ["watch", "--from", start, "--count", 1]
        check(re.fullmatch(rb"\d+ create dir v\d+\n", cluster.ctl(*watch).stdout), "a script gets other columns than before")
        line = shown(cluster, *watch)
        check(re.fullmatch(rf"\d+ create dir v\d+ by {re.escape(f'{HOST} ({USER})')} mkdir\n", line), f"the line: {line}")
        equal(who(json.loads(cluster.ctl(*watch, "--json").stdout)), (HOST, os.getuid(), USER, "mkdir"), "the JSON of the event")
        equal(cluster.ctl("watch", "--from", start - 1, "--count", 1, "--exec", 'echo "$RAFTFS_AUTHORS, $RAFTFS_PROGRAMS"').stdout.decode(),
              f"{HOST} (uid {os.getuid()}), {HOST} ({USER}) raftctl\n", "the variables")

        def locks():
            return json.loads(cluster.ctl("lock", "list", "--json").stdout)

        os.mkfifo(env.dir / "end")
        # After a few uses, the lock stays with the mount, which then grants it by itself.
        script = 'for i in 1 2 3 4 5; do flock "$0" true; done; exec flock "$0" sh -c \'touch "$0.held"; cat "$0"\' "$1"'
        holder = Proc("flock", ["sh", "-c", script, m / "first", env.dir / "end"], env.dir / "flock.log")
        wait_for((env.dir / "end.held").exists, 10, "flock to run its command")
        wait_for(locks, 10, "the lock")
        try:
            for _ in range(2):  # the second time, the node has read the lock from its disk
                equal([who(lock) for lock in locks()], [(HOST, os.getuid(), USER, "flock")], "the JSON of the lock")
                line = shown(cluster, "lock", "list")
                check(re.search(rf" pid \d+  by {re.escape(f'{HOST} ({USER})')} flock\n\Z", line), f"the line: {line}")
                cluster.kill(1)
                cluster.start()
                cluster.wait_ready()
        finally:
            (env.dir / "end").write_text("")
            holder.kill()
