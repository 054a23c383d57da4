/* The command 'raftctl split'. It lists the nodes that a takeover or recovery excluded from the cluster, and that may
 * still be running or have unmerged changes. 'raftctl split close' declares such nodes permanently lost. */
#include <string.h>
#include "../../base/text.h"
#include "../../client/health/splits.h"
#include "../../cluster/conflicts.h"
#include "../../sites/sites.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "../core/survey.h"

/* ---- showing the split ---- */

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

static bool is_open(const struct wire_split_status *split)
{
	return split->n_items > 0 || split->copy.original != 0;
}

static void print_split(const struct ctl *ctl, const struct wire_split_status *split)
{
	json_t *nodes = json_array();
	SCOPED(buf_free) struct buf text = {0};

	for (size_t i = 0; i < split->n_items; i++) {
		(void)json_array_append_new(nodes, item_to_json(&split->items[i]));
		splits_put_item(&split->items[i], &text);
		buf_printf(&text, "\n");
	}
	if (split->copy.original != 0) {
		splits_put_copy(&split->copy, &text);
		buf_printf(&text, ". 'raftctl doctor' shows the next step\n");
	} else if (split->n_items > 0) {
		buf_printf(&text, "a split is open: a takeover or recovery excluded nodes that may "
		                  "still be serving, or whose changes are not merged. 'raftctl "
		                  "doctor' shows the next step\n");
	} else {
		buf_printf(&text, "no split is open\n");
	}
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:O}", "open", is_open(split), "nodes", nodes));
	else
		(void)fputs((const char *)text.data, stdout);
	json_decref(nodes);
}

/* ---- closing the split ---- */

static void add_node(struct wire_admin *lost, raft_id id)
{
	if (!wire_admin_names(lost, id) && lost->n_members < WIRE_MEMBERS_MAX)
		lost->members[lost->n_members++] = id;
}

static raft_id find_node(const char *text, const struct wire_split_item *items, size_t n)
{
	while (n-- > 0)
		if (roster_text_names_node(text, items[n].id, items[n].name, items[n].address))
			return items[n].id;
	return 0;
}

/* Fill `lost` with the nodes named in `raftctl split close NODE...`. If the user named none, use all nodes that `split`
 * lists or awaits. Any numeric id is accepted, because a node that has stopped serving may no longer be listed in `split`. */
static int choose_nodes(const struct ctl *ctl, const struct wire_split_status *split,
                        struct wire_admin *lost)
{
	for (size_t i = 0; ctl->args.n_operands == 1 && i < split->n_items; i++)
		add_node(lost, split->items[i].id);
	for (size_t i = 0; ctl->args.n_operands == 1 && i < split->n_awaited; i++)
		add_node(lost, split->awaited[i].id);
	for (size_t i = 1; i < ctl->args.n_operands; i++) {
		const char *text = ctl->args.operands[i];
		raft_id id = find_node(text, split->items, split->n_items);

		if (id == 0)
			id = find_node(text, split->awaited, split->n_awaited);
		if (id == 0 && !text_to_number(text, &id))
			return ctl_error(ctl, CTL_USAGE,
			                 "node %s is not part of an open split. To list the nodes "
			                 "that are, run 'raftctl split'",
			                 text);
		add_node(lost, id);
	}
	return CTL_DONE;
}

static int close_split(struct ctl *ctl, struct wire_split_status *split)
{
	struct wire_admin lost = {.kind = WIRE_ADMIN_SPLIT_LOST};
	struct failure f = {0};

	if (choose_nodes(ctl, split, &lost) != CTL_DONE)
		return CTL_USAGE;
	if (split_close(ctl->cluster, &ctl->dialog, &lost, ctl_has_option(ctl, OPT_DISCARD), split,
	                &f) == 0) {
		print_split(ctl, split);
		(void)split_check_closed(split, &lost, &f);
	}
	return ctl_report(ctl, &f);
}

static int split_run(struct ctl *ctl)
{
	const bool closes = ctl->args.n_operands > 0;
	struct wire_split_status split;
	struct failure f = {0};

	if (split_fetch(ctl->cluster, &split, &f) != 0)
		return ctl_report(ctl, &f);
	if (ctl_has_option(ctl, OPT_CONFLICTS)) {
		const int rc = conflicts_remove_all(ctl->cluster);

		return rc == 0 ? CTL_DONE : ctl_failed(ctl, "/", rc, true);
	}
	if (closes)
		return close_split(ctl, &split);
	print_split(ctl, &split);
	return is_open(&split) ? CTL_NO : CTL_DONE;
}

static const struct ctl_subcommand rows[] = {
        {"close", split_run, 0, WIRE_SPLIT_ITEMS_MAX,
         .options = CTL_OPTION_LIST(OPT_CONFLICTS, OPT_DISCARD)},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "unknown action",
        .foreign_option = "--discard and --conflicts need 'split close'",
        .checks_options_last = true,
};

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_CONFLICTS,
                    "only make 'doctor' stop reporting the conflicts of past merges"),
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
        "After confirmation, 'close' declares the given nodes lost (default: all listed, and all\n"
        "whose hosts have not rejoined). 'status' and 'doctor' then no longer name them. It\n"
        "deletes no files. If a lost node returns with changes, the split reopens.\n"
        "\n"
        "Running 'raftctl recover' on an excluded node can make this cluster stop serving. Once\n"
        "the node is declared lost, that is no longer possible.\n"
        "\n"
        "The number of changes counts requests, so creating and writing a file are two.\n"
        "'status' and 'doctor' also name a stopped node until its host has rejoined. That alone\n"
        "keeps no split open, and fires no alert.\n"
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
        .subcommands = &subcommands,
        .run = split_run,
};
