/* Explains why an operation on a key failed. */
#include "explain.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include "../base/sentence.h"
#include "../model/key_table.h"
#include "../model/shown.h"
#include "dirs.h"

/* ---- refusals ---- */

int cluster_refuse_role(const struct cluster *c, const char *what, enum cert_role needed,
                        struct failure *f)
{
	if (cluster_is_witness(c))
		return failure_set(f, -EACCES, "%s: permission denied: " CERT_WITNESS_REFUSAL,
		                   what);
	return failure_set(f, -EACCES,
	                   "%s: permission denied: this needs %s certificate (--cert FILE --key "
	                   "FILE), but yours is a %s certificate",
	                   what, needed == CERT_CLIENT ? "a client or admin" : "an admin",
	                   cert_role_name(cluster_certificate(c)->role));
}

int cluster_refuse_right(const struct cluster *c, const char *what, enum access_level needed,
                         const char *key, struct failure *f)
{
	return failure_set(
	        f, -EACCES,
	        "%s: permission denied: the certificate %s does not have %s access to /%s. "
	        "'raftctl whoami' shows its access, and 'raftctl access grant' grants more",
	        what, cluster_cert_name(c), needed == ACCESS_WRITE ? "write" : "read",
	        key + (key[0] == '/'));
}

/* An operation on `key` was refused as c->refusal says. With `is_change`, the message asks for write access, even if
 * the refused operation was a read. */
static int explain_refusal(const struct cluster *c, const char *key, bool is_change,
                           struct failure *f)
{
	const struct cluster_refusal *r = &c->refusal;
	const bool is_reader = cluster_certificate(c)->role == CERT_READER;
	char step[48];

	if (r->needed == ACCESS_NONE)
		return cluster_refuse_role(c, key, is_reader ? CERT_CLIENT : CERT_ADMIN, f);
	if (r->step != 0) {
		(void)snprintf(step, sizeof(step), "txn: step %" PRIu64, r->step);
		return cluster_refuse_right(c, step, r->needed, r->key, f);
	}
	if (is_change)
		return cluster_refuse_right(c, key, ACCESS_WRITE, key, f);
	return cluster_refuse_right(c, key, r->needed, r->key[0] != '\0' ? r->key : key, f);
}

/* ---- other errors ---- */

static int explain_timeout(const struct cluster *c, const char *key, int code, bool is_change,
                           struct failure *f)
{
	const double seconds = (double)c->timeout_ms / 1000;
	const char *outcome = "";
	struct client_info info;

	client_get_info(c->client, &info);
	if (is_change && code == RFS_ENOQUORUM)
		outcome = "; nothing was changed";
	else if (is_change)
		outcome = "; the change may or may not have happened: check with 'raftctl get' "
		          "once the nodes respond";
	if (client_get_opts(c->client)->timeouts == TIMEOUTS_STRICT && client_is_moving(c->client))
		return failure_set(
		        f, code,
		        "%s: data was still being transferred over a slow link after %g s%s\n"
		        "Without --timeout, raftctl waits as long as the transfer makes progress.",
		        key, seconds, outcome);
	return failure_set(f, code,
	                   "%s: no answer from a majority of the nodes within %g s%s%s%s%s\n"
	                   "'raftctl status' shows which nodes are up.",
	                   key, seconds, outcome, info.last_error[0] != '\0' ? " (" : "",
	                   info.last_error, info.last_error[0] != '\0' ? ")" : "");
}

/* failure_set() does not escape a message of two lines for a shell, so escape its key here. */
static int explain_timeout_safely(const struct cluster *c, const char *key, int code,
                                  bool is_change, struct failure *f)
{
	struct failure safe = {0};

	if (f == NULL)
		return code;
	(void)explain_timeout(c, sentence_name(key).text, code, is_change, &safe);
	(void)explain_timeout(c, key, code, is_change, f);
	free(f->safe_text);
	f->safe_text = safe.text;
	free(safe.safe_text);
	return code;
}

/* Say which part of the path `key` is a file instead of a directory. */
static int explain_not_directory(struct cluster *c, const char *key, bool is_change,
                                 struct failure *f)
{
	for (const char *end = key; *end != '\0'; end++) {
		size_t n = (size_t)(end - key);
		struct fs_attr attr;

		if (*end == '/' && n > 0 && cluster_resolve(c, key, n, &attr) == 0 &&
		    !S_ISDIR(attr.mode))
			return failure_set(f, -ENOTDIR, "cannot %s \"%s\": \"%.*s\" is a file",
			                   is_change ? "create" : "find", key, (int)n, key);
	}
	return failure_set(f, -ENOTDIR, "%s: not a directory", key);
}

/* Error messages for operations on a key. offer_command() adds a command after some of them. */
static const struct {
	int code;
	const char *text;
} reasons[] = {
        {-ENOENT, "no such key"},
        {-EISDIR, "this is a directory, not a file. To list its contents"},
        {-ENOTEMPTY, "the directory is not empty. To delete it and everything in it"},
        {-ELOOP, "the path contains a symbolic link, and raftctl does not follow links"},
        {-EINVAL, "this is a fifo, a socket or a device, which has no value"},
        {-EAGAIN, "the value kept changing while it was being read. Try again, or raise --timeout"},
        {-EBUSY,
         "this directory or one below it has access rules or its own history mode. Only an admin "
         "can remove it, with 'raftctl delete', and only if the cluster uses at least protocol "
         "version 4 and " KEY_TABLE_NAME
         " has no key below it. 'raftctl access reset DIR' removes the access rules of a "
         "directory, and 'raftctl history inherit DIR' resets its history mode. To see the rules"},
        {-EXDEV, "a hard link cannot cross the boundary of a directory that has a quota, access "
                 "rules or its own history mode"},
        {RFS_ENOTKEPT, "not kept in the history. The history omits the contents of files above 1 "
                       "MiB, and of files written by programs that filled it up. It also follows "
                       "the modes that 'raftctl history' shows"},
        {RFS_EDESTROYED,
         "this value was destroyed with 'raftctl destroy' or 'raftctl history forget'"},
        {-EFBIG, "the value is too large"},
        {-ENOSPC,
         "no space left: too few running nodes have free disk space ('raftctl status'), or the "
         "cluster's quota is used up ('raftctl quota list')"},
        {-EDQUOT, "the quota of a parent directory is used up. 'raftctl quota list' shows the "
                  "quotas"},
};

static int offer_command(struct shell_line command, const char *key, int code, const char *text,
                         struct failure *f)
{
	SHELL_ADD(&command, shell_key(key).text);
	return failure_offer_on_cluster(f, code, command, "%s: %s", key, text);
}

int cluster_explain(struct cluster *c, const char *key, int code, bool is_change, struct failure *f)
{
	const char *text = rfs_strerror(code);
	struct client_info info = {0};
	struct stat local;

	key = shown_key(key);
	if (code == -EINTR && is_change)
		return failure_set(f, RFS_EUNKNOWN,
		                   "%s: interrupted; the change may or may not have happened", key);
	if (code == -EINTR)
		return failure_set(f, RFS_ENOQUORUM, "%s: interrupted", key);
	if (cluster_is_unanswered(code))
		return explain_timeout_safely(c, key, code, is_change, f);
	if (code == -EOPNOTSUPP)
		return failure_set(
		        f, code,
		        "%s: the cluster does not support this command. Upgrade all nodes, "
		        "and remove protocol_version_max from their cluster files",
		        key);
	if (code == -ENOTDIR)
		return explain_not_directory(c, key, is_change, f);
	if (c->client != NULL)
		client_get_info(c->client, &info);
	if (code == -EACCES && cluster_certificate(c) != NULL && !info.is_revoked)
		return explain_refusal(c, key, is_change, f);
	if (code == RFS_EIDENTITY || code == RFS_EVERSION || info.is_revoked)
		text = info.last_error;
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == code)
			text = reasons[i].text;
	if (c->at != 0 && code == -ESTALE)
		text = CLUSTER_POINT_DROPPED;
	else if (c->at != 0 && code == -ENOENT)
		text = "no such key at that point";
	else if (code == -ENOENT && key[0] != '/' && lstat(key, &local) == 0)
		text = "no such key. The current directory has a file with this name, but that "
		       "file is not in this cluster";
	if (code == -EISDIR)
		return offer_command(SHELL_LINE("raftctl", "ls"), key, code, text, f);
	if (code == -ENOTEMPTY)
		return offer_command(SHELL_LINE("raftctl", "delete", "--recursive"), key, code,
		                     text, f);
	if (code == -EBUSY)
		return offer_command(SHELL_LINE("raftctl", "access", "list"), key, code, text, f);
	return failure_set(f, code == -EAGAIN ? RFS_EBUSYLIMIT : code, "%s: %s", key, text);
}

int cluster_explain_history(struct cluster *c, const char *key, int code, bool is_change,
                            struct failure *f)
{
	if (code == -ESTALE)
		return failure_set(f, code, "%s: %s", shown_key(key), CLUSTER_POINT_DROPPED);
	return cluster_explain(c, key, code, is_change, f);
}
