/* The output of `raftctl doctor` for a person: the problems first, and one line for all that is ok. */
#ifndef RFS_RAFTCTL_DOCTOR_REPORT_SCREEN_H
#define RFS_RAFTCTL_DOCTOR_REPORT_SCREEN_H

#include "../../doctor/report/report.h"
#include "../core/terminal.h"

/* With `shows_all`, each finding that is ok gets its own line too. */
void report_screen_put(const struct report *r, const struct terminal *t, bool shows_all,
                       struct buf *out);

#endif
