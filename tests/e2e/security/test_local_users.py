"""Users of one host: the modes and owners of `raftctl set`, the names that .raft/ shows to each user, the user in each log entry,
and `raftctl init --foreground` without root."""

import contextlib
import fcntl
import mmap
import os
import re
import shutil
import stat
import tempfile
from pathlib import Path

from acls import ACCESS, DEFAULT, acl
from harness import (Mount, Proc, check, equal, free_ports, limit, need_fuse, need_mappings_with_direct_io, program, reports_on_stderr, run,
                     text_of, wait_for)
from managed import JOIN_COMMAND
from rawpeer import fields
from users import ANN, BEN, CAT, TEAM, as_user, let_in

LARGE = b"s" * (3 << 19)  # is stored through a temporary file


@contextlib.contextmanager
def umask(mask):
    before = os.umask(mask)
    try:
        yield
    finally:
        os.umask(before)


def rights(path):
    st = os.stat(path)
    return oct(stat.S_IMODE(st.st_mode)), st.st_uid, st.st_gid


@contextlib.contextmanager
def open_mount(env, cluster, name, options):
    mount = Mount(env.dir, name, ["--cluster", cluster.toml], options)
    try:
        yield mount
    finally:
        mount.stop()


def logged_commands(cluster):
    """The commands in the log of node 1, in their order: {field: value}, with the decoded operation in field 5. See
    src/model/command.c: a command begins with session, seq, lowest and time, and ends with the uid."""
    log = b"".join(p.read_bytes().rstrip(b"\0") + b"\0" for p in sorted((cluster.data(1) / "wal").glob("log-*")))
    number = rb"[\x80-\xff]{0,9}[\x00-\x7f]"
    head = re.compile(rb"\x08%s\x10%s(?:\x18%s)?\x20[\x80-\xff]{8}[\x00-\x7f](.)(%s)" % ((number,) * 4), re.S)
    tail = re.compile(rb"(?:[\x30\x38\x40]%s)?(?:\x48%s)?(?:\x50\x01)?\x60\x01(?:\x68%s)?" % ((number,) * 3), re.S)
    commands = []
    for found in head.finditer(log):
        end = found.end() + fields(b"\x08" + found[2])[1]
        stamp = tail.match(log, end)
        commands.append({**fields(stamp[0] if stamp else b""), 5: fields(log[found.end():end])})
    return commands


# ---- raftctl set ----

def test_new_keys_and_directories_follow_the_umask(shared):
    a, _ = shared.fresh()
    ctl = shared.cluster.ctl
    for mask, file, directory in ((0o077, "0o600", "0o700"), (0o002, "0o664", "0o775"), (0o777, "0o0", "0o300")):
        with umask(mask):
            ctl("set", f"{a.name}/small{mask}/key", "x")
            ctl("set", f"{a.name}/large{mask}/key", "-", data=LARGE)
            ctl("txn", data=f"set {a.name}/txn{mask}/key x\n".encode())
            held = ctl("hold", f"{a.name}/hold{mask}/key", "x", "--", "stat", "-c", "%a", a / f"hold{mask}/key")
        equal(oct(int(held.stdout, 8) & 0o777), file, f"mode of a held key with the umask {mask:o}")
        for way in ("small", "large", "txn"):
            equal((rights(a / f"{way}{mask}/key")[0], rights(a / f"{way}{mask}")[0]), (file, directory), f"{way}, umask {mask:o}")
    with umask(0o077):
        for value in (b"y", LARGE):
            ctl("set", f"{a.name}/small2/key", "-", data=value)
            equal(rights(a / "small2/key")[0], "0o664", "mode of a key that existed")


def test_mode_and_owner_change_together_with_the_value(shared):
    a, _ = shared.fresh()
    ctl = shared.cluster.ctl
    for name, value in (("small", b"secret"), ("large", LARGE)):
        key, path = f"{a.name}/{name}/key", a / name / "key"
        ctl("set", "--create", "--mode", "640", "--owner", f"{ANN}:{TEAM}", key, "-", data=value)
        equal((rights(path), rights(path.parent)[1:]), (("0o640", ANN, TEAM), (0, 0)), f"a new {name} key and its directory")
        os.chmod(path, 0o4755)
        os.setxattr(path, "user.raft.ttl", b"3600")
        ctl("set", "--if-version", "1", "--mode", "0", "--owner", "root:", key, "-", data=value + b"2", code=1)
        equal((rights(path), path.read_bytes() == value), (("0o5755", ANN, TEAM), True), "the key after a failed condition")
        ctl("set", "--if-version", os.getxattr(path, "user.raft.version").decode(), "--owner", "root", key, "-", data=value + b"2")
        equal(rights(path)[1:] + (os.stat(path).st_mode & 0o6777,), (0, TEAM, 0o755), "the key with another user")
        equal(os.getxattr(path, "user.raft.ttl"), b"3600", "its time to live")
        os.removexattr(path, "user.raft.ttl")
        ctl("set", "--mode", "0", "--owner", ":root", key, "-", data=value)
        equal((rights(path), os.listdir(path.parent)), (("0o0", 0, 0), ["key"]), "the key with the mode 0")
    ctl("txn", "--mode", "604", "--owner", str(BEN), data=f"set {a.name}/small/key x\n".encode())
    equal(rights(a / "small/key"), ("0o604", BEN, 0), "the key after a transaction")
    held = ctl("hold", "--mode", "600", f"{a.name}/small/key", "x", "--", "stat", "-c", "%a", a / "small/key")
    equal((held.stdout, os.listdir(a / "small")), (b"1600\n", []), "a held key, and what is left of it")
    for option, text in (("--mode", "u+r"), ("--mode", "680"), ("--mode", "10000"), ("--mode", ""), ("--owner", "no-such-user"),
                         ("--owner", "0:no-such-group"), ("--owner", ":"), ("--owner", "4294967295"), ("--owner", f"{ANN}:")):
        check(f"{option} {text}:" in text_of(ctl("set", option, text, f"{a.name}/bad", "x", code=2)), f"the error of {option} {text}")


def test_a_large_secret_never_has_a_wider_mode_and_lists_work_as_with_open(env):
    with env.cluster(n=1) as cluster:
        m = cluster.mount(options="acl")
        os.mkdir(m / "d")
        os.setxattr(m / "d", DEFAULT, acl(f"u::rwx,u:{ANN}:rwx,g::r-x,m::rwx,o::r-x"))
        with umask(0o077):
            cluster.ctl("set", "d/sub/key", "x")
            os.mkdir(m / "d/own")
            (m / "d/own/key").write_text("x")
        for path in ("", "/key"):
            equal(os.getxattr(m / f"d/sub{path}", ACCESS), os.getxattr(m / f"d/own{path}", ACCESS), f"the list of d/sub{path}")
        before = len(logged_commands(cluster))
        cluster.ctl("set", "--mode", "600", "d/sub/key", "-", data=LARGE)
        narrow = acl(f"u::rw-,u:{ANN}:rwx,g::r-x,m::---,o::---")
        equal((rights(m / "d/sub/key")[0], os.getxattr(m / "d/sub/key", ACCESS)), ("0o600", narrow), "mode and list of the secret")
        ops = [command[5] for command in logged_commands(cluster)[before:]]  # the fields are those of src/model/op_codec.c
        equal({op[27] & 0o7777 for op in ops if 27 in op}, {0o600}, "modes that the temporary file got")
        equal([op[54] for op in ops if 54 in op], [narrow], "lists that the temporary file got")


# ---- .raft/ ----

def events_of(mount, who):
    """The words with `name-` in .raft/events, as the user `who` reads it."""
    text = as_user(mount.path, who, lambda: Path(".raft/events").read_text().split())
    check(text.startswith("["), f"reading .raft/events: {text}")
    return set(re.findall(r"name-\w+", text))


def test_events_show_only_names_in_directories_that_the_user_may_list(env, shared):
    top = shared.fresh()[0].name
    with open_mount(env, shared.cluster, "lists", f"allow_other,acl,subdir={top}") as m, \
         open_mount(env, shared.cluster, "modes", "allow_other,cache=off") as whole:
        modes = {"open": 0o755, "closed": 0o700, "closed/below": 0o755, "blind": 0o711, "team": 0o750, "not_team": 0o705, "listed": 0o700,
                 "removed": 0o700, "replaced": 0o700}
        for name, mode in modes.items():
            os.mkdir(m / name)
            os.chown(m / name, 0, TEAM if "team" in name else 0)
            os.chmod(m / name, mode)
            (m / name / f"name-{Path(name).name}").touch()
        os.setxattr(m / "listed", ACCESS, acl(f"u::rwx,u:{CAT}:r-x,g::---,m::r-x,o::---"))
        os.rename(m / "closed/name-closed", m / "open/name-published")
        os.rename(m / "open/name-open", m / "closed/name-withdrawn")
        for name in ("removed", "replaced"):
            shutil.rmtree(m / name)
        os.mkdir(m / "replaced", 0o755)
        everything = {f"name-{Path(name).name}" for name in (*modes, "published", "withdrawn")}
        wait_for(lambda: events_of(m, (0, 0, [])) == events_of(whole, (0, 0, [])) == everything, 5, "root to see all events")
        common = {"name-open", "name-published"}
        for mount in (m, whole):
            equal(events_of(mount, (ANN, ANN, [])), common | {"name-not_team"}, "names for any user")
            equal(events_of(mount, (BEN, BEN, [*range(1, 3000), TEAM])), common | {"name-team"}, "names for a member of the group")
        equal(events_of(m, (CAT, CAT, [])), common | {"name-not_team", "name-listed"}, "names for a user in the list")
        equal(events_of(whole, (CAT, CAT, [])), common | {"name-not_team"}, "names for that user on a mount without lists")
        os.chmod(m.path, 0o711)
        equal(events_of(m, (ANN, ANN, [])) | events_of(whole, (ANN, ANN, [])), set(), "names below a closed top")


# ---- the log ----

def test_each_log_entry_names_the_certificate_and_the_user(env):
    need_mappings_with_direct_io()

    def changes():
        os.mkdir("d")
        with open("d/f", "w+b", buffering=0) as f:
            f.write(b"x" * 10)
            fcntl.lockf(f, fcntl.LOCK_EX)
            with mmap.mmap(f.fileno(), 10) as pages:
                pages[0] = 1
        with open("d/f", "wb"), open("d/f", "rb") as reader:  # the mount itself sends this truncation
            reader.read()
        with open("d/owned", "wb") as f:
            os.setxattr(f.fileno(), "user.raft.owner", b"open")
        with open("d/f", "rb"):
            os.unlink("d/f")

    with env.cluster(n=1, start=False) as cluster:
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        m = cluster.mount(options="allow_other")
        os.chmod(m.path, 0o777)
        before = len(logged_commands(cluster))
        equal(as_user(m.path, (ANN, ANN, []), changes), "None", "the user's changes")
        mknod, unlink, setattr, write, release, put, lock, unlock, setxattr, remove_owned = 4, 6, 9, 10, 11, 12, 14, 15, 18, 27
        lock_map = 51
        wanted = {mknod, unlink, setattr, write, release, lock, lock_map, unlock, setxattr, remove_owned}
        wait_for(lambda: {c[5][1] for c in logged_commands(cluster)[before:]} >= wanted, 5, "all changes to be in the log")
        logged = logged_commands(cluster)[before:]
        check(any(c[5][1] == write and c[5].get(2, 0) & 1 << 22 for c in logged), "the mapped page was not written back")
        equal({(c[5][1], c.get(13)) for c in logged}, {(kind, ANN) for kind in wanted}, "operations and their users")
        let_in(env, cluster)
        done = run(["setpriv", "--ruid", BEN, program("raftctl"), "--cluster", cluster.toml, "set", "key", "x"], env.dir)
        equal(done.returncode, 0, f"exit code of raftctl: {text_of(done)}")
        logged += [c for c in logged_commands(cluster) if c[5][1] == put]
        equal(logged[-1].get(13), BEN, "the user of raftctl")
        ids = {c.get(9, 0) for c in logged}
        check(len(ids) == 1 and 0 not in ids, f"the entries must have the id of one certificate: {ids}")


# ---- without root ----

@limit(60)
def test_init_without_root_gives_the_user_the_top_directory_once(env):
    need_fuse()
    with tempfile.TemporaryDirectory(prefix="raftfs-e2e-home-") as home:  # this user may not enter the test's directory
        for name in ("raftfs", "raftctl", "raftd"):
            shutil.copy(program(name), home)
        os.mknod(f"{home}/fuse", stat.S_IFCHR, os.makedev(10, 229))  # on some hosts, only root may open /dev/fuse
        os.chmod(f"{home}/fuse", 0o666)
        os.chown(home, 65534, 65534)
        user = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]
        init = [f"{home}/raftctl", "init", "--foreground", "--data-dir", f"{home}/data", "--mount", f"{home}/mnt",
                "--listen", f"127.0.0.1:{free_ports(1)[0]}"]

        def start(argv, log, ready):
            host = Proc("host", ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0/fuse" /dev/fuse; exec "$@"', home, *user, *argv],
                        env.dir / log, env=reports_on_stderr(), cwd=home)
            wait_for(lambda: ready in host.said() or not host.running(), 30, f"the host to print {ready}")
            check(host.running(), host.said())
            return host

        def with_host(log, ready, script, meanwhile=lambda: None):
            host = start(init, log, ready)
            meanwhile()
            done = run(["nsenter", "--mount", "--target", host.popen.pid, *user, "sh", "-ec", script, home], env.dir)
            host.terminate(30)
            return text_of(done)

        def give_to_root():
            other = Mount(env.dir, "root", ["--cluster", f"{home}/data/cluster.toml"])
            os.chown(other.path, 0, 0)
            other.stop()
            invitation = JOIN_COMMAND.search((env.dir / "first.log").read_text()).groups()
            join = [f"{home}/raftctl", "join", *invitation, "--foreground", "--mount-only", "--name", "joined",
                    "--data-dir", f"{home}/joined", "--mount", f"{home}/joined-mnt"]
            start(join, "join.log", "user 65534 may not create files in the top directory").terminate(30)

        equal(with_host("first.log", "raftctl join", 'cd "$0/mnt"; echo blue > color; cat color; stat -c %u:%g .'),
              "blue\n65534:65534\n", "output of the user's commands")
        equal(with_host("second.log", "is mounted at", 'stat -c %u "$0/mnt"', give_to_root), "0\n", "the owner after chown and join")
        equal(with_host("third.log", "is mounted at", 'stat -c %u "$0/mnt"'), "0\n", "the owner after another start")
