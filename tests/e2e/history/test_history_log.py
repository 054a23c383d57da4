"""Reading and configuring the history with raftctl: log, diff, --at, snapshot and history."""

import json
import os
import pty
import re
import shutil
import stat
import subprocess
from pathlib import Path

from harness import check, equal, limit, program, run, text_of


def sh(directory, script):
    done = run(["sh", "-ec", script], directory.parent.parent, cwd=directory)
    equal(done.returncode, 0, f"exit code of {script!r}: {text_of(done)}")


def now(cluster):
    """A log index that names the present tree."""
    return str(json.loads(cluster.ctl("log", "-n", "1", "--all", "--json").stdout)[0]["index"])


def groups(cluster, key, *options):
    """The log as a list of groups, the oldest first. Each is a text with paths below the key's first name."""
    found: dict[int, list[str]] = {}
    for line in json.loads(cluster.ctl("log", key, "--json", *options).stdout):
        names = [line[which].partition("/")[2] for which in ("old_key", "key") if which in line]
        found.setdefault(line["index"], []).append(" ".join([line["action"], *names]))
    return [", ".join(found[index]) for index in sorted(found)]


COMMANDS = [
    ("echo 1 > f", ["created f"]),
    ("echo 2 > f; echo 3 > f; echo 4 >> f", ["changed f"] * 3),
    ("echo 1 > g", ["created g"]),
    ("chmod 640 f; mv g h", ["attributes f", "renamed g h"]),
    ("touch -d 2020-01-01 f", ["attributes f"]),
    ("sed -i s/3/5/ f", ["changed f"]),
    ("echo 1 > short; rm short", ["created short", "removed short"]),
    ("head -c 300000 /dev/zero > big; cp big copy; cp -p big f2", ["created big", "created copy", "created f2"]),
    ("echo 6 > f.new; mv f.new f; touch t; install -m 755 h i", ["created f.new", "renamed f.new f", "created t", "created i"]),
    ("rm t; rm i", ["removed t", "removed i"]),
    ("chmod 666 f", ["attributes f"]),
] + [
    (f"vim -u NONE -i NONE -N -e -s -c 'set backupskip= backupcopy={how} updatecount=1' -c 'e f' -c 's/$/x/' -c wq", ["changed f"])
    for how in ("no", "yes") if shutil.which("vim")
]


def test_each_command_is_one_group_of_the_log(env):
    cluster = env.cluster(n=1)  # on the shared one, the changes of earlier tests would count for the pace
    a, b = cluster.mount("a"), cluster.mount("b")
    top = a / "top"
    top.mkdir()
    sh(top, "echo 0 > first")
    for number, (script, wanted) in enumerate(COMMANDS):
        mount = a if number % 2 else b
        before = now(cluster)
        sh(mount / top.name, script)
        equal(groups(cluster, top.name, "--since", before), wanted, f"the log of {script!r}")
    equal(groups(cluster, f"{top.name}/f"), [g.replace("renamed f.new", "changed") for _, gs in COMMANDS for g in gs if g.endswith(" f")],
          "the log of one file")
    equal(groups(cluster, f"{top.name}/g"), ["created g", "renamed g h"], "the log of a name that is gone")
    line = text_of(cluster.ctl("log", f"{top.name}/short", "-n", "1"))
    check(re.fullmatch(rf" *\d+  \d\d-\d\d \d\d:\d\d:\d\d  \S* ?\(\S+\)  rm  removed  {top.name}/short\n", line), line)
    equal(groups(cluster, top.name, "--by", "uid:4711"), [], "the log of another user")
    equal(groups(cluster, top.name, "--by", f"uid:{os.getuid()}", "--since", "1h"), groups(cluster, top.name), "the own log")
    check("no such key" in text_of(cluster.ctl("log", f"{top.name}/never", code=1)), "the log of a mistyped key")


def test_a_large_tree_is_one_line_and_a_busy_file_says_so(env):
    cluster = env.cluster(n=1)
    top = cluster.mount() / "top"
    source = env.dir / "source"
    for n in range(150):
        (source / str(n % 5)).mkdir(parents=True, exist_ok=True)
        (source / str(n % 5) / str(n)).write_text(f"{n}\n")
    cluster.ctl("set", "top/keep", "1")
    before = now(cluster)
    sh(top, f"cp -r {source} tree")
    cluster.ctl("snapshot", "create", "whole")
    sh(top, "rm -r tree")
    lines = text_of(cluster.ctl("log", "--since", before)).splitlines()
    equal([line.split(")  ")[1].split()[:3] for line in lines], [["rm", "removed", "top/tree/"], ["cp", "created", "top/tree/"]], "the log")
    equal(len(cluster.ctl("log", "--all", "--since", "whole").stdout.splitlines()), 156, "lines of the removal with --all")
    cluster.ctl("export", env.dir / "old", "top/tree", "--at", "whole")
    equal(tree_of(env.dir / "old"), tree_of(source), "the export of a snapshot")
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run([program("raftctl"), "--cluster", cluster.toml, "log", "--all"],
                          stdout=writer, stderr=subprocess.PIPE, timeout=20)
    os.close(writer)
    equal((done.returncode, done.stderr), (1, b""), "log into a closed pipe")

    cluster.ctl("shell", data=b"".join(b"set busy %d\n" % n for n in range(200)))
    cluster.ctl("snapshot", "create", "sample")  # a point at the last change
    cluster.ctl("set", "top/keep", "2")
    newest = json.loads(cluster.ctl("log", "busy", "--json", "-n", "1").stdout)[0]
    check(newest["sampled"] and "(busy: " in text_of(cluster.ctl("log", "busy", "-n", "1")), f"the log of a busy key: {newest}")
    equal(cluster.ctl("get", "busy", "--at", newest["index"]).stdout, b"199", "the sample")
    said = text_of(cluster.ctl("get", "busy", "--at", newest["index"] - 1, code=1))
    check(f"did not keep this version. The nearest points are {newest['from']} before it and {newest['index']} after it" in said, said)


def tree_of(top):
    """{path: the target of a link, or the mode and contents of a file}"""
    return {str(p.relative_to(top)): os.readlink(p) if p.is_symlink() else (stat.S_IMODE(p.stat().st_mode), p.read_bytes())
            for p in Path(top).rglob("*") if p.is_symlink() or p.is_file()}


def on_terminal(cluster, *args):
    master, slave = pty.openpty()
    try:
        subprocess.run([program("raftctl"), "--cluster", cluster.toml, *args], stdout=slave, timeout=20, check=True,
                       env=os.environ | {"PAGER": ""})
        return os.read(master, 65536)
    finally:
        os.close(master)
        os.close(slave)


def test_patch_turns_one_point_into_another(env):
    cluster = env.cluster(n=1)
    top = cluster.mount() / "top"
    top.mkdir()
    ctl, key = cluster.ctl, top.name
    sh(top, r"""seq 20 > text; printf a > open; : > empty; echo x > mode; echo gone > 'a b'; ln -s text link; echo s > same
                mkdir -p dir/sub moved; echo 1 > dir/sub/f; seq 9 > moved/f; echo 2 > moved/g; printf 'a\0' > binary
                echo 1 > over; echo 2 > o2""")
    ctl("snapshot", "create", f"{key}-old")
    sh(top, r"""sed -i s/7/seven/ text; printf '\033[2J' >> open; rm empty 'a b'; : > new-empty; chmod 755 mode; ln -sf open link
                rm -r dir; echo 10 >> moved/f; mv moved there; echo n > "$(printf 'new\nline')"; sed -i s/q/r/ same; mv o2 over""")
    os.setxattr(top / "text", "user.note", b"1")
    ctl("snapshot", "create", f"{key}-new")
    for old, new in (("old", "new"), ("new", "old")):
        patched, wanted = env.dir / f"{old}-patched", env.dir / f"{new}-wanted"
        ctl("export", patched, key, "--at", f"{key}-{old}")
        ctl("export", wanted, key, "--at", f"{key}-{new}")
        patch = ctl("diff", key, "--from", f"{key}-{old}", "--to", f"{key}-{new}").stdout
        done = run(["patch", "-p2", "--batch"], env.dir, cwd=patched, data=patch)
        equal(done.returncode, 0, f"exit code of patch: {text_of(done)}\n{patch.decode()}")
        equal(tree_of(patched), tree_of(wanted), f"the tree after the patch from {old} to {new}")
    listed = text_of(ctl("diff", key, "--from", f"{key}-old", "--name-status")).replace(f"{key}/", "")
    equal([" ".join(line.split()) for line in listed.splitlines()],
          ["removed a b", "removed dir/", "removed dir/sub/", "removed dir/sub/f", "removed empty", "changed link", "attributes mode",
           "removed moved/", r"created new\nline", "created new-empty", "removed o2", "changed open", "changed over", "changed text",
           "created there/", "renamed moved/f -> there/f", "renamed moved/g -> there/g"], "--name-status")
    text, = json.loads(ctl("diff", f"{key}/text", "--from", f"{key}-old", "--json").stdout)
    check((text["added"], text["removed"]) == (2, 2) and "added the attribute user.note" in text["diff"], f"--json: {text}")
    for shown in (on_terminal(cluster, "diff", f"{key}/open", "--from", f"{key}-old"), ctl("log", f"{key}/open", "-p").stdout):
        check(b"\033" not in shown and rb"+a\x1b[2J" in shown, f"a control character: {shown!r}")

    (top / "binary").write_bytes(b"b\0")
    (top / "large").write_bytes(b"x" * (2 << 20))
    said = text_of(ctl("diff", key, "--from", f"{key}-new"))
    check("2 -> 2 bytes; the contents are binary" in said and "+" + "x" * (2 << 20) in said, said[:1000])
    (top / "large").write_bytes(b"y" * (2 << 20))
    said = text_of(ctl("log", f"{key}/large", "-p", code=None))
    check("the contents are not kept" in said, said[-1000:])
    equal(ctl("get", f"{key}/a b", "--at", f"{key}-old").stdout, b"gone\n", "get --at")
    equal(text_of(ctl("ls", f"{key}/dir", "--at", f"{key}-old")), "sub/\n", "ls --at")
    equal(text_of(ctl("show", f"{key}/dir", "--at", f"{key}-old")), f"{key}/dir/sub/f: 1\n", "show --at")
    equal(ctl("shell", data=f"get {key}/over --at {key}-old\nget {key}/over\n".encode()).stdout, b"1\n2\n", "the present after --at")
    for point, part in (("2001-01-01", "only goes back to"), ("999999999", "no change with this number"),
                        ("nothing", "no such snapshot")):
        check(part in text_of(ctl("get", f"{key}/text", "--at", point, code=1)), f"--at {point} does not say {part!r}")
    for name in ("old", "new"):
        ctl("snapshot", "delete", f"{key}-{name}")


def test_modes_and_limits_decide_what_is_kept(env):
    cluster = env.cluster(n=1)
    ctl = cluster.ctl

    def summary():
        return json.loads(ctl("history", "--json").stdout)

    ctl("history", "metadata", "secret", "--create")
    ctl("history", "off", "cache", "--create")
    for value in "12":
        for key in ("secret/key", "cache/key", "app/deep/er/key"):
            ctl("set", key, value * 5000)
        ctl("snapshot", "create", f"v{value}")
    equal(groups(cluster, "secret/key"), ["created key", "changed key"], "the log without contents")
    for key in ("secret/key", "cache/key"):
        check("not kept" in text_of(ctl("get", key, "--at", "v1", code=1)), f"get {key}")
        check("not kept" in text_of(ctl("diff", key, "--from", "v1", code=1)), f"diff {key}")
    check("cache: the history is off" in text_of(ctl("log")), "log does not name the directory without history")
    done = ctl("show", "--at", "v1", code=1)
    check(done.stdout.startswith(b"app/deep/er/key: 111") and b"secret/key: not kept" in done.stderr
          and b"cache: not kept" in done.stderr, text_of(done))
    check("incomplete" in text_of(ctl("export", env.dir / "old", "--at", "v1", code=1)), "export of what is not kept")
    equal(list(tree_of(env.dir / "old")), ["app/deep/er/key"], "the exported files")

    ctl("history", "set", "--keep", "90d", "--bytes", "64K")
    facts = summary()
    equal([facts[name] for name in ("mode", "keep_seconds", "bytes_max", "snapshots")], ["on", 90 * 86400, 65536, 2], "history --json")
    equal(facts["directories"], [{"key": "cache", "mode": "off"}, {"key": "secret", "mode": "metadata"}], "the modes")
    check(facts["usage"][0]["key"] == "app/deep" and 5000 < facts["usage"][0]["bytes"] < facts["bytes"], f"the usage: {facts}")
    check("at its limit" not in text_of(ctl("status")), "status of a small history")
    ctl("set", "large", "-", data=os.urandom(70000))
    ctl("snapshot", "create", "large")
    ctl("set", "large", "small")
    check(re.search(r"history: .* of 64.* KiB, back to .*at its limit", text_of(ctl("status"))), text_of(ctl("status")))
    ctl("history", "inherit", "cache")
    equal(len(summary()["directories"]), 1, "modes after inherit")

    check("and 3 snapshots" in text_of(ctl("history", "off", code=1)), "history off without --yes")
    equal(summary()["snapshots"], 3, "snapshots after a refused history off")
    ctl("history", "off", "--yes")
    for command in (["log"], ["diff", "--from", "1h-ago"], ["ls", "--at", "v1"], ["snapshot", "create", "v3"]):
        check("the history is off" in text_of(ctl(*command, code=1)), f"{command} without a history")


def check_refusal_adds_no_point(cluster, mount, key, reason):
    def count_points():
        return re.findall(r"in (\d+) points", text_of(cluster.ctl("history")))[0]

    for value in range(1000):  # the last of many quick changes has no point yet
        (mount / "file").write_text(str(value))
    before = count_points()
    check(reason in text_of(cluster.ctl("history", "off", key, code=1)), f"the reason for {key}")
    equal(count_points(), before, f"points after the refusal for {key}")


def test_history_off_for_a_file_adds_no_point(env):
    cluster = env.cluster(n=1)
    check_refusal_adds_no_point(cluster, cluster.mount(), "file", "only directories can have a history mode")


def test_history_off_with_a_hard_link_outside_adds_no_point(env):
    cluster = env.cluster(n=1)
    mount = cluster.mount()
    cluster.ctl("set", "app/deep/first", "value")
    for name in ("app/second", "outside"):
        os.link(mount / "app/deep/first", mount / name)
    check_refusal_adds_no_point(cluster, mount, "app", "has a hard link outside")
    (mount / "outside").unlink()
    cluster.ctl("history", "off", "app")


@limit(120)
def test_history_off_beyond_a_limit_adds_no_point(env):
    cluster = env.cluster(n=1)
    mount = cluster.mount()
    cluster.ctl("history", "on", "large/own")  # a directory with its own mode does not count
    for first in range(0, 50000, 1000):
        cluster.ctl("txn", data="".join(f"set large/{first + i} x\n" for i in range(1000)).encode())
    check_refusal_adds_no_point(cluster, mount, "large", "more than 50,000 files")
    (mount / "large/0").unlink()
    cluster.ctl("history", "off", "large")

    cluster.ctl("shell", data="".join(f"history on many/{i}\n" for i in range(1022)).encode())
    check_refusal_adds_no_point(cluster, mount, "many", "the limit of 1,024 directories")
    cluster.ctl("history", "off", "large/own")
