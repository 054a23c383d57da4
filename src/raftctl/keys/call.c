/* Send operations to the cluster, wait for their results, and explain errors. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../core/ctl.h"

#define TURN_MS 1000u

static void on_result(void *ctx, const struct fs_result *r)
{
	struct ctl_call *call = ctx;

	call->done = true;
	call->req = NULL;
	call->result = *r;
	buf_clear(&call->data);
	buf_put(&call->data, r->data, r->data_len);
	call->result.data = call->data.data;
}

void ctl_start(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op)
{
	buf_init(&call->data);
	call->done = false;
	uv_update_time(ctl->loop); /* the timeout starts now */
	call->req = client_submit(ctl->client, op, ctl->timeout_ms, on_result, call);
}

int ctl_wait(struct ctl *ctl, struct ctl_call *call)
{
	while (!call->done) {
		ctl_turn(ctl, TURN_MS);
		if (call->done || !ctl_interrupted())
			continue;
		client_cancel(call->req);
		call->req = NULL;
		call->done = true;
		call->result = (struct fs_result){.err = -EINTR};
	}
	return call->result.err;
}

int ctl_do(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op)
{
	ctl_start(ctl, call, op);
	return ctl_wait(ctl, call);
}

void ctl_call_end(struct ctl_call *call)
{
	if (call->req != NULL)
		client_cancel(call->req);
	buf_free(&call->data);
	*call = (struct ctl_call){0};
}

/* ---- errors ---- */

enum ctl_exit ctl_exit_of(int code)
{
	switch (code) {
	case 0: return CTL_DONE;
	case RFS_ECONFIG: return CTL_USAGE;
	case RFS_EIDENTITY:
	case RFS_EVERSION:
	case -EACCES:
	case -EPERM: return CTL_REFUSED;
	case RFS_ENOQUORUM:
	case RFS_ENOTLEADER:
	case RFS_EUNKNOWN:
	case RFS_ESESSION:
	case RFS_ESHUTDOWN:
	case RFS_EBUSYLIMIT: return CTL_NO_ANSWER;
	default: return CTL_NO;
	}
}

static int failed_in_time(struct ctl *ctl, const char *key, int code, bool change)
{
	struct client_info info;
	const char *outcome = "";

	client_get_info(ctl->client, &info);
	if (change)
		outcome = code == RFS_ENOQUORUM ? "; nothing was changed"
		                                : "; the change may or may not have happened: "
		                                  "check with 'raftctl get' once the nodes answer";
	return ctl_error(ctl, CTL_NO_ANSWER,
	                 "%s: no answer from a majority of the nodes within %g s%s%s%s%s\n"
	                 "'raftctl status' shows which nodes are up.",
	                 key, (double)ctl->timeout_ms / 1000, outcome,
	                 info.last_error[0] != '\0' ? " (" : "", info.last_error,
	                 info.last_error[0] != '\0' ? ")" : "");
}

/* Print which part of the path `key` is a file instead of a directory. */
static int explain_not_directory(struct ctl *ctl, const char *key, bool change)
{
	for (const char *end = key; *end != '\0'; end++) {
		size_t n = (size_t)(end - key);
		struct fs_attr attr;

		if (*end == '/' && n > 0 && ctl_resolve(ctl, key, n, &attr) == 0 &&
		    !S_ISDIR(attr.mode))
			return ctl_error(ctl, CTL_NO, "cannot %s \"%s\": \"%.*s\" is a file",
			                 change ? "create" : "find", key, (int)n, key);
	}
	return ctl_error(ctl, CTL_NO, "%s: not a directory", key);
}

/* Error messages for operations on a key. The key is appended to a text that ends with a blank. */
static const struct {
	int code;
	const char *text;
} reasons[] = {
        {-ENOENT, "no such key"},
        {-EISDIR, "this is a directory, not a file. To list it: raftctl ls "},
        {-ENOTEMPTY, "the directory is not empty. To delete it with everything in it: raftctl "
                     "delete --recursive "},
        {-ELOOP, "the path contains a symbolic link, and raftctl does not follow links"},
        {-EINVAL, "this is a fifo, a socket or a device, which has no value"},
        {-EAGAIN, "the value kept changing while it was read. Try again, or raise --timeout"},
        {-EFBIG, "the value is too large"},
        {-EOPNOTSUPP, "the leader runs an older version, which does not support this command. "
                      "'raftctl status --json' shows the versions"},
        {-ENOSPC, "no space left: the disks of the nodes are full ('raftctl status'), or the "
                  "cluster's quota is used up ('raftctl quota list')"},
        {-EDQUOT, "the quota of a parent directory is used up. 'raftctl quota list' shows the "
                  "quotas"},
};

int ctl_failed(struct ctl *ctl, const char *key, int code, bool change)
{
	enum ctl_exit status = ctl_exit_of(code);
	const char *text = rfs_strerror(code);
	struct client_info info;

	key = key[0] != '\0' ? key : "/";
	if (code == -EINTR)
		return ctl_error(ctl, CTL_NO_ANSWER, "%s: interrupted%s", key,
		                 change ? "; the change may or may not have happened" : "");
	if (status == CTL_NO_ANSWER)
		return failed_in_time(ctl, key, code, change);
	if (code == -ENOTDIR)
		return explain_not_directory(ctl, key, change);
	if (code == -EACCES && ctl->tls != NULL)
		return ctl_error(ctl, status,
		                 "%s: permission denied: this needs %s certificate (--cert FILE "
		                 "--key FILE), and yours is a %s certificate",
		                 key,
		                 tls_context_name(ctl->tls)->role == CERT_READER
		                         ? "a client or admin"
		                         : "an admin",
		                 cert_role_name(tls_context_name(ctl->tls)->role));
	if (code == RFS_EIDENTITY || code == RFS_EVERSION) {
		client_get_info(ctl->client, &info);
		text = info.last_error;
	}
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == code)
			text = reasons[i].text;
	return ctl_error(ctl, code == -EAGAIN ? CTL_NO_ANSWER : status, "%s: %s%s", key, text,
	                 text[strlen(text) - 1] == ' ' ? key : "");
}

int ctl_check_key(const struct ctl *ctl, const char *text)
{
	int rc = strlen(text) <= FS_PATH_BYTES_MAX ? fs_path_check(fs_str_of(text)) : -ENAMETOOLONG;

	if (rc == -ENAMETOOLONG)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: the key is too long. A key has at most %u bytes, and each "
		                 "name in it at most %u",
		                 text, FS_PATH_BYTES_MAX, FS_NAME_BYTES_MAX);
	if (rc != 0)
		return ctl_error(ctl, CTL_USAGE,
		                 "'%s' is not a valid key. A key is a path such as app/db/url, "
		                 "without empty names, '.' and '..'",
		                 text);
	return 0;
}

int ctl_check_new_key(const struct ctl *ctl, const char *text)
{
	const char *key = text + (text[0] == '/');

	/* Reject keys below .raft: in a mount, the status directory .raft would hide them. */
	if (strcmp(key, ".raft") == 0 || strncmp(key, ".raft/", 6) == 0)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: keys below .raft are reserved. Choose another key", text);
	return ctl_check_key(ctl, text);
}
