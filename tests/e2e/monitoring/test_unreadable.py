"""`status`, `doctor` and the metrics warn about any state that they cannot read."""

import contextlib
import json
import socket
import struct
import tarfile
import threading

from harness import equal, limit, text_of, wait_for
from managed import ManagedCluster
from metrics import get, samples
from rawpeer import REQUEST, frame
from status_page import printed_port
from watched_rollouts import contains, watched_cluster

ADMIN = 10


def check_warned(w, text):
    contains(w.warnings("--timeout", "20"), text)
    contains(w.findings(), text)
    w.wait_metrics(unreadable=1)


def rollouts_of_page(w):
    return json.loads(get(w.port, "/api/status")[2])["rollouts"]


def import_empty(w, names, kind):
    with tarfile.open(w.dir / "entries.tar", "w") as tar:
        for name in names:
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode = kind, 0o755
            tar.addfile(entry)
    w.ctl("import", w.dir / "entries.tar", ".raftfs-sync/app")


@limit(120)
def test_a_board_that_cannot_be_read(env):
    with watched_cluster(env) as w:
        w.ctl("set", ".raftfs-sync/app/a.report", "")
        w.ctl("set", ".raftfs-sync/app/.shortlist/junk", "")
        check_warned(w, "app: cannot read the rollout")
        w.ctl("delete", "--recursive", ".raftfs-sync/app")
        w.check_green()


@limit(180)
def test_too_many_directories(env):
    with watched_cluster(env) as w:
        import_empty(w, map(str, range(4100)), tarfile.DIRTYPE)
        check_warned(w, "cannot list all synced directories")
        contains(text_of(w.ctl("rollout", code=1)), "too many entries")


@limit(180)
def test_too_many_reports(env):
    with watched_cluster(env) as w:
        import_empty(w, (f"{i}.report" for i in range(8195)), tarfile.REGTYPE)
        equal(rollouts_of_page(w), None, "the page's rollouts before the first scan has finished")
        shown = wait_for(lambda: rollouts_of_page(w), 60, "the first scan", 0.2)
        equal((shown["unreadable"], shown["list"][0]["state"]), (1, "unreadable"), "the page's rollouts")
        check_warned(w, "app: skipped the status reports of 3 hosts")
        contains(w.ctl("rollout").stderr, "skipped the status reports of 3 hosts")


@contextlib.contextmanager
def relay_without_requests(port):
    """Relay frames from 127.0.0.2 to the node at 127.0.0.1, but drop requests, so that clients get only the node's status."""
    def pass_frames(source, target):
        with contextlib.suppress(OSError), source.makefile("rb") as stream:
            while len(head := stream.read(12)) == 12:
                length, kind, reserved = struct.unpack("<IHH", head[:8])
                payload = stream.read(length)
                if kind not in (REQUEST, ADMIN):
                    target.sendall(frame(kind, payload.replace(b"127.0.0.1", b"127.0.0.2"), reserved=reserved))
            target.shutdown(socket.SHUT_RDWR)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                ends = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                for direction in ends, ends[::-1]:
                    threading.Thread(target=pass_frames, args=direction, daemon=True).start()

    with socket.create_server(("127.0.0.2", port)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield


@limit(120)
def test_a_leader_that_sends_only_its_status(env):
    with watched_cluster(env) as w, relay_without_requests(w.cluster.ports[1]):
        relayed = w.cluster.toml.with_name("relayed.toml")
        relayed.write_text(w.cluster.toml.read_text().replace("127.0.0.1", "127.0.0.2"))
        w.access = ["--cluster", relayed]
        texts = "cannot read the state of the mounts", "did not respond in time"
        contains(w.warnings(), *texts)
        contains(w.ctl("doctor", "--json", "--timeout", "2", code=None).stdout, *texts)


@limit(120)
def test_a_damaged_report_of_the_backups(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        next(a.data.glob("nodes/*.backups")).write_bytes(b"\xff" * 20)
        contains(a.ctl("status"), "warning: backup: node 1", "cannot read the result of the backup")
        equal(samples(get(printed_port(a), "/metrics")[2])["raftfs_backup_failing"], 1, "the metric")
        a.ctl("backups", "now")
        equal(samples(get(printed_port(a), "/metrics")[2])["raftfs_backup_failing"], 0, "the metric after a backup")
