/* The command line of raftfs. */
#ifndef RFS_FUSE_OPTIONS_H
#define RFS_FUSE_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include "../src/base/buf.h"
#include "../src/base/err.h"
#include "../src/base/log.h"
#include "core/view.h"

/* The values of -o read=. */
enum read_mode {
	READ_LINEARIZABLE,
	READ_AVAILABLE, /* see available/available.h */
	READ_LOCAL,     /* see client_opts.read_local */
};

struct mount_options {
	const char *mountpoint; /* borrowed from argv */
	const char *cluster;    /* --cluster; NULL: not given */
	uint64_t id;            /* --id: the node that also runs in this process; 0: none */
	bool check;             /* --check */
	bool foreground;        /* -f */
	bool help, version;
	bool fake;          /* mount.raftfs -f: check options and cluster file, do not mount */
	bool sloppy;        /* mount.raftfs -s: ignore unknown mount options */
	const char *source; /* mount.raftfs: the device in fstab; otherwise NULL */
	const char *mount_namespace; /* mount.raftfs -N: its file; NULL: not given */
	enum log_level level;
	bool level_given; /* --log-level */

	uint64_t timeout_ms;   /* -o timeout=: how long a request may wait for the cluster */
	bool allow_other;      /* -o allow_other */
	bool check_permission; /* the kernel checks permissions; see options_finish() */
	bool debug;            /* -o debug: log every request */
	enum read_mode read;   /* -o read= */
	bool commit_close;     /* -o commit=close; only .raft/status depends on it */
	bool ro;               /* -o ro */
	bool notify;           /* -o notify: see notify/notify.h */
	bool acl;              /* -o acl: the kernel checks access control lists */
	char *logfile;         /* -o logfile=; NULL: not given; owned */
	char *tls_ca, *tls_cert, *tls_key; /* paths of -o ca=, cert= and key=; NULL: not given */
	char *subdir;                      /* -o subdir=: the key to mount; NULL: all; owned */
	struct view view;                  /* shown owners and modes (-o uid=, gid=, umask=) */
	uint64_t cache_bytes;              /* -o cache=; 0: off */
	struct buf kernel; /* options for mount(2): ",ro,nosuid", or empty; ends with a NUL */
	struct buf labels; /* the same for SELinux: ",context=…", with the user's quotes */

	/* Only for read=available. options_finish() replaces 0 by the default. */
	uint64_t patience_ms;   /* -o patience= */
	char *saved;            /* -o saved=; NULL: not given; owned */
	uint32_t saved_max_mib; /* -o saved_max= */
};

#define MOUNT_CACHE_BYTES_DEFAULT (64u << 20)
#define MOUNT_TIMEOUT_MS_DEFAULT  10000u
#define MOUNT_TIMEOUT_MS_MAX      3600000u
#define MOUNT_PATIENCE_MS_DEFAULT 1000u
#define MOUNT_PATIENCE_MS_MIN     100u
#define MOUNT_SAVED_MIB_DEFAULT   128u
#define MOUNT_SAVED_MIB_MAX       4000u /* the file of the saved copy has lengths of 32 bits */

/* Parse the command line of raftfs. `o` borrows argv until options_free(), which the caller must
 * call also after an error. Errors: -EINVAL; `err` names the argument. */
int options_parse(struct mount_options *o, int argc, char *const argv[], bool is_root,
                  struct rfs_err *err);
void options_free(struct mount_options *o);

/* Parse the command line of mount.raftfs, which mount(8) calls: CLUSTER-FILE MOUNTPOINT [-fnsv] [-N
 * NAMESPACE] [-o OPTIONS] [-t TYPE]. If CLUSTER-FILE is "none" or "raftfs", raftfs searches the
 * usual places. */
int options_parse_helper(struct mount_options *o, int argc, char *const argv[], bool is_root,
                         struct rfs_err *err);

/* ---- for both command lines ---- */

void options_init(struct mount_options *o); /* the defaults */

/* Parse a node id. `name` is "--id " or "-o id=", for the error message. In option_list.c. */
int options_parse_id(struct mount_options *o, const char *name, const char *text,
                     struct rfs_err *err);

/* Parse the list after one -o. In option_list.c. Errors: -EINVAL; `err` names the option. */
int options_parse_list(struct mount_options *o, const char *list, struct rfs_err *err);

/* Called after the last argument. Refuse options that cannot be used together, and decide whether
 * the kernel checks permissions (default_permissions). If only root can enter the mount, it
 * need not: root passes every check, and a check costs a request for each directory of a path. */
int options_finish(struct mount_options *o, bool is_root, struct rfs_err *err);

extern const char options_help[];
extern const char *const options_read_modes[]; /* the name of each enum read_mode */

#endif
