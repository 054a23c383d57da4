/* Before a removal leaves the leader as the only voter with data, the leader checks its store. Meanwhile it answers the
 * request with RFS_EBUSYLIMIT, and a text that begins like this. The rest of the text changes as the check advances, so
 * the client can count only the time without progress. */
#ifndef RFS_WIRE_LAST_COPY_H
#define RFS_WIRE_LAST_COPY_H

#define LAST_COPY_IS_CHECKED "the last server is checking its store first"

#endif
