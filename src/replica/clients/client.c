/* Keeps the list of connected clients, checks their rights and sends them answers. */
#include "client.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../roster/callers.h"
#include "../core/witness.h"
#include "changed_objects.h"

#define DENIED_LOG_MS 1000u /* between two log lines */

struct clients {
	struct core *core;
	struct replica_client *first;
	unsigned connected;
	uint64_t denied_logged_ms;
	struct changed_objects changed;
};

struct clients *clients_new(struct core *core)
{
	struct clients *cs = mem_zalloc(sizeof(*cs));

	cs->core = core;
	return cs;
}

void clients_disconnect(struct clients *cs)
{
	struct replica_client *c;

	DL_FOREACH (cs->first, c)
		c->link = NULL;
}

void clients_free(struct clients *cs)
{
	struct replica_client *c, *next;

	DL_FOREACH_SAFE (cs->first, c, next) {
		DL_DELETE(cs->first, c);
		free(c);
	}
	changed_objects_clear(&cs->changed);
	free(cs);
}

struct replica_client *client_add(struct clients *cs, struct replica *r, void *link,
                                  enum fs_right right, uint64_t id, const char *name)
{
	struct replica_client *c = mem_zalloc(sizeof(*c));

	rfs_check(link != NULL);
	c->all = cs;
	c->replica = r;
	c->link = link;
	c->right = right;
	c->id = id;
	c->refs = 1;
	(void)snprintf(c->name, sizeof(c->name), "%s", name);
	DL_APPEND(cs->first, c);
	cs->connected++;
	return c;
}

void client_ref(struct replica_client *c)
{
	rfs_check(c->refs > 0);
	c->refs++;
}

void client_unref(struct replica_client *c)
{
	rfs_check(c->refs > 0);
	if (--c->refs > 0)
		return;
	rfs_check(c->link == NULL && c->unanswered == 0);
	rfs_check(c->waiting_bytes == 0);
	DL_DELETE(c->all->first, c);
	free(c);
}

void client_lost(struct replica_client *c)
{
	rfs_check(c->all->connected > 0);
	c->link = NULL;
	c->all->connected--;
	client_unref(c);
}

bool client_is_connected(const struct replica_client *c)
{
	return c->link != NULL;
}

void replica_identify_client(struct replica_client *c, const char *key, const char *author,
                             raft_id witness)
{
	(void)snprintf(c->key, sizeof(c->key), "%s", key);
	(void)snprintf(c->author, sizeof(c->author), "%s", author);
	c->is_plain = strncmp(author, AUTHOR_PLAIN_PREFIX, strlen(AUTHOR_PLAIN_PREFIX)) == 0;
	c->witness = witness;
}

/* ---- rights ---- */

static const char *role_for(enum fs_right right)
{
	switch (right) {
	case FS_RIGHT_READ: return "reader";
	case FS_RIGHT_CHANGE: return "client";
	case FS_RIGHT_ADMIN: return "admin";
	case FS_RIGHT_NODE: break;
	}
	return "node";
}

struct fs_caller client_caller(const struct replica_client *c)
{
	return (struct fs_caller){c->id, c->right < FS_RIGHT_ADMIN};
}

const struct access_view *client_view(const struct replica_client *c)
{
	return store_view_of(core_store(c->all->core), client_caller(c));
}

bool client_has_right(const struct replica_client *c, enum fs_right right)
{
	return c->right >= right;
}

/* Returns whether the refusal may be logged. */
static bool count_denied(struct clients *cs)
{
	uint64_t now = core_now_ms(cs->core);

	core_counts(cs->core)->denied++;
	if (cs->denied_logged_ms != 0 && now - cs->denied_logged_ms < DENIED_LOG_MS)
		return false;
	cs->denied_logged_ms = now;
	return true;
}

int client_check_right(struct replica_client *c, enum fs_right right, const char *what)
{
	if (c->right >= right)
		return 0;
	if (count_denied(c->all))
		log_warn("%s: refused %s: this needs a certificate with the role \"%s\" or higher",
		         c->name, what, role_for(right));
	return -EACCES;
}

int client_complete_origin(struct replica_client *c, struct store_origin *origin)
{
	const bool names_other = origin->caller.id != 0 || origin->author[0] != '\0';

	author_make_printable(origin->source.program);
	author_make_printable(origin->source.user);
	if (origin->caller.id == 0)
		origin->caller = client_caller(c);
	else
		origin->via = c->id;
	if (names_other && !c->is_plain)
		author_make_printable(origin->author);
	else
		memcpy(origin->author, c->author, sizeof(origin->author));
	return names_other
	               ? client_check_right(c, FS_RIGHT_NODE, "a request for another certificate")
	               : 0;
}

void client_note_refused(struct replica_client *c, enum fs_op_kind kind)
{
	if (count_denied(c->all))
		log_info("%s: refused %s, because a right is missing; see 'raftctl access list'",
		         c->name, fs_op_name(kind));
}

/* ---- answers ---- */

size_t client_unsent_bytes(const struct replica_client *c)
{
	const struct replica_shell *sh = core_shell(c->all->core);

	return c->link != NULL ? sh->unsent_bytes(sh->ctx, c->link) : 0;
}

void client_send(struct replica_client *c, const struct wire_message *m)
{
	const struct replica_shell *sh = core_shell(c->all->core);
	struct wire_message sent = *m;
	struct wire_admin_reply reply;
	struct wire_status *st = NULL;

	if (c->witness != 0 && m->type == FRAME_STATUS) {
		sent.status = st = mem_alloc(sizeof(*st));
		witness_redact_status(m->status, st);
	} else if (c->witness != 0 && m->type == FRAME_ADMIN_REPLY) {
		reply = *m->admin_reply;
		reply.roster = NULL;
		reply.roster_len = 0;
		sent.admin_reply = &reply;
	}
	if (c->link != NULL)
		sh->answer(sh->ctx, c->link, &sent);
	free(st);
}

void client_list_changes_after(struct replica_client *c, raft_index index)
{
	changed_objects_note_request(&c->all->changed, core_store(c->all->core),
	                             core_now_ms(c->all->core));
	if (c->listed_index < index)
		c->listed_index = index;
}

void client_grant_local_read(struct replica_client *c, struct fs_caller caller,
                             const struct fs_op *op, struct wire_reply *reply)
{
	changed_objects_grant(&c->all->changed, core_store(c->all->core), caller, op, reply);
}

void client_grant_changed_inode(struct replica_client *c, uint64_t ino, struct wire_reply *reply)
{
	changed_objects_grant_changed(&c->all->changed, core_store(c->all->core), client_caller(c),
	                              ino, reply);
}

/* A replica has no store after it has failed to install a snapshot. */
static void send_reply(struct replica_client *c, struct wire_reply *reply)
{
	const struct core *core = c->all->core;
	const bool has_store = outline_has_store(core_outline(core));

	reply->protocol_version = has_store ? outline_version(core_outline(core)) : 0;
	if (has_store && c->listed_index != 0 && reply->result.index > c->listed_index) {
		if (!core_is_mid_entry(core)) /* without a list, the client empties its cache */
			changed_objects_list(&c->all->changed, core_store(core), client_caller(c),
			                     c->listed_index, reply);
		c->listed_index = reply->result.index;
	}
	if (reply->result.index != 0)
		seen_check_get_news(&c->seen, &reply->state);
	client_send(c, &(struct wire_message){.type = FRAME_REPLY, .reply = reply});
}

void client_send_result(struct replica_client *c, uint64_t request, const struct fs_result *res,
                        bool hint)
{
	struct wire_reply reply = {.id = request, .result = *res};

	if (hint) {
		reply.leader_id = core_status(c->all->core).leader;
		(void)snprintf(reply.leader_address, sizeof(reply.leader_address), "%s",
		               core_address_of(c->all->core, reply.leader_id));
	}
	send_reply(c, &reply);
}

void client_begin_request(struct replica_client *c)
{
	rfs_check(c->refs > 0);
	c->refs++;
	c->unanswered++;
}

void client_end_request(struct replica_client *c)
{
	rfs_check(c->unanswered > 0);
	rfs_check(c->refs >= c->unanswered);
	c->unanswered--;
	client_unref(c);
}

void client_answer(struct replica_client *c, uint64_t request, const struct fs_result *res)
{
	client_send_result(c, request, res, false);
	client_end_request(c);
}

void client_reply_with(struct replica_client *c, struct wire_reply *reply)
{
	send_reply(c, reply);
	client_end_request(c);
}

void client_refuse(struct replica_client *c, uint64_t request, int code)
{
	rfs_check(code != 0);
	core_counts(c->all->core)->refused++;
	client_send_result(c, request, &(struct fs_result){.err = code}, true);
	client_end_request(c);
}

unsigned replica_unanswered(const struct replica_client *c)
{
	return c->unanswered;
}

/* ---- all clients ---- */

void clients_send_all(struct clients *cs, const struct wire_message *m)
{
	struct replica_client *c;

	DL_FOREACH (cs->first, c)
		client_send(c, m);
}

void clients_report_progress(struct clients *cs)
{
	const struct replica_shell *sh = core_shell(cs->core);
	struct replica_client *c;

	DL_FOREACH (cs->first, c)
		if (c->link != NULL && replica_unanswered(c) > 0)
			sh->links->report_progress(sh->ctx, c->link);
}

void clients_find_moving(struct clients *cs, void (*found)(void *ctx, uint64_t session), void *ctx)
{
	const struct replica_shell *sh = core_shell(cs->core);
	struct replica_client *c;

	DL_FOREACH (cs->first, c) {
		const uint64_t before = c->moved_bytes;

		if (sh->links != NULL && c->link != NULL && c->session != 0)
			c->moved_bytes = sh->links->moved_bytes(sh->ctx, c->link);
		if (c->moved_bytes > before)
			found(ctx, c->session);
	}
}

unsigned clients_connected(const struct clients *cs)
{
	return cs->connected;
}

void clients_note_entry(struct clients *cs, const struct raft_entry *e, const struct store_cmd *cmd)
{
	changed_objects_add(&cs->changed, core_store(cs->core), e, cmd, core_now_ms(cs->core));
}
