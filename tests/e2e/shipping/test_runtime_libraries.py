"""The programs must run on a host that has Debian's C++ libraries, and not those of the compiler."""

import os
import re
import shutil

from harness import Skipped, check, equal, program, run, text_of

PROGRAMS = ("raftd", "raftfs", "raftctl")


def skip_unless_release():
    if os.environ.get("MODE", "release") != "release":
        raise Skipped("only the release build is installed on other hosts")


def with_debians_libraries(env):
    """Returns an environment with the files of Debian's packages. A compiler from elsewhere may have put its own first."""
    skip_unless_release()
    if not shutil.which("dpkg-query"):
        raise Skipped("this system has no packages of Debian")
    files = text_of(run(["dpkg-query", "--listfiles", "libstdc++6", "libgcc-s1"], env.dir))
    folder = env.dir / "lib"
    folder.mkdir()
    (folder / "libstdc++.so.6").symlink_to(re.search(r"^/\S+/libstdc\+\+\.so\.6\.[\d.]+$", files, re.M)[0])
    (folder / "libgcc_s.so.1").symlink_to(re.search(r"^/\S+/libgcc_s\.so\.1$", files, re.M)[0])
    return {"LD_LIBRARY_PATH": str(folder), "LD_BIND_NOW": "1"}


def test_the_programs_start_with_debians_libraries(env):
    variables = with_debians_libraries(env)
    for name in PROGRAMS:
        done = run([program(name), "--version"], env.dir, env=variables)
        equal((done.returncode, done.stderr), (0, b""), f"exit code and messages of {name}")


def test_exceptions_are_caught_with_debians_libraries(env):
    """toml++ reports a syntax error with an exception."""
    variables = with_debians_libraries(env)
    toml = env.dir / "broken.toml"
    toml.write_text("[cluster]\nname = \n")
    (env.dir / "mnt").mkdir()
    for name, *args in ("raftd", "--id", "1"), ("raftfs", env.dir / "mnt"), ("raftctl", "status"):
        done = run([program(name), "--cluster", toml, *args], env.dir, env=variables)
        check(done.returncode > 0 and "broken.toml:2" in text_of(done), f"{name} ended with {done.returncode}: {text_of(done)}")


def test_the_programs_name_no_directory_for_libraries(env):
    skip_unless_release()
    for name in PROGRAMS:
        listed = text_of(run(["readelf", "--dynamic", program(name)], env.dir))
        check("(NEEDED)" in listed, f"readelf lists no libraries: {listed}")
        equal(re.findall(r"\((?:RPATH|RUNPATH)\).*|\(NEEDED\).*/.*", listed), [], f"the directories in {name}")
