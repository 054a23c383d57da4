/* Callbacks for ctl_command.find_operand. Each checks whether the thing that operand number `i` of the command line names exists,
 * and returns -ENOENT if it does not. */
#ifndef RFS_RAFTCTL_KEYS_OPERANDS_H
#define RFS_RAFTCTL_KEYS_OPERANDS_H

#include <stddef.h>

struct ctl;

/* For a command whose last operand is a key: checks that this key exists now or in the history. Returns 0 for earlier
 * operands. */
int operand_find_key(struct ctl *ctl, size_t i);
/* For a command whose first operand is a local path: checks that this path exists. Returns 0 for later operands. */
int operand_find_file(struct ctl *ctl, size_t i);
/* For the VALUE of a key, which may be any text. Returns 0, or -ENOENT if the option --file already gives the value. */
int operand_find_value(struct ctl *ctl, size_t i);
/* Checks that the operand names a group, a member of a group, or the subject of an access rule. */
int operand_find_member(struct ctl *ctl, size_t i);

#endif
