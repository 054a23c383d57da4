#!/bin/bash
# Print everything that the result of a stage depends on: its files with their hashes, and the variables that affect it.
# usage: scripts/stage-inputs.sh TARGET
# A stage depends on all files except the pages of the manual, unless the tables below say otherwise.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C
target=${1:?usage: scripts/stage-inputs.sh TARGET}

# The files that the stage does not read.
pages=(':!*.md' ':!docs')
case $target in
lint | test-manual | test-packages) unread=() ;;
sim | sim-fresh | sim-mutants | fuzz | tsan) unread=("${pages[@]}" ':!tests/e2e' ':!tests/bench' ':!tests/deb') ;;
soak | heavy | exercise | bench* | test-systemd | test-*upgrade | test-kernels | test-platforms | test-programs | test-recipes | \
	test-s3 | test-web | test-alarms | test-archive* | test-deb | test-readme)
	unread=("${pages[@]}" ':!tests/sim' ':!tests/unit' ':!tests/golden' ':!tests/mutants' ':!tests/lint') ;;
*) unread=("${pages[@]}") ;;
esac

# The pages whose examples the stage runs. Only their headings, code blocks and the lines in `runs` count.
runs='^(#|    )'
case $target in
test-readme | test-archive) examples=(README.md docs/guide/install.md) ;;
test-recipes) examples=(examples/recipes/README.md docs/guide/deploy.md) ;;
test-programs) examples=(docs/guide/etcd.md) ;;
test-s3) examples=(docs/guide/backups.md) ;;
test-deb) examples=(docs/guide/mount.md) ;;
test-containers) examples=(docs/guide/containers.md) ;;
test-platforms) examples=(docs/guide/containers.md docs/guide/{security,monitoring,disks}.md) runs+='|zfs create' ;;
test-web) examples=(docs/reference/alerts.md) runs='^\|' ;;
known-bugs) examples=(tests/mutants/README.md) runs='^\|' ;;
heavy | test-rest) examples=(docs/reference/alerts.md) runs='^\|' ;;
test-*upgrade | test-systemd | bench-release) examples=(docs/guide/upgrades.md) runs='^\| [0-9]' ;;
*) examples=() ;;
esac

print_inputs() { # from the index in GIT_INDEX_FILE
	git ls-files --stage -- . "${unread[@]}"
	[[ $target != test-archive* && $target != test-deb* ]] || git ls-files -- '*.md' docs # these stages ship the pages
	git grep --cached -m1 '^## [0-9]' -- CHANGELOG.md || [ $? = 1 ] # the version of the programs
	[ ${#examples[@]} = 0 ] || git grep --cached -E "$runs" -- "${examples[@]}" || [ $? = 1 ]
}

# A private index gives the hashes and modes of the working tree, with the files that are not committed yet.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
objects=$(git rev-parse --path-format=absolute --git-path objects)
export GIT_INDEX_FILE=$scratch/index GIT_OBJECT_DIRECTORY=$scratch GIT_ALTERNATE_OBJECT_DIRECTORIES=$objects
git read-tree HEAD
case $target in
test-readme | test-debian* | *-packages) print_inputs ;; # these stages clone the last commit
esac
git add --all
print_inputs

of_make=$(git grep --cached -hoE '\$\([A-Z0-9_]+\)' -- Makefile scripts/make | tr -cd 'A-Z0-9_\n' | sort -u | paste -sd'|') || true
env | grep -E "^((E2E|SIM|CK|RAFTFS|UNIT|ASAN|TSAN|UBSAN)_\w+|KERNELS|ROUNDS|EMULATOR|$of_make)=" | grep -vx WERROR=1 | sort || true
