/* `raftctl doctor` checks the free space and the speed of the disks of this host's nodes, and
 * reports other nodes whose disk is full. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "doctor.h"

/* Only the fastest sync counts, because other programs can delay any single one. */
#define SYNCS_MAX       5u
#define SYNC_WARNING_MS 50.0
#define SYNC_PROBLEM_MS 500.0

/* A node keeps this much of its disk free; see replica/space.c. */
#define RESERVE_PART      8u
#define RESERVE_BYTES_MAX (512ull << 20)

struct disk_facts {
	uint64_t total_bytes, free_bytes; /* total_bytes 0: not known */
	unsigned syncs;
	double fastest_sync_ms;
};

static int probe_disk(const char *dir, void *result)
{
	static const char block[4096] = {1};
	struct disk_facts *f = result;
	struct statvfs fs;
	int fd;

	if (statvfs(dir, &fs) != 0)
		return -errno;
	f->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	f->total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
	/* The file has no name, so it disappears when this process ends. */
	fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	for (; f->syncs < SYNCS_MAX; f->syncs++) {
		uint64_t began_ns = clock_mono_ns();
		double ms;

		if (pwrite(fd, block, sizeof(block), 0) < 0 || fdatasync(fd) != 0)
			return -errno;
		ms = (double)(clock_mono_ns() - began_ns) / 1e6;
		if (f->syncs == 0 || ms < f->fastest_sync_ms)
			f->fastest_sync_ms = ms;
	}
	return 0;
}

static void report_free_space(struct doctor *d, const struct doctor_node *node,
                              const struct disk_facts *f)
{
	const struct survey_node *n =
	        d->survey != NULL ? survey_answer_of(d->survey, node->id) : NULL;
	uint64_t reserve = f->total_bytes / RESERVE_PART, free_mib = f->free_bytes >> 20;
	const char *dir = node->data_dir;
	bool full;

	reserve = reserve < RESERVE_BYTES_MAX ? reserve : RESERVE_BYTES_MAX;
	full = f->free_bytes < reserve || (n != NULL && ctl_disk_is_full(&n->status));
	if (!full && f->free_bytes >= 2 * reserve) {
		doctor_report(d, DOCTOR_OK, "%s: %" PRIu64 " MiB are free", dir, free_mib);
		return;
	}
	doctor_report(d, full ? DOCTOR_PROBLEM : DOCTOR_WARNING,
	              "%s: the disk is %s: %" PRIu64 " MiB are free", dir,
	              full ? "full" : "almost full", free_mib);
	doctor_advise(d, "df -h %s  # then delete other files, or enlarge the disk",
	              doctor_quote(dir).text);
}

static void report_sync_time(struct doctor *d, const char *dir, double ms)
{
	if (ms < SYNC_WARNING_MS) {
		doctor_report(d, DOCTOR_OK, "%s: a sync takes %.1f ms", dir, ms);
		return;
	}
	doctor_report(d, ms < SYNC_PROBLEM_MS ? DOCTOR_WARNING : DOCTOR_PROBLEM,
	              "%s: the disk is slow: the fastest sync took %.0f ms", dir, ms);
	doctor_advise(d, "iostat -x 1  # shows whether other programs keep the disk busy");
}

static void check_own_disk(struct doctor *d, const struct doctor_node *node)
{
	const char *dir = node->data_dir;
	struct disk_facts f = {0};
	int rc = doctor_probe(d, dir, &f, sizeof(f), probe_disk);

	if (f.total_bytes != 0)
		report_free_space(d, node, &f);
	if (rc == 0 || (rc == -ETIMEDOUT && f.syncs > 0)) {
		report_sync_time(d, dir, f.fastest_sync_ms);
	} else if (rc == -ENOENT || rc == -EACCES || rc == -EOPNOTSUPP) {
		doctor_report(d, DOCTOR_SKIPPED, "%s: cannot create a test file: %s", dir,
		              rfs_strerror(rc));
	} else {
		doctor_report(d, DOCTOR_PROBLEM, "%s: cannot write a test file: %s", dir,
		              rc == -ETIMEDOUT ? "the disk hangs" : rfs_strerror(rc));
		if (rc == -ENOSPC)
			doctor_advise(d, "df -h --output=avail,iavail %s", doctor_quote(dir).text);
		else
			doctor_advise(d, "dmesg | tail -n 30  # shows errors of the disk");
	}
}

void doctor_check_disk(struct doctor *d)
{
	for (size_t i = 0; i < d->n_nodes; i++)
		check_own_disk(d, &d->nodes[i]);
	for (size_t i = 0; d->survey != NULL && i < d->survey->n; i++) {
		const struct survey_node *n = &d->survey->nodes[i];

		if (n->hidden || !ctl_disk_is_full(&n->status) || doctor_is_own_node(d, n->at.id))
			continue;
		doctor_report(d, DOCTOR_PROBLEM, "the disk of node %" PRIu64 " is full", n->at.id);
		doctor_advise(d, "raftctl doctor  # on %s", n->at.host);
	}
}
