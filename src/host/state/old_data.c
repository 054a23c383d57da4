/* Finds and describes the data that is left on a host from an earlier membership in a cluster. */
#include "old_data.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../backup/backup_dir.h"
#include "../../backup/backup_plan.h"
#include "../../backup/kept_backups.h"
#include "../../base/mem.h"
#include "../../base/process/probe.h"
#include "../../datadir/fence_facts.h"
#include "../../datadir/paths.h"
#include "../../tls/host_files.h"
#include "before_restore.h"
#include "host_offer.h"

struct search {
	const struct host *host;
	/* The current backup directory, or NULL. If it is set, the search only looks for backups in other
	 * directories. */
	const char *used_dir;
	/* The cluster's list of hosts. It is empty if this host has left the cluster. */
	struct roster roster;
	struct old_data *found;
	bool may_be_newest; /* see old_data_print() */
	bool skips_backups;
};

static void scan_dir(struct search *s, const char *dir,
                     void (*on_name)(struct search *s, const char *dir, const char *name))
{
	DIR *d = opendir(dir);

	if (d == NULL)
		return;
	for (const struct dirent *e; (e = readdir(d)) != NULL;)
		on_name(s, dir, e->d_name);
	(void)closedir(d);
}

/* Returns the item for this directory and `maker`, adding it if it is new. Returns NULL if the list is full. */
static struct old_item *note_item(struct old_data *old, enum old_kind kind, const char *dir,
                                  const char *maker)
{
	struct old_item *item;

	for (item = old->items; item < old->items + old->n; item++)
		if (strcmp(item->dir, dir) == 0 && strcmp(item->maker, maker) == 0)
			return item;
	if (old->n == OLD_DATA_MAX)
		return NULL;
	*item = (struct old_item){.kind = kind};
	(void)snprintf(item->dir, sizeof(item->dir), "%.*s", PATH_MAX - 1, dir);
	(void)snprintf(item->maker, sizeof(item->maker), "%s", maker);
	old->n++;
	return item;
}

/* ---- directories that `raftctl leave` has renamed ---- */

/* Whether the old node directory `dir` may hold changes from a split brain that still have to be merged. If this host's
 * roster records a split, which it does once the host has joined again, that record decides. Otherwise the node's own
 * report in `dir` decides. */
static bool may_need_merge(const struct search *s, const char *dir, raft_id id)
{
	const struct fence_facts fence = fence_facts_read(dir);

	if (s->roster.split.n_nodes > 0)
		return split_awaits_node(&s->roster.split, id);
	return fence.has_stopped && (fence.changes.node != 0 || !fence.is_filed);
}

static void note_node(struct search *s, const char *nodes_dir, const char *name)
{
	char dir[DATADIR_PATH_MAX];
	struct old_item *item;

	(void)datadir_path(dir, nodes_dir, name);
	if ((datadir_has(dir, DATADIR_LOG) || datadir_has(dir, DATADIR_STORE)) &&
	    !datadir_has(dir, DATADIR_WITNESS) &&
	    (item = note_item(s->found, OLD_NODE, nodes_dir, "")) != NULL)
		item->may_need_merge |= before_restore_needs_merge(nodes_dir) ||
		                        may_need_merge(s, dir, strtoull(name, NULL, 10));
}

static void note_renamed(struct search *s, const char *data_dir, const char *name)
{
	char dir[DATADIR_PATH_MAX];

	(void)datadir_path(dir, data_dir, name);
	if (text_has_prefix(name, HOST_NODES_DIR "."))
		scan_dir(s, dir, note_node);
	else if (text_has_prefix(name, HOST_SAVED_DIR ".") && !host_dir_is_empty(dir))
		(void)note_item(s->found, OLD_SAVED_COPY, dir, "");
	else if (text_has_prefix(name, HOST_TLS_DIR ".") && datadir_has(dir, HOST_CA_KEY_FILE))
		(void)note_item(s->found, OLD_AUTHORITY_KEY, dir, "");
}

/* ---- backups ---- */

/* Whether this host may have made the backups whose names contain `maker`, which is CLUSTER@HOST~ID. Other hosts and
 * clusters may share the directory, and their backups must not be reported as old data. If HOST is no longer in this
 * cluster's list of hosts, the result is true, because HOST may be a former name of this host. */
static bool may_be_own_maker(const struct search *s, const char *maker)
{
	char cluster[NAME_MAX + 1], name[NAME_MAX + 1], id[16] = "", own_id[16] = "";

	if (sscanf(maker, "%255[^@]@%255[^~]~%15s", cluster, name, id) < 2 ||
	    strcmp(cluster, s->host->cluster) != 0)
		return false;
	if (s->roster.cluster_id != 0)
		(void)snprintf(own_id, sizeof(own_id), "%08" PRIx32, s->roster.cluster_id);
	return strcmp(name, s->host->name) == 0 ||
	       (s->roster.n_hosts > 0 && strcmp(id, own_id) == 0 &&
	        roster_find_name(&s->roster, name) == NULL);
}

static void note_backup(struct search *s, const char *dir, const char *name)
{
	struct backup_name backup = {0};
	char maker[NAME_MAX + 1];
	struct old_item *item;

	if (!backup_name_parse(name, &backup, maker) ||
	    !(host_is_inside(dir, s->host->data_dir) || may_be_own_maker(s, maker)) ||
	    (item = note_item(s->found, OLD_BACKUPS, dir, maker)) == NULL)
		return;
	item->n_files++;
	item->n_unencrypted += !backup.is_encrypted;
	item->n_without_majority += backup.without_majority;
}

static bool is_same_dir(const char *a, const char *b)
{
	struct stat x, y;

	return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static void scan_backups_once(struct search *s, const char *dir)
{
	if (s->used_dir != NULL && is_same_dir(dir, s->used_dir))
		return;
	for (size_t i = 0; i < s->found->n; i++)
		if (strcmp(s->found->items[i].dir, dir) == 0)
			return;
	scan_dir(s, dir, note_backup);
}

static void find_backups(struct search *s, const char *settings_dir, const char *default_dir)
{
	struct kept_backups kept;

	scan_backups_once(s, default_dir);
	kept_backups_read(&kept, settings_dir);
	for (size_t i = 0; i < kept.n; i++)
		scan_backups_once(s, kept.dirs[i]);
}

/* ---- the whole host ---- */

static int probe_host(const void *search, void *found)
{
	struct search s = *(const struct search *)search;
	const struct host *h = s.host;
	struct rfs_err ignored = {0};
	char path[PATH_MAX];

	s.found = found;
	(void)host_files_read_roster(host_data_path(h, HOST_TLS_DIR, path), &s.roster, &ignored);
	if (s.used_dir == NULL)
		scan_dir(&s, h->data_dir, note_renamed);
	if (!s.skips_backups)
		find_backups(&s, h->data_dir, host_data_path(h, BACKUP_FOREGROUND_DIR, path));
	/* Also search the backup directories of a host that runs under systemd. Skip them if this host uses
	 * --foreground and /etc has a host.json, because they then belong to a second host on this machine. */
	if (!s.skips_backups && (!h->foreground || !datadir_has(HOST_ETC_DIR, HOST_RECORD_FILE)))
		find_backups(&s, HOST_ETC_DIR, BACKUP_DEFAULT_DIR);
	roster_free(&s.roster);
	return 0;
}

void old_data_find(struct old_data *old, const struct host *h, uint64_t timeout_ms)
{
	old->n = 0;
	old->code = probe_run(&(struct search){.host = h, .skips_backups = host_has_data(h)}, old,
	                      sizeof(*old), timeout_ms, probe_host);
}

static void add_backup_pattern(const struct old_item *item, bool without_majority,
                               struct shell_line *command)
{
	SHELL_ADD(command, item->dir);
	SHELL_ADD_SYNTAX(command, "/*Z-");
	shell_line_extend(command, item->maker);
	shell_line_add_syntax(command, backup_name_end_pattern(without_majority));
}

struct shell_line old_data_delete_command(const struct old_item *item)
{
	struct shell_line command = SHELL_LINE("rm");

	if (item->kind != OLD_BACKUPS)
		return SHELL_LINE("rm", "-r", item->dir);
	if (item->n_files > item->n_without_majority)
		add_backup_pattern(item, false, &command);
	if (item->n_without_majority > 0)
		add_backup_pattern(item, true, &command);
	return command;
}

void old_data_describe(const struct old_item *item, struct buf *text)
{
	static const char *const contents[] = {
	        [OLD_NODE] = "the unencrypted data of a former node",
	        [OLD_SAVED_COPY] = "the unencrypted saved copy of a former mount",
	        [OLD_AUTHORITY_KEY] = "the private key of the certificate authority of a cluster",
	};

	if (item->kind != OLD_BACKUPS) {
		buf_printf(text, "%s still contains %s", item->dir, contents[item->kind]);
		return;
	}
	buf_printf(text, "%s still contains %u full backup%s made by %s, %u not encrypted",
	           item->dir, item->n_files, item->n_files == 1 ? "" : "s", item->maker,
	           item->n_unencrypted);
}

static void print_found(const struct search *s)
{
	const struct host *h = s->host;
	struct old_data *old = mem_zalloc(sizeof(*old));

	old->code = probe_run(s, old, sizeof(*old), h->timeout_ms, probe_host);
	for (size_t i = 0; i < old->n; i++) {
		SCOPED(buf_free) struct buf text = {0};

		old_data_describe(&old->items[i], &text);
		if (old->items[i].may_need_merge)
			dialog_report(h->dialog,
			              "warning: %s. Keep it: once this host has joined again, "
			              "'raftctl doctor' shows how to merge its changes",
			              (const char *)text.data);
		else if (s->may_be_newest && old->items[i].kind == OLD_NODE)
			dialog_report(
			        h->dialog,
			        "warning: %s. Keep it: it may be newer than the cluster's data, "
			        "for example after a restore from a backup. '%s' saves it for "
			        "'raftctl merge FILE --after 0'",
			        (const char *)text.data,
			        SHELL_LINE("raftctl", "backup", "FILE", "--with-history",
			                   "--from-data",
			                   shell_format("%s/ID", old->items[i].dir).text)
			                .text);
		else
			host_suggest(h, old_data_delete_command(&old->items[i]).text,
			             "warning: %s. If you no longer need this data, run",
			             (const char *)text.data);
	}
	if (old->code != 0)
		dialog_report(h->dialog, "warning: cannot search this host for old backups: %s",
		              rfs_strerror(old->code));
	free(old);
}

void old_data_print(const struct host *h, bool may_be_newest)
{
	print_found(&(struct search){.host = h, .may_be_newest = may_be_newest});
}

void old_data_print_backups(const struct host *h, const char *used_dir)
{
	print_found(&(struct search){.host = h, .used_dir = used_dir});
}
