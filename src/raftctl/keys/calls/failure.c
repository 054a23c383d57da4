/* Explains why an operation on a key failed. */
#include "failure.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../base/sentence.h"
#include "../../../model/key_table.h"
#include "../../core/identity.h"
#include "../../core/offer.h"
#include "../../core/old_protocol.h"
#include "list_dir.h"

static int failed_in_time(struct ctl *ctl, const char *key, int code, bool change)
{
	struct client_info info;
	const char *outcome = "";
	const struct shell_line escaped = sentence_name(key);

	/* ctl_error() does not escape a two-line message, so escape the key here. */
	if (ctl_may_offer(ctl))
		key = escaped.text;
	client_get_info(ctl->client, &info);
	if (change)
		outcome = code == RFS_ENOQUORUM ? "; nothing was changed"
		                                : "; the change may or may not have happened: "
		                                  "check with 'raftctl get' once the nodes respond";
	if (ctl->args.timeout_ms != 0 && client_is_moving(ctl->client))
		return ctl_error(
		        ctl, CTL_NO_ANSWER,
		        "%s: data was still being transferred over a slow link after %g s%s\n"
		        "Without --timeout, raftctl waits as long as the transfer makes progress.",
		        key, (double)ctl->timeout_ms / 1000, outcome);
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

/* Error messages for operations on a key. offer_command() prints a command after some of them. */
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

static int offer_command(const struct ctl *ctl, struct shell_line command, const char *key,
                         const char *text)
{
	SHELL_ADD(&command, shell_key(key).text);
	return ctl_offer(ctl, CTL_NO, ctl_on_same_cluster(ctl, command).text, "%s: %s", key, text);
}

int ctl_failed(struct ctl *ctl, const char *key, int code, bool change)
{
	enum ctl_exit status = ctl_exit_of(code);
	const char *text = rfs_strerror(code);
	struct client_info info = {0};
	struct stat local;

	key = key[0] != '\0' ? key : "/";
	if (code == -EINTR)
		return ctl_error(ctl, CTL_NO_ANSWER, "%s: interrupted%s", key,
		                 change ? "; the change may or may not have happened" : "");
	if (status == CTL_NO_ANSWER)
		return failed_in_time(ctl, key, code, change);
	if (code == -EOPNOTSUPP)
		return old_protocol_error(ctl, "%s: the cluster does not support this command",
		                          key);
	if (code == -ENOTDIR)
		return explain_not_directory(ctl, key, change);
	if (ctl->client != NULL)
		client_get_info(ctl->client, &info);
	if (code == -EACCES && ctl->tls != NULL && !info.is_revoked)
		return ctl_explain_refusal(ctl, key, change);
	if (code == RFS_EIDENTITY || code == RFS_EVERSION || info.is_revoked)
		text = info.last_error;
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == code)
			text = reasons[i].text;
	if (ctl->at != 0 && (code == -ESTALE || code == -ENOENT))
		text = code == -ESTALE ? CTL_POINT_DROPPED : "no such key at that point";
	if (ctl->at == 0 && code == -ENOENT && key[0] != '/' && lstat(key, &local) == 0)
		text = "no such key. The current directory has a file with this name, but that "
		       "file is not in this cluster";
	if (code == -EISDIR)
		return offer_command(ctl, SHELL_LINE("raftctl", "ls"), key, text);
	if (code == -ENOTEMPTY)
		return offer_command(ctl, SHELL_LINE("raftctl", "delete", "--recursive"), key,
		                     text);
	if (code == -EBUSY)
		return offer_command(ctl, SHELL_LINE("raftctl", "access", "list"), key, text);
	return ctl_error(ctl, code == -EAGAIN ? CTL_NO_ANSWER : status, "%s: %s", key, text);
}
