/* Nodes as people name them: by id, by the name of their host, or by address. */
#ifndef RFS_RAFTCTL_CORE_NODE_NAMES_H
#define RFS_RAFTCTL_CORE_NODE_NAMES_H

#include "survey.h"

/* Append "node 2 (beta)", or "node 2" if the name is not known. The text is safe for a terminal. */
void ctl_put_node(struct buf *out, const struct survey *s, raft_id id);

/* Find the member that `text` names: see roster_text_names_node(). Errors: RFS_ENOQUORUM: no node has
 * answered; -ENOENT: no member has this id; RFS_ECONFIG: none has this name, or several have. */
int ctl_find_node(const struct survey *s, const char *text, raft_id *id, struct rfs_err *err);
/* Read an operand that names a node. Asks the cluster unless `text` is a number. Prints errors, and
 * returns an exit code. */
int ctl_parse_node(struct ctl *ctl, const char *text, raft_id *id);

#endif
