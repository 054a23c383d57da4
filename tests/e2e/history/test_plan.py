"""deploy, import, undo and revert know their risks before anything changes, and break nothing that runs."""

import bz2
import fcntl
import gzip
import io
import json
import os
import re
import shutil
import subprocess
import tarfile
from contextlib import ExitStack
from pathlib import Path

from commands import in_own_job
from harness import check, equal, limit, program, run, slow, text_of, wait_for
from inotify_events import Watch
from make_trees import make_tree
from questions import on_terminal


def tar_of(files):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        for name, value in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(value)
            tar.addfile(info, io.BytesIO(value))
    return data.getvalue()


# ---- commands and risks ----

RISKS = {"large": ("lost", "above 1 MiB"), "metadata": ("lost", "only metadata"), "lock": ("locked", "is locked")}


def check_risk(env, cluster, command, risk):
    """Each command replaces or removes the file `new`."""
    key, (member, words) = f"{command}-{risk}", RISKS[risk]
    top = make_tree(cluster.mounts["a"] / key, {"a": "1", "b": "2"})
    if risk == "metadata":
        cluster.ctl("history", "metadata", key, "--yes")
    cluster.ctl("snapshot", "create", key)
    cluster.ctl("set", f"{key}/new", "-", data=b"x" * (2 << 20 if risk == "large" else 5))
    source = make_tree(env.dir / key, {"new": "other"} if command == "import" else {"a": "1", "b": "2"})
    args = {"undo": [key], "revert": [key, "--to", key]}.get(command, [source, key])
    before = (top / "new").read_text()
    with ExitStack() as stack:
        if risk == "lock":
            fcntl.flock(stack.enter_context((top / "new").open()), fcntl.LOCK_EX)
        code, said = on_terminal(cluster, b"n\nn", " ".join(map(str, [command, *args])))
        check(code == 1 and words in said and "Continue?" in said, f"{key} on a terminal exits with {code}: {said}")
        check(b"add --yes" in cluster.ctl(command, *args, code=1).stderr, f"{key} in a script does not name --yes")
        equal((top / "new").read_text(), before, f"the file after a no to {key}")
        done = cluster.ctl(command, *args, "--json", "--yes")
    check(words in done.stderr.decode(), f"{key} in a script says: {done.stderr}")
    equal([f["key"] for f in json.loads(done.stdout)[member]], [f"{key}/new"], f"the member {member} of {key}")
    check(not (top / "new").exists() or (top / "new").read_text() == "other", f"{key} has changed nothing")


@limit(120)
def test_each_command_names_each_risk_first(env):
    with env.cluster(n=1) as cluster:
        cluster.mount()
        for command in "deploy", "import", "undo", "revert":
            for risk in RISKS:
                check_risk(env, cluster, command, risk)


def test_a_terminal_chooses_between_a_command_and_its_job(env):
    with env.cluster(n=1) as cluster:
        for answer, wanted in (b"y", {"conf", "one"}), (b"j\ny", {"conf"}):
            top = make_tree((cluster.mounts.get("a") or cluster.mount()) / answer[:1].decode(), {"conf": "1"})
            in_own_job("touch one; touch two", top)
            code, said = on_terminal(cluster, answer, f"undo {top.name}")
            check(code == 0 and re.search(r"was run by .* touch at", said), f"undo exits with {code}: {said}")
            equal(set(os.listdir(top)), wanted, f"the files after the answer {answer}")


def test_the_undo_of_a_job_spares_a_removal_after_an_earlier_undo(env):
    with env.cluster(n=1) as cluster:
        top = make_tree(cluster.mount() / "app", {"a": "1", "b": "1"})
        in_own_job("sed -i s/1/2/ a; sed -i s/1/2/ b", top)
        number = re.search(r"undo --job (\d+)", text_of(cluster.ctl("undo", "app")))[1]
        in_own_job("rm b", top)
        check("app/b has changed since" in text_of(cluster.ctl("undo", "--job", number, code=1)), "the error does not name the file")


def test_a_script_needs_no_confirmation_for_the_removals_that_it_allows(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("deploy", make_tree(env.dir / "all", {str(n): "old" for n in range(10)}), "app")
        few, none = make_tree(env.dir / "few", {"0": "old"}), env.dir / "none"
        none.mkdir()
        cluster.ctl("deploy", few, "app", code=1)
        cluster.ctl("deploy", few, "app", "--max-remove", "90%")
        cluster.ctl("deploy", none, "app", "--max-remove", "100%", code=1)
        equal(cluster.ctl("show").stdout, b"app/0: old\n", "the files")


def test_max_remove_and_names_only(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("deploy", make_tree(env.dir / "all", {str(n): "old secret" for n in range(10)}), "app")
        source = make_tree(env.dir / "some", {str(n): "new secret" for n in range(7)})
        for most, code in ("2", 1), ("29%", 1), ("0", 1), ("3", 5), ("30%", 5), ("101%", 2), ("-1", 2), ("%", 2), ("", 2):
            cluster.ctl("deploy", source, "app", "--dry-run", "--max-remove", most, code=code)
        cluster.ctl("deploy", source, "app", "--max-remove", "2", code=1)
        cluster.ctl("deploy", source, "app", "--names-only", code=2)
        equal(cluster.ctl("get", "app/0").stdout, b"old secret", "a file after the refusal")
        for more in [], ["--json"]:
            said = text_of(cluster.ctl("deploy", source, "app", "--dry-run", "--names-only", *more, code=5))
            check("app/0" in said and "app/9" in said and "secret" not in said, said)


# ---- patterns ----

def test_a_path_excludes_its_file_in_each_spelling(env):
    with env.cluster(n=1) as cluster:
        source = make_tree(env.dir / "srv/conf", {"a": "1", "private/dev.key": "dev", "b[1]": "2"})
        os.mkfifo(source / "private/fifo")
        (env.dir / "link").symlink_to(source)
        cluster.ctl("set", "app/private/live.key", "live")
        mount, tar = cluster.mount().path, tar_of({"a": b"1", "private/dev.key": b"dev", "b[1]": b"2"})
        for given, pattern in ((source, "conf/private"), (source, f"{env.dir}/link/private"), (env.dir / "link", f"{source}/private"),
                               (env.dir / "link", "./conf/private/"), (source, "private\r"), (source, "app/private"),
                               ("conf", "./conf/private/\r"), ("conf/", "../srv/conf//private"), ("conf", "conf/priv*"),
                               ("conf", mount / "app/private"), ("-", "private\r"), ("-", "/app/private")):
            argv = [program("raftctl"), "--cluster", cluster.toml, "deploy", given, "app", "--exclude", pattern, "--exclude", "b[1]"]
            done = subprocess.run(argv, input=tar, cwd=source.parent, capture_output=True, timeout=slow(30))
            check(done.returncode == 0 and b"matches nothing" not in done.stderr, f"{pattern!r}: {text_of(done)}")
            equal(sorted(p.name for p in mount.glob("app/**/*")), ["a", "live.key", "private"], f"the files with {pattern!r}")
        cluster.ctl("deploy", make_tree(env.dir / "web", {"web/x": "", "x": ""}), "web", "--exclude", "web/x")
        equal(list(mount.glob("web/**/x")), [mount / "web/x"], "the files with a pattern that matches as it is")
        done = cluster.ctl("deploy", source, "app", "--exclude", "/private", "--exclude", "*.pdi", "--json")
        check(b"*.pdi matches nothing" in done.stderr, text_of(done))
        equal(json.loads(done.stdout)["unmatched"], ["*.pdi"], "the patterns without a match")
        equal(cluster.ctl("get", "app/private/live.key").stdout, b"live", "the excluded key")


def test_a_correct_pattern_is_never_refused(env):
    with env.cluster(n=1) as cluster:
        source = make_tree(env.dir / "site", {"site/a": "1", "local.conf": "2", "Icon\r": ""})
        for key, cwd, given in ("one", source, "."), ("two", env.dir, "site"), ("site", env.dir, source):
            argv = [program("raftctl"), "--cluster", cluster.toml, "deploy", given, key]
            for _ in "before the file exists", "afterwards":
                done = run([*argv, "--exclude", "site/local.conf", "--exclude", "Icon\r"], env.dir, cwd=cwd)
                equal(done.returncode, 0, text_of(done))
                created = cluster.ctl("set", "--create", f"{key}/site/local.conf", "secret", code=None)
            equal(created.returncode, 1, "the exit code of creating the protected file again")


def test_a_file_of_patterns_is_read_as_people_save_it(env):
    with env.cluster(n=1) as cluster:
        source, file = make_tree(env.dir / "conf", {"a": "1", "b.pid": "2", "my cache/c": "3"}), env.dir / "patterns"
        for text in (b"*.pid\nmy cache/\n", b"\xef\xbb\xbf*.pid\r\n\r\n# a comment\r\n/my cache", b"  *.pid \t\rmy cache\r"):
            file.write_bytes(text)
            done = cluster.ctl("deploy", source, "app", "--exclude-from", file, "--dry-run", "--json", code=5)
            equal([c["key"] for c in json.loads(done.stdout)["changes"]], ["app", "app/a"], f"the changes with {text!r}")
        for text, cause in (("*.pid".encode("utf-16"), "UTF-16"), (b"a\n!b", "line 2"), (b"- a", "line 1"),
                            (b'"a"', "line 1"), (b"a\r\n\r\n**/b", "line 3")):
            file.write_bytes(text)
            check(cause in text_of(cluster.ctl("deploy", source, "app", "--exclude-from", file, code=2)), f"the error for {text!r}")
        cluster.ctl("deploy", source, "app", "--exclude-from", env.dir / "missing", code=2)


# ---- what runs ----

def test_undo_replaces_a_replaced_program_while_it_runs(env):
    with env.cluster(n=1) as cluster:
        tool, source = cluster.mount() / "app/tool", make_tree(env.dir / "source", {"tool": ""})
        for version in "/bin/true", "/bin/sh":
            shutil.copy(version, source / "tool")
            cluster.ctl("deploy", source, "app")
        with subprocess.Popen([tool, "-c", "echo started; read line; echo finished"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as running:
            running.stdout.readline()
            inode = tool.stat().st_ino
            cluster.ctl("undo", "app")
            check(tool.stat().st_ino != inode and tool.read_bytes() == Path("/bin/true").read_bytes(), "the old program is no new file")
            equal(running.communicate(b"\n", timeout=slow(20))[0], b"finished\n", "the output of the running program")


def test_watchers_see_a_deployment_and_its_undo_as_renames(env):
    with env.cluster(n=1) as cluster:
        mount, source = cluster.mount(options="notify"), make_tree(env.dir / "source", {"conf": "1"})
        cluster.ctl("deploy", source, "app")
        with Watch(mount / "app") as watch:
            wait_for(lambda: cluster.ctl("set", "app/probe", "x") and ("MODIFY", "probe") in watch.read(), 20, "the first event")
            watch.seen.clear()
            for n, args in enumerate([("deploy", make_tree(source, {"conf": "2"}), "app"), ("undo", "app")], 1):
                cluster.ctl(*args)
                wait_for(lambda n=n: watch.read().count(("MOVED_TO", "conf")) == n, 20, f"the event of {args[0]}")
            check(("DELETE", "conf") not in watch.seen, f"the events: {watch.seen}")


def test_a_deployment_brings_a_key_of_the_api_back(env):
    with env.cluster(n=1) as cluster:
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w", format=tarfile.PAX_FORMAT) as tar:
            info = tarfile.TarInfo("prices")
            info.pax_headers = {"SCHILY.xattr.user.raftfs.spelling": "slash"}
            tar.addfile(info)
        cluster.ctl("deploy", "-", "registry", data=data.getvalue())
        equal(os.getxattr(cluster.mount() / "registry/prices", "user.raft.spelling"), b"slash", "the spelling of the key")


def test_undo_needs_only_the_room_of_its_result_and_replaces_links_one_by_one(env):
    with env.cluster(n=1) as cluster:
        for name, files in ("old", {"a": "x" * 9000, "z": ""}), ("new", {"a": "", "z": "x" * 9000}):
            for link in "bc":
                (make_tree(env.dir / name, files) / link).symlink_to(name)
            cluster.ctl("deploy", env.dir / name, "app")
        cluster.ctl("quota", "set", "app", "--bytes", "10000")
        steps = json.loads(cluster.ctl("undo", "app", "--json").stdout)["steps"]
        equal([(s["action"], s["key"][-1]) for s in steps if s["key"][-1] in "bc"],
              [(action, link) for link in "bc" for action in ("remove", "create")], "the steps for the links")


@limit(120)
def test_the_undo_of_a_large_deployment_is_one_step(env):
    with env.cluster(n=1) as cluster:
        for text in "good" * 1000, "bad":
            cluster.ctl("deploy", make_tree(env.dir / "source", {f"{n % 7}/{n}": text for n in range(1500)}), "app")
        cluster.ctl("quota", "set", "/", "--bytes", "3000000")
        check("Nothing was changed" in text_of(cluster.ctl("undo", "app", code=1)), "a failed undo has changed something")
        check(b"good" not in cluster.ctl("show", "app/").stdout, "a failed undo has restored files")
        check(b"undo" not in cluster.ctl("snapshot", "list").stdout, "a failed undo has left a snapshot")
        cluster.ctl("quota", "remove", "/")
        done = json.loads(cluster.ctl("undo", "app", "--json").stdout)
        check(done["atomic"] and "snapshot" not in done, "the undo is not atomic")
        files = [path for path in (cluster.mount() / "app").glob("*/*") if path.read_text() == "good" * 1000]
        equal(len(files), 1500, "the number of good files")
        equal({int(os.getxattr(path, "user.raft.version")) for path in files}, {done["index"]}, "the versions of the files")


@limit(120)
def test_an_interrupted_undo_is_continued_by_the_same_command(env):
    with env.cluster(n=1) as cluster:
        app = make_tree(cluster.mount() / "app", {"linked": ""})
        for n in range(65):  # one atomic step cannot restore so many hard links
            os.link(app / "linked", app / f"link{n}")
        cluster.ctl("import", make_tree(env.dir / "source", {str(n): "good" * 25 for n in range(1100)}), "app")
        (env.dir / "source/linked").touch()
        cluster.ctl("deploy", make_tree(env.dir / "source", {str(n): "bad" for n in range(1100)}), "app")
        cluster.ctl("quota", "set", "/", "--bytes", "70000")
        said = text_of(cluster.ctl("undo", "app", "--force", code=1))
        check(re.search(r"[1-9]\d* of 11\d\d steps are done", said), f"the undo did not stop midway: {said}")
        cluster.ctl("quota", "remove", "/")
        cluster.ctl("set", "other", "x")
        check("was interrupted" in text_of(cluster.ctl("undo", "/", code=1)), "undo takes a later command for the interrupted one")
        cluster.ctl("undo", "app", "--force")
        equal(cluster.ctl("show", "app/").stdout.count(b"good" * 25), 1100, "the number of good files")
        check(b"unfinished" not in cluster.ctl("snapshot", "list").stdout, "the mark of the undo has stayed")


def test_printed_commands_can_be_pasted(env):
    with env.cluster(n=1) as cluster:
        for name in "my secrets", "it's $HOME", "-rf", "tab\there", os.fsdecode(b"caf\xe9"):
            cluster.ctl("set", "--", f"{name}/key", "old")
            cluster.ctl("set", "--", f"{name}/key", "new")
            hint = re.search(rb"raftctl (history forget .*)", cluster.ctl("history", "metadata", "--", name).stderr)[1]
            subprocess.run([b"bash", b"-c", b'"$0" --cluster "$1" ' + hint + b" --yes", program("raftctl"), cluster.toml],
                           check=True, capture_output=True, timeout=slow(30))
            check("destroyed" in text_of(cluster.ctl("undo", "--", f"{name}/key", code=1)), f"the old value of {name!r} is still there")


# ---- tar files ----

def test_damaged_and_unfinished_tar_files_fail(env):
    with env.cluster(n=1) as cluster:
        value = os.urandom(100000)
        whole, packed = tar_of({"a": value}), env.dir / "old.tar.zst"
        cluster.ctl("deploy", "-", "app", data=gzip.compress(whole) + gzip.compress(tar_of({"b": b"2"})) + bytes(100))
        equal(cluster.ctl("get", "app/b").stdout, b"2", "the file of the second of two joined tar files")
        for ending in "gz", "xz", "bz2", "lzma", "lz", "lz4":
            cluster.ctl("export", env.dir / f"old.tar.{ending}", "app")
            cluster.ctl("deploy", env.dir / f"old.tar.{ending}", "app", "--dry-run")
        cluster.ctl("export", packed, "app")
        good = packed.read_bytes()
        for command in "deploy", "import":
            cluster.ctl(command, "-", "copy", "--yes", data=good)
            for data in (good[:50000] + b"XXXX" + good[50004:], good[:-2], whole + b"junk", whole + b"junk" * 500,
                         gzip.compress(whole) + b"junk", gzip.compress(whole)[:-8] + bytes(8), gzip.compress(whole)[:-1],
                         bz2.compress(whole) + b"BZh", bz2.compress(whole) + gzip.compress(whole)):
                cluster.ctl(command, "-", "bad", data=data, code=1)
                cluster.ctl("get", "bad/a", code=1)
        (env.dir / "x.tar").touch()
        os.link(env.dir / "x.tar", env.dir / "link.tar")  # so x.tar is written in place
        for name, fault in (("x.tar", ["-P", env.dir / "x.tar", "-e", "inject=close:error=EDQUOT"]),
                            ("new.tar", ["-e", "inject=fsync,fdatasync:error=EDQUOT"])):
            done = subprocess.run(["strace", "-f", "-o", os.devnull, *fault,
                                   program("raftctl"), "--cluster", cluster.toml, "export", env.dir / name, "app"],
                                  capture_output=True, timeout=slow(30))
            check(done.returncode == 1 and b"quota" in done.stderr.lower(), f"export with a late error: {done}")
        check(not (env.dir / "new.tar").exists(), "the failed export has left a file")


def test_deploy_reads_a_pipe_without_a_temporary_file(env):
    with env.cluster(n=1) as cluster:
        for command, code in ("deploy", 0), ("import", 1):
            done = subprocess.run([program("raftctl"), "--cluster", cluster.toml, command, "-", "app"],
                                  input=tar_of({"large": bytes(3 << 20)}), env={**os.environ, "TMPDIR": str(env.dir / "missing")},
                                  capture_output=True, timeout=slow(30))
            equal(done.returncode, code, f"exit code of {command} without a usable TMPDIR: {done.stderr}")
