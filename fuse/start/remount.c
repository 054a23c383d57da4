/* Compares the options of a remount with those of the running mount, and switches between ro and rw. */
#include "remount.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include "successor.h"
#include "../kernel_mount.h"
#include "../option_changes.h"
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/base/shell_line.h"
#include "../../src/base/text.h"

#define ASK_TRIES    100u
#define ASK_PAUSE_US 50000u

struct remount {
	struct program *running; /* the mountpoint, and the options of the process that serves it */
	struct mount_options wanted;
	struct buf given; /* the options of the command line, as a C string */
	char cluster_file
	        [CONFIG_PATH_MAX]; /* that the command line names; empty if there is none */
	struct mountinfo table;
	const struct mountinfo_row *row; /* the mount in `table` */
	uint64_t flags;                  /* that the mount has now */
};

/* Report why the remount fails. `command` is the next command to run, or NULL. Returns the exit code. */
static int refuse(const struct remount *r, const char *why, const char *command)
{
	text_print(stderr, "raftfs: cannot remount %s, and nothing has changed: %s\n",
	           r->wanted.mountpoint, why);
	if (command != NULL)
		text_print(stderr, "  %s\n", command);
	return EXIT_MOUNT;
}

/* ---- the running mount ---- */

static int find_mount(struct remount *r)
{
	char *path = r->running->mountpoint;

	if (realpath(r->wanted.mountpoint, path) == NULL)
		return refuse(r, strerror(errno), NULL);
	r->table = mountinfo_read_own();
	r->row = mountinfo_find(&r->table, mountpoint_id(path));
	if (r->row == NULL || strcmp(r->row->type, "fuse.raftfs") != 0 ||
	    strcmp(r->row->path, path) != 0)
		return refuse(r, "no raftfs is mounted there", NULL);
	r->flags = kernel_mount_flags(r->row);
	return 0;
}

static int ask_for_options(struct remount *r)
{
	struct rfs_err err = {0};
	int rc = successor_copy_options(r->running, &err);

	/* A process refuses during a handover. */
	for (unsigned n = 0; rc == -ECONNREFUSED && n < ASK_TRIES; n++) {
		(void)usleep(ASK_PAUSE_US);
		err = (struct rfs_err){0};
		rc = successor_copy_options(r->running, &err);
	}
	if (rc == -ESRCH)
		return refuse(
		        r,
		        "its options are unknown, because its raftfs has ended, or belongs to "
		        "another user or network namespace. To make it read-only anyway, run as "
		        "root:",
		        SHELL_LINE("mount", "-i", "-o", "remount,ro", r->row->path).text);
	return rc == 0 ? 0 : refuse(r, err.msg, NULL);
}

static bool has_reader_certificate(struct program *p)
{
	const struct config_tls_given given = {p->options.tls_ca, p->options.tls_cert,
	                                       p->options.tls_key};
	struct tls_context *tls = NULL;
	struct rfs_err err = {0};
	bool is_reader;

	if (p->is_embedded || config_load(&p->config, p->options.cluster, &err) != 0 ||
	    config_tls_override(&p->config, &given, &err) != 0 ||
	    program_load_client_certificate(p, &tls, &err) != 0 || tls == NULL)
		return false;
	is_reader = tls_context_name(tls)->role == CERT_READER;
	tls_context_free(tls);
	return is_reader;
}

/* ---- the wanted options ---- */

static bool has_type(const char *word, enum option_type type)
{
	const struct option_row *row = options_find_row(word);

	return row != NULL && row->type == type;
}

/* Append the options of `o` that are neither flags of mount(8) nor ignored, each followed by a comma. */
static void put_own_options(struct buf *out, const struct mount_options *o)
{
	char *copy =
	        mem_printf("%.*s", (int)o->list.len, o->list.len > 0 ? (char *)o->list.data : "");
	char *rest = copy;
	const char *word;

	while ((word = options_cut_word(&rest)) != NULL) {
		if (options_find_row(word) != NULL && !has_type(word, OPTION_FLAG) &&
		    !has_type(word, OPTION_IGNORED))
			buf_printf(out, "%s,", word);
	}
	free(copy);
}

/* Only the kernel's table has the option user_id=. */
static bool is_from_kernel(const struct remount *r)
{
	char word[32];

	(void)snprintf(word, sizeof(word), "user_id=%u", geteuid());
	return options_list_has((const char *)r->given.data, word);
}

static int parse_wanted_options(struct remount *r, struct rfs_err *err)
{
	const struct mount_options *running = &r->running->options;
	const bool is_partial = is_from_kernel(r);
	char *copy = mem_strdup((const char *)r->given.data), *rest = copy;
	SCOPED(buf_free) struct buf list = {0};
	const char *word;
	int rc;

	/* A running mount of release 1.3.0 can lack these default flags. */
	r->wanted.flags &= r->flags | ~(uint64_t)(MS_NOSUID | MS_NODEV);
	if (is_partial) {
		r->wanted.id = running->id;
		put_own_options(&list, running);
	}
	while ((word = options_cut_word(&rest)) != NULL) {
		const bool only_repeats_kernel = is_partial && !has_type(word, OPTION_FLAG) &&
		                                 options_list_has(r->row->options, word);

		/* mount.fuse adds suid and dev by itself. */
		if (!options_list_has("remount,suid,dev", word) && !only_repeats_kernel)
			buf_printf(&list, "%s,", word);
	}
	buf_put_u8(&list, 0);
	rc = options_parse_helper_list(&r->wanted, (const char *)list.data, geteuid() == 0, err);
	free(copy);
	return rc;
}

/* ---- changes that a remount cannot make ---- */

/* fstab may have an option that the running mount ignores for lack of ro. A remount leaves that as it is. */
static int check_read_mode(struct remount *r)
{
	const struct mount_options *running = &r->running->options;
	struct mount_options *wanted = &r->wanted;
	struct rfs_err err = {0};

	if (running->ignored_option != NULL) {
		options_ignore_read_mode(wanted);
		return 0;
	}
	if (running->read != READ_LINEARIZABLE && !wanted->ro) {
		(void)rfs_err_set(&err, -EINVAL,
		                  "a mount with read=%s can return old data, so it must stay "
		                  "read-only. To write, use a mount without that option",
		                  options_read_modes[running->read]);
		return refuse(r, err.msg, NULL);
	}
	if (running->ignores_copy_options)
		wanted->ignores_copy_options = false;
	return options_refuse_ignored(wanted, &err) == 0 ? 0 : refuse(r, err.msg, NULL);
}

static bool keeps_cluster_file(const struct remount *r)
{
	const char *running = r->running->options.cluster;
	struct stat a, b;

	if (strcmp(r->wanted.source, r->row->source) == 0)
		return true;
	return running != NULL && stat(running, &a) == 0 && stat(r->cluster_file, &b) == 0 &&
	       a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* --take-over needs all options, and the flags with which the old process was started. */
static struct shell_line format_take_over(const struct remount *r)
{
	const struct mount_options *running = &r->running->options;
	const char *cluster = keeps_cluster_file(r) ? running->cluster : r->cluster_file;
	struct shell_line line = SHELL_LINE("raftfs", r->row->path, "--take-over");
	SCOPED(buf_free) struct buf list = {0};

	if (cluster != NULL)
		SHELL_ADD(&line, "--cluster", cluster);
	if (running->id != 0)
		SHELL_ADD(&line, "--id", shell_number(running->id).text);
	put_own_options(&list, &r->wanted);
	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		const bool is_set = (running->flags & row->flag) != 0;

		if (((running->flags ^ MOUNT_FLAGS_DEFAULT) & row->flag) != 0)
			buf_printf(&list, "%s,", row->words[is_set ? 0 : 1]);
	}
	if (list.len > 0)
		list.data[list.len - 1] = '\0';
	SHELL_ADD(&line, "-o", list.len > 0 ? (const char *)list.data : "defaults");
	return line;
}

static int check_options(const struct remount *r)
{
	struct mount_options current = r->running->options;
	struct option_change change;
	char why[256];

	current.flags = r->flags;
	change = options_find_change(&current, &r->wanted);
	if (change.needs_new_mount) {
		(void)snprintf(
		        why, sizeof(why),
		        "the option %s differs from the running mount. To change it, unmount "
		        "and mount again",
		        change.name);
		return refuse(r, why, NULL);
	}
	if (!keeps_cluster_file(r) && r->cluster_file[0] == '\0')
		return refuse(r, "its source is neither that of the mount nor a cluster file",
		              NULL);
	if (change.name == NULL && keeps_cluster_file(r))
		return 0;
	(void)snprintf(why, sizeof(why),
	               "the %s %s differs from the running mount. To change it without unmounting, "
	               "run:",
	               change.name != NULL ? "option" : "cluster",
	               change.name != NULL ? change.name : "file");
	return refuse(r, why, format_take_over(r).text);
}

/* ---- ro and rw ---- */

static int explain_failure(const struct remount *r, int errnum)
{
	if (errnum == EBUSY)
		return refuse(
		        r,
		        "a file is open for writing, or a removed file is still open. To find "
		        "the programs, run:",
		        SHELL_LINE("fuser", "-vm", r->row->path).text);
	if (errnum == EPERM)
		return refuse(r, "only root can switch between ro and rw", NULL);
	return refuse(r, strerror(errnum), NULL);
}

static int switch_access(const struct remount *r)
{
	const uint64_t flags = r->flags ^ MS_RDONLY;

	/* mount(8) passes rw unless it has found ro, so a user's rw cannot be told from the default. */
	if (r->wanted.at != NULL && r->wanted.rw)
		return refuse(r, "a mount with at= shows the past, so it needs the option ro",
		              NULL);
	if (r->wanted.notify && r->wanted.ro != r->running->options.ro)
		return refuse(r,
		              "a mount with notify cannot switch between ro and rw. Unmount and "
		              "mount again",
		              NULL);
	if (((r->flags ^ options_kernel_flags(&r->wanted)) & MS_RDONLY) == 0)
		return 0;
	if (!r->wanted.ro && has_reader_certificate(r->running))
		return refuse(r, "its certificate has the role reader, which can never write",
		              NULL);
	if (r->wanted.fake)
		return 0;
	/* Without any flag for access times, the kernel keeps the present ones. */
	if (mount(NULL, r->row->path, NULL, MS_REMOUNT | (flags & ~(uint64_t)MS_NOATIME), NULL) !=
	    0)
		return explain_failure(r, errno);
	return 0;
}

/* ---- the command ---- */

static int remount(struct remount *r)
{
	const char *namespace = r->wanted.mount_namespace;
	struct rfs_err err = {0};
	int status;

	if (namespace != NULL && kernel_mount_enter_namespace(namespace, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	status = find_mount(r);
	if (status != 0)
		return status;
	/* ask_for_options() changes the working directory. */
	if (config_find(r->wanted.cluster, r->cluster_file, &(struct rfs_err){0}) != 0)
		r->cluster_file[0] = '\0';
	status = ask_for_options(r);
	if (status != 0)
		return status;
	if (parse_wanted_options(r, &err) != 0) {
		(void)refuse(r, err.msg, NULL);
		return EXIT_USAGE;
	}
	status = check_read_mode(r);
	if (status == 0)
		status = check_options(r);
	return status == 0 ? switch_access(r) : status;
}

bool remount_is_asked(int argc, char **argv)
{
	char **copy = mem_dup(argv, ((size_t)argc + 1) * sizeof(*argv)); /* getopt(3) reorders it */
	struct mount_options o;
	SCOPED(buf_free) struct buf given = {0};
	const bool is_asked =
	        options_parse_helper_line(&o, argc, copy, &given, &(struct rfs_err){0}) == 0 &&
	        o.mountpoint != NULL && options_list_has((const char *)given.data, "remount");

	free(copy);
	return is_asked;
}

int remount_main(struct program *p, int argc, char **argv)
{
	struct remount r = {.running = p};
	int status;

	rfs_check(options_parse_helper_line(&r.wanted, argc, argv, &r.given, NULL) == 0);
	status = remount(&r);
	mountinfo_free(&r.table);
	buf_free(&r.given);
	options_free(&r.wanted);
	options_free(&p->options);
	return status;
}
