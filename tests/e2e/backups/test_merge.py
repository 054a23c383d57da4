"""raftctl merge applies the changes from one side of a split cluster to the other side."""

import contextlib
import fcntl
import json
import os
import re
import shlex
import shutil

from harness import check, equal, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from sites import join_standbys, wait_applied
from terminals import Terminal, showing

COMMON = """for f in ours theirs both alike we-remove they-remove kept chmod old-name; do echo 0 >$f; done
for d in moved they-move removed shared kind; do mkdir -p $d/sub; echo 0 >$d/sub/f; done
mkdir -m 700 private; echo 0 >private/f"""
LEFT_OUT = r"""echo 1 >ours; echo 1 >alike; rm -r we-remove removed; chmod 4711 chmod; mv old-name new-name; mv moved arrived
echo 1 >shared/ours; ln shared/ours hard; ln -s ours soft; chown 7:8 ours; echo 1 >"$(printf 'odd\377\nname')"; echo 1 >private/f"""
RECOVERED = """echo 2 >theirs; echo 1 >alike; echo 2 >both; echo 2 >kept; rm they-remove; mv they-move there; echo 2 >shared/theirs
rm -r kind private; echo 2 >kind"""
DESCRIBE = r"find * -printf '%p %M %U:%G %l' -type f -printf ' %n ' -exec cat {} ';' -o -printf '\n' | LC_ALL=C sort"


def shell(env, place, script):
    done = run(["sh", "-ec", f"cd {place}; {script}"], env.dir)
    equal(done.returncode, 0, text_of(done))
    return done.stdout


def continue_with_node_1(cluster, backup):
    """Back up the other nodes, and recover the stopped node 1. Returns the last common log entry."""
    cluster.ctl("backup", backup, "--with-history")
    cluster.stop(2, 3)
    common = json.loads(cluster.ctl("recover", cluster.data(1), "--yes-i-may-lose-data", "--json").stdout)["last"]
    cluster.start(1)
    cluster.wait_leader(among=[1], seconds=30)
    return common


@limit(90)
def test_merge_keeps_the_changes_of_both_sides_and_names_conflicts(env):
    backup, model = env.dir / "left-out", env.dir / "model"
    model.mkdir()
    shell(env, model, "\n".join([COMMON, LEFT_OUT, RECOVERED]))
    with env.cluster() as cluster:
        mount = cluster.mount("a").path
        shell(env, mount, COMMON)
        cluster.wait_agreed()
        cluster.stop(1)
        shell(env, mount, LEFT_OUT + "; echo 1 >both; rm kept; echo 1 >kind/sub/f")
        common = continue_with_node_1(cluster, backup)
        mount = cluster.mount("b").path
        shell(env, mount, RECOVERED)

        before = shell(env, mount, DESCRIBE)
        cluster.ctl("merge", backup, "--after", common, "--dry-run")
        check("ends before that" in text_of(cluster.ctl("merge", backup, "--after", 10**6, code=2)), "a backup that is too old")
        equal(shell(env, mount, DESCRIBE), before, "the files after a dry run and a refusal")
        for _ in range(2):
            told = json.loads(cluster.ctl("merge", backup, "--after", common, "--json", "--yes", code=1).stdout)
            equal([file["key"] for file in told["conflicts"]], ["both", "kept", "kind/sub/f", "private/f"], "the conflicts")
            equal(shell(env, mount, DESCRIBE), shell(env, model, DESCRIBE), "the merged files")
        check({"key": "kept"} in told["keep"], f"a removal was dropped silently: {told}")
        equal((told["copy"], told["remove"]), ([], []), "the changes of a second merge")


@limit(90)
def test_merge_carries_deployments_reverts_and_keys_of_etcd_over(env):
    shell(env, env.dir, "mkdir -p v1/d v2/d k1/.raft-keys k2/.raft-keys; echo 1 | tee v1/d/f v1/old k1/.raft-keys/old%2F;"
                        "echo 2 | tee v2/d/f v2/new k2/.raft-keys/new%2F")
    with env.cluster() as cluster:
        cluster.ctl("deploy", env.dir / "v1", "app")
        cluster.ctl("import", env.dir / "k1")
        cluster.ctl("set", "dir/reverted", "1")
        cluster.ctl("snapshot", "create", "first")
        cluster.ctl("delete", "--recursive", "dir")
        cluster.wait_agreed()
        cluster.stop(1)
        cluster.ctl("deploy", env.dir / "v2", "app", "--force")
        cluster.ctl("import", env.dir / "k2")
        cluster.ctl("delete", ".raft/keys/old%2F")
        cluster.ctl("revert", "dir", "--to", "first")
        wanted = cluster.ctl("show").stdout
        check(b"new%2F" in wanted and b"reverted" in wanted, wanted)
        cluster.ctl("merge", env.dir / "left-out", "--after", continue_with_node_1(cluster, env.dir / "left-out"), "--yes")
        equal(cluster.ctl("show").stdout, wanted, "the merged keys")


class Split:
    """A recovered cluster, and a backup of the nodes that the recovery excluded."""

    def __init__(self, env, cluster):
        self.env, self.cluster, self.backup = env, cluster, env.dir / "left-out"
        self.common = continue_with_node_1(cluster, self.backup)
        self.undo = None
        self.mount = cluster.mount("b").path

    def shell(self, script):
        return shell(self.env, self.mount, script).decode()

    def files(self):
        return self.shell("grep -r '' . | cut -c3- | LC_ALL=C sort").split()

    def merge(self, code=0, after=None):
        done = self.cluster.ctl("merge", self.backup, "--after", after or self.common, "--json", "--yes", code=code, seconds=120)
        told, self.undo = json.loads(done.stdout), re.findall(r"raftctl undo (\d+)", text_of(done))
        return {name: [item["key"] for item in told[name]] for name in ("copy", "remove", "conflicts") if told[name]}


@contextlib.contextmanager
def split(env, common, left_out, recovered=":", history=True):
    with env.cluster() as cluster:
        if not history:
            cluster.ctl("history", "off", "--yes")
        mount = cluster.mount("a").path
        shell(env, mount, common)
        cluster.wait_agreed()
        cluster.stop(1)
        shell(env, mount, left_out)
        sides = Split(env, cluster)
        sides.shell(recovered)
        yield sides


RENAMES = ("mkdir d p q; for f in a b c c1 d/f x y; do echo $f >$f; done",
           "mv a a1; echo 1 >b; mv c c1; echo 1 >d/f; mv x t; mv y x; mv t y; mv p q",
           "echo 2 >a; mv b b2; mv c c2; mv d d2; mv q p")


def test_merge_names_a_rename_and_an_edit_as_a_conflict(env):
    with split(env, *RENAMES) as s:
        conflicts = ["a", "a1", "b", "b2", "c1", "c2", "d/f", "d2/f", "p", "q/p"]
        equal(s.merge(1)["conflicts"], conflicts, "the conflicts")
        equal(s.files(), ["a:2", "b2:b", "c1:c1", "c2:c", "d2/f:d/f", "x:y", "y:x"], "the files")
        equal(s.merge(1), {"conflicts": conflicts}, "a second merge")


def test_merge_without_history_brings_no_removed_file_back(env):
    with split(env, "for f in key edited secret; do echo 0 >$f; done", "chmod 600 key; sed -i s/0/1/ edited; mv secret old; echo 1 >new",
               "rm key edited", history=False) as s:
        s.cluster.ctl("destroy", "secret", "--yes", "--timeout", 1, code=None)
        equal(s.merge(1), {"conflicts": ["edited", "key", "new", "old"]}, "the merge")
        equal(s.files(), [], "the files")


@limit(90)
def test_merge_takes_a_deployed_directory_from_one_side(env):
    def deploy(key, x, y):
        shell(env, env.dir, f"mkdir -p tree/a tree/b; echo {x} >tree/a/x; echo {y} >tree/b/y")
        cluster.ctl("deploy", env.dir / "tree", key)

    with env.cluster() as cluster:
        cluster.ctl("history", "off", "--yes")
        for key in "both", "busy", "ours", "theirs":
            deploy(f"apps/{key}", 0, 0)
        deploy("apps/busy", 0, 3)
        cluster.wait_agreed()
        cluster.stop(1)
        deploy("apps/both", 1, 0)
        deploy("apps/busy", 1, 3)
        deploy("apps/ours", 1, 1)
        s = Split(env, cluster)
        deploy("apps/both", 0, 2)
        deploy("apps/busy", 0, 2)
        deploy("apps/theirs", 2, 2)
        equal(s.merge(1), {"copy": ["apps/ours/a/x", "apps/ours/b/y"],
                           "conflicts": [f"apps/{key}{path}" for key in ("both", "busy") for path in ("", "/a/x")]}, "the merge")


def test_merge_with_a_low_index_loses_nothing(env):
    with split(env, "for f in early same late; do echo 0 >$f; done", "echo 1 | tee early late new", "echo 2 >own") as s:
        equal(s.merge(1, after=1), {"copy": ["early", "new"], "conflicts": ["late"]}, "the merge")


def test_merge_is_undone_in_one_step_and_not_repeated(env):
    with split(env, "for f in edited gone moved; do echo 0 >$f; done",
               "echo 1 >edited; rm gone; mkdir d .raftfs-sync; mv moved d; echo 1 | tee new .raftfs-sync/report") as s:
        before = s.files()
        equal(s.merge(), {"copy": ["d", "d/moved", "edited", "new"], "remove": ["gone", "moved"]}, "the merge")
        s.cluster.ctl("undo", *s.undo, "--yes")
        equal(s.files(), before, "the files after undo")
        equal(s.merge()["copy"], ["d", "d/moved", "edited", "new"], "a merge after undo")
        s.shell("rm new; echo 3 >edited; mv d/moved .; rmdir d")
        equal(s.merge(), {}, "a merge after further changes")


@limit(180)
def test_merge_copies_large_special_and_many_files(env):
    common = "seq 300000 >big; ln big twin; ln -s a link; echo 0 >kind"
    left_out = """seq 400000 >big; ln big third; ln -sfn b link; mkfifo fifo; rm kind; mkdir kind; truncate -s 3M sparse; echo 1 >>sparse
    for i in $(seq 1100); do echo $i >kind/$i; done; python3 -c 'import os; os.setxattr("kind/1", "user.a", b"1")'"""
    describe = r"find * -printf '%p %M %n %l\n' | sort; cat big twin third sparse kind/* | cksum"
    wanted = shell(env, env.dir, f"mkdir model; cd model; {common}; {left_out}; {describe}").decode()
    with split(env, common, left_out) as s:
        said = text_of(s.cluster.ctl("merge", s.backup, "--after", s.common, "--dry-run"))
        equal(len(re.findall("larger than 1 MiB.*restart them", said)), 1, "the warnings about replaced files")
        s.merge()
        equal(s.shell(describe), wanted, "the files")
        equal(os.getxattr(s.mount / "kind/1", "user.a"), b"1", "an extended attribute")
        s.cluster.ctl("undo", *s.undo, "--force", "--skip-missing", code=None)  # the history does not keep the large file
        equal(s.shell("cat kind; readlink link"), "0\na\n", "the small files after undo")


def test_merge_spares_locked_files_and_does_not_mix_databases(env):
    with split(env, "echo 0 | tee a.db b.db locked", "echo 1 | tee a.db b.db-wal locked", "echo 2 | tee a.db-wal b.db") as s:
        before = s.files()
        with open(s.mount / "locked") as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            s.merge(1)
            equal(s.files(), before, "the files while one is locked")
        equal(s.merge(1), {"copy": ["locked"], "conflicts": ["a.db", "b.db-wal"]}, "the merge after the unlock")


def test_merge_keeps_what_is_written_during_its_question(env):
    with split(env, "echo 0 | tee edited gone", "echo 1 | tee edited new; rm gone") as s:
        argv = [program("raftctl"), "--cluster", s.cluster.toml, "merge", s.backup, "--after", s.common]
        with showing("[#$] ", Terminal(env.dir, command="sh")) as terminal:
            terminal.type(f"{shlex.join(map(str, argv))}; exit\n")
            terminal.expect(r"\[y/N\]", 20)
            s.shell("echo 3 | tee edited gone new")
            terminal.type("y\n")
            equal(terminal.end(20), 1, "the exit code")
        equal(s.files(), ["edited:3", "gone:3", "new:3"], "the files")


def test_merge_refuses_an_impossible_index_and_another_cluster(env):
    with split(env, "echo 0 | tee a b", "echo 1 >a; for i in $(seq 40); do echo $i >new; done") as s:
        check("too high" in text_of(s.cluster.ctl("merge", s.backup, "--after", s.common + 20, "--yes", code=1)), "the reason")
    shutil.rmtree(s.cluster.data(1).parent)
    with env.cluster() as other:
        other.ctl("set", "own/file", "1")
        command = ["merge", s.backup, "--after", s.common, "--yes"]
        check("another cluster" in text_of(other.ctl(*command, code=1)), "the reason")
        other.ctl("get", "new", code=1)
        other.ctl(*command, "--force")
        other.ctl("get", "new")


def test_merge_joins_two_recovered_sides(env):
    with env.cluster() as cluster:
        for key in "same", "edited", "gone", "both":
            cluster.ctl("set", key, "0")
        cluster.wait_agreed()
        cluster.stop(1, 2, 3)
        for node, commands in (2, ["set edited 1", "set both 1", "set new 1", "delete gone"]), (1, ["set both 2", "set own 2"]):
            common = json.loads(cluster.ctl("recover", cluster.data(node), "--yes-i-may-lose-data", "--json").stdout)["last"]
            cluster.start(node)
            cluster.wait_leader(among=[node], seconds=30)
            for command in commands:
                cluster.ctl(*command.split())
            if node == 2:
                cluster.ctl("backup", env.dir / "other")
                cluster.stop(2)
        said = cluster.ctl("merge", env.dir / "other", "--after", common, "--yes", code=1).stdout.decode()
        equal(" ".join(said.split()), "copy edited copy new remove gone conflict both", "the merge")


@limit(90)
def test_merge_carries_restrictions_over_and_only_lists_grants(env):
    def run_all(host, commands):
        for command in commands.split(";"):
            host.ctl(*command.split())

    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        run_all(a, f"""cert create app --out {env.dir}/app; cert create laptop --out {env.dir}/laptop; group add web app;
            access grant web write site --yes; set secret 0; set moved 0; set shut/public/f 0; set shut/f 0""")
        wait_applied(d, a)
        d.stop()
        common = json.loads(a.ctl("get", "shut/f", "--json"))["version"]
        shell(env, a.mount, "mkdir vault; mv moved vault; mv site www")
        run_all(a, """cert revoke laptop; group remove web app --yes; access revoke everyone vault --yes; set vault/key 1;
            history off vault --yes; access grant app read vault; access revoke everyone shut --yes;
            access grant everyone read shut/public --yes""")
        a.ctl("destroy", "secret", "--yes", "--timeout", 1, code=None)
        a.ctl("backup", env.dir / "old", "--with-history")
        a.stop()
        d.launch()
        wait_for(lambda: "already at the main site" in d.ctl("takeover", "--yes-i-may-lose-data", code=None), 40, "the takeover")
        run_all(d, f"cert create new --out {env.dir}/new; group add web new; cert renew {env.dir}/app")

        said = d.ctl("merge", env.dir / "old", "--after", common, "--yes")
        for line in "raftctl destroy secret", "skip +access grant app read /vault", "restrict +history off":
            check(re.search(line, said), f"{line!r} is not in {said}")
        equal(sorted(re.findall(r"(?m)^(app|laptop|new) ", d.ctl("cert", "list"))), ["app", "new"], "the certificates")
        equal(re.findall("app|new", d.ctl("group", "list", "web")), ["new"], "the members of the group")
        for key, code in ("vault/key", 1), ("vault/moved", 1), ("shut/f", 1), ("shut/public/f", 0):
            d.ctl("get", key)
            d.ctl("access", "check", "everyone", key, "read", code=code)
            d.ctl("access", "check", "app", key, "read", code=1)
        d.ctl("group", "add", "web", "app")
        check("nothing to change" in d.ctl("merge", env.dir / "old", "--after", common, "--yes"), "a second merge revoked a later grant")


@limit(90)
def test_merge_copies_no_secret_into_a_directory_that_stays_open(env):
    with split(env, "mkdir d; echo 0 >d/old", "chmod 700 d; echo 1 | tee d/old d/new other", "chgrp 5 d") as sides:
        equal(sides.merge(code=1), {"copy": ["other"], "conflicts": ["d", "d/new", "d/old"]}, "the first merge")
        sides.shell("chmod 700 d")
        sides.merge(code=1)
        equal(sides.files(), ["d/new:1", "d/old:1", "other:1"], "the files once the directory is closed")


@limit(90)
def test_merge_copies_no_secret_out_of_its_directory(env):
    with split(env, "mkdir -p d/sub; touch d/a d/b", "chmod 700 d; echo 1 | tee d/a d/b d/sub/new", "mv d/a d/sub .") as sides:
        equal(sides.merge(code=1)["conflicts"], ["a", "d/a", "d/sub/new"], "the conflicts")
        equal(sides.files(), ["d/b:1"], "the copied contents")


def test_merge_moves_no_file_out_of_a_directory_that_the_cluster_has_closed(env):
    with split(env, "mkdir d open; echo 0 | tee d/a d/b d/c", "mv d/a open; ln d/b open; mv d/c d/e", "chmod 700 d") as sides:
        equal(sides.merge(code=1), {"copy": ["d/e"], "remove": ["d/c"], "conflicts": ["d/a", "open/a", "open/b"]}, "the merge")


def test_merge_keeps_a_removal_that_follows_its_interruption(env):
    with split(env, "mkdir d", "echo 1 | tee d/a d/b d/c") as s:
        s.cluster.ctl("quota", "set", "d", "--inodes", 2)
        s.cluster.ctl("merge", s.backup, "--after", s.common, "--yes", code=1)
        copied = s.shell("find d -type f -print -delete").split()
        check(0 < len(copied) < 3, f"the quota did not interrupt the merge: {copied}")
        s.cluster.ctl("quota", "set", "d", "--inodes", 100)
        equal(s.merge(1)["conflicts"], sorted(copied), "the conflicts")
        equal(len(s.files()), 3 - len(copied), "the number of files")
