/* Counts the requests of each program and file, for `raftctl top`. */
#include "usage.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../locks/held_lock.h"
#include "../open_files/handle.h"
#include "../open_files/requester.h"
#include "../../../src/activity/tally.h"
#include "../../../src/base/mem.h"
#include "../../../src/model/op_table.h"

#define KNOWN_THREADS   256u
#define ANCESTORS_MAX   8u
#define SHORT_LIFE_MS   250u
#define LOCKS_ASKED_MAX 256u /* for one sample, because each costs a look into /proc */

struct known_thread {
	pid_t tid;
	uint64_t seen_ms; /* when its first request in this period began */
	struct activity_program program;
};

struct usage {
	struct tally *tally;
	pid_t newest; /* the newest thread when the period began */
	/* By tid. Each period asks /proc again, because of execve(2). */
	struct known_thread threads[KNOWN_THREADS];
};

void usage_free(struct mount *m)
{
	if (m->usage != NULL)
		tally_free(&m->usage->tally);
	free(m->usage);
	m->usage = NULL;
}

/* ---- the program ---- */

/* Whether the process has begun in this period. Ids grow until they wrap around. */
static bool is_young(const struct mount *m, pid_t pid, pid_t newest_now)
{
	const uint32_t first = (uint32_t)m->usage->newest + 1;

	return (uint32_t)pid - first < (uint32_t)newest_now + 1 - first;
}

/* A loop in a script starts a process for each turn. So a young process counts under its nearest older ancestor, unless it
 * has proved `is_lasting`. */
static void find_process(const struct mount *m, pid_t tid, bool is_lasting,
                         struct activity_program *p)
{
	const struct mount_processes *ask = m->shell->processes;
	const pid_t newest_now = ask->newest(m);
	pid_t pid, parent;
	unsigned n = 0;

	if (ask->get_label == NULL || !ask->get_ids(m, tid, &pid, &parent) ||
	    !ask->get_name(m, pid, p->name))
		return;
	p->pid = (uint32_t)pid;
	p->parent[0] = '\0';
	while (!is_lasting && is_young(m, pid, newest_now) && n++ < ANCESTORS_MAX &&
	       ask->get_ids(m, parent, &pid, &parent) && ask->get_name(m, pid, p->parent))
		p->pid = (uint32_t)pid;
}

static void find_user(const struct request *r, char user[SOURCE_USER_BYTES])
{
	const struct mount_processes *ask = r->mount->shell->processes;
	const uid_t uid = requester_uid(r);
	const char *name;

	if (uid == REQUESTER_UNKNOWN)
		return;
	name = ask->user_name != NULL ? ask->user_name(r->mount, uid) : "";
	if (name[0] != '\0')
		(void)snprintf(user, SOURCE_USER_BYTES, "%s", name);
	else
		(void)snprintf(user, SOURCE_USER_BYTES, "%lu", (unsigned long)uid);
}

static const struct activity_program *find_program(const struct request *r)
{
	static const struct activity_program mount = {.name = "raftfs"}, unknown;
	struct known_thread *t = &r->mount->usage->threads[(unsigned)r->caller % KNOWN_THREADS];

	if (r->caller == 0)
		return r->own ? &mount : &unknown;
	if (t->tid != r->caller) {
		*t = (struct known_thread){r->caller, .seen_ms = r->began_ms};
		find_process(r->mount, r->caller, false, &t->program);
		find_user(r, t->program.user);
	}
	if (t->program.parent[0] != '\0' && mount_now_ms(r->mount) > t->seen_ms + SHORT_LIFE_MS)
		find_process(r->mount, r->caller, true, &t->program);
	return &t->program;
}

/* ---- counting ---- */

/* Returns false if `r` is about no present file. */
static bool find_file(const struct request *r, struct activity_file *f)
{
	uint64_t ino = r->args.ino != 0 ? r->args.ino : r->args.op.ino;

	if (r->parent != 0)
		ino = r->parent;
	if (ino == 0 || r->args.op.at != 0 || (ino & (VIRTUAL_BIT | PAST_BIT)) != 0)
		return false;
	*f = (struct activity_file){view_cluster_ino(&r->mount->view, ino),
	                            .name = fs_str_of(r->name)};
	return true;
}

static void add_counts(const struct request *r, const struct activity_counts *counts,
                       bool is_of_file)
{
	struct mount *m = r->mount;
	struct activity_file file;

	if (tally_is_wanted(&m->usage->tally, mount_now_ms(m)))
		tally_add(m->usage->tally, find_program(r),
		          is_of_file && find_file(r, &file) ? &file : NULL, counts);
	else
		usage_free(m);
}

static uint64_t waited_ms(const struct request *r)
{
	return r->own ? 0
	              : tally_waited_ms(r->mount->usage->tally, r->began_ms,
	                                mount_now_ms(r->mount));
}

/* Each path passes through its directories. They would hide the files that programs really use. */
static bool passes_directory(const struct request *r, const struct fs_result *res)
{
	return !r->is_change && r->args.op.kind != FS_OP_READDIR && res->has_attr &&
	       S_ISDIR(res->attr.mode);
}

void usage_note_end(const struct request *r, const struct fs_result *res)
{
	const struct fs_op *op = &r->args.op;
	const bool was_at_node = r->source == SOURCE_CLUSTER && res->index != 0;
	struct activity_counts counts = {.of[ACTIVITY_WAIT_MS] = waited_ms(r)};

	if (r->is_change && was_at_node) {
		counts.of[ACTIVITY_COMMITS] = 1;
	} else if (!request_is_barrier(r)) {
		counts.of[ACTIVITY_READS] = 1;
		counts.of[ACTIVITY_UNCACHED] = was_at_node;
	}
	if (res->err == 0)
		counts.of[ACTIVITY_BYTES_WRITTEN] =
		        op->kind == FS_OP_COPY ? res->value : op->write.data_len;
	counts.of[ACTIVITY_REFUSED_LOCKS] = op->kind == FS_OP_LOCK && res->err == -EAGAIN;
	add_counts(r, &counts, !passes_directory(r, res));
}

void usage_note_bytes_read(const struct request *r, uint64_t bytes)
{
	add_counts(r, &(struct activity_counts){.of[ACTIVITY_BYTES_READ] = bytes}, true);
}

/* ---- samples ---- */

static void end_period(struct mount *m, uint32_t rows_max)
{
	for (const struct request *r = m->requests; r != NULL; r = r->next)
		if (waited_ms(r) != 0)
			add_counts(r,
			           &(struct activity_counts){.of[ACTIVITY_WAIT_MS] = waited_ms(r)},
			           true);
	tally_end_period(m->usage->tally, mount_now_ms(m), rows_max);
}

/* Returns false unless the process that took `l` has exited, and the one that opened its file still runs. */
static bool find_heir(const struct mount *m, const struct held_lock *l,
                      struct activity_program *heir)
{
	struct activity_program locker = {0};

	find_process(m, l->pid, true, &locker);
	if (locker.pid == 0)
		find_process(m, l->file->pid, true, heir);
	return heir->pid != 0;
}

static void put_heirs(const struct mount *m, struct buf *out)
{
	unsigned n_asked = 0, n = 0;

	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next) {
		const struct held_lock *l = i->locks;
		struct activity_row row = {.file.ino = view_cluster_ino(&m->view, i->ino)};

		if (l == NULL || l->bytes || l->lost || l->pid == l->file->pid)
			continue;
		if (n == ACTIVITY_HEIRS_MAX || n_asked++ == LOCKS_ASKED_MAX)
			return;
		if (find_heir(m, l, &row.program)) {
			fields_put_item(out, &activity_row_fields, &row);
			n++;
		}
	}
}

void usage_put_sample(void *mount, uint32_t rows_max, struct buf *out)
{
	struct mount *m = mount_of_session(mount);
	struct activity_sample sample;
	SCOPED(buf_free) struct buf heirs = {0};
	bool begins_period;

	if (m->usage == NULL)
		m->usage = mem_zalloc(sizeof(*m->usage));
	begins_period = !tally_is_wanted(&m->usage->tally, mount_now_ms(m));
	if (tally_renew(&m->usage->tally, mount_now_ms(m))) {
		end_period(m, rows_max);
		begins_period = true;
	}
	if (begins_period)
		*m->usage =
		        (struct usage){m->usage->tally, .newest = m->shell->processes->newest(m)};
	sample = tally_sample(m->usage->tally);
	put_heirs(m, &heirs);
	sample.heirs = heirs.data;
	sample.heirs_len = (uint32_t)heirs.len;
	fields_put(out, &activity_sample_fields, &sample);
}
