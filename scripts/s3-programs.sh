#!/bin/sh
# Install the S3 server and the newer rclone that `make test-s3` runs, unless DIRECTORY/bin has them.
#
# usage: scripts/s3-programs.sh DIRECTORY
set -eu

dir=${1:?usage: scripts/s3-programs.sh DIRECTORY}
if [ -x "$dir/bin/weed" ] && [ -x "$dir/bin/rclone" ]; then exit 0; fi

if ! command -v micromamba >/dev/null; then
	echo "$0: $dir/bin lacks weed or rclone. They come from conda-forge, and micromamba is missing.
Install micromamba, or name a directory whose bin/ has the programs: make test-s3 S3_PROGRAMS=DIRECTORY" >&2
	exit 1
fi
# `create` would replace an environment that exists.
if [ -d "$dir/conda-meta" ]; then action=install; else action=create; fi
micromamba "$action" --yes --quiet --prefix "$dir" --override-channels --channel conda-forge seaweedfs=4.18 rclone=1.73.3
