"""A lost mount and waiting programs have metrics, and a mount with set-user-ID files or devices gets a warning."""

import os
import re
import shutil

from doctor import Doctor
from harness import Proc, Skipped, check, equal, free_ports, limit, run, wait_for
from managed import ManagedCluster
from metrics import get, observed_cluster, samples


def mounts(port):
    return {state: int(n) for state, n in re.findall(r'(?m)^raftfs_mounts\{state="(\w+)"\} ([1-9]\d*)$', get(port, "/metrics")[2])}


@limit(60)
def test_a_killed_mount_counts_as_lost_until_it_is_back(env):
    (port,) = free_ports(1)
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--metrics", port)
        web = cluster.host("web").join(a.invite(), "--mount-only")
        wait_for(lambda: mounts(port) == {"ok": 2}, 20, "two good mounts")
        web.kill()
        wait_for(lambda: mounts(port) == {"ok": 1, "lost": 1}, 20, "a lost mount")
        web.start()
        wait_for(lambda: mounts(port) == {"ok": 2}, 20, "the mount to be back")


def waiting_calls(port):
    """{labels: number of calls} for each mount that the metric names."""
    found = samples(get(port, "/metrics")[2])
    return {name.removeprefix("raftfs_waiting_calls"): n for name, n in found.items() if name.startswith("raftfs_waiting_calls{")}


@limit(90)
def test_a_node_without_a_majority_names_the_waiting_programs(env):
    cluster, ports = observed_cluster(env)
    with cluster:
        mount = cluster.mount()
        (mount / "color").write_text("blue")
        readers = []

        def start_reader(name):
            (env.dir / name).unlink(missing_ok=True)
            (env.dir / name).symlink_to(shutil.which("cat"))
            readers.append(Proc(name, [env.dir / name, mount / "color"], env.dir / f"reader-{len(readers)}.log"))

        def wait_reported(n):
            wait_for(lambda: list(waiting_calls(ports[3]).values()) == [n], 20, f"{n} waiting calls")
            (labels,) = waiting_calls(ports[3])
            return labels

        equal(waiting_calls(ports[3]), {}, "waiting calls in a healthy cluster")
        cluster.kill(1, 2)
        wait_for(lambda: "lease: none" in (mount / ".raft/status").read_text(), 10, "the cache lease to end")
        try:
            start_reader('a"b\n')
            start_reader('a"b\n')
            labels = wait_reported(2)
            wanted = f',mount_point="{mount.path}",' + r'programs="a\"b\\n"}'
            check(re.fullmatch(r'\{mount_host="[^"]+"' + re.escape(wanted), labels), f"the labels are {labels}")

            for i in range(5):
                start_reader(str(i) + "\x01" * 14)  # 57 characters when escaped
            programs = wait_reported(7).split("programs=")[1]
            check(", " in programs and programs.endswith('..."}'), f"too long a list is not cut: {programs}")

            cluster.start()
            equal({(reader.wait(30), reader.said()) for reader in readers}, {(0, "blue")}, "the results after the outage")
            wait_for(lambda: waiting_calls(ports[3]) == {}, 20, "the metric to name no mount")
        finally:
            for reader in readers:
                reader.kill()


@limit(60)
def test_doctor_warns_of_set_user_id_files_and_devices(env):
    if os.geteuid() != 0:
        raise Skipped("only root can mount with suid")
    with env.cluster(1, name=f"doctor{os.getpid()}") as cluster:  # doctor checks all mounts of a cluster with this name
        doctor = Doctor(env, cluster.toml)
        mount = cluster.mount("unsafe", "suid,dev")
        command = doctor.finds(f"warning .*{mount.path} allows set-user-ID files and devices")
        equal(run(["sh", "-c", command], env.dir).returncode, 0, f"exit code of {command}")
        check("allows" not in doctor.healthy(), "the warning has stayed")
