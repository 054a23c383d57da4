/* The contents of sync's state file (pack.h): this host's status report, and the *copies*. A copy is one version of the
 * synced directory, stored on this host. A file that is identical in several copies is stored only once.
 *
 * Changes become durable with copies_commit(). Errors: those of pack.h. */
#ifndef RFS_SYNC_DIRECTORY_COPIES_H
#define RFS_SYNC_DIRECTORY_COPIES_H

#include "manifest.h"

#define COPIES_MAX 16u
/* The value of copy.number for a *retired* copy: a stored version that will not be used again. sync keeps a retired
 * copy only while the local directory may still contain files of that version. sync needs the copy to know which files
 * to remove. */
#define COPY_RETIRED UINT64_MAX

struct copy {
	uint64_t number;
	/* Whether the local directory DIR may contain files of this copy. sync sets this flag before it writes the
	 * first of these files, and clears the flag after it has removed the last one. So even after a crash, every
	 * file that sync put into DIR is listed in a copy with this flag. */
	bool is_in_dir;
	struct manifest files;
};

struct copies {
	struct copy at[COPIES_MAX];
	size_t n;
	struct buf report;
	uint32_t uid; /* the user id of the sync process that wrote the state file */
	/* A hash of KEY, the path of the cluster's directory that is synced; 0 if not recorded yet. */
	uint64_t key;
	/* The disk_identity() values of the local directory (`dir_id`), and of the new directory (STATE_SPARE) that is
	 * about to replace it (`spare_id`). sync uses these values to check whether a directory is one that sync
	 * filled, or one of the user's own. */
	uint64_t dir_id, spare_id;
	/* The original owner and mode of the local directory, if its mode denied access to "others" before sync first
	 * filled it. Otherwise zero. */
	struct disk_attr closed;
	uint64_t rollback_bytes; /* the disk space that is reserved for a rollback */
	/* If the user's reload command (--exec) modified the local directory when it last ran, this is a hash of the
	 * modified contents (drift.h). Otherwise it is 0. */
	uint64_t reloaded_hash;
	/* The state file was found to be corrupt. The flag stays set until the next version has passed its test on this
	 * host. */
	bool was_damaged;

	struct pack pack;
	struct buf committed;
};

/* Load the copies from the state file `fd`. Call copies_free() even if this fails. */
[[nodiscard]] int copies_open(struct copies *c, int fd);
void copies_free(struct copies *c);
[[nodiscard]] int copies_commit(struct copies *c);
/* Call copies_commit(), and erase all data in the state file that no copy refers to. Then preallocate disk space for a
 * rollback, as far as the disk allows. */
[[nodiscard]] int copies_sweep(struct copies *c);

struct copy *copies_find(struct copies *c, uint64_t number); /* NULL if no copy has that number */
/* Returns the files of a copy, or an empty manifest if no copy has that number. */
const struct manifest *copies_get_files(struct copies *c, uint64_t number);
size_t copies_count_in_dir(const struct copies *c);
/* If sync created the file `path` in the local directory, returns that file's entry in the stored version that it came
 * from. Otherwise returns NULL. */
const struct entry *copies_find_own(const struct copies *c, const char *path);
/* Search the stored copies for an entry with the same path as `e`. copies_find_stamp() also requires the same `stamp`
 * (a hash of the metadata), and copies_find_contents() the same contents. Both return NULL if there is none. */
const struct entry *copies_find_stamp(const struct copies *c, const struct entry *e);
const struct entry *copies_find_contents(const struct copies *c, const struct entry *e);

/* Add a copy, replacing any copy with the same number. Takes ownership of `files`, even on failure. */
[[nodiscard]] int copies_add(struct copies *c, uint64_t number, struct manifest *files);
/* Like copies_add(), but reads the contents of the files from the local directory `top`. Returns -EAGAIN if the
 * contents of a file in `top` no longer match its entry in `files`. */
[[nodiscard]] int copies_import(struct copies *c, uint64_t number, struct manifest *files, int top);
/* Verify the contents that the state file stores for the file `e`. If they are damaged, read them again from the file
 * with the same path below the local directory `top`. */
[[nodiscard]] int copies_heal(struct copies *c, const struct entry *e, int top);
/* Returns whether the stored versions with the numbers `newer` and `older` have identical files. If so, `older` takes
 * over the metadata hashes (entry.stamp) of `newer`. If `older` kept its outdated hashes, the next download would fetch
 * unchanged files again. */
bool copies_merge_if_equal(struct copies *c, uint64_t newer, uint64_t older);
void copies_retire(struct copies *c, uint64_t number);
/* Record that the local directory contains no files of any stored version other than the one with this `number`. */
void copies_note_shown(struct copies *c, uint64_t number);

#endif
