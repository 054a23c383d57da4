/* Send operations to the cluster, wait for their results, and check keys. */
#include "call.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "../../../client/batch.h"
#include "../../../client/uv/local_source.h"
#include "../../../model/key_table.h"
#include "../../../model/op_codec.h"
#include "../../../model/op_table.h"
#include "../../core/identity.h"

#define TURN_MS 1000u

static struct fs_op with_point(const struct ctl *ctl, const struct fs_op *op)
{
	struct fs_op sent = *op;

	if (sent.at == 0 && fs_op_has(op->kind, FS_READS_PAST))
		sent.at = ctl->at;
	return sent;
}

void ctl_send_ahead(struct ctl *ctl, const struct fs_op *op)
{
	const struct fs_op sent = with_point(ctl, op);

	if (ctl->read_local == NULL)
		ahead_send(&ctl->ahead, ctl->client, &sent);
}

const struct ctl_call *ctl_peek_ahead(const struct ctl *ctl, const struct fs_op *op)
{
	const struct fs_op sent = with_point(ctl, op);

	return ahead_peek(ctl->ahead, &sent);
}

void ctl_drop_ahead(struct ctl *ctl)
{
	ahead_drop(&ctl->ahead);
}

void ctl_start(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op)
{
	const struct fs_op sent = with_point(ctl, op);

	call->data = (struct buf){0};
	call->done = false;
	if (ctl->read_local != NULL) {
		struct fs_result result;

		ctl->read_local(ctl, &sent, &result);
		ctl_call_finish(call, &result);
		return;
	}
	uv_update_time(ctl->loop); /* the timeout starts now */
	if (fs_op_is_write(op->kind))
		ctl_drop_ahead(ctl);
	if (ahead_take(&ctl->ahead, &sent, ctl->timeout_ms, call))
		return;
	call->req = client_submit(ctl->client, &sent, ctl->timeout_ms, ctl_call_finish, call);
	client_add_to_batch(call->req);
	if (fs_op_is_write(op->kind)) {
		client_set_uid(call->req, getuid());
		client_set_source(call->req, local_source_of_raftctl());
	}
}

int ctl_wait(struct ctl *ctl, struct ctl_call *call)
{
	if (!call->done) { /* the command may have been blocked since ctl_start(), as by a pager */
		uv_update_time(ctl->loop);
		client_restart_batch(ctl->client);
	}
	while (!call->done) {
		ctl_turn(ctl, TURN_MS);
		if (call->done || !ctl_interrupted())
			continue;
		client_cancel(call->req);
		call->req = NULL;
		call->done = true;
		call->result = (struct fs_result){.err = -EINTR};
	}
	ctl_note_result(ctl, &call->result);
	return call->result.err;
}

/* A node answers a read that its protocol version lacks with -EINVAL, like a malformed one. */
static bool is_unknown_read(const struct ctl *ctl, const struct fs_op *op, int code)
{
	return code == -EINVAL && ctl->client != NULL && !fs_op_is_write(op->kind) &&
	       !fs_op_fits(op, client_protocol_version(ctl->client));
}

int ctl_do(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op)
{
	ctl_start(ctl, call, op);
	if (is_unknown_read(ctl, op, ctl_wait(ctl, call)))
		call->result.err = -EOPNOTSUPP;
	return call->result.err;
}

int ctl_ask(struct ctl *ctl, const struct fs_op *op, struct fs_result *result)
{
	static struct ctl_call latest;
	struct ctl_call call = {0};
	const int rc = ctl_do(ctl, &call, op);

	ctl_call_end(&latest); /* not earlier, because `op` may point into it */
	latest = call;
	if (result != NULL)
		*result = call.result;
	return rc;
}

int ctl_ask_data(struct ctl *ctl, const struct fs_op *op, struct reader *data)
{
	struct fs_result result;
	const int rc = ctl_ask(ctl, op, &result);

	*data = reader_of(result.data, rc == 0 ? result.data_len : 0);
	return rc;
}

bool ctl_next_page(struct ctl *ctl, struct ctl_pages *p)
{
	const bool was_last = p->call.result.value == 1;

	ctl_call_end(&p->call);
	if (p->rc == 0 && p->page.bad)
		p->rc = RFS_EPROTO;
	if (p->rc != 0 || was_last)
		return false;
	p->rc = ctl_do(ctl, &p->call, &p->op);
	p->page = reader_of(p->call.data.data, p->rc == 0 ? p->call.data.len : 0);
	p->op.past.cursor = past_cursor_get(&p->page);
	return true;
}

/* ---- keys ---- */

int ctl_check_key(const struct ctl *ctl, const char *text)
{
	int rc = strlen(text) <= FS_PATH_BYTES_MAX ? fs_path_check(fs_str_of(text)) : -ENAMETOOLONG;
	const struct fs_str key = fs_str_of(text);
	char in_table[KEY_TABLE_PATH_BYTES_MAX + 1];

	if (rc == 0)
		return 0;
	in_table[key_table_path(etcd_path_of(key), etcd_spelling_of(key), in_table).len] = '\0';
	if (rc == -ENAMETOOLONG)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: the key is too long. A key has at most %u bytes, and each "
		                 "name in it at most %u. 'raftctl ls " KEY_TABLE_NAME
		                 "' lists the longer keys of etcd's API",
		                 text, FS_PATH_BYTES_MAX, FS_NAME_BYTES_MAX);
	return ctl_error(
	        ctl, CTL_USAGE,
	        "'%s' is not a valid key. A key is a path such as app/db/url, "
	        "without empty names, '.' and '..'. A path on this host must lead into a mount%s%s",
	        text, text[0] != '\0' ? ". If etcd's API has this key, write " : "",
	        text[0] != '\0' ? in_table : "");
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
