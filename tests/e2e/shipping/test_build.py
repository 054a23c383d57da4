"""`make` on other systems: without apt-get, with missing packages, with an old compiler, and with one that has new warnings."""

import os
import shutil

from harness import TREE, check, equal, limit, run, text_of

# GCC 16 may be anywhere.
PATH = f"{TREE}/.gcc/bin:{os.environ['PATH']}"


def make_without_apt(env, *args):
    """Run the steps of `make` before the compilation."""
    tools = env.dir / "tools"
    tools.mkdir()
    for name in ("find", "gcc", "g++", "grep", "head", "make", "mkdir", "readlink", "sed", "sort", "touch", "tr", "uname"):
        os.symlink(shutil.which(name, path=PATH), tools / name)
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


def copy_makefiles(tree):
    shutil.copytree(TREE / "scripts/make", tree / "scripts/make")
    for name in "Makefile", "CHANGELOG.md", "scripts/check-compiler.sh":
        shutil.copy(TREE / name, tree / name)


def write_compilers(folder, version, machine="x86_64-linux-gnu"):
    folder.mkdir(parents=True, exist_ok=True)
    for name in "gcc", "g++":
        write_script(folder / name, f'case $1 in --version) echo "{name} (Debian {version}-1) {version}" ;; '
                                    f"-dumpversion) echo {version} ;; -dumpmachine) echo {machine} ;; esac")


@limit(120)
def test_an_old_compiler_stops_make_before_it_installs_anything(env):
    tree, tools = env.dir / "tree", env.dir / "tools"
    copy_makefiles(tree)
    write_script(tree / "scripts/deps.sh", "touch installed")
    write_script(tree / "scripts/check-libraries.sh", "")
    write_script(tree / "scripts/down.sh", "")
    (tree / "a.c").touch()
    write_compilers(tools, "15.2.0")

    def make(*args):
        done = run(["env", "-i", f"PATH={tools}:{os.defpath}", "make", "-sC", tree, *args], env.dir)
        return done.returncode, done.stderr.decode()

    for goal in "all", "up", "install", "test", "lint", "deb", "archive", "dist", "release-check", "build/release/a.o":
        code, said = make(goal)
        equal((code, "needs GCC 16 or newer, but gcc has the version 15.2.0" in said, "scripts/install-gcc.sh" in said),
              (2, True, True), f"the result of make {goal}: {said}")
    check("but missing-gcc is not installed" in make("CC=missing-gcc")[1], "make does not name a missing compiler")
    check(not (tree / "installed").exists(), "make has installed packages")
    for goal in "help", "clean", "down":
        equal(make(goal, "CC=missing-gcc", "CXX=missing-g++"), (0, ""), f"make {goal} without a compiler")

    write_compilers(tree / ".gcc/bin", "16.1.0")
    equal((make("deps"), (tree / "installed").exists()), ((0, ""), True), "make with the compiler of install-gcc.sh")


def test_only_the_cross_compiler_for_arm64_may_be_gcc_15(env):
    def is_accepted(host, version, machine):
        write_compilers(env.dir, version, machine)
        write_script(env.dir / "uname", f"echo {host}")
        return run([TREE / "scripts/check-compiler.sh", "gcc"], env.dir, env={"PATH": str(env.dir)}).returncode == 0

    check(is_accepted("x86_64", "15.2.0", "aarch64-conda-linux-gnu"), "the cross compiler 15 is refused")
    check(not is_accepted("x86_64", "14.3.0", "aarch64-conda-linux-gnu"), "the cross compiler 14 is accepted")
    check(not is_accepted("aarch64", "15.2.0", "aarch64-linux-gnu"), "a native GCC 15 is accepted on arm64")


def write_script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


@limit(120)
def test_a_warning_stops_only_the_tests(env):
    tree = env.dir / "tree"
    copy_makefiles(tree)
    for folder in "src/raftd", "src/raftctl", "src/base", "fuse/start":
        (tree / folder).mkdir(parents=True)
    for name in "src/raftd/main.c", "src/raftctl/main.c", "fuse/start/main.c":
        (tree / name).write_text("int main(void) { return 0; }\n")
    (tree / "src/base/warns.c").write_text("static int unused;\n")
    for name in "deps.sh", "check-libraries.sh":
        write_script(tree / "scripts" / name, "")

    def make(*args):
        """Returns whether make has succeeded, the files that it has compiled, and whether it has printed the warning."""
        done = run(["env", "-i", f"PATH={PATH}", "make", "-C", tree, "-j1", "CCACHE=", "LDLIBS=", "CTL_LIBS=", *args], env.dir, 100)
        compiled = [line.split("/")[-1] for line in done.stdout.decode().splitlines() if line.startswith("  CC ")]
        return done.returncode == 0, sorted(set(compiled)), b"unused" in done.stderr

    equal(make(), (True, ["main.o", "warns.o"], True), "make")
    equal(make("programs"), (True, [], False), "make programs after make")
    equal(make("test"), (False, ["warns.o"], True), "make test after make")
    equal(make("test-kernels"), (False, ["warns.o"], True), "a test that builds the target `programs`")
    (tree / "src/base/warns.c").write_text("int used;\n")
    equal(make(), (True, ["warns.o"], False), "make after the repair")
    equal(make("WERROR=1"), (True, [], False), "a strict build after the repair")
    (tree / "src/base/warns.c").write_text("an error\n")
    equal(make()[0], False, "whether make succeeds after an error")


def test_make_says_what_it_installs_and_a_variable_prevents_that(env):
    tools = env.dir / "tools"
    tools.mkdir()
    write_script(tools / "id", "echo 1000")
    write_script(tools / "apt-get", "exit 1")
    write_script(tools / "sudo", f"touch {tools}/installed")
    write_script(tools / "dpkg-query", f'shift 3; for p; do [ "$p" = fuse3 ] && [ ! -e {tools}/installed ] || echo "installed $p"; done')

    def make(*args):
        done = run(["env", "-i", f"PATH={tools}:{PATH}", "make", "-sC", TREE, f"B={env.dir}", "deps", *args], env.dir)
        return done.returncode, (tools / "installed").exists(), text_of(done)

    equal(make("INSTALL_DEPS=no")[:2], (2, False), "exit code and use of sudo with a wrong value")
    code, installed, said = make("INSTALL_DEPS=0")
    equal((code, installed, "not installed: fuse3" in said), (0, False, True), f"the result of {said}")
    code, installed, said = make()
    equal((code, installed, "'sudo apt-get install': fuse3" in said, "INSTALL_DEPS=0" in said), (0, True, True, True),
          f"the result of {said}")
