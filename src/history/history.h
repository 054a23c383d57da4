/* The client's side of the history: reading it, undoing changes, and destroying values. docs/internals/past.md
 * describes the side of the nodes, whose code calls the history "past".
 *
 * The nodes keep *points*, each the state of all files after one log entry, and can list the changes between two
 * points. Each change names its *command*, such as one `rm -r`, and its *job*, the script or terminal that ran it.
 *
 * Reading (reading/):
 *
 *   changes.h   reads points and changes, page by page
 *   groups.h    joins changes into one group for each command; links.h guesses that for old changes
 *   spans.h     finds the first and the last change of a command or job
 *   found.h     combines these to all changes of one command or job
 *   gaps.h      finds versions that an undo needs, and that were not kept
 *   listing.h   lists the names that differ between two points; patch.h compares one file
 *   log.h       chooses the commands and the lines of `raftctl log`
 *
 * `raftctl undo app` goes through these stages (undo/undo.h):
 *
 *   1. undo_begin() reads the state of the history, the access rules and the quotas.
 *   2. undo_find_at_key() finds the last command that changed app, and one line for each name that it changed. Each
 *      line has the points before and after that change. undo_widen_to_job() can extend this to the whole job.
 *   3. undo_read_changes() refuses if a needed version is missing, or if another command changed the same files in
 *      between. It reads two trees with only the affected files: the old one, and the present one.
 *   4. undo_plan() lets the nodes compare these files (FS_OP_PAST_COMPARE, undo_match.c), so hardly any contents cross
 *      the network. The planner (plan/plan.h) lists the steps that restore the old tree. undo_check.c refuses a step
 *      that would lose a later change.
 *   5. undo_review() shows which contents would be lost and which files are locked, and plan_confirm() asks. So far,
 *      everything was a read, and a dry run ends here.
 *   6. undo_protect() locks the files that will be overwritten.
 *   7. undo_send() sends the steps in one FS_OP_RESTORE. A step names an inode and a point, and each node copies the
 *      file from its own history. Each step also carries the version that stage 3 or 4 saw, so the whole operation
 *      fails if another client has changed a file since. Steps that exceed one operation are sent in parts, after a
 *      snapshot, and undo_marks.c lets a second run continue them.
 *
 * A revert replaces stages 2 and 3 with undo_read_point(), which reads a whole directory at both times.
 *
 * destroy/destroy.h erases all values of a key. settings.h changes the limits and the modes. */
#ifndef RFS_HISTORY_HISTORY_H
#define RFS_HISTORY_HISTORY_H

#include "destroy/destroy.h"
#include "reading/author.h"
#include "reading/listing.h"
#include "reading/log.h"
#include "reading/patch.h"
#include "settings.h"
#include "undo/recent.h"
#include "undo/undo.h"

#endif
