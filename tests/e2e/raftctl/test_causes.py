"""raftctl names the true cause of a fault."""

import json
import subprocess

from commands import says
from harness import Mount, check, detach, equal, limit, wait_for
from managed import ManagedCluster


@limit(60)
def test_doctor_finds_a_dead_second_mount(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--cluster-name", "second-mount")
        second = Mount(env.dir, "second", ["--cluster", a.toml])
        for path in a / "part", env.dir / "bound":
            path.mkdir()
        subprocess.run(["mount", "--bind", a / "part", env.dir / "bound"], check=True)
        says(a.ctl("doctor"), "mnt-second is responding")
        subprocess.run(["umount", env.dir / "bound"], check=True)
        second.proc.kill()
        problems = [f for f in json.loads(a.ctl("doctor", "--json", code=1))["findings"] if f["result"] == "problem"]
        equal([step["command"].split()[:2] for f in problems for step in f["steps"]], [["raftfs", str(second.path)]], "the advice")
        detach(second.path)
        a.ctl("doctor")


@limit(60)
def test_a_certificate_from_an_old_authority_has_not_expired(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b = cluster.grow("a", "b")
        cert = a.tls / "host.pem"
        old = cert.read_bytes()
        b.ctl("leave", "--yes")
        b.proc.wait(30)
        wait_for(lambda: cert.read_bytes() != old, 20, "a certificate from the new authority")
        a.stop()
        cert.write_bytes(old)
        said = a.ctl("doctor", "--timeout", 1, code=None)
        check("was issued by an old certificate authority" in said and "has expired" not in said, f"doctor says: {said}")
