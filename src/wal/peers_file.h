/* The file in which a node records the *incarnations* of the other members: the random ids of their data directories
 * (src/replica/members/incarnations.h). */
#ifndef RFS_WAL_PEERS_FILE_H
#define RFS_WAL_PEERS_FILE_H

#include "../entry/entry.h"
#include "file.h"

#define PEERS_FILE_MAX 15u

struct known_peer {
	raft_id id;
	uint64_t incarnation;
};

/* Read the file `dir`/`name` into `peers`, and set *n to the number of entries. A missing file is treated as an empty
 * list. Errors: RFS_ECORRUPT, -errno. */
[[nodiscard]] int peers_file_read(const struct file_ops *f, const char *dir, const char *name,
                                  struct known_peer peers[PEERS_FILE_MAX], size_t *n,
                                  struct rfs_err *err);
[[nodiscard]] int peers_file_write(const struct file_ops *f, const char *dir, const char *name,
                                   const struct known_peer *peers, size_t n, struct rfs_err *err);

#endif
