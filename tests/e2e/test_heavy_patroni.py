"""Patroni runs three instances of PostgreSQL with raftfs as its only store. Runs with E2E_FULL=1 (`make heavy`)."""

import json
import os
import shutil
import signal
import time
from pathlib import Path

from etcd_api import api_cluster
from harness import FULL, Proc, check, equal, free_ports, limit, run, wait_for

TTL_S, LOOP_S = 20, 2


class Instance:
    """Patroni and its PostgreSQL, as the user postgres."""

    def __init__(self, env, name, hosts):
        self.env, self.home = env, env.dir / f"data-{name}"
        self.home.mkdir()
        shutil.chown(self.home, "postgres")
        self.port, rest_port = free_ports(2)
        self.config = self.home / "patroni.yml"
        self.config.write_text(json.dumps({
            "scope": "pg", "name": name, "etcd3": {"hosts": hosts}, "watchdog": {"mode": "off"},
            "restapi": dict.fromkeys(["listen", "connect_address"], f"127.0.0.1:{rest_port}"),
            "bootstrap": {"dcs": {"ttl": TTL_S, "loop_wait": LOOP_S, "retry_timeout": 8}, "initdb": ["no-sync", {"auth": "trust"}]},
            "postgresql": {**dict.fromkeys(["listen", "connect_address"], f"127.0.0.1:{self.port}"),
                           "data_dir": str(self.home / "pg"), "pgpass": str(self.home / "pgpass"),
                           "bin_dir": str(max(Path("/usr/lib/postgresql").iterdir()) / "bin"),
                           "parameters": {"unix_socket_directories": "."}, "basebackup": {"checkpoint": "fast"},
                           "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}}}}))
        self.proc = Proc(name, ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "patroni", self.config],
                         env.dir / f"{name}.log", {"HOME": str(self.home)}, self.home)

    def sql(self, command):
        return run(["psql", "-h", "127.0.0.1", "-p", self.port, "-U", "postgres", "-Atc", command], self.env.dir).stdout.decode().strip()

    def running(self, role):
        """The running members with this role, according to `patronictl list`."""
        done = run(["patronictl", "-c", self.config, "list", "-f", "json"], self.env.dir)
        return [m["Member"] for m in json.loads(done.stdout or "[]") if (m["Role"], m["State"]) == (role, "running")]

    def kill(self):
        self.proc.kill()
        pid_file = self.home / "pg/postmaster.pid"
        if pid_file.exists():
            os.kill(int(pid_file.read_text().split()[0]), signal.SIGQUIT) # ends at once, but frees its shared memory
            wait_for(lambda: not pid_file.exists(), 20, "PostgreSQL to end")


if FULL:
    @limit(400)
    def test_patroni_ignores_an_election_and_replaces_a_killed_primary(env):
        for directory in env.dir, env.dir.parent:
            directory.chmod(directory.stat().st_mode | 0o055)
        with api_cluster(env) as cluster:
            keys = cluster.mount() / "service/pg"
            instances = {name: Instance(env, name, cluster.api_hosts()) for name in ("pg1", "pg2", "pg3")}
            running = instances["pg1"].running
            wait_for(lambda: len(running("Replica")) == 2, 120, "two replicas", every=1)
            [name] = running("Leader")
            equal((sorted(os.listdir(keys / "members")), (keys / "leader").read_text()), (list(instances), name), "keys in the mount")
            primary = instances.pop(name)
            primary.sql("create table t (n int)")

            cluster.kill(cluster.wait_leader())
            end = time.monotonic() + TTL_S + LOOP_S

            def stays_primary():
                equal(((keys / "leader").read_text(), primary.sql("insert into t values (1)")), (name, "INSERT 0 1"), "leader and insert")
                return time.monotonic() > end
            wait_for(stays_primary, 2 * TTL_S, "more than the ttl to pass", every=0.5)
            check("demot" not in primary.proc.said().lower(), "Patroni has demoted the primary")

            watch = cluster.api(cluster.running()[0]).watch(key=b"/service/pg/leader", filters=["NODELETE"], progress_notify=True)
            began = time.monotonic()
            primary.kill()
            wait_for(lambda: "events" in watch.next(), 2 * TTL_S, "another instance to take the lock")
            took = time.monotonic() - began
            env.note(f"another instance had the lock after {took:.1f} s; the ttl is {TTL_S} s")
            check(took < TTL_S + LOOP_S, f"the takeover took {took:.1f} s")
            [name] = wait_for(lambda: running("Leader"), 30, "patronictl to show the new leader")
            wait_for(lambda: instances[name].sql("insert into t values (2)") == "INSERT 0 1", 30, "the new primary to accept a row")
            for instance in instances.values():
                instance.kill()
