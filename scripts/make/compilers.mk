# The compilers, their flags for each MODE, and the libraries.

CC  := $(if $(filter fuzz,$(MODE)),clang,gcc)
CXX := $(if $(filter fuzz,$(MODE)),clang++,g++)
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
CFLAGS   := -std=c11 -pthread -fsigned-char $(WARN) $(MODE_FLAGS)
# The headers of RocksDB 10.7 and later need C++20. With an older RocksDB, the compiler need not know it.
IF_CXX20 := \#include <rocksdb/version.h>\n\#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1007\nc++20\n\#endif\n
CXX_STD  := $(or $(shell printf '$(IF_CXX20)' | $(CXX) $(EXTRA_FLAGS) -E -P -x c++ - 2>/dev/null | grep -x c++20),c++17)
CXXFLAGS := -std=$(CXX_STD) -Wall -Wextra -Werror $(MODE_FLAGS)
LDFLAGS  := -pthread $(MODE_FLAGS) -Wl,--as-needed $(EXTRA_LDFLAGS)
LDLIBS   := -luv -lrocksdb -lisal -lxxhash -lfuse3 -ljansson -ledit -lncursesw -ltinfo \
	    -lmicrohttpd -lnghttp2 -larchive -lzstd -lssl -lcrypto -lm -lstdc++
# raftctl must start fast, so it has fewer libraries (src/raftctl/start/start.h). It needs only a
# small part of libstdc++, which is copied into it; sanitizers need the shared library.
HAS_STATIC_CXX := $(filter /%,$(shell $(CXX) -print-file-name=libstdc++.a 2>/dev/null))
CTL_LIBS := $(filter-out -lrocksdb -larchive -lzstd -lstdc++,$(LDLIBS)) \
	    $(if $(and $(filter release,$(MODE)),$(HAS_STATIC_CXX)),-l:libstdc++.a -static-libgcc,-lstdc++)
TESTLIBS := -lcheck -lsubunit -lm -lrt
# Each of more than a hundred test programs links the whole library. mold does that several times faster than ld.
TEST_LINKER := $(if $(shell command -v mold),-fuse-ld=mold)
