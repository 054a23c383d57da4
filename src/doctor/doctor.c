/* Runs the stages of doctor. */
#include "doctor.h"

#include <errno.h>
#include "../base/mem.h"
#include "diagnose/diagnose.h"
#include "gather/gather.h"

#define TIMEOUT_MS_DEFAULT 5000u

int doctor_examine(const struct connection_target *target, const struct dialog *dialog,
                   struct report *r)
{
	const uint64_t timeout_ms =
	        target->timeout_ms != 0 ? target->timeout_ms : TIMEOUT_MS_DEFAULT;
	struct connection *connection = connection_new(0, dialog);
	struct facts *f = mem_zalloc(sizeof(*f));
	int rc = -EINTR;

	gather_facts(f, connection, target, timeout_ms);
	if (!interrupts_pending()) {
		diagnose(f, r);
		rc = 0;
	}
	connection_free(connection);
	facts_free(f);
	return rc;
}
