"""Every command of raftctl that takes a key also takes the path of a file in a mount."""

import json
import os
import re
import shutil
import signal
import tarfile
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, check, equal, errno_of, limit, program, run, text_of
from managed import ManagedCluster
from questions import on_terminal

# (command, regular expression for its output, [(command with keys, regular expression for its output afterwards)]).
# {file} and {dir} are spelled in each way, and {key} is the directory's key. The rows run in this order.
TAKE_KEYS = [
    ("get {file}", "^two$", []),
    ("getval {file}", "^two$", []),
    ("ls {dir}", "^file$", []),
    ("show {dir}", r"\A{key}/file: two\n\Z", []),
    ("show --prefix {dir}", r"\A{key}/file: two\n\Z", []),
    ("watch {dir} --from 1 --count 3", " {key}/file ", []),
    ("log {file}", "changed +{key}/file", []),
    ("diff {file} --from first", r"^\+two", []),
    ("extract {tmp}/../backup {file}", "^two$", []),
    ("undo {file}", "", [("get {key}/file", "^one$")]),
    ("set {file} three", "", [("get {key}/file", "^three$")]),
    ("revert {dir} --to first", "", [("get {key}/file", "^one$")]),
    ("setval {file} four", "", [("get {key}/file", "^four$")]),
    ("txn {tmp}/txn", "", [("get {key}/file", "^five$")]),
    ("export {tmp}/out.tar {dir}", ": 1 files", []),
    ("delete {file}", "", [("ls {key}", r"\A\Z")]),
    ("hold {file} held -- {raftctl} --cluster {toml} get {key}/file", "^held$", []),
    ("import {tmp}/in.tar {dir}", "", [("get {key}/file", "^imported$")]),
    ("deploy {tmp}/in.tar {dir}", "^nothing to change", []),
    ("sync {dir} {tmp}/synced --once --json", '"key": *"{key}"', []),
    ("rollout retry {dir}", r"starts to sync {key}\.$", []),
    ("lock list {dir}", "^{key}/file ", []),
    ("lock break {file}", "", [("lock list {key}", r"\A\Z")]),
    ("quota set {dir} --bytes 1M", "", [("quota list", "^/{key} ")]),
    ("quota get {dir}", "^/{key} ", []),
    ("quota remove {dir}", "", [("quota list", r"\A(?![\s\S]*/{key} )")]),
    ("history metadata {dir} --yes", "", [("history", "metadata +{key}/")]),
    ("history off {dir} --yes", "", [("history", "off +{key}/")]),
    ("history on {dir}", "", [("history", "on +{key}/")]),
    ("history inherit {dir}", "", [("history", r"\A(?![\s\S]*on +{key}/)")]),
    ("access grant web read {dir}", "", [("access list", "^/{key} +.*web +read")]),
    ("access list {dir}", "^/{key} +.*web +read", []),
    ("access check web {file}", "/{key}/file", []),
    ("access revoke web {dir}", "", [("access list", r"\A(?![\s\S]*/{key} +.*web +read)")]),
    ("access grant db read {dir}", "", []),
    ("access reset {dir}", "", [("access list", r"\A(?![\s\S]*/{key} )")]),
    ("history forget {file} --yes", "^{key}/file: destroyed", []),
    ("destroy {file} --yes", "^{key}/file: destroyed", [("ls {key}", r"\A\Z")]),
    ("log {file}", "removed +{key}/file", []),
]
TAKE_NO_KEY = """reconfigure mount
init join token upgrade move leave status doctor monitor top leader snapshot backups backup restore check member transfer
    rebuild recover merge config cert group whoami demo cluster bench suspend shell connect getleader
    drill switchover takeover rejoin split prefer""".split()


def ctl(cluster, cwd, *args, code=0, env=None):
    done = run([program("raftctl"), "--cluster", cluster.toml, *args], cluster.directory, 60, cwd=cwd, env=env)
    check(done.returncode == code, f"raftctl {args} in {cwd}: exit code {done.returncode}: {text_of(done)}")
    return done


def says(done, *parts):
    check(all(part in done.stderr.decode() for part in parts), f"{parts} is not in {text_of(done)!r}")


def test_every_command_that_takes_a_key_is_in_the_table(env):
    listing = run([program("raftctl"), "--help"], env.dir).stdout.decode()
    listing = listing.partition("These are the commands")[2].partition("\noptions")[0]
    usages = dict(re.findall(r"^  ([a-z]+)((?: \S+)*)", listing, re.M))
    equal(sorted(usages), sorted({row[0].split()[0] for row in TAKE_KEYS}.union(TAKE_NO_KEY)), "the commands")
    equal([name for name in TAKE_NO_KEY if re.search("KEY|PREFIX", usages[name])], [], "commands that take a key after all")


def run_table(cluster, tmp, key, cwd, directory, lock_path):
    """`directory` is a path of the directory `key`, as seen from `cwd`."""
    names = {"key": key, "dir": directory, "file": directory.rstrip("/") + "/file", "tmp": tmp, "toml": cluster.toml,
             "raftctl": program("raftctl")}
    tmp.mkdir()
    (tmp / "txn").write_text("compare '{file}' value = four\nset '{file}' five\n".format(**names))
    (tmp / "file").write_text("imported")
    with tarfile.open(tmp / "in.tar", "w") as tar:
        tar.add(tmp / "file", "file")
    locked = None
    for line, wanted, effects in TAKE_KEYS:
        if line.startswith("lock list"):
            locked = os.open(lock_path, os.O_RDWR)
            os.lockf(locked, os.F_LOCK, 0)
        for command, pattern in [(line, wanted), *effects]:
            printed = ctl(cluster, cwd, *(word.format(**names) for word in command.split())).stdout.decode()
            check(re.search(pattern.format(key=key), printed, re.M), f"{command} after {line} with {directory} in {cwd}: {printed!r}")
        if line.startswith("lock break"):
            errno_of(os.close, locked)  # it reports the broken lock


@limit(120)
def test_each_command_takes_each_spelling_of_a_path(env):
    with env.cluster(1, start=False) as cluster:
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        names = "absolute slash here down up subdir bound outer inner".split()
        for value in ("one", "two"):
            for name in names:
                cluster.ctl("set", f"app/{name}/file", value)
                cluster.ctl("set", f"app/{name}2", "a neighbour with the same prefix")
            if value == "one":
                cluster.ctl("snapshot", "create", "first")
        top, part = cluster.mount("with space").path, cluster.mount("part", "subdir=app").path
        (env.dir / "outer-link").symlink_to(top / "app/outer")
        (top / "inner-link").symlink_to("app/inner")
        cluster.ctl("backup", env.dir / "backup")
        (env.dir / "bound").mkdir()
        equal(run(["mount", "--bind", part / "bound", env.dir / "bound"], env.dir).returncode, 0, "the bind mount")
        spellings = [("/", f"{top}/app/absolute"), ("/", f"{top}//app/./slash/"), (top / "app/here", "."),
                     (env.dir, f"./{os.path.relpath(top, env.dir)}/app/down"), (top / "app/here", "../up"), ("/", f"{part}/subdir"),
                     ("/", f"{env.dir}/bound"), ("/", f"{env.dir}/outer-link"), ("/", f"{top}/inner-link/")]
        try:
            with ThreadPoolExecutor(len(names)) as pool:
                for job in [pool.submit(run_table, cluster, env.dir / f"tmp-{name}", f"app/{name}", *spelling, top / "app" / name / "file")
                            for name, spelling in zip(names, spellings)]:
                    job.result()
        finally:
            run(["umount", "--lazy", env.dir / "bound"], env.dir)  # detach() would end the mount's connection
        equal(sorted(os.listdir(top)), ["app", "inner-link"], "the top directory")


def test_a_key_that_exists_keeps_its_meaning_and_a_bare_name_is_explained(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", f"{cluster.directory}/mnt-a/color", "the key")
        for key in ("color", "app/color", "app/secret", "app/gone"):
            cluster.ctl("set", key, f"the file {key}")
        mount = cluster.mount()
        done = ctl(cluster, "/", "get", mount / "color")
        equal(done.stdout, b"the key", "a key that looks like a path")
        says(done, "exists as a key", "use color")
        done = ctl(cluster, mount / "app", "get", "color")
        equal((done.stdout, done.stderr), (b"the file color", b""), "a key that is also a file in the current directory")
        (mount / "app/gone").unlink()
        for command in ("get", "delete", "destroy", "log", "undo", "watch", "show"):
            says(ctl(cluster, mount / "app", command, "secret", code=1), "current directory", "./secret", "app/secret")
        says(ctl(cluster, mount / "app", "destroy", "gone", "--yes", code=1), "./gone")
        says(ctl(cluster, mount / "app", "set", "secret", "new"), "new key", "./secret")
        equal((mount / "app/secret").read_text(), "the file app/secret", "the file in the current directory")
        says(ctl(cluster, cluster.directory, "get", "cluster.toml", code=1), "current directory has a file")
        says(ctl(cluster, "/", "destroy", "typo", "--yes", code=1), "nothing was destroyed")


def test_a_symbolic_link_is_never_taken_for_an_absent_key(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "v2/password", "secret")
        cluster.ctl("set", "former/password", "old")
        mount = cluster.mount()
        shutil.rmtree(mount / "former")
        for name, target in (("current", "v2"), ("former", "v2"), ("out", "/usr"), ("loop", "loop"), ("v2/near", "password"),
                             ("v2/far", "../other")):
            (mount / name).symlink_to(target)
        for command in ("destroy", "log", "undo", "diff", "watch", "show", "ls"):
            says(ctl(cluster, "/", command, "current/password", code=1), "current is a symbolic link to v2")
        done = ctl(cluster, "/", "log", "former/password")
        check(b"removed" in done.stdout, f"the history from before the link: {text_of(done)}")
        says(done, "former is a symbolic link")
        says(ctl(cluster, "/", "destroy", mount / "out/x", code=2), "leads to /usr/x")
        says(ctl(cluster, "/", "destroy", mount / "loop/x", code=2), "too many symbolic links")
        says(ctl(cluster, "/", "destroy", mount / "current", "--yes", code=1), "current is a symbolic link to v2", "keeps all its values")
        ctl(cluster, "/", "destroy", mount / "current", "--yes", "--force")
        equal((mount / "v2/password").read_text(), "secret", "the link's target")
        done = ctl(cluster, "/", "destroy", "-r", mount / "v2", "--yes", "--force")
        says(done, "v2/far is a symbolic link to ../other")
        check(b"near" not in done.stderr, f"a link to a destroyed file is reported: {text_of(done)}")


def test_paths_that_name_no_key_of_this_cluster_are_refused(env):
    with env.cluster(1) as cluster, Cluster(env.dir / "other", 1, name="other") as other:
        cluster.ctl("set", "app/color", "blue")
        cluster.ctl("snapshot", "create", "first")
        mount, past, part = cluster.mount(), cluster.mount("past", "at=first"), cluster.mount("part", "subdir=app")
        os.rename(mount / "app", mount / "renamed")
        cluster.ctl("set", "app/color", "another file")
        for path, cause in ((other.mount() / "color", "cluster other"), (past / "app/color", "shows a point in the history"),
                            (part / "color", "renamed"),
                            (mount / ".raft/history/first/app/color", "--at"), ("./color", "must lead into a mount")):
            for command in (["set", path, "red"], ["destroy", path], ["watch", path]):
                says(ctl(cluster, env.dir, *command, code=2), cause)
        equal(sorted(os.listdir(mount.path)), ["app", "renamed"], "the top directory")


def test_the_current_directory_may_be_removed_but_not_renamed_elsewhere(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/color", "blue")
        here, there = cluster.mount("a").path, cluster.mount("b").path
        raftctl = f"{program('raftctl')} --cluster {cluster.toml}"
        done = run(["sh", "-c", f"cd {here}/app && rm -r ../app && {raftctl} undo ."], env.dir)
        equal((done.returncode, (there / "app/color").read_text()), (0, "blue"), f"undo in a removed directory: {text_of(done)}")
        script = f"cd {here}/app && mv {there}/app {there}/old && {raftctl} set /app/color new && {raftctl} delete ./color"
        done = run(["sh", "-c", script], env.dir)
        equal((done.returncode, (there / "app/color").read_text()), (2, "new"), f"delete in a renamed directory: {text_of(done)}")
        says(done, "renamed")


def test_slips_that_would_create_a_stray_key_get_a_warning(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/in/file", "inner")
        cluster.ctl("set", "file", "top")
        mount = cluster.mount()
        says(cluster.ctl("set", "/usr/typo/flag", "on"), "not in a raftfs mount")
        os.chdir(mount / "app")
        try:
            says(cluster.ctl("set", "in/new", "value"), "./in/new")
            says(cluster.ctl("revert", "--to", "1s-ago", code=2), "all files of the cluster")
            os.chdir("in")
            check("./file" in on_terminal(cluster, b"", "set file value")[1], "there is no warning for a key that exists")
        finally:
            os.chdir("/")
        equal(cluster.ctl("set", "--", "-f", "-x").stderr, b"", "the notice for a name after --")
        says(ctl(cluster, "/", "set", f"{mount.path}/new/", "value", code=2), "not a valid key")
        says(ctl(cluster, "/", "export", mount / "app/copy", "app", code=2), "into itself")
        says(ctl(cluster, "/", "import", mount / "app", "app/copy", code=2), "into itself")
        equal(cluster.ctl("show").stdout, b"-f: -x\napp/in/file: inner\nfile: value\nin/new: value\nusr/typo/flag: on\n", "the keys")
        for word, kind in (("./fi", b"files"), (f"{mount.path}/fi", b"files"), ("/app/i", b"words")):
            equal(ctl(cluster, "/", "__complete", f"raftctl get {word}").stdout.split()[0], kind, f"the completion of {word}")


def test_a_path_in_a_mount_that_hangs_leads_to_its_key(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/color", "blue")
        mount = cluster.mount("a", "subdir=app")
        mount.proc.signal(signal.SIGSTOP)
        try:
            equal(ctl(cluster, "/", "--timeout", "3", "get", mount / "color").stdout, b"blue", "the value")
        finally:
            mount.proc.signal(signal.SIGCONT)


def test_a_path_is_no_key_while_its_mount_is_down(env):
    with ManagedCluster(env.dir) as cluster:
        (a,) = cluster.grow("a")
        a.ctl("set", "db/password", "secret")
        record = json.loads((a.data / "host.json").read_text())
        (a.data / "host.json").write_text(json.dumps({**record, "mount": str(env.dir / "down")}))
        for command in (["destroy", env.dir / "down/db/password"], ["set", env.dir / "down/flag", "on"]):
            says(ctl(a, "/", *command, code=2), "is not currently mounted")
        (a.data / "host.json").write_text(json.dumps(record))
        equal(os.listdir(a.mount), ["db"], "the top directory")
