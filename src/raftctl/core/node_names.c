/* Converts between the ids of nodes and the names of their hosts. */
#include "node_names.h"

#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "../../client/tolerance.h"
#include "../../roster/roster.h"

#define GRACE_MS 500u

void ctl_put_node(struct buf *out, const struct survey *s, raft_id id)
{
	const char *name = survey_name_of(s, id);

	buf_printf(out, "node %llu", ull(id));
	if (name[0] == '\0')
		return;
	buf_printf(out, " (");
	text_put_escaped(out, name, strlen(name));
	buf_printf(out, ")");
}

static void add_to_list(struct buf *list, const struct survey *s, raft_id id)
{
	buf_printf(list, "%s", list->len > 0 ? ", " : "");
	ctl_put_node(list, s, id);
}

int ctl_find_node(const struct survey *s, const char *text, raft_id *id, struct rfs_err *err)
{
	const struct wire_status *st = tolerance_members(s);
	struct buf all = {0}, found = {0};
	unsigned n_found = 0;
	uint64_t number;
	int rc = 0;

	if (survey_refused(s, err))
		return err->code;
	if (st == NULL || st->n_members == 0)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "cannot find node %s, because no node answers", text);
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		add_to_list(&all, s, m->id);
		if (!roster_text_names_node(text, m->id, survey_name_of(s, m->id), m->address))
			continue;
		add_to_list(&found, s, m->id);
		n_found++;
		*id = m->id;
	}
	if (n_found == 0)
		rc = rfs_err_set(err, text_to_number(text, &number) ? -ENOENT : RFS_ECONFIG,
		                 "expected the id, host name or address of a member, not %s. The "
		                 "members are %s",
		                 text, (const char *)all.data);
	else if (n_found > 1)
		rc = rfs_err_set(err, RFS_ECONFIG, "%s names several nodes: %s. Use the id", text,
		                 (const char *)found.data);
	buf_free(&all);
	buf_free(&found);
	return rc;
}

int ctl_parse_node(struct ctl *ctl, const char *text, raft_id *id)
{
	struct rfs_err err = {0};

	if (text[strspn(text, "0123456789")] == '\0')
		return ctl_parse_id(text, id)
		               ? CTL_DONE
		               : ctl_usage_error(ctl, "the ID of the node must be a number above 0",
		                                 text);
	if (ctl_find_node(ctl_survey(ctl, ctl->timeout_ms, GRACE_MS), text, id, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	return CTL_DONE;
}
