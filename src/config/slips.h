/* Explains the slips that people make when they type or paste TOML. The parser's own messages describe its state, as in
 * "Error while parsing floating-point" for an address without quotes. No I/O. Thread: any. */
#ifndef RFS_CONFIG_SLIPS_H
#define RFS_CONFIG_SLIPS_H

#include <stddef.h>

/* How the value of a key is written. */
enum notation {
	NOTATION_OTHER, /* a table, or an unknown key */
	NOTATION_TEXT,
	NOTATION_NUMBER,
	NOTATION_SIZE, /* a number, or a text with a unit */
	NOTATION_TIME, /* the same */
	NOTATION_SWITCH,
	NOTATION_RANGE, /* a table with min and max */
};

/* `key` is the last part of a key's name, such as "port". */
typedef enum notation (*slips_notation_fn)(const char *key);

/* Explain why the TOML parser refused the `n` bytes of `text` in line *line, and how to write that line. Corrects *line
 * if the slip is in another line. Returns NULL if the slip is of no known kind. The caller frees the result. */
char *slips_explain(const char *text, size_t n, unsigned *line, slips_notation_fn notation_of);

/* Returns the name of the first character in `text` that looks like a space, a quote or a hyphen, or is invisible, such
 * as "a no-break space". Returns NULL if there is none. */
const char *slips_name_lookalike(const char *text);

#endif
