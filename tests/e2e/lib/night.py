"""Runs rows of the table in docs/reference/alerts.md on a cluster. A function with @emergency causes one row, and follows the advice.

These functions are in test_emergencies.py and in the files emergencies_*.py.
"""

from harness import FULL, equal, errno_of, wait_for
from on_call import OnCall, read_table

EMERGENCIES = {}


def emergency(cause):
    return lambda function: EMERGENCIES.setdefault(cause, function)


class Night(OnCall):
    """A cluster with files. `places` must be healthy after each emergency; `mounts` must then have the files."""

    def __init__(self, env, cluster, places):
        super().__init__(env.dir)
        self.cluster, self.places, self.files, self.warnings = cluster, places, {}, "$^"

    def mounts(self):
        return [host.mount for host in self.places]

    def add_file(self):
        name = f"file{len(self.files)}"
        wait_for(lambda: errno_of((self.mounts()[0] / name).write_text, name * 100) == "ok", 20, "a write to succeed")
        self.files[name] = name * 100

    def go_through(self, causes):
        table = read_table()
        self.add_file()
        for cause in causes:
            print(f"emergency: {cause}", flush=True)
            self.begin(table[cause])
            EMERGENCIES[cause](self)
            self.check_typed()
            for place in self.places:
                self.wait_healthy(place, self.warnings)
            self.add_file()
            for mount in self.mounts():
                equal({name: (mount / name).read_text() for name in self.files}, self.files, f"the files in {mount} after: {cause}")

    def solve(self, place, **how):
        self.follow(place, self.find(place, true=how.get("true")), **how)


def ip_of(host):
    return host.address.split(":")[0]


def node_dir(host):
    return host.data / "nodes" / str(host.id)


def restart(host):
    """Start the host with the command that has set it up, and do not wait."""
    host.launch().wait_said("already belongs")


def nothing(_):
    pass


def change_routes_to(night, host, verb):
    """Commands wait for a silent host. Without E2E_FULL, they get an error at once instead."""
    for name in night.cluster.network.names:
        if name != host.name and not FULL:
            night.cluster.network.ip(name, f"route {verb} unreachable {ip_of(host)}")


def switch_off(night, host):
    night.cluster.network.isolate(host.name)
    change_routes_to(night, host, "add")
    host.kill()
    night.places.remove(host)
