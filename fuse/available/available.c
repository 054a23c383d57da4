/* Implements the mount option read=available: chooses the source of stale reads, and switches
 * between that source and the cluster.
 *
 * Known fault: A mount that starts during a very large change can begin with its saved copy. With `read=available`, it
 * reports itself as stale until the leader responds. */
#include "available.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "quorum.h"
#include "saver.h"
#include "../../src/base/network/local_host.h"
#include "../../src/base/mem.h"
#include "../../src/config/config.h"
#include "../../src/tls/managed.h"

struct available {
	struct available_shell shell;
	struct available_settings settings;
	struct available_state state;
	struct quorum_monitor *monitor;
	bool frozen, lacks_quorum, is_revoked;
	/* Stale reads use the local node or the saved copy: exactly one pointer is not NULL. */
	struct client *local; /* connects only to the nodes on this host */
	struct saver *saver;
	bool awaits_root; /* no quorum has answered for subdir= yet, so the source may name its inode */
	struct client_req *local_root_lookup; /* NULL: none is unanswered */
};

static const char *source_name(const struct available *a)
{
	return a->local != NULL ? "the node on this host" : "the saved copy";
}

/* ---- the inode of subdir= ---- */

static void on_local_subdir_found(void *ctx, const struct fs_result *res)
{
	struct available *a = ctx;

	a->local_root_lookup = NULL;
	if (res->err != 0 || !res->has_attr || !S_ISDIR(res->attr.mode))
		return; /* the local node may not have applied the mkdir yet */
	a->state.root = res->attr.ino;
	a->settings.on_change(a->settings.ctx);
}

static void find_subdir_in_source(struct available *a)
{
	const struct fs_op op = {FS_OP_RESOLVE, .path = fs_str_of(a->settings.options->subdir)};

	if (a->saver != NULL)
		a->state.root = saver_copy(a->saver)->root;
	else
		a->local_root_lookup =
		        client_submit(a->local, &op, UINT64_MAX, on_local_subdir_found, a);
}

void available_set_root(struct available *a, uint64_t ino)
{
	client_cancel_and_clear(&a->local_root_lookup);
	a->awaits_root = false;
	a->state.root = ino;
	if (a->saver != NULL && ino != 0)
		saver_follow(a->saver, ino);
	a->settings.on_change(a->settings.ctx);
}

void available_note_lack_of_root(struct available *a, int code)
{
	if (code == -EACCES)
		available_delete_copy(a);
	available_set_root(a, 0);
}

/* ---- switching ---- */

static void pass_on_seen(const struct client *from, struct client *to)
{
	const struct wire_fingerprint seen = client_seen(from);

	client_add_seen(to, &seen);
}

static void begin_stale_reads(struct available *a)
{
	log_warn("no majority answers: reads are stale and come from %s%s",
	         source_name(a), a->local != NULL ? ", or fail if it serves no data" : "");
	a->state.stale_since_s = a->shell.date_s(a->shell.ctx);
	if (a->local != NULL)
		pass_on_seen(a->settings.client, a->local);
	if (a->awaits_root)
		find_subdir_in_source(a);
}

static void end_stale_reads(struct available *a)
{
	log_info("a majority answers again: reads are linearizable");
	client_cancel_and_clear(&a->local_root_lookup);
	if (a->awaits_root)
		a->state.root = 0; /* the inode from a stale read may be outdated */
	else if (a->saver != NULL && a->state.root != 0)
		saver_follow(a->saver, a->state.root); /* the cluster may have been restored */
}

static void on_quorum_change(void *ctx, bool lost)
{
	struct available *a = ctx;

	a->lacks_quorum = lost;
	if (a->frozen || a->is_revoked)
		return;
	a->state.stale = lost;
	if (lost)
		begin_stale_reads(a);
	else
		end_stale_reads(a);
	a->settings.on_change(a->settings.ctx);
}

void available_delete_copy(struct available *a)
{
	if (a->saver != NULL)
		saver_delete(a->saver);
}

void available_go_back(struct available *a)
{
	if (a->frozen)
		return;
	available_delete_copy(a);
	if (a->local != NULL)
		client_go_back(a->local);
	available_set_root(a, a->settings.options->subdir != NULL ? 0 : FS_ROOT_INO);
}

void available_set_revoked(struct available *a, bool is_revoked)
{
	a->is_revoked = is_revoked;
	if (is_revoked)
		available_delete_copy(a);
	if (a->frozen)
		return;
	if (is_revoked) {
		a->state.stale = false;
		a->settings.on_change(a->settings.ctx);
	} else if (a->lacks_quorum) {
		on_quorum_change(a, true);
	} else if (a->saver != NULL && a->state.root != 0) {
		saver_follow(a->saver, a->state.root);
	}
}

struct available_state available_state(const struct available *a)
{
	struct available_state state = a->state;

	state.has_copy = a->saver != NULL;
	state.has_saved_files = a->saver != NULL && saver_copy(a->saver)->root != 0;
	return state;
}

struct copy *available_copy(const struct available *a)
{
	return a->saver != NULL ? saver_copy(a->saver) : NULL;
}

void available_assume_stale(struct available *a, time_t since_s)
{
	quorum_assume_lost(a->monitor);
	if (a->state.stale)
		a->state.stale_since_s = since_s;
}

void available_note_quorum(struct available *a)
{
	quorum_note_answer(a->monitor);
}

void available_note_source(struct available *a)
{
	if (a->local != NULL)
		pass_on_seen(a->local, a->settings.client);
}

/* ---- requests ---- */

/* An old state may still have what was destroyed since, and a saved copy has no history. */
static bool reads_history(const struct fs_op *op)
{
	return op->at != 0 || op->kind == FS_OP_PAST_LIST || op->kind == FS_OP_PAST_FIND;
}

enum available_route available_choose_route(const struct available *a, const struct fs_op *op)
{
	if (!a->state.stale)
		return AVAILABLE_CLUSTER;
	if (fs_op_is_write(op->kind) || fs_op_has(op->kind, FS_NEVER_STALE) || reads_history(op))
		return AVAILABLE_REFUSE;
	if (a->state.root != 0)
		return AVAILABLE_SOURCE;
	return a->local_root_lookup != NULL ? AVAILABLE_WAIT : AVAILABLE_REFUSE;
}

struct client_req *available_read_source(struct available *a, const struct fs_op *op,
                                         uint64_t timeout_ms, struct fs_result *res, client_cb cb,
                                         void *ctx)
{
	const struct buf *space = quorum_last_space(a->monitor);
	struct client_info info;

	if (a->local != NULL)
		return client_submit(a->local, op, timeout_ms, cb, ctx);
	/* A host that its own nodes refuse must not keep reading, even if no revocation is proved. */
	client_get_info(a->settings.client, &info);
	if (info.refused == RFS_EIDENTITY && !info.finds_only_strangers)
		*res = (struct fs_result){.err = RFS_ENOQUORUM};
	else
		copy_read(saver_copy(a->saver), op, res);
	if (op->kind == FS_OP_STATFS && res->err == 0 && space->len > 0) {
		res->data = space->data;
		res->data_len = (uint32_t)space->len;
	}
	return NULL;
}

void available_describe(const struct available *a, struct buf *b)
{
	buf_printf(b, "patience_ms: %llu\nreads_without_quorum: from %s\n",
	           (unsigned long long)a->settings.options->patience_ms, source_name(a));
	if (a->saver != NULL)
		saver_put_status(a->saver, b);
}

/* ---- choosing the source ---- */

/* Returns a client for the nodes of the cluster file that are on this host; NULL: there is none. */
static struct client *connect_to_local_nodes(const struct available_shell *shell,
                                             const struct available_settings *s)
{
	struct client_opts opts = *s->client_opts;
	raft_id own = s->own_id;
	const char *hosts[CONFIG_NODES_MAX] = {NULL};
	bool here[CONFIG_NODES_MAX] = {false};

	for (size_t i = 0; i < opts.n_nodes; i++)
		hosts[i] = opts.nodes[i].host;
	if (own == 0)
		local_hosts_find(hosts, opts.n_nodes, here, NULL);
	opts.read_local = opts.only_given_nodes = true;
	opts.cache_bytes = 0;
	opts.fails_refused = false;
	opts.on_revocation = NULL;
	opts.on_went_back = NULL;
	opts.n_nodes = 0;
	for (size_t i = 0; i < s->client_opts->n_nodes; i++) {
		const struct config_node *node = &s->client_opts->nodes[i];

		if (own != 0 ? node->id == own : here[i] || node->is_local)
			opts.nodes[opts.n_nodes++] = *node;
	}
	for (size_t i = 0, n = opts.n_nodes; i < n && opts.n_nodes < CONFIG_NODES_MAX; i++) {
		struct config_node *spare = &opts.nodes[opts.n_nodes++];

		*spare = (struct config_node){.port = opts.nodes[i].port, .is_contact = true};
		config_spare_host(opts.cluster, opts.nodes[i].id, spare->host);
	}
	return opts.n_nodes > 0 ? shell->new_client(shell->ctx, &opts) : NULL;
}

/* Returns the directory for the saved copy, which the caller frees; NULL: error. By default each
 * mountpoint has its own. */
static char *choose_saved_dir(const struct available_settings *s, struct rfs_err *err)
{
	char base[CONFIG_PATH_MAX];

	if (s->options->saved != NULL)
		return mem_strdup(s->options->saved);
	if (config_embedded_dir(base, err) != 0)
		return NULL;
	return mem_printf("%s/saved-%016llx", base,
	                  (unsigned long long)XXH3_64bits(s->mountpoint, strlen(s->mountpoint)));
}

static int open_saved_copy(struct available *a, const struct available_shell *shell,
                           struct rfs_err *err)
{
	const struct available_settings *s = &a->settings;
	const char *subdir = s->options->subdir != NULL ? s->options->subdir : "";
	struct copy_origin origin = {.cluster = s->client_opts->cluster,
	                             .subdir = subdir + strspn(subdir, "/")};
	char *dir = choose_saved_dir(s, err);
	SCOPED(buf_free) struct buf nodes = {0};
	int rc;

	if (dir == NULL)
		return err->code;
	for (size_t i = 0; i < s->client_opts->n_nodes; i++)
		buf_printf(&nodes, "%s:%u ", s->client_opts->nodes[i].host,
		           s->client_opts->nodes[i].port);
	/* All addresses can change, but the key of a host stays, and belongs to only one cluster. */
	if (tls_managed_roster(s->client_opts->tls) != NULL)
		buf_printf(&nodes, "%s ", tls_managed_key(s->client_opts->tls));
	buf_put_u8(&nodes, 0);
	origin.nodes = (const char *)nodes.data;
	rc = saver_open(&a->saver, shell, s->client, dir, &origin,
	                (uint64_t)s->options->saved_max_mib << 20, s->is_inherited, err);
	free(dir);
	return rc;
}

/* ---- start and stop ---- */

int available_open(struct available **out, const struct available_shell *shell,
                   const struct available_settings *s, struct rfs_err *err)
{
	struct available *a = mem_zalloc(sizeof(*a));

	a->shell = *shell;
	a->settings = *s;
	if (s->options->saved == NULL)
		a->local = connect_to_local_nodes(shell, s);
	if (a->local == NULL && open_saved_copy(a, shell, err) != 0) {
		free(a);
		return rfs_err_prefix(err,
		                      "cannot use the saved copy's directory (set -o saved=DIR)");
	}
	a->monitor = quorum_start(shell, s->client, s->options->patience_ms, on_quorum_change, a);
	a->awaits_root = s->options->subdir != NULL;
	if (!a->awaits_root) {
		a->state.root = FS_ROOT_INO;
		if (a->saver != NULL)
			saver_follow(a->saver, a->state.root);
	}
	*out = a;
	return 0;
}

void available_freeze(struct available *a)
{
	a->frozen = true;
	client_cancel_and_clear(&a->local_root_lookup);
}

void available_stop(struct available *a, void (*stopped)(void *ctx), void *ctx)
{
	struct client *local = a->local;

	available_freeze(a);
	quorum_stop(a->monitor);
	if (a->saver != NULL)
		saver_close(a->saver);
	free(a);
	if (local != NULL)
		client_close(local, stopped, ctx);
	else
		stopped(ctx);
}
