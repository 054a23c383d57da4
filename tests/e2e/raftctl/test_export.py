"""raftctl export and import with files that are difficult for archives: holes, unusual names, hard and symbolic links, very old and
very late times. Also while clients write."""

import hashlib
import json
import os
import shutil
import signal
import stat
import subprocess
import threading
import time

from harness import check, equal, limit, program, run, sanitizer_env, slow, text_of, wait_for

GIB = 1 << 30
NAMES = [b"new\nline", b"\xff\xfe\x80", b"-dash", b"--help", b"n" * 255, b"\xc3\xbc" * 127, b" lead", b"trail ", b"a\\b", b"*?[", b"\x01\x7f", b"..x",
         b".hidden", b"tab\t", b"PaxHeaders.0"]


def holey(path, size, *parts):
    with open(path, "wb") as f:
        f.truncate(size)
        for offset, n in parts:
            f.seek(offset)
            f.write(os.urandom(n))


def make_tree(top):
    os.mkdir(top)
    for i, name in enumerate(NAMES):
        path = top + b"/" + name
        with open(path, "wb") as f:
            f.write(name)
        os.chmod(path, (0o644, 0o000, 0o7777, 0o4711, 0o2755, 0o1777)[i % 6])
    os.makedirs(top + b"/deep" + b"".join(b"/" + (b"%d" % i) * 60 for i in range(15)) + b"/bottom")
    os.mkdir(top + b"/empty\xff")
    os.mkdir(top + b"/dir\nx")
    os.chmod(top + b"/empty\xff", 0o3750)
    os.symlink(b"/no\xffwhere" + b"q" * 1000, top + b"/dangling")
    os.symlink(b".", top + b"/dot")
    os.mkfifo(top + b"/fifo", 0o620)
    os.mknod(top + b"/null", 0o600 | stat.S_IFCHR, os.makedev(1, 3))
    with open(top + b"/hard", "wb") as f:
        f.write(b"hard")
    for old, new in ((b"hard", b"hard\xff2"), (b"hard", b"dir\nx/hard3"), (b"fifo", b"fifo2"), (b"dot", b"dot2")):
        os.link(top + b"/" + old, top + b"/" + new, follow_symlinks=False)
    holey(top + b"/gigabyte", GIB, (GIB // 2, 100_000))
    holey(top + b"/nothing", GIB)
    holey(top + b"/ends", GIB // 4, (0, 10), (GIB // 4 - 5, 5))
    holey(top + b"/small", 600_000, (500_000, 1000))
    holey(top + b"/many", 64 << 20, *((i << 20, 4096) for i in range(0, 64, 2)))
    for name, n in ((b"large", 3 << 20), (b"exact", 1 << 20), (b"none", 0)):
        with open(top + b"/" + name, "wb") as f:
            f.write(os.urandom(n))
    os.chown(top + b"/none", 12345, 4294967294)
    for name, value in (("user.bin", b"\0\xff\n"), ("user.long", os.urandom(3000)), ("trusted.x", b"1")):
        os.setxattr(top + b"/hard", name, value)
    os.setxattr(top + b"/empty\xff", "user.empty", b"")
    for n, (folder, folders, files) in enumerate(os.walk(top, topdown=False)):
        for i, name in enumerate(files + folders):
            times = (1_600_000_000_000_000_001 + n * 1000 + i, 1_500_000_000_123_456_789 + n * 1_000_003 + i)
            os.utime(folder + b"/" + name, ns=times, follow_symlinks=False)
    os.utime(top + b"/none", ns=(-5_000_000_001, -2_000_000_000))
    os.utime(top + b"/exact", ns=(4_500_000_000_000_000_007, 5_000_000_000_000_000_009))


def picture(top):
    """{relative path: its attributes and contents} of everything below a directory, and which paths are the same inode."""
    seen, groups = {}, {}
    for folder, folders, files in os.walk(top):
        for name in files + folders:
            path = folder + b"/" + name
            s = os.lstat(path)
            facts = {"mode": oct(s.st_mode), "owner": (s.st_uid, s.st_gid), "mtime": s.st_mtime_ns, "rdev": s.st_rdev}
            if stat.S_ISLNK(s.st_mode):
                facts["target"] = os.readlink(path)
            else:
                facts["attributes"] = {a: os.getxattr(path, a) for a in os.listxattr(path) if a != "user.raft.version"}
            if stat.S_ISREG(s.st_mode):
                with open(path, "rb") as f:
                    facts["bytes"] = (s.st_size, hashlib.file_digest(f, "blake2b").hexdigest() if s.st_size < GIB // 8 else pieces(f))
            if not stat.S_ISDIR(s.st_mode):
                groups.setdefault(s.st_ino, set()).add(path[len(top):])
            seen[path[len(top):]] = facts
    return seen, sorted(sorted(g) for g in groups.values() if len(g) > 1)


def pieces(f):
    """{offset: data} of a file with large holes. Reading the holes as well would take too long."""
    size, at, found = os.fstat(f.fileno()).st_size, 0, hashlib.blake2b()
    while at < size:
        try:
            begin = os.lseek(f.fileno(), at, os.SEEK_DATA)
        except OSError:
            break
        at = os.lseek(f.fileno(), begin, os.SEEK_HOLE)
        for offset in range(begin, at, 4096):
            data = os.pread(f.fileno(), 4096, offset)
            if data.strip(b"\0"):
                found.update(b"%d" % offset + data)
    return found.hexdigest()


def room(top):
    return sum(os.lstat(os.path.join(folder, name)).st_blocks * 512 for folder, _, files in os.walk(top) for name in files)


def check_same(got, wanted, what):
    (got, got_links), (wanted, wanted_links) = got, wanted
    equal(set(got), set(wanted), f"names of {what}")
    for name, facts in wanted.items():
        equal(got[name], facts, f"{name!r} of {what}")
    equal(got_links, wanted_links, f"hard links of {what}")


def test_privileges_are_exported_on_request_only(env):
    """Any client can create a file that belongs to root and has the set-user-ID bit. So by default, export omits such bits."""
    capability = bytes.fromhex("0100000200040000000000000000000000000000") # cap_setgid... in version 2
    with env.cluster(n=1) as c:
        m = c.mount()
        for name, mode in (("user", 0o4755), ("group", 0o2755), ("plain", 0o755), ("capable", 0o755)):
            (m / name).write_text(name)
            os.chmod(m / name, mode)
        os.mkdir(m / "shared")
        os.chmod(m / "shared", 0o2775)
        os.setxattr(m / "capable", "security.capability", capability)
        os.mknod(m / "null", 0o600 | stat.S_IFCHR, os.makedev(1, 3))

        def exported(*args):
            out = env.dir / f"out{len(args)}"
            done = c.ctl("export", *args, out, code=0 if args else 1)
            modes = {name: stat.S_IMODE(os.stat(out / name).st_mode) for name in os.listdir(out)}
            return modes, os.listxattr(out / "capable"), done.stderr.decode()

        modes, attributes, said = exported()
        equal(modes, {"user": 0o755, "group": 0o755, "plain": 0o755, "capable": 0o755, "shared": 0o2775}, "modes")
        equal(attributes, [], "attributes of a file with capabilities")
        check("3 files were" in said and "1 device files" in said, f"the omitted privileges are not reported: {said}")
        modes, attributes, said = exported("--privileges")
        equal(modes, {"user": 0o4755, "group": 0o2755, "plain": 0o755, "capable": 0o755, "shared": 0o2775, "null": 0o600}, "modes")
        equal((attributes, said), (["security.capability"], ""), "attributes and messages with --privileges")


@limit(180)
def test_export_and_import_preserve_everything_in_a_directory_and_in_tar(env):
    os.umask(0)
    with env.cluster(n=1) as c:
        source = os.fsencode(env.dir / "source")
        make_tree(source)
        wanted = picture(source)
        c.ctl("import", env.dir / "source", "one", seconds=60)
        c.ctl("export", "--privileges", env.dir / "by-dir", "one", seconds=60)
        check_same(picture(os.fsencode(env.dir / "by-dir")), wanted, "the tree by directories")
        c.ctl("export", "--privileges", env.dir / "all.tar.gz", "one", seconds=60)
        c.ctl("import", env.dir / "all.tar.gz", "two", seconds=60)
        c.ctl("export", "--privileges", env.dir / "by-tar", "two", seconds=60)
        check_same(picture(os.fsencode(env.dir / "by-tar")), wanted, "the tree by tar files")
        for copy in ("by-dir", "by-tar"):
            check(room(env.dir / copy) < room(env.dir / "source") + (4 << 20), f"{copy} takes {room(env.dir / copy)} bytes, its source {room(env.dir / 'source')}")
        check((env.dir / "all.tar.gz").stat().st_size < 16 << 20, "the tar file has the holes in it")
        check(room(c.directory / "data") < 256 << 20, f"the node's data takes {room(c.directory / 'data')} bytes")
        os.mkdir(env.dir / "by-gnu-tar")
        done = run(["tar", "--xattrs", "--xattrs-include=*", "-xpzSf", env.dir / "all.tar.gz", "-C", env.dir / "by-gnu-tar"], env.dir, 60)
        equal(done.returncode, 0, f"tar: {text_of(done)}")
        check_same(picture(os.fsencode(env.dir / "by-gnu-tar")), wanted, "the tree that tar unpacked")
        for name in ("source", "by-dir", "by-tar", "by-gnu-tar"):
            shutil.rmtree(env.dir / name)


def test_import_replaces_existing_files_but_no_directories(env):
    with env.cluster(n=1) as c:
        mount = c.mount()
        os.mkdir(mount / "t")
        os.symlink("elsewhere", mount / "t" / "link")
        os.mkfifo(mount / "t" / "fifo")
        (mount / "t" / "file").write_text("old")
        os.mkdir(mount / "t" / "dir")
        source = env.dir / "source"
        source.mkdir()
        for name in ("link", "fifo"):
            (source / name).write_text(name)
        os.symlink("target", source / "file")
        c.ctl("import", source, "t", "--yes")
        equal([(mount / "t" / name).read_bytes() for name in ("link", "fifo")], [b"link", b"fifo"], "files in the place of a link and a fifo")
        equal(os.readlink(mount / "t" / "file"), "target", "a link in the place of a file")
        (source / "dir").write_text("x")
        check("t/dir: this is a directory" in text_of(c.ctl("import", source, "t", code=1)), "a file in the place of a directory")


@limit(60)
def test_import_from_a_slow_pipe_keeps_its_session(env):
    """The archive arrives so slowly that the session would end (here after one second) if import sent nothing meanwhile."""
    with env.cluster(n=1, more="\n[client]\nsession_timeout_ms = 1000\n") as c:
        source = env.dir / "source"
        source.mkdir()
        for i in range(3):
            (source / f"file{i}").write_bytes(os.urandom(200_000))
        done = run(["tar", "-cf", env.dir / "x.tar", "-C", source, "."], env.dir)
        equal(done.returncode, 0, "tar")
        data = (env.dir / "x.tar").read_bytes()
        p = subprocess.Popen([program("raftctl"), "--cluster", c.toml, "import", "-", "t"], stdin=subprocess.PIPE, stderr=subprocess.PIPE,
                             env=sanitizer_env(env.dir))
        for at in (0, 350_000):
            p.stdin.write(data[at:at + 350_000])
            p.stdin.flush()
            time.sleep(2.5) # the session would end during this pause if import sent nothing
        p.stdin.write(data[700_000:])
        _, err = p.communicate(timeout=slow(20))
        equal((p.returncode, err), (0, b""), "exit code and errors of an import from a slow pipe")
        equal(c.ctl("get", "t/file2").stdout, (source / "file2").read_bytes(), "the last file")


@limit(60)
def test_ctrl_c_in_the_middle_of_a_large_value_leaves_nothing_behind(env):
    with env.cluster(n=1) as c:
        c.ctl("set", "big", "old")
        p = subprocess.Popen([program("raftctl"), "--cluster", c.toml, "set", "big", "-"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=sanitizer_env(env.dir))
        p.stdin.write(os.urandom(5 << 20))
        p.stdin.flush()
        p.send_signal(signal.SIGINT)
        code, err = p.wait(slow(10)), p.stderr.read().decode()
        equal(code, 1, f"exit code: {err}")
        equal(err, "raftctl: big: interrupted; nothing was stored\n", "messages")
        equal(c.ctl("ls").stdout, b"big\n", "existing keys")
        equal(c.ctl("get", "big").stdout, b"old", "the key")
        p.stdin.close()


@limit(120)
def test_an_export_while_clients_write_has_each_file_in_one_version(env):
    with env.cluster() as c:
        mount = c.mount()
        os.mkdir(mount / "t")
        for i in range(12):
            os.mkdir(mount / "t" / f"d{i}")
            for k in range(12):
                (mount / "t" / f"d{i}" / f"f{k}").write_bytes(b"0" * 1000)
        (mount / "t" / "fixed").write_bytes(b"fixed")
        stop, failed = threading.Event(), []

        def in_a_loop(change):
            n = 0
            try:
                while not stop.is_set():
                    n += 1
                    change(n)
            except OSError as e:
                failed.append(e)

        def rewrite(n): # each version of the file was written at once, so the export must contain a complete one
            with open(mount / "t" / f"d{n % 12}" / f"f{n % 7}", "wb", buffering=0) as f:
                f.write(b"%d" % (n % 10) * (1000 + n % 5000))

        def replace(n):
            (mount / "t" / "new").write_bytes(b"%d" % (n % 10) * 3000)
            os.rename(mount / "t" / "new", mount / "t" / f"d{n % 12}" / f"f{7 + n % 5}")

        def change_kind(n):
            place = mount / "t" / "d5" / "changes"
            place.mkdir()
            (place / "in").write_bytes(b"1" * 10)
            (place / "in").unlink()
            place.rmdir()
            os.symlink("x", place)
            place.unlink()
            place.write_bytes(b"1" * 10)
            place.unlink()

        threads = [threading.Thread(target=in_a_loop, args=(f,)) for f in (rewrite, replace, change_kind)]
        for t in threads:
            t.start()
        try:
            for i in range(10):
                out = env.dir / (f"out{i}" if i % 2 else f"out{i}.tar")
                said = json.loads(c.ctl("export", out, "t", "--json", seconds=40).stdout)
                check(said["files"] >= 145 - 2, f"{said['files']} files of 145")
                if i % 2 == 0:
                    folder = env.dir / f"un{i}"
                    folder.mkdir()
                    done = run(["tar", "-xf", out, "-C", folder], env.dir)
                    equal(done.returncode, 0, f"tar: {text_of(done)}")
                    out = folder
                for path in out.rglob("f[0-9]*"):
                    data = path.read_bytes()
                    equal(len(set(data)), 1, f"versions in {path}, {len(data)} bytes")
                equal((out / "fixed").read_bytes(), b"fixed", "a file that no client changes")
        finally:
            stop.set()
            for t in threads:
                t.join()
        equal(failed, [], "failures of the writers")


def test_an_interrupted_export_keeps_the_previous_archive(env):
    with env.cluster(n=1) as cluster:
        out = env.dir / "exports"
        out.mkdir()
        tar, link = out / "real.tar", out / "link.tar"
        link.symlink_to(tar.name)
        cluster.ctl("set", "small", "1")
        cluster.ctl("export", link)
        os.chown(tar, 1234, 1234)
        tar.chmod(0o640)
        before = tar.read_bytes()
        cluster.ctl("set", "large", "x" * 100000)
        for path in link, out / "new.tar", out / "dir":
            done = run(["prlimit", "--fsize=50000", "--core=0", program("raftctl"), "--cluster", cluster.toml, "export", path], env.dir)
            check(done.returncode != 0, f"the limit has not stopped the export to {path}")
        check(tar.read_bytes() == before, "the previous archive has changed")
        equal({p.name for p in out.rglob("*")} - {"small"}, {"real.tar", "link.tar", "dir"}, "the files afterwards")
        cluster.ctl("export", link)
        st = tar.stat()
        equal((st.st_size > 100000, st.st_uid, stat.S_IMODE(st.st_mode)), (True, 1234, 0o640), "the new archive")
        os.link(tar, out / "second.tar")
        cluster.ctl("export", tar)
        check(tar.samefile(out / "second.tar"), "the hard link is broken")
        (out / "stdout.tar").symlink_to("/dev/stdout")
        check(b"x" * 1000 in cluster.ctl("export", out / "stdout.tar").stdout, "the archive is not on standard output")
