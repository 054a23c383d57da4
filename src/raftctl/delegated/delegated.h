/* Lets raftfs run those commands of raftctl that need RocksDB or libarchive (../start/start.h). */
#ifndef RFS_RAFTCTL_DELEGATED_DELEGATED_H
#define RFS_RAFTCTL_DELEGATED_DELEGATED_H

/* Whether this raftfs process was executed by raftctl to run a delegated command. */
bool delegated_is_asked(int argc, char **argv);
/* Run the raftctl command in `argv`, and return its exit code. Call this if delegated_is_asked() is true. */
int delegated_main(int argc, char **argv);

#endif
