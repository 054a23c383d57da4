/* Command-line options with typed values. Each command lists its options in a table, which drives parsing, --help and
 * completion:
 *
 *   static const struct ctl_option options[] = {
 *           OPTION_FLAG(OPT_INITIAL, "run the command once at the start"),
 *           OPTION_NUMBER(OPT_COUNT, "N", 1, UINT64_MAX, "exit after N changes"),
 *           {0},
 *   };
 *
 * Code refers to an option by its id, so the compiler catches a misspelt name. */
#ifndef RFS_RAFTCTL_CORE_OPTION_H
#define RFS_RAFTCTL_CORE_OPTION_H

#include <stdint.h>
#include "operand.h"

enum option_id {
	OPTIONS_END, /* marks the end of an option table */
#define OPTION_NAME(id, name) id,
#include "option_names.def"
#undef OPTION_NAME
};

enum value_type {
	VALUE_NONE,    /* a flag */
	VALUE_TEXT,    /* any text; the raftctl command parses it itself */
	VALUE_PATH,    /* a local file or directory */
	VALUE_COMMAND, /* a command line for sh(1) */
	VALUE_NUMBER,  /* a decimal number */
	VALUE_AMOUNT,  /* a number above 0, with an optional suffix K, M, G or T */
	VALUE_TIME,    /* seconds ("1.5") or a duration ("500ms"); converted to milliseconds */
	VALUE_SECONDS, /* seconds ("90") or a duration ("2h"); converted to seconds */
	VALUE_PERIOD,  /* a duration that must have a unit ("2h"); converted to seconds */
	VALUE_DAYS,    /* days ("30") or a duration ("1y"); converted to days */
};

struct ctl_option {
	enum option_id id;
	enum value_type type;
	/* Names the value in --help, such as "FILE". A flag has one only if it also accepts the form --NAME=VALUE. */
	const char *placeholder;
	/* The range of a numeric value, in the unit that option_parse() returns. */
	uint64_t min, max;
	const char *help;       /* NULL: --help omits the option */
	enum operand_kind kind; /* what the value names, for completion */
};

/* clang-format off */
#define OPTION_FLAG(id, help)                           {id, VALUE_NONE, NULL, 0, 0, help, OPERAND_OTHER}
#define OPTION_FLAG_OR_TEXT(id, placeholder, help)      {id, VALUE_NONE, placeholder, 0, 0, help, OPERAND_OTHER}
#define OPTION_TEXT(id, placeholder, help)              {id, VALUE_TEXT, placeholder, 0, 0, help, OPERAND_OTHER}
#define OPTION_OF(kind, id, placeholder, help)          {id, VALUE_TEXT, placeholder, 0, 0, help, kind}
#define OPTION_PATH(id, placeholder, help)              {id, VALUE_PATH, placeholder, 0, 0, help, OPERAND_FILE}
#define OPTION_COMMAND(id, help)                        {id, VALUE_COMMAND, "COMMAND", 0, 0, help, OPERAND_OTHER}
#define OPTION_NUMBER(id, placeholder, min, max, help)  {id, VALUE_NUMBER, placeholder, min, max, help, OPERAND_OTHER}
#define OPTION_AMOUNT(id, placeholder, min, max, help)  {id, VALUE_AMOUNT, placeholder, min, max, help, OPERAND_OTHER}
#define OPTION_TIME(id, placeholder, min, max, help)    {id, VALUE_TIME, placeholder, min, max, help, OPERAND_OTHER}
#define OPTION_SECONDS(id, placeholder, min, max, help) {id, VALUE_SECONDS, placeholder, min, max, help, OPERAND_OTHER}
#define OPTION_PERIOD(id, placeholder, min, max, help)  {id, VALUE_PERIOD, placeholder, min, max, help, OPERAND_OTHER}
#define OPTION_DAYS(id, placeholder, min, max, help)    {id, VALUE_DAYS, placeholder, min, max, help, OPERAND_OTHER}
/* clang-format on */

#define OPTION_DAY_MS UINT64_C(86400000)

/* Returns the option's name without dashes: "json" for --json, and "k" for -k. */
const char *option_name(enum option_id id);
/* Returns "-" if the option's name is a single letter, and otherwise "--". */
const char *option_dashes(enum option_id id);
/* Returns the letter of the short form, such as 'y' for --yes, or 0 if there is none. */
char option_letter(enum option_id id);
/* Returns the entry for the option `id` in `table`, or NULL if there is none. `table` may be NULL. */
const struct ctl_option *option_find(const struct ctl_option *table, enum option_id id);

/* Parse the value of a numeric option. If `text` is malformed or out of range, returns false and leaves *out
 * unchanged. */
bool option_parse(const struct ctl_option *o, const char *text, uint64_t *out);

struct option_rule {
	char text[160];
};

/* Describe the valid values of a numeric option for an error message, as in "must be a whole number from 1 to 500". */
struct option_rule option_describe(const struct ctl_option *o);

#endif
