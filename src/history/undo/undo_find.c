/* Finds the changes that the user wants to undo.
 *
 * Known fault: `undo DIR` does not mention a later command that has changed only an editor's scratch files. It reverses
 * the command before. To restore a scratch file, run `raftctl undo KEY`. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "undo_priv.h"

int undo_find_number(struct undo *u, uint64_t number)
{
	return history_find_number(u->cluster, u->spans, number, &u->part, &u->failure);
}

int undo_find_interrupted(struct undo *u, const char *key)
{
	bool is_newest;

	if (u->history.n_names == 0 ||
	    (u->number = undo_find_unfinished(u->cluster, key, &is_newest)) == 0)
		return 0;
	(void)progress_end(u->plan.user.progress);
	if (is_newest) {
		dialog_warn(u->plan.user.dialog,
		            "continuing the interrupted undo of command %" PRIu64, u->number);
		return 0;
	}
	return failure_offer_on_cluster(
	        &u->failure, -EBUSY,
	        SHELL_LINE("raftctl", "undo", shell_number(u->number).text,
	                   u->plan.user.is_dry ? "--dry-run" : NULL),
	        "an undo was interrupted here, and other commands have run since. To undo one of "
	        "those, give its number from 'raftctl log', or delete the snapshot whose name "
	        "begins with unfinished-undo. To continue the interrupted undo");
}

/* Another command may have changed the same files while this command ran. In that case only the changes after the other
 * command's last one can be undone. Narrow u->part to these, and set u->cut_index. */
static int cut_at_other_change(struct undo *u, const char *key)
{
	uint32_t command = u->part.stamp.command;
	const struct history_choice choice = {u->part.stamp.job, &command, 1};
	struct history_span span = u->part.span;
	uint64_t other = 0;

	for (size_t i = 0; i < u->part.n; i++)
		other = MAX(other, u->part.lines[i].other_index);
	if (other == 0 || other >= u->part.stamp.index)
		return 0;
	span.first = other + 1;
	u->cut_index = other;
	if (history_find_choice(u->cluster, &choice, &span, key, &u->part, &u->failure) == 0 &&
	    u->key != NULL)
		(void)history_find_choice(u->cluster, &choice, &span, "", &u->all, &u->failure);
	return u->failure.code;
}

int undo_find_at_key(struct undo *u, const char *key, const struct past_stamp *chosen)
{
	const uint64_t to = chosen != NULL ? chosen->index : u->number;
	const struct history_query q = {key, .to = to != 0 ? to : PAST_NOW, .hides_reports = true};
	const bool is_known = chosen != NULL && chosen->job != 0, is_whole = key[0] == '\0';
	struct failure *f = &u->failure;
	int rc = is_known ? 0 : history_find_newest(u->cluster, &q, &u->part, f);
	const struct past_stamp change = is_known ? *chosen : u->part.stamp;

	u->key = is_whole ? NULL : key;
	if (rc != 0 || change.index == 0)
		return rc;
	if (!is_whole && change.job == 0)
		rc = history_find_number(u->cluster, u->spans, change.index, &u->all, f);
	else if (!is_whole)
		rc = history_find_command(u->cluster, u->spans, &change, "", HISTORY_REACH_NS,
		                          &u->all, f);
	if (rc == 0 && change.job != 0)
		rc = history_find_command(u->cluster, u->spans, &change, key,
		                          is_whole ? HISTORY_REACH_ALL : HISTORY_REACH_NS, &u->part,
		                          f);
	return rc != 0 ? rc : cut_at_other_change(u, key);
}

/* ---- jobs ---- */

/* Whether the command was part of a longer job, such as a script. That is the case if the job ran other commands that
 * made visible changes, without a pause in between. */
static bool is_part_of_job(const struct undo *u, struct failure *f)
{
	const struct history_found *g = &u->part;
	struct history_found others = {0};
	struct history_choice job = {0};
	struct history_span span;
	size_t n = 0;
	bool has_others;

	if (g->stamp.job == 0 || u->is_job)
		return false;
	has_others = history_spans_find_neighbours(u->spans, &g->stamp, &g->span, &job, &span) ==
	             HISTORY_HAS_MANY;
	for (size_t i = 0; i < job.n; i++)
		if (job.commands[i] != g->stamp.command)
			job.commands[n++] = job.commands[i];
	job.n = n;
	/* If there are only one or two other commands, check that they have made a visible change. They may only have
	 * created and removed a text editor's swap file. */
	if (n > 0 && !has_others)
		(void)history_find_newest(u->cluster,
		                          &(struct history_query){"", span.first - 1, span.last,
		                                                  .choice = &job,
		                                                  .source.job = job.job},
		                          &others, f);
	has_others |= others.n > 0;
	history_found_free(&others);
	free(job.commands);
	return has_others;
}

void undo_find_neighbours(struct undo *u, struct failure *f)
{
	if (!u->is_job && !u->plan.user.can_ask)
		history_find_gap_ahead(u->cluster, &u->part, u->key != NULL ? u->key : "");
	history_find_loss_ahead(u->cluster, &u->history, &u->part);
	u->is_of_job = is_part_of_job(u, f);
}

int undo_widen_to_job(struct undo *u)
{
	const uint64_t number = u->part.number;
	SCOPED(text_list_free) struct text_list keys = {0};
	struct history_choice job = {0};
	struct history_span span, known = u->part.span;
	int rc;

	rfs_check(u->is_job && u->part.n > 0);
	u->is_of_job = false;
	u->key = NULL;
	u->cut_index = 0;
	if (u->part.stamp.job == 0)
		return failure_set(
		        &u->failure, RFS_ENOTKEPT,
		        "%" PRIu64
		        ": the history has no job for this change, because an older release of "
		        "raftfs made it. Use 'raftctl revert DIR --before NUMBER'",
		        number);
	rc = undo_find_paused(u, "", &keys);
	if (u->paused.last != 0)
		known = (struct history_span){MIN(known.first, u->paused.first),
		                              MAX(known.last, u->paused.last),
		                              MIN(known.first_ns, u->paused.first_ns),
		                              MAX(known.last_ns, u->paused.last_ns)};
	if (rc == 0 &&
	    (rc = history_spans_find_job(u->spans, &u->part.stamp, &known, &job, &span)) == 0)
		rc = history_find_choice(u->cluster, &job, &span, "", &u->part, &u->failure);
	else
		rc = cluster_explain_history(u->cluster, "history", rc, false, &u->failure);
	u->part.number = number;
	/* history_find_choice() leaves the job id 0 if the job has no net effect, such as creating a file and removing
	 * it again. So set the id here. */
	u->part.stamp.job = job.job;
	free(job.commands);
	return rc != 0 ? rc : undo_find_earlier_undos(u);
}
