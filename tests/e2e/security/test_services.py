"""Groups in tokens, and the certificates that `raftctl cert create` makes for services and people."""

import json
import os
import shutil
import stat

from certificates import etcd_health, listed
from harness import Cluster, check, equal, free_ports, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from poor_links import PoorLink

NOBODY = 65534
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
FILES = ["ca.pem", "cluster.toml", "host.key", "host.pem", "roster"]


def open_to_others(env):
    """Let the user nobody reach the test's directory, and run the programs from there."""
    check(os.geteuid() == 0, "this test needs root, to run programs as another user")
    for folder in (env.dir.parent, env.dir):
        os.chmod(folder, 0o755)
    for name in ("raftctl", "raftfs"):
        shutil.copy(program(name), env.dir / name)


def as_owner(env, *args, code=0):
    done = run([*AS_NOBODY, env.dir / "raftctl", *args], env.dir, 40, cwd="/")
    equal(done.returncode, code, f"exit code of raftctl {args}, which printed {text_of(done)}")
    return text_of(done)


def owners_and_modes(directory):
    return {f.name: (f.stat().st_uid, f.stat().st_mode & 0o777) for f in directory.iterdir()}


def contents(directory):
    return {f.name: f.read_bytes() for f in directory.iterdir()}


def copy_for_nobody(source, target):
    shutil.copytree(source, target)
    for path in (target, *target.iterdir()):
        os.chown(path, NOBODY, NOBODY)
    return target


def expire(directory, signer):
    """Replace the certificate by one that expired long ago."""
    request = signer.directory / "request.pem"
    for argv in (["openssl", "x509", "-x509toreq", "-in", directory / "host.pem", "-key", directory / "host.key", "-out", request],
                 ["faketime", "-f", "-200d", "openssl", "x509", "-req", "-in", request, "-CA", signer.tls / "ca.pem",
                  "-CAkey", signer.tls / "ca.key", "-days", "90", "-out", directory / "host.pem"]):
        done = run([*argv, "-copy_extensions", "copy"], signer.directory)
        equal(done.returncode, 0, f"exit code of openssl: {text_of(done)}")
    signer.ctl("cert", "show", directory / "host.pem", code=1)


def check_failures_leave_nothing(env, a, existing):
    home, target, new = env.dir / "home", env.dir / "target", env.dir / "new" / "deep"
    for folder in (home, home / "linked", target):
        folder.mkdir()
    (home / "link").symlink_to(target)
    (home / "linked" / "roster").symlink_to(target / "victim")
    for path in (home, home / "linked", home / "link"):
        os.chown(path, NOBODY, NOBODY, follow_symlinks=False)
    before = contents(existing), listed(a), a.ctl("token", "list")
    for code, words, *args in [(1, "is in use", "pg", "--out", new), (1, "is in use", "a", "--out", new),
                               (1, "exists", "x", "--out", existing), (1, "exists", "x", "--out", home / "linked"),
                               (1, "symbolic link", "x", "--out", home / "link"), (1, "symbolic link", "x", "--out", home / "link" / "d"),
                               (1, "another user", "x", "--out", home, "--owner", "0"), (2, "--out", "x"),
                               (2, "no such user", "x", "--out", new, "--owner", "no-such-user"),
                               (2, "--role", "x", "--out", new, "--role", "node"),
                               (2, "not a group", "x", "--out", new, "--group", "everyone"), (2, "reserved", "everyone", "--out", new),
                               (2, "by hand", "x", "--out", new, "--days", "1")]:
        said = a.ctl("cert", "create", *args, code=code)
        check(words in said, f"cert create {args} does not say '{words}': {said}")
    # With this limit, the files can be created but not written: the cluster has listed the key by then.
    done = run(["sh", "-c", 'trap "" XFSZ; ulimit -f 0; exec "$@"', "-", program("raftctl"), "--data-dir", a.data,
                "cert", "create", "x", "--out", new], env.dir)
    check(done.returncode == 1 and "host.key" in text_of(done), f"a failed write is not reported: {text_of(done)}")
    equal((contents(existing), listed(a), a.ctl("token", "list")), before, "files, certificates and tokens after the failures")
    equal((new.parent.exists(), os.listdir(target), os.listdir(home / "linked")), (False, [], ["roster"]), "what the failures have left")


def check_mount_of_owner(env, directory):
    """On some hosts only root may open /dev/fuse, so the user gets another device file in a mount namespace."""
    os.mknod(env.dir / "fuse", stat.S_IFCHR, os.makedev(10, 229))
    os.chmod(env.dir / "fuse", 0o666)
    (env.dir / "mnt").mkdir()
    os.chown(env.dir / "mnt", NOBODY, NOBODY)
    script = f"""mount --bind fuse /dev/fuse
exec {' '.join(AS_NOBODY)} sh -ec '
    ./raftfs mnt --cluster "$0"; trap "fusermount3 -u mnt" EXIT; cat mnt/pg/color; echo red >mnt/pg/color
    until [ -e "${{0%/*}}/rights" ]; do sleep 0.05; done' "$0" """
    done = run(["unshare", "--mount", "sh", "-ec", script, directory / "cluster.toml"], env.dir, 30, cwd=env.dir)
    equal((done.returncode, done.stdout), (0, b"blue"), f"exit code and output of a user's mount, which printed {text_of(done)}")


@limit(90)
def test_the_owner_of_a_directory_uses_and_renews_its_certificate_until_it_is_revoked(env):
    open_to_others(env)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        port = free_ports(1)[0]
        a, made, pg = cluster.host("a").init("--api-port", port), env.dir / "etc" / "made", env.dir / "pg"
        invitation = a.invite("--group", "web,eu", "--group", "db")
        equal(json.loads(a.ctl("token", "list", "--json"))["tokens"][-1]["groups"], ["web", "eu", "db"], "groups of the token")
        cluster.host("web").join(invitation, "--mount-only").stop()
        said = a.ctl("cert", "create", "pg", "--group", "db", "--owner", "nobody", "--out", made)
        check(all(str(made / name) in said for name in FILES[:4]), f"cert create does not print the paths: {said}")
        made.rename(pg)
        private = dict.fromkeys(FILES, (NOBODY, 0o600))
        equal((owners_and_modes(pg), pg.stat().st_mode & 0o777), (private, 0o700), "owners and modes")
        equal({name: (c["kind"], c["groups"], bool(c["expires"])) for name, c in listed(a).items()},
              {"a": ("host", [], False), "web": ("host", ["db", "eu", "web"], False), "pg": ("service", ["db"], True)}, "cert list")
        check_failures_leave_nothing(env, a, pg)

        own = ["--cluster", pg / "cluster.toml"]
        as_owner(env, *own, "set", "pg/color", "blue", code=4)
        for words in ("grant db write pg", "grant pg write own"):
            a.ctl("access", *words.split())
        as_owner(env, *own, "set", "pg/color", "blue")
        as_owner(env, *own, "set", "own/color", "blue")
        as_owner(env, *own, "set", "color", "blue", code=4)
        as_owner(env, *own, "cert", "create", "boss", "--role", "admin", "--out", env.dir / "home" / "boss", code=4)
        check_mount_of_owner(env, pg)

        # An expired certificate works, and whoever may write the directory renews it.
        expire(pg, a)
        check(etcd_health(pg, port), "the API refuses an expired certificate whose key is in the roster")
        os.chmod(pg, 0o500)
        equal(as_owner(env, *own, "get", "pg/color").strip(), "red", "output with a directory that cannot be written")
        check("cannot write" in as_owner(env, "cert", "renew", pg, code=4), "cert renew does not say why it fails")
        check(f"cert renew {pg}" in as_owner(env, "doctor", *own), "doctor does not say how to renew the certificate")
        a.ctl("cert", "show", pg / "host.pem", code=1)
        os.chmod(pg, 0o700)
        for renew in (lambda: as_owner(env, "cert", "renew", pg), lambda: as_owner(env, *own, "ls"), lambda: a.ctl("cert", "renew", pg)):
            expire(pg, a)
            renew()
            a.ctl("cert", "show", pg / "host.pem")
            equal(owners_and_modes(pg), {**private, "rights": (NOBODY, 0o600)}, "owners and modes after a renewal")
        valid = (pg / "host.pem").read_text()
        as_owner(env, "cert", "renew", pg)
        check((pg / "host.pem").read_text() != valid, "cert renew keeps a certificate that is not due")

        a.ctl("cert", "revoke", "pg", "--yes")
        as_owner(env, "cert", "renew", pg, code=4)
        check(not etcd_health(pg, port), "the API accepts a revoked certificate")
        again = env.dir / "home" / "linked"
        (again / "roster").unlink()
        a.ctl("cert", "create", "pg", "--out", again)
        equal(owners_and_modes(again), private, "owners and modes in a directory that existed")
        for key in ("pg/color", "own/color"):
            as_owner(env, "--cluster", again, "get", key, code=4)


@limit(120)
def test_services_keep_working_while_the_authority_and_all_nodes_change(env):
    open_to_others(env)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        port, pg = free_ports(1)[0], env.dir / "pg"
        a = cluster.host("a").init()
        a.ctl("cert", "create", "pg", "--group", "db", "--owner", "nobody", "--out", pg)
        a.ctl("access", "grant", "db", "write", "/")
        a.ctl("set", "color", "blue")
        frozen, far = copy_for_nobody(pg, env.dir / "frozen"), copy_for_nobody(pg, env.dir / "far")
        os.chmod(frozen, 0o500)
        b = cluster.host("b").join(a.invite(), "--api-port", port)
        as_owner(env, "--cluster", pg, "get", "color")  # learns of b

        said = a.ctl("member", "remove", a.id, "--yes")
        check("old certificate authority: pg" in said and "cert renew DIR" in said, f"member remove does not name the service: {said}")
        a.kill()
        check("old certificate authority: pg" in b.ctl("cert", "list"), "cert list does not name the service")
        warnings = [f for f in json.loads(b.ctl("doctor", "--json", code=None))["findings"] if "cert renew" in str(f)]
        check(len(warnings) == 1 and ": pg" in str(warnings), f"doctor does not name the service: {warnings}")
        check(etcd_health(frozen, port), "a client that trusts only the previous authority is locked out")

        b.ctl("backup", env.dir / "backup")
        b.stop()
        shutil.rmtree(b.data / "nodes" / str(b.id))
        b.ctl("restore", env.dir / "backup", "--cluster", b.toml, "--data-dir", b.data / "nodes" / str(b.id))
        b.start()
        b.wait_said("cert renew DIR.*: pg")
        wait_for(lambda: etcd_health(frozen, port), 10, "a client that trusts only the first authority to connect")
        equal(as_owner(env, "--cluster", frozen, "--endpoint", b.address, "get", "color").strip(), "blue", "output with old files")
        equal((listed(b)["pg"]["old_authority"], listed(b)["pg"]["groups"]), (True, ["db"]), "the service before its renewal")

        as_owner(env, "--cluster", pg, "get", "color")
        as_owner(env, "cert", "renew", far, "--endpoint", b.address)
        for directory in (pg, far):
            equal((directory / "ca.pem").read_text(), (b.tls / "ca.pem").read_text(), f"the authority in {directory}")
            as_owner(env, "--cluster", directory, "get", "color")
            check(etcd_health(directory, port), "the API refuses renewed files")
        wait_for(lambda: not listed(b)["pg"]["old_authority"], 10, "the cluster to record the renewal", 0.1)
        cluster.host("web").join(b.invite(), "--mount-only")  # finds the authority's key in the chain


@limit(60)
def test_one_read_over_a_distant_link_updates_the_roster(env):
    with ManagedCluster(env.dir, ["a", "b", "far"], quick_end=True) as cluster:
        a, pg = cluster.host("a").init(), env.dir / "pg"
        a.ctl("set", "color", "blue")
        a.ctl("cert", "create", "pg", "--role", "admin", "--out", pg)
        cluster.host("b").join(a.invite())
        before = (pg / "roster").read_bytes()
        with PoorLink(cluster.network, "far") as link:
            link.set(delay_ms=100)
            done = run([*cluster.host("far").inside, program("raftctl"), "--cluster", pg, "get", "color"], env.dir, 40)
        equal(done.returncode, 0, text_of(done))
        check((pg / "roster").read_bytes() != before, "the service has not learned of the new node")


@limit(60)
def test_cert_create_in_a_cluster_that_is_set_up_by_hand(env):
    open_to_others(env)
    with Cluster(env.dir / "cluster", n=1, start=False) as cluster:
        tls, authority, app = cluster.certify(), env.dir / "authority", env.dir / "app"
        cluster.start()
        cluster.wait_ready()
        authority.mkdir()
        shutil.copy(tls / "ca.pem", authority)
        (tls / "ca.key").rename(authority / "ca.key")
        cluster.ctl("cert", "init", env.dir / "other")
        create = ["cert", "create", "app", "--group", "db", "--owner", f"{NOBODY}:0", "--out", app]
        client = ["--cert", tls / "client-main.pem", "--key", tls / "client-main.key"]
        for code, words, *more in [(2, "--authority"), (2, "not the one", "--authority", env.dir / "other"),
                                   (4, "admin", "--authority", authority, *client)]:
            said = text_of(cluster.ctl(*create, *more, code=code))
            check(words in said and not app.exists(), f"cert create {more} has left files, or does not say '{words}': {said}")
        cluster.ctl(*create, "--authority", authority)
        cluster.ctl("cert", "create", "app", "--role", "reader", "--out", env.dir / "twin", "--authority", authority, code=1)
        for words in ("grant db write pg", "grant app write own", "revoke everyone /"):
            cluster.ctl("access", *words.split())

        old = (app / "host.pem").read_text()
        check("--authority" in as_owner(env, "cert", "renew", app, code=2), "cert renew does not say what to type")
        cluster.ctl("cert", "renew", app, "--authority", authority)
        check((app / "host.pem").read_text() != old, "the certificate is not renewed")
        for key, code in (("pg/color", 0), ("own/color", 0), ("color", 4)):
            as_owner(env, "--cluster", app / "cluster.toml", "set", key, "blue", code=code)
        cluster.ctl("cert", "admin", env.dir / "other", "app")
        shutil.copy(env.dir / "other" / "admin-app.pem", app / "host.pem")
        said = text_of(cluster.ctl("cert", "renew", app, "--authority", authority, code=2))
        check("has not issued" in said, f"cert renew does not refuse a foreign certificate: {said}")
