/* Translates the errors of raftfs to those of etcd. */
#include "error.h"

#include <errno.h>
#include <microhttpd.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>
#include "../../base/err.h"
#include "../../base/text.h"
#include "emit.h"

#define SHOWN_KEY_BYTES 200u /* with escapes, this still fits into api_error.detail */

static const struct {
	int err;
	enum api_code code;
	const char *text;
} translations[] = {
        {-ENOENT, API_INVALID, "etcdserver: key not found"},
        {-EFBIG, API_INVALID, "etcdserver: request is too large"},
        {-ESRCH, API_NOT_FOUND, "etcdserver: requested lease not found"},
        {-EACCES, API_DENIED, "etcdserver: permission denied"},
        {-ENOSPC, API_EXHAUSTED, "etcdserver: mvcc: database space exceeded"},
        {-EDQUOT, API_EXHAUSTED, "etcdserver: mvcc: database space exceeded"},
        /* etcd's clients do not retry its "too many requests", whatever the code is. */
        {RFS_EBUSYLIMIT, API_UNAVAILABLE, "raftfs: this node has too many requests; try again"},
        {-ESTALE, API_OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"},
        {-ERANGE, API_OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"},
        {RFS_ENOQUORUM, API_UNAVAILABLE, "etcdserver: no leader"},
        {RFS_EUNKNOWN, API_UNAVAILABLE, "etcdserver: request timed out"},
        {RFS_ESESSION, API_UNAVAILABLE, "etcdserver: request timed out"},
        {RFS_ESHUTDOWN, API_UNAVAILABLE, "etcdserver: server stopped"},
        {-EOPNOTSUPP, API_PRECONDITION,
         "raftfs: this request needs a newer protocol version than the cluster has; upgrade all "
         "nodes, remove protocol_version_max, and see raftctl status"},
        {-EISDIR, API_INVALID, "raftfs: the key is a directory, so it cannot also be a file"},
        {-ENOTDIR, API_INVALID,
         "raftfs: a part of the key before a slash is a file, so it cannot also be a directory"},
        {-EINVAL, API_INVALID, "raftfs: the key names something that is not a regular file"},
        {-ELOOP, API_INVALID, "raftfs: the key, or a part of it, is a symbolic link"},
        {-EMLINK, API_INVALID, "raftfs: the key's file has too many hard links to get a lease"},
        {-EMFILE, API_EXHAUSTED, "raftfs: the lease has too many keys; use another lease"},
        {-EUSERS, API_EXHAUSTED, "raftfs: the cluster has too many leases; revoke some"},
        {-EMSGSIZE, API_EXHAUSTED, "raftfs: the answer is too large; request fewer keys or values"},
        {-E2BIG, API_EXHAUSTED,
         "raftfs: the request would search or delete too many keys; use smaller ranges"},
};

void api_error_set(struct api_error *e, enum api_code code, const char *fmt, ...)
{
	va_list args;

	if (e->code != API_OK)
		return;
	e->code = code;
	va_start(args, fmt);
	(void)vsnprintf(e->text, sizeof(e->text), fmt, args);
	va_end(args);
}

void api_error_translate(struct api_error *e, int err)
{
	for (size_t i = 0; i < sizeof(translations) / sizeof(translations[0]); i++) {
		if (translations[i].err == err) {
			api_error_set(e, translations[i].code, "%s", translations[i].text);
			return;
		}
	}
	api_error_set(e, API_UNKNOWN, "raftfs: %s", rfs_strerror(err));
}

void api_error_deny(struct api_error *e, const char *why)
{
	if (e->code == API_OK)
		(void)snprintf(e->detail, sizeof(e->detail), "%s", why);
	api_error_translate(e, -EACCES);
}

void api_error_deny_key(struct api_error *e, enum access_level needed, struct fs_str key,
                        bool is_range)
{
	SCOPED(buf_free) struct buf why = {0};

	buf_printf(&why, "the certificate lacks the right '%s' for %s '", access_level_name(needed),
	           is_range ? "all or part of the range that begins at" : "the key");
	text_put_escaped(&why, key.p, MIN(key.len, SHOWN_KEY_BYTES));
	buf_printf(&why, "%s'", key.len > SHOWN_KEY_BYTES ? "..." : "");
	buf_put_u8(&why, '\0');
	api_error_deny(e, (const char *)why.data);
}

unsigned api_error_http_status(const struct api_error *e)
{
	switch (e->code) {
	case API_OK: return MHD_HTTP_OK;
	case API_INVALID:
	case API_OUT_OF_RANGE: return MHD_HTTP_BAD_REQUEST;
	case API_NOT_FOUND: return MHD_HTTP_NOT_FOUND;
	case API_DENIED: return MHD_HTTP_FORBIDDEN;
	case API_EXHAUSTED: return MHD_HTTP_TOO_MANY_REQUESTS;
	case API_PRECONDITION: return MHD_HTTP_PRECONDITION_FAILED;
	case API_UNAVAILABLE: return MHD_HTTP_SERVICE_UNAVAILABLE;
	case API_CANCELED:
	case API_DEADLINE: return MHD_HTTP_REQUEST_TIMEOUT;
	case API_UNIMPLEMENTED: return MHD_HTTP_NOT_IMPLEMENTED;
	case API_INTERNAL:
	case API_UNKNOWN: break;
	}
	return MHD_HTTP_INTERNAL_SERVER_ERROR;
}

void api_error_emit_details(const struct api_error *error, struct emitter *e)
{
	size_t detail;

	if (error->detail[0] == '\0')
		return;
	emit_begin_list(e, "details");
	detail = emit_begin(e, 3, NULL);
	emit_text(e, 1, "@type", "type.googleapis.com/google.protobuf.StringValue");
	if (e->format == API_JSON) {
		emit_text(e, 2, "value", error->detail);
	} else {
		const size_t string = emit_begin(e, 2, "value");

		emit_text(e, 1, "value", error->detail);
		emit_end(e, string);
	}
	emit_end(e, detail);
	emit_end_list(e);
}

void api_error_emit(const struct api_error *error, struct buf *b)
{
	struct emitter e = {.format = API_JSON, .bytes = *b};

	emit_begin_answer(&e);
	emit_text(&e, 0, "error", error->text);
	emit_text(&e, 0, "message", error->text);
	buf_printf(&e.bytes, ",\"code\":%d", (int)error->code);
	api_error_emit_details(error, &e);
	emit_end_answer(&e);
	*b = e.bytes;
}
