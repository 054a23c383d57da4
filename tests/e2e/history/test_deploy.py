"""`raftctl deploy` makes a directory equal to a source in one step, or changes nothing."""

import json
import os
import random
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from etcd_api import api_cluster, prefix
from harness import Proc, check, equal, limit, program, run, slow, text_of, wait_for
from limited_rights import restricted
from make_trees import make
from terminals import on_terminal
from trees import describe

MIB = 1 << 20


def shape(top):
    return {path: (f.mode, f.content) for path, f in describe(top).items()}


def tar_of(top):
    return subprocess.check_output(["tar", "-c", "-C", top, "."])


def deploy(cluster, *args, **more):
    return json.loads(cluster.ctl("deploy", "--json", *args, **more).stdout)


def refused(cluster, why, *args, code=1, **more):
    said = text_of(cluster.ctl("deploy", *args, code=code, **more))
    check(why in said, f"deploy {args} does not say {why!r}: {said}")


def inodes_of(mount):
    st = os.statvfs(mount.path)
    return st.f_files - st.f_ffree


def test_a_deployment_is_one_change_for_the_log_for_watches_and_for_undo(env):
    with api_cluster(env, n=1) as cluster:
        app = cluster.mount() / "srv/app"
        deploy(cluster, make(env.dir / "src", {"same": "1\n", "sub/changed": "1\n", "removed": "1\n"}), "srv/app")
        before, stats = shape(app), (app.stat().st_ino, (app / "same").stat())
        source = make(env.dir / "src", {"same": "1\n", "sub/changed": "2\n", "created": "2\n"})
        patch = cluster.ctl("deploy", source, "srv/app", "--dry-run", code=5).stdout
        equal(shape(app), before, "the tree after a dry run")
        watch = cluster.api(1).watch(**prefix(b"srv/"))
        with open(app / "sub/changed") as reader:
            said = text_of(cluster.ctl("deploy", source, "srv/app"))
            equal(reader.read(), "1\n", "what a reader of a replaced file gets")
        number = int(said.split()[-2])
        equal(said.strip(), f"1 changed, 1 created, 1 removed; undo with: raftctl undo {number} --touch", "the output")
        equal(shape(app), shape(source), "the deployed tree")
        equal((app.stat().st_ino, (app / "same").stat()), stats, "the directory and the equal file")
        equal([(e.get("type", "PUT"), int(e["kv"]["mod_revision"]), int(e["kv"].get("version", 0))) for e in watch.events(3)],
              [("PUT", number, 1), ("DELETE", number, 0), ("PUT", number, 2)], "the events")
        equal(cluster.ctl("diff", "--from", number - 1).stdout, patch, "the output of diff and of the dry run")
        equal([c["index"] for c in json.loads(cluster.ctl("log", "-n", "1", "--json").stdout)], [number] * 3, "the log")
        equal(deploy(cluster, source, "srv/app", "--dry-run")["differs"], False, "whether a second run differs")
        cluster.ctl("undo", number)
        equal(shape(app), before, "the tree after the undo")


def fill_at_random(top, chance, depth):
    for path in (top / name for name in ("a", "a.b", "é\n") if chance.random() < 0.8):
        kind = chance.choice("ddfflh" if depth else "fflh")
        if kind == "d":
            path.mkdir(chance.choice((0o755, 0o700)))
            fill_at_random(path, chance, depth - 1)
        elif kind == "l":
            path.symlink_to(chance.choice("xy"))
        elif kind == "h" and (top / "a").is_file():
            os.link(top / "a", path)
        else:
            path.write_text("x" * chance.choice((0, 0, 0, 5000, 5000, 2 * MIB)) + chance.choice(("", "1", "2")))
            path.chmod(chance.choice((0o644, 0o700)))


@limit(90)
def test_any_tree_can_follow_any_other(env):
    with env.cluster(1) as cluster:
        mount, chance = cluster.mount(), random.Random(1)
        for number in range(30):
            fill_at_random(source := make(env.dir / "src", {}), chance, 2)
            deploy(cluster, "-" if number % 2 else source, "app", "--yes", "--allow-empty", data=tar_of(source))
            equal(shape(mount / "app"), shape(source), f"tree {number}")
            cluster.ctl("deploy", source if number % 2 else "-", "app", "--dry-run", "--allow-empty", data=tar_of(source))
        equal(inodes_of(mount), len(shape(source)) + 1, "the inodes in use")
    cluster.ctl("check", cluster.data(1))


def test_a_change_meanwhile_fails_unless_it_is_excluded_or_vanishes(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        files = {"same": "1", "conf": "1", "run/old": "1"}
        tar = tar_of(make(env.dir / "new", {"same": "1", "conf": "2", "own.pid": "2", ".git/large": "x" * MIB}))
        for change, code in [("echo 2 > same", 1), ("touch run/new", 1), ("mv same other", 1), ("chmod 700 run", 1), ("touch run/x.pid", 1),
                             ("touch y.pid run/y.pid; touch beat; setfattr -n user.raft.ttl -v 900 beat", 0)]:
            deploy(cluster, make(env.dir / "old", files), "app", "--exclude", "*.pid")
            with subprocess.Popen([program("raftctl"), "--cluster", cluster.toml, "deploy", "-", "app", "--exclude", "*.pid"],
                                  stdin=subprocess.PIPE, stderr=subprocess.PIPE) as running:
                running.stdin.write(tar)  # more than a pipe holds, so the command has listed the directory afterwards
                equal(run(["sh", "-ec", change], env.dir, cwd=mount / "app").returncode, 0, change)
                said = running.communicate(timeout=slow(20))[1]
            equal((running.returncode, (mount / "app/conf").read_text()), (code, "1" if code else "2"), f"after {change}: {said}")
            wait_for(lambda: inodes_of(mount) == len(shape(mount / "app")) + 1, 20, "the end of the staged files")
        equal(sorted(shape(mount / "app")), ["", "beat", "conf", "run", "run/x.pid", "run/y.pid", "same", "y.pid"], "the names")
        refused(cluster, "time to live", make(env.dir / "new", {"beat": ""}), "app")
        refused(cluster, "is excluded", make(env.dir / "new", {"run": ""}), "app", "--exclude", "*.pid")


def test_mistakes_change_nothing(env):
    with env.cluster(1) as cluster:
        source, empty = make(env.dir / "src", {"a": "1", "cache/b": "1"}), make(env.dir / "empty", {})
        other = make(env.dir / "other", {"c": "1"})
        deploy(cluster, source, "app")
        code, said = on_terminal(cluster, [program("raftctl"), "--cluster", cluster.toml, "deploy", other, "app"], b"n")
        check(code == 1 and "removes all 2 files" in said, said)
        refused(cluster, "argument 2 is empty", empty, "", code=2)
        refused(cluster, "needs a directory", empty, "app/a")
        refused(cluster, "No such file", env.dir / "missing", "app")
        refused(cluster, "would not protect app/cache", make(env.dir / "nested", {"app/cache": ""}), "app",
                "--exclude", "app/cache", code=2)
        for tar in b"", bytes(10240), tar_of(source)[:1024]:
            cluster.ctl("deploy", "-", "app", data=tar, code=1)
        with open(empty / "huge", "w") as huge:
            huge.truncate(513 * MIB)
        refused(cluster, "raftctl import", empty, "app")
        refused(cluster, "raftctl import", make(empty, {"d/" * 70 + "f": ""}), "app")
        cluster.ctl("deploy", source, "app", "--dry-run")


def test_rights_quotas_and_owners_are_respected(env):
    with restricted(env) as cluster:
        web, mount = cluster.certificate("client", "web"), cluster.mount()
        source = make(env.dir / "src", {"state": "x" * 900})
        cluster.ctl("quota", "set", "apps/web", "--bytes", "1000")
        deploy(cluster, source, "apps/web", *web)
        deploy(cluster, make(source, {"state": "y" * 900}), "apps/web", *web)
        deploy(cluster, source, "apps/web", "--owner", "12:34")
        equal(describe(mount / "apps/web")["state"][1:3], (12, 34), "the owner")
        refused(cluster, "quota", make(source, {"state": "z" * 900, "more": "z" * 101}), "apps/web", *web)
        equal((mount / "apps/web/state").read_text(), "y" * 900, "the file after the refusal")
        refused(cluster, "does not have write access", source, "web/sub", *web, "--yes", code=4)
        refused(cluster, "has access rules", source, "web")
        deploy(cluster, source, "web", "--exclude", "/private", "--yes")
        equal(sorted(os.listdir(mount / "web")), ["more", "private", "state"], "the names")


@limit(120)
def test_a_plan_may_be_larger_than_an_entry(env):
    with env.cluster(1) as cluster:
        for text in "12":
            source = make(env.dir / "src", {f"{n // 100}/{n:0250}": text for n in range(4500)})
            result = deploy(cluster, source, "app", "--timeout", "60", seconds=60)
        equal(result["changed"], 4500, "the changed files")
        old = cluster.ctl("export", "-", "app", "--at", result["index"] - 1, seconds=60).stdout
        equal(deploy(cluster, "-", "app", "--timeout", "60", data=old, seconds=60)["changed"], 4500, "the files that went back")
        equal(cluster.ctl("get", f"app/44/{4499:0250}").stdout.strip(), b"1", "the last file")
    cluster.ctl("check", cluster.data(1))


@limit(120)
def test_a_reader_sees_no_old_file_after_a_new_one_while_leaders_are_killed(env):
    cluster, stop, seen = env.cluster(), threading.Event(), [0]
    mount, names = cluster.mount(options="timeout=60"), [f"{n % 4}/{n}" for n in range(40)]

    def read():
        while not stop.wait(0.001):
            number = int((mount / "app" / random.choice(names)).read_text())
            check(number >= seen[0], f"a file of deployment {number} after one of {seen[0]}")
            seen[0] = number

    def start(number):
        source = make(env.dir / "src", dict.fromkeys(names, f"{number:50000}"))
        return Proc("deploy", [program("raftctl"), "--cluster", cluster.toml, "deploy", source, "app", "--timeout", "60"], env.dir / "log")

    equal(start(0).wait(60), 0, "exit code of deploy")
    with ThreadPoolExecutor(1) as pool:
        reader = pool.submit(read)
        try:
            for number in range(1, 7):
                leader, used = cluster.wait_leader(seconds=20), inodes_of(mount)
                running = start(number)
                wait_for(lambda: inodes_of(mount) != used or not running.running(), 30, "the first staged files", 0.001)
                cluster.kill(leader)
                equal(running.wait(60), 0, f"exit code of deploy: {running.said()}")
                cluster.start(leader)
                wait_for(lambda: seen[0] == number or reader.done(), 30, "the reader to see the deployment")
        finally:
            stop.set()
        reader.result()
    cluster.wait_agreed(30)


def test_an_import_sends_many_files_in_one_entry(env):
    with env.cluster(1) as cluster:
        source, mount = make(env.dir / "src", {f"{n % 5}/{n}": str(n) for n in range(300)}), cluster.mount()
        before = cluster.last()
        cluster.ctl("import", source, "app")
        check(cluster.last() - before < 50, f"the import has taken {cluster.last() - before} entries")
        os.link(mount / "app/0/0", mount / "kept")  # its step fails, so the rest of the batch is sent file by file
        (source / "0/0").write_text("new")
        cluster.ctl("import", source, "app", "--yes")
        cluster.ctl("export", env.dir / "copy", "app")
        equal(describe(env.dir / "copy"), describe(source), "the exported tree")
        equal((mount / "kept").read_text(), "0", "the other name of a replaced file")


def test_a_pattern_with_a_slip_excludes_what_was_meant(env):
    with env.cluster(n=1) as cluster:
        def preview(pattern):
            argv = ["env", f"HOME={env.dir}", program("raftctl"), "--cluster", cluster.toml, "deploy", "conf", "app", "--dry-run"]
            done = run([*argv, "--names-only", "--exclude", pattern], env.dir, cwd=env.dir)
            check(b"app/public" in done.stdout, f"{pattern!r}: {text_of(done)}")
            return done

        def check_excludes(pattern):
            done = preview(pattern)
            check(b"secret" not in done.stdout and f"--exclude {pattern} is ".encode() in done.stderr, text_of(done))

        make(env.dir / "conf", {"public": "1", "secret": "2"})
        for pattern in "~/conf/secret", "secret ", " ~/conf/secret ", "./conf/secret":
            check_excludes(pattern)
        for pattern in "secret/", "*/secret", "*/", "*/*", "./other":
            check(f"{pattern} matches nothing" in text_of(preview(pattern)), f"{pattern} has got another meaning")


def deploy_measured(cluster, tmp, *args, wrapper=()):
    """Returns the peak memory of raftctl in MiB."""
    script = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True); "
              "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")
    done = run(["env", f"TMPDIR={tmp}", "ASAN_OPTIONS=quarantine_size_mb=1", sys.executable, "-c", script,
                *wrapper, program("raftctl"), "--cluster", cluster.toml, "deploy", "--yes", *args], cluster.directory, 90)
    equal("keeping file contents in memory" in text_of(done), not tmp.exists(), "whether deploy warns")
    equal(done.returncode, 0, f"exit code of deploy: {text_of(done)}")
    return int(done.stdout.split()[-1]) >> 10


@limit(180)
def test_large_contents_need_no_memory_and_no_temporary_directory(env):
    source, tmp = env.dir / "src", env.dir / "tmp"
    tmp.mkdir()
    make(source, {"first": "x"})
    with env.cluster(1) as cluster:
        mount = cluster.mount()

        def fill(large_mib):
            (source / "large").write_bytes(random.randbytes(large_mib * MIB + 3))
            for i in range(large_mib * 4):
                (source / f"small-{i}").write_bytes(random.randbytes(100001))
        fill(12)
        few = deploy_measured(cluster, tmp, source, "app")
        fill(50)
        (source / "small-0").write_bytes((mount / "app/small-0").read_bytes())
        os.symlink("large", source / "z-link")
        kept = (mount / "app/small-0").stat().st_ino
        without_tmpfile = ["strace", "-o", os.devnull, "-E", "LSAN_OPTIONS=detect_leaks=0",
                           "-P", tmp, "-e", "fault=openat:error=EOPNOTSUPP"]
        many = deploy_measured(cluster, tmp, source, "app", wrapper=without_tmpfile)
        check(many < few + 25, f"raftctl needs {few} MiB for 17 MiB, and {many} MiB for 70 MiB")
        equal(shape(mount / "app"), shape(source), "the deployed tree")
        equal((mount / "app/small-0").stat().st_ino, kept, "the inode of the unchanged file")
        equal(list(tmp.iterdir()), [], "the temporary directory")

        fill(12)
        deploy_measured(cluster, env.dir / "missing", source, "app")
        equal(shape(mount / "app"), shape(source), "the tree after a deployment without a temporary directory")
