/* Shows the nodes of a survey as JSON and in tables, and reads operands that name a node. */
#ifndef RFS_RAFTCTL_CORE_SURVEY_H
#define RFS_RAFTCTL_CORE_SURVEY_H

#include <jansson.h>

#include "../../client/health/standbys.h"
#include "../../cluster/mount_list.h"
#include "../../status/facts.h"
#include "ctl.h"

/* Describe a node as a JSON object. */
json_t *ctl_node_json(const struct survey_node *n);
/* Append the cells of a table row for node `n`. `columns` lists keys of the object from ctl_node_json(), each followed
 * by a tab. */
void ctl_put_node_cells(struct buf *cells, const struct survey_node *n, const char *columns);
json_t *ctl_mounts_json(const struct mount_list *list);
/* Returns a node id as a JSON number, or JSON null if the id is 0. */
json_t *ctl_json_id(raft_id id);
/* Returns a standby's lag as a JSON number of seconds, or JSON null if it is unknown. */
json_t *ctl_json_age(struct standby_age age);

/* Read an operand that names a node. Asks the cluster unless `text` is a number. Prints errors, and
 * returns an exit code. */
[[nodiscard]] int ctl_parse_node(struct ctl *ctl, const char *text, raft_id *id);

#endif
