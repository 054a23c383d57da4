# The benchmarks.

.PHONY: bench bench-release bench-scale bench-standby bench-witness

## bench: measure the table of docs/reference/performance.md (installs etcd and Go); BENCH=mount, etcd or trees: only these rows
bench: all
	-@scripts/deps.sh bench
	@$(MAKE) --no-print-directory $(B)/holders
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/compare.py $(BENCH)

## bench-release: compare the speed of writes with the last release; fails if a row is a quarter worse
bench-release: all
	-@scripts/deps.sh bench
	@scripts/build-release.sh $(LAST_RELEASE)
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/compare.py \
		--against "$${RAFTFS_RELEASES:-build/releases}/$(LAST_RELEASE)/bin" overwrite one_writer puts_with_history

## bench-scale: 1,000 clients, a million files, and distant hosts (needs root); SCALE=files: only this part
bench-scale: all
	@$(MAKE) --no-print-directory $(B)/holders
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/scale.py $(SCALE)

## bench-standby: what a distant or dead standby costs the writes
bench-standby: all
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/standby.py

## bench-witness: what a distant witness costs the writes, and its memory and disk
bench-witness: all
	@B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/bench/witness.py
