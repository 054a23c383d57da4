/* Prints what a deployment would change, or has changed. */
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>
#include "../../client/uv/local_source.h"
#include "../core/offer.h"
#include "../../cluster/own_rights.h"
#include "../keys/calls/point.h"
#include "../../history/reading/gaps.h"
#include "../../history/reading/listing.h"
#include "../../history/reading/off_dirs.h"
#include "../../history/reading/patch.h"
#include "../../deploy/deploy.h"
#include "../history/print.h"

static struct history_line line_of(const struct deploy_change *c)
{
	struct history_line line = {HISTORY_REMOVED, c->name->key, .from = PAST_NOW, .to = PAST_NOW};

	if (c->old != NULL)
		line.before = c->old->file->attr;
	if (c->wanted != NULL) {
		const struct tree_file *f = c->wanted->file;

		line.verb = c->old == NULL ? HISTORY_CREATED
		            : f->replaces  ? HISTORY_CHANGED
		                           : HISTORY_ATTRIBUTES;
		line.after = f->attr;
		line.after.ino = f->replaces ? UINT64_MAX : line.before.ino;
	}
	line.after.version = line.before.version;
	return line;
}

/* Print how the deployment changes one name. With --json, add that to the array `list` instead. */
static int report_name(struct deploy *d, const struct deploy_change *c, bool is_dry, json_t *list)
{
	const struct history_line line = line_of(c);
	const struct tree_name *name = c->wanted != NULL ? c->wanted : c->old;
	struct history_patch patch = {0};
	struct rfs_err err = {0};
	const bool has_diff = is_dry && !ctl_has_option(d->ctl, OPT_NAMES_ONLY);
	const uint64_t size = spooled_len(&deploy_file(name)->data);
	int rc = 0;

	if (has_diff) /* the patch omits the contents of large files, so skip reading them */
		rc = deploy_read_piece(
		        d, name, 0, cluster_is_too_large_to_keep(d->ctl->cluster, size) ? 0 : size);
	if (has_diff && rc == 0)
		rc = history_patch_make(d->ctl, &line, true, &d->piece, &patch, &err);
	if (rc == 0 && list != NULL) {
		json_t *o = history_line_json(&line);

		if (has_diff)
			ctl_json_set_bytes(o, "diff", patch.text.data, patch.text.len);
		(void)json_array_append_new(list, o);
	} else if (rc == 0) {
		if (is_dry && !has_diff) {
			buf_printf(&patch.text, "%-10s ", history_verb_name(line.verb));
			history_line_put_path(&patch.text, &line);
			buf_put_u8(&patch.text, '\n');
		}
		rc = ctl_print_lines(d->ctl, &patch.text, isatty(STDOUT_FILENO));
	}
	buf_free(&patch.text);
	if (err.code != 0)
		return ctl_error(d->ctl, CTL_NO, "%s", err.msg);
	return rc == 0 ? CTL_DONE : rc == -EPIPE ? DEPLOY_DIFFERS : deploy_failed(d, name, rc);
}

/* Whether the history has points directly before and directly after the deployment. That is the normal case, and
 * check_undo() then does not have to read thousands of changes. */
static bool lies_between_points(const struct deploy *d)
{
	struct past_point p;

	return cluster_ask_point(d->ctl->cluster,
	                         &(struct when){PAST_BY_INDEX, .value = d->index - 1}, &p) == 0 &&
	       p.stamp.index < d->index && p.until_index == d->index &&
	       cluster_ask_point(d->ctl->cluster, &(struct when){PAST_BY_INDEX, .value = d->index},
	                         &p) == 0 &&
	       p.stamp.index == d->index;
}

/* Returns 1 if the history has everything that is needed to undo the deployment, otherwise 0. Errors: those
 * of cluster_wait(). */
static int check_undo(const struct deploy *d)
{
	struct change_source own = *local_source_of_raftctl();
	const struct history_found command = {.span = {d->index, .last = d->index},
	                                   .choice = {own.job, &own.command, 1}};
	struct own_rights rights;
	struct history_gap gap;
	bool is_kept;
	int rc;

	cluster_ask_point_ahead(d->ctl->cluster,
	                        &(struct when){PAST_BY_INDEX, .value = d->index - 1});
	cluster_ask_point_ahead(d->ctl->cluster, &(struct when){PAST_BY_INDEX, .value = d->index});
	rc = own_rights_get(d->ctl->cluster, &rights);
	is_kept = rc == 0;
	for (size_t i = 0; is_kept && i < d->x->plan.n; i++)
		is_kept = d->x->plan.files[i].loss == NULL;
	for (size_t i = 0; is_kept && i < d->n_changes; i++)
		is_kept = history_find_off_dir(rights.table, d->changes[i].name->key) == NULL;
	own_rights_free(&rights);
	if (is_kept && lies_between_points(d))
		return 1;
	if (!is_kept || (rc = history_find_gap(d->ctl, &command, false, "", &gap)) != 0)
		return rc;
	return gap.from == 0;
}

static void print_undo(const struct deploy *d)
{
	const int rc = check_undo(d);
	struct shell_line undo =
	        SHELL_LINE("raftctl", "undo", shell_number(d->index).text, "--touch");

	/* Add the options that select the cluster only on a terminal. Scripts parse the log index from this line. */
	if (isatty(STDOUT_FILENO))
		undo = ctl_on_same_cluster(d->ctl, undo);
	if (rc > 0)
		(void)printf("; undo with: %s", undo.text);
	else if (rc == 0)
		(void)printf(
		        "; this cannot be undone: the history does not have the previous version");
	else
		(void)printf("; cannot check whether this can be undone: %s", rfs_strerror(rc));
}

static void print_result(const struct deploy *d, bool is_dry, json_t *list)
{
	uint64_t changed = 0, created = 0, removed = 0;
	/* A dry run prints a patch on standard output, so its summary goes to standard error. */
	FILE *out = is_dry ? stderr : stdout;

	for (const struct deploy_change *c = d->changes; c < d->changes + d->n_changes; c++) {
		changed += c->old != NULL && c->wanted != NULL;
		created += c->old == NULL;
		removed += c->wanted == NULL;
	}
	if (list != NULL) {
		json_t *o = json_pack("{s:b, s:b, s:I, s:I, s:I, s:O}", "differs", d->n_changes > 0,
		                      "done", !is_dry, "changed", (json_int_t)changed, "created",
		                      (json_int_t)created, "removed", (json_int_t)removed,
		                      "changes", list);

		ctl_json_set_nonzero(o, "index", d->index);
		plan_put_json(&d->x->plan, o);
		(void)json_object_set(o, "unmatched", d->unmatched);
		if (d->rollout != NULL)
			(void)json_object_set(o, "rollout", d->rollout);
		ctl_json_print(o);
	} else if (d->n_changes == 0) {
		(void)fputs("nothing to change\n", out);
	} else {
		(void)fprintf(out,
		              "%s%" PRIu64 " changed, %" PRIu64 " created, %" PRIu64 " removed",
		              is_dry ? "dry run: " : "", changed, created, removed);
		if (!is_dry && d->history.mode != PAST_OFF)
			print_undo(d);
		(void)fputc('\n', out);
	}
}

int deploy_report(struct deploy *d, bool is_dry)
{
	json_t *list = d->ctl->args.json ? json_array() : NULL;
	int status = CTL_DONE;

	for (size_t i = 0; status == CTL_DONE && i < d->n_changes; i++)
		status = report_name(d, &d->changes[i], is_dry, list);
	if (status == CTL_DONE)
		print_result(d, is_dry, list);
	json_decref(list);
	return status == CTL_DONE && is_dry && d->n_changes > 0 ? DEPLOY_DIFFERS : status;
}
