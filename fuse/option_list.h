/* The table of mount options, and the parser of the list after -o.
 *
 * A new option needs a member of struct mount_options, a row in option_rows, a line in option_changes.c, and a
 * paragraph in docs/man/raftfs.1.
 * --help and --take-over read the table. The shell completion and `make man` read --help. */
#ifndef RFS_FUSE_OPTION_LIST_H
#define RFS_FUSE_OPTION_LIST_H

#include <sys/mount.h>
#include "core/state/mount_options.h"
#include "../src/base/err.h"

#define MOUNT_CACHE_BYTES_DEFAULT (64u << 20)
#define MOUNT_TIMEOUT_MS_DEFAULT  10000u
#define MOUNT_TIMEOUT_MS_MAX      3600000u
#define MOUNT_PATIENCE_MS_DEFAULT 1000u
#define MOUNT_PATIENCE_MS_MIN     100u
#define MOUNT_SAVED_MIB_DEFAULT   128u
/* The file that stores the mount's local copy has 32-bit lengths, so it must stay below 4 GiB. */
#define MOUNT_SAVED_MIB_MAX 4000u
#define MOUNT_FLAGS_DEFAULT ((uint64_t)(MS_NOSUID | MS_NODEV)) /* the defaults of libfuse */

/* Values of option_row.fixed, which says whether --take-over can change an option. It can if the value is
 * OPTION_MAY_CHANGE. Any other option is stored in the saved state (saved_mount.c), and the value is its field number
 * there. Never reuse a number. A number has a name here only if several rows share it, or if saved_mount.c treats it
 * specially. */
enum {
	OPTION_MAY_CHANGE = -1,
	/* The cluster's name. It is not an option, but must not change either. */
	FIXED_CLUSTER = 1,
	FIXED_SUBDIR = 2,
	FIXED_FLAGS = 6,
	/* Stores whether the mount needs a cache lease. --take-over can change -o read= and -o cache= only if that
	 * stays the same. */
	FIXED_LEASE = 10,
	FIXED_IDMAP = 12,
	/* Stores options_notify_on_ro(). */
	FIXED_NOTIFY = 13,
	FIXED_END = 32,
};

/* The type of an option's member in struct mount_options, and what the parser stores there. */
enum option_type {
	OPTION_OTHER,  /* any type; the function option_row.parse stores the value */
	OPTION_NUMBER, /* a uint64_t, which the function option_row.parse stores */
	/* An allocated char * with the option's value. The value is a path, unless the row has a `parse` function. */
	OPTION_TEXT,
	/* A bool. The row's first word sets it, and the second word clears it. */
	OPTION_SWITCH,
	/* The bit option_row.flag in mount_options.flags. The row's first word, such as "ro", sets it, and the second
	 * word clears it. */
	OPTION_FLAG,
	OPTION_IDMAP,
	OPTION_LABEL,
	OPTION_IGNORED,
};

struct option_row {
	/* The forms in which the user can write the option, as --help shows them. The list ends with NULL. A form that
	 * contains "=" accepts any value after it, and "*" matches any text. */
	const char *const *words;
	int fixed;
	/* The default value and the description that --help shows. If `help` is NULL, the option is described together
	 * with the next row. `make man` copies the first sentence into the manual. */
	const char *default_text, *help;
	enum option_type type;
	size_t at; /* offset of the option's member in struct mount_options */
	int (*parse)(struct mount_options *o, const char *value, struct rfs_err *err);
	uint64_t flag;
	/* If --take-over refuses to change the option, its error message calls the option by this name. If this is
	 * NULL, the message uses words[0]. */
	const char *fixed_name;
};
extern const struct option_row option_rows[]; /* The table ends with a row whose `words` is NULL. */

/* Whether the mount has both ro and notify. The kernel then treats it as writable (read_only.h). */
static inline bool options_notify_on_ro(const struct mount_options *o)
{
	return o->notify && o->ro;
}

/* Returns the flags for mount(2). */
static inline uint64_t options_kernel_flags(const struct mount_options *o)
{
	return o->notify ? o->flags & ~(uint64_t)MS_RDONLY : o->flags;
}

/* Parse a node id. `name` is "--id " or "-o id=", for the error message. */
[[nodiscard]] int options_parse_id(struct mount_options *o, const char *name, const char *text,
                                   struct rfs_err *err);

/* Returns the row of an option, or NULL. An option of raftfs also matches without its value, so that the error can
 * name the mistake. */
const struct option_row *options_find_row(const char *word);

/* Like strsep(rest, ","), but a comma in the quoted value of a label or an ignored option does not
 * end the option. In the options of raftfs itself, quotes are ordinary characters. */
char *options_cut_word(char **rest);

/* Whether `word` is one of the options in `list`. */
bool options_list_has(const char *list, const char *word);

/* Parse the list after one -o. Errors: -EINVAL; `err` names the option. */
[[nodiscard]] int options_parse_list(struct mount_options *o, const char *list,
                                     struct rfs_err *err);

#endif
