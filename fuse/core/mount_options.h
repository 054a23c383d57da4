/* What the user has chosen for a mount. options.h parses it from the command line. */
#ifndef RFS_FUSE_CORE_MOUNT_OPTIONS_H
#define RFS_FUSE_CORE_MOUNT_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include "view.h"
#include "../../src/base/buf.h"
#include "../../src/base/log.h"

/* The values of -o read=. */
enum read_mode {
	READ_LINEARIZABLE,
	READ_AVAILABLE, /* see available/available.h */
	READ_LOCAL,     /* see client_opts.read_local */
};

/* The values of -o history=: who may use .raft/history. */
enum history_users {
	HISTORY_OWNER, /* root and the user of raftfs */
	HISTORY_ALL,
	HISTORY_OFF,
};

enum idmap_choice { IDMAP_DEFAULT, IDMAP_ON, IDMAP_OFF }; /* saved_mount.c stores these numbers */

struct mount_options {
	const char *mountpoint; /* borrowed from argv */
	const char *cluster;    /* --cluster; NULL: not given */
	uint64_t id;            /* --id: the node that also runs in this process; 0: none */
	bool check;             /* --check */
	bool take_over;         /* --take-over */
	bool describes_mount;   /* the command line has --cluster, --id or -o */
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
	enum history_users history;        /* -o history= */
	char *at; /* -o at=: the point to mount, as the user wrote it; NULL: the present; owned */
	bool rw;  /* -o rw */
	uint64_t cache_bytes; /* -o cache=; 0: off */
	uint64_t flags;       /* for mount(2), such as MS_RDONLY */
	struct buf labels;    /* for SELinux: ",context=…" with the user's quotes, and a NUL */

	struct buf mapped_names; /* the patterns of -o mmap=, each with its NUL */
	enum idmap_choice idmap; /* -o idmap, noidmap */

	/* Only for read=available. options_finish() replaces 0 by the default. */
	uint64_t patience_ms;   /* -o patience= */
	char *saved;            /* -o saved=; NULL: not given; owned */
	uint32_t saved_max_mib; /* -o saved_max= */
};

/* Whether the mount has a cache lease. */
static inline bool options_need_lease(const struct mount_options *o)
{
	return o->cache_bytes > 0 && o->read != READ_LOCAL;
}

extern const char *const options_read_modes[]; /* the name of each enum read_mode */

#endif
