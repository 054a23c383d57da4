/* What the mount knows about the kernel's pages of one file. pages.h has the rules. */
#ifndef RFS_FUSE_PAGES_STATE_H
#define RFS_FUSE_PAGES_STATE_H

#include "../state/mount_state.h"
#include "clean_pages.h"

/* An inode has this struct from the first page that the kernel reads until its last open file is released. */
struct pages {
	struct inode *inode;
	/* The version of the file from which the oldest cached page comes, or 0 if the kernel has no pages. */
	uint64_t version;
	/* The file was open for reading and writing, so a mapping may change its pages. */
	bool is_writable;
	/* Whether the kernel has read any page of the file. If not, the file was opened empty, and the mount only polls
	 * its size (pages_note_empty()). */
	bool was_read;
	bool must_remove;
	bool is_checking;
	bool is_distrusted;  /* the cluster does not answer, so the pages are being removed */
	bool is_awaited;     /* a lock or an unlock waits for their removal */
	bool is_too_large;   /* the kernel's size of the file is; only a stat(2) corrects that */
	uint64_t revoked_ms; /* When the leader last revoked the cache lease for this inode. */
	uint64_t acknowledged_end; /* no acknowledged write-back reaches beyond this offset */
	uint64_t check_at_ms, check_every_ms;
	uint64_t checked_size; /* the file's size at the last check */
	struct clean_pages clean_pages;
	struct pages *prev, *next; /* in mount->pages.all */
};

#endif
