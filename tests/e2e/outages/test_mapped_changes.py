"""An outage never drops the changes of a shared mapping silently."""

import ctypes
import mmap
import os
import time

from callers import all_wait, results_of
from harness import LIBC, check, equal, limit, wait_for
from outage_site import SHORT_SESSION_MS, OutageSite, checked, wait_outage
from saved_copies import status

MS_SYNC, SYNC_FILE_RANGE_WRITE = 4, 2
SIZE = 4 * mmap.PAGESIZE
MAPPABLE = "mmap=*.map"  # for kernels before Linux 6.6
SIGNAL_CHECK_SECONDS = 3  # after this time, the mount checks whether anybody still wants a write-back
FILES = {f"{call}.map": "old".ljust(SIZE) for call in ("fsync", "msync", "close", "close-after-dup")}


def map_shared(fd):
    """Returns the address."""
    LIBC.mmap.restype = ctypes.c_ssize_t
    address = checked(LIBC.mmap(None, ctypes.c_size_t(SIZE), mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, fd, ctypes.c_long(0)))
    ctypes.string_at(address, SIZE)
    return address


def store(address, data):
    ctypes.memmove(address, data, len(data))


def start_write_back(fd):
    """As the kernel does by itself after some time. Nobody waits for the result."""
    checked(LIBC.sync_file_range(fd, ctypes.c_long(0), ctypes.c_long(0), SYNC_FILE_RANGE_WRITE))


def save(name, fd, address):
    """Make the call that the file is named after."""
    if name == "fsync.map":
        os.fsync(fd)
    elif name == "msync.map":
        checked(LIBC.msync(ctypes.c_void_p(address), ctypes.c_size_t(SIZE), MS_SYNC))
    else:
        checked(LIBC.munmap(ctypes.c_void_p(address), ctypes.c_size_t(SIZE)))
        if name == "close-after-dup.map":  # as Python's mmap, or a child process: nobody sees the result of this close(2)
            LIBC.close(os.dup(fd))
        os.close(fd)


def change_mappings_in_a_cut(site):
    """Returns {file name: Caller}."""
    apps = {name: site.caller() for name in FILES}
    for name, app in apps.items():
        app.fd = app(os.open, site.here / name, os.O_RDWR)
        app.address = app(map_shared, app.fd)
    site.cut()
    for app in apps.values():
        app(store, app.address, b"new")
    wait_outage(site.here)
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
        site.begin_outage()
        app(store, address, b"new")
        app.begin(os._exit, 0)
        wait_for(lambda: "waiting_call" in status(site.here), 10, "the write-back to wait", every=0.1)
        time.sleep(SIGNAL_CHECK_SECONDS)
        site.end_outage()
        equal(app.exit_code("the program"), 0, "the exit code")
        equal((site.there / "f.map").read_text().strip(), "new", "the file")
