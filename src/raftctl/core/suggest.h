/* Suggests what the user may have meant by an unknown command, subcommand or option: the most similar known words, or
 * raftctl's equivalent of a word from another tool. A suggestion is only printed, never executed.
 *
 * Each function writes a text such as "Did you mean 'raftctl status'?" to `out`, or "" if it has no suggestion, and
 * returns `out`. */
#ifndef RFS_RAFTCTL_CORE_SUGGEST_H
#define RFS_RAFTCTL_CORE_SUGGEST_H

#include "command.h"

#define SUGGESTION_BYTES 256

const char *suggest_command(const char *word, char out[SUGGESTION_BYTES]);
/* Suggest a subcommand of `c` for `word`. Writes "" if `word` is already a valid subcommand. */
const char *suggest_subcommand(const struct ctl_command *c, const char *word,
                               char out[SUGGESTION_BYTES]);
/* Suggest an option of `c` for a misspelled `arg`, such as "--recursve" or "--timout=5". If `c` is NULL, only the
 * common options are considered. The suggestion has dashes only if `arg` has, so this also serves for settings. */
const char *suggest_option(const struct ctl_command *c, const char *arg,
                           char out[SUGGESTION_BYTES]);

#endif
