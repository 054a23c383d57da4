/* Words the steps of doctor's advice. The words differ between hosts under systemd, hosts with --foreground, and
 * clusters that were set up by hand. */
#ifndef RFS_DOCTOR_DIAGNOSE_STEP_TEXT_H
#define RFS_DOCTOR_DIAGNOSE_STEP_TEXT_H

#include "diagnose.h"

/* Add a step with its words to the latest finding. The arguments after `d` initialize a struct step. The caller may add
 * the reason for the step with report_remark(). */
#define ADVISE(d, ...) advise((d), &(struct step){.kind = __VA_ARGS__})
void advise(struct diagnosis *d, const struct step *step);

#endif
