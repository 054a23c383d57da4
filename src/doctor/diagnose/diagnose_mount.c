/* Checks each raftfs mount on this host. Also checks a mount's *saved copy*: the copy of the files that the mount keeps
 * on the local disk, so that it can serve reads during an outage. */
#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "advice.h"

static struct shell_line mount_command(const struct facts *f, const struct mount_facts *m)
{
	struct shell_line command = SHELL_LINE("raftfs", m->path);

	if (f->cfg.path[0] != '\0')
		SHELL_ADD(&command, "--cluster", f->cfg.path);
	if (m->subdir[0] != '\0')
		SHELL_ADD(&command, "-o", shell_format("subdir=%s", m->subdir).text);
	return command;
}

static void advise_mounting_by_hand(struct diagnosis *d, const struct mount_facts *m)
{
	const struct facts *f = d->facts;

	if (m->is_in_fstab)
		report_step(d->report, STEP_FIX, SHELL_LINE("mount", m->path));
	else
		report_explained(d->report, STEP_FIX, mount_command(f, m),
		                 "add your mount options to this command. If the path was a bind "
		                 "mount, repeat the bind mount instead");
}

/* Advise starting a new raftfs on top of a mount whose process has exited. The advice does not unmount first, because
 * programs would then see an empty directory. */
static void advise_new_mount(struct diagnosis *d, const struct mount_facts *m)
{
	if (!m->is_of_host)
		advise_mounting_by_hand(d, m);
	else if (d->facts->has_services)
		report_step(d->report, STEP_FIX, SHELL_LINE("systemctl", "restart", m->unit.name));
}

static void report_hanging_mount(struct diagnosis *d, const struct mount_facts *m)
{
	report_add(d->report, FINDING_PROBLEM, "%s is not responding: %s", m->path,
	           rfs_strerror(m->code));
	if (m->pid == 0)
		report_explained(d->report, STEP_FIX, SHELL_LITERAL("pgrep -a raftfs"),
		                 "find the process of this mount, and kill it with SIGKILL");
	else
		report_explained(d->report, STEP_FIX,
		                 SHELL_LINE("kill", "-KILL", shell_number((uint64_t)m->pid).text),
		                 "kills the raftfs process of the mount");
	if (m->pid != 0 && m->is_of_host)
		report_remark(d->report, "a new one starts automatically");
	if (!m->is_of_host)
		advise_mounting_by_hand(d, m);
}

/* ---- the copy of the files that a mount saves on disk ---- */

/* Returns NULL unless `raftctl mount add` has added the mount. */
static const struct further_mount *find_further(const struct facts *f, const struct mount_facts *m)
{
	return m->is_of_host ? host_find_further(&f->host, m->path) : NULL;
}

static void advise_adding_again(struct diagnosis *d, const struct further_mount *m, uint64_t mib)
{
	advise_host_command(d, SHELL_LINE("raftctl", "mount", "remove", m->path),
	                    "programs lose their open files in this mount");
	advise_host_command(
	        d,
	        SHELL_LINE("raftctl", "mount", "add", m->path, "-o",
	                   shell_format("%s,saved_max=%llu", m->options, ull(mib)).text),
	        "mounts it again with a larger saved copy");
}

static void advise_larger_copy(struct diagnosis *d, const struct mount_facts *m)
{
	const uint64_t mib = 2 * (m->status.saved.bytes_max >> 20);
	const struct facts *f = d->facts;

	if (!m->is_of_host) {
		report_explained(
		        d->report, STEP_FIX,
		        SHELL_LINE("raftfs", m->path, "--take-over", "--cluster", f->cfg.path, "-o",
		                   shell_format("ro,read=available,saved=%s,saved_max=%llu%s%s",
		                                m->status.saved.dir, ull(mib),
		                                m->subdir[0] != '\0' ? ",subdir=" : "", m->subdir)
		                           .text),
		        "raises the size limit of the saved copy. Add your other mount "
		        "options to this command");
	} else if (find_further(f, m) != NULL) {
		advise_adding_again(d, find_further(f, m), mib);
	} else if (f->has_services && !f->has_old_drop_in) {
		report_explained(d->report, STEP_FIX, SHELL_LINE("systemctl", "edit", m->unit.name),
		                 "add saved_max=%llu to MORE_OPTIONS", ull(mib));
		report_step(d->report, STEP_FIX, SHELL_LINE("systemctl", "reload", m->unit.name));
	} else {
		advise_host_command(d, SHELL_LITERAL("raftctl upgrade"),
		                    "the main mount then keeps no saved copy");
	}
}

static void check_saved_copy(struct diagnosis *d, const struct mount_facts *m)
{
	const struct saved_status *saved = &m->status.saved;
	struct report *r = d->report;

	if (!saved->exists)
		return;
	if (saved->has_failed) {
		report_add(r, FINDING_PROBLEM,
		           "the mount %s cannot update its saved copy of the cluster's files, "
		           "which it keeps on the local disk: %s",
		           m->path, saved->error);
		report_explained(r, STEP_FIX, SHELL_LINE("df", "-h", saved->dir),
		                 "if the disk is full, delete other files on it");
	} else if (saved->is_too_small) {
		report_add(r, FINDING_PROBLEM,
		           "the saved copy that the mount %s keeps on the local disk is missing "
		           "%s. The mount cannot read the missing files while it has no majority",
		           m->path, saved->lacks);
		advise_larger_copy(d, m);
	} else if (saved->is_filling) {
		report_add(r, FINDING_WARNING,
		           "the mount %s saves a copy of the cluster's files on the local disk, "
		           "and that copy is still being filled%s%s",
		           m->path, saved->lacks[0] != '\0' ? "; it is missing " : "",
		           saved->lacks);
		advise_doctor(d, "run this again in a minute");
		report_remark(r, "filling the copy needs a majority");
	} else {
		report_add(r, FINDING_OK,
		           "the mount %s has a complete saved copy of the files, for reads during "
		           "an outage",
		           m->path);
	}
}

static void check_old_copy(struct diagnosis *d)
{
	if (!d->facts->has_unused_old_copy)
		return;
	report_add(d->report, FINDING_WARNING,
	           "%s/" HOST_SAVED_DIR
	           " still has an unencrypted copy of the files, which no mount uses",
	           d->facts->host.data_dir);
	advise_host_command(d, SHELL_LITERAL("raftctl upgrade"), "deletes that copy");
}

/* ---- a stored read= on a mount that can write ---- */

static void advise_removing_option(struct diagnosis *d, const struct mount_facts *m)
{
	const struct facts *f = d->facts;
	const char *option = m->status.ignored_option;

	if (!m->is_of_host) {
		report_task(d->report, STEP_FIX,
		            "remove %s from the options of %s in %s, and mount it again", option,
		            m->path, m->is_in_fstab ? "/etc/fstab" : "its unit or its command");
	} else if (!f->has_services) {
		report_task(d->report, STEP_FIX,
		            "restart '%s --foreground', which still runs an older release",
		            host_origin_command(&f->host).text);
	} else if (f->has_old_drop_in && find_further(f, m) == NULL) {
		advise_host_command(d, SHELL_LITERAL("raftctl upgrade"), "removes the option");
	} else {
		report_explained(d->report, STEP_FIX, SHELL_LINE("systemctl", "edit", m->unit.name),
		                 "remove %s there", option);
		report_step(d->report, STEP_FIX, SHELL_LINE("systemctl", "reload", m->unit.name));
	}
}

static void check_ignored_option(struct diagnosis *d, const struct mount_facts *m)
{
	const char *option = m->status.ignored_option;

	if (option[0] == '\0')
		return;
	report_add(
	        d->report, FINDING_WARNING,
	        "%s ignores its stored option %s, which needs ro. Its calls wait in an outage. For "
	        "reads that continue, use 'raftctl mount add PATH -o ro,read=available'",
	        m->path, option);
	advise_removing_option(d, m);
}

static void check_acl(struct diagnosis *d, const struct mount_facts *m)
{
	bool has_lists = false;

	for (size_t i = 0; i < d->n_sorted; i++)
		has_lists |= d->sorted[i]->reachable && d->sorted[i]->status.has_seen_acl;
	if (!has_lists || !m->status.lacks_acl)
		return;
	report_add(d->report, FINDING_WARNING,
	           "files have access control lists, but %s lacks the option acl, so it withholds "
	           "what "
	           "these lists grant to named users and groups",
	           m->path);
	report_task(d->report, STEP_FIX, "add acl to the options of %s, and mount it again",
	            m->path);
}

/* ---- the mount ---- */

/* Whether mount `m` has no data from which to serve stale reads while there is no quorum. That is the case if the mount
 * keeps no copy of the files on disk, and the data of this host's node is damaged or has diverged. */
static bool has_no_source(const struct facts *f, const struct mount_facts *m)
{
	return f->n_nodes == 1 && !m->status.saved.exists &&
	       survey_serves_no_data(facts_answer_of(f, f->nodes[0].at.id));
}

static void report_cut_off_mount(struct diagnosis *d, const struct mount_facts *m)
{
	enum finding_result result = d->explains_no_quorum ? FINDING_WARNING : FINDING_PROBLEM;

	if (m->status.is_stale)
		report_add(d->report, result, "%s has been stale %s: %s", m->path,
		           m->status.stale_since,
		           has_no_source(d->facts, m)
		                   ? "reads fail, because the node of this host serves no data"
		                   : "reads may return old data");
	else
		report_add(d->report, result, "%s cannot reach a leader", m->path);
	if (d->explains_no_quorum)
		advise_doctor(d, DIAGNOSE_AGAIN);
	else
		report_explained(d->report, STEP_EXAMINE,
		                 SHELL_LINE("cat", shell_format("%s/.raft/status", m->path).text),
		                 "shows which nodes the mount can reach");
}

static void check_hidden_files(struct diagnosis *d, const struct mount_facts *m)
{
	if (m->hidden_files[0] == '\0')
		return;
	report_add(d->report, FINDING_WARNING,
	           "the mount at %s hides local files, which are not in the cluster: %s", m->path,
	           m->hidden_files);
	report_task(d->report, STEP_FIX,
	            "stop the mount or its container, and run 'chattr -i' on the mount point. Then "
	            "move the hidden files elsewhere, and start the mount again");
}

static void check_root_permissions(struct diagnosis *d, const struct mount_facts *m)
{
	if (!m->root.denies_writing)
		return;
	report_add(d->report, FINDING_WARNING,
	           "user %u cannot create files directly in %s, which belongs to user %u and has "
	           "mode %04o",
	           (unsigned)d->facts->user, m->path, (unsigned)m->root.owner,
	           (unsigned)m->root.mode);
	report_task(d->report, STEP_FIX,
	            "ask the administrator for a subdirectory of your own. If you run the cluster "
	            "yourself, mount it with the option uid=N, where N is your user ID");
}

static void check_lost_locks(struct diagnosis *d, const struct mount_facts *m)
{
	const struct mount_status_list *locks = &m->status.lost_locks;

	for (size_t i = 0; i < locks->n_texts; i++) {
		report_add(d->report, FINDING_PROBLEM, "%s: %s", m->path, locks->texts[i]);
		report_task(d->report, STEP_FIX,
		            "restart the program that lost the lock. Until then, that "
		            "program cannot change the file");
		ONLY_IF(d->report, IF_LOCK_OWNER_IS_GONE);
		report_explained(d->report, STEP_EXAMINE,
		                 SHELL_LINE("fuser", "-vm", shell_path(m->path).text),
		                 "lists the processes that have files open on the mount");
	}
	if (locks->n <= locks->n_texts)
		return;
	report_add(d->report, FINDING_WARNING,
	           "in total, programs that use %s have %s on files that are still open", m->path,
	           text_count(locks->n, "lost lock", "lost locks").text);
	advise_doctor(d, "run this again after restarting the programs that are named above");
}

static void advise_reconnecting(struct diagnosis *d)
{
	report_task(d->report, STEP_FIX,
	            "reconnect this host to a majority of the nodes. The waiting "
	            "programs then continue by themselves");
}

static void check_waiting_calls(struct diagnosis *d, const struct mount_facts *m)
{
	const struct mount_status_list *calls = &m->status.waiting_calls;

	for (size_t i = 0; i < calls->n_texts; i++)
		report_add(d->report, FINDING_WARNING, "%s: %s", m->path, calls->texts[i]);
	if (calls->n > calls->n_texts)
		report_add(d->report, FINDING_WARNING, "%s: in total, %s for the cluster", m->path,
		           text_count(calls->n, "system call waits", "system calls wait").text);
	if (calls->n > 0)
		advise_reconnecting(d);
}

static void report_missing_top(struct diagnosis *d, const struct mount_facts *m)
{
	report_add(
	        d->report, FINDING_PROBLEM,
	        "%s shows no files, because the directory of its subdir= or the point of its at= "
	        "no longer exists",
	        m->path);
	advise_host_command(
	        d, SHELL_LINE("raftctl", "mount", "remove", m->path),
	        "if you still need the mount, then restore its directory, and add it again");
}

static void check_answering_mount(struct diagnosis *d, const struct mount_facts *m)
{
	if (m->status.is_cut_off)
		report_cut_off_mount(d, m);
	else if (m->lacks_top_directory)
		report_missing_top(d, m);
	else
		report_add(d->report, FINDING_OK, "%s is responding", m->path);
	check_waiting_calls(d, m);
	check_lost_locks(d, m);
	check_ignored_option(d, m);
	check_acl(d, m);
	check_saved_copy(d, m);
	check_hidden_files(d, m);
	check_root_permissions(d, m);
	if (strcmp(m->status.version, RAFTFS_VERSION) == 0)
		return;
	report_add(d->report, FINDING_WARNING,
	           "the mount %s is running version %s, but this raftctl is version %s", m->path,
	           m->status.version, RAFTFS_VERSION);
	if (m->is_of_host)
		advise_host_command(d, SHELL_LITERAL("raftctl upgrade"), NULL);
	else
		report_explained(d->report, STEP_FIX, SHELL_LINE("raftfs", m->path, "--take-over"),
		                 "replaces the FUSE process with the installed version of "
		                 "raftfs. If this command fails, unmount and mount again");
}

static bool is_unmounted(const struct mount_facts *m)
{
	return m->code == -ENOENT || m->code == -ENOTDIR;
}

static void report_ended_mount(struct diagnosis *d, const struct mount_facts *m)
{
	const struct facts *f = d->facts;
	bool is_restarting =
	        m->is_of_host && (f->is_supervised || strcmp(m->unit.state, "dead") != 0);

	report_add(d->report, FINDING_PROBLEM, "%s is %s%s", m->path,
	           is_unmounted(m) ? "not mounted" : "dead: its raftfs process has exited",
	           is_restarting ? ", and a new raftfs fails to start" : "");
	if (is_restarting)
		advise_log(d, &m->unit, "raftfs");
	advise_new_mount(d, m);
	if (find_further(f, m) != NULL)
		report_remark(d->report,
		              "if this host no longer needs the mount, use 'raftctl mount remove'");
}

static void check_mount(struct diagnosis *d, const struct mount_facts *m)
{
	if (m->code == 0) {
		check_answering_mount(d, m);
	} else if (d->explains_stopped_mount) {
		report_add(d->report, FINDING_SKIPPED, "%s is not working; see the problem above",
		           m->path);
	} else if (m->code == -EACCES) {
		report_add(d->report, FINDING_SKIPPED, "%s: %s", m->path, rfs_strerror(m->code));
	} else if (is_unmounted(m) || m->code == -ENOTCONN || m->code == -ECONNABORTED) {
		report_ended_mount(d, m);
	} else if (m->code == -ESTALE && find_further(d->facts, m) != NULL) {
		report_missing_top(d, m); /* it was deleted while the mount ran */
	} else if (m->is_held_up) {
		report_add(
		        d->report, FINDING_WARNING,
		        "%s: a change in its top directory waits for the cluster, and holds back "
		        ".raft/status",
		        m->path);
		advise_reconnecting(d);
	} else {
		report_hanging_mount(d, m);
	}
}

static void report_unsafe_mount(struct diagnosis *d, const struct unsafe_mount *m)
{
	if (!m->allows_suid && !m->allows_devices)
		return;
	report_add(d->report, FINDING_WARNING,
	           "%s allows %s%s%s, so any client with write access can become root on this host",
	           m->path, m->allows_suid ? "set-user-ID files" : "",
	           m->allows_suid && m->allows_devices ? " and " : "",
	           m->allows_devices ? "devices" : "");
	report_explained(d->report, STEP_FIX,
	                 SHELL_LINE("mount", "-i", "-o", "remount,bind,nosuid,nodev", m->path),
	                 "fixes this until the next mount");
	report_remark(d->report, "to make it permanent, remove allow_suid and allow_dev "
	                         "from the mount options in /etc/fstab or in its systemd unit");
}

void diagnose_mounts(struct diagnosis *d)
{
	for (size_t i = 0; i < d->facts->n_mounts; i++)
		check_mount(d, &d->facts->mounts[i]);
	for (size_t i = 0; i < d->facts->n_unsafe_mounts; i++)
		report_unsafe_mount(d, &d->facts->unsafe_mounts[i]);
	check_old_copy(d);
	if (d->facts->n_mounts == 0)
		report_add(d->report, FINDING_SKIPPED,
		           "this host does not mount the shared directory");
}
