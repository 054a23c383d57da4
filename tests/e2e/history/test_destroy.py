"""After `raftctl destroy`, a value is in no file of any node, also if nodes crash or are down meanwhile."""

import ctypes
import json
import os
import secrets
from concurrent.futures import ThreadPoolExecutor

from disks import MIB, SmallDisk, cluster_on_small_disks
from etcd_api import api_cluster
from harness import check, equal, errno_of, limit, program, run, text_of, wait_for
from saved_copies import IMPATIENT, is_stale, wait_saved
from terminals import on_terminal

LZ4 = ctypes.CDLL("liblz4.so.1")


def decompressed(table):
    """Yield the compressed blocks of a table of RocksDB. Each begins with its size as a varint. This tries every offset, so
    it needs no index, and also finds overwritten records."""
    data, out = ctypes.create_string_buffer(table), ctypes.create_string_buffer(1 << 21)
    for at in range(len(table) - 3):
        size, n = table[at] & 127, 1
        while n < 3 and table[at + n - 1] >= 128:
            size |= (table[at + n] & 127) << 7 * n
            n += 1
        if size > 64 and LZ4.LZ4_decompress_safe_partial(ctypes.byref(data, at + n), out, len(table) - at - n, size, size) == size:
            yield ctypes.string_at(out, size)


def find(directory, markers):
    """The places below `directory` with each marker, as pairs such as ("small", "wal") or ("large", "store, compressed")."""
    found = set()
    for path in directory.rglob("*"):
        data = path.read_bytes() if path.is_file() else b""
        views = [("", data)] + [(", compressed", block) for block in decompressed(data if path.suffix == ".sst" else b"")]
        found |= {(name, path.parent.name + how) for how, view in views for name, marker in markers.items() if marker in view}
    return found


def compressible(marker):
    """A value with both halves of the marker, and then the marker, so that a compressed table does not show the marker."""
    return marker[:16] + b"-" * 50 + marker[16:] + b"+" * 50 + marker + b"." * 300


def answer_on_a_terminal(cluster, answer, *args):
    return on_terminal(cluster, [program("raftctl"), "--cluster", cluster.toml, *args], answer)


def crash_the_leader_in_its_scrub(cluster, leader, paused):
    """The leader keeps its log for a while for the paused follower, so it is killed before its scrub ends."""
    cluster.pause(paused)
    with ThreadPoolExecutor() as pool:
        command = pool.submit(cluster.ctl, "destroy", "db/password", "--json", "--timeout", "3", "--yes", code=1, seconds=60)
        wait_for(lambda: "removing old values" in cluster.nodes[leader].said(), 30, "the leader's scrub")
        cluster.kill(leader, paused)
        cluster.start(leader)
        return command.result()


@limit(120)
def test_a_destroyed_value_is_in_no_file(env):
    markers = {name: secrets.token_hex(16).encode() for name in ("small", "large", "reply", "xattr", "recent")}
    other = {"other": secrets.token_hex(16).encode()}
    with SmallDisk(env.dir / "cluster" / "data", 256 * MIB), api_cluster(env) as cluster:  # small disks compress all tables
        wait_for(lambda: cluster.ctl("snapshot", "create", "empty", code=None).returncode == 0, 10, "the history to be on")
        cluster.ctl("set", "db/other", other["other"])
        cluster.ctl("set", "db/password", compressible(markers["small"]))
        cluster.ctl("snapshot", "create", "release")
        cluster.ctl("set", "db/password", b"x" * 20000 + compressible(markers["large"]))
        cluster.ctl("set", "db/password", markers["reply"])
        cluster.ctl("set", "db/other", "new")
        cluster.wait_agreed()
        cluster.stop()
        for id in cluster.ids:
            found = find(cluster.data(id), markers)
            check({(name, place) for name in ("small", "large") for place in ("wal", "store, compressed")} <= found and
                  ("large", "store") not in found, f"before the command, the search finds only {found} on node {id}")
        cluster.start()
        cluster.wait_ready()

        leader, down = cluster.wait_leader(), cluster.follower()
        cluster.api(leader).put(b"db/password", b"replaced", prev_kv=True)
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")
        writer = cluster.mount("writer")
        os.setxattr(writer / "db/password", "user.note", markers["xattr"])
        (writer / "db/password.tmp").write_bytes(markers["recent"])
        (writer / "db/password.tmp").rename(writer / "db/password")
        writer.stop()
        wait_saved(cluster, mount)
        check(("recent", "saved") in find(env.dir / "saved", markers), "the saved copy lacks the value")
        cluster.wait_agreed()
        (cluster.data(leader).parent / f"{leader}.damaged-20260101T000000Z").mkdir()

        check("--recursive" in text_of(cluster.ctl("destroy", "db", "--yes", code=1)), "a directory is destroyed without --recursive")
        code, said = answer_on_a_terminal(cluster, b"n", "destroy", "db/password")
        check(code == 1 and "[y/N]" in said, f"the command does not ask: {said}")
        equal(cluster.ctl("get", "db/password").stdout, markers["recent"], "the value after the answer no")

        done = crash_the_leader_in_its_scrub(cluster, leader, down)
        report = json.loads(done.stdout)
        check(not report["complete"] and f"node {down} (".encode() in done.stderr, f"node {down} is not named: {text_of(done)}")
        equal((report["files"], report["former_names"]), (2, [{"key": "db/password.tmp"}]), "the files and their other names")
        check(find(cluster.data(down), markers), "the search finds nothing on the node that is down")
        cluster.start(down)
        for id in cluster.ids:
            wait_for(lambda: f"scrub of entry {report['index']}: finished" in cluster.nodes[id].said(), 30, f"the scrub of node {id}")
            equal(find(cluster.data(id), markers), set(), f"the places with a destroyed value on node {id}")
        wait_saved(cluster, mount)
        equal(find(env.dir / "saved", markers), set(), "the places with a destroyed value in the saved copy")
        release = mount / ".raft/history/release/db"
        equal(errno_of((release / "password").read_bytes), "ENODATA", "the error of a read in the snapshot")
        equal((release / "other").read_bytes(), other["other"], "the old value of another key")
        mount.stop()

        cluster.ctl("history", "forget", "-r", "/", "--yes")
        check("destroyed" in text_of(cluster.ctl("get", "db/other", "--at", "release", code=1)), "the old value after forget")
        equal(cluster.ctl("get", "db/other").stdout, b"new", "the present value after forget")
        code, said = answer_on_a_terminal(cluster, b"y", "destroy", "-r", "db")
        check(code == 0 and "3 of 3 nodes" in said and f"{leader}.damaged-" in said, f"the second command: {said}")
        cluster.wait_agreed()
        cluster.stop()
        equal(find(env.dir / "cluster" / "data", {**markers, **other}), set(), "the places with a destroyed value at the end")
        cluster.start()
        cluster.wait_ready()
        check(all("removing old values" not in cluster.nodes[id].said().rsplit("recovered: ", 1)[1] for id in cluster.ids),
              "a node repeats a finished scrub after a restart")


def test_the_saved_copy_has_no_old_value_after_an_outage(env):
    """The mount may have missed a `raftctl destroy`. The test runs none, because its event could still arrive, and would
    then remove the value too."""
    markers = {"old": secrets.token_hex(16).encode()}
    with env.cluster(1) as cluster:
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")

        def saves_old_value():
            for value in (markers["old"], "new"):
                cluster.ctl("set", "password", value)
                wait_saved(cluster, mount)
            return find(env.dir / "saved", markers)

        wait_for(saves_old_value, 10, "an old value in the file of the saved copy")
        cluster.pause(1)
        wait_for(lambda: is_stale(mount.path), 10, "stale reads")
        cluster.resume(1)
        wait_for(lambda: markers["old"] not in (env.dir / "saved/copy").read_bytes(), 10, "a file without the old value")


def test_only_files_that_concern_the_destroyed_one_are_named(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount()
        for name in "settings", "both", "key", "key.pub", ".key.swp":
            cluster.ctl("set", name, "0")
        for script in ("sed -i s/0/1/ settings key.pub", "sed -i s/1/2/ settings key.pub", "sed -i s/0/1/ both key; sed -i s/1/2/ both key",
                       "echo x >other.tmp; rm other.tmp"):
            equal(run(["setsid", "--wait", "sh", "-c", script], env.dir, cwd=mount.path).returncode, 0, f"exit code of {script}")
        named = {file["key"] for file in json.loads(cluster.ctl("destroy", "key", "--json", "--yes").stdout)["possible_copies"]}
        equal(named, {".key.swp"}, "the possible copies")


@limit(90)
def test_the_command_names_a_node_that_lacks_space_for_its_scrub(env):
    with cluster_on_small_disks(env) as (cluster, disks):
        for i in range(8):
            cluster.ctl("set", f"key{i}", "-", data=os.urandom(MIB // 2))
        cluster.wait_agreed()
        full = cluster.wait_leader() % 3 + 1
        wait_for(lambda: any((cluster.data(full) / "store").glob("*.sst")), 20, "a flush")
        disks[full].wait_settled()
        disks[full].fill()
        done = cluster.ctl("destroy", "key0", "--wait", "8", "--json", "--yes", code=1, seconds=40)
        said = done.stderr.decode()
        check(not json.loads(done.stdout)["complete"], "the report says that the full node has finished")
        check(f"waiting for node {full} to scrub its disk" in said, f"the command shows no progress: {said}")
        check(f"still waiting for node {full}, which has only" in said and "\\" not in said, said)
        disks[full].empty()
        cluster.ctl("destroy", "key0", "--yes", seconds=60)
