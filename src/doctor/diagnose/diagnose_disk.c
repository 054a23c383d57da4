/* Checks the disks of the nodes on this host for free space and speed. Also reports each node on another host whose
 * disk is full, slow, failing or hung. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/minmax.h"
#include "../../client/health/view.h"
#include "advice.h"

#define SYNC_WARNING_MS 50.0
#define SYNC_PROBLEM_MS 500.0

/* On ZFS, always warn if fewer bytes than this are free. Elsewhere, ample_bytes_of() derives the warning threshold from
 * the size of the file system. That can give too low a threshold on ZFS, where the reported size of a dataset shrinks
 * as its pool fills. */
#define ZFS_AMPLE_BYTES_MIN (64u << 20)

/* Returns the node's reserve: the number of bytes that the node keeps free on its disk. If the node is down, or runs a
 * release that does not report the reserve, the result is estimated from the disk's current size. */
static uint64_t reserve_of(const struct node_facts *node, const struct survey_node *answer)
{
	if (answer != NULL && answer->status.disk_reserve != 0)
		return answer->status.disk_reserve;
	return wire_room_reserve_bytes(node->disk.total_bytes);
}

/* Returns the threshold, in free bytes, below which doctor reports the disk as almost full. The threshold includes the
 * size of the node's store, because a repair or a Raft snapshot needs space for a second copy of the store. */
static uint64_t ample_bytes_of(const struct node_facts *node, const struct survey_node *answer)
{
	return max_u64(2 * reserve_of(node, answer) +
	                       (answer != NULL ? answer->status.store_bytes : 0),
	               node->file_system.dataset[0] != '\0' ? ZFS_AMPLE_BYTES_MIN : 0);
}

static void advise_on_shared_space(struct report *r, const struct node_facts *node)
{
	if (node->file_system.dataset[0] != '\0')
		report_explained(
		        r, STEP_EXAMINE, SHELL_LITERAL("zfs list -o space,refreservation"),
		        "shows how much of the ZFS pool the snapshots and other datasets use. To "
		        "reserve space for a dataset, set its refreservation property");
	else if (strcmp(node->file_system.type, "btrfs") == 0)
		report_explained(r, STEP_FIX,
		                 SHELL_LINE("btrfs", "subvolume", "list", "-s",
		                            shell_path(node->data_dir).text),
		                 "lists the Btrfs snapshots. Deleting a file frees no space while "
		                 "a snapshot contains the file");
}

/* Report the free space on the node's disk. Returns whether the disk is full. */
static bool check_free_space(struct diagnosis *d, const struct node_facts *node)
{
	const struct survey_node *n = facts_answer_of(d->facts, node->at.id);
	const struct disk_facts *disk = &node->disk;
	const uint64_t reserve = reserve_of(node, n), free_mib = disk->free_bytes >> 20;
	/* A node whose disk is hung cannot notice that space was freed, so its own report of a full disk may be
	 * outdated. */
	const bool hangs = disk->code == -ETIMEDOUT && disk->syncs == 0;
	bool is_full;

	is_full = disk->free_bytes < reserve || disk->code == -ENOSPC || disk->code == -EDQUOT ||
	          (n != NULL && !hangs && status_disk_is_full(&n->status));
	if (!is_full && disk->free_bytes >= ample_bytes_of(node, n)) {
		report_add(d->report, FINDING_OK, "%s: %llu MiB free", node->data_dir,
		           ull(free_mib));
		return false;
	}
	report_add(d->report, is_full ? FINDING_PROBLEM : FINDING_WARNING,
	           "%s: the disk is %s: %llu MiB free%s", node->data_dir,
	           is_full ? "full" : "almost full", ull(free_mib),
	           is_full && disk->free_bytes >= reserve + reserve / 8
	                   ? ". Either a disk quota is reached, or no inodes are left, or the node "
	                     "needs space for a second copy of its database to catch up with the "
	                     "leader"
	                   : "");
	ADVISE(d, STEP_FREE_SPACE, .node = node->at.id);
	advise_on_shared_space(d->report, node);
	d->explains_stopped_node |= is_full && node->lock.failure.code == -ENOSPC;
	return is_full;
}

static void advise_finding_load(struct report *r)
{
	report_explained(r, STEP_EXAMINE, SHELL_LITERAL("raftctl top --once"),
	                 "shows the programs and files that keep the cluster busy");
}

static void advise_faster_disk(struct report *r)
{
	report_explained(
	        r, STEP_EXAMINE, SHELL_LITERAL("vmstat 1 3"),
	        "the bi, bo and wa columns show whether other programs keep the disk busy. Move "
	        "such programs to another disk, or give the node a faster disk");
	advise_finding_load(r);
}

/* Returns a sentence that tells the user how the slow disk of this node affects the cluster. */
static const char *effect_of_slow_disk(const struct wire_status *st)
{
	if (st->leader_id == st->node_id)
		return "That node is the leader, so every write waits for its disk. The node "
		       "transfers the leadership automatically as soon as a majority of the voters "
		       "have much faster disks";
	return st->slow_handovers > 0
	               ? "That node has transferred the leadership; writes wait for its disk only "
	                 "if the node is needed for a majority"
	               : "Writes wait for that node only if it is needed for a majority";
}

static void report_starved_node(struct diagnosis *d, const struct survey_node *n, bool is_own)
{
	const double ms = (double)n->status.sync_us / 1000;

	report_add(d->report, ms < SYNC_PROBLEM_MS ? FINDING_WARNING : FINDING_PROBLEM,
	           "node %llu is not getting enough CPU time: an fsync takes %.1f ms, and "
	           "the node spends most of that time waiting for a CPU",
	           ull(n->at.id), ms);
	if (!is_own) {
		advise_doctor_on(d, n);
		return;
	}
	report_explained(d->report, STEP_EXAMINE, SHELL_LITERAL("vmstat 1 3"),
	                 "if the idle time in the id column is near 0, other programs keep "
	                 "the CPUs busy. Otherwise raise the CPU limit of the node, such "
	                 "as CPUQuota= in systemd or --cpus in Docker");
	advise_finding_load(d->report);
}

/* If the node's own status says that its disk is slow, report that and return true. */
static bool report_slow_node(struct diagnosis *d, const struct survey_node *n, bool is_own)
{
	char others[64] = "";

	if (n == NULL || !n->status.is_disk_slow)
		return false;
	if (n->status.lacks_cpu) {
		report_starved_node(d, n, is_own);
		return true;
	}
	if (n->status.others_sync_us != 0)
		(void)snprintf(others, sizeof(others),
		               ", compared with %.1f ms on the other voters",
		               (double)n->status.others_sync_us / 1000);
	report_add(d->report,
	           (double)n->status.sync_us / 1000 < SYNC_PROBLEM_MS ? FINDING_WARNING
	                                                              : FINDING_PROBLEM,
	           "the disk of node %llu is slow: an fsync takes %.1f ms%s. %s", ull(n->at.id),
	           (double)n->status.sync_us / 1000, others, effect_of_slow_disk(&n->status));
	if (is_own)
		advise_faster_disk(d->report);
	else
		advise_doctor_on(d, n);
	return true;
}

static void check_sync_time(struct report *r, const char *dir, double ms)
{
	if (ms < SYNC_WARNING_MS) {
		report_add(r, FINDING_OK, "%s: an fsync takes %.1f ms", dir, ms);
		return;
	}
	report_add(r, ms < SYNC_PROBLEM_MS ? FINDING_WARNING : FINDING_PROBLEM,
	           "%s: the disk is slow: even the fastest of doctor's test writes took %.0f ms to "
	           "reach the disk",
	           dir, ms);
	advise_faster_disk(r);
}

/* If node `id` is running and reports that its disk is failing, add a finding and return true. */
static bool report_failing_disk(struct diagnosis *d, raft_id id)
{
	const struct survey *s = d->facts->survey;

	if (s == NULL || view_disk_error(s, id) == 0 || view_health_of(s, id) != NODE_DISK_HANGS)
		return false;
	report_add(d->report, FINDING_PROBLEM, "the disk of node %llu is failing: %s", ull(id),
	           rfs_strerror(view_disk_error(s, id)));
	return true;
}

static void advise_kernel_log(struct diagnosis *d)
{
	ADVISE(d, STEP_CHECK_DISK);
	d->explains_stopped_node = true;
}

static void check_own_disk(struct diagnosis *d, const struct node_facts *node)
{
	const struct disk_facts *disk = &node->disk;
	const char *dir = node->data_dir;
	struct report *r = d->report;

	if (report_failing_disk(d, node->at.id)) {
		advise_kernel_log(d);
		return;
	}
	if (disk->total_bytes != 0 && check_free_space(d, node))
		return;
	if (disk->code == 0 || (disk->code == -ETIMEDOUT && disk->syncs > 0)) {
		if (!report_slow_node(d, facts_answer_of(d->facts, node->at.id), true))
			check_sync_time(r, dir, disk->fastest_sync_ms);
	} else if (disk->code == -ENOENT || disk->code == -EACCES || disk->code == -EOPNOTSUPP) {
		report_add(r, FINDING_SKIPPED, "%s: cannot create a test file: %s", dir,
		           rfs_strerror(disk->code));
	} else {
		report_add(r, FINDING_PROBLEM, "%s: cannot write a test file: %s", dir,
		           disk->code == -ETIMEDOUT ? "the disk is hung"
		                                    : rfs_strerror(disk->code));
		advise_kernel_log(d);
	}
}

static void check_quota(struct diagnosis *d)
{
	const struct fs_quota *q = &d->facts->quota;
	const bool lacks_bytes = fs_quota_lacks_bytes(q);
	const bool lacks_inodes = fs_quota_lacks_inodes(q);

	if (!lacks_bytes && !lacks_inodes)
		return;
	report_add(d->report, FINDING_PROBLEM,
	           "the cluster has reached its quota: %llu of %llu %s used",
	           ull(lacks_bytes ? q->bytes : q->inodes),
	           ull(lacks_bytes ? q->bytes_max : q->inodes_max),
	           lacks_bytes ? "bytes" : "inodes");
	if (lacks_bytes && d->facts->cfg.quota_bytes != 0)
		report_explained(
		        d->report, STEP_FIX,
		        SHELL_LINE("editor", shell_path(d->facts->cfg.path).text),
		        "on each host, raise quota_bytes and restart the node. Alternatively, "
		        "delete files");
	else
		advise_quota(d, lacks_bytes ? 2 * q->bytes : q->bytes_max,
		             lacks_inodes ? 2 * q->inodes : q->inodes_max);
}

static void check_other_disk(struct diagnosis *d, const struct survey_node *n)
{
	const struct survey *s = d->facts->survey;
	const enum node_health health = view_health_of(s, n->at.id);
	const bool hangs = n->status.disk_hangs || health == NODE_DISK_HANGS;
	const bool is_full =
	        n->reachable ? status_disk_is_full(&n->status) : health == NODE_DISK_FULL;

	if (report_failing_disk(d, n->at.id)) {
		advise_doctor_on(d, n);
	} else if (hangs || is_full) {
		report_add(d->report, FINDING_PROBLEM, "the disk of node %llu %s", ull(n->at.id),
		           hangs ? "is hung" : "is full");
		advise_doctor_on(d, n);
	} else if (health == NODE_DOWN && view_disk_error(s, n->at.id) != 0) {
		/* The failing disk is only a warning. A later check reports the node's outage as a problem, and says
		 * how to replace the node. */
		report_add(d->report, FINDING_WARNING, "node %llu last reported a failing disk: %s",
		           ull(n->at.id), rfs_strerror(view_disk_error(s, n->at.id)));
		advise_doctor_on(d, n);
	} else {
		(void)report_slow_node(d, n, false);
	}
}

void diagnose_disks(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	for (size_t i = 0; i < f->n_nodes; i++) {
		check_own_disk(d, &f->nodes[i]);
		diagnose_file_system(d, &f->nodes[i]);
	}
	check_quota(d);
	for (size_t i = 0; f->survey != NULL && i < f->survey->n; i++) {
		const struct survey_node *n = &f->survey->nodes[i];

		if (!n->hidden && facts_own_node(f, n->at.id) == NULL)
			check_other_disk(d, n);
	}
}
