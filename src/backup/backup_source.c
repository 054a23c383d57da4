/* Chooses the node and the log index from which a backup is made, and copies the data. */
#include "backup_source.h"

#include <errno.h>
#include <inttypes.h>
#include "../base/check.h"
#include "../base/process/interrupts.h"
#include "../base/text.h"
#include "../cluster/nodes.h"
#include "../datadir/stopped_backup.h"
#include "../roster/roster.h"

#define SURVEY_GRACE_MS 1000u

/* ---- choosing the node and the log index for the backup ---- */

int backup_source_ask_majority(struct backup_source *from, struct cluster *c)
{
	const struct fs_op op = {.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO};
	struct fs_result result;
	int rc = cluster_ask(c, &op, &result);

	from->min_index = result.index;
	return rc;
}

int backup_source_ask_nodes(struct backup_source *from, struct cluster *c, struct rfs_err *err)
{
	const struct survey *s = cluster_survey(c, c->timeout_ms, SURVEY_GRACE_MS);
	const struct wire_status *newest = survey_newest_status(s);
	int rc = 0;

	from->without_majority = true;
	if (newest != NULL && newest->applied > 0) {
		from->min_index = newest->applied;
		from->node_id = newest->node_id;
		from->log_last = newest->last;
	} else if (survey_refused(s, err)) {
		rc = err->code;
	} else if (newest == NULL && s->answered) {
		rc = rfs_err_set(err, RFS_ENOQUORUM,
		                 "the nodes that respond have diverged. Run 'raftctl doctor' on "
		                 "their hosts for the commands that save their data");
	} else {
		rc = rfs_err_set(
		        err, RFS_ENOQUORUM,
		        "%s. To back up a stopped node: raftctl backup FILE --from-data DIR",
		        newest == NULL ? "no node responds"
		                       : "the nodes that respond have not applied any change since "
		                         "they started");
	}
	cluster_surveys_end(c);
	return rc;
}

/* ---- copying ---- */

struct receiving {
	const struct dialog *dialog;
	struct backup_output *to;
	bool done;
	struct rfs_err *err;
};

/* Discard the partial backup after the sending node has failed, so that the backup can start again. Data that was
 * written to a stream cannot be discarded, so such a backup fails instead. */
static void restart_backup(struct receiving *r, const struct rfs_err *why)
{
	if (r->to->stream != NULL && r->to->file != NULL) {
		(void)rfs_err_set(r->err, -ECONNRESET, "%s", why->msg);
		return;
	}
	(void)backup_output_end(r->to, why->code, r->err);
	dialog_warn(r->dialog, "%s. Restarting the backup", why->msg);
}

static void on_backup_part(void *ctx, const void *p, size_t n, const struct rfs_err *err)
{
	struct receiving *r = ctx;

	if (r->done)
		return;
	if (p != NULL) {
		(void)backup_output_write(r->to, p, n, r->err);
	} else if (err->code == -EAGAIN) {
		restart_backup(r, err);
	} else {
		*r->err = *err;
		r->done = true;
	}
	r->done |= r->err->code != 0;
}

static int receive_from(raft_id sender, const struct backup_source *from, struct cluster *c,
                        struct backup_output *to, struct rfs_err *err)
{
	struct receiving r = {.dialog = from->dialog, .to = to, .err = err};
	struct client_backup *b =
	        client_backup(c->client, from->min_index, c->timeout_ms, on_backup_part, &r);

	*err = (struct rfs_err){0};
	if (from->with_history)
		client_backup_with_history(b);
	client_backup_only_from(b, sender);
	while (!r.done && cluster_await_event(c, 1000, CLUSTER_NO_DEADLINE))
		continue;
	client_backup_end(b);
	return r.done ? err->code : rfs_err_set(err, -EINTR, "interrupted");
}

static bool is_on_standby(const struct cluster *c)
{
	const struct roster *r = cluster_own_roster(c);
	const struct roster_host *own = r != NULL ? roster_find_node(r, c->own_id) : NULL;

	return own != NULL && own->is_standby;
}

/* On a standby host, try the local node first, because a backup from the leader would load the link between the
 * sites. */
static int receive_backup(const struct backup_source *from, struct cluster *c,
                          struct backup_output *to, struct rfs_err *err)
{
	if (from->only_from == 0 && is_on_standby(c) &&
	    (receive_from(c->own_id, from, c, to, err) != -ETIMEDOUT || to->file != NULL))
		return err->code;
	return receive_from(from->only_from, from, c, to, err);
}

static int write_chunk(void *to, const void *p, size_t n, struct rfs_err *err)
{
	return interrupts_pending() ? rfs_err_set(err, -EINTR, "interrupted")
	                            : backup_output_write(to, p, n, err);
}

static int read_stopped_node(struct backup_source *from, struct backup_output *to,
                             struct rfs_err *err)
{
	struct stopped_backup b = {.dir = from->stopped_dir,
	                           .with_history = from->with_history,
	                           .on_chunk = write_chunk,
	                           .ctx = to};
	int rc = stopped_backup_run(&b, err);

	from->without_majority = true;
	from->node_id = b.node_id;
	from->log_last = b.log_last;
	return rc;
}

int backup_source_copy(struct backup_source *from, struct cluster *c, struct backup_output *to,
                       struct rfs_err *err)
{
	int rc;

	rfs_check(to->file == NULL && (from->stopped_dir != NULL || c->client != NULL));
	if (from->stopped_dir != NULL)
		rc = read_stopped_node(from, to, err);
	else
		rc = receive_backup(from, c, to, err);
	/* Daily backups are ordered by their log index. This raftctl may be unable to read that index if the backup
	 * came from a node of a newer release. In that case use min_index, which is a lower bound for the index. */
	if (to->info.newer_format != 0)
		to->info.pos.index = from->min_index;
	return backup_output_end(to, rc, err);
}

static void warn_of_unchecked_records(const struct backup_source *from,
                                      const struct backup_output *made)
{
	struct rfs_err why = {0};

	(void)backup_explain_newer(&made->info, &why);
	dialog_warn(from->dialog,
	            "%s. The file is complete and its checksums are correct, but its records and "
	            "their digest were not verified. To verify or restore it, upgrade this host",
	            why.msg);
}

void backup_source_warn(const struct backup_source *from, const struct backup_output *made)
{
	const raft_index end = made->info.pos.index;

	if (backup_is_newer(&made->info) && made->stream == NULL)
		warn_of_unchecked_records(from, made);
	if (!from->without_majority)
		return;
	dialog_warn(
	        from->dialog,
	        "this backup was not confirmed by a majority. It contains the changes up to log "
	        "entry %" PRIu64 " from node %" PRIu64
	        ", and may be missing later changes that were acknowledged",
	        end, from->node_id);
	if (from->log_last > end)
		dialog_warn(from->dialog,
		            "the log of node %" PRIu64 " has %s. To include them, %s the node, and "
		            "run 'raftctl backup FILE --from-data DIR'",
		            from->node_id,
		            text_count(from->log_last - end, "later entry", "later entries").text,
		            from->stopped_dir != NULL ? "start and stop" : "stop");
	else if (from->stopped_dir != NULL)
		dialog_warn(from->dialog,
		            "the backup may also contain changes that were never acknowledged");
}
