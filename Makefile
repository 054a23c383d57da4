# Builds, runs and tests raftfs. The files in scripts/make/ have the rules, and the other targets.

.PHONY: all up down test test-all test-rest clean help help-all

## all: build bin/raftd, bin/raftctl and bin/raftfs, after installing missing Debian packages
all: deps
	@$(MAKE) $(PARALLEL) $(PROGRAMS) $(HELPER)

## up: build, start three nodes on this machine, and mount ./mnt
up: all
	@MOUNT='$(MOUNT)' CLUSTER='$(CLUSTER)' scripts/up.sh

## down: unmount, and stop the nodes; the data stays
down:
	@MOUNT='$(MOUNT)' CLUSTER='$(CLUSTER)' scripts/down.sh

## test: what to run before a commit; TESTS='unit golden sim e2e' chooses among them
## test-all: make test, and the other seeds and end-to-end tests
## test-rest: only what test-all adds to make test
test test-all test-rest: deps-test
	@$(MAKE) $(PARALLEL) check-programs
	@MODE='$(MODE)' B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' tests/run.py --suite $(SUITE_$@) $(TESTS)
SUITE_test      := quick
SUITE_test-all  := all
SUITE_test-rest := rest

## clean: remove build/ and bin/
clean:
	rm -rf build bin

## help: the most common targets
help:
	@for t in all up down test test-all lint format sim install clean; do grep -h "^## $$t:" Makefile $(PARTS); done | $(AS_TABLE)
	@echo '`make help-all` also lists the long tests, the benchmarks and the releases. The Makefile lists the variables.'

## help-all: all targets
help-all:
	@for f in Makefile $(PARTS); do if grep -q '^## ' $$f; then echo $$f; <$$f $(AS_TABLE); fi; done

# ---- variables ----
#
#   MODE=release|debug|asan|tsan|cov|fuzz   how to build; the outputs are in build/$(MODE)/
#   MOUNT=./mnt   CLUSTER=cluster.toml      for up and down
#   CC=gcc-16 CXX=g++-16                    GCC 16 under another name; scripts/install-gcc.sh installs one
#   EXTRA_FLAGS=, EXTRA_LDFLAGS=            more for the compilers and the linker
#   CCACHE=                                 do not use ccache, although it is installed
#   WERROR=0|1                              whether a warning stops the build; default: only for tests
#   INSTALL_DEPS=0                          only name missing packages, and do not install them
#   V=1                                     show the compilers' commands

MODE    ?= release
MOUNT   ?= ./mnt
CLUSTER ?= cluster.toml

B   := build/$(MODE)
Q   := $(if $(V),,@)
BIN := $(if $(filter release,$(MODE)),bin,$(B)/bin)
# A make that uses all cores, unless the user has chosen a number with -j. A recipe calls it as $(MAKE) $(PARALLEL).
PARALLEL = --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$$(nproc))
AS_TABLE := sed -n 's/^\#\# \([a-z0-9-]*\): /  \1\t/p' | expand -t 22

# Each part may use the variables of the parts before it.
PARTS := $(patsubst %,scripts/make/%.mk,compilers static build install source long-tests newest bench release)
include $(PARTS)
