"""A node with a wrong date leads for a while. Times to live keep their length, and later changes get the right time."""

import glob
import os
import re
import time

from certificates import openssl
from clusters import make_leader
from harness import check, equal, limit, program, run, wait_for
from managed import ManagedCluster
from wrong_dates import set_offset, start_with_date

DAY_S = 86400
TTL = "user.raft.ttl"


def write_with_ttl(path, seconds):
    """Returns a time at which the file cannot have expired."""
    path.write_text("x")
    end = time.monotonic() + seconds
    os.setxattr(path, TTL, b"%d" % seconds)
    return end


def wait_expired(path, end):
    wait_for(lambda: not path.exists(), 10, f"{path.name} to expire")
    check(time.monotonic() >= end, f"{path.name} has expired {end - time.monotonic():.2f} s early")


def minutes_ahead(path):
    return round((path.stat().st_mtime - time.time()) / 60)


@limit(60)
def test_a_leader_with_a_wrong_date_does_no_lasting_harm(env):
    offset = env.dir / "offset"
    set_offset(offset, 3600)
    with env.cluster(3, start=False) as cluster:
        cluster.start(1, 2)
        start_with_date(cluster, 3, offset)
        cluster.wait_ready()
        make_leader(cluster, 1)
        a = cluster.mount("a")
        write_with_ttl(a / "alive", 600)

        make_leader(cluster, 3)
        (a / "plain").write_text("1")
        equal(minutes_ahead(a / "plain"), 60, "minutes by which the wrong leader's mtime is ahead")
        end = write_with_ttl(a / "before the jump", 1)
        set_offset(offset, -3600)
        wait_expired(a / "before the jump", end)
        set_offset(offset, 7200)
        end = write_with_ttl(a / "before the transfer", 1)

        make_leader(cluster, 1)
        wait_expired(a / "before the transfer", end)
        check((a / "alive").exists(), "a file with a time to live of 600 s has expired")
        os.utime(a / "plain")
        (a / "later").touch()
        equal([minutes_ahead(a / "plain"), minutes_ahead(a.path)], [0, 0], "minutes by which the file and its directory are ahead")


@limit(60)
def test_restarts_of_all_nodes_do_not_renew_a_time_to_live(env):
    with env.cluster(1) as cluster:
        a = cluster.mount("a")
        end = write_with_ttl(a / "key", 2)
        a.stop()

        def has_expired_after_a_short_run():
            time.sleep(1.4)  # less than the time to live, but an idle leader records the time every second
            cluster.stop(1)
            cluster.start(1)
            cluster.wait_ready()
            return b"key" not in cluster.ctl("ls").stdout
        wait_for(has_expired_after_a_short_run, 30, "the key to expire")
        check(time.monotonic() >= end, "the key has expired early")


def use_offset(host, offset_file):
    host.env = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], "FAKETIME_TIMESTAMP_FILE": str(offset_file),
                "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1",
                "ASAN_OPTIONS": "verify_asan_link_order=0"}


def has_valid_certificate(host):
    return run(["openssl", "verify", "-CAfile", host.tls / "ca.pem", host.tls / "host.pem"], host.directory).returncode == 0


@limit(120)
def test_a_node_that_boots_with_an_old_clock_keeps_its_certificate_and_signs_valid_ones(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--no-backups")
        certificate = (a.tls / "host.pem").read_text()
        for name, seconds in (("days", -3 * DAY_S), ("decades", 1000 - int(time.time())), ("hours", -7200)):
            a.stop()
            if name == "hours":
                (a.tls / "date").write_text("")  # as after a power cut
            set_offset(env.dir / "offset", seconds)
            use_offset(a, env.dir / "offset")
            a.start()
            a.ctl("cert", "create", name, "--out", env.dir / name)
            openssl(a, "x509", "-in", env.dir / name / "host.pem", "-checkend", str(89 * DAY_S))
            equal((a.tls / "host.pem").read_text(), certificate, f"the certificate of a node that is {name} behind")


@limit(120)
def test_a_node_that_was_off_for_long_signs_by_the_date_of_the_others(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        for host in (a, b, c):
            host.kill()
            set_offset(env.dir / f"{host.name}.offset", 100 * DAY_S if host is not c else 1000 - int(time.time()))
            use_offset(host, env.dir / f"{host.name}.offset")
            host.launch()

        def is_led_by_c():
            a.ctl("transfer", c.id, code=None)
            return re.search(rf'"leader": ?{c.id}\b', a.ctl("status", "--json", code=None))
        wait_for(is_led_by_c, 60, "the node in 1970 to lead")
        a.ctl("cert", "create", "app", "--out", env.dir / "app")
        openssl(a, "x509", "-in", env.dir / "app" / "host.pem", "-checkend", str(189 * DAY_S))


@limit(120)
def test_a_renewal_keeps_the_certificate_if_the_new_one_has_expired(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init("--no-backups")
        a.ctl("cert", "create", "app", "--out", env.dir / "app")
        certificate = (env.dir / "app" / "host.pem").read_text()
        a.stop()
        (a.tls / "date").unlink()
        set_offset(env.dir / "offset", -100 * DAY_S)
        use_offset(a, env.dir / "offset")
        a.start()
        done = run([program("raftctl"), "cert", "renew", env.dir / "app"], env.dir)
        check(done.returncode == 1 and b"already expired" in done.stderr, f"the renewal gives {done}")
        equal((env.dir / "app" / "host.pem").read_text(), certificate, "the certificate")


@limit(120)
def test_an_authority_from_the_future_is_replaced(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a")
        set_offset(env.dir / "offset", 10000 * DAY_S)
        use_offset(a, env.dir / "offset")
        a.init("--no-backups")
        check(not has_valid_certificate(a), "the certificate is not from the future")
        set_offset(env.dir / "offset", 0)
        wait_for(lambda: has_valid_certificate(a), 30, "a valid authority and certificate", every=0.5)
