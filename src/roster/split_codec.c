/* Encodes and decodes the record of a split (split.h) and the nodes' reports about it (split_report.h). */
#include <stdlib.h>
#include <string.h>
#include "../base/fields.h"
#include "../base/text.h"
#include "split_report.h"

/* A split report is rejected if a term or an epoch in it reaches NUMBER_MAX, or a roster generation reaches
 * GENERATION_MAX. The receiver adds to these numbers, and the sums must not overflow. */
#define NUMBER_MAX     (1ull << 53)
#define GENERATION_MAX (1ull << 63)

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `p` is the beginning of a member's name */
#define NODE_FIELDS(p) FIELD(p id), FIELD(p incarnation), FIELD(p key), FIELD(p name), FIELD(p address), \
	FIELD(p state), FIELD(p serial), FIELD(p until_s), FIELD(p may_continue), FIELD(p role), FIELD(p is_awaited)
#define CHANGES_FIELDS(p) FIELD(p node), FIELD(p name), FIELD(p epoch), FIELD(p newest.index), FIELD(p newest.term), \
	FIELD(p common), FIELD(p count), FIELD(p is_partial), FIELD(p is_merged), FIELD(p is_discarded)
#define RANK_FIELDS(p) FIELD(p term), FIELD(p epoch), FIELD(p generation)
#define RECORD_FIELDS(p) FIELD_ARRAY(p epochs, p n_epochs, epoch_fields), FIELD_ARRAY(p nodes, p n_nodes, node_fields), \
	FIELD_ARRAY(p changes, p n_changes, changes_fields), RANK_FIELDS(p rival.), FIELD(p defeated_generation)
#define SIDE_FIELDS(p) RANK_FIELDS(p rank.), FIELD_ARRAY(p members, p n_members, node_fields), RECORD_FIELDS(p record.)
/* NOLINTEND(bugprone-macro-parentheses) */

#define STRUCT split_epoch
static const struct field epoch[] = {
	[1] = FIELD(index), FIELD(parent), FIELD(term), FIELD(end.index), FIELD(end.term), FIELD(commit),
	[7] = FIELD(founder), FIELD(is_takeover), FIELD(access_hash),
};
#undef STRUCT
static const struct fields epoch_fields = FIELDS(epoch, struct split_epoch);

#define STRUCT split_node
static const struct field node[] = {[1] = NODE_FIELDS()};
#undef STRUCT
static const struct fields node_fields = FIELDS(node, struct split_node);

#define STRUCT split_changes
static const struct field changes[] = {[1] = CHANGES_FIELDS()};
#undef STRUCT
static const struct fields changes_fields = FIELDS(changes, struct split_changes);

#define STRUCT split_record
static const struct field record[] = {[30] = RECORD_FIELDS()};
#undef STRUCT
static const struct fields record_fields = FIELDS(record, struct split_record);

#define STRUCT split_report
static const struct field report[] = {
	[1] = NODE_FIELDS(sender.),
	[20] = SIDE_FIELDS(side.),
	[40] = SIDE_FIELDS(winner.),
	[60] = CHANGES_FIELDS(own.),
	[80] = FIELD(voucher), FIELD(has_yielded), FIELD(is_saved), FIELD(save_error),
	[84] = FIELD_ARRAY(pending, n_pending, changes_fields), FIELD_DATA(roster, roster_len), FIELD(will_follow),
	[87] = FIELD_ARRAY(copies, n_copies, epoch_fields),
};
#undef STRUCT
static const struct fields report_fields = FIELDS(report, struct split_report);
/* clang-format on */

bool split_record_decode(struct split_record *r, const void *p, size_t n)
{
	*r = (struct split_record){0};
	if (fields_get(p, n, &record_fields, r, &(struct rfs_err){0}) == 0)
		return true;
	*r = (struct split_record){0};
	return false;
}

void split_record_encode(const struct split_record *r, struct buf *out)
{
	fields_put(out, &record_fields, r);
}

bool split_record_equal(const struct split_record *a, const struct split_record *b)
{
	SCOPED(buf_free) struct buf x = {0}, y = {0};

	split_record_encode(a, &x);
	split_record_encode(b, &y);
	return x.len == y.len && (x.len == 0 || memcmp(x.data, y.data, x.len) == 0);
}

static bool are_valid_nodes(const struct split_node *nodes, size_t n)
{
	while (n-- > 0)
		if (!text_is_printable(nodes[n].name) || !text_is_printable(nodes[n].address))
			return false;
	return true;
}

static bool is_valid_side(const struct split_side *s)
{
	return s->rank.term < NUMBER_MAX && s->rank.epoch < NUMBER_MAX &&
	       s->rank.generation < GENERATION_MAX && are_valid_nodes(s->members, s->n_members) &&
	       are_valid_nodes(s->record.nodes, s->record.n_nodes);
}

struct split_report *split_report_decode(const void *p, size_t n)
{
	struct split_report *r =
	        n > 0 ? fields_get_new(p, n, &report_fields, &(struct rfs_err){0}) : NULL;
	bool is_valid = r != NULL && are_valid_nodes(&r->sender, 1) && is_valid_side(&r->side) &&
	                is_valid_side(&r->winner) && text_is_printable(r->own.name);

	for (size_t i = 0; is_valid && i < r->n_pending; i++)
		is_valid = text_is_printable(r->pending[i].name);
	if (is_valid)
		return r;
	free(r);
	return NULL;
}

void split_report_encode(const struct split_report *r, struct buf *out)
{
	fields_put(out, &report_fields, r);
}
