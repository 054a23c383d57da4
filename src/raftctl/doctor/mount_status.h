/* What doctor needs of a mount's file .raft/status, for mounts of all releases. */
#ifndef RFS_RAFTCTL_DOCTOR_MOUNT_STATUS_H
#define RFS_RAFTCTL_DOCTOR_MOUNT_STATUS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* The texts are only for messages and commands. "": the file lacks the line. */
struct mount_status {
	char version[32];
	char mount_point[PATH_MAX]; /* where raftfs has mounted; a bind mount has another path */
	bool is_stale;              /* never with read=local, where stale answers are no fault */
	bool is_cut_off;            /* stale, or without a leader */
	char stale_since[64];       /* "since TIME" */
	struct saved_status {
		bool exists, is_filling, is_too_small, has_failed;
		uint64_t bytes_max;
		char dir[PATH_MAX], lacks[128], error[512];
	} saved;
};

/* Read the lines "KEY: VALUE" of `text`. Unknown lines are ignored. */
void mount_status_parse(struct mount_status *st, const char *text);

#endif
