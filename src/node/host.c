/* Implements struct replica_shell: the functions that a replica calls. */
#include "node_priv.h"

#include <stdlib.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/mem.h"
#include "../base/no_room.h"
#include "../base/process/subprocess.h"
#include "../datadir/backup_report.h"
#include "../datadir/lock.h"

/* ---- messages ---- */

static uint32_t version_of(void *ctx, raft_id id)
{
	const struct node_peer *p = peer_by_id(ctx, id);

	return p != NULL && p->up ? net_conn_peer(p->net)->version : 0;
}

static bool is_witness(void *ctx, raft_id id)
{
	const struct node_peer *p = peer_by_id(ctx, id);

	return p != NULL && p->up && net_conn_peer(p->net)->witness != 0;
}

static bool is_refused(void *ctx, raft_id id)
{
	const struct node_peer *p = peer_by_id(ctx, id);

	return p != NULL && p->is_refused;
}

static void answer(void *ctx, void *link, const struct wire_message *m)
{
	const struct node *n = ctx;
	struct node_conn *c = link;

	if (link == n->api) {
		api_take_reply(n->api, m);
		return;
	}
	wire_put(net_conn_out(c->net), m->type, m->any);
	node_mark_conn_dirty(c);
}

static size_t unsent_bytes(void *ctx, void *link)
{
	const struct node *n = ctx;

	return link == n->api ? 0 : net_conn_queued(((struct node_conn *)link)->net);
}

static void version_raised(void *ctx, uint32_t version)
{
	struct node *n = ctx;

	n->identity.peer_version_min = version;
	log_info("the log entries that this node has applied so far reach protocol version %u",
	         version);
	for (struct node_peer *p = n->peers; p != NULL; p = p->next)
		if (p->up && net_conn_peer(p->net)->version < version)
			net_conn_close(p->net);
	for (struct node_conn *c = n->conns; c != NULL; c = c->next)
		if (c->peer_id != 0 && net_conn_peer(c->net)->version < version)
			net_conn_close(c->net);
}

/* ---- jobs, in libuv's thread pool ---- */

struct job {
	uv_work_t work;
	struct node *node;
	struct replica_job *job;
};

static void job_work(uv_work_t *w)
{
	struct job *j = w->data;

	j->job->work(j->job);
}

static void job_done(uv_work_t *w, int)
{
	struct job *j = w->data;
	struct node *n = j->node;

	node_set_time(n);
	replica_end_job(n->replica, j->job);
	free(j);
	node_closed_one(n);
}

static void start_job(void *ctx, struct replica_job *job)
{
	struct job *j = mem_zalloc(sizeof(*j));

	j->node = ctx;
	j->job = job;
	j->work.data = j;
	j->node->closing++;
	rfs_check(uv_queue_work(j->node->loop, &j->work, job_work, job_done) == 0);
}

/* ---- the state machine's files ---- */

static int open_store(void *ctx, const struct store_opts *opts, struct store **out,
                      struct rfs_err *err)
{
	return store_open(out, ((struct node *)ctx)->dir.store, opts, err);
}

static int import_store(void *ctx, const struct store_opts *opts, struct store_import **out,
                        struct rfs_err *err)
{
	return store_import_begin(out, ((struct node *)ctx)->dir.store, opts, err);
}

static int replace_store(void *ctx, struct store *old, struct rfs_err *err)
{
	const int rc = store_choose_import(((struct node *)ctx)->dir.store, err);

	if (!is_no_room(rc))
		store_close(old);
	return rc;
}

static void read_backup_report(void *ctx, struct wire_backup_report *report)
{
	backup_report_read_for_status(((struct node *)ctx)->dir.path, report);
	report->lacks_age = report->enabled_s != 0 && !subprocess_is_in_path("age");
}

/* ---- events of the replica ---- */

static void failed(void *ctx, const struct rfs_err *err)
{
	struct node *n = ctx;

	n->failed = true;
	datadir_note_failure(n->dir.lock_fd, err);
	n->on_fatal(n->ctx, err);
}

static void stepped(void *ctx, const struct raft_event *, const struct raft_out *out)
{
	for (size_t i = 0; i < out->n_notices; i++)
		event_log_notice(ctx, &out->notices[i]);
}

static void take_over(void *ctx, const struct raft_conf *conf, raft_term term_step)
{
	struct node *n = ctx;

	n->on_takeover(n->ctx, n->dir.path, conf, term_step);
}

struct replica_shell node_shell(struct node *n)
{
	return (struct replica_shell){
	        .ctx = n,
	        .keyring = n->has_roster ? &node_keyring : NULL,
	        .links = &node_links,
	        .send = peer_send,
	        .members_changed = peers_update,
	        .version_of = version_of,
	        .is_witness = is_witness,
	        .is_refused = is_refused,
	        .answer = answer,
	        .unsent_bytes = unsent_bytes,
	        .start_job = start_job,
	        .take_over = n->on_takeover != NULL ? take_over : NULL,
	        .carry_split = node_carry_split,
	        .save_changes = node_save_changes,
	        .store_open = open_store,
	        .store_import = import_store,
	        .store_replace = replace_store,
	        .founders = founders_conf,
	        .disk_room = node_disk_room,
	        .backup_report = read_backup_report,
	        .version_raised = version_raised,
	        .failed = failed,
	        .stepped = stepped,
	};
}
