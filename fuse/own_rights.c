/* Fetches the access rules with ACCESS_GET, and decodes the reply. */
#include "own_rights.h"

#include <stdlib.h>
#include "../src/base/check.h"
#include "../src/roster/callers.h"
#include "../src/tls/host_files.h"
#include "../src/tls/managed.h"

bool rights_can_limit(const struct client *c)
{
	const struct tls_context *tls = client_get_opts(c)->tls;

	return tls != NULL && cert_caller(tls_context_name(tls), "").is_limited;
}

bool rights_allow_reading_in(const struct own_rights *rights, struct fs_str path)
{
	const struct access_table *t = rights->table;

	if (access_level_of_path(rights->view, path) < ACCESS_PASS)
		return false;
	/* Every client has ACCESS_PASS on the root, even one that may read nothing. So the check above is not enough:
	 * the client must also be allowed to read at least one directory. */
	for (size_t i = 0; i < t->n_dirs; i++)
		if (access_level_of_dir(rights->view, &t->dirs[i]) >= ACCESS_READ)
			return true;
	return false;
}

static bool keeps_copy(const struct client_opts *opts)
{
	return opts->tls_dir != NULL && tls_managed_writes_files(opts->tls);
}

static void on_rights_table(void *ctx, const struct fs_result *res)
{
	struct access_table *t = res->err == 0 ? access_decode(res->data, res->data_len) : NULL;
	struct access_view *view = t != NULL ? access_view_new(t, res->value) : NULL;
	const struct own_rights rights = {t, view, res->index};
	struct rights_query *q = ctx;
	const struct client_opts *opts = client_get_opts(q->client);

	q->req = NULL;
	if (t != NULL && keeps_copy(opts))
		host_files_write_rights(opts->tls_dir, res->data, res->data_len);
	q->done(q->ctx, t != NULL ? &rights : NULL);
	free(view);
	access_free(t);
}

void rights_query_start(struct rights_query *q)
{
	const struct fs_op op = {.kind = FS_OP_ACCESS_GET};

	rfs_check(rights_can_limit(q->client));
	rights_query_cancel(q);
	q->req = client_submit(q->client, &op, q->timeout_ms, on_rights_table, q);
}

void rights_query_cancel(struct rights_query *q)
{
	client_cancel_and_clear(&q->req);
}

/* ---- following ---- */

static void on_rights_copied(void *follower, const struct own_rights *rights)
{
	struct rights_follower *f = follower;

	f->has_asked = rights != NULL;
}

static void on_rights_events(void *follower, const struct wire_events *ev)
{
	struct rights_follower *f = follower;
	bool must_ask = !f->has_asked || ev->lost_to != 0;

	for (size_t i = 0; i < ev->n; i++)
		must_ask |= ev->events[i].kind == STORE_CHANGE_RIGHTS;
	f->has_asked = true;
	if (must_ask && rights_can_limit(f->query.client))
		rights_query_start(&f->query);
}

void rights_follower_start(struct rights_follower *f, struct client *c)
{
	/* No file has this prefix, and a change of the rules has no path. */
	const struct client_watch_opts only_rules = {
	        .prefix = FS_STR(".raft/"), .with_silent = true, .is_background = true};

	if (!rights_can_limit(c) || !keeps_copy(client_get_opts(c)))
		return;
	f->query = (struct rights_query){c, UINT64_MAX, on_rights_copied, .ctx = f};
	f->watch = client_watch(c, &only_rules, on_rights_events, f);
}

void rights_follower_stop(struct rights_follower *f)
{
	if (f->watch != NULL)
		client_watch_end(f->watch);
	f->watch = NULL;
	rights_query_cancel(&f->query);
}
