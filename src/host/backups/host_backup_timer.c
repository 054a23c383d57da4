/* Starts the daily backup at the same times as contrib/systemd/raftfs-backup.timer. */
#include "host_backup_timer.h"

#include <signal.h>
#include <time.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/process/subprocess.h"
#include "../../process/process.h"
#include "host_backup_files.h"

#define NIGHT_HOUR 4     /* the hour of the backup, in local time */
#define SPREAD_S   3600u /* the nodes' backups are spread over this many seconds */
#define STRIDE_S   1375u /* node N starts N * STRIDE_S % SPREAD_S seconds after NIGHT_HOUR */
#define PAUSE_S    3600  /* the minimum time between two attempts */
#define LOOK_MS    1000u

/* Returns the first time after `last_s` at which this node's nightly backup is scheduled. */
static time_t find_next_night(const struct host *h, time_t last_s)
{
	for (int day = 0;; day++) {
		struct tm tm;
		time_t night;

		if (localtime_r(&last_s, &tm) == NULL)
			return last_s;
		tm = (struct tm){.tm_year = tm.tm_year,
		                 .tm_mon = tm.tm_mon,
		                 .tm_mday = tm.tm_mday + day,
		                 .tm_hour = NIGHT_HOUR,
		                 .tm_sec = (int)(h->id * STRIDE_S % SPREAD_S),
		                 .tm_isdst = -1};
		night = mktime(&tm);
		if (night < 0 || night > last_s)
			return night;
	}
}

static bool is_backup_due(const struct host *h)
{
	const uint64_t now_s = clock_real_ns() / 1000000000u;
	struct wire_backup_report report;
	struct backup_plan plan;
	struct rfs_err err;
	uint64_t last_s;

	host_backups_read_report(h, &report);
	/* If the settings cannot be read, use the report file to decide whether backups are on. The backup then still
	 * starts, fails to read the settings too, and reports that error. */
	if (host_backups_load(h, &plan, &err) != 0)
		plan.enabled_s = report.enabled_s;
	buf_free(&plan.recipients);
	if (plan.enabled_s == 0)
		return false;
	/* Set `last_s` to the time of the last attempt or the time when backups were turned on, whichever is later. The
	 * next backup is due in the first night after `last_s`.
	 *
	 * Either time may be in the future if the clock was set back. A future `tried_s` makes a backup due
	 * immediately, which corrects `tried_s`. A future `enabled_s` is ignored, because no backup would correct
	 * it. */
	last_s = report.tried_s;
	if (plan.enabled_s > last_s && plan.enabled_s <= now_s + PAUSE_S)
		last_s = plan.enabled_s;
	return last_s > now_s + PAUSE_S || find_next_night(h, (time_t)last_s) <= (time_t)now_s;
}

[[noreturn]] static void execute_job(const struct host *h)
{
	char path[PROCESS_PATH_MAX];
	char *argv[] = {path,        "backups", "now", "--data-dir", (char *)h->data_dir,
	                "--timeout", "60",      NULL};

	process_find_program("raftctl", path);
	(void)subprocess_exec(path, argv, environ);
	_exit(127);
}

void host_backup_start_if_due(const struct host *h)
{
	static uint64_t next_look_ms;

	if (!host_has_data(h) || clock_mono_ms() < next_look_ms)
		return;
	next_look_ms = clock_mono_ms() + LOOK_MS;
	if (!is_backup_due(h))
		return;
	/* Do not check again for PAUSE_S. If the backup fails to record its attempt, the next one would otherwise start
	 * immediately. */
	next_look_ms += PAUSE_S * 1000ull;
	/* The caller reaps the child, through supervisor_collect(). */
	if (subprocess_fork(SIGTERM) == 0)
		execute_job(h);
}
