/* client_backup(): receive the complete state of one node as snapshot chunks. */
#include "backup.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define BACKUP_MAGIC 0x6261636bu
#define SILENT_MS    10000u /* a node that sends no chunk of a backup for this time has failed */
#define AGAIN_MS     50u    /* time until the next attempt */
#define TRIES_MAX    5u     /* a backup fails after this many interrupted attempts */

struct client_backup {
	uint32_t magic;
	struct client_backups *all;
	client_backup_cb cb;
	void *ctx;
	uint64_t min_index, timeout_ms, deadline_ms;
	bool with_history;
	raft_id only_from;
	unsigned requests; /* all attempts */
	unsigned tries;    /* attempts that failed after a chunk had arrived */

	uint64_t id;       /* id of this attempt to receive a backup */
	struct link *link; /* the node that sends the backup; NULL: try again at again_ms */
	uint64_t again_ms, heard_ms;
	uint64_t next_chunk;    /* number of the next chunk */
	bool over;              /* the backup has ended: `cb` gets no more calls, `link` is NULL */
	bool ended;             /* the next turn frees the backup */
	struct rfs_err not_now; /* why the last attempt failed */
	struct client_backup *prev, *next;
};

struct client_backup *backup_start(struct client_backups *all, uint64_t min_index,
                                   uint64_t timeout_ms, client_backup_cb cb, void *ctx)
{
	struct client_backup *b = mem_zalloc(sizeof(*b));

	RFS_MAGIC_SET(b, BACKUP_MAGIC);
	b->all = all;
	b->cb = cb;
	b->ctx = ctx;
	b->min_index = min_index;
	b->timeout_ms = timeout_ms;
	b->deadline_ms = client_now(all->core) + timeout_ms;
	DL_APPEND(all->list, b);
	client_schedule(all->core);
	return b;
}

void client_backup_with_history(struct client_backup *b)
{
	RFS_MAGIC_CHECK(b, BACKUP_MAGIC);
	b->with_history = true;
}

void client_backup_only_from(struct client_backup *b, raft_id id)
{
	RFS_MAGIC_CHECK(b, BACKUP_MAGIC);
	b->only_from = id;
}

static void stop_node(struct client_backup *b)
{
	const struct wire_backup stop = {.id = b->id, .stop = true};

	if (b->link != NULL && b->link->up)
		link_send(b->link, FRAME_BACKUP, &stop);
	b->link = NULL;
}

void client_backup_end(struct client_backup *b)
{
	RFS_MAGIC_CHECK(b, BACKUP_MAGIC);
	stop_node(b);
	b->over = b->ended = true;
	client_schedule(b->all->core);
}

static void finish_backup(struct client_backup *b, const struct rfs_err *err)
{
	stop_node(b);
	b->over = true;
	b->cb(b->ctx, NULL, 0, err);
}

static void fail_backup(struct client_backup *b, int code, const char *why)
{
	struct rfs_err err = {0};

	(void)rfs_err_set(&err, code, "%s", why);
	finish_backup(b, &err);
}

/* Begin a failed backup again from the first chunk. The chunks received so far are useless, because
 * the node sends a snapshot of its state at one moment, and no other node has the same one. */
static void retry_backup(struct client_backup *b, const char *why)
{
	struct client_backups *all = b->all;

	stop_node(b);
	(void)rfs_err_set(&b->not_now, -EAGAIN, "%s", why);
	b->again_ms = client_now(all->core) + AGAIN_MS;
	client_schedule(all->core);
	if (b->next_chunk == 0)
		return;
	if (++b->tries >= TRIES_MAX) {
		fail_backup(b, -ETIMEDOUT, why);
		return;
	}
	b->next_chunk = 0;
	b->deadline_ms = client_now(all->core) + b->timeout_ms;
	b->cb(b->ctx, NULL, 0, &b->not_now);
}

/* ---- choosing a node ---- */

static bool can_send_backup(const struct link *l)
{
	return l != NULL && l->up && l->usable;
}

/* Choose the node that sends the backup: at first the node of client_choose(), then the leader,
 * which has all committed entries. Without a majority, any node may be the only one whose state is
 * recent enough, so every second attempt goes to the next node. */
static struct link *choose_node(const struct client_backup *b)
{
	const struct client_backups *all = b->all;
	const size_t n = all->links->n;

	if (b->only_from != 0) {
		struct link *l = link_find(all->links, b->only_from, "", 0);

		return can_send_backup(l) ? l : NULL;
	}
	if (can_send_backup(all->chosen->link) && b->not_now.code == 0)
		return all->chosen->link;
	if (b->requests % 2 == 0 && can_send_backup(all->leader->target))
		return all->leader->target;
	for (size_t i = 0; (all->leader->target == NULL || b->requests > 0) && i < n; i++)
		if (can_send_backup(all->links->nodes[(b->requests / 2 + i) % n]))
			return all->links->nodes[(b->requests / 2 + i) % n];
	return NULL;
}

static void request_backup(struct client_backup *b)
{
	struct client_backups *all = b->all;
	struct link *l = choose_node(b);
	const struct wire_backup ask = {.id = all->core->last_id + 1,
	                                .min_index = b->min_index,
	                                .with_history = b->with_history};

	if (l == NULL)
		return;
	b->id = ++all->core->last_id;
	b->requests++;
	b->link = l;
	b->heard_ms = client_now(all->core);
	link_send(l, FRAME_BACKUP, &ask);
}

static void continue_backup(struct client_backup *b)
{
	uint64_t now = client_now(b->all->core);
	int refused = b->all->core->opts.fails_refused ? links_refused(b->all->links) : 0;

	if (refused != 0)
		fail_backup(b, refused, b->all->links->refusal);
	else if (b->link != NULL && link_give_up_at(b->link, b->heard_ms, SILENT_MS) <= now)
		retry_backup(b, "the node has stopped sending the backup");
	else if (b->link == NULL && b->deadline_ms <= now)
		fail_backup(b, -ETIMEDOUT,
		            b->not_now.code != 0 ? b->not_now.msg
		                                 : "cannot reach a node that could send a backup");
	else if (b->link == NULL && b->again_ms <= now)
		request_backup(b);
}

void backup_work(struct client_backups *all)
{
	struct client_backup *b, *next;

	DL_FOREACH_SAFE (all->list, b, next) {
		if (b->ended) {
			DL_DELETE(all->list, b);
			b->magic = 0;
			free(b);
		} else if (!b->over) {
			continue_backup(b);
		}
	}
}

uint64_t backup_due(const struct client_backups *all)
{
	uint64_t due = CLIENT_NEVER;
	const struct client_backup *b;

	DL_FOREACH (all->list, b) {
		if (b->over)
			continue;
		if (b->link != NULL)
			due = min_u64(due, link_give_up_at(b->link, b->heard_ms, SILENT_MS));
		else
			due = min_u64(due, b->again_ms > client_now(all->core) ? b->again_ms
			                                                       : b->deadline_ms);
	}
	return due;
}

/* ---- received messages ---- */

void backup_take_part(struct client_backups *all, struct link *l,
                      const struct wire_backup_part *part)
{
	const struct rfs_err none = {0};
	struct client_backup *b;

	DL_FOREACH (all->list, b) {
		if (b->link == l && b->id == part->id)
			break;
	}
	if (b == NULL)
		return;
	b->heard_ms = client_now(all->core);
	if (part->code == RFS_EBUSYLIMIT || part->code == -ETIMEDOUT) {
		b->link = NULL;
		retry_backup(b, part->text);
	} else if (part->code != 0) {
		b->link = NULL;
		fail_backup(b, part->code, part->text);
	} else if (part->seq != b->next_chunk) {
		fail_backup(b, RFS_EPROTO, "the node has sent a snapshot chunk out of order");
	} else if (part->last) {
		b->link = NULL;
		finish_backup(b, &none);
	} else {
		link_send(l, FRAME_BACKUP,
		          &(struct wire_backup){.id = b->id, .next = ++b->next_chunk});
		b->cb(b->ctx, part->data, part->len, &none);
	}
}

void backup_link_lost(struct client_backups *all, const struct link *l, const struct rfs_err *why)
{
	struct client_backup *b;

	DL_FOREACH (all->list, b) {
		if (b->link != l)
			continue;
		b->link = NULL;
		retry_backup(b, why->code != 0 ? why->msg : "connection lost");
	}
}

void backup_end_all(struct client_backups *all)
{
	struct client_backup *b;

	DL_FOREACH (all->list, b)
		client_backup_end(b);
}
