/* Warns of certificates from a replaced certificate authority. */
#include "cert_removal.h"

void cert_warn_of_old(const struct ctl *ctl, const struct roster *r)
{
	struct buf names = {0};

	if (roster_name_old_certs(r, &names))
		ctl_warn(ctl,
		         "these certificates were issued by an old certificate authority: %s\n"
		         "They still work, but their owners trust anyone who has the old "
		         "authority's key, such as a removed node. For each certificate, run "
		         "'raftctl cert renew DIR' on its host.",
		         (const char *)names.data);
	buf_free(&names);
}
