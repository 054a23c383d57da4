/* The option that confirms `raftctl recover`. */
#ifndef RFS_RAFTCTL_DATA_CMD_RECOVER_H
#define RFS_RAFTCTL_DATA_CMD_RECOVER_H

#define RECOVER_YES "yes-i-may-lose-data"

#endif
