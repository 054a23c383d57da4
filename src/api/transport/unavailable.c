/* Answers health checks while the node serves no data. It bypasses the HTTP server, so that no request can reach the
 * store. */
#include "unavailable.h"

#include <string.h>
#include <sys/param.h>

#define HEAD_BYTES_MAX 8192u

static bool may_begin_with(const struct buf *b, const char *start)
{
	return memcmp(b->data, start, MIN(b->len, strlen(start))) == 0;
}

bool unavailable_answer(const struct buf *opening, const char *reason, struct buf *out)
{
	const bool is_json = may_begin_with(opening, "GET /health");
	SCOPED(buf_free) struct buf body = {0};

	if (!is_json && !may_begin_with(opening, "GET /readyz") &&
	    !may_begin_with(opening, "GET /livez"))
		return true;
	if (memmem(opening->data, opening->len, "\r\n\r\n", 4) == NULL)
		return opening->len > HEAD_BYTES_MAX;
	if (is_json)
		buf_printf(&body, "{\"health\":\"false\",\"reason\":\"%s\"}", reason);
	else
		buf_printf(&body, "[-]serializable_read failed: %s\n", reason);
	buf_printf(out,
	           "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Type: %s\r\n"
	           "Content-Length: %zu\r\n\r\n%s",
	           is_json ? "application/json" : "text/plain", body.len, (const char *)body.data);
	return true;
}
