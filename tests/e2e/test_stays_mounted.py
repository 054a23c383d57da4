"""The directory never goes away: not in an upgrade, a restart or a crash. scripts/test-deb-hosts.sh tests the same with systemd."""

import os

from bystanders import CRASH_ERRORS, flag_reader, mounts_at
from harness import detach, equal, errno_of, program, run


def test_a_mount_by_hand_covers_a_dead_one(env):
    with env.cluster(1) as cluster:
        m = cluster.mount("a")
        (m / "flag").write_text("on")
        reader = flag_reader(m.path)
        for _ in range(3):
            m.proc.kill()
            failed = run([program("raftfs"), m.path, "--cluster", cluster.toml, "-o", "subdir=missing"], env.dir)
            equal((failed.returncode, errno_of(os.listdir, m.path)), (32, "ENOTCONN"), "a mount that fails, and the directory")
            m.start()
            reader.wait_success()
            equal(mounts_at(m.path), 2, "mounts")
        equal(reader.finish() - CRASH_ERRORS, set(), "what the reader has seen")
        detach(m.path)
        equal((m.proc.wait(10), mounts_at(m.path)), (0, 0), "exit code and mounts after umount")
