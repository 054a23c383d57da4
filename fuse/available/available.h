/* The mount options ro,read=available. While a quorum answers, the mount works as usual. Without a
 * quorum the mount is *stale*: reads are answered on this host. The source of
 * these reads is the local node or, on a host without a node, the saved copy.
 *
 *   available.c   chooses the source, and says where each request must go; request.c sends it
 *   quorum.c      finds out whether a quorum answers
 *   saver.c       keeps the saved copy current; fetch.c reads one inode from the cluster
 *   copy_rights.c removes from the saved copy what the host may not read
 *   copy_locks.c  marks the files in the saved copy that a writer had locked
 *   copy.c        the saved copy in memory; copy_file.c stores it on disk
 *   shell.h       clocks, timers and threads; copy_disk.h has the system calls for the disk
 *
 * Thread: the event loop's. */
#ifndef RFS_FUSE_AVAILABLE_AVAILABLE_H
#define RFS_FUSE_AVAILABLE_AVAILABLE_H

#include <time.h>
#include <uv.h>
#include "../core/shell.h"
#include "../options.h"
#include "shell.h"
#include "../../src/client/client.h"

struct available;

struct available_settings {
	/* Borrowed until available_stop(): */
	const struct mount_options *options;
	struct client *client;
	/* Borrowed during available_start(): */
	const struct client_opts *client_opts; /* those of `client` */
	const char *mountpoint;
	raft_id own_id;    /* the node of this host; 0: only addresses can show which one it is */
	bool is_inherited; /* another process has made the mount, and may still use the saved copy */
	/* Called when `stale` or `root` of available_state() has changed. */
	void (*on_change)(void *ctx);
	void *ctx;
};

/* Start to monitor the quorum, and connect to the local node or load the saved copy. Never calls a
 * callback itself. Errors: -errno: the directory for the saved copy cannot be used. */
[[nodiscard]] int available_start(struct available **out, uv_loop_t *loop,
                                  const struct available_settings *s, struct rfs_err *err);
/* The same with any shell, which is copied. */
[[nodiscard]] int available_open(struct available **out, const struct available_shell *shell,
                                 const struct available_settings *s, struct rfs_err *err);
/* Call no more callbacks, and keep the present state. Call this when the mount begins to stop. */
void available_freeze(struct available *a);
/* Takes `a`. Calls `stopped`, perhaps at once, when `a` has no connection any more. */
void available_stop(struct available *a, void (*stopped)(void *ctx), void *ctx);

/* While the host's certificate is revoked, the mount is never stale, and has no saved copy. All
 * requests then go to the client, which refuses them: see client_opts.on_revocation. */
void available_set_revoked(struct available *a, bool is_revoked);
/* Delete the saved copy, if there is one. Call this if the host may not read the mounted directory. */
void available_delete_copy(struct available *a);

/* The cluster has gone back (client_opts.on_went_back). Delete the saved copy, and save a new one. With
 * subdir=, that waits for available_set_root(). */
void available_go_back(struct available *a);

struct available_state {
	bool stale;
	time_t stale_since_s;
	/* Inode of the mounted directory; 0: not known yet. With subdir=, a mount that starts
	 * without a quorum gets it from the source, until the core calls available_set_root(). */
	uint64_t root;
	bool has_copy; /* if not, the source is the local node */
	bool has_saved_files;
};
struct available_state available_state(const struct available *a);
struct copy *available_copy(const struct available *a); /* only for reading; NULL: none is kept */
/* The previous process had no quorum. Become stale at once, unless a quorum has answered this one. */
void available_assume_stale(struct available *a, time_t since_s);

/* ---- for struct mount_available ---- */

/* A quorum has answered that `ino` is the inode of subdir=, or has refused its lookup with `code`. */
void available_set_root(struct available *a, uint64_t ino);
void available_note_lack_of_root(struct available *a, int code);

enum available_route available_choose_route(const struct available *a, const struct fs_op *op);

/* Execute a stale read. With a local node, this returns the request, as client_submit() does. With
 * the saved copy, it returns NULL and fills `res`, whose data is borrowed until the next call. */
struct client_req *available_read_source(struct available *a, const struct fs_op *op,
                                         uint64_t timeout_ms, struct fs_result *res, client_cb cb,
                                         void *ctx);

/* Record that a quorum has answered a request of the mount. */
void available_note_quorum(struct available *a);
/* The source has answered a read. The next quorum must confirm that the cluster has the source's state. */
void available_note_source(struct available *a);

/* Append the lines of .raft/status that describe the source. */
void available_describe(const struct available *a, struct buf *b);

#endif
