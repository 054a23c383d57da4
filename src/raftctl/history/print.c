/* Writes text and JSON items to standard output. */
#include "print.h"

#include <errno.h>
#include <string.h>
#include "../../cluster/dirs.h"
#include "../../model/shown.h"
#include "../core/failed.h"
#include "../core/json_text.h"

int ctl_print_lines(struct ctl *ctl, const struct buf *text, bool escapes)
{
	struct buf safe = {0};
	const struct buf *out = escapes ? &safe : text;

	for (size_t i = 0, begin = 0; escapes && i < text->len; i++) {
		if (text->data[i] != '\n' && text->data[i] != '\t')
			continue;
		text_put_printable(&safe, text->data + begin, i - begin);
		buf_put_u8(&safe, text->data[i]);
		begin = i + 1;
	}
	if (out->len > 0 &&
	    (fwrite(out->data, 1, out->len, stdout) != out->len || fflush(stdout) != 0))
		ctl_note_stdout_error(ctl);
	buf_free(&safe);
	return ferror(stdout) == 0 ? 0 : -EPIPE;
}

int ctl_print_item(struct ctl *ctl, json_t *item, uint64_t number)
{
	(void)fputs(number == 0 ? "[\n " : ",\n ", stdout);
	ctl_json_dump(item, JSON_COMPACT);
	if (ferror(stdout) != 0)
		ctl_note_stdout_error(ctl);
	return ferror(stdout) == 0 ? 0 : -EPIPE;
}

json_t *ctl_line_json(const struct history_line *line)
{
	const char *key = shown_key(line->path);
	json_t *o = json_pack("{s:s}", "action", history_verb_name(line->verb));

	ctl_json_set_bytes(o, "key", key, strlen(key));
	if (line->verb == HISTORY_RENAMED)
		ctl_json_set_bytes(o, "old_key", line->other, strlen(line->other));
	(void)json_object_set_new(o, "type",
	                          json_string(file_type_name(history_line_attr(line)->mode)));
	return o;
}

int ctl_warn_of_off_dirs(struct ctl *ctl, const char *key)
{
	struct own_rights rights;
	const int rc = own_rights_get(ctl->cluster, &rights);
	const struct access_dir *above;

	if (rc != 0)
		return ctl_failed(ctl, key, rc, false);
	above = history_find_off_dir(rights.table, key);
	for (size_t i = 0; i < rights.table->n_dirs; i++) {
		const struct access_dir *dir = &rights.table->dirs[i];

		if (dir == above ||
		    (dir->history == PAST_OFF && access_path_is_below(dir->path, fs_str_of(key))))
			ctl_warn(ctl,
			         "%.*s: the history is off in this directory, so new changes in it "
			         "are not kept",
			         (int)dir->path.len, dir->path.p);
	}
	own_rights_free(&rights);
	return CTL_DONE;
}

void ctl_warn_of_former_off_paths(struct ctl *ctl, const struct text_list *paths)
{
	struct own_rights rights;

	if (paths->n == 0 || own_rights_get(ctl->cluster, &rights) != 0)
		return;
	for (size_t i = 0; i < paths->n; i++)
		if (history_find_off_dir(rights.table, paths->at[i]) == NULL)
			ctl_warn(ctl,
			         "%s: the history was off here for some time, so the changes of "
			         "that "
			         "time are missing",
			         paths->at[i]);
	own_rights_free(&rights);
}
