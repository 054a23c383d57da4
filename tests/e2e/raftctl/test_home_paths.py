"""data_directory = "~/data": a node finds its data whoever starts it, and never starts empty beside it."""

import json
import os
import shutil
from contextlib import contextmanager

from harness import Proc, check, cluster_toml, equal, free_ports, program, run, text_of, wait_for


class Site:
    """A cluster of one node. A `home` is the name of a directory of the test, or None for an empty $HOME."""

    def __init__(self, env, data="~/data"):
        self.dir, self.toml, self.ports = env.dir, env.dir / "etc/cluster.toml", {1: free_ports(1)[0]}
        self.toml.parent.mkdir()
        self.configure(data)

    def configure(self, data):
        self.toml.write_text(cluster_toml("home", self.ports, data=data))

    def variables(self, home):
        return {"HOME": str(self.dir / home) if home else "", "RAFTFS_CLUSTER": str(self.toml)}

    def run(self, home, name, *args, code=0):
        done = run([program(name), *args], self.dir, 30, env=self.variables(home), cwd=self.dir)
        equal(done.returncode, code, f"exit code of {name} {args}: {text_of(done)}")
        return done

    def data_directory(self, home):
        return json.loads(self.run(home, "raftctl", "config", "check", "--json").stdout)["data_directory"]

    @contextmanager
    def node(self, home):
        node = Proc("raftd", [program("raftd"), "--id", "1"], self.dir / "raftd.log", env=self.variables(home))
        try:
            wait_for(lambda: run([program("raftctl"), "ls"], self.dir, 30, env=self.variables(home)).returncode == 0, 30, "the node")
            yield node
            node.terminate()
        finally:
            node.kill()

    @contextmanager
    def local_cluster(self, home):
        try:
            self.run(home, "raftctl", "cluster", "start", "-d")
            yield
        finally:
            self.run(home, "raftctl", "cluster", "stop")

    def store(self, home, value):
        with self.node(home):
            self.run(home, "raftctl", "set", "k", value)

    def stored(self, home):
        with self.node(home):
            return self.run(home, "raftctl", "get", "k").stdout.decode().strip()

    def store_as_older_releases(self, value):
        self.configure("./~/data")
        self.store("ann", value)
        self.configure("~/data")

    def check_refused(self, home, *parts):
        for command in ["raftd", "--id", "1"], ["raftd", "--id", "1", "--rebuild"], ["raftctl", "cluster", "start"]:
            said = text_of(self.run(home, *command, code=2))
            check(all(str(part) in said for part in parts), f"the error lacks one of {parts}: {said}")


def test_data_in_the_home_directory_is_found_with_any_home(env):
    site = Site(env)
    site.store("ann", "mine")
    check((env.dir / "ann/data/1/wal").is_dir() and not (env.dir / "etc/~").exists(), "the data is not in the home directory")
    for home in "bob", None:
        equal(site.data_directory(home), str(env.dir / "ann/data"), f"the directory with the home {home}")
        equal(site.stored(home), "mine", f"the value with the home {home}")
    check(not (env.dir / "bob").exists(), "a second data directory was created")
    site.configure("~/other")
    equal(site.data_directory("bob"), str(env.dir / "bob/other"), "the directory after the setting has changed")


def test_the_data_of_raftctl_cluster_start_is_found_with_any_home(env):
    site = Site(env)
    with site.local_cluster("ann"):
        site.run("ann", "raftctl", "set", "k", "mine")
    with site.local_cluster("bob"):
        equal(site.run("bob", "raftctl", "get", "k").stdout.strip(), b"mine", "the value")
    check(not (env.dir / "bob").exists(), "a second data directory was created")


def test_doctor_finds_the_data_of_a_stopped_node_with_any_home(env):
    site = Site(env)
    site.store("ann", "mine")
    said = text_of(run([program("raftctl"), "--timeout", 1, "doctor", "--json"], env.dir, 60, env=site.variables("bob")))
    check(f"{env.dir}/ann/data/1" in said and f"{env.dir}/bob" not in said, said)


def test_the_name_of_the_cluster_file_may_begin_with_a_tilde(env):
    site = Site(env, "data")
    facts = json.loads(site.run("etc", "raftctl", "--cluster=~/cluster.toml", "config", "check", "--json").stdout)
    equal(facts["data_directory"], str(env.dir / "etc/data"), "the directory")


def test_data_in_a_directory_called_tilde_stays_in_use(env):
    site = Site(env, env.dir / "ann/data")
    site.store("ann", "another cluster")
    site.store_as_older_releases("old")
    for home in "ann", "bob", None:
        equal(site.data_directory(home), str(env.dir / "etc/~/data"), f"the directory with the home {home}")
        equal(site.stored(home), "old", f"the value with the home {home}")
    for said in site.run("ann", "raftctl", "config", "check").stderr.decode(), (env.dir / "raftd.log").read_text():
        check("Write out the full path" in said, f"no warning: {said}")


def test_a_node_does_not_start_empty_if_its_data_was_moved_out_of_the_tilde(env):
    site = Site(env)
    site.store_as_older_releases("old")
    (env.dir / "ann").mkdir()
    (env.dir / "etc/~/data").rename(env.dir / "ann/data")
    site.check_refused("ann", env.dir / "etc/~/data", f"has data in {env.dir}/ann/data")
    (env.dir / "etc/~").rmdir()
    equal(site.stored("ann"), "old", "the value after the empty directory was removed")


def test_a_node_does_not_choose_if_an_older_release_has_written_to_the_tilde(env):
    site = Site(env)
    site.store("ann", "before the rollback")
    site.store_as_older_releases("after the rollback")
    site.check_refused("ann", env.dir / "ann/data", f"has data in {env.dir}/etc/~/data")
    shutil.rmtree(env.dir / "ann/data")
    site.check_refused("ann", f"has data in {env.dir}/etc/~/data")


def test_restored_data_is_found_with_any_home(env):
    site = Site(env, "first")
    with site.node("ann"):
        site.run("ann", "raftctl", "set", "k", "saved")
        site.run("ann", "raftctl", "backup", "backup")
    site.configure("$HOME/data")
    site.run("ann", "raftctl", "restore", "backup")
    equal(site.stored("bob"), "saved", "the value")


def test_a_node_does_not_start_if_it_cannot_record_its_home(env):
    site = Site(env)
    with open(site.toml) as file:  # nobody can create a file in /proc/PID/fd, not even root
        path = f"/proc/{os.getpid()}/fd/{file.fileno()}"
        said = text_of(site.run("bob", "raftd", "--id", "1", "--cluster", path, code=2))
    check(f'Write: data_directory = "{env.dir}/bob/data"' in said and not (env.dir / "bob").exists(), said)


def test_a_tilde_after_an_equals_sign_means_the_home_directory(env):
    site = Site(env, data="data")
    (env.dir / "ann").mkdir()
    shutil.copy(site.toml, env.dir / "ann/c.toml")
    site.run("ann", "raftctl", "config", "check", "--cluster=~/c.toml")
    node = Proc("raftd", [program("raftd"), "--id", "1", "--data-dir=~/d"], env.dir / "raftd.log", env=site.variables("ann"), cwd=env.dir)
    try:
        wait_for((env.dir / "ann/d/wal").is_dir, 30, "the log in the home directory")
    finally:
        node.kill()
    check(not (env.dir / "~").exists(), "a directory called ~ was created")
    (env.dir / "~").mkdir()
    site.run("ann", "raftctl", "config", "check", "--cluster=~/c.toml")
    (env.dir / "~/c.toml").write_text("not TOML")
    site.run("ann", "raftctl", "config", "check", "--cluster=~/c.toml", code=2)
