"""A command that fails or is killed leaves no temporary file in the cluster."""

import os
import signal
import subprocess

from harness import check, equal, limit, program, slow, wait_for


def test_a_killed_set_leaves_nothing(env):
    with env.cluster(n=1) as cluster:
        for signum in signal.SIGTERM, signal.SIGHUP, signal.SIGKILL:
            with subprocess.Popen([program("raftctl"), "--cluster", cluster.toml, "set", "new/dir/big", "-"], stdin=subprocess.PIPE) as p:
                p.stdin.write(bytes(3 << 20))  # returns only when the first parts are in the cluster
                p.stdin.flush()
                p.send_signal(signum)
            equal(cluster.ctl("ls").stdout, b"", f"the keys after {signum!r}")
        for code in 0, 1:
            cluster.ctl("set", "--create", "new/dir/big", "-", data=bytes(2 << 20), code=code)
        check(b".raftctl" not in cluster.ctl("ls", "new/dir").stdout, "a refused set has left its file")


@limit(90)
def test_the_keys_of_a_killed_bench_vanish(env):
    with env.cluster(n=1) as cluster:
        argv = [program("raftctl"), "--cluster", cluster.toml, "bench", "put", "--keys", "3", "--concurrency", "1", "--seconds", "30"]
        with subprocess.Popen(argv, stderr=subprocess.DEVNULL) as p:
            wait_for(lambda: cluster.ctl("ls").stdout, 20, "the keys")
            p.kill()
        wait_for(lambda: not cluster.ctl("ls").stdout, 60, "the keys to vanish")


def test_a_killed_download_leaves_no_local_file(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "key", "secret")
        (env.dir / "out").mkdir()
        for args in ["get", "key", "--out"], ["backup"]:
            done = subprocess.run(["strace", "-f", "-o", os.devnull, "-e", "inject=fsync:signal=KILL", program("raftctl"),
                                   "--cluster", cluster.toml, *args, env.dir / "out/file"], capture_output=True, timeout=slow(30))
            equal((done.returncode, os.listdir(env.dir / "out")), (-signal.SIGKILL, []), f"the result of {args[0]}")


def test_a_download_does_not_replace_a_link_to_standard_output(env):
    link, out = env.dir / "stdout", env.dir / "out"
    link.symlink_to("/proc/self/fd/1")
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "key", "blue")
        for args, expected in (["get", "key", "--out"], (0, "blue")), (["backup"], (1, "")):
            with out.open("w") as file:
                done = subprocess.run([program("raftctl"), "--cluster", cluster.toml, *args, link], stdout=file,
                                      stderr=subprocess.DEVNULL, timeout=slow(30))
            equal((link.is_symlink(), done.returncode, out.read_text()), (True, *expected), f"the result of {args[0]}")
