/* Runs the real procedure of `raftctl deploy` (src/deploy/deploy.h) on a simulated host. */
#ifndef RFS_SIM_DEPLOYMENT_H
#define RFS_SIM_DEPLOYMENT_H

#include "../../src/base/failure.h"
#include "blocking.h"

/* A file of the tree to deploy. The directories above it are implied. */
struct deployed_file {
	const char *path; /* relative to the deployed directory */
	struct fs_str data;
	const char *link_target; /* NULL: a regular file */
};

/* Make the directory `key` equal to the `n` files, from the host of `b`, with or without a fiber. Returns the log index
 * of the deployment. Returns 0 if nothing had to change, or after setting `f`, which the caller frees. */
uint64_t deployment_run(struct blocking *b, const char *key, const struct deployed_file *files,
                        size_t n, struct failure *f);

#endif
