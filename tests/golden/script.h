/* Runs the commands of the test scripts in tests/golden/. README.md in this directory describes
 * them. */
#ifndef RFS_TESTS_GOLDEN_SCRIPT_H
#define RFS_TESTS_GOLDEN_SCRIPT_H

#include "../support/cores.h"

#define SCRIPT_WORDS_MAX 64

struct script {
	struct cores c;
	bool started;
	/* the data of all log entries that the script has proposed; freed with the script */
	char **texts;
	size_t n_texts, cap_texts;
	/* the script has failed: an "expect" command found another value, a safety property of Raft
	 * was violated, or a command is not valid */
	bool failed;
	void (*say)(void *ctx, const char *line);
	void *ctx;
};

void script_init(struct script *s, void (*say)(void *ctx, const char *line), void *ctx);
void script_free(struct script *s);

/* Run one command of a script. The function `say` gets each line that describes what happens. */
void script_run(struct script *s, const char *line);

#endif
