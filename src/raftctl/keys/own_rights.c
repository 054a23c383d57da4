/* Gets the table of rights from the cluster. */
#include "own_rights.h"

#include <errno.h>
#include <stdlib.h>
#include "call.h"

int own_rights_get(struct ctl *ctl, struct own_rights *r)
{
	struct ctl_call call = {0};
	int rc = ctl_do(ctl, &call, &(struct fs_op){.kind = FS_OP_ACCESS_GET});

	*r = (struct own_rights){0};
	if (rc == 0 || rc == -EOPNOTSUPP) {
		r->table = access_decode(call.data.data, call.data.len);
		rc = r->table != NULL ? 0 : RFS_EPROTO;
	}
	if (rc == 0) {
		r->id = call.result.value;
		r->view = ctl_is_limited(ctl) ? access_view_new(r->table, r->id) : NULL;
	}
	ctl_call_end(&call);
	return rc;
}

void own_rights_free(struct own_rights *r)
{
	free(r->view);
	access_free(r->table);
	*r = (struct own_rights){0};
}
