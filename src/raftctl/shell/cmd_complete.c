/* The command 'raftctl __complete', which the scripts in contrib/completion/ call. */
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "completion.h"

/* Split an incomplete command line into words. To make the line valid, three endings are tried in order. The first is a
 * pair of double quotes, which adds an empty word to complete if the line ends with a space. The other two close an
 * open double or single quote. Returns the ending that worked, or NULL. */
static const char *split_beginning(struct words *w, const char *line)
{
	static const char *const endings[] = {"\"\"", "\"", "'"};

	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
		SCOPED(mem_free_text) char *text = mem_printf("%s%s", line, endings[i]);
		int rc = words_split(w, text, NULL);

		if (rc == 0)
			return endings[i];
	}
	return NULL;
}

static int complete_run(struct ctl *ctl)
{
	struct completion c = {0};
	struct words w;
	const char *ending = split_beginning(&w, ctl->args.operands[0]);

	if (ending == NULL)
		return CTL_NO;
	if (w.n > 1)
		completion_find(&c, ctl, w.at + 1, w.n - 1);
	(void)puts(c.is_file ? "files" : strlen(ending) == 1 ? "quoted" : "words");
	for (size_t i = 0; i < c.n; i++)
		(void)printf("%s%s\n", c.names[i] + strlen(c.typed),
		             c.names[i][strlen(c.names[i]) - 1] == '/' ? "" : " ");
	completion_free(&c);
	words_free(&w);
	return CTL_DONE;
}

static const char details[] =
        "  raftctl __complete 'raftctl member re'\n\n"
        "The first line is \"files\" if the last word names a local file, \"quoted\" if LINE ends\n"
        "inside quotes, and otherwise \"words\". Each following line is text that can be\n"
        "appended to the last word, without quoting. A space follows a complete word.\n\n"
        "Exit codes: 0 done; 1 LINE cannot be split into words; 2 wrong usage.\n";

const struct ctl_command cmd_complete = {
        .name = "__complete",
        .operands = "LINE",
        .summary = "complete the last word of a command line",
        .details = details,
        .operands_min = 1,
        .kinds = {OPERAND_VALUE},
        .operands_max = 1,
        .ignores = CTL_OPTIONS_FILE | CTL_OPTIONS_CONNECTION | CTL_OPTION_JSON,
        .offline = true,
        .run = complete_run,
};
