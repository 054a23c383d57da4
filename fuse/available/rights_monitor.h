/* Follows the rights of this host for the saved copy, by the events of the saver's watch. */
#ifndef RFS_FUSE_AVAILABLE_RIGHTS_MONITOR_H
#define RFS_FUSE_AVAILABLE_RIGHTS_MONITOR_H

#include "../own_rights.h"
#include "copy_rights.h"

struct rights_monitor {
	struct copy_rights rights; /* the latest known ones */

	/* Only for rights_monitor.c: */
	struct rights_query query;
	bool must_ask;         /* at the next message of the watch */
	uint64_t event_index;  /* of the latest change of rights; 0: none */
	uint64_t answer_index; /* of the first answer after that change; 0: none yet */
	void (*on_answer)(void *ctx, bool has_changed);
	void *ctx;
};

/* `on_answer` is called when m->rights is current again. Borrows `c` until rights_monitor_free(). */
void rights_monitor_init(struct rights_monitor *m, struct client *c,
                         void (*on_answer)(void *ctx, bool has_changed), void *ctx);
void rights_monitor_free(struct rights_monitor *m);

/* The watch has ended. Ask for the rights when a new one has begun. */
void rights_monitor_reset(struct rights_monitor *m);
/* Call this for each message of the watch. Returns true if the host may have had rights in between
 * that it has never seen. The nodes may then have hidden events from it. */
bool rights_monitor_take_events(struct rights_monitor *m, const struct wire_events *ev);
bool rights_monitor_is_current(const struct rights_monitor *m);

#endif
