/* Reads the fields that doctor needs from a mount's status file, .raft/status. It understands the files of all
 * releases. */
#ifndef RFS_DOCTOR_FACTS_MOUNT_STATUS_H
#define RFS_DOCTOR_FACTS_MOUNT_STATUS_H

#include <limits.h>
#include <stdint.h>

#define MOUNT_STATUS_LINES_MAX 8u

enum wire_link_fault : uint32_t;

/* How many things of one kind the mount has, and the texts of the first ones. */
struct mount_status_list {
	uint64_t n, n_texts;
	char texts[MOUNT_STATUS_LINES_MAX][512];
};

/* The parsed status file. Its strings are only used in messages and advised commands. A string is empty if the file has
 * no line for it. */
struct mount_status {
	char version[32];
	/* The mount point that raftfs was started with. If doctor examines a bind mount, this is another path. */
	char mount_point[PATH_MAX];
	/* Reads may return old data. This is never set for a mount with the option read=local, where that is
	 * intended. */
	bool is_stale;
	bool lacks_acl;          /* it does not enforce access control lists */
	bool is_cut_off;         /* the mount is stale, or cannot reach a leader */
	char stale_since[64];    /* when the mount became stale, as the text "since TIME" */
	char ignored_option[32]; /* a stored read= that the mount ignores, because it lacks ro */
	struct saved_status {
		bool exists, is_filling, is_too_small, has_failed;
		uint64_t bytes_max;
		char dir[PATH_MAX], lacks[128], error[512];
	} saved;
	struct link_status {
		enum wire_link_fault fault;
		char text[160], host[256];
	} poor_link;
	struct mount_status_list lost_locks; /* whose files are still open */
	struct mount_status_list
	        waiting_calls; /* system calls that wait for the end of an outage */
};

/* Read the lines "KEY: VALUE" of `text`. Unknown lines are ignored. */
void mount_status_parse(struct mount_status *st, const char *text);

#endif
