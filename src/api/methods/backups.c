/* Passes the chunks of a backup from the replica (replica/disk/backups.h) to a client of the API.
 *
 * The replica reads only a few chunks ahead of the last acknowledged one. This file acknowledges a chunk only when the
 * client has accepted it, so a slow client needs little memory. */
#include "backups.h"

#include <stdio.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../datadir/backup_trailer.h"
#include "../exchange/exchange.h"
#include "methods.h"

#define CATCH_UP_MS 1000u
/* A backup fails if it makes no progress for this long. A suspended replica, for example, never answers. */
#define SILENCE_MS 60000u

struct api_backup {
	struct api *api;
	struct exchange *exchange;
	enum api_format format;
	uint64_t id;
	struct replica_client *replica;
	struct backup_trailer *trailer;
	/* Numbers of chunks received from, and acknowledged to, the replica. */
	uint64_t n_received, n_acknowledged;
	uint64_t asked_ms;
	bool has_ended;
	struct api_backup *prev, *next;
};

static void end_backup(struct api_backup *b, const char *failure)
{
	b->has_ended = true;
	/* Fail with API_UNKNOWN, because clients would retry after API_UNAVAILABLE. */
	if (failure != NULL)
		exchange_refuse(b->exchange, API_UNKNOWN, "raftfs: the snapshot failed: %s",
		                failure);
	else
		exchange_end(b->exchange, NULL);
}

/* ---- sending chunks to the client ---- */

static void send_blob(struct api_backup *b, const void *p, size_t n)
{
	struct emitter e = {.format = b->format};

	emit_begin_streamed(&e);
	emit_bytes(&e, 3, "blob", (struct fs_str){p, (uint32_t)n});
	emit_end_streamed(&e);
	exchange_send(b->exchange, &e.bytes);
	buf_free(&e.bytes);
}

static void send_trailer(struct api_backup *b)
{
	SCOPED(buf_free) struct buf trailer = {0};

	backup_trailer_put(b->trailer, &trailer);
	send_blob(b, trailer.data, trailer.len);
}

void api_backups_take_part(struct api *a, const struct wire_backup_part *part)
{
	struct api_backup *b;

	DL_SEARCH_SCALAR(a->backups, b, id, part->id);
	if (b == NULL || b->has_ended)
		return;
	if (part->code != 0) {
		end_backup(b, part->text);
	} else if (b->n_received == 0 && !exchange_begin_stream(b->exchange)) {
		end_backup(b, "this node has too many streams");
	} else if (part->last) {
		send_trailer(b);
		end_backup(b, NULL);
	} else {
		b->n_received++;
		backup_trailer_add(b->trailer, part->data, part->len);
		send_blob(b, part->data, part->len);
	}
}

/* ---- requesting chunks from the replica ---- */

/* Acknowledge the received chunks to the replica, and ask for more. The first request begins the backup. */
static void request_chunks(struct api_backup *b)
{
	const struct wire_backup request = {.id = b->id, .next = b->n_received};

	b->n_acknowledged = b->n_received;
	b->asked_ms = api_now_ms(b->api);
	api_set_replica_time(b->api);
	(void)replica_receive_request(
	        b->replica, &(struct wire_message){.type = FRAME_BACKUP, .backup = &request}, NULL);
}

void api_backups_work(struct api *a)
{
	struct api_backup *b;

	DL_FOREACH (a->backups, b) {
		if (b->has_ended)
			continue;
		if (b->n_acknowledged < b->n_received && exchange_can_send(b->exchange))
			request_chunks(b);
		else if (api_now_ms(a) - b->asked_ms > SILENCE_MS)
			end_backup(b, "this node has stopped reading the data");
		api_wake(a, SILENCE_MS);
	}
}

/* ---- beginning and ending a backup ---- */

static void on_ready(void *backup)
{
	api_wake(((struct api_backup *)backup)->api, 0);
}

static void on_closed(void *backup)
{
	struct api_backup *b = backup;

	DL_DELETE(b->api->backups, b);
	replica_lost_client(b->replica);
	backup_trailer_free(b->trailer);
	free(b);
}

static void begin_backup(struct call *c)
{
	static const struct exchange_handler handler = {on_ready, on_closed};
	struct api *a = c->api;
	struct api_backup *b = mem_alloc(sizeof(*b));
	char name[WIRE_AUTHOR_BYTES + 16];

	(void)snprintf(name, sizeof(name), "%s (etcd's API)",
	               c->rights.author[0] != '\0' ? c->rights.author : "a local client");
	*b = (struct api_backup){
	        .api = a,
	        .exchange = call_hand_over(c),
	        .format = c->format,
	        .id = (uintptr_t)b,
	        .replica = replica_add_client(a->opts.replica, a, FS_RIGHT_ADMIN, 0, name),
	        .trailer = backup_trailer_new(),
	};
	DL_APPEND(a->backups, b);
	exchange_attach(b->exchange, &handler, b);
	request_chunks(b);
}

/* Runs after the linearizable read with which this node catches up, and begins the backup. As in etcd, a node without a
 * leader sends the data that it has, which may be the last surviving copy. If the read fails although there is a
 * leader, it is retried once with a longer timeout. */
static void check_catch_up(struct call *c)
{
	if (c->result.err != 0 && !api_knows_leader(c->api)) {
		log_warn("etcd's API: there is no leader, so this snapshot may be out of date");
		begin_backup(c);
	} else if (c->result.err != 0 && c->timeout_ms < CALL_TIMEOUT_MS) {
		c->timeout_ms = CALL_TIMEOUT_MS;
		call_read(c, check_catch_up);
	} else if (call_check_result(c)) {
		begin_backup(c);
	}
}

/* Begin with a linearizable read, so that the backup has all changes that any node has acknowledged. */
void method_snapshot(struct call *c)
{
	(void)body_next(&c->body);
	c->timeout_ms = CATCH_UP_MS;
	if (call_check_admin(c, "a snapshot of all data"))
		call_read(c, check_catch_up);
}
