"""A command that raftctl prints means the same in every shell, even if the user pastes its explanation along with it."""

import fcntl
import json
import os
import re
import shlex

from harness import BIN, check, equal, program, run, text_of
from managed import ManagedCluster
from pasting import check_pasted

ALL_BYTES = os.fsdecode(bytes(range(1, 256))).replace("/", "")
NAMES = ["conf #2", "$(harm)", "`harm`", "a; harm", "a|harm&", "a>b", "it's", "';harm;'", '";harm;"', "a!!", "-r", "=harm", "~", "*",
         "{a,b}", "^a", "*(e:harm:)", "a\\", "a\\;harm", "a ", "12", "grün", "a\nharm", "a\n\n", "\n", "-%s\t\x1b[2J", "\udcff!'",
         ALL_BYTES[31:125], ALL_BYTES]
AWKWARD = "it's #2; harm $(harm) !! >x"


def operand(key):
    return f"/{key}" if key.startswith("-") or key.isdigit() else key


def offers_in(text):
    """Returns the suggested commands in `text` that are on lines of their own, each with the explanation that precedes it."""
    return "".join(re.findall(r"^.*\n(?: +# .*\n)*(?: +(?:raftctl|raftd|rm|eval) .*\n)+", text, re.M))


def test_any_key_stays_one_word(env):
    with env.cluster(1) as c:
        for name in "conf", *NAMES:
            c.ctl("set", "--", f"{name}/file", "x")
        said = "".join(text_of(c.ctl("delete", "--", name, code=1)) for name in NAMES)
        check_pasted(env, said, [["raftctl", "delete", "--recursive", operand(name), "--cluster", c.toml] for name in NAMES])
        run(["sh"], env.dir, env={"PATH": f"{BIN}:{os.environ['PATH']}"}, cwd=env.dir, data=said.encode())
        equal(c.ctl("ls").stdout, b"conf/\n", "what the commands have left")


def test_commands_for_keys(env):
    with env.cluster(1) as c:
        here, key = ["--cluster", c.toml], f"{AWKWARD}/\x01key"
        for name in key, f"{key}~":
            c.ctl("set", name, "x")
        said = text_of(c.ctl("get", AWKWARD, code=1)) + text_of(c.ctl("destroy", key, "--yes"))
        check_pasted(env, said, [["raftctl", "ls", AWKWARD, *here], ["raftctl", "destroy", f"{key}~", *here]])


def test_names_in_the_other_sentences(env):
    with env.cluster(1) as c:
        said, names = "", ["x>victim y", "harm x", "a; harm x", "*(e:harm:)"]
        for name in names:
            c.ctl("set", name, "x")
            c.ctl("set", f"{name}~", "x")
            said += text_of(c.ctl("destroy", name, "--yes"))
        said += "".join(text_of(c.ctl("undo", "--", f"no/{name}", code=1)) for name in NAMES)
        check_pasted(env, said, [["raftctl", "destroy", f"{name}~", "--cluster", c.toml] for name in names])
        c.ctl("set", "q;harm;>x/file", "x")
        c.ctl("snapshot", "create", "before")
        said = text_of(c.ctl("history", "off", "q;harm;>x", "--yes")).replace("(1)", "1")  # a syntax error would hide the name
        check_pasted(env, said, [["raftctl", "history", "forget", "--recursive", "q;harm;>x", "--cluster", c.toml]])
        ordinary = "grün #2 (old)~"
        said = text_of(c.ctl("history", "off", ordinary, code=1))
        equal(said.split(",")[0], f"raftctl: {ordinary}: no such directory", "an ordinary name")


def test_commands_for_the_history(env):
    with env.cluster(1) as c:
        key = f"{AWKWARD}/key"
        point = [json.loads(c.ctl("set", key, value, "--json").stdout)["index"] for value in "abc"][1]
        said = text_of(c.ctl("undo", point, code=1)) + text_of(c.ctl("history", "off", AWKWARD, "--yes"))
        commands = [shlex.split(line) for line in said.splitlines() if line.startswith(" ")]
        check(any(key in words for words in commands) and any(AWKWARD in words for words in commands), said)
        check_pasted(env, said, commands)


def test_commands_for_a_cluster_file(env):
    with env.cluster(1) as c:
        c.ctl("backup", env.dir / "backup")
    toml = env.dir / AWKWARD
    toml.write_text(c.toml.read_text())
    said = offers_in(text_of(run([program("raftctl"), "restore", env.dir / "backup", "--cluster", toml, "--id", 1, "--data-dir",
                                  env.dir / "restored"], env.dir)))
    check_pasted(env, said, [["raftd", "--cluster", toml, "--id", 1], ["raftd", "--cluster", toml, "--id", "N", "--rebuild"]])


def test_the_report_of_doctor(env):
    empty = env.dir / AWKWARD
    empty.mkdir()
    doctor = [program("raftctl"), "doctor", "--data-dir", empty]
    commands = [["raftctl", "join", "ADDRESS", "TOKEN", "--data-dir", empty], ["raftctl", "init", "--data-dir", empty]]
    report = text_of(run(doctor, env.dir))
    check_pasted(env, report, [])  # because of the labels "next:" and "then:", pasting the whole report runs nothing
    check_pasted(env, re.sub("(next|then): ", "", report), commands)
    steps = json.loads(run([*doctor, "--json"], env.dir).stdout)["findings"][0]["steps"]
    check_pasted(env, "".join(step["command"] + "\n" for step in steps), commands)


def test_commands_for_a_host(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        a.data = env.dir / "data=~"  # init refuses other special characters
        a.init().ctl("set", f"{AWKWARD}/file", "x")
        a.ctl("backups", "now")
        said = a.ctl("access", "grant", "web", "read", f"a>victim {AWKWARD}") + offers_in(a.ctl("leave", "--yes", code=1))
        check("# deletes the data and the keys of the host if" in said, said)
        check_pasted(env, said, [["raftctl", "group", "add", "web", "NAME", "--cluster", a.data],
                                 ["raftctl", "access", "revoke", "everyone", "/", "--cluster", a.data],
                                 ["raftctl", "leave", "--force", "--data-dir", a.data]])
        said = offers_in(a.ctl("backups", "on", "--backup-dir", env.dir / "elsewhere"))
        check_pasted(env, said, [["rm", *sorted(a.data.glob("backups/*.backup"))]])


def test_doctor_advises_itself_for_the_same_host(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        a.kill()
        lock = os.open(a.data, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)  # simulate a running command that changes the host
            for option, value in ("--data-dir", a.data), ("--cluster", a.toml):
                report = text_of(run([program("raftctl"), "doctor", option, value, "--timeout", "0.3"], env.dir))
                check(f"next: raftctl doctor {option} {value}\n" in report, report)
        finally:
            os.close(lock)


def test_the_remedy_of_an_error(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        cluster.host("a").init().ctl("cert", "create", "web", "--out", env.dir / "web")
    files = (env.dir / "web").rename(env.dir / AWKWARD)
    key, = files.rglob("*.key")
    key.chmod(0o644)
    check_pasted(env, text_of(run([program("raftctl"), "ls", "--cluster", files], env.dir)), [["chmod", "600", key]])
