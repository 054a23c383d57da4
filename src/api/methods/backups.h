/* The backups that this node is sending to clients of the API. method_snapshot() begins one. */
#ifndef RFS_API_BACKUPS_H
#define RFS_API_BACKUPS_H

#include "../exchange/api_priv.h"

/* Ask the replica for further chunks of each backup whose client has accepted the earlier chunks. */
void api_backups_work(struct api *a);
/* Pass a chunk that the replica has read on to the backup's client. Never calls back into the replica. */
void api_backups_take_part(struct api *a, const struct wire_backup_part *part);

#endif
