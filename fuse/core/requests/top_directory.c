/* Remembers the top directory for outages, and checks its permissions again afterwards. */
#include "top_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include "../open_files/requester.h"
#include "../state/local_user.h"
#include "progress.h"

/* ---- remembering ---- */

/* The default mode lets all users reach .raft/. Calls for other names wait for the real mode. */
static struct fs_attr remembered_attr(const struct mount *m)
{
	if (m->top.has_attr)
		return m->top.attr;
	return (struct fs_attr){.ino = FS_ROOT_INO,
	                        .mode = S_IFDIR | 0755,
	                        .nlink = 2,
	                        .uid = m->uid,
	                        .gid = m->gid};
}

void top_directory_note_attr(struct mount *m, const struct fs_attr *attr)
{
	const struct fs_attr before = remembered_attr(m);

	if (m->top.state != TOP_CURRENT)
		m->top.has_changed |= attr->mode != before.mode || attr->uid != before.uid ||
		                      attr->gid != before.gid;
	m->top.attr = *attr;
	m->top.has_attr = true;
}

void top_directory_note_acl(struct mount *m, const struct fs_result *res)
{
	struct top_directory *top = &m->top;
	const uint32_t len = res->err == 0 ? res->data_len : 0;

	if ((res->err != 0 && res->err != -ENODATA) || len > sizeof(top->acl))
		return;
	if (len == top->acl_len && (len == 0 || memcmp(top->acl, res->data, len) == 0))
		return;
	top->has_changed |= top->state != TOP_CURRENT;
	top->acl_len = len;
	if (len > 0)
		memcpy(top->acl, res->data, len);
}

bool top_directory_note_space(struct mount *m, const struct fs_result *res)
{
	struct reader in = reader_of(res->data, res->data_len);
	struct fs_statfs space;

	if (res->err != 0 || !fs_statfs_get(&in, &space))
		return false;
	m->top.space = space;
	return true;
}

struct fs_attr top_directory_recall(struct mount *m)
{
	struct fs_attr attr = remembered_attr(m);

	/* The stale reads of read=available do not wait for the real mode. */
	if (mount_reads_available(m) && !m->top.has_attr)
		attr.mode = S_IFDIR | 0700;
	if (m->top.state == TOP_CURRENT && m->options->check_permission &&
	    !mount_reads_available(m))
		m->top.state = TOP_UNCHECKED;
	return attr;
}

/* ---- repeating the kernel's check ---- */

/* Returns the permission that the kernel has checked for `r` in the top directory, or 0. */
static unsigned permission_of(const struct request *r)
{
	if (r->own || r->args.kind == REQUEST_REMEMBERED)
		return 0;
	if (r->parent == FS_ROOT_INO)
		return r->is_change ? W_OK | X_OK : X_OK;
	return r->args.op.kind == FS_OP_READDIR && r->args.op.ino == FS_ROOT_INO ? R_OK : 0;
}

static bool is_denied(const struct request *r, unsigned permission)
{
	const struct mount *m = r->mount;
	const struct mount_processes *ask = m->shell->processes;
	struct local_user user;
	struct requester who;
	struct acl acl;
	bool has_acl, may;

	if (!m->options->check_permission || permission == 0)
		return false;
	who = requester_of(r->req);
	if (who.uid == 0)
		return false;
	user = (struct local_user){.uid = who.uid, .gid = who.gid};
	user.has_groups = ask->get_groups != NULL && ask->get_groups(m, r->caller, &user.groups);
	has_acl = m->options->acl && m->top.acl_len > 0 &&
	          acl_get(&acl, m->top.acl, m->top.acl_len) == 0;
	may = local_user_may(&user, &m->top.attr, has_acl ? &acl : NULL, permission);
	buf_free(&user.groups);
	return !may;
}

bool top_directory_denies_search(const struct request *r)
{
	const struct top_directory *top = &r->mount->top;

	return progress_of(r)->has_its_place &&
	       (top->has_changed || r->began_ms <= top->changed_ms) && is_denied(r, X_OK);
}

bool top_directory_denies_waiter(const struct request *r)
{
	return r->mount->top.has_changed && is_denied(r, permission_of(r));
}

bool top_directory_holds_back(const struct request *r)
{
	const enum top_state state = r->mount->top.state;

	return state == TOP_UNKNOWN || (state == TOP_UNCHECKED && permission_of(r) != 0);
}
