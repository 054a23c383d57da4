/* While a log entry is applied, the parts of the store note here which records they change. At the end of the entry,
 * past/keep.c decides whether the history gets new points, and saves the old values of the noted records there. */
#ifndef RFS_STORE_RECORDS_NOTES_H
#define RFS_STORE_RECORDS_NOTES_H

#include "state.h"

/* Pass this to store_note() as `zone` to save the record's old value even in a directory whose history is turned
 * off. */
#define STORE_ZONE_ALWAYS UINT64_MAX

/* How often the inodes that a log entry changes have changed recently (older/pace.c). This distinguishes changes made
 * by people from changes made by programs. If an entry changes several inodes, the highest value applies. */
enum store_pace {
	PACE_NONE,  /* the entry has changed nothing that users see */
	PACE_HOT,   /* a program changes the inode again and again */
	PACE_QUICK, /* the inode is in a long series of changes without a pause */
	PACE_WARM,  /* the inode changes at human pace, but often */
	PACE_CALM,
};

struct store_note {
	/* The position of this change among the engine's uncommitted changes, where the record's old value can be
	 * read. */
	size_t change;
	enum record_kind kind;
	uint64_t first, second, zone;
	/* For an inode, its version before this change: the index of the log entry that changed it last. It is 0 if
	 * that is not known, and for other kinds of records. */
	uint64_t changed_at;
	uint64_t ended_at; /* for a chunk: store_content.ended_at */
	/* Users do not see this change, for instance because it only frees what an earlier entry removed. */
	bool is_cleanup;
	/* Copies of store_notes.tree_job and store_notes.owner from the time of this change. */
	uint64_t tree_job, owner;
};

/* The newest file version that the current log entry has overwritten, among those written by another job (terminal or
 * script). */
struct store_replaced {
	uint64_t version; /* log index of the entry that wrote this version; 0: none */
	struct record_source source;
	uint64_t author;
};

struct store_notes {
	struct store_note *at;
	size_t n, cap;
	enum store_pace pace;
	/* True if the changes currently being made are visible to users. False while removed files are being freed. */
	bool is_visible;
	/* The id of the job that is charged for the old values that are being saved (see past_owner_of()). If the log
	 * entry is freeing files that were removed earlier, this is the job that removed them. */
	uint64_t owner;
	/* While a large removed tree is being freed, the id of the job (terminal or script) that removed it; otherwise
	 * 0. */
	uint64_t tree_job;
	/* A large removal deletes names at once, and later log entries update the inodes. During such an update, this
	 * is the log index of the removal; otherwise it is 0. */
	uint64_t unlinked_at;
	/* The next free inode number, as it was before the current log entry. */
	uint64_t next_ino;
	/* A whole snapshot may contain the file contents whose numbers are below this one. */
	uint64_t snapshot_next_ino;
	/* The inode that was changed last, and the version that it had before that change. */
	uint64_t touched_ino, touched_version;
	/* The same for the last two regular files, the newest first: a rename can change two. */
	struct store_touched_file {
		uint64_t ino, previous_version;
		raft_index index; /* of the change */
	} touched_files[2];
	struct store_replaced of_other_job;
	/* The newest file version that the current log entry has overwritten, among those written by earlier commands
	 * of the same terminal or script. It is a log index, or 0 if there is none. */
	uint64_t own_version;
	/* The newest file version (a log index) that the current log entry has overwritten, among those that may
	 * contain the work of any job, not just of the current job or the one in `of_other_job`. This covers versions
	 * of directories, and versions written by a third or an unknown job. */
	uint64_t shared_version;
};

static inline bool store_keeps_past(const struct store *s)
{
	return s->settings.mode == PAST_ON || s->settings.mode == PAST_METADATA;
}

/* The size of the largest file whose contents the history keeps for the tree at the log index `point`, which may be
 * PAST_NOW. */
static inline uint64_t store_past_content_max(const struct store *s, uint64_t point)
{
	return s->settings.large_from != 0 && point >= s->settings.large_from
	               ? PAST_LARGE_BYTES_MAX
	               : PAST_CONTENT_BYTES_MAX;
}

/* Tell the history that a record has changed, so that it saves the old value. Call this directly after the record with
 * the key (kind, first, second) was written or deleted. `zone` is that of the record's inode, and selects the history
 * mode. Call this only for inodes, names, hard links, chunks and extended attributes. */
void store_note(struct store *s, enum record_kind kind, uint64_t first, uint64_t second,
                uint64_t zone);
/* store_note() for a file chunk, if the history or a snapshot keeps it. */
void store_note_chunk(struct store *s, uint64_t content, uint64_t chunk, uint64_t zone,
                      uint64_t ended_at);

/* Note that the current log entry overwrites a file version, which the history may want to keep. The user command
 * `source` wrote that version at the log index `version`. */
void store_note_replaced(struct store *s, uint64_t version, const struct record_source *source,
                         uint64_t author);
/* Like store_note_replaced(), for the version that the inode `n` had before the current entry. */
void store_note_replaced_inode(struct store *s, const struct store_inode *n);
/* Note that the current log entry may overwrite any of the changes made since the newest history point. Use this when
 * the overwritten versions cannot be identified individually. */
void store_note_replaced_any(struct store *s);

#endif
