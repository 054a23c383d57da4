/* The command 'raftctl quota': limits how much a directory or the whole cluster can store. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../cluster/cluster.h"
#include "../../cluster/own_rights.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "calls/condition.h"
#include "calls/take_key.h"

static bool is_root(const char *key)
{
	return strcmp(key, "/") == 0;
}

/* ---- list and get ---- */

static int by_path(const void *a, const void *b)
{
	return fs_str_cmp(((const struct fs_quota *)a)->path, ((const struct fs_quota *)b)->path);
}

static void print_use(const char *what, uint64_t used, uint64_t max)
{
	(void)printf("  %s %" PRIu64, what, used);
	if (max != 0)
		(void)printf(" of %" PRIu64, max);
}

static void print_quotas_text(const struct fs_quota *q)
{
	SCOPED(buf_free) struct buf path = {0};

	text_put_escaped(&path, q->path.p, q->path.len);
	(void)printf("/%.*s", (int)path.len, (const char *)path.data);
	print_use("bytes", q->bytes, q->bytes_max);
	print_use("inodes", q->inodes, q->inodes_max);
	(void)printf("\n");
}

static json_t *json_of(const struct fs_quota *q)
{
	json_t *o = json_pack("{s:I, s:I}", "bytes", (json_int_t)q->bytes, "inodes",
	                      (json_int_t)q->inodes);

	ctl_json_set_bytes(o, "key", q->path.len > 0 ? q->path.p : "/",
	                   q->path.len > 0 ? q->path.len : 1);
	ctl_json_set_nonzero(o, "bytes_max", q->bytes_max);
	ctl_json_set_nonzero(o, "inodes_max", q->inodes_max);
	return o;
}

static int list_quotas(struct ctl *ctl)
{
	struct fs_quota *all = NULL, q;
	size_t n = 0, cap = 0;
	struct reader r;
	const int rc =
	        cluster_ask_data(ctl->cluster, &(struct fs_op){.kind = FS_OP_QUOTA_LIST}, &r);
	json_t *list;

	if (rc != 0)
		return ctl_failed(ctl, "/", rc, false);
	while (fs_quota_next(&r, &q)) {
		all = mem_grow(all, &cap, n + 1, sizeof(*all));
		all[n++] = q;
	}
	if (n > 0)
		qsort(all, n, sizeof(*all), by_path);
	list = ctl->args.json ? json_array() : NULL;
	for (size_t i = 0; i < n; i++) {
		if (list != NULL)
			(void)json_array_append_new(list, json_of(&all[i]));
		else
			print_quotas_text(&all[i]);
	}
	if (list != NULL)
		ctl_json_print(list);
	free(all);
	return CTL_DONE;
}

/* Find the quota of `key`. q->path.p NULL: there is none. Returns an exit code. */
static int find_quota(struct ctl *ctl, const char *key, struct fs_quota *q)
{
	struct reader r;
	const int rc =
	        cluster_ask_data(ctl->cluster, &(struct fs_op){.kind = FS_OP_QUOTA_LIST}, &r);

	while (fs_quota_next(&r, q))
		if (fs_str_cmp(q->path, fs_str_of(key + (key[0] == '/'))) == 0)
			return CTL_DONE;
	*q = (struct fs_quota){0};
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, key, rc, false);
}

/* The list lacks the quotas of closed directories, which must not look as if they had none. */
static int check_readable(struct ctl *ctl, const char *key)
{
	struct own_rights r;
	int status = ctl_check_key(ctl, key);

	if (status != CTL_DONE)
		return status;
	status = ctl_get_rights(ctl, &r, key + (key[0] == '/'));
	if (status == CTL_DONE && access_level_of_path(r.view, fs_str_of(key)) < ACCESS_READ)
		status = ctl_refuse_right(ctl, "quota", ACCESS_READ, key);
	own_rights_free(&r);
	return status;
}

static int show_quota(struct ctl *ctl, const char *key)
{
	struct fs_quota q;
	int status = is_root(key) ? CTL_DONE : check_readable(ctl, key);

	if (status != CTL_DONE || (status = find_quota(ctl, key, &q)) != CTL_DONE)
		return status;
	if (q.path.p == NULL)
		return ctl_error(ctl, CTL_NO, "%s: has no quota", key);
	if (ctl->args.json)
		ctl_json_print(json_of(&q));
	else
		print_quotas_text(&q);
	return CTL_DONE;
}

/* ---- set and remove ---- */

/* 'quota set' replaces both limits. Ask before it removes the one that was not given. */
static int confirm_removed_limit(struct ctl *ctl, const char *key, bool omits_bytes)
{
	const char *name = omits_bytes ? "bytes" : "inodes";
	struct fs_quota q;
	const int status = find_quota(ctl, key, &q);
	const uint64_t limit = omits_bytes ? q.bytes_max : q.inodes_max;

	if (limit == 0)
		return status;
	return ctl_confirm(ctl,
	                            "%s: this also removes the limit of %" PRIu64
	                            " %s. To keep it, add --%s %" PRIu64,
	                            key, limit, name, name, limit);
}

static int change_quota(struct ctl *ctl, const char *key, uint64_t bytes, uint64_t inodes)
{
	static const struct {
		int code;
		const char *text;
	} reasons[] = {
	        {-EBUSY, "a directory with a quota cannot be within another one with a quota"},
	        {-EXDEV, "cannot have a quota: a file in it has a hard link outside of it"},
	        {-E2BIG, "contains too many files to add a quota (more than 50,000). Set the quota "
	                 "on an empty directory, and move the files into it"},
	        {-ENOTDIR, "not a directory, so it cannot have a quota"},
	        {-EUSERS, "there are already 1,024 directories with a quota, which is the limit"},
	};
	const struct fs_op op = {
	        .kind = FS_OP_QUOTA_SET,
	        .quota = {.path = fs_str_of(key), .bytes_max = bytes, .inodes_max = inodes}};
	struct fs_result result;
	int rc = is_root(key) ? 0 : ctl_check_key(ctl, key);

	if (rc == 0 && (bytes == 0) != (inodes == 0))
		rc = confirm_removed_limit(ctl, key, bytes == 0);
	if (rc != 0)
		return rc;
	rc = cluster_ask(ctl->cluster, &op, &result);
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == rc)
			return ctl_error(ctl, CTL_NO, "%s: %s", key, reasons[i].text);
	return ctl_finish_change(ctl, key, rc, &result, NULL);
}

static int set_quota(struct ctl *ctl, const char *key)
{
	uint64_t bytes = 0, inodes = 0;

	if (ctl_take_number(ctl, OPT_BYTES, &bytes) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_INODES, &inodes) != CTL_DONE)
		return CTL_USAGE;
	if (bytes == 0 && inodes == 0)
		return ctl_usage_error(ctl, "quota set needs --bytes, --inodes or both", NULL);
	return change_quota(ctl, key, bytes, inodes);
}

static int remove_quota(struct ctl *ctl, const char *key)
{
	return change_quota(ctl, key, 0, 0);
}

enum action { GET, SET, REMOVE };

static int run_on_key(struct ctl *ctl)
{
	static int (*const actions[])(struct ctl * ctl, const char *key) = {
	        [GET] = show_quota, [SET] = set_quota, [REMOVE] = remove_quota};
	const char *key = ctl->args.operands[1];
	const int status = ctl_take_key(ctl, &key, CTL_KEY_EXISTING);

	if (status != CTL_DONE)
		return status;
	return actions[ctl_find_subcommand(&ctl->args)->variant](ctl, key);
}

static const struct ctl_subcommand rows[] = {
        {"list", list_quotas, .operands_max = 0},
        {"get", run_on_key, 1, 1, {OPERAND_KEY}, .variant = GET, .too_few = "missing KEY"},
        {"set",
         run_on_key,
         1,
         1,
         {OPERAND_KEY},
         .variant = SET,
         .too_few = "missing KEY",
         .options = CTL_OPTION_LIST(OPT_BYTES, OPT_INODES)},
        {"remove", run_on_key, 1, 1, {OPERAND_KEY}, .variant = REMOVE, .too_few = "missing KEY"},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of quota must be list, get, set or remove",
        .foreign_option = "--bytes and --inodes only work with 'quota set'",
};

static const struct ctl_option options[] = {
        OPTION_AMOUNT(OPT_BYTES, "N", 1, UINT64_MAX, "limit for the sizes of all files: 4096, 64K, 10M, 2G, 1T"),
        OPTION_AMOUNT(OPT_INODES, "N", 1, UINT64_MAX, "limit for the number of files and directories, including KEY"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl quota set app --bytes 100M --inodes 10000\n"
        "  raftctl quota set / --bytes 10G\n"
        "  raftctl quota list\n"
        "  raftctl quota remove app\n"
        "\n"
        "Limits the size of a directory. KEY \"/\" is the whole cluster. When a directory's\n"
        "quota is used up, writing fails with EDQUOT; when the cluster's is used up, with\n"
        "ENOSPC. Changes that need no more space still work. set replaces both limits. It needs\n"
        "confirmation before it removes the one that you omit.\n"
        "\n"
        "A directory with a quota cannot be within another one. Files cannot be renamed or\n"
        "linked across its boundary (EXDEV); mv copies them instead.\n"
        "\n"
        "Exit codes: 0 done; 1 no such directory, no quota, or not possible; 2 wrong usage; 3\n"
        "no response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_quota = {
        .name = "quota",
        .operands = "list|get|set|remove [KEY]",
        .summary = "limit the size of a directory or the cluster",
        .details = details,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .subcommands = &subcommands,
        .leaves_session_empty = true,
};
