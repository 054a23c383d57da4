"""Exit code 0 means that all of it is there, and that an omission has destroyed nothing."""

import os
import re
import subprocess
import tarfile
import threading
import time

from commands import contains, in_own_job, tool
from harness import check, equal, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from synced import SyncedHost, deploy, files_in
from terminals import Terminal

ODD_NAMES = ["user.a=b", "user.100%", "user.a b", "user.é", "user.%3D", "user.%20 =é"]


def tree(top, files):
    for name, text in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(text)
    return top


def usages(directory):
    """Yields the words of each form of each command, such as ["quota", "set", "KEY"], from the help."""
    def help_of(*words):
        return text_of(run([program("raftctl"), *words, "--help"], directory))

    for command in sorted(set(re.findall(r"^  ([a-z]+)\b", help_of(), re.M)) - {"help", "raftctl"}):
        usage = re.search(r"usage: raftctl (?:\[OPTION]\.\.\. )?[a-z]+(.*)", help_of(command))[1]
        for subcommand in {"", *re.findall(r"(?<![-\w])[a-z]+", usage)}:
            yield [command, subcommand] if subcommand else [command]


@limit(120)
def test_an_empty_operand_changes_nothing(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "old")
        cluster.ctl("snapshot", "create", "s")
        cluster.ctl("set", "app/conf", "new")
        log = cluster.ctl("log").stdout
        forms = list(usages(env.dir))
        check(["revert"] in forms and ["quota", "set"] in forms and len(forms) > 90, f"too few commands: {forms}")
        for words in forms:
            for operands in [""], ["", "app"], ["app", ""], ["app", "app", ""], ["app", "", "app"]:
                if words[0] in ("set", "setval", "hold") and operands == ["app", ""]:
                    continue  # an empty value
                cluster.ctl(*words, *operands, code=2)
        for words in ["revert", "", "--to", "s", "--force"], ["revert", "--to", "s", "--yes"], ["deploy", env.dir, "/", "--yes"]:
            cluster.ctl(*words, code=2)
        equal(cluster.ctl("log").stdout, log, "the log")
        cluster.ctl("set", "empty", "")
        cluster.ctl("revert", "/", "--to", "s", "--force")
        equal(text_of(cluster.ctl("show")), "app/conf: old\n", "the files after a forced revert")


def test_a_source_without_files_needs_its_own_option(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "value")
        (env.dir / "empty").mkdir()
        (env.dir / "folders/a/b").mkdir(parents=True)
        for source in env.dir / "empty", env.dir / "folders", tree(env.dir / "checkout", {".git/HEAD": "x"}):
            contains(text_of(cluster.ctl("deploy", source, "app", "--force", "--yes", code=1)), "--allow-empty")
        cluster.ctl("get", "app/conf")
        cluster.ctl("deploy", env.dir / "empty", "app", "--allow-empty")
        cluster.ctl("get", "app/conf", code=1)


@limit(90)
def test_an_export_is_one_moment(env):
    with env.cluster(1) as cluster:
        versions = [tree(env.dir / v, {f"d{i}/conf": v for i in range(100)} | {f"only-{v}/conf": v}) for v in ("one", "two")]
        cluster.ctl("deploy", versions[0], "site")
        is_done = threading.Event()

        def keep_deploying():
            while not is_done.is_set():
                versions.reverse()
                cluster.ctl("deploy", versions[0], "site", "--yes")

        deployer = threading.Thread(target=keep_deploying)
        deployer.start()
        try:
            for i in range(12):
                if i == 6:
                    cluster.ctl("history", "off", "--yes")
                done = cluster.ctl("export", env.dir / f"copy{i}", "site", code=0 if i < 6 else None)
                texts = [path.read_text() for path in (env.dir / f"copy{i}").glob("*/conf")]
                if done.returncode == 0:
                    equal((len(texts), len(set(texts))), (101, 1), "the numbers of files and of versions in the copy")
                else:
                    contains(text_of(done), "changed during the export")
        finally:
            is_done.set()
            deployer.join()


def test_gnu_tar_and_raftctl_agree_on_the_names_of_attributes(env):
    def attributes(path):
        return {name: os.getxattr(path, name) for name in os.listxattr(path) if name.startswith("user.")}

    with env.cluster(1) as cluster:
        mount = cluster.mount()
        (mount / "a").mkdir()
        for i, names in enumerate([ODD_NAMES, *([name] for name in ODD_NAMES)]):
            (mount / f"a/{i}").write_text("x" * i)
            for name in names:
                os.setxattr(mount / f"a/{i}", name, name.encode())
        tool("tar", "--xattrs", "-cf", env.dir / "gnu.tar", "-C", mount / "a", ".")
        cluster.ctl("import", env.dir / "gnu.tar", "from-gnu")
        cluster.ctl("export", env.dir / "own.tar.gz", "a")
        cluster.ctl("import", env.dir / "own.tar.gz", "from-own")
        (mount / "by-gnu").mkdir()
        tool("tar", "--xattrs", "-xf", env.dir / "own.tar.gz", "-C", mount / "by-gnu")
        for copy in "from-gnu", "from-own", "by-gnu":
            for original in (mount / "a").iterdir():
                equal(attributes(mount / copy / original.name), attributes(original), f"the attributes of {copy}/{original.name}")


@limit(60)
def test_undo_does_not_pass_off_a_part_of_a_slow_program_as_the_whole(env):
    with env.cluster(1) as cluster:
        app = tree(cluster.mount() / "app", dict.fromkeys("abc", "x"))
        in_own_job("(echo y; sleep 2.5; echo y; echo y) | rm -i a b c", app)
        said = text_of(cluster.ctl("undo", "app", code=1))
        contains(said, "also changed app/a")
        equal(os.listdir(app), [], "the files after the refusal")
        cluster.ctl("undo", "--job", re.search(r"--job (\d+)", said)[1], "--yes")
        equal(sorted(os.listdir(app)), list("abc"), "the files after the undo of the job")
        (app / "a").unlink()
        time.sleep(2.5)
        (app / "b").unlink()
        cluster.ctl("undo", "app")  # this process still runs, as a shell would
        equal(sorted(os.listdir(app)), list("bc"), "the files after the undo of the last command")


def test_log_and_diff_use_the_pager_on_a_terminal(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "conf", "first\n")
        cluster.ctl("set", "conf", "second\x1b[2J\n")
        for words, line in (["log"], r"paged .*changed.* conf"), (["diff", "conf"], r"paged .*\+second\\x1b"):
            terminal = Terminal(env.dir, "--cluster", cluster.toml, *words, env={"PAGER": "sed 's/^/paged /'"})
            terminal.expect(line)
            equal(terminal.end(), 0, "the exit code")


@limit(90)
def test_sync_saves_a_bounded_number_of_local_files(env):
    def saved(kind):
        texts = {}
        for path in host.dir.parent.glob(f".*raftctl-sync/{kind}-*.tar.gz"):
            with tarfile.open(path) as archive:
                texts |= {(path.name, member.name): archive.extractfile(member).read() for member in archive if member.isfile()}
        return texts

    with env.cluster(1) as cluster, SyncedHost(cluster, "h") as host:
        deploy(cluster, {"conf": "0"})
        host.once()
        tree(host.dir, {"ssl/host.key": "key"})
        for i in range(1, 23):
            (host.dir / "conf").write_text(f"edit {i}")
            deploy(cluster, {"conf": str(i)})
            host.once()
        equal(files_in(host.dir), {"conf": "22"}, "the local files")
        equal(saved("added"), {("added-1.tar.gz", "./ssl/host.key"): b"key"}, "the saved new files")
        equal(set(saved("edited").values()), {b"edit %d" % i for i in range(3, 23)}, "the saved edits")


@limit(90)
def test_deploy_wait_fails_if_a_running_host_has_no_sync(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        b = cluster.host("b").join(a.invite("--role", "client"), "--mount-only")
        source = tree(env.dir / "source", {"conf": "1"})
        a.ctl("deploy", source, "web")
        syncs = [subprocess.Popen([program("raftctl"), "--data-dir", host.data, "sync", "web", env.dir / f"copy-{host.name}",
                                   "--exec", "true"]) for host in (a, b)]
        try:
            wait_for(lambda: a.ctl("rollout", code=None).count(" ok") == 2, 20, "both hosts have the files", 0.2)
            syncs[1].terminate()
            syncs[1].wait(10)
            contains(a.ctl("deploy", tree(source, {"conf": "2"}), "web", "--wait", code=6), "the host b runs, but its sync does not")
            b.stop()
            a.ctl("deploy", tree(source, {"conf": "3"}), "web", "--wait")
        finally:
            for sync in syncs:
                sync.terminate()
                sync.wait(10)


def test_a_link_or_a_directory_without_history_is_not_taken_for_unchanged(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        tree(mount.path, {"real": "good", "off/f": "1"})
        os.symlink("real", mount / "link")
        cluster.ctl("snapshot", "create", "s")
        cluster.ctl("history", "off", "off", "--yes")
        tool("sh", "-c", f"echo bad >{mount / 'link'}; echo 2 >{mount / 'off/f'}")
        for words in ["revert", "link", "--to", "s"], ["diff", "link", "--from", "s"], ["undo", "link"]:
            contains(text_of(cluster.ctl(*words, code=1)), "symbolic link")
        check((mount / "link").is_symlink(), "the link is gone")
        contains(text_of(cluster.ctl("diff", "off", "--from", "s", code=1)), "incomplete")


def test_undo_refuses_a_part_of_a_program_that_has_written_a_file_twice(env):
    with env.cluster(1) as cluster:
        top = tree(cluster.mount() / "d", dict.fromkeys("abc", "old\n"))
        tool("setsid", "--wait", "sed", "-i", "s/$/+/", *(top / name for name in "babc"))
        contains(text_of(cluster.ctl("undo", "d", code=1)), "also changed d/a")
        equal((top / "c").read_text(), "old+\n", "a file after the refusal")
