/* Change a key, if the condition --if-version N or --create allows it. */
#include "condition.h"

#include <inttypes.h>
#include <string.h>
#include "../../../cluster/cluster.h"
#include "../../core/failed.h"
#include "../../core/output.h"

int ctl_condition_take(struct ctl *ctl, const char *key, struct cluster_condition *c)
{
	const char *version = ctl_args_option(&ctl->args, OPT_IF_VERSION);
	const char *create = ctl_args_option(&ctl->args, OPT_CREATE);

	*c = (struct cluster_condition){.is_set = version != NULL || create != NULL};
	if (version != NULL && create != NULL)
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: --create and --if-version cannot be used together", key);
	return ctl_take_number(ctl, OPT_IF_VERSION, &c->version);
}

int ctl_finish_change(struct ctl *ctl, const char *key, int code, const struct fs_result *result,
                      const struct cluster_condition *only_if)
{
	json_t *o;

	if (code == RFS_EPRECONDITION && only_if->version == 0)
		return ctl_error(ctl, CTL_NO, "%s: already exists, at version %" PRIu64, key,
		                 result->attr.version);
	if (code == RFS_EPRECONDITION && !result->has_attr)
		return ctl_error(ctl, CTL_NO,
		                 "%s: does not exist, so it is not at version %" PRIu64, key,
		                 only_if->version);
	if (code == RFS_EPRECONDITION)
		return ctl_error(ctl, CTL_NO,
		                 "%s: nothing was changed, because the version of this key is "
		                 "%llu, not %llu. Another client may have changed it",
		                 key, (unsigned long long)result->attr.version,
		                 (unsigned long long)only_if->version);
	if (code != 0)
		return ctl_failed(ctl, key, code, true);
	if (ctl->args.json) {
		o = json_pack("{s:I}", "index", (json_int_t)result->index);
		ctl_json_set_bytes(o, "key", key, strlen(key));
		ctl_json_print(o);
	}
	return CTL_DONE;
}
