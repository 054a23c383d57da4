"""The keys of etcd's API as people see them: their modes, .raft/keys in mounts, and the commands of raftctl."""

import os
import shutil
import stat

from acls import DEFAULT, acl
from clusters import with_history
from etcd_api import pair, prefix
from etcd_calls import served
from etcd_grpc import Grpc
from handovers import take_over
from harness import check, equal, errno_of, limit, text_of, wait_for
from inotify_events import Watch
from limited_rights import User
from saved_copies import IMPATIENT, wait_saved
from trees import rights
from users import ANN, as_user

LONG = b"/app/" + b"x" * 300
# The first three are ordinary files, and the rest go into the table.
KEYS = {b"/app/db": b"db", b"bare": b"bare", b"/registry/pods/p": b"pod", b"/app": b"beside", b"/app/": b"slash", b"/bare": b"twin",
        LONG: b"long", b"\0\x1b[2J\xff": b"odd", b"/": b"root"}
SOME_NAMES = {"%2Fapp", "%2Fapp%2F", "%2Fbare", "%00%1B%5B2J%FF", "%2F"}


def fill(etcd):
    for key, value in KEYS.items():
        etcd.put(key, value)


def everything(etcd):
    return dict(etcd.get(key=b"\0", range_end=b"\0"))


def table(mount):
    return {path.name: path.read_bytes() for path in (mount / ".raft/keys").iterdir()}


def as_ann(mount, call):
    return as_user(mount.path, (ANN, ANN, []), call)


def read_errno(path):
    return errno_of(lambda: os.close(os.open(path, os.O_RDONLY)))


# ---- modes ----

def test_other_users_cannot_read_new_keys(env):
    with served(env) as (cluster, etcd):
        m = cluster.mount("a", "allow_other,acl")
        (m / "open").mkdir()
        os.setxattr(m / "open", DEFAULT, acl(f"u::rwx,u:{ANN}:rwx,g::rwx,m::rwx,o::rwx"))
        cluster.api(1).put(b"json/key", b"secret")
        (m / "public").write_text("public")
        for key in b"/new/hidden-name", b"top", b"open/key", b"public", b"top/":
            etcd.put(key, b"secret")
        cluster.api(1).put(b"new//from-json", b"secret")
        equal([rights(m / path)[0] for path in ("new", "new/hidden-name", "top", "json", "json/key", ".raft/keys/top%2F")],
              [0o700, 0o600, 0o600, 0o700, 0o600, 0o600], "modes")
        closed = ["new/hidden-name", "top", "json/key", "open/key", ".raft/keys", ".raft/keys/new%2F%2Ffrom-json", ".raft/history/now/top"]
        equal(as_ann(m, lambda: [read_errno(path) for path in ["public", *closed]]), str(["ok"] + ["EACCES"] * len(closed)),
              "what another user can open")
        seen, events = as_ann(m, lambda: open(".raft/events").read()), (m / ".raft/events").read_text()
        for name in "hidden-name", "from-json":
            check(name in events and name not in seen and "public" in seen, f"{name} in the events: {events} and {seen}")


def test_settings_choose_the_mode_and_the_owner(env):
    with served(env, '\n[api]\nkey_mode = "0640"\nkey_uid = 7\nkey_gid = 8\n') as (cluster, etcd):
        m = cluster.mount()
        etcd.put(b"dir/key")
        cluster.api(1).put(b"json")
        equal([rights(m / path) for path in ("dir", "dir/key", "json")], [(0o750, 7, 8), (0o640, 7, 8), (0o640, 7, 8)], "rights")


# ---- mounts ----

@limit(60)
def test_a_mount_shows_and_changes_the_keys_of_the_table(env):
    with served(env) as (cluster, etcd):
        m = cluster.mount("a", "notify")
        keys = m / ".raft/keys"
        equal((table(m), (keys / "%2Fapp").exists()), ({}, False), "the table before its first key")
        with Watch(m.path) as watch:
            fill(etcd)
            (cluster.mount("b") / "last").touch()
            wait_for(lambda: any(name == "last" for _, name in watch.read()), 10, "a notification")
            equal({name for _, name in watch.seen}, {"app", "bare", "registry", "last"}, "notified names")
        [long_name] = set(table(m)) - SOME_NAMES
        equal(sorted(table(m).values()), sorted(list(KEYS.values())[3:]), "the values in the table")
        equal(os.getxattr(keys / long_name, "user.raft.key"), LONG, "the whole key")
        equal(sorted(os.listdir(m.path)), ["app", "bare", "last", "registry"], "the top directory")
        for i in range(20):  # the mount has cached what it has read
            etcd.put(b"/app", b"%d" % i)
            etcd.put(b"new/") if i % 2 else etcd.call("KV/DeleteRange", key=b"new/")
            equal((table(m)["%2Fapp"], "new%2F" in table(m), (keys / "new%2F").exists()), (b"%d" % i, i % 2 == 1, i % 2 == 1), "the table")
        (keys / "%2Fapp%2F").write_bytes(b"written")
        with open(keys / "%2Fbare", "rb") as opened:
            done = take_over(m)
            equal(done.returncode, 0, f"the handover: {text_of(done)}")
            (keys / "%2Fbare").unlink()
            equal((opened.read(), (keys / "%2Fbare").exists()), (b"twin", False), "a removed key")
        equal((etcd.get(key=b"/app/"), etcd.get(key=b"/bare")), ([(b"/app/", b"written")], []), "keys after changes in the mount")
        equal([errno_of((keys / "x").touch), errno_of((keys / "%2F").rename, m / "x"), errno_of(keys.chmod, 0o777)], ["EACCES"] * 3,
              "other changes")
        equal(set(table(cluster.mount("sub", "subdir=app"))), {"%2Fapp%2F", long_name}, "the table with subdir=")


@limit(60)
def test_a_saved_copy_has_the_table(env):
    with served(env) as (cluster, etcd):
        m = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")
        wait_saved(cluster, m)
        fill(etcd)
        before = table(m)
        wait_saved(cluster, m)
        equal(stat.S_IMODE((env.dir / "saved").stat().st_mode), 0o700, "the mode of the saved copy")
        cluster.kill(1)
        m.stop()
        m.start()
        equal((table(m), sorted(os.listdir(m.path))), (before, ["app", "bare", "registry"]), "files without a node")


@limit(60)
def test_rights_limit_the_table(env):
    with served(env) as (cluster, etcd):
        fill(etcd)
        cluster.stop(1)
        cluster.certify()
        cluster.start()
        cluster.wait_ready()
        ctl, web = with_history(cluster), User(cluster, "client", "web")
        as_web = f"cert={cluster.tls}/client-web.pem,key={cluster.tls}/client-web.key"
        m, writer = cluster.mount("a", f"{as_web},{IMPATIENT},saved={env.dir}/saved"), cluster.mount("writer", as_web)
        wait_saved(cluster, m)
        equal(len(table(m)), 6, "keys before the rules")
        ctl("access grant web read app")
        ctl("access revoke everyone /")
        ctl("snapshot create s")
        equal(sorted(table(m).values()), [b"long", b"slash"], "the keys below app")
        equal([read_errno(m / ".raft/keys/%2Fbare"), errno_of((writer / ".raft/keys/%2Fapp%2F").unlink)], ["EACCES"] * 2,
              "without rights")
        for at in "", " --at s":
            equal(sorted(key["value"] for key in web.json("show" + at)), ["db", "long", "slash"], f"show{at}")
            web("get .raft/keys/%2Fbare" + at, code=4)
        ctl("delete .raft/keys/%2Fbare")
        check("bare" not in web("log"), "the log shows a closed key")
        wait_saved(cluster, m)
        cluster.kill(1)
        equal(sorted(table(m).values()), [b"long", b"slash"], "the keys in the saved copy")


# ---- raftctl ----

@limit(60)
def test_commands_show_and_copy_every_key(env):
    with served(env) as (cluster, etcd):
        ctl, m = User(cluster), cluster.mount()
        fill(etcd)
        (m / "registry/pods/notes.txt").write_text("stray")
        equal(everything(etcd), KEYS, "the keys")
        ctl("ls", ".raft/keys/\n")
        ctl("ls .raft/keys", "%00%1B%5B2J%FF\n")
        equal([ctl(f"get {key}") for key in ("app", "/bare", ".raft/keys/%2Fbare")], ["beside", "bare", "twin"], "values")
        ctl("get /app//", "write .raft/keys/%2Fapp%2F%2F", code=2)
        equal(sorted(key["value"] for key in ctl.json("show app/")), ["db", "long", "slash"], "show with a prefix")
        equal((len(ctl.json("show")), len(ctl.json("show .raft/keys/"))), (len(KEYS) + 1, 6), "keys that show lists")
        equal(ctl("watch app/ --from 1 --count 3").splitlines()[2].split()[2], ".raft/keys/%2Fapp%2F", "the third change below app")
        ctl(f"backup {env.dir}/backup")
        ctl(f"extract {env.dir}/backup --list", ".raft/keys/%2Fbare\n")
        equal(ctl(f"extract {env.dir}/backup .raft/keys/%2F"), "root", "a key of a backup")
        for line in f"export {env.dir}/all.tar", f"extract {env.dir}/backup --to {env.dir}/all", f"export {env.dir}/app.tar app":
            ctl(line)
        ctl("delete --recursive app", "3 keys of etcd's API at or below this path stay", "nothing was changed", code=1)
        ctl("delete --recursive app --yes")
        for copy in "all.tar", "all":
            etcd.call("KV/DeleteRange", key=b"\0", range_end=b"\0")
            ctl("delete --recursive registry")
            ctl(f"import {env.dir}/{copy}")
            equal(everything(etcd), KEYS, f"the keys after importing {copy}")
            equal((etcd.get(key=b"app/db"), rights(m / ".raft/keys/%2Fapp")[0], (m / "registry/pods/notes.txt").read_text()),
                  ([], 0o600, "stray"), "another spelling, a mode and a file that is no key")
        ctl(f"import {env.dir}/app.tar other")
        equal(dict(etcd.get(**prefix(b"/other"))), {b"/other" + key[4:]: KEYS[key] for key in (b"/app/db", b"/app/", LONG)}, "a part")


@limit(90)
def test_the_history_has_every_key(env):
    with served(env) as (cluster, etcd):
        ctl, m = with_history(cluster), cluster.mount()
        ctl("snapshot create empty")
        etcd.put(b"/app", b"beside")
        ctl("snapshot create file")
        etcd.put(b"/app/db", b"db")  # moves /app into the new table
        ctl("snapshot create moved")
        ctl("revert --to file --force")
        equal((everything(etcd), (m / "app").read_bytes()), ({b"/app": b"beside"}, b"beside"), "keys before the move")
        ctl("revert app --to moved")
        equal(everything(etcd), {b"/app": b"beside", b"/app/db": b"db"}, "keys after the move")
        fill(etcd)
        ctl("snapshot create full")
        ctl("diff app --from empty", "b/.raft/keys/%2Fapp%2F\n", "+slash")
        equal(len(ctl.json("diff .raft/keys --from empty")), 6, "new keys of the table")
        equal(set(os.listdir(m / ".raft/history/full")), {"app", "bare", "registry"}, "the top directory of a point")
        equal(len(table(cluster.mount("old", "at=full"))), 6, "keys in a mount of a point")

        watch = cluster.api(1).watch(**prefix(b"/app/"))
        etcd.call("KV/DeleteRange", **prefix(b"/app/"))
        check(".raft/keys/%2Fapp%2F" in str(ctl.json("log app -n 1")), f"the log lacks a key: {ctl.out}")
        equal(ctl("get .raft/keys/%2Fapp%2F --at full"), "slash", "an old value")
        ctl("undo app")
        equal((everything(etcd), etcd.get(key=b"app/db")), (KEYS, []), "the keys after the undo, and another spelling")
        equal([rights(m / path)[0] for path in ("app", "app/db", ".raft/keys/%2Fapp%2F")], [0o700, 0o600, 0o600], "modes")
        equal(sorted(pair(event["kv"]) for event in watch.events(6)[3:]), etcd.get(**prefix(b"/app/")), "the events of the undo")

        ctl("revert --to empty --force")
        equal(everything(etcd), {}, "the keys after a revert")
        ctl("revert --to full --force")
        (m / "registry/pods/notes.txt").touch()
        equal(everything(etcd), KEYS, "the keys after a second revert")

        etcd.call("KV/DeleteRange", key=b"bare")
        etcd.call("KV/DeleteRange", key=b"/bare")
        etcd.put(b"/bare", b"newer")
        ctl("revert .raft/keys/%2Fbare --to full", code=1)  # the key would exist twice

        ctl("destroy --recursive --yes app")
        equal(etcd.get(**prefix(b"/app")), [], "destroyed keys")
        ctl("get .raft/keys/%2Fapp%2F --at full", "destroyed", code=1)
        equal(ctl("get .raft/keys/%2F --at full"), "root", "another key")
        ctl("destroy --recursive --yes .raft/keys")
        equal(table(m), {}, "the destroyed table")
        cluster.stop(1)
        ctl(f"check {cluster.data(1)}")


@limit(60)
def test_a_new_table_with_many_keys_is_in_the_log_and_in_a_restored_backup(env):
    with served(env) as (cluster, etcd):
        ctl, keys = with_history(cluster), {b"/many/%0200d/" % i: b"v" for i in range(768)}
        ctl("snapshot create empty")
        for first in range(0, len(keys), 128):
            etcd.call("KV/Txn", success=[{"request_put": {"key": key, "value": b"v"}} for key in list(keys)[first:first + 128]])
        equal(len(ctl.json("diff many --from empty --name-status")), len(keys), "changes, which need several pages")
        ctl(f"backup {env.dir}/backup")
        cluster.stop(1)
        shutil.rmtree(cluster.data(1))
        ctl(f"restore {env.dir}/backup --id 1")
        cluster.start(1)
        cluster.wait_ready()
        with Grpc(cluster.api_hosts()[0]) as again:
            equal(everything(again), keys, "the restored keys")


@limit(60)
def test_the_history_keeps_the_largest_values(env):
    with served(env) as (cluster, etcd):
        ctl, large = with_history(cluster), os.urandom((3 << 19) - 1000)
        etcd.put(b"/large", large)
        ctl("snapshot create s")
        cluster.stop(1)
        cluster.start(1)
        cluster.wait_ready()
        with Grpc(cluster.api_hosts()[0]) as again:
            again.put(b"/large", large[:-1] + bytes([large[-1] ^ 1]))
            ctl("diff --from s", "binary")
            ctl("revert large --to s")
            check(again.get(key=b"/large") == [(b"/large", large)], "the value is not the old one")
