"""After `raftctl restore` and `raftctl recover`, nothing that a client knows from the lost time means something else."""

import fcntl
import json
import os
import shutil

from etcd_api import api_cluster
from harness import check, equal, errno_of, limit, text_of, wait_for

YES = "--yes-i-may-lose-data"


def cluster_id(cluster, id):
    return cluster.api(id).call("kv/range", key=b"any")["header"]["cluster_id"]


def use_numbers(cluster, mount, name):
    """Create a file and lock it. Returns its open descriptor, and its inode number, version, session and lock token."""
    fd = os.open(mount / name, os.O_CREAT | os.O_RDWR)
    os.write(fd, name.encode())
    fcntl.lockf(fd, fcntl.LOCK_EX)
    ino = os.fstat(fd).st_ino
    lock, = (lock for lock in json.loads(cluster.ctl("lock", "list", "--json").stdout) if lock["key"] == name)
    return fd, [ino, int(os.getxattr(fd, "user.raft.version")), lock["session"], lock["token"]]


def check_lost(mount, fd, name):
    wait_for(lambda: errno_of(os.stat, mount / name) == "ENOENT", 10, f"the mount to forget {name}")
    equal((errno_of(os.pread, fd, 9, 0), errno_of(os.write, fd, b"x")), ("ESTALE", "ESTALE"), f"errors of the descriptor of {name}")
    errno_of(os.close, fd)


@limit(60)
def test_two_restores_of_one_backup_share_no_numbers(env):
    with api_cluster(env, 1) as c:
        c.ctl("set", "kept", "1")
        c.ctl("backup", env.dir / "backup")
        mount, ids = c.mount(), [cluster_id(c, 1)]
        fd, old = use_numbers(c, mount, "lost0")
        for n in (1, 2):
            c.stop()
            shutil.rmtree(c.data(1))
            c.ctl("restore", env.dir / "backup", "--id", 1)
            c.start()
            c.wait_ready()
            c.ctl("set", "secret", "password")
            check_lost(mount, fd, f"lost{n - 1}")
            fd, new = use_numbers(c, mount, f"lost{n}")
            check(min(new) > max(old), f"restore {n} uses numbers again: {old}, then {new}")
            old = new
            ids.append(cluster_id(c, 1))
        os.close(fd)
        equal(len(set(ids)), 3, f"different cluster_ids among {ids}")
        equal(((mount / "kept").read_text(), (mount / "secret").read_text()), ("1", "password"), "the other files")


@limit(60)
def test_recover_with_a_second_survivor_uses_no_lost_numbers(env):
    with api_cluster(env, 3) as c:
        mount, first_id = c.mount(), cluster_id(c, 1)
        held, _ = use_numbers(c, mount, "kept")
        c.wait_agreed()
        c.kill(1, 2, 3)
        for id in (1, 2):
            shutil.copytree(c.data(id), env.dir / f"behind{id}", ignore=shutil.ignore_patterns("*.sock"))
        c.start()
        c.wait_ready()
        fd, old = use_numbers(c, mount, "lost")
        c.kill(1, 2, 3)
        shutil.rmtree(c.directory / "data")
        for id in (1, 2):
            shutil.copytree(env.dir / f"behind{id}", c.data(id))
        c.ctl("recover", c.data(1), "--keep", 2, YES)
        c.start(1, 2)
        c.ctl("set", "secret", "password")
        check_lost(mount, fd, "lost")
        equal(json.loads(c.ctl("lock", "list", "--json").stdout), [], "locks after the recovery")
        errno_of(os.close, held)
        fd, new = use_numbers(c, mount, "new")
        os.close(fd)
        check(min(new) > max(old), f"numbers are used again: {old}, then {new}")
        equal((mount / "kept").read_text(), "kept", "a file that only the log had")
        c.wait_agreed()
        equal(cluster_id(c, 2), cluster_id(c, 1), "the cluster_id of the kept node")
        check(cluster_id(c, 1) != first_id, "the cluster_id has not changed")


def test_recover_takes_the_first_members_from_the_data_directory(env):
    with env.cluster() as c:
        c.kill(1, 2, 3)
        c.toml.write_text(c.toml.read_text().replace("id = 3\n", "id = 4\n"))
        equal(json.loads(c.ctl("recover", c.data(1), "--json", code=1).stdout)["voters_before"], [1, 2, 3], "the voters")
        check("node 4 is neither a voter" in text_of(c.ctl("recover", c.data(1), "--keep", 4, YES, code=2)), "a node of the file was kept")
        check("address of node 3" in text_of(c.ctl("recover", c.data(1), "--keep", 3, YES, code=2)), "a node without address was kept")
