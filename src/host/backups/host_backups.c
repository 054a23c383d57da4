/* Turns the daily backups on and off, and applies what the user has chosen. */
#include "host_backups.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../backup/backup_volume.h"
#include "../../backup/kept_backups.h"
#include "../../base/clock.h"
#include "../../base/shell_line.h"
#include "../programs/host_options.h"
#include "../programs/host_runner.h"
#include "host_backup_checks.h"
#include "host_backup_copy.h"
#include "host_backup_files.h"
#include "host_backup_policy.h"

#define KEY_SHOWN_BYTES 100u
/* The settings of a host that has left its cluster without deleting its data. A restore uses them again. */
#define LEFT_PLAN_FILE BACKUP_PLAN_FILE ".left"

/* ---- the options ---- */

/* The keys given with --encrypt-to. They are read only once, because their file may be a pipe. */
static struct buf given_recipients;

static bool sets_keys(const struct backup_choices *c)
{
	return c->encrypt_to.n > 0 || c->no_encryption;
}

static int parse_dir(const struct host *h, const char *given, struct backup_plan *plan,
                     struct rfs_err *err)
{
	const char *mount;
	char dir[HOST_DIR_BYTES], path[PATH_MAX];

	if (host_resolve_dir("--backup-dir", given, dir, err) != 0)
		return err->code;
	/* Refuse a backup directory inside the mount. Also refuse one inside the data directory, because
	 * `raftctl leave` deletes files there, and the node's user can change them. The default backup directory is an
	 * exception. */
	mount = host_find_mount_around(h, dir);
	if (mount != NULL || (host_is_inside(dir, h->data_dir) &&
	                      !host_is_inside(dir, host_backups_default_dir(h, path))))
		return rfs_err_set(err, RFS_ECONFIG, "--backup-dir %s must be outside of %s and %s",
		                   dir, mount != NULL ? mount : h->mount, h->data_dir);
	plan->volume[0] = '\0';
	return host_backups_set_dir(plan, dir, err) != 0 ? err->code
	                                                 : backup_volume_check(plan, err);
}

static int apply_choices(const struct host *h, const struct backup_choices *c,
                         struct backup_plan *plan, struct rfs_err *err)
{
	if (host_parse_number("--backup-keep", c->keep, 1, BACKUP_KEEP_MAX, &plan->keep, err) != 0)
		return err->code;
	if (c->dir != NULL && parse_dir(h, c->dir, plan, err) != 0)
		return err->code;
	if (given_recipients.len == 0 &&
	    age_parse_recipients(&given_recipients, &c->encrypt_to, err) != 0)
		return err->code;
	if (c->follow_cluster)
		plan->has_own_keep = plan->has_own_keys = false;
	plan->with_history |= c->with_history;
	plan->with_history &= !c->no_history;
	plan->has_own_keep |= c->keep != NULL;
	plan->has_own_keys |= sets_keys(c);
	if (sets_keys(c))
		buf_clear(&plan->recipients);
	if (c->encrypt_to.n > 0)
		buf_printf(&plan->recipients, "%s", (const char *)given_recipients.data);
	return 0;
}

/* Implements --for-cluster: move the values that the options have set from this host's `plan` to the cluster-wide
 * `policy`. */
static void move_to_policy(const struct backup_choices *c, struct backup_plan *plan,
                           struct backup_policy *policy)
{
	if (c->keep != NULL) {
		policy->keep = plan->keep;
		plan->has_own_keep = false;
	}
	if (sets_keys(c)) {
		buf_free(&policy->recipients);
		policy->recipients = plan->recipients;
		plan->recipients = (struct buf){0};
		plan->has_own_keys = false;
	}
}

int host_backups_check_options(const struct host *h, const struct backup_choices *c,
                               struct rfs_err *err)
{
	/* Test the keys and the directory only on a new host. A host that is already set up must start even if its
	 * backups would fail; it prints a warning later. */
	const bool is_new = h->state != HOST_READY;
	struct backup_plan plan = {0};
	int rc;

	if (backup_choices_have_settings(c) && (c->mount_only || c->no_backups))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "with --mount-only or --no-backups, this host makes no backups. "
		                   "Omit --backup-dir, --backup-keep and --encrypt-to");
	rc = apply_choices(h, c, &plan, err);
	if (rc == 0 && is_new)
		rc = host_backups_check_keys(h, c, &plan.recipients, err);
	if (rc == 0 && is_new && plan.dir[0] != '\0' && !host_is_inside(plan.dir, h->data_dir))
		rc = host_backups_prepare_dir(h, plan.dir, err);
	buf_free(&plan.recipients);
	return rc;
}

/* ---- warnings about the effects of new settings ---- */

static void describe_deletions(const struct host *h, const struct backup_plan *plan,
                               struct buf *text)
{
	struct backup_list list = {0};
	struct rfs_err ignored = {0};
	char maker[HOST_MAKER_BYTES];

	if (host_backup_maker(h, maker, &ignored) == 0)
		(void)backup_dir_list(plan->dir, maker, &list, &ignored);
	if (list.n > plan->keep)
		buf_printf(text,
		           "the next backup will delete the oldest %" PRIu64
		           " of this host's %zu backups in %s",
		           list.n + 1 - plan->keep, list.n, plan->dir);
	free(list.at);
}

static void describe_dropped_keys(const struct buf *before, const struct buf *after,
                                  struct buf *text)
{
	for (size_t at = 0, len; after->len > 0 && at < before->len; at += len + 1) {
		const char *key = (const char *)before->data + at;

		len = strcspn(key, "\n");
		if (memmem(after->data, after->len, key, len + 1) == NULL)
			buf_printf(text,
			           "%sthe key %.*s%s will not be able to decrypt new backups, "
			           "because --encrypt-to replaces the previous keys",
			           text->len > 0 ? "; " : "",
			           (int)(len < KEY_SHOWN_BYTES ? len : KEY_SHOWN_BYTES), key,
			           len > KEY_SHOWN_BYTES ? "..." : "");
	}
}

/* Warn the user if the new settings will delete backups or drop an encryption key. With `may_ask`, also ask for
 * confirmation. */
static int confirm_plan(const struct host *h, const struct buf *old_keys,
                        const struct backup_plan *plan, bool may_ask, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	int rc = 0;

	describe_deletions(h, plan, &text);
	describe_dropped_keys(old_keys, &plan->recipients, &text);
	if (text.len > 0 && !may_ask)
		dialog_warn(h->dialog, "%s", (const char *)text.data);
	else if (text.len > 0 &&
	         dialog_confirm(h->dialog, NULL, "%s", (const char *)text.data) != 0)
		rc = rfs_err_set(err, -ECANCELED, "nothing was changed");
	return rc;
}

/* ---- turning on and off ---- */

static int switch_timer(const struct host *h, bool on, struct rfs_err *err)
{
	if (h->foreground)
		return 0;
	if (on)
		return host_systemctl("enable", HOST_BACKUP_TIMER, "--now", err);
	/* `systemctl disable` also fails if the package with the unit was removed. So its failure is an error only if
	 * the timer is still active. */
	return host_systemctl("disable", HOST_BACKUP_TIMER, "--now", err) != 0 &&
	                       host_systemctl("is-active", HOST_BACKUP_TIMER, NULL, NULL) == 0
	               ? err->code
	               : 0;
}

/* Keep track of backup locations that go out of use, because the backups there are never deleted. Call this before
 * saving the new `plan`. If the backup directory changes, add the old one to the list in kept_backups.h. If the
 * off-site destination changes, print a note about the old one.
 *
 * The old directory may look empty only because its disk is not mounted. So with `has_made_backup`, it is added even if
 * it is empty. */
static int note_former_places(const struct host *h, const struct backup_plan *plan,
                              bool has_made_backup, struct rfs_err *err)
{
	struct backup_plan old;
	int rc = host_backups_load(h, &old, err);

	buf_free(&old.recipients);
	if (rc == 0 && strcmp(old.dir, plan->dir) != 0 &&
	    (has_made_backup || !host_dir_is_empty(old.dir)))
		rc = kept_backups_add(h->foreground ? h->data_dir : HOST_ETC_DIR, old.dir, err);
	if (rc == 0 && old.target.remote[0] != '\0' &&
	    strcmp(old.target.remote, plan->target.remote) != 0)
		dialog_report(h->dialog, "earlier copies stay in %s until you delete them",
		              old.target.remote);
	return rc;
}

/* Save the new settings, and turn the systemd timer on or off. The timer comes last, so that no backup runs with the
 * old settings. A failure to enable the timer does not stay hidden: the node already reports that backups are on, so
 * `raftctl status` will show them as overdue. */
static int apply_plan(const struct host *h, const struct backup_choices *c,
                      struct backup_plan *plan, struct rfs_err *err)
{
	struct wire_backup_report report;
	char usual[PATH_MAX];

	host_backups_read_report(h, &report);
	report.enabled_s = plan->enabled_s;
	host_target_update_report(&report.copy, plan);
	if (c->dir != NULL && host_backups_prepare_dir(h, plan->dir, err) != 0)
		return err->code;
	if (plan->volume[0] == '\0' && strcmp(plan->dir, host_backups_default_dir(h, usual)) != 0)
		backup_volume_note(plan);
	if (note_former_places(h, plan, report.good_s != 0, err) != 0 ||
	    host_backups_save(h, plan, err) != 0 ||
	    host_backups_write_report(h, &report, NULL, err) != 0 ||
	    switch_timer(h, plan->enabled_s != 0, err) != 0)
		return err->code;
	if (plan->enabled_s == 0)
		dialog_report(h->dialog, "daily backups are off on this host");
	else
		dialog_report(h->dialog,
		              "daily backups go to %s, %s; the newest %" PRIu64 " are kept",
		              plan->dir, plan->recipients.len > 0 ? "encrypted" : "not encrypted",
		              plan->keep);
	if (!h->foreground && plan->enabled_s != 0 &&
	    (host_is_inside(plan->dir, "/tmp") || host_is_inside(plan->dir, "/dev")))
		dialog_report(h->dialog,
		              "warning: a reboot may delete %s, and backups would then fail",
		              plan->dir);
	if (c->with_history)
		dialog_report(
		        h->dialog,
		        "this host's backups include the history. A value that 'raftctl destroy' "
		        "removes stays in the earlier backups and their copies");
	if (report.copy.enabled_s != 0)
		dialog_report(h->dialog, "this host copies each backup to %s", plan->target.remote);
	if (c->for_cluster)
		dialog_report(h->dialog,
		              "from their next backup on, all hosts use these keys and keep this "
		              "many backups, unless they have their own settings. --copy-to "
		              "applies only to this host");
	else if (c->encrypt_to.n > 0)
		dialog_report(h->dialog,
		              "the keys apply only to this host. To set them for all hosts: "
		              "raftctl backups on --for-cluster --encrypt-to RECIPIENT");
	else if (c->has_identity && plan->enabled_s != 0 && plan->recipients.len == 0)
		dialog_report(h->dialog,
		              "warning: the new backups are not encrypted. To encrypt them: "
		              "raftctl backups on --encrypt-to RECIPIENT");
	return 0;
}

/* Get the cluster-wide backup settings. Asking the nodes can take time, so a host that is merely restarting uses its
 * saved copy. `is_typed` means that the user ran `raftctl backups on`, in which case the nodes are always asked. */
static void learn_policy(const struct host *h, bool is_typed, struct backup_policy *policy)
{
	if (host_policy_load(h, policy) && !is_typed && h->state == HOST_READY)
		return;
	buf_free(&policy->recipients);
	if (!host_policy_refresh(h, policy))
		dialog_report(h->dialog,
		              "the cluster's backup settings are not known yet; the next backup "
		              "will fetch them");
}

/* Apply the options to `plan` and `policy`, and check the result. Nothing is saved. */
static int change_plan(const struct host *h, const struct backup_choices *c,
                       struct backup_plan *plan, struct backup_policy *policy, bool may_ask,
                       struct rfs_err *err)
{
	SCOPED(buf_free) struct buf old_keys = {0};
	int rc;

	backup_plan_follow(plan, policy);
	if (plan->recipients.len > 0)
		buf_printf(&old_keys, "%s", (const char *)plan->recipients.data);
	rc = apply_choices(h, c, plan, err);
	if (c->for_cluster)
		move_to_policy(c, plan, policy);
	backup_plan_follow(plan, policy);
	if (rc == 0 && (rc = host_backups_check_keys(h, c, &plan->recipients, err)) != 0 &&
	    !may_ask && !plan->has_own_keys) {
		/* This host cannot encrypt to the cluster's keys. During the host's setup, that is only a warning. The
		 * backups are turned on anyway, so that each failed backup is reported. */
		dialog_report(h->dialog, "warning: %s", err->msg);
		rc = 0;
	}
	if (rc != 0)
		return rc;
	if (may_ask && (rc = host_target_choose(h, c, plan, err)) != 0)
		return rc;
	return confirm_plan(h, &old_keys, plan, may_ask, err);
}

int host_backups_switch(const struct host *h, const struct backup_choices *c, bool on, bool may_ask,
                        struct rfs_err *err)
{
	struct backup_policy policy = {0};
	struct backup_plan plan;
	int rc = host_backups_load(h, &plan, err);

	/* A host that is being set up has no backup of its new cluster, so none is overdue yet. */
	if (!on || plan.enabled_s == 0 || h->state != HOST_READY)
		plan.enabled_s = on ? clock_real_ns() / 1000000000u : 0;
	if (rc == 0 && c->for_cluster)
		rc = host_policy_fetch(h, h->timeout_ms, &policy, err);
	else if (rc == 0 && on)
		learn_policy(h, may_ask, &policy);
	if (rc == 0 && on)
		rc = change_plan(h, c, &plan, &policy, may_ask, err);
	if (rc == 0 && c->for_cluster && c->encrypt_to.n > 0 && !c->is_sure)
		rc = host_backups_check_other_hosts(h, err);
	if (rc == 0 && c->for_cluster)
		rc = host_policy_publish(h, &policy, err);
	if (rc == 0)
		rc = apply_plan(h, c, &plan, err);
	buf_free(&policy.recipients);
	buf_free(&plan.recipients);
	return rc;
}

/* Enable the systemd timer if the settings say that backups are on. That is needed after `apt purge`, which disables
 * the timer, but keeps the settings. */
static void enable_timer_again(const struct host *h)
{
	struct backup_policy policy = {0};
	struct backup_plan plan;
	struct rfs_err err = {0};

	if (host_backups_load(h, &plan, &err) != 0 ||
	    (plan.enabled_s != 0 && switch_timer(h, true, &err) != 0))
		dialog_report(h->dialog, "warning: cannot start the daily backups: %s", err.msg);
	else if (plan.enabled_s != 0)
		learn_policy(h, false, &policy);
	buf_free(&policy.recipients);
	buf_free(&plan.recipients);
}

static void switch_or_warn(const struct host *h, const struct backup_choices *c, bool on)
{
	struct rfs_err err = {0};

	if (host_backups_switch(h, c, on, false, &err) != 0)
		dialog_report(h->dialog,
		              "warning: cannot set up the daily backups: %s. To try again, run "
		              "'%s' with your options",
		              err.msg, SHELL_LINE("raftctl", "backups", on ? "on" : "off").text);
}

/* Continue with the settings that the host had before `raftctl leave`. The new cluster deletes and overwrites no backup or
 * copy of the old one, because their file names differ in the cluster's name or id (backup_dir.h). */
static void set_up_after_restore(const struct host *h, const struct backup_choices *c)
{
	char left[PATH_MAX], path[PATH_MAX];
	struct backup_plan plan;
	bool was_off;

	if (rename(host_config_path(h, LEFT_PLAN_FILE, left),
	           host_config_path(h, BACKUP_PLAN_FILE, path)) == 0)
		dialog_report(h->dialog, "this host keeps its earlier backup settings");
	was_off = host_backups_load(h, &plan, &(struct rfs_err){0}) == 0 &&
	          access(path, F_OK) == 0 && plan.enabled_s == 0;
	buf_free(&plan.recipients);
	switch_or_warn(h, c, !c->no_backups && (!was_off || backup_choices_have_settings(c)));
	if (plan.target.remote[0] == '\0')
		dialog_report(h->dialog,
		              "this host does not copy its backups off-site, and no alert reports "
		              "that. To copy them, run: raftctl backups on --copy-to NAME:PATH");
}

void host_backups_set_up(const struct host *h, const struct backup_choices *c)
{
	char path[PATH_MAX];

	if (h->choices.backup != NULL && h->state != HOST_READY) {
		set_up_after_restore(h, c);
		return;
	}
	(void)unlink(host_config_path(h, LEFT_PLAN_FILE, path));
	if (!host_has_data(h))
		return;
	if (!c->no_backups && !backup_choices_have_settings(c) &&
	    access(host_config_path(h, BACKUP_PLAN_FILE, path), F_OK) == 0)
		enable_timer_again(h);
	else
		switch_or_warn(h, c, !c->no_backups);
}

/* Tell the user that the backups in `dir` stay. Add `dir` to the list in kept_backups.h, so that commands still find
 * them when the user asks for the backup "latest". If there is no list yet, the default directory is not added, because
 * it is searched anyway. */
static void keep_backups(const struct host *h, const char *dir)
{
	struct rfs_err err = {0};
	char path[PATH_MAX];

	dialog_report(h->dialog, "kept the backups in %s; delete them when you no longer need them",
	              dir);
	if (strcmp(dir, host_backups_default_dir(h, path)) == 0 &&
	    access(host_config_path(h, KEPT_BACKUPS_FILE, path), F_OK) != 0)
		return;
	if (kept_backups_add(h->foreground ? h->data_dir : HOST_ETC_DIR, dir, &err) != 0)
		dialog_report(h->dialog, "warning: \"latest\" will not find these backups: %s",
		              err.msg);
}

void host_backups_remove(const struct host *h)
{
	struct backup_plan plan;
	struct rfs_err ignored;
	char path[PATH_MAX], left[PATH_MAX];

	if (!host_has_data(h))
		return;
	(void)switch_timer(h, false, &ignored);
	if (!h->foreground) {
		(void)host_systemctl("stop", HOST_BACKUP_SERVICE, NULL, NULL);
		(void)host_systemctl("reset-failed", HOST_BACKUP_SERVICE, NULL, NULL);
	}
	/* Call keep_backups() only if the settings file still exists. If `raftctl leave` is run a second time, that
	 * file is gone, and plan.dir is the default directory instead of the one that was used. */
	if (host_backups_load(h, &plan, &ignored) == 0 && !host_dir_is_empty(plan.dir) &&
	    access(host_config_path(h, BACKUP_PLAN_FILE, path), F_OK) == 0)
		keep_backups(h, plan.dir);
	buf_free(&plan.recipients);
	if (h->state == HOST_ABANDONED)
		(void)rename(host_config_path(h, BACKUP_PLAN_FILE, path),
		             host_config_path(h, LEFT_PLAN_FILE, left));
	(void)unlink(host_config_path(h, BACKUP_PLAN_FILE, path));
	(void)unlink(host_config_path(h, BACKUP_POLICY_FILE, path));
}
