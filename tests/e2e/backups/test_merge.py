"""raftctl merge carries the changes of one side of a split cluster over to the other side."""

import json

from harness import check, equal, limit, run, text_of

COMMON = """for f in ours theirs both alike we-remove they-remove kept chmod old-name; do echo 0 >$f; done
for d in moved they-move removed shared kind; do mkdir -p $d/sub; echo 0 >$d/sub/f; done
mkdir -m 700 private; echo 0 >private/f"""
LEFT_OUT = r"""echo 1 >ours; echo 1 >alike; rm -r we-remove removed; chmod 4711 chmod; mv old-name new-name; mv moved arrived
echo 1 >shared/ours; ln shared/ours hard; ln -s ours soft; chown 7:8 ours; echo 1 >"$(printf 'odd\377\nname')"; echo 1 >private/f"""
RECOVERED = """echo 2 >theirs; echo 1 >alike; echo 2 >both; echo 2 >kept; rm they-remove; mv they-move there; echo 2 >shared/theirs
rm -r kind; echo 2 >kind"""
DESCRIBE = r"find * -printf '%p %M %U:%G %l' -type f -printf ' %n ' -exec cat {} ';' -o -printf '\n' | LC_ALL=C sort"


def shell(env, place, script):
    done = run(["sh", "-ec", f"cd {place}; {script}"], env.dir)
    equal(done.returncode, 0, text_of(done))
    return done.stdout


def continue_with_node_1(cluster, backup):
    """Back up the other nodes, and recover the stopped node 1. Returns the last common log entry."""
    cluster.ctl("backup", backup)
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
        shell(env, mount, RECOVERED + "; rm -r private")

        before = shell(env, mount, DESCRIBE)
        cluster.ctl("merge", backup, "--after", common, "--dry-run")
        check("ends earlier" in text_of(cluster.ctl("merge", backup, "--after", 10**6, code=2)), "a backup that is too old")
        equal(shell(env, mount, DESCRIBE), before, "the files after a dry run and a refusal")
        for _ in range(2):
            told = json.loads(cluster.ctl("merge", backup, "--after", common, "--json", code=1).stdout)
            equal([file["key"] for file in told["conflicts"]], ["both", "kind/sub/f"], "the conflicts")
            equal(shell(env, mount, DESCRIBE), shell(env, model, DESCRIBE), "the merged files")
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
        cluster.ctl("merge", env.dir / "left-out", "--after", continue_with_node_1(cluster, env.dir / "left-out"))
        equal(cluster.ctl("show").stdout, wanted, "the merged keys")
