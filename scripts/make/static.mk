# The static programs of the archive.

# STATIC=amd64|arm64 links the programs of the archive into build/static-$(STATIC)/bin, with the libraries of scripts/dist-sysroot.sh.
# libstdc++ and libgcc come from the compiler. The other architecture uses the cross compiler of scripts/install-gcc.sh.
NATIVE := $(subst x86_64,amd64,$(subst aarch64,arm64,$(shell uname -m)))
STATIC :=
ifdef STATIC
TRIPLET := $(subst amd64,x86_64,$(subst arm64,aarch64,$(STATIC)))-linux-gnu
SYSROOT := build/sysroot-$(STATIC)/root
SYSLIB  := $(SYSROOT)/usr/lib/$(TRIPLET)
BIN     := build/static-$(STATIC)/bin
B   := build/static-$(STATIC)
CROSS   := $(if $(filter $(NATIVE),$(STATIC)),,$(OWN_GCC)/$(TRIPLET)-)
override CC  := $(if $(CROSS),$(CROSS)gcc,$(CC)) --sysroot=$(SYSROOT)
override CXX := $(if $(CROSS),$(CROSS)g++,$(CXX)) --sysroot=$(SYSROOT)
LD  := $(CROSS)ld
AR  := $(CROSS)ar
CFLAGS   += -g0
CXXFLAGS += -g0
# vendor/static/static.c explains the redirections.
STATIC_DEPS := $(B)/vendor/static/static.o build/sysroot-$(STATIC)/unpacked
undefined_in = $(shell $(CROSS)nm -uj --quiet $(1) 2>/dev/null | grep '$(2)' | sort -u)
GNUTLS   := $(filter-out gnutls_global_%,$(call undefined_in,$(SYSLIB)/libmicrohttpd.a,^gnutls_))
REDIRECT := $(foreach f,dlopen __libc_dlopen_mode,-Wl,--wrap=$(f),--defsym=__wrap_$(f)=static_refuse_module) \
	    $(GNUTLS:%=-Wl,--defsym=%=abort)
# conda-forge's libstdc++ and libgcc refer to the thread functions weakly. A static link would leave such a function at address 0.
THREADS  := $(call undefined_in,$(call compiler_file,libstdc++.a) $(call compiler_file,libgcc_eh.a),^_*pthread_)
LDFLAGS  += -static-pie -B$(SYSLIB) -L$(SYSLIB) -Wl,--gc-sections,-z,now,--strip-debug $(REDIRECT) $(THREADS:%=-u %)
INDIRECT := -lsnappy -lz -lbz2 -llz4 -lzstd -llzma -lacl -lbsd -lmd -lstdc++ -lm
UV       := $(if $(wildcard $(SYSLIB)/libuv_a.a),-luv_a,-luv)
LDLIBS   := $(LIBRARIES:-luv=$(UV)) $(INDIRECT)
CTL_LIBS := $(LDLIBS)
# Some unit tests replace functions of libraries.
TESTLIBS := $(TESTLIBS:-lcheck=-lcheck_pic) -Wl,--allow-multiple-definition
TEST_LINKER :=

.PHONY: sysroot
sysroot: compiler
	@scripts/dist-sysroot.sh $(STATIC) '$(firstword $(CC))' '$(AR)'
endif
