#include "join.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "health.h"
#include "turns.h"

/* A host sets the mtime of the file HOST.alive to this value to find out whether the agent that wrote the file is still
 * running. A running agent responds by rewriting the file (join.h). */
#define QUESTION_NS  1
#define SUFFIX_BYTES sizeof(":clone-12345678")
#define CLONE_MASK   0xffffffffu

static void choose_name(struct sync_member *m, const struct sync_report *r)
{
	const char *name = m->s->name;

	if (r->clone == 0)
		(void)snprintf(m->name, sizeof(m->name), "%s", name);
	else
		(void)snprintf(m->name, sizeof(m->name), "%.*s%cclone-%08" PRIx64,
		               (int)(sizeof(m->name) - SUFFIX_BYTES), name,
		               strchr(name, ':') != NULL ? '-' : ':', r->clone & CLONE_MASK);
}

static int read_board(struct sync_member *m, const struct sync_report *r, enum sync_scope scope)
{
	const struct sync_settings *s = m->s;
	const struct sync_shortlist old = m->board.shortlist;
	const int rc = sync_board_read(s->cluster, s->key, s->turns > 0 ? scope : SYNC_READ_OWN,
	                               m->name, &m->board);
	const uint64_t ino = m->board.shortlist.ino;

	m->self = sync_board_find(&m->board, m->name);
	if ((old.version != 0 && (ino == 0 || (old.ino != 0 && old.ino != ino))) ||
	    (rc == 0 && (m->self == NULL || m->self->file.ino == 0) &&
	     (m->version != 0 || r->test_index != 0)))
		m->repair_end_ms = sync_now_ms(s) + s->repair_ms;
	return rc;
}

static bool is_shown_running(const struct sync_member *m)
{
	return m->self != NULL && sync_host_is_up(m->self) &&
	       m->self->alive.owner == client_session(m->s->cluster->client);
}

/* Write the file HOST.alive, which shows other hosts that this host is running. */
static int write_alive_file(const struct sync_member *m)
{
	char *path = sync_board_path(m->s->key, m->name, SYNC_ALIVE);
	struct fs_op put = {FS_OP_PUT, FS_F_OWNED | FS_F_IF_VERSION, .put.path = fs_str_of(path)};
	struct fs_result old;
	int rc = cluster_ask(m->s->cluster, &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(path)},
	                     &old);

	put.version = rc == 0 ? old.attr.version : 0;
	if (rc == 0 && old.attr.owner != 0 &&
	    old.attr.owner != client_session(m->s->cluster->client))
		rc = -EAGAIN;
	if (rc == 0 || rc == -ENOENT)
		rc = cluster_ask(m->s->cluster, &put, NULL);
	free(path);
	return rc;
}

/* ---- another host with this name ---- */

/* Whether a clone of this host wrote `shown`, the report that is published under this host's name. `r` is this host's
 * own report. In both reports, `instance` is the random id of the writer's local directory.
 *
 * If the ids are equal, a higher test_index in `shown` proves a clone, because a host saves its test_index to disk
 * before publishing it. If the ids differ, the writer is a clone if it ran on another machine. If it ran on the same
 * machine, the writer was this host itself, and its local directory has been recreated since. */
static bool is_from_clone(const struct sync_report *shown, const struct sync_report *r)
{
	return shown->instance == r->instance ? shown->test_index > r->test_index
	                                      : shown->machine != 0 && shown->machine != r->machine;
}

static bool is_name_taken(const struct sync_member *m, const struct sync_report *r)
{
	const struct sync_host *h = m->self;

	if (h == NULL || is_shown_running(m))
		return false;
	if (sync_host_is_up(h))
		return h->alive.owner == m->asked_session && h->alive.mtime_ns != QUESTION_NS;
	return sync_host_uses_turn(h) && is_from_clone(&h->report, r);
}

static void become_clone(struct sync_member *m, struct sync_report *r)
{
	r->instance = (r->instance * 3 + m->s->random) | 1;
	r->clone = (r->instance >> 16 & CLONE_MASK) | 1;
	m->version = 0;
	choose_name(m, r);
	sync_log(m->s, false,
	         "another host already uses this host's name, so this host is now called %s in "
	         "rollouts. To choose a name yourself, run 'raftctl sync' with --name",
	         m->name);
}

static int ask_name_owner(struct sync_member *m)
{
	const struct fs_attr *alive = &m->self->alive;
	const struct fs_op op = {FS_OP_SETATTR, .ino = alive->ino,
	                         .attr = {.valid = FS_SET_MTIME, .mtime_ns = QUESTION_NS}};
	const int rc = alive->mtime_ns != QUESTION_NS ? cluster_ask(m->s->cluster, &op, NULL) : 0;

	if (rc == 0 && m->asked_session != alive->owner) {
		sync_log(
		        m->s, false,
		        "another 'raftctl sync' process holds the host name %s, but may have died; "
		        "waiting until that process responds or its session expires",
		        m->name);
		m->asked_session = alive->owner;
	}
	return rc == 0 || rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
}

/* Copy the list of failed versions into `r` from h->report, the report that this host published earlier.
 *
 * If that report shows that the host held an update slot, assume that a version broke the service: mark the host as
 * SYNC_BROKEN, so that it keeps the slot until the service works. Do not do that if the service was stopped, or was
 * already failing for another reason (SYNC_SICK). */
static void inherit_failures(struct sync_local *l, const struct sync_host *h)
{
	struct sync_report *r = &l->report;
	const struct sync_report *old = &h->report;
	const uint64_t tested = old->testing.id != old->good.id ? old->testing.id : 0;

	if (tested != 0)
		sync_report_add_failure(r, tested, old->test_index, SYNC_LOST_IN_TEST);
	for (const struct sync_failure *f = old->failures; f < old->failures + old->n_failures; f++)
		if (f->id != tested || f->index == old->test_index)
			sync_report_add_failure(r, f->id, f->index, f->message);
	if (sync_host_uses_turn(h) && old->health != SYNC_SICK && old->health != SYNC_STOPPED)
		sync_health_note(l, SYNC_INHERITS_SLOT,
		                 old->symptom[0] != '\0' ? old->symptom : SYNC_LOST_IN_TEST);
}

int sync_join(struct sync_member *m, struct sync_local *l, enum sync_scope scope,
              struct rfs_err *err)
{
	struct sync_report *r = &l->report;
	int rc;

	choose_name(m, r);
	rc = read_board(m, r, scope);
	if (rc == 0 && is_name_taken(m, r)) {
		become_clone(m, r);
		m->self = NULL;
	}
	if (rc == 0 && !is_shown_running(m) && m->self != NULL && sync_host_is_up(m->self))
		rc = ask_name_owner(m);
	if (rc == 0 && (!is_shown_running(m) || m->self->alive.mtime_ns == QUESTION_NS)) {
		rc = write_alive_file(m);
		rc = rc == 0 ? read_board(m, r, scope) : rc;
	}
	if (rc != 0 || !is_shown_running(m))
		return sync_member_fail(m, rc != 0 ? rc : -EAGAIN, err);
	m->has_joined = true;
	if (r->turns > 0 &&
	    (m->self->report.instance != r->instance || is_from_clone(&m->self->report, r)))
		inherit_failures(l, m->self);
	return 0;
}
