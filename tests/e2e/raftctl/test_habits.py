"""What a user has learnt from one command of raftctl also works with the others."""

import json

from harness import check, equal, program, run, text_of
from managed import ManagedCluster
from questions import asks, on_terminal


def test_diff_without_from_shows_the_last_change(env):
    with env.cluster(1) as cluster:
        for key, value in ("k", "one"), ("k", "two"), ("k", "three"), ("other", "x"):
            cluster.ctl("set", key, value + "\n")
        done = cluster.ctl("diff", "k")
        check(done.stdout.endswith(b"-two\n+three\n"), text_of(done))
        equal(cluster.ctl("diff", "k", *done.stderr.decode().split()[-4:]).stdout, done.stdout, "the diff of the named points")
        cluster.ctl("delete", "k")
        check(cluster.ctl("diff", "k").stdout.endswith(b"-three\n"), "the removal is missing")
        cluster.ctl("diff", "typo", code=1)


def test_a_user_without_a_certificate_learns_how_to_get_one(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        host = cluster.host("a").init()
        script = f"""mount -t tmpfs -o mode=755 tmpfs /var/lib && mkdir /var/lib/raftfs && mount --bind "$0" /var/lib/raftfs &&
                    cp {program("raftctl")} /var/lib && cd / &&
                    HOME=/var/lib exec setpriv --reuid 65534 /var/lib/raftctl "$@" """
        for command in "ls", "doctor", "token":
            for more in [], ["--data-dir", "/var/lib/raftfs"]:
                said = text_of(run(["unshare", "--mount", "sh", "-c", script, host.data, command, *more], env.dir, cwd=env.dir))
                check("\\n" not in said, f"an escaped newline: {said}")
                check("cert create NAME --owner" in said and "raftctl init" not in said, f"{command} {more}: {said}")


def test_backup_asks_before_it_overwrites_another_kind_of_file(env):
    with env.cluster(1) as cluster:
        file = env.dir / "file"
        file.write_text("precious")
        asks(cluster, f"backup {file}", "will replace it")
        equal(file.read_text(), "precious", "the file")
        equal(on_terminal(cluster, b"n", f"backup {file} -y")[0], 0, "the exit code with -y")
        equal(cluster.ctl("backup", file).stderr, b"", "the notice of a script that replaces its last backup")


def test_destroy_says_that_it_has_found_nothing(env):
    with env.cluster(1) as cluster:
        asks(cluster, "destroy typo --force", "Found nothing")
        said = cluster.ctl("destroy", "typo", "--yes", "--force").stdout
        check(b"found nothing named typo" in said.splitlines()[-1], "there is no warning")
        equal(json.loads(cluster.ctl("destroy", "typo", "--json", "--yes", "--force").stdout)["found"], False, "the field found")
