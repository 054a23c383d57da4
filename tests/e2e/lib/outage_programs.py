"""Real programs that store the records 1, 2, 3 and so on in a directory of a mount, for outages/test_outage_table.py.

    program = Redis(host, other_host, "name", scratch)  # two ManagedHosts with network namespaces, and a local directory
    program.start()                                     # sets the program up
    program.may_store.set()
    ...                                                 # an outage
    program.end_soon()
    program.join()
    program.error                                       # the first error, or None

The servers listen on the loopback address of their host's namespace.
"""

import itertools
import os
import re
import shlex
import shutil
import signal
import sys
import threading
import time
from pathlib import Path

from callers import Console, sqlite
from harness import KERNEL, Proc, check, equal, run, text_of, wait_for
from lock_checks import try_flock

PAUSE_SECONDS = 0.2  # between two records
RECORD_SECONDS = 180  # longer than each outage
RECORDS_AFTERWARDS = 3
PORTS = itertools.count(5000)
GIT = {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_SYSTEM": os.devnull, "GIT_AUTHOR_NAME": "a", "GIT_AUTHOR_EMAIL": "a@example.org",
       "GIT_COMMITTER_NAME": "a", "GIT_COMMITTER_EMAIL": "a@example.org"}


def find(name, *folders):
    path = shutil.which(name, path=os.pathsep.join([*map(str, folders), os.environ["PATH"], "/usr/sbin"]))
    check(path, f"{name} is missing: run scripts/deps.sh test")
    return path


def difference(records, count):
    """How `records` differs from the texts of the numbers 1 to `count`, or None."""
    wanted = [str(number + 1) for number in range(count)]
    lost = [record for record in wanted if record not in records]
    doubled = [record for record in wanted if records.count(record) > 1]
    if lost:
        return f"{len(lost)} of {count} records are lost, first {lost[0]}"
    if doubled:
        return f"{len(doubled)} of {count} records are doubled, first {doubled[0]}"
    return None if records == wanted else f"the {count} records are out of order, or there are others: {records}"


class Program(threading.Thread):
    """A subclass has open(), which returns the Console that stores the records, and command(number), which stores one.
    Its read() returns all records, as the other host sees them after the program has ended."""

    LOGGED_ERROR = None  # a pattern for the lines of its server's log

    def __init__(self, host, other, name, scratch):
        super().__init__(daemon=True)
        self.host, self.other, self.dir, self.other_dir, self.scratch = host, other, host / name, other / name, scratch
        self.console, self.server, self.error, self.count, self.last = None, None, None, 0, None
        self.port, self.may_store = next(PORTS), threading.Event()

    @classmethod
    def prepare(cls, directory):
        """Create in a local directory what all programs of this kind start with."""

    def run(self):
        try:
            self.dir.mkdir()
            self.console = self.open()
            self.may_store.wait()
            while self.count != self.last:
                self.store(self.count + 1)
                self.count += 1
                time.sleep(PAUSE_SECONDS)
            self.close()
            self.check_log()
            self.error = difference(self.read(), self.count)
            self.check_log()
        except Exception as error:
            self.error = self.logged_error() or (str(error).strip() or repr(error)).splitlines()[0]
            self.kill()

    def store(self, number):
        printed = self.console(self.command(number), RECORD_SECONDS)
        check(printed == self.answer(number), printed or "no answer")

    def answer(self, number):
        return ""

    def close(self):
        printed = self.console.end()
        check(not printed, printed)
        if self.server:
            self.stop_server()

    def end_soon(self):
        """Store a few more records, end the program, and check the records."""
        self.last = self.count + 1 + RECORDS_AFTERWARDS

    def pids(self):
        return [process.pid for process in (self.console, self.server) if process and process.popen.poll() is None]

    def kill(self):
        signal_all(with_descendants(self.pids()), signal.SIGKILL)

    # servers

    def copy_template(self):
        done = run(["cp", "-aT", self.template, self.dir], self.scratch, 120)
        check(done.returncode == 0, text_of(done))

    def log_on(self, host):
        return self.scratch / f"on-{host.name}.log"

    def start_server(self, host, argv, ready):
        self.server = Proc(self.TITLE, [*host.inside, *argv], self.log_on(host), {"LC_ALL": "C"}, self.scratch)

        def is_ready():
            check(self.server.running(), f"the server on {host.name} exited: {self.server.said().splitlines()[-1:]}")
            return ready()
        wait_for(is_ready, 60, f"the server on {host.name} to start", every=0.05)

    def stop_server(self):
        check(self.server.running(), f"the server exited with {self.server.popen.poll()}")
        self.server.terminate(60)

    def logged_error(self):
        found = self.server and self.LOGGED_ERROR and re.search(self.LOGGED_ERROR, self.server.said(), re.M)
        return found.group() if found else None

    def check_log(self):
        check(not self.logged_error(), "the server logged an error")

    # shells

    def shell(self, setup=":"):
        console = Console([*self.host.inside, "bash"], "echo {}", cwd=self.scratch, env={**os.environ, **GIT, "LC_ALL": "C"})
        printed = console(f"cd {shlex.quote(str(self.dir))}; {setup}", 60)
        check(not printed, printed)
        return console

    def output_of(self, *argv):
        done = run([*self.other.inside, *argv], self.scratch, 60, GIT)
        check(done.returncode == 0, f"on the other host: {text_of(done)}")
        return done.stdout.decode()


def with_descendants(pids):
    """Parents come before their children."""
    found = list(pids)
    for pid in found:
        try:
            for task in os.listdir(f"/proc/{pid}/task"):
                found += map(int, Path(f"/proc/{pid}/task/{task}/children").read_text().split())
        except (FileNotFoundError, ProcessLookupError):
            pass
    return found


def signal_all(pids, number):
    """Returns the processes that still existed."""
    signalled = []
    for pid in pids:
        try:
            os.kill(pid, number)
            signalled.append(pid)
        except ProcessLookupError:
            pass
    return signalled


class Echo(Program):
    TITLE = "echo >>"

    def open(self):
        return self.shell()

    def command(self, number):
        return f"echo {number} >>records"

    def read(self):
        return (self.other_dir / "records").read_text().split()


class FlockHolder(Echo):
    TITLE = "flock holder"

    def open(self):
        return self.shell("exec 3>>records; flock 3")

    def command(self, number):
        return f"echo {number} >&3"

    def close(self):
        equal(try_flock(self.other_dir / "records"), "EAGAIN", "the other host's attempt to lock the file")
        super().close()


class Git(Program):
    TITLE = "git"

    def open(self):
        return self.shell("git init -q -b main --template= && git config maintenance.auto false")

    def command(self, number):
        return f"echo {number} >file && git add file && git commit -qm {number}"

    def read(self):
        equal(list(self.other_dir.glob(".git/*.lock")), [], "the lock files")
        self.output_of("git", "-C", self.other_dir, "fsck", "--strict")
        return self.output_of("git", "-C", self.other_dir, "log", "--reverse", "--format=%s").split()


class Rsync(Program):
    """Each run adds a record, and replaces a larger file so slowly that an outage usually begins while that file is open."""

    TITLE = "rsync"

    def open(self):
        self.source = self.scratch / "source"
        self.source.mkdir()
        return self.shell()

    def command(self, number):
        (self.source / f"record-{number:05}").write_text(str(number))
        (self.source / "large").write_bytes(os.urandom(100_000 + number))
        return f"rsync -a --bwlimit=200 {shlex.quote(str(self.source))}/ ."

    def read(self):
        equal(sorted(os.listdir(self.other_dir)), sorted(os.listdir(self.source)), "the copied files")
        check((self.other_dir / "large").read_bytes() == (self.source / "large").read_bytes(), "the large file differs")
        return [path.read_text() for path in sorted(self.other_dir.glob("record-*"))]


class Sqlite(Program):
    TITLE, MODE = "SQLite", "delete"

    def open(self):
        console = sqlite(self.dir / "db")
        equal(console(f"pragma journal_mode = {self.MODE}; create table records(n);", 60), self.MODE, "creating the database")
        return console

    def command(self, number):
        return f"insert into records select count(*) + 1 from records; select max(n) - {number} from records;"

    def answer(self, number):
        return "0"

    def read(self):
        verdict, *records = self.output_of("sqlite3", self.other_dir / "db", "pragma integrity_check; select n from records").splitlines()
        equal(verdict, "ok", "the integrity check")
        return records


class SqliteWal(Sqlite):
    TITLE, MODE = "SQLite WAL", "wal"


class Rsyslog(Program):
    TITLE = "rsyslog"
    LOGGED_ERROR = r"^rsyslogd: .*(error|suspended|lost).*"

    def open(self):
        (self.scratch / "rsyslog.conf").write_text(f"""
            module(load="imtcp")
            template(name="bare" type="string" string="%msg%\\n")
            template(name="own" type="string" string="rsyslogd: %msg%\\n")
            ruleset(name="records") {{ action(type="omfile" file="{self.dir}/records" template="bare") }}
            input(type="imtcp" address="127.0.0.1" port="{self.port}" ruleset="records")
            action(type="omfile" file="{self.log_on(self.host)}" template="own")
        """)
        console = self.shell()
        self.start_server(self.host, [find("rsyslogd"), "-n", "-iNONE", "-f", self.scratch / "rsyslog.conf"],
                          lambda: not console(f"exec 3>/dev/tcp/127.0.0.1/{self.port}"))
        return console

    def command(self, number):
        return f"echo '<14>1 - - test - - - {number}' >&3"

    def close(self):
        """rsyslog does not confirm a record, and discards its queue when it exits."""
        records = self.other_dir / "records"
        wait_for(lambda: self.logged_error() or records.exists() and str(self.count) in self.read(), 30, "the last record", every=0.1)
        super().close()

    def read(self):
        return (self.other_dir / "records").read_text().split()


class Redis(Program):
    TITLE = "Redis"
    LOGGED_ERROR = r"(?<=# )(Error|Can't|Short write|Fail to|Bad file|!!! Warning).*"

    def serve(self, host, directory):
        argv = [find("redis-server"), "--bind", "127.0.0.1", "--port", self.port, "--dir", directory, "--appendonly", "yes", "--save", ""]
        self.start_server(host, argv, lambda: "Ready to accept" in self.server.said())

    def open(self):
        self.serve(self.host, self.dir)
        return Console([*self.host.inside, "redis-cli", "-p", self.port], "echo {}")

    def command(self, number):
        return f"rpush records {number}"

    def answer(self, number):
        return str(number)

    def read(self):
        self.serve(self.other, self.other_dir)
        records = self.output_of("redis-cli", "-p", self.port, "lrange", "records", 0, -1).split()
        self.stop_server()
        return records


class Postgres(Program):
    TITLE = "PostgreSQL"
    LOGGED_ERROR = r"(PANIC|FATAL|ERROR): (?!.*administrator command).*|(LOG|WARNING): +(could not|.*terminated by|.*reinitializing).*"
    AS_OWNER = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
    template = None

    @staticmethod
    def tool(name):
        return find(name, *sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True))

    @classmethod
    def prepare(cls, directory):
        """Create a small database in a local directory. Each Postgres starts with a copy of it."""
        initdb, cls.template = cls.tool("initdb"), directory / "data-postgres"
        cls.template.mkdir()
        shutil.chown(cls.template, "postgres", "postgres")
        setup = [f"{command} database {name} {how}" for name in ("template0", "template1")
                 for command, how in (("alter", "is_template false"), ("drop", ""))] + ["create table records(n int)", ""]
        for argv, data in (([initdb, "-D", cls.template, "-A", "trust", "--no-sync", "--no-locale", "--wal-segsize=1"], None),
                           ([cls.tool("postgres"), "--single", "-F", "-D", cls.template, "-c", "exit_on_error=on", "-c", "min_wal_size=2MB",
                             "-c", "max_wal_size=2MB", "postgres"], "\n".join(setup).encode())):
            done = run([*cls.AS_OWNER, *argv], directory, 120, cwd="/", data=data)
            equal(done.returncode, 0, f"exit code of {argv[0]}: {text_of(done)}")

    def serve(self, host, directory):
        settings = ["listen_addresses=127.0.0.1", f"port={self.port}", "unix_socket_directories=", "shared_buffers=2MB",
                    "dynamic_shared_memory_type=sysv"]  # its IPC namespace removes the shared memory, also after a crash
        argv = [*self.AS_OWNER, self.tool("postgres"), "-D", directory, *(f"--{setting}" for setting in settings)]
        self.start_server(host, ["unshare", "--ipc", *argv], lambda: "ready to accept" in self.server.said())

    def psql(self):
        return [self.tool("psql"), "-XqAt", "-h", "127.0.0.1", "-p", self.port, "-U", "postgres"]

    def open(self):
        self.copy_template()
        self.serve(self.host, self.dir)
        return Console([*self.host.inside, *self.psql()], r"\echo {}")

    def command(self, number):
        return f"insert into records values ({number});" + " checkpoint;" * (number % 5 == 0)

    def read(self):
        self.serve(self.other, self.other_dir)
        records = self.output_of(*self.psql(), "-c", "select n from records order by n").split()
        self.stop_server()
        return records


class MariaDb(Program):
    TITLE = "MariaDB"
    LOGGED_ERROR = r"\[ERROR\].*|\[Warning\] InnoDB: (Retry|.*failed).*|InnoDB: Starting crash recovery.*"
    # Small files, and no system tables: the test copies the directory for each event.
    SETTINGS = ["--no-defaults", "--user=root", "--skip-grant-tables", "--innodb-buffer-pool-size=8M", "--innodb-log-file-size=4M",
                "--innodb-data-file-path=ibdata1:3M:autoextend", "--innodb-temp-data-file-path=ibtmp1:3M:autoextend",
                "--innodb-autoextend-increment=1", "--innodb-undo-tablespaces=0", "--innodb-stats-persistent=0"]
    template = None

    @classmethod
    def prepare(cls, directory):
        cls.template = directory / "data-mariadb"
        cls.template.mkdir()
        setup = b"create database db;\ncreate table db.records(n int) engine=innodb;\n"
        done = run([find("mariadbd"), *cls.SETTINGS, f"--datadir={cls.template}", "--bootstrap"], directory, 120, data=setup)
        equal(done.returncode, 0, f"exit code of mariadbd --bootstrap: {text_of(done)}")

    def serve(self, host, directory):
        argv = [find("mariadbd"), *self.SETTINGS, f"--datadir={directory}", "--bind-address=127.0.0.1", f"--port={self.port}", "--socket=",
                f"--tmpdir={self.scratch}"]
        self.start_server(host, argv, lambda: "ready for connections" in self.server.said())

    def client(self):
        return [find("mariadb"), "--no-defaults", "-NBn", "--skip-ssl", "--skip-reconnect", "-h", "127.0.0.1", "-P", self.port, "db"]

    def open(self):
        self.copy_template()
        self.serve(self.host, self.dir)
        return Console([*self.host.inside, *self.client()], "select '{}';")

    def command(self, number):
        return f"insert into records values ({number});"

    def read(self):
        self.serve(self.other, self.other_dir)
        records = self.output_of(*self.client(), "-e", "select n from records order by n").split()
        self.stop_server()
        return records


class Lmdb(Program):
    """LMDB reads through a shared mapping, and writes with pwrite(2). Each record counts the earlier ones."""

    TITLE = "LMDB"
    WRITER = """
import lmdb, sys
db = lmdb.open(sys.argv[1])
for line in sys.stdin:
    if line.strip() != "store":
        print(line, end="", flush=True)
        continue
    with db.begin(write=True) as txn:
        number = sum(1 for _ in txn.cursor()) + 1
        txn.put(b"%06d" % number, str(number).encode().ljust(3000))
    print(number, flush=True)
"""
    READER = "import lmdb, sys; print(*(value.decode() for _, value in lmdb.open(sys.argv[1]).begin().cursor()))"

    def open(self):
        return Console([sys.executable, "-c", self.WRITER, self.dir], "{}")

    def command(self, number):
        return "store"

    def answer(self, number):
        return str(number)

    def read(self):
        return self.output_of(sys.executable, "-c", self.READER, self.other_dir).split()


PROGRAMS = (Postgres, MariaDb, Redis, Sqlite, SqliteWal, Git, Rsync, Rsyslog, Echo, FlockHolder)
if KERNEL >= (6, 6):  # older kernels need the mount option mmap=
    PROGRAMS += (Lmdb,)
