# What is built from what.

.PHONY: programs compiler deps deps-test deps-dev deps-ci check-programs

MAINS    := src/raftd/main.c src/raftctl/main.c fuse/start/main.c
LIB_SRC  := $(filter-out $(MAINS),$(wildcard src/*/*.c src/*/*/*.c src/*/*/*/*.c fuse/*.c fuse/*/*.c fuse/*/*/*.c))
LIB_OBJ  := $(LIB_SRC:%.c=$(B)/%.o) $(patsubst %.cc,$(B)/%.o,$(wildcard vendor/*/*.cc))
LIB      := $(B)/libraftfs.a
PROGRAMS := $(BIN)/raftd $(BIN)/raftctl $(BIN)/raftfs
HELPER   := $(BIN)/mount.raftfs

SUPPORT_OBJ := $(patsubst %.c,$(B)/%.o,$(wildcard tests/support/*.c))
SUPPORT     := $(B)/libsupport.a
UNIT        := $(patsubst tests/unit/%.c,$(B)/tests/%,$(wildcard tests/unit/test_*.c))
GOLDEN_OBJ  := $(patsubst %.c,$(B)/%.o,$(wildcard tests/golden/*.c))
SIM_OBJ     := $(patsubst %.c,$(B)/%.o,$(wildcard tests/sim/*.c))
GOLDEN      := $(if $(GOLDEN_OBJ),$(B)/golden)
SIM         := $(if $(SIM_OBJ),$(B)/simulator)
FUZZERS     := $(patsubst tests/fuzz/%.c,$(B)/%,$(wildcard tests/fuzz/fuzz_*.c))

.DELETE_ON_ERROR:
.SECONDARY:

## programs: like all, but without installing packages; for packagers
programs: $(PROGRAMS) $(HELPER)

compiler:
	@scripts/check-compiler.sh '$(CC)' '$(CXX)'
deps deps-test deps-dev deps-ci: compiler
deps:
	@scripts/deps.sh build
deps-test:
	@scripts/deps.sh build test
deps-dev:
	@scripts/deps.sh build test dev
deps-ci:
	@scripts/deps.sh build test lint archive

# mount(8)'s helper is the mount under another name.
$(BIN)/mount.raftfs: $(BIN)/raftfs
	$(Q)ln -sf raftfs $@

$(BIN)/raftd: $(B)/src/raftd/main.o $(LIB)
$(BIN)/raftctl: $(B)/src/raftctl/main.o $(LIB)
$(BIN)/raftctl: private LDLIBS := $(CTL_LIBS)
$(BIN)/raftfs: $(B)/fuse/start/main.o $(LIB)
$(PROGRAMS) $(UNIT) $(GOLDEN) $(SIM): $(STATIC_DEPS) Makefile scripts/make/compilers.mk scripts/make/static.mk scripts/make/build.mk
$(PROGRAMS):
	@mkdir -p $(@D)
	$(if $(V),,@echo '  LD   $@';) $(CC) $(LDFLAGS) -o $@ $(filter %.o,$^) $(LIB) $(LDLIBS) $(if $(STATIC),-Xlinker --dependency-file=$@.inputs)

$(LIB): $(LIB_OBJ)
$(SUPPORT): $(SUPPORT_OBJ)
$(LIB) $(SUPPORT):
	@echo '  AR   $@'; rm -f $@
	$(Q)$(AR) rcs $@ $^

# Before anything is compiled: are the libraries new enough?
$(B)/libraries.ok: scripts/check-libraries.sh | compiler
	@mkdir -p $(@D)
	$(Q)scripts/check-libraries.sh $(CXX) -std=$(CXX_STD) $(EXTRA_FLAGS)
	@touch $@

# Objects depend on the file `flags`, which is written again only if the compiler's version or the commands have changed.
COMPILE_C   := $(CC) $(CPPFLAGS) $(CFLAGS)
COMPILE_CXX := $(CXX) $(CPPFLAGS) $(CXXFLAGS)
FLAGS       := $(strip $(shell $(CC) -dumpversion 2>/dev/null) $(COMPILE_C) $(COMPILE_CXX))
ifneq ($(file <$(B)/flags),$(FLAGS))
.PHONY: $(B)/flags
endif
$(B)/flags: | $(B)/libraries.ok
	@printf %s '$(subst ','\'',$(FLAGS))' >$@

# The objects do not contain the path of this tree, so ccache can use them for every clone.
RELATIVE = -fdebug-prefix-map="$$PWD"=.
run_compiler = $(CCACHE) $(1) $(RELATIVE) -c -o $@ $<

# A newer compiler has new warnings, which must not stop users and packagers. For all other targets, a warning is an error.
USER_GOALS := all programs install install-files up down deb dist archive archive-% sysroot clean $(PROGRAMS) $(HELPER)
export WERROR ?= $(if $(filter-out $(USER_GOALS),$(MAKECMDGOALS)),1,0)
# Both kinds of builds share their objects, also in ccache, because both first compile with -Werror. If that fails with WERROR=0,
# the file is compiled again, and NAME.o.warned remains. With WERROR=1, an object that has such a file is out of date.
ifeq ($(WERROR),0)
compile = if $(call run_compiler,$(1)) 2>$@.warned; then cat $@.warned >&2; rm $@.warned; \
	else $(call run_compiler,$(1) -Wno-error); fi
else
compile = $(call run_compiler,$(1)) && rm -f $@.warned
.PHONY: warned
$(basename $(shell find $(B) -name '*.o.warned' 2>/dev/null)): warned
endif

$(B)/%.o: %.c $(B)/flags
	@mkdir -p $(@D)
	$(if $(V),,@echo '  CC   $@';) $(call compile,$(COMPILE_C))
$(B)/%.o: %.cc $(B)/flags
	@mkdir -p $(@D)
	$(if $(V),,@echo '  CXX  $@';) $(call compile,$(COMPILE_CXX))

# ---- the programs of the tests ----

$(B)/tests/test_%: $(B)/tests/unit/test_%.o $(SUPPORT) $(LIB)
	@mkdir -p $(@D)
	$(if $(V),,@echo '  LD   $@';) $(CC) $(TEST_LINKER) $(LDFLAGS) -o $@ $(filter %.o,$^) $(SUPPORT) $(LIB) $(TESTLIBS) $(LDLIBS)
$(B)/tests/test_slow_disk: $(filter-out %/main.o,$(SIM_OBJ))
$(B)/tests/test_sim_lost_logs: $(B)/tests/sim/watch_ancestry.o
$(B)/tests/test_net: LDFLAGS += -Wl,--wrap=getaddrinfo
$(B)/tests/test_store_cost: LDFLAGS += -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc
$(B)/golden: $(GOLDEN_OBJ) $(SUPPORT) $(LIB)
	@mkdir -p $(@D)
	$(if $(V),,@echo '  LD   $@';) $(CC) $(TEST_LINKER) $(LDFLAGS) -o $@ $(filter %.o,$^) $(SUPPORT) $(LIB) $(LDLIBS)
$(B)/simulator: $(SIM_OBJ) $(SUPPORT) $(LIB)
	@mkdir -p $(@D)
	$(if $(V),,@echo '  LD   $@';) $(CC) $(TEST_LINKER) $(LDFLAGS) -o $@ $(filter %.o,$^) $(SUPPORT) $(LIB) $(LDLIBS)

$(B)/holders: $(B)/tests/bench/holders.o $(LIB)
	$(if $(V),,@echo '  LD   $@';) $(CC) $(LDFLAGS) -o $@ $< $(LIB) $(LDLIBS)

# The fuzzers are only compiled, so that a change that breaks them fails without `make fuzz`.
## check-programs: build the programs and all tests, but run nothing
check-programs: $(PROGRAMS) $(HELPER) $(UNIT) $(GOLDEN) $(SIM) $(B)/holders $(FUZZERS:$(B)/%=$(B)/tests/fuzz/%.o)

-include $(shell find $(B) -type f -name '*.d' 2>/dev/null)
