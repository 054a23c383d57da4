/* Backups: `raftctl backup` receives the whole state machine as a stream of chunks. */
#ifndef RFS_REPLICA_BACKUPS_H
#define RFS_REPLICA_BACKUPS_H

#include "chunks.h"
#include "../clients/client.h"

struct backups;

struct backups *backups_new(struct core *core, const struct changes *changes);
void backups_free(struct backups *bs); /* after backups_end_all() */

/* Handle the message with which a client begins, continues or stops a backup. `busy`: this node is
 * receiving a snapshot, and therefore cannot begin a backup. */
void backups_handle(struct backups *bs, struct replica_client *c, const struct wire_backup *ask,
                    bool busy);
void backups_client_lost(struct backups *bs, const struct replica_client *c);
/* End all backups and send the reason to the clients. */
void backups_end_all(struct backups *bs, int code, const char *why);
/* At the end of each turn: send more chunks, and end the backups of silent clients. */
void backups_work(struct backups *bs);

#endif
