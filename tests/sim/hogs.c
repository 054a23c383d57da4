/* Workloads that flood the history with changes in one directory. person.c checks that other files keep their versions
 * meanwhile. The workloads remove their files again, because the simulator copies the whole tree after each log
 * entry. */
#include <stdio.h>
#include <string.h>
#include "editors.h"
#include "watch_past.h"

/* The flood stops after this many changes. Simulated nodes trim the history in tiny steps, and would otherwise not
 * finish before the simulation times out. */
#define CHANGES_MAX    500u
#define FILES_MAX      16u
#define DATA_BYTES_MAX 6000u
#define QUEUE          HOG_DIR "/queue/"

static struct fs_op remove_one(struct sim *s, const struct tree_copy *t)
{
	const char *path = t->files[rng_below(&s->rng, t->n)].path;

	if (strstr(path, QUEUE) == NULL)
		return (struct fs_op){.kind = FS_OP_NONE};
	return (struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = fs_str_of(path)};
}

struct fs_op hog_choose_change(struct sim *s)
{
	static char path[64], data[DATA_BYTES_MAX];
	const struct tree_copy *present = watch_past_present(s);
	const unsigned number = (unsigned)rng_below(&s->rng, 1000000);
	const uint32_t len = (uint32_t)rng_below(&s->rng, number % 4 == 0 ? 50 : DATA_BYTES_MAX);

	if (s->editors->n_changes > CHANGES_MAX && !s->calm && EXCUSED(FLOOD_ENDS_EARLY))
		return (struct fs_op){.kind = FS_OP_NONE};
	if (editor_count_files(s) > FILES_MAX)
		return remove_one(s, present);
	if (s->plan.hog == HOG_NEW_FILES)
		(void)snprintf(path, sizeof(path), QUEUE "%u", number);
	else if (s->plan.hog == HOG_NEW_DIRS)
		(void)snprintf(path, sizeof(path), QUEUE "%u/file", number);
	else
		(void)snprintf(path, sizeof(path), HOG_DIR "/%u",
		               number % (s->plan.hog == HOG_BUSY_FILE ? 1 : 3));
	memset(data, (int)(number % 256), len);
	return (struct fs_op){FS_OP_PUT, .put = {load_path(s->editors->load, path), data, len}};
}
