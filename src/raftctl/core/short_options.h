/* Short options that could also be names: -y, -n, -n3, and several letters in one word, such as -ry.
 *
 * A name may begin with a dash, and scripts rely on that. So these words are names if the command line
 * works that way, as `deploy conf -n` does. Otherwise all of them are options. The parser first stores
 * them as operands. */
#ifndef RFS_RAFTCTL_CORE_SHORT_OPTIONS_H
#define RFS_RAFTCTL_CORE_SHORT_OPTIONS_H

#include "args.h"

/* The first option that operand `i` spells; NULL: it can only be a name. */
const struct ctl_option *short_option_at(const struct ctl_args *a, size_t i);
/* Whether the command has room for all these words as operands. */
bool short_options_fit_as_names(const struct ctl_args *a);
/* Turn these words into options. */
void short_options_take(struct ctl_args *a);
/* Call short_options_take() if the command needs a name that exists, and such a word names nothing.
 * May call ctl_open(). Returns an exit code, and has printed the error. */
int short_options_settle(struct ctl *ctl);

#endif
