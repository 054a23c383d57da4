#!/bin/sh
# Install Traefik for `make test-recipes`, unless DIRECTORY/bin has it. Debian has no package of it.
#
# usage: scripts/recipe-programs.sh DIRECTORY
set -eu

dir=${1:?usage: scripts/recipe-programs.sh DIRECTORY}
[ ! -x "$dir/bin/traefik" ] || exit 0

if ! command -v micromamba >/dev/null; then
	echo "$0: $dir/bin lacks traefik. It comes from conda-forge, and micromamba is missing.
Install micromamba, or name a directory whose bin/ has the program: make test-recipes RECIPE_PROGRAMS=DIRECTORY" >&2
	exit 1
fi
# `create` would replace an environment that exists.
if [ -d "$dir/conda-meta" ]; then action=install; else action=create; fi
micromamba "$action" --yes --quiet --prefix "$dir" --override-channels --channel conda-forge traefik=3.7.1
