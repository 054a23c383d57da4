"""-o ro,read=available: without a quorum, the mount still comes up and answers reads, and marks them as stale."""

import fcntl
import os
import shutil
import socket
import stat
import time

from handovers import hand_over
from harness import Mount, check, cluster_toml, equal, errno_of, is_mounted, limit, program, run, slow, text_of, wait_for
from hosts import HostCluster
from inotify_events import Watch
from saved_copies import AVAILABLE, IMPATIENT, describe, is_stale, status, wait_normal, wait_remembered, wait_saved, wait_stale


@limit(60)
def test_a_host_that_reboots_alone_reads_its_last_state(env):
    with HostCluster(env.dir / "cluster", clients=["control"]) as cluster:
        cluster.ctl("set", "color", "blue")
        wait_remembered(cluster)
        cluster.kill(*cluster.ids)
        cluster.hosts.cut(1, 2, 3)
        cluster.start(1)
        wait_for(cluster.status, 10, "node 1 to start")
        mount = cluster.mount("a", AVAILABLE, host=1, wait=False)
        wait_for(lambda: is_mounted(mount.path), 10, "the mount")
        began = time.monotonic()
        equal((mount / "color").read_text(), "blue", "a read without a quorum")
        took = time.monotonic() - began
        env.note(f"the read took {took:.2f} s")
        check(took < slow(2), f"the read took {took:.2f} s")
        equal(errno_of((mount / "new").mkdir), "EROFS", "mkdir without a quorum")
        equal(status(mount)["stale"], "since " + os.getxattr(mount / "color", "user.raft.stale").decode(), "the two marks")
        equal(mount.proc.said().count("reads are stale"), 1, "lines in the log")

        cluster.hosts.heal()
        cluster.start(2)
        wait_normal(mount)
        cluster.ctl("set", "color", "green")
        equal((mount / "color").read_text(), "green", "a read with a quorum")
        check("stale" not in status(mount), "the status still says that reads are stale")


@limit(60)
def test_a_cut_off_host_without_a_node_reads_its_saved_copy(env):
    with HostCluster(env.dir / "cluster", n=1) as cluster:
        cluster.ctl("set", "color", "blue")
        mount = cluster.mounts["a"] = Mount(cluster.directory, "a", ["--cluster", cluster.toml], IMPATIENT,
                                            env={"XDG_DATA_HOME": str(env.dir)}, inside=cluster.inside("client"))
        wait_normal(mount)
        with open(mount / "color", "rb", buffering=0) as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            wait_saved(cluster, mount)
            cluster.hosts.cut("client", 1)
            wait_stale(mount)
            equal(f.read(), b"blue", "an open and locked file")
        with open(mount / "color") as f:
            equal(errno_of(fcntl.flock, f, fcntl.LOCK_EX | fcntl.LOCK_NB), "EROFS", "a new lock")
        cluster.hosts.heal()
        wait_normal(mount)
        equal((mount / "color").read_text(), "blue", "the file after the outage")
        wait_for(lambda: b"color" not in cluster.ctl("lock", "list").stdout, 10, "the release of the closed file's lock")


@limit(60)
def test_a_reader_saves_the_whole_directory(env):
    with env.cluster(1, start=False) as cluster:
        cluster.certify()
        cluster.start()
        _, cert, _, key = cluster.certificate("reader", "web")
        a = cluster.mount("a")
        for name in ("kept/old", "moved/deep/file", "removed/file", "replaced", "changed"):
            cluster.ctl("set", name, name)
        mount = cluster.mount("b", f"{IMPATIENT},allow_other,saved={env.dir}/saved,cert={cert},key={key}")
        wait_saved(cluster, mount)
        mount.stop()
        (a / "kept/old").write_text("changed while the mount did not run")
        mount.start()
        wait_saved(cluster, mount)

        (a / "large").write_bytes(os.urandom(2_500_000))
        (a / "large").rename(a / "replaced")
        (a / "moved/deep").rename(a / "deep")
        cluster.ctl("delete", "--recursive", "removed")
        (a / "link").symlink_to("kept/old")
        os.link(a / "changed", a / "moved/second name")
        for i in range(150):
            (a / f"deep/{i:0200}").touch()
        wait_saved(cluster, mount)
        (a / "deep/file").write_text("new")
        os.setxattr(a / "changed", "user.note", b"a note")
        a.path.chmod(0o751)
        wanted = describe(a.path)
        wait_saved(cluster, mount)

        cluster.kill(1)
        mount.proc.kill()
        mount.start()
        equal(describe(mount.path), wanted, "the saved copy")
        check(is_stale(mount / "changed"), "a saved file is not marked as stale")
        equal(errno_of(os.stat, mount / "removed"), "ENOENT", "a removed directory")
        equal(stat.S_IMODE((env.dir / "saved").stat().st_mode), 0o700, "mode of the saved copy's directory")


def test_a_file_that_does_not_fit_into_the_saved_copy_is_an_error(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a")
        mount = cluster.mount("b", f"{IMPATIENT},saved={env.dir}/saved,saved_max=1")
        for name, size in (("first", 500_000), ("second", 500_000), ("huge", 1_000_000)):
            (a / name).write_bytes(b"x" * size)
            wait_saved(cluster, mount)
        check(status(mount)["saved_lacks"].startswith("2 "), "the status does not count the lacking files")
        (a / "first").unlink()
        wait_for(lambda: status(mount)["saved_lacks"].startswith("1 "), 10, "the second file to use the free room")
        equal(mount.proc.said().count("does not fit"), 1, "lines in the log")
        cluster.kill(1)
        equal(sorted(os.listdir(mount.path)), ["huge", "second"], "the listing")
        equal((mount / "second").read_bytes(), b"x" * 500_000, "the file that fits")
        equal(errno_of((mount / "huge").read_bytes), "ETIMEDOUT", "the file that does not fit")


def test_a_locked_file_is_not_read_from_an_older_copy(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "counter", "1")
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")
        writer = cluster.mount("writer")
        wait_saved(cluster, mount)
        with open(mount / "counter", "rb", buffering=0) as f:
            (writer / "counter").write_text("2")
            fcntl.flock(f, fcntl.LOCK_EX)
            cluster.kill(1) # nearly always before the copy has the write
            if errno_of(os.pread, f.fileno(), 1, 0) != "ETIMEDOUT":
                equal(os.pread(f.fileno(), 1, 0), b"2", "the locked file")
            mount.stop()
            errno_of(f.close)


def test_a_host_that_the_nodes_refuse_does_not_read_its_saved_copy(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "color", "blue")
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")
        wait_saved(cluster, mount)
        cluster.kill(1)
        cluster.toml.write_text(cluster_toml("other", cluster.ports, data="./data-other"))
        cluster.start(1)
        wait_for(lambda: errno_of((mount / "color").read_text) == "EACCES", 10, "reads to fail")


def test_the_saved_copy_is_read_while_a_node_answers_at_the_address_of_another(env):
    with env.cluster(3) as cluster:
        cluster.ctl("set", "color", "blue")
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved")
        wait_saved(cluster, mount)
        cluster.kill(*cluster.ids)
        first, second = (f"port = {cluster.ports[id]}\n" for id in (1, 2))
        swapped = {first: second, second: first}
        cluster.toml.write_text("".join(swapped.get(line, line) for line in cluster.toml.read_text().splitlines(True)))
        cluster.start(2)
        wait_for(lambda: "this is node 2, not node 1" in mount.proc.said(), 10, "the mount to reach the wrong node")
        equal((mount / "color").read_text(), "blue", "a read without a quorum")


def test_a_subdir_is_mounted_before_its_node_starts(env):
    with env.cluster() as cluster:
        cluster.ctl("set", "app/color", "blue")
        wait_remembered(cluster)
        cluster.kill(*cluster.ids)
        mount = cluster.mount("a", IMPATIENT + ",subdir=app,allow_other")
        cluster.start(1)
        equal(os.listdir(mount.path), ["color"], "a listing that waits for the node")
        check(is_stale(mount / "color"), "the file is not marked as stale")


def test_a_saved_subdir_reports_what_changed_while_it_was_stale(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/color", "blue")
        cluster.ctl("set", "outside", "a secret")
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved,subdir=app,notify")
        wait_saved(cluster, mount)
        mount.stop()
        check(b"a secret" not in (env.dir / "saved/copy").read_bytes(), "a file outside of subdir= was saved")
        cluster.ctl("set", "app/color", "green")
        cluster.pause(1)
        mount.start()
        with Watch(mount.path) as watch:
            equal((mount / "color").read_text(), "blue", "the saved file")
            cluster.resume(1)
            wait_for(lambda: ("CLOSE_WRITE", "color") in watch.read(), 10, "the notification")
            equal((mount / "color").read_text(), "green", "the file after the notification")


def test_a_subdir_is_still_saved_after_handovers_with_and_without_a_quorum(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app/color", "blue")
        mount = cluster.mount("a", f"{IMPATIENT},saved={env.dir}/saved,subdir=app")
        hand_over(mount)
        cluster.ctl("set", "app/color", "green")
        wait_saved(cluster, mount)
        mount.stop()
        cluster.stop()
        mount.start()
        hand_over(mount)
        equal((mount / "color").read_text(), "green", "the saved file")
        cluster.start()
        cluster.ctl("set", "app/color", "red")
        wait_saved(cluster, mount)
        cluster.stop()
        wait_stale(mount)
        equal((mount / "color").read_text(), "red", "the file that was saved after the outage")


def test_a_mount_without_any_data_shows_no_empty_directory(env):
    with env.cluster() as cluster:
        cluster.ctl("set", "color", "blue")
        cluster.kill(*cluster.ids)
        shutil.rmtree(cluster.data(1))
        cluster.start(1)
        for name, options in (("copy", f"saved={env.dir}/saved"), ("node", "timeout=0.3")):
            mount = cluster.mount(name, f"{AVAILABLE},patience=0.1,{options}")
            equal(errno_of(os.listdir, mount.path), "ETIMEDOUT", f"a listing from the empty {name}")
            equal(errno_of(os.stat, mount / "color"), "ETIMEDOUT", f"a lookup in the empty {name}")


def test_an_election_that_outlasts_the_patience_makes_no_read_stale(env):
    with env.cluster(start=False) as cluster:
        timing = ["election_timeout_ms = { min = 1000, max = 1500 }"]
        cluster.toml.write_text(cluster_toml(cluster.name, cluster.ports, raft=timing))
        cluster.start()
        cluster.wait_ready()
        mount = cluster.mount("a", AVAILABLE + ",patience=0.6")
        cluster.kill(cluster.wait_leader())
        cluster.ctl("set", "color", "blue")
        equal((mount / "color").read_text(), "blue", "a read after the election")
        check("reads are stale" not in mount.proc.said(), "the election made the mount stale")


def test_a_wrong_subdir_or_cluster_is_still_an_error(env):
    with env.cluster(1) as cluster:
        other, path = cluster.directory / "other.toml", env.dir / "mnt"
        other.write_text(cluster_toml("other", cluster.ports))
        path.mkdir()
        for toml, options, code in ((cluster.toml, AVAILABLE + ",subdir=missing", 32), (other, IMPATIENT, 4)):
            done = run([program("raftfs"), path, "--cluster", toml, "-o", options], env.dir)
            equal(done.returncode, code, f"exit code of raftfs: {text_of(done)}")
            check(not is_mounted(path), "the mount is still there")


def test_systemd_is_notified_when_a_killed_mount_is_replaced(env):
    with env.cluster(1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        cluster.ctl("set", "color", "blue")
        manager.bind(str(env.dir / "notify"))
        manager.settimeout(slow(10))
        mount = cluster.mount("a", AVAILABLE)
        mount.proc.kill()
        mount.env = {"NOTIFY_SOCKET": str(env.dir / "notify")}
        mount.start(wait=False)
        equal(manager.recv(100), b"READY=1", "the first message")
        equal((mount / "color").read_text(), "blue", "a read right after READY=1")
