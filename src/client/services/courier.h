/* Carries reports between the sides of a split (src/roster/split_report.h), which may not reach each other. Also brings
 * the client back to the nodes that its own side has left out, if these continue after all. */
#ifndef RFS_CLIENT_COURIER_H
#define RFS_CLIENT_COURIER_H

#include "../links/link.h"

struct courier {
	struct client_core *core;
	struct links *links;

	char home[CLIENT_NAME_BYTES]; /* a node whose side has recorded a split; "": none */
	bool is_calm;                 /* no node of the record is open, or may continue */
	bool awaits_home;             /* that node has not answered this round's question */
	uint64_t due_ms;
};

void courier_start(struct courier *co);
void courier_take_status(struct courier *co, const struct link *l, const struct wire_status *st);
void courier_take_answer(struct courier *co, const char *address, const struct wire_split *m);
uint64_t courier_due(const struct courier *co);
void courier_work(struct courier *co);

#endif
