# The compilers, their flags for each MODE, and the libraries.

# The compilers of scripts/install-gcc.sh come first, also for the scripts that make runs.
OWN_GCC := .gcc/bin
export PATH := $(CURDIR)/$(OWN_GCC):$(PATH)
find_tool = $(or $(wildcard $(OWN_GCC)/$(1)),$(1))
CC  := $(if $(filter fuzz,$(MODE)),clang-22,$(call find_tool,gcc))
CXX := $(if $(filter fuzz,$(MODE)),clang++-22,$(call find_tool,g++))
CCACHE := $(shell command -v ccache)

MODE_FLAGS_release := -O2 -g
MODE_FLAGS_debug   := -O0 -g3
# -g1 is enough for the files and lines in a report, and compiles faster. For a debugger, add EXTRA_FLAGS=-g2.
MODE_FLAGS_asan    := -O1 -g1 -fsanitize=address,undefined -fno-sanitize-recover=undefined \
		      -fno-omit-frame-pointer
MODE_FLAGS_tsan    := -O1 -g -fsanitize=thread -fno-omit-frame-pointer
MODE_FLAGS_cov     := -O0 -g --coverage
MODE_FLAGS_fuzz    := -O1 -g -fsanitize=fuzzer-no-link,address,undefined
MODE_FLAGS         := $(MODE_FLAGS_$(MODE)) $(EXTRA_FLAGS)

WARN := -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wswitch-enum \
	-Wvla -Wformat=2 -Werror
# Only gcc checks these two. clang also rejects nested initializers that end early, and text_vprint().
WARN += $(if $(findstring clang,$(CC)),-Wno-missing-field-initializers -Wno-format-nonliteral)
VERSION  := $(shell sed -n 's/^\#\# *\([0-9][0-9.]*\).*/\1/p' CHANGELOG.md | head -1)
CPPFLAGS := -D_GNU_SOURCE -DRAFTFS_VERSION='"$(VERSION)"' -MMD -MP
CFLAGS   := -std=c23 -pthread -fsigned-char $(WARN) $(MODE_FLAGS)
CXX_STD  := c++23
CXXFLAGS := -std=$(CXX_STD) -Wall -Wextra -Werror $(MODE_FLAGS)
LDFLAGS  := -pthread $(MODE_FLAGS) -Wl,--as-needed $(EXTRA_LDFLAGS)

compiler_file = $(filter /%,$(shell $(CXX) -print-file-name=$(1) 2>/dev/null))
CPU := $(firstword $(subst -, ,$(shell $(CXX) -dumpmachine 2>/dev/null)))
# The system's own libstdc++ is the oldest one, because a GCC from elsewhere may have put a newer one beside it.
oldest_cxx_in = $(firstword $(sort $(wildcard $(1)/libstdc++.so.6.*[0-9])))
SYSTEM_CXX := $(firstword $(foreach d,lib/$(CPU)-linux-gnu lib64 lib,$(call oldest_cxx_in,/usr/$(d))))
STATIC_CXX := $(call compiler_file,libstdc++.a)
ifneq ($(filter -fsanitize=%,$(MODE_FLAGS)),)
# Sanitizers need the compiler's own shared libraries, which the dynamic linker may not know.
CXX_LIBS := -lstdc++ $(addprefix -Xlinker -rpath=,$(dir $(realpath $(call compiler_file,libasan.so))))
else ifneq ($(and $(SYSTEM_CXX),$(STATIC_CXX)),)
# The programs share the system's libstdc++ with RocksDB, and it may be older than the compiler's. So link with the system's,
# and copy only what it lacks from the compiler's. The copies stay hidden from RocksDB.
CXX_LIBS := $(SYSTEM_CXX) -l:libstdc++.a -Wl,--exclude-libs,libstdc++.a
else
CXX_LIBS := -lstdc++
endif
LIBRARIES := -luv -lrocksdb -lisal -lxxhash -lfuse3 -ljansson -ledit -lncursesw -ltinfo \
	     -lmicrohttpd -lnghttp2 -larchive -lzstd -lssl -lcrypto -lm
LDLIBS    := $(LIBRARIES) $(CXX_LIBS)
# raftctl must start fast, so it has fewer libraries (src/raftctl/start/start.h). It needs only a
# small part of libstdc++, which is copied into it; sanitizers need the shared library.
CTL_LIBS := $(filter-out -lrocksdb -larchive -lzstd,$(LIBRARIES)) \
	    $(if $(and $(filter release,$(MODE)),$(STATIC_CXX)),-l:libstdc++.a -static-libgcc,$(CXX_LIBS))
TESTLIBS := -lcheck -lsubunit -lm -lrt
# Each of more than a hundred test programs links the whole library. mold does that several times faster than ld.
TEST_LINKER := $(if $(shell command -v mold),-fuse-ld=mold)
