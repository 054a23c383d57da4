/* Implements client_watch(): subscribes to changes of files, and receives the events about them. */
#ifndef RFS_CLIENT_WATCH_H
#define RFS_CLIENT_WATCH_H

#include "../nodes/chosen_node.h"
#include "../nodes/crowd.h"

struct client_watches {
	struct client_core *core;
	const struct links *links;
	const struct leader *leader;
	struct crowd *crowd;
	const struct chosen *chosen;
	struct client_watch *list;
};

struct client_watch *watch_start(struct client_watches *all, const struct client_watch_opts *opts,
                                 client_watch_cb cb, void *ctx);
void watch_take_events(struct client_watches *all, struct link *l, const struct wire_events *ev);
void watch_link_lost(struct client_watches *all, const struct link *l);
/* Report to each watch that the cluster was rolled back to an older state (seen.h). The watches continue after the log
 * entry `index`. */
void watch_go_back(struct client_watches *all, uint64_t index);
bool watch_has_background(const struct client_watches *all);
void watch_work(struct client_watches *all);
uint64_t watch_due(const struct client_watches *all);
/* End all watches. The next watch_work() frees them. */
void watch_end_all(struct client_watches *all);

#endif
