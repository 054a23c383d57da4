/* Computes the checksums (digests) of all records in the database, and compares them with the stored ones. */
#include "../check.h"

#include <stdlib.h>
#include "../../base/mem.h"
#include "../records/backlog_digest.h"
#include "flush.h"

/* The fixed cost of reading a record, expressed as the number of value bytes that take equally long. */
#define RECORD_COST_BYTES 256u

struct store_check {
	const struct store *s;
	struct engine_cursor *cursor;
	/* The database must contain the changes of all log entries up to this index. */
	raft_index flushed;
	/* The main records of the store and of its history, which contain the expected digests. A record that was not
	 * found is all 0. */
	struct record_meta meta;
	struct record_past past;
	/* Running sums over the records read so far: the digest of the current records, and that of the history's
	 * records. */
	uint64_t digest, past_digest;
	struct backlog_digest backlog;
};

struct store_check *store_check_open(struct store *s)
{
	struct store_check c = {s, .flushed = s->flusher->durable.index};

	if (s->flusher->flushing)
		return NULL;
	c.cursor = s->e->vt->cursor_open_all(s->e);
	return mem_dup(&c, sizeof(c));
}

void store_check_close(struct store_check *c)
{
	c->s->e->vt->cursor_close(c->cursor);
	free(c);
}

/* Add one record to the digests that are being computed. Returns NULL, or a text that says what is wrong with the
 * record. */
static const char *add_record(struct store_check *c, struct engine_bytes key,
                              struct engine_bytes value)
{
	struct record_key_parts parts;
	const char *bad = record_key_parse(key, &parts);

	if (bad != NULL)
		return bad;
	if (parts.kind == RECORD_META)
		return record_get_meta(value, &c->meta);
	if (parts.kind == RECORD_PAST)
		return record_get_past(value, &c->past);
	if (record_is_replicated(parts.kind))
		*(record_is_past(parts.kind) ? &c->past_digest : &c->digest) +=
		        store_weight(key, value);
	else
		backlog_digest_add(&c->backlog, key, value);
	return NULL;
}

static const char *compare_digests(const struct store_check *c)
{
	if (c->meta.applied.index < c->flushed)
		return "the last flush is missing";
	if (c->digest != c->meta.digest)
		return "records are missing or changed: they do not match their digest";
	if (c->past_digest != c->past.digest)
		return "records of the history are missing or changed: they do not match their "
		       "digest";
	return backlog_digest_compare(&c->backlog);
}

int store_check_continue(struct store_check *c, uint64_t bytes, struct rfs_err *err)
{
	struct engine_bytes key, value;
	const char *bad = NULL;
	int rc = 1;

	for (uint64_t done = 0; done < bytes && rc == 1 && bad == NULL;) {
		rc = c->s->e->vt->cursor_next(c->cursor, &key, &value, err);
		if (rc == 1) {
			bad = add_record(c, key, value);
			done += RECORD_COST_BYTES + value.len;
		}
	}
	if (rc == 0 && c->s->e->vt->check_files != NULL)
		rc = c->s->e->vt->check_files(c->s->e, err);
	if (rc == 0)
		bad = compare_digests(c);
	return bad == NULL ? rc
	                   : rfs_err_set(err, RFS_ECORRUPT, "store %s: %s",
	                                 c->s->dir != NULL ? c->s->dir : "in memory", bad);
}

bool store_has_met_damage(const struct store *s)
{
	return s->fail.code == RFS_ECORRUPT;
}
