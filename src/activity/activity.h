/* The data behind `raftctl top`: which program does how much with which file (docs/internals/tools.md).
 *
 *   tally.h     counts in a mount or a node, and makes a sample
 *   summary.h   merges the reports of all nodes into the tables that the user sees
 *
 * Samples and reports are protobuf messages, and their lists are those of fields_put_item(). Decoded strings point into
 * the encoded bytes. All text comes from other hosts: escape it before printing it. */
#ifndef RFS_ACTIVITY_ACTIVITY_H
#define RFS_ACTIVITY_ACTIVITY_H

#include "../base/fields.h"
#include "../model/access.h"
#include "../model/source.h"

#define ACTIVITY_PERIOD_MS  2000u /* the usual time between two samples */
#define ACTIVITY_ANSWER_MS  1000u /* a node waits this long for the samples of its mounts */
#define ACTIVITY_ROWS_MAX   128u  /* of one sample */
#define ACTIVITY_HEIRS_MAX  32u   /* of one sample */
#define ACTIVITY_HOST_BYTES (ACCESS_NAME_BYTES_MAX + 1)

enum activity_column {
	ACTIVITY_READS,    /* requests that commit nothing */
	ACTIVITY_UNCACHED, /* those among them that a node has answered */
	ACTIVITY_COMMITS,
	ACTIVITY_BYTES_READ,
	ACTIVITY_BYTES_WRITTEN,
	ACTIVITY_WAIT_MS,       /* of all threads together */
	ACTIVITY_REFUSED_LOCKS, /* attempts to lock without waiting that found the lock taken */
	ACTIVITY_COLUMNS
};

struct activity_counts {
	uint64_t of[ACTIVITY_COLUMNS];
};

/* How a program reaches the cluster. The numbers are part of the protocol. */
enum activity_way : uint32_t {
	ACTIVITY_BY_MOUNT = 0,
	ACTIVITY_BY_ETCD = 1,
	ACTIVITY_BY_CLIENT = 2, /* raftctl, or a mount that does not count for itself */
};

/* A process, or the short-lived processes of one name that one parent starts. Members that are not known are 0 or "". */
struct activity_program {
	enum activity_way way;
	char host[ACTIVITY_HOST_BYTES]; /* "": that of the sample */
	char name[SOURCE_PROGRAM_BYTES], user[SOURCE_USER_BYTES];
	uint32_t pid;
	char parent[SOURCE_PROGRAM_BYTES]; /* if this is set, `pid` is the parent's */
};

/* The file `ino`, the entry `name` of the directory `ino`, or the path `name`. In a report, it is always a path. */
struct activity_file {
	uint64_t ino;
	struct fs_str name;
	bool is_range;    /* of etcd's keys, from `name` on */
	bool is_nameless; /* only in a report: the file was removed, or never had a name */
};

struct activity_row {
	struct activity_program program;
	bool is_total; /* all that the program has done; `file` is then empty */
	struct activity_file file;
	struct activity_counts counts;
};

/* What a mount or a node has counted in one period. */
struct activity_sample {
	uint64_t id; /* the same in the reports of all nodes */
	char host[ACTIVITY_HOST_BYTES];
	bool is_mount;
	bool is_missing;              /* the mount has not answered */
	uint64_t period_ms;           /* 0: the first period has not ended yet */
	struct activity_counts total; /* also of the rows that are left out */
	const void *rows;             /* the busiest first; a program's total precedes its files */
	uint32_t rows_len;
	/* Only from a mount: rows without counts, for the locks that have outlived the process that took them, as after
	 * `flock 9` in a script. The program is the one that has opened the file. */
	const void *heirs;
	uint32_t heirs_len;
};

/* A lock that other programs want. */
struct activity_lock {
	struct activity_file file;
	struct activity_program holder, waiter; /* `waiter` is the first one */
	bool is_shared;
	uint32_t n_waiting; /* 0: `waiter` does not wait, but keeps trying */
};

/* A node's answer to WIRE_ADMIN_TOP. */
struct activity_report {
	uint64_t applied; /* the locks are those after this log entry */
	/* Access rules limit the asker. The samples then have no totals, and only the rows of readable files. */
	bool is_filtered;
	uint32_t n_omitted; /* samples for which the message had no room */
	const void *samples, *locks;
	uint32_t samples_len, locks_len;
};

extern const struct fields activity_row_fields, activity_sample_fields, activity_lock_fields,
        activity_report_fields;

void activity_add(struct activity_counts *sum, const struct activity_counts *more);
/* How busy `part` is: the sum of its shares of each column of `total`. So the busiest reader and the busiest writer
 * both rank high, however much their rates differ. A share of a column that is almost idle counts little. */
double activity_rank(const struct activity_counts *part, const struct activity_counts *total);
/* Both return the same number for arguments that describe the same thing. */
uint64_t activity_hash_program(const struct activity_program *p);
uint64_t activity_hash_file(const struct activity_file *f, uint64_t seed);

#endif
