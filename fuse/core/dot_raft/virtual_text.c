/* Writes the contents of the files in .raft/, which show the state of the mount and the cluster. */
#include "virtual_text.h"

#include <time.h>
#include "../locks/lost_locks.h"
#include "../requests/waiting_calls.h"
#include "../open_files/requester.h"
#include "../../../src/wire/link/fault_text.h"
#include "../../../src/base/log.h"
#include "../../../src/base/time_zone.h"
#include "../../../src/model/exact.h"

void virtual_put_leader(const struct survey *s, struct buf *b)
{
	struct survey_leader leader;

	survey_get_leader(s, &leader);
	if (leader.known)
		buf_printf(b, "%llu %s\n", (unsigned long long)leader.id, leader.address);
	else
		buf_printf(b, "none\n");
}

/* If no node answers, list the nodes that the client knows. */
static void put_unreachable_members(const struct survey *s, struct buf *b)
{
	for (size_t i = 0; i < s->n; i++)
		buf_printf(b, "%llu %s voter unreachable\n", (unsigned long long)s->nodes[i].at.id,
		           s->nodes[i].address);
}

void virtual_put_members(const struct survey *s, struct buf *b)
{
	const struct wire_status *membership = survey_membership(s);

	if (membership == NULL)
		put_unreachable_members(s, b);
	for (size_t i = 0; membership != NULL && i < membership->n_members; i++) {
		const struct wire_member *m = &membership->members[i];
		const struct survey_node *n = survey_answer_of(s, m->id);

		buf_printf(b, "%llu %s %s %s\n", (unsigned long long)m->id, m->address,
		           wire_member_kind(m), n != NULL ? n->status.role : "unreachable");
	}
}

/* The line of a node that does not answer has no role. */
static void put_witness(const struct survey *s, struct buf *b)
{
	const struct wire_status *membership = survey_membership(s);

	for (size_t i = 0; membership != NULL && i < membership->n_members; i++) {
		const struct wire_member *m = &membership->members[i];

		if (m->is_witness)
			buf_printf(b, "witness: %llu %s\n", ull(m->id), m->address);
	}
}

static void put_nodes(const struct survey *s, struct buf *b)
{
	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];
		const struct wire_status *st = &n->status;

		if (n->hidden)
			continue;
		buf_printf(b, "node %llu: %s ", (unsigned long long)n->at.id, n->address);
		if (n->reachable)
			buf_printf(b, "%s term %llu last %llu commit %llu applied %llu\n", st->role,
			           (unsigned long long)st->term, (unsigned long long)st->last,
			           (unsigned long long)st->commit, (unsigned long long)st->applied);
		else
			buf_printf(b, "unreachable\n");
	}
}

void virtual_put_last_error(const struct mount *m, uid_t reader, struct buf *b)
{
	const bool is_own = reader == m->last_error_uid && reader != REQUESTER_UNKNOWN;
	const struct buf *text =
	        is_own || mount_is_run_by(m, reader) ? &m->last_error : &m->last_error_nameless;
	time_t s = (time_t)(m->last_error_ns / 1000000000u);
	char when[32];
	struct tm tm;

	if (m->last_error.len == 0)
		return;
	(void)localtime_r(&s, &tm);
	(void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &tm);
	buf_printf(b, "%s.%03u%s %.*s\n", when, (unsigned)(m->last_error_ns / 1000000u % 1000u),
	           time_zone_suffix(), (int)text->len, (const char *)text->data);
}

static void put_poor_link(const struct client_info *info, struct buf *b)
{
	const struct wire_link *l = &info->worst_link;

	for (size_t i = 0; i < info->n_nodes && l->fault != WIRE_LINK_GOOD; i++) {
		if (info->nodes[i].id != l->id)
			continue;
		buf_printf(b, "poor_link: the link to node %llu ", (unsigned long long)l->id);
		fault_text_put(l, b);
		buf_printf(b, "\npoor_link_cause: %s\npoor_link_host: %s\n",
		           wire_link_fault_name(l->fault), info->nodes[i].host);
		return;
	}
}

static void put_client(const struct client_info *info, struct buf *b)
{
	buf_printf(b, "connected: %s\n", info->connected ? "yes" : "no");
	if (info->leader_through != 0)
		buf_printf(b, "leader_through: %llu\n", (unsigned long long)info->leader_through);
	if (info->leader_seen_ms != UINT64_MAX)
		buf_printf(b, "leader_seen_ms: %llu\n", (unsigned long long)info->leader_seen_ms);
	buf_printf(b, "session: %llu\ninflight: %zu\nretries: %llu\nreconnects: %llu\n",
	           (unsigned long long)info->session, info->inflight,
	           (unsigned long long)info->retries, (unsigned long long)info->reconnects);
	put_poor_link(info, b);
	if (info->last_error[0] != '\0')
		buf_printf(b, "last_client_error: %s\n", info->last_error);
}

/* Write how many requests of each kind the mount has sent: this shows what a program costs. */
static void put_sent_requests(const struct mount *m, struct buf *b)
{
	buf_printf(b, "asked:");
	for (size_t i = 0; i < FS_OP_KINDS_END; i++) {
		if (m->n_sent[i] > 0)
			buf_printf(b, " %s=%llu", fs_op_name((enum fs_op_kind)i),
			           (unsigned long long)m->n_sent[i]);
	}
	buf_printf(b, "\n");
}

static void put_cache(const struct mount *m, const struct client_info *info, const struct survey *s,
                      struct buf *b)
{
	const struct survey_node *leader = survey_answer_of(s, info->leader);
	const struct lease_counts *c = &info->cache;

	buf_printf(b, "lease: %s\n", !info->caches ? "off" : c->left_ms > 0 ? "valid" : "none");
	if (info->caches)
		buf_printf(b, "leased_objects: %llu\n", ull(c->objects));
	if (m->options->cache_bytes > 0)
		buf_printf(b,
		           "cache_bytes: %llu\ncache_hits: %llu\ncache_misses: %llu\n"
		           "cache_hit_rate: %.1f %%\nrevocations: %llu\nprefetched_names: %llu\n",
		           ull(c->bytes), ull(c->hits), ull(c->misses),
		           c->hits > 0 ? 100.0 * (double)c->hits / (double)(c->hits + c->misses)
		                       : 0.0,
		           ull(c->revocations), ull(c->prefetched));
	if (c->paused_ms > 0)
		buf_printf(b, "lease_paused_ms: %llu\n", ull(c->paused_ms));
	if (leader != NULL)
		buf_printf(b, "longest_revocation_wait_ms: %.1f\n",
		           (double)leader->status.leases.wait_us_max / 1000);
}

static void put_notify_counts(const struct notify_counts *n, struct buf *b)
{
	buf_printf(b,
	           "notify: reported %llu, waiting %llu, dropped %llu changes for programs that "
	           "watch this mount; received all changes up to log index %llu\n",
	           (unsigned long long)n->reported, (unsigned long long)n->waiting,
	           (unsigned long long)n->dropped, (unsigned long long)n->last_index);
}

bool virtual_put_stale_since(const struct mount *m, struct buf *b)
{
	char when[32] = "";
	struct tm tm;

	if (!m->stale && m->options->read != READ_LOCAL)
		return false;
	if (gmtime_r(m->stale ? &m->stale_since_s : &m->started_s, &tm) != NULL)
		(void)strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &tm);
	buf_printf(b, "%s", when);
	return true;
}

static void put_read_mode(const struct mount *m, struct buf *b)
{
	SCOPED(buf_free) struct buf since = {0};

	buf_printf(b, "reads: %s\n", options_read_modes[m->options->read]);
	if (m->options->ignored_option != NULL)
		buf_printf(b, "ignored_option: %s\n", m->options->ignored_option);
	if (virtual_put_stale_since(m, &since))
		buf_printf(b, "stale: since %.*s\n", (int)since.len, (const char *)since.data);
	if (mount_reads_available(m))
		m->shell->available.put_status(m->available, b);
}

void virtual_put_status(const struct mount *m, const struct survey *s, uid_t reader, struct buf *b)
{
	size_t reachable = 0, shown = 0;
	struct client_info info;

	client_get_info(m->client, &info);
	for (size_t i = 0; i < s->n; i++) {
		reachable += s->nodes[i].reachable && !s->nodes[i].hidden;
		shown += !s->nodes[i].hidden;
	}
	buf_printf(b, "cluster: %s\nmountpoint: %s\nversion: %s\npid: %d\ntimeout_ms: %llu\n",
	           m->cluster, m->mountpoint, RAFTFS_VERSION, (int)m->pid,
	           (unsigned long long)m->options->timeout_ms);
	put_read_mode(m, b);
	buf_printf(b, "commits: %s\n", m->options->commit_close ? "close" : "write");
	buf_printf(b, "acl: %s\n", m->options->acl ? "on" : "off");
	if (m->options->notify)
		put_notify_counts(&m->notify_counts, b);
	if (m->options->subdir != NULL)
		buf_printf(b, "subdir: %s\n", m->options->subdir);
	if (m->at != 0 && m->at < MOUNT_AT_MISSING)
		buf_printf(b, "at: %llu\n", ull(exact_index_of(m->at)));
	buf_printf(b, "leader: ");
	virtual_put_leader(s, b);
	put_witness(s, b);
	buf_printf(b, "reachable: %zu of %zu\n", reachable, shown);
	put_client(&info, b);
	waiting_calls_put_status(m, reader, b);
	lost_locks_put_status(m, reader, b);
	put_cache(m, &info, s, b);
	put_sent_requests(m, b);
	put_nodes(s, b);
}
