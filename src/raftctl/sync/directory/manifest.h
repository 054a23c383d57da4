/* A *manifest* lists a tree of files: a version, or what DIR has. Each directory is directly followed by all that it
 * contains. The first entry is the top directory, with the path "". */
#ifndef RFS_RAFTCTL_SYNC_MANIFEST_H
#define RFS_RAFTCTL_SYNC_MANIFEST_H

#include "pack.h"

struct entry {
	char *path;
	struct disk_attr attr;
	struct blob data; /* the contents, or the target of a link */
	uint64_t stamp;   /* changes whenever the file does, in the cluster or in DIR; 0: unknown */

	/* Only for a version: */
	uint32_t source_mode; /* in the cluster, limited by the ACL */
	bool is_borrowed;     /* a directory of the user, which sync neither changes nor removes */

	/* Only for DIR: */
	uint64_t ino;
	int64_t mtime_s;
};

struct manifest {
	struct entry *at;
	size_t n, cap;
	struct blobs pages; /* where the pack has it; the last one lists the others */
};

/* Takes `e.path`. */
void manifest_add(struct manifest *m, struct entry e);
void manifest_add_copy(struct manifest *m, const struct entry *e);
void manifest_sort(struct manifest *m);
void manifest_free(struct manifest *m);
struct entry *manifest_find(const struct manifest *m, const char *path); /* or NULL */
struct entry *manifest_find_parent(const struct manifest *m, const char *path);
bool manifest_is_equal(const struct manifest *a, const struct manifest *b);

/* These return false for NULL. */
bool entry_is_dir(const struct entry *e);
bool entry_is_equal(const struct entry *a, const struct entry *b);
bool entry_contains(const struct entry *dir, const char *path);

/* Write `m` to the pack. The pages that it has in common with `base` are not written again. */
int manifest_save(struct manifest *m, const struct manifest *base, struct pack *p);
int manifest_load(struct manifest *m, struct blob last_page, const struct pack *p);

#endif
