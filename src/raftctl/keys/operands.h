/* Callbacks for ctl_form.find. Each checks whether the thing that operand number `i` of the command line names exists,
 * and returns -ENOENT if it does not. */
#ifndef RFS_RAFTCTL_KEYS_OPERANDS_H
#define RFS_RAFTCTL_KEYS_OPERANDS_H

#include <stddef.h>

struct ctl;

/* Checks that the command's last operand is a key that exists now or in the history. Accepts any earlier operand. */
int operand_find_key(struct ctl *ctl, size_t i);
/* Checks that the first operand is a local file. Accepts any later operand. */
int operand_find_file(struct ctl *ctl, size_t i);
/* Accepts any VALUE operand, unless the option --file already gives the value. */
int operand_find_value(struct ctl *ctl, size_t i);
/* Checks that the operand names a group, a member of a group, or the subject of an access rule. */
int operand_find_member(struct ctl *ctl, size_t i);

#endif
