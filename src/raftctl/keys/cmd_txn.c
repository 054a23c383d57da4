/* The command 'raftctl txn': makes several changes in one step, if all given conditions hold. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../cluster/cluster.h"
#include "../../cluster/local/value.h"
#include "../../model/txn.h"
#include "../core/failed.h"
#include "../core/json_text.h"
#include "../core/output.h"
#include "../core/shell_words.h"
#include "calls/modes.h"
#include "calls/take_key.h"

#define TEXT_BYTES_MAX (8u << 20)

struct transaction {
	struct ctl *ctl;
	const char *file; /* its name in messages */
	struct cluster_modes modes;
	struct buf steps;
	struct {
		unsigned line;
		const char *text; /* the text of this line */
	} at[FS_TXN_STEPS_MAX];
	size_t n, changes;
};

/* ---- parsing ---- */

static int parse_compare(const struct words *w, struct fs_txn_step *step, struct rfs_err *err)
{
	const char *what = w->n > 2 ? w->at[2] : "";
	bool has_value = w->n == 5 && strcmp(w->at[3], "=") == 0;

	if (w->n == 3 && strcmp(what, "exists") == 0) {
		step->kind = FS_TXN_IF_EXISTS;
	} else if (w->n == 3 && strcmp(what, "absent") == 0) {
		step->kind = FS_TXN_IF_ABSENT;
	} else if (has_value && strcmp(what, "version") == 0) {
		step->kind = FS_TXN_IF_VERSION;
		if (!text_to_number(w->at[4], &step->version))
			return rfs_err_set(err, -EINVAL,
			                   "the version must be a whole number, not %s", w->at[4]);
	} else if (has_value && strcmp(what, "value") == 0) {
		step->kind = FS_TXN_IF_VALUE;
		step->data = w->at[4];
	} else {
		return rfs_err_set(err, -EINVAL,
		                   "invalid comparison. Use compare KEY exists, compare KEY "
		                   "absent, compare KEY version = N, or compare KEY value = "
		                   "\"...\"");
	}
	return 0;
}

static int parse_step(const struct words *w, struct fs_txn_step *step, struct rfs_err *err)
{
	int rc = 0;

	if (strcmp(w->at[0], "compare") == 0 && w->n >= 2) {
		rc = parse_compare(w, step, err);
	} else if (strcmp(w->at[0], "set") == 0 && w->n == 3) {
		step->kind = FS_TXN_SET;
		step->data = w->at[2];
	} else if (strcmp(w->at[0], "delete") == 0 && w->n == 2) {
		step->kind = FS_TXN_DELETE;
	} else {
		return rfs_err_set(err, -EINVAL,
		                   "invalid step of a transaction. Use compare KEY ..., set KEY "
		                   "VALUE, or delete KEY");
	}
	step->data_len = step->data != NULL ? (uint32_t)strlen(step->data) : 0;
	return rc;
}

/* Returns an exit code, like the next functions. */
static int add_step(struct transaction *t, unsigned line, const char *text, const struct words *w)
{
	const char *key = w->at[1];
	struct fs_txn_step step = {0};
	struct rfs_err err = {0};
	int status;

	if (parse_step(w, &step, &err) != 0)
		return ctl_error(t->ctl, CTL_USAGE, "%s", err.msg);
	if ((status = ctl_take_key(t->ctl, &key, CTL_KEY_NEW)) != CTL_DONE ||
	    (status = ctl_check_key(t->ctl, key)) != CTL_DONE)
		return status;
	step.key = fs_str_of(key);
	if (t->n == FS_TXN_STEPS_MAX)
		return ctl_error(t->ctl, CTL_USAGE,
		                 "too many steps: a transaction can have at most %u",
		                 FS_TXN_STEPS_MAX);
	fs_txn_put(&t->steps, &step);
	t->changes += step.kind == FS_TXN_SET || step.kind == FS_TXN_DELETE;
	t->at[t->n].line = line;
	t->at[t->n++].text = text;
	if (t->steps.len > FS_WRITE_BYTES_MAX)
		return ctl_error(t->ctl, CTL_USAGE, "the transaction is larger than %u bytes",
		                 FS_WRITE_BYTES_MAX);
	return CTL_DONE;
}

static int parse_line(struct transaction *t, unsigned line, const char *text)
{
	const char *const outer_place = t->ctl->place;
	struct rfs_err err = {0};
	SCOPED(buf_free) struct buf place = {0};
	int status = CTL_DONE;
	struct words w;

	buf_printf(&place, "%s%s%s:%u", outer_place != NULL ? outer_place : "",
	           outer_place != NULL ? ": " : "", t->file, line);
	t->ctl->place = (const char *)place.data;
	if (words_split(&w, text, &err) != 0) {
		status = ctl_error(t->ctl, CTL_USAGE, "%s", err.msg);
	} else if (w.n > 0) {
		status = add_step(t, line, text, &w);
		words_free(&w);
	}
	t->ctl->place = outer_place;
	return status;
}

/* Parse the steps of a transaction, one on each line. Replaces each newline in `text` by NUL. */
static int parse_text(struct transaction *t, char *text)
{
	char *line;
	int status;

	for (unsigned n = 1; (line = strsep(&text, "\n")) != NULL; n++)
		if ((status = parse_line(t, n, words_trim_line(line))) != CTL_DONE)
			return status;
	if (t->n == 0)
		return ctl_error(t->ctl, CTL_USAGE,
		                 "%s: empty transaction. Each line is compare KEY ..., set KEY "
		                 "VALUE, or delete KEY",
		                 t->file);
	return CTL_DONE;
}

/* ---- reading ---- */

static int read_text(struct transaction *t, struct buf *text)
{
	struct ctl *ctl = t->ctl;
	const char *file = ctl->args.n_operands > 0 ? ctl->args.operands[0] : "-";
	bool from_stdin = strcmp(file, "-") == 0;
	int fd = from_stdin ? STDIN_FILENO : open(file, O_RDONLY | O_CLOEXEC);
	struct rfs_err err = {0};
	int rc;

	t->file = from_stdin ? "standard input" : file;
	if (from_stdin && ctl->reads_script)
		return ctl_error(
		        ctl, CTL_USAGE,
		        "txn: standard input is already used for the commands. Use txn FILE");
	if (fd < 0)
		return ctl_error(ctl, CTL_NO, "%s: %s", file, rfs_strerror(-errno));
	rc = connection_read_text(ctl->connection, fd, TEXT_BYTES_MAX, text);
	if (!from_stdin)
		(void)close(fd);
	if (rc == -EFBIG)
		return ctl_error(ctl, CTL_NO, "%s: larger than %u bytes", t->file, TEXT_BYTES_MAX);
	if (rc != 0)
		return ctl_error(ctl, CTL_NO, "%s: %s", t->file,
		                 rc == -EINTR ? "interrupted; nothing was changed"
		                              : rfs_strerror(rc));
	if (words_check_encoding((const char *)text->data, text->len, &err) != 0)
		return ctl_error(ctl, CTL_NO, "%s: %s", t->file, err.msg);
	return CTL_DONE;
}

/* ---- running it ---- */

static int report_failed_step(const struct transaction *t, const struct fs_result *res)
{
	size_t k = res->value <= t->n ? (size_t)res->value - 1 : 0;
	const char *text = t->at[k].text, *why = rfs_strerror(res->err);
	char is[64] = "";

	if (res->err == RFS_EPRECONDITION && res->has_attr)
		(void)snprintf(is, sizeof(is), " (its version is %" PRIu64 ")", res->attr.version);
	else if (res->err == RFS_EPRECONDITION)
		(void)snprintf(is, sizeof(is), " (the key does not exist)");
	if (res->err == RFS_EPRECONDITION)
		why = "this condition does not hold";
	else if (res->err == -ENOENT)
		why = "no such key";
	if (t->ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:I, s:o, s:s}", "done", 0, "line",
		                         (json_int_t)t->at[k].line, "step",
		                         ctl_json_message(text, strlen(text)), "error", why));
	return ctl_error(t->ctl, CTL_NO, "%s:%u: %s: %s%s; nothing was changed", t->file,
	                 t->at[k].line, text, why, is);
}

static int run_transaction(const struct transaction *t)
{
	const struct fs_op op = {.kind = FS_OP_TXN,
	                         .txn = {.mode = t->modes.new_file,
	                                 .modes = t->modes.more,
	                                 .uid = geteuid(),
	                                 .gid = getegid(),
	                                 .steps = t->steps.data,
	                                 .steps_len = (uint32_t)t->steps.len}};
	struct fs_result result;
	int rc = cluster_ask(t->ctl->cluster, &op, &result), status = CTL_DONE;

	if (rc != 0 && ctl_exit_of(rc) == CTL_NO && result.value != 0)
		status = report_failed_step(t, &result);
	else if (rc != 0)
		status = ctl_failed(t->ctl, "txn", rc, true);
	else if (t->ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:I, s:I}", "done", 1, "index",
		                         (json_int_t)result.index, "changes",
		                         (json_int_t)t->changes));
	else
		(void)printf("done at index %" PRIu64 ": %zu changes\n", result.index, t->changes);
	return status;
}

static int txn_run(struct ctl *ctl)
{
	struct transaction *t = mem_zalloc(sizeof(*t));
	SCOPED(buf_free) struct buf text = {0};
	int status;

	t->ctl = ctl;
	status = ctl_modes_take(ctl, &t->modes);
	if (status == CTL_DONE)
		status = read_text(t, &text);
	if (status == CTL_DONE)
		status = parse_text(t, (char *)text.data);
	if (status == CTL_DONE)
		status = run_transaction(t);
	buf_free(&t->steps);
	free(t);
	return status;
}

static const struct ctl_option options[] = {
        CTL_MODES_OPTIONS,
        {0},
};

static const char details[] =
        "  printf 'compare lock absent\\nset lock me\\nset owner/me now\\n' | raftctl txn\n"
        "\n"
        "Reads steps from FILE or standard input, one on each line. If every condition holds,\n"
        "all changes are made atomically; otherwise nothing is changed.\n"
        "\n"
        "  compare KEY version = N      N as in 'raftctl get --json'; 0: no such key\n"
        "  compare KEY value = \"text\"\n"
        "  compare KEY exists\n"
        "  compare KEY absent\n"
        "  set KEY VALUE\n"
        "  delete KEY\n"
        "\n"
        "Quote words as in the shell, but \\n, \\t, \\r and \\xNN within \"\" are special "
        "characters.\n"
        "Single quotes keep all backslashes. $ and * are not expanded. # starts a comment.\n"
        "\n"
        "The conditions are checked first, and then the changes are made in order. A\n"
        "transaction has at most 1,024 steps and 1 MiB. The umask, --mode and --owner apply\n"
        "to each set, as with 'raftctl set'.\n"
        "\n"
        "With --json: done, index and changes; or done, line, step and error.\n"
        "Exit codes: 0 done; 1 a condition does not hold or a change is impossible, so\n"
        "nothing was changed; 2 wrong usage; 3 no response from a majority in time;\n"
        "4 permission denied.\n";

const struct ctl_command cmd_txn = {
        .name = "txn",
        .operands = "[FILE|-]",
        .summary = "make several changes atomically, if conditions hold",
        .details = details,
        .operands_max = 1,
        .options = options,
        .run = txn_run,
        .kinds = {OPERAND_FILE},
};
