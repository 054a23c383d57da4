/* Reports changes to opts.on_change.
 *
 * A change of a file's content or attributes is reported under each of the file's names, so that a watch of any name
 * sees it. Under protocol version 1, only one name is reported. Old nodes do the same, and all nodes must make the same
 * number of events for a log entry. */
#include "report.h"

#include <stdlib.h>
#include <sys/stat.h>
#include "../../base/mem.h"
#include "../access.h"
#include "../records/authors.h"
#include "dir_paths.h"
#include "names.h"

void store_emit(struct store *s, const struct store_inode *n, struct store_change c)
{
	if (s->opts.on_change == NULL || s->trial)
		return;
	c.index = c.version = s->pos.index;
	c.session = s->reports->removes_owned ? 0 : s->session;
	if (!s->reports->removes_owned && !c.is_silent) {
		c.author = s->author;
		c.author_uid = store_author_uid(s);
		c.program = s->source.program;
		c.user = s->source.user;
	}
	c.ino = n->attr.ino;
	c.mode = n->attr.mode;
	c.owner = n->attr.owner;
	c.zone = S_ISDIR(c.mode) && access_find_ino(store_access_table(s), c.ino) != NULL
	                 ? 0
	                 : n->zone + 1;
	s->opts.on_change(s->opts.ctx, &c);
}

void store_report(struct store *s, enum store_change_kind kind, const struct store_inode *n,
                  const struct store_name *name)
{
	struct store_name_copy oldest;
	struct store_full_path path;

	if (name == NULL && store_names_load(s, n, &oldest, 1) == 1)
		name = &oldest.name;
	if (name != NULL && store_path_of(s, name, &path))
		store_emit(s, n,
		           (struct store_change){
		                   .kind = kind, .parent = name->dir, .path = path.text});
}

void store_report_renamed(struct store *s, const struct store_inode *n,
                          const struct store_name *from, const struct store_name *to)
{
	struct store_full_path old_path, path;

	(void)store_path_of(s, from, &old_path);
	(void)store_path_of(s, to, &path);
	store_emit(s, n,
	           (struct store_change){.kind = STORE_CHANGE_RENAME,
	                                 .parent = to->dir,
	                                 .path = path.text,
	                                 .old_parent = from->dir,
	                                 .old_path = old_path.text});
}

/* ---- files with several names ---- */

static bool reports_all_names(const struct store *s)
{
	return store_has(s, FEATURE_ALL_NAMES) && s->opts.on_change != NULL && !s->trial;
}

static void report_each_name(struct store *s, const struct store_inode *n)
{
	struct store_name_copy *names = mem_calloc(n->attr.nlink, sizeof(*names));
	unsigned n_names = store_names_load(s, n, names, n->attr.nlink);

	for (unsigned i = 0; i < n_names; i++)
		store_report(s, STORE_CHANGE_MODIFY, n, &names[i].name);
	free(names);
}

void store_report_modified(struct store *s, const struct store_inode *n,
                           const struct store_name *name)
{
	if (S_ISDIR(n->attr.mode) || n->attr.nlink <= 1 || !reports_all_names(s)) {
		store_report(s, STORE_CHANGE_MODIFY, n, name);
	} else if (s->reports->names + n->attr.nlink <= STORE_REPORTED_NAMES_MAX) {
		s->reports->names += n->attr.nlink;
		report_each_name(s, n);
	} else { /* too many names: add an event without a path, which all watches get */
		store_report(s, STORE_CHANGE_MODIFY, n, name);
		store_emit(s, n, (struct store_change){.kind = STORE_CHANGE_MODIFY});
	}
}

void store_report_freed_name(struct store *s, const struct store_inode *n)
{
	if (n->attr.nlink == 0 || !reports_all_names(s) || s->reports->ino == n->attr.ino)
		return;
	s->reports->ino = n->attr.ino;
	store_emit(s, n, (struct store_change){.kind = STORE_CHANGE_MODIFY, .is_silent = true});
}
