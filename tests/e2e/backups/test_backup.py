"""Backups: making one while clients write, restoring it into a new cluster, and refusing a damaged one."""

import json
import os
import pty
import re
import shutil
import subprocess
import tempfile
import threading
import urllib.request
from pathlib import Path

from backup_tools import unfinished_files
from harness import Cluster, Proc, check, cluster_toml, equal, free_ports, limit, program, run, sanitizer_env, text_of, wait_for
from make_trees import fill
from trees import tree


def backup(cluster, path, *options, code=0):
    done = cluster.ctl("backup", path, "--json", *options, code=code, seconds=60)
    return json.loads(done.stdout) if code == 0 else text_of(done)


def new_cluster(env, name="e2e", n=3):
    return Cluster(env.dir / "new", n, name=name, start=False)


def restore(cluster, path, id=1, code=0):
    done = cluster.ctl("restore", path, "--id", id, "--json", code=code, seconds=60)
    return json.loads(done.stdout) if code == 0 else text_of(done)


@limit(120)
def test_a_backup_made_under_load_is_restored_with_the_same_digest(env):
    kept = env.dir / "backup"
    with env.cluster() as old:
        mount = old.mount()
        fill(mount.path)
        stop, written = threading.Event(), []

        def load():
            i = 0
            while not stop.is_set():
                i += 1
                (mount / f"load{i % 20}").write_bytes(b"%d" % i * (i % 3000))
                written.append(i)

        writers = [threading.Thread(target=load) for _ in range(3)]
        for w in writers:
            w.start()
        wait_for(lambda: len(written) > 200, 20, "load")
        before, last = len(written), old.last()
        said = backup(old, kept)
        check(said["index"] >= last, f"the backup is of {said['index']}, and {last} was committed before it began")
        wait_for(lambda: len(written) > before + 20, 20, "the writers to continue during the backup")
        stop.set()
        for w in writers:
            w.join()
        (mount / "after").write_text("not in the backup")
        sessions = old.status()[1].get("sessions")

    with new_cluster(env, name="restored") as new:
        made = restore(new, kept)
        equal((made["index"], made["digest"]), (said["index"], said["digest"]), "index and digest in the output of restore")
        restored_at = json.loads(new.ctl("check", new.data(1), "--json").stdout)["applied"]
        new.start(1)
        first = wait_for(lambda: new.status().get(1), 10, "the restored node to answer")
        new.wait_leader([1])
        for id in (2, 3):
            new.nodes[id] = Proc(f"raftd {id}", [program("raftd"), "--cluster", new.toml, "--id", id, "--rebuild"], new.log(id))
        wait_for(lambda: new.ctl("member", "list").stdout.decode().count("voter") == 3, 30, "the others to have joined as voters")
        new.wait_ready()
        agreed = new.wait_agreed()
        check(all(n["applied"] > said["index"] for n in agreed.values()), "nothing follows the backup's index in the new cluster")
        log = new.log(1).read_text()
        check(f"state applied up to entry {restored_at} " in log, f"the node did not start with the restored state: {log[:600]}")
        mount = new.mount()
        check(not (mount / "after").exists(), "something written after the backup is in it")
        equal((mount / "dir" / "file").read_bytes(), b"small", "a file of the backup")
        equal(os.stat(mount / "hard").st_ino, os.stat(mount / "dir" / "file").st_ino, "a hard link")
        (mount / "new").write_text("goes on")
        equal(new.ctl("get", "new").stdout, b"goes on", "a change in the restored cluster")
        check(first["term"] > 0, "no term")


class Writers:
    """Threads that write small files until the block ends."""

    def __init__(self, path, n=4):
        self.path, self.stop, self.written = path, threading.Event(), 0
        self.threads = [threading.Thread(target=self.write, args=(i,)) for i in range(n)]

    def write(self, i):
        while not self.stop.is_set():
            (self.path / f"load{i}").write_bytes(b"%d" % self.written * 200)
            self.written += 1

    def __enter__(self):
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for t in self.threads:
            t.join()


@limit(120)
def test_a_backup_starts_again_with_another_node_when_its_node_dies(env):
    folder = env.dir / "kept"
    folder.mkdir()
    with env.cluster() as cluster:
        mount = cluster.mount()
        for i in range(4):
            cluster.ctl("set", "--file", "/dev/stdin", f"random{i}", data=os.urandom(12 << 20))
        leader = cluster.wait_leader()
        with Writers(mount.path):
            made = Proc("backup", [program("raftctl"), "--cluster", cluster.toml, "backup", folder / "backup", "--with-history"],
                        env.dir / "backup.log")
            wait_for(lambda: sum(unfinished_files(made, folder)) > 4 << 20, 20, "a part of the backup")
            cluster.pause(leader) # the backup must not finish before the node is killed
            check(not (folder / "backup").exists(), "the backup was done before the leader could be stopped")
        others = [id for id in cluster.ids if id != leader]
        cluster.wait_leader(others)
        def agreed():
            digests = {n["digest"] for n in cluster.status().values()}
            return len(digests) == 1 and digests.pop()
        digest = wait_for(agreed, 10, "the others to agree") # the writers have ended
        cluster.kill(leader)
        equal(made.wait(60, "the backup"), 0, f"exit code of backup: {made.said()}")
        check("Restarting the backup" in made.said(), f"it does not say that it begins again: {made.said()}")
        equal([p.name for p in folder.iterdir()], ["backup"], "files in the folder")
        facts = json.loads(cluster.ctl("check", folder / "backup", "--json").stdout)
        equal(facts["digest"], digest, "the digest of the backup and of the nodes")
        check(f"digest {digest}" in made.said(), f"what backup said: {made.said()}")

        cluster.start()
        cluster.wait_ready()
        leader = cluster.wait_leader()
        with Writers(mount.path) as writers: # a backup is slower while clients write
            before = writers.written
            said = backup(cluster, folder / "paced")
            check(said["ms"] > said["bytes"] * 1000 / (24 << 20) / 2, f"{said['bytes']} bytes in {said['ms']} ms, while clients wrote")
            check(writers.written > before, "no write succeeded during the backup")
            piped = env.dir / "piped" # a backup to standard output cannot start again, so it must fail
            made = Proc("backup -", ["sh", "-c", '"$0" --cluster "$1" backup - >"$2"', program("raftctl"), cluster.toml, piped], env.dir / "pipe.log")
            wait_for(lambda: piped.exists() and piped.stat().st_size > 4 << 20, 20, "a part of the backup")
            cluster.kill(leader)
            equal(made.wait(20, "the backup"), 1, f"exit code of backup -: {made.said()}")
            check("no backup was made" in made.said(), f"what backup - said: {made.said()}")


@limit(60)
def test_the_restored_state_equals_the_saved_one(env):
    kept, again = env.dir / "backup", env.dir / "again"
    with env.cluster(n=1) as old:
        mount = old.mount()
        fill(mount.path)
        saved_tree = tree(mount.path)
        said = backup(old, kept, "--with-history")
        status = old.status()[1]
        equal(said["digest"], status["digest"], "the backup's digest and the node's")
        equal(said["index"], status["applied"], "the backup's index and the node's")
    with new_cluster(env, n=1) as new:
        restore(new, kept)
        facts = json.loads(new.ctl("check", new.data(1), "--json").stdout)
        check(facts["applied"] > said["index"] + 2**40, f"the restored directory does not skip the old cluster's indexes: {facts}")
        equal(facts["log_first"], facts["applied"] + 1, "the first log entry of the restored directory")
        new.start()
        new.wait_ready()
        mount = new.mount()
        equal(tree(mount.path), saved_tree, "the tree of the restored cluster")
        (mount / "dir" / "file").write_bytes(b"changed")
        equal((mount / "hard").read_bytes(), b"changed", "a hard link follows a change")
        check(backup(new, again)["index"] > said["index"], "the new cluster's index did not increase")


def test_sessions_of_the_old_cluster_end_at_once(env):
    kept = env.dir / "backup"
    with env.cluster(n=1) as old:
        mount = old.mount()
        (mount / "x").write_text("1") # the first request also opens a session
        backup(old, kept)
    with new_cluster(env, n=1) as new:
        restore(new, kept)
        port = free_ports(1)[0]
        new.toml.write_text(new.toml.read_text() + f"metrics_port = {port}\n")
        new.start()
        new.wait_ready()
        def sessions():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/api/status", timeout=5) as answer:
                return json.load(answer)["sessions"]
        wait_for(lambda: sessions() == 0, 3, "the sessions of the old cluster to be gone, long before they time out")


def test_a_backup_goes_to_standard_output_and_leaves_no_half_file(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "a", "b")
        done = cluster.ctl("backup", "-")
        check(done.stdout.startswith(b"RFSC"), f"standard output begins with {done.stdout[:20]!r}")
        path = env.dir / "backup"
        said = backup(cluster, path)
        equal(path.stat().st_size, said["bytes"], "the file's size")
        equal(path.stat().st_mode & 0o777, 0o600, "the file's mode")
        equal(cluster.ctl("backup", env.dir / "none" / "x", code=1).returncode, 1, "exit code where it cannot be written")
        check("Is a directory" in text_of(cluster.ctl("backup", f"{env.dir}/.", code=1)), "a directory is not named as the cause")
        equal(sorted(p.name for p in env.dir.glob("backup*")), ["backup"], "other files beside the backup")
        equal(cluster.ctl("backup", code=2).returncode, 2, "exit code without a file")


@limit(60)
def test_on_a_terminal_backup_shows_its_progress(env):
    with env.cluster(n=1) as cluster:
        for i in range(8):
            cluster.ctl("set", "--file", program("raftctl"), f"program{i}")
        ours, theirs = pty.openpty()
        done = subprocess.run([program("raftctl"), "--cluster", cluster.toml, "backup", env.dir / "backup"], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=theirs, timeout=60, env=sanitizer_env(env.dir))
        os.close(theirs)
        shown = os.read(ours, 65536).decode()
        os.close(ours)
        equal(done.returncode, 0, f"exit code; on the terminal: {shown}")
        check(re.search(r"backup \[[#.]{24}\] +\d+ %  [0-9.]+ [KMG]?i?B  [0-9.]+ [KMG]?i?B/s", shown), f"what the terminal shows: {shown!r}")
        check(shown.endswith("\r\x1b[K"), f"the progress line is not erased at the end: {shown!r}")
        check(b"state of index" in done.stdout, f"standard output: {done.stdout!r}")


def test_without_a_quorum_there_is_no_backup(env):
    with env.cluster() as cluster:
        cluster.ctl("set", "a", "b")
        cluster.kill(1, 2)
        done = cluster.ctl("--timeout", "2", "backup", env.dir / "backup", code=3)
        check(not (env.dir / "backup").exists(), f"a backup was made: {text_of(done)}")
        check("no backup was made: no answer from a majority" in text_of(done), text_of(done))
        cluster.start()
        cluster.wait_ready()


@limit(60)
def test_damaged_and_truncated_backups_are_refused_and_leave_no_files(env):
    kept = env.dir / "backup"
    with env.cluster(n=1) as old:
        old.ctl("set", "--file", program("raftctl"), "program")
        backup(old, kept)
    good = kept.read_bytes()
    new = new_cluster(env, n=1)
    for name, bad, words in (("flipped", good[:len(good) // 2] + bytes([good[len(good) // 2] ^ 1]) + good[len(good) // 2 + 1:], ("",)),
                             ("cut", good[:-10], ("the end of the backup is missing",)), ("short", good[:300], ("",)),
                             ("without its end", good[:good.rfind(b"RFSC")], ("the end of the backup is missing",)),
                             ("with more", good + b"x", ("extra bytes after its end",)), ("text", b"hello world" * 100, ("not a backup",)),
                             ("empty", b"", ("the end of the backup is missing",))):
        kept.write_bytes(bad)
        said = restore(new, kept, code=1)
        for word in ("nothing was restored", str(kept), *words):
            check(word in said, f"a backup {name} is refused with: {said}")
        check(not new.data(1).exists(), f"a directory was made of a backup {name}")
        equal(list(new.data(1).parent.glob("*")) if new.data(1).parent.exists() else [], [], f"files left after a backup {name}")


def test_restore_refuses_a_directory_in_use_and_wrong_arguments(env):
    kept = env.dir / "backup"
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "a", "b")
        backup(cluster, kept)
        said = restore(cluster, kept, code=1)
        check("is not empty" in said, f"restoring over a cluster that runs: {said}")
        equal(cluster.ctl("get", "a").stdout, b"b", "the cluster that runs")
    new = new_cluster(env)
    check("--id" in text_of(new.ctl("restore", kept, code=2)), "restore without --id into a file of three nodes")
    for id in ("9", "x", "-1"):
        check(id in text_of(new.ctl("restore", kept, "--id", id, code=2)), f"--id {id}")
    done = new.ctl("restore", kept, "--id", "2", "--data-dir", env.dir / "deep" / "down", "--json")
    equal(json.loads(done.stdout)["data_dir"], str(env.dir / "deep" / "down"), "where it was restored")
    equal(sorted(os.listdir(env.dir / "deep" / "down")), ["store", "wal"], "the created directories")
    check("none.toml" in text_of(run([program("raftctl"), "restore", kept, "--cluster", env.dir / "none.toml"], env.dir)), "a missing cluster file")


def contents(path):
    """Every file below `path` with its bytes and times."""
    return {str(p.relative_to(path)): (p.stat().st_mtime_ns, p.stat().st_size, p.read_bytes()) for p in sorted(path.rglob("*")) if p.is_file()}


@limit(60)
def test_check_finds_damage_and_changes_nothing(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "--file", program("raftd"), "program")
        cluster.ctl("set", "marked", "damage this value")
        for i in range(50):
            cluster.ctl("set", f"dir/key{i}", "x" * i) if i % 10 == 0 else None
        kept = env.dir / "backup"
        said = backup(cluster, kept)
        done = cluster.ctl("check", cluster.data(1), code=4)
        check("is in use by a node" in text_of(done), f"check of a node that runs: {text_of(done)}")
        facts = json.loads(cluster.ctl("check", kept, "--json").stdout)
        equal((facts["kind"], facts["index"], facts["digest"]), ("backup", said["index"], said["digest"]), "check of a backup")
        cluster.kill(1) # the data must also be valid after a crash
        before = contents(cluster.data(1))
        facts = json.loads(cluster.ctl("check", cluster.data(1), "--json").stdout)
        equal((facts["kind"], facts["id"], facts["cluster"]), ("data directory", 1, "e2e"), "check of a data directory")
        check("log: good" in text_of(cluster.ctl("check", cluster.data(1))), "check without --json")
        equal(contents(cluster.data(1)), before, "the data directory after check")
        equal([p for p in Path("/tmp").glob("raftctl-check-*") if p.owner() == "root" and not list(p.rglob("*"))], [], "files left in /tmp")

        [segment] = [p for p in cluster.data(1).glob("wal/log-*") if b"damage this value" in p.read_bytes()]
        good = segment.read_bytes()
        segment.write_bytes(good.replace(b"damage this value", b"Damage this value"))
        done = cluster.ctl("check", cluster.data(1), code=1)
        check(segment.name in text_of(done), f"a flipped bit in the log: {text_of(done)}")
        segment.write_bytes(good)

        tables = sorted(cluster.data(1).glob("store/*.sst"), key=lambda p: -p.stat().st_size)
        if tables:
            good = tables[0].read_bytes()
            tables[0].write_bytes(good[:200] + bytes(50) + good[250:])
            done = cluster.ctl("check", cluster.data(1), code=1)
            check("check:" in text_of(done), f"a damaged table: {text_of(done)}")
            tables[0].write_bytes(good)
        cluster.ctl("check", cluster.data(1))

        # If a crash interrupted something that raftd completes at its next start, this is no damage.
        store, digest = cluster.data(1) / "store", facts["digest"]
        store.rename(cluster.data(1) / "store.new") # the node was installing a snapshot when it crashed
        done = cluster.ctl("check", cluster.data(1))
        check(digest in text_of(done) and "snapshot" in text_of(done), f"an interrupted switch: {text_of(done)}")
        (cluster.data(1) / "store.new").rename(store)
        unmade = env.dir / "unmade"
        unmade.mkdir()
        (unmade / "LOCK").touch()
        check("new" in text_of(cluster.ctl("check", unmade)), "a node that was stopped before it had a log")
        shutil.copytree(cluster.data(1) / "wal", unmade / "wal")
        check("state: none yet" in text_of(cluster.ctl("check", unmade)), "a node that was stopped before it had a state")
        (unmade / "wal" / "identity").unlink()
        check("identity" in text_of(cluster.ctl("check", unmade, code=1)), "a log without its identity")

        for path in (env.dir / "none", ):
            equal(cluster.ctl("check", path, code=2).returncode, 2, "exit code for a missing path")
        check("identity" in text_of(cluster.ctl("check", env.dir, code=1)), "a folder that is no data directory")
        cluster.start()
        cluster.wait_ready()


@limit(60)
def test_export_and_import_keep_the_tree_with_its_attributes(env):
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        fill(mount.path)
        (mount / "dir" / "empty").mkdir(mode=0o700)
        (mount / "name with\nodd \xff characters").write_text("x")
        os.setxattr(mount / "dir" / "file", "user.color", b"blue\0green")
        os.utime(mount / "dir", ns=(5, 1_111_111_111_222_222_222))
        os.mknod(mount / "null", 0o620 | 0o020000, os.makedev(1, 3))
        saved = tree(mount.path)
        plain, tar = env.dir / "plain", env.dir / "all.tar.gz"
        said = json.loads(cluster.ctl("export", "--privileges", plain, "--json").stdout)
        equal((said["files"], said["directories"]), (3, 3), "numbers in the output of export")
        equal(tree(plain), saved, "the tree that was exported")
        equal(os.getxattr(plain / "dir" / "file", "user.color"), b"blue\0green", "an extended attribute")
        cluster.ctl("export", "--privileges", tar)
        listed = run(["tar", "tvzf", tar], env.dir)
        equal(listed.returncode, 0, f"output of tar: {text_of(listed)}")
        check(b"link to dir/file" in listed.stdout or b"link to hard" in listed.stdout, f"tar sees no hard link: {text_of(listed)}")
        check(b"./.raft" not in listed.stdout and b" .raft" not in listed.stdout, "the mount's own files were exported")

        for n, source in enumerate((plain, tar)):
            cluster.ctl("import", source, f"again/{n}")
            got = tree(mount / "again" / str(n))
            equal(got, saved, f"the tree that was imported from {source.name}")
            equal(os.getxattr(mount / "again" / str(n) / "dir" / "file", "user.color"), b"blue\0green", "an extended attribute")
        cluster.ctl("import", tar, "again/1", "--yes") # import files that exist already
        equal(tree(mount / "again" / "1"), saved, "the tree that was imported twice")

        piped = cluster.ctl("export", "-", "dir")
        check(len(piped.stdout) > 3_000_000, f"{len(piped.stdout)} bytes of tar")
        cluster.ctl("import", "-", "piped", data=piped.stdout)
        equal(tree(mount / "piped")["file"][5], b"small", "a file imported through a pipe")


def test_export_and_import_refuse_what_they_cannot_do(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "a/b", "x")
        full = env.dir / "full"
        (full / "x").mkdir(parents=True)
        check("not an empty directory" in text_of(cluster.ctl("export", full, code=1)), "export into a directory with something in it")
        equal(sorted(os.listdir(full)), ["x"], "contents of the directory")
        check("none" in text_of(cluster.ctl("export", env.dir / "out", "none", code=1)), "export of a key that is not there")
        cluster.ctl("export", env.dir / "out2", "a/b", code=1)
        check("gone" in text_of(cluster.ctl("import", env.dir / "gone", code=1)), "import of a directory that is not there")
        bad = env.dir / "bad.tar"
        bad.write_bytes(b"nonsense" * 200)
        check("bad.tar" in text_of(cluster.ctl("import", bad, code=1)), "import of a file that is no archive")
        (env.dir / "evil").mkdir()
        (env.dir / "evil" / "file").write_text("x")
        check("not a directory" in text_of(cluster.ctl("export", env.dir / "evil" / "file", code=1)).lower(), "export into a file")
        evil = env.dir / "evil.tar"
        equal(run(["tar", "cf", evil, "--transform", "s,^file,../outside,", "-P", "-C", env.dir / "evil", "file"], env.dir).returncode, 0, "tar")
        check("outside" in text_of(cluster.ctl("import", evil, "a", code=1)), "import of a name outside of the directory")
        equal(cluster.ctl("ls").stdout, b"a/\n", "the root after that")
        (env.dir / "evil2" / "a" / "b").mkdir(parents=True)
        cluster.ctl("import", env.dir / "evil2", code=1) # import a directory over a file
        equal(cluster.ctl("get", "a/b").stdout, b"x", "the existing file")
        equal(cluster.ctl("export", code=2).returncode, 2, "export without an operand")


def test_files_restored_by_root_belong_to_the_user_of_the_nodes(env, shared):
    """As on a production host: root owns the backup, and the service's user owns the data directory."""
    user = 65534
    shared.cluster.ctl("backup", env.dir / "backup")
    equal((env.dir / "backup").stat().st_mode & 0o777, 0o600, "mode of a backup")
    with tempfile.TemporaryDirectory() as folder: # the service's user may not enter env.dir
        data = Path(folder) / "data"
        data.mkdir()
        os.chmod(folder, 0o711)
        os.chown(data, user, user)
        toml = env.dir / "restored.toml"
        toml.write_text(cluster_toml("restored", {1: free_ports(1)[0]}, data))
        done = run([program("raftctl"), "--cluster", toml, "restore", env.dir / "backup"], env.dir)
        equal(done.returncode, 0, f"exit code of restore: {text_of(done)}")
        owners = {os.lstat(os.path.join(at, name)).st_uid for at, dirs, files in os.walk(data) for name in dirs + files}
        equal(owners, {user}, "owners of the restored files")
