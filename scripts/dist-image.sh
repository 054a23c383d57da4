#!/bin/bash
# Turn the archive raftfs-VERSION-linux-ARCH.tar.gz into the container image OUTDIR/raftfs-VERSION-linux-ARCH.oci.tar.
# usage: scripts/dist-image.sh ARCHIVE OUTDIR      (downloads four packages from this Debian's sources)
#
# The result is an OCI image layout with one layer. No program of the image runs here, so this needs neither root
# nor an emulator.
set -euo pipefail
umask 022
tree=$(realpath "$(dirname "$0")/..")

# raftctl runs sh, diff and age. The other applets are for admins and health checks; `busybox NAME` runs the rest.
PACKAGES=(busybox age libc6 tzdata)
APPLETS=(sh diff cat chmod chown cp date df env find grep head id kill ln ls mkdir mv ps rm sed sleep stat tail tar test umount vi)
OCI=application/vnd.oci.image

fail() {
	echo "scripts/dist-image.sh: $*" >&2
	exit 1
}

[ $# -eq 2 ] || fail "usage: scripts/dist-image.sh ARCHIVE OUTDIR"
archive=$1 out=$2
[[ ${archive##*/} =~ ^(raftfs-([0-9.]+)-linux-(amd64|arm64))\.tar\.gz$ ]] ||
	fail "$archive: the name must be raftfs-VERSION-linux-ARCH.tar.gz, with amd64 or arm64"
name=${BASH_REMATCH[1]} version=${BASH_REMATCH[2]} arch=${BASH_REMATCH[3]}
epoch=${SOURCE_DATE_EPOCH:-$(stat -c %Y "$archive")}

work=$(mktemp -d)
trap 'rm -rf "$work" "$out/$name.oci.tar.new"' EXIT
root=$work/root layout=$work/layout

add_raftfs() {
	mkdir -p "$root"/{bin,etc,mnt,root,run,opt/raftfs,var/lib/raftfs}
	mkdir -m 1777 "$root/tmp" "$root/var/tmp"
	tar -xzf "$archive" -C "$root/opt/raftfs" --strip-components 1
	[ -x "$root/opt/raftfs/bin/raftctl" ] || fail "$archive contains no bin/raftctl"
	install -m 0755 "$tree/contrib/container/entrypoint.sh" "$root/bin/entrypoint"
	echo 'root:x:0:0:root:/root:/bin/sh' >"$root/etc/passwd"
	echo 'root:x:0:' >"$root/etc/group"
	echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
}

# apt with its own package lists, so that this machine does not need the image's architecture.
private_apt() {
	apt-get -o "Dir::State::Lists=$work/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$work/cache" \
		-o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o Acquire::Languages=none "$@" >>"$work/apt.log" 2>&1
}

add_tools() (
	mkdir -p "$work"/{lists/partial,cache,debs,debian}
	cd "$work/debs"
	private_apt update || true # a source that does not have these packages may fail
	private_apt download "${PACKAGES[@]}" || { tail "$work/apt.log" >&2; fail "cannot download ${PACKAGES[*]} for $arch"; }
	cd "$work/debian"
	for package in "${PACKAGES[@]}"; do
		dpkg-deb -x ../debs/"$package"_*.deb .
		install -D -m 0644 -t "$root/usr/share/doc/$package" "usr/share/doc/$package/copyright"
		dpkg-deb -f ../debs/"$package"_*.deb Package Version Source Built-Using >"$root/usr/share/doc/$package/version"
	done
	install -D -m 0644 -t "$root/usr/share/common-licenses" /usr/share/common-licenses/{GPL-2,LGPL-2.1}
	# The archive of a test may have programs that are not static, and their libraries.
	if [ -d "$root/opt/raftfs/libraries" ]; then mv "$root/opt/raftfs/libraries" "$root/lib"; else mkdir "$root/lib"; fi
	ln -s lib "$root/lib64"
	find . -type f \( -name 'ld-linux*' -o -name libc.so.6 -o -name libresolv.so.2 \) -exec cp -t "$root/lib" {} +
	find . -type f \( -path '*/bin/busybox' -o -path '*/bin/age*' \) -exec cp -t "$root/bin" {} +
	cp -a usr/share/zoneinfo "$root/usr/share/"
	rm -rf "$root"/usr/share/zoneinfo/{right,posix,localtime}
	for applet in "${APPLETS[@]}"; do
		ln -s busybox "$root/bin/$applet"
	done
)

pack() { tar -c --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$epoch" -C "$@"; } # DIR NAME...
hash_of() { sha256sum <"$1" | cut -d ' ' -f 1; }
blob_path() { echo "blobs/sha256/$(hash_of "$1")"; }
describe() { echo "\"mediaType\": \"$OCI.$2\", \"digest\": \"sha256:$(hash_of "$1")\", \"size\": $(stat -c %s "$1")"; } # FILE TYPE

write_layout() (
	cd "$work"
	tag=localhost/raftfs:$version
	pack "$root" . >layer
	gzip -nk layer
	cat >config <<-END
		{"architecture": "$arch", "os": "linux", "created": "$(date -ud "@$epoch" +%FT%TZ)",
		 "config": {"Entrypoint": ["/bin/entrypoint"], "Env": ["PATH=/opt/raftfs/bin:/bin", "RAFTFS_PRINT_TOKEN=0"],
		            "Volumes": {"/var/lib/raftfs": {}},
		            "Labels": {"org.opencontainers.image.title": "raftfs", "org.opencontainers.image.version": "$version"}},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(hash_of layer)"]}, "history": [{"created_by": "make dist"}]}
	END
	cat >manifest <<-END
		{"schemaVersion": 2, "mediaType": "$OCI.manifest.v1+json", "config": {$(describe config config.v1+json)},
		 "layers": [{$(describe layer.gz layer.v1.tar+gzip)}]}
	END
	for blob in layer.gz config manifest; do
		install -D -m 0644 $blob "$layout/$(blob_path $blob)"
	done
	cat >"$layout/index.json" <<-END
		{"schemaVersion": 2, "manifests": [{$(describe manifest manifest.v1+json),
		 "annotations": {"org.opencontainers.image.ref.name": "$tag", "io.containerd.image.name": "$tag"}}]}
	END
	echo '{"imageLayoutVersion": "1.0.0"}' >"$layout/oci-layout"
	# This file makes the image also an archive in the format of `docker save`.
	cat >"$layout/manifest.json" <<-END
		[{"Config": "$(blob_path config)", "RepoTags": ["$tag"], "Layers": ["$(blob_path layer.gz)"]}]
	END
)

add_raftfs
add_tools
write_layout
mkdir -p "$out"
pack "$layout" oci-layout index.json manifest.json blobs >"$out/$name.oci.tar.new"
mv "$out/$name.oci.tar.new" "$out/$name.oci.tar"
echo "$out/$name.oci.tar"
