/* See kept.h. */
#include "kept.h"

const struct kept_plan kept_plans[] = {
        {"quiet_cluster", 1, "plain,certs=1,history=1,clients=2,mounts=2"},
};
const size_t n_kept_plans = sizeof(kept_plans) / sizeof(kept_plans[0]);
