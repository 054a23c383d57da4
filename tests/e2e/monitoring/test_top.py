"""raftctl top names the programs and files that keep a cluster busy."""

import contextlib
import json
import os
import re
import signal
import sys
import threading

from clusters import certified
from etcd_api import api_cluster, prefix
from harness import Mount, Proc, check, equal, limit, program, text_of, wait_for
from limited_rights import User, restricted
from managed import ManagedCluster
from tmux import Tmux

# Each program takes the name argv[1], and works with the file argv[2]. The pauses leave the processors to other tests.
BEGIN = "import fcntl, os, sys, time; open('/proc/self/comm', 'w').write(sys.argv[1]); path = sys.argv[2]\n"
READS = "while True: open(path).read(); time.sleep(0.005)"
APPENDS = "f = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)\nwhile True: os.write(f, b'x' * 100); time.sleep(0.02)"
LOCKS = "f = open(path, 'a'); fcntl.flock(f, fcntl.LOCK_EX); print('locked', flush=True); time.sleep(600)"
LOCKS_BYTES = LOCKS.replace("flock", "lockf")
TRIES = """f = open(path, 'a')
while True:
    try: fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError: time.sleep(0.05)"""


class Programs(contextlib.ExitStack):
    def __init__(self, env):
        super().__init__()
        self.directory = env.dir

    def launch(self, argv):
        proc = Proc("a busy program", argv, self.directory / f"program-{len(self._exit_callbacks)}.log")
        self.callback(proc.kill)
        return proc

    def start(self, name, code, path):
        return self.launch([sys.executable, "-c", BEGIN + code, name, path])

    def hold(self, name, code, path):
        holder = self.start(name, code, path)
        wait_for(lambda: "locked" in holder.said(), 20, f"{name} to get its lock")
        return holder


def sample(cluster, *options):
    return json.loads(cluster.ctl("top", "--json", *options).stdout)


def wait_sample(take, condition, what):
    """The programs may need a moment to start."""
    return wait_for(lambda: condition(top := take()) and top, 30, what)


def rows(table, **fields):
    return [row for row in table if fields.items() <= row.items()]


@limit(90)
def test_a_reader_a_writer_and_the_holder_of_a_lock_are_named(env):
    with ManagedCluster(env.dir / "cluster", quick_end=True) as cluster, Programs(env) as programs:
        a, b, c = cluster.grow("alpha", "beta", "gamma")
        (a / "app").mkdir()
        (a / "app/config").write_text("x" * 1000)
        reader = programs.start("poller", READS, a / "app/config")
        writer = programs.start("logger", APPENDS, b / "app/log")
        holder = programs.hold("hog", LOCKS, c / "app/lock")
        waiter = programs.start("victim", LOCKS, a / "app/lock")
        top = wait_sample(lambda: json.loads(b.ctl("top", "--json")),
                          lambda top: len(top["programs"]) >= 3 and top["locks"], "three programs")
        equal((top["mounts"], top["missing_mounts"], top["missing_nodes"], top["is_filtered"]), (3, 0, [], False), "what was counted")

        [reads] = rows(top["programs"], host="alpha", program="poller", pid=reader.pid, key="app/config", user="root", via="mount")
        rates = reads["per_second"]
        check(rates["reads"] > rates["uncached_reads"] and rates["bytes_read"] > 0 == rates["commits"], f"the reader's rates: {rates}")
        [writes] = rows(top["files"], key="app/log", host="beta", program="logger", pid=writer.pid)
        rates = writes["per_second"]
        check(0 < rates["commits"] <= 51 and rates["commits"] * 50 < rates["bytes_written"] <= 5100, f"the writer's rates: {rates}")
        [lock] = rows(top["locks"], key="app/lock", mode="exclusive", waiting=1)
        equal([[lock[who][field] for field in ("host", "program", "pid")] for who in ("holder", "waiter")],
              [["gamma", "hog", holder.pid], ["alpha", "victim", waiter.pid]], "who holds the lock, and who waits")
        equal(rows(top["files"], key="app") + rows(top["files"], key=""), [], "directories that paths only pass through")

        text = c.ctl("top", "--sort", "wait")
        for pattern in (rf"app/lock +hog\[{holder.pid}\] on gamma +victim\[{waiter.pid}\] on alpha\n",
                        rf"BUSIEST FILE\nalpha +victim +{waiter.pid} .* (9\d|10\d)% +app/lock\n", r"\napp/config .* poller on alpha\n"):
            check(re.search(pattern, text), f"{pattern} is not in {text}")


@limit(90)
def test_a_script_is_named_instead_of_its_short_lived_programs(env):
    with env.cluster(n=1) as cluster, Programs(env) as programs:
        mount = cluster.mount()
        (mount / "sub").mkdir()
        (mount / "sub/flag").write_text("on")
        part = cluster.mount("part", "subdir=sub")
        (env.dir / "poll.sh").write_text('#!/bin/sh\nwhile sleep 0.05; do x=$(cat "$1" "$2" 2>&1 | wc -c); done\n')
        os.chmod(env.dir / "poll.sh", 0o755)
        script = programs.launch([env.dir / "poll.sh", part / "flag", part / "missing"])
        top = wait_sample(lambda: sample(cluster), lambda top: rows(top["programs"], parent="poll.sh"), "the script")
        equal([(row["program"], row["pid"]) for row in rows(top["programs"], parent="poll.sh")], [("cat", script.pid)], "its rows")
        equal({row["key"] for row in top["files"]}, {"sub/flag", "sub/missing"}, "its files")


@limit(90)
def test_a_program_that_keeps_trying_a_lock_shows_the_holder(env):
    with env.cluster(n=1) as cluster, Programs(env) as programs:
        a, b = cluster.mount("a"), cluster.mount("b")
        programs.hold("idle", LOCKS, a / "unwanted")
        holder = programs.hold("hog", LOCKS_BYTES, a / "db")
        trier = programs.start("retrier", TRIES, b / "db")
        [lock] = wait_sample(lambda: sample(cluster), lambda top: top["locks"], "the wanted lock")["locks"]
        equal((lock["key"], lock["holder"]["pid"], lock["waiter"]["pid"], lock["waiting"]), ("db", holder.pid, trier.pid, 0), "the lock")


@limit(90)
def test_a_script_that_holds_a_lock_is_named_with_its_host_although_hosts_share_a_certificate(env):
    with env.cluster(n=1, start=False) as cluster, Programs(env) as programs:
        certified(cluster)
        for name in "alpha", "beta":
            cluster.mounts[name] = Mount(cluster.directory, name, ["--cluster", cluster.toml],
                                         inside=["unshare", "--uts", "sh", "-c", f'hostname {name}; exec "$@"', "sh"])
        (env.dir / "nightly.sh").write_text('#!/bin/bash\nexec 9>"$1"; flock 9; echo locked; read -t 600 <> <(:)\n')
        os.chmod(env.dir / "nightly.sh", 0o755)
        holder = programs.launch([env.dir / "nightly.sh", cluster.mounts["alpha"] / "lock"])
        wait_for(lambda: "locked" in holder.said(), 20, "the script to get its lock")
        programs.start("victim", LOCKS, cluster.mounts["beta"] / "lock")
        [lock] = wait_sample(lambda: sample(cluster), lambda top: top["locks"], "the wanted lock")["locks"]
        equal([lock["holder"][field] for field in ("host", "program", "pid")], ["alpha", "nightly.sh", holder.pid], "the holder")
        equal(lock["waiter"]["host"], "beta", "the host of the waiter")
        hosts = re.findall(r"^(alpha|beta) .* client ", text_of(cluster.ctl("status", "--color")), re.M)
        equal(hosts, ["alpha", "beta"], "the hosts in the status")


@limit(90)
def test_clients_of_etcds_api_and_raftctl_are_counted(env):
    with api_cluster(env) as cluster, Programs(env) as programs:
        api, ended = cluster.api(cluster.follower()), threading.Event()

        def call():
            while not ended.wait(0.02):
                api.put(b"/jobs/next", b"x" * 500)
                api.get(**prefix(b"/pods/"))
        thread = threading.Thread(target=call)
        thread.start()
        programs.callback(lambda: (ended.set(), thread.join()))
        programs.launch(["sh", "-c", 'while sleep 0.05; do "$0" --cluster "$1" set color blue; done', program("raftctl"), cluster.toml])
        top = wait_sample(lambda: sample(cluster), lambda top: len(top["files"]) >= 3, "three keys")
        [put] = rows(top["files"], key="jobs/next", via="etcd", host="127.0.0.1", is_range=False)
        [listing] = rows(top["files"], key="pods/", via="etcd", is_range=True)
        check(put["per_second"]["bytes_written"] > 500 * put["per_second"]["commits"] > 0, f"the puts: {put}")
        check(listing["per_second"]["reads"] > 0 == listing["per_second"]["commits"], f"the ranges: {listing}")
        check(rows(top["files"], key="color", via="client", program="raftctl"), f"raftctl is missing: {top}")


@limit(90)
def test_a_user_sees_only_what_the_user_may_read(env):
    with restricted(env) as cluster, Programs(env) as programs:
        mount, user = cluster.mount(), User(cluster, "reader", "web")
        programs.start("open-reader", READS, mount / "web/index")
        programs.start("secret-reader", READS, mount / "web/private/key")
        programs.hold("secret-holder", LOCKS, mount / "db/password")
        programs.start("secret-waiter", LOCKS, mount / "db/password")
        programs.launch(["sh", "-c", 'while sleep 0.05; do test -e "$0"; "$1" --cluster "$2" get apps/db/password; done',
                         mount / "db/absent", program("raftctl"), cluster.toml])
        keys = {"web/index", "web/private/key", "db/password", "db/absent", "apps/db/password"}
        wait_sample(lambda: sample(cluster), lambda top: top["locks"] and {row["key"] for row in top["files"]} >= keys, "all files")
        top = wait_sample(lambda: user.json("top"), lambda top: top["files"], "the readable file")
        equal(([row["key"] for row in top["files"]], [row["program"] for row in top["programs"]], top["locks"], top["is_filtered"]),
              (["web/index"], ["open-reader"], [], True), "what the user sees")
        equal(top["per_second"], top["files"][0]["per_second"], "the total")


@limit(90)
def test_without_a_quorum_the_waiting_programs_and_the_gaps_are_shown(env):
    with env.cluster() as cluster, Programs(env) as programs:
        mount, frozen = cluster.mount("a"), cluster.mount("b")
        writer = programs.start("logger", APPENDS, mount / "log")
        wait_sample(lambda: sample(cluster), lambda top: rows(top["programs"], pid=writer.pid), "the writer")
        cluster.kill(1, 2)
        frozen.proc.signal(signal.SIGSTOP)
        try:
            top = wait_sample(lambda: sample(cluster), lambda top: top["per_second"]["wait_ms"] > 900, "the writer to wait")
            text = text_of(cluster.ctl("top"))
        finally:
            frozen.proc.signal(signal.SIGCONT)
        equal((top["mounts"], top["missing_mounts"], top["missing_nodes"]), (1, 1, [1, 2]), "the gaps")
        check(rows(top["programs"], program="logger", key="log"), f"the writer is missing: {top}")
        check("Missing: node 1 does not answer" in text, text)
        check(f"Missing: 1 mount does not answer, on {top['programs'][0]['host']}\n" in text, text)
        cluster.kill(3)
        check("no node responds" in text_of(cluster.ctl("top", "--timeout", "1", code=3)), "the message without nodes")


@limit(90)
def test_the_screen_refreshes_and_names_stay_text(env):
    with env.cluster(n=1) as cluster, Programs(env) as programs:
        mount = cluster.mount()
        name = "\x1b[2J\t" + "設定" * 30 + "\n.conf"
        (mount / name).write_text("x")
        tmux = Tmux(env.dir, 80, 24, [program("raftctl"), "--cluster", cluster.toml, "top"])
        programs.callback(tmux.close)
        tmux.expect(r"^1 mount\. Per second: 0 reads", 30)
        programs.start("a\x1b[31m%s%n", READS, mount / name)
        for i in range(12):
            programs.start(f"writer{i}", APPENDS.replace("0.02", "0.5"), mount / f"log{i}")
        tmux.keys("r")
        tmux.expect("^Sorted by reads")
        tmux.expect(r"^log\d+ ", 30)
        lines = tmux.expect(r"^\\x1b\[2J.*\\n\.conf +\d.* a\\x1b", 30, foot="Sorted")
        check(lines[0].startswith("1 mount.") and lines[23].startswith("Sorted"), "the screen has scrolled:\n" + "\n".join(lines))
        tmux.resize(50, 24)
        tmux.expect(r"^HOST +PROGRAM +PID +READS +COMMITS +WAIT$")
        tmux.keys("q")
        tmux.ended(0)
        equal(sample(cluster, "--sort", "reads", "--count", "1")["files"][0]["key"], name, "the name in JSON")
