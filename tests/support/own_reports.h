/* Completes the surveys that tests make up. */
#ifndef RFS_TESTS_OWN_REPORTS_H
#define RFS_TESTS_OWN_REPORTS_H

#include "../../src/client/survey.h"

/* Derive each node's own health report from the rest of its status, unless the test has set n_reports. Call this again
 * after changing a status. Returns `s`. */
struct survey *survey_derive_reports(struct survey *s);

#endif
