"""Tools that work on the whole tree leave the reports of `raftctl sync` alone."""

import os
import subprocess

from harness import equal
from inotify_events import Watch, settle

REPORT = ".raftfs-sync/app/h.report"


def test_rsync_delete_into_the_top_keeps_the_reports(env):
    with env.cluster(1) as cluster:
        for key in REPORT, "old/.raftfs-sync/f":
            cluster.ctl("set", key, "x")
        mount = cluster.mount()
        equal(os.listdir(cluster.mount("sub", "subdir=old").path), [".raftfs-sync"], "the same name in another directory")
        (env.dir / "conf/app").mkdir(parents=True)
        subprocess.run(["rsync", "-a", "--delete", f"{env.dir}/conf/", mount.path], check=True)
        equal(os.listdir(mount.path), ["app"], "the top")
        equal((mount / REPORT).read_text(), "x", "the report")


def test_reports_run_a_command_only_if_the_watch_names_them(env):
    with env.cluster(1) as cluster:
        for key in REPORT, ".raftfs-sync2":
            cluster.ctl("set", key, "x")

        def watch(*args):
            return cluster.ctl("watch", "--from", "1", *args).stdout.decode().split()
        equal(watch("--count", "1", "--exec", "cat"), [".raftfs-sync2"], "the keys for the whole tree")
        equal(watch(".raftfs-sync", "--count", "3", "--exec", "cat"), [REPORT], "the keys for an explicit watch")
        equal(watch("--count", "1")[2].rstrip("/"), ".raftfs-sync", "the first printed change")


def test_inotify_reports_them_only_to_an_explicit_watch(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount(options="notify")
        settle(cluster, mount)
        with Watch(mount.path) as top:
            for key in REPORT, "app/conf":
                cluster.ctl("set", key, "x")
            top.gets(("CREATE/", "app"))
        settle(cluster, mount)
        with Watch((mount / REPORT).parent) as board:
            cluster.ctl("delete", REPORT)
            board.gets(("DELETE", "h.report"))
