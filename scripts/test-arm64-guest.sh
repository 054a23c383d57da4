#!/bin/bash
# Mount raftfs from the arm64 archive on Debian's arm64 kernel, in a QEMU guest that has only busybox and no network device.
# usage: scripts/test-arm64-guest.sh ARCHIVE [UNIT-TEST...]      (after `make archive`; build/guest-arm64/ caches the kernel)
set -euo pipefail
cd "$(dirname "$0")/.."
archive=${1:?usage: scripts/test-arm64-guest.sh ARCHIVE [UNIT-TEST...]}
guest=$PWD/build/guest-arm64
export APT_CONFIG=$PWD/build/sysroot-arm64/apt.conf

if [ ! -e "$guest/ready" ]; then
	rm -rf "$guest"
	mkdir -p "$guest"
	kernel=$(apt-cache depends linux-image-cloud-arm64 | awk '$1 == "Depends:" { print $2 }')
	env -C "$guest" apt-get -qq download "$kernel" busybox-static
	for deb in "$guest"/*.deb; do dpkg-deb -x "$deb" "$guest"; done
	touch "$guest/ready"
fi

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
mkdir -p "$work"/root/{dev,etc,proc,mnt,run,tmp,unit}
echo 'root:x:0:0::/:/bin/sh' >"$work/root/etc/passwd"
for test in "${@:2}"; do cp "$test" "$work/root/unit/"; done
tar -C "$work/root" --strip-components=1 -xf "$archive"
find "$guest" -path '*/bin/busybox' -exec cp {} "$work/root/bin/" \;
find "$guest" -name 'fuse.ko*' -exec xz -dcf {} \; >"$work/root/fuse.ko"
cat >"$work/root/init" <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc && mount -t devtmpfs dev /dev && ip link set lo up
[ ! -s fuse.ko ] || insmod fuse.ko
sh -exc 'raftctl cluster start -d --no-auto-restart
	raftfs /mnt --cluster cluster.toml
	echo blue >/mnt/color
	[ "$(raftctl get color)" = blue ]
	cp /bin/busybox /mnt/
	raftctl get busybox | cmp - /bin/busybox
	raftctl status
	umount /mnt
	raftctl cluster stop
	find /unit -type f | xargs -rn 1 env
	echo "mounted on $(uname -m), Linux $(uname -r)"'
poweroff -f
END
chmod +x "$work/root/init"
(cd "$work/root" && find . | qemu-aarch64-static bin/busybox cpio -o -H newc) >"$work/initrd"
# With -icount, the guest's clock counts instructions, so a busy host causes no timeouts.
timeout --foreground 900 qemu-system-aarch64 -M virt -cpu cortex-a72 -icount shift=0 -m 3G -nodefaults -nic none -display none -no-reboot \
	-kernel "$guest"/boot/vmlinuz-* -initrd "$work/initrd" -append 'console=ttyAMA0 loglevel=1 panic=-1 mitigations=off cryptomgr.notests' \
	-serial stdio </dev/null | tee "$work/log"
grep -q '^mounted on aarch64' "$work/log"
