/* The *board* of the synced directory KEY is the directory .raftfs-sync/KEY, in which the hosts publish their reports:
 *
 *   HOST.report  see report.h. With TLS, it counts only if the certificate of HOST has written it.
 *   HOST.alive   vanishes with the host's session
 *   .turn        an empty file that is written whenever a test begins or fails
 *   .shortlist   see shortlist.h
 *
 * HOST is the name of the certificate. If hosts share a certificate, a colon and another name follow. */
#ifndef RFS_SYNC_BOARD_H
#define RFS_SYNC_BOARD_H

#include "../model/sync_boards.h"
#include "../model/txn.h"
#include "calls.h"
#include "report.h"
#include "shortlist.h"

#define SYNC_REPORT    ".report"
#define SYNC_ALIVE     ".alive"
#define SYNC_TURN      ".turn"
#define SYNC_SHORTLIST ".shortlist"
#define SYNC_HOSTS_MAX 8192u

struct sync_host {
	char name[SYNC_NAME_BYTES];
	struct fs_attr file, alive;   /* of its two files; zero if one is missing */
	bool is_valid;                /* otherwise `report` is zero */
	bool is_needed;               /* the shortlist says so */
	char forger[SYNC_NAME_BYTES]; /* another certificate that has written the report, or "" */
	struct sync_report report;
};

struct sync_board {
	struct sync_host **hosts; /* sorted by name */
	size_t n, cap;
	uint64_t turn; /* the version of .turn before the reports were read; 0: it is missing */
	struct sync_shortlist shortlist;
	bool is_excerpt; /* `hosts` has only the reader and the hosts on the shortlist */
	size_t n_unread; /* reports of hosts that are down, beyond SYNC_HOSTS_MAX */
};

enum sync_scope {
	SYNC_READ_ALL,
	SYNC_READ_EXCERPT, /* or all, if the board is small or its shortlist is outdated */
	SYNC_READ_OWN,
};

/* Returns the path of a file of the board, such as ("nginx", "web1", SYNC_REPORT). The caller frees it. */
char *sync_board_path(const char *key, const char *host, const char *suffix);
/* Append a step of a transaction for such a file. */
void sync_board_put_step(struct buf *steps, const char *key, const char *host, const char *suffix,
                         struct fs_txn_step step);
/* Update `b`, which is zero at first. Only reports that have changed are read again. A missing board is empty.
 * `reader` is a host's name; SYNC_READ_ALL needs none. Errors: -EAGAIN: the reports keep changing; -E2BIG: too many hosts
 * run; and those of the cluster. After an error, `b` can only be updated or freed. */
int sync_board_read(const struct sync_cluster *c, const char *key, enum sync_scope scope,
                    const char *reader, struct sync_board *b);
/* Whether the shortlist names each host that has taken a turn or has failed. */
bool sync_board_has_shortlist(const struct sync_board *b);
struct sync_host *sync_board_find(const struct sync_board *b, const char *name);
void sync_board_free(struct sync_board *b);

static inline bool sync_host_is_up(const struct sync_host *h)
{
	return h->alive.owner != 0;
}

/* Whether the host has a turn, and has been running since it took it. */
static inline bool sync_host_is_testing(const struct sync_host *h)
{
	return h->report.testing.id != 0 && sync_host_is_up(h) &&
	       h->alive.owner == h->report.test_session;
}

static inline bool sync_host_takes_turns(const struct sync_host *h)
{
	return h->report.turns > 0;
}

/* Such a host has just started, or its report was deleted. It may be testing, or may have failed. */
static inline bool sync_host_is_unknown(const struct sync_host *h)
{
	return !h->is_valid && (sync_host_is_up(h) || h->is_needed);
}

/* Whether the host's test of a version would count. */
static inline bool sync_host_can_test(const struct sync_host *h)
{
	return sync_host_takes_turns(h) && sync_host_is_up(h) && h->report.problem[0] == '\0' &&
	       h->report.health == SYNC_HEALTHY;
}

#endif
