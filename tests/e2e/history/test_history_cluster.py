"""The history in the life of a cluster: its start, backups, recovery, new members, full disks and wrong dates."""

import json
import os
import shutil
import time

from clusters import make_leader
from disks import MIB, SmallDisk
from harness import FULL, Cluster, check, equal, errno_of, limit, wait_for
from wrong_dates import set_offset, start_with_date

SECRET = b"only in the history"
FILE_BYTES = 256 << 10


def value_at(cluster, key, point):
    return cluster.ctl("get", key, "--at", point).stdout


def set_key(cluster, key, value):
    """Returns the log index of the change."""
    return json.loads(cluster.ctl("set", key, value, "--json").stdout)["index"]


def check_changes_are_kept(cluster):
    index = set_key(cluster, "new", "1")
    cluster.ctl("set", "new", "2")
    equal(value_at(cluster, "new", index), b"1", "an overwritten value")


# ---- new clusters ----

def start_two_founders(cluster):
    """Returns the leader. `status` would wait with its reads until the leader has given up on node 3, so this uses the logs."""
    cluster.start(1, 2)
    wait_for(lambda: all("leader of term" in cluster.nodes[id].said() for id in (1, 2)), 10, "a leader")
    return 1 if "-> leader" in cluster.nodes[1].said() else 2


def test_the_first_write_is_kept_although_a_founder_is_missing_and_the_others_have_restarted(env):
    with env.cluster(start=False) as cluster:
        start_two_founders(cluster)
        nodes = [cluster.nodes[1], cluster.nodes[2]]
        cluster.kill(1, 2)
        check(not any("raising the version" in node.said() for node in nodes), "the version was raised while node 3 may still come")
        cluster.start(1, 2)
        check_changes_are_kept(cluster)


def test_a_new_cluster_does_not_look_like_an_old_one_while_a_founder_is_missing(env):
    (env.dir / "tree").mkdir()
    (env.dir / "tree/file").write_text("x")
    for command in (["deploy", env.dir / "tree", "app"], ["group", "add", "web", "web1"], ["history"]):
        with Cluster(env.dir / command[0], start=False) as cluster:
            start_two_founders(cluster)
            equal(cluster.ctl(*command).stderr, b"", f"messages of {command[0]}, as the first command")


def test_the_first_write_is_kept_although_the_first_leader_has_died(env):
    with env.cluster(start=False) as cluster:
        cluster.kill(start_two_founders(cluster))
        cluster.start(3)
        check_changes_are_kept(cluster)


# ---- copies of the state ----

@limit(60)
def test_only_a_backup_with_history_has_it_and_every_new_node_gets_it(env):
    with env.cluster(1) as old:
        old.ctl("set", "app/secret", SECRET.decode())
        old.ctl("snapshot", "create", "first")
        index = set_key(old, "app/color", "blue")
        old.ctl("set", "app/secret", "replaced")
        old.ctl("set", "app/color", "green")
        old.ctl("history", "set", "--keep", "90d")
        old.ctl("backup", env.dir / "without")
        old.ctl("backup", env.dir / "with", "--with-history")
    equal([SECRET in (env.dir / name).read_bytes() for name in ("without", "with")], [False, True], "the secret in the backups")

    def restored(name):
        cluster = Cluster(env.dir / f"from-{name}", 1, start=False)
        equal(json.loads(cluster.ctl("check", env.dir / name, "--json").stdout)["history"], name == "with", "whether check finds a history")
        cluster.ctl("restore", env.dir / name, "--id", 1)
        cluster.ctl("check", cluster.data(1))
        cluster.start()
        equal(json.loads(cluster.ctl("history", "--json").stdout)["keep_seconds"], 90 * 86400, "the restored setting")
        return cluster

    def check_old_points(cluster):
        equal((value_at(cluster, "app/secret", "first"), value_at(cluster, "app/color", index)), (SECRET, b"blue"), "old values")

    with restored("without") as cluster:
        cluster.ctl("get", "app/secret", "--at", "first", code=1)
        first = set_key(cluster, "app/color", "red")
        equal(value_at(cluster, "app/color", first - 1), b"green", "the restored value after the first change")

    with restored("with") as cluster:
        check_changes_are_kept(cluster)
        check_old_points(cluster)
        cluster.join(2)  # the restored log lacks the old entries, so this node needs a snapshot
        cluster.ctl("member", "add", 2, cluster.address(2))
        wait_for(lambda: cluster.members()[2][0] == "voter", 20, "node 2 to vote")
        cluster.wait_agreed()
        make_leader(cluster, 2)
        check_old_points(cluster)

        cluster.kill(1, 2)
        cluster.ctl("recover", cluster.data(1), "--yes-i-may-lose-data")
        cluster.ctl("check", cluster.data(1))
        cluster.start(1)
        check_changes_are_kept(cluster)
        check_old_points(cluster)


# ---- full disks ----

def write_files(m, name, count):
    for i in range(count):
        (m / f"{name}{i}").write_bytes(os.urandom(FILE_BYTES))


@limit(90)
def test_the_history_gives_way_before_a_write_is_refused(env):
    with SmallDisk(env.dir / "cluster" / "data" / "1") as disk, env.cluster(1) as cluster:
        def history_bytes():
            return json.loads(cluster.ctl("history", "--json").stdout)["bytes"]

        m, reserve = cluster.mount(), shutil.disk_usage(disk.path).total // 8
        os.mkdir(m / "limited")
        cluster.ctl("quota", "set", "limited", "--bytes", 13 * FILE_BYTES)
        write_files(m, "limited/old", 12)
        cluster.ctl("snapshot", "create", "before-upgrade")
        write_files(m, "limited/old", 12)  # the quota does not count the old contents
        check(history_bytes() >= 12 * FILE_BYTES, "the history lacks the old contents")

        disk.leave_free(reserve * 3 // 2)  # little enough for the node to compact
        disk.wait_settled()
        disk.leave_free(reserve * 2 // 3)
        wait_for(lambda: cluster.status()[1]["disk_full"], 10, "a full disk")
        equal(errno_of((m / "refused").write_bytes, b"x"), "ENOSPC", "a write while a snapshot has the space")
        check("frees: before-upgrade" in cluster.nodes[1].said(), "the log does not name the snapshot")
        equal(len(value_at(cluster, "limited/old0", "before-upgrade")), FILE_BYTES, "the size of a file in the snapshot")

        disk.leave_free(reserve * 3 // 2)  # little enough for the node to compact
        wait_for(lambda: not cluster.status()[1]["disk_full"], 10, "room on the disk")
        cluster.ctl("snapshot", "delete", "before-upgrade")
        disk.wait_settled()
        check(history_bytes() >= 12 * FILE_BYTES, "the history was dropped although the disk had room")

        disk.leave_free(reserve // 16)
        wait_for(lambda: cluster.status()[1]["disk_full"], 10, "a full disk")
        equal(errno_of((m / "refused").write_bytes, b"x"), "ENOSPC", "a write that lacks much more than the history has")
        check(history_bytes() >= 12 * FILE_BYTES, "the history was dropped in vain")
        disk.leave_free(reserve * 3 // 2)
        wait_for(lambda: not cluster.status()[1]["disk_full"], 10, "room on the disk")

        def fill_until_dropped():
            """The node also frees space in other ways, such as deleting its old log."""
            excess = disk.free() - reserve * 15 // 16
            if history_bytes() < 12 * FILE_BYTES:
                return True
            if excess > 0:
                with open(disk.path / "filler", "ab") as f:
                    os.posix_fallocate(f.fileno(), f.tell(), excess)
            (m / "needs-room").write_bytes(b"x")
        wait_for(fill_until_dropped, 15, "the history to give way", every=0.1)
        write_files(m, "new", 2)
        wait_for(lambda: disk.free() > reserve, 10, "the space to come back")


if FULL:
    @limit(90)
    def test_heavy_removing_the_files_of_a_snapshot_does_not_use_up_a_full_disk(env):
        with SmallDisk(env.dir / "cluster" / "data" / "1") as disk, env.cluster(1) as cluster:
            m = cluster.mount()
            write_files(m, "kept", 28)
            last = (m / "kept27").read_bytes()
            cluster.ctl("snapshot", "create", "all")
            disk.wait_settled()
            disk.leave_free(6 * MIB)
            for i in range(28):
                os.unlink(m / f"kept{i}")
            wait_for(lambda: json.loads(cluster.ctl("history", "--json").stdout)["bytes"] > 28 * FILE_BYTES, 40, "the files to be freed")
            for i in range(3):  # the history gives way, and its points pass their contents on to the snapshot
                result = errno_of((m / f"more{i}").write_bytes, os.urandom(2 * MIB))
                check(result in ("ok", "ENOSPC"), f"a write to the full disk: {result}")
            check(value_at(cluster, "kept27", "all") == last, "the snapshot has lost a file")
            cluster.ctl("snapshot", "delete", "all")
            wait_for(lambda: errno_of((m / "new").write_bytes, last) == "ok", 20, "writes to work again")


# ---- dates ----

@limit(60)
def test_a_wrong_date_erases_nothing_and_times_still_find_their_points(env):
    offset = env.dir / "offset"
    set_offset(offset, 0)
    with env.cluster(1, start=False) as cluster:
        start_with_date(cluster, 1, offset)
        times = {}
        for value, years in ("before", 0), ("ahead", 5), ("between", 0), ("behind", -5), ("after", 0), ("last", 5):
            set_offset(offset, years * 365 * 86400)
            cluster.ctl("set", "color", value)
            times[value] = int(time.time() + 0.02)  # --at includes the whole second
            time.sleep(times[value] + 1.05 - time.time())  # the leader also looks for old points once a second
        set_offset(offset, 0)
        cluster.ctl("delete", "missing", code=1)  # a command with the right date that changes no file
        found = {value: value_at(cluster, "color", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(at))).decode()
                 for value, at in times.items()}
        equal(found, {value: value for value in times}, "the values at the times of their changes")
