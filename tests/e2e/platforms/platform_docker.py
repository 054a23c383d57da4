"""The commands of docs/guide/containers.md with Docker and Podman, in a guest that reboots. Part of `make test-platforms`.

RAFTFS_IMAGE may name the image of a release. Otherwise the image gets the programs under test, which saves a static build.
"""

import os
import re
import shutil
import time
from contextlib import contextmanager
from pathlib import Path

from guests import Guest, output_of
from harness import TREE, check, equal, limit, program

MOUNT = "/srv/shared/raft"
STEP_SECONDS = 600  # in real time
DOCKER_DROP_IN = """[Unit]
Requires=containerd.service
After=containerd.service
[Service]
ExecStart=
ExecStart=/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock --iptables=false --bridge=none
"""


class CountingGuest(Guest):
    """A guest whose clock counts instructions. In real time, one emulated CPU is too slow for the TLS handshakes of four nodes."""

    def _qemu_options(self):
        return [*super()._qemu_options(), "-icount", "shift=0"]

    def run(self, script, seconds=0):
        print(time.strftime("%T"), script, flush=True)
        return super().run(script, max(seconds, STEP_SECONDS))


def make_image(directory):
    top = directory / "data-image/raftfs-0-linux-amd64"
    for folder in ("bin", "libraries"):
        (top / folder).mkdir(parents=True)
    for name in ("raftd", "raftfs", "raftctl"):
        output_of("strip", "-o", top / "bin" / name, program(name))
    for library in set(re.findall(r"=> (/\S+)", output_of("ldd", *(top / "bin").iterdir()))):
        shutil.copy(library, top / "libraries")
    output_of("tar", "-I", "gzip -1", "-cf", f"{top}.tar.gz", "-C", top.parent, top.name)
    return output_of(TREE / "scripts/dist-image.sh", f"{top}.tar.gz", top.parent)


def example(heading, engine):
    """The first commands below a heading of the manual."""
    section = (TREE / "docs/guide/containers.md").read_text().split(f"# {heading}\n")[1]
    return "cd /root\n" + re.search(r"(?m)(^    .*\n)+", section)[0].replace("podman ", f"{engine} ")


@contextmanager
def guest_with_node(env, engine):
    image = Path(os.environ.get("RAFTFS_IMAGE") or make_image(env.dir))
    with CountingGuest(env.dir) as guest:
        guest.copy_in(image, "/root")
        guest.copy_in(TREE / "examples", "/root")
        if engine == "docker":
            guest.write("/etc/systemd/system/docker.service.d/test.conf", DOCKER_DROP_IN)
            guest.must("systemctl enable --now docker.service")
        else:
            guest.must(example("After a reboot", engine))
        guest.must(example("Containers", engine).replace("VERSION", image.name.split("-")[1]).replace("ARCH", "amd64"))
        guest.must(example("A node in a container", engine))
        wait_for_log(guest, engine, "raftfs", "to add another host")
        guest.must(f"echo blue >{MOUNT}/color")
        yield guest


def wait_for_log(guest, engine, container, text):
    guest.eventually(f"log=$({engine} logs {container} 2>&1); echo \"$log\"; [[ $log = *'{text}'* ]] || ! sleep 3", STEP_SECONDS)


def check_node(guest):
    guest.eventually(f"grep -x blue {MOUNT}/color && date >{MOUNT}/date || ! sleep 2", STEP_SECONDS)


def start_compose(guest, engine):
    """Returns the containers of the three nodes."""
    guest.must(example("Three nodes with Compose", engine))
    nodes = guest.must(f"{engine} ps -q --filter name=node").split()
    equal(len(nodes), 3, "the number of Compose's nodes")
    for node in nodes:
        wait_for_log(guest, engine, node, "to add another host")
    return nodes


def check_compose(guest, engine, nodes):
    for node in nodes:
        guest.eventually(f"{engine} exec {node} sh -ec 'grep -x blue /mnt/raft/color; date >/mnt/raft/date' || ! sleep 3", STEP_SECONDS)


def check_no_local_file(guest):
    said = guest.run(f"echo local >{MOUNT}/file").stderr
    check("Operation not permitted" in said, f"a write while the container is down: {said!r}")


def check_leaving(guest, engine):
    guest.run(f"{engine} exec raftfs raftctl leave --force --yes")  # this command is killed when the container stops
    wait_for_log(guest, engine, "raftfs", "has left its cluster, so raftfs was not started")
    guest.must(f"{engine} rm -f raftfs; rmdir /srv/shared")


@limit(2400)
def test_the_containers_of_docker_return_after_a_restart_and_after_a_reboot(env):
    with guest_with_node(env, "docker") as guest:
        nodes = start_compose(guest, "docker")
        guest.must("systemctl stop docker.service")
        check_no_local_file(guest)
        guest.must(f"chattr -i {MOUNT}; echo local >{MOUNT}/forgotten; systemctl start docker.service")
        check_node(guest)
        check_compose(guest, "docker", nodes)
        for command in ("docker logs raftfs 2>&1", "docker exec raftfs raftctl doctor --timeout 30"):
            said = guest.run(command).stdout
            check("hides local files, which are not in the cluster: forgotten" in said, f"{command}: {said}")
        guest.must(f"docker stop raftfs; chattr -i {MOUNT}; mv {MOUNT}/forgotten /root; chattr +i {MOUNT}; docker start raftfs")
        check_node(guest)
        guest.reboot()
        check_node(guest)
        check_compose(guest, "docker", nodes)
        guest.must(f"docker rm -f {' '.join(nodes)}")
        check_leaving(guest, "docker")


@limit(2400)
def test_the_container_of_podman_returns_after_a_reboot(env):
    with guest_with_node(env, "podman") as guest:
        guest.reboot()
        check_node(guest)
        guest.must("podman stop raftfs")
        check_no_local_file(guest)
