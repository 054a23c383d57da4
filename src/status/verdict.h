/* The verdict on a cluster's health: warnings, and how many failures the cluster survives.
 * client/health/tolerance.h computes that number. */
#ifndef RFS_STATUS_VERDICT_H
#define RFS_STATUS_VERDICT_H

#include "../client/health/warnings.h"
#include "fact.h"

/* The texts in a verdict are already escaped, so they are safe to print on a terminal. */
struct verdict {
	const struct survey *survey;
	struct tolerance tolerance;
	json_t *warnings;       /* an array of sentences */
	size_t n_node_warnings; /* the first this many warnings are about individual nodes */
	/* The same warnings with their kinds, for the status page: objects with `kind`, `node` and `text`. Omits the
	 * warnings about a member's health, which the page gets with that member, and those of verdict_add_warning(). */
	json_t *problems;
	bool needs_doctor;
};

/* Fill in `v` from the nodes' replies in `s`. Borrows `s` until verdict_end(), which frees `v`. */
void verdict_begin(struct verdict *v, const struct survey *s);
void verdict_end(struct verdict *v);
/* Add `text` as a warning, and free it. Set `is_fault` if something is broken: the verdict then advises running
 * `raftctl doctor`. */
void verdict_add_warning(struct verdict *v, struct buf *text, bool is_fault);

/* Append the verdict as lines of text: the warnings, the advice to run `raftctl doctor` if needed, and how many
 * failures the cluster survives. */
void verdict_put_text(const struct verdict *v, struct buf *out);
/* Print the text of verdict_put_text() on standard output. */
void verdict_print(const struct verdict *v);
void verdict_put_facts(const struct verdict *v, const struct fact_output *out);

/* Whether the cluster will have exactly two voters once the pending membership changes are complete. */
bool verdict_has_two_voters(const struct survey *s);

#endif
