/* Prints what a deployment would change, has changed, or why it has failed. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "../../client/uv/local_source.h"
#include "../core/offer.h"
#include "../history/print.h"
#include "../history/review.h"
#include "deploying.h"

/* The exit code of --dry-run if it finds differences. */
#define DEPLOY_DIFFERS 5

int deploying_report_failure(struct deploying *g)
{
	static const char *const consequences[] = {
	        [DEPLOY_OPERATION_FAILED] = "nothing was deployed",
	        [DEPLOY_UNREADABLE_SUBDIR] = "to leave this directory unchanged, use --exclude",
	        [DEPLOY_IN_DOUBT] =
	                "the directory contains either the complete old tree or the complete new "
	                "one. To make sure of the new one, run the command again",
	};
	int status;

	(void)progress_end(&g->progress);
	status = ctl_report(g->ctl, &g->d.x->failure);
	if (status != CTL_DONE && g->d.stop != DEPLOY_REFUSED)
		ctl_warn(g->ctl, "%s", consequences[g->d.stop]);
	return status;
}

static struct history_line line_of(const struct deploy_change *c)
{
	struct history_line line = {HISTORY_REMOVED, c->name->key, .from = PAST_NOW,
	                            .to = PAST_NOW};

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
static int report_name(struct deploying *g, const struct deploy_change *c, bool is_dry,
                       json_t *list)
{
	struct deploy *d = &g->d;
	const struct history_line line = line_of(c);
	const struct tree_name *name = c->wanted != NULL ? c->wanted : c->old;
	struct history_patch patch = {0};
	struct rfs_err err = {0};
	const bool has_diff = is_dry && !ctl_has_option(g->ctl, OPT_NAMES_ONLY);
	const uint64_t size = spooled_len(&deploy_file(name)->data);
	int rc = 0;

	if (has_diff) /* the patch omits the contents of large files, so skip reading them */
		rc = deploy_read_piece(d, name, 0,
		                       cluster_is_too_large_to_keep(d->cluster, size) ? 0 : size);
	if (has_diff && rc == 0)
		rc = history_patch_make(d->cluster, &line, true, &d->piece, &patch, &err);
	if (rc == 0 && list != NULL) {
		json_t *o = ctl_line_json(&line);

		if (has_diff)
			ctl_json_set_bytes(o, "diff", patch.text.data, patch.text.len);
		(void)json_array_append_new(list, o);
	} else if (rc == 0) {
		if (is_dry && !has_diff) {
			buf_printf(&patch.text, "%-10s ", history_verb_name(line.verb));
			history_line_put_path(&patch.text, &line);
			buf_put_u8(&patch.text, '\n');
		}
		rc = ctl_print_lines(g->ctl, &patch.text, isatty(STDOUT_FILENO));
	}
	buf_free(&patch.text);
	if (err.code != 0)
		return ctl_error(g->ctl, CTL_NO, "%s", err.msg);
	if (rc == 0 || rc == -EPIPE)
		return rc == 0 ? CTL_DONE : DEPLOY_DIFFERS;
	(void)deploy_failed(d, name, rc);
	return deploying_report_failure(g);
}

static void print_undo(const struct deploying *g)
{
	const int rc = deploy_can_be_undone(&g->d, *local_source_of_raftctl());
	struct shell_line undo =
	        SHELL_LINE("raftctl", "undo", shell_number(g->d.index).text, "--touch");

	/* Add the options that select the cluster only on a terminal. Scripts parse the log index from this line. */
	if (isatty(STDOUT_FILENO))
		undo = ctl_on_same_cluster(g->ctl, undo);
	if (rc > 0)
		(void)printf("; undo with: %s", undo.text);
	else if (rc == 0)
		(void)printf(
		        "; this cannot be undone: the history does not have the previous version");
	else
		(void)printf("; cannot check whether this can be undone: %s", rfs_strerror(rc));
}

static json_t *patterns_json(const struct text_list *patterns)
{
	json_t *list = json_array();

	for (size_t i = 0; i < patterns->n; i++) {
		SCOPED(buf_free) struct buf shown = {0};

		text_put_escaped(&shown, patterns->at[i], strlen(patterns->at[i]));
		buf_put_u8(&shown, '\0');
		(void)json_array_append_new(list, json_string((const char *)shown.data));
	}
	return list;
}

static void print_result(const struct deploying *g, bool is_dry, json_t *list)
{
	const struct deploy *d = &g->d;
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
		ctl_put_risks(o, &d->x->plan);
		(void)json_object_set_new(o, "unmatched", patterns_json(&d->unmatched));
		if (g->rollout != NULL)
			(void)json_object_set(o, "rollout", g->rollout);
		ctl_json_print(o);
	} else if (d->n_changes == 0) {
		(void)fputs("nothing to change\n", out);
	} else {
		(void)fprintf(out,
		              "%s%" PRIu64 " changed, %" PRIu64 " created, %" PRIu64 " removed",
		              is_dry ? "dry run: " : "", changed, created, removed);
		if (!is_dry && d->history.mode != PAST_OFF)
			print_undo(g);
		(void)fputc('\n', out);
	}
}

int deploying_report(struct deploying *g)
{
	const struct deploy *d = &g->d;
	const bool is_dry = d->x->plan.user.is_dry;
	json_t *list = g->ctl->args.json ? json_array() : NULL;
	int status = CTL_DONE;

	for (size_t i = 0; status == CTL_DONE && i < d->n_changes; i++)
		status = report_name(g, &d->changes[i], is_dry, list);
	if (status == CTL_DONE)
		print_result(g, is_dry, list);
	json_decref(list);
	return status == CTL_DONE && is_dry && d->n_changes > 0 ? DEPLOY_DIFFERS : status;
}
