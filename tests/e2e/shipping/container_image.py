"""The container image, and the examples of docs/guide/containers.md, with Podman. Not part of `make test`:

    make test-containers

RAFTFS_IMAGE names the OCI archive. Each test has its own network, mounts and container storage, which needs root.
"""

import json
import os
import re
from contextlib import contextmanager
from pathlib import Path

import yaml

import harness
from harness import Proc, check, equal, limit, text_of, wait_for

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
IMAGE = "localhost/raftfs"
ADDRESS = "10.0.0.1"
FUSE = "--network host --device /dev/fuse --cap-add SYS_ADMIN --security-opt apparmor=unconfined"
MOUNT = Path("/srv/shared/raft")
TOKEN = re.compile(r"raftfs1-\S+")
COMPOSE = "docker-compose -f examples/containers/compose.yaml"

# Podman's default limits may be higher than those that this process can grant. Podman 4.3 may swap soft and hard limits.
SETTINGS = """
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
pull_policy = "never"
"""


class Host:
    def __init__(self, directory):
        self.dir = directory

    def attempt(self, script):
        return harness.run(["sh", "-ec", script], self.dir, 120, cwd=harness.TREE)

    def type(self, script, status=0):
        done = self.attempt(script)
        equal(done.returncode, status, f"the exit code of '{script}', which printed {text_of(done)!r}")
        return (text_of(done) if status else done.stdout.decode()).strip()

    def type_example(self, heading):
        page = (harness.TREE / "docs/guide/containers.md").read_text()
        return self.type(page.split(f"## {heading}\n\n")[1].split("\n\n")[0])

    def wait_for_output(self, script, text):
        wait_for(lambda: text in self.attempt(script).stdout.decode(), 60, f"{text!r} from '{script}'", every=0.3)

    def start_first_node(self):
        self.type_example("A node in a container")
        self.wait_for_output("podman logs raftfs", "to add another host")

    def create_token(self, role):
        return TOKEN.search(self.type(f"podman exec raftfs raftctl token create --role {role}"))[0]

    def stop_and_remove(self, name):
        self.type(f"podman stop {name}")
        equal(json.loads(self.type(f"podman container inspect {name}"))[0]["State"]["ExitCode"], 0, f"the exit code of {name}")
        log = self.type(f"podman logs {name} 2>&1; podman rm {name}")
        check("stopped; the data stays" in log, f"{name} did not stop cleanly: {log}")
        equal(TOKEN.findall(log), [], f"the tokens in the log of {name}")


@contextmanager
def podman_host(env):
    check(harness.LIBC.unshare(CLONE_NEWNS | CLONE_NEWNET) == 0, "cannot create namespaces: the test needs root")
    host = Host(env.dir)
    (env.dir / "containers.conf").write_text(SETTINGS)
    (env.dir / "storage.conf").write_text('[storage]\ndriver = "vfs"\ngraphroot = "/run/storage"\nrunroot = "/run/state"\n')
    os.environ.update(CONTAINERS_CONF=f"{env.dir}/containers.conf", CONTAINERS_STORAGE_CONF=f"{env.dir}/storage.conf",
                      DOCKER_HOST="unix:///run/podman.sock")
    host.type(f"""mount --make-rprivate /; mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /srv; mount --make-shared /srv
        ip link set lo up; ip link add eth0 up type veth peer eth1; ip link set eth1 up; ip address add {ADDRESS}/24 dev eth0""")
    loaded = host.type('podman load -qi "$RAFTFS_IMAGE"').split()[-1]
    host.type(f"podman tag {loaded} {IMAGE}")
    try:
        yield host
    finally:
        (env.dir / "containers.log").write_text(text_of(host.attempt("podman ps -aq | xargs -rn1 podman logs --names")))
        host.type("podman pod rm -aft0; podman rm -aft0")


@limit(240)
def test_a_node_keeps_its_data_after_a_stop_and_after_a_kill(env):
    with podman_host(env) as host:
        host.start_first_node()
        (MOUNT / "color").write_text("blue")
        host.stop_and_remove("raftfs")
        equal(os.listdir(MOUNT), [], "the mount point after the stop")
        host.type_example("A node in a container")
        host.wait_for_output(f"echo green >{MOUNT}/.raft/../next; cat {MOUNT}/color", "blue")  # .raft exists only in the mount
        host.type("podman kill raftfs; podman wait raftfs; podman start raftfs")
        host.wait_for_output(f"cat {MOUNT}/next", "green")


@limit(240)
def test_a_mount_takes_its_token_from_any_source_and_restarts_without_it(env):
    with podman_host(env) as host:
        host.start_first_node()
        (MOUNT / "color").write_text("blue")
        Path("/run/token").write_text(host.create_token("reader"))
        from_file = f"-e RAFTFS_COMMAND=mount -e RAFTFS_ADDRESS={ADDRESS} -e RAFTFS_TOKEN_FILE=/token -e RAFTFS_OPTIONS='--name a' {IMAGE}"
        for name, words in (("a", f"-v /run/token:/token:ro {from_file}"), ("a", from_file),
                            ("b", f"--read-only -e RAFTFS_TOKEN={host.create_token('client')} {IMAGE} mount {ADDRESS} --name b"),
                            ("c", f"{IMAGE} mount {ADDRESS} {host.create_token('client')} --name c")):
            host.type(f"podman run -d --name web {FUSE} -v data-{name}:/var/lib/raftfs --tmpfs /mnt {words}")
            host.wait_for_output("podman logs web | grep -E '^ready|already belongs'", "cluster")
            host.wait_for_output("podman exec web cat /mnt/raft/color", "blue")
            process = host.type("podman exec web cat /proc/1/cmdline /proc/1/environ")
            check(f"--name\0{name}\0" in process and not TOKEN.search(process), f"wrong arguments or environment: {process!r}")
            host.stop_and_remove("web")


@limit(240)
def test_the_log_has_a_token_on_request_and_the_tools_work(env):
    with podman_host(env) as host:
        host.type(f"podman run -d --name raftfs {FUSE} -e RAFTFS_PRINT_TOKEN=1 {IMAGE} init")
        host.wait_for_output("podman logs raftfs", "raftfs1-")
        recipient = host.type("age-keygen | age-keygen -y")
        host.type(f"podman exec raftfs raftctl backup /tmp/backup --encrypt-to {recipient}")
        equal(host.type("podman exec raftfs head -n1 /tmp/backup"), "age-encryption.org/v1", "the start of the backup")


@limit(240)
def test_wrong_usage_names_the_cause(env):
    with podman_host(env) as host:
        for words, cause in ((IMAGE, "usage:"), (f"{IMAGE} join", "RAFTFS_ADDRESS"), (f"{IMAGE} mount {ADDRESS}", "needs a token"),
                             (f"-e RAFTFS_TOKEN_FILE=/absent {IMAGE} join {ADDRESS}", "missing in the container")):
            said = host.type(f"podman run --rm --network host {words}", status=2)
            check(cause in said, f"'{words}' printed {said!r}")


@limit(400)
def test_compose_starts_three_nodes_and_two_of_them_restart_with_the_data(env):
    with podman_host(env) as host:
        service = Proc("podman", ["podman", "system", "service", "-t0", os.environ["DOCKER_HOST"]], env.dir / "service.log")
        wait_for(Path("/run/podman.sock").exists, 30, "Podman's socket")
        host.type_example("Three nodes with Compose")
        for node in ("node2", "node3"):
            host.wait_for_output(f"{COMPOSE} logs {node}", "to add another host")
        equal(TOKEN.findall(host.type(f"{COMPOSE} logs")), [], "the tokens in the logs")
        host.type(f"{COMPOSE} down; {COMPOSE} up -d; {COMPOSE} stop node1")
        host.wait_for_output(f"{COMPOSE} exec -T node2 cp /mnt/raft/color /mnt/raft/copy; echo copied", "copied")
        host.wait_for_output(f"{COMPOSE} exec -T node3 cat /mnt/raft/copy", "blue")
        service.kill()


@limit(240)
def test_a_named_volume_shows_one_directory(env):
    with podman_host(env) as host:
        host.start_first_node()
        host.type_example("A named volume for one directory")
        equal(host.type_example("A container that uses the directory of its host"), "app", "the top directory")
        host.type("podman stop raftfs")
        check(host.attempt(f"podman run --rm -v app:/config:nocopy {IMAGE} ls").returncode != 0, "a container started without the mount")
        host.type("podman start raftfs")
        host.wait_for_output(f"podman run --rm -v app:/config:nocopy {IMAGE} cat /config/color", "blue")
        equal(host.type("podman volume rm app >&2; podman exec raftfs raftctl get app/color"), "blue", "the file without the volume")


@limit(240)
def test_a_pod_keeps_its_directory_through_a_crash_of_the_mount(env):
    volume, claim, _ = yaml.safe_load_all((harness.TREE / "examples/containers/pod.yaml").read_text())
    equal((volume["metadata"]["name"], volume["spec"]["hostPath"]["path"]),
          (claim["spec"]["volumeName"], claim["metadata"]["annotations"]["volume.podman.io/device"]), "the volume's name and path")
    with podman_host(env) as host:
        host.start_first_node()
        host.type_example("A pod with a PersistentVolume")
        (MOUNT / "app/color").write_text("blue\n")
        host.wait_for_output("podman logs app-main", "blue")
        host.type("podman exec raftfs sh -ec 'kill -9 $(busybox pidof raftfs); raftctl set app/color green'")
        host.wait_for_output("podman exec app-main cat /config/color", "green")
