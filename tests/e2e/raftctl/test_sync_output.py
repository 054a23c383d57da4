"""`raftctl sync` captures the output of its commands."""

import os
from contextlib import suppress
from pathlib import Path

from harness import Proc, check, equal, program, wait_for
from questions import says


def is_still_read(pipe):
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.readlink(process / "fd/0") == pipe:
                return True
    return False


def test_a_started_daemon_can_write_after_sync_has_ended(env):
    def daemon(name, output):
        return (f"cd {env.dir}; readlink /proc/self/fd/2 >{name}.pipe; timeout 60 sh -ec "
                f"'until [ -e go ]; do sleep 0.02; done; {output}; touch {name}.alive' &")

    flood = "head -c 20000000 /dev/zero"
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "good")
        once = ["sync", "--once", "--quiet-time", "0", "--health-for", "0", "app"]
        cluster.ctl(*once, env.dir / "a", "--report-output", "--exec", daemon("exec", flood))
        cluster.ctl(*once, env.dir / "b", "--health", daemon("health", flood))
        logging = Proc("sync", [program("raftctl"), "--cluster", cluster.toml, *once, env.dir / "c", "--report-output",
                                "--exec", daemon("logged", "echo a request")], env.dir / "sync.log")
        equal(logging.wait(20), 0, "the exit code")
        (env.dir / "go").touch()
        for name in "exec", "health", "logged":
            wait_for((env.dir / f"{name}.alive").exists, 10, f"the daemon '{name}'")
            pipe = (env.dir / f"{name}.pipe").read_text().strip()
            wait_for(lambda: not is_still_read(pipe), 10, "the end of its reader")
        check("a request" in logging.said(), "the log lacks the daemon's line")


def test_only_the_end_of_a_long_output_is_kept(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "good")
        says(cluster.ctl("sync", "app", env.dir / "site", "--once", "--report-output", "--check",
                         "seq 3000000; stat -Lc 'stored: %s bytes' /dev/stdout; false", code=1), "3000000", "stored: 0 bytes")
