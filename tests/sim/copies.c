#include "copies.h"

static const char *none(const struct sim *s)
{
	(void)s;
	return NULL;
}

const struct load_kind copies_load = {
        .setting = PLAN_FIELD(copies),
        .find_work = none,
};
