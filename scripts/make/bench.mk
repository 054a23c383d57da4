# The benchmarks.

.PHONY: bench bench-release bench-scale bench-small bench-standby bench-witness

## bench: measure the table of docs/reference/performance.md (installs etcd, GlusterFS and Go); BENCH=mount, etcd, trees, sync, distance, gluster or everyday: only these rows
bench: all
	-@scripts/deps.sh bench
	@$(MAKE) --no-print-directory $(B)/holders
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/compare.py $(BENCH)

## bench-release: compare the speed of writes and of distant hosts with the last release; fails if a row is a quarter worse
bench-release: all
	-@scripts/deps.sh bench
	@scripts/build-release.sh $(LAST_RELEASE)
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/compare.py \
		--against "$${RAFTFS_RELEASES:-build/releases}/$(LAST_RELEASE)/bin" overwrite one_writer puts_with_history distance

## bench-scale: thousands of mounts, a million files, and distant hosts (needs root); SCALE=files: only this part
bench-scale: all
	@$(MAKE) --no-print-directory $(B)/holders
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/scale.py $(SCALE)

## bench-standby: what a distant or dead standby costs the writes
bench-standby: all
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/standby.py

## bench-witness: what a distant witness costs the writes, and its memory and disk
bench-witness: all
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/witness.py

## bench-small: run each other script that gives the manual a figure, in a small size (needs root)
bench-small: export RAFTFS_BIN = $(abspath $(BIN))
bench-small: all
	@$(MAKE) --no-print-directory bench-scale SCALE='fleets distance --clients 110 --cached 100'
	@/usr/bin/python3 tests/bench/elections.py --seconds 2 --busy 2 --failovers 1
	@/usr/bin/python3 tests/bench/rollout.py --hosts 4
	@/usr/bin/python3 tests/bench/waiting.py --files 2000 --gib 1 --locks 40
	@/usr/bin/python3 tests/bench/reverting.py --files 1000
