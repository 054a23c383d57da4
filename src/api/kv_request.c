/* Parses and checks requests about keys. etcd has its checks in etcdserver/api/v3rpc/key.go. */
#include "kv_request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>
#include "../base/mem.h"

#define TXN_OPS_MAX 128u /* etcd's default for --max-txn-ops */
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

static bool has_failed(const struct parser *p)
{
	return p->body->error->code != API_OK;
}

/* ---- keys ---- */

static void check_part(struct parser *p, struct fs_str part, bool is_first)
{
	if (part.len == 0)
		refuse_request(p, "raftfs: a key must not have an empty part between two slashes");
	else if (part.len > FS_NAME_BYTES_MAX)
		refuse_request(p, "raftfs: a part of a key must not be longer than 255 bytes");
	else if (fs_str_cmp(part, FS_STR(".")) == 0 || fs_str_cmp(part, FS_STR("..")) == 0)
		refuse_request(p, "raftfs: a part of a key must not be '.' or '..'");
	else if (is_first && fs_str_cmp(part, FS_STR(".raft")) == 0)
		refuse_request(p, "raftfs: the name .raft is reserved for the status of a mount");
}

static void check_path(struct parser *p, struct fs_str path)
{
	if (path.len == 0 || path.p[path.len - 1] == '/')
		refuse_request(p, "raftfs: a key must not end with a slash");
	else if (memchr(path.p, '\0', path.len) != NULL)
		refuse_request(p, "raftfs: a key must not contain a NUL byte");
	else if (path.len > FS_PATH_BYTES_MAX)
		refuse_request(p, "raftfs: a key must not be longer than 4095 bytes");
	for (uint32_t begin = 0, end = 0; end <= path.len && !has_failed(p); end++) {
		if (end == path.len || path.p[end] == '/') {
			check_part(p, (struct fs_str){path.p + begin, end - begin}, begin == 0);
			begin = end + 1;
		}
	}
}

/* Whether `a` puts a key that `b` changes too. Like etcd, this ignores a delete without an end. */
static bool puts_key_of(struct parser *p, const struct change *a, const struct change *b)
{
	if (!a->is_put || (b->range.end.len == 0 && a->hash != b->hash))
		return false;
	if (++p->comparisons > COMPARISONS_MAX)
		api_error_translate(p->body->error, -EFBIG);
	return etcd_range_includes(&b->range, etcd_path_of(a->range.key)) &&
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
	etcd_step_put(p->steps, step);
	if (++p->n_steps > ETCD_STEPS_MAX || p->steps->len > ETCD_REQUEST_BYTES_MAX ||
	    step->value.len > FS_WRITE_BYTES_MAX)
		api_error_translate(p->body->error, -EFBIG);
}

static struct etcd_range parse_bounds(struct body *b, const json_t *json)
{
	return (struct etcd_range){body_bytes(b, json, "key"),
	                           .end = body_bytes(b, json, "range_end")};
}

static void parse_range(struct parser *p, const json_t *json)
{
	enum { NONE, ASCEND, DESCEND };
	static const struct body_enum orders = {"RangeRequest_SortOrder",
	                                        {"NONE", "ASCEND", "DESCEND"}};
	static const struct body_enum targets = {"RangeRequest_SortTarget",
	                                         {"KEY", "VERSION", "CREATE", "MOD", "VALUE"}};
	struct body *b = p->body;
	const struct etcd_step step = {
	        .kind = ETCD_RANGE,
	        .range = parse_bounds(b, json),
	        .target = ETCD_KEY + body_as_enum(b, body_field(json, "sort_target"), &targets),
	        .descending = body_as_enum(b, body_field(json, "sort_order"), &orders) == DESCEND,
	        .limit = body_number(b, json, "limit"),
	        .revision = body_number(b, json, "revision"),
	        .mod_min = body_number(b, json, "min_mod_revision"),
	        .mod_max = body_number(b, json, "max_mod_revision"),
	        .create_min = body_number(b, json, "min_create_revision"),
	        .create_max = body_number(b, json, "max_create_revision"),
	        .keys_only = body_flag(b, json, "keys_only"),
	        .count_only = body_flag(b, json, "count_only"),
	};

	if (!body_flag(b, json, "serializable"))
		p->access = MAX(p->access, KV_LINEARIZABLE);
	add_step(p, &step);
}

static void parse_put(struct parser *p, const json_t *json)
{
	struct body *b = p->body;
	const struct etcd_step step = {
	        .kind = ETCD_PUT,
	        .range.key = body_bytes(b, json, "key"),
	        .value = body_bytes(b, json, "value"),
	        .lease = (uint64_t)body_number(b, json, "lease"),
	        .prev_kv = body_flag(b, json, "prev_kv"),
	        .ignore_value = body_flag(b, json, "ignore_value"),
	        .ignore_lease = body_flag(b, json, "ignore_lease"),
	};

	add_step(p, &step);
	if (step.ignore_value && step.value.len > 0)
		refuse_request(p, "etcdserver: value is provided");
	if (step.ignore_lease && step.lease != 0)
		refuse_request(p, "etcdserver: lease is provided");
	check_path(p, etcd_path_of(step.range.key));
	add_change(p, &step);
}

static void parse_delete(struct parser *p, const json_t *json)
{
	const struct etcd_step step = {.kind = ETCD_DELETE,
	                               .range = parse_bounds(p->body, json),
	                               .prev_kv = body_flag(p->body, json, "prev_kv")};

	add_step(p, &step);
	add_change(p, &step);
}

static void parse_compare(struct parser *p, const json_t *json)
{
	static const struct body_enum relations = {"Compare_CompareResult",
	                                           {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"}};
	static const struct body_enum targets = {"Compare_CompareTarget",
	                                         {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"}};
	static const char *const number_fields[] = {[ETCD_VERSION] = "version",
	                                            [ETCD_CREATE] = "create_revision",
	                                            [ETCD_MOD] = "mod_revision",
	                                            [ETCD_LEASE] = "lease"};
	struct body *b = p->body;
	struct etcd_step step = {
	        .kind = ETCD_COMPARE,
	        .range = parse_bounds(b, json),
	        .relation = ETCD_EQUAL + body_as_enum(b, body_field(json, "result"), &relations),
	        .target = ETCD_VERSION + body_as_enum(b, body_field(json, "target"), &targets),
	};

	if (step.target == ETCD_VALUE)
		step.value = body_bytes(b, json, "value");
	else
		step.number = body_number(b, json, number_fields[step.target]);
	add_step(p, &step);
}

/* ---- transactions ---- */

static void parse_txn(struct parser *p, const json_t *json, uint32_t ops_max);

static void parse_branch(struct parser *p, const json_t *ops, uint32_t ops_max)
{
	for (size_t i = 0; i < json_array_size(ops) && !has_failed(p); i++) {
		const json_t *op = body_as_object(p->body, json_array_get(ops, i)), *request;

		if ((request = body_object(p->body, op, "request_range")) != NULL)
			parse_range(p, request);
		else if ((request = body_object(p->body, op, "request_put")) != NULL)
			parse_put(p, request);
		else if ((request = body_object(p->body, op, "request_delete_range")) != NULL)
			parse_delete(p, request);
		else if ((request = body_object(p->body, op, "request_txn")) != NULL)
			parse_txn(p, request, ops_max);
		else
			api_error_translate(p->body->error, -ENOENT); /* as etcd does */
	}
}

/* Only one branch is executed, so both may change the same key. */
static void parse_branches(struct parser *p, const json_t *success, const json_t *failure,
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
static void parse_txn(struct parser *p, const json_t *json, uint32_t ops_max)
{
	const json_t *compare = body_array(p->body, json, "compare");
	const json_t *success = body_array(p->body, json, "success");
	const json_t *failure = body_array(p->body, json, "failure");
	const struct etcd_step step = {.kind = ETCD_TXN,
	                               .n_compare = (uint32_t)json_array_size(compare),
	                               .n_success = (uint32_t)json_array_size(success),
	                               .n_failure = (uint32_t)json_array_size(failure)};
	uint32_t ops = MAX(step.n_compare, MAX(step.n_success, step.n_failure));

	if (ops > ops_max || p->depth == ETCD_DEPTH_MAX) {
		refuse_request(p, "etcdserver: too many operations in txn request");
		return;
	}
	if (step.n_success + step.n_failure == 0) /* no range allows an old state */
		p->access = MAX(p->access, KV_LINEARIZABLE);
	add_step(p, &step);
	for (size_t i = 0; i < step.n_compare; i++)
		parse_compare(p, body_as_object(p->body, json_array_get(compare, i)));
	p->depth++;
	parse_branches(p, success, failure, ops_max - ops);
	p->depth--;
}

enum kv_access kv_request_parse(struct body *body, enum etcd_step_kind kind, struct buf *steps)
{
	struct parser p = {.body = body, .steps = steps};
	const json_t *json = body_next(body);

	switch (kind) {
	case ETCD_RANGE: parse_range(&p, json); break;
	case ETCD_PUT: parse_put(&p, json); break;
	case ETCD_DELETE: parse_delete(&p, json); break;
	case ETCD_TXN: parse_txn(&p, json, TXN_OPS_MAX); break;
	case ETCD_COMPARE: parse_compare(&p, json); break;
	}
	free(p.changes);
	return p.access;
}
