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

static void on_rights_table(void *ctx, const struct fs_result *res)
{
	struct access_table *t = res->err == 0 ? access_decode(res->data, res->data_len) : NULL;
	struct access_view *view = t != NULL ? access_view_new(t, res->value) : NULL;
	const struct own_rights rights = {t, view, res->index};
	struct rights_query *q = ctx;
	const struct client_opts *opts = client_get_opts(q->client);

	q->req = NULL;
	if (t != NULL && opts->tls_dir != NULL && tls_managed_writes_files(opts->tls))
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
	if (q->req != NULL)
		client_cancel(q->req);
	q->req = NULL;
}
