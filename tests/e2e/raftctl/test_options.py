"""A word that begins with a dash is an option, unless it is a number or -, and -- ends the options.

tests/unit/test_raftctl_args.c tries the rule on every command.
"""

import json
import shlex

from completion import complete
from harness import check, equal, limit, program, run, text_of
from make_trees import make
from managed import ManagedCluster


def test_a_short_option_is_never_a_name(env):
    with env.cluster(1) as cluster:
        ctl, source = cluster.ctl, make(env.dir / "conf", {"a": "1"})
        check(b"too few arguments" in ctl("deploy", source, "-n", code=2).stderr, "-n is a key")
        ctl("deploy", source, "app", "-n", code=5)
        ctl("deploy", source, "app", "--exclude", "-n", code=2)
        for words in ("set", "flag", "-x"), ("setval", "flag", "-x"), ("set", "-x", "on"), ("get", "-x"), ("set", "delay", "-5s"):
            check(b"write -- before it" in ctl(*words, code=2).stderr, f"{words} does not mention --")
        check(b"write -- before it" in ctl("shell", data=b"set flag -x\n", code=2).stderr, "the shell does not mention --")
        equal(ctl("show").stdout, b"", "the keys after the usage errors")

        ctl("deploy", source, "--", "-n")
        ctl("import", source, "-y")
        ctl("set", "offset", "-5")
        ctl("setval", "-1.5", "-", data=b"piped")
        ctl("shell", data=b"set flag -- -y\n")
        equal(ctl("show").stdout, b"-1.5: piped\n-n/a: 1\na: 1\nflag: -y\noffset: -5\n", "the keys")
        equal(ctl("log", "-n2").stdout, ctl("log", "-n", "2").stdout, "the log")
        equal(text_of(ctl("undo", "-n", code=2)), text_of(ctl("undo", "--dry-run", code=2)), "undo without a key, although -n is one")
        ctl("delete", "-ry", "--", "-n")
        ctl("get", "--", "-n/a", code=1)


def test_raftd_and_raftfs_take_no_option_for_a_value(env):
    for name, *words in ("raftd", "--id", 1, "--data-dir", "--rebuild"), ("raftfs", env.dir, "--cluster", "-f"):
        done = run([program(name), *words], env.dir)
        check(done.returncode != 0 and "needs a value" in text_of(done) and words[-2] in text_of(done), f"{name}: {text_of(done)}")


def test_a_program_keeps_its_own_options(env):
    with env.cluster(1) as cluster:
        ctl, echo = cluster.ctl, ("printf", "%s,", "-n", "--", "--json", "-h")
        for words in ("lock", "run", "key"), ("lock", "run", "--", "-key"), ("hold", "held", "-5"), ("hold", "held", "--", "-v"):
            equal(ctl(*words, "--", *echo).stdout, b"-n,--,--json,-h,", f"the arguments of the program after {words}")
        get = program("raftctl"), "--cluster", cluster.toml, "get", "held"
        equal(ctl("hold", "held", "--", "-v", "--", *get).stdout, b"-v", "the value")
        index = json.loads(ctl("set", "watched", "1", "--json").stdout)["index"]
        equal(ctl("watch", "watched", "--from", index, "--count", 1, "--exec", "printf %s -n").stdout, b"-n", "the output of --exec")


def test_completion_offers_names_with_a_dash_only_after_the_options(env):
    with env.cluster(1) as cluster:
        cluster.ctl("txn", data=b"set -name 1\nset -5 1\nset plain 1\n")
        check({"-n", "-y", "--yes", "--force"} <= complete(env.dir, "raftctl deploy -"), "the completion lacks an option")
        equal(complete(env.dir, "raftctl get ", cluster.toml), {"-5", "plain"}, "the keys before --")
        equal(complete(env.dir, "raftctl get -- -", cluster.toml), {"-5", "-name"}, "the keys after --")


@limit(60)
def test_a_printed_command_works_for_a_name_with_a_dash(env):
    def run_offer(said):
        line, = (line for line in said.splitlines() if line.startswith("  raftctl ") and " -- " in line)
        done = run([program("raftctl"), *shlex.split(line.replace("NAME", "a"))[1:]], env.dir, cwd=env.dir)
        equal(done.returncode, 0, f"the exit code of {line}, which printed {text_of(done)}")

    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        invitation = a.invite()
        cluster.host("web").join(invitation, "--mount-only", "--name=-web")
        run_offer(a.ctl("token", "revoke", invitation[1], code=None))
        check("-web" not in a.ctl("cert", "list"), "the certificate is still listed")
        a.ctl("set", "app/key", "1")
        run_offer(a.ctl("access", "grant", "--", "-group", "read", "app"))
        check("-group" in a.ctl("group", "list"), "the group has no member")
