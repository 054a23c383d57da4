"""A host that runs `raftctl sync` for the directory app, with a service that is made of shell commands."""

import contextlib
import signal
import subprocess

from harness import Proc, program, wait_for


def files_in(top):
    """{path: contents} of the files that a service sees, or None if they are just being replaced."""
    try:
        found = {}
        for entry in top.iterdir():
            if entry.name.startswith(".raftctl-sync"):
                continue
            if entry.is_dir():
                found.update({f"{entry.name}/{name}": text for name, text in (files_in(entry) or {}).items()})
            elif entry.exists():
                found[entry.name] = entry.read_text()
        return found
    except FileNotFoundError:
        return None


@contextlib.contextmanager
def mounted(kind, path, options):
    path.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "-t", kind, "-o", options, kind, path], check=True)
    try:
        yield path
    finally:
        subprocess.run(["umount", "-l", path], check=True)


class SyncedHost:
    """The file conf steers each STEP: it fails for "bad-STEP", and waits for "hang-STEP" until the file `go` exists."""

    def __init__(self, cluster, name, *options, env=None):
        self.cluster, self.name, self.env, self.proc = cluster, name, env, None
        self.home = cluster.directory / name
        self.home.mkdir(exist_ok=True)
        self.dir, self.state = self.home / "site", self.home / ".site.raftctl-sync"
        self.args = ["sync", "app", self.dir, "--quiet-time", "20ms", "--health-wait", "0", "--health-for", "0", *options]
        for step in "check", "exec", "health":
            self.args += [f"--{step}", f'cd {self.home}; c=$(cat site/conf 2>&-); echo "{step} $c" >>steps; '
                          f'while [ "$c" = hang-{step} -a ! -e go ]; do sleep 0.05; done; [ "$c" != bad-{step} ] || exit 22']

    def once(self, *options, code=0):
        return self.cluster.ctl(*self.args, "--once", *options, code=code)

    def start(self, *options):
        argv = [program("raftctl"), "--cluster", self.cluster.toml, *self.args, *options]
        log = self.cluster.directory / f"{self.name}.log"
        log.unlink(missing_ok=True)
        self.proc = Proc(self.name, argv, log, self.env)
        return self

    def steps(self):
        return (self.home / "steps").read_text().splitlines() if (self.home / "steps").exists() else []

    def wait_step(self, step):
        wait_for(lambda: self.steps()[-1:] == [step], 20, f"the step '{step}' on {self.name}")

    def wait_said(self, text):
        wait_for(lambda: text in self.proc.said(), 20, f"'{text}' in the log of {self.name}")

    def wait_files(self, **files):
        wait_for(lambda: files_in(self.dir) == files, 20, f"{files} on {self.name}")

    def children(self):
        with open(f"/proc/{self.proc.pid}/task/{self.proc.pid}/children") as f:
            return [int(pid) for pid in f.read().split()]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.proc and self.proc.running():
            self.proc.signal(signal.SIGINT)
            self.proc.wait(20)
