"""A saved copy fetches and stores only the changed names of a large directory, and the changed pages of a file."""

import os
import time
from pathlib import Path

from harness import check, equal, limit, wait_for
from saved_copies import AVAILABLE, IMPATIENT, describe, wait_saved

NAMES = 1000
PAGE = 4096
IDLE_BYTES_PER_S = 4000


def long_name(i):
    return f"{i:0200}"


def received_bytes(mount):
    return int(Path(f"/proc/{mount.proc.pid}/io").read_text().split()[1])


@limit(60)
def test_a_saved_copy_fetches_only_changed_names(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a")
        cluster.ctl("txn", data="".join(f"set d/{long_name(i)} {i}\n" for i in range(NAMES)).encode())
        cluster.ctl("set", "other/tree/file", "x")
        b = cluster.mount("b", f"{IMPATIENT},saved={env.dir}/saved")
        wait_saved(cluster, b)
        d, stored = a / "d", env.dir / "saved/copy"
        before = received_bytes(b), stored.stat().st_size

        (d / "new").write_text("new")
        (d / long_name(0)).unlink()
        (d / long_name(1)).rename(d / long_name(2))
        (d / long_name(3)).rename(a / "other/moved")
        (a / "other/tree").rename(d / "tree")
        os.link(d / long_name(4), d / "link")
        d.chmod(0o700)
        wait_saved(cluster, b)
        received, written = received_bytes(b) - before[0], stored.stat().st_size - before[1]
        check(received < NAMES * 200 and 0 < written < NAMES * 20, f"the mount has received {received} bytes, and stored {written}")

        wanted = sorted(os.listdir(d)), [describe(path) for path in (a / "other", d / "tree", d / "new", d / "link", d / long_name(2))]
        cluster.kill(1)
        b.proc.kill()
        b.start()
        d = b / "d"
        got = sorted(os.listdir(d)), [describe(path) for path in (b / "other", d / "tree", d / "new", d / "link", d / long_name(2))]
        equal(got, wanted, "the saved copy")
        equal(d.stat().st_mode & 0o777, 0o700, "the mode of the directory")


@limit(90)
def test_a_saved_copy_fetches_only_changed_pages(env):
    with env.cluster(1) as cluster:
        a, stored = cluster.mount("a"), env.dir / "saved/copy"
        sizes = 1_000_000, 10_000_000
        for size in sizes:
            (a / str(size)).write_bytes(os.urandom(size))
        b = cluster.mount("b", f"{AVAILABLE},patience=30,saved={env.dir}/saved")
        wait_saved(cluster, b)
        for size in sizes:
            with open(a / str(size), "r+b", buffering=0) as f:
                for at in size, 8192, size // 2:
                    before = received_bytes(b), stored.stat().st_size, time.monotonic()
                    os.pwrite(f.fileno(), b"one line\n", at)
                    wait_for(lambda: stored.stat().st_size != before[1], 15, "the update")
                    received = received_bytes(b) - before[0] - IDLE_BYTES_PER_S * (time.monotonic() - before[2])
                    wait_saved(cluster, b)
                    written = stored.stat().st_size - before[1]
                    check(received < 4 * PAGE and 0 < written < 2 * PAGE, f"at {at} of {size}: {received} received, {written} stored")
                for new_size in size - 5000, size + 70000:
                    f.truncate(new_size)
                    wait_saved(cluster, b)

        wanted = [describe(a / str(size)) for size in sizes]
        cluster.kill(1)
        b.proc.kill()
        c = cluster.mount("c", f"{IMPATIENT},saved={env.dir}/saved")
        check([describe(c / str(size)) for size in sizes] == wanted, "the saved copy differs")
