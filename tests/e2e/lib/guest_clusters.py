"""A cluster of three hosts, of which one is a guest (guests.py), and writers that record what the cluster has acknowledged."""

import json
import os
import shlex
import socket
import threading
from contextlib import contextmanager

from guests import TEST_IP
from harness import Proc, equal, wait_for
from managed import ManagedCluster

# The names are random, so that a restored guest cannot hide a lost file by writing it again.
# The loop reports over UDP, because no connection would survive a restore.
WRITE_LOOP = """while sleep 0.4; do
    name=$SRANDOM-$SRANDOM
    echo $name | dd of="$1/$name" conv=fsync status=none && echo $name >/dev/udp/$2
done"""


class Writer:
    """Collects the names of the files that a WRITE_LOOP has written. Each file contains its name."""

    def __init__(self, folder):
        self.folder, self.names = folder, []
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((TEST_IP, 0))
        self.argv = ["bash", "-c", WRITE_LOOP, "writer", str(folder), f"{TEST_IP}/{self.socket.getsockname()[1]}"]
        threading.Thread(target=self._collect, daemon=True).start()

    def _collect(self):
        while True:
            self.names.append(self.socket.recv(100).decode().strip())

    def wait_writes(self, count=8):
        goal = len(self.names) + count
        wait_for(lambda: len(self.names) >= goal, 120, f"{count} more writes to {self.folder}")


class GuestCluster:
    """The hosts a and b are processes of the test. The guest runs its node and its mount under systemd."""

    GUEST_ID = 3

    def __init__(self, hosts, guest):
        self.guest, self.directory = guest, hosts.directory
        self.a = hosts.host("a").init("--listen", f"{TEST_IP}:7011")
        self.b = hosts.host("b").join(self.a.invitation, "--listen", f"{TEST_IP}:7012")
        guest.install_raftfs()
        guest.must(f"raftctl join --timeout 60 {shlex.join(self.b.invitation)}", 240)
        equal(self.a.members(), {1: "voter", 2: "voter", self.GUEST_ID: "voter"}, "the members")
        os.mkdir(self.a / "files")
        self.host_writer, self.guest_writer = Writer(self.a / "files"), Writer("/mnt/raft/files")

    def start_writers(self):
        self.writing = Proc("writer", self.host_writer.argv, self.directory / "writer.log")
        self.guest.must(f"{shlex.join(self.guest_writer.argv)} &>/run/writer.log & echo $! >/run/writer.pid")
        self.wait_writes()

    def wait_writes(self):
        self.guest_writer.wait_writes()
        self.host_writer.wait_writes()

    def stop_writers(self):
        self.writing.kill()
        self.guest.must("[ ! -e /run/writer.pid ] || { kill $(</run/writer.pid); rm /run/writer.pid; }")

    def status(self):
        return json.JSONDecoder().raw_decode(self.a.ctl("status", "--json", code=None))[0]

    def let_lead(self, id):
        def leads():
            self.a.ctl("transfer", str(id), code=None)
            return any(node["id"] == id and node.get("role") == "leader" for node in self.status()["nodes"])
        wait_for(leads, 120, f"node {id} to lead", every=0.5)

    def check_files(self):
        """Check that the guest's mount has each acknowledged file."""
        wanted = {f"{name}:{name}" for name in self.host_writer.names + self.guest_writer.names}
        self.guest.eventually("touch /mnt/raft/files")
        equal(wanted - set(self.guest.must("cd /mnt/raft/files; grep -r .").split()), set(), "acknowledged files that are lost or wrong")

    def check_health(self):
        """Check that all nodes have the same data, and that the guest's doctor prints what docs/guide/hosts.md shows."""
        def nodes_at_same_entry():
            nodes = self.status()["nodes"]
            return all(node["reachable"] for node in nodes) and len({node["applied"] for node in nodes}) == 1 and nodes
        nodes = wait_for(nodes_at_same_entry, 120, "all nodes to apply the same entries", every=0.3)
        equal(len({node["digest"] for node in nodes}), 1, "the number of different digests")
        self.guest.eventually("set -o pipefail; raftctl doctor | tee /run/doctor; grep -q '^ok *membership' /run/doctor; "
                              "grep -q '^ok *agreement' /run/doctor")

    def survive_power_failure(self):
        """Cut the guest's power during writes. Then continue with a majority in which only the guest's disk has these writes."""
        self.b.stop()
        self.start_writers()
        self.guest.power_off()
        self.writing.kill()
        self.a.kill()
        self.guest.boot()
        self.b.start()
        self.check_files()
        self.a.start()
        self.check_health()


@contextmanager
def cluster_with(guest):
    with ManagedCluster(guest.directory, quick_end=True) as hosts:
        yield GuestCluster(hosts, guest)
