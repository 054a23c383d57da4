"""A mount that can write never answers with old data. So no program changes files because of what it has read in an outage."""

import fcntl
import os
import socket
import subprocess
import sys

from caches import wait_cached
from callers import Console, all_wait, results_of, sqlite
from handovers import hand_over
from harness import check, equal, limit, wait_for
from outage_site import SHORT_SESSION_MS, OutageSite, append, become, overwrite, read_text, write_once
from users import ANN, let_in


def shell(directory, script):
    return Console(["bash"], "echo {}", cwd="/").begin(f"cd {directory} && {script}")


def run_shell(directory, script):
    return subprocess.run(["bash", "-ec", script], cwd=directory, check=True, capture_output=True, text=True).stdout.strip()


@limit(90)
def test_a_cut_off_host_with_a_node_gives_no_old_answer(env):
    # command: (its output before the outage, and afterwards)
    questions = {"grep -cx bob keys || true": ("1", "0"), "cat primary": ("here", "there"), "tar c app | tar t | wc -l": ("2", "3"),
                 "sqlite3 users.db 'select count(*) from users'": ("1", "0"), "readlink current": ("1", "2")}
    with OutageSite(env, "allow_other", {"keys": "alice\nbob\n", "primary": "here", "app/old": ""}, SHORT_SESSION_MS, 3, host=3) as site:
        run_shell(site.there.path, "ln -s 1 current; sqlite3 users.db \"create table users(name); insert into users values ('bob')\"")
        for command, (before, _) in questions.items():
            equal(run_shell(site.here.path, command), before, f"the output of {command} before the outage")
        site.cut()
        run_shell(site.there.path, "echo alice >keys; echo there >primary; touch app/new; ln -sfn 2 current; "
                                   "sqlite3 -cmd '.timeout 30000' users.db 'delete from users'")
        shells = {command: shell(site.here.path, command) for command in questions}
        all_wait(shells, 2)
        site.end_outage()
        equal(results_of(shells), {command: after for command, (_, after) in questions.items()}, "the outputs")
        equal({console.end() for console in shells.values()}, {""}, "the last output of the shells")


@limit(90)
def test_a_cleanup_that_starts_in_an_outage_acts_on_the_current_files(env):
    jobs = ["keep=$(cat current) && for r in releases/*; do [ $r = releases/$keep ] || rm -r $r; done",
            "find spool -type f -mtime +7 -delete", "cp setting out/", "[ -e out/mode ] || echo default >out/mode"]
    files = {"releases/1/app": "1", "releases/2/app": "2", "current": "2", "spool/work": "old", "setting": "old", "out/other": ""}
    with OutageSite(env, "allow_other", files) as site:
        os.utime(site.there / "spool/work", (0, 0))
        wait_cached(site.here, lambda: [read_text(site.here / name) for name in files])
        site.cut()
        run_shell(site.there.path, "printf 1 >current; printf fresh >spool/work; printf new >next; mv next setting; printf set >out/mode")
        shells = {job: shell(site.here.path, job) for job in jobs}
        all_wait(shells, 2)
        site.end_outage()
        equal(results_of(shells), dict.fromkeys(jobs, ""), "the output of the jobs")
        equal(os.listdir(site.there / "releases"), ["1"], "the releases")
        equal([read_text(site.there / name) for name in ("spool/work", "out/setting", "out/mode")], ["fresh", "new", "set"], "the files")
        equal({console.end() for console in shells.values()}, {""}, "the last output of the shells")


@limit(60)
def test_a_waiting_call_obeys_the_mode_that_the_top_directory_gets_meanwhile(env):
    """The mount answers stat(2) of this directory from its memory, and the kernel checks permissions with that answer."""
    with OutageSite(env, "allow_other", {"known": "secret", "unseen": "secret"}) as site:
        let_in(env, site)
        site.there.path.chmod(0o777)
        wait_cached(site.here, (site.here / "known").read_text)
        wanted = {"mkdir": (os.mkdir, site.here / "d"), "unlink": (os.unlink, site.here / "known"),
                  "listing": (os.listdir, site.here.path), "known name": (read_text, site.here / "known"),
                  "first lookup": (read_text, site.here / "unseen")}
        calls = {name: site.caller() for name in wanted}
        for app in calls.values():
            app(become, ANN)
        equal(calls["known name"](*wanted["known name"]), "secret", "a read before the outage")
        site.begin_outage()
        site.there.path.chmod(0o700)
        all_wait({name: calls[name].begin(*call) for name, call in wanted.items()})
        site.end_outage()
        equal(results_of(calls), dict.fromkeys(calls, "EACCES"), "the results")


@limit(90)
def test_a_read_under_a_lock_from_before_the_outage_does_not_fail(env):
    locks = {"flock": (fcntl.flock, fcntl.LOCK_EX), "shared": (fcntl.flock, fcntl.LOCK_SH), "lockf": (fcntl.lockf, fcntl.LOCK_EX)}
    with OutageSite(env, files=dict.fromkeys(locks, "old")) as site:
        holders = {name: site.holder(site.here / name, *lock) for name, lock in locks.items()}
        site.begin_outage()
        reads = {name: app.begin(os.pread, app.fd, 9, 0) for name, app in holders.items()}
        all_wait(reads)
        site.end_outage()
        equal(results_of(reads), dict.fromkeys(locks, b"old"), "the reads")


@limit(90)
def test_a_write_that_has_waited_does_not_change_a_file_that_has_lost_its_name(env):
    names = [f"{call}-{fate}" for call in ("append", "overwrite", "descriptor") for fate in ("removed", "replaced")]
    with OutageSite(env, files={f"{name}/f": "old" for name in names}) as site:
        calls, witness = {name: site.caller() for name in names}, site.caller()
        nameless = {name: witness(os.open, site.there / name / "f", os.O_RDONLY) for name in names}
        fds = {name: calls[name](os.open, site.here / name / "f", os.O_WRONLY | os.O_APPEND) for name in names if "descriptor" in name}
        site.begin_outage()
        for name, app in calls.items():
            if name in fds:
                app.begin(write_once, fds[name], b"+late")
            else:
                app.begin(append if "append" in name else overwrite, site.here / name / "f", "+late")
        all_wait(calls, 1.5)  # a shorter wait counts as an ordinary race with the removal
        for name in names:
            if "removed" in name:
                os.unlink(site.there / name / "f")
            else:
                (site.there / name / "g").write_text("new")
                os.rename(site.there / name / "g", site.there / name / "f")
        site.end_outage()
        for name, result in results_of(calls).items():
            equal(witness(os.pread, nameless[name], 99, 0), b"old", f"the file without a name, after {name}")
            failed = isinstance(result, str)
            check(failed or name not in fds, f"{name} succeeded")
            before = "new" if "replaced" in name else ""
            wanted = before if failed else "+late" if "overwrite" in name else before + "+late"
            path = site.there / name / "f"
            equal(path.read_text() if path.exists() else "", wanted, f"the file with the name, after {name} gave {result}")


@limit(90)
def test_a_transaction_of_sqlite_that_starts_in_an_outage_sees_the_other_hosts_commit(env):
    with OutageSite(env, session_ms=SHORT_SESSION_MS) as site:
        db, other = sqlite(site.here / "db"), sqlite(site.there / "db")
        equal(db("create table t(x); insert into t values (1);"), "", "creating the database")
        site.begin_outage()
        equal(other(".timeout 60000\ninsert into t values (2);"), "", "the other host's insert")
        all_wait({"the insert": db.begin(".timeout 60000\ninsert into t select max(x) + 1 from t;")})
        site.end_outage()
        equal(db.result("the insert"), "", "the output of the insert")
        equal(other("select x from t; pragma integrity_check;").split(), ["1", "2", "3", "ok"], "the database on the other host")
        equal((db.end(), other.end()), ("", ""), "the last output of sqlite3")


def check_paths_are_walked_after_the_outage(env, options):
    files = {"log": "old", "a/f": "old", "b/f": "old"}
    with OutageSite(env, options, files=files) as site:
        wait_cached(site.here, lambda: [read_text(site.here / path) for path in files])
        site.begin_outage()
        for name in ("log", "a", "b"):
            os.rename(site.there / name, site.there / f"{name}.1")
        for path in files:
            (site.there / path).parent.mkdir(exist_ok=True)
            (site.there / path).write_text("new")
        calls = {"truncate": site.caller().begin(os.truncate, site.here / "log", 1),
                 "unlink": site.caller().begin(os.unlink, site.here / "a/f"),
                 "mkdir": site.caller().begin(os.mkdir, site.here / "b/d")}
        all_wait(calls)
        site.end_outage()
        equal(results_of(calls), dict.fromkeys(calls), "the calls")
        equal([read_text(site.there / path) for path in ("log", "log.1", "a.1/f")], ["n", "old", "old"], "the files")
        equal([sorted(os.listdir(site.there / d)) for d in ("a", "b", "b.1")], [[], ["d", "f"], ["f"]], "the directories")


def test_a_change_walks_its_path_after_the_outage(env):
    check_paths_are_walked_after_the_outage(env, "")


def test_with_checked_permissions_a_change_walks_its_path_after_the_outage(env):
    check_paths_are_walked_after_the_outage(env, "default_permissions")


def create(path):
    os.close(os.open(path, os.O_RDWR | os.O_CREAT))


def bind_socket(name):
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(name)


def test_no_program_notices_that_the_kernel_has_repeated_its_call(env):
    """The mount answers ESTALE, so that the call waits where the kernel holds no lock."""
    with OutageSite(env, "default_permissions", files={"d/f": "old", "e/f": "old"}) as site:
        os.symlink(env.dir, site.there / "local")
        binder = site.caller()
        binder(os.chdir, site.here / "e")
        site.begin_outage()
        calls = {name: site.caller().begin(create, site.here / "d" / name) for name in "ab"}
        calls["bind"] = binder.begin(bind_socket, "socket")
        calls["link to a local file"] = site.caller().begin(create, site.here / "local/log")
        calls["existing directory"] = site.caller().begin(os.mkdir, site.here / "d")
        all_wait(calls)
        hand_over(site.here)
        site.end_outage()
        equal(results_of(calls), {**dict.fromkeys(calls), "existing directory": "EEXIST"}, "the calls")
        equal([sorted(os.listdir(site.there / d)) for d in "de"], [["a", "b", "f"], ["f", "socket"]], "the directories")


def test_a_read_only_mapping_waits_instead_of_showing_old_pages(env):
    with OutageSite(env, files={"conf": "old"}) as site:
        python = Console([sys.executable, "-uic", "import mmap, sys; sys.ps1 = ''"], "print('{}')", cwd="/")
        python(f"f = open('{site.here / 'conf'}'); pages = mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ)")
        equal(python("pages[:3]"), "b'old'", "the mapping before the outage")
        site.begin_outage()
        with open(site.there / "conf", "r+") as f:
            f.write("new")
        wait_for(lambda: not python.begin("pages[:3]").has_answer(1) or not python.result("the read"), 10, "the mapping to wait")
        site.end_outage()
        equal(python.result("the read"), "b'new'", "the mapping after the outage")
        python.end()
