"""Processes that make calls for a test, so that a call can wait through an outage while the test continues.

    app = Caller()
    fd = app(os.open, path, os.O_RDWR)      # the result of the call, or the name of its errno
    app.begin(os.write, fd, b"x")           # returns at once
    app.result("the write")

A thread of the test would not do. Each program that the test starts closes the test's open files, and close(2) can wait
behind a waiting write.
"""

import errno
import multiprocessing
import os
import select
import signal
import subprocess
import time

from harness import Failure, check, slow


def serve_calls(connection):
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    while True:
        function, args = connection.recv()
        try:
            connection.send(function(*args))
        except OSError as error:
            connection.send(errno.errorcode[error.errno])


class Caller:
    """Calls functions in a child process. They must be built in, or be defined at the top level of a module.
    The process inherits the input of each Console, so Console.end() needs all Callers to be older."""

    def __init__(self):
        self.connection, of_child = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=serve_calls, args=(of_child,), daemon=True)
        self.process.start()
        of_child.close()
        self.pid = self.process.pid

    def begin(self, function, *args):
        self.connection.send((function, args))
        return self

    def has_answer(self, seconds=0):
        return self.connection.poll(seconds)

    def result(self, what, seconds=20):
        check(self.has_answer(slow(seconds)), f"{what} still waits after {slow(seconds):.0f} s")
        try:
            return self.connection.recv()
        except EOFError:
            raise Failure(f"the process has ended during {what}")

    def __call__(self, function, *args):
        return self.begin(function, *args).result(f"{function.__name__}{args}", 10)

    def signal(self, number):
        os.kill(self.pid, number)

    def exit_code(self, what, seconds=10):
        self.process.join(slow(seconds))
        check(not self.process.is_alive(), f"the process still runs {slow(seconds):.0f} s after {what}")
        return self.process.exitcode

    def end(self):
        self.process.kill()
        self.exit_code("SIGKILL")


class Console:
    """A program that reads commands from its standard input, such as a shell, psql or sqlite3. `echo` is its command
    that prints a word, with {} for the word."""

    END = "end-of-answer"

    def __init__(self, argv, echo, **how):
        self.popen = subprocess.Popen([str(a) for a in argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      bufsize=0, start_new_session=True, **how)
        self.pid, self.echo, self.printed = self.popen.pid, echo, ""

    def begin(self, command):
        try:
            self.popen.stdin.write(f"{command}\n{self.echo.format(self.END)}\n".encode())
        except BrokenPipeError:
            pass  # has_answer() reports the exit
        return self

    def has_answer(self, seconds=0):
        end = time.monotonic() + seconds
        while not self.printed.endswith(f"{self.END}\n"):
            if not select.select([self.popen.stdout], [], [], max(end - time.monotonic(), 0))[0]:
                return False
            more = self.popen.stdout.read(65536).decode(errors="replace")
            self.printed += more or f"\nthe program exited with {self.popen.wait()}\n{self.END}\n"
        return True

    def result(self, what, seconds=20):
        """All that the command has printed."""
        check(self.has_answer(slow(seconds)), f"{what} still waits after {slow(seconds):.0f} s")
        printed, self.printed = self.printed, ""
        return printed.removesuffix(f"{self.END}\n").strip()

    def __call__(self, command, seconds=20):
        return self.begin(command).result(command, seconds)

    def end(self):
        """Close the program's input, and return what it prints until it exits."""
        try:
            return self.popen.communicate(timeout=slow(20))[0].decode(errors="replace").strip()
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.popen.args} still runs {slow(20):.0f} s after the end of its input")


def sqlite(path, **how):
    return Console(["sqlite3", "-batch", "-init", os.devnull, path], ".print {}", **how)


def all_wait(calls, seconds=0.5):
    """Check that no call of {name: Caller or Console} ends within `seconds`."""
    time.sleep(seconds)
    ended = {name: call.result(name) for name, call in calls.items() if call.has_answer()}
    check(not ended, f"these calls did not wait: {ended}")


def results_of(calls):
    return {name: call.result(name) for name, call in calls.items()}
