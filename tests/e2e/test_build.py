"""`make` on a system without apt-get."""

import os
import shutil

from harness import TREE, check, equal, limit, run, text_of


def make_without_apt(env, *args):
    """Run the steps of `make` before the compilation."""
    tools = env.dir / "tools"
    tools.mkdir()
    for name in ("find", "g++", "grep", "head", "make", "mkdir", "sed", "sort", "touch", "tr", "uname"):
        os.symlink(shutil.which(name, path=os.defpath), tools / name)
    return run(["env", "-i", f"PATH={tools}", "make", "-sC", TREE, f"B={env.dir}", "deps", env.dir / "libraries.ok", *args], env.dir, 100)


@limit(120)
def test_make_needs_no_apt_if_the_libraries_are_there(env):
    done = make_without_apt(env)
    equal((done.returncode, done.stderr), (0, b""), "exit code and messages of make")


@limit(120)
def test_make_names_each_missing_library(env):
    for header in ("jansson.h", "archive.h"):
        (env.dir / header).write_text("#include <missing.h>\n")
    done = make_without_apt(env, f"EXTRA_FLAGS=-I{env.dir}")
    check(done.returncode != 0, "make succeeded")
    named = [line.split()[2] for line in text_of(done).splitlines() if line.startswith("raftfs needs")]
    equal(named, ["jansson", "libarchive"], "the libraries that make names")
