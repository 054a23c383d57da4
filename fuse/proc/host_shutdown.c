/* Runs `systemctl is-system-running` in a thread, and remembers the answer. */
#include "host_shutdown.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>
#include "../../src/base/clock.h"
#include "../../src/base/process/subprocess.h"

#define ASK_EVERY_MS 2000u
/* An answer expires, because an administrator can cancel a shutdown. */
#define ANSWER_VALID_MS 5000u

static atomic_bool is_asking;
static _Atomic uint64_t stopping_until_ms;

/* $PATH is not searched, because it may lead into the mount. */
static pid_t start_systemctl(int output)
{
	char *argv[] = {"systemctl", "is-system-running", NULL}, *env[] = {NULL};
	const bool is_in_usr = access("/usr/bin/systemctl", X_OK) == 0;
	const int fds[] = {-1, output, -1};

	return subprocess_start(
	        &(struct subprocess){.argv = argv,
	                             .path = is_in_usr ? "/usr/bin/systemctl" : "/bin/systemctl",
	                             .env = env,
	                             .dir = "/",
	                             .fds = fds,
	                             .n_fds = sizeof(fds) / sizeof(fds[0])});
}

static bool is_systemd_stopping(void)
{
	char state[32] = "";
	int ends[2];
	bool has_state;

	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
		return false;
	(void)subprocess_wait(start_systemctl(ends[1]));
	has_state = read(ends[0], state, sizeof(state) - 1) > 0;
	(void)close(ends[0]);
	(void)close(ends[1]);
	return has_state && strcmp(state, "stopping\n") == 0;
}

static void *ask_systemd_work(void *)
{
	/* sd_booted(3) makes the same check. */
	if (access("/run/systemd/system", F_OK) == 0 && is_systemd_stopping())
		stopping_until_ms = clock_mono_ms() + ANSWER_VALID_MS;
	is_asking = false;
	return NULL;
}

static void start_asking(void)
{
	sigset_t all, old;
	pthread_t thread;

	is_asking = true;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &old);
	if (pthread_create(&thread, NULL, ask_systemd_work, NULL) == 0)
		(void)pthread_detach(thread);
	else
		is_asking = false;
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
}

bool host_is_shutting_down(void)
{
	static uint64_t next_question_ms;
	const uint64_t now_ms = clock_mono_ms();

	if (!is_asking && now_ms >= next_question_ms) {
		next_question_ms = now_ms + ASK_EVERY_MS;
		start_asking();
	}
	return now_ms < stopping_until_ms;
}
