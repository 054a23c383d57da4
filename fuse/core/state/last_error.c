/* Writes the text of .raft/last_error, which describes the last request that the cluster refused
 * or did not answer. */
#include "last_error.h"

#include <errno.h>
#include <string.h>
#include "../../../src/base/text.h"
#include "../../../src/model/exact.h"

bool last_error_is_for(int code)
{
	return code <= RFS_ECORRUPT && code != RFS_ESHUTDOWN && code != RFS_EWAITING &&
	       code != RFS_EPRECONDITION && !last_error_is_for_past(code);
}

bool last_error_is_for_past(int code)
{
	return code == -ESTALE || code == RFS_ENOTKEPT || code == RFS_EDESTROYED;
}

static const char *explain_lost_past(int code)
{
	if (code == -ESTALE)
		return "the history does not have this point any more; 'raftctl history' shows how "
		       "far back it reaches";
	if (code == RFS_EDESTROYED)
		return "the contents were destroyed with 'raftctl destroy' or 'raftctl history "
		       "forget'";
	return "not kept in the history: the file was larger than 1 MiB, or the history of its "
	       "directory was 'metadata' or 'off', or it was busy at that time; 'raftctl ls KEY "
	       "--at TIME' then names the nearest exact times";
}

static void put_request(struct buf *b, const struct failed_request *f)
{
	buf_printf(b, "%s", f->op);
	if (f->name != NULL && f->name[0] != '\0') {
		buf_printf(b, " of \"");
		text_put_escaped(b, f->name, strlen(f->name));
		buf_printf(b, "\"");
		if (f->ino != 0)
			buf_printf(b, " (inode %llu)", (unsigned long long)f->ino);
	} else if (f->ino != 0) {
		buf_printf(b, " of inode %llu", (unsigned long long)f->ino);
	}
	if (f->point != 0)
		buf_printf(b, " at point %llu", (unsigned long long)exact_index_of(f->point));
	if (f->pid != 0)
		buf_printf(b, " for process %d", (int)f->pid);
}

static void put_outcome(struct buf *b, const struct failed_request *f)
{
	switch (f->code) {
	case RFS_ENOQUORUM:
	case RFS_ENOTLEADER:
		buf_printf(b, ": no answer within %llu ms; %s", (unsigned long long)f->timeout_ms,
		           f->is_change ? "the change was certainly not made" : "nothing was read");
		break;
	case RFS_EUNKNOWN:
		buf_printf(b, ": sent, but not answered in time; the change may have been made, or "
		              "may still be made");
		break;
	case RFS_ESESSION:
		buf_printf(b, ": the mount's session ended before the answer arrived; the change "
		              "may or may "
		              "not have been made");
		break;
	default: buf_printf(b, ": %s", rfs_strerror(f->code)); break;
	}
}

static void put_refusal(struct buf *b, const struct failed_request *f)
{
	if (f->right == NULL) {
		buf_printf(b, ": permission denied: the role of the mount's certificate does not "
		              "allow this");
	} else {
		buf_printf(b, ": permission denied: the mount's certificate lacks the right %s",
		           f->right);
		if (f->where.len > 0) {
			buf_printf(b, " for \"");
			text_put_escaped(b, f->where.p, f->where.len);
			buf_printf(b, "\"");
		}
	}
	buf_printf(b, "; 'raftctl whoami' shows the role and the rights");
}

static void put_nodes(struct buf *b, const struct client_info *c)
{
	char address[CONFIG_HOST_MAX + 10];

	for (size_t i = 0; i < c->n_nodes; i++) {
		config_format_endpoint(c->nodes[i].host, c->nodes[i].port, address,
		                       sizeof(address));
		buf_printf(b, "%s", i == 0 ? "; tried " : ", ");
		if (c->nodes[i].id != 0)
			buf_printf(b, "node %llu at ", (unsigned long long)c->nodes[i].id);
		buf_printf(b, "%s (%s%s)", address, c->node_up[i] ? "connected" : "not reachable",
		           c->leader != 0 && c->leader == c->nodes[i].id ? ", probably the leader"
		                                                         : "");
	}
}

void last_error_format(struct buf *b, const struct failed_request *f, const struct client_info *c)
{
	buf_clear(b);
	put_request(b, f);
	if (f->code == -EACCES && (c->is_revoked || c->refused != 0)) {
		buf_printf(b, ": permission denied: %s", c->last_error);
		return;
	}
	if (f->code == -EACCES) {
		put_refusal(b, f);
		return;
	}
	if (f->reason != NULL || (f->point != 0 && last_error_is_for_past(f->code))) {
		buf_printf(b, ": %s", f->reason != NULL ? f->reason : explain_lost_past(f->code));
		return;
	}
	put_outcome(b, f);
	put_nodes(b, c);
	if (c->last_error[0] != '\0')
		buf_printf(b, "; last error of the client: %s", c->last_error);
}
