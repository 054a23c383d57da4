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
# Debian 12's GCC and clang know C23 only by the name of its draft. CFLAGS is expanded late, because static.mk changes CC.
C_STD     = $(if $(shell $(CC) -std=c23 -E -x c /dev/null 2>/dev/null),c23,c2x)
CXX_STD  := $(if $(findstring clang,$(CXX)),c++2b,c++23)
CFLAGS    = -std=$(C_STD) -pthread -fsigned-char $(WARN) $(MODE_FLAGS)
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
