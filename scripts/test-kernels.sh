#!/bin/bash
# Run end-to-end tests on Debian's current kernels, side by side. The last line is the total: "N passed, N failed".
# usage: scripts/test-kernels.sh [ARGUMENT...]      (of tests/e2e/run.py; the default: the tests that depend most on the kernel)
# environment: KERNELS (6.1 6.12), and that of scripts/in-kernel.sh
set -u -o pipefail
cd "$(dirname "$0")/.." || exit 1
read -ra kernels <<<"${KERNELS:-6.1 6.12}"
tests=(
	test_old_kernels.
	test_exercise.
	test_notify.test_changes_on_another_mount
	test_notify.test_replacing_a_watched_file
	test_reading.test_a_reader_from_start_to_end
	test_reading.test_appends_pread_and_reads
	test_reading.test_sendfile_and_mappings
	test_reading.test_copy_file_range_copies
	test_reading.test_sqlite
	test_optimistic_locks.test_a_reader_keeps
	test_directory_locks.test_a_second_host
	test_remount.test_a_remount_with_a_line
	test_close_write.test_each_close
	test_kernel_cache.
	test_name_races.
	test_handover.test_open_files_directories_and_locks
	test_handover.test_changes_and_stale_reads
	test_posix.test_create_and_open_flags
	test_posix.test_rename_with_and_without_flags
	test_posix.test_modes_owners_and_times
	test_posix.test_an_open_file_outlives_its_name
	test_posix.test_private_and_shared_mappings
	test_syscalls.test_which_calls_change_which_times
	test_outage_table.test_programs_with_locks
	test_mapped_changes.
	test_waiting_calls.test_changes_locks_and_reads_wait
	test_waiting_calls.test_status_df_and_stat
	test_waits_and_signals.test_
	test_current_reads.test_a_change_walks
	test_current_reads.test_a_waiting_call_obeys
	test_current_reads.test_with_checked_permissions
)
# Naming the files saves the guests from importing all tests.
mapfile -t files < <(printf '%s.py\n' "${tests[@]%%.*}" | uniq)
[ $# -gt 0 ] || set -- -k "$(IFS='|' && echo "${tests[*]}")" "${files[@]}"

logs=$(mktemp -d) || exit 1
trap 'rm -r "$logs"' EXIT
apt-get -qq update >/dev/null 2>&1 # Debian removes a kernel from its mirrors when the next one comes
status=0 guests=()
for kernel in "${kernels[@]}"; do
	scripts/in-kernel.sh "$kernel" /usr/bin/python3 tests/e2e/run.py "$@" >"$logs/$kernel" 2>&1 &
	guests+=($!)
done
for i in "${!kernels[@]}"; do
	wait "${guests[i]}" || status=1
	sed -E -e "s/^((ok|FAIL|skip) .* s  |FAILED )/&${kernels[i]}: /" \
		-e "s,^(    repeat: .*)tests/e2e/run.py,\1KERNELS=${kernels[i]} scripts/test-kernels.sh," "$logs/${kernels[i]}"
done
awk '/^e2e: / { passed += $2; failed += $4 } END { print passed + 0 " passed, " failed + 0 " failed" }' "$logs"/*
exit "$status"
