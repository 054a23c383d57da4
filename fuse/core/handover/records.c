/* Lists the fields of each record in which a mount saves its state for the next raftfs process. */
#include "records.h"

/* Describes a member of type int, pid_t or an enum as a field of 32 bits. */
#define FIELD_INT(m) FIELD_(FIELD_U32, m, sizeof(uint32_t), 0, NULL)

/* Describes the 15 members of the struct fs_attr `a` in a table of fields. They get the field numbers 32 to 46. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `a` is the name of a member */
#define ATTR_FIELDS(a)                                                                             \
	[32] = FIELD(a.ino), FIELD(a.version), FIELD(a.size), FIELD(a.blocks), FIELD(a.rdev),      \
	FIELD(a.mode), FIELD(a.nlink), FIELD(a.uid), FIELD(a.gid), FIELD(a.atime_ns),              \
	FIELD(a.mtime_ns), FIELD(a.ctime_ns), FIELD(a.owner), FIELD(a.ttl_s), FIELD(a.limit)
/* NOLINTEND(bugprone-macro-parentheses) */

#define STRUCT mount
static const struct field mount_list[] = {
        [1] = FIELD(view.root),
        [2] = FIELD(started_s),
        [3] = FIELD(last_handle),
        [4] = FIELD(in_use.id),
        [5] = FIELD(in_use.seen),
        [6] = FIELD(in_use.is_pruned),
        [7] = FIELD(in_use.files.disks_full),
        [8] = FIELD(top.has_attr),
        /* 9 is retired */
        [10] = FIELD(has_byte_locks),
        [11] = FIELD(locks_seq),
        [12] = FIELD(pages.all_revoked_ms),
        [13] = FIELD(last_error_uid),
        [14] = FIELD(last_error_ns),
        /* 15 is retired */
        [16] = FIELD(first_stale_index),
        [17] = FIELD(notify_counts.reported),
        [18] = FIELD(notify_counts.dropped),
        [19] = FIELD(notify_counts.last_index),
        [20] = FIELD(kernel_cache.until_ms),
        [21] = FIELD(kernel_cache.moved_until_ms),
        [22] = FIELD_STR(notify_closes),
        [23] = FIELD(kernel_inodes.n_losses),
        [24] = FIELD(lost.has_root),
        [25] = FIELD(n_lost_locks),
        [26] = FIELD(top.space.bytes_total),
        [27] = FIELD(top.space.bytes_free),
        [28] = FIELD(top.space.inodes_used),
        [29] = FIELD(last_break_index),
        ATTR_FIELDS(top.attr),
};
#undef STRUCT

#define STRUCT saved_bytes
static const struct field bytes_list[] = {
        [1] = FIELD_DATA(p, len),
        [2] = FIELD(number),
        [3] = FIELD(parent),
        [4] = FIELD_STR(commands),
        [5] = FIELD_STR(lost_lock_lines),
        [6] = FIELD_STR(seen),
};
#undef STRUCT

#define STRUCT last_lookup
static const struct field lookup_list[] = {
        [1] = FIELD_INT(pid),
        [2] = FIELD(ino),
        [3] = FIELD(at_ms),
        [4] = FIELD(is_removed),
        /* 5 is retired */ ATTR_FIELDS(attr),
};
#undef STRUCT

#define STRUCT timed_reply
static const struct field timed_reply_list[] = {
        [1] = FIELD_INT(tid),
        [2] = FIELD(inode),
        [3] = FIELD(name),
        [4] = FIELD(at_ms),
};
#undef STRUCT

#define STRUCT found_file
static const struct field found_file_list[] = {
        [1] = FIELD_INT(pid),
        [2] = FIELD(name),
        [3] = FIELD(ino),
        [4] = FIELD(at_ms),
};
#undef STRUCT

#define STRUCT last_lock
static const struct field locker_list[] = {
        [1] = FIELD_INT(pid),
        [2] = FIELD(seq),
};
#undef STRUCT

#define STRUCT past_walk_of_thread
static const struct field walk_list[] = {
        [1] = FIELD_INT(tid),   [2] = FIELD(time_hash), [3] = FIELD(point),
        [4] = FIELD(first_dir), [5] = FIELD(used_ms),
};
#undef STRUCT

#define STRUCT removed_file
static const struct field removed_file_list[] = {
        [1] = FIELD(ino),
        [2] = FIELD(bytes),
};
#undef STRUCT

#define STRUCT saved_kernel_inode
static const struct field kernel_inode_list[] = {
        [1] = FIELD(k.ino),
        [2] = FIELD(k.n_lookups),
        [3] = FIELD(k.opened_without_name),
        [4] = FIELD(k.point),
        [5] = FIELD(k.past_base),
        [6] = FIELD(k.is_lost),
        [7] = FIELD(k.kept_name.dir),
        [8] = FIELD(k.kept_name.object),
        [9] = FIELD(k.kept_name.at_ms),
        ATTR_FIELDS(dir),
};
#undef STRUCT

#define STRUCT inode
static const struct field inode_list[] = {
        [1] = FIELD(ino),           [2] = FIELD(nameless),    [3] = FIELD(kept),
        [4] = FIELD(may_be_owned),  [5] = FIELD(owning_uid),  [6] = FIELD(kernel_size),
        [7] = FIELD(closed_index),  [8] = FIELD(has_no_name), [9] = FIELD(has_lost_name_in_outage),
        [10] = FIELD(broken_index),
};
#undef STRUCT

#define STRUCT file
static const struct field file_list[] = {
        [1] = FIELD(handle),
        [2] = FIELD_INT(flags),
        [3] = FIELD_INT(pid),
        [4] = FIELD(uid),
        [5] = FIELD(is_released),
        [6] = FIELD(end_offset),
        [7] = FIELD(reading.version),
        [8] = FIELD(reading.next),
        [9] = FIELD(reading.locks_seq),
        [10] = FIELD(reading.is_outdated),
        [11] = FIELD_INT(truncation.state),
        [12] = FIELD(truncation.version),
        [13] = FIELD(truncation.size),
        [14] = FIELD(truncation.mtime_ns),
        [16] = FIELD(truncation.lock_is_lost),
        [18] = FIELD(truncation.capability_asked),
        /* 15, 17, and 19 to 23 are retired */
        [29] = FIELD(lacks_write),
        [30] = FIELD(truncation.shown_ns),
        [31] = FIELD(copying.target),
        [32] = FIELD(copying.start),
        [33] = FIELD(copying.next),
        [34] = FIELD(copying.copied),
        [35] = FIELD(copying.ends_until_ms),
        [36] = FIELD(command.last_ms),
        [37] = FIELD(command.has_changed),
        [38] = FIELD(command.is_temporary),
        COMMAND_REF_FIELDS(39, command.ref),
        [44] = FIELD_INT(deferred_errno),
        /* 43 and 45 are retired */
        [46] = FIELD(directory),
        [47] = FIELD(was_listed),
        [48] = FIELD(truncation.may_overwrite),
        [49] = FIELD(reading.start),
        [50] = FIELD(text_ino),
        [51] = FIELD_INT(mapper),
        [52] = FIELD(was_read),
};
#undef STRUCT

#define STRUCT saved_lock
static const struct field lock_list[] = {
        [1] = FIELD(handle),
        [2] = FIELD(lock.owner),
        [3] = FIELD(lock.bytes),
        [4] = FIELD(lock.lost),
        /* 5 is retired */
        [6] = FIELD_INT(lock.pid),
        [7] = FIELD(lock.token),
        [8] = FIELD(lock.is_shared),
        [9] = FIELD(is_broken),
        [10] = FIELD(lock.loss_is_reported),
        [11] = FIELD_STR(ranges),
        [12] = FIELD(has_ranges),
        [13] = FIELD(lock.is_unclaimed),
        [14] = FIELD(lock.confirmed_index),
        [15] = FIELD(lock.since_index),
        [16] = FIELD_STR(marked_handles),
        [17] = FIELD(lock.released_after),
};
#undef STRUCT

#define STRUCT saved_optimistic_lock
static const struct field optimistic_lock_list[] = {
        [1] = FIELD(handle),       [2] = FIELD(lock.owner), [3] = FIELD(lock.bytes),
        [4] = FIELD_INT(lock.pid), [5] = FIELD(lock.start), [6] = FIELD(lock.end),
        [7] = FIELD(lock.version), [8] = FIELD(lock.size),  [9] = FIELD(lock.mtime_ns),
        [10] = FIELD_STR(copy), /* 11 is retired */
};
#undef STRUCT

#define STRUCT saved_pages
static const struct field pages_list[] = {
        [1] = FIELD(pages.version),     [2] = FIELD(pages.is_writable), [3] = FIELD(pages.was_read),
        [4] = FIELD(pages.must_remove), [5] = FIELD(pages.revoked_ms),  [6] = FIELD_STR(digests),
};
#undef STRUCT

#define BYTES_FIELDS FIELDS(bytes_list, struct saved_bytes)

static const struct fields by_kind[] = {
        [RECORD_MOUNT] = FIELDS(mount_list, struct mount),
        [RECORD_ROOT_ACL] = BYTES_FIELDS,
        [RECORD_LAST_ERROR] = BYTES_FIELDS,
        [RECORD_LAST_ERROR_NAMELESS] = BYTES_FIELDS,
        [RECORD_LOOKUP] = FIELDS(lookup_list, struct last_lookup),
        [RECORD_FOUND_FILE] = FIELDS(found_file_list, struct found_file),
        [RECORD_LOCKER] = FIELDS(locker_list, struct last_lock),
        [RECORD_WALK] = FIELDS(walk_list, struct past_walk_of_thread),
        [RECORD_REMOVED_FILE] = FIELDS(removed_file_list, struct removed_file),
        [RECORD_KERNEL_INODE] = FIELDS(kernel_inode_list, struct saved_kernel_inode),
        [RECORD_NAME] = BYTES_FIELDS,
        [RECORD_INODE] = FIELDS(inode_list, struct inode),
        [RECORD_FILE] = FIELDS(file_list, struct file),
        [RECORD_FILE_TEXT] = BYTES_FIELDS,
        [RECORD_FILE_READING] = BYTES_FIELDS,
        [RECORD_LOCK] = FIELDS(lock_list, struct saved_lock),
        [RECORD_PAGES] = FIELDS(pages_list, struct saved_pages),
        [RECORD_CLEAN_PAGE] = BYTES_FIELDS,
        [RECORD_REQUESTS] = BYTES_FIELDS,
        [RECORD_CLIENT] = BYTES_FIELDS,
        [RECORD_NEEDS_1_3] = BYTES_FIELDS,
        [RECORD_NEEDS_2_0] = BYTES_FIELDS,
        [RECORD_TIMED_REPLY] = FIELDS(timed_reply_list, struct timed_reply),
        [RECORD_OPTIMISTIC_LOCK] = FIELDS(optimistic_lock_list, struct saved_optimistic_lock),
};

const struct fields *record_fields(unsigned kind)
{
	if (kind >= sizeof(by_kind) / sizeof(by_kind[0]) || by_kind[kind].list == NULL)
		return NULL;
	return &by_kind[kind];
}
