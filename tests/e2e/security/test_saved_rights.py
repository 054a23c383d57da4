"""Saved copies and local reads under rights, and hosts whose certificate was revoked."""

import os
import signal
from contextlib import ExitStack, contextmanager

import rawpeer
from certificates import connect_as
from harness import Mount, Proc, check, equal, errno_of, is_mounted, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from saved_copies import is_stale, status, wait_normal

REQUEST, STATFS = 4, 69
IMPATIENT = "ro,read=available,timeout=600,patience=0.3"


def stored(directory):
    """The bytes of all files in the directory of a saved copy."""
    def read(path):
        try:
            return path.read_bytes()
        except FileNotFoundError:
            return b""
    return b"".join(read(path) for path in directory.iterdir())


def wait_stored(directory, present=(), absent=()):
    def agrees():
        data = stored(directory)
        return all(text.encode() in data for text in present) and not any(text.encode() in data for text in absent)
    wait_for(agrees, 15, f"{directory} to contain {present}, and not {absent}")


def mount_on(stack, host, name, options):
    mount = Mount(host.directory, name, ["--cluster", host.toml], options)
    stack.callback(lambda: mount.proc.running() and mount.stop())
    return mount


def refusal_of(host, options):
    """Try a mount that must be refused, and return its message."""
    path = host.directory / "mnt-refused"
    path.mkdir(exist_ok=True)
    done = run([program("raftfs"), path, "-f", "--cluster", host.toml, "-o", options], host.directory, 20)
    equal(done.returncode, 4, f"exit code of a mount with {options}, which printed {text_of(done)}")
    check(not is_mounted(path), "the refused mount stays")
    return text_of(done)


@contextmanager
def paused(*hosts):
    """The nodes of these hosts do not answer."""
    pids = [host.processes()["raftd"] for host in hosts]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def answers(mount):
    """What a host sees that may read web/ and apps/shop/, but not web/private/."""
    return ([sorted(os.listdir(mount / name)) for name in ("", "apps", "web")],
            [(mount / name).read_text() for name in ("web/index", "apps/shop/price")],
            {name: errno_of(os.stat, mount / name)
             for name in ("db", "missing", "apps/mail", "apps/missing", "web/missing", "web/private", "web/private/key", "web/private/no")},
            errno_of(os.listdir, mount / "web/private"))


@limit(120)
def test_a_saved_copy_follows_the_rights_of_its_host(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster, ExitStack() as stack:
        a = cluster.host("a").init()
        for key, value in {"web/index": "INDEX", "web/private/key": "PRIVATE-1", "db/HIDDEN-NAME": "PASSWORD", "apps/shop/price": "PRICE",
                           "apps/mail/login": "LOGIN"}.items():
            a.ctl("set", key, value)
        web = cluster.host("web").join(a.invite(), "--mount-only")
        whole, part, off = (env.dir / f"saved-{name}" for name in ("whole", "part", "off"))
        mount = mount_on(stack, web, "whole", f"{IMPATIENT},saved={whole}")
        subtree = mount_on(stack, web, "part", f"{IMPATIENT},saved={part},subdir=apps/shop,default_permissions")
        sleeper = mount_on(stack, web, "off", f"{IMPATIENT},saved={off}")
        wait_stored(part, ["PRICE"], ["INDEX", "PASSWORD", "LOGIN", "mail"])
        wait_stored(off, ["PASSWORD"])
        sleeper.stop()
        wait_stored(whole, ["PRIVATE-1"])
        a.ctl("set", "web/private/key", "PRIVATE-2")  # the file now has both versions
        wait_stored(whole, ["PRIVATE-2"])

        a.ctl("group", "add", "servers", "web")
        a.ctl("access", "grant", "servers", "read", "web")
        a.ctl("access", "grant", "servers", "read", "apps/shop")
        a.ctl("access", "revoke", "everyone", "/")
        a.ctl("access", "revoke", "servers", "web/private")
        secrets = ["PRIVATE", "PASSWORD", "HIDDEN-NAME", "LOGIN", "mail"]
        sleeper.start()
        for directory in (whole, off):
            wait_stored(directory, ["INDEX", "PRICE"], secrets)
        sleeper.stop()
        local = mount_on(stack, web, "local", "ro,read=local")
        expected = ([["apps", "web"], ["shop"], ["index", "private"]], ["INDEX", "PRICE"],
                    {"db": "EACCES", "missing": "EACCES", "apps/mail": "EACCES", "apps/missing": "EACCES", "web/missing": "ENOENT",
                     "web/private": "ok", "web/private/key": "EACCES", "web/private/no": "EACCES"}, "EACCES")
        equal(answers(local), expected, "the answers of the node")
        local.stop()
        with paused(a):
            sleeper.start()
            for stale in (mount, sleeper):
                wait_for(lambda: is_stale(stale.path), 15, "stale reads")
                equal(answers(stale), expected, f"the answers of the saved copy {stale.name}")
                check("saved_lacks" not in status(stale), "the copy does not count as complete")
        sleeper.stop()
        for name in ("db", "web/private"):
            check("has no read access there" in refusal_of(web, f"subdir={name}"), f"the message for subdir={name}")

        wait_normal(mount)
        a.ctl("access", "grant", "servers", "read", "db")
        a.ctl("set", "web/index", "INDEX-2")
        wait_stored(whole, ["PASSWORD", "INDEX-2"], ["PRIVATE"])
        with open(whole / "copy") as before:
            a.ctl("access", "grant", "others", "write", "web/forum")
            a.ctl("set", "web/index", "INDEX-3")
            wait_stored(whole, ["INDEX-3"])
            equal(os.fstat(before.fileno()).st_nlink, 1, "links of the copy's file after a change of other hosts' rights")

        # The nodes hide a change from the mount, which then finds the same rights as before.
        mount.proc.signal(signal.SIGSTOP)
        try:
            a.ctl("access", "revoke", "servers", "db")
            a.ctl("set", "db/late", "UNSEEN")
            a.ctl("access", "grant", "servers", "read", "db")
        finally:
            mount.proc.signal(signal.SIGCONT)
        wait_stored(whole, ["UNSEEN"])

        a.ctl("group", "remove", "servers", "web")
        wait_stored(whole, absent=["INDEX", "PRICE", "PASSWORD"])
        wait_stored(part, absent=["PRICE", "price"])
        equal(errno_of(os.listdir, subtree.path), "EACCES", "listing a mounted directory that was closed")
        equal(status(subtree)["subdir"], "apps/shop", "the status of that mount")
        check("has no access to any directory" in mount_on(stack, web, "empty", "ro,read=local").proc.said(),
              "an empty mount is not explained")
        a.ctl("group", "add", "servers", "web")
        wait_stored(part, ["PRICE"])


def check_stopped(mount):
    """`mount` is a Mount or a ManagedHost."""
    wait_for(lambda: "All system calls in" in mount.proc.said(), 15, f"{mount.name} to log its revocation")
    equal([errno_of((mount / "color").read_text), errno_of((mount / "new").mkdir)], ["EACCES"] * 2, f"calls on {mount.name}")
    check("was revoked" in status(mount)["last_client_error"], f"the status of {mount.name} does not say why")


@limit(120)
def test_a_revoked_host_stops_answering_and_deletes_its_saved_copy(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster, ExitStack() as stack:
        a = cluster.host("a").init()
        a.ctl("set", "color", "MARKER")
        web = cluster.host("web").join(a.invite(), "--mount-only")
        off, kept = env.dir / "saved-off", env.dir / "saved-kept"
        saving = mount_on(stack, web, "saving", f"{IMPATIENT},saved={kept}")
        sleeper = mount_on(stack, web, "off", f"{IMPATIENT},saved={off}")
        cached = mount_on(stack, web, "cached", "timeout=600,default_permissions")
        for directory in (off, kept):
            wait_stored(directory, ["MARKER"])
        sleeper.stop()
        with open(cached / "color", "rb", buffering=0) as f:
            equal(f.read(), b"MARKER", "a read before the revocation")
            a.ctl("cert", "revoke", "web")
            check_stopped(cached)
            equal(errno_of(os.pread, f.fileno(), 1, 0), "EACCES", "reading an open file")
            errno_of(f.close)
        check_stopped(web)
        check_stopped(saving)
        wait_for(lambda: not os.listdir(kept), 15, "the deletion of the saved copy")
        with paused(a):
            check("was revoked" in refusal_of(web, f"{IMPATIENT},saved={off}"), "the message of a start without a network")
        equal(os.listdir(off), [], "files of a mount that was not running")

        web.ctl("leave", "--yes")
        web.proc.wait(30)
        web.join(a.invite(), "--mount-only")
        for mount in (web, cached, saving):
            wait_for(lambda: errno_of((mount / "color").read_text) == "ok", 15, f"{mount.name} to work again")
        wait_stored(kept, ["MARKER"])


def answers_local_reads(host):
    peer = connect_as(host, host)
    peer.send(rawpeer.frame(REQUEST, rawpeer.message(f1=1, f5=1, f7=rawpeer.message(f1=STATFS))))
    reply = rawpeer.fields(peer.receive()[1])
    peer.close()
    return reply.get(2, 0) == 0


@limit(120)
def test_a_removed_node_answers_no_reads(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster, ExitStack() as stack:
        def start_node(name):
            node = Proc("raftd", [program("raftd"), "--cluster", c.toml, "--id", str(c.id)], env.dir / f"{name}.log")
            stack.callback(lambda: node.running() and node.terminate())
            wait_for(lambda: "listens on" in node.said(), 15, "the node to start")
            return node

        a, b, c = cluster.grow("a", "b", "c")
        a.ctl("set", "color", "blue")
        state = c.data / f"nodes/{c.id}/wal/state"
        wait_for(lambda: answers_local_reads(c) and any(state.read_bytes()[80:88]), 15, "the node to store its commit index")
        c.stop()
        a.ctl("member", "remove", c.id, "--yes")
        with paused(a, b):
            node = start_node("unaware")
            wait_for(lambda: answers_local_reads(c), 15, "a local read from the node that is alone")
        wait_for(lambda: "how to rejoin" in node.said(), 15, "the node to learn of its removal")
        check(not answers_local_reads(c), "the removed node answers")
        node.terminate()
        with paused(a, b):
            check("how to rejoin" in start_node("aware").said(), "the node has forgotten its removal")
            check(not answers_local_reads(c), "the removed node answers after a restart")
            check("was revoked" in refusal_of(c, IMPATIENT), "the message of the mount")
        check(any(c.data.glob("nodes/*/store")), "the node's data is gone")

        a.ctl("member", "remove", b.id, "--yes")
        check_stopped(b)
        equal((a / "color").read_text(), "blue", "the remaining host")
