"""There is one kind of question: a person is asked, a script is not, and only an explicit yes continues."""

import json
import re
import shlex
import subprocess
from pathlib import Path

from harness import check, equal, limit, program, run, text_of
from make_trees import make
from managed import ManagedCluster
from terminals import Terminal, on_terminal, showing

QUESTION = r"\[y/N\] "
# The ways in which a script gets a terminal.
SCRIPTS = ("exec {}", "set -m; {}; exit $?", "exec timeout 60 {}", "bash --norc -ic '{}; exit $?'", "script -qec 'exec {}' /dev/null",
           "echo '{} </dev/tty' | sh", "fish --command='{}; exit $status'")
# Each line needs confirmation in the cluster of prepare(), also after the lines before it have run.
NEED_CONFIRMATION = (
    "backup {dir}/precious",
    "import {dir}/tree imported",
    "deploy {dir}/tree deployed",
    "undo off/key",
    "revert many --to start",
    "quota set limited --bytes 2M",
    "access grant web write app",
    "access reset closed",
    "delete --recursive ruled",
    "cert revoke web1",
    "group remove web",
    "backups on --backup-keep 1",
    "history set --keep 1h",
    "history metadata app",
    "history forget app/conf/port",
    "destroy app/conf/port",
    "history off",
    "member remove c",
)
# The other commands with --yes need a special cluster.
OTHER_TESTS = {
    "init": "test_backup_day.py", "join": "test_notices.py", "leave": "test_notices.py", "lock": "test_versions.py",
    "merge": "test_merge.py", "rollout": "test_deploy_wait.py", "split": "test_open_split.py", "switchover": "test_switchover.py",
    "sync": "test_sync_directory.py",
}


def raftctl_line(cluster, words):
    return f"{shlex.join([str(program('raftctl')), '--cluster', str(cluster.toml)])} {words}"


def run_script(env, script, typed=""):
    """Run a script that has a terminal. Returns its exit code, and what the terminal shows."""
    with showing("", Terminal(env.dir, "-c", script, command="bash")) as terminal:
        terminal.type(typed)
        return terminal.end(30), terminal.said


def prepare(env, a):
    (env.dir / "precious").write_text("not a backup")
    make(env.dir / "tree", {"a": "new"})
    a.ctl("cert", "create", "web1", "--group", "web", "--out", env.dir / "web1")
    lines = ["set imported/a old", "set deployed/b 1", "set deployed/c 1", "set many/old 1", "set app/conf/port 1", "set ruled/key 1",
             "set closed/key 1", "set limited/key 1", "quota set limited --bytes 1M --inodes 50", "access grant web read app/conf",
             "access grant web1 read ruled", "access grant web1 read imported", "access revoke everyone closed",
             "history metadata off --create", "snapshot create start", "set many/a 1", "set many/b 1", "set off/key 1"]
    a.ctl("shell", data="\n".join(lines).encode())
    older = Path(re.search(r"verified (\S+)", a.ctl("backups", "now"))[1])
    older.rename(older.with_name("2020" + older.name[4:]))
    a.ctl("backups", "now")


def state_of(env, a):
    history = json.loads(a.ctl("history", "--json"))
    return [a.ctl("show", "--json"), a.ctl("access", "list"), a.ctl("group", "list"), a.ctl("quota", "get", "limited"), a.members(),
            a.ctl("log", "app", code=None), a.ctl("snapshot", "list", code=None), history["keep_seconds"], a.ctl("backups"),
            (env.dir / "precious").read_bytes()]


@limit(180)
def test_each_command_that_needs_confirmation_refuses_a_script_and_asks_a_person(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, _, _ = cluster.grow("a", "b", "c")
        prepare(env, a)
        for line in NEED_CONFIRMATION:
            words = line.format(dir=env.dir).split()
            argv, before = [str(program("raftctl")), "--data-dir", str(a.data), *words], state_of(env, a)
            said = a.ctl(*words, data=b"yes\n", code=1)
            check("add --yes" in said and "[y/N]" not in said, f"{line} in a script: {said}")
            if words[0] != "backups":  # it does not work in raftctl's shell
                check("add --yes" in a.ctl("shell", data=f"{shlex.join(words)}\nyes\n".encode(), code=1), f"{line} in raftctl's shell")
            code, said = run_script(env, f"{shlex.join(argv)}; status=$?; read left; echo left=$left; exit $status", "yes\n")
            check(code == 1 and "add --yes" in said and "[y/N]" not in said and "left=yes" in said, f"{line} with a terminal: {said}")
            code, said = on_terminal(a, argv, b"")
            check(code == 1 and "[y/N]" in said, f"{line} after an empty answer: exit code {code}: {said}")
            equal(state_of(env, a), before, f"the cluster after {line} was not confirmed")
            check("[y/N]" not in a.ctl(*words, "--yes"), f"{line} asks despite --yes")


def test_each_command_with_yes_has_a_test(env):
    listed = text_of(run([program("raftctl"), "--help"], env.dir)).split("\noptions")[0].split("commands:")[1]
    commands = set(re.findall(r"(?m)^  ([a-z]+)", listed))
    with_yes = {name for name in commands if "\n  --yes, -y" in text_of(run([program("raftctl"), name, "--help"], env.dir))}
    equal(with_yes, {line.split()[0] for line in NEED_CONFIRMATION} | set(OTHER_TESTS), "the commands that list --yes")


@limit(60)
def test_no_way_to_give_a_script_a_terminal_makes_a_command_ask(env):
    with env.cluster(1) as cluster:
        for i, form in enumerate(SCRIPTS):
            cluster.ctl("set", f"key{i}", "wrong")
            code, said = run_script(env, form.format(raftctl_line(cluster, f"destroy key{i}")))
            check(code == 1 and "add --yes" in said and "[y/N]" not in said, f"destroy in {form}: exit code {code}: {said}")
            cluster.ctl("get", f"key{i}")
            code, said = run_script(env, form.format(raftctl_line(cluster, f"undo key{i}")))
            check(code == 0 and "[y/N]" not in said, f"undo in {form}: exit code {code}: {said}")
            cluster.ctl("get", f"key{i}", code=1)


def test_a_script_undoes_one_command_of_a_job_without_a_question(env):
    with env.cluster(1) as cluster:
        top = cluster.mount() / "."
        subprocess.run(["sh", "-ec", "mkdir app; touch app/a; touch app/b"], cwd=top, check=True, start_new_session=True)
        code, said = run_script(env, raftctl_line(cluster, "undo app"), "y\n")
        check(code == 0 and "[y/N]" not in said, f"exit code {code}: {said}")
        equal(cluster.ctl("ls", "app").stdout, b"a\n", "the remaining files")


@limit(60)
def test_only_an_explicit_yes_continues(env):
    with env.cluster(1) as cluster:
        file = env.dir / "backup"
        for shell, *options in ("sh",), ("bash", "--rcfile", "/dev/null", "-o", "vi"):
            for answer, code in ("\n", 1), ("\x04", 1), ("y\x04", 1), ("n\n", 1), ("yum\n", 1), ("y\n", 0), ("YES\n", 0):
                file.write_text("old")
                with showing("[#$] ", Terminal(env.dir, *options, command=shell)) as terminal:
                    terminal.type(f"timeout 60 {raftctl_line(cluster, f'backup {file}')}; exit\n")
                    terminal.expect(QUESTION)
                    terminal.type(answer)
                    equal(terminal.end(), code, f"the exit code after {answer!r} in {shell}")
                equal(file.read_bytes() == b"old", code == 1, f"whether the file is unchanged after {answer!r}")
