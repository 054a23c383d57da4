"""What the resolver, libmicrohttpd, systemd, mount(8) and the kernel really do."""

import os
import re
import shutil
import socket
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import TREE, Proc, check, equal, errno_of, free_ports, is_mounted, program, run, slow, text_of, wait_for

HTTP_CONNECTIONS = 32
HTTP_IDLE_S = 5


def command(env, *argv, variables=None):
    done = run(argv, env.dir, env=variables)
    equal(done.returncode, 0, f"exit code of {argv}, which printed {text_of(done)}")
    return done.stdout.decode()


def test_commands_reach_a_node_whose_name_is_slow_to_look_up(env, shared):
    library = env.dir / "slow_resolver.so"
    command(env, "cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("slow_resolver.c"))
    os.environ["ASAN_OPTIONS"] = "verify_asan_link_order=0"
    toml = env.dir / "cluster.toml"
    toml.write_text(shared.cluster.toml.read_text().replace("127.0.0.1", "slow.invalid"))

    def ctl(name):
        return command(env, program("raftctl"), "--cluster", toml, name, variables={"LD_PRELOAD": str(library)})
    with ThreadPoolExecutor() as pool:
        status, _, _ = pool.map(ctl, ["status", "leader", "ls"])
    check("leader" in status, f"raftctl status shows no leader: {status}")


def test_the_metrics_port_answers_after_all_its_connections_have_timed_out_together(env):
    port, = free_ports(1)
    with env.cluster(1, more=f"metrics_port = {port}\n") as cluster:
        def count_sockets():
            return len(list(Path(f"/proc/{cluster.nodes[1].pid}/fd").iterdir()))
        before = count_sockets()
        idle = [socket.create_connection(("127.0.0.1", port)) for _ in range(HTTP_CONNECTIONS)]
        wait_for(lambda: count_sockets() >= before + HTTP_CONNECTIONS - 2, 5, "the node to accept the connections")
        cluster.pause(1)
        time.sleep(HTTP_IDLE_S + 0.2)
        cluster.resume(1)
        for connection in idle:
            connection.settimeout(slow(10))
            equal(connection.recv(1), b"", "what an idle connection receives")
            connection.close()
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/metrics", timeout=slow(5)) as answer:
            equal(answer.status, 200, "the status of /metrics")


def test_the_boot_does_not_wait_for_the_mount_unit(env):
    unit = env.dir / "mnt-raft.mount"
    shutil.copy(TREE / "contrib/systemd/mnt-raft.mount", unit)
    text = unit.read_text()
    check("nofail" in re.search(r"^Options=(.*)", text, re.M).group(1).split(","), "remote-fs.target and logins wait for the mount")
    equal(re.findall(r"^(?:Wanted|Required)By=.*", text, re.M), ["WantedBy=remote-fs.target"], "the target, which must not wait for its units")


def test_nosymfollow_holds_and_labels_are_accepted(env, shared):
    there, _ = shared.fresh()
    (there / "file").write_text("content")
    (there / "link").symlink_to("file")
    labels = "" if os.path.exists("/sys/fs/selinux/enforce") else ',context="system_u:object_r:tmp_t:s0:c1,c2"'
    mount = shared.cluster.mount("nosymfollow", f"ro,nosymfollow,subdir={there.name}{labels}")
    try:
        equal((mount / "file").read_text(), "content", "the file")
        equal(os.readlink(mount / "link"), "file", "the link")
        equal(errno_of((mount / "link").read_text), "ELOOP", "reading through the link")
        equal(errno_of((mount / "file").write_text, "x"), "EROFS", "writing")
        equal(command(env, "findmnt", "-no", "FSTYPE,VFS-OPTIONS", mount.path).split(), ["fuse.raftfs", "ro,nosuid,nodev,relatime,nosymfollow"],
              "type and options")
    finally:
        mount.stop()


def test_the_helper_mounts_in_another_namespace(env, shared):
    there, _ = shared.fresh()
    (there / "file").write_text("content")
    path = env.dir / "mnt-other"
    path.mkdir()
    equal(run([program("mount.raftfs"), shared.cluster.toml, path, "-N", "/dev/null"], env.dir).returncode, 32, "exit code without a namespace")
    other = Proc("another namespace", ["unshare", "--mount", "sh", "-c", "echo ready; exec sleep 60"], env.dir / "other.log")
    wait_for(other.said, 5, "the namespace")
    namespace = f"/proc/{other.pid}/ns/mnt"
    command(env, program("mount.raftfs"), shared.cluster.toml, path, "-o", "rw", "-N", namespace)
    try:
        check(not is_mounted(path), "the mount is in the namespace of the caller")
        equal(Path(f"/proc/{other.pid}/root{path}/{there.name}/file").read_text(), "content", "the file in the other namespace")
    finally:
        command(env, "umount", "-N", namespace, path)
        other.kill()
