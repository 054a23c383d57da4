/* Receives backups that a node streams to the client. Implements client_backup(). */
#ifndef RFS_CLIENT_BACKUP_H
#define RFS_CLIENT_BACKUP_H

#include "../nodes/chosen_node.h"
#include "../nodes/leader.h"

struct client_backups {
	struct client_core *core;
	const struct links *links;
	const struct leader *leader;
	const struct chosen *chosen;
	struct client_backup *list;
};

struct client_backup *backup_start(struct client_backups *all, uint64_t min_index,
                                   uint64_t timeout_ms, client_backup_cb cb, void *ctx);
void backup_take_part(struct client_backups *all, struct link *l,
                      const struct wire_backup_part *part);
void backup_link_lost(struct client_backups *all, const struct link *l, const struct rfs_err *why);
void backup_work(struct client_backups *all);
uint64_t backup_due(const struct client_backups *all);
/* End all backups. The next backup_work() frees them. */
void backup_end_all(struct client_backups *all);

#endif
