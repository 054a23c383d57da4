/* Sends the data of the cluster to clients that make a backup. */
#include "backups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define BACKUPS_MAX 4u
#define SILENCE_MS  30000u /* a backup ends when its client has been silent for this time */

struct backup {
	struct backups *all;
	struct replica_client *client;
	uint64_t id; /* chosen by the client */
	struct chunks *chunks;
	uint64_t heard_ms;
	size_t unsent_bytes; /* of the client's connection, in the last turn */
	struct backup *prev, *next;
};

struct backups {
	struct core *core;
	const struct changes *changes;
	struct backup *first;
};

struct backups *backups_new(struct core *core, const struct changes *changes)
{
	struct backups *bs = mem_zalloc(sizeof(*bs));

	bs->core = core;
	bs->changes = changes;
	return bs;
}

void backups_free(struct backups *bs)
{
	rfs_check(bs->first == NULL);
	free(bs);
}

static void send_part(struct replica_client *c, const struct wire_backup_part *part)
{
	client_send(c, &(struct wire_message){.type = FRAME_BACKUP_PART, .backup_part = part});
}

static void send_error(struct replica_client *c, uint64_t id, int code, const char *why)
{
	struct wire_backup_part part = {.id = id, .code = code};

	(void)snprintf(part.text, sizeof(part.text), "%.255s", why);
	send_part(c, &part);
}

static void end_backup(struct backup *b)
{
	DL_DELETE(b->all->first, b);
	chunks_close(b->chunks);
	client_unref(b->client);
	free(b);
}

void backups_end_all(struct backups *bs, int code, const char *why)
{
	rfs_check(code != 0);
	while (bs->first != NULL) {
		send_error(bs->first->client, bs->first->id, code, why);
		end_backup(bs->first);
	}
}

void backups_client_lost(struct backups *bs, const struct replica_client *c)
{
	struct backup *b, *next;

	DL_FOREACH_SAFE (bs->first, b, next)
		if (b->client == c)
			end_backup(b);
}

/* ---- sending ---- */

static void on_chunk(void *ctx, uint64_t seq, const struct buf *chunk)
{
	struct backup *b = ctx;
	const struct wire_backup_part part = {
	        .id = b->id,
	        .seq = seq,
	        .last = chunk == NULL,
	        .data = chunk != NULL ? chunk->data : NULL,
	        .len = chunk != NULL ? (uint32_t)chunk->len : 0,
	};

	send_part(b->client, &part);
	if (chunk != NULL)
		return;
	log_info("backup for %s: all %llu chunks are sent", b->client->name, ull(seq));
	end_backup(b);
}

static void on_error(void *ctx, const struct rfs_err *err)
{
	struct backup *b = ctx;

	log_error("backup for %s failed: %s", b->client->name, err->msg);
	send_error(b->client, b->id, err->code, err->msg);
	end_backup(b);
}

/* ---- requests ---- */

/* Returns NULL, or the reason why no backup can begin now. */
static const char *why_not_now(const struct backups *bs, const struct wire_backup *ask, bool busy)
{
	const struct backup *b;
	unsigned count;

	DL_COUNT(bs->first, b, count);
	if (core_is_diverged(bs->core))
		return "this node has diverged";
	if (busy)
		return "this node is receiving a snapshot, which will replace its data";
	if (core_applied(bs->core) < ask->min_index)
		return "this node has not applied the latest changes yet";
	return count >= BACKUPS_MAX ? "this node is already sending as many backups as it can"
	                            : NULL;
}

static void begin_backup(struct backups *bs, struct replica_client *c,
                         const struct wire_backup *ask, bool busy)
{
	const char *why = why_not_now(bs, ask, busy);
	struct rfs_err err = {0};
	struct backup *b;
	int rc;

	if (client_check_right(c, FS_RIGHT_ADMIN, "a backup") != 0) {
		send_error(c, ask->id, -EACCES,
		           "permission denied: a backup needs an admin certificate");
		return;
	}
	if (why != NULL) {
		send_error(c, ask->id, RFS_EBUSYLIMIT, why);
		return;
	}
	b = mem_zalloc(sizeof(*b));
	rc = chunks_open(
	        &b->chunks, bs->core, bs->changes, 0,
	        &(struct chunks_reader){.ctx = b, .on_chunk = on_chunk, .on_error = on_error},
	        &err);
	if (rc != 0) {
		send_error(c, ask->id, rc, err.msg);
		free(b);
		return;
	}
	if (!ask->with_history)
		store_snapshot_omit_past(chunks_snapshot(b->chunks));
	b->all = bs;
	b->client = c;
	client_ref(c);
	b->id = ask->id;
	b->heard_ms = core_now_ms(bs->core);
	DL_APPEND(bs->first, b);
	log_info("backup for %s begins: state after log entry %llu", c->name,
	         ull(store_snapshot_info(chunks_snapshot(b->chunks))->pos.index));
	chunks_work(b->chunks);
}

void backups_handle(struct backups *bs, struct replica_client *c, const struct wire_backup *ask,
                    bool busy)
{
	struct backup *b;

	DL_FOREACH (bs->first, b)
		if (b->client == c && b->id == ask->id)
			break;
	if (b == NULL && !ask->stop && ask->next == 0) {
		begin_backup(bs, c, ask, busy);
	} else if (b != NULL && ask->stop) {
		end_backup(b);
	} else if (b != NULL) {
		b->heard_ms = core_now_ms(bs->core);
		chunks_acknowledge(b->chunks, ask->next);
	}
}

/* On a slow link, one chunk can take longer than SILENCE_MS. */
static void note_progress(struct backup *b)
{
	const struct replica_shell *sh = core_shell(b->all->core);
	const size_t unsent_bytes = sh->unsent_bytes(sh->ctx, b->client->link);

	if (unsent_bytes < b->unsent_bytes)
		b->heard_ms = core_now_ms(b->all->core);
	b->unsent_bytes = unsent_bytes;
}

void backups_work(struct backups *bs)
{
	struct backup *b, *next;

	DL_FOREACH_SAFE (bs->first, b, next) {
		note_progress(b);
		if (core_now_ms(bs->core) - b->heard_ms <= SILENCE_MS) {
			chunks_work(b->chunks);
			continue;
		}
		send_error(b->client, b->id, -ETIMEDOUT, "the client has been silent for too long");
		end_backup(b);
	}
}
