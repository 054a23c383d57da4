/* Reads and formats the settings of the daily backups. */
#include "backup_plan.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

static bool parse_plan(struct backup_plan *plan, json_t *root)
{
	json_int_t enabled_s, keep;
	const char *dir;
	json_t *keys;

	if (json_unpack(root, "{s:I, s:s, s:I, s:o}", "enabled_since", &enabled_s, "directory",
	                &dir, "keep", &keep, "encrypt_to", &keys) != 0 ||
	    enabled_s < 0 || keep < 1 || dir[0] != '/' || strlen(dir) >= sizeof(plan->dir) ||
	    !json_is_array(keys))
		return false;
	plan->enabled_s = (uint64_t)enabled_s;
	plan->keep = (uint64_t)keep;
	memcpy(plan->dir, dir, strlen(dir) + 1);
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const char *key = json_string_value(json_array_get(keys, i));

		if (key == NULL || key[0] == '\0')
			return false;
		buf_printf(&plan->recipients, "%s\n", key);
	}
	return true;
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
	                              "%s is damaged. Delete it, and repeat 'raftctl backups on' "
	                              "with your options",
	                              path);
}

char *backup_plan_format(const struct backup_plan *plan)
{
	const char *lines = (const char *)plan->recipients.data;
	json_t *keys = json_array(), *root;
	bool is_valid = true;
	char *text;

	for (size_t at = 0, len; at < plan->recipients.len; at += len + 1) {
		len = strcspn(lines + at, "\n");
		if (len > 0)
			is_valid &= json_array_append_new(keys, json_stringn(lines + at, len)) == 0;
	}
	root = json_pack("{s:I, s:s, s:I, s:o}", "enabled_since", (json_int_t)plan->enabled_s,
	                 "directory", plan->dir, "keep", (json_int_t)plan->keep, "encrypt_to",
	                 keys);
	text = is_valid ? json_dumps(root, JSON_INDENT(2)) : NULL;
	json_decref(root);
	return text;
}
