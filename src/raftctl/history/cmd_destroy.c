/* The command 'raftctl destroy': removes a key and all its old values from every node. */
#include "cmd_destroy.h"

#include <string.h>
#include <unistd.h>
#include "../../backup/kept_backups.h"
#include "../../base/file_system.h"
#include "../../base/log.h"
#include "../../base/sentence.h"
#include "../../history/history.h"
#include "../../model/shown.h"
#include "../../sync/summary.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/json_text.h"
#include "../keys/calls/take_key.h"
#include "review.h"

#define WAIT_S_DEFAULT 600u
/* The maximum number of names in one printed list. */
#define SHOWN_MAX 20u

struct destroy_command {
	struct ctl *ctl;
	struct destruction f;
	char key[FS_PATH_BYTES_MAX + 1];
	const char *shown; /* the key as messages show it: "/" instead of "" */
	uint64_t wait_ms;
	struct kept_backups kept; /* the directories with earlier backups on this host */
};

/* These texts are also values in the JSON output, so scripts may compare them. */
static const char *const beyond_reach[] = {
        "backups, exports and copies under other names",
        "nodes that were removed from the cluster",
        "saved copies of mounts, until their hosts are online",
        "blocks of the disks that deleted files have used",
        "snapshots of file systems, of LVM volumes and of virtual machines",
};

static size_t count_missing(const struct destroy_command *d)
{
	size_t n = 0;

	for (size_t i = 0; i < d->f.n_nodes; i++)
		n += !d->f.nodes[i].is_done;
	return n;
}

static bool is_complete(const struct destroy_command *d)
{
	return d->f.n_nodes > 0 && count_missing(d) == 0;
}

/* ---- the report ---- */

/* Returns the file name `name` in a form for printing at the start of a line. If the report suggests commands, the user
 * may paste its lines into a shell, so the name is escaped in that case. */
static struct shell_line first_name(const struct destroy_command *d, const char *name)
{
	return d->f.suspects.n > 0 ? sentence_first_name(name) : shell_line_of_syntax(name);
}

/* Print the heading `meaning` and the paths, if there are any. Each file that may be a copy of the key is printed as
 * the `raftctl destroy` command that would destroy it. */
static void print_paths(FILE *to, const struct text_list *paths, const struct destroy_command *d,
                        const char *meaning)
{
	if (paths->n > 0)
		(void)fprintf(to, "%s\n", meaning);
	for (size_t i = 0; i < paths->n && i < SHOWN_MAX; i++)
		if (paths == &d->f.suspects)
			text_print(to, "  %s\n",
			           ctl_on_same_cluster(d->ctl,
			                               SHELL_LINE("raftctl", "destroy",
			                                          shell_key(paths->at[i]).text))
			                   .text);
		else
			text_print(to, "  %s\n", first_name(d, paths->at[i]).text);
	if (paths->n > SHOWN_MAX)
		(void)fprintf(to, "  and %zu more. --json lists all\n", paths->n - SHOWN_MAX);
}

static void print_other_names(FILE *to, const struct destroy_command *d)
{
	const struct destruction *f = &d->f;

	print_paths(to, &f->copy_names, d,
	            "These deleted files were copies made by tools. They are destroyed too:");
	print_paths(to, &f->former, d,
	            "The files also had these names. The old values under them are destroyed too:");
	print_paths(
	        to, &f->kept, d,
	        "The files still have these other names. Their old values are destroyed too, but\n"
	        "their current values remain until you destroy these names:");
	print_paths(to, &f->suspects, d,
	            "These files may be copies, but are not destroyed. To destroy them too:");
}

static void print_backups(const struct destroy_command *d)
{
	for (const struct scrubbing_node *n = d->f.nodes; n < d->f.nodes + d->f.n_nodes; n++) {
		if (n->backup.good_s != 0)
			text_print(stdout,
			           "  the daily backups on node %llu, such as %s:\n"
			           "    run 'raftctl backups now' there, then delete the older "
			           "backups;\n"
			           "    'raftctl backups' there also lists former backup "
			           "directories\n",
			           ull(n->id), sentence_name(n->backup.file).text);
		if (n->backup.copy.good_s != 0)
			text_print(stdout, "  the copies of those backups in %s\n",
			           sentence_name(n->backup.copy.target).text);
	}
	for (size_t i = 0; i < d->kept.n; i++)
		text_print(stdout, "  the earlier backups in %s on this host\n",
		           sentence_name(d->kept.dirs[i]).text);
}

static void print_synced_copies(const struct destroy_command *d)
{
	struct sync_summaries all = {0};

	(void)sync_find_boards(d->ctl->cluster, NULL, d->key, &all);
	for (size_t i = 0; i < all.n; i++)
		text_print(stdout,
		           "  the local copies on the hosts that sync %s,\n"
		           "    until 'raftctl rollout' shows these hosts as ok\n",
		           sentence_name(all.at[i].key).text);
	sync_summaries_free(&all);
}

static void print_file_systems(const struct destroy_command *d)
{
	for (const struct scrubbing_node *n = d->f.nodes; n < d->f.nodes + d->f.n_nodes; n++)
		if (file_system_can_snapshot(n->file_system))
			text_print(stdout,
			           "Node %llu keeps its data on %s. Earlier snapshots of that file "
			           "system still contain the values: delete them.\n",
			           ull(n->id), n->file_system);
}

static void print_report(const struct destroy_command *d)
{
	const struct destruction *f = &d->f;

	if (destroy_has_found_nothing(f))
		text_print(stdout,
		           "%s: no such key in the current tree or in the history, so there was "
		           "nothing to destroy.\n",
		           first_name(d, d->shown).text);
	else
		text_print(stdout, "%s: destroyed %s of %zu file%s that had this name%s\n",
		           first_name(d, d->shown).text,
		           f->deletes_key ? "all values" : "the old values", f->inodes.n,
		           f->inodes.n == 1 ? "" : "s",
		           f->is_recursive ? " or a path below it" : "");
	if (f->was_dir && !f->is_recursive)
		(void)printf(
		        "A directory also had this name. To destroy its files, use --recursive.\n");
	print_other_names(stdout, d);
	(void)printf("%zu of %zu nodes have scrubbed their disks.\n",
	             d->f.n_nodes - count_missing(d), d->f.n_nodes);
	print_file_systems(d);
	(void)printf("If a secret has leaked, change it. This command cannot reach:\n");
	if (f->open_files > 0)
		(void)printf("  %llu deleted or unnamed files that are still open; if one contains "
		             "the value,\n"
		             "    stop the program that uses it and run this command again\n",
		             ull(f->open_files));
	for (size_t i = 0; i < d->f.n_nodes; i++)
		if (d->f.nodes[i].set_aside[0] != '\0')
			text_print(stdout,
			           "  %s on node %llu, and other directories that were set aside "
			           "there: delete them\n",
			           first_name(d, d->f.nodes[i].set_aside).text,
			           ull(d->f.nodes[i].id));
	print_backups(d);
	print_synced_copies(d);
	for (size_t i = 0; i < sizeof(beyond_reach) / sizeof(beyond_reach[0]); i++)
		(void)printf("  %s\n", beyond_reach[i]);
}

static json_t *node_json(const struct scrubbing_node *n)
{
	json_t *o = json_pack("{s:I, s:b, s:b, s:b}", "id", (json_int_t)n->id, "scrubbed",
	                      n->is_done, "reachable", n->answers, "standby", n->is_standby);

	ctl_json_set_bytes(o, "address", n->address, strlen(n->address));
	if (n->set_aside[0] != '\0')
		ctl_json_set_bytes(o, "set_aside", n->set_aside, strlen(n->set_aside));
	if (n->backup.good_s != 0)
		ctl_json_set_bytes(o, "backup", n->backup.file, strlen(n->backup.file));
	if (n->file_system[0] != '\0') {
		ctl_json_set_bytes(o, "file_system", n->file_system, strlen(n->file_system));
		(void)json_object_set_new(o, "can_have_snapshots",
		                          json_boolean(file_system_can_snapshot(n->file_system)));
	}
	return o;
}

static void print_report_json(const struct destroy_command *d)
{
	const struct destruction *f = &d->f;
	json_t *nodes = json_array(), *unreached = json_array(), *dirs = json_array(), *o;

	for (size_t i = 0; i < d->kept.n; i++)
		(void)json_array_append_new(
		        dirs, ctl_json_message(d->kept.dirs[i], strlen(d->kept.dirs[i])));
	for (size_t i = 0; i < d->f.n_nodes; i++)
		(void)json_array_append_new(nodes, node_json(&d->f.nodes[i]));
	for (size_t i = 0; i < sizeof(beyond_reach) / sizeof(beyond_reach[0]); i++)
		(void)json_array_append_new(unreached, json_string(beyond_reach[i]));
	o = json_pack("{s:b, s:I, s:I, s:I, s:o, s:o, s:o, s:o}", "complete", is_complete(d),
	              "index", (json_int_t)f->scrub_index, "files", (json_int_t)f->inodes.n,
	              "open_files", (json_int_t)f->open_files, "kept_names",
	              ctl_list_json("key", &f->kept), "former_names",
	              ctl_list_json("key", &f->former), "nodes", nodes, "beyond_reach", unreached);
	(void)json_object_set_new(o, "destroyed_copies", ctl_list_json("key", &f->copy_names));
	(void)json_object_set_new(o, "possible_copies", ctl_list_json("key", &f->suspects));
	(void)json_object_set_new(o, "former_backup_dirs", dirs);
	(void)json_object_set_new(o, "found", json_boolean(!destroy_has_found_nothing(f)));
	ctl_json_set_bytes(o, "key", d->shown, strlen(d->shown));
	ctl_json_print(o);
}

static int report_missing_nodes(const struct destroy_command *d)
{
	(void)fflush(stdout);
	for (size_t i = 0; i < d->f.n_nodes; i++)
		if (!d->f.nodes[i].is_done)
			(void)ctl_error(
			        d->ctl, CTL_NO, "node %llu (%s)%s %s", ull(d->f.nodes[i].id),
			        d->f.nodes[i].address,
			        d->f.nodes[i].is_standby
			                ? ", a standby, still has the values on its disk. It"
			                : "",
			        d->f.nodes[i].answers
			                ? "has not finished its scrub. Check its log for progress "
			                  "or a lack of disk space"
			                : "does not respond. It scrubs its disk when it returns");
	return ctl_error(d->ctl, CTL_NO,
	                 "%s: not every node has confirmed that the values are gone. Run this "
	                 "command again later",
	                 d->shown);
}

/* ---- the command ---- */

static int take_arguments(struct destroy_command *d, size_t operand)
{
	struct ctl *ctl = d->ctl;
	const int rc = ctl_take_folder(ctl, operand, d->key);

	if (rc != 0)
		return rc;
	d->f.key = d->key;
	d->shown = shown_key(d->key);
	d->f.is_recursive = ctl_has_option(ctl, OPT_RECURSIVE) || ctl_has_option(ctl, OPT_R);
	if (operand >= ctl->args.n_operands || ctl->args.operands[operand][0] == '\0')
		return ctl_usage_error(ctl, "KEY is missing", NULL);
	if (d->key[0] == '\0' && d->f.deletes_key)
		return ctl_error(
		        ctl, CTL_USAGE,
		        "the top directory cannot be destroyed. To destroy all old values: "
		        "raftctl history forget --recursive /");
	if (ctl_take_number(ctl, OPT_WAIT, &d->wait_ms) != CTL_DONE)
		return CTL_USAGE;
	return cluster_is_limited(ctl->cluster)
	               ? ctl_refuse_role(ctl, "destroying values", CERT_ADMIN)
	               : 0;
}

static bool is_confirmed(const struct destroy_command *d)
{
	if (ctl_has_option(d->ctl, OPT_YES))
		return true;
	print_other_names(stderr, d);
	if (destroy_has_found_nothing(&d->f)) {
		text_print(stderr,
		           "Found nothing: %s is not in the current tree or in the history.\n",
		           sentence_name(d->shown).text);
		return ctl_user_agrees(d->ctl,
		                       "Scrub previously deleted values from the disks anyway?");
	}
	text_print(stderr, "This destroys %s of %s (files: %zu), and cannot be undone.\n",
	           d->f.deletes_key ? "the current value and all old values" : "all old values",
	           sentence_name(d->shown).text, d->f.inodes.n);
	return ctl_user_agrees(d->ctl, "Continue?");
}

static int destroy_values(struct destroy_command *d)
{
	struct ctl *ctl = d->ctl;
	char cluster_file[CONFIG_PATH_MAX];
	int rc = destroy_find(&d->f);

	if (rc != 0)
		return ctl_past_failed(ctl, d->key, rc, false);
	if (destroy_needs_recursion(&d->f))
		return ctl_error(ctl, CTL_NO,
		                 "%s: this is or was a directory. Use --recursive to destroy the "
		                 "values of all files in it",
		                 d->shown);
	if ((rc = destroy_warn_of_links(&d->f)) != 0)
		return ctl_past_failed(ctl, d->key, rc, false);
	if (d->f.n_links > 0 && ctl_has_option(ctl, OPT_YES) && !ctl_has_option(ctl, OPT_FORCE))
		return ctl_error(ctl, CTL_NO,
		                 "nothing was destroyed. To destroy the links without their "
		                 "targets, add --force");
	if (!is_confirmed(d))
		return ctl_error(ctl, CTL_NO, "nothing was destroyed");
	/* Without --yes, a person has just agreed to go on although nothing was found. */
	d->f.must_exist = ctl_has_option(ctl, OPT_YES) && !ctl_has_option(ctl, OPT_FORCE);
	rc = destroy_execute(&d->f);
	if (rc == -ENOENT)
		return ctl_error(
		        ctl, CTL_NO,
		        "%s: no such key in the current tree or in the history, so nothing was "
		        "destroyed. If it was deleted while the history was off, add --force",
		        d->shown);
	if (rc != 0)
		return ctl_error(ctl, (enum ctl_exit)ctl_past_failed(ctl, d->key, rc, true),
		                 "%s: the values have not been destroyed yet. It is safe to run "
		                 "the command again",
		                 d->shown);
	destroy_await_scrubs(&d->f, d->wait_ms);
	if (config_find(ctl->args.target.file, cluster_file, &(struct rfs_err){0}) == 0)
		kept_backups_find(&d->kept, cluster_file, ctl->cluster->timeout_ms);
	if (ctl->args.json)
		print_report_json(d);
	else
		print_report(d);
	if (destroy_has_found_nothing(&d->f) && !d->f.must_exist && !ctl->args.json)
		text_print(stdout,
		           "warning: found nothing named %s. If the secret is stored under another "
		           "key, it still exists.\n",
		           sentence_name(d->shown).text);
	return is_complete(d) ? CTL_DONE : report_missing_nodes(d);
}

int ctl_destroy(struct ctl *ctl, size_t operand, bool deletes_key)
{
	struct destroy_command d = {ctl,
	                            .f = {.deletes_key = deletes_key, ctl->cluster, &ctl->dialog},
	                            .wait_ms = WAIT_S_DEFAULT * 1000ull};
	int status = take_arguments(&d, operand);

	if (status == 0)
		status = destroy_values(&d);
	destroy_free(&d.f);
	return status;
}

static int destroy_run(struct ctl *ctl)
{
	return ctl_destroy(ctl, 0, true);
}

static const struct ctl_option options[] = {
        CTL_OPTIONS_DESTROY,
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl destroy db/password\n"
        "  raftctl destroy -r db\n"
        "\n"
        "Deletes KEY and erases all its values from the history, including snapshots. Names,\n"
        "sizes, times and authors remain. Each node then scrubs its disk: it deletes its old log\n"
        "and rewrites its database. This also works if KEY was deleted earlier. If the history\n"
        "does not have it either, add --force. 'raftctl history forget' does the same, but keeps\n"
        "the current value. Both need the role admin and confirmation. They warn if KEY is a\n"
        "symbolic link, whose target is not destroyed.\n"
        "\n"
        "The command lists other names of the same files. It also destroys deleted temporary,\n"
        "swap and backup files that tools made of KEY. Copies that are uncertain or still exist\n"
        "are only listed, and other copies are not detected. It cannot reach backups, removed\n"
        "nodes, saved copies on offline hosts, freed disk blocks, or snapshots of file systems,\n"
        "LVM volumes or virtual machines. So if a secret has leaked, change it. The command\n"
        "lists the hosts with daily backups (by default, each host with a node keeps them for a\n"
        "week), and the nodes on file systems with snapshots, such as ZFS or Btrfs.\n"
        "\n"
        "A node that does not respond within --timeout scrubs its disk when it returns. Run the\n"
        "command again to confirm that. With --json: key, complete, index, files, open_files,\n"
        "kept_names, former_names, destroyed_copies, possible_copies, nodes, beyond_reach,\n"
        "found and former_backup_dirs.\n"
        "\n"
        "Exit codes: 0 all nodes have scrubbed their disks; 1 a node has not, KEY is unknown or\n"
        "a directory, or not confirmed; 2 wrong usage; 3 no response from a majority in time;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_destroy = {
        .name = "destroy",
        .operands = "KEY",
        .summary = "remove a key and all its old values from every disk",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offers_commands = true,
        .run = destroy_run,
        .kinds = {OPERAND_KEY},
};
