/* A node that knows an earlier incarnation of a peer refuses that peer's hello. The text of the refusal begins like this. */
#ifndef RFS_WIRE_LOST_DATA_H
#define RFS_WIRE_LOST_DATA_H

#define LOST_DATA_FORMAT "node %llu has lost its data"

#endif
