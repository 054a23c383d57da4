/* Computes from the status of all nodes how many more failures the cluster survives.
 *
 * Only voters count. If the leader has answered, a voter works if the leader is in contact with it.
 * So a voter that answers this client but is cut off from the leader counts as failed.
 *
 * If a majority follows a leader that has not answered, the working voters are that leader and the
 * voters that report following it. If no leader is known, every voter that has answered works. */
#ifndef RFS_CLIENT_TOLERANCE_H
#define RFS_CLIENT_TOLERANCE_H

#include "survey.h"

struct tolerance {
	/* A joint configuration needs a majority of the old voters and one of the new voters. The
	 * numbers then describe the group that survives fewer failures. */
	bool joint;
	unsigned voters, working; /* `voters` 0: no node has sent the list of members */
	bool has_quorum;          /* a majority works and has a leader */
	unsigned failures;        /* if `has_quorum`: how many more voters may fail */
};

struct tolerance tolerance_of_survey(const struct survey *s);

/* Append a sentence such as "the cluster survives 1 more failure: 3 of 3 voters work". */
void tolerance_describe(const struct tolerance *t, struct buf *out);

#endif
