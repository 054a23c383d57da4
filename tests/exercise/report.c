#include "report.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define HISTORY 48

static const char *const variant_names[VARIANTS] = {
        [REFUSED_WRITE] = "refused write",
        [REFUSED_COPY] = "refused copy_file_range",
        [REFUSED_FALLOCATE] = "refused fallocate",
        [REFUSED_FTRUNCATE] = "refused ftruncate",
        [REFUSED_AFTER_O_TRUNC] = "refused after O_TRUNC",
        [REFUSED_AT_FULL_QUOTA] = "refused at a full quota",
        [LOST_FLOCK] = "lost lock of flock",
        [LOST_FCNTL_LOCK] = "lost lock of fcntl",
        [LOST_IN_HOLDER] = "lost lock, change by the holder",
        [LOST_IN_CHILD] = "lost lock, change by a child",
        [LOST_WRITE] = "lost lock, write",
        [LOST_FTRUNCATE] = "lost lock, ftruncate",
        [LOST_FALLOCATE] = "lost lock, fallocate",
        [LOST_TRUNCATE] = "lost lock, truncate",
        [LOST_REDIRECTION] = "lost lock, O_TRUNC and write",
        [LOST_EMPTY_REDIRECTION] = "lost lock, O_TRUNC without write",
        [LOST_OTHER_FILE] = "lost lock, unlink of another file",
        [LOST_RENAME] = "lost lock, rename over the file",
        [LOST_UNLINK] = "lost lock, unlink",
        [INHERITED_CHILD_ENDS] = "inherited O_TRUNC, the child ends",
        [INHERITED_PARENT_CLOSES] = "inherited O_TRUNC, the parent closes",
        [INHERITED_PARENT_ENDS] = "inherited O_TRUNC, the parent ends",
        [INHERITED_THEN_WRITE] = "inherited O_TRUNC, first write",
        [INHERITED_THEN_CLOSE] = "inherited O_TRUNC, last close",
        [PAGES_SENDFILE] = "pages by sendfile",
        [PAGES_SPLICE] = "pages by splice",
        [PAGES_MAPPING] = "pages by a mapping",
        [PAGES_WITHOUT_NAME] = "pages of a file without a name",
        [PAGES_OPENED_EMPTY] = "pages of a file that was opened empty",
        [SEQUENTIAL_READ] = "sequential read",
        [SEQUENTIAL_PREAD] = "sequential pread",
        [REPLACED_BY_RENAME] = "replaced in use by rename",
        [REPLACED_BY_UNLINK] = "replaced in use by unlink",
        [REPLACED_BEFORE_LARGE_FILE] = "replaced in use, then a large file is removed",
};

static struct {
	uint64_t seed, notes;
	bool failed;
	char history[HISTORY][160];
	uint64_t counts[VARIANTS];
} *report;

uint64_t op_number;

void *shared_memory(size_t bytes)
{
	void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (p == MAP_FAILED) {
		perror("exercise: mmap");
		_exit(1);
	}
	return p;
}

void report_start(uint64_t seed)
{
	report = shared_memory(sizeof(*report));
	report->seed = seed;
}

void note(const char *fmt, ...)
{
	char *line = report->history[report->notes++ % HISTORY];
	int n = snprintf(line, sizeof(report->history[0]), "%llu ", (unsigned long long)op_number);
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line + n, sizeof(report->history[0]) - (size_t)n, fmt, ap);
	va_end(ap);
}

void exit_if_failed(void)
{
	if (report->failed)
		_exit(1);
}

void differs(const char *fmt, ...)
{
	va_list ap;

	exit_if_failed(); /* report only the first difference; later ones follow from it */
	report->failed = true;
	printf("exercise: seed %llu, operation %llu: ", (unsigned long long)report->seed,
	       (unsigned long long)op_number);
	va_start(ap, fmt);
	(void)vprintf(fmt, ap);
	va_end(ap);
	printf("\nthe last calls:\n");
	for (uint64_t i = report->notes > HISTORY ? report->notes - HISTORY : 0; i < report->notes;
	     i++)
		printf("  %s\n", report->history[i % HISTORY]);
	(void)fflush(stdout);
	_exit(1);
}

void expect(const char *what, int64_t got, int64_t wanted)
{
	int64_t found = got < 0 ? -errno : got;

	if (found != wanted)
		differs("%s returned %lld%s%s%s instead of %lld", what, (long long)found,
		        found < 0 ? " (" : "", found < 0 ? strerror((int)-found) : "",
		        found < 0 ? ")" : "", (long long)wanted);
}

void count(enum variant v)
{
	report->counts[v]++;
	note("%s", variant_names[v]);
}

void print_counts(void)
{
	for (int v = 0; v < VARIANTS; v++)
		printf("%s: %llu\n", variant_names[v], (unsigned long long)report->counts[v]);
}
