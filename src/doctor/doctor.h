/* `raftctl doctor` examines this host and its cluster, names the cause of each problem, and advises the steps that
 * solve it. It repairs nothing. It has three stages:
 *
 *   gather/     examines the host and asks the nodes, and fills in a struct facts (facts/facts.h). Only this stage
 *               does I/O. gather.c sets the order of its steps.
 *   diagnose/   finds the causes in the facts. checks.c sets the order of the checks, and the files diagnose_*.c
 *               contain them. advice.c has the advice that several checks give.
 *   report/     holds the findings, and formats them as text or JSON.
 *
 * Advice is data. A check chooses a step by its kind, its host and its operands (report/step.h), and
 * diagnose/step_text.c makes the command and the remarks from these. A condition has a kind too, and its words are in
 * report/conditions.def. Before a check advises a rebuild or a takeover, it calls the function with which that command
 * refuses to run (client/health/refusals.h).
 *
 * The simulator (tests/sim/admin.h) makes up the facts, runs the second stage, and carries out the steps. Its switches
 * have no default, so it must learn each new kind of step or condition. A run fails if doctor advises a STEP_FIX. So
 * give a step a kind of its own if it starts, stops, adds or removes a node, or changes the data of one. */
#ifndef RFS_DOCTOR_DOCTOR_H
#define RFS_DOCTOR_DOCTOR_H

#include "../cluster/local/connection.h"
#include "report/report.h"

/* Examine the host and the cluster that `target` names, and add the findings to `r`, which must be empty. Each stage of
 * the examination waits for about target->timeout_ms at most, or for 5 s if that is 0. Doctor opens a connection of its
 * own, whose warnings go to `dialog`. Error: -EINTR after Ctrl-C. */
[[nodiscard]] int doctor_examine(const struct connection_target *target,
                                 const struct dialog *dialog, struct report *r);

#endif
