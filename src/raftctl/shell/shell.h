/* The shell, which `raftctl` without a command starts. It reads commands line by line and uses
 * one client for all of them. */
#ifndef RFS_RAFTCTL_SHELL_SHELL_H
#define RFS_RAFTCTL_SHELL_SHELL_H

#include "../core/ctl.h"

#define SHELL_LINE_BYTES_MAX (FS_WRITE_BYTES_MAX + 65536u)

struct shell {
	struct ctl *ctl;
	struct ctl_args given; /* options given to the shell, which also apply to its commands */
	struct ctl_args base;  /* the same, but `connect` replaces the cluster by its node */
	bool has_left_cluster; /* `connect` has chosen a node that may be of another cluster */
	bool keep_going;
	bool ended;
	unsigned line;
	size_t line_bytes; /* bytes read so far of an incomplete line of a script */

	/* About ctl->chosen, the node that the command `connect` has chosen: */
	char chosen_text[CONFIG_HOST_MAX + 16];
	uint64_t passed_on; /* number of requests that went to the leader, not to the chosen node */
	char passed_on_text[480]; /* the last printed warning about that; it is not repeated */
};

/* Let the shell send its next commands to this node. */
[[nodiscard]] int shell_choose(struct shell *sh, const struct config_node *at, struct rfs_err *err);

/* ---- line_editor.c: reads lines from a terminal, with history and completion ---- */

struct edit;

struct edit *edit_new(struct shell *sh);
/* Read a line. Returns it without the newline, borrowed until the next call; "" after Ctrl-C; NULL
 * at the end of input. */
const char *edit_line(struct edit *e);
void edit_free(struct edit *e); /* also saves the history */

#endif
