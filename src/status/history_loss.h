/* The warning that old file versions were dropped from the history, which several commands show. */
#ifndef RFS_STATUS_HISTORY_LOSS_H
#define RFS_STATUS_HISTORY_LOSS_H

#include "../wire/codec.h"

struct history_loss {
	char what[256];   /* describes the loss */
	char command[64]; /* prevents further losses */
};

/* st->lost_ns must be set. */
struct history_loss history_loss_of(const struct past_status *st);

#endif
