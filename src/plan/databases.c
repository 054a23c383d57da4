/* Finds the files that form one SQLite database: NAME, and its *companions* NAME-journal, NAME-wal and NAME-shm. A lock
 * on any of these files is treated as a lock on the whole database.
 *
 * In WAL mode, an SQLite connection holds a shared lock on NAME for as long as it is open. The connection keeps using
 * its cached pages and its open companion files between transactions, and it writes without taking another lock on
 * NAME. So raftctl can safely change such a database only while raftctl itself holds an exclusive lock. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../cluster/pipeline.h"
#include "plan.h"

/* These constants are from the section "The Database Header" of SQLite's file format documentation. */
#define MAGIC          "SQLite format 3"
#define VERSION_OFFSET 19u
#define VERSION_WAL    2
#define PAGE_BYTES_MIN 512u

enum { MAIN, JOURNAL, WAL, SHM, N_MEMBERS };
static const char *const suffixes[N_MEMBERS] = {"", "-journal", "-wal", "-shm"};

/* A path that may be an SQLite database, together with its -journal, -wal and -shm files. */
struct candidate {
	char *keys[N_MEMBERS];
	struct member {
		uint64_t ino; /* 0 if this path is not an existing regular file */
		uint64_t size;
	} files[N_MEMBERS];
	bool is_database, is_in_wal_mode;
};

struct candidates {
	struct candidate *at;
	size_t n, cap;
};

static bool has_whole_pages(const struct tree_file *f)
{
	return f != NULL && f->attr.size > 0 && f->attr.size % PAGE_BYTES_MIN == 0;
}

static void add_candidate(struct candidates *all, const struct tree_step *step, const char *key)
{
	struct candidate c = {0};
	size_t len = strlen(key);

	for (size_t i = JOURNAL; i < N_MEMBERS && !c.is_database; i++) {
		const size_t n = strlen(suffixes[i]);

		c.is_database = len > n && strcmp(key + len - n, suffixes[i]) == 0;
		len -= c.is_database ? n : 0;
	}
	if (!c.is_database && !has_whole_pages(step->name->file) && !has_whole_pages(step->wanted))
		return;
	for (size_t i = 0; i < N_MEMBERS; i++)
		c.keys[i] = mem_printf("%.*s%s", (int)len, key, suffixes[i]);
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
	all->at[all->n++] = c;
}

static void list_candidates(const struct trees *t, struct candidates *all)
{
	TREES_EACH_STEP (step, t) {
		if (!S_ISREG(step->name->file->attr.mode) ||
		    (step->kind == RESTORE_UPDATE && !step->wanted->replaces &&
		     step->wanted->likeness != TREE_OTHER_CONTENTS))
			continue;
		add_candidate(all, step, step->name->key);
		if (strcmp(step->key, step->name->key) != 0)
			add_candidate(all, step, step->key);
	}
}

static int ignore_absence(int rc)
{
	const bool is_absent = rc == -ENOENT || rc == -ESTALE || rc == -ENOTDIR || rc == -ELOOP ||
	                       rc == -ENAMETOOLONG || rc == -EINVAL || rc == -EACCES;

	return is_absent ? 0 : rc;
}

static int take_inode(void *member, struct cluster_call *call)
{
	if (call->result.err == 0 && S_ISREG(call->result.attr.mode))
		*(struct member *)member =
		        (struct member){call->result.attr.ino, call->result.attr.size};
	return ignore_absence(call->result.err);
}

static int take_header(void *candidate, struct cluster_call *call)
{
	const uint8_t *header = call->result.data;
	struct candidate *c = candidate;

	if (call->result.err == 0 && call->result.data_len > VERSION_OFFSET &&
	    memcmp(header, MAGIC, sizeof(MAGIC)) == 0) {
		c->is_database = true;
		c->is_in_wal_mode |= header[VERSION_OFFSET] == VERSION_WAL;
	}
	return ignore_absence(call->result.err);
}

static int read_candidates(struct cluster *cluster, struct candidates *all)
{
	struct pipeline p = {.cluster = cluster};

	for (size_t i = 0; i < all->n; i++) {
		for (size_t k = 0; k < N_MEMBERS; k++) {
			const struct fs_op op = {FS_OP_RESOLVE,
			                         .path = fs_str_of(all->at[i].keys[k])};

			if (op.path.len <= FS_PATH_BYTES_MAX)
				(void)pipeline_send(&p, &op, take_inode, &all->at[i].files[k]);
		}
	}
	(void)pipeline_drain(&p);
	for (size_t i = 0; i < all->n; i++) {
		struct candidate *c = &all->at[i];
		const struct fs_op op = {FS_OP_READ, .ino = c->files[MAIN].ino,
		                         .range.size = VERSION_OFFSET + 1};

		/* An encrypted or damaged database has no recognizable header, so also detect a database by its
		 * -journal, -wal and -shm files. */
		c->is_in_wal_mode = c->files[WAL].ino != 0 || c->files[SHM].ino != 0;
		c->is_database |= c->is_in_wal_mode || c->files[JOURNAL].ino != 0;
		c->is_database &= c->files[MAIN].size % PAGE_BYTES_MIN == 0;
		if (op.ino != 0)
			(void)pipeline_send(&p, &op, take_header, c);
	}
	return pipeline_drain(&p);
}

static bool ends_contents(const struct plan *plan, uint64_t ino)
{
	for (size_t i = 0; i < plan->n; i++)
		if (plan->files[i].ino == ino && (plan->files[i].effects & PLAN_ENDS_CONTENTS) != 0)
			return true;
	return false;
}

static void guard_member(struct plan *plan, const struct candidate *c, size_t member)
{
	size_t i = 0;

	while (i < plan->n && plan->files[i].ino != c->files[member].ino)
		i++;
	if (i == plan->n) {
		plan->files = mem_grow(plan->files, &plan->cap, plan->n + 1, sizeof(*plan->files));
		plan->files[plan->n++] = (struct plan_file){.key = mem_strdup(c->keys[member]),
		                                            .ino = c->files[member].ino};
	}
	plan->files[i].effects |= PLAN_CHANGES_DATABASE;
	plan->files[i].is_in_wal_mode |= c->is_in_wal_mode;
	if (member == WAL)
		plan->files[i].is_unmerged_log = c->files[WAL].size > 0 &&
		                                 !ends_contents(plan, c->files[WAL].ino) &&
		                                 ends_contents(plan, c->files[MAIN].ino);
}

int plan_find_databases(struct plan *plan)
{
	struct candidates all = {0};
	int rc;

	if (plan->database_steps == NULL)
		return 0;
	list_candidates(plan->database_steps, &all);
	for (size_t i = 0; i < plan->n; i++)
		plan->files[i].is_unmerged_log = false;
	rc = read_candidates(plan->cluster, &all);
	for (size_t i = 0; i < all.n; i++) {
		for (size_t k = 0; k < N_MEMBERS; k++) {
			if (all.at[i].is_database && all.at[i].files[k].ino != 0)
				guard_member(plan, &all.at[i], k);
			free(all.at[i].keys[k]);
		}
	}
	free(all.at);
	return rc;
}
