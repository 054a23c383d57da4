/* Implements the guardian process (guardian.h), and the code with which raftfs starts and monitors it.
 *
 * The guardian's arguments are a list of descriptor numbers, the mountpoint, and the command line of raftfs. The list
 * has a pidfd of raftfs, the socket on which the next raftfs connects, and the descriptors to keep. */
#include "guardian.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include "handover_socket.h"
#include "../mountpoint.h"
#include "../../src/base/network/accept_pause.h"
#include "../../src/base/check.h"
#include "../../src/base/clock.h"
#include "../../src/base/log.h"
#include "../../src/base/mem.h"
#include "../../src/base/process/service_manager.h"
#include "../../src/base/process/subprocess.h"

#define TICK_MS           500
#define STOPPED_TICKS_MAX 4u
/* The guardian waits this long for systemd to start the next raftfs. After that, it executes raftfs itself, to serve
 * the mount in the interim. */
#define NEXT_RAFTFS_MS 1000u
/* This timeout has two uses. An interim raftfs, which the guardian has started, serves the mount for at most this long.
 * A new raftfs is killed if it is not serving the mount this long after it took the descriptors. */
#define GIVE_UP_MS 30000u
/* How long the guardian waits at most for the last threads of a dying raftfs. */
#define DYING_MS_MAX    15000u
#define WATCHDOG_OFF_MS (UINT64_C(1) << 40)
#define ALIVE_SIGNAL    SIGUSR2 /* raftfs sends this heartbeat to its guardian every TICK_MS. */
/* The kernel sends this signal to the guardian when raftfs dies. SIGCONT is used because it also wakes a stopped
 * guardian. */
#define DEATH_SIGNAL SIGCONT

/* If systemd is slow to start the next raftfs, the guardian executes an interim one, with these environment variables.
 * The first lists the numbers of the inherited descriptors. The second is the time at which the interim raftfs must
 * give up. The guardian of the interim raftfs inherits that time. */
#define LIST_VARIABLE     "RAFTFS_STAND_IN_FDS"
#define DEADLINE_VARIABLE "RAFTFS_STAND_IN_UNTIL"

enum { LIST_RAFTFS, LIST_LISTENER, LIST_KEPT, LIST_MAX = 16 };

static pid_t guardian_pid; /* 0 if no guardian is running */
/* The socket on which the next raftfs connects. It stays open when the guardian is replaced, so that no connection is
 * lost. */
static int listener = -1;

bool guardian_is_wanted(void)
{
	return getenv("RAFTFS_STANDBY") != NULL;
}

bool guardian_is_interim(void)
{
	return guardian_is_wanted() && getenv(LIST_VARIABLE) != NULL;
}

static uint64_t number_in(const char *variable, uint64_t otherwise)
{
	const char *text = getenv(variable);

	return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

static void set_number(const char *variable, uint64_t number, bool replaces)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)number);
	(void)setenv(variable, text, replaces);
}

static size_t parse_list(const char *text, int list[LIST_MAX])
{
	size_t n = 0;

	for (char *end; text != NULL && *text != '\0' && n < LIST_MAX; text = end)
		list[n++] = (int)strtol(text, &end, 10);
	return n;
}

/* ---- detecting hangs ---- */

uint64_t guardian_watchdog_ms(void)
{
	return number_in("WATCHDOG_USEC", WATCHDOG_OFF_MS * 1000) / 1000;
}

void guardian_inherit_watchdog(uint64_t ms)
{
	if (guardian_is_wanted())
		set_number("WATCHDOG_USEC", ms * 1000, true);
}

/* Make the kernel kill this process after `ms` milliseconds, or never if `ms` is 0. This ends a hang while no guardian
 * watches the process. Each call replaces the earlier time. Unlike alarm(2), this also kills a stopped process. */
static void kill_self_after(uint64_t ms)
{
	static timer_t timer;
	/* The process that has created `timer`. A child of fork(2) does not inherit timers, and must create its own. */
	static pid_t owner;
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
	const struct itimerspec when = {
	        .it_value = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000}};

	if (owner != getpid() && timer_create(CLOCK_MONOTONIC, &event, &timer) != 0)
		return;
	owner = getpid();
	(void)timer_settime(timer, 0, &when, NULL);
}

static void (*on_guardian_lost)(void);

/* Send the guardian a heartbeat. Returns false if the guardian has exited. A guardian that stays stopped (as by
 * SIGSTOP) for several ticks is killed. One tick would be too few: after the whole host was suspended, the guardian may
 * continue a moment later than this process. */
static bool check_guardian(void)
{
	static unsigned stopped_ticks;
	siginfo_t stop = {0};

	(void)waitid(P_PID, (id_t)guardian_pid, &stop, WSTOPPED | WNOHANG | WNOWAIT);
	stopped_ticks = stop.si_pid != 0 ? stopped_ticks + 1 : 0;
	if (stopped_ticks > STOPPED_TICKS_MAX)
		(void)kill(guardian_pid, SIGKILL);
	return waitpid(guardian_pid, NULL, WNOHANG) == 0 && kill(guardian_pid, ALIVE_SIGNAL) == 0;
}

static void on_tick(uv_timer_t *)
{
	static uint64_t last_ms, paused_ms;
	const uint64_t now_ms = clock_mono_ms();

	paused_ms +=
	        last_ms != 0 && now_ms - last_ms > 2 * (uint64_t)TICK_MS ? now_ms - last_ms : 0;
	last_ms = now_ms;
	if (now_ms - paused_ms > number_in(DEADLINE_VARIABLE, UINT64_MAX)) {
		log_error("the service has not started another raftfs; system calls in the mount "
		          "now fail");
		guardian_stop();
		_exit(EXIT_FAILURE);
	}
	if (guardian_pid != 0 && !check_guardian()) {
		log_warn("the guardian process (raft-standby) died; starting another one");
		guardian_pid = 0;
		on_guardian_lost();
	}
	kill_self_after(guardian_pid != 0 ? 0 : guardian_watchdog_ms() + TICK_MS);
}

void guardian_watch(uv_loop_t *loop, void (*on_lost)(void))
{
	static uv_timer_t tick;

	if (!guardian_is_wanted())
		return;
	on_guardian_lost = on_lost;
	(void)uv_timer_init(loop, &tick);
	(void)uv_timer_start(&tick, on_tick, 0, TICK_MS);
	uv_unref((uv_handle_t *)&tick);
}

/* ---- the guardian process ---- */

static bool wait_until_readable(int fd)
{
	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, TICK_MS) > 0;
}

/* Abort the FUSE connection, so that all calls in the mount fail. Open the mountpoint first, to keep the mount busy.
 * MNT_FORCE then only aborts, and does not unmount. */
static void abort_connection(const char *mountpoint, int mount_id)
{
	log_error("a killed raftfs is blocked on its own mount; system calls in %s now fail",
	          mountpoint);
	if (mountpoint_id(mountpoint) == mount_id && open(mountpoint, O_PATH | O_CLOEXEC) >= 0)
		(void)umount2(mountpoint, MNT_FORCE);
}

/* Returns whether the signal is pending, and clears it. The guardian blocks all signals, so they stay pending until
 * this call. */
static bool take_signal(int number)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, number);
	return sigtimedwait(&set, NULL, &(struct timespec){0}) == number;
}

/* Wait until raftfs has exited, and kill it if it hangs. Returns false if only its main thread has exited, and another
 * thread cannot be killed. For example, page_cache_remove() may wait in the kernel for a page that is being read. Only
 * the main thread could have answered that READ. */
static bool wait_for_end(int raftfs, const char *mountpoint)
{
	const uint64_t limit_ms = guardian_watchdog_ms();
	const int mount_id = mountpoint_id(mountpoint);
	uint64_t silent_ms = 0, dying_ms = 0;

	(void)prctl(PR_SET_PDEATHSIG, DEATH_SIGNAL);
	while (!wait_until_readable(raftfs)) {
		silent_ms += TICK_MS;
		if (take_signal(DEATH_SIGNAL) || dying_ms > 0)
			dying_ms += TICK_MS;
		if (take_signal(ALIVE_SIGNAL))
			silent_ms = dying_ms = 0;
		if (silent_ms > limit_ms && silent_ms <= limit_ms + TICK_MS) {
			log_error("watchdog timeout: raftfs has been unresponsive for %llu s; "
			          "killing it",
			          ull(limit_ms / 1000));
			(void)syscall(SYS_pidfd_send_signal, raftfs, SIGKILL, NULL, 0);
		}
		if (dying_ms > TICK_MS + (limit_ms < DYING_MS_MAX ? limit_ms : DYING_MS_MAX)) {
			abort_connection(mountpoint, mount_id);
			return false;
		}
	}
	return true;
}

/* Accept a connection from the next raftfs, and send it the mount's descriptors. Returns false if no raftfs has
 * connected, or if sending fails. */
static bool send_to_next_raftfs(const int *list, size_t n)
{
	pid_t pid;
	const int channel = handover_accept(list[LIST_LISTENER], &pid);
	bool sent = channel >= 0;

	for (size_t i = LIST_KEPT; sent && i < n; i++)
		sent = handover_send(channel, HANDOVER_KEPT, &list[i], 1) == 0;
	if (!sent && channel >= 0)
		(void)close(channel);
	return sent;
}

static void exec_interim_raftfs(const char *list, char **argv)
{
	log_warn("the service has not started the next raftfs yet; starting an interim raftfs");
	(void)setenv(LIST_VARIABLE, list, true);
	set_number(DEADLINE_VARIABLE, clock_mono_ms() + GIVE_UP_MS, false);
	/* The interim raftfs must not notify systemd. systemd would mistake it for the raftfs that systemd has
	 * started. */
	(void)unsetenv("NOTIFY_SOCKET");
	(void)subprocess_exec("/proc/self/exe", argv, environ);
	log_error("cannot start an interim raftfs: %s", strerror(errno));
}

int guardian_main(int argc, char **argv)
{
	static const int ignored[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2};
	int list[LIST_MAX];
	const size_t n = argc > 3 ? parse_list(argv[1], list) : 0;

	log_set_name(GUARDIAN_NAME);
	if (n <= LIST_KEPT) {
		log_error("only raftfs can start this program");
		return EXIT_FAILURE;
	}
	(void)prctl(PR_SET_NAME, GUARDIAN_NAME);
	for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
		(void)signal(ignored[i], SIG_IGN);
	if (!wait_for_end(list[LIST_RAFTFS], argv[2]))
		return EXIT_FAILURE;
	for (const uint64_t until = clock_mono_ms() + NEXT_RAFTFS_MS; clock_mono_ms() < until;)
		if (wait_until_readable(list[LIST_LISTENER]) && send_to_next_raftfs(list, n))
			return 0;
	exec_interim_raftfs(argv[1], argv + 3);
	return EXIT_FAILURE;
}

/* ---- starting the guardian, in the raftfs that serves the mount ---- */

static struct accept_pause listener_pause;

/* Called when a new raftfs from systemd connects, but this process still serves the mount. That happens if the guardian
 * started this process, or if systemd has lost track of it. Save the mount and exit, as in a restart.
 *
 * The accepted socket stays open on purpose. The new raftfs waits until the exit closes it, and then connects to the
 * guardian. */
static void on_next_raftfs(uv_poll_t *, int, int)
{
	pid_t pid;
	const int channel = handover_accept(listener, &pid);

	if (channel >= 0)
		(void)raise(SIGUSR1);
	else if (accept_must_pause(channel))
		accept_pause_start(&listener_pause);
}

static int listen_for_next_raftfs(const struct guardian_owner *owner)
{
	static uv_poll_t readable;

	if (listener < 0)
		listener = handover_listen(owner->mountpoint, HANDOVER_GUARDIAN);
	if (listener < 0)
		return listener;
	if (readable.loop != NULL)
		return 0;
	rfs_check(uv_poll_init(owner->loop, &readable, listener) == 0);
	uv_unref((uv_handle_t *)&readable);
	accept_pause_init(&listener_pause, &readable, on_next_raftfs);
	return uv_poll_start(&readable, UV_READABLE, on_next_raftfs);
}

/* Build the guardian's command line. The caller frees the array, but not the strings in it. */
static char **make_arguments(const struct guardian_owner *owner, char *list)
{
	const struct buf *args = owner->args;
	char **argv = mem_calloc(args->len + 4, sizeof(*argv));
	size_t argc = 0;

	argv[argc++] = GUARDIAN_NAME;
	argv[argc++] = list;
	argv[argc++] = (char *)owner->mountpoint;
	for (size_t at = 0; at < args->len; at += strlen(argv[argc++]) + 1)
		argv[argc] = (char *)args->data + at;
	return argv;
}

/* Start the guardian with all signals blocked, so that no signal kills it before it can ignore them. */
static int spawn_guardian(const struct guardian_owner *owner, const int *list, size_t n)
{
	char text[LIST_MAX * 12], **argv = make_arguments(owner, text);
	const struct subprocess guardian = {.path = "/proc/self/exe",
	                                    .argv = argv,
	                                    .kept = list,
	                                    .n_kept = n,
	                                    .blocks_signals = true};
	pid_t pid;

	for (size_t i = 0, len = 0; i < n; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len, i > 0 ? " %d" : "%d",
		                        list[i]);
	pid = subprocess_start(&guardian);
	guardian_pid = pid > 0 ? pid : 0;
	free(argv);
	return pid > 0 ? 0 : pid;
}

/* Stop the old guardian before the new one starts. If this process died while two guardians run, each of them would
 * start a raftfs. */
int guardian_start(const struct guardian_owner *owner, const int *fds, size_t n)
{
	int list[LIST_MAX], rc = listen_for_next_raftfs(owner);

	rfs_check(LIST_KEPT + n <= LIST_MAX);
	if (rc != 0)
		return rc;
	list[LIST_RAFTFS] = (int)syscall(SYS_pidfd_open, getpid(), 0);
	if (list[LIST_RAFTFS] < 0)
		return -errno;
	list[LIST_LISTENER] = listener;
	memcpy(list + LIST_KEPT, fds, n * sizeof(*fds));
	guardian_stop();
	rc = spawn_guardian(owner, list, LIST_KEPT + n);
	(void)close(list[LIST_RAFTFS]);
	if (rc == 0)
		service_manager_notify("WATCHDOG_USEC=0");
	return rc;
}

void guardian_stop(void)
{
	if (guardian_pid == 0)
		return;
	(void)kill(guardian_pid, SIGKILL);
	(void)subprocess_wait(guardian_pid);
	guardian_pid = 0;
}

/* ---- taking the descriptors from the guardian, in the next raftfs ---- */

/* Receive the mount's descriptors from the guardian, and store them in `list` from index LIST_KEPT on. Returns the
 * length of the list, or 0 if there is no guardian. */
static size_t receive_list(const char *mountpoint, int list[LIST_MAX])
{
	size_t n = LIST_KEPT;

	list[LIST_RAFTFS] = list[LIST_LISTENER] = -1;
	while (n == LIST_KEPT) {
		const int channel = handover_connect(mountpoint, HANDOVER_GUARDIAN);

		if (channel < 0)
			return 0;
		while (n < LIST_MAX &&
		       handover_receive(channel, HANDOVER_KEPT, &list[n], 1, GIVE_UP_MS, NULL) == 0)
			n++;
		(void)close(channel);
	}
	return n;
}

void guardian_take(const char *mountpoint, int *fds, size_t n)
{
	int list[LIST_MAX];
	size_t len;

	rfs_check(guardian_is_wanted());
	len = guardian_is_interim() ? parse_list(getenv(LIST_VARIABLE), list)
	                            : receive_list(mountpoint, list);
	if (len <= LIST_KEPT)
		return;
	kill_self_after(GIVE_UP_MS);
	if (list[LIST_RAFTFS] >= 0)
		(void)close(list[LIST_RAFTFS]);
	listener = list[LIST_LISTENER];
	for (size_t i = LIST_KEPT; i < len; i++) {
		if (i - LIST_KEPT < n)
			fds[i - LIST_KEPT] = list[i];
		else
			/* A later release has stored this descriptor, and this release has no use for it. */
			(void)close(list[i]);
	}
}
