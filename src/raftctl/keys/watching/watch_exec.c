/* Collects changed keys, and runs the command of 'raftctl watch --exec' with them. */
#include "watch_exec.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../../base/clock.h"
#include "../../../base/hash.h"
#include "../../../base/mem.h"
#include "../../../cluster/local/value.h"
#include "../../../process/runner/runner.h"
#include "../calls/who.h"

#define QUIET_MS       250u  /* a burst has ended if nothing has changed for this time */
#define DELAY_MS_MAX   2000u /* the command does not wait longer for the end of a burst */
#define PAUSE_MS_MIN   1000u /* the pause after a failed run; each further failure doubles it */
#define PAUSE_MS_MAX   32000u
#define KEYS_BYTES_MAX (16u << 20)
#define ANY_KEY        FS_STR("/") /* no real key begins with a slash */

#define AUTHORS_VARIABLE  "RAFTFS_AUTHORS"
#define PROGRAMS_VARIABLE "RAFTFS_PROGRAMS"
#define LINES_BYTES_MAX   (32u << 10) /* further lines of a variable are left out */

struct changed_key {
	UT_hash_handle hh; /* in the order of the first changes */
	bool is_new;       /* the key has changed since the latest run began */
	uint32_t len;
	char name[];
};

/* ---- the keys ---- */

static void add_key(struct watch_exec *x, struct fs_str name)
{
	struct changed_key *k;

	if (name.len == 0 || x->bytes >= KEYS_BYTES_MAX)
		name = ANY_KEY;
	HASH_FIND(hh, x->keys, name.p, name.len, k);
	if (k == NULL) {
		k = mem_zalloc(sizeof(*k) + name.len);
		k->len = name.len;
		memcpy(k->name, name.p, name.len);
		HASH_ADD_KEYPTR(hh, x->keys, k->name, k->len, k);
		x->bytes += sizeof(*k) + k->len;
	}
	k->is_new = true;
	x->last_ms = clock_mono_ms();
	if (x->first_ms == 0)
		x->first_ms = x->last_ms;
}

static void add_line(struct watch_lines *all, const struct past_stamp *who,
                     void (*put)(struct buf *b, const struct past_stamp *who))
{
	SCOPED(buf_free) struct buf raw = {0}, line = {0};

	put(&raw, who);
	buf_put_u8(&line, '\n');
	text_put_escaped(&line, (const char *)raw.data, raw.len);
	buf_put_u8(&line, '\n');
	if (all->text.len == 0)
		buf_put_u8(&all->text, '\n');
	if (raw.len > 0 && all->text.len < LINES_BYTES_MAX &&
	    memmem(all->text.data + all->passed, all->text.len - all->passed, line.data,
	           line.len) == NULL)
		buf_put(&all->text, line.data + 1, line.len - 1);
}

void watch_exec_add(struct watch_exec *x, const struct wire_event *e)
{
	const struct past_stamp who = who_of_event(e);

	/* Only the removal or the rename of a directory changes the keys below it. */
	if (S_ISDIR(e->mode) && (e->kind == STORE_CHANGE_CREATE || e->kind == STORE_CHANGE_MODIFY))
		return;
	if (e->old_path.len > 0)
		add_key(x, e->old_path);
	add_key(x, e->path);
	add_line(&x->authors, &who, past_put_author);
	add_line(&x->programs, &who, past_put_source);
}

void watch_exec_add_unknown(struct watch_exec *x)
{
	add_key(x, ANY_KEY);
}

static void drop_keys(struct watch_exec *x, bool also_new)
{
	struct changed_key *k, *next;

	HASH_ITER (hh, x->keys, k, next) {
		if (k->is_new && !also_new)
			continue;
		HASH_DELETE(hh, x->keys, k);
		x->bytes -= sizeof(*k) + k->len;
		free(k);
	}
}

void watch_exec_free(struct watch_exec *x)
{
	drop_keys(x, true);
	buf_free(&x->authors.text);
	buf_free(&x->programs.text);
}

/* ---- the command ---- */

/* Returns a file with the keys, or -errno. A pipe could block raftctl if the command does not read it. */
static int write_keys(struct watch_exec *x)
{
	SCOPED(buf_free) struct buf lines = {0};

	for (struct changed_key *k = x->keys; k != NULL; k = k->hh.next) {
		k->is_new = false;
		text_put_escaped(&lines, k->name, k->len);
		buf_put_u8(&lines, '\n');
	}
	return value_memory_file(lines.data, lines.len);
}

/* Returns "NAME=lines". The caller frees it. */
static char *export_lines(struct watch_lines *all, const char *variable)
{
	struct buf text = {0};

	buf_put(&text, variable, strlen(variable));
	buf_put_u8(&text, '=');
	if (all->text.len > 1) {
		all->passed = all->text.len - 1;
		buf_put(&text, all->text.data + 1, all->text.len - 2);
	}
	buf_put_u8(&text, '\0');
	return (char *)text.data;
}

static void drop_passed_lines(struct watch_lines *all)
{
	buf_consume(&all->text, all->passed);
	all->passed = 0;
}

static int start_command(struct watch_exec *x, struct ctl *ctl)
{
	char *argv[] = {"/bin/sh", "-c", (char *)x->command, NULL};
	char *variables[3] = {NULL};
	int fd = write_keys(x), rc;
	const struct runner_command command = {
	        .argv = argv, .variables = variables, .mode = RUNNER_BACKGROUND, .input = fd};

	if (fd < 0)
		return fd;
	variables[0] = export_lines(&x->authors, AUTHORS_VARIABLE);
	variables[1] = export_lines(&x->programs, PROGRAMS_VARIABLE);
	rc = runner_start(ctl->connection, &command);
	free(variables[0]);
	free(variables[1]);
	(void)close(fd);
	return rc;
}

static int run_command(struct watch_exec *x, struct ctl *ctl)
{
	struct runner_result result = {0};
	int rc = start_command(x, ctl);

	while (rc == 0 && !runner_has_ended(&result))
		runner_turn(ctl->connection, 1000);
	if (result.outcome == RUNNER_FAILED)
		rc = -result.status;
	if (rc != 0)
		return ctl_error(ctl, CTL_NO, "watch: cannot start the command: %s",
		                 rfs_strerror(rc));
	if (result.status != 0)
		return ctl_error(ctl, CTL_NO, "watch: the command has failed with exit code %d",
		                 result.status);
	return CTL_DONE;
}

bool watch_exec_is_due(const struct watch_exec *x)
{
	uint64_t now = clock_mono_ms();

	return x->keys != NULL && now >= x->retry_at_ms &&
	       (now >= x->last_ms + QUIET_MS || now >= x->first_ms + DELAY_MS_MAX);
}

bool watch_exec_run(struct watch_exec *x, struct ctl *ctl)
{
	x->first_ms = x->last_ms = 0;
	if (run_command(x, ctl) == CTL_DONE) {
		drop_keys(x, false);
		drop_passed_lines(&x->authors);
		drop_passed_lines(&x->programs);
		x->pause_ms = 0;
		return true;
	}
	x->authors.passed = x->programs.passed = 0;
	if (x->pause_ms < PAUSE_MS_MAX)
		x->pause_ms = x->pause_ms == 0 ? PAUSE_MS_MIN : 2 * x->pause_ms;
	x->retry_at_ms = clock_mono_ms() + x->pause_ms;
	return false;
}
