/* Read lines from a terminal with libedit. The event loop runs while libedit waits for keys, so
 * the session stays alive. */
#include <histedit.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wchar.h>
#include "../../base/mem.h"
#include "completion.h"
#include "shell.h"

#define HISTORY_LINES   1000
#define NAMES_SHOWN     200u
#define COLUMNS_DEFAULT 80u

struct edit {
	struct shell *sh;
	EditLine *el;
	History *history;
	HistEvent event;
	char *history_path; /* NULL: the history is not saved */
	char *line;
};

/* Read a character from the terminal. Returns 1, 0 at the end, below 0 after Ctrl-C or an error. */
static int get_char(EditLine *el, wchar_t *to)
{
	struct edit *e = NULL;
	mbstate_t state = {0};
	ssize_t n;
	char c;

	(void)el_get(el, EL_CLIENTDATA, &e);
	while ((n = connection_read(e->sh->ctl->connection, STDIN_FILENO, &c, 1)) == 1) {
		size_t used = mbrtowc(to, &c, 1, &state);

		if (used == (size_t)-1)
			state = (mbstate_t){0};
		else if (used != (size_t)-2) /* -2: the character has more bytes */
			return 1;
	}
	return (int)n;
}

/* ---- completion ---- */

static void print_names(const struct completion *all)
{
	size_t width = 0, columns, shown = all->n < NAMES_SHOWN ? all->n : NAMES_SHOWN;

	for (size_t i = 0; i < shown; i++)
		width = strlen(all->names[i]) > width ? strlen(all->names[i]) : width;
	columns = width + 2 < COLUMNS_DEFAULT ? COLUMNS_DEFAULT / (width + 2) : 1;
	for (size_t i = 0; i < shown; i++)
		(void)printf("%s%-*s", i % columns == 0 ? "\n" : "", (int)width + 2, all->names[i]);
	if (shown < all->n)
		(void)printf("\n… and %zu more", all->n - shown);
	(void)printf("\n");
	(void)fflush(stdout);
}

/* Complete the word before the cursor with the beginning that all names have in common. If that
 * adds nothing to the word, print the names. */
static unsigned char insert_or_print(EditLine *el, const struct completion *all)
{
	const char *first = all->names[0],
	           *last = all->names[all->n - 1]; /* in alphabetical order */
	size_t at = strlen(all->typed), end = at;
	SCOPED(buf_free) struct buf b = {0};

	while (first[end] != '\0' && first[end] == last[end])
		end++;
	while (end > at && ((unsigned char)first[end] & 0xc0) == 0x80) /* do not cut a character */
		end--;
	if (all->n > 1 && end == at) {
		print_names(all);
		return CC_REDISPLAY;
	}
	for (; at < end; at++)
		buf_printf(&b, "%s%c", strchr(" \t\"'\\#", first[at]) != NULL ? "\\" : "",
		           first[at]);
	buf_printf(&b, "%s", all->n == 1 && first[end - 1] != '/' ? " " : "");
	buf_put_u8(&b, '\0');
	(void)el_insertstr(el, (const char *)b.data);
	return CC_REFRESH;
}

static unsigned char on_tab(EditLine *el, int)
{
	const LineInfo *line = el_line(el);
	struct completion all = {0};
	struct edit *e = NULL;
	struct words w;
	char *text;
	unsigned char result = CC_REFRESH_BEEP;

	(void)el_get(el, EL_CLIENTDATA, &e);
	/* Append "": if the line ends with a blank, this adds an empty word, to be completed. */
	text = mem_printf("%.*s\"\"", (int)(line->cursor - line->buffer), line->buffer);
	if (words_split(&w, text, NULL) == 0) {
		if (w.n > 0)
			completion_find(&all, e->sh->ctl, w.at, w.n);
		if (all.n > 0)
			result = insert_or_print(el, &all);
		words_free(&w);
	}
	completion_free(&all);
	free(text);
	return result;
}

/* ---- creating, reading, freeing ---- */

/* Find the history file: $XDG_STATE_HOME/raftctl_history or ~/.raftctl_history. Returns NULL if
 * neither $XDG_STATE_HOME nor $HOME is an absolute path. The caller frees the result. */
static char *find_history(void)
{
	const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
	bool has_state = state != NULL && state[0] == '/';

	if (!has_state && (home == NULL || home[0] != '/'))
		return NULL;
	return mem_printf("%s/%sraftctl_history", has_state ? state : home, has_state ? "" : ".");
}

static char *get_prompt(EditLine *el)
{
	static char text[CONFIG_HOST_MAX + 40];
	struct edit *e = NULL;

	(void)el_get(el, EL_CLIENTDATA, &e);
	(void)snprintf(text, sizeof(text), "raftctl%s%s> ", e->sh->ctl->chosen.port != 0 ? " " : "",
	               e->sh->ctl->chosen.port != 0 ? e->sh->chosen_text : "");
	return text;
}

struct edit *edit_new(struct shell *sh)
{
	struct edit *e = mem_zalloc(sizeof(*e));

	(void)setlocale(LC_CTYPE, "");
	e->sh = sh;
	e->el = el_init("raftctl", stdin, stdout, stderr);
	e->history = history_init();
	e->history_path = find_history();
	(void)history(e->history, &e->event, H_SETSIZE, HISTORY_LINES);
	(void)history(e->history, &e->event, H_SETUNIQUE, 1);
	if (e->history_path != NULL)
		(void)history(e->history, &e->event, H_LOAD, e->history_path);
	(void)el_set(e->el, EL_CLIENTDATA, e);
	(void)el_set(e->el, EL_PROMPT, get_prompt);
	(void)el_set(e->el, EL_EDITOR, "emacs");
	(void)el_set(e->el, EL_HIST, history, e->history);
	(void)el_set(e->el, EL_GETCFN, get_char);
	/* el_set() would leak memory here */
	(void)el_wset(e->el, EL_ADDFN, L"raftctl-complete", L"complete a command or a key", on_tab);
	(void)el_set(e->el, EL_BIND, "^I", "raftctl-complete", NULL);
	(void)el_set(e->el, EL_BIND, "^R", "em-inc-search-prev", NULL);
	(void)el_source(e->el, NULL); /* read ~/.editrc */
	return e;
}

const char *edit_line(struct edit *e)
{
	const char *got;
	int n = 0;

	free(e->line);
	e->line = NULL;
	got = el_gets(e->el, &n);
	if (interrupts_pending()) {
		interrupts_forget();
		el_reset(e->el);
		(void)puts("^C");
		return "";
	}
	if (got == NULL || n <= 0) {
		(void)putchar('\n');
		return NULL;
	}
	e->line = mem_strndup(got, strcspn(got, "\n"));
	/* As in other shells, a line that starts with a blank is not added to the history. */
	if (e->line[0] != '\0' && e->line[0] != ' ')
		(void)history(e->history, &e->event, H_ENTER, e->line);
	return e->line;
}

void edit_free(struct edit *e)
{
	if (e->history_path != NULL) /* H_SAVE creates a file that only its owner can read */
		(void)history(e->history, &e->event, H_SAVE, e->history_path);
	history_end(e->history);
	el_end(e->el);
	free(e->history_path);
	free(e->line);
	free(e);
}
