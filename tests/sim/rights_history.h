/* Keeps the state of the reference model of access rights after each log entry. Also tracks which files have contained
 * each marker, so that a leak of forbidden data can be recognized.
 *
 * A marker is a text such as "@000123" that no two requests share. The simulated users write markers into names,
 * contents, link targets and extended attributes. After each entry, this file finds them by reading the reference store
 * (sim.newest) with all rights. */
#ifndef RFS_SIM_RIGHTS_HISTORY_H
#define RFS_SIM_RIGHTS_HISTORY_H

#include "rights_model.h"
#include "sim.h"

#define MARKER_BYTES    7u
#define PAST_PATH_BYTES 256u

struct past_name {
	uint64_t dir, ino;
	bool is_dir;
	char path[PAST_PATH_BYTES]; /* the whole path, including the last name */
};

struct rights_history {
	struct sim *sim;
	struct past_entry {
		struct model_state state;
		uint64_t session; /* the client session that has sent the entry's command */
	} *entries;               /* indexed by log index */
	size_t n_entries, cap_entries;
	struct past_marker {
		/* The inodes that have contained the marker. If the marker is part of a file name, the directory counts
		 * as containing it. */
		uint64_t *inos;
		size_t n, cap;
	} *markers; /* indexed by the marker's number minus 1 */
	size_t n_markers, cap_markers;
	/* All paths that exist after the newest entry; the root is first. */
	struct past_name *names;
	size_t n_names, cap_names;
};

void past_init(struct rights_history *h, struct sim *s);
void past_free(struct rights_history *h);
/* Update the model with the entry that the reference store (sim.newest) has just applied. `cmd` is NULL unless the
 * entry has made a change. */
void past_add(struct rights_history *h, const struct store_cmd *cmd, const struct fs_result *res);
/* A session that was opened in protocol version 1 has no owner. It belongs to the first caller that sends a command in
 * it, even if that command fails. Call this after past_add(), for each command. */
void past_adopt_session(struct rights_history *h, const struct store_cmd *cmd);
/* The result of these two functions is valid until the next past_add(). */
const struct model_state *past_state(const struct rights_history *h, raft_index index);
const struct model_state *past_newest(const struct rights_history *h);

void past_new_marker(struct rights_history *h, char text[MARKER_BYTES + 1]);
/* Find the next marker (a text such as "@000123") in `rest`, and advance `rest` past it. Returns the marker's number,
 * or 0 if there is none. */
size_t past_next_marker(const struct rights_history *h, struct fs_str *rest);
/* Returns the highest access level that `user` may have for the inode `ino` when reading it at `point` of the history,
 * under the access rules of `m`. Point 0 is the present. */
enum access_level past_file_level(const struct rights_history *h, const struct model_state *m,
                                  unsigned user, uint64_t ino, uint64_t point);
/* Whether `user` is allowed to see the marker text with this number. That is so if the user may read one of the files
 * that have contained it. */
bool past_shows_marker(const struct rights_history *h, const struct model_state *m, unsigned user,
                       size_t marker, uint64_t point);

#endif
