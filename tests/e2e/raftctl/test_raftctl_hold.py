"""raftctl hold: a key exists as long as a command runs."""

import json
import os
import signal

from harness import Proc, check, equal, errno_of, program, run, text_of, wait_for


def hold(env, cluster, key, value, *more):
    """Start raftctl hold, and wait until the key has the value."""
    proc = Proc("hold", [program("raftctl"), "--cluster", cluster.toml, "hold", key, value, *more],
                env.dir / f"hold-{value}.log", cwd=env.dir)
    wait_for(lambda: cluster.ctl("get", key, code=None).stdout == value.encode(), 10, f"{key} to be {value}")
    return proc


def owner_of(cluster, key):
    return json.loads(cluster.ctl("ls", key, "--json").stdout)[0]["owner"]


def test_the_key_exists_exactly_while_the_command_runs(env, shared):
    c, a = shared.cluster, shared.fresh()[0]
    key, path = f"{a.name}/web/host", a / "web" / "host"
    done = c.ctl("hold", key, "value", "--", "cat", "--", *[path] * 20, "-", data=b" input")
    equal(done.stdout, b"value" * 20 + b" input", "output of the command")
    for command, code in ((["sh", "-c", "exit 42"], 42), (["sh", "-c", "kill -PIPE $$"], 141), (["/absent"], 127), (["/"], 126), ([], 2)):
        c.ctl("hold", key, "value", "--", *command, code=code)
        equal(os.listdir(path.parent), [], f"keys after {command}")
    equal(c.ctl("hold", a.name, "value", "--", "echo", "ran", code=1).stdout, b"", "output if the key is a directory")
    c.ctl("shell", data=f"hold {key} value -- true\nget {key}\n".encode(), code=1)
    done = run(["sh", "-c", '"$@" 7>&1', "sh", program("raftctl"), "--cluster", c.toml, "hold", key, "", "--", "sh", "-c", "echo 7 >&7"], env.dir)
    equal(text_of(done), "7\n", "output to an inherited descriptor")


def test_signals_reach_the_command_and_a_killed_holder_loses_its_key(env, shared):
    a = shared.fresh()[0]
    script = "trap 'echo reloaded' HUP; trap 'echo stopped; exit' TERM; echo ready; while :; do sleep 0.05; done"
    proc = hold(env, shared.cluster, f"{a.name}/key", "v", "--session-timeout", 2, "--", "sh", "-c", script)
    wait_for(lambda: "ready" in proc.said(), 10, "the command")
    proc.signal(signal.SIGHUP)
    wait_for(lambda: "reloaded" in proc.said(), 10, "the command to receive SIGHUP")
    equal(os.listdir(a), ["key"], "keys after SIGHUP")
    proc.kill()
    wait_for(lambda: "stopped" in proc.said() and not os.listdir(a), 8, "the end of the command and of the key")


def test_a_successor_takes_over_in_one_step(env, shared):
    c, a = shared.cluster, shared.fresh()[0]
    key, start = f"{a.name}/key", c.last() + 1
    old, first = hold(env, c, key, "old"), owner_of(c, key)
    new, second = hold(env, c, key, "new"), owner_of(c, key)
    old.terminate()
    equal((a / "key").read_text(), "new", "the value after the end of the old holder")
    check(text_of(c.ctl("ls", "-l", key)).endswith(f" key  owner={second}\n"), "ls -l shows the owner")
    new.terminate()
    lines = [line.split() for line in text_of(c.ctl("watch", key, "--from", start, "--count", 3)).splitlines()]
    equal([(words[1], words[-1]) for words in lines],
          [("create", f"owner={first}"), ("modify", f"owner={second}"), ("remove", f"owner={second}")], "changes")


def test_a_held_key_loses_its_old_time_to_live(env, shared):
    a = shared.fresh()[0]
    (a / "key").touch()
    os.setxattr(a / "key", "user.raft.ttl", b"100")
    proc = hold(env, shared.cluster, f"{a.name}/key", "v")
    equal(errno_of(os.getxattr, a / "key", "user.raft.ttl"), "ENODATA", "reading the time to live")
    proc.terminate()


def test_after_a_lost_session_the_key_is_stored_again_but_not_stolen(env, shared):
    c, a = shared.cluster, shared.fresh()[0]
    key = f"{a.name}/key"
    old = hold(env, c, key, "old", "--session-timeout", 1, "--", "sleep", "100")
    old.signal(signal.SIGSTOP)
    wait_for(lambda: not os.listdir(a), 8, "the end of the session")
    new = hold(env, c, key, "new")
    old.signal(signal.SIGCONT)
    # The answer to its check of the key can arrive before the one to its keep-alive.
    wait_for(lambda: "ended the session" in old.said() or "has taken the key over" in old.said(), 10, "the old holder to notice")
    equal(c.ctl("get", key).stdout, b"new", "the value while the successor runs")
    new.terminate()
    wait_for(lambda: "is stored again" in old.said(), 10, "the old holder to store the key")
    equal((a / "key").read_text(), "old", "the value after the successor")
    old.signal(signal.SIGTERM)
    equal((old.wait(10), os.listdir(a)), (-signal.SIGTERM, []), "exit code and keys")


def test_a_key_that_was_removed_or_taken_over_is_stored_again_but_not_stolen(env, shared):
    c, a = shared.cluster, shared.fresh()[0]
    key = f"{a.name}/key"
    old = hold(env, c, key, "old", "--session-timeout", 3, "--", "sleep", "100")
    (a / "key").unlink()
    wait_for(lambda: "is stored again" in old.said(), 10, "the holder to store the removed key")
    equal((a / "key").read_text(), "old", "the value after the removal")
    new = hold(env, c, key, "new")
    wait_for(lambda: "has taken the key over" in old.said(), 10, "the old holder to notice")
    equal((a / "key").read_text(), "new", "the value while the successor runs")
    new.terminate()
    wait_for(lambda: old.said().count("is stored again") == 2, 10, "the old holder to store the key")
    equal((a / "key").read_text(), "old", "the value after the successor")
    old.signal(signal.SIGTERM)
    equal((old.wait(10), os.listdir(a)), (-signal.SIGTERM, []), "exit code and keys")


def test_after_a_restore_only_living_holders_keep_their_keys(env):
    with env.cluster(1) as c:
        living, dead = (hold(env, c, name, name, "--session-timeout", 3) for name in ("living", "dead"))
        owner = owner_of(c, "dead")
        c.ctl("backup", env.dir / "backup")
        dead.kill()
        c.stop()
        c.data(1).rename(env.dir / "data-old")
        c.ctl("restore", env.dir / "backup", "--id", 1)
        c.start()
        equal(owner_of(c, "dead"), owner, "the owner after the restore")
        wait_for(lambda: "is stored again" in living.said(), 10, "the living holder to store its key")
        wait_for(lambda: c.ctl("ls").stdout == b"living\n", 10, "the key of the dead holder to vanish", every=0.2)
        living.terminate()
