#include "capture.h"

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/minmax.h"
#include "../../base/process/subprocess.h"
#include "../../process/runner/runner.h"

#define TURN_MS     20
#define PIECE_BYTES 16384u
/* The maximum number of read(2) calls in one read_pending(). It is enough to drain a pipe of the largest size. Without
 * a limit, a daemon that never stops writing to the pipe would keep sync reading forever. */
#define PIECES_MAX 64u

int capture_begin(struct capture *c, char *text, size_t size)
{
	int ends[2];

	*c = (struct capture){.fd = -1, .text = text, .size = size};
	text[0] = '\0';
	if (pipe2(ends, O_CLOEXEC) != 0)
		return -1;
	/* Make the pipe writable for all, because the command may switch to another user, and then open /dev/stderr. */
	(void)fchmod(ends[1], 0622);
	c->fd = ends[0];
	return ends[1];
}

static void keep_tail(struct capture *c, const char *piece, size_t n)
{
	const size_t added = min_u64(n, c->size - 1), kept = min_u64(c->len, c->size - 1 - added);

	memmove(c->text, c->text + c->len - kept, kept);
	memcpy(c->text + kept, piece + n - added, added);
	c->len = kept + added;
}

static void close_pipe(struct capture *c)
{
	(void)close(c->fd);
	c->fd = -1;
}

static void read_pending(struct capture *c)
{
	struct pollfd ready = {.fd = c->fd, .events = POLLIN};
	char piece[PIECE_BYTES];

	for (unsigned i = 0; i < PIECES_MAX && c->fd >= 0 && poll(&ready, 1, 0) > 0; i++) {
		const ssize_t n = read(c->fd, piece, sizeof(piece));

		if (n > 0)
			keep_tail(c, piece, (size_t)n);
		else if (n == 0)
			close_pipe(c);
	}
}

void capture_turn(struct capture *c, struct connection *connection, uint64_t ms)
{
	runner_turn(connection, c->fd >= 0 ? 0 : ms);
	if (c->fd >= 0 && connection_poll(connection, c->fd, TURN_MS) != 0)
		read_pending(c);
}

/* Start a process that drains the pipe `fd` until the last writer closes the pipe. With `logs`, the process copies the
 * data to stderr. The process keeps reading even if sync exits, if writing to stderr fails, or if it receives SIGTERM
 * during a shutdown. */
static void start_reader(int fd, bool logs)
{
	char *const argv[] = {"/bin/sh", "-c",
	                      "trap '' HUP TERM; command -p cat || command -p cat >/dev/null",
	                      "sync-output", NULL};
	struct stat st;

	logs = logs && fstat(STDERR_FILENO, &st) == 0 && !S_ISFIFO(st.st_mode);
	(void)subprocess_start(
	        &(struct subprocess){.argv = argv,
	                             .dir = "/",
	                             .fds = (int[]){fd, logs ? STDERR_FILENO : -1, -1},
	                             .n_fds = 3,
	                             .is_detached = true});
}

void capture_end(struct capture *c, bool logs_rest)
{
	read_pending(c);
	while (c->len > 0 && c->text[c->len - 1] == '\n')
		c->len--;
	c->text[c->len] = '\0';
	if (c->fd >= 0) {
		start_reader(c->fd, logs_rest);
		close_pipe(c);
	}
}
