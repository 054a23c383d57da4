"""A time gives the tree of that time, or an error that names the nearest exact times."""

import os
import re
import time

from etcd_calls import served
from harness import check, equal, errno_of, text_of
from limited_rights import restricted


def now():
    return "@%.6f" % time.time()


def beat(path, times=150):
    """Write a file so often that most of its versions are not kept."""
    for n in range(times):
        path.write_text(str(n))


def test_a_time_is_exact_beside_a_busy_file_and_fails_for_that_file(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        app, pulse = mount / "app", mount / "pulse"
        beat(pulse)
        app.mkdir()
        for i in range(100):
            (app / f"f{i}").write_text("good")
        beat(pulse)
        then = now()
        beat(pulse)

        equal(cluster.ctl("get", "app/f99", "--at", then).stdout, b"good", "a file that only the present has")
        equal(cluster.ctl("diff", "app", "--from", then).stdout, b"", "the differences of an unchanged directory")
        check(cluster.ctl("revert", "app", "--to", then, "--json").stdout.count(b'"steps"') == 1, "a revert without steps")
        equal(cluster.ctl("show", "ap", "--at", then).stdout.count(b"good"), 100, "the values of a prefix")
        past = mount / ".raft/history" / then
        equal(len(os.listdir(past / "app")), 100, "the files in .raft/history")
        equal((past / "app/f99").read_text(), "good", "a file in .raft/history")
        equal(errno_of(lambda: (past / "pulse").read_text()), "ENODATA", "the busy file in .raft/history")
        for options, path in ((f"at={then},subdir=app", "f99"), (f"at={then}", "app/f99")):
            equal((cluster.mount(path.replace("/", "-"), options) / path).read_text(), "good", f"a file with -o {options}")

        for i in range(100):
            (app / f"f{i}").write_text("bad")
        cluster.ctl("snapshot", "create", "later")
        done = cluster.ctl("get", "pulse", "--at", then, code=1)
        nearest = re.search(r"nearest available times are (\S+) and (\S+)", done.stderr.decode())
        check(nearest, f"the busy file: {done}")
        for text in nearest.groups():
            cluster.ctl("get", "pulse", "--at", text)
        cluster.ctl("revert", "app", "--to", then)
        equal({(app / f"f{i}").read_text() for i in range(100)}, {"good"}, "the files after a revert")


def test_a_path_leads_through_a_directory_whose_mode_was_not_kept(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        app = mount / "app"
        app.mkdir()
        (app / "f").write_text("good")
        for _ in range(40):
            app.chmod(0o755)
            app.chmod(0o711)
        then = now()
        app.chmod(0o750)

        past = mount / ".raft/history" / then / "app"
        equal((past / "f").read_text(), "good", "the unchanged file")
        equal((past.stat().st_mode & 0o777, past.stat().st_mtime), (0o110, 0), "the placeholders")


def test_a_team_sees_its_past_and_hidden_files_do_not_look_absent(env):
    with restricted(env) as cluster:
        mount = cluster.mount()
        cluster.certificate("client", "web")
        web = ["--cert", cluster.tls / "client-web.pem", "--key", cluster.tls / "client-web.key"]
        for key in "team/conf", "team/sub/moved", "team/closed/key", "team/cache/entry":
            cluster.ctl("set", key, "old")
        cluster.ctl("history", "off", "team/cache", "--yes")
        cluster.ctl("snapshot", "create", "then")
        cluster.ctl("history", "inherit", "team/cache")
        os.rename(mount / "team/sub/moved", mount / "team/closed/moved")
        cluster.ctl("access", "grant", "web", "write", "team")
        for key in "team/conf", "team/sub/moved", "team/cache/entry":
            cluster.ctl("set", key, "new")
        cluster.ctl("access", "revoke", "web", "team/closed")

        equal(cluster.ctl(*web, "get", "team/conf", "--at", "then").stdout, b"old", "a file from before the grant")
        said = text_of(cluster.ctl(*web, "diff", "team", "--from", "then", code=1))
        check(all(text in said for text in ("-old", "team/closed", "team/cache: the history")), said)
        check("not readable by you" in said or "you do not have read access to the history" in said, said)
        for command in ("export", env.dir / "copy", "team/sub", "--at", "then"), ("revert", "team/sub", "--to", "then"):
            check(cluster.ctl(*web, *command, code=None).returncode != 0, f"{command[0]} hides a closed file")
        equal((mount / "team/sub/moved").read_text(), "new", "the file after the refused revert")


def test_revert_leaves_the_keys_of_a_directory_whose_history_is_off(env):
    with served(env) as (cluster, etcd):
        cluster.ctl("history", "on")
        cluster.ctl("set", "app/cache/file", "x")
        cluster.ctl("history", "off", "app/cache", "--yes")
        etcd.put(b"app/cache//no-path", b"stays")
        cluster.ctl("snapshot", "create", "then")
        cluster.ctl("set", "app/new", "x")
        cluster.ctl("revert", "app", "--to", "then", "--skip-missing")
        check(b"stays" in cluster.ctl("show", "app/").stdout, "revert has removed a key that the history lacks")
