"""The history, the rights and the keys of etcd's API that 0.2.0 added, for the stored samples and for the tests of upgrades.
For releases since 0.3.0, this includes sample_jobs.py.

    features = Features(ctl, root, address, tls, client)
    features.prepare()
    features.create("a")              # with the programs of the release
    shown = features.describe()
    ...
    features.use("a", version)        # with today's programs; changes what create() has made
"""

import json
import os
import stat
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import sample_jobs
from etcd_api import api_address, prefix
from etcd_grpc import Grpc
from harness import check, equal, errno_of
from releases import is_since
from samples import API_PORT, admin_tls, content_hash, describe, describe_file, describe_tree

LEASE_S = 60 * 365 * 86400
CLIENTS = ("web1", "db1", "stranger")


def keys_of(name):
    """{key: value}. Only the first four keys are ordinary files."""
    top = f"/{name}/etcd".encode()
    keys = [top + b"/app/db", top + b"/leased", top[1:] + b"/bare", f"/registry/pods/{name}".encode(),
            top + b"/app", top + b"/app/", top + b"/bare", top + b"//twice", top + b"/../up", top + b"/\0\xff", top + b"/" + b"n" * 300,
            top + b"/leased/", b"\1" + name.encode()]
    return {key: b"value %d" % number for number, key in enumerate(keys)}


@contextmanager
def shortcut_to(directory):
    """A path that reaches `directory` without lookups. The kernel caches no names of the past, so each name in a path costs a request."""
    fd = os.open(directory, os.O_PATH | os.O_DIRECTORY)
    try:
        yield Path(f"/proc/self/fd/{fd}")
    finally:
        os.close(fd)


def describe_old_file(path):
    """Each mount chooses the inode numbers of the past. Contents may be missing, and the error is then a fact too."""
    st = path.lstat()
    facts = {field: getattr(st, f"st_{field}") for field in ("mode", "nlink", "uid", "gid", "size", "mtime_ns")}

    def read():
        if stat.S_ISLNK(st.st_mode):
            facts["target"] = os.readlink(path)
        elif stat.S_ISREG(st.st_mode) and st.st_size <= 64 << 20:  # SEEK_DATA finds no holes in the past
            facts["content"] = content_hash(path, st.st_size)
        if stat.S_ISREG(st.st_mode) or stat.S_ISDIR(st.st_mode):
            facts["xattrs"] = [[name, os.getxattr(path, name).hex()] for name in sorted(os.listxattr(path))]
    facts["read"] = errno_of(read)
    return facts


def describe_table(root):
    """The files of the keys that are no paths."""
    return [[path.name, describe_file(path)] for path in sorted((root / ".raft/keys").iterdir())]


class Features:
    """`ctl` runs raftctl as an admin, and returns its output. `root` is a mount of the whole tree. gRPC goes to `address`, with the
    admin's certificate in the directory `tls`. `client(name)` returns the options with which raftctl is one of CLIENTS.
    Without `address` the keys are left out, and without `client` the rights."""

    def __init__(self, ctl, root, address, tls, client):
        self.ctl, self.root, self.address, self.tls, self.client = ctl, root, address, tls, client

    def json(self, *args):
        """The output of a host's raftctl may end with notes from standard error."""
        return json.JSONDecoder().raw_decode(self.ctl(*args, "--json"))[0]

    def etcd(self):
        return Grpc(self.address, self.tls)

    # Creating

    def prepare(self):
        """Call this before create()."""
        self.ctl("history", "set", "--keep", "36500d", "--bytes", "1G")  # points must last as long as the samples
        if not self.client:
            return
        for group, name in (("web", "web1"), ("db", "db1"), ("staff", "web1"), ("staff", "db1"), ("staff", "stranger")):
            self.client(name)
            self.ctl("group", "add", group, name)
        self.ctl("group", "remove", "staff", "stranger")
        self.ctl("access", "revoke", "everyone", "/")

    def create(self, name, destroy=False):
        """Fill the directory `name`. `destroy` makes all nodes flush, and delete their logs."""
        if self.client:
            self.create_rights(name)
        if self.address:
            self.create_keys(name)
        sample_jobs.create(self, name)
        sample_jobs.as_own_job(self.create_history, name, destroy)
        self.make_point()

    def make_point(self):
        """Since 0.3.0, the newest change may have no point yet. Its line in the log would then change later."""
        for verb in ("create", "delete"):
            self.ctl("snapshot", verb, "end")

    def create_rights(self, name):
        for key in ("web/index", "web/closed/key", "db/password", "public/motd", "reset/key"):
            self.ctl("set", f"{name}/rights/{key}", key)
        for *rule, directory in (("grant", "web", "read", "web"), ("revoke", "web", "web/closed"), ("grant", "db", "write", "db"),
                                 ("grant", "cert:web1", "write", "web/own"), ("grant", "everyone", "read", "public"),
                                 ("grant", "staff", "write", "reset"), ("reset", "reset")):
            self.ctl("access", *rule, f"{name}/rights/{directory}")
        self.ctl(*self.client("db1"), "set", f"{name}/rights/db/password", "by db1")

    def create_keys(self, name):
        with self.etcd() as etcd:
            lease, revoked = (etcd.call("Lease/LeaseGrant", TTL=LEASE_S)["ID"] for _ in range(2))
            for key, value in keys_of(name).items():
                etcd.put(key, b"first")
                compacted = etcd.put(key, value, lease=lease if b"/leased" in key else 0)
            etcd.put(f"/{name}/etcd/revoked/".encode(), lease=revoked)
            etcd.call("Lease/LeaseRevoke", ID=revoked)
            etcd.put(f"/{name}/etcd/deleted/".encode())
            etcd.call("KV/DeleteRange", key=f"/{name}/etcd/deleted/".encode())
            etcd.call("KV/Compact", revision=compacted)
        (self.root / f"registry/pods/stray-{name}").write_text("no key")

    def create_history(self, name, destroy):
        """Each run of raftctl has its own session, so each of its changes gets a point."""
        key, d = f"{name}/past", self.root / name / "past"
        for file in ("conf", "tree/a", "tree/deep/b", "undone", "secret", "metadata/key", "off/key"):
            self.ctl("set", f"{key}/{file}", f"first {file}")
        self.ctl("set", f"{key}/chunks", "-", data=b"several chunks " * 3000)
        os.symlink("a", d / "tree/symlink")
        os.link(d / "tree/a", d / "tree/link")
        os.setxattr(d / "tree/a", "user.text", b"old")
        self.ctl("history", "metadata", f"{key}/metadata", "--yes")
        self.ctl("history", "off", f"{key}/off", "--yes")
        for snapshot in (name, "deleted"):
            self.ctl("snapshot", "create", snapshot)
        self.ctl("snapshot", "delete", "deleted")
        for file in ("conf", "chunks", "undone", "secret", "metadata/key", "off/key"):
            self.ctl("set", f"{key}/{file}", f"second {file}", "--mode", "640", "--owner", "12:34")
        self.ctl("undo", f"{key}/undone", "--yes")
        self.ctl("delete", "--recursive", f"{key}/tree")
        self.ctl("set", f"{key}/conf", "third conf")
        if destroy:
            self.ctl("destroy", f"{key}/secret", "--yes")

    # Describing. Tables with names are lists, because samples.known_fields() ignores new keys of a dict.

    def describe(self):
        return {"history": self.describe_history(), "rights": self.client and self.describe_rights(),
                "keys": self.address and self.describe_keys(), "sorted": self.address and sample_jobs.describe_sorted(self)}

    def describe_history(self):
        status, snapshots = self.json("history"), self.json("snapshot", "list")["snapshots"]
        found = {"settings": {field: status[field] for field in ("mode", "keep_seconds", "bytes_max", "directories")},
                 "snapshots": snapshots, "logs": []}
        wanted = []
        for name in (snapshot["name"] for snapshot in snapshots):
            log = self.json("log", "--all", name)
            found["logs"].append([name, log])
            points = {change[side] for change in log for side in ("from", "to") if change.get("key", "").startswith(f"{name}/past/")}
            wanted += [(name, name), *((str(point), f"{name}/past") for point in sorted(points))]
        with ThreadPoolExecutor(8) as pool:  # each request waits for a majority, and one answer of it serves many requests
            trees = pool.map(self.describe_point, (self.root / ".raft/history" / point / key for point, key in wanted))
        return {**found, "trees": [[point, tree] for (point, _), tree in zip(wanted, trees)]}

    @staticmethod
    def describe_point(path):
        """A directory whose history is off cannot be listed."""
        def walk(path, key):
            facts, names = describe_old_file(path), []
            yield [key, facts]
            if stat.S_ISDIR(facts["mode"]):
                with shortcut_to(path) as directory:
                    yield [key, errno_of(lambda: names.extend(os.listdir(directory)))]
                    for name in sorted(names):
                        yield from walk(directory / name, f"{key}/{name}")
        return list(walk(path, ".")) if path.exists() else []

    def describe_rights(self):
        return {"rules": self.json("access", "list"), "groups": self.json("group", "list"),
                "clients": [self.json(*self.client(name), "whoami") for name in CLIENTS]}

    def describe_keys(self):
        """All keys that create() has put, with their spellings and revisions, and the files of those that are no paths."""
        def plain(kv):
            return [[field, value.decode("latin-1") if isinstance(value, bytes) else value] for field, value in sorted(kv.items())]
        with self.etcd() as etcd:
            keys = [kv["key"] for kv in etcd.call("KV/Range", key=b"\0", range_end=b"\0", keys_only=True)["kvs"]]
            keys = [key for key in keys if b"/etcd/" in key or key.startswith((b"/registry/", b"\1"))]
            leases = sorted(lease["ID"] for lease in etcd.call("Lease/LeaseLeases").get("leases", []))
            answers = [etcd.call("Lease/LeaseTimeToLive", ID=id, keys=True) for id in leases]
            answers = [a for a in answers if a["grantedTTL"] == LEASE_S]  # a restore adds leases for owned files
            return {"keys": [plain(kv) for key in keys for kv in etcd.call("KV/Range", key=key)["kvs"]],
                    "leases": [[a["ID"], a["grantedTTL"], sorted(key.hex() for key in a.get("keys", []))] for a in answers],
                    "table": describe_table(self.root)}

    # Using. These checks need no manifest, so they also show that the manifest describes something.

    def use(self, name, version, has_history=True):
        if is_since(version, "0.3.0"):
            sample_jobs.use(self, name, has_history)
        if self.client:
            self.use_rights(name)
        if self.client and has_history:
            authors = [change["author"] for change in self.json("log", f"{name}/rights/db/password")]
            equal(authors[:2], ["db1", "db1"], "the authors of a new change and of an old one")
        if has_history:
            self.use_history(name)
        if self.address:
            self.use_keys(name)
        if is_since(version, "0.3.0"):
            self.make_point()

    def use_rights(self, name):
        for client, command, key, code in (("web1", "get", "web/index", 0), ("web1", "set", "web/index", 4),
                                           ("web1", "get", "web/closed/key", 4), ("web1", "set", "web/own/key", 0),
                                           ("web1", "get", "db/password", 4), ("db1", "set", "db/password", 0),
                                           ("db1", "set", "web/own/key", 4), ("db1", "get", "reset/key", 4),
                                           ("stranger", "get", "public/motd", 0), ("stranger", "set", "public/motd", 4)):
            self.ctl(*self.client(client), command, f"{name}/rights/{key}", *(["new"] if command == "set" else []), code=code)
        equal(errno_of(os.rename, self.root / name / "rights/web/index", self.root / name / "index"), "EXDEV", "leaving an old zone")

    def use_history(self, name):
        key, d = f"{name}/past", self.root / name / "past"
        equal(self.ctl("get", f"{key}/conf", "--at", name), "first conf", "a file in an old snapshot")
        self.ctl("undo", f"{key}/conf", "--yes")
        equal((d / "conf").read_text(), "second conf", "a file after the undo of an old change")
        self.ctl("undo", f"{key}/tree", "--yes")
        equal(((d / "tree/deep/b").read_text(), os.readlink(d / "tree/symlink"), (d / "tree/link").stat().st_nlink,
               os.getxattr(d / "tree/a", "user.text")), ("first tree/deep/b", "a", 2, b"old"), "a tree after the undo of its removal")
        self.ctl("revert", f"{key}/chunks", "--to", name, "--yes")
        equal(((d / "chunks").read_bytes(), (d / "chunks").stat().st_uid), (b"several chunks " * 3000, 0), "a reverted file")
        for file in ["metadata/key", "off/key"] + ([] if (d / "secret").exists() else ["secret"]):
            equal(errno_of((self.root / ".raft/history" / name / key / file).read_text), "ENODATA", f"reading the old {file}")

    def use_keys(self, name):
        wanted, top = keys_of(name), f"/{name}/etcd".encode()
        with self.etcd() as etcd:
            equal({key: etcd.get(key=key) for key in wanted}, {key: [(key, value)] for key, value in wanted.items()}, "the old keys")
            equal(etcd.get(key=top[1:] + b"/app/db"), [], "an old key in the other spelling")
            check(b"stray" not in b" ".join(key for key, _ in etcd.get(**prefix(b"/registry/"))), "a stray file has become a key")
            old = etcd.call("KV/Range", key=top + b"/leased/")["kvs"][0]
            equal(etcd.error("KV/Compact", revision=old["mod_revision"])[0], "OUT_OF_RANGE", "compacting what is compacted")
            etcd.call("Lease/LeaseRevoke", ID=old["lease"])
            equal(etcd.get(**prefix(top + b"/leased")), [], "the keys of an old lease after its revocation")
            etcd.put(top + b"/app/", b"new")
            equal(etcd.call("KV/Range", key=top + b"/app/")["kvs"][0]["version"], 3, "the version of an old key after a put")
        equal((self.root / f".raft/keys/%2F{name}%2Fetcd%2Fapp%2F").read_bytes(), b"new", "that key in the mount")


def features_by_hand(cluster, root, ctl, address):
    """For a cluster that is set up by hand, after its certify()."""
    def client(name):
        if not (cluster.tls / f"client-{name}.pem").exists():
            cluster.certificate("client", name)
        return ["--cert", cluster.tls / f"client-{name}.pem", "--key", cluster.tls / f"client-{name}.key"]
    return Features(ctl, root, address, admin_tls(cluster), client)


def features_of_host(host, has_keys=True):
    """For a host of `raftctl init`. The certificates of CLIENTS are in its directory, and their rights belong to their keys."""
    def client(name):
        directory = host.directory / f"cert-{name}"
        if not directory.exists():
            host.ctl("cert", "create", name, "--out", directory)
        return ["--cert", directory / "host.pem", "--key", directory / "host.key"]
    return Features(host.ctl, host.mount, "%s:%d" % api_address(host) if has_keys else None, host.tls, client)


def features_of_sample(cluster, mount="sample"):
    return features_by_hand(cluster, cluster.mounts[mount].path, cluster.output, f"127.0.0.1:{API_PORT + cluster.wait_leader()}")


def describe_sample(cluster):
    """All that a SampleCluster shows. Only the samples since 0.2.0 have TLS."""
    found = cluster.describe()
    return {**found, **features_of_sample(cluster).describe()} if cluster.tls else found


def features_of_embedded(store, mount):
    """An embedded store has neither TLS nor etcd's API, so only the history works."""
    return Features(store.output, mount.path, None, None, None)


def describe_embedded(store, mount, has_history):
    found = describe(mount.path, store.output)
    return {**found, **features_of_embedded(store, mount).describe()} if has_history else found


def describe_saved(mount, has_table):
    """What a mount shows without a node."""
    found = {"tree": describe_tree(mount.path)}
    return {**found, "table": describe_table(mount.path)} if has_table else found
