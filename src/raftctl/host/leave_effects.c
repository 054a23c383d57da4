/* Finds and prints what `raftctl leave` will break. */
#include "leave_effects.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../client/tolerance.h"
#include "../admin/mount_list.h"
#include "../keys/call.h"
#include "../keys/lock_list.h"
#include "host_cluster.h"
#include "host_page.h"
#include "host_users.h"

#define SURVEY_MS                                                                                  \
	2000u /* less than --timeout: a host must be able to leave a dead cluster quickly */
#define GRACE_MS  700u
#define NAMES_MAX 8u    /* in one line */
#define FILES_MAX 1024u /* that are checked for locks and owners */

/* Things that a line names, and their number. */
struct names {
	struct buf text;
	size_t n;
};

struct effects {
	const struct host *host;
	struct ctl *client; /* NULL: the host has no usable certificate or cluster file */
	uint64_t session;   /* of the mount; 0: none, or not known */
	pid_t last_pid;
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

static void print_names(struct names *names, const char *effect)
{
	if (names->n > NAMES_MAX)
		buf_printf(&names->text, ", and %zu more", names->n - NAMES_MAX);
	if (names->n > 0)
		host_print_step("- %s: %s", effect, (const char *)names->text.data);
	buf_free(&names->text);
}

/* ---- the node ---- */

/* Returns whether the node votes. */
static bool print_tolerance(const struct host *h, const struct survey *s)
{
	const struct wire_member *m = survey_member_of(tolerance_members(s), h->id);
	const struct tolerance after = tolerance_without(s, h->id);
	struct buf text = {0};

	if (m == NULL || m->learner)
		return false;
	if (after.voters == 0) {
		host_print_step("- the cluster ends, because node %llu is its last voter",
		                ull(h->id));
		return true;
	}
	tolerance_describe(&after, &text);
	host_print_step("- without node %llu, %s", ull(h->id), (const char *)text.data);
	buf_free(&text);
	if (after.voters == 2)
		host_print_step("- warning: then %s", tolerance_warn_of_two(s, h->id));
	if (!h->is_witness)
		host_print_step("- unused tokens become invalid");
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
	host_print_step("- the daily backups of this host end%s",
	                is_only ? ", and no other host that answers makes any. Type 'raftctl "
	                          "backups on' on one of them"
	                        : "");
}

/* Returns the number of connections to etcd's API. */
static unsigned print_api_clients(const struct host *h)
{
	const struct config_node *node = host_load_node(h);
	unsigned n;

	if (node == NULL || node->api_port == 0)
		return 0;
	n = host_count_connections(node->api_port);
	host_print_step("- clients of etcd's API must use another host than this one; port %u has "
	                "%u connection%s",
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

static void note_use(void *ctx, const struct host_use *use)
{
	struct effects *e = ctx;

	if (use->pid != e->last_pid)
		add_name(&e->programs, use->program, (uint32_t)use->pid);
	e->last_pid = use->pid;
	if (e->n_files < FILES_MAX && path_of(e, use->ino) == NULL)
		e->files[e->n_files++] = (struct open_file){use->ino, mem_strdup(use->path)};
}

static void find_locks(struct effects *e)
{
	struct lock_list list = {.ctl = e->client};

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

	mount_list_fetch(e->client, s, &mounts);
	for (size_t i = 0; i < mounts.n; i++) {
		const struct wire_mount *m = &mounts.at[i];

		if (mount_is_running(m) && strcmp(m->host, name) == 0 &&
		    strcmp(m->mount_point, e->host->mount) == 0)
			e->session = m->session;
	}
	free(mounts.at);
}

/* An owned file is open on the mount that owns it. */
static void find_owned_files(struct effects *e)
{
	int rc = 0;

	for (size_t i = 0; i < e->n_files && ctl_exit_of(rc) != CTL_NO_ANSWER && !ctl_interrupted();
	     i++) {
		struct fs_result result;

		rc = ctl_ask(e->client,
		             &(struct fs_op){.kind = FS_OP_GETATTR, .ino = e->files[i].ino},
		             &result);
		if (rc == 0 && result.attr.owner == e->session)
			add_name(&e->owned, e->files[i].path, 0);
	}
}

/* `s`: NULL if the cluster cannot be asked. */
static void print_mount(struct effects *e, const struct survey *s)
{
	if (e->host->is_witness)
		return;
	host_print_step("- %s is unmounted", e->host->mount);
	host_for_each_use(e->host, note_use, e);
	if (e->n_files > 0 && s != NULL && tolerance_of_survey(s).has_quorum)
		find_session(e, s);
	if (e->session != 0)
		find_locks(e);
	if (e->session != 0)
		find_owned_files(e);
	print_names(&e->programs, "these programs lose their files or their working directory");
	print_names(&e->locks, "these locks are released, so programs on other hosts can get them");
	print_names(&e->owned, "these owned files are removed");
	if (e->n_files > 0 && e->session == 0)
		host_print_step("- any locks of these programs are released, and their owned files "
		                "are removed");
	for (size_t i = 0; i < e->n_files; i++)
		free(e->files[i].path);
}

bool leave_print_effects(const struct host *h)
{
	struct rfs_err ignored = {0};
	struct effects e = {.host = h, .client = host_connect(h, &ignored)};
	const struct survey *s =
	        e.client != NULL ? ctl_survey(e.client, SURVEY_MS, GRACE_MS) : NULL;
	unsigned connections = 0;
	bool votes = false;

	host_print_step("when %s leaves cluster %s:", h->name, h->cluster);
	if (host_has_node(h) && s != NULL) {
		votes = print_tolerance(h, s);
		if (!h->is_witness)
			print_backups(h, s);
	}
	if (host_has_node(h))
		connections = print_api_clients(h);
	if (!host_has_node(h))
		host_print_step(
		        "- its certificate is revoked, also for templates and clones of this "
		        "host. To keep it valid for them, add --clone");
	print_mount(&e, s);
	if (e.client != NULL)
		ctl_free_second(h->ctl, e.client);
	return votes || connections > 0 || e.programs.n > 0;
}

bool leave_print_local_effects(const struct host *h)
{
	struct effects e = {.host = h};
	const bool has_node = host_has_node(h);

	host_print_step("when this machine stops being the host %s:", h->name);
	if (has_node)
		host_print_step("- node %llu stays a member. Unless another machine runs it, it is "
		                "then down",
		                ull(h->id));
	print_mount(&e, NULL);
	return has_node || e.programs.n > 0;
}
