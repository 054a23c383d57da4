/* What the user has chosen for a mount. options.h parses it from the command line. */
#ifndef RFS_FUSE_CORE_MOUNT_OPTIONS_H
#define RFS_FUSE_CORE_MOUNT_OPTIONS_H

#include <stdint.h>
#include "view.h"
#include "../../../src/base/buf.h"
#include "../../../src/base/log.h"

/* The values of -o read=. */
enum read_mode {
	READ_LINEARIZABLE,
	READ_AVAILABLE, /* Serve stale reads while there is no quorum (available/available.h). */
	/* Read from the nearest node, without asking the leader (client_opts.read_local). */
	READ_LOCAL,
};

/* The values of -o history=: who may use .raft/history. */
enum history_users {
	HISTORY_OWNER, /* only root and the user of raftfs */
	HISTORY_ALL,
	HISTORY_OFF,
};

/* These numbers must not change, because saved_mount.c stores them for later releases. */
enum idmap_choice { IDMAP_DEFAULT, IDMAP_ON, IDMAP_OFF };

struct mount_options {
	const char *mountpoint; /* borrowed from argv */
	const char *cluster;    /* --cluster; NULL: not given */
	uint64_t id;            /* --id: the node that also runs in this process; 0: none */
	bool check;             /* --check */
	bool take_over;         /* --take-over */
	/* Whether the command line has --cluster, --id or -o. Without any of them, --take-over uses the options of the
	 * old process. */
	bool describes_mount;
	bool foreground; /* -f */
	bool help, version;
	bool fake;   /* mount.raftfs -f: check options and cluster file, do not mount */
	bool sloppy; /* mount.raftfs -s: ignore unknown mount options */
	/* The first field of the line in fstab, as mount.raftfs gets it. It is NULL if raftfs was started directly. */
	const char *source;
	/* mount.raftfs -N: the file of the mount namespace to enter, or NULL. */
	const char *mount_namespace;
	enum log_level level;
	bool level_given; /* --log-level */

	/* -o timeout=, or its default: how long the start of raftfs may take, and a request unless
	 * options_waits_for_ever(). */
	uint64_t timeout_ms;
	/* The user gave -o timeout=. The timeout then applies even while a slow link is transferring data. */
	bool has_timeout;
	bool hard; /* -o hard: requests ignore -o timeout= */
	bool allow_other;
	/* The kernel checks the modes of files (FUSE's default_permissions). */
	bool check_permission;
	bool debug; /* -o debug: log every request */
	enum read_mode read;
	/* "read=available" or "read=local" if the mount ignores that option because it is writable; otherwise NULL. */
	const char *ignored_option;
	bool ignores_copy_options; /* patience=, saved= or saved_max= came without read=available */
	/* -o commit=close was given. This changes only a line in .raft/status. */
	bool commit_close;
	bool ro;
	bool notify;   /* -o notify: raise inotify events for other mounts' changes */
	bool acl;      /* -o acl: the kernel checks access control lists */
	char *logfile; /* -o logfile=; allocated, or NULL if not given */
	char *tls_ca, *tls_cert, *tls_key; /* paths of -o ca=, cert= and key=; NULL: not given */
	/* -o subdir=: the path of the directory to mount, or NULL for the whole tree. Allocated. */
	char *subdir;
	/* The owners and modes that the mount shows instead of the stored ones (-o uid=, gid=, umask=). */
	struct view view;
	enum history_users history;
	/* -o at=: the time, log index or snapshot to mount, as the user wrote it. Allocated, or NULL to mount the
	 * current files. */
	char *at;
	bool rw;
	uint64_t cache_bytes; /* -o cache=; 0: off */
	uint64_t flags;       /* for mount(2), such as MS_RDONLY */
	/* The SELinux options as a C string, such as ",context=…". The user's quotes are kept. */
	struct buf labels;

	/* All options after -o as they were written, each followed by a comma. A remount repeats them. */
	struct buf list;

	/* -o mmap=: patterns for the names of files that programs map into memory. Each ends with a NUL. */
	struct buf mapped_names;
	enum idmap_choice idmap;

	/* The next three options apply only to read=available. options_finish() replaces a 0 by the default. */

	/* -o patience=: how long a read waits for a quorum before it returns stale data. */
	uint64_t patience_ms;
	/* -o saved=: the directory for the local copy of all files. Allocated, or NULL if not given. */
	char *saved;
	uint32_t saved_max_mib; /* -o saved_max=: the size limit of that copy */
};

/* Whether a mount with these options needs a cache lease: the leader's permission to answer reads from its cache. */
static inline bool options_need_lease(const struct mount_options *o)
{
	return o->cache_bytes > 0 && o->read != READ_LOCAL;
}

/* Whether each call waits until the cluster answers. */
static inline bool options_waits_for_ever(const struct mount_options *o)
{
	return o->read != READ_AVAILABLE && (o->hard || !o->has_timeout);
}

extern const char *const options_read_modes[]; /* the name of each enum read_mode */

#endif
