/* Matches names against the patterns of --exclude, and reports the patterns that match nothing. */
#include <string.h>
#include "../base/text.h"
#include "deploy.h"

/* ---- the list of patterns ---- */

bool deploy_is_pattern(const char *text)
{
	struct fs_str path = fs_str_of(text);

	path.len -= path.len > 0 && text[path.len - 1] == '/';
	return fs_path_check(path) == 0 && strstr(text, "**") == NULL &&
	       strstr(text, "[:") == NULL && strpbrk(text, "\\{") == NULL;
}

int deploy_check_patterns_fit(const struct deploy *d)
{
	if (d->excluded.len <= DEPLOY_EXCLUDED_BYTES_MAX)
		return 0;
	return failure_set(&d->x->failure, RFS_ECONFIG,
	                   "the --exclude patterns must not exceed %u bytes in total",
	                   DEPLOY_EXCLUDED_BYTES_MAX);
}

const char *deploy_as_typed(const struct deploy *d, const char *pattern)
{
	const char *all = (const char *)d->dotted.data;

	for (size_t at = 0; at < d->dotted.len; at += strlen(all + at) + 1)
		if (strcmp(all + at + 1, pattern) == 0)
			return all + at;
	return pattern;
}

/* ---- matching ---- */

bool deploy_matches(const char *pattern, struct fs_str path, bool is_dir)
{
	return deploy_excludes((struct fs_str){pattern, (uint32_t)strlen(pattern) + 1}, path,
	                       is_dir, &(uint64_t){0});
}

bool deploy_is_excluded(struct deploy *d, struct fs_str key, bool is_dir)
{
	const uint32_t skipped = d->x->root_len > 0 ? (uint32_t)d->x->root_len + 1 : 0;
	const char *all = (const char *)d->excluded.data;
	bool is_excluded = false;

	for (size_t at = 0; at < d->excluded.len; at += strlen(all + at) + 1)
		if (deploy_matches(all + at, (struct fs_str){key.p + skipped, key.len - skipped},
		                   is_dir))
			is_excluded = d->has_matched[at] = true;
	return is_excluded;
}

/* Find a file that the deployment removes, and whose whole key matches `pattern`. */
static const struct tree_name *find_removed(const struct deploy *d, const char *pattern)
{
	for (const struct deploy_change *c = d->changes; c < d->changes + d->n_changes; c++)
		if (c->wanted == NULL &&
		    deploy_matches(pattern, fs_str_of(c->old->key), trees_is_dir(c->old)))
			return c->old;
	return NULL;
}

/* Report a pattern that matched nothing. That is not an error, because the pattern may be meant for a file that does
 * not exist yet. */
static void report_unmatched(struct deploy *d, const char *pattern)
{
	text_list_add(&d->unmatched, "%s", pattern);
	pattern = deploy_as_typed(d, pattern);
	if (!text_is_printable(pattern))
		plan_warn(&d->x->plan,
		          "--exclude %s matches nothing, and contains control characters or "
		          "invalid UTF-8",
		          pattern);
	else
		dialog_warn(d->x->plan.user.dialog, "--exclude %s matches nothing", pattern);
}

int deploy_check_patterns(struct deploy *d)
{
	const char *all = (const char *)d->excluded.data;

	for (size_t at = d->builtin_bytes; at < d->excluded.len; at += strlen(all + at) + 1) {
		/* Patterns are relative to the deployed directory, but the user may have written a whole key. When
		 * deploying to app, `app/cache` matches app/web/app/cache, but not the key app/cache. Fail if that key
		 * would be removed. */
		const struct tree_name *removed = find_removed(d, all + at);

		if (removed != NULL)
			return failure_set(
			        &d->x->failure, RFS_ECONFIG,
			        "--exclude would not protect %s, because patterns are "
			        "relative to the deployed directory. Omit the leading %s/",
			        removed->key, d->top->key);
		if (!d->has_matched[at])
			report_unmatched(d, all + at);
	}
	return 0;
}
