/* Runs 'raftctl recover'. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "../../backup/backup_order.h"
#include "../../backup/own_backups.h"
#include "../../datadir/fence_facts.h"
#include "../../datadir/recover.h"
#include "../../host/state/host_layout.h"
#include "../../sites/sites.h"
#include "../core/offer.h"
#include "../core/output.h"
#include "../core/signs.h"

#include "run.h"

/* ---- output ---- */

static json_t *json_ids(const struct survivor_voters *voters)
{
	json_t *list = json_array();

	for (size_t i = 0; i < voters->n; i++)
		(void)json_array_append_new(list, json_integer((json_int_t)voters->ids[i]));
	return list;
}

/* Print a list of ids, such as "1, 2" or "none". */
static void print_ids(const char *label, const struct survivor_voters *voters)
{
	(void)printf("  %s", label);
	for (size_t i = 0; i < voters->n; i++)
		(void)printf("%s%" PRIu64, i > 0 ? ", " : "", voters->ids[i]);
	(void)puts(voters->n == 0 ? "none" : "");
}

static void print_plan(const char *dir, const struct survivor_plan *p)
{
	time_t seconds = (time_t)(p->last_change_ns / 1000000000);
	char when[64];
	struct tm tm;

	text_print(stdout, "node %" PRIu64 " of cluster %s, %s\n", p->node_id, p->cluster, dir);
	(void)printf("  last log entry: %" PRIu64 ", term %" PRIu64 "; applied: %" PRIu64 "\n",
	             p->last.index, p->last.term, p->applied);
	if (seconds != 0 && gmtime_r(&seconds, &tm) != NULL) {
		(void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S UTC", &tm);
		(void)printf("  newest change: %s\n", when);
	}
	print_ids("voters before: ", &p->before);
	print_ids("voters after:  ", &p->after);
	print_ids("removed:       ", &p->removed);
	if (p->kept_standbys.n > 0)
		print_ids("standbys after: ", &p->kept_standbys);
	if (p->removed_standbys.n > 0)
		print_ids("standbys removed, unless listed in --keep: ", &p->removed_standbys);
	(void)printf("\n"
	             "You may lose data: changes that this node does not have will be missing. "
	             "Their number\n"
	             "is unknown, and the clients that made them get no error.\n");
	if (p->after.n > 1 || p->kept_standbys.n > 0)
		(void)printf("This node's data replaces the data of the kept nodes, even if theirs "
		             "is newer.\n"
		             "Each node first saves the changes that only it has. 'raftctl doctor' "
		             "shows how to merge them.\n");
	(void)printf("Unconfirmed changes may appear: this node will apply its whole log, although "
	             "the last entries may\nnever have been acknowledged.\n");
	if (p->removed.n > 0)
		(void)printf("Removed nodes can form a second cluster until they hear from this "
		             "one. Keep their data,\n"
		             "so they can then save their changes. If they are permanently lost, "
		             "run 'raftctl split close'.\n");
	(void)printf(
	        "Do not recover a clone to make a test copy: it can stop the real cluster while "
	        "the original\nnode is down. Use 'raftctl init --restore BACKUP' on a new host.\n");
}

static void print_next_steps(const struct survivor_plan *p)
{
	(void)printf("\nDone. Now start node %" PRIu64 "%s.%s\n", p->node_id,
	             p->after.n > 1 ? " and the kept nodes" : "",
	             p->removed.n > 0 ? " Then add other hosts with 'raftctl token' (in a cluster "
	                                "that was set up by hand: 'raftctl member add')"
	                              : "");
	if (p->removed_witness != 0)
		(void)printf("The witness, node %" PRIu64
		             ", can rejoin when the cluster has two servers. 'raftctl doctor' on "
		             "its host prints the commands.\n",
		             p->removed_witness);
}

static void print_result_json(const char *dir, const struct survivor_plan *p, json_t *others,
                              bool done)
{
	json_t *o =
	        json_pack("{s:b, s:I, s:s, s:I, s:I, s:I, s:o, s:o, s:o}", "done", done, "id",
	                  (json_int_t)p->node_id, "cluster", p->cluster, "last",
	                  (json_int_t)p->last.index, "term", (json_int_t)p->last.term, "applied",
	                  (json_int_t)p->applied, "voters_before", json_ids(&p->before), "voters",
	                  json_ids(&p->after), "given_up", json_ids(&p->removed));

	ctl_json_set_bytes(o, "data_dir", dir, strlen(dir));
	(void)json_object_set(o, "others", others);
	ctl_json_print(o);
}

/* ---- the other nodes ---- */

static void warn_of_newer_nodes(const struct ctl *ctl, const struct survey *s,
                                const struct survivor_plan *plan)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_status *st = &n->status;

		if (survey_has_newer_log(n, plan->last))
			ctl_warn(ctl,
			         "warning: node %" PRIu64
			         " is running and has a newer log (entry %" PRIu64 ", term %" PRIu64
			         "). %s",
			         st->node_id, st->last, st->last_term,
			         st->is_witness ? "It is a witness, so only an unreachable node "
			                          "has these changes. Recovering abandons them"
			                        : "Recover that node instead, unless you want to "
			                          "abandon its changes");
	}
}

/* Warn and return true if this node is fenced: it stopped serving because another side of a split won. The other voters
 * on this node's side may still be running, but they have stopped serving too. */
static bool warn_if_fenced(const struct ctl *ctl, const char *dir)
{
	const struct fence_facts fence = fence_facts_read(dir);

	if (!fence.has_stopped || fence.will_follow)
		return false;
	ctl_warn(ctl, "warning: another side of a split has continued without this node. %s",
	         fence.is_distrusted
	                 ? "That side no longer trusts this node, so it stops only if you run "
	                   "'raftctl rejoin' on its hosts, and its clients must join again"
	                 : "If that side is still running, it stops when it learns of this "
	                   "recovery. Its changes must then be merged");
	return true;
}

/* Refuse the recovery if a majority of the members still runs. To find that out, connect to the other members with the
 * certificate that the cluster file `file` names. `file` may be NULL. */
static int check_majority_is_lost(struct ctl *ctl, const char *dir, const struct survivor *s,
                                  const struct survivor_plan *plan, const char *file,
                                  json_t *others)
{
	const bool is_forced =
	        warn_if_fenced(ctl, dir) || ctl_has_option(ctl, OPT_EVEN_IF_A_MAJORITY_RUNS);
	struct connection *ask = connection_new(RECOVERY_ASK_MS, &ctl->dialog);
	struct connection_target to = {.file = file};
	const struct survey *answers;
	struct rfs_err err = {0};
	struct failure f = {0};

	to.n_endpoints = survivor_get_other_members(s, to.endpoints);
	if (to.n_endpoints > 0 && connection_open(ask, &to, &err) == 0) {
		if (recovery_check_others(&ask->cluster, plan, is_forced, &answers, &f) != -EINTR)
			signs_report(ctl, answers, plan->node_id, others);
		if (f.code == 0)
			warn_of_newer_nodes(ctl, answers, plan);
	}
	if (err.code != 0)
		ctl_warn(ctl, "cannot check whether the other nodes are running: %s", err.msg);
	connection_free(ask);
	return ctl_report(ctl, &f);
}

/* ---- the command ---- */

static enum ctl_exit exit_of(const struct rfs_err *err)
{
	return ctl_exit_of(err->code == -EBUSY ? RFS_EIDENTITY : err->code);
}

/* Keep the nodes that --keep lists, such as "1,3", as voters of the recovered cluster. */
static int choose_voters(const struct ctl *ctl, struct survivor *s, struct rfs_err *err)
{
	const char *text = ctl_args_option(&ctl->args, OPT_KEEP);
	char one[32];

	while (text != NULL && *text != '\0') {
		size_t n = strcspn(text, ",");
		raft_id id;

		(void)snprintf(one, sizeof(one), "%.*s", (int)n, text);
		text += n + (text[n] == ',');
		if (n >= sizeof(one) || !ctl_parse_id(one, &id))
			return rfs_err_set(err, RFS_ECONFIG,
			                   "--keep %s: must be a list of node ids, such as 1,3",
			                   one);
		if (!survivor_keep(s, id))
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "--keep: node %s is neither a voter nor a standby of this cluster",
			        one);
	}
	return survivor_find_addresses(s, err);
}

static void read_index(const char *dir, struct backup_name *name)
{
	backup_order_read_index(dir, name, -1);
}

/* A host makes its backups from the majority, so they can be newer than the host's own node. */
static int check_backups(struct ctl *ctl, const struct survivor_plan *plan, const char *file)
{
	struct newest_backup backup;

	own_backups_find_newest(file, read_index, &backup);
	if (backup.index <= plan->last.index || ctl_has_option(ctl, OPT_IGNORE_NEWER_BACKUP))
		return CTL_DONE;
	return ctl_offer(
	        ctl, CTL_NO,
	        SHELL_LINE("raftctl", "merge", shell_path(backup.path).text, "--after",
	                   shell_number(plan->applied).text)
	                .text,
	        "nothing was changed, because this host has a backup of log entry %" PRIu64
	        ", and the node ends at entry %" PRIu64
	        ". Recover with --ignore-newer-backup, start the node, and then merge the backup",
	        backup.index, plan->last.index);
}

static int recover_data(struct ctl *ctl, const char *dir, struct survivor *s, const char *file,
                        json_t *others)
{
	bool sure = ctl_has_option(ctl, OPT_YES_I_MAY_LOSE_DATA);
	struct survivor_plan plan;
	struct rfs_err err = {0};

	if (choose_voters(ctl, s, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	survivor_get_plan(s, &plan);
	if (check_majority_is_lost(ctl, dir, s, &plan, file, others) != CTL_DONE)
		return CTL_NO;
	if (!ctl->args.json)
		print_plan(dir, &plan);
	else if (!sure)
		print_result_json(dir, &plan, others, false);
	if (check_backups(ctl, &plan, file) != CTL_DONE)
		return CTL_NO;
	if (!sure)
		return ctl_error(ctl, CTL_NO,
		                 "nothing was changed. To make this change, add --" RECOVER_YES);
	if (survivor_recover(s, &err) != 0)
		return ctl_error(ctl, exit_of(&err), "%s", err.msg);
	/* Refresh `plan` before printing it. The recovery may have converted the data of an older release, which can
	 * shorten the log. */
	survivor_get_plan(s, &plan);
	if (ctl->args.json)
		print_result_json(dir, &plan, others, true);
	else
		print_next_steps(&plan);
	return CTL_DONE;
}

/* Returns the path of the cluster file two levels above the node's directory `dir`, or NULL if there is none. A host
 * that was set up with --foreground keeps its cluster file there. */
static const char *find_file_of_host(const char *dir, char path[CONFIG_PATH_MAX])
{
	const int n = snprintf(path, CONFIG_PATH_MAX, "%s/../../" HOST_CLUSTER_FILE, dir);

	return n < (int)CONFIG_PATH_MAX && access(path, R_OK) == 0 ? path : NULL;
}

int run_recover(struct ctl *ctl)
{
	static struct config cfg;
	struct survivor *s;
	json_t *others;
	const struct config *file = NULL;
	char path[CONFIG_PATH_MAX], dir[CONFIG_PATH_MAX];
	struct rfs_err err = {0};
	int status, rc = config_find(ctl->args.target.file, path, &err);

	if (rc == 0) {
		rc = config_load(&cfg, path, &err);
		file = &cfg;
	}
	/* A missing cluster file is not an error here. The file is only needed if the node's data does not list the
	 * members. */
	if (rc != 0 && rc != -ENOENT)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (config_absolute(ctl->args.operands[0], dir, &err) != 0 ||
	    survivor_open(&s, dir, file, &err) != 0)
		return ctl_error(ctl, exit_of(&err), "%s", err.msg);
	others = json_array();
	status = recover_data(ctl, dir, s, file != NULL ? path : find_file_of_host(dir, path),
	                      others);
	json_decref(others);
	survivor_close(s);
	return status;
}
