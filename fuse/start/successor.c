/* The new process in a handover: receives a mount from the process that serves it. Until this process sends its last
 * message, HANDOVER_TAKEN, it does nothing that the kernel or the cluster would notice. So it may safely exit at any
 * time before that. */
#include "successor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "first_mount.h"
#include "predecessor.h"
#include "handover_socket.h"
#include "guardian.h"
#include "../../src/base/process/inherited.h"
#include "../daemon.h"
#include "../memory_file.h"
#include "../../src/base/clock.h"
#include "../../src/base/files.h"
#include "../../src/base/log.h"
#include "../../src/base/mem.h"
#include "../../src/base/text.h"
#include "../../src/wire/old_cluster.h"

/* Timeout for each reply from the old process, which may have to stop a node first. */
#define ANSWER_MS 30000u
/* How long this process may take to reach the leader, if the old process can reach it. */
#define CONNECT_MS       10000u
#define CHECK_LEADER_MS  2u
#define CHECKS_PER_OFFER 100u

/* What this process has learned from the old one. It is never freed, because the mount options point
 * into it. */
struct successor {
	struct memory_map map;
	struct handover_offer offer;
	struct saved_mount mount;
	char **argv;
	uv_timer_t timer;
	uint64_t began_ms, n_checks;
};

static int refuse(const struct program *p, const char *why)
{
	text_print(stderr, "raftfs: cannot take over %s: %s; nothing has changed\n", p->mountpoint,
	           why);
	return EXIT_NOT_TAKEN;
}

/* ---- reading the old process's description of the mount ---- */

static int report_no_mount(const char *mountpoint, int rc)
{
	text_print(stderr, "raftfs: cannot take over %s: %s\n", mountpoint,
	           rc != -ESRCH ? rfs_strerror(rc)
	                        : "this user has no raftfs mounted there that supports a handover. "
	                          "A mount of raftfs 0.1.0 must be unmounted");
	return EXIT_NO_PREDECESSOR;
}

/* Map the memory file `fd`, and close `fd`. */
static int map_file(int fd, struct memory_map *map, struct rfs_err *err)
{
	int rc = memory_file_map(fd, map);

	(void)close(fd);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "cannot read the mount's state: %s",
	                             rfs_strerror(rc));
}

static int receive_offer(struct successor *s, int channel, struct rfs_err *err)
{
	struct handover_offer *o = &s->offer;
	int fd, rc = handover_receive(channel, HANDOVER_OFFER, &fd, 1, ANSWER_MS, err);

	if (rc == 0)
		rc = map_file(fd, &s->map, err);
	if (rc == 0)
		rc = fields_get(s->map.p, s->map.len, &handover_offer_fields, o, err);
	if (rc == 0 && (o->args_len == 0 || o->args[o->args_len - 1] != '\0'))
		rc = rfs_err_set(err, RFS_ECORRUPT,
		                 "the old process did not send its command line");
	return rc == 0 ? saved_mount_read(&s->mount, o->mount, o->mount_len, err) : rc;
}

static int parse_old_arguments(struct program *p, struct rfs_err *err)
{
	struct successor *s = p->successor;
	char *word = (char *)s->offer.args;
	const char *end = word + s->offer.args_len;
	int argc = 0;

	s->argv = mem_calloc((size_t)s->offer.args_len + 1, sizeof(*s->argv));
	for (; word < end; word += strlen(word) + 1)
		s->argv[argc++] = word;
	return program_parse_arguments(p, argc, s->argv, err);
}

static int inherit_options(struct program *p, struct rfs_err *err)
{
	const struct handover_offer *offer = &p->successor->offer;
	struct mount_options own = p->options, *o = &p->options;
	int rc = parse_old_arguments(p, err);

	saved_mount_take_privileges(&p->successor->mount, o);
	o->mountpoint = own.mountpoint;
	o->take_over = true;
	o->check = own.check;
	o->foreground = own.foreground;
	o->mount_namespace = NULL;
	o->cluster = offer->cluster_file[0] != '\0' ? offer->cluster_file : NULL;
	o->level = own.level_given ? own.level : o->level;
	o->level_given = o->level_given || own.level_given;
	options_free(&own);
	p->is_embedded = o->cluster == NULL;
	memcpy(p->directory, offer->directory, sizeof(p->directory));
	if (chdir(p->directory) != 0)
		log_debug("cannot enter the working directory of the old process, so relative "
		          "paths may differ: %s",
		          strerror(errno));
	return rc;
}

/* Closes `channel`. */
static int learn_of_mount(struct program *p, int channel, struct rfs_err *err)
{
	int rc;

	if (p->successor == NULL)
		p->successor = mem_zalloc(sizeof(*p->successor));
	rc = receive_offer(p->successor, channel, err);
	(void)close(channel);
	return rc;
}

int successor_copy_options(struct program *p, struct rfs_err *err)
{
	const int channel = handover_connect(p->mountpoint, HANDOVER_SERVER);
	int rc;

	if (channel < 0)
		return rfs_err_set(err, channel, "%s", rfs_strerror(channel));
	rc = learn_of_mount(p, channel, err);
	return rc == 0 ? inherit_options(p, err) : rc;
}

/* The offer of 1.3.0 names no release, and is the same as that of older releases. So ask the mount, which needs no
 * quorum for that. If it does not answer, saved_mount_read() still refuses the whole state of an older release. But
 * that is too late if the old process runs a node, because this process has then opened the data directory. */
static int check_unnamed_release(const struct program *p, struct rfs_err *err)
{
	SCOPED(mem_free_text) char *path = mem_printf("%s/.raft/version", p->mountpoint);
	char release[SAVED_MOUNT_RELEASE_BYTES];
	const ssize_t n = files_read_start(path, release, sizeof(release));

	release[strcspn(release, "\n")] = '\0';
	if (n >= 0)
		return saved_mount_check_release(release, err);
	if (p->successor->offer.runs_node)
		return rfs_err_set(err, (int)n, "cannot read its release from .raft/version: %s",
		                   rfs_strerror((int)n));
	return 0;
}

static bool is_in_mount(int fd, const void *mountpoint)
{
	struct statx mount, file;

	return statx(AT_FDCWD, mountpoint, AT_STATX_DONT_SYNC, 0, &mount) == 0 &&
	       statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &file) == 0 &&
	       file.stx_dev_major == mount.stx_dev_major &&
	       file.stx_dev_minor == mount.stx_dev_minor;
}

/* Whether this process has a file of the mount at `mountpoint` open as a standard descriptor for writing. After the
 * handover, it would wait for itself when it writes to that file or closes it. */
static bool prints_into_mount(const char *mountpoint)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if ((fcntl(fd, F_GETFL) & O_ACCMODE) != O_RDONLY && is_in_mount(fd, mountpoint))
			return true;
	return false;
}

int successor_find_mount(struct program *p)
{
	struct rfs_err err = {0};
	int channel;

	if (realpath(p->options.mountpoint, p->mountpoint) == NULL)
		return report_no_mount(p->options.mountpoint, -errno);
	channel = handover_connect(p->mountpoint, HANDOVER_SERVER);
	if (channel < 0)
		return report_no_mount(p->mountpoint, channel);
	if (learn_of_mount(p, channel, &err) != 0)
		return refuse(p, err.msg);
	if (strcmp(p->mountpoint, p->successor->offer.mountpoint) != 0) {
		text_print(stderr, "raftfs: cannot take over %s: the mountpoint is %s\n",
		           p->mountpoint, p->successor->offer.mountpoint);
		return EXIT_NO_PREDECESSOR;
	}
	if (prints_into_mount(p->mountpoint))
		return refuse(p, "the output of this command goes to a file in that mount");
	if (p->successor->mount.release[0] == '\0' && check_unnamed_release(p, &err) != 0)
		return refuse(p, err.msg);
	p->inherited = &p->successor->mount;
	guardian_inherit_watchdog(p->successor->offer.watchdog_ms);
	if (!p->options.describes_mount && inherit_options(p, &err) != 0)
		return refuse(p, err.msg);
	return 0;
}

/* Check that the new certificate has the same name as the old one, because the mount's session and locks belong to that
 * name. If the certificate cannot be loaded, that is reported later. */
static int check_certificate(const struct program *p, struct rfs_err *err)
{
	const char *old = p->successor->offer.cert_name;
	struct tls_context *tls = NULL;
	int rc = 0;

	if (old[0] == '\0' || program_load_client_certificate(p, &tls, &(struct rfs_err){0}) != 0 ||
	    tls == NULL)
		return 0;
	if (strcmp(old, tls_context_name(tls)->name) != 0)
		rc = rfs_err_set(err, -EINVAL,
		                 "the mount uses the certificate of %s; a certificate with another "
		                 "name needs a new mount",
		                 old);
	tls_context_free(tls);
	return rc;
}

int successor_check_options(struct program *p)
{
	struct rfs_err err = {0};

	if (p->is_embedded != (p->successor->offer.cluster_file[0] == '\0'))
		return refuse(p, "only one of the two processes has a cluster file");
	if (program_adapt_options(p, p->inherited, &err) != 0 || check_certificate(p, &err) != 0) {
		(void)refuse(p, err.msg);
		/* With --check, this exit code tells `raftctl upgrade` that it must unmount and mount again. */
		return p->options.check ? EXIT_NO_PREDECESSOR : EXIT_NOT_TAKEN;
	}
	if (p->is_embedded && embedded_read_endpoint(&p->embedded, &p->config, &err) != 0)
		return refuse(p, err.msg);
	return 0;
}

/* ---- the handover ---- */

/* Report that the handover failed, and exit immediately. Cleaning up could close the session with the cluster, which
 * the old process still uses. A node in this process needs no clean shutdown. */
[[noreturn]] static void give_up(const struct program *p, const char *why)
{
	daemon_fail(refuse(p, why));
	_exit(EXIT_NOT_TAKEN);
}

void successor_serve(struct program *p)
{
	mount_serve(p->mount);
	predecessor_listen(p);
	program_become_ready(p);
	if (p->options.at != NULL && p->at == 0)
		first_mount_find_point(p);
}

/* Ask the old process to prepare the handover. The old process learns this process's id from the connection `channel`.
 * So do not reuse the connection of successor_find_mount(): the id changes when raftfs forks into the background. */
static int prepare_old_process(struct program *p, int channel, struct rfs_err *err)
{
	int fd, rc = handover_receive(channel, HANDOVER_OFFER, &fd, 1, ANSWER_MS, err);

	if (rc != 0)
		return rc;
	(void)close(fd);
	/* If sending fails, the following receive reports the error. */
	(void)handover_send(channel, HANDOVER_PREPARE, NULL, 0);
	rc = handover_receive(channel, HANDOVER_PREPARED, NULL, 0, ANSWER_MS, err);
	if (rc == 0 && p->successor->offer.runs_node && program_start_node(p) != 0)
		return rfs_err_set(err, -EIO, "cannot start the node");
	return rc;
}

static int load_state(struct program *p, int channel, struct memory_map *map, struct rfs_err *err)
{
	struct saved_mount saved;
	int fds[HANDOVER_FDS], rc;

	(void)handover_send(channel, HANDOVER_PAUSE, NULL, 0);
	rc = handover_receive(channel, HANDOVER_STATE, fds, HANDOVER_FDS, ANSWER_MS, err);
	if (rc == 0)
		rc = map_file(fds[0], map, err);
	if (rc == 0)
		rc = saved_mount_read(&saved, map->p, map->len, err);
	uv_update_time(&p->loop);
	return rc == 0 ? program_adopt_mount(p, fds[1], &saved, err) : rc;
}

/* Perform the handover. This blocks the event loop, so that the client sends nothing between loading the state and
 * HANDOVER_TAKEN. */
static void take_over(struct program *p)
{
	const int channel = handover_connect(p->mountpoint, HANDOVER_SERVER);
	struct memory_map state = {0};
	struct rfs_err err = {0};

	if (channel < 0)
		give_up(p, "the other process has exited");
	/* Closing a file in the mount needs an answer, which only the old process can give. */
	inherited_close_if(is_in_mount, p->mountpoint);
	if (prepare_old_process(p, channel, &err) != 0 || load_state(p, channel, &state, &err) != 0)
		give_up(p, err.msg);
	if (daemon_is_abandoned())
		give_up(p, "the command was interrupted");
	/* Handle signals only from here on. An earlier signal must simply kill this process, and must not unmount. */
	program_stop_on_signals(p);
	if (handover_send(channel, HANDOVER_TAKEN, NULL, 0) != 0)
		give_up(p, "the other process stopped waiting for this one");
	successor_serve(p);
	memory_file_unmap(&state);
	(void)close(channel);
}

/* Ask the old process whether it still reaches the leader. The quorum may have been lost since this process last
 * asked. */
static bool old_process_has_leader(const struct program *p)
{
	const int channel = handover_connect(p->mountpoint, HANDOVER_SERVER);
	struct successor fresh = {0};

	/* If the old process has exited, take_over() will report that. */
	if (channel < 0)
		return false;
	(void)receive_offer(&fresh, channel, NULL);
	(void)close(channel);
	memory_file_unmap(&fresh.map);
	return fresh.offer.has_leader;
}

/* Start the handover as soon as this process has reached the leader. Connecting first shows that the new configuration
 * works, and shortens the time for which system calls wait. If the old process cannot reach the leader either, start
 * the handover without a connection. */
static void take_over_if_connected(uv_timer_t *t)
{
	struct program *p = t->data;
	struct successor *s = p->successor;
	struct rfs_err err = {0};
	struct client_info info;

	if (p->ending)
		return;
	client_get_info(p->client, &info);
	if (!info.connected && ++s->n_checks % CHECKS_PER_OFFER == 0)
		s->offer.has_leader = old_process_has_leader(p);
	if (info.leader_version != 0 && info.leader_version < FS_VERSION_MIN) {
		(void)rfs_err_set(&err, RFS_EVERSION, OLD_CLUSTER_FORMAT, info.leader_version,
		                  FS_VERSION_MIN);
		give_up(p, err.msg);
	} else if (info.connected || !s->offer.has_leader) {
		take_over(p);
	} else if (info.refused == 0 && clock_mono_ms() - s->began_ms < CONNECT_MS) {
		(void)uv_timer_start(t, take_over_if_connected, CHECK_LEADER_MS, 0);
	} else {
		(void)rfs_err_set(&err, RFS_ENOQUORUM, "the new process cannot reach a leader%s%s",
		                  info.last_error[0] != '\0' ? ": " : "", info.last_error);
		give_up(p, err.msg);
	}
}

void successor_start(struct program *p)
{
	struct successor *s = p->successor;

	s->began_ms = clock_mono_ms();
	(void)uv_timer_init(&p->loop, &s->timer);
	s->timer.data = p;
	(void)uv_timer_start(&s->timer, take_over_if_connected, 0, 0);
}
