"""`raftctl sync` loads only finished changes: it waits while a burst reaches further files, whichever program makes it."""

import contextlib
import itertools
import signal
import subprocess
import threading
import time

from harness import equal, limit, program, slow, wait_for
from questions import says
from synced import SyncedHost, files_in

QUIET_S = 0.3
NAMES = [f"f{i:02}" for i in range(40)]  # at the pace of slowly(), more than ten quiet times


@contextlib.contextmanager
def site(env, nodes=1):
    """Yields the cluster, a host that has loaded app/conf, and the directory app in a mount."""
    with env.cluster(nodes) as cluster, SyncedHost(cluster, "h", "--one-at-a-time") as host:
        host.args[host.args.index("20ms")] = f"{QUIET_S * 1000:.0f}ms"
        cluster.ctl("set", "app/conf", "old")
        app = cluster.mount("m") / "app"
        host.start().wait_said("has passed")
        yield cluster, host, app


def slowly(items):
    for item in items:
        yield item
        time.sleep(QUIET_S / 3)


@contextlib.contextmanager
def repeating(change):
    """Calls change(0), change(1) and so on in the background."""
    done = threading.Event()
    numbers = itertools.takewhile(lambda _: not done.wait(QUIET_S / 6), itertools.count())
    thread = threading.Thread(target=lambda: [change(n) for n in numbers])
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def check_loads(host, *wanted):
    host.wait_step(f"health {wanted[-1]}")
    tested = [step.split(" ")[1] for step in host.steps() if step.startswith("check")]
    equal(tested, list(wanted), f"the versions that {host.name} has tested")


def wait_shown(cluster, text):
    wait_for(lambda: text.encode() in cluster.ctl("rollout", code=None).stdout, 10, f"rollout to show '{text}'", every=0.1)


@limit(90)
def test_each_pass_of_a_slow_copy_continues_the_burst(env):
    """The copy removes the old files, stages new ones with a large one among them, and renames them into place."""
    with site(env) as (cluster, host, app), SyncedHost(cluster, "once") as once:
        for name in NAMES:
            (app / name).write_text("old")
        host.wait_files(conf="old", **dict.fromkeys(NAMES, "old"))
        (app / "conf").write_text("half")
        for name in slowly(NAMES):
            (app / name).unlink()
        once.args[once.args.index("20ms")] = "500ms"
        once.start("--once")
        for name in slowly(NAMES):
            with open(app / "tmp", "w") as file:
                file.write("new")
                time.sleep(12 * QUIET_S if name == "f20" else 0)
            (app / "tmp").rename(app / f".{name}.tmp")
        for name in slowly(NAMES):
            (app / f".{name}.tmp").rename(app / name)
        (app / "conf").write_text("new")
        host.wait_step("health new")
        equal(host.steps().count("check half"), 0, "the tests of an unfinished copy")
        equal(once.proc.wait(20), 0, "the exit code of --once, which started during the copy")
        check_loads(once, "new")


def test_a_copy_outlasts_the_leader(env):
    with site(env, nodes=3) as (cluster, host, app):
        leader = cluster.wait_leader()
        with subprocess.Popen(f"exec cat >{app}/conf", shell=True, stdin=subprocess.PIPE, bufsize=0) as cat:
            cat.stdin.write(b"ne")
            wait_shown(cluster, "still open")
            mount = cluster.mounts["m"].proc
            mount.signal(signal.SIGSTOP)  # so that the syncing host reaches the new leader before the mount does
            cluster.kill(leader)
            cluster.wait_leader(cluster.running())
            time.sleep(1)
            mount.signal(signal.SIGCONT)
            cat.stdin.write(b"w")
        check_loads(host, "old", "new")


def test_a_list_that_never_rests_is_delivered(env):
    def replace(n):
        (app / f"tmp{n}").write_text("new")
        (app / f"tmp{n}").rename(app / "conf")

    with site(env) as (_, host, app), repeating(replace):
        wait_for(lambda: "health new" in host.steps(), 15, "a version of the list")


def test_an_urgent_order_ends_the_wait(env):
    with site(env) as (cluster, host, app):
        with open(app / "conf", "wb", buffering=0) as file:
            file.write(b"open")
            wait_shown(cluster, "still open")
            cluster.ctl("rollout", "urgent", "app")
            host.wait_step("health open")
        with repeating(lambda n: (app / f"job{n}").touch()):
            (app / "conf").write_text("spool")
            wait_shown(cluster, "still being written")
            cluster.ctl("rollout", "urgent", "app")
            host.wait_step("health spool")


def test_a_git_hook_can_wait_for_the_rollout(env):
    with site(env) as (cluster, host, app):
        hook = env.dir / "post-checkout"
        hook.write_text(f"#!/bin/sh\n{program('raftctl')} --cluster {cluster.toml} rollout wait app --wait-timeout 20\n")
        hook.chmod(0o755)
        subprocess.run("git init -q source; cd source; printf cloned >conf; git add .; "
                       "git -c user.name=a -c user.email=a@example.org commit -qm 1; "
                       f"mv {app} {app}.old; git -c core.hooksPath={env.dir} clone -q --template= . {app}",
                       shell=True, cwd=env.dir, check=True, timeout=slow(40), stdout=subprocess.DEVNULL)
        equal(files_in(host.dir), {"conf": "cloned"}, "the files when the hook has returned")


def test_a_directory_with_only_git_empties_no_host(env):
    with env.cluster(1) as cluster:
        host = SyncedHost(cluster, "h")
        cluster.ctl("set", "app/conf", "old")
        host.once()
        cluster.ctl("set", "app/.git/HEAD", "x")
        cluster.ctl("delete", "app/conf")
        says(host.once(code=1), "keeps its files")
        equal(files_in(host.dir), {"conf": "old"}, "the files")


def test_an_open_editor_and_a_copy_elsewhere_delay_nothing(env):
    with site(env) as (_, host, app), repeating(lambda n: (app.parent / f"other{n}").touch()):
        with open(app / ".conf.swp", "wb", buffering=0) as swap:  # the steps of vim's :w
            swap.write(b"x")
            (app / "conf").rename(app / "conf~")
            (app / "conf").write_text("editor")
            (app / "conf~").unlink()
            host.wait_step("health editor")
