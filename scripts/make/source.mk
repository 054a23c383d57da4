# Checks and formats the sources, and writes the generated parts of the manual.

.PHONY: lint tidy analyze format man picture

## lint: check the layers and the links of the docs, and run the linters on the newer files
lint: compiler
	@scripts/deps.sh build lint
	@status=0; for check in tests/lint/test_*.py scripts/layers.sh scripts/check_docs.py scripts/check_commands.py scripts/check_excuses.py scripts/lint.py; do \
		$$check || status=1; done; exit $$status

## tidy: make lint, and also banned calls, cppcheck and clang-tidy's slow analyzer
tidy: lint analyze
analyze: deps-dev
	@scripts/tidy.sh

## format: run clang-format on the files that make lint checks
format:
	@scripts/deps.sh lint
	@scripts/lint.py --format

## man: write raftctl's commands into its manual page, from their --help texts
man: all
	scripts/raftctl_man.py $(BIN)/raftctl docs/man/raftctl.1

## picture: README's picture of the status page, from a temporary cluster (installs chromium; needs root)
picture: all deps-test
	@scripts/deps.sh web
	@RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 -B tests/e2e/make_picture.py docs/status-page.png
