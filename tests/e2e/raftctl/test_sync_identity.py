"""A running `raftctl sync` follows a replaced cluster file or certificate."""

import shutil
from types import SimpleNamespace

from harness import Cluster, limit
from managed import ManagedCluster
from synced import SyncedHost


def test_a_replaced_cluster_file_is_used_once_it_is_valid(env):
    (env.dir / "new").mkdir()
    with env.cluster(1) as old, Cluster(env.dir / "new", 1, name="new") as new:
        old.ctl("set", "app/conf", "one")
        new.ctl("set", "app/conf", "three")
        link = env.dir / "current"
        link.symlink_to(old.toml.parent)
        with SyncedHost(SimpleNamespace(directory=env.dir, toml=link / old.toml.name), "web").start() as web:
            web.wait_files(conf="one")
            link.unlink()
            old.ctl("set", "app/conf", "two")
            web.wait_files(conf="two")
            link.symlink_to(new.toml.parent)
            web.wait_files(conf="three")


@limit(90)
def test_sync_goes_on_after_a_restore_and_a_join(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        old = cluster.host("old").init()
        host = cluster.host("host").join(old.invite("--role", "client"), "--mount-only")
        old.ctl("set", "app/conf", "before")
        with SyncedHost(host, "web", "--one-at-a-time", "--timeout", "2").start() as web:
            web.wait_said("has passed")
            old.ctl("backup", env.dir / "backup")
            host.stop()
            old.stop()
            shutil.rmtree(host.data)
            new = cluster.host("new").init("--restore", env.dir / "backup")
            host.join(new.invite("--role", "client"), "--mount-only")
            new.ctl("set", "app/conf", "after")
            web.wait_files(conf="after")
