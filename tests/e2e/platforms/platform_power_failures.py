"""A host with its own kernel loses power during writes. Its data is on LUKS, Btrfs or ZFS, or is protected by SELinux."""

import os

from guest_clusters import cluster_with
from guests import DISKS, SELINUX, Guest
from harness import check, equal, limit
from manual_examples import block_of

SECURITY = "docs/guide/security.md"


def check_data_is_on(guest, source, kind):
    equal(guest.must("findmnt -nro SOURCE,FSTYPE -T /var/lib/raftfs/nodes"), f"{source} {kind}", "the file system of the node's data")


def encrypt_as_in_the_manual(guest):
    key = "/etc/cryptsetup-keys.d/raftfs.key"  # systemd reads this file instead of asking for the passphrase
    guest.write(key, "passphrase")
    guest.must(r"printf 'label: gpt\nname=swap,size=64M\nname=raftfs\n' | sfdisk -q /dev/vdb; udevadm settle")
    erase, unlock, make_file_system = block_of(SECURITY, "cryptsetup luksFormat")
    guest.must(f"{erase} -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 <{key}; {unlock} <{key}; {make_file_system}")
    for path in "/etc/crypttab", "/etc/fstab":
        guest.write(path, "\n".join([*block_of(SECURITY, f"# {path}"), ""]))
    guest.must("mkdir /var/lib/raftfs; systemctl daemon-reload; mount /var/lib/raftfs")


@limit(900)
def test_data_on_ext4_survives_while_selinux_is_enforced(env):
    label = "system_u:object_r:etc_t:s0"
    with Guest(env.dir, kernel_options=SELINUX) as guest, cluster_with(guest) as cluster:
        cluster.survive_power_failure()
        check_data_is_on(guest, "/dev/vda", "ext4")
        equal(guest.must("getenforce"), "Enforcing", "the mode of SELinux")
        guest.must("systemctl reload raftfs@mnt-raft; systemctl restart raftfs@mnt-raft; raftctl backups now")
        equal(guest.must("stat -c %C /mnt/raft/files"), "system_u:object_r:fusefs_t:s0", "the default label")
        guest.must(f"raftfs /media --cluster /etc/raftfs/cluster.toml -o context={label} &>/dev/null")
        equal(guest.must("stat -c %C /media/files"), label, "the label with context=")
        journal = guest.must("journalctl -o cat").splitlines()
        equal([line for line in journal if "avc:" in line and "raft" in line], [], "what SELinux has denied")


@limit(900)
def test_data_on_zfs_survives(env):
    with Guest(env.dir) as guest:
        guest.must("modprobe zfs; systemctl enable --no-reload zfs.target zfs-import.target zfs-import-cache zfs-mount")
        guest.must("zpool create -O compression=on -m /var/lib/raftfs tank /dev/vdb")
        with cluster_with(guest) as cluster:
            guest.must("zfs snapshot tank@joined")
            cluster.survive_power_failure()
            check_data_is_on(guest, "tank", "zfs")


@limit(900)
def test_data_on_btrfs_survives(env):
    with Guest(env.dir) as guest:
        guest.write("/etc/fstab", "/dev/vdb /var/lib/raftfs btrfs compress=zstd 0 0\n")
        guest.must("mkfs.btrfs -q /dev/vdb; mount --mkdir /var/lib/raftfs")
        with cluster_with(guest) as cluster:
            guest.must("btrfs subvolume snapshot -r /var/lib/raftfs /var/lib/raftfs/.snapshot")
            cluster.survive_power_failure()
            check_data_is_on(guest, "/dev/vdb", "btrfs")


@limit(900)
def test_data_on_luks_survives_and_is_encrypted(env):
    secret, control = os.urandom(16).hex(), os.urandom(16).hex()
    with Guest(env.dir) as guest:
        encrypt_as_in_the_manual(guest)
        with cluster_with(guest) as cluster:
            (cluster.a / "secret").write_text(secret)
            cluster.survive_power_failure()
            check_data_is_on(guest, "/dev/mapper/raftfs", "ext4")
            equal(guest.must("lsblk -nro TYPE,MOUNTPOINT /dev/mapper/swap"), "crypt [SWAP]", "the swap")
            guest.must(f"grep -rqFf /mnt/raft/secret /var/lib/raftfs; echo {control} >/root/control; sync")
            disks = b"".join((guest.files / disk).read_bytes() for disk in DISKS)
            check(control.encode() in disks, "the images of the disks do not show a file that is not encrypted")
            check(secret.encode() not in disks, "the images of the disks show a file of the cluster")
