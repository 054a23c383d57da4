"""undo and revert name the contents that they lose, diff names what patch cannot do, and destroy names copies."""

import json
import os
import shlex
import subprocess

from clusters import set_many, with_history
from disks import MIB, SmallDisk
from harness import check, equal, text_of, wait_for
from questions import asks, is_silent, on_terminal, says
from trees import describe


def shell(mount, line):
    subprocess.run(line, shell=True, cwd=mount / ".", check=True)


def test_undo_and_revert_ask_before_they_lose_contents(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        set_many(ctl, ["meta/old", "meta/on/old", "off/old", "plain/old"])
        ctl("snapshot create s")
        ctl("set meta/old second")
        for line in ("metadata meta", "on meta/on", "off off"):
            ctl(f"history {line} --yes")
        set_many(ctl, ["meta/new", "meta/on/new", "off/new"])
        ctl("set meta/old changed")
        asks(c, "revert meta --to s", "only metadata", "of meta/new will be permanently lost",
             "of meta/old will be permanently lost")
        asks(c, "revert off --to s --skip-missing", "history is off", "of off/new will be permanently lost")
        equal(c.ctl("get", "meta/old").stdout, b"changed", "the value after the answer no")
        is_silent(c, "revert meta/on --to s")
        equal(on_terminal(c, b"n", "revert meta/old --to s --force")[0], 0, "the exit code with --force")
        says(c.ctl("revert", "meta", "--to", "s", code=1), "of meta/new will be permanently lost", "--yes")
        done = c.ctl("revert", "meta", "--to", "s", "--json", "--force")
        says(done, "of meta/new will be permanently lost")
        equal([s["key"] for s in json.loads(done.stdout)["steps"] if s.get("loses_contents")], ["meta/new"], "the lost files")

        ctl("delete plain/old")
        ctl("set plain/old brief")
        os.setxattr(mount / "plain/old", "user.raft.ttl", b"1000")
        asks(c, "revert plain --to s", "time to live", "of plain/old will be permanently lost")

        ctl("set plain/big -", data=os.urandom(100_000))
        ctl("history set --bytes 64K")
        asks(c, "revert plain/big --to s", "more than the history can hold")


def test_undo_asks_while_the_disks_are_full(env):
    with SmallDisk(env.dir / "cluster" / "data", 64 * MIB) as disk, env.cluster(1) as c:
        with_history(c)("set key value")
        is_silent(c, "undo key --dry-run")
        with open(disk.path / "filler", "wb") as f:
            os.posix_fallocate(f.fileno(), 0, disk.free() - 6 * MIB)
        wait_for(lambda: b"nearly full" in c.ctl("undo", "key", "--dry-run").stderr, 20, "the notice")
        asks(c, "undo key", "of key will be permanently lost")


def test_destroy_prints_the_commands_for_copies_that_stay(env):
    with env.cluster(1) as c:
        ctl = with_history(c)
        set_many(ctl, ["db/other"])
        for key in ("db/it's", "db/it's~", "db/.it's.swp"):
            c.ctl("set", key, "secret")
        ctl("snapshot create s")
        c.ctl("delete", "db/.it's.swp")
        report = json.loads(c.ctl("history", "forget", "db/it's", "--json", "--yes").stdout)
        equal((report["destroyed_copies"], report["possible_copies"]), ([{"key": "db/.it's.swp"}], [{"key": "db/it's~"}]), "the copies")
        check("destroyed" in text_of(c.ctl("get", "db/.it's.swp", "--at", "s", code=1)), "the swap file is readable")
        commands = [shlex.split(line) for line in text_of(c.ctl("destroy", "db/it's", "--yes")).splitlines() if "raftctl destroy" in line]
        equal(commands, [["raftctl", "destroy", "db/it's~", "--cluster", str(c.toml)]], "the printed commands")


def test_the_undo_of_a_revert_is_exact(env):
    def files():
        return {path: file._replace(mtime_ns=0) if file.mode.startswith("d") else file for path, file in describe(mount / "w").items()}

    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        for n in (1, 1100):
            for first in range(0, n, 550):
                set_many(ctl, [f"w/p/x/gone/{i}" for i in range(first, min(n, first + 550))])
            set_many(ctl, ["w/p/x/a", "w/p/x/b", "w/p/x/c"])
            ctl(f"snapshot create s{n}")
            shell(mount, "mv w/p/x w/y; rm w/y/a; echo new > w/y/b; echo new > w/y/d; rmdir w/p")
            ctl("delete --recursive w/y/gone")
            states = [files()]
            check(ctl.json(f"revert w --to s{n} --force")["atomic"], "the revert is not atomic")
            states.append(files())
            for i in range(3):
                ctl("undo w --force")
                now, wanted = files(), states[i % 2]
                equal([path for path in sorted(now | wanted) if now.get(path) != wanted.get(path)][:5], [],
                      f"{n} files: the differences after undo {i + 1}")
            ctl("delete --recursive w")


def test_diff_warns_if_patch_cannot_apply_it(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        shell(mount, "mkdir -p a/app b; echo 1 > a/app/conf; echo 1 > a/file; echo 1 > b/text")
        ctl("snapshot create s")
        shell(mount, r"cd a; mv app v1; ln -s v1 app; rm file; mkdir file empty; mkfifo pipe; printf 'a\0' > binary;"
                     "cd ../b; mkdir new; echo 2 > new/file; echo 2 > text; chmod +x text")
        for line in ("--from s", "--from now --to s"):
            says(c.ctl("diff", "a", *line.split()), "a/app: patch cannot replace a directory", "a/file: patch cannot replace",
                 "a/empty: patch", "a/pipe: patch", "a/binary: patch", "(keys: 5)")
        is_silent(c, "diff b --from s", "diff a --from s --stat")


def test_undo_names_the_directories_whose_history_is_off(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        set_many(ctl, ["app/conf", "app/cache/file", "web/conf"])
        ctl("history off app/cache")
        shell(mount, "rm app/conf app/cache/file")
        number = json.loads(c.ctl("log", "app/conf", "--json").stdout)[0]["index"]
        for operand in "app", number:
            done = c.ctl("undo", operand, "--dry-run", "--json")
            says(done, "history is off in app/cache")
            equal(json.loads(done.stdout)["history_off"], [{"key": "app/cache"}], "the directories")
        ctl("set web/conf changed")
        check("history is off" not in text_of(c.ctl("undo", "web")), "undo names an unrelated directory")


def test_the_mode_metadata_keeps_what_was_removed_before(env):
    with env.cluster(1) as c:
        ctl, data = with_history(c), os.urandom(100_000)
        ctl("set file -", data=data)
        ctl("snapshot create s")
        ctl("delete file")
        ctl("history metadata --yes")
        ctl("destroy unrelated --yes --force")  # waits until the removed files are freed
        check(c.ctl("get", "file", "--at", "s").stdout == data, "the old contents differ")


def test_a_time_without_history_is_named_after_the_history_is_on_again(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        for mode in "on", "inherit":
            app, cache = f"{mode}/app", f"{mode}/app/cache"
            set_many(ctl, [f"{app}/conf", f"{cache}/gone", f"{cache}/changed", f"{cache}/sub/file", f"{mode}/web"])
            ctl(f"snapshot create before-{mode}")
            ctl(f"history off {cache} --yes")
            shell(mount, f"cd {cache}; echo 1 | tee changed new sub/file > /dev/null; rm ../conf gone")
            number = json.loads(c.ctl("log", f"{app}/conf", "--json").stdout)[0]["index"]
            ctl(f"snapshot create during-{mode}")
            ctl(f"history {mode} {cache}")
            ctl(f"set {mode}/web later")
            for operand in app, number:
                done = c.ctl("undo", operand, "--dry-run", "--json")
                says(done, f"history was off in {cache}")
                equal(json.loads(done.stdout)["history_off"], [{"key": cache}], "the directories")
            for key in "/", app, cache, *(f"{cache}/{name}" for name in ("gone", "changed", "new", "sub")):
                says(c.ctl("log", key), "the history was off here")
            for point in "before", "during":
                says(c.ctl("revert", app, "--to", f"{point}-{mode}", code=1), f"cannot restore {cache}")
            is_silent(c, f"log {app}/conf", f"log {mode}/web")
            check("was off" not in text_of(c.ctl("undo", f"{mode}/web", "--dry-run")), "undo names an unrelated directory")
