/* Writes text and JSON items to standard output. */
#include "print.h"

#include <errno.h>
#include <string.h>
#include "../../cluster/dirs.h"
#include "../../cluster/dirs.h"
#include "../../model/shown.h"
#include "../core/failed.h"
#include "../core/json_text.h"

static void put_safe_lines(struct buf *safe, const struct buf *text)
{
	for (size_t i = 0, begin = 0; i < text->len; i++) {
		if (text->data[i] != '\n' && text->data[i] != '\t')
			continue;
		text_put_printable(safe, text->data + begin, i - begin);
		buf_put_u8(safe, text->data[i]);
		begin = i + 1;
	}
}

int ctl_print_lines(struct ctl *ctl, const struct buf *text, bool escapes)
{
	SCOPED(buf_free) struct buf safe = {0};
	const struct buf *out = escapes ? &safe : text;

	if (escapes)
		put_safe_lines(&safe, text);
	if (out->len > 0 &&
	    (fwrite(out->data, 1, out->len, stdout) != out->len || fflush(stdout) != 0))
		ctl_note_stdout_error(ctl);
	return ferror(stdout) == 0 ? 0 : -EPIPE;
}

/* A line such as "--- a" is a header before the first hunk, and a removed line inside a hunk. */
static enum tone tone_of_patch_line(const char *line, bool *is_in_hunk)
{
	if (line[0] == '@') {
		*is_in_hunk = true;
		return TONE_ACCENT;
	}
	*is_in_hunk &= strchr(" +-\\", line[0]) != NULL;
	if (!*is_in_hunk)
		return TONE_STRONG;
	if (line[0] == '+')
		return TONE_GOOD;
	return line[0] == '-' ? TONE_BAD : TONE_PLAIN;
}

int ctl_print_patch(struct ctl *ctl, const struct terminal *t, const struct buf *patch)
{
	SCOPED(buf_free) struct buf safe = {0}, colored = {0};
	bool is_in_hunk = false;

	put_safe_lines(&safe, patch);
	buf_put_u8(&safe, 0);
	for (char *rest = (char *)safe.data; rest != NULL && *rest != '\0';) {
		const char *line = strsep(&rest, "\n");

		terminal_put_raw(&colored, t, tone_of_patch_line(line, &is_in_hunk), line,
		                 strlen(line));
		buf_put_u8(&colored, '\n');
	}
	return ctl_print_lines(ctl, &colored, false);
}

enum tone ctl_tone_of_verb(enum history_verb verb)
{
	if (verb == HISTORY_CREATED)
		return TONE_GOOD;
	return verb == HISTORY_REMOVED ? TONE_BAD : TONE_PLAIN;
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

int ctl_refuse_unchanged_link(struct ctl *ctl, const char *key, uint64_t point)
{
	struct fs_attr now, then;
	int rc;

	if (cluster_resolve(ctl->cluster, key, strlen(key), &now) != 0 || !S_ISLNK(now.mode))
		return CTL_DONE;
	ctl->cluster->at = cluster_at(point);
	rc = cluster_resolve(ctl->cluster, key, strlen(key), &then);
	ctl->cluster->at = 0;
	if (rc != 0 || then.ino != now.ino || then.version != now.version)
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO,
	                 "%s is a symbolic link that has not changed. Name its target instead",
	                 key);
}

int ctl_warn_of_off_dirs(struct ctl *ctl, const char *key, bool *is_off)
{
	struct own_rights rights;
	const int rc = own_rights_get(ctl->cluster, &rights);
	const struct access_dir *above;

	if (rc != 0)
		return ctl_failed(ctl, key, rc, false);
	above = history_find_off_dir(rights.table, key);
	*is_off = above != NULL;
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
