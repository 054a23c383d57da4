# Builds the packages and the archives, tests them, and checks a release.

.PHONY: deb dist archive test-archive test-archive-hosts test-arm64 test-containers test-apt test-readme test-deb \
	test-packages fresh-packages test-debian12 test-debian13 release-check

## deb: Debian packages in build/deb/
deb: compiler
	@scripts/deps.sh build deb
	@scripts/deb.sh build/deb

ARCHES ?= amd64 arm64
DIST   := build/dist
archive_of = $(DIST)/raftfs-$(VERSION)-linux-$(1).tar.gz

## dist: a release in build/dist/: archives, their sources, images, a repository for apt, checksums (needs root, the network and micromamba)
dist: compiler
	@scripts/deps.sh deb
	rm -rf $(DIST)
	@$(MAKE) --no-print-directory archive
	scripts/dist-sources.sh $(DIST) $(VERSION) $(ARCHES)
	for arch in $(ARCHES); do scripts/dist-image.sh $(call archive_of,$$arch) $(DIST) || exit 1; done
	scripts/dist-apt.sh $(DIST) $(ARCHES)
	cd $(DIST) && find . -type f ! -name SHA256SUMS -printf '%P\n' | sort | xargs sha256sum >SHA256SUMS

## archive: only the archives for any Linux, for ARCHES='amd64 arm64' (needs the network; for the other architecture, also micromamba)
archive:
	@for arch in $(ARCHES); do $(MAKE) --no-print-directory archive-$$arch || exit 1; done
archive-%: compiler
	@scripts/deps.sh build archive
	@$(if $(filter $(NATIVE),$*),,scripts/install-gcc.sh $*)
	@$(MAKE) --no-print-directory STATIC=$* sysroot
	@$(MAKE) $(PARALLEL) STATIC=$* programs
	@scripts/dist-archive.sh $(DIST) $(VERSION) $*

## test-archive: README's examples and install.sh, from the archive in a root with only busybox (needs root and the network)
test-archive: archive-$(NATIVE)
	@scripts/test-readme.sh --archive $(call archive_of,$(NATIVE))

## test-archive-hosts: set up and upgrade three hosts with systemd from the archive (needs root and the network)
test-archive-hosts: archive-$(NATIVE)
	@scripts/deps.sh deb
	@scripts/test-archive-hosts.sh $(call archive_of,$(NATIVE))

# These unit tests need seccomp, or have deadlines that only the guest's clock can meet.
GUEST_UNIT := test_client test_client_chosen test_net_owner
## test-arm64: unit tests, 10 seeds, a cluster of both architectures and a mount in a guest, in QEMU on amd64 (long; needs root)
test-arm64: export UNIT_EXCEPT := $(GUEST_UNIT)
test-arm64: archive-arm64
	@scripts/deps.sh test arm64
	@$(MAKE) $(PARALLEL) programs
	@$(MAKE) $(PARALLEL) STATIC=arm64 $(patsubst $(B)/%,build/static-arm64/%,$(UNIT) $(SIM))
	@ARM64_BIN='$(abspath build/static-arm64/bin)' E2E_SLOW=3 /usr/bin/python3 tests/e2e/run.py -v mixed_architectures.py
	@scripts/test-arm64-guest.sh $(call archive_of,arm64) $(GUEST_UNIT:%=build/static-arm64/tests/%)
	@B=build/static-arm64 EMULATOR=qemu-aarch64-static CK_TIMEOUT_MULTIPLIER=10 SIM_SEEDS=1..10 tests/run.py unit sim

## test-containers: the image and the examples of docs/guide/containers.md, with Podman (needs root and the network)
test-containers: archive-$(NATIVE)
	@scripts/deps.sh test containers
	@scripts/dist-image.sh $(call archive_of,$(NATIVE)) $(DIST)
	@RAFTFS_IMAGE='$(patsubst %.tar.gz,%.oci.tar,$(call archive_of,$(NATIVE)))' /usr/bin/python3 tests/e2e/run.py -v container_image.py

## test-apt: after make dist, install from its repositories in a fresh Debian 12 and 13 (needs root and the network)
test-apt:
	@scripts/deps.sh deb
	@scripts/test-apt.sh $(DIST)

## test-readme: README's first screen, word for word, in a fresh Debian (needs root, the network and micromamba)
test-readme:
	@scripts/deps.sh deb
	@scripts/test-readme.sh
	@scripts/test-readme.sh reader

## test-deb: install, use and remove the packages in a fresh Debian (long; needs root and the network)
test-deb: deb
	@scripts/test-deb.sh build/deb
	@scripts/test-deb-hosts.sh build/deb

## test-packages: make deb in a fresh Debian 13, and README's examples with these packages (needs root, the network and micromamba)
test-packages: fresh-packages
	@scripts/test-readme.sh --packages trixie
fresh-packages:
	@scripts/deps.sh deb
	@scripts/fresh-packages.sh trixie

## test-debian13: make up, test (TESTS=) and deb in a fresh Debian 13; also test-debian12 (as test-packages)
test-debian12 test-debian13:
	@scripts/deps.sh deb
	@scripts/test-debian.sh $(if $(filter %12,$@),bookworm,trixie) $(TESTS)

# The stages that only compute run in the background, beside those that mostly wait. The last ones need the whole machine.
WAITING_STAGES   := test-systemd 'soak SOAK_SECONDS=180' 'test-rest TESTS=e2e E2E_LONG=only' test-upgrade test-programs test-recipes \
	test-s3 test-web test-alarms test-manual test-archive-hosts test-deb 'exercise EXERCISE_SEQUENCES=2000' 'heavy LARGE_DIR_FILES=20000' test-newest
COMPUTING_STAGES := 'sim-fresh FRESH=10000 &' 'test-rest TESTS=sim &' 'lint &' 'analyze &' 'sim-mutants &' 'old-meanings &' 'test-kernels &' \
	'fuzz FUZZ_SECONDS=10 &' 'test-packages &' 'test-debian13 TESTS=golden &' 'test-readme &' 'tsan &' 'asan-programs &'
LAST_STAGES      := 'asan SIM_SEEDS=1..100 E2E_LONG=skip' known-bugs test-platforms 'bench BENCH=--quick' bench-release bench-small \
	bench-standby bench-witness

## release-check: all long targets with small counts; runs only the stages that have not passed with these files, and ends with a table
release-check: compiler
	@scripts/deps.sh build test lint dev deb recipes platforms
	@$(MAKE) $(PARALLEL) check-programs
	@scripts/stages.sh $(WAITING_STAGES) $(COMPUTING_STAGES) $(LAST_STAGES)
