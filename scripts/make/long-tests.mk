# The tests that take long, or need more than `make test` installs.

.PHONY: sim sim-fresh mutants sim-mutants mutants-apply known-bugs old-meanings asan asan-programs asan-quick tsan fuzz fuzz-run cov \
	test-kernels test-web test-alarms test-programs test-s3 test-upgrade test-systemd test-recipes test-last-upgrade heavy \
	test-platforms test-manual exercise soak

SEEDS        ?= 1..20000
FUZZ_SECONDS ?= 60
SOAK_SECONDS ?= 600
LAST_RELEASE := 1.3.0

# ---- the simulator ----

## sim: the cluster simulator over SEEDS=a..b
sim: deps-test
	@$(MAKE) $(PARALLEL) $(SIM)
	$(SIM) --seeds $(SEEDS) --jobs $$(nproc)

## sim-fresh: FRESH=3000 random seeds of the simulator; FRESH=3000:rollback,locks: with these settings
sim-fresh: deps-test
	@$(MAKE) $(PARALLEL) $(SIM)
	$(SIM) --jobs $$(nproc) --fresh $(subst :, --set ,$(or $(FRESH),3000))

## mutants: does the simulator find each of the defects in tests/mutants? (also: sim-mutants)
mutants sim-mutants: deps-test
	@$(MAKE) $(PARALLEL) $(SIM) $$(sed -n 's,.*\tunit:,$(B)/tests/,p' tests/mutants/families | sort -u)
	@B='$(B)' tests/mutants/run.sh $(MUTANTS)

## mutants-apply: does each patch in tests/mutants still apply?
mutants-apply: deps-test
	@tests/mutants/apply.sh

## known-bugs: does each scenario of tests/mutants/README.md fail with the bug that it is named after?
known-bugs: deps-test
	@$(MAKE) $(PARALLEL) check-programs
	@B='$(B)' tests/mutants/known-bugs.sh $(BUG)

## old-meanings: does a unit test fail for each check of the store that is forced to give old log entries a newer meaning?
old-meanings: deps-test
	@$(MAKE) $(PARALLEL) $(B)/tests/test_old_meanings $(B)/tests/test_released_logs
	@B='$(B)' tests/mutants/old-meanings.sh

# ---- sanitizers, fuzzers and coverage ----

## asan: the whole test suite under AddressSanitizer and UBSan
asan:
	@$(MAKE) --no-print-directory MODE=asan test-all

asan-programs: deps-test
	@$(MAKE) $(PARALLEL) MODE=asan check-programs

# The end-to-end tests that reach the most code in the least time.
ASAN_E2E := acl api api_compare api_services atomic bad_config deploy etcdctl grpc_methods grpc_watch history_log keys keys_as_files mount_history \
	owners posix raftctl raftctl_exec raftctl_shell raftctl_txn raftctl_watch reading sync_turns syscalls truncation undo
# These programs take most of the unit tests' time. `make asan` runs them.
SLOW_UNIT := test_net_tls test_slow_disk test_store_loads test_store_freeing test_store_keys test_store_keys_model test_store_past_model
## asan-quick: most unit tests, the golden tests, some seeds and a part of the end-to-end tests under AddressSanitizer and UBSan
asan-quick:
	@E2E_ONLY="^test_($$(echo $(ASAN_E2E) | tr ' ' '|'))\." UNIT_EXCEPT='$(SLOW_UNIT)' SIM_SEEDS=1..20 \
		$(MAKE) --no-print-directory asan

# These tests, like the simulator, start no thread that could race, and are very slow under ThreadSanitizer.
ONE_THREAD = $(basename $(notdir $(shell grep -L pthread_create tests/unit/test_store*.c tests/unit/test_slow_disk.c)))
## tsan: unit tests and golden traces under ThreadSanitizer
tsan:
	@UNIT_EXCEPT='$(ONE_THREAD)' $(MAKE) --no-print-directory MODE=tsan TESTS='unit golden' test-all

## fuzz: each fuzzer for FUZZ_SECONDS
fuzz: deps-dev
	@$(MAKE) $(PARALLEL) MODE=fuzz fuzz-run
fuzz-run: $(FUZZERS)
	@for f in $(FUZZERS); do FUZZ_SECONDS=$(FUZZ_SECONDS) tests/fuzz/run.sh $$f || exit 1; done
$(B)/fuzz_%: $(B)/tests/fuzz/fuzz_%.o $(SUPPORT) $(LIB)
	$(if $(V),,@echo '  LD   $@';) $(CXX) $(LDFLAGS) -fsanitize=fuzzer -o $@ $(filter %.o,$^) $(SUPPORT) $(LIB) $(LDLIBS)

## cov: line coverage of unit tests, golden traces and simulator
cov: deps-dev
	@$(MAKE) --no-print-directory MODE=cov TESTS='unit golden sim' test-all
	lcov --quiet --capture --directory build/cov --output-file build/cov/all.info
	lcov --quiet --extract build/cov/all.info '*/src/*' '*/fuse/*' --output-file build/cov/lines.info
	lcov --list build/cov/lines.info

# ---- real processes ----

## test-manual: the tests of make test-all that run the manual's examples, or compare its pages with the programs
test-manual:
	@E2E_ONLY='^test_(manual|shipping|fleet|mount_alarms)\.|^test_emergencies\..*table' $(MAKE) --no-print-directory test-all TESTS=e2e

## test-kernels: the tests that depend most on the kernel, on Debian's current KERNELS='6.1 6.12' in QEMU
test-kernels: deps-test
	@scripts/deps.sh kernels
	@$(MAKE) $(PARALLEL) programs
	@RAFTFS_BIN='$(abspath $(BIN))' scripts/test-kernels.sh

## test-platforms: XFS, Btrfs, ZFS, virtual machines, Docker and Prometheus; PLATFORMS='xfs btrfs zfs hosts' (needs root and the network)
test-platforms: deps-test
	@scripts/deps.sh platforms
	@$(MAKE) $(PARALLEL) programs
	@RAFTFS_BIN='$(abspath $(BIN))' scripts/test-platforms.sh $(PLATFORMS)

## test-web: the page of a node in a real browser (installs chromium)
test-web: deps-test
	@scripts/deps.sh web
	@$(MAKE) $(PARALLEL) $(PROGRAMS) $(HELPER)
	@RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/e2e/run.py -k test_metrics
	@RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/e2e/run.py -k test_page

## test-alarms: the rules for Prometheus, with promtool (installs it)
test-alarms:
	@scripts/deps.sh alarms
	promtool check rules contrib/prometheus/raftfs.rules.yml
	promtool test rules tests/alarms/rules_test.yml

ETCD_PROGRAMS ?= build/etcd-programs
## test-programs: Kubernetes, Vault, CoreDNS and Traefik on raftfs (micromamba installs them in ETCD_PROGRAMS)
test-programs: deps-test
	@scripts/etcd-programs.sh '$(abspath $(ETCD_PROGRAMS))'
	@$(MAKE) $(PARALLEL) $(PROGRAMS) $(HELPER)
	@ETCD_PROGRAMS='$(abspath $(ETCD_PROGRAMS))' MODE='$(MODE)' RAFTFS_BIN='$(abspath $(BIN))' \
		/usr/bin/python3 tests/e2e/run.py -v programs_readers.py programs_vault.py programs_kubernetes.py programs_kubeadm.py

S3_PROGRAMS ?= build/s3-programs
## test-s3: delete all hosts, and restore the cluster from an S3 server (micromamba installs it in S3_PROGRAMS)
test-s3: deps-test
	@scripts/s3-programs.sh '$(abspath $(S3_PROGRAMS))'
	@$(MAKE) $(PARALLEL) $(PROGRAMS) $(HELPER)
	@S3_PROGRAMS='$(abspath $(S3_PROGRAMS))' MODE='$(MODE)' RAFTFS_BIN='$(abspath $(BIN))' \
		/usr/bin/python3 tests/e2e/run.py -v programs_s3.py

## test-upgrade: build the last release from git, upgrade real clusters of it, and kill a migration at each step (long)
test-upgrade: deps-test
	@scripts/build-release.sh $(LAST_RELEASE)
	@$(MAKE) $(PARALLEL) $(PROGRAMS) $(HELPER)
	@E2E_FULL=1 MODE='$(MODE)' RAFTFS_BIN='$(abspath $(BIN))' \
		/usr/bin/python3 tests/e2e/run.py -v -j 2 upgrade_clusters.py upgrade_mounts.py upgrade_refused.py upgrade_stopped.py test_migration.py

## test-systemd: under a real systemd, restart, kill and freeze a mount ROUNDS=100 times, make backups, and change sites (needs root)
test-systemd: deps-test
	@scripts/deps.sh deb
	@scripts/build-release.sh $(LAST_RELEASE)
	@$(MAKE) $(PARALLEL) programs
	@MODE='$(MODE)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/e2e/run.py -v booted_services.py booted_mounts.py booted_backups.py booted_return.py booted_sites.py booted_sync.py

RECIPE_PROGRAMS ?= build/recipe-programs
## test-recipes: the files of examples/recipes/ with real services on hosts with systemd (installs them; needs root and micromamba)
test-recipes: deps-test
	@scripts/deps.sh recipes
	@scripts/recipe-programs.sh '$(abspath $(RECIPE_PROGRAMS))'
	@$(MAKE) $(PARALLEL) programs
	@RECIPE_PROGRAMS='$(abspath $(RECIPE_PROGRAMS))' MODE='$(MODE)' RAFTFS_BIN='$(abspath $(BIN))' \
		/usr/bin/python3 tests/e2e/run.py -v -j 2 recipes_services.py \
		recipes_rollout.py recipes_certificate.py recipes_secrets.py recipes_peers.py recipes_units.py recipes_released.py recipes_sshd.py

## test-last-upgrade: the part of test-upgrade that upgrades running nodes and mounts of the last release, and refuses older ones
test-last-upgrade: deps-test
	@scripts/build-release.sh --quick $(LAST_RELEASE)
	@$(MAKE) $(PARALLEL) programs
	@E2E_SLOW=3 MODE='$(MODE)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/e2e/run.py -j 4 upgrade_clusters.py upgrade_mounts.py upgrade_refused.py

## heavy: programs that take long (git, fio, stress-ng, PostgreSQL, NFS; installed first), and large sizes
heavy: deps-test
	@scripts/deps.sh heavy
	@$(MAKE) $(PARALLEL) check-programs
	@E2E_FULL=1 LARGE_DIR_FILES=$(or $(LARGE_DIR_FILES),1000000) B='$(B)' RAFTFS_BIN='$(abspath $(BIN))' \
		/usr/bin/python3 tests/e2e/run.py -v -k 'test_heavy|test_api_bursts|test_large_dir|test_tools|test_emergencies|test_overwrites|sqlite|each_once'

## exercise: EXERCISE_SEQUENCES=10000 random sequences of calls, compared with a local directory (EXERCISE_SEED=n)
exercise: deps-test
	@$(MAKE) $(PARALLEL) $(PROGRAMS)
	@RAFTFS_BIN='$(abspath $(BIN))' E2E_DISK=$(or $(E2E_DISK),memory) E2E_SEQUENCES=$(or $(EXERCISE_SEQUENCES),10000) \
		E2E_SEED=$(or $(EXERCISE_SEED),1) /usr/bin/python3 tests/e2e/run.py -v test_exercise.py

## soak: faults of every kind at once for SOAK_SECONDS, on real processes and mounts
soak: deps-test
	@$(MAKE) $(PARALLEL) $(PROGRAMS)
	@SOAK_SECONDS='$(SOAK_SECONDS)' RAFTFS_BIN='$(abspath $(BIN))' /usr/bin/python3 tests/e2e/run.py -v -k test_soak
