/* Checks the names of files that the kernel may have taken from its own cache. */
#include "kept_names.h"

#include <errno.h>
#include "entries.h"
#include "../state/send_reply.h"

const struct kept_name *kept_names_find(const struct mount *m, pid_t tid, uint64_t ino)
{
	const struct kernel_inode *k = kernel_inodes_find(&m->kernel_inodes, ino);
	const struct last_lookup *l = entries_last_lookup(m, tid, ino);

	if (k == NULL || k->kept_name.object == 0)
		return NULL;
	/* A later lookup has ended the timeout. */
	if (tid != 0 && l != NULL && l->at_ms > k->kept_name.at_ms && !l->is_used &&
	    entries_lookup_is_current(m, l))
		return NULL;
	return &k->kept_name;
}

/* The kernel repeats a call only once, and an NFS server does not repeat its calls. */
bool kept_names_doubt(struct mount *m, pid_t tid, uint64_t ino, const struct kept_name *name)
{
	struct fs_attr attr;

	if (client_find_name(m->client, name->object, &attr) &&
	    attr.ino == view_cluster_ino(&m->view, ino))
		return false;
	return tid != 0 && repeated_calls_find(&m->repeated_calls, tid) == NULL &&
	       m->shell->processes->call_kind(m, tid) != CALL_UNKNOWN;
}

/* The change of an open file may come from fchmod(2), which has no path and is not repeated. */
bool kept_names_refuse_change(fuse_req_t req, uint64_t ino)
{
	struct mount *m = mount_of(req);
	const pid_t tid = fuse_req_ctx(req)->pid;
	const struct kept_name *name = kept_names_find(m, tid, ino);
	const struct inode *i = inode_find(&m->inodes, ino);

	if (name == NULL || (i != NULL && i->files != NULL) || m->resumed != NULL ||
	    !kept_names_doubt(m, tid, ino, name))
		return false;
	(void)send_reply_err(req, ESTALE);
	return true;
}
