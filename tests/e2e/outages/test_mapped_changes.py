"""An outage never drops the changes of a shared mapping silently."""

import ctypes
import mmap
import os
import time

from callers import all_wait, results_of
from handovers import hand_over
from harness import LIBC, check, equal, limit, wait_for
from mappings import MAPPABLE, SIZE, load, map_shared, map_without_reading, msync, send_page, store, unmap
from outage_site import SHORT_SESSION_MS, OutageSite, checked, read_text
from saved_copies import status

SYNC_FILE_RANGE_WRITE = 2
SIGNAL_CHECK_SECONDS = 3  # after this time, the mount lets an exiting program leave close(2)
FILES = {f"{call}.map": "old".ljust(SIZE) for call in ("fsync", "msync", "close", "close-after-dup")}


def start_write_back(fd):
    """As the kernel does by itself after some time. Nobody waits for the result."""
    checked(LIBC.sync_file_range(fd, ctypes.c_long(0), ctypes.c_long(0), SYNC_FILE_RANGE_WRITE))


def save(name, fd, address):
    """Make the call that the file is named after."""
    if name == "fsync.map":
        os.fsync(fd)
    elif name == "msync.map":
        msync(address)
    else:
        unmap(address)
        if name == "close-after-dup.map":  # as Python's mmap, or a child process: nobody sees the result of this close(2)
            LIBC.close(os.dup(fd))
        os.close(fd)


def change_mappings_in_a_cut(site):
    """Returns {file name: Caller}."""
    apps = {name: site.caller() for name in FILES}
    for name, app in apps.items():
        app.fd = app(os.open, site.here / name, os.O_RDWR)
        app.address = app(map_shared, app.fd)
        app(store, app.address, b"new")
    site.begin_outage()
    return apps


def let_write_back_wait(apps):
    """For longer than timeout=2, and than a short session."""
    for app in apps.values():
        equal(app(start_write_back, app.fd), None, "starting the write-back")
    time.sleep(3.5)


def begin_saving(apps):
    return {name: app.begin(save, name, app.fd, app.address) for name, app in apps.items()}


def contents(mount):
    return {name: (mount / name).read_text().strip() for name in FILES}


def wait_logged(site, names):
    wait_for(lambda: all(name in site.here.proc.said() for name in names), 10, f"the log to name {names}")


@limit(90)
def test_changes_of_a_mapping_survive_a_cut(env):
    with OutageSite(env, MAPPABLE, FILES, session_ms=SHORT_SESSION_MS) as site:
        apps = change_mappings_in_a_cut(site)
        let_write_back_wait(apps)
        site.end_outage()
        equal(results_of(begin_saving(apps)), dict.fromkeys(FILES), "the results")
        for mount in site.there, site.here:
            equal(contents(mount), dict.fromkeys(FILES, "new"), f"the files {mount.name}")


@limit(90)
def test_fsync_msync_and_close_of_a_changed_mapping_wait(env):
    with OutageSite(env, MAPPABLE, FILES) as site:
        apps = change_mappings_in_a_cut(site)
        all_wait(begin_saving(apps), 2.5)
        site.end_outage()
        equal(results_of(apps), dict.fromkeys(FILES), "the results")
        equal(contents(site.there), dict.fromkeys(FILES, "new"), "the files")


@limit(90)
def test_fsync_msync_and_close_fail_if_the_outage_outlasts_the_write_back(env):
    with OutageSite(env, f"{MAPPABLE},timeout=2", FILES) as site:
        results = results_of(begin_saving(change_mappings_in_a_cut(site)))
        check(all(results.values()), f"not all calls failed: {results}")
        wait_logged(site, list(FILES))
        site.end_outage()


@limit(90)
def test_a_write_back_that_failed_during_the_outage_is_reported_afterwards(env):
    with OutageSite(env, f"{MAPPABLE},timeout=2", FILES) as site:
        apps = change_mappings_in_a_cut(site)
        let_write_back_wait(apps)
        site.end_outage()
        results = results_of(begin_saving(apps))
        dropped = [name for name, text in contents(site.there).items() if text != "new"]
        equal([name for name in dropped if not results[name]], [], "the calls that succeeded although the change was dropped")
        wait_logged(site, dropped)


def test_changes_of_a_mapping_survive_the_exit_of_their_program(env):
    with OutageSite(env, MAPPABLE, files={"f.map": "old".ljust(SIZE)}) as site:
        app = site.caller()
        address = app(map_shared, app(os.open, site.here / "f.map", os.O_RDWR))
        app(store, address, b"new")
        site.begin_outage()
        app.begin(os._exit, 0)
        wait_for(lambda: "waiting_call" in status(site.here), 10, "the write-back to wait", every=0.1)
        time.sleep(SIGNAL_CHECK_SECONDS)
        site.end_outage()
        equal(app.exit_code("the program"), 0, "the exit code")
        equal((site.there / "f.map").read_text().strip(), "new", "the file")


# ---- the pages of a file that is open for writing ----

def mapper(site, size=SIZE):
    app = site.caller()
    app.fd = app(os.open, site.here / "f.map", os.O_RDWR)
    app.address = app(map_without_reading, app.fd, size)
    return app


def write_there(site, offset, data):
    with open(site.there / "f.map", "r+b") as f:
        os.pwrite(f.fileno(), data, offset)


def wait_until_it_waits(app, *call):
    wait_for(lambda: not app.begin(*call).has_answer(1) or not app.result("the read"), 10, f"{call[0].__name__} to wait")


@limit(90)
def test_a_writable_mapping_waits_instead_of_showing_old_pages(env):
    """The first page is changed, and the kernel cannot remove it without a write-back. A read of the second page waits."""
    with OutageSite(env, MAPPABLE, files={"f.map": "old".ljust(mmap.PAGESIZE) * 4}) as site:
        writer, stuck, sender = mapper(site), mapper(site), mapper(site)
        equal(writer(load, writer.address + 2 * mmap.PAGESIZE), b"old", "the mapping before the outage")
        equal(sender(send_page, sender.fd, 3 * mmap.PAGESIZE), b"old", "sendfile before the outage")
        writer(store, writer.address, b"own")
        site.cut()
        write_there(site, 2 * mmap.PAGESIZE, b"new".ljust(mmap.PAGESIZE) * 2)
        stuck.begin(load, stuck.address + mmap.PAGESIZE)
        wait_until_it_waits(writer, load, writer.address + 2 * mmap.PAGESIZE)
        wait_until_it_waits(sender, send_page, sender.fd, 3 * mmap.PAGESIZE)
        site.end_outage()
        equal(results_of({"writer": writer, "stuck": stuck, "sender": sender}), {"writer": b"new", "stuck": b"old", "sender": b"new"},
              "the reads after the outage")
        equal(writer(load, writer.address), b"own", "the changed page")
        equal((site.there / "f.map").read_bytes()[:3], b"own", "the changed page on the other host")


@limit(90)
def test_a_killed_writer_ends_at_once_and_its_pages_arrive_before_later_calls(env):
    with OutageSite(env, MAPPABLE, files={"f.map": "old".ljust(SIZE)}) as site:
        killed, other = mapper(site), mapper(site)
        other(store, other.address + 8, b"two")
        killed(store, killed.address, b"one")
        site.cut()
        killed.begin(unmap, killed.address)
        killed.end()
        other(unmap, other.address)
        all_wait({"close": other.begin(os.close, other.fd)}, 1)
        other.end()
        reader = site.caller().begin(read_text, site.here / "f.map")
        hand_over(site.here)
        site.end_outage()
        equal(reader.result("the read").strip(), "one     two", "the file on this host")
        equal((site.there / "f.map").read_text().strip(), "one     two", "the file on the other host")
