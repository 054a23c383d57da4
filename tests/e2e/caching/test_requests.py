"""How many requests common programs send to the cluster, as counted in `.raft/status`. If a change of the code alters these
numbers, this test must change with it, so that no number grows by accident.

stat(2) needs two requests: the kernel first looks up the name, then asks for the attributes. The mount sends no request for
open(2) and close(2) themselves, nor for the last, empty getdents(2) of a listing."""

import os
import subprocess

from caches import Counter
from file_calls import put
from harness import Mount, equal


def test_how_many_requests_programs_send(env, shared):
    top, _ = shared.fresh()
    name = top.name
    for i in range(10):
        put(top / f"f{i}", b"hello")
    mount = Mount(env.dir, "counted", ["--cluster", shared.cluster.toml], "cache=off")
    count, top = Counter(mount), mount / name
    here = os.open(top, os.O_RDONLY)

    def tool(*argv):
        return lambda: subprocess.run(argv, stdout=subprocess.DEVNULL, check=True)

    def at(flags, use=lambda fd: None, path="f1"):
        def call():
            fd = os.open(path, flags, 0o644, dir_fd=here)
            use(fd)
            os.close(fd)
        return call

    equal(count.during(at(os.O_RDONLY)), {"lookup": 1}, "open and close")
    equal(count.during(lambda: os.stat("f1", dir_fd=here)), {"lookup": 1, "getattr": 1}, "stat")
    equal(count.during(at(os.O_RDONLY, lambda fd: os.read(fd, 100))), {"lookup": 1, "read": 1}, "open, read, close")
    equal(count.during(at(os.O_WRONLY, lambda fd: os.write(fd, b"x"))), {"lookup": 1, "write": 1}, "open, write, close")
    equal(count.during(at(os.O_WRONLY | os.O_TRUNC, lambda fd: os.write(fd, b"x"))), {"lookup": 1, "write": 1}, "echo x > file")
    equal(count.during(at(os.O_WRONLY | os.O_CREAT, lambda fd: os.write(fd, b"x"), "new")), {"lookup": 1, "create": 1, "write": 1},
          "a new file")
    equal(count.during(lambda: os.unlink("new", dir_fd=here)), {"lookup": 1, "unlink": 1}, "unlink")
    listing = count.during(lambda: os.listdir(here))
    equal(listing, {"readdir": 1, "getattr": 1}, "a listing of ten names (fdopendir(3) calls fstat(2))")
    # each path has two names to look up
    equal(count.during(tool("test", "-e", top / "f2")), {"lookup": 2, "getattr": 1}, "test -e")
    equal(count.during(tool("stat", top / "f2")), {"lookup": 2, "getattr": 1}, "stat(1)")
    # fstat(2) also fetches the contents of a small file that is about to be read; cat reads until a read returns nothing
    equal(count.during(tool("cat", top / "f2")), {"lookup": 2, "read": 3}, "cat")
    # first the directory itself, then the path and the attributes of each entry; ls also looks up the first entry once more to read
    # its access control list, and stops asking when it gets ENOTSUP
    found = count.during(tool("ls", "-l", top))
    wanted = {"lookup": 2 + 2 * 10 + 2, "getattr": 2 + 10, "readdir": 1}
    if "listxattr" in found: # the ls of Debian 13 instead lists the extended attributes of the directory and of each entry
        wanted.update(lookup=2 + 2 * 10 + 1 + 2 * 10, listxattr=1 + 10)
    equal(found, wanted, "ls -l of ten files")
    found = count.during(tool("cp", top / "f2", top / "copy"))
    # the read is for the fstat(2) of the source
    equal({k: found.get(k, 0) for k in ("create", "copy", "read", "write")}, {"create": 1, "copy": 1, "read": 1, "write": 0}, "cp")
    os.close(here)
    mount.stop()
