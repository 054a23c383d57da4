/* Applies the log entries that raise the cluster's protocol version. Because a log entry raises the version, all
 * nodes support the operations of a new version from the same position on. */
#include "version.h"

#include "../names/dir_paths.h"
#include "../names/sorted.h"
#include "../older/history.h"
#include "apply.h"

static void check_supported(struct store *s, uint64_t version)
{
	if (version > s->opts.version_max)
		store_fail(
		        s, RFS_EVERSION,
		        "the cluster uses protocol version %llu, but this node supports at most %u",
		        (unsigned long long)version, s->opts.version_max);
}

int store_set_version(struct store *s, struct raft_pos pos, uint32_t version, struct rfs_err *err)
{
	struct record_key k = record_key(RECORD_VERSION, 0, 0);
	int rc = store_begin(s, pos, err);

	if (rc != 0)
		return rc;
	check_supported(s, version);
	if (version > s->version && s->fail.code == 0) {
		const bool had_policy = store_has_point_policy(s);

		s->version = version;
		if (!had_policy && store_has_point_policy(s))
			store_former_forget(s);
		store_state_put_numbers(s, &k, &s->version, sizeof(s->version));
		if (store_paths_table(s) != 0)
			store_sorted_request(s, store_paths_table(s));
	}
	return store_end(s, err);
}

uint32_t store_version(const struct store *s)
{
	return (uint32_t)s->version;
}

const char *store_version_load(struct store *s, const struct store_walk *w, void *)
{
	const char *bad = record_get_numbers(w->value, &s->version, sizeof(s->version));

	if (bad == NULL)
		check_supported(s, s->version);
	return bad;
}
