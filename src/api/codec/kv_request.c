/* Parses and checks requests about keys. etcd has its checks in etcdserver/api/v3rpc/key.go. */
#include "kv_request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../../base/spares.h"

#define TXN_OPS_MAX 128u /* etcd's default for --max-txn-ops */
#define STEP_BYTES  64u  /* enough for the small fields of most steps */
/* Limits the time for comparing the key of each put with the range of each delete. */
#define COMPARISONS_MAX 262144u

/* A put or a delete that was parsed earlier in the request. */
struct change {
	struct etcd_range range;
	uint64_t hash; /* of the path in range.key */
	bool is_put;
	bool in_other_branch; /* this change and the step being parsed never both execute */
};

struct parser {
	struct body *body;
	enum etcd_dialect dialect;
	struct buf *steps;
	size_t n_steps, depth, comparisons;
	enum kv_access access;
	struct change *changes;
	size_t n_changes, changes_cap;
};

static void refuse_request(struct parser *p, const char *why)
{
	api_error_set(p->body->error, API_INVALID, "%s", why);
}

/* ---- keys ---- */

/* Whether `a` puts a key that `b` changes too. Like etcd, this ignores a delete without an end. */
static bool puts_key_of(struct parser *p, const struct change *a, const struct change *b)
{
	const struct fs_str key = a->range.key;
	const enum etcd_spelling spelling =
	        p->dialect == ETCD_EXACT ? etcd_spelling_of(key) : ETCD_EITHER;

	if (!a->is_put || (b->range.end.len == 0 && a->hash != b->hash))
		return false;
	if (++p->comparisons > COMPARISONS_MAX)
		api_error_translate(p->body->error, -EFBIG);
	return etcd_range_shows(&b->range, etcd_path_of(key), spelling) != ETCD_NO_KEY &&
	       fs_str_cmp(b->range.end, FS_STR("\0")) != 0;
}

static void add_change(struct parser *p, const struct etcd_step *step)
{
	const struct fs_str path = etcd_path_of(step->range.key);
	const struct change new = {.range = step->range,
	                           .hash = XXH3_64bits(path.p, path.len),
	                           .is_put = step->kind == ETCD_PUT};

	for (size_t i = 0; i < p->n_changes; i++) {
		const struct change *old = &p->changes[i];

		if (!old->in_other_branch &&
		    (new.is_put ? puts_key_of(p, &new, old) : puts_key_of(p, old, &new)))
			refuse_request(p, "etcdserver: duplicate key given in txn request");
	}
	p->changes = mem_grow(p->changes, &p->changes_cap, p->n_changes + 1, sizeof(new));
	p->changes[p->n_changes++] = new;
	p->access = KV_CHANGE;
}

/* ---- steps ---- */

static void add_step(struct parser *p, const struct etcd_step *step)
{
	if (step->kind != ETCD_TXN && step->range.key.len == 0)
		refuse_request(p, "etcdserver: key is not provided");
	(void)buf_reserve(p->steps, (size_t)step->range.key.len + step->value.len + STEP_BYTES);
	etcd_step_put(p->steps, step);
	if (++p->n_steps > ETCD_STEPS_MAX || p->steps->len > ETCD_REQUEST_BYTES_MAX)
		api_error_translate(p->body->error, -EFBIG);
}

static void parse_range(struct parser *p, struct body_message m)
{
	enum { NONE, ASCEND, DESCEND };
	static const struct body_enum orders = {"RangeRequest_SortOrder",
	                                        {"NONE", "ASCEND", "DESCEND"}};
	static const struct body_enum targets = {"RangeRequest_SortTarget",
	                                         {"KEY", "VERSION", "CREATE", "MOD", "VALUE"}};
	const struct etcd_step step = {
	        .kind = ETCD_RANGE,
	        .range = {body_bytes(m, 1, "key"), body_bytes(m, 2, "range_end"), p->dialect},
	        .target = ETCD_KEY + body_enum(m, 6, "sort_target", &targets),
	        .descending = body_enum(m, 5, "sort_order", &orders) == DESCEND,
	        .limit = body_number(m, 3, "limit"),
	        .revision = body_number(m, 4, "revision"),
	        .mod_min = body_number(m, 10, "min_mod_revision"),
	        .mod_max = body_number(m, 11, "max_mod_revision"),
	        .create_min = body_number(m, 12, "min_create_revision"),
	        .create_max = body_number(m, 13, "max_create_revision"),
	        .keys_only = body_flag(m, 8, "keys_only"),
	        .count_only = body_flag(m, 9, "count_only"),
	};

	if (!body_flag(m, 7, "serializable"))
		p->access = MAX(p->access, KV_LINEARIZABLE);
	add_step(p, &step);
}

static void parse_put(struct parser *p, struct body_message m)
{
	const struct etcd_step step = {
	        .kind = ETCD_PUT,
	        .range = {body_bytes(m, 1, "key"), .dialect = p->dialect},
	        .value = body_bytes(m, 2, "value"),
	        .lease = (uint64_t)body_number(m, 3, "lease"),
	        .prev_kv = body_flag(m, 4, "prev_kv"),
	        .ignore_value = body_flag(m, 5, "ignore_value"),
	        .ignore_lease = body_flag(m, 6, "ignore_lease"),
	};

	add_step(p, &step);
	if (step.ignore_value && step.value.len > 0)
		refuse_request(p, "etcdserver: value is provided");
	if (step.ignore_lease && step.lease != 0)
		refuse_request(p, "etcdserver: lease is provided");
	add_change(p, &step);
}

static void parse_delete(struct parser *p, struct body_message m)
{
	const struct etcd_step step = {
	        .kind = ETCD_DELETE,
	        .range = {body_bytes(m, 1, "key"), body_bytes(m, 2, "range_end"), p->dialect},
	        .prev_kv = body_flag(m, 3, "prev_kv")};

	add_step(p, &step);
	add_change(p, &step);
}

/* Read the field of the oneof "target_union" that belongs to the target of a comparison. */
static void parse_operand(struct body_message m, struct etcd_step *step)
{
	static const struct {
		uint32_t number;
		const char *name;
	} fields[] = {[ETCD_VERSION] = {4, "version"},
	              [ETCD_CREATE] = {5, "create_revision"},
	              [ETCD_MOD] = {6, "mod_revision"},
	              [ETCD_VALUE] = {7, "value"},
	              [ETCD_LEASE] = {8, "lease"}};
	const uint32_t number = fields[step->target].number;

	if (body_is_replaced(m, number, fields[ETCD_VERSION].number, fields[ETCD_LEASE].number))
		return;
	if (step->target == ETCD_VALUE)
		step->value = body_bytes(m, number, fields[step->target].name);
	else
		step->number = body_number(m, number, fields[step->target].name);
}

static void parse_compare(struct parser *p, struct body_message m)
{
	static const struct body_enum relations = {"Compare_CompareResult",
	                                           {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"}};
	static const struct body_enum targets = {"Compare_CompareTarget",
	                                         {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"}};
	struct etcd_step step = {
	        .kind = ETCD_COMPARE,
	        .range = {body_bytes(m, 3, "key"), body_bytes(m, 64, "range_end"), p->dialect},
	        .relation = ETCD_EQUAL + body_enum(m, 1, "result", &relations),
	        .target = ETCD_VERSION + body_enum(m, 2, "target", &targets),
	};

	parse_operand(m, &step);
	add_step(p, &step);
}

/* ---- transactions ---- */

static void parse_txn(struct parser *p, struct body_message m, uint32_t ops_max);

static void parse_op(struct parser *p, enum etcd_step_kind kind, struct body_message m,
                     uint32_t ops_max)
{
	switch (kind) {
	case ETCD_RANGE: parse_range(p, m); break;
	case ETCD_PUT: parse_put(p, m); break;
	case ETCD_DELETE: parse_delete(p, m); break;
	case ETCD_TXN: parse_txn(p, m, ops_max); break;
	case ETCD_COMPARE: parse_compare(p, m); break;
	}
}

/* The fields of a RequestOp have the same numbers as the kinds of steps. */
static void parse_branch(struct parser *p, struct body_list ops, uint32_t ops_max)
{
	static const char *const names[] = {"request_range", "request_put", "request_delete_range",
	                                    "request_txn", NULL};
	struct body_message op, request;

	while (body_next_message(&ops, &op)) {
		const uint32_t kind = body_oneof(op, names, &request);

		if (kind != 0)
			parse_op(p, kind, request, ops_max);
		else
			api_error_translate(p->body->error, -ENOENT); /* as etcd does */
	}
}

/* Only one branch is executed, so both may change the same key. */
static void parse_branches(struct parser *p, struct body_list success, struct body_list failure,
                           uint32_t ops_max)
{
	size_t begin = p->n_changes, end;

	parse_branch(p, success, ops_max);
	end = p->n_changes;
	for (size_t i = begin; i < end; i++)
		p->changes[i].in_other_branch = true;
	parse_branch(p, failure, ops_max);
	for (size_t i = begin; i < end; i++)
		p->changes[i].in_other_branch = false;
}

/* As in etcd, the operations of a transaction reduce `ops_max` for the nested ones. */
static void parse_txn(struct parser *p, struct body_message m, uint32_t ops_max)
{
	struct body_list compare = body_list(m, 1, "compare");
	const struct body_list success = body_list(m, 2, "success");
	const struct body_list failure = body_list(m, 3, "failure");
	const struct etcd_step step = {.kind = ETCD_TXN,
	                               .n_compare = (uint32_t)body_count_messages(compare),
	                               .n_success = (uint32_t)body_count_messages(success),
	                               .n_failure = (uint32_t)body_count_messages(failure)};
	uint32_t ops = MAX(step.n_compare, MAX(step.n_success, step.n_failure));
	struct body_message comparison;

	if (ops > ops_max || p->depth == ETCD_DEPTH_MAX) {
		refuse_request(p, "etcdserver: too many operations in txn request");
		return;
	}
	if (step.n_success + step.n_failure == 0) /* no range allows an old state */
		p->access = MAX(p->access, KV_LINEARIZABLE);
	add_step(p, &step);
	while (body_next_message(&compare, &comparison))
		parse_compare(p, comparison);
	p->depth++;
	parse_branches(p, success, failure, ops_max - ops);
	p->depth--;
}

enum kv_access kv_request_parse(struct body *body, enum etcd_step_kind kind,
                                enum etcd_dialect dialect, struct buf *steps)
{
	struct parser p = {.body = body, .dialect = dialect, .steps = steps};

	parse_op(&p, kind, body_next(body), TXN_OPS_MAX);
	spares_free(p.changes);
	return p.access;
}
