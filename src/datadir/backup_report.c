/* Reads and writes the report of a host's daily backups. */
#include "backup_report.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fields.h"
#include "../base/files.h"
#include "../base/fsdir.h"
#include "paths.h"

/* clang-format off */
#define STRUCT wire_backup_report
static const struct field report[] = {
	[1] = FIELD(enabled_s), FIELD(good_s), FIELD(file), FIELD(is_encrypted),
	[5] = FIELD(without_majority), FIELD(tried_s), FIELD(error),
	[8] = FIELD(copy.enabled_s), FIELD(copy.good_s), FIELD(copy.target), FIELD(copy.error),
	[12] = FIELD(copy.foreign), FIELD(foreign),
};
#undef STRUCT
/* clang-format on */
static const struct fields report_fields = FIELDS(report, struct wire_backup_report);

static char *name_report(char path[DATADIR_PATH_MAX], const char *dir)
{
	(void)snprintf(path, DATADIR_PATH_MAX, "%s" DATADIR_BACKUPS_SUFFIX, dir);
	return path;
}

static int read_report(const char *dir, struct wire_backup_report *r)
{
	char path[DATADIR_PATH_MAX], bytes[2 * sizeof(*r)];
	SCOPED(files_close)
	int fd = open(name_report(path, dir), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct rfs_err ignored;
	ssize_t n;
	int rc;

	*r = (struct wire_backup_report){0};
	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	n = read(fd, bytes, sizeof(bytes));
	rc = n < 0 ? -errno : 0;
	if (n >= 0 && fields_get(bytes, (size_t)n, &report_fields, r, &ignored) != 0)
		rc = RFS_ECORRUPT;
	if (rc != 0)
		*r = (struct wire_backup_report){0};
	if (flock(fd, LOCK_SH | LOCK_NB) != 0)
		r->error[0] = '\0';
	return rc;
}

void backup_report_read(const char *dir, struct wire_backup_report *r)
{
	(void)read_report(dir, r);
}

void backup_report_read_for_status(const char *dir, struct wire_backup_report *r)
{
	const int rc = read_report(dir, r);

	if (rc == 0)
		return;
	r->enabled_s = r->tried_s = clock_real_ns() / 1000000000u;
	(void)snprintf(r->error, sizeof(r->error),
	               "cannot read the result of the backup from %s" DATADIR_BACKUPS_SUFFIX ": %s",
	               dir, rfs_strerror(rc));
}

int backup_report_write(const char *dir, const struct wire_backup_report *r, int *running,
                        struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX], temporary[PATH_MAX];
	FILE *f = fsdir_new_file(name_report(path, dir), temporary, err);
	SCOPED(buf_free) struct buf bytes = {0};

	if (running != NULL)
		*running = f != NULL ? fcntl(fileno(f), F_DUPFD_CLOEXEC, 0) : -1;
	if (f == NULL)
		return err->code;
	if (running != NULL)
		(void)flock(*running, LOCK_EX);
	fields_put(&bytes, &report_fields, r);
	if (bytes.len > 0)
		(void)fwrite(bytes.data, 1, bytes.len, f);
	return fsdir_finish_file(f, temporary, path, 0, err);
}
