/* The directories that programs have open, by inode. locks/directory_locks.h says what the mount needs them for. */
#ifndef RFS_FUSE_OPEN_DIRECTORIES_H
#define RFS_FUSE_OPEN_DIRECTORIES_H

#include <stdint.h>
#include <sys/types.h>
#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"

struct request;

/* How far the mount has got in taking a program's lock of a directory in the cluster too.
 *
 *   from      to
 *   NONE      DUE          the holder uses the directory
 *   DUE       ASKING       the timer sends a LOCK that does not wait
 *   ASKING    QUEUED       another host has the lock, so the mount sends a LOCK that waits
 *   ASKING,   GRANTED
 *   QUEUED    DUE          the cluster has not answered
 *             UNAVAILABLE  any other error, as on a host that may only read
 *   any       NONE         the holder has unlocked or closed the directory */
enum mirror_state {
	MIRROR_NONE,
	MIRROR_DUE,
	MIRROR_ASKING,
	MIRROR_QUEUED,
	MIRROR_GRANTED,
	MIRROR_UNAVAILABLE,
};

/* A process that has a descriptor with an exclusive flock(2) lock of a directory. */
struct directory_holder {
	pid_t process;
	int fd;
	pid_t locker;    /* the process that called flock(2); 0: unknown */
	uint64_t handle; /* an open file of the directory; its release ends the mirror */
};

struct open_directory {
	uint64_t ino;
	struct buf handles; /* of its open files, the oldest first: an array of uint64_t */
	enum mirror_state mirror;
	/* Unless `mirror` is MIRROR_NONE: */
	struct directory_holder holder;
	/* ends the wait for the other host, or that of reads for a majority */
	uint64_t wait_end_ms;
	struct open_directory *prev, *next; /* in open_directories.mirrored */
	UT_hash_handle hh;
};

/* What the latest searches for the locks of a thread have cost; see directory_locks.c. */
#define SEARCH_DEBTS 64u
struct search_debt {
	pid_t tid;
	uint64_t paid_at_ms;
};

/* A zeroed struct is an empty table. */
struct open_directories {
	struct open_directory *by_ino;
	struct open_directory *mirrored;        /* those whose `mirror` is not MIRROR_NONE */
	struct request *waiters;                /* the requests that wait for a mirror */
	struct search_debt debts[SEARCH_DEBTS]; /* by tid */
};

struct open_directory *open_directories_find(const struct open_directories *t,
                                             uint64_t ino); /* or NULL */
void open_directories_add(struct open_directories *t, uint64_t ino, uint64_t handle);
/* Frees the directory together with its last handle. */
void open_directories_remove(struct open_directories *t, uint64_t ino, uint64_t handle);
void open_directories_set_mirror(struct open_directories *t, struct open_directory *d,
                                 enum mirror_state mirror);

static inline size_t open_directory_count(const struct open_directory *d)
{
	return d->handles.len / sizeof(uint64_t);
}

static inline uint64_t open_directory_handle(const struct open_directory *d, size_t k)
{
	return ((const uint64_t *)d->handles.data)[k];
}

#endif
