/* Detects *walks*: programs that look up or read the files of a directory one after the other. The state is in two hash
 * tables of fixed size. A collision only costs round trips. */
#include "prefetch.h"

#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "cache.h"
#include "siblings.h"

#define SLOTS 256u

/* Contents are prefetched only for small files. These are the largest sizes:
 *
 *   WITH_LOOKUP_BYTES      for the file that a lookup names
 *   WITH_ATTRIBUTES_BYTES  for the files in a batch that a lookup requests
 *   WITH_CONTENTS_BYTES    for the files in a batch that a read requests */
#define WITH_LOOKUP_BYTES     4096u
#define WITH_ATTRIBUTES_BYTES 1024u
#define WITH_CONTENTS_BYTES   (128u << 10)

#define BATCH_NAMES      256u
#define BATCH_BYTES      (512u << 10)
#define BATCH_CACHE_PART 16u
/* The most names in all listings that come with a lookup, and with a batch. */
#define LISTED_WITH_LOOKUP 64u
#define LISTED_WITH_BATCH  1024u
#define LISTED_NAME_BYTES  128u /* of a typical name in the cache */

/* A batch for a walk through sibling directories should arrive within this time. */
#define WALK_BATCH_MS 500u
#define ENTRY_BYTES   128u /* of a typical entry without contents */

/* A cache miss can start prefetching only if the directory was listed, or had another miss, at most this long ago. */
#define SOON_MS 1000u
/* After its last batch, a directory is not prefetched again for this long. */
#define REST_MS 2000u
/* Forget the prefetching state of a directory that has not been used for this long. */
#define IDLE_MS 5000u

/* The progress of prefetching one directory, batch by batch, in the order of its listing. */
struct pass {
	/* The number of recent cache misses in the directory. A miss counts only if the leader let the client cache the
	 * result. */
	unsigned misses;
	uint64_t missed_ms;
	uint64_t request; /* id of the unanswered request for a batch; 0: none */
	uint64_t asked_ms;
	/* The READDIR cookie after which the next batch begins. 0: no batch has arrived yet. */
	uint64_t after;
	uint64_t names;          /* number of names received so far */
	uint64_t rests_until_ms; /* no batch is requested before this time */
};

struct walk {
	uint64_t dir, used_ms;
	uint64_t listed_ms; /* when the directory was last listed; 0: never */
	uint64_t lookups;
	struct pass attributes, contents;
};

/* Remembers in which directory a small file was looked up, because a later read names only the file's inode. */
struct found_file {
	uint64_t ino, dir;
};

struct prefetch {
	uint32_t batch_bytes;
	uint64_t
	        walk_bytes; /* what would arrive in WALK_BATCH_MS, at the speed of the latest batch */
	struct walk walks[SLOTS];
	struct found_file files[SLOTS];
	struct siblings siblings;
};

struct prefetch *prefetch_new(uint64_t cache_bytes)
{
	struct prefetch *p = mem_zalloc(sizeof(*p));

	p->batch_bytes = (uint32_t)min_u64(BATCH_BYTES, cache_bytes / BATCH_CACHE_PART);
	return p;
}

void prefetch_forget(struct prefetch *p)
{
	*p = (struct prefetch){.batch_bytes = p->batch_bytes};
}

static struct walk *use_walk(struct prefetch *p, uint64_t dir, uint64_t now_ms)
{
	struct walk *w = &p->walks[dir % SLOTS];

	if (w->dir != dir || now_ms - w->used_ms > IDLE_MS)
		*w = (struct walk){.dir = dir};
	w->used_ms = now_ms;
	return w;
}

/* Returns the prefetching state of the directory in which `op` has missed the cache. NULL: `op` is neither a lookup nor
 * the first read of a file whose directory is known. */
static struct walk *walk_of_miss(struct prefetch *p, const struct fs_op *op, uint64_t now_ms)
{
	const struct found_file *f = &p->files[op->ino % SLOTS];

	if (op->kind == FS_OP_LOOKUP)
		return use_walk(p, op->entry.parent, now_ms);
	if (op->kind == FS_OP_READ && op->range.offset == 0 && f->ino == op->ino && f->dir != 0)
		return use_walk(p, f->dir, now_ms);
	return NULL;
}

static struct pass *pass_of(struct walk *w, const struct fs_op *op)
{
	return op->kind == FS_OP_LOOKUP ? &w->attributes : &w->contents;
}

static enum batch_kind kind_of(const struct fs_op *op)
{
	return op->kind == FS_OP_LOOKUP ? BATCH_OF_ATTRIBUTES : BATCH_OF_CONTENTS;
}

static void note_found(struct prefetch *p, const struct fs_op *op, const struct fs_result *res)
{
	if (op->kind == FS_OP_LOOKUP && res->err == 0 && S_ISREG(res->attr.mode) &&
	    res->attr.size <= WITH_CONTENTS_BYTES)
		p->files[res->attr.ino % SLOTS] =
		        (struct found_file){res->attr.ino, op->entry.parent};
	if (op->kind == FS_OP_LOOKUP && res->err == 0 && S_ISDIR(res->attr.mode))
		siblings_note_directory(&p->siblings, res->attr.ino, op->entry.parent);
}

static void note_listed(struct walk *w, uint64_t now_ms)
{
	/* The leader refuses to prefetch a large directory that the client has not listed. So after the first listing,
	 * allow a new batch immediately. */
	if (w->listed_ms == 0)
		w->attributes.rests_until_ms = w->contents.rests_until_ms = 0;
	w->listed_ms = now_ms;
}

void prefetch_note_read(struct prefetch *p, const struct fs_op *op, const struct fs_result *hit,
                        uint64_t now_ms)
{
	if (op->kind == FS_OP_READDIR)
		note_listed(use_walk(p, op->ino, now_ms), now_ms);
	if (op->kind == FS_OP_LOOKUP && p->walks[op->entry.parent % SLOTS].dir == op->entry.parent)
		use_walk(p, op->entry.parent, now_ms)->lookups++;
	if (op->kind == FS_OP_LOOKUP)
		siblings_note_lookup(&p->siblings, op->entry.parent);
	if (hit != NULL)
		note_found(p, op, hit);
}

/* Whether to request a batch now. Each of these starts prefetching in a directory:
 * - a lookup of an uncached name soon after a listing;
 * - the third lookup that misses the cache, even without a listing (as in `git status`);
 * - the second file whose read misses the cache;
 * - the first miss, if the program comes from a sibling of the directory (siblings.h). */
static bool wants_batch(struct prefetch *p, struct cache *c, struct walk *w, const struct fs_op *op,
                        uint64_t now_ms)
{
	const struct pass *pass = pass_of(w, op);
	const bool is_new = op->kind == FS_OP_LOOKUP &&
	                    cache_find_name(c, op->entry.parent, op->entry.name) == 0;
	/* Otherwise the read has missed because the file keeps changing. */
	const bool is_first_use =
	        is_new || (op->kind == FS_OP_READ && cache_find_inode(c, op->ino) != NULL);

	if (now_ms < pass->rests_until_ms)
		return false;
	if (pass->after != 0)
		return pass->names <= w->lookups * PREFETCH_NAMES_PER_LOOKUP;
	if (is_new && w->listed_ms != 0 && now_ms - w->listed_ms <= SOON_MS)
		return true;
	if (is_first_use && siblings_are_walked(&p->siblings, w->dir, kind_of(op), now_ms))
		return true;
	return now_ms - pass->missed_ms <= SOON_MS &&
	       pass->misses >= (pass == &w->contents ? 1 : 2);
}

static struct wire_prefetch ask_for_batch(struct prefetch *p, struct cache *c, struct walk *w,
                                          const struct wire_request *q, uint64_t now_ms)
{
	const bool is_lookup = q->op.kind == FS_OP_LOOKUP;
	struct pass *pass = pass_of(w, &q->op);
	struct wire_prefetch ask = {
	        .dir = w->dir,
	        .after = pass->after,
	        .names_max = (uint32_t)min_u64(BATCH_NAMES, p->batch_bytes / 512 + 1),
	        .is_listed = w->listed_ms != 0,
	        .file_bytes_max = is_lookup ? WITH_ATTRIBUTES_BYTES : WITH_CONTENTS_BYTES,
	        .bytes_max = p->batch_bytes,
	        .listed_names_max = is_lookup ? LISTED_WITH_BATCH : 0};

	if (siblings_are_walked(&p->siblings, w->dir, kind_of(&q->op), now_ms)) {
		ask.bytes_max = (uint32_t)min_u64(ask.bytes_max, p->walk_bytes + 1);
		ask.names_max = (uint32_t)min_u64(ask.names_max, p->walk_bytes / ENTRY_BYTES + 1);
	}
	pass->request = q->id;
	pass->asked_ms = now_ms;
	/* Do not request another batch for REST_MS. If the reply says that the directory has more names,
	 * prefetch_note_reply() cancels this pause. */
	pass->rests_until_ms = now_ms + REST_MS;
	siblings_extend_batch(&p->siblings, c, kind_of(&q->op), &ask, now_ms);
	return ask;
}

static struct wire_prefetch ask_for_listings(struct prefetch *p, struct cache *c, uint64_t dir,
                                             uint64_t now_ms)
{
	struct wire_prefetch ask = {.bytes_max = p->batch_bytes,
	                            .listed_names_max = (uint32_t)min_u64(
	                                    LISTED_WITH_BATCH, p->walk_bytes / ENTRY_BYTES)};

	siblings_add_listings(&p->siblings, c, dir, &ask, now_ms);
	return ask.n_siblings > 0 ? ask : (struct wire_prefetch){};
}

struct wire_prefetch prefetch_choose(struct prefetch *p, struct cache *c,
                                     const struct wire_request *q, uint64_t now_ms)
{
	struct walk *w = walk_of_miss(p, &q->op, now_ms);
	struct wire_prefetch ask = {0};

	if (w != NULL && wants_batch(p, c, w, &q->op, now_ms))
		ask = ask_for_batch(p, c, w, q, now_ms);
	else if (q->op.kind == FS_OP_LOOKUP)
		ask = (struct wire_prefetch){.file_bytes_max = WITH_LOOKUP_BYTES,
		                             .bytes_max = p->batch_bytes,
		                             .listed_names_max = LISTED_WITH_LOOKUP};
	else if (q->op.kind == FS_OP_READDIR && q->op.list.after == 0)
		ask = ask_for_listings(p, c, q->op.ino, now_ms);
	ask.listed_names_max =
	        (uint32_t)min_u64(ask.listed_names_max, p->batch_bytes / LISTED_NAME_BYTES);
	return ask;
}

static uint64_t count_entries(const struct wire_grant *grant)
{
	struct reader r = reader_of(grant->entries, grant->entries_len);
	struct object_entry e;
	uint64_t n = 0;

	while (object_entry_next(&r, &e))
		n++;
	return n;
}

void prefetch_note_reply(struct prefetch *p, const struct fs_op *op, const struct wire_reply *reply,
                         uint64_t now_ms)
{
	const struct wire_grant *grant = &reply->grant;
	struct walk *w = walk_of_miss(p, op, now_ms);
	struct pass *pass;

	note_found(p, op, &reply->result);
	if (w == NULL)
		return;
	pass = pass_of(w, op);
	if (pass->request == reply->id) {
		const uint64_t bytes = (uint64_t)grant->entries_len + reply->result.data_len;

		p->walk_bytes = bytes * WALK_BATCH_MS / max_u64(now_ms - pass->asked_ms, 1);
	}
	if (pass->request == reply->id && grant->next_after == 0) {
		*pass = (struct pass){.rests_until_ms = now_ms + REST_MS};
	} else if (pass->request == reply->id) {
		*pass = (struct pass){.after = grant->next_after,
		                      .names = pass->names + count_entries(grant)};
	} else if (reply->result.err == 0 && grant->inodes_len > 0) {
		pass->misses = now_ms - pass->missed_ms <= SOON_MS ? pass->misses + 1 : 1;
		pass->missed_ms = now_ms;
	}
}
