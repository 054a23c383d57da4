/* The verdict on a cluster's health that raftctl prints: warnings, and how many failures the cluster survives.
 * client/health/tolerance.h computes that number. */
#ifndef RFS_RAFTCTL_CORE_VERDICT_H
#define RFS_RAFTCTL_CORE_VERDICT_H

#include "../../client/health/warnings.h"
#include "survey.h"

/* The texts in a verdict are already escaped, so they are safe to print on a terminal. */
struct verdict {
	struct tolerance tolerance;
	json_t *poor_links;
	json_t *warnings; /* an array of sentences */
	bool needs_doctor;
};

/* Fill in `v` from the nodes' answers in `s`. Free `v` with verdict_end(). */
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
void verdict_put_json(const struct verdict *v, json_t *object);

/* Whether the cluster will have exactly two voters once the pending membership changes are complete. */
bool verdict_has_two_voters(const struct survey *s);
/* The fault of a link as a new JSON object. */
json_t *verdict_link_json(const struct wire_link *report);

#endif
