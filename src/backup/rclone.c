/* Runs rclone with a timeout, and explains its errors. */
#include "rclone.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/files.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../base/process/interrupts.h"
#include "../base/process/subprocess.h"
#include "../base/text.h"

/* rclone is considered to hang if it prints nothing for this many times its own timeout. One timeout is not enough,
 * because rclone retries each request. */
#define TIMEOUTS_MAX        6u
#define UPLOAD_BYTES_PER_MS 32u /* a slower upload is treated as hung */
/* The maximum timeout for an upload, which must finish before the next daily backup begins. */
#define UPLOAD_MS_MAX  (10ull * 3600 * 1000)
#define POLL_MS        200
#define PIECE_BYTES    65536u
#define MESSAGES_BYTES 16384u
#define WORD_BYTES_MAX 20u
#define TEXT_BYTES_MAX (64u << 20)

enum { EXIT_NO_DIRECTORY = 3, EXIT_NO_FILE = 4, EXIT_NOT_STARTED = 127 };

/* ---- remotes ---- */

bool rclone_is_remote(const char *name)
{
	return strchr(name, ':') != NULL && name[strcspn(name, ":,/")] != '/' &&
	       access(name, F_OK) != 0;
}

int rclone_check_remote(const char *remote, struct rfs_err *err)
{
	const char *end = remote + strcspn(remote, ":,/=");

	if (end > remote && *end == ':' && strncmp(end, "://", 3) != 0 && remote[0] != '-' &&
	    text_is_printable(remote))
		return 0;
	return rfs_err_set(
	        err, RFS_ECONFIG,
	        "a remote must have the form NAME:PATH. Define NAME with 'rclone config', because "
	        "a connection string or URL would expose credentials to other users");
}

/* ---- the process ---- */

/* Whether the variable RCLONE_`name` changes what rclone prints or selects, as opposed to how it reaches a
 * remote. */
static bool changes_output(const char *name)
{
	static const char *const prefixes[] = {
	        "ABSOLUTE",    "COUNT",    "CSV",        "DIRS_ONLY", "DISCARD",  "DRY_RUN",
	        "DUMP",        "EXCLUDE",  "FILES_FROM", "FILTER",    "HEAD=",    "INCLUDE",
	        "INTERACTIVE", "LOG_",     "MAX_AGE",    "MAX_DEPTH", "MAX_SIZE", "MIN_",
	        "OFFSET",      "PROGRESS", "RECURSIVE",  "SEPARATOR", "STATS",    "TAIL"};

	for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
		if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	return false;
}

/* Build the environment for rclone. The caller frees the array, but not the strings. Two settings are
 * passed as variables, because older versions of rclone ignore an unknown variable, but refuse an unknown
 * option. */
static char **choose_variables(const struct rclone *r, const struct rclone_call *call)
{
	/* Makes rclone upload directly to the given name, instead of a temporary one. */
	static char in_place[] = "RCLONE_INPLACE=true";
	static char has_bucket[] = "RCLONE_S3_NO_CHECK_BUCKET=true";
	size_t n = 0, cap = 0;
	char **chosen = mem_grow(NULL, &cap, 2, sizeof(*chosen));

	chosen[n++] = in_place;
	if (strcmp(call->verb, "mkdir") != 0)
		chosen[n++] = has_bucket;
	for (char **v = environ;; v++) {
		if (*v != NULL && strncmp(*v, "RCLONE_", 7) == 0 &&
		    (r->ignores_variables || changes_output(*v + 7)))
			continue;
		chosen = mem_grow(chosen, &cap, n + 1, sizeof(*chosen));
		chosen[n++] = *v;
		if (*v == NULL)
			return chosen;
	}
}

static pid_t start_rclone(const struct rclone *r, const struct rclone_call *call, int output,
                          int messages)
{
	char *limit = mem_printf("%" PRIu64 "ms", r->timeout_ms),
	     **variables = choose_variables(r, call);
	char config[PATH_MAX];
	const char *argv[16] = {"rclone",       "--ask-password=false",
	                        "--retries=2",  "--low-level-retries=2",
	                        "--contimeout", limit,
	                        "--timeout",    limit};
	const char **arg = argv;
	pid_t pid;

	while (*arg != NULL)
		arg++;
	/* Resolve symbolic links in the path of the configuration file. rclone 1.60 would replace a link by a regular
	 * file when it saves an access token. */
	if (r->config != NULL) {
		*arg++ = "--config";
		*arg++ = realpath(r->config, config) != NULL ? config : r->config;
	}
	*arg++ = call->verb;
	*arg++ = call->operand;
	*arg = call->second;
	pid = subprocess_fork(SIGKILL);
	if (pid == 0) {
		if (dup2(output, STDOUT_FILENO) >= 0 && dup2(messages, STDERR_FILENO) >= 0)
			(void)subprocess_exec(argv[0], (char **)argv, variables);
		_exit(EXIT_NOT_STARTED);
	}
	free(variables);
	free(limit);
	return pid;
}

static int pass_output(const struct rclone *r, const struct rclone_call *call, int fd,
                       struct rfs_err *err)
{
	const uint64_t limit_ms = TIMEOUTS_MAX * r->timeout_ms +
	                          min_u64(call->upload_bytes / UPLOAD_BYTES_PER_MS, UPLOAD_MS_MAX);
	char piece[PIECE_BYTES];

	for (uint64_t heard_ms = clock_mono_ms(); clock_mono_ms() - heard_ms < limit_ms;) {
		const int ready = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, POLL_MS);
		ssize_t n;

		if (interrupts_pending())
			return rfs_err_set(err, -EINTR, "interrupted");
		if (ready <= 0 || (n = read(fd, piece, sizeof(piece))) < 0)
			continue;
		if (n == 0)
			return 0;
		if (call->on_output != NULL &&
		    call->on_output(call->ctx, piece, (size_t)n, err) != 0)
			return err->code;
		heard_ms = clock_mono_ms();
	}
	return rfs_err_set(err, -EIO, "'rclone %s' timed out after %" PRIu64 " s", call->verb,
	                   limit_ms / 1000);
}

/* Whether `word` occurs in a value in rclone's configuration file, and so may be a credential. To be safe, also returns
 * true if that file cannot be read. */
static bool may_be_setting(const struct rclone *r, const char *word)
{
	FILE *f = r->config != NULL ? fopen(r->config, "re") : NULL;
	bool is_found = r->config != NULL && f == NULL;
	char *line = NULL;
	size_t size = 0;

	while (f != NULL && !is_found && getline(&line, &size, f) > 0)
		is_found = strstr(strchrnul(line, '='), word) != NULL;
	free(line);
	if (f != NULL)
		(void)fclose(f);
	return is_found;
}

/* Whether `word` is safe to show: an ordinary word such as "quota", "QuotaExceeded:" or "507", and not a
 * key, a path or a URL. */
static bool is_plain_word(const struct rclone *r, char *word)
{
	const size_t n = strcspn(word, ":,."), digits = strspn(word, "0123456789");
	const char end = word[n];
	bool is_plain = n > 0 && n <= WORD_BYTES_MAX && (end == '\0' || word[n + 1] == '\0');

	if (digits > 0)
		return is_plain && digits == n && n <= 3;
	for (size_t i = 0; i < n; i++)
		is_plain &= isalpha((unsigned char)word[i]) != 0;
	word[n] = '\0';
	is_plain = is_plain && (n <= 4 || !may_be_setting(r, word));
	word[n] = end;
	return is_plain;
}

/* Append the last line of `messages`, with "..." in place of the words that is_plain_word() rejects. */
static void put_plain_words(const struct rclone *r, char *messages, struct buf *text)
{
	char *last = messages, *rest;
	bool is_gap = true;

	for (char *line = strtok_r(messages, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest))
		last = line;
	for (char *word = strtok_r(last, " ", &rest); word != NULL;
	     word = strtok_r(NULL, " ", &rest)) {
		const bool is_plain = is_plain_word(r, word);

		if (is_plain || !is_gap)
			buf_printf(text, " %s", is_plain ? word : "...");
		is_gap = !is_plain;
	}
}

static int explain_exit(const struct rclone *r, const char *verb, int code, int messages,
                        struct rfs_err *err)
{
	static const char *const causes[] = {
	        "didn't find section in config file",
	        "unable to decrypt configuration",
	        "failed to load config file",
	        "connection refused",
	        "no such host",
	        "no route to host",
	        "network is unreachable",
	        "unable to load custom CA bundle",
	        "certificate",
	        "InvalidAccessKeyId",
	        "SignatureDoesNotMatch",
	        "AccessDenied",
	        "NoSuchBucket",
	        "RequestTimeTooSkewed",
	        "unable to authenticate",
	        "key mismatch",
	        "unauthorized",
	        "forbidden",
	        "permission denied",
	        "read-only file system",
	        "no space left",
	        "not a directory",
	        "timeout",
	};
	const off_t from = lseek(messages, 0, SEEK_END) - (off_t)(MESSAGES_BYTES - 1);
	char text[MESSAGES_BYTES] = "";
	SCOPED(buf_free) struct buf words = {0};

	if (code == EXIT_NOT_STARTED)
		return rfs_err_set(
		        err, -ENOEXEC,
		        "cannot start the program rclone. To install it: apt install rclone");
	if (code == EXIT_NO_DIRECTORY || code == EXIT_NO_FILE)
		return rfs_err_set(err, -ENOENT, "rclone reports no such file or directory");
	if (pread(messages, text, sizeof(text) - 1, from > 0 ? from : 0) > 0)
		for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
			if (strcasestr(text, causes[i]) != NULL)
				return rfs_err_set(err, -EIO, "'rclone %s' failed: %s", verb,
				                   causes[i]);
	put_plain_words(r, text, &words);
	(void)rfs_err_set(err, -EIO, "'rclone %s' exited with status %d%s%s", verb, code,
	                  words.len > 0 ? ":" : "", words.len > 0 ? (const char *)words.data : "");
	return -EIO;
}

int rclone_run(const struct rclone *r, const struct rclone_call *call, struct rfs_err *err)
{
	SCOPED(files_close) const int messages = memfd_create("rclone", MFD_CLOEXEC);
	int ends[2] = {-1, -1}, code = 0, rc = 0;
	const bool has_files = messages >= 0 && pipe2(ends, O_CLOEXEC) == 0;
	const pid_t pid = has_files ? start_rclone(r, call, ends[1], messages) : -errno;

	if (pid < 0)
		rc = rfs_err_set(err, -EIO, "cannot start rclone: %s", rfs_strerror(pid));
	(void)close(ends[1]);
	if (pid > 0) {
		rc = pass_output(r, call, ends[0], err);
		if (rc != 0)
			(void)kill(pid, SIGKILL);
		code = subprocess_wait(pid);
	}
	if (rc == 0 && code != 0)
		rc = explain_exit(r, call->verb, code, messages, err);
	(void)close(ends[0]);
	return rc;
}

static int append_output(void *ctx, const void *p, size_t n, struct rfs_err *err)
{
	struct buf *text = ctx;

	buf_put(text, p, n);
	return text->len <= TEXT_BYTES_MAX ? 0
	                                   : rfs_err_set(err, -EIO, "rclone listed too many files");
}

int rclone_read(const struct rclone *r, struct rclone_call call, struct buf *text,
                struct rfs_err *err)
{
	int rc;

	call.on_output = append_output;
	call.ctx = text;
	rc = rclone_run(r, &call, err);
	*buf_reserve(text, 1) = '\0';
	return rc;
}
