/* Remembers the largest size that the node's file system has reported, and saves it in a file. See disk_size.h.
 *
 * Known fault: A node that first starts on a nearly full pool underestimates the size of its disk. On ZFS, the history
 * can then keep less than intended. The node corrects the size when space is freed. */
#include "disk_size.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

#define FILE_NAME  "disk-size"
#define LINE_BYTES 80
/* Save the disk size again only if it exceeds the saved size by more than 1/64. */
#define GROWTH_PART   64u
#define SAVE_PAUSE_MS 1000u

struct disk_size {
	struct replica_job job;
	struct core *core;
	uint64_t largest_bytes, saved_bytes;
	/* The size that the background job is saving; 0: no job is running. */
	uint64_t saving_bytes;
	bool has_saved; /* whether the background job succeeded */
	uint64_t not_before_ms;
};

static uint64_t read_saved_size(const struct core *core)
{
	const struct file_ops *f = core_opts(core)->log.ops;
	char path[CORE_DIR_MAX + 64], line[LINE_BYTES] = "", *end;
	uint64_t id, bytes;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/" FILE_NAME, core_dir(core));
	if (f->open(f->ctx, path, false, &fd) != 0)
		return 0;
	(void)f->pread(f->ctx, fd, line, sizeof(line) - 1, 0);
	(void)f->close(f->ctx, fd);
	id = strtoull(line, &end, 10);
	bytes = strtoull(end, &end, 10);
	return id == core_opts(core)->disk_id && strtoull(end, NULL, 10) == (id ^ bytes) ? bytes
	                                                                                 : 0;
}

struct disk_size *disk_size_new(struct core *core)
{
	struct disk_size *d = mem_zalloc(sizeof(*d));

	d->core = core;
	d->largest_bytes = d->saved_bytes = read_saved_size(core);
	return d;
}

void disk_size_free(struct disk_size *d)
{
	rfs_check(d->saving_bytes == 0);
	free(d);
}

void disk_size_note(struct disk_size *d, uint64_t present_bytes)
{
	d->largest_bytes = max_u64(d->largest_bytes, present_bytes);
}

uint64_t disk_size_bytes(const struct disk_size *d)
{
	return d->largest_bytes;
}

static void save_size(struct replica_job *job)
{
	struct disk_size *d = (struct disk_size *)job;
	const struct replica_opts *o = core_opts(d->core);
	char line[LINE_BYTES];
	const int len = snprintf(line, sizeof(line), "%llu %llu %llu\n", ull(o->disk_id),
	                         ull(d->saving_bytes), ull(o->disk_id ^ d->saving_bytes));

	d->has_saved = file_replace(o->log.ops, core_dir(d->core), FILE_NAME, line, (size_t)len,
	                            NULL) == 0;
}

static void on_size_saved(struct replica_job *job)
{
	struct disk_size *d = (struct disk_size *)job;

	if (d->has_saved)
		d->saved_bytes = d->saving_bytes;
	d->saving_bytes = 0;
	d->not_before_ms = core_now_ms(d->core) + SAVE_PAUSE_MS;
}

void disk_size_work(struct disk_size *d)
{
	if (core_opts(d->core)->disk_id == 0 || d->saving_bytes != 0 ||
	    d->largest_bytes - d->saved_bytes <= d->saved_bytes / GROWTH_PART ||
	    core_now_ms(d->core) < d->not_before_ms)
		return;
	d->saving_bytes = d->largest_bytes;
	d->has_saved = false;
	core_start_job(d->core, &d->job, REPLICA_JOB_WRITE, save_size, on_size_saved);
}
