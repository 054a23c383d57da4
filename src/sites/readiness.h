/* `raftctl drill` uses this code to check that a takeover would work: the standbys must be up to date, and clients must
 * be able to reach them. The data of the tested standby is checked separately, on a private copy (private_copy.h). */
#ifndef RFS_SITES_READINESS_H
#define RFS_SITES_READINESS_H

#include "../client/survey.h"
#include "../cluster/local/connection.h"

enum readiness_result {
	READINESS_OK,
	READINESS_WARNING, /* something may fail after a takeover, but the drill cannot tell */
	READINESS_PROBLEM, /* something would certainly fail */
	READINESS_SKIPPED,
};

struct readiness {
	void (*on_finding)(enum readiness_result result,
	                   const char *text); /* `text` is safe for a terminal */
	unsigned problems;
};

/* Choose the standby to test. If this host runs a standby, choose that one, even if another is more up to date.
 * Otherwise choose the standby that a takeover would use. The result is in a survey of `c`; NULL after an error. */
const struct survey_node *readiness_choose_standby(struct cluster *c, struct rfs_err *err);
/* Check that a takeover by `standby` would work, and that all standbys are up to date. */
void readiness_check(struct readiness *r, struct connection *c, const struct survey_node *standby);

#endif
