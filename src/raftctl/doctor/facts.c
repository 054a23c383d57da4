/* Simple questions about the facts. */
#include "facts.h"

#include <stdlib.h>
#include <string.h>

void facts_free(struct facts *f)
{
	free(f->file_faults);
	free(f->identities);
	access_free(f->rights);
	free(f->mounts);
	free(f->unsafe_mounts);
	buf_free(&f->old_certificates);
	free(f);
}

bool facts_is_managed(const struct facts *f)
{
	return f->cfg.tls.managed[0] != '\0';
}

const struct node_facts *facts_own_node(const struct facts *f, raft_id id)
{
	for (size_t i = 0; i < f->n_nodes; i++)
		if (f->nodes[i].at.id == id)
			return &f->nodes[i];
	return NULL;
}

const struct survey_node *facts_answer_of(const struct facts *f, raft_id id)
{
	return f->survey != NULL ? survey_answer_of(f->survey, id) : NULL;
}

const char *facts_mount_value(const struct mount_facts *m, const char *key,
                              char value[FACTS_VALUE_BYTES])
{
	int n = snprintf(value, FACTS_VALUE_BYTES, "\n%s: ", key);
	const char *line = strstr(m->status, value), *at = line != NULL ? line + n : "";

	(void)snprintf(value, FACTS_VALUE_BYTES, "%.*s", (int)strcspn(at, "\n"), at);
	return value;
}

/* A mount with read=local always marks its answers as stale. That is not a fault. */
bool facts_mount_is_stale(const struct mount_facts *m)
{
	return strstr(m->status, "\nstale: since ") != NULL &&
	       strstr(m->status, "\nreads: local\n") == NULL;
}

bool facts_mount_is_cut_off(const struct mount_facts *m)
{
	return facts_mount_is_stale(m) || strstr(m->status, "\nleader: none\n") != NULL;
}

bool facts_mount_is_filling(const struct mount_facts *m)
{
	return strstr(m->status, "\nsaved_filling: ") != NULL ||
	       strstr(m->status, "\nsaved_lacks: ") != NULL;
}
