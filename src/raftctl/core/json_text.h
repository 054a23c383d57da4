/* Puts text that may not be UTF-8 into JSON. json_string() and json_pack() return NULL for such text. */
#ifndef RFS_RAFTCTL_CORE_JSON_TEXT_H
#define RFS_RAFTCTL_CORE_JSON_TEXT_H

#include <jansson.h>

/* Create a JSON string for people to read. Text that is not valid UTF-8 is escaped as by text_put_printable(). */
json_t *ctl_json_message(const void *text, size_t n);

/* Print a value on standard output with jansson's `flags`, and free it. A NULL value prints nothing. */
void ctl_json_dump(json_t *value, size_t flags);
/* Whether ctl_json_dump() was given a NULL value since the previous call of this function. Some output is then missing,
 * so the command must fail. */
bool ctl_json_take_failure(void);

#endif
