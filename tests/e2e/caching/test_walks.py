"""How many round trips programs need that walk directories (docs/internals/leases.md, "Prefetching")."""

import os
import random

from caches import Counter, status, wait_cached
from harness import check, equal, errno_of, limit, run, text_of, wait_for

DIRECTORIES, FILES = 3, 30
GIT = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", "--no-optional-locks"]


def text(size, seed):
    return random.Random(seed).randbytes(size // 2).hex().encode()


def fill(cluster, keys):
    cluster.ctl("txn", data=b"".join(b"set %s %s\n" % (key.encode(), value) for key, value in keys.items()))


def output(env, *argv):
    done = run(argv, env.dir, env={"LC_ALL": "C"})
    equal(done.returncode, 0, f"exit code of {argv}: {text_of(done)}")
    return done.stdout


def find_hole(path):
    with open(path, "rb") as f:
        equal((os.listxattr(path), os.lseek(f.fileno(), 0, os.SEEK_HOLE)), ([], path.stat().st_size), "attributes and the first hole")


def wait_grep_cached(env, mount, name):
    """grep(1) also calls statfs(2) once, which is never cached."""
    wait_for(lambda: Counter(mount).during(lambda: output(env, "grep", "-rc", "a", mount / name)) in ({}, {"statfs": 1}), 15,
             "grep to read only from the cache")


def check_cold(cluster, holds, what):
    """holds(mount) must be true for a new mount. It gets three attempts, because a slow machine can make a lease end."""
    seen = []
    for _ in range(3):
        mount = cluster.mount("cold")
        wait_cached(mount, mount.path.stat)
        is_good, facts = holds(mount)
        mount.stop()
        if is_good:
            return facts
        seen.append(facts)
    check(False, f"{what}: {seen}")


@limit(120)
def test_a_walk_needs_a_few_round_trips_for_each_directory_and_then_none(env):
    with env.cluster(n=1) as cluster:
        writer = cluster.mount("writer")
        keys = {f"tree/{d}/{f}": text(100 + f * f * 8, f) for d in range(DIRECTORIES) for f in range(FILES)}
        fill(cluster, keys)
        for first in range(0, 4200, 600):
            fill(cluster, {f"huge/{i}": b"x" for i in range(first, first + 600)})
        os.symlink("0", writer / "tree/0/link")
        (writer / "last").write_text("x")
        reader = cluster.mount("reader")
        wait_cached(reader, (reader / "last").stat)  # the leader grants no object that was changed within a second

        def walks(mount, name, call, most):
            sent = Counter(mount).during(lambda: call(mount / name))
            return sum(sent.values()) <= most, sent

        def check_walk(what, call, most, name="tree"):
            env.note(f"{what}: {check_cold(cluster, lambda m: walks(m, name, call, most), f'requests of {what}')}")

        def stat_without_listing(top):
            equal({key: (top.parent / key).stat().st_size for key in keys}, {key: len(value) for key, value in keys.items()}, "sizes")

        def copy(top):
            output(env, "cp", "-rT", top, env.dir / "copy")
            equal({key: (env.dir / "copy" / key[5:]).read_bytes() for key in keys}, keys, "the copied files")

        check_walk("ls -lR", lambda top: output(env, "ls", "-lR", top), 3 + 2 * DIRECTORIES)
        check_walk("listxattr(2) and lseek(2)", lambda top: [find_hole(top.parent / key) for key in keys], 4 + 3 * DIRECTORIES)
        check_walk("cp -r", copy, 3 + 4 * DIRECTORIES)
        check_walk("stat(2) without a listing", stat_without_listing, 4 + 3 * DIRECTORIES)
        check_walk("reading a small file", lambda top: equal((top / "0/9").read_bytes(), keys["tree/0/9"], "contents"), 3)
        check_walk("stat(2) of a huge directory's files", lambda top: [e.stat() for e in os.scandir(top)], 100, "huge")

        def takes_few_objects(mount):
            objects = []
            for use in (lambda: [os.stat(mount / f"huge/{i}") for i in range(10)], lambda: os.listdir(mount / "huge"),
                        lambda: [os.stat(mount / f"huge/{i}") for i in range(10, 20)]):
                use()
                objects.append(int(status(mount)["leased_objects"]))
            return objects[1] < 30 and 500 < objects[2] < 1700, objects
        check_cold(cluster, takes_few_objects, "objects after ten lookups in a huge directory, a listing, and ten more lookups")

        # Whatever was prefetched is revoked.
        wait_grep_cached(env, reader, "tree")
        check(int(status(reader)["prefetched_names"]) > DIRECTORIES * FILES // 2, status(reader))
        for f in range(FILES):
            if f % 2:
                (writer / f"tree/1/{f}").write_text("new")
            else:
                (writer / f"tree/1/{f}").unlink()
        equal([(reader / f"tree/1/{f}").exists() and (reader / f"tree/1/{f}").read_text() for f in range(FILES)],
              [False, "new"] * (FILES // 2), "the changed files")


@limit(120)
def test_grep_and_git_status_need_no_round_trip_in_a_repository_with_large_files(env):
    source = env.dir / "source"
    (source / "sub").mkdir(parents=True)
    for name, contents in {"small": b"a\n", "sub/medium": text(200_000, 1), "sub/large": text(1_200_000, 2),
                           "sparse": b"a" + bytes(200_000) + b"a"}.items():
        (source / name).write_bytes(contents)
    for command in ("init -q", "add .", "commit -q -m first"):
        output(env, *GIT, "-C", source, *command.split())
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        output(env, *GIT, "clone", "-q", "--template=", "--no-local", source, mount / "clone")
        wait_grep_cached(env, mount, "clone")
        wait_cached(mount, lambda: equal(output(env, *GIT, "-C", mount / "clone", "status", "-s"), b"", "git status"))
        equal((mount / "clone/sub/large").read_bytes(), text(1_200_000, 2), "a large file from the cache")


@limit(120)
def test_find_and_extended_attributes_need_few_round_trips_in_a_cold_mount(env):
    with env.cluster(n=1) as cluster:
        for d in range(40):
            fill(cluster, {f"wide/{d}/{f}": b"x" for f in range(100)})
        (env.dir / "marked").mkdir()
        for f in range(200):
            (env.dir / f"marked/{f}").write_text("x")
            os.setxattr(env.dir / f"marked/{f}", "user.number", b"%d" % f)
        output(env, "setfacl", "-m", "u:70001:r", *(env.dir / "marked").iterdir())
        before = cluster.last()
        cluster.ctl("import", env.dir / "marked", "marked")
        check(cluster.last() - before <= 10, f"the import of 200 files needed {cluster.last() - before} entries")

        def attributes(top):
            return {f.name: {name: os.getxattr(f, name) for name in os.listxattr(f)} for f in top.iterdir()}

        def needs(most, call):
            return lambda mount: (sum((sent := Counter(mount).during(lambda: call(mount))).values()) <= most, sent)
        reader = cluster.mount("reader", "acl,allow_other")
        wait_cached(reader, (reader / "marked").stat)
        equal(attributes(reader / "marked"), attributes(env.dir / "marked"), "the imported attributes")
        check_cold(cluster, needs(12, lambda mount: output(env, "find", mount / "wide")), "requests of find")
        check_cold(cluster, needs(20, lambda mount: attributes(mount / "marked")), "requests for extended attributes")
        equal(errno_of(os.getxattr, reader / "marked/1", "user.other"), "ENODATA", "an absent attribute")
        os.setxattr(cluster.mount("writer") / "marked/1", "user.other", b"new")
        equal(os.getxattr(reader / "marked/1", "user.other"), b"new", "an attribute of another host")
