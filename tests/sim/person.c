/* With plan.hog, the editors are one program, in any mix of jobs and sessions, and fill the history. A person
 * makes a few small changes meanwhile. The history must keep each of them. */
#include <string.h>
#include "../../src/store/past.h"
#include "editors.h"
#include "watch_past.h"

#define TIMEOUT_MS       3000u
#define DISK_SHARE_BYTES (4u << 20) /* a sixteenth of a simulated disk */
#define TEXT_BYTES       700u       /* enough to be worth removing */

static void on_result(void *sim, const struct fs_result *res)
{
	struct sim_editors *all = ((struct sim *)sim)->editors;

	if (res->err == 0 && all->n_edits < PERSON_EDITS_MAX)
		all->edits[all->n_edits++] = (struct person_edit){res->index, all->n_tries};
	all->person.n_unanswered--;
}

void person_edit(void *editor)
{
	struct sim_editor *e = editor;
	struct sim *s = e->host->sim;
	struct sim_editors *all = s->editors;
	char text[TEXT_BYTES];

	host_after(e->host, rng_below(&s->rng, s->plan.run_us / PERSON_EDITS_MAX), person_edit, e);
	if (e->n_unanswered > 0 || all->n_tries == PERSON_EDITS_MAX || s->past->mode != PAST_ON)
		return;
	memset(text, (int)++all->n_tries, sizeof(text));
	e->n_unanswered++;
	client_set_source(client_submit(e->host->client,
	                                &(struct fs_op){FS_OP_PUT, .put = {FS_STR(PERSON_FILE),
	                                                                   text, TEXT_BYTES}},
	                                TIMEOUT_MS, on_result, s),
	                  &(struct change_source){1, all->n_tries, "vim", "person"});
}

/* Full disks drop the oldest points, and keep no contents. So does a history in which snapshots hold the
 * whole share of the disk, as with seed 61705 of this family, which takes a minute. */
void person_check(struct sim *s)
{
	const struct past_status status = store_past_status(s->newest);
	struct sim_editors *all = s->editors;

	if (status.n_names > 0 && status.bytes > DISK_SHARE_BYTES)
		all->n_edits = 0;
	for (unsigned i = 0; s->totals.full == 0 && s->past->omitted_at == 0 && i < all->n_edits;
	     i++) {
		const struct person_edit *edit = &all->edits[i];
		const struct fs_result res = tree_read(
		        s, s->newest,
		        &(struct fs_op){FS_OP_GET, .at = edit->index, .path = FS_STR(PERSON_FILE)});

		if (res.err != 0 || res.data_len != TEXT_BYTES ||
		    *(const uint8_t *)res.data != edit->letter)
			sim_fail(s, "a busy program has displaced the change %llu of a person: %d",
			         ull(edit->index), res.err);
	}
}
