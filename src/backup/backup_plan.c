/* Reads and formats the settings of the daily backups. */
#include "backup_plan.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>
#include "rclone.h"

/* ---- public keys ---- */

static bool parse_keys(struct buf *recipients, const json_t *keys)
{
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const char *key = json_string_value(json_array_get(keys, i));

		if (key == NULL || key[0] == '\0')
			return false;
		buf_printf(recipients, "%s\n", key);
	}
	return json_is_array(keys);
}

/* Add the public keys to the JSON object `root`, free the object, and return it as text. Returns NULL if a key is not
 * UTF-8. */
static char *format_with_keys(json_t *root, const struct buf *recipients)
{
	const char *lines = (const char *)recipients->data;
	json_t *keys = json_array();
	bool is_valid = true;
	char *text;

	for (size_t at = 0, len; at < recipients->len; at += len + 1) {
		len = strcspn(lines + at, "\n");
		if (len > 0)
			is_valid &= json_array_append_new(keys, json_stringn(lines + at, len)) == 0;
	}
	is_valid &= json_object_set_new(root, "encrypt_to", keys) == 0;
	text = is_valid ? json_dumps(root, JSON_INDENT(2)) : NULL;
	json_decref(root);
	return text;
}

/* ---- the settings of a host ---- */

static bool copy_text(char *to, size_t size, const char *text)
{
	return snprintf(to, size, "%s", text) < (int)size;
}

static bool parse_target(struct backup_target *to, json_t *root)
{
	const char *remote = "", *config = "";

	to->allows_plain = json_is_true(json_object_get(root, "copy_unencrypted"));
	to->is_write_once = json_is_true(json_object_get(root, "write_once"));
	return json_unpack(root, "{s?s, s?s}", "copy_to", &remote, "rclone_config", &config) == 0 &&
	       (remote[0] == '\0' || rclone_check_remote(remote, NULL) == 0) &&
	       copy_text(to->remote, sizeof(to->remote), remote) &&
	       copy_text(to->config, sizeof(to->config), config);
}

static bool parse_plan(struct backup_plan *plan, json_t *root)
{
	json_int_t enabled_s, keep;
	const char *dir, *volume = json_string_value(json_object_get(root, "volume"));
	json_t *keys;

	if (json_unpack(root, "{s:I, s:s, s:I, s:o}", "enabled_since", &enabled_s, "directory",
	                &dir, "keep", &keep, "encrypt_to", &keys) != 0 ||
	    enabled_s < 0 || keep < 1 || dir[0] != '/' || strlen(dir) >= sizeof(plan->dir))
		return false;
	plan->enabled_s = (uint64_t)enabled_s;
	plan->keep = (uint64_t)keep;
	plan->with_history = json_is_true(json_object_get(root, "with_history"));
	memcpy(plan->dir, dir, strlen(dir) + 1);
	/* Older releases do not write own_keep and own_keys. In their files, a value other than the default
	 * shows that the user has set it. */
	plan->has_own_keep =
	        json_is_true(json_object_get(root, "own_keep")) || keep != BACKUP_DEFAULT_KEEP;
	plan->has_own_keys =
	        json_is_true(json_object_get(root, "own_keys")) || json_array_size(keys) > 0;
	return copy_text(plan->volume, sizeof(plan->volume), volume != NULL ? volume : "") &&
	       parse_keys(&plan->recipients, keys) && parse_target(&plan->target, root);
}

int backup_plan_load(struct backup_plan *plan, const char *path, struct rfs_err *err)
{
	FILE *f = fopen(path, "re");
	json_t *root;
	bool is_valid;

	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	root = json_loadf(f, 0, NULL);
	(void)fclose(f);
	is_valid = parse_plan(plan, root);
	json_decref(root);
	return is_valid ? 0
	                : rfs_err_set(err, RFS_ECONFIG,
	                              "%s is damaged. Delete it, and run 'raftctl backups on' "
	                              "again with your options",
	                              path);
}

char *backup_plan_format(const struct backup_plan *plan)
{
	const struct backup_target *to = &plan->target;
	const uint64_t keep = plan->has_own_keep ? plan->keep : BACKUP_DEFAULT_KEEP;
	json_t *root =
	        json_pack("{s:I, s:s, s:I, s:b, s:b, s:s, s:s, s:b, s:b, s:b, s:s}",
	                  "enabled_since", (json_int_t)plan->enabled_s, "directory", plan->dir,
	                  "keep", (json_int_t)keep, "own_keep", plan->has_own_keep, "own_keys",
	                  plan->has_own_keys, "copy_to", to->remote, "rclone_config", to->config,
	                  "copy_unencrypted", to->allows_plain, "write_once", to->is_write_once,
	                  "with_history", plan->with_history, "volume", plan->volume);

	return format_with_keys(root, plan->has_own_keys ? &plan->recipients : &(struct buf){0});
}

void backup_plan_follow(struct backup_plan *plan, const struct backup_policy *policy)
{
	if (!plan->has_own_keep)
		plan->keep = policy->keep;
	if (plan->has_own_keys)
		return;
	buf_clear(&plan->recipients);
	if (policy->recipients.len > 0)
		buf_printf(&plan->recipients, "%s", (const char *)policy->recipients.data);
}

/* ---- the settings of the cluster ---- */

/* Replace *policy by the settings in the JSON object `root`, if they are valid. Frees `root`, which may be NULL. */
static bool take_policy(struct backup_policy *policy, json_t *root)
{
	const json_int_t keep = json_integer_value(json_object_get(root, "keep"));
	struct buf keys = {0};
	const bool is_valid = keep >= 1 && parse_keys(&keys, json_object_get(root, "encrypt_to"));

	buf_free(is_valid ? &policy->recipients : &keys);
	if (is_valid)
		*policy = (struct backup_policy){(uint64_t)keep, keys};
	json_decref(root);
	return is_valid;
}

bool backup_policy_parse(struct backup_policy *policy, const void *p, size_t n)
{
	if (n > 0)
		return take_policy(policy, json_loadb(p, n, 0, NULL));
	policy->keep = BACKUP_DEFAULT_KEEP;
	buf_clear(&policy->recipients);
	return true;
}

bool backup_policy_load(struct backup_policy *policy, const char *path)
{
	return take_policy(policy, json_load_file(path, 0, NULL));
}

char *backup_policy_format(const struct backup_policy *policy)
{
	return format_with_keys(json_pack("{s:I}", "keep", (json_int_t)policy->keep),
	                        &policy->recipients);
}
