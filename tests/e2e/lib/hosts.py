"""Clusters in which each node and each client has its own host: a network namespace, connected to the others by a bridge.

Tests can drop packets between hosts without any error, as when a host loses power or a cable is pulled. Killing a process is
different: the kernel then refuses connections, so the other side notices at once.

    with HostCluster(env.dir / "cluster") as cluster:
        mount = cluster.mount()         # raftfs runs on the host "client"
        cluster.hosts.cut("client", 1)  # neither receives anything from the other; nobody gets an error
        cluster.hosts.heal()

raftctl runs on a separate host, "control", so it reaches every node even if the mounts do not. A `sleep` process keeps each
namespace alive; the namespace disappears when that process ends. Only the network is separate, not the file system: the test
itself can use the mounts of all hosts.
"""

import subprocess

from harness import Cluster, Proc, check, program, slow, wait_for

CLIENTS = ("client", "control")
OPEN_TOML = '\n[tls]\nmode = "off"\n'


def command(argv, text):
    """Run a program with `text` as its input; it must succeed."""
    done = subprocess.run([str(a) for a in argv], input=text, text=True, capture_output=True, timeout=slow(20))
    check(done.returncode == 0, f"{' '.join(map(str, argv))}: {done.stdout}{done.stderr}with this input:\n{text}")


def bootstrap(toml, id):
    command([program("raftd"), "--cluster", toml, "--id", id, "--bootstrap"], "")


class Hosts:
    """Network namespaces with one address each. The bridge between them has its own namespace. Names are strings or numbers."""

    def __init__(self, directory, names):
        self.names = list(names)
        self.moved = {}
        self.holders = {name: Proc(f"host {name}", ["unshare", "--net", "sh", "-c", "echo ready; exec sleep infinity"],
                                   directory / f"host-{name}.log") for name in ["bridge", *self.names]}
        wait_for(lambda: all(p.said() == "ready\n" for p in self.holders.values()), 5, "the network namespaces")
        self.ip("bridge", "link add br0 type bridge", "link set br0 up")
        for number, name in enumerate(self.names):
            self.ip(name, "link set lo up", f"link add eth0 type veth peer name port{number} netns {self.holders['bridge'].pid}",
                    f"addr add {self.address(name)}/24 dev eth0", "link set eth0 up")
            self.ip("bridge", f"link set port{number} master br0 up")
            self.nft(name, "add table ip e2e", "add set ip e2e silent { type ipv4_addr; }",
                     "add chain ip e2e input { type filter hook input priority 0; }", "add rule ip e2e input ip saddr @silent drop")

    def address(self, name):
        return self.moved.get(name, f"10.77.0.{self.names.index(name) + 1}")

    def renumber(self, name, address):
        """Replace the address of a host. Programs on it keep running."""
        self.ip(name, "addr flush dev eth0", f"addr add {address}/24 dev eth0", "neigh flush all")
        self.moved[name] = address

    def inside(self, name):
        """The command prefix that runs a program on that host."""
        return ["nsenter", f"--net=/proc/{self.holders[name].pid}/ns/net"]

    def ip(self, name, *lines):
        command([*self.inside(name), "ip", "-batch", "-"], "\n".join(lines) + "\n")

    def nft(self, name, *lines):
        command([*self.inside(name), "nft", "-f", "-"], "\n".join(lines) + "\n")

    def deafen(self, name, *others):
        """Drop all packets from `others` to `name`. Packets from `name` still reach them."""
        if others:
            self.nft(name, f"add element ip e2e silent {{ {', '.join(map(self.address, others))} }}")

    def cut(self, name, *others):
        """Drop all packets between `name` and each of `others`, in both directions."""
        self.deafen(name, *others)
        for other in others:
            self.deafen(other, name)

    def isolate(self, name):
        """Drop all packets between `name` and all other hosts, as if it had lost power."""
        self.cut(name, *(other for other in self.names if other != name))

    def heal(self):
        for name in self.names:
            self.nft(name, "flush set ip e2e silent")

    def close(self):
        for holder in self.holders.values():
            holder.kill()


class HostCluster(Cluster):
    """A Cluster in which each node runs on its own host. The host's name is the node's id."""

    def __init__(self, directory, n=3, clients=CLIENTS, **more):
        directory.mkdir(parents=True, exist_ok=True)
        self.hosts = Hosts(directory, [*range(1, n + 1), *clients])
        super().__init__(directory, n, **more)

    def host(self, id):
        return self.hosts.address(id)

    def inside(self, name):
        return self.hosts.inside(name)

    def start(self, *ids):
        """Without certificates, the cluster is open. The first start of a node prepares its directory."""
        if "\n[tls]\n" not in self.toml.read_text() and not (self.directory / "tls").exists():
            self.toml.write_text(self.toml.read_text() + OPEN_TOML)
        for id in ids or self.ids:
            if id not in self.nodes and not self.data(id).exists():
                bootstrap(self.toml, id)
        super().start(*ids)

    def close(self):
        super().close()
        self.hosts.close()
