/* Decides what kind of name belongs at the end of a command line, and collects such names. */
#include "completion.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../cluster/own_rights.h"
#include "../../tls/managed.h"
#include "../admin/admin.h"
#include "../core/parser.h"
#include "../core/survey.h"
#include "shell.h"

#define ANSWER_MS  700u /* the timeout for fetching names from the cluster */
#define NAME_BYTES 128u

/* ---- the list of names ---- */

/* Add the first `len` bytes of `name` as a candidate, if they begin with what the user has typed. */
static void add_name(struct completion *c, const char *name, size_t len)
{
	size_t typed = strlen(c->typed);
	char *copy;

	if (len == 0 || len < typed || memcmp(name, c->typed, typed) != 0)
		return;
	copy = mem_strndup(name, len);
	/* Skip a name with control characters, because printing it could send commands to the terminal. */
	if (!text_is_printable(copy)) {
		free(copy);
		return;
	}
	c->names = mem_grow(c->names, &c->cap, c->n + 1, sizeof(*c->names));
	c->names[c->n++] = copy;
}

static void add_words(struct completion *c, const char *words)
{
	for (size_t n; words != NULL && *words != '\0'; words += n + (words[n] == ' ')) {
		n = strcspn(words, " ");
		add_name(c, words, n);
	}
}

static int by_name(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static void sort_unique(struct completion *c)
{
	size_t kept = 0;

	if (c->n > 0)
		qsort(c->names, c->n, sizeof(*c->names), by_name);
	for (size_t i = 0; i < c->n; i++) {
		if (kept > 0 && strcmp(c->names[kept - 1], c->names[i]) == 0)
			free(c->names[i]);
		else
			c->names[kept++] = c->names[i];
	}
	c->n = kept;
}

void completion_free(struct completion *c)
{
	for (size_t i = 0; i < c->n; i++)
		free(c->names[i]);
	free(c->names);
	*c = (struct completion){0};
}

/* ---- names from the cluster; errors are ignored, and only shorten the list ---- */

/* Wait only briefly for more nodes after the first reply, because one reply already lists all members. */
#define GRACE_MS 100u

static void add_text(struct completion *c, const char *name)
{
	add_name(c, name, strlen(name));
}

/* Add the matching paths in the cluster. For the typed word app/co, these are the names in app/ that begin with co. */
static void add_keys(struct completion *c, struct ctl *ctl)
{
	const char *word = c->typed, *slash = strrchr(word, '/');
	SCOPED(dir_list_free) struct dir_list dir = {0};
	SCOPED(buf_free) struct buf name = {0};
	struct fs_attr attr;

	c->typed = slash != NULL ? slash + 1 : word;
	if (cluster_resolve(ctl->cluster, word, slash != NULL ? (size_t)(slash - word) : 0,
	                    &attr) == 0 &&
	    S_ISDIR(attr.mode))
		(void)cluster_list_dir(ctl->cluster, attr.ino, &dir);
	for (size_t i = 0; i < dir.n; i++) {
		buf_clear(&name);
		buf_printf(&name, "%s%s", dir.at[i].name, S_ISDIR(dir.at[i].attr.mode) ? "/" : "");
		add_name(c, (const char *)name.data, name.len);
	}
}

static void add_id(struct completion *c, raft_id id)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64, id);
	if (id != 0)
		add_text(c, text);
}

/* Add the ids and names of the nodes. Users need them most when nodes are down, so if no node responds, take them from
 * this host's cluster file and its list of hosts. */
static void add_nodes(struct completion *c, struct ctl *ctl)
{
	struct survey *s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS);
	const struct wire_status *st = survey_membership(s);
	const struct roster *r = st == NULL ? tls_managed_roster(ctl->connection->tls) : NULL;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		add_id(c, st->members[i].id);
		add_text(c, survey_name_of(s, st->members[i].id));
	}
	for (size_t i = 0; st == NULL && i < ctl->cluster->n_nodes; i++)
		add_id(c, ctl->cluster->nodes[i].id);
	for (size_t i = 0; r != NULL && i < r->n_hosts; i++)
		if (r->hosts[i].role == CERT_NODE)
			add_text(c, r->hosts[i].name);
	survey_end(s);
}

static void add_addresses(struct completion *c, struct ctl *ctl)
{
	char address[CONNECTION_ADDRESS_BYTES];

	for (size_t i = 0; i < ctl->cluster->n_nodes; i++) {
		config_format_endpoint(ctl->cluster->nodes[i].host, ctl->cluster->nodes[i].port,
		                       address, sizeof(address));
		add_text(c, address);
	}
}

/* Get the roster, which lists the cluster's hosts and tokens, from the leader. If that fails, use this host's copy, or
 * else an empty roster. */
static void get_roster(struct ctl *ctl, struct roster *r)
{
	*r = (struct roster){0};
	/* Only admins and nodes may fetch the roster. Do not try with another certificate, because the leader would log
	 * a warning. */
	if (!cluster_is_limited(ctl->cluster))
		cluster_try_roster(ctl->cluster, ctl->cluster->timeout_ms, r);
	if (r->n_hosts == 0 && tls_managed_roster(ctl->connection->tls) != NULL)
		roster_copy(r, tls_managed_roster(ctl->connection->tls));
}

static void add_hosts(struct completion *c, struct ctl *ctl)
{
	static struct roster r;

	get_roster(ctl, &r);
	for (size_t i = 0; i < r.n_hosts; i++)
		add_text(c, r.hosts[i].name);
	roster_free(&r);
}

static void add_tokens(struct completion *c, struct ctl *ctl)
{
	static struct roster r;

	get_roster(ctl, &r);
	for (size_t i = 0; i < r.n_tokens; i++)
		if (r.tokens[i].key[0] == '\0')
			add_name(c, r.tokens[i].hash, ROSTER_TOKEN_ID_CHARS);
	roster_free(&r);
}

static void add_groups(struct completion *c, struct ctl *ctl)
{
	struct own_rights rights;
	const struct access_table *t;

	if (own_rights_get(ctl->cluster, &rights) != 0)
		return;
	t = rights.table;
	for (const struct access_member *m = t->members; m < t->members + t->n_members; m++)
		add_name(c, m->group.p, m->group.len);
	for (const struct access_rule *r = t->rules; r < t->rules + t->n_rules; r++)
		if (!access_id_is_cert(r->subject) &&
		    r->subject != access_id_of_name(FS_STR(ACCESS_EVERYONE)))
			add_name(c, r->name.p, r->name.len);
	own_rights_free(&rights);
}

static void add_snapshots(struct completion *c, struct ctl *ctl)
{
	struct cluster_call call = {0};
	int rc = cluster_do(ctl->cluster, &call,
	                    &(struct fs_op){FS_OP_PAST_LIST, .flags = FS_F_NAMES});
	struct reader r = reader_of(call.data.data, call.data.len);
	struct past_status status;
	struct past_point point;

	if (rc == 0 && past_status_next(&r, &status))
		while (past_point_next(&r, &point))
			add_name(c, point.name.p, point.name.len);
	cluster_call_end(&call);
}

/* ---- names for a kind of operand ---- */

static const struct kind {
	const char *words;
	void (*add[2])(struct completion *c, struct ctl *ctl);
} kinds[OPERAND_MORE] = {
        [OPERAND_KEY] = {.add = {add_keys}},
        [OPERAND_NODE] = {.add = {add_nodes}},
        [OPERAND_ENDPOINT] = {.add = {add_addresses}},
        [OPERAND_CERT] = {.add = {add_hosts}},
        [OPERAND_TOKEN_ID] = {.add = {add_tokens}},
        [OPERAND_GROUP] = {.add = {add_groups}},
        [OPERAND_WHO] = {"everyone", {add_groups, add_hosts}},
        [OPERAND_SNAPSHOT] = {.add = {add_snapshots}},
        [OPERAND_POINT] = {"now yesterday 1h-ago", {add_snapshots}},
        [OPERAND_RIGHT] = {.words = "read write"},
        [OPERAND_ROLE] = {.words = "reader client admin node"},
        [OPERAND_SERVICE_ROLE] = {.words = "reader client admin"},
};

static void ask_cluster(struct completion *c, struct ctl *ctl, const struct kind *k)
{
	uint64_t timeout_ms = ctl->cluster->timeout_ms;
	struct rfs_err err = {0};

	if (ctl_open(ctl, &err) != 0)
		return;
	ctl->cluster->timeout_ms = k->add[1] != NULL ? ANSWER_MS / 2 : ANSWER_MS;
	for (size_t i = 0; i < 2 && k->add[i] != NULL; i++)
		k->add[i](c, ctl);
	ctl->cluster->timeout_ms = timeout_ms;
}

/* Whether the typed text looks like the beginning of a local path, and not of a path in the cluster. */
static bool is_local_path(const char *typed)
{
	const size_t n = strcspn(typed + (typed[0] == '/'), "/") + 1;
	SCOPED(mem_free_text) char *first = mem_strndup(typed, strnlen(typed, n));

	return typed[0] == '/' ? typed[n] == '/' && access(first, F_OK) == 0
	                       : strcmp(first, "./") == 0 || strcmp(first, "../") == 0;
}

static void add_kind(struct completion *c, struct ctl *ctl, const struct ctl_args *line,
                     enum operand_kind kind)
{
	const struct kind *k = &kinds[kind];
	struct ctl *other;

	c->is_file = kind == OPERAND_FILE || (kind == OPERAND_KEY && is_local_path(c->typed));
	add_words(c, k->words);
	if (k->add[0] == NULL || c->is_file)
		return;
	if (ctl->shell != NULL && line->target.file == NULL && line->target.n_endpoints == 0) {
		ctl->args = ctl->shell->base;
		ask_cluster(c, ctl, k);
		return;
	}
	other = ctl_new_second(ctl);
	other->args = *line;
	ask_cluster(c, other, k);
	ctl_free_second(ctl, other);
}

/* Returns the kind of operand number `i`. */
static enum operand_kind find_kind(const enum operand_kind listed[OPERAND_KINDS_MAX], size_t i)
{
	for (size_t k = 1; k <= i && k < OPERAND_KINDS_MAX; k++)
		if (listed[k] == OPERAND_MORE)
			return listed[k - 1];
	return i < OPERAND_KINDS_MAX ? listed[i] : OPERAND_OTHER;
}

/* ---- the parts of a command line ---- */

static void add_commands(struct completion *c, const struct ctl *ctl)
{
	for (size_t i = 0; ctl_command_at(i) != NULL; i++)
		add_words(c, ctl_command_at(i)->name);
	add_words(c, ctl->shell != NULL ? "help quit exit" : "help");
}

static void add_options(struct completion *c, const struct ctl_command *command)
{
	const struct ctl_option *o;
	char name[NAME_BYTES];

	for (size_t i = 0; (o = ctl_option_at(command, i)) != NULL; i++) {
		(void)snprintf(name, sizeof(name), "%s%s", option_dashes(o->id),
		               option_name(o->id));
		add_words(c, name);
		if (option_letter(o->id) != '\0')
			add_words(c, (const char[]){'-', option_letter(o->id), '\0'});
	}
}

/* Add the completions for the value of an option. `option` is a word such as "--role", or "--role=" followed by the
 * beginning of the value. */
static void add_values(struct completion *c, struct ctl *ctl, const struct ctl_args *line,
                       const char *option)
{
	SCOPED(mem_free_text) char *name = mem_strndup(option, strcspn(option, "="));
	const struct ctl_option *o;

	for (size_t i = 0; (o = ctl_option_at(line->command, i)) != NULL; i++)
		if (o->type != VALUE_NONE &&
		    strcmp(option_name(o->id), name + strspn(name, "-")) == 0)
			add_kind(c, ctl, line, o->kind);
}

static void add_operands(struct completion *c, struct ctl *ctl, const struct ctl_args *line)
{
	const struct ctl_command *command = line->command;
	const struct ctl_subcommand *sub = ctl_find_subcommand(line);

	if (sub != NULL) {
		add_kind(c, ctl, line, find_kind(sub->kinds, line->n_operands - 1));
		return;
	}
	if (command->subcommands != NULL && line->n_operands == 0)
		for (sub = command->subcommands->rows; sub->name != NULL; sub++)
			if (!sub->is_unlisted)
				add_text(c, sub->name);
	add_kind(c, ctl, line, find_kind(command->kinds, line->n_operands));
}

/* Parse the first `n` words of an incomplete command line. --help is added, because it makes the parser accept a line
 * with missing operands. */
static bool parse_beginning(struct ctl_args *line, char **argv, char *const *words, size_t n)
{
	argv[0] = "raftctl";
	argv[1] = "--help";
	memcpy(argv + 2, words, n * sizeof(*words));
	argv[n + 2] = NULL;
	return ctl_args_parse(line, (int)n + 2, argv, NULL) == 0;
}

/* Remove the names that the parser would take for options. */
static void drop_option_words(struct completion *c)
{
	size_t kept = 0;

	for (size_t i = 0; i < c->n; i++) {
		if (ctl_word_is_option(c->names[i]))
			free(c->names[i]);
		else
			c->names[kept++] = c->names[i];
	}
	c->n = kept;
}

void completion_find(struct completion *c, struct ctl *ctl, char *const *words, size_t n)
{
	const char *word = words[n - 1], *equals = strchr(word, '=');
	char *argv[SHELL_WORDS_MAX + 2];
	struct ctl_args line;

	*c = (struct completion){.typed = word};
	if (!parse_beginning(&line, argv, words, n - 1)) {
		/* The line may be invalid only because the previous word is an option that needs a value. If so,
		 * complete that value. */
		if (n > 1 && words[n - 2][0] == '-' && word[0] != '-' &&
		    parse_beginning(&line, argv, words, n - 2))
			add_values(c, ctl, &line, words[n - 2]);
	} else if (line.program != NULL) {
		c->is_file = true;
	} else if (word[0] == '-' && !line.options_ended && equals != NULL) {
		c->typed = equals + 1;
		add_values(c, ctl, &line, word);
	} else if (word[0] == '-' && !line.options_ended) {
		add_options(c, line.command);
	} else if (line.command == NULL) {
		add_commands(c, ctl);
	} else if (strcmp(words[0], "help") != 0) {
		add_operands(c, ctl, &line);
	}
	if (word[0] == '\0' && !line.options_ended)
		drop_option_words(c);
	sort_unique(c);
}
