/* Decides whether a person or a script reads standard output, and colours text for a person.
 *
 * Scripts depend on the output of earlier releases, and may have a terminal too (typed.h). So a released command prints
 * its layout for people (layout.h) only if `is_for_person` is set. */
#ifndef RFS_RAFTCTL_CORE_TERMINAL_H
#define RFS_RAFTCTL_CORE_TERMINAL_H

#include "ctl.h"

/* The options that terminal_detect() reads. */
#define TERMINAL_OPTIONS                                                                           \
	OPTION_FLAG_OR_TEXT(OPT_COLOR, "WHEN", "always (for watch or a pager), never or auto"),    \
	        OPTION_FLAG(OPT_NO_COLOR, NULL)

/* A zeroed struct describes a script. */
struct terminal {
	bool is_for_person;
	bool has_color; /* only if `is_for_person` */
	size_t columns;
};

/* Colour only repeats what the words say. */
enum tone {
	TONE_PLAIN,
	TONE_STRONG, /* headings */
	TONE_GOOD,
	TONE_WARNING,
	TONE_BAD,
	TONE_ACCENT, /* marks that divide a long output */
};

/* Fill in `t`. The output is for a person if the command was typed into a shell and writes to the terminal, or has
 * --color=always, but never with --json. Returns CTL_DONE, or prints an error and returns CTL_USAGE. */
[[nodiscard]] int terminal_detect(const struct ctl *ctl, struct terminal *t);
/* Returns the present width of the screen on which standard output ends up, also through watch(1) or a pager. */
size_t terminal_columns(void);
/* Whether neither $NO_COLOR nor $TERM forbids colour. */
bool terminal_allows_color(void);

/* Append formatted text, in the colour of `tone` if `t` has colour. The text is escaped as by text_print(). */
void terminal_put(struct buf *out, const struct terminal *t, enum tone tone, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
/* Append `len` bytes of one line in the colour of `tone`, without escaping them. */
void terminal_put_raw(struct buf *out, const struct terminal *t, enum tone tone, const void *text,
                      size_t len);

#endif
