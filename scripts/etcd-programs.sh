#!/bin/sh
# Install the programs that `make test-programs` runs, unless DIRECTORY/bin has them.
#
# usage: scripts/etcd-programs.sh DIRECTORY
# docs/guide/etcd.md names these versions.
set -eu

dir=${1:?usage: scripts/etcd-programs.sh DIRECTORY}
missing=
for program in kubeadm kube-apiserver kube-controller-manager kube-scheduler vault coredns traefik; do
	[ -x "$dir/bin/$program" ] || missing="$missing $program"
done
[ -n "$missing" ] || exit 0

if ! command -v micromamba >/dev/null; then
	echo "$0: $dir/bin lacks:$missing. They come from conda-forge, and micromamba is missing.
Install micromamba, or name a directory whose bin/ has the programs: make test-programs ETCD_PROGRAMS=DIRECTORY" >&2
	exit 1
fi
# `create` would replace an environment that exists.
if [ -d "$dir/conda-meta" ]; then action=install; else action=create; fi
micromamba "$action" --yes --quiet --prefix "$dir" --override-channels --channel conda-forge \
	kubernetes-server=1.34.3 kubernetes-node=1.34.3 vault=2.0.1 coredns=1.8.4 traefik=3.7.1
