/* Extended attributes: user.*, trusted.* and security.*. The kernel checks who may use them.
 *
 * The mount itself refuses these, so that `ls -l`, which reads both, costs no requests:
 *   system.posix_acl_*   access control lists, except with -o acl. They cost a request for each
 *                        directory of a path.
 *   security.selinux     labels of single files. A mount has one label for all files (-o context=).
 *
 * user.raft.version is the inode's version in decimal digits. With it a script can change a file
 * only if nobody else has (raftctl set --if-version). It is read-only, and not listed, so that
 * programs do not copy it.
 *
 * user.raft.stale exists while reads are stale, and says since when. It is read-only and not
 * listed, too.
 *
 * security.capability is hidden in files of the past, like their set-id bits.
 *
 * user.raft.owner can only be set while the file is open on this mount; see owned.h. */
#include "ops.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include "../caches/kept_names.h"
#include "../../../src/base/text.h"
#include "../open_files/owned.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../requests/top_directory.h"
#include "../locks/truncation.h"
#include "../dot_raft/virtual.h"
#include "../dot_raft/virtual_text.h"
#include "../../../src/model/acl.h"
#include "../../../src/model/exact.h"
#include "../../../src/model/mount_xattr.h"

#define TRUSTED    "trusted."
#define STALE      "user.raft.stale"
#define VERSION    "user.raft.version"
#define CAPABILITY "security.capability"

static bool is_acl_name(const char *name)
{
	return acl_kind_of(fs_str_of(name)) != ACL_NONE;
}

static bool is_supported(const struct mount *m, const char *name)
{
	if (is_acl_name(name))
		return m->options->acl;
	return text_has_prefix(name, "user.") || text_has_prefix(name, TRUSTED) ||
	       (text_has_prefix(name, "security.") && strcmp(name, "security.selinux") != 0);
}

/* Reply with an error if the mount does not support this use of the extended attribute `name`.
 * True: the mount has replied. */
static bool refuse_xattr(fuse_req_t req, fuse_ino_t ino, const char *name, int virtual_errno)
{
	const char *dot = strchr(name, '.');

	if (!is_supported(mount_of(req), name))
		(void)send_reply_err(req, EOPNOTSUPP);
	else if (strcmp(name, VERSION) == 0)
		(void)send_reply_err(req, virtual_errno == ENODATA ? ENODATA : EPERM);
	else if (dot[1] == '\0') /* a prefix without a name */
		(void)send_reply_err(req, EINVAL);
	else if (virtual_is(ino))
		(void)send_reply_err(req, virtual_errno);
	else
		return false;
	return true;
}

void op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size,
                 int flags)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_SETXATTR,
	               .ino = ino,
	               .xattr = {.name = fs_str_of(name),
	                         .value = value,
	                         .value_len = (uint32_t)size},
	               .flags = ((flags & XATTR_CREATE) != 0 ? FS_F_EXCL : 0) |
	                        ((flags & XATTR_REPLACE) != 0 ? FS_F_MUST_EXIST : 0) |
	                        ((flags & PROTOCOL_SETXATTR_KILL_SGID) != 0 ? FS_F_KILL_SGID : 0)},
	        .ino = ino,
	};

	if (past_refuse_change(req, ino) || refuse_xattr(req, ino, name, EACCES) ||
	    kept_names_refuse_change(req, ino))
		return;
	if (size > FS_XATTR_BYTES_MAX)
		(void)send_reply_err(req, E2BIG);
	else if (strcmp(name, FS_XATTR_OWNER) == 0 &&
	         !owned_mark(mount_of(req), ino, requester_of(req).uid))
		(void)send_reply_err(req, EBADF);
	else
		request_start(mount_of(req), req, &a);
}

void op_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_REMOVEXATTR, .ino = ino, .xattr = {.name = fs_str_of(name)}},
	        .ino = ino,
	};

	if (!past_refuse_change(req, ino) && !refuse_xattr(req, ino, name, EACCES) &&
	    !kept_names_refuse_change(req, ino))
		request_start(mount_of(req), req, &a);
}

/* Reply with the value of an attribute, or with its length if the caller's buffer has `size` 0. */
static void reply_with_value(fuse_req_t req, size_t size, const void *p, size_t n)
{
	if (size == 0)
		(void)send_reply_xattr(req, n);
	else if (n > size)
		(void)send_reply_err(req, ERANGE);
	else
		(void)send_reply_buf(req, p, n);
}

static void get_xattr_done(struct request *r, const struct fs_result *res)
{
	reply_with_value(request_take(r), r->args.size, res->data, res->data_len);
}

/* ---- access control lists ---- */

/* ENODATA would make the kernel check only the mode, whose group bits are the mask of the list. */
static void past_acl_done(struct request *r, const struct fs_result *res)
{
	if (res->err == 0)
		get_xattr_done(r, res);
	else if ((res->err == RFS_ENOTKEPT || res->err == RFS_EDESTROYED) &&
	         !mount_is_run_by(r->mount, requester_uid(r)))
		request_reply_code(r, EACCES);
	else
		request_reply_code(r, reply_errno_ino(res->err, false));
}

/* Only the owner of a stale mount may pass without a check, because nothing repeats it there. */
static void root_acl_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	const bool is_owner = res->err != 0 && res->err != -ENODATA && mount_is_run_by(m, requester_uid(r));

	top_directory_note_acl(m, res);
	if (r->own)
		return;
	if (res->err == RFS_ENOQUORUM && (is_owner || !mount_reads_available(m))) {
		(void)top_directory_recall(m);
		if (m->top.acl_len > 0)
			reply_with_value(request_take(r), r->args.size, m->top.acl, m->top.acl_len);
		else
			request_reply_code(r, ENODATA);
	} else if (is_owner && (res->err == -EACCES || res->err == -EIO)) { /* so that .raft/ stays open */
		request_reply_code(r, ENODATA);
	} else if (res->err != 0) {
		request_reply_code(r, reply_errno_ino(res->err, false));
	} else {
		get_xattr_done(r, res);
	}
}

void ops_learn_root_acl(struct mount *m)
{
	request_start(m, NULL,
	              &(struct request_args){.kind = REQUEST_QUIET,
	                                     .op = {.kind = FS_OP_GETXATTR,
	                                            .ino = FS_ROOT_INO,
	                                            .xattr = {.name = FS_STR(ACL_XATTR_ACCESS)}},
	                                     .done = root_acl_done,
	                                     .handles_errors = true});
}

static void version_done(struct request *r, const struct fs_result *res)
{
	char digits[24];
	int n = snprintf(digits, sizeof(digits), "%llu", (unsigned long long)res->attr.version);

	reply_with_value(request_take(r), r->args.size, digits, (size_t)n);
}

static void stale_done(struct request *r, const struct fs_result *res)
{
	SCOPED(buf_free) struct buf since = {0};

	if (virtual_put_stale_since(r->mount, &since))
		reply_with_value(request_take(r), r->args.size, since.data, since.len);
	else
		request_reply_code(r, res->err != 0 ? reply_errno_ino(res->err, false) : ENODATA);
}

/* user.raft.stale also reads the inode, because the answer "not stale" needs a quorum. */
static void get_version_or_stale(fuse_req_t req, fuse_ino_t ino, size_t size, bool is_stale)
{
	request_start(mount_of(req), req,
	              &(struct request_args){.kind = is_stale ? REQUEST_REMEMBERED : REQUEST_ORDINARY,
	                                     .op = {.kind = FS_OP_GETATTR, .ino = ino},
	                                     .done = is_stale ? stale_done : version_done,
	                                     .handles_errors = is_stale,
	                                     .size = size});
}

static void get_mount(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	const struct mount *m = mount_of(req);
	const struct mount_xattr x = {view_cluster_ino(&m->view, ino), exact_index_of(m->at),
	                              m->cluster,
	                              m->options->subdir != NULL ? m->options->subdir : ""};
	char text[MOUNT_XATTR_BYTES];

	reply_with_value(req, size, text, mount_xattr_format(&x, text));
}

/* See truncation_answers_capability().
 *
 * The kernel asks for security.capability in each open(2) with O_TRUNC, and the mount answers without the cluster.
 * FUSE_HANDLE_KILLPRIV_V2 would not save the request: Linux 6.1 and 6.12 then skip it only after a write through the
 * page cache, and only until the next lookup. */
static bool is_capability_check(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	const struct inode *i;

	if (size != 0 || strcmp(name, CAPABILITY) != 0)
		return false;
	i = inode_find(&mount_of(req)->inodes, ino);
	return i != NULL && truncation_answers_capability(i, fuse_req_ctx(req)->pid);
}

void op_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	const bool is_past = past_has(mount_of(req), ino),
	           is_acl = acl_kind_of(fs_str_of(name)) == ACL_ACCESS,
	           is_root_acl = is_acl && ino == FS_ROOT_INO && !is_past;
	const struct request_args a = {
	        .kind = is_root_acl ? REQUEST_REMEMBERED : REQUEST_ORDINARY,
	        .op = {.kind = FS_OP_GETXATTR, .ino = ino, .xattr = {.name = fs_str_of(name)}},
	        .done = is_root_acl         ? root_acl_done
	                : is_acl && is_past ? past_acl_done
	                                    : get_xattr_done,
	        .handles_errors = is_root_acl || (is_acl && is_past),
	        .size = size,
	};

	if (is_past ? strcmp(name, CAPABILITY) == 0 : is_capability_check(req, ino, name, size))
		(void)send_reply_err(req, ENODATA);
	else if ((strcmp(name, VERSION) == 0 || strcmp(name, STALE) == 0) && !virtual_is(ino))
		get_version_or_stale(req, ino, size, strcmp(name, STALE) == 0);
	else if (strcmp(name, MOUNT_XATTR_NAME) == 0 && !virtual_is(ino))
		get_mount(req, ino, size);
	else if (!refuse_xattr(req, ino, name, ENODATA))
		request_start(mount_of(req), req, &a);
}

/* trusted.* is listed only for root, and access control lists only with -o acl. */
static bool is_shown_in_list(const struct request *r, struct fs_str name)
{
	if (acl_kind_of(name) != ACL_NONE)
		return r->mount->options->acl;
	if (r->args.op.at != 0 && strcmp(name.p, CAPABILITY) == 0)
		return false;
	return !text_has_prefix(name.p, TRUSTED) ||
	       (r->req != NULL && requester_of(r->req).uid == 0);
}

static void list_xattr_done(struct request *r, const struct fs_result *res)
{
	const char *name = res->data_len > 0 ? res->data : "", *end = name + res->data_len, *nul;
	SCOPED(buf_free) struct buf shown = {0};

	for (; (nul = memchr(name, '\0', (size_t)(end - name))) != NULL; name = nul + 1)
		if (is_shown_in_list(r, fs_str_of(name)))
			buf_put(&shown, name, strlen(name) + 1);
	reply_with_value(request_take(r), r->args.size, shown.data, shown.len);
}

/* Unlike on a local disk, a removed directory has no extended attributes. */
void op_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_LISTXATTR, .ino = ino},
	        .done = list_xattr_done,
	        .size = size,
	};

	if (virtual_is(ino))
		reply_with_value(req, size, NULL, 0);
	else
		request_start(mount_of(req), req, &a);
}
