"""The settings file of `raftctl sync`, and the limits on the size and depth of a synced directory."""

import os
import pwd

from harness import equal, program, run, text_of
from questions import says
from synced import files_in


def test_settings_as_people_write_them(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "good")
        file = env.dir / "app.conf"
        file.write_text(f"\ufeff# web\r\nKey = 'app/' # why\r\n\r\n\tdir=my site\u00a0\r\ncluster = \"{cluster.toml}\"\r\n--once\r\n"
                        "one_at_a_time = no # yet\r\ncheck = \"test \\\"a\\\" = a\"\r\nexec = 'echo' 'a # b' \"$RAFTFS_SYNC_KEY\"")
        equal(cluster.ctl("sync", "--settings", file, alone="bare").stdout, b"a # b app\n", "the output")
        equal(files_in(env.dir / "my site"), {"conf": "good"}, "the files")
        for line, message in (("helth = x", "health"), ("key = b", "already set on line 1"), ("exec: x", "NAME = VALUE"),
                              ("quiet\u2013time = 1", "an en dash"), ("quiet-time = 5\u00a0s", "a no-break space"),
                              ("at-a-time = 0", "from 1 to 500"), ("force = maybe", "yes or no"), ("name = 'a", "quotes"),
                              ("owner = no-such", "no such user"), ("health-for = soon", "duration")):
            file.write_text(f"key = app\r\ndir = x\r\n{line}\n")
            says(cluster.ctl("sync", "--settings", file, code=2), "line 3", message)
        file.write_text("key = app\n", encoding="utf-16")
        says(cluster.ctl("sync", "--settings", file, code=2), "UTF-16")
        file.chmod(0o666)
        says(cluster.ctl("sync", "--settings", file, code=2), "another user")


def sync_with(cluster, home, lines, code=0, **variables):
    file = home / "etc/app.conf"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"key = app\nquiet-time = 0\n{lines}\n")
    done = run([program("raftctl"), "--cluster", cluster.toml, "sync", "--settings", file, "--once"], cluster.directory,
               env={"HOME": str(home), **variables})
    equal(done.returncode, code, f"the exit code for {lines!r}, after {text_of(done)}")
    return done


def test_paths_mean_what_their_author_meant(env):
    user = pwd.getpwuid(os.geteuid())
    meanings = {"site": ["~/site", "$HOME/site", '"${HOME}/site" ; why', "'~/site'"],
                "etc/site": ["site ; why", "site; why", "site;", "site\t;why", "site // why", "site\u00a0# why", "$WORD"],
                "etc/a;b#c~$": ["a;b#c~$"], "etc/a ; b": ['"a ; b"'], "etc/a$WORD": ["'a$WORD'"], "etc/~": ["./~"],
                f"etc/{user.pw_name}": ["$USER"]}
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/conf", "good")
        for i, (path, value) in enumerate((path, value) for path, values in meanings.items() for value in values):
            sync_with(cluster, env.dir / str(i), f"dir = {value}", WORD="site", USER="")
            equal(files_in(env.dir / str(i) / path), {"conf": "good"}, f"the files for {value}")

        home = env.dir / "home"
        for value in "$UNSET/a", "~no-such/a", "${HOME", "$(pwd)/a", "`pwd`", "%h/a", "a/%i", "a/*", "$HOME/%i", "my\\ site", "= a", "a,":
            says(sync_with(cluster, home, f"dir = {value}"), "app.conf", "full path")
            equal(files_in(home / "etc" / value), {"conf": "good"}, f"the files in {value}, which 1.1.0 used as written")
        for value in "", '""', "# later":
            says(sync_with(cluster, home, f"dir = b\nhealth = {value}"), "'health' has no command")
        (home / "etc/in$use").mkdir()
        sync_with(cluster, home, "dir = in$use")
        done = sync_with(cluster, home, "dir = c\nforce = no ; why\ncheck = 'true' ; echo one\nexec = a=two ; echo $a '~'")
        equal(done.stdout, b"one\ntwo ~\n", "the output of the commands")


def test_a_refusal_names_the_exceeded_limit(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "deep" + "/a" * 65, "")
        says(cluster.ctl("sync", "deep", env.dir / "deep", "--once", code=1), "is more than 64 levels deep")
        cluster.ctl("set", "large/file", "")
        os.truncate(cluster.mount() / "large/file", (1 << 30) + 1)
        says(cluster.ctl("sync", "large", env.dir / "large", "--once", code=1), "is larger than 1 GiB")
