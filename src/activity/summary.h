/* Merges the reports of the nodes into the tables of `raftctl top`. Does no I/O. */
#ifndef RFS_ACTIVITY_SUMMARY_H
#define RFS_ACTIVITY_SUMMARY_H

#include "activity.h"

/* The rates in a summary count what happens in this time, so that slow ones are whole numbers too. */
#define SUMMARY_RATE_S 1000u

enum summary_order {
	SUMMARY_BY_RANK, /* see activity_rank() */
	SUMMARY_BY_READS,
	SUMMARY_BY_UNCACHED,
	SUMMARY_BY_COMMITS,
	SUMMARY_BY_BYTES,
	SUMMARY_BY_WAIT,
	SUMMARY_ORDERS
};

/* A program with its busiest file, or a file with its busiest program. */
struct summary_row {
	struct activity_program program; /* its host is set */
	bool has_file;
	struct activity_file file;
	struct activity_counts rates;
};

struct summary_table {
	struct summary_row *at;
	size_t n, cap;
};

struct summary {
	/* ---- the result of summary_make() ---- */
	struct activity_counts total; /* rates */
	struct summary_table programs, files;
	struct activity_lock *locks; /* the most wanted first */
	size_t n_locks;
	size_t n_mounts;   /* that have answered */
	struct buf silent; /* the hosts of the other mounts, each with a NUL; "": not disclosed */
	uint32_t n_omitted;
	bool is_filtered; /* see struct activity_report */

	/* ---- private ---- */
	struct activity_sample *samples;
	size_t n_samples, samples_cap, locks_cap;
	uint64_t applied;
};

/* Add a node's encoded report to `s`, which begins as zeros. Borrows the bytes until summary_free(). `host` is the name of
 * the node's host. Returns false if the report is invalid. */
bool summary_add_report(struct summary *s, const char *host, const void *report, size_t len);
/* Fill in the result. May be called again with another order. */
void summary_make(struct summary *s, enum summary_order order);
void summary_free(struct summary *s);

#endif
