"""What a person sees of `status`, `doctor`, `rollout`, `log` and `diff` in a terminal of 80 columns, and what a script gets."""

import fcntl
import json
import os
import re
import shlex
import struct
import termios
import unicodedata
from contextlib import contextmanager

from clusters import make_leader, with_history
from disks import SmallDisk
from harness import check, equal, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from pasting import check_pasted
from sites import join_standbys, wait_applied
from terminals import Terminal, showing
from tmux import Tmux
from watched_rollouts import watched_cluster

COLOUR = re.compile(r"\x1b\[\d+m")
RED, GREEN, YELLOW = r"\x1b\[31m", r"\x1b\[32m", r"\x1b\[33m"
COMMAND = re.compile(r" +(next: |then: |raftctl )")  # a command is never wrapped
HARMLESS = re.compile(r"$|(problem|warning|skipped|ok): | +(\||#|next:|then:|only if) ")  # these words are not commands
LONG_NAME = "web-production-frankfurt-rack-17-of-the-second-hall-number-01"


def width_of(line):
    return sum(2 if unicodedata.east_asian_width(c) in "WF" else 1 for c in line)


def expect(text, *patterns):
    for pattern in patterns:
        check(re.search(pattern, text, re.M), f"{pattern!r} is missing in:\n{text}")


class Shell:
    """An interactive shell. After a command, `raw` is its output with the colours, and `code` its exit code."""

    def __init__(self, terminal, raftctl):
        self.terminal, self.raftctl = terminal, shlex.join(map(str, raftctl))
        self.raw, self.code = "", None

    def run(self, words, form="{}"):
        """Type `form`, in which {} is raftctl with `words`. Returns the output without colours."""
        self.terminal.type(f'echo "<"begin; {form.format(f"{self.raftctl} {words}")}; echo "<"end $?\n')
        found = self.terminal.expect(r"(?s)<begin\r\n(.*)<end (\d+)\r\n", 40)
        self.raw, self.code = found[1].replace("\r", ""), int(found[2])
        return COLOUR.sub("", self.raw)

    def screen(self, words, form="{}"):
        """Like run(), but the output must fit the terminal."""
        text = self.run(words, form)
        equal([line for line in text.splitlines() if width_of(line) > 80 and not COMMAND.match(line)], [], f"long lines of {words}")
        return text

    def wait_screen(self, words, *patterns):
        def is_shown():
            text = self.run(words)
            return all(re.search(pattern, text, re.M) for pattern in patterns)
        wait_for(is_shown, 60, f"{words} to show {patterns}", every=0.3)
        return self.screen(words)


@contextmanager
def shell(env, *options, inside=()):
    with showing("[#$] ", Terminal(env.dir, "--norc", "--noediting", command="bash")) as terminal:
        fcntl.ioctl(terminal.master, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
        yield Shell(terminal, [*inside, program("raftctl"), *options])


@limit(180)
def test_status_and_doctor_begin_with_what_is_wrong(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("alpha", "beta", "gamma")
        cluster.host("web").join(a.invite(), "--mount-only", "--name", LONG_NAME)
        with shell(env, "--data-dir", a.data) as sh:
            text = sh.wait_screen("status", r"\AHealthy: the cluster survives 1 more failure: 3 of 3 voters work\n\n"
                                  r"HOST +NODE +ROLE +STATE +MOUNT +LAG +FREE\nalpha +1 +leader +ok +ok +0 +[\d.]+ .iB\n"
                                  r"beta +2 +follower +ok +ok .*\ngamma .*\nweb-\S+\.\.\.\S+-01 +- +client +- +ok +- +-\n\n")
            expect(sh.raw, rf"\A{GREEN}Healthy")
            expect(sh.wait_screen("status", r"^store checks: all passed, the oldest .* ago$"), r"\n\nhistory: ")
            check("DIGEST" not in text, text)
            expect(sh.screen("status --raft"), r"^NODE +TERM +LAST +COMMIT +APPLIED +DIGEST +PROTOCOL.*\n +1( +\d+){4} +[0-9a-f]{16} ")
            expect(sh.screen("status --mounts"), r"^HOST +MOUNT POINT +VERSION +STATE\nalpha +\S+mnt-alpha +\d\S+ +ok$")
            text = sh.screen("doctor")
            expect(text, r"\A0 problems, \d+ warnings?\n", r"^ok: \d\d checks passed.*\n.*: raftctl top\n\Z")
            equal(len(re.findall("^ok: ", sh.screen("doctor --all"), re.M)), int(re.search(r"^ok: (\d+)", text, re.M)[1]), "lines of --all")

            c.kill()
            sh.wait_screen("status", r"\ADegraded: the cluster survives no more.*\nwarning: node 3 \(gamma\) is down$",
                           r"^gamma +3 +voter +down +lost +- +-$", r"^node 3 at \S+: Connection refused$", r"gamma:\s+lost:\s+last\s+seen",
                           "^store checks: passed on the nodes that respond")
            expect(sh.raw, rf"\A{YELLOW}Degraded", f"{RED}down")

            b.kill()
            text = sh.wait_screen("status", r"\ACritical: no majority", r"^alpha +1 .* no leader +- ")
            check(len(text.splitlines()) < 24, f"the verdict has left the screen:\n{text}")
            equal(sh.code, 0, "the exit code of status without a quorum")
            text = sh.screen("doctor")
            expect(text, r"\A[1-9] problems?, .*\n\nproblem: \w+\n  \| ", r"^ +next: ")
            equal(sh.code, 1, "the exit code of doctor without a quorum")
            results = re.findall(r"^(problem|warning|skipped|ok):", text, re.M)
            equal(results, sorted(results, key=["problem", "warning", "skipped", "ok"].index), "the order of the findings")
            equal([line for line in text.splitlines()[1:] if not HARMLESS.match(line)], [], "lines that could run when pasted")
            expect(sh.screen("monitor --once"), r"^1 +alpha ", r"^3 +gamma +down: ")

            a.kill()
            expect(sh.screen("status"), r"\ACritical: no majority", "^raftctl: no node responds", "raftctl doctor$")
            equal(sh.code, 3, "the exit code of status if no node responds")


def test_status_does_not_blame_a_cluster_that_refuses_this_host(env):
    with env.cluster(1, start=False) as cluster, shell(env, "--endpoint", cluster.address(1)) as sh:
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        expect(sh.screen("status"), r"\AUnknown: ", "^raftctl: .*only TLS")
        equal(sh.code, 4, "the exit code of status without a certificate")


@limit(120)
def test_a_terminal_wraps_no_line_and_shows_the_hosts_of_monitor(env):
    """tmux measures wide characters by itself, and `capture-pane -J` joins the lines that it had to wrap."""
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        host = cluster.host("web").init("--name", LONG_NAME)
        raftctl = shlex.join([str(program("raftctl")), "--data-dir", str(host.data)])
        host.ctl("snapshot", "create", "before")
        host.ctl("set", "設定/x" + "東京🙂e\u0301" * 15, "1")
        t = Tmux(env.dir, 80, 100, ["env", "PS1=ready>", "bash", "--norc"])
        try:
            t.expect("^ready>$")
            for i, (words, pattern) in enumerate([("status --raft --mounts", "^Healthy: "), ("log --all", "🙂"), ("doctor --all", "^ok: "),
                                                  ("diff --from before --stat", "🙂")]):
                t.keys(rf"printf '\033[H\033[2J'; {raftctl} {words}; echo done {i}", "Enter")
                expect("\n".join(t.expect(f"^done {i}$", 40)), pattern)
                joined = t.run("capture-pane", "-p", "-J").splitlines()
                equal([line for line in joined if line.rstrip() not in ["", *t.screen()] and not COMMAND.match(line)], [],
                      f"lines of {words} that the terminal has wrapped")
            t.keys(f"{raftctl} monitor", "Enter")
            t.expect(r"^ 1 +web-\S+\.\.\.\S+-01 +leader +\d+ ")
            t.expect(r"^ cluster raftfs-\w+ +1 of 1 nodes up .* \d\d:\d\d:\d\d")
        finally:
            t.close()


def test_the_help_of_status_names_the_command_for_monitoring(env):
    expect(text_of(run([program("raftctl"), "status", "--help"], env.dir)), r"without a majority\. It then still exits\s+with 0",
           "For cron and Nagios, use 'raftctl doctor'")


@limit(120)
def test_status_shows_a_full_disk_and_a_node_that_lags(env):
    with SmallDisk(env.dir / "disk") as disk, env.cluster(start=False) as cluster, shell(env, "--cluster", cluster.toml) as sh:
        (cluster.directory / "data").mkdir()
        os.symlink(disk.path, cluster.data(3))
        cluster.start()
        cluster.wait_ready()
        make_leader(cluster, 1)
        disk.freeze()
        try:
            for i in range(5):
                cluster.ctl("set", "key", i)
            sh.wait_screen("status", r"\ADegraded", r" 3 +follower +disk hangs +- +[1-9]\d* ")
        finally:
            disk.thaw()
        disk.fill()
        sh.wait_screen("status", r"^warning: node 3 .*has a full disk", r" 3 +follower +disk full ")
        expect(sh.screen("doctor"), r"\A1 problem, .*\n\nproblem: disk$")
        disk.empty()


@limit(180)
def test_status_shows_a_standby_and_a_split(env):
    with ManagedCluster(env.dir, namespaces=["a", "d"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        d, = join_standbys(cluster, a, "d")
        wait_applied(d, a)
        with shell(env, "--data-dir", d.data, inside=d.inside) as sh:
            sh.wait_screen("status", r"^d +2 +standby +ok +ok +\d+ s ")
            cluster.network.isolate("a")
            d.ctl("takeover", "--yes-i-may-lose-data")
            sh.wait_screen("status", r"\ADegraded.*(\n  .*)*\nwarning: .*split", r"^d +2 +leader ")
            expect(sh.screen("doctor"), r"^warning: agreement\n  \| .*split", r"^  only if .*\n  \| ")


@limit(120)
def test_only_a_person_gets_the_new_layout_and_colour(env):
    with env.cluster(1) as cluster, shell(env, "--cluster", cluster.toml) as sh:
        with_history(cluster)
        for value in "old", "new":
            cluster.ctl("set", "東京/" + "k" * 70, value)
        for words in "log -p", "diff --from 1h-ago --to now --stat", "rollout":
            piped = cluster.ctl(*words.split(), code=None)
            for form in "bash -c '{}; exit'", "script -qec '{}' /dev/null", "{} | cat", "{} </dev/null":
                sh.run(f"{words} 2>/dev/null", form)
                equal(sh.raw, piped.stdout.decode(), f"{words} in {form}")
        for words, released, new in ("status", r"\Aid +address +role", r"\AHealthy"), ("doctor", r"\Aok +config", r"\A\d+ problem"):
            for form in "bash -c '{}; exit'", "script -qec '{}' /dev/null", "{} | cat", "{} --color=auto | cat", "{} --color=never | cat":
                sh.run(words, form)
                expect(sh.raw, released)
                check("\x1b" not in sh.raw, f"{form} has colour: {sh.raw!r}")
            for form in "NO_COLOR=1 {}", "TERM=dumb {}", "{} --color=never", "{} --color --no-color":
                expect(sh.screen(words, form), new)
                check("\x1b" not in sh.raw, f"{form} has colour: {sh.raw!r}")
            for form in "{}", "NO_COLOR= timeout 60 {}", "{} --color | cat", "bash -c 'NO_COLOR=1 {} --color=always'":
                expect(sh.screen(words, form), new)
                check("\x1b" in sh.raw, f"{form} has no colour: {sh.raw!r}")
            sh.run(f"{words} --json --color")
            check(json.loads(sh.raw), "JSON has no colour")
        check(max(map(width_of, sh.run("status --color", "COLUMNS=60 {} | cat").splitlines())) <= 60, "watch(1) sets $COLUMNS")
        equal((sh.run("status --color=blue"), sh.code), ("raftctl: --color=blue: must be always, never or auto\n", 2), "a wrong value")


@limit(60)
def test_log_and_diff_wrap_names_and_leave_contents_alone(env):
    with env.cluster(1) as cluster, shell(env, "--cluster", cluster.toml) as sh:
        with_history(cluster)
        key = "設定/" + "東京" * 30 + "\x1b[2J.conf"
        cluster.ctl("set", "short", "same\n-- gone\n")
        cluster.ctl("snapshot", "create", "before")
        cluster.ctl("set", key, "1")
        cluster.ctl("set", "short", "same\n" + "x" * 100 + "\x1b[31m\n")
        for words in "log --all", "diff --from before --stat", "diff --from before --name-status":
            check(key.replace("\x1b", r"\x1b") in re.sub(r"\n +", "", sh.screen(words)), f"{words} has cut the key: {sh.raw}")
            expect(sh.raw, f"{GREEN}created")
        for words, form in ("diff short", "{}"), ("log short -p -n 1 --color", "{} | cat"):
            text = sh.run(words, form)
            expect(sh.raw, r"^\x1b\[1m--- a/short", "^ same$", f"^{RED}--- gone", rf"^{GREEN}\+x{{100}}\\x1b\[31m\x1b\[0m$")
            equal([line for line in text.splitlines() if len(line) > 80 and line[0] != "+"], [], f"long lines of {words}")


@limit(120)
def test_rollout_fits_long_names_and_its_commands_can_be_pasted(env):
    with watched_cluster(env) as w, shell(env, *w.access) as sh:
        w.start(LONG_NAME[-40:])
        sh.wait_screen("rollout", r"\Aapp: version \d+ runs on 1 of 1 host\nHOST +VERSION +RESULT +MESSAGE\n\S+-01 +\d+ +ok +-$")
        w.ctl("set", "app/conf", "bad")
        text = sh.wait_screen("rollout", r"\Aapp: version \d+ is rejected$", r"\.\.\.\S+-01 +\d+ +failed +\w")
        expect(sh.raw, f"{RED}failed")
        check_pasted(env, text[text.index("Fix the files"):], [["raftctl", "rollout", "retry", "app", *w.access]])
        expect(sh.screen("rollout wait app --color", "{} | cat"), "is rejected$")
        sh.wait_screen("status", r"\AWorking, with warnings: ", "^warning: .*rejected")
        expect(sh.screen("rollout retry app"), r"^The hosts .*\n(  \| .*\n)*  raftctl rollout wait app ")
