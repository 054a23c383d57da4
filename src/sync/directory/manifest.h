/* A *manifest* lists a tree of files: either a version from the cluster, or the current contents of DIR, the local
 * directory in `raftctl sync KEY DIR`. In the list, each directory is immediately followed by everything below it. The
 * first entry is the top directory, whose path is "". */
#ifndef RFS_SYNC_DIRECTORY_MANIFEST_H
#define RFS_SYNC_DIRECTORY_MANIFEST_H

#include "pack.h"

struct entry {
	char *path;
	struct disk_attr attr;
	struct blob data; /* the file's contents, or the target of a symbolic link */
	/* A hash of metadata such as the inode number and the ctime, or 0 if unknown. As long as this hash stays the
	 * same, the file is unchanged, and its contents need not be read again. */
	uint64_t stamp;

	/* Used only in the manifest of a version: */
	/* The file's mode in the cluster. If the file has an ACL, the group bits are reduced to what the ACL grants the
	 * owning group. */
	uint32_t source_mode;
	/* This entry is a directory that already existed on this host, and belongs to the user. sync neither changes
	 * its attributes nor removes it. */
	bool is_borrowed;

	/* Used only in the manifest of the local directory's current contents: */
	uint64_t ino;
	int64_t mtime_s;
};

struct manifest {
	struct entry *at;
	size_t n, cap;
	/* Where this manifest is stored in the state file (pack.h). Each blob (byte range) holds several entries,
	 * except for the last blob, which lists the other blobs. */
	struct blobs pages;
};

/* Append an entry. Takes ownership of `e.path`. */
void manifest_add(struct manifest *m, struct entry e);
void manifest_add_copy(struct manifest *m, const struct entry *e);
void manifest_sort(struct manifest *m);
void manifest_free(struct manifest *m);
struct entry *manifest_find(const struct manifest *m, const char *path); /* NULL if not found */
struct entry *manifest_find_parent(const struct manifest *m, const char *path);
bool manifest_is_equal(const struct manifest *a, const struct manifest *b);

/* These three functions return false if an entry is NULL. */
bool entry_is_dir(const struct entry *e);
bool entry_is_equal(const struct entry *a, const struct entry *b);
bool entry_contains(const struct entry *dir, const char *path);

/* Write `m` to the state file, in pages of several entries. `base` is a manifest that is already stored. Pages that `m`
 * has in common with `base` are shared, and are not written again. */
[[nodiscard]] int manifest_save(struct manifest *m, const struct manifest *base, struct pack *p);
[[nodiscard]] int manifest_load(struct manifest *m, struct blob last_page, const struct pack *p);

#endif
