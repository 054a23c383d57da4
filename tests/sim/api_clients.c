#include "api_clients.h"

static const char *none(const struct sim *s)
{
	(void)s;
	return NULL;
}

const struct load_kind api_clients_load = {
        .setting = PLAN_FIELD(api),
        .find_work = none,
};
