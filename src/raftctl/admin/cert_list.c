/* cert list: prints the hosts and services that may connect to the cluster. */
#include "cmd_cert.h"

#include <inttypes.h>
#include <time.h>
#include "../../model/access.h"
#include "../core/survey.h"
#include "admin.h"
#include "cmd_token.h"

void cert_warn_of_old(const struct ctl *ctl, const struct roster *r)
{
	SCOPED(buf_free) struct buf names = {0};

	if (roster_name_old_certs(r, &names))
		ctl_warn(ctl,
		         "these certificates were issued by an old certificate authority: %s\n"
		         "They still work, but their owners trust anyone who has the old "
		         "authority's key, such as a removed node. For each certificate, run "
		         "'raftctl cert renew DIR' on its host.",
		         (const char *)names.data);
}

static void put_host(const struct roster *r, const struct roster_host *h, const char *groups,
                     struct buf *cells, json_t *list)
{
	const char *kind = h->is_service ? "service" : "host";
	bool is_old = roster_has_old_cert(r, h);
	const struct shown_date date = shown_date(h->cert_expires_s);

	buf_printf(cells, "%s\t%s\t", h->name, cert_role_label(h->role, h->is_witness));
	if (h->role == CERT_NODE)
		buf_printf(cells, "%" PRIu64 "\t%s\t", h->node_id, h->address);
	else
		buf_printf(cells, "-\t-\t");
	buf_printf(cells, "%s\t%s\t%.10s%s\n", h->ephemeral_s != 0 ? "ephemeral" : kind,
	           groups[0] != '\0' ? groups : "-", h->is_service ? date.text : "-",
	           is_old                                             ? " (old authority)"
	           : h->is_service && h->cert_expires_s <= time(NULL) ? " (expired)"
	                                                              : "");
	(void)json_array_append_new(
	        list, json_pack("{s:s, s:s, s:o, s:s?, s:s, s:s, s:o, s:s?, s:b, s:b}", "name",
	                        h->name, "role", cert_role_label(h->role, h->is_witness), "node",
	                        ctl_json_id(h->node_id), "address",
	                        h->role == CERT_NODE ? h->address : NULL, "public_key", h->key,
	                        "kind", kind, "groups", ctl_json_groups(groups), "expires",
	                        h->is_service ? date.text : NULL, "old_authority", is_old,
	                        "ephemeral", h->ephemeral_s != 0));
}

int cert_list_run(struct ctl *ctl)
{
	struct access_table *rights = NULL;
	struct buf cells = {0}, groups = {0};
	struct roster r;
	json_t *list;
	int status = ctl_admin_roster(ctl, &(struct wire_admin){.kind = WIRE_ADMIN_ROSTER}, &r);

	if (status != CTL_DONE)
		return status;
	status = cert_get_rights(ctl, &rights);
	if (status == CTL_DONE) {
		list = json_array();
		buf_printf(&cells, "name\trole\tnode\taddress\tkind\tgroups\texpires\n");
		for (size_t i = 0; i < r.n_hosts; i++) {
			buf_clear(&groups);
			ctl_put_groups(rights, &r.hosts[i], &groups);
			put_host(&r, &r.hosts[i], (const char *)groups.data, &cells, list);
		}
		ctl_print_table(ctl, json_pack("{s:o}", "certificates", list), &cells);
		if (!ctl->args.json)
			cert_warn_of_old(ctl, &r);
	}
	buf_free(&groups);
	access_free(rights);
	roster_free(&r);
	return status;
}
