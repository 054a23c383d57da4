/* Puts text that may not be UTF-8 into JSON. */
#include "json_text.h"

#include "../../base/buf.h"
#include "../../base/text.h"

static bool has_failed;

json_t *ctl_json_message(const void *text, size_t n)
{
	SCOPED(buf_free) struct buf escaped = {0};
	json_t *message;

	if (text_is_utf8(text, n))
		return json_stringn(n > 0 ? text : "", n);
	text_put_printable(&escaped, text, n);
	message = json_stringn((const char *)escaped.data, escaped.len);
	return message;
}

void ctl_json_dump(json_t *value, size_t flags)
{
	has_failed |= value == NULL;
	/* The result is ignored, because ferror(stdout) will reveal a failed write. */
	(void)json_dumpf(value, stdout, flags);
	json_decref(value);
}

bool ctl_json_take_failure(void)
{
	const bool result = has_failed;

	has_failed = false;
	return result;
}
