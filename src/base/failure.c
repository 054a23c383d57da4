/* Formats the messages of failures. */
#include "failure.h"

#include <stdlib.h>
#include <string.h>
#include "check.h"
#include "mem.h"
#include "sentence.h"
#include "text.h"

static char *finish_text(struct buf *text)
{
	buf_put_u8(text, 0);
	return (char *)text->data;
}

/* The arguments of a new message may point into the old one, so the old one is freed last. */
static int replace_failure(struct failure *f, struct failure fresh)
{
	rfs_check(fresh.code < 0);
	failure_free(f);
	*f = fresh;
	return f->code;
}

int failure_vset(struct failure *f, int code, const char *fmt, va_list ap)
{
	struct buf text = {0}, safe = {0};

	if (f == NULL)
		return code;
	text_put_vformat(&text, fmt, ap);
	/* A second line may be a command, which must stay as it is. */
	if (strchr(fmt, '\n') != NULL) {
		buf_put(&safe, text.data, text.len);
	} else {
		char *sentence = sentence_vformat(fmt, ap);

		text_put_printable(&safe, sentence, strlen(sentence));
		free(sentence);
	}
	return replace_failure(
	        f, (struct failure){code, finish_text(&text), .safe_text = finish_text(&safe)});
}

int failure_set(struct failure *f, int code, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)failure_vset(f, code, fmt, ap);
	va_end(ap);
	return code;
}

int failure_take(struct failure *f, const struct rfs_err *err)
{
	if (err->remedy_at == 0)
		return failure_set(f, err->code, "%s", err->msg);
	return failure_offer(f, err->code, err->msg + err->remedy_at, "%.*s",
	                     (int)(err->remedy_at - strlen(RFS_REMEDY_SEPARATOR)), err->msg);
}

int failure_voffer(struct failure *f, int code, const char *remedy, const char *fmt, va_list ap)
{
	struct buf escaped = {0};
	struct failure fresh = {0};
	char *raw;

	if (f == NULL)
		return code;
	rfs_check(vasprintf(&raw, fmt, ap) >= 0);
	shell_put_explanation(&escaped, raw);
	fresh = (struct failure){code, finish_text(&escaped),
	                         .remedy = mem_zalloc(sizeof(*fresh.remedy))};
	(void)snprintf(fresh.remedy->text, sizeof(fresh.remedy->text), "%s", remedy);
	fresh.safe_text = mem_strdup(fresh.text);
	free(raw);
	return replace_failure(f, fresh);
}

int failure_offer(struct failure *f, int code, const char *remedy, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)failure_voffer(f, code, remedy, fmt, ap);
	va_end(ap);
	return code;
}

int failure_offer_on_cluster(struct failure *f, int code, struct shell_line remedy, const char *fmt,
                             ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)failure_voffer(f, code, "", fmt, ap);
	va_end(ap);
	if (f != NULL) {
		*f->remedy = remedy;
		f->remedy_needs_cluster = true;
	}
	return code;
}

void failure_free(struct failure *f)
{
	free(f->text);
	free(f->safe_text);
	free(f->remedy);
	*f = (struct failure){0};
}
