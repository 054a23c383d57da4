"""`make install` without root."""

import os
import shutil

from harness import TREE, Skipped, check, equal, limit, run, text_of

NOBODY = 65534
SYSTEM_DIRS = ["/usr/sbin", "/usr/lib/systemd/system", "/usr/lib/sysusers.d", "/usr/lib/tmpfiles.d"]


class User:
    """The user nobody, with a home directory and a readable copy of the sources. Empty files stand in for the programs."""

    def __init__(self, env):
        if os.geteuid() != 0:
            raise Skipped("only root can act as another user")
        self.tree, self.home = env.dir / "tree", env.dir / "my home"
        (self.tree / "bin").mkdir(parents=True)
        for name in "raftd", "raftctl", "raftfs":
            (self.tree / "bin" / name).touch()
        for name in "scripts", "docs", "contrib", "examples":
            shutil.copytree(TREE / name, self.tree / name)
        for path in TREE / "Makefile", TREE / "cluster.toml", *TREE.glob("*.md"):
            shutil.copy(path, self.tree)
        self.home.mkdir()
        os.chown(self.home, NOBODY, NOBODY)
        run(["chmod", "-R", "a+rX", env.dir], env.dir)
        env.dir.parent.chmod(0o755)

    def install(self, *args, code=0):
        done = run(["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "env", "-i", f"PATH={os.defpath}",
                    f"HOME={self.home}", "make", "-s", "-o", "all", "install", *args], self.tree, 60, cwd=self.tree)
        equal(done.returncode, code, f"exit code of make install {args}: {text_of(done)}")
        return text_of(done)

    def files(self, folder):
        return {path.relative_to(self.home / folder) for path in (self.home / folder).rglob("*")}


def left_out(output):
    return [folder for folder in SYSTEM_DIRS if folder in output]


@limit(120)
def test_a_user_installs_the_whole_prefix_and_learns_what_is_left_out(env):
    user = User(env)
    equal(user.install(f"DESTDIR={user.home}/stage"), "", "the output with DESTDIR")
    check(all(user.files("stage" + folder) for folder in SYSTEM_DIRS), "DESTDIR lacks a system directory")
    for start, name in (user.home, "full"), ("~", ".local"):
        equal(left_out(user.install(f"PREFIX={start}/{name}")), SYSTEM_DIRS, "what is left out")
        equal(user.files(name), user.files("stage/usr/local"), f"the files in {name}")


@limit(120)
def test_a_user_can_choose_a_directory_for_the_units(env):
    user = User(env)
    check("/usr/lib/systemd/system" not in user.install("PREFIX=~", "UNITDIR=~/units"), "the units are named as left out")
    check(f"{user.home}/bin/raftd " in (user.home / "units/raftd@.service").read_text(), "the unit does not run the installed raftd")


@limit(120)
def test_install_replaces_files_of_root_and_keeps_the_modes_of_directories(env):
    user = User(env)
    user.install("PREFIX=~")
    for path in user.home.rglob("*"):
        os.chown(path, 0, NOBODY)
        if path.is_dir():
            path.chmod(0o770)
    user.install("PREFIX=~")
    equal((user.home / "bin").stat().st_mode & 0o777, 0o770, "the mode of bin")


@limit(120)
def test_nothing_is_installed_if_a_directory_is_not_writable(env):
    user = User(env)
    (user.home / "share").mkdir(0o755)
    (user.home / "file").touch()
    before = user.files(".")
    for args, reason in ((["PREFIX=~"], "share is not writable"), (["PREFIX=~/new", "UNITDIR=~/share"], "share is not writable"),
                         (["PREFIX=~/new", "DOCDIR=~/file"], "file is not a directory"), (["PREFIX=~other"], "give the full path")):
        said = user.install(*args, code=2)
        check(reason in said and "Nothing was installed" in said, f"the output for {args}: {said}")
        equal(user.files("."), before, f"the files after {args}")
