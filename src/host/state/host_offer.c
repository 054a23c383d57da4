/* When `raftctl init`, `join`, `leave` or a similar command fails, it can suggest a command below its error message.
 * This file builds these suggestions. */
#include "host_offer.h"

#include <string.h>
#include "../../datadir/paths.h"
#include "host_cluster.h"

void host_add_data_dir(struct shell_line *command, const struct host *h)
{
	if (strcmp(h->data_dir, HOST_DEFAULT_DATA_DIR) != 0)
		SHELL_ADD(command, "--data-dir", h->data_dir);
}

void host_suggest(const struct host *h, const char *command, const char *fmt, ...)
{
	struct failure offer = {0};
	va_list ap;

	va_start(ap, fmt);
	(void)failure_voffer(&offer, -EAGAIN, command, fmt, ap); /* escapes the explanation */
	va_end(ap);
	dialog_report(h->dialog, "%s:\n  %s", offer.text, command);
	failure_free(&offer);
}

int host_offer(const struct host *h, struct shell_line command, const struct rfs_err *err)
{
	buf_clear(&h->caller->next_command);
	buf_printf(&h->caller->next_command, "    %s\n", command.text);
	return err->code;
}

int host_offer_leave(const struct host *h, const struct host *leaving, const char *option,
                     const struct rfs_err *err)
{
	const bool is_clone = option != NULL && strcmp(option, "--clone") == 0;

	buf_clear(&h->caller->next_command);
	buf_printf(&h->caller->next_command, "    # %s\n    %s\n",
	           leave_describe(host_get_leave_facts(leaving, is_clone)),
	           SHELL_LINE("raftctl", "leave", option, "--data-dir", leaving->data_dir).text);
	return err->code;
}

bool host_may_have_only_copy(const char *node_dir)
{
	return datadir_is_diverged(node_dir) || datadir_has_other_side(node_dir);
}

struct leave_facts host_get_leave_facts(const struct host *h, bool is_clone)
{
	return (struct leave_facts){
	        .state = h->state,
	        .is_clone = is_clone,
	        .is_revoked = host_is_revoked(h),
	        .may_have_only_copy = machine_has(h, ITEM_ONLY_COPY),
	};
}
