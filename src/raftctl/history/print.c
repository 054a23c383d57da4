/* Writes text and JSON items to standard output. */
#include "print.h"

#include <errno.h>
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
