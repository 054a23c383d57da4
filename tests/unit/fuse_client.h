/* Replaces functions of the client library (src/client/), so that tests of fuse/ do not need it.
 * All are empty, except client_set_uid(), client_set_source(), client_answer_cached(),
 * client_protocol_version(), client_get_opts() and client_session(). */
#ifndef RFS_TESTS_FUSE_CLIENT_H
#define RFS_TESTS_FUSE_CLIENT_H

#include "../../src/model/source.h"
#include "../../src/client/handover.h"
#include "../../src/client/survey.h"
#include "../../src/client/uv/client_uv.h"

struct survey *survey_start(struct client *, const struct config_node *, size_t,
                            uint64_t, uint64_t, void (*)(void *ctx),
                            void *ctx)
{
	(void)ctx;
	return NULL;
}

void survey_end(struct survey *)
{
}

const struct wire_status *survey_membership(const struct survey *)
{
	return NULL;
}

const struct survey_node *survey_answer_of(const struct survey *, raft_id)
{
	return NULL;
}

void survey_get_leader(const struct survey *, struct survey_leader *leader)
{
	*leader = (struct survey_leader){0};
}

struct client_watch *client_watch(struct client *, const struct client_watch_opts *,
                                  client_watch_cb, void *)
{
	return NULL;
}

struct client_req *client_adopt_change(struct client *, uint64_t, client_cb, void *)
{
	return NULL;
}

uint64_t client_change_number(const struct client_req *)
{
	return 0;
}

void client_watch_end(struct client_watch *)
{
}

void client_put_event(struct buf *, const struct wire_event *)
{
}

static bool has_cached_attributes; /* of an empty file */

bool client_answer_cached(struct client *, const struct fs_op *op, struct fs_result *res)
{
	if (!has_cached_attributes || op->kind != FS_OP_GETATTR)
		return false;
	*res = (struct fs_result){.has_attr = true, .attr.ino = op->ino};
	return true;
}

bool client_alters_nothing(struct client *, const struct fs_op *)
{
	return false;
}

uint64_t client_room_to_read_ahead(struct client *, const struct fs_op *)
{
	return 0;
}

uint64_t client_lease_until_ms(const struct client *)
{
	return 0;
}

static uint32_t reported_uid; /* of the latest change */

void client_allow_caching(struct client_req *)
{
}

bool client_is_in_crowd(const struct client *)
{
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

bool client_answer_lapsed(struct client *, const struct fs_op *, struct fs_result *)
{
	return false;
}

bool client_answer_ranges(struct client *c, const struct fs_op *op, const struct client_locker *,
                          struct fs_result *res)
{
	return client_answer_lapsed(c, op, res);
}

void client_set_has_no_locks(struct client_req *)
{
}

bool client_doubts_ranges(const struct client *, uint64_t)
{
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

void client_on_top(struct client *, client_top_cb, void *)
{
}

void client_on_unclaimed(struct client *, client_unclaimed_cb, void *)
{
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

bool client_is_resuming(const struct client *)
{
	return false;
}

void client_set_holds_locks(struct client *, bool)
{
}

void client_allow_passing(struct client_req *)
{
}

uint64_t client_slack_ms(const struct client *)
{
	return 0;
}

uint64_t client_restart_age_ms(const struct client *)
{
	return UINT64_MAX;
}

void client_ask_leader(struct client_req *)
{
}

void client_set_uid(struct client_req *, uint32_t uid)
{
	reported_uid = uid;
}

static struct change_source reported_source; /* of the latest change that has one */

void client_set_source(struct client_req *, const struct change_source *source)
{
	reported_source = *source;
}

void client_set_lock_origin(struct client *, uint64_t, uint32_t,
                            const struct change_source *)
{
}

void client_expire(struct client_req *)
{
}

void client_on_drop(struct client *, client_drop_cb, void *)
{
}

void client_hold_confirmations(struct client *, bool)
{
}

const struct client_opts *client_get_opts(const struct client *)
{
	static const struct client_opts opts = {.session_timeout_ms = 10000};

	return &opts;
}

void client_set_lost_locks(struct client *, const struct wire_lost_locks *)
{
}

struct wire_fingerprint client_seen(const struct client *)
{
	return (struct wire_fingerprint){0};
}

uint64_t client_session(const struct client *)
{
	return 100;
}

#endif
