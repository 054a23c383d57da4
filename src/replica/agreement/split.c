/* Searches the log backwards for the last entry that the recovered node has too. */
#include "split.h"

#include <stdlib.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "last_change.h"

#define READ_BYTES_MAX (256u << 20)

/* A hash for each request that changes a file. A request that its client has repeated is in the log twice. */
struct request_hashes {
	uint64_t *at;
	size_t n, cap;
};

static void note_change(struct request_hashes *h, const struct raft_entry *e)
{
	struct store_cmd cmd;
	struct fs_op op;

	if (!last_change_is_in_entry(e) ||
	    wire_get_command(e->data, e->len, &cmd, &op, &(struct rfs_err){0}) != 0)
		return;
	const uint64_t id[] = {cmd.session,
	                       cmd.session != 0 && cmd.seq != 0 ? cmd.seq : e->pos.index};

	h->at = mem_grow(h->at, &h->cap, h->n + 1, sizeof(*h->at));
	h->at[h->n++] = XXH3_64bits(id, sizeof(id));
}

static uint64_t count_distinct(struct request_hashes *h)
{
	uint64_t count = 0;

	if (h->n > 0)
		qsort(h->at, h->n, sizeof(*h->at), compare_u64_items);
	for (size_t i = 0; i < h->n; i++)
		count += i == 0 || h->at[i] != h->at[i - 1];
	return count;
}

/* The leader of `last.term` had all committed entries of earlier terms. So the logs differ only after `last`, and
 * where a later leader has replaced entries. */
static bool is_in_both_logs(struct raft_pos own, struct raft_pos last)
{
	return own.index <= last.index && own.term <= last.term;
}

struct split split_measure(struct wal *wal, struct raft_pos own, raft_id id,
                           const struct wire_recovery *recovery)
{
	const struct raft_pos other = recovery->last, base = wal_base(wal);
	struct split s = {.recovered = id, .common = own.index};
	struct request_hashes changes = {0};
	struct raft_entry e;
	uint64_t bytes = 0;

	if (raft_has_recovery_between(other.term, own.term) ||
	    raft_has_recovery_between(own.term, other.term))
		return (struct split){0};
	for (; wal_entry_at(wal, s.common, &e) && !is_in_both_logs(e.pos, other); s.common--) {
		bytes += e.len;
		if (bytes <= READ_BYTES_MAX &&
		    wal_read(wal, s.common, 1, UINT64_MAX, &e, &(struct rfs_err){0}) == 1)
			note_change(&changes, &e);
		else
			s.is_partial = true;
	}
	s.changes = count_distinct(&changes);
	free(changes.at);
	if (!is_in_both_logs(base, other)) {
		s.is_partial = true;
		s.common = base.term == other.term ? other.index : recovery->applied;
	}
	return s;
}
