"""Opens the stored samples of tests/samples/, and describes what they contain.

The script that makes a sample records describe() with the programs of the release. The tests compare it with what
today's programs show.
"""

import errno
import hashlib
import io
import json
import lzma
import os
import re
import socket
import stat
import subprocess
from contextlib import contextmanager
from pathlib import Path

from etcd_api import Api, prefix, tls_of
from harness import LIBC, TREE, Cluster, Mount, check, equal, program, run, text_of
from managed import ManagedHost

SAMPLES = TREE / "tests" / "samples"
HOME = Path("/var/local")  # where the samples were made; the files of `raftctl init` contain this path
API_PORT = 2379
BLOCK = 4096
SORTED_NAMES = 4096  # a directory with fewer names is not sorted
CLONE_NEWNS, CLONE_NEWUTS, CLONE_NEWNET = 0x20000, 0x4000000, 0x40000000


def command(*argv):
    done = subprocess.run([str(a) for a in argv], capture_output=True)
    equal(done.returncode, 0, f"exit code of {argv}: {text_of(done)}")


def unshare(flags):
    check(LIBC.unshare(flags) == 0, "cannot create a namespace: this needs root")


def own_network():
    """Give this process a loopback interface of its own, for ports that a test cannot choose, such as those in the samples."""
    unshare(CLONE_NEWNET)
    command("ip", "link", "set", "lo", "up")


def own_home(directory):
    """Make `directory` appear as HOME, and name the host "sample". Only this process and its children see that."""
    unshare(CLONE_NEWNS | CLONE_NEWUTS)
    command("mount", "--make-rprivate", "/")
    command("mount", "--bind", directory, HOME)
    socket.sethostname("sample")


def unpack(sample, directory):
    """Unpack a sample such as "908e144/cluster" into `directory`, and return its manifest."""
    directory.mkdir(parents=True, exist_ok=True)
    command("tar", "-x", "-f", SAMPLES / f"{sample}.tar.xz", "-C", directory)
    path = SAMPLES / f"{sample}.json.xz"
    return json.loads(lzma.decompress(path.read_bytes())) if path.exists() else None


def remove_pin(toml):
    """Remove protocol_version_max from a cluster file."""
    toml.write_text(re.sub(r"(?m)^protocol_version_max = .*\n", "", toml.read_text()))


@contextmanager
def unchanged(paths, what):
    """Inside the `with` block, `what` must not change, create or remove a file at or below `paths`."""
    def contents():
        return {str(file): file.is_file() and file.read_bytes() for path in paths for file in [path, *path.rglob("*")]}
    before = contents()
    yield
    after = contents()
    equal([file for file in {**before, **after} if before.get(file) != after.get(file)], [], f"files that {what} changed")


# Describing

def data_blocks(fd, size):
    """The offsets of the blocks that can contain data. Only the holes of a huge file are skipped."""
    if size <= 64 << 20:
        yield from range(0, size, BLOCK)
        return
    end = 0
    while end < size:
        try:
            begin = os.lseek(fd, end, os.SEEK_DATA)
        except OSError as e:
            equal(e.errno, errno.ENXIO, "error of SEEK_DATA")
            return
        end = os.lseek(fd, begin, os.SEEK_HOLE)
        yield from range(begin // BLOCK * BLOCK, end, BLOCK)


def content_hash(path, size):
    """A hash of all bytes and their offsets. It does not depend on which zeros are stored as holes."""
    result = hashlib.sha256()
    with open(path, "rb", buffering=0) as raw:
        offsets, f = list(data_blocks(raw.fileno(), size)), io.BufferedReader(raw, 1 << 16)
        for offset in offsets:
            f.seek(offset)
            block = f.read(BLOCK)
            equal(len(block), min(BLOCK, size - offset), f"bytes read from {path} at {offset}")
            if block != bytes(len(block)):
                result.update(b"%d:" % offset + block)
    return result.hexdigest()[:32]


def describe_plainly(path):
    st = path.lstat()
    fields = ("ino", "mode", "nlink", "uid", "gid", "size", "rdev", "atime_ns", "mtime_ns", "ctime_ns")
    facts = {field: getattr(st, f"st_{field}") for field in fields}
    if stat.S_ISREG(st.st_mode):
        facts["content"] = content_hash(path, st.st_size)
    if stat.S_ISLNK(st.st_mode):
        facts["target"] = os.readlink(path)
    return facts


def describe_file(path):
    facts, names = describe_plainly(path), os.listxattr(path, follow_symlinks=False)
    if stat.S_ISREG(facts["mode"]) or stat.S_ISDIR(facts["mode"]):  # the kernel allows user.* only for these
        facts["version"] = os.getxattr(path, "user.raft.version").decode()
    if stat.S_ISREG(facts["mode"]) and facts["mode"] & stat.S_ISVTX:
        names += [name for name in ("user.raft.owner", "user.raft.ttl") if has_xattr(path, name)]
    facts["xattrs"] = {name: os.getxattr(path, name, follow_symlinks=False).decode("latin-1") for name in names}
    return facts


def has_xattr(path, name):
    try:
        os.getxattr(path, name)
    except OSError as e:
        check(e.errno in (errno.ENODATA, errno.EOPNOTSUPP), f"reading {name} of {path}: {e}")
        return False
    return True


def describe_tree(root, key="/"):
    """{key: facts} of `root` and of everything below it. Most files of a very large directory have only the facts of its listing."""
    found = {key: describe_file(root)}
    if stat.S_ISDIR(found[key]["mode"]):
        entries = sorted(os.scandir(root), key=lambda entry: entry.name)
        for number, entry in enumerate(entries):
            if len(entries) >= SORTED_NAMES and number % 200 != 0 and entry.is_file(follow_symlinks=False):
                found[os.path.join(key, entry.name)] = {"ino": entry.inode()}
            else:
                found.update(describe_tree(root / entry.name, os.path.join(key, entry.name)))
    if key == "/" and (root / ".raftfs-sync").exists():  # only mounts up to 1.1.0 list it
        found.update(describe_tree(root / ".raftfs-sync", "/.raftfs-sync"))
    return found


def describe_etcd(api):
    leases = [lease["ID"] for lease in api.call("lease/leases").get("leases", [])]
    answers = [api.call("lease/timetolive", ID=id, keys=True) for id in sorted(leases)]
    return {"keys": api.call("kv/range", **prefix(b"/etcd/")).get("kvs", []),
            "leases": [[a["ID"], a["grantedTTL"], sorted(a.get("keys", []))] for a in answers]}


def describe(root, ctl, api=None):
    """Everything that clients can see. `ctl` runs raftctl and returns its output."""
    found = {"tree": describe_tree(root),
             "quotas": json.loads(ctl("quota", "list", "--json")),
             "locks": json.loads(ctl("lock", "list", "--json"))}
    if api:
        found["etcd"] = describe_etcd(api)
    return found


def known_fields(got, wanted):
    """`got` without the fields that `wanted` lacks, because a later release may add fields to its JSON."""
    if isinstance(got, dict) and isinstance(wanted, dict):
        return {name: known_fields(value, wanted[name]) for name, value in got.items() if name in wanted}
    if isinstance(got, list) and isinstance(wanted, list) and len(got) == len(wanted):
        return [known_fields(*pair) for pair in zip(got, wanted)]
    return got


def compare(got, wanted, what):
    equal(sorted(set(got["tree"]) ^ set(wanted["tree"])), [], f"{what}: names that are missing or new")
    for key, facts in wanted["tree"].items():
        equal(got["tree"][key], facts, f"{what}: {key!r}")
    for part in wanted.keys() - {"tree"}:
        equal(known_fields(got[part], wanted[part]), wanted[part], f"{what}: {part}")


# Opening

def admin_tls(cluster):
    """A directory with the admin's certificate of a cluster that is set up by hand, as tls_of() and Grpc need it."""
    directory = cluster.tls / "admin"
    if not directory.exists():
        directory.mkdir()
        for name, target in (("ca.pem", "ca.pem"), ("host.pem", "admin-main.pem"), ("host.key", "admin-main.key")):
            (directory / name).symlink_to(cluster.tls / target)
    return directory


class SampleCluster(Cluster):
    """The cluster of the cluster.toml in `directory`. Node N listens on port 7000 + N.

    If that file asks for TLS, the cluster gets new certificates. Rights belong to their names, so a sample needs no keys."""

    def __init__(self, directory, n=3):
        text = (directory / "cluster.toml").read_text()
        super().__init__(directory, n, name="sample", start=False)
        self.toml.write_text(text)
        self.ports = {id: 7000 + id for id in range(1, 5)}
        self.tls = self.certify() if "\n[tls]\n" in text else None

    def output(self, *args, **more):
        return self.ctl(*args, **more).stdout.decode()

    def api(self):
        """A client of the leader's etcd API, or None if the nodes serve none."""
        if "api_port" not in self.toml.read_text():
            return None
        return Api(API_PORT + self.wait_leader(), self.tls and tls_of(admin_tls(self)))

    def describe(self):
        if "sample" not in self.mounts:
            self.mount("sample", "acl")
        return describe(self.mounts["sample"].path, self.output, self.api())


class Embedded:
    """A raftfs without a cluster file, with its store below `directory`."""

    def __init__(self, directory):
        self.directory, self.env = directory, {"XDG_DATA_HOME": str(directory / "data")}
        self.node_data = directory / "data" / "raftfs" / "1"

    def mount(self, name="sample", options="acl"):
        for path in ("/etc/raftfs/cluster.toml", "/var/lib/raftfs/cluster.toml"):
            if os.path.exists(path):
                self.hide(Path(path).parent)
        return Mount(self.directory, name, [], options, self.env, cwd=self.directory)

    @staticmethod
    def hide(folder):
        """The programs would use this machine's own cluster instead of the embedded node."""
        unshare(CLONE_NEWNS)
        command("mount", "--make-rprivate", "/")
        command("mount", "-t", "tmpfs", "none", folder)

    def output(self, *args, data=None):
        done = run([program("raftctl"), *args], self.directory, env=self.env, cwd=self.directory, data=data)
        equal(done.returncode, 0, f"exit code of raftctl {args}: {text_of(done)}")
        return done.stdout.decode()


def managed_hosts(names=("a", "b", "c", "web")):
    """The hosts of a sample. "init" has three with a node, and one with only a mount. Needs own_home()."""
    hosts = [ManagedHost(HOME, name, None) for name in names]
    for port, host in enumerate(hosts, 7001):
        host.address = f"127.0.0.1:{port}"
    return hosts
