/* Status values (fact.h) that a mount reports to the nodes. */
#include <string.h>
#include "../base/fields.h"
#include "../metrics/expo.h"
#include "facts.h"

static const struct {
	const char *name, *label;
} states[] = {
        [WIRE_MOUNT_OK] = {"ok", "state=\"ok\""},
        [WIRE_MOUNT_STALE] = {"stale", "state=\"stale\""},
        [WIRE_MOUNT_NO_LEADER] = {"no leader", "state=\"no_leader\""},
        [WIRE_MOUNT_UNMOUNTED] = {"unmounted", "state=\"unmounted\""},
        [WIRE_MOUNT_LOST] = {"lost", "state=\"lost\""},
        [WIRE_MOUNT_UNKNOWN] = {"unknown", "state=\"unknown\""},
};
constexpr size_t STATES = sizeof(states) / sizeof(states[0]);

/* Returns the mount's state as an index into states[]. A mount of a newer release may report a state that is not in
 * that table, which then counts as WIRE_MOUNT_UNKNOWN. */
static size_t known_state(const struct wire_mount *m)
{
	return m->state < STATES ? m->state : WIRE_MOUNT_UNKNOWN;
}

const char *mount_state_name(const struct wire_mount *m)
{
	return states[known_state(m)].name;
}

bool mount_is_running(const struct wire_mount *m)
{
	return m->state == WIRE_MOUNT_OK || m->state == WIRE_MOUNT_STALE ||
	       m->state == WIRE_MOUNT_NO_LEADER;
}

bool mount_has_poor_link(const struct wire_mount *m)
{
	return mount_is_running(m) && m->link.fault != WIRE_LINK_GOOD;
}

/* Returns how many file locks the mount has lost while programs still have the files open. Returns 0 for a mount that
 * is no longer running, because the number that it last reported is outdated. */
static uint32_t count_lost_locks(const struct wire_mount *m)
{
	return mount_is_running(m) ? m->lost_locks.n : 0;
}

void facts_of_mount(const struct fact_output *out, const struct wire_mount *m)
{
	const bool has_copy = m->fallback == WIRE_FALLBACK_COPY;
	const struct fact facts[] = {
	        {fact_text(m->host), .ctl = "host", .is_null = m->host[0] == '\0'},
	        {fact_text(m->hostname), .ctl = "hostname", .is_null = m->hostname[0] == '\0'},
	        {fact_text(m->mount_point), .ctl = "mount_point",
	         .is_null = m->mount_point[0] == '\0'},
	        {fact_text(mount_state_name(m)), .ctl = "state"},
	        {fact_text(has_copy ? "saved copy" : "local node"), .ctl = "fallback",
	         .is_null = !has_copy && m->fallback != WIRE_FALLBACK_NODE},
	        {fact_text(m->version), .ctl = "version", .is_null = m->version[0] == '\0'},
	        {.ctl = "poor_link", .is_null = true},
	        {fact_number(count_lost_locks(m)), .ctl = "open_lost_locks"},
	        {fact_message(m->lost_locks.first), .ctl = "open_lost_lock",
	         .is_null = count_lost_locks(m) == 0},
	        {fact_number(m->silent_ms), .ctl = "last_seen_ms",
	         .is_null = m->state == WIRE_MOUNT_UNKNOWN},
	};

	FACTS_PUT(out, facts);
	if (mount_has_poor_link(m)) {
		const struct fact_output link = fact_output_in(out, "poor_link");

		facts_of_link(&link, &m->link);
	}
}

/* The samples of the metric raftfs_waiting_calls. */
struct waiting_mounts {
	struct buf labels[FACTS_WAITING_MOUNTS_MAX];
	uint64_t calls[FACTS_WAITING_MOUNTS_MAX];
	size_t n;
	uint64_t other_calls; /* of the mounts that do not fit */
};

static void add_waiting_mount(struct waiting_mounts *w, const struct wire_mount *m)
{
	struct buf labels = {};
	size_t i = 0;

	if (!mount_is_running(m) || m->waiting_calls.n == 0)
		return;
	expo_put_label(&labels, "mount_host", m->host);
	expo_put_label(&labels, "mount_point", m->mount_point);
	expo_put_label(&labels, "programs", m->waiting_calls.programs);
	/* Containers and clones can have equal labels, but Prometheus accepts only one sample for them. */
	while (i < w->n && strcmp((const char *)w->labels[i].data, (const char *)labels.data) != 0)
		i++;
	if (i == FACTS_WAITING_MOUNTS_MAX)
		w->other_calls += m->waiting_calls.n;
	else
		w->calls[i] += m->waiting_calls.n;
	if (i == w->n && i < FACTS_WAITING_MOUNTS_MAX)
		w->labels[w->n++] = labels;
	else
		buf_free(&labels);
}

static void put_waiting_mounts(struct buf *text, const struct waiting_mounts *w)
{
	static const char name[] = "raftfs_waiting_calls";

	expo_family(text, name, "gauge",
	            "System calls that wait in a mount for the end of an outage. The sample "
	            "without labels counts the calls of the mounts that are too many to name.");
	expo_sample(text, name, "", w->other_calls);
	for (size_t i = 0; i < w->n; i++)
		expo_sample(text, name, (const char *)w->labels[i].data, w->calls[i]);
}

/* Anyone can read the metrics, so they name a mount only while its calls wait, and never name a file. */
void facts_put_mount_metrics(struct buf *text, const struct buf *list)
{
	struct reader r = reader_of(list->data, list->len);
	struct waiting_mounts waiting = {};
	uint64_t counts[STATES] = {0}, n_lost_locks = 0;
	struct wire_mount m;

	while (fields_next_item(&r, &wire_mount_fields, &m)) {
		counts[known_state(&m)]++;
		n_lost_locks += count_lost_locks(&m);
		add_waiting_mount(&waiting, &m);
	}
	expo_family(text, "raftfs_mounts", "gauge",
	            "Number of mounts that this node knows, by state. A lost mount is one that "
	            "stopped reporting without unmounting.");
	for (size_t i = 0; i < STATES; i++)
		expo_sample(text, "raftfs_mounts", states[i].label, counts[i]);
	expo_family(text, "raftfs_open_lost_locks", "gauge",
	            "File locks that mounts have lost while programs still have the files open. "
	            "Restart the programs that 'raftctl status' lists.");
	expo_sample(text, "raftfs_open_lost_locks", "", n_lost_locks);
	put_waiting_mounts(text, &waiting);
	for (size_t i = 0; i < waiting.n; i++)
		buf_free(&waiting.labels[i]);
}
