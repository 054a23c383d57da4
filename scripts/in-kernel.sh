#!/bin/bash
# Run a command as root on one of Debian's kernels, in a QEMU guest without a network device, and exit with its status.
# usage: scripts/in-kernel.sh [--zfs] KERNEL COMMAND...      (after `scripts/deps.sh kernels`; amd64 only)
# KERNEL is a series, such as 6.1, `default`, or the name of a package (guest-kernel.sh).
# With --zfs, OpenZFS is loaded, and the guest has zfs and zpool (guest-zfs.sh).
# The command starts in this tree. The guest sees the tree, /usr, /etc and /var, and keeps its changes to them in memory.
# Its /tmp is an empty ext4.
#
# The processor is emulated, and the guest's clock counts its instructions. So a slow or busy host causes no timeouts.
# environment: GUEST_SECONDS (3600) limits the real time; RAFTFS_*, E2E_* and B are passed to the command
set -euo pipefail
cd "$(dirname "$0")/.."
zfs=
if [ "${1:-}" = --zfs ]; then
	shift
	zfs=$(scripts/guest-zfs.sh "${1:-}") || exit 125
fi
package=${1:?usage: scripts/in-kernel.sh [--zfs] KERNEL COMMAND...}
shift

fail() {
	echo "scripts/in-kernel.sh: $*" >&2
	exit 125
}

kernel=$(scripts/guest-kernel.sh "$package") || exit 125
package=${kernel##*/}

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
folders=(/usr /etc /var "$PWD")

if [ -n "$zfs" ]; then
	folders+=("$zfs")
	install -Dt "$work/lib/modules/${package#linux-image-}" "$zfs"/modules/*
	cp "$kernel"/lib/modules/*/modules.{order,builtin*} "$work"/lib/modules/*/
	depmod -b "$work" "${package#linux-image-}"
fi

list_modules() {
	local modprobe=(modprobe -S "${package#linux-image-}" --show-depends -a)
	"${modprobe[@]}" -d "$kernel" virtio_pci virtio_blk 9pnet_virtio 9p crc32c_generic ext4 overlay fuse ${zfs:+loop}
	[ -z "$zfs" ] || "${modprobe[@]}" -d "$work" zfs
}

# The initramfs has busybox, the modules that mounting needs, and the command.
mkdir -p "$work/root/bin"
find "$kernel" -path '*/bin/busybox' -exec cp {} "$work/root/bin/" \;
list_modules | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | nl -n rz |
	while read -r n file; do xz -dcf "$file" >"$work/root/$n.ko"; done
{
	for name in "${!RAFTFS_@}" "${!E2E_@}" ${B:+B}; do printf 'export %s=%q\n' "$name" "${!name}"; done
	[ -z "$zfs" ] || printf 'cp -rsf %q/sbin /usr && cp -rsf %q/lib/*-gnu /usr/lib && ' "$zfs/usr" "$zfs/usr"
	# ZFS expects a write to need 24 times its size, as with RAID-Z and deduplication. In a tiny pool, each write would then wait for a commit.
	[ -z "$zfs" ] || printf 'echo 2 >/sys/module/zfs/parameters/spa_asize_inflation && '
	printf 'cd %q &&' "$PWD"
	printf ' %q' "$@"
} >"$work/root/command"
printf '%s\n' "${folders[@]}" /usr/lib/modules >"$work/root/folders"
cat >"$work/root/init" <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /dev /new && mount -t proc proc /proc && mount -t devtmpfs dev /dev
for module in /*.ko; do insmod $module 2>/dev/null; done
mount -t tmpfs -o mode=755 root /new && cd /new && mkdir proc sys dev run root tmp
mount -t ext4 /dev/vda tmp && chmod 1777 tmp
n=0
while read -r folder; do
	n=$((n + 1)) && mkdir -p /lower$n .upper$n .work$n ".$folder"
	mount -t 9p -o trans=virtio,version=9p2000.L,msize=512000,ro,cache=loose folder$n /lower$n
	mount -t overlay -o lowerdir=/lower$n,upperdir=/new/.upper$n,workdir=/new/.work$n overlay ".$folder"
done </folders
for folder in bin sbin lib lib64; do ln -s usr/$folder $folder; done
mount -t proc proc proc && mount -t sysfs sys sys && mount --move /dev dev && mount -t tmpfs run run
mkdir dev/pts dev/shm && mount -t devpts pts dev/pts && mount -t tmpfs shm dev/shm && ln -s /proc/self/fd dev/fd
for stream in 0:in 1:out 2:err; do ln -s /proc/self/fd/${stream%:*} dev/std${stream#*:}; done
ip link set lo up && hostname guest && echo 127.0.0.1 localhost guest >etc/hosts && cp /command .
export PATH=/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8
# stty waits until a serial port has sent its output.
exec switch_root /new /bin/sh -c 'stty -onlcr; echo "Linux $(uname -r)"; bash /command </dev/null; echo $? >/dev/ttyS1
	stty -onlcr; stty -F /dev/ttyS1 -onlcr; dmesg -D; echo b >/proc/sysrq-trigger'
END
chmod +x "$work/root/init"
(cd "$work/root" && find . | bin/busybox cpio -o -H newc 2>/dev/null) >"$work/initrd"
truncate -s 6G "$work/disk"
mkfs.ext4 -qF -E lazy_itable_init=0 "$work/disk"

options=(-accel tcg -icount shift=0 -cpu Nehalem -smp 1) # with -icount, a second processor makes the guest of QEMU 7.2 stall
n=0
for folder in "${folders[@]}" "$kernel/lib/modules"; do
	n=$((n + 1))
	options+=(-virtfs "local,path=$folder,mount_tag=folder$n,security_model=none,readonly=on,multidevs=remap")
done
timeout --foreground "${GUEST_SECONDS:-3600}" qemu-system-x86_64 -nodefaults -nic none -display none -no-reboot -m 3G "${options[@]}" \
	-kernel "$kernel"/boot/vmlinuz-* -initrd "$work/initrd" \
	-append 'console=ttyS0 loglevel=1 panic=-1 mitigations=off init_on_alloc=0' \
	-drive "file=$work/disk,format=raw,if=virtio,cache=unsafe" -serial stdio -serial "file:$work/status" </dev/null ||
	fail "QEMU has failed, or $package still ran after ${GUEST_SECONDS:-3600} s"
status=$(tr -dc 0-9 <"$work/status")
[ -n "$status" ] || fail "$package has stopped before the command ended"
exit "$status"
