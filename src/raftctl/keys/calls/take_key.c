#include "take_key.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "../../../cluster/cluster.h"
#include "../../../cluster/dirs.h"
#include "../../../cluster/local/mount_path.h"
#include "../../../model/shown.h"
#include "../../core/failed.h"
#include "point.h"

/* The timeout for the checks of a key prefix. It is short, because a watch must start even if the cluster has no
 * majority. */
#define PREFIX_CHECK_MS 1000u

static bool is_dot_path(const char *text)
{
	const size_t n = strspn(text, ".");

	return (n == 1 || n == 2) && (text[n] == '\0' || text[n] == '/');
}

/* Look for the key `text`, which may end with a slash. Errors: those of cluster_wait(). */
static int find_key(struct ctl *ctl, const char *text)
{
	size_t n = strlen(text);
	struct fs_attr attr;

	n -= n > 1 && text[n - 1] == '/';
	if (n > FS_PATH_BYTES_MAX ||
	    (n > 0 && fs_path_check((struct fs_str){text, (uint32_t)n}) != 0))
		return -ENOENT;
	return cluster_resolve(ctl->cluster, text, n, &attr);
}

/* Whether the history shows that `key` once existed. Looks for the key just before each of its recorded changes. */
static bool is_in_history(struct ctl *ctl, const char *key)
{
	const size_t n = strlen(key);
	const struct fs_str path = {key, (uint32_t)(n - (n > 1 && key[n - 1] == '/'))};
	struct cluster_pages p = {
	        .op = {FS_OP_PAST_CHANGES, FS_F_EACH, .past = {.path = path, .to = PAST_NOW}}};
	struct past_status st;
	struct past_change c;

	if (ctl->cluster->answer != NULL || fs_path_check(path) != 0 ||
	    cluster_history_status(ctl->cluster, &st) != 0 || st.oldest_index == 0)
		return false;
	p.op.past.from = st.oldest_index;
	while (cluster_next_page(ctl->cluster, &p)) {
		while (p.rc == 0 && past_change_next(&p.page, &c)) {
			ctl->cluster->at = c.from;
			p.rc = find_key(ctl, key) == 0;
			ctl->cluster->at = 0;
		}
	}
	return p.rc == 1;
}

/* `text` is probably not the key that the user means. Decide whether that is an error (CTL_NO) or only a warning
 * (CTL_DONE). It is a warning in two cases:
 * - The command has the option --at.
 * - The command accepts removed keys, and the history has this key. */
static enum ctl_exit judge_doubt(struct ctl *ctl, const char *text, enum ctl_key_use use)
{
	char key[FS_PATH_BYTES_MAX + 1];
	size_t n;

	text += text[0] == '/';
	n = strlen(text);
	(void)snprintf(key, sizeof(key), "%.*s", (int)(n - (n > 0 && text[n - 1] == '/')), text);
	if (ctl_has_option(ctl, OPT_AT))
		return CTL_DONE;
	return use == CTL_KEY_ANY && is_in_history(ctl, key) ? CTL_DONE : CTL_NO;
}

/* ---- keys ---- */

/* Report if a directory in the path `text` is a symbolic link. Keys do not follow links, so the history, watches and
 * listings would silently treat such a key as missing. */
static int check_links(struct ctl *ctl, const char *text, enum ctl_key_use use)
{
	const char *slash = strrchr(text, '/');
	size_t n = slash != NULL ? (size_t)(slash - text) : 0;
	char target[FS_PATH_BYTES_MAX + 1];
	int rc;

	if (n == 0 || n > FS_PATH_BYTES_MAX ||
	    fs_path_check((struct fs_str){text, (uint32_t)n}) != 0)
		return CTL_DONE;
	rc = cluster_find_link(ctl->cluster, text, &n, target);
	if (cluster_is_unanswered(rc) && use != CTL_KEY_PREFIX)
		return ctl_failed(ctl, text, rc, false);
	if (rc != 0)
		return CTL_DONE;
	return ctl_error(ctl, judge_doubt(ctl, text, use),
	                 "%s: %s%.*s is a symbolic link to %s, and keys do not follow links. To "
	                 "follow it, use the file's path in a mount",
	                 text, text[0] != '/' ? "/" : "", (int)n, text, target);
}

/* Whether the directory that would contain `key` exists. */
static bool has_parent(struct ctl *ctl, const char *key)
{
	const char *slash = strrchr(key, '/');
	struct fs_attr attr;

	return slash == NULL ||
	       cluster_resolve(ctl->cluster, key, (size_t)(slash - key), &attr) == 0;
}

/* Whether the user probably means the file `text` in the current directory, whose key is p->key. For example, "db.conf"
 * typed in the mounted directory app names the key db.conf, but may mean app/db.conf. */
static bool is_likely_meant(struct ctl *ctl, const struct mount_path *p, const char *text,
                            enum ctl_key_use use)
{
	if (find_key(ctl, p->key) == 0)
		return true;
	if (use == CTL_KEY_NEW)
		return !has_parent(ctl, text) && has_parent(ctl, p->key);
	return use == CTL_KEY_ANY && is_in_history(ctl, p->key);
}

#define WRITE_INSTEAD "For the file in the current directory, use ./%s or %s"

/* Check a relative name that was typed inside a mount. raftctl reads it as a key from the top directory, but the user
 * may have meant the file in the current directory. If that is likely, warn or refuse. */
static int check_bare_name(struct ctl *ctl, struct mount_path *p, const char *text,
                           enum ctl_key_use use)
{
	struct rfs_err ignored = {0};
	const int rc = find_key(ctl, text);
	const bool is_absent = rc == -ENOENT || rc == -ENOTDIR || rc == -EACCES;

	if (cluster_is_unanswered(rc) && use != CTL_KEY_PREFIX)
		return ctl_failed(ctl, text, rc, false);
	if (!(is_absent || (rc == 0 && isatty(STDERR_FILENO))) ||
	    mount_path_finish(p, &ignored) != 0 ||
	    (strncmp(p->key, text, strlen(p->key)) == 0 && strlen(text) <= strlen(p->key) + 1) ||
	    !is_likely_meant(ctl, p, text, use))
		return CTL_DONE;
	if (use == CTL_KEY_NEW || !is_absent) {
		ctl_warn(ctl, "%s is %s key, relative to the top directory. " WRITE_INSTEAD, text,
		         is_absent ? "a new" : "a", text, p->key);
		return CTL_DONE;
	}
	return ctl_error(
	        ctl, rc == -EACCES ? CTL_REFUSED : judge_doubt(ctl, text, use),
	        "%s: no such key%s, because keys are relative to the top directory. " WRITE_INSTEAD,
	        text, rc == -EACCES ? " that you can access" : "", text, p->key);
}

/* ---- paths ---- */

/* Replace *text, an absolute or ./ path that leads into a mount, by the key of that file. If a key exists that is
 * spelled like the path itself, *text stays unchanged. */
static int take_path(struct ctl *ctl, struct mount_path *p, const char **text, enum ctl_key_use use)
{
	const int spelled = find_key(ctl, *text);
	struct rfs_err err = {0};
	const bool fails = spelled != 0 && ctl_exit_of(spelled) != CTL_NO && spelled != -EACCES;
	const int rc = fails ? spelled : mount_path_finish(p, &err);
	const bool has_slash = strrchr(*text, '\0')[-1] == '/';
	/* A prefix that names a directory gets a trailing slash. A key that is to be created keeps a slash that the
	 * user typed, so that the syntax check refuses the key later. */
	const bool gets_slash =
	        use == CTL_KEY_PREFIX ? p->is_dir || has_slash : use == CTL_KEY_NEW && has_slash;

	if (spelled == 0 && rc == 0)
		ctl_warn(ctl,
		         "%s exists as a key, so the command uses that key. For the file at this "
		         "path, use %s",
		         *text, shown_key(p->key));
	if (spelled == 0)
		return CTL_DONE;
	if (err.code != 0)
		return ctl_error(ctl, CTL_USAGE, "%s: %s", *text, err.msg);
	if (rc != 0)
		return ctl_failed(ctl, *text, rc, false);
	(void)snprintf(ctl->key, sizeof(ctl->key), "%s%s", p->key,
	               gets_slash || p->key[0] == '\0' ? "/" : "");
	*text = ctl->key;
	return CTL_DONE;
}

/* Whether the first component of the absolute path `text`, such as /mnt, exists on this host but not in the cluster. */
static bool is_only_on_host(struct ctl *ctl, const char *text)
{
	char first[FS_NAME_BYTES_MAX + 3];
	const size_t n = 1 + strcspn(text + 1, "/");

	if (text[0] != '/' || text[n] != '/' || n > FS_NAME_BYTES_MAX + 1)
		return false;
	(void)snprintf(first, sizeof(first), "%.*s", (int)n, text);
	return access(first, F_OK) == 0 && find_key(ctl, first) == -ENOENT;
}

/* Check an absolute or ./ path that does not lead into a raftfs mount. The command would use it as a key, so refuse it
 * or warn if that looks like a mistake. */
static int check_outside(struct ctl *ctl, const struct mount_path *p, const char *text,
                         enum ctl_key_use use)
{
	const size_t n = mount_path_find_unmounted(p);
	const int rc = n > 0 ? find_key(ctl, text) : 0;

	if (cluster_is_unanswered(rc))
		return ctl_failed(ctl, text, rc, false);
	if (rc != 0)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: raftfs is not currently mounted at %.*s. Use the key instead "
		                 "of the path",
		                 text, (int)n, p->path);
	if (use != CTL_KEY_EXISTING && use != CTL_KEY_PREFIX && is_only_on_host(ctl, text))
		ctl_warn(ctl, "%s is not in a raftfs mount, so it is treated as the key %s", text,
		         text + 1);
	/* A path such as ./a is not a valid key, so let ctl_check_key() refuse it. Accept "." and ".." alone, which are
	 * valid prefixes of keys. */
	return is_dot_path(text) && strchr(text, '/') != NULL ? ctl_check_key(ctl, text) : CTL_DONE;
}

static int take_argument(struct ctl *ctl, const char **text, enum ctl_key_use use)
{
	const char *const typed = *text;
	const bool is_path = typed[0] == '/' || is_dot_path(typed);
	const uint64_t timeout_ms = ctl->cluster->timeout_ms, at = ctl->cluster->at;
	struct mount_path p;
	int status = CTL_DONE;
	bool is_in_mount;

	if (typed[0] == '\0' || strcmp(typed, "/") == 0)
		return CTL_DONE;
	is_in_mount = mount_path_begin(&p, ctl->cluster, typed);
	ctl->cluster->at = 0;
	if (is_path)
		status = is_in_mount ? take_path(ctl, &p, text, use)
		                     : check_outside(ctl, &p, typed, use);
	if (use == CTL_KEY_PREFIX)
		ctl->cluster->timeout_ms = MIN(timeout_ms, PREFIX_CHECK_MS);
	if (!is_path && is_in_mount)
		status = check_bare_name(ctl, &p, typed, use);
	if (status == CTL_DONE && *text == typed && (use == CTL_KEY_ANY || use == CTL_KEY_PREFIX))
		status = check_links(ctl, typed, use);
	ctl->cluster->timeout_ms = timeout_ms;
	ctl->cluster->at = at;
	mount_path_end(&p);
	return status;
}

int ctl_take_key(struct ctl *ctl, const char **text, enum ctl_key_use use)
{
	const int status = take_argument(ctl, text, use);

	ctl_set_point_key(*text + (**text == '/'), use == CTL_KEY_PREFIX);
	return status;
}

int ctl_take_folder(struct ctl *ctl, size_t operand, char key[FS_PATH_BYTES_MAX + 1])
{
	const char *text = ctl->args.n_operands > operand ? ctl->args.operands[operand] : "";
	const int status = ctl_take_key(ctl, &text, CTL_KEY_ANY);
	size_t n;

	if (status != CTL_DONE)
		return status;
	text += text[0] == '/';
	n = strlen(text);
	n -= n > 0 && text[n - 1] == '/'; /* drop a final slash: app/ means app */
	(void)snprintf(key, FS_PATH_BYTES_MAX + 1, "%.*s", (int)n, text);
	return n == 0 ? CTL_DONE : ctl_check_key(ctl, n > FS_PATH_BYTES_MAX ? text : key);
}

int ctl_check_key(const struct ctl *ctl, const char *text)
{
	int rc = strlen(text) <= FS_PATH_BYTES_MAX ? fs_path_check(fs_str_of(text)) : -ENAMETOOLONG;
	const struct fs_str key = fs_str_of(text);
	char in_table[KEY_TABLE_PATH_BYTES_MAX + 1];

	if (rc == 0)
		return 0;
	in_table[key_table_path(etcd_path_of(key), etcd_spelling_of(key), in_table).len] = '\0';
	if (rc == -ENAMETOOLONG)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: the key is too long. A key has at most %u bytes, and each "
		                 "name in it at most %u. 'raftctl ls " KEY_TABLE_NAME
		                 "' lists the longer keys of etcd's API",
		                 text, FS_PATH_BYTES_MAX, FS_NAME_BYTES_MAX);
	return ctl_error(
	        ctl, CTL_USAGE,
	        "'%s' is not a valid key. A key is a path such as app/db/url, "
	        "without empty names, '.' and '..'. A path on this host must lead into a mount%s%s",
	        text, text[0] != '\0' ? ". If etcd's API has this key, write " : "",
	        text[0] != '\0' ? in_table : "");
}

int ctl_check_new_key(const struct ctl *ctl, const char *text)
{
	const char *key = text + (text[0] == '/');

	/* Reject keys below .raft: in a mount, the status directory .raft would hide them. */
	if (strcmp(key, ".raft") == 0 || strncmp(key, ".raft/", 6) == 0)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: keys below .raft are reserved. Choose another key", text);
	return ctl_check_key(ctl, text);
}
