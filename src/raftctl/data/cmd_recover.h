/* The names of the options with which the user confirms the risks of `raftctl recover`. */
#ifndef RFS_RAFTCTL_DATA_CMD_RECOVER_H
#define RFS_RAFTCTL_DATA_CMD_RECOVER_H

#define RECOVER_YES   "yes-i-may-lose-data"
#define RECOVER_SPLIT "even-if-a-majority-runs"

#endif
