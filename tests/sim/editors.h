/* The load for the checks of the history. An *editor* is a real client that changes a small tree in every way.
 *
 *   editors.c     starts the clients
 *   editor_ops.c  chooses operations
 *   hogs.c        chooses operations that flood one directory
 *   person.c      makes a few changes that a flood must not displace from the history */
#ifndef RFS_SIM_EDITORS_H
#define RFS_SIM_EDITORS_H

#include "../../src/model/command.h"
#include "host.h"
#include "loads.h"

/* The file whose versions person.c checks. No other simulated client touches it. */
#define PERSON_FILE      "mine"
#define PERSON_EDITS_MAX 6u
#define HOG_DIR          "srv"

/* The ways in which the simulated clients can flood the history with changes. sim_plan.hog selects one. */
enum hog_kind {
	HOG_ANYTHING = 1,
	HOG_BUSY_FILE,
	HOG_NEW_FILES,
	HOG_NEW_DIRS,
	HOG_SHORT_JOBS,
	HOG_KINDS = HOG_SHORT_JOBS
};

struct sim_editor {
	struct sim_host *host;
	unsigned n_unanswered;
};

struct sim_editors {
	struct sim_load *load;
	struct sim_editor all[SIM_EDITORS_MAX];
	unsigned n_changes;
	/* While this is set, the clients change only files that are removed when their session ends. */
	bool only_machines;
	struct buf steps;

	struct sim_editor person;
	struct person_edit {
		uint64_t index;
		/* The byte with which the simulated person has filled the file in this edit. */
		unsigned letter;
	} edits[PERSON_EDITS_MAX];
	unsigned n_edits, n_tries;
	raft_index excused_at; /* the history may have lost the edits up to this entry */
};

/* editors.c */
extern const struct load_kind editors_load;
void editors_note_pause(struct sim *s); /* call this when a long time has passed */

/* editor_ops.c: the strings in an operation are borrowed until the next call. */
struct fs_op editor_choose_change(struct sim *s);
/* Choose an operation that turns the history of one of the editors' directories on or off. */
struct fs_op editor_choose_dir_mode(struct sim *s);
size_t editor_count_files(const struct sim *s);

/* hogs.c: choose a change that helps to flood the history. Its strings are borrowed until the next call. */
struct fs_op hog_choose_change(struct sim *s);

/* person.c */
void person_edit(void *editor);
void person_check(struct sim *s);

#endif
