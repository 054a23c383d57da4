/* Formats the nodes of a survey. */
#include "survey.h"

#include <inttypes.h>
#include <string.h>
#include "output.h"

#define GRACE_MS 500u

int ctl_parse_node(struct ctl *ctl, const char *text, raft_id *id)
{
	struct rfs_err err = {0};

	if (text[strspn(text, "0123456789")] == '\0')
		return ctl_parse_id(text, id)
		               ? CTL_DONE
		               : ctl_usage_error(ctl, "the ID of the node must be a number above 0",
		                                 text);
	if (survey_find_node(cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS), text,
	                     id, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	return CTL_DONE;
}

/* ---- as JSON ---- */

json_t *ctl_json_id(raft_id id)
{
	return id != 0 ? json_integer((json_int_t)id) : json_null();
}

json_t *ctl_json_age(struct standby_age age)
{
	return age.is_known ? json_real((double)age.ms / 1000) : json_null();
}

json_t *ctl_node_json(const struct survey_node *n)
{
	const struct fact_output out = ctl_fact_output(json_object());
	const struct fact asked[] = {
	        {fact_number(n->at.id), .ctl = "id", .is_null = n->at.id == 0},
	        {fact_text(survey_node_address(n)), .ctl = "address"},
	        {fact_flag(n->reachable), .ctl = "reachable"},
	};

	FACTS_PUT(&out, asked);
	facts_of_member(&out, n->survey, n->at.id);
	if (n->reachable) {
		facts_of_node(&out, &n->status);
		return out.object;
	}
	(void)json_object_update_new(out.object,
	                             json_pack("{s:n, s:n, s:n, s:n, s:n, s:n}", "role", "term",
	                                       "last", "commit", "applied", "digest"));
	ctl_json_set_bytes(out.object, "error", n->err.msg, strlen(n->err.msg));
	return out.object;
}

void ctl_put_node_cells(struct buf *cells, const struct survey_node *n, const char *columns)
{
	json_t *facts = ctl_node_json(n);

	for (size_t len; *columns != '\0'; columns += len + 1) {
		const json_t *value;

		len = strcspn(columns, "\t");
		value = json_object_getn(facts, columns, len);
		if (json_is_integer(value))
			buf_printf(cells, "%" PRIu64, (uint64_t)json_integer_value(value));
		else if (json_is_string(value))
			text_put_printable(cells, json_string_value(value), json_string_length(value));
		else
			buf_printf(cells, "-");
		buf_printf(cells, "\t");
	}
	json_decref(facts);
}

json_t *ctl_mounts_json(const struct mount_list *list)
{
	json_t *array = list->is_known ? json_array() : json_null();

	for (size_t i = 0; list->is_known && i < list->n; i++) {
		const struct fact_output out = ctl_fact_output(json_object());

		facts_of_mount(&out, &list->at[i]);
		(void)json_array_append_new(array, out.object);
	}
	return array;
}
