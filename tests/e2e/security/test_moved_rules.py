"""An admin renames and removes a closed directory. A limited certificate never gets its names or values: not from its mount, from
running or new watches, or from old revisions. Undo does not bring the directory back open."""

import json
import os
import shutil

from etcd_api import Api, api_address, prefix, tls_of
from etcd_rights import MARKER, Limited, keys_of
from harness import check, equal, errno_of, limit, run
from limited_rights import mount_as, restricted
from managed import ManagedCluster

SECRET = MARKER.decode()


@limit(90)
def test_the_past_of_a_renamed_or_removed_directory_stays_closed(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, = cluster.grow("a")
        a.ctl("cert", "create", "web1", "--group", "web", "--out", env.dir / "web")
        address, port = api_address(a)
        admin, web = Api(port, tls_of(a.tls), address), Limited(port, tls_of(env.dir / "web"), address)
        for rule in "grant web read app", "revoke everyone /", "revoke web app/keys":
            a.ctl("access", *rule.split())
        admin.put(b"app/keys/" + MARKER, MARKER)
        then = admin.put(b"app/conf", b"open")
        live = web.watch(**prefix(b"app/"), prev_kv=True)

        def check_closed(step):
            admin.put(b"app/conf", step)
            equal(keys_of(live.events(1)), [b"app/conf"], f"the events after {step}")
            equal(web.get(**prefix(b"app/"), revision=then), [(b"app/conf", b"open")], f"an old revision after {step}")
            equal(keys_of(web.watch(**prefix(b"app/"), prev_kv=True, start_revision=then - 1).events(1))[0], b"app/conf", "an old watch")
            web.call("kv/txn", success=[{"request_range": {**prefix(b"app/"), "revision": then}}])

        equal(run(["mv", a / "app/keys", a / "app/private"], env.dir).stderr, b"", "the errors of mv")
        check_closed(b"mv")
        equal(admin.get(**prefix(b"app/private/")), [(b"app/private/" + MARKER, MARKER)], "the moved keys")
        removal = a.ctl("delete", "--recursive", "app/private", "--yes")
        check_closed(b"delete")
        check("private" not in a.ctl("access", "list"), f"the rules have stayed: {removal}")

        said = a.ctl("revert", "app/keys", "--to", then, code=1)
        check("would be restored without them" in said and not (a / "app/keys").exists(), said)
        a.ctl("access", "revoke", "web", "app/keys")
        a.ctl("revert", "app/keys", "--to", then)
        equal((a / "app/keys" / SECRET).read_bytes(), MARKER, "the restored file")
        web.send("kv/range", {**prefix(b"app/"), "revision": then})


@limit(60)
def test_mounts_and_watches_follow_the_moved_rules(env):
    with restricted(env) as cluster:
        admin, web = cluster.mount("admin"), mount_as(cluster, "web")
        first = json.loads(cluster.ctl("set", "--json", "db/password", "new").stdout)["index"]
        (admin / "web/private" / SECRET).write_text("text")
        equal(os.listdir(web / "apps"), ["web"], "the names that the mount has cached")
        equal(errno_of(lambda: os.rename(web / "spool", web / "spool2")), "EACCES", "a rename by a limited mount")
        os.rename(admin / "apps/web", admin / "apps/site")
        equal((os.listdir(web / "apps"), (web / "apps/site/state").read_text()), (["site"], "text"), "a renamed directory")
        os.rename(admin / "web/private", admin / "web/hidden")
        equal(errno_of(lambda: os.listdir(web / "web/hidden")), "EACCES", "a renamed closed directory")
        equal(errno_of(lambda: os.rename(admin / "web/hidden", admin / "spool/hidden")), "ok", "a move that gives no right")
        equal(errno_of(lambda: os.rename(admin / "apps/site", admin / "web/site")), "ok", "a move that gives no right")
        shutil.rmtree(admin / "spool/hidden")
        said = cluster.ctl("delete", "--recursive", "web/site", "--yes").stderr.decode()
        check("also removes the rules of web/site" in said, said)
        equal(sorted(os.listdir(web / "web")), ["index", "sub"], "the names after the removal")
        as_web = "--cert", cluster.tls / "client-web.pem", "--key", cluster.tls / "client-web.key", "--ca", cluster.tls / "ca.pem"
        events = cluster.ctl(*as_web, "watch", "--from", first, "--count", "1", "web/").stdout.decode()
        check("rename web/private -> web/hidden" in events, f"the first visible event: {events}")
