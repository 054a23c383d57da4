/* The system calls that take a path, with the rules of Linux's fs/namei.c and fs/fuse/dir.c. Every cached name and
 * attribute has expired, so each step of a path asks the mount.
 *
 *   - With default_permissions, a GETATTR precedes each search of a directory, each open, and each change.
 *   - The kernel revalidates a known name without a lock. If that fails, it forgets the name, and looks it up again.
 *   - It looks an unknown name up under the lock of its directory. A call that changes a directory holds that lock from
 *     the lookup of its last name on.
 *   - After ESTALE, it repeats the walk once, and the whole call once. But open(2) has only one repetition for both, and
 *     mkdir(2) has none if the lookup of its last name fails.
 *
 * Calls do not queue for the lock of a directory, so the mount gets more concurrent requests than from Linux. */
#ifndef RFS_SIM_PATHS_H
#define RFS_SIM_PATHS_H

#include <stdint.h>

#define PATH_NAME_BYTES 48
#define KNOWN_NAMES_MAX 32

struct process;

struct known_dentry {
	uint64_t dir, ino; /* ino 0: this entry of the table is free */
	char name[PATH_NAME_BYTES];
};

/* The names that the kernel has found. All zeros is an empty table. */
struct known_dentries {
	struct known_dentry all[KNOWN_NAMES_MAX];
	unsigned n_evicted;
};

enum path_stage {
	PATH_WALKS,     /* it searches the directories of the path */
	PATH_LOOKS_UP,  /* it looks up the names that it will change */
	PATH_COMPLETES, /* it checks the permissions, and opens or changes the file */
};

/* How far the system call of a process has come. */
struct path_walk {
	enum path_stage stage;
	const char *rest; /* of the path, after `name` */
	char name[PATH_NAME_BYTES];
	uint64_t dir, ino; /* where `name` is, and what it leads to; ino 0: it does not exist */
	uint64_t old_ino;  /* the file that rename(2) moves */
	bool locks_directory;
	bool has_repeated_walk, has_repeated_call;
	void (*next)(struct process *p); /* the step after the present lookup or permission check */
};

/* Whether the system call of `p` takes the lock of a directory in order to change it. */
bool path_call_locks_directory(const struct process *p);
/* Execute p->call, and end it with syscall_end(). */
void path_call_start(struct process *p);

#endif
