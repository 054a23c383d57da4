/* Parse the list after -o. It can contain options of raftfs, options of the kernel, and options for
 * other programs that read fstab. */
#include "option_list.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include "core/dot_raft/past_choice.h"
#include "../src/base/check.h"
#include "../src/base/clock.h"
#include "../src/base/mem.h"
#include "../src/config/path_expand.h"
#include "../src/model/op.h"
#include "../src/base/text.h"

#define ID_TEXT_MAX 4294967294u /* the highest uid or gid; the next number means "none" */

/* ---- options with a value ---- */

/* Parse a whole number without a sign, at most `max`. */
static bool parse_number(const char *text, int base, unsigned long long max, uint32_t *out)
{
	unsigned long long v;
	char *end;

	errno = 0;
	v = strtoull(text, &end, base);
	if (text[0] < '0' || text[0] > '9' || *end != '\0' || errno != 0 || v > max)
		return false;
	*out = (uint32_t)v;
	return true;
}

int options_parse_id(struct mount_options *o, const char *name, const char *text,
                     struct rfs_err *err)
{
	uint32_t id;

	if (!parse_number(text, 10, INT32_MAX, &id) || id == 0)
		return rfs_err_set(err, -EINVAL,
		                   "%s%s: the id of a node must be a number from 1 to %d", name,
		                   text, INT32_MAX);
	o->id = id;
	return 0;
}

static int parse_seconds(const char *name, const char *text, unsigned min_ms, uint64_t *ms,
                         struct rfs_err *err)
{
	if (!when_parse_ms(text, min_ms, MOUNT_TIMEOUT_MS_MAX, ms))
		return rfs_err_set(err, -EINVAL,
		                   "-o %s=%s: must be a number of seconds from %g to %u, or a "
		                   "duration such as 500ms or 5m",
		                   name, text, min_ms / 1000.0, MOUNT_TIMEOUT_MS_MAX / 1000);
	return 0;
}

static int parse_timeout(struct mount_options *o, const char *text, struct rfs_err *err)
{
	o->has_timeout = true;
	return parse_seconds("timeout", text, 1, &o->timeout_ms, err);
}

static int parse_patience(struct mount_options *o, const char *text, struct rfs_err *err)
{
	return parse_seconds("patience", text, MOUNT_PATIENCE_MS_MIN, &o->patience_ms, err);
}

static int parse_cache(struct mount_options *o, const char *text, struct rfs_err *err)
{
	o->cache_bytes = 0;
	if (strcmp(text, "off") == 0 || text_to_amount(text, &o->cache_bytes))
		return 0;
	return rfs_err_set(err, -EINVAL, "-o cache=%s: must be off, or a size such as 64M", text);
}

/* A number without a unit counts MiB. */
static int parse_saved_max(struct mount_options *o, const char *text, struct rfs_err *err)
{
	const uint64_t per_mib = text[strspn(text, "0123456789")] == '\0' ? 1 : 1u << 20;
	uint64_t n;

	if (!text_to_amount(text, &n) || n < per_mib || n > MOUNT_SAVED_MIB_MAX * per_mib)
		return rfs_err_set(
		        err, -EINVAL,
		        "-o saved_max=%s: must be a size from 1M to %uM, or a number of MiB", text,
		        MOUNT_SAVED_MIB_MAX);
	o->saved_max_mib = (uint32_t)(n / per_mib);
	return 0;
}

static int parse_read(struct mount_options *o, const char *text, struct rfs_err *err)
{
	for (enum read_mode mode = READ_LINEARIZABLE; mode <= READ_LOCAL; mode++) {
		if (strcmp(text, options_read_modes[mode]) == 0) {
			o->read = mode;
			return 0;
		}
	}
	return rfs_err_set(err, -EINVAL, "-o read=%s: must be linearizable, available or local",
	                   text);
}

/* Both values commit each write at once. The option exists because released scripts name it. */
static int parse_commit(struct mount_options *o, const char *text, struct rfs_err *err)
{
	o->commit_close = strcmp(text, "close") == 0;
	if (o->commit_close || strcmp(text, "write") == 0)
		return 0;
	return rfs_err_set(err, -EINVAL, "-o commit=%s: must be write or close", text);
}

static int parse_history(struct mount_options *o, const char *text, struct rfs_err *err)
{
	static const char *const names[] = {
	        [HISTORY_OWNER] = "owner", [HISTORY_ALL] = "all", [HISTORY_OFF] = "off"};

	for (o->history = HISTORY_OWNER; o->history <= HISTORY_OFF; o->history++) {
		if (strcmp(text, names[o->history]) == 0)
			return 0;
	}
	return rfs_err_set(err, -EINVAL, "-o history=%s: must be owner, all or off", text);
}

static int parse_at(struct mount_options *o, const char *text, struct rfs_err *err)
{
	struct rfs_err why = {0};
	struct when when;

	if (past_choice_parse(text, (int64_t)clock_real_ns(), &when, &why) != 0)
		return rfs_err_set(err, -EINVAL, "-o at=%s: %s", text, why.msg);
	free(o->at);
	o->at = mem_strdup(text);
	return 0;
}

static int parse_subdir(struct mount_options *o, const char *text, struct rfs_err *err)
{
	size_t len = strlen(text);
	int rc;

	while (len > 0 && text[len - 1] == '/')
		len--;
	free(o->subdir);
	o->subdir = NULL;
	if (len == 0) /* the whole tree */
		return text[0] == '/' ? 0 : rfs_err_set(err, -EINVAL, "-o subdir= needs a key");
	o->subdir = mem_strdup(text);
	o->subdir[len] = '\0';
	rc = len > FS_PATH_BYTES_MAX ? -ENAMETOOLONG : fs_path_check(fs_str_of(o->subdir));
	if (rc == -ENAMETOOLONG)
		return rfs_err_set(
		        err, -EINVAL,
		        "-o subdir: the key is too long. A key has at most %u bytes, and "
		        "each name in it at most %u",
		        FS_PATH_BYTES_MAX, FS_NAME_BYTES_MAX);
	if (rc != 0)
		return rfs_err_set(err, -EINVAL,
		                   "-o subdir=%s: a name in this key is empty, '.' or '..'", text);
	return 0;
}

static int parse_uid(struct mount_options *o, const char *text, struct rfs_err *err)
{
	o->view.has_uid = parse_number(text, 10, ID_TEXT_MAX, &o->view.uid);
	return o->view.has_uid
	               ? 0
	               : rfs_err_set(err, -EINVAL, "-o uid=%s: must be the number of a user", text);
}

static int parse_gid(struct mount_options *o, const char *text, struct rfs_err *err)
{
	o->view.has_gid = parse_number(text, 10, ID_TEXT_MAX, &o->view.gid);
	return o->view.has_gid ? 0
	                       : rfs_err_set(err, -EINVAL,
	                                     "-o gid=%s: must be the number of a group", text);
}

static int parse_id(struct mount_options *o, const char *text, struct rfs_err *err)
{
	return options_parse_id(o, "-o id=", text, err);
}

static int parse_umask(struct mount_options *o, const char *text, struct rfs_err *err)
{
	uint32_t mask;

	if (!parse_number(text, 8, 0777, &mask))
		return rfs_err_set(err, -EINVAL,
		                   "-o umask=%s: must be an octal number from 0 to 777", text);
	o->view.has_mode = true;
	o->view.mode = 0777u & ~mask;
	return 0;
}

static int parse_mmap(struct mount_options *o, const char *text, struct rfs_err *err)
{
	if (text[0] == '\0' || strchr(text, '/') != NULL)
		return rfs_err_set(
		        err, -EINVAL,
		        "-o mmap=%s: must be a pattern for the name of a file, without a "
		        "directory, such as *.db",
		        text);
	buf_put(&o->mapped_names, text, strlen(text) + 1);
	return 0;
}

static int set_path(char **path, const char *word, const char *text, struct rfs_err *err)
{
	if (text[0] == '\0')
		return rfs_err_set(err, -EINVAL, "-o %s needs a path", word);
	free(*path);
	*path = path_expand_unless_exists(".", text);
	return 0;
}

static int parse_label(struct mount_options *o, const char *word, struct rfs_err *err)
{
	const char *value = strchr(word, '=') + 1, *label = value + (value[0] == '"');
	size_t len = strcspn(label, "\"");

	if (len == 0 || strcmp(label + len, label != value ? "\"" : "") != 0)
		return rfs_err_set(err, -EINVAL, "-o %s: must be a label, or a label in quotes",
		                   word);
	buf_printf(&o->labels, ",%s", word);
	return 0;
}

/* ---- the table ---- */

/* clang-format off */
#define WORDS(...) (const char *const[]){__VA_ARGS__, NULL}
#define MEMBER(m)                                                                                  \
	.at = offsetof(struct mount_options, m),                                                   \
	.type = _Generic(((struct mount_options *)0)->m, uint64_t: OPTION_NUMBER,                  \
	                 char *: OPTION_TEXT, bool: OPTION_SWITCH)
#define FLAG(bit)                                                                                  \
	.type = OPTION_FLAG, .flag = (bit), .fixed_name = "a flag of mount(8), such as ro or noexec,"

/* --take-over names the first row that differs, so an option precedes those that it implies. */
const struct option_row option_rows[] = {
	{WORDS("id=N"), 5, "none", "Also run node N of the cluster inside this raftfs process.",
	 MEMBER(id), .parse = parse_id, .fixed_name = "--id"},
	{WORDS("subdir=KEY"), FIXED_SUBDIR, "/",
	 "Mount only this directory of the cluster. It must exist.",
	 MEMBER(subdir), .parse = parse_subdir},
	{WORDS("at=POINT"), 3, "none",
	 "Show the files read-only as they were at POINT, which is a time such as 2h-ago, a number "
	 "from 'raftctl log', or the name of a snapshot.",
	 MEMBER(at), .parse = parse_at},
	{WORDS("ro", "rw"), FIXED_FLAGS, "rw",
	 "With ro, changes fail with EROFS. 'mount -o remount' switches between the two.",
	 FLAG(MS_RDONLY)},
	{WORDS("history=owner", "history=all", "history=off"), OPTION_MAY_CHANGE, "owner",
	 "Who may read old versions of files in the mount's directory .raft/history: only root and "
	 "the user who runs raftfs (owner), everybody (all), or nobody (off).",
	 .parse = parse_history},
	{WORDS("uid=N"), OPTION_MAY_CHANGE, .parse = parse_uid},
	{WORDS("gid=N"), OPTION_MAY_CHANGE, "none", "Show all files with this owner or group.",
	 .parse = parse_gid},
	{WORDS("umask=OCTAL"), OPTION_MAY_CHANGE, "none",
	 "Show all files with the mode 0777 minus these bits, so 022 shows 0755.",
	 .parse = parse_umask},
	{WORDS("read=linearizable", "read=available", "read=local"), FIXED_LEASE, "linearizable",
	 "When a read may return old data: never (linearizable), only while no majority of the "
	 "nodes answers (available), or at any time (local). available and local need ro. With "
	 "available, this host answers reads during an outage, even after a reboot, and marks them "
	 "as stale. With local, the nearest node answers. The data is never older than what this "
	 "mount has read.",
	 .parse = parse_read},
	{WORDS("patience=SECONDS"), OPTION_MAY_CHANGE, "1",
	 "With read=available: how long a read waits for a majority of the nodes before it returns "
	 "data that may be old.",
	 .parse = parse_patience},
	{WORDS("saved=DIR"), OPTION_MAY_CHANGE, "see raftfs(1)",
	 "With read=available: keep a copy of all files in DIR, and read from it during an outage. "
	 "A host without a node keeps such a copy by default.",
	 MEMBER(saved)},
	{WORDS("saved_max=SIZE"), OPTION_MAY_CHANGE, "128M",
	 "The largest size of the copy of all files that the mount keeps for outages; a number "
	 "without a unit counts MiB.",
	 .parse = parse_saved_max},
	{WORDS("cache=SIZE", "cache=off"), FIXED_LEASE, "64M",
	 "How much memory the mount uses to cache files.",
	 .parse = parse_cache},
	{WORDS("commit=write", "commit=close"), OPTION_MAY_CHANGE, "write",
	 "Has no effect, and is accepted only so that old scripts keep working. Each write is "
	 "committed when it returns.",
	 .parse = parse_commit},
	{WORDS("timeout=SECONDS"), OPTION_MAY_CHANGE, "none",
	 "How long a call waits for a majority of the nodes before it fails. A change that was not "
	 "made fails with EROFS, and any other call with ETIMEDOUT. Without this option, each call "
	 "waits until the majority is back.",
	 .parse = parse_timeout},
	{WORDS("hard", "nohard"), OPTION_MAY_CHANGE, "nohard",
	 "hard cancels timeout=, so that each call waits until a majority of the nodes is back. "
	 "Without timeout=, it changes nothing.",
	 MEMBER(hard)},
	{WORDS("logfile=PATH"), OPTION_MAY_CHANGE, "none",
	 "Log to this file. Otherwise there is no log without -f.", MEMBER(logfile)},
	{WORDS("debug"), OPTION_MAY_CHANGE, "off", "Log every request that the kernel sends to the mount.",
	 MEMBER(debug)},
	{WORDS("notify"), FIXED_NOTIFY, "off",
	 "inotify and fanotify also report changes by other mounts.",
	 MEMBER(notify), .fixed_name = "-o notify on a read-only mount"},
	{WORDS("cert=FILE"), OPTION_MAY_CHANGE, MEMBER(tls_cert)},
	{WORDS("key=FILE"), OPTION_MAY_CHANGE, MEMBER(tls_key)},
	{WORDS("ca=FILE"), OPTION_MAY_CHANGE, "from cluster.toml",
	 "The mount's TLS certificate, its private key, and the certificate authorities that it "
	 "trusts. They replace client_cert, client_key and ca in [tls]. To switch to a certificate "
	 "that was issued to another name, unmount and mount again.",
	 MEMBER(tls_ca)},
	{WORDS("allow_other"), 7, "off",
	 "Let all users of this host use the mount, and not only the user who has mounted. The "
	 "kernel then checks modes.",
	 MEMBER(allow_other)},
	{WORDS("acl", "noacl"), 9, "noacl",
	 "Support access control lists (setfacl). Each directory of a path can cost one more "
	 "request. Not with uid=, gid=, umask=.",
	 MEMBER(acl)},
	{WORDS("idmap", "noidmap"), FIXED_IDMAP, "on if root mounts with allow_other",
	 "Allow idmapped bind mounts of this mount, with which a container sees the files' owners "
	 "under other numbers. In a container, this is never the default.",
	 .type = OPTION_IDMAP, .fixed_name = "-o idmap or noidmap"},
	{WORDS("default_permissions"), 8, "on, unless only root can use the mount",
	 "The kernel checks each access against the file's mode and owner.",
	 MEMBER(check_permission)},
	{WORDS("mmap=PATTERN"), OPTION_MAY_CHANGE, "none",
	 "Allow mmap(2) with MAP_SHARED for files whose names match a shell pattern such as *.db; "
	 "only kernels before Linux 6.6 need this. Reads of these files are then not atomic.",
	 .parse = parse_mmap},
	{WORDS("compat32"), 11, "off",
	 "Show 32-bit inode numbers and directory offsets, which old 32-bit programs need.",
	 MEMBER(view.has_32_bits)},
	/* mount(8) does not pass suid and dev on. */
	{WORDS("nosuid", "suid", "allow_suid"), FIXED_FLAGS, FLAG(MS_NOSUID)},
	{WORDS("nodev", "dev", "allow_dev"), FIXED_FLAGS, FLAG(MS_NODEV)},
	{WORDS("noexec", "exec"), FIXED_FLAGS, FLAG(MS_NOEXEC)},
	{WORDS("sync", "async"), FIXED_FLAGS, FLAG(MS_SYNCHRONOUS)},
	{WORDS("noatime", "atime"), FIXED_FLAGS, FLAG(MS_NOATIME)},
	{WORDS("dirsync"), FIXED_FLAGS, FLAG(MS_DIRSYNC)},
	{WORDS("nosymfollow", "symfollow"), FIXED_FLAGS,
	 "nosuid,nodev",
	 "As in mount(8).", FLAG(MS_NOSYMFOLLOW)},
	{WORDS("context=LABEL", "fscontext=LABEL", "defcontext=LABEL", "rootcontext=LABEL"), 4,
	 "none", "Labels for SELinux.", .type = OPTION_LABEL, .fixed_name = "an SELinux label"},
	/* mount(8) turns the option user into user=NAME. */
	{WORDS("defaults", "auto", "noauto", "nofail", "_netdev", "user", "user=NAME", "nouser",
	       "users", "nousers", "owner", "noowner", "group", "nogroup", "x-*", "X-*",
	       "comment=TEXT", "helper=NAME", "uhelper=NAME", "silent", "loud", "iversion",
	       "noiversion", "nomand", "seclabel", "relatime", "norelatime", "strictatime",
	       "nostrictatime", "diratime", "nodiratime", "lazytime", "nolazytime"),
	 OPTION_MAY_CHANGE, "none",
	 "Accepted, but ignored. They are for other readers of fstab, or concern access times, "
	 "which the kernel does not store for FUSE.",
	 .type = OPTION_IGNORED},
	{0},
};
/* clang-format on */

/* ---- one option ---- */

/* Whether the option belongs to other programs, and so has their syntax. */
static bool is_foreign(const struct option_row *row)
{
	return row != NULL && (row->type == OPTION_LABEL || row->type == OPTION_IGNORED);
}

const struct option_row *options_find_row(const char *word)
{
	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		for (const char *const *known = row->words; *known != NULL; known++) {
			const size_t n = strcspn(*known, "=*");

			if (strncmp(word, *known, n) == 0 &&
			    ((*known)[n] == '*' || (*known)[n] == word[n] ||
			     (word[n] == '\0' && !is_foreign(row))))
				return row;
		}
	}
	return NULL;
}

static int parse_value(struct mount_options *o, const struct option_row *row, const char *word,
                       struct rfs_err *err)
{
	const char *equals = strchr(word, '=');

	if (equals == NULL)
		return rfs_err_set(err, -EINVAL, "-o %s: needs a value: %s=…", word, word);
	if (row->parse != NULL)
		return row->parse(o, equals + 1, err);
	rfs_check(row->type == OPTION_TEXT);
	return set_path((char **)((char *)o + row->at), word, equals + 1, err);
}

static void set_flag(struct mount_options *o, uint64_t flag, bool is_on)
{
	o->flags = is_on ? o->flags | flag : o->flags & ~flag;
	if (flag == MS_RDONLY) {
		o->ro = is_on;
		o->rw = !is_on;
	}
}

static int parse_word(struct mount_options *o, const char *word, struct rfs_err *err)
{
	const struct option_row *row = options_find_row(word);
	bool is_on;

	if (strcmp(word, "remount") == 0)
		return rfs_err_set(err, -EINVAL,
		                   "-o remount is an option of mount(8). To change the options of "
		                   "raftfs itself, use --take-over");
	if (row == NULL)
		return o->sloppy ? 0 : rfs_err_set(err, -EINVAL, "-o %s: unknown option", word);
	is_on = strcmp(word, row->words[0]) == 0;
	switch (row->type) {
	case OPTION_OTHER:
	case OPTION_NUMBER:
	case OPTION_TEXT: return parse_value(o, row, word, err);
	case OPTION_LABEL: return parse_label(o, word, err);
	case OPTION_SWITCH: *(bool *)((char *)o + row->at) = is_on; break;
	case OPTION_FLAG: set_flag(o, row->flag, is_on); break;
	case OPTION_IDMAP: o->idmap = is_on ? IDMAP_ON : IDMAP_OFF; break;
	case OPTION_IGNORED: break;
	}
	return 0;
}

char *options_cut_word(char **rest)
{
	char *word = *rest, *end;

	if (word == NULL)
		return NULL;
	end = word + strcspn(word, "=,");
	if (strncmp(end, "=\"", 2) == 0 && strchr(end + 2, '"') != NULL &&
	    is_foreign(options_find_row(word)))
		*rest = strchr(end + 2, '"');
	(void)strsep(rest, ",");
	return word;
}

bool options_list_has(const char *list, const char *word)
{
	char *copy = mem_strdup(list), *rest = copy;
	const char *each;
	bool has = false;

	while (!has && (each = options_cut_word(&rest)) != NULL)
		has = strcmp(each, word) == 0;
	free(copy);
	return has;
}

int options_parse_list(struct mount_options *o, const char *list, struct rfs_err *err)
{
	char *copy = mem_strdup(list), *rest = copy, *word;
	int rc = 0;

	buf_printf(&o->list, "%s,", list);
	while (rc == 0 && (word = options_cut_word(&rest)) != NULL) {
		if (*word != '\0')
			rc = parse_word(o, word, err);
	}
	free(copy);
	return rc;
}
