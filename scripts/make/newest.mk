# Builds and tests raftfs with libraries that are newer than Debian's.

.PHONY: test-newest newest-programs

NEWEST_TOOLCHAIN ?= build/newest-toolchain
NEWEST_B     := build/newest
NEWEST_MAIN  := $(abspath $(NEWEST_TOOLCHAIN))/main
NEWEST_SSL   := $(abspath $(NEWEST_TOOLCHAIN))/openssl
NEWEST_UNIT  := $(patsubst tests/unit/%.c,$(NEWEST_B)/tests/%,$(wildcard tests/unit/test_engine*.c tests/unit/test_*tls.c))
# The environment has its own compiler, which finds that environment's libraries and none of the host. -O1 saves time.
NEWEST_BUILD := MODE=release B=$(NEWEST_B) BIN=$(NEWEST_B)/bin WERROR=1 MODE_FLAGS_release='-O1 -g0' \
	CC=$(NEWEST_MAIN)/bin/gcc CXX=$(NEWEST_MAIN)/bin/g++ CXX_LIBS=-lstdc++ TEST_LINKER= TESTLIBS='$(filter-out -lsubunit,$(TESTLIBS))' \
	EXTRA_FLAGS=-I$(NEWEST_SSL)/include EXTRA_LDFLAGS='-L$(NEWEST_SSL)/lib -Wl,-rpath,$(NEWEST_SSL)/lib'

# Objects do not depend on the headers of libraries, so an update of the toolchain removes them.
newest-programs: deps-test
	@scripts/newest-toolchain.sh '$(abspath $(NEWEST_TOOLCHAIN))'
	@cmp -s '$(NEWEST_TOOLCHAIN)/versions' $(NEWEST_B)/versions || rm -rf $(NEWEST_B)
	@install -D -m 0644 '$(NEWEST_TOOLCHAIN)/versions' $(NEWEST_B)/versions
	@$(MAKE) $(PARALLEL) -k $(NEWEST_BUILD) programs $(NEWEST_UNIT)

## test-newest: test the engine and a cluster with the newest libraries (micromamba installs them in NEWEST_TOOLCHAIN)
test-newest: newest-programs
	@$(MAKE) $(PARALLEL) $(PROGRAMS) $(HELPER)
	@status=0; for t in $(NEWEST_UNIT); do CK_DEFAULT_TIMEOUT=120 $$t || status=1; done; \
	E2E_DISK=memory USUAL_BIN='$(abspath $(BIN))' RAFTFS_BIN='$(abspath $(NEWEST_B))/bin' \
		/usr/bin/python3 tests/e2e/run.py -v -k 'test_with_tls|valid_certificate|cert_makes|each_rocksdb' test_tls.py mixed_libraries.py && \
	exit $$status
