/* Passes arbitrary bytes to all decoders of the network protocol, to find crashes and reads of
 * invalid memory. */
#include "decode_all.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/activity/summary.h"
#include "../../src/base/check.h"
#include "../../src/model/restore.h"
#include "../../src/roster/split_report.h"
#include "../../src/raft/raft.h"
#include "../../src/store/records/state.h"
#include "../../src/store/store.h"

static volatile uint8_t sink;

/* Read every byte of a decoded field, so that a sanitizer notices a wrong pointer or length. */
static void touch(const void *p, size_t n)
{
	const uint8_t *bytes = p;

	rfs_check((p == NULL) == (n == 0));
	for (size_t i = 0; i < n; i++)
		sink ^= bytes[i];
}

static void touch_op(const struct fs_op *op)
{
	struct fs_op *copy = fs_op_dup(op);

	if (fs_op_size(op) > 0)
		touch(copy + 1, fs_op_size(op));
	free(copy);
}

static void touch_text(const char *text, size_t size)
{
	rfs_check(memchr(text, '\0', size) != NULL);
}

static void touch_raft(const struct raft_msg *m)
{
	rfs_check(m->kind >= RAFT_MSG_PRE_VOTE && m->kind <= RAFT_MSG_KIND_MAX);
	rfs_check(m->n == 0 || m->kind == RAFT_MSG_APPEND);
	for (size_t i = 0; i < m->n; i++) {
		rfs_check(m->entries[i].pos.index == m->pos.index + 1 + i);
		rfs_check(m->entries[i].kind <= RAFT_ENTRY_KIND_MAX);
		rfs_check(m->entries[i].len <= RAFT_ENTRY_BYTES_MAX);
		touch(m->entries[i].data, m->entries[i].len);
	}
}

static void touch_status(const struct wire_status *s)
{
	rfs_check(s->n_members <= WIRE_MEMBERS_MAX && s->n_commit_classes <= WIRE_CLASSES_MAX);
	touch_text(s->address, sizeof(s->address));
	touch_text(s->leader_address, sizeof(s->leader_address));
	touch_text(s->role, sizeof(s->role));
	touch_text(s->cluster, sizeof(s->cluster));
	touch_text(s->version, sizeof(s->version));
	for (size_t i = 0; i < s->n_members; i++)
		touch_text(s->members[i].address, sizeof(s->members[i].address));
}

static void touch_roster(const struct wire_roster *m)
{
	struct roster r;

	touch_text(m->cert, sizeof(m->cert));
	if (roster_decode(&r, m->roster, m->roster_len, NULL) == 0)
		roster_free(&r);
}

/* As a node would forward a mount's sample to `raftctl top`. */
static void summarize(const void *p, size_t n)
{
	struct activity_sample sample = {0};
	struct buf samples = {0}, report = {0};
	struct summary summary = {0};

	if (fields_get(p, n, &activity_sample_fields, &sample, NULL) != 0)
		return;
	fields_put_item(&samples, &activity_sample_fields, &sample);
	fields_put(&report, &activity_report_fields,
	           &(struct activity_report){.samples = samples.data, .samples_len = (uint32_t)samples.len});
	(void)summary_add_report(&summary, "host", report.data, report.len);
	summary_make(&summary, SUMMARY_BY_RANK);
	summary_free(&summary);
	buf_free(&samples);
	buf_free(&report);
}

static void touch_events(const struct wire_events *e)
{
	for (size_t i = 0; i < e->n; i++) {
		touch(e->events[i].path.p, e->events[i].path.len);
		touch(e->events[i].old_path.p, e->events[i].old_path.len);
	}
}

static void touch_message(enum frame_type type, const void *message)
{
	const struct wire_message m = {.type = type, .any = message};
	const struct wire_hello *hello = message;
	const struct wire_hello_reply *hello_reply = message;

	switch (type) {
	case FRAME_HELLO:
		touch_text(hello->cluster, sizeof(hello->cluster));
		touch_text(hello->address, sizeof(hello->address));
		touch_text(hello->client_name, sizeof(hello->client_name));
		return;
	case FRAME_HELLO_REPLY:
		touch_text(hello_reply->cluster, sizeof(hello_reply->cluster));
		touch_text(hello_reply->text, sizeof(hello_reply->text));
		rfs_check(hello_reply->code <= 0);
		return;
	case FRAME_RAFT: touch_raft(m.raft); return;
	case FRAME_REQUEST: touch_op(&m.request->op); return;
	case FRAME_REPLY:
		rfs_check(m.reply->result.err <= 0);
		touch(m.reply->result.data, m.reply->result.data_len);
		touch_text(m.reply->leader_address, sizeof(m.reply->leader_address));
		return;
	case FRAME_STATUS: touch_status(m.status); return;
	case FRAME_ADMIN: touch_text(m.admin->address, sizeof(m.admin->address)); return;
	case FRAME_ADMIN_REPLY:
		touch_text(m.admin_reply->text, sizeof(m.admin_reply->text));
		touch_text(m.admin_reply->leader_address, sizeof(m.admin_reply->leader_address));
		rfs_check(m.admin_reply->code <= 0);
		return;
	case FRAME_SNAPSHOT: touch(m.snapshot->data, m.snapshot->len); return;
	case FRAME_SNAPSHOT_ACK: rfs_check(m.snapshot_ack->state <= WIRE_SNAPSHOT_BUSY); return;
	case FRAME_WATCH: touch(m.watch->prefix.p, m.watch->prefix.len); return;
	case FRAME_EVENTS: touch_events(m.events); return;
	case FRAME_ROSTER: touch_roster(m.roster); return;
	case FRAME_SPLIT: free(split_report_decode(m.split->report, m.split->report_len)); return;
	case FRAME_TOP: summarize(m.top->sample, m.top->sample_len); return;
	case FRAME_BACKUP_PART:
		touch(m.backup_part->data, m.backup_part->len);
		touch_text(m.backup_part->text, sizeof(m.backup_part->text));
		return;
	case FRAME_KEEP_ALIVE:
	case FRAME_KEEP_ALIVE_REPLY:
	case FRAME_STATUS_REQUEST:
	case FRAME_ENROLLMENT:
	case FRAME_RENEWAL:
	case FRAME_LEASE:
	case FRAME_ADDRESSES:
	case FRAME_COMPARISON:
	case FRAME_REVOKE:
	case FRAME_MOUNT:
	case FRAME_PIECE:
	case FRAME_MARK:
	case FRAME_RECEIPT:
	case FRAME_PROGRESS:
	case FRAME_ROOM:
	case FRAME_BACKUP: return;
	}
}

static unsigned decode_command(const uint8_t *p, size_t n)
{
	struct rfs_err err = {0};
	struct store_cmd cmd;
	struct fs_op op;
	int rc = wire_get_command(p, n, &cmd, &op, &err);

	rfs_check(rc == err.code && (rc == 0 || (rc == RFS_ECORRUPT && err.msg[0] != '\0')));
	if (rc != 0)
		return 0;
	rfs_check(cmd.op == &op);
	touch_op(&op);
	return 1;
}

static void touch_str(struct fs_str s)
{
	if (s.len > 0)
		touch(s.p, s.len);
}

/* Clients decode these lists in the replies about the history, and nodes the steps of RESTORE. */
static void decode_past_lists(const uint8_t *p, size_t n)
{
	struct restore_verdict verdict;
	struct restore_step step;
	struct past_status status;
	struct past_change change;
	struct past_point point;
	struct past_trace trace;
	struct reader r;

	for (r = reader_of(p, n); past_status_next(&r, &status);)
		sink ^= (uint8_t)status.mode;
	for (r = reader_of(p, n); restore_verdict_next(&r, &verdict);)
		sink ^= (uint8_t)verdict.likeness;
	for (r = reader_of(p, n); past_trace_next(&r, &trace);)
		touch_str(trace.path);
	for (r = reader_of(p, n); past_point_next(&r, &point);) {
		touch_str(point.name);
		touch_str(point.stamp.author);
	}
	for (r = reader_of(p, n); past_change_next(&r, &change);) {
		touch_str(change.path);
		touch_str(change.old_path);
		touch_str(change.stamp.author);
	}
	for (r = reader_of(p, n); restore_step_next(&r, &step);) {
		touch_str(step.key);
		touch_str(step.from);
	}
}

/* A store decodes these records in a snapshot or a backup. */
static void decode_past_records(const uint8_t *p, size_t n)
{
	const struct engine_bytes value = {p, n};
	struct record_point_name name;
	struct record_journal journal;
	struct record_image image;
	struct record_point point;
	struct record_past past;
	struct store_inode inode;
	size_t head;

	(void)record_get_past(value, &past);
	(void)record_get_point(value, 1, &point);
	(void)record_get_journal(value, &journal);
	if (record_get_point_name(value, &name) == NULL)
		touch_text(name.name, sizeof(name.name));
	if (record_get_image(value, &image) == NULL)
		touch_str((struct fs_str){(const char *)image.value.p, (uint32_t)image.value.len});
	if (record_get_inode_head(value, 1, &inode, &head) == NULL)
		rfs_check(head <= n);
}

unsigned decode_all(const uint8_t *p, size_t n)
{
	unsigned taken = decode_command(p, n);

	decode_past_lists(p, n);
	decode_past_records(p, n);
	for (int type = FRAME_HELLO; type <= FRAME_COMPARISON; type++) {
		struct frame f = {(uint16_t)type, p, (uint32_t)n};
		struct rfs_err err = {0};
		void *m = wire_get(&f, &err);

		rfs_check(m != NULL || (err.code == RFS_ECORRUPT && err.msg[0] != '\0'));
		if (m == NULL)
			continue;
		touch_message((enum frame_type)type, m);
		free(m);
		taken++;
	}
	return taken;
}
