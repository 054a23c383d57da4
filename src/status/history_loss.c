/* Words the warning that the history has lost versions. */
#include "history_loss.h"

#include <stdio.h>
#include "../base/minmax.h"
#include "../base/shell_line.h"
#include "../model/shown.h"

struct history_loss history_loss_of(const struct past_status *st)
{
	const uint64_t enough = max_u64(st->lost_bytes, st->bytes_max) * 2;
	const struct shell_arg bytes =
	        shell_format("%lluM", (unsigned long long)(enough >> 20) + 1);
	struct history_loss loss;

	(void)snprintf(loss.what, sizeof(loss.what),
	               "the command or script of %s has removed or overwritten %s. That is too "
	               "much for the history or for a directory's share of it, so some old "
	               "contents were not kept",
	               shown_local_date(st->lost_ns).text, shown_size(st->lost_bytes).text);
	(void)snprintf(loss.command, sizeof(loss.command), "%.63s",
	               SHELL_LINE("raftctl", "history", "set", "--bytes", bytes.text).text);
	return loss;
}
