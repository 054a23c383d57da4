/* Decides whether `raftctl leave` deletes or renames the data of a host. */
#include "leave_plan.h"

bool leave_deletes_data(struct leave_facts f, bool is_confirmed)
{
	if (f.state == HOST_REMOVED ||
	    /* In these two states, an earlier `raftctl leave` was interrupted after it had decided whether to delete
	     * the data. Keep that decision. */
	    f.state == HOST_ABANDONED)
		return f.state == HOST_REMOVED;
	return is_confirmed && !f.is_clone && !f.is_revoked && !f.may_have_only_copy;
}

const char *leave_describe(struct leave_facts f)
{
	if (leave_deletes_data(f, false))
		return "deletes the data and the keys of the host";
	if (leave_deletes_data(f, true))
		return "deletes the data and the keys of the host if the cluster confirms that the "
		       "host is removed. Otherwise the data and the keys are only renamed";
	return "renames the data and the keys of the host, and deletes nothing";
}
