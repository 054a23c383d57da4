#include "removed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"

struct sync_certs {
	size_t n;
	char names[][SYNC_NAME_BYTES]; /* sorted */
};

static int compare_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

void sync_summaries_set_certs(struct sync_summaries *all, const struct roster *roster)
{
	const size_t n = roster->n_hosts;

	rfs_check(all->certs == NULL);
	all->certs = mem_zalloc(sizeof(*all->certs) + n * SYNC_NAME_BYTES);
	all->certs->n = n;
	for (size_t i = 0; i < n; i++)
		(void)snprintf(all->certs->names[i], SYNC_NAME_BYTES, "%s", roster->hosts[i].name);
	qsort(all->certs->names, n, SYNC_NAME_BYTES, compare_names);
	for (size_t i = 0; i < all->n; i++) {
		all->at[i].certs = all->certs;
		sync_hide_removed(&all->at[i]);
	}
}

static bool is_removed(const struct sync_certs *certs, const struct sync_host *h)
{
	char cert[SYNC_NAME_BYTES] = "";

	memcpy(cert, h->name, strcspn(h->name, ":"));
	return bsearch(cert, certs->names, certs->n, SYNC_NAME_BYTES, compare_names) == NULL;
}

/* Whether the rollout status must show host `h` even if its certificate was removed. The host is shown if it is up or
 * unhealthy, or if its report is forged. It is also shown if the current version failed on it, unless other hosts have
 * accepted that version as final (`is_accepted`). */
static bool still_matters(const struct sync_summary *s, const struct sync_host *h, bool is_accepted)
{
	const enum sync_result result = sync_host_result(s, h);

	return sync_host_is_up(h) || sync_host_is_unhealthy(h) || result == SYNC_HOST_FORGED ||
	       (result == SYNC_HOST_FAILED && !is_accepted);
}

void sync_hide_removed(struct sync_summary *s)
{
	struct sync_board *b = &s->board;
	bool is_accepted;

	rfs_check(s->all_hosts == NULL);
	if (s->certs == NULL || b->n == 0)
		return;
	is_accepted = s->state != SYNC_STATE_REJECTED && sync_is_settled(b, s->head.version.id);
	s->all_hosts = b->hosts;
	s->n_all_hosts = b->n;
	b->hosts = mem_calloc(b->n, sizeof(struct sync_host *));
	b->n = 0;
	for (size_t i = 0; i < s->n_all_hosts; i++)
		if (still_matters(s, s->all_hosts[i], is_accepted) ||
		    !is_removed(s->certs, s->all_hosts[i]))
			b->hosts[b->n++] = s->all_hosts[i];
}

struct sync_board sync_whole_board(const struct sync_summary *s)
{
	struct sync_board b = s->board;

	if (s->all_hosts != NULL) {
		b.hosts = s->all_hosts;
		b.n = s->n_all_hosts;
	}
	return b;
}

void sync_unhide_removed(struct sync_summary *s)
{
	const struct sync_board whole = sync_whole_board(s);

	if (s->all_hosts != NULL)
		free(s->board.hosts);
	s->board = whole;
	s->all_hosts = NULL;
}
