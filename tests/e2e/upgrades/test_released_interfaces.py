"""Scripts that were written for a release keep working.

released/RELEASE/ lists what the programs of the last release offer, as interfaces.py and the files interface_*.py describe it.
Only what that release's manual documents is listed, and today's programs must offer all of it.
To record a release, add it to releases.py, delete the folder of the release before, and run:

    scripts/build-release.sh RELEASE
    E2E_RECORD=1 RAFTFS_BIN=build/releases/RELEASE/bin tests/e2e/run.py -k test_every_released
"""

import os
import time
from pathlib import Path

import interface_rollouts
import interface_splits
import interface_states
import interfaces
from harness import BIN, TREE, check, equal, errno_of, limit, program, run, slow, text_of, wait_for
from releases import LAST_RELEASE
from truncations import attempts

RELEASED = Path(__file__).with_name("released") / LAST_RELEASE
RECORD = os.environ.get("E2E_RECORD") == "1"
SETTLE_S = 15  # after this time, a release has noticed each fault of interface_states.py


def released_lines(name):
    return [] if RECORD else (RELEASED / name).read_text().splitlines()


def compare(name, lines):
    """Check that `lines` contain the release's file `name`. With E2E_RECORD, write that file instead."""
    found = set(lines)
    if RECORD:
        RELEASED.mkdir(exist_ok=True)
        (RELEASED / name).write_text("".join(f"{line}\n" for line in interfaces.documented(sorted(found), BIN.parent)))
        return
    equal(os.listdir(RELEASED.parent), [LAST_RELEASE], f"the releases in {RELEASED.parent}")
    lost = [line for line in released_lines(name) if line not in found]
    check(not lost, "\n  ".join([f"the programs no longer offer what {LAST_RELEASE} did:", *lost]))


def lines_of_state(state, observe, released):
    """The programs need time to notice a state. So wait until they show its released lines twice in a row."""
    def look():
        return {f"{state}: {line}" for line in observe()}
    if RECORD:
        settled = time.monotonic() + SETTLE_S
        while time.monotonic() < settled:
            look()  # a mount notices an outage when a program reads
            time.sleep(0.2)
        return look() & look() & look()
    wanted, deadline = {line for line in released if line.startswith(f"{state}: ")}, time.monotonic() + slow(2 * SETTLE_S)
    before, now = look(), look()
    while lost := wanted - (before & now):
        check(time.monotonic() < deadline, "\n  ".join(["a release has shown:", *sorted(lost), "but today:", *sorted(now - wanted)]))
        time.sleep(0.2)
        before, now = now, look()
    return now


@limit(120)
def test_every_released_command_option_setting_and_installed_file_exists(env):
    compare("usage.txt", interfaces.without_cluster(env, BIN.parent if RECORD else TREE))


@limit(240)
def test_every_released_output_exit_code_route_and_metric_is_unchanged(env):
    compare("output.txt", interfaces.running_cluster(env))


@limit(120)
def test_every_released_output_of_a_host_and_of_etcds_api_is_unchanged(env):
    compare("host.txt", interfaces.running_host(env))


@limit(120)
def test_every_released_output_for_jobs_deployments_and_backup_settings_is_unchanged(env):
    compare("jobs.txt", interfaces.host_with_jobs(env))


@limit(180)
def test_every_released_output_of_two_servers_and_a_witness_is_unchanged(env):
    compare("witness.txt", interfaces.servers_with_witness(env))


@limit(120)
def test_every_released_output_of_lock_run_and_of_short_options_is_unchanged(env):
    compare("locks.txt", interfaces.host_with_lock_run(env))


@limit(240)
def test_every_released_value_for_a_state_of_nodes_and_mounts_is_unchanged(env):
    released = released_lines("states.txt")
    with interface_states.FailingCluster(env.dir / "cluster") as cluster:
        lines = [line for state, observe in cluster.states() for line in lines_of_state(state, observe, released)]
    compare("states.txt", lines)


def test_every_released_role_of_a_node_outside_the_cluster_is_unchanged(env):
    compare("roles.txt", interfaces.roles_outside_the_cluster(env))


@limit(240)
def test_every_released_value_for_a_state_of_a_rollout_is_unchanged(env):
    released = released_lines("rollouts.txt")
    with interface_rollouts.Rollouts(env) as rollouts:
        lines = [line for state, observe in rollouts.states() for line in lines_of_state(state, observe, released)]
    compare("rollouts.txt", lines)


@limit(120)
def test_every_released_output_of_sync_rollout_and_deploy_wait_is_unchanged(env):
    with interface_rollouts.Rollouts(env) as rollouts:
        compare("sync.txt", rollouts.command_results())


@limit(180)
def test_every_released_output_of_a_standby_a_takeover_and_a_merge_is_unchanged(env):
    compare("sites.txt", interfaces.standby_and_takeover(env))


@limit(180)
def test_every_released_value_for_a_failing_service_of_sync_is_unchanged(env):
    released = released_lines("services.txt")
    with interface_rollouts.Rollouts(env) as rollouts:
        lines = [line for state, observe in rollouts.states_of_services() for line in lines_of_state(state, observe, released)]
    compare("services.txt", lines)


@limit(180)
def test_every_released_output_for_a_split_is_unchanged(env):
    compare("splits.txt", [*interface_splits.after_recovery(env), *interface_splits.in_split_brain(env)])


def test_a_mount_with_commit_close_commits_each_write_at_once(env):
    with env.cluster(1) as cluster:
        mount = cluster.mount("a", "commit=close,sync")
        check("\ncommits: close\n" in (mount / ".raft/status").read_text(), ".raft/status does not repeat the option")
        mount.stop()
        mount = cluster.mount("b", "commit=close")
        with open(mount / "key", "wb", buffering=0) as f:
            f.write(b"before close")
            equal(cluster.ctl("get", "key").stdout, b"before close", "the value while the file is open")


def test_a_file_keeps_its_contents_if_overwriting_it_fails_for_lack_of_a_quorum(env):
    """Since mounts have a cache, open(O_TRUNC) can succeed without a quorum. The file is opened earlier here, to be sure of that."""
    with env.cluster(1) as cluster:
        mount = cluster.mount("a", "timeout=1")
        for attempt in attempts(20):
            cluster.ctl("set", "key", "before")
            with attempt:
                fd = os.open(mount / "key", os.O_WRONLY | os.O_TRUNC)
                cluster.kill(1)
                attempt.stop_clock()
                check(errno_of(os.write, fd, b"after") in ("EROFS", "ETIMEDOUT"), "the write did not fail")
                cluster.start()
                cluster.wait_ready()
                wait_for(lambda: errno_of(os.mkdir, mount / "back") in ("ok", "EEXIST"), 10, "the mount to work again")
                equal(errno_of(os.close, fd), "ok", "closing")
                mount.stop()
                mount.start()
                check(cluster.ctl("get", "key").stdout in (b"before", b"after"), "the file has neither its old nor its new contents")


def test_an_endpoint_works_beside_a_wrong_cluster_file_that_was_not_named(env):
    with env.cluster(1) as cluster:
        cluster.ctl("set", "color", "blue")
        (env.dir / "cluster.toml").write_text("[of another program]\n")
        get = [program("raftctl"), "--endpoint", cluster.address(1), "get", "color"]
        if cluster.tls:
            get += ["--ca", cluster.tls / "ca.pem", "--cert", cluster.tls / "admin-main.pem", "--key", cluster.tls / "admin-main.key"]
        for variables in ({}, {"RAFTFS_CLUSTER": "absent.toml"}):
            done = run(get, env.dir, env=variables, cwd=env.dir)
            equal((done.returncode, done.stdout), (0, b"blue"), f"exit code and output with {variables}: {text_of(done)}")
            check(b"is ignored" in done.stderr, f"no warning with {variables}: {text_of(done)}")
        equal(run([*get, "--cluster", "cluster.toml"], env.dir, cwd=env.dir).returncode, 2, "exit code if the wrong file is named")


def test_the_shell_keeps_its_cluster_file_after_connecting_to_a_node_of_that_file(env):
    with env.cluster(1) as cluster:
        said = cluster.ctl(data=f"leader\nconnect {cluster.address(1)}\nconfig check\ncluster status\n".encode()).stdout.decode()
        check("\ncluster e2e\n" in said and "\ncluster e2e, data in " in said, f"the output after connect: {said}")
