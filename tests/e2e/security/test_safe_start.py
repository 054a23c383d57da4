"""A cluster file with addresses of a network: its nodes need TLS, and found a cluster only on request."""

import shutil

from commands import contains
from harness import Proc, check, equal, limit, program, run, text_of, wait_for
from hosts import OPEN_TOML, HostCluster, bootstrap


def refusal(cluster, code, *options):
    done = run([*cluster.inside(1), program("raftd"), "--cluster", cluster.toml, "--id", 1, *options], cluster.directory)
    equal(done.returncode, code, f"exit code of raftd {options}: {text_of(done)}")
    return text_of(done)


def test_a_node_without_tls_serves_a_network_only_if_the_file_says_so(env):
    with HostCluster(env.dir, n=1, start=False) as cluster:
        written = cluster.toml.read_text().split("\n[tls]\n")[0]
        api_only = written.replace(cluster.host(1), "127.0.0.1") + 'api_host = "0.0.0.0"\napi_port = 2379\n'
        shutil.rmtree(env.dir / "tls", ignore_errors=True)
        for text in written, api_only:
            cluster.toml.write_text(text)
            for options in [], ["--bootstrap"], ["--check"]:
                contains(refusal(cluster, 2, *options), "raftctl cert init", "raftctl init", 'mode = "off"')
        check(not cluster.data(1).exists(), "a refused node has created its data directory")
        cluster.toml.write_text(written + OPEN_TOML)
        cluster.start()
        cluster.wait_ready()
        contains(text_of(cluster.ctl("doctor", code=None)), "accepts connections without TLS")


def test_cert_init_needs_no_edit_and_prints_the_steps_of_each_host(env):
    with HostCluster(env.dir, start=False) as cluster:
        written = cluster.toml.read_text().split("\n[tls]\n")[0]
        cluster.toml.write_text(written)
        shutil.rmtree(env.dir / "tls", ignore_errors=True)
        steps = text_of(cluster.ctl("cert", "init"))
        for id in cluster.ids:
            contains(steps, f"node-{id}.key", f"root@{cluster.host(id)}:/etc/raftfs/tls/", f"--id {id} --bootstrap", f"raftd@{id}")
        check("ca.key root@" not in steps, "the key of the authority must stay here")
        contains(refusal(cluster, 4), "--bootstrap", "--rebuild", "raftctl init")
        bootstrap(cluster.toml, 1)
        cluster.start()
        cluster.wait_ready()
        equal(cluster.toml.read_text(), written, "the cluster file")
        cluster.ctl("set", "key", "value")
        check(cluster.ctl("--timeout", 1, "--endpoint", cluster.address(1), "get", "key", alone="bare", code=None).returncode != 0,
              "a client without a certificate was served")
        cluster.stop(1)
        contains(refusal(cluster, 4, "--bootstrap"), "already has the data of a node")


@limit(60)
def test_a_running_client_waits_for_its_own_cluster(env):
    with HostCluster(env.dir, n=1) as cluster:
        mount = cluster.mount()
        (mount / "key").write_text("real")
        cluster.stop()
        disk = cluster.data(1).rename(env.dir / "disk")
        contains(refusal(cluster, 4), "If its disk is not mounted")
        bootstrap(cluster.toml, 1)
        cluster.start()
        cluster.wait_ready()
        for _ in range(20):  # the new cluster overtakes the old one
            cluster.ctl("set", "key", "other")
        reader = Proc("cat", ["cat", mount / "key"], env.dir / "cat.log")
        wait_for(lambda: "another cluster of the same name" in (mount / ".raft/status").read_text(), 20, "the refusal")
        equal(reader.said(), "", "what a program has read meanwhile")
        cluster.stop()
        shutil.rmtree(cluster.data(1))
        disk.rename(cluster.data(1))
        cluster.start()
        wait_for(lambda: not reader.running(), 20, "the read")
        equal(reader.said(), "real", "what the program reads once the disk is back")
