/* Names the directories whose changes `log` and `diff` cannot show. */
#include "modes.h"

#include "../../model/key_table.h"
#include "../keys/failure.h"
#include "../keys/own_rights.h"
#include "../keys/point.h"

const struct access_dir *past_find_off_dir(const struct access_table *t, const char *key)
{
	bool is_exact;
	const struct access_dir *dir = access_find_path(t, fs_str_of(key), &is_exact);

	while (dir != NULL && dir->history != PAST_OFF)
		dir = dir->parent;
	return dir;
}

static enum past_mode find_mode(const struct access_table *t, enum past_mode mode,
                                struct fs_str path)
{
	struct fs_str in_table;
	const bool is_in_table = key_table_has_path(path, &in_table);
	uint32_t len = 0;

	for (const struct access_dir *d = t->dirs; d < t->dirs + t->n_dirs && mode != PAST_OFF;
	     d++) {
		if (d->history == PAST_INHERIT || (d->path.len < len && d->history != PAST_OFF) ||
		    !(is_in_table ? key_table_is_within(in_table, d->path)
		                  : key_path_is_within(path, d->path)))
			continue;
		mode = d->history;
		len = d->path.len;
	}
	return mode;
}

const char *past_find_loss(const struct ctl *ctl, const struct access_table *t, enum past_mode mode,
                           const char *key, uint64_t bytes)
{
	if (ctl_is_too_large_to_keep(ctl, bytes))
		return ctl->keeps_large ? "the history does not keep files above 1.5 MiB"
		                        : "the history does not keep files above 1 MiB";
	mode = find_mode(t, mode, fs_str_of(key));
	if (mode == PAST_OFF)
		return "the history is off in this directory";
	return mode == PAST_METADATA && bytes > 0
	               ? "the history keeps only metadata in this directory"
	               : NULL;
}

int past_report_off_dirs(struct ctl *ctl, const char *key)
{
	struct own_rights rights;
	const int rc = own_rights_get(ctl, &rights);
	const struct access_dir *above;

	if (rc != 0)
		return ctl_failed(ctl, key, rc, false);
	above = past_find_off_dir(rights.table, key);
	for (size_t i = 0; i < rights.table->n_dirs; i++) {
		const struct access_dir *dir = &rights.table->dirs[i];

		if (dir == above ||
		    (dir->history == PAST_OFF && access_path_is_below(dir->path, fs_str_of(key))))
			(void)ctl_error(
			        ctl, CTL_DONE,
			        "%.*s: the history is off in this directory, so its later changes "
			        "are not kept",
			        (int)dir->path.len, dir->path.p);
	}
	own_rights_free(&rights);
	return CTL_DONE;
}
