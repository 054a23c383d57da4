/* cert revoke: makes the cluster refuse the certificate of a host or a service. */
#include "cmd_cert.h"

#include "../../model/access.h"
#include "admin.h"

/* Revoking a certificate deletes its access rules, so the user must confirm that. A new certificate with the same name
 * does not inherit the rules, because they refer to the old key. */
int cert_revoke_run(struct ctl *ctl, const char *name)
{
	struct access_table *rights = NULL;
	const struct roster_host *h;
	struct roster r;
	int status = ctl_admin_roster(ctl, &(struct wire_admin){.kind = WIRE_ADMIN_ROSTER}, &r);

	if (status != CTL_DONE)
		return status;
	h = roster_find_name(&r, name);
	if (h != NULL && h->role != CERT_NODE)
		status = cert_get_rights(ctl, &rights);
	if (rights != NULL)
		status = ctl_confirm_lost_rules(ctl, rights, access_id_of_key(h->key), "revoking",
		                                h->name);
	access_free(rights);
	roster_free(&r);
	return status == CTL_DONE ? ctl_revoke(ctl, WIRE_ADMIN_CERT_REVOKE, name) : status;
}
