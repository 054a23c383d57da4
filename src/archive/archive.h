/* Copy files between the cluster and a directory or a tar file. "-" is a tar file on standard input
 * or output.
 *
 * A struct archive_entry of libarchive describes each file. Its path is relative to the copied
 * directory, which itself has the path ".". Access control lists are extended attributes in it, as
 * they are in the cluster. Functions that return int return 0, or set copying.failure and return its code.
 *
 * archive_export() and archive_import() are the procedures. `deploy` reads its source with the same code, between
 * archive_begin() and archive_end().
 *
 *   archive.c             begins and ends a copy, and has what both directions share
 *   archive_export.c      reads the cluster, and passes each file to a struct archive_sink:
 *   archive_to_dir.c        a directory
 *   archive_to_tar.c        a tar file
 *   archive_import.c      stores in the cluster each file that one of these reads:
 *   archive_from_dir.c      a directory
 *   archive_from_tar.c      a tar file
 *   archive_file.c        replaces the previous tar file in one step
 *   archive_kind.c        tells directories and tar files apart by their names
 *   archive_preview.c     finds the files that an import will replace
 *   archive_acl.c         converts access control lists to and from those of tar files
 *   archive_keys.c        keeps the keys of etcd's API and their spellings */
#ifndef RFS_ARCHIVE_ARCHIVE_H
#define RFS_ARCHIVE_ARCHIVE_H

#include <archive.h>
#include <archive_entry.h>
#include <jansson.h>
#include "../cluster/explain.h"
#include "../cluster/local/value.h"
#include "../cluster/moment.h"
#include "../plan/plan.h"

/* One export, import or deployment. The caller sets the members up to `keeps_privileges`, and in `plan` only the user.
 * At the end, it frees `plan` and `failure`. */
struct copying {
	struct cluster *cluster;
	/* Keeps the session alive while a tar file is read from a pipe. NULL if the cluster has no connection. */
	struct connection *connection;
	struct plan plan; /* import and deploy: the risks */
	const char *path; /* of the directory or the tar file */
	/* export: copy only the file with this name, into a directory that need not be empty;
	 * NULL: all files */
	const char *only;
	bool keeps_privileges; /* see archive_export() */

	struct failure failure;
	bool is_tar;
	int home_fd;  /* the working directory before the copy; -1: not open */
	char *locale; /* LC_CTYPE before the copy; NULL: the copy has not begun */
	struct archive *archive;          /* the open tar file */
	int write_error;                  /* export: the errno of a failed write to it */
	struct archive_file *file;        /* export: where it is written; `archive` owns this */
	struct tar_stream *stream;        /* export: `archive` owns this too */
	json_t *first_names;              /* maps "DEVICE:INODE" to a path: see archive_link() */
	struct read_ahead *ahead;         /* export */
	struct moment moment;             /* export */
	struct buf key;                   /* of the file that is being copied */
	size_t root_len;  /* length of the key of the copied directory; 0: the top directory */
	bool is_in_table; /* export: `key` is in the table of keys, and not below that directory */
	int top_fd;       /* export: the directory x->path; -1: not open */
	bool made_top;    /* this run has created the directory that it copies to */
	/* The copied directory, as closed as its parents make it. In an import, only a tar file's entry "." sets it. */
	struct fs_attr top;
	/* How much was copied. */
	uint64_t files, directories, links, others, bytes, skipped;
	uint64_t missing; /* see archive_missing() */
	uint64_t closed;  /* directories that export may not read */
	uint64_t unkept;  /* export --at: files and directories that the history lacks */
	/* What export leaves out on purpose: numbers of files. */
	uint64_t unprivileged, devices, vanishing, other_owners;
	uint64_t acls; /* import: files with an access control list */
};

/* ---- archive_kind.c ---- */

/* Set x->is_tar from the ending of x->path, in any case, unless that is an existing directory.
 * Refuses the endings of other archives. */
[[nodiscard]] int archive_choose_kind(struct copying *x);
/* Returns the ARCHIVE_FILTER_* for the name of a tar file that archive_choose_kind() has accepted. */
int archive_filter_of_path(const char *path);

/* ---- archive_export.c, archive_to_dir.c and archive_to_tar.c ---- */

/* Export all files below `key` to the directory or tar file x->path. An existing directory
 * must be empty. Other clients may change files meanwhile.
 *
 * Any client of the cluster can create a set-user-ID file that belongs to root. If root exported
 * it, every user of this host could become root. So set-user-ID and set-group-ID bits of files,
 * file capabilities and device nodes are exported only with x->keeps_privileges. */
[[nodiscard]] int archive_export(struct copying *x, const char *key);

/* Where an export goes. The files of a directory come between its `add` and its `leave`. `open` and
 * `close` do the same for the copied directory itself. */
struct archive_sink {
	int (*open)(struct copying *x, struct archive_entry *top);
	int (*add)(struct copying *x, struct archive_entry *e, const struct cluster_value *v);
	int (*leave)(struct copying *x, struct archive_entry *dir); /* may be NULL */
	int (*close)(struct copying *x, struct archive_entry *top);
};
extern const struct archive_sink archive_to_dir, archive_to_tar;

/* ---- archive_import.c, archive_from_dir.c and archive_from_tar.c ---- */

/* Import all files of the directory or tar file x->path below `key`. Replaces existing
 * files after plan_confirm(), but not directories. */
[[nodiscard]] int archive_import(struct copying *x, const char *key);

/* Where the files of an import go. */
struct archive_importer {
	/* Store one file. `fd` has the contents of a regular file that is no hard link, from offset 0. */
	int (*add)(void *ctx, struct archive_entry *e, int fd);
	/* Unless `preview` is NULL, it gets all files first, and then `confirm` is called. */
	int (*preview)(void *ctx, struct archive_entry *e);
	int (*confirm)(void *ctx);
	/* Whether to leave out a file or directory without reading it. May be NULL. */
	bool (*skips)(void *ctx, struct archive_entry *e);
	void *ctx;
	/* Not 0: `add` changes nothing yet, and refuses larger files without reading them. A tar file is then
	 * read once, and only into memory. */
	uint64_t bytes_max;
};
/* Call im->add() for each file of the open directory or tar file `fd`. Without im->bytes_max, a tar file is
 * checked completely before the first call. */
[[nodiscard]] int archive_from_dir(struct copying *x, const struct archive_importer *im, int fd);
[[nodiscard]] int archive_from_tar(struct copying *x, const struct archive_importer *im, int fd);

static inline int archive_read_source(struct copying *x, const struct archive_importer *im, int fd)
{
	return x->is_tar ? archive_from_tar(x, im, fd) : archive_from_dir(x, im, fd);
}

/* ---- archive_preview.c ---- */

/* Pass the files of an import to archive_preview_add(), and then ask the user. `lookup` finds the
 * cluster's file for `e`, whose key is x->key. */
struct archive_preview *archive_preview_new(struct copying *x);
[[nodiscard]] int archive_preview_add(struct archive_preview *p, struct archive_entry *e,
                                      const struct fs_op *lookup);
[[nodiscard]] int archive_preview_confirm(struct archive_preview *p);
void archive_preview_free(struct archive_preview *p);

/* ---- archive_acl.c ---- */

/* Add the access control lists in the extended attributes of `e` in the form that tar programs
 * know. The group bits of the mode become the rights that the group really has. */
void archive_acl_to_tar(struct archive_entry *e);
/* Add the lists of a tar file as extended attributes, unless `e` has these. Returns NULL, or why
 * that is impossible. */
const char *archive_acl_from_tar(struct archive_entry *e);
/* Find an extended attribute of `e`; NULL: it has none. Restarts archive_entry_xattr_next(). */
const void *archive_find_xattr(struct archive_entry *e, const char *name, size_t *len);

/* ---- archive_keys.c; these functions return errors as cluster_wait() does ---- */

#define ARCHIVE_KEYS_DIR ".raft-keys" /* in the top directory of a copy */

enum archive_key_kind {
	ARCHIVE_ORDINARY,
	ARCHIVE_TABLE,    /* the directory ARCHIVE_KEYS_DIR */
	ARCHIVE_TREE_KEY, /* an ordinary file with a spelling */
	/* An import stores the next two kinds last, in this order: */
	ARCHIVE_TABLE_KEY, /* it would otherwise take the path of an ordinary file */
	ARCHIVE_NO_KEY,    /* it is no key only because other keys are beside it */
};

/* Add to `e` how etcd's API knows the current file, which is the regular file `ino`. */
[[nodiscard]] int archive_describe_key(struct copying *x, struct archive_entry *e, uint64_t ino);
enum archive_key_kind archive_key_kind(struct archive_entry *e);
bool archive_is_key_xattr(const char *name); /* archive_describe_key() has added it */
/* ETCD_BARE or ETCD_SLASH, if the file was exactly such a key; otherwise ETCD_EITHER. */
enum etcd_spelling archive_exact_spelling(struct archive_entry *e);
/* Whether the key also answers to its spelling if the copy loses that attribute. */
bool archive_has_loose_spelling(struct archive_entry *e);
/* Store the current file through the API. *ino is its file; 0: archive_missing() was called. */
[[nodiscard]] int archive_put_key(struct copying *x, struct archive_entry *e,
                                  const struct buf *value, uint64_t *ino);

/* ---- archive.c: functions for export and import ---- */

/* Prepare to copy the cluster's directory `key`. Until archive_end(), the process has the C locale, and may have
 * another working directory. Call archive_end() even after a failure; it fails if the copy has failed or is
 * incomplete. */
[[nodiscard]] int archive_begin(struct copying *x, const char *key, bool is_import);
[[nodiscard]] int archive_end(struct copying *x);
/* Open x->path. The caller closes *fd. */
[[nodiscard]] int archive_open_source(struct copying *x, int *fd);
/* Like connection_read(). */
ssize_t archive_read_input(const struct copying *x, int fd, void *to, size_t n);
[[nodiscard]] int archive_failed(struct copying *x); /* fail with x->archive's error */
[[nodiscard]] int archive_interrupted(struct copying *x);
/* Whether the result `rc` of libarchive means that nothing was lost. */
bool archive_is_fine(const struct copying *x, int rc);
/* Warn that the copy of the file `name` lacks something. The copy continues, but fails at its end. */
void archive_missing(struct copying *x, const char *name, const char *what, const char *why);
const char *archive_key(struct copying *x); /* the key of the current file as a string */
/* Convert the path of a file in the archive to its key x->key: "./a//b/" becomes "a/b" below the
 * key that the user gave. Returns NULL, or what is wrong with the path. */
const char *archive_set_key(struct copying *x, const char *path);
/* Replace `data` by the contents of the regular file `e`. Returns 0, or the error in `err`. */
[[nodiscard]] int archive_read_file(struct archive_entry *e, int fd, struct buf *data,
                                    struct rfs_err *err);
void archive_count(struct copying *x, struct archive_entry *e); /* count a copied file */
/* If an earlier entry was the same file as `e`, make `e` a hard link to it. */
void archive_link(struct copying *x, struct archive_entry *e);

/* Pass a value to `write` in pieces; with `skips_holes`, only the parts that have data. */
typedef int archive_write_fn(struct copying *x, void *ctx, const void *p, size_t n, off_t at);
[[nodiscard]] int archive_each_piece(struct copying *x, const struct cluster_value *v,
                                     bool skips_holes, archive_write_fn *write, void *ctx);

#endif
