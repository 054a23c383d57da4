"""Hosts with their own kernel and disks: Debian with systemd in QEMU. `make test-platforms` installs their packages.

    with Guest(env.dir) as guest:       # its address is guest.ip, and the test's address is TEST_IP
        guest.install_raftfs()
        guest.must("raftctl init")
        guest.power_off()
        guest.boot()

The first Guest moves the test's process into a new network namespace, which has no route to the outside. So start servers after it.
scripts/guest-image.sh lists the packages of a guest; their services are disabled. The second disk, /dev/vdb, is empty.

The processor is emulated, so a boot is slow. Therefore a new guest resumes from a cached snapshot with memory.
Commands go through a serial port to QEMU's guest agent, so they also work while the guest's network is cut.
"""

import base64
import fcntl
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import threading
import time
from contextlib import suppress
from pathlib import Path

from harness import LIBC, TREE, Failure, Proc, check, equal, program, slow, wait_for

TEST_IP = "10.78.0.1"
SELINUX = "lsm=selinux enforcing=1"
FOR_EMULATION = ("mitigations=off init_on_alloc=0 norandmaps cryptomgr.notests no_timer_check tsc=reliable nowatchdog preempt=none "
                 "rcupdate.rcu_expedited=1 rcutree.jiffies_till_first_fqs=25 rcutree.jiffies_till_next_fqs=25 transparent_hugepage=never "
                 "sysctl.kernel.sched_autogroup_enabled=1")  # otherwise a node's high priority would starve the commands
DISKS = ("root.qcow2", "second.qcow2")
CLONE_NEWNET = 0x40000000


def output_of(*argv):
    """Run a program on this machine. It must succeed."""
    return subprocess.run(list(map(str, argv)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


@functools.cache
def find_image():
    return Path(output_of(TREE / "scripts/guest-image.sh"))


@functools.cache
def enter_own_network():
    equal(LIBC.unshare(CLONE_NEWNET), 0, "the result of unshare(2)")
    for line in ("link set lo up", "link add guests address 52:54:00:00:01:00 up type bridge", f"address add {TEST_IP}/24 dev guests"):
        output_of("ip", *line.split())


class Channel:
    """A connection to QEMU's monitor or to the guest agent. Both speak the QEMU Machine Protocol."""

    def __init__(self, name):
        self.socket, self.lock = socket.socket(socket.AF_UNIX), threading.Lock()
        wait_for(lambda: self.socket.connect_ex(f"\0{name}") == 0, 30, f"QEMU to listen on {name}")
        self.socket.settimeout(slow(200))  # the agent responds only after the boot
        self.lines = self.socket.makefile("rb")

    def call(self, command, arguments=None):
        with self.lock:
            self.socket.sendall(json.dumps({"execute": command, "arguments": arguments or {}}).encode() + b"\n")
            for answer in map(json.loads, self.lines):
                check("error" not in answer, f"{command}: {answer}")
                if "return" in answer:
                    return answer["return"]
        raise Failure(f"QEMU has ended during {command}")

    def close(self):
        self.lines.close()
        self.socket.close()


class Guest:
    """Use it in a `with` statement. The guests of a test need different numbers, from 1 to 9.
    If `origin` is a snapshot of another guest, this guest boots from a copy of its disks, but with its own name and address."""

    def __init__(self, directory, number=1, kernel_options="", origin=None):
        self.name, self.ip, self.mac = f"guest{number}", f"10.78.0.1{number}", f"52:54:00:00:00:0{number}"
        self.directory, self.kernel_options, self.origin = Path(directory), kernel_options, origin
        self.files = self.directory / f"data-{self.name}"
        self.files.mkdir(parents=True)
        self.image = find_image()  # may need the machine's real network
        enter_own_network()
        output_of("ip", "tuntap", "add", self.name, "mode", "tap")
        output_of("ip", "link", "set", self.name, "master", "guests", "up")

    def __enter__(self):
        if self.origin:
            self._copy_disks(self.origin)
            self.boot()
        else:
            self.restore(self._find_booted_snapshot())
            self.set_clock()
        return self

    def __exit__(self, kind, value, tb):
        if kind is not None:
            with suppress(Failure, OSError):
                self.resume()
                self.agent.socket.settimeout(slow(20))
                (self.directory / f"{self.name}-journal.log").write_text(self.run("journalctl -n 500", 20).stdout)
        self.power_off()
        output_of("ip", "link", "delete", self.name)

    # commands and files

    def run(self, script, seconds=120):
        """Run a script as root with `bash -e`. Returns a CompletedProcess with text. A background job must redirect its output."""
        as_after_login = f"umask 022; unset INVOCATION_ID JOURNAL_STREAM; {script}"
        job = self.agent.call("guest-exec", {"path": "/bin/bash", "arg": ["-ec", as_after_login], "capture-output": True})

        def ended():
            status = self.agent.call("guest-exec-status", job)
            return status["exited"] and status
        status = wait_for(ended, seconds, f"'{script}' in {self.name}", every=0.2)
        output = (base64.b64decode(status.get(key, "")).decode(errors="replace") for key in ("out-data", "err-data"))
        return subprocess.CompletedProcess(script, -status["signal"] if "signal" in status else status["exitcode"], *output)

    def must(self, script, seconds=120):
        """Like run(), but the script must succeed. Returns its standard output."""
        done = self.run(script, seconds)
        check(done.returncode == 0, f"'{script}' in {self.name} has ended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def eventually(self, script, seconds=120):
        """Repeat a script until it succeeds. Returns its standard output."""
        end = time.monotonic() + slow(seconds)
        while (done := self.run(script, seconds)).returncode != 0:
            check(time.monotonic() < end, f"'{script}' in {self.name} still ends with {done.returncode}: {done.stdout}{done.stderr}")
            time.sleep(0.5)
        return done.stdout.strip()

    def write(self, path, text):
        self.must(f"mkdir -p {shlex.quote(os.path.dirname(path))}; printf %s {shlex.quote(text)} >{shlex.quote(path)}")

    def copy_in(self, source, folder):
        """Copy a file or a tree into a folder of the guest."""
        def send():
            with server.accept()[0] as connection:
                subprocess.run(["tar", "-cC", Path(source).parent, Path(source).name], stdout=connection, check=True)

        check(os.path.exists(source), f"{source} is missing")
        with socket.create_server((TEST_IP, 0)) as server:
            threading.Thread(target=send, daemon=True).start()
            self.must(f"mkdir -p {shlex.quote(folder)}; tar -xB -b 512 -C {shlex.quote(folder)} --no-overwrite-dir "
                      f"--keep-directory-symlink </dev/tcp/{TEST_IP}/{server.getsockname()[1]}")

    def install_raftfs(self):
        """Install the programs under test and their units, as `make install PREFIX=/usr` does."""
        stage = self.files / "raftfs"
        programs = [program(name) for name in ("raftd", "raftfs", "raftctl")]
        output_of("env", "-u", "MAKEFLAGS", "make", "-sC", TREE, "install-files", "PREFIX=/usr", f"DESTDIR={stage}",
                  f"PROGRAMS={' '.join(programs)}")
        shutil.rmtree(stage / "usr/share")
        output_of("strip", *(stage / "usr/bin").iterdir())
        # The programs must run with the guest's own libstdc++ and libgcc.
        libraries = " ".join(set(re.findall(r"^\s*(?!libstdc|libgcc)lib\S+ => (/\S+)", output_of("ldd", *programs), re.M)))
        for library in self.must(f"for file in {libraries}; do [ -e $file ] || echo $file; done").split():
            output_of("install", "-D", library, stage / "usr/lib/x86_64-linux-gnu" / Path(library).name)
        self.copy_in(stage / "usr", "/")
        paths = " ".join(f"/{path.relative_to(stage)}" for path in stage.rglob("*"))
        self.must(f"! selinuxenabled || restorecon -F {paths}; systemd-sysusers raftfs.conf; systemd-tmpfiles --create raftfs.conf; sync")

    def set_clock(self):
        """Set the guest's clock, which stops while the guest is paused or saved."""
        self.must(f"date -s @{time.time() + 0.2}")

    # power

    def boot(self):
        """Switch the guest on. Returns when it runs commands; other services may still be starting."""
        self._start_qemu()
        try:
            self.agent.call("guest-ping")
        except TimeoutError:
            raise Failure(f"{self.name} has not booted; its console shows: {self.qemu.said()[-1500:]}") from None

    def power_off(self):
        """Cut the power. The guest loses everything that its kernel has not written to the disks."""
        self.qemu.kill()
        self.monitor.close()
        self.agent.close()

    def reboot(self):
        """Shut down cleanly, and boot."""
        self.agent.call("guest-exec", {"path": "/bin/systemctl",
                                       "arg": ["--no-block", "--job-mode=replace-irreversibly", "start", "poweroff.target"]})
        equal(self.qemu.wait(600, "the shutdown"), 0, "the exit code of QEMU")
        self.power_off()
        self.boot()

    def pause(self):
        self.monitor.call("stop")

    def resume(self):
        self.monitor.call("cont")

    # snapshots

    def save(self):
        """Take a snapshot of the disks and the memory, and return its folder. The guest pauses meanwhile."""
        def is_saved():
            progress = self.monitor.call("query-migrate")
            check(progress["status"] != "failed", f"cannot save {self.name}: {progress}")
            return progress["status"] == "completed" and (snapshot / "memory").exists()

        snapshot = self.files / f"snapshot-{time.monotonic_ns()}"
        snapshot.mkdir()
        self.pause()
        self.monitor.call("migrate-set-parameters", {"max-bandwidth": 1 << 40})
        self.monitor.call("migrate", {"uri": f"exec:cd {snapshot.name} && cat >part && mv part memory"})
        wait_for(is_saved, 120, f"the snapshot of {self.name}", every=0.05)
        for disk in DISKS:
            shutil.copy(self.files / disk, snapshot)
        self.resume()
        return snapshot

    def restore(self, snapshot):
        """Continue from a snapshot. The guest must be off."""
        self._copy_disks(snapshot)
        self._start_qemu("-S", "-incoming", f"exec:cat {shlex.quote(str(snapshot / 'memory'))}")
        wait_for(lambda: self.monitor.call("query-status")["status"] == "paused", 120, f"the memory of {self.name}", every=0.05)
        self.resume()

    def _copy_disks(self, snapshot):
        for disk in DISKS:
            shutil.copy(snapshot / disk, self.files)

    def _find_booted_snapshot(self):
        settings = repr([output_of("qemu-system-x86_64", "--version"), self._qemu_options()])
        snapshot = self.image / f"booted-{hashlib.sha256(settings.encode()).hexdigest()[:12]}"
        with open(f"{snapshot}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not snapshot.exists():
                output_of("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.image / "root.img", self.files / DISKS[0])
                output_of("qemu-img", "create", "-f", "qcow2", self.files / DISKS[1], "4G")
                self.boot()
                self.must("systemctl is-system-running --wait || { systemctl --failed; false; }; udevadm settle; sync")
                shutil.rmtree(f"{snapshot}.new", ignore_errors=True)
                os.rename(shutil.move(self.save(), f"{snapshot}.new"), snapshot)
                self.power_off()
        return snapshot

    def _qemu_options(self):
        kernel = (f"console=ttyS0 quiet panic=-1 lsm=capability {FOR_EMULATION} "
                  f"systemd.hostname={self.name} address={self.ip}/24 {self.kernel_options}")
        # A socket with an abstract name belongs to the test's network namespace.
        options = f"""-nodefaults -display none -no-reboot -accel tcg -cpu Nehalem,+rdrand -m 2G -serial stdio -device vmgenid
            -netdev tap,id=net,ifname={self.name},script=no,downscript=no -device virtio-net,netdev=net,mac={self.mac},romfile=
            -chardev socket,id=monitor,path={self.name}-monitor,abstract=on,server=on,wait=off -mon monitor,mode=control
            -chardev socket,id=agent,path={self.name}-agent,abstract=on,server=on,wait=off
            -device virtio-serial,max_ports=2 -device virtserialport,chardev=agent""".split()
        for disk in DISKS:
            options += ["-drive", f"file={disk},format=qcow2,if=virtio,cache=unsafe"]
        return [*options, "-kernel", self.image / "kernel", "-initrd", self.image / "initrd", "-append", kernel]

    def _start_qemu(self, *options):
        self.qemu = Proc(self.name, ["qemu-system-x86_64", *self._qemu_options(), *options],
                         self.directory / f"{self.name}-console.log", cwd=self.files)
        self.monitor, self.agent = Channel(f"{self.name}-monitor"), Channel(f"{self.name}-agent")
        self.monitor.call("qmp_capabilities")
