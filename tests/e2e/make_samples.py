#!/usr/bin/python3
"""Makes the stored samples in tests/samples/ with the programs of the last release: make_samples.py [SAMPLE...]

Each manifest is what the release shows when it opens the finished archive. The script also checks that this equals
what the mount showed before the nodes were killed. tests/samples/README.md describes the samples.
"""

import json
import lzma
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().with_name("lib")))
sys.dont_write_bytecode = True

import harness  # noqa: E402
import sample_backups  # noqa: E402
import sample_sites  # noqa: E402
import sample_splits  # noqa: E402
import sample_sync  # noqa: E402
from disks import MIB, SmallDisk  # noqa: E402
from harness import check, cluster_toml, equal, tls_toml, wait_for  # noqa: E402
from releases import LAST_PROTOCOL, LAST_RELEASE, release  # noqa: E402
from sample_features import (CLIENTS, describe_embedded, describe_sample, describe_saved, features_of_embedded,  # noqa: E402
                             features_of_host, features_of_sample)
from sample_files import create_files, create_vanishing, hold_files, pattern  # noqa: E402
from sample_locks import PassedWriter, leave_silent_session  # noqa: E402
from samples import (API_PORT, HOME, SAMPLES, Embedded, SampleCluster, command, compare, describe, known_fields,  # noqa: E402
                     managed_hosts, own_home, own_network, unpack)
from saved_copies import wait_saved  # noqa: E402
from sites import wait_applied, writes  # noqa: E402
from upgrading import lead  # noqa: E402
from witnesses import wait_settled  # noqa: E402

QUOTA = f"quota_bytes = {1 << 43}\n"
PINNED = f"protocol_version_max = {LAST_PROTOCOL - 1}\n"
DISK_BYTES = 512 * MIB  # gives segments of 4 MiB, and a flush after 4 MiB


def pack(sample, directory, *names, keeps_dates=False):
    (SAMPLES / sample).parent.mkdir(exist_ok=True)
    command("tar", "-c", "-I", "xz -9e", "-f", SAMPLES / f"{sample}.tar.xz", "--sort=name", "--numeric-owner",
            "--format=posix" if keeps_dates else "--mtime=@0", "-C", directory, *names)


def write_manifest(sample, manifest):
    text = json.dumps(manifest, indent=1, sort_keys=True) + "\n"
    (SAMPLES / f"{sample}.json.xz").write_bytes(lzma.compress(text.encode()))


def write_toml(directory, ids, settings=QUOTA):
    """Sessions last an hour, so that the locks and open files of a sample are still there while a test looks."""
    directory.mkdir(exist_ok=True)
    text = cluster_toml("sample", {id: 7000 + id for id in ids})
    text = text.replace("\n\n[raft]", f"\n{settings}\n[raft]")
    for id in ids:
        text = text.replace(f"port = {7000 + id}\n", f"port = {7000 + id}\napi_port = {API_PORT + id}\n")
    text += "\n[client]\nsession_timeout_ms = 3600000\n\n[log]\nkeep_entries = 20\n"
    text += tls_toml()  # rights need TLS
    (directory / "cluster.toml").write_text(text)


def reopen(sample, *ids):
    """What the release shows if these nodes of the sample start."""
    directory = Path(tempfile.mkdtemp(dir=HOME))
    unpack(sample, directory)
    with SampleCluster(directory) as cluster:
        cluster.start(*ids)
        cluster.wait_ready()
        return describe_sample(cluster)


def differences(tree, shown):
    return {key for key in {**tree, **shown} if known_fields(tree.get(key), shown.get(key)) != shown.get(key)}


def without_running_command(history):
    """The command that holds the files in logged/ writes until the kill. That changes its number and its time in the log."""
    running = {line["index"] for _, log in history["logs"] for line in log if line.get("job") and line.get("key") == "logged/flock"}
    return {**history, "logs": [[name, [{**line, "index": 0, "time": ""} if line["index"] in running else line for line in log]]
                                for name, log in history["logs"]]}


def make_backup(sample, backup, shown, has_history=False):
    directory = HOME / f"restored-{backup.name}"
    write_toml(directory, [1])
    shutil.copy(backup, directory / "backup")
    pack(sample, directory, "backup", "cluster.toml")
    with SampleCluster(directory, 1) as cluster:
        cluster.ctl("restore", backup, "--id", 1)
        cluster.start()
        cluster.wait_ready()
        restored = describe_sample(cluster)
    equal(differences(restored["tree"], shown["tree"]), set(), "files that differ in the restored backup")
    if not has_history:
        shown = {**shown, "history": {**shown["history"], "snapshots": [], "logs": [], "trees": []}}
    for part in ("history", "rights", "keys", "sorted"):
        equal(restored[part], shown[part], f"{part} in the restored backup")
    write_manifest(sample, {"tree": restored["tree"], **{k: v for k, v in restored.items() if v == shown.get(k)}})


def make_cluster(version, suffix="", settings=QUOTA):
    """Without `suffix`, also makes the samples "backup" and "backup-with-history"."""
    directory, held, founders = HOME / "cluster", [], [1, 2, 4]
    write_toml(directory, founders, settings)
    SmallDisk(directory / "data", DISK_BYTES)
    cluster = SampleCluster(directory)
    cluster.ids = founders
    cluster.start()
    cluster.wait_ready()
    mount = cluster.mount("sample", "acl")
    features_of_sample(cluster).prepare()

    def fill(name):
        create_files(mount / name, cluster.output)
        held.append(create_vanishing(mount / name, cluster.api()))
        features_of_sample(cluster).create(name, destroy=name == "flushed")
        held.append(PassedWriter(mount / name / "passed", cluster.output))
        leave_silent_session(cluster, name)

    fill("flushed")
    held += hold_files(mount / "flushed")
    (mount / "large").write_bytes(pattern("large", 2 * MIB + 1))
    with open(mount / "freed", "wb") as f:
        for _ in range(40 * 64):
            f.write(b"x".ljust(16384, b"\0"))
    cluster.join(3)  # receives a snapshot, because the log was cut
    cluster.ctl("member", "add", 3, cluster.address(3))
    wait_for(lambda: cluster.members()[3][0] == "voter", 20, "node 3 to vote")
    cluster.joined.clear()
    write_toml(directory, [1, 2, 3, 4], settings)
    cluster.wait_agreed()
    for id in cluster.ids:  # a node flushes when it stops; what follows is only in the logs
        cluster.stop(id)
        cluster.start(id)
        cluster.wait_ready()
    lead(cluster, 1)
    cluster.ctl("member", "remove", 4)
    cluster.kill(4)
    cluster.ids.remove(4)
    write_toml(directory, [1, 2, 3], settings)
    (mount / "logged-early").write_text("all three nodes have this in their log")
    (mount / "flushed/size-16385").rename(mount / "flushed/size-4097")
    cluster.wait_agreed()
    cluster.kill(3)
    fill("logged")
    uncommitted = os.open(mount / "uncommitted", os.O_WRONLY | os.O_CREAT, 0o644)
    os.write(uncommitted, b"committed")
    freed = os.open(mount / "freed", os.O_WRONLY)
    held += hold_files(mount / "logged")
    features_of_sample(cluster).make_point()
    shown = describe_sample(cluster)
    cluster.ctl("backup", HOME / "backup")
    cluster.ctl("backup", HOME / "backup-with-history", "--with-history")
    equal(cluster.wait_leader(), 1, "the leader")

    os.ftruncate(freed, 3)  # the nodes are killed while they free the rest
    cluster.kill(2)
    if os.fork() == 0:
        try:
            os.pwrite(uncommitted, b"only node 1 has this", 0)
        finally:
            os._exit(0)
    logs = cluster.data(1).rglob("log-*")
    wait_for(lambda logs=list(logs): any(b"only node 1 has this" in log.read_bytes() for log in logs), 5, "the last entry")
    cluster.kill(1)
    mount.kill()
    for file in held:
        harness.errno_of(file.close)
    pack(f"{version}/cluster{suffix}", directory, "cluster.toml", "data/1", "data/2", "data/3")

    manifest = {"with node 1": reopen(f"{version}/cluster{suffix}", 1, 3),
                "without node 1": reopen(f"{version}/cluster{suffix}", 2, 3)}
    for name, changed in (("with node 1", {"/freed", "/uncommitted"}), ("without node 1", {"/freed"})):
        equal(differences(manifest[name]["tree"], shown["tree"]), changed, f"files that differ after the restart {name}")
        for part in ("history", "rights", "keys", "sorted"):
            settled = without_running_command if part == "history" else lambda facts: facts
            equal(settled(manifest[name][part]), settled(shown[part]), f"{part} after the restart {name}")
    write_manifest(f"{version}/cluster{suffix}", manifest)
    if suffix:
        return
    make_backup(f"{version}/backup", HOME / "backup", shown)
    make_backup(f"{version}/backup-with-history", HOME / "backup-with-history", shown, has_history=True)


def make_embedded(version):
    store = Embedded(HOME)
    for name in ("flushed", "logged"):
        mount = store.mount()
        create_files(mount / name, store.output)
        features_of_embedded(store, mount).prepare()
        features_of_embedded(store, mount).create(name)
        if name == "flushed":
            mount.stop()
    shown = describe_embedded(store, mount, has_history=True)
    mount.kill()
    pack(f"{version}/embedded", HOME, "data")
    unpack(f"{version}/embedded", HOME / "again")
    store = Embedded(HOME / "again")
    compare(describe_embedded(store, store.mount(), has_history=True), shown, "the embedded store after kill -9")
    write_manifest(f"{version}/embedded", shown)


def records_in(copy):
    """The letters of the records in a saved copy (fuse/available/copy_file.h)."""
    data, at, letters = copy.read_bytes(), 0, set()
    while at < len(data):
        letters.add(chr(data[at + 8]))
        at += 8 + int.from_bytes(data[at:at + 4], "little")
    return letters


def change_pages(cluster, saver, path):
    """Changes, extends and truncates a file that the saved copy has. The copy stores each change as a delta."""
    path.write_bytes(pattern("paged", 40_000))
    wait_saved(cluster, saver)
    with open(path, "r+b", buffering=0) as f:
        for change in (lambda: os.pwrite(f.fileno(), b"changed", 10_000), lambda: os.pwrite(f.fileno(), b"appended", 40_000),
                       lambda: f.truncate(30_001)):
            change()
            os.fsync(f.fileno())
            wait_saved(cluster, saver)
    equal(records_in(HOME / "saved/copy"), set("HIPDC"), "the records of the saved copy")


def make_saved(version):
    write_toml(HOME, [1])
    cluster = SampleCluster(HOME, 1)
    cluster.start()
    cluster.wait_ready()
    writer, options = cluster.mount("writer", "acl"), f"acl,ro,read=available,patience=0.1,saved={HOME}/saved"
    features_of_sample(cluster, "writer").prepare()
    for name in ("first", "appended"):  # the copy begins with the first directory, and gets the second as changes
        create_files(writer / name, cluster.output)
        (writer / name / "huge").unlink()  # does not fit
        features_of_sample(cluster, "writer").create(name)
        if name == "first":
            saver = cluster.mount("saver", options)
        wait_saved(cluster, saver)
    change_pages(cluster, saver, writer / "paged")
    shown = describe_saved(writer, has_table=True)
    saver.kill()
    writer.stop()
    cluster.stop()
    pack(f"{version}/saved", HOME, "cluster.toml", "saved", "data")
    compare(describe_saved(cluster.mount("saver", options), has_table=True), shown, "the saved copy")
    write_manifest(f"{version}/saved", shown)


def set_clock_back():
    """So the hosts' certificates have expired in every run of the tests, not only in later ones."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    os.environ.update(LD_PRELOAD=str(library), FAKETIME="-400d", DONT_FAKE_MONOTONIC="1", NO_FAKE_STAT="1")


def make_init(version):
    a, b, c, web = hosts = managed_hosts()
    set_clock_back()
    a.init("--cluster-name", "sample")
    b.join(a.invitation)
    c.join(b.invitation, "--listen", "0.0.0.0:7003", "--advertise", c.address)
    web.join(a.invite(), "--mount-only")
    sample_backups.create(a, b, c)  # before the files, because an encrypted backup does not compress
    create_files(a / "files", a.ctl, acls=False)
    features = features_of_host(a, has_keys=False)  # this process has the true date, so gRPC would refuse the certificates
    features.prepare()
    a.ctl("access", "grant", "cert:web", "write", "/")
    features.create("files")
    shown = features.describe()
    shown.update(describe(a.mount, a.ctl))
    commands = {host.name: host.args for host in hosts}
    for host in reversed(hosts):
        host.kill()
    del os.environ["LD_PRELOAD"]
    pack(f"{version}/init", HOME, *(host.data.name for host in hosts), sample_backups.FOLDER, *(f"cert-{name}" for name in CLIENTS))
    write_manifest(f"{version}/init", {"commands": commands, "state": shown})


def make_witness(version):
    a, b, w = hosts = managed_hosts(("a", "b", "w"))
    set_clock_back()
    a.init("--cluster-name", "sample")
    b.join(a.invitation)
    w.launch("join", *a.invite("--role", "witness")).wait_said("ready: ")
    wait_settled(a.ctl)
    sample_backups.create_write_once(a)
    create_files(a / "on-both", a.ctl, acls=False)
    w.stop()  # a node flushes when it stops; what follows is only in its log
    w.launch()
    wait_settled(a.ctl)
    b.kill()
    create_files(a / "only-on-a", a.ctl, acls=False)
    shown = describe(a.mount, a.ctl)
    w.kill()
    a.kill()
    del os.environ["LD_PRELOAD"]
    pack(f"{version}/witness", HOME, *(host.data.name for host in hosts), sample_backups.FOLDER)
    write_manifest(f"{version}/witness", {"commands": {host.name: host.args for host in hosts}, "state": shown})


def set_up_two_sites():
    """Returns the voters a and b, and the standby d."""
    a, b, d = hosts = managed_hosts(("a", "b", "d"))
    set_clock_back()
    a.init("--cluster-name", "sample")
    b.join(a.invitation)
    d.launch("join", *a.invite("--role", "standby")).wait_said("this host is a standby")
    return hosts


def pack_hosts(sample, hosts, manifest):
    del os.environ["LD_PRELOAD"]
    pack(sample, HOME, *(host.data.name for host in hosts))
    write_manifest(sample, {"commands": {host.name: host.args for host in hosts}, **manifest})


def make_standby(version):
    a, b, d = hosts = set_up_two_sites()
    create_files(a / "at-both-sites", a.ctl, acls=False)
    a.ctl("prefer", "b")
    on_standby = describe(a.mount, a.ctl)
    wait_applied(d, a)
    d.kill()
    create_files(a / "only-at-main-site", a.ctl, acls=False)
    shown = describe(a.mount, a.ctl)
    b.kill()
    a.kill()
    pack_hosts(f"{version}/standby", hosts, {"state": shown, "on the standby": on_standby})


def make_takeover(version):
    a, b, d = hosts = set_up_two_sites()
    create_files(a / "files", a.ctl, acls=False)
    sample_sites.write_files(a, sample_sites.COMMON)
    wait_applied(d, a)
    d.kill()
    sample_sites.change_old_site(a)
    wait_applied(b, a)
    b.kill()
    a.kill()
    d.start()
    d.ctl("takeover", sample_sites.CONFIRM)
    sample_sites.write_files(d, sample_sites.AT_NEW_SITE)
    wait_for(lambda: writes(d / "after-takeover", "written in the mount"), 30, "the mount of the new site to accept writes")
    sample_sites.start_old_site(a, b)
    merge = sample_sites.rejoin(a, d)
    manifest = {"state": describe(d.mount, d.ctl), "merge": merge}
    sample_splits.wait_states(d.ctl, {a.id: "unmerged", b.id: "unmerged"})
    manifest["split"] = sample_splits.split_of(d.ctl)
    for host in hosts:
        host.kill()
    pack_hosts(f"{version}/takeover", hosts, manifest)


def make_split(version):
    write_toml(HOME, [1, 2, 3])
    cluster = SampleCluster(HOME)
    cluster.start()
    cluster.wait_ready()
    manifest = sample_splits.create(cluster)
    cluster.kill(1, 2)
    pack(f"{version}/split", HOME, "cluster.toml", "data")
    write_manifest(f"{version}/split", manifest)


def make_sync(version, name="sync", create=sample_sync.create):
    write_toml(HOME, [1])
    cluster = SampleCluster(HOME, 1)
    cluster.start()
    cluster.wait_ready()
    manifest = create(cluster)
    cluster.kill(1)
    pack(f"{version}/{name}", HOME, "cluster.toml", "data", *manifest["commands"], keeps_dates=True)
    write_manifest(f"{version}/{name}", manifest)


MAKERS = {"cluster": make_cluster,
          f"cluster-protocol-{LAST_PROTOCOL - 1}": lambda version: make_cluster(version, f"-protocol-{LAST_PROTOCOL - 1}", QUOTA + PINNED),
          "embedded": make_embedded, "saved": make_saved, "init": make_init, "witness": make_witness, "standby": make_standby,
          "takeover": make_takeover, "split": make_split, "sync": make_sync,
          "sync-broken": lambda version: make_sync(version, "sync-broken", sample_sync.create_broken)}


def make_inside(version, name, directory):
    """Runs in a PID namespace of its own, so all programs and mounts end with it."""
    own_network()
    own_home(directory)
    os.umask(0o022)
    try:
        with release(version):
            MAKERS[name](version)
    except Exception:
        for log in harness.logs_of(HOME):
            print(f"--- {log}\n{log.read_text(errors='replace')[-1000:]}")
        traceback.print_exc()
        sys.stdout.flush()
        os._exit(1)
    os._exit(0)


def main(version, *names):
    command(harness.TREE / "scripts/build-release.sh", version)
    for name in names or MAKERS:
        check(name in MAKERS, f"there are only these samples: {', '.join(MAKERS)}")
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="raftfs-samples-") as directory:
            # The shell stays the first process: it reaps orphans, and holds no file of a mount when it ends.
            code = subprocess.call(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit',
                                    "sh", sys.executable, __file__, "--inside", version, name, directory])
        if code != 0:
            sys.exit(f"cannot make {version}/{name}")
        print(f"made {version}/{name} in {time.monotonic() - began:.0f} s")


if __name__ == "__main__":
    if sys.argv[1:2] in (["-h"], ["--help"]):
        sys.exit(__doc__)
    if sys.argv[1:2] == ["--inside"]:
        make_inside(*sys.argv[2:])
    main(LAST_RELEASE, *sys.argv[1:])
