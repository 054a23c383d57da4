/* Encodes and decodes the messages between nodes and clients. */
#include "codec.h"

#include <stdckdint.h>
#include <stdlib.h>
#include "../base/fields.h"
#include "../raft/raft.h"

/* clang-format off */

/* A struct wire_fingerprint, as four fields. */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): `f` is the name of a member */
#define FINGERPRINT_FIELDS(f) FIELD(f.pos.index), FIELD(f.pos.term), FIELD(f.digest), FIELD(f.term_id)

#define STRUCT wire_hello
static const struct field hello[] = {
	[1] = FIELD(version_min), FIELD(version_max), FIELD(cluster), FIELD(node_id),
	[5] = FIELD(incarnation), FIELD(to_node), FIELD(address), FIELD(forward),
	[9] = FIELD(client_role), FIELD(client_name), FIELD(api_address), FIELD(version_known),
	[13] = FIELD(client_id), FIELD(author), FIELD(run), FIELD(voter_proof), FIELD(is_witness),
	[18] = FIELD(paces), FIELD_DATA(introductions, introductions_len),
};
#undef STRUCT

#define STRUCT wire_hello_reply
static const struct field hello_reply[] = {
	[1] = FIELD(version), FIELD(cluster), FIELD(node_id), FIELD(incarnation), FIELD(code),
	[6] = FIELD(text), FIELD(version_known), FIELD(roster_generation), FIELD(roster_version),
	[10] = FIELD(is_unlisted), FIELD(run), FIELD(is_witness), FIELD(paces),
	[20] = FIELD(recovery.last.index), FIELD(recovery.last.term), FIELD(recovery.applied),
	[23] = FIELD(last_term),
};
#undef STRUCT

/* A log entry in a message. Its index is not sent, because all entries are consecutive. */
#define STRUCT raft_entry
static const struct field entry[] = {
	[1] = FIELD(pos.term), FIELD(kind), FIELD_DATA(data, len),
};
#undef STRUCT
static const struct fields entry_fields = FIELDS(entry, struct raft_entry);

#define STRUCT raft_msg
static const struct field raft[] = {
	[1] = FIELD(kind), FIELD(from), FIELD(to), FIELD(term), FIELD(pos.index), FIELD(pos.term),
	[7] = FIELD(commit), FIELD(last), FIELD(round), FIELD(read_ctx), FIELD(read_index),
	[12] = FIELD(reject), FIELD(force), FIELD_POINTER(entries, n, entry_fields),
};
#undef STRUCT

/* A message that is one number. */
static const struct field number[] = {[1] = {.name = "number", .type = FIELD_U64}};
static const struct fields number_fields = FIELDS(number, uint64_t);

/* A request with an unknown field is refused, also if the field belongs to its operation. Otherwise
 * a node could accept a change that a node with a newer program understands differently, and their
 * states would no longer be equal. So a new field needs a new protocol version. */
#define STRUCT wire_request
static const struct field request[] = {
	[1] = FIELD(id), FIELD(session), FIELD(seq), FIELD(lowest), FIELD(local), FIELD(min_index),
	[FS_OP_FIELD] = FIELD_ENCODED(op_bytes, op_len),
	[8] = FIELD(lease.session), FIELD(lease.term), FIELD(lease.epoch), FIELD(lease.seen),
	[12] = FIELD(lease.is_valid), FIELD_DATA(lease.dropped, lease.dropped_len),
	[14] = FIELD(lease.asked_ms), FIELD(lease.hits), FIELD(lease.misses),
	[17] = FIELD(origin.caller.id), FIELD(origin.caller.is_limited), FIELD(origin.has_uid),
	[20] = FIELD(origin.uid), FIELD(origin.author),
	[22] = FIELD(lease.prefetch.dir), FIELD(lease.prefetch.after), FIELD(lease.prefetch.names_max),
	[25] = FIELD(lease.prefetch.is_listed), FIELD(lease.prefetch.file_bytes_max),
	[27] = FIELD(lease.prefetch.bytes_max), FIELD(caches_local),
	[29] = FIELD(origin.source.job), FIELD(origin.source.command), FIELD(origin.source.program),
	FIELD(origin.source.user), FIELD_DATA(summary, summary_len),
	[34] = FIELD(lease.version), FIELD(lease.prefetch.listed_names_max),
	[36] = FIELD_ARRAY(lease.prefetch.siblings, lease.prefetch.n_siblings, number_fields),
	[37] = FIELD(lease.caches_past),
};
#undef STRUCT

#define STRUCT wire_lease
static const struct field lease[] = {
	[1] = FIELD(session), FIELD(term), FIELD(epoch), FIELD(seen),
};
#undef STRUCT

#define STRUCT wire_revoke
static const struct field revocation[] = {
	[1] = FIELD(epoch), FIELD(serial), FIELD(object),
};
#undef STRUCT

#define STRUCT wire_reply
static const struct field reply[] = {
	[1] = FIELD(id), FIELD(result.err), FIELD(result.has_attr), FIELD(result.value),
	[5] = FIELD(result.index), FIELD_DATA(result.data, result.data_len), FIELD(leader_id),
	[8] = FIELD(leader_address), FIELD(result.attr.ino), FIELD(result.attr.version),
	[11] = FIELD(result.attr.size), FIELD(result.attr.blocks), FIELD(result.attr.rdev),
	[14] = FIELD(result.attr.mode), FIELD(result.attr.nlink), FIELD(result.attr.uid),
	[17] = FIELD(result.attr.gid), FIELD(result.attr.atime_ns), FIELD(result.attr.mtime_ns),
	[20] = FIELD(result.attr.ctime_ns), FIELD(grant.epoch), FIELD(grant.serial),
	[23] = FIELD(grant.asked_ms), FIELD(grant.lease_ms), FIELD(grant.result),
	[26] = FIELD_DATA(grant.inodes, grant.inodes_len), FIELD(result.attr.owner),
	[28] = FIELD(result.attr.ttl_s), FIELD(protocol_version), FIELD(result.attr.limit),
	[31] = FIELD_DATA(grant.entries, grant.entries_len), FIELD(grant.next_after),
	[33] = FIELD(grant.pause_ms), FIELD(changed.after),
	[35] = FIELD_DATA(changed.objects, changed.objects_len), FINGERPRINT_FIELDS(state),
	[40] = FIELD(grant.previous_version), FIELD_DATA(grant.listings, grant.listings_len),
	[42] = FIELD(result.attr.acl_limits), FIELD_DATA(grant.xattrs, grant.xattrs_len), FIELD(grant.at),
};
#undef STRUCT

#define STRUCT wire_keep_alive_reply
static const struct field keep_alive_reply[] = {
	[1] = FIELD(session), FIELD(expired),
};
#undef STRUCT

#define STRUCT wire_member
static const struct field member[] = {
	[1] = FIELD(id), FIELD(address), FIELD(learner), FIELD(match), FIELD(up), FIELD(promote),
	[24] = FIELD(run), FIELD(clone_at), FIELD(disk_error),
	[7] = FIELD(snapshot), FIELD(only_old), FIELD(only_new), FIELD(name), FIELD(is_full),
	[12] = FIELD(snapshot_sent), FIELD(snapshot_bytes), FIELD(agrees), FIELD(differs),
	[16] = FIELD(is_refused), FIELD(is_witness), FIELD(lags),
	[19] = FIELD(is_preferred), FIELD(behind_ms), FIELD(is_lag_unknown), FIELD(is_lag_estimate),
};
#undef STRUCT
static const struct fields member_fields = FIELDS(member, struct wire_member);

#define STRUCT wire_contact
static const struct field contact[] = {
	[1] = FIELD(id), FIELD(is_linked), FIELD(lags),
};
#undef STRUCT
static const struct fields contact_fields = FIELDS(contact, struct wire_contact);

/* 8 fields. `in` is empty, or the name of a struct wire_link with a dot. */
#define LINK_FIELDS(in) \
	FIELD(in id), FIELD(in fault), FIELD(in amount), FIELD(in age_s), FIELD(in slack_ms), \
	FIELD(in is_present), FIELD(in is_unreliable), FIELD(in is_moving)

#define STRUCT wire_link
static const struct field link_report[] = {[1] = LINK_FIELDS(), FIELD(idle_kbit_s)};
#undef STRUCT
static const struct fields link_fields = FIELDS(link_report, struct wire_link);

/* 16 fields. `in` is empty, or the name of a struct wire_health with a dot. */
#define HEALTH_FIELDS(in) \
	FIELD(in id), FIELD(in last.index), FIELD(in last.term), FIELD(in term), FIELD(in leader_id), \
	FIELD(in conf_index), FIELD(in room), FIELD(in disk_hangs), FIELD(in is_damaged), \
	FIELD(in is_diverged), FIELD(in is_rolled_back), FIELD(in needs_witness), \
	FIELD_ARRAY(in contacts, in n_contacts, contact_fields), \
	FIELD_ARRAY(in links, in n_links, link_fields), FIELD(in behind_ms), FIELD(in is_lag_estimate)

#define STRUCT wire_health
static const struct field health[] = {[1] = HEALTH_FIELDS()};
#undef STRUCT
static const struct fields health_fields = FIELDS(health, struct wire_health);

#define STRUCT wire_status_request
static const struct field status_request[] = {
	[1] = FIELD(id), FIELD(session),
	[3] = FINGERPRINT_FIELDS(seen[WIRE_SEEN_OWN]),
	[7] = FINGERPRINT_FIELDS(seen[WIRE_SEEN_ELSEWHERE]),
	[11] = FINGERPRINT_FIELDS(seen[WIRE_SEEN_INHERITED]),
};
#undef STRUCT

#define STRUCT wire_split
static const struct field split[] = {
	[1] = FIELD_DATA(report, report_len), FIELD(signature), FIELD(is_unvouched), FIELD(is_relayed),
};
#undef STRUCT

#define STRUCT wire_split_item
static const struct field split_item[] = {
	[1] = FIELD(id), FIELD(name), FIELD(address), FIELD(serves), FIELD(newest.index),
	[6] = FIELD(newest.term), FIELD(epoch), FIELD(common), FIELD(count), FIELD(is_partial),
	[11] = FIELD(incarnation), FIELD(role),
};
#undef STRUCT
static const struct fields split_item_fields = FIELDS(split_item, struct wire_split_item);

#define STRUCT wire_status
static const struct field status[] = {
	[1] = FIELD(id), FIELD(node_id), FIELD(address), FIELD(role), FIELD(term), FIELD(leader_id),
	[7] = FIELD(leader_address), FIELD(last), FIELD(commit), FIELD(applied), FIELD(digest),
	[12] = FIELD(cluster), FIELD(version), FIELD(incarnation),
	[15] = FIELD_ARRAY(members, n_members, member_fields), FIELD(log_first), FIELD(log_bytes),
	[18] = FIELD(sessions), FIELD(inodes), FIELD(uptime_ms), FIELD(conf_index),
	[22] = FIELD(conf_joint), FIELD(election_min_ms), FIELD(election_max_ms),
	[25] = FIELD(heartbeat_ms), FIELD(session_timeout_ms), FIELD(durable), FIELD(store_bytes),
	[29] = FIELD(protocol_version), FIELD(protocol_version_max), FIELD(clients), FIELD(reads),
	[33] = FIELD_ARRAY(commit_classes, n_commit_classes, number_fields), FIELD(disk_free),
	[35] = FIELD(room), FIELD(date_ms), FIELD(run), FIELD(last_term),
	[40] = FIELD(leases.leases), FIELD(leases.objects), FIELD(leases.revocations),
	[43] = FIELD(leases.wait_us_max), FIELD(leases.hits), FIELD(leases.misses),
	[46] = FIELD(accepts_plain), FIELD(is_restricted),
	[50] = FIELD(history.mode), FIELD(history.keep_s), FIELD(history.bytes_max), FIELD(history.bytes),
	[54] = FIELD(history.n_points), FIELD(history.n_names), FIELD(history.oldest_ns),
	[57] = FIELD(history.is_sampling), FIELD(history.is_full), FIELD(is_history_short),
	[48] = FIELD(scrubbed), FIELD(set_aside),
	[60] = FIELD(hostname), FIELD(disk_hangs), FIELD(earlier_commit), FIELD(lists_mounts),
	[72] = FIELD(seen.verdict), FIELD(seen.session), FIELD(seen.lowest), FIELD(seen.seq),
	[76] = FINGERPRINT_FIELDS(seen.state),
	[110] = FIELD(sync_us), FIELD(others_sync_us), FIELD(is_disk_slow), FIELD(slow_handovers),
	[114] = FIELD(lacks_cpu),
	[80] = FIELD(backup.enabled_s), FIELD(backup.good_s), FIELD(backup.file),
	[83] = FIELD(backup.is_encrypted), FIELD(backup.without_majority), FIELD(backup.tried_s),
	[86] = FIELD(backup.error),
	[120] = FIELD(backup.copy.enabled_s), FIELD(backup.copy.good_s), FIELD(backup.copy.target),
	[123] = FIELD(backup.copy.error), FIELD(backup.copy.foreign), FIELD(backup.foreign),
	[126] = FIELD(backup.lacks_age), FIELD(is_witness), FIELD(needs_witness),
	[129] = FIELD(is_withheld), FIELD_ARRAY(reports, n_reports, health_fields), FIELD(is_busy),
	[132] = FIELD(disk_reserve), FIELD(file_system),
	[134] = FIELD(split.end.index), FIELD(split.end.term), FIELD(split.parent), FIELD(split.commit),
	[138] = FIELD_ARRAY(split.awaited, split.n_awaited, split_item_fields),
	[100] = FIELD(last_change.date_ns), FIELD(last_change.path), FIELD(last_change.author),
	[87] = FIELD(checked_s), FIELD(is_damaged), FIELD(repairs), FIELD(damage),
	[91] = FIELD(history.lost_ns), FIELD(history.lost_bytes),
	[93] = FIELD(is_diverged), FIELD(is_rolled_back), FIELD(rollbacks),
	[103] = FIELD_ARRAY(split.items, split.n_items, split_item_fields), FIELD(split.has_record),
	[105] = FIELD(split.has_stopped), FIELD(split.needs_couriers), FIELD(sends_deltas),
	[150] = FIELD(split.copy.original), FIELD(split.copy.address), FIELD(split.copy.is_own_side),
	[153] = FIELD(answers_top), FIELD(is_at_quota), FIELD(cluster_id), FIELD(has_seen_acl),
};
#undef STRUCT

#define STRUCT wire_mount
static const struct field mount[] = {
	[1] = FIELD(hostname), FIELD(mount_point), FIELD(version), FIELD(state), FIELD(fallback),
	[6] = FIELD(host), FIELD(silent_ms), FIELD(session), FIELD(run),
	[10] = LINK_FIELDS(link.),
	[18] = FIELD(lost_locks.n), FIELD(lost_locks.first), FIELD(counts_activity),
	[21] = FIELD(waiting_calls.n), FIELD(waiting_calls.programs),
};
#undef STRUCT
const struct fields wire_mount_fields = FIELDS(mount, struct wire_mount);

#define STRUCT wire_top
static const struct field top[] = {
	[1] = FIELD(rows_max), FIELD_DATA(sample, sample_len),
};
#undef STRUCT

#define STRUCT wire_admin
static const struct field admin[] = {
	[1] = FIELD(id), FIELD(kind), FIELD(member), FIELD(address), FIELD(learner),
	[6] = FIELD(period_ms), FIELD(name), FIELD(role), FIELD(groups), FIELD(service),
	[11] = FIELD(uses), FIELD(ephemeral_s), FIELD(is_witness),
	[14] = FIELD_ARRAY(members, n_members, number_fields), FIELD(is_forced), FIELD(term),
	[17] = FIELD(epoch), FIELD(common), FIELD(newest.index), FIELD(newest.term),
	[21] = FIELD(uses_nonce), FIELD(nonce.term), FIELD(nonce.count),
};
#undef STRUCT

#define STRUCT wire_admin_reply
static const struct field admin_reply[] = {
	[1] = FIELD(id), FIELD(code), FIELD(text), FIELD(leader_id), FIELD(leader_address),
	[6] = FIELD_DATA(roster, roster_len), FIELD(nonce.term), FIELD(nonce.count),
};
#undef STRUCT

#define STRUCT wire_enrollment
static const struct field enrollment[] = {
	[1] = FIELD(leaves), FIELD(secret), FIELD(name), FIELD(address), FIELD(node_id),
	[6] = FIELD(replaces),
};
#undef STRUCT

#define STRUCT wire_renewal
static const struct field renewal[] = {
	[1] = FIELD(generation), FIELD(version), FIELD(needs_cert), FIELD(expiry_s),
};
#undef STRUCT

#define STRUCT wire_roster
static const struct field roster[] = {
	[1] = FIELD_DATA(roster, roster_len), FIELD(cert), FIELD(authority_key),
	[4] = FIELD_DATA(present, present_len), FIELD(seen_at), FIELD(date_s),
};
#undef STRUCT

#define STRUCT wire_snapshot
static const struct field snapshot[] = {
	[1] = FIELD(from), FIELD(to), FIELD(term), FIELD(pos.index), FIELD(pos.term), FIELD(seq),
	[7] = FIELD_DATA(data, len), FIELD(is_bare),
};
#undef STRUCT

#define STRUCT wire_snapshot_ack
static const struct field snapshot_ack[] = {
	[1] = FIELD(from), FIELD(to), FIELD(pos.index), FIELD(pos.term), FIELD(next), FIELD(state),
	[7] = FIELD(sync), FIELD(is_damaged),
};
#undef STRUCT

#define STRUCT wire_watch
static const struct field watch[] = {
	[1] = FIELD(id), FIELD(from_index), FIELD(from_sub), FIELD_STR(prefix), FIELD(stop),
	[6] = FIELD(recent), FIELD(with_silent),
};
#undef STRUCT

#define STRUCT wire_event
static const struct field event[] = {
	[1] = FIELD(index), FIELD(sub), FIELD(kind), FIELD(ino), FIELD(version), FIELD_STR(path),
	[7] = FIELD_STR(old_path), FIELD(parent), FIELD(old_parent), FIELD(session), FIELD(mode),
	[12] = FIELD(owner), FIELD_STR(author), FIELD(has_uid), FIELD(uid), FIELD_STR(program),
	[17] = FIELD_STR(user),
};
#undef STRUCT
static const struct fields event_fields = FIELDS(event, struct wire_event);

#define STRUCT wire_events
static const struct field events[] = {
	[1] = FIELD(id), FIELD_POINTER(events, n, event_fields), FIELD(next_index), FIELD(next_sub),
	[5] = FIELD(lost_from), FIELD(lost_to), FIELD(applied), FIELD(has_leader),
	[9] = FINGERPRINT_FIELDS(state),
};
#undef STRUCT

#define STRUCT wire_room
static const struct field room[] = {
	[1] = FIELD(node_id), FIELD(room), FIELD(sync_us), FIELD(disk_error), FIELD(lacking_bytes),
};
#undef STRUCT

#define STRUCT wire_address
static const struct field address[] = {
	[1] = FIELD(id), FIELD(address),
};
#undef STRUCT
static const struct fields address_fields = FIELDS(address, struct wire_address);

#define STRUCT wire_addresses
static const struct field addresses[] = {
	[1] = FIELD(own), FIELD(is_configured), FIELD_ARRAY(reached, n_reached, address_fields),
};
#undef STRUCT

#define STRUCT wire_incarnation
static const struct field incarnation[] = {
	[1] = FIELD(id), FIELD(incarnation),
};
#undef STRUCT
static const struct fields incarnation_fields = FIELDS(incarnation, struct wire_incarnation);

#define STRUCT wire_comparison
static const struct field comparison[] = {
	[1] = FIELD(challenge), FIELD(echo), FIELD(is_answer), FIELD(term), FIELD(last.index),
	[6] = FIELD(last.term), FIELD(state.pos.index), FIELD(state.pos.term), FIELD(state.digest),
	[10] = FIELD(state.term_id), FIELD(is_damaged), FIELD(is_rolled_back), FIELD(your_term),
	[14] = FIELD(your_held.index), FIELD(your_held.term), FIELD(differs_at), FIELD(has_checked),
	[18] = FIELD(confirms), FIELD(is_diverged),
	[20] = HEALTH_FIELDS(health.),
	[56] = FIELD_ARRAY(voters, n_voters, incarnation_fields),
};
#undef STRUCT

#define STRUCT wire_backup
static const struct field backup[] = {
	[1] = FIELD(id), FIELD(min_index), FIELD(next), FIELD(stop), FIELD(with_history),
};
#undef STRUCT

#define STRUCT wire_backup_part
static const struct field backup_part[] = {
	[1] = FIELD(id), FIELD(code), FIELD(text), FIELD(seq), FIELD_DATA(data, len), FIELD(last),
};
#undef STRUCT

static const struct fields messages[] = {
	[FRAME_HELLO] = FIELDS(hello, struct wire_hello),
	[FRAME_HELLO_REPLY] = FIELDS(hello_reply, struct wire_hello_reply),
	[FRAME_RAFT] = FIELDS(raft, struct raft_msg),
	[FRAME_REQUEST] = FIELDS(request, struct wire_request, .exact = true),
	[FRAME_REPLY] = FIELDS(reply, struct wire_reply),
	[FRAME_KEEP_ALIVE] = FIELDS(number, uint64_t),
	[FRAME_KEEP_ALIVE_REPLY] = FIELDS(keep_alive_reply, struct wire_keep_alive_reply),
	[FRAME_STATUS_REQUEST] = FIELDS(status_request, struct wire_status_request),
	[FRAME_STATUS] = FIELDS(status, struct wire_status),
	[FRAME_ADMIN] = FIELDS(admin, struct wire_admin),
	[FRAME_ADMIN_REPLY] = FIELDS(admin_reply, struct wire_admin_reply),
	[FRAME_SNAPSHOT] = FIELDS(snapshot, struct wire_snapshot),
	[FRAME_SNAPSHOT_ACK] = FIELDS(snapshot_ack, struct wire_snapshot_ack),
	[FRAME_WATCH] = FIELDS(watch, struct wire_watch),
	[FRAME_EVENTS] = FIELDS(events, struct wire_events),
	[FRAME_ROOM] = FIELDS(room, struct wire_room),
	[FRAME_BACKUP] = FIELDS(backup, struct wire_backup),
	[FRAME_BACKUP_PART] = FIELDS(backup_part, struct wire_backup_part),
	[FRAME_ENROLLMENT] = FIELDS(enrollment, struct wire_enrollment),
	[FRAME_RENEWAL] = FIELDS(renewal, struct wire_renewal),
	[FRAME_ROSTER] = FIELDS(roster, struct wire_roster),
	[FRAME_LEASE] = FIELDS(lease, struct wire_lease),
	[FRAME_REVOKE] = FIELDS(revocation, struct wire_revoke),
	[FRAME_ADDRESSES] = FIELDS(addresses, struct wire_addresses),
	[FRAME_COMPARISON] = FIELDS(comparison, struct wire_comparison),
	[FRAME_SPLIT] = FIELDS(split, struct wire_split),
	[FRAME_MOUNT] = FIELDS(mount, struct wire_mount),
	[FRAME_TOP] = FIELDS(top, struct wire_top),
};
/* clang-format on */

/* Encode a request. Its operation is encoded from a separate field table, between the other
 * fields. */
static void put_request(struct buf *b, const struct wire_request *r)
{
	struct fields before = messages[FRAME_REQUEST], after = before;

	before.n = FS_OP_FIELD;
	after.common = 0;
	after.begin = offsetof(struct wire_request, lease);
	after.end = sizeof(*r);
	fields_put(b, &before, r);
	fs_op_put(b, &r->op);
	fields_put(b, &after, r);
}

void wire_put(struct buf *b, enum frame_type type, const void *message)
{
	size_t start = frame_begin(b);

	if (type == FRAME_REQUEST)
		put_request(b, message);
	else
		fields_put(b, &messages[type], message);
	frame_end(b, start, type);
}

static int check_raft(struct raft_msg *m, struct rfs_err *err)
{
	struct raft_entry *entries = (struct raft_entry *)m->entries;

	if (m->kind < RAFT_MSG_PRE_VOTE || m->kind > RAFT_MSG_KIND_MAX)
		return rfs_err_set(err, RFS_ECORRUPT, "raft message of the unknown kind %u",
		                   m->kind);
	if (m->n > 0 && m->kind != RAFT_MSG_APPEND)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "raft message of kind %u must not have entries, but has %zu",
		                   m->kind, m->n);
	if (ckd_add(&(raft_index){}, m->pos.index, m->n))
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "a message with %zu entries after index %llu exceeds the largest index",
		        m->n, (unsigned long long)m->pos.index);
	m->first = m->n > 0 ? m->pos.index + 1 : 0;
	for (size_t i = 0; i < m->n; i++) {
		struct raft_entry *e = &entries[i];

		e->pos.index = m->first + i;
		if (e->kind > RAFT_ENTRY_KIND_MAX)
			return rfs_err_set(err, RFS_ECORRUPT, "entry %llu has the unknown kind %u",
			                   (unsigned long long)e->pos.index, e->kind);
		if (e->len > RAFT_ENTRY_BYTES_MAX)
			return rfs_err_set(
			        err, RFS_ECORRUPT, "entry %llu of %u bytes exceeds the limit of %u",
			        (unsigned long long)e->pos.index, e->len, RAFT_ENTRY_BYTES_MAX);
	}
	return 0;
}

static int check(enum frame_type type, void *message, struct rfs_err *err)
{
	const struct wire_message m = {.type = type, .any = message};

	if (type == FRAME_RAFT)
		return check_raft(message, err);
	if (type == FRAME_REQUEST)
		return fs_op_get(m.request->op_bytes, m.request->op_len,
		                 &((struct wire_request *)message)->op, err);
	if (type == FRAME_SNAPSHOT && (m.snapshot->pos.index == 0 || m.snapshot->pos.term == 0))
		return rfs_err_set(err, RFS_ECORRUPT, "a snapshot message without a log position");
	if (type == FRAME_SNAPSHOT_ACK && m.snapshot_ack->state > WIRE_SNAPSHOT_BUSY)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the answer to a snapshot has the unknown state %u",
		                   m.snapshot_ack->state);
	if (type == FRAME_WATCH && m.watch->prefix.len > FS_PATH_BYTES_MAX)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the path prefix of a watch is too long: %u bytes",
		                   m.watch->prefix.len);
	return 0;
}

void *wire_get(const struct frame *f, struct rfs_err *err)
{
	void *m;

	if (f->type >= sizeof(messages) / sizeof(messages[0]) || messages[f->type].n == 0) {
		(void)rfs_err_set(err, RFS_EPROTO, "received a frame of the unknown type %u",
		                  f->type);
		return NULL;
	}
	m = fields_get_new(f->payload, f->len, &messages[f->type], err);
	if (m == NULL || check((enum frame_type)f->type, m, err) == 0)
		return m;
	free(m);
	return NULL;
}

const char *wire_link_fault_name(uint32_t fault)
{
	switch (fault) {
	case WIRE_LINK_GOOD: return "none";
	case WIRE_LINK_DROPS_LARGE: return "drops large packets";
	case WIRE_LINK_BREAKS: return "keeps breaking";
	case WIRE_LINK_LOSES: return "loses packets";
	case WIRE_LINK_SLOW: return "too slow";
	default: return "unknown"; /* from a later release */
	}
}
