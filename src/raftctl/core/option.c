#include "option.h"

#include <inttypes.h>
#include <stdio.h>
#include "../../base/check.h"
#include "../../base/text.h"
#include "../../model/when.h"

#define DAY_S 86400u

const char *option_name(enum option_id id)
{
	static const char *const names[] = {
#define OPTION_NAME(id, name) [id] = (name),
#include "option_names.def"
#undef OPTION_NAME
	};

	rfs_check(id != OPTIONS_END);
	return names[id];
}

const char *option_dashes(enum option_id id)
{
	return option_name(id)[1] == '\0' ? "-" : "--";
}

char option_letter(enum option_id id)
{
	if (id == OPT_YES)
		return 'y';
	if (id == OPT_DRY_RUN)
		return 'n';
	if (option_name(id)[1] == '\0')
		return option_name(id)[0];
	return '\0';
}

const struct ctl_option *option_find(const struct ctl_option *table, enum option_id id)
{
	for (; table != NULL && table->id != OPTIONS_END; table++)
		if (table->id == id)
			return table;
	return NULL;
}

static bool parse_days(const char *text, uint64_t *days)
{
	uint64_t seconds;

	if (!when_parse_duration(fs_str_of(text), &seconds))
		return text_to_number(text, days);
	*days = seconds / DAY_S;
	return seconds % DAY_S == 0;
}

static bool parse_type(enum value_type type, const char *text, uint64_t *n)
{
	switch (type) {
	case VALUE_NUMBER: return text_to_number(text, n);
	case VALUE_AMOUNT: return text_to_amount(text, n);
	case VALUE_TIME: return when_parse_ms(text, 0, UINT64_MAX, n);
	case VALUE_SECONDS:
		return text_to_number(text, n) || when_parse_duration(fs_str_of(text), n);
	case VALUE_PERIOD: return when_parse_duration(fs_str_of(text), n);
	case VALUE_DAYS: return parse_days(text, n);
	case VALUE_NONE:
	case VALUE_TEXT:
	case VALUE_PATH:
	case VALUE_COMMAND: break;
	}
	rfs_check_failed("the option is numeric", __FILE__, __LINE__);
}

bool option_parse(const struct ctl_option *o, const char *text, uint64_t *out)
{
	uint64_t n = 0;

	if (!parse_type(o->type, text, &n) || n < o->min || n > o->max)
		return false;
	*out = n;
	return true;
}

/* Format `n`, the minimum or maximum of an option, in a form that the option accepts. Returns `out`. */
static const char *format_limit(enum value_type type, uint64_t n, char out[WHEN_TEXT_BYTES])
{
	static const char *const suffixes[] = {"", "K", "M", "G", "T"};
	size_t i = 0;

	if (n > 0 && type == VALUE_TIME && n % 1000 == 0)
		return when_format_duration(n / 1000, out);
	if (n > 0 && (type == VALUE_SECONDS || type == VALUE_PERIOD))
		return when_format_duration(n, out);
	for (; type == VALUE_AMOUNT && n > 0 && n % 1024 == 0 && i < 4; i++)
		n /= 1024;
	(void)snprintf(out, WHEN_TEXT_BYTES, "%" PRIu64 "%s", n,
	               type == VALUE_TIME && n > 0 ? " ms" : suffixes[i]);
	return out;
}

struct option_rule option_describe(const struct ctl_option *o)
{
	static const struct {
		const char *noun, *examples;
	} forms[] = {
	        [VALUE_NUMBER] = {"a whole number", ""},
	        [VALUE_AMOUNT] = {"a whole number",
	                          ". The suffixes K, M, G and T mean powers of 1024"},
	        [VALUE_TIME] = {"a number of seconds or a duration", ", such as 30 or 5m"},
	        [VALUE_SECONDS] = {"a number of seconds or a duration", ", such as 90 or 12h"},
	        [VALUE_PERIOD] = {"a duration with a unit", ", such as 12h, 90d, 6mo or 1y"},
	        [VALUE_DAYS] = {"a number of days",
	                        ", or a duration in whole days such as 2w, 6mo or 1y"},
	};
	char min[WHEN_TEXT_BYTES], max[WHEN_TEXT_BYTES], range[2 * WHEN_TEXT_BYTES + 16] = "";
	struct option_rule rule;

	rfs_check(forms[o->type].noun != NULL);
	if (o->max != UINT64_MAX)
		(void)snprintf(range, sizeof(range), " from %s to %s",
		               format_limit(o->type, o->min, min),
		               format_limit(o->type, o->max, max));
	else if (o->min > 0)
		(void)snprintf(range, sizeof(range), " greater than %" PRIu64, o->min - 1);
	(void)snprintf(rule.text, sizeof(rule.text), "must be %s%s%s", forms[o->type].noun, range,
	               forms[o->type].examples);
	return rule;
}
