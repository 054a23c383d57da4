/* Runs 'raftctl backups'. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../backup/backup_order.h"
#include "../../host/backups/host_backup_files.h"
#include "../../host/backups/host_backup_job.h"
#include "../../host/backups/host_backup_policy.h"
#include "../../host/backups/host_backups.h"
#include "../../host/programs/host_command.h"
#include "../../host/state/old_data.h"
#include "../core/backup_options.h"
#include "../core/output.h"
#include "../host/on_host.h"
#include "run.h"

static void print_settings(const struct host *h, const struct backup_plan *plan)
{
	const char *keys = (const char *)plan->recipients.data;
	struct wire_backup_report report;

	dialog_report(h->dialog, "daily backups: %s\ndirectory: %s\nkeep: %" PRIu64,
	              plan->enabled_s != 0 ? "on" : "off", plan->dir, plan->keep);
	if (plan->with_history)
		dialog_report(h->dialog, "includes the history");
	if (plan->recipients.len == 0)
		dialog_report(h->dialog, "not encrypted");
	for (size_t at = 0, len; at < plan->recipients.len; at += len + 1) {
		len = strcspn(keys + at, "\n");
		dialog_report(h->dialog, "encrypted to: %.*s", (int)len, keys + at);
	}
	host_backups_read_report(h, &report);
	if (report.error[0] != '\0')
		dialog_report(h->dialog, "the last attempt, at %s, failed: %s",
		              shown_local_date((int64_t)(report.tried_s * 1000000000u)).text,
		              report.error);
	if (plan->target.remote[0] != '\0')
		dialog_report(h->dialog,
		              "copied to: %s%s%s\n"
		              "rclone configuration: %s",
		              plan->target.remote,
		              plan->target.is_write_once ? ", which must delete old copies itself"
		                                         : "",
		              plan->target.allows_plain ? ", even if not encrypted" : "",
		              plan->target.config);
	if (report.copy.error[0] != '\0')
		dialog_report(h->dialog, "the last copy failed: %s", report.copy.error);
}

/* Print the cluster-wide backup settings that differ from the defaults, and whether this host follows or overrides
 * them. */
static void print_policy(const struct host *h, const struct backup_plan *plan,
                         const struct backup_policy *policy)
{
	static const char own[] = "this host has its own setting",
	                  follows[] = "this host uses that setting";

	if (policy->keep != BACKUP_DEFAULT_KEEP)
		dialog_report(h->dialog, "the cluster keeps %s; %s",
		              text_count(policy->keep, "backup", "backups").text,
		              plan->has_own_keep ? own : follows);
	if (policy->recipients.len > 0)
		dialog_report(h->dialog, "the cluster encrypts backups; %s",
		              plan->has_own_keys ? own : follows);
}

static void print_files(const struct host *h, const struct backup_plan *plan,
                        const struct backup_list *list)
{
	for (size_t i = list->n; i-- > 0;) {
		dialog_report(h->dialog, "%10s  %s/%s", shown_size(list->at[i].bytes).text,
		              plan->dir, list->at[i].text);
	}
}

static void warn_of_plain_files(const struct host *h, const struct backup_plan *plan,
                                const struct backup_list *list)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++)
		n += !list->at[i].is_encrypted;
	if (n > 0 && plan->recipients.len > 0)
		dialog_report(h->dialog,
		              "warning: %s in %s %s not encrypted. Older backups remain until "
		              "new ones replace them or you delete them",
		              text_count(n, "older backup", "older backups").text, plan->dir,
		              n == 1 ? "is" : "are");
}

static int show_backups(const struct host *h, bool only_warnings, struct rfs_err *err)
{
	struct backup_list list = {0};
	char maker[HOST_MAKER_BYTES];
	struct backup_plan plan;
	struct backup_policy policy;
	const bool is_known =
	        only_warnings ? host_policy_load(h, &policy) : host_policy_refresh(h, &policy);
	int rc = host_backups_load(h, &plan, err);

	backup_plan_follow(&plan, &policy);
	if (rc == 0 && !only_warnings) {
		print_settings(h, &plan);
		print_policy(h, &plan, &policy);
		if (!is_known)
			dialog_report(h->dialog, "the cluster-wide backup settings are unknown");
	}
	buf_free(&policy.recipients);
	if (rc == 0 && (rc = host_backup_maker(h, maker, err)) == 0)
		rc = backup_dir_list(plan.dir, maker, &list, err);
	if (!only_warnings) {
		backup_order_sort(plan.dir, &list, -1);
		print_files(h, &plan, &list);
	}
	warn_of_plain_files(h, &plan, &list);
	if (rc == 0 || rc == -ENOENT)
		old_data_print_backups(h, plan.dir);
	free(list.at);
	buf_free(&plan.recipients);
	return rc == -ENOENT ? 0 : rc;
}

static int manage_backups(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	const struct ctl_subcommand *sub = ctl_find_subcommand(&ctl->args);
	int rc;

	if (host_find(h, err) != 0)
		return err->code;
	if (!host_has_data(h))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "only hosts with a node make daily backups, and witnesses do "
		                   "not. 'raftctl status' shows where the newest backup is");
	if (sub == NULL)
		return show_backups(h, false, err);
	if (h->state != HOST_READY)
		return rfs_err_set(err, -EBUSY,
		                   "this host is still joining or leaving its cluster");
	if (sub->variant == BACKUPS_NOW)
		return host_backup_run(h, err) == 0 ? 0 : rfs_err_prefix(err, "backup");
	if (host_lock(h, err) != 0)
		return err->code;
	rc = host_backups_switch(h, h->choices.backups, sub->variant == BACKUPS_ON, true, err);
	return rc == 0 ? show_backups(h, true, err) : rc;
}

int run_backups(struct ctl *ctl)
{
	if (ctl_has_option(ctl, OPT_ENCRYPT_TO) && ctl_has_option(ctl, OPT_NO_ENCRYPTION))
		return ctl_usage_error(ctl, "use either --encrypt-to or --no-encryption", NULL);
	if (ctl_has_option(ctl, OPT_WITH_HISTORY) && ctl_has_option(ctl, OPT_NO_HISTORY))
		return ctl_usage_error(ctl, "use either --with-history or --no-history", NULL);
	if (ctl_has_option(ctl, OPT_COPY_TO) && ctl_has_option(ctl, OPT_NO_COPY))
		return ctl_usage_error(ctl, "use either --copy-to or --no-copy", NULL);
	if (ctl_has_option(ctl, OPT_FOR_CLUSTER) && !ctl_has_option(ctl, OPT_ENCRYPT_TO) &&
	    !ctl_has_option(ctl, OPT_NO_ENCRYPTION) && !ctl_has_option(ctl, OPT_BACKUP_KEEP))
		return ctl_usage_error(
		        ctl, "--for-cluster needs --encrypt-to, --no-encryption or --backup-keep",
		        NULL);
	return ctl_run_on_host(ctl, manage_backups);
}
