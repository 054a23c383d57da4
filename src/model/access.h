/* Access rules for directories (docs/internals/rights.md): the *access table*, which says who may read and write where.
 *
 * A *rule* gives a *subject* an access *level* in a directory. A subject is a certificate, a group or everyone. For
 * each subject, the nearest rule at or above a file applies. A certificate gets the highest level of all subjects that
 * include it. A *zone* is a subtree with the same rules: a directory that has rules or its own history mode, and
 * everything below it except other zones. */
#ifndef RFS_MODEL_ACCESS_H
#define RFS_MODEL_ACCESS_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "name.h"
#include "past.h"

#define ACCESS_ZONES_MAX       1024u
#define ACCESS_TABLE_BYTES_MAX (2u << 20)
#define ACCESS_NAME_BYTES_MAX  63u /* the longest name of a group or a certificate */
#define ACCESS_EVERYONE        "everyone"
/* The members of this group, the *outsiders*, get nothing from the rules for everyone. No user can type the name. */
#define ACCESS_OUTSIDERS "!everyone"
#define ACCESS_NOW       UINT64_MAX /* a log index after all others */

/* A directory tree with more inodes cannot become a zone. */
#define ACCESS_NEW_ZONE_INODES_MAX 50000u

/* What a caller may do with a file or directory. Each level includes those before it. The numbers are part of the
 * protocol and of the log. A rule has the level NONE, READ or WRITE. */
enum access_level {
	ACCESS_NONE = 0,
	/* The caller may not read the directory, but sees its attributes, because its parent is readable. */
	ACCESS_STAT = 1,
	/* The caller may not read the directory, but may walk through it to readable directories below. The caller sees
	 * only the names on the way to those. */
	ACCESS_PASS = 2,
	ACCESS_READ = 3,
	ACCESS_WRITE = 4,
};
const char *access_level_name(enum access_level level); /* "read", "write" or "none" */

/* ---- the ids of certificates and groups ---- */

/* The certificate of the client that asks for an operation. */
struct fs_caller {
	uint64_t id; /* 0: unknown, because the client uses no TLS */
	/* The access rules apply, because the caller is neither an admin nor a node. */
	bool is_limited;
};

/* Returns the id of a group, or of a manually created certificate, from its name. A certificate and a group with the
 * same name get the same id, so the group's rules apply to the certificate. That is safe, because an administrator has
 * chosen both names. */
uint64_t access_id_of_name(struct fs_str name);
/* Returns the id of a certificate that the cluster has issued. The id is derived from the public key and not from the
 * name, because a host chooses its own name. */
uint64_t access_id_of_key(const char *public_key);
bool access_id_is_key(uint64_t id);
/* Returns the id of a certificate from `cert create` in a cluster without a roster. The id itself makes it an outsider,
 * because the certificate stays valid if an older table is restored. */
uint64_t access_id_of_service(struct fs_str name);
bool access_id_is_service(uint64_t id);
/* Whether the id cannot be that of a group. */
bool access_id_is_cert(uint64_t id);

/* ---- the table ---- */

struct access_rule {
	struct fs_str path; /* the directory to which the rule applies */
	uint64_t subject;
	struct fs_str name; /* the name of the certificate or group, for display only */
	enum access_level level;
	uint64_t since; /* the log index from which the subject may read here; 0: it always could */
};

/* A directory that the access table lists: the root, a directory with rules or its own history mode, or an ancestor of
 * one. Renaming such a directory also updates the table. */
struct access_dir {
	struct fs_str path; /* without a leading slash; "": the root */
	uint64_t ino;
	/* The number of the zone (the subtree with its own access rules) that begins at this directory. 0: none begins
	 * here, or this is the root. */
	uint64_t zone;
	enum past_mode history;
	/* Used if `history` is PAST_OFF: the log index of the last history point that still contains this directory's
	 * files; 0: none. */
	uint64_t last_point;
	/* The log index of the last `access reset` that has opened this directory, or 0. Inherited rules count only
	 * from then on. The root inherits nothing, and has the index of the last such reset anywhere. */
	uint64_t reset_at;
	/* The following members are set only by access_decode(). */
	const struct access_dir *parent; /* NULL: this is the root */
	const struct access_rule *rules;
	size_t n_rules;
};

struct access_member {
	uint64_t id;
	struct fs_str name, group;
	uint64_t since; /* the log index at which it has joined; 0: not known */
};

/* In an encoded table, this marker begins the list of removed or moved zones (struct access_former). */
#define ACCESS_FORMER_MARK UINT32_MAX
/* This marker begins the log indexes of grants: `since` and `reset_at`. */
#define ACCESS_TIMES_MARK (UINT32_MAX - 1)

/* A *former zone*: a subtree with its own access rules that was removed, or was moved out of the zone around it. The
 * table keeps the zone's access levels, because the history still has its files. access_former.h writes the list of
 * former zones. */
struct access_former {
	/* The zone's number, and the inode of its top directory. An entry with `ino` 0 is a placeholder for the old
	 * entries that access_former_trim() has dropped. */
	uint64_t zone, ino;
	uint64_t above; /* the number of the zone that enclosed this one */
	uint64_t last_point;
	/* The history mode that applied to the zone's files, whether it was set for the zone or inherited. */
	enum past_mode history;
	/* The zone's rules denied some access, so the zone was stricter than the directory around it
	 * (access_closes()). */
	bool is_closed;
	/* The access level that each certificate or group had in the zone, encoded by access_levels_put(). */
	struct fs_str levels;
	/* The directory whose rules now apply where this zone used to be; NULL: not known. Set only by
	 * access_decode(). */
	const struct access_dir *home;
};

/* Decode the next struct access_former from `r`, and set f->home to NULL. Returns false if the bytes are damaged. */
bool access_former_next(struct reader *r, struct access_former *f);

/* A decoded table is sorted: directories by path, so the root is first; rules by path and subject;
 * members by id and group. */
struct access_table {
	/* The number of the newest zone; zones are numbered in the order of creation. */
	uint64_t last_zone;
	struct access_dir *dirs;
	struct access_rule *rules;
	struct access_member *members;
	size_t n_dirs, n_rules, n_members;
	size_t n_outsiders; /* so many members of ACCESS_OUTSIDERS follow the others in `members` */
	/* The encoded list of struct access_former. It is never sent to clients. */
	struct fs_str former_bytes;
	/* The following members are set only by access_decode(). */
	struct access_former *formers; /* the removed or moved zones, the oldest first */
	size_t n_formers;
	struct access_index *index;
};

/* Decode and check an access table. If `n` is 0, the result is the default table, in which everyone may write
 * everywhere. The table has its own copy of the bytes. Returns NULL if they are damaged. */
struct access_table *access_decode(const void *p, size_t n);
/* Free a table from access_decode(). `t` may be NULL. */
void access_free(struct access_table *t);
/* Sort the lists of `t`, and append the table to `out`. The directory of each rule must be listed. */
void access_encode(struct access_table *t, struct buf *out);
/* The part of a decoded table that an admin's client gets. It lacks the times of grants and the former zones. */
struct fs_str access_shown_bytes(const struct access_table *t);

/* ---- lookups in a decoded table. Those that return a pointer return NULL if they find nothing. ---- */

const struct access_dir *access_find_ino(const struct access_table *t, uint64_t ino);
const struct access_dir *access_find_zone(const struct access_table *t, uint64_t zone);
/* Returns the access levels that were saved when the zone with this number was last removed or moved. NULL: t->formers
 * has no such entry. */
const struct access_former *access_find_former(const struct access_table *t, uint64_t zone);
/* Returns the deepest directory in the table that is `path` or an ancestor of it; that is at least the root. *is_exact
 * says whether it is `path` itself. Extra slashes in `path` are ignored. */
const struct access_dir *access_find_path(const struct access_table *t, struct fs_str path,
                                          bool *is_exact);
/* Returns the nearest rule for the certificate or group `subject` at or above `dir`. `dir` may be NULL. */
const struct access_rule *access_find_rule(const struct access_dir *dir, uint64_t subject);
/* Returns the group memberships of the certificate `id`, as an array of *n items. */
const struct access_member *access_find_groups(const struct access_table *t, uint64_t id,
                                               size_t *n);
/* Whether the rules for `subject` apply to the certificate `id`: the subject is that certificate, one of its groups, or
 * everyone. */
bool access_includes(const struct access_table *t, uint64_t subject, uint64_t id);
/* The log index from which they apply to it, or ACCESS_NOW if they do not. */
uint64_t access_included_since(const struct access_table *t, uint64_t subject, uint64_t id);
/* The log index from which `subject` may read in `dir`, or ACCESS_NOW if it may not. */
uint64_t access_readable_since(const struct access_dir *dir, uint64_t subject);
/* The log index of the latest change that may have let the certificate `id` read more, or 0. */
uint64_t access_last_grant(const struct access_table *t, uint64_t id);
bool access_is_outsider(const struct access_table *t, uint64_t id);
/* Whether `subject` is an outsider, or a group with such a member. */
bool access_includes_outsider(const struct access_table *t, uint64_t subject);
/* Whether there is any directory in which the certificate `id` may not write, now or in the history. */
bool access_limits(const struct access_table *t, uint64_t id);
/* Whether a rule or a group names the certificate `id`. */
bool access_mentions(const struct access_table *t, uint64_t id);
/* Whether the group everyone lacks write access to some directory, now or in the history. This ignores outsiders; see
 * access_limits(). */
bool access_is_restricted(const struct access_table *t);
/* Whether any directory has its own setting for what the history keeps (enum past_mode). */
bool access_has_history_modes(const struct access_table *t);
/* Whether `path` is below the directory `dir`. Neither may begin with a slash. */
bool access_path_is_below(struct fs_str path, struct fs_str dir);

/* ---- changes of groups: a list of them is an argument of GROUPS_SET and ROSTER_SET ---- */

/* How a certificate's group memberships change. The numbers are part of the protocol and of the log. */
enum access_change_kind {
	ACCESS_JOIN = 1,
	ACCESS_LEAVE = 2,
	/* The certificate member.id leaves all groups, and loses its own rules. */
	ACCESS_FORGET = 3,
};

struct access_change {
	enum access_change_kind kind;
	struct access_member member;
};

void access_change_put(struct buf *b, const struct access_change *c);
/* Read the next change of a list. Its names point into the reader's bytes. Returns false at the end or on an error
 * (r->bad). */
bool access_change_next(struct reader *r, struct access_change *c);

/* ---- refusals: the data that an operation returns with the error -EACCES ---- */

/* Says which access was denied. It contains only arguments of the refused operation, so it reveals no name that the
 * caller did not know. If -EACCES comes without these data, the certificate's role forbids the operation. */
struct access_refusal {
	/* The access level that the operation needs and the caller does not have. ACCESS_NONE: no level is missing, but
	 * the operation uses an etcd lease of another certificate. */
	enum access_level needed;
	/* The inode to which access was denied; 0: none. If `path` is set too, access was denied to the name `path` in
	 * the directory `ino`. */
	uint64_t ino;
	struct fs_str path;
};

void access_refusal_put(struct buf *b, const struct access_refusal *r);
/* Decode a refusal. r->path points into `p`. */
bool access_refusal_get(const void *p, size_t n, struct access_refusal *r);

#endif
