/* The command 'raftctl split'. It lists the nodes that a takeover or recovery excluded from the cluster, and that may
 * still be running or have unmerged changes. 'raftctl split close' declares such nodes permanently lost. */
#include <string.h>
#include "../../base/text.h"
#include "../../client/health/splits.h"
#include "../admin/admin.h"
#include "../core/confirm.h"
#include "../core/output.h"
#include "../core/survey.h"

#define GRACE_MS 300u
/* How long `raftctl split close` waits before it checks its result. If a node that was declared lost is in fact still
 * running, it contacts the cluster again within this time. */
#define REPORT_MS 4000u

/* ---- showing the split ---- */

static int read_split(struct ctl *ctl, struct wire_split_status *split)
{
	const struct survey *s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS);
	struct rfs_err err = {0};
	struct survey_leader leader;

	*split = *splits_of_survey(s);
	survey_get_leader(s, &leader);
	if (survey_refused(s, &err))
		return ctl_error(ctl, CTL_REFUSED, "%s. See 'raftctl doctor'", err.msg);
	if (split->n_items == 0 && !leader.known)
		return ctl_error(
		        ctl, CTL_NO_ANSWER,
		        "none of the nodes that respond knows of a leader. See 'raftctl doctor'");
	return CTL_DONE;
}

static json_t *item_to_json(const struct wire_split_item *item)
{
	json_t *o = json_pack("{s:o, s:s}", "id", ctl_json_id(item->id), "state",
	                      splits_is_changes(item) ? "unmerged"
	                      : item->serves          ? "serving"
	                                              : "silent");

	ctl_json_set_bytes(o, "name", item->name, strlen(item->name));
	ctl_json_set_bytes(o, "address", item->address, strlen(item->address));
	if (splits_is_changes(item))
		(void)json_object_update_new(o, json_pack("{s:I, s:b, s:I, s:s}", "changes",
		                                          (json_int_t)item->count, "may_have_more",
		                                          item->is_partial, "after",
		                                          (json_int_t)item->common, "backup",
		                                          split_backup_name(item->newest).text));
	return o;
}

static void print_split(const struct ctl *ctl, const struct wire_split_status *split)
{
	json_t *nodes = json_array();
	struct buf text = {0};

	for (size_t i = 0; i < split->n_items; i++) {
		(void)json_array_append_new(nodes, item_to_json(&split->items[i]));
		splits_put_item(&split->items[i], &text);
		buf_printf(&text, "\n");
	}
	buf_printf(&text, "%s\n",
	           split->n_items > 0 ? "a split is open: a takeover or recovery excluded nodes "
	                                "that may still be serving, or whose changes are not "
	                                "merged. 'raftctl doctor' shows the next step"
	                              : "no split is open");
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:O}", "open", split->n_items > 0, "nodes", nodes));
	else
		(void)fputs((const char *)text.data, stdout);
	json_decref(nodes);
	buf_free(&text);
}

/* ---- closing the split ---- */

static void add_node(struct wire_admin *lost, raft_id id)
{
	if (!wire_admin_names(lost, id) && lost->n_members < WIRE_MEMBERS_MAX)
		lost->members[lost->n_members++] = id;
}

/* Fill `lost` with the nodes named in `raftctl split close NODE...`. If the user named none, use all nodes that `split`
 * lists. Any numeric id is accepted, because a node that has stopped serving may no longer be listed in `split`. */
static int choose_nodes(const struct ctl *ctl, const struct wire_split_status *split,
                        struct wire_admin *lost)
{
	for (size_t i = 0; ctl->args.n_operands == 1 && i < split->n_items; i++)
		add_node(lost, split->items[i].id);
	for (size_t i = 1; i < ctl->args.n_operands; i++) {
		const char *text = ctl->args.operands[i];
		raft_id id = 0;

		for (const struct wire_split_item *item = split->items;
		     item < split->items + split->n_items; item++)
			id = roster_text_names_node(text, item->id, item->name, item->address)
			             ? item->id
			             : id;
		if (id == 0 && !text_to_number(text, &id))
			return ctl_error(ctl, CTL_USAGE,
			                 "node %s is not part of an open split. To list the nodes "
			                 "that are, run 'raftctl split'",
			                 text);
		add_node(lost, id);
	}
	return CTL_DONE;
}

/* Set `text` to a description of those items of `split` that concern the nodes in `lost`, such as "node 2 has not been
 * heard from". With `only_changes`, include only the items about unmerged changes. Returns false if `text` stays
 * empty. */
static bool describe_items(const struct wire_split_status *split, const struct wire_admin *lost,
                           bool only_changes, struct buf *text)
{
	buf_clear(text);
	for (const struct wire_split_item *item = split->items;
	     item < split->items + split->n_items; item++) {
		if (!wire_admin_names(lost, item->id) || (only_changes && !splits_is_changes(item)))
			continue;
		buf_printf(text, "%s", text->len > 0 ? "; " : "");
		splits_put_item(item, text);
	}
	return text->len > 0;
}

/* Record in the cluster that the nodes in `lost` are permanently gone, and discard their unmerged changes. Only the
 * changes that the user was shown are discarded. If a node has reported more changes since then, those are kept. */
static int send_requests(struct ctl *ctl, const struct wire_split_status *split,
                         const struct wire_admin *lost)
{
	char text[WIRE_TEXT_MAX] = "";
	int rc = lost->n_members > 0 ? cluster_admin(ctl->cluster, NULL, lost, text) : 0;
	bool has_served = false;

	for (const struct wire_split_item *item = split->items;
	     rc == 0 && item < split->items + split->n_items; item++) {
		const struct wire_admin discard = {.kind = WIRE_ADMIN_SPLIT_DISCARD,
		                                   .member = item->id,
		                                   .epoch = item->epoch,
		                                   .newest = item->newest};

		has_served |= item->serves && wire_admin_names(lost, item->id);
		if (splits_is_changes(item) && wire_admin_names(lost, item->id))
			rc = cluster_admin(ctl->cluster, NULL, &discard, text);
	}
	if (rc != 0)
		return ctl_error(ctl, ctl_exit_of(rc), "cannot close the split: %s",
		                 text[0] != '\0' ? text : rfs_strerror(rc));
	if (has_served)
		uv_sleep(REPORT_MS);
	return CTL_DONE;
}

static int close_split(struct ctl *ctl, struct wire_split_status *split, struct buf *text)
{
	struct wire_admin lost = {.kind = WIRE_ADMIN_SPLIT_LOST};
	int status = choose_nodes(ctl, split, &lost);

	if (status == CTL_DONE && !ctl_has_option(ctl, OPT_DISCARD) &&
	    describe_items(split, &lost, true, text))
		return ctl_error(ctl, CTL_NO,
		                 "nothing was changed, because %s. 'raftctl doctor' shows how to "
		                 "merge these changes. To discard them, add --discard",
		                 (const char *)text->data);
	if (status == CTL_DONE && describe_items(split, &lost, false, text))
		status = ctl_confirm(ctl,
		                     "closing the split declares the following nodes lost, and "
		                     "abandons their data: %s",
		                     (const char *)text->data);
	if (status == CTL_DONE && (status = send_requests(ctl, split, &lost)) == CTL_DONE)
		status = read_split(ctl, split);
	if (status != CTL_DONE)
		return status;
	print_split(ctl, split);
	return describe_items(split, &lost, false, text)
	               ? ctl_error(ctl, CTL_NO,
	                           "the split is still open: a node that you declared lost has "
	                           "contacted the cluster again, so it is not lost")
	               : CTL_DONE;
}

static int split_run(struct ctl *ctl)
{
	const bool closes = ctl->args.n_operands > 0;
	struct wire_split_status split;
	struct buf text = {0};
	int status;

	if (closes && strcmp(ctl->args.operands[0], "close") != 0)
		return ctl_usage_error(ctl, "unknown action", ctl->args.operands[0]);
	if (!closes && ctl_has_option(ctl, OPT_DISCARD))
		return ctl_usage_error(ctl, "--discard needs 'split close'", NULL);
	if ((status = read_split(ctl, &split)) != CTL_DONE)
		return status;
	if (!closes) {
		print_split(ctl, &split);
		return split.n_items > 0 ? CTL_NO : CTL_DONE;
	}
	status = close_split(ctl, &split, &text);
	buf_free(&text);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_DISCARD, "also discard unmerged changes"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl split\n"
        "  raftctl split close\n"
        "  raftctl split close alpha --discard\n"
        "\n"
        "After 'raftctl takeover' or 'recover', the excluded nodes may keep running as a second\n"
        "cluster, or have unmerged changes. The split is open until each of them has stopped and\n"
        "its changes are merged. Without 'close', the command lists these nodes.\n"
        "\n"
        "'close' declares the given nodes lost (default: all listed). It deletes no files. If a\n"
        "lost node returns with changes, the split reopens.\n"
        "\n"
        "Running 'raftctl recover' on an excluded node can make this cluster stop serving. Once\n"
        "the node is declared lost, that is no longer possible.\n"
        "\n"
        "Exit codes: 0 no split is open, or 'close' succeeded; 1 a split is open, or 'close'\n"
        "failed; 2 wrong usage; 3 no response in time; 4 permission denied.\n";

const struct ctl_command cmd_split = {
        .name = "split",
        .operands = "[close [NODE...]]",
        .summary = "show the nodes and changes that a takeover or recovery excluded",
        .details = details,
        .options = options,
        .operands_max = 1 + WIRE_SPLIT_ITEMS_MAX,
        .run = split_run,
};
