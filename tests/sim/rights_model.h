/* A simple reference model of access rights, against which watch_rights.c checks the nodes. It is independent of the
 * real code in src/model/access_view.c: it computes each access level from the path of a file, and not from the number
 * (zone) that the real code stores in each inode. */
#ifndef RFS_SIM_RIGHTS_MODEL_H
#define RFS_SIM_RIGHTS_MODEL_H

#include "../../src/model/access.h"
#include "../../src/model/op.h"

/* The number of fixed directories (model_dirs) that can get access rules. Directory 0 is the root. */
#define MODEL_DIRS   7u
#define MODEL_USERS  7u
#define MODEL_GROUPS 2u
/* A rule can name any user, any group, or everyone. */
#define MODEL_SUBJECTS (MODEL_USERS + MODEL_GROUPS + 1)
#define MODEL_EVERYONE (MODEL_SUBJECTS - 1)

extern const char *const model_dirs[MODEL_DIRS];
extern const char *const model_subjects[MODEL_SUBJECTS];
uint64_t model_subject_id(unsigned subject);

struct model_rules {
	struct {
		bool exists;
		uint8_t level; /* the access level that the rule gives, an enum access_level */
	} at[MODEL_DIRS][MODEL_SUBJECTS];
	bool is_member[MODEL_USERS][MODEL_GROUPS];
	/* The history contains a removed directory whose access rules were stricter than its parent's. Its old files
	 * must stay protected, so the cluster counts as having access rules even if none is left. */
	bool has_closed_past;
	uint64_t changed_at; /* index of the last entry that has changed the fields above */
};

struct model_place {
	/* The index of the deepest directory in model_dirs that equals or contains the path. */
	uint8_t dir;
	bool is_exact;   /* the path is exactly model_dirs[dir] */
	bool is_foreign; /* it belongs to another load */
};

struct model_file {
	enum { MODEL_UNKNOWN, MODEL_NAMED, MODEL_NAMELESS } kind;
	struct model_place place; /* where the file's name is, or where its last name was */
	uint32_t nlink;
	uint64_t version, owner;
	uint64_t nameless_at; /* the index of the log entry that has removed the file's last name */
};

struct model_name {
	uint64_t dir, ino;
	char letter; /* the file's name if that is a single letter, and otherwise '?' */
};

struct model_session {
	uint64_t id, caller;
	/* The id of the etcd lease that this session implements; UINT64_MAX for other sessions. */
	uint64_t lease;
};

/* Everything on which access rights depend, as it is after one log entry. */
struct model_state {
	struct model_rules rules;
	struct model_file *files; /* indexed by inode number */
	size_t n_files;
	struct model_name *names;
	size_t n_names;
	struct model_session *sessions; /* the client sessions that are open */
	size_t n_sessions;
};

/* ---- rules ---- */

struct model_rules model_first_rules(void);
/* Apply to the model a change of rules or groups that has succeeded in the store. Other operations are
 * ignored. */
void model_change_rules(struct model_rules *r, const struct fs_op *op, uint64_t index);
/* Remove the access rules at and below `dir`, because an administrator has removed that directory. */
void model_remove_dir(struct model_rules *r, unsigned dir, uint64_t index);
bool model_is_restricted(const struct model_rules *r);
/* Returns the nearest directory at or above `dir` that has access rules of its own. */
unsigned model_ruling_dir(const struct model_rules *r, unsigned dir);
/* Whether `dir` or a directory below it has access rules of its own. */
bool model_is_pinned(const struct model_rules *r, unsigned dir);
struct model_place model_place_of(struct fs_str path);

/* ---- access levels of a user who is subject to the access rules ---- */

enum access_level model_path_level(const struct model_state *m, unsigned user, struct fs_str path);
/* The access level of `user` for an inode. A file without a name has at most the level of its last path.
 * Returns ACCESS_NONE for an unknown inode. */
enum access_level model_file_level(const struct model_state *m, unsigned user, uint64_t ino);
/* Returns the access level of `user` for a removed file that had `name` in the earlier state `then`. The present rules
 * (`m`) are applied to the path that this name would have now. */
enum access_level model_old_name_level(const struct model_state *m, unsigned user,
                                       const struct model_state *then,
                                       const struct model_name *name);
struct model_file model_file(const struct model_state *m, uint64_t ino);
/* Returns the id of the certificate that has opened the session, or 0 if the session is not open. */
uint64_t model_session_caller(const struct model_state *m, uint64_t session);
bool model_may_use_lease(const struct model_state *m, unsigned user, uint64_t lease);

/* The results that the model allows for an operation. If the arguments of an operation lead to different values, the
 * highest one counts. */
enum model_verdict {
	MODEL_ALLOWED, /* the operation is allowed: any result but -EACCES */
	/* Any result is accepted. The model cannot decide if the operation reads the history, or if the rules have
	 * changed since a file lost its last name. */
	MODEL_EITHER,
	/* It must fail, but with any error: the user lacks the right, and the file may also be gone. */
	MODEL_FAILS,
	MODEL_FORBIDDEN, /* the operation must fail with -EACCES */
};
enum model_verdict model_judge(const struct model_state *m, unsigned user, const struct fs_op *op);

#endif
