/* The name of each setting of a run, and the probability and range of its random value. plan.h says what the settings
 * mean. */
#include <string.h>
#include "../../src/store/records/versions.h"
#include "disaster.h"
#include "editors.h"
#include "plan.h"

#define ROW(field, name, kind, odds, least, most, usual_least, usual_most)                         \
	[PLAN_FIELD(field)] = {name, kind, odds, {least, most}, {usual_least, usual_most}}

#define OPTION(field, odds, least, most) ROW(field, #field, SETTING_OTHER, odds, least, most, 0, 0)
#define LOAD(field, odds, least, most)   ROW(field, #field, SETTING_LOAD, odds, least, most, 0, 0)
#define FAULT(field, odds, least, most)  ROW(field, #field, SETTING_FAULT, odds, least, most, 0, 0)
#define WEIGHT(fault, name, odds, most)                                                            \
	ROW(weights[fault], name, SETTING_FAULT, odds, 1, most, 0, 0)
#define NUMBER(field, least, most) ROW(field, #field, SETTING_OTHER, 0, least, most, least, most)
/* A number that comes from the range `least` to `most` in `odds` out of 1,000 runs, and otherwise from the usual
 * range. */
#define MIXED(field, usual_least, usual_most, odds, least, most)                                   \
	ROW(field, #field, SETTING_OTHER, odds, least, most, usual_least, usual_most)

const struct setting sim_settings[PLAN_FIELDS] = {
        MIXED(nodes, 3, 3, 700, 4, SIM_NODES_MAX),
        MIXED(founders, 3, 3, 600, 1, 5),
        OPTION(certs, 800, 1, 1),
        OPTION(anonymous, 40, 1, 1),
        OPTION(history, 880, SIM_HISTORY_NEW, SIM_HISTORY_BY_ADMIN),
        OPTION(witness, 170, 1, 1),
        OPTION(tentative, 250, 1, 1),
        OPTION(idle_disks, 600, 1, 1),
        OPTION(raise, 300, 1, 1),
        OPTION(pinned, 19, 1, 1),
        OPTION(old_state, 16, FS_VERSION_FIRST, FS_VERSION_MIN - 1),
        OPTION(missing_founder, 10, 1, 1),
        OPTION(sorting, 100, 1, 1),
        OPTION(name_hashes, 80, 2, 2),

        LOAD(clients, 300, 2, SIM_CLIENTS_MAX),
        LOAD(mounts, 250, 1, 3),
        LOAD(workstations, 130, 2, SIM_WORKSTATIONS_MAX),
        LOAD(walkers, 50, 2, SIM_WALKERS_MAX),
        LOAD(editors, 150, 1, SIM_EDITORS_MAX),
        LOAD(deploys, 90, 1, 1),
        LOAD(maps, 60, 1, 1),
        LOAD(locks, 70, 1, 1),
        LOAD(shares, 70, 1, 1),
        LOAD(ranges, 80, 1, 1),
        LOAD(holds, 100, 1, 1),
        LOAD(sync_turns, 60, 1, 2),
        LOAD(api, 130, 1, 1),
        LOAD(copies, 800, 1, 1),
        LOAD(updates, 130, 1, 1),
        LOAD(batches, 120, 1, 1),
        LOAD(admin, 58, 1, 1),
        LOAD(rights_every_us, 90, 20000, 200000),
        LOAD(errand_every_us, 130, 50000, 200000),
        LOAD(secret_bytes, 100, 100, SIM_SECRET_BYTES_MAX),

        OPTION(transfers, 15, 1, 1),
        OPTION(disaster, 20, 1, DISASTER_OF_LOSSES),
        OPTION(slow_entries, 10, 1, 1),
        OPTION(sync_edits, 400, 100, 700),
        OPTION(locals, 200, 1, 2),
        OPTION(nameless, 100, 1, 1),
        OPTION(prefetch, 700, 1, 1),
        OPTION(tree_walks, 300, 1, 1),
        OPTION(own_changes, 600, 1, 1),
        OPTION(crowd, 400, 1, 4),
        OPTION(any_key, 500, 1, 1),
        OPTION(fleet, 300, 1, 1),
        OPTION(hog, 48, HOG_ANYTHING, HOG_KINDS),
        OPTION(jobs, 750, 2, SIM_JOBS_MAX),
        OPTION(burst, 150, 11, 23),
        OPTION(modes, 450, 1, 1000),
        OPTION(huge, 150, 1, 100),
        OPTION(snapshots, 150, 100, 500),
        MIXED(large, 130, 130, 200, 0, 1000),
        NUMBER(scripts, 1, 999),

        FAULT(drop, 450, 1, 200),
        FAULT(duplicate, 400, 1, 200),
        FAULT(slow_message, 250, 1, 50),
        FAULT(old_message, 150, 1, 30),
        FAULT(slow_disk, 250, 1, 50),
        FAULT(damage, 200, 1, 100),
        FAULT(install_crash, 300, 1, 500),
        FAULT(mount_fault, 650, 1, 40),
        FAULT(host_fault, 500, 1, 30),
        FAULT(script_fault, 800, 1, 60),
        FAULT(lose_decision, 30, 30, 30),
        FAULT(long_pause, 150, 1, 500),
        FAULT(wrong_date, 80, 1, 200),
        FAULT(skip_time, 120, 1, 100),
        FAULT(lose_key, 70, 1, 40),
        FAULT(key_crash, 200, 1, 400),
        FAULT(switch_off, 100, 1, 600),

        FAULT(upgrade_us, 70, 300000, 1500000),
        FAULT(short_us, 70, 200000, 600000),
        FAULT(handover_us, 250, 50000, 500000),
        FAULT(move_every_us, 100, 300000, 2000000),
        FAULT(rollback, 50, 1, 1),
        FAULT(fork, 44, 1, 1),
        FAULT(forge, 22, 1, 1),
        FAULT(recover, 21, 1, 1),
        FAULT(clone, 30, 1, CLONE_IS_RECOVERED),
        FAULT(standbys, 60, 1, 3),
        FAULT(takeover, 25, 1, 1),
        FAULT(absence, 60, 1, 1),
        FAULT(full_witness, 30, 1, 1),
        FAULT(pool, 80, 1, 1),
        FAULT(shrinks, 50, 1, 1),
        FAULT(slices, 150, 1, 7),
        FAULT(links, 70, 1, 1),

        WEIGHT(FAULT_CRASH, "crash", 560, 9),
        WEIGHT(FAULT_CRASH_ALL, "crash_all", 200, 2),
        WEIGHT(FAULT_DISK_CRASH, "disk_crash", 560, 9),
        WEIGHT(FAULT_PARTITION, "partition", 480, 9),
        WEIGHT(FAULT_ONE_WAY, "one_way", 320, 9),
        WEIGHT(FAULT_BRIDGE, "bridge", 240, 9),
        WEIGHT(FAULT_LINK, "link", 240, 9),
        WEIGHT(FAULT_PAUSE, "pause", 320, 9),
        WEIGHT(FAULT_TRANSFER, "transfer", 400, 20),
        WEIGHT(FAULT_CHANGE, "change", 320, 20),
        WEIGHT(FAULT_CLOCK_JUMP, "clock_jump", 200, 9),
        WEIGHT(FAULT_CLOCK_DRIFT, "clock_drift", 200, 9),
        WEIGHT(FAULT_EIO, "eio", 200, 5),
        WEIGHT(FAULT_FSYNC, "fsync", 200, 5),
        WEIGHT(FAULT_SHORT_WRITE, "short_write", 200, 9),
        WEIGHT(FAULT_FULL, "full", 200, 9),
        WEIGHT(FAULT_HANG, "hang", 200, 5),
        WEIGHT(FAULT_ROT, "rot", 200, 4),
        WEIGHT(FAULT_WIPE, "wipe", 200, 4),
        WEIGHT(FAULT_EXPIRE, "expire", 200, 9),
        WEIGHT(FAULT_BREAK, "break", 200, 20),
        WEIGHT(FAULT_QUOTA, "quota", 120, 9),
        WEIGHT(FAULT_SPOIL, "spoil", 120, 20),
        WEIGHT(FAULT_HOST, "host", 200, 9),
        MIXED(fault_every_us, 100000, 1000000, 100, 0, 0),
        NUMBER(without, 0, 0),

        NUMBER(run_us, 2000000, 5000000),
        NUMBER(client_timeout_ms, 10, 1000),
        MIXED(client_think_us, 35000, 35000, 200, 4000, 4000),
        NUMBER(delay_min_us, 10, 100),
        MIXED(delay_max_us, 200, 10000, 50, 100, 200),
        NUMBER(disk_min_us, 50, 50),
        MIXED(disk_max_us, 200, 20000, 50, 100, 200),
        NUMBER(job_us, 100, 100000),
        MIXED(session_ms, 10000, 10000, 400, 700, 3000),
        /* In most runs, nodes soon delete old log entries, so that a node which was down needs a snapshot. */
        MIXED(segment_bytes, 8192, 8192, 200, 8192, 32768),
        MIXED(flush_entries, 1, 12, 200, 1, 1000),
        MIXED(keep_entries, 0, 5, 200, 0, 400),
        MIXED(uncommitted_bytes, 1U << 20, 1U << 20, 200, 100, 2000),
        MIXED(chunk_bytes, 100, 400, 300, 100, 4096),
        /* Most cache leases are short, so that many expire during a run, and changes do not wait long for them. */
        MIXED(lease_ms, 50, 150, 300, 50, 1000),
        MIXED(lease_quiet_ms, 1, 1, 400, 1000, 1000),
        MIXED(lease_holds, 1024, 1024, 200, 4, 16),
        MIXED(check_step_bytes, 32768, 32768, 100, 2000, 8000),
        MIXED(keep_s, PAST_KEEP_S_DEFAULT, PAST_KEEP_S_DEFAULT, 500, 1, 6),
        MIXED(history_bytes, PAST_BYTES_DEFAULT, PAST_BYTES_DEFAULT, 600, PAST_BYTES_MIN,
              PAST_BYTES_MIN),
        MIXED(past_steps, 16, 256, 500, 16, 32),
        OPTION(untuned, 100, 1, 1),
        OPTION(admin_seed, 0, 1, 999999),
        NUMBER(variant, 0, 0),
        OPTION(only_appends, 0, 1, 1),
};

size_t setting_find(const char *name, size_t len)
{
	size_t i = 0;

	while (i < PLAN_FIELDS &&
	       (strncmp(sim_settings[i].name, name, len) != 0 || sim_settings[i].name[len] != '\0'))
		i++;
	return i;
}

bool setting_is_in_group(size_t field, const char *name, size_t len)
{
	static const char *const groups[] = {[SETTING_LOAD] = "loads", [SETTING_FAULT] = "faults"};
	const char *group = groups[sim_settings[field].kind];

	return group != NULL && strlen(group) == len && strncmp(group, name, len) == 0;
}
