/* Checks that many changes to some files do not remove the versions of another file from the history.
 *
 * With the setting `hog`, simulated clients flood the history with changes. Meanwhile a simulated person makes a few
 * small changes to one file, and the history must keep all of them. The person is hard to tell from the flood: both
 * have the same user and program. With the workloads of hogs.c, they also have the same host, and sometimes the same
 * job (terminal or script). The file is in the root, or in the flooded directory. The check uses only reads that any
 * client can make. */
#include <string.h>
#include "../../src/store/past.h"
#include "editors.h"
#include "jobs.h"
#include "mount_limits.h"
#include "watch_past.h"

#define TIMEOUT_MS 3000u
/* The size of the simulated person's file. It is large enough that the leader could gain space by removing one of its
 * versions. */
#define TEXT_BYTES    520u
#define VERSION_BYTES 800ull /* in the history, with its point */

static struct fs_str path_of_file(const struct sim *s)
{
	const bool is_in_flood = s->plan.hog != HOG_ANYTHING && s->seed % 2 == 0;

	return load_path(s->editors->load, is_in_flood ? HOG_DIR "/" PERSON_FILE : PERSON_FILE);
}

static void on_result(void *sim, const struct fs_result *res)
{
	struct sim_editors *all = ((struct sim *)sim)->editors;

	mount_check_result(all->person.host, res->err, TIMEOUT_MS);
	if (res->err == 0 && all->n_edits < PERSON_EDITS_MAX)
		all->edits[all->n_edits++] = (struct person_edit){res->index, all->n_tries};
	all->person.n_unanswered--;
}

/* The file's old versions must fit into its share. Each load has a directory with an equal share, and so have the files
 * without a name. The flood has three more places beside the person's file. */
static bool has_room_for_edit(const struct sim *s)
{
	uint64_t places = 1;

	for (const struct sim_load *load = s->loads; load < s->loads + SIM_LOADS; load++)
		places += load->kind != NULL;
	return s->editors->n_tries * VERSION_BYTES <= s->plan.history_bytes / places / 4;
}

void person_edit(void *editor)
{
	struct sim_editor *e = editor;
	struct sim *s = e->host->sim;
	struct sim_editors *all = s->editors;
	char text[TEXT_BYTES];

	host_after(e->host, rng_below(&s->rng, s->plan.run_us / PERSON_EDITS_MAX), person_edit, e);
	if (e->n_unanswered > 0 || all->n_tries == PERSON_EDITS_MAX || s->past->mode != PAST_ON ||
	    (!has_room_for_edit(s) && EXCUSED(HISTORY_OVER_ITS_LIMIT)))
		return;
	memset(text, (int)++all->n_tries, sizeof(text));
	e->n_unanswered++;
	jobs_label_new_command(e->host,
	                       client_submit(e->host->client,
	                                     &(struct fs_op){FS_OP_PUT, .put = {path_of_file(s),
	                                                                        text, TEXT_BYTES}},
	                                     TIMEOUT_MS, on_result, s),
	                       s->plan.hog == HOG_ANYTHING || rng_permille(&s->rng, 500));
}

static bool may_be_lost(const struct sim *s, const struct person_edit *edit)
{
	return watch_points_may_be_older(s->past, edit->index, s->plan.keep_s) ||
	       (edit->index <= s->editors->excused_at && EXCUSED(HISTORY_WITHOUT_SPACE)) ||
	       watch_past_may_have_omitted(s->past, edit->index);
}

/* Check that the history has kept an edit: the first point of the history at or after it must show the contents that it
 * wrote. */
static void check_edit(struct sim *s, const struct person_edit *edit)
{
	const struct past_watch *w = s->past;
	struct fs_op get = {FS_OP_GET, .path = path_of_file(s)};
	struct fs_result res;

	for (size_t i = w->n_points; i-- > 0 && w->points[i].p.index >= edit->index;)
		get.at = w->points[i].p.index;
	res = tree_read(s, s->newest, &get);
	if (res.err == 0 && res.data_len == TEXT_BYTES &&
	    *(const uint8_t *)res.data == edit->letter)
		s->totals.versions_defended++;
	else if (!may_be_lost(s, edit))
		sim_fail(s, "changes in other places have cost '%s' its version of entry %llu: %d",
		         get.path.p, ull(edit->index), res.err);
}

/* Check that the history has kept each edit of the simulated person. It may drop old versions of any file while a disk is
 * full, or while snapshots take all the space that it may use. That excuses only the edits up to that time. */
void person_check(struct sim *s)
{
	const struct past_status status = store_past_status(s->newest);
	struct sim_editors *all = s->editors;

	if (watch_past_may_lack_room(s->past) ||
	    (status.n_names > 0 && status.bytes > watch_past_disk_limit_bytes(s->past)))
		all->excused_at = s->past->n_entries;
	for (unsigned i = 0; i < all->n_edits; i++)
		check_edit(s, &all->edits[i]);
}
