/* The command 'raftctl ls': lists the files in a directory of the cluster. */
#include "cmd_ls.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "../../base/time_zone.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "calls/point.h"
#include "calls/take_key.h"

static void format_details(struct buf *b, const struct fs_attr *a)
{
	static const char bits[] = "rwxrwxrwx";
	time_t s = (time_t)(a->mtime_ns / 1000000000);
	/* See shown_local_date(). */
	const bool has_suffix = time_zone_unknown_name() != NULL && isatty(STDOUT_FILENO);
	char when[32] = "?";
	struct tm tm;

	buf_put_u8(b, (uint8_t) "?pc?d?b?-?l?s???"[a->mode >> 12 & 15]);
	for (unsigned i = 0; i < 9; i++)
		buf_put_u8(b, (uint8_t)((a->mode >> (8 - i) & 1) != 0 ? bits[i] : '-'));
	if (localtime_r(&s, &tm) != NULL)
		(void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &tm);
	buf_printf(b, " %2" PRIu32 " %5" PRIu32 " %5" PRIu32 " %10" PRIu64 " %s%s %8" PRIu64 " ",
	           a->nlink, a->uid, a->gid, a->size, when, has_suffix ? time_zone_suffix() : "",
	           a->version);
}

static void print_list_text(const struct dir_list *d, bool detailed)
{
	struct buf b = {0};

	for (const struct dir_entry *e = d->at; e < d->at + d->n; e++) {
		if (detailed)
			format_details(&b, &e->attr);
		text_put_escaped(&b, e->name, strlen(e->name));
		if (S_ISDIR(e->attr.mode))
			buf_put_u8(&b, '/');
		if (detailed && e->attr.owner != 0)
			buf_printf(&b, "  owner=%" PRIu64, e->attr.owner);
		if (detailed && e->attr.ttl_s != 0)
			buf_printf(&b, "  ttl=%" PRIu64, e->attr.ttl_s);
		buf_put_u8(&b, '\n');
	}
	ctl_print_buf(&b);
}

static void print_list_json(const struct dir_list *d)
{
	json_t *all = json_array();

	for (const struct dir_entry *e = d->at; e < d->at + d->n; e++) {
		const struct fs_attr *a = &e->attr;
		json_t *o = json_object();
		char mode[16];

		(void)snprintf(mode, sizeof(mode), "%04o", a->mode & 07777);
		ctl_json_set_bytes(o, "name", e->name, strlen(e->name));
		(void)json_object_update_new(
		        o, json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I}", "type",
		                     file_type_name(a->mode), "mode", mode, "uid",
		                     (json_int_t)a->uid, "gid", (json_int_t)a->gid, "links",
		                     (json_int_t)a->nlink, "size", (json_int_t)a->size, "mtime_ns",
		                     (json_int_t)a->mtime_ns, "version", (json_int_t)a->version));
		ctl_json_set_nonzero(o, "owner", a->owner);
		ctl_json_set_nonzero(o, "ttl", a->ttl_s);
		(void)json_array_append_new(all, o);
	}
	ctl_json_print(all);
}

void ctl_print_dir(const struct ctl *ctl, const struct dir_list *d, bool detailed)
{
	if (ctl->args.json)
		print_list_json(d);
	else
		print_list_text(d, detailed);
}

/* List the files in the directory `key`. If `key` is a file, list only that file. */
static int list_key(struct ctl *ctl, const char *key, struct dir_list *d)
{
	struct fs_attr attr;
	int rc = cluster_resolve(ctl->cluster, key, strlen(key), &attr);

	if (rc == 0 && S_ISDIR(attr.mode)) {
		rc = cluster_list_dir(ctl->cluster, attr.ino, d);
		return rc == 0 && attr.ino == FS_ROOT_INO ? cluster_add_table(ctl->cluster, d) : rc;
	}
	if (rc == 0)
		dir_list_add(d, fs_str_of(basename(key)), &attr);
	return rc;
}

static int ls_run(struct ctl *ctl)
{
	char key[FS_PATH_BYTES_MAX + 1];
	SCOPED(dir_list_free) struct dir_list d = {0};
	int status = ctl_take_folder(ctl, 0, key), rc;

	if (status != CTL_DONE || (status = ctl_take_at(ctl)) != CTL_DONE)
		return status;
	rc = list_key(ctl, key, &d);
	if (rc != 0)
		status = ctl_failed(ctl, key, rc, false);
	else
		ctl_print_dir(ctl, &d, ctl_has_option(ctl, OPT_L));
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_L, "also show mode, links, user, size, time of the last change and version"),
        CTL_OPTION_AT,
        {0},
};

static const char details[] =
        "  raftctl ls app\n"
        "  raftctl ls -l\n"
        "\n"
        "Lists the names in a directory, one on each line, sorted. Directories end with a\n"
        "slash. Without KEY, lists the top directory. 'raftctl show' lists whole trees with\n"
        "their values. With -l: type and mode, links, uid, gid, size, time of the last\n"
        "change, version. If a file has an owning session or a time to live, owner=SESSION or\n"
        "ttl=SECONDS follows its name. With --json: an array of objects with the same fields.\n"
        "\n"
        "The directory .raft/keys holds the etcd keys that cannot be ordinary files.\n"
        "\n"
        "Exit codes: 0 listed; 1 no such key; 2 wrong usage; 3 no response from a majority in\n"
        "time; 4 permission denied.\n";

const struct ctl_command cmd_ls = {
        .name = "ls",
        .operands = "[KEY]",
        .summary = "list a directory",
        .details = details,
        .operands_min = 0,
        .operands_max = 1,
        .options = options,
        .run = ls_run,
        .kinds = {OPERAND_KEY},
};
