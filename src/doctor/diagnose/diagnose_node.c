/* Checks that the nodes of this host work, and that systemd or `raftctl --foreground` keeps them running. A node is
 * considered to be working only if it responds. An existing process proves little, because a node that keeps crashing
 * and restarting often has one. */
#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "advice.h"

/* After systemd has restarted a failed node, doctor warns about it for this long. */
#define RECENT_MS 60000u

/* Check the systemd unit of a program that is running: the unit should be active, and enabled at boot. Any fault is
 * reported with the severity `if_wrong`. */
static void check_running_unit(struct diagnosis *d, const struct unit_facts *unit,
                               enum finding_result if_wrong)
{
	struct report *r = d->report;

	if (unit->err.code != 0) {
		report_add(r, if_wrong, "%s: %s", unit->name, unit->err.msg);
		report_step(r, STEP_EXAMINE, SHELL_LINE("systemctl", "status", unit->name));
	} else if (strcmp(unit->state, "dead") == 0 || strcmp(unit->state, "failed") == 0) {
		report_add(r, if_wrong, "the program of %s is running, but not as this service",
		           unit->name);
		report_explained(r, STEP_FIX, SHELL_LINE("systemctl", "enable", unit->name),
		                 "then stop the program, and start the service");
	} else if (strcmp(unit->at_boot, "enabled") != 0) {
		report_add(r, if_wrong, "%s is not enabled to start at boot", unit->name);
		report_step(r, STEP_FIX, SHELL_LINE("systemctl", "enable", unit->name));
	} else {
		report_add(r, FINDING_OK, "%s is running, and starts at boot", unit->name);
	}
}

static void report_running_node(struct diagnosis *d, const struct node_facts *node)
{
	const struct survey_node *answer = facts_answer_of(d->facts, node->at.id);

	if (!d->facts->has_services) {
		report_add(d->report, FINDING_OK, "node %llu is running", ull(node->at.id));
		return;
	}
	/* In a cluster that is set up by hand, a node need not run as a systemd unit, so a fault of the unit is only a
	 * warning. */
	check_running_unit(d, &node->unit,
	                   d->facts->has_record ? FINDING_PROBLEM : FINDING_WARNING);
	if (answer != NULL && node->unit.restarts > 0 && answer->status.uptime_ms < RECENT_MS) {
		report_add(
		        d->report, FINDING_WARNING,
		        "node %llu failed, and was restarted %llu s ago; restarts by systemd: %lu",
		        ull(node->at.id), ull(answer->status.uptime_ms / 1000),
		        node->unit.restarts);
		advise_log(d, &node->unit, "raftd");
	}
}

/* ---- causes that keep a node from starting ---- */

static struct shell_line chown_command(const char *data_dir, uid_t user)
{
	const struct shell_digits owner = shell_number(user);
	struct shell_line command = SHELL_LINE("chown", "-h", owner.text, data_dir);

	SHELL_ADD_SYNTAX(&command, " &&");
	SHELL_ADD(&command, "chown", "-R", owner.text,
	          shell_format("%s/" HOST_NODES_DIR, data_dir).text,
	          shell_format("%s/" HOST_TLS_DIR, data_dir).text);
	return command;
}

static void report_wrong_owner(struct diagnosis *d, const struct node_facts *node, bool works)
{
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "%s does not belong to the user %s, who runs node %llu",
	           node->foreign_file,
	           node->user_name[0] != '\0' ? node->user_name : "of this command",
	           ull(node->at.id));
	if (d->facts->has_record)
		report_step(r, STEP_FIX, chown_command(d->facts->host.data_dir, node->user));
	else
		report_step(r, STEP_FIX,
		            SHELL_LINE("chown", "-R", shell_number(node->user).text,
		                       shell_path(node->data_dir).text));
	if (!works)
		advise_node_start(d, node);
}

static void report_lost_address(struct diagnosis *d, const struct node_facts *node)
{
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "this host no longer has the address of node %llu, %s",
	           ull(node->at.id), config_listen_host(&node->at));
	report_explained(r, STEP_FIX, SHELL_LITERAL("ip -brief address"),
	                 "if the network is down, fix that first");
	if (d->facts->has_record) {
		ONLY_IF(r, IF_ONLY_HOST_HAS_MOVED);
		advise_host_command(d, SHELL_LITERAL("raftctl move"), NULL);
		ONLY_IF(r, IF_ALL_HAVE_MOVED);
		advise_host_command(
		        d, SHELL_LITERAL("raftctl move ADDRESS"),
		        "run this for every host, always with the new address of the same host");
		if (node->at.listen_port == 0) {
			ONLY_IF(r, IF_REACHED_THROUGH_NAT);
			advise_host_command(d, SHELL_LITERAL("raftctl move --advertise ADDRESS"),
			                    "ADDRESS is the public address of this host");
		}
	} else {
		ONLY_IF(r, IF_HOST_HAS_MOVED);
		report_explained(
		        r, STEP_FIX, SHELL_LINE("editor", shell_path(d->facts->cfg.path).text),
		        "change the addresses, in this file and in those of the other hosts");
		advise_node_start(d, node);
	}
	d->explains_all = true;
}

static void report_temporary_address(struct diagnosis *d, const struct node_facts *node)
{
	report_add(d->report, FINDING_WARNING,
	           "node %llu has a temporary IPv6 address. The node will fail when the kernel "
	           "removes that address, usually within a week",
	           ull(node->at.id));
	report_explained(d->report, STEP_EXAMINE,
	                 SHELL_LITERAL("ip -6 address show scope global -temporary"),
	                 "shows the stable addresses");
	if (d->facts->has_record) {
		advise_host_command(d,
		                    node->at.listen_port != 0
		                            ? SHELL_LITERAL("raftctl move --advertise off")
		                            : SHELL_LITERAL("raftctl move"),
		                    "chooses a stable address");
	} else {
		report_explained(d->report, STEP_FIX,
		                 SHELL_LINE("editor", shell_path(d->facts->cfg.path).text),
		                 "give the node a stable address");
		advise_node_restart(d, node);
	}
}

static void report_busy_port(struct diagnosis *d, const struct node_facts *node)
{
	report_add(d->report, FINDING_PROBLEM,
	           "node %llu cannot start, because another program is using its port %u",
	           ull(node->at.id), node->busy_port);
	report_explained(
	        d->report, STEP_FIX,
	        SHELL_LINE("ss", "-ltnp", "sport", "=", shell_format(":%u", node->busy_port).text),
	        "shows which program uses the port. Stop that program");
	advise_node_start(d, node);
}

static void report_failure(struct diagnosis *d, const struct node_facts *node)
{
	const struct rfs_err *failure = &node->lock.failure;
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "node %llu has failed: %s", ull(node->at.id), failure->msg);
	if (failure->code == -EIO || failure->code == -EROFS)
		ADVISE(d, STEP_CHECK_DISK);
	else if (failure->code == RFS_EVERSION && config_pins_version(&d->facts->cfg))
		report_explained(
		        r, STEP_FIX, SHELL_LINE("editor", shell_path(d->facts->cfg.path).text),
		        "opens the cluster file. Remove protocol_version_max, or raise it");
	else if (failure->code == RFS_EVERSION)
		advise_installing(d);
	else if (failure->code == RFS_ECONFIG)
		report_step(r, STEP_FIX, SHELL_LINE("editor", shell_path(d->facts->cfg.path).text));
	else
		advise_log(d, &node->unit, "raftd");
	advise_node_start(d, node);
	if ((failure->code == -EIO || failure->code == -ENOENT || failure->code == RFS_ECORRUPT) &&
	    d->survey != NULL && diagnose_can_rebuild(d, node)) {
		ONLY_IF(r, IF_NODE_FAILS_AGAIN);
		advise_rebuild(d, node);
	}
}

static void report_silent_node(struct diagnosis *d, const struct node_facts *node)
{
	report_add(d->report, FINDING_PROBLEM,
	           "node %llu is running, but is not responding. It may still be loading its data",
	           ull(node->at.id));
	advise_log(d, &node->unit, "raftd");
	ONLY_IF(d->report, IF_NODE_IS_HUNG);
	advise_node_restart(d, node);
}

static struct shell_line continue_group_command(long pid)
{
	struct shell_line command = SHELL_LITERAL("kill -CONT -- -$(($(ps -o pgid= -p");

	SHELL_ADD(&command, shell_number((uint64_t)pid).text);
	SHELL_ADD_SYNTAX(&command, ")))");
	return command;
}

void diagnose_paused_node(struct diagnosis *d, const struct node_facts *node)
{
	report_add(d->report, FINDING_PROBLEM, "a signal has stopped the process of node %llu",
	           ull(node->at.id));
	report_step(d->report, STEP_FIX,
	            SHELL_LINE("kill", "-CONT", shell_number((uint64_t)node->lock.pid).text));
	if (!d->facts->is_supervised)
		return;
	ONLY_IF(d->report, IF_SUPERVISOR_IS_STOPPED);
	report_step(d->report, STEP_FIX, continue_group_command(node->lock.pid));
}

/* ---- one node ---- */

static bool is_restarting(const struct facts *f, const struct node_facts *node)
{
	return node->starts > 0 || f->is_supervised || strcmp(node->unit.state, "failed") == 0 ||
	       strstr(node->unit.state, "auto-restart") != NULL;
}

static void advise_cluster_start(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	SCOPED(buf_free) struct buf ids = {0};

	for (const struct node_facts *node = f->nodes; node < f->nodes + f->n_nodes; node++)
		if (node->is_of_stopped_cluster)
			buf_printf(&ids, "%s%llu", ids.len > 0 ? "," : "", ull(node->at.id));
	report_step(d->report, STEP_FIX,
	            SHELL_LINE("raftctl", "cluster", "start", "-d", "--nodes",
	                       (const char *)ids.data, "--cluster", f->cfg.path));
}

/* Report a node that is not running, and has not recorded an error. Either it was killed, or it failed before it opened
 * its data directory. */
static void report_stopped_node(struct diagnosis *d, const struct node_facts *node)
{
	bool has_failed = is_restarting(d->facts, node);

	report_add(d->report, FINDING_PROBLEM, "node %llu %s", ull(node->at.id),
	           has_failed ? "exits after each start" : "is not running");
	if (has_failed)
		advise_log(d, &node->unit, "raftd");
	if (node->is_of_stopped_cluster && node->user_name[0] == '\0')
		advise_cluster_start(d);
	else
		advise_node_start(d, node);
}

/* Whether raftctl was able to query the status of node `id`. It was not if the node rejected raftctl's certificate or
 * release. The missing response then says nothing about the node's health. */
static bool was_asked(const struct facts *f, raft_id id)
{
	for (size_t i = 0; f->survey != NULL && i < f->survey->n; i++)
		if (f->survey->nodes[i].at.id == id)
			return f->survey->nodes[i].err.code != RFS_EIDENTITY &&
			       f->survey->nodes[i].err.code != RFS_EVERSION;
	return false;
}

static bool node_works(const struct facts *f, const struct node_facts *node)
{
	const struct survey_node *answer = facts_answer_of(f, node->at.id);

	if (node->is_paused || (answer == NULL && node->lacks_address))
		return false;
	if (answer != NULL && answer->status.uptime_ms >= FACTS_STEADY_MS)
		return true;
	if (node->starts >= FACTS_LOOP_STARTS)
		return false;
	return answer != NULL ||
	       (!was_asked(f, node->at.id) && node->lock.is_held && node->lock.failure.code == 0);
}

static void explain_broken_node(struct diagnosis *d, const struct node_facts *node)
{
	if (node->lacks_address)
		report_lost_address(d, node);
	else if (d->explains_stopped_node)
		report_add(d->report, FINDING_SKIPPED,
		           "node %llu is not working; see the problem above", ull(node->at.id));
	else if (node->is_paused)
		diagnose_paused_node(d, node);
	else if (node->busy_port != 0)
		report_busy_port(d, node);
	else if (diagnose_node_data(d, node))
		return;
	else if (node->lock.failure.code != 0)
		report_failure(d, node);
	else if (node->lock.is_held && node->starts == 0)
		report_silent_node(d, node);
	else if (node->lock_code == -EACCES)
		report_add(d->report, FINDING_SKIPPED, "%s: %s", node->data_dir,
		           rfs_strerror(node->lock_code));
	else
		report_stopped_node(d, node);
}

static void check_node(struct diagnosis *d, const struct node_facts *node)
{
	bool works = node_works(d->facts, node);

	/* Report a file with the wrong owner only if the node's address and ports are fine. A missing address or a busy
	 * port certainly stops the node. The file may be harmless, because the node may never open it. */
	if (node->foreign_file[0] != '\0' && !node->lacks_address && node->busy_port == 0)
		report_wrong_owner(d, node, works);
	else if (!works)
		explain_broken_node(d, node);
	else if (!diagnose_node_data(d, node))
		report_running_node(d, node);
	if (node->has_temporary_address)
		report_temporary_address(d, node);
	d->explains_no_quorum |= !works && d->report->n_problems > 0;
}

void diagnose_services(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	if (f->has_record && f->host.foreground && !f->is_supervised) {
		report_add(d->report, FINDING_PROBLEM, "'%s --foreground' is not running",
		           host_origin_command(&f->host).text);
		ADVISE(d, STEP_REPEAT_SETUP);
		d->explains_stopped_mount = d->explains_no_quorum = true;
		return;
	}
	for (size_t i = 0; i < f->n_nodes; i++)
		check_node(d, &f->nodes[i]);
	if (f->is_supervised)
		report_add(d->report, FINDING_OK, "'%s --foreground' is running",
		           host_origin_command(&f->host).text);
	else if (!f->has_record && f->n_nodes == 0)
		report_add(d->report, FINDING_SKIPPED, "no node has an address of this host");
	for (const struct mount_facts *m = f->mounts; m < f->mounts + f->n_mounts; m++)
		if (!f->is_supervised && m->is_of_host && m->code == 0)
			check_running_unit(d, &m->unit, FINDING_PROBLEM);
}
