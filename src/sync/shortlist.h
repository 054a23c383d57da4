/* The *shortlist* is the shared file .shortlist (board.h). It names the hosts whose status reports decide how a rollout
 * continues, such as the hosts that hold an update slot. If there are many hosts, each host reads only these reports.
 * The list also lets the hosts notice that such a report was deleted. excerpt.h chooses the names. An example file:
 *
 *   500 8126 37    500 hosts are running; the last tested version has id 8126; about 37 hosts began to test it
 *   + web17        this host might hold an update slot, so its report must exist (`is_needed`)
 *   - web3         this host's report is read too, but may be missing */
#ifndef RFS_SYNC_SHORTLIST_H
#define RFS_SYNC_SHORTLIST_H

#include "../model/result.h"

#define SYNC_NAME_BYTES    160u
#define SYNC_SHORTLIST_MAX 2048u

struct sync_shortlist {
	/* The number of running hosts in the rolling update. 0 means that each host must read all reports, not just
	 * those in this list. */
	uint64_t running;
	/* `id` is the version that was tested last, and `begun` is roughly how many hosts have begun to test it. Both
	 * only affect how often the hosts poll for changed reports. */
	uint64_t id, begun;
	struct sync_listed {
		char name[SYNC_NAME_BYTES];
		/* The listed host might hold an update slot, or a version recently failed on it. If its status report
		 * is missing, no other host may take a slot. */
		bool is_needed;
	} *at;
	size_t n, cap;

	/* The inode number and the version of the file .shortlist; 0: the file is missing. */
	uint64_t ino, version;
	/* Whether `at` contains hosts that the file .shortlist does not list. That can happen if the file was deleted
	 * or recreated, because sync_shortlist_update() then keeps each previously listed host that has `is_needed`
	 * set. */
	bool is_amended;
};

/* Update `l` from the current attributes and text of the file .shortlist. If a part of the text cannot be parsed,
 * l->running is set to 0, so that this host reads the status reports of all hosts. */
void sync_shortlist_update(struct sync_shortlist *l, const struct fs_attr *file,
                           struct fs_str text);
/* Add the host `name` to the list, and return whether the list changed. If the name is invalid or the list is full,
 * l->running is set to 0, so that each host reads all status reports instead of only the listed ones. */
bool sync_shortlist_add(struct sync_shortlist *l, const char *name, bool is_needed);
void sync_shortlist_put(struct buf *b, const struct sync_shortlist *l);
/* Compare two shortlists, ignoring their members `id` and `begun`. */
bool sync_shortlists_are_equal(const struct sync_shortlist *a, const struct sync_shortlist *b);
void sync_shortlist_free(struct sync_shortlist *l);

#endif
