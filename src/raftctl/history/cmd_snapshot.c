/* The command 'raftctl snapshot': creates, lists and deletes snapshots, which are named points in the history. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../cluster/own_rights.h"
#include "../../history/reading/changes.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../keys/calls/point.h"

static int by_age(const void *a, const void *b)
{
	const struct past_point *x = a, *y = b;

	if (x->stamp.index != y->stamp.index)
		return x->stamp.index < y->stamp.index ? -1 : 1;
	return (x->named_ns > y->named_ns) - (x->named_ns < y->named_ns);
}

static int list_snapshots(struct ctl *ctl)
{
	struct history_points all;
	const int rc = history_read_snapshots(ctl->cluster, &all);
	struct buf cells = {0};
	json_t *list;

	if (rc != 0)
		return ctl_past_failed(ctl, "snapshot list", rc, false);
	qsort(all.at, all.n, sizeof(*all.at), by_age);
	list = json_array();
	if (all.n > 0)
		buf_printf(&cells, "NAME\tPOINT\tCREATED\tLARGE FILES\n");
	for (const struct past_point *p = all.at; p < all.at + all.n; p++) {
		json_t *o = json_pack("{s:I, s:s}", "point", (json_int_t)p->stamp.index, "created",
		                      shown_date(p->named_ns / 1000000000).text);

		ctl_json_set_bytes(o, "name", p->name.p, p->name.len);
		(void)json_object_set_new(o, "large_file_bytes",
		                          p->is_whole ? json_integer((json_int_t)p->large_bytes)
		                                      : json_null());
		(void)json_array_append_new(list, o);
		text_put_escaped(&cells, p->name.p, p->name.len);
		buf_printf(&cells, "\t%" PRIu64 "\t%s\t%s\n", p->stamp.index,
		           shown_local_date(p->named_ns).text,
		           p->is_whole ? shown_size(p->large_bytes).text : "not kept");
	}
	ctl_print_table(ctl, json_pack("{s:o}", "snapshots", list), &cells);
	return CTL_DONE;
}

static int explain_failure(struct ctl *ctl, const char *name, int code)
{
	if (code == -EEXIST)
		return ctl_offer_on_cluster(ctl, CTL_NO,
		                            SHELL_LINE("raftctl", "snapshot", "delete", name),
		                            "%s: this snapshot already exists. To delete it", name);
	if (code == -EUSERS)
		return ctl_error(
		        ctl, CTL_NO,
		        "the limit of %u snapshots is reached. 'raftctl snapshot list' shows them",
		        PAST_NAMES_MAX);
	if (code == -EACCES && ctl->connection->tls != NULL)
		return ctl_refuse_role(ctl, "snapshot", CERT_ADMIN);
	if (code == -ENOENT || code == RFS_ENOTKEPT)
		return ctl_point_failed(ctl, name, code);
	return ctl_past_failed(ctl, name, code, true);
}

/* Warn of the contents that a new snapshot will not keep. */
static int name_omissions(struct ctl *ctl)
{
	SCOPED(own_rights_free) struct own_rights rights = {0};
	struct past_status st;
	int rc = cluster_history_status(ctl->cluster, &st);

	if (rc != 0 || (rc = own_rights_get(ctl->cluster, &rights)) != 0)
		return rc;
	if (st.mode == PAST_METADATA)
		ctl_warn(ctl, "the snapshot has no contents, except in directories with 'raftctl "
		              "history on'");
	for (const struct access_dir *d = rights.table->dirs;
	     d < rights.table->dirs + rights.table->n_dirs; d++)
		if (d->path.len > 0 && (d->history == PAST_OFF || d->history == PAST_METADATA))
			ctl_warn(ctl,
			         "the snapshot lacks the %s of %.*s, because its history is %s",
			         d->history == PAST_OFF ? "files" : "contents", (int)d->path.len,
			         d->path.p, past_mode_name(d->history));
	return 0;
}

static int change_snapshot(struct ctl *ctl, enum fs_op_kind kind, const char *name)
{
	struct fs_result result;
	int rc = kind == FS_OP_PAST_NAME ? name_omissions(ctl) : 0;

	if (rc != 0)
		return ctl_past_failed(ctl, name, rc, false);
	rc = cluster_ask(ctl->cluster, &(struct fs_op){kind, .past.name = fs_str_of(name)},
	                 &result);
	if (rc != 0)
		return explain_failure(ctl, name, rc);
	if (ctl->args.json) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "name", name, strlen(name));
		ctl_json_set_nonzero(o, "point", result.value);
		ctl_json_print(o);
	} else if (kind == FS_OP_PAST_NAME) {
		text_print(stdout, "created the snapshot %s of point %" PRIu64 "\n", name,
		           result.value);
	}
	return CTL_DONE;
}

static int create_or_delete(struct ctl *ctl)
{
	const enum fs_op_kind kind = (enum fs_op_kind)ctl_find_subcommand(&ctl->args)->variant;
	const char *name = ctl->args.operands[1];
	const bool is_valid = kind == FS_OP_PAST_NAME ? when_is_name(fs_str_of(name))
	                                              : strlen(name) <= PAST_NAME_BYTES_MAX;

	if (!is_valid)
		return ctl_error(ctl, CTL_USAGE,
		                 "'%s' is not a valid snapshot name. A name must start with a "
		                 "letter, consist of at most %u letters, digits, '.', '_' and '-', "
		                 "and not be 'now', 'today' or 'yesterday'",
		                 name, PAST_NAME_BYTES_MAX);
	return change_snapshot(ctl, kind, name);
}

static const struct ctl_subcommand rows[] = {
        {"create", create_or_delete, 1, 1, .variant = FS_OP_PAST_NAME, .too_few = "missing NAME"},
        {"list", list_snapshots, .operands_max = 0},
        {"delete",
         create_or_delete,
         1,
         1,
         {OPERAND_SNAPSHOT},
         .variant = FS_OP_PAST_UNNAME,
         .too_few = "missing NAME"},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of snapshot must be create, list or delete",
};

static const char details[] =
        "  raftctl snapshot create before-upgrade\n"
        "  raftctl diff app --from before-upgrade\n"
        "  raftctl snapshot delete before-upgrade\n"
        "\n"
        "Gives the current tree a name. The history keeps that tree until the snapshot is\n"
        "deleted, regardless of its limits. A snapshot has files of any size, and takes space\n"
        "only for what changes afterwards. It lacks the directories whose history is off or\n"
        "metadata, which 'create' names. It is not a backup. There can be up to 64 snapshots.\n"
        "Only admins can create and delete them.\n"
        "\n"
        "Exit codes: 0 done; 1 NAME already exists or is unknown, or the history is off; 2\n"
        "wrong usage; 3 no response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_snapshot = {
        .name = "snapshot",
        .operands = "create|list|delete [NAME]",
        .summary = "save the current state of all files in the history, under a name",
        .details = details,
        .operands_min = 1,
        .operands_max = 2,
        .subcommands = &subcommands,
        .leaves_session_empty = true,
};
