#include "options.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include "../../config/slips.h"
#include "../../sync/board.h"
#include "../keys/calls/take_key.h"

#define QUIET_MS        500u
#define TEST_TIMEOUT_MS 60000u
#define HEALTH_WAIT_MS  5000u
#define NAME_BYTES_MAX  64u

struct taking {
	struct ctl *ctl;
	const struct settings_file *file;
	struct sync_request *o;
	int status; /* the exit code of the first error, or CTL_DONE */
};

static const char *value_of(const struct taking *t, enum option_id id)
{
	const char *given = ctl_args_option(&t->ctl->args, id);
	const struct setting *s = settings_file_find(t->file, id);

	return given != NULL || s == NULL ? given : s->value;
}

static const char *text_of(const struct taking *t, enum option_id id)
{
	const char *text = value_of(t, id);

	return text != NULL && text[0] != '\0' ? text : NULL;
}

static void refuse_value(struct taking *t, enum option_id id, const char *why)
{
	const struct setting *s = settings_file_find(t->file, id);
	const char *value = value_of(t, id), *lookalike = slips_name_lookalike(value);
	char hint[64] = "";

	if (t->status != CTL_DONE)
		return;
	if (lookalike != NULL)
		(void)snprintf(hint, sizeof(hint), ". The value contains %s", lookalike);
	if (s != NULL && !ctl_has_option(t->ctl, id))
		t->status = ctl_error(t->ctl, CTL_USAGE, "%s, line %u: %s = %s: %s%s",
		                      t->file->path, s->line, option_name(id), value, why, hint);
	else
		t->status = ctl_error(t->ctl, CTL_USAGE, "sync: --%s%s%s: %s%s", option_name(id),
		                      text_of(t, id) != NULL ? " " : "", value, why, hint);
}

/* Returns the value of a numeric option or setting, or `n` if it is absent or invalid. */
static uint64_t take_number(struct taking *t, enum option_id id, uint64_t n)
{
	const struct ctl_option *o = option_find(t->ctl->args.command->options, id);
	const char *text = value_of(t, id);

	if (o == NULL)
		o = option_find(ctl_common_options, id);
	if (text != NULL && !option_parse(o, text, &n))
		refuse_value(t, id, option_describe(o).text);
	return n;
}

/* The shell also succeeds for a command that is only a comment. */
static const char *take_command(const struct taking *t, enum option_id id)
{
	const char *text = value_of(t, id);

	if (text != NULL && strchr(text, '\n') == NULL &&
	    fnmatch("*([ \t])?(#*)", text, FNM_EXTMATCH) == 0)
		ctl_warn(t->ctl,
		         "warning: '%s' has no command, so this step passes for every version. Add "
		         "a command, or omit '%s'",
		         option_name(id), option_name(id));
	return text_of(t, id);
}

static void take_turns(struct taking *t)
{
	const bool is_typed = ctl_has_option(t->ctl, OPT_ONE_AT_A_TIME);
	const char *text = value_of(t, OPT_AT_A_TIME);
	uint64_t n = value_of(t, OPT_ONE_AT_A_TIME) != NULL;

	if (text != NULL && n == 1 && is_typed == ctl_has_option(t->ctl, OPT_AT_A_TIME))
		refuse_value(t, OPT_AT_A_TIME, "cannot be combined with one-at-a-time");
	else if (!is_typed)
		n = take_number(t, OPT_AT_A_TIME, n);
	t->o->turns = (uint32_t)n;
}

/* In the units of raftfs-sync@NAME, an unknown owner is not a usage error, because LDAP may answer later. */
static void take_owner(struct taking *t)
{
	const char *why = sync_request_find_owner(t->o);

	if (why != NULL && getenv("RAFTFS_SYNC_SERVICE") == NULL) // NOLINT(concurrency-mt-unsafe)
		refuse_value(t, OPT_OWNER, why);
}

static void take_service(struct taking *t)
{
	const char *unit = value_of(t, OPT_SERVICE);

	t->o->must_service_exist = unit != NULL;
	if (unit == NULL)
		unit = getenv("RAFTFS_SYNC_SERVICE"); // NOLINT(concurrency-mt-unsafe)
	t->o->has_no_service = unit != NULL && (unit[0] == '\0' || strcmp(unit, "none") == 0);
	if (!t->o->has_no_service)
		t->o->service = unit;
}

static void take_connection(struct taking *t)
{
	struct ctl_args *a = &t->ctl->args;
	const char **const paths[] = {&a->target.file, &a->target.tls.ca, &a->target.tls.cert,
	                              &a->target.tls.key};
	static const enum option_id ids[] = {OPT_CLUSTER, OPT_CA, OPT_CERT, OPT_CERT_KEY};

	for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
		if (t->ctl->shell != NULL && text_of(t, ids[i]) != NULL)
			refuse_value(t, ids[i], "cannot be used in raftctl's shell");
		else if (*paths[i] == NULL)
			*paths[i] = text_of(t, ids[i]);
	}
	if (a->target.timeout_ms == 0 && value_of(t, OPT_TIMEOUT) != NULL)
		t->ctl->cluster->timeout_ms = a->target.timeout_ms = take_number(t, OPT_TIMEOUT, 0);
}

static void take_values(struct taking *t)
{
	struct sync_request *o = t->o;

	o->commands[SYNC_CHECK] = take_command(t, OPT_CHECK);
	o->commands[SYNC_RELOAD] = take_command(t, OPT_EXEC);
	o->commands[SYNC_HEALTH] = take_command(t, OPT_HEALTH);
	o->mode = value_of(t, OPT_ONCE) != NULL ? SYNC_ONCE : SYNC_FOREVER;
	if (ctl_has_option(t->ctl, OPT_PREPARE))
		o->mode = SYNC_PREPARE;
	if (o->mode == SYNC_PREPARE && ctl_has_option(t->ctl, OPT_ONCE))
		refuse_value(t, OPT_ONCE, "cannot be combined with --prepare");
	o->quiet_ms = take_number(t, OPT_QUIET_TIME, QUIET_MS);
	o->test_timeout_ms = take_number(t, OPT_TEST_TIMEOUT, TEST_TIMEOUT_MS);
	o->health_wait_ms = take_number(t, OPT_HEALTH_WAIT, HEALTH_WAIT_MS);
	o->health_for_ms = take_number(t, OPT_HEALTH_FOR, UINT64_MAX);
	o->is_in_place = value_of(t, OPT_IN_PLACE) != NULL;
	o->reports_output = value_of(t, OPT_REPORT_OUTPUT) != NULL;
	o->may_replace = value_of(t, OPT_FORCE) != NULL || value_of(t, OPT_YES) != NULL;
	o->name = value_of(t, OPT_NAME);
	if (o->name != NULL &&
	    (strlen(o->name) > NAME_BYTES_MAX ||
	     fnmatch("[a-zA-Z0-9]*([a-zA-Z0-9._-])", o->name, FNM_EXTMATCH) != 0))
		refuse_value(t, OPT_NAME,
		             "must be a name such as web1, with up to 64 letters, digits, '.', '_' "
		             "and '-'");
	o->owner_name = value_of(t, OPT_OWNER);
	if (o->owner_name != NULL)
		take_owner(t);
	take_turns(t);
	o->canary_ms = take_number(t, OPT_CANARY_TIME, 0);
	if (o->canary_ms != 0 && o->turns == 0)
		refuse_value(t, OPT_CANARY_TIME, "requires the option at-a-time or one-at-a-time");
	o->repeat_ms = take_number(t, OPT_RETRY_EVERY, 0);
	if (o->repeat_ms != 0 &&
	    (o->turns != 0 || (ctl_has_option(t->ctl, OPT_RETRY_EVERY) && o->mode == SYNC_ONCE)))
		refuse_value(t, OPT_RETRY_EVERY,
		             "cannot be combined with --once, or with a rolling update (the option "
		             "at-a-time or one-at-a-time)");
	take_service(t);
	take_connection(t);
}

/* Normalize and validate KEY, the directory in the cluster that is to be synced. A KEY that begins with "/" or "." may
 * be a path in a raftfs mount, and resolving it needs a connection to the cluster. For any other KEY, do not connect,
 * so that sync can start during an outage. */
static int take_key(struct ctl *ctl, const char *text, char key[FS_PATH_BYTES_MAX + 1])
{
	struct rfs_err err = {0};
	int status;
	size_t n;

	if (text[0] == '/' || text[0] == '.') {
		if (ctl_open(ctl, &err) != 0)
			return ctl_print_failure(ctl, &err);
		if ((status = ctl_take_key(ctl, &text, CTL_KEY_PREFIX)) != CTL_DONE)
			return status;
	}
	text += text[0] == '/';
	n = strlen(text);
	n -= n > 0 && text[n - 1] == '/';
	(void)snprintf(key, FS_PATH_BYTES_MAX + 1, "%.*s", (int)n, text);
	if (n == 0 || strcmp(key, SYNC_BOARDS) == 0 || text_has_prefix(key, SYNC_BOARDS "/"))
		return ctl_error(ctl, CTL_USAGE,
		                 "sync: cannot sync /%s, because sync stores the hosts' status "
		                 "reports under it. Choose another directory as KEY",
		                 key);
	return ctl_check_new_key(ctl, n > FS_PATH_BYTES_MAX ? text : key);
}

int sync_options_take(struct ctl *ctl, struct settings_file *file, struct sync_request *o)
{
	const struct ctl_args *a = &ctl->args;
	struct taking t = {.ctl = ctl, .file = file, .o = o};
	struct rfs_err err = {0};
	const char *key;

	*file = (struct settings_file){ctl_args_option(a, OPT_SETTINGS), .ctl = ctl};
	*o = (struct sync_request){.owner = {COPY_SAME_ID, COPY_SAME_ID},
	                           .has_settings_file = file->path != NULL};
	if (a->n_operands == 1 || (a->n_operands == 0 && file->path == NULL))
		return ctl_usage_error(ctl, "too few arguments", NULL);
	for (size_t i = 0; i < a->n_given; i++)
		if (a->given[i].value[0] != '\0' &&
		    ctl_args_repeated(a, a->given[i].option->id, 1) != NULL)
			return ctl_error(ctl, CTL_USAGE, "sync: --%s was given more than once",
			                 option_name(a->given[i].option->id));
	if (file->path != NULL && settings_file_read(file, a->command, &err) != 0)
		return ctl_print_failure(ctl, &err);
	key = a->n_operands > 0 ? a->operands[0] : text_of(&t, OPT_KEY);
	o->dir = a->n_operands > 0 ? a->operands[1] : text_of(&t, OPT_DIR);
	if (key == NULL || o->dir == NULL)
		return ctl_error(ctl, CTL_USAGE, "%s needs a line such as '%s'", file->path,
		                 key == NULL ? "key = nginx" : "dir = /etc/nginx/site");
	if (o->dir[0] == '\0')
		return ctl_usage_error(
		        ctl, "DIR must be the path of a local directory, not an empty string",
		        NULL);
	take_values(&t);
	return t.status != CTL_DONE ? t.status : take_key(ctl, key, o->key);
}
