/* What the pack contains: the report, and the copies (src/sync/shell.h). Copies share the files that they have in common.
 * A change is durable after copies_commit(). Errors: those of pack.h. */
#ifndef RFS_RAFTCTL_SYNC_COPIES_H
#define RFS_RAFTCTL_SYNC_COPIES_H

#include "manifest.h"

#define COPIES_MAX 16u
/* The number of a copy that is kept only because DIR may still have its files. */
#define COPY_RETIRED UINT64_MAX

struct copy {
	uint64_t number;
	/* Set before the first of its files enters DIR, and cleared after the last one has left. So these copies list the
	 * names that belong to sync, also after a crash. */
	bool is_in_dir;
	struct manifest files;
};

struct copies {
	struct copy at[COPIES_MAX];
	size_t n;
	struct buf report;
	uint32_t uid;              /* of the sync that has written the pack */
	uint64_t key;              /* a hash of KEY, or 0 */
	uint64_t dir_id, spare_id; /* the disk_identity() of the directories that sync has filled */
	struct disk_attr closed;   /* of DIR, if the user had closed it to others; otherwise zero */
	uint64_t rollback_bytes;   /* the reserve */
	uint64_t
	        reloaded_hash; /* of DIR, if the last reload has changed it (drift.h); otherwise 0 */
	bool was_damaged;      /* the list of names was lost, and no version has passed since */

	struct pack pack;
	struct buf committed;
};

/* Call copies_free() also after an error. */
int copies_open(struct copies *c, int fd);
void copies_free(struct copies *c);
int copies_commit(struct copies *c);
/* Commit, erase all that no copy uses, and allocate the reserve as far as possible. */
int copies_sweep(struct copies *c);

struct copy *copies_find(struct copies *c, uint64_t number); /* or NULL */
/* A missing copy has an empty manifest. */
const struct manifest *copies_get_files(struct copies *c, uint64_t number);
size_t copies_count_in_dir(const struct copies *c);
/* The entry by which sync has put `path` into DIR, or NULL. */
const struct entry *copies_find_own(const struct copies *c, const char *path);
/* An entry with the path of `e`, and with its stamp or its contents; or NULL. */
const struct entry *copies_find_stamp(const struct copies *c, const struct entry *e);
const struct entry *copies_find_contents(const struct copies *c, const struct entry *e);

/* Add a copy, or replace one. Takes `files`, also after an error. */
int copies_add(struct copies *c, uint64_t number, struct manifest *files);
/* The same for files that are still in the local directory `top`. -EAGAIN: one differs from its entry. */
int copies_import(struct copies *c, uint64_t number, struct manifest *files, int top);
/* Verify the contents of `e`. If they are damaged, restore them from the local directory `top`. */
int copies_heal(struct copies *c, const struct entry *e, int top);
/* Returns whether two copies have the same files. `older` then gets the newer stamps, so that nothing is fetched twice. */
bool copies_merge_if_equal(struct copies *c, uint64_t newer, uint64_t older);
void copies_retire(struct copies *c, uint64_t number);
/* Record that DIR has the files of no other copy. */
void copies_note_shown(struct copies *c, uint64_t number);

#endif
