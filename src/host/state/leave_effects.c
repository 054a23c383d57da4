/* Finds and prints what `raftctl leave` will break. */
#include "leave_effects.h"

#include <errno.h>
#include <dirent.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../client/health/warnings.h"
#include "../../cluster/lock_list.h"
#include "../../cluster/mount_list.h"
#include "../../process/process.h"
#include "../../status/facts.h"
#include "host_cluster.h"

/* How long to wait for the nodes' status. It is shorter than --timeout, so that a host can leave a dead cluster
 * quickly. */
#define SURVEY_MS 2000u
#define GRACE_MS  700u
#define NAMES_MAX 8u /* the maximum number of names that one line of output lists */
/* At most this many of the mount's open files are examined, to see whether leaving would unlock or delete them. */
#define FILES_MAX 1024u

/* A list of names for one line of output. `n` also counts those that did not fit. */
struct names {
	struct buf text;
	size_t n;
};

struct effects {
	const struct host *host;
	/* The connection to the cluster. NULL if the host has no usable certificate or cluster file. */
	struct cluster *cluster;
	const char *path; /* of the mount */
	/* The id of the mount's session with the cluster. 0 if it has none, or if the id is not known. */
	uint64_t session;
	struct statx mount;
	struct open_file {
		uint64_t ino;
		char *path;
	} files[FILES_MAX];
	size_t n_files;
	struct names programs, locks, owned;
};

static void add_name(struct names *names, const char *name, uint32_t pid)
{
	if (names->n++ >= NAMES_MAX)
		return;
	buf_printf(&names->text, "%s%s", names->n > 1 ? ", " : "", name);
	if (pid != 0)
		buf_printf(&names->text, " (pid %u)", pid);
}

static void print_names(const struct host *h, struct names *names, const char *effect)
{
	if (names->n > NAMES_MAX)
		buf_printf(&names->text, ", and %zu more", names->n - NAMES_MAX);
	if (names->n > 0)
		dialog_report(h->dialog, "- %s: %s", effect, (const char *)names->text.data);
	buf_free(&names->text);
}

/* ---- the node ---- */

static void print_loss_of_standby(const struct host *h, const struct survey *s)
{
	struct wire_admin others;

	standbys_plan_switchover(s, &h->id, 1, &others);
	dialog_report(h->dialog, "- the cluster loses %s, node %llu",
	              others.n_members == 0 ? "its only standby" : "a standby", ull(h->id));
	dialog_report(h->dialog, "- unused join tokens become invalid");
}

/* Print how many failures the cluster will survive without this host's node. Returns whether that node is a voter or a
 * standby. */
static bool print_tolerance(const struct host *h, const struct survey *s)
{
	const struct wire_member *m = survey_member_of(view_members(s), h->id);
	const struct tolerance now = tolerance_of_survey(s), after = tolerance_without(s, h->id);
	struct wire_admin standbys;
	SCOPED(buf_free) struct buf text = {0};

	if (wire_member_is_standby(m))
		print_loss_of_standby(h, s);
	if (m == NULL || m->learner)
		return wire_member_is_standby(m);
	if (refusal_of_removal(s, h->id, &(struct rfs_err){0}) == -EBUSY) {
		standbys_plan_switchover(s, NULL, 0, &standbys);
		dialog_report(
		        h->dialog,
		        "- the cluster ceases to exist%s, because node %llu is its last voter%s",
		        standbys.n_members > 0 ? " unless a standby takes over" : "", ull(h->id),
		        after.voters > 0 ? " with data" : "");
		return true;
	}
	if (now.leader == 0 && now.is_partial) {
		dialog_report(h->dialog,
		              "- the effect on the cluster is unknown, because this host cannot "
		              "reach enough nodes");
		return true;
	}
	tolerance_describe(&after, &text);
	dialog_report(h->dialog, "- without node %llu, %s", ull(h->id), (const char *)text.data);
	if (after.voters == 2)
		dialog_report(h->dialog, "- warning: then %s", warnings_of_two_voters(s, h->id));
	if (!h->is_witness)
		dialog_report(h->dialog, "- unused join tokens become invalid");
	return true;
}

static void print_backups(const struct host *h, const struct survey *s)
{
	const struct survey_node *own = survey_answer_of(s, h->id);
	bool is_only = true;

	if (own == NULL || own->status.backup.enabled_s == 0)
		return;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		is_only &= n->at.id == h->id || n->status.backup.enabled_s == 0;
	dialog_report(h->dialog, "- this host stops making daily backups%s",
	              is_only ? ", and no other reachable host makes any. Run 'raftctl backups "
	                        "on' on another host"
	                      : "");
}

/* Whether a line of /proc/net/tcp shows an established connection to the local `port`. A line begins like "0:
 * 0100007F:094B 0100007F:C350 01", with a number, the local end, the remote end and the state. */
static bool is_connection_to(char *line, uint16_t port)
{
	char *words[6], *rest = NULL;

	for (size_t i = 0; i < 6; i++)
		if ((words[i] = strtok_r(i == 0 ? line : NULL, " :", &rest)) == NULL)
			return false;
	return strtoul(words[2], NULL, 16) == port &&
	       strtoul(words[5], NULL, 16) == TCP_ESTABLISHED;
}

/* The number of established TCP connections to a port of this host. */
static unsigned count_connections(uint16_t port)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
	unsigned count = 0;
	char line[256];

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		FILE *f = fopen(tables[i], "re");

		if (f == NULL)
			continue;
		while (fgets(line, sizeof(line), f) != NULL)
			count += is_connection_to(line, port);
		(void)fclose(f);
	}
	return count;
}

/* Print that clients of etcd's API will lose this host, if it serves the API. Returns the number of their
 * connections. */
static unsigned print_api_clients(const struct host *h)
{
	const struct config_node *node = host_load_node(h);
	unsigned n;

	if (node == NULL || node->api_port == 0)
		return 0;
	n = count_connections(node->api_port);
	dialog_report(
	        h->dialog,
	        "- clients of etcd's API must switch to another host; port %u has %u connection%s",
	        node->api_port, n, n == 1 ? "" : "s");
	return n;
}

/* ---- the mount ---- */

static const char *path_of(const struct effects *e, uint64_t ino)
{
	for (size_t i = 0; i < e->n_files; i++)
		if (e->files[i].ino == ino)
			return e->files[i].path;
	return NULL;
}

/* Get a file's device and inode number from the kernel's cache (AT_STATX_DONT_SYNC). No request goes to the mount, so a
 * mount that hangs does not block the search. */
static bool stat_cached(int dir, const char *name, struct statx *st)
{
	return statx(dir, name, AT_STATX_DONT_SYNC, STATX_INO, st) == 0;
}

/* If the /proc link `name` points to a file in the raftfs mount, or in a bind mount of it, add the file to e->files and
 * return true. */
static bool note_link(struct effects *e, int dir, const char *name)
{
	char path[PATH_MAX] = "";
	struct statx st;

	if (!stat_cached(dir, name, &st) || st.stx_dev_major != e->mount.stx_dev_major ||
	    st.stx_dev_minor != e->mount.stx_dev_minor ||
	    readlinkat(dir, name, path, sizeof(path) - 1) < 0)
		return false;
	if (e->n_files < FILES_MAX && path_of(e, st.stx_ino) == NULL)
		e->files[e->n_files++] = (struct open_file){st.stx_ino, mem_strdup(path)};
	return true;
}

static void note_process(struct effects *e, uint32_t pid)
{
	const struct dirent *entry;
	char path[64], program[PROCESS_NAME_BYTES];
	bool uses_mount;
	DIR *fds;

	(void)snprintf(path, sizeof(path), "/proc/%u/fd", pid);
	fds = opendir(path);
	/* Skip a process that has exited, or that this user may not inspect. */
	if (fds == NULL)
		return;
	uses_mount = note_link(e, dirfd(fds), "../cwd");
	uses_mount |= note_link(e, dirfd(fds), "../exe");
	while ((entry = readdir(fds)) != NULL)
		uses_mount |= note_link(e, dirfd(fds), entry->d_name);
	(void)closedir(fds);
	if (uses_mount && process_get_name((pid_t)pid, program))
		add_name(&e->programs, program, pid);
}

static void find_programs(struct effects *e)
{
	const struct dirent *entry;
	uint64_t pid;
	DIR *proc;

	if (!stat_cached(AT_FDCWD, e->path, &e->mount) ||
	    !(e->mount.stx_attributes & STATX_ATTR_MOUNT_ROOT) || (proc = opendir("/proc")) == NULL)
		return;
	while ((entry = readdir(proc)) != NULL)
		if (text_to_number(entry->d_name, &pid) && (pid_t)pid != getpid())
			note_process(e, (uint32_t)pid);
	(void)closedir(proc);
}

static void find_locks(struct effects *e)
{
	struct lock_list list = {.cluster = e->cluster};

	if (lock_list_get(&list, e->session) != 0)
		e->session = 0;
	for (size_t i = 0; i < list.n; i++) {
		const struct fs_lock *lock = &list.at[i].lock;
		const char *path = path_of(e, lock->ino);

		if (!(lock->flags & FS_F_LOCK_WAIT))
			add_name(&e->locks, path != NULL ? path : "a file", lock->pid);
	}
	lock_list_free(&list);
}

static void find_session(struct effects *e, const struct survey *s)
{
	const char *name = host_has_node(e->host) ? survey_name_of(s, e->host->id) : e->host->name;
	struct mount_list mounts;

	mount_list_fetch(e->cluster, s, &mounts);
	for (size_t i = 0; i < mounts.n; i++) {
		const struct wire_mount *m = &mounts.at[i];

		if (mount_is_running(m) && strcmp(m->host, name) == 0 &&
		    strcmp(m->mount_point, e->path) == 0)
			e->session = m->session;
	}
	free(mounts.at);
}

/* Find the *owned* files of this mount: files that the cluster deletes when the mount's session ends. An owned file is
 * always open on the mount, so it is enough to check the open files. */
static void find_owned_files(struct effects *e)
{
	int rc = 0;

	for (size_t i = 0; i < e->n_files && !cluster_is_unanswered(rc) && !interrupts_pending();
	     i++) {
		struct fs_result result;

		rc = cluster_ask(e->cluster,
		                 &(struct fs_op){.kind = FS_OP_GETATTR, .ino = e->files[i].ino},
		                 &result);
		if (rc == 0 && result.attr.owner == e->session)
			add_name(&e->owned, e->files[i].path, 0);
	}
}

/* Print what the unmount means for the programs that use the mount. `s` is the status of the nodes, or NULL if they
 * cannot be asked. */
static void print_mount(struct effects *e, const struct survey *s)
{
	const struct host *h = e->host;

	dialog_report(h->dialog, "- %s is unmounted", e->path);
	find_programs(e);
	if (e->n_files > 0 && s != NULL && tolerance_of_survey(s).reaches_leader)
		find_session(e, s);
	if (e->session != 0)
		find_locks(e);
	if (e->session != 0)
		find_owned_files(e);
	print_names(h, &e->programs,
	            "these programs lose access to their open files or working directory");
	print_names(h, &e->locks,
	            "these locks are released, so programs on other hosts can acquire them");
	print_names(h, &e->owned, "these files, which this mount owns, are removed");
	if (e->n_files > 0 && e->session == 0)
		dialog_report(h->dialog,
		              "- any locks that these programs hold are released, and any files "
		              "that this mount owns are removed");
	for (size_t i = 0; i < e->n_files; i++)
		free(e->files[i].path);
}

/* Returns whether programs use a mount. `cluster` and `s` may be NULL. */
static bool print_mounts(const struct host *h, struct cluster *cluster, const struct survey *s)
{
	bool is_used = false;

	for (size_t i = 0; host_mount_at(h, i) != NULL; i++) {
		struct effects e = {.host = h, .cluster = cluster, .path = host_mount_at(h, i)};

		print_mount(&e, s);
		is_used |= e.programs.n > 0;
	}
	return is_used;
}

static void print_left_changes(const struct host *h)
{
	const struct fence_facts fence = h->machine->read_fence(h);

	if (fence.changes.node != 0)
		dialog_report(h->dialog,
		              "- %s%llu of this node's changes will not be carried over to the "
		              "cluster. To carry them over, use 'raftctl rejoin'",
		              fence.changes.is_partial ? "at least " : "",
		              ull(fence.changes.count));
	else if (fence.has_stopped && !fence.is_filed)
		dialog_report(h->dialog,
		              "- changes that only this node has are not carried over to the "
		              "cluster. To carry them over, use 'raftctl rejoin'");
}

bool leave_print_effects(const struct host *h)
{
	struct cluster *c = host_connect(h, NULL);
	const struct survey *s = c != NULL ? cluster_survey(c, SURVEY_MS, GRACE_MS) : NULL;
	unsigned connections = 0;
	bool votes = false, is_used;

	dialog_report(h->dialog, "when %s leaves cluster %s:", h->name, h->cluster);
	if (host_has_node(h) && host_is_revoked(h)) {
		dialog_report(
		        h->dialog,
		        "- the cluster does not change, because this host is no longer a member");
		if (!h->is_witness)
			print_left_changes(h);
	} else if (host_has_node(h) && s != NULL) {
		votes = print_tolerance(h, s);
		if (!h->is_witness)
			print_backups(h, s);
		if (!h->is_witness && !tolerance_of_survey(s).has_quorum)
			dialog_report(
			        h->dialog,
			        "- if the cluster was recovered, or restored from a backup, this "
			        "node may have newer data. 'raftctl rejoin' saves that data, and "
			        "keeps this host's settings");
	}
	if (host_has_node(h))
		connections = print_api_clients(h);
	if (!host_has_node(h))
		dialog_report(h->dialog,
		              "- this host's certificate is revoked, which also affects its "
		              "templates and clones. To keep it valid for them, add --clone");
	is_used = print_mounts(h, c, s);
	host_disconnect(h, c);
	return votes || connections > 0 || is_used;
}

bool leave_print_local_effects(const struct host *h)
{
	const bool has_node = host_has_node(h);

	dialog_report(h->dialog, "when this machine stops being the host %s:", h->name);
	if (has_node)
		dialog_report(h->dialog,
		              "- node %llu stays a member. Unless another machine runs it, the "
		              "node will be down",
		              ull(h->id));
	return print_mounts(h, NULL, NULL) || has_node;
}
