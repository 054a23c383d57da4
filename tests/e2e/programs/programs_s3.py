"""A whole site is lost, and its cluster is restored from SeaweedFS's S3 server. `make test-s3` runs this."""

import json
import os
import re
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

from backup_tools import back_up, new_key
from commands import says
from harness import TREE, Proc, check, equal, limit, run, wait_for
from make_trees import fill
from managed import ManagedCluster
from rclone import SECRET, check_no_secret, define_remote
from trees import tree

PROGRAMS = Path(os.environ.get("S3_PROGRAMS", "build/s3-programs")).absolute() / "bin"
REMOTE = "far:backups/raftfs"


def define_s3(env, secret, user="raftfs"):
    return define_remote(env, type="s3", provider="SeaweedFS", endpoint="http://127.0.0.1:8333", access_key_id=user,
                         secret_access_key=secret)


def policy_of_the_manual():
    page = (TREE / "docs" / "guide" / "backups.md").read_text()
    return json.loads(re.search(r'^    \{"Version".*?^    \}\]\}$', page, re.S | re.M).group().replace("bucket", "backups"))


@contextmanager
def s3_server(env):
    """Runs in a network namespace that has only loopback. Yields the words that run a command there.

    Only one can run on a machine, because its sockets in /tmp have fixed names."""
    for name in [name for name in os.environ if name.startswith(("AWS_", "RCLONE_"))]:
        del os.environ[name]  # only the test's file defines the remote
    (env.dir / "data-s3").mkdir()
    user = {"name": "raftfs", "credentials": [{"accessKey": "raftfs", "secretKey": SECRET}], "actions": ["Admin"]}
    writer = {"name": "writer", "credentials": [{"accessKey": "writer", "secretKey": SECRET}], "policyNames": ["backups"]}
    (env.dir / "s3.json").write_text(json.dumps({"identities": [user, writer]}))
    policies = [{"name": "backups", "document": policy_of_the_manual()}]
    (env.dir / "iam.json").write_text(json.dumps({"policy": {"defaultEffect": "Deny"}, "policies": policies}))
    server = Proc("weed", ["unshare", "--net", "sh", "-c", 'ip link set lo up && echo isolated && exec "$@"', "sh", PROGRAMS / "weed",
                           "server", "-dir=data-s3", "-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
                           "-volume.max=30", "-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock",
                           "-s3.iam.config=iam.json"],
                  env.dir / "weed.txt", cwd=env.dir)
    try:
        wait_for(lambda: "isolated" in server.said(), 10, "the network namespace")
        inside = ["nsenter", f"--net=/proc/{server.pid}/ns/net"]
        wait_for(lambda: subprocess.check_output([*inside, "ss", "-Hltn", "sport = 8333"]), 120, "the S3 server", every=0.5)
        # After the first upload, a new server stalls the next ones until it is 15 s old. In a backup, rclone would time out and
        # repeat the upload, and both would arrive.
        uploads = [["copyto", env.dir / "iam.json", f"far:backups/{name}"] for name in ("first", "second")]
        for words in ["mkdir", "far:backups"], *uploads:
            done = run([*inside, "rclone", "--config", define_s3(env, SECRET), *words], env.dir, 60)
            equal(done.returncode, 0, f"the exit code of rclone {words[0]}, which printed {done.stderr}")
        yield inside
    finally:
        server.popen.kill()
        server.wait(10)


@limit(400)
def test_one_command_restores_a_lost_site_from_s3(env):
    key, public = new_key(env, "key")
    with s3_server(env) as inside, ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c, debian, newer = hosts = [cluster.host(name) for name in ("a", "b", "c", "debian", "newer")]
        for host in hosts:
            host.inside = inside
        b.env = newer.env = {"PATH": f"{PROGRAMS}:{os.environ['PATH']}"}  # conda-forge's rclone
        a.init("--listen", a.address)
        a.ctl("backups", "on", "--for-cluster", "--encrypt-to", public, "--backup-keep", 1)
        said = a.ctl("backups", "on", "--copy-to", REMOTE, "--rclone-config", define_s3(env, f"not-{SECRET}"), code=2)
        check(SECRET not in said, said)
        says(said, "SignatureDoesNotMatch|forbidden")
        config = define_s3(env, SECRET)
        for host in (b, c):
            host.join(a.invite(), "--listen", host.address)
        for host in (a, b, c):
            host.ctl("backups", "on", "--copy-to", REMOTE, "--rclone-config", config)
            back_up(host)
        fill(a.mount)
        files = tree(a.mount)
        newest = [back_up(host).name for host in (a, b, c)]
        equal(run([*inside, "rclone", "--config", config, "lsf", REMOTE], env.dir, 60).stdout.decode().split(), newest, "the copies")
        check_no_secret(a, b, c)

        for host in (a, b, c):
            host.kill()
            shutil.rmtree(host.data)
        for host in (debian, newer):
            host.init("--listen", host.address, "--restore", REMOTE, "--identity", key, "--rclone-config", config)
            equal(tree(host.mount), files, "the restored files")
            says(host.ctl("check", f"{REMOTE}/{newest[0]}", "--identity", key, "--rclone-config", config), "a good backup")
            check_no_secret(host)


def three_nights(hosts, config):
    """Returns the names of the backups."""
    names = []
    for host in hosts:
        says(host.ctl("backups", "on", "--copy-to", REMOTE, "--rclone-config", config, "--copy-unencrypted", "--backup-keep", 1, "--yes"),
             "does not allow deletion")
    for _ in range(3):
        names += [back_up(host).name for host in hosts]
    return names


@limit(400)
def test_no_copy_is_lost_with_credentials_that_cannot_delete(env):
    with s3_server(env) as inside, ManagedCluster(env.dir, quick_end=True) as cluster:
        def rclone(*words):
            return run([*inside, "rclone", "--config", config, *words], env.dir, 60)

        def listing():
            done = rclone("lsf", "--format=pht", "--use-server-modtime", "--include=*.backup", REMOTE)
            return set(done.stdout.decode().splitlines())

        config, copies, first = define_s3(env, SECRET, "writer"), [], set()
        a, b, restored = (cluster.host(name) for name in ("a", "b", "restored"))
        a.inside = b.inside = restored.inside = inside
        b.env = {"PATH": f"{PROGRAMS}:{os.environ['PATH']}"}  # conda-forge's rclone
        for is_first in True, False:
            a.init("--listen", a.address, "--cluster-name", "prod")
            b.join(a.invite(), "--listen", b.address)
            if is_first:
                fill(a.mount)
                files = tree(a.mount)
            copies += three_nights((a, b), config)
            first = first or listing()
            for host in a, b:
                host.kill()
                shutil.rmtree(host.data)
        check(rclone("deletefile", f"{REMOTE}/{copies[0]}").returncode != 0, "the credentials can delete")
        equal([name for name in rclone("lsf", REMOTE).stdout.decode().split() if name[0] != "."], sorted(copies), "the copies")
        said = restored.fail("init", "--listen", restored.address, "--restore", REMOTE, "--rclone-config", config, code=2)
        chosen = re.search(r"cluster 2: 6 backups .*: (\S+)", said).group(1)
        restored.init("--listen", restored.address, "--restore", chosen, "--rclone-config", config)
        equal(tree(restored.mount), files, "the restored files")
        check(len(first) == 6 and first < listing(), f"a copy was overwritten: {first - listing()}")
