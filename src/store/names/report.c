/* Reports the change of a file's content or attributes under each of its names, so that a watch of
 * any name sees it. The number of events in a log entry must be the same on all nodes, so protocol
 * version 1 reports only one name. */
#include "../keys/keys.h"

#include <stdlib.h>
#include "../../base/mem.h"

static bool reports_all_names(const struct store *s)
{
	return s->version >= FS_VERSION_0_2 && s->opts.on_change != NULL && !s->trial;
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
	} else if (s->reported.names + n->attr.nlink <= STORE_REPORTED_NAMES_MAX) {
		s->reported.names += n->attr.nlink;
		report_each_name(s, n);
	} else { /* every watch receives an event without a path */
		store_report(s, STORE_CHANGE_MODIFY, n, name);
		store_emit(s, n, (struct store_change){.kind = STORE_CHANGE_MODIFY});
	}
}

void store_report_freed_name(struct store *s, const struct store_inode *n)
{
	if (n->attr.nlink == 0 || !reports_all_names(s) || s->reported.ino == n->attr.ino)
		return;
	s->reported.ino = n->attr.ino;
	store_emit(s, n, (struct store_change){.kind = STORE_CHANGE_MODIFY, .is_silent = true});
}
