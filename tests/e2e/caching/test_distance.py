"""Counts the round trips between hosts that are far apart (docs/internals/leases.md, "Tentative entries").

A busy machine can only make a call slower. So the tests repeat a call until it once takes less time than another round trip."""

import time
from concurrent.futures import ThreadPoolExecutor
from itertools import count

from caches import status, stopped_by_signal, wait_cached
from distance import Distance
from harness import equal, limit, wait_for
from hosts import HostCluster

ROUND_TRIP_S = 0.060


def round_trips(call, *args):
    begin = time.monotonic()
    call(*args)
    return int((time.monotonic() - begin) / ROUND_TRIP_S)


@limit(90)
def test_a_cached_read_needs_no_round_trip_and_a_write_on_the_leaders_host_one(env):
    with HostCluster(env.dir / "cluster", start=False) as cluster, Distance(cluster.hosts, [1, 2, 3, "client"]) as distance:
        distance.set(ROUND_TRIP_S)
        cluster.start()
        leader = cluster.wait_leader(seconds=20)
        near, far = cluster.mount("near", host=leader), cluster.mount("far")
        names = (f"file-{i}" for i in count())

        def cached_file():
            """The mount that creates a file may cache it at once."""
            name = next(names)
            (far / name).write_text("old")
            wait_cached(far, (far / name).read_text)
            return name

        def write_beside_a_copy():
            name = cached_file()
            wait_cached(near, (near / name).stat)
            before = status(far)["revocations"]
            trips = round_trips((near / name).write_text, "new")
            equal((far / name).read_text(), "new", "the file on the other host")
            return trips == 1 and status(far)["revocations"] != before

        name = cached_file()
        wait_for(lambda: round_trips((far / name).read_text) == 0, 10, "a read without a round trip")
        wait_for(write_beside_a_copy, 30, "a write with one round trip")

        def frozen_mount_delays_only_its_file():
            name, last = cached_file(), cluster.last()
            with stopped_by_signal(far), ThreadPoolExecutor() as pool:
                def append():
                    with open(near / name, "a") as file:
                        file.write("+")
                delayed = pool.submit(append)
                wait_for(lambda: cluster.last() > last, 10, "the tentative entry")
                cluster.ctl("set", "other", "x")
                has_overtaken = not delayed.done()
            delayed.result()
            equal((far / name).read_text(), "old+", "the file after one append")
            return has_overtaken

        cluster.ctl("set", "other", "x")
        wait_for(frozen_mount_delays_only_its_file, 30, "a write that a frozen mount does not delay")
        cluster.wait_agreed()
