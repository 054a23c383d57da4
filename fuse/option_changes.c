/* Finds the mount options that differ between two sets. */
#include "option_changes.h"

#include <string.h>

static bool texts_differ(const char *a, const char *b)
{
	if (a == NULL || b == NULL)
		return a != b;
	return strcmp(a, b) != 0;
}

static const char *skip_slashes(const char *key)
{
	return key != NULL ? key + strspn(key, "/") : NULL;
}

/* Whether each pattern of -o mmap= in `some` is also in `all`. */
static bool has_patterns(const struct buf *all, const struct buf *some)
{
	for (size_t at = 0; at < some->len; at += strlen((const char *)some->data + at) + 1) {
		size_t k = 0;

		while (k < all->len &&
		       strcmp((const char *)all->data + k, (const char *)some->data + at) != 0)
			k += strlen((const char *)all->data + k) + 1;
		if (k == all->len)
			return false;
	}
	return true;
}

static const char *find_changed_flag(uint64_t a, uint64_t b)
{
	for (const struct option_row *row = option_rows; row->words != NULL; row++)
		if (row->flag != MS_RDONLY && ((a ^ b) & row->flag) != 0)
			return row->words[0];
	return NULL;
}

static bool needs_new_mount(const char *name, const struct mount_options *a,
                            const struct mount_options *b)
{
	const struct option_row *row = options_find_row(name);

	if (row->fixed == FIXED_LEASE)
		return options_need_lease(a) != options_need_lease(b);
	if (row->fixed == FIXED_NOTIFY)
		return options_notify_on_ro(a) != options_notify_on_ro(b);
	return row->fixed != OPTION_MAY_CHANGE;
}

struct option_change options_find_change(const struct mount_options *a,
                                         const struct mount_options *b)
{
	const struct view *v = &a->view, *w = &b->view;
	const char *flag = find_changed_flag(a->flags, b->flags);
	/* An option precedes those that it implies. commit= has no effect. */
	const struct {
		const char *name;
		bool differs;
	} all[] = {
	        {"id=", a->id != b->id},
	        {"subdir=", texts_differ(skip_slashes(a->subdir), skip_slashes(b->subdir))},
	        {"at=", texts_differ(a->at, b->at)},
	        {"history=", a->history != b->history},
	        {"uid=", v->has_uid != w->has_uid || v->uid != w->uid},
	        {"gid=", v->has_gid != w->has_gid || v->gid != w->gid},
	        {"umask=", v->has_mode != w->has_mode || v->mode != w->mode},
	        {"read=", a->read != b->read},
	        {"patience=", a->patience_ms != b->patience_ms},
	        {"saved=", texts_differ(a->saved, b->saved)},
	        {"saved_max=", a->saved_max_mib != b->saved_max_mib},
	        {"cache=", a->cache_bytes != b->cache_bytes},
	        {"timeout=", a->has_timeout != b->has_timeout || a->timeout_ms != b->timeout_ms},
	        {"hard", a->hard != b->hard},
	        {"logfile=", texts_differ(a->logfile, b->logfile)},
	        {"debug", a->debug != b->debug},
	        {"notify", a->notify != b->notify},
	        {"cert=", texts_differ(a->tls_cert, b->tls_cert)},
	        {"key=", texts_differ(a->tls_key, b->tls_key)},
	        {"ca=", texts_differ(a->tls_ca, b->tls_ca)},
	        {"allow_other", a->allow_other != b->allow_other},
	        {"acl", a->acl != b->acl},
	        {"idmap", a->idmap != b->idmap},
	        {"default_permissions", a->check_permission != b->check_permission},
	        {"mmap=", !has_patterns(&a->mapped_names, &b->mapped_names) ||
	                          !has_patterns(&b->mapped_names, &a->mapped_names)},
	        {"compat32", v->has_32_bits != w->has_32_bits},
	        {"context=",
	         texts_differ((const char *)a->labels.data, (const char *)b->labels.data)},
	        {flag, flag != NULL},
	};
	struct option_change first = {0};

	for (size_t k = 0; k < sizeof(all) / sizeof(all[0]); k++) {
		if (all[k].differs && needs_new_mount(all[k].name, a, b))
			return (struct option_change){all[k].name, true};
		if (all[k].differs && first.name == NULL)
			first.name = all[k].name;
	}
	return first;
}
