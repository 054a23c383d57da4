/* Runs with the setting `disaster`. The links between three sites fail, and each site acts on its own: it takes over,
 * recovers, changes its members, moves hosts, and loses them. Clients write to any side that they reach. Then all links
 * heal, and the administrator (admin.h) types only what doctor advises. The checks:
 *
 *   1. Raft's invariants hold within each epoch (watch.h), and no answer is older than an earlier one of its epoch.
 *   2. If two sides take writes, and a host that knows both has reached both for DISASTER_NEWS_US, both warn.
 *   3. The advice ends with one cluster of all hosts, and no open split. The clients follow it.
 *   4. That cluster has each acknowledged write, unless all its disks are lost, or a merge has named its file.
 *
 *   disaster.c          the events
 *   disaster_writers.c  the clients
 *   disaster_news.c     check 2 */
#ifndef RFS_SIM_DISASTER_H
#define RFS_SIM_DISASTER_H

#include "admin.h"
#include "host.h"

/* With this value of the setting, messages are also lost or late, and disks fail or fill up. */
#define DISASTER_WITH_FAULTS 2
/* With this one, the sites just recover, remove members and lose hosts. */
#define DISASTER_OF_LOSSES 3
#define DISASTER_SITES     3
#define DISASTER_NEWS_US   8000000u
#define DISASTER_DATE_S    1800000000 /* the index of an epoch follows from a plausible date */

struct disaster_writer {
	struct sim_host *host;
	unsigned number; /* of its present write */
	uint64_t asked_us, acknowledged_us;
	raft_index epoch;   /* of its last answer */
	bool has_gone_back; /* during its present write */
};

struct disaster_answer {
	uint64_t at_us;
	raft_index epoch, index;
};

struct disaster {
	unsigned site_of[SIM_NODES_MAX];
	unsigned reach[DISASTER_SITES]; /* a mask of the sites to which each one can connect */
	struct disaster_writer writers[DISASTER_SITES];
	uint64_t think_us;
	struct disaster_answer answers[2 * ADMIN_WRITES_MAX];
	size_t n_answers;
};

void disaster_run(struct sim *s);

void disaster_start_writers(struct sim *s);
void disaster_await_writers(struct sim *s); /* until each has written to the reunited cluster */

void disaster_check_news(struct sim *s);

#endif
