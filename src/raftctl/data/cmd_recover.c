/* recover DATA-DIR: begin a new epoch with fewer members in the data directory of a stopped node,
 * after a majority was lost (docs/recover.md). */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>
#include "../../datadir/founder_ids.h"
#include "../../legacy/legacy.h"
#include "../../wire/codec.h"
#include "../core/output.h"
#include "../../datadir/new_epoch.h"

#define YES "yes-i-may-lose-data"

#define SEGMENT_BYTES     (1u << 20) /* size of the log file to add if the last one is full */
#define LOOK_BACK_ENTRIES 1000u      /* how many log entries to search for the newest change */

/* The other nodes may have reached terms that this node does not know. The new one is higher. */
#define TERM_STEP 1000000u

struct survivor {
	char dir[CONFIG_PATH_MAX];
	char lock_path[CONFIG_PATH_MAX + 8];
	int lock_fd;
	const struct config *file; /* the cluster file; NULL: there is none */
	struct legacy_view data;
	struct wal *wal;
	struct wal_recovered log;
	struct store *store;
	struct raft_conf conf; /* the newest membership in the log or in the state */
	raft_index conf_index;
	struct raft_conf next;   /* the membership after the recovery */
	raft_index applied;      /* before the recovery */
	uint64_t last_change_ns; /* time of the newest change in the log; 0: unknown */
};

/* ---- opening ---- */

static int lock_directory(struct survivor *s, struct rfs_err *err)
{
	(void)snprintf(s->lock_path, sizeof(s->lock_path), "%s/LOCK", s->dir);
	s->lock_fd = open(s->lock_path, O_RDWR | O_CLOEXEC);
	if (s->lock_fd < 0)
		return rfs_err_set(err, -errno, "%s: %s. Is this the data directory of a node?",
		                   s->lock_path, rfs_strerror(-errno));
	if (flock(s->lock_fd, LOCK_EX | LOCK_NB) != 0)
		return rfs_err_set(err, -EBUSY, "a node uses %s. Stop that node first", s->dir);
	return 0;
}

/* Open the log and the state of the node. Like raftd, remove an incomplete last write. */
static int open_data(struct survivor *s, struct rfs_err *err)
{
	const struct wal_opts opts = {.segment_bytes = SEGMENT_BYTES};
	const struct config *file = s->file;
	struct raft_pos applied;
	struct raft_entry e;
	int rc = legacy_view_open(&s->data, s->dir, err);

	if (rc == 0)
		rc = wal_open(&s->wal, s->data.wal, &opts, &s->log, err);
	if (rc == 0 && file != NULL && strcmp(file->name, s->log.identity.cluster) != 0)
		rc = rfs_err_set(err, RFS_EIDENTITY,
		                 "%s belongs to cluster %s, but %s is the file of cluster %s",
		                 s->dir, s->log.identity.cluster, file->path, file->name);
	if (rc == 0)
		rc = store_open(&s->store, s->data.store, &(struct store_opts){0}, err);
	if (rc != 0)
		return rc;
	applied = store_applied(s->store);
	s->applied = applied.index;
	e.pos = s->log.base;
	if (applied.index == e.pos.index || wal_entry_at(s->wal, applied.index, &e))
		if (e.pos.index == applied.index && e.pos.term == applied.term)
			return 0;
	return rfs_err_set(err, RFS_ECORRUPT,
	                   "%s: the log does not continue where the state ends. Start and stop the "
	                   "node once to repair this. State: %" PRIu64 "; log: %" PRIu64
	                   " to %" PRIu64,
	                   s->dir, applied.index, s->log.base.index + 1, s->log.last.index);
}

static void close_data(struct survivor *s)
{
	store_close(s->store);
	wal_close(s->wal);
	legacy_view_close(&s->data);
	s->store = NULL;
	s->wal = NULL;
	s->data.copy[0] = '\0';
}

/* ---- the present members ---- */

/* Get the first members, as raftd does: their ids from the data directory, and their addresses from
 * the cluster file. Only if the data directory has no ids, these come from the cluster file too. */
static int read_founders(struct survivor *s, struct rfs_err *err)
{
	const struct config *file = s->file;
	char path[CONFIG_PATH_MAX + 16];
	struct founder_ids founders;

	if (file == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--cluster FILE is needed, because the data of this node does "
		                   "not list the addresses of the members");
	(void)snprintf(path, sizeof(path), "%s/founders", s->dir);
	for (founders.n = 0; founders.n < file->n_nodes; founders.n++)
		founders.ids[founders.n] = file->nodes[founders.n].id;
	if ((access(path, F_OK) == 0 || errno != ENOENT) &&
	    founder_ids_read(path, &founders, err) != 0)
		return err->code;
	for (size_t i = 0; i < founders.n; i++) {
		const struct config_node *n = config_node_by_id(file, founders.ids[i]);
		char address[CTL_ADDRESS_BYTES] = "";

		s->conf.voters[s->conf.n_voters++] = founders.ids[i];
		if (n != NULL)
			config_format_endpoint(n->host, n->port, address, sizeof(address));
		if (!raft_conf_set_member(&s->conf, founders.ids[i], address, false))
			return rfs_err_set(err, RFS_ECONFIG,
			                   "%s: the address of node %llu is too long", file->path,
			                   (unsigned long long)founders.ids[i]);
	}
	return 0;
}

static int read_state(struct survivor *s, struct rfs_err *err)
{
	struct raft_pos pos;
	const void *bytes;
	size_t len;

	store_get_membership(s->store, &pos, &bytes, &len);
	s->conf_index = pos.index;
	if (pos.index != 0 && !raft_conf_decode(&s->conf, bytes, len))
		return rfs_err_set(err, RFS_ECORRUPT, "%s: the list of members is damaged", s->dir);
	return 0;
}

/* Search the log backwards for a newer membership, and for the time of the newest change. */
static int search_log(struct survivor *s, struct rfs_err *err)
{
	raft_index last = s->log.last.index;

	for (raft_index i = last; i > s->log.base.index; i--) {
		bool wants_time = s->last_change_ns == 0 && last - i < LOOK_BACK_ENTRIES;
		bool wants_members = i > s->conf_index;
		struct store_cmd cmd;
		struct raft_entry e;
		struct rfs_err ignored;
		struct fs_op op;

		if (!wants_time && !wants_members)
			break;
		if (!wal_entry_at(s->wal, i, &e) ||
		    !((wants_time && e.kind == RAFT_ENTRY_COMMAND) ||
		      (wants_members && e.kind == RAFT_ENTRY_CONFIG)))
			continue;
		if (wal_read(s->wal, i, 1, UINT64_MAX, &e, err) != 1)
			return err->code != 0 ? err->code : RFS_ECORRUPT;
		if (e.kind == RAFT_ENTRY_COMMAND) {
			if (wire_get_command(e.data, e.len, &cmd, &op, &ignored) == 0)
				s->last_change_ns = cmd.time_ns;
			continue;
		}
		if (!raft_conf_decode(&s->conf, e.data, e.len))
			return rfs_err_set(err, RFS_ECORRUPT,
			                   "%s: damaged list of members in log entry %" PRIu64,
			                   s->dir, i);
		s->conf_index = i;
	}
	return 0;
}

/* ---- the new voters ---- */

/* Make this node and the nodes of --keep, such as "1,3", the only voters. */
static int choose_voters(const struct ctl *ctl, const struct survivor *s, struct raft_conf *next,
                         struct rfs_err *err)
{
	const char *text = ctl_args_option(&ctl->args, "keep");
	char one[32];

	*next = (struct raft_conf){.n_voters = 1, .voters = {s->log.identity.node_id}};
	while (text != NULL && *text != '\0') {
		size_t n = strcspn(text, ",");
		raft_id id;

		(void)snprintf(one, sizeof(one), "%.*s", (int)n, text);
		text += n + (text[n] == ',');
		if (n >= sizeof(one) || !ctl_parse_id(one, &id))
			return rfs_err_set(err, RFS_ECONFIG,
			                   "--keep %s: must be the ids of nodes, such as 1,3", one);
		if (!raft_conf_is_voter(&s->conf, id))
			return rfs_err_set(err, RFS_ECONFIG,
			                   "--keep: node %s is no voter of this cluster", one);
		if (!raft_conf_is_voter(next, id))
			next->voters[next->n_voters++] = id;
	}
	for (unsigned i = 0; i < next->n_voters; i++) {
		const struct raft_member *m = raft_conf_member(&s->conf, next->voters[i]);

		if (m == NULL || m->address[0] == '\0')
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "the address of node %" PRIu64 " is unknown. It must be a "
			        "member of the cluster, and be named in the cluster file",
			        next->voters[i]);
		if (raft_conf_set_member(next, m->id, m->address, false))
			(void)raft_conf_set_incarnation(next, m->id, m->incarnation);
	}
	return 0;
}

/* ---- the change ---- */

static int apply_entry(struct store *store, const struct raft_entry *e, struct rfs_err *err)
{
	struct fs_result result;
	struct store_cmd cmd;
	struct fs_op op;
	uint32_t version;
	int rc;

	switch (e->kind) {
	case RAFT_ENTRY_NOOP: return store_apply(store, e->pos, NULL, &result, err);
	case RAFT_ENTRY_CONFIG: return store_set_membership(store, e->pos, e->data, e->len, err);
	case RAFT_ENTRY_COMMAND:
		rc = wire_get_command(e->data, e->len, &cmd, &op, err);
		return rc == 0 ? store_apply(store, e->pos, &cmd, &result, err) : rc;
	case RAFT_ENTRY_VERSION:
		rc = wire_get_version(e->data, e->len, &version, err);
		return rc == 0 ? store_set_version(store, e->pos, version, err) : rc;
	case RAFT_ENTRY_MIGRATED: return legacy_apply(store, e, err);
	}
	return rfs_err_set(err, RFS_ECORRUPT, "unknown kind of log entry: %d", (int)e->kind);
}

/* Apply the rest of the log. Nothing is committed, so the store on disk does not change yet. */
static int apply_log(struct survivor *s, struct rfs_err *err)
{
	for (raft_index i = s->applied + 1; i <= s->log.last.index; i++) {
		struct raft_entry e;

		if (wal_read(s->wal, i, 1, UINT64_MAX, &e, err) != 1)
			return err->code != 0 ? err->code : RFS_ECORRUPT;
		if (apply_entry(s->store, &e, err) != 0)
			return rfs_err_prefix(err, "%s: log entry %" PRIu64, s->dir, i);
	}
	return 0;
}

static int change_data(void *survivor, struct rfs_err *err)
{
	struct survivor *s = survivor;
	bool was_migrated;
	int rc;

	/* For data of the first release, the open store is only a converted copy. */
	close_data(s);
	rc = legacy_migrate(s->dir, &was_migrated, err);
	if (rc == 0)
		rc = open_data(s, err);
	if (rc == 0)
		rc = apply_log(s, err);
	if (rc == 0)
		rc = new_epoch_write(s->store, s->wal, s->log.term + TERM_STEP, &s->next, err);
	close_data(s);
	return rc;
}

/* ---- output ---- */

/* List the voters of the configuration `of`, except those of `without`, which may be NULL. */
static json_t *json_ids(const struct raft_conf *of, const struct raft_conf *without)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < of->n_voters; i++)
		if (without == NULL || !raft_conf_is_voter(without, of->voters[i]))
			(void)json_array_append_new(list, json_integer((json_int_t)of->voters[i]));
	return list;
}

/* Print a list of ids, such as "1, 2" or "none", and free the list. */
static void print_ids(const char *label, json_t *ids)
{
	(void)printf("  %s", label);
	for (size_t i = 0; i < json_array_size(ids); i++)
		(void)printf("%s%lld", i > 0 ? ", " : "",
		             (long long)json_integer_value(json_array_get(ids, i)));
	(void)puts(json_array_size(ids) == 0 ? "none" : "");
	json_decref(ids);
}

static void print_plan(const struct survivor *s, const struct raft_conf *next)
{
	uint64_t last = s->log.last.index;
	time_t seconds = (time_t)(s->last_change_ns / 1000000000);
	char when[64];
	struct tm tm;

	text_print(stdout, "node %" PRIu64 " of cluster %s, %s\n", s->log.identity.node_id,
	           s->log.identity.cluster, s->dir);
	(void)printf("  last log entry: %" PRIu64 ", term %" PRIu64 "; applied: %" PRIu64 "\n",
	             last, s->log.last.term, s->applied);
	if (seconds != 0 && gmtime_r(&seconds, &tm) != NULL) {
		(void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S UTC", &tm);
		(void)printf("  newest change: %s\n", when);
	}
	print_ids("voters before: ", json_ids(&s->conf, NULL));
	print_ids("voters after:  ", json_ids(next, NULL));
	print_ids("removed:       ", json_ids(&s->conf, next));
	(void)printf(
	        "\nYou may lose data: changes that only the removed nodes have are lost. It is not "
	        "known how many\nthere are, and their clients get no error.\nUnconfirmed changes "
	        "may appear: this node will apply its whole log, although the last entries "
	        "may\nnever have been acknowledged.\nNever start a removed node with its old data "
	        "again: "
	        "removed nodes could form a second cluster of the\nsame name. Delete their data "
	        "directories first.\n");
}

static void print_result_json(const struct survivor *s, const struct raft_conf *next, bool done)
{
	json_t *o = json_pack("{s:b, s:I, s:s, s:I, s:I, s:I, s:o, s:o, s:o}", "done", done, "id",
	                      (json_int_t)s->log.identity.node_id, "cluster",
	                      s->log.identity.cluster, "last", (json_int_t)s->log.last.index,
	                      "term", (json_int_t)s->log.last.term, "applied",
	                      (json_int_t)s->applied, "voters_before", json_ids(&s->conf, NULL),
	                      "voters", json_ids(next, NULL), "given_up", json_ids(&s->conf, next));

	ctl_json_set_bytes(o, "data_dir", s->dir, strlen(s->dir));
	ctl_json_print(o);
}

/* ---- the command ---- */

static enum ctl_exit exit_of(const struct rfs_err *err)
{
	return ctl_exit_of(err->code == -EBUSY ? RFS_EIDENTITY : err->code);
}

static int recover_data(struct ctl *ctl, struct survivor *s)
{
	bool sure = ctl_args_option(&ctl->args, YES) != NULL;
	struct rfs_err err = {0};

	if (choose_voters(ctl, s, &s->next, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (!ctl->args.json)
		print_plan(s, &s->next);
	else if (!sure)
		print_result_json(s, &s->next, false);
	if (!sure)
		return ctl_error(ctl, CTL_NO,
		                 "nothing was changed. To make this change, add --" YES);
	if (new_epoch_as_owner(s->lock_path, change_data, s, &err) != 0)
		return ctl_error(ctl, exit_of(&err), "%s", err.msg);
	if (ctl->args.json)
		print_result_json(s, &s->next, true);
	else
		(void)printf("\nDone. Now start node %llu. When it runs, you can add other nodes "
		             "with 'raftctl member add'\n",
		             (unsigned long long)s->log.identity.node_id);
	return CTL_DONE;
}

static int read_data(void *survivor, struct rfs_err *err)
{
	struct survivor *s = survivor;
	int rc = open_data(s, err);

	if (rc == 0)
		rc = read_state(s, err);
	if (rc == 0)
		rc = search_log(s, err);
	return rc == 0 && s->conf_index == 0 ? read_founders(s, err) : rc;
}

static int recover_run(struct ctl *ctl)
{
	static struct config cfg;
	static struct survivor s;
	const struct config *file = NULL;
	char path[CONFIG_PATH_MAX];
	struct rfs_err err = {0};
	int status, rc = config_find(ctl->args.cluster, path, &err);

	if (rc == 0) {
		rc = config_load(&cfg, path, &err);
		file = &cfg;
	}
	if (rc != 0 && rc != -ENOENT) /* the file is only needed if the data lacks the members */
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	s = (struct survivor){.lock_fd = -1, .file = file};
	rc = config_absolute(ctl->args.operands[0], s.dir, &err);
	if (rc == 0)
		rc = lock_directory(&s, &err);
	if (rc == 0)
		rc = new_epoch_as_owner(s.lock_path, read_data, &s, &err);
	status = rc == 0 ? recover_data(ctl, &s) : ctl_error(ctl, exit_of(&err), "%s", err.msg);
	close_data(&s);
	if (s.lock_fd >= 0)
		(void)close(s.lock_fd);
	return status;
}

static const struct ctl_option options[] = {
        {"keep", "ID,...", "other surviving nodes that stay voters"},
        {YES, NULL, "make the change; otherwise only show what would change"},
        {NULL, NULL, NULL},
};

static const char details[] =
        "  raftctl recover /var/lib/raftfs/1\n"
        "  raftctl recover /var/lib/raftfs/1 --" YES "\n"
        "  raftctl recover /var/lib/raftfs/1 --keep 4 --" YES "\n"
        "\n"
        "Use this only if a majority of the nodes is lost for good. It makes this node, and\n"
        "those named with --keep, the only voters. The node must be stopped.\n"
        "\n"
        "You may lose data: changes that only the lost nodes have are gone. Therefore:\n"
        "\n"
        "  1. Delete the data directories of the lost nodes, so that they never start again.\n"
        "  2. Run the first command above on every surviving node. It changes nothing, and\n"
        "     prints the last log entry.\n"
        "  3. Choose the node with the highest term, then the highest entry. Run the second\n"
        "     command above on that node only.\n"
        "\n"
        "docs/recover.md explains each step. If the members never changed, the command also\n"
        "needs the cluster file (--cluster FILE).\n"
        "\n"
        "Exit codes: 0 done; 1 not done (not confirmed, damaged, no space); 2 wrong usage;\n"
        "4 a node runs on this directory, or it belongs to another cluster.\n";

const struct ctl_command cmd_recover = {
        .name = "recover",
        .operands = "DATA-DIR",
        .summary = "make a cluster work again after most nodes are lost for good",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offline = true,
        .run = recover_run,
};
