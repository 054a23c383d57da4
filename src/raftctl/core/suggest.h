/* Suggests what the user may have meant by an unknown word: the most similar known words, or the
 * word that raftctl has for a word of another tool. A suggestion is only printed, never executed.
 *
 * Each function writes a text such as "Did you mean 'raftctl status'?", or "" if it has none, and
 * returns `out`. */
#ifndef RFS_RAFTCTL_CORE_SUGGEST_H
#define RFS_RAFTCTL_CORE_SUGGEST_H

#include "command.h"

#define SUGGESTION_BYTES 256

const char *suggest_command(const char *word, char out[SUGGESTION_BYTES]);
/* Has no suggestion if `word` is a subcommand of `c`. */
const char *suggest_subcommand(const struct ctl_command *c, const char *word,
                               char out[SUGGESTION_BYTES]);
/* `arg`: such as "--recursve" or "--timout=5". `c` may be NULL. */
const char *suggest_option(const struct ctl_command *c, const char *arg,
                           char out[SUGGESTION_BYTES]);

#endif
