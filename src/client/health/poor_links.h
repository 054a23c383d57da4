/* The links between nodes that have had a fault in the last quarter of an hour, according to the nodes' reports. */
#ifndef RFS_CLIENT_HEALTH_POOR_LINKS_H
#define RFS_CLIENT_HEALTH_POOR_LINKS_H

#include "view.h"

struct poor_link {
	const struct view_node *a, *b;
	struct wire_link report; /* the worse of the reports of the two ends */
};

/* Advance `l`, which begins as zeros, to the next poor link. Returns false after the last one. */
bool poor_links_next(const struct view *v, struct poor_link *l);
/* Append a sentence such as "the link between node 1 and node 2 loses packets (about 20 %)". */
void poor_link_describe(const struct poor_link *l, struct buf *out);

#endif
