"""The settings for daily backups that 0.3.0 and 0.4.0 added, for the stored samples and for the tests of upgrades.

create() and use() take three hosts with a node. Host a follows the cluster, b has its own settings, and c makes no backups."""

import json
import re
import subprocess
from pathlib import Path

from harness import check, equal

FOLDER = "backup-settings"  # beside the hosts' data: the private keys, and the backups of host b
CLUSTER_KEEPS, HOST_KEEPS = 5, 3


def new_key(path):
    """Write a private key, and return the public one."""
    subprocess.run(["age-keygen", "-o", path], check=True, capture_output=True)
    return re.search(r"age1\w+", path.read_text()).group()


def back_up(host):
    return Path(re.search(r"wrote and verified (\S+)", host.ctl("backups", "now")).group(1))


def create(a, b, c):
    folder = a.directory / FOLDER
    (folder / "of-b").mkdir(parents=True)
    a.ctl("backups", "on", "--for-cluster", "--encrypt-to", new_key(folder / "cluster.key"), "--backup-keep", CLUSTER_KEEPS)
    b.ctl("backups", "on", "--backup-dir", folder / "of-b", "--encrypt-to", new_key(folder / "b.key"), "--backup-keep", HOST_KEEPS, "--yes")
    c.ctl("backups", "off")
    a.ctl("set", "backed-up", "by the release")
    back_up(a)


def use(a, b, c):
    folder = a.directory / FOLDER
    oldest = min((a.data / "backups").glob("*.age"))  # a host whose backup is overdue makes a new one when it starts
    said = a.ctl("extract", oldest, "backed-up", "--identity", folder / "cluster.key")
    check(said.startswith("by the release"), f"a key in an old daily backup: {said}")
    reports = {node["id"]: node["backup"] for node in json.JSONDecoder().raw_decode(a.ctl("status", "--json"))[0]["nodes"]}
    equal([reports[host.id]["enabled"] for host in (a, b, c)], [True, True, False], "which hosts make backups")
    check(reports[a.id]["last"]["encrypted"], "the report lacks the encrypted backup")

    (c.data / "backups-of-cluster.json").unlink(missing_ok=True)  # so host c must read the settings from the store
    c.ctl("backups", "on")
    for host, keep, key, directory in ((a, CLUSTER_KEEPS, "cluster.key", a.data / "backups"), (b, HOST_KEEPS, "b.key", folder / "of-b"),
                                       (c, CLUSTER_KEEPS, "cluster.key", c.data / "backups")):
        said = host.ctl("backups")
        check(f"keep: {keep}\n" in said, f"host {host.name} does not keep {keep} backups: {said}")
        made = back_up(host)
        equal((made.parent, made.suffix), (directory, ".age"), f"the directory and the suffix of a backup of host {host.name}")
        host.ctl("check", made, "--identity", folder / key)


def create_write_once(host):
    """Since 0.4.0: the host's backups have the history, and their copies are never deleted."""
    folder = host.directory / FOLDER
    folder.mkdir()
    (folder / "rclone.conf").touch(0o600)
    (folder / "rclone.conf").write_text(f"[far]\ntype = alias\nremote = {folder}\n")
    host.ctl("backups", "on", "--with-history", "--backup-keep", 1, "--copy-to", "far:copies", "--rclone-config", folder / "rclone.conf",
             "--copy-unencrypted", "--write-once", "--yes")
    back_up(host)


def use_write_once(host):
    copies = host.directory / FOLDER / "copies"
    oldest = min(copies.rglob("*.backup"))
    host.ctl("set", "replaced", "only the history has this")
    host.ctl("snapshot", "create", "before-the-backup")
    host.ctl("set", "replaced", "new")
    made = back_up(host)
    check(b"only the history has this" in made.read_bytes(), "a new backup lacks the history")
    for copy in (oldest, oldest.with_name(made.name)):
        host.ctl("check", copy)
