"""One command is one number in the log and one undo, whatever the program. Scripts and loops are one job."""

import json
import os
import pty
import re
import select
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import Failure, Proc, alone, check, equal, limit, run, slow, text_of, wait_for
from trees import describe

MANY = 70  # more than the changes of a job that get a point each
PYTHON = f"{sys.executable} -I -S -c"
VIM = "vim -u NONE -i NONE -N -e -s -c 'set backupskip= backupcopy={} updatecount=1' -c 'e conf' -c 's/$/x/' -c wq"

# Each runs in its own directory. `many` and `.git` exist only if the command names them. $S has files outside the mount.
COMMANDS = [
    "echo new > conf",
    "echo more >> conf",
    "echo new > fresh",
    r"printf 'a\nb\nc\n' > conf",
    ": > conf",
    "cat > conf <<< text",
    "cat $S/big > conf",
    "for i in 1 2 3; do echo $i; done > conf",
    "for i in 1 2 3; do /bin/echo $i; done > conf",
    "{ date; seq 5000; } > conf",
    "seq 3 | tee conf other > /dev/null",
    "sort -r -o conf conf",
    "dd if=$S/big of=conf bs=1000 count=100 status=none",
    "dd if=$S/big of=conf bs=1 count=3 seek=2 conv=notrunc status=none",
    "truncate -s 2 conf other",
    "touch fresh conf",
    "touch -d 2020-01-01 many/*",
    "cp $S/big conf",
    "cp -p $S/big conf",
    "cp --backup=numbered $S/big conf",
    "cp -r $S/tree copy",
    "cp -a $S/tree/. .",
    "cp $S/tree/many/* many",
    "install -m 600 $S/big conf",
    "install -D $S/big a/b/c",
    "mv conf renamed",
    "mv conf other",
    "mv sub moved",
    "mv many/* sub",
    "mv conf other sub",
    "rm conf",
    "rm many/*",
    "rm -r many sub",
    "find many -type f -delete",
    "mkdir -p a/b/c",
    "ln conf hard",
    "ln -sf other link",
    "chmod 600 conf",
    "chmod -R go-rwx many sub",
    "setfattr -n user.note -v 1 conf other",
    "split -l 1 conf part",
    "shred -u -n 1 conf",
    "gzip conf",
    "sed -i s/one/1/ conf",
    "sed -i.bak s/one/1/ conf",
    "sed -i s/old/new/ many/*",
    "perl -pi -e s/one/1/ conf other",
    r"printf '1d\nw\nq\n' | ed -s conf",
    VIM.format("no"),
    VIM.format("yes"),
    "patch -s conf $S/patch",
    "tar -xf $S/tree.tar",
    "tar -cf backup.tar sub conf",
    "rsync -aI $S/tree/ .  # many",
    "rsync -aI --delete $S/tree/sub/ many",
    "rsync -I --inplace $S/big conf",
    "git checkout -q next",
    "git reset -q --hard next",
    f"""{PYTHON} 'open("conf", "w").write("x" * 100000)'""",
    f"""{PYTHON} 'import os; open("t", "w").write("x"); os.replace("t", "conf")'""",
    f"""{PYTHON} 'import os; [open("many/" + name, "w").write("x") for name in os.listdir("many")]'""",
    f"""{PYTHON} 'import os, shutil; shutil.copytree("many", "new"); os.rename("sub", "old"); """
    """os.rename("new", "sub"); shutil.rmtree("old")'""",
    f"""{PYTHON} 'import os; os.rename("sub", "moved"); open("moved/a", "w").write("x")'""",
    # atomic_move() of Ansible
    f"""{PYTHON} 'import os, shutil; t = ".ansible_tmpq1conf"; os.close(os.open(t, os.O_CREAT | os.O_EXCL, 0o600)); """
    """shutil.copy2(os.environ["S"] + "/big", t); os.chown(t, os.getuid(), -1); os.rename(t, "conf"); os.chmod("conf", 0o640)'""",
]
JOBS = [
    "echo 1 > conf; echo 2 > conf",
    "for i in $(seq 50); do echo $i > conf; done",
    "for f in many/1*; do rm $f; done",
    "for f in conf other; do sed -i s/one/1/ $f; chmod 600 $f; done",
    "echo 1 > sub/a; mv sub moved; echo 2 > moved/deep/b",
    "cp -r $S/tree new; mv sub old; mv new sub; rm -r old",
    "mv conf off; echo x > fresh; mv off conf",
    "touch flag; sed -i s/one/1/ conf; rm flag",
    "sed s/one/1/ conf > new && mv new conf",
    "rm conf; echo new > conf",
    "mv sub moved; sed -i s/one/1/ moved/a",
    "mv conf sub; mv sub moved",
    "mkdir new; cp conf new/f",
    "chmod 600 other; mkdir new; mv conf new; rm -r new",
]

BUSY_WRITER = """
import itertools, os, sys, time
for n in itertools.count():
    with open(f"{sys.argv[1]}/{n % int(sys.argv[2])}", "w") as f:
        f.write(str(n))
    time.sleep(0.02)
"""


def fill(top, word, has_many):
    (top / "sub/deep").mkdir(parents=True)
    for name in ("conf", "other", "sub/a", "sub/deep/b"):
        (top / name).write_text(f"one\n{word} {name}\nthree\n")
    (top / "link").symlink_to("conf")
    if has_many:
        (top / "many").mkdir()
        for n in range(MANY):
            (top / f"many/{n}").write_text(f"{word} {n}\n")


def make_sources(env):
    """Returns the environment of the commands."""
    top = env.dir / "sources"
    fill(top / "tree", "source", True)
    (top / "big").write_bytes(os.urandom(300000))
    (top / "patch").write_text("1c1\n< one\n---\n> 1\n")
    fill(top / "git", "old", False)
    variables = {"PATH": os.environ["PATH"], "S": str(top), "HOME": str(top), "HISTFILE": "", "TERM": "dumb", "LC_ALL": "C"}
    subprocess.run(["sh", "-ec", """tar -cf ../tree.tar -C ../tree .; git init -q --template= -b main; git config user.name a
                    git config user.email a@b; git add .; git commit -qm 1; git checkout -qb next; git rm -qr sub; echo 2 > conf
                    echo 2 > fresh; git add .; git commit -qm 2; git checkout -q main"""], cwd=top / "git", env=variables, check=True)
    return variables


def in_script(line, cwd, variables=None):
    done = subprocess.run(["bash", "-ec", line], cwd=cwd, env=variables, stdin=subprocess.DEVNULL, capture_output=True,
                          start_new_session=True, timeout=slow(60))
    equal(done.returncode, 0, f"exit code of {line!r}: {text_of(done)}")


def on_terminal(line, cwd, variables):
    """An interactive shell gives each command its own process group."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(["setsid", "-wc", "bash", "--norc", "--noediting", "-i"], cwd=cwd, env=variables,
                          stdin=theirs, stdout=theirs, stderr=theirs) as shell:
        os.close(theirs)
        said, deadline = b"", time.monotonic() + slow(60)
        try:
            os.write(ours, f"{line}\nexit\n".encode())
            while select.select([ours], [], [], max(deadline - time.monotonic(), 0))[0]:
                said += os.read(ours, 4096)
        except OSError:  # the terminal has no process any more
            shell.wait(slow(10))
        finally:
            shell.kill()
            os.close(ours)
    equal(shell.returncode, 0, f"exit code of {line!r} on a terminal: {said!r}")


def state_of(top):
    """An undo leaves the times of the directories around its names."""
    return {path: f._replace(mtime_ns=0) if f.mode.startswith("d") else f for path, f in describe(top).items()}


def log_of(cluster, key, *options):
    return json.loads(cluster.ctl("log", key, "--json", *options).stdout)


def check_row(cluster, mount, key, line, has_terminal, variables):
    top, is_job = mount / key, line in JOBS
    before = state_of(top)
    if has_terminal:
        on_terminal(line, top, variables)
    else:
        in_script(line if is_job else f"/bin/echo 1 > ../{key}.first\n{line}\n/bin/echo 1 > ../{key}.last", top, variables)
    if is_job:
        hint = re.search(r"raftctl (undo --job \d+)", text_of(cluster.ctl("undo", key, code=None)))
        check(hint, "undo does not name the job")
        said = text_of(cluster.ctl(*hint[1].split()))
    else:
        said = text_of(cluster.ctl("undo", key))
        check(not has_terminal or "--job" not in said, f"a single command counts as a script: {said}")
        check(has_terminal or (mount / f"{key}.first").exists() and (mount / f"{key}.last").exists(), "undo took back too much")
    check("done at index" in said, f"undo has changed nothing: {said}")
    after = state_of(top)
    equal({path: after.get(path) for path in {*before, *after} if before.get(path) != after.get(path)}, {}, "wrong files after the undo")


def check_table(env, has_terminal, is_busy):
    if os.geteuid() == 0:  # a pause of two seconds ends a job, so the disk must cause none
        subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", "mode=700", "tmpfs", env.dir / "cluster/data"], check=True)
    cluster = env.cluster(n=1)
    mount, variables = cluster.mount(), make_sources(env)
    missing = [name for name in ("vim", "ed", "perl") if not shutil.which(name)]
    rows = {f"row{n}": line for n, line in enumerate(COMMANDS + JOBS) if not set(line.split()) & set(missing)}
    for key, line in rows.items():
        if line.startswith("git"):
            shutil.copytree(env.dir / "sources/git", mount / key, symlinks=True)
        else:
            fill(mount / key, "old", "many" in line)
    writers = []

    def try_row(key):
        try:
            return check_row(cluster, mount, key, rows[key], has_terminal, variables)
        except Failure as e:
            return f"{rows[key]}\n    {str(e)[:400]}\n{text_of(cluster.ctl('log', key, '-n', '5'))}"

    try:
        for files in ("1", "40") if is_busy else ():
            (mount / f"busy{files}").mkdir()
            writers.append(Proc("busy writer", [*PYTHON.split(), BUSY_WRITER, mount / f"busy{files}", files], env.dir / "busy.log"))
            wait_for(lambda: os.listdir(mount / f"busy{files}"), 10, "the busy writer writes")
        with ThreadPoolExecutor(4) as pool:
            failures = [text for text in pool.map(try_row, rows) if text]
        check(all(writer.running() for writer in writers), "a busy writer has ended")
    finally:
        for writer in writers:
            writer.kill()
    check(not failures, f"{len(failures)} of {len(rows)} commands are not undone exactly:\n" + "\n".join(failures))


@limit(120)
def test_commands_on_a_terminal(env):
    check_table(env, has_terminal=True, is_busy=False)


@limit(120)
def test_commands_in_scripts(env):
    check_table(env, has_terminal=False, is_busy=False)


@alone
@limit(240)
def test_commands_on_a_terminal_beside_busy_writers(env):
    check_table(env, has_terminal=True, is_busy=True)


@alone
@limit(240)
def test_commands_in_scripts_beside_busy_writers(env):
    check_table(env, has_terminal=False, is_busy=True)


# ---- numbers, parts and jobs ----

def newest(cluster, key):
    return log_of(cluster, key, "-n", "1")[0]["index"]


def test_a_command_has_one_number_and_one_line(env):
    cluster = env.cluster(n=1)
    mount, user = cluster.mount(), run(["id", "-un"], env.dir).stdout.decode().strip()
    fill(mount / "app", "old", True)
    before = state_of(mount / "app")
    in_script("cp -r app copy", mount.path)
    equal({newest(cluster, key) for key in ("copy/many/3", "copy/sub/deep/b", "copy")}, {newest(cluster, "/")}, "the numbers of cp -r")
    in_script("rm app/many/*", mount.path)
    number = newest(cluster, "/")
    equal({newest(cluster, key) for key in ("app/many/0", "app/many/9", "app")}, {number}, "the numbers of rm")
    line = text_of(cluster.ctl("log", "app", "-n", "1", "--by", user))
    check(re.fullmatch(rf" *{number}  \S+ \S+  \S* ?\({user}\)  rm  removed  {MANY} files in app/many/\n", line), line)
    equal(len(cluster.ctl("log", "app", "-n", "1", "--all").stdout.splitlines()), MANY, "lines with --all")
    equal({(c["user"], c["program"]) for c in log_of(cluster, "app", "-n", "1")}, {(user, "rm")}, "the user and the program")

    said = text_of(cluster.ctl("undo", "app/many/0"))
    check("also changed keys outside" in said and f"raftctl undo {number}" in said, said)
    equal(os.listdir(mount / "app/many"), ["0"], "the files after the undo of one")
    cluster.ctl("undo", number)
    equal(state_of(mount / "app"), before, "the tree after the undo of the rest")

    in_script("sed -i s/old/new/ app/many/*", mount.path)
    number = newest(cluster, "app")
    check(f"changed  app/many/0 and {MANY - 1} more" in text_of(cluster.ctl("log", "-n", "1")), "the summary of sed")
    in_script("rm -r app/sub", mount.path)
    cluster.ctl("revert", "app", "--before", number)
    equal(state_of(mount / "app"), before, "the tree after revert --before")
    for args in (["undo"], ["undo", "app", "--job", "1"], ["undo", "--job", "app"], ["revert", "app", "--before", "now"],
                 ["revert", "app", "--before", "1", "--to", "1"]):
        cluster.ctl(*args, code=2)
    for args in (["undo", "--job"], ["revert", "app", "--before"]):
        check("no change with this number" in text_of(cluster.ctl(*args, "999999", code=1)), f"{args} with a wrong number")


def test_revert_before_names_a_change_that_overlaps_the_command(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        fill(mount / "app", "old", False)
        in_script("{ echo 1; setsid -w touch theirs; echo 2; } > conf", mount / "app")
        done = cluster.ctl("revert", "app", "--before", newest(cluster, "app/conf"), "--dry-run")
        check(b"another command changed app/theirs" in done.stderr, f"the notice: {text_of(done)}")


def test_undo_spares_what_others_did_meanwhile(env):
    cluster = env.cluster(n=1)
    mount = cluster.mount()
    fill(mount / "app", "old", False)
    in_script("echo 1 > conf; setsid -w sh -c 'echo 2 > conf'; echo 3 > conf", mount / "app")
    check("another command changed app/conf" in text_of(cluster.ctl("undo", "--job", newest(cluster, "app"), code=1)), "a shared file")
    in_script("mkdir new; setsid -w touch new/theirs; touch new/ours", mount / "app")
    said = text_of(cluster.ctl("undo", "--job", newest(cluster, "app"), code=1))
    check("another command changed app/new" in said, said)

    in_script(f"""{PYTHON} 'import os; os.chmod("conf", 0o600); os.system("echo 4 > conf"); os.remove("conf")'""", mount / "app")
    check("only the changes after" in text_of(cluster.ctl("undo", "app/conf", "--yes")), "undo does not say that it takes back a part")
    equal((mount / "app/conf").read_text(), "4\n", "the version of the other command")

    in_script("echo 1 > other; setsid -w rm link; echo 2 > other", mount / "app")
    said = text_of(cluster.ctl("undo", "app"))
    check(f"To undo this change instead:\n  raftctl undo {newest(cluster, 'app/link')}" in said, said)


def test_a_pause_ends_a_job_but_not_an_open_file(env):
    cluster = env.cluster(n=1)
    mount = cluster.mount()
    fill(mount / "app", "old", False)
    before = state_of(mount / "app")
    in_script("rm link; { echo 1; sleep 2.5; echo 2; } > conf & sleep 2.5; wait; rm other", mount / "app")
    cluster.ctl("undo", "--job", newest(cluster, "app/other"))
    before.pop("link")
    equal(state_of(mount / "app"), before, "the tree after the undo of the second job")


def test_a_busy_job_does_not_flood_the_log(env):
    cluster = env.cluster(n=1)
    mount = cluster.mount()
    # Each change of the other job makes a point.
    in_script("for i in $(seq 1000); do echo $i > d; [ $((i % 50)) != 0 ] || setsid -w mkdir $i; done", mount.path)
    lines = text_of(cluster.ctl("log", "d")).splitlines()
    check("(busy: " in lines[0] and "more from busy programs" in lines[1] and "(busy: " not in "".join(lines[1:]),
          f"the log: {lines[:9]}")
    check("was not kept" in text_of(cluster.ctl("undo", "d", code=1)), "undo does not say that the version is missing")
    cluster.ctl("revert", "d", "--before", newest(cluster, "d"), code=1)
