/* Ends the suspended sessions whose clients have not returned. */
#include "suspensions.h"

static void start_timeout(void *suspensions, uint64_t id)
{
	struct suspensions *su = suspensions;
	const uint64_t now_ms = core_now_ms(su->core);

	switch (store_session_suspension(core_store(su->core), id)) {
	case STORE_NOT_SUSPENDED: session_table_remove(&su->table, id); break;
	case STORE_SUSPENDED: session_table_add(&su->table, id, SUSPENSION_LONG_MS, now_ms); break;
	case STORE_SUSPENDED_WITH_FILES:
	case STORE_RESUMED: session_table_add(&su->table, id, SUSPENSION_SHORT_MS, now_ms); break;
	}
}

void suspensions_load(struct suspensions *su)
{
	store_each_suspended_session(core_store(su->core), start_timeout, su);
}

void suspensions_clear(struct suspensions *su)
{
	session_table_clear(&su->table);
}

void suspensions_note_applied(struct suspensions *su, const struct fs_op *op)
{
	if (op->kind == FS_OP_SESSION_EXPIRE)
		start_timeout(su, op->session);
	else if (op->kind == FS_OP_SESSION_OPEN && (op->flags & FS_F_SUSPEND) != 0)
		start_timeout(su, op->lock_session);
}

static void propose_end(void *suspensions, uint64_t id)
{
	const struct suspensions *su = suspensions;
	struct fs_op op = {.kind = FS_OP_SESSION_EXPIRE, .session = id};

	if (store_session_suspension(core_store(su->core), id) == STORE_SUSPENDED_WITH_FILES)
		op.flags = FS_F_SUSPEND; /* only the files end now */
	changes_add_own(su->changes, &op);
}

void suspensions_expire(struct suspensions *su)
{
	session_table_each_silent(&su->table, core_now_ms(su->core), propose_end, su);
	while (su->table.n > SUSPENSIONS_MAX) {
		const uint64_t id = session_table_oldest(&su->table);

		session_table_remove(&su->table, id);
		changes_add_own(su->changes, &(struct fs_op){FS_OP_SESSION_EXPIRE, .session = id});
	}
}
