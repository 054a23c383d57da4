/* Lists the names that differ between two points, and warns of the parts that the history cannot show. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../cluster/dirs.h"
#include "../../cluster/own_rights.h"
#include "../settings.h"
#include "changes.h"
#include "listing.h"

/* Add a change to the listing. Changes inside a moved directory are skipped, because history_listing_expand()
 * finds them later. */
static int add_change(const struct past_change *c, void *ctx)
{
	struct history_diff *d = ctx;
	const bool is_backwards = d->from > d->to;
	SCOPED(mem_free_text)
	char *path = mem_printf("%.*s", (int)c->path.len, c->path.len > 0 ? c->path.p : "");

	if (fs_str_cmp(c->path, c->old_path) == 0)
		history_listing_add(
		        &d->listing,
		        &(struct history_line){.path = path,
		                               .from = d->from,
		                               .to = d->to,
		                               .before = is_backwards ? c->after : c->before,
		                               .after = is_backwards ? c->before : c->after});
	return 0;
}

static int path_to_line(const void *path, const void *line)
{
	return history_path_cmp(path, ((const struct history_line *)line)->path);
}

/* Find the renames in the listing. A patch can only rename a regular file to a name that did not exist, so other
 * renames are shown as a removal plus a creation or change. */
static void find_renames(struct history_listing *l)
{
	history_find_renames(l->at, l->n);
	for (struct history_line *line = l->at; line < l->at + l->n; line++) {
		struct history_line *source;

		if (line->verb != HISTORY_RENAMED)
			continue;
		source = bsearch(line->other, l->at, l->n, sizeof(*l->at), path_to_line);
		if (line->before.ino == 0 && S_ISREG(line->after.mode)) {
			line->before = source->before;
			continue;
		}
		source->verb = HISTORY_REMOVED;
		line->verb = line->before.ino == 0 ? HISTORY_CREATED : HISTORY_CHANGED;
	}
}

static int try_listing(struct history_diff *d, uint64_t point, const struct fs_attr *attr)
{
	const struct fs_op op = {FS_OP_READDIR, .ino = attr->ino, .at = cluster_at(point),
	                         .list.bytes_max = 1024};

	return S_ISDIR(attr->mode) ? cluster_ask(d->cluster, &op, NULL) : 0;
}

/* Check that the key exists at the history point `point`, and can be read there. The list of changes does not show
 * this: it is simply empty for a missing key, and for a key whose history is not kept. */
static int check_key_at(struct history_diff *d, uint64_t point)
{
	struct fs_attr attr;
	int rc;

	d->cluster->at = cluster_at(point);
	rc = cluster_resolve(d->cluster, d->key, strlen(d->key), &attr);
	d->cluster->at = 0;
	if (rc == 0)
		rc = try_listing(d, point, &attr);
	return rc == -ENOTDIR || rc == -ELOOP ? -ENOENT : rc;
}

/* Warn if, at one of the two compared history points, the directory of `line` was unreadable or its history was off.
 * Without a warning, its files would appear unchanged. If the directory is still unreadable or its history is still
 * off, other code prints the warning. */
static void check_dir(struct history_diff *d, const struct own_rights *rights,
                      const struct history_line *line)
{
	const bool has_stayed = line->before.ino == line->after.ino;
	int rc;

	if ((!has_stayed && rights->view == NULL) ||
	    history_find_off_dir(rights->table, line->path) != NULL ||
	    access_level_of_path(rights->view, fs_str_of(line->path)) < ACCESS_READ)
		return;
	if ((rc = try_listing(d, d->from, &line->before)) == 0)
		rc = try_listing(d, d->to, &line->after);
	if (rc == -EACCES || (rc == RFS_ENOTKEPT && has_stayed)) {
		d->incomplete++;
		dialog_warn(d->dialog, "%s: %s", line->path,
		            rc == -EACCES
		                    ? "you do not have read access to the history of this directory"
		                    : "the history was off in this directory");
	}
}

static int report_gaps(struct history_diff *d)
{
	SCOPED(mem_free_text)
	char *prefix = mem_printf("%s%s", d->key, d->key[0] != '\0' ? "/" : "");
	struct own_rights rights;
	const int rc = own_rights_get(d->cluster, &rights);

	for (size_t i = 0; rc == 0 && i < d->listing.n; i++)
		check_dir(d, &rights, &d->listing.at[i]);
	if (rc == 0) {
		(void)own_rights_report_gaps(d->cluster, &rights, prefix, "diff", d->dialog);
		own_rights_free(&rights);
	}
	return rc;
}

static int take_group(const struct history_group *g, void *diff)
{
	struct history_diff *d = diff;

	d->from = g->from;
	d->to = g->to;
	return 1;
}

int history_diff_last_change(struct history_diff *d)
{
	const struct history_query q = {d->key, .to = d->to, .hides_reports = true};

	return history_read_groups(d->cluster, &q, take_group, d);
}

int history_list_differences(struct history_diff *d)
{
	const struct history_query q = {d->key, MIN(d->from, d->to), .to = MAX(d->from, d->to),
	                                .hides_reports = true};
	const int before = check_key_at(d, d->from);
	int rc = before == 0 || before == -ENOENT ? check_key_at(d, d->to) : before;
	/* The key exists at neither point. It may still be an etcd key that is stored in .raft/keys, so this is an
	 * error only if no change is found either. */
	const bool is_missing = rc == -ENOENT && before != 0;

	if (rc == 0 || rc == -ENOENT)
		rc = q.from != q.to ? history_read_changes(d->cluster, &q, add_change, d) : 0;
	if (rc == 0 && is_missing && d->listing.n == 0)
		rc = -ENOENT;
	if (rc == 0)
		rc = history_listing_expand(d->cluster, &d->listing, SIZE_MAX, d->dialog);
	if (rc == 0)
		rc = report_gaps(d);
	if (rc == 0 && d->listing.n > 0)
		find_renames(&d->listing);
	return rc;
}
