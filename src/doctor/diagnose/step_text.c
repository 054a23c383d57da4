/* Makes the command and the remarks of each kind of step. */
#include "step_text.h"

#include <string.h>
#include "../../base/log.h"
#include "../../base/text.h"
#include "../../host/state/host_offer.h"

/* ---- parts of commands ---- */

/* Add the options with which `raftctl init` or `raftctl join` reproduces this host's setup. Set `is_set_up` if this
 * host's settings file, host.json, will still exist when the user runs the command. The options for the mount point and
 * the addresses are then omitted, because the command reads those values from host.json. */
static void add_setup(struct shell_line *c, const struct host *h, bool is_set_up)
{
	SHELL_ADD(c, host_has_node(h) ? NULL : "--mount-only",
	          h->foreground ? "--foreground" : NULL);
	host_add_data_dir(c, h);
	if (is_set_up)
		return;
	if (!h->is_witness && strcmp(h->mount, HOST_DEFAULT_MOUNT) != 0)
		SHELL_ADD(c, "--mount", h->mount);
	if (host_has_node(h))
		SHELL_ADD(c, "--listen", h->listen[0] != '\0' ? h->listen : h->address);
	if (h->listen[0] != '\0')
		SHELL_ADD(c, "--advertise", h->address);
}

/* Begin a command that must run as the user of `node`. If root ran the command, the files that it creates in the data
 * directory would keep the node from starting. */
static void add_user(struct shell_line *c, const struct node_facts *node)
{
	if (node->user_name[0] != '\0')
		SHELL_ADD(c, "runuser", "-u", node->user_name, "--");
}

static void add_raftd(struct shell_line *c, const struct facts *f, const struct node_facts *node)
{
	add_user(c, node);
	SHELL_ADD(c, "raftd", "--cluster", f->cfg.path, "--id", shell_number(node->at.id).text);
}

static void add_role(struct shell_line *c, enum step_role role)
{
	if (role != AS_SERVER)
		SHELL_ADD(c, "--role", role == AS_STANDBY ? "standby" : "witness");
}

/* Returns a list such as "4,5". */
static struct shell_arg list_ids(const struct node_ids *ids)
{
	struct shell_arg list = {""};
	int len = 0;

	for (size_t i = 0; i < ids->n; i++)
		len += snprintf(list.text + len, sizeof(list.text) - (size_t)len, "%s%llu",
		                i > 0 ? "," : "", ull(ids->at[i]));
	return list;
}

/* The step that is being worded. */
struct wording {
	const struct facts *facts;
	struct report *report;
	struct advice *advice;
	struct shell_line command; /* stays empty for a task */
};

/* If the step is for another host, name that host in the first remark. */
static void name_host(struct wording *w)
{
	const char *name = w->advice->step.on.name;

	w->advice->is_elsewhere = name != NULL;
	if (name != NULL)
		report_remark(w->report, "on %s", name);
}

/* Finish a command that changes the cluster: name its host, or else select the examined cluster. */
static void aim_at_cluster(struct wording *w)
{
	name_host(w);
	if (!w->advice->is_elsewhere)
		report_add_cluster_options(w->report, &w->command);
}

static const struct node_facts *own_node(const struct wording *w)
{
	const struct node_facts *node = facts_own_node(w->facts, w->advice->step.node);

	rfs_check(node != NULL);
	return node;
}

/* ---- steps with several forms ---- */

static void word_free_space(struct wording *w, const struct node_facts *node)
{
	const struct survey_node *n = facts_answer_of(w->facts, node->at.id);

	SHELL_ADD(&w->command, "df", "-h", "--output=target,avail,iavail",
	          shell_path(node->data_dir).text);
	report_remark(w->report,
	              "delete other files on this disk, or enlarge the disk. Do not delete "
	              "anything in the data directory of the node%s",
	              n != NULL && !n->status.is_witness
	                      ? ". If the disks of a majority are full, you can also delete "
	                        "files or snapshots in the cluster"
	                      : "");
}

static void word_stop(struct wording *w, const struct node_facts *node)
{
	if (w->facts->has_services)
		SHELL_ADD(&w->command, "systemctl", "stop", node->unit.name);
	else if (w->facts->has_record)
		report_remark(w->report, "stop the raftctl command that runs with --foreground");
	else
		report_remark(w->report, "stop the raftd process of node %llu", ull(node->at.id));
}

static void word_other_node(struct wording *w, struct step_host on, const char *verb)
{
	if (w->facts->has_services) {
		SHELL_ADD(&w->command, "systemctl", verb,
		          shell_format("raftd@%llu", ull(on.node)).text);
		name_host(w);
	} else {
		report_remark(w->report, "on %s: %s node %llu, which runs as %s", on.name, verb,
		              ull(on.node),
		              w->facts->has_record ? "'raftctl --foreground'" : "raftd");
	}
}

static void word_setup(struct wording *w)
{
	const struct facts *f = w->facts;
	const bool is_ready = f->host.state == HOST_READY, joins = f->origin.kind == ORIGIN_JOIN;

	if (joins)
		SHELL_ADD(&w->command, "raftctl", "join", f->origin.operand, "TOKEN");
	else
		SHELL_ADD(&w->command, "raftctl", "init");
	if (f->origin.kind == ORIGIN_RESTORE && !(is_ready && f->host.foreground))
		SHELL_ADD(&w->command, "--restore", f->origin.operand);
	add_setup(&w->command, &f->host, is_ready);
	if (joins && !is_ready && f->config_path[0] == '\0')
		report_remark(
		        w->report,
		        "as TOKEN, use the token with which you first tried to join, or a new one");
	else if (joins)
		report_remark(w->report,
		              "TOKEN can be any word, because this host has already joined");
}

static void word_leave(struct wording *w, const struct step *s)
{
	const struct facts *f = w->facts;
	const struct leave_facts leave = {
	        .state = f->host.state,
	        .is_clone = s->is_clone,
	        .is_revoked = f->is_revoked,
	        .may_have_only_copy = f->n_nodes > 0 && f->nodes[0].may_have_only_copy,
	};

	SHELL_ADD(&w->command, "raftctl", "leave", s->is_forced ? "--force" : NULL,
	          s->is_clone ? "--clone" : NULL);
	host_add_data_dir(&w->command, &f->host);
	report_remark(w->report, "%s", leave_describe(leave));
}

static void word_join(struct wording *w, const struct step *s)
{
	const struct host *h = &w->facts->host;

	SHELL_ADD(&w->command, "raftctl", "join", "ADDRESS", "TOKEN");
	if (s->node != 0)
		SHELL_ADD(&w->command, "--replace", shell_number(s->node).text);
	name_host(w);
	if (s->kind == STEP_JOIN_NEW_HOST)
		return;
	add_setup(&w->command, h, false);
	if (h->name[0] != '\0' && strcmp(h->name, w->facts->hostname) != 0)
		SHELL_ADD(&w->command, "--name", h->name);
}

static void word_rebuild(struct wording *w, const struct node_facts *node)
{
	const struct facts *f = w->facts;
	const struct wire_member *m = NULL;

	if (f->has_record) {
		SHELL_ADD(&w->command, "raftctl", "rebuild");
		host_add_data_dir(&w->command, &f->host);
		report_remark(w->report, "fetches a new copy of the data from the other nodes");
		return;
	}
	add_raftd(&w->command, f, node);
	SHELL_ADD(&w->command, "--rebuild");
	if (f->survey != NULL)
		m = survey_member_of(view_members(f->survey), node->at.id);
	if (f->has_services)
		report_remark(w->report,
		              "press Ctrl-C when 'raftctl member list' shows the node as a %s",
		              m != NULL && m->learner && !m->promote ? "follower" : "voter");
}

static void word_rejoin_instead(struct wording *w, const struct step *s)
{
	report_remark(
	        w->report,
	        "if the side of node %llu, which won this split, has since been replaced by "
	        "another takeover or recovery, use 'raftctl rejoin' instead of the next steps. "
	        "If the cluster that you rejoin still lists the node of this host as a "
	        "member, first run '%s' on a working host of that "
	        "cluster",
	        ull(s->node),
	        SHELL_LINE("raftctl", "member", "remove", shell_number(w->facts->host.id).text)
	                .text);
}

static void word_merge(struct wording *w, const struct step *s)
{
	const char *options = w->report->cluster_options;

	SHELL_ADD(&w->command, "raftctl", "merge",
	          s->backup != NULL ? shell_path(s->backup).text : "BACKUP", "--after",
	          shell_number(s->after).text);
	aim_at_cluster(w);
	if (s->on.name == NULL && (options == NULL || !text_has_prefix(options, "--cluster ")))
		SHELL_ADD(&w->command, "--cluster", w->facts->cfg.path);
	if (s->backup != NULL)
		report_remark(w->report, "merges the changes into the cluster, and lists the files "
		                         "that both sides changed");
}

/* ---- all steps ---- */

static void word_step(struct wording *w, const struct step *s)
{
	const struct facts *f = w->facts;
	struct shell_line *c = &w->command;
	struct report *r = w->report;

	switch (s->kind) {
	case STEP_EXAMINE:
	case STEP_FIX: rfs_check(false); break;

	case STEP_DOCTOR_AGAIN:
		shell_line_add_syntax(c,
		                      r->own_command != NULL ? r->own_command : "raftctl doctor");
		break;
	case STEP_DOCTOR_THERE:
	case STEP_DOCTOR_ON_EXCLUDED:
		SHELL_ADD(c, "raftctl", "doctor");
		name_host(w);
		if (s->must_start && s->kind == STEP_DOCTOR_THERE)
			report_remark(r, "if that host is off, start it");
		else if (s->must_start)
			report_remark(r, "the node on that host must be running");
		break;

	case STEP_OPEN_PORT:
		SHELL_ADD(c, "nft", "list", "ruleset");
		name_host(w);
		report_remark(r, "every firewall on the path must allow TCP port %u", s->port);
		break;
	case STEP_CHECK_OUTGOING:
		SHELL_ADD(c, "nft", "list", "ruleset");
		name_host(w);
		if (s->on.name != NULL)
			report_remark(r, "its firewall must allow outgoing TCP connections to the "
			                 "ports of the nodes");
		else
			report_remark(r, "if those hosts are up, this host may be blocking "
			                 "outgoing connections");
		break;
	case STEP_ALLOW_OUTGOING:
		report_remark(r, "allow outgoing connections on the host of node %llu",
		              ull(s->on.node));
		break;
	case STEP_LOWER_MTU:
		SHELL_ADD(c, "ip", "link");
		report_remark(r, "shows the MTU. Lower it on both hosts, or fix the MTU of the "
		                 "tunnel between them");
		break;

	case STEP_FREE_SPACE: word_free_space(w, own_node(w)); break;
	case STEP_FREE_SPACE_FOR_BACKUP:
		SHELL_ADD(c, "df", "-h", shell_path(own_node(w)->data_dir).text);
		report_remark(r,
		              "the node needs free space for a backup, and retries automatically");
		break;
	case STEP_CHECK_DISK:
		SHELL_ADD_SYNTAX(c, "dmesg | tail -n 30");
		report_remark(r, "shows any disk errors");
		break;

	case STEP_RESTART_NODE:
		if (f->has_services)
			SHELL_ADD(c, "systemctl", "restart", "--no-block", own_node(w)->unit.name);
		else
			add_raftd(c, f, own_node(w));
		break;
	case STEP_STOP_NODE: word_stop(w, own_node(w)); break;
	case STEP_START_THERE: word_other_node(w, s->on, "start"); break;
	case STEP_STOP_THERE: word_other_node(w, s->on, "stop"); break;
	case STEP_PAUSE_NODES:
		report_remark(r, "stop node%s %s, and start %s again after the last step",
		              s->nodes.n > 1 ? "s" : "", list_ids(&s->nodes).text,
		              s->nodes.n > 1 ? "them" : "it");
		break;
	case STEP_STOP_EXCLUDED:
		report_remark(r,
		              "stop node %llu on %s until this host is repaired. Like the node on "
		              "this host, "
		              "that node is no longer a member of the cluster",
		              ull(s->on.node), s->on.name);
		break;

	case STEP_GET_TOKEN:
	case STEP_GET_TOKEN_ON_KEPT_SIDE:
		SHELL_ADD(c, "raftctl", "token", s->kind == STEP_GET_TOKEN ? NULL : "create");
		add_role(c, s->role);
		aim_at_cluster(w);
		report_remark(r, "prints ADDRESS and TOKEN");
		break;
	case STEP_GET_TOKEN_HERE:
		SHELL_ADD(c, "raftctl", "token");
		host_add_data_dir(c, &f->host);
		report_remark(
		        r, "prints the command that adds a host. The new host receives all data");
		break;
	case STEP_REPEAT_SETUP: word_setup(w); break;
	case STEP_LEAVE: word_leave(w, s); break;
	case STEP_JOIN_AGAIN:
	case STEP_JOIN_NEW_HOST: word_join(w, s); break;
	case STEP_REMOVE_MEMBER:
		SHELL_ADD(c, "raftctl", "member", "remove", shell_number(s->node).text);
		aim_at_cluster(w);
		break;
	case STEP_ADD_SECOND_SERVER:
		report_remark(r,
		              "a witness needs two servers. If the cluster has only one, first add "
		              "the second: let an old server rejoin, or add a new one with "
		              "'raftctl token'. Standbys do not count, so "
		              "after a takeover, "
		              "let the old servers rejoin, and run 'raftctl switchover' to them");
		break;
	case STEP_ADD_OR_STOP_NODE:
		SHELL_ADD(c, "raftctl", "member", "list");
		report_remark(r, "then add the node to the cluster, or stop it");
		break;

	case STEP_REBUILD: word_rebuild(w, own_node(w)); break;
	case STEP_REBUILD_THERE:
		report_remark(r,
		              "on %s, stop the raftd process of node %llu, and start it once with "
		              "--rebuild",
		              s->on.name, ull(s->on.node));
		break;
	case STEP_RECOVER:
		add_user(c, own_node(w));
		SHELL_ADD(c, "raftctl", "recover", shell_path(own_node(w)->data_dir).text,
		          "--cluster", f->cfg.path);
		if (s->nodes.n > 0)
			SHELL_ADD(c, "--keep", list_ids(&s->nodes).text);
		if (s->is_forced)
			SHELL_ADD(c, "--ignore-newer-backup");
		report_remark(r, "shows which changes may be lost, and which option to add to "
		                 "confirm the recovery");
		break;
	case STEP_TAKE_OVER:
		SHELL_ADD(c, "raftctl", "takeover");
		if (f->has_record)
			host_add_data_dir(c, &f->host);
		else if (f->cfg.path[0] != '\0')
			SHELL_ADD(c, "--cluster", f->cfg.path);
		report_remark(
		        r, "shows which changes the takeover may lose, and asks for confirmation");
		break;
	case STEP_RESTORE:
		SHELL_ADD(c, "raftctl", "init", "--restore", "BACKUP");
		add_setup(c, &f->host, false);
		report_remark(r, "BACKUP is a backup file or a directory of backups. Changes made "
		                 "after the backup are lost");
		break;

	case STEP_REJOIN:
	case STEP_GIVE_UP_SIDE:
		SHELL_ADD(c, "raftctl", "rejoin", "ADDRESS", "TOKEN");
		name_host(w);
		if (s->on.name == NULL)
			host_add_data_dir(c, &f->host);
		if (s->kind == STEP_REJOIN)
			report_remark(r, "keeps the settings and backups of the host, and saves "
			                 "any changes that the cluster is missing");
		else
			report_remark(r, "stops all nodes on the same side of the split as this "
			                 "host, and saves their changes for a merge");
		break;
	case STEP_REJOIN_EXCLUDED:
		SHELL_ADD(c, "raftctl", "rejoin", "ADDRESS", "TOKEN");
		report_remark(r, "run this on the host of the excluded node");
		report_remark(r, "stops that node and all other nodes on the same side of the "
		                 "split, and saves their changes for a merge");
		break;
	case STEP_REJOIN_IF_WINNER_REPLACED: word_rejoin_instead(w, s); break;
	case STEP_FREE_ID:
		SHELL_ADD(c, "raftctl", "member", "remove", shell_number(s->node).text);
		w->advice->is_elsewhere = true;
		report_remark(r, "on a host of the other side of the split. Skip this step unless "
		                 "that side lists "
		                 "the node in this command as a member that is not working");
		break;
	case STEP_REACH_WINNERS:
		report_remark(r, "make sure that the node on this host can reach the winning "
		                 "side of the split, and that the winning side has a leader");
		break;
	case STEP_UPDATE_ADDRESSES:
		report_remark(r,
		              "if the nodes of the winning side have new addresses, enter "
		              "those addresses in %s, and restart the node on this host",
		              f->cfg.path);
		break;
	case STEP_CARRY_NEWS:
		SHELL_ADD(c, "timeout", shell_number(s->seconds).text, "raftctl", "watch", "/",
		          "--cluster", f->cfg.path);
		report_remark(r, "needs the admin role");
		report_remark(r, "notifies this node of the split, so that it saves its changes");
		break;
	case STEP_CHOOSE_SIDE:
		if (facts_is_managed(f))
			report_remark(r,
			              "choose the side to keep. Then run 'raftctl doctor' on a "
			              "server of the side that you give up, and follow its advice");
		else
			report_remark(r, "let the nodes of the two sides reach each other; one "
			                 "side then stops serving");
		break;
	case STEP_MERGE: word_merge(w, s); break;
	case STEP_CLOSE_SPLIT:
		SHELL_ADD(c, "raftctl", "split", "close");
		for (size_t i = 0; i < s->nodes.n; i++)
			SHELL_ADD(c, shell_number(s->nodes.at[i]).text);
		SHELL_ADD(c, s->discards ? "--discard" : NULL);
		aim_at_cluster(w);
		break;
	}
}

void advise(struct diagnosis *d, const struct step *step)
{
	struct wording w = {d->facts, d->report, .advice = report_add_step(d->report, step)};

	word_step(&w, step);
	if (w.command.text[0] != '\0')
		report_set_command(d->report, &w.command);
}
