"""A whole site is lost, and its cluster is restored from SeaweedFS's S3 server. `make test-s3` runs this."""

import json
import os
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

from harness import Proc, check, equal, limit, run, wait_for
from managed import ManagedCluster
from test_backup import fill, tree
from test_backup_copies import SECRET, back_up, check_no_secret, define_remote
from test_daily_backups import new_key, says

PROGRAMS = Path(os.environ.get("S3_PROGRAMS", "build/s3-programs")).absolute() / "bin"
REMOTE = "far:backups/raftfs"


def define_s3(env, secret):
    return define_remote(env, type="s3", provider="SeaweedFS", endpoint="http://127.0.0.1:8333", access_key_id="raftfs",
                         secret_access_key=secret)


@contextmanager
def s3_server(env):
    """Runs in a network namespace that has only loopback. Yields the words that run a command there."""
    (env.dir / "data-s3").mkdir()
    user = {"name": "raftfs", "credentials": [{"accessKey": "raftfs", "secretKey": SECRET}], "actions": ["Admin"]}
    (env.dir / "s3.json").write_text(json.dumps({"identities": [user]}))
    server = Proc("weed", ["unshare", "--net", "sh", "-c", 'ip link set lo up && echo isolated && exec "$@"', "sh", PROGRAMS / "weed",
                           "server", "-dir=data-s3", "-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
                           "-volume.max=30", "-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock"],
                  env.dir / "weed.txt", cwd=env.dir)
    try:
        wait_for(lambda: "isolated" in server.said(), 10, "the network namespace")
        inside = ["nsenter", f"--net=/proc/{server.pid}/ns/net"]
        wait_for(lambda: subprocess.check_output([*inside, "ss", "-Hltn", "sport = 8333"]), 120, "the S3 server", every=0.5)
        done = run([*inside, "rclone", "--config", define_s3(env, SECRET), "mkdir", "far:backups"], env.dir, 60)
        equal(done.returncode, 0, f"the exit code of rclone mkdir, which printed {done.stderr}")
        yield inside
    finally:
        server.popen.kill()
        server.wait(10)


@limit(400)
def test_one_command_restores_a_lost_site_from_s3(env):
    for name in [name for name in os.environ if name.startswith(("AWS_", "RCLONE_"))]:
        del os.environ[name]  # only the test's file defines the remote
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
