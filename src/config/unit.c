#include "unit.h"

#include <stdlib.h>
#include "../base/text.h"
#include "../model/when.h"

static const struct {
	const char *name, *forms;
} units[] = {
        [UNIT_NONE] = {"", "a whole number"},
        [UNIT_BYTES] = {"bytes",
                        "a number of bytes above 0, or a size such as \"64M\" or \"1.5G\""},
        [UNIT_MS] = {"milliseconds",
                     "a number of milliseconds, or a time such as \"500ms\" or \"2s\""},
        [UNIT_SECONDS] = {"seconds", "a number of seconds, or a time such as \"90s\" or \"12h\""},
};

static bool parse_ms(const char *text, uint64_t *ms)
{
	char *end;

	(void)strtod(text, &end); /* when_parse_ms() would read "1.5" as seconds */
	return *end != '\0' && when_parse_ms(text, 0, UINT64_MAX, ms);
}

bool unit_parse(enum unit unit, const char *text, uint64_t *n)
{
	if (text_to_number(text, n))
		return true;
	switch (unit) {
	case UNIT_BYTES: return text_to_amount(text, n);
	case UNIT_MS: return parse_ms(text, n);
	case UNIT_SECONDS: return when_parse_duration(fs_str_of(text), n);
	case UNIT_NONE: break;
	}
	return false;
}

const char *unit_name(enum unit unit)
{
	return units[unit].name;
}

const char *unit_describe(enum unit unit)
{
	return units[unit].forms;
}
