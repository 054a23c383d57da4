/* The last commands at a key, among which `raftctl undo KEY` lets a person choose. */
#ifndef RFS_RAFTCTL_PAST_RECENT_H
#define RFS_RAFTCTL_PAST_RECENT_H

#include "../reading/found.h"

#define RECENT_MAX 6u

struct recent_command {
	struct past_found found; /* its changes at the key, with its number in `raftctl log` */
	struct buf summary;
	struct buf question; /* about its open files (src/model/writers.h) */
	/* It still makes changes, or a file that it has written is still open. */
	bool is_running;
	size_t n_omitted; /* the commands of repeating programs between this one and the next older one */
};

struct recent {
	struct recent_command at[RECENT_MAX]; /* the newest first */
	size_t n;
};

/* Returns an exit code. Call recent_free() in any case. */
int recent_read(struct ctl *ctl, const char *key, struct recent *out);
/* Print the list on standard error, with a star at position `chosen`. Returns the rows that it takes. */
size_t recent_print(const struct recent *list, size_t chosen);
void recent_free(struct recent *list);

#endif
