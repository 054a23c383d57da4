"""The fence of a lost lock also holds for the page cache: for shared mappings and for sendfile(2).
Each scenario is a generator. It takes its lock, and yields the locked file's name. It continues when another host has that lock."""

import fcntl
import os
import resource
import signal
from itertools import product

from callers import all_wait
from handovers import hand_over
from harness import check, equal, limit, wait_for
from lock_holders import Holder, continue_in_child
from mappings import MAPPABLE, SIZE, load, map_shared, map_without_reading, msync, send_page, store, unmap
from outage_site import SHORT_SESSION_MS, OutageSite


def create(site, name):
    (site.there / name).write_text("old".ljust(SIZE))
    return name


def beginning(path):
    return path.read_bytes()[:3]


def unlock_and_close(app):
    equal(app.lock(fcntl.LOCK_UN), None, "the unlock")
    app(unmap, app.address)
    return app(os.close, app.data_fd)


SAVES = {
    "msync": lambda app: app(msync, app.address),
    "fsync": lambda app: app(os.fsync, app.data_fd),
    "close": lambda app: app(unmap, app.address) or app(os.close, app.data_fd),
    "unlock": unlock_and_close,
}


def write_through_mapping(site, kind, mapped, save):
    case = f"{kind}-{mapped}-{save}"
    locked = create(site, f"{case}.map")
    data = locked if mapped == "locked" else create(site, f"{case}-data.map")
    with Holder(site.here / locked, kind) as app:
        app.data_fd = app.fd if mapped == "locked" else app(os.open, site.here / data, os.O_RDWR)
        app.address = app(map_shared, app.data_fd)
        if mapped == "locked":  # later, the page may be gone, and reading it again would raise SIGBUS
            app(store, app.address, b"own")
        yield locked
        if mapped == "other":
            app(store, app.address, b"own")
        result = SAVES[save](app)  # a call that itself writes the page back gets the error of that write
        check(result == "EIO" or (result == "ESTALE" and "sync" in save), f"{case} gave {result}")
    for mount in site.there, site.here:
        equal(beginning(mount / data), b"new" if mapped == "locked" else b"old", f"the file of {case} {mount.name}")


def exit_with_changed_page(site, kind):
    locked, data = create(site, f"{kind}-exit"), create(site, f"{kind}-exit.map")
    with Holder(site.here / locked, kind) as app:
        address = app(map_shared, app(os.open, site.here / data, os.O_RDWR))
        yield locked
        app(store, address, b"own")
    for mount in site.here, site.there:
        equal(beginning(mount / data), b"old", f"the file {mount.name} after the exit of a holder of {kind}")


def leave_changed_page_to_another_program(site):
    locked, data = create(site, "leftover-lock"), create(site, "leftover.map")
    with Holder(site.here / data, how=None) as other:
        shared = other(map_shared, other.fd)
        with Holder(site.here / locked) as app:
            address = app(map_shared, app(os.open, site.here / data, os.O_RDWR))
            yield locked
            app(store, address, b"own")
        equal(beginning(site.here / data), b"old", "the first read after the holder has gone")
        wait_for(lambda: other(store, shared + 8, b"two") or other(msync, shared) and (site.there / data).read_bytes()[8:11] == b"two",
                 10, "the other program's change to arrive")
        equal(beginning(site.there / data), b"old", "the bytes that the holder has changed in that page")
        equal([other(msync, shared), other(msync, shared)][1], None, "msync after it has reported the error")


def write_as_another_program(site):
    locked, data = create(site, "bystander-lock"), create(site, "bystander.map")
    with Holder(site.here / locked) as holder, Holder(site.here / data, how=None) as app:
        address = app(map_shared, app.fd)
        app(store, address, b"own")
        yield locked
        equal([app(msync, address), holder(os.mkdir, site.here / "d")], [None, "ESTALE"], "msync, and a change by the holder")
        equal(beginning(site.there / data), b"own", "the other program's file")


def map_and_close(path):
    """As C programs do."""
    fd = os.open(path, os.O_RDWR)
    address = map_shared(fd)
    os.close(fd)
    return address


def write_through_mapping_of_parent(site):
    locked, data = create(site, "child-lock"), create(site, "child.map")
    with Holder(site.here / locked, how=None) as app:
        address = app(map_and_close, site.here / data)
        app(continue_in_child)
        app.fd = app(os.open, site.here / locked, os.O_RDWR)
        app.lock(fcntl.LOCK_EX)
        yield locked
        (site.there / data).write_text("new".ljust(SIZE))
        app(store, address, b"own")
        equal(app(msync, address), "EIO", "msync in the child")
    equal(beginning(site.there / data), b"new", "the file that the child has mapped")


def keep_lock_by_mapping(site):
    locked = create(site, "kept.map")
    with Holder(site.here / locked) as app:
        app(map_shared, app.fd)
        app(os.close, app.fd)
        yield locked
        equal(app(os.mkdir, site.here / "kept"), "ESTALE", "a change by a holder without a descriptor")


def write_beside_holder_without_mapping(site):
    locked, data = create(site, "unmapped-lock"), create(site, "unmapped.map")
    with Holder(site.here / locked) as holder, Holder(site.here / data, how=None) as app:
        holder(os.open, site.here / data, os.O_RDWR)
        yield locked
        address = app(map_shared, app.fd)
        app(store, address, b"own")
        equal([app(msync, address), beginning(site.there / data)], [None, b"own"], "msync by another program, and its file")


def load_in_child(fd):
    """The bytes, or the name of the signal."""
    source, target = os.pipe()
    if child := os.fork():
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        return signal.Signals(-code).name if code else os.read(source, 3)
    signal.signal(signal.SIGBUS, signal.SIG_DFL)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    os.write(target, load(map_without_reading(fd)))
    os._exit(0)


READS = {"pread": (lambda app: app(os.pread, app.fd, 3, 0), ["ESTALE"]),
         "sendfile": (lambda app: app(send_page, app.fd, 0), ["ESTALE", "EIO"]),
         "mmap": (lambda app: app(load_in_child, app.fd), ["SIGBUS"])}


def read_locked_file(site, kind, way, descriptor):
    case = f"{kind}-{way}-{descriptor}"
    locked = create(site, f"{case}.map")
    read, errors = READS[way]
    with Holder(site.here / locked, kind, fcntl.LOCK_SH) as app:
        yield locked
        if descriptor == "new":
            app.fd = app(os.open, site.here / locked, os.O_RDWR)
        result = read(app)
        check(result in errors, f"{case} gave {result}, and should give one of {errors}")
        with Holder(site.here / locked, how=None) as other:
            equal(read(other), b"new", f"{case} in another program")
        wait_for(lambda: read(app) in errors, 5, f"{case} to fail although another program has fetched the page")


def scenarios(site):
    kinds = "flock", "lockf"
    yield from ((case[0], write_through_mapping(site, *case)) for case in product(kinds, ("locked", "other"), SAVES))
    yield from ((case[0], read_locked_file(site, *case)) for case in product(kinds, READS, ("locked", "new")))
    yield from ((kind, exit_with_changed_page(site, kind)) for kind in kinds)
    for scenario in (write_as_another_program, leave_changed_page_to_another_program, write_through_mapping_of_parent,
                     keep_lock_by_mapping, write_beside_holder_without_mapping):
        yield "flock", scenario(site)


def write_as_next_holder(site, kind, name):
    with Holder(site.there / name, kind) as app:
        equal(app(os.pwrite, app.fd, b"new", 0), 3, "the write of the next holder")


@limit(90)
def test_pages_after_lock_break(env):
    with OutageSite(env, MAPPABLE) as site:
        for kind, scenario in scenarios(site):
            name = next(scenario)
            site.ctl("lock", "break", name)
            write_as_next_holder(site, kind, name)
            next(scenario, None)


@limit(90)
def test_pages_after_a_cut(env):
    with OutageSite(env, MAPPABLE, session_ms=SHORT_SESSION_MS) as site:
        begun = [(kind, next(scenario), scenario) for kind, scenario in scenarios(site)]
        wait_expired = site.watch_session()
        site.cut()
        wait_expired()
        for kind, name, _ in begun:
            write_as_next_holder(site, kind, name)
        site.end_outage()
        for _, _, scenario in begun:
            next(scenario, None)


def store_and(address, function, *args):
    store(address, b"own")
    function(*args)


def exit_in_child(path, source):
    """As the job of flock(1): it changes a page when `source` becomes readable, and exits before its parent."""
    mapped, is_mapped = os.pipe()
    if child := os.fork():
        os.read(mapped, 1)
        return child
    address = map_and_close(path)
    os.write(is_mapped, b".")
    os.read(source, 1)
    store(address, b"own")
    os._exit(0)


def wait_and_exit(child):
    os.waitpid(child, 0)
    os._exit(0)


@limit(120)
def test_a_holder_that_ends_in_a_cut_leaves_no_pages_to_the_next_holder(env):
    with OutageSite(env, MAPPABLE, session_ms=SHORT_SESSION_MS) as site:
        apps, (source, go) = {}, os.pipe()
        for kind, end in product(("flock", "lockf"), ("exit", "kill-in-unlock", "job")):
            name = f"{kind}-{end}"
            app = apps[name] = Holder(site.here / create(site, name), kind)
            site.callers.append(app)
            app.kind, app.way, data = kind, end, site.here / create(site, f"{name}.map")
            if end == "job":
                app.begin(wait_and_exit, app(exit_in_child, data, source))
            else:
                app.address = app(map_and_close, data)
        site.cut()
        os.write(go, b"..")
        for app in apps.values():
            if app.way != "job":
                app.begin(store_and, app.address, *((os._exit, 0) if app.way == "exit" else (app.call, app.fd, fcntl.LOCK_UN)))
        all_wait({name: app for name, app in apps.items() if app.way == "kill-in-unlock"})
        for name, app in apps.items():
            if app.way == "kill-in-unlock":
                app.signal(signal.SIGKILL)
            app.exit_code(name, 15)
        hand_over(site.here)
        for name, app in apps.items():
            with Holder(site.there / name, app.kind):
                (site.there / f"{name}.map").write_text("new".ljust(SIZE))
        site.end_outage()
        equal({name: beginning(site.here / f"{name}.map") for name in apps}, dict.fromkeys(apps, b"new"), "the files")
