"""A signal that ends a program ends its wait, and so does Ctrl-C at a terminal. Other signals fail no call."""

import os
import signal
import sys
import time

from caches import wait_cached
from callers import all_wait, results_of
from harness import LIBC, check, equal, limit, wait_for
from outage_site import OutageSite, append, checked, read_text, wait_waiting, waiting_seconds, write_once
from saved_copies import status
from terminals import Terminal


def handle(number):
    signal.signal(number, lambda *_: None)


def read_once(fd):
    """Unlike os.read(), this does not repeat the call after EINTR."""
    return checked(LIBC.read(fd, bytes(9), 9))


def open_once(path):
    os.close(checked(LIBC.open(bytes(path), os.O_RDONLY)))


def begin_signalled_calls(site, numbers, is_handled):
    """Begin an outage, and four waiting calls for each signal. One is a write in flight. A write, a read and an open(2) begin during
    the outage. Returns {file name: Caller}. The attribute `number` of a Caller is its signal."""
    apps = {}
    for number in numbers:
        for kind in "sent", "unsent", "read", "open":
            name = f"{number.name}-{kind}"
            (site.there / name).write_text("old")
            app = apps[name] = site.caller()
            app.number, app.kind = number, kind
            app.fd = app(os.open, site.here / name, os.O_RDWR | os.O_APPEND)
            if is_handled:
                app(handle, number)
    site.cut()
    for app in apps.values():
        if app.kind == "sent":
            app.begin(write_once, app.fd, b"+new")
    wait_waiting(site.here)
    # Until then, the mount sends changes to its silent leader, and they arrive when the network is back.
    wait_for(lambda: status(site.here)["connected"] == "no", 15, "the mount to give up its connection", every=0.05)
    for name, app in apps.items():
        calls = {"unsent": (write_once, app.fd, b"+new"), "read": (read_once, app.fd), "open": (open_once, site.here / name)}
        if app.kind in calls:
            app.begin(*calls[app.kind])
    all_wait(apps)
    return apps


@limit(90)
def test_a_signal_that_ends_the_program_ends_its_wait(env):
    with OutageSite(env) as site:
        apps = begin_signalled_calls(site, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL), is_handled=False)
        for app in apps.values():
            app.signal(app.number)
        for name, app in apps.items():
            equal(app.exit_code(name), -app.number, f"the exit code after {name}")
        site.end_outage()
        for name, app in apps.items():
            (site.here / name).open("a").close()
            check(read_text(site.there / name) in ("old", "old+new" if app.kind == "sent" else "old"), f"{name} was written afterwards")


@limit(90)
def test_a_handled_signal_fails_no_call(env):
    """PostgreSQL cancels a query with SIGINT, and panics if a write to its log fails."""
    numbers = signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM, signal.SIGUSR1
    with OutageSite(env, "allow_other") as site:
        apps = begin_signalled_calls(site, numbers, is_handled=True)
        for app in apps.values():
            app.signal(app.number)
        all_wait(apps, 1)
        site.end_outage()
        results = {"sent": 4, "unsent": 4, "read": 3, "open": None}
        equal(results_of(apps), {name: results[app.kind] for name, app in apps.items()}, "the results")
        equal({name: read_text(site.there / name) for name in apps},
              {name: "old+new" if app.kind in ("sent", "unsent") else "old" for name, app in apps.items()}, "the files")


@limit(90)
def test_sigkill_ends_a_wait_that_has_outlasted_a_handled_signal(env):
    """The kernel reports only the first signal of a call to the mount. systemd sends SIGTERM, and later SIGKILL."""
    with OutageSite(env) as site:
        apps = begin_signalled_calls(site, (signal.SIGTERM,), is_handled=True)
        for app in apps.values():
            app.signal(signal.SIGTERM)
        all_wait(apps)
        for app in apps.values():
            app.end()
        site.end_outage()


@limit(90)
def test_sigkill_ends_each_waiter_although_earlier_ones_wait_for_the_same_name_or_directory(env):
    """A process that waits for a lock of the kernel would survive SIGKILL."""
    with OutageSite(env, "allow_other", {"d/unseen": "old", "d/known": "old", "d/removed": "old", "unseen": "old"}) as site:
        top, d = site.here.path, site.here / "d"
        wait_cached(site.here, lambda: (read_text(d / "known"), read_text(d / "removed")))
        site.begin_outage()
        first = {"mkdir": (os.mkdir, d / "new"), "unlink": (os.unlink, d / "removed"), "mkdir at the top": (os.mkdir, top / "new"),
                 "first lookup": (read_text, d / "unseen"), "first lookup at the top": (read_text, top / "unseen")}
        others = {"known name": (read_text, d / "known"), "absent name": (os.stat, d / "absent"), "listing": (os.listdir, d),
                  "listing of the top": (os.listdir, top), "create": (append, d / "log", "x"),
                  "rename": (os.rename, d / "known", top / "moved")}
        staying = {name: site.caller().begin(*call) for name, call in first.items()}
        all_wait(staying)
        killed = {f"{name} {n}": site.caller().begin(*call) for n in (1, 2) for name, call in {**first, **others}.items()}
        all_wait(killed, 1)
        for name, app in reversed(killed.items()):
            app.signal(signal.SIGKILL)
            app.exit_code(f"SIGKILL during {name}", 3)
        all_wait(staying, 0)
        site.end_outage()
        equal(results_of(staying), {**dict.fromkeys(first), "first lookup": "old", "first lookup at the top": "old"}, "the other calls")
        equal(sorted(os.listdir(site.there / "d")), ["known", "new", "unseen"], "the directory")


@limit(90)
def test_ctrl_c_at_a_terminal_ends_the_waits_of_python_and_bash(env):
    """Both handle SIGINT, so the signal alone does not end them."""
    with OutageSite(env, "allow_other", {"d/conf": "old", "d/log": "old"}) as site:
        conf, log = site.here / "d/conf", site.here / "d/log"
        python = Terminal(env.dir, "-Iq", command=sys.executable, env={"TERM": "dumb"})
        bash = Terminal(env.dir, "--norc", command="bash", env={"TERM": "dumb", "PS1": "ready> "})
        python.type(f"import os; fd = os.open('{log}', os.O_WRONLY | os.O_APPEND); print('opened', fd)\n")
        python.expect(r"opened \d+\s+>>> ")
        bash.expect("ready> ")
        site.begin_outage()

        def interrupt(terminal, line, reaction):
            terminal.type(f"{line}\n")
            wait_for(lambda: terminal.popen.pid in waiting_seconds(site.here), 10, f"{line} to wait", every=0.05)
            terminal.type("\x03")
            terminal.expect(reaction, 5)
            time.sleep(0.2)  # a call within 0.1 s would count as part of the interrupted command

        for line in f"open('{conf}').read()", f"os.mkdir('{site.here / 'd/new'}')":
            interrupt(python, line, r"KeyboardInterrupt\s+>>> ")
        # A write that was sent gets ETIMEDOUT, because Python would repeat it after EINTR.
        interrupt(python, "os.write(fd, b'+new')", r"(?s)(KeyboardInterrupt|TimeoutError).*>>> ")
        for line in f"read line <{conf}", f"echo new >{conf}", f"cd {conf.parent}":
            interrupt(bash, line, "ready> ")
        site.end_outage()
        python.type("exit()\n")
        bash.type("exit 0\n")
        equal((python.end(), bash.end()), (0, 0), "the exit codes")
        equal((sorted(os.listdir(site.there / "d")), read_text(site.there / "d/conf")), (["conf", "log"], "old"), "the files")
