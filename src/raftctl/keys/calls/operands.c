/* Finds out whether an operand names something that exists. */
#include "operands.h"

#include <errno.h>
#include <unistd.h>
#include "../../../cluster/own_rights.h"
#include "take_key.h"

int operand_find_key(struct ctl *ctl, size_t i)
{
	return i + 1 < ctl->args.command->operands_max
	               ? 0
	               : ctl_find_key_ever(ctl, ctl->args.operands[i]);
}

int operand_find_file(struct ctl *ctl, size_t i)
{
	return i > 0 || access(ctl->args.operands[i], F_OK) == 0 ? 0 : -ENOENT;
}

int operand_find_value(struct ctl *ctl, size_t i)
{
	(void)i;
	return ctl_has_option(ctl, OPT_FILE) ? -ENOENT : 0;
}

int operand_find_member(struct ctl *ctl, size_t i)
{
	const struct fs_str name = fs_str_of(ctl->args.operands[i]);
	struct own_rights rights;
	const int rc = own_rights_get(ctl->cluster, &rights);
	bool exists = false;

	if (rc != 0)
		return rc;
	for (size_t k = 0; k < rights.table->n_members; k++)
		exists |= fs_str_cmp(rights.table->members[k].group, name) == 0 ||
		          fs_str_cmp(rights.table->members[k].name, name) == 0;
	for (size_t k = 0; k < rights.table->n_rules; k++)
		exists |= fs_str_cmp(rights.table->rules[k].name, name) == 0;
	own_rights_free(&rights);
	return exists ? 0 : -ENOENT;
}
