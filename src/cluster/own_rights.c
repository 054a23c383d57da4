/* Gets the access rules from the cluster, and reports which keys the caller's certificate may not read. */
#include "own_rights.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "explain.h"

int own_rights_decode(const struct cluster *c, const struct fs_result *result, struct own_rights *r)
{
	*r = (struct own_rights){0};
	if (result->err != 0)
		return result->err;
	r->table = access_decode(result->data, result->data_len);
	if (r->table == NULL)
		return RFS_EPROTO;
	r->id = result->value;
	r->view = cluster_is_limited(c) ? access_view_new(r->table, r->id) : NULL;
	return 0;
}

int own_rights_get(struct cluster *c, struct own_rights *r)
{
	struct fs_result result;

	(void)cluster_ask(c, &(struct fs_op){.kind = FS_OP_ACCESS_GET}, &result);
	return own_rights_decode(c, &result, r);
}

void own_rights_free(struct own_rights *r)
{
	free(r->view);
	access_free(r->table);
	*r = (struct own_rights){0};
}

/* ---- the keys that begin with a prefix ---- */

/* Whether all keys below `dir` begin with `prefix`. */
static bool has_prefix(const struct access_dir *dir, const char *prefix)
{
	size_t n = strlen(prefix);

	if (n == dir->path.len + 1 && prefix[n - 1] == '/')
		n--;
	return n <= dir->path.len && memcmp(dir->path.p, prefix, n) == 0;
}

static bool is_readable(const struct own_rights *r, const struct access_dir *dir)
{
	return access_level_of_dir(r->view, dir) >= ACCESS_READ;
}

int own_rights_check_prefix(const struct cluster *c, const struct own_rights *r, const char *prefix,
                            const char *what, struct failure *f)
{
	if (access_level_of_path(r->view, fs_str_of(prefix)) >= ACCESS_READ)
		return 0;
	for (size_t i = 0; i < r->table->n_dirs; i++)
		if (has_prefix(&r->table->dirs[i], prefix) && is_readable(r, &r->table->dirs[i]))
			return 0;
	return cluster_refuse_right(c, what, ACCESS_READ, prefix, f);
}

int own_rights_get_for_prefix(struct cluster *c, struct own_rights *r, const char *prefix,
                              const char *what, struct failure *f)
{
	int rc;

	*r = (struct own_rights){0};
	rc = cluster_is_limited(c) ? own_rights_get(c, r) : 0;
	if (rc != 0)
		return cluster_explain(c, prefix, rc, false, f);
	return own_rights_check_prefix(c, r, prefix, what, f);
}

size_t own_rights_report_gaps(const struct cluster *c, const struct own_rights *r,
                              const char *prefix, const char *what, const struct dialog *dialog)
{
	size_t n = 0;

	for (size_t i = 0; r->view != NULL && i < r->table->n_dirs; i++) {
		const struct access_dir *dir = &r->table->dirs[i];

		/* Of nested unreadable directories, report only the topmost. */
		if (!has_prefix(dir, prefix) || is_readable(r, dir) ||
		    (dir->parent != NULL && has_prefix(dir->parent, prefix) &&
		     !is_readable(r, dir->parent)))
			continue;
		n++;
		dialog_warn(
		        dialog,
		        "%s: skipping /%.*s%s: the certificate %s does not have read access to it",
		        what, (int)dir->path.len, dir->path.p,
		        access_level_of_dir(r->view, dir) == ACCESS_PASS
		                ? ", except the readable directories in it"
		                : "",
		        cluster_cert_name(c));
	}
	return n;
}

void own_rights_put_readable(const struct own_rights *r, const char *prefix, struct buf *out)
{
	buf_put_u8(out, access_level_of_path(r->view, fs_str_of(prefix)) >= ACCESS_READ);
	for (size_t i = 1; i < r->table->n_dirs; i++) {
		const struct access_dir *dir = &r->table->dirs[i];

		if (has_prefix(dir, prefix) && is_readable(r, dir) != is_readable(r, dir->parent) &&
		    (has_prefix(dir->parent, prefix) ||
		     is_readable(r, dir) != (out->data[0] != 0))) {
			buf_put(out, dir->path.p, dir->path.len);
			buf_put_u8(out, 0);
		}
	}
}
