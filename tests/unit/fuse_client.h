/* Replaces functions of the client library (src/client/), so that tests of fuse/ do not need it.
 * All are empty, except client_set_uid(), client_set_source(), client_answer_cached(),
 * client_protocol_version(), client_get_opts() and client_session(). */
#ifndef RFS_TESTS_FUSE_CLIENT_H
#define RFS_TESTS_FUSE_CLIENT_H

#include "../../src/model/source.h"
#include "../../src/client/handover.h"
#include "../../src/client/survey.h"
#include "../../src/client/uv/client_uv.h"

struct survey *survey_start(struct client *c, const struct config_node *nodes, size_t n,
                            uint64_t timeout_ms, uint64_t grace_ms, void (*done)(void *ctx),
                            void *ctx)
{
	(void)c;
	(void)nodes;
	(void)n;
	(void)timeout_ms;
	(void)grace_ms;
	(void)done;
	(void)ctx;
	return NULL;
}

void survey_end(struct survey *s)
{
	(void)s;
}

const struct wire_status *survey_membership(const struct survey *s)
{
	(void)s;
	return NULL;
}

const struct survey_node *survey_answer_of(const struct survey *s, raft_id id)
{
	(void)s;
	(void)id;
	return NULL;
}

void survey_get_leader(const struct survey *s, struct survey_leader *leader)
{
	(void)s;
	*leader = (struct survey_leader){0};
}

struct client_watch *client_watch(struct client *c, const struct client_watch_opts *opts,
                                  client_watch_cb cb, void *ctx)
{
	(void)c;
	(void)opts;
	(void)cb;
	(void)ctx;
	return NULL;
}

struct client_req *client_adopt_change(struct client *c, uint64_t number, client_cb cb, void *ctx)
{
	(void)c;
	(void)number;
	(void)cb;
	(void)ctx;
	return NULL;
}

uint64_t client_change_number(const struct client_req *)
{
	return 0;
}

void client_watch_end(struct client_watch *w)
{
	(void)w;
}

void client_put_event(struct buf *b, const struct wire_event *e)
{
	(void)b;
	(void)e;
}

static bool has_cached_attributes; /* of an empty file */

bool client_answer_cached(struct client *, const struct fs_op *op, struct fs_result *res)
{
	if (!has_cached_attributes || op->kind != FS_OP_GETATTR)
		return false;
	*res = (struct fs_result){.has_attr = true, .attr.ino = op->ino};
	return true;
}

bool client_alters_nothing(struct client *c, const struct fs_op *op)
{
	(void)c;
	(void)op;
	return false;
}

uint64_t client_room_to_read_ahead(struct client *c, const struct fs_op *read)
{
	(void)c;
	(void)read;
	return 0;
}

uint64_t client_lease_until_ms(const struct client *c)
{
	(void)c;
	return 0;
}

static uint32_t reported_uid; /* of the latest change */

void client_allow_caching(struct client_req *r)
{
	(void)r;
}

bool client_is_in_crowd(const struct client *c)
{
	(void)c;
	return false;
}

bool client_find_name(struct client *, uint64_t, struct fs_attr *)
{
	return false;
}

bool client_look_up_ahead(struct client *, const struct fs_op *, struct fs_result *)
{
	return false;
}

bool client_answer_lapsed(struct client *c, const struct fs_op *op, struct fs_result *res)
{
	(void)c;
	(void)op;
	(void)res;
	return false;
}

bool client_answer_ranges(struct client *c, const struct fs_op *op, const struct client_locker *who,
                          struct fs_result *res)
{
	(void)who;
	return client_answer_lapsed(c, op, res);
}

void client_set_has_no_locks(struct client_req *r)
{
	(void)r;
}

bool client_doubts_ranges(const struct client *c, uint64_t ino)
{
	(void)c;
	(void)ino;
	return false;
}

void client_put_shared_marks(const struct client *, struct buf *)
{
}

void client_bind_to_session(struct client_req *)
{
}

static uint32_t cluster_protocol = FS_VERSION_MAX;

uint32_t client_protocol_version(const struct client *)
{
	return cluster_protocol;
}

void client_on_top(struct client *c, client_top_cb cb, void *ctx)
{
	(void)c;
	(void)cb;
	(void)ctx;
}

void client_on_unclaimed(struct client *c, client_unclaimed_cb cb, void *ctx)
{
	(void)c;
	(void)cb;
	(void)ctx;
}

bool client_may_have_effect(const struct client_req *)
{
	return false;
}

void client_take_over(struct client_req *, uint64_t, void *)
{
}

uint64_t client_outage_ms(const struct client *)
{
	return 0;
}

bool client_is_resuming(const struct client *c)
{
	(void)c;
	return false;
}

void client_set_holds_locks(struct client *c, bool holds)
{
	(void)c;
	(void)holds;
}

void client_allow_passing(struct client_req *r)
{
	(void)r;
}

uint64_t client_slack_ms(const struct client *c)
{
	(void)c;
	return 0;
}

uint64_t client_restart_age_ms(const struct client *c)
{
	(void)c;
	return UINT64_MAX;
}

void client_ask_leader(struct client_req *r)
{
	(void)r;
}

void client_set_uid(struct client_req *r, uint32_t uid)
{
	(void)r;
	reported_uid = uid;
}

static struct change_source reported_source; /* of the latest change that has one */

void client_set_source(struct client_req *r, const struct change_source *source)
{
	(void)r;
	reported_source = *source;
}

void client_set_lock_origin(struct client *c, uint64_t ino, uint32_t uid,
                            const struct change_source *source)
{
	(void)c;
	(void)ino;
	(void)uid;
	(void)source;
}

void client_expire(struct client_req *r)
{
	(void)r;
}

void client_on_drop(struct client *c, client_drop_cb cb, void *ctx)
{
	(void)c;
	(void)cb;
	(void)ctx;
}

void client_hold_confirmations(struct client *c, bool hold)
{
	(void)c;
	(void)hold;
}

const struct client_opts *client_get_opts(const struct client *c)
{
	static const struct client_opts opts = {.session_timeout_ms = 10000};

	(void)c;
	return &opts;
}

void client_set_lost_locks(struct client *c, const struct wire_lost_locks *locks)
{
	(void)c;
	(void)locks;
}

struct wire_fingerprint client_seen(const struct client *c)
{
	(void)c;
	return (struct wire_fingerprint){0};
}

uint64_t client_session(const struct client *c)
{
	(void)c;
	return 100;
}

#endif
