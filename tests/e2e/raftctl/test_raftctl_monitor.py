"""raftctl monitor in a real terminal. The terminal is tmux, from which the tests read the screen."""

import json
import re
import socket
import threading
import time

from clusters import ALLOW
from harness import check, equal, limit, program, run, slow, text_of, wait_for
from tmux import Tmux


@limit(90)
def test_pasted_lines_work_in_the_shell_while_two_of_five_nodes_are_dead(env):
    with env.cluster(n=5, more=ALLOW) as c:
        first = c.wait_leader()
        c.kill(first, next(id for id in c.ids if id != first))
        leader = c.wait_leader()
        t = Tmux(env.dir, 120, 40, [program("raftctl"), "--cluster", c.toml])
        try:
            t.expect("raftctl>")
            lines = [f"connect {c.address(leader).replace(':', ' ')}", "getleader", "getval key1", "setval key1 100", "getval key1", "suspend 1", "getleader",
                     "getval key1", "setval key1 101", "getval key1", "quit"]
            t.run("set-buffer", "".join(line + "\n" for line in lines))
            t.run("paste-buffer")
            t.ended(0)
            answers = [line for line in t.screen() if line and not line.startswith(("raftctl", "ended")) and line not in lines]
            equal(answers[1:4], [f"{leader} {c.address(leader)}", "None", "100"], "answers")
            check(answers[0].startswith(f"connected to node {leader}") and answers[4] == f"node {leader} is suspended for 1000 ms", f"answers: {answers}")
            check(re.fullmatch(r"[1-5] 127.0.0.1:\d+", answers[5]), f"getleader after suspend: {answers}")
            equal(answers[6:], ["100", "101"], "values after suspend")
        finally:
            t.close()
        c.start()
        c.wait_ready()


def monitor(cluster, columns, lines, **more):
    return Tmux(cluster.directory, columns, lines, [program("raftctl"), "--cluster", cluster.toml, "monitor"], **more)


def check_picture(cluster, t, pattern, columns, lines):
    screen = t.expect(pattern, foot="q quit")
    leader = cluster.wait_leader()
    text, host = "\n".join(screen), re.escape(socket.gethostname()[:4])
    check(all(len(line) <= columns for line in screen) and len(screen) <= lines, f"larger than {columns}x{lines}: {text}")
    check(re.search(rf"cluster e2e +3 of 3 nodes up +leader {leader}, term \d+", screen[0]), f"title: {screen[0]}")
    for word in ("id", "host", "role", "term", "last", "commit", "applied", "lag", "disk", "conn"):
        check(word in screen[1].split(), f"no column {word}: {screen[1]}")
    for id in cluster.ids:
        role = "leader" if id == leader else "follower"
        address = f" +{re.escape(cluster.address(id))} " if columns > 90 else ""
        check(re.search(rf"^ +{id} +{host}\S* +{role} +\d+ +\d+ +\d+ +\d+ +\d+ +[\d.]+[BKM] +\d+{address}", screen[1 + id]),
              f"line of node {id}: {screen[1 + id]}")
    for name in ("writes/s", "reads/s", "p50/p99"):
        check(any(line.startswith(f" {name}") for line in screen), f"no {name}: {text}")
    check("t make it the leader" in screen[-1], f"keys: {screen[-1]}")


@limit(120)
def test_the_monitor_at_80x24_and_200x50_and_in_between(env):
    with env.cluster(more=ALLOW) as c:
        stop = threading.Event()
        def load():
            i = 0
            while not stop.is_set():
                i += 1
                c.ctl("set", "k", str(i), code=None)
        writer = threading.Thread(target=load)
        writer.start()
        t = monitor(c, 80, 24)
        try:
            leader = c.wait_leader()
            t.expect(r"writes/s +[1-9]\d* .*[▁▂▃▄▅▆▇█]")
            check_picture(c, t, r"p50/p99 +[\d.]+.?s/[\d.]+.?s .*[▁▂▃▄▅▆▇█]", 80, 24)
            t.resize(200, 50)
            check_picture(c, t, "sessions +inodes +uptime +version", 200, 50)
            t.resize(80, 24)
            wait_for(lambda: "sessions" not in t.screen()[1], 10, "the narrow screen")
            for columns, lines in ((40, 10), (10, 3), (20, 5), (80, 24)): # it must work in each size
                t.resize(columns, lines)
                wait_for(lambda: len(t.screen()) <= lines, 10, "the new size")
                t.expect("cluster", 10)
            check_picture(c, t, "p50/p99", 80, 24)

            c.kill(leader) # an election as it happens
            t.expect(rf"node {leader} at .* does not answer")
            t.expect(rf"^ +{leader} +\S+ +down: ")
            new = c.wait_leader([id for id in c.ids if id != leader])
            t.expect(rf"node {new} leads in term")
            c.start(leader)
            t.expect(rf"node {leader} at .* answers")
            c.wait_ready()

            other = next(id for id in c.ids if id not in (leader, new))
            for _ in range(6): # selects nodes; their lines are highlighted, which the text does not show
                t.keys("Down")
                t.keys("t")
                if any(f"leadership to node {other}?" in line for line in t.expect("leadership to node")):
                    break
                t.keys("n")
                t.expect("q quit")
            t.keys("Enter")  # an empty answer is no
            t.expect("q quit")
            t.keys("t")
            t.expect(f"leadership to node {other}")
            equal(c.leader_now(), new, "the leader after an empty answer")
            t.keys("y")
            t.expect(rf"node {other} leads in term", 15)
            t.keys("s")
            t.expect(rf"Suspend node {other} for how many seconds\? 5")
            t.keys("BSpace", "2", "Enter")
            t.expect(rf"node {other} is suspended")
            t.expect(rf"node (?!{other})\d leads in term", 15)
            t.expect(rf"node {other} at .* answers", 15)
            t.keys("p")
            t.expect("PAUSED")
            t.keys("q")
            t.ended(0)
        finally:
            stop.set()
            writer.join()
            t.close()
        c.wait_ready()


@limit(60)
def test_the_monitor_shows_membership_changes_and_works_on_ascii_terminals(env):
    with env.cluster() as c:
        t = monitor(c, 80, 24, locale="C")
        try:
            t.expect("3 of 3 nodes up")
            check_picture(c, t, r"^ +3 +\S+ +(leader|follower) .*\d[BKM] +\d+", 80, 24)
            follower = next(id for id in c.ids if id != c.wait_leader())
            c.ctl("member", "remove", follower, "--timeout", "30")
            t.expect(rf"node {follower} was removed")
            c.ctl("set", "k", "v")
            screen = t.expect(r"writes/s")
            check(all(ord(ch) < 128 for line in screen for ch in line), f"not ASCII: {screen}")
            t.keys("C-c")
            t.ended(0)
        finally:
            t.close()


def ends_at_once(t, *keys):
    t.keys(*keys)
    began = time.monotonic()
    t.ended(0)
    took = time.monotonic() - began
    check(took < slow(1.5), f"{took:.1f} s from q to the end")


@limit(60)
def test_q_ends_the_monitor_at_once_even_if_nodes_do_not_answer(env):
    with env.cluster(more=ALLOW) as c:
        t = monitor(c, 80, 24)
        try:
            t.expect("3 of 3 nodes up")
            stopped = next(id for id in c.ids if id != c.wait_leader())
            c.pause(stopped)
            t.expect(rf"node {stopped} at .* does not answer")
            for _ in range(4):
                t.keys("Down")
                t.keys("s")
                if any(f"Suspend node {stopped} " in line for line in t.expect("Suspend node")):
                    break
                t.keys("n")
                t.expect("q quit")
            t.keys("Enter")
            t.expect(rf"asking node {stopped} to suspend")
            ends_at_once(t, "q")
        finally:
            t.close()
            c.resume(stopped)
        c.wait_ready()


SILENT_RESOLVER = """set -e
ip link set lo up
printf 'nameserver 127.0.0.9\\noptions timeout:30 attempts:5\\n' > resolv.conf
mount --bind resolv.conf /etc/resolv.conf
python3 -c 'import socket, sys, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(("127.0.0.9", 53))
print("bound", flush=True)
time.sleep(60)' > bound &
until grep -q bound bound; do sleep 0.05; done
code=0
"$@" || code=$?
kill $!
exit $code
"""


@limit(60)
def test_neither_monitor_nor_commands_wait_for_an_unanswered_name_lookup(env):
    inside = ["unshare", "-m", "-n", "sh", "-c", f"cd {env.dir}\n{SILENT_RESOLVER}", "sh", program("raftctl"), "--endpoint", "name.invalid.example:7000",
              "--endpoint", "127.0.0.1:1"]
    t = Tmux(env.dir, 80, 24, [*inside, "monitor"])
    try:
        t.expect("0 of 2 nodes up")
        ends_at_once(t, "q")
    finally:
        t.close()
    done = run([*inside, "--timeout", "1", "get", "k"], env.dir)  # the lookup takes minutes
    equal(done.returncode, 3, "exit code of get")
    check(b"8000 ms" not in done.stderr, f"get has waited for the lookup to time out: {done.stderr}")


def test_once_prints_it_as_text_and_as_json(env, shared):
    c = shared.cluster
    leader = c.wait_leader()
    text = c.ctl("monitor", "--once").stdout.decode()
    check(text.startswith(f"cluster shared: 3 of 3 nodes respond, node {leader} leads in term "), f"--once: {text}")
    for id in c.ids:
        check(re.search(rf"^{id} +{c.address(id)} +{'leader' if id == leader else 'follower'} ", text, re.M), f"node {id}: {text}")
    check(re.search(r"^writes \d+/s, reads \d+/s, duration of changes: p50 ", text, re.M), f"rates: {text}")
    got = json.loads(c.ctl("monitor", "--json").stdout)
    equal((got["cluster"], got["leader"], len(got["nodes"])), ("shared", leader, 3), "--json")
    for key in ("id", "address", "reachable", "role", "term", "last", "commit", "applied", "lag", "disk_bytes", "clients"):
        check(key in got["nodes"][0], f"{key} is missing: {got['nodes'][0]}")
    check(got["nodes"][leader - 1]["disk_bytes"] > 0 and got["nodes"][leader - 1]["clients"] >= 3, f"the leader: {got['nodes'][leader - 1]}")


def test_wrong_use_of_monitor(env, shared):
    c = shared.cluster
    check("--once" in text_of(c.ctl("monitor", code=2)), "without a terminal")
    for term in ("dumb", "no-such-terminal"):
        t = Tmux(env.dir, 120, 24, [program("raftctl"), "--cluster", c.toml, "monitor"], term=term)
        try:
            t.expect(rf"cannot draw on a terminal of type '{term}'.*raftctl")
            t.expect("--once")
            t.ended(2)
        finally:
            t.close()
    c.ctl("monitor", "x", code=2)
    done = run([program("raftctl"), "--endpoint", "127.0.0.1:1", "--timeout", "1", "monitor", "--once"], env.dir)
    equal(done.returncode, 3, f"exit code without nodes: {text_of(done)}")
