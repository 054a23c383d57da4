# The static programs of the archive.

# STATIC=amd64|arm64 links the programs of the archive into build/static-$(STATIC)/bin, with the libraries of scripts/dist-sysroot.sh.
# They use Debian's GCC, because they contain its runtime libraries, whose sources a release must offer.
NATIVE := $(subst x86_64,amd64,$(subst aarch64,arm64,$(shell uname -m)))
STATIC :=
ifdef STATIC
TRIPLET := $(subst amd64,x86_64,$(subst arm64,aarch64,$(STATIC)))-linux-gnu
SYSROOT := build/sysroot-$(STATIC)/root
SYSLIB  := $(SYSROOT)/usr/lib/$(TRIPLET)
BIN     := build/static-$(STATIC)/bin
B   := build/static-$(STATIC)
CC  := $(TRIPLET)-gcc --sysroot=$(SYSROOT)
CXX := $(TRIPLET)-g++ --sysroot=$(SYSROOT)
LD  := $(TRIPLET)-ld
AR  := $(TRIPLET)-ar
CFLAGS   += -g0
CXXFLAGS += -g0
# vendor/static/static.c explains the redirections.
STATIC_DEPS := $(B)/vendor/static/static.o build/sysroot-$(STATIC)/unpacked
GNUTLS   := $(shell $(TRIPLET)-nm -uj --quiet $(SYSLIB)/libmicrohttpd.a | grep ^gnutls_ | grep -v _global_ | sort -u)
REDIRECT := $(foreach f,dlopen __libc_dlopen_mode,-Wl,--wrap=$(f),--defsym=__wrap_$(f)=static_refuse_module) \
	    $(GNUTLS:%=-Wl,--defsym=%=abort)
LDFLAGS  += -static-pie --sysroot=$(SYSROOT) $(foreach d,$(SYSLIB) $(wildcard $(SYSROOT)/usr/lib/gcc/*/*),-B$(d) -L$(d)) \
	    -Wl,--gc-sections,-z,now,--strip-debug $(REDIRECT)
INDIRECT := -lsnappy -lz -lbz2 -llz4 -lzstd -llzma -lacl -lbsd -lmd -lstdc++ -lm
UV       := $(if $(wildcard $(SYSLIB)/libuv_a.a),-luv_a,-luv)
LDLIBS   := $(LDLIBS:-luv=$(UV)) $(INDIRECT)
CTL_LIBS := $(CTL_LIBS:-luv=$(UV)) $(INDIRECT)
# Some unit tests replace functions of libraries.
TESTLIBS := $(TESTLIBS:-lcheck=-lcheck_pic) -Wl,--allow-multiple-definition
TEST_LINKER :=
endif
