#!/bin/bash
# Checks that each patch in tests/mutants still applies. Changes no file.
# The context must match exactly. Otherwise a patch that only adds lines would apply anywhere.
set -u
cd "$(dirname "$0")/../.." || exit 2
patches=(tests/mutants/*.patch tests/mutants/*/*.patch) stale=0
for file in "${patches[@]}"; do
	patch --dry-run --force --fuzz=0 --quiet -p1 <"$file" && continue
	echo "FAIL $file no longer applies: make the same error in today's code, and save its git diff there"
	stale=$((stale + 1))
done
echo "$((${#patches[@]} - stale)) of ${#patches[@]} mutants apply"
[ "$stale" -eq 0 ]
