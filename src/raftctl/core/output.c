/* Formats the output of raftctl's commands as tables and as JSON. */
#include "output.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/text.h"
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../status/facts.h"
#include "json_text.h"

#define TABLE_COLUMNS_MAX 16u

void ctl_put_table(struct buf *out, const char *cells)
{
	int widths[TABLE_COLUMNS_MAX] = {0};
	size_t column = 0, n;

	for (const char *at = cells; *at != '\0'; at += n + 1) {
		n = strcspn(at, "\t\n");
		if (at[n] == '\t' && (int)n > widths[column])
			widths[column] = (int)n;
		column = at[n] == '\t' && column + 1 < TABLE_COLUMNS_MAX ? column + 1 : 0;
	}
	column = 0;
	for (const char *at = cells; *at != '\0'; at += n + 1) {
		n = strcspn(at, "\t\n");
		buf_printf(out, "%-*.*s%s", at[n] == '\t' ? widths[column] : 0, (int)n, at,
		           at[n] == '\t' ? "  " : "\n");
		column = at[n] == '\t' && column + 1 < TABLE_COLUMNS_MAX ? column + 1 : 0;
	}
}

void ctl_json_set_bytes(json_t *object, const char *name, const void *p, size_t n)
{
	SCOPED(buf_free) struct buf text = {0};
	char *key;

	if (text_is_utf8(p, n)) {
		rfs_check(json_object_set_new(object, name, json_stringn(n > 0 ? p : "", n)) == 0);
		return;
	}
	key = mem_printf("%s_base64", name);
	text_put_base64(&text, p, n);
	rfs_check(json_object_set_new(object, key, json_stringn((char *)text.data, text.len)) == 0);
	free(key);
}

json_t *ctl_json_with_path(const char *name, const char *path, json_t *rest)
{
	json_t *object;

	if (rest == NULL)
		return NULL;
	object = json_object();
	ctl_json_set_bytes(object, name, path, strlen(path));
	(void)json_object_update_new(object, rest);
	return object;
}

void ctl_json_set_text(json_t *object, const char *name, const char *text)
{
	if (text[0] != '\0')
		ctl_json_set_bytes(object, name, text, strlen(text));
	else
		rfs_check(json_object_set_new(object, name, json_null()) == 0);
}

void ctl_json_set_nonzero(json_t *object, const char *name, uint64_t n)
{
	if (n != 0)
		(void)json_object_set_new(object, name, json_integer((json_int_t)n));
}

void ctl_json_print(json_t *value)
{
	ctl_json_dump(value, JSON_INDENT(2));
	(void)fputc('\n', stdout);
}

struct fact_output ctl_fact_output(json_t *object)
{
	return (struct fact_output){FACTS_FOR_CTL, .object = object, .set_text = ctl_json_set_bytes};
}

json_t *ctl_history_json(const struct past_status *st)
{
	const struct fact_output out = ctl_fact_output(json_object());

	facts_of_history(&out, st, false);
	return out.object;
}

int ctl_print_value(struct ctl *ctl, const struct cluster_value *v, struct rfs_err *err)
{
	struct rfs_err why = {0};
	int write_errno = 0;

	if (cluster_value_write(v, stdout, &write_errno, &why) == 0)
		return 0;
	if (write_errno == 0) {
		*err = why;
		return why.code;
	}
	errno = write_errno;
	ctl_note_stdout_error(ctl);
	return 0;
}

void ctl_print_buf(struct buf *text)
{
	if (text->len > 0)
		(void)fwrite(text->data, 1, text->len, stdout);
	buf_free(text);
}

void ctl_print_table(const struct ctl *ctl, json_t *object, struct buf *cells)
{
	struct buf table = {0};

	if (ctl->args.json) {
		ctl_json_print(object);
	} else {
		buf_put_u8(cells, 0);
		ctl_put_table(&table, (const char *)cells->data);
		ctl_print_buf(&table);
		json_decref(object);
	}
	buf_free(cells);
}
