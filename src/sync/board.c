#include "board.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../cluster/batch.h"
#include "../model/past.h"
#include "listing.h"

#define PASSES_MAX 8u

char *sync_board_path(const char *key, const char *host, const char *suffix)
{
	return mem_printf(SYNC_BOARDS "%s%s%s%s%s", key[0] != '\0' ? "/" : "", key,
	                  host[0] != '\0' || suffix[0] != '\0' ? "/" : "", host, suffix);
}

void sync_board_put_step(struct buf *steps, const char *key, const char *host, const char *suffix,
                         struct fs_txn_step step)
{
	char *path = sync_board_path(key, host, suffix);

	step.key = fs_str_of(path);
	fs_txn_put(steps, &step);
	free(path);
}

bool sync_board_has_shortlist(const struct sync_board *b)
{
	return b->turn != 0 && b->shortlist.version >= b->turn && !b->shortlist.is_amended;
}

void sync_board_free(struct sync_board *b)
{
	for (size_t i = 0; i < b->n; i++)
		free(b->hosts[i]);
	free(b->hosts);
	sync_shortlist_free(&b->shortlist);
	*b = (struct sync_board){0};
}

static size_t find_place(const struct sync_board *b, const char *name)
{
	size_t low = 0, high = b->n;

	while (low < high) {
		const size_t middle = (low + high) / 2;

		if (strcmp(b->hosts[middle]->name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct sync_host *sync_board_find(const struct sync_board *b, const char *name)
{
	const size_t i = find_place(b, name);

	return i < b->n && strcmp(b->hosts[i]->name, name) == 0 ? b->hosts[i] : NULL;
}

/* ---- listing the hosts ---- */

struct sync_host *sync_board_enter(struct sync_board *b, const char *name)
{
	const size_t i = find_place(b, name);

	if (i == b->n || strcmp(b->hosts[i]->name, name) != 0) {
		b->hosts = mem_grow(b->hosts, &b->cap, b->n + 1, sizeof(struct sync_host *));
		memmove(b->hosts + i + 1, b->hosts + i, (b->n++ - i) * sizeof(struct sync_host *));
		b->hosts[i] = mem_zalloc(sizeof(struct sync_host));
		memcpy(b->hosts[i]->name, name, strlen(name));
	}
	return b->hosts[i];
}

static bool split_name(struct fs_str file, const char *suffix, char host[SYNC_NAME_BYTES])
{
	const size_t n = strlen(suffix), len = file.len - n;

	if (file.len <= n || len >= SYNC_NAME_BYTES || memcmp(file.p + len, suffix, n) != 0)
		return false;
	memcpy(host, file.p, len);
	host[len] = '\0';
	return true;
}

/* Send a read of the file `path`, and free `path`. */
static void ask_for_file(struct cluster *c, struct cluster_batch *batch, enum fs_op_kind kind,
                         char *path)
{
	cluster_batch_send(c, batch, &(struct fs_op){kind, .path = fs_str_of(path)});
	free(path);
}

/* Returns the first error. A missing file is not an error: the result of that request is zeroed. */
static int wait_for_files(struct cluster *c, struct cluster_batch *batch)
{
	int rc = 0;

	for (struct cluster_call *call = batch->calls; call < batch->calls + batch->n; call++) {
		if (cluster_wait(c, call) == -ENOENT)
			call->result = (struct fs_result){0};
		if (rc == 0)
			rc = call->result.err;
	}
	return rc;
}

/* Read the files .turn and .shortlist, which all hosts share (board.h), into `b`. Sets *dir to the inode number of the
 * directory that contains these files, or to 0 if that directory is missing. */
static int read_top(struct cluster *c, const char *key, struct sync_board *b, uint64_t *dir)
{
	struct cluster_batch batch = {0};
	const struct cluster_call *calls = batch.calls;
	int rc;

	ask_for_file(c, &batch, FS_OP_RESOLVE, sync_board_path(key, "", ""));
	ask_for_file(c, &batch, FS_OP_RESOLVE, sync_board_path(key, "", SYNC_TURN));
	ask_for_file(c, &batch, FS_OP_GET, sync_board_path(key, "", SYNC_SHORTLIST));
	if ((rc = wait_for_files(c, &batch)) == 0) {
		*dir = calls[0].result.attr.ino;
		b->turn = *dir != 0 ? calls[1].result.attr.version : 0;
		sync_shortlist_update(&b->shortlist, &calls[2].result.attr,
		                      fs_str_of_buf(&calls[2].data));
	}
	cluster_batch_clear(&batch);
	return rc;
}

/* Get the attributes of the .report and .alive files of up to BATCH_CALLS_MAX / 2 hosts. */
static int resolve_hosts(struct cluster *c, const char *key, struct sync_host **hosts, size_t n)
{
	struct cluster_batch batch = {0};
	int rc;

	for (size_t i = 0; i < n; i++)
		ask_for_file(c, &batch, FS_OP_RESOLVE,
		             sync_board_path(key, hosts[i]->name, SYNC_REPORT));
	for (size_t i = 0; i < n; i++)
		ask_for_file(c, &batch, FS_OP_RESOLVE,
		             sync_board_path(key, hosts[i]->name, SYNC_ALIVE));
	rc = wait_for_files(c, &batch);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		if (S_ISREG(batch.calls[i].result.attr.mode))
			hosts[i]->file = batch.calls[i].result.attr;
		if (batch.calls[n + i].result.attr.owner != 0)
			hosts[i]->alive = batch.calls[n + i].result.attr;
	}
	cluster_batch_clear(&batch);
	return rc;
}

/* Add to `b` each host that has a file HOST.alive or HOST.report in the directory `dir`, up to SYNC_HOSTS_MAX hosts.
 * Running hosts are added first, so that old reports of hosts that are down cannot use up that limit. */
static int list_all_hosts(struct cluster *c, uint64_t dir, struct sync_board *b)
{
	SCOPED(buf_free) struct buf entries = {0};
	int rc = sync_list(c, dir, ACCESS_READ, &entries);
	struct reader r = reader_of(entries.data, entries.len);
	char host[SYNC_NAME_BYTES];
	struct fs_dirent e;

	while (rc == 0 && fs_dirent_next(&r, &e)) {
		if (e.attr.owner != 0 && split_name(e.name, SYNC_ALIVE, host))
			sync_board_enter(b, host)->alive = e.attr;
		rc = b->n > SYNC_HOSTS_MAX ? -E2BIG : 0;
	}
	for (r = reader_of(entries.data, entries.len); rc == 0 && fs_dirent_next(&r, &e);) {
		if (!S_ISREG(e.attr.mode) || !split_name(e.name, SYNC_REPORT, host))
			continue;
		if (b->n < SYNC_HOSTS_MAX || sync_board_find(b, host) != NULL)
			sync_board_enter(b, host)->file = e.attr;
		else
			b->n_unread++;
	}
	return rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
}

static int list_hosts(struct cluster *c, const char *key, enum sync_scope scope, const char *reader,
                      struct sync_board *b)
{
	const struct sync_shortlist *list = &b->shortlist;
	uint64_t dir = 0;
	int rc = scope != SYNC_READ_OWN ? read_top(c, key, b, &dir) : 0;

	b->is_excerpt =
	        scope == SYNC_READ_OWN ||
	        (scope == SYNC_READ_EXCERPT && sync_board_has_shortlist(b) && list->running > 0);
	for (size_t i = 0; i < list->n; i++)
		if (b->is_excerpt || list->at[i].is_needed)
			sync_board_enter(b, list->at[i].name)->is_needed |= list->at[i].is_needed;
	if (!b->is_excerpt)
		return rc == 0 && dir != 0 ? list_all_hosts(c, dir, b) : rc;
	(void)sync_board_enter(b, reader);
	for (size_t i = 0; rc == 0 && i < b->n; i += BATCH_CALLS_MAX / 2)
		rc = resolve_hosts(c, key, b->hosts + i, min_u64(b->n - i, BATCH_CALLS_MAX / 2));
	return rc;
}

/* ---- reading the hosts' status reports ---- */

static bool is_same_file(const struct fs_attr *a, const struct fs_attr *b)
{
	return a->ino == b->ino && a->version == b->version && a->ctime_ns == b->ctime_ns;
}

/* Check that the status report of the host `h` was written with that host's own certificate. If not, set h->forger to
 * the name of the certificate that was used. `author` is the extended attribute FS_XATTR_AUTHOR of the report's
 * file. */
static void find_forger(struct sync_host *h, const struct buf *author)
{
	const struct fs_str cert =
	        author->len > 0 ? past_get_author(fs_str_of_buf(author)) : FS_STR("?");
	char name[SYNC_NAME_BYTES];

	(void)snprintf(name, sizeof(name), "%.*s", (int)cert.len, cert.p);
	for (char *p = name; (p = strchr(p, '/')) != NULL;) /* node/3 becomes node-3 */
		*p = '-';
	if (strlen(name) != strcspn(h->name, ":") || strncmp(name, h->name, strlen(name)) != 0)
		memcpy(h->forger, name, strlen(name) + 1);
}

/* Cap the log indexes in a host's status report at `written`, the log index at which the host wrote the report. A
 * higher index must be wrong, because a report cannot mention a change that happened after the report was written. */
static void limit_indexes(struct sync_report *r, uint64_t written)
{
	uint64_t *const indexes[] = {&r->good.seen, &r->settled.seen, &r->testing.seen,
	                             &r->test_index};

	for (size_t i = 0; i < sizeof(indexes) / sizeof(indexes[0]); i++)
		*indexes[i] = min_u64(*indexes[i], written);
	for (size_t i = 0; i < r->n_failures; i++)
		r->failures[i].index = min_u64(r->failures[i].index, written);
}

/* Parse a host's status report into h->report. `text` is the completed request that read the report's file. `author` is
 * the completed request that asked who wrote that file, or NULL without TLS. */
static int take_report(struct sync_host *h, const struct cluster_call *text,
                       const struct cluster_call *author)
{
	int rc = text->result.err;

	if (rc == 0 && author != NULL && author->result.err != -ENODATA) {
		rc = author->result.err;
		if (rc == 0 && !is_same_file(&author->result.attr, &text->result.attr))
			return -EAGAIN;
	}
	if (rc != 0)
		return rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
	h->file = text->result.attr;
	if (author != NULL)
		find_forger(h, &author->data);
	h->is_valid =
	        h->forger[0] == '\0' && sync_report_parse(fs_str_of_buf(&text->data), &h->report);
	limit_indexes(&h->report, h->file.version);
	return 0;
}

/* Read the status reports of `n` hosts from the cluster. `n` must be at most BATCH_CALLS_MAX / 2. */
static int read_reports(struct cluster *c, struct sync_host *const *hosts, size_t n)
{
	/* Only with TLS do the nodes record which certificate wrote a file. */
	const bool has_authors = cluster_certificate(c) != NULL;
	struct cluster_batch batch = {0};
	int rc = 0;

	for (size_t i = 0; i < n; i++)
		cluster_batch_send(c, &batch,
		                   &(struct fs_op){FS_OP_READ, .ino = hosts[i]->file.ino,
		                                   .range.size = SYNC_REPORT_BYTES_MAX + 1});
	for (size_t i = 0; has_authors && i < n; i++)
		cluster_batch_send(c, &batch,
		                   &(struct fs_op){FS_OP_GETXATTR, .ino = hosts[i]->file.ino,
		                                   .xattr.name = FS_STR(FS_XATTR_AUTHOR)});
	cluster_batch_wait(c, &batch);
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = take_report(hosts[i], &batch.calls[i],
		                 has_authors ? &batch.calls[n + i] : NULL);
	cluster_batch_clear(&batch);
	return rc;
}

/* Fill in the status report of each host in `b`. A report that has not changed is copied from `old`, the result of the
 * previous read. The other reports are read from the cluster. */
static int fill_reports(struct cluster *c, const struct sync_board *old, struct sync_board *b)
{
	struct sync_host *changed[BATCH_CALLS_MAX / 2];
	size_t n = 0;
	int rc = 0;

	for (size_t i = 0; i < b->n; i++) {
		struct sync_host *h = b->hosts[i];
		const struct sync_host *known = sync_board_find(old, h->name);

		if (known != NULL && known->is_valid && is_same_file(&known->file, &h->file)) {
			h->is_valid = true;
			h->report = known->report;
		} else if (h->file.ino != 0 && rc == 0) {
			changed[n++] = h;
		}
		if (n == BATCH_CALLS_MAX / 2 || (n > 0 && i + 1 == b->n)) {
			rc = read_reports(c, changed, n);
			n = 0;
		}
	}
	return rc;
}

/* Whether the status reports in `b` show that a host died while it was testing a version, and the previously read
 * reports in `old` did not show that. This can be a false alarm, because the files HOST.report and HOST.alive are not
 * read atomically. The caller therefore reads the reports again. */
static bool has_new_loss(const struct sync_board *old, const struct sync_board *b)
{
	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *h = b->hosts[i], *known = sync_board_find(old, h->name);

		if (h->report.testing.id != 0 && !sync_host_is_testing(h) &&
		    (known == NULL || sync_host_is_testing(known) ||
		     !is_same_file(&known->file, &h->file)))
			return true;
	}
	return false;
}

static struct sync_version find_last_good(const struct sync_board *b)
{
	struct sync_version newest = {0};

	for (size_t i = 0; i < b->n; i++)
		if (sync_host_takes_turns(b->hosts[i]) &&
		    b->hosts[i]->report.settled.seen > newest.seen)
			newest = b->hosts[i]->report.settled;
	return newest;
}

int sync_board_read(struct cluster *c, const char *key, enum sync_scope scope, const char *reader,
                    struct sync_board *b)
{
	int rc = -EAGAIN;

	for (unsigned pass = 0; rc == -EAGAIN && pass < PASSES_MAX; pass++) {
		struct sync_board old = *b;

		*b = (struct sync_board){.shortlist = old.shortlist};
		old.shortlist = (struct sync_shortlist){0};
		rc = list_hosts(c, key, scope, reader, b);
		if (rc == 0)
			rc = fill_reports(c, &old, b);
		if (rc == 0 && has_new_loss(&old, b))
			rc = -EAGAIN;
		sync_board_free(&old);
	}
	b->last_good = find_last_good(b);
	return rc;
}
