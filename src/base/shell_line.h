/* Builds the commands that a program prints for the user to paste into a shell.
 *
 * A command is built from a list of words, and only this module quotes them. scripts/check_commands.py rejects commands
 * that are built with a format string. The result is one line of printable text, which means the same in dash, bash and
 * zsh:
 *
 *     struct shell_line undo = SHELL_LINE("raftctl", "undo", shell_number(n).text, touches ? "--touch" : NULL);
 *
 *     SHELL_ADD(&undo, "--cluster", path);
 *
 * Print nothing after a command on the same line, because "#" does not start a comment in an interactive zsh.
 *
 * The structs are returned by value, so f().text is valid until the end of the statement. Any thread may call
 * these functions. */
#ifndef RFS_BASE_SHELL_LINE_H
#define RFS_BASE_SHELL_LINE_H

#include <stddef.h>
#include <stdint.h>
#include "buf.h"

/* A quoted command. A zeroed struct has no words yet. */
struct shell_line {
	/* Large enough for any key or path. A command that does not fit is replaced with a shell comment, and never
	 * truncated. */
	char text[5 * 4096];
	bool is_too_long, uses_eval;
};

/* SHELL_LINE() builds a command, and SHELL_ADD() appends words to one. Each argument is one unquoted word, exactly as
 * the program should receive it. NULL arguments are omitted. */
#define SHELL_LINE(...)      shell_line_of(SHELL_WORD_LIST(__VA_ARGS__))
#define SHELL_ADD(line, ...) shell_line_add((line), SHELL_WORD_LIST(__VA_ARGS__))
#define SHELL_WORD_LIST(...)                                                                       \
	(const char *const[]){__VA_ARGS__},                                                        \
	        sizeof((const char *const[]){__VA_ARGS__}) / sizeof(const char *)
struct shell_line shell_line_of(const char *const *words, size_t n);
void shell_line_add(struct shell_line *line, const char *const *words, size_t n);

/* Build a command from a string literal. The literal is not quoted, so write it as the user would type it. */
#define SHELL_LITERAL(literal) shell_line_of_syntax("" literal)
struct shell_line shell_line_of_syntax(const char *syntax);

/* Append a string literal that the shell should interpret, such as " |" or "*". No space is inserted before it. */
#define SHELL_ADD_SYNTAX(line, literal) shell_line_add_syntax((line), "" literal)
void shell_line_add_syntax(struct shell_line *line, const char *syntax);
/* Quote `text`, and append it to the last word of `line`, without a space. */
void shell_line_extend(struct shell_line *line, const char *text);

/* One argument of a command, still unquoted. Pass its `text` to SHELL_LINE(), which quotes it. */
struct shell_arg {
	char text[2 * 4096 + 256];
};
struct shell_digits {
	char text[24];
};
struct shell_digits shell_number(uint64_t n);
/* Make a command argument from a key (a path in the cluster). A slash is prepended if the key would look like an option
 * or a number. The empty key becomes "/". */
struct shell_arg shell_key(const char *key);
/* Make a command argument from a local path. "./" is prepended if the path would look like an option. */
struct shell_arg shell_path(const char *path);
/* Returns the word that must precede the operand `name`, such as the name of a host: "--" if `name` would look like an
 * option, and otherwise NULL. No option may follow. */
const char *shell_before_name(const char *name);
/* Make a command argument, such as "cert:NAME", from a printf format. */
struct shell_arg shell_format(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* Append `text` to a line that explains a command. Users may paste that line too, so each character that could run a
 * program, redirect output or continue the line is escaped with a backslash. Text in 'single quotes' is left unescaped.
 * The line must begin with a word that is not a command, such as "#" or "raftctl:". */
void shell_put_explanation(struct buf *out, const char *text);

#endif
