/* 'raftctl watch --state FILE': remembers where a watch must continue after a restart.
 *
 *   {"index": 1201, "sub": 0, "prefix": "app/", "nodes": {"5f0c9d2e7a41b388": 1, ...}}
 *
 * `nodes` contains the incarnation and the id of each node. The position is valid only
 * if one of these nodes still answers. The cluster's name would not prove that: a cluster that was
 * restored or created again has the same name, but other changes at the same log indexes. */
#ifndef RFS_RAFTCTL_KEYS_WATCH_STATE_H
#define RFS_RAFTCTL_KEYS_WATCH_STATE_H

#include <jansson.h>
#include "../../core/ctl.h"

/* The position of a change: its log index, and its number within that entry. */
struct watch_pos {
	uint64_t index, sub;
};

struct watch_state {
	const char *path;
	json_t *json;           /* the next content of the file, or NULL; the caller frees it */
	struct watch_pos saved; /* index 0: the file's position is not valid for this watch */
	uint64_t saved_ms;
	bool is_in_mount;
};

/* Set `next` to the position in the file s->path. If the file is missing or empty, save `next` in
 * it; index 0 becomes the cluster's next index. If the file belongs to another cluster or prefix,
 * `next` becomes the cluster's next index, and s->saved.index stays 0. Prints errors, and returns
 * an exit code. */
[[nodiscard]] int watch_state_open(struct watch_state *s, struct ctl *ctl, struct fs_str prefix,
                                   struct watch_pos *next);
/* Replace the file atomically, and sync it. Prints errors, and returns an exit code. */
[[nodiscard]] int watch_state_save(struct watch_state *s, const struct ctl *ctl,
                                   struct watch_pos next);
/* Whether to save `next`, although the watch has had no change since the last save. */
bool watch_state_is_outdated(const struct watch_state *s, struct watch_pos next);
/* Whether any watch has made change `i` by saving its state. A watch with a state must skip such changes.
 * Otherwise it would trigger itself for ever, or two watches would trigger each other. */
bool watch_state_is_save(const struct wire_events *ev, size_t i);

#endif
