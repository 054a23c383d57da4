/* Checks and installs a new table of access rules. */
#include "new_rights.h"

#include <errno.h>
#include "../../watch_backlog.h"
#include "../../inodes/zones.h"
#include "../../lifetime/load.h"
#include "../../names/report.h"

int store_rights_check_limits(struct access_table *draft)
{
	SCOPED(buf_free) struct buf encoded = {0};
	size_t zones = 0, bytes;

	for (size_t i = 0; i < draft->n_dirs; i++)
		zones += draft->dirs[i].zone != 0;
	access_encode(draft, &encoded);
	bytes = encoded.len - draft->former_bytes.len;
	return zones > ACCESS_ZONES_MAX || bytes > ACCESS_TABLE_BYTES_MAX ? -EUSERS : 0;
}

void store_rights_install(struct store *s, const struct buf *encoded)
{
	struct store_inode root;

	if (store_inode_load(s, FS_ROOT_INO, STORE_FAILED, &root) != 0)
		return;
	store_zones_replace(s, encoded);
	store_history_note_new_zones(s);
	store_emit(s, &root, (struct store_change){.kind = STORE_CHANGE_RIGHTS, .is_silent = true});
}
