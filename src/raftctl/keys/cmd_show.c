/* show [PREFIX]: list all keys, then read their values in order, several at a time. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/text.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../cluster/local/value.h"
#include "../../cluster/own_rights.h"
#include "../../cluster/tree_walk.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "calls/point.h"
#include "calls/take_key.h"

/* Limits for the values that are requested at a time. */
#define VALUES_WINDOW       256u
#define VALUES_WINDOW_BYTES (16u << 20)
/* The window starts at this size, and grows by each printed value. */
#define FIRST_WINDOW_BYTES (128u << 10)

struct listing {
	struct ctl *ctl;
	const char *prefix;
	struct own_rights rights;
	struct dir_list keys; /* their names are whole keys */
	size_t printed;
	uint64_t unkept; /* files and directories that the history lacks */
};

/* ---- listing ---- */

static void add_key(struct listing *l, const char *key, uint64_t parent, const struct fs_attr *attr)
{
	dir_list_add(&l->keys, fs_str_of(key), attr);
	l->keys.at[l->keys.n - 1].parent = parent;
}

static void keep_names_with_prefix(struct dir_list *dir, const char *prefix)
{
	size_t kept = 0;

	for (size_t i = 0; i < dir->n; i++) {
		if (text_has_prefix(dir->at[i].name, prefix))
			dir->at[kept++] = dir->at[i];
		else
			free(dir->at[i].name);
	}
	dir->n = kept;
}

/* Add the keys below the directory `ino` that start with l->prefix to `l`. `path` is the path of
 * the directory. It contains all of the prefix up to its last slash, so a file or directory either
 * matches the prefix with all below it, or not at all. */
static int list_tree(struct listing *l, struct buf *path, uint64_t ino)
{
	struct tree_walk w = {.path = path};
	int rc = tree_walk_list(&w, l->ctl->cluster, ino, NULL);

	keep_names_with_prefix(&w.levels[0].dir, basename(l->prefix));
	while (w.depth > 0) {
		const struct dir_entry *e = rc == 0 ? tree_walk_next(&w) : NULL;
		const char *key = (const char *)path->data;

		if (e == NULL) {
			(void)tree_walk_leave(&w);
		} else if (!text_has_prefix(key, l->prefix) ||
		           access_level_of_path(l->rights.view, fs_str_of(key)) < ACCESS_PASS) {
			continue;
		} else if (S_ISDIR(e->attr.mode)) {
			rc = tree_walk_list(&w, l->ctl->cluster, e->attr.ino, NULL);
			rc = cluster_skip_unkept(&l->ctl->dialog, key, rc, &l->unkept);
		} else {
			add_key(l, key, tree_walk_parent(&w), &e->attr);
		}
	}
	return rc;
}

/* Add the files of the table of keys whose key or whose path starts with the prefix. */
static int list_table(struct listing *l)
{
	SCOPED(dir_list_free) struct dir_list files = {0};
	struct fs_attr table;
	const int rc = cluster_list_table(l->ctl->cluster, "", &table, &files);

	for (const struct dir_entry *e = files.at; e < files.at + files.n; e++) {
		SCOPED(mem_free_text) char *path = mem_printf(KEY_TABLE_NAME "/%s", e->name);

		if (text_has_prefix(path, l->prefix) ||
		    key_table_begins_with(fs_str_of(e->name), fs_str_of(l->prefix)))
			add_key(l, path, table.ino, &e->attr);
	}
	return rc;
}

/* The length of the prefix up to its last slash. */
static size_t top_dir_len(const struct listing *l)
{
	const char *slash = strrchr(l->prefix, '/');

	return slash != NULL ? (size_t)(slash - l->prefix) : 0;
}

/* List the keys that start with the prefix. Skips directories that cannot have any. */
static int list_keys(struct listing *l)
{
	const size_t n = top_dir_len(l);
	SCOPED(buf_free) struct buf path = {0};
	struct fs_attr attr;
	int rc = cluster_resolve(l->ctl->cluster, l->prefix, n, &attr);

	buf_put(&path, l->prefix, n);
	if (rc == 0 && S_ISDIR(attr.mode) && !text_has_prefix(l->prefix, KEY_TABLE_NAME "/"))
		rc = list_tree(l, &path, attr.ino);
	if (rc == 0 || rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP)
		rc = list_table(l);
	dir_list_sort(&l->keys);
	return rc;
}

/* ---- printing ---- */

/* Print one key. `kind` names the bytes: "value", "target" of a symbolic link, or "type"; NULL:
 * print only the key. */
static void print_key(struct listing *l, const char *key, const char *kind, const void *bytes,
                      size_t n)
{
	SCOPED(buf_free) struct buf line = {0};

	l->printed++;
	if (l->ctl->args.json) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "key", key, strlen(key));
		if (kind != NULL)
			ctl_json_set_bytes(o, kind, bytes, n);
		(void)fputs(l->printed == 1 ? "[\n " : ",\n ", stdout);
		(void)json_dumpf(o, stdout, JSON_COMPACT);
		json_decref(o);
		return;
	}
	text_put_escaped(&line, key, strlen(key));
	if (kind != NULL) {
		bool is_value = strcmp(kind, "value") == 0;

		buf_printf(&line, "%s",
		           is_value                      ? ": "
		           : strcmp(kind, "target") == 0 ? " -> "
		                                         : ": a ");
		/* print the value without a newline at its end */
		n -= is_value && n > 0 && ((const char *)bytes)[n - 1] == '\n';
		text_put_escaped(&line, bytes, n);
	}
	buf_put_u8(&line, '\n');
	if (fwrite(line.data, 1, line.len, stdout) != line.len)
		ctl_note_stdout_error(l->ctl);
}

/* Whether the key is too long for a request. Its value is then read by directory and name. */
static bool is_too_long(const struct dir_entry *k)
{
	return strlen(k->name) > FS_PATH_BYTES_MAX;
}

static void start_value(struct ctl *ctl, struct cluster_call *call, const struct dir_entry *k)
{
	const struct fs_op get = {.kind = FS_OP_GET, .path = fs_str_of(k->name)};
	const struct fs_op link = {.kind = FS_OP_READLINK, .ino = k->attr.ino};

	if ((S_ISREG(k->attr.mode) && !is_too_long(k)) || S_ISLNK(k->attr.mode))
		cluster_send(ctl->cluster, call, S_ISLNK(k->attr.mode) ? &link : &get);
}

/* Print a key and its value, which start_value() has requested. */
static int finish_value(struct listing *l, struct cluster_call *call, const struct dir_entry *k,
                        struct rfs_err *err)
{
	const char *type = file_type_name(k->attr.mode);
	struct cluster_value v = {0};
	int rc;

	if (!S_ISREG(k->attr.mode) && !S_ISLNK(k->attr.mode)) {
		print_key(l, k->name, "type", type, strlen(type));
		return 0;
	}
	rc = S_ISREG(k->attr.mode) && is_too_long(k) ? -EAGAIN
	                                             : cluster_wait(l->ctl->cluster, call);
	if (rc == 0 && S_ISLNK(k->attr.mode)) {
		print_key(l, k->name, "target", call->data.data, call->data.len);
		return 0;
	}
	if (rc == 0)
		rc = cluster_value_finish(l->ctl->cluster, call, &v, err);
	if (rc == -EAGAIN)
		rc = cluster_value_get_at(l->ctl->cluster, k->parent, basename(k->name), &v, err);
	if (rc == 0)
		rc = cluster_value_load(&v, err);
	if (rc == 0)
		print_key(l, k->name, "value", v.data.data, v.data.len);
	cluster_value_free(&v);
	if (l->ctl->cluster->at != 0)
		return cluster_skip_unkept(&l->ctl->dialog, k->name, rc, &l->unkept);
	return cluster_is_gone(l->ctl->cluster, rc) ? 0 : rc;
}

static int print_values(struct listing *l, struct rfs_err *err)
{
	static struct cluster_call calls[VALUES_WINDOW];
	size_t started = 0;
	uint64_t bytes = 0, window_bytes = FIRST_WINDOW_BYTES;
	int rc = 0;

	for (size_t i = 0; i < l->keys.n && rc == 0 && l->ctl->stdout_error == 0; i++) {
		struct cluster_call *call = &calls[i % VALUES_WINDOW];

		while (started < l->keys.n && started - i < VALUES_WINDOW &&
		       bytes < min_u64(window_bytes, VALUES_WINDOW_BYTES)) {
			start_value(l->ctl, &calls[started % VALUES_WINDOW], &l->keys.at[started]);
			bytes += l->keys.at[started++].attr.size;
		}
		bytes -= l->keys.at[i].attr.size;
		window_bytes += l->keys.at[i].attr.size;
		rc = finish_value(l, call, &l->keys.at[i], err);
		cluster_call_end(call);
	}
	for (size_t i = 0; i < VALUES_WINDOW; i++)
		cluster_call_end(&calls[i]);
	return rc;
}

static int print_all(struct listing *l, struct rfs_err *err)
{
	int rc = 0;

	if (!ctl_has_option(l->ctl, OPT_KEYS))
		rc = print_values(l, err);
	else
		for (size_t i = 0; i < l->keys.n; i++)
			print_key(l, l->keys.at[i].name, NULL, NULL, 0);
	if (l->ctl->args.json)
		(void)puts(l->printed > 0 ? "\n]" : "[]");
	else if (l->printed == 0 && isatty(STDERR_FILENO) && rc == 0)
		text_print(stderr,
		           l->prefix[0] != '\0' ? "no key starts with %s\n"
		                                : "there are no keys yet%s\n",
		           l->prefix);
	return rc;
}

/* ---- the command ---- */

/* Check that the part of the prefix before its last slash is a valid key. */
static int check_prefix(const struct ctl *ctl, const char *prefix)
{
	const char *slash = strrchr(prefix, '/');
	SCOPED(mem_free_text)
	char *folder = mem_strndup(prefix, slash != NULL ? (size_t)(slash - prefix) : 0);

	return slash != NULL ? ctl_check_key(ctl, folder) : 0;
}

static int list_and_print(struct listing *l)
{
	struct rfs_err err = {0};
	int rc = list_keys(l);

	if (rc == 0)
		rc = print_all(l, &err);
	if (err.code != 0)
		return ctl_error(l->ctl, CTL_NO, "show: %s", err.msg);
	if (rc != 0)
		return ctl_failed(l->ctl, l->prefix[0] != '\0' ? l->prefix : "show", rc, false);
	(void)own_rights_report_gaps(l->ctl->cluster, &l->rights, l->prefix,
	                             l->ctl->args.command->name, &l->ctl->dialog);
	return l->unkept == 0 ? CTL_DONE : CTL_NO;
}

static int show_run(struct ctl *ctl)
{
	const char *option = ctl_args_option(&ctl->args, OPT_PREFIX);
	struct listing l = {.ctl = ctl, .prefix = option != NULL ? option : ""};
	int rc;

	if (ctl->args.n_operands > 0 && option != NULL)
		return ctl_error(ctl, CTL_USAGE,
		                 "show: PREFIX and --prefix PREFIX mean the same; give only one");
	if (ctl->args.n_operands > 0)
		l.prefix = ctl->args.operands[0];
	if ((rc = ctl_take_key(ctl, &l.prefix, CTL_KEY_PREFIX)) != CTL_DONE)
		return rc;
	l.prefix += l.prefix[0] == '/';
	rc = check_prefix(ctl, l.prefix);
	if (rc == 0)
		rc = ctl_take_at(ctl);
	if (rc != 0)
		return rc;
	cluster_resolve_ahead(ctl->cluster, l.prefix, top_dir_len(&l));
	cluster_find_table_ahead(ctl->cluster);
	rc = ctl_get_rights(ctl, &l.rights, l.prefix);
	if (rc == 0)
		rc = list_and_print(&l);
	own_rights_free(&l.rights);
	dir_list_free(&l.keys);
	return rc;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_KEYS, "only print the keys, not their values"),
        OPTION_OF(OPERAND_KEY, OPT_PREFIX, "PREFIX", "the same as the argument PREFIX"),
        CTL_OPTION_AT,
        {0},
};

static const char details[] =
        "  raftctl show\n"
        "  raftctl show --keys app/\n"
        "\n"
        "Prints one line for each key, sorted: KEY: VALUE. PREFIX is the start of a key:\n"
        "app/d matches app/db/url and app/data. A value's trailing newline is not shown.\n"
        "Special characters are shown as \\n, \\xNN and so on; 'raftctl get' and --json are\n"
        "exact. Each value is read separately, so the list is not a consistent snapshot. With\n"
        "--json: an array of objects with key and value (key_base64, value_base64 if not\n"
        "UTF-8). Directories that you may not read are skipped, and named on standard error.\n"
        "With --at, all values are from that moment. Keys that the history has not kept are\n"
        "named on standard error, and the exit code is 1.\n"
        "\n"
        "Exit codes: 0 shown, even if there is no such key; 2 wrong usage; 3 no response from a\n"
        "majority in time; 4 no read access to anything under PREFIX.\n";

const struct ctl_command cmd_show = {
        .name = "show",
        .operands = "[PREFIX]",
        .summary = "list keys and their values",
        .details = details,
        .operands_max = 1,
        .options = options,
        .run = show_run,
        .kinds = {OPERAND_KEY},
};
