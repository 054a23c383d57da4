"""mount -o remount. mount(8) runs in a mount namespace of its own, with the helper in /usr/sbin and an fstab of the test."""

import os
import shlex
import signal
import subprocess
from contextlib import contextmanager
from pathlib import Path

from handovers import hand_over, raftfs_of, status_of
from harness import BIN, Mount, Proc, check, equal, errno_of, program, run, text_of, wait_for


class Machine:
    def __init__(self, env, pid, toml):
        self.env, self.pid, self.toml = env, pid, toml
        self.path, self.fstab = env.dir / "mnt", env.dir / "fstab"
        self.seen = Path(f"/proc/{pid}/root{self.path}")  # the mount, for this process

    def run(self, *argv):
        return run(["nsenter", f"--mount=/proc/{self.pid}/ns/mnt", *argv], self.env.dir, env={"PATH": "/usr/sbin:/usr/bin"})

    def succeeds(self, *argv):
        done = self.run(*argv)
        equal(done.returncode, 0, f"exit code of {argv}: {text_of(done)}")
        return text_of(done)

    def write_fstab(self, options, type="raftfs"):
        self.fstab.write_text(f"{self.toml} {self.path} {type} {options} 0 0\n" if options else "")

    def mount(self, options):
        self.write_fstab(options)
        self.succeeds("mount", "-T", self.fstab, self.path)

    def remount(self, options=""):
        equal(self.succeeds("mount", "-T", self.fstab, "-o", f"remount,{options}", self.path), "", "what a remount says")

    def flags(self):
        return self.succeeds("findmnt", "-no", "OPTIONS", self.path)

    def refuses(self, options, reason):
        before, done = self.flags(), self.run("mount", "-T", self.fstab, "-o", f"remount,{options}", self.path)
        check(done.returncode != 0 and reason in text_of(done), f"remount,{options} exits with {done.returncode}: {text_of(done)}")
        equal(self.flags(), before, f"the mount's flags after the refusal of {options}")
        return text_of(done)

    def write(self):
        return errno_of((self.seen / "f").write_text, "x")

    def switches_between_ro_and_rw(self):
        before = self.flags()
        for options, outcome in ("", "ok"), ("ro", "EROFS"), ("ro", "EROFS"), ("rw", "ok"):
            self.remount(options)
            equal(self.write(), outcome, f"a write after remount,{options}")
        equal(self.flags(), before, "the mount's flags")


@contextmanager
def machine(env, tls=False):
    layer = env.dir / "layer"
    for folder in layer, env.dir / "mnt":
        folder.mkdir()
    script = f"""mount -t tmpfs none {layer}; mount -t tmpfs none /run; ln -s {BIN}/raftfs {BIN}/mount.raftfs {layer}
                 mount -t overlay overlay -o lowerdir={layer}:/usr/sbin /usr/sbin; echo ready; exec sleep infinity"""
    with env.cluster(1, start=False) as cluster:
        if tls:
            cluster.certify()
        cluster.start()
        cluster.wait_ready()
        holder = Proc("mount namespace", ["unshare", "--mount", "sh", "-ec", script], env.dir / "namespace.log")
        wait_for(lambda: holder.said() == "ready\n", 10, "the mount namespace")
        host = Machine(env, holder.pid, cluster.toml)
        try:
            yield cluster, host
        finally:
            host.run("umount", "-l", host.path)
            holder.kill()


def remount(env, mount, options, prefix=()):
    """Call the helper as mount(8) does, for a mount of the harness."""
    return run([*prefix, program("mount.raftfs"), mount.args[2], mount.path, "-o", f"remount,nosuid,nodev,{options}"], env.dir)


def test_a_remount_with_a_line_in_fstab(env):
    options = "_netdev,nofail,x-systemd.after=a.service,nosuid,noatime,allow_other,read=available,timeout=60"
    with machine(env) as (_, host):
        host.mount(options)
        host.switches_between_ro_and_rw()
        host.succeeds("mount", host.toml, host.path, "-o", f"remount,{options}", "-t", "raftfs")  # as systemd does
        host.write_fstab(options.replace("60", "1m").replace("nofail", "cache=64M"), "fuse.raftfs")
        host.switches_between_ro_and_rw()


def test_set_user_id_programs_and_devices_need_an_option(env):
    with machine(env) as (_, host):
        for options, flags in ("defaults", {"nosuid", "nodev"}), ("allow_suid", {"nodev"}), ("allow_suid,allow_dev", set()):
            host.mount(options)
            equal(set(host.flags().split(",")) & {"nosuid", "nodev"}, flags, f"the flags with {options}")
            host.write_fstab("defaults")  # as after an upgrade from 1.3.0
            host.switches_between_ro_and_rw()
            host.succeeds("umount", host.path)


def test_a_remount_without_a_line_in_fstab(env):
    with machine(env) as (_, host):
        host.write_fstab(None)
        for start in (["raftfs", host.path, "--cluster", host.toml, "-o", "allow_other,noexec,timeout=60,mmap=*.db"],
                      ["mount", "-t", "raftfs", host.toml, host.path, "-o", "_netdev,sync,dirsync,noatime,read=local"]):
            host.succeeds(*start)
            host.switches_between_ro_and_rw()
            host.refuses("ro,hard", "--take-over")
            host.refuses("ro,nosymfollow", "unmount and mount again")
            host.succeeds("umount", host.path)


def test_other_changes_are_refused_and_the_advice_works(env):
    with machine(env) as (_, host):
        host.mount("noexec,timeout=60")
        for options in "allow_suid", "exec", "acl", "subdir=d", "cache=off", "hard,allow_other":
            check("--take-over" not in host.refuses(f"ro,{options}", "unmount and mount again"), f"{options} suggests --take-over")
        host.refuses("ro,no_such_option", "unknown option")
        host.succeeds("mount", "-s", "-T", host.fstab, "-o", "remount,no_such_option", host.path)
        host.succeeds("mount", "-f", "-T", host.fstab, "-o", "remount,ro", host.path)
        equal(host.write(), "ok", "a write after mount -f")
        for options in "noexec", "noexec,uid=7":  # Ansible edits fstab, and then remounts
            host.write_fstab(options)
            host.succeeds(*shlex.split(host.refuses("", "--take-over").splitlines()[-1]))
            host.remount()
        equal(os.stat(host.seen / "f").st_uid, 7, "the owner that the mount shows")
        host.toml = env.dir / "other.toml"
        host.write_fstab("noexec,uid=7")
        host.refuses("ro", "cluster file")


def test_ro_waits_for_no_writer_and_rw_ends_an_initial_ro(env):
    with machine(env) as (_, host):
        host.mount("ro")
        host.remount()
        equal(host.write(), "EROFS", "a write")
        host.remount("rw")
        with open(host.seen / "f", "w"):
            host.refuses("ro", "open for writing")
        host.remount()
        equal(host.write(), "EROFS", "a write with the options of fstab")


def test_mounts_that_cannot_switch_refuse(env):
    with machine(env, tls=True) as (cluster, host):
        cluster.ctl("set", "f", "x")
        cluster.certificate("reader", "web")
        for options, refused, reason in ((f"ro,at={cluster.last()}", "rw", "shows the past"), ("notify", "ro", "notify"),
                                         (f"ro,cert={cluster.tls}/reader-web.pem,key={cluster.tls}/reader-web.key", "rw", "reader")):
            host.mount(options)
            for line in options, None:
                host.write_fstab(line)
                host.remount()
                host.refuses(refused, reason)
            host.succeeds("umount", host.path)


def test_a_mount_that_can_read_old_data_never_becomes_writable(env):
    with machine(env) as (_, host):
        for mode in "read=local", f"read=available,saved={env.dir}/data-saved":
            host.mount(f"ro,{mode}")
            for line in f"ro,{mode}", None:
                host.write_fstab(line)
                host.refuses("rw", "must stay read-only")
            host.succeeds("mount", "-i", "-o", "remount,rw", host.path)
            equal(host.write(), "EROFS", "a write after a remount that has bypassed raftfs")
            host.succeeds("umount", host.path)
        host.mount("ro,notify")
        host.remount()
        host.refuses("rw", "notify")
        equal(host.write(), "EROFS", "a write on a mount with ro and notify")
        host.succeeds("umount", host.path)
        host.mount("rw")
        host.refuses("read=available", "needs ro")


def test_the_successor_of_a_mount_that_the_kernel_treats_as_writable_reads_no_old_data(env):
    """Release 1.3.0 allowed such a remount, so programs may be writing."""
    with env.cluster(1) as cluster:
        m = cluster.mount("a", "ro,read=local")
        equal(run(["mount", "-i", "-o", "remount,rw,nosuid,nodev", m.path], env.dir).returncode, 0, "exit code of the remount")
        for n in range(2):
            hand_over(m)
            equal([status_of(m, key) for key in ("reads", "ignored_option", "lease")], ["linearizable", "read=local", "off"], "the status")
            equal(errno_of(os.mkdir, m / str(n)), "ok", "a change")


def test_ro_outlasts_a_handover_and_a_crash(env):
    with env.cluster(1) as cluster:
        m = Mount(env.dir, "a", ["--cluster", cluster.toml], env={"RAFTFS_STANDBY": "1"})
        equal(remount(env, m, "ro").returncode, 0, "exit code of the remount")
        for args in [], ["--cluster", cluster.toml, "-o", "ro"]:
            hand_over(m, *args)
            equal(errno_of(os.mkdir, m / "d"), "EROFS", f"a change after --take-over {args}")
        equal(remount(env, m, "rw").returncode, 0, "exit code of the remount")
        m.proc.kill()
        wait_for(lambda: errno_of(os.mkdir, m / "d") == "ok", 10, "a change after the guardian's restart")
        equal(remount(env, m, "ro").returncode, 0, "exit code of a remount after the restart")
        equal(errno_of(os.rmdir, m / "d"), "EROFS", "a change")
        os.kill(raftfs_of(m), signal.SIGINT)


def test_a_remount_needs_root_and_a_running_mount(env):
    with env.cluster(1) as cluster:
        m = cluster.mount()
        done = remount(env, m, "ro", ["setpriv", "--bounding-set=-sys_admin"])
        check(done.returncode == 32 and "only root" in text_of(done), f"without the right to mount: {text_of(done)}")
        equal(errno_of(os.mkdir, m / "d"), "ok", "a change")
        m.proc.kill()
        done = remount(env, m, "rw")
        check(done.returncode == 32 and "has ended" in text_of(done), f"for a dead mount: {text_of(done)}")
        subprocess.run(["umount", m.path], check=True)
        done = remount(env, m, "rw")
        check(done.returncode == 32 and "no raftfs is mounted" in text_of(done), f"without a mount: {text_of(done)}")
        del cluster.mounts["a"]
