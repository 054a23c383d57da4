/* The commands 'raftctl get' and 'raftctl getval': print the value of a key. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../cluster/local/value.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "calls/point.h"
#include "calls/take_key.h"

static bool ends_with_newline(const struct cluster_value *v)
{
	return v->data.len > 0 && v->data.data[v->data.len - 1] == '\n';
}

/* ---- get ---- */

static bool is_public(struct cluster *c, const char *key, struct fs_attr attr)
{
	return cluster_close_like_parents(c, key, 0, &attr) == 0 &&
	       (fs_attr_plain_mode(&attr) & S_IROTH) != 0;
}

/* Write the value of a key to `file`. After an error, an existing regular file is unchanged. */
static int write_file(struct cluster *c, const char *key, const struct cluster_value *v,
                      const char *file, struct rfs_err *err)
{
	char temporary[CONFIG_PATH_MAX];
	struct stat old;
	const bool there = stat(file, &old) == 0;
	const bool replace = !there || (S_ISREG(old.st_mode) && !fsdir_names_open_file(file));
	mode_t mask = umask(0);
	FILE *f = replace ? fsdir_new_unnamed(file, temporary, err) : fopen(file, "we");
	int rc;

	(void)umask(mask);
	if (f == NULL)
		return err->code != 0
		               ? err->code
		               : rfs_err_set(err, -errno, "%s: %s", file, rfs_strerror(-errno));
	rc = cluster_value_write(v, f, &(int){0}, err);
	if (replace) {
		if (!there && !is_public(c, key, v->attr))
			mask |= S_IRWXG | S_IRWXO;
		(void)fchmod(fileno(f), there ? old.st_mode & 0777 : 0666 & ~mask);
		return fsdir_finish_file(f, temporary, file, rc, err);
	}
	if (fclose(f) != 0 && rc == 0)
		rc = rfs_err_set(err, -errno, "%s: %s", file, rfs_strerror(-errno));
	return rc;
}

/* Print a value (with --json, as JSON), or write it to the file that --out names. Only on a
 * terminal, add a newline if the value does not end with one. */
static int print_value(struct ctl *ctl, const char *key, struct cluster_value *v,
                       struct rfs_err *err)
{
	const char *file = ctl_args_option(&ctl->args, OPT_OUT);
	int rc = file != NULL ? write_file(ctl->cluster, key, v, file, err) : 0;
	json_t *o;

	if (rc == 0 && !ctl->args.json && file == NULL) {
		rc = ctl_print_value(ctl, v, err);
		if (rc == 0 && isatty(STDOUT_FILENO) && v->data.len > 0 && !ends_with_newline(v))
			(void)fputc('\n', stdout);
	}
	if (rc == 0 && ctl->args.json && file == NULL)
		rc = cluster_value_load(v, err);
	if (rc != 0 || !ctl->args.json)
		return rc;
	o = json_object();
	ctl_json_set_bytes(o, "key", key, strlen(key));
	if (file != NULL)
		ctl_json_set_bytes(o, "file", file, strlen(file));
	else
		ctl_json_set_bytes(o, "value", v->data.data, v->data.len);
	(void)json_object_update_new(o, json_pack("{s:I, s:I}", "size", (json_int_t)v->attr.size,
	                                          "version", (json_int_t)v->attr.version));
	ctl_json_print(o);
	return 0;
}

/* ---- getval ---- */

/* Print the value of a key on one line, or "None" if `v` is NULL: then there is no such key. */
static int print_line(struct ctl *ctl, const char *key, struct cluster_value *v,
                      struct rfs_err *err)
{
	struct buf line = {0};
	int rc = v != NULL ? cluster_value_load(v, err) : 0;

	if (rc != 0)
		return rc;
	if (ctl->args.json) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "key", key, strlen(key));
		if (v == NULL)
			(void)json_object_set_new(o, "value", json_null());
		else
			ctl_json_set_bytes(o, "value", v->data.data, v->data.len);
		ctl_json_print(o);
		return 0;
	}
	if (v == NULL)
		buf_printf(&line, "None");
	else /* print the value without a newline at its end */
		text_put_escaped(&line, v->data.data, v->data.len - ends_with_newline(v));
	buf_put_u8(&line, '\n');
	ctl_print_buf(&line);
	return 0;
}

/* ---- the commands ---- */

/* If no file has the key, etcd's API may have it in the table. */
static int get_value(struct ctl *ctl, const char *key, struct cluster_value *v, struct rfs_err *err)
{
	const int rc = cluster_value_get(ctl->cluster, key, v, err);
	char path[KEY_TABLE_PATH_BYTES_MAX + 1];
	int found;

	if (rc != -ENOENT && rc != -EISDIR && rc != -ENOTDIR && rc != -ELOOP)
		return rc;
	if ((found = cluster_find_table_key(ctl->cluster, key, path)) != 0)
		return found == -ENOENT || found == -EACCES ? rc : found;
	cluster_value_free(v);
	return cluster_value_get(ctl->cluster, path, v, err);
}

static int get_run(struct ctl *ctl)
{
	bool is_getval = strcmp(ctl->args.command->name, "getval") == 0;
	const char *key = ctl->args.operands[0];
	struct rfs_err err = {0};
	struct cluster_value v;
	int rc = ctl_take_key(ctl, &key, CTL_KEY_EXISTING);

	if (rc != 0 || (rc = ctl_check_key(ctl, key)) != 0 || (rc = ctl_take_at(ctl)) != 0)
		return rc;
	rc = get_value(ctl, key, &v, &err);
	if (is_getval && (rc == 0 || rc == -ENOENT))
		rc = print_line(ctl, key, rc == 0 ? &v : NULL, &err);
	else if (rc == 0)
		rc = print_value(ctl, key, &v, &err);
	cluster_value_free(&v);
	if (err.code != 0)
		return ctl_error(ctl, CTL_NO, "%s: %s", key, err.msg);
	return rc != 0 ? ctl_failed(ctl, key, rc, false) : CTL_DONE;
}

static const struct ctl_option options[] = {
        OPTION_PATH(OPT_OUT, "FILE", "write the value to FILE; after an error FILE is unchanged"),
        CTL_OPTION_AT,
        {0},
};

static const char get_details[] =
        "  raftctl get color\n"
        "  raftctl get app/tls/cert --out cert.pem\n"
        "  raftctl get app/db.conf --at yesterday\n"
        "\n"
        "Prints exactly the stored bytes. If the output is a terminal, a missing final newline\n"
        "is added. The result includes every change that was acknowledged before the command\n"
        "started. With --json: key, value (value_base64 if it is not UTF-8), size, version.\n"
        "\n"
        "Exit codes: 0 found; 1 no such key, or a directory; 2 wrong usage; 3 no response from\n"
        "a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_get = {
        .name = "get",
        .operands = "KEY",
        .summary = "print the value of a key",
        .details = get_details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = get_run,
        .kinds = {OPERAND_KEY},
};

static const char getval_details[] =
        "  raftctl getval key1\n"
        "\n"
        "Prints the value on one line, or None if there is no such key. Special characters\n"
        "are shown as \\n, \\xNN and so on. 'raftctl get' prints the exact bytes, and fails if\n"
        "there is no such key. With --json: key and value; value is null if there is no such\n"
        "key.\n"
        "\n"
        "Exit codes: 0 printed; 1 KEY is a directory; 2 wrong usage; 3 no response from a\n"
        "majority in time; 4 permission denied.\n";

const struct ctl_command cmd_getval = {
        .name = "getval",
        .operands = "KEY",
        .summary = "print the value of a key, or None if the key does not exist",
        .details = getval_details,
        .operands_min = 1,
        .operands_max = 1,
        .run = get_run,
        .kinds = {OPERAND_KEY},
};
