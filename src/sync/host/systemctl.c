#include "systemctl.h"

#include <ctype.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/process/subprocess.h"

#define ANSWER_MS 10000u

struct unit_set {
	char **names;
	size_t n, cap;
};

static void read_answer(struct connection *c, char *const *argv, struct buf *text)
{
	const uint64_t end_ms = clock_mono_ms() + ANSWER_MS;
	char piece[4096];
	int ends[2];
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	pid = subprocess_start(&(struct subprocess){
	        .argv = argv, .fds = (int[]){-1, ends[1], -1}, .n_fds = 3, .is_detached = true});
	(void)close(ends[1]);
	for (ssize_t n = 1; n > 0 && clock_mono_ms() < end_ms;)
		if (connection_poll(c, ends[0], 100) != 0 &&
		    (n = read(ends[0], piece, sizeof(piece))) > 0)
			buf_put(text, piece, (size_t)n);
	(void)close(ends[0]);
	if (pid > 0)
		(void)kill(pid, SIGKILL);
	(void)subprocess_wait(pid);
}

static char *show_units(struct connection *c, char *const *units, size_t n, const char *properties)
{
	char *const words[] = {"systemctl", "show", "-p", (char *)properties, "--"};
	const size_t n_words = sizeof(words) / sizeof(words[0]);
	char **argv = mem_calloc(n_words + n + 1, sizeof(*argv));
	struct buf text = {0};

	memcpy(argv, words, sizeof(words));
	memcpy(argv + n_words, units, n * sizeof(*units));
	read_answer(c, argv, &text);
	free(argv);
	buf_put_u8(&text, 0);
	return (char *)text.data;
}

char *systemctl_show(struct connection *c, const char *unit, const char *properties)
{
	return show_units(c, (char *[]){(char *)unit}, unit != NULL, properties);
}

bool systemctl_has_job(struct connection *c, const char *unit)
{
	char *text = systemctl_show(c, unit, "Job");
	const bool has_job = fnmatch("Job=[1-9]*", text, 0) == 0;

	free(text);
	return has_job;
}

static bool has_unit(const struct unit_set *set, const char *name)
{
	for (size_t i = 0; i < set->n; i++)
		if (strcmp(set->names[i], name) == 0)
			return true;
	return false;
}

static void add_unit(struct unit_set *set, const char *name)
{
	if (has_unit(set, name))
		return;
	set->names = mem_grow(set->names, &set->cap, set->n + 1, sizeof(*set->names));
	set->names[set->n++] = mem_strdup(name);
}

/* If a name contains a backslash, systemctl puts the name in quotes and doubles the backslash. */
const char *systemctl_next_unit(char **rest)
{
	char *word;

	while ((word = strsep(rest, "=\" \n")) != NULL && strchr(word, '.') == NULL)
		continue;
	for (char *p = word; p != NULL && (p = strstr(p, "\\\\")) != NULL; p++)
		memmove(p, p + 1, strlen(p));
	return word;
}

bool systemctl_is_after(struct connection *c, const char *unit, const char *other)
{
	struct unit_set earlier = {0};
	bool is_after = false;

	add_unit(&earlier, unit);
	for (size_t n_asked = 0; n_asked < earlier.n && !is_after;) {
		char *text = show_units(c, earlier.names + n_asked, earlier.n - n_asked, "After");
		char *rest = text;

		n_asked = earlier.n;
		for (const char *name; (name = systemctl_next_unit(&rest)) != NULL;)
			add_unit(&earlier, name);
		free(text);
		is_after = has_unit(&earlier, other);
	}
	while (earlier.n > 0)
		free(earlier.names[--earlier.n]);
	free(earlier.names);
	return is_after;
}

char *systemctl_mount_unit(const char *path)
{
	char *name = mem_alloc(4 * strlen(path) + sizeof(".mount")), *end = name;

	for (const unsigned char *p = (const unsigned char *)path + 1; *p != '\0'; p++) {
		if (*p == '/')
			*end++ = '-';
		else if ((isascii(*p) && isalnum(*p)) ||
		         strchr(end == name ? ":_" : ":_.", *p) != NULL)
			*end++ = (char)*p;
		else
			end += snprintf(end, sizeof("\\xff"), "\\x%02x", *p);
	}
	memcpy(end, ".mount", sizeof(".mount"));
	return name;
}
