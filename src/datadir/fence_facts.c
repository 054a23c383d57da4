#include "fence_facts.h"

#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../wal/split_report_file.h"

static void note_moved_founder(struct fence_facts *facts, const struct split_report *r)
{
	const struct split_node like = {.id = facts->founder};
	const struct split_node *here = split_find_node(r->side.members, r->side.n_members, &like);
	const struct split_node *there =
	        split_find_node(r->winner.members, r->winner.n_members, &like);

	if (here != NULL && there != NULL && split_has_member(&r->winner, here) &&
	    strcmp(here->address, there->address) != 0)
		memcpy(facts->founder_was_at, here->address, SPLIT_ADDRESS_BYTES);
}

struct fence_facts fence_facts_of(const struct split_report *r)
{
	const struct split_side *winner = &r->winner;
	const struct split_epoch epoch = split_last_epoch(&winner->record);
	struct fence_facts facts = {.has_stopped = true,
	                            .founder = epoch.founder,
	                            .is_takeover = epoch.is_takeover,
	                            .has_record = winner->n_members > 0,
	                            .n_winners = winner->n_members,
	                            .is_member = split_has_member(winner, &r->sender),
	                            .will_follow = r->will_follow,
	                            .has_yielded = r->has_yielded,
	                            .is_filed = split_report_is_filed(r),
	                            .changes = r->own};

	if (!split_report_has_winner(r))
		return (struct fence_facts){0};
	facts.is_distrusted = facts.has_record && !facts.is_member && r->sender.key[0] != '\0' &&
	                      !split_may_continue(&winner->record, r->sender.key, 0);
	facts.role = split_role_to_rejoin(&r->sender, &r->side.record, &winner->record);
	note_moved_founder(&facts, r);
	memcpy(facts.save_error, r->save_error, sizeof(facts.save_error));
	for (size_t i = 0; i < winner->n_members; i++) {
		facts.winners[i].id = winner->members[i].id;
		memcpy(facts.winners[i].address, winner->members[i].address, SPLIT_ADDRESS_BYTES);
	}
	for (const struct split_node *m = r->side.members; m < r->side.members + r->side.n_members;
	     m++)
		if (m->id != r->sender.id && m->id != epoch.founder &&
		    !split_has_member(winner, &(struct split_node){.id = m->id}))
			facts.companions[facts.n_companions++] = m->id;
	return facts;
}

struct fence_facts fence_facts_read(const char *dir)
{
	struct split_report *r = mem_alloc(sizeof(*r));
	struct fence_facts facts;

	split_report_read(&file_ops_readonly, dir, r);
	facts = fence_facts_of(r);
	free(r);
	return facts;
}
