"""raftctl bench. These tests check what it does and reports, not how fast the cluster is."""

import json

from harness import Proc, check, equal, program, wait_for


def test_each_workload_reports_what_it_did_and_removes_its_keys(env):
    with env.cluster(n=1) as cluster:
        for workload, entries in {"put": 1, "get": 0, "mixed": 0.2, "append": 1, "lock": 2}.items():
            before = cluster.last()
            r = json.loads(cluster.ctl("bench", workload, "--seconds", 1, "--concurrency", 4, "--connections", 2, "--keys", 3, "--json").stdout)
            check(r["ops_s"] > 0 and 0 < r["p50_us"] <= r["p99_us"] and r["errors"] == 0, f"the result of {workload}: {r}")
            check(cluster.last() - before >= entries * r["ops"], f"{workload} counts operations that are not in the log")
        equal(cluster.ctl("ls").stdout, b"", "the keys afterwards")


def test_m_in_seconds_means_minutes_and_not_a_size(env):
    with env.cluster(n=1) as cluster:  # as a size, 0.005m would be 5242 seconds
        check(json.loads(cluster.ctl("bench", "get", "--seconds", "0.005m", "--keys", 3, "--json").stdout)["ops"] > 0, "no reads")


def test_it_shows_progress_and_fails_when_the_cluster_dies(env):
    with env.cluster(n=1) as cluster:
        argv = [program("raftctl"), "--cluster", cluster.toml, "--timeout", 2, "bench", "put", "--seconds", 5, "--concurrency", 1, "--keys", 1]
        bench = Proc("bench", argv, env.dir / "bench.log")
        wait_for(lambda: "operations per second" in bench.said(), 10, "a line of progress")
        cluster.kill(1)
        equal(bench.wait(20), 3, "the exit code")
        check("raftctl delete --recursive bench-" in bench.said(), f"it does not say how to remove its keys: {bench.said()}")
