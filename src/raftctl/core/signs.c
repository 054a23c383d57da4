/* Prints how each node reacted to a status request. */
#include "signs.h"

#include <inttypes.h>

void signs_report(const struct ctl *ctl, const struct survey *s, raft_id own, json_t *others)
{
	static const char *const names[] = {
	        [SIGN_ANSWERS] = "answers",         [SIGN_REJECTS] = "rejects",
	        [SIGN_STALLS] = "stalls",           [SIGN_HANGS_UP] = "hangs up",
	        [SIGN_PORT_CLOSED] = "port closed", [SIGN_NONE] = "nothing"};
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t count = survey_sort_nodes(s, nodes);

	for (size_t i = 0; i < count; i++) {
		const struct survey_node *n = nodes[i];
		const enum survey_sign sign = survey_sign_of(n);

		if (n->at.id == own)
			continue;
		ctl_warn(ctl, "node %" PRIu64 " %s (%s)", n->at.id, survey_sign_text(sign),
		         n->reachable ? n->address : n->err.msg);
		(void)json_array_append_new(others, json_pack("{s:o, s:s, s:s}", "id",
		                                              ctl_json_id(n->at.id), "address",
		                                              n->address, "seen", names[sign]));
	}
}
