"""A host uses the backups of its own cluster, writes them to the intended disk, and does not recover past a newer one."""

import re
import shutil

from commands import contains, tool
from harness import equal, limit
from managed import ManagedCluster
from synced import mounted


@limit(60)
def test_latest_is_a_backup_of_this_cluster(env):
    shared = env.dir / "backups"
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        staging, production = (cluster.host(name).init("--backup-dir", shared) for name in ("staging", "production"))
        staging.ctl("set", "conf", "of staging")
        production.ctl("set", "conf", "of production")
        staging.ctl("backups", "now")
        contains(production.ctl("extract", "latest", "conf", code=2), "none of this host's cluster")
        production.ctl("backups", "now")
        staging.ctl("backups", "now")
        for name in "latest", shared:
            contains(production.ctl("extract", name, "conf"), "of production")


@limit(60)
def test_no_backup_goes_below_an_empty_mount_point(env):
    disk = env.dir / "disk"
    disk.mkdir()
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        host = cluster.host("a").init()
        with mounted("tmpfs", disk, "size=64m"):
            host.ctl("backups", "on", "--backup-dir", disk)
            host.ctl("backups", "now")
        contains(host.ctl("backups", "now", code=1), "is not mounted")
        contains(host.ctl("doctor"), "is not mounted")
        equal(list(disk.iterdir()), [], "the files below the mount point")


@limit(90)
def test_recover_refuses_a_node_that_is_older_than_a_backup_on_its_host(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        host = cluster.host("a").init("--backup-dir", env.dir / "backups")
        node = host.data / "nodes/1"
        host.ctl("set", "old", "1")
        host.stop()
        tool("cp", "-a", node, env.dir / "older")
        host.start()
        host.ctl("set", "new", "2")
        host.ctl("backups", "now")
        host.stop()
        shutil.rmtree(node)
        (env.dir / "older").rename(node)
        merge = re.search(r"raftctl (merge \S+ --after \d+)", host.ctl("recover", node, "--yes-i-may-lose-data", code=1))[1]
        host.ctl("recover", node, "--yes-i-may-lose-data", "--ignore-newer-backup")
        host.start()
        host.ctl(*merge.split(), "--yes")
        equal(host.ctl("get", "new").strip(), "2", "the file that only the backup had")
