/* Parses the texts that name a point of the history. */
#include "when.h"

#include <time.h>

#define NS_PER_S   1000000000ull
#define DAY_S      86400u
#define DATE_S_MAX (INT64_MAX / (int64_t)NS_PER_S - 1)

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static bool is_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_word(struct fs_str text, const char *word)
{
	return fs_str_cmp(text, fs_str_of(word)) == 0;
}

/* Remove `c` from the beginning of `rest`, if it is there. */
static bool take_char(struct fs_str *rest, char c)
{
	if (rest->len == 0 || rest->p[0] != c)
		return false;
	*rest = (struct fs_str){rest->p + 1, rest->len - 1};
	return true;
}

/* Remove up to `most` digits from the beginning of `rest`. Returns how many there were. */
static size_t take_digits(struct fs_str *rest, size_t most, uint64_t *value)
{
	size_t n = 0;

	for (*value = 0; n < most && rest->len > 0 && is_digit(rest->p[0]); n++) {
		*value = *value * 10 + (uint64_t)(rest->p[0] - '0');
		(void)take_char(rest, rest->p[0]);
	}
	return n;
}

static bool take_field(struct fs_str *rest, size_t digits, int *field)
{
	uint64_t value;
	const bool is_complete = take_digits(rest, digits, &value) == digits;

	*field = (int)value;
	return is_complete;
}

/* ---- durations ---- */

static bool take_duration(struct fs_str *rest, uint64_t *seconds)
{
	static const struct {
		char letter;
		uint32_t seconds;
	} units[] = {{'s', 1}, {'m', 60}, {'h', 3600}, {'d', DAY_S}, {'w', 7 * DAY_S}};

	if (take_digits(rest, 10, seconds) == 0)
		return false;
	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
		if (take_char(rest, units[i].letter)) {
			*seconds *= units[i].seconds;
			return true;
		}
	}
	return false;
}

bool when_parse_duration(struct fs_str text, uint64_t *seconds)
{
	return take_duration(&text, seconds) && text.len == 0;
}

static bool parse_age(struct fs_str text, int64_t now_ns, struct when *out)
{
	uint64_t age_s = DAY_S;

	if (!is_word(text, "yesterday") && !(take_duration(&text, &age_s) && is_word(text, "-ago")))
		return false;
	if (now_ns > 0 && age_s <= (uint64_t)now_ns / NS_PER_S)
		out->value = (uint64_t)now_ns - age_s * NS_PER_S;
	return true;
}

/* ---- dates ---- */

/* Returns false if the calendar has no such day or time. */
static bool to_seconds(struct tm date, bool is_utc, int64_t *seconds)
{
	struct tm checked = date;

	*seconds = timegm(&checked);
	if (checked.tm_mon != date.tm_mon || checked.tm_mday != date.tm_mday ||
	    checked.tm_min != date.tm_min || checked.tm_hour != date.tm_hour)
		return false;
	date.tm_isdst = -1;
	if (!is_utc)
		*seconds = mktime(&date);
	return true;
}

/* Try the years from the next one backwards. February 29 may be eight years ago. */
static bool to_latest_seconds(struct tm date, bool is_utc, int64_t now_ns, int64_t *seconds)
{
	const time_t now = (time_t)(now_ns / (int64_t)NS_PER_S);
	struct tm today;

	if (gmtime_r(&now, &today) == NULL)
		return false;
	/* The leader's clock, which has dated the change, may be ahead of this host's. */
	for (date.tm_year = today.tm_year + 1; date.tm_year >= today.tm_year - 8; date.tm_year--)
		if (to_seconds(date, is_utc, seconds) && *seconds <= now + DAY_S)
			return true;
	return false;
}

static bool take_time_of_day(struct fs_str *rest, struct tm *date, struct when *out)
{
	if (!take_field(rest, 2, &date->tm_hour) || !take_char(rest, ':') ||
	    !take_field(rest, 2, &date->tm_min))
		return false;
	if (!take_char(rest, ':'))
		return true;
	out->span_ns = NS_PER_S - 1;
	return take_field(rest, 2, &date->tm_sec);
}

static bool parse_date(struct fs_str rest, int64_t now_ns, struct when *out)
{
	const bool has_year = rest.len > 4 && rest.p[2] != '-';
	struct tm date = {0};
	int64_t seconds;
	bool is_utc;

	if ((has_year && !(take_field(&rest, 4, &date.tm_year) && take_char(&rest, '-'))) ||
	    !take_field(&rest, 2, &date.tm_mon) || !take_char(&rest, '-') ||
	    !take_field(&rest, 2, &date.tm_mday))
		return false;
	if (take_char(&rest, 'T') || take_char(&rest, ' ') ? !take_time_of_day(&rest, &date, out)
	                                                   : !has_year)
		return false;
	is_utc = take_char(&rest, 'Z');
	date.tm_year -= 1900;
	date.tm_mon--;
	if (rest.len > 0 || !(has_year ? to_seconds(date, is_utc, &seconds)
	                               : to_latest_seconds(date, is_utc, now_ns, &seconds)))
		return false;
	if (seconds > 0)
		out->value = (uint64_t)(seconds < DATE_S_MAX ? seconds : DATE_S_MAX) * NS_PER_S;
	return true;
}

/* ---- points ---- */

bool when_is_name(struct fs_str text)
{
	if (text.len == 0 || text.len > PAST_NAME_BYTES_MAX || !is_letter(text.p[0]))
		return false;
	for (const char *c = text.p; c < text.p + text.len; c++)
		if (!is_letter(*c) && !is_digit(*c) && *c != '.' && *c != '_' && *c != '-')
			return false;
	return !is_word(text, "now") && !is_word(text, "today") && !is_word(text, "yesterday");
}

bool when_parse(struct fs_str text, int64_t now_ns, struct when *out)
{
	struct fs_str rest = text;

	*out = (struct when){PAST_BY_INDEX, .value = PAST_NOW};
	if (is_word(text, "now") || (take_digits(&rest, 19, &out->value) > 0 && rest.len == 0))
		return true;
	if (when_is_name(text)) {
		*out = (struct when){PAST_BY_NAME, .name = text};
		return true;
	}
	*out = (struct when){.by = PAST_BY_DATE};
	return parse_age(text, now_ns, out) || parse_date(text, now_ns, out);
}

struct fs_op when_find_op(const struct when *w)
{
	return (struct fs_op){
	        FS_OP_PAST_FIND,
	        .past = {.by = w->by, .from = w->value + w->span_ns, .name = w->name}};
}

bool when_is_exact(const struct when *w, const struct past_point *found)
{
	return w->by != PAST_BY_INDEX || found->until_index == 0 || w->value < found->until_index;
}
