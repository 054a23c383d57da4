/* Counts the lookups that follow each other quickly. */
#include "busy_names.h"

/* Programs such as mv(1) look a file up several times before they change its name. */
#define DIRECTORY_LOOKUPS 4u
#define FILE_LOOKUPS      8u
#define BUSY_PAUSE_MS_MAX 250u /* a busy name stays so across such a pause */
#define WALK_FILES        16u
#define WALK_PAUSE_MS_MAX 100u
#define GAP_MS_MAX        4u /* between the lookups that make a name busy */

static uint64_t count_lookup(struct recent_lookups *recent, uint64_t version, uint64_t now_ms)
{
	if (recent->version != version || now_ms > recent->until_ms)
		*recent = (struct recent_lookups){.version = version};
	return ++recent->n;
}

/* NULL: the kernel does not have the inode yet. */
static struct recent_lookups *find_recent(struct mount *m, uint64_t name,
                                          const struct fs_attr *attr)
{
	struct kernel_inode *k;

	if (attr == NULL)
		return &m->busy_names.absent[name % ABSENT_NAMES];
	k = kernel_inodes_find(&m->kernel_inodes, attr->ino);
	return k != NULL ? &k->recent : NULL;
}

bool busy_names_note_lookup(struct mount *m, uint64_t name, const struct fs_attr *attr)
{
	const bool is_directory = attr != NULL && S_ISDIR(attr->mode);
	const uint64_t now_ms = mount_now_ms(m);
	struct recent_lookups *recent = find_recent(m, name, attr), *walk = &m->busy_names.walk;
	const uint64_t n =
	        recent != NULL ? count_lookup(recent, attr != NULL ? attr->version : name, now_ms)
	                       : 1;
	const bool is_busy = n >= (is_directory ? DIRECTORY_LOOKUPS : FILE_LOOKUPS);

	if (recent != NULL)
		recent->until_ms = now_ms + (is_busy ? BUSY_PAUSE_MS_MAX : GAP_MS_MAX);
	if (attr != NULL && !is_directory && n == 1) {
		(void)count_lookup(walk, 0, now_ms);
		walk->until_ms = now_ms + WALK_PAUSE_MS_MAX;
	}
	return is_busy && !busy_names_is_resting(m, name);
}

/* The walk causes no further lookups once its listings have attributes. So the listings keep it going. */
bool busy_names_note_listing(struct mount *m)
{
	struct recent_lookups *walk = &m->busy_names.walk;
	const uint64_t now_ms = mount_now_ms(m);

	if (walk->n < WALK_FILES || now_ms > walk->until_ms)
		return false;
	walk->until_ms = now_ms + WALK_PAUSE_MS_MAX;
	return true;
}

void busy_names_note_change(struct mount *m)
{
	m->busy_names.walk.n = 0;
}

void busy_names_rest(struct mount *m, uint64_t name)
{
	m->busy_names.rests_until_ms[name % RESTING_NAMES] = mount_now_ms(m) + BUSY_NAMES_REST_MS;
}

bool busy_names_is_resting(const struct mount *m, uint64_t name)
{
	return mount_now_ms(m) < m->busy_names.rests_until_ms[name % RESTING_NAMES];
}
