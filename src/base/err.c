/* Stores an error's code and message, and describes error codes in words. */
#include "err.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

int rfs_err_set(struct rfs_err *e, int code, const char *fmt, ...)
{
	static const char dots[] = "...";
	va_list ap;
	int n;

	if (e == NULL)
		return code;
	e->code = code;
	e->is_stranger = false;
	e->repair_failure = 0;
	e->remedy_at = 0;
	va_start(ap, fmt);
	n = vsnprintf(e->msg, sizeof(e->msg), fmt, ap);
	va_end(ap);
	if (n < 0)
		e->msg[0] = '\0';
	else if ((size_t)n >= sizeof(e->msg))
		memcpy(e->msg + sizeof(e->msg) - sizeof(dots), dots, sizeof(dots));
	return code;
}

/* Set the message to `first`, ": " and `rest`. The last `remedy_len` bytes of `rest` are a remedy, unless they are cut. */
static void join_message(struct rfs_err *e, const char *first, const char *rest, size_t remedy_len)
{
	const size_t len = strlen(first) + strlen(RFS_REMEDY_SEPARATOR) + strlen(rest);

	(void)rfs_err_set(e, e->code, "%s" RFS_REMEDY_SEPARATOR "%s", first, rest);
	if (remedy_len > 0 && len < sizeof(e->msg))
		e->remedy_at = (unsigned short)(len - remedy_len);
}

void rfs_err_add_remedy(struct rfs_err *e, const char *command)
{
	char cause[sizeof(e->msg)];

	if (e == NULL)
		return;
	memcpy(cause, e->msg, sizeof(cause));
	join_message(e, cause, command, strlen(command));
}

int rfs_err_prefix(struct rfs_err *e, const char *fmt, ...)
{
	char prefix[sizeof(e->msg)], old[sizeof(e->msg)];
	va_list ap;

	va_start(ap, fmt);
	if (vsnprintf(prefix, sizeof(prefix), fmt, ap) < 0)
		prefix[0] = '\0';
	va_end(ap);
	memcpy(old, e->msg, sizeof(old));
	join_message(e, prefix, old, e->remedy_at != 0 ? strlen(old + e->remedy_at) : 0);
	return e->code;
}

static const char *own_text(enum rfs_code code)
{
	switch (code) {
	case RFS_ECORRUPT: return "damaged data";
	case RFS_EPROTO: return "protocol violation";
	case RFS_EIDENTITY: return "wrong cluster or node";
	case RFS_EVERSION: return "unsupported version";
	case RFS_ENOTLEADER: return "not the leader";
	case RFS_ENOQUORUM: return "no majority answered in time; the request had no effect";
	case RFS_EUNKNOWN: return "no answer in time; the request may have had an effect";
	case RFS_ESESSION: return "the session has ended";
	case RFS_ECONFIG: return "bad configuration";
	case RFS_EBUSYLIMIT: return "limit reached";
	case RFS_ESHUTDOWN: return "shutting down";
	case RFS_EWAITING: return "waiting for a lock";
	case RFS_EPRECONDITION: return "precondition failed";
	case RFS_ENOTKEPT: return "not kept in the history";
	case RFS_EDESTROYED: return "destroyed";
	case RFS_ELOCKLOST: return "a lock was lost";
	}
	return NULL;
}

const char *rfs_strerror(int code)
{
	const char *text = own_text((enum rfs_code)code);

	if (text != NULL)
		return text;
	if (code > 0 || code <= -1000)
		return "unknown error";
	text = code == 0 ? "no error" : strerrordesc_np(-code);
	return text != NULL ? text : "unknown error";
}
