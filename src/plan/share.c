/* The history of old file versions has a size limit. This file estimates how much of that space is available for the
 * files that a command will change.
 *
 * The estimate follows the nodes' rule (src/replica/expiry/shares.h): each directory divides its space equally among
 * its files and subdirectories. The nodes report the usage only per directory. So here, all files of one directory
 * together get one part. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/hash.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "plan.h"

/* The time to read the usage grows with the history, so the estimate reads only for this long. */
#define READING_MS 3000u

/* A file or directory that competes for space in the history with the files that the command will change. If these
 * files are in a/b, examples are a/c and d. */
struct rival {
	uint32_t shared; /* how many leading bytes of `path` it shares with those files' path */
	uint64_t bytes;
	UT_hash_handle hh;
	char path[];
};

/* Returns the length of the longest prefix that two paths have in common, counting only whole path components. */
static uint32_t count_shared(struct fs_str a, struct fs_str b)
{
	uint32_t shared = 0;

	for (uint32_t i = 0;; i++) {
		if ((i == a.len || a.p[i] == '/') && (i == b.len || b.p[i] == '/'))
			shared = i;
		if (i == a.len || i == b.len || a.p[i] != b.p[i])
			return shared;
	}
}

static void add_usage(struct rival **rivals, struct fs_str own, const struct fs_quota *usage)
{
	const uint32_t shared = count_shared(own, usage->path);
	uint32_t len = shared + (shared < usage->path.len);
	const char *path = len > 0 ? usage->path.p : "";
	struct rival *r;

	while (len < usage->path.len && path[len] != '/')
		len++;
	HASH_FIND(hh, *rivals, path, len, r);
	if (r == NULL) {
		r = mem_zalloc(sizeof(*r) + len + 1);
		memcpy(r->path, path, len);
		r->shared = shared;
		HASH_ADD_KEYPTR(hh, *rivals, r->path, len, r);
	}
	r->bytes += usage->bytes;
}

/* Returns how much of a directory's history space goes to its child that holds the files to be changed. The directory
 * has `of_dir` bytes to divide, and its path has the length `shared`. All children get equal parts, and the space that
 * one does not use goes to the others. */
static uint64_t divide(const struct rival *rivals, uint32_t shared, uint64_t of_dir)
{
	uint64_t share = 0, before;

	do {
		uint64_t left = of_dir, above = 1;

		for (const struct rival *r = rivals; r != NULL; r = r->hh.next) {
			if (r->shared == shared && r->bytes > share)
				above++;
			else if (r->shared == shared)
				left -= min_u64(left, r->bytes);
		}
		before = share;
		share = max_u64(share, left / above);
	} while (share != before);
	return share;
}

static struct fs_str find_common_dir(const struct plan *plan)
{
	const char *first = plan->files[0].key, *slash = strrchr(first, '/');
	struct fs_str dir = {first, slash != NULL ? (uint32_t)(slash - first) : 0};

	for (size_t i = 1; i < plan->n; i++)
		dir.len = count_shared(dir, fs_str_of(plan->files[i].key));
	return dir;
}

/* If time runs out, the unread part of the history counts as one more directory in the root, which takes all the space
 * that it can get. */
static struct rival *read_rivals(struct cluster *cluster, struct fs_str own, uint64_t limit)
{
	const uint64_t deadline_ms = cluster_now_ms(cluster) + READING_MS;
	struct cluster_pages pages = {.op.kind = FS_OP_PAST_USAGE};
	struct rival *rivals = NULL;
	struct fs_quota usage;

	while (cluster_next_page(cluster, &pages)) {
		while (fs_quota_next(&pages.page, &usage))
			add_usage(&rivals, own, &usage);
		if (pages.call.result.value != 1 && cluster_now_ms(cluster) >= deadline_ms) {
			add_usage(&rivals, own, &(struct fs_quota){.bytes = limit});
			pages.rc = -ETIMEDOUT;
		}
	}
	return rivals;
}

uint64_t plan_estimate_share(const struct plan *plan, uint64_t limit)
{
	const struct fs_str own = find_common_dir(plan);
	struct rival *rivals = own.len > 0 ? read_rivals(plan->cluster, own, limit) : NULL, *r,
	             *next;

	for (uint32_t i = 0; i < own.len; i++)
		if (i == 0 || own.p[i] == '/')
			limit = divide(rivals, i, limit);
	r = rivals;
	HASH_CLEAR(hh, rivals);
	for (; r != NULL; r = next) {
		next = r->hh.next;
		free(r);
	}
	return limit;
}
