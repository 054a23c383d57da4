/* Looks up nodes in the facts that `raftctl doctor` has gathered, and frees the facts. */
#include "facts.h"

#include <stdlib.h>

void facts_free(struct facts *f)
{
	free(f->file_faults);
	free(f->identities);
	access_free(f->rights);
	access_free(f->sync.rules);
	sync_summaries_free(&f->sync.dirs);
	free(f->mounts);
	free(f->unsafe_mounts);
	free(f->all_mounts.at);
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
