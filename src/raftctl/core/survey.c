/* Ask all nodes for their status, and format the answers. */
#include "survey.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../base/minmax.h"
#include "../../client/health/tolerance.h"
#include "../../roster/roster.h"
#include "backup_status.h"
#include "catch_up.h"
#include "output.h"

#define GRACE_MS 500u
#define AGAIN_MS 100u

struct survey *ctl_survey_start(struct ctl *ctl, uint64_t timeout_ms, uint64_t grace_ms)
{
	struct survey *s;

	uv_update_time(ctl->loop); /* the timeout starts now */
	s = survey_start(ctl->client, ctl->nodes, ctl->n_nodes, timeout_ms, grace_ms, NULL, NULL);
	s->timeout_ms_max = ctl->timeout_ms;
	return s;
}

struct survey *ctl_survey(struct ctl *ctl, uint64_t timeout_ms, uint64_t grace_ms)
{
	struct survey *s = ctl_survey_start(ctl, timeout_ms, grace_ms);

	while (s->pending > 0 && !ctl_interrupted())
		ctl_turn(ctl, timeout_ms);
	for (size_t i = 0; i < s->n; i++)
		if (!s->nodes[i].done)
			(void)rfs_err_set(&s->nodes[i].err, -EINTR, "interrupted");
	return s;
}

void ctl_surveys_end(struct ctl *ctl)
{
	survey_end_all(ctl->client);
}

int ctl_check_refusal(struct ctl *ctl, refusal_fn *refusal, raft_id id, uint64_t patience_ms,
                      struct rfs_err *err)
{
	const uint64_t deadline_ms = clock_mono_ms() + patience_ms;

	for (;; uv_sleep(AGAIN_MS)) {
		struct survey *s = ctl_survey(ctl, ctl->timeout_ms, GRACE_MS);
		struct rfs_err why = {0};

		if (ctl_interrupted())
			(void)rfs_err_set(&why, -EINTR, "interrupted");
		else if (!survey_refused(s, &why))
			(void)refusal(s, id, &why);
		survey_end(s);
		if (why.code == 0)
			return 0;
		if ((why.code != RFS_ENOQUORUM && why.code != -EAGAIN) ||
		    clock_mono_ms() >= deadline_ms)
			return rfs_err_set(err, why.code, "%s", why.msg);
	}
}

const char *ctl_node_address(const struct survey_node *n)
{
	return n->reachable && n->status.address[0] != '\0' ? n->status.address : n->address;
}

bool ctl_disk_is_full(const struct wire_status *st)
{
	return st->room != 0 && st->room < WIRE_ROOM_ENOUGH;
}

bool ctl_serves_no_data(const struct survey_node *n)
{
	return n != NULL && (n->status.is_diverged || n->status.is_damaged);
}

bool ctl_keeps_damaged_store(const struct wire_status *st)
{
	return strstr(st->set_aside, "/store.damaged-") != NULL;
}

const struct wire_status *ctl_newest_status(const struct survey *s)
{
	const struct wire_status *newest = NULL;

	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].reachable && !s->nodes[i].status.is_diverged &&
		    !s->nodes[i].status.is_witness &&
		    (newest == NULL || s->nodes[i].status.applied > newest->applied))
			newest = &s->nodes[i].status;
	return newest;
}

bool ctl_is_restricted(const struct survey *s)
{
	const struct wire_status *newest = ctl_newest_status(s);

	return newest != NULL && newest->is_restricted;
}

const char *ctl_find_clone(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(&n->status, id);

		if (m != NULL && m->clone_at[0] != '\0')
			return m->clone_at;
	}
	return NULL;
}

static int by_id(const void *a, const void *b)
{
	return compare_u64((*(const struct survey_node *const *)a)->at.id,
	                   (*(const struct survey_node *const *)b)->at.id);
}

size_t ctl_sort_nodes(const struct survey *s, const struct survey_node *nodes[SURVEY_NODES_MAX])
{
	size_t n = 0;

	for (size_t i = 0; i < s->n; i++)
		if (!s->nodes[i].hidden)
			nodes[n++] = &s->nodes[i];
	qsort(nodes, n, sizeof(*nodes), by_id);
	return n;
}

/* ---- the names of nodes ---- */

void ctl_put_node(struct buf *out, const struct survey *s, raft_id id)
{
	const char *name = survey_name_of(s, id);

	buf_printf(out, "node %llu", ull(id));
	if (name[0] == '\0')
		return;
	buf_printf(out, " (");
	text_put_escaped(out, name, strlen(name));
	buf_printf(out, ")");
}

void ctl_put_nodes(struct buf *out, const struct survey *s, const raft_id *ids, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		buf_printf(out, "%s", i > 0 ? ", " : "");
		ctl_put_node(out, s, ids[i]);
	}
}

static void add_to_list(struct buf *list, const struct survey *s, raft_id id)
{
	buf_printf(list, "%s", list->len > 0 ? ", " : "");
	ctl_put_node(list, s, id);
}

int ctl_find_node(const struct survey *s, const char *text, raft_id *id, struct rfs_err *err)
{
	const struct wire_status *st = view_members(s);
	struct buf all = {0}, found = {0};
	unsigned n_found = 0;
	uint64_t number;
	int rc = 0;

	if (survey_refused(s, err))
		return err->code;
	if (st == NULL || st->n_members == 0)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "cannot find node %s, because no node answers", text);
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		add_to_list(&all, s, m->id);
		if (!roster_text_names_node(text, m->id, survey_name_of(s, m->id), m->address))
			continue;
		add_to_list(&found, s, m->id);
		n_found++;
		*id = m->id;
	}
	if (n_found == 0)
		rc = rfs_err_set(err, text_to_number(text, &number) ? -ENOENT : RFS_ECONFIG,
		                 "expected the id, host name or address of a member, not %s. The "
		                 "members are %s",
		                 text, (const char *)all.data);
	else if (n_found > 1)
		rc = rfs_err_set(err, RFS_ECONFIG, "%s names several nodes: %s. Use the id", text,
		                 (const char *)found.data);
	buf_free(&all);
	buf_free(&found);
	return rc;
}

int ctl_parse_node(struct ctl *ctl, const char *text, raft_id *id)
{
	struct rfs_err err = {0};

	if (text[strspn(text, "0123456789")] == '\0')
		return ctl_parse_id(text, id)
		               ? CTL_DONE
		               : ctl_usage_error(ctl, "the ID of the node must be a number above 0",
		                                 text);
	if (ctl_find_node(ctl_survey(ctl, ctl->timeout_ms, GRACE_MS), text, id, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	return CTL_DONE;
}

/* ---- as JSON ---- */

json_t *ctl_json_id(raft_id id)
{
	return id != 0 ? json_integer((json_int_t)id) : json_null();
}

static void set_health(json_t *object, const struct survey *s, raft_id id)
{
	const bool is_member = survey_member_of(view_members(s), id) != NULL;
	const enum node_health health = view_health_of(s, id);
	const struct catch_up c = catch_up_of(s, id);
	json_t *progress = NULL;

	if (is_member && health == NODE_CATCHING_UP)
		progress = json_pack("{s:s, s:I, s:I}", "unit", c.is_snapshot ? "bytes" : "entries",
		                     "done", (json_int_t)c.done, "total", (json_int_t)c.total);
	(void)json_object_update_new(
	        object, json_pack("{s:s?, s:o?}", "health",
	                          is_member || health != NODE_CUT_OFF
	                                  ? node_health_name(health)
	                                  : NULL,
	                          "catching_up", progress));
}

json_t *ctl_json_age(struct standby_age age)
{
	return age.is_known ? json_real((double)age.ms / 1000) : json_null();
}

void ctl_json_set_site(json_t *object, const struct survey *s, raft_id id)
{
	const struct wire_member *m = survey_member_of(view_members(s), id);

	(void)json_object_update_new(
	        object, json_pack("{s:b, s:o, s:b}", "standby", wire_member_is_standby(m),
	                          "behind_seconds", ctl_json_age(standbys_age_of(s, id)),
	                          "preferred", m != NULL && m->is_preferred));
}

static json_t *store_check_json(const struct wire_status *st)
{
	json_t *o =
	        json_pack("{s:s?, s:b, s:I, s:n}", "last_good",
	                  st->checked_s != 0 ? ctl_date((int64_t)st->checked_s).text : NULL,
	                  "damaged", st->is_damaged, "repairs", (json_int_t)st->repairs, "damage");

	if (st->damage[0] != '\0')
		ctl_json_set_bytes(o, "damage", st->damage, strlen(st->damage));
	return o;
}

static json_t *change_json(const struct wire_change *c)
{
	json_t *o;

	if (c->date_ns == 0)
		return json_null();
	o = json_pack("{s:s}", "date", ctl_date((int64_t)(c->date_ns / 1000000000u)).text);
	ctl_json_set_text(o, "path", c->path);
	ctl_json_set_text(o, "author", c->author);
	return o;
}

static json_t *agreement_json(const struct wire_status *st)
{
	json_t *differs = json_array();

	for (size_t i = 0; i < st->n_members; i++)
		if (st->members[i].differs)
			(void)json_array_append_new(differs, ctl_json_id(st->members[i].id));
	return json_pack("{s:b, s:o, s:o, s:b, s:I}", "diverged", st->is_diverged, "differs_from",
	                 differs, "last_change", change_json(&st->last_change), "rolled_back",
	                 st->is_rolled_back, "rollbacks", (json_int_t)st->rollbacks);
}

json_t *ctl_node_json(const struct survey_node *n)
{
	const struct wire_status *st = &n->status;
	const struct {
		const char *name;
		uint64_t value;
	} numbers[] = {
	        {"term", st->term},
	        {"last", st->last},
	        {"commit", st->commit},
	        {"applied", st->applied},
	        {"leader_id", st->leader_id},
	        {"log_first", st->log_first},
	        {"log_bytes", st->log_bytes},
	        {"sessions", st->sessions},
	        {"inodes", st->inodes},
	        {"uptime_ms", st->uptime_ms},
	        {"disk_free", st->disk_free},
	        {"sync_us", st->sync_us},
	        {"protocol_version", st->protocol_version},
	        {"protocol_version_max", st->protocol_version_max},
	};
	json_t *o = json_pack("{s:o, s:s, s:b}", "id", ctl_json_id(n->at.id), "address",
	                      ctl_node_address(n), "reachable", n->reachable);

	ctl_json_set_text(o, "name", survey_name_of(n->survey, n->at.id));
	set_health(o, n->survey, n->at.id);
	ctl_json_set_site(o, n->survey, n->at.id);
	if (!n->reachable) {
		(void)json_object_update_new(o, json_pack("{s:n, s:n, s:n, s:n, s:n, s:n}", "role",
		                                          "term", "last", "commit", "applied",
		                                          "digest"));
		ctl_json_set_bytes(o, "error", n->err.msg, strlen(n->err.msg));
		return o;
	}
	(void)json_object_update_new(
	        o, json_pack("{s:s, s:o?, s:b, s:s}", "role", st->role, "digest",
	                     st->digest != 0 ? json_sprintf("%016" PRIx64, st->digest) : NULL,
	                     "disk_full", ctl_disk_is_full(st), "version", st->version));
	(void)json_object_set_new(o, "disk_slow", json_boolean(st->is_disk_slow));
	(void)json_object_set_new(o, "backup", backup_status_node_json(st));
	(void)json_object_set_new(o, "agreement", agreement_json(st));
	(void)json_object_set_new(o, "store_check", store_check_json(st));
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		(void)json_object_set_new(o, numbers[i].name,
		                          json_integer((json_int_t)numbers[i].value));
	if (st->is_withheld)
		(void)json_object_update_new(o, json_pack("{s:n, s:n, s:n, s:n, s:n, s:n}",
		                                          "log_first", "log_bytes", "sessions",
		                                          "inodes", "disk_free", "sync_us"));
	return o;
}
