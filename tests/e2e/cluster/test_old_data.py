"""What stays on a host after `raftctl leave`: raftctl names it, finds it again, and never deletes it."""

import json
import re
import shutil

from commands import says
from harness import check, equal, limit, program, run, text_of
from managed import ManagedCluster
from witnesses import MARKER, add_witness, files_with


def deletions_of_doctor(host):
    findings = json.loads(host.ctl("doctor", "--json"))["findings"]
    return sorted(step["command"] for f in findings for step in f["steps"] if step["command"].startswith("rm "))


def leave(host, *options):
    said = host.ctl("leave", *options, "--yes")
    host.proc.wait(30)
    return said


@limit(120)
def test_a_former_node_names_its_old_data_as_a_witness(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, _, c = cluster.grow("a", "c.b", "c")
        shared = env.dir / "shared"
        a.ctl("set", "secret", MARKER)
        c.ctl("backups", "now")
        for host in cluster.hosts.values():
            host.ctl("backups", "on", "--backup-dir", shared)
            host.ctl("backups", "now")
        of_others = sorted(path for path in shared.iterdir() if not path.name.endswith("@c.backup"))
        a.ctl("member", "remove", "c", "--yes")  # so `leave` only renames the data
        said = leave(c, "--force")
        c.name = "renamed"
        add_witness(cluster, a, "c")
        commands = deletions_of_doctor(c)
        equal(len(commands), 4, f"the number of {commands}")  # two directories of backups, the node, and the keys
        for text in said, c.said():
            equal(sorted(re.findall("run:\n  (rm .*)", text)), commands, "the commands of leave and join")
        check(files_with(c.data, MARKER), "the old data was deleted unasked")
        equal(text_of(run(["sh", "-c", "\n".join(commands)], env.dir)), "", "the output of the commands")
        equal((files_with(c.data, MARKER), sorted(shared.iterdir()), deletions_of_doctor(c)), ([], of_others, []), "what is left")
        a.ctl("member", "remove", "renamed", "--yes")
        check("still contains" not in leave(c, "--force"), "the renamed files of a witness count as data")


@limit(90)
def test_latest_finds_the_backups_of_a_host_that_has_left(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--backup-dir", env.dir / "elsewhere")
        for color in "blue", "green":  # the second time, the backups are in the default directory
            a.ctl("set", "color", color)
            a.ctl("backups", "now")
            leave(a, "--force")
            equal(a.init("--restore", "latest").ctl("get", "color"), color, "the restored value")
            a.ctl("backups", "on", "--backup-dir", a.data / "backups")
        a.stop()
        shutil.copytree(a.data / "backups", env.dir / "var/lib/raftfs/backups")
        done = run(["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /var && exec "$1" check latest', env.dir / "var",
                    program("raftctl")], env.dir, cwd=env.dir)
        says(text_of(done), "reading /var/lib/raftfs/backups/")


def test_former_backup_directories_are_named_until_they_are_empty(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        first, second, third = (env.dir / name for name in ("first", "second", "third"))
        a = cluster.host("a").init("--backup-dir", first)
        a.ctl("set", "secret", MARKER)
        for old, new in (first, second), (second, third), (third, first):
            a.ctl("backups", "now")
            says(a.ctl("backups", "on", "--backup-dir", new), f"{old} still contains")
        for former in second, third:
            says(a.ctl("destroy", "secret", "--yes"), f"backups in {former}")
        run(["sh", "-c", "\n".join(re.findall("run:\n  (rm .*)", a.ctl("backups")))], env.dir)
        equal([any(d.glob("*.backup")) for d in (first, second, third)], [True, False, False], "where backups are left")
        check(str(second) not in a.ctl("backups") + a.ctl("destroy", "secret", "--yes"), "an empty directory is named")
