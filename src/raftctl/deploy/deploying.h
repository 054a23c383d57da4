/* The parts of `raftctl deploy` that read options or print. delegated/run_deploy.c calls them. */
#ifndef RFS_RAFTCTL_DEPLOY_DEPLOYING_H
#define RFS_RAFTCTL_DEPLOY_DEPLOYING_H

#include "../../deploy/deploy.h"
#include "../sync/rollout.h"

struct deploying {
	struct ctl *ctl;
	struct deploy d;
	struct progress progress;
	bool waits; /* for the hosts that sync the directory */
	struct rollout_wait wait;
	json_t *rollout; /* the result of that wait, for deploying_report() */
};

/* excludes.c: Read --exclude and --exclude-from. Returns d->x->failure.code. */
[[nodiscard]] int deploying_take_patterns(const struct ctl *ctl, struct deploy *d);

/* The other functions return an exit code. */

/* report.c: Print the failure of the deployment and its consequence, if there is one. */
[[nodiscard]] int deploying_report_failure(struct deploying *g);
[[nodiscard]] int deploying_report(struct deploying *g); /* prints the differences and the result */

/* wait.c: After deploy_prepare(), set g->waits if an option asks for it, and fail if no host would report a result. */
[[nodiscard]] int deploying_prepare_wait(struct deploying *g);
[[nodiscard]] int deploying_wait(struct deploying *g); /* also calls deploying_report() */

#endif
