#include "phase.h"

#define HEALTHY SYNC_IS_HEALTHY
#define SICK    SYNC_IS_SICK
#define STOPPED SYNC_IS_STOPPED
#define TESTING SYNC_IS_TESTING
#define TRYING  SYNC_IS_TRYING
#define DOUBT   SYNC_IS_IN_DOUBT
#define BROKEN  SYNC_IS_BROKEN
#define CUT_OFF SYNC_IS_CUT_OFF

/* clang-format off */
static const struct {
	enum sync_health health;
	enum sync_phase after[SYNC_EVENTS];
} phases[SYNC_PHASES] = {
	/*                         works    fails    stops    harmed   inherits loses    proven   unproven ends */
	[HEALTHY] = {SYNC_HEALTHY, {HEALTHY, SICK,    STOPPED, BROKEN,  DOUBT,   CUT_OFF, TESTING, TESTING, HEALTHY}},
	[SICK]    = {SYNC_SICK,    {HEALTHY, SICK,    STOPPED, BROKEN,  DOUBT,   CUT_OFF, SICK,    TRYING,  SICK}},
	[STOPPED] = {SYNC_STOPPED, {HEALTHY, SICK,    STOPPED, BROKEN,  DOUBT,   CUT_OFF, STOPPED, TRYING,  STOPPED}},
	[TESTING] = {SYNC_HEALTHY, {HEALTHY, BROKEN,  DOUBT,   BROKEN,  DOUBT,   CUT_OFF, TESTING, TESTING, HEALTHY}},
	[TRYING]  = {SYNC_SICK,    {HEALTHY, DOUBT,   DOUBT,   BROKEN,  DOUBT,   CUT_OFF, TRYING,  TRYING,  DOUBT}},
	[DOUBT]   = {SYNC_BROKEN,  {HEALTHY, DOUBT,   DOUBT,   BROKEN,  DOUBT,   CUT_OFF, DOUBT,   DOUBT,   DOUBT}},
	[BROKEN]  = {SYNC_BROKEN,  {HEALTHY, BROKEN,  DOUBT,   BROKEN,  BROKEN,  CUT_OFF, BROKEN,  BROKEN,  BROKEN}},
	[CUT_OFF] = {SYNC_BROKEN,  {HEALTHY, CUT_OFF, CUT_OFF, CUT_OFF, CUT_OFF, CUT_OFF, CUT_OFF, CUT_OFF, CUT_OFF}},
};
/* clang-format on */

enum sync_phase sync_phase_after(enum sync_phase phase, enum sync_event event)
{
	return phases[phase].after[event];
}

enum sync_health sync_phase_health(enum sync_phase phase)
{
	return phases[phase].health;
}

bool sync_phase_owns_failure(enum sync_phase phase)
{
	return phase == TESTING || phase == BROKEN || phase == CUT_OFF;
}

enum sync_phase sync_phase_of_report(const struct sync_report *r)
{
	const bool is_in_test = r->testing.id != 0;

	if (r->health == SYNC_HEALTHY)
		return is_in_test ? TESTING : HEALTHY;
	if (r->health == SYNC_BROKEN)
		return sync_report_failure(r, r->suspect) != NULL ? BROKEN : DOUBT;
	if (is_in_test && r->suspect == r->testing.id)
		return TRYING;
	return r->health == SYNC_SICK ? SICK : STOPPED;
}
