"""Commands that close something fail if they have not, and a mode or a copy opens nothing that was closed."""

import os
import stat

from acls import ACCESS, DEFAULT, acl
from clusters import certified
from commands import contains
from harness import equal, limit, text_of
from limited_rights import User, restricted
from managed import ManagedCluster
from users import ANN, BEN, TEAM, as_user


def mode_of(path):
    return oct(stat.S_IMODE(os.stat(path).st_mode))


@limit(60)
def test_only_a_plain_token_gives_the_access_of_everyone(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        a.ctl("set", "secrets/key", "value")
        plain = cluster.host("plain").join(a.invite("--role", "client"), "--mount-only")
        web = cluster.host("web").join(a.invite("--group", "web"), "--mount-only")
        contains(a.ctl("cert", "create", "tool", "--out", env.dir / "tool"), "raftctl access grant cert:tool write DIRECTORY")
        equal(plain.ctl("get", "secrets/key").strip(), "value", "what the host of a plain token reads")
        a.ctl("group", "remove", "web", "web")
        web.ctl("get", "secrets/key", code=4)
        a.ctl("access", "check", "tool", "secrets/key", code=1)
        for words in "grant later read app", "revoke later app/private":  # a group without members
            a.ctl("access", *words.split())
        contains(a.ctl("access", "revoke", "plain", "secrets", code=1), "still has access", "everyone")
        for _ in range(2):
            for who in "tool", "everyone", "plain":
                a.ctl("access", "revoke", who, "secrets")
        plain.ctl("get", "secrets/key", code=4)


def test_a_grant_opens_only_the_versions_from_then_on(env):
    with restricted(env) as cluster:
        admin, late = User(cluster), User(cluster, "client", "late")
        for value in "gone", "current":
            admin(f"set db/password {value}")
            admin(f"snapshot create {value}")
        admin("access grant late read db")
        admin("set db/password new")
        admin("access grant late write db")  # a wider grant closes nothing
        contains(late("get --at current db/password"), "current")
        late("get --at gone db/password", code=4)
        late("revert db --to gone --yes", code=4)
        contains(late("get db/password"), "new")


def new_service(cluster, name, *options):
    """Returns a function that runs raftctl with its certificate."""
    cluster.ctl("cert", "create", name, "--out", cluster.directory / name, *options)
    return lambda line, code=0: text_of(cluster.ctl("--cluster", cluster.directory / name / "cluster.toml", *line.split(),
                                                    alone="bare", code=code))


def test_a_service_gains_nothing_from_an_undo_or_a_rename(env):
    with certified(env.cluster(n=1, start=False)) as cluster:
        admin, service = User(cluster), new_service(cluster, "tool", "--group", "g")
        for line in "access grant g read a", "set a/closed/key secret", "access revoke g a/closed", "delete -r a/closed --yes":
            admin(line)
        admin("undo a --yes", "was protected by access rules", code=1)
        service("get a/closed/key", code=1)
        for line in "set b/key secret", "access grant g read b.new", "delete -r b":
            admin(line)
        mount = cluster.mount()
        (mount / "b.new").rename(mount / "b")
        equal("secret" in service("log -p b", code=None), False, "whether the log shows the removed secret")


def test_a_service_of_a_written_file_gains_nothing_from_its_name_or_a_restore(env):
    with certified(env.cluster(n=1, start=False)) as cluster:
        admin = User(cluster)
        for line in "set pg/key secret", "access grant db read pg", f"backup {env.dir}/backup":
            admin(line)
        service = new_service(cluster, "db")
        service("get pg/key", code=4)
        admin("access grant cert:db read pg")
        admin(f"cert renew {cluster.directory}/db --authority {cluster.tls}")
        contains(service("get pg/key"), "secret")
        cluster.stop()
        cluster.data(1).rename(env.dir / "lost")
        admin(f"restore {env.dir}/backup --id 1")
        cluster.start()
        cluster.wait_ready()
        service("get pg/key", code=4)


def test_a_mistyped_name_fails_and_a_repeated_command_succeeds(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("history", "off", "cache", "--create")
        for key in "secrets/key", "cache/key":
            cluster.ctl("set", key, "value")
        for command in ["destroy"], ["history", "forget"]:
            contains(text_of(cluster.ctl(*command, "secrets/kye", "--yes", code=1)), "no such key")
        for mode in "metadata", "off":
            contains(text_of(cluster.ctl("history", mode, "secret", code=1)), "no such directory", "--create")
        equal(cluster.ctl("ls").stdout.split(), [b"cache/", b"secrets/"], "the directories")
        for key in 2 * ["secrets/key", "cache/key"]:
            cluster.ctl("destroy", key, "--yes")
        cluster.ctl("destroy", "secrets/kye", "--yes", "--force")


def test_a_mount_without_acl_gives_nobody_more_than_the_list(env):
    with env.cluster(n=1) as cluster:
        full, plain = cluster.mount("full", "allow_other,acl"), cluster.mount("plain", "allow_other")
        (full / "dir").mkdir()
        os.setxattr(full / "dir", DEFAULT, acl(f"u::rw-,u:{ANN}:r--,g::---,m::r--,o::---"))
        (plain / "dir/new").write_text("secret")
        for name, entries in ("group", f"u::rw-,u:{ANN}:r--,g::---,m::r--,o::---"), ("user", f"u::rw-,u:{BEN}:---,g::r--,m::r--,o::r--"):
            (full / name).write_text("secret")
            os.chown(full / name, 0, TEAM)
            os.setxattr(full / name, ACCESS, acl(entries))
        for name in "group", "user", "dir/new":
            def read(name=name):
                return os.close(os.open(name, os.O_RDONLY))
            refusal = as_user(full.path, (BEN, TEAM, [0]), read)
            contains(refusal, "EACCES")
            equal(as_user(plain.path, (BEN, TEAM, [0]), read), refusal, f"reading {name} without acl")
        contains(text_of(cluster.ctl("doctor", code=None)), f"add acl to the options of {plain.path}")


def test_a_restored_file_gets_a_closed_parent(env):
    os.umask(0o022)
    with env.cluster(n=1) as cluster:
        mount = cluster.mount()
        (mount / "secrets").mkdir(0o700)
        (mount / "secrets/db").mkdir()
        (mount / "secrets/db/password").write_text("secret")
        cluster.ctl("backup", env.dir / "backup")
        cluster.ctl("get", "secrets/db/password", "--out", env.dir / "got")
        equal(mode_of(env.dir / "got"), "0o600", "the mode of a file from get --out")
        cluster.ctl("delete", "-r", "secrets")
        tar = cluster.ctl("extract", env.dir / "backup", "secrets/db/password", "--to", "-").stdout
        cluster.ctl("import", "-", "secrets/db", data=tar)
        equal(mode_of(mount / "secrets"), "0o700", "the mode of the parent")
        (mount / "public").mkdir()
        contains(text_of(cluster.ctl("import", "-", "public", data=tar)), "narrower modes")
        equal([mode_of(mount / "public"), mode_of(mount / "public/password")], ["0o755", "0o600"], "the modes in an open target")
