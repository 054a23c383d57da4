/* Runs the node and the mounts as systemd services. The packages contain the units
 * (contrib/systemd). A drop-in file for each unit adds what depends on the host. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../base/shell_line.h"
#include "../../process/process.h"
#include "host_runner.h"

#define OUTPUT_BYTES 300
#define SYSTEMD_MIN  "246" /* also in install.sh */
#define LINUX_MIN    "5.3"

/* ---- systemctl ---- */

/* Run `systemctl VERB [UNIT [OPTION]]`. `output` returns the first line that it has printed. */
static int read_systemctl(const char *verb, const char *unit, const char *option,
                          char output[OUTPUT_BYTES], struct rfs_err *err)
{
	char *argv[] = {"systemctl", "--quiet", (char *)verb, (char *)unit, (char *)option, NULL};
	int code = 0, rc = process_run(argv, output, OUTPUT_BYTES, &code, err);

	if (rc == 0 && code != 0)
		return rfs_err_set(err, -EIO, "'%s' failed: %s", SHELL_LINE("systemctl", verb).text,
		                   output);
	return rc;
}

int host_systemctl(const char *verb, const char *unit, const char *option, struct rfs_err *err)
{
	char output[OUTPUT_BYTES];

	return read_systemctl(verb, unit, option, output, err);
}

int host_get_unit_property(const char *unit, const char *name, char value[HOST_PROPERTY_BYTES],
                           struct rfs_err *err)
{
	char option[64], output[OUTPUT_BYTES];
	const char *equals;
	int rc;

	(void)snprintf(option, sizeof(option), "--property=%s", name);
	rc = read_systemctl("show", unit, option, output, err);
	equals = strchr(output, '=');
	(void)snprintf(value, HOST_PROPERTY_BYTES, "%s", equals != NULL ? equals + 1 : "");
	return rc;
}

void host_find_failed_unit(const char *pattern, char unit[HOST_PROPERTY_BYTES])
{
	char output[OUTPUT_BYTES] = "";
	const char *name;

	(void)read_systemctl("list-units", pattern, "--failed", output, NULL);
	/* Each row begins with a mark, and then has the name. */
	name = memmem(output, strlen(output), pattern, strcspn(pattern, "*"));
	(void)snprintf(unit, HOST_PROPERTY_BYTES, "%.*s",
	               name != NULL ? (int)strcspn(name, " \n") : 0, name != NULL ? name : "");
}

bool host_name_unit(const struct host *h, enum host_program program, char unit[HOST_UNIT_BYTES])
{
	if (program == HOST_MOUNT)
		return host_name_mount_unit(h->mount, unit);
	return snprintf(unit, HOST_UNIT_BYTES, HOST_NODE_UNIT "%" PRIu64 ".service", h->id) > 0;
}

bool host_name_mount_unit(const char *path, char unit[HOST_UNIT_BYTES])
{
	SCOPED(buf_free) struct buf name = {0};
	int n;

	for (const char *p = path + 1; *p != '\0'; p++) {
		uint8_t c = (uint8_t)*p;

		if (c == '/')
			buf_put_u8(&name, '-');
		else if (isalnum(c) || c == '_' || (c == '.' && name.len > 0))
			buf_put_u8(&name, c);
		else
			buf_printf(&name, "\\x%02x", c);
	}
	buf_put_u8(&name, 0);
	n = snprintf(unit, HOST_UNIT_BYTES, HOST_MOUNT_UNIT "%s.service", (const char *)name.data);
	return n < HOST_UNIT_BYTES;
}

/* ---- installing ---- */

/* Whether ProtectHome= or PrivateTmp= in raftd@.service hides `dir` from the node. */
static bool is_hidden_from_node(const char *dir)
{
	static const char *const hidden[] = {"/home/", "/root/", "/run/user/", "/tmp/",
	                                     "/var/tmp/"};

	for (size_t i = 0; i < sizeof(hidden) / sizeof(hidden[0]); i++)
		if (strncmp(dir, hidden[i], strlen(hidden[i])) == 0)
			return true;
	return false;
}

/* With an older systemd, which lacks RestartKillSignal=, a restart unmounts. The standby needs pidfd_open(2). */
static int check_versions(struct rfs_err *err)
{
	char version[OUTPUT_BYTES];
	struct utsname kernel;

	if (read_systemctl("--version", NULL, NULL, version, err) != 0)
		return err->code;
	if (strverscmp(version, "systemd " SYSTEMD_MIN) < 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the services need systemd " SYSTEMD_MIN
		                   " or newer, but this host has %s. Add the option --foreground",
		                   version);
	if (uname(&kernel) == 0 && strverscmp(kernel.release, LINUX_MIN) < 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the services need Linux " LINUX_MIN
		                   " or newer, but this host has %s. Add the option --foreground",
		                   kernel.release);
	return 0;
}

int host_check_services(const struct host *h, struct rfs_err *err)
{
	char unit[HOST_UNIT_BYTES];

	if (access("/run/systemd/system", F_OK) != 0)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "systemd does not run on this host. Add the option --foreground");
	if (check_versions(err) != 0)
		return err->code;
	if (!host_name_unit(h, HOST_MOUNT, unit))
		return rfs_err_set(err, RFS_ECONFIG, "--mount: the path is too long for systemd");
	if ((!h->is_witness && host_systemctl("cat", HOST_MOUNT_UNIT ".service", NULL, err) != 0) ||
	    (host_has_node(h) && host_systemctl("cat", HOST_NODE_UNIT ".service", NULL, err) != 0))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the systemd units are missing. Install the packages raftfs and "
		                   "raftd, or run 'make install'");
	if (host_has_node(h) && is_hidden_from_node(h->data_dir))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--data-dir %s: the service of the node cannot use home "
		                   "directories and temporary directories",
		                   h->data_dir);
	return 0;
}

static struct buf begin_drop_in(const struct host *h)
{
	struct buf text = {0};

	buf_printf(&text,
	           "# Written by raftctl. For your own settings, use 'systemctl edit'.\n"
	           "[Unit]\nRequiresMountsFor=%s\n",
	           h->data_dir);
	return text;
}

/* Append the options of a further mount. MORE_OPTIONS is cleared, because an rw there would override an ro. */
static void put_further_options(const struct further_mount *m, const char *options,
                                struct buf *text)
{
	buf_printf(text, HOST_FURTHER_MARK "%s\nEnvironment=MORE_OPTIONS= \"OPTIONS=", m->options);
	for (const char *p = options; *p != '\0'; p++) {
		if (*p == '"' || *p == '%')
			buf_put_u8(text, *p == '"' ? '\\' : '%');
		buf_put_u8(text, (uint8_t)*p);
	}
	buf_printf(text, "\"\n");
}

static void name_drop_in(const char *unit, char dir[PATH_MAX], char path[PATH_MAX])
{
	(void)snprintf(dir, PATH_MAX, HOST_UNITS_DIR "/%s.d", unit);
	(void)snprintf(path, PATH_MAX, HOST_UNITS_DIR "/%s.d/" HOST_DROP_IN, unit);
}

bool host_has_old_drop_in(const struct host *h)
{
	char unit[HOST_UNIT_BYTES], dir[PATH_MAX], path[PATH_MAX], text[2 * HOST_OPTIONS_BYTES];

	(void)host_name_unit(h, HOST_MOUNT, unit);
	name_drop_in(unit, dir, path);
	return !h->foreground && files_read_start(path, text, sizeof(text)) > 0 &&
	       strstr(text, ",read=available") != NULL;
}

/* Frees `text`, the contents of the drop-in file. */
static int install_service(const struct host *h, const char *unit, struct buf *text,
                           struct rfs_err *err)
{
	char dir[PATH_MAX], path[PATH_MAX];
	int rc;

	name_drop_in(unit, dir, path);
	rc = host_make_dir(dir, err);
	if (rc == 0)
		rc = host_write_file(path, (const char *)text->data, err);
	buf_free(text);
	if (rc != 0 || host_systemctl("enable", unit, NULL, err) != 0) /* also reloads all units */
		return err->code;
	(void)fsdir_sync(HOST_UNITS_DIR "/multi-user.target.wants");
	dialog_report(h->dialog, "enabled %s", unit);
	return 0;
}

static int install_node_service(const struct host *h, struct rfs_err *err)
{
	struct buf text = begin_drop_in(h);
	char unit[HOST_UNIT_BYTES];

	buf_printf(&text,
	           "StartLimitIntervalSec=0\n\n[Service]\n"
	           "# Neither the boot nor the mount waits until the node knows a leader.\n"
	           "Type=exec\nReadWritePaths=%s\n",
	           h->data_dir);
	(void)host_name_unit(h, HOST_NODE, unit);
	return install_service(h, unit, &text, err);
}

int host_install_mount_service(const struct host *h, const char *path, struct rfs_err *err)
{
	const struct further_mount *further = host_find_further(h, path);
	char unit[HOST_UNIT_BYTES], options[HOST_OPTIONS_BYTES];
	struct buf text = begin_drop_in(h);

	if (host_has_node(h))
		buf_printf(&text, "After=" HOST_NODE_UNIT "%" PRIu64 ".service\n", h->id);
	buf_printf(&text, "\n[Service]\n");
	host_mount_options(h, path, options);
	if (further != NULL)
		put_further_options(further, options, &text);
	else
		buf_printf(&text, "Environment=OPTIONS=%s\n", options);
	(void)host_name_mount_unit(path, unit);
	return install_service(h, unit, &text, err);
}

int host_install_services(const struct host *h, struct rfs_err *err)
{
	int rc = host_has_node(h) ? install_node_service(h, err) : 0;

	for (size_t i = 0; rc == 0 && host_mount_at(h, i) != NULL; i++)
		rc = host_install_mount_service(h, host_mount_at(h, i), err);
	return rc;
}

/* ---- the runner ---- */

static int stop_service(const char *unit, struct rfs_err *err)
{
	/* `systemctl stop` also fails if the package with the unit was removed. */
	if (host_systemctl("stop", unit, NULL, err) != 0 &&
	    host_systemctl("cat", unit, NULL, NULL) == 0)
		return err->code;
	return 0;
}

static int check_service(const char *unit, struct rfs_err *err)
{
	char output[OUTPUT_BYTES];

	if (read_systemctl("show", unit, "--property=Result", output, err) != 0)
		return err->code;
	if (strcmp(output, "Result=success") != 0) {
(void)rfs_err_set(err,  -EIO, "%s has failed. To see why", unit);
rfs_err_add_remedy(err, SHELL_LINE("journalctl", "-u", unit).text);
return -EIO;
}
	return 0;
}

static int remove_service(const char *unit, struct rfs_err *err)
{
	char dir[PATH_MAX], path[PATH_MAX];

	name_drop_in(unit, dir, path);
	if (stop_service(unit, err) != 0)
		return err->code;
	(void)host_systemctl("reset-failed", unit, NULL, NULL);
	(void)unlink(path);
	(void)rmdir(dir);
	/* Ignore errors: even an enabled unit does not start without the cluster file. */
	(void)host_systemctl("disable", unit, NULL, NULL);
	return 0;
}

int host_renumber_service(const struct host *old, const struct host *h, struct rfs_err *err)
{
	char unit[HOST_UNIT_BYTES], from[PATH_MAX], to[PATH_MAX], path[PATH_MAX];

	(void)host_name_unit(old, HOST_NODE, unit);
	if (remove_service(unit, err) != 0)
		return err->code;
	name_drop_in(unit, from, path);
	(void)host_name_unit(h, HOST_NODE, unit);
	name_drop_in(unit, to, path);
	if (rename(from, to) != 0 && errno != ENOENT)
		return host_errno(err, "rename", from);
	return host_install_services(h, err);
}

/* Append the value of the variable `name`, such as "OPTIONS=", and a comma. `environment` is the
 * property of a unit: assignments with spaces between them, some of them in double quotes. */
static void put_variable(struct buf *out, const char *environment, const char *name)
{
	for (const char *p = environment; *p != '\0'; p += strspn(p, " ")) {
		const bool is_quoted = *p == '"';
		const bool matches = strncmp(p + is_quoted, name, strlen(name)) == 0;

		p += is_quoted + (matches ? strlen(name) : 0);
		for (; *p != '\0' && *p != (is_quoted ? '"' : ' '); p++) {
			p += *p == '\\' && p[1] != '\0';
			if (matches)
				buf_put_u8(out, (uint8_t)*p);
		}
		p += *p == '"';
		if (matches)
			buf_put_u8(out, ',');
	}
}

int host_get_service_options(const char *path, char options[HOST_ALL_OPTIONS_BYTES],
                             struct rfs_err *err)
{
	char unit[HOST_UNIT_BYTES], environment[HOST_ALL_OPTIONS_BYTES];
	char *argv[] = {"systemctl", "show", "--value", "--property=Environment", unit, NULL};
	SCOPED(buf_free) struct buf list = {0};
	int code = 0;

	(void)host_name_mount_unit(path, unit);
	(void)host_systemctl("daemon-reload", NULL, NULL,
	                     NULL); /* somebody may have edited the unit */
	if (process_run(argv, environment, sizeof(environment), &code, err) != 0)
		return err->code;
	if (code != 0 || strlen(environment) == sizeof(environment) - 1)
		return rfs_err_set(err, -EIO, "cannot get the mount options of %s: %s", unit,
		                   code != 0 ? environment : "its Environment= is too long");
	put_variable(&list, environment, "OPTIONS=");
	put_variable(&list, environment, "MORE_OPTIONS=");
	buf_put_u8(&list, 0);
	(void)snprintf(options, HOST_ALL_OPTIONS_BYTES, "%s", (const char *)list.data);
	return 0;
}

static int control_unit(enum runner_action action, const char *unit, struct rfs_err *err)
{
	switch (action) {
	case RUNNER_START:
		(void)host_systemctl("reset-failed", unit, NULL, NULL);
		return host_systemctl("start", unit, "--no-block", err);
	case RUNNER_STOP: return stop_service(unit, err);
	case RUNNER_CHECK: return check_service(unit, err);
	case RUNNER_REMOVE: return remove_service(unit, err);
	case RUNNER_CAN_HAND_OVER: break;
	case RUNNER_HAND_OVER:
		if (host_systemctl("reload", unit, NULL, NULL) != 0) {
(void)rfs_err_set(err,  -EIO, "to see why, type");
rfs_err_add_remedy(err, SHELL_LINE("journalctl", "-u", unit).text);
return -EIO;
}
		break;
	}
	return 0;
}

int host_service_mount(enum runner_action action, const char *path, struct rfs_err *err)
{
	char unit[HOST_UNIT_BYTES];

	(void)host_name_mount_unit(path, unit);
	return control_unit(action, unit, err);
}

static int control_all_mounts(const struct host *h, enum runner_action action, struct rfs_err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && host_mount_at(h, i) != NULL; i++)
		rc = host_service_mount(action, host_mount_at(h, i), err);
	return rc;
}

int host_services(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err)
{
	char unit[HOST_UNIT_BYTES];

	if (action == RUNNER_REMOVE) {
		(void)host_name_unit(h, HOST_NODE, unit);
		if (control_all_mounts(h, action, err) != 0)
			return err->code;
		return h->id != 0 ? remove_service(unit, err) : 0;
	}
	if (program == HOST_MOUNT && (action == RUNNER_START || action == RUNNER_STOP))
		return control_all_mounts(h, action, err);
	(void)host_name_unit(h, program, unit);
	return control_unit(action, unit, err);
}
