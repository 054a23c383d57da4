"""A machine that boots real systemd with systemd-nspawn, and runs raftfs@.service."""

import os
import shutil
import signal
import subprocess
from contextlib import contextmanager, suppress
from pathlib import Path

import harness
from bystanders import install
from harness import Proc, Skipped, check, slow, wait_for
from releases import programs_of

UNIT = "raftfs@mnt-raft"
SHIPPED = "contrib/systemd/raftfs@.service"
CGROUPS = ["/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"]
MASKED = ["systemd-firstboot.service", "systemd-sysusers.service", "ldconfig.service", "systemd-tmpfiles-setup.service",
          "systemd-journal-catalog-update.service", "systemd-sysctl.service", "systemd-binfmt.service", "timers.target"]
UNITS = {
    "test.target": f"[Unit]\nRequires=basic.target\nAfter=basic.target\nWants={UNIT}.service app.path\n",
    "raftfs@.service.d/test.conf": "[Service]\nEnvironment=MORE_OPTIONS=notify\nWatchdogSec=3\n",
    # The recipe of docs/guide/mount.md. systemd reads the mount for both units, and no line orders them after the mount.
    "app.path": "[Path]\nPathChanged=/mnt/raft/app.env\n",
    "app.service": "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nEnvironmentFile=/mnt/raft/app.env\n"
                   "ExecStart=/bin/sh -c 'echo $COLOR >/srv/color'\n",
    "busy.service": "[Service]\nExecStart=/bin/sh -c 'while sleep 0.05; do systemctl start app; done'\n",
    # A container's view of the mount, and a program with a lock.
    "box.service": "[Service]\nType=exec\nBindPaths=/mnt/raft:/media\nExecStart=/bin/sleep infinity\n",
    "holder.service": "[Service]\nExecStart=/usr/bin/flock /mnt/raft/lock /bin/sleep infinity\n",
}


class Machine:
    def __init__(self, directory, cluster):
        self.root, self.init, self.cluster = directory / "data-machine", None, cluster
        self.groups = [Path(f"{top}/raftfs-e2e-{os.getpid()}") for top in CGROUPS if os.path.exists(f"{top}/cgroup.procs")]
        files = {"raftfs/cluster.toml": cluster.toml.read_text(), "os-release": "ID=debian\n", "machine-id": os.urandom(16).hex() + "\n",
                 "passwd": "root:x:0:0::/root:/bin/sh\n", "group": "root:x:0:\n", **{f"systemd/system/{k}": v for k, v in UNITS.items()}}
        for name, text in files.items():
            (self.root / "etc" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / "etc" / name).write_text(text)
        for name in ("usr", "mnt/raft", "media", "opt", "srv", "var"):
            (self.root / name).mkdir(parents=True)
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        for name in MASKED:
            (self.root / "etc/systemd/system" / name).symlink_to("/dev/null")

    def install(self, release=None):
        """Install today's programs and unit, or those of an earlier release."""
        install(programs_of(release) if release else harness.BIN, self.root / "opt/bin")
        unit = (programs_of(release).parent if release else harness.TREE) / SHIPPED
        (self.root / "etc/systemd/system/raftfs@.service").write_text(unit.read_text().replace("@bindir@", "/opt/bin"))

    def boot(self):
        script = "".join(f"mkdir {g}; echo 0 >{g}/cgroup.procs; " for g in self.groups) + 'mount -t tmpfs tmpfs /run; exec "$@"'
        nspawn = ["systemd-nspawn", "-qbD", self.root, "--register=no", "--keep-unit", "--bind-ro=/usr", "--bind=/dev/fuse",
                  "--console=read-only", "systemd.unit=test.target"]
        self.proc = Proc("systemd-nspawn", ["unshare", "--mount", "sh", "-ec", script, "-", *nspawn], self.root.parent / "console.log",
                         {"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"})

        def find_init():
            check(self.proc.running(), f"systemd-nspawn has ended: {self.proc.said()}")
            children = Path(f"/proc/{self.proc.pid}/task/{self.proc.pid}/children").read_text().split()
            return next((int(pid) for pid in children if os.path.exists(f"/proc/{pid}/root/run/systemd/private")), None)
        self.init = wait_for(find_init, 40, "systemd")
        self.wait_settled()

    def run(self, script):
        return subprocess.run(["nsenter", "-t", str(self.init), "-m", "-u", "-i", "-p", "-r", "-w", "timeout", "-s", "KILL", str(slow(20)),
                               "sh", "-ec", script], stdin=subprocess.DEVNULL, capture_output=True, text=True)

    def must(self, script):
        done = self.run(script)
        check(done.returncode == 0, f"'{script}' has ended with {done.returncode} (-9: no answer): {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def eventually(self, script):
        wait_for(lambda: self.run(script).returncode == 0, 30, f"'{script}'", every=0.05)

    def main_pid(self, unit=UNIT):
        return self.must(f"systemctl show -P MainPID {unit}")

    def wait_settled(self, old_pid="0"):
        """Wait until another raftfs is the main process and serves the mount."""
        self.eventually(f"systemctl -q is-active {UNIT}; pid=$(systemctl show -P MainPID {UNIT}); [ $pid != {old_pid} ]; "
                        'grep -qx "pid: $pid" /mnt/raft/.raft/status')

    def replace_raftfs(self, script):
        pid = self.main_pid()
        self.must(f"pid={pid}; {script}")
        self.wait_settled(pid)

    def start_users(self):
        self.must("systemctl start box holder")
        self.eventually("! flock -n /mnt/raft/lock true")

    def check_users(self, has_lock):
        self.must(f"grep -q COLOR /proc/{self.main_pid('box')}/root/media/app.env; [ $(grep -c fuse.raftfs /proc/mounts) = 1 ]")
        check(not has_lock or self.run("flock -n /mnt/raft/lock true").returncode == 1, "the lock is lost")

    def close(self):
        if self.init is not None:
            (self.root.parent / "journal.log").write_text(self.run(f"journalctl -n 60 -u {UNIT}").stdout)
            self.run("umount -c -f -l /mnt/raft")  # a process that waits for the mount cannot always be killed
            with suppress(ProcessLookupError):
                os.kill(self.init, signal.SIGKILL)
            self.proc.wait(30)
        for group in self.groups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)


@contextmanager
def booted(env, release=None):
    if os.geteuid() != 0 or not shutil.which("systemd-nspawn") or harness.TLS:
        raise Skipped("it needs root, systemd-nspawn, and a cluster without TLS")
    with env.cluster(1) as cluster:
        cluster.ctl("set", "app.env", "COLOR=blue")
        machine = Machine(env.dir, cluster)
        try:
            machine.install(release)
            machine.boot()
            yield cluster, machine
        finally:
            machine.close()
