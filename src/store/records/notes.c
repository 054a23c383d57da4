/* Collects the records that a log entry changes, so that the history can save their old values at the end of the
 * entry. */
#include "notes.h"

#include <sys/param.h>
#include <sys/stat.h>
#include "../../base/mem.h"

static bool is_last_change(const struct store_engine *e, enum record_kind kind, uint64_t first,
                           uint64_t second)
{
	const struct record_key k = record_key(kind, first, second);

	return e->n_batch > 0 &&
	       engine_bytes_cmp(engine_record_key(e->batch[e->n_batch - 1].record),
	                        record_key_bytes(&k)) == 0;
}

void store_note(struct store *s, enum record_kind kind, uint64_t first, uint64_t second,
                uint64_t zone)
{
	struct store_notes *notes = s->notes;
	const bool is_touched = kind == RECORD_INODE && first == notes->touched_ino;

	/* An inode that this log entry created is not part of any history point, so the history needs no old values of
	 * its records. */
	if (!store_keeps_past(s) || s->trial || first >= notes->next_ino)
		return;
	if (!is_touched && !is_last_change(s->e, kind, first, second))
		/* The engine recorded no change, because the caller deleted a record that did not exist. */
		return;
	notes->at = mem_grow(notes->at, &notes->cap, notes->n + 1, sizeof(*notes->at));
	notes->at[notes->n++] = (struct store_note){s->e->n_batch - 1,
	                                            kind,
	                                            first,
	                                            second,
	                                            zone,
	                                            is_touched ? notes->touched_version : 0,
	                                            0,
	                                            !notes->is_visible,
	                                            notes->tree_job,
	                                            notes->owner};
}

void store_note_chunk(struct store *s, uint64_t content, uint64_t chunk, uint64_t zone,
                      uint64_t ended_at)
{
	struct store_notes *notes = s->notes;
	const size_t n = notes->n;

	if (chunk < store_past_content_max(s, PAST_NOW) / STORE_CHUNK_BYTES ||
	    content < notes->snapshot_next_ino)
		store_note(s, RECORD_CHUNK, content, chunk, zone);
	if (notes->n > n)
		notes->at[n].ended_at = ended_at;
}

static bool is_of_other_command(const struct store *s, uint64_t version,
                                const struct record_source *source)
{
	return !s->trial && version != s->pos.index && !record_is_same_command(source, &s->source);
}

void store_note_replaced(struct store *s, uint64_t version, const struct record_source *source,
                         uint64_t author)
{
	struct store_notes *notes = s->notes;

	if (!is_of_other_command(s, version, source))
		return;
	if (source->job == s->source.job && version > notes->own_version)
		notes->own_version = version;
	if (source->job != s->source.job && source->job != notes->of_other_job.source.job)
		notes->shared_version =
		        MAX(notes->shared_version, MIN(version, notes->of_other_job.version));
	if (source->job != s->source.job && version > notes->of_other_job.version)
		notes->of_other_job = (struct store_replaced){version, *source, author};
}

/* The version that the inode `n` had before the current log entry. This is usually n->attr.version. But each entry
 * first continues earlier removals, and that cleanup may delete a name of `n`. Then n->attr.version is already the
 * index of the current entry. */
static uint64_t version_before_cleanup(const struct store *s, const struct store_inode *n)
{
	const struct store_notes *notes = s->notes;

	if (n->attr.version != s->pos.index)
		return n->attr.version;
	for (size_t i = 0; i < notes->n && notes->at[i].is_cleanup; i++)
		if (notes->at[i].first == n->attr.ino && notes->at[i].changed_at != 0)
			return notes->at[i].changed_at;
	return n->attr.version;
}

void store_note_replaced_inode(struct store *s, const struct store_inode *n)
{
	const uint64_t version = version_before_cleanup(s, n);

	store_note_replaced(s, version, &n->source, n->author);
	if (S_ISDIR(n->attr.mode) && is_of_other_command(s, version, &n->source))
		s->notes->shared_version = MAX(s->notes->shared_version, version);
}

void store_note_replaced_any(struct store *s)
{
	const struct record_stamp *last = &s->past.pending;
	const struct record_source unknown = {.job = UINT64_MAX};

	store_note_replaced(s, last->index, &unknown, last->author);
	if (!s->trial)
		s->notes->shared_version = MAX(s->notes->shared_version, last->index);
}
