/* Parse the list after -o. It can contain options of raftfs, options of the kernel, and options for
 * other programs that read fstab. */
#include "options.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include "core/past_choice.h"
#include "../src/base/clock.h"
#include "../src/base/mem.h"
#include "../src/model/op.h"
#include "../src/base/text.h"

#define ID_TEXT_MAX 4294967294u /* the highest uid or gid; the next number means "none" */

/* Mount options that raftfs passes to mount(2) unchanged. */
static const char *const kernel_options[] = {
        "ro",    "rw",      "exec", "noexec", "suid",    "nosuid",      "dev",       "nodev",
        "atime", "noatime", "sync", "async",  "dirsync", "nosymfollow", "symfollow", NULL,
};

/* Labels for SELinux. */
static const char *const label_prefixes[] = {
        "context=", "fscontext=", "defcontext=", "rootcontext=", NULL};

/* Options that raftfs ignores: those for mount(8), systemd and boot scripts, and those about access
 * times, which the kernel does not store for FUSE. */
static const char *const ignored_options[] = {
        "defaults",   "auto",       "noauto",        "nofail",      "_netdev",  "user",
        "nouser",     "users",      "nousers",       "owner",       "noowner",  "group",
        "nogroup",    "relatime",   "norelatime",    "strictatime", "diratime", "nodiratime",
        "lazytime",   "nolazytime", "nostrictatime", "silent",      "loud",     "iversion",
        "noiversion", "nomand",     "seclabel",      NULL,
};

/* More of them. mount(8) turns the option user into user=NAME. */
static const char *const ignored_prefixes[] = {
        "x-", "X-", "comment=", "user=", "helper=", "uhelper=", NULL};

static bool is_one_of(const char *const *list, const char *word)
{
	for (; *list != NULL; list++) {
		if (strcmp(*list, word) == 0)
			return true;
	}
	return false;
}

static bool begins_with_one_of(const char *const *list, const char *word)
{
	for (; *list != NULL; list++) {
		if (strncmp(*list, word, strlen(*list)) == 0)
			return true;
	}
	return false;
}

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

static int parse_saved_max(struct mount_options *o, const char *text, struct rfs_err *err)
{
	if (parse_number(text, 10, MOUNT_SAVED_MIB_MAX, &o->saved_max_mib) && o->saved_max_mib > 0)
		return 0;
	return rfs_err_set(err, -EINVAL, "-o saved_max=%s: must be a number of MiB from 1 to %u",
	                   text, MOUNT_SAVED_MIB_MAX);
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
	*path = mem_strdup(text);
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

/* ---- one option ---- */

static int parse_word(struct mount_options *o, const char *word, struct rfs_err *err)
{
	const struct {
		const char *name;
		int (*parse)(struct mount_options *o, const char *text, struct rfs_err *err);
		char **path; /* if `parse` is NULL: where to store the value */
	} valued[] = {
	        {"timeout", parse_timeout, NULL}, {"read", parse_read, NULL},
	        {"subdir", parse_subdir, NULL},   {"uid", parse_uid, NULL},
	        {"gid", parse_gid, NULL},         {"umask", parse_umask, NULL},
	        {"id", parse_id, NULL},           {"logfile", NULL, &o->logfile},
	        {"ca", NULL, &o->tls_ca},         {"cert", NULL, &o->tls_cert},
	        {"key", NULL, &o->tls_key},       {"patience", parse_patience, NULL},
	        {"saved", NULL, &o->saved},       {"saved_max", parse_saved_max, NULL},
	        {"cache", parse_cache, NULL},     {"commit", parse_commit, NULL},
	        {"history", parse_history, NULL}, {"at", parse_at, NULL},
	        {"mmap", parse_mmap, NULL},
	};
	const struct {
		const char *name;
		bool *flag, value;
	} flags[] = {
	        {"allow_other", &o->allow_other, true},
	        {"default_permissions", &o->check_permission, true},
	        {"notify", &o->notify, true},
	        {"acl", &o->acl, true},
	        {"noacl", &o->acl, false},
	        {"debug", &o->debug, true},
	        {"compat32", &o->view.has_32_bits, true},
	};

	for (size_t i = 0; i < sizeof(valued) / sizeof(valued[0]); i++) {
		const char *end = word + strcspn(word, "=");

		if (strlen(valued[i].name) != (size_t)(end - word) ||
		    strncmp(word, valued[i].name, (size_t)(end - word)) != 0)
			continue;
		if (*end == '\0')
			return rfs_err_set(err, -EINVAL, "-o %s: needs a value: %s=…", word, word);
		return valued[i].parse != NULL ? valued[i].parse(o, end + 1, err)
		                               : set_path(valued[i].path, word, end + 1, err);
	}
	for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
		if (strcmp(word, flags[i].name) == 0) {
			*flags[i].flag = flags[i].value;
			return 0;
		}
	}
	if (strcmp(word, "idmap") == 0 || strcmp(word, "noidmap") == 0) {
		o->idmap = word[0] == 'i' ? IDMAP_ON : IDMAP_OFF;
		return 0;
	}
	if (is_one_of(ignored_options, word) || begins_with_one_of(ignored_prefixes, word))
		return 0;
	if (begins_with_one_of(label_prefixes, word))
		return parse_label(o, word, err);
	if (is_one_of(kernel_options, word)) {
		if (strcmp(word, "ro") == 0 || strcmp(word, "rw") == 0) {
			o->ro = word[1] == 'o';
			o->rw = !o->ro;
		}
		buf_printf(&o->kernel, ",%s", word);
		return 0;
	}
	if (strcmp(word, "remount") == 0)
		return rfs_err_set(err, -EINVAL,
		                   "-o remount: options cannot be changed while mounted; unmount "
		                   "and mount again");
	return o->sloppy ? 0 : rfs_err_set(err, -EINVAL, "-o %s: unknown option", word);
}

/* Like strsep(rest, ","), but a comma in the quoted value of a label or an ignored option does not
 * end the option. In the options of raftfs itself, quotes are ordinary characters. */
static char *cut_word(char **rest)
{
	char *word = *rest, *end;

	if (word == NULL)
		return NULL;
	end = word + strcspn(word, "=,");
	if (strncmp(end, "=\"", 2) == 0 && strchr(end + 2, '"') != NULL &&
	    (begins_with_one_of(label_prefixes, word) ||
	     begins_with_one_of(ignored_prefixes, word)))
		*rest = strchr(end + 2, '"');
	(void)strsep(rest, ",");
	return word;
}

int options_parse_list(struct mount_options *o, const char *list, struct rfs_err *err)
{
	char *copy = mem_strdup(list), *rest = copy, *word;
	int rc = 0;

	while (rc == 0 && (word = cut_word(&rest)) != NULL) {
		if (*word != '\0')
			rc = parse_word(o, word, err);
	}
	free(copy);
	return rc;
}
