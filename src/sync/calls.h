/* How this folder sends operations to the cluster. Its code waits for each answer, so raftctl runs the event loop
 * meanwhile, and the simulator pauses a fiber. */
#ifndef RFS_SYNC_CALLS_H
#define RFS_SYNC_CALLS_H

#include "../base/err.h"
#include "../model/op.h"
#include "../model/result.h"

#define SYNC_CALLS_MAX 32u

struct sync_call {
	struct fs_op op;
	struct fs_result res; /* res.data points into `data` */
	struct buf data;
};

struct sync_cluster {
	/* Send up to SYNC_CALLS_MAX operations at once, and pass each result to sync_call_finish(). */
	void (*ask)(void *ctx, struct sync_call *calls, size_t n);
	void *ctx;
	bool has_tls; /* the nodes know which certificate has written a file */
};

/* Copy `res` and its data into the struct sync_call at `call`. */
void sync_call_finish(void *call, const struct fs_result *res);
void sync_calls_free(struct sync_call *calls, size_t n);
/* Send one operation, and return its error. `res` may be NULL, and gets no data. */
int sync_ask(const struct sync_cluster *c, const struct fs_op *op, struct fs_result *res);
/* Append the entries (struct fs_dirent) of a directory at the point `at` to `entries`. Some may have the inode 0.
 * -E2BIG: the directory is far larger than a version or a board may be. */
int sync_list(const struct sync_cluster *c, uint64_t ino, uint64_t at, struct buf *entries);
/* The same, but -EACCES if the rights hide some entries. */
int sync_list_whole(const struct sync_cluster *c, uint64_t ino, uint64_t at, struct buf *entries);
/* sync_list_whole() in two parts, so that several directories can be requested together. `call` has the answer to
 * sync_list_op(), and sync_list_rest() frees its data. */
struct fs_op sync_list_op(uint64_t ino, uint64_t at);
int sync_list_rest(const struct sync_cluster *c, struct sync_call *call, struct buf *entries);
/* Whether an operation has failed only because the cluster has not answered. */
bool sync_is_outage(int code);

#endif
