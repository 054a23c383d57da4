/* Prints the failures of cluster/explain.h. */
#include "failed.h"

int ctl_failed(struct ctl *ctl, const char *key, int code, bool is_change)
{
	struct failure f = {0};

	(void)cluster_explain(ctl->cluster, key, code, is_change, &f);
	return ctl_report(ctl, &f);
}

int ctl_past_failed(struct ctl *ctl, const char *key, int code, bool is_change)
{
	struct failure f = {0};

	(void)cluster_explain_history(ctl->cluster, key, code, is_change, &f);
	return ctl_report(ctl, &f);
}

int ctl_refuse_role(const struct ctl *ctl, const char *what, enum cert_role needed)
{
	struct failure f = {0};

	(void)cluster_refuse_role(ctl->cluster, what, needed, &f);
	return ctl_report(ctl, &f);
}

int ctl_refuse_right(const struct ctl *ctl, const char *what, enum access_level needed,
                     const char *key)
{
	struct failure f = {0};

	(void)cluster_refuse_right(ctl->cluster, what, needed, key, &f);
	return ctl_report(ctl, &f);
}

int ctl_get_rights(struct ctl *ctl, struct own_rights *r, const char *prefix)
{
	struct failure f = {0};

	(void)own_rights_get_for_prefix(ctl->cluster, r, prefix, ctl->args.command->name, &f);
	return ctl_report(ctl, &f);
}
